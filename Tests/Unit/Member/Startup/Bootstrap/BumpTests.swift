import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoinHost
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdStartPlan
import EtcdStateMachine
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdBootstrap

/// A member whose log ends with an uncommitted put, and a transaction that depends on the revision of that put.
private final class Survivor {
  var disk: MemoryDisk = MemoryDisk()
  let engine: MemoryEngine = MemoryEngine()
  var located: [MemberRecord] = []
  var marker: ForceMarker { ForceMarker(disk, DataDirectory("/data")) }

  var copies: [String] { PreBumpCopy.paths(disk, DataDirectory("/data")) }

  /// - Parameter change: an uncommitted change of members before the writes, given this member's ID.
  init(isAlone: Bool = false, change: ((UInt64) -> ConfChange)? = nil) throws {
    let start = try open()
    let other = MemberRecord(id: MemberID(7), peerURLs: ["http://127.0.0.1:1"])
    let members = start.stateMachine.membership.members + (isAlone ? [] : [other])
    var entries: [Entry] = []
    for member in members {
      let change = ConfChange(type: .addNode, nodeID: member.id.rawValue, context: member.json)
      entries.append(
        Entry(type: .confChange, term: 1, index: UInt64(entries.count + 1), data: change.encoded()))
    }
    if let change = change?(start.node.id) {
      entries.append(
        Entry(type: .confChange, term: 2, index: UInt64(entries.count + 1), data: change.encoded()))
    }
    let guarded = TxnRequest(
      compare: [Compare(result: .equal, target: .mod, key: "a".bytes, targetUnion: .modRevision(2))],
      success: [RequestOp(request: .requestPut(PutRequest(key: "b".bytes)))])
    for body: InternalRaftRequest.Body in [.put(PutRequest(key: "a".bytes)), .txn(guarded)] {
      entries.append(
        Entry(term: 2, index: UInt64(entries.count + 1), data: InternalRaftRequest(body: body).encoded()))
    }
    try start.wal.add(entries, state: HardState(term: 2, commit: UInt64(members.count)))
    try start.wal.close()
  }

  /// Kills the previous process first.
  func open(flag: String? = nil, recovery: Int64? = nil, crashAfter changes: Int? = nil) throws -> MemberStart {
    disk = disk.afterKill()
    disk.changesLeft = changes
    var settings = Settings.defaults
    (settings.name, settings.dataDirectory) = ("a", "/data")
    settings.advertisePeerURLs = [try EndpointURL(parsing: "http://127.0.0.1:2380")]
    settings.initialCluster = "a=http://127.0.0.1:2380"
    settings.forceNewCluster = flag != nil
    settings.forceNewClusterBumpText = flag ?? "auto"
    let order = recovery.map { bump in
      var order = OrderedRecovery()
      order.bump = bump
      return Handover.recover(order)
    }
    let facts = StartFacts(reading: settings, after: order, disk: disk, engine: engine)
    var bootstrap = Bootstrap(facts, settings, peerTLS: nil, disk: disk, engine: engine, log: .silent)
    bootstrap.walOptions.segmentBytes = 8192
    bootstrap.locate = { [self] members in
      located += members
      return members.map { MemberRecord(id: $0.id, peerURLs: []) }
    }
    return try bootstrap.carryOutPlan()
  }
}

