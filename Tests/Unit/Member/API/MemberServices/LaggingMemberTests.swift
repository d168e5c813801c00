import EtcdBase
import EtcdEvent
import EtcdMemoryNetwork
import EtcdStateMachine
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMemberServices
@testable import EtcdMemoryMember

/// A member of a cluster of three that has not applied the latest entries. The test decides when its read indexes are reached.
/// In JSON, `YQ==` is "a" and `Yg==` is "b".
@Suite struct LaggingMemberTests {
  private let bench: ServiceBench
  private let client: MemoryClient
  private var replica: MemoryReplica { bench.replica }

  init() throws {
    bench = try ServiceBench()
    client = bench.client()
    replica.memberCount = 3
    replica.heldReads = []
  }

  private func apply(_ body: InternalRaftRequest.Body) { replica.proposeOwn(body) { _ in } }

  /// Sends a request that must not be answered yet.
  private func begin(_ path: String, _ json: String, token: String? = nil) {
    let first = client.request("POST", path, token.map { ["Authorization: \($0)"] } ?? [], body: json.bytes)
    bench.endTurn()
    #expect(first.body.isEmpty && client.output().isEmpty)
  }

  private func catchUp(failure: RPCStatus? = nil) -> String {
    replica.releaseReads(failure: failure)
    bench.endTurn()
    return String(utf8: client.output())
  }

