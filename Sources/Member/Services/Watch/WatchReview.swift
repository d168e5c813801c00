import EtcdBase
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// Finds the watchers whose user has lost the permission to read their keys. etcd checks permissions only when a watcher is created.
///
/// After an `AccessLoss`, the streams of the users that it concerns are reviewed in steps. Until the review is complete, each response
/// is checked against the present permissions before it is sent. So no event that follows a revocation is sent, however many watchers
/// there are.
final class WatchReview {
  struct Revoked {
    let call: ServerCall
    let watchID: Int64
    let reason: RPCStatus
  }

  private let rights: CallerRights
  private let hub: WatchHub
  /// The indices of the streams whose access depends on a user: the caller, or the proxy that vouches for it. A stream without a user
  /// has watchers only while authentication is off, or until the review that follows its enabling.
  private var streamsByUser: [Key: Set<Int>] = [:]
  /// The losses whose review has not begun, each once. They are also kept in order, so that one that recurs starves no other.
  private var losses: Set<AccessLoss> = []
  private var order: ArraySlice<AccessLoss> = []
  /// The indices of the streams that are left for one loss.
  private var queue: [Int] = []
  /// The stream under review, and the IDs of its watchers that are left.
  private var current: (index: Int, watchIDs: [Int64])?
  /// How often the permissions of a stream were looked up.
  private(set) var lookupCount: Int = 0

  /// - Parameter onDue: called in the middle of a change of users, so it may only schedule the steps.
  init(_ rights: CallerRights, _ hub: WatchHub, onDue: @escaping () -> Void) {
    self.rights = rights
    self.hub = hub
    rights.users.observeLosses { [weak self] loss in
      guard let self, losses.insert(loss).inserted else { return }
      order.append(loss)
      onDue()
    }
  }

  var isDue: Bool { !losses.isEmpty || !queue.isEmpty || current != nil }

  /// Continues the review. The hub's output must be empty, and the caller must cancel the returned watchers. `calls` has the Watch calls
  /// by the index of their stream.
  func step(_ calls: [Int: ServerCall]) -> [Revoked] {
    var revoked: [Revoked] = []
    var left: Int = Limits.Auth.reviewedWatchersPerStep
    while left > 0, isDue {
      left -= 1
      if let index = current?.index {
        guard let watchID = current?.watchIDs.popLast(), let call = calls[index],
          let stream = refreshedState(of: call), stream.access != .unrestricted
        else {
          current = nil
          continue
        }
        if let found = check(watchID, stream, call) { revoked.append(found) }
      } else if let index = queue.popLast() {
        guard let call = calls[index], let stream = refreshedState(of: call) else { continue }
        if stream.access != .unrestricted { current = (index, hub.watchIDs(of: stream.id)) }
      } else if let loss = order.popFirst() {
        losses.remove(loss)
        if order.isEmpty { order = [] }
        left -= enqueueStreams(for: loss, calls)
      }
    }
    return revoked
  }

  /// Returns the number of users and streams that it has visited.
  private func enqueueStreams(for loss: AccessLoss, _ calls: [Int: ServerCall]) -> Int {
    let users: [Key] =
      switch loss {
      case .user(let name), .newRoot(let name): [name]
      case .role(let name): streamsByUser.isEmpty ? [] : rights.users.users(withRole: name)
      case .everybody: []
      }
    queue = loss == .everybody ? Array(calls.keys) : users.flatMap { streamsByUser[$0] ?? [] }
    return users.count + queue.count
  }

  /// All watchers of a call whose caller is refused. They must end before a new watcher can give the stream a newer credential.
  func refusedWatchers(of call: ServerCall) -> [Revoked] {
    guard isDue, let stream = refreshedState(of: call), case .refused(let reason) = stream.access else {
      return []
    }
    return hub.watchIDs(of: stream.id).map { Revoked(call: call, watchID: $0, reason: reason) }
  }

  /// Notes who has just been permitted to create a watcher on this call; nil while authentication is off.
  func admitted(_ user: Credential?, on call: ServerCall) {
    guard let stream = call.state as? WatchStreamState else { return }
    if let user, user != stream.user {
      stream.user = user
      stream.generation = 0
    }
    _ = refreshedState(of: call)
  }

  func closed(_ stream: WatchStreamState) { file(stream, under: []) }

  private func file(_ stream: WatchStreamState, under users: [Key]) {
    guard users != stream.reviewedUsers else { return }
    for user in exchange(&stream.reviewedUsers, with: users) {
      streamsByUser[user]?.remove(stream.id.index)
      if streamsByUser[user]?.isEmpty == true { streamsByUser[user] = nil }
    }
    for user in users { streamsByUser[user, default: []].insert(stream.id.index) }
  }

  /// Removes the waiting responses of revoked watchers. The caller must cancel the returned watchers, which may repeat.
  func screenOutput(_ calls: [Int: ServerCall]) -> [Revoked] {
    guard isDue, !hub.output.isEmpty else { return [] }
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
      let found: Revoked? = check(delivery.watchID, stream, call)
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
    lookupCount += 1
    stream.access = rights.enforced?.standingAccess(of: &stream.user, call) ?? .unrestricted
    var users: [Key] = stream.user.map { [Key($0.user)] } ?? []
    if case .certified(let holder) = call.identity, case .issuedProxy(let name, _) = holder.sender {
      users.append(Key(name))
    }
    file(stream, under: users)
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
