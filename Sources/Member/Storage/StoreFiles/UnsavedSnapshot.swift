import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdWAL
import EtcdWire

/// A snapshot that the WAL of a Go member records, but whose v2 tree is not in a `.snap` file.
///
/// Go etcd 3.8 writes no `.snap` files, and 3.7 saves the snapshots of a 3.8 leader without a tree. Both start from the record in
/// the WAL and from the store. As etcd 3.7: etcdserver/bootstrap.go, recoverSnapshot.
package struct UnsavedSnapshot {
  /// Its `confState` is empty if the WAL does not have it.
  package let recorded: SnapshotMetadata
  /// The newest snapshot that does have a file.
  package let previous: RaftSnapshot?
  /// The WAL from the recorded snapshot on.
  package let log: WALContents
  /// A store that has all entries through the snapshot.
  package let store: SnapshotFile

  /// Nil if `saved`, the newest usable file, is complete and the WAL records nothing newer. Also nil if the store is not a bbolt
  /// file, because our members always write the file, or if no store reaches the snapshot.
  package init?(
    _ disk: any Disk, _ directory: DataDirectory, newerThan saved: RaftSnapshot?,
    engine: any StoreEngine = defaultStoreEngine
  )
    throws
  {
    let path: String = directory.snap + "/db"
    let savedIndex: UInt64 = saved?.metadata.index ?? 0
    guard (try? StoreFile.kind(of: path, engine)) == .bolt,
      let newest: SnapshotMetadata = try WAL.newestSnapshot(disk, in: directory.wal, from: savedIndex),
      newest.index > savedIndex || saved?.hasTree == false
    else { return nil }
    var store: SnapshotFile = try SnapshotFile(path: path)
    if try store.consistentIndex() < newest.index {
      // The member stopped after it had recorded a leader's snapshot, and before it replaced its store.
      let received: String = SnapStore(disk, directory: directory.snap).databasePath(index: newest.index)
      guard try disk.exists(received) else { return nil }
      store = try SnapshotFile(path: received)
    }
    self.store = store
    previous = saved
    recorded = newest
    log = try WAL.read(disk, in: directory.wal, at: WALSnapshot(index: newest.index, term: newest.term))
  }
}

extension RaftSnapshot {
  /// False for the snapshots of Go etcd 3.8, which have their members only in the store.
  package var hasTree: Bool { data?.isEmpty == false }
}
