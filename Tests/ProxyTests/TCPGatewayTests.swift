import EtcdBase
import EtcdEvent
import EtcdMemoryNetwork
import EtcdTransport
import Testing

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

    var endpoint: EndpointChoice.Endpoint { .init(host: "127.0.0.1", port: listener.address.port) }
    func socketReceived(_ socket: Socket, _ bytes: UnsafeRawBufferPointer) {
      let output = OutputBuffer()
      output.append(bytes)
      _ = socket.send(output)
    }
    func socketWritable(_ socket: Socket) {}
    func socketEnded(_ socket: Socket, errno: Int32) { socket.finishSending() }
  }

  private func gateway(
    _ loop: EventLoop, _ endpoints: [EndpointChoice.Endpoint], sendsProxyProtocol: Bool = false
  ) throws -> (TCPGateway, SocketAddress) {
    let gateway = TCPGateway(
      loop, GatewayEndpoints(loop, endpoints, retryDelay: .seconds(60), seed: 1, log: .silent),
      sendsProxyProtocol: sendsProxyProtocol, log: .silent)
    try gateway.listen(.ip([127, 0, 0, 1], port: 0))
    gateway.start()
    return (gateway, try #require(gateway.endpoints.ownAddresses.first))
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
    let (gateway, address) = try gateway(
      loop, [.init(host: "127.0.0.1", port: closed.address.port), server.endpoint])
    let clients = (0..<4).map { RawClient(loop, to: address, "hello \($0)") }
    #expect(run(loop) { clients.indices.allSatisfy { clients[$0].text == "hello \($0)" } })
    #expect(gateway.connectionCount == 4 && gateway.bytesUpstream == 28)
    #expect(
      gateway.endpoints.choice.endpoints.map { gateway.endpoints.choice.isActive($0.name) } == [false, true])
    for client in clients { client.finishSending() }
    #expect(run(loop) { clients.allSatisfy(\.didEnd) && gateway.connectionCount == 0 })
  }

  @Test func `a reloaded retry delay applies to an endpoint that is already inactive`() throws {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let servers = [try EchoServer(loop), try EchoServer(loop)]
    let endpoints = GatewayEndpoints(
      loop, servers.map(\.endpoint), retryDelay: .seconds(600), seed: 1, log: .silent)
    endpoints.failed(servers[0].endpoint, "refused")
    endpoints.reconfigure(retryDelay: .milliseconds(10), prefersNearest: false)
    #expect(run(loop) { endpoints.choice.isActive(servers[0].endpoint.name) })
    endpoints.reconfigure(retryDelay: .milliseconds(10), prefersNearest: true)
    #expect(endpoints.choice.prefersNearest)
  }

  @Test func `a member learns the client's address before its first bytes, if the gateway is to tell it`()
    throws
  {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let server = try EchoServer(loop)
    let (gateway, address) = try gateway(loop, [server.endpoint], sendsProxyProtocol: true)
    let client = RawClient(loop, to: address, "hello")
    #expect(run(loop) { client.text.hasSuffix("hello") })
    guard case .complete(let byteCount, let told?) = ProxyHeader(parsing: client.received) else {
      Issue.record("the member got no header: \(client.text)")
      return
    }
    #expect(client.received.count == byteCount + 5 && told.port != 0)
    withExtendedLifetime(gateway) {}
  }

  @Test func `a client is turned away when no endpoint can be reached, and the gateway never calls itself`()
    throws
  {
    let loop = EventLoop()
    _ = MemoryNetwork(loop)
    let (gateway, address) = try gateway(loop, [.init(host: "127.0.0.1", port: 1)])
    gateway.endpoints.replace([.init(host: "127.0.0.1", port: address.port)])
    let client = RawClient(loop, to: address, "hello")
    #expect(run(loop) { client.didEnd })
    #expect(gateway.counts.refused == 1 && gateway.counts.accepted == 1 && !gateway.endpoints.choice.hasActive)
  }
}
