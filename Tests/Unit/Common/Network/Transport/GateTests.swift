import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdTLS
import Testing

@testable import EtcdTransport

private let ownSecrets: ClusterSecrets = ClusterSecrets(secret: "the secret of the tests".bytes)
private let otherSecrets: ClusterSecrets = ClusterSecrets(secret: "the secret of another cluster".bytes)

private func peerGate(_ secrets: ClusterSecrets = ownSecrets, isClosed: Bool) throws -> PeerGate {
  var settings: TLSSettings = try secrets.settings(for: .peer(hosts: []))
  settings.protocols = []
  return try PeerGate(
    server: TLSContext(.server, settings), client: TLSContext(.client, settings), isClosed: isClosed)
}

private func clientGate(requiresTLS: Bool) throws -> ClientGate {
  try ClientGate(
    server: TLSContext(.server, ownSecrets.settings(for: .clientPort(hosts: []))), requiresTLS: requiresTLS)
}

/// A client that verifies no server, and shows this holder's certificate, or none.
private func caller(_ holder: ClusterSecrets.Holder?, of secrets: ClusterSecrets = ownSecrets) throws
  -> TLSContext
{
  var settings: TLSSettings = try holder.map { try secrets.settings(for: $0) } ?? TLSSettings()
  settings.insecureSkipVerify = true
  settings.protocols = []
  return try TLSContext(.client, settings)
}

/// A server on a free port. It replies with the caller's certificate name and ID, and never ends the reply to `/stream`.
private final class Site: ExchangeHandler {
  let loop: EventLoop = EventLoop()
  let server: HTTPServer
  private(set) var paths: [String] = []
  private var address: String = ""
  private var ticker: EtcdEvent.Timer?

  init(peers: PeerGate? = nil, clients: ClientGate? = nil, scheme: String = "http", isReserved: Bool = false)
    throws
  {
    server = HTTPServer(loop, log: .silent, checksClientAddress: peers != nil, isPeerPort: peers != nil)
    server.gate = peers
    server.clientGate = clients
    try listen(scheme, isReserved: isReserved || peers != nil)
    server.start()
    loop.onTurnEnd = { [server] in server.flush() }
    ticker = EtcdEvent.Timer(loop, every: .milliseconds(10)) {}
  }

  deinit {
    loop.onTurnEnd = nil
    server.close()
  }

  /// Another test's socket may take the port after it was found free.
  private func listen(_ scheme: String, isReserved: Bool, attempts: Int = 10) throws {
    let free = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
    address = "\(free.address)"
    free.close()
    do {
      try server.listen(url(scheme), context: ServerContext(handler: self), tls: nil, isReserved: isReserved)
    } catch is ListenError where attempts > 1 {
      try listen(scheme, isReserved: isReserved, attempts: attempts - 1)
    }
  }

  func url(_ scheme: String) throws -> EndpointURL { try EndpointURL(parsing: "\(scheme)://\(address)") }

  func dialer(tls: TLSContext? = nil, gate: PeerGate? = nil) -> PeerCall.Dialer {
    PeerCall.Dialer(loop: loop, resolver: Resolver(loop), tls: tls, gate: gate, dialTimeout: .seconds(30))
  }

  func run(until isDone: () -> Bool) throws {
    let end: Instant = loop.clock + .seconds(30)
    while loop.clock < end, !isDone() { loop.turn(waits: true) }
    try #require(isDone())
  }

  /// The result is set while `run` turns the loop.
  final class Pending {
    var result: Result<PeerFetch.Reply, PeerFetchFailure>?
    var fetch: PeerFetch?
  }

  func begin(_ path: String, _ dialer: PeerCall.Dialer, scheme: String? = nil, body: Bytes? = nil) throws
    -> Pending
  {
    let url: EndpointURL = try url(scheme ?? (dialer.tls == nil ? "http" : "https"))
    let request = Request(body == nil ? "GET" : "POST", path, at: url, body: body.map { .bytes($0) } ?? .none)
    let pending = Pending()
    pending.fetch = PeerFetch(dialer, url, request, timeout: nil, reusesConnection: true) { [unowned pending] in
      pending.result = $0
    }
    return pending
  }

