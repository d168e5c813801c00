import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdWire
import Testing

@testable import EtcdProxyServer
@testable import EtcdUpstream

/// The gRPC proxy as its command line makes it, and a member, on one event loop.
@Suite struct GRPCProxyCommandTests {
  @Test func `two proxies that name each other as endpoints notice it, and say so`() throws {
    let setup = GRPCProxies()
    defer { withExtendedLifetime(setup) {} }
    let loop = setup.loop
    let client = try setup.start(at: "10.0.0.8:2379", ["--endpoints", "10.0.0.9:2379"])
    try setup.start(at: "10.0.0.9:2379", ["--endpoints", "10.0.0.8:2379"])
    var refusal = ""
    func read() {
      client.call(EtcdRPC.rangeOnce, RangeRequest(key: "k".bytes), deadline: loop.now + .seconds(2)) { result in
        if case .failure(let failure) = result { refusal = failure.status.message }
        if refusal != ViaMark.refusal { read() }
      }
    }
    read()
    // Until then the call itself comes back, and its error names `etcdproxy`. Shared watches would wait for each other.
    #expect(run(loop) { refusal == ViaMark.refusal }, "\(refusal)")
  }

  @Test func `a write is not sent again when its member refuses the stream after the head of its reply`() throws
  {
    let setup = GRPCProxies()
    defer { withExtendedLifetime(setup) {} }
    let member = try setup.members(1)[0]
    let client = try setup.start(["--endpoints", "10.0.0.1:2379"])
    member.holdsCalls = true
    var result: Result<PutResponse, RPCFailure>?
    client.call(EtcdRPC.put, PutRequest(key: "k".bytes), deadline: nil) { result = $0 }
    try #require(run(setup.loop) { member.held.count == 1 })
    member.holdsCalls = false
    member.held[0].startGRPC()
    member.flush()
    member.held[0].reset(.refusedStream)
    #expect(run(setup.loop) { result != nil })
    #expect(member.requests == ["/etcdserverpb.KV/Put"])
    #expect(throws: RPCFailure(RPCStatus(.connectionLost))) { try result?.get() }
  }

  @Test func `a shared watch is not refused because a lagging member still requires authentication`() throws {
    let setup = GRPCProxies()
    defer { withExtendedLifetime(setup) {} }
    let member = try LeasingMember(setup.loop, "http://10.0.0.1:2379")
    setup.serve(flush: member.flush, close: member.close)
    let client = try setup.start(["--endpoints", "10.0.0.1:2379"])
    member.refusal = { path, message in
      path.hasSuffix("/Range") && (try? RangeRequest(decoding: message))?.serializable == true
        ? .userEmpty : nil
    }
    var replies: [WatchResponse] = []
    for count in 1...2 {
      let watch = client.open(
        EtcdRPC.watch, onMessage: { if let reply = try? WatchResponse(decoding: $0) { replies.append(reply) } },
        onEnd: { _ in })
      watch.send(WatchRequest(requestUnion: .createRequest(WatchCreateRequest(key: "k".bytes))))
      try #require(run(setup.loop) { replies.count == count })
    }
    #expect(replies.map(\.cancelReason) == ["", ""])
    #expect(setup.shows("watchers_coalescing_total 1"))
  }

  @Test func `shared watches are confirmed in the order of their requests`() throws {
    let setup = GRPCProxies()
    defer { withExtendedLifetime(setup) {} }
    let member = try LeasingMember(setup.loop, "http://10.0.0.1:2379")
    setup.serve(flush: member.flush, close: member.close)
    let client = try setup.start(["--endpoints", "10.0.0.1:2379"])
    var replies: [WatchResponse] = []
    let watch = client.open(
      EtcdRPC.watch, onMessage: { if let reply = try? WatchResponse(decoding: $0) { replies.append(reply) } },
      onEnd: { _ in })
    func create(_ id: Int64) {
      watch.send(
        WatchRequest(requestUnion: .createRequest(WatchCreateRequest(key: "k\(id)".bytes, watchID: id))))
    }
    func expectEvent(on id: Int64) throws {
      member.put("k\(id)", "v")
      try #require(run(setup.loop) { replies.contains { $0.watchID == id && !$0.events.isEmpty } })
    }
    create(1)
    try #require(run(setup.loop) { replies.count == 1 })

    var isThirdCreated = false
    member.heldKey = "k2".bytes
    member.onWatch = { isThirdCreated = true }
    create(2)
    create(3)
    try #require(run(setup.loop) { isThirdCreated })
    // The third watch starts when it is confirmed, so this write precedes it.
    member.put("k3", "v")
    try expectEvent(on: 1)
    member.createHeldWatch()
    try #require(run(setup.loop) { replies.count == 4 })
    try expectEvent(on: 3)
    #expect(replies.map(\.watchID) == [1, 1, 2, 3, 3])
    #expect(replies.map(\.events.count) == [0, 1, 0, 0, 1])
  }

