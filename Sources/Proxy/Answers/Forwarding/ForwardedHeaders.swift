import EtcdBase
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdTelemetry
import EtcdTracing
import EtcdTransport
import EtcdUpstream
import EtcdWire

/// Rewrites the headers of requests and replies that pass the proxy.
///
/// Each is written into the same memory, and used before the next one comes: that saves an allocation per request.
final class ForwardedHeaders {
  private let via: ViaMark
  private let tls: UpstreamTLS
  private var request = Request("", "", authority: "")
  /// The method of `request`. Its text is made anew only for another one.
  private var method: EtcdHTTP.Method = .other
  private var fields = HeaderList()

  init(_ via: ViaMark, _ tls: UpstreamTLS) {
    self.via = via
    self.tls = tls
  }

  /// Calls `use` with the client's request, rewritten for a member.
  func withRequest<R>(
    of forwarded: ForwardedRequest, on connection: UpstreamConnection, body: Request.Body, _ use: (Request) -> R
  ) -> R {
    let (exchange, isGRPC) = (forwarded.exchange, forwarded.isGRPC)
    let member = connection.pool
    writeFields(of: forwarded)
    if let call = forwarded.context, call.asksToOmitPrefix {
      OmittedPrefix.request(byteCount: call.hiddenKeyBytes, in: &request.headers)
    }
    forwarded.trace?.span.inject(into: &request.headers, isGRPC: isGRPC)
    if forwarded.demandsLeader { request.headers.add(isGRPC ? "hasleader" : "grpc-metadata-hasleader", "true") }
    exchange.forwardTimeout(to: &request.headers)
    if member.url.scheme.isSecure {
      let isTakenForUser = tls.hasCommonName && !connection.isListed
      if isTakenForUser || CertificateName.emptyNameMatters(to: forwarded.head, isGRPC: isGRPC) {
        CertificateName.disclaim(&request.headers, target: !isGRPC && isTakenForUser ? exchange.target : nil)
      }
      // Without this field, the JSON gateway of a Go member acts as the user in the member's own certificate.
      if !isGRPC, !request.headers.contains("accept") { request.headers.add("accept", "*/*") }
    }
    let wanted = forwarded.context == nil ? exchange.method : .post
    if wanted != method || method == .other {
      request.method = wanted == .post ? "POST" : String(utf8: exchange.methodText)
    }
    method = wanted
    let called = isGRPC ? forwarded.head?.route.method : nil
    request.path = called?.path ?? String(decoding: exchange.target, as: UTF8.self)
    request.authority =
      forwarded.isInspected || exchange.authority.isEmpty
      ? member.authority : String(decoding: exchange.authority, as: UTF8.self)
    request.scheme = member.scheme
    request.body = body
    return use(request)
  }

  /// The certificate user for whom the request is sent.
  func user(of forwarded: ForwardedRequest) -> ForwardedUser? {
    guard tls.forwardsIdentity else { return nil }
    if let head = forwarded.head { return head.user }
    return ForwardedUser.ofOther(forwarded.exchange)
  }

  private func writeFields(of forwarded: ForwardedRequest) {
    if let known = forwarded.head?.forwardedFields {
      request.headers.removeAll()
      return request.headers.append(known)
    }
    if forwarded.isTranslated { translateFields(of: forwarded.exchange) } else { copyFields(of: forwarded) }
    via.add(to: &request.headers)
    // A client's own claim was not copied; see `IdentityFields`.
    user(of: forwarded)?.addClaim(to: &request.headers)
    if let call = forwarded.context, call.kind == .other,
      let leases = call.namespace.leases
    {
      request.headers.restrictLeases(to: leases.ids)
    }
    if let head = forwarded.head, exchange(&head.wasForwarded, with: true) {
      head.forwardedFields = request.headers
    }
  }

  private func copyFields(of forwarded: ForwardedRequest) {
    let exchange = forwarded.exchange
    ForwardedFields.request(
      exchange.headers, client: exchange.clientAddress, keepsTE: exchange.isGRPC && !forwarded.isInspected,
      into: &request.headers)
    guard exchange.isGRPC else {
      if forwarded.opensWebSocket { request.headers.append(Self.upgradeFields) }
      // A member then leaves the names of keys out of its pages.
      if forwarded.hasNamespace { request.headers.add("x-etcd-namespace", "1") }
      return
    }
    if request.headers.contains("content-length") { request.headers.remove("content-length") }
    if forwarded.isInspected { request.headers.add("te", "trailers") }
    // Decoded messages go uncompressed. A Go member would also compress its reply.
    if forwarded.context != nil, request.headers.contains("grpc-encoding") {
      request.headers.remove("grpc-encoding")
    }
  }

  /// For a call in JSON that goes to the member as gRPC.
  private func translateFields(of exchange: Exchange) {
    let headers = exchange.headers
    request.headers.removeAll()
    request.headers.append(grpcFields)
    request.headers.append(headers) { name in
      HeaderList.isCallerField(name) || TraceContext.isField(name)
        || Self.metadata.contains { name.equals($0) }
    }
    ForwardedFields.addClients(headers, exchange.clientAddress, to: &request.headers)
  }

  private let grpcFields: HeaderList = ["content-type": "application/grpc", "te": "trailers"]
  private static let metadata: [Bytes] = [
    "hasleader", "client-api-version", "grpc-timeout", "user-agent", "via",
  ].map(\.bytes)

  /// These concern one connection only, so each side of a WebSocket gets its own.
  static var upgradeFields: HeaderList { ["upgrade": "websocket", "connection": "Upgrade"] }

  /// Calls `use` with a reply's fields, rewritten for the client.
  func withReply<R>(_ headers: HeaderList, from member: ConnectionPool, _ use: (HeaderList) -> R) -> R {
    if headers.count == 1, headers.has("content-type", "application/grpc") {
      return use(member.grpcReplyFields)
    }
    ForwardedFields.reply(headers, into: &fields)
    // The client may be a proxy that has asked for the same, and has its own prefix to remove.
    fields.remove(OmittedPrefix.confirmation)
    // Where the endpoint is another proxy, that one knows the member.
    if !fields.contains(ConnectionPool.memberField) {
      fields.add(ConnectionPool.memberField, member.memberName)
    }
    return use(fields)
  }
}

extension Exchange {
  /// For `X-Forwarded-For`; empty for a unix socket.
  package var clientAddress: String { (connection?.owner as? Connection)?.clientAddress ?? "" }
}
