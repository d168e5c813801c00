import EtcdBase
import EtcdEvent
import EtcdHTTP

/// The reads below `/kv/` that wait to begin. It paces them by the memory that their pages need, because one change can wake thousands of
/// requests that share nothing.
///
/// Small and large reads wait in separate lanes, so a crowd of lists does not delay the read of a key.
final class ReadQueue {
  struct Ticket {
    fileprivate let lane: Int
    fileprivate let bytes: Int
    fileprivate let round: Int
  }

  private struct Lane {
    var waiting: ArraySlice<SharedRead> = []
    /// The expected bytes of the reads that have begun in this round, and have not ended.
    var runningBytes: Int = 0
  }

  /// The bytes of pages that are arriving or being handed out.
  var heldBytes: Int = 0
  /// That of the clients' connections.
  var budget: ByteBudget = ByteBudget()
  private var lanes: [Lane] = [Lane(), Lane()]
  private var nextLane: Int = 0
  /// A read counts only in the round in which it began. One that waits for an unreachable member, or in its tenant's queue, then holds up
  /// no others.
  private var round: Int = 0
  private var roundsWithoutLargeRead: Int = 0
  private let loop: EventLoop
  private let wake: () -> Void
  private lazy var roundTimer: Timer = Timer(loop) { [weak self] in self?.beginRound() }

  private static let smallLane: Int = 0
  private static let largeLane: Int = 1

  /// - Parameter wake: called when `next` may have a read again.
  init(_ loop: EventLoop, wake: @escaping () -> Void) {
    self.loop = loop
    self.wake = wake
  }

  func add(_ read: SharedRead) {
    let isLarge: Bool = read.expectedBytes > Limits.KeyReads.smallPageBytes
    lanes[isLarge ? Self.largeLane : Self.smallLane].waiting.append(read)
    wake()
  }

  /// A read that may begin now. `release` must follow.
  func next() -> SharedRead? {
    for _ in lanes.indices {
      nextLane = (nextLane + 1) % lanes.count
      if let read = take(from: nextLane) { return read }
    }
    return nil
  }

  private func take(from lane: Int) -> SharedRead? {
    guard !lanes[lane].waiting.isEmpty else { return nil }
    guard hasRoom(lane) else {
      if !roundTimer.isRunning { roundTimer.once(after: Limits.KeyReads.roundTime) }
      return nil
    }
    let read: SharedRead = lanes[lane].waiting.removeFirst()
    if lanes[lane].waiting.isEmpty { lanes[lane].waiting = [] }
    if lane == Self.largeLane, !read.requests.isEmpty { roundsWithoutLargeRead = 0 }
    let bytes: Int = max(read.expectedBytes, Limits.KeyReads.smallPageBytes / 2)
    lanes[lane].runningBytes += bytes
    read.ticket = Ticket(lane: lane, bytes: bytes, round: round)
    return read
  }

  private func hasRoom(_ lane: Int) -> Bool {
    guard lanes[lane].runningBytes < Limits.KeyReads.runningBytes else { return false }
    guard lane == Self.largeLane else { return true }
    let isMemoryShort: Bool = budget.isFullOfSharedBodies || heldBytes > mostHeldBytes / 2
    return !isMemoryShort || roundsWithoutLargeRead >= Limits.KeyReads.roundsBetweenTightReads
  }

  private var mostHeldBytes: Int { budget.tightBytes / 4 }

  /// Whether a running read may hold `count` bytes. If not, it must end, and wait in the lane of large reads.
  func allows(_ count: Int, insteadOf held: Int, for read: SharedRead) -> Bool {
    guard count > max(held, Limits.KeyReads.smallPageBytes) else { return true }
    if read.ticket?.lane == Self.smallLane, budget.isFullOfSharedBodies { return false }
    return heldBytes - held <= mostHeldBytes
  }

  func release(_ read: SharedRead) {
    guard let ticket = read.ticket.take(), ticket.round == round else { return }
    lanes[ticket.lane].runningBytes -= ticket.bytes
    if !lanes[ticket.lane].waiting.isEmpty { wake() }
  }

  func beginRound() {
    round += 1
    roundsWithoutLargeRead += 1
    for lane in lanes.indices { lanes[lane].runningBytes = 0 }
    wake()
  }
}
