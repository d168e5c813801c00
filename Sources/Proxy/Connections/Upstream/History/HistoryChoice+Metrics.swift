import EtcdBase
import EtcdProxyHistory
import EtcdTelemetry

extension HistoryChoice {
  /// The same for the two proxies and the TCP gateway.
  package func appendMetrics(to text: inout MetricsText) {
    text.begin(
      "etcd_proxy_history_info", .gauge, "The cluster ID and the history that the proxy serves. Always 1.")
    if let followed {
      let cluster: String = followed.cluster.map { String($0, radix: 16) } ?? ""
      text.sample("cluster=\"\(cluster)\",history=\"\(followed.history?.name ?? "")\"", UInt64(1))
    }
    text.begin(
      "etcd_proxy_history_refused_endpoints", .gauge,
      "Number of reachable endpoints that belong to another cluster or history.")
    text.sample(UInt64(refusedCount))
    text.begin(
      "etcd_proxy_history_undecided", .gauge,
      "1 if requests are rejected because only members of other histories are reachable, 0 otherwise.")
    text.sample(UInt64(problem == nil ? 0 : 1))
    text.begin(
      "etcd_proxy_history_provisional", .gauge,
      "1 if only a minority of the endpoints has reported the history that the proxy serves, 0 otherwise."
    )
    text.sample(UInt64(isProvisional ? 1 : 0))
  }
}
