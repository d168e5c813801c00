import EtcdBase
import EtcdEvent

/// Divides the budget between the tenants. Requests start at once while it has room. When it is full, the lanes take turns: the one with
/// the least cost in progress for its weight goes first.
///
/// A lane can always use its fair part of the budget, and run one request. Work in progress cannot be taken back, so otherwise a tenant
/// with slow requests or stalled clients would hold up the others.
final class Scheduler {
  private struct Turn: Comparable {
    let lane: TenantLane
    private let bytesPerWeight: Int

    init(_ lane: TenantLane, _ next: TenantCall) {
      (self.lane, bytesPerWeight) = (lane, lane.runningBytes(with: next) / next.tenant.share.weight)
    }

    static func < (one: Turn, other: Turn) -> Bool { one.bytesPerWeight < other.bytesPerWeight }
    static func == (one: Turn, other: Turn) -> Bool { one.bytesPerWeight == other.bytesPerWeight }
  }

  let loop: EventLoop
  var budget: Budget = Budget()
  /// The total weight of the tenants that have requests waiting or in progress.
  var activeWeight: Int = 0
  /// The lanes that wait for room. Those that wait for their write rate are not among them.
  private var waiting: ObjectTable<TenantLane> = ObjectTable()
  /// Writes whose clients have given up. The members still execute them, so they keep their seats.
  private var abandoned: [TenantCall] = []
  private lazy var timer: Timer = Timer(loop) { [weak self] in self?.takeTurns() }

  init(_ loop: EventLoop) { self.loop = loop }

  /// - Parameter hasTurn: no other lane has a better claim to the free room.
  func hasRoom(for call: TenantCall, in lane: TenantLane, hasTurn: Bool = false) -> Bool {
    let bytes = lane.runningBytes(with: call)
    return lane.runningBytes == 0 || bytes * activeWeight <= budget.limitBytes * call.tenant.share.weight
      || (hasTurn || waiting.isEmpty) && budget.runningBytes - lane.runningBytes + bytes <= budget.limitBytes
  }

  func enlist(_ lane: TenantLane) {
    waiting[ObjectIdentifier(lane)] = lane
    wake()
  }

  /// Looks at the waiting lanes again in the next turn of the loop.
  func wake() { if !waiting.isEmpty { timer.once(after: .zero) } }

  func keepSeat(ofAbandoned call: TenantCall) { abandoned.append(call) }

  /// Members apply writes in order, so the reply to one shows that the earlier ones are done.
  func releaseAbandoned(startedBefore time: Instant) {
    let count = abandoned.firstIndex { $0.since >= time } ?? abandoned.count
    guard count > 0 else { return }
    for call in abandoned.prefix(count) { call.releaseSeat() }
    abandoned.removeFirst(count)
  }

  /// Call it every second.
  func tick() {
    releaseAbandoned(startedBefore: loop.clock - Limits.Tenants.occupiedTime)
    budget.grow(to: loop.clock)
    wake()
  }

  private func takeTurns() {
    var turns = BinaryHeap<Turn>()
    func offer(_ lane: TenantLane) {
      if let next = lane.nextCall() {
        turns.push(Turn(lane, next))
      } else {
        waiting[ObjectIdentifier(lane)] = nil
      }
    }
    for lane in waiting.values { offer(lane) }
    var hasTurn = true
    while let lane = turns.pop()?.lane {
      guard let call = lane.nextCall() else { continue }
      if hasRoom(for: call, in: lane, hasTurn: hasTurn) {
        lane.startNextCall()
        offer(lane)
      } else {
        hasTurn = false
      }
    }
  }
}
