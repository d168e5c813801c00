import EtcdBase

// Who is there, who leads, who is behind.

extension ClusterFacts {
  func quorum() -> [Finding] {
    let missing = voters.filter { $0.facts == nil }
    let needed = voters.count / 2 + 1
    let present = voters.count - missing.count
    guard !missing.isEmpty else { return [] }
    let names = Self.list(missing.map(\.title))
    if present < needed {
      // The members are there, and only out of reach from here.
      if hasProvenQuorum { return [] }
      var finding: Finding = Finding(
        .problem, .quorum,
        "no quorum: \(present) of \(Self.count(voters.count, "member")) reply, \(needed) are needed. Nothing can be written"
      )
      finding.remedy = quorumRemedy(missing)
      return [finding]
    }
    guard present == needed else { return [] }
    return [
      Finding(
        .problem, .quorum,
        "one more failure stops all writes: \(present) of \(Self.count(voters.count, "member")) reply",
        remedy: Finding.Step("bring back \(names)"))
    ]
  }

  /// A forced cluster is proposed only if no missing member is known to run: beside that one it would split the cluster.
  private func quorumRemedy(_ missing: [Member]) -> [Finding.Step] {
    func names(where isWanted: (LinkObstacle?) -> Bool) -> String {
      Self.list(missing.filter { isWanted(LinkObstacle(reason: $0.error)) }.map(\.title))
    }
    let running: String = names { $0 != nil }
    guard running.isEmpty else {
      let (down, foreign): (String, String) = (
        names { $0 == nil }, names { $0 == .otherCluster || $0 == .otherHistory }
      )
      return [
        Finding.Step("fix the connections to \(running), as the other findings describe"),
        down.isEmpty ? nil : Finding.Step("bring back \(down)"),
        foreign.isEmpty
          ? nil
          : Finding.Step(
            "if too few members have this cluster's data, stop \(foreign) and run the doctor again: it then shows how to recover"
          ),
      ].compactMap(\.self)
    }
    let start: Finding.Step = Finding.Step("start \(Self.list(missing.map(\.title)))")
    let left: [Member] = voters.filter { $0.facts != nil && !$0.isWitness }
    guard let best: Member = left.max(by: { $0.facts?.committedIndex ?? 0 < $1.facts?.committedIndex ?? 0 })
    else {
      return [start]
    }
    let others: [String] = replies.filter { $0.member.id != best.id }.map(\.member.title)
    let force: Finding.Step = Finding.Step(
      "only if the data of too many members is permanently lost, "
        + (others.isEmpty ? "" : "stop \(Self.list(others)), ")
        + "restart \(best.title) with --force-new-cluster, and add the other members again. On the machine of \(best.title)",
      // Go's etcd would force a new cluster at every start while the setting stays.
      run:
        "echo ETCD_FORCE_NEW_CLUSTER=true >> /etc/default/etcd && systemctl restart etcd; sed -i /FORCE_NEW_CLUSTER/d /etc/default/etcd"
    )
    return [start, force]
  }

  func reachability(of member: Member) -> [Finding] {
    if member.facts == nil {
      if let obstacle = LinkObstacle(reason: member.error) { return [obstructed(member, obstacle)] }
      return [member.name.isEmpty ? neverStarted(member) : down(member)]
    }
    let closed: [Finding] = member.unreachable.sorted { $0.key < $1.key }.map { url, reason in
      Finding(
        .problem, .reachability, member: member.title, "its client URL \(url) does not reply: \(reason)",
        remedy: Finding.Step(
          LinkObstacle(reason: reason) == .certificate
            ? Self.certificateRemedy(member, reason)
            : "open the port, or correct --advertise-client-urls of \(member.title): clients learn this URL from the member list"
        ))
    }
    return closed + [brokenLink(to: member)].compactMap(\.self)
  }