  /// Turns authentication on. The tokens "root" and "user" belong to those users, and the second has no permission yet.
  private func addUsers(enables: Bool = true) {
    apply(.authRoleAdd(AuthRoleAddRequest(name: "user")))
    for name in ["root", "user"] {
      apply(.authUserAdd(AuthUserAddRequest(name: name)))
      apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: name, role: name)))
      replica.stateMachine.auth.tokens.assign(name, to: name, now: bench.loop.now)
    }
    if enables { apply(.authEnable(AuthEnableRequest())) }
  }

  private func permitUser() {
    let permission = Permission(permType: .readwrite, key: "a".bytes, rangeEnd: "b".bytes)
    apply(.authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: "user", perm: permission)))
  }

  private static let copy =
    #"{"success":[{"request_range":{"key":"YQ==","revision":2}},{"request_put":{"key":"Yg=="}}]}"#

  @Test func `a transaction can read at a revision that is not applied yet`() {
    begin("/v3/kv/txn", Self.copy)
    apply(.put(PutRequest(key: "a".bytes)))
    #expect(catchUp().contains(#""succeeded":true"#))
  }

  @Test(arguments: [(nil, "future revision"), (RPCStatus.timeout, "request timed out")])
  func `a refusal is final only after a read index`(failure: RPCStatus?, text: String) {
    begin("/v3/kv/txn", Self.copy)
    #expect(catchUp(failure: failure).contains(text))
  }

  @Test func `a call that needs no quorum is told why it is refused during an outage`() {
    addUsers()
    begin("/v3/maintenance/hash", "{}", token: "user")
    #expect(catchUp(failure: .timeout).contains("permission denied"))
  }

  @Test func `the list of leases is linearizable`() {
    begin("/v3/lease/leases", "{}")
    apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 77)))
    #expect(catchUp().contains(#""ID":"77""#))
  }

  @Test func `leases are listed from local state during a lasting outage`() {
    replica.leaderlessSince = bench.loop.now - replica.requestTimeout
    #expect(bench.post("/v3/lease/leases", "{}").status == 200)
  }

  @Test func `watches wait for their permission, and are created in order`() {
    addUsers()
    let creations = [("YQ==", 5), ("Yg==", 6), ("YQ==", 7)].map {
      #"{"create_request":{"key":"\#($0)","watch_id":\#($1)}}"#
    }
    begin("/v3/watch", creations.joined(), token: "user")
    permitUser()
    let output = catchUp() + catchUp()
    #expect(output.matches(of: /"watch_id":"(-?\d)"/).map(\.1) == ["5", "-1", "7"])
  }

  @Test func `a watch stream ends if the refusal of a watch cannot be confirmed`() {
    addUsers()
    begin("/v3/watch", #"{"create_request":{"key":"YQ=="}}"#, token: "user")
    let output = catchUp(failure: .timeout)
    #expect(output.contains(#""grpc_code":14"#) && !output.contains("canceled"), "\(output)")
  }

  @Test func `a new watch does not release the events that follow another user's revocation`() {
    addUsers()
    permitUser()
    let creation = #"{"create_request":{"key":"YQ=="}}"#.bytes
    _ = client.request("POST", "/v3/watch", ["Authorization: user"], body: creation)
    apply(.authUserRevokeRole(AuthUserRevokeRoleRequest(name: "user", role: "user")))
    apply(.put(PutRequest(key: "a".bytes)))
    _ = bench.client().request("POST", "/v3/watch", ["Authorization: root"], body: creation)
    let output = catchUp()
    #expect(output.contains("permission denied") && !output.contains("events"), "\(output)")
  }

  /// Deletes the user "user", and adds another one with the same name and role.
  private func replaceUser() {
    apply(.authUserDelete(AuthUserDeleteRequest(name: "user")))
    apply(.authUserAdd(AuthUserAddRequest(name: "user")))
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "user", role: "user")))
  }

  @Test(arguments: [false, true])
  func `a deleted user gets no later event, even if its watcher ends in the same turn`(isCompacted: Bool) {
    addUsers()
    permitUser()
    let creation = #"{"create_request":{"key":"YQ==","range_end":"Yg=="}}"#.bytes
    _ = client.request("POST", "/v3/watch", ["Authorization: user"], body: creation)
    replaceUser()
    apply(.put(PutRequest(key: "a".bytes)))
    if isCompacted {
      // The watcher falls behind at a large revision, which is compacted before it catches up.
      let hub = replica.stateMachine.hub
      hub.slice.matches = 0
      apply(
        .txn(
          TxnRequest(success: ["a1", "a2"].map { RequestOp(request: .requestPut(PutRequest(key: $0.bytes))) })))
      apply(.put(PutRequest(key: "a".bytes)))
      apply(.compaction(CompactionRequest(revision: 4)))
      hub.catchUp(from: replica.stateMachine.store, into: &hub.output)
    }
    let output = catchUp()
    #expect(output.contains(isCompacted ? "compact_revision" : "permission denied"), "\(output)")
    #expect(!output.contains("events"), "\(output)")
  }

  @Test func `a new watch does not release the leaders that follow an observer's deletion`() {
    addUsers()
    permitUser()
    _ = client.request("POST", "/v3/election/observe", ["Authorization: user"], body: #"{"name":"YQ=="}"#.bytes)
    #expect(catchUp().isEmpty)
    replaceUser()
    apply(.put(PutRequest(key: "a/1".bytes)))
    let creation = #"{"create_request":{"key":"YQ=="}}"#.bytes
    _ = bench.client().request("POST", "/v3/watch", ["Authorization: root"], body: creation)
    let output = catchUp()
    #expect(output.contains("permission denied") && !output.contains(#""kv""#), "\(output)")
  }

  @Test func `no progress reply follows events that were withheld`() {
    addUsers()
    permitUser()
    let messages = #"{"create_request":{"key":"YQ=="}}{"progress_request":{}}"#
    _ = client.request("POST", "/v3/watch", ["Authorization: user"], body: messages.bytes)
    apply(.authUserRevokeRole(AuthUserRevokeRoleRequest(name: "user", role: "user")))
    apply(.put(PutRequest(key: "a".bytes)))
    let output = catchUp()
    #expect(output.contains("permission denied") && !output.contains(#""watch_id":"-1""#), "\(output)")
  }

  @Test func `a keep-alive that waits for its permission is answered before its stream ends`() {
    apply(.leaseGrant(LeaseGrantRequest(ttl: 60, id: 77)))
    apply(.put(PutRequest(key: "a".bytes, lease: 77)))
    addUsers()
    begin("/v3/lease/keepalive", #"{"ID":77}"#, token: "user")
    permitUser()
    #expect(catchUp().contains(#""TTL":"60""#))
  }

  @Test func `an anonymous compaction fails once authentication has been enabled elsewhere`() {
    addUsers(enables: false)
    begin("/v3/kv/compaction", #"{"revision":1}"#)
    apply(.authEnable(AuthEnableRequest()))
    #expect(catchUp().contains("user name is empty"))
  }

  @Test func `a watcher can be canceled while other messages of its stream wait`() {
    addUsers()
    permitUser()
    let allowed = #"{"create_request":{"key":"YQ=="}}"#
    let denied = #"{"create_request":{"key":"Yg=="}}"#
    let messages = allowed + denied + #"{"cancel_request":{}}"# + String(repeating: allowed, count: 20)
    _ = client.request("POST", "/v3/watch", ["Authorization: user"], body: messages.bytes)
    #expect(catchUp().matches(of: /"created":true/).count == 21)
  }

  @Test func `a token that has been revoked elsewhere cannot change users`() {
    addUsers()
    begin("/v3/auth/user/add", #"{"name":"mine"}"#, token: "root")
    apply(.authUserChangePassword(AuthUserChangePasswordRequest(name: "root")))
    #expect(catchUp().contains("invalid auth token"))
  }

  @Test func `AuthStatus tells a user without root of restrictions up to the read index`() {
    addUsers()
    begin("/v3/auth/status", #"{"users":["root","user","unknown"]}"#, token: "user")
    apply(.authUserChangePassword(AuthUserChangePasswordRequest(name: "root")))
    let index: UInt64 = replica.appliedIndex
    let output = catchUp()
    #expect(output.contains(#""authRevision":"7","restricted_at":["7","6","6"],"caller":"user""#), "\(output)")
    #expect(replica.appliedIndex == index)
  }

  @Test(arguments: [nil, "user"])
  func `AuthStatus tells no restrictions to an anonymous caller or a revoked token`(token: String?) {
    addUsers()
    begin("/v3/auth/status", #"{"users":["user"]}"#, token: token)
    apply(.authUserChangePassword(AuthUserChangePasswordRequest(name: "user")))
    let output = catchUp()
    #expect(output.contains(#""authRevision":"7"}"#), "\(output)")
  }

  @Test func `AuthStatus refuses too many users`() {
    let names = String(repeating: #""a","#, count: Limits.Auth.usersPerStatus)
    #expect(bench.post("/v3/auth/status", #"{"users":[\#(names)"a"]}"#).body.contains("at most 4096 users"))
  }
}
