import EtcdBase

extension Limits {
  /// Commands of `etcdctl`.
  package enum Etcdctl {
    /// A command that waits without an end says so after this time.
    static var waitNoticeTime: TimeSpan { .seconds(3) }
    /// A daemon drops a line of its log after this time, which is far below any TTL.
    static var logWaitTime: TimeSpan { .milliseconds(100) }
  }
}
