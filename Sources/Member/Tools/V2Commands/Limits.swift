import EtcdBase
import EtcdCLI

extension Limits.Etcdctl {
  /// Largest reply of the v2 API: a whole tree comes as one.
  static var v2ReplyBytes: Int { 512 * 1024 * 1024 }
}
