import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdSettings
import Testing

@testable import EtcdTransport

@Suite struct ConnectionRaceTests {
  private final class Owner: OutgoingConnectionOwner {
    func outgoingReady(_ connection: OutgoingConnection) {}
    func outgoingFreed(_ connection: OutgoingConnection) {}
    func outgoingClosed(_ connection: OutgoingConnection, _ failure: ConnectionFailure) {}
  }

  private let loop: EventLoop = EventLoop()
  private let owner: Owner = Owner()

  init() { _ = MemoryNetwork(loop) }

  /// Failures are recorded for the whole process, so each test has a port of its own.
  private func addresses(port: UInt16) -> [SocketAddress] { [1, 2].map { .ip([10, 0, 9, $0], port: port) } }

  private func turn(until isDone: () -> Bool) {
    let deadline = loop.now + .seconds(30)
    withExtendedLifetime(Timer(loop, every: .milliseconds(10)) {}) {
      while !isDone(), loop.now < deadline { loop.turn(waits: true) }
    }
  }

  private func connect(_ addresses: [SocketAddress], _ version: ClientConnection.Version) -> OutgoingConnection
  {
    let connection = OutgoingConnection(
      to: addresses, of: "etcd", .init(version, dialTimeout: .seconds(30)), tls: nil, loop: loop, owner: owner)
    turn { connection.isReady || connection.failure != nil }
    return connection
  }

  @Test func `a server that accepts and stays silent loses to one that speaks HTTP/2`() throws {
    let all = addresses(port: 1)
    let paused = try Listener(loop, all[0])
    defer { paused.close() }
    let server = HTTPServer(loop, log: .silent)
    try server.listen(
      EndpointURL(parsing: "http://\(all[1])"), context: ServerContext(handler: Echo()), tls: nil)
    server.start()
    loop.onTurnEnd = { [unowned server] in server.flush() }
    defer { server.close() }
    let connection = connect(all, .http2)
    #expect(connection.isAvailable && connection.address == all[1])
  }

  @Test func `after an unanswered HTTP/1 connection, the next one goes to another address`() throws {
    let all = addresses(port: 2)
    let listeners = try all.map { try Listener(loop, $0) }
    defer { for listener in listeners { listener.close() } }
    let first = connect(all, .http1)
    let due = loop.clock + Limits.Dial.attemptDelay
    turn { loop.now > due }
    first.close()
    let second = connect(all, .http1)
    #expect(second.isReady && second.address != first.address)
  }

  @Test func `the error names every address`() {
    let all = addresses(port: 3)
    let expected = all.map { "dial tcp \($0): connect: connection refused" }.joined(separator: "; ")
    #expect(connect(all, .http2).failure?.description == expected)
  }
}
