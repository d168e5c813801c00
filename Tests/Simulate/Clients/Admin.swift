import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Changes the members: one step at a time, as an operator would, asking whoever answers.
final class Admin {
  static let number = -1
  private unowned let world: World
  private var added = 0
  private static let mostAdditions = 8
  /// When the last change was proposed, and the last one that adds a witness.
  private var changedAt: Int64 = 0
  private var witnessAddedAt: Int64?
  /// No proposal that is outside all logs lives longer.
  private static let proposalLife: Int64 = 8_000_000_000
  private static let witnessPause: Int64 = 20_000_000_000

  init(_ world: World) { self.world = world }

  /// A live member that knows the members best.
  private var view: SimulatedMember? {
    world.hosts.filter(\.isRunning).compactMap(\.member).max { $0.node.appliedIndex < $1.node.appliedIndex }
  }

  func act() {
    guard !world.isHealing else { return }
    world.agenda.add(.admin, at: world.now + Int64(2_000_000_000 + world.random.below(12_000_000_000)))
    guard let view else { return }
    startMembers(knownTo: view)
    guard let target = world.leader ?? world.dataHosts.first(where: \.isRunning) else { return }
    let members = view.stateMachine.membership.members
    let voters = members.filter { !$0.isLearner }
    if let learner = members.first(where: \.isLearner), world.random.below(3) > 0 {
      return promote(learner, at: target)
    }
    // A witness is replaced by its removal and the addition of another.
    if world.plan.hasWitness, world.random.below(3) == 0 {
      guard let witness: MemberRecord = members.first(where: isWitness) else {
        return add(asLearner: false, asWitness: true, at: target)
      }
      if world.random.below(3) == 0 { return remove(witness, at: target) }
    }
    switch world.random.below(6) {
    case 0, 1: add(asLearner: true, at: target)
    case 2 where voters.count < 5: add(asLearner: false, at: target)
    case 3 where voters.count > 1:
      if let gone = world.pick(members) { remove(gone, at: target) }
    case 4 where voters.count > 2:
      if let leader = world.leader, let record = view.stateMachine.membership[leader.record.id] {
        world.count(.removeLeader)
        remove(record, at: target)
      }
    default: break
    }
  }

  private func isWitness(_ record: MemberRecord) -> Bool { world.watch.witnesses.contains(record.id.rawValue) }

  /// All members run and know the same members, and no change is under way.
  var isAtRest: Bool {
    guard world.now - changedAt > Self.proposalLife, let view else { return false }
    return world.hosts.allSatisfy { host in
      guard !host.isRetired, host.processes > 0 else { return true }
      guard host.isRunning, let node: Node = host.member?.node else { return false }
      let unapplied: [Entry]? = node.log.entries(
        max(node.appliedIndex + 1, node.log.firstIndex)..<node.log.lastIndex + 1, maxBytes: .max)
      return node.confState == view.node.confState && unapplied?.allSatisfy { $0.type == .normal } == true
    }
  }

  /// What was added and is not running yet is started; the operator has seen it in the list of members.
  func startMembers(knownTo view: SimulatedMember) {
    for host in world.hosts where !host.isUp && !host.isRetired && host.processes == 0 {
      if view.stateMachine.membership[host.record.id] != nil { world.start(host) }
    }
  }

  private func ask(_ change: ConfChange, at host: Host) {
    _ = world.ask(.change(change), client: 0, host: host.place)
  }

  func add(asLearner isLearner: Bool, asWitness isWitness: Bool = false, at target: Host) {
    guard added < Self.mostAdditions else { return }
    added += 1
    var record = World.record(world.hosts.count)
    record.isLearner = isLearner
    record.isWitness = isWitness
    world.addHost(record, founders: nil, isWitness: isWitness)
    var published = record
    published.name = ""
    world.count(isWitness ? .addWitness : isLearner ? .addLearner : .addVoter)
    world.say("add \(record.name)\(isWitness ? " as witness" : isLearner ? " as learner" : "")")
    ask(
      ConfChange(
        type: isLearner ? .addLearnerNode : .addNode, nodeID: record.id.rawValue,
        context: published.changeContext(isPromotion: false)), at: target)
  }

