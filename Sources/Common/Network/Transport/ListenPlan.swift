import EtcdBase
import EtcdEvent

/// Finds the listen addresses of one process that exclude each other. A trial bind cannot, because it holds one address at a time, and the
/// running server may hold them all.
package struct ListenPlan {
  /// Which URLs of one list can use the same socket, as in `Ports.add`.
  package enum Sharing {
    /// Those with the same address, and IPv6 addresses after a wildcard.
    case clients
    /// Only IPv6 addresses after a wildcard.
    case reserved
    case none
  }

  private struct Planned {
    let purpose: String
    let url: EndpointURL
    let address: SocketAddress
    var schemes: Set<EndpointURL.Scheme>
  }

  package private(set) var conflicts: [String] = []
  private var sockets: [Planned] = []
  private let reusesPort: Bool

  package init(reusesPort: Bool = false) { self.reusesPort = reusesPort }

  /// Call it once for each purpose, in the order in which a start listens.
  package mutating func add(_ urls: [EndpointURL], for purpose: String, _ sharing: Sharing) {
    for url in urls {
      guard let address = try? Ports.address(of: url) else { continue }
      let new: Planned = Planned(purpose: purpose, url: url, address: address, schemes: [url.scheme])
      if let index = sockets.firstIndex(where: { serves($0, new, sharing) }) {
        sockets[index].schemes.insert(url.scheme)
      } else if let old = sockets.first(where: { excludes($0, new) }) {
        conflicts.append(
          "the listen addresses \(old.url.authority) (\(old.purpose)) and \(url.authority) (\(purpose)) overlap; change or remove one of them"
        )
      } else {
        sockets.append(new)
      }
    }
  }

  private func serves(_ old: Planned, _ new: Planned, _ sharing: Sharing) -> Bool {
    guard old.purpose == new.purpose, sharing != .none else { return false }
    if sharing == .clients, old.address == new.address { return true }
    return old.address.isWildcard && old.address.port == new.address.port && new.url.host.contains(":")
      && old.schemes.contains(new.url.scheme)
  }

  private func excludes(_ old: Planned, _ new: Planned) -> Bool {
    // The second socket would take the path from the first.
    if new.url.scheme.isUnix { return old.address == new.address && old.purpose != new.purpose }
    guard !reusesPort, new.address.port != 0, old.address.port == new.address.port else { return false }
    if old.address == new.address { return true }
    // `0.0.0.0` means both families, unless an earlier socket has the port on an IPv6 address.
    if old.address.family != new.address.family {
      let hasSpecificIPv6: Bool = sockets.contains {
        $0.address.port == new.address.port && $0.url.host.contains(":") && !$0.address.isWildcard
      }
      if hasSpecificIPv6 { return false }
    }
    return old.address.isWildcard || new.address.isWildcard
  }
}
