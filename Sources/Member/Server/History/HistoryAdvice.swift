import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdPeers
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine

/// Words for the operator of a member that has met another history: what each side has, and the commands for keeping either.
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
  private let isAutomatic: Bool

  init(_ replica: Replica, _ settings: Settings) {
    self.replica = replica
    name = settings.name
    directory = settings.dataDirectory
    isAutomatic = settings.join.target != nil
  }

  private var keeper: HistoryKeeper { replica.history }
  private var membership: ClusterMembership { replica.stateMachine.membership }
  private var disputes: [(key: MemberID, value: HistoryKeeper.Dispute)] {
    keeper.disputes.sorted { $0.key < $1.key }
  }

  /// The last line of a member that stops.
  var reasonToStop: String {
    if let peer = keeper.expectedBy {
      return
        "this member is expected to have data, as member \(title(peer)) reports, but \(directory) was empty "
        + "when it started. It would vote and acknowledge without its log, so it stops. Is its volume mounted? "
        + repairAdvice(
          name: name, isAlone: false, clientURLs: keeper.disputes[peer] == nil ? [] : clientURLs(of: [peer]))
    }
    let others = disputes.filter { $0.value.conflict != .missingData($0.key) }
    let names = ClusterFacts.list(others.map { title($0.key) })
    let theirs = others.map { "\(title($0.key)) has \(Self.text($0.value.statement))" }.joined(separator: "; ")
    let keepOwn = replica.isWitness ? "" : " To keep this member's data, \(keeping(name, against: names))."
    return
      "this member and \(names) hold different histories: \(cause(others.map(\.value.conflict))). It cannot reach "
      + "a quorum of its own history, so it stops, and leaves its data in \(directory) untouched. "
      + "This member has \(Self.text(replica.statement)); \(theirs). First check the volumes: \(Self.remount).\(keepOwn) "
      + "To keep the data of \(names), \(givingUp(name, replica.statement, others.map(\.value.statement)))"
  }

  /// Why a witness with an empty directory stays out of an election.
  var refusedVote: String? {
    keeper.refusedCandidate.map {
      "this witness does not vote for \(title($0)): \(directory) was empty at startup, so it cannot tell whether that member has all "
        + "acknowledged writes. It takes part once the members with data have elected a leader. Start all of them, or mount the witness's "
        + "volume. If the other members are lost for good, stop the witness and start \(title($0)) once with --force-new-cluster"
    }
  }

  /// The conflicts of a member that goes on.
  var notices: [Notice] {
    disputes.filter { $0.value.conflict != .missingData(replica.id) }.map(notice)
      + [forkedLeader].compactMap(\.self) + keeper.unrestoredPeers.map(notice(ofUnrestored:))
  }

  private func notice(ofUnrestored peer: MemberID) -> Notice {
    let other = title(peer)
    let finding = Finding(
      .problem, .history, member: other,
      "member \(other) holds another history, so it is refused: it still has its data from before the restore, and runs Go etcd or an "
        + "earlier release, which cannot notice that. \(name) has \(Self.text(replica.statement))",
      remedy: Finding.Step("stop \(other) now, because it may serve the old data to clients"),
      Finding.Step(
        "to keep the restored data, move the data directory of \(other) aside, and restore the same snapshot or backup for it"
      ),
      Finding.Step("to keep the data of \(other), \(keeping(other, against: "the other members"))"))
    return Notice(subject: "\(peer.hex) unrestored", finding: finding)
  }

  private func notice(of peer: MemberID, _ dispute: HistoryKeeper.Dispute) -> Notice {
    let other = title(peer)
    let replace = EtcdctlCall()("member", "replace", other, at: clientURLs(of: compatibleMembers))
    guard dispute.conflict != .missingData(peer) else {
      let finding = Finding(
        .problem, .history, member: other,
        "member \(other) started with an empty data directory, but is expected to have data, so it is refused",
        remedy: Finding.Step("start it with its volume mounted"),
        Finding.Step("only if its data is lost", run: replace))
      return Notice(subject: "\(peer.hex) empty", finding: finding)
    }
    let finding = Finding(
      .problem, .history, member: other,
      "member \(other) holds another history, so it is refused: \(cause([dispute.conflict])). "
        + "\(other) has \(Self.text(dispute.statement)); \(name) has \(Self.text(replica.statement))",
      remedy: Finding.Step("decide which data is right before you delete any directory"),
      Finding.Step(Self.remount),
      dispute.statement.isWitness
        ? nil : Finding.Step("to keep the data of \(other), \(keeping(other, against: "the other members"))"),
      Finding.Step("to keep the data of \(name), \(givingUp(other, dispute.statement, [replica.statement]))"))
    return Notice(subject: "\(peer.hex) \(dispute.statement.record.directory.hex)", finding: finding)
  }

  /// A leader that states its history has a dispute instead.
  private var forkedLeader: Notice? {
    let forked = keeper.forkedLeader.flatMap { $0.term >= replica.node.term ? $0.id : nil }
    guard let id = forked ?? keeper.foreignLeader, keeper.disputes[id] == nil, replica.node.lead == 0 else {
      return nil
    }
    let reason =
      forked != nil
      ? cause([.forked]) : "\(name) has never served in that leader's cluster, so \(cause([.otherHistory]))"
    let finding = Finding(
      .problem, .history, member: name,
      "member \(name) does not follow the leader \(title(id)): \(reason). \(name) has \(Self.text(replica.statement))",
      remedy: Finding.Step(Self.remount),
      Finding.Step("to keep the data of \(name), \(keeping(name, against: "the other members"))"),
      Finding.Step(
        "to keep the data of \(title(id)), \(adding(replica.id, as: name, at: clientURLs(of: [id])))"))
    return Notice(subject: "leader \(id.hex)", finding: finding)
  }

  /// For a member that `--force-new-cluster` on another one has removed. It stops, because two clusters would otherwise serve the same clients.
  var removalByForce: String? {
    guard let (id, dispute) = disputes.first(where: { $0.value.conflict != .missingData($0.key) }) else {
      return nil
    }
    let other = title(id)
    return
      "this member was removed by \(other), which holds another history: \(Self.text(dispute.statement)). This member has "
      + "\(Self.text(replica.statement)), and leaves its data in \(directory) untouched. It may have writes that \(other) lacks. "
      + "To keep this member's data, stop \(other), move its data directory aside, and start the former members again. "
      + "To keep the data of \(other), add this member there with `etcdctl member add`, and start it with an empty data directory"
  }

  private static let remount: String =
    "if some members only started without their volumes or with the wrong ones, stop them, mount the right volumes, and start all members"

  /// For a member that has never started in that cluster, which then does not know its name.
  private func adding(_ id: MemberID, as name: String, at urls: [String]) -> String {
    let peerURLs = membership[id]?.peerURLs.joined(separator: ",") ?? ""
    return
      "run `\(EtcdctlCall()("member", "remove", id.hex, at: urls))`, then (repeat it while it answers \"unhealthy cluster\") "
      + "`\(EtcdctlCall()("member", "add", name == id.hex ? "NAME" : name, "--peer-urls=" + peerURLs, at: urls))`, and start \(name) "
      + "with the settings that this prints and an empty data directory"
  }

  private func cause(_ conflicts: [HistoryConflict]) -> String {
    conflicts.allSatisfy { $0 == .forked }
      ? "their committed logs contradict each other, as happens when most volumes of a cluster are rolled back"
        + (isAutomatic ? ", or when a clone of a volume starts during a network partition" : "")
      : "the cluster was bootstrapped again, restored or forced without all of its members, or they were restored from different snapshots"
  }

  private func keeping(_ member: String, against others: String) -> String {
    if isAutomatic {
      return
        "stop all members and any clones, move all data directories except that of \(member) aside, start \(member) once with "
        + "--force-new-cluster, and start the other members, but no clone"
    }
    return
      "stop \(others), start \(member) once with --force-new-cluster, and add the others again with `etcdctl member add` "
      + "and empty data directories"
  }

  private func givingUp(_ member: String, _ loser: CopyStatement, _ winners: [CopyStatement]) -> String {
    let hasTakenPart = winners.contains { $0.record.participants[loser.member] != nil }
    if loser.isWitness, !hasTakenPart {
      return "move the data directory of the witness \(member) away and start it again: it holds no keys"
    }
    if isAutomatic, !loser.isWitness {
      // After a fork, the winner's quorum may depend on a clone.
      if let winner = winners.first(where: { !$0.isWitness && $0.conflict(with: loser) == .forked }) {
        return keeping(title(winner.member), against: member)
      }
      return "stop \(member), move its data directory aside, and start it again"
    }
    let urls = clientURLs(of: loser.member == replica.id ? winners.map(\.member) : compatibleMembers)
    if !hasTakenPart, winners.contains(where: \.isRestored) {
      return
        "move the data directory of \(member) aside, restore the same snapshot or backup for it as for the others, and start it. "
        + "Or \(adding(loser.member, as: member, at: urls))"
    }
    return "run `\(EtcdctlCall()("member", "replace", member, at: urls))` while \(member) is stopped"
  }

  private var compatibleMembers: [MemberID] { membership.ids.filter { keeper.disputes[$0] == nil } }

  private func clientURLs(of ids: [MemberID]) -> [String] {
    replica.releases.members.filter { ids.contains($0.id) && !$0.isWitness }.flatMap(\.clientURLs)
  }

  private func title(_ id: MemberID) -> String { membership[id]?.shownName ?? id.hex }

  private static func text(_ statement: CopyStatement) -> String {
    let origin: String =
      switch statement.record.claim {
      case .known(let history): text(history)
      case .branching(let branch):
        "data that was \(text(branch.origin, branch.revision)) and has no identity yet"
      case .bootstrapping: "a new cluster that has no identity yet"
      case .unknown: "data without an identity, from Go etcd or an earlier release"
      }
    return statement.isWitness ? origin + " as a witness" : origin + " at revision \(statement.revision)"
  }

  /// `history 3f…/9a… (restored from revision 51 on 2026-12-27T10:15:00Z)`
  static func text(_ history: History) -> String {
    let time = CivilTime(unixSeconds: Int(clamping: min(max(history.beganSeconds, 0), 1 << 35))).text(
      decimals: 0)
    return
      "history \(history.name) (\(text(history.origin, history.ancestors.first?.revision ?? 0)) on \(time))"
  }

  private static func text(_ origin: History.Origin, _ branchPoint: Int64) -> String {
    switch origin {
    case .bootstrapped: "bootstrapped"
    case .upgraded: "identified after an upgrade"
    case .restored: "restored from revision \(branchPoint)"
    case .forced: "forced into a new cluster from revision \(branchPoint)"
    }
  }
}
