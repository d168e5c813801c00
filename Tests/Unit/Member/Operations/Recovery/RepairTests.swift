import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRecovery
import EtcdStateMachine
import EtcdWAL
import EtcdWire
import Testing

@Suite struct RepairMachineTests {
  private let start = Instant(nanoseconds: 0)
  private var late: Instant { start + Limits.Repair.patience * 2 }

  private func machine(own: CopyStatement = statement(1), sources: [UInt64] = [], committed: [Entry] = [])
    -> RepairMachine
  {
    RepairMachine(
      Damage("x", sources: sources.map { MemberID($0) }), own: own,
      log: IntactLog(start: WALSnapshot(index: 10, term: 2), committed: committed), now: start)
  }

  private func replies(_ statements: CopyStatement...) -> [MemberID: CallOutcome<CopyStatement>] {
    Dictionary(uniqueKeysWithValues: statements.map { ($0.member, .answered($0)) })
  }

  @Test func `an unknown history is never a match`() {
    #expect(machine(own: statement(1, .unknown)).first == .giveUp([MemberID(1): .unknownHistory]))
    var machine = machine()
    let step = machine.surveyed(
      members, replies(statement(2, .unknown), statement(3, .known(stranger))), now: late)
    #expect(step == .giveUp([MemberID(2): .unknownHistory, MemberID(3): .conflict(.otherHistory)]))
  }

  @Test func `a repaired copy can tell a fork by an entry that was committed after the survey`() {
    let source = Member(2, .known(original)).commit(term: 2, "")
    var machine = RepairMachine(Damage("x", isLogLost: true), own: statement(1), log: nil, now: start)
    _ = machine.surveyed(members, replies(source.statement), now: start)
    source.commit(term: 2, "barrier")
    let step = machine.fetched(
      .complete(SnapshotMetadata(index: 5, term: 2), statement: source.statement), now: start)
    guard case .adopt(_, _, let record) = step else {
      Issue.record("the state was not adopted")
      return
    }
    #expect(
      record.lineage.contradicts(Member(3, .known(original)).commit(term: 2, "", "other").keeper.record.lineage)
    )
  }

  @Test func `a source may lag as far as the member's log reaches`() {
    var machine = machine()
    let demand = StateDemand(leastIndex: 10, needsBarrier: false)
    #expect(
      machine.surveyed(members, replies(statement(2), statement(3)), now: start)
        == .fetch(from: MemberID(2), demand))
    #expect(
      machine.fetched(.complete(SnapshotMetadata(index: 9, term: 2)), now: start)
        == .fetch(from: MemberID(3), demand))
    guard
      case .adopt(MemberID(3), true, let record) = machine.fetched(
        .complete(SnapshotMetadata(index: 10, term: 2)), now: start)
    else {
      Issue.record("the state was not adopted")
      return
    }
    #expect(!record.isIndependent)
  }

  @Test func `a source that contradicts the member's log is refused, although the saved record ends earlier`() {
    var machine = machine(committed: (11...20).map { Entry(term: 2, index: $0) })
    _ = machine.surveyed(members, replies(statement(2), statement(3, .known(stranger))), now: start)
    #expect(
      machine.fetched(.complete(SnapshotMetadata(index: 15, term: 3)), now: late)
        == .giveUp([MemberID(2): .conflict(.forked), MemberID(3): .conflict(.otherHistory)]))
  }

  @Test func `without a log, a source that contradicts the member's intact store is refused`() {
    var machine = RepairMachine(
      Damage("x"), own: statement(1), log: nil, store: WALSnapshot(index: 20, term: 2), now: start)
    _ = machine.surveyed(members, replies(statement(2), statement(3, .known(stranger))), now: start)
    #expect(
      machine.fetched(.complete(SnapshotMetadata(index: 15, term: 3)), now: late)
        == .giveUp([MemberID(2): .conflict(.forked), MemberID(3): .conflict(.otherHistory)]))
  }

  @Test func `an outvoted member takes the state only from the majority`() {
    var machine = machine(sources: [3])
    #expect(
      machine.surveyed(members, replies(statement(2)), now: start)
        == .survey(after: Limits.Repair.retryInterval))
  }
}

@Suite struct RepairVerdictTests {
  private func verdict(_ third: CopyStatement, canQuarantine: Bool = true) -> RepairVerdict {
    let member = Member(1, .known(original), lastTerm: 2)
    member.keeper.hear(statement(2))
    member.keeper.hear(third)
    return RepairVerdict(.outvoted(by: [MemberID(2), MemberID(3)]), voters: members.map(\.id), member.keeper) {
      canQuarantine
    }
  }

  @Test func `only independent copies of the same history outvote a member`() {
    #expect(verdict(statement(3)) == .repair(from: [MemberID(2), MemberID(3)]))
    #expect(verdict(statement(3) { $0.record.isIndependent = false }) == .keepAll(.unprovenMajority))
    #expect(verdict(statement(3, .unknown)) == .keepAll(.unprovenMajority))
    #expect(verdict(statement(3), canQuarantine: false) == .keepAll(.quarantineFull))
  }
}

@Suite struct QuarantineTests {
  private let disk = MemoryDisk()
  private let directory = DataDirectory("/data")
  private var quarantine: Quarantine { Quarantine(disk, directory) }

  private func admit(_ kind: Quarantine.Kind, _ history: History?, at seconds: Int64) throws -> String {
    try directory.prepare(disk)
    try disk.write([1], to: directory.snap + "/db")
    return try quarantine.admitStore(kind, reason: "a\nkind: damaged", history: history, unixSeconds: seconds)
  }

  @Test func `copies of the same second get different names`() throws {
    #expect(
      try [admit(.damaged, original, at: 0), admit(.damaged, original, at: 0)] == [
        "19700101T000000Z", "19700101T000000Z-2",
      ])
    #expect(quarantine.copies.count == 2)
  }

  @Test func `only the oldest damaged copies of the same history are removed`() throws {
    let kept = try [
      admit(.damaged, stranger, at: 0), admit(.damaged, nil, at: 1), admit(.intact, original, at: 2),
      admit(.unverified, original, at: 3),
    ]
    let damaged = try (10..<15).map { try admit(.damaged, original, at: $0) }
    #expect(try quarantine.prune(keeping: damaged[4], of: original) == Array(damaged[..<2]))
    #expect(quarantine.copies.map(\.stamp) == kept + damaged[2...])
  }

  @Test func `copies that are never removed are bounded by refusing more`() throws {
    for second in 0..<Int64(Limits.History.quarantinedCopies) {
      #expect(quarantine.hasRoom(for: .intact))
      _ = try admit(.intact, original, at: second)
    }
    #expect(!quarantine.hasRoom(for: .intact))
  }
}
