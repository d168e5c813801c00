import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdInternalClient
import EtcdMemoryNetwork
import EtcdPolicy
import EtcdTransport
import EtcdWire
import Testing

@testable import EtcdConfig
@testable import EtcdProxyServer
@testable import EtcdUpstream

/// The HTTP proxy, two members and a client on one event loop.
@Suite struct HTTPProxyTests {
  private final class Setup {
    let directory = TemporaryDirectory()
    let loop = EventLoop()
    let members: [FakeMember]
    let engine: ProxyEngine
    var isListening = false
    private let address = SocketAddress.ip([10, 0, 0, 9], port: 2379)

    init(_ features: ProxyFeatures = ProxyFeatures(), memberName: String = "") throws {
      _ = MemoryNetwork(loop)
      members = [
        try FakeMember(loop, "http://10.0.0.1:2379"), try FakeMember(loop, "http://10.0.0.2:2379"),
      ]
      let urls = members.map(\.url)
      for member in members { (member.members, member.name) = (urls, memberName) }
      let own = try EndpointURL(parsing: "http://10.0.0.9:2379")
      var settings = try proxySettings([
        "--proxy=on", "--data-dir", directory.path, "--listen-client-urls", own.text, "--threads=1",
      ])
      settings.clientPorts.maxConcurrentStreams = 100
      settings.clientPorts.keepAliveInterval = .zero
      settings.timings.writeTimeout = .zero
      settings.features = features
      settings.initialCluster = "m=" + urls[0].text
      engine = try ProxyEngine(loop, ProxyConfiguration(settings), seed: 1, log: .silent)
      let flushProxy = loop.onTurnEnd
      loop.onTurnEnd = { [members] in
        flushProxy?()
        for member in members { member.flush() }
      }
      engine.prepare { [unowned self] failure in
        engine.start()
        isListening = failure == nil
      }
      #expect(run(loop) { isListening && engine.members.table.records.allSatisfy(\.isConnected) })
    }

    deinit {
      engine.close()
      for member in members { member.close() }
      loop.onTurnEnd = nil
    }

    func send(_ method: String, _ path: String, _ body: String = "") -> String {
      reply(loop, from: address, method, path, body)
    }
  }

