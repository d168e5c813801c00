import EtcdBackend
import EtcdBase

extension Limits.Snapshot {
  /// Pieces or parts that a thread prepares before they are sent, or that wait at the receiver until they are written.
  package static var bufferedParts: Int { 2 }
}
