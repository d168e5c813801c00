/// The place in the cluster's history that a watch has reached.
///
/// The events of one revision arrive in one response, so the revision after the last event is always a safe place to resume. Progress
/// notifications move that place forward, which keeps an idle watch ahead of compactions.
///
/// Go etcd before 3.4.25 and 3.5.8 answers a progress request before it has sent the earlier events. An answer therefore counts only when
/// a later one follows with no event between them, and it never suppresses an event that arrives on the same stream after all.
struct WatchPosition: Sendable {
  /// The watch ID in the answer to a progress request.
  private static let wholeStream: Int64 = -1

  /// The revision at which a new stream must begin.
  private(set) var next: Int64
  /// A revision that the cluster is known to have reached.
  private var seen: Int64
  /// Nil until the first read.
  private var cluster: UInt64?
  /// Events before this revision are not delivered.
  private var firstWanted: Int64
  private var unconfirmed: (revision: Int64, time: ContinuousClock.Instant)?

  init(next: Int64, seen: Int64) {
    self.next = next
    self.seen = seen
    firstWanted = next
  }

  /// The position after a read at this revision.
  static func after(_ revision: Int64) -> WatchPosition { WatchPosition(next: revision + 1, seen: revision) }

  /// Throws unless the cluster still has this history. A cluster that was restored to an earlier revision would accept the watch as one for
  /// the future, and silently skip all changes until it reaches the old revision again.
  ///
  /// - Parameter header: of a linearizable read that began after this position was reached.
  mutating func check(_ header: Etcdserverpb_ResponseHeader) throws {
    if let cluster, cluster != header.clusterID {
      throw EtcdError(
        .historyChanged,
        "the watch began at cluster \(String(cluster, radix: 16)), and the endpoint now belongs to another")
    }
    if header.revision < seen, header.staleness == nil {
      throw EtcdError(.historyChanged, "the cluster has gone back from revision \(seen) to \(header.revision)")
    }
    cluster = header.clusterID
  }

  /// Returns the events to deliver.
  mutating func advance(by response: Etcdserverpb_WatchResponse, now: ContinuousClock.Instant = .now)
    -> [Mvccpb_Event]
  {
    // The header of any other response may be ahead of events that are still to come.
    guard response.events.isEmpty, !response.created else {
      unconfirmed = nil
      let events = response.events.filter { $0.kv.modRevision >= firstWanted }
      if let last = events.last?.kv.modRevision, last < .max {
        (next, firstWanted, seen) = (last + 1, last + 1, max(seen, last))
      }
      return events
    }
    if response.watchID != Self.wholeStream {
      skip(through: response.header.revision)
    } else if unconfirmed.map({ now - $0.time >= ClientLimits.progressInterval * 2 / 3 }) != false {
      if let unconfirmed { skip(through: unconfirmed.revision) }
      unconfirmed = (response.header.revision, now)
    }
    return []
  }

  private mutating func skip(through revision: Int64) {
    if revision < .max { (next, seen) = (max(next, revision + 1), max(seen, revision)) }
  }
}
