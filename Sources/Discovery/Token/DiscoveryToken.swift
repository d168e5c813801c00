import EtcdBase
import EtcdSettings

/// Creates tokens. A token is a directory of the v2 API in which the members of a new cluster register.
package enum DiscoveryToken {
  /// The key that holds the size of a token's cluster, below `/v2/keys`.
  package static func sizeKey(_ token: String) -> String { "/_etcd/registry/\(token)/_config/size" }

  /// The token that a registration key belongs to. Nil if `key` registers no member.
  package static func ofRegistration(_ key: String) -> String? {
    let parts = key.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 5, parts[0].isEmpty, parts[1] == "_etcd", parts[2] == "registry",
      !["", ".", "..", "_config"].contains(parts[4])
    else { return nil }
    return String(parts[3])
  }

  /// Creates the token at the first endpoint that accepts it. Returns the URL for `--discovery`. Blocks.
  ///
  /// - Parameter token: 32 random hex digits.
  package static func make(_ token: String, size: Int, endpoints: [String]) throws(DiscoveryFailure) -> String {
    let fetch = try CurlFetch(proxy: "")
    var reasons: [String] = []
    for given in endpoints {
      // Members need only the token, so the discovery URL must not carry the password with which it was created.
      let endpoint: String = withoutUser(given)
      let request = FetchRequest(
        method: "PUT", url: "\(given)/v2/keys\(sizeKey(token))?prevExist=false", body: "value=\(size)",
        timeout: Limits.Discovery.requestTimeout)
      switch fetch.send(request).reply(of: endpoint) {
      case .node: return "\(endpoint)/v2/keys/_etcd/registry/\(token)"
      case .unavailable(let reason): reasons.append(reason)
      case .error(_, let text): throw .refused("\(endpoint) refuses the token: \(text)")
      case .empty: throw .badEndpoint("\(endpoint): an empty answer")
      case .foreign(let text):
        throw .badEndpoint("\(endpoint): \(text); it must serve the v2 API, etcd 3.4 of Go with --enable-v2")
      }
    }
    throw .refused("no endpoint accepted the token: \(reasons.joined(separator: "; "))")
  }

  private static func withoutUser(_ url: String) -> String {
    guard let start = url.firstRange(of: "://")?.upperBound,
      let end = url[start...].prefix(while: { $0 != "/" }).lastIndex(of: "@")
    else { return url }
    return String(url[..<start] + url[end...].dropFirst())
  }
}