  /// The member serves, but a peer cannot call it.
  private func brokenLink(to member: Member) -> Finding? {
    guard member.isServing, !member.error.isEmpty else { return nil }
    guard LinkObstacle(reason: member.error) == .certificate else {
      return Finding(
        .warning, .reachability, member: member.title, "is unreachable from some of its peers: \(member.error)",
        remedy: Finding.Step("check that the others reach \(Self.list(member.peerURLs))"))
    }
    return Finding(
      .problem, .reachability, member: member.title,
      "is cut off as soon as a connection breaks, because its peers cannot open a new one: \(member.error)",
      remedy: Finding.Step(Self.certificateRemedy(member, member.error)))
  }

  func unknownEndpoints() -> [Finding] {
    strangers.sorted { $0.key < $1.key }.map { endpoint, reason in
      Finding(
        .warning, .reachability,
        "the endpoint \(endpoint) does not reply, and no member advertises it: \(reason)",
        remedy: Finding.Step("remove it from --endpoints, here and in the clients' settings"))
    }
  }

  func foreignEndpoints() -> [Finding] {
    foreigners.sorted { $0.key < $1.key }.map { endpoint, evidence in
      Finding(
        .problem, .history, "the endpoints belong to different clusters: \(endpoint) \(evidence)",
        remedy: Finding.Step(
          "clients with these endpoints write to either cluster. Find out which one is meant, and correct their settings"
        ),
        Finding.Step("examine the other cluster", run: etcdctl("doctor", at: [endpoint])))
    }
  }

  private func obstructed(_ member: Member, _ obstacle: LinkObstacle) -> Finding {
    let settings: String = "the --initial-cluster-token and --initial-cluster of the others"
    let step: Finding.Step? =
      switch obstacle {
      case .certificate: Finding.Step(Self.certificateRemedy(member, member.error))
      case .otherCluster where member.clientURLs.isEmpty && !member.isWitness:
        Finding.Step(
          "first check which of the two clusters has your data. Only if it is this one, give \(member.title) \(settings), "
            + "move its data directory away, and restart it. Otherwise stop these members, and add them to the cluster of "
            + "\(member.title) with `etcdctl member add`")
      case .otherHistory:
        Finding.Step("the log of \(member.title) describes both histories, and how to keep either one")
      // It has taken part before, so the cluster would refuse it with an empty directory.
      case .otherCluster:
        Finding.Step("stop it, and start it with the data directory that it had in this cluster")
      }
    let isKnown: Bool = obstacle == .otherCluster && (!member.clientURLs.isEmpty || member.isWitness)
    return Finding(
      .problem, .reachability, member: member.title, "is running, but connections to it fail: \(member.error)",
      remedy: step, isKnown ? replacement(of: member, "only if that directory is lost") : nil)
  }

  private static func certificateRemedy(_ member: Member, _ reason: String) -> String {
    let url: String? = member.unreachable.first { $0.value == reason }?.key
    if LinkObstacle.blamesCaller(reason) {
      return url != nil
        ? "give etcdctl a certificate that \(member.title) accepts, with --cert and --key"
        : "replace the peer certificate that \(member.title) refuses: its log names the peer and the reason. No restart is needed"
    }
    let (use, flag): (CertificateFacts.Use, String) =
      url == nil ? (.peer, "--peer-cert-file") : (.server, "--cert-file")
    let file: String =
      member.facts?.certificates.first { $0.use == use && !$0.file.isEmpty }?.file ?? "the file of \(flag)"
    return
      "on the machine of \(member.title), write a valid certificate for \(url ?? list(member.peerURLs)) to \(file), "
      + "and its key to the key file. No restart is needed"
  }

  private func down(_ member: Member) -> Finding {
    // Unless the port is closed, its process may hang.
    let verb: String = member.error.contains("refused") ? "start" : "restart"
    return Finding(
      .problem, .reachability, member: member.title,
      (member.isWitness ? "is the witness and " : "") + "does not reply: \(member.error)",
      remedy: Self.onMachine(of: member, run: "systemctl \(verb) etcd"),
      Finding.Step("if it does not stay up, `journalctl -u etcd` there says why"),
      replacement(of: member, "only if its data is lost"))
  }

