import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdHTTP
import EtcdJoin
import EtcdJoinSecret
import EtcdLifecycle
import EtcdPeers
import EtcdPlatform
import EtcdStartPlan
import EtcdTelemetry
import EtcdTransport

/// The stage of a process, as the `OrderDispatcher` sees it.
protocol OrderTaker: AnyObject {
  /// From the survey alone.
  var roll: RollCall { get }
  /// Also asks the members outside the survey. The hazard is that of stopping this member.
  func examine(_ done: @escaping (RollCall, Safety.Hazard?) -> Void)
  /// Ends this stage.
  func obey(_ handover: Handover)
}

/// Serves `RecoveryOrder.path`. The process that an order names checks it against what it can reach itself, whichever one has relayed it.
final class OrderDispatcher {
  private typealias Done = (RecoveryReply) -> Void
  private typealias Work = @Sendable (inout RecoveryReply) throws -> Void

  /// The owner of this dispatcher.
  private unowned let taker: any OrderTaker
  private var gate: OrderGate
  private let relay: OrderRelay
  private let restorer: Restorer?
  private let directory: DataDirectory
  private let loop: EventLoop
  private let log: Log
  private var diskWork: Timer?
  private let backup: BackupSettings
  /// The surveys that are running, and the orders that wait for each.
  private var surveys: [RecoveryOrder.Action: (work: Timer, waiters: [Done])] = [:]
  private var departure: Timer?
  /// Until then, the others may not see the outcome of the order that has led to this stage.
  private let settledAt: Instant
  /// The confirmed orders to recover, install or rejoin that have not been refused.
  private var recoveries: Int = 0

  /// - Parameter restorer: nil without `--join`.
  init(
    _ taker: any OrderTaker, after previous: Handover?, _ settings: Settings, _ loop: EventLoop,
    dialer: PeerCall.Dialer,
    restorer: Restorer? = nil,
    requireRoot: RootCheck? = nil, log: Log
  ) throws {
    let gate = try OrderGate(settings, requireRoot: requireRoot)
    self.taker = taker
    (self.gate, self.restorer, directory, self.loop, self.log) = (gate, restorer, settings.directory, loop, log)
    relay = OrderRelay(dialer, gate.credentials)
    backup = settings.backup
    let settlingTime: TimeSpan =
      switch previous {
      case .recover: Limits.Join.restartTime
      case .takeover(let order) where order.recovery != nil: Limits.Join.restartTime
      case .takeover, .restored: Limits.Join.replyLifetime
      default: .zero
      }
    settledAt = loop.clock + settlingTime
  }

  /// It has accepted an order that ends this stage.
  var isLeaving: Bool { departure != nil }

  func pages(isPeerPort: Bool) -> [String: Route] {
    let limit = Limits.Page.bodyBytes + (restorer == nil ? 0 : Limits.Join.uploadPartBytes)
    return [
      RecoveryOrder.path: Route(
        method: nil, answer: .form(limit: limit) { [unowned self] in serve($0, $1, isPeerPort: isPeerPort) })
    ]
  }

  private func serve(_ request: PageRequest, _ body: Bytes, isPeerPort: Bool) {
    guard gate.isDirect(request.exchange, isPeerPort: isPeerPort) else { return }
    let done: Done = { if !request.exchange.isClosed { request.reply(200, $0.json) } }
    if request.exchange.method == .get {
      var reply = RecoveryReply()
      (reply.challenge, reply.isEmpty) = (gate.challenge, taker.roll.own.stage == .empty)
      reply.isRecovering = recoveries > 0 || taker.roll.own.takeover != nil || loop.clock < settledAt
      if case let roll = taker.roll, roll.own.hasLeader, roll.own.activity == nil,
        roll.own.cluster?.history != nil,
        roll.doubt == nil, roll.straggler(behind: roll.own) == nil
      {
        reply.receipt = roll.own.receipt
      }
      return done(reply)
    }
    guard request.exchange.method == .put else {
      return PlainText.methodNotAllowed(request.exchange, allow: "GET, PUT")
    }
    gate.admit(request, body, isPeerPort: isPeerPort) { [unowned self] in
      guard let (order, payload) = RecoveryOrder.read(body), let action = order.action else {
        return done(RecoveryReply(refusal: "this member does not understand the command"))
      }
      if action.changesData, order.isConfirmed { gate.renewChallenge() }
      let roll = taker.roll
      if action == .inspect || order.process == roll.own.process {
        return carryOut(action, order, payload, done)
      }
      guard let target = roll.others.first(where: { $0.process == order.process }) else {
        return done(
          RecoveryReply(
            refusal: "the member has restarted or become unreachable meanwhile. Run the command again"))
      }
      relay.send(body, to: target, done)
    }
  }

