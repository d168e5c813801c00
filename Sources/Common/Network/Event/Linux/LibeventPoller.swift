import CEtcdLibevent
import EtcdBase
import Glibc

/// One event base of libevent. Each of its events keeps it alive.
final class LibeventPoller: Poller {
  private let base: OpaquePointer
  /// Every signal of a wake then is an event of its own, which saves the system call that resets the counter.
  private let isEdgeTriggered: Bool

  init() {
    guard let base = event_base_new() else { broken("libevent gave no event base") }
    self.base = base
    isEdgeTriggered = event_base_get_features(base) & Int32(EV_FEATURE_ET.rawValue) != 0
  }

  deinit { event_base_free(base) }

  func makeEvent(_ trigger: Trigger, _ callback: Callback, context: UnsafeMutableRawPointer) -> OpaquePointer {
    let (descriptor, flags): (Int32, Int32) =
      switch trigger {
      case .timer: (-1, 0)
      case .readable(let descriptor): (descriptor, EV_READ | EV_PERSIST)
      case .writable(let descriptor): (descriptor, EV_WRITE)
      case .wake(let descriptor): (descriptor, EV_READ | EV_PERSIST | (isEdgeTriggered ? EV_ET : 0))
      case .signal(let number): (number, EV_SIGNAL | EV_PERSIST)
      }
    guard let event = event_new(base, descriptor, Int16(flags), callback, context) else {
      broken("libevent gave no event for descriptor \(descriptor)")
    }
    return event
  }

  func add(_ event: OpaquePointer) { event_add(event, nil) }

  func add(_ event: OpaquePointer, after span: TimeSpan) {
    let microseconds = max(0, span.nanoseconds / 1000 + (span.nanoseconds % 1000 > 0 ? 1 : 0))
    var time = timeval(tv_sec: Int(microseconds / 1_000_000), tv_usec: Int(microseconds % 1_000_000))
    event_add(event, &time)
  }

  func remove(_ event: OpaquePointer) { event_del(event) }
  func free(_ event: OpaquePointer) { event_free(event) }

  func acknowledge(wake: Int32) {
    var count: UInt64 = 0
    if !isEdgeTriggered { _ = read(wake, &count, 8) }
  }

  func poll(waits: Bool) {
    event_base_loop(base, EVLOOP_ONCE | (waits ? 0 : EVLOOP_NONBLOCK) | EVLOOP_NO_EXIT_ON_EMPTY)
  }
}
