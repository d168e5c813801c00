import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdSettings
import Testing

@testable import EtcdTransport

@Suite struct ClientLimitsTests {
  /// Replies to `/quick` at once, and to others when it is told to.
  private final class Handler: ExchangeHandler {
    var waiting: [Exchange] = []
    func requestBegan(_ exchange: Exchange) {
      if exchange.path == "/quick" { exchange.respond(200) } else { waiting.append(exchange) }
    }
    func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {}
    func requestEnded(_ exchange: Exchange) {}
    func requestCancelled(_ exchange: Exchange) { waiting.removeAll { $0 === exchange } }
    func exchangeDrained(_ exchange: Exchange) {}
  }

  private final class Setup {
    let loop = EventLoop()
    let handler = Handler()
    let server: HTTPServer
    private let network: MemoryNetwork
    private let url: EndpointURL
    private var fetches: [PeerFetch] = []
    /// The statuses of replies, in the order of their arrival.
    var statuses: [Int] = []

    init(_ settings: ClientPortSettings) throws {
      network = MemoryNetwork(loop)
      url = try EndpointURL(parsing: "http://10.0.0.1:2379")
      server = HTTPServer(loop, clients: settings, log: .silent)
      try server.listen(url, context: ServerContext(handler: handler), tls: nil)
      server.start()
      loop.onTurnEnd = { [unowned server] in server.flush() }
    }

    deinit { server.close() }

    /// Each request has a connection of its own.
    func send(_ path: String, for client: String? = nil) {
      let dialer = PeerCall.Dialer(loop: loop, resolver: Resolver(loop), tls: nil, dialTimeout: .seconds(1))
      var request = Request("GET", path, authority: url.authority)
      if let client { request.headers.add("x-forwarded-for", client) }
      fetches.append(
        PeerFetch(dialer, url, request) { [unowned self] result in
          statuses.append((try? result.get().status) ?? 0)
        })
    }

    func run(until isTrue: () -> Bool) { loop.turns(until: isTrue) }
  }

  @Test func `open requests are counted over all connections of a client`() throws {
    var settings = ClientPortSettings()
    settings.maxOpenRequestsPerClient = 2
    let setup = try Setup(settings)
    for _ in 0..<2 { setup.send("/slow") }
    setup.run { setup.handler.waiting.count == 2 }
    setup.send("/slow")
    setup.run { !setup.statuses.isEmpty }
    #expect(setup.statuses == [503])
    // A request that ends makes space for the next one.
    setup.handler.waiting.removeFirst().respond(200)
    setup.run { setup.statuses.count == 2 }
    setup.send("/quick")
    setup.run { setup.statuses.count == 3 }
    #expect(setup.statuses == [503, 200, 200])
  }

  @Test func `a trusted proxy names the clients that have the limits`() throws {
    for isTrusted in [true, false] {
      var settings = ClientPortSettings()
      settings.maxOpenRequestsPerClient = 1
      if isTrusted { settings.trustedProxies = ["0.0.0.0/0", "::/0"] }
      let setup = try Setup(settings)
      var clients: [String] = []
      setup.server.onRequestEnd = { _, client, _ in clients.append(client.host) }
      setup.send("/slow", for: "10.1.1.1")
      setup.run { setup.handler.waiting.count == 1 }
      setup.send("/slow", for: "10.1.1.1")
      setup.run { setup.statuses.count == 1 }
      setup.send("/quick", for: "10.1.1.2")
      setup.run { setup.statuses.count == 2 }
      #expect(setup.statuses == (isTrusted ? [503, 200] : [503, 503]))
      setup.handler.waiting.removeFirst().respond(200)
      setup.run { setup.statuses.count == 3 }
      setup.send("/quick", for: "10.1.1.1")
      setup.run { setup.statuses.count == 4 }
      #expect(setup.statuses.last == 200)
      #expect(clients.contains("10.1.1.2") == isTrusted)
    }
  }

  @Test func `the client is the last address that no trusted proxy has`() {
    var settings = ClientPortSettings()
    settings.trustedProxies = ["10.0.0.0/8", "fd00::1"]
    let forwarded = ForwardedClient(settings)
    func client(_ values: String...) -> String? {
      var headers = HeaderList()
      for value in values { headers.add("x-forwarded-for", value) }
      return forwarded.client(in: headers)?.host
    }
    #expect(client("1.2.3.4, 5.6.7.8, 10.0.0.9") == "5.6.7.8")
    #expect(client("5.6.7.8", "fd00::1, 10.0.0.9") == "5.6.7.8")
    #expect(client("10.0.0.1, 10.0.0.2") == "10.0.0.1")
    #expect(client("5.6.7.8, unknown, 10.0.0.9") == "10.0.0.9")
    #expect(client("5.6.7.8, ,10.0.0.9") == "10.0.0.9")
    #expect(client() == nil && client("") == nil)
    #expect(
      forwarded.isProxy(.ip([10, 200, 0, 1], port: 5)) && !forwarded.isProxy(.ip([11, 0, 0, 1], port: 5)))
    #expect(!ForwardedClient(ClientPortSettings()).isProxy(.ip([10, 0, 0, 1], port: 5)))
  }

  @Test func `a client has as many requests at once as in a second, and a new connection does not change that`()
    throws
  {
    var settings = ClientPortSettings()
    settings.maxRequestsPerSecondPerClient = 3
    let limits = try #require(ClientLimits(settings))
    let address = SocketAddress.ip([10, 0, 0, 7], port: 1)
    let start = Instant(nanoseconds: 1_000_000_000)
    let client = limits.joined(address, certificateName: "", at: start)
    for _ in 0..<3 { #expect(limits.refusal(of: client, at: start) == nil) }
    #expect(limits.refusal(of: client, at: start)?.contains("10.0.0.7 sends more than 3 requests") == true)
    limits.left(client, at: start)
    limits.tick(at: start, .silent)
    let again = limits.joined(address, certificateName: "", at: start)
    #expect(limits.refusal(of: again, at: start) != nil)
    // Others have limits of their own.
    let other = limits.joined(address, certificateName: "alice", at: start)
    #expect(limits.refusal(of: other, at: start) == nil)
    #expect(limits.refusal(of: again, at: start + .seconds(1)) == nil)
  }
}
