import EtcdBase
import EtcdWire
import Testing

@testable import EtcdBackend
@testable import EtcdDisk
@testable import EtcdLMDB
@testable import EtcdStoreFiles
@testable import EtcdWAL

/// Files of a release that does not exist yet. They are not damaged, and no remedy for damage may be proposed.
struct LaterReleaseTests {
  private func saved(_ folder: TemporaryFolder) throws -> String {
    let store = try openStore(folder.file("db"))
    store.appendRow(
      Revision(main: 2), isTombstone: false, record: KeyValue(key: "a".bytes, modRevision: 2).encoded())
    store.commitAndWait()
    store.close()
    return folder.file("db")
  }

  /// Changes the version in the store's table, wherever LMDB keeps a copy of the page.
  private func setVersion(_ digit: Character, of name: String, _ folder: TemporaryFolder) throws {
    var bytes = try folder.read(name)
    let written = "version1".bytes
    for place in bytes.indices.dropLast(written.count) where bytes[place...].starts(with: written) {
      bytes.replaceSubrange(place..<place + written.count, with: "version\(digit)".bytes)
    }
    _ = folder.write(bytes, name)
  }

  @Test func `entries of a later release's backup are refused as such`() throws {
    let folder = TemporaryFolder()
    var encoder = WALEncoder(checksum: 0)
    encoder.addChecksum()
    encoder.add(.metadata, bytes: AppliedLogHead(version: 2).encoded())
    _ = folder.write(Bytes(encoder.framed), "log")
    let file = try SystemDisk().open(folder.file("log"), .read)
    defer { file.close() }
    let later = LaterRelease(path: folder.file("log"), version: 2, known: 1)
    #expect(throws: WALError.laterRelease(later)) { try AppliedLogReader(file).next() }
  }

  @Test func `a store of a later release is refused as such by members and tools, and stays as it is`() throws {
    let folder = TemporaryFolder()
    let path = try saved(folder)
    #expect(try SnapshotFile(path: path).status().totalKeys == 1)
    try setVersion("2", of: "db", folder)
    let before = try folder.read("db")
    let later = LaterRelease(path: path, version: 2, known: 1)
    #expect(throws: BackendError.laterRelease(later)) { try openStore(path) }
    #expect(throws: BackendError.laterRelease(later)) { try OfflineStore.defragment(path) }
    #expect(throws: BackendError.laterRelease(later)) { try OfflineStore.consistentIndex(of: path) }
    #expect(throws: SnapshotError.laterRelease(later)) { try SnapshotFile(path: path) }
    #expect("\(SnapshotError.laterRelease(later))".contains("of a later release: upgrade to open it"))
    #expect(try folder.read("db") == before)
  }

  @Test func `what is no version is damage`() throws {
    let folder = TemporaryFolder()
    let path = try saved(folder)
    try setVersion("x", of: "db", folder)
    #expect(throws: BackendError.damaged(path: path, rule: "x is no version of a store")) {
      try openStore(path)
    }
  }

  @Test func `so is a store in a later format of LMDB`() throws {
    let folder = TemporaryFolder()
    _ = try saved(folder)
    var bytes = try folder.read("db")
    for page in [0, 4096] { bytes[page + LMDBPages.headerBytes + 4] = 2 }
    let path = folder.write(bytes, "later")
    let later = LaterRelease(path: path, version: 2, known: 1)
    #expect(throws: BackendError.laterRelease(later)) { try openStore(path) }
    #expect(throws: SnapshotError.laterRelease(later)) { try SnapshotFile(path: path) }
  }

  @Test func `a snapshot with v2 keys in a later format`() throws {
    final class Changed: BoltSource {
      let version: String
      init(_ version: String) { self.version = version }
      let bucketNames = ["key".bytes, V2TreeCopy.bucket]
      func scan(
        _ bucket: Int, after: Bytes?,
        _ visit: (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Bool
      ) {
        if bucket == 0 { return }
        for (key, value) in [("keys", MetaKey.encode(0)), ("tree/0", "{}".bytes), ("version", version.bytes)] {
          if let after, compareBytes(key.bytes, after) <= 0 { continue }
          if !key.bytes.withUnsafeBytes({ key in value.withUnsafeBytes { visit(key, $0) } }) { return }
        }
      }
    }
    let folder = TemporaryFolder()
    try SnapshotWriter(Changed("1")).write(to: folder.file("same"), withDigest: true)
    #expect(try SnapshotFile(path: folder.file("same")).v2Tree()?.tree == "{}".bytes)
    let path = folder.file("later")
    try SnapshotWriter(Changed("3")).write(to: path, withDigest: true)
    #expect(throws: SnapshotError.laterRelease(LaterRelease(path: path, version: 3, known: 1))) {
      try SnapshotFile(path: path)
    }
  }
}
