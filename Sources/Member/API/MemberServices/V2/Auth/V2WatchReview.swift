import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdV2Tree

/// Ends the v2 watches whose caller has lost the permission to read their key. A changed password does not end a watch.
///
/// v2 users and roles are keys of the tree, so a timer compares each caller's roles with the last ones seen. It runs only while watches are open.
final class V2WatchReview {
  private struct Watch {
    let call: V2Call
    let key: String
    let isRecursive: Bool
    /// The watch has been reviewed while authentication was on.
    var isChecked: Bool = false
  }

  /// Unowned: it owns this object.
  private unowned let api: V2API
  /// Finished watches are removed at the next review.
  private var watches: [Watch] = []
  /// The roles of the callers at the last review.
  private var seen: [V2Caller: [V2Role]] = [:]
  private lazy var timer: Timer = Timer(api.loop) { [unowned self] in review() }

  init(_ api: V2API) { self.api = api }

  /// Keeps checking a watch that has been admitted, until its call is over.
  func add(_ call: V2Call, key: String, isRecursive: Bool) {
    if watches.isEmpty { timer.every(Limits.Auth.v2WatchReviewInterval) }
    watches.append(Watch(call: call, key: key, isRecursive: isRecursive))
  }

  private func review() {
    watches.removeAll { $0.call.isOver }
    if watches.isEmpty { timer.cancel() }
    guard !watches.isEmpty, api.auth.isEnabled else {
      seen = [:]
      return
    }
    let former: [V2Caller: [V2Role]] = exchange(&seen, with: [:])
    var changed: Set<V2Caller> = []
    for index in watches.indices {
      let isNew: Bool = !exchange(&watches[index].isChecked, with: true)
      let watch: Watch = watches[index]
      guard let caller = watch.call.caller else {
        if isNew { identify(watch) }
        continue
      }
      if seen[caller] == nil {
        seen[caller] = roles(of: caller)
        if seen[caller] != former[caller] { changed.insert(caller) }
      }
      if isNew || changed.contains(caller) { end(watch, unlessPermittedBy: seen[caller] ?? []) }
    }
  }

  /// Checks the credentials of a watch that began while authentication was off.
  private func identify(_ watch: Watch) {
    guard !watch.call.isOver else { return }
    api.authorizer.identify(watch.call) { [self] caller in
      watch.call.caller = caller
      end(watch, unlessPermittedBy: caller.map(roles(of:)) ?? [])
    }
  }

  private func end(_ watch: Watch, unlessPermittedBy roles: [V2Role]) {
    if roles.contains(where: { $0.allows(watch.key, isWrite: false, recursive: watch.isRecursive) }) { return }
    api.watches.revoke(watch.call)
  }

  private func roles(of caller: V2Caller) -> [V2Role] {
    let names: [String]
    switch caller {
    case .guest: names = [V2Role.guest.name]
    case .user(let name): names = (try? api.auth.user(name))?.roles ?? []
    case .nonRootUser(let name):
      let granted: [V2Role] = roles(of: .user(name))
      return granted.contains { $0.name == V2Role.root.name } ? [] : granted
    case .root(let user):
      let v3: AuthStore = api.member.stateMachine.auth
      return v3.isEnabled && v3.standingAccess(of: user) == .unrestricted ? [.root] : []
    }
    return names.compactMap { try? api.auth.role($0) }
  }
}
