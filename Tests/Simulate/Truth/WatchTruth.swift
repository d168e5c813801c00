import EtcdBase
import EtcdPlatform
import EtcdWire

/// Checks the responses of one watch, across all streams on which its client resumes it.
final class WatchTruth {
  /// With the keys as the members store them.
  let request: WatchCreateRequest
  /// Every event below this revision has been delivered. Nil before the watch was first created.
  private(set) var next: Int64?
  private(set) var isCreated: Bool = false
  private var fragments: [KVEvent] = []
  /// Outside an outage, an anonymous client can get events for a short time after authentication has been enabled.
  private let isInOutage: Bool

  init(_ request: WatchCreateRequest, isInOutage: Bool = false) {
    self.request = request
    self.isInOutage = isInOutage
    next = request.startRevision > 0 ? request.startRevision : nil
  }

  func isComplete(through revision: Int64) -> Bool { isCreated && events(through: revision).isEmpty }

  func streamEnded() {
    isCreated = false
    fragments = []
  }

  func receive(_ response: WatchResponse, of attempt: Attempt) {
    let revision = response.header?.revision ?? 0
    if response.created, !response.canceled {
      expect(!isCreated, "\(attempt) has a watch created twice")
      expect(
        revision <= truth.state.revision,
        "\(attempt) has a watch created at revision \(revision), which does not exist yet")
      isCreated = true
      next = next ?? revision + 1
    } else if response.compactRevision != 0 {
      compacted(at: response.compactRevision, attempt)
    } else if response.cancelReason == Failure.tooLargeToWatch {
      tooLarge(attempt)
    } else if response.canceled {
      streamEnded()
    } else {
      expect(isCreated, "\(attempt) gets a response for a watch that is not created")
      expect(request.fragment || !response.fragment, "\(attempt) gets fragments that it has not requested")
      fragments += response.events.map { event in
        let namespace = attempt.endpoint.traits.namespace
        return KVEvent(
          type: event.type, kv: event.kv?.prefixed(by: namespace), prevKv: event.prevKv?.prefixed(by: namespace)
        )
      }
      // Some clients resume from the revision in the header, so no event up to it may still be missing.
      if !response.fragment { advance(to: max(revision, fragments.last?.kv?.modRevision ?? 0), attempt) }
    }
  }

  /// The events since the last call must be exactly those up to the revision.
  func advance(to revision: Int64, _ attempt: Attempt) {
    expect(
      revision <= truth.state.revision, "\(attempt) is told of revision \(revision), which does not exist yet")
    let received = exchange(&fragments, with: [])
    let expected = events(through: revision)
    expect(
      received == expected,
      "\(attempt) watches \(shown(request)) from \(next ?? 0) through \(revision), and gets \(describe(received)) instead of \(describe(expected))"
    )
    next = max(next ?? 0, revision + 1)
    counts.add("watch events", received.count)
    guard let last = received.last?.kv?.modRevision, isInOutage || !attempt.user.isEmpty else { return }
    let range = KeyRange(request.key, request.rangeEnd)
    let first = truth.index(ofRevision: last)
    expect(
      truth.explains(first...truth.index) {
        !$0.access.isEnabled || $0.access.permits(attempt.user, toRead: range) && !attempt.isUserDeleted(in: $0)
      },
      "\(attempt) gets revision \(last), which was written after its user had lost the permission")
    expect(
      truth.explains(first...truth.index) { !$0.access.isEnabled || !attempt.isPasswordChanged(in: $0) },
      "\(attempt) gets revision \(last), which was written after its password had been changed")
  }

  private func events(through last: Int64) -> [KVEvent] {
    guard let next, next <= last else { return [] }
    let range = KeyRange(request.key, request.rangeEnd)
    return (next...last).flatMap { truth.steps[truth.index(ofRevision: $0)].events }.compactMap { event in
      guard range.contains(event.kv?.key ?? []),
        !request.filters.contains(event.type == .put ? .noput : .nodelete)
      else { return nil }
      return KVEvent(type: event.type, kv: event.kv, prevKv: request.prevKv ? event.prevKv : nil)
    }
  }

  /// A compaction keeps the events of its own revision, but not their previous key-values.
  private func compacted(at revision: Int64, _ attempt: Attempt) {
    expect(
      revision > next ?? 0 && revision <= truth.state.compacted + (request.prevKv ? 1 : 0),
      "\(attempt) watches \(shown(request)) from \(next ?? 0), and is canceled for a compaction at \(revision); the last one was at \(truth.state.compacted)"
    )
    counts.add("compacted watches")
    next = revision
    streamEnded()
  }

  /// Only the events and previous key-values that the client has requested count. It then reads the keys, and watches from now on.
  private func tooLarge(_ attempt: Attempt) {
    let sizes = Dictionary(
      events(through: truth.state.revision).map { ($0.kv?.modRevision, $0.encodedSize + 4) },
      uniquingKeysWith: +)
    let headerBytes = 64
    expect(
      sizes.values.contains { $0 + headerBytes > world.plan.knobs[.watchResponseBytes] ?? .max },
      "\(attempt) watches \(shown(request)) from \(next ?? 0), and is canceled although none of its revisions is too large"
    )
    counts.add("oversized revisions")
    next = nil
    streamEnded()
  }

  private func describe(_ events: [KVEvent]) -> String {
    events.map {
      "\(String(utf8: $0.kv?.key ?? []))@\($0.kv?.modRevision ?? 0)\($0.prevKv == nil ? "" : "+prev")"
    }.description
  }
}
