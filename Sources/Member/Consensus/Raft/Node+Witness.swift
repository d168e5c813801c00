import EtcdBase
import EtcdWire

// A witness is a voter that keeps no data and never leads. Safety needs no rule for it: it votes and acknowledges as any follower.
//
// Availability does. A witness refuses its vote to a member that lacks an entry of the witness's log, and cannot supply that entry. So
// the leader sends it only committed entries, as long as the other voters are a quorum by themselves. Otherwise the leader *relies* on it.
// As the extended Raft algorithm (etcd-io/raft, issue 133) with its replication set, but without subterms: Go members have none.

extension Node {
  /// Counts the silence of each member, and decides whether to rely on the witness.
  mutating func tickWitness() {
    for place in tracker.members.indices where tracker.members[place].id != id {
      tracker.members[place].silentTicks += 1
      tracker.members[place].ticksSinceContact += 1
    }
    findLaggards()
  }

  /// Gives each silent member a goal to catch up with.
  mutating func findLaggards() {
    guard role == .leader, witness != 0 else { return }
    for place in tracker.members.indices {
      let progress: Progress = tracker.members[place]
      // A member that is catching up gets a new goal with each election timeout. So commits never wait longer for it.
      let needsGoal: Bool =
        progress.catchUpIndex == nil ? progress.silentTicks > config.electionTicks : electionElapsed == 0
      if needsGoal { tracker.members[place].catchUpIndex = log.lastIndex }
    }
    decideReliance()
  }

  /// A member has acknowledged new entries, or has answered while it lacks none. A member with a stuck disk does neither.
  mutating func noteProgress(at place: Int) {
    tracker.members[place].silentTicks = 0
    guard let goal: UInt64 = tracker.members[place].catchUpIndex, tracker.members[place].match >= goal else {
      return
    }
    tracker.members[place].catchUpIndex = nil
    decideReliance()
  }

  private mutating func decideReliance() {
    let withoutWitness: VoteResult = tracker.membership.voters.result {
      $0 != witness && tracker[$0]?.catchUpIndex == nil
    }
    let relies: Bool = withoutWitness != .won && tracker[witness] != nil && !isLeaving
    guard relies != reliesOnWitness else { return }
    reliesOnWitness = relies
    logger(
      relies ? .warning : .info,
      relies
        ? "\(hexID) relies on the witness \(witness.hex): too few members with data keep up, so new writes have fewer copies"
        : "\(hexID) no longer relies on the witness \(witness.hex)")
    if relies { feedWitness(evenIfEmpty: true) }
  }

  /// This leader is removed, or its log has its removal. It would take entries with it that no other member with data has.
  private var isLeaving: Bool {
    if tracker[id] == nil { return true }
    guard pendingChangeIndex > log.applied else { return false }
    let unapplied: [Entry] = log.entries(from: log.applied + 1, maxBytes: .max) ?? []
    return unapplied.contains { MemberChange($0)?.removes(id) == true }
  }

  /// Sends the witness the entries that it may have. A leader that does not rely on it does so once a heartbeat.
  mutating func feedWitness(evenIfEmpty: Bool) {
    guard let place: Int = tracker.place(of: witness) else { return }
    var limit: UInt64 = log.committed
    if reliesOnWitness {
      // Only entries that wait for the witness alone. A crash could take any other entry from all members with data.
      limit = max(limit, tracker.membership.voters.committedIndex { $0 == witness ? .max : tracker[$0]?.match })
    }
    var evenIfEmpty: Bool = evenIfEmpty
    while sendEntries(at: place, through: min(limit, log.lastIndex), evenIfEmpty: evenIfEmpty) {
      evenIfEmpty = false
    }
  }

  /// Logs once per outage. A rejection carries no reason, and the witness may instead have voted for another candidate.
  mutating func explainWitnessRefusal() {
    guard exchange(&witnessRefusalIndex, with: log.lastIndex) != log.lastIndex else { return }
    logger(
      .info,
      "the witness \(witness.hex) refused to vote for \(hexID), which probably lacks writes. If no leader is elected, "
        + "start the data member that led last, or run `etcdctl doctor` with the witness among its endpoints")
  }

  /// On a follower: a message of the leader has come since the last heartbeat was due.
  package var hearsLeader: Bool { lead != 0 && electionElapsed <= config.heartbeatTicks }

  /// The leader is lost, and only this member can follow it. No vote can split, so its timeout needs no random part.
  var isOnlySuccessor: Bool {
    witness != 0 && lead != 0 && tracker.membership.voters.ids.allSatisfy { [id, lead, witness].contains($0) }
  }
}

extension MemberChange {
  package func removes(_ member: UInt64) -> Bool {
    asV2.changes.contains { $0.type == .removeNode && $0.nodeID == member }
  }
}
