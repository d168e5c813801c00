import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Checks the safety properties of the Raft paper, and that a crash takes back nothing that another member relies on. It passes each newly
/// committed entry to `truth`.
final class RaftChecker {
  /// What a member has told a leader about its disk.
  private struct Promise {
    let term: UInt64
    let vote: UInt64
    var lastIndex: UInt64
  }

  /// What was last seen of a member's process.
  private struct View {
    var state: HardState = HardState()
    var checkedIndex: UInt64 = 0
    var proposedIndex: UInt64 = 0
    /// The last entry that it was seen to have on disk.
    var stored: Position = Position(index: 0, term: 0)
    var voters: [UInt64] = []
  }

  private struct Position: Hashable {
    let index: UInt64
    let term: UInt64
  }

  private var leaders: [UInt64: UInt64] = [:]
  /// From index 1 on.
  private var committed: [Entry] = []
  /// The entries of leaders, by index. One turn can commit an entry and drop it from the log.
  private var proposed: [UInt64: Entry] = [:]
  /// The members that have had an entry on disk before it was committed.
  private var copies: [Position: Set<UInt64>] = [:]
  private var promises: [UInt64: Promise] = [:]
  private var views: [UInt64: View] = [:]

  /// A member has opened its data.
  func started(_ host: MemberHost, _ replica: Replica) {
    let node = replica.node
    views[node.id] = View(state: node.hardState, voters: replica.confState.voters)
    guard let promise = promises[node.id] else { return }
    expect(
      node.term >= promise.term,
      "\(host.name) has acknowledged entries of term \(promise.term), and restarts in term \(node.term)")
    // A repaired log need not have entries that were never committed, and its vote is lost.
    let needed = host.hasLostLog ? min(promise.lastIndex, UInt64(committed.count)) : promise.lastIndex
    guard node.term == promise.term || host.hasLostLog && committed[Int(needed) - 1].term == promise.term else {
      return
    }
    expect(
      node.log.lastIndex >= needed,
      "\(host.name) has acknowledged entry \(needed), and restarts with \(node.log.lastIndex)")
    expect(
      promise.vote == 0 || node.hardState.vote == promise.vote || host.hasLostLog,
      "\(host.name) has forgotten its vote in term \(promise.term)")
  }

  func observe(_ host: MemberHost, _ replica: Replica) {
    let id = replica.id.rawValue
    let state = replica.node.hardState
    var view = views[id] ?? View()
    expect(
      state.term >= view.state.term && state.commit >= view.state.commit,
      "the term or the commit index of \(host.name) has fallen")
    expect(
      state.term > view.state.term || view.state.vote == 0 || state.vote == view.state.vote,
      "\(host.name) votes twice in term \(state.term)")
    view.state = state
    if replica.isLeader { checkLeader(host, replica) }
    view.proposedIndex = replica.isLeader ? noteProposed(replica, after: view.proposedIndex) : 0
    view.stored = noteStored(replica, after: view.stored)
    view.voters = replica.confState.voters
    if state.commit > view.checkedIndex {
      checkCommitted(host, replica, after: exchange(&view.checkedIndex, with: state.commit))
    }
    views[id] = view
    guard (1..<committed.count + 1).contains(Int(state.commit)) else { return }
    expect(
      replica.node.log.term(at: state.commit) == committed[Int(state.commit) - 1].term,
      "the log of \(host.name) has another term at its commit index \(state.commit)")
  }

  private func noteProposed(_ replica: Replica, after noted: UInt64) -> UInt64 {
    let first = max(noted, replica.node.log.committed) + 1
    let last = replica.node.log.lastIndex
    guard first <= last, replica.node.term >= leaders.keys.max() ?? 0 else { return noted }
    for entry in replica.node.log.entries(first..<last + 1, maxBytes: .max) ?? [] {
      proposed[entry.index] = entry
    }
    return last
  }

  private func noteStored(_ replica: Replica, after noted: Position) -> Position {
    let log = replica.node.log
    let last = min(replica.node.stableIndex, log.lastIndex)
    let isIntact = log.term(at: noted.index) == noted.term
    let first = max(isIntact ? noted.index : 0, UInt64(committed.count)) + 1
    for index in stride(from: first, through: last, by: 1) {
      copies[Position(index: index, term: log.term(at: index)), default: []].insert(replica.id.rawValue)
    }
    return Position(index: last, term: log.term(at: last))
  }

