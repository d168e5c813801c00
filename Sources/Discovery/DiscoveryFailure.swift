import EtcdBase
import EtcdSettings

/// Why discovery failed. The texts are those of etcd 3.4, with details in brackets added.
/// As etcd 3.4: etcdserver/api/v2discovery/discovery.go.
package enum DiscoveryFailure: Error, Hashable, Sendable, CustomStringConvertible {
  case invalidURL(String)
  /// A registration under a token in v3 keys holds no peer URLs.
  case invalidPeerURL(String)
  case badSize(String)
  /// There is no key with the cluster's size.
  case noSize(String)
  /// This member's id is registered, but its data directory is empty.
  case duplicateID
  case duplicateName
  /// As many other members as the cluster's size are registered.
  case full
  /// The URL does not lead to a discovery service.
  case badEndpoint(String)
  /// HTTP status 401 from the service, or 407 from the proxy. The token can still be used.
  case unauthorized(status: Int)
  /// The service reported an error, or the registration failed.
  case refused(String)

  package var description: String {
    switch self {
    case .invalidURL(let detail): "discovery: invalid URL (\(detail))"
    case .invalidPeerURL(let detail): "discovery: invalid peer URL (\(detail))"
    case .noSize(let key):
      "discovery: size key not found (write the number of first members there: etcdctl put \(shellQuoted(key)) 3)"
    case .badSize(let value):
      "discovery: size key is bad (\(goQuoted(value)) is no number from 1 to \(Limits.Discovery.members))"
    case .duplicateID: "discovery: found duplicate id"
    case .duplicateName: "discovery: found duplicate name"
    case .full: "discovery: cluster is full"
    case .badEndpoint(let detail): "discovery: bad discovery endpoint (\(detail))"
    case .unauthorized(let status):
      "discovery: not authorized (status \(status); check the user and password in \(status == 407 ? "--discovery-proxy" : "--discovery"))"
    case .refused(let text): text
    }
  }
}
