import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdSettings
import EtcdTransport
import Testing

@Suite struct ProxyHeaderTests {
  private static let client = SocketAddress.ip([192, 0, 2, 1], port: 40_022)
  private static let text = "PROXY TCP4 192.0.2.1 192.0.2.2 40022 2379\r\n".bytes

  @Test(arguments: [
    ("PROXY TCP4 192.0.2.1 192.0.2.2 40022 2379\r\n", "192.0.2.1:40022"),
    ("PROXY TCP6 2001:db8::1 2001:db8::2 1 65535\r\n", "[2001:db8::1]:1"),
    ("PROXY UNKNOWN\r\n", nil), ("PROXY UNKNOWN whatever follows\r\n", nil),
  ])
  func `a line names the client`(line: String, client: String?) {
    let header = ProxyHeader(parsing: line.bytes + "GET /".bytes)
    guard case .complete(line.utf8.count, let found) = header else {
      Issue.record("\(header)")
      return
    }
    #expect(found?.description == client)
  }

  @Test(arguments: [
    "PROXY TCP4 192.0.2.1 192.0.2.2 40022\r\n", "PROXY TCP4 2001:db8::1 192.0.2.2 1 2\r\n",
    "PROXY TCP4 192.0.2.1 192.0.2.2 65536 2\r\n", "PROXY TCP4 192.0.2.1 192.0.2.2 01 2\r\n",
    "PROXY TCP4  192.0.2.1 192.0.2.2 1 2\r\n", "PROXY TCP4 name 192.0.2.2 1 2\r\n", "PROXY \r\n",
    "PROXY TCP4 192.0.2.1 192.0.2.2 1 2\n", "PROXY TCP6 [2001:db8::1] 2001:db8::2 1 2\r\n",
    "PROXY UNKNOWN " + String(repeating: "x", count: 100),
  ])
  func `a wrong line is malformed`(line: String) {
    guard case .malformed = ProxyHeader(parsing: line.bytes) else {
      Issue.record("\(ProxyHeader(parsing: line.bytes))")
      return
    }
  }

  @Test func `an encoded header is read again`() {
    let servers = [SocketAddress.ip([192, 0, 2, 2], port: 2379), .ip(Bytes(1...16), port: 2379), .unix("/s")]
    let clients = [Self.client, SocketAddress.ip(Bytes(2...17), port: 7), .unix("")]
    for (client, server) in zip(clients, servers) {
      let bytes = ProxyHeader.encoded(client: client, local: server)
      let expected = client.network == "unix" ? nil : client
      #expect(ProxyHeader(parsing: bytes + [1, 2, 3]) == .complete(byteCount: bytes.count, client: expected))
    }
  }

  @Test func `a header may arrive byte by byte`() {
    let binary = ProxyHeader.encoded(client: Self.client, local: Self.client)
    for header in [Self.text, binary] {
      for count in 0..<header.count { #expect(ProxyHeader(parsing: Bytes(header[..<count])) == .incomplete) }
    }
  }

  @Test func `health checks and long headers`() {
    var header = ProxyHeader.encoded(client: Self.client, local: Self.client)
    header[12] = 0x20
    #expect(ProxyHeader(parsing: header) == .complete(byteCount: 28, client: nil))
    (header[14], header[15]) = (0x10, 0x00)
    #expect(ProxyHeader(parsing: header) == .malformed("it has 4112 bytes"))
  }

  @Test(arguments: [
    "GET / HTTP/1.1\r\n", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "PUT /x", "\u{16}\u{3}\u{1}", "\r\n\r\nGET",
  ])
  func `requests and handshakes are no header`(start: String) {
    #expect(ProxyHeader(parsing: start.bytes) == .absent)
  }

  @Test func `no bytes trap`() {
    var random = SeededRandom(seed: 7)
    let binary = ProxyHeader.encoded(client: Self.client, local: Self.client)
    for _ in 0..<20_000 {
      var bytes = random.below(2) == 0 ? Self.text : binary
      for _ in 0...random.below(3) { bytes[random.below(bytes.count)] = UInt8(random.below(256)) }
      _ = ProxyHeader(parsing: Bytes(bytes[..<random.below(bytes.count + 1)]))
    }
  }
}

/// A server behind a load balancer.
@Suite struct ProxyProtocolTests {
  /// Replies with the client's address.
  private final class Handler: ExchangeHandler {
    func requestBegan(_ exchange: Exchange) {
      let address = (exchange.connection?.owner as? Connection)?.clientAddress ?? "?"
      exchange.respond(200, [:], body: address.bytes)
    }
    func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {}
    func requestEnded(_ exchange: Exchange) {}
    func requestCancelled(_ exchange: Exchange) {}
    func exchangeDrained(_ exchange: Exchange) {}
  }

