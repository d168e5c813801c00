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
