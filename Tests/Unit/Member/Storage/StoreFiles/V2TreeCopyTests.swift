import EtcdBase
import Testing

@testable import EtcdBackend
@testable import EtcdStoreFiles

/// The v2 keys in a snapshot file.
struct V2TreeCopyTests {
  private func saved(_ folder: TemporaryFolder, _ v2: V2TreeCopy?) throws -> SnapshotFile {
    let store = try openStore(folder.file("db"))
    store.appendRow(Revision(main: 2), isTombstone: false, record: "a".bytes)
    store.commitAndWait()
    let source = ExportSource(store.frozenView(), v2: v2)
    try SnapshotWriter(source).write(to: folder.file("saved"), withDigest: true)
    store.close()
    return try SnapshotFile(path: folder.file("saved"))
  }

  @Test(arguments: [1, 900, 64 * 1024, 1_000_000])
  func `they come back as they were, small or large`(bytes: Int) throws {
    let folder = TemporaryFolder()
    let v2 = V2TreeCopy(keyCount: 12, tree: (0..<bytes).map { UInt8(truncatingIfNeeded: $0 &* 31) })
    let file = try saved(folder, v2)
    try file.checkDigest()
    _ = try file.status()
    #expect(try file.v2Tree() == v2)
    // They belong to the raft snapshot. A store that kept them would show them again long after they changed.
    try file.restore(to: folder.file("restored"), consistentIndex: 1)
    let restored = try SnapshotFile(path: folder.file("restored"))
    #expect(try restored.v2Tree() == nil && !restored.image.bucketNames.contains(V2TreeCopy.bucket))
  }

  @Test func `without any there is no bucket`() throws {
    let file = try saved(TemporaryFolder(), nil)
    #expect(try file.v2Tree() == nil)
    #expect(file.image.bucketNames.count == Bucket.allCases.count)
  }

  @Test func `a file that Go's etcd has written since has none: they would be of an older time`() throws {
    let folder = TemporaryFolder()
    _ = try saved(folder, V2TreeCopy(keyCount: 1, tree: [1, 2, 3]))
    var bytes = try folder.read("saved")
    // A commit changes the file in this way: a meta page gets a higher transaction.
    let reader = try BoltReader(BoltFile(copying: bytes))
    var meta = reader.meta
    meta.transaction += 1
    bytes.replaceSubrange(4096..<8192, with: meta.page(number: 1))
    let path = folder.write(Bytes(bytes.dropLast(32)), "lived")
    #expect(try SnapshotFile(path: path).v2Tree() == nil)
    try OfflineStore.defragment(path)
    #expect(try SnapshotFile(path: path).v2Tree() == nil)
  }
}
