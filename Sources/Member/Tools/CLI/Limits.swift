import EtcdBase

extension Limits {
  /// Commands of `etcdctl`.
  package enum Etcdctl {
    /// A command that waits without an end says so after this time.
    static var waitNoticeTime: TimeSpan { .seconds(3) }
  }
}
