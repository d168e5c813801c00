import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdTimes
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdBackup

private func at(_ seconds: Int64) -> BackupTime { BackupTime(milliseconds: seconds * 1_000) }

private func history(
  _ timeline: UInt64, system: UInt64 = 1, _ origin: History.Origin = .bootstrapped, from parent: History? = nil,
  at revision: Int64 = 0, first: Int64 = 1, began: Int64 = 0
) -> History {
  let branch: [History.Ancestor] = revision == 0 ? [] : [.init(timeline: parent?.timeline, revision: revision)]
  return History(
    system: RandomID(system), timeline: RandomID(timeline), origin: origin,
    ancestors: branch + (parent?.ancestors ?? []),
    firstRevision: first, beganSeconds: began)
}

extension MemoryTarget {
  /// A snapshot at `start`, then one file a second with one revision each. The log index is the revision.
  ///
  /// - Parameter request: the data of the entry at an index.
  fileprivate func add(
    _ folder: String, _ history: History?, _ revisions: ClosedRange<Int64>, start: Int64,
    request: (Int64) -> Bytes = { "entry \($0)".bytes }
  )
    throws
  {
    if let history { try BackupLabel.write(history, in: folder, of: self, stop: AtomicFlag()) }
    let first: Int64 = revisions.lowerBound
    files["\(folder)/\(BackupFile.snapshot(at: UInt64(first), revision: first, taken: at(start)).name)"] = [0]
    for revision in revisions.dropFirst() {
      let time: Int64 = start + revision - first
      let file: BackupFile = .entries(
        UInt64(revision)...UInt64(revision), revision: revision, from: at(time - 1), through: at(time))
      var writer: AppliedLogWriter = AppliedLogWriter(metadata: WALMetadata(nodeID: 1, clusterID: 2))
      writer.add(AppliedMark(wall: at(time).nanoseconds, revision: revision))
      writer.add(Entry(term: 1, index: UInt64(revision), data: request(revision)))
      files["\(folder)/\(file.name)"] = Bytes(writer.bytes)
    }
  }

  fileprivate var chains: [BackupChain] { BackupChain.chains(of: files.keys) }
  fileprivate var catalog: BackupCatalog { BackupCatalog(chains, in: self) }
}

private func refusal(_ body: () throws -> Any?) -> String {
  do { return "accepted: \(try body() ?? "")" } catch { return "\(error)" }
}

@Suite struct BackupCatalogTests {
  private let target: MemoryTarget = MemoryTarget()
  private let root: History = history(10)

  private func chosen(_ moment: RestoreMoment = .newest, named: String = "") throws -> String {
    try target.catalog.lineage(named: named).part(for: moment).timeline.chains[0].path
  }

  /// The root runs to 20. A first restore at 15 is abandoned, and a second one at 10 has lower revisions.
  private func restoreTwice() throws {
    try target.add("c/m/root", root, 1...20, start: 0)
    try target.add(
      "c/m/abandoned", history(11, .restored, from: root, at: 15, first: 115, began: 100), 115...140, start: 100
    )
    try target.add(
      "c/m/last", history(12, .restored, from: root, at: 10, first: 110, began: 200), 110...112, start: 200)
  }

  /// The former members write a little longer than the new one, or their clocks are ahead.
  @Test(arguments: [(25, 0), (20, 100_000)] as [(Int64, Int64)])
  func `a replaced timeline is no rival`(lastRevision: Int64, clockError: Int64) throws {
    var successor = history(11, .restored, from: root, at: 10, first: 110, began: 20)
    successor.replaced = [.init(timeline: root.timeline, revision: 20)]
    try target.add("c/m/root", root, 1...lastRevision, start: clockError)
    try target.add("c/m/new", successor, 110...112, start: 20)
    #expect(try chosen() == "c/m/new")
    #expect(try chosen(named: root.name) == "c/m/root")
  }

  @Test func `a replaced timeline that has kept running is a rival`() throws {
    var successor = history(11, .restored, from: root, at: 10, first: 1_000, began: 20)
    successor.replaced = [.init(timeline: root.timeline, revision: 20)]
    try target.add("c/m/root", root, 1...200, start: 0)
    try target.add("c/m/new", successor, 1_000...1_180, start: 20)
    #expect(refusal { try chosen() }.contains("ran at the same time"))
  }

  @Test func `the timeline that ran last is followed through its branch point`() throws {
    try restoreTwice()
    #expect(try chosen() == "c/m/last" && chosen(.revision(111)) == "c/m/last")
    #expect(try chosen(.revision(10)) == "c/m/root" && chosen(.time(at(5).nanoseconds)) == "c/m/root")
    #expect(refusal { try chosen(.revision(11)) }.contains("--history \(root.name)"))
    #expect(try chosen(.revision(11), named: root.timeline.hex) == "c/m/root")
  }

