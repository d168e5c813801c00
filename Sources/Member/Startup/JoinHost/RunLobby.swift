import EtcdBase
import EtcdBootstrap
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdJoinSecret
import EtcdLifecycle
import EtcdPeers
import EtcdPlatform
import EtcdTelemetry
import EtcdTransport
import Glibc

/// Runs a proxy with these settings. `companion` is called with its loop before it starts, and with a function that drains it.
package typealias ProxyRunner = (
  Settings, _ companion: @escaping (EventLoop, _ restart: @escaping () -> Void) throws -> Void
) -> ProgramEnd

/// It lives until the process exits or executes the next stage. Only the main thread uses it.
private let lobby: PerProcess<Lobby?> = PerProcess { nil }

/// Runs the lobby until the process is to end or to change its stage. Returns nil at once if it should run as a member.
package func runLobby(
  _ settings: Settings, _ configuration: LiveConfiguration, log: Log, obstacleToWriting: (String) -> String?,
  runProxy: ProxyRunner
)
  -> ProgramEnd?
{
  let handover = Handover.received
  Resolver.inherit(handover.addresses)
  guard let target = settings.join.target else { return nil }
  let files = JoinFiles(localDisk.value, settings.directory)
  if JoinStage.current == .member, files.hasData || files.assignment != nil { return nil }
  let mustStay = handover.preventsStart || PreparedData(settings.directory).isCommitted
  if ForceMarker(localDisk.value, settings.directory).hasUnfinishedStart, !mustStay {
    return nil
  }
  if JoinStage.current == .removed, files.hasData, files.recordOfData == nil {
    log(
      .critical,
      "this member was removed, and cannot write to \(settings.dataDirectory). Move its data aside, and it joins again"
    )
    return .code(1)
  }
  // The first start with `--join` has nothing to check.
  if files.hasData, !files.needsRestoreCheck, files.recordOfData == nil, !settings.mayForce, !mustStay,
    (try? files.read()) != nil
  {
    return nil
  }
  let log = log.named("join")
  var outcome: Result<Handover, any Error>?
  func open(_ loop: EventLoop, restart: @escaping () -> Void) throws {
    lobby.value = try Lobby(settings, target, loop, log: log) {
      outcome = $0
      restart()
    }
  }
  do {
    if let obstacle = obstacleToWriting(settings.directory.path), !files.hasData {
      throw JoinFailure(obstacle)
    }
    let end =
      JoinStage.current == .proxy
      ? runProxy(settings.ofStandbyProxy, open) : try runAlone(configuration, log, open)
    lobby.value?.stop()
    return [.code(0), .upgrade].contains(end) ? try outcome?.get().enter() ?? end : end
  } catch {
    log.markFailedStart()
    log(.critical, "\(error)")
    return .code(1)
  }
}

private func runAlone(
  _ configuration: LiveConfiguration, _ log: Log, _ open: (EventLoop, @escaping () -> Void) throws -> Void
) throws -> ProgramEnd {
  signal(SIGPIPE, SIG_IGN)
  signal(SIGUSR1, SIG_IGN)
  HeldSignals.hold()
  let loop = EventLoop()
  defer { loop.close() }
  try open(loop) {
    ListeningSockets.keep()
    loop.stop()
  }
  let signals = ProgramSignals(loop, configuration, log) { _, name in
    log(.notice, "received \(name) signal, shutting down...")
    loop.stop()
  }
  signals.started()
  loop.run()
  return signals.finish()
}

extension Settings {
  /// The proxy's files are inside `member`, because a `proxy` directory beside it would make every later start a proxy.
  fileprivate var ofStandbyProxy: Settings {
    var proxy = self
    (proxy.proxy, proxy.dataDirectory) = ("on", directory.member)
    return proxy
  }
}
