import EtcdBackend
import EtcdBase
import EtcdDisk
import Glibc

/// Tools for a store that no member has open.
package enum OfflineStore {
  /// Rewrites the store at `path` densely in its own format: ours, or a bbolt file for Go's etcd. A crash leaves the
  /// old store or the new one. Refused while another process has it open.
  package static func defragment(_ path: String, engine: any StoreEngine = defaultStoreEngine)
    throws(BackendError)
  {
    switch try StoreFile.kind(of: path, engine) {
    case .missing: throw .failed(call: "open", path: path, code: ENOENT)
    case .foreign: throw .foreign(path: path)
    case .ours: try engine.defragment(path: path)
    case .bolt: try defragmentBolt(path)
    }
  }

  /// Whether another process has the store at `path` open.
  package static func isLocked(_ path: String) -> Bool {
    do throws(BackendError) { unlockFile(try lockFile(at: path)) } catch {
      if case .locked = error { return true }
    }
    return false
  }

  /// Writes the store of a backup without keys: empty except for its consistent index. As etcd 3.4:
  /// etcdctl/ctlv2/command/backup_command.go, saveDB.
  package static func writeEmpty(to target: String, consistentIndex index: UInt64) throws(BackendError) {
    do throws(SnapshotError) {
      try SnapshotWriter(ChangedSource(NoSource(), setting: place(index))).write(to: target, withDigest: false)
    } catch { throw backendError(error, target) }
    try StoreFile.syncDirectory(of: target)
  }

  /// The rows that hold the store's position in the log.
  private static func place(_ index: UInt64) -> [Bytes: [Key: Bytes?]] {
    [Bucket.meta.name.bytes: [MetaKey.consistentIndex: MetaKey.encode(index)]]
  }

  /// The consistent index of the store at `path`. 0 if there is no store. Refused while another process has it open.
  package static func consistentIndex(of path: String, engine: any StoreEngine = defaultStoreEngine) throws
    -> UInt64
  {
    switch try StoreFile.kind(of: path, engine) {
    case .missing, .foreign: return 0  // opening a foreign one reports the error
    case .bolt: return try SnapshotFile(path: path).consistentIndex()
    case .ours:
      let store = try engine.open(path: path, unsafeNoSync: false, log: .silent) {}
      defer { store.close() }
      return store.consistentIndex
    }
  }

  /// The cluster's version in a store of Go's etcd. Nil in any other, and before the cluster has one. A damaged file is reported when it is
  /// opened.
  package static func versionOfGoCluster(at path: String) -> String? {
    guard (try? StoreFile.kind(of: path, defaultStoreEngine)) == .bolt, let file = try? SnapshotFile(path: path)
    else { return nil }
    return (try? file.image.value(.cluster, Key("clusterVersion"))).flatMap { $0 }.map { String(utf8: $0) }
  }

  /// Writes a backup of the store at `path` to `target`, as a bbolt image without the cluster's members.
  ///
  /// The log of a backup is numbered anew: `renumbered` returns the new number for the consistent index. Refused
  /// while another process has the store open. As etcd 3.4: etcdctl/ctlv2/command/backup_command.go, saveDB. That one
  /// keeps the old number, so a restored member skips writes until its log has reached it.
  package static func backUp(
    _ path: String, to target: String, renumbered: (UInt64) -> UInt64
  ) throws(BackendError) {
    do throws(SnapshotError) {
      let file = try SnapshotFile(path: path)
      _ = try file.status()
      let index = renumbered(try file.consistentIndex())
      try SnapshotWriter(
        ChangedSource(
          file.image, setting: place(index), emptying: Bucket.ofCluster, dropping: V2TreeCopy.bucket)
      ).write(to: target, withDigest: false)
    } catch { throw backendError(error, path) }
    try StoreFile.syncDirectory(of: target)
  }

  private static func backendError(_ error: SnapshotError, _ path: String) -> BackendError {
    if case .inUse(let path) = error { return .locked(path: path) }
    if case .laterRelease(let file) = error { return .laterRelease(file) }
    return .damaged(path: path, rule: error.description)
  }

  /// Replaces a store by a bbolt file with the same content except for `changes`, from which Go's etcd starts. A crash leaves the old
  /// store or the new one.
  package static func export(
    _ file: SnapshotFile, setting changes: [Bucket: [Key: Bytes?]], emptying emptied: [Bucket]
  ) throws(BackendError) {
    let copy = file.path + StoreFile.copySuffix
    do throws(SnapshotError) {
      _ = try file.status()
      let rows = Dictionary(uniqueKeysWithValues: changes.map { ($0.key.name.bytes, $0.value) })
      let changed = ChangedSource(
        file.image, setting: rows, emptying: Set(emptied.map { $0.name.bytes }), dropping: V2TreeCopy.bucket)
      try SnapshotWriter(changed).write(to: copy, withDigest: false)
    } catch {
      unlink(copy)
      throw backendError(error, file.path)
    }
    guard rename(copy, file.path) == 0 else { throw .failed(call: "rename", path: copy, code: errno) }
    defaultStoreEngine.removeRemains(of: file.path)
    try StoreFile.syncDirectory(of: file.path)
  }

  /// A source without buckets.
  private final class NoSource: BoltSource {
    let bucketNames: [Bytes] = []
    func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) {}
  }

  private static func defragmentBolt(_ path: String) throws(BackendError) {
    let lock = try lockFile(at: path)
    defer { unlockFile(lock) }
    let copy = path + StoreFile.copySuffix
    do {
      let reader = try BoltReader(BoltFile(path: path))
      try reader.check()
      // The v2 keys of a snapshot are as old as the snapshot, and this file has changed since.
      try SnapshotWriter(ChangedSource(reader, setting: [:], dropping: V2TreeCopy.bucket))
        .write(to: copy, withDigest: false)
    } catch {
      unlink(copy)
      if let known = error as? BackendError { throw known }
      throw .damaged(path: path, rule: "\(error)")
    }
    guard rename(copy, path) == 0 else { throw .failed(call: "rename", path: copy, code: errno) }
    try StoreFile.syncDirectory(of: path)
  }
}
