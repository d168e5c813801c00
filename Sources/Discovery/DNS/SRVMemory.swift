import EtcdBase
import EtcdEvent

/// The last answer for each SRV name. A query has three results: records, none, or unknown. Unknown leaves the last answer in effect.
package struct SRVMemory: Sendable {
  private var records: [SRVName: DNSResolver.Services] = [:]
  private var answered: Set<SRVName> = []
  private var everFound: Set<SRVName> = []

  package init() {}

  /// Queries the name servers for both names of a service, with and without TLS. Blocks its thread.
  /// As etcd 3.4: pkg/srv/srv.go, GetClient.
  package mutating func lookUp(_ service: SRVEndpoints.Service, domain: String, serviceName: String)
    -> SRVWatcher.LookupResult
  {
    var result = lookUp(SRVName.both(service.rawValue, suffix: serviceName, domain: domain))
    if case .success(var found) = result {
      found.service = service
      result = .success(found)
    }
    return result
  }

  mutating func lookUp(_ names: [SRVName]) -> SRVWatcher.LookupResult {
    note(names.map { ($0, DNSResolver.lookUp($0, owner: records[$0]?.owner)) })
  }

  mutating func note(_ responses: [(name: SRVName, found: Result<DNSResolver.Services, DNSFailure>)])
    -> SRVWatcher.LookupResult
  {
    for (name, found) in responses {
      if case .failure(let failure) = found, !failure.isAnswer { continue }
      records[name] = try? found.get()
      answered.insert(name)
      if records[name] != nil { everFound.insert(name) }
    }
    return Result { [records] () throws(SRVFailure) in try SRVEndpoints(responses, last: records) }
  }

  func hasRecords(of service: SRVEndpoints.Service) -> Bool {
    records.keys.contains { $0.service == service.rawValue }
  }
  func hasEverFound(_ service: SRVEndpoints.Service) -> Bool {
    everFound.contains { $0.service == service.rawValue }
  }
  /// No answer has ever had records for this name, and there has been one.
  func isUnused(_ name: SRVName) -> Bool { answered.contains(name) && !everFound.contains(name) }
}
