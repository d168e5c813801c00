import EtcdBase
import EtcdSettings

extension Limits {
  /// The TCP gateway (`etcd gateway`).
  enum Gateway {
    /// Time to connect to an endpoint, all its addresses together. grpc-go's clients wait longer, so the next endpoint
    /// is tried in time. 3.4 waits as long as the kernel does, two minutes.
    static var dialTimeout: TimeSpan { .seconds(5) }
    /// The longest pause between probes of a failed endpoint while all are down, and without `--retry-delay`.
    static var outageCheckInterval: TimeSpan { .seconds(1) }
    /// The gateway waits this long at most for its first probes before it listens.
    static var startTime: TimeSpan { .seconds(2) }
  }
}

extension Limits.GRPCProxy {
  /// Longest wait between attempts to connect to an endpoint. It is short, since many clients wait with the proxy.
  static var failureWait: TimeSpan { .seconds(2) }
  /// Time to fetch a member's metrics. Prometheus waits ten seconds, and the proxy's own must reach it in any case.
  static var scrapeTimeout: TimeSpan { .seconds(3) }
  /// Largest page of a member's metrics. With `--metrics=extensive` it has less than a tenth of this.
  static var scrapeBytes: Int { 16 * 1024 * 1024 }
  /// Scrapes that wait for one fetch, each with a copy of the proxy's own page.
  static var waitingScrapes: Int { 64 }
}

extension Limits.Mirror {
  /// Longest wait between attempts to connect to a member: the mirror is up to date within a second after an outage.
  static var failureWait: TimeSpan { .milliseconds(500) }
}

extension Limits.Upstream {
  /// Replaces `idleProbeInterval` with a mirror, whose own reads take a share of that rate, and cause probes when they fail.
  static var mirrorProbeInterval: TimeSpan { .seconds(5) }
  /// A plain HTTP proxy gives up a connection that has been silent for this long, so that its clients can fail over.
  static var silenceLimit: TimeSpan { .seconds(3) }
}
