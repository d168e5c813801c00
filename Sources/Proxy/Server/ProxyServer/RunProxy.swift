import EtcdBase
import EtcdConfig
import EtcdDownstream
import EtcdEvent
import EtcdLifecycle
import EtcdTelemetry
import EtcdTransport
import EtcdUpstream
import Glibc

/// Runs `etcd proxy` until a signal.
package func runProxy(
  _ settings: UnifiedProxySettings, _ live: LiveConfiguration, log: Log, seed: UInt64,
  complain: (String) -> Void
) -> ProgramEnd {
  signal(SIGUSR1, SIG_IGN)
  return runProgram(live, CertificateUses(settings), log: log, complain: complain) { loop in
    if let problem = HTTPServer.tooFewDescriptors() { throw ProxyFailure(problem) }
    let usesServerRecords: Bool = settings.choosesServerRecords()
    let configuration = try ProxyConfiguration(settings, usesServerRecords: usesServerRecords)
    var flags: Set<String> = [
      "endpoints", "initial-cluster", "endpoint-weights", "nearest-first", "failure-wait", "refresh-interval",
      "dial-timeout", "drain-timeout", "drain-delay",
    ]
    func allowReload(_ apply: @escaping (ProxyConfiguration, @escaping () -> Void) throws -> Void) {
      live.allowReload(of: flags) { (new: UnifiedProxySettings, done) in
        guard new.endpoints.isEmpty == settings.endpoints.isEmpty,
          new.base.initialCluster.isEmpty == settings.base.initialCluster.isEmpty
        else {
          throw ProxyFailure("another way of finding the members needs a restart or SIGUSR2")
        }
        try apply(ProxyConfiguration(new, usesServerRecords: usesServerRecords), done)
      }
    }
    if settings.isTCP {
      let program = try GatewayProgram(
        loop, configuration, listenAddress: configuration.listenURLs[0].authority, seed: seed, log: log)
      allowReload(program.reload)
      return program
    }
    let engine = try ProxyEngine(loop, configuration, seed: seed, log: log)
    engine.allowReloadOfTenants(live)
    flags.formUnion(
      ProxyEngine.reloadableFlags.union([
        "readonly", "max-request-bytes", "max-response-bytes", "read-timeout", "write-timeout",
        "dial-keepalive-time", "dial-keepalive-timeout", "permit-without-stream",
      ]))
    allowReload(engine.reload)
    return engine
  }
}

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
    let engine = try ProxyEngine(loop, ProxyConfiguration(settings), seed: seed, log: log)
    engine.allowReloadOfTenants(configuration)
    let flags: Set<String> = ProxyEngine.reloadableFlags.union([
      "proxy", "initial-cluster", "proxy-endpoint-weights", "proxy-nearest-first", "max-request-bytes",
      "proxy-failure-wait", "proxy-refresh-interval", "proxy-dial-timeout", "proxy-read-timeout",
      "proxy-write-timeout", "proxy-drain-timeout", "proxy-drain-delay",
    ])
    if companion == nil {
      configuration.allowReload(of: flags) { (new: Settings, done) in
        try engine.reload(ProxyConfiguration(new), done)
      }
    }
    return engine
  }
}

/// Runs `etcd grpc-proxy start` until a signal.
///
/// - Parameter complain: prints why the proxy cannot start.
package func runGRPCProxy(
  _ settings: GRPCProxySettings, _ configuration: LiveConfiguration, log: Log, seed: UInt64,
  complain: (String) -> Void
) -> ProgramEnd {
  if settings.skipsVerification {
    log(
      .warning,
      "--insecure-skip-tls-verify was given, this grpc proxy process skips authentication of etcd server TLS "
        + "certificates. This option should be enabled only for testing purposes.")
  }
  return runProgram(configuration, CertificateUses(settings), log: log, complain: complain) { loop in
    let engine = try ProxyEngine(loop, ProxyConfiguration(settings), seed: seed, log: log)
    engine.allowReloadOfTenants(configuration)
    let flags: Set<String> = ProxyEngine.reloadableFlags.union([
      "readonly", "endpoints", "endpoint-weights", "nearest-first", "endpoints-auto-sync-interval",
      "max-send-bytes",
      "max-recv-bytes", "dial-keepalive-time", "dial-keepalive-timeout", "permit-without-stream",
      "drain-timeout", "drain-delay",
    ])
    configuration.allowReload(of: flags) { (new: GRPCProxySettings, done) in
      try engine.reload(ProxyConfiguration(new), done)
    }
    return engine
  }
}

/// Runs `etcd gateway start` until a signal.
package func runGateway(
  _ settings: GatewaySettings, _ configuration: LiveConfiguration, log: Log, seed: UInt64,
  complain: (String) -> Void
) -> ProgramEnd {
  runProgram(configuration, CertificateUses(settings), log: log, complain: complain) { loop in
    let program = try GatewayProgram(
      loop, ProxyConfiguration(settings), listenAddress: settings.listenAddress, seed: seed, log: log)
    let flags: Set<String> = [
      "endpoints", "endpoint-weights", "nearest-first", "retry-delay", "drain-timeout", "drain-delay",
    ]
    configuration.allowReload(of: flags) { (new: GatewaySettings, done) in
      try program.reload(ProxyConfiguration(new), done)
    }
    return program
  }
}
