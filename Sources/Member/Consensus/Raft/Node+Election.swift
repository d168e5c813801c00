import EtcdBase
import EtcdWire

/// Why a member campaigns.
enum Campaign {
  /// Asks whether this member could win, without raising the term.
  case preElection
  case election
  /// The leader requested it. Others then vote although they still hear from that leader.
  case transfer

  /// Marks the vote requests of a transfer.
  static let transferContext = "CampaignTransfer".bytes
}

extension Node {
  // MARK: - Time

  mutating func tickElection() {
    electionElapsed += 1
    leaderlessTicks += 1
    if tickFailover() { return }
    // The campaigns of others must not prolong this wait: it may be that none of them can win.
    let yields: Bool =
      (config.candidacy == .last || campaignsLast)
      && leaderlessTicks < electionTimeout + 2 * config.electionTicks
    // The witness ignores a campaign for one election timeout after the leader's last message.
    let succeeds: Bool = electionElapsed >= config.electionTicks && isOnlySuccessor
    guard succeeds ? electionElapsed > config.electionTicks : electionElapsed >= electionTimeout && !yields
    else { return }
    if config.candidacy == .never { lead = 0 }
    guard isPromotable else { return }
    electionElapsed = 0
    hup()
    // The witness's ticks may be late. A second pre-vote disturbs nobody.
    if succeeds, role == .preCandidate { electionElapsed = electionTimeout - 1 }
  }

  mutating func tickLeader() {
    heartbeatElapsed += 1
    electionElapsed += 1
    if electionElapsed >= config.electionTicks {
      electionElapsed = 0
      if config.checksQuorum { checkQuorum() }
      // A transfer that takes longer than this is cancelled.
      if role == .leader { transferee = 0 }
    }
    if role == .leader && heartbeatElapsed >= config.heartbeatTicks {
      heartbeatElapsed = 0
      broadcastHeartbeat(context: reads.newestContext)
    }
  }

  private mutating func checkQuorum() {
    if let place = tracker.place(of: id) { tracker.members[place].isRecentlyActive = true }
    if !tracker.isQuorumActive {
      logger(.warning, "\(hexID) stepped down to follower since quorum is not active")
      becomeFollower(term: term, lead: 0)
    }
    for place in tracker.members.indices where tracker.members[place].id != id {
      tracker.members[place].isRecentlyActive = false
    }
  }

  // MARK: - Roles

  mutating func becomeFollower(term: UInt64, lead: UInt64) {
    reset(term: term)
    self.lead = lead
    role = .follower
    logger(electionLevel, "\(hexID) became follower at term \(self.term)")
  }

  private mutating func becomeCandidate() {
    invariant(role != .leader, "a leader became candidate")
    reset(term: term + 1)
    vote = id
    role = .candidate
    logger(electionLevel, "\(hexID) became candidate at term \(term)")
  }

  /// Changes neither term nor vote. That is the purpose of a pre-vote.
  private mutating func becomePreCandidate() {
    invariant(role != .leader, "a leader became pre-candidate")
    tracker.resetVotes()
    failover = Failover()
    lead = 0
    role = .preCandidate
    logger(electionLevel, "\(hexID) became pre-candidate at term \(term)")
  }

  private mutating func becomeLeader() {
    invariant(role != .follower, "a follower became leader")
    reset(term: term)
    lead = id
    role = .leader
    if let place = tracker.place(of: id) { tracker.members[place].becomeReplicate() }
    // The log may hold a membership change that is not applied yet. Instead of searching for it, wait until the whole
    // log is applied.
    pendingChangeIndex = log.lastIndex
    // An entry of the new term: when it is committed, so is everything before it (section 5.4.2). It has no payload
    // and so does not count as uncommitted.
    let isTaken = append([Entry()])
    invariant(isTaken, "a new leader's empty entry was refused")
    logger(.info, "\(hexID) became leader at term \(term)")
    // Among more voters, silence says little yet: followers do not talk to each other.
    if tracker.membership.voters.ids.count <= 3 { findLaggards() }
  }

