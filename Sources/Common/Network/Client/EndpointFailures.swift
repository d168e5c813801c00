import EtcdEvent
import EtcdTLS

/// Why endpoints cannot be used. A balancer keeps this for messages to a person, and to give up where waiting cannot help.
final class EndpointFailures {
  private let loop: EventLoop
  private let resolver: Resolver
  /// Probes endpoints that close the connection, to find out whether they expect another scheme.
  private let probes: Bool
  /// By endpoint. Ready endpoints have no entry.
  private var failures: [String: EndpointFailure] = [:]
  private var underWay: [String: SchemeProbe] = [:]

  init(_ loop: EventLoop, _ resolver: Resolver, probes: Bool) {
    self.loop = loop
    self.resolver = resolver
    self.probes = probes
  }

  /// In the order of the endpoints.
  func list(_ channels: [Channel]) -> [EndpointFailure] {
    channels.compactMap { $0.isReady ? nil : failures[$0.endpoint.text] ?? $0.pendingFailure }
  }

  /// No endpoint can work without a change by a person.
  func areLasting(_ channels: [Channel]) -> Bool {
    !channels.isEmpty && channels.allSatisfy { failures[$0.endpoint.text]?.isLasting == true }
  }

  func remove(_ channel: Channel) {
    failures[channel.endpoint.text] = nil
    underWay[channel.endpoint.text] = nil
  }

  /// Notes why the channel's last attempt to connect failed. Calls `learnt` if a probe finds a lasting reason later.
  func note(_ channel: Channel, _ learnt: @escaping () -> Void) {
    guard let failure = channel.failure else { return }
    let name: String = channel.endpoint.text
    // Keep a known cause while the endpoint only closes connections.
    if failure.cause == .hungUp, failures[name]?.isLasting == true { return }
    failures[name] = failure
    guard probes, failure.cause == .hungUp, underWay[name] == nil else { return }
    underWay[name] = SchemeProbe(channel, loop, resolver) { [weak self] responds in
      guard responds, let self, failures[name]?.cause == .hungUp else { return }
      failures[name]?.cause = channel.isSecure ? .tls(.notTLS) : .wantsTLS
      learnt()
    }
  }
}
