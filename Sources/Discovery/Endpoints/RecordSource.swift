import EtcdBase
import EtcdSettings

/// The SRV records by which a proxy finds its members.
package struct RecordSource: Sendable {
  package let domain: String
  package let serviceName: String
  /// How long a start waits for an answer.
  let patience: TimeSpan
  /// The proxy uses the client records while the domain has any, and otherwise the peer records.
  package let takesEitherKind: Bool
  /// The proxy ignores client records without TLS.
  private let needsTLS: Bool

  package init(_ settings: DiscoverySettings, takesEitherKind: Bool, needsTLS: Bool) {
    self.needsTLS = needsTLS
    domain = settings.domain
    serviceName = settings.serviceName
    patience = settings.timeout
    self.takesEitherKind = takesEitherKind
  }

  /// The result is of the other service if the proxy should change to that. Blocks its thread.
  func lookUp(_ current: SRVEndpoints.Service, _ memory: inout SRVMemory) -> SRVWatcher.LookupResult {
    guard takesEitherKind else { return memory.lookUp(current, domain: domain, serviceName: serviceName) }
    let clients = memory.lookUp(.clients, domain: domain, serviceName: serviceName)
    // Peer records may lead to ports without TLS, so a change in DNS alone must not make such a proxy use them.
    if memory.hasRecords(of: .clients) || needsTLS && memory.hasEverFound(.clients) { return clients }
    let members = memory.lookUp(.members, domain: domain, serviceName: serviceName)
    return switch (current, clients, members) {
    case (.members, _, _), (_, _, .success), (_, .failure(.noRecords), .failure(.temporary)): members
    default: clients
    }
  }

  /// Whether DNS has client records at the first attempt. Blocks its thread.
  package func hasClientRecords() -> Bool {
    var memory = SRVMemory()
    return (try? memory.lookUp(.clients, domain: domain, serviceName: serviceName).get()) != nil
  }

  /// Waits until a name server has answered, for a proxy that cannot serve without one. Returns the service that has records, if any.
  package func awaitAnswer(_ log: Log) throws(SRVFailure) -> SRVEndpoints.Service? {
    try Patience(timeout: patience).retry(log) {
      var memory = SRVMemory()
      switch lookUp(.clients, &memory) {
      case .success(let found):
        guard let failure = found.partialFailure, needsTLS, found.service == .clients,
          !found.endpoints.contains(where: \.isSecure)
        else { return .success(found.service) }
        return .failure(.temporary(failure))
      case .failure(.temporary(let failure)): return .failure(.temporary(failure))
      case .failure: return .success(nil)
      }
    }
  }
}