  private mutating func reset(term: UInt64) {
    if self.term != term {
      self.term = term
      vote = 0
    }
    lead = 0
    electionElapsed = 0
    heartbeatElapsed = 0
    electionTimeout = config.electionTicks + random.below(config.electionTicks)
    failover = Failover()
    transferee = 0
    tracker.resetVotes()
    for place in tracker.members.indices {
      let old = tracker.members[place]
      tracker.members[place] = Progress(
        id: old.id, match: old.id == id ? ownMatch : 0, next: log.lastIndex + 1,
        inflightMessages: config.maxInflightMessages, isLearner: old.isLearner)
      tracker.members[place].silentTicks = old.silentTicks
      tracker.members[place].ticksSinceContact = old.ticksSinceContact
    }
    reliesOnWitness = false
    pendingChangeIndex = 0
    leaveIndex = 0
    uncommittedBytes = 0
    reportedIndex = 0
    reads.reset()
  }

  /// This member's own log counts toward a quorum through this index: the durable part, not what is in memory.
  var ownMatch: UInt64 { writesBehind ? log.stableIndex : log.lastIndex }

  // MARK: - Campaigning

  /// The level of lines about elections. Without a quorum, elections are repeated about once a second for as long as that lasts,
  /// and the first ones say everything.
  var electionLevel: LogLevel { fruitlessCampaigns > Limits.Raft.loggedCampaigns ? .debug : .info }

  /// True if this member may campaign.
  ///
  /// Unlike 3.4, a member does not campaign while a snapshot waits to be installed: until then its log is incomplete.
  /// As etcd 3.5: raft/raft.go, promotable.
  var isPromotable: Bool {
    guard let place = tracker.place(of: id) else { return false }
    return !tracker.members[place].isLearner && !log.isAwaitingSnapshot && config.candidacy != .never
  }

  mutating func hup() {
    if role == .leader {
      logger(.debug, "\(hexID) ignoring MsgHup because already leader")
      return
    }
    if !isPromotable {
      logger(.warning, "\(hexID) is unpromotable and can not campaign; ignoring MsgHup")
      return
    }
    let pending = log.pendingChanges()
    if pending > 0 {
      logger(
        .warning,
        "\(hexID) cannot campaign at term \(term) since there are still \(pending) pending configuration "
          + "changes to apply")
      return
    }
    fruitlessCampaigns += 1
    logger(electionLevel, "\(hexID) is starting a new election at term \(term)")
    campaign(config.preVotes ? .preElection : .election)
  }

  mutating func campaign(_ kind: Campaign) {
    var request = RaftMessage()
    if kind == .preElection {
      becomePreCandidate()
      request.type = .preVote
      request.term = term + 1
    } else {
      becomeCandidate()
      request.type = .vote
      request.term = term
      if kind == .transfer { (request.context, transferTerm) = (Campaign.transferContext, term) }
    }
    if count(vote: true, from: id, request.type.voteResponse).result == .won {
      // There is no other voter.
      if kind == .preElection { campaign(.election) } else { becomeLeader() }
      return
    }
    request.index = log.lastIndex
    request.logTerm = log.lastTerm
    for peer in tracker.membership.voters.ids where peer != id {
      logger(
        electionLevel,
        "\(hexID) [logterm: \(log.lastTerm), index: \(log.lastIndex)] sent \(request.type.name) request to "
          + "\(peer.hex) at term \(term)")
      request.to = peer
      send(request)
    }
  }

  private mutating func count(
    vote: Bool, from peer: UInt64, _ type: MessageType
  ) -> (granted: Int, rejected: Int, result: VoteResult) {
    logger(
      electionLevel,
      "\(hexID) received \(type.name)\(vote ? "" : " rejection") from \(peer.hex) at term \(term)")
    tracker.record(vote: vote, from: peer)
    return tracker.tally()
  }

