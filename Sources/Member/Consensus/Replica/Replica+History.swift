import EtcdBase
import EtcdRaft
import EtcdRecovery
import EtcdWire

// The history that this member belongs to: `HistoryKeeper` decides, and the log carries the decision.

extension Replica {
  /// What this member tells its peers about its copy.
  package var statement: CopyStatement { history.statement(term: node.term) }

  /// The log on disk has an entry of an elected leader, so no restart can make this member look new again.
  private var hasDurableEntries: Bool { node.log.term(at: node.stableIndex) > 1 }

  /// Whether the member may publish itself and serve clients.
  /// Peers take a blank member that has published itself for one that has lost its data.
  package var isHistorySettled: Bool { !history.isPending && !history.isBlank && hasDurableEntries }

  /// Nil while the record is ahead of the log on disk: a start would take that for a log that a restore has replaced.
  package var recordToSave: CopyRecord? { history.isBlank || hasDurableEntries ? history.record : nil }

  /// Peers may connect before the log is replayed, and the statement must already cover everything that is committed.
  func noteCommittedEntries() {
    for entry in entries(through: node.log.committed) { history.committed(entry) }
    history.started(withTail: entries(through: node.log.lastIndex))
  }

  /// The entries that the lineage does not cover yet.
  func entries(through last: UInt64) -> [Entry] {
    let first = history.record.lineage.end.index + 1
    return first <= last ? Array(node.log.entries(first..<last + 1, maxBytes: .max) ?? []) : []
  }

  @inline(__always) func isFromNewLeader(_ message: RaftMessage) -> Bool {
    (message.type == .app || message.type == .heartbeat || message.type == .snap)
      && (message.term > node.term || message.term == node.term && message.from != node.lead)
  }

  /// There is a leader, and everything that earlier leaders have committed is applied here.
  package var hasAppliedCurrentTerm: Bool {
    let end: LogPoint = history.record.lineage.end
    return node.lead != 0 && end.term == node.term && node.log.applied >= end.index
  }

  /// Proposes an identity for a cluster that has none, if that is this member's task. Call it regularly while `history.current` is nil.
  package func proposeHistory(now: Instant, unixSeconds: Int64, draw: () -> UInt64) {
    guard hasAppliedCurrentTerm, historyProposal.map({ $0.term != node.term || now >= $0.expiry }) ?? true,
      let proposal = history.proposal(
        leader: MemberID(node.lead), isLinked: isLinked, unixSeconds: unixSeconds, draw: draw)
    else { return }
    historyProposal = (node.term, now + Limits.History.replyTimeout)
    let id = requestIDs.next()
    // A proposal that fails or is lost is repeated after its expiry.
    try? propose(HistoryEntry.data(proposal, requestID: id), id: id, by: nil, isOwn: true, now: now)
  }

  /// `caller` is told when the entry is applied. Only the record shows whether it has taken effect.
  package func propose(
    _ entry: PeerPortEntry, sign: (Bytes) -> [String], by caller: any ReplicaCaller, now: Instant
  ) throws(RPCStatus) {
    let id = requestIDs.next()
    try propose(entry.data(requestID: id, sign: sign), id: id, by: caller, isOwn: true, now: now)
  }
}
