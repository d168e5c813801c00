import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdJoin
import EtcdJoinSecret
import EtcdPeers
import EtcdPlatform
import EtcdStorage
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

  /// The owner of this dispatcher.
  private unowned let taker: any OrderTaker
  private var gate: OrderGate
  private let relay: OrderRelay
  private let restorer: Restorer?
  private let directory: DataDirectory
  private let loop: EventLoop
  private let log: Log
  private var diskWork: Timer?
  private var departure: Timer?
  private let startedAt: Instant
  /// The confirmed orders to recover or rejoin that have not been refused.
  private var recoveries: Int = 0

  /// - Parameter restorer: nil in a member.
  init(
    _ taker: any OrderTaker, _ settings: Settings, _ loop: EventLoop, dialer: PeerCall.Dialer,
    restorer: Restorer? = nil,
    requireRoot: RootCheck? = nil, log: Log
  ) throws {
    let gate = try OrderGate(settings, requireRoot: requireRoot)
    self.taker = taker
    (self.gate, self.restorer, directory, self.loop, self.log) = (gate, restorer, settings.directory, loop, log)
    relay = OrderRelay(dialer, gate.credentials)
    startedAt = loop.clock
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
      // After this time, the others see the new leader.
      reply.isRecovering =
        recoveries > 0
        || Handover.received.recoveryBump != nil && loop.now - startedAt < Limits.Join.restartTime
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
      taker.examine { [restorer] roll, _ in
        var reply = RecoveryReply()
        (reply.roll, reply.restore) = (roll, restorer?.deliverReport())
        done(reply)
      }
    case .listCopies: onDisk({ KeptData($0).copies }, done)
    case .deleteCopy: deleteCopy(order, done)
    case .recover: recover(order, done)
    case .rejoin: rejoin(order, done)
    case .upload, .restore:
      if let refusal = taker.roll.refusalToRestore {
        if restorer?.isReceiving == true { restorer?.cleanUp() }
        return done(RecoveryReply(refusal: refusal))
      }
      do {
        if action == .upload { try restorer?.receive(payload, order) } else { try restorer?.start(order) }
        done(
          RecoveryReply(refusal: restorer == nil ? "only a process that waits to join can be restored" : nil))
      } catch { done(RecoveryReply(refusal: "\(error)")) }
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
    var handover = Handover(to: .member)
    let bump = order.bump ?? Limits.Backup.skippedRevisions
    handover.recoveryBump = bump
    judge(order) { roll, _ in
      let isValid = bump >= 0 && bump <= Limits.History.revisionBump - (roll.own.revision ?? 0)
      return isValid ? roll.refusalToRecover : "--bump-revision \(bump) is out of range"
    } then: { [unowned self] in
      leave(handover, "recover the cluster from this member's data", order, unless: $0, done)
    }
  }

  private func rejoin(_ order: RecoveryOrder, _ done: @escaping Done) {
    var handover = Handover(to: .lobby)
    (handover.setsDataAside, handover.leavesCluster) = (true, order.leavesCluster)
    let checkRoom: @Sendable (DataDirectory) throws -> [DataCopy] = {
      try JoinFiles(SystemDisk(), $0).checkRoomForCopy()
      return []
    }
    onDisk(checkRoom) { [unowned self] room in
      judge(order) {
        $0.refusalToRejoin(hazard: $1, isForced: order.isForced) ?? room.refusal
      } then: { [unowned self] in
        leave(handover, "set this member's data aside", order, unless: $0, done)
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
      guard refusal == nil, order.action == .recover || roll.own.provesQuorum && !order.isForced else {
        return decide(refusal)
      }
      // The lobby of 0.3.0 would reply as if it were restarting.
      let others = roll.survivors.filter { $0 != roll.own && ($0.answer != nil || $0.stage == .member) }
      relay.findRecovery(among: others[...], decide)
    }
  }

  private func leave(
    _ handover: Handover, _ purpose: String, _ order: RecoveryOrder, unless refusal: String?, _ done: Done
  ) {
    let refusal = isLeaving ? "the member is carrying out another command" : refusal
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
    let result = Mailbox<RecoveryReply>()
    let thread = Thread(name: "etcd-join") { [directory] in
      var reply = RecoveryReply()
      do { reply.copies = try work(directory) } catch { reply.refusal = "\(error)" }
      result.post(reply)
    }
    diskWork = Timer(loop, every: Limits.Upgrade.pollInterval) { [unowned self] in
      guard let reply = result.takeAll().first else { return }
      thread.join()
      withExtendedLifetime(diskWork.take()) { done(reply) }
    }
  }
}
