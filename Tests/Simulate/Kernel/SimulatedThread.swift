import CEtcdFibers
import EtcdBase

/// A thread of a simulated process. It runs until it blocks, and no other thread runs in the meantime.
final class SimulatedThread {
  private(set) static var running: SimulatedThread?

  static var current: SimulatedThread {
    guard let running else { broken("only a simulated thread can block") }
    return running
  }

  let process: SimulatedProcess
  var pointer: UnsafeMutableRawPointer?
  /// Called whenever the thread has blocked or was killed while it ran. The argument is true between two turns of an event loop.
  var onBlocked: ((Bool) -> Void)?
  private var isBetweenTurns: Bool = false
  private var hasReadInTurn: Bool = false
  private var fiber: OpaquePointer?
  private let body: () -> Void
  /// Counts the calls of `block`, so that the timeout of an earlier one is ignored.
  private var waits: UInt64 = 0
  private var isWaking: Bool = false
  private var hasEnded: Bool = false
  private var joiner: SimulatedThread?

  init(in process: SimulatedProcess, _ body: @escaping () -> Void) {
    self.process = process
    self.body = body
    fiber = fiber_create { SimulatedThread.current.runBody() }
    wake()
  }

  private func runBody() {
    body()
    hasEnded = true
    joiner?.wake()
    fiber_suspend()
  }

  /// Blocks the calling thread, which must be this one, until `wake` or the deadline.
  func block(until deadline: Instant? = nil, isBetweenTurns: Bool = false) {
    if let deadline { scheduler.at(deadline) { [waits] in self.resume(from: waits) } }
    self.isBetweenTurns = isBetweenTurns
    if isBetweenTurns { hasReadInTurn = false }
    fiber_suspend()
  }

  /// Call it before the thread reads a socket. If it is preempted or paused there, more bytes arrive in the middle of its turn.
  func willRead() {
    if exchange(&hasReadInTurn, with: true), exchange(&process.pausesInTurn, with: false) {
      process.pause()
      block(until: now)
    } else if chance.oneIn(process.machine.readsPerPreemption) {
      sleep(until: now + chance.span(upTo: process.machine.longestWakeDelay))
    }
  }

  /// Schedules the thread after a seeded delay, as a kernel would.
  func wake() {
    guard !isWaking, Self.running !== self else { return }
    isWaking = true
    let delay = chance.span(upTo: chance.oneIn(200) ? process.machine.longestWakeDelay : .microseconds(50))
    scheduler.after(delay) { [waits] in self.resume(from: waits) }
  }

  /// Schedules the thread before every later event.
  func wakeAtOnce() { scheduler.at(now) { [waits] in self.resume(from: waits) } }

  func join() {
    joiner = .current
    while !hasEnded { Self.current.block() }
  }

  /// The thread never continues.
  func discard() {
    hasEnded = true
    if Self.running !== self, let fiber = fiber.take() { fiber_destroy(fiber) }
  }

  private func resume(from wait: UInt64) {
    guard wait == waits, let fiber else { return }
    guard !process.isPaused else { return process.wakeAfterPause(self) }
    waits += 1
    isWaking = false
    Self.running = self
    process.enter()
    fiber_resume(fiber)
    Self.running = nil
    onBlocked?(isBetweenTurns && !hasEnded)
    guard hasEnded else { return }
    discard()
    process.forget(self)
  }

  fileprivate func sleep(until end: Instant) {
    while now < end { block(until: end) }
  }
}

/// Blocks the calling thread for a span of true time.
func sleep(_ span: TimeSpan) { SimulatedThread.current.sleep(until: now + span) }

/// Blocks the calling thread until the condition holds, and returns false if it does not in time.
@discardableResult
func poll(atMost limit: TimeSpan, every interval: TimeSpan = .milliseconds(50), until isDone: () -> Bool)
  -> Bool
{
  let end = now + limit
  while !isDone() {
    guard now < end else { return false }
    sleep(interval)
  }
  return true
}
