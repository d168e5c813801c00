import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdProxyHistory
import EtcdTransport
import EtcdWire
import Glibc
import Testing

/// A data directory, removed with this object.
final class TemporaryDirectory {
  let path: String
  init() {
    var template = "/tmp/proxy-test-XXXXXX".utf8CString.map { $0 }
    path = String(cString: mkdtemp(&template))
  }
  deinit {
    for pattern in ["/*/*/*", "/*/*", "/*"] {
      var found = glob_t()
      guard glob(path + pattern, 0, nil, &found) == 0 else { continue }
      for index in 0..<Int(found.gl_pathc) { if let name = found.gl_pathv[index] { remove(name) } }
      globfree(&found)
    }
    rmdir(path)
  }
}

/// Turns the loop until `done` holds, for ten seconds at most. Returns whether it does.
func run(_ loop: EventLoop, until done: () -> Bool) -> Bool {
  let deadline = loop.now + .seconds(10)
  let ticker = Timer(loop) {}
  ticker.every(.milliseconds(20))
  while !done(), loop.now < deadline { loop.turn(waits: true) }
  return done()
}

/// A server that answers as a member does, as far as proxies need it.
final class FakeMember: ExchangeHandler {
  let url: EndpointURL
  private let server: HTTPServer
  private var context: ServerContext?
  /// The paths of received requests, without probes.
  private(set) var requests: [String] = []
  /// The keys of ranges and of the operations in transactions, over gRPC.
  private(set) var keys: [String] = []
  private var bodies: [ObjectIdentifier: Bytes] = [:]
  /// Resets requests for keys instead of answering them.
  var resetsRequests = false
  /// Resets the stream of each Put with CANCEL.
  var cancelsWrites = false
  /// The URLs on the page `/members`, which peers serve.
  var members: [EndpointURL] = []
  var identity = ClusterIdentity(cluster: 7)
  /// The name on that page.
  var name = ""
  /// Answers a call with this status instead of a message; nil for calls that it serves.
  var refusal: (_ path: String) -> RPCStatus? = { _ in nil }
  /// Keeps calls of etcd's services in `held` instead of answering them.
  var holdsCalls = false
  /// Sends nothing.
  var isFrozen = false
  /// Further fields of the page `/history`, each with its comma.
  var historyFields = ""
  private(set) var held: [Exchange] = []

  init(_ loop: EventLoop, _ text: String) throws {
    url = try EndpointURL(parsing: text)
    server = HTTPServer(loop, log: .silent)
    let context = ServerContext(handler: self)
    self.context = context
    try server.listen(url, context: context, tls: nil)
    server.start()
  }

  func flush() { if !isFrozen { server.flush() } }

  func close() {
    server.close()
    server.flush()
  }

