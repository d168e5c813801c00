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

  /// Also catches the other signals with which a terminal ends a command, unless they are ignored.
  package func includeHangupAndQuit() {
    for signal in [SIGHUP, SIGQUIT] where !SignalWatch.isIgnored(signal) { include(signal) }
  }

  private func include(_ signal: Int32) {
    watches.append(
      SignalWatch(loop, signal) { [unowned self] in
        isRaised = true
        onSignal?(signal)
      })
  }

  /// The error of a call that a signal ended.
  package static let failure = Failure(.error, "context canceled")
}
