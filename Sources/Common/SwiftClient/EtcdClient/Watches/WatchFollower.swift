import CoreMetrics
import GRPCCore
import Logging
import SwiftProtobuf

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// A local copy of a watched range, which needs to know whether it is current.
protocol WatchObserver: Sendable {
  func noteStream(isOpen: Bool)
  /// Every change that was acknowledged before this time has been delivered.
  func noteCurrent(asOf time: ContinuousClock.Instant)
  /// A mirror has served a read during an outage.
  func noteStaleness(_ staleness: Duration)
  /// Compares the copy with the cluster. This is expensive, and only for streams that do not report their progress.
  func matchesCluster(at revision: Int64) async throws -> Bool
}

/// Runs a watch across connections and members. `WatchPosition` tracks where to resume, and `WatchMonitor` detects a stalled stream.
struct WatchFollower: Sendable {
  /// Each kind queues separately to connect, so that many watches cannot delay a view or a lock.
  enum Purpose { case watch, view, lock }

  /// Go's gRPC proxy ignores this ID, which is how it is recognized. It also ignores progress requests, and its old releases crash on one.
  private static let watchID: Int64 = 1

  var start: WatchPosition = .after(0)
  var observer: (any WatchObserver)?
  let etcd: Etcd
  private let purpose: Purpose
  private var request: Etcdserverpb_WatchCreateRequest = Etcdserverpb_WatchCreateRequest()

  init(
    _ etcd: Etcd, _ range: Etcd.KeyRange, for purpose: Purpose, only filter: Etcd.EventFilter = .all,
    includesPrevious: Bool = false
  ) throws {
    self.etcd = etcd
    self.purpose = purpose
    (request.key, request.rangeEnd) = try etcd.keySpace.encode(range)
    (request.prevKv, request.progressNotify, request.watchID) = (includesPrevious, true, Self.watchID)
    request.filters = filter == .puts ? [.nodelete] : filter == .deletions ? [.noput] : []
  }

  /// Sets the start of an application's watch, and checks that the user may read its first key.
  mutating func begin(at revision: Int64?) async throws {
    let header = try await RevisionProbe.read(etcd, key: request.key).header
    let next = revision ?? header.revision + 1
    guard next - 1 <= header.revision || header.staleness != nil else {
      throw EtcdError(
        .historyChanged,
        "the watch cannot begin at revision \(next), because the cluster is only at revision \(header.revision). It may have been restored"
      )
    }
    start = WatchPosition(next: next, seen: max(header.revision, next - 1))
    try start.check(header)
  }

  func reading(notBefore earliest: ContinuousClock.Instant) async throws -> RevisionProbe.Reading {
    try await etcd.caller.revisions.reading(etcd, key: request.key, notBefore: earliest)
  }

  /// Delivers whole revisions until `deliver` returns false.
  func run(_ deliver: @escaping @Sendable ([Etcd.Event]) async -> Bool) async throws {
    let state = WatchState(start)
    try await ClientThread.watches.run {
      try await supervise(
        { try await keepStreaming(state, deliver) },
        by: {
          var monitor = WatchMonitor(self, state)
          try await untraced { try await monitor.run() }
        })
    }
  }

  private func keepStreaming(_ state: WatchState, _ deliver: @escaping @Sendable ([Etcd.Event]) async -> Bool)
    async throws
  {
    var backoff = Backoff()
    while true {
      do {
        let scope = CancellationScope()
        defer { observer?.noteStream(isOpen: false) }
        return try await scope.run { try await stream(state, in: scope, deliver) }
      } catch let error as EtcdError where etcd.isTransient(error) {
        let wasOpen = state.closeStream()
        if wasOpen { backoff = Backoff() }
        Counter(label: "etcd_client_watch_reconnects_total").increment()
        etcd.caller.logger.log(
          level: wasOpen ? .debug : .warning, "etcd watch is interrupted, resuming",
          metadata: ["error": "\(error)"])
        try await backoff.wait(after: error, secrets: etcd.caller.hashOfSecrets)
      }
    }
  }

  private func stream(
    _ state: WatchState, in scope: CancellationScope,
    _ deliver: @escaping @Sendable ([Etcd.Event]) async -> Bool
  ) async throws {
    let turn = etcd.caller.openingWatches.join(purpose)
    defer { turn.end() }
    await turn.start.wait()
    var request = Etcdserverpb_WatchRequest()
    request.createRequest = self.request
    request.createRequest.startRevision = state.position.next
    try await etcd.caller.perform(RPCs.watch, request, timeout: etcd.timeout) { responses in
      while let response = try await responses.next() {
        if response.canceled || response.compactRevision != 0 {
          throw Self.failure(of: response, next: state.position.next)
        }
        try responses.establish()
        if response.created {
          turn.end()
          try await open(
            WatchState.Stream(
              call: responses.stream, scope: scope, acceptsProgressRequests: response.watchID == Self.watchID),
            in: state)
        }
        var position = state.position
        let events = position.advance(by: response)
        if !events.isEmpty {
          try state.beginDelivery()
          guard await deliver(decoded(events)) else { return }
        }
        state.advance(to: position)
      }
      throw Failure(.interrupted, .unavailable, "the server has ended the watch")
    }
  }

  /// The history is checked after the stream is created, because the cluster can be restored while the watch is still reconnecting.
  private func open(_ stream: WatchState.Stream, in state: WatchState) async throws {
    do { try state.open(stream, checkedBy: try await reading(notBefore: .now).header) } catch let error
      as EtcdError
    {
      throw Failure(.final, error.code, error.message)
    }
    observer?.noteStream(isOpen: true)
  }

  private func decoded(_ events: [Mvccpb_Event]) -> [Etcd.Event] {
    events.indices.map {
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
