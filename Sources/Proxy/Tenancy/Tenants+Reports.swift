import EtcdBase
import EtcdDownstream
import EtcdEvent
import EtcdForwarding
import EtcdHTTP
import EtcdServices
import EtcdTelemetry
import EtcdWire

// Usage and limits for `etcdctl tenant list`, the console and Prometheus.
extension Tenants {
  package static let path: Bytes = "/proxy/tenants".bytes

  /// An admin sees all tenants, and a tenant sees itself.
  package func sendList(_ exchange: Exchange, orLater handler: any ExchangeHandler) {
    guard exchange.method == .get else { return PlainText.methodNotAllowed(exchange, allow: "GET") }
    guard let caller = caller(token: exchange.headers.token, exchange, orLater: handler) else { return }
    do throws(RPCStatus) {
      let list = JSONValue([
        "revision": .integer(usage.revisions.current), "compactedRevision": .integer(usage.revisions.compacted),
        "problem": .string(usage.problem ?? ""), "tenants": .array(try visible(to: caller.get()).map(json)),
      ])
      exchange.respond(
        200, ["content-type": "application/json", "cache-control": "no-store"], body: list.serialized())
    } catch { ProxyReplies.message(exchange, error.code.httpStatus, error.message) }
  }

  private func visible(to caller: String?) throws(RPCStatus) -> [Tenant] {
    if let caller, admins.contains(Key(caller)) { return all }
    guard let user = caller.flatMap({ users[Key($0)] }) else { throw Self.refusal(of: caller) }
    return [user.tenant]
  }

  private func json(_ tenant: Tenant) -> JSONValue {
    let (entry, counters, used) = (tenant.entry, tenant.counters, tenant.keys.quota.usage ?? Amount())
    return JSONValue([
      "name": .string(entry.name), "prefix": .string(String(utf8: entry.prefix)),
      "sameKeysAs": .string(entry.sameKeysAs ?? ""),
      "isReadOnly": .bool(entry.isReadOnly), "users": JSONValue(strings: entry.users),
      "isMeasured": .bool(tenant.keys.quota.isCurrent(at: loop.now)),
      "bytes": .integer(used.bytes), "maxBytes": .integer(entry.quota.bytes),
      "keys": .integer(used.keys), "maxKeys": .integer(entry.quota.keys),
      "leases": .integer(used.leases), "maxLeases": .integer(entry.quota.leases),
      "watches": .integer(tenant.watchCount), "maxWatches": .integer(entry.maxWatches),
      "writeBytesPerSecond": .integer(entry.writeBytesPerSecond),
      "compactedRevision": .integer(tenant.keys.compactedRevision), "queued": .integer(tenant.queuedCount),
      "requests": .integer(counters.requests), "delayed": .integer(counters.delayed),
      "rejected": .integer(counters.overQuota + counters.overloaded),
    ])
  }

  // MARK: Metrics

  /// The metrics name all tenants, so a tenant's certificate may not read them.
  package func hidesMetrics(from exchange: Exchange) -> Bool {
    guard let name = exchange.connection?.certificateName else { return false }
    return users[Key(name)] != nil && !admins.contains(Key(name))
  }

  package func appendMetrics(to text: inout MetricsText) {
    let labels = all.map { "tenant=" + MetricsText.quoted($0.entry.name) }
    func samples(_ label: String = "", _ value: (Tenant) -> Int?) {
      for (tenant, own) in zip(all, labels) {
        if let value = value(tenant) { text.sample(own + label, UInt64(clamping: value)) }
      }
    }
    // Shared keys are reported once, for the tenant that has the prefix.
    func resources(_ amount: (Quota) -> Amount?, watches: (Tenant) -> Int, atLeast least: Int) {
      func shown(_ value: Int?) -> Int? { value ?? 0 >= least ? value : nil }
      for resource in Amount.Resource.allCases {
        samples(",resource=\"\(resource.rawValue)\"") {
          $0.entry.sameKeysAs == nil ? shown(amount($0.keys.quota)?[resource]) : nil
        }
      }
      samples(",resource=\"watches\"") { shown(watches($0)) }
    }
    text.begin(
      "etcd_proxy_tenant_usage", .gauge,
      "Bytes, keys and leases of a tenant in the cluster, and its watches on this proxy.")
    resources(\.usage, watches: \.watchCount, atLeast: 0)
    text.begin("etcd_proxy_tenant_limit", .gauge, "Quota of a tenant, by resource. Absent if there is none.")
    resources({ $0.limit }, watches: \.entry.maxWatches, atLeast: 1)
    text.begin(
      "etcd_proxy_tenant_compacted_revision", .gauge, "Revision up to which a tenant has compacted its history."
    )
    samples { Int($0.keys.compactedRevision) }
    text.begin(
      "etcd_proxy_tenant_queued_requests", .gauge,
      "Number of requests that wait for a tenant's share or write rate.")
    samples { $0.queuedCount }
    text.begin("etcd_proxy_tenant_requests_total", .counter, "Total number of requests of a tenant.")
    samples { $0.counters.requests }
    text.begin(
      "etcd_proxy_tenant_cost_bytes_total", .counter,
      "Total cost of a tenant's requests: their bytes, those of the responses, and a fixed part.")
    samples { $0.counters.costBytes }
    text.begin(
      "etcd_proxy_tenant_delayed_total", .counter, "Total number of requests of a tenant that were queued.")
    samples { $0.counters.delayed }
    text.begin(
      "etcd_proxy_tenant_rejected_total", .counter,
      "Total number of requests of a tenant that were rejected, by reason.")
    samples(",reason=\"quota\"") { $0.counters.overQuota }
    samples(",reason=\"overload\"") { $0.counters.overloaded }
    text.gauge(
      "etcd_proxy_tenant_usage_current", "1 if the members have recently measured all tenants, 0 otherwise.",
      usage.isCurrent ? 1 : 0)
    text.counter(
      "etcd_proxy_unknown_callers_total",
      "Total number of requests rejected because the caller belongs to no tenant.", unknownCallers)
  }
}
