import EtcdBase
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdPolicy
import EtcdServices
import EtcdWire

/// Applies `max-watches` and the tenant's compaction revision to one watch stream.
///
/// Clients match the `created` responses to their requests by order, and the stream's source assigns the watch IDs. A request that must
/// fail is therefore not answered here. It is changed into one that delivers no events, and the source's response is corrected.
final class TenantWatches {
  private enum Plan {
    case watch
    /// The source gets an empty range, which it refuses.
    case refuse(reason: String)
    /// The source gets a start revision that is never reached, and then a cancellation.
    case cancel(compactedRevision: Int64)
  }

  /// Nil once it has ended.
  private var call: ProxyCall?
  private let tenant: Tenant
  private let usage: UsageMonitor
  private let loop: EventLoop
  /// For the requests without a `created` response yet.
  private var plans: ArraySlice<Plan> = []
  /// By watch ID.
  private var open: [Int64: Plan] = [:]
  /// This stream's part of the tenant's watches.
  private var count: Int = 0

  init(_ call: ProxyCall, _ tenant: Tenant, _ usage: UsageMonitor, _ loop: EventLoop) {
    (self.call, self.tenant, self.usage, self.loop) = (call, tenant, usage, loop)
    call.addRewriting(Rewriting(request: rewrite(request:), reply: rewrite(response:)))
  }

  func ended() {
    (call, plans, open) = (nil, [], [:])
    remove(count)
  }

  private func remove(_ number: Int) {
    count -= number
    tenant.removeWatches(number)
    assert(count >= 0 && tenant.watchCount >= count)
  }

  private func rewrite(request message: ByteSpan) throws(RPCStatus) -> Bytes {
    guard call != nil, case .createRequest(var create)? = try message.decoded(WatchRequest.self).requestUnion
    else { return Bytes(message) }
    guard plans.count < Limits.GRPCProxy.watchesPerStream else { throw .tooManyRequests }
    plans.append(plan(&create))
    return WatchRequest(requestUnion: .createRequest(create)).encoded()
  }

  private func plan(_ create: inout WatchCreateRequest) -> Plan {
    do throws(RPCStatus) { try tenant.addWatch() } catch {
      create.rangeEnd = create.key
      return .refuse(reason: error.message)
    }
    count += 1
    guard create.startRevision > 0, create.startRevision < tenant.keys.compactedRevision else { return .watch }
    (create.startRevision, create.progressNotify) = (.max / 2, false)
    return .cancel(compactedRevision: max(tenant.keys.compactedRevision, usage.revisions.compacted))
  }

  private func rewrite(response message: ByteSpan) throws(RPCStatus) -> Bytes {
    guard !Self.hasEvents(message) else { return Bytes(message) }
    var response = try message.decoded(WatchResponse.self)
    if response.created, let plan = plans.popFirst() {
      created(&response, plan)
    } else if response.canceled, let plan = open.removeValue(forKey: response.watchID) {
      remove(1)
      if case .cancel(let revision) = plan { response.compactRevision = revision }
    }
    return response.encoded()
  }

  private func created(_ response: inout WatchResponse, _ plan: Plan) {
    if case .refuse(let reason) = plan { return response.cancelReason = reason }
    if response.canceled { return remove(1) }
    open[response.watchID] = plan
    guard case .cancel(let revision) = plan else { return }
    let end = WatchResponse(
      header: response.header, watchID: response.watchID, canceled: true, compactRevision: revision)
    loop.post { self.cancel(end) }
  }

  private func cancel(_ end: WatchResponse) {
    guard let call, case .cancel? = open[end.watchID] else { return }
    // A client of the JSON API has closed its side of the stream, so the source takes no further request.
    if call.exchange.didReceiveAll { return call.server.send(end) }
    let request = WatchRequest(requestUnion: .cancelRequest(WatchCancelRequest(watchID: end.watchID))).encoded()
    do throws(RPCStatus) {
      try request.withSpan { bytes throws(RPCStatus) in try call.rewriteKeys(bytes) }
    } catch { call.server.fail(error) }
  }

  /// Such a response neither creates nor cancels a watch, and need not be decoded.
  private static func hasEvents(_ response: ByteSpan) -> Bool {
    let eventsField: UInt32 = 11
    var reader = WireReader(response)
    while reader.remaining > 0, let tag = try? reader.tag() {
      if tag >> 3 == eventsField { return true }
      guard (try? reader.skip(tag)) != nil else { break }
    }
    return false
  }
}
