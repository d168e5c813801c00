import EtcdBase
import EtcdDiagnosis

/// Where the other members are now. Everything that contacts a peer passes the recorded peer URLs through this.
package struct PeerRoutes: Equatable, Sendable, JSONRecord {
  /// The members that have replied, with their current peer URLs.
  var found: [Seat] = []
  /// Addresses at which a process of another cluster has replied last. On a copy of the volumes, it has the IDs of this cluster.
  var strangers: [String] = []
  /// Addresses whose program does not take part in the survey, such as a witness, so the survey cannot tell what it advertises.
  var unchecked: [String] = []

  package init() {}

  /// - Parameter peers: if two have the same ID, the first one counts.
  init(_ own: Presence, peers: [Presence], _ survey: Survey, former: PeerRoutes, now: Instant) {
    found = peers.map(Seat.init)
    strangers = survey.strangers(to: own, former: former.strangers, now: now)
    unchecked = survey.uncheckedAddresses(now: now).filter { !strangers.contains($0) }
  }

  /// For a member that starts. It links only to peers that it has seen running as members itself.
  package var withoutMembers: PeerRoutes {
    var routes = self
    routes.found = []
    return routes
  }

  /// The URLs at which to contact a member, and which a request in its name must advertise. A copy of its volume could otherwise take its
  /// place while it is down. Nil if the recorded ones apply, and requests cannot be checked.
  package func urls(of id: MemberID, recorded: [String]) -> [String]? {
    if let seat = found.first(where: { $0.id == id }) { return seat.peerURLs }
    let nowhere = [Seat(id: id, name: "", peerURLs: []).placeholderURL]
    if recorded.isEmpty { return unchecked.isEmpty ? nowhere : nil }
    if recorded.contains(where: strangers.contains) { return nowhere }
    return recorded.contains(where: unchecked.contains) ? nil : recorded.sorted()
  }

  package static var fields: [JSONField<Self>] {
    [JSONField("found", \.found), JSONField("strangers", \.strangers), JSONField("unchecked", \.unchecked)]
  }
}
