import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdMemoryNetwork
import EtcdTLS
import EtcdWire
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

/// A proxy's connections to two members, and its own calls on them.
@Suite(.ownThread) final class UpstreamMembersTests {
  private let loop = EventLoop()
  private let fakes: [FakeMember]
  private let members: UpstreamMembers
  private let client: Client

  init() throws {
    _ = MemoryNetwork(loop)
    fakes = [try FakeMember(loop, "http://10.0.0.1:2379"), try FakeMember(loop, "http://10.0.0.2:2379")]
    let settings = try configuration("grpc-proxy start").upstream
    members = UpstreamMembers(
      loop, settings, tls: try UpstreamTLS(settings, ProxyFeatures(), .silent), connectionLimit: 10, seed: 1,
      log: .silent)
    client = Client(OwnCalls(members, ClientSettings(endpoints: [])))
    loop.onTurnEnd = { [members, fakes] in
      while members.flush() {}
      for fake in fakes { fake.flush() }
    }
  }

  deinit {
    members.close()
    for fake in fakes { fake.close() }
    loop.onTurnEnd = nil
  }

  private func install(_ fakes: [FakeMember]) { members.install(fakes.map { MemberEndpoint(url: $0.url) }) }
  private func isConnected(_ flags: [Bool]) -> Bool {
    run(loop) { members.pools.map { members.isConnected($0.id) } == flags }
  }

  /// How many of these reads each member got.
  private func spread(of count: Int) throws -> [Int] {
    let before = fakes.map(\.requests.count)
    for _ in 0..<count {
      #expect(try call(client, EtcdRPC.rangeOnce, RangeRequest(key: "k".bytes)).header?.revision == 5)
    }
    return zip(fakes, before).map { $0.requests.count - $1 }
  }

  @Test func `calls go to the connected members in turn, and to the other one when a member is gone`() throws {
    install(fakes)
    #expect(isConnected([true, true]))
    #expect(try spread(of: 4) == [2, 2])
    fakes[0].close()
    #expect(isConnected([false, true]))
    #expect(try spread(of: 4) == [0, 4])
  }

  @Test func `a call that waits for a member fails when none can be reached`() {
    fakes[0].close()
    install([fakes[0]])
    #expect(performing: { try spread(of: 1) }, throws: { ($0 as? RPCFailure)?.status.code == .unavailable })
  }

  @Test func `a member without a leader gets no calls, and loses its open ones, while another one serves`()
    throws
  {
    install([fakes[0]])
    fakes[0].holdsCalls = true
    var failure: RPCFailure?
    client.call(EtcdRPC.put, PutRequest(), deadline: nil) {
      if case .failure(let found) = $0 { failure = found }
    }
    #expect(run(loop) { fakes[0].held.count == 1 })
    fakes[0].refusal = { _ in .noLeader }
    install(fakes)
    #expect(run(loop) { members.table.records.map(\.state) == [.leaderless, .healthy] })
    #expect(try spread(of: 4) == [0, 4])
    #expect(run(loop) { failure != nil })
    #expect(failure?.status.code == .unavailable)
    (fakes[0].refusal, fakes[0].holdsCalls) = ({ _ in nil }, false)
    #expect(run(loop) { members.table.records.allSatisfy { $0.state == .healthy && $0.isConnected } })
    #expect(try spread(of: 4) == [2, 2])
  }

  @Test func `other members get the new calls, and those under way go on`() throws {
    install([fakes[0]])
    fakes[0].holdsCalls = true
    var result: Result<RangeResponse, RPCFailure>?
    client.call(EtcdRPC.range, RangeRequest(), deadline: loop.now + .seconds(5)) { result = $0 }
    #expect(run(loop) { fakes[0].held.count == 1 })
    install([fakes[1]])
    #expect(try spread(of: 2) == [0, 2])
    #expect(result == nil)
    fakes[0].held[0].replyUnary(RangeResponse(count: 7).encoded())
    #expect(run(loop) { result != nil })
    #expect(try result?.get().count == 7)
  }

  private func pass(_ time: TimeSpan) {
    let end: Instant = loop.now + time
    #expect(run(loop) { loop.now >= end })
  }

  @Test func `the time for calls to a removed endpoint starts when no other one stands in for it`() {
    var settings: UpstreamSettings = members.settings
    settings.removalTime = .seconds(1)
    // This shortens the interval of the review.
    settings.writeTimeout = .milliseconds(400)
    members.reconfigure(settings)
    install([fakes[0]])
    fakes[0].holdsCalls = true
    var endedAt: Instant?
    client.call(EtcdRPC.put, PutRequest(), deadline: nil) { [loop] _ in endedAt = loop.now }
    #expect(run(loop) { fakes[0].held.count == 1 })
    var seed = MemberEndpoint(url: fakes[1].url)
    seed.replacedURLs = [fakes[0].url]
    members.install([seed])
    pass(.milliseconds(1_200))
    #expect(endedAt == nil)
    let removedAt: Instant = loop.now
    install([fakes[1]])
    #expect(run(loop) { endedAt != nil })
    #expect((endedAt ?? removedAt) - removedAt >= .milliseconds(500))
  }

  @Test func `a client of one member calls no other one`() throws {
    install(fakes)
    let pinned = Client(OwnCalls(members, client.settings, lane: .mirror, onlyMember: members.pools[1].id))
    for _ in 0..<3 { _ = try call(pinned, EtcdRPC.rangeOnce, RangeRequest()) }
    #expect(fakes.map(\.requests.count) == [0, 3])
  }
}
