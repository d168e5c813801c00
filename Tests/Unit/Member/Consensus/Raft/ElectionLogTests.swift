import EtcdBase
import EtcdWire
import Synchronization
import Testing

@testable import EtcdRaft

/// Counts the lines that are written without `--log-level debug`.
private final class CountingSink: LogSink {
  private let lines = Mutex(0)
  var count: Int { lines.withLock { $0 } }
  func accepts(_ level: LogLevel, package: String) -> Bool { level >= .info }
  func write(_ level: LogLevel, package: String, message: String, fields: [LogField]) {
    lines.withLock { $0 += 1 }
  }
}

@Suite struct ElectionLogTests {
  @Test(arguments: [true, false])
  func `without a quorum the first elections are logged, and again after there was a leader`(preVotes: Bool)
    throws
  {
    let sink = CountingSink()
    var node = makeNode(1, voters: [1, 2, 3]) {
      $0.preVotes = preVotes
      $0.log = Log(sink, package: "raft")
    }
    func elections() -> Int {
      let before = sink.count
      for _ in 0..<200 { node.tick() }
      _ = node.takeMessages()
      return sink.count - before
    }
    let first = elections()
    #expect(first >= 3 * 5 && first < 4 * 6)
    #expect(elections() == 0)
    try node.step(RaftMessage(type: .heartbeat, to: 1, from: 2, term: max(1, node.term)))
    #expect((15..<28).contains(elections()))
  }

  @Test func `the refusal of a witness is explained once, even late in an outage`() throws {
    let sink = CountingSink()
    var node = makeNode(1, voters: [1, 2, 3], terms: [1]) {
      $0.preVotes = true
      $0.log = Log(sink, package: "raft")
    }
    node.witness = 3
    func lines(afterRefusalOf voter: UInt64) throws -> Int {
      for _ in 0..<200 { node.tick() }
      _ = node.takeMessages()
      let before = sink.count
      try node.step(RaftMessage(type: .preVoteResp, to: 1, from: voter, term: node.term, reject: true))
      return sink.count - before
    }
    let counts = try [2, 3, 3].map(lines)
    #expect(counts == [0, 1, 0])
  }
}
