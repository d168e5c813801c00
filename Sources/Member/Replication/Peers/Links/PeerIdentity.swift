import EtcdBase
import EtcdHTTP
import EtcdStateMachine

/// The headers by which members identify themselves to each other, and the checks of them.
/// As etcd 3.4: etcdserver/api/rafthttp/{http,util}.go.
package struct PeerIdentity {
  let id: MemberID
  let clusterID: ClusterID
  /// Own advertised peer URLs. A member that does not know this one yet sends its replies there.
  let urls: [EndpointURL]
  var role: MemberRole = .usual

  package static let version = SemanticVersion(etcdVersion) ?? .v37

  var headers: HeaderList {
    [
      "x-server-from": id.hex, "x-server-version": etcdVersion,
      "x-min-cluster-version": ClusterVersionPolicy.oldest.text,
      "x-etcd-cluster-id": clusterID.hex, "x-peerurls": urls.text, "x-protocol-level": Self.level,
      "x-member-role": role.description,
    ]
  }

  /// Of every other reply.
  var clusterHeader: HeaderList { ["x-etcd-cluster-id": clusterID.hex] }

  /// Of the reply that opens a stream.
  var streamHeaders: HeaderList {
    [
      "x-server-version": etcdVersion, "x-etcd-cluster-id": clusterID.hex, "x-protocol-level": Self.level,
      "x-member-role": role.description,
    ]
  }

  private static let level: String = String(ProtocolLevel.current.number)

  /// The release of the member that sent these headers.
  static func release(_ headers: HeaderList) -> MemberRelease? {
    MemberRelease(
      version: headers["x-server-version"], level: headers["x-protocol-level"], role: headers["x-member-role"])
  }

  /// Whether the sender of these headers runs a release of etcd-swift that is too old for a link.
  static func isUnsupported(_ headers: HeaderList) -> Bool { release(headers)?.level.isSupported == false }

  /// The reason to refuse a request, by its sender's version or cluster; nil to accept it.
  func refusal(_ headers: HeaderList) -> String? {
    let server = SemanticVersion(headers["x-server-version"] ?? "2.0.0")
    let oldest = SemanticVersion(headers["x-min-cluster-version"] ?? "2.0.0")
    // Go closes the connection if a version cannot be read. A reply with the reason does no harm.
    guard let server, let oldest, ClusterVersionPolicy.oldest <= server.clusterVersion,
      oldest.clusterVersion <= Self.version.clusterVersion
    else { return "incompatible version" }
    return isOfCluster(headers) ? nil : "cluster ID mismatch"
  }

  /// Whether a request or reply names this cluster, as all those of members do. A 403 or 410 without the name may come from a
  /// proxy or another program, and does not count.
  package func isOfCluster(_ headers: HeaderList) -> Bool { headers["x-etcd-cluster-id"] == clusterID.hex }

  /// Whether a member of this version offers the streams, as all do since 2.1.
  static func supportsStreams(_ version: String?) -> Bool {
    guard let version = SemanticVersion(version ?? "2.0.0") else { return false }
    return version >= SemanticVersion(major: 2, minor: 1)
  }
}
