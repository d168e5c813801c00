import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine

/// Carries out what the `HistoryKeeper` decides: proposes the identity, saves the record, reports conflicts, and ends the member.
final class HistoryUpkeep {
  /// Nil unless the join secret protects the peer port.
  let peerPort: PeerPortUpkeep?
  private let replica: Replica
  private let exchange: HistoryExchange
  private let journal: Journal
  private let advice: HistoryAdvice
  private let directory: DataDirectory
  private let loop: EventLoop
  private let log: Log
  private let failedSaves: AtomicCount = AtomicCount()
  private var savedEdition: UInt64?
  private var announced: History?
  private var hasExplainedRefusedVote: Bool = false
  /// Since when the member has had a reason to stop.
  private var doomedSince: Instant?
  private var foreignSince: Instant?
  /// What was logged last about the conflicts, and when.
  private var reported: (subjects: [String], at: Instant)?
  /// Set when the member must stop. The reason is logged already.
  private(set) var reasonToStop: String?

  init(
    _ member: MemberContext, _ replica: Replica, _ exchange: HistoryExchange, _ journal: Journal,
    peerPort: PeerPortUpkeep?
  ) {
    self.peerPort = peerPort
    self.replica = replica
    self.exchange = exchange
    self.journal = journal
    advice = HistoryAdvice(replica, member.settings)
    directory = member.settings.directory
    loop = member.loop
    log = member.log
  }

  private var keeper: HistoryKeeper { replica.history }

  /// For the doctor.
  var conflicts: [Finding] { advice.notices.map(\.finding) }

  /// Nil unless the member was removed by the start of another history.
  var removalAdvice: String? { advice.removalByForce }

  /// Whether the member may publish itself and serve clients. Asking also brings that about.
  func isSettled() -> Bool {
    propose()
    return replica.isHistorySettled
  }

  /// Call it with every tick.
  func tick(now: Instant) {
    propose()
    peerPort?.tick(now: now)
    exchange.step()
    save()
    if let history = keeper.current, history.name != announced?.name {
      announced = history
      log(.info, "this member's data belongs to \(Renderer.text(of: history))")
    }
    if !hasExplainedRefusedVote, let reason = advice.refusedVote {
      hasExplainedRefusedVote = true
      log(.warning, reason)
    }
    report(now: now)
  }

  private func propose() {
    guard keeper.current == nil else { return }
    replica.proposeHistory(now: loop.now, unixSeconds: loop.wallSeconds) { System.random(in: 1...UInt64.max) }
  }

  /// Call it about once a second.
  func retryFailedSave() {
    let failures = failedSaves.value
    guard failures > 0 else { return }
    failedSaves.add(-failures)
    savedEdition = nil
  }

  /// Writes the record in the background, if it has changed.
  func save() {
    guard savedEdition != keeper.edition, let record = replica.recordToSave else { return }
    savedEdition = keeper.edition
    journal.post(failures: failedSaves) { [directory] disk in
      try RecordFiles(disk, directory).write(record)
    }
  }

  private func report(now: Instant) {
    // The delay lets the peers read this member's statement, so that both sides can say what happened.
    doomedSince = keeper.mustStop ? doomedSince ?? now : nil
    if let since = doomedSince {
      guard now - since >= Limits.History.exitDelay, reasonToStop == nil else { return }
      log(.critical, advice.reasonToStop)
      return reasonToStop = advice.reasonToStop
    }
    // A leader that has just started may not have replayed this member's attributes yet.
    foreignSince = keeper.foreignLeader == nil ? nil : foreignSince ?? now
    if let since = foreignSince, now - since < Limits.History.replyTimeout { return }
    guard
      !keeper.disputes.isEmpty || keeper.forkedLeader != nil || foreignSince != nil
        || !keeper.unrestoredPeers.isEmpty || !keeper.peersWithOtherBump.isEmpty
    else {
      return reported = nil
    }
    let notices = advice.notices
    let subjects = notices.map(\.subject)
    guard reported.map({ $0.subjects != subjects || now - $0.at >= Limits.History.reminderInterval }) ?? true
    else { return }
    reported = (subjects, now)
    for notice in notices { log(.error, notice.finding.line) }
  }
}