  private func checkLeader(_ host: MemberHost, _ replica: Replica) {
    let term = replica.node.term
    expect(!host.isWitness, "the witness \(host.name) leads")
    if let known = leaders.updateValue(replica.id.rawValue, forKey: term) {
      expect(known == replica.id.rawValue, "term \(term) has two leaders")
    } else if let last = committed.last(where: { $0.term < term }), last.index >= replica.node.log.firstIndex {
      expect(
        replica.node.log.term(at: last.index) == last.term,
        "\(host.name) leads term \(term) without the committed entry \(last.index)")
    }
    // A leader that is the only voter may not have written its term yet.
    for progress in replica.node.progress
    where progress.match > 0
      && (progress.id != replica.id.rawValue || replica.node.log.term(at: progress.match) == term)
    {
      guard promises[progress.id].map({ ($0.term, $0.lastIndex) < (term, progress.match) }) ?? true else {
        continue
      }
      let view = views[progress.id]?.state
      promises[progress.id] = Promise(
        term: term, vote: view?.term == term ? view?.vote ?? 0 : 0, lastIndex: progress.match)
      guard let other = world.member(withID: progress.id), let follower = other.replica,
        follower.node.term == term
      else { continue }
      expect(
        follower.node.stableIndex >= progress.match,
        "\(host.name) counts entry \(progress.match) before \(other.name) has it on disk")
    }
  }

  private func checkCommitted(_ host: MemberHost, _ replica: Replica, after checked: UInt64) {
    let first = max(checked + 1, replica.node.log.firstIndex)
    while replica.isLeader, committed.count + 1 < first, let entry = proposed[UInt64(committed.count + 1)] {
      commit(entry)
    }
    guard first <= replica.node.log.committed else { return }
    for entry in replica.node.log.entries(first..<replica.node.log.committed + 1, maxBytes: .max) ?? [] {
      if entry.index <= committed.count {
        let known = committed[Int(entry.index) - 1]
        expect(
          host.isWitness ? (entry.term, entry.type) == (known.term, known.type) : entry == known,
          "\(host.name) commits another entry at \(entry.index)")
      } else {
        // Every founder commits the first entries by itself.
        expect(
          entry.index == committed.count + 1 && (entry.term == 1 || !host.isWitness),
          "only \(host.name) has committed \(entry.index)")
        if entry.term > 1 { checkCopies(of: entry, host, replica) }
        // A leader can commit an entry and step down in one turn.
        let formerTerm = views[replica.id.rawValue]?.state.term ?? 0
        let hasCommittedAsLeader = leaders[formerTerm] == replica.id.rawValue && entry.term <= formerTerm
        if !hasCommittedAsLeader { checkOwnCommit(of: entry.index, host, replica) }
        commit(entry)
      }
    }
  }

  /// A majority of the voters must have written an entry to disk before anybody commits it. The same turn may have changed the voters.
  private func checkCopies(of entry: Entry, _ host: MemberHost, _ replica: Replica) {
    let holders = copies[Position(index: entry.index, term: entry.term)] ?? []
    let configurations = [views[replica.id.rawValue]?.voters ?? [], replica.confState.voters]
    expect(
      configurations.contains { $0.count(where: holders.contains) > $0.count / 2 },
      "\(host.name) commits entry \(entry.index), which only \(holders.count) members have on disk")
  }

  /// A follower that commits an entry before its leader must form a quorum with it, and both must have the entry on disk.
  private func checkOwnCommit(of index: UInt64, _ host: MemberHost, _ replica: Replica) {
    guard let leader = world.member(withID: replica.node.lead)?.replica, leader.isLeader,
      leader.node.term == replica.node.term, leader.node.log.committed < index
    else { return }
    counts.add("commits by followers")
    let open = leader.node.log.entries(leader.node.appliedIndex + 1..<index + 1, maxBytes: .max) ?? []
    expect(
      min(leader.node.stableIndex, replica.node.stableIndex) >= index,
      "\(host.name) commits entry \(index) before it and its leader have it on disk")
    expect(
      leader.confState.voters.count <= 3 && leader.confState.voters.contains(replica.id.rawValue)
        && open.allSatisfy { $0.type == .normal },
      "\(host.name) commits entry \(index) without a quorum of the members")
  }

  private func commit(_ entry: Entry) {
    copies[Position(index: entry.index, term: entry.term)] = nil
    committed.append(entry)
    truth.append(entry)
  }

  /// Two logs that have the same term at an index agree on everything before it. This takes long.
  func compareLogs(of hosts: [MemberHost]) {
    let logs = hosts.compactMap { host in host.replica.map { (host: host, log: $0.node.log) } }
    for (place, one) in logs.enumerated() {
      for other in logs[(place + 1)...] {
        let first = max(one.log.firstIndex, other.log.firstIndex)
        var last = min(one.log.lastIndex, other.log.lastIndex)
        while last >= first, one.log.term(at: last) != other.log.term(at: last) { last -= 1 }
        guard last >= first else { continue }
        let entries = [one, other].map { $0.log.entries(first..<last + 1, maxBytes: .max) ?? [] }
        expect(
          one.host.isWitness || other.host.isWitness
            ? entries[0].map(\.term) == entries[1].map(\.term) : entries[0] == entries[1],
          "the logs of \(one.host.name) and \(other.host.name) agree at \(last), but not before it")
      }
    }
  }
}
