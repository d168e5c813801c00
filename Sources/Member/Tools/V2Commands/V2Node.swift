import EtcdBase
import EtcdCLI
import EtcdHTTP
import EtcdTransport

/// A key or directory of the v2 store, from a reply.
struct V2Node {
  var key: String
  var isDirectory: Bool
  var value: String
  var nodes: [V2Node]
  var createdIndex: UInt64
  var modifiedIndex: UInt64
  /// As the server wrote it. Nil: the key does not expire.
  var expiration: String?
  var ttl: Int64

  init(_ json: JSONValue) {
    key = json["key"]?.string ?? ""
    isDirectory = json["dir"]?.bool ?? false
    value = json["value"]?.string ?? ""
    nodes = json["nodes"]?.array?.map(V2Node.init) ?? []
    createdIndex = json["createdIndex"]?.integer() ?? 0
    modifiedIndex = json["modifiedIndex"]?.integer() ?? 0
    expiration = json["expiration"]?.string
    ttl = json["ttl"]?.integer() ?? 0
  }

  /// The JSON that Go writes for client.Node.
  var json: JSONValue {
    JSONValue([
      "key": .string(key), "dir": isDirectory ? .bool(true) : nil, "value": .string(value),
      "nodes": nodes.isEmpty ? .null : .array(nodes.map(\.json)), "createdIndex": .integer(createdIndex),
      "modifiedIndex": .integer(modifiedIndex), "expiration": expiration.map { .string($0) },
      "ttl": ttl == 0 ? nil : .integer(ttl),
    ])
  }
}

/// The reply to a request for a key.
struct V2Response {
  var action: String
  var node: V2Node
  var previous: V2Node?
  /// The store's index at the time of the reply.
  var index: UInt64

  /// Parses a reply. Throws the server's error, or `invalidJSON`.
  init(_ reply: V2Client.Reply) throws(V2Fault) {
    let isGood = reply.status == 200 || reply.status == 201
    if isGood, reply.body.isEmpty { throw .other("client: response body is empty") }
    guard let json = try? JSONValue(parsing: reply.body), json.members != nil else { throw .invalidJSON }
    guard isGood else { throw .other(Self.refusal(json)) }
    action = json["action"]?.string ?? ""
    node = V2Node(json["node"] ?? .null)
    previous = json["prevNode"].flatMap { $0.isNull ? nil : V2Node($0) }
    index = reply.headers["x-etcd-index"].flatMap { UInt64($0) } ?? 0
  }

  /// `CODE: MESSAGE (CAUSE) [INDEX]`. As etcd 3.4: client/client.go, Error.
  private static func refusal(_ json: JSONValue) -> String {
    let code = json["errorCode"]?.integer(Int.self) ?? 0
    let index = json["index"]?.integer(UInt64.self) ?? 0
    return "\(code): \(json["message"]?.string ?? "") (\(json["cause"]?.string ?? "")) [\(index)]"
  }

  // MARK: Printing

  /// As etcd 3.4: etcdctl/ctlv2/command/format.go.
  func show(as format: String) {
    switch format {
    case "simple":
      Output.line(action == "delete" ? "PrevNode.Value: \(previous?.value ?? "")" : node.value)
    case "extended":
      var lines = [
        "Key: \(node.key)", "Created-Index: \(node.createdIndex)", "Modified-Index: \(node.modifiedIndex)",
      ]
      if let previous { lines.append("PrevNode.Value: \(previous.value)") }
      lines += ["TTL: \(node.ttl)", "Index: \(index)"]
      if action != "delete" { lines += ["", node.value] }
      for line in lines { Output.line(line) }
    case "json":
      let json: JSONValue = JSONValue([
        "action": .string(action), "node": node.json, "prevNode": previous?.json ?? .null,
      ])
      Output.line(json.serialized())
    default: Output.errorLine("Unsupported output format: \(format)")
    }
  }
}
