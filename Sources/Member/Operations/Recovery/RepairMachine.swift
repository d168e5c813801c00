import EtcdBase
import EtcdStateMachine
import EtcdWAL
import EtcdWire

// Decides, step by step, whether and from whom a stopped member takes the state that replaces its own.
//
// Fault model: the member's store, its log, or both are unusable. Any peer may be down, lagging, damaged, or of another history. One
// that runs Go etcd can neither state its history nor verify what it sends. A peer may be replaced between two steps. The member may crash at
// any step, and then begins again.
//
// Invariants, asserted where the state is adopted:
//
// 1. The source holds the same history as the member, and both know it. Their committed logs do not contradict each other.
// 2. A member that was outvoted takes the state only from the majority that outvoted it.
// 3. If the member's log is kept, no entry is missing between the new state and that log. The state may be older than the log's commit
//    index: in a cluster of two, the source cannot learn of the last commit while this member is down.
// 4. If the log is lost, the state includes every entry that the member may have acknowledged, and every term in which it may have
//    voted (`LostLog`).
//
// The source verifies its copy while it sends it, and checks invariant 1 again then.

/// The decisions of one repair. The owner carries out each `Step`, and reports the result.
package struct RepairMachine {
  package enum Step: Equatable {
    /// Ask the other members for the list of members and for their statements, then call `surveyed`.
    case survey(after: TimeSpan)
    /// Download a member's state, changing nothing else, then call `fetched`.
    case fetch(from: MemberID, StateDemand)
    /// Move the member's files to the quarantine, and install the state that was downloaded last.
    case adopt(from: MemberID, keepsLog: Bool, CopyRecord)
    /// Leave everything as it is.
    case giveUp([MemberID: RepairObstacle])
  }

  /// The result of a `fetch`.
  package enum Download {
    /// `statement`: what the source states after the download; nil if it no longer answers.
    case complete(SnapshotMetadata, statement: CopyStatement? = nil)
    case failed(RepairObstacle)
  }

  /// What the member tells its sources. Its lineage includes the intact log.
  package private(set) var own: CopyStatement
  private let damage: Damage
  /// The index of the snapshot that the member's log begins at. Nil if the log is lost.
  private let logStart: UInt64?
  private var deadline: Instant
  /// Of the current round.
  private var statements: [MemberID: CopyStatement] = [:]
  private var candidates: [MemberID] = []
  private var obstacles: [MemberID: RepairObstacle] = [:]

  /// - Parameters:
  ///   - own: what the member's directory records about itself.
  ///   - log: nil if the log is lost.
  ///   - store: the last entry in the member's store, if that is intact and the log is lost.
  package init(_ damage: Damage, own: CopyStatement, log: IntactLog?, store: WALSnapshot? = nil, now: Instant) {
    self.damage = damage
    self.own = own
    logStart = log?.start.index
    deadline = now + Limits.Repair.patience
    // The record is not saved with every entry. Without the log's entries, a fork behind its end would go unnoticed.
    if let log { self.own.record.lineage.catchUp(with: log, isComplete: !own.isWitness) }
    if let store, store.term > 0 {
      self.own.record.lineage.catchUp(with: IntactLog(start: store, committed: []), isComplete: true)
    }
  }

  package var first: Step {
    own.record.history == nil ? .giveUp([own.member: .unknownHistory]) : .survey(after: .zero)
  }

  /// - Parameter replies: by member, for all but this one.
  package mutating func surveyed(
    _ members: [MemberRecord], _ replies: [MemberID: CallOutcome<CopyStatement>], now: Instant
  ) -> Step {
    (statements, candidates, obstacles) = ([:], [], [:])
    for member in members where member.id != own.member {
      let obstacle = take(replies[member.id], from: member.id)
      guard !member.isWitness, statements[member.id]?.isWitness != true,
        damage.sources.isEmpty || damage.sources.contains(member.id)
      else { continue }
      if let obstacle { obstacles[member.id] = obstacle } else { candidates.append(member.id) }
    }
    let voters = members.filter { !$0.isLearner }.map(\.id)
    if logStart == nil,
      let silent = LostLog.votersToAsk(voters, own: own.member).first(where: { statements[$0] == nil })
    {
      for source in exchange(&candidates, with: []) { obstacles[source] = .needsTerm(of: silent) }
    }
    return next(now: now)
  }

  private mutating func take(_ reply: CallOutcome<CopyStatement>?, from member: MemberID) -> RepairObstacle? {
    switch reply {
    case nil: return .failed("it was not asked")
    case .refused(404, _), .notUnderstood: return .goEtcd
    case .refused(_, let reason), .noAnswer(let reason): return .failed(reason)
    case .answered(let statement):
      guard statement.member == member, statement.cluster == own.cluster else {
        return .conflict(.otherHistory)
      }
      if let conflict = own.conflict(with: statement) { return .conflict(conflict) }
      guard own.record.sharesHistory(with: statement.record) else { return .unknownHistory }
      statements[member] = statement
      return nil
    }
  }

  package mutating func fetched(_ download: Download, now: Instant) -> Step {
    invariant(!candidates.isEmpty, "a repair has fetched a state that it did not ask for")
    let source = candidates.removeFirst()
    switch download {
    case .failed(let obstacle):
      obstacles[source] = obstacle
      if obstacle == .busy { deadline = now + Limits.Repair.patience }
    case .complete(let place, let statement):
      // The survey came before the barrier, which may be the entry that tells its term from that of a fork.
      if let statement, statement.mayRepair(own), statements[source]?.conflict(with: statement) == nil {
        statements[source] = statement
      }
      guard let obstacle = obstacle(to: place) else { return adopt(place, from: source) }
      obstacles[source] = obstacle
    }
    return next(now: now)
  }

  private func next(now: Instant) -> Step {
    if let source = candidates.first {
      return .fetch(from: source, StateDemand(leastIndex: leastIndex, needsBarrier: logStart == nil))
    }
    return now > deadline ? .giveUp(obstacles) : .survey(after: Limits.Repair.retryInterval)
  }

  private var leastIndex: UInt64 { max(logStart ?? 0, 1) }

  private func obstacle(to place: SnapshotMetadata) -> RepairObstacle? {
    if place.index < leastIndex { return .failed("it is behind") }
    if own.record.lineage.contradicts(LogPoint(index: place.index, term: place.term)) {
      return .conflict(.forked)
    }
    guard logStart == nil else { return nil }
    return LostLog.obstacle(to: place, own: own.member, terms: statements.mapValues(\.term)).map { .failed($0) }
  }

  private func adopt(_ place: SnapshotMetadata, from source: MemberID) -> Step {
    guard let theirs = statements[source], theirs.mayRepair(own) else {
      broken("a repair takes the state of another history")
    }
    invariant(
      damage.sources.isEmpty || damage.sources.contains(source), "a repair takes the state of the minority")
    invariant(place.index >= leastIndex, "a repair leaves a gap between the state and the log")
    invariant(
      !own.record.lineage.contradicts(LogPoint(index: place.index, term: place.term)),
      "a repair takes the state of a fork")
    let voters = LostLog.votersToAsk(place.confState.voters.map { MemberID($0) }, own: own.member)
    invariant(
      logStart != nil || voters.allSatisfy { voter in statements[voter].map { $0.term <= place.term } == true },
      "a repair drops a term in which the member may have voted")
    var record = own.record
    record.lineage.move(to: LogPoint(index: place.index, term: place.term), from: theirs.record.lineage)
    record.isIndependent = false
    return .adopt(from: source, keepsLog: logStart != nil, record)
  }
}

/// What the state of a source must satisfy.
package struct StateDemand: Equatable, Sendable {
  /// The state must not be older.
  package var leastIndex: UInt64
  /// See `LostLog`.
  package var needsBarrier: Bool

  package init(leastIndex: UInt64, needsBarrier: Bool) {
    self.leastIndex = leastIndex
    self.needsBarrier = needsBarrier
  }
}

/// Why a member cannot be the source of a repair.
package enum RepairObstacle: Error, Equatable, Sendable, CustomStringConvertible {
  case conflict(HistoryConflict)
  case unknownHistory
  case goEtcd
  /// It is sending its state to another member, which is worth waiting for.
  case busy
  case needsTerm(of: MemberID)
  /// The call failed or was refused, or the state was unusable.
  case failed(String)

  package var description: String {
    switch self {
    case .conflict(.missingData): "its data directory is empty"
    case .conflict: "it holds another history"
    case .unknownHistory: "its history is unknown, so nothing shows that both copies belong together"
    case .goEtcd: "it runs Go etcd, which cannot show that its copy is intact and of this history"
    case .busy: "it sends its state to another member"
    case .needsTerm(let voter): "a lost log needs the term of every voter, and member \(voter.hex) tells none"
    case .failed(let reason): reason
    }
  }
}
