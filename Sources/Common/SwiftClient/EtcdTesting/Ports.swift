import NIOCore
import NIOPosix
import Synchronization

/// The loopback ports of one cluster.
///
/// A member keeps its ports while it is stopped, so they must stay free meanwhile. They are below the range from which systems choose the
/// ports of outgoing connections. A UDP socket on the same number reserves each one against the clusters of other test processes.
final class Ports: Sendable {
  private static let range: Range<Int> = 4_000..<10_000

  private let reservations: Mutex<[any Channel]> = Mutex([])

  deinit { for channel in reservations.withLock({ $0 }) { channel.close(promise: nil) } }

  func reserve() async throws -> Int {
    for port in Self.range.shuffled().prefix(500) {
      let datagrams = DatagramBootstrap(group: .singletonMultiThreadedEventLoopGroup)
      guard let reservation = try? await datagrams.bind(host: "127.0.0.1", port: port).get() else { continue }
      guard
        let listener = try? await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup).bind(
          host: "127.0.0.1", port: port
        ).get()
      else {
        reservation.close(promise: nil)
        continue
      }
      reservations.withLock { $0.append(reservation) }
      try await listener.close()
      return port
    }
    throw EtcdClusterError(description: "no free port was found in \(Self.range)")
  }

  static func isListening(_ port: Int) async -> Bool {
    let channel = try? await ClientBootstrap(group: .singletonMultiThreadedEventLoopGroup).connect(
      host: "127.0.0.1", port: port
    ).get()
    channel?.close(promise: nil)
    return channel != nil
  }
}
