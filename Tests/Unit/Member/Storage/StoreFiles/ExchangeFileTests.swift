import EtcdBase
import EtcdMemoryStore
import Foundation
import Testing

@testable import EtcdBackend
@testable import EtcdLMDB
@testable import EtcdStoreFiles

struct ExchangeFileTests {
  @Test func `hashes and sums of the original's snapshot are the original's`() throws {
    let folder = TemporaryFolder()
    let file = try SnapshotFile(path: folder.write(GoSnapshot.bytes, "snapshot"))
    #expect(file.hasDigest)
    try file.checkDigest()
    let status = try file.status()
    #expect(status.hash == GoSnapshot.statusHash)
    #expect(status.revision == GoSnapshot.revision)
    #expect(status.totalKeys == GoSnapshot.totalKeys)
    #expect(status.totalBytes == GoSnapshot.totalBytes)
    #expect(
      StoreHash.maintenance(try BoltView(BoltReader(BoltFile(path: file.path)))) == GoSnapshot.maintenanceHash)
  }

  @Test func `one changed byte is found by the digest, and a file without one is told apart`() throws {
    let folder = TemporaryFolder()
    var bytes = GoSnapshot.bytes
    bytes[4 * 4096 + 17] ^= 1
    let changed = try SnapshotFile(path: folder.write(bytes, "changed"))
    #expect(throws: SnapshotError.self) { try changed.checkDigest() }
    let bare = try SnapshotFile(path: folder.write(Bytes(GoSnapshot.bytes.dropLast(32)), "bare"))
    #expect(!bare.hasDigest)
    #expect(throws: SnapshotError.noDigest(path: bare.path)) { try bare.checkDigest() }
    #expect(try bare.status().hash == GoSnapshot.statusHash)
  }

  @Test func `a missing, empty or foreign file gives an error, each its own`() throws {
    let folder = TemporaryFolder()
    #expect(throws: SnapshotError.failed(call: "open", path: folder.file("no"), code: ENOENT)) {
      try SnapshotFile(path: folder.file("no"))
    }
    for bytes in [[], Bytes("hello".utf8), Bytes(repeating: 1, count: 40_000)] {
      #expect(throws: SnapshotError.self) { try SnapshotFile(path: folder.write(bytes, "foreign")) }
    }
  }

  @Test func `a restored image keeps the hashes, and has only its new index, term and members`() throws {
    let folder = TemporaryFolder()
    let snapshot = folder.write(GoSnapshot.bytes, "snapshot")
    let store = try LMDBBackend(of: ImportedStore(image: snapshot, path: folder.file("db"))) {}
    #expect(StoreHash.maintenance(store.frozenView()) == GoSnapshot.maintenanceHash)
    try SnapshotWriter(store.frozenView()).write(to: folder.file("again"), withDigest: true)
    let again = try SnapshotFile(path: folder.file("again"))
    try again.checkDigest()
    #expect(try again.status().hash == GoSnapshot.statusHash)
    store.close()

    let members = [MemberID(0x10): "{}".bytes, MemberID(2): "{}".bytes]
    try again.restore(to: folder.file("restored"), consistentIndex: 3, members: members)
    let restored = try openStore(folder.file("restored"))
    #expect(restored.consistentIndex == 3)
    #expect(restored.pairs(.members).map { String(utf8: $0.key) } == ["10", "2"])
    #expect(restored.pairs(.membersRemoved).isEmpty && restored.pairs(.cluster).isEmpty)
    #expect(restored.get(.meta, "term".bytes) == [0, 0, 0, 0, 0, 0, 0, 1])
    #expect(restored.get(.meta, "confState".bytes) == "{\"voters\":[2,16],\"auto_leave\":false}".bytes)
    restored.close()
  }
}
