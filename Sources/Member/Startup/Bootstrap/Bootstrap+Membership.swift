import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDiscovery
import EtcdDisk
import EtcdJoin
import EtcdMonitoring
import EtcdPeers
import EtcdStartPlan
import EtcdStateMachine

// The members of a first start: from the settings, from a discovery service, or from the running cluster.

extension Bootstrap {
  /// Checks the settings for the initial cluster, before anything is written.
  func checkInitialCluster() throws -> InitialCluster {
    // With a token the member knows only itself at first.
    let text =
      settings.discovery.usesToken
      ? InitialCluster.text(name: settings.name, urls: settings.advertisePeerURLs) : settings.initialCluster
    let cluster = try InitialCluster(parsing: text)
    _ = try cluster.own(settings.name)
    try cluster.checkDuplicates()
    try cluster.checkAdvertised(settings.advertisePeerURLs, name: settings.name, resolve: \.resolved)
    if !settings.isNewCluster, settings.discovery.usesToken {
      throw BootstrapError.refused("discovery URL should not be set when joining existing initial cluster")
    }
    return cluster
  }

  /// This member, its cluster and all members.
  struct Membership {
    var own: MemberRecord
    var members: [MemberRecord]
    var clusterID: ClusterID
    /// A new cluster: the log begins with the additions of all members. A member that joins gets them from the others.
    var isNewCluster: Bool
  }

  /// - Parameter isRepeated: an earlier start was interrupted, and others may know this member already.
  func membership(isRepeated: Bool = false) throws -> Membership {
    if settings.join.isOn {
      if let assignment = facts.assignment { return membership(assignment) }
      try refuseStoreWithoutLog()
      throw BootstrapError.refused(
        "\(directory.member) is incomplete. " + renderer.advice(.run(.rejoin(settings.name))))
    }
    return try phases.during(.waiting, "this member is contacting the other members of its initial cluster") {
      try configuredMembership(isRepeated: isRepeated)
    }
  }

  private func membership(_ assignment: InitialMembership) -> Membership {
    let members = assignment.seats.sorted { $0.id < $1.id }.map { seat in
      var member = MemberRecord(
        id: seat.id, peerURLs: seat.peerURLs, isLearner: seat.isLearner, name: seat.name)
      member.isWitness = seat.isWitness
      return member
    }
    guard let own = members.first(where: { $0.id == facts.record.id }) else {
      broken("an assignment has no seat")
    }
    return Membership(
      own: own, members: members, clusterID: ClusterID(assignment.cluster),
      isNewCluster: assignment.isNewCluster)
  }

  private func configuredMembership(isRepeated: Bool) throws -> Membership {
    let cluster = try checkInitialCluster()
    if !settings.isNewCluster { return try membershipOfRunningCluster(cluster) }
    if !settings.discovery.usesToken { return try membershipOfNewCluster(cluster) }
    // It has registered itself in the earlier run.
    if isRepeated { return try membershipOfNewCluster(discovered(as: .observer)) }
    let found = try register(own(of: records(cluster)).id)
    let membership = try membershipOfNewCluster(found.cluster)
    // The directory may be a copy from the time of the wait, such as a restored disk image.
    if found.isResumed { try checkPeersOfNewCluster(membership) }
    return membership
  }

  private func records(_ cluster: InitialCluster) -> [MemberRecord] {
    // The discovery token is the cluster token, so that two clusters of the same hosts get different ids.
    let token = settings.discovery.usesToken ? settings.discovery.tokenText : settings.initialClusterToken
    return cluster.members.map { name, urls in
      MemberRecord(name: name, peerURLs: urls.map(\.text), clusterToken: token)
    }.sorted { $0.id < $1.id }
  }

  private func own(of records: [MemberRecord]) throws -> MemberRecord {
    guard let own = records.first(where: { $0.name == settings.name }) else {
      throw BootstrapError.refused("member \(settings.name) is missing in --initial-cluster")
    }
    return own
  }

  private func membershipOfNewCluster(_ cluster: InitialCluster) throws -> Membership {
    let records = records(cluster)
    let own = try own(of: records)
    if settings.isWitness, records.count == 1 {
      throw BootstrapError.refused(
        "a witness cannot be a cluster by itself: add it to a running one with `etcdctl member add \(shellQuoted(settings.name)) --witness`"
      )
    }
    let membership = Membership(
      own: own, members: records, clusterID: MemberRecord.clusterID(of: records.map(\.id)), isNewCluster: true)
    // A discovery service refuses a second registration.
    if settings.discovery.url.isEmpty { try checkPeersOfNewCluster(membership) }
    return membership
  }

