import EtcdAdminCommands
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdTLS
import EtcdV3Support
import EtcdWire

// auth, user. As etcd 3.4: etcdctl/ctlv3/command/{auth,user}_command.go.

extension Command {
  static let auth: Command = Command(
    use: "auth <enable or disable>", short: "Enable or disable authentication",
    commands: [
      Command(use: "enable", short: "Enables authentication", run: enable),
      Command(use: "disable", short: "Disables authentication", run: disable),
      Command(use: "status", short: "Returns authentication status", run: status),
      .authApply,
    ])

  static let user: Command = Command(
    use: "user <subcommand>", short: "User related commands",
    commands: [
      Command(
        use: "add <user name or user:password> [options]", short: "Adds a new user",
        flags: [
          .bool(
            "interactive", "Read password from stdin instead of interactive terminal", default: true),
          .text("new-user-password", "Supply password from the command line flag"),
          .bool("no-password", "Create a user without password (CN based auth only)"),
        ], run: addUser),
      Command(use: "delete <user name>", short: "Deletes a user", run: deleteUser),
      Command(
        use: "get <user name> [options]", short: "Gets detailed information of a user",
        flags: [.bool("detail", "Show permissions of roles granted to the user")], run: getUser),
      Command(use: "list", short: "Lists all users", run: listUsers),
      Command(
        use: "passwd <user name> [options]", short: "Changes password of user",
        flags: [
          .bool(
            "interactive", "If true, read password from stdin instead of interactive terminal",
            default: true)
        ], run: changePassword),
      Command(
        use: "grant-role <user name> <role name>", short: "Grants a role to a user", run: grantRole),
      Command(
        use: "revoke-role <user name> <role name>", short: "Revokes a role from a user", run: revokeRole),
    ])
}

/// Enables authentication. Creates the role `root` and grants it to the user `root` if the server says that this is
/// missing.
private func enable(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "auth enable command does not accept any arguments")
  let result = try invocation.call(EtcdRPC.authEnable, AuthEnableRequest(), deadline: invocation.deadline)
  if case .failure(let failure) = result {
    guard failure.means(.rootRoleNotGranted) else { throw Failure(.error, failure.explained) }
    try invocation.reply(EtcdRPC.roleAdd, AuthRoleAddRequest(name: "root"))
    try invocation.reply(EtcdRPC.userGrantRole, AuthUserGrantRoleRequest(user: "root", role: "root"))
    try invocation.reply(EtcdRPC.authEnable, AuthEnableRequest())
  }
  Output.line("Authentication Enabled")
}

private func disable(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "auth disable command does not accept any arguments")
  try invocation.reply(EtcdRPC.authDisable, AuthDisableRequest())
  Output.line("Authentication Disabled")
}

/// As etcd 3.5: etcdctl/ctlv3/command/auth_command.go.
private func status(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "auth status command does not accept any arguments")
  let reply = try invocation.reply(EtcdRPC.authStatus, AuthStatusRequest())
  try invocation.printer().show(
    reply, "Authentication Status: \(reply.enabled)\nAuthRevision: \(reply.authRevision)")
}

private func addUser(_ invocation: Invocation) throws(Failure) {
  var user = try invocation.expectArguments(1, "user add command requires user name as its argument")[0]
  var query = AuthUserAddRequest(options: UserAddOptions())
  if invocation.flags.bool("no-password") {
    guard invocation.flags.text("new-user-password").isEmpty else {
      throw .badArguments("--no-password and --new-user-password cannot be used together")
    }
    query.options?.noPassword = true
  } else if !invocation.flags.text("new-user-password").isEmpty {
    query.password = invocation.flags.text("new-user-password")
  } else if let both = user.cut(at: ":") {
    (user, query.password) = both
    if user.isEmpty { throw .badArguments("empty user name is not allowed") }
  } else {
    query.password = try newPassword(invocation, user)
  }
  query.name = user
  invocation.sendsPassword = !query.password.isEmpty
  try invocation.changeAuth(EtcdRPC.userAdd, query, "User \(user) created")
}

