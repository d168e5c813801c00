import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdTransport
import Testing

/// A server on a loop whose network is memory.
final class MemoryServer {
  let network: MemoryNetwork
  let server: HTTPServer
  let url: EndpointURL
  private let context: ServerContext
  /// The last property, because it must outlive the others: they are released in this order.
  let loop = EventLoop()

  init(
    _ handler: any ExchangeHandler, _ url: String = "http://10.0.0.1:2380",
    stalledOutputTime: TimeSpan = Limits.Connection.stalledOutputTime
  ) throws {
    network = MemoryNetwork(loop)
    self.url = try EndpointURL(parsing: url)
    server = HTTPServer(loop, log: .silent)
    server.stalledOutputTime = stalledOutputTime
    context = ServerContext(handler: handler)
    try server.listen(self.url, context: context, tls: nil)
    server.start()
    loop.onTurnEnd = { [unowned server] in server.flush() }
  }

  var dialer: PeerCall.Dialer {
    PeerCall.Dialer(loop: loop, resolver: Resolver(loop), tls: nil, dialTimeout: .seconds(1))
  }

  /// Sends a request, over an idle connection if there is one, and returns the body of its reply.
  func send(_ text: String, _ dialer: PeerCall.Dialer, method: String = "POST") throws -> Bytes? {
    let request = Request(method, "/x", authority: url.authority, body: .bytes(text.bytes))
    var result: Result<PeerFetch.Reply, PeerFetchFailure>?
    let fetch = PeerFetch(dialer, url, request, reusesConnection: true) { result = $0 }
    loop.turns(until: { result != nil })
    loop.turn(waits: false)  // the connection becomes idle
    return try withExtendedLifetime(fetch) { try result?.get().body }
  }
}

@Suite struct MemoryNetworkTests {
  @Test(arguments: [0, 10, 1 << 20])
  func `a server answers without sockets`(bodyBytes: Int) throws {
    let setting = try MemoryServer(Echo())
    let body = Bytes((0..<bodyBytes).map { UInt8(truncatingIfNeeded: $0) })
    let request = Request("POST", "/x", authority: setting.url.authority, body: .bytes(body))
    var result: Result<PeerFetch.Reply, PeerFetchFailure>?
    let fetch = PeerFetch(setting.dialer, setting.url, request) { result = $0 }
    setting.loop.turns(until: { result != nil })
    #expect(try result?.get().body == body)
    withExtendedLifetime(fetch) {}
  }

  /// Its replies do not fit into a connection.
  private final class Generous: ExchangeHandler {
    func requestBegan(_ exchange: Exchange) {}
    func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {}
    func requestEnded(_ exchange: Exchange) {
      exchange.respond(200, body: Bytes(repeating: 0, count: 1 << 20))
    }
    func requestCancelled(_ exchange: Exchange) {}
    func exchangeDrained(_ exchange: Exchange) {}
  }

  @Test func `a client that accepts nothing for the given time is disconnected`() throws {
    let setting = try MemoryServer(Generous(), stalledOutputTime: .seconds(5))
    var client: Socket?
    let connector = Connector(setting.loop, to: [.ip([10, 0, 0, 1], port: 2380)], timeout: .seconds(1)) {
      if case .connected(let socket) = $0 { client = socket }
    }
    setting.loop.turns(until: { client != nil })
    let request = OutputBuffer()
    request.append("GET / HTTP/1.1\r\nHost: a\r\n\r\n".bytes)
    _ = client?.send(request)
    setting.loop.turns(until: { setting.server.bufferedBytes > 0 })
    let now = setting.loop.now
    for (seconds, count) in [(0, 1), (4, 1), (6, 0)] as [(Int64, Int)] {
      setting.server.tick(at: now + .seconds(seconds))
      #expect(setting.server.connectionCount == count, "after \(seconds) s")
    }
    withExtendedLifetime(connector) {}
  }

  @Test func `nobody listens at an address that is not bound`() throws {
    let setting = try MemoryServer(Echo())
    let url = try EndpointURL(parsing: "http://10.0.0.2:2380")
    var result: Result<PeerFetch.Reply, PeerFetchFailure>?
    let fetch = PeerFetch(setting.dialer, url, Request("GET", "/", authority: url.authority)) { result = $0 }
    setting.loop.turns(until: { result != nil })
    let failure = #expect(throws: PeerFetchFailure.self) { try result?.get() }
    #expect(failure?.text == "dial tcp 10.0.0.2:2380: connect: connection refused")
    withExtendedLifetime(fetch) {}
  }

  @Test func `a call uses the connection of the one before`() throws {
    let setting = try MemoryServer(Echo())
    let dialer = setting.dialer
    for _ in 0..<3 { #expect(try setting.send("again", dialer) == "again".bytes) }
    #expect(setting.network.connectionCount == 1)
  }

  @Test func `a GET over an idle connection that breaks is repeated over a new one`() throws {
    let setting = try MemoryServer(Echo())
    let dialer = setting.dialer
    #expect(try setting.send("first", dialer) == "first".bytes)
    setting.network.breakConnections()
    #expect(try setting.send("second", dialer, method: "GET") == "second".bytes)
    #expect(setting.network.connectionCount == 2)
  }

  @Test func `a POST is never sent again, because it may have been executed`() throws {
    let setting = try MemoryServer(Echo())
    let dialer = setting.dialer
    #expect(try setting.send("first", dialer) == "first".bytes)
    setting.network.breakConnections()
    #expect(throws: PeerFetchFailure.self) { try setting.send("second", dialer) }
    #expect(setting.network.connectionCount == 1)
  }
}
