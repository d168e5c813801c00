import EtcdBase

// Which voters the cluster can count on, how many more may fail, and whether one may be stopped.

extension ClusterFacts {
  /// The voters that are unfit in the leader's view. Nil if the leader has not told, as Go etcd and earlier releases do not.
  private var reportedUnfit: [MemberID]? { leader.flatMap(member)?.facts?.unfitVoters }

  /// Members that reply, but do not do their work. Other findings cover a lack of a leader or of connections.
  func fitness(of member: Member) -> Finding? {
    guard let facts: MemberFacts = member.facts else { return nil }
    // The finding about free space needs figures that only root gets.
    if let impairment: Impairment = facts.impairment, facts.lacksSpace,
      facts.disk.map({ !$0.isFull && impairment == .lowSpace }) ?? true
    {
      return Finding(
        .problem, .disk, member: member.title, "is unfit, because \(impairment.text)",
        remedy: Self.onMachine(of: member, "free up disk space", run: "df -h"))
    }
    if let impairment: Impairment = facts.impairment, impairment.preventsServing,
      impairment != .diskFull || facts.disk?.isFull != true
    {
      return Finding(
        .problem, .disk, member: member.title, "cannot serve, because \(impairment.text)",
        remedy: Self.onMachine(
          of: member, "look for the cause, such as a frozen or detached volume", run: "dmesg --ctime"),
        Finding.Step("it catches up automatically when the disk works again"),
        impairment == .diskFails
          ? Finding.Step(
            "if its log says that a file was removed, do not restart it: save a snapshot, then put the file back or replace the member"
          )
          : nil)
    }
    if facts.isStoreDamaged, !facts.alarms.contains(where: { $0.member == member.id }) {
      return Finding(
        .problem, .disk, member: member.title, "has a damaged store: requests that need a damaged value fail",
        remedy: replacement(of: member))
    }
    if facts.impairment == .fewPeers, voters.allSatisfy({ $0.facts != nil }) {
      return Finding(
        .warning, .reachability, member: member.title,
        "could not take over as leader, because \(Impairment.fewPeers.text)",
        remedy: Finding.Step("check that \(member.title) reaches the peer URLs of all other members"))
    }
    let isLagging: Bool = facts.impairment == nil && reportedUnfit?.contains(member.id) == true
    guard member.isServing, member.isStuck || isLagging && progress(of: member) == nil else { return nil }
    return Finding(
      member.isStuck ? .problem : .warning, .lag, member: member.title,
      member.isStuck
        ? "replies, but applies no entries, so the cluster cannot count on it"
        : "does not keep up with the leader, so the cluster cannot count on it",
      remedy: Finding.Step("check its disk, its log, and its connection to the leader"))
  }
}

extension MemberFacts {
  var lacksSpace: Bool { status.impairment == .lowSpace || status.impairment == .diskFull }
}
