import EtcdBase
import Foundation
import Glibc
import Testing

@testable import EtcdBackend
@testable import EtcdLMDB
@testable import EtcdStoreFiles

@Suite(.enabled(if: Original.isInstalled, "etcd and etcdctl of the original are not installed"))
struct ExchangeOriginalTests {
  private struct Status: Decodable {
    var hash: UInt32
    var revision: Int64
    var totalKey: Int
    var totalSize: Int64
  }

  @Test func `the original's etcdctl finds no fault in our file, says of it what we say, and restores it`()
    throws
  {
    let folder = TemporaryFolder()
    let store = try LMDBBackend(
      of: ImportedStore(image: folder.write(GoSnapshot.bytes, "go"), path: folder.file("db"))
    ) {}
    for main in 15...6_000 {
      let record = Bytes(repeating: 0x2A, count: main % 500 == 0 ? 9_000 : main % 200)
      // A record the original can decode: key "k", then this value.
      let encoded: Bytes = [0x0A, 1, 0x6B, 0x10, 15, 0x18, 15, 0x20, 1, 0x2A] + varint(record.count) + record
      store.appendRow(Revision(main: Int64(main)), isTombstone: false, record: encoded)
    }
    store.commitAndWait()
    try SnapshotWriter(store.frozenView()).write(to: folder.file("snapshot"), withDigest: true)
    let ours = try SnapshotFile(path: folder.file("snapshot")).status()
    store.close()

    let answer = try Original.etcdctl(["snapshot", "status", folder.file("snapshot"), "-w", "json"])
    let theirs = try JSONDecoder().decode(Status.self, from: Data(answer.output.utf8))
    #expect(theirs.hash == ours.hash)
    #expect(theirs.revision == ours.revision)
    #expect(theirs.totalKey == ours.totalKeys)
    #expect(theirs.totalSize == ours.totalBytes)
    let restored = try Original.etcdctl([
      "snapshot", "restore", folder.file("snapshot"), "--data-dir", folder.file("data"), "--name", "m1",
      "--initial-cluster", "m1=http://127.0.0.1:1", "--initial-advertise-peer-urls", "http://127.0.0.1:1",
    ])
    #expect(restored.code == 0, "\(restored.output)")
    let taken = try openStore(folder.file("data/member/snap/db"))
    #expect(rows(of: taken).count == 17 + 5_986)
    #expect(taken.consistentIndex == 1)
    taken.close()
  }

  @Test func `a killed member's data is taken over, and the original starts again from what we export`() throws
  {
    let folder = TemporaryFolder()
    let member = try Original.Member(folder.file("data"))
    for number in 0..<12 { try member.ctl("put", "key\(number)", "value\(number)") }
    try member.ctl("del", "key3")
    try member.ctl("lease", "grant", "600")
    // The original commits its store for a snapshot.
    try member.ctl("snapshot", "save", folder.file("unused"))
    let hash = try #require(try hashKV(member))
    member.kill()

    let path = folder.file("data/member/snap/db")
    let store = try openStore(path)
    #expect(rows(of: store).count == 13)
    #expect(store.pairs(.lease).count == 1)
    #expect(store.consistentIndex > 12)
    try SnapshotWriter(store.frozenView()).write(to: folder.file("export"), withDigest: false)
    store.close()

    #expect(rename(folder.file("export"), path) == 0)
    let again = try Original.Member(folder.file("data"))
    #expect(try again.ctl("get", "key7", "--print-value-only") == "value7\n")
    #expect(try again.ctl("get", "key3") == "")
    #expect(try hashKV(again) == hash)
    again.kill()
  }

  private func hashKV(_ member: Original.Member) throws -> Substring? {
    let fields = try member.ctl("endpoint", "hashkv").split(separator: ",")
    return fields.count == 2 ? fields[1] : nil
  }

  private func varint(_ value: Int) -> Bytes {
    value < 128 ? [UInt8(value)] : [UInt8(value & 127 | 128)] + varint(value >> 7)
  }
}
