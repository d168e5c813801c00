import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdWire

/// A tenant's call from its request to its end. It waits for its lane, then for the quota check, and then goes to the other sources.
/// Usually neither has to wait, and the request is not copied.
final class TenantCall: Listed {
  private enum Phase { case new, queued, checking, running }

  let user: TenantUser
  private(set) var demand: Demand
  let requestBytes: Int
  var place: Int = -1

  /// It outlives all calls.
  private unowned let gate: TenantGate
  /// Nil once it has ended.
  private var call: ProxyCall?
  private var phase: Phase = .new
  /// When it entered the queue, and later when it was passed on.
  private(set) var since: Instant
  /// The request, while it waits.
  private var held: Bytes?
  /// What it has to give back to the budget, to the quota and to the count of watches.
  private var seat: Budget.Seat?
  private var growth: Amount?
  private var countsAsWatch: Bool = false
  private var watches: TenantWatches?
  private var checkCount: Int = 0

  init(_ call: ProxyCall, _ user: TenantUser, _ demand: Demand, requestBytes: Int, _ gate: TenantGate) {
    (self.call, self.user, self.demand, self.requestBytes, self.gate) = (call, user, demand, requestBytes, gate)
    since = gate.loop.now
  }

  var tenant: Tenant { user.tenant }
  var isQueued: Bool { phase == .queued && !hasEnded }
  var hasEnded: Bool { call == nil }
  private var lane: TenantLane { tenant.lane(demand.lane) }
  private var waitsForEvents: Bool { demand.special == .waitsForEvents }

  /// Returns true if the other sources can have the call at once. Otherwise it is passed on, or answered, from here.
  func begin(_ message: ByteSpan) throws(RPCStatus) -> Bool {
    guard let call else { return false }
    if call.kind == .watch { watches = TenantWatches(call, tenant, gate.usage, gate.loop) }
    if call.kind == .watch || call.kind == .keepAlive {
      phase = .running
      return true
    }
    if waitsForEvents {
      try tenant.addWatch()
      countsAsWatch = true
    }
    return schedule(message)
  }

  /// Returns as `begin` does.
  private func schedule(_ message: ByteSpan) -> Bool {
    tenant.scheduledCount += 1
    if lane.mayStartAtOnce(self) { return start(message) }
    guard lane.enqueue(self) else {
      tenant.scheduledCount -= 1
      fail(tenant.refuseForOverload())
      return false
    }
    phase = .queued
    tenant.counters.delayed += 1
    hold(message)
    return false
  }

  /// `RequestPipeline` has counted a long request against its connection's memory already.
  private func hold(_ message: ByteSpan) { if held == nil { held = Bytes(message) } }

  func leaveQueue() {
    guard isQueued, let message = held else { return }
    lane.dequeued(self)
    call?.annotate("etcd.proxy.queued_seconds", time: gate.loop.clock - since)
    if message.withSpan(start) { passOn() }
  }

  private func passOn() { if let call { held.take()?.withSpan(call.passOn) } }

  /// Returns as `begin` does.
  private func start(_ message: ByteSpan) -> Bool {
    let bytes = demand.costBytes + lane.expectedReplyBytes
    since = gate.loop.clock
    seat = gate.scheduler.budget.occupy(bytes, hasWaited: phase == .queued, at: since)
    phase = .checking
    lane.runningBytes += bytes
    lane.rate.charge(demand.storedBytes, at: since)
    let (worst, keys) = (demand.footprint?.growth(), tenant.keys)
    if demand.special == .compaction, let call {
      phase = .running
      gate.compact(message, for: user, call)
    } else if demand.special == .status
      ? keys.quota.usage != nil : worst.map({ keys.quota.easilyFits($0) }) ?? true,
      demand.footprint?.rewritesValues != true
    {
      run(growingBy: worst)
      return true
    } else {
      hold(message)
      keys.measure(for: self)
    }
    return false
  }

  func measured(_ valueSizes: Result<[Key: Int], RPCStatus>) {
    let exact: Amount
    do throws(RPCStatus) {
      let sizes = try valueSizes.get()
      if demand.lane == .writes, let stored = demand.footprint?.storedBytes(valueSizes: sizes),
        stored > demand.storedBytes
      {
        return reschedule(storedBytes: stored)
      }
      exact = demand.footprint?.growth(valueSizes: sizes) ?? Amount()
    } catch { return fail(error) }
    let quota = tenant.keys.quota
    guard let usage = quota.usage else { return fail(TenantKeys.notMeasured) }
    guard let resource = quota.exceeded(by: exact, withUnmeasured: true) else {
      since = gate.loop.clock
      run(growingBy: exact)
      return passOn()
    }
    checkCount += 1
    if checkCount < Limits.Tenants.quotaChecks, quota.exceeded(by: exact, withUnmeasured: false) == nil {
      return tenant.keys.measure(for: self)
    }
    fail(
      tenant.refuse(
        resource.rawValue, used: usage[resource], limit: quota.limit[resource], wanted: exact[resource]))
  }

