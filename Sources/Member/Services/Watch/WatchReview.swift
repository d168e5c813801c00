import EtcdBase
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// Finds the watchers whose user has lost the permission to read their keys. etcd checks permissions only when a watcher is created.
///
/// After a change of users or roles, all streams are reviewed in slices; the watchers of a stream are checked only if its user's
/// permissions differ from before. Until the review is complete, the watchers that have events waiting are checked first. So no
/// event that follows a revocation is sent, however many watchers there are.
final class WatchReview {
  struct Revoked {
    let call: ServerCall
    let watchID: Int64
    let reason: RPCStatus
  }

  private let rights: CallerRights
  private let hub: WatchHub
  /// The auth store's generation when the last review began.
  private var generation: UInt64
  /// The indices of the streams that the review has not finished.
  private var remaining: [Int] = []

  init(_ rights: CallerRights, _ hub: WatchHub) {
    self.rights = rights
    self.hub = hub
    generation = rights.users.generation
  }

  var isDue: Bool { generation != rights.users.generation || !remaining.isEmpty }

  /// Does one slice of the review, and removes the waiting responses of revoked watchers. The caller must cancel the returned
  /// watchers, which may repeat. `calls` has the Watch calls by the index of their stream.
  func step(_ calls: [Int: ServerCall]) -> [Revoked] {
    if generation != rights.users.generation {
      generation = rights.users.generation
      remaining = Array(calls.keys)
    }
    var revoked: [Revoked] = screenOutput(calls)
    var budget: Int = Limits.Auth.reviewedWatchersPerStep
    while budget > 0, let index = remaining.last {
      budget -= 1
      if let call = calls[index], let stream = refreshedState(of: call),
        let watchID = stream.unchecked.popLast()
      {
        if let found = check(watchID, stream, call) { revoked.append(found) }
      } else {
        remaining.removeLast()
      }
    }
    return revoked
  }

  /// Notes who has just been permitted to create a watcher on this call; nil while authentication is off.
  func admitted(_ user: Credential?, on call: ServerCall) {
    guard let stream = call.state as? WatchStreamState else { return }
    if let user, user != stream.user { (stream.user, stream.generation) = (user, 0) }
    _ = refreshedState(of: call)
  }

  private func screenOutput(_ calls: [Int: ServerCall]) -> [Revoked] {
    var revoked: [Revoked] = []
    var kept: [WatchDelivery] = []
    var incomplete: Set<StreamID> = []
    for delivery in hub.output.deliveries {
      guard let call = calls[delivery.stream.index], let stream = refreshedState(of: call),
        stream.access != .unrestricted
      else {
        kept.append(delivery)
        continue
      }
      let found: Revoked? = stream.unchecked.isEmpty ? nil : check(delivery.watchID, stream, call)
      if let found { revoked.append(found) }
      if found != nil || precedesCancellation(delivery) {
        incomplete.insert(delivery.stream)
        hub.eventsSent(hub.output.eventCount(of: delivery))
      } else if !delivery.isStreamProgress || !incomplete.contains(delivery.stream) {
        // A progress reply for the whole stream would make its client resume after the events that were removed.
        kept.append(delivery)
      }
    }
    if kept.isEmpty { hub.output.removeAll() } else { hub.output.deliveries = kept }
    return revoked
  }

  /// True for a response whose watcher the hub has since canceled, for example because of a compaction. Its keys are no longer known, so it
  /// cannot be checked. The cancellation follows, and tells the client that it has missed events.
  private func precedesCancellation(_ delivery: WatchDelivery) -> Bool {
    switch delivery.kind {
    case .compacted, .tooLarge: false
    case .events, .history, .progress:
      !delivery.isStreamProgress && hub.keys(of: delivery.watchID, on: delivery.stream) == nil
    }
  }

  /// The state of a call, with the present permissions of its user.
  private func refreshedState(of call: ServerCall) -> WatchStreamState? {
    guard let stream = call.state as? WatchStreamState else { return nil }
    guard stream.generation != rights.users.generation else { return stream }
    stream.generation = rights.users.generation
    let access: StandingAccess = rights.enforced?.standingAccess(of: &stream.user, call) ?? .unrestricted
    if access != stream.access { stream.unchecked = access == .unrestricted ? [] : hub.watchIDs(of: stream.id) }
    stream.access = access
    return stream
  }

  private func check(_ watchID: Int64, _ stream: WatchStreamState, _ call: ServerCall) -> Revoked? {
    hub.keys(of: watchID, on: stream.id).flatMap { stream.access.refusal(toRead: $0) }
      .map { Revoked(call: call, watchID: watchID, reason: $0) }
  }
}

extension WatchDelivery {
  fileprivate var isStreamProgress: Bool { kind == .progress && watchID == -1 }
}
