import EtcdBackend
import EtcdBase
import EtcdEvent
import EtcdMemoryNetwork
import EtcdWire
import Testing

@testable import EtcdMemberServices
@testable import EtcdMemoryMember
@testable import EtcdServices
@testable import EtcdStateMachine

/// The users "user" and "other" may read the key "a" through a role of their own name, which is also their token.
@Suite struct WatchReviewTests {
  enum Loss: CaseIterable {
    case revokePermission, narrowPermission, revokeRole, deleteRole, deleteUser, changePassword, snapshot
  }

  private let bench: ServiceBench
  private var auth: AuthStore { bench.replica.stateMachine.auth }
  private var lookupCount: Int { bench.services.watch.review?.lookupCount ?? -1 }

  init() throws {
    bench = try ServiceBench()
    for name in ["root", "user", "other"] {
      apply(.authRoleAdd(AuthRoleAddRequest(name: name)))
      grant(.read, "a", to: name)
      apply(.authUserAdd(AuthUserAddRequest(name: name, hashedPassword: "aGFzaA==")))
      apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: name, role: name)))
      auth.tokens.assign(name, to: name, now: bench.loop.now)
    }
    apply(.authEnable(AuthEnableRequest()))
    bench.endTurn()
  }

  private func apply(_ body: InternalRaftRequest.Body) {
    bench.replica.proposeOwn(body) { if case .failed(let status) = $0 { Issue.record("\(status)") } }
  }

  private func grant(_ kind: Permission.Kind, _ key: String, to role: String) {
    let permission = Permission(permType: kind, key: key.bytes)
    apply(.authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: role, perm: permission)))
  }

  private func watch(as token: String?, count: Int = 1) -> MemoryClient {
    let client: MemoryClient = bench.client()
    let body = String(repeating: #"{"create_request":{"key":"YQ=="}}"#, count: count)
    let first = client.request(
      "POST", "/v3/watch", token.map { ["Authorization: \($0)"] } ?? [], body: body.bytes)
    bench.endTurn()
    let output: String = first.body + String(utf8: client.output())
    #expect(output.contains("created") && !output.contains("canceled"), "\(output)")
    return client
  }

  private func inflict(_ loss: Loss) {
    switch loss {
    case .revokePermission:
      apply(.authRoleRevokePermission(AuthRoleRevokePermissionRequest(role: "user", key: "a".bytes)))
    case .narrowPermission: grant(.write, "a", to: "user")
    case .revokeRole: apply(.authUserRevokeRole(AuthUserRevokeRoleRequest(name: "user", role: "user")))
    case .deleteRole: apply(.authRoleDelete(AuthRoleDeleteRequest(role: "user")))
    case .deleteUser: apply(.authUserDelete(AuthUserDeleteRequest(name: "user")))
    case .changePassword:
      apply(.authUserChangePassword(AuthUserChangePasswordRequest(name: "user", hashedPassword: "bmV3")))
    case .snapshot:
      let backend = bench.replica.stateMachine.backend
      backend.put(.authRoles, "user".bytes, AuthRole(name: "user".bytes).encoded())
      auth.install(backend)
    }
  }

  private func hasEndedWithoutEvent(_ client: MemoryClient) -> Bool {
    let output = String(utf8: client.output())
    return (output.contains("canceled") || output.contains("grpc_code")) && !output.contains("events")
  }

  @Test(arguments: Loss.allCases)
  func `no event follows a loss of access, even before the review has begun`(loss: Loss) {
    let user: MemoryClient = watch(as: "user")
    let other: MemoryClient = watch(as: "other")
    inflict(loss)
    apply(.put(PutRequest(key: "a".bytes)))
    bench.services.deliverEvents()
    bench.endTurn()
    #expect(hasEndedWithoutEvent(user))
    #expect(String(utf8: other.output()).contains("events"))
  }

  @Test(arguments: Loss.allCases)
  func `the review ends idle watchers, and no event follows it`(loss: Loss) {
    let users: [MemoryClient] = [watch(as: "user"), watch(as: "user", count: 200)]
    inflict(loss)
    bench.endTurn()
    #expect(users.allSatisfy(hasEndedWithoutEvent))
    apply(.put(PutRequest(key: "a".bytes)))
    bench.endTurn()
    #expect(users.allSatisfy { $0.output().isEmpty })
  }

  @Test func `enabling authentication ends anonymous watchers, and disabling it ends none`() {
    let user: MemoryClient = watch(as: "user")
    apply(.authDisable(AuthDisableRequest()))
    let anonymous: MemoryClient = watch(as: nil)
    apply(.authEnable(AuthEnableRequest()))
    apply(.put(PutRequest(key: "a".bytes)))
    bench.endTurn()
    #expect(hasEndedWithoutEvent(anonymous))
    #expect(String(utf8: user.output()).contains("events"))
    inflict(.revokeRole)
    bench.endTurn()
    #expect(hasEndedWithoutEvent(user))
  }

  @Test(arguments: Loss.allCases.filter { $0 != .snapshot })
  func `a loss concerns only the streams of its user`(loss: Loss) {
    let clients: [MemoryClient] = ["user", "other", "other", "root"].map { watch(as: $0) }
    let before: Int = lookupCount
    inflict(loss)
    bench.endTurn()
    #expect(lookupCount == before + 1)
    #expect(clients.map(hasEndedWithoutEvent) == [true, false, false, false])
  }

  @Test func `additions concern no stream`() {
    let user: MemoryClient = watch(as: "user")
    let before: Int = lookupCount
    apply(.authRoleAdd(AuthRoleAddRequest(name: "new")))
    grant(.read, "b", to: "user")
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "user", role: "new")))
    apply(.put(PutRequest(key: "a".bytes)))
    bench.endTurn()
    #expect(lookupCount == before)
    #expect(String(utf8: user.output()).contains("events"))
  }

  @Test func `a watcher outlives its role if a role that was granted later permits it`() {
    let user: MemoryClient = watch(as: "user")
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "user", role: "other")))
    inflict(.deleteRole)
    bench.endTurn()
    #expect(user.output().isEmpty)
    apply(.authRoleRevokePermission(AuthRoleRevokePermissionRequest(role: "other", key: "a".bytes)))
    bench.endTurn()
    #expect(hasEndedWithoutEvent(user))
  }
}
