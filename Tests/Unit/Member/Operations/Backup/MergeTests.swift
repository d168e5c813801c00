import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdTimes
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdBackup

private func at(_ seconds: Int64) -> BackupTime { BackupTime(milliseconds: seconds * 1_000) }

@Suite struct MergeTests {
  private let home: TemporaryDirectory = TemporaryDirectory()
  private let target: MemoryTarget = MemoryTarget()
  private let metadata: WALMetadata = WALMetadata(nodeID: 1, clusterID: 2)
  private let folder: String = "c/m/s"

  /// Entry N is applied at second 10 N, and has a file of its own. The member's clock is `offset` seconds ahead.
  private func add(
    _ indices: ClosedRange<UInt64>, snapshots: [UInt64], in folder: String = "c/m/s", offset: Int64 = 0
  ) {
    for index in indices {
      let time: BackupTime = at(Int64(index) * 10 + offset)
      var writer: AppliedLogWriter = AppliedLogWriter(metadata: metadata)
      writer.add(AppliedMark(wall: time.nanoseconds, revision: Int64(index)))
      writer.add(Entry(term: 1, index: index, data: "entry \(index)".bytes))
      let file: BackupFile = .entries(
        index...index, revision: Int64(index), from: time - .seconds(10), through: time)
      target.files["\(folder)/\(file.name)"] = Bytes(writer.bytes)
    }
    for index in snapshots {
      let file: BackupFile = .snapshot(at: index, revision: Int64(index), taken: at(Int64(index) * 10 + offset))
      target.files["\(folder)/\(file.name)"] = [0]
    }
  }

  private func clean(_ folder: String = "c/m/s", keepingSince oldest: BackupTime? = nil) {
    BackupCleaner(target, SystemDisk(), spool: home.path, metadata: metadata, log: .silent, stop: AtomicFlag())
      .clean(folder, keepingSince: oldest, now: at(0))
  }

  private func planner(_ time: BackupTime) throws -> RestorePlanner {
    let timeline = BackupTimeline(chains: BackupChain.chains(of: target.files.keys))
    return try RestorePlanner(.time(time.nanoseconds), in: timeline, BackupReader(target), scratch: home.path)
  }

  private var chain: BackupChain { BackupChain.chains(of: target.files.keys)[0] }
  private var ranges: [ClosedRange<UInt64>] { (chain.entries + chain.superseded).map { $0.first...$0.last } }

  /// The entries that a reader gets for these files.
  private func read(_ files: [BackupFile]) throws -> [UInt64] {
    let reader: BackupReader = BackupReader(target)
    var indices: [UInt64] = []
    for file in files {
      guard let found: BackupFile = try reader.fetch(file, in: folder, to: home.path + "/f") else { continue }
      var wall: Int64 = 0
      try found.checkLog(SystemDisk().open(home.path + "/f", .read)) { record in
        switch record {
        case .mark(let mark): wall = mark.wall
        case .entry(let entry):
          if wall == at(Int64(entry.index) * 10).nanoseconds { indices.append(entry.index) }
        }
      }
    }
    return indices
  }

  @Test func `an entry that an earlier release has backdated after a crash is not taken as committed`() throws {
    add(1...2, snapshots: [0])
    let start = InternalRaftRequest(
      body: .clusterMemberAttrSet(.init(memberAttributes: MemberAttributes(name: "m"))))
    var writer = AppliedLogWriter(metadata: metadata)
    writer.add(AppliedMark(wall: at(20).nanoseconds, revision: 3))
    writer.add(Entry(term: 1, index: 3, data: "entry 3".bytes))
    writer.add(AppliedMark(wall: at(90).nanoseconds, revision: 3))
    writer.add(Entry(term: 2, index: 4, data: start.encoded()))
    let file = BackupFile.entries(3...4, revision: 3, from: at(20), through: at(100))
    target.files["\(folder)/\(file.name)"] = Bytes(writer.bytes)
    let time = at(50).nanoseconds
    let recorded = try RecordedTimes(chain, during: time...time, BackupReader(target), scratch: home.path)
    let found = try #require(recorded.times.estimate(at: time))
    #expect(found.lowest.index == 2 && !found.isCertain)
  }