  @Test func `an abandoned sibling is used only when it is named`() throws {
    try restoreTwice()
    #expect(try chosen(.revision(130)) == "c/m/last" && chosen(.time(at(110).nanoseconds)) == "c/m/root")
    #expect(try chosen(named: RandomID(11).hex) == "c/m/abandoned")
  }

  @Test func `an ancestor does not stand in for backups that have expired`() throws {
    try target.add("c/m/root", root, 1...10, start: 0)
    try target.add(
      "c/m/last", history(12, .restored, from: root, at: 10, first: 110, began: 100), 150...152, start: 900)
    #expect(try chosen(.time(at(500).nanoseconds)) == "c/m/last")
  }

  @Test func `revisions continue above every timeline, by the same step for all members`() throws {
    let step: Int64 = Limits.Backup.skippedRevisions
    try target.add("c/m/root", root, 1...20, start: 0)
    #expect(target.catalog.bump(from: 5) == step)
    let first: Int64 = step + 5
    try target.add(
      "c/m/next", history(11, .restored, from: root, at: 5, first: first), first...first + 9, start: 100)
    #expect(target.catalog.bump(from: 20) == 2 * step && target.catalog.bump(from: first + 9) == step)
  }

  @Test func `two clusters are listed, and one can be chosen`() throws {
    try target.add("c/m/a", root, 1...3, start: 0)
    try target.add("c/m/b", history(20, system: 2), 1...9, start: 50)
    let text: String = refusal { try chosen() }
    #expect(
      text.contains("--history \(root.name): bootstrapped, members m, 1970")
        && text.contains("revisions 1 to 9"))
    #expect(try chosen(named: root.system.hex) == "c/m/a")
    #expect(refusal { try chosen(named: "typo") }.contains("no backups of the history"))
  }

  @Test func `two timelines that run side by side are refused`() throws {
    try target.add("c/m/production", root, 1...30, start: 0)
    try target.add(
      "c/m/staging", history(11, .restored, from: root, at: 5, first: 105, began: 10), 105...126, start: 10)
    #expect(refusal { try chosen() }.contains("ran at the same time"))
  }

  @Test func `backups without an identity may precede an upgraded cluster, but not a new one`() throws {
    try target.add("c/m/old", nil, 1...9, start: 0)
    try target.add("c/m/new", history(10, .upgraded, first: 12, began: 100), 10...20, start: 90)
    #expect(try chosen() == "c/m/new" && chosen(.revision(5)) == "c/m/old")
    target.files = target.files.filter { $0.key.hasPrefix("c/m/old") }
    try target.add("c/m/new", history(10, began: 100), 1...2, start: 100)
    #expect(refusal { try chosen() }.contains("--history unknown"))
    #expect(try chosen(named: "unknown") == "c/m/old")
  }

  @Test func `two clusters without an identity are noticed if they ran at the same time`() throws {
    try target.add("c/m/a", nil, 1...9, start: 0)
    try target.add("c/m/b", nil, 1...20, start: 2)
    #expect(refusal { try chosen() }.contains("two clusters with the same flags"))
  }

  @Test func `a damaged label still names its timeline`() throws {
    try restoreTwice()
    for name in target.files.keys where name.hasSuffix(".history") { target.files[name]?[30] ^= 1 }
    #expect(try chosen() == "c/m/last" && target.catalog.lineage().warnings.count == 3)
  }
}

@Suite struct RestorePlannerTests {
  private let home: TemporaryDirectory = TemporaryDirectory()
  private let target: MemoryTarget = MemoryTarget()

  private func planner(_ moment: RestoreMoment) throws -> RestorePlanner {
    try RestorePlanner(moment, in: target.catalog.timelines[0], BackupReader(target), scratch: home.path)
  }

  @Test func `a lagging member's snapshot is continued with the entries of another`() throws {
    try target.add("c/m1/s", history(10), 1...9, start: 0)
    try target.add("c/m2/s", history(10), 1...6, start: 0)
    var planner: RestorePlanner = try planner(.newest)
    #expect(try planner.avoid(planner.plan.snapshot, in: "c/m1/s", fault: "bad") == nil)
    #expect(planner.plan.path == "c/m2/s" && planner.plan.borrowed.map(\.file.last) == [7, 8, 9])
  }

