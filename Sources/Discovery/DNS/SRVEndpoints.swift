import EtcdBase
import EtcdEvent
import EtcdSettings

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
  package var service: Service = .members
  /// Why the lookup of one of the two names failed. Nil: both succeeded.
  package var partialFailure: String?
  /// The endpoints of the name whose lookup failed, as of its last answer.
  var remembered: Set<Endpoint> = []
  /// For `--join`: the failure is a name server's answer that the name has no addresses.
  package var isAbsent: Bool = false
  /// For `--join`: these are address records, although the name has had SRV records, or may have some.
  var isGuess: Bool = false
}

extension SRVEndpoints {
  /// Merges the responses for both names.
  ///
  /// - Parameter last: the records that stay in effect for a name whose lookup has failed.
  init(
    _ responses: [(name: SRVName, found: Result<DNSResolver.Services, DNSFailure>)],
    last: [SRVName: DNSResolver.Services] = [:]
  ) throws(SRVFailure) {
    self.init(endpoints: [], timeToLive: Limits.Discovery.longestRecordTime)
    var failures: [(text: String, isUnknown: Bool)] = []
    for (name, found) in responses {
      let services: DNSResolver.Services? = (try? found.get()) ?? last[name]
      let listed: [Endpoint] = (services?.records ?? []).map {
        Endpoint(
          isSecure: name.isSecure, host: $0.target, port: $0.port, priority: $0.priority, weight: $0.weight)
      }
      endpoints += listed
      timeToLive = min(timeToLive, services?.timeToLive ?? timeToLive)
      guard case .failure(let failure) = found else { continue }
      let text: String = "lookup \(name.text): \(failure)"
      failures.append((text, !failure.isAnswer))
      remembered.formUnion(listed)
      // A name server that has never served this name refuses it for good.
      if !failure.isAnswer, failure != .refused || services != nil { partialFailure = partialFailure ?? text }
    }
    if failures.count == responses.count {
      let text = "dns lookup errors: \(failures.map(\.text).joined(separator: " and "))"
      throw failures.contains(where: \.isUnknown) ? .temporary(text) : .noRecords(text)
    }
    // Use a partial result, but look up the missing part soon.
    if partialFailure != nil { timeToLive = min(timeToLive, Limits.Discovery.failedRecordTime) }
    timeToLive = max(timeToLive, Limits.Discovery.shortestRecordTime)
  }
}
