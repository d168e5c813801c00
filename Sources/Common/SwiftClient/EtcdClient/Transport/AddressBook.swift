import GRPCCore
import GRPCNIOTransportHTTP2Posix
import Synchronization

#if canImport(FoundationEssentials)
  import FoundationEssentials
#else
  import Foundation
#endif

/// An endpoint, and the address that was chosen for its host name.
struct Location: Hashable, Sendable, CustomStringConvertible {
  let endpoint: Endpoint
  var address: SocketAddress?

  var description: String {
    if case .name = endpoint.address, address == nil { return "\(endpoint) (no address from DNS)" }
    return (address?.ipv4?.host ?? address?.ipv6?.host).map { "\(endpoint) (\($0))" } ?? endpoint.description
  }
}

/// The addresses of a client's host names. Each new connection gets the address whose last failure is the oldest.
///
/// grpc-swift would try all addresses in the order of DNS, and so always wait for a dead first address, or return to a useless one.
final class AddressBook: Sendable {
  typealias Lookup = @Sendable (_ host: String, _ port: Int) async throws -> [SocketAddress]

  private struct Entry {
    /// The preferred address is the first.
    var addresses: [SocketAddress] = []
    var failed: Set<SocketAddress> = []
    var lookup: Job<Void>?
    var isAbsolute: Bool = false

    mutating func update(from answer: [SocketAddress]) {
      let kept = addresses.filter(answer.contains)
      failed.formIntersection(answer)
      addresses =
        kept.filter { !failed.contains($0) } + ordered(answer.filter { !kept.contains($0) })
        + kept.filter(failed.contains)
    }

    /// A random order spreads clients over the members. IPv6 and IPv4 alternate, because a whole family may be unreachable.
    private func ordered(_ answer: [SocketAddress]) -> [SocketAddress] {
      let prefersIPv6 = answer.first?.ipv6 != nil
      let families = [prefersIPv6, !prefersIPv6].map { isIPv6 in
        Set(answer).filter { ($0.ipv6 != nil) == isIPv6 }.shuffled()
      }
      return answer.indices.flatMap { place in families.compactMap { $0.dropFirst(place).first } }
    }
  }

  private let lookup: Lookup
  private let entries: Mutex<[Endpoint: Entry]> = Mutex([:])

  init(lookup: @escaping Lookup = AddressBook.askSystem) { self.lookup = lookup }

  /// Resolves the name again. If DNS fails or is slow, its last answer is used, so that a failover does not depend on it.
  func address(of endpoint: Endpoint, host: String, port: Int) async throws -> SocketAddress {
    let entry = entries.withLock { entries in
      if entries[endpoint]?.lookup?.hasEnded != false {
        let isAbsolute = entries[endpoint]?.isAbsolute == true
        entries[endpoint, default: Entry()].lookup = Job(on: .sessions) { [self] in
          let name = isAbsolute ? Self.absoluteName(host, hostsFile: Self.hostsFile) : host
          let answer = try await lookup(name, port)
          self.entries.withLock { $0[endpoint, default: Entry()].update(from: answer) }
        }
      }
      return entries[endpoint, default: Entry()]
    }
    let result = await entry.lookup?.result(
      until: entry.addresses.isEmpty ? nil : .after(ClientLimits.repeatedLookupTime))
    try Task.checkCancellation()
    if let address = entries.withLock({ $0[endpoint]?.addresses.first }) { return address }
    try result?.get()
    throw EtcdError(.unreachable, "\(host) has no address")
  }

  func noteFailure(at location: Location) {
    entries.withLock { entries in
      guard var entry = entries[location.endpoint], let address = location.address,
        let place = entry.addresses.firstIndex(of: address)
      else { return }
      entry.addresses.append(entry.addresses.remove(at: place))
      entry.failed.insert(address)
      entries[location.endpoint] = entry
    }
  }

  /// An endpoint that has not been resolved counts as one address.
  func count(of endpoints: [Endpoint]) -> Int {
    entries.withLock { entries in endpoints.reduce(0) { $0 + max(1, entries[$1]?.addresses.count ?? 0) } }
  }

  func keep(only endpoints: [Endpoint]) { entries.withLock { $0 = $0.filter { endpoints.contains($0.key) } } }

  /// Targets are absolute names, to which no search domain applies.
  func noteSRVTargets(_ endpoints: [Endpoint]) {
    entries.withLock { for endpoint in endpoints { $0[endpoint, default: Entry()].isAbsolute = true } }
  }

  private static var hostsFile: String { (try? String(contentsOfFile: "/etc/hosts", encoding: .utf8)) ?? "" }

  /// With a trailing dot, the system would miss the name in the hosts file.
  static func absoluteName(_ host: String, hostsFile: String) -> String {
    let names: [Substring] = hostsFile.lowercased().split(whereSeparator: \.isNewline).flatMap {
      (line: Substring) in
      line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
    }
    return names.contains(host.lowercased()[...]) ? host : host + "."
  }

  static func askSystem(_ host: String, _ port: Int) async throws -> [SocketAddress] {
    var results = NameResolvers.DNS().resolver(for: .dns(host: host, port: port)).names.makeAsyncIterator()
    return try await results.next()?.endpoints.flatMap(\.addresses) ?? []
  }
}