  @Test(arguments: [9, 14] as [Int64])
  func `members with the same log must reach the same revision`(revision: Int64) throws {
    for folder in ["c/m1/s", "c/m2/s"] { try target.add(folder, history(10), 1...9, start: 0) }
    var last = try #require(target.chains.first?.entries.last)
    let content = target.files.removeValue(forKey: "c/m2/s/" + last.name)
    last.revision = revision
    target.files["c/m2/s/" + last.name] = content
    let timeline = target.catalog.timelines[0]
    let logs = LogComparison(timeline.chains, BackupReader(target), scratch: home.path)
    let found = timeline.contradictions(of: try planner(.newest).plan, logs)
    #expect(found.map { $0.contains("stores differ") } == (revision == 9 ? [] : [true]))
  }

  @Test(arguments: [6, 8] as [Int64])
  func `another fork neither fills a gap nor replaces the wanted one`(end: Int64) throws {
    try target.add("c/m1/s", history(10), 1...end, start: 0)
    try target.add("c/m2/s", history(10), 1...9, start: 20) { "\($0 > 3 ? "fork" : "entry") \($0)".bytes }
    var planner: RestorePlanner = try planner(.revision(8))
    let lost: BackupFile = planner.plan.entries[4]
    #expect(refusal { try planner.avoid(lost, in: "c/m2/s", fault: "bad") }.contains("--revision 5"))
    target.files["c/m2/s/" + lost.name] = nil
    #expect(refusal { try self.planner(.newest) }.contains("--revision 5"))
    #expect(refusal { try self.planner(.time(at(28).nanoseconds)) }.contains("--revision 5"))
    #expect(try self.planner(.revision(3)).rivals(at: 3).isEmpty)
    #expect(try self.planner(.revision(4)).rivals(at: 4).count == 1)
  }

  @Test(arguments: [5, 6] as [Int64])
  func `adjacent indexes and equal empty entries are no proof of one log`(first: Int64) throws {
    try target.add("c/m1/s", history(10), 1...6, start: 0) { $0 == 6 ? [] : "entry \($0)".bytes }
    try target.add("c/m2/s", history(10), first...9, start: 20) { $0 == 6 ? [] : "fork \($0)".bytes }
    var planner: RestorePlanner = try planner(.newest)
    #expect(
      refusal { try planner.avoid(planner.plan.snapshot, in: "c/m2/s", fault: "bad") }.contains("--revision 6"))
  }

  @Test func `a gap between a member's folders is reported unless another member covers it`() throws {
    func gaps() -> [String] {
      target.catalog.timelines[0].gaps(LogComparison(target.chains, BackupReader(target), scratch: home.path))
    }
    try target.add("c/m1/a", history(10), 1...3, start: 0)
    try target.add("c/m1/b", history(10), 7...9, start: 6)
    #expect(gaps().count == 1)
    try target.add("c/m2/a", history(10), 1...9, start: 0)
    #expect(gaps().isEmpty)
  }

  @Test func `a gap within a folder is covered only if another member has all of it`() throws {
    try target.add("c/m1/s", history(10), 1...3, start: 0)
    try target.add("c/m1/s", nil, 7...9, start: 6)
    for end: Int64 in [5, 7] {
      try target.add("c/m2/s", end == 5 ? history(10) : nil, 1...end, start: 0)
      let logs = LogComparison(target.chains, BackupReader(target), scratch: home.path)
      let gap = try #require(target.chains[0].gaps.first)
      #expect(target.catalog.timelines[0].covers(gap.entries, of: target.chains[0], logs) == (end == 7))
    }
  }

  @Test func `an older snapshot replaces a damaged one`() throws {
    try target.add("c/m/s", nil, 1...9, start: 0)
    try target.add("c/m/s", nil, 5...5, start: 4)
    var planner: RestorePlanner = try planner(.revision(7))
    #expect(try planner.avoid(planner.plan.snapshot, in: "c/m/s", fault: "bad") == nil)
    #expect(planner.plan.snapshot.revision == 1 && planner.plan.end.revision >= 7)
  }

  @Test(arguments: [RestoreMoment.newest, .revision(8), .time(at(7).nanoseconds)])
  func `an older state is offered, but not chosen`(moment: RestoreMoment) throws {
    try target.add("c/m/s", history(10), 1...9, start: 0)
    var planner: RestorePlanner = try planner(moment)
    #expect(
      refusal { try planner.avoid(planner.plan.entries[3], in: "c/m/s", fault: "bad") }.contains("--revision 4")
    )
  }

  @Test func `a missing file does not shorten the newest state`() throws {
    try target.add("c/m/s", history(10), 1...9, start: 0)
    target.files["c/m/s/" + target.chains[0].entries[3].name] = nil
    #expect(refusal { try planner(.newest) }.contains("--revision 4"))
    #expect(refusal { try planner(.time(at(7).nanoseconds)) }.contains("--revision 4"))
    #expect(try planner(.time(at(3).nanoseconds + 1)).plan.doubt?.highest?.index == 5)
    try target.add("c/other/s", history(10), 1...6, start: 0)
    #expect(try planner(.newest).plan.end.revision == 9)
  }
}

