import EtcdBase
import EtcdEvent
import EtcdInternalClient
import EtcdPlatform
import EtcdSettings

/// The thread that sends the spans of a process to the collector.
package final class SpanExporter {
  package struct InvalidAddress: Error, CustomStringConvertible {
    let address: String
    package var description: String {
      "invalid --distributed-tracing-address \(goQuoted(address)): expected HOST:PORT or unix:PATH of a collector without TLS"
    }
  }

  package let queue: SpanQueue = SpanQueue()
  private let closing: AtomicFlag = AtomicFlag()
  private var thread: Thread?

  /// Nil without `--enable-distributed-tracing`.
  package init?(_ settings: TracingSettings, log: Log) throws(InvalidAddress) {
    guard let endpoint = try Self.collector(in: settings) else { return nil }
    log(
      .info, "distributed tracing enabled", LogField("address", settings.address),
      LogField("service-name", settings.serviceName), LogField("service-instance-id", settings.instanceID),
      LogField("sampling-rate", settings.samplesPerMillion))
    thread = Thread(name: "etcd-tracing") { [queue, closing] in
      let loop = EventLoop()
      defer { loop.close() }
      let resolver = Resolver(loop)
      let link = CollectorLink(endpoint, settings, queue, loop, resolver, log: log)
      let watch = queue.wake.watch(on: loop) { closing.isRaised ? link.flushAndStop() : link.advance() }
      withExtendedLifetime((watch, resolver)) {
        loop.run()
        link.disconnect()
      }
    }
  }

  deinit { close() }

  /// Exports the remaining spans, for at most `Limits.Tracing.closeTime`. Call after the last request.
  package func close() {
    closing.raise()
    queue.wake.signal()
    thread.take()?.join()
  }

  /// Nil if tracing is off.
  package static func collector(in settings: TracingSettings) throws(InvalidAddress) -> ClientEndpoint? {
    guard settings.isEnabled else { return nil }
    // Go etcd takes the address as a gRPC target, which may name the default resolver.
    let endpoint = ClientEndpoint(String(settings.address.trimmingPrefix("dns:///")))
    guard endpoint.scheme?.isSecure != true,
      endpoint.isUnixSocket ? !endpoint.authority.isEmpty : endpoint.port ?? 0 > 0
    else { throw InvalidAddress(address: settings.address) }
    return endpoint
  }
}
