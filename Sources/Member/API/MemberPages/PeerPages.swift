import EtcdBase
import EtcdEvent
import EtcdHTTP
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree
import EtcdWire

/// `/members` and `/raft/probing` of the peer port.
struct PeerPages {
  let membership: ClusterMembership
  let releases: ClusterReleases
  let loop: EventLoop

  func members(_ request: PageRequest) {
    request.exchange.respond(
      200, ["content-type": "application/json", "x-etcd-cluster-id": membership.clusterID.hex],
      body: MemberRecord.list(releases.members) + "\n".bytes)
  }

  /// The version that this member tells its peers. A Go leader ends a downgrade when all members tell its target. So this member tells the
  /// target once the cluster has reached it. It must not do so earlier: the Go leader would then refuse to lower the cluster version.
  var serverVersion: String {
    guard let target: SemanticVersion = membership.downgradeTarget, target >= .v35, target == membership.version
    else { return etcdVersion }
    return target.text
  }

  /// A Go member that is to join asks this. If the answer is true, it takes part only in a cluster of the version after its own. So
  /// it is false as soon as the cluster is down. As etcd 3.5: etcdserver/server.go, downgradeEnabledHandler.
  func downgradeEnabled(_ request: PageRequest, awaitReadIndex: (@escaping (RPCStatus?) -> Void) -> Void) {
    awaitReadIndex { failure in
      let exchange = request.exchange
      let cluster: HeaderList = ["x-etcd-cluster-id": membership.clusterID.hex]
      if let failure {
        return PlainText.reply(exchange, 500, "failed linearized read: \(failure.message)\n", cluster)
      }
      let isGoingDown = membership.downgradeTarget.map { $0 < membership.version ?? $0 } ?? false
      exchange.respond(
        200, ["content-type": "text/plain", "x-etcd-cluster-id": membership.clusterID.hex],
        body: "\(isGoingDown)".bytes)
    }
  }

  /// Other members measure round trips and clock differences with it. As etcd 3.4: xiang90/probing.
  func probing(_ request: PageRequest) {
    PlainText.page(request.exchange, "{\"OK\":true,\"Now\":\"\(V2Time.text(loop.wallNanoseconds))\"}\n")
  }
}
