import EtcdBase
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdRecovery

private func signature(of message: Bytes, secret: String = "secret") -> String { secret + hex(message) }

private func member(
  _ peerPort: PeerPortRecord, _ claim: CopyRecord.Claim = .known(original), role: MemberRole = .usual
) -> Member {
  Member(1, claim, role: role, peerPort: peerPort) { $0.contains(signature(of: $1)) }.commit(term: 2, "")
}

extension Member {
  fileprivate var peerPort: PeerPortRecord { keeper.record.peerPort }

  fileprivate func commit(_ entry: PeerPortEntry, secret: String = "secret") {
    commit(term: 2, data: entry.data(requestID: 1) { [signature(of: $0, secret: secret)] })
  }

  fileprivate func hear(_ peerPort: PeerPortRecord, isProven: Bool = true, of history: History = original) {
    keeper.hear(
      EtcdRecoveryTests.statement(2, .known(history)) { $0.record.peerPort = peerPort }, isProven: isProven)
  }
}

@Suite struct PeerPortTests {
  @Test(arguments: [
    PeerPortRecord.open, .assumedClosed, .logged(isClosed: true, index: 9), .logged(isClosed: false, index: 0),
  ])
  func `a statement carries the record`(peerPort: PeerPortRecord) {
    let sent = statement(1) { $0.record.peerPort = peerPort }
    #expect(CopyStatement(text: sent.text)?.record.peerPort == peerPort)
  }

  @Test func `a field that cannot be read keeps the port closed`() {
    for json in [JSONValue.null, .string("open"), JSONValue(["closed": .bool(false)])] {
      #expect(PeerPortRecord(json: json) == .assumedClosed)
    }
  }

  @Test func `signed entries close the port and hold it open`() {
    let member = member(.open)
    member.commit(member.keeper.peerPortEntry(isClosed: true, term: 2))
    #expect(member.peerPort == .logged(isClosed: true, index: 5))
    member.commit(member.keeper.peerPortEntry(isClosed: false, term: 2))
    #expect(member.peerPort == .logged(isClosed: false, index: 6))
  }

  @Test func `an entry counts only with the secret, in its cluster and term, and for its members`() {
    let member = member(.assumedClosed)
    let valid = member.keeper.peerPortEntry(isClosed: false, term: 2)
    member.commit(valid, secret: "other")
    let edits: [(inout PeerPortEntry) -> Void] = [
      { $0.cluster = ClusterID(8) }, { $0.term = 1 }, { $0.members.removeFirst() },
    ]
    for edit in edits {
      var entry = valid
      edit(&entry)
      member.commit(entry)
    }
    #expect(member.peerPort == .assumedClosed)
    member.commit(valid)
    #expect(!member.peerPort.isClosed)
  }

  @Test func `an entry that is replayed or overtaken does not undo a later one`() {
    let member = member(.open)
    let opening = member.keeper.peerPortEntry(isClosed: false, term: 2)
    let overtaken = member.keeper.peerPortEntry(isClosed: true, term: 2)
    member.commit(opening)
    member.commit(overtaken)
    #expect(member.peerPort == .logged(isClosed: false, index: 5))
    member.commit(member.keeper.peerPortEntry(isClosed: true, term: 2))
    member.commit(opening)
    #expect(member.peerPort == .logged(isClosed: true, index: 7))
  }

  @Test func `a lagging member keeps the newer record of a peer while it catches up`() {
    let member = member(.open)
    member.hear(.logged(isClosed: false, index: 90))
    var older = member.keeper.peerPortEntry(isClosed: true, term: 2)
    older.after = 0
    member.commit(older)
    #expect(member.peerPort == .logged(isClosed: false, index: 90))
  }

  @Test func `a forced start keeps the state, and ignores the entries of its old timeline`() {
    var record = statement(1) { $0.record.peerPort = .logged(isClosed: true, index: 90) }.record
    record.force()
    let member = member(record.peerPort, record.claim)
    member.commit(member.keeper.peerPortEntry(isClosed: false, term: 2))
    #expect(member.peerPort == .assumedClosed)
    #expect(
      PeerPortRecord.logged(isClosed: false, index: 90).inNewTimeline == .logged(isClosed: false, index: 0))
    #expect(PeerPortRecord.open.inNewTimeline == .open)
  }

  @Test func `only a newer record from a proven peer of the same history is adopted`() {
    let closed = PeerPortRecord.logged(isClosed: true, index: 9)
    let member = member(closed)
    member.hear(.logged(isClosed: false, index: 10), isProven: false)
    member.hear(.logged(isClosed: false, index: 10), of: stranger)
    member.hear(.logged(isClosed: false, index: 8))
    member.hear(.open)
    #expect(member.peerPort == closed)
    member.hear(.logged(isClosed: false, index: 10))
    #expect(member.peerPort == .logged(isClosed: false, index: 10))
  }

  @Test func `an open peer opens a newcomer, but no member that has served or was restored`() {
    let joiner = member(.assumedClosed, .unknown)
    joiner.hear(.open, isProven: false)
    #expect(joiner.peerPort == .assumedClosed)
    let witness = member(.assumedClosed, role: .witness)
    let serving = member(.assumedClosed)
    for member in [witness, serving] { member.keeper.beganServing() }
    for member in [joiner, witness, serving] { member.hear(.open) }
    #expect([joiner, witness, serving].map(\.peerPort) == [.open, .open, .assumedClosed])

    let unrecorded = Member(1, .unknown, isNew: false, lastTerm: 2, peerPort: .assumedClosed)
    unrecorded.hear(.open)
    #expect(unrecorded.peerPort == .assumedClosed)

    let branch = Branch(origin: .restored, parent: nil, revision: 5, firstRevision: 5)
    let restored = member(.assumedClosed, .branching(branch))
    #expect(restored.keeper.hear(statement(2, .branching(branch)), isProven: true) == nil)
    #expect(restored.peerPort == .assumedClosed)
  }
}
