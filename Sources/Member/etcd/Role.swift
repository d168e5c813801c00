import EtcdBase
import EtcdConfig
import EtcdJoinHost
import EtcdProxyServer
import EtcdServer
import EtcdStorage
import EtcdTelemetry

/// Runs a member or a proxy. The data directory decides; if it is empty, the flags do.
/// As etcd 3.4: etcdmain/etcd.go, startEtcdOrProxyV2.
func run(_ settings: Settings, _ log: Log, seed: UInt64) -> ProgramEnd {
  // The member checks its directory again, and then logs the details.
  let use: DataDirectory.Use
  do throws(DataDirectoryError) { use = try DataDirectory(settings.dataDirectory).use(SystemDisk()) } catch {
    log.named("etcdmain").markFailedStart()
    log.named("etcdmain")(.critical, "\(error)")
    return .code(1)
  }
  switch use {
  case .member, .proxy, .witness:
    if !settings.join.isOn { announceUse(use, settings, log.named("etcdmain")) }
    return use == .proxy && !settings.isWitness ? proxy() : member()
  case .nothing: return settings.proxy == "off" ? member() : proxy()
  }

  func member() -> ProgramEnd {
    if let end = runLobby(settings, log: log, runProxy: { runProxy($0, log: log, seed: seed, companion: $1) }) {
      return end
    }
    return switch runMember(settings, log: log, seed: seed) {
    case .ended(let end): end
    case .clusterIsFull: proxy()
    }
  }

  func proxy() -> ProgramEnd { runProxy(settings, log: log, seed: seed) }
}

private func announceUse(_ use: DataDirectory.Use, _ settings: Settings, _ log: Log) {
  let name = use.rawValue
  log(
    .notice, "the server is already initialized as \(name) before, starting as etcd \(name)...",
    zap: ZapLine(
      .info, "server has been already initialized", LogField("data-dir", settings.dataDirectory),
      LogField("dir-type", name)))
}