@Suite struct BumpTests {
  private func expectBump(_ start: MemberStart, to revision: Int64, _ comment: Comment? = nil) {
    let store = start.stateMachine.store
    #expect([store.currentRevision, store.compactRevision] == [revision, revision], comment)
    #expect(start.copy.branch.map { [$0.revision, $0.firstRevision] } == [3, revision], comment)
    #expect(
      start.snapshotIndex == start.raftLog.lastIndex && start.confState.voters == [start.node.id], comment)
  }

  @Test(arguments: [false, true], [false, true])
  func `after a power cut at any step, a start has bumped once or has forced nothing`(
    isAlone: Bool, keepsFlags: Bool
  ) throws {
    for step in 0..<500 {
      let survivor = try Survivor(isAlone: isAlone)
      let isComplete = (try? survivor.open(flag: "100", crashAfter: step)) != nil
      var random = SeededRandom(seed: UInt64(step))
      survivor.disk = survivor.disk.afterPowerCut(&random)
      let start = try survivor.open(flag: keepsFlags ? "100" : nil)
      if keepsFlags || isComplete || start.copy.branch != nil {
        expectBump(start, to: 103, "step \(step)")
      } else {
        #expect(
          start.raftLog.lastIndex == (isAlone ? 3 : 4) && start.store.consistentIndex == 0, "step \(step)")
      }
      #expect(try !RevisionBump.file(survivor.disk, DataDirectory("/data")).exists())
      if isComplete { return }
    }
    Issue.record("the start never completes")
  }

  @Test func `by default, a start that drops a voter bumps once and keeps one copy, whenever the power fails`()
    throws
  {
    for step in 0..<500 {
      let survivor = try Survivor()
      let isComplete = (try? survivor.open(flag: "auto", crashAfter: step)) != nil
      var random = SeededRandom(seed: UInt64(step))
      survivor.disk = survivor.disk.afterPowerCut(&random)
      expectBump(try survivor.open(flag: "auto"), to: 100_000_003, "step \(step)")
      #expect(survivor.copies == ["/data/member/before-bump.3.db"], "step \(step)")
      #expect(try survivor.disk.names(in: "/data/member").allSatisfy { !$0.hasSuffix(".db.part") })
      if isComplete { return }
    }
    Issue.record("the start never completes")
  }

  @Test func `by default, a start that drops only a learner bumps nothing`() throws {
    let learner = MemberRecord(id: MemberID(8), peerURLs: ["http://127.0.0.1:2"], isLearner: true)
    let survivor = try Survivor(isAlone: true) { _ in
      ConfChange(type: .addLearnerNode, nodeID: 8, context: learner.json)
    }
    let start = try survivor.open(flag: "auto")
    #expect(start.stateMachine.store.compactRevision <= 0 && survivor.copies.isEmpty)
  }

  @Test func `a member whose removal has not committed is still asked, and counts as a dropped voter`() throws {
    let survivor = try Survivor { _ in ConfChange(type: .removeNode, nodeID: 7) }
    expectBump(try survivor.open(flag: "auto"), to: 100_000_003)
    #expect(survivor.located.map(\.id) == [MemberID(7)])
  }

  @Test(arguments: [ConfChangeType.removeNode, .updateNode], ["0", "100"])
  func `an uncommitted change of the survivor itself is skipped, whenever the power fails`(
    type: ConfChangeType, amount: String
  ) throws {
    for step in 0..<500 {
      let survivor = try Survivor {
        ConfChange(
          type: type, nodeID: $0, context: MemberRecord(id: MemberID($0), peerURLs: ["http://127.0.0.1:3"]).json
        )
      }
      let isComplete = (try? survivor.open(flag: amount, crashAfter: step)) != nil
      var random = SeededRandom(seed: UInt64(step))
      survivor.disk = survivor.disk.afterPowerCut(&random)
      let start = try survivor.open(flag: amount)
      #expect(start.confState.voters == [start.node.id], "step \(step)")
      #expect(
        start.stateMachine.membership.members.map(\.peerURLs) == [["http://127.0.0.1:2380"]], "step \(step)")
      #expect(start.stateMachine.store.currentRevision == (amount == "0" ? 3 : 103), "step \(step)")
      if isComplete { return }
    }
    Issue.record("the start never completes")
  }

  @Test func `a recovery asks nobody, ignores the marker, and sets it only with the flag`() throws {
    let survivor = try Survivor()
    expectBump(try survivor.open(recovery: 100), to: 103)
    #expect(!survivor.marker.isSet && survivor.located.isEmpty)
    expectBump(try survivor.open(flag: "1", recovery: 100), to: 203)
    #expect(survivor.marker.isSet)
    expectBump(try survivor.open(flag: "1", recovery: 100), to: 303)
  }

  @Test func `the flag locates the other members before it asks them`() throws {
    let survivor = try Survivor()
    _ = try survivor.open(flag: "0")
    #expect(survivor.located.map(\.id) == [MemberID(7)])
  }

  @Test(arguments: [-1, Limits.History.revisionBump, .max])
  func `a bump that does not fit changes nothing`(amount: Int64) throws {
    let survivor = try Survivor()
    _ = try survivor.open(recovery: Limits.History.revisionBump)
    #expect(throws: BootstrapError.self) { try survivor.open(recovery: amount) }
    expectBump(try survivor.open(), to: Limits.History.revisionBump + 3)
  }
}
