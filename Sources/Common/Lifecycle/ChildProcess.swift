import EtcdBase
import EtcdEvent
import EtcdPlatform
import Glibc

/// Waits on the event loop for a child process to exit.
package final class ChildProcess {
  let id: pid_t
  /// Called once: with nil after exit status 0, and otherwise with a description such as "exit status 1".
  var onExit: (_ failure: String?) -> Void = { _ in }
  /// Nil once the process has been reaped, because its ID may then be reused.
  private var timer: Timer?

  init(_ id: pid_t, _ loop: EventLoop) {
    self.id = id
    timer = Timer(loop, every: Limits.Upgrade.pollInterval) { [weak self] in self?.poll() }
  }

  package func send(_ signal: Int32) { if timer != nil { kill(id, signal) } }

  private func poll() {
    var status: Int32 = 0
    guard waitpid(id, &status, WNOHANG) != 0 else { return }
    timer = nil
    exchange(&onExit, with: { _ in })(failureText(waitStatus: status))
  }
}
