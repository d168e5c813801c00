import EtcdBase
import EtcdDownstream
import EtcdProxyHistory
import EtcdTelemetry
import EtcdUpstream

extension TCPGateway {
  package func appendMetrics(to text: inout MetricsText) {
    text.gauge("etcd_gateway_connections", "Number of open client connections.", connectionCount)
    text.counter(
      "etcd_gateway_accepted_connections_total", "Total number of client connections accepted.", counts.accepted
    )
    text.counter(
      "etcd_gateway_refused_connections_total",
      "Total number of connections closed because no endpoint was active.",
      counts.refused)
    text.begin("etcd_gateway_bytes_total", .counter, "Total number of bytes forwarded, by direction.")
    text.sample("direction=\"to_member\"", UInt64(bytesUpstream))
    text.sample("direction=\"to_client\"", UInt64(bytesDownstream))
    let endpoints = members.endpoints.map { (MetricsText.quoted($0.pool.url.authority), $0.record) }
    text.begin(
      "etcd_gateway_endpoint_active", .gauge, "1 if the endpoint is eligible for new connections, 0 otherwise.")
    for (name, record) in endpoints { text.sample("endpoint=\(name)", record.isAvailable ? 1 : UInt64(0)) }
    text.begin(
      "etcd_gateway_dial_failures_total", .counter, "Failed attempts to connect to an endpoint.")
    for (name, record) in endpoints { text.sample("endpoint=\(name)", record.failureCount) }
    members.history.choice.appendMetrics(to: &text)
  }
}
