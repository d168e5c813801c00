import EtcdBase
import EtcdWire

// Checks of what a mirror serves during an outage. See docs/mirror.md.
extension Truth {
  /// How far the state that an outage shows can be behind the mirror's copy.
  static let outageLag: TimeSpan = .seconds(5)

  /// A mirror has shown this revision during an outage. The client must have had access when it was written, or later.
  func checkAccess(of attempt: Attempt, atRevision revision: Int64, _ isPermitted: (State) -> Bool) {
    expect(
      (1...state.revision).contains(revision),
      "\(attempt) is told of revision \(revision), which does not exist")
    let isExplained = explains(index(ofRevision: revision)...index) { state in
      guard state.access.isEnabled else { return true }
      let isRevoked =
        attempt.hasOfflineToken ? attempt.isPasswordChanged(in: state) : attempt.isTokenRevoked(in: state)
      return !isRevoked && isPermitted(state)
    }
    expect(
      isExplained,
      "\(attempt) gets revision \(revision) in an outage, which was written after its access had ended")
    if attempt.hasOfflineToken { counts.add("offline reads") }
  }

  func checkOfflineLogin(of user: String, _ header: ResponseHeader, _ attempt: Attempt) {
    expect(
      attempt.endpoint.traits.cachesCredentials, "\(attempt) logs in at a proxy that caches no credentials")
    // This checks the limit of --stale.
    _ = window(of: attempt, staleSeconds: header.staleSeconds)
    expect(
      (1...state.revision).contains(header.revision)
        && explains(index(ofRevision: header.revision)...index) {
          $0.access.users[user] != nil && !isPasswordReplaced(of: user, in: $0)
        },
      "\(attempt) logs in as \(user) in an outage at revision \(header.revision), when that password was invalid"
    )
    counts.add("offline logins")
  }

  /// Clients always send a user's name as its password, and most changes of a password set it to that again.
  func isPasswordReplaced(of user: String, in state: State) -> Bool {
    usersWithOtherPassword.contains(user) && state.access.passwordChangedAt[user] != nil
  }

  /// A reply is marked as stale. That needs an outage, which a member's limit or denial is not.
  func checkHasOutage(_ attempt: Attempt) {
    guard let proxy = attempt.endpoint as? ProxyHost, proxy.plan.upstream == nil else { return }
    let reachesLeader =
      world.isCalm(since: attempt.sentAt - .seconds(10)) && world.leader != nil && !proxy.isOutdated
      && SteadyFaults.isDecidable && fabric.impairments.isEmpty && !fabric.sockets.contains(where: \.isSilenced)
    expect(!reachesLeader, "\(attempt) gets a stale reply, although nothing has failed:\n\(world.summary)")
  }
}
