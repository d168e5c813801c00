import CEtcdLibevent
import CEtcdShim
import EtcdBase
import Glibc

/// The event loop of one thread. A turn waits for events, runs their callbacks, then the posted work, then `onTurnEnd`.
package final class EventLoop {
  let base: OpaquePointer
  let thread: LoopThread = LoopThread()
  /// One read buffer for all sockets of the loop; its bytes are valid during a callback only.
  let scratch: UnsafeMutableRawBufferPointer
  /// Runs once at the end of each turn. Propose, write and flush here what the turn has gathered.
  package var onTurnEnd: (() -> Void)?
  /// Replaces the system's network for the listeners and connections of this loop. Only for tests. Set it before making any.
  package var network: (any VirtualNetwork)?

  private var posted: [() -> Void] = []
  private var isStopping = false
  private var cachedNow = Instant(nanoseconds: 0)
  private var isNowStale = true
  /// The start of the previous turn, or an earlier time. Bytes of connections accepted since then may not be read yet.
  package private(set) var previousTurn = Instant(nanoseconds: 0)
  /// Turns run so far.
  package private(set) var turns: UInt64 = 0

  package init() {
    guard let base = event_base_new() else { broken("libevent gave no event base") }
    self.base = base
    scratch = .allocate(byteCount: Limits.Connection.outgoingReadBytes, alignment: 16)
  }

  deinit {
    event_base_free(base)
    scratch.deallocate()
  }

  /// The monotonic clock, read once per turn.
  package var now: Instant {
    thread.assertIsCurrent()
    if isNowStale {
      cachedNow = Instant(nanoseconds: cshim_monotonic_now())
      isNowStale = false
    }
    return cachedNow
  }

  /// The monotonic clock, read now. For work that limits how long it holds the loop.
  package var clock: Instant { Self.clock }
  /// The same for code that may run after its loop is gone, as closing a connection does when a tool exits.
  package static var clock: Instant { Instant(nanoseconds: cshim_monotonic_now()) }

  /// A clock that goes on while the computer sleeps. It is read each time, not once a turn: the process may have been stopped in between.
  package static var bootClock: Instant {
    var time = timespec()
    clock_gettime(CLOCK_BOOTTIME, &time)
    return Instant(nanoseconds: Int64(time.tv_sec) * 1_000_000_000 + Int64(time.tv_nsec))
  }

  /// The wall clock in nanoseconds since 1970, read now.
  package var wallNanoseconds: Int64 { cshim_realtime_now() }
  package var wallSeconds: Int64 { wallNanoseconds / 1_000_000_000 }

  /// Runs until `stop`, even while no event is registered.
  package func run() {
    isStopping = false
    thread.claim()
    while !isStopping { turn(waits: true) }
    thread.release()
  }

  /// Runs one turn. With `waits` it sleeps until an event arrives.
  package func turn(waits: Bool) {
    let flags =
      EVLOOP_ONCE | (waits && posted.isEmpty && !isStopping ? 0 : EVLOOP_NONBLOCK) | EVLOOP_NO_EXIT_ON_EMPTY
    previousTurn = cachedNow
    isNowStale = true
    event_base_loop(base, flags)
    runPosted()
    onTurnEnd?()
    turns &+= 1
  }

  /// Ends `run` after the current turn. From another thread: post a message to an `Inbox`.
  package func stop() {
    thread.assertIsCurrent()
    isStopping = true
  }

  /// Runs `work` in the next turn at the latest, before its end.
  package func post(_ work: @escaping () -> Void) {
    thread.assertIsCurrent()
    posted.append(work)
  }

  private func runPosted() {
    guard !posted.isEmpty else { return }
    for work in exchange(&posted, with: []) { work() }
  }
}

/// A libevent event. libevent holds an unretained pointer to `target`, so `target` must own the handle: its `deinit` then cancels
/// the event.
struct EventHandle: ~Copyable {
  private let event: OpaquePointer
  private let thread: LoopThread
  private(set) var isAdded = false

  init(
    _ loop: EventLoop, _ descriptor: Int32, _ flags: Int32, _ callback: @escaping event_callback_fn,
    _ target: AnyObject
  ) {
    loop.thread.assertIsCurrent()
    let context = Unmanaged.passUnretained(target).toOpaque()
    guard let made = event_new(loop.base, descriptor, Int16(flags), callback, context) else {
      broken("libevent gave no event for descriptor \(descriptor)")
    }
    event = made
    thread = loop.thread
  }

  deinit {
    thread.assertIsCurrent()
    event_free(event)
  }

  mutating func add() {
    thread.assertIsCurrent()
    guard !isAdded else { return }
    event_add(event, nil)
    isAdded = true
  }

  mutating func add(after span: TimeSpan) {
    thread.assertIsCurrent()
    let microseconds = max(0, span.nanoseconds / 1000 + (span.nanoseconds % 1000 > 0 ? 1 : 0))
    var time = timeval(tv_sec: Int(microseconds / 1_000_000), tv_usec: Int(microseconds % 1_000_000))
    event_add(event, &time)
    isAdded = true
  }

  mutating func remove() {
    thread.assertIsCurrent()
    guard isAdded else { return }
    event_del(event)
    isAdded = false
  }

  /// A one-shot event has run.
  mutating func didFire() { isAdded = false }
}

/// Calls `body` with the object behind a callback's context.
func withTarget<T: AnyObject>(_ context: UnsafeMutableRawPointer?, _ type: T.Type, _ body: (T) -> Void) {
  guard let context else { broken("an event lost its \(type)") }
  // Keep the object alive: its callback may drop the last reference to it.
  body(Unmanaged<T>.fromOpaque(context).takeUnretainedValue())
}
