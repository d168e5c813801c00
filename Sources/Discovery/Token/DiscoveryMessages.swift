import EtcdBase

/// The result of one request to a discovery service.
package enum FetchResponse: Hashable, Sendable {
  /// `index` is the header `X-Etcd-Index`.
  case answered(status: Int, index: UInt64?, body: Bytes)
  /// No complete response: the connection failed, the request timed out, or the response is too large.
  case unreachable(String)
}

/// One request to a discovery service.
package struct FetchRequest: Hashable, Sendable {
  package var method: String
  package var url: String
  /// A form. Nil: no body.
  package var body: String?
  /// Nil: no timeout.
  package var timeout: TimeSpan?
}

/// A node of the v2 API, with only the fields that discovery reads.
struct RegistryNode: Hashable {
  var key: String
  var value: String
  var createdIndex: UInt64
  var modifiedIndex: UInt64
  var children: [RegistryNode]

  /// The last part of the key.
  var name: String { String(key.split(separator: "/").last ?? "") }
  /// The part of the key before `name`.
  var directory: String { String(key.split(separator: "/").dropLast().last ?? "") }

  /// Returns nil if the JSON is not a node. Reads children one level deep, which is all that a token has.
  init?(_ json: JSONValue?, readsChildren: Bool = true) {
    guard let json, let key = json["key"]?.string else { return nil }
    self.key = key
    value = json["value"]?.string ?? ""
    createdIndex = json["createdIndex"]?.uint64 ?? 0
    modifiedIndex = json["modifiedIndex"]?.uint64 ?? 0
    children =
      readsChildren ? (json["nodes"]?.array ?? []).compactMap { RegistryNode($0, readsChildren: false) } : []
  }
}

/// A response, parsed for `DiscoveryProtocol`.
enum RegistryReply {
  case node(RegistryNode, action: String, index: UInt64)
  /// Status 200 without a body: the service ended a long poll.
  case empty
  /// An error of the v2 API.
  case error(code: Int, text: String)
  /// The service cannot be reached, or cannot serve requests now. Try again.
  case unavailable(String)
  /// Not a response of the v2 API.
  case foreign(String)
}

extension FetchResponse {
  /// As etcd 3.4: client/client.go, httpClusterClient.Do, and client/keys.go, unmarshalHTTPResponse.
  func reply(of service: String) -> RegistryReply {
    switch self {
    case .unreachable(let reason): .unavailable(reason)
    case .answered(500, _, _), .answered(503, _, _):
      .unavailable("client: etcd member \(service) has no leader")
    case .answered(let status, _, _) where status >= 500:
      .unavailable("client: etcd member \(service) returns server error [\(status)]")
    case .answered(let status, let index, let body): Self.parse(body, status: status, index: index)
    }
  }

  private static func parse(_ body: Bytes, status: Int, index: UInt64?) -> RegistryReply {
    let isGood = status == 200 || status == 201
    if isGood, body.isEmpty { return .empty }
    guard let json = try? JSONValue(parsing: body) else { return .foreign("status \(status) and no JSON") }
    if isGood, let node = RegistryNode(json["node"]) {
      return .node(node, action: json["action"]?.string ?? "", index: index ?? node.modifiedIndex)
    }
    guard !isGood, let code = json["errorCode"]?.integer(Int.self) else {
      return .foreign("status \(status) and JSON that is no answer of the v2 API")
    }
    let (message, cause) = (json["message"]?.string ?? "", json["cause"]?.string ?? "")
    return .error(code: code, text: "\(code): \(message) (\(cause)) [\(json["index"]?.uint64 ?? 0)]")
  }
}
