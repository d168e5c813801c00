import EtcdCLI
import EtcdEvent
import Glibc

/// Catches SIGINT and SIGTERM. They end the current wait, so that the command can clean up.
package final class Interruption {
  package private(set) var isRaised = false
  private var watches: [SignalWatch] = []

  package init(_ loop: EventLoop) {
    for signal in [SIGINT, SIGTERM] {
      watches.append(SignalWatch(loop, signal) { [unowned self] in isRaised = true })
    }
  }

  /// The error of a call that a signal ended.
  package static let failure = Failure(.error, "context canceled")
}
