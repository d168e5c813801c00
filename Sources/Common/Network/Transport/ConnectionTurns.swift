import EtcdBase
import EtcdEvent

/// Limits the time that one server's connections take of a turn: for their input, and for sending. The rest waits in a `Backlog`.
final class ConnectionTurns {
  private let loop: EventLoop
  private let ioThreads: IOThreads?
  /// False for the peer port, because Raft's messages never wait for clients.
  private let isLimited: Bool
  private var input: Backlog<(connection: Connection, bytes: Int)> = Backlog()
  private var inputBytes: Int = 0
  private var isInputPosted: Bool = false
  /// The last turn left input over, which new input must not overtake.
  private var isInputBehind: Bool = false
  private var dirty: [Connection] = []
  private var output: Backlog<Connection> = Backlog()
  /// The last turn in which `output` had its time.
  private var outputTurn: UInt64?

  init(_ loop: EventLoop, ioThreads: IOThreads?, isLimited: Bool) {
    self.loop = loop
    self.ioThreads = ioThreads
    self.isLimited = isLimited
  }

  // MARK: Input

  /// Input that arrives now must be kept for `proceed`.
  var defersInput: Bool {
    isLimited && (isInputBehind || loop.isTurnSpent) && inputBytes < Limits.Server.backlogBytes
  }

  /// Calls the connection's `proceed` later, not before the events of the present turn are handled.
  func enlist(_ connection: Connection, _ kind: TrafficKind, bytes: Int) {
    input.add((connection, bytes), kind)
    inputBytes += bytes
    postInput()
  }

  private func postInput() {
    if !exchange(&isInputPosted, with: true) { loop.post { [weak self] in self?.serveInput() } }
  }

  private func serveInput() {
    var time: Instant = loop.clock
    let end: Instant = time + Limits.Turn.promptTime
    while time < end || !isLimited, let (connection, bytes) = input.take(at: time) {
      inputBytes -= bytes
      connection.proceed()
      time = loop.clock
    }
    isInputPosted = false
    isInputBehind = !input.isEmpty
    if isInputBehind { postInput() }
  }

  // MARK: Output

  var isOutputBehind: Bool { !output.isEmpty }

  /// A socket with new space must wait for `flush`.
  var defersOutput: Bool { isLimited && (isOutputBehind || loop.isTurnSpent) }

  func wantFlush(_ connection: Connection) { dirty.append(connection) }

  func flush() {
    let isTimed: Bool = isLimited && !loop.isStopping
    var count: Int = 0
    var end: Instant?
    while count < dirty.count, output.isEmpty {
      if isTimed, count > 0, count % Limits.Server.flushesPerCheck == 0 {
        let time: Instant = loop.clock
        if let end, time >= end { break }
        end = end ?? time + Limits.Turn.promptTime
      }
      count += 1
      dirty[count - 1].flush()
    }
    if count < dirty.count || !output.isEmpty { flushCrowd(after: count, isTimed: isTimed) }
    ioThreads?.endTurn(dirty)
    if !dirty.isEmpty { dirty.removeAll(keepingCapacity: true) }
  }

  /// Leaves in `dirty` the connections that were flushed, of which the first `count` are already.
  private func flushCrowd(after count: Int, isTimed: Bool) {
    var count: Int = count
    var time: Instant = loop.clock
    // A proxy flushes several times in a turn.
    let hasTime: Bool = count == 0 && exchange(&outputTurn, with: loop.turns) != loop.turns
    let end: Instant = hasTime ? time + Limits.Turn.promptTime : time
    while true {
      for connection in dirty[count...] { output.add(connection, connection.outputKind) }
      dirty.removeSubrange(count...)
      guard time < end || !isTimed, let connection = output.take(at: time) else { break }
      dirty.append(connection)
      count += 1
      connection.flush()
      time = loop.clock
    }
    if !output.isEmpty { loop.post {} }
  }
}
