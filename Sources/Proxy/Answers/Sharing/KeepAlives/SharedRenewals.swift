import EtcdBase
import EtcdDownstream
import EtcdForwarding
import EtcdTelemetry
import EtcdWire

/// Answers the keep-alive streams of anonymous clients.
package final class SharedRenewals: AnswerSource {
  /// The second one has the streams that require a leader.
  private let hubs: [KeepAliveHub]

  package init(_ link: ClusterLink) { hubs = [false, true].map { KeepAliveHub(link, requiresLeader: $0) } }

  package var traceName: String? { "shared_renewal" }

  package func serve(_ call: ProxyCall, _ message: ByteSpan) -> Bool {
    guard call.head.isAnonymous else { return false }
    call.answer = DownstreamKeepAlive(call, hubs[call.head.requiresLeader ? 1 : 0])
    return true
  }

  package func dropState(_ reason: StateLoss) { for hub in hubs { hub.invalidate() } }

  package func drain(_ done: @escaping () -> Void) {
    for hub in hubs { hub.endAll(.stopped) }
    done()
  }

  /// A member got connected, or the members have changed.
  package func memberConnected() {
    for hub in hubs {
      hub.invalidate()
      hub.leaveFormerMember()
    }
  }

  package func appendMetrics(to text: inout MetricsText) {
    text.counter(
      "etcd_grpc_proxy_keepalives_coalescing_total",
      "Total number of lease renewals answered without contacting a member.",
      hubs.reduce(0) { $0 + $1.sharedCount })
  }
}
