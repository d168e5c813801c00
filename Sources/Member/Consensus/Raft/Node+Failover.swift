import EtcdBase
import EtcdWire

// Replaces a lost leader before the random election timeout, which remains as the fallback.
//
// A follower suspects its leader once the owner reports that the leader's process is gone, or after one election timeout of silence. It
// then *polls* the voters: it sends pre-vote requests, but remains a follower of that leader. The suspicion may be false, as behind a
// firewall. Voters that still hear the leader ignore the poll, so the term rises only if a quorum has lost the leader, and the leader's
// next message ends the poll without any effect on clients. Polls decide when an election starts. Raft's rules decide who may win it.
//
// For example, A and B lose their leader. A notices first and polls. B still trusts the leader, and defers the request. A millisecond
// later B's connections are refused too. If A's log is up to date, B grants the pre-vote and does not poll. Otherwise B polls, and A yields.

/// What a follower has concluded since the last message of its leader.
struct Failover {
  enum Stage: Equatable {
    case waiting
    case polling
    /// It has granted a pre-vote, and does not compete until `electionElapsed` has this value. The candidate may have a slow disk.
    case yielding(untilTick: Int)
  }

  var stage: Stage = .waiting
  var isLeaderGone: Bool = false
  /// On a candidate that has won a poll: the former leader, whose vote is not expected. Otherwise 0.
  var lostLeader: UInt64 = 0
}

/// The last pre-vote request that was ignored because the leader seemed alive.
struct DeferredPreVote {
  let candidate: UInt64
  let term: UInt64
  let index: UInt64
  let logTerm: UInt64
  /// A poll is repeated with each tick, so an older request belongs to a poll that has ended.
  var remainingTicks: Int = 2
}

extension Node {
  /// Reports that the leader's process seems to have exited. Until the leader's next message, this member votes without waiting for an
  /// election timeout. The owner must not call it for a leader whose guarantees rely on that wait.
  package mutating func leaderIsGone() {
    guard role == .follower, lead != 0, !failover.isLeaderGone else { return }
    failover.isLeaderGone = true
    if let request = deferredPreVote.take(), request.term > term {
      handleVoteRequest(
        RaftMessage(
          type: .preVote, from: request.candidate, term: request.term, logTerm: request.logTerm,
          index: request.index))
    }
    if failover.stage == .waiting, electionElapsed >= pollTick { poll() }
  }

  /// True if a member has sent nothing for an election timeout.
  package func isSilent(_ peer: UInt64) -> Bool {
    tracker[peer]?.ticksSinceContact ?? 0 >= config.electionTicks
  }

  /// Polls if it is this member's turn. Returns true while an ordinary campaign has to wait, because it would disturb the turns.
  mutating func tickFailover() -> Bool {
    deferredPreVote?.remainingTicks -= 1
    if deferredPreVote?.remainingTicks == 0 { deferredPreVote = nil }
    guard suspectsLeader else { return false }
    if case .yielding(let end) = failover.stage { return electionElapsed < end }
    if failover.stage == .polling || electionElapsed >= pollTick { poll() }
    return electionElapsed < min(pollTick + Self.turnTicks, 2 * config.electionTicks - 1)
  }

  // MARK: Turns

  /// Members tick at different times, so two ticks leave a turn at least one heartbeat interval, which is a round trip or more.
  private static let turnTicks: Int = 2

  private var suspectsLeader: Bool {
    guard role == .follower, lead != 0 else { return false }
    // The only successor needs no turn: `tickElection` starts its campaign.
    if electionElapsed >= config.electionTicks, isOnlySuccessor { return false }
    return failover.isLeaderGone
      || config.preVotes && config.checksQuorum && electionElapsed >= config.electionTicks
  }

  /// The value of `electionElapsed` at which this member polls. The first tick may come right after the leader's message, so a whole
  /// election timeout takes one more. Two survivors need no turns, because `outranks` lets only one of them win.
  private var pollTick: Int {
    (failover.isLeaderGone ? 0 : config.electionTicks + 1)
      + (tracker.membership.voters.ids.count > 3 ? ticksBeforeTurn(succeeding: lead) : 0)
  }

  private func ticksBeforeTurn(succeeding leader: UInt64) -> Int {
    Self.turnTicks * tracker.membership.voters.ids.count { $0 < id && $0 != leader && $0 != witness }
  }

  // MARK: Polling

  private var mayPoll: Bool {
    isPromotable && (config.candidacy == .usual && !campaignsLast || isOnlySuccessor)
      && log.pendingChanges() == 0
  }

  private mutating func poll() {
    guard mayPoll else { return }
    if failover.stage != .polling {
      let state: String = failover.isLeaderGone ? "refuses connections" : "is unresponsive"
      logger(.info, "\(hexID) requests pre-votes at term \(term) because the leader \(lead.hex) \(state)")
    }
    failover.stage = .polling
    // A voter may have heard from the leader again since its last response.
    tracker.resetVotes()
    tracker.record(vote: true, from: id)
    for peer in tracker.membership.voters.ids where peer != id && peer != lead {
      send(RaftMessage(type: .preVote, to: peer, term: term + 1, logTerm: log.lastTerm, index: log.lastIndex))
    }
  }

  mutating func handlePollResponse(_ m: RaftMessage) {
    guard failover.stage == .polling, !m.reject, m.term == term + 1 else { return }
    tracker.record(vote: true, from: m.from)
    guard tracker.tally().result == .won, mayPoll else { return }
    let leader: UInt64 = lead
    logger(.info, "\(hexID) is starting a new election at term \(term)")
    campaign(.election)
    failover.lostLeader = leader
  }

  // MARK: Rivals

  /// Of two members that poll at once with equal logs, the one with the lower ID ignores the other.
  func outranks(_ m: RaftMessage) -> Bool {
    m.type == .preVote && m.term == term + 1 && failover.stage == .polling && id < m.from
      && m.index == log.lastIndex && m.logTerm == log.lastTerm
  }

  /// Yields to a candidate that got this member's pre-vote, or takes over the turn of one whose log is too short.
  mutating func noteRival(_ m: RaftMessage, isGranted: Bool) {
    guard m.type == .preVote, m.term > term, suspectsLeader else { return }
    switch failover.stage {
    case .yielding: break
    case _ where isGranted: failover.stage = .yielding(untilTick: electionElapsed + config.electionTicks)
    case .waiting: poll()
    case .polling: break
    }
  }

  /// If only the lost leader's vote could still elect this candidate, the candidates retry in turn instead of after a whole timeout.
  mutating func retrySoonIfSplit() {
    guard role == .candidate, failover.lostLeader != 0 else { return }
    var expected: Tracker = tracker
    expected.record(vote: false, from: failover.lostLeader)
    guard expected.tally().result == .lost else { return }
    let pause: Int = Self.turnTicks + ticksBeforeTurn(succeeding: failover.lostLeader)
    electionElapsed = max(electionElapsed, electionTimeout - pause)
  }
}
