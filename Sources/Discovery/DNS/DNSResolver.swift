import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdEvent
import Glibc

/// Queries the name servers of `/etc/resolv.conf` through glibc's resolver, which applies the search list and the
/// timeouts, and changes to TCP for large responses. Blocks its thread.
enum DNSResolver {
  struct Services {
    var records: [SRVRecord]
    /// Time after which the records must be looked up again.
    var timeToLive: TimeSpan
  }

  static func lookUp(_ name: SRVName) -> Result<Services, DNSFailure> {
    Result { () throws(DNSFailure) in try services(of: name.text, in: name.domain) }
  }

  /// Service records, sorted by priority. Follows aliases.
  private static func services(of name: String, in domain: String) throws(DNSFailure) -> Services {
    var (name, seconds) = (name, UInt32.max)
    for _ in 0...Limits.Discovery.dnsAliases {
      switch try DNSResponse(parsing: query(name)).content {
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
        // The dot at the end turns the search list off.
        (name, seconds) = (next + ".", min(seconds, timeToLive))
      }
    }
    throw .malformed("more than \(Limits.Discovery.dnsAliases) aliases")
  }

  private static func query(_ name: String) throws(DNSFailure) -> Bytes {
    let serviceKind: Int32 = 33
    var response = Bytes(repeating: 0, count: Limits.Discovery.dnsReplyBytes)
    var reason: Int32 = 0
    let count = Int(cshim_dns_search(name, serviceKind, &response, Int32(response.count), &reason))
    guard count >= 0 else {
      switch reason {
      case HOST_NOT_FOUND: throw .noSuchHost
      case NO_DATA: throw .noRecords
      case _ where isRefusal(response): throw .refused
      case TRY_AGAIN: throw .temporary("the name server does not answer, or cannot say")
      default: throw .temporary("the name server refuses or fails")
      }
    }
    guard count <= response.count else { throw .malformed("it is truncated") }
    return Bytes(response[..<count])
  }
}

/// True if the last response in the buffer is a refusal (REFUSED or NOTIMP). After a refusal, glibc tries the next
/// server and finally reports only that none replied, but the response is still in the buffer.
func isRefusal(_ response: Bytes) -> Bool {
  let isResponse = response[2] & 0x80 != 0
  let code = response[3] & 15
  return isResponse && (code == 4 || code == 5)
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
