import EtcdBase
import EtcdHTTP
import EtcdTransport
import EtcdUpstream

/// Rewrites the headers of requests and replies that pass the proxy.
///
/// Each is written into the same memory, and used before the next one comes: that saves an allocation per request.
final class ForwardedHeaders {
  /// A gRPC call that the proxy makes in its client's place. It names the member's authority, not the client's.
  struct OwnCall {
    let path: String
    let isUncompressed: Bool
  }

  private let via: ViaMark
  private let tls: UpstreamTLS
  private let hasNamespace: Bool
  private var request = Request("", "", authority: "")
  /// The method of `request`. Its text is made anew only for another one.
  private var method: EtcdHTTP.Method = .other
  private var fields = HeaderList()

  init(_ via: ViaMark, _ tls: UpstreamTLS, hasNamespace: Bool) {
    self.hasNamespace = hasNamespace
    self.via = via
    self.tls = tls
  }

  /// Calls `use` with the request of `exchange`, rewritten for a member.
  func withRequest<R>(
    of exchange: Exchange, to member: ConnectionPool, body: Request.Body, _ ownCall: OwnCall?,
    opensWebSocket: Bool, _ use: (Request) -> R
  ) -> R {
    let isGRPC = exchange.isGRPC
    ForwardedFields.request(
      exchange.headers, client: exchange.clientAddress, keepsTE: isGRPC && ownCall == nil,
      into: &request.headers)
    exchange.forwardTimeout(to: &request.headers)
    via.add(to: &request.headers)
    if opensWebSocket { request.headers.append(Self.upgradeFields) }
    // A member then leaves the names of keys out of its pages.
    if hasNamespace, !isGRPC { request.headers.add("x-etcd-namespace", "1") }
    if member.url.scheme.isSecure, tls.hasCommonName {
      CertificateName.disclaim(&request.headers, target: isGRPC ? nil : exchange.target)
    }
    // Without this field, the JSON gateway of a Go member acts as the user in the member's own certificate.
    if !isGRPC, member.url.scheme.isSecure, !request.headers.contains("accept") {
      request.headers.add("accept", "*/*")
    }
    // The proxy may have read the body, and sends it with its own length or as a stream.
    let isRead: Bool = if case .bytes = body { true } else { isGRPC }
    if isRead, request.headers.contains("content-length") { request.headers.remove("content-length") }
    if let ownCall {
      // A Go member would compress its reply too.
      if ownCall.isUncompressed, request.headers.contains("grpc-encoding") {
        request.headers.remove("grpc-encoding")
      }
      request.headers.add("te", "trailers")
    }
    if exchange.method != method || method == .other { request.method = String(utf8: exchange.methodText) }
    method = exchange.method
    request.path = ownCall?.path ?? String(utf8: exchange.target)
    request.authority =
      ownCall != nil || exchange.authority.isEmpty ? member.authority : String(utf8: exchange.authority)
    request.scheme = member.scheme
    request.body = body
    defer { request.body = .none }
    return use(request)
  }

  /// These concern one connection only, so each side of a WebSocket gets its own.
  static var upgradeFields: HeaderList { ["upgrade": "websocket", "connection": "Upgrade"] }

  /// Calls `use` with a reply's fields, rewritten for the client.
  func withReply<R>(_ headers: HeaderList, from member: ConnectionPool, _ use: (HeaderList) -> R) -> R {
    if headers.count == 1, headers.has("content-type", "application/grpc") {
      return use(member.grpcReplyFields)
    }
    ForwardedFields.reply(headers, into: &fields)
    // Where the endpoint is another proxy, that one knows the member.
    if !fields.contains(ConnectionPool.memberField) {
      fields.add(ConnectionPool.memberField, member.memberName)
    }
    return use(fields)
  }
}

extension Exchange {
  /// For `X-Forwarded-For`; empty for a unix socket.
  var clientAddress: String { (connection?.owner as? Connection)?.clientAddress ?? "" }
}
