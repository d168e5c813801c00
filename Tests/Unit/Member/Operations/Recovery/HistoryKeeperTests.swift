import EtcdBase
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdRecovery

@Suite struct HistoryKeeperTests {
  @Test func `the first identity in the log wins`() {
    let member = Member(1, .bootstrapping).commit(term: 2, "")
    member.commit(term: 2, data: HistoryEntry.data(original, requestID: 1))
    member.commit(term: 2, data: HistoryEntry.data(stranger, requestID: 2))
    #expect(member.keeper.current == original && !member.keeper.isPending)
  }

  @Test func `other releases read the identity as a request to list the alarms`() throws {
    let request = try InternalRaftRequest(decoding: HistoryEntry.data(original, requestID: 1))
    #expect(request.body == LostLog.barrier)
  }

  @Test func `a forced member ignores its parent's identity when it replays the log`() throws {
    let member = Member(1, .branching(Branch(origin: .forced, parent: original, revision: 0, firstRevision: 0)))
    member.commit(term: 2, data: HistoryEntry.data(original, requestID: 1))
    #expect(member.keeper.current == nil)
    let proposal = try #require(member.proposal(leader: 1))
    #expect(proposal.system == original.system && proposal.branchPoint(from: original.timeline) == 1)
  }

  @Test func `an upgraded cluster draws no identity while a member may hold one already`() {
    let member = Member(1, .unknown, isNew: false, lastTerm: 2)
    member.keeper.beganServing()
    member.releases.note(MemberRelease(.v37), of: MemberID(2))
    member.releases.note(MemberRelease(.v37, level: .current), of: MemberID(3))
    #expect(member.proposal(leader: 1) == nil)
    member.keeper.hear(statement(3, .unknown))
    // A missing protocol level is not enough to take member 2 for Go etcd.
    #expect(member.proposal(leader: 1) == nil)
    member.keeper.met(silent: MemberID(2), isNewLink: true)
    #expect(member.proposal(leader: 1)?.origin == .upgraded)
  }

  @Test func `a member stops only when the others leave it no quorum`() {
    let member = Member(1, .known(original), lastTerm: 2)
    #expect(member.keeper.hear(statement(2, .known(stranger))) == .otherHistory && !member.keeper.mustStop)
    member.keeper.hear(statement(3, .known(stranger)))
    #expect(member.keeper.mustStop)
    member.keeper.hear(statement(3))
    #expect(!member.keeper.mustStop)
  }

  @Test func `empty peers do not stop the member that has the data`() {
    let member = Member(1, .known(original), lastTerm: 2)
    for id: UInt64 in [2, 3] {
      member.keeper.hear(statement(id))
      let emptied = statement(id, .bootstrapping) { ($0.isBlank, $0.record.directory) = (true, RandomID(99)) }
      #expect(member.keeper.hear(emptied) == .missingData(MemberID(id)))
    }
    #expect(!member.keeper.mustStop)
  }

  @Test func `a directory without an identity does not adopt that of a cluster it never took part in`() {
    let member = Member(1, .unknown, isNew: false, lastTerm: 2)
    #expect(member.keeper.hear(statement(2)) == nil && member.keeper.current == nil)
    #expect(member.keeper.hear(statement(2) { $0.record.hasServed = true }) == .otherHistory)
    member.keeper.hear(statement(2) { $0.record.participants[MemberID(1)] = .some(nil) })
    #expect(member.keeper.current == original)
  }