  func result(_ path: String, _ dialer: PeerCall.Dialer, scheme: String? = nil, body: Bytes? = nil) throws
    -> Result<PeerFetch.Reply, PeerFetchFailure>
  {
    let pending: Pending = try begin(path, dialer, scheme: scheme, body: body)
    try run { pending.result != nil }
    return try #require(pending.result)
  }

  func status(_ path: String, tls: TLSContext? = nil) throws -> Int {
    try result(path, dialer(tls: tls)).get().status
  }

  func requestBegan(_ exchange: Exchange) {
    paths.append(exchange.path)
    if exchange.path == "/stream" { return exchange.sendHeaders(200) }
    let facts: [String?] = [exchange.connection?.certificateName, exchange.connection?.issuedCertificate?.id]
    exchange.respond(200, body: facts.map { $0 ?? "-" }.joined(separator: " ").bytes)
  }
  func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) { exchange.consumed(bytes.count) }
  func requestEnded(_ exchange: Exchange) {}
  func requestCancelled(_ exchange: Exchange) {}
  func exchangeDrained(_ exchange: Exchange) {}
}

extension Result {
  fileprivate var failure: Failure? { if case .failure(let error) = self { error } else { nil } }
}

@Suite struct PeerGateTests {
  @Test func `a closed port serves unproven callers only what proxies read`() throws {
    let site = try Site(peers: peerGate(isClosed: true))
    for tls in try [
      nil, caller(nil), caller(.root), caller(.standby), caller(.peer(hosts: []), of: otherSecrets),
    ] {
      #expect(try site.status("/raft", tls: tls) == 426)
      for path in ["/members", "/history", "/version"] {
        #expect(try site.result(path, site.dialer(tls: tls)).get().body == "- -".bytes)
      }
    }
    #expect(!site.paths.contains("/raft"))
    #expect(try site.status("/raft", tls: caller(.peer(hosts: []))) == 200)
  }

  @Test func `a stand-in does not answer for a closed port`() throws {
    let site = try Site(peers: peerGate(isClosed: true))
    site.server.start(standIn: StandIn(Echo()) { _ in .answer })
    #expect(try site.status("/status") == 426)
    #expect(try site.status("/status", tls: caller(.root)) == 426)
    #expect(try site.status("/status", tls: caller(.peer(hosts: []))) == 200)
  }

  @Test func `closing ends the streams of unproven callers only`() throws {
    let gate: PeerGate = try peerGate(isClosed: false)
    let site = try Site(peers: gate)
    let plain = try site.begin("/stream", site.dialer())
    let proven = try site.begin("/stream", site.dialer(gate: peerGate(isClosed: true)))
    try site.run { site.paths.count == 2 }
    site.server.tick(at: site.loop.now)
    #expect(site.server.connectionCount == 2)
    gate.isClosed = true
    site.server.tick(at: site.loop.now)
    try site.run { plain.result != nil }
    #expect(proven.result == nil && site.server.connectionCount == 1)
  }

  @Test func `an open member repeats a refused call with the secret, and keeps that connection`() throws {
    let site = try Site(peers: peerGate(isClosed: true))
    let dialer = site.dialer(gate: try peerGate(isClosed: false))
    let reply: PeerFetch.Reply = try site.result("/raft", dialer, body: [1, 2, 3]).get()
    #expect(reply.status == 200 && reply.isProven && reply.body == " -".bytes && site.paths == ["/raft"])
    site.loop.turn(waits: true)
    #expect(try site.result("/members", dialer).get().isProven)
  }

