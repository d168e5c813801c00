import EtcdBase
import Glibc

/// A progress line on the terminal for long work. It appears after half a second, changes at most five times a second
/// and is removed at the end. Never written to a file or a pipe.
package final class Progress {
  private static let delay = TimeSpan.milliseconds(500)
  private static let interval = TimeSpan.milliseconds(200)

  package let isShown: Bool
  private let write: (String) -> Void
  private var nextTime: Instant?
  private var isThere = false

  init(isShown: Bool, write: @escaping (String) -> Void = { Output.error($0) }) {
    self.isShown = isShown
    self.write = write
  }

  /// - Parameter besideOutput: the work also writes to standard output. Then there is no progress line if both streams
  /// go to a terminal, because they would mix.
  package convenience init(besideOutput: Bool = false) {
    self.init(isShown: isatty(2) == 1 && !(besideOutput && isatty(1) == 1))
  }

  deinit { clear() }

  package func show(at now: Instant, _ text: () -> String) {
    guard isShown else { return }
    guard let next = nextTime else {
      nextTime = now + Self.delay
      return
    }
    guard now >= next else { return }
    nextTime = now + Self.interval
    isThere = true
    write("\r\u{1B}[K" + text())
  }

  package func clear() {
    if isThere { write("\r\u{1B}[K") }
    isThere = false
  }
}
