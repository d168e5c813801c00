import EtcdBase
import EtcdConfig
import EtcdHTTP
import EtcdInterfaces
import EtcdMVCC
import EtcdMemberServices
import EtcdPeers
import EtcdRecovery
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdWire

/// The checks that etcd's flags ask for, which Go members take part in: compares the hash of this member's keys with those of the
/// others, at a start, and as leader from time to time. As etcd 3.5: etcdserver/corrupt.go.
final class CorruptionCheck {
  /// Rounds at an interval, one at a time.
  private struct Rounds {
    /// Zero for never.
    let interval: TimeSpan
    var next: Instant?
    var isUnderWay: Bool = false

    mutating func isDue(now: Instant) -> Bool {
      guard interval > .zero, now >= next ?? now, !isUnderWay else { return false }
      defer { next = now + interval }
      return next != nil
    }
  }

  /// The hashes that the members have reported for the revision of `own`.
  private struct Comparison {
    let own: KVHash
    var told: [MemberID: UInt64] = [:]
    var retries: Int = 0
  }

  private unowned let proposer: any Proposer
  private unowned let status: any ReplicaStatus
  private let stateMachine: StateMachine
  private let hashes: HashQueue
  private let transport: PeerTransport
  private let repair: SelfRepair
  private let history: HistoryKeeper
  private let checksAtStart: Bool
  private let log: Log
  /// `--experimental-corrupt-check-time`: each round hashes all keys.
  private var fullRounds: Rounds
  /// `--experimental-compact-hash-check-time`: each member has the hashes of its compactions already, so these cost little.
  private var compactionRounds: Rounds
  /// The newest revision at the previous full round. The next one compares at that revision: followers have reached it by then, even if
  /// they stay a little behind because their data differs.
  private var formerRevision: Int64 = 0
  /// Compactions up to this revision are compared.
  private var checkedRevision: Int64 = 0
  /// Hashes differ, and a member that could decide has not reached their revision yet. Under load, one follower usually lags a little.
  private var undecided: Comparison?

  init(_ member: MemberContext, _ hashes: HashQueue, _ transport: PeerTransport, _ repair: SelfRepair) {
    proposer = member.proposer
    status = member.status
    stateMachine = member.stateMachine
    self.hashes = hashes
    self.transport = transport
    self.repair = repair
    history = member.history
    checksAtStart = member.settings.initialCorruptCheck
    log = member.log
    fullRounds = Rounds(interval: member.settings.corruptCheckTime)
    compactionRounds = Rounds(
      interval: member.settings.compactHashCheck ? member.settings.compactHashCheckTime : .zero)
  }

  /// Call about once a second.
  func step(now: Instant) {
    if var comparison = undecided.take() {
      comparison.retries += 1
      fullRounds.isUnderWay = true
      compare(comparison, differs: { _, _ in }, done: { [unowned self] _ in fullRounds.isUnderWay = false })
    }
    if fullRounds.isDue(now: now), status.isLeader { compareAllKeys() }
    if compactionRounds.isDue(now: now), status.isLeader {
      compareCompactions(
        hashes.ofCompactions.all.filter { $0.hashRevision > checkedRevision && !$0.includesDeletedRows })
    }
  }

  /// Asks each member for its hash at the revision of the comparison. `differs` logs each that differs.
  /// `done` gets the number of members that agree.
  private func compare(
    _ earlier: Comparison, differs: @escaping (PeerHash, MemberID) -> Void,
    isSilent: @escaping (MemberRecord, _ reason: String) -> Void = { _, _ in }, done: @escaping (Int) -> Void
  ) {
    let own: KVHash = earlier.own
    var told: [MemberID: UInt64] = earlier.told
    told[status.id] = UInt64(own.hash)
    var isRefused: Bool = false
    transport.fetchFromOthers(PeerHash.page(revision: own.hashRevision, timeout: proposer.requestTimeout)) {
      other, reply in
      switch reply.outcome.read(PeerHash.init) {
      case .answered(let found):
        if found.differs(from: own) { differs(found, other.id) }
        if found.compactRevision == own.compactRevision { told[other.id] = UInt64(found.hash) }
      // The revision is compacted or in the future there.
      case .refused: isRefused = true
      case .noAnswer(let reason), .notUnderstood(let reason): isSilent(other, reason)
      }
    } done: { [unowned self] in
      if isRefused, earlier.retries < Limits.Repair.hashRetries, verdict(on: told) == .keepAll(.missingHashes) {
        undecided = Comparison(own: own, told: told, retries: earlier.retries)
      } else {
        judge(told, at: own.hashRevision)
      }
      done(told.values.count { $0 == UInt64(own.hash) } - 1)
    }
  }

  private func verdict(on hashes: [MemberID: UInt64]) -> RepairVerdict {
    let voters: [MemberID] = proposer.releases.dataVoters
    return RepairVerdict(
      Agreement(of: status.id, hashes, voters: voters), voters: voters, history,
      canQuarantine: repair.canQuarantine)
  }

  /// A member of ours that differs from a proven majority repairs itself. Any other difference raises the alarm.
  private func judge(_ hashes: [MemberID: UInt64], at revision: Int64) {
    switch verdict(on: hashes) {
    case .agreed: break
    case .repair(let majority): beginRepair(from: majority, at: revision)
    case .othersDiffer(let members) where members.allSatisfy(proposer.releases.repairs) && status.isLeader:
      let page: PeerPage = PeerPage(
        "/members/compare?revision=\(revision)", timeout: Limits.Repair.replyTimeout)
      for member in members { transport.fetch(page, from: member) { _ in } }
    case .keepAll(let doubt) where doubt.raisesAlarm(isLeader: status.isLeader): proposer.raiseCorruptAlarm()
    default: if status.isLeader { proposer.raiseCorruptAlarm() }
    }
  }

