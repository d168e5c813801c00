import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdInternalClient
import EtcdWire
import Testing

@testable import EtcdForwarding
@testable import EtcdProxyServer
@testable import EtcdUpstream

/// A gRPC proxy in front of two members, of which the first one becomes late.
@Suite(.ownThread) struct LatenessTests {
  private let proxies = GRPCProxies()
  private let fakes: [FakeMember]
  private let client: Client
  private var members: UpstreamMembers { proxies.commands[0].members }

  init() throws {
    fakes = try proxies.members(2)
    (fakes[0].historyFields, fakes[1].historyFields) = (#""member":"a","#, #""member":"b","#)
    client = try proxies.start(["--endpoints=10.0.0.1:2379,10.0.0.2:2379"])
    #expect(run(proxies.loop) { members.table.records.map(\.state) == [.healthy, .healthy] })
  }

  private func read(_ count: Int) throws {
    for _ in 0..<count { #expect(try call(client, EtcdRPC.rangeOnce, RangeRequest(key: "k".bytes)).count == 1) }
  }

  @Test func `a read at a frozen member is hedged, and the member gets requests again when it responds`() throws
  {
    fakes[0].isFrozen = true
    try read(6)
    // The frozen member also gets the read that tests it.
    #expect(members.hedgeCount == 1 && fakes[0].requests.count <= 2 && fakes[1].requests.count == 6)
    fakes[0].isFrozen = false
    #expect(run(proxies.loop) { members.table.hasAlternative(to: members.pools[1].id) })
  }

  @Test func `a member that passes challenges but answers no read is avoided after one hedge`() throws {
    fakes[0].holdsCalls = true
    try read(6)
    #expect(fakes[0].held.count <= 2 && members.hedgeCount == 1)
  }

  @Test
  func `a member that keeps a write waiting and fails the read test counts as leaderless until it answers`() {
    fakes[0].holdsCalls = true
    for _ in fakes {
      client.callOnce("/etcdserverpb.KV/Put", PutRequest(key: [1]), timeout: .seconds(1)) { _ in }
    }
    #expect(run(proxies.loop) { members.table.records[0].state == .leaderless })
    fakes[0].holdsCalls = false
    #expect(run(proxies.loop) { members.table.records[0].state == .healthy })
  }

  @Test func `a member that keeps a renewal waiting is slow before a high limit of reads has passed`() {
    for (fake, pool) in zip(fakes, members.pools) {
      fake.holdsCalls = true
      while pool.pace.limit(for: .read) < .seconds(600) {
        pool.pace.answered(.read, sentAt: members.now - pool.pace.limit(for: .read) * 2, at: members.now)
      }
    }
    client.callOnce("/etcdserverpb.Lease/LeaseKeepAlive", LeaseKeepAliveRequest(id: 1), timeout: .seconds(9)) {
      _ in
    }
    #expect(run(proxies.loop) { members.pools.contains { members.table.lateness(of: $0.id) == .slow } })
  }

  @Test func `a list is not hedged while its member passes challenges`() throws {
    try read(210)
    let before = members.hedgeCount
    for fake in fakes { fake.holdsCalls = true }
    var hasEnded = false
    client.probe(RangeRequest(key: [1], rangeEnd: [2]), timeout: .milliseconds(600)) { _ in hasEnded = true }
    #expect(run(proxies.loop) { hasEnded } && members.hedgeCount == before)
  }

  @Test func `a write at a member that the leader has lost fails, and is not repeated`() {
    fakes[0].isFrozen = true
    fakes[1].historyFields += #""lost":["a"],"#
    var failures: [RPCStatus] = []
    for _ in fakes {
      client.callOnce("/etcdserverpb.KV/Put", PutRequest(key: [1]), timeout: .seconds(9)) {
        if case .failure(let status) = $0 { failures.append(status) }
      }
    }
    #expect(run(proxies.loop) { !failures.isEmpty })
    #expect(
      failures.map(\.code) == [.unavailable]
        && fakes.map { $0.requests.count { $0.hasSuffix("/Put") } } == [1, 1])
  }

  @Test func `a member that the leader has lost keeps its connection while it responds to the proxy`() throws {
    let connection = try #require(members.pools[0].shared.first)
    members.leaderHasLost(try #require(connection.finding?.member))
    #expect(connection.isAvailable)
  }
}

@Suite struct LatenessRulesTests {
  @Test(arguments: [1, 40, 600] as [Int64])
  func `the limit follows the usual response time, and one outlier moves it little`(usual: Int64) {
    var times = ResponseTimes()
    for _ in 0..<50 { times.add(sentAt: at(0), at: at(usual)) }
    #expect(times.limit == .milliseconds(usual + 20))
    times.add(sentAt: at(1_000), at: at(31_000))
    #expect(times.limit < .milliseconds(3 * (usual + 20)))
  }

  @Test func `many reads that wait for one election count as one outlier`() {
    var times = ResponseTimes()
    for _ in 0..<50 { times.add(sentAt: at(0), at: at(1)) }
    for _ in 0..<60 { times.add(sentAt: at(100), at: at(1_600)) }
    #expect(times.limit < .milliseconds(60))
  }

  @Test func `one prompt response ends a limit that a series of slow ones has raised`() {
    var times = ResponseTimes()
    for second: Int64 in 0..<20 { times.add(sentAt: at(second * 3_000), at: at(second * 3_000 + 2_900)) }
    times.add(sentAt: at(60_000), at: at(60_001))
    #expect(times.limit < .milliseconds(30))
  }

  @Test func `a first read that waits for an election does not set the limit`() {
    var pace = EndpointPace()
    pace.challengeAnswered(sentAt: at(0), at: at(1))
    pace.answered(.read, sentAt: at(0), at: at(1_500))
    #expect(pace.limit(for: .renewal) < .milliseconds(60))
  }

  @Test func `a renewal at a distant member does not wait for the limit of reads`() {
    var pace = EndpointPace()
    for _ in 0..<50 { pace.answered(.read, sentAt: at(0), at: at(220)) }
    pace.answered(.read, sentAt: at(1_000), at: at(2_500))
    #expect(pace.limit(for: .read) > .milliseconds(500))
    #expect(pace.limit(for: .renewal) == .milliseconds(250))
  }

  @Test func `a renewal is not overdue because of the distance alone`() {
    var pace = EndpointPace()
    pace.challengeAnswered(sentAt: at(0), at: at(320))
    for _ in 0..<50 { pace.answered(.renewal, sentAt: at(0), at: at(640)) }
    #expect(pace.limit(for: .renewal) > .milliseconds(640))
  }

  @Test func `an estimate without new responses returns to the round-trip time`() {
    var pace = EndpointPace()
    pace.challengeAnswered(sentAt: at(0), at: at(1))
    for second: Int64 in 0..<20 {
      pace.answered(.write, sentAt: at(second * 1_000), at: at(second * 1_000 + 900))
    }
    #expect(pace.limit(for: .write) > .milliseconds(900))
    for second: Int64 in 20...90 { pace.tick(at: at(second * 1_000)) }
    #expect(pace.limit(for: .write) < .milliseconds(30))
  }

  @Test(arguments: [1, 4, 100])
  func `a stream keeps exactly its unanswered renewals, in whatever order replies come`(piece: Int) {
    func frames(_ messages: [some WireMessage]) -> Bytes {
      messages.flatMap { $0.encoded().withSpan { Bytes(framing: $0) } }
    }
    var (replies, open) = (RenewalReplies(), frames([1, 2, 3, 2].map { LeaseKeepAliveRequest(id: $0) }))
    let body = frames([2, 1].map { LeaseKeepAliveResponse(id: $0, ttl: 9) })
    for start in stride(from: 0, to: body.count, by: piece) {
      open = body[start...].prefix(piece).withSpan { replies.receive($0, answering: open) } ?? []
    }
    #expect(replies.isBetweenMessages && open == frames([3, 2].map { LeaseKeepAliveRequest(id: $0) }))
  }

  @Test func `hedges stay below two percent even if every read is late`() {
    var hedges = 0
    for var budget in [Limits.Lateness.lateHedges, Limits.Lateness.trialHedges].map(HedgeBudget.init) {
      for _ in 0..<20_000 {
        budget.earn()
        guard budget.allowsHedge else { continue }
        budget.spend()
        hedges += 1
      }
    }
    #expect((300...400).contains(hedges))
  }
}
