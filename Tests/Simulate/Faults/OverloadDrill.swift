import EtcdBase
import EtcdPlatform
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Clients write twice as much as the members can apply, or as their links can carry, in a cluster that has no other fault.
///
/// Writes then wait for many seconds. A renewal needs neither the backlog nor the links' queues, and a read at the leader needs only
/// the entries that are committed, so neither may wait for those writes.
struct OverloadDrill {
  private enum Bottleneck { case processors, links }

  private static let duration: TimeSpan = .seconds(25)
  /// The cluster manages one put of this size in this time.
  private static let put: (bytes: Int, time: TimeSpan) = (1_000, .milliseconds(40))
  /// What a call may take that does not wait for the writes. It needs several turns of several busy members.
  private static let patience: TimeSpan = .seconds(2)

  private let caller: Caller = Caller("the overload drill", user: "root")
  private let bottleneck: Bottleneck =
    chance.oneIn(world.plan.hasZones ? 4 : 1) ? chance.among(.processors, .processors, .links) : .links

  func run() {
    let isCalm = poll(atMost: .seconds(20)) { world.nemesis.isIdle && world.isUndisturbed(for: .seconds(3)) }
    guard isCalm, let leader = world.leader else { return }
    say("an overload of the \(bottleneck) begins")
    caller.use(leader)
    let lease = caller.grant(ttl: 5).value
    let end = now + Self.duration
    let relieve = restrict()
    // A follower's heartbeat responses queue behind its proposals, so the leader must have a quorum without it.
    let voters = world.members.filter(\.isDataVoter)
    let flooded = chance.pick(voters.count >= 3 ? voters + [leader] : []) ?? leader
    world.clientProcess.spawn {
      PipeliningClient("the flood").flood(
        flooded, every: TimeSpan(nanoseconds: Self.put.time.nanoseconds / 2), valueBytes: Self.put.bytes,
        until: end)
    }
    if let lease { probe(leader, renewing: lease, until: end) }
    sleep(end - now)
    relieve()
    caller.disconnect()
    poll(atMost: .seconds(30)) { world.members.allSatisfy { $0.appliedIndex + 20 > leader.lastIndex } }
    world.noteDisturbance()
  }

  /// Returns a function that ends the restriction.
  private func restrict() -> () -> Void {
    let machines = world.members.map(\.machine)
    switch bottleneck {
    case .processors:
      for machine in machines { machine.slowApplyTime = Self.put.time }
      return { for machine in machines { machine.slowApplyTime = nil } }
    case .links:
      let rate = Self.put.bytes * 1_000 / Int(Self.put.time.milliseconds)
      return fabric.impair([
        Impairment(.bandwidth(bytesPerSecond: rate), from: machines, to: machines, port: 2380)
      ])
    }
  }

  /// Renews the lease as clientv3 does, on one long stream. A change of the leader for its priority ends the checks.
  private func probe(_ leader: MemberHost, renewing lease: Int64, until end: Instant) {
    let term = leader.replica?.node.term
    let reader = Caller("the overload drill's reader")
    reader.use(leader)
    let member = chance.pick(world.members.filter(\.isDataVoter)) ?? leader
    caller.use(member.isStarting ? leader : member)
    var stream: Stream?
    defer {
      stream?.cancel()
      reader.disconnect()
    }
    while now < end {
      world.noteDisturbance()
      let renewal = caller.renew(lease, on: &stream, timeout: Self.patience)
      let read = bottleneck == .links ? reader.run(Self.unusedKey, timeout: Self.patience).failure : nil
      if world.plan.hasPriorities, leader.replica?.node.term != term { return }
      expect(
        renewal.value == true || !Self.promisesRenewals,
        "overloaded \(bottleneck) cost a renewal at \(caller.endpoint.name): \(renewal)\n\(world.summary)")
      expect(
        read == nil, "overloaded links cost a read at the leader: \(read?.description ?? "")\n\(world.summary)")
      counts.add("checks under overload")
      caller.wait(atMost: .milliseconds(500))
    }
  }

  private static let unusedKey: TxnRequest = TxnRequest(
    only: .requestRange(RangeRequest(key: Keys.root + "unused".bytes)))

  /// A renewal that clears a checkpoint is a write. With the real interval, only leases of over five minutes have one.
  private static var promisesRenewals: Bool {
    world.plan.knobs[.leaseCheckpointSeconds] == nil
      || world.plan.memberOptions["feature-gates"]?.bytes.offset(of: "LeaseCheckpoint".bytes) == nil
  }
}
