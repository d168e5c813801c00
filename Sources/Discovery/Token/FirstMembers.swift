import EtcdBase
import EtcdSettings

/// Finds the first members by the token of the settings: at a discovery service, or in v3 keys of another cluster. Blocks its
/// thread.
///
/// - Parameters:
///   - seed: a random number, for waits between attempts.
///   - willRegister: called before a new ID is sent to a v2 service, which accepts it only once. A v3 registration can be repeated.
/// - Returns: the members in the form of `--initial-cluster`.
package func findFirstMembers(
  _ settings: DiscoverySettings, as role: DiscoveryProtocol.Role, seed: UInt64, log: Log,
  willRegister: () throws -> Void = {}
) throws(DiscoveryFailure) -> String {
  let log = log.named("discovery")
  guard settings.registry.endpoints.isEmpty else {
    return try RegistryClient(settings.registry, seed: seed, log: log).find(role)
  }
  return try DiscoveryClient(settings.url, proxy: settings.proxy, log: log).find(
    role, willRegister: willRegister)
}

/// Throws if the settings of the token are wrong. Calls nobody.
package func checkTokenSettings(_ settings: DiscoverySettings) throws(DiscoveryFailure) {
  if settings.registry.endpoints.isEmpty {
    _ = try DiscoveryClient(settings.url, proxy: settings.proxy, log: .silent)
  } else {
    _ = try RegistryClient(settings.registry, seed: 1, log: .silent)
  }
}

/// The pause after this many failures in a row, for both kinds of tokens: 2 s, 4 s … 256 s.
func retryPause(after attempts: Int) -> TimeSpan {
  Backoff(from: .seconds(1), doublings: Limits.Discovery.retryDoublings).delay(after: attempts)
}
