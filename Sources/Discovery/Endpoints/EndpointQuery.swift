import EtcdBase
import EtcdSettings
import EtcdTLS

/// A name that leads a proxy to the members' client ports or peer ports.
package enum EndpointQuery: Sendable {
  /// With `tls`, only endpoints with a valid certificate count.
  case clientRecords(RecordSource, tls: TLSSettings?)
  case peerRecords(RecordSource)
  /// The settings have a discovery URL or a v3 token.
  case token(DiscoverySettings)
  case join(JoinTarget, proxy: String)

  package var namesPeers: Bool { if case .clientRecords = self { false } else { true } }

  package var records: RecordSource? {
    switch self {
    case .clientRecords(let source, _), .peerRecords(let source): source
    case .token, .join: nil
    }
  }

  /// The peer URLs for the first start of a proxy, which does not register itself. Blocks until the records exist, or until all members
  /// of a token have registered. The other queries have no such wait.
  package func waitForPeers(seed: UInt64, _ log: Log) throws -> [EndpointURL] {
    switch self {
    case .clientRecords, .join: return []
    case .token(let settings):
      do { return try peerURLs(findFirstMembers(settings, as: .observer, seed: seed, log: log)) } catch {
        throw Failure(description: "failed to join discovery cluster (\(error))")
      }
    case .peerRecords(let source):
      let members = SRVMembers(
        domain: source.domain, serviceName: source.serviceName, patience: source.patience,
        log: log.named("embed"))
      do {
        return try peerURLs(members.find(name: "", advertised: [], isProxy: true).joined(separator: ","))
      } catch {
        throw Failure(description: "error setting up initial cluster: \(error)")
      }
    }
  }

  private struct Failure: Error, CustomStringConvertible { let description: String }

  /// Blocks its thread.
  func lookUp(_ memory: inout SRVMemory) -> SRVWatcher.LookupResult {
    switch self {
    case .clientRecords(let source, _): source.lookUp(.clients, &memory)
    case .peerRecords(let source): source.lookUp(.members, &memory)
    case .token: .success(JoinLookup(.urls((try? waitForPeers(seed: 1, .silent)) ?? [])).run(&memory))
    case .join(let target, let proxy): .success(JoinLookup(target, proxy: proxy).run(&memory))
    }
  }
}

/// The URLs in a text of the form of `--initial-cluster`, sorted.
package func peerURLs(_ cluster: String) throws(ConfigFailure) -> [EndpointURL] {
  Set(try InitialCluster(parsing: cluster).members.values.joined()).sorted()
}

extension TLSSettings {
  /// How to check the certificates of endpoints that SRV records name.
  ///
  /// With an authority of the cluster's own, a certificate may name the host or the domain. With the system's authorities it must name the
  /// domain, because whoever can change the records can also get a certificate for another host. As etcd 3.4: etcdmain/util.go, which always
  /// checks the domain.
  package func discovered(in domain: String) -> TLSSettings {
    var tls: TLSSettings = self
    if trustedCAFile.isEmpty { tls.serverName = domain } else { tls.alternativeName = domain }
    return tls
  }
}
