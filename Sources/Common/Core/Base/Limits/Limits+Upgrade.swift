extension Limits {
  /// An upgrade with SIGUSR2.
  package enum Upgrade {
    /// Time for the installed binary to check the configuration, and for a bridge process to start. Either may have to wait for DNS.
    package static var startTimeout: TimeSpan { .seconds(30) }
    /// How long a new proxy tries to reach the cluster while its predecessor still serves. It outlasts a leader election.
    package static var connectTime: TimeSpan { .seconds(5) }
    /// How often a child process is polled. New connections may wait this long when a bridge process takes over.
    package static var pollInterval: TimeSpan { .milliseconds(10) }
    /// The drain time of a mirror that is upgraded during an outage. New connections wait meanwhile, and local reads finish quickly.
    package static var outageDrainTime: TimeSpan { .milliseconds(100) }
    /// The output of a child process that is read. Its last lines explain a failure.
    package static var outputBytes: Int { 64 * 1024 }
  }
}
