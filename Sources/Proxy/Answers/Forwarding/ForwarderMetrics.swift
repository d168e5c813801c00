import EtcdBase
import EtcdDownstream
import EtcdHTTP
import EtcdTelemetry
import EtcdUpstream

/// The counters of forwarded requests. Names as etcd 3.4: proxy/httpproxy/metrics.go.
struct ForwarderMetrics {
  /// From half a millisecond, doubling up to two seconds.
  private static let buckets = Buckets(start: 0.0005, factor: 2, count: 13)
  /// Labels by `Method.rawValue`. The client's own text would let it create labels without end.
  private static let methods: [StaticString] = [
    "GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS", "PATCH", "other",
  ]

  /// The raw value is the label.
  enum DropReason: String, CaseIterable {
    case zeroEndpoints = "zero_endpoints"
    case failedSendingRequest = "failed_sending_request"
    case failedGettingResponse = "failed_getting_response"
  }

  private struct MethodCounts {
    var requests: UInt64 = 0
    /// Replies with status 200, which would cost each request a hash in `handled`.
    var succeeded: UInt64 = 0
    /// By any other status.
    var handled: [Int: UInt64] = [:]
    var dropped: [DropReason: UInt64] = [:]
    var durations = Histogram(ForwarderMetrics.buckets)
  }
  private var byMethod = [MethodCounts](repeating: MethodCounts(), count: methods.count)

  mutating func received(_ method: Method) { byMethod[Int(method.rawValue)].requests += 1 }

  /// A reply's head has arrived. Statuses outside of HTTP's range count as 0.
  mutating func handled(_ method: Method, status: Int, took: TimeSpan) {
    let status = (100...599).contains(status) ? status : 0
    if status == 200 {
      byMethod[Int(method.rawValue)].succeeded += 1
    } else {
      byMethod[Int(method.rawValue)].handled[status, default: 0] += 1
    }
    byMethod[Int(method.rawValue)].durations.observe(took)
  }

  mutating func dropped(_ method: Method, _ reason: DropReason) {
    byMethod[Int(method.rawValue)].dropped[reason, default: 0] += 1
  }

  func append(to page: inout MetricsText, _ members: UpstreamMembers, clientCount: Int) {
    let labeled = zip(Self.methods, byMethod).map { ("method=\"\($0)\"", $1) }
    page.begin("etcd_proxy_requests_total", .counter, "Counter requests incoming by method.")
    for (label, of) in labeled where of.requests > 0 { page.sample(label, of.requests) }
    page.begin(
      "etcd_proxy_handled_total", .counter, "Counter of requests fully handled (by authoritative servers)")
    for (label, of) in labeled {
      if of.succeeded > 0 { page.sample("code=\"200\",\(label)", of.succeeded) }
      for (status, count) in of.handled.sorted(by: { $0.key < $1.key }) {
        page.sample("code=\"\(status)\",\(label)", count)
      }
    }
    page.begin("etcd_proxy_dropped_total", .counter, "Counter of requests dropped on the proxy.")
    for (label, of) in labeled {
      for why in DropReason.allCases {
        if let count = of.dropped[why] { page.sample("\(label),proxying_error=\"\(why.rawValue)\"", count) }
      }
    }
    page.begin(
      "etcd_proxy_handling_duration_seconds", .histogram,
      "Bucketed histogram of handling time of successful events (non-watches), by method (GET/PUT etc.).")
    for (label, of) in labeled where of.durations.count > 0 { page.samples(of.durations, labels: label) }

    page.begin("etcd_proxy_endpoints", .gauge, "Number of upstream endpoints, by state.")
    page.sample("state=\"known\"", UInt64(members.endpoints.count))
    page.sample("state=\"available\"", UInt64(members.available.count))
    page.sample(
      "state=\"healthy\"",
      UInt64(members.endpoints.count { $0.record.isAvailable && $0.record.state == .healthy }))
    page.gauge("etcd_proxy_client_connections", "Number of open client connections.", clientCount)
    page.gauge(
      "etcd_proxy_endpoint_connections", "Number of open upstream connections.", members.connectionCount)
    page.gauge(
      "etcd_proxy_requests_under_way", "Number of requests and streams in flight.", members.table.openRequests)
  }
}
