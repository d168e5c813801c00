import EtcdBase
import EtcdPolicy
import EtcdWire
import Testing

@Suite struct ReadOnlyRulesTests {
  @Test func `every RPC is classified, and nothing else`() {
    #expect(Set(EtcdWire.Method.all.map(\.path)).symmetricDifference(RouteTable.calls.keys) == [])
  }

  @Test func `of all calls only those that read pass`() {
    func names(_ verdict: ReadOnlyRules.Verdict) -> [String] {
      EtcdWire.Method.all.filter { ReadOnlyRules.verdict(call: $0.path) == verdict }.map(\.name).sorted()
    }
    // The second method called Watch belongs to the health service.
    #expect(
      names(.pass) == [
        "AuthStatus", "Authenticate", "Check", "Hash", "HashKV", "Leader", "LeaseLeases", "LeaseTimeToLive",
        "List",
        "MemberList", "Observe", "Range", "RangeStream", "RoleGet", "RoleList", "Snapshot", "Status", "UserGet",
        "UserList", "Watch", "Watch",
      ])
    #expect(names(.inspect) == ["Alarm", "Downgrade", "Txn"])
    #expect(ReadOnlyRules.verdict(call: "/etcdserverpb.KV/range") == .refuse)
    #expect(ReadOnlyRules.verdict(call: "/v3/kv/range") == .refuse)
  }

  @Test func `the gateway's paths have the verdict of their calls, with either prefix, but not with escapes`() {
    func verdict(_ path: String) -> ReadOnlyRules.Verdict? {
      ReadOnlyRules.method(gateway: path).map { ReadOnlyRules.verdict(call: $0.path) }
    }
    #expect(verdict("/v3/kv/range") == .pass)
    #expect(verdict("/v3beta/kv/range") == .pass)
    #expect(verdict("/v3/kv/lease/leases") == .pass)
    #expect(verdict("/v3beta/kv/txn") == .inspect)
    #expect(verdict("/v3/kv/put") == .refuse)
    #expect(verdict("/v3/kv/%72ange") == nil)
    #expect(verdict("/v3/../v3/kv/range") == nil)
    #expect(verdict("/v3/nothing") == nil)
    #expect(verdict("/v2/keys/v3/kv/range") == nil)
    #expect(verdict("/v3") == nil)
  }

  @Test func `an alarm request passes only if it lists the alarms`() throws {
    let method = try #require(EtcdWire.Method.at("/etcdserverpb.Maintenance/Alarm"))
    #expect(try ReadOnlyRules.onlyReads(method, AlarmRequest(action: .get).encoded()) != nil)
    #expect(try ReadOnlyRules.onlyReads(method, AlarmRequest(action: .activate).encoded()) == nil)
    #expect(try ReadOnlyRules.onlyReads(method, AlarmRequest(action: .deactivate).encoded()) == nil)
    // An action that only a later release knows.
    #expect(try ReadOnlyRules.onlyReads(method, [0x08, 0x09]) == nil)
  }

  private func operation(_ request: RequestOp.Request?) -> RequestOp { RequestOp(request: request) }

  @Test func `a transaction passes only if both branches read, nested ones included`() {
    let read = operation(.requestRange(RangeRequest()))
    let write = operation(.requestPut(PutRequest()))
    let delete = operation(.requestDeleteRange(DeleteRangeRequest()))
    var txn = TxnRequest()
    #expect(ReadOnlyRules.onlyReads(txn))
    txn.success = [read, read]
    txn.failure = [read]
    #expect(ReadOnlyRules.onlyReads(txn))
    txn.failure = [read, write]
    #expect(!ReadOnlyRules.onlyReads(txn))
    txn.failure = [delete]
    #expect(!ReadOnlyRules.onlyReads(txn))
    var inner = TxnRequest()
    inner.success = [read]
    txn.failure = [operation(.requestTxn(inner))]
    #expect(ReadOnlyRules.onlyReads(txn))
    inner.failure = [operation(.requestTxn(TxnRequest(success: [write])))]
    txn.failure = [operation(.requestTxn(inner))]
    #expect(!ReadOnlyRules.onlyReads(txn))
    // An empty operation may be one that only newer members know.
    #expect(!ReadOnlyRules.onlyReads(TxnRequest(success: [operation(nil)])))
  }

  @Test(arguments: [
    "/v2/keys", "/v2/keys/", "/v2/keys/a/b?recursive=true", "/v2/keys/%61", "/v2/%6beys/a", "/v2/keys/..a",
    "/v2/members", "/v2/stats/self", "/version", "/health?serializable=true", "/v2/config/local/proxy",
    "/", "/console/api.js", "/console/space", "/diagnosis/cluster", "/readyz/linearizable_read",
    "/proxy/metrics", "/0123456789abcdef0123456789abcdef", "/0123456789abcdef0123456789abcdef/_config/size",
  ])
  func `pages that only read pass, however they are written`(_ target: String) {
    #expect(ReadOnlyRules.isReading(page: target.bytes))
  }

  @Test(arguments: [
    "/new", "/new?size=3", "/%6eew", "//new", "/v2/keys/../../new", "/v2/keys/%2e%2e/%2e%2e/new",
    "/v2/keysnew",
    "/v2/keys/%zz", "/debug/pprof/profile?seconds=30", "/debug/vars", "/config/local/log", "",
    "/v3/kv/put",
    "/TOKEN/a", "/0123456789abcdef0123456789abcdef/../new", "*",
  ])
  func `pages that write or cost, and those that nobody knows, do not`(_ target: String) {
    #expect(!ReadOnlyRules.isReading(page: target.bytes))
  }

  @Test func `a request that makes a token is not sent twice`() {
    #expect(["/new", "/new?size=3", "/%6eew"].allSatisfy { ReadOnlyRules.isWriting(page: $0.bytes) })
    #expect(
      ["/", "/newer", "/v2/keys/new", "/version"].allSatisfy { !ReadOnlyRules.isWriting(page: $0.bytes) })
  }

  @Test func `only unary calls that read are sent twice`() {
    #expect(ReadOnlyRules.isSafe(call: "/etcdserverpb.KV/Range"))
    #expect(!ReadOnlyRules.isSafe(call: "/etcdserverpb.Watch/Watch"))
    #expect(!ReadOnlyRules.isSafe(call: "/etcdserverpb.KV/Txn"))
    #expect(!ReadOnlyRules.isSafe(call: "/etcdserverpb.KV/Put"))
    #expect(ReadOnlyRules.isSafe(gateway: "/v3beta/kv/range"))
    #expect(!ReadOnlyRules.isSafe(gateway: "/v3/kv/put"))
  }

  @Test func `a call may be sent twice only if it reads and has one request`() {
    for method in EtcdWire.Method.all {
      let reads: Bool = ReadOnlyRules.verdict(call: method.path) == .pass
      #expect(
        ReadOnlyRules.isSafe(call: method.path) == (reads && !method.kind.streamsRequests), "\(method.path)")
    }
  }
}
