import NIOCore
import NIOPosix

/// A TCP load balancer without health checks. It passes new connections to its backends in turn.
final class Balancer: Sendable {
  private typealias Link = NIOAsyncChannel<ByteBuffer, ByteBuffer>

  let endpoint: String
  /// For new connections.
  let backends: Locked<[String]>
  /// The delay of data from a backend, regardless of how many pieces it arrives in.
  let latency = Locked(Duration.zero)
  /// A pause before each piece of data from a backend. The pauses add up, which limits the bandwidth.
  let pause = Locked(Duration.zero)
  private let clients = Locked<[any Channel]>([])

  private init(port: Int, backends: [String]) {
    endpoint = "127.0.0.1:\(port)"
    self.backends = Locked(backends)
  }

  var connectionCount: Int { clients.value.count }

  static func run(_ backends: [String], _ body: (Balancer) async throws -> Void) async throws {
    let listener = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
      .bind(host: "127.0.0.1", port: 0, childChannelInitializer: wrap)
    let balancer = Balancer(port: listener.channel.localAddress!.port!, backends: backends)
    async let _: Void = withThrowingDiscardingTaskGroup { group in
      try await listener.executeThenClose { links in
        for try await link in links { group.addTask { try? await balancer.serve(link) } }
      }
    }
    try await body(balancer)
  }

  func closeConnections() { for client in clients.value { client.close(promise: nil) } }

  private func serve(_ client: Link) async throws {
    let number = clients.update { clients in
      clients.append(client.channel)
      return clients.count - 1
    }
    try await client.executeThenClose { fromClient, toClient in
      let backends = backends.value
      guard !backends.isEmpty else { return }
      let server = try await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup)
        .connect(
          host: "127.0.0.1", port: port(of: backends[number % backends.count]), channelInitializer: Self.wrap)
      try await server.executeThenClose { fromServer, toServer in
        try await withThrowingTaskGroup(of: Void.self) { group in
          group.addTask { for try await data in fromClient { try await toServer.write(data) } }
          group.addTask { try await self.relay(fromServer, to: toClient) }
          try await group.next()
          group.cancelAll()
        }
      }
    }
  }

  private func relay(
    _ input: NIOAsyncChannelInboundStream<ByteBuffer>, to output: NIOAsyncChannelOutboundWriter<ByteBuffer>
  ) async throws {
    let (pieces, queue) = AsyncStream.makeStream(of: (ByteBuffer, ContinuousClock.Instant).self)
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask {
        defer { queue.finish() }
        for try await data in input { queue.yield((data, .now + self.latency.value)) }
      }
      for await (data, due) in pieces {
        try await Task.sleep(until: max(due, .now + pause.value))
        try await output.write(data)
      }
    }
  }

  private static func wrap(_ channel: any Channel) -> EventLoopFuture<Link> {
    channel.eventLoop.makeCompletedFuture { try Link(wrappingChannelSynchronously: channel) }
  }
}

func port(of endpoint: String) -> Int { Int(endpoint.split(separator: ":").last!)! }
