import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdPlatform
import EtcdReplica
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdMemberServices
@testable import EtcdMemoryMember

/// A follower whose leader is the test.
@Suite struct LeaderCallTests {
  private let bench: ServiceBench
  private let client: MemoryClient
  private var replica: MemoryReplica { bench.replica }

  init() throws {
    bench = try ServiceBench()
    client = bench.client()
    replica.isLeader = false
  }

  private func post(_ path: String, _ ids: Int...) {
    _ = client.request("POST", path, body: ids.map { "{\"ID\":\($0)}" }.joined().bytes)
    bench.endTurn()
  }

  private var ttls: [Substring] { String(utf8: client.output()).matches(of: /"TTL":"(-?\d+)"/).map(\.1) }

  @Test func `renewals travel with Raft's messages, and one that has to wait delays no other stream`() throws {
    replica.hasGoLeader = false
    for _ in 0..<3 {
      _ = bench.post("/v3/lease/keepalive", #"{"ID":9}"#)
      try #require(replica.leaseQueries.count == 1)
      replica.leaseQueries.removeLast().done([.unknown])
    }
    post("/v3/lease/keepalive", 1, 2)
    try #require(replica.leaseQueries.map { $0.queries.map(\.id.rawValue) } == [[1, 2]])
    replica.leaseQueries.removeLast().done([.unknown, .alive(ttl: 20, grantedTTL: 20)])
    #expect(client.output().isEmpty)
    replica.repeatCalls()
    try #require(replica.leaseQueries.isEmpty == false && replica.leaderCalls.isEmpty)
    while let asked = replica.leaseQueries.popLast() {
      asked.done(asked.queries.map { _ in .alive(ttl: 10, grantedTTL: 10) })
      bench.endTurn()
    }
    #expect(ttls == ["10", "20"])
  }

  @Test func `a renewal that keeps waiting lets the later replies of its stream pass`() {
    replica.hasGoLeader = false
    post("/v3/lease/keepalive", 1, 2)
    replica.leaseQueries.popLast()?.done([.unknown, .alive(ttl: 20, grantedTTL: 20)])
    replica.repeatCalls()
    System.sleep(for: Limits.Lease.orderTime)
    bench.loop.advanceNow()
    replica.leaseQueries.popLast()?.done([.unknown])
    #expect(ttls == ["20"])
    replica.repeatCalls()
    replica.leaseQueries.popLast()?.done([.alive(ttl: 10, grantedTTL: 10)])
    #expect(ttls == ["10"])
  }

  @Test(arguments: [
    (400, "not a primary lessor"), (404, "404 page not found"), (404, "<html>"), (408, ""), (200, ""),
  ])
  func `a renewal without an answer is repeated, and the replies keep their order`(status: Int, body: String)
    throws
  {
    post("/v3/lease/keepalive", 1, 2)
    try #require(replica.leaderCalls.count == 2)
    replica.leaderCalls[0].done(CallOutcome(status: status, body: body.bytes))
    replica.leaderCalls[1].done(.answered(LeaseKeepAliveResponse(id: 2, ttl: 20).encoded()))
    #expect(client.output().isEmpty)
    replica.repeatCalls()
    try #require(replica.leaderCalls.count == 3)
    replica.leaderCalls[2].done(.answered(LeaseKeepAliveResponse(id: 1, ttl: 10).encoded()))
    #expect(ttls == ["10", "20"])
  }

  @Test(arguments: ["/v3/lease/keepalive", "/v3/lease/timetolive"])
  func `a follower that becomes leader answers itself`(path: String) {
    _ = bench.post("/v3/lease/grant", #"{"ID":"7","TTL":"60"}"#)
    post(path, 7)
    replica.leaderCalls.first?.done(.noAnswer("the leader changed"))
    replica.isLeader = true
    replica.repeatCalls()
    #expect(ttls == ["60"])
  }

  @Test func `a promotion waits for the next leader`() throws {
    post("/v3/cluster/member/promote", 7)
    replica.leaderCalls.first?.done(.noAnswer("no leader"))
    replica.repeatCalls()
    try #require(replica.leaderCalls.count == 2)
    replica.leaderCalls[1].done(.refused(status: 404, "membership: ID not found"))
    #expect(String(utf8: client.output()).contains("member not found"))
  }
}
