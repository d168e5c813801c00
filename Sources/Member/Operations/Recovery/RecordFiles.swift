import EtcdBase
import EtcdDisk
import EtcdWAL

/// The two files that hold a member's `CopyRecord`: one beside the store, and a copy beside the WAL.
///
/// The store and the WAL may be on different volumes. The copy shows whether the two belong together, and it stands in for a damaged original.
package struct RecordFiles {
  /// Why the WAL must not be replayed into the store.
  package enum Mismatch: Equatable {
    /// The WAL was written for a store, and neither that store nor its record is there.
    case missingStore(wal: CopyRecord)
    case otherDirectory(store: CopyRecord, wal: CopyRecord)
  }

  package let original: HistoryFile
  package let copy: HistoryFile
  private let disk: any Disk
  private let directory: DataDirectory

  package init(_ disk: any Disk, _ directory: DataDirectory) {
    self.disk = disk
    self.directory = directory
    original = HistoryFile(disk, member: directory.member)
    copy = HistoryFile(disk, wal: directory.wal)
  }

  /// The copy does not stand in for a missing original, because nothing would show that it describes this store.
  package func read() throws(DiskError) -> JSONValue? {
    if let record = original.read() { return record }
    return try disk.exists(original.path) ? copy.read() : nil
  }

  /// An existing copy is replaced first, so that a crash never leaves a new identity beside the store and a stale one beside the WAL.
  /// The first copy is written last, because a copy without an original looks like a lost volume on a witness, which has no store.
  package func write(_ record: CopyRecord) throws(DiskError) {
    let files = try disk.exists(copy.path) ? [copy, original] : [original, copy]
    for file in files { try file.write(record.json) }
  }

  /// Nil also where nothing is known, as in a directory of Go etcd or of an earlier release.
  package func mismatch() throws(DiskError) -> Mismatch? {
    guard disk.hasWAL(in: directory.wal), let wal = copy.read().flatMap({ CopyRecord(json: $0) }) else {
      return nil
    }
    if let store = original.read().flatMap({ CopyRecord(json: $0) }) {
      return store.directory == wal.directory ? nil : .otherDirectory(store: store, wal: wal)
    }
    if try disk.exists(original.path) { return nil }
    return try disk.exists(directory.snap + "/db") ? nil : .missingStore(wal: wal)
  }
}
