import Base
import HTTP
import StateMachine
import Transport
import Wire

/// Asks the other members for their versions. As etcd 3.5: etcdserver/cluster_util.go, getVersions.
final class MemberVersions {
  struct Version {
    var server: SemanticVersion
    /// The earliest cluster version that the member can be held at. Only members of ours tell one.
    var earliestHeld: SemanticVersion?
  }

  /// Tells other members of ours what `Version.earliestHeld` is. Go members ignore it.
  static let header: HeaderList = ["x-earliest-cluster-version": ClusterVersionPolicy.earliestHeld.text]

  private let membership: ClusterMembership
  private let network: PeerNetwork
  private var fetches: [PeerFetch] = []

  init(_ membership: ClusterMembership, _ network: PeerNetwork) {
    self.membership = membership
    self.network = network
  }

  /// Calls `done` once with the versions of the other members. Those that gave no usable reply are missing.
  func fetch(except own: MemberID, _ done: @escaping ([MemberID: Version]) -> Void) {
    let others = membership.members.filter { $0.id != own }
    var found: [MemberID: Version] = [:]
    var pending = others.count
    fetches = []
    for other in others {
      guard let url = network.transport.url(of: other.id) else {
        pending -= 1
        continue
      }
      let request = Request("GET", "/version", authority: url.authority, scheme: url.scheme.rawValue)
      fetches.append(
        PeerFetch(network.transport.dialer, url, request, timeout: .seconds(2), isRepeatable: true) { result in
          found[other.id] = Self.version(result)
          pending -= 1
          if pending == 0 { done(found) }
        })
    }
    if pending == 0 { done(found) }
  }

  private static func version(_ result: Result<PeerFetch.Reply, PeerFetchFailure>) -> Version? {
    guard case .success(let reply) = result, reply.status == 200,
      let json = try? JSONValue(parsing: reply.body),
      let server = json["etcdserver"]?.string.flatMap({ SemanticVersion($0) })
    else { return nil }
    return Version(
      server: server, earliestHeld: reply.headers["x-earliest-cluster-version"].flatMap { SemanticVersion($0) })
  }
}
