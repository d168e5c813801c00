import EtcdBase
import EtcdCLI

extension Limits.Etcdctl {
  /// After a failed call, the member has this long to report its status: whether it knows a leader.
  package static var statusTimeout: TimeSpan { .milliseconds(500) }
  /// Keys of a range's first page, and of any page. Small ranges come in one page, and no request blocks a member for
  /// long.
  package static var firstPageKeys: Int64 { 1_000 }
  package static var pageKeys: Int64 { 50_000 }
  /// Size that a page should have: the cost of a request does not matter, and it fits in memory.
  static var pageBytes: Int { 4 * 1024 * 1024 }
  /// A larger page is cancelled while it arrives and requested again with fewer keys.
  static var receivedPageBytes: Int { 32 * 1024 * 1024 }
  /// Wait before the next page is requested from another member, when this one is behind the first page's revision.
  static var behindRetryInterval: TimeSpan { .milliseconds(50) }
}
