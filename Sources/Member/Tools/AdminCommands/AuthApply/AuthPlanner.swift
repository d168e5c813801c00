import EtcdBase
import EtcdCLI
import EtcdDiagnosis
import EtcdV3Support
import EtcdWire

/// Computes the calls that make a cluster match an `AuthFile`. It does no I/O.
///
/// The API has no transaction for users, so a run may stop after any step. These rules keep root's access, and let the same command finish
/// the work:
/// - Root's password is changed first. The remaining steps run as root with that password, so they can remove the original caller.
/// - Without root's password in the file, the caller keeps the role root.
/// - Authentication is enabled last, and only with a user root that this plan has created.
/// - Grants precede revocations, so an application that moves to another role keeps its access.
///
/// The roles that `etcdctl cert` and `cluster client-tls` manage, and the users with a certificate, are not the file's to remove.
struct AuthPlanner {
  let file: AuthFile
  let state: AuthState
  let prunes: Bool

  /// Empty if the cluster matches the file.
  func steps() throws(Failure) -> [AuthStep] {
    try checkRoles()
    try checkRoot()
    var steps: [AuthStep] = state.users[.root]?.password == .differs ? [.setPassword(.root)] : []
    steps += roles.flatMap { additions(to: $0) }
    steps += file.users.flatMap { additions(to: $0) }
    steps += revocations
    if prunes { steps += deletions }
    if let isEnabled = file.isEnabled, isEnabled != state.isEnabled {
      steps.append(isEnabled ? .enable : .disable)
    }
    try checkCaller(steps)
    return steps
  }

  /// The existing users whose password, or lack of one, the plan neither verifies nor sets.
  var uncheckedUsers: [AuthName] {
    file.users.map(\.name).filter { state.users[$0]?.password == .unknown && !isRecreated($0) }
  }

  /// The users that `--prune` keeps, with their roles, because `etcdctl cert` has issued certificates to them.
  var unprunedUsers: [AuthName] {
    let unlisted = Set(state.users.keys).subtracting(file.users.map(\.name) + [.root])
    return unlisted.filter { prunes && !certificateRoles(of: $0).isEmpty }.sorted()
  }

  private var enables: Bool { file.isEnabled == true && !state.isEnabled }

  /// While authentication is disabled, no call reveals whether a user could authenticate. Only a new user is certain to match the file.
  private func isRecreated(_ user: AuthName) -> Bool {
    state.users[user].map { enables || $0.password == .impossible } ?? false
  }

  /// The file need not define the role root.
  private var roles: [AuthFile.Role] {
    let isImplied =
      file.users.contains { $0.roles.contains(.root) } && !file.roles.contains { $0.name == .root }
    return (isImplied ? [AuthFile.Role(name: .root, permissions: [])] : []) + file.roles
  }

  private func certificateRoles(of user: AuthName) -> [AuthName] {
    state.users[user]?.roles.filter { CertificateRole(name: $0.text) != nil } ?? []
  }

  // MARK: Steps

  private func additions(to role: AuthFile.Role) -> [AuthStep] {
    let present = state.roles[role.name] ?? []
    var steps: [AuthStep] = state.roles[role.name] == nil ? [.addRole(role.name)] : []
    for wanted in role.permissions {
      if let other = present.first(where: { $0.hasRange(of: wanted) && $0 != wanted }) {
        // A grant replaces only the first permission with its key, and Go etcd does not keep their order.
        if (present + role.permissions).count(where: { $0.key == wanted.key }) > 2 {
          steps.append(.revokePermission(other, role: role.name))
        }
      } else if present.contains(wanted) {
        continue
      }
      steps.append(.grantPermission(wanted, role: role.name))
    }
    return steps
  }

  private func additions(to user: AuthFile.User) -> [AuthStep] {
    let present = isRecreated(user.name) ? nil : state.users[user.name]
    var steps: [AuthStep] = isRecreated(user.name) ? [.deleteUser(user.name)] : []
    if present == nil { steps.append(.addUser(user.name)) }
    if present?.password == .differs, user.name != .root { steps.append(.setPassword(user.name)) }
    // A user that is created again keeps its certificates.
    return steps
      + (user.roles + certificateRoles(of: user.name)).withoutDuplicates.filter {
        present?.roles.contains($0) != true
      }.map { .grantRole($0, user: user.name) }
  }

  private var revocations: [AuthStep] {
    var steps: [AuthStep] = []
    for user in file.users where !isRecreated(user.name) {
      for role in state.users[user.name]?.roles ?? [] where !user.roles.contains(role) && !role.isManaged {
        steps.append(.revokeRole(role, user: user.name))
      }
    }
    // Go etcd 3.5 reports a permission for the role root that cannot be revoked.
    for role in file.roles where role.name != .root {
      // One revocation removes all permissions with its range.
      var settled = role.permissions
      for permission in state.roles[role.name] ?? [] where !settled.contains(where: permission.hasRange) {
        settled.append(permission)
        steps.append(.revokePermission(permission, role: role.name))
      }
    }
    return steps
  }

  private var deletions: [AuthStep] {
    let kept: [AuthName] = unprunedUsers
    let users = Set(state.users.keys).subtracting(file.users.map(\.name) + [.root] + kept)
    let roles = Set(state.roles.keys.filter { !$0.isManaged })
      .subtracting(file.roles.map(\.name) + [.root] + kept.flatMap { state.users[$0]?.roles ?? [] })
    return users.sorted().map(AuthStep.deleteUser) + roles.sorted().map(AuthStep.deleteRole)
  }

  // MARK: Refusals

  private func checkRoles() throws(Failure) {
    let defined = Set(roles.map(\.name))
    for user in file.users {
      for role in user.roles
      where !defined.contains(role) && (prunes && !role.isManaged || state.roles[role] == nil) {
        let reason =
          state.roles[role] == nil ? "and does not exist in the cluster" : "so --prune would delete it"
        throw Failure(.error, "\(user.place): the role \(role) is not defined in the file, \(reason)")
      }
    }
  }

  private func checkRoot() throws(Failure) {
    if enables, file.password(of: .root) == nil {
      throw Failure(
        .error,
        "to enable authentication, the file needs the user root with a password-file, because no other credentials can be verified "
          + "beforehand. To rely on certificates alone, leave out `enabled` and run `etcdctl auth enable`")
    }
    if state.users[.root]?.password == .impossible {
      throw Failure(
        .error,
        "root was created without a password, and cannot get one while authentication is enabled. Give it no-password: true, or "
          + "run `etcdctl auth disable` and apply the file with enabled: true")
    }
  }

  private func checkCaller(_ steps: [AuthStep]) throws(Failure) {
    guard state.isEnabled, file.password(of: .root) == nil else { return }
    for (name, user) in state.users where user.roles.contains(.root) && (state.caller ?? name) == name {
      guard let step = steps.first(where: { $0 == .deleteUser(name) || $0 == .revokeRole(.root, user: name) })
      else { continue }
      throw Failure(
        .error,
        "refusing to \(step), because the command could lose its own access. Run it with --user root, or add root with a password-file"
      )
    }
  }
}

extension AuthName {
  fileprivate var isManaged: Bool { text == SecretRoles.clientTLS || CertificateRole(name: text) != nil }
}