  private func promote(_ learner: MemberRecord, at target: Host) {
    world.count(.promoteLearner)
    world.say("promote \(learner.name)")
    var record = learner
    record.isLearner = false
    ask(
      ConfChange(
        type: .addNode, nodeID: record.id.rawValue, context: record.changeContext(isPromotion: true)),
      at: target)
  }

  private func remove(_ member: MemberRecord, at target: Host) {
    world.count(isWitness(member) ? .removeWitness : .removeMember)
    world.say("remove \(member.name)")
    ask(ConfChange(type: .removeNode, nodeID: member.id.rawValue), at: target)
  }

  /// As etcd 3.4 checks a change before it proposes it: etcdserver/server.go, mayAddMember and its kin.
  func check(_ change: ConfChange, on member: SimulatedMember) throws(RPCStatus) {
    // The operator waits for a repair: with fewer voters it might never end.
    if world.hosts.contains(where: { $0.damage != nil }) { throw .unhealthy }
    try checkWitness(change, on: member)
    let strict = StrictReconfiguration(members: member.stateMachine.membership.members) { [unowned self] id in
      isConnected(id, member)
    }
    let id = MemberID(change.nodeID)
    do throws(RPCStatus) {
      switch change.type {
      case .addNode:
        if let known = member.stateMachine.membership[id], known.isLearner {
          try strict.checkPromote(id)
          if !isInStep(id, member) { throw .learnerNotReady }
        } else {
          try strict.checkAdd(isLearner: false)
        }
      case .addLearnerNode: try strict.checkAdd(isLearner: true)
      case .removeNode: try strict.checkRemove(id, isActive: isConnected(id, member))
      default: break
      }
    } catch { throw RPCStatus(.unavailable, error.message) }
    changedAt = world.now
  }

  /// As `Server/Requests/Reconfiguration`: no second witness, and no witness as the only voter.
  private func checkWitness(_ change: ConfChange, on member: SimulatedMember) throws(RPCStatus) {
    let members: [MemberRecord] = member.replica.releases.members
    if change.type == .removeNode {
      let staying: [MemberRecord] = members.filter { !$0.isLearner && $0.id.rawValue != change.nodeID }
      if !staying.isEmpty, staying.allSatisfy(\.isWitness) {
        throw RPCStatus(.failedPrecondition, "the witness would be the only voter")
      }
    } else if world.watch.witnesses.contains(change.nodeID) {
      if members.contains(where: \.isWitness) { throw RPCStatus(.failedPrecondition, "there is a witness") }
      // The operator does not add two at once, and asks no member that is behind. The second one would refuse to start.
      guard member.isLeader, member.node.appliedIndex == member.node.log.lastIndex,
        member.node.appliedIndex >= world.truth.index, !members.contains(where: isWitness),
        witnessAddedAt.map({ world.now - $0 > Self.witnessPause }) ?? true
      else { throw .unhealthy }
      witnessAddedAt = world.now
    }
  }

  private func isConnected(_ id: MemberID, _ member: SimulatedMember) -> Bool {
    if id == member.id { return true }
    guard let other = world.hosts.first(where: { $0.record.id == id }) else { return false }
    return other.isRunning && !world.network.isCut(member.host.place, other.place)
      && !world.network.isCut(other.place, member.host.place)
  }

  /// As etcd 3.4: etcdserver/server.go, isLearnerReady: nine tenths of the leader's log. Only a leader can tell.
  private func isInStep(_ id: MemberID, _ member: SimulatedMember) -> Bool {
    let progress = member.node.progress
    guard let own = progress.first(where: { $0.id == member.id.rawValue }),
      let other = progress.first(where: { $0.id == id.rawValue })
    else { return false }
    return Double(other.match) >= Double(own.match) * 0.9
  }
}
