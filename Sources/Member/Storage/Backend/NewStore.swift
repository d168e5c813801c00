import EtcdBase
import EtcdChecksums

/// A store that is being filled with the pairs of another member. If it is dropped before `finish`, its files are removed.
package protocol NewStore: AnyObject {
  /// Writes the pairs that `scan` visits in one transaction. Throws if a member could not read one of them.
  ///
  /// - Returns: the last key if the transaction became full and the scan was stopped, and nil otherwise.
  func load(_ bucket: Bucket, _ scan: @escaping (PairVisitor) throws(BackendError) -> Void) throws(BackendError)
    -> Bytes?
  /// The checksums of everything loaded so far.
  func checksums() throws(BackendError) -> StoreChecksums
  /// Makes the file durable. Once this object is dropped, `StoreEngine.stage` accepts the file under its final name.
  func finish() throws(BackendError)
}
