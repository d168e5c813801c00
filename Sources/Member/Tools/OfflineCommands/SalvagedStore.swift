import EtcdBackend
import EtcdBase
import EtcdCLI
import EtcdDisk
import EtcdPlatform
import EtcdRecovery
import EtcdStateMachine
import EtcdStoreFiles
import EtcdV2Tree
import EtcdWire

/// A temporary copy of a member's store without the rows that fail their checksums. The original is only read.
struct SalvagedStore {
  let path: String
  private let scratch: ScratchDirectory

  init(copyOf original: String) throws {
    scratch = try ScratchDirectory()
    path = scratch.path + "/db"
    try Self.copy(original, to: path)
    do throws(BackendError) {
      try defaultStoreEngine.verify(path: path)
      return
    } catch {
      guard case .damaged = error else { throw error }
    }
    let salvage: Salvage
    do throws(BackendError) { salvage = try defaultStoreEngine.salvage(path: path) } catch {
      throw Failure(
        .error, "nothing can be salvaged from \(original), because its structure is damaged: \(error)")
    }
    let revisions = salvage.droppedRows.prefix(Limits.Scrub.namedRows).map { "\($0.main)" }
    Output.errorLine(
      "Warning: \(original) is damaged. Rows that were dropped: \(salvage.droppedRows.count)"
        + (revisions.isEmpty ? "" : ", among them those of revision \(revisions.joined(separator: ", "))")
        + ". Tables whose entries may be missing, outdated or wrong: \(salvage.unverifiedTables.joined(separator: ", "))"
    )
  }

  /// Applies the member's whole WAL, as `cluster recover` would, and returns the path of a snapshot that also has the v2 keys.
  func complete(from directory: DataDirectory) throws -> String {
    let log = try StoppedLog(localDisk.value, directory)
    let store = try defaultStoreEngine.open(path: path, unsafeNoSync: true, log: .silent) {}
    defer { store.close() }
    guard store.consistentIndex >= log.start.index else {
      throw Failure(.error, "its store ends before its WAL begins")
    }
    let tree = try log.replay(into: store, through: .max).v2
    let v2 = V2TreeCopy(keyCount: tree.clientKeyCount ?? 0, tree: tree.save())
    let snapshot = scratch.path + "/snapshot.db"
    try SnapshotWriter(ExportSource(store.frozenView(), v2: v2, history: nil)).write(
      to: snapshot, withDigest: true)
    return snapshot
  }

  private static func copy(_ original: String, to path: String) throws(DiskError) {
    let disk = localDisk.value
    let source = try disk.open(original, .read)
    defer { source.close() }
    let target = try disk.open(path, .create)
    defer { target.close() }
    var offset = 0
    while case let piece = try source.read(count: 1 << 20, at: offset), !piece.isEmpty {
      try target.write(piece, at: offset)
      offset += piece.count
    }
  }
}
