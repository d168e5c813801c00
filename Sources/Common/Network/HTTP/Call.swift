import EtcdBase

/// An outgoing request.
package struct Request {
  package var method: String
  package var scheme: String
  /// Host and port, for `:authority` or `Host`.
  package var authority: String
  /// Path and query, encoded.
  package var path: String
  /// Names in lower case, without the pseudo-fields and `host`.
  package var headers: HeaderList
  package var body: Body

  package enum Body {
    case none
    /// Sent at once, with a `content-length`.
    case bytes(Bytes)
    /// Sent with `Call.send` and ended with `Call.finish`; chunked under HTTP/1.1 unless `headers` give a length.
    case streamed
  }

  package init(
    _ method: String, _ path: String, authority: String, scheme: String = "http",
    headers: HeaderList = HeaderList(),
    body: Body = .none
  ) {
    self.method = method
    self.path = path
    // The path of a unix socket is no host.
    self.authority = authority.utf8.contains(UInt8(ascii: "/")) ? "localhost" : authority
    self.scheme = scheme
    self.headers = headers
    self.body = body
  }

  /// A gRPC call of `/package.Service/Method`; metadata names in lower case, binary values already in base64.
  package static func grpc(
    _ method: String, authority: String, scheme: String = "http", timeout: TimeSpan? = nil,
    userAgent: String = "grpc-go/1.26.0", metadata: HeaderList = HeaderList()
  ) -> Request {
    var headers: HeaderList = ["content-type": "application/grpc", "user-agent": userAgent, "te": "trailers"]
    if let timeout { headers.add("grpc-timeout", GRPC.timeoutText(timeout)) }
    for index in 0..<metadata.count { headers.add(metadata.name(at: index), metadata.value(at: index)) }
    return Request("POST", method, authority: authority, scheme: scheme, headers: headers, body: .streamed)
  }
}

/// The reason why a call ended without a complete reply.
package enum CallFailure: Error, Equatable {
  case reset(H2Error)
  /// The server ended the connection before it processed the call. The call can be repeated.
  case notProcessed
  case connectionLost
  case malformed(String)
  case cancelled
}

/// Receives the events of a call. Events come from inside the connection's `receive`, `flush` and `connectionLost`.
package protocol CallHandler: AnyObject {
  /// The reply's head arrived: `status` and `headers`.
  func callBegan(_ call: Call)
  /// Body bytes, valid during this method only. Call `consumed` to reopen their flow-control window.
  func callBody(_ call: Call, _ bytes: ByteSpan)
  /// The reply is complete; `trailers` may hold fields. The last event.
  func callEnded(_ call: Call)
  /// The call failed before its reply was complete. The last event.
  func callFailed(_ call: Call, _ failure: CallFailure)
  /// More may be sent. Comes only after `canSend` was false.
  func callDrained(_ call: Call)
}

extension CallHandler {
  package func callBegan(_ call: Call) {}
  package func callDrained(_ call: Call) {}
}

/// One request and its reply, seen from the client.
package final class Call: MessageStream {
  /// Cleared when the call is closed.
  var handler: (any CallHandler)?
  unowned var client: ClientConnection?
  /// HTTP/1.1 only.
  var isChunked = false

  override func reset() {
    super.reset()
    handler = nil
    client = nil
    isChunked = false
  }

  /// True if body bytes may be written now. If false, `callDrained` follows.
  package var canSend: Bool { client?.hasSpace(for: self) ?? false }

  /// Bytes of the body that wait for the server's flow-control window.
  package var unsentBytes: Int { pending.count }

  /// Copies `body`.
  package func send(_ body: ByteSpan) {
    guard let client, !didFinish, body.count > 0 else { return }
    pending.append(body)
    client.bodyGrew(self)
  }
  package func send(_ body: Bytes) { body.withSpan { send($0) } }

  /// One gRPC message, which `encode` appends in place.
  package func sendMessage(_ encode: (inout ByteWriter) -> Void) {
    guard let client, !didFinish else { return }
    appendMessage(encode)
    client.bodyGrew(self)
  }
  package func sendMessage(_ message: Bytes) { sendMessage { $0.append(message) } }

  /// Ends the request. The reply may still be to come.
  package func finish() {
    guard let client, !didFinish else { return }
    didFinish = true
    client.bodyEnded(self)
  }

  /// Gives the later events of an open call to another handler.
  package func handOver(to other: any CallHandler) { if handler != nil { handler = other } }

  /// Cancels the call. Calls `callFailed(.cancelled)` before it returns.
  package func cancel() {
    guard let client, !isClosed else { return }
    client.cancel(self)
  }

  /// - Parameter windowBytes: how far the server may be ahead from now on.
  package func consumed(_ count: Int, windowBytes: Int = Int(Limits.HTTP2.streamWindowBytes)) {
    guard let client, !isClosed, count > 0 else { return }
    client.consumed(self, count, windowBytes: windowBytes)
  }

  /// The gRPC status of a complete reply. A reply without one gets the status that grpc-go derives. As grpc-go 1.33:
  /// internal/transport/http_util.go, decodeHeader and HTTPStatusConvTab.
  package var grpcStatus: GRPC.Fault {
    let fields = trailers.contains("grpc-status") ? trailers : headers
    if let index = fields.index(of: "grpc-status") {
      guard let code = fields.withValue(at: index, { HTTP1Syntax.decimal($0) }), code <= Int32.max else {
        return GRPC.Fault(code: 13, message: "transport: malformed grpc-status")
      }
      let message = fields.withValue("grpc-message") { PercentEncoding.lenientlyDecoded(Bytes($0)) } ?? []
      return GRPC.Fault(code: code, message: String(utf8: message))
    }
    if status == 200 {
      let type = headers["content-type"] ?? ""
      if headers.withValue("content-type", { GRPC.isContentType($0) }) == true {
        return GRPC.Fault(code: 13, message: "server closed the stream without sending trailers")
      }
      return GRPC.Fault(
        code: 2,
        message: "OK: HTTP status code 200; transport: received the unexpected content-type \"\(type)\"")
    }
    return GRPC.Fault(
      code: Self.code(of: status), message: "\(reasonPhrase(status)): HTTP status code \(status)")
  }

  private static func code(of status: Int) -> Int {
    switch status {
    case 400: 13
    case 401: 16
    case 403: 7
    case 404: 12
    case 429, 502, 503, 504: 14
    default: 2
    }
  }
}
