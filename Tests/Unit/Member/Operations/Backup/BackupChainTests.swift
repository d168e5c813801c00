import EtcdBase
import Testing

@testable import EtcdBackup

private func at(_ seconds: Int64) -> BackupTime { BackupTime(milliseconds: seconds * 1_000) }

private func snapshot(_ index: UInt64, at time: Int64, revision: Int64? = nil) -> BackupFile {
  .snapshot(at: index, revision: revision ?? Int64(index), taken: at(time))
}

private func entries(_ indices: ClosedRange<UInt64>, _ times: ClosedRange<Int64>) -> BackupFile {
  .entries(
    indices, revision: Int64(indices.upperBound), from: at(times.lowerBound), through: at(times.upperBound))
}

@Suite struct BackupFileTests {
  @Test func `a name holds everything, and is read back`() throws {
    let time = try #require(BackupTime(name: "20261201T030000123Z"))
    #expect(time.text == "2026-12-01T03:00:00.123Z")
    #expect(time.name == "20261201T030000123Z")
    #expect(BackupTime(name: "20260231T030000123Z") == nil)
    let whole = BackupFile.snapshot(at: 0xa4c1, revision: 41203, taken: time)
    #expect(whole.name == "000000000000a4c1.r41203.20261201T030000123Z.db")
    let part = BackupFile.entries(0xa4c2...0xa5ff, revision: 41520, from: time, through: time + .seconds(10))
    #expect(part.name == "000000000000a4c2-000000000000a5ff.r41520.20261201T030000123Z.20261201T030010123Z.log")
    for file in [whole, part] { #expect(BackupFile(name: file.name) == file) }
  }

  @Test(arguments: [
    "", "a.db", "snapshot.db", "000000000000a4c1.r1.20261201T030000123Z.db.part",
    "000000000000a4c1.r-1.20261201T030000123Z.db", "000000000000a4c1.r1.20261301T030000123Z.db",
    "0000000000000002-0000000000000001.r1.20261201T030000123Z.20261201T030000123Z.log",
    "a4c1.r1.20261201T030000123Z.db", "00000000000+a4c1.r1.20261201T030000123Z.db",
  ])
  func `foreign names are no backups`(name: String) { #expect(BackupFile(name: name) == nil) }

  @Test func `the folder of a member is one path part, whatever its name is`() {
    let cluster = ClusterID(0xcdf8)
    #expect(BackupChain.folder(cluster: cluster, member: "m1") == "\(cluster.hex)/m1")
    for name in ["..", ".", "a/b", "a b%", "ü"] {
      let folder = BackupChain.folder(cluster: cluster, member: name)
      let parts = folder.split(separator: "/", omittingEmptySubsequences: false)
      #expect(parts.count == 2 && parts[1] != ".." && parts[1] != "." && !folder.contains("%"), "\(folder)")
    }
  }
}

@Suite struct BackupChainTests {
  @Test func `files are continued as far as no entry is missing`() {
    let files = [
      snapshot(5, at: 10), entries(1...4, 0...9), entries(4...8, 9...20), entries(9...9, 20...30),
      entries(11...12, 40...50),
    ]
    let chain = BackupChain(path: "c/m/s", files)
    #expect(chain.continuation(of: 5) == [files[2], files[3]])
    #expect(chain.continuation(of: 9) == [])
    #expect(chain.continuation(of: 10) == [files[4]])
    #expect(chain.spans == [at(10)...at(30)])
    #expect(chain.last == 12)
  }

  @Test func `a gap is one even with a snapshot behind it`() {
    let chain = BackupChain(
      path: "c/m/s",
      [snapshot(5, at: 10), entries(6...8, 10...20), snapshot(12, at: 40), entries(13...14, 40...50)])
    #expect(chain.spans == [at(10)...at(20), at(40)...at(50)])
    // Nothing was applied between the last entry and this snapshot.
    let idle = BackupChain(path: "c/m/s", [snapshot(5, at: 10), entries(6...8, 10...20), snapshot(8, at: 40)])
    #expect(idle.spans == [at(10)...at(40)])
  }

  @Test func `a snapshot is needed first, after a gap, and when one is old and something has changed`() {
    func needs(_ files: [BackupFile], now: Int64 = 100) -> Bool {
      BackupChain(path: "", files).needsSnapshot(now: at(now), interval: .seconds(60))
    }
    #expect(needs([]))
    #expect(needs([entries(1...2, 0...9)]))
    #expect(!needs([snapshot(5, at: 90), entries(4...8, 80...99)]))
    #expect(needs([snapshot(5, at: 90), entries(7...8, 80...99)]))
    #expect(needs([snapshot(5, at: 40), entries(6...8, 80...99)]))
    #expect(!needs([snapshot(5, at: 40), entries(1...5, 0...40)]))
  }

  @Test func `retention keeps every moment that it promises`() {
    let files = [
      snapshot(10, at: 10), entries(1...10, 0...10), entries(11...20, 10...20), snapshot(20, at: 20),
      entries(18...25, 18...25), entries(26...30, 25...30), snapshot(30, at: 30),
    ]
    let chain = BackupChain(path: "", files)
    #expect(chain.unneeded(since: at(9)) == [])
    #expect(chain.unneeded(since: at(19)) == [files[1]])
    #expect(Set(chain.unneeded(since: at(29))) == [files[0], files[1], files[2]])
    #expect(Set(chain.unneeded(since: at(1_000))) == Set(files.dropLast()))
    // Everything that is left is still a whole.
    for oldest in Int64(10)...40 {
      let removed = Set(chain.unneeded(since: at(oldest)))
      let kept = BackupChain(path: "", files.filter { !removed.contains($0) })
      #expect(kept.spans.count == 1 && (kept.spans.first?.lowerBound ?? at(99)) <= at(oldest))
    }
  }
}

@Suite struct RestorePlanTests {
  private let first = BackupChain(
    path: "c/m1/s",
    [snapshot(10, at: 10), entries(9...20, 5...20), entries(21...30, 20...30), entries(31...40, 90...100)])
  private let second = BackupChain(path: "c/m2/s", [snapshot(5, at: 6), entries(6...35, 6...60)])

  private func plan(_ seconds: Int64, _ chains: [BackupChain]) throws -> RestorePlan {
    try RestorePlan(.time(at(seconds).nanoseconds), in: chains)
  }

  @Test func `the newest snapshot before the moment, and the entries up to it`() throws {
    let found = try plan(15, [first])
    #expect(found.snapshot == first.snapshots[0] && found.isCovered)
    #expect(found.entries.map(\.last) == [20, 30])
  }

  @Test func `while a member was stopped, another one knows better`() throws {
    let alone = try plan(50, [first])
    #expect(!alone.isCovered && alone.known == at(30))
    // The entries that were applied before the stop may be in the next file.
    #expect(alone.entries.map(\.last) == [20, 30, 40])
    let both = try plan(50, [first, second])
    #expect(both.path == "c/m2/s" && both.isCovered)
    #expect(try plan(95, [first, second]).path == "c/m1/s")
  }

  @Test func `after everything that is known comes the last known state`() throws {
    let found = try plan(5_000, [first, second])
    #expect(found.path == "c/m1/s" && !found.isCovered && found.known == at(100))
    #expect(found.entries.count == 3)
    #expect(try RestorePlan(.newest, in: [second, first]).path == "c/m1/s")
  }

  @Test(arguments: [RestoreMoment.newest, .time(at(95).nanoseconds), .time(at(200).nanoseconds)])
  func `a member whose clock was ahead does not have the newest state`(moment: RestoreMoment) throws {
    let ahead = BackupChain(path: "c/m3/s", [snapshot(5, at: 6), entries(6...12, 6...606)])
    let found = try RestorePlan(moment, in: [first, second, ahead])
    #expect(found.path == "c/m1/s")
    #expect(found.disagreements.map { $0.prefix(6) } == ["c/m3/s"])
  }

  @Test func `a revision is found in the chain that reaches it`() throws {
    #expect(try RestorePlan(.revision(7), in: [first, second]).path == "c/m2/s")
    let found = try RestorePlan(.revision(40), in: [first, second])
    #expect(found.path == "c/m1/s" && found.entries.map(\.last) == [20, 30, 40])
    #expect(throws: BackupError.self) { try RestorePlan(.revision(41), in: [first, second]) }
  }

  @Test func `what cannot be restored is refused with the reason`() throws {
    #expect(throws: BackupError("there are no backups")) { try plan(5, []) }
    #expect(throws: BackupError("the oldest moment in the backups is 1970-01-01T00:00:06.000Z")) {
      try plan(5, [first, second])
    }
    var other = second
    other.path = "d/m2/s"
    #expect(throws: BackupError.self) { try plan(20, [first, other]) }
  }
}

extension BackupChain {
  /// The newest entry in any file.
  var last: UInt64 { files.map(\.last).max() ?? 0 }
}
