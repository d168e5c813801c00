import EtcdBase
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire
import Testing

@testable import EtcdConfig
@testable import EtcdMemberServices
@testable import EtcdMemoryMember
@testable import EtcdServer

@Suite struct PublisherTests {
  private let replica = MemoryReplica(members: [
    MemberRecord(id: MemberID(0x8e9e_05c5_2164_694d), peerURLs: ["http://a:2380"])
  ])

  @Test func `a member publishes itself once there is a leader, and again after a failure`() throws {
    var settings = Settings.defaults
    settings.name = "a"
    for member in replica.stateMachine.membership.members { replica.stateMachine.membership.add(member) }
    var published = 0
    let publisher = Publisher(replica.context(settings), mayPublish: { true }) { published += 1 }
    replica.leaderID = 0
    #expect(!publisher.step())
    replica.leaderID = 1
    replica.failure = .timeout
    #expect(publisher.step() && published == 0)
    replica.failure = nil
    #expect(publisher.step() && published == 1)
    #expect(replica.stateMachine.membership[replica.id]?.name == "a")
    #expect(!publisher.step())
  }
}

@Suite struct ClusterVersionTests {
  @Test(arguments: [(1, true, "3.5"), (1, false, nil), (2, true, nil)])
  func `only a leader alone sets the cluster version at once`(members: Int, isLeader: Bool, version: String?) {
    let replica = MemoryReplica(
      members: (1...members).map { MemberRecord(id: MemberID(UInt64($0)), peerURLs: ["http://a:\($0)"]) })
    replica.isLeader = isLeader
    let membership = replica.stateMachine.membership
    ClusterVersion(replica.context()) { $0([:]) }.setWhenAlone()
    #expect(membership.version?.short == version)
  }
}

@Suite struct TreeExpiryTests {
  @Test func `the leader removes expired keys, a follower does not`() {
    let replica = MemoryReplica()
    let tree = replica.stateMachine.v2
    replica.propose(V2Request(method: "PUT", path: "/1/a", val: "b", expiration: 1_000_000_000_000_000_000)) {
      _ in
    }
    #expect(tree.value(at: "/1/a") == "b")
    let expiry = TreeExpiry(replica.context())
    replica.isLeader = false
    expiry.step()
    #expect(tree.value(at: "/1/a") == "b")
    replica.isLeader = true
    expiry.step()
    #expect(tree.value(at: "/1/a") == nil)
  }
}

/// In JSON, bytes are base64: `YQ==` is "a".
@Suite struct CompactionsTests {
  private let bench: ServiceBench
  private let compactions: Compactions

  init() throws {
    bench = try ServiceBench()
    let replica = bench.replica
    let responder = try #require(replica.responder)
    var settings = Settings.defaults
    settings.autoCompaction = .revision(1)
    compactions = Compactions(
      replica.context(settings, loop: bench.loop), storage: replica,
      CompactionHashes(store: replica.stateMachine.store, isEnabled: false, log: .silent), responder,
      CostLog(bench.metrics, seed: 1, settings: .defaults, loop: bench.loop, log: .silent))
    replica.replyWhenRemoved = compactions.replyWhenRemoved
    replica.whenIdle = compactions.whenIdle
  }

  private func put(_ count: Int) { for _ in 0..<count { _ = bench.post("/v3/kv/put", #"{"key":"YQ=="}"#) } }

  @Test func `the hash of a compaction is that of its revision, and outlives the rows`() throws {
    let store = bench.replica.stateMachine.store
    put(5)
    let hashes = CompactionHashes(store: store, isEnabled: true, log: .silent)
    for (revision, former) in [(4, -1), (6, 4)] as [(Int64, Int64)] {
      let known = try HashComputation(store: store, revision: revision).finish()
      try store.compact(at: revision)
      for _ in 0..<100 where store.isCompacting && !hashes.step() { _ = store.compactSlice() }
      #expect(hashes.hash(at: revision) == known && known.compactRevision == former)
    }
    #expect(hashes.hash(at: 5) == nil && hashes.all.count == 2)
  }

  @Test func `a physical compaction gets its reply when its rows are removed`() {
    put(3)
    let client = bench.client()
    let body = #"{"revision":"3","physical":true}"#
    #expect(client.request("POST", "/v3/kv/compaction", body: body.bytes).status == 0)
    let store = bench.replica.stateMachine.store
    #expect(store.compactRevision == 3 && store.isCompacting)
    for _ in 0..<100 where store.isCompacting { compactions.step(hasWaitingCallers: false) }
    #expect(!store.isCompacting && MemoryClient.Reply(client.output()).status == 200)
  }

  @Test func `a defragmentation begins when the rows of a compaction are removed`() throws {
    put(3)
    bench.replica.lackOfSpaceForCopy = nil
    let store = bench.replica.stateMachine.store
    try store.compact(at: 3)
    let client = bench.client()
    #expect(client.request("POST", "/v3/maintenance/defragment", body: "{}".bytes).status == 0)
    #expect(store.isCompacting && bench.replica.defragmentations == 0)
    for _ in 0..<100 where store.isCompacting { compactions.step(hasWaitingCallers: false) }
    #expect(bench.replica.defragmentations == 1)
  }

  @Test func `the leader compacts every five minutes, a follower never`() {
    put(5)
    let store = bench.replica.stateMachine.store
    let start = bench.loop.now
    compactions.tick(now: start)
    bench.replica.isLeader = false
    compactions.tick(now: start + .seconds(301))
    #expect(store.compactRevision <= 0)
    bench.replica.isLeader = true
    compactions.tick(now: start + .seconds(302))
    #expect(store.compactRevision == store.currentRevision - 1)
  }
}