  private func carryOut(
    _ action: RecoveryOrder.Action, _ order: RecoveryOrder, _ payload: Bytes, _ done: @escaping Done
  ) {
    switch action {
    case .inspect:
      taker.examine { [unowned self] roll, _ in
        var reply = RecoveryReply()
        reply.roll = roll
        if recoveries > 0 || roll.own.takeover != nil {
          reply.roll?.doubt = "\(roll.own.name) is carrying out an earlier command"
        }
        do { reply.restore = try restorer?.deliverReport(for: order) } catch { reply.refusal = "\(error)" }
        done(reply)
      }
    case .listCopies: onDisk({ KeptData($0).copies }, done)
    case .deleteCopy: deleteCopy(order, done)
    case .recover: recover(order, done)
    case .rejoin: rejoin(order, done)
    case .surveyCopies:
      survey(action, done) { [directory] in
        $0.sources = KeptData(directory).sources
        $0.freeBytes = try? localDisk.value.freeBytes(at: directory.path)
      }
    case .surveyBackups:
      survey(action, done) { [backup, names = taker.roll.all.map(\.name), wall = loop.wallNanoseconds] in
        $0.sources = try backup.listSources(names: names, wallNanoseconds: wall)
      }
    case .upload: done(withRestorer(order) { try $0.receive(payload, order) })
    case .prepare:
      done(
        withRestorer(order) {
          try $0.start(order, firstRevision: firstRevision(order), keeping: taker.roll.security)
        })
    case .discard: done(withRestorer(order) { try $0.discard(order) })
    case .install: install(order, done)
    }
  }

  private func firstRevision(_ order: RecoveryOrder) -> Int64 {
    taker.roll.firstRevision(above: order.highestRevision, wallNanoseconds: loop.wallNanoseconds)
  }

  private func withRestorer(_ order: RecoveryOrder, _ work: (Restorer) throws -> Void) -> RecoveryReply {
    guard let restorer else { return RecoveryReply(refusal: "only a process with --join can be restored") }
    guard recoveries == 0, taker.roll.own.takeover == nil else {
      return RecoveryReply(refusal: "the member is carrying out another command")
    }
    do { try work(restorer) } catch { return RecoveryReply(refusal: "\(error)") }
    return RecoveryReply()
  }

  private func install(_ order: RecoveryOrder, _ done: @escaping Done) {
    var handover: Handover = .recheck
    judge(order) { [unowned self] roll, _ in
      guard let restorer else { return "only a process with --join can be restored" }
      if let refusal = roll.refusalToInstall(replacing: order.replaces) { return refusal }
      if !order.isForced, let refusal = roll.refusalToTakeOver(isRestore: true) { return refusal }
      let ticket = System.random(in: 1...UInt64.max)
      handover = .takeover(OrderedTakeover(roll, ticket: ticket, recovery: nil, isForced: order.isForced))
      do { try restorer.seal(order, roll, ticket: ticket) } catch { return "\(error)" }
      return nil
    } then: { [unowned self] in
      leave(handover, "restore the cluster on this member", order, unless: $0, done)
    }
  }

  private func deleteCopy(_ order: RecoveryOrder, _ done: @escaping Done) {
    let delete: @Sendable (DataDirectory) throws -> [DataCopy] = { directory in
      let copy = try KeptData(directory).find(order.copy ?? "")
      if order.isConfirmed { try KeptData(directory).delete(copy) }
      return [copy]
    }
    onDisk(delete) { [log] reply in
      for copy in reply.copies where order.isConfirmed {
        log(.warning, "an operator has deleted the copy \(copy.name)")
      }
      done(reply)
    }
  }

  private func recover(_ order: RecoveryOrder, _ done: @escaping Done) {
    let usesJoin = restorer != nil
    let bump = order.bump ?? Limits.Backup.skippedRevisions
    var recovery = OrderedRecovery()
    recovery.bump = bump
    recovery.revision = order.bump == nil ? min(firstRevision(order), Limits.History.revisionBump) : 0
    recovery.receipt = order.receipt
    var handover: Handover = .recover(recovery)
    judge(order) { roll, _ in
      let isValid = bump >= 0 && bump <= Limits.History.revisionBump - (roll.own.revision ?? 0)
      guard isValid else { return "--bump-revision \(bump) is out of range" }
      if usesJoin {
        let ticket = System.random(in: 1...UInt64.max)
        handover = .takeover(
          OrderedTakeover(roll, ticket: ticket, recovery: recovery, isForced: !order.needsMajority))
      }
      return roll.refusalToRecover ?? (order.needsMajority ? roll.refusalToTakeOver(isRestore: false) : nil)
    } then: { [unowned self] in
      leave(handover, "recover the cluster from this member's data", order, unless: $0, done)
    }
  }