  @Test func `files between two snapshots become one, and newer ones stay`() throws {
    add(1...10, snapshots: [0, 4, 8])
    let before: BackupChain = chain
    clean()
    #expect(ranges == [1...4, 5...8, 9...9, 10...10] && chain.spans == before.spans)
    // Also for a reader that listed the parts.
    #expect(try read(chain.entries) == Array(1...10) && read(before.entries) == Array(1...10))
    clean()
    #expect(target.writes == 2)
  }

  @Test func `a group ends at a gap in entries or time, and at its size`() {
    add(1...2, snapshots: [0])
    add(4...5, snapshots: [])
    add(6...10, snapshots: [10], offset: 60)
    let groups: [[BackupFile]] = chain.mergeable { _ in Limits.Backup.mergedBytes / 3 }
    #expect(groups.map { $0.map(\.last) } == [[1, 2], [4, 5], [6, 7, 8], [9, 10]])
  }

  @Test(arguments: 0..<8)
  func `a pass that ends at any step loses nothing, and the next one finishes`(removals: Int) throws {
    add(1...8, snapshots: [0, 4, 8])
    var left: Int = removals
    target.beforeRemoval = { () throws(BackupError) in
      left -= 1
      if left < 0 { throw BackupError("locked") }
    }
    clean()
    clean()
    #expect(left == -2 && target.writes == removals / 4 + 1)
    #expect(try read(chain.continuation(of: 0)) == Array(1...8))
    target.beforeRemoval = {}
    clean()
    #expect(ranges == [1...4, 5...8] && target.writes == 2)
  }

  @Test func `parts stay until a good merged file is there`() throws {
    add(1...4, snapshots: [0, 4])
    target.damages = true
    target.beforeRemoval = { () throws(BackupError) in throw BackupError("killed") }
    clean()
    #expect(ranges.count == 5)
    target.damages = false
    target.beforeRemoval = {}
    clean()
    #expect(try ranges == [1...4] && read(chain.entries) == Array(1...4))
  }

  @Test func `a damaged file stays, and those around it are merged`() {
    add(1...5, snapshots: [0, 5])
    target.files["\(folder)/\(chain.entries[2].name)"]?.removeLast(9)
    let cleaner: BackupCleaner = BackupCleaner(
      target, SystemDisk(), spool: home.path, metadata: metadata, log: .silent, stop: AtomicFlag())
    for _ in 1...2 { cleaner.clean(folder, keepingSince: nil, now: at(0)) }
    #expect(ranges == [1...2, 3...3, 4...5])
  }

  @Test func `a list that runs beside a merge shows no gap`() throws {
    add(1...4, snapshots: [0, 4])
    target.afterScan = { found in
      target.afterScan = { _ in }
      clean()
      found.removeAll { target.files[$0.path] == nil }
    }
    #expect(BackupChain.chains(of: try target.list("").map(\.path))[0].spans == [at(0)...at(40)])
  }

  @Test func `a reader tells a file that was too old from one that is lost`() {
    add(1...6, snapshots: [0, 4, 5])
    let before: [BackupFile] = chain.entries
    clean(keepingSince: at(40))
    #expect(throws: BackupReader.Expired.self) { try read([before[0]]) }
    target.files["\(folder)/\(before[4].name)"] = nil
    #expect(throws: BackupError.self) { try read([before[4]]) }
  }

  @Test(arguments: [-600, 0, 600] as [Int64], [false, true])
  func `a member whose clock is off does not change the moment`(offset: Int64, isMerged: Bool) throws {
    for (name, offset) in [("c/m1/s", 0), ("c/m2/s", 0), ("c/m3/s", offset)] {
      add(101...240, snapshots: [100, 240], in: name, offset: offset)
      if isMerged { clean(name) }
    }
    let planner: RestorePlanner = try planner(at(1_705))
    #expect(planner.moment == .entry(170) && planner.plan.doubt == nil)
    #expect(planner.plan.disagreements.isEmpty == (offset == 0))
  }

  @Test func `a member whose first snapshot came late still outvotes a wrong clock`() throws {
    add(101...240, snapshots: [100], in: "c/m1/s")
    add(101...240, snapshots: [150], in: "c/m2/s")
    add(101...240, snapshots: [100], in: "c/m3/s", offset: -1_200)
    let planner: RestorePlanner = try planner(at(1_705))
    #expect(planner.moment == .entry(170) && planner.plan.doubt == nil)
  }
}
