import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdPlatform
import EtcdWire
import Glibc

/// A snapshot file of `etcdctl snapshot save`: a bbolt image and its SHA-256. Or a copy of a member's file, without a
/// digest: a bbolt file of Go's etcd, or a store of ours.
package final class SnapshotFile {
  package let path: String
  package let image: any StoreImage
  private let file: BoltFile
  /// Held so that no member starts to write the file.
  private let lock: any DiskFile
  /// The image is a multiple of the page size. 32 more bytes are the digest. As etcd 3.4: v3_snapshot.go,
  /// hasChecksum.
  package var hasDigest: Bool { file.bytes.count % 512 == Digest256.length }

  /// Maps the file and finds its buckets. Checks neither the digest nor the pages of a bbolt file.
  package init(path: String) throws(SnapshotError) {
    self.path = path
    do throws(BackendError) { file = try BoltFile(path: path) } catch {
      if case .failed(let call, let path, let code) = error {
        throw .failed(call: call, path: path, code: code)
      }
      throw .damaged(path: path, BoltError(page: 0, "the file is empty"))
    }
    let lock = try Self.sharedLock(path)
    do throws(SnapshotError) { image = try Self.image(file, path) } catch {
      lock.close()
      throw error
    }
    self.lock = lock
  }

  deinit { lock.close() }

  private static func image(_ file: BoltFile, _ path: String) throws(SnapshotError) -> any StoreImage {
    if let image: any StoreImage = try defaultStoreEngine.image(of: file, path: path) { return image }
    let image: BoltReader
    let version: UInt64?
    do throws(BoltError) {
      image = try BoltReader(file)
      version = try V2TreeCopy.version(in: image)
    } catch { throw .damaged(path: path, error) }
    do throws(LaterRelease) { try DiskFormat.v2Copy.check(version ?? 1, path) } catch {
      throw .laterRelease(error)
    }
    return image
  }

  private static func sharedLock(_ path: String) throws(SnapshotError) -> any DiskFile {
    do throws(DiskError) {
      let file = try localDisk.value.open(path, .read)
      try file.lockForReading()
      return file
    } catch { throw error.isLocked ? .inUse(path: path) : .failed(call: "open", path: path, code: error.code) }
  }

  /// Compares the image with the digest at its end.
  package func checkDigest() throws(SnapshotError) {
    guard hasDigest else { throw .noDigest(path: path) }
    let end = file.bytes.count - Digest256.length
    let expected = Bytes(file.bytes[end...])
    let found = Digest256.of(UnsafeRawBufferPointer(rebasing: file.bytes[..<end]))
    if found != expected { throw .wrongDigest(path: path, expected: expected, found: found) }
  }

  /// Checks every page, then counts the content.
  package func status() throws(SnapshotError) -> SnapshotStatus {
    try reading { () throws(BoltError) -> SnapshotStatus in
      try image.check()
      return try SnapshotStatus(of: image)
    }
  }

  /// Index of the last log entry in the store. 0 if it is not stored.
  package func consistentIndex() throws(SnapshotError) -> UInt64 {
    try reading { () throws(BoltError) in try image.consistentIndex() }
  }

  /// The v2 data in the file. Nil if there is none, as in files of Go's etcd.
  package func v2Tree() throws(SnapshotError) -> V2TreeCopy? {
    guard let image = image as? BoltReader else { return nil }
    return try reading { () throws(BoltError) in try V2TreeCopy(in: image) }
  }

  /// The history of the member that saved the file. Nil if it is unknown, as in files of Go etcd and of earlier releases.
  package var history: History? { (image as? BoltReader).flatMap(HistoryStamp.read) }

  /// The revision at which a member starts from this file. The newest row may be lower, if a compaction removed a deletion.
  package func currentRevision(_ status: SnapshotStatus) throws(SnapshotError) -> Int64 {
    let compaction: Bytes? = try reading { () throws(BoltError) in
      try image.value(.meta, MetaKey.scheduledCompaction)
    }
    return max(1, status.revision, compaction?.withUnsafeBytes { RevisionKey.decode($0)?.revision.main } ?? 0)
  }

  private func reading<Result>(_ body: () throws(BoltError) -> Result) throws(SnapshotError) -> Result {
    do throws(BoltError) { return try body() } catch { throw .damaged(path: path, error) }
  }

  /// Writes the store of a restored member to `target`, as a bbolt image: both Go's etcd and this one start from it.
  /// The consistent index becomes `consistentIndex`, the number of first members: the new log begins with their
  /// membership changes. `members` are the rows of the new members, by their IDs: etcd 3.6 reads them from here. Everything
  /// of the old cluster is left out. The v2 keys go into the raft snapshot.
  ///
  /// Check digest and pages before. As etcd 3.5: v3_snapshot.go, saveDB, saveWALAndSnap and updateCIndex.
  ///
  /// `compactedAt` is a revision behind the newest. The restored store continues from there, with everything before
  /// it compacted, so that watchers and caches notice that history was lost. As etcd 3.4.27: v3_snapshot.go,
  /// unsafeBumpRevision. The row that carries the revision is empty. It must be exactly Go's row, because HashKV includes it and
  /// the members of one cluster may be restored with different tools.
  package func restore(
    to target: String, consistentIndex: UInt64, members: [MemberID: Bytes] = [:], compactedAt: Int64? = nil,
    authRows: [Bytes: [Key: Bytes?]] = [:]
  ) throws(SnapshotError) {
    var meta: [Key: Bytes?] = [
      MetaKey.consistentIndex: MetaKey.encode(consistentIndex), MetaKey.term: MetaKey.encode(1),
      MetaKey.confState: MetaKey.encode(ConfState(voters: members.keys.sorted().map(\.rawValue))),
      MetaKey.storageVersion: nil,
    ]
    var rows: [Key: Bytes?] = [:]
    if let compactedAt {
      let revision = Revision(main: compactedAt)
      meta[MetaKey.scheduledCompaction] = RevisionKey.encode(revision, isTombstone: false)
      rows[Key(RevisionKey.encode(revision, isTombstone: false))] = Bytes()
    }
    let records = Dictionary(uniqueKeysWithValues: members.map { (Key($0.key.hex), Optional($0.value)) })
    let changed = ChangedSource(
      image,
      setting: [
        Bucket.meta.name.bytes: meta, Bucket.key.name.bytes: rows, Bucket.members.name.bytes: records,
      ].merging(authRows) { own, _ in own }, emptying: Bucket.ofCluster, dropping: V2TreeCopy.bucket)
    try SnapshotWriter(changed).write(to: target, withDigest: false)
    do throws(BackendError) { try StoreFile.syncDirectory(of: target) } catch {
      throw .failed(call: "sync", path: target, code: EIO)
    }
  }
}

extension SnapshotFile {
  /// Whether the store has this member, also as a removed one.
  package func knowsMember(_ id: MemberID) -> Bool {
    [Bucket.members, .membersRemoved].contains { (try? image.value($0, Key(id.hex))) != nil }
  }
}
