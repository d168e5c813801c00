import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdBackup

/// Member 1 writes `c/own/s`. Times are in days, and the retention is 7 unless a test names another.
@Suite struct RetentionTests {
  private let home: TemporaryDirectory = TemporaryDirectory()
  private let target: MemoryTarget = MemoryTarget()

  private func day(_ number: Int64) -> BackupTime { BackupTime(milliseconds: number * 86_400_000) }
  private func has(_ folder: String) -> Bool { target.files.keys.contains { $0.hasPrefix("c/\(folder)/") } }

  /// Adds a snapshot and the change file before it.
  private func add(
    _ folder: String, by member: UInt64 = 1, index: UInt64, on time: Int64, retention: Int64? = 7,
    timeline: UInt64 = 1
  ) {
    var writer = AppliedLogWriter(metadata: WALMetadata(nodeID: member, clusterID: 2))
    writer.add(Entry(term: 1, index: index))
    let names: [String?] = [
      BackupLabel(system: RandomID(1), timeline: RandomID(timeline)).name,
      BackupFile.snapshot(at: index, revision: 1, taken: day(time)).name,
      BackupFile.entries(index...index, revision: 1, from: day(time), through: day(time)).name,
      retention.map { RetentionRecord(member: member, milliseconds: day($0).milliseconds).name },
    ]
    for case let name? in names { target.files["c/\(folder)/\(name)"] = Bytes(writer.bytes) }
  }

  private func checkpoint(_ folder: String, _ time: BackupTime) {
    target.files["c/\(folder)/\(BackupCheckpoint(index: 1, revision: 1, time: time).name)"] = []
  }

  /// Two passes, an hour apart.
  private func clean(
    _ folder: String = "own/s", by member: UInt64 = 1, on time: Int64, between: () -> Void = {}
  ) {
    let cleaner = BackupCleaner(
      target, SystemDisk(), spool: home.path, metadata: WALMetadata(nodeID: member, clusterID: 2), log: .silent,
      stop: AtomicFlag())
    cleaner.clean("c/" + folder, keepingSince: day(time - 7), now: day(time))
    between()
    cleaner.clean(
      "c/" + folder, keepingSince: day(time - 7) + .seconds(3_600), now: day(time) + .seconds(3_600))
  }

  @Test(arguments: ["own/earlier", "former/s"])
  func `a folder expires once its successor covers the whole retention period`(folder: String) {
    add(folder, index: 1, on: 1)
    add("own/s", index: 2, on: 3)
    clean(on: 9)
    #expect(has(folder))
    clean(on: 10)
    #expect(!has(folder) && has("own/s"))
  }

  @Test func `a start time that was reused under a new name does not indicate a clone`() {
    add("former/" + day(0).name, index: 1, on: 1)
    for time in [Int64(2), 20] { add("own/" + day(0).name, index: UInt64(time), on: time) }
    clean("own/" + day(0).name, on: 20)
    #expect(!has("former"))
  }

  @Test func `folders expire although the name changes every day`() {
    for time in Int64(1)...9 { add("host\(time)/s", index: UInt64(time), on: time) }
    add("own/s", index: 10, on: 10)
    clean(on: 10)
    #expect((1...9).filter { !has("host\($0)") } == [1, 2])
  }

  @Test func `a stopped member's folder stays for the longer retention, or forever if that is unknown`() {
    add("shorter/s", by: 2, index: 1, on: 1, retention: 1)
    add("longer/s", by: 3, index: 1, on: 1, retention: 30)
    add("forever/s", by: 4, index: 1, on: 1, retention: 0)
    add("unknown/s", by: 5, index: 1, on: 1, retention: nil)
    add("former/s", index: 1, on: 1, retention: nil)
    add("own/s", index: 2, on: 2)
    for (time, count) in [(Int64(7), 5), (30, 3), (32, 2)] {
      let names = ["forever", "unknown", "longer", "shorter", "former"]
      clean(on: time)
      #expect(names.filter(has) == Array(names.prefix(count)), "day \(time)")
    }
  }

  @Test func `a raised retention also protects the folders of that member's former names`() {
    add("former/s", by: 2, index: 1, on: 1)
    add("other/s", by: 2, index: 2, on: 2, retention: 30)
    add("own/s", index: 3, on: 3)
    clean(on: 20)
    #expect(has("former"))
  }

  @Test func `other timelines, newer entries and clones stay`() {
    add("timeline/s", index: 1, on: 1, timeline: 2)
    add("ahead/s", by: 2, index: 99, on: 1)
    for time in Int64(1)...3 { add("clone/s", index: UInt64(time), on: time) }
    for time in [Int64(2), 50] { add("own/s", index: UInt64(time + 5), on: time) }
    let before = target.files.filter { !$0.key.hasPrefix("c/own") }
    clean(on: 50)
    #expect(target.files.filter { !$0.key.hasPrefix("c/own") } == before)
  }

  @Test func `a clock that jumps ahead removes nothing of other members`() {
    add("idle/s", by: 2, index: 1, on: 1)
    add("stopped/s", by: 3, index: 1, on: 1)
    add("own/s", index: 1, on: 2)
    clean(on: 400) { checkpoint("idle/s", day(3)) }
    #expect(has("idle") && has("stopped"))
  }

  @Test(arguments: [Int64(1), 2])
  func `two cleaners that see each other as stopped leave a copy`(time: Int64) {
    add("own/s", index: 1, on: 1)
    add("other/s", by: 2, index: 1, on: time)
    let listed = target.files
    clean(on: 50)
    let isOtherKept = has("other")
    target.files = listed
    clean("other/s", by: 2, on: 50)
    #expect(isOtherKept || has("own"))
  }

  @Test(arguments: 1...3) func `an interrupted removal is finished later`(removals: Int) {
    add("other/s", by: 2, index: 1, on: 1)
    add("own/s", index: 2, on: 2)
    var left = removals
    target.beforeRemoval = { () throws(BackupError) in
      if left == 0 { throw BackupError("unreachable") }
      left -= 1
    }
    clean(on: 20)
    #expect(has("other"))
    left = .max
    clean(on: 20)
    #expect(!has("other"))
  }
}
