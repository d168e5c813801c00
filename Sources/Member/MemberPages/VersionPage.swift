import API
import Base
import Config
import Event
import HTTP
import Interfaces
import Monitoring
import Peers
import Raft
import Replica
import StateMachine
import Storage
import Telemetry
import Transport
import Wire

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
