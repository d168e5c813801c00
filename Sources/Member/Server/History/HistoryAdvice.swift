import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdPeers
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine

/// The findings of a member that has met another history: what each side has, and the remedies for keeping either.
struct HistoryAdvice {
  struct Notice {
    /// Stays the same while the conflict does, unlike the revisions in the text.
    var subject: String
    var finding: Finding
  }

  private let replica: Replica
  private let name: String
  private let directory: String
  /// With `--join`, an empty member joins by itself, and a clone of a volume can have caused the conflict.
  private let usesJoin: Bool
  private let etcdctl: EtcdctlCall

  init(_ replica: Replica, _ settings: Settings) {
    self.replica = replica
    name = settings.name
    directory = settings.dataDirectory
    usesJoin = settings.join.target != nil
    etcdctl = EtcdctlCall(settings)
  }

  private var keeper: HistoryKeeper { replica.history }
  private var membership: ClusterMembership { replica.stateMachine.membership }
  private var disputes: [(key: MemberID, value: HistoryKeeper.Dispute)] {
    keeper.disputes.sorted { $0.key < $1.key }
  }

  private var ownCopy: HistoryCondition.Copy { Self.copy(of: name, replica.statement) }

  /// The last line of a member that stops.
  var reasonToStop: String {
    if let peer = keeper.expectedBy {
      let replacement = Remedy.replace(
        name, isWitness: replica.isWitness,
        endpoints: keeper.disputes[peer] == nil ? [] : clientURLs(of: [peer]))
      return line(
        .startedEmpty(directory: directory, reporter: title(peer)),
        [.restoreDirectory, .when(.othersHaveQuorum, replacement)])
    }
    let others = disputes.filter { $0.value.conflict != .missingData($0.key) }
    return line(
      .outnumbered(
        own: ownCopy, others: others.map { Self.copy(of: title($0.key), $0.value.statement) },
        directory: directory,
        isFork: others.allSatisfy { $0.value.conflict == .forked }),
      [
        .mountVolumes, replica.isWitness ? nil : keeping(name),
        .when(
          .keeping(others.map { title($0.key) }),
          givingUp(name, replica.statement, others.map(\.value.statement))),
      ])
  }

  /// Why a witness with an empty directory stays out of an election.
  var refusedVote: String? {
    keeper.refusedCandidate.map(title).map {
      line(
        .emptyWitness(directory: directory, candidate: $0),
        [.startDataMembers, .when(.othersAreLost, .forceNewCluster($0))])
    }
  }

  /// For a member that `--force-new-cluster` on another one has removed. It stops, because two clusters would otherwise serve the same clients.
  var removalByForce: String? {
    guard let (id, dispute) = disputes.first(where: { $0.value.conflict != .missingData($0.key) }) else {
      return nil
    }
    let other = title(id)
    return line(
      .removedByForce(own: ownCopy, other: Self.copy(of: other, dispute.statement), directory: directory),
      [
        .when(.keeping([name]), .undoForcedCluster(other)),
        .when(.keeping([other]), .addAgain(name, replica.id)),
      ])
  }

  /// The conflicts of a member that keeps running.
  var notices: [Notice] {
    disputes.filter { $0.value.conflict != .missingData(replica.id) }.map(notice)
      + [forkedLeader].compactMap(\.self) + keeper.unrestoredPeers.map(notice(ofUnrestored:))
      + keeper.peersWithOtherBump.map(notice(ofOtherBump:))
  }

  private func notice(ofOtherBump peer: MemberID) -> Notice {
    let other = title(peer)
    let remedies: [Remedy] = [
      .when(.keeping([name]), .restoreSameBackup(other)), .when(.keeping([other]), .restoreSameBackup(name)),
    ]
    return Notice(
      subject: "\(peer.hex) bump", finding: finding(.otherBump(other, own: ownCopy), about: other, remedies))
  }

  private func notice(ofUnrestored peer: MemberID) -> Notice {
    let other = title(peer)
    let remedies: [Remedy] = [
      .stopStaleMember(other), .when(.keeping([name]), .restoreSameBackup(other)), keeping(other),
    ]
    return Notice(
      subject: "\(peer.hex) unrestored",
      finding: finding(.unrestoredPeer(other, own: ownCopy), about: other, remedies))
  }

