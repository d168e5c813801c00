import EtcdBase
import EtcdHTTP
import EtcdStateMachine
import EtcdTransport

/// What `/version` of a peer port tells.
package struct PeerVersion {
  package var server: SemanticVersion
  /// The earliest cluster version that the member can be held at. Only members of ours tell one.
  package var earliestHeld: SemanticVersion?

  package var isOurs: Bool { earliestHeld != nil }

  /// Tells other members of ours what `earliestHeld` is. Go members ignore it.
  package static let header: HeaderList = ["x-earliest-cluster-version": ClusterVersionPolicy.earliestHeld.text]

  fileprivate init?(_ result: PeerTransport.Reply) {
    guard case .success(let reply) = result, reply.status == 200,
      let json = try? JSONValue(parsing: reply.body),
      let server = json["etcdserver"]?.string.flatMap({ SemanticVersion($0) })
    else { return nil }
    self.server = server
    earliestHeld = reply.headers["x-earliest-cluster-version"].flatMap { SemanticVersion($0) }
  }
}

extension PeerTransport {
  /// Calls `done` once with the versions of the other members. Those that gave no usable reply are missing.
  /// As etcd 3.5: etcdserver/cluster_util.go, getVersions.
  package func fetchVersions(_ done: @escaping ([MemberID: PeerVersion]) -> Void) {
    var found: [MemberID: PeerVersion] = [:]
    fetchFromOthers(
      PeerPage("/version", timeout: .seconds(2)), each: { found[$0.id] = PeerVersion($1) },
      done: { done(found) })
  }
}
