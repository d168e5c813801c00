import EtcdBase
import EtcdWire

/// What a probe, or a failed connection, has shown about an endpoint.
package struct EndpointHealth: Equatable, Sendable {
  /// In the order in which endpoints get requests.
  package enum State: Int, Comparable, Sendable {
    case healthy
    /// It accepts connections, but not the probe. Only the TCP gateway can still use it, because its clients bring their own certificates.
    case opaque
    /// It is new, or has just ended its connection.
    case untested
    /// It asks for no requests. Its open ones may still succeed.
    case unhealthy
    /// It has no leader, or applies no entries, so its watches get no events.
    case leaderless
    /// It refuses connections, or leads back to this proxy.
    case unreachable
    /// Nothing arrives from it: it is frozen, cut off, or at its connection limit.
    case silent
    /// It belongs to another cluster or history.
    case foreign

    package static func < (a: State, b: State) -> Bool { a.rawValue < b.rawValue }
    var isAvailable: Bool { self < .unreachable }
    var responds: Bool { isAvailable && self != .untested }
  }

  var state: State
  var reason: String
  /// The failure of a connection in the words of gRPC's own clients.
  var grpcReason: String?
  /// Nil if the probe did not show it.
  var role: EndpointRole?
  var roundTrip: TimeSpan?
  /// Go etcd does not report this.
  var isLeader: Bool = false
  /// The endpoint makes a proposal for each probe, as Go etcd 3.4 does.
  var isCostly: Bool = false
  var servesOnlyGRPC: Bool = false
  /// A connection failed after the endpoint had accepted it.
  var wasAccepted: Bool = false
  /// The silence was on a connection that had worked.
  var wasEstablished: Bool = false
  /// One side has refused the other's certificate.
  var isRejection: Bool = false

  package init(_ state: State, _ reason: String = "", role: EndpointRole? = nil) {
    (self.state, self.reason, self.role) = (state, reason, role)
  }

  /// Interprets the reply to `GET /health` or to gRPC's health check.
  ///
  /// - Parameter call: the gRPC status; nil for the page.
  /// - Returns: the health, and whether gRPC's check could tell more than this page did.
  static func interpret(status: Int, body: Bytes, call: RPCStatus?) -> (health: Self, isVague: Bool) {
    let page: JSONValue? = call == nil ? try? JSONValue(parsing: body) : nil
    let text: String? = call?.message ?? (page?["reason"] ?? page?["message"])?.string
    if let text {
      // Members check their role before anything else, so any other reply to a call comes from a voter.
      if let role = EndpointRole(refusal: text) { return (Self(.healthy, role: role), false) }
      if stalledReasons.contains(text) {
        return (
          Self(.leaderless, "it has no leader, or applies no entries", role: call.map { _ in .voter }), false
        )
      }
      if text.hasPrefix("httpproxy: ") || text.hasPrefix("etcdproxy: ") && call?.code == .unavailable {
        return (Self(.leaderless, text), false)
      }
    }
    guard let call else {
      // All members report this alarm, even those without a leader, so it says nothing about which of them to use. CORRUPT can hide
      // a damaged store, which gRPC's check does not report.
      if text == "ALARM NOSPACE" { return (Self(.untested, "it reports the NOSPACE alarm"), true) }
      if page?["health"]?.string == "false" || status == 503 {
        // A failed read does not tell a busy member from one that is cut off.
        return (Self(.unhealthy, "it says so itself"), text?.hasPrefix("RANGE ERROR") ?? true)
      }
      guard status == 200 else {
        return (Self(.untested, "it answers GET /health with status \(status)"), true)
      }
      var health = Self(.healthy)
      health.isCostly = text == nil
      return (health, false)
    }
    guard status == 200 else { return (Self(.unhealthy, call.message), false) }
    // A gRPC proxy does not have the health service.
    let isServing: Bool =
      call.code == .unimplemented
      || call.code == .ok && (try? HealthCheckResponse(decoding: body.dropFirst(5)))?.status == .serving
    return (isServing ? Self(.healthy, role: .voter) : Self(.unhealthy, "it asks for no calls"), false)
  }

  private static let stalledReasons: [String] = [
    RPCStatus.noLeader.message, RPCStatus.diskHangs.message, RPCStatus.diskFull.message, "RAFT NO LEADER",
    Impairment.walHangs.healthReason, Impairment.diskFull.healthReason,
  ]
}
