import EtcdBase
import EtcdConfig
import EtcdEvent
import Glibc

/// Another program that runs while the event loop continues.
package final class RunningChild {
  /// Nil while it runs. A failure has the exit code that a shell would report.
  package private(set) var result: Result<Void, Failure>?
  private var id: pid_t = 0
  private var watch: SignalWatch?

  package init(_ command: [Argument], on loop: EventLoop) throws(Failure) {
    // Watch before the start, so that no exit is missed.
    watch = SignalWatch(loop, SIGCHLD) { [unowned self] in reap() }
    id = try Child.launch(command, environment: [])
  }

  /// Does nothing once it has exited, because another process may then have its ID.
  package func send(_ signal: Int32) { if result == nil { kill(id, signal) } }

  private func reap() {
    var status: Int32 = 0
    guard result == nil, waitpid(id, &status, WNOHANG) == id else { return }
    result = Child.result(ofStatus: status) { 128 + $0 }
  }
}
