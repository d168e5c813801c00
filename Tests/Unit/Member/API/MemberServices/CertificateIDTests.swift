import EtcdBase
import EtcdHTTP
import EtcdMemoryNetwork
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdConfig
@testable import EtcdMemberServices
@testable import EtcdMemoryMember

/// The users shop, edge and admin have certificates with the IDs 1, 2 and 3, and may read the key "a". Admin has the root role.
@Suite struct CertificateIDTests {
  private typealias Holder = (name: String, certificate: IssuedCertificate?)

  private let bench: ServiceBench
  private let shop: Holder = ("shop", IssuedCertificate(kind: .client, id: "1"))
  private let edge: Holder = ("edge", IssuedCertificate(kind: .proxy, id: "2"))
  private let standby: Holder = ("", IssuedCertificate(kind: .standby, id: nil))

  init() throws {
    var settings = Settings.defaults
    settings.join.secretFile = "secret"
    settings.identityProxiesMayBeRoot = true
    bench = try ServiceBench(settings)
    for (name, id) in [("shop", "1"), ("edge", "2"), ("admin", "3"), ("root", "4")] { issue(name, id: id) }
    for name in ["admin", "root"] {
      apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: name, role: "root")))
    }
    apply(.authEnable(AuthEnableRequest()))
  }

  private func apply(_ body: InternalRaftRequest.Body) { bench.replica.proposeOwn(body) { _ in } }

  private func issue(_ name: String, id: String) {
    let role: String = SecretRoles.name(forCertificate: id)
    apply(.authUserAdd(AuthUserAddRequest(name: name)))
    apply(.authRoleAdd(AuthRoleAddRequest(name: role)))
    apply(
      .authRoleGrantPermission(AuthRoleGrantPermissionRequest(name: role, perm: Permission(key: "a".bytes))))
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: name, role: role)))
  }

  private func recreate(_ name: String) {
    apply(.authUserDelete(AuthUserDeleteRequest(name: name)))
    issue(name, id: "new")
  }

  private func send(_ holder: Holder, _ claim: String?, _ path: String, _ json: String) -> (
    MemoryClient, String
  ) {
    let client: MemoryClient = bench.client()
    client.connection.certificateName = holder.name
    client.connection.issuedCertificate = holder.certificate
    let first = client.request(
      "POST", path, claim.map { ["Proxy-Authorization: \($0)"] } ?? [], body: json.bytes)
    bench.endTurn()
    return (client, first.body + String(utf8: client.output()))
  }

  private func read(_ holder: Holder, claim: String? = nil) -> String {
    send(holder, claim, "/v3/kv/range", #"{"key":"YQ=="}"#).1
  }

  private func isServed(_ reply: String) -> Bool { reply.contains(#"{"header""#) }

  @Test func `a new user of the same name does not revive a certificate`() {
    #expect(isServed(read(shop)) && isServed(read(edge, claim: "Etcd-User shop;1")))
    recreate("shop")
    let revoked: String = RPCStatus.certificateRevoked.message
    #expect(read(shop).contains(revoked))
    #expect(read(edge, claim: "Etcd-User shop;1").contains(revoked))
    #expect(read(standby, claim: "Etcd-User shop;1").contains(revoked))
    #expect(send(shop, nil, "/v3/lease/grant", #"{"TTL":60}"#).1.contains(revoked))
    #expect(isServed(send(shop, nil, "/v3/auth/status", "{}").1))
    #expect(isServed(read(edge, claim: "Etcd-User shop;new")))
  }

  @Test(arguments: ["shop", "shop;", "shop;2", "shop;1;1", "absent;1", "admin;1"])
  func `an issued proxy must forward an ID of the user`(user: String) {
    #expect(read(edge, claim: "Etcd-User " + user).contains(RPCStatus.certificateRevoked.message))
  }

  @Test func `a proxy has its own permissions only under their claim`() {
    #expect(isServed(read(edge, claim: "Etcd-Self-User")))
    #expect(!isServed(read(edge, claim: "Etcd-Self")) && !isServed(read(edge)))
    #expect(!isServed(read(standby, claim: "Etcd-Self-User")))
  }

  @Test func `only a standby may act as root`() {
    for user in ["root", "admin;3"] {
      #expect(read(edge, claim: "Etcd-User " + user).contains("may not act for a user with the root role"))
      #expect(isServed(read(standby, claim: "Etcd-User " + user)))
    }
    apply(.authUserGrantRole(AuthUserGrantRoleRequest(user: "edge", role: "root")))
    #expect(read(edge, claim: "Etcd-Self-User").contains("root role"))
  }

  @Test func `other certificates cannot name a user`() {
    for holder in [shop, ("edge", nil)] {
      #expect(!isServed(read(holder, claim: "Etcd-User shop;1")))
    }
  }

  @Test(arguments: ["Etcd-Self-User", "Etcd-User shop;1"])
  func `deleting a proxy ends its requests and its watches`(claim: String) {
    let (client, created) = send(edge, claim, "/v3/watch", #"{"create_request":{"key":"YQ=="}}"#)
    #expect(created.contains("created") && !created.contains("canceled"))
    recreate("edge")
    apply(.put(PutRequest(key: "a".bytes)))
    bench.endTurn()
    let rest: String = String(utf8: client.output())
    #expect(rest.contains(RPCStatus.proxyCertificateRevoked.message) && !rest.contains("events"))
    #expect(read(edge, claim: claim).contains(RPCStatus.proxyCertificateRevoked.message))
  }

  @Test func `a lagging member catches up before it refuses a new certificate`() {
    bench.replica.memberCount = 3
    bench.replica.heldReads = []
    let (client, early) = send(
      ("late", IssuedCertificate(kind: .client, id: "9")), nil, "/v3/lease/grant", #"{"TTL":60}"#)
    #expect(early.isEmpty)
    issue("late", id: "9")
    bench.replica.releaseReads()
    bench.endTurn()
    #expect(isServed(String(utf8: client.output())))
  }
}