  @Test func `requests are spread over the members that a peer names`() throws {
    let setup = try Setup()
    for _ in 0..<4 { #expect(setup.send("GET", "/v2/keys/a").contains("from http://")) }
    #expect(setup.members.map(\.requests.count) == [2, 2])
  }

  @Test func `a read whose member fails goes to the other one, a write is not sent twice`() throws {
    let setup = try Setup()
    setup.members[0].resetsRequests = true
    for _ in 0..<4 { #expect(setup.send("GET", "/v2/keys/a").hasPrefix("HTTP/1.1 200")) }
    let reads = setup.members.map(\.requests.count)
    #expect(reads[0] > 0 && reads[1] == 4)
    setup.members[1].resetsRequests = true
    #expect(setup.send("PUT", "/v2/keys/a").hasPrefix("HTTP/1.1 502"))
    #expect(setup.members.reduce(0) { $0 + $1.requests.count } == reads[0] + reads[1] + 1)
  }

  @Test(arguments: [false, true])
  func `a write whose stream the member cancels ends as unavailable`(sharesCalls: Bool) throws {
    var features = ProxyFeatures()
    features.sharesCalls = sharesCalls
    let setup = try Setup(features)
    for member in setup.members { member.cancelsWrites = true }
    let call = RawCall(setup.loop, to: "10.0.0.9:2379", "/etcdserverpb.KV/Put", PutRequest(key: "k".bytes))
    #expect(call.headers?["grpc-status"] == "14")
    #expect(setup.members.flatMap(\.requests).count { $0.hasSuffix("/Put") } == 1)
  }

  @Test(arguments: [false, true])
  func `a reply names the member that answered, over HTTP/1.1 and gRPC`(sharesCalls: Bool) throws {
    var features = ProxyFeatures()
    features.sharesCalls = sharesCalls
    let setup = try Setup(features, memberName: "infra-1")
    #expect(setup.send("GET", "/v2/keys/a").contains("\r\nX-Etcd-Member: infra-1\r\n"))
    let call = RawCall(setup.loop, to: "10.0.0.9:2379", "/etcdserverpb.KV/Range", RangeRequest(key: "k".bytes))
    #expect(call.headers?["x-etcd-member"] == "infra-1")
    #expect(!setup.send("GET", "/metrics").contains("X-Etcd-Member"))
  }

  @Test(arguments: ["", #"a\r\nX-Other: b"#])
  func `host and port stand for a name that is missing or unfit for a header field`(name: String) throws {
    let reply = try Setup(memberName: name).send("GET", "/v2/keys/a")
    #expect(
      reply.contains("X-Etcd-Member: \(reply.suffix("10.0.0.1:2379".count))\r\n") && !reply.contains("X-Other"))
  }

  @Test func `a readonly proxy refuses a write, and no member receives it`() throws {
    var features = ProxyFeatures()
    features.isReadOnly = true
    let setup = try Setup(features)
    #expect(setup.send("PUT", "/v2/keys/a").hasPrefix("HTTP/1.1 501"))
    #expect(setup.send("GET", "/v2/keys/a").hasPrefix("HTTP/1.1 200"))
    #expect(setup.members.reduce(0) { $0 + $1.requests.count } == 1)
    #expect(setup.send("GET", "/metrics").contains("etcd_proxy_readonly_refused_total 1"))
  }

  @Test func `a name space applies over gRPC and JSON, and a readonly proxy passes reading transactions`()
    throws
  {
    var features = ProxyFeatures()
    features.isReadOnly = true
    features.namespace = "n/"
    let setup = try Setup(features)
    let client = try Client(setup.loop, ClientSettings(endpoints: ["http://10.0.0.9:2379"]))
    defer { client.close() }
    func call<Query, Reply>(_ unary: Unary<Query, Reply>, _ query: Query) -> Result<Reply, RPCFailure>? {
      var result: Result<Reply, RPCFailure>?
      client.call(unary, query, deadline: setup.loop.now + .seconds(5)) { result = $0 }
      #expect(run(setup.loop) { result != nil })
      return result
    }
    #expect(try call(EtcdRPC.range, RangeRequest(key: "a".bytes))?.get().header?.revision == 5)
    let read = RequestOp(request: .requestRange(RangeRequest(key: "b".bytes)))
    #expect(try call(EtcdRPC.txn, TxnRequest(success: [read]))?.get().header?.revision == 5)
    let write = RequestOp(request: .requestPut(PutRequest(key: "b".bytes)))
    guard case .failure(let refusal)? = call(EtcdRPC.txn, TxnRequest(success: [write])) else {
      return #expect(Bool(false), "a write passed")
    }
    #expect(refusal.status.message == ReadOnlyRules.refusal)
    #expect(refusal.hint == "write through a proxy with the same settings that is not readonly")
    #expect(setup.send("POST", "/v3/kv/range", #"{"key":"Yw=="}"#).contains(#""revision":"5""#))
    #expect(setup.send("POST", "/v3/kv/put", #"{"key":"Yw=="}"#).contains(ReadOnlyRules.refusal))
    #expect(setup.members.flatMap(\.keys).sorted() == ["n/a", "n/b", "n/c"])
    #expect(setup.send("GET", "/v2/keys/a").hasPrefix("HTTP/1.1 403"))
  }

  @Test func `a drain ends when the last connection has ended`() throws {
    let setup = try Setup()
    #expect(setup.send("GET", "/v2/keys/a").hasPrefix("HTTP/1.1 200"))
    var isDone = false
    setup.engine.drain { isDone = true }
    #expect(run(setup.loop) { isDone })
  }
}
