import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdLifecycle
import EtcdTelemetry
import EtcdTenancy
import EtcdTransport
import EtcdUpstream
import Glibc

/// Runs `etcd --proxy on|readonly` until a signal. As etcd 3.4: etcdmain/etcd.go, startProxy.
///
/// - Parameter seed: for the random waits between connection attempts.
/// - Parameter companion: the lobby of a standby. Its configuration is a member's, and is reloaded as such.
package func runProxy(
  _ settings: Settings, _ configuration: LiveConfiguration, log: Log, seed: UInt64,
  companion: ProxyCompanion? = nil
) -> ProgramEnd {
  signal(SIGUSR1, SIG_IGN)
  let log = log.named("etcdmain")
  if let problem = HTTPServer.tooFewDescriptors() {
    log(.critical, problem)
    return .code(1)
  }
  // A data directory with `proxy/` starts a proxy even without the flag.
  let mode = settings.proxy == "readonly" ? "readonly" : "on"
  log(
    .notice, "proxy: \(mode) for the v2 API, the v3 API and its JSON form",
    zap: ZapLine(.info, "v2 API proxy starting", LogField("mode", mode)))
  return runProgram(
    configuration, CertificateUses(proxy: settings), log: log, complain: { log(.critical, $0) },
    companion: companion
  ) { loop in
    let file = ClusterFile(dataDirectory: settings.dataDirectory)
    try file.prepare()
    // Discovery may block: nothing else runs yet.
    let peers = try InitialPeers(settings, file, log) { try discoverPeers(settings, seed: seed, log) }
    let proxy = try HTTPProxy(
      loop, settings, peers: peers, tls: try UpstreamTLS(settings, log), seed: seed, log: log,
      threadCount: settings.clientPorts.threads.forProxy)
    if companion == nil { configuration.allowReload(of: HTTPProxy.reloadableFlags, proxy.reload) }
    proxy.engine.allowReload(ofTenantsFile: settings.proxyFeatures.tenantsFile, configuration)
    return proxy
  }
}

/// The reasons why the HTTP proxy would not start, for `--check-config`. Leaves no files behind.
package func obstaclesToProxy(_ settings: Settings) -> [String] {
  var found: [String] = []
  if let problem = HTTPServer.tooFewDescriptors() { found.append(problem) }
  let file = ClusterFile(dataDirectory: settings.dataDirectory)
  if let problem = StartChecks.obstacle(toWritingIn: file.directory) { found.append(problem) }
  do {
    var settings = settings
    // The start itself makes the key pair of `--auto-tls`.
    if settings.clientTLS.isAutomatic, settings.clientTLS.isEmpty {
      settings.listenClientURLs = []
      settings.listenMetricsURLs = []
    }
    _ = try UpstreamTLS(settings, .silent)
    if settings.proxyFeatures.hasTenants { _ = try TenantsFile.read(settings.proxyFeatures.tenantsFile) }
    // A check does not call the discovery service.
    if !settings.usesToken, settings.discoveryDomain.isEmpty {
      _ = try InitialPeers(settings, file, .silent) { nil }
    }
  } catch { found.append("\(error)") }
  return found
}
