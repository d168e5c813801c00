import Downstream
import Telemetry
import Upstream
import Wire

extension GRPCProxy {
  func appendMetrics(to text: inout MetricsText, calls: [(method: Wire.Method, count: UInt64)]) {
    appendOriginal(to: &text)
    text.gauge(
      "etcd_grpc_proxy_watchers", "Watches of clients, and of ranges whose replies are kept.",
      watches.table.watcherCount)
    text.gauge(
      "etcd_grpc_proxy_member_watches", "Watches at members that they share.", watches.table.groupCount)
    text.counter(
      "etcd_grpc_proxy_keepalives_coalescing_total", "Lease renewals that the proxy answered without a member.",
      sharedKeepAlives)
    if let leasing = leasing?.table { append(leasing, to: &text) }
    mirror?.appendMetrics(to: &text)
    text.begin(
      "etcd_grpc_proxy_member_connected", .gauge, "Whether an endpoint is connected. 1 is yes, 0 is no.")
    for pool in members.pools {
      text.sample("endpoint=\(MetricsText.quoted(pool.label))", members.isConnected(pool.id) ? 1 : UInt64(0))
    }
    text.begin("etcd_grpc_proxy_calls_total", .counter, "Calls received, by service and method.")
    for (method, count) in calls {
      text.sample("grpc_service=\"\(method.service)\",grpc_method=\"\(method.name)\"", count)
    }
  }

  /// As etcd 3.4: proxy/grpcproxy/metrics.go.
  private func appendOriginal(to text: inout MetricsText) {
    text.gauge("etcd_grpc_proxy_cache_hits_total", "Total number of cache hits", cache.hits)
    text.gauge("etcd_grpc_proxy_cache_keys_total", "Total number of keys/ranges cached", cache.count)
    text.gauge("etcd_grpc_proxy_cache_misses_total", "Total number of cache misses", cache.misses)
    text.counter(
      "etcd_grpc_proxy_events_coalescing_total", "Total number of events coalescing", watches.coalescedEvents)
    text.gauge(
      "etcd_grpc_proxy_watchers_coalescing_total", "Total number of current watchers coalescing",
      watches.table.watcherCount - watches.table.groupCount)
  }

  private func append(_ leasing: LeasingTable, to text: inout MetricsText) {
    text.gauge(
      "etcd_grpc_proxy_leasing_session", "Whether keys may be owned. 1 is yes, 0 is no.",
      leasing.session != 0 ? 1 : 0)
    text.gauge("etcd_grpc_proxy_leasing_keys", "Keys that this proxy owns.", leasing.count)
    text.counter(
      "etcd_grpc_proxy_leasing_hits_total", "Reads answered without a member, from what is owned.", leasing.hits
    )
    text.counter(
      "etcd_grpc_proxy_leasing_revoked_total", "Keys that others asked this proxy to give back.",
      leasing.revoked)
  }
}