  /// Replies of a proxy with this command line to `PUT` and `GET` of a v2 key, and to `GET /health`.
  private func replies(_ command: String...) throws -> [String] {
    let setup = GRPCProxies()
    _ = try setup.members(1)
    try setup.start(["--endpoints", "10.0.0.1:2379"], as: command)
    let address = SocketAddress.ip([10, 0, 0, 9], port: 2379)
    return [("PUT", "/v2/keys/a"), ("GET", "/v2/keys/a"), ("GET", "/health")].map {
      String(reply(setup.loop, from: address, $0.0, $0.1).prefix { $0 != "\r\n" })
    }
  }

  @Test
  func `it serves gRPC and its own pages, whereas a sharing etcd proxy also forwards pages`()
    throws
  {
    let ok = "HTTP/1.1 200 OK"
    #expect(try replies("grpc-proxy", "start") == ["HTTP/1.1 404 Not Found", "HTTP/1.1 404 Not Found", ok])
    #expect(try replies("proxy", "--share", "--threads=1") == [ok, ok, ok])
    #expect(
      try replies("proxy", "--share", "--threads=1", "--readonly") == ["HTTP/1.1 501 Not Implemented", ok, ok])
  }

  /// A proxy that is connected to two members.
  private func connected(_ setup: GRPCProxies) throws -> (Client, [FakeMember]) {
    let members = try setup.members(2)
    let client = try setup.start(["--endpoints", "10.0.0.1:2379,10.0.0.2:2379"])
    for member in members { #expect(setup.shows("member_connected{endpoint=\"\(member.url.authority)\"} 1")) }
    return (client, members)
  }

  @Test(arguments: ["/etcdserverpb.KV/Range", "/etcdserverpb.Maintenance/Status"], [nil, RPCStatus.noLeader])
  func `a reply names the member that answered, also an error`(path: String, refusal: RPCStatus?) throws {
    let setup = GRPCProxies()
    let (_, members) = try connected(setup)
    for member in members { member.refusal = { $0 == path ? refusal : nil } }
    let names = (0..<2).compactMap { _ in
      RawCall(setup.loop, to: "10.0.0.9:2379", path, RangeRequest(key: "k".bytes)).headers?["x-etcd-member"]
    }
    #expect(names.sorted() == ["10.0.0.1:2379", "10.0.0.2:2379"])
  }

  @Test func `behind another proxy a reply names the member, not that proxy`() throws {
    let setup = GRPCProxies()
    _ = try setup.members(1)
    try setup.start(at: "10.0.0.8:2379", ["--endpoints", "10.0.0.1:2379"])
    try setup.start(["--endpoints", "10.0.0.8:2379"])
    let call = RawCall(setup.loop, to: "10.0.0.9:2379", "/etcdserverpb.KV/Range", RangeRequest(key: "k".bytes))
    #expect(call.headers?.values("x-etcd-member") == ["10.0.0.1:2379"])
  }

  @Test(arguments: [true, false])
  func `when a member dies with a call, a read goes to the other one and a write does not`(isRead: Bool) throws
  {
    let setup = GRPCProxies()
    let (client, members) = try connected(setup)
    for member in members { member.holdsCalls = true }
    var code: StatusCode?
    let method = isRead ? EtcdRPC.range.method : EtcdRPC.put.method
    client.attempt(method, RangeRequest(key: "k".bytes).encoded(), RPCOptions()) { result in
      if case .failure(let failure) = result { code = failure.status.code } else { code = .ok }
    }
    #expect(run(setup.loop) { members.contains { !$0.held.isEmpty } })
    for member in members { member.holdsCalls = false }
    members.first { !$0.held.isEmpty }?.close()
    #expect(run(setup.loop) { code != nil })
    #expect(code == (isRead ? .ok : .unavailable))
    #expect(members.flatMap(\.requests).count == (isRead ? 2 : 1))
  }

  @Test func `a write that a member refuses for its full disk goes to the other one`() throws {
    let setup = GRPCProxies()
    defer { withExtendedLifetime(setup) {} }
    let (client, members) = try connected(setup)
    members[0].refusal = { $0.hasSuffix("/Txn") ? .diskFull : nil }
    for _ in 0..<4 { _ = try call(client, EtcdRPC.txn, TxnRequest()) }
    #expect(members[0].requests.count > 0 && members[1].requests.count == 4)
  }
}
