import EtcdBase
import EtcdCLI

extension Limits.Etcdctl {
  /// Puts that `make-mirror` has in progress while it copies: enough to hide the round trip.
  static var mirrorPuts: Int { 64 }
}
