import CoreMetrics
import GRPCCore
import Logging
import SwiftProtobuf
import Synchronization

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// Runs a watch across connections and members.
///
/// The events of one revision arrive in one response, so the revision after the last event is always a safe place to resume. A progress
/// notification moves that place forward, which keeps an idle watch ahead of compactions.
///
/// Before each stream, a linearizable read checks the cluster. A cluster that was restored to an earlier revision would otherwise accept the
/// watch as one for the future, and silently skip all changes until it reaches the old revision again.
struct WatchFollower: Sendable {
  struct Position: Sendable {
    /// The revision of the first event that has not been delivered.
    var next: Int64
    /// A revision that the cluster is known to have reached.
    var seen: Int64
    /// Nil until the first read.
    var cluster: UInt64?

    /// The position after a read at this revision.
    static func after(_ revision: Int64) -> Position { Position(next: revision + 1, seen: revision) }
  }

  private struct State: Sendable {
    var position: Position
    var wasEstablished: Bool = false
  }

  private final class Shared: Sendable {
    let state: Mutex<State>
    init(_ position: Position) { state = Mutex(State(position: position)) }
  }

  var start: Position = .after(0)
  /// Called with true when a stream is established, and with false when it ends.
  var onConnection: @Sendable (Bool) -> Void = { _ in }
  private let etcd: Etcd
  private var request: Etcdserverpb_WatchCreateRequest = Etcdserverpb_WatchCreateRequest()

  init(
    _ etcd: Etcd, _ range: Etcd.KeyRange, only filter: Etcd.EventFilter = .all, includesPrevious: Bool = false
  ) throws {
    self.etcd = etcd
    (request.key, request.rangeEnd) = try etcd.keySpace.encode(range)
    (request.prevKv, request.progressNotify) = (includesPrevious, true)
    request.filters = filter == .puts ? [.nodelete] : filter == .deletions ? [.noput] : []
  }

  /// Counts the first key of the range. It is read as a range, because a leasing proxy would serve a single key with an old header.
  func probe() async throws -> Etcdserverpb_ResponseHeader {
    try await etcd.call(
      RPCs.range,
      .with { ($0.key, $0.rangeEnd, $0.countOnly) = (request.key, request.key + KeySpace.zero, true) }
    ).header
  }

  /// Delivers whole revisions until `deliver` returns false.
  func run(_ deliver: @escaping @Sendable ([Etcd.Event]) async -> Bool) async throws {
    let shared = Shared(start)
    var backoff = Backoff()
    while true {
      do {
        try check(try await probe(), shared)
        return try await stream(shared, deliver)
      } catch let error as EtcdError where error.isTransient {
        let wasEstablished = shared.state.withLock { state in
          defer { state.wasEstablished = false }
          return state.wasEstablished
        }
        if wasEstablished { backoff = Backoff() }
        Counter(label: "etcd_client_watch_reconnects_total").increment()
        etcd.caller.logger.log(
          level: wasEstablished ? .debug : .warning, "etcd watch is interrupted, resuming",
          metadata: ["error": "\(error)"])
        try await Task.sleep(for: backoff.next())
      }
    }
  }

  private func check(_ header: Etcdserverpb_ResponseHeader, _ shared: Shared) throws {
    try shared.state.withLock { state in
      if let cluster = state.position.cluster, cluster != header.clusterID {
        throw EtcdError(
          .historyChanged,
          "the watch began at cluster \(String(cluster, radix: 16)), and the endpoint now belongs to another")
      }
      if header.revision < state.position.seen, header.staleness == nil {
        throw EtcdError(
          .historyChanged,
          "the cluster has gone back from revision \(state.position.seen) to \(header.revision)")
      }
      state.position.cluster = header.clusterID
    }
  }

  private func stream(_ shared: Shared, _ deliver: @escaping @Sendable ([Etcd.Event]) async -> Bool)
    async throws
  {
    var request = Etcdserverpb_WatchRequest()
    request.createRequest = self.request
    request.createRequest.startRevision = shared.state.withLock { $0.position.next }
    defer { onConnection(false) }
    try await etcd.caller.perform(RPCs.watch, request, timeout: etcd.timeout) { responses in
      while let response = try await responses.next() {
        if response.canceled || response.compactRevision != 0 {
          throw Self.failure(of: response, next: shared.state.withLock { $0.position.next })
        }
        if response.created {
          try responses.establish()
          shared.state.withLock { $0.wasEstablished = true }
          onConnection(true)
        }
        let events = shared.state.withLock { advance(&$0.position, by: response) }
        if !events.isEmpty, await !deliver(events) { return }
      }
      throw Failure(.interrupted, .unavailable, "the server has ended the watch")
    }
  }

  private func advance(_ position: inout Position, by response: Etcdserverpb_WatchResponse) -> [Etcd.Event] {
    let events = response.events.filter { $0.kv.modRevision >= position.next }
    // The header of any other response may be ahead of events that are still to come.
    let isProgress = response.events.isEmpty && !response.created
    if let revision = isProgress ? response.header.revision : events.last?.kv.modRevision, revision < .max {
      (position.next, position.seen) = (max(position.next, revision + 1), max(position.seen, revision))
    }
    return events.indices.map {
      let isLast = $0 == events.count - 1 || events[$0 + 1].kv.modRevision != events[$0].kv.modRevision
      return Etcd.Event(events[$0], isLastOfRevision: isLast, in: etcd.keySpace)
    }
  }

  private static func failure(of response: Etcdserverpb_WatchResponse, next: Int64) -> Failure {
    if response.compactRevision != 0 {
      return Failure(
        .final, .compacted,
        "the watch needs revision \(next), but the history before \(response.compactRevision) has been compacted"
      )
    }
    let reason = response.cancelReason
    if reason.isEmpty { return Failure(.interrupted, .unavailable, "the server has cancelled the watch") }
    return Failure(CallError(code: .failedPrecondition, message: reason), isPrompt: false)
  }
}