  mutating func handleVoteResponse(_ m: RaftMessage) {
    if m.reject, m.from == witness { explainWitnessRefusal() }
    let tally = count(vote: !m.reject, from: m.from, m.type)
    logger(
      electionLevel,
      "\(hexID) has received \(tally.granted) \(m.type.name) votes and \(tally.rejected) vote rejections")
    switch tally.result {
    case .won where role == .preCandidate: campaign(.election)
    case .won:
      becomeLeader()
      broadcastAppend()
    // A pre-vote response carries a future term. Keep our own.
    case .lost: becomeFollower(term: term, lead: 0)
    case .pending: retrySoonIfSplit()
    }
  }

  /// The leader transfers its leadership to this member.
  mutating func handleTimeoutNow(_ m: RaftMessage) {
    if !isPromotable {
      logger(.info, "\(hexID) received MsgTimeoutNow from \(m.from.hex) but is not promotable")
      return
    }
    logger(
      .info,
      "\(hexID) [term \(term)] received MsgTimeoutNow from \(m.from.hex) and starts an election to get "
        + "leadership.")
    // Skip the pre-vote: the old leader has confirmed that there is no partition.
    campaign(.transfer)
  }

  // MARK: - Voting

  /// True if a vote request gets no response because this member still hears from a leader. A partitioned or removed
  /// member then cannot disturb a working cluster (section 6 of the paper).
  mutating func isIgnoredForLease(_ m: RaftMessage) -> Bool {
    guard m.type == .vote || m.type == .preVote else { return false }
    let isForced = m.context == Campaign.transferContext
    if isForced { transferTerm = m.term }
    let isInLease = config.checksQuorum && lead != 0 && electionElapsed < config.electionTicks
    if isForced || !isInLease || failover.isLeaderGone { return false }
    if m.type == .preVote, role == .follower {
      deferredPreVote = DeferredPreVote(candidate: m.from, term: m.term, index: m.index, logTerm: m.logTerm)
    }
    logVote(
      m, "ignored",
      ": lease is not expired (remaining ticks: \(config.electionTicks - electionElapsed))")
    return true
  }

  /// Handles a vote request of this term, or a pre-vote request of a later one.
  ///
  /// A learner votes too: a change that it has not received yet may have made it a voter, and its vote may decide.
  /// The candidate knows whether it counts.
  mutating func handleVoteRequest(_ m: RaftMessage) {
    let mayVote =
      vote == m.from || (vote == 0 && lead == 0) || (m.type == .preVote && m.term > term)
    if mayVote && (log.isUpToDate(index: m.index, term: m.logTerm) || isFromLastVoter(m)) {
      logVote(m, "cast", to: "for")
      // Use the term of the request. A pre-vote does not raise our term, and a response with an old term would be
      // ignored.
      send(RaftMessage(type: m.type.voteResponse, to: m.from, term: m.term))
      if m.type == .vote {
        electionElapsed = 0
        vote = m.from
      }
      noteRival(m, isGranted: true)
    } else {
      logVote(m, "rejected")
      send(RaftMessage(type: m.type.voteResponse, to: m.from, term: term, reject: true))
      noteRival(m, isGranted: false)
    }
  }

  /// A removed member cannot campaign, so its uncommitted entries must not keep the only remaining voter from winning.
  /// Every later commit has needed that voter, which therefore only has to cover this member's commit index.
  private func isFromLastVoter(_ m: RaftMessage) -> Bool {
    isRemoved && tracker.membership.confState.voters == [m.from]
      && (m.logTerm, m.index) >= (log.term(at: log.committed), log.committed)
  }

  func logVote(
    _ m: RaftMessage, _ what: String, _ reason: @autoclosure () -> String = "", to: String = "from"
  ) {
    logger(
      electionLevel,
      "\(hexID) [logterm: \(log.lastTerm), index: \(log.lastIndex), vote: \(vote.hex)] \(what) "
        + "\(m.type.name) \(to) \(m.from.hex) [logterm: \(m.logTerm), index: \(m.index)] "
        + "at term \(term)\(reason())")
  }
}
