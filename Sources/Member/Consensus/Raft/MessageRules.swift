import EtcdBase
import EtcdWire

// Checks of messages from other members. Raft relies on these rules, and any client of the peer port can break them.

extension RaftMessage {
  /// True if a member could send this message: it has a sender, a term if its type needs one, and entries and a
  /// snapshot that the log can store and read back.
  package var isValid: Bool {
    if from == 0 || term > Limits.Raft.term { return false }
    switch type {
    // A message forwarded to the leader has no term. It counts as if the leader had created it.
    case .prop: return term == 0 && !entries.isEmpty && entries.allSatisfy(\.isStorable)
    case .readIndex: return term == 0 && entries.count == 1
    case .app: return term > 0 && hasEntriesInRow
    case .snap: return term > 0 && snapshot.metadata.term <= term && snapshot.metadata.isValid
    default: return term > 0
    }
  }

  private var hasEntriesInRow: Bool {
    var next = index
    var former = logTerm
    for entry in entries {
      next &+= 1
      guard entry.index == next, entry.term >= former, entry.term > 0, entry.term <= term, entry.isStorable
      else {
        return false
      }
      former = entry.term
    }
    return true
  }
}

extension Entry {
  /// True if the log can be read back with this entry in it.
  var isStorable: Bool {
    if case .unrecognized = type { return false }
    return (data?.count ?? 0) <= Limits.Raft.entryBytes
  }
}

extension SnapshotMetadata {
  /// True if a cluster can reach this state: a term, an index that entries may follow, and members that can form a
  /// quorum.
  package var isValid: Bool {
    guard term > 0, term <= Limits.Raft.term, index > 0, index <= Limits.Raft.index else { return false }
    let count = confState.voters.count + confState.votersOutgoing.count + confState.learners.count
    guard !confState.voters.isEmpty, count <= Limits.Raft.members else { return false }
    guard let restored = try? Changer.restore(confState, inflightMessages: 1, lastIndex: index) else {
      return false
    }
    return restored.membership.confState.isEquivalent(to: confState)
  }
}

extension Node {
  /// Refuses messages that this sender may not send to this member now.
  func checkSender(of m: RaftMessage) throws(RaftError) {
    if m.to != id && m.to != 0 {
      logger.paced(by: m.from.hex)?(
        .warning, "\(hexID) ignored a \(m.type.name) message from \(m.from.hex) to \(m.to.hex)")
      throw .notForMe
    }
    // Each election adds one to the term. With a term far ahead, the log could not tell its records apart. See
    // `Limits.Raft.termLeap`.
    if m.term > term, m.term - min(term, writes.hardState.term) > Limits.Raft.termLeap {
      logger.paced(by: m.from.hex)?(
        .error,
        "\(hexID) [term: \(term)] ignored a \(m.type.name) message from \(m.from.hex) of impossible term \(m.term)"
      )
      throw .malformed
    }
    if tracker.place(of: m.from) != nil { return }
    // A member that is behind may get messages from a leader or a candidate before it learns that they were added. A
    // leader knows all members of its term. The only voter knows all members.
    let isStranger = isLeader && m.term <= term || isOnlyVoter && log.pendingChanges() == 0
    if m.type.isResponse || isStranger { throw .unknownPeer }
  }
}
