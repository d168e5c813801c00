import EtcdBase
import EtcdEvent
import EtcdPlatform
import EtcdSettings
import Glibc

/// Looks up SRV records. Blocks its thread.
///
/// It applies the search list itself, as Go does. glibc stops at a wildcard in a search domain, and can report a failed query as an
/// absence of records.
enum DNSResolver {
  struct Services {
    var records: [SRVRecord]
    /// Time after which the records must be looked up again.
    var timeToLive: TimeSpan
    /// The name, with its search domain, that has the records.
    var owner: String = ""
  }

  /// - Parameter owner: that of the last result. If its query fails, records under another search domain do not replace its own.
  static func lookUp(_ name: SRVName, owner: String? = nil) -> Result<Services, DNSFailure> {
    let (domains, dots) = localNetwork.value.searchList()
    let searched: [String] =
      name.text.hasSuffix(".") ? [] : domains.filter { $0 != "." }.map { "\(name.text).\($0)" }
    let isAsWrittenFirst: Bool = name.text.count { $0 == "." } >= dots
    var failures: [String: DNSFailure] = [:]
    var hasTimedOut: Bool = false
    for candidate in isAsWrittenFirst ? [name.text] + searched : searched + [name.text] {
      // As in glibc, a timeout ends the search list, because each further domain would take as long.
      if hasTimedOut, candidate != name.text, candidate != owner { continue }
      let began: Instant = System.now
      do throws(DNSFailure) {
        var found = try services(of: candidate, in: name.domain)
        found.owner = candidate
        return .success(found)
      } catch {
        if candidate == owner, !error.isAnswer { return .failure(error) }
        failures[candidate] = error
        if candidate != name.text, !error.isAnswer, System.now - began >= Limits.Discovery.shortestQueryTimeout
        {
          hasTimedOut = true
        }
      }
    }
    // As in glibc, a broken search domain does not cast doubt on a name that has enough dots to stand for itself.
    let doubt: DNSFailure? =
      isAsWrittenFirst ? nil : searched.compactMap { failures[$0] }.first { !$0.isAnswer && $0 != .refused }
    return .failure(doubt ?? failures[name.text] ?? .noSuchHost)
  }

  /// Service records, sorted by priority. Follows aliases.
  private static func services(of name: String, in domain: String) throws(DNSFailure) -> Services {
    var (name, seconds) = (name, UInt32.max)
    for _ in 0...Limits.Resolver.aliases {
      switch try DNSResponse(parsing: localNetwork.value.serviceResponse(for: name).get()).content {
      case .services(let records, let timeToLive):
        // Targets are absolute names (RFC 2782), but URLs and certificates have them without the trailing dot. One outside the
        // domain may be a short name that relies on a search domain, which Go etcd allows.
        let labels: [Substring] = domain.lowercased().split(separator: ".")
        for target in records.map(\.target) {
          let isInside: Bool = target.lowercased().split(separator: ".").reversed().starts(
            with: labels.reversed())
          Resolver.restrictSearchList(for: target, to: isInside ? .never : .asFallback)
        }
        return Services(
          records: records.sorted { ($0.priority, $0.target, $0.port) < ($1.priority, $1.target, $1.port) },
          timeToLive: .seconds(Int64(min(seconds, timeToLive))))
      case .alias(let next, let timeToLive):
        (name, seconds) = (next, min(seconds, timeToLive))
      }
    }
    throw .malformed("more than \(Limits.Resolver.aliases) aliases")
  }
}

/// Resolves host names by the system's rules (`/etc/hosts`, `nsswitch.conf`, DNS).
enum HostResolver {
  /// Each result is `address port`, with the address in the form of `inet_ntop`. An IPv4 address mapped into IPv6
  /// becomes plain IPv4.
  static func of(_ host: String, port: String) -> Result<Set<String>, DNSFailure> {
    Resolver.lookUp(host, port.isEmpty ? "0" : port).map { Set($0.compactMap(numeric)) }
      .mapError { $0.isTemporary ? .temporary($0.reason) : .noSuchHost }
  }

  private static func numeric(_ address: SocketAddress) -> String? {
    Resolver.name(of: address, flags: NI_NUMERICHOST).map { "\($0) \(address.port)" }
  }
}
