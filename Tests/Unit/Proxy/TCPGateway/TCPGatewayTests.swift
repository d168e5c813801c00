import EtcdBase
import EtcdEvent
import EtcdMemoryNetwork
import EtcdTransport
import EtcdUpstream
import Testing

@testable import EtcdProxyServer
@testable import EtcdTCPGateway

/// The gateway between a client and a server that sends everything back.
@Suite struct TCPGatewayTests {
  /// Sends back what it receives, and ends when its client does.
  private final class EchoServer: SocketDelegate {
    let listener: Listener
    private var sockets: [Socket] = []

    init(_ loop: EventLoop) throws {
      listener = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
      listener.onAccept = { [unowned self] socket in
        sockets.append(socket)
        socket.delegate = self
        socket.resumeReading()
      }
      listener.start()
    }
    deinit {
      for socket in sockets {
        socket.delegate = nil
        socket.close()
      }
      listener.close()
    }

    var endpoint: String { "127.0.0.1:\(listener.address.port)" }
    func socketReceived(_ socket: Socket, _ bytes: ByteSpan) {
      let output = OutputBuffer()
      output.append(bytes)
      _ = socket.send(output)
    }
    func socketWritable(_ socket: Socket) {}
    func socketEnded(_ socket: Socket, errno: Int32) { socket.finishSending() }
  }

  private static let command: String =
    "proxy --tcp --threads=1 --listen-addr=127.0.0.1:23790 --refresh-interval=0s"

  private func gateway(_ loop: EventLoop, _ endpoints: [String], _ flags: String = "") throws -> (
    GatewayProgram, SocketAddress
  ) {
    let made = try configuration(
      "\(Self.command) --endpoints=\(endpoints.joined(separator: ",")) " + flags)
    let program = try GatewayProgram(loop, made, seed: 1, log: .silent)
    program.prepare { _ in program.start() }
    #expect(run(loop) { program.gateway.ownAddress != nil })
    return (program, try #require(program.gateway.ownAddress))
  }

  @Test func `bytes pass both ways, past an endpoint that cannot be reached, and each end passes by itself`()
    throws
  {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let server = try EchoServer(loop)
    // This listener is closed, so its port refuses connections.
    let closed = try Listener(loop, .ip([127, 0, 0, 1], port: 0))
    closed.close()
    let (program, address) = try gateway(
      loop, ["127.0.0.1:\(closed.address.port)", server.endpoint])
    defer { program.close() }
    let clients = (0..<4).map { RawClient(loop, to: address, "hello \($0)") }
    #expect(run(loop) { clients.indices.allSatisfy { clients[$0].text == "hello \($0)" } })
    #expect(program.gateway.connectionCount == 4 && program.gateway.bytesUpstream == 28)
    #expect(
      program.members.table.records[0].state == .unreachable)
    for client in clients { client.finishSending() }
    #expect(run(loop) { clients.allSatisfy(\.didEnd) && program.gateway.connectionCount == 0 })
  }

  @Test func `a reloaded failure wait applies to an endpoint that is already inactive`() throws {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let (program, _) = try gateway(loop, ["127.0.0.1:1"], "--failure-wait=10m")
    defer { program.close() }
    try program.reload(
      configuration("\(Self.command) --endpoints=127.0.0.1:1 --failure-wait=5ms --nearest-first")
    ) {}
    #expect(run(loop) { program.members.table.records[0].failureCount > 30 })
    #expect(program.members.settings.prefersNearest)
  }

  @Test func `a member learns the client's address before its first bytes, if the gateway is to tell it`()
    throws
  {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let server = try EchoServer(loop)
    let (program, address) = try gateway(loop, [server.endpoint], "--send-proxy-protocol")
    let client = RawClient(loop, to: address, "hello")
    #expect(run(loop) { client.text.hasSuffix("hello") })
    guard case .complete(let byteCount, let told?) = ProxyHeader(parsing: client.received) else {
      Issue.record("the member got no header: \(client.text)")
      return
    }
    #expect(client.received.count == byteCount + 5 && told.port != 0)
    program.close()
  }

  @Test func `a client is turned away when no endpoint can be reached, and the gateway never calls itself`()
    throws
  {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let (program, address) = try gateway(loop, ["127.0.0.1:1"])
    defer { program.close() }
    try program.reload(configuration("\(Self.command) --endpoints=\(address)")) {}
    let client = RawClient(loop, to: address, "hello")
    #expect(run(loop) { client.didEnd })
    #expect(program.gateway.counts.refused > 0 && program.gateway.bytesUpstream == 0)
  }
}
