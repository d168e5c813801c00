import EtcdBase
import EtcdPlatform
import Glibc

/// Wakes a loop from any thread. To send a message with it, use an `Inbox`.
package final class Wake: Sendable {
  private let network: any Network = localNetwork.value
  fileprivate let descriptor: Int32

  package init() {
    descriptor = network.makeWake()
    invariant(descriptor >= 0, "no descriptor for a wake: \(systemText(errno))")
  }

  deinit { network.close(descriptor) }

  /// May be called from any thread. Several signals in one turn wake the loop once.
  package func signal() { network.signal(wake: descriptor) }

  /// Blocks a thread that has no loop. Returns whether there is a signal, and leaves it pending.
  package func wait(for span: TimeSpan) -> Bool { network.wait(forWake: descriptor, atMost: span) }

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

  fileprivate init(_ loop: EventLoop, _ wake: Wake, _ woken: @escaping () -> Void) {
    self.wake = wake
    self.woken = woken
    handle = EventHandle(
      loop, .wake(wake.descriptor),
      { _, _, context in withTarget(context, WakeWatch.self) { $0.fire() } }, self)
    handle?.add()
  }

  private func fire() {
    handle?.poller.acknowledge(wake: wake.descriptor)
    woken()
  }
}
