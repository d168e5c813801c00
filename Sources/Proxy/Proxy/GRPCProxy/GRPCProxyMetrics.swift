import Telemetry
import Upstream
import Wire

extension GRPCProxy {
  func appendMetrics(to text: inout MetricsText, calls: [(method: Wire.Method, count: UInt64)]) {
    appendOriginal(to: &text)
    text.begin("etcd_grpc_proxy_watchers", .gauge, "Watches of clients, and of ranges whose replies are kept.")
    text.sample(UInt64(watches.table.watcherCount))
    text.begin("etcd_grpc_proxy_member_watches", .gauge, "Watches at members that they share.")
    text.sample(UInt64(watches.table.groupCount))
    text.begin(
      "etcd_grpc_proxy_keepalives_coalescing_total", .counter,
      "Lease renewals that the proxy answered without a member.")
    text.sample(sharedKeepAlives)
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
    text.begin("etcd_grpc_proxy_cache_hits_total", .gauge, "Total number of cache hits")
    text.sample(cache.hits)
    text.begin("etcd_grpc_proxy_cache_keys_total", .gauge, "Total number of keys/ranges cached")
    text.sample(UInt64(cache.count))
    text.begin("etcd_grpc_proxy_cache_misses_total", .gauge, "Total number of cache misses")
    text.sample(cache.misses)
    text.begin("etcd_grpc_proxy_events_coalescing_total", .counter, "Total number of events coalescing")
    text.sample(watches.coalescedEvents)
    text.begin(
      "etcd_grpc_proxy_watchers_coalescing_total", .gauge, "Total number of current watchers coalescing")
    text.sample(UInt64(max(0, watches.table.watcherCount - watches.table.groupCount)))
  }

  private func append(_ leasing: LeasingTable, to text: inout MetricsText) {
    text.begin(
      "etcd_grpc_proxy_leasing_session", .gauge, "Whether keys may be owned. 1 is yes, 0 is no.")
    text.sample(leasing.session != 0 ? 1 : UInt64(0))
    text.begin("etcd_grpc_proxy_leasing_keys", .gauge, "Keys that this proxy owns.")
    text.sample(UInt64(leasing.count))
    text.begin(
      "etcd_grpc_proxy_leasing_hits_total", .counter, "Reads answered without a member, from what is owned.")
    text.sample(leasing.hits)
    text.begin(
      "etcd_grpc_proxy_leasing_revoked_total", .counter, "Keys that others asked this proxy to give back.")
    text.sample(leasing.revoked)
  }
}
