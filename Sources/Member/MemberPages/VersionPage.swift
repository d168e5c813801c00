import Base
import HTTP
import StateMachine
import Telemetry

/// `/version`: the versions of this server and of the cluster. As etcd 3.4: etcdserver/api/etcdhttp/base.go.
struct VersionPage {
  let membership: ClusterMembership
  /// More headers of the reply.
  var headers = HeaderList()

  func handle(_ request: PageRequest) {
    let cluster = membership.version?.text ?? "not_decided"
    let body = "{\"etcdserver\":\"\(etcdVersion)\",\"etcdcluster\":\"\(cluster)\"}"
    var headers = headers
    headers.add("content-type", "application/json")
    request.exchange.respond(200, headers, body: body.bytes)
  }
}
