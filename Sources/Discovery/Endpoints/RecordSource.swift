import EtcdBase
import EtcdPlatform
import EtcdSettings

/// The SRV records by which a proxy finds its members.
package struct RecordSource: Sendable {
  package let domain: String
  package let serviceName: String
  /// How long a start waits for an answer.
  let patience: TimeSpan
  /// The proxy uses the client records while the domain has any, and otherwise the peer records.
  package let takesEitherKind: Bool

  package init(_ settings: DiscoverySettings, takesEitherKind: Bool) {
    domain = settings.domain
    serviceName = settings.serviceName
    patience = settings.timeout
    self.takesEitherKind = takesEitherKind
  }

  /// The result is of the other service if the proxy should change to that. Blocks its thread.
  func lookUp(_ current: SRVEndpoints.Service, _ memory: inout SRVMemory) -> SRVWatcher.LookupResult {
    guard takesEitherKind else { return memory.lookUp(current, domain: domain, serviceName: serviceName) }
    let clients = memory.lookUp(.clients, domain: domain, serviceName: serviceName)
    if memory.hasRecords(of: .clients) { return clients }
    let members = memory.lookUp(.members, domain: domain, serviceName: serviceName)
    return switch (current, clients, members) {
    case (.members, _, _), (_, _, .success), (_, .failure(.noRecords), .failure(.temporary)): members
    default: clients
    }
  }

  /// Waits until a name server has answered, for a proxy that cannot serve without one. Returns the service that has records, if any.
  ///
  /// - Parameter needsTLS: the answer for the client records without TLS is not enough.
  package func awaitAnswer(needsTLS: Bool, isPatient: Bool, _ log: Log) -> SRVEndpoints.Service? {
    let end: Instant = System.now + (isPatient ? patience : .zero)
    var memory = SRVMemory()
    var logged: String?
    while true {
      let reason: String
      switch lookUp(.clients, &memory) {
      case .success(let found):
        guard let failure = found.partialFailure, needsTLS, found.service == .clients,
          !found.endpoints.contains(where: \.isSecure)
        else { return found.service }
        reason = failure
      case .failure(.temporary(let failure)): reason = failure
      case .failure: return nil
      }
      if System.now + Limits.Discovery.srvRetryInterval > end {
        return memory.hasRecords(of: .clients) ? .clients : nil
      }
      if exchange(&logged, with: reason) != reason {
        log(.warning, "\(reason); trying again for \(GoDuration.text(patience))")
      }
      System.sleep(for: Limits.Discovery.srvRetryInterval)
    }
  }
}
