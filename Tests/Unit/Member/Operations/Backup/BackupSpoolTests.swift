import EtcdBase
import EtcdDisk
import EtcdTimes
import EtcdWAL
import EtcdWire
import Foundation
import Testing

@testable import EtcdBackup

/// A directory that is removed at the end of a test.
final class TemporaryDirectory {
  let path = FileManager.default.temporaryDirectory.appendingPathComponent(UUID().uuidString).path
  init() { try? FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }
  deinit { try? FileManager.default.removeItem(atPath: path) }
}

private let second: Int64 = 1_000_000_000

/// Entries that were applied together, `wall` seconds after 1970.
func batch(_ groups: [(ClosedRange<UInt64>, wall: Int64)], isCurrent: Bool = true) -> BackupBatch {
  var batch = BackupBatch()
  for (indices, wall) in groups {
    for index in indices { batch.add(Entry(term: 1, index: index, data: "entry \(index)".bytes)) }
    let before: UInt64 = indices.lowerBound - 1
    let proof = CommitTimes.Point(index: before, revision: Int64(before), time: wall * second)
    batch.groups.append(
      .init(
        end: batch.entries.count, mark: AppliedMark(wall: wall * second, revision: Int64(indices.upperBound)),
        proof: isCurrent ? proof : nil))
  }
  return batch
}

@Suite struct BackupSpoolTests {
  private let home = TemporaryDirectory()
  private let disk = SystemDisk()

  private func spool(now: Int64 = 1) throws -> BackupSpool {
    try BackupSpool(
      disk, in: home.path + "/backup", metadata: WALMetadata(nodeID: 1, clusterID: 2),
      now: now * second)
  }

  private func content(_ spool: BackupSpool, _ file: BackupFile) throws -> [(index: UInt64, wall: Int64)] {
    let reader = AppliedLogReader(try disk.open(spool.directory + "/" + file.name, .read))
    var found: [(UInt64, Int64)] = []
    var wall: Int64 = 0
    while let record = try reader.next() {
      switch record {
      case .mark(let mark): wall = mark.wall / second
      case .entry(let entry): found.append((entry.index, wall))
      }
    }
    #expect(!reader.isTorn)
    return found
  }

  @Test func `entries are written with their times, and files cover the time between them`() throws {
    let spool = try spool()
    try spool.add(batch([(1...3, 10), (4...4, 12)]))
    let first = try #require(try spool.close(at: 15 * second))
    try spool.add(batch([(5...6, 30)]))
    let next = try #require(try spool.close(at: 31 * second))
    #expect(try spool.close() == nil)
    #expect((first.first, first.last, first.revision) == (1, 4, 4))
    // Behind a gap the member may still have been catching up.
    #expect(first.from == first.through && first.through.milliseconds == 15_000)
    #expect(next.from == first.through && next.through.milliseconds == 31_000)
    let found = try content(spool, first)
    #expect(found.map(\.index) == [1, 2, 3, 4] && found.map(\.wall) == [10, 10, 10, 12])
  }

  @Test func `every changed byte is found`() throws {
    let spool = try spool()
    try spool.add(batch([(1...3, 10), (4...4, 12)]))
    let file = try #require(try spool.close(at: 15 * second))
    let source = try disk.open(spool.directory + "/" + file.name, .write)
    try file.checkLog(source)
    let content = try Data(contentsOf: URL(fileURLWithPath: source.path))
    for (place, byte) in content.enumerated() {
      for bit in 0..<8 {
        try source.write([byte ^ 1 << bit], at: place)
        #expect(throws: (any Error).self, "bit \(bit) of byte \(place)") { try file.checkLog(source) }
      }
      try source.write([byte], at: place)
    }
    try file.checkLog(source)
  }

  @Test func `a killed process continues where it stopped, and does not backdate what comes again`() throws {
    var spool: BackupSpool? = try spool()
    try spool?.add(batch([(1...3, 10), (4...4, 12)]))
    let directory = try #require(spool?.directory)
    spool = nil
    // A torn record at the end.
    let open = try disk.open(directory + "/open.part", .write)
    try open.write(Bytes(repeating: 7, count: 5), at: try open.size())
    open.close()

    let next = try self.spool(now: 100)
    #expect(next.directory == directory && next.last == 4)
    let recovered = try BackupSpool.closed(disk, in: directory)
    #expect(recovered.map(\.last) == [4])
    #expect(try content(next, recovered[0]).map(\.wall) == [10, 10, 10, 12])
    try next.add(batch([(2...8, 100)], isCurrent: false))
    let file = try #require(try next.close())
    let found = try content(next, file)
    #expect(found.map(\.index) == [5, 6, 7, 8] && found.map(\.wall) == [100, 100, 100, 100])
  }

  @Test func `missing entries begin another file, and a clock that goes back changes no order`() throws {
    let spool = try spool()
    try spool.add(batch([(1...3, 10)]))
    try spool.add(batch([(7...8, 5)]))
    _ = try spool.close()
    let files = try BackupSpool.closed(disk, in: spool.directory)
    #expect(files.map(\.first) == [1, 7])
    #expect(try content(spool, files[1]).map(\.wall) == [10, 10])
  }

  /// The lowest and the highest entry of a time, or only the entry if it is certain.
  private func state(at seconds: Int64, _ spool: BackupSpool) throws -> [UInt64?] {
    _ = try spool.close()
    let (target, files) = (MemoryTarget(), try BackupSpool.closed(disk, in: spool.directory))
    for file in files {
      target.files["s/" + file.name] = try disk.contents(of: spool.directory + "/" + file.name)
    }
    let time: Int64 = seconds * second
    let recorded = try RecordedTimes(
      BackupChain(path: "s", files), during: time...time, BackupReader(target), scratch: home.path)
    let found = try #require(recorded.times.estimate(at: time))
    return found.isCertain ? [found.lowest.index] : [found.lowest.index, found.highest?.index]
  }

  @Test func `an idle period stays certain through a restart, and the downtime does not`() throws {
    let first = try spool()
    try first.add(batch([(1...3, 10)]))
    _ = try first.close()
    first.noteCurrent(.init(index: 3, revision: 3, time: 50 * second))
    let next = try spool()
    try next.add(batch([(1...6, 100)], isCurrent: false))
    try next.add(batch([(7...7, 110)]))
    #expect(try [40, 60, 105, 200].map { try state(at: $0, next) } == [[3], [3, 6], [6], [7, nil]])
  }

  @Test func `times that a clock shows twice are uncertain`() throws {
    let spool = try spool()
    try spool.add(batch([(1...3, 10), (4...4, 600), (5...5, 20), (6...6, 40), (7...7, 700), (8...8, 800)]))
    #expect(try [30, 750].map { try state(at: $0, spool) } == [[3, 5], [7]])
  }
}
