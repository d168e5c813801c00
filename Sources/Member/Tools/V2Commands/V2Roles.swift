import EtcdBase
import EtcdCLI
import EtcdConfig

/// `role` of the v2 mode.
enum V2Roles {
  @Sendable static func list(_ run: V2Invocation) throws(V2Failure) {
    let client = try run.client(arguments: 0)
    let reply = try V2Failure.plainly(client.json("GET", "/v2/auth/roles"))
    for role in reply["roles"]?.array ?? [] { Output.line(role["role"]?.string ?? "") }
  }

  @Sendable static func add(_ run: V2Invocation) throws(V2Failure) {
    let (client, name) = try clientAndName(run)
    if (try? fetch(client, name)) != nil { throw .plain("Role \(name) already exists") }
    let role: JSONValue = JSONValue(["role": .string(name), "permissions": permissions()])
    try V2Auth.request(client, "PUT", "roles/" + name, role)
    Output.line("Role \(name) created")
  }

  @Sendable static func remove(_ run: V2Invocation) throws(V2Failure) {
    let (client, name) = try clientAndName(run)
    try V2Auth.request(client, "DELETE", "roles/" + name)
    Output.line("Role \(name) removed")
  }

  @Sendable static func get(_ run: V2Invocation) throws(V2Failure) {
    let (client, name) = try clientAndName(run)
    let role = try fetch(client, name)
    let permissions = role["permissions"]?["kv"]
    Output.line("Role: \(role["role"]?.string ?? "")")
    for (title, kind) in [("Read", "read"), ("Write", "write")] {
      Output.line("KV \(title):")
      for path in permissions?[kind]?.array ?? [] { Output.line("\t\(path.string ?? "")") }
    }
  }

  @Sendable static func grant(_ run: V2Invocation) throws(V2Failure) { try change(run, "grant", "granted") }
  @Sendable static func revoke(_ run: V2Invocation) throws(V2Failure) { try change(run, "revoke", "revoked") }

  private static func change(_ run: V2Invocation, _ member: String, _ word: String) throws(V2Failure) {
    let path = run.flags.text("path")
    if path.isEmpty { throw .plain("No path specified; please use `--path`") }
    let rooted = path.cleanPath
    let canonical = path.hasSuffix("/") && rooted != "/" ? rooted + "/" : rooted
    if canonical != path { throw .plain("Not canonical path; please use `--path=\(shellQuoted(canonical))`") }
    let (reads, writes) = (run.flags.bool("read"), run.flags.bool("write"))
    let both = run.flags.bool("readwrite")
    guard [reads, writes, both].filter({ $0 }).count == 1 else {
      throw .plain("Please specify exactly one of --read, --write or --readwrite")
    }
    let (client, name) = try clientAndName(run)
    let before = try fetch(client, name)
    let paths = JSONValue(strings: [path])
    let change: JSONValue = permissions(
      read: reads || both ? paths : .null, write: writes || both ? paths : .null)
    let role: JSONValue = JSONValue(["role": .string(name), "permissions": permissions(), member: change])
    let isSame = try V2Auth.request(client, "PUT", "roles/" + name, role, good: [200]) == before
    // As etcd 3.4: without a newline.
    if isSame { Output.write("Role unchanged; already \(word)") }
    Output.line("Role \(name) updated")
  }

  private static func fetch(_ client: V2Client, _ name: String) throws(V2Failure) -> JSONValue {
    try V2Auth.request(client, "GET", "roles/" + name, good: [200])
  }

  private static func permissions(read: JSONValue = .null, write: JSONValue = .null) -> JSONValue {
    JSONValue(["kv": JSONValue(["read": read, "write": write])])
  }

  private static func clientAndName(_ run: V2Invocation) throws(V2Failure) -> (V2Client, String) {
    (try run.client(arguments: 1, "Please provide a role name"), run.words[0])
  }
}
