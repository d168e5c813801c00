import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdTLS

/// `auth`, `user` and `role` of the v2 mode. As etcd 3.4: client/auth_user.go, auth_role.go.
enum V2Auth {
  @Sendable static func enable(_ run: V2Invocation) throws(V2Failure) {
    try request(run.client(arguments: 0), "PUT", "enable")
    Output.line("Authentication Enabled")
  }

  @Sendable static func disable(_ run: V2Invocation) throws(V2Failure) {
    try request(run.client(arguments: 0), "DELETE", "enable")
    Output.line("Authentication Disabled")
  }

  /// Sends a request below `/v2/auth`. Throws the server's message if it refuses.
  @discardableResult
  static func request(
    _ client: V2Client, _ method: String, _ place: String, _ content: JSONValue? = nil,
    good: Set<Int> = [200, 201]
  ) throws(V2Failure) -> JSONValue {
    try V2Failure.plainly(
      client.json(method, ("/v2/auth/" + place).cleanPath, content, good: good) { _ in true })
  }
}

enum V2Users {
  @Sendable static func list(_ run: V2Invocation) throws(V2Failure) {
    let reply = try V2Auth.request(run.client(arguments: 0), "GET", "users", good: [200])
    for user in reply["users"]?.array ?? [] { Output.line(user["user"]?.string ?? "") }
  }

  @Sendable static func add(_ run: V2Invocation) throws(V2Failure) {
    let (client, word) = try clientAndName(run, sendsPassword: true)
    let (name, password): (String, String) =
      if let both = word.cut(at: ":") { both } else { (word, try newPassword()) }
    try V2Auth.request(client, "PUT", "users/" + name, user(name, password: password))
    Output.line("User \(name) created")
  }

  @Sendable static func remove(_ run: V2Invocation) throws(V2Failure) {
    let (client, name) = try clientAndName(run)
    try V2Auth.request(client, "DELETE", "users/" + name)
    Output.line("User \(name) removed")
  }

  @Sendable static func get(_ run: V2Invocation) throws(V2Failure) {
    let (client, name) = try clientAndName(run)
    let user = try V2Auth.request(client, "GET", "users/" + name, good: [200])
    // The server sends roles as objects or as names.
    let roles = (user["roles"]?.array ?? []).compactMap { $0.string ?? $0["role"]?.string }
    Output.line("User: \(user["user"]?.string ?? "")")
    Output.line("Roles: \(roles.joined(separator: " "))")
  }

  @Sendable static func grant(_ run: V2Invocation) throws(V2Failure) { try changeRoles(run, "grant") }
  @Sendable static func revoke(_ run: V2Invocation) throws(V2Failure) { try changeRoles(run, "revoke") }

  private static func changeRoles(_ run: V2Invocation, _ member: String) throws(V2Failure) {
    let roles = run.flags.list("roles")
    if roles.isEmpty { throw .plain("No roles specified; please use `--roles`") }
    let (client, name) = try clientAndName(run)
    let change: JSONValue = JSONValue([
      "user": .string(name), "roles": .null, member: JSONValue(strings: roles),
    ])
    try V2Auth.request(client, "PUT", "users/" + name, change, good: [200])
    Output.line("User \(name) updated")
  }

  @Sendable static func changePassword(_ run: V2Invocation) throws(V2Failure) {
    let (client, name) = try clientAndName(run, sendsPassword: true)
    try V2Auth.request(client, "PUT", "users/" + name, user(name, password: newPassword()), good: [200])
    Output.line("Password updated")
  }

  /// The server would create no user with an empty password, and would keep the old one without saying so.
  private static func newPassword() throws(V2Failure) -> String {
    let line = Terminal.password("New password: ")
    guard let password = line.secret?.text, !password.isEmpty else {
      throw .plain("no password was given" + (line.problem.map { ": \($0)" } ?? ""))
    }
    return password
  }

  private static func user(_ name: String, password: String) -> JSONValue {
    JSONValue(["user": .string(name), "password": password.isEmpty ? nil : .string(password), "roles": .null])
  }

  private static func clientAndName(_ run: V2Invocation, sendsPassword: Bool = false) throws(V2Failure) -> (
    V2Client, String
  ) {
    var run: V2Invocation = run
    run.sendsPassword = sendsPassword
    return (try run.client(arguments: 1, "Please provide a username"), run.words[0])
  }
}
