import EtcdBase

extension Limits {
  /// Commands of `etcdctl`.
  package enum Etcdctl {
    /// SRV records are looked up again this long after a lookup or an endpoint has failed.
    static var lookupPause: TimeSpan { .seconds(2) }
    /// A command that waits without an end says so after this time.
    static var waitNoticeTime: TimeSpan { .seconds(3) }
    /// A daemon drops a line of its log after this time, which is far below any TTL.
    static var logWaitTime: TimeSpan { .milliseconds(100) }
  }
}
