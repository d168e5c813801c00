import EtcdBase
import EtcdRaft
import EtcdWire
import Testing

@testable import EtcdReplica

/// Reads wait for the entries that a leader has reported, so it reports only those that should commit promptly.
@Suite struct ReportLimitTests {
  private let cluster: ThreeReplicas = ThreeReplicas()

  init() throws {
    cluster[0].timings.roundTrip = { _ in .milliseconds(120) }
    cluster.pass(seconds: 0.1)
    _ = try isReported(bytes: 1)
  }

  /// Makes a put that commits after `seconds`, and returns whether the leader has reported it.
  private func isReported(bytes: Int, seconds: Double = 0.1) throws -> Bool {
    cluster.drops = { $0.type == .app }
    try cluster.propose(.put(PutRequest(key: [1], value: Bytes(repeating: 0, count: bytes))))
    cluster.pass(seconds: seconds - 0.1)
    cluster.drops = { _ in false }
    cluster.pass(seconds: 0.1)
    try #require(cluster[0].node.log.committed == cluster[0].node.log.lastIndex)
    return reportedIndex == cluster[0].node.log.lastIndex
  }

  private var reportedIndex: UInt64? { cluster.delivered.last { $0.type == .appResp && $0.from == 1 }?.index }

  @Test func `a large write is reported only after one of its size has committed promptly`() throws {
    let sizes: [Int] = [1_000, 20_000, 20_000, 100_000, 100_000, 1_000]
    #expect(try sizes.map { try isReported(bytes: $0) } == [true, false, true, false, false, true])
  }

  @Test func `after a slow commit, nothing is reported until one has been prompt`() throws {
    let times: [Double] = [0.5, 0.5, 0.1, 0.1]
    #expect(try times.map { try isReported(bytes: 1, seconds: $0) } == [true, false, false, true])
  }

  @Test func `nothing is reported behind an entry that is too old`() throws {
    cluster.drops = { $0.type == .app }
    try cluster.propose(.put(PutRequest(key: [1])))
    let first: UInt64 = cluster[0].node.log.lastIndex
    cluster.pass(seconds: 0.3)
    try cluster.propose(.put(PutRequest(key: [1])))
    #expect(reportedIndex == first)
  }
}
