import EtcdBase
import Glibc

/// Calls back after a time, once or repeatedly. Releasing the timer cancels it.
package final class Timer {
  private var handle: EventHandle?
  private let fired: () -> Void
  private var interval: TimeSpan?

  /// An idle timer; start it with `once` or `every`.
  package init(_ loop: EventLoop, _ fired: @escaping () -> Void) {
    self.fired = fired
    handle = EventHandle(loop, .timer, { _, _, context in withTarget(context, Timer.self) { $0.fire() } }, self)
  }

  package convenience init(_ loop: EventLoop, after span: TimeSpan, _ fired: @escaping () -> Void) {
    self.init(loop, fired)
    once(after: span)
  }

  package convenience init(_ loop: EventLoop, every span: TimeSpan, _ fired: @escaping () -> Void) {
    self.init(loop, fired)
    every(span)
  }

  /// Fires once after `span`; an earlier setting is replaced.
  package func once(after span: TimeSpan) {
    interval = nil
    handle?.add(after: span)
  }

  /// Fires every `span`, measured from one call to the next.
  package func every(_ span: TimeSpan) {
    interval = span
    handle?.add(after: span)
  }

  package func cancel() {
    interval = nil
    handle?.remove()
  }

  package var isRunning: Bool { handle?.isAdded ?? false }

  private func fire() {
    handle?.didFire()
    if let interval { handle?.add(after: interval) }
    fired()
  }
}

/// Calls back on the loop when the process receives a signal. All watches of a process must be on one loop.
package final class SignalWatch {
  private var handle: EventHandle?
  private let arrived: () -> Void

  package init(_ loop: EventLoop, _ signal: Int32, _ arrived: @escaping () -> Void) {
    self.arrived = arrived
    handle = EventHandle(
      loop, .signal(signal),
      { _, _, context in withTarget(context, SignalWatch.self) { $0.arrived() } }, self)
    handle?.add()
  }

  /// A signal that is ignored, as SIGHUP is under `nohup`, must not be watched. It then stays ignored for children too.
  package static func isIgnored(_ signal: Int32) -> Bool {
    var action = sigaction()
    sigaction(signal, nil, &action)
    return unsafeBitCast(action.__sigaction_handler.sa_handler, to: UInt.self) == 1
  }
}
