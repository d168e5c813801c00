import EtcdBase
import EtcdDiagnosis

/// Where the other members are now. Everything that contacts a peer passes the recorded peer URLs through this.
package struct PeerRoutes: Equatable, Sendable, JSONRecord {
  /// The members that have replied, with their current peer URLs.
  var found: [Seat] = []
  /// Addresses at which a process of another cluster has replied last. On a copy of the volumes, it has the IDs of this cluster.
  var strangers: [String] = []

  package init() {}

  /// - Parameter peers: if two have the same ID, the first one counts.
  init(_ own: Presence, peers: [Presence], _ survey: Survey, former: PeerRoutes, now: Instant) {
    found = peers.map(Seat.init)
    strangers = survey.strangers(to: own, former: former.strangers, now: now)
  }

  /// For a member that starts. It links only to peers that it has seen running as members itself.
  package var withoutMembers: PeerRoutes {
    var routes = self
    routes.found = []
    return routes
  }

  /// The URLs to use in place of the recorded ones; nil if nothing better is known.
  package func urls(of id: MemberID, recorded: [String]) -> [String]? {
    if let seat = found.first(where: { $0.id == id }) { return seat.peerURLs }
    return recorded.contains(where: strangers.contains)
      ? [Seat(id: id, name: "", peerURLs: []).placeholderURL] : nil
  }

  package static var fields: [JSONField<Self>] {
    [JSONField("found", \.found), JSONField("strangers", \.strangers)]
  }
}