  func requestBegan(_ exchange: Exchange) {
    if exchange.isGRPC { return }
    switch exchange.path {
    case "/health": exchange.respond(200, body: #"{"health":"true"}"#.bytes)
    case "/version": exchange.respond(200, body: #"{"etcdserver":"3.4.23"}"#.bytes)
    case "/history":
      exchange.respond(200, body: "{\(historyFields)".bytes + identity.json.serialized().dropFirst())
    case "/members":
      let texts = members.map { "\"\($0.text)\"" }.joined(separator: ",")
      exchange.respond(
        200, ["x-etcd-cluster-id": String(identity.cluster ?? 0, radix: 16)],
        body: "[{\"id\":1,\"name\":\"\(name)\",\"peerURLs\":[\"\(url.text)\"],\"clientURLs\":[\(texts)]}]".bytes
      )
    default:
      requests.append(exchange.path)
      resetsRequests ? exchange.reset(.internalError) : exchange.respond(200, body: "from \(url.text)".bytes)
    }
  }

  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {
    exchange.consumed(bytes.count)
    if exchange.isGRPC { bodies[ObjectIdentifier(exchange), default: []].append(contentsOf: bytes) }
  }

  func requestEnded(_ exchange: Exchange) {
    guard exchange.isGRPC else { return }
    let message = Bytes(bodies.removeValue(forKey: ObjectIdentifier(exchange))?.dropFirst(5) ?? [])
    if exchange.path.hasPrefix("/etcdserverpb.") { requests.append(exchange.path) }
    if cancelsWrites, exchange.path.hasSuffix("/Put") { return exchange.reset(.cancel) }
    if let status = refusal(exchange.path) {
      return exchange.replyError(Int(status.code.rawValue), status.message)
    }
    if exchange.path.hasSuffix("Health/Check") {
      return exchange.replyUnary(HealthCheckResponse(status: .serving).encoded())
    }
    if holdsCalls, exchange.path.hasPrefix("/etcdserverpb.") { return held.append(exchange) }
    if exchange.path.hasSuffix("/Txn"), let txn = try? TxnRequest(decoding: message) {
      for case .requestRange(let range)? in txn.success.map(\.request) { keys.append(String(utf8: range.key)) }
      return exchange.replyUnary(TxnResponse(header: ResponseHeader(revision: 5)).encoded())
    }
    if exchange.path.hasSuffix("/Range"), let range = try? RangeRequest(decoding: message) {
      keys.append(String(utf8: range.key))
    }
    exchange.replyUnary(RangeResponse(header: ResponseHeader(revision: 5), count: 1).encoded())
  }
  func requestCancelled(_ exchange: Exchange) {}
  func exchangeDrained(_ exchange: Exchange) {}
}

/// Sends a request over HTTP/1.1 and returns the whole reply.
func reply(
  _ loop: EventLoop, from address: SocketAddress, _ method: String, _ path: String, _ body: String = ""
) -> String {
  let client = RawClient(
    loop, to: address,
    "\(method) \(path) HTTP/1.1\r\nhost: x\r\nconnection: close\r\ncontent-length: \(body.utf8.count)\r\n\r\n"
      + body)
  #expect(run(loop) { client.didEnd })
  return client.text
}

/// A client that sends bytes and keeps what it receives.
final class RawClient: SocketDelegate {
  private var connector: Connector?
  private var socket: Socket?
  private(set) var received = Bytes()
  private(set) var didEnd = false

  init(_ loop: EventLoop, to address: SocketAddress, _ text: String) {
    connector = Connector(loop, to: [address], timeout: .seconds(5)) { [unowned self] outcome in
      guard case .connected(let socket) = outcome else { return didEnd = true }
      self.socket = socket
      socket.delegate = self
      socket.resumeReading()
      let output = OutputBuffer()
      output.append(text.bytes)
      _ = socket.send(output)
    }
  }
  deinit {
    socket?.delegate = nil
    socket?.close()
  }

  var text: String { String(utf8: received) }
  func finishSending() { socket?.finishSending() }
  func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
    received.append(contentsOf: bytes)
  }
  func socketWritable(_ socket: Socket) {}
  func socketEnded(_ socket: Socket, errno: Int32) { didEnd = true }
}

/// Makes a unary call, and turns the loop until its end.
func call<Query, Reply>(_ client: Client, _ unary: Unary<Query, Reply>, _ query: Query) throws -> Reply {
  var result: Result<Reply, RPCFailure>?
  client.call(unary, query, deadline: client.now + .seconds(9)) { result = $0 }
  _ = run(client.loop) { result != nil }
  return try #require(result).get()
}

/// One gRPC call on a connection of its own, which keeps the head of the reply.
final class RawCall: ChannelOwner, CallHandler {
  private let resolver: Resolver
  private let path: String
  private let message: Bytes
  private var channel: Channel?
  private(set) var headers: HeaderList?

  /// Turns the loop until the head has come.
  init(_ loop: EventLoop, to endpoint: String, _ path: String, _ message: some WireMessage) {
    resolver = Resolver(loop)
    (self.path, self.message) = (path, message.encoded())
    let keepalive = Keepalive(interval: .zero, timeout: .seconds(20), onlyWithStreams: true)
    channel = Channel(0, ClientEndpoint(endpoint), loop, resolver, tls: nil, keepalive: keepalive, owner: self)
    channel?.connect()
    #expect(run(loop) { headers != nil })
    channel?.close()
  }

  func channelReady(_ channel: Channel) {
    let call = channel.open(path, timeout: nil, metadata: HeaderList(), self)
    call?.sendMessage(message)
    call?.finish()
  }
  func channelEnded(_ channel: Channel, wasReady: Bool, reason: String) {}
  func callBegan(_ call: Call) { headers = call.headers }
  func callBody(_ call: Call, _ bytes: ByteSpan) {}
  func callEnded(_ call: Call) {}
  func callFailed(_ call: Call, _ failure: CallFailure) {}
  func callDrained(_ call: Call) {}
}
