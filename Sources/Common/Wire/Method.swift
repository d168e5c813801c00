import EtcdBase

/// An RPC method: its paths in gRPC and in the JSON gateway, and its kind of streaming. A class, because every call keeps its method.
package final class Method: Sendable {
  package enum Kind: Sendable {
    case unary, serverStream, clientStream, bidi
    /// The client may send more than one message.
    package var streamsRequests: Bool { self == .clientStream || self == .bidi }
    /// The server may send more than one message.
    package var streamsResponses: Bool { self == .serverStream || self == .bidi }
  }
  /// The methods that the JSON gateway serves.
  struct Gateway: Sendable {
    let paths: [String]
    let request: any JSONMessage.Type
    let response: any JSONMessage.Type
  }

  /// Index in `all`.
  package let id: Int
  /// The service with its package: `etcdserverpb.KV`.
  package let service: String
  package let name: String
  package let kind: Kind
  /// The `:path` of a call: `/etcdserverpb.KV/Range`.
  package let path: String
  /// Nil if the JSON gateway does not serve the method.
  private let gateway: Gateway?

  init(id: Int, service: String, name: String, kind: Kind, gateway: Gateway? = nil) {
    self.id = id
    self.service = service
    self.name = name
    self.kind = kind
    self.gateway = gateway
    path = "/\(service)/\(name)"
  }

  /// The paths that the gateway accepts with POST. The first is the main one, the others are aliases.
  package var gatewayPaths: [String] { gateway?.paths ?? [] }

  /// The method for a gRPC path.
  package static func at(_ path: String) -> Method? { byPath[path] }
  /// The method for a gateway path.
  package static func atGateway(_ path: String) -> Method? { byGatewayPath[path] }

  private static let byPath = Dictionary(uniqueKeysWithValues: all.map { ($0.path, $0) })
  private static let byGatewayPath = Dictionary(
    uniqueKeysWithValues: all.flatMap { method in method.gatewayPaths.map { ($0, method) } })

  /// Encodes the request in a body of the gateway. An empty body is an empty request.
  package func request(json: ByteSpan) throws(JSONMappingError) -> Bytes {
    guard let gateway else { throw JSONMappingError("\(path) is not served by the gateway") }
    return try JSONMapping.encode(json, as: gateway.request.descriptor, refusesUnknownMembers: definesAccess)
  }

  /// If a misspelled field of such a request were ignored, its sender would get another credential or permission than it asked for.
  private var definesAccess: Bool {
    name == "UserAdd" || name == "UserChangePassword" || name == "RoleGrantPermission"
  }

  var replyDescriptor: MessageDescriptor { gateway?.response.descriptor ?? MessageDescriptor([]) }

  /// Appends an encoded reply as one JSON object. After an error, discard the output.
  package func transcribeReply(
    _ reply: ByteSpan, to output: inout ByteWriter
  ) throws(DecodeError) {
    guard let gateway else { return }
    try JSONPrinter().append(reply, as: gateway.response.descriptor, to: &output)
  }
}

extension Method: Equatable {
  package static func == (a: Method, b: Method) -> Bool { a.id == b.id }
}
