import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdWire
import Testing

@testable import EtcdMemoryMember
@testable import EtcdPeers

@Suite struct PeerNetworkTests {
  private func heartbeat(commit: UInt64 = 0) -> RaftMessage {
    var message = RaftMessage()
    (message.type, message.from, message.to, message.term, message.commit) = (.heartbeat, 1, 2, 5, commit)
    return message
  }

  @Test func `a message reaches the other replica over a stream, and each side learns the other's release`()
    throws
  {
    let bench = try PeerBench()
    try #require(bench.link())
    let connections = bench.memory.connectionCount
    bench.one.network.send([heartbeat()])
    #expect(bench.wait { bench.two.replica.node.lead == 1 })
    #expect(bench.two.replica.node.term == 5 && bench.memory.connectionCount == connections)
    #expect(bench.one.replica.releases.told[MemberID(2)]?.level == .current)
  }

  @Test func `without a stream a message is posted`() throws {
    let bench = try PeerBench()
    bench.one.network.linkPeers()
    bench.one.network.send([heartbeat()])
    #expect(bench.wait { bench.two.replica.node.lead == 1 })
    #expect(!bench.two.transport.hasStream(MemberID(1)))
  }

  @Test func `while their stream is missing, entries are posted instead of delaying the heartbeats`() throws {
    let bench = try PeerBench()
    try #require(bench.link())
    let peer = try #require(bench.one.transport.peers[MemberID(2)])
    try #require(bench.wait { peer.hasAllStreams })
    bench.two.transport.peers[MemberID(1)]?.readers[.append]?.stop()
    try #require(bench.wait { !peer.hasAllStreams })
    var append = heartbeat()
    append.type = .app
    #expect(peer.writer(for: append) == nil && peer.writer(for: heartbeat()) != nil)
    bench.one.network.send([append])
    #expect(bench.wait { bench.two.replica.node.lead == 1 })
  }

  @Test func `a posted heartbeat passes the proposals that fill the queue`() throws {
    let bench = try PeerBench()
    bench.one.network.linkPeers()
    let url = try #require(bench.one.transport.peers[MemberID(2)]).url
    let pipeline = PeerPipeline(bench.one.transport, to: MemberID(2), url: { url }, failed: { _ in })
    defer { pipeline.stop() }
    var proposal = heartbeat()
    proposal.type = .prop
    for _ in 0..<(Limits.Peer.concurrentPosts + Limits.Peer.waitingPosts) { #expect(pipeline.send(proposal)) }
    #expect(!pipeline.send(proposal) && pipeline.send(heartbeat()))
  }

  @Test func `broken links are counted and opened again`() throws {
    let bench = try PeerBench()
    try #require(bench.link())
    bench.memory.breakConnections()
    #expect(bench.wait { bench.one.transport.sortedMetrics.first?.value.disconnects == 1 })
    #expect(bench.wait { bench.one.transport.activeCount == 1 })
  }

  @Test func `a member of another cluster is named as the obstacle, and is asked nothing`() throws {
    let bench = try PeerBench(secondCluster: 8)
    bench.one.network.linkPeers()
    try #require(
      bench.wait { bench.one.transport.link(to: MemberID(2)) == .refused(LinkObstacle.otherClusterText) })
    var versions: [MemberID: PeerVersion]?
    bench.one.transport.fetchVersions { versions = $0 }
    #expect(versions?.isEmpty == true)
    #expect(bench.one.transport.url(of: MemberID(2)) == nil)
  }

  @Test func `a member of another cluster is dialed ever more rarely, and gets no messages`() throws {
    let bench = try PeerBench(secondCluster: 8)
    bench.one.network.linkPeers()
    let peer = try #require(bench.one.transport.peers[MemberID(2)])
    try #require(bench.wait { peer.isRejecting })
    let reader = try #require(peer.readers[.message])
    for _ in 0..<10 { reader.fail(LinkObstacle.otherClusterText) }
    #expect(reader.backoff.isPausing(at: bench.loop.now + .seconds(20)))
    bench.one.network.send([heartbeat()])
    #expect(bench.one.transport.sortedMetrics.first?.value.sentBytes == 0)
  }

  private static let oldPeerFields: [String] = [
    "x-etcd-cluster-id: 7", "x-server-version: 3.7.1", "x-server-from: 1", "x-raft-to: 2",
    "x-protocol-level: 4",
  ]

  @Test(arguments: ["/raft/stream/message/1", "/raft", "/raft/snapshot", "/raft/snapshot/part"])
  func `the requests of an unsupported release are refused with the reason`(path: String) throws {
    let bench = try PeerBench()
    bench.two.network.linkPeers()
    let reply = MemoryClient(bench.two.handler).request(
      path.contains("stream") ? "GET" : "POST", path, Self.oldPeerFields, body: heartbeat().encoded())
    #expect(reply.status == 412 && reply.body == LinkObstacle.unsupportedReleaseText + "\n")
    #expect(bench.two.replica.node.lead == 0 && bench.two.replica.releases.told.isEmpty)
  }

