import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdRecovery
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

// Replica: one member's copy of the replicated state, without I/O.
//
// It connects Raft, the recent log and the state machine, and keeps the callers that wait for them. Events go in by its
// methods. `output` tells the owner what to do: write, send, reply. The server does this with threads and sockets, the
// simulator with simulated ones. Nothing else handles a `Ready` of Raft.
// It never opens a socket or a file, reads a clock, starts a thread or draws a random number. The owner passes the time.

/// One member's part in the cluster: Raft, its log and the state machine as one.
///
/// The owner's turn: `beginTurn`, then `advance` until it returns false. After each `advance` it carries out `output`
/// and calls `applyNext` until that returns nil; `pauseApplying` ends that early. At the end of the turn it serves
/// `removeReadyReads`, and calls `continueDeletions`.
///
/// Many properties: each is the state of one subject, which has a file of its own.
package final class Replica {
  package let id: MemberID
  package let options: ReplicaOptions
  let log: Log
  /// Raft's state. Owners read it; they change it only by the replica's methods.
  package internal(set) var node: Node
  /// The recent part of the log.
  let entries: MemoryLog
  package let stateMachine: StateMachine
  package let releases: ClusterReleases
  package let history: HistoryKeeper
  /// This member's last proposal of a history, which is repeated in a later term or after its expiry.
  var historyProposal: (term: UInt64, expiry: Instant)?
  /// Tasks for the owner, which empties this after carrying them out.
  package var output = ReplicaOutput()

  package var requestIDs: RequestIDs
  package var proposals = Proposals()
  package var reads: Reads
  var probes: Probes = Probes()
  var writes = PendingWrites()
  var leadership = Leadership()
  var snapshots: SnapshotProgress
  var waiters = ReplicaWaiters()
  package var counters = ReplicaCounters()
  /// The members as of the last applied entry.
  package internal(set) var confState: ConfState
  /// Whether a stream to another member is open. Set by the owner. Proposals wait while there is none to the leader.
  package var isLinked: (MemberID) -> Bool = { _ in true }
  package var timings: ReplicaTimings = ReplicaTimings()
  var applying: Applying = Applying()
  package private(set) var isStopped = false
  var fitness: Fitness = Fitness()
  var leases: LeaseKeeping = LeaseKeeping()
  /// The error for requests while no further entry can be applied here, because the disk is full or hangs.
  package internal(set) var stall: RPCStatus? { didSet { isStalled = stall != nil } }
  package private(set) var isStalled: Bool = false

  package init(_ start: ReplicaStart, options: ReplicaOptions, log: Log) {
    id = MemberID(start.node.id)
    node = start.node
    entries = start.entries
    stateMachine = start.stateMachine
    releases = ClusterReleases(own: id, role: options.role, stateMachine, told: start.told)
    confState = start.confState
    snapshots = SnapshotProgress(index: start.snapshotIndex)
    requestIDs = start.requestIDs
    // A late reply to an earlier process of this member must not count for this one: its index may be too old.
    reads = Reads(firstContext: requestIDs.next())
    history = HistoryKeeper(
      start.copy, own: id, stateMachine, releases,
      start: LogPoint(index: start.snapshotIndex, term: start.node.log.term(at: start.snapshotIndex)),
      lastTerm: start.node.log.term(at: start.node.log.lastIndex), edition: requestIDs.next(),
      verifiesRecord: start.verifiesRecord)
    self.options = options
    self.log = log
    stateMachine.store.deletionSlice = options.deletionSlice
    if isWitness { waiters.appends = DelayedAppends(electionTicks: options.electionTicks) }
    noteRoles()
    noteCommittedEntries()
  }

  package var isLeader: Bool { node.role == .leader }
  /// Not `node.isOnlyVoter`, which would copy the node.
  package var isOnlyVoter: Bool { confState.voters.count == 1 && confState.voters[0] == id.rawValue }
  /// This member has no vote.
  package var isLearner: Bool { confState.learners.contains(id.rawValue) }
  var backend: any Backend { stateMachine.backend }

  // MARK: Events

  /// Advances Raft by one tick, and fails callers that have waited too long.
  package func tick(now: Instant) {
    node.tick()
    releaseDelayedAppends()
    adaptToDistance()
    tickFitness(now: now)
    probes.tick(lastIndex: node.log.lastIndex, committed: node.log.committed, applied: node.log.applied)
    tickSuccession(now: now)
    if writes.underWay == 0 { writeDeferredState() }
    failLateProposals(now: now)
    failLateReads(now: now)
    repeatReadIndex(now: now)
    stateMachine.hub.tick(now: now, into: &stateMachine.hub.output)
    tickLeases(now: now)
    repeatLeaseQueries(now: now)
    forgetReplicatedEntries(now: now)
  }

  /// Shortens the first election timeout of a member that just started, since the cluster is up.
  /// As etcd 3.4: etcdserver/server.go, adjustTicks.
  package func fastForward(ticks: Int) { for _ in 0..<ticks { node.tick() } }

  /// Handles a message of another member. Throws if Raft refuses it. A proposal that needs a leader is kept.
  package func receive(_ message: RaftMessage, now: Instant) throws(RaftError) {
    if message.type == .heartbeat, message.context != nil, !confirmsReads(of: MemberID(message.from)) {
      var plain = message
      plain.context = nil
      return try receive(plain, now: now)
    }
    guard history.admits(message, term: node.term, lastIndex: node.log.lastIndex) else { return }
    if isFromNewLeader(message), !history.admits(newLeader: message, tail: entries(through: node.log.lastIndex))
    {
      return
    }
    // Entries would only fill the memory. The leader sends them again.
    if isStalled, message.type == .app { return }
    if message.type == .prop, mustWait(message, now: now) { return }
    if isWitness {
      if let kept: RaftMessage = try admitAsWitness(message) { try node.step(kept) }
      return
    }
    do throws(RaftError) { try node.step(message) } catch {
      let needsLeader = message.type == .prop && (node.lead == 0 || node.transferee != 0)
      if error == .proposalDropped, needsLeader, waiters.held.add(message, now: now) { return }
      throw error
    }
    if message.type == .heartbeatResp, message.term == node.term { noteContact(with: message.from, now: now) }
  }

  /// Messages to a member are being lost.
  package func reportUnreachable(_ peer: MemberID) { node.reportUnreachable(peer.rawValue) }

  /// A member's process seems to have exited. If it was the leader, an election may begin at once.
  ///
  /// The report may be false. A Go leader that is cut off renews leases without a quorum for up to two election timeouts, and its successor
  /// extends them by only one. So its followers must wait for the other one. A leader of ours confirms each renewal.
  package func reportGone(_ peer: MemberID) {
    guard node.lead == peer.rawValue, releases.runsSwift(peer) else { return }
    node.leaderIsGone()
  }

  /// Refuses new requests, and fails every caller that waits.
  package func stop(_ status: RPCStatus) {
    isStopped = true
    for waiting in proposals.removeAll() { output.failures.append((waiting.caller, status)) }
    for waiting in reads.removeAll() { output.failures.append((waiting.caller, status)) }
    abandonLeaseQueries()
    for check in exchange(&fitness.checks, with: []) { check.done(impairment) }
  }

  // MARK: Turns

  /// Whether there is work for another turn at once.
  package var hasWork: Bool {
    node.hasReady || reads.hasGathered && !reads.isRequested && node.lead != 0 || canCapture
      || canProposeWaitingChange || stateMachine.lessor.hasExpiring && judgesLeases
      || !leases.gathered.isEmpty
  }

  /// Callers that wait for a proposal or a read.
  package var waitingCallerCount: Int { proposals.count + reads.count }
  /// Whether a caller waits for a proposal or a read.
  package var hasWaitingCallers: Bool { proposals.count > 0 || !reads.isEmpty }

  /// Begins a turn: requests an index for new reads, and proposes requests that waited for a leader.
  package func beginTurn(now: Instant) {
    applying.isPaused = false
    captureIfPossible()
    if let due = stateMachine.lessor.nextExpiry, due <= leases.contact.time { expireLeases(now: now) }
    requestReadIndex(now: now)
    if !leases.gathered.isEmpty { sendLeaseQueries(now: now) }
    proposeHeld(now: now)
    proposeWaitingChange(now: now)
    limitReports(now: now)
  }

  /// Handles the next `Ready` of Raft. Returns false if there is none, or after `pauseApplying`.
  ///
  /// Afterwards the owner carries out `output`, then applies the committed entries by `applyNext`.
  package func advance(now: Instant) -> Bool {
    if hasCommitted { return true }
    guard !applying.isPaused, let ready = node.ready() ?? campaignIfAlone() else { return false }
    if let state = ready.softState {
      roleChanged(state, now: now)
      proposeHeld(now: now)
    }
    if let batch = ready.batch { write(ready, batch) }
    send(isLeader ? ready.messages : ProposalBatches.combine(ready.messages))
    for state in ready.readStates {
      reads.confirm(state)
      probes.confirm(state)
      if let attachment = state.attachment { handle(attachment, of: state, now: now) }
    }
    applying.entries = ready.committed[...]
    return true
  }

  /// The only voter need not wait for an election timeout: nobody else could win.
  private func campaignIfAlone() -> Ready? {
    guard node.lead == 0, node.role == .follower, node.confState.voters == [id.rawValue],
      node.log.applied == node.log.committed, !isStopped
    else { return nil }
    node.campaign()
    return node.ready()
  }

  // MARK: Leadership

  private func roleChanged(_ state: SoftState, now: Instant) {
    if state.lead != leadership.leader { leaderChanged(to: state.lead, now: now) }
    if state.role == .leader { output.events.append(.becameLeader) } else { stateMachine.lessor.demote() }
  }

  /// Logs the change, since tools wait for these lines, and requests the read index again from the new leader.
  /// As etcd 3.4: raft/node.go, run.
  private func leaderChanged(to leader: UInt64, now: Instant) {
    let former = leadership.leader
    let log = log.named("raft")
    let (me, term) = (id.hex, node.term)
    if leader == 0 {
      log(.info, "raft.node: \(me) lost leader \(MemberID(former).hex) at term \(term)")
    } else if former == 0 {
      log(.info, "raft.node: \(me) elected leader \(MemberID(leader).hex) at term \(term)")
    } else {
      log(
        .info,
        "raft.node: \(me) changed leader from \(MemberID(former).hex) to \(MemberID(leader).hex) at term \(term)"
      )
    }
    if former != 0 {
      leadership.lostLeader = former
      proposals.orphan(until: now + options.electionTimeout) { waiters.held.contains($0) }
    }
    probes.next = nil
    abandonLeaseQueries()
    (leadership.leader, leadership.succession.reignTicks) = (leader, 0)
    leadership.leaderlessSince = leader == 0 ? now : nil
    output.events.append(.leaderChanged)
    // An index from the former leader may name an entry that was never committed, and lie beyond the new leader's log.
    if leader != 0, reads.isRequested { sendReadIndex(now: now) }
  }

  /// When the last leader was lost; nil while one is known.
  package var leaderlessSince: Instant? { leadership.leaderlessSince }
}

