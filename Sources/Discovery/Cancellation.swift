import CEtcdShim
import EtcdBase
import Glibc

/// Ends a pause from another thread.
final class Cancellation: Sendable {
  /// An eventfd. Readable from the call of `cancel` on.
  private let descriptor: Int32 = cshim_eventfd()

  deinit { if descriptor >= 0 { close(descriptor) } }

  func cancel() {
    var one: UInt64 = 1
    _ = write(descriptor, &one, 8)
  }

  var isCancelled: Bool { isSet(afterMilliseconds: 0) }

  /// Waits. Returns true as soon as it is cancelled, false after the timeout.
  func isSet(afterMilliseconds: Int32) -> Bool {
    let end = cshim_monotonic_now() + Int64(afterMilliseconds) * 1_000_000
    while true {
      var slot = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
      let left = max(0, (end - cshim_monotonic_now() + 999_999) / 1_000_000)
      let count = poll(&slot, 1, Int32(left))
      if count > 0 { return true }
      if count == 0, left == 0 || cshim_monotonic_now() >= end { return false }
    }
  }
}

/// Blocks the thread for this time. Only the end of the process cuts it short.
func sleep(for span: TimeSpan) { _ = Cancellation().isSet(afterMilliseconds: Int32(span.milliseconds)) }
