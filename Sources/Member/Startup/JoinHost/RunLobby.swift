import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdLifecycle
import EtcdPlatform
import EtcdStartPlan
import EtcdTelemetry
import EtcdTransport
import Glibc

/// Starts the lobby on a loop. It calls `restart` to end that loop for the next stage.
package typealias LobbyOpener = (EventLoop, _ restart: @escaping () -> Void) throws -> Void

/// It lives until the process exits or executes the next stage. Only the main thread uses it.
private let lobby: PerProcess<Lobby?> = PerProcess { nil }

/// The lobby's peer port is closed, as it is unless a signed reply shows a member that may lack the join secret.
package var isLobbyClosed: Bool { lobby.value?.isPeerPortClosed == true }

/// Runs the lobby until the process is to end or to change its stage.
///
/// - Parameter host: runs the loop, alone or with a proxy.
package func runLobby(
  _ facts: StartFacts, _ stage: Stage, log: Log, host: (@escaping LobbyOpener) throws -> ProgramEnd
) throws -> ProgramEnd {
  var outcome: Result<Handover, any Error>?
  let end = try host { loop, restart in
    lobby.value = try Lobby(facts, loop, log: log) {
      outcome = $0
      restart()
    }
  }
  lobby.value?.stop()
  guard let outcome, [.code(0), .nextStage, .upgrade].contains(end) else { return end }
  let next = stage.enter(try outcome.get())
  // An upgrade that was already draining has passed its check. A program that cannot read the handover begins in the lobby.
  return end == .upgrade ? end : next
}

package func runAlone(_ configuration: LiveConfiguration, _ log: Log, _ open: LobbyOpener) throws -> ProgramEnd
{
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