  private func rejoin(_ order: RecoveryOrder, _ done: @escaping Done) {
    let checkRoom: @Sendable (DataDirectory) throws -> [DataCopy] = {
      try JoinFiles(localDisk.value, $0).checkRoomForCopy()
      return []
    }
    onDisk(checkRoom) { [unowned self] room in
      judge(order) {
        $0.refusalToRejoin(hazard: $1, isForced: order.isForced) ?? room.refusal
      } then: { [unowned self] in
        leave(
          .rejoin(leavesCluster: order.leavesCluster), "set this member's data aside", order, unless: $0, done)
      }
    }
  }

  /// Two recoveries at once would form two clusters, and two members that rejoin at once can cost the quorum. A process announces its order
  /// before it asks the others, so at least one of the two refuses.
  private func judge(
    _ order: RecoveryOrder, by rule: @escaping (RollCall, Safety.Hazard?) -> String?,
    then done: @escaping (_ refusal: String?) -> Void
  ) {
    if order.isConfirmed { recoveries += 1 }
    let decide = { [unowned self] (refusal: String?) in
      if order.isConfirmed, refusal != nil { recoveries -= 1 }
      done(refusal)
    }
    taker.examine { [unowned self] roll, hazard in
      let refusal = rule(roll, hazard)
      guard refusal == nil, order.action != .rejoin || roll.own.provesQuorum && !order.isForced else {
        return decide(refusal)
      }
      let others = roll.survivors.filter { $0 != roll.own }
      let empty = roll.others.filter { $0.stage == .empty && order.action != .rejoin }
      relay.findRecovery(among: (others + empty)[...], decide)
    }
  }

  private func leave(
    _ handover: Handover, _ purpose: String, _ order: RecoveryOrder, unless refusal: String?, _ done: Done
  ) {
    let refusal =
      isLeaving || taker.roll.own.takeover != nil ? "the member is carrying out another command" : refusal
    done(RecoveryReply(refusal: refusal))
    guard refusal == nil, order.isConfirmed else { return }
    log(.warning, "an operator has given the command to \(purpose)")
    // The delay lets the reply be sent before the process restarts.
    departure = Timer(loop, after: Limits.Join.busyInterval) { [unowned self] in taker.obey(handover) }
  }

  /// Runs one piece of work at a time on a thread, so that a large deletion or a stalled disk does not block the event loop.
  private func onDisk(_ work: @escaping @Sendable (DataDirectory) throws -> [DataCopy], _ done: @escaping Done)
  {
    guard diskWork == nil else {
      return done(RecoveryReply(refusal: "the member's disk is still busy with an earlier command"))
    }
    diskWork = onThread { [directory] in
      $0.copies = try work(directory)
    } then: { [unowned self] reply in
      withExtendedLifetime(diskWork.take()) { done(reply) }
    }
  }

  /// Concurrent orders share one survey. A backup location that hangs holds up no other action.
  private func survey(_ action: RecoveryOrder.Action, _ done: @escaping Done, _ work: @escaping Work) {
    if let running = surveys[action] {
      guard running.waiters.count < Limits.Join.addresses else {
        return done(RecoveryReply(refusal: "an earlier survey hangs"))
      }
      surveys[action]?.waiters.append(done)
      return
    }
    let timer = onThread(work) { [unowned self] reply in
      withExtendedLifetime(surveys.removeValue(forKey: action)) {
        for waiter in $0?.waiters ?? [] { waiter(reply) }
      }
    }
    surveys[action] = (timer, [done])
  }

  private func onThread(_ work: @escaping Work, then done: @escaping Done) -> Timer {
    let result = Mailbox<RecoveryReply>()
    let thread = Thread(name: "etcd-join") {
      var reply = RecoveryReply()
      do { try work(&reply) } catch { reply.refusal = "\(error)" }
      result.post(reply)
    }
    return Timer(loop, every: Limits.Upgrade.pollInterval) {
      guard let reply = result.takeAll().first else { return }
      thread.join()
      done(reply)
    }
  }
}
