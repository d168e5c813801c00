import EtcdBackend
import EtcdBase
import EtcdDiagnosis
import EtcdDisk
import EtcdPlatform
import EtcdWire
import Testing

@testable import EtcdBackup

private func seconds(_ count: Int64) -> BackupTime { BackupTime(milliseconds: count * 1_000) }

/// A member with a snapshot at entry 1, and the entries 2, 3 and 4 in a file each.
@Suite struct BackupCheckTests {
  private let home: TemporaryDirectory = TemporaryDirectory()
  private let target: MemoryTarget = MemoryTarget()
  private let spool: BackupSpool
  private var uploader: BackupUploader!

  init() throws {
    spool = try BackupSpool(
      SystemDisk(), in: home.path, metadata: WALMetadata(nodeID: 1, clusterID: 2), now: 0)
    uploader = restarted()
    _ = try save(1, at: 1)
    for index in UInt64(2)...4 {
      try spool.add(batch([(index...index, Int64(index))]))
      _ = try spool.close()
    }
    let progress: BackupProgress = try uploader.pass(now: seconds(5))
    try #require(progress.last == 4 && progress.problem == nil && !progress.needsSnapshot)
  }

  private func restarted() -> BackupUploader {
    BackupUploader(
      target, interval: .seconds(1_000_000), SystemDisk(), spool: spool.directory, folder: "c/m", log: .silent,
      stop: AtomicFlag())
  }

  private func save(_ index: UInt64, at time: Int64) throws -> BackupProgress {
    try uploader.save(
      .snapshot(at: index, revision: 1, taken: seconds(time)), MemoryBackend().frozenView(),
      v2: V2TreeCopy(keyCount: 0, tree: "{}".bytes), now: seconds(time))
  }

  /// The snapshot, then the files of entries.
  private var paths: [String] { target.files.keys.filter { !$0.hasSuffix(".checkpoint") }.sorted() }

  @Test(arguments: [(0, 0), (1, 1), (2, 2)] as [(Int, UInt64)], [false, true])
  func `a lost or truncated file shortens what is reported, until a new snapshot`(
    loss: (file: Int, last: UInt64), isTruncated: Bool
  ) throws {
    target.files[paths[loss.file]] = isTruncated ? target.files[paths[loss.file]]?.dropLast(40) : nil
    let progress: BackupProgress = try uploader.pass(now: seconds(20))
    #expect(progress.last == loss.last && progress.problem != nil && progress.needsSnapshot)
    let after: BackupProgress = try save(4, at: 21)
    #expect(after.last == 4 && after.problem == nil && !after.needsSnapshot)
  }

  /// Adds the file of the next entry between two pieces of a snapshot, and returns what each of those passes reports.
  private func interrupting(_ uploader: BackupUploader, _ body: () throws -> BackupProgress) throws -> [UInt64?]
  {
    var reported: [UInt64?] = []
    uploader.betweenPieces = { [spool, target, unowned uploader] in
      let index = spool.last + 1
      #expect(throws: Never.self) {
        try spool.add(batch([(index...index, Int64(index))]))
        let file = try #require(try spool.close())
        reported.append(try uploader.passBetweenPieces(now: seconds(Int64(index) * 100))?.last)
        #expect(target.files.keys.contains { $0.hasSuffix(file.name) })
      }
    }
    defer { uploader.betweenPieces = {} }
    let progress = try body()
    #expect(progress.last == spool.last && progress.problem == nil && !progress.needsSnapshot)
    return reported
  }

  @Test func `entries stay restorable while a snapshot is written and read back`() throws {
    let reported = try interrupting(uploader) { try save(4, at: 20) }
    #expect(reported.count > 2 && reported == (5...spool.last).map { $0 })
  }

  @Test func `a snapshot restores nothing until it has been read back`() throws {
    target.files[paths[0]] = nil
    #expect(try uploader.pass(now: seconds(20)).last == 0)
    let reported = try interrupting(uploader) { try save(4, at: 21) }
    #expect(Set(reported) == [0])
  }

  @Test func `entries are copied but not reported while a restarted member verifies its snapshot`() throws {
    let uploader = restarted()
    let reported = try interrupting(uploader) { try uploader.pass(now: seconds(20)) }
    #expect(reported == [nil])
  }

  @Test func `decay is found after a restart, and after a day`() throws {
    target.files[paths[0]]?[100] ^= 1
    #expect(try uploader.pass(now: seconds(20)).last == 4)
    #expect(try restarted().pass(now: seconds(20)).last == 0)
    #expect(try uploader.pass(now: seconds(20) + Limits.Backup.rereadTime).last == 0)
  }

  @Test func `checkpoints advance the time, and old ones are removed`() throws {
    for time in stride(from: Int64(100), through: 2_000, by: 100) {
      uploader.add(BackupCheckpoint(index: 4, revision: 4, time: seconds(time)), nil)
      #expect(try uploader.pass(now: seconds(time)).through == seconds(time))
    }
    #expect(target.files.count - paths.count == 7)
  }

  @Test func `entries that never reached the spool get no checkpoint, but a snapshot`() throws {
    uploader.add(BackupCheckpoint(index: 9, revision: 9, time: seconds(1_000)), nil)
    let progress: BackupProgress = try uploader.pass(now: seconds(1_000))
    #expect(progress.through == seconds(4) && progress.needsSnapshot && target.files.count == paths.count)
  }
}

@Suite struct BackupStatusTests {
  private let now: Instant = Instant(nanoseconds: 0)

  private func checked(last: UInt64) -> BackupProgress {
    var progress: BackupProgress = BackupProgress()
    (progress.last, progress.through, progress.isChecked) = (last, seconds(1), true)
    progress.needsSnapshot = last == 0
    return progress
  }

  @Test func `only a check that finds every applied entry, with a leader, advances the time`() {
    var status: BackupStatus = BackupStatus()
    func restorable(last: UInt64, applied: UInt64, at time: Int64?) -> BackupTime? {
      _ = status.update(
        checked(last: last), applied: applied, wall: time.map { seconds($0).nanoseconds }, now: now)
      return status.restorable
    }
    #expect(restorable(last: 0, applied: 5, at: 10) == nil)
    #expect(restorable(last: 5, applied: 5, at: 20) == seconds(20))
    #expect(restorable(last: 5, applied: 5, at: nil) == seconds(20))
    #expect(restorable(last: 5, applied: 6, at: 40) == seconds(20))
    #expect(restorable(last: 4, applied: 6, at: 50) == seconds(1))
  }

  @Test func `a failure lasts until something can be restored, and few become events`() {
    var status: BackupStatus = BackupStatus()
    var events: [String] = []
    for _ in 0..<10 {
      events += [status.failed(BackupError("full"), now: now)?.event].compactMap(\.self)
      #expect(status.update(checked(last: 0), applied: 5, wall: 0, now: now) == nil)
      #expect(status.facts.failure == "full")
      events += [status.update(checked(last: 5), applied: 5, wall: 0, now: now)?.event].compactMap(\.self)
      #expect(status.facts.failure == nil)
    }
    #expect(events.count == 2 * Limits.Backup.failureEvents)
  }
}
