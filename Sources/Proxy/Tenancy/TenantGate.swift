import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdUpstream
import EtcdWire

/// The first source for every call of a tenant. It delays or refuses calls as the tenant's limits require, and answers compactions.
final class TenantGate: AnswerSource {
  let loop: EventLoop
  let usage: UsageMonitor
  let scheduler: Scheduler
  /// Open calls, in no order.
  private var calls: [TenantCall] = []

  init(_ loop: EventLoop, _ usage: UsageMonitor) {
    (self.loop, self.usage, scheduler) = (loop, usage, Scheduler(loop))
  }

  var admitsCalls: Bool { true }

  func serve(_ call: ProxyCall, _ message: ByteSpan) throws(RPCStatus) -> Bool {
    // Admission lets only the calls that need no tenant pass without one.
    guard let user = call.head.tenantUser.map({ downcast($0, to: TenantUser.self) }) else { return false }
    if user.isOutdated { throw Self.tenantChanged }
    user.tenant.counters.requests += 1
    call.annotate("etcd.proxy.tenant", user.tenant.entry.name)
    let demand = try Demand(call, message)
    if demand.revision < user.tenant.keys.compactedRevision { throw .compacted }
    let tracked = TenantCall(call, user, demand, requestBytes: message.count, self)
    calls.add(tracked)
    call.onEnd = { [self, earlier = call.onEnd] in
      calls.remove(tracked)
      tracked.ended()
      earlier?()
    }
    return try !tracked.begin(message)
  }

  func compact(_ message: ByteSpan, for user: TenantUser, _ call: ProxyCall) {
    let (keys, server) = (user.tenant.keys, call.server)
    let revision: Int64
    do throws(RPCStatus) { revision = try message.decoded(CompactionRequest.self).revision } catch {
      return server.fail(error)
    }
    let hasToken: Bool = call.head.token?.isEmpty == false
    let certificateID: String? = hasToken ? nil : ForwardedUser(holderOf: call.exchange)?.certificateID
    usage.ledger.compact(
      keys.prefix, to: revision, user: user.name, certificateID: certificateID,
      among: usage.keySpaces.map(\.prefix)
    ) {
      switch $0 {
      case .failure(let status): server.fail(status)
      case .success(let header):
        keys.compacted(to: revision)
        server.reply(CompactionResponse(header: header))
      }
    }
  }

  func tick(at now: Instant) {
    scheduler.tick()
    for call in calls { call.tick(at: now) }
  }

  /// Their clients reconnect, and are identified again.
  func endOutdatedCalls() {
    for call in calls where call.user.isOutdated { call.interrupt(Self.tenantChanged) }
  }

  private static let tenantChanged: RPCStatus = RPCStatus(
    .unavailable, "etcdproxy: the caller's tenant was changed or removed")
}
