import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdServices
import EtcdStateMachine
import EtcdV2Tree

/// Ends the v2 watches whose caller has a new password, or has lost the permission to read their key.
///
/// A change of the users begins a review, which visits all watches as deferred work. A watch that is about to get an event is checked
/// ahead of its turn.
final class V2WatchReview {
  /// Unowned: it owns this object.
  private unowned let api: V2API
  private var watches: [V2Call] = []
  /// The review has yet to visit the watches before this position.
  private var unvisited: Int = 0
  /// Counts the changes of the users.
  private var reviewNumber: Int = 0
  /// Its value when the current visit of all watches began.
  private var visitedReview: Int = 0
  /// The generations of the users of v2 and v3 that the review is about.
  private var generations: (v2: UInt64, v3: UInt64) = (0, 0)
  /// The roles that callers have in these generations.
  private var knownRoles: [V2Caller: [V2Role]] = [:]
  private lazy var job: DeferredWork = DeferredWork(api.loop) { [unowned self] in step() }
  /// Releases finished calls. Runs only while watches are open.
  private lazy var cleanup: Timer = Timer(api.loop) { [unowned self] in if unvisited == 0 { visitAll() } }

  init(_ api: V2API) { self.api = api }

  /// Keeps checking a watch that has been admitted, until its call is over.
  func add(_ call: V2Call, key: String, isRecursive: Bool) {
    reviewIfUsersChanged()
    if watches.isEmpty { cleanup.every(Limits.Auth.v2WatchReviewInterval) }
    call.permit = V2Permit(key: key, isRecursive: isRecursive, reviewNumber: reviewNumber)
    watches.append(call)
  }

  func reviewIfUsersChanged() {
    let current: (v2: UInt64, v3: UInt64) = (api.tree.authGeneration, api.stateMachine.auth.generation)
    guard exchange(&generations, with: current) != current else { return }
    reviewNumber += 1
    knownRoles = [:]
    // A visit in progress goes on, so that frequent changes cannot keep it from reaching the last watch.
    if unvisited == 0 { visitAll() }
  }

  private func visitAll() {
    guard !watches.isEmpty else { return }
    unvisited = watches.count
    visitedReview = reviewNumber
    job.wake()
  }

  private func step() -> Bool {
    for _ in 0..<Limits.V2.stepWatchers where unvisited > 0 {
      let call: V2Call = watches[unvisited - 1]
      review(call)
      unvisited -= 1
      guard call.isOver else { continue }
      watches.swapAt(unvisited, watches.count - 1)
      watches.removeLast()
    }
    if unvisited > 0 { return true }
    knownRoles = [:]
    if watches.isEmpty { cleanup.cancel() }
    if visitedReview != reviewNumber { visitAll() }
    return false
  }

  /// Checks one watch, unless the users are as they were at its last check.
  func review(_ call: V2Call) {
    reviewIfUsersChanged()
    guard !call.isOver, let permit: V2Permit = call.permit, permit.reviewNumber != reviewNumber else { return }
    call.permit?.reviewNumber = reviewNumber
    guard api.authorizer.isEnforced, !api.authorizer.isBelowKnownToken(permit.key) else { return }
    guard let caller: V2Caller = call.caller else { return identify(call, permit) }
    let roles: [V2Role] = knownRoles[caller] ?? api.authorizer.roles(of: caller)
    knownRoles[caller] = roles
    end(call, permit, unlessPermitted: caller, roles)
  }

  /// Checks the credentials of a watch that began while authentication was off.
  private func identify(_ call: V2Call, _ permit: V2Permit) {
    guard !exchange(&call.isHeld, with: true) else { return }
    api.authorizer.identify(call) { [self] caller in
      guard let caller else { return api.watches.revoke(call) }
      call.caller = caller
      end(call, permit, unlessPermitted: caller, api.authorizer.roles(of: caller))
      call.isHeld = false
      call.whenDrained?()
    }
  }

  private func end(_ call: V2Call, _ permit: V2Permit, unlessPermitted caller: V2Caller, _ roles: [V2Role]) {
    let isPermitted: Bool = api.authorizer.permits(
      caller, roles, permit.key, isWrite: false, recursive: permit.isRecursive)
    if isPermitted, !api.authorizer.isRevoked(call) { return }
    api.watches.revoke(call)
  }
}
