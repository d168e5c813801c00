import EtcdBase
import EtcdEvent
import EtcdPlatform

/// A connection whose socket an I/O thread can have.
protocol CarriedConnection: AnyObject {
  /// A thread has the socket, or will have it soon.
  var isCarried: Bool { get }
  func move(to thread: IOThread)
  func moveBack()
}

/// Moves the sockets of busy connections to I/O threads, and back when it is quiet.
///
/// The threads read, write and encrypt. Protocols and requests stay with the loop, which gets the bytes of all connections of a thread at
/// once. So a busy loop is relieved of all system calls for its clients. A quiet one answers without the way through other threads, and so does
/// one on a machine without a free processor.
package final class IOThreads {
  private let loop: EventLoop
  private let count: Int
  private var threads: [IOThread] = []
  private lazy var wake = Wake()
  private var watch: WakeWatch?
  private var use: ThreadUse
  private let runQueue = RunQueue()
  /// In this turn.
  private var moves = 0

  /// Nil for one thread: then the loop does all itself.
  package init?(_ loop: EventLoop, count: Int) {
    guard count > 1 else { return nil }
    self.loop = loop
    self.count = min(count, Limits.IOThread.threads)
    use = ThreadUse(at: loop.now)
  }

  deinit { stop() }

  /// Call it at the end of each turn, with the connections that had something to send.
  func endTurn(_ active: [Connection]) {
    if !active.isEmpty {
      use.addTurn(load: active.reduce(0) { $0 + 1 + $1.turnRequests / Limits.IOThread.requestsPerLoad })
    }
    if use.isDue(at: loop.now) { use.decide(at: loop.now, waitedTime: runQueue.waitedTime) }
    for connection in active { place(connection) }
    moves = 0
    for thread in threads { thread.flush() }
  }

  /// Moves a connection that is in use to where it belongs now.
  func place(_ connection: some CarriedConnection) {
    guard connection.isCarried != use.isWorthwhile, moves < Limits.IOThread.movesPerTurn else { return }
    moves += 1
    if !use.isWorthwhile {
      connection.moveBack()
    } else if let thread = leastUsed() {
      connection.move(to: thread)
    }
  }

  private func leastUsed() -> IOThread? {
    if threads.isEmpty { start() }
    return threads.lazy.filter(\.started.isRaised).min { $0.connectionCount < $1.connectionCount }
  }

  private func start() {
    threads = (0..<count).map { _ in IOThread(loopWake: wake) }
    watch = wake.watch(on: loop) { [unowned self] in
      for thread in threads { thread.receive() }
    }
  }

  /// Ends the threads after their last bytes.
  func stop() {
    for thread in threads { thread.stop() }
    threads = []
  }
}