@Suite struct BackupOwnershipTests {
  private let home: TemporaryDirectory = TemporaryDirectory()
  private let target: MemoryTarget = MemoryTarget()
  private let metadata: WALMetadata = WALMetadata(nodeID: 1, clusterID: 2)

  private func clean(_ own: String) {
    BackupCleaner(target, SystemDisk(), spool: home.path, metadata: metadata, log: .silent, stop: AtomicFlag())
      .clean(own, keepingSince: at(1_000), now: at(2_000))
  }

  private func spool(_ name: String) throws -> BackupSpool {
    try BackupSpool(SystemDisk(), in: home.path + "/" + name, metadata: metadata, now: 0)
  }

  private func copy(_ spool: BackupSpool, as history: History?, inherited: UInt64 = 0) throws {
    let uploader: BackupUploader = BackupUploader(
      target, interval: .seconds(60), SystemDisk(), spool: spool.directory, folder: "c/m", inherited: inherited,
      log: .silent, stop: AtomicFlag())
    uploader.history = history
    _ = try uploader.copyEntries(now: at(100))
  }

  private func add(_ indices: ClosedRange<UInt64>, wall: Int64, to spool: BackupSpool) throws {
    try spool.add(batch([(indices, wall)]))
    _ = try spool.close()
  }

  @Test(arguments: [nil, history(10)] as [History?])
  func `retention removes only chains of the member's own timeline`(own: History?) throws {
    try target.add("c/m/earlier", history(10), 1...3, start: 0)
    try target.add("c/m/stranger", history(20, system: 2), 1...3, start: 0)
    try target.add("c/m/timeline", history(11), 1...3, start: 0)
    try target.add("c/m/unknown", nil, 1...3, start: 0)
    let before: [String: Bytes] = target.files
    try target.add("c/m/own", own, 50...50, start: 500)
    clean("c/m/own")
    #expect(
      target.files.filter { !$0.key.hasPrefix("c/m/own") }
        == before.filter { own == nil || !$0.key.contains("earlier") })
  }

  @Test func `the newest state stays if the member has been set back`() throws {
    try target.add("c/m/earlier", history(10), 1...9, start: 0)
    try target.add("c/m/earlier", history(10), 5...5, start: 4)
    try target.add("c/m/own", history(10), 3...3, start: 1_500)
    clean("c/m/own")
    #expect(
      target.chains[0].snapshots.map(\.revision) == [5] && target.chains[0].entries.map(\.last) == [6, 7, 8, 9])
  }

  @Test func `members that start in the same millisecond get different folders`() throws {
    for name in ["one", "two"] {
      let spool: BackupSpool = try spool(name)
      try add(1...5, wall: 10, to: spool)
      try copy(spool, as: nil)
    }
    #expect(target.chains.count == 2)
  }

  @Test func `a chain goes on when its cluster acquires an identity`() throws {
    let spool: BackupSpool = try spool("m")
    try add(1...5, wall: 10, to: spool)
    try copy(spool, as: nil)
    try add(6...7, wall: 20, to: spool)
    try copy(spool, as: history(10, .upgraded, began: 20))
    #expect(target.chains.map(\.label) == [BackupLabel(history(10))] && target.chains[0].entries.count == 2)
  }

  @Test(arguments: [nil, history(10)] as [History?])
  func `a forced start completes the parent's folder and begins another`(parent: History?) throws {
    let spool: BackupSpool = try spool("m")
    try add(1...5, wall: 10, to: spool)
    try copy(spool, as: parent)
    try add(6...7, wall: 20, to: spool)
    try add(8...9, wall: 60, to: spool)
    let forced: History = history(11, .forced, from: parent, at: 1_000, began: 50)
    try copy(spool, as: forced, inherited: 7)
    #expect(target.chains.map { $0.entries.map(\.last) } == [[5, 7], [9]])
    #expect(target.chains.map(\.label) == [parent.map(BackupLabel.init), BackupLabel(forced)])
  }

  @Test func `a member that has lost its identity leaves the labeled folder`() throws {
    let spool: BackupSpool = try spool("m")
    try add(1...5, wall: 10, to: spool)
    try copy(spool, as: history(10))
    try add(6...7, wall: 20, to: spool)
    try copy(spool, as: nil)
    #expect(target.chains.map { $0.entries.map(\.last) } == [[5], [7]])
  }
}
