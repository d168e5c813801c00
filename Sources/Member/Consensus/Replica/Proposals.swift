import EtcdBase
import EtcdWire

/// Proposed requests that wait to be applied, by number.
///
/// Bounded by the refusal of proposals when the log runs ahead of the state machine (`Limits.Replica.unappliedEntries`).
package struct Proposals {
  struct Waiting {
    var caller: any ReplicaCaller
    var deadline: Instant
  }

  private var waiting: [UInt64: Waiting] = [:]
  /// The numbers by deadline, which is also the order of proposal. An applied one is dropped when it reaches `head`. Entries
  /// are mostly applied in this order, so few applied ones stay here.
  private var order: [UInt64] = []
  /// Everything before this place in `order` is done.
  private var head = 0
  /// Proposals that were sent to a lost leader, with the time when they fail; the earliest first.
  private var orphans: [(id: UInt64, deadline: Instant)] = []

  package var count: Int { waiting.count }
  /// Numbers kept for their deadline, applied ones included.
  package var queueLength: Int { order.count - head }

  package init() {}

  /// `deadline` may not be before that of an earlier proposal.
  mutating func add(_ id: UInt64, _ caller: any ReplicaCaller, deadline: Instant) {
    waiting[id] = Waiting(caller: caller, deadline: deadline)
    order.append(id)
  }

  func contains(_ id: UInt64) -> Bool { waiting[id] != nil }

  /// Removes a proposal that was applied or failed; nil if no caller on this member waits for it.
  mutating func remove(_ id: UInt64) -> Waiting? {
    if head < order.count, order[head] == id { advance() }
    return waiting.removeValue(forKey: id)
  }

  /// Removes the proposals whose deadline has passed, the earliest first.
  mutating func removeExpired(now: Instant) -> [(id: UInt64, caller: any ReplicaCaller)] {
    var late: [(id: UInt64, caller: any ReplicaCaller)] = []
    while head < order.count {
      let id = order[head]
      if let found = waiting[id] {
        if found.deadline > now { break }
        waiting[id] = nil
        late.append((id, found.caller))
      }
      advance()
    }
    dropApplied()
    return late
  }

  /// Marks the proposals that were sent to a lost leader: they fail at `deadline`. The next leader may still apply them until
  /// then. `isHeld` returns true for those that were never sent.
  mutating func orphan(until deadline: Instant, unless isHeld: (UInt64) -> Bool) {
    var known = Set(orphans.map(\.id))
    for id in order[head...] where waiting[id] != nil && !isHeld(id) && known.insert(id).inserted {
      orphans.append((id, deadline))
    }
  }

  /// Lowers the orphans' deadline. Call when the next leader's first entry is applied: by then everything that the lost leader
  /// wrote to the log is applied too. The others fail, unless the lost leader still runs and forwards them by `deadline`.
  mutating func hastenOrphans(to deadline: Instant) {
    for place in orphans.indices { orphans[place].deadline = min(orphans[place].deadline, deadline) }
  }

  /// Removes the orphans whose deadline has passed.
  mutating func removeOrphans(now: Instant) -> [Waiting] {
    let count = orphans.prefix { $0.deadline <= now }.count
    if count == 0 { return [] }
    let lost = orphans[..<count].compactMap { waiting.removeValue(forKey: $0.id) }
    orphans.removeFirst(count)
    dropApplied()
    return lost
  }

  mutating func removeAll() -> [Waiting] {
    defer {
      waiting.removeAll()
      orphans.removeAll()
      order.removeAll()
      head = 0
    }
    return order[head...].compactMap { waiting[$0] }
  }

  private mutating func advance() {
    head += 1
    if head == order.count {
      order.removeAll(keepingCapacity: head <= Limits.Replica.finishedProposals)
      head = 0
    }
  }

  /// A proposal that is never applied keeps those behind it in `order`. When they are many, the applied ones are dropped.
  private mutating func dropApplied() {
    guard
      head > Limits.Replica.finishedProposals
        || queueLength > 2 * waiting.count + Limits.Replica.finishedProposals
    else { return }
    order = order[head...].filter { waiting[$0] != nil }
    head = 0
  }
}

/// Proposals that wait for a leader, during an election or a leadership transfer.
/// As etcd 3.4: raft/node.go, run; its leaders drop proposals during a transfer.
struct HeldProposals {
  /// Proposals of this member.
  private var own: [(id: UInt64, data: Bytes)] = []
  /// Proposals that other members forwarded to this one, which they take for the leader.
  private var messages: [(message: RaftMessage, since: Instant)] = []
  private var bytes = 0

  var isEmpty: Bool { own.isEmpty && messages.isEmpty }
  func contains(_ id: UInt64) -> Bool { own.contains { $0.id == id } }

  /// Returns false if there is no space.
  mutating func add(_ data: Bytes, id: UInt64) -> Bool {
    guard own.count < Limits.Replica.leaderlessProposals,
      bytes + data.count <= Limits.Replica.leaderlessProposalBytes
    else {
      return false
    }
    own.append((id, data))
    bytes += data.count
    return true
  }

  /// Returns false if there is no space.
  mutating func add(_ message: RaftMessage, now: Instant) -> Bool {
    let size = Self.size(message)
    guard messages.count < Limits.Replica.leaderlessProposals,
      bytes + size <= Limits.Replica.leaderlessProposalBytes
    else {
      return false
    }
    messages.append((message, now))
    bytes += size
    return true
  }

  mutating func removeAll() -> (own: [(id: UInt64, data: Bytes)], messages: [RaftMessage]) {
    defer { self = HeldProposals() }
    return (own, messages.map(\.message))
  }

  /// Drops proposals that no caller waits for any more. Other members give theirs up after an election timeout.
  mutating func drop(now: Instant, electionTimeout: TimeSpan, isWaiting: (UInt64) -> Bool) {
    if isEmpty { return }
    own.removeAll { !isWaiting($0.id) }
    messages.removeAll { now - $0.since > electionTimeout }
    bytes = own.reduce(0) { $0 + $1.data.count } + messages.reduce(0) { $0 + Self.size($1.message) }
  }

  private static func size(_ message: RaftMessage) -> Int {
    message.entries.reduce(0) { $0 + ($1.data?.count ?? 0) }
  }
}
