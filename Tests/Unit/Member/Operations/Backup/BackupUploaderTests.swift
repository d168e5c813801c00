import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWire
import Testing

@testable import EtcdBackup

/// A target in memory, which can fail.
final class MemoryTarget: BackupTarget {
  let text = "memory"
  var files: [String: Bytes] = [:]
  var failure: BackupError?
  /// Changes what is written.
  var damages = false
  private(set) var writes = 0
  /// Called before a file is removed.
  var beforeRemoval: () throws(BackupError) -> Void = {}
  /// Called when a scan has its result.
  var afterScan: (inout [BackupObject]) -> Void = { _ in }

  private func work() throws(BackupError) { if let failure { throw failure } }

  func scan(_ folder: String) throws(BackupError) -> [BackupObject] {
    try work()
    var found: [BackupObject] = files.filter { $0.key.hasPrefix(folder) }.map {
      BackupObject(path: $0.key, bytes: Int64($0.value.count))
    }
    afterScan(&found)
    return found
  }
  func write(_ path: String, _ next: () throws(BackupError) -> Bytes?) throws(BackupError) {
    try work()
    var content = Bytes()
    while let piece = try next() { content += piece }
    if damages { content[content.count / 2] ^= 1 }
    files[path] = content
    writes += 1
  }
  func read(_ path: String, _ receive: (ByteSpan) throws(BackupError) -> Void) throws(BackupError) {
    try work()
    guard let content = files[path] else { throw BackupError("no \(path)") }
    try content.withSpan { piece throws(BackupError) in
      try receive(piece)
    }
  }
  func remove(_ path: String) throws(BackupError) {
    try beforeRemoval()
    files[path] = nil
  }
  func discardUnfinished(in folder: String) {}
}

@Suite struct BackupUploaderTests {
  private let home = TemporaryDirectory()
  private let disk = SystemDisk()
  private let target = MemoryTarget()
  private let spool: BackupSpool

  init() throws {
    spool = try BackupSpool(
      disk, in: home.path + "/backup", metadata: WALMetadata(nodeID: 1, clusterID: 2),
      now: 0)
  }

  private func uploader(_ spool: BackupSpool? = nil) -> BackupUploader {
    BackupUploader(
      target, interval: .seconds(3_600), disk,
      spool: (spool ?? self.spool).directory,
      folder: "c/m", log: .silent, stop: AtomicFlag())
  }

  private func add(_ indices: ClosedRange<UInt64>, wall: Int64) throws {
    try spool.add(batch([(indices, wall)]))
    _ = try spool.close()
  }

  private func seconds(_ count: Int64) -> BackupTime { BackupTime(milliseconds: count * 1_000) }

  private func save(_ index: UInt64, at time: Int64, _ uploader: BackupUploader) throws -> BackupProgress {
    let backend = MemoryBackend()
    backend.consistentIndex = index
    backend.commitAndWait()
    defer {
      BackupCleaner(
        target, disk, spool: spool.directory, metadata: WALMetadata(nodeID: 1, clusterID: 2), log: .silent,
        stop: AtomicFlag()
      )
      .clean(uploader.path ?? "", keepingSince: seconds(time - 100), now: seconds(time))
    }
    return try uploader.save(
      .snapshot(at: index, revision: 1, taken: seconds(time)), backend.frozenView(),
      v2: V2TreeCopy(keyCount: 0, tree: "{}".bytes), now: seconds(time))
  }

  @Test func `a target that was away gets everything, once`() throws {
    let uploader = uploader()
    target.failure = BackupError("away")
    for number in UInt64(1)...4 {
      try add(number...number, wall: Int64(number))
      #expect(throws: BackupError("away")) { try uploader.copyEntries(now: seconds(5)) }
    }
    target.failure = nil
    let progress = try uploader.copyEntries(now: seconds(5))
    #expect(target.files.count == 4 && progress.needsSnapshot && progress.last == 0)
    // The newest file stays for the next start.
    #expect(try BackupSpool.closed(disk, in: spool.directory).map(\.last) == [4])
    _ = try self.uploader().copyEntries(now: seconds(5))
    #expect(target.writes == 4)
  }

  @Test func `with a snapshot everything counts as saved, and old files go`() throws {
    let uploader = uploader()
    try add(1...5, wall: 10)
    _ = try uploader.copyEntries(now: seconds(10))
    #expect(try save(5, at: 11, uploader).last == 5)
    try add(6...9, wall: 20)
    let progress = try uploader.copyEntries(now: seconds(20))
    #expect(progress.last == 9 && !progress.needsSnapshot && progress.through == seconds(20))
    _ = try save(9, at: 21, uploader)
    #expect(target.files.count == 4)
    _ = try save(9, at: 200, uploader)
    let left = BackupChain.chains(of: target.files.keys)
    #expect(left.count == 1 && left[0].entries.isEmpty)
  }

  @Test func `a snapshot that keeps failing is not uploaded at every request`() throws {
    let uploader = uploader()
    target.damages = true
    for _ in 1...10 { #expect(throws: BackupError.self) { try save(5, at: 11, uploader) } }
    #expect(target.writes < 10)
  }

  @Test func `what the target returns differently is no backup`() throws {
    let uploader = uploader()
    try add(1...5, wall: 10)
    target.damages = true
    #expect(throws: BackupError.self) { try uploader.copyEntries(now: seconds(10)) }
    #expect(target.files.isEmpty)
    target.damages = false
    _ = try uploader.copyEntries(now: seconds(10))
    #expect(target.files.count == 1)
  }

  @Test func `a data directory that was put back from a copy continues in another folder`() throws {
    try add(1...5, wall: 10)
    _ = try uploader().copyEntries(now: seconds(10))
    let later = BackupFile.entries(6...9, revision: 9, from: seconds(10), through: seconds(20))
    let folder = try #require(BackupChain.chains(of: target.files.keys).first?.path)
    target.files["\(folder)/\(later.name)"] = [1]
    #expect(try uploader().copyEntries(now: seconds(30)).needsSnapshot)
    #expect(BackupChain.chains(of: target.files.keys).count == 2)
    // And stays there.
    _ = try uploader().copyEntries(now: seconds(40))
    #expect(BackupChain.chains(of: target.files.keys).count == 2)
  }
}