  /// The call stores more than it was admitted for, so it waits again at its true cost.
  private func reschedule(storedBytes: Int) {
    refundRate()
    releaseSeat()
    demand.store(bytes: storedBytes)
    phase = .new
    if let message = held, message.withSpan(schedule) { passOn() }
  }

  private func run(growingBy amount: Amount?) {
    (phase, growth) = (.running, amount)
    if let amount { tenant.keys.quota.admit(amount) }
    if waitsForEvents { return releaseSeat() }
    call?.onReplyBegins = { [weak self] in self?.replyBegins(bytes: $0) }
    guard demand.special == .status else { return }
    let quota = tenant.keys.quota
    call?.addRewriting(
      .changingReply(StatusResponse.self) { status in
        // Go's etcdctl divides by the size.
        status.dbSize = Int64(max(1, quota.usage?.bytes ?? 0))
        status.dbSizeInUse = status.dbSize
        if quota.limit.bytes > 0 { status.dbSizeQuota = Int64(quota.limit.bytes) }
      })
  }

  /// The latency ends here, so that it does not depend on how fast the client reads.
  private func replyBegins(bytes: Int) {
    guard var seat else { return }
    let excess = max(0, demand.costBytes + bytes - seat.bytes)
    gate.scheduler.budget.enlarge(&seat, by: excess)
    lane.runningBytes += excess
    self.seat = seat
    let (now, category) = (
      gate.loop.clock, LatencyTargets.Category(demand.lane, costBytes: demand.costBytes + bytes)
    )
    if bytes > lane.expectedReplyBytes { lane.noteReply(bytes: bytes) }
    gate.scheduler.budget.observe(now - since, category, seat, of: &tenant.share, at: now)
    if demand.lane == .writes { gate.scheduler.releaseAbandoned(startedBefore: since) }
  }

  // MARK: The end

  /// Call it every second.
  func tick(at now: Instant) {
    if isQueued, now - since > Limits.Tenants.queueTime { return fail(tenant.refuseForOverload()) }
    guard phase == .running, now - since > Limits.Tenants.occupiedTime else { return }
    releaseSeat()
    // The key of a waiting lock is in the measurements by now.
    if waitsForEvents { releaseQuota() }
  }

  /// Ends the call unless it is about to end by itself.
  func interrupt(_ status: RPCStatus) { if phase != .running || waitsForEvents { fail(status) } }

  func fail(_ status: RPCStatus) {
    call?.server.fail(status, isUnsent: phase != .running && status.code == .unavailable)
  }

  func releaseSeat() {
    guard let seat = seat.take() else { return }
    lane.runningBytes -= seat.bytes
    tenant.scheduledCount -= 1
    gate.scheduler.budget.release(seat, of: &tenant.share, at: gate.loop.clock)
    gate.scheduler.wake()
  }

  private func refundRate() {
    lane.rate.refund(demand.storedBytes)
    lane.wake()
  }

  private func releaseQuota() { if let growth = growth.take() { tenant.keys.quota.end(growth) } }

  func ended() {
    guard let call = call.take() else { return }
    if phase == .queued {
      lane.dequeued(self)
      tenant.scheduledCount -= 1
      gate.scheduler.wake()
    }
    if phase == .checking || phase == .running && demand.lane == .writes && call.wasRejected {
      refundRate()
    }
    if phase == .running, !waitsForEvents {
      tenant.counters.costBytes += demand.costBytes + call.replyBytes
      // A call that failed or was canceled tells nothing about the next reply.
      if call.replyBytes > 0 { lane.noteReply(bytes: call.replyBytes) }
    }
    if phase == .running, seat != nil, demand.lane == .writes, call.wasAbandoned {
      gate.scheduler.keepSeat(ofAbandoned: self)
    } else {
      releaseSeat()
    }
    releaseQuota()
    if countsAsWatch { tenant.removeWatches(1) }
    watches.take()?.ended()
    // The lane may keep this object for a while.
    (held, demand.footprint) = (nil, nil)
  }
}

extension ProxyCall {
  /// A member has refused the request for its size, its form or the caller's permissions.
  fileprivate var wasRejected: Bool {
    Self.rejections.contains {
      exchange.isGRPC ? exchange.grpcStatus == Int($0.rawValue) : exchange.status == $0.httpStatus
    }
  }

  /// It was canceled, or timed out, before a member had answered.
  fileprivate var wasAbandoned: Bool {
    replyBytes == 0
      && (!exchange.isAnswered || exchange.grpcStatus == Int(StatusCode.deadlineExceeded.rawValue))
  }

  private static let rejections: [StatusCode] = [.invalidArgument, .permissionDenied, .resourceExhausted]
}
