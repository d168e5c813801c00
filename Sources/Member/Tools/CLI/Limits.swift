import EtcdBase

extension Limits {
  /// Commands of `etcdctl`.
  package enum Etcdctl {
    /// A command that waits without an end says so after this time.
    static var waitNoticeTime: TimeSpan { .seconds(3) }
    /// How often a command that is being stopped is checked. Only its direct children report their exit with a signal.
    static var exitPollInterval: TimeSpan { .milliseconds(20) }
    /// A process that remains for this long after SIGKILL belongs to another user, or hangs in the kernel.
    static var killTime: TimeSpan { .seconds(5) }
  }
}
