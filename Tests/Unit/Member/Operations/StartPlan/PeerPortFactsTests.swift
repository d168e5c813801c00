import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoin
import EtcdRecovery
import Testing

@testable import EtcdStartPlan

private func facts(hasSecret: Bool = true, history: JSONValue? = nil, hasData: Bool = true) -> StartFacts {
  var settings = Settings.defaults
  if hasSecret { settings.join.secretFile = "/join.secret" }
  var facts = StartFacts(settings, DataDirectory("/data"), after: nil)
  facts.use = hasData ? .member : .nothing
  facts.hasData = hasData
  facts.hasWAL = hasData
  facts.historyFile = history
  return facts
}

private func file(_ peerPort: PeerPortRecord) -> JSONValue {
  var record = CopyRecord(directory: RandomID(1), isNew: true, claim: .unknown)
  record.peerPort = peerPort
  return record.json
}

@Suite struct PeerPortFactsTests {
  @Test(arguments: [true, false])
  func `an empty or restored directory starts closed only with a secret`(hasSecret: Bool) {
    let expected: PeerPortRecord = hasSecret ? .assumedClosed : .open
    let leftover = file(.logged(isClosed: false, index: 9))
    #expect(facts(hasSecret: hasSecret, history: leftover, hasData: false).peerPort == expected)
    #expect(facts(hasSecret: hasSecret, history: JSONValue(["branch": .object([])])).peerPort == expected)
  }

  @Test func `existing data starts as recorded, and open without a record`() {
    #expect(facts().peerPort == .open)
    for record in [PeerPortRecord.open, .assumedClosed, .logged(isClosed: false, index: 9)] {
      #expect(facts(history: file(record)).peerPort == record)
    }
  }

  @Test func `a member that a leader has admitted starts as that leader was`() {
    func peerPort(isNewCluster: Bool, isClosed: Bool?) -> PeerPortRecord {
      var facts = facts(hasData: false)
      facts.record.id = MemberID(1)
      let seat = Seat(id: MemberID(1), name: "a", peerURLs: [])
      facts.record.membership = InitialMembership(cluster: 7, seats: [seat], isNewCluster: isNewCluster)
      facts.record.membership?.isClosed = isClosed
      return facts.peerPort
    }
    #expect(peerPort(isNewCluster: false, isClosed: nil) == .open)
    #expect(peerPort(isNewCluster: false, isClosed: true) == .assumedClosed)
    #expect(peerPort(isNewCluster: true, isClosed: nil) == .assumedClosed)
  }

  @Test(arguments: [true, false])
  func `the copy beside the WAL keeps the port closed when the history file is lost`(hasSecret: Bool) {
    var facts = facts(hasSecret: hasSecret)
    facts.orphanedHistoryFile = file(.logged(isClosed: true, index: 9))
    #expect(hasSecret ? facts.peerPort == .assumedClosed : facts.contradiction != nil)
    facts.orphanedHistoryFile = file(.logged(isClosed: false, index: 9))
    #expect(facts.peerPort == .open && facts.plan == .serve)
  }

  @Test func `only a logged closing refuses a start without the secret`() {
    let closed = file(.logged(isClosed: true, index: 9))
    #expect(facts(hasSecret: false, history: closed).contradiction?.contains("--join-secret-file") == true)
    #expect(facts(history: closed).plan == .serve)
    for record in [PeerPortRecord.open, .assumedClosed, .logged(isClosed: false, index: 9)] {
      let facts = facts(hasSecret: false, history: file(record))
      #expect(facts.plan == .serve && !facts.peerPort.isClosed)
    }
  }
}
