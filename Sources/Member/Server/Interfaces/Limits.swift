import EtcdBackend
import EtcdBase

extension Limits.Peer {
  /// A request that another member forwards: a lease to renew, a hash to compare.
  package static var forwardedRequestBytes: Int { 64 * 1024 }
}

extension Limits.Snapshot {
  /// Pieces or parts that a thread prepares before they are sent, or that wait at the receiver until they are written.
  package static var bufferedParts: Int { 2 }
}
