import EtcdBase
import EtcdRaft

/// Linearizable reads that wait for their index.
///
/// All reads of a turn share one read index. Reads that come while it is requested share the next one.
/// As etcd 3.4: etcdserver/v3_server.go, linearizableReadLoop.
package struct Reads {
  package struct Waiting {
    package var caller: any ReplicaCaller
    /// Time of arrival. Reads are kept in this order.
    var since: Instant
  }

  /// Reads that came since the last index was requested.
  private var gathering: [Waiting] = []
  /// Reads that wait for the requested index.
  private var requested: [Waiting] = []
  private var context: UInt64
  /// The last context before the requests for `requested`.
  private var formerContext: UInt64 = 0
  /// When the index was last requested.
  package private(set) var requestedAt = Instant(nanoseconds: 0)
  /// When the gathered reads began to wait for others; nil if they have not.
  private var waitingSince: Instant?
  /// The received index, until it is applied.
  private(set) var index: UInt64?

  init(firstContext: UInt64) { context = firstContext }

  package var count: Int { gathering.count + requested.count }
  package var isEmpty: Bool { gathering.isEmpty && requested.isEmpty }
  /// An index is requested or not applied yet.
  var isRequested: Bool { !requested.isEmpty }
  var isWaitingForIndex: Bool { !requested.isEmpty && index == nil }
  /// There are reads for which no index is requested yet.
  package var hasGathered: Bool { !gathering.isEmpty }

  mutating func add(_ caller: any ReplicaCaller, now: Instant) {
    gathering.append(Waiting(caller: caller, since: now))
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
    swap(&requested, &gathering)
    waitingSince = nil
    formerContext = context
  }

  /// A context for the next request. A leader of Go etcd ignores a request whose context it is still confirming.
  mutating func nextContext(now: Instant) -> Bytes {
    context &+= 1
    requestedAt = now
    return Bytes(bigEndian: context)
  }

  mutating func confirm(_ state: ReadState) {
    // A reply that comes after its reads have failed must not answer the next ones: they may have to see more.
    guard isWaitingForIndex, state.context.count == 8 else { return }
    // Any request since these reads began will do. On a slow link, no reply arrives before the request is repeated.
    let number: UInt64 = state.context.reduce(0) { $0 << 8 | UInt64($1) }
    if context &- number < context &- formerContext { index = state.index }
  }

  /// Moves the reads whose index is applied to `ready`, which must be empty. Its memory serves the next reads.
  mutating func removeReady(applied: UInt64, into ready: inout [Waiting]) {
    guard let index, applied >= index else { return }
    self.index = nil
    swap(&ready, &requested)
  }

  /// Removes reads older than `span`: repeated requests for an index must not let them wait forever.
  mutating func removeLate(now: Instant, after span: TimeSpan) -> [Waiting] {
    guard let oldest = requested.first ?? gathering.first, now - oldest.since > span else { return [] }
    let late = (requested + gathering).filter { now - $0.since > span }
    requested.removeAll { now - $0.since > span }
    gathering.removeAll { now - $0.since > span }
    if requested.isEmpty { index = nil }
    return late
  }

  mutating func removeAll() -> [Waiting] {
    defer {
      gathering = []
      requested = []
      index = nil
    }
    return requested + gathering
  }
}
