import EtcdBase
import EtcdPlatform
import Synchronization

/// Records when addresses last failed, so that the next connection to their name starts at another one.
package final class FailedAddresses: Sendable {
  /// One record for the process: what a probe finds must also steer other threads, and requests that run a loop of their own.
  package static var shared: FailedAddresses { own.value }
  private static let own: PerProcess<FailedAddresses> = PerProcess { FailedAddresses() }

  private let times: Mutex<[SocketAddress: Instant]> = Mutex([:])

  package func add(_ address: SocketAddress, at now: Instant) {
    times.withLock { times in
      times[address] = now
      if times.count > Limits.Dial.failedAddresses, let oldest = times.min(by: { $0.value < $1.value }) {
        times[oldest.key] = nil
      }
    }
  }

  package func contains(_ address: SocketAddress, since start: Instant) -> Bool {
    times.withLock { $0[address] }.map { $0 > start } ?? false
  }

  /// The order of attempts: the resolver's with IPv4 and IPv6 alternating, and then the failed addresses, the latest failure last.
  func ordered(_ addresses: [SocketAddress], at now: Instant) -> [SocketAddress] {
    let failed = addresses.compactMap { address in times.withLock { $0[address] }.map { (address, $0) } }
      .filter { now - $0.1 < Limits.Dial.avoidanceTime }.sorted { $0.1 < $1.1 }.map(\.0)
    let others = addresses.filter { !failed.contains($0) }
    let first = others.filter { $0.family == others[0].family }
    let second = others.filter { $0.family != others[0].family }
    let alternating: [SocketAddress] = zip(first, second).flatMap { [$0, $1] }
    return alternating + others.filter { !alternating.contains($0) } + failed
  }
}
