import EtcdBase

// Which voters the cluster can count on, how many more may fail, and whether one may be stopped.

extension ClusterFacts {
  /// Whether the cluster can count on a member.
  package enum Standing: Equatable, Sendable {
    case fit
    /// With a clause that says why.
    case unfit(String)
    case unknown
  }

  /// The voters that are unfit in the leader's view. Nil if the leader has not told, as Go etcd and earlier releases do not.
  private var reportedUnfit: [MemberID]? { leader.flatMap(member)?.facts?.unfitVoters }

  package func standing(of member: Member) -> Standing {
    guard let facts: MemberFacts = member.facts else {
      return .unfit(member.name.isEmpty ? "it has not started" : "it does not reply")
    }
    if let impairment: Impairment = facts.impairment { return .unfit(impairment.text) }
    if !member.isServing { return .unfit("it has no leader") }
    if facts.isStoreDamaged { return .unfit("its store is damaged") }
    if member.isStuck { return .unfit("it applies no entries") }
    if reportedUnfit?.contains(member.id) == true || progress(of: member)?.subject == .lag {
      return .unfit("it does not keep up with the leader")
    }
    // Without a term, all that is known is that its process runs.
    return facts.term > 0 || reportedUnfit != nil ? .fit : .unknown
  }

  /// How many more voters may fail before writes stop. Nil if that depends on a member whose state is unknown.
  package var failureTolerance: Int? {
    let (sure, hoped): (Int, Int) = (tolerance { $0 == .fit }, tolerance { $0 == .fit || $0 == .unknown })
    return sure == hoped && !voters.isEmpty ? sure : nil
  }

  private func tolerance(counting isCounted: (Standing) -> Bool) -> Int {
    let fit: [Member] = voters.filter { isCounted(standing(of: $0)) }
    return EtcdBase.failureTolerance(
      voters: voters.count, fit: fit.count, fitWithData: fit.count { !$0.isWitness })
  }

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

  // MARK: Stopping a member

  package enum StopVerdict: Equatable, Sendable {
    case safe
    case unsafe(String)
    /// The answer depends on a member whose state is unknown.
    case unknown(String)
  }

  /// No voter of this cluster can ever stop without an outage.
  package var lacksRedundancy: Bool {
    EtcdBase.failureTolerance(
      voters: voters.count, fit: voters.count, fitWithData: voters.count { !$0.isWitness })
      == 0
  }

  /// Whether the cluster keeps accepting writes without this member.
  package func verdict(onStopping target: Member) -> StopVerdict {
    if target.isLearner { return .safe }
    let others: [Member] = voters.filter { $0.id != target.id }
    let needed: Int = voters.count / 2 + 1
    func suffice(_ members: [Member]) -> Bool { members.count >= needed && members.contains { !$0.isWitness } }
    guard suffice(others) else {
      return .unsafe(
        "a cluster of \(Self.count(voters.count, "voter")) needs \(voters.count == 1 ? "it" : "all of them")")
    }
    let fit: [Member] = others.filter { standing(of: $0) == .fit }
    if suffice(fit) { return .safe }
    let unknown: [Member] = others.filter { standing(of: $0) == .unknown }
    if suffice(fit + unknown) {
      return .unknown("the state of \(Self.list(unknown.map(\.title))) could not be checked")
    }
    let reasons: [String] = others.compactMap { other in
      if case .unfit(let reason) = standing(of: other) {
        "\(other.title) is unfit, because \(reason)"
      } else {
        nil
      }
    }
    return .unsafe(
      "\(Self.count(fit.count, "fit voter")) would remain, and the quorum is \(needed). "
        + reasons.joined(separator: "; "))
  }
}

extension MemberFacts {
  var lacksSpace: Bool { impairment == .lowSpace || impairment == .diskFull }
}

extension Impairment: JSONConvertible {}