/// The state that a replica starts with, as read from the disk.
package struct ReplicaStart {
  package var node: Node
  package var entries: MemoryLog
  package var stateMachine: StateMachine
  /// The members as of the newest raft snapshot.
  package var confState: ConfState
  /// Index of the newest raft snapshot on disk, 0 without one.
  package var snapshotIndex: UInt64
  package var requestIDs: RequestIDs
  /// What the other members told an earlier process.
  package var told: [MemberID: MemberRelease] = [:]
  /// What the data directory records about itself.
  package var copy: CopyRecord = CopyRecord(directory: RandomID(0), isNew: false, claim: .unknown)
  /// Nil unless the join secret protects the peer port.
  package var verifiesRecord: PeerPortEntry.Verifier?

  package init(
    node: Node, entries: MemoryLog, stateMachine: StateMachine, confState: ConfState, snapshotIndex: UInt64,
    requestIDs: RequestIDs
  ) {
    self.node = node
    self.entries = entries
    self.stateMachine = stateMachine
    self.confState = confState
    self.snapshotIndex = snapshotIndex
    self.requestIDs = requestIDs
  }
}

package struct ReplicaOptions: Sendable {
  package var electionTimeout: TimeSpan
  package var heartbeatInterval: TimeSpan
  /// Applied entries between two raft snapshots.
  package var snapshotCount: UInt64
  /// Entries that stay in memory behind a snapshot, for followers that are a little behind.
  package var catchUpEntries = Limits.Replica.catchUpEntries
  /// Leases may still be revoked while twice as many entries wait to be applied. As etcd 3.7: etcdserver/util.go, exceedsRequestLimit.
  package var prefersRevocations: Bool = false
  /// Bytes of entries above which the oldest applied ones leave the memory, also those of `catchUpEntries`.
  package var keptLogBytes: Int = Limits.Replica.keptLogBytes
  /// Keys that are deleted in one step.
  package var deletionSlice: Int = Limits.Store.deletionSliceKeys
  /// Largest entry that a client may propose.
  package var maxRequestBytes: Int
  /// The node must have its `candidacy`.
  package var role: MemberRole = .usual

  package init(
    electionTimeout: TimeSpan, heartbeatInterval: TimeSpan, snapshotCount: UInt64, maxRequestBytes: Int
  ) {
    self.electionTimeout = electionTimeout
    self.heartbeatInterval = heartbeatInterval
    self.snapshotCount = snapshotCount
    self.maxRequestBytes = maxRequestBytes
  }

  /// How long a request may take. As etcd 3.4: etcdserver/config.go, ReqTimeout.
  package var requestTimeout: TimeSpan { .seconds(5) + electionTimeout * 2 }
  package var electionTicks: Int { Int(electionTimeout.nanoseconds / heartbeatInterval.nanoseconds) }
}

package struct ReplicaCounters: Sendable {
  package init() {}
  package var failedProposals: UInt64 = 0
  /// Read indexes that Raft refused to request.
  package var failedReadIndexes: UInt64 = 0
  /// Read indexes that had to be requested again.
  package var slowReadIndexes: UInt64 = 0
}

/// The leader as this member knows it.
struct Leadership {
  /// 0 while none is known.
  var leader: UInt64 = 0
  /// The former leader.
  var lostLeader: UInt64 = 0
  var leaderlessSince: Instant?
  /// The last term in which this member, as leader, handed over because it is to be removed.
  var handedOverIn: UInt64 = 0
  /// When all links to the leader were lost; nil while there is one.
  var unlinkedSince: Instant?
  var succession: Succession = Succession()
}
