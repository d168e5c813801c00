import EtcdEvent
import EtcdTLS

/// Why endpoints cannot be used. A balancer keeps this for messages to a person, and to give up where waiting cannot help.
final class EndpointFailures {
  private let loop: EventLoop
  private let resolver: Resolver
  /// Probes endpoints that close the connection, to find out whether they expect another scheme.
  private let probes: Bool
  /// By index. Ready endpoints have no entry.
  private var failures: [Int: EndpointFailure] = [:]
  private var underWay: [Int: SchemeProbe] = [:]

  init(_ loop: EventLoop, _ resolver: Resolver, probes: Bool) {
    self.loop = loop
    self.resolver = resolver
    self.probes = probes
  }

  /// In the order of the endpoints.
  func list(_ channels: [Channel]) -> [EndpointFailure] {
    channels.compactMap { $0.isReady ? nil : failures[$0.index] ?? $0.pendingFailure }
  }

  /// No endpoint can work without a change by a person.
  func areLasting(_ channels: [Channel]) -> Bool {
    failures.count == channels.count && failures.values.allSatisfy(\.isLasting)
  }

  func remove(_ channel: Channel) { failures[channel.index] = nil }

  /// Notes why the channel's last attempt to connect failed. Calls `learnt` if a probe finds a lasting reason later.
  func note(_ channel: Channel, _ learnt: @escaping () -> Void) {
    guard let failure = channel.failure else { return }
    let index = channel.index
    // Keep a known cause while the endpoint only closes connections.
    if failure.cause == .hungUp, failures[index]?.isLasting == true { return }
    failures[index] = failure
    guard probes, failure.cause == .hungUp, underWay[index] == nil else { return }
    underWay[index] = SchemeProbe(channel, loop, resolver) { [weak self] responds in
      guard responds, let self, failures[index]?.cause == .hungUp else { return }
      failures[index]?.cause = channel.isSecure ? .tls(.notTLS) : .wantsTLS
      learnt()
    }
  }
}
