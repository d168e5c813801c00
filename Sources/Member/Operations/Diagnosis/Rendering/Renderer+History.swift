import EtcdBase

extension Renderer {
  func text(of condition: HistoryCondition) -> String {
    switch condition {
    case .startedEmpty(let directory, let reporter):
      "this member is expected to have data, according to member \(reporter), but \(directory) was empty at startup. "
        + "It stops, because voting without its log could lose writes"
    case .outnumbered(let own, let others, let directory, let isFork):
      "this member and \(list(others.map(\.member))) hold different histories: \(cause(isFork: isFork)). This member cannot reach a quorum "
        + "of its own history, so it stops and leaves \(directory) unchanged. \(text(of: [own] + others))"
    case .removedByForce(let own, let other, let directory):
      "this member was removed by \(other.member), which holds another history. This member may have writes that \(other.member) lacks, "
        + "so it leaves \(directory) unchanged. \(text(of: [own, other]))"
    case .emptyWitness(let directory, let candidate):
      "this witness does not vote for \(candidate): \(directory) was empty at startup, so the witness cannot tell whether that member has all "
        + "acknowledged writes. It takes part once the data members have elected a leader"
    case .emptyPeer(let peer):
      "member \(peer) is refused, because it is expected to have data but started with an empty data directory"
    case .unrestoredPeer(let peer, let own):
      "member \(peer) holds another history, so it is refused: it still has its data from before the restore, and runs Go etcd, "
        + "which cannot detect that. \(text(of: [own]))"
    case .otherBump(let peer, let own):
      "member \(peer) holds another history, so it is refused: it was not restored from the same snapshot with the same --bump-revision, "
        + "and would give other revisions to the same writes. \(text(of: [own]))"
    case .foreignPeer(let peer, let own, let isFork):
      "member \(peer.member) holds another history, so it is refused: \(cause(isFork: isFork)). \(text(of: [peer, own]))"
    case .foreignLeader(let leader, let own, let isFork):
      "member \(own.member) does not follow the leader \(leader): \(isFork ? "" : "it has never served in that leader's cluster, so ")"
        + "\(cause(isFork: isFork)). \(text(of: [own]))"
    }
  }

  private func cause(isFork: Bool) -> String {
    isFork
      ? "their committed logs contradict each other, which can happen if most volumes of a cluster are rolled back"
        + (usesJoin ? ", or if a clone of a volume starts during a network partition" : "")
      : "the cluster was bootstrapped again, restored or forced without all of its members, or the members were restored from different snapshots"
  }

  private func text(of copies: [HistoryCondition.Copy]) -> String {
    copies.map { copy in
      let identity: String =
        switch copy.identity {
        case .known(let history): Self.text(of: history)
        case .branching(let origin, let revision):
          "data that was \(Self.text(of: origin, revision)) and has no identity yet"
        case .bootstrapping: "a new cluster that has no identity yet"
        case .unknown: "data without an identity, from Go etcd or an earlier release"
        }
      return "\(copy.member) has \(identity) " + (copy.revision.map { "at revision \($0)" } ?? "as a witness")
    }.joined(separator: "; ")
  }

  /// `history 3f…/9a… (restored from revision 51 on 2026-12-27T10:15:00Z)`
  package static func text(of history: History) -> String {
    let time = CivilTime(unixSeconds: Int(clamping: min(max(history.beganSeconds, 0), 1 << 35))).text(
      decimals: 0)
    return
      "history \(history.name) (\(text(of: history.origin, history.ancestors.first?.revision ?? 0)) on \(time))"
  }

  private static func text(of origin: History.Origin, _ branchPoint: Int64) -> String {
    switch origin {
    case .bootstrapped: "bootstrapped"
    case .upgraded: "identified after an upgrade"
    case .restored: "restored from revision \(branchPoint)"
    case .forced: "forced into a new cluster from revision \(branchPoint)"
    }
  }
}
