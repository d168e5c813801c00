import EtcdBase
import EtcdMemoryStore
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Checks the rules for witnesses and priorities on one process, from how its view of the other members changes between turns.
struct RoleChecker {
  private var term: UInt64 = 0
  /// By follower: its match index, and when that last grew.
  private var advances: [UInt64: (match: UInt64, time: Instant)] = [:]
  /// Followers that may have been silent for an election timeout, and have not had the whole log since.
  private var lagging: Set<UInt64> = []
  private var voters: (ids: [UInt64], since: Instant) = ([], now)
  private var transferee: UInt64 = 0
  private var transferredAt: Instant?

  mutating func observe(_ host: MemberHost, _ replica: Replica) {
    guard replica.isLeader else { return }
    if world.plan.hasWitness { checkReliance(host, replica) }
    if exchange(&transferee, with: replica.node.transferee) != transferee, transferee != 0 {
      checkTransfer(host, replica)
    }
  }

  private mutating func checkReliance(_ host: MemberHost, _ replica: Replica) {
    if exchange(&term, with: replica.node.term) != term { advances = [:] }
    let silence = (world.plan.electionTimeout - world.plan.heartbeatInterval * 2).withoutDrift
    for progress in replica.node.progress where progress.id != replica.id.rawValue {
      let last = advances[progress.id]
      if last.map({ now - $0.time > silence }) ?? true { lagging.insert(progress.id) }
      guard progress.match > last?.match ?? 0 else { continue }
      advances[progress.id] = (progress.match, now)
      if progress.match == replica.node.log.lastIndex { lagging.remove(progress.id) }
    }
    // The leader reviews its reliance with each heartbeat.
    if voters.ids != replica.confState.voters { voters = (replica.confState.voters, now) }
    guard replica.node.reliesOnWitness, now - voters.since > world.plan.heartbeatInterval * 2 else { return }
    counts.add("turns that relied on the witness")
    let voters = voters.ids
    let keepingUp = voters.count { world.member(withID: $0)?.isWitness == false && !lagging.contains($0) }
    expect(
      keepingUp <= voters.count / 2, "\(host.name) relies on the witness, although the data members keep up")
  }

  /// Unless the operator has caused it, only a priority or an impairment begins a transfer.
  private mutating func checkTransfer(_ host: MemberHost, _ replica: Replica) {
    counts.add("leadership transfers")
    guard replica.impairment == nil, !host.isStopping, !world.isOperatorActive else { return }
    expect(
      world.member(withID: transferee)?.priority ?? -1 > host.priority,
      "\(host.name) transfers leadership to a member without a higher priority")
    if host.priority > 0, let last = exchange(&transferredAt, with: now) {
      expect(
        now - last >= TimeSpan.seconds(60).withoutDrift,
        "\(host.name) transfers leadership twice within a minute")
    }
  }

  /// Call it while the witness is not running.
  static func checkHasNoKeys(_ witness: MemberHost) {
    for (path, file) in witness.machine.drive.content.files(suffix: "") {
      expect(file.content.offset(of: Keys.root) == nil, "the witness \(witness.name) has a key in \(path)")
    }
  }
}