  @Test func `restored members belong together only if their data began alike`() {
    func restored(_ id: UInt64, _ parent: History?, _ revision: Int64) -> CopyStatement {
      statement(
        id, .branching(Branch(origin: .restored, parent: parent, revision: revision, firstRevision: revision)))
    }
    #expect(restored(1, original, 5).conflict(with: restored(2, nil, 5)) == nil)
    #expect(restored(1, original, 5).conflict(with: restored(2, original, 6)) == .otherHistory)
    #expect(restored(1, original, 5).conflict(with: restored(2, stranger, 5)) == .otherHistory)
    #expect(restored(1, original, 5).conflict(with: statement(2)) == .otherHistory)
    #expect(restored(1, original, 5).conflict(with: statement(2, .bootstrapping)) == .missingData(MemberID(2)))
    #expect(
      restored(1, original, 5).conflict(with: statement(2, .bootstrapping) { $0.isWitness = true }) == nil)
  }

  @Test func `forked logs are recognized, and lagging ones are not`() {
    func member(_ id: UInt64) -> Member { Member(id, .known(original)).commit(term: 2, "", "a") }
    let ahead = member(1).commit(term: 2, "b").commit(term: 3, "", "c", "d").statement
    #expect(ahead.conflict(with: member(2).statement) == nil)
    #expect(ahead.conflict(with: member(2).commit(term: 2, "b").commit(term: 3, "").statement) == nil)
    #expect(ahead.conflict(with: member(2).commit(term: 3, "").statement) == .forked)
    #expect(ahead.conflict(with: member(2).commit(term: 2, "b", "x").statement) == .forked)
    #expect(ahead.conflict(with: member(2).commit(term: 2, "b").commit(term: 3, "", "x").statement) == .forked)
  }

  @Test func `a fork is recognized after a snapshot that arrived before its sender's statement`() {
    func member(_ id: UInt64, _ request: String) -> Member {
      Member(id, .known(original)).commit(term: 2, "", request, "c")
    }
    let joiner = Member(3, .known(original))
    var message = RaftMessage(type: .snap, to: 3, from: 1, term: 2)
    message.snapshot.metadata = SnapshotMetadata(index: 6, term: 2)
    #expect(joiner.keeper.admits(message, term: 2, lastIndex: 3))
    joiner.keeper.installed(message.snapshot.metadata)
    #expect(joiner.keeper.hear(member(1, "a").statement) == nil)
    #expect(joiner.keeper.hear(member(2, "b").statement) == .forked)
  }

  @Test(arguments: [false, true])
  func `a snapshot supersedes a copy only if its sender knows where that copy's last term began`(knows: Bool) {
    let source = Member(1, .known(original)).commit(term: 2, "", "a")
    if knows {
      source.commit(term: 3, "", "b", "c", "d")
    } else {
      source.keeper.installed(SnapshotMetadata(index: 9, term: 3))
    }
    let member = Member(2, .known(original)).commit(term: 2, "", "a").commit(term: 3, "", "b")
    var message = RaftMessage(type: .snap, to: 2, from: 1, term: 3)
    message.snapshot.metadata = SnapshotMetadata(index: 9, term: 3)
    #expect(member.keeper.hear(source.statement) == nil && member.keeper.admits(message, term: 3, lastIndex: 7))
    #expect(member.keeper.isSupersededBySnapshot == knows)
  }

  @Test func `no vote goes to a member that lacks what a peer has committed`() {
    let member = Member(1, .known(original)).commit(term: 2, "")
    member.keeper.hear(Member(3, .known(original)).commit(term: 2, "", "a", "b").statement)
    func admits(lastIndex: UInt64) -> Bool {
      member.keeper.admits(
        RaftMessage(type: .vote, to: 1, from: 2, term: 3, logTerm: 2, index: lastIndex), term: 2, lastIndex: 4)
    }
    #expect(!admits(lastIndex: 5) && admits(lastIndex: 6))
  }

  @Test func `a leader without statements is refused when its log contradicts committed entries`() {
    let member = Member(1, .known(original)).commit(term: 2, "", "a", "b")
    let append = RaftMessage(type: .app, to: 1, from: 2, term: 3, logTerm: 3, index: 5)
    let heartbeat = RaftMessage(type: .heartbeat, to: 1, from: 2, term: 3)
    #expect(
      !member.keeper.admits(append, term: 2, lastIndex: 6)
        && !member.keeper.admits(heartbeat, term: 2, lastIndex: 6))
  }

  @Test func `an empty member asks a peer without statements once that shows an older log`() {
    let keeper = Member(1, .bootstrapping).keeper
    func admits(logTerm: UInt64) -> Bool {
      keeper.admits(
        RaftMessage(type: .vote, to: 1, from: 2, term: 3, logTerm: logTerm, index: 3), term: 1, lastIndex: 3)
    }
    keeper.met(silent: MemberID(2), isNewLink: true)
    #expect(admits(logTerm: 1) && !keeper.mustAsk(silent: MemberID(2)))
    #expect(!admits(logTerm: 2) && keeper.mustAsk(silent: MemberID(2)))
    keeper.heard(fromSilent: MemberID(2), published: [MemberID(1)])
    #expect(!admits(logTerm: 2) && keeper.mustStop)
  }

  @Test func `a request for a vote waits for the answer of a peer without statements`() {
    let keeper = Member(1, .bootstrapping).keeper
    let vote = RaftMessage(type: .vote, to: 1, from: 2, term: 3, logTerm: 2, index: 9)
    keeper.met(silent: MemberID(2), isNewLink: true)
    #expect(!keeper.admits(vote, term: 1, lastIndex: 3))
    keeper.heard(fromSilent: MemberID(2), published: [MemberID(2)])
    #expect(keeper.takeHeldVote(of: MemberID(2)) == vote && keeper.takeHeldVote(of: MemberID(2)) == nil)
    #expect(keeper.admits(vote, term: 1, lastIndex: 3))
  }

  @Test func `a restored member ignores a peer without statements that has its data from before the restore`() {
    let branch = Branch(origin: .restored, parent: nil, revision: 5, firstRevision: 5)
    let keeper = Member(1, .branching(branch)).keeper
    func admits(_ peer: UInt64) -> Bool {
      keeper.admits(RaftMessage(type: .heartbeat, to: 1, from: peer, term: 2), term: 1, lastIndex: 3)
    }
    for peer in [MemberID(2), MemberID(3)] {
      keeper.met(silent: peer, isNewLink: true)
      // It has not replayed its log yet.
      keeper.heard(fromSilent: peer, published: [])
    }
    #expect(!admits(2) && !admits(3))
    keeper.heard(fromSilent: MemberID(2), published: [MemberID(2)])
    keeper.heard(fromSilent: MemberID(3), published: Set(members.map(\.id)))
    #expect(admits(2) && !admits(3) && keeper.unrestoredPeers == [MemberID(3)] && !keeper.mustStop)
  }

  /// A member that was restored with a bump to revision 1005, whose peer 2 runs Go etcd and has told these revisions.
  private func bumpedKeeper(peerAt revision: Int64, compacted: Int64) -> HistoryKeeper {
    let member = Member(1, .branching(Branch(origin: .restored, parent: nil, revision: 5, firstRevision: 1005)))
    var record = member.keeper.record
    record.restoredStart = RestoredStart(
      revision: 1005, compactRevision: 1005,
      SnapshotMetadata(confState: ConfState(voters: [1, 2, 3]), index: 3))
    #expect(CopyRecord(json: record.json) == record)
    let keeper = HistoryKeeper(
      record, own: MemberID(1), member.state, member.releases, start: LogPoint(index: 3, term: 1), lastTerm: 1,
      edition: 0)
    keeper.met(silent: MemberID(2), isNewLink: true)
    keeper.heard(fromSilent: MemberID(2), published: [MemberID(2)])
    #expect(!keeper.admits(RaftMessage(type: .heartbeat, to: 1, from: 2, term: 2), term: 1, lastIndex: 3))
    keeper.heard(revision: revision, compactRevision: compacted, from: MemberID(2))
    return keeper
  }

  /// The peer's log has 20 entries after the restore.
  @Test(arguments: [
    (1005, 1005, true), (1015, 1005, true), (1015, 1012, true), (5, -1, false), (1010, 1000, false),
    (2005, 2005, false), (1030, 1020, false),
  ])
  func `a leader without statements is followed only if it was restored with the same bump`(
    revision: Int64, compacted: Int64, isSame: Bool
  ) {
    let keeper = bumpedKeeper(peerAt: revision, compacted: compacted)
    let append = RaftMessage(type: .app, to: 1, from: 2, term: 2, logTerm: 1, index: 3, commit: 23)
    #expect(keeper.admits(append, term: 1, lastIndex: 3) == isSame)
    #expect(keeper.peersWithOtherBump == (isSame ? [] : [MemberID(2)]))
  }

  @Test(arguments: [(1015, true), (2005, false)])
  func `a follower that has served is admitted only if the log explains its revision`(
    revision: Int64, isSame: Bool
  ) {
    let start = RestoredStart(revision: 1005, compactRevision: 1005, SnapshotMetadata(index: 3))
    var check = BumpCheck(revision: revision, compactRevision: revision, against: start)
    let isAdmitted = check.admits(
      RaftMessage(type: .heartbeatResp, to: 1, from: 2, term: 2), lastIndex: 23, hasServed: true)
    #expect(isAdmitted == isSame && check.isRefuted != isSame)
  }

  @Test(arguments: [0, 3]) func `an empty peer may join a restored cluster only with an empty log`(
    lastIndex: UInt64
  ) {
    let keeper = bumpedKeeper(peerAt: 1, compacted: -1)
    let reply = RaftMessage(
      type: .appResp, to: 1, from: 2, term: 2, index: 9, reject: true, rejectHint: lastIndex)
    #expect(keeper.admits(reply, term: 2, lastIndex: 9) == (lastIndex == 0))
  }

  @Test func `an empty witness votes only in a new cluster, or for the only member with data`() {
    let keeper = Member(3, .bootstrapping, role: .witness).keeper
    func votes(logTerm: UInt64, ownTerm: UInt64) -> Bool {
      var request = RaftMessage(type: .preVote, to: 3, from: 1, term: 3)
      request.logTerm = logTerm
      return keeper.admits(request, term: ownTerm, lastIndex: 3)
    }
    #expect(votes(logTerm: 1, ownTerm: 1) && votes(logTerm: 2, ownTerm: 2) && !votes(logTerm: 2, ownTerm: 1))
    keeper.hear(statement(1) { $0.voters = members.map(\.id) })
    #expect(!votes(logTerm: 2, ownTerm: 1) && keeper.refusedCandidate == MemberID(1))
    keeper.hear(statement(1) { $0.voters = [MemberID(1), MemberID(3)] })
    #expect(votes(logTerm: 2, ownTerm: 1))
  }

  @Test(arguments: ["same", "fork"])
  func `a new leader is refused if its term differs from the same term among the uncommitted entries`(
    text: String
  ) {
    let keeper = Member(1, .known(original)).commit(term: 2, "").keeper
    #expect(keeper.hear(Member(2, .known(original)).commit(term: 2, "", "same").statement) == nil)
    let heartbeat = RaftMessage(type: .heartbeat, to: 1, from: 2, term: 3)
    #expect(
      keeper.admits(newLeader: heartbeat, tail: [Entry(term: 2, index: 5, data: text.bytes)])
        == (text == "same"))
  }

  @Test func `a new leader is refused if its own uncommitted entries are from a fork`() throws {
    let keeper = Member(1, .known(original)).commit(term: 2, "", "own").keeper
    let leader = Member(2, .known(original)).commit(term: 2, "")
    leader.keeper.started(withTail: [Entry(term: 2, index: 5, data: "fork".bytes)])
    #expect(keeper.hear(try #require(CopyStatement(text: leader.statement.text))) == nil)
    #expect(!keeper.admits(newLeader: RaftMessage(type: .heartbeat, to: 1, from: 2, term: 3), tail: []))
  }

  @Test func `a statement survives its text, and garbage is none`() {
    let member = Member(1, .known(original)).commit(term: 2, "", "a")
    member.keeper.hear(statement(2))
    #expect(CopyStatement(text: member.statement.text) == member.statement)
    for text in ["", "{}", "[1]", #"{"member":"1","cluster":"7","directory":"x"}"#] {
      #expect(CopyStatement(text: text) == nil)
    }
  }

  @Test func `a leftover record does not make a restored log pass for the old history`() {
    let old = Member(1, .known(original)).commit(term: 2, "").keeper.record
    let record = CopyRecord(stored: old.json, hasRun: false, restoredRevision: 8, newDirectory: RandomID(5))
    #expect(record.history == nil && record.branch?.firstRevision == 8 && record.directory == RandomID(5))
  }
}
