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
  /// When it entered the queue, and later when it started.
  private var since: Instant
  /// The request, while it waits.
  private var held: Bytes?
  /// What it has to give back to its lane, to the quota and to the count of watches.
  private var occupiedBytes: Int = 0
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
  func begin(_ message: UnsafeRawBufferPointer) throws(RPCStatus) -> Bool {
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
    if lane.mayStartAtOnce(self) { return start(message) }
    guard lane.enqueue(self) else {
      fail(tenant.refuseForOverload())
      return false
    }
    phase = .queued
    tenant.counters.delayed += 1
    hold(message)
    return false
  }

  /// `RequestPipeline` has counted a long request against its connection's memory already.
  private func hold(_ message: UnsafeRawBufferPointer) { if held == nil { held = Bytes(message) } }

  func leaveQueue() {
    guard isQueued, let message = held else { return }
    lane.dequeued(self)
    call?.annotate("etcd.proxy.queued_seconds", time: gate.loop.clock - since)
    if message.withUnsafeBytes(start) { passOn() }
  }

  private func passOn() { if let call { held.take()?.withUnsafeBytes(call.passOn) } }

  /// Returns as `begin` does.
  private func start(_ message: UnsafeRawBufferPointer) -> Bool {
    (phase, since) = (.checking, gate.loop.clock)
    occupiedBytes = lane.budget.start(costBytes: demand.costBytes, requestBytes: requestBytes, at: since)
    let (worst, keys) = (demand.footprint?.growth(), tenant.keys)
    if demand.special == .compaction, let call {
      phase = .running
      gate.compact(message, for: user, call)
    } else if demand.special == .status
      ? keys.quota.usage != nil : worst.map({ keys.quota.easilyFits($0) }) ?? true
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
      exact = demand.footprint?.growth(valueSizes: sizes) ?? Amount()
    } catch { return fail(error) }
    let quota = tenant.keys.quota
    guard let usage = quota.usage else { return fail(TenantKeys.notMeasured) }
    guard let resource = quota.exceeded(by: exact, withUnmeasured: true) else {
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

  private func run(growingBy amount: Amount?) {
    (phase, growth) = (.running, amount)
    if let amount { tenant.keys.quota.admit(amount) }
    if waitsForEvents { releaseLane() }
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

  // MARK: The end

  /// Call it every second.
  func tick(at now: Instant) {
    if isQueued, now - since > Limits.Tenants.queueTime { return fail(tenant.refuseForOverload()) }
    guard phase == .running, now - since > Limits.Tenants.occupiedTime else { return }
    releaseLane()
    // The key of a waiting lock is in the measurements by now.
    if waitsForEvents { releaseQuota() }
  }

  /// Ends the call unless it is about to end by itself.
  func interrupt(_ status: RPCStatus) { if phase != .running || waitsForEvents { fail(status) } }

  func fail(_ status: RPCStatus) {
    call?.server.fail(status, isUnsent: phase != .running && status.code == .unavailable)
  }

  private func releaseLane() {
    guard occupiedBytes > 0 else { return }
    lane.budget.release(exchange(&occupiedBytes, with: 0))
    lane.wake()
  }

  private func releaseQuota() { if let growth = growth.take() { tenant.keys.quota.end(growth) } }

  func ended() {
    guard let call = call.take() else { return }
    if phase == .queued { lane.dequeued(self) }
    if phase == .checking || phase == .running && demand.lane == .writes && call.wasRejected {
      lane.budget.refund(requestBytes: requestBytes)
    }
    if phase == .running, !waitsForEvents {
      let (now, replyBytes) = (gate.loop.clock, call.replyBytes)
      tenant.counters.costBytes += demand.costBytes + replyBytes
      lane.budget.charge(
        costBytes: demand.costBytes, replyBytes: replyBytes, took: now - since,
        shareBytes: tenant.shareBytes(at: now), at: now)
    }
    releaseLane()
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

  private static let rejections: [StatusCode] = [.invalidArgument, .permissionDenied, .resourceExhausted]
}