  /// Sends pieces and keeps the reply.
  private final class Client: SocketDelegate {
    private(set) var reply = Bytes()
    private(set) var didEnd = false
    private var connector: Connector?
    private var socket: Socket?

    init(_ loop: EventLoop, to address: SocketAddress, _ pieces: [Bytes]) {
      connector = Connector(loop, to: [address], timeout: .seconds(5)) { [unowned self] outcome in
        guard case .connected(let socket) = outcome else { return didEnd = true }
        self.socket = socket
        socket.delegate = self
        socket.resumeReading()
        send(pieces[...], loop)
      }
    }

    private func send(_ pieces: ArraySlice<Bytes>, _ loop: EventLoop) {
      guard let first = pieces.first, let socket else { return }
      let output = OutputBuffer()
      output.append(first)
      _ = socket.send(output)
      loop.post { [weak self] in self?.send(pieces.dropFirst(), loop) }
    }

    deinit {
      socket?.delegate = nil
      socket?.close()
    }
    func socketReceived(_ socket: Socket, _ bytes: ByteSpan) { reply.append(contentsOf: bytes) }
    func socketWritable(_ socket: Socket) {}
    func socketEnded(_ socket: Socket, errno: Int32) { didEnd = true }
  }

  private static let request = "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n".bytes

  private func reply(_ use: ProxyProtocolUse, to pieces: [Bytes]) throws -> String {
    let loop = EventLoop()
    let network = MemoryNetwork(loop)
    var settings = ClientPortSettings()
    settings.proxyProtocol = use.rawValue
    let server = HTTPServer(loop, clients: settings, log: .silent)
    let handler = Handler()
    let url = try EndpointURL(parsing: "http://10.0.0.1:2379")
    try server.listen(url, context: ServerContext(handler: handler), tls: nil)
    server.start()
    loop.onTurnEnd = { server.flush() }
    let client = Client(loop, to: .ip([10, 0, 0, 1], port: 2379), pieces)
    loop.turns(until: { client.didEnd })
    // After a bad request the connection lingers, so that its client can read the reply.
    if use != .off { #expect(server.connectionCount == 0) }
    withExtendedLifetime(network) { server.close() }
    return String(utf8: client.reply)
  }

  @Test func `the client is the one that the header names`() throws {
    let header = "PROXY TCP4 192.0.2.1 192.0.2.2 40022 2379\r\n".bytes
    for pieces in [[header + Self.request], [header, Self.request], header.map { [$0] } + [Self.request]] {
      #expect(try reply(.on, to: pieces).hasSuffix("\r\n\r\n192.0.2.1"))
    }
  }

  @Test func `without a header a connection is served only if that is optional`() throws {
    #expect(try reply(.on, to: [Self.request]).isEmpty)
    #expect(try reply(.optional, to: [Self.request]).hasPrefix("HTTP/1.1 200"))
  }

  @Test func `a malformed header ends the connection, and one that nobody wants is a bad request`() throws {
    #expect(try reply(.optional, to: ["PROXY TCP4 x\r\n".bytes + Self.request]).isEmpty)
    #expect(try reply(.off, to: ["PROXY UNKNOWN\r\n".bytes + Self.request]).hasPrefix("HTTP/1.1 400"))
  }
}