  private func notice(of peer: MemberID, _ dispute: HistoryKeeper.Dispute) -> Notice {
    let other = title(peer)
    guard dispute.conflict != .missingData(peer) else {
      let remedies: [Remedy] = [.restoreDirectory, .when(.dataIsLost, replacing(other, dispute.statement))]
      return Notice(subject: "\(peer.hex) empty", finding: finding(.emptyPeer(other), about: other, remedies))
    }
    let finding = finding(
      .foreignPeer(Self.copy(of: other, dispute.statement), own: ownCopy, isFork: dispute.conflict == .forked),
      about: other,
      [
        .chooseHistory, .mountVolumes, dispute.statement.isWitness ? nil : keeping(other),
        .when(.keeping([name]), givingUp(other, dispute.statement, [replica.statement])),
      ])
    return Notice(subject: "\(peer.hex) \(dispute.statement.record.directory.hex)", finding: finding)
  }

  /// A leader that states its history has a dispute instead.
  private var forkedLeader: Notice? {
    let forked = keeper.forkedLeader.flatMap { $0.term >= replica.node.term ? $0.id : nil }
    guard let id = forked ?? keeper.foreignLeader, keeper.disputes[id] == nil, replica.node.lead == 0 else {
      return nil
    }
    let finding = finding(
      .foreignLeader(title(id), own: ownCopy, isFork: forked != nil), about: name,
      [.mountVolumes, keeping(name), .when(.keeping([title(id)]), .addAgain(name, replica.id))])
    return Notice(subject: "leader \(id.hex)", finding: finding)
  }

  private func finding(_ condition: HistoryCondition, about member: String, _ remedies: [Remedy?]) -> Finding {
    Renderer(etcdctl: etcdctl, usesJoin: usesJoin, hasQuorum: replica.node.lead != 0).finding(
      Symptom(.history(condition), member: member, remedies: remedies))
  }

  /// These remedies act on the cluster of the other members, so it does not matter that this member has no leader.
  private func line(_ condition: HistoryCondition, _ remedies: [Remedy?]) -> String {
    Renderer(etcdctl: etcdctl, usesJoin: usesJoin).finding(Symptom(.history(condition), remedies: remedies))
      .line
  }

  private func keeping(_ member: String) -> Remedy { .when(.keeping([member]), .forceNewCluster(member)) }

  private func givingUp(_ member: String, _ loser: CopyStatement, _ winners: [CopyStatement]) -> Remedy {
    let hasTakenPart = winners.contains { $0.record.participants[loser.member] != nil }
    if loser.isWitness, !hasTakenPart { return .resetWitness(member) }
    if usesJoin, !loser.isWitness {
      // After a fork, the winner's quorum may depend on a clone.
      let winner = winners.first { !$0.isWitness && $0.conflict(with: loser) == .forked }
      return winner.map { .forceNewCluster(title($0.member)) } ?? .run(.rejoin(member))
    }
    if !hasTakenPart, winners.contains(where: \.isRestored) { return .restoreSameBackup(member) }
    return replacing(member, loser, through: loser.member == replica.id ? winners.map(\.member) : nil)
  }

  private func replacing(_ member: String, _ statement: CopyStatement, through others: [MemberID]? = nil)
    -> Remedy
  {
    let helpers = others ?? compatibleMembers
    let voters = membership.members.filter { !$0.isLearner }
    let hasQuorum = ClusterView(reachingVoters: voters.map { helpers.contains($0.id) }).unmetQuorum == nil
    return .replace(member, isWitness: statement.isWitness, endpoints: hasQuorum ? clientURLs(of: helpers) : [])
  }

  private var compatibleMembers: [MemberID] { membership.ids.filter { keeper.disputes[$0] == nil } }

  private func clientURLs(of ids: [MemberID]) -> [String] {
    replica.releases.members.filter { ids.contains($0.id) && !$0.isWitness }.flatMap(\.clientURLs)
  }

  private func title(_ id: MemberID) -> String { membership[id]?.shownName ?? id.hex }

  private static func copy(of member: String, _ statement: CopyStatement) -> HistoryCondition.Copy {
    let identity: HistoryCondition.Copy.Identity =
      switch statement.record.claim {
      case .known(let history): .known(history)
      case .branching(let branch): .branching(branch.origin, revision: branch.revision)
      case .bootstrapping: .bootstrapping
      case .unknown: .unknown
      }
    return HistoryCondition.Copy(of: member, identity, revision: statement.isWitness ? nil : statement.revision)
  }
}