  private func neverStarted(_ member: Member) -> Finding {
    let start: String = "start it there\(member.isWitness ? " with --witness" : "")"
    let removal: String = etcdctl("member", "remove", member.id.hex, at: reachable)
    return Finding(
      member.isLearner ? .warning : .problem, .reachability, member: member.title,
      "was added with \(Self.list(member.peerURLs)) but has never started"
        + (member.isLearner ? "" : ". It counts toward the quorum"),
      remedy: withQuorum(start + ", or remove it", run: removal) ?? Finding.Step(start))
  }

  // MARK: Leaders

  func leadership() -> [Finding] {
    let without = replies.filter { $0.facts.term > 0 && $0.facts.leader == .none }
    // Without a quorum there is no leader, and that finding says enough.
    guard replies.filter({ !$0.member.isLearner }).count > voters.count / 2 else { return [] }
    let missing = without.map { member, _ in
      Finding(
        .problem, .leader, member: member.title,
        "has no leader: it cannot serve writes or linearizable reads"
          + (member.error.isEmpty ? "" : ". Its peers report: \(member.error)"),
        remedy: Finding.Step(
          (LinkObstacle(reason: member.error) == .certificate
            ? Self.certificateRemedy(member, member.error) + ". Then " : "")
            + "check that \(member.title) reaches the peer URLs of the others: \(Self.list(members.filter { $0.id != member.id }.flatMap(\.peerURLs)))"
        ))
    }
    return missing + leaderChanges()
  }

  private func leaderChanges() -> [Finding] {
    guard let (_, facts) = replies.max(by: { ($0.facts.leaderChanges ?? 0) < ($1.facts.leaderChanges ?? 0) }),
      let changes = facts.leaderChanges, changes >= Threshold.leaderChanges
    else { return [] }
    let slow: [Member] = members.filter { !$0.isWitness && $0.facts?.disk?.isSlow == true }
    let step =
      slow.isEmpty
      ? "look at the network between the members. If it is slow, raise --heartbeat-interval and --election-timeout on all members"
      : "give \(Self.list(slow.map(\.title))) a faster disk: a slow disk on the leader causes elections"
    return [
      Finding(
        .warning, .leader,
        "the leader changed \(changes) times in the last hour. Writes wait during each election",
        remedy: slow.compactMap(handover).first, Finding.Step(step))
    ]
  }

  // MARK: Who is behind

  func progress(of member: Member) -> Finding? {
    // A witness gets its entries a heartbeat late, and answers no reads.
    guard !member.isWitness, let facts = member.facts, let newest = replies.map(\.facts.committedIndex).max()
    else { return nil }
    let missing = newest - min(newest, facts.appliedIndex)
    let isLate = missing > Threshold.lateEntries
    if member.isLearner, isSelfManaged { return nil }
    if member.isLearner { return learner(member, missing: isLate || facts.appliedIndex == 0 ? missing : 0) }
    guard isLate, facts.appliedIndex > 0 else { return nil }
    return Finding(
      .warning, .lag, member: member.title,
      "is \(missing) entries behind: it answers serializable reads with stale data",
      remedy: Finding.Step(
        "it catches up automatically if its disk, CPU and network are fast enough. Run this again in a minute"))
  }

  private func learner(_ member: Member, missing: UInt64) -> Finding {
    if missing > 0 {
      return Finding(
        .warning, .learner, member: member.title, "is a learner and \(missing) entries behind",
        remedy: Finding.Step("wait until it has caught up, then promote it"))
    }
    return Finding(
      .note, .learner, member: member.title, "is a learner and has caught up: it does not vote yet",
      remedy: withQuorum(run: etcdctl("member", "promote", member.id.hex)))
  }
}
