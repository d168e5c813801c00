import CEtcdLibevent
import CEtcdShim
import EtcdBase
import Glibc

/// Wakes a loop from any thread. To send a message with it, use an `Inbox`.
package final class Wake: Sendable {
  fileprivate let descriptor: Int32

  package init() {
    descriptor = cshim_eventfd()
    invariant(descriptor >= 0, "no descriptor for a wake: \(systemText(errno))")
  }

  deinit { Glibc.close(descriptor) }

  /// May be called from any thread. Several signals in one turn wake the loop once.
  package func signal() {
    var one: UInt64 = 1
    while write(descriptor, &one, 8) == -1, errno == EINTR {}
  }

  /// Blocks a thread that has no loop. Returns whether there is a signal, and leaves it pending.
  package func wait(for span: TimeSpan) -> Bool {
    var request = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
    return poll(&request, 1, Int32(clamping: span.nanoseconds / 1_000_000)) > 0
  }

  /// Runs `woken` on the loop after each signal, as long as the returned watch is kept.
  package func watch(on loop: EventLoop, _ woken: @escaping () -> Void) -> WakeWatch {
    WakeWatch(loop, self, woken)
  }
}

/// The loop's end of a `Wake`.
package final class WakeWatch {
  private var handle: EventHandle?
  private let wake: Wake
  private let woken: () -> Void
  /// Every signal then is an event of its own, which saves the system call that resets the counter.
  private let isEdgeTriggered: Bool

  fileprivate init(_ loop: EventLoop, _ wake: Wake, _ woken: @escaping () -> Void) {
    self.wake = wake
    self.woken = woken
    isEdgeTriggered = event_base_get_features(loop.base) & Int32(EV_FEATURE_ET.rawValue) != 0
    handle = EventHandle(
      loop, wake.descriptor, EV_READ | EV_PERSIST | (isEdgeTriggered ? EV_ET : 0),
      { _, _, context in withTarget(context, WakeWatch.self) { $0.fire() } }, self)
    handle?.add()
  }

  private func fire() {
    var count: UInt64 = 0
    if !isEdgeTriggered { _ = read(wake.descriptor, &count, 8) }
    woken()
  }
}
