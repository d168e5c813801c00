import EtcdBase
import EtcdConfig
import EtcdInterfaces
import EtcdMVCC
import EtcdRecovery
import EtcdStateMachine
import EtcdTLS
import EtcdWire

/// Enables authentication and TLS for clients in a new cluster with a join secret, before any member serves.
///
/// A member serves only once its own publication is applied, and does not publish while this is pending. Its store therefore has all the
/// steps by then, also after a restart. The steps are ordinary entries that fail harmlessly when repeated, so any leader can finish them.
struct SecureBootstrap {
  private let member: MemberContext

  init(_ member: MemberContext) { self.member = member }

  /// False is final. True may only mean that this member lags, so act on it only after a linearizable read.
  var isPending: Bool {
    let state: StateMachine = member.stateMachine
    let isSecured: Bool = state.auth.isEnabled && state.auth.requiresClientTLS
    return member.settings.bootstrapsSecured && !isSecured && isNewCluster
  }

  /// For a member with a secret that is about to be the first to publish, although authentication is off.
  var warning: String? {
    let settings: Settings = member.settings
    guard !settings.join.secretFile.isEmpty, !settings.isWitness, !member.stateMachine.auth.isEnabled,
      isNewCluster
    else { return nil }
    let (reason, lastStep): (String, String) =
      settings.securesClientsWithSecret
      ? (
        "none of this member's client URLs is https",
        ", then `etcdctl cluster client-tls on --join-secret-file FILE`"
      )
      : ("this member's client port has TLS settings of its own", "")
    return "this new cluster has no authentication, because \(reason). Every client has full access. "
      + "To secure it, run `etcdctl user add root` and `etcdctl auth enable`\(lastStep)"
  }

  private var isNewCluster: Bool {
    let state: StateMachine = member.stateMachine
    let hasRun: Bool = state.store.currentRevision > 1 || !state.membership.clientURLs.isEmpty
    return !hasRun && (member.history.current?.origin ?? .bootstrapped) == .bootstrapped
  }

  /// Proposes all steps at once, if this member leads. `done` gets the reason if authentication could not be enabled.
  func run(_ done: @escaping (_ failure: String?) -> Void) {
    guard member.status.isLeader else { return done(nil) }
    let root: String = AuthStore.root
    let steps: [InternalRaftRequest.Body] = [
      .authRoleAdd(AuthRoleAddRequest(name: root)),
      .authUserAdd(rootUser),
      .authUserGrantRole(AuthUserGrantRoleRequest(user: root, role: root)),
      .authRoleAdd(AuthRoleAddRequest(name: SecretRoles.clientTLS)),
    ]
    for step in steps { member.proposer.proposeOwn(step) { _ in } }
    // Last, because the entries above name no user.
    member.proposer.proposeOwn(.authEnable(AuthEnableRequest())) { [log = member.log] result in
      if case .failed(let status) = result { return done(status.message) }
      log(
        .notice, "this new cluster requires TLS and authentication; etcdctl acts as root with the join secret")
      done(nil)
    }
  }

  private var rootUser: AuthUserAddRequest {
    let hash: String = unusablePasswordHash(cost: member.settings.bcryptCost)
    // Go etcd 3.4 ignores the hash, and would create root with an empty password.
    return AuthUserAddRequest(
      name: AuthStore.root, password: secureRandomLetters(43), hashedPassword: Base64.encode(hash.bytes))
  }
}
