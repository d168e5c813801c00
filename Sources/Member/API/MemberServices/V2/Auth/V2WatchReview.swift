import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdV2Tree

/// Ends the v2 watches whose caller has a new password, or has lost the permission to read their key.
final class V2WatchReview {
  private struct Watch {
    let call: V2Call
    let key: String
    let isRecursive: Bool
  }

  /// Unowned: it owns this object.
  private unowned let api: V2API
  private var watches: [Watch] = []
  /// The generations of the users of v2 and v3 at the last review.
  private var generations: (v2: UInt64, v3: UInt64) = (0, 0)
  /// Runs only while watches are open.
  private lazy var cleanup: Timer = Timer(api.loop) { [unowned self] in removeFinished() }

  init(_ api: V2API) { self.api = api }

  /// Keeps checking a watch that has been admitted, until its call is over.
  func add(_ call: V2Call, key: String, isRecursive: Bool) {
    if watches.isEmpty { cleanup.every(Limits.Auth.v2WatchReviewInterval) }
    watches.append(Watch(call: call, key: key, isRecursive: isRecursive))
  }

  private func removeFinished() {
    watches.removeAll { $0.call.isOver }
    if watches.isEmpty { cleanup.cancel() }
  }

  /// Call it before events are sent, so that none that follows a revocation is.
  func reviewIfUsersChanged() {
    let current: (v2: UInt64, v3: UInt64) = (api.tree.authGeneration, api.member.stateMachine.auth.generation)
    guard exchange(&generations, with: current) != current, api.authorizer.isEnforced else { return }
    var known: [V2Caller: [V2Role]] = [:]
    for watch in watches where !watch.call.isOver && !api.authorizer.isBelowKnownToken(watch.key) {
      guard let caller: V2Caller = watch.call.caller else {
        identify(watch)
        continue
      }
      let roles: [V2Role] = known[caller] ?? api.authorizer.roles(of: caller)
      known[caller] = roles
      end(watch, unlessPermitted: caller, roles)
    }
  }

  /// Checks the credentials of a watch that began while authentication was off.
  private func identify(_ watch: Watch) {
    guard !exchange(&watch.call.isHeld, with: true) else { return }
    api.authorizer.identify(watch.call) { [self] caller in
      guard let caller else { return api.watches.revoke(watch.call) }
      watch.call.caller = caller
      end(watch, unlessPermitted: caller, api.authorizer.roles(of: caller))
      watch.call.isHeld = false
      watch.call.whenDrained?()
    }
  }

  private func end(_ watch: Watch, unlessPermitted caller: V2Caller, _ roles: [V2Role]) {
    let isPermitted: Bool = api.authorizer.permits(
      caller, roles, watch.key, isWrite: false, recursive: watch.isRecursive)
    if isPermitted, !api.authorizer.isRevoked(watch.call) { return }
    api.watches.revoke(watch.call)
  }
}
