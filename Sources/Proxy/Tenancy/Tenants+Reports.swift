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

  /// Answers `/proxy/tenants`, and refuses the HTTP endpoints that the caller may not use. Returns false if the request may continue.
  ///
  /// - Parameter showsAllClients: the request is for metrics or a profile.
  package func serve(_ exchange: Exchange, showsAllClients: Bool, orLater handler: any ExchangeHandler) -> Bool
  {
    // Without client certificates, nothing tells a tenant from Prometheus.
    let hasCertificates: Bool =
      hasOptionalCertificates
      ? exchange.connection?.isSecure == true : exchange.connection?.certificateName != nil
    if showsAllClients ? !hasCertificates : Self.isPublic(exchange) { return false }
    guard let answer = callerOfPage(exchange, orLater: handler) else { return true }
    do throws(RPCStatus) {
      let caller = try answer.get()
      let isAdmin = caller.map { admins.contains(Key($0)) } ?? false
      if showsAllClients, !isAdmin { throw Self.adminsOnly }
      guard let visible = isAdmin ? all : caller.flatMap({ users[Key($0)] }).map({ [$0.tenant] }) else {
        throw Self.refusal(of: caller)
      }
      guard exchange.isPage(Self.path) else { return false }
      sendList(of: visible, exchange)
    } catch { ProxyReplies.message(exchange, error.code.httpStatus, error.message) }
    return true
  }

  /// Health checks, and what the console needs before its user has authenticated.
  private static func isPublic(_ exchange: Exchange) -> Bool {
    let path = exchange.path
    return ["/", "/version", History.path, "/health", "/proxy/health"].contains(path)
      || ["/livez", "/readyz", "/console/"].contains(where: path.hasPrefix)
  }

  private static let adminsOnly: RPCStatus = RPCStatus(
    .permissionDenied,
    "etcdproxy: this endpoint concerns all tenants; use the metrics port, or a user in the tenants file's admins"
  )

  private func sendList(of tenants: [Tenant], _ exchange: Exchange) {
    guard exchange.method == .get else { return PlainText.methodNotAllowed(exchange, allow: "GET") }
    let list = JSONValue([
      "revision": .integer(usage.revisions.current), "compactedRevision": .integer(usage.revisions.compacted),
      "problem": .string(usage.problem?.message ?? ""), "tenants": .array(tenants.map(json)),
    ])
    exchange.respond(
      200, ["content-type": "application/json", "cache-control": "no-store"], body: list.serialized())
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
      "etcd_proxy_tenant_budget_bytes", "Cost that all tenants together may have in progress.",
      gate.scheduler.budget.limitBytes)
    text.gauge(
      "etcd_proxy_tenant_usage_current", "1 if the members have recently measured all tenants, 0 otherwise.",
      usage.isCurrent ? 1 : 0)
    text.counter(
      "etcd_proxy_unknown_callers_total",
      "Total number of requests rejected because the caller belongs to no tenant.", unknownCallers)
  }
}
