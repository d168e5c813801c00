/// The export of OpenTelemetry spans, the same for members and proxies.
package struct TracingSettings: Sendable, Equatable {
  package var isEnabled: Bool = false
  /// The collector, as `host:port`.
  package var address: String = ""
  package var serviceName: String = ""
  package var instanceID: String = ""
  /// Applies only to requests without a trace context.
  package var samplesPerMillion: Int = 0

  package init() {}

  /// Why the settings cannot be used; nil if they can. As etcd 3.7: embed/config_tracing.go.
  var fault: String? {
    guard isEnabled, !(0...1_000_000).contains(samplesPerMillion) else { return nil }
    return "distributed tracing configuration is not valid: (tracing sampling rate must be "
      + (samplesPerMillion < 0 ? "positive)" : "less than 1000000)")
  }
}

extension ClientPortOwner {
  /// Calls `make` with the name, kind, default and help text of each tracing flag.
  static func tracingFlags<Made>(_ make: (String, Flag<Self>.Kind, String, String) -> Made) -> [Made] {
    [
      make(
        "enable-distributed-tracing", .bool(\.clientPorts.tracing.isEnabled), "false",
        "Export OpenTelemetry spans of client requests."),
      make(
        "distributed-tracing-address", .text(\.clientPorts.tracing.address), "localhost:4317",
        "Address of the collector, which receives OTLP over gRPC without TLS."),
      make(
        "distributed-tracing-service-name", .text(\.clientPorts.tracing.serviceName), "etcd",
        "The service.name of exported spans."),
      make(
        "distributed-tracing-instance-id", .text(\.clientPorts.tracing.instanceID), "",
        "The service.instance.id of exported spans. Give each process its own."),
      make(
        "distributed-tracing-sampling-rate", .int(\.clientPorts.tracing.samplesPerMillion), "0",
        "Number of requests per million to trace, among those without a trace context. Other requests follow their caller's decision."
      ),
    ]
  }
}
