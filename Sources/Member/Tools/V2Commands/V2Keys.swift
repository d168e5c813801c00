import EtcdBase
import EtcdCLI
import EtcdConfig

/// Commands for keys and directories. As etcd 3.4: etcdctl/ctlv2/command and client/keys.go.
enum V2Keys {
  private static let form = "application/x-www-form-urlencoded"

  /// The request path of a key. As etcd 3.4: pkg/pathutil, CanonicalURLPath.
  static func path(_ key: Argument) -> String {
    let text = key.text
    let path = ("/v2/keys" + (text.isEmpty || text.hasPrefix("/") ? text : "/" + text)).cleanPath
    return text.hasSuffix("/") && !path.hasSuffix("/") ? path + "/" : path
  }

  // MARK: Reading

  @Sendable static func get(_ run: V2Invocation) throws(V2Failure) {
    let response = try read(run, try run.key(), isRecursive: false)
    if response.node.isDirectory { throw .plain("\(response.node.key): is a directory") }
    response.show(as: run.format)
  }

  @Sendable static func list(_ run: V2Invocation) throws(V2Failure) {
    let response = try read(run, run.arguments.first ?? "/", isRecursive: run.flags.bool("recursive"))
    guard run.format == "simple" else { return response.show(as: run.format) }
    if !response.node.isDirectory { Output.line(response.node.key) }
    for node in response.node.nodes { show(node, marksDirectories: run.flags.bool("p")) }
  }

  private static func show(_ node: V2Node, marksDirectories: Bool) {
    Output.line(node.isDirectory && marksDirectories ? node.key + "/" : node.key)
    for child in node.nodes { show(child, marksDirectories: marksDirectories) }
  }

  private static func read(
    _ run: V2Invocation, _ key: Argument, isRecursive: Bool
  ) throws(V2Failure) -> V2Response {
    let parameters = [
      ("quorum", "\(run.flags.bool("quorum"))"), ("recursive", "\(isRecursive)"),
      ("sorted", "\(run.flags.bool("sort"))"),
    ]
    return try response(run, V2Client.Query(method: "GET", path: path(key), parameters: parameters))
  }

  // MARK: Writing

  @Sendable static func set(_ run: V2Invocation) throws(V2Failure) {
    try write(run, conditions(run, "swap-with"))
  }

  @Sendable static func make(_ run: V2Invocation) throws(V2Failure) {
    if run.flags.bool("in-order") { return try write(run, [], method: "POST") }
    try write(run, [("prevExist", "false")])
  }

  @Sendable static func update(_ run: V2Invocation) throws(V2Failure) {
    try write(run, [("prevExist", "true")])
  }

  @Sendable static func makeDirectory(_ run: V2Invocation) throws(V2Failure) {
    try write(run, [("prevExist", "false")], isDirectory: true)
  }

  @Sendable static func setDirectory(_ run: V2Invocation) throws(V2Failure) {
    try write(run, [], isDirectory: true)
  }

  @Sendable static func updateDirectory(_ run: V2Invocation) throws(V2Failure) {
    try write(run, [("prevExist", "true")], isDirectory: true)
  }

  private static func write(
    _ run: V2Invocation, _ parameters: [(name: String, value: String)], method: String = "PUT",
    isDirectory: Bool = false
  ) throws(V2Failure) {
    var query = V2Client.Query(
      method: method, path: path(try run.key()), parameters: parameters, contentType: form)
    if isDirectory { query.parameters.append(("dir", "true")) }
    var fields: [(name: String, value: String)] = isDirectory ? [] : [("value", String(utf8: try run.value()))]
    if case let ttl = run.flags.integer("ttl"), ttl > 0 { fields.append(("ttl", "\(ttl)")) }
    query.body = V2Client.form(fields)
    let response = try response(run, query)
    if !isDirectory || run.format != "simple" { response.show(as: run.format) }
  }

  /// What the flags `PREFIX-value` and `PREFIX-index` demand of the key.
  private static func conditions(_ run: V2Invocation, _ prefix: String) -> [(name: String, value: String)] {
    let value: String = run.flags.text(prefix + "-value")
    let index: UInt64 = UInt64(bitPattern: run.flags.integer(prefix + "-index"))
    return (value.isEmpty ? [] : [("prevValue", value)]) + (index == 0 ? [] : [("prevIndex", String(index))])
  }

  // MARK: Removing

  @Sendable static func remove(_ run: V2Invocation) throws(V2Failure) {
    var parameters: [(name: String, value: String)] = conditions(run, "with")
    if run.flags.bool("dir") { parameters.append(("dir", "true")) }
    if run.flags.bool("recursive") { parameters.append(("recursive", "true")) }
    try remove(run, parameters)
  }

  @Sendable static func removeDirectory(_ run: V2Invocation) throws(V2Failure) {
    try remove(run, [("dir", "true")])
  }

  private static func remove(
    _ run: V2Invocation, _ parameters: [(name: String, value: String)]
  ) throws(V2Failure) {
    let query = V2Client.Query(
      method: "DELETE", path: path(try run.key()), parameters: parameters, contentType: form)
    let response = try response(run, query)
    if !response.node.isDirectory || run.format != "simple" { response.show(as: run.format) }
  }

  private static func response(_ run: V2Invocation, _ query: V2Client.Query) throws(V2Failure) -> V2Response {
    let client = try run.client()
    do throws(V2Fault) { return try V2Response(try client.perform(query)) } catch {
      throw .error(.serverError, error)
    }
  }
}
