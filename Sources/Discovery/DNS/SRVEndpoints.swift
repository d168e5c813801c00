import EtcdBase
import EtcdConfig

/// Endpoints of a cluster, from the service records of a domain: `_etcd-client-ssl._tcp.DOMAIN` and
/// `_etcd-client._tcp.DOMAIN`, or the same with `etcd-server` for peer ports.
package struct SRVEndpoints: Hashable, Sendable {
  /// The client ports or the peer ports.
  package enum Service: String, Sendable {
    case clients = "etcd-client"
    case members = "etcd-server"
  }

  package struct Endpoint: Hashable, Sendable {
    package var isSecure: Bool
    /// Without a dot at the end.
    package var host: String
    package var port: UInt16
    /// Lowest first. Use endpoints of a higher number only if none of a lower number works.
    package var priority: UInt16 = 0
    /// Share of the clients among endpoints of the same priority. If all are 0, the shares are equal.
    package var weight: UInt16 = 0
    /// `https://host:port`.
    package var url: String { "\(isSecure ? "https" : "http")://\(authority)" }
    package var authority: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
  }

  /// TLS endpoints first, then by priority.
  package var endpoints: [Endpoint]
  /// Look the records up again after this time. Between `Limits.Discovery.shortestRecordTime` and `longestRecordTime`.
  package var timeToLive: TimeSpan
  /// Why the lookup of one of the two services failed. Its endpoints are missing here. Nil: both succeeded.
  package var partialFailure: String?
  /// For `--join`: the failure is a name server's answer that the name has no addresses.
  package var isAbsent: Bool = false
}

extension SRVEndpoints {
  /// Queries the name servers for both services, with and without TLS. Blocks its thread.
  /// As etcd 3.4: pkg/srv/srv.go, GetClient.
  package static func lookUp(
    _ service: Service, domain: String, serviceName: String
  ) throws(SRVFailure) -> SRVEndpoints {
    try SRVEndpoints(
      SRVName.both(service.rawValue, suffix: serviceName, domain: domain).map { ($0, DNSResolver.lookUp($0)) })
  }

  /// Merges the responses for both services.
  init(_ responses: [(name: SRVName, found: Result<DNSResolver.Services, DNSFailure>)]) throws(SRVFailure) {
    var endpoints: [Endpoint] = []
    var timeToLive = Limits.Discovery.longestRecordTime
    var failures: [(text: String, isTemporary: Bool)] = []
    var isRefused = false
    for (name, found) in responses {
      switch found {
      case .success(let services):
        timeToLive = min(timeToLive, services.timeToLive)
        endpoints += services.records.map {
          Endpoint(
            isSecure: name.isSecure, host: $0.target, port: $0.port, priority: $0.priority, weight: $0.weight)
        }
      case .failure(let failure):
        let isTemporary = if case .temporary = failure { true } else { false }
        if failure == .refused { isRefused = true }
        failures.append(("lookup \(name.text): \(failure)", isTemporary))
      }
    }
    if failures.count == responses.count {
      let text = "dns lookup errors: \(failures.map(\.text).joined(separator: " and "))"
      throw isRefused || failures.contains(where: \.isTemporary) ? .temporary(text) : .noRecords(text)
    }
    self.endpoints = endpoints
    partialFailure = failures.first(where: \.isTemporary)?.text
    // Use a partial result, but look up the missing part soon.
    if partialFailure != nil { timeToLive = min(timeToLive, Limits.Discovery.failedRecordTime) }
    self.timeToLive = max(timeToLive, Limits.Discovery.shortestRecordTime)
  }
}
