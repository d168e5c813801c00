import EtcdBase

extension Limits.Server {
  /// How often a member looks at the ends of its certificates, and how often it asks each other member for its own: once a day would do
  /// for the warnings, and metrics are to follow a renewal within the hour.
  package static var certificateCheckInterval: TimeSpan { .seconds(10) }
  package static var certificateLookInterval: TimeSpan { .seconds(3_600) }
}
