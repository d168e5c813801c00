import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdTLS
import EtcdWire

/// The connections and the token of one client. Its methods block the calling thread, which must be the one that created it.
final class Caller: ChannelOwner {
  let name: String
  /// The user to authenticate as when an endpoint demands it.
  var user: String? { didSet { if user != oldValue { token = nil } } }
  var requiresLeader: Bool = false
  /// Go's clientv3 names its API version in every call, and always requires a leader for renewals.
  var isGoClient: Bool = true
  var connectTimeout: TimeSpan = .seconds(2)
  /// Like `port`, it applies to the next connection.
  var tls: TLSContext? = world.plan.securesClients ? .anonymous : nil
  var port: UInt16 = 2379
  private(set) var endpoint: ServerHost
  private let accepts: (ServerHost) -> Bool
  private let loop: EventLoop = EventLoop()
  private let resolver: Resolver
  private var channels: [ClientConnection.Version: Channel] = [:]
  private var isConnecting: Bool = false
  var token: Token?

  /// - Parameter accepts: selects the endpoints to fail over to.
  init(_ name: String, user: String? = nil, accepts: @escaping (ServerHost) -> Bool = { _ in true }) {
    self.name = name
    self.user = user
    self.accepts = accepts
    resolver = Resolver(loop)
    endpoint = world.pickEndpoint(where: accepts)
  }

  // MARK: Connections

  func use(_ host: ServerHost) {
    if host !== endpoint { disconnect() }
    endpoint = host
  }

  func failOver() {
    disconnect()
    endpoint = world.pickEndpoint(where: accepts)
  }

  func disconnect() {
    for channel in exchange(&channels, with: [:]).values { channel.close() }
  }