/// Reads the password twice from the terminal, or with `--interactive=false` once from standard input.
private func newPassword(_ invocation: Invocation, _ user: String) throws(Failure) -> String {
  guard invocation.flags.bool("interactive") else { return try pipedPassword() }
  let first = Terminal.password("Password of \(user): ")
  guard let password = first.secret?.text, !password.isEmpty else {
    throw .badArguments("empty password" + (first.problem.map { "\n  \($0)" } ?? ""))
  }
  let second = Terminal.password("Type password of \(user) again for confirmation: ")
  if second.secret?.text != password { throw .badArguments("given passwords are different") }
  return password
}

/// The first word of a line. Without one, the program that should have written the password has failed.
private func pipedPassword() throws(Failure) -> String {
  let line = Terminal.pipedPassword()
  guard let text = line.secret?.text else {
    throw .badArguments("no password was given: \(line.problem ?? "")")
  }
  guard let password = text.split(whereSeparator: \.isWhitespace).first else {
    throw .badArguments("empty password")
  }
  return String(password)
}

private func changePassword(_ invocation: Invocation) throws(Failure) {
  let user = try invocation.expectArguments(1, "user passwd command requires user name as its argument")[0]
  let query = AuthUserChangePasswordRequest(name: user, password: try newPassword(invocation, user))
  invocation.sendsPassword = true
  try invocation.changeAuth(EtcdRPC.userChangePassword, query, "Password updated")
}

private func deleteUser(_ invocation: Invocation) throws(Failure) {
  let user = try invocation.expectArguments(1, "user delete command requires user name as its argument")[0]
  let client: Client = try invocation.client()
  // One attempt, which logs no failure: the deletion reports it.
  let found: Result<AuthUserGetResponse, RPCFailure> = invocation.loop.wait {
    client.attempt(
      EtcdRPC.userGet.method, AuthUserGetRequest(name: user).encoded(),
      RPCOptions(deadline: invocation.deadline), $0)
  }.flatMap(Client.decode)
  try invocation.changeAuth(EtcdRPC.userDelete, AuthUserDeleteRequest(name: user), "User \(user) deleted")
  for role in (try? found.get())?.roles ?? [] where CertificateRole(name: role) != nil {
    do throws(Failure) {
      guard try invocation.holder(of: role, besides: user) == nil else { continue }
      try invocation.reply(EtcdRPC.roleDelete, .init(role: role))
    } catch {
      Output.errorLine(
        "Warning: the role \(role) remains (\(error.text)). If no user has it, run `etcdctl role delete \(role)`"
      )
    }
  }
}

private func getUser(_ invocation: Invocation) throws(Failure) {
  let user = try invocation.expectArguments(1, "user get command requires user name as its argument")[0]
  let reply = try invocation.reply(EtcdRPC.userGet, AuthUserGetRequest(name: user), isTimed: false)
  let printer = try invocation.printer()
  guard invocation.flags.bool("detail") else {
    return try printer.show(reply, "User: \(user)\nRoles:" + reply.roles.map { " \($0)" }.joined())
  }
  Output.line("User: \(user)")
  for role in reply.roles {
    Output.line("")
    let detail = try invocation.reply(EtcdRPC.roleGet, AuthRoleGetRequest(role: role), isTimed: false)
    try printer.role(role, detail)
  }
}

private func listUsers(_ invocation: Invocation) throws(Failure) {
  try invocation.expectArguments(0, "user list command requires no arguments")
  let reply = try invocation.reply(EtcdRPC.userList, AuthUserListRequest(), isTimed: false)
  try invocation.printer().show(reply) { for user in reply.users { Output.line(user) } }
}

private func grantRole(_ invocation: Invocation) throws(Failure) {
  let names = try invocation.expectArguments(
    2, "user grant command requires user name and role name as its argument")
  let query = AuthUserGrantRoleRequest(user: names[0], role: names[1])
  try invocation.changeAuth(EtcdRPC.userGrantRole, query, "Role \(names[1]) is granted to user \(names[0])")
}

private func revokeRole(_ invocation: Invocation) throws(Failure) {
  let names = try invocation.expectArguments(
    2, "user revoke-role requires user name and role name as its argument")
  let query = AuthUserRevokeRoleRequest(name: names[0], role: names[1])
  try invocation.changeAuth(EtcdRPC.userRevokeRole, query, "Role \(names[1]) is revoked from user \(names[0])")
}
