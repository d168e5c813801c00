import EtcdBase
import EtcdRaft
import EtcdWire

// Proposed changes of members. They are rare, and must not fail because others are under way, or because the leader changes.

/// A change of members that waits for its turn.
struct WaitingChange {
  var message: RaftMessage
  var since: Instant
}

extension Replica {
  /// Proposes a change of members. A caller that proposes it again, after the leader was lost, gives it the same `id`.
  package func propose(_ change: ConfChange, by caller: any ReplicaCaller, now: Instant) throws(RPCStatus) {
    if isStopped { throw .stopped }
    if let stall { throw stall }
    var change = change
    if change.id == 0 { change.id = requestIDs.next() }
    let entry = Entry(type: .confChange, data: change.encoded())
    if !mustWait(RaftMessage(type: .prop, from: id.rawValue, entries: [entry]), now: now) {
      do throws(RaftError) { try node.propose(.single(change)) } catch {
        throw node.lead == 0 ? .noLeader : .timeout
      }
    }
    proposals.add(change.id, caller, deadline: now + options.requestTimeout)
  }

  /// Keeps a change of members that cannot be proposed now, or that removes this leader; true if it did. While an earlier change is not
  /// applied, leaders of Go's write an empty entry instead, and the caller waits for nothing.
  func mustWait(_ message: RaftMessage, now: Instant) -> Bool {
    guard message.entries.contains(where: { $0.type == .confChange }),
      waiters.changes.count < Limits.Replica.waitingChanges,
      node.lead == 0 || node.refusesChanges || handsOver(before: message, now: now)
    else { return false }
    waiters.changes.append(WaitingChange(message: message, since: now))
    return true
  }

  /// Transfers the leadership before this leader is removed, once per term. Otherwise the others would notice after an election
  /// timeout that nobody leads them, and lose what they proposed meanwhile.
  private func handsOver(before message: RaftMessage, now: Instant) -> Bool {
    guard isLeader, leadership.handedOverIn != node.term,
      message.entries.contains(where: { MemberChange($0)?.removes(id.rawValue) == true })
    else { return false }
    let others = node.progress.filter { $0.id != id.rawValue && !$0.isLearner && isLinked(MemberID($0.id)) }
    let newestFirst: [MemberID] = others.sorted { $0.match > $1.match }.map { MemberID($0.id) }
    guard let successor: MemberID = preferred(among: newestFirst).first else { return false }
    leadership.handedOverIn = node.term
    transferLeadership(to: successor, now: now) { _ in }
    return true
  }

  /// Whether a change waits and can be proposed now.
  var canProposeWaitingChange: Bool {
    !waiters.changes.isEmpty && !node.refusesChanges && node.transferee == 0 && node.lead != 0
  }

  /// Proposes the next change of members that waited, unless its caller has given up.
  func proposeWaitingChange(now: Instant) {
    guard canProposeWaitingChange else { return }
    waiters.changes.removeAll { now - $0.since > options.requestTimeout }
    guard !waiters.changes.isEmpty else { return }
    let change = waiters.changes.removeFirst().message
    do throws(RaftError) { try receive(change, now: now) } catch {
      log(.debug, "a change of members of \(MemberID(change.from).hex) was refused: \(error)")
    }
  }
}
