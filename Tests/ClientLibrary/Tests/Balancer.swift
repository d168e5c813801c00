import NIOCore
import NIOPosix

/// A TCP load balancer without health checks. It passes new connections to its backends in turn.
final class Balancer: Sendable {
  private typealias Link = NIOAsyncChannel<ByteBuffer, ByteBuffer>

  let endpoint: String
  /// For new connections.
  let backends: Locked<[String]>
  /// The delay of each piece of data from a backend.
  let latency = Locked(Duration.zero)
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
          group.addTask {
            for try await data in fromServer {
              try await Task.sleep(for: self.latency.value)
              try await toClient.write(data)
            }
          }
          try await group.next()
          group.cancelAll()
        }
      }
    }
  }

  private static func wrap(_ channel: any Channel) -> EventLoopFuture<Link> {
    channel.eventLoop.makeCompletedFuture { try Link(wrappingChannelSynchronously: channel) }
  }
}

func port(of endpoint: String) -> Int { Int(endpoint.split(separator: ":").last!)! }
