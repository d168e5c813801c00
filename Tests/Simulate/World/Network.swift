import EtcdBackend
import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Links between members, and between clients and members.
final class Network {
  struct InFlight {
    var message: RaftMessage
    var from: Int
    var process: UInt32
    var to: Int
    var store: (any FrozenView)?
  }

  private let plan: Plan
  var inFlight = Slab<InFlight>()
  /// How many faults cut the way from one host to another; by `from * width + to`.
  private var cuts = [Int](repeating: 0, count: width * width)
  private var extra = [Int64](repeating: 0, count: width * width)
  private var lastArrival = [Int64](repeating: 0, count: width * width)
  private var clientCuts = [Int](repeating: 0, count: width)
  /// Parts of a thousand, added to the plan's.
  var loss = 0
  var doubling = 0
  var replyLoss = 0
  var isReordering = false
  var delay: Int64 = 0

  static let width = 32

  init(_ plan: Plan) {
    self.plan = plan
    loss = plan.loss
    doubling = plan.doubling
  }

  func cut(_ from: Int, _ to: Int, by count: Int) { cuts[from * Self.width + to] += count }
  func isCut(_ from: Int, _ to: Int) -> Bool { cuts[from * Self.width + to] > 0 }
  func slow(_ from: Int, _ to: Int, by span: Int64) { extra[from * Self.width + to] += span }
  func cutClients(_ host: Int, by count: Int) { clientCuts[host] += count }
  func isCutFromClients(_ host: Int) -> Bool { clientCuts[host] > 0 }

  /// Everything is well from now on.
  func heal() {
    for place in cuts.indices { (cuts[place], extra[place]) = (0, 0) }
    for place in clientCuts.indices { clientCuts[place] = 0 }
    (loss, doubling, replyLoss, isReordering, delay) = (0, 0, 0, false, 0)
  }

  /// When a message sent now arrives.
  func arrival(_ from: Int, _ to: Int, _ now: Int64, _ random: inout SeededRandom) -> Int64 {
    let link = from * Self.width + to
    var at = now + plan.latency + Int64(random.below(Int(plan.latency))) + delay + extra[link]
    if isReordering { at += Int64(random.below(300_000_000)) }
    if plan.isOrdered, !isReordering {
      at = max(at, lastArrival[link] + 1)
      lastArrival[link] = at
    }
    return at
  }
}

extension World {
  func send(_ message: RaftMessage, from host: Host, store: (any FrozenView)?) {
    guard let member = host.member, let target = hosts.first(where: { $0.record.id.rawValue == message.to })
    else {
      return lost(message, from: host.place, host.member?.process ?? 0)
    }
    if message.type == .snap { count(.snapshotSent) }
    if target.isWitness { target.offered = max(target.offered, LogEnd(message)) }
    if network.isCut(host.place, target.place) || random.below(1000) < network.loss {
      return lost(message, from: host.place, member.process)
    }
    var at = network.arrival(host.place, target.place, now, &random)
    if message.type == .snap { at += Int64(random.below(2_000_000_000)) }
    let flight = Network.InFlight(
      message: message, from: host.place, process: member.process, to: target.place, store: store)
    agenda.add(.message(network.inFlight.insert(flight)), at: at)
    // A proposal passed on twice would be two proposals. `MemoryNetworkTests` shows that the transport never sends one again.
    if message.type != .snap, message.type != .prop, network.doubling > 0, random.below(1000) < network.doubling
    {
      count(.messageDoubled)
      let again = network.arrival(host.place, target.place, now, &random) + Int64(random.below(2_000_000_000))
      agenda.add(.message(network.inFlight.insert(flight)), at: again)
    }
  }

  /// Each of `callers` soon finds that `peer` refuses connections, whether or not that is true. Messages in flight may arrive later.
  func refuse(_ callers: [Host], at peer: Host) {
    for caller in callers where caller !== peer {
      guard let member = caller.member else { continue }
      let delay = plan.latency + Int64(random.below(10_000_000))
      agenda.add(.refusal(host: caller.place, process: member.process, peer: peer.place), at: now + delay)
    }
  }

  /// As the transport reports it: a snapshot always, other messages where the stream notices.
  private func lost(_ message: RaftMessage, from host: Int, _ process: UInt32) {
    count(.messageLost)
    guard let member = hosts[host].member, member.process == process else { return }
    if message.type == .snap {
      count(.snapshotLost)
      member.replica.reportSnapshot(MemberID(message.to), isSent: false, now: member.now)
    } else if random.below(4) == 0 {
      member.replica.reportUnreachable(MemberID(message.to))
    }
  }

  func arrive(_ slot: Int, _ event: Event) {
    let flight = network.inFlight[slot]
    let target = hosts[flight.to]
    if target.pausedUntil != nil, target.member != nil {
      target.waiting.append(event)
      return
    }
    network.inFlight.remove(at: slot)
    guard let member = target.member, !network.isCut(flight.from, flight.to) else {
      return lost(flight.message, from: flight.from, flight.process)
    }
    if target.clusterID == hosts[flight.from].clusterID,
      member.stateMachine.membership.isRemoved(hosts[flight.from].record.id)
    {
      // The transport of a member that knows of the removal refuses, and the removed one stops.
      if let sender = hosts[flight.from].member, !sender.isRemoved {
        count(.toldOfRemoval)
        sender.isRemoved = true
      }
      return lost(flight.message, from: flight.from, flight.process)
    }
    guard member.admits(from: hosts[flight.from], process: flight.process) else {
      return lost(flight.message, from: flight.from, flight.process)
    }
    member.meet(hosts[flight.from])
    member.receive(overWire(flight.message), store: flight.store)
    if flight.message.type == .snap, let sender = hosts[flight.from].member, sender.process == flight.process {
      sender.replica.reportSnapshot(MemberID(flight.message.to), isSent: true, now: sender.now)
    }
  }

  /// The wire is part of the test: what is sent must survive being bytes.
  private func overWire(_ message: RaftMessage) -> RaftMessage {
    if message.entries.isEmpty, message.type != .snap, random.below(16) > 0 { return message }
    guard let decoded = try? RaftMessage(decoding: message.encoded()) else {
      finding("a message cannot be read back: \(message)")
    }
    return decoded
  }
}
