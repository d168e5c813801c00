import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoinHost
import EtcdLifecycle
import EtcdPlatform
import EtcdProxyServer
import EtcdServer
import EtcdTelemetry

/// Runs a member or a proxy. As etcd 3.4: etcdmain/etcd.go, startEtcdOrProxyV2.
func run(_ settings: Settings, _ configuration: LiveConfiguration, _ log: Log, in process: some ServerProcess)
  -> ProgramEnd
{
  let seed = System.current.randomNumber()
  // The member checks its directory again, and then logs the details.
  let role: Role
  do {
    role = try Role(settings)
    if BridgeChannel.toParent != nil, !role.isProxy { throw ConfigFailure.fatal(Role.proxyBecomesMember) }
  } catch {
    log.named("etcdmain").markFailedStart()
    log.named("etcdmain")(.critical, "\(error)")
    return .code(1)
  }
  if role.use != .nothing, !settings.join.isOn { announceUse(role.use, settings, log.named("etcdmain")) }
  if let warning = role.warning { log.named("etcdmain")(.warning, warning) }
  return role.isProxy ? proxy() : member()

  func member() -> ProgramEnd {
    if let end = runLobby(
      settings, configuration, log: log, obstacleToWriting: process.obstacle(toWritingIn:),
      runProxy: {
        runProxy(
          $0.proxySettings, configuration, log: log, seed: seed, complain: process.complain, companion: $1)
      })
    {
      return end
    }
    return switch runMember(settings, configuration, log: log, seed: seed, after: process.prepareRestart()) {
    case .ended(let end): end
    case .clusterIsFull: proxy()
    }
  }

  func proxy() -> ProgramEnd {
    runProxy(settings.proxySettings, configuration, log: log, seed: seed, complain: process.complain)
  }
}

private func announceUse(_ use: DataDirectory.Use, _ settings: Settings, _ log: Log) {
  let name = use.rawValue
  log(
    .notice, "the server is already initialized as \(name) before, starting as etcd \(name)...",
    zap: ZapLine(
      .info, "server has been already initialized", LogField("data-dir", settings.dataDirectory),
      LogField("dir-type", name)))
}
