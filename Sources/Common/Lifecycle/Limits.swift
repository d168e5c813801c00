import EtcdBase

extension Limits {
  /// An upgrade with SIGUSR2.
  package enum Upgrade {
    /// Time for the installed binary to check the configuration, and for a bridge process to start. Either may have to wait for DNS.
    static var startTimeout: TimeSpan { .seconds(30) }
    /// How often the steps of an upgrade are polled. New connections may wait this long when a bridge process takes over.
    package static var pollInterval: TimeSpan { .milliseconds(10) }
    /// The output of a child process that is read. Its last lines explain a failure.
    static var outputBytes: Int { 64 * 1024 }
  }
}

extension Limits {
  enum Reload {
    /// How long `etcd reload` waits. systemd would kill it after 90 seconds.
    static var timeout: TimeSpan { .seconds(60) }
    static var pollMicroseconds: UInt32 { 20_000 }
    /// A longer report is truncated. The log has all of it.
    static var recordBytes: Int { 64 * 1024 }
  }
}

extension Limits {
  enum StopInquiry {
    /// In a rolling upgrade, the previous member may still be catching up.
    static var timeout: TimeSpan { .seconds(15) }
    /// Each inquiry makes idle members test their disks.
    static var pollMicroseconds: UInt32 { 250_000 }
  }
}
