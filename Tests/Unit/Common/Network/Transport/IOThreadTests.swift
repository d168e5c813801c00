import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdSettings
import EtcdTLS
import Foundation
import Glibc
import Testing

@testable import EtcdTransport

/// Connections whose sockets change between the loop and I/O threads.
@Suite struct IOThreadTests {
  /// Sends bodies of all sizes to the echo, one after the other, and compares what comes back.
  private final class Client: OutgoingConnectionOwner, CallHandler {
    private static let pattern = (0..<301_000).map { UInt8($0 % 251) }
    private(set) var replies = 0
    private(set) var failure: String?
    private(set) var connection: OutgoingConnection?
    private var sent = Bytes()
    private var received = Bytes()
    private let number: Int
    private unowned let loop: EventLoop

    init(
      _ number: Int, _ loop: EventLoop, port: UInt16, _ version: ClientConnection.Version, _ tls: TLSContext?
    ) {
      self.loop = loop
      self.number = number
      connection = OutgoingConnection(
        to: .tcp(host: "127.0.0.1", port: port), .init(version, dialTimeout: .seconds(5)), tls: tls, loop: loop,
        resolver: Resolver(loop), owner: self)
    }
    func close() { connection?.close() }

    private func next() {
      let count = (replies * 7_919 + number * 104_729) % 300_000 >> (replies % 3 * 4)
      sent = Bytes(Self.pattern[number..<number + count])
      received = []
      var request = Request("POST", "/", authority: "a")
      request.body = .bytes(sent)
      if connection?.open(request, self) == nil { failure = "no call can be opened" }
    }

