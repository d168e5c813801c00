import EtcdBase
import EtcdRaft

/// Linearizable reads that wait for their index.
///
/// All reads of a turn share one read index. On a fast network, reads that come while it is requested share the next one, as in etcd 3.4
/// (etcdserver/v3_server.go, linearizableReadLoop). On a slow one that would cost them up to a second round trip, so requests overlap.
package struct Reads {
  package struct Waiting {
    package var caller: any ReplicaCaller
    /// Time of arrival. Reads are kept in this order.
    var since: Instant
  }

  /// The reads that share a request.
  private struct Round {
    var count: Int
    /// The last context before this round began.
    let formerContext: UInt64
    /// The received index, until it is applied.
    var index: UInt64?
  }

  /// Reads that came since the last index was requested.
  private var gathering: [Waiting] = []
  /// The reads of `rounds`. Both are oldest first.
  private var requested: [Waiting] = []
  private var rounds: [Round] = []
  private var context: UInt64
  /// When an index was last requested.
  package private(set) var requestedAt = Instant(nanoseconds: 0)
  /// When the gathered reads began to wait for others; nil if they have not.
  private var waitingSince: Instant?
  /// The least time that a request takes; nil on a fast network.
  var roundTrip: TimeSpan?

  init(firstContext: UInt64) { context = firstContext }

  package var count: Int { gathering.count + requested.count }
  package var isEmpty: Bool { gathering.isEmpty && requested.isEmpty }
  /// An index is requested or not applied yet.
  var isRequested: Bool { !requested.isEmpty }
  var isWaitingForIndex: Bool { !rounds.isEmpty && rounds[rounds.count - 1].index == nil }
  /// The index that the oldest reads wait to see applied.
  var index: UInt64? { rounds.first?.index }
  /// There are reads for which no index is requested yet.
  package var hasGathered: Bool { !gathering.isEmpty }

  mutating func add(_ caller: any ReplicaCaller, now: Instant) {
    gathering.append(Waiting(caller: caller, since: now))
  }

  func mayRequest(now: Instant) -> Bool {
    guard let roundTrip, isRequested else { return !isRequested }
    return rounds.count < Limits.Replica.promptReadRounds
      || rounds.count < Limits.Replica.readRounds
        && (now - requestedAt) * Limits.Replica.readRoundsPerRoundTrip >= roundTrip
  }

  /// True while the gathered reads should wait for others. Each index costs messages between the members, and clients that have just got a reply
  /// are about to send their next read. Reads of few clients do not wait.
  mutating func waitForMore(now: Instant) -> Bool {
    guard gathering.count >= Limits.Replica.gatheringReads, let newest = gathering.last else { return false }
    let since = waitingSince ?? now
    waitingSince = since
    return now - newest.since < Limits.Replica.gatheringPause && now - since < Limits.Replica.gatheringTime
  }

  /// The gathered reads now wait for the index that is requested next.
  mutating func beginRequest() {
    rounds.append(Round(count: gathering.count, formerContext: context))
    if requested.isEmpty { swap(&requested, &gathering) } else { requested += gathering }
    gathering.removeAll(keepingCapacity: true)
    waitingSince = nil
  }

  /// A context for the next request. A leader of Go etcd ignores a request whose context it is still confirming.
  mutating func nextContext(now: Instant) -> Bytes {
    context &+= 1
    requestedAt = now
    return Bytes(bigEndian: context)
  }

  mutating func confirm(_ state: ReadState) {
    guard state.context.count == 8 else { return }
    let number: UInt64 = state.context.reduce(0) { $0 << 8 | UInt64($1) }
    // Any request since a round began will do: on a slow link, no reply arrives before the request is repeated. An earlier request must
    // not count, because the round's reads may have to see more.
    for place in rounds.indices {
      let requestsSince: UInt64 = context &- rounds[place].formerContext
      guard context &- number < requestsSince else { return }
      rounds[place].index = min(state.index, rounds[place].index ?? .max)
    }
  }

  /// Moves the reads whose index is applied to `ready`, which must be empty. Its memory serves the next reads.
  mutating func removeReady(applied: UInt64, into ready: inout [Waiting]) {
    var count: Int = 0
    while let index, index <= applied { count += rounds.removeFirst().count }
    if count == 0 { return }
    if rounds.isEmpty { return swap(&ready, &requested) }
    ready += requested[..<count]
    requested.removeFirst(count)
  }

  /// Removes reads older than `span`: repeated requests for an index must not let them wait forever.
  mutating func removeLate(now: Instant, after span: TimeSpan) -> [Waiting] {
    var late: [Waiting] = []
    for read in requested.prefix(while: { now - $0.since > span }) {
      late.append(read)
      rounds[0].count -= 1
      if rounds[0].count == 0 { rounds.removeFirst() }
    }
    requested.removeFirst(late.count)
    let gathered: Int = gathering.prefix { now - $0.since > span }.count
    late += gathering[..<gathered]
    gathering.removeFirst(gathered)
    return late
  }

  mutating func removeAll() -> [Waiting] {
    defer {
      gathering = []
      requested = []
      rounds = []
    }
    return requested + gathering
  }
}
