import EtcdBase
import EtcdDiagnosis
import EtcdMonitoring
import EtcdV2Tree

/// Decides what a member logs while it knows no leader: once which voters are missing, then at growing distances how long it
/// has lasted, and at the end how long it took.
struct QuorumOutage {
  /// A member with a vote, as seen from this one.
  struct Voter {
    var name: String
    var link: Link
  }

  enum Link: Equatable {
    case connected
    /// Never connected since this member has started.
    case notReached
    /// In nanoseconds since 1970.
    case lost(at: Int64)
    /// It runs, and no link can be opened for this reason.
    case refused(String)
  }

  struct Notice: Equatable {
    var level: LogLevel
    var text: String
  }

  /// An election takes this long at most. A shorter time without a leader is no outage.
  let patience: TimeSpan
  private var began: Instant?
  /// Nil until the first line.
  private var pace: NoticePace?
  /// The first line has found a quorum connected. Links that were cut silently count as connected until they time out.
  private var hasSeenQuorum: Bool = false

  init(electionTimeout: TimeSpan) { patience = electionTimeout * 2 + .seconds(1) }

  /// Call about once a second. Returns the line that is due.
  mutating func step(hasLeader: Bool, now: Instant, _ voters: () -> [Voter]) -> Notice? {
    if hasLeader { return end(now: now) }
    guard let began else {
      self.began = now
      return nil
    }
    let lasted = now - began
    guard lasted >= patience else { return nil }
    if hasSeenQuorum, !Self.isQuorum(voters()) { pace = nil }
    let isFirst = pace == nil
    if isFirst { hasSeenQuorum = Self.isQuorum(voters()) }
    var pace = pace ?? NoticePace()
    defer { self.pace = pace }
    guard pace.isDue(after: lasted) else { return nil }
    return isFirst
      ? Notice(level: .error, text: Self.firstText(voters(), lasted))
      : Notice(level: .warning, text: Self.laterText(voters(), lasted.nanoseconds / 60_000_000_000))
  }

  private mutating func end(now: Instant) -> Notice? {
    defer {
      began = nil
      pace = nil
      hasSeenQuorum = false
    }
    guard let began, pace != nil else { return nil }
    let seconds = TimeSpan.seconds((now - began).nanoseconds / 1_000_000_000)
    return Notice(level: .info, text: "there is a leader again, after \(GoDuration.text(seconds)) without one")
  }

  private static func isQuorum(_ voters: [Voter]) -> Bool {
    !voters.isEmpty && unmetQuorum(voters) == nil
  }

  private static func unmetQuorum(_ voters: [Voter]) -> Int? {
    ClusterView(reachingVoters: voters.map { $0.link == .connected }).unmetQuorum
  }

  // MARK: Texts

  private static func firstText(_ voters: [Voter], _ lasted: TimeSpan) -> String {
    let connected = voters.count { $0.link == .connected }
    let missing = voters.compactMap { voter -> String? in
      switch voter.link {
      case .connected: nil
      case .refused(let reason): "\(voter.name) (\(reason))"
      case .notReached: "\(voter.name) (not reached since this member has started)"
      case .lost(let time): "\(voter.name) (since \(timeText(time)))"
      }
    }
    if voters.isEmpty {
      return "this member has not heard from a leader yet, and waits for one to send it the cluster's state"
    }
    guard let needed = unmetQuorum(voters) else {
      return
        "no leader for \(lasted.nanoseconds / 1_000_000_000) seconds, although \(connected) of \(voters.count) "
        + "voting members are connected; writes wait for an election"
    }
    return
      "the quorum is lost: this member reaches \(connected) of \(voters.count) voting members, itself included, "
      + "and \(needed) are needed. Missing: \(missing.joined(separator: ", ")). Writes wait until enough are back"
  }

  private static func laterText(_ voters: [Voter], _ minutes: Int64) -> String {
    let time = minutes == 1 ? "a minute" : "\(minutes) minutes"
    let missing = voters.filter { $0.link != .connected }.map { voter -> String in
      if case .refused(let reason) = voter.link { "\(voter.name) (\(reason))" } else { voter.name }
    }
    return missing.isEmpty
      ? "no leader for \(time), although all voting members are connected"
      : "no leader for \(time); missing: \(missing.joined(separator: ", "))"
  }

  /// In whole seconds.
  private static func timeText(_ nanoseconds: Int64) -> String {
    V2Time.text(nanoseconds / 1_000_000_000 * 1_000_000_000)
  }
}
