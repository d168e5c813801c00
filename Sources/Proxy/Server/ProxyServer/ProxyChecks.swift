// The checks of `--check-config` and of a reload. They discover no members, and leave no files behind.
import EtcdBase
import EtcdConfig
import EtcdDiscovery
import EtcdTransport
import EtcdUpstream

/// The reasons why the HTTP proxy would not start.
package func obstaclesToProxy(_ settings: Settings) -> [String] {
  var found: [String?] = [
    HTTPServer.tooFewDescriptors(), StartChecks.obstacle(toWritingIn: settings.dataDirectory + "/proxy"),
  ]
  var settings: Settings = settings
  // The start itself makes the key pair of `--auto-tls`.
  if settings.clientTLS.isAutomatic, settings.clientTLS.isEmpty {
    (settings.listenClientURLs, settings.listenMetricsURLs) = ([], [])
  }
  let configuration = ProxyConfiguration(settings)
  do {
    _ = try configuration.makeServerTLS(.silent)
    try configuration.check()
    if !settings.usesToken, settings.discoveryDomain.isEmpty {
      _ = try InitialPeers(configuration.source, seed: 1, .silent)
    }
  } catch { found.append("\(error)") }
  return found.compactMap(\.self)
}

/// Throws the reason why the gRPC proxy would not start, or returns the URLs that it would bind.
package func checkGRPCProxy(_ settings: GRPCProxySettings) throws -> [EndpointURL] {
  let configuration = try ProxyConfiguration(settings)
  try configuration.check()
  let generatesPair: Bool = settings.clientTLS.isAutomatic && settings.clientTLS.isEmpty
  if !generatesPair { _ = try configuration.makeServerTLS(.silent) }
  if generatesPair || settings.features.mirror.isOn,
    let problem = StartChecks.obstacle(toWritingIn: settings.dataDirectory)
  {
    throw ProxyFailure(problem)
  }
  return configuration.listenURLs + configuration.metricsURLs
}

/// The same for `etcd proxy`.
package func checkProxy(_ settings: UnifiedProxySettings) throws -> [EndpointURL] {
  let configuration = try ProxyConfiguration(settings, usesServerRecords: settings.recordKind == "server")
  try configuration.check()
  if case .peers(let text) = configuration.source.seeds { _ = try peerURLs(text) }
  let generatesPair: Bool = settings.base.clientTLS.isAutomatic && settings.base.clientTLS.isEmpty
  if !generatesPair { _ = try configuration.makeServerTLS(.silent) }
  if generatesPair || configuration.source.directory != nil,
    let problem = StartChecks.obstacle(toWritingIn: settings.base.dataDirectory)
  {
    throw ProxyFailure(problem)
  }
  return configuration.listenURLs + configuration.metricsURLs
}

/// The same for the gateway.
package func checkGateway(_ settings: GatewaySettings) throws -> [EndpointURL] {
  let configuration = try ProxyConfiguration(settings)
  try configuration.check()
  try configuration.checkHosts(
    of: configuration.source.listedEndpoints()?.map(\.url) ?? [], listenAddress: settings.listenAddress)
  return configuration.listenURLs + configuration.metricsURLs
}
