import EtcdBase
import EtcdWire

/// The Raft algorithm for one member, as a value. Methods take events, and `ready()` returns the effects.
///
/// As etcd 3.4: raft/raft.go and raft/rawnode.go. Not for use from two threads. Extensions hold the subjects:
/// election, replication, snapshots, reads, transfers, membership changes and `ready()`.
package struct Node {
  package let id: UInt64
  let config: Config
  let logger: Log

  // Properties that every request needs are stored, not computed: a computed property would copy this large struct.

  // Durable state, besides the log. Never sent before it is on disk.
  package internal(set) var term: UInt64 = 0
  /// The candidate that this member voted for in `term`, or 0.
  var vote: UInt64 = 0

  package internal(set) var role = Role.follower
  /// The leader's id, 0 while none is known.
  package internal(set) var lead: UInt64 = 0 {
    didSet { if lead != 0 { (fruitlessCampaigns, leaderlessTicks) = (0, 0) } }
  }
  /// Elections that this member began since it last knew a leader.
  var fruitlessCampaigns = 0
  package internal(set) var log: RaftLog
  var tracker: Tracker

  // Time, in ticks.
  /// Ticks since the last election timeout (leader, candidate) or since a message from the leader (follower).
  var electionElapsed = 0
  /// Ticks since a message from a leader. Unlike `electionElapsed`, a new term does not reset it.
  var leaderlessTicks: Int = 0
  var heartbeatElapsed = 0
  /// Drawn anew at each change of role: `electionTicks` up to twice that, less one.
  var electionTimeout = 0
  var failover: Failover = Failover()
  /// Not part of `failover`: the leader's last messages may arrive after the request.
  var deferredPreVote: DeferredPreVote?
  var random: SeededRandom

  // Used by a leader only.
  /// The member that leadership is being transferred to, or 0. Proposals are refused meanwhile.
  package internal(set) var transferee: UInt64 = 0
  /// No membership change may be proposed until everything through this index is applied, so that at most one is in
  /// progress. The index may lie above the last change, never below it.
  var pendingChangeIndex: UInt64 = 0
  /// Index of this leader's last proposal to leave a joint state. It makes no second one before that is applied.
  var leaveIndex: UInt64 = 0
  /// Payload bytes of entries appended and not passed to the state machine yet. An estimate, never too high.
  package internal(set) var uncommittedBytes: Int = 0
  var reads = PendingReads()

  /// Every member had the log through this index at the last heartbeat. Heartbeats carry it in `index`, which Go etcd
  /// leaves at 0. It only tells the owner which entries are not worth keeping in memory, so a wrong value costs at most a snapshot.
  package internal(set) var replicatedIndex: UInt64 = 0

  /// Set by the owner: as leader, this member lets its followers commit by themselves while `uncommittedBytes` is below this. See
  /// `Node+FollowerCommit`.
  package var reportableBytes: Int = 0
  /// The highest durable index that the leader of this term has reported, or 0.
  var reportedIndex: UInt64 = 0

  /// The voter that keeps no data, or 0. The owner sets it. See `Node+Witness`.
  package var witness: UInt64 = 0 {
    didSet { if witness != oldValue { reliesOnWitness = false } }
  }
  /// This leader commits with the witness in place of a member with data.
  package internal(set) var reliesOnWitness: Bool = false
  /// The log's last index when the witness's refusal to vote was reported. It identifies an outage, because each new leader appends an entry.
  var witnessRefusalIndex: UInt64?
  /// The last term whose election a leader asked for, as far as this member has seen.
  package internal(set) var transferTerm: UInt64 = 0

  /// Set by the owner. Heartbeat responses tell the leader, in `rejectHint`, which Go etcd ignores there.
  package var isUnfit: Bool = false
  /// Set by the owner: the others get their turn in an election first, as with `Candidacy.last`.
  package var campaignsLast: Bool = false

  // Effects gathered for the next `ready()`.
  var messages: [RaftMessage] = []
  /// The followers have not been sent the newest entries or commit index. See `broadcastAppend`.
  var owesAppend: Bool = false
  /// While it is set, `ready()` returns no committed entries, because the owner cannot apply them yet.
  package var holdsCommitted: Bool = false
  /// The owner has applied this member's removal. The membership cannot tell, because it also lacks a new member that is catching up.
  package var isRemoved: Bool = false
  var readStates: [ReadState] = []
  var writes = Writes()

  /// Starts a member from what its log store holds.
  /// - Parameters:
  ///   - hardState: as last written; empty for a new member.
  ///   - confState: the members as of the store's snapshot.
  package init(
    _ config: Config, store: MemoryLog, hardState: HardState = HardState(),
    confState: ConfState = ConfState()
  ) {
    if let problem = config.problem { broken("raft configuration: \(problem)") }
    id = config.id
    self.config = config
    logger = config.log
    random = config.random
    log = RaftLog(
      store: store, maxApplyBytes: config.maxApplyBytes ?? config.maxMessageBytes, log: config.log)
    tracker = Tracker(inflightMessages: config.maxInflightMessages)
    restoreMembership(confState)
    if hardState != HardState() { load(hardState) }
    log.applied(through: config.applied)
    becomeFollower(term: term, lead: 0)
    writes.begin(softState: softState, hardState: self.hardState)
    // A crash may keep the first entries of a term, and lose the state that is written behind them. No vote has left in that term.
    if hardState != HardState(), log.lastTerm > term { becomeFollower(term: log.lastTerm, lead: 0) }
    logger(
      .info,
      "newRaft \(hexID) [peers: [\(tracker.membership.voters.ids.map { $0.hex }.joined(separator: ","))], "
        + "term: \(term), commit: \(log.committed), applied: \(log.applied), "
        + "lastindex: \(log.lastIndex), lastterm: \(log.lastTerm)]")
  }

  private mutating func load(_ state: HardState) {
    invariant(
      log.committed <= state.commit && state.commit <= log.lastIndex,
      "\(hexID) state.commit \(state.commit) is out of range [\(log.committed), \(log.lastIndex)]")
    log.commit(through: state.commit)
    term = state.term
    vote = state.vote
  }

  /// Starts a new cluster. Its first entries add `peers`. They are the same on every first member and count as
  /// committed. The log must be empty.
  ///
  /// As etcd 3.4: raft/bootstrap.go.
  package mutating func bootstrap(_ peers: [(id: UInt64, context: Bytes?)]) {
    invariant(!peers.isEmpty && log.lastIndex == 0, "bootstrap needs peers and an empty log")
    writes.forgetHardState()
    becomeFollower(term: 1, lead: 0)
    for peer in peers {
      let change: ConfChange = ConfChange(type: .addNode, nodeID: peer.id, context: peer.context)
      log.append(Entry(type: .confChange, term: 1, index: log.lastIndex + 1, data: change.encoded()))
    }
    log.commit(through: log.lastIndex)
    // The additions are applied here, and again when the owner applies the entries, so that an election can start at
    // once.
    for peer in peers { _ = applyConfigChange(.single(ConfChange(type: .addNode, nodeID: peer.id))) }
  }

  // MARK: - Views

  /// False for a member that has joined a running cluster and heard of its term, even if it has no entry yet. A bootstrap would lower the term.
  package var canBootstrap: Bool { log.lastIndex == 0 && term == 0 }
  package var hardState: HardState { HardState(term: term, vote: vote, commit: log.committed) }
  package var softState: SoftState { SoftState(lead: lead, role: role) }
  package var isLeader: Bool { role == .leader }
  /// This leader would refuse a change of members now: an earlier one is not applied.
  package var refusesChanges: Bool { role == .leader && pendingChangeIndex > log.applied }
  /// True if this member is the only voter.
  package var isOnlyVoter: Bool {
    tracker.membership.voters.incoming.ids.count == 1 && tracker.membership.voters.incoming.ids[0] == id
      && !tracker.membership.voters.isJoint
  }
  package var confState: ConfState { tracker.membership.confState }
  package var membership: Membership { tracker.membership }
  package var appliedIndex: UInt64 { log.applied }
  /// Highest index durable on this member.
  package var stableIndex: UInt64 { log.stableIndex }
  /// What the leader knows of the members, ascending by id. Empty on other members.
  package var progress: [Progress] { isLeader ? tracker.members : [] }

  var hexID: String { id.hex }
  /// True if writes are durable only when the owner reports it.
  var writesBehind: Bool { config.writing == .behind }

  // MARK: - Events

  /// One tick has passed.
  package mutating func tick() {
    if role == .leader { tickLeader() } else { tickElection() }
    tickWitness()
  }

  /// Handles a message from another member.
  ///
  /// Messages for another id are refused, as etcd from 3.4.32 on does.
  package mutating func step(_ message: RaftMessage) throws(RaftError) {
    if message.type.isLocal { throw .localMessage }
    if !message.isValid { throw .malformed }
    try checkSender(of: message)
    if let place: Int = tracker.place(of: message.from) {
      tracker.members[place].ticksSinceContact = 0
      if role != .leader { tracker.members[place].silentTicks = 0 }
    }
    try receive(message)
  }

  /// Proposes one entry's data.
  package mutating func propose(_ data: Bytes) throws(RaftError) {
    try propose(entries: CollectionOfOne(Entry(data: data)))
  }

  mutating func propose(entries: some MutableCollection<Entry>) throws(RaftError) {
    for entry in entries where !entry.isStorable { throw .entryTooLarge }
    if role == .leader { return try handleProposal(of: entries) }
    try receive(RaftMessage(type: .prop, from: id, entries: Array(entries)))
  }

  /// Proposes a change of members.
  package mutating func propose(_ change: MemberChange) throws(RaftError) {
    switch change {
    case .single(let change):
      try propose(entries: [Entry(type: .confChange, data: change.encoded())])
    case .several(let change):
      try propose(entries: [Entry(type: .confChangeV2, data: change.encoded())])
    }
  }

  /// Starts an election now.
  package mutating func campaign() { hup() }

  /// Reports that messages to a member are lost.
  package mutating func reportUnreachable(_ peer: UInt64) {
    guard role == .leader, let place = tracker.place(of: peer) else { return }
    handleUnreachable(at: place)
  }

  /// Reports whether a snapshot was sent. Every `snap` message needs exactly one such report.
  package mutating func reportSnapshot(_ peer: UInt64, isSent: Bool) {
    guard role == .leader, let place = tracker.place(of: peer) else { return }
    handleSnapshotStatus(at: place, isSent: isSent)
  }

  // MARK: - Messages in

  /// Compares the term of a message with ours, then handles it by its type.
  ///
  /// As etcd 3.4: raft/raft.go, Step.
  mutating func receive(_ m: RaftMessage) throws(RaftError) {
    if m.term > term {
      if isIgnoredForLease(m) || outranks(m) { return }
      handleHigherTerm(of: m)
    } else if m.term < term && m.term != 0 {
      return handleLowerTerm(of: m)
    }
    switch m.type {
    case .hup: hup()
    case .vote, .preVote: handleVoteRequest(m)
    default:
      switch role {
      case .leader: try stepLeader(m)
      case .candidate, .preCandidate: try stepCandidate(m)
      case .follower: try stepFollower(m)
      }
    }
  }

  private mutating func handleHigherTerm(of m: RaftMessage) {
    // Pre-votes name a future term that may never exist.
    if m.type == .preVote || (m.type == .preVoteResp && !m.reject) { return }
    logger(
      .info,
      "\(hexID) [term: \(term)] received a \(m.type.name) message with higher term from \(m.from.hex) "
        + "[term: \(m.term)]")
    let isFromLeader = m.type == .app || m.type == .heartbeat || m.type == .snap
    becomeFollower(term: m.term, lead: isFromLeader ? m.from : 0)
  }

  private mutating func handleLowerTerm(of m: RaftMessage) {
    if (config.checksQuorum || config.preVotes) && (m.type == .heartbeat || m.type == .app) {
      // The sender leads an old term. It may be the real leader, if our own term was raised in vain. It would ignore
      // our vote requests, so send it our term: it steps down, and the cluster elects a leader together with this
      // member.
      send(RaftMessage(type: .appResp, to: m.from))
    } else if m.type == .preVote {
      // The candidate may have a higher term and a shorter log. Without a reply neither member might ever win.
      logVote(m, "rejected")
      send(RaftMessage(type: .preVoteResp, to: m.from, term: term, reject: true))
    } else {
      logger(
        .info,
        "\(hexID) [term: \(term)] ignored a \(m.type.name) message with lower term from \(m.from.hex) "
          + "[term: \(m.term)]")
    }
  }

  private mutating func stepFollower(_ m: RaftMessage) throws(RaftError) {
    switch m.type {
    case .prop:
      if lead == 0 {
        logDropped("proposal")
        throw .proposalDropped
      }
      forward(m)
    case .app:
      noteLeader(m.from)
      handleAppend(m)
    case .heartbeat:
      noteLeader(m.from)
      try handleHeartbeat(m)
    case .snap:
      noteLeader(m.from)
      handleSnapshot(m)
    case .transferLeader: forward(m, "leader transfer")
    case .timeoutNow: handleTimeoutNow(m)
    case .readIndex: forward(m, "index reading")
    case .readIndexResp: handleReadResponse(m)
    case .appResp: handleDurableIndex(m)
    case .preVoteResp: handlePollResponse(m)
    default: break
    }
  }

  private mutating func noteLeader(_ leader: UInt64) {
    electionElapsed = 0
    lead = leader
    failover = Failover()
  }

  private mutating func stepCandidate(_ m: RaftMessage) throws(RaftError) {
    switch m.type {
    case .prop:
      logDropped("proposal")
      throw .proposalDropped
    case .app:
      becomeFollower(term: m.term, lead: m.from)
      handleAppend(m)
    case .heartbeat:
      becomeFollower(term: m.term, lead: m.from)
      try handleHeartbeat(m)
    case .snap:
      becomeFollower(term: m.term, lead: m.from)
      handleSnapshot(m)
    // Votes of the other phase (pre-vote or vote) are stale.
    case .voteResp where role == .candidate: handleVoteResponse(m)
    case .preVoteResp where role == .preCandidate: handleVoteResponse(m)
    case .timeoutNow:
      logger(
        .debug, "\(hexID) [term \(term) state \(role.name)] ignored MsgTimeoutNow from \(m.from.hex)")
    default: break
    }
  }

  private mutating func stepLeader(_ m: RaftMessage) throws(RaftError) {
    switch m.type {
    case .prop:
      if m.entries.isEmpty { throw .malformed }
      return try handleProposal(of: m.entries)
    case .readIndex: return try handleReadRequest(m)
    default: break
    }
    guard let place = tracker.place(of: m.from) else {
      logger(.debug, "\(hexID) no progress available for \(m.from.hex)")
      return
    }
    switch m.type {
    case .appResp: handleAppendResponse(m, at: place)
    case .heartbeatResp: handleHeartbeatResponse(m, at: place)
    case .transferLeader: transfer(to: m.from, at: place)
    default: break
    }
  }

  // MARK: - Messages out

  /// Adds a message to the next `Ready`, or to the write that it depends on.
  ///
  /// Election messages have a term set by the caller, since a pre-vote names a future term. Forwarded proposals and
  /// reads have none, as if the leader had created them.
  mutating func send(_ message: RaftMessage) {
    var m = message
    if m.from == 0 { m.from = id }
    switch m.type {
    case .vote, .voteResp, .preVote, .preVoteResp:
      invariant(m.term != 0, "a \(m.type.name) message without a term")
    case .prop, .readIndex:
      invariant(m.term == 0, "a \(m.type.name) message with a term")
    default:
      invariant(m.term == 0, "a \(m.type.name) message with a term of its own")
      m.term = term
    }
    messages.append(m)
  }

  /// Forwards a follower's message to the leader. The first sender stays its sender, so that the leader replies to
  /// it.
  /// Drops the message if there is no leader: its sender repeats it.
  private mutating func forward(_ message: RaftMessage, _ kind: String) {
    if lead == 0 { return logDropped("\(kind) msg") }
    forward(message)
  }

  private func logDropped(_ subject: String) {
    logger.paced(by: subject)?(electionLevel, "\(hexID) no leader at term \(term); dropping \(subject)")
  }

  private mutating func forward(_ message: RaftMessage) {
    var m = message
    m.to = lead
    m.term = 0
    send(m)
  }
}
