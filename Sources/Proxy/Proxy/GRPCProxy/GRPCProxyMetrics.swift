import EtcdDownstream
import EtcdTelemetry
import EtcdUpstream
import EtcdWire

extension GRPCProxy {
  func appendMetrics(to text: inout MetricsText, calls: [(method: EtcdWire.Method, count: UInt64)]) {
    appendOriginal(to: &text)
    text.gauge(
      "etcd_grpc_proxy_watchers", "Number of client watches, plus internal watches on cached ranges.",
      watches.table.watcherCount)
    text.gauge(
      "etcd_grpc_proxy_member_watches", "Number of upstream watches after coalescing.", watches.table.groupCount
    )
    text.counter(
      "etcd_grpc_proxy_keepalives_coalescing_total",
      "Total number of lease renewals answered without contacting a member.",
      sharedKeepAlives)
    if let leasing = leasing?.table { append(leasing, to: &text) }
    mirror?.appendMetrics(to: &text)
    text.begin(
      "etcd_grpc_proxy_member_connected", .gauge, "1 if the proxy is connected to the endpoint, 0 otherwise.")
    for pool in members.pools {
      text.sample("endpoint=\(MetricsText.quoted(pool.label))", members.isConnected(pool.id) ? 1 : UInt64(0))
    }
    text.begin("etcd_grpc_proxy_calls_total", .counter, "Total number of RPCs received, by service and method.")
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
      "etcd_grpc_proxy_leasing_session", "1 if the proxy has a leasing session and can own keys, 0 otherwise.",
      leasing.session != 0 ? 1 : 0)
    text.gauge(
      "etcd_grpc_proxy_leasing_keys", "Number of keys that this proxy owns through leasing.", leasing.count)
    text.counter(
      "etcd_grpc_proxy_leasing_hits_total",
      "Total number of reads of owned keys served without contacting a member.", leasing.hits
    )
    text.counter(
      "etcd_grpc_proxy_leasing_revoked_total",
      "Total number of keys whose ownership this proxy was asked to release.",
      leasing.revoked)
  }
}
