import Base
import Upstream

/// Chooses the endpoint of the next connection. It does no I/O.
///
/// The lowest priority with an active endpoint serves. Among these, `EndpointPreference` decides.
/// When none is active, one that failed is better than none. As etcd 3.4: proxy/tcpproxy/userspace.go, pick. There, endpoints of higher
/// priority numbers get a turn too when there are no weights.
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
  }
  private var preference: EndpointPreference
  private var entries: [Entry] = []

  init(_ endpoints: [Endpoint], prefersNearest: Bool = false, seed: UInt64 = 1) {
    preference = EndpointPreference(prefersNearest: prefersNearest, seed: seed)
    replace(with: endpoints)
  }

  var endpoints: [Endpoint] { entries.map(\.endpoint) }
  var inactive: [Endpoint] { entries.filter { !$0.isActive }.map(\.endpoint) }
  func contains(_ name: String) -> Bool { index(of: name) != nil }
  var hasActive: Bool { entries.contains { $0.isActive } }
  var hasInactive: Bool { entries.contains { !$0.isActive } }
  func isActive(_ name: String) -> Bool { entries.contains { $0.endpoint.name == name && $0.isActive } }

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
    let entries = entries
    func isLeft(_ entry: Entry) -> Bool { !tried.contains(entry.endpoint) }
    // After a rolling restart every endpoint may be inactive, and every member back.
    let needsActive = entries.contains { $0.isActive && isLeft($0) }
    func isUsable(_ entry: Entry) -> Bool { isLeft(entry) && (entry.isActive || !needsActive) }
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
