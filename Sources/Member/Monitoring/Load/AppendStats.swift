import EtcdBase
import EtcdWire

/// Counts the appends between this member and the others, for `/v2/stats/self` and `/v2/stats/leader`.
/// As etcd 3.4: api/v2stats/server.go and leader.go.
package final class AppendStats {
  package private(set) var isLeader = false
  /// The sender of the newest append; nil before the first.
  package private(set) var leader: MemberID?
  /// `wall` is in nanoseconds since 1970, `clock` is monotonic.
  package private(set) var leaderSince: (wall: Int64, clock: Instant)
  package let startedWall: Int64
  package private(set) var receivedAppends: UInt64 = 0
  package private(set) var sentAppends: UInt64 = 0
  package var receivedRate = RateQueue()
  package var sentRate = RateQueue()
  package private(set) var followers: [MemberID: Follower] = [:]

  /// A follower as its leader sees it. The latency is the time until the follower's response; Go measures the time of the write
  /// to the socket.
  package struct Follower {
    /// Milliseconds.
    package var current = 0.0
    package var average = 0.0
    private var averageSquare = 0.0
    package var deviation = 0.0
    package var minimum = 9223372036854775808.0
    package var maximum = 0.0
    package var failures: UInt64 = 0
    package var successes: UInt64 = 0
    /// The append that is being measured: its last index, and when it was sent.
    fileprivate var measured: (index: UInt64, since: Instant)?

    package init() {}

    fileprivate mutating func responded(in milliseconds: Double) {
      let total = Double(successes) * average
      let totalSquare = Double(successes) * averageSquare
      successes += 1
      current = milliseconds
      maximum = max(maximum, milliseconds)
      minimum = min(minimum, milliseconds)
      average = (total + milliseconds) / Double(successes)
      averageSquare = (totalSquare + milliseconds * milliseconds) / Double(successes)
      // Rounding may make the difference negative.
      deviation = max(0, averageSquare - average * average).squareRoot()
    }
  }

  package init(wall: Int64, clock: Instant) {
    startedWall = wall
    leaderSince = (wall, clock)
  }

  // MARK: Events

  package func becameLeader(_ id: MemberID, wall: Int64, clock: Instant) {
    guard !isLeader else { return }
    isLeader = true
    leader = id
    leaderSince = (wall, clock)
  }

  package func received(_ message: RaftMessage, wall: Int64, clock: Instant) {
    switch message.type {
    case .app:
      isLeader = false
      if leader != MemberID(message.from) {
        leader = MemberID(message.from)
        leaderSince = (wall, clock)
      }
      receivedRate.add(message.encodedSize, at: clock)
      receivedAppends += 1
    case .appResp where !message.reject:
      let follower = MemberID(message.from)
      guard let measured = followers[follower]?.measured, message.index >= measured.index else { return }
      followers[follower]?.measured = nil
      followers[follower]?.responded(in: (clock - measured.since).milliseconds)
    default: break
    }
  }

  package func sent(_ message: RaftMessage, clock: Instant) {
    guard message.type == .app else { return }
    sentRate.add(message.encodedSize, at: clock)
    sentAppends += 1
    let id = MemberID(message.to)
    var follower = followers[id] ?? Follower()
    // An append without entries may get no response.
    if follower.measured == nil, !message.entries.isEmpty {
      follower.measured = (message.index + UInt64(message.entries.count), clock)
    }
    followers[id] = follower
  }

  package func lost(to follower: MemberID) {
    guard followers[follower]?.measured != nil else { return }
    followers[follower]?.measured = nil
    followers[follower]?.failures += 1
  }

  /// Forgets all followers but these.
  package func keep(_ members: some Sequence<MemberID>) {
    let kept = Set(members)
    followers = followers.filter { kept.contains($0.key) }
  }
}
