import EtcdDisk
import EtcdStateMachine
import EtcdStoreFiles
import EtcdWAL
import EtcdWire

extension DataDirectory {
  /// The Raft snapshot that a member would start from, also in a directory of Go etcd 3.8. Nothing is saved.
  func startingSnapshot(_ disk: any Disk) throws -> RaftSnapshot? {
    let saved: RaftSnapshot? = try SnapStore(disk, directory: snap).newest(knownToLogIn: wal)
    return try UnsavedSnapshot(disk, self, newerThan: saved)?.rebuild() ?? saved
  }
}
