import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoin
import EtcdJoinHost
import EtcdLifecycle
import EtcdPeers
import EtcdPlatform
import EtcdProxyServer
import EtcdServer
import EtcdStartPlan
import EtcdTelemetry

/// Carries out the plan of one stage. As etcd 3.4: etcdmain/etcd.go, startEtcdOrProxyV2.
func run(
  _ settings: Settings, _ stage: Stage, _ configuration: LiveConfiguration, _ log: Log,
  in process: some ServerProcess
) -> ProgramEnd {
  let seed = System.current.randomNumber()
  let facts = StartFacts(reading: settings, after: stage.handover)
  if facts.contradiction == nil { announce(facts, log) }
  switch facts.plan {
  case .refuse(let reason): return refuse(reason)
  case .proxy: return proxy(settings)
  case .serve, .bootstrap, .force, .repair, .refuseData:
    stage.resumeAfterUpgrade(as: settings.join.isOn ? .admitted(PeerRoutes()) : nil)
    return switch runMember(facts, stage, configuration, log: log, seed: seed) {
    case .ended(let end): end
    case .clusterIsFull: proxy(settings)
    }
  case .wait, .pledge, .setAside, .installRestore:
    stage.resumeAfterUpgrade(as: stage.handover == .removed ? .removed : .recheck)
    return lobby { try runAlone(configuration, log.named("join"), $0) }
  case .standBy:
    stage.resumeAfterUpgrade(as: .standby)
    // The proxy's files are inside `member`, because a `proxy` directory beside it would make every later start a proxy.
    var standby = settings
    standby.proxy = "on"
    standby.dataDirectory = settings.directory.member
    return lobby { proxy(standby, companion: $0, standby: try StandbyTLS(settings, log)) }
  }

  func lobby(host: (@escaping LobbyOpener) throws -> ProgramEnd) -> ProgramEnd {
    if !facts.hasData, let obstacle = process.obstacle(toWritingIn: settings.directory.path) {
      return refuse(obstacle)
    }
    do { return try runLobby(facts, stage, log: log.named("join"), host: host) } catch {
      return refuse("\(error)")
    }
  }

  func proxy(_ settings: Settings, companion: LobbyOpener? = nil, standby: StandbyTLS? = nil) -> ProgramEnd {
    runProxy(
      settings.proxySettings, configuration, log: log, seed: seed, complain: process.complain,
      companion: companion, standby: standby)
  }

  func refuse(_ reason: String) -> ProgramEnd {
    log.markFailedStart()
    log(.critical, reason)
    return .code(1)
  }
}

private func announce(_ facts: StartFacts, _ log: Log) {
  let name = facts.use.rawValue
  if facts.use != .nothing, !facts.settings.join.isOn {
    log(
      .notice, "the server is already initialized as \(name) before, starting as etcd \(name)...",
      zap: ZapLine(
        .info, "server has been already initialized", LogField("data-dir", facts.settings.dataDirectory),
        LogField("dir-type", name)))
  }
  if let warning = facts.warning { log(.warning, warning) }
}

/// Why a running server must not continue with the new settings, although they are valid. Unknown keys are ignored in a file, so one
/// misspelled key or a truncated file can have these effects.
func conflict(running: any ProgramSettings, new: any ProgramSettings) -> String? {
  guard let running = running as? Settings, let new = new as? Settings else { return nil }
  let old = StartFacts(reading: running)
  let next = StartFacts(reading: new)
  if old.isProxy, !next.isProxy { return StartFacts.proxyBecomesMember }
  if running.proxy == "readonly", new.proxy == "off" {
    return
      "the key proxy is missing or off, which would make this readonly proxy writable; write \"proxy: on\" if that is intended"
  }
  guard !old.isProxy, old.use != .nothing else { return nil }
  guard next.use == old.use else {
    return
      "the data of this member is in \(running.dataDirectory), but the new data-dir is \(new.dataDirectory)"
  }
  guard old.hasWAL, !next.hasWAL else { return nil }
  return
    "the WAL of this member is in \(running.directory.wal), but the new configuration expects it in \(new.directory.wal)"
}
