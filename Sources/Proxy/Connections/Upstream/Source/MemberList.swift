import EtcdBase
import EtcdEvent

/// An endpoint of a member, and what the proxy knows of it.
package struct MemberEndpoint: Equatable, Sendable {
  package let url: EndpointURL
  /// The member's name; empty if it is not known.
  package var name: String = ""
  /// The endpoint as the operator wrote it; nil for the text of the URL.
  package var label: String?
  /// Nil if the source of the endpoint does not tell it.
  package var role: EndpointRole?
  /// From an SRV record. The lowest priority with a healthy endpoint serves.
  var priority: UInt16 = 0
  var weight: UInt16 = 0
  /// Several addresses of one name are likely to be several members, so each is an endpoint of its own.
  package internal(set) var address: SocketAddress?
  /// DNS no longer lists the address, but it still has open requests.
  var isDropped: Bool = false
  /// The URLs that its member advertises, if the proxy uses this endpoint instead of them.
  var replacedURLs: [EndpointURL] = []
  /// All addresses of the host name at its last lookup.
  var resolved: Set<SocketAddress> = []

  package init(url: EndpointURL, name: String = "", label: String? = nil, role: EndpointRole? = nil) {
    (self.url, self.name, self.label, self.role) = (url, name, label, role)
  }

  func isSame(as other: MemberEndpoint) -> Bool { url == other.url && address == other.address }
}

/// A member's reply to `GET /members` on its peer port, as far as a proxy needs it.
/// As etcd 3.4: etcdserver/cluster_util.go, getClusterFromRemotePeers.
package struct MemberList: Equatable, Sendable {
  /// Sorted, without duplicates.
  package var clientURLs: [EndpointURL]
  package var peerURLs: [EndpointURL]
  package var clusterID: UInt64
  /// The members' names by their client URLs.
  package var names: [EndpointURL: String] = [:]
  package var roles: [EndpointURL: EndpointRole] = [:]
  /// The peer URLs of learners and witnesses.
  package var nonVoterPeers: Set<EndpointURL> = []
  /// The peer URLs of the members that advertise each client URL.
  var peersByClient: [EndpointURL: Set<EndpointURL>] = [:]
  /// The members that will advertise a client URL once they have started.
  var unpublishedCount: Int = 0
  /// The members advertise only client URLs with TLS.
  let requiresTLS: Bool

  /// - Parameters:
  ///   - clusterHeader: the value of `X-Etcd-Cluster-ID`.
  ///   - dialed: see `ClusterSource.dialed`.
  package init(body: Bytes, clusterHeader: String?, dialed: (EndpointURL) -> EndpointURL = { $0 })
    throws(ProxyFailure)
  {
    let json: JSONValue
    do throws(JSONError) { json = try JSONValue(parsing: body) } catch {
      throw ProxyFailure("the answer is no list of members: \(error)")
    }
    guard let members = json.array else { throw ProxyFailure("the answer is no list of members") }
    guard !members.isEmpty else { throw ProxyFailure("the list of members is empty") }
    guard let clusterHeader, let id = UInt64(clusterHeader, radix: 16) else {
      throw ProxyFailure("the answer has no X-Etcd-Cluster-ID that can be read")
    }
    clusterID = id
    let advertised: [EndpointURL] = Self.urls(members, "clientURLs")
    requiresTLS = advertised.allSatisfy(\.scheme.isSecure)
    clientURLs = Set(advertised.map(dialed)).sorted()
    peerURLs = Self.urls(members, "peerURLs")
    for member in members {
      let role: EndpointRole =
        member["isWitness"]?.bool == true ? .witness : member["isLearner"]?.bool == true ? .learner : .voter
      if role != .voter { nonVoterPeers.formUnion(Self.urls([member], "peerURLs")) }
      if role != .witness, member["clientURLs"]?.strings?.isEmpty != false { unpublishedCount += 1 }
      for url in Self.urls([member], "clientURLs").map(dialed) {
        names[url] = member["name"]?.string
        peersByClient[url, default: []].formUnion(Self.urls([member], "peerURLs"))
        // Members may share a URL, such as that of a load balancer.
        roles[url] = min(role, roles[url] ?? role)
      }
    }
  }

  /// The client URLs without those that plainly lead to the proxy's own port.
  ///
  /// If members advertise nothing else, all stay: requests then come back to the proxy, and clients learn what is wrong (`ViaMark`).
  package func clientURLs(besides own: [EndpointURL]) -> [EndpointURL] {
    let others = clientURLs.filter { url in !own.contains { $0.isReached(by: url) } }
    return others.isEmpty ? clientURLs : others
  }

  /// Leaves out URLs that cannot be read: one odd member must not hide the others.
  private static func urls(_ members: [JSONValue], _ name: String) -> [EndpointURL] {
    Set(members.flatMap { $0[name]?.strings ?? [] }.compactMap { try? EndpointURL(parsing: $0) }).sorted()
  }
}

extension EndpointURL {
  /// Requests to `other` arrive at a port that listens on this URL, as far as the texts show.
  package func isReached(by other: EndpointURL) -> Bool {
    if self == other { return true }
    guard port == other.port, scheme.isUnix == other.scheme.isUnix, !scheme.isUnix else { return false }
    if host == other.host { return true }
    let isOtherFamily = hasAddress && other.hasAddress && host.contains(":") != other.host.contains(":")
    return (other.isLoopback || other.isWildcard) && (isWildcard || isLoopback && !isOtherFamily)
  }

  private var isLoopback: Bool { ["localhost", "127.0.0.1", "::1"].contains(host) }
  package var isWildcard: Bool { ["", "0.0.0.0", "::"].contains(host) }
}
