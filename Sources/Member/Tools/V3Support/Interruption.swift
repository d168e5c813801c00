import EtcdCLI
import EtcdEvent
import Glibc

/// Catches SIGINT and SIGTERM. They end the current wait, so that the command can clean up.
package final class Interruption {
  package private(set) var isRaised = false
  /// Called for each signal.
  package var onSignal: ((Int32) -> Void)?
  private let loop: EventLoop
  private var watches: [SignalWatch] = []

  package init(_ loop: EventLoop) {
    self.loop = loop
    include(SIGINT)
    include(SIGTERM)
  }

  /// Catches another signal too.
  package func include(_ signal: Int32) {
    watches.append(
      SignalWatch(loop, signal) { [unowned self] in
        isRaised = true
        onSignal?(signal)
      })
  }

  /// The error of a call that a signal ended.
  package static let failure = Failure(.error, "context canceled")
}