  /// Joins a running cluster that this member was added to. The list of members comes from the others.
  /// As etcd 3.4: etcdserver/server.go, NewServer, and membership/cluster.go, ValidateClusterAndAssignIDs.
  private func membershipOfRunningCluster(_ cluster: InitialCluster) throws -> Membership {
    let others = otherURLs(cluster)
    guard let found = remoteCluster.members(from: others, timeout: settings.peerDialTimeout) else {
      let lacksProof =
        settings.securesPeersWithSecret
        && remoteCluster.withoutProof.quiet.members(from: others, timeout: settings.peerDialTimeout) != nil
      let advice =
        ". The cluster replies, but no member has this join secret. Give this member the cluster's secret. If the cluster has none yet, "
        + "start this member without --join-secret-file"
      throw BootstrapError.refused(
        "cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs "
          + "(\(others.map(\.text).joined(separator: ",")))" + (lacksProof ? advice : ""))
    }
    guard found.members.count == cluster.members.count else {
      throw BootstrapError.refused(
        "error validating peerURLs \(settings.initialCluster): member count is unequal "
          + "(\(cluster.members.count) in --initial-cluster, \(found.members.count) in the cluster)")
    }
    var members = found.members
    var own: MemberRecord?
    for (name, urls) in cluster.members {
      let texts = urls.map(\.text).sorted()
      guard let place = members.firstIndex(where: { $0.peerURLs.sorted() == texts }) else {
        throw BootstrapError.refused(
          "error validating peerURLs \(settings.initialCluster): unmatched member while checking PeerURLs "
            + "(\(name)=\(texts.joined(separator: ",")) is not a member of the running cluster)")
      }
      if name == settings.name { own = members[place] }
    }
    guard var own else {
      throw BootstrapError.refused("member \(settings.name) is missing in --initial-cluster")
    }
    // It would acknowledge entries that it no longer has. Go etcd starts such a member, and mostly stops at the first message.
    if own.isStarted {
      throw lostData("member \(own.id.hex) has taken part in this cluster before")
    }
    try checkRole(of: own, among: members)
    try checkVersions(members.filter { $0.id != own.id })
    own.name = settings.name
    members.sort { $0.id < $1.id }
    return Membership(own: own, members: members, clusterID: found.clusterID, isNewCluster: false)
  }

  /// A voter that was added without `--witness` may start as one: Go members add no other kind.
  private func checkRole(of own: MemberRecord, among members: [MemberRecord]) throws(BootstrapError) {
    if own.isWitness, !settings.isWitness {
      throw .refused("member \(own.id.hex) was added as a witness: start it with --witness")
    }
    guard settings.isWitness else { return }
    if own.isLearner {
      throw .refused(
        "member \(own.id.hex) was added as a learner, and a witness votes: remove it, and add it with --witness"
      )
    }
    if let other: MemberRecord = members.first(where: { $0.isWitness && $0.id != own.id }) {
      throw .refused(secondWitnessRefusal(beside: other.shownName))
    }
  }

  /// As etcd 3.4: etcdserver/cluster_util.go, isCompatibleWithCluster.
  private func checkVersions(_ others: [MemberRecord]) throws {
    let known = remoteCluster.clusterVersions(of: others, timeout: settings.peerDialTimeout)
    if known.isEmpty {
      throw BootstrapError.refused(
        "incompatible with current running cluster: none of its members tells the cluster's version yet; "
          + "start again once they have agreed on one")
    }
    let range = ClusterVersionPolicy.oldest...ClusterVersionPolicy.latest
    guard known.allSatisfy({ range.contains($0.clusterVersion) }) else {
      throw BootstrapError.refused(
        "incompatible with current running cluster (its version: "
          + "\(known.map(\.text).joined(separator: ", ")); this member takes part in \(range.lowerBound.short) to \(range.upperBound.short))"
      )
    }
  }

  func lostData(_ fact: String) -> BootstrapError {
    .lostData("\(fact), and its data is not in \(settings.dataDirectory)")
  }

  func otherURLs(_ cluster: InitialCluster) -> [EndpointURL] {
    cluster.members.filter { $0.key != settings.name }.sorted { $0.key < $1.key }.flatMap(\.value)
  }
}
