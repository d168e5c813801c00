import EtcdBase
import EtcdHTTP
import EtcdMVCC
import EtcdMemoryNetwork
import EtcdMonitoring
import EtcdPlatform
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdEvent
@testable import EtcdInterfaces
@testable import EtcdMemberServices
@testable import EtcdMemoryMember

/// Calls through dispatcher and services. In JSON, bytes are base64: `YQ==` is "a", `YS8=` is "a/", `YTA=` is "a0".
@Suite struct ServicesTests {
  let bench: ServiceBench
  init() throws { bench = try ServiceBench() }

  private func count(_ method: String) -> CallMetrics.Line? {
    EtcdWire.Method.all.first { $0.name == method }.map { bench.metrics.calls.lines[$0.id] }
  }

  // MARK: Dispatcher

  @Test func `a call is counted when it begins, and by its status when it ends`() {
    _ = bench.post("/v3/kv/put", #"{"key":"YQ=="}"#)
    _ = bench.post("/v3/kv/put", "{}")
    let line = count("Put")
    #expect(line?.started == 2 && line?.received == 2 && line?.sent == 1)
    #expect(line?.handled[0] == 1 && line?.handled[3] == 1)
  }

  @Test func `a call whose deadline passes ends with that, and its service forgets it`() {
    _ = bench.post("/v3/lock/lock", #"{"name":"YQ=="}"#)
    let client = bench.client()
    let waiting = client.request("POST", "/v3/lock/lock", ["Grpc-Timeout: 1S"], body: #"{"name":"YQ=="}"#.bytes)
    bench.endTurn()
    bench.dispatcher.endExpiredCalls(now: bench.loop.now)
    #expect(waiting.status == 0 && client.output().isEmpty)
    bench.dispatcher.endExpiredCalls(now: bench.loop.clock + .seconds(2))
    #expect(MemoryClient.Reply(client.output()).status == 504)
    #expect(bench.replica.stateMachine.store.count(below: "a/".bytes, "a0".bytes) == 1)
  }

  @Test func `without a leader, streams that need one end and new ones are refused`() {
    let fields = ["Grpc-Metadata-Hasleader: true"]
    let body = #"{"create_request":{"key":"YQ=="}}"#
    let (bound, free) = (bench.client(), bench.client())
    _ = bound.request("POST", "/v3/watch", fields, body: body.bytes)
    _ = free.request("POST", "/v3/watch", body: body.bytes)
    bench.services.tick(now: bench.loop.now, isLeaderLost: true)
    #expect(String(utf8: bound.output()).contains("etcdserver: no leader"))
    #expect(free.output().isEmpty)
    bench.replica.leaderID = 0
    #expect(bench.post("/v3/watch", body, fields).status == 503)
  }

  @Test(arguments: [1, 2, 3]) func `a call that requires a leader fails only for what it needs`(faults: Int) {
    let fields = ["Grpc-Metadata-Hasleader: true"]
    let calls: [(path: String, body: String)] = [
      ("/v3/kv/put", #"{"key":"YQ=="}"#), ("/v3/watch", #"{"create_request":{"key":"Yg=="}}"#),
      ("/v3/lease/keepalive", #"{"ID":7}"#),
    ]
    // Without an answer from the leader, the renewal stays open.
    bench.replica.isLeader = false
    let streams: [MemoryClient] = calls.dropFirst().map {
      let client = bench.client()
      _ = client.request("POST", $0.path, fields, body: $0.body.bytes)
      return client
    }
    bench.replica.unmetNeeds = Array([.currentState, .entries, .answers].prefix(faults))
    bench.services.tick(now: bench.loop.now, isLeaderLost: false)
    #expect(streams.map { String(utf8: $0.output()).contains("no leader") } == [faults > 1, faults > 2])
    #expect(calls.map { bench.post($0.path, $0.body, fields).status == 503 } == [true, faults > 1, faults > 2])
  }

  @Test func `a member that stops and a learner refuse writes`() {
    bench.replica.isLearner = true
    #expect(bench.post("/v3/kv/put", #"{"key":"YQ=="}"#).body.contains("rpc not supported for learner"))
    #expect(bench.post("/v3/kv/range", #"{"key":"YQ==","serializable":true}"#).status == 200)
    #expect(bench.post("/v3/kv/range", #"{"key":"YQ=="}"#).body.contains("rpc not supported for learner"))
    bench.replica.isStopping = true
    #expect(bench.post("/v3/kv/range", #"{"key":"YQ==","serializable":true}"#).body.contains("server stopped"))
  }

  @Test func `with ports for HTTP alone, each port refuses the other kind of request`() {
    let pages = Pages(PageTable(), access: nil, log: .silent)
    let grpc = bench.services.clientDispatcher(pages: pages, serving: .grpc)
    let http = bench.services.clientDispatcher(pages: pages, serving: .http)
    let read = RangeRequest(key: [1], serializable: true).encoded()
    #expect(MemoryGRPCClient(grpc).call("/etcdserverpb.KV/Range", read).status?.code == 0)
    #expect(MemoryGRPCClient(http).call("/etcdserverpb.KV/Range", read).status?.code == 12)
    let body = #"{"key":"YQ==","serializable":true}"#.bytes
    #expect(MemoryClient(grpc).request("POST", "/v3/kv/range", body: body).status == 421)
    #expect(MemoryClient(http).request("POST", "/v3/kv/range", body: body).status == 200)
  }

  // MARK: Keys and leases

  @Test func `a key is written, read and deleted`() {
    #expect(bench.post("/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#).status == 200)
    let read = bench.post("/v3/kv/range", #"{"key":"YQ=="}"#)
    #expect(read.body.contains(#""key":"YQ==""#) && read.body.contains(#""value":"Yg==""#))
    #expect(bench.post("/v3/kv/deleterange", #"{"key":"YQ=="}"#).body.contains(#""deleted":"1""#))
    #expect(!bench.post("/v3/kv/range", #"{"key":"YQ=="}"#).body.contains("kvs"))
  }

  @Test func `a lease is granted, kept alive and listed; an unknown one has no time left`() {
    #expect(bench.post("/v3/lease/grant", #"{"ID":"7","TTL":"60"}"#).body.contains(#""ID":"7""#))
    #expect(bench.post("/v3/lease/keepalive", #"{"ID":"7"}"#).body.contains(#""TTL":"60""#))
    #expect(bench.post("/v3/lease/leases", "{}").body.contains(#""leases":[{"ID":"7"}]"#))
    #expect(bench.post("/v3/lease/timetolive", #"{"ID":"8"}"#).body.contains(#""TTL":"-1""#))
  }

  @Test func `a leader that cannot confirm its leadership renews no lease`() {
    _ = bench.post("/v3/lease/grant", #"{"ID":"7","TTL":"60"}"#)
    bench.replica.isAlone = false
    bench.replica.failure = .timeout
    let client = bench.client()
    _ = client.request("POST", "/v3/lease/keepalive", body: #"{"ID":"7"}"#.bytes)
    bench.endTurn()
    bench.replica.requestTimeout = .zero
    bench.replica.repeatCalls()
    let reply = MemoryClient.Reply(client.output())
    #expect(reply.body.contains("request timed out") && !reply.body.contains("TTL"))
  }

  // MARK: Watches

  @Test func `a watch gets the events of its key until its client goes`() {
    let watcher = bench.client()
    let created = watcher.request("POST", "/v3/watch", body: #"{"create_request":{"key":"YQ=="}}"#.bytes)
    #expect(created.body.contains(#""created":true"#))
    _ = bench.post("/v3/kv/put", #"{"key":"Yg=="}"#)
    #expect(watcher.output().isEmpty)
    _ = bench.post("/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#)
    #expect(String(utf8: watcher.output()).contains(#""value":"Yg==""#))
    #expect(bench.replica.stateMachine.hub.counters.streams == 1)
    watcher.connection.connectionLost()
    #expect(bench.replica.stateMachine.hub.counters.streams == 0)
  }

  // MARK: Maintenance

  @Test func `Status and HashKV have the fields that clients of 3.6 show`() {
    let status = bench.post("/v3/maintenance/status", "{}").body
    #expect(
      status.contains(#""dbSizeQuota":"2147483648""#) && status.contains(#""downgradeInfo":{}"#), "\(status)")
    _ = bench.post("/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#)
    _ = bench.post("/v3/kv/put", #"{"key":"YQ==","value":"Yg=="}"#)
    let hash = bench.post("/v3/maintenance/hashkv", #"{"revision":2}"#).body
    #expect(hash.contains(#""hash_revision":"2""#), "\(hash)")
  }

  // MARK: Locks and elections

  @Test func `a lock passes to the next call when its key is deleted`() {
    let first = bench.post("/v3/lock/lock", #"{"name":"YQ=="}"#)
    #expect(first.status == 200)
    let second = bench.client()
    #expect(second.request("POST", "/v3/lock/lock", body: #"{"name":"YQ=="}"#.bytes).status == 0)
    bench.endTurn()
    #expect(second.output().isEmpty)
    let key = first.body.split(separator: "\"key\":\"").last?.split(separator: "\"").first ?? ""
    #expect(bench.post("/v3/lock/unlock", #"{"key":"\#(key)"}"#).status == 200)
    #expect(MemoryClient.Reply(second.output()).status == 200)
  }

  @Test func `a waiting call whose client goes takes its key along`() {
    _ = bench.post("/v3/lock/lock", #"{"name":"YQ=="}"#)
    let second = bench.client()
    _ = second.request("POST", "/v3/lock/lock", body: #"{"name":"YQ=="}"#.bytes)
    bench.endTurn()
    #expect(bench.replica.stateMachine.store.count(below: "a/".bytes, "a0".bytes) == 2)
    second.connection.connectionLost()
    #expect(bench.replica.stateMachine.store.count(below: "a/".bytes, "a0".bytes) == 1)
  }

  @Test func `observers see the leader that a campaign elects`() {
    let observer = bench.client()
    _ = observer.request("POST", "/v3/election/observe", body: #"{"name":"YQ=="}"#.bytes)
    #expect(bench.post("/v3/election/leader", #"{"name":"YQ=="}"#).body.contains("election: no leader"))
    #expect(bench.post("/v3/election/campaign", #"{"name":"YQ==","value":"Yg=="}"#).status == 200)
    #expect(bench.post("/v3/election/leader", #"{"name":"YQ=="}"#).body.contains(#""value":"Yg==""#))
    #expect(String(utf8: observer.output()).contains(#""value":"Yg==""#))
  }

  // MARK: Authentication

  /// Creates the user root with the password "secret", and one without a password.
  private func enableAuthentication() throws {
    var root = AuthUserAddRequest()
    root.name = "root"
    root.hashedPassword = String(utf8: try Passwords.hash("secret", cost: 4))
    var machine = AuthUserAddRequest()
    machine.name = "machine"
    machine.options = UserAddOptions(noPassword: true)
    var role = AuthRoleAddRequest()
    role.name = "root"
    var grant = AuthUserGrantRoleRequest()
    grant.user = "root"
    grant.role = "root"
    for body: InternalRaftRequest.Body in [
      .authUserAdd(root), .authUserAdd(machine), .authRoleAdd(role), .authUserGrantRole(grant),
      .authEnable(AuthEnableRequest()),
    ] { bench.replica.proposeOwn(body) { if case .failed(let status) = $0 { Issue.record("\(status)") } } }
  }

  @Test func `AuthStatus tells everybody without a wrong token whether authentication is on`() throws {
    #expect(!bench.post("/v3/auth/status", "{}").body.contains(#""enabled""#))
    try enableAuthentication()
    #expect(bench.post("/v3/auth/status", "{}").body.contains(#""enabled":true"#))
    #expect(bench.post("/v3/auth/status", "{}", ["Authorization: wrong"]).body.contains("invalid auth token"))
    let client = bench.client()
    _ = client.request("POST", "/v3/auth/authenticate", body: #"{"name":"root","password":"secret"}"#.bytes)
    bench.finishPasswords()
    let token =
      MemoryClient.Reply(client.output()).body.split(separator: "\"token\":\"").last?.split(separator: "\"")
      .first ?? ""
    let reply = bench.post("/v3/auth/status", "{}", ["Authorization: Bearer \(token)"])
    #expect(reply.status == 200 && reply.body.contains(#""enabled":true,"authRevision":"5""#), "\(reply.body)")
  }

  @Test func `a sign-in does not tell whether there is a user without a password`() throws {
    try enableAuthentication()
    let replies = ["machine", "nobody"].map { name in
      let client = bench.client()
      _ = client.request("POST", "/v3/auth/authenticate", body: #"{"name":"\#(name)","password":"x"}"#.bytes)
      bench.finishPasswords()
      return MemoryClient.Reply(client.output()).body
    }
    #expect(replies[0].contains("invalid user ID or password") && replies[0] == replies[1], "\(replies)")
  }

  @Test func `with authentication on, a token from Authenticate opens what an anonymous call may not do`()
    throws
  {
    try enableAuthentication()
    #expect(bench.post("/v3/lease/leases", "{}").body.contains("user name is empty"))
    let client = bench.client()
    let pending = client.request(
      "POST", "/v3/auth/authenticate", body: #"{"name":"root","password":"secret"}"#.bytes)
    #expect(pending.status == 0)
    bench.finishPasswords()
    let reply = MemoryClient.Reply(client.output())
    let token = reply.body.split(separator: "\"token\":\"").last?.split(separator: "\"").first ?? ""
    #expect(bench.post("/v3/lease/leases", "{}", ["Authorization: \(token)"]).status == 200)
    #expect(bench.post("/v3/lease/leases", "{}", ["Authorization: x\(token)"]).status == 401)
  }
}

extension ServiceBench {
  /// Waits for a thread that checks a password.
  fileprivate func finishPasswords() {
    for completion in context.completions.waiting.mailbox.waitForAll() ?? [] { completion() }
  }
}
