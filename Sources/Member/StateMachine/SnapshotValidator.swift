import EtcdBase
import EtcdStorage
import EtcdV2Tree
import EtcdWire

/// Checks a snapshot of another member before it is installed.
package enum SnapshotValidator {
  /// Throws if the snapshot cannot be installed. Reads the whole image of the store, so call it on a thread of its
  /// own.
  package static func check(_ snapshot: RaftSnapshot, _ image: BoltReader) throws {
    try check(snapshot)
    try image.checkStamp(of: snapshot)
    try image.check()
    try image.checkContent()
  }

  /// Without the store. An `IncomingStore` checks that as it arrives.
  package static func check(_ snapshot: RaftSnapshot) throws {
    let tree = V2Store()
    try tree.recover(snapshot.data ?? [])
    try ClusterMembership(clusterID: ClusterID(0), tree: tree, backend: nil).recover()
  }
}