    func outgoingReady(_ connection: OutgoingConnection) { next() }
    func outgoingFreed(_ connection: OutgoingConnection) {}
    func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
      self.failure = "\(failure)"
    }
    func callBegan(_ call: EtcdHTTP.Call) {}
    func callBody(_ call: EtcdHTTP.Call, _ bytes: ByteSpan) {
      received.append(contentsOf: bytes)
      call.consumed(bytes.count)
    }
    func callEnded(_ call: EtcdHTTP.Call) {
      if received != sent { failure = "\(received.count) bytes instead of \(sent.count), or others" }
      replies += 1
      // The connection takes the next call when this one is over.
      loop.post { [weak self] in if self?.failure == nil { self?.next() } }
    }
    func callFailed(_ call: EtcdHTTP.Call, _ failure: CallFailure) { self.failure = "\(failure)" }
    func callDrained(_ call: EtcdHTTP.Call) {}
  }

  @Test(arguments: [false, true], [ClientConnection.Version.http1, .http2])
  func `no byte is lost while connections move there and back`(
    isSecure: Bool, version: ClientConnection.Version
  )
    throws
  {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("io-\(UUID().uuidString)")
    defer { try? FileManager.default.removeItem(at: directory) }
    let loop = EventLoop()
    let free = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
    let port = free.address.port
    free.close()
    var serverTLS: TLSContext?
    var clientTLS: TLSContext?
    if isSecure {
      serverTLS = try TLSContext(
        .server, SelfSigned.settings(in: directory.path, hosts: ["127.0.0.1"], forClientsToo: false))
      var settings = TLSSettings()
      settings.insecureSkipVerify = true
      settings.protocols = version == .http2 ? ["h2"] : ["http/1.1"]
      clientTLS = try TLSContext(.client, settings)
    }
    let server = HTTPServer(loop, log: .silent)
    try server.listen(
      EndpointURL(parsing: "\(isSecure ? "https" : "http")://127.0.0.1:\(port)"),
      context: ServerContext(handler: Echo()), tls: serverTLS)
    server.start()

    let wake = Wake()
    let threads = [IOThread(loopWake: wake), IOThread(loopWake: wake)]
    let watch = wake.watch(on: loop) { for thread in threads { thread.receive() } }
    var turns = 0
    var moves = 0
    let clients = (0..<6).map { Client($0, loop, port: port, version, clientTLS) }
    loop.onTurnEnd = {
      server.flush()
      turns += 1
      var connections: [any CarriedConnection] = Array(server.connections)
      for case let connection? in clients.map(\.connection) where connection.isReady {
        connections.append(connection)
      }
      for (index, connection) in connections.enumerated() where (turns + 3 * index) % 11 == 0 {
        moves += 1
        if connection.isCarried { connection.moveBack() } else { connection.move(to: threads[moves % 2]) }
      }
      for thread in threads { thread.flush() }
    }
    let end = loop.now + .seconds(60)
    let ticker = EtcdEvent.Timer(loop) {}
    ticker.every(.milliseconds(10))
    while loop.now < end, clients.contains(where: { $0.replies < 60 }),
      clients.allSatisfy({ $0.failure == nil })
    {
      loop.turn(waits: true)
    }
    #expect(clients.compactMap(\.failure) == [])
    #expect(clients.allSatisfy { $0.replies >= 60 } && moves > 50)
    // An end is noticed wherever the socket is.
    for client in clients { client.close() }
    while loop.now < end, server.connectionCount > 0 { loop.turn(waits: true) }
    #expect(server.connectionCount == 0)
    loop.onTurnEnd = nil
    for thread in threads { thread.stop() }
    server.close()
    withExtendedLifetime(watch) {}
  }

  /// Its replies exceed what the kernel and a thread take for a client.
  private final class LargeReplies: ExchangeHandler {
    func requestBegan(_ exchange: Exchange) {
      exchange.respond(200, body: Bytes(repeating: 7, count: 16 << 20))
    }
    func requestBody(_ exchange: Exchange, _ bytes: ByteSpan) {}
    func requestEnded(_ exchange: Exchange) {}
    func requestCancelled(_ exchange: Exchange) {}
    func exchangeDrained(_ exchange: Exchange) {}
  }

  @Test func `a client that resets its connection in the middle of a reply is noticed`() throws {
    let loop = EventLoop()
    let free = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
    let address = free.address
    free.close()
    let server = HTTPServer(loop, log: .silent)
    try server.listen(
      EndpointURL(parsing: "http://\(address)"), context: ServerContext(handler: LargeReplies()), tls: nil)
    server.start()
    let wake = Wake()
    let thread = IOThread(loopWake: wake)
    let watch = wake.watch(on: loop) { thread.receive() }
    loop.onTurnEnd = {
      server.flush()
      for connection in server.connections where !connection.isCarried { connection.move(to: thread) }
      thread.flush()
    }
    let ticker = EtcdEvent.Timer(loop) {}
    ticker.every(.milliseconds(10))
    func runs(until isDone: () -> Bool) -> Bool {
      let end = loop.now + .seconds(10)
      while loop.now < end, !isDone() { loop.turn(waits: true) }
      return isDone()
    }

    let client = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var place = sockaddr_in()
    place.sin_family = sa_family_t(AF_INET)
    place.sin_port = address.port.bigEndian
    place.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
    let isConnected = withUnsafePointer(to: place) {
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        connect(client, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
      }
    }
    #expect(isConnected)
    #expect(runs { server.connections.first?.isCarried == true })
    let request = "GET / HTTP/1.1\r\nHost: a\r\n\r\n".bytes
    #expect(send(client, request, request.count, 0) == request.count)
    shutdown(client, Int32(SHUT_WR))
    #expect(runs { (server.connections.first?.socket.carriedBytes ?? 0) > Limits.IOThread.windowBytes / 2 })
    var hard = linger(l_onoff: 1, l_linger: 0)
    setsockopt(client, SOL_SOCKET, SO_LINGER, &hard, socklen_t(MemoryLayout<linger>.size))
    Glibc.close(client)
    #expect(runs { server.connectionCount == 0 })
    loop.onTurnEnd = nil
    thread.stop()
    server.close()
    withExtendedLifetime(watch) {}
  }

  @Test func `a socket can be used and closed after its thread has stopped`() throws {
    let loop = EventLoop()
    var pair: [Int32] = [0, 0]
    try #require(socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue), 0, &pair) == 0)
    defer { Glibc.close(pair[1]) }
    weak var stopped: IOThread?
    do {
      let socket = Socket(loop, pair[0], peer: .ip([127, 0, 0, 1], port: 1))
      var thread: IOThread? = IOThread(loopWake: Wake())
      let link: ThreadLink? = thread?.carry(socket, tls: nil) { _ in }
      stopped = thread
      thread.take()?.stop()
      link?.isReading.toggle()
      link?.finishSending()
      socket.close()
    }
    #expect(stopped == nil, "the thread and its link retain each other")
    withExtendedLifetime(loop) {}
  }

  @Test func `threads are used for many clients, and left alone where processors are short`() {
    var now = Instant(nanoseconds: 1_000_000_000)
    var waited = TimeSpan.milliseconds(500)
    var use = ThreadUse(at: now)
    func pass(_ load: Int, waiting: TimeSpan = .zero) -> Bool {
      for _ in 0..<10 { use.addTurn(load: load) }
      #expect(!use.isDue(at: now))
      now = now + Limits.IOThread.measuringInterval
      waited = waited + waiting
      #expect(use.isDue(at: now))
      use.decide(at: now, waitedTime: waited)
      return use.isWorthwhile
    }
    #expect(!pass(1))
    #expect(pass(Limits.IOThread.busyLoad))
    // Between the two limits all stays as it is.
    #expect(pass(Limits.IOThread.quietLoad) && !pass(1) && !pass(Limits.IOThread.quietLoad))
    #expect(pass(50) && !pass(50, waiting: .milliseconds(30)))
    let crowded = now
    while now - crowded < Limits.IOThread.crowdedTime - Limits.IOThread.measuringInterval { #expect(!pass(50)) }
    #expect(pass(50))
  }
}
