import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdWAL
import EtcdWire
import Glibc
import Testing

/// A log with the entries 1 to 40, each synced on its own. Records that were durable and are gone must not pass for a torn end.
struct WALLossTests {
  private let disk: MemoryDisk = MemoryDisk()
  private let directory: String = "/data/wal"
  private var path: String { directory + "/0000000000000000-0000000000000000.wal" }
  private var options: WALOptions = smallFiles(128 * 1_024)
  private let wal: WAL

  init() throws {
    options.marksSyncs = true
    wal = try WAL.create(disk, in: directory, metadata: metadataA, options: options)
    for index in 1...40 as ClosedRange<UInt64> { _ = try wal.append([large(index)]) }
  }

  private func large(_ index: UInt64) -> Entry { entry(index, String(repeating: "x", count: 600)) }

  private func zero(_ range: Range<Int>) throws {
    let file: any DiskFile = try disk.open(path, .write)
    defer { file.close() }
    try file.write(Bytes(repeating: 0, count: range.count), at: range.lowerBound)
  }

  private func open(reaching index: UInt64? = 0) throws(WALError) -> WALContents {
    try WAL.open(disk, in: directory, at: WALSnapshot(), reaching: index, options: options).1
  }

  private func isLoss(_ work: () throws -> Void) -> Bool {
    do { try work() } catch WALError.damaged(.lostRecords, _, _) { return true } catch {}
    return false
  }

  @Test func `a log with records of its fsyncs reads as any other`() throws {
    #expect(try WAL.scrub(disk, in: directory, from: 0, to: wal.end).bytes > 40 * 600)
    try wal.close()
    #expect(try open(reaching: 40).entries == (1...40).map(large))
  }

  @Test func `a scrub finds a zeroed end, because it is told where the log ends`() throws {
    try zero(16_384..<65_536)
    #expect(isLoss { _ = try WAL.scrub(disk, in: directory, from: 0, to: wal.end) })
  }

  @Test func `later writes prove that a zeroed page was durable, and the file is left as it is`() throws {
    try wal.close()
    try zero(8_192..<12_288)
    let before: Bytes = disk.bytes(of: path)
    #expect(isLoss { _ = try open() })
    #expect(disk.bytes(of: path) == before)
    #expect(try open(reaching: nil).brokenCopy != nil)
  }

  @Test func `an entry that was applied proves a truncation`() throws {
    try wal.close()
    try zero(16_384..<65_536)
    #expect(isLoss { _ = try open(reaching: 40) })
  }

  @Test func `a hole in the last write is a torn end, although valid records follow it`() throws {
    _ = try wal.append((41...80).map(large), state: HardState(term: 1, vote: 0, commit: 80))
    try wal.close()
    try zero(32_768..<36_864)
    #expect((40..<80).contains(try open(reaching: 40).entries.count))
  }

  @Test func `no power cut is taken for a loss`() throws {
    var random: SeededRandom = SeededRandom(seed: 11)
    for first in stride(from: 41 as UInt64, to: 121, by: 8) {
      _ = try wal.append([], state: HardState(term: 1, vote: 1, commit: first - 1))
      _ = try wal.append((first..<first + 8).map(large))
    }
    _ = try wal.append([], state: HardState(term: 1, vote: 1, commit: 120))
    // The write succeeds, and the power fails before its fsync.
    disk.changesLeft = 1
    #expect(throws: WALError.self) { try wal.append((121...150).map(large)) }
    var counts: Set<Int> = []
    for _ in 0..<30 {
      let cut: MemoryDisk = disk.afterPowerCut(&random)
      counts.insert(
        try WAL.open(cut, in: directory, at: WALSnapshot(), reaching: 120, options: options).1.entries.count)
    }
    #expect(counts.count > 1, "the last write was never torn")
  }
}
