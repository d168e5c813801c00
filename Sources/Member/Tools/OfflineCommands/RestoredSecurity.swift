import EtcdBackend
import EtcdBase
import EtcdDiagnosis
import EtcdPlatform
import EtcdStateMachine
import EtcdTLS
import EtcdWire

/// Gives the data of `etcdctl cluster restore` the authentication and the TLS requirement of the cluster that it replaces.
///
/// The rows are part of the prepared store, so no member ever runs without them, and nothing is left to repeat at a later start.
struct RestoredSecurity {
  /// By bucket.
  private(set) var rows: [Bytes: [Key: Bytes?]] = [:]
  /// For the plan.
  private(set) var notices: [String] = []

  /// - Parameter replaced: nil unless the member's client port uses the join secret.
  init(_ image: any StoreImage, replacing replaced: ClientSecurity?) throws {
    if try image.value(.auth, Key(AuthStore.enabledKey)) != [1] {
      if replaced?.isAuthEnabled == true {
        try enableAuthentication(image)
      } else {
        notices.append("Authentication is off in the restored data, so every client will have full access.")
      }
    }
    guard let replaced, try image.value(.authRoles, Key(SecretRoles.clientTLS)) == nil else { return }
    if replaced.requiresTLS {
      addRole(SecretRoles.clientTLS)
      notices.append("TLS stays required of clients, although the restored data does not require it.")
    } else {
      notices.append("The restored data does not require TLS, so http client URLs will accept plain text.")
    }
  }

  private mutating func enableAuthentication(_ image: any StoreImage) throws {
    let name: String = AuthStore.root
    let stored: AuthUser? = try image.value(.authUsers, Key(name)).map { try AuthUser(decoding: $0) }
    var root: AuthUser = stored ?? AuthUser(name: name.bytes, options: UserAddOptions())
    if stored == nil { root.password = unusablePasswordHash(cost: 10).bytes }
    if !root.roles.contains(name) { root.roles = (root.roles + [name]).sorted(by: precedes) }
    if try image.value(.authRoles, Key(name)) == nil { addRole(name) }
    rows[Bucket.authUsers.name.bytes] = [Key(name): root.encoded()]
    rows[Bucket.auth.name.bytes] = [Key(AuthStore.enabledKey): [1]]
    let password: String =
      stored == nil
      ? "Root will have no password until you run `etcdctl user passwd root` with --join-secret-file."
      : "Root will have the password that it has in that data."
    notices.append("Authentication stays on, although it is off in the restored data. " + password)
  }

  private mutating func addRole(_ name: String) {
    rows[Bucket.authRoles.name.bytes, default: [:]][Key(name)] = AuthRole(name: name.bytes).encoded()
  }
}
