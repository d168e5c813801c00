import EtcdBase
import EtcdPlatform
import Glibc

/// The event loop of one thread. A turn waits for events, runs their callbacks, then the posted work, then `onTurnEnd`.
///
/// Whatever uses a loop keeps it alive, so objects may be released in any order.
package final class EventLoop {
  package private(set) var network: any Network
  package private(set) var poller: any Poller
  let thread: LoopThread = LoopThread()
  /// One read buffer for all sockets of the loop; its bytes are valid during a callback only.
  let scratch: UnsafeMutableRawBufferPointer
  /// Runs once at the end of each turn. Propose, write and flush here what the turn has gathered.
  package var onTurnEnd: (() -> Void)?

  private var posted: [() -> Void] = []
  private var isStopping = false
  private var cachedNow = Instant(nanoseconds: 0)
  private var isNowStale = true
  /// The start of the previous turn, or an earlier time. Bytes of connections accepted since then may not be read yet.
  package private(set) var previousTurn = Instant(nanoseconds: 0)
  /// Turns run so far.
  package private(set) var turns: UInt64 = 0

  package init() {
    network = localNetwork.value
    poller = network.makePoller()
    scratch = .allocate(byteCount: Limits.Connection.outgoingReadBytes, alignment: 16)
  }

  deinit { scratch.deallocate() }

  /// Gives the listeners and connections of this loop another network. Call it before making any.
  package func use(_ network: any Network) {
    self.network = network
    poller = network.makePoller()
  }

  /// The monotonic clock, read once per turn.
  package var now: Instant {
    thread.assertIsCurrent()
    if isNowStale { readClock() }
    return cachedNow
  }

  /// Reads the clock again, so that `now` is not earlier than any request of this turn, even if the process was paused meanwhile.
  package func advanceNow() { readClock() }

  /// Separate, so that `now` stays small enough to be inlined.
  @inline(never) private func readClock() {
    cachedNow = System.now
    isNowStale = false
  }

  /// The monotonic clock, read now. For work that limits how long it holds the loop.
  package var clock: Instant { Self.clock }
  /// The same for code without a loop.
  package static var clock: Instant { System.now }

  /// A clock that goes on while the computer sleeps. It is read each time, not once a turn: the process may have been stopped in between.
  package static var bootClock: Instant { System.current.bootClock }

  /// The wall clock in nanoseconds since 1970, read now.
  package var wallNanoseconds: Int64 { System.wallNanoseconds }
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
    previousTurn = cachedNow
    isNowStale = true
    poller.poll(waits: waits && posted.isEmpty && !isStopping)
    runPosted()
    onTurnEnd?()
    turns &+= 1
  }

  /// Ends `run` after the current turn. From another thread: post a message to an `Inbox`.
  package func stop() {
    thread.assertIsCurrent()
    isStopping = true
  }

  /// Drops the posted work and `onTurnEnd`, whose objects would keep the loop and themselves alive. Call it when the loop will not run again.
  package func close() {
    onTurnEnd = nil
    // Releasing them may post more.
    while !posted.isEmpty { _ = exchange(&posted, with: []) }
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
