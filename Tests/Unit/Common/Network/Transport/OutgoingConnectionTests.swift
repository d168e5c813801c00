import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdSettings
import EtcdTLS
import Foundation
import Testing

@testable import EtcdTransport

@Suite struct OutgoingConnectionTests {
  private final class Owner: OutgoingConnectionOwner, CallHandler {
    private(set) var isReady = false
    private(set) var failure: ConnectionFailure?
    func outgoingReady(_ connection: OutgoingConnection) {
      isReady = true
      _ = connection.open(Request("GET", "/x", authority: "a"), self)
    }
    func outgoingFreed(_ connection: OutgoingConnection) {}
    func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {
      self.failure = failure
    }
    func callBegan(_ call: EtcdHTTP.Call) {}
    func callBody(_ call: EtcdHTTP.Call, _ bytes: ByteSpan) {}
    func callEnded(_ call: EtcdHTTP.Call) {}
    func callFailed(_ call: EtcdHTTP.Call, _ failure: CallFailure) {}
    func callDrained(_ call: EtcdHTTP.Call) {}
  }

  private func turn(_ loop: EventLoop, until done: () -> Bool) {
    let deadline = loop.now + .seconds(5)
    let ticker = EtcdEvent.Timer(loop) {}
    ticker.every(.milliseconds(10))
    while !done(), loop.now < deadline { loop.turn(waits: true) }
  }

  @Test func `with a queue, a connection reports and sends when its owner flushes`() throws {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let listener = try Listener(loop, .ip([10, 0, 0, 1], port: 80))
    var accepted: [Socket] = []
    listener.onAccept = { accepted.append($0) }
    listener.start()
    let owner = Owner()
    var settings = OutgoingConnection.Settings(.http1, dialTimeout: .seconds(5))
    let queue = FlushQueue()
    settings.flushQueue = queue
    let connection = OutgoingConnection(
      to: .tcp(host: "10.0.0.1", port: 80), settings, tls: nil, loop: loop, resolver: Resolver(loop),
      owner: owner)
    defer { connection.close() }
    turn(loop) { !queue.isEmpty }
    loop.turn(waits: false)
    #expect(!owner.isReady && connection.sentBytes == 0)
    #expect(queue.flush())
    #expect(owner.isReady)
    _ = queue.flush()
    #expect(connection.sentBytes > 0 && !connection.hasOutput)
    #expect(queue.isEmpty && !queue.flush())
    #expect(accepted.count == 1)
  }

  @Test func `a server that does not choose HTTP/2 in its TLS handshake gets none`() throws {
    let directory = FileManager.default.temporaryDirectory.appendingPathComponent("tls-\(UUID().uuidString)")
    defer { try? FileManager.default.removeItem(at: directory) }
    var files = try SelfSigned.settings(in: directory.path, hosts: ["127.0.0.1"], forClientsToo: false)
    files.protocols = []
    let loop = EventLoop()
    let free = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
    free.close()
    let server = HTTPServer(loop, log: .silent)
    try server.listen(
      EndpointURL(parsing: "https://\(free.address)"), context: ServerContext(handler: Echo()),
      tls: TLSContext(.server, files))
    server.start()
    defer { server.close() }
    var client = TLSSettings()
    client.insecureSkipVerify = true
    client.protocols = ["h2"]
    let owner = Owner()
    let connection = OutgoingConnection(
      to: .tcp(host: "127.0.0.1", port: free.address.port), .init(.http2, dialTimeout: .seconds(5)),
      tls: try TLSContext(.client, client), loop: loop, resolver: Resolver(loop), owner: owner)
    defer { connection.close() }
    turn(loop) { owner.failure != nil }
    guard case .notHTTP2? = owner.failure else {
      return #expect(Bool(false), "\(String(describing: owner.failure))")
    }
    #expect(!owner.isReady)
  }
}
