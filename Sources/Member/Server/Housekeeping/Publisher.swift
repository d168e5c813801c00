import EtcdBase
import EtcdConfig
import EtcdInterfaces
import EtcdStateMachine
import EtcdWire

/// Publishes this member's name and client URLs as soon as there is a leader, and again until that is applied. It publishes them anew
/// when the cluster begins or ceases to require TLS of its clients. As etcd 3.4: etcdserver/server.go, publish.
final class Publisher {
  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let membership: ClusterMembership
  private let member: MemberContext
  private let log: Log
  /// Whether the cluster's history is settled enough for clients to come.
  private let mayPublish: () -> Bool
  /// Called once.
  private let published: () -> Void
  private var state = State.waiting
  /// It stays true while a change is being published.
  private(set) var isPublished: Bool = false

  private enum State: Equatable { case waiting, proposed, published(requiresTLS: Bool) }

  init(_ member: MemberContext, mayPublish: @escaping () -> Bool, published: @escaping () -> Void) {
    proposer = member.proposer
    status = member.status
    membership = member.stateMachine.membership
    self.member = member
    log = member.log
    self.mayPublish = mayPublish
    self.published = published
  }

  private var settings: Settings { member.settings }

  /// Call it with every tick, and when entries were applied. True if it has begun to publish.
  func step() -> Bool {
    if state == .published(requiresTLS: !member.requiresClientTLS) { state = .waiting }
    guard state == .waiting, status.leaderID != 0, membership[status.id] != nil, mayPublish() else {
      return false
    }
    state = .proposed
    if status.isLeader, membership.count == 1, !SecureBootstrap(member).isPending {
      propose()
    } else {
      // The form of the entry depends on the members and the cluster version of now, not on those of an old log.
      proposer.awaitReadIndex { [unowned self] in
        if let failure = $0 { failed(failure.message) } else { propose() }
      }
    }
    return true
  }

  private func propose() {
    let bootstrap: SecureBootstrap = SecureBootstrap(member)
    if bootstrap.isPending {
      return bootstrap.run { [unowned self] in
        if let failure = $0 { failed(failure) } else { state = .waiting }
      }
    }
    let warning: String? = bootstrap.warning
    let requiresTLS: Bool = member.requiresClientTLS
    let urls: [String] = member.withClientScheme(settings.advertiseClientURLs).map(\.text)
    let record: MemberRecord = MemberRecord(id: status.id, peerURLs: [], name: settings.name, clientURLs: urls)
    let attributes: MemberAttributes = MemberAttributes(name: settings.name, clientUrls: urls)
    proposer.propose(
      .clusterMemberAttrSet(
        ClusterMemberAttrSetRequest(memberID: status.id.rawValue, memberAttributes: attributes)),
      or: V2Request(method: "PUT", path: MembershipPath.attributes(status.id), val: record.attributesJSON)
    ) { [unowned self] failure in
      if let failure { return failed(failure) }
      state = .published(requiresTLS: requiresTLS)
      logSuccess(urls)
      if let warning { log(.warning, warning) }
      if !exchange(&isPublished, with: true) { published() }
    }
  }

  private func failed(_ reason: String) {
    state = .waiting
    // A full or hanging disk is logged already, and would fail each tick.
    guard !status.isStopping, reason != RPCStatus.diskFull.message, reason != RPCStatus.diskHangs.message else {
      return
    }
    log.paced(by: reason)?(.warning, "failed to publish local member to cluster: \(reason); trying again")
  }

  private func logSuccess(_ urls: [String]) {
    let attributes = "{Name:\(settings.name) ClientURLs:[\(urls.joined(separator: " "))]}"
    log(
      .info, "published \(attributes) to cluster \(status.clusterID.hex)",
      zap: ZapLine(
        .info, "published local member to cluster through raft", LogField("local-member-id", status.id.hex),
        LogField("local-member-attributes", attributes), LogField("cluster-id", status.clusterID.hex)))
  }
}
