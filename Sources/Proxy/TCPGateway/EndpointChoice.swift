import EtcdBase
import EtcdUpstream

/// Chooses the endpoint of the next connection. It does no I/O.
///
/// The lowest priority with an active endpoint serves. Among these, `EndpointPreference` decides.
/// When none is active, one that failed is better than none. As etcd 3.4: proxy/tcpproxy/userspace.go, pick. There, endpoints of higher
/// priority numbers get a turn too when there are no weights.
///
/// A connection may carry any call, so learners and witnesses get none, unless the operator has named no voter.
struct EndpointChoice {
  struct Endpoint: Hashable, Sendable {
    var host: String
    var port: UInt16
    var priority: UInt16 = 0
    var weight: UInt16 = 0
    /// Identifies the endpoint, also in the log. An IPv6 host has brackets.
    var name: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
  }

  private struct Entry {
    var endpoint: Endpoint
    var isActive = true
    var facts = EndpointPreference.Facts()
    /// Nil until a probe has shown it. The endpoint then counts as a voter.
    var role: EndpointRole?
    /// The member has become unreachable since it showed its role. Another one may be starting at its address.
    var isRoleOutdated: Bool = false
    /// Its member belongs to another history, so it gets no connection even as a last resort.
    var isForeign: Bool = false
    /// Its member has no leader, or reports that it cannot serve.
    var isUnfit: Bool = false
    /// Since when it has been unfit while another endpoint was fit, and whether its connections were closed for that.
    var lagging: (since: Instant, isAbandoned: Bool)?

    var isGood: Bool { isActive && !isRoleOutdated && !isUnfit }
  }
  private var preference: EndpointPreference
  private var entries: [Entry] = []

  init(_ endpoints: [Endpoint], prefersNearest: Bool = false, seed: UInt64 = 1) {
    preference = EndpointPreference(prefersNearest: prefersNearest, seed: seed)
    replace(with: endpoints)
  }

  var prefersNearest: Bool {
    get { preference.prefersNearest }
    set { preference.prefersNearest = newValue }
  }
  var endpoints: [Endpoint] { entries.map(\.endpoint) }
  var inactive: [Endpoint] { entries.filter { !$0.isActive }.map(\.endpoint) }
  func contains(_ name: String) -> Bool { index(of: name) != nil }
  var hasActive: Bool { serving.contains { $0.isActive } }
  /// The endpoints that a connection may try, active or not.
  var eligible: [Endpoint] { serving.map(\.endpoint) }
  var hasInactive: Bool { entries.contains { !$0.isActive } }
  func isActive(_ name: String) -> Bool { entries.contains { $0.endpoint.name == name && $0.isActive } }
  /// The endpoint is active, and its role does not exclude it.
  func getsConnections(_ name: String) -> Bool { serving.contains { $0.endpoint.name == name && $0.isActive } }

  private var servingRole: EndpointRole {
    entries.reduce(.witness) { $1.isForeign ? $0 : min($0, $1.role ?? .voter) }
  }
  private var serving: [Entry] {
    let role: EndpointRole = servingRole
    return entries.filter { $0.role ?? .voter == role && !$0.isForeign }
  }

  /// Installs another list. Endpoints that are in both lists stay active or inactive.
  mutating func replace(with endpoints: [Endpoint]) {
    var seen: Set<String> = []
    entries = endpoints.filter { seen.insert($0.name).inserted }.map { endpoint in
      var entry = entries.first { $0.endpoint.name == endpoint.name } ?? Entry(endpoint: endpoint)
      entry.endpoint = endpoint
      entry.facts.weight = endpoint.weight
      return entry
    }
  }

  /// The endpoint for a connection; nil when the connection has `tried` all of them.
  mutating func pick(without tried: [Endpoint] = []) -> Endpoint? {
    let (entries, role): ([Entry], EndpointRole) = (entries, servingRole)
    func isLeft(_ entry: Entry) -> Bool {
      entry.role ?? .voter == role && !entry.isForeign && !tried.contains(entry.endpoint)
    }
    // After a rolling restart every endpoint may be inactive, and every member back.
    let needsGood = entries.contains { $0.isGood && isLeft($0) }
    let needsActive = entries.contains { $0.isActive && !$0.isRoleOutdated && isLeft($0) }
    func isUsable(_ entry: Entry) -> Bool {
      isLeft(entry) && (needsGood ? entry.isGood : !needsActive || entry.isActive && !entry.isRoleOutdated)
    }
    let best = entries.filter(isUsable).map(\.endpoint.priority).min()
    let index = preference.choose(among: entries.count) { index in
      let entry = entries[index]
      return entry.endpoint.priority == best && isUsable(entry) ? entry.facts : nil
    }
    return index.map { entries[$0].endpoint }
  }

  private func index(of name: String) -> Int? { entries.firstIndex { $0.endpoint.name == name } }

  mutating func measured(_ name: String, _ roundTrip: TimeSpan) {
    if let index = index(of: name) { entries[index].facts.measured(roundTrip) }
  }

  /// A probe has shown the endpoint's role; nil: probes cannot show it. Returns true if that changes whether it counts as a voter.
  mutating func found(_ role: EndpointRole?, at name: String) -> Bool {
    guard let index = index(of: name) else { return false }
    entries[index].isRoleOutdated = false
    return exchange(&entries[index].role, with: role) ?? .voter != role ?? .voter
  }

  /// A probe has shown whether the member can serve. Returns true, once, when its connections should end so that clients move on.
  mutating func found(isFit: Bool, at name: String, now: Instant) -> Bool {
    guard let index = index(of: name) else { return false }
    entries[index].isUnfit = !isFit
    guard !isFit, serving.contains(where: { $0.isGood && $0.role != nil }) else {
      entries[index].lagging = nil
      return false
    }
    let (since, wasAbandoned): (Instant, Bool) = entries[index].lagging ?? (now, false)
    let isDue: Bool = now - since >= Limits.Fitness.abandonTime
    entries[index].lagging = (since, isDue)
    return isDue && !wasAbandoned
  }

  /// Returns true if that is news.
  mutating func set(_ name: String, isForeign: Bool) -> Bool {
    guard let index = index(of: name) else { return false }
    return exchange(&entries[index].isForeign, with: isForeign) != isForeign
  }

  /// A probe has not reached the endpoint. Clients' connections decide whether it is active.
  mutating func missed(_ name: String) {
    if let index = index(of: name), entries[index].role != nil { entries[index].isRoleOutdated = true }
  }

  /// A connection could not be made. Returns true if the endpoint was active before.
  mutating func failed(_ name: String) -> Bool { set(name, isActive: false) }

  /// A connection was made. Returns true if the endpoint was inactive before.
  mutating func recovered(_ name: String) -> Bool { set(name, isActive: true) }

  private mutating func set(_ name: String, isActive: Bool) -> Bool {
    guard let index = index(of: name), entries[index].isActive != isActive else { return false }
    entries[index].isActive = isActive
    return true
  }
}