  @Test func `an open member dials as the URL says, until its gate closes`() throws {
    let site = try Site(peers: peerGate(isClosed: false))
    let gate: PeerGate = try peerGate(isClosed: false)
    let plain = site.dialer(gate: gate)
    let unverified = site.dialer(tls: try caller(nil), gate: gate)
    for dialer in [plain, unverified] { #expect(try !site.result("/raft", dialer).get().isProven) }
    #expect(try site.result("/raft", plain, scheme: "https").get().isProven)
    gate.isClosed = true
    for dialer in [plain, unverified] { #expect(try site.result("/raft", dialer).get().isProven) }
  }

  @Test func `a closed member sends no request to a port without its secret`() throws {
    let stranger = try Site(peers: peerGate(otherSecrets, isClosed: false))
    #expect(
      try stranger.result("/raft", stranger.dialer(gate: peerGate(isClosed: true))).failure?.hasOtherSecret
        == true)
    let plain = try Site()
    let gate: PeerGate = try peerGate(isClosed: false)
    let pending = try plain.begin("/raft", plain.dialer(gate: gate))
    gate.isClosed = true
    try plain.run { pending.result != nil }
    let failure: PeerFetchFailure = try #require(pending.result?.failure)
    #expect(!failure.hasOtherSecret && failure.text.contains("--join-secret-file"), "\(failure)")
    #expect(stranger.paths + plain.paths == [])
  }
}

@Suite struct ClientGateTests {
  @Test func `one port serves plain text and TLS, and names only verified callers`() throws {
    let site = try Site(clients: clientGate(requiresTLS: false))
    let shop: TLSContext = try caller(.client(name: "shop", id: "c1", validity: 0..<9_000_000_000))
    for (tls, facts) in [(nil, "- -"), (try caller(nil), "- -"), (shop, "shop c1")] {
      #expect(try site.result("/", site.dialer(tls: tls)).get().body == facts.bytes)
    }
    #expect(try site.result("/", site.dialer(tls: caller(.root, of: otherSecrets))).failure != nil)
  }

  @Test(arguments: [("http", true), ("https", false)])
  func `a plain caller is told what to do`(scheme: String, requiresTLS: Bool) throws {
    let site = try Site(clients: clientGate(requiresTLS: requiresTLS), scheme: scheme)
    let reply: PeerFetch.Reply = try site.result("/", site.dialer()).get()
    #expect(reply.status == 400 && String(utf8: reply.body).contains("etcdctl cert"))
    #expect(site.paths == [] && site.server.ports.budget.used == 0)
    #expect(try site.status("/", tls: caller(nil)) == 200)
  }

  @Test func `requiring TLS ends the plain connections`() throws {
    let gate: ClientGate = try clientGate(requiresTLS: false)
    let site = try Site(clients: gate)
    let plain = try site.begin("/stream", site.dialer())
    let secure = try site.begin("/stream", site.dialer(tls: caller(nil)))
    try site.run { site.paths.count == 2 }
    gate.requiresTLS = true
    for remaining in [2, 1] {
      site.server.tick(at: site.loop.now)
      #expect(site.server.connectionCount == remaining)
    }
    try site.run { plain.result != nil }
    #expect(secure.result == nil)
  }

  @Test func `a plain caller that a stand-in has held is refused once TLS is required`() throws {
    let gate: ClientGate = try clientGate(requiresTLS: false)
    let site = try Site(clients: gate)
    var isHeld: Bool = false
    site.server.start(
      standIn: StandIn(Echo()) { _ in
        isHeld = true
        return .hold
      })
    let pending = try site.begin("/", site.dialer())
    try site.run { isHeld }
    gate.requiresTLS = true
    site.server.start()
    try site.run { pending.result != nil }
    #expect(try pending.result?.get().status == 400 && site.paths == [])
  }

  @Test(arguments: ["http", "https"])
  func `a metrics port follows its URL, and needs no certificate`(scheme: String) throws {
    let site = try Site(clients: clientGate(requiresTLS: true), scheme: scheme, isReserved: true)
    #expect(try site.status("/metrics", tls: scheme == "https" ? caller(nil) : nil) == 200)
  }
}