  @Test func `a removed member of an unsupported release learns of its removal`() throws {
    let bench = try PeerBench()
    try bench.two.state.stateMachine.membership.apply(ConfChange(type: .removeNode, nodeID: 1))
    let reply = MemoryClient(bench.two.handler).request("GET", "/raft/stream/message/1", Self.oldPeerFields)
    #expect(reply.status == 410)
  }

  @Test func `a stream from an unsupported release is closed, and that peer gets no messages`() throws {
    let bench = try PeerBench()
    var table = PageTable()
    for kind in PeerStreamKind.allCases {
      table["/raft/stream/\(kind.rawValue)/1"] = .get {
        $0.exchange.respond(200, ["x-server-version": "3.7.1", "x-protocol-level": "4"])
      }
    }
    let url = try EndpointURL(parsing: "http://127.0.0.1:2383")
    let old = HTTPServer(bench.loop, log: .silent, checksClientAddress: false, isPeerPort: true)
    try old.listen(url, context: ServerContext(handler: Pages(table, access: nil, log: .silent)), tls: nil)
    old.start()
    defer { old.close() }
    bench.one.transport.add(MemberID(2), urls: [url])
    try #require(
      bench.wait {
        old.flush()
        return bench.one.transport.link(to: MemberID(2)) == .refused(LinkObstacle.unsupportedReleaseText)
      })
    bench.one.network.send([heartbeat()])
    #expect(bench.one.transport.sortedMetrics.first?.value.sentBytes == 0)
    #expect(bench.one.replica.releases.told.isEmpty)
  }

  @Test func `a stream from a repaired peer ends the pause`() throws {
    let bench = try PeerBench()
    bench.one.network.linkPeers()
    let peer = try #require(bench.one.transport.peers[MemberID(2)])
    for reader in peer.readers.values { for _ in 0..<10 { reader.fail(LinkObstacle.otherClusterText) } }
    let pauseEnd = try #require(peer.readers.values.compactMap(\.backoff.retryAt).min())
    #expect(bench.link() && bench.loop.now < pauseEnd)
  }

  @Test func `a member that its peer has removed is told to end`() throws {
    let bench = try PeerBench()
    try bench.two.state.stateMachine.membership.apply(ConfChange(type: .removeNode, nodeID: 1))
    bench.one.network.linkPeers()
    #expect(bench.wait { if case .removed = bench.one.network.input.verdict { true } else { false } })
  }

  @Test func `a member that relays the message of a removed member is not told to end`() throws {
    let bench = try PeerBench()
    try bench.two.state.stateMachine.membership.apply(ConfChange(type: .removeNode, nodeID: 3))
    let fields = ["x-etcd-cluster-id: 7", "x-server-version: 3.5.0", "x-min-cluster-version: 3.0.0"]
    let body = RaftMessage(type: .readIndex, to: 2, from: 3).encoded()
    for (sender, status) in [(1, 204), (3, 403)] {
      let reply = MemoryClient(bench.two.handler).request(
        "POST", "/raft", fields + ["x-server-from: \(sender)"], body: body)
      #expect(reply.status == status)
    }
  }

  @Test(arguments: [1, 3] as [UInt64])
  func `a member ends after a 403 only if the message was its own`(author: UInt64) throws {
    let bench = try PeerBench()
    try bench.two.state.stateMachine.membership.apply(ConfChange(type: .removeNode, nodeID: 1))
    var failure: String?
    let pipeline = PeerPipeline(
      bench.one.transport, to: MemberID(2), url: { bench.two.transport.identity.urls[0] },
      failed: { failure = $0 })
    try #require(pipeline.send(RaftMessage(type: .readIndex, to: 2, from: author)))
    try #require(bench.wait { failure?.contains("403") == true })
    #expect((bench.one.network.input.verdict != nil) == (author == 1))
    pipeline.stop()
  }

  @Test func `a replica stops at once when its leader names entries that it has lost`() throws {
    let bench = try PeerBench()
    try #require(bench.link())
    bench.one.network.send([heartbeat(commit: 100)])
    #expect(
      bench.wait {
        if case .lostData(let damage, _) = bench.two.network.input.verdict { damage.isLogLost } else { false }
      })
    #expect(bench.two.replica.isStopped)
  }

  @Test func `the same claim in a POST stops nobody, since anybody can send one`() throws {
    let bench = try PeerBench()
    let fields = ["x-etcd-cluster-id: 7", "x-server-version: 3.5.0", "x-min-cluster-version: 3.0.0"]
    #expect(
      MemoryClient(bench.two.handler).request("POST", "/raft", fields, body: heartbeat(commit: 100).encoded())
        .status == 204)
    #expect(bench.two.network.input.verdict == nil && !bench.two.replica.isStopped)
  }

  @Test func `the others are asked for their versions and hashes`() throws {
    let bench = try PeerBench()
    try #require(bench.link())
    var versions: [MemberID: PeerVersion]?
    bench.one.transport.fetchVersions { versions = $0 }
    try #require(bench.wait { versions != nil })
    #expect(versions?[MemberID(2)]?.server.text == "3.5.9" && versions?[MemberID(2)]?.earliestHeld != nil)

    let own = try HashComputation(store: bench.one.state.stateMachine.store, revision: 0).finish()
    var found: [PeerHash] = []
    bench.one.transport.fetchFromOthers(PeerHash.page(revision: 0, timeout: .seconds(30))) { _, reply in
      if case .answered(let hash) = reply.outcome.read(PeerHash.init) { found.append(hash) }
    } done: {
    }
    try #require(bench.wait { !found.isEmpty })
    #expect(found[0].hash == own.hash && !found[0].differs(from: own) && bench.one.transport.fetches.isEmpty)
  }

  @Test func `a follower's renewals are answered by the leader`() throws {
    let bench = try PeerBench()
    try #require(bench.link())
    bench.one.state.stateMachine.lessor.promote(now: bench.one.state.now, extension: .zero)
    bench.one.state.proposeOwn(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 9))) { _ in }
    bench.two.state.leaderID = 1
    var outcomes: [Int64: CallOutcome<Bytes>] = [:]
    for id: Int64 in [9, 10] {
      let post = LeaderPost(path: "/leases", body: LeaseKeepAliveRequest(id: id).encoded())
      bench.two.network.leader.call(post) { outcomes[id] = $0 }
    }
    try #require(bench.wait { outcomes.count == 2 })
    let ttl: Int64? =
      if case .answered(let body) = outcomes[9] { try LeaseKeepAliveResponse(decoding: body).ttl } else { nil }
    #expect(ttl == 60 && outcomes[10]?.isLeaseNotFound == true)
  }

  @Test func `nothing is forwarded to a leader's address that has no stream`() throws {
    let bench = try PeerBench(secondCluster: 8)
    bench.two.network.linkPeers()
    bench.two.state.leaderID = 1
    var reason: String?
    bench.two.network.leader.call(LeaderPost(path: "/leases")) {
      if case .noAnswer(let text) = $0 { reason = text }
    }
    #expect(reason == "no leader")
  }

  @Test(arguments: [("http://127.0.0.1:1", 204), ("http://clone:1", 412)])
  func `only the known holder of a member ID may send messages`(url: String, status: Int) throws {
    let bench = try PeerBench()
    bench.two.network.setRoutes { $0.id == MemberID(1) ? ["http://127.0.0.1:1"] : nil }
    bench.two.network.linkPeers()
    let fields = ["x-etcd-cluster-id: 7", "x-server-version: 3.5.0", "x-server-from: 1", "x-peerurls: " + url]
    #expect(
      MemoryClient(bench.two.handler).request("POST", "/raft", fields, body: heartbeat().encoded()).status
        == status)
  }

  @Test func `a change of leader ends the requests to the former one without an answer`() throws {
    let bench = try PeerBench()
    try #require(bench.link())
    bench.two.state.leaderID = 1
    var reason: String?
    bench.two.network.leader.call(LeaderPost(path: "/leases")) {
      if case .noAnswer(let text) = $0 { reason = text }
    }
    bench.two.network.leaderChanged()
    #expect(reason == "the leader changed")
  }

  @Test(arguments: ["/leases", "/leases/internal", "/members/promote/1"])
  func `a request for the leader of another cluster is refused`(path: String) throws {
    let bench = try PeerBench()
    #expect(
      MemoryClient(bench.two.handler).request("POST", path, ["x-etcd-cluster-id: 8"], body: [8, 1]).status
        == 421)
  }

  @Test(arguments: [
    ("GET", "/raft", "", 405), ("POST", "/raft", "origin: http://a", 403), ("POST", "/raft", "", 400),
    ("POST", "/raft/snapshot", "", 400), ("GET", "/raft/stream/message/99", "", 404),
    ("POST", "/leases", "", 400),
    ("GET", "/members/hashkv", "", 400), ("POST", "/members/promote/x", "", 404),
  ])
  func `the peer port refuses what no member sends`(method: String, path: String, field: String, status: Int)
    throws
  {
    let bench = try PeerBench()
    let fields = ["x-etcd-cluster-id: 7", "x-server-version: 3.5.0", "x-min-cluster-version: 3.0.0", field]
      .filter { !$0.isEmpty }
    #expect(MemoryClient(bench.two.handler).request(method, path, fields, body: [0xff, 0xff]).status == status)
  }

  @Test func `an unknown sender gets replies however many came before it`() throws {
    let bench = try PeerBench()
    let urls = try EndpointURL.list(parsing: "http://127.0.0.1:2382")
    for id in 0..<Limits.Peer.unknownSenders {
      bench.one.transport.addRemote(MemberID(UInt64(100 + id)), urls: urls)
    }
    bench.one.transport.addRemote(MemberID(2), urls: urls)
    bench.one.transport.send(heartbeat())
    #expect(bench.wait { bench.two.replica.node.lead == 1 })
  }
}
