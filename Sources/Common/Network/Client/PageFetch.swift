import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS

/// Fetches one page of a member over HTTP/1.1. Pages have values that no RPC returns.
package final class PageFetch: ChannelOwner {
  private let resolver: Resolver
  private var channel: Channel?
  private let request: Request
  private var timer: Timer?
  private var body = Bytes()
  /// The validity of the server's certificate; nil without one, and until it is connected.
  package private(set) var certificate: CertificateValidity?
  /// Where the request went; nil until it is connected, and for a unix socket.
  package private(set) var address: SocketAddress?
  /// Set to nil after the call.
  private var done: ((CallOutcome<Bytes>) -> Void)?
  private var call: Call?
  /// The same GET at another address of the name. Without TLS, only a request shows that a server is paused.
  private var hedge: PageFetch?
  private var hedgeTimer: Timer?

  /// Calls `done` once, after `init` has returned. `token`: of a user; empty for none. `address`: dialed in place of the endpoint's name.
  package init(
    _ loop: EventLoop, _ settings: ClientSettings, _ endpoint: String, _ path: String, token: String = "",
    method: String = "GET", headers: HeaderList = [:], body: Bytes? = nil, address: SocketAddress? = nil,
    timeout: TimeSpan,
    _ done: @escaping (CallOutcome<Bytes>) -> Void
  ) throws(ClientError) {
    let endpoint = ClientEndpoint(endpoint)
    let tls = try Client.context(settings, endpoint, protocols: ["http/1.1"])
    let secretTLS: [TLSContext] = try Client.secretContexts(settings, protocols: ["http/1.1"])
    self.done = done
    resolver = Resolver(loop)
    // Other headers may hold a signature, which is not to be sent twice.
    let mayHedge = method == "GET" && headers.isEmpty && tls == nil
    var headers = headers
    headers.add("connection", "close")
    if !token.isEmpty { headers.add("authorization", token) }
    request = Request(
      method, path, authority: endpoint.requestAuthority, scheme: tls == nil ? "http" : "https",
      headers: headers, body: body.map { .bytes($0) } ?? .none
    )
    channel = Channel(0, endpoint, loop, resolver, tls: tls, secretTLS: secretTLS, version: .http1, owner: self)
    timer = Timer(loop, after: timeout) { [weak self] in self?.end(.noAnswer("i/o timeout")) }
    channel?.pinnedAddress = address
    channel?.connect()
    guard mayHedge else { return }
    hedgeTimer = Timer(loop, every: Limits.Dial.retryInterval) { [weak self, loop] in
      guard let self, hedge == nil, call?.didReceiveHead == false, channel?.leaveAddress() == true else {
        return
      }
      hedge = try? PageFetch(loop, settings, endpoint.text, path, token: token, timeout: timeout) {
        [weak self] page in
        if case .noAnswer = page { return }
        guard let self else { return }
        self.address = hedge?.address
        end(page)
      }
    }
  }

  /// What the endpoint needs of `ClientSettings.secretTLS`; nil if the connection has fallen back.
  package var secretTLS: TLSSettings? { channel?.untriedSecretTLS.first?.settings }

  /// Why no connection was made.
  package var failure: EndpointFailure? { channel?.failure }

  package func channelReady(_ channel: Channel) {
    certificate = channel.certificate
    address = channel.address
    call = channel.open(request, self)
    if call == nil { end(.noAnswer("the connection ended")) }
  }

  package func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) { end(.noAnswer(reason)) }

  private func end(_ page: CallOutcome<Bytes>) {
    let done: ((CallOutcome<Bytes>) -> Void)? = done.take()
    call = nil
    timer?.cancel()
    (hedge, hedgeTimer) = (nil, nil)
    channel?.close()
    done?(page)
  }
}

extension PageFetch: CallHandler {
  package func callBody(_ call: Call, _ bytes: ByteSpan) {
    call.consumed(bytes.count)
    guard body.count + bytes.count <= Limits.Client.pageBytes else {
      return end(.notUnderstood("the page is too long"))
    }
    body += bytes
  }

  package func callEnded(_ call: Call) {
    // Of other refusals, only the first line is kept. This one has its remedy in the second.
    if call.status == 400, body.starts(with: "Client sent an HTTP request to an HTTPS server".utf8) {
      if channel?.followsHangUp == true { return end(.noAnswer("the connection ended")) }
      return end(.refused(status: 400, trimmed(String(utf8: body.prefix(256)).replacing("\n", with: " "))))
    }
    end(CallOutcome(status: call.status, body: body))
  }

  package func callFailed(_ call: Call, _ failure: CallFailure) { end(.noAnswer("the connection ended")) }
}
