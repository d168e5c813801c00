import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// A temporary child process that serves a proxy's new connections during an upgrade.
///
/// Supervisors, PID files and containers all require that the process keeps its ID, so the upgrade must be an exec. But exec drops all
/// connections, so the old program has to drain first, and somebody else has to accept clients in that time:
///
///     main process   old program serves ──── drains ── exec ── new program starts ── serves ─────────
///     bridge                   starts ────── serves ──────────────────────────────── drains ── exits
///
/// The listening sockets are open at all times. The bridge runs the new binary with the new configuration, so it also proves that these
/// work before the old program gives anything up.
final class BridgeProcess {
  let process: Supervisor
  /// The listening sockets of the new configuration, from the bridge's offer until the decision about it.
  private var sockets: [Int32] = []
  private var channel: BridgeChannel?
  private var timer: Timer?
  private(set) var isServing: Bool

  /// The bridge that the previous program of this process has started.
  init(inherited id: pid_t, _ loop: EventLoop) {
    process = Supervisor(inherited: id, on: loop)
    isServing = true
  }

  /// - Parameter offered: called when the bridge could serve, with the reason if it does not reach the cluster.
  init(_ loop: EventLoop, offered: @escaping (_ problem: String?) -> Void, timedOut: @escaping () -> Void)
    throws(UpgradeRefusal)
  {
    var ends: [Int32] = [-1, -1]
    guard socketpair(AF_UNIX, Int32(SOCK_SEQPACKET.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
      throw UpgradeRefusal("cannot create a socket: \(systemText(errno))")
    }
    defer { close(ends[1]) }
    (channel, isServing) = (BridgeChannel(ends[0]), false)
    process = try InstalledProgram.spawn(
      Array(ProcessArguments.words.dropFirst()), standard: [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO],
      named: [BridgeChannel.variable: ends[1]], loop)
    timer = Timer(loop, after: Limits.Upgrade.startTimeout, timedOut)
    channel?.receive(on: loop) { [unowned self] problem, sockets in
      self.sockets = sockets
      offered(problem.isEmpty ? nil : problem)
    }
  }

  deinit { endOffer() }

  /// Keeps the bridge's listening sockets for the next program of this process.
  func keepSockets() { ListeningSockets.keep(sockets) }

  func serve() {
    isServing = true
    channel?.send()
    endOffer()
  }

  /// The new program serves, so the bridge drains without the delay of a shutdown.
  func dismiss() { process.send(SIGUSR1) }

  /// A bridge that has clients shuts down as any proxy does.
  func stop() {
    process.send(isServing ? SIGTERM : SIGKILL)
    endOffer()
  }

  private func endOffer() {
    (channel, timer) = (nil, nil)
    for socket in exchange(&sockets, with: []) { close(socket) }
  }
}
