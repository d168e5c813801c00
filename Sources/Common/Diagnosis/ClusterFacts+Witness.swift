import EtcdBase

// What a witness can and cannot make up for.

extension ClusterFacts {
  var witness: Member? { members.first(where: \.isWitness) }
  private var dataVoters: [Member] { members.filter { !$0.isLearner && !$0.isWitness } }
  /// Of a cluster with a witness.
  private var quorumSize: Int { (dataVoters.count + 1) / 2 + 1 }

  /// With two voters, both are needed.
  func uselessWitness() -> Finding? {
    guard let witness, dataVoters.count == 1 else { return nil }
    let removal: String = etcdctl("member", "remove", witness.id.hex, at: reachable)
    return Finding(
      .warning, .witness,
      "one data member and a witness cannot tolerate a failure: writes stop if \(dataVoters[0].title) or \(witness.title) fails",
      remedy: Finding.Step("add a second data member as a learner, and promote it"),
      withQuorum("or remove the witness", run: removal))
  }

  func reliance() -> Finding? {
    guard let witness, dataVoters.count > 1, let leader: Member = leader.flatMap(member),
      let facts: MemberFacts = leader.facts, facts.leader == leader.id
    else { return nil }
    let absent: [Member] = dataVoters.filter { $0.facts.map { $0.term > 0 && $0.leader == .none } ?? true }
    // A leader of Go's does not tell it, and the witness notices it only with a write.
    let mustRely: Bool = facts.protocolLevel == nil && dataVoters.count - absent.count < quorumSize
    guard let told: Bool = witness.facts?.reliesOnWitness, told || facts.reliesOnWitness || mustRely else {
      return nil
    }
    let late: [Member] = dataVoters.filter { $0.id != leader.id }
      .sorted { $0.facts?.appliedIndex ?? 0 < $1.facts?.appliedIndex ?? 0 }
    let missing: [Member] = absent.isEmpty ? Array(late.prefix(dataVoters.count - quorumSize + 1)) : absent
    let names: String = Self.list(missing.map(\.title))
    let copies: String = quorumSize == 2 ? "one copy" : "\(quorumSize - 1) copies"
    return Finding(
      .problem, .witness, member: leader.title,
      "relies on the witness \(witness.title) in place of \(names): new writes have only \(copies)",
      remedy: Finding.Step(
        absent.isEmpty
          ? "wait until \(names) can keep up. If this lasts, look at the disk and the network there"
          : "bring back \(names), and do not stop \(leader.title) until this finding is gone"))
  }

  /// A quorum is up, but elects nobody: the witness has acknowledged entries that the members beside it lack.
  func blockedElection() -> Finding? {
    guard let witness, let acknowledged: MemberFacts = witness.facts else { return nil }
    let present: [Member] = dataVoters.filter { $0.facts != nil }
    let logs: [MemberFacts] = present.compactMap(\.facts)
    guard present.count == quorumSize - 1, present.count < dataVoters.count,
      logs.allSatisfy({ $0.term > 0 && $0.leader == .none && $0.status.isBehind(acknowledged.status) }),
      let best: Member = present.max(by: { $0.facts?.committedIndex ?? 0 < $1.facts?.committedIndex ?? 0 })
    else { return nil }
    let missing: [Member] = dataVoters.filter { $0.facts == nil }
    // A member that is known to run needs its connections mended. A forced cluster beside it would split the cluster.
    guard missing.allSatisfy({ LinkObstacle(reason: $0.error) == nil }) else { return nil }
    let names: String = Self.list(missing.map(\.title))
    let others: String = Self.list(replies.map(\.member).filter { $0.id != best.id }.map(\.title))
    let last: UInt64 = acknowledged.lastIndex ?? acknowledged.committedIndex
    let lost: UInt64 = last - min(last, best.facts?.committedIndex ?? 0)
    return Finding(
      .problem, .witness,
      "no leader: the newest writes are only on \(names), so the witness \(witness.title) does not vote for "
        + "\(Self.list(present.map(\.title))). Nothing can be written",
      remedy: Finding.Step("to avoid data loss, bring back \(names)", run: "systemctl start etcd"),
      Finding.Step(
        "only if that data is permanently lost, stop \(others), restart \(best.title) with --force-new-cluster, and add the other members again. "
          + "That loses up to \(Self.count(Int(clamping: lost), "acknowledged write"))"))
  }

  /// A witness needs no reserve and has no store. Its syncs count only while a leader relies on it.
  func disk(ofWitness member: Member, _ disk: DiskFacts) -> [Finding] {
    var found: [Finding] = []
    if disk.totalBytes > 0, disk.freeBytes < Threshold.freeWitnessDisk {
      let isFull: Bool = member.facts?.lacksSpace == true || disk.freeBytes < Limits.Witness.segmentBytes
      found.append(
        Finding(
          isFull ? .problem : .warning, .disk, member: member.title,
          "\(sizeText(disk.freeBytes)) are free on the disk of \(disk.directory), and a witness may need "
            + sizeText(Threshold.freeWitnessDisk), remedy: Self.clear(disk, of: member)))
    }
    if disk.isSlow {
      found.append(
        Finding(
          .note, .disk, member: member.title,
          "its slowest fsyncs take \(Self.text(disk.slowestSyncs)). Writes wait for them while the leader relies on this witness",
          remedy: Finding.Step("put its --data-dir on a faster disk")))
    }
    return found
  }
}
