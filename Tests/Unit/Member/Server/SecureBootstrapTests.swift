import EtcdBase
import EtcdInterfaces
import EtcdMVCC
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdConfig
@testable import EtcdMemberServices
@testable import EtcdMemoryMember
@testable import EtcdServer

@Suite final class SecureBootstrapTests {
  private let replica: MemoryReplica = MemoryReplica(
    id: MemberID(1), members: (1...2).map { MemberRecord(id: MemberID($0), peerURLs: ["http://a:\($0)"]) })
  private var settings: Settings = .defaults
  /// Whether authentication was on, each time that the member began to serve.
  private var served: [Bool] = []
  private lazy var publisher: Publisher = Publisher(replica.context(settings), mayPublish: { true }) {
    [unowned self] in served.append(auth.isEnabled)
  }

  private var auth: AuthStore { replica.stateMachine.auth }
  private var membership: ClusterMembership { replica.stateMachine.membership }
  private var urls: [String]? { membership[replica.id]?.clientURLs }

  init() throws {
    settings.join.secretFile = "secret"
    settings.advertiseClientURLs = [try EndpointURL(parsing: "http://a:2379")]
    for member in membership.members { membership.add(member) }
  }

  private func apply(_ body: InternalRaftRequest.Body) { replica.proposeOwn(body) { _ in } }
  private func run() { for _ in 0..<3 { _ = publisher.step() } }

  @Test func `a new cluster is secured before it serves, and root has a hash that bcrypt reads`() throws {
    run()
    #expect(served == [true] && auth.requiresClientTLS && urls == ["https://a:2379"])
    #expect(Passwords.isHash(try #require(auth.rootPasswordHash(of: "root")), costs: 10...10))
  }

  @Test(arguments: 0..<5)
  func `a follower waits, and finishes the steps once it leads`(appliedSteps: Int) {
    let earlier = MemoryReplica()
    SecureBootstrap(earlier.context(settings)).run { _ in }
    earlier.proposed.prefix(appliedSteps).forEach(apply)
    replica.isLeader = false
    run()
    #expect(served.isEmpty && urls == [] && replica.proposed.count == appliedSteps)
    replica.isLeader = true
    run()
    #expect(served == [true] && auth.requiresClientTLS)
  }

  @Test func `a cluster that has served stays as it is, even if its log is still being replayed`() {
    replica.heldReads = []
    run()
    membership.updateAttributes(of: MemberID(2), name: "b", clientURLs: ["http://b:2379"])
    replica.releaseReads()
    #expect(served == [false] && !auth.hasRoot && urls == ["http://a:2379"])
  }

  @Test func `a store with keys stays as it is`() {
    apply(.put(PutRequest(key: "a".bytes)))
    run()
    #expect(served == [false] && !auth.hasRoot)
  }

  @Test func `the published URLs follow the role, and securing is not repeated`() {
    run()
    apply(.authRoleDelete(AuthRoleDeleteRequest(role: SecretRoles.clientTLS)))
    run()
    #expect(urls == ["http://a:2379"] && !auth.requiresClientTLS)
    apply(.authRoleAdd(AuthRoleAddRequest(name: SecretRoles.clientTLS)))
    run()
    #expect(urls == ["https://a:2379"] && served.count == 1)
  }
}
