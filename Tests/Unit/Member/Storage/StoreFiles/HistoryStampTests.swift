import EtcdBase
import Testing

@testable import EtcdBackend
@testable import EtcdStoreFiles

/// The history in a snapshot file.
struct HistoryStampTests {
  private let folder: TemporaryFolder = TemporaryFolder()
  /// As long as a history can be.
  private let history: History = History(
    system: RandomID(1), timeline: RandomID(2), origin: .restored,
    ancestors: Array(
      repeating: .init(timeline: RandomID(.max), revision: .max), count: Limits.History.ancestors),
    firstRevision: .max, beganSeconds: .max)

  private func saved(_ name: String, _ history: History?) throws -> SnapshotFile {
    let store = try openStore(folder.file(name + ".db"))
    defer { store.close() }
    store.appendRow(Revision(main: 2), isTombstone: false, record: "a".bytes)
    store.commitAndWait()
    try SnapshotWriter(ExportSource(store.frozenView(), v2: nil, history: history))
      .write(to: folder.file(name), withDigest: true)
    return try SnapshotFile(path: folder.file(name))
  }

  @Test func `it is read back, and does not change the status of the file`() throws {
    let (stamped, plain): (SnapshotFile, SnapshotFile) = (
      try saved("stamped", history), try saved("plain", nil)
    )
    try stamped.checkDigest()
    #expect(stamped.history == history && plain.history == nil)
    #expect(try stamped.status() == plain.status())
  }

  @Test func `a restored store does not have it`() throws {
    try saved("stamped", history).restore(to: folder.file("restored"), consistentIndex: 1)
    #expect(try SnapshotFile(path: folder.file("restored")).history == nil)
  }

  @Test func `it is not trusted after a change of the image or of the stamp`() throws {
    _ = try saved("stamped", history)
    let original: Bytes = try folder.read("stamped")
    var (committed, damaged): (Bytes, Bytes) = (original, original)
    var meta: BoltMeta = try BoltReader(BoltFile(copying: original)).meta
    meta.transaction += 2
    committed.replaceSubrange(0..<4096, with: meta.page(number: 0))
    damaged[try #require(original.firstRange(of: history.timeline.hex.bytes)).lowerBound] = UInt8(ascii: "1")
    #expect(try SnapshotFile(path: folder.write(committed, "committed")).history == nil)
    #expect(try SnapshotFile(path: folder.write(damaged, "damaged")).history == nil)
  }
}
