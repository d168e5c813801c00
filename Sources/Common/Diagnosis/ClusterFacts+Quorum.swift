import Base

// Who is there, who leads, who is behind.

extension ClusterFacts {
  func quorum() -> [Finding] {
    let voters = members.filter { !$0.isLearner }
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
    let running: [String] = missing.filter { LinkObstacle(reason: $0.error) != nil }.map(\.title)
    guard running.isEmpty else {
      return [Finding.Step("mend the connections to \(Self.list(running)), as said below")]
    }
    let survivor: String = witness == nil ? "one that is left" : "one that has data"
    return [
      Finding.Step("start \(Self.list(missing.map(\.title)))"),
      Finding.Step(
        "only if the data of too many members is lost for ever, restart \(survivor) with --force-new-cluster, and add the others anew"
      ),
    ]
  }

  func reachability(of member: Member) -> [Finding] {
    if member.facts == nil {
      if let obstacle = LinkObstacle(reason: member.error) { return [obstructed(member, obstacle)] }
      return [member.name.isEmpty ? neverStarted(member) : down(member)]
    }
    return member.unreachable.sorted { $0.key < $1.key }.map { url, reason in
      Finding(
        .problem, .reachability, member: member.title, "its client URL \(url) does not reply: \(reason)",
        remedy: Finding.Step(
          LinkObstacle(reason: reason) == .certificate
            ? Self.certificateRemedy(member)
            : "open the port, or correct --advertise-client-urls of \(member.title): clients learn this URL from the member list"
        ))
    }
  }

  func unknownEndpoints() -> [Finding] {
    strangers.sorted { $0.key < $1.key }.map { endpoint, reason in
      Finding(
        .warning, .reachability, "the endpoint \(endpoint) does not reply, and no member has it: \(reason)",
        remedy: Finding.Step("take it out of --endpoints, here and in the clients' settings"))
    }
  }

  private func obstructed(_ member: Member, _ obstacle: LinkObstacle) -> Finding {
    let remedy: String =
      switch obstacle {
      case .certificate: Self.certificateRemedy(member)
      case .otherCluster:
        "give \(member.title) the --initial-cluster-token and --initial-cluster of the others, move its data directory away, and restart it"
      }
    return Finding(
      .problem, .reachability, member: member.title, "runs, but cannot be talked to: \(member.error)",
      remedy: Finding.Step(remedy))
  }

  private static func certificateRemedy(_ member: Member) -> String {
    "replace the refused certificate: the caller's after \"remote error\", else that of \(member.title). No restart is needed"
  }

  private func down(_ member: Member) -> Finding {
    Finding(
      .problem, .reachability, member: member.title,
      (member.isWitness ? "is the witness and " : "") + "does not reply: \(member.error)",
      remedy: Self.onMachine(of: member, run: "systemctl start etcd"),
      Finding.Step("only if its data is lost", run: etcdctl("member", "replace", member.name, at: reachable)))
  }

  private func neverStarted(_ member: Member) -> Finding {
    Finding(
      member.isLearner ? .warning : .problem, .reachability, member: member.title,
      "was added with \(Self.list(member.peerURLs)) but has never started"
        + (member.isLearner ? "" : ". It counts for the quorum"),
      remedy: Finding.Step(
        "start it there\(member.isWitness ? " with --witness" : ""), or remove it",
        run: etcdctl("member", "remove", member.id.hex, at: reachable)))
  }

  /// Endpoints that reply, so that a remedy does not wait for one that is down.
  var reachable: [String] {
    let found = replies.flatMap(\.member.reachableURLs)
    return found.isEmpty ? etcdctl.endpoints : found
  }

  // MARK: Leaders

  func leadership() -> [Finding] {
    let voters = members.filter { !$0.isLearner }
    let without = replies.filter { $0.facts.term > 0 && $0.facts.leader == .none }
    // Without a quorum there is no leader, and that finding says enough.
    guard replies.filter({ !$0.member.isLearner }).count > voters.count / 2 else { return [] }
    let missing = without.map { member, _ in
      Finding(
        .problem, .leader, member: member.title,
        "has no leader: it can neither write nor read the newest data"
          + (member.error.isEmpty ? "" : ". The others say: \(member.error)"),
        remedy: Finding.Step(
          (LinkObstacle(reason: member.error) == .certificate ? Self.certificateRemedy(member) + ". Then " : "")
            + "check that \(member.title) reaches the peer URLs of the others: \(Self.list(members.filter { $0.id != member.id }.flatMap(\.peerURLs)))"
        ))
    }
    return missing + leaderChanges()
  }

  private func leaderChanges() -> [Finding] {
    guard let (_, facts) = replies.max(by: { ($0.facts.leaderChanges ?? 0) < ($1.facts.leaderChanges ?? 0) }),
      let changes = facts.leaderChanges, changes >= Threshold.leaderChanges
    else { return [] }
    let slow = replies.filter {
      !$0.member.isWitness && ($0.facts.disk?.sync99thPercentile ?? .zero) > Threshold.slowSync
    }
    let step =
      slow.isEmpty
      ? "look at the network between the members. If it is slow, raise --heartbeat-interval and --election-timeout on all"
      : "give \(Self.list(slow.map(\.member.title))) a faster disk: leaders that wait for it lose their followers"
    return [
      Finding(
        .warning, .leader,
        "the leader changed \(changes) times in the last hour. Writes wait during each election",
        remedy: Finding.Step(step))
    ]
  }

  // MARK: Who is behind

  func progress(of member: Member) -> Finding? {
    // A witness gets its entries a heartbeat late, and answers no reads.
    guard !member.isWitness, let facts = member.facts, let newest = replies.map(\.facts.committedIndex).max()
    else { return nil }
    let missing = newest - min(newest, facts.appliedIndex)
    let isLate = missing > Threshold.lateEntries
    if member.isLearner { return learner(member, missing: isLate ? missing : 0) }
    guard isLate, facts.appliedIndex > 0 else { return nil }
    return Finding(
      .warning, .lag, member: member.title,
      "is \(missing) entries behind: it answers serializable reads with old data",
      remedy: Finding.Step(
        "it catches up by itself if its disk, processor and network can. Run this again in a minute"))
  }

  private func learner(_ member: Member, missing: UInt64) -> Finding {
    if missing > 0 {
      return Finding(
        .warning, .learner, member: member.title, "is a learner and \(missing) entries behind",
        remedy: Finding.Step("wait until it is level, then promote it"))
    }
    return Finding(
      .note, .learner, member: member.title, "is a learner and level: it does not vote yet",
      remedy: Finding.Step(run: etcdctl("member", "promote", member.id.hex)))
  }
}