  func channelReady(_ channel: Channel) { isConnecting = false }
  func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) {
    if !wasReady { isConnecting = false }
  }

  private func connect(_ version: ClientConnection.Version) -> Channel? {
    if let channel = channels[version], channel.isReady { return channel }
    let channel = Channel(
      0, ClientEndpoint("\(endpoint.listenHost):\(port)"), loop, resolver, tls: tls,
      keepalive: Keepalive(interval: .seconds(10), timeout: .seconds(10), onlyWithStreams: true),
      version: version, owner: self)
    channels[version] = channel
    isConnecting = true
    channel.connect()
    wait(atMost: connectTimeout) { !isConnecting }
    return channel.isReady ? channel : nil
  }

  /// Serves the connections until the condition holds. Returns false if it does not in time.
  @discardableResult
  func wait(atMost limit: TimeSpan, until isDone: () -> Bool = { false }) -> Bool {
    var isLate = false
    let timer = Timer(loop, after: limit) { isLate = true }
    while !isDone(), !isLate { loop.turn(waits: true) }
    timer.cancel()
    return isDone()
  }

  // MARK: Requests

  /// Begins a gRPC call. Without a connection, the stream has failed already.
  ///
  /// - Parameter method: such as `KV/Range`.
  func open(_ method: String, timeout: TimeSpan? = nil) -> Stream {
    let channel = connect(.http2)
    let stream = Stream(Attempt(by: name, at: endpoint, token: token, timeout: timeout), isGRPC: true)
    var metadata = HeaderList()
    if let token { metadata.add("token", token.text) }
    if isGoClient { metadata.add("client-api-version", "3.5") }
    let isGoRenewal = isGoClient && method == "Lease/LeaseKeepAlive"
    if requiresLeader || isGoRenewal { metadata.add("hasleader", "true") }
    stream.call = channel?.open(
      method.hasPrefix("/") ? method : "/etcdserverpb." + method, timeout: timeout, metadata: metadata, stream)
    if stream.call == nil { stream.end(Failure(.unsent)) }
    return stream
  }

  func start(_ method: String, _ request: some WireMessage, timeout: TimeSpan?) -> Stream {
    let stream = open(method, timeout: timeout)
    stream.send(request)
    stream.call?.finish()
    return stream
  }

  /// Waits for the only message of a call, and cancels the call after its timeout.
  func finish<Response: WireMessage>(_ stream: Stream) -> Reply<Response> {
    if !wait(atMost: stream.attempt.timeout ?? .zero, until: { stream.isOver }) { stream.cancel() }
    if let failure = stream.failure { return .failure(failure) }
    guard let response: Response = stream.takeMessage() else {
      finding("\(stream.attempt) succeeds without a response")
    }
    return .success(response)
  }

  func call<Response: WireMessage>(
    _ method: String, _ request: some WireMessage, timeout: TimeSpan = .seconds(5)
  ) -> (Reply<Response>, Attempt) {
    let stream = start(method, request, timeout: timeout)
    let reply: Reply<Response> = finish(stream)
    say("\(stream.attempt): \(method) \(stream.failure.map { "fails: \($0)" } ?? "succeeds")")
    return (reply, stream.attempt)
  }

  /// Calls until the request succeeds or fails for good, and fails over as needed. Only for requests that may be executed twice.
  func insist<Response: WireMessage>(_ method: String, _ request: some WireMessage, attempts: Int = 4)
    -> Response?
  {
    for _ in 0..<attempts {
      switch call(method, request).0 as Reply<Response> {
      case .success(let response): return response
      case .failure(let failure):
        recover(from: failure)
        guard failure.blamesEndpoint || failure.needsToken else { return nil }
      }
    }
    return nil
  }

  /// Begins an HTTP request. Without a connection, the stream has failed already.
  func begin(
    _ method: String, _ path: String, headers: HeaderList = [:], body: Bytes?,
    version: ClientConnection.Version,
    timeout: TimeSpan?
  ) -> Stream {
    let channel = connect(version)
    let stream = Stream(Attempt(by: name, at: endpoint, token: token, timeout: timeout), isGRPC: false)
    var headers = headers
    if let token, !path.hasPrefix("/v2") { headers.add("authorization", token.text) }
    stream.call = channel?.open(
      Request(
        method, path, authority: endpoint.address, headers: headers, body: body.map { .bytes($0) } ?? .none),
      stream)
    if stream.call == nil { stream.end(Failure(.unsent)) }
    return stream
  }

  /// Sends a request over HTTP/1.1, and waits for the whole response.
  func fetch(
    _ method: String, _ path: String, headers: HeaderList = [:], body: Bytes? = nil,
    timeout: TimeSpan = .seconds(5)
  ) -> Stream {
    let stream = begin(method, path, headers: headers, body: body, version: .http1, timeout: timeout)
    if !wait(atMost: timeout, until: { stream.isOver }) { stream.cancel() }
    if stream.failure != nil { channels.removeValue(forKey: .http1)?.close() }
    say(
      "\(stream.attempt): \(method) \(path) \(stream.failure.map { "fails: \($0)" } ?? "returns \(stream.status) \(String(utf8: stream.body.prefix(200)))")"
    )
    return stream
  }

  /// A call of the JSON API.
  func post<Response: JSONMessage>(_ path: String, _ request: some JSONMessage, timeout: TimeSpan) -> (
    Reply<Response>, Attempt
  ) {
    let stream = fetch("POST", "/v3/" + path, body: request.json(), timeout: timeout)
    if let failure = stream.failure { return (.failure(failure), stream.attempt) }
    guard stream.status == 200 else {
      let error = try? JSONValue(parsing: stream.body)
      // No client retries a JSON call because of its code.
      let code = error?["code"]?.integer(Int.self).flatMap { $0 == 1 || $0 == 4 ? nil : $0 } ?? 14
      return (
        .failure(Failure(code: code, error?["message"]?.string ?? "HTTP \(stream.status)", stream.attempt)),
        stream.attempt
      )
    }
    guard let response = try? Response(json: stream.body) else {
      finding("\(stream.attempt) gets invalid JSON")
    }
    return (.success(response), stream.attempt)
  }

  // MARK: Recovery

  /// Does what etcd's Go client does after an error: it authenticates again, or backs off and connects to another endpoint.
  func recover(from failure: Failure) {
    if failure.needsToken, authenticate() { return }
    guard failure.blamesEndpoint || failure.needsToken else { return }
    wait(atMost: chance.span(upTo: .milliseconds(300)))
    if failure.cause != .status(14) || chance.oneIn(2) || endpoint.isRetired { failOver() }
  }

  @discardableResult
  func authenticate(timeout: TimeSpan = .seconds(5)) -> Bool { logIn(timeout: timeout).value != nil }

  /// Every user's password is the user's name.
  func logIn(password: String? = nil, timeout: TimeSpan) -> Reply<Token> {
    token = nil
    guard let user else { return .failure(Failure(.unsent)) }
    let (reply, attempt): (Reply<AuthenticateResponse>, _) = call(
      "Auth/Authenticate", AuthenticateRequest(name: user, password: password ?? user), timeout: timeout)
    return reply.map { response in
      let header = response.header ?? ResponseHeader()
      if header.staleSeconds > 0, !world.hasManyHistories {
        truth.checkOfflineLogin(of: user, header, attempt)
        if password == nil, chance.oneIn(3) {
          expect(
            logIn(password: "wrong", timeout: timeout).value == nil, "\(endpoint.name) accepts a wrong password"
          )
        }
      }
      let issued = Token(
        text: response.token, user: user, requestedAt: attempt.sentAt, entries: attempt.floor...truth.index,
        isOffline: header.staleSeconds > 0)
      token = issued
      counts.add("tokens")
      return issued
    }
  }
}

/// The header of Basic authentication. Every user's password is the user's name.
func basicAuthentication(as user: String) -> HeaderList {
  ["authorization": "Basic " + Base64.encode("\(user):\(user)".bytes)]
}
