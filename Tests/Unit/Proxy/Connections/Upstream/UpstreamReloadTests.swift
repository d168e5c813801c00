import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdMemoryNetwork
import EtcdProxyHistory
import EtcdWire
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

/// Reloads of the flags that concern members. Hosts 1 and 2 belong to cluster 7, host 3 to cluster 8, and host 4 is down.
@Suite(.ownThread) final class UpstreamReloadTests {
  private let loop: EventLoop = EventLoop()
  private let directory: TemporaryDirectory = TemporaryDirectory()
  private var fakes: [FakeMember] = []
  private var members: UpstreamMembers?
  private var source: EndpointSource?
  private var resetCount: Int = 0

  init() throws {
    _ = MemoryNetwork(loop)
    for cluster: UInt64 in [7, 7, 8] { try addMember(of: cluster) }
    loop.onTurnEnd = { [unowned self] in
      while members?.flush() == true {}
      for fake in fakes { fake.flush() }
    }
  }

  deinit {
    loop.onTurnEnd = nil
    members?.close()
    source?.close()
    for fake in fakes { fake.close() }
  }

  private func addMember(of cluster: UInt64) throws {
    let added = try FakeMember(loop, "http://10.0.0.\(fakes.count + 1):2379")
    added.identity = ClusterIdentity(cluster: cluster)
    fakes.append(added)
    for fake in fakes { fake.members = fakes.filter { $0.identity == fake.identity }.map(\.url) }
  }

  private func http(_ host: Int, _ flags: String...) throws -> ProxyConfiguration {
    try configuration(
      [
        "proxy", "--share", "--data-dir", directory.path,
        "--initial-cluster=m=http://10.0.0.\(host):2379",
      ] + flags)
  }

  private func grpc(_ endpoints: String, _ flags: String...) throws -> ProxyConfiguration {
    try configuration(["grpc-proxy", "start", "--endpoints", endpoints] + flags)
  }

  @discardableResult
  private func start(_ first: ProxyConfiguration) throws -> UpstreamMembers {
    let started = UpstreamMembers(
      loop, first.upstream, tls: try UpstreamTLS(first.upstream, ProxyFeatures(), .silent), connectionLimit: 10,
      seed: 1, log: .silent)
    (members, source) = (started, try EndpointSource(first.source, started, seed: 1))
    started.history.onReset = { [unowned self] in resetCount += 1 }
    source?.start { #expect($0 == nil) }
    #expect(run(loop) { started.hasConnected })
    return started
  }

  private func reload(_ new: ProxyConfiguration) throws {
    members?.reconfigure(new.upstream)
    try source?.reconfigure(new.source)
  }

  /// The host that serves a read.
  private func reader() throws -> Int? {
    let before = fakes.map(\.keys.count)
    let client = Client(OwnCalls(try #require(members), ClientSettings(endpoints: [])))
    _ = try call(client, EtcdRPC.rangeOnce, RangeRequest(key: "k".bytes))
    return fakes.indices.first { fakes[$0].keys.count > before[$0] }.map { $0 + 1 }
  }

  private func serves(_ cluster: UInt64) -> Bool {
    run(loop) { members?.history.decision.followed?.cluster == cluster && members?.hasConnected == true }
  }

  @Test func `other peers of the same cluster change nothing, and those of another cluster move the proxy`()
    throws
  {
    let members = try start(http(1))
    let pools = members.pools.map(\.id)
    try reload(http(2))
    #expect(try reader() != 3)
    #expect(run(loop) { members.history.choice.doubt == nil })
    #expect(resetCount == 0 && members.pools.map(\.id) == pools)
    try reload(http(3))
    #expect(serves(8))
    #expect(try reader() == 3 && resetCount == 1)
    #expect(members.history.saved?.record.peers == [fakes[2].url])
  }

  @Test func `the former cluster is not served while the new one is down`() throws {
    let members = try start(http(1))
    try reload(http(4))
    #expect(run(loop) { members.history.decision.problem != nil })
    #expect(throws: RPCFailure.self) { try self.reader() }
    try addMember(of: 9)
    #expect(serves(9))
    #expect(try reader() == 4)
  }

  @Test func `a mistaken reload can be reverted although the original member is gone`() throws {
    let members = try start(http(1))
    try reload(http(2))
    #expect(run(loop) { members.history.choice.doubt == nil })
    fakes[0].close()
    try reload(http(4))
    #expect(run(loop) { members.history.decision.problem != nil })
    try reload(http(1))
    #expect(serves(7))
    #expect(try reader() == 2)
  }

  @Test func `weights and the refresh interval apply at once`() throws {
    let members = try start(http(1))
    fakes[0].name = "renamed"
    try reload(http(1, "--refresh-interval=50ms", "--endpoint-weights=10.0.0.2:2379=60000"))
    #expect(run(loop) { members.pools.allSatisfy { $0.memberName == "renamed" && members.isConnected($0.id) } })
    #expect(try (0..<4).map { _ in try reader() } == [2, 2, 2, 2])
  }

  @Test func `a gRPC proxy swaps its endpoints without a failed call, and follows them to another cluster`()
    throws
  {
    try start(grpc("10.0.0.1:2379"))
    for (host, resets) in [(2, 0), (1, 0), (3, 1)] {
      try reload(grpc("10.0.0.\(host):2379"))
      #expect(try reader() == host && resetCount == resets)
    }
  }

  @Test func `auto-sync can be turned on and off`() throws {
    let members = try start(grpc("10.0.0.1:2379"))
    try reload(grpc("10.0.0.1:2379", "--endpoints-auto-sync-interval=20ms"))
    #expect(run(loop) { fakes[0].requests.contains { $0.hasSuffix("/MemberList") } })
    members.install([MemberEndpoint(url: fakes[1].url)])
    try reload(grpc("10.0.0.1:2379"))
    #expect(try reader() == 1)
  }
}