  private func beginRepair(from majority: [MemberID], at revision: Int64) {
    repair.begin(
      Damage("this member differs from the majority in its keys at revision \(revision)", sources: majority))
  }

  /// `/members/compare?revision=N` of the peer port: the leader has found this member in the minority. It makes sure by itself.
  var page: Route {
    .get { [unowned self] request in
      if !fullRounds.isUnderWay, let revision = request.query["revision"].flatMap({ Int64($0) }) {
        compareAllKeys(at: revision)
      }
      request.exchange.respond(204)
    }
  }

  private func difference(_ own: KVHash, _ found: PeerHash, _ other: MemberID) -> String {
    "\(status.id.hex)'s hash \(own.hash) != \(other.hex)'s hash \(found.hash) at revision \(own.hashRevision)"
  }

  // MARK: All keys

  private func compareAllKeys() {
    let revision: Int64 = formerRevision > stateMachine.store.compactRevision ? formerRevision : 0
    formerRevision = stateMachine.store.currentRevision
    compareAllKeys(at: revision)
  }

  private func compareAllKeys(at revision: Int64) {
    fullRounds.isUnderWay = true
    hashes.add(at: revision) { [unowned self] result in
      guard case .success(let own) = result else { return fullRounds.isUnderWay = false }
      compare(Comparison(own: own)) { [unowned self] in
        log(
          .error,
          "\(difference(own, $0, $1)), compacted at \(own.compactRevision): the members do not hold the same data"
        )
      } isSilent: { [log] in
        log(.warning, "cannot check the hash of member \($0.shownName): \($1)")
      } done: { [unowned self] _ in
        fullRounds.isUnderWay = false
      }
    }
  }

  /// With `--experimental-initial-corrupt-check`: hashes the whole store before clients are served, and compares the hash with
  /// those of the other members that reply. A difference ends the member, unless a majority shows who must repair itself.
  /// As etcd 3.4: etcdserver/corrupt.go, CheckInitialHashKV.
  func checkAtStart(_ remoteCluster: RemoteClusterClient, locate: ([MemberRecord]) -> [MemberRecord])
    throws(RPCStatus)
  {
    guard checksAtStart else { return }
    log(
      .info,
      "\(status.id.hex) starting initial corruption check with timeout \(GoDuration.text(proposer.requestTimeout))..."
    )
    let hash = try HashComputation(store: stateMachine.store, revision: 0).finish()
    var told: [MemberID: UInt64] = [status.id: UInt64(hash.hash)]
    let others = locate(proposer.releases.members).filter { $0.id != status.id && !$0.isWitness }
    for copy in remoteCluster.hashes(of: others, revision: hash.hashRevision, timeout: proposer.requestTimeout)
    {
      // A member of another history has no say. The conflict is reported as soon as this member runs.
      if let statement = copy.statement, statement.member == copy.member, history.hear(statement) != nil {
        continue
      }
      guard let found = copy.hash else { continue }
      if found.differs(from: hash) { log(.error, difference(hash, found, copy.member)) }
      if found.compactRevision == hash.compactRevision { told[copy.member] = UInt64(found.hash) }
    }
    switch verdict(on: told) {
    case .agreed: break
    case .repair(let majority): return beginRepair(from: majority, at: hash.hashRevision)
    case .othersDiffer(let members) where members.allSatisfy(proposer.releases.repairs): return
    default: throw .unmapped("\(status.id.hex) found data inconsistency with peers")
    }
    let text = "\(status.id.hex) succeeded on initial corruption checking: no corruption"
    log(
      .info, text,
      zap: ZapLine(
        .info, text, LogField("hash", UInt64(hash.hash)), LogField("revision", .integer(hash.hashRevision)),
        LogField("compact-revision", .integer(hash.compactRevision))))
  }

  // MARK: Compactions

  /// Compares the last of the hashes. If a member does not have it, the one before is next.
  private func compareCompactions(_ rest: [KVHash]) {
    guard let own = rest.last, stateMachine.membership.count > 1 else { return }
    let others: Int = proposer.releases.members.count { !$0.isWitness } - 1
    compactionRounds.isUnderWay = true
    compare(Comparison(own: own)) { [unowned self] found, other in
      log(
        .error,
        "failed compaction hash check: \(difference(own, found, other)), compacted at \(own.compactRevision)",
        zap: ZapLine(
          .error, "failed compaction hash check", LogField("revision", .integer(own.hashRevision)),
          LogField("leader-compact-revision", .integer(own.compactRevision)),
          LogField("leader-hash", UInt64(own.hash)),
          LogField("follower-compact-revision", .integer(found.compactRevision)),
          LogField("follower-hash", UInt64(found.hash)), LogField("follower-peer-id", other.hex)))
      checkedRevision = own.hashRevision
    } done: { [unowned self] agreeing in
      compactionRounds.isUnderWay = false
      if own.hashRevision <= checkedRevision { return }
      guard agreeing == others else { return compareCompactions(rest.dropLast()) }
      checkedRevision = own.hashRevision
      log(
        .info, "successfully checked the hash at revision \(own.hashRevision) on the whole cluster",
        zap: ZapLine(
          .info, "successfully checked hash on whole cluster",
          LogField("number-of-peers-checked", .integer(Int64(others))),
          LogField("revision", .integer(own.hashRevision))))
    }
  }
}
