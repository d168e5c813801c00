import EtcdBase
import EtcdRaft
import EtcdTimes
import EtcdWire

// Proves that this member is current: that it has applied every entry that was acknowledged before a certain time.
//
// Having a leader proves nothing. Heartbeats may come from a deposed leader, may have waited in a socket during a pause, and never name a
// commit index beyond the follower's own log. There are three proofs, and none depends on a timeout:
//
// - A probe is a read index, which Go leaders serve too. Once that index is applied, the member is current as of the time of the request.
// - The first entry of a leader was not committed before its election. This covers the time in which the cluster was down.
// - The only voter acknowledges nothing that it has not applied.
//
// The same proofs decide whether the member can serve. See `Replica.isCurrent`.

struct Probes {
  struct Probe {
    let context: Bytes
    let wall: Int64
    /// `Probes.ticks` when it was sent.
    let tick: Int
    /// Nil until the leader has responded.
    var index: UInt64?
  }

  /// Oldest first.
  var pending: [Probe] = []
  /// Nil: the next probe is due at once.
  var next: Instant?
  var election: (term: UInt64, wall: Int64)?
  /// The age of a proof is counted in ticks, so that a pause of the process does not count.
  private(set) var ticks: Int = 0
  /// The member was current as of this tick.
  private(set) var provenTick: Int = 0
  /// The newest probe whose entries are all in the log, and the tick at which they were.
  private(set) var received: (probe: Int, tick: Int) = (0, 0)
  /// When a leader last responded to a read index request of any kind, which it does only after a quorum has confirmed its term.
  private(set) var confirmedTick: Int = 0
  /// The applied index, and the last tick at which it had advanced or had nothing to wait for.
  private(set) var applied: (index: UInt64, tick: Int) = (0, 0)

  mutating func tick(lastIndex: UInt64, committed: UInt64, applied index: UInt64) {
    if index > applied.index || index == committed { applied = (index, ticks) }
    if let newest = pending.last(where: { $0.index ?? .max <= lastIndex }), newest.tick > received.probe {
      received = (newest.tick, ticks)
    }
    ticks += 1
  }

  /// A request that succeeds has waited for less than the request timeout, so it counts as of now.
  mutating func noteProof(sentAt tick: Int? = nil) {
    provenTick = max(provenTick, tick ?? ticks)
    received.tick = ticks
  }

  mutating func add(_ probe: Probe) {
    if pending.count >= Limits.Times.pendingProbes {
      // A member that lags needs its oldest responses first.
      pending.remove(at: pending.firstIndex { $0.index == nil } ?? pending.count - 1)
    }
    pending.append(probe)
  }

  mutating func confirm(_ state: ReadState) {
    confirmedTick = ticks
    if let place: Int = pending.firstIndex(where: { $0.context == state.context }) {
      pending[place].index = state.index
    }
  }
}

extension Replica {
  /// False if requests that need the cluster would time out here. Every health interface depends on this.
  ///
  /// A member that gets no response to its probes, or lacks the entries that they name, is cut off or catching up. One that has the entries
  /// and is slow to write or apply them is only busy, until that takes longer than a request may.
  package var isCurrent: Bool {
    isWitness || receivesEntries && probes.ticks - probes.provenTick <= ticks(in: options.requestTimeout)
  }

  /// The member receives new entries and applies them, though perhaps with a long backlog. Its watches then advance.
  package var followsLeader: Bool { isCurrent || receivesEntries && isRecent(probes.applied.tick) }

  /// A leader with a quorum responds to this member, or is this member. Lease queries need nothing else: no disk, and no applied entry.
  package var reachesLeader: Bool { isCurrent || isRecent(probes.confirmedTick) }

  private var receivesEntries: Bool { isRecent(probes.received.tick) }

  private func isRecent(_ tick: Int) -> Bool {
    probes.ticks - tick <= hangTicks * Limits.Fitness.unprovenFactor
  }

  /// Sends a probe if one is due. Returns a time as of which the applied entries have just been proven complete. The owner calls it in
  /// each turn, and before it applies entries.
  ///
  /// - Parameter wall: the present time, in nanoseconds since 1970.
  package func proveCurrent(now: Instant, wall: @autoclosure () -> Int64) -> Int64? {
    if now >= probes.next ?? now, node.lead != 0, !isWitness {
      if !isOnlyVoter {
        sendProbe(now: now, wall: wall())
      } else if isLeader, node.log.term(at: node.log.applied) == node.term {
        (probes.pending, probes.next) = ([], now + Limits.Times.probeInterval)
        probes.noteProof()
        return wall()
      }
    }
    guard let place: Int = probes.pending.lastIndex(where: { $0.index ?? .max <= node.log.applied }) else {
      return nil
    }
    defer { probes.pending.removeFirst(place + 1) }
    probes.noteProof(sentAt: probes.pending[place].tick)
    return probes.pending[place].wall
  }

  private func sendProbe(now: Instant, wall: Int64) {
    guard isLeader || isLinked(MemberID(node.lead)) else { return }
    let isOnSchedule: Bool = probes.next.map { now - $0 < Limits.Times.probeInterval } ?? false
    let mayWait: Bool = isOnSchedule && options.heartbeatInterval <= Limits.Times.sharedHeartbeat
    let context: Bytes = Node.probeContext(requestIDs.next(), waitsForHeartbeat: mayWait)
    probes.next = now + Limits.Times.probeInterval
    probes.add(Probes.Probe(context: context, wall: wall, tick: probes.ticks))
    // The next probe replaces one that is refused or lost.
    try? node.readIndex(context)
  }

  /// The owner calls it on `ReplicaEvent.becameLeader`.
  package func noteElection(wall: Int64) { probes.election = (node.term, wall) }

  /// If this is the first entry that the member has appended as leader: a time as of which the entries before it are complete.
  package func proveCurrent(before entry: Entry) -> Int64? {
    probes.election.take().flatMap { $0.term == entry.term ? $0.wall : nil }
  }
}
