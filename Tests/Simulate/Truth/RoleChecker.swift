import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

/// Checks the rules for witnesses and priorities on one process. It keeps its own account of the messages, apart from the node's.
struct RoleChecker {
  /// By member: the tick of its last message. On a leader: of its last progress.
  private var heardAt: [UInt64: Int] = [:]
  /// Members that were silent for an election timeout under this leader, and have not had its whole log since.
  private var lagging: Set<UInt64> = []
  /// The term of `lagging`.
  private var term: UInt64 = 0
  /// An append may leave a tick after the node has made it.
  private var mayRelyThroughTick: Int = 1
  private var wasRelying: Bool = false
  /// When this process last handed over for a priority, or was told to take over.
  private var transferredAt: Instant?

  /// Nil unless `member` leads.
  static func match(of peer: UInt64, at member: SimulatedMember) -> UInt64? {
    member.isLeader ? member.node.progress.first { $0.id == peer }?.match : nil
  }

  mutating func received(
    _ message: RaftMessage, by member: SimulatedMember, wasLeader: Bool, formerMatch: UInt64?
  ) {
    if message.type == .timeoutNow, member.node.role == .candidate, member.node.term == message.term + 1,
      term <= message.term
    {
      (transferredAt, term, lagging) = (member.now, member.node.term, [])
    }
    guard member.world.plan.hasWitness, message.type != .prop else { return }
    guard wasLeader else {
      heardAt[message.from] = member.ticks
      if member.isLeader { checkReliance(member) }
      return
    }
    guard message.term == member.node.term, let formerMatch,
      let match: UInt64 = Self.match(of: message.from, at: member)
    else { return }
    let hasAll: Bool = match == member.node.log.lastIndex
    guard match > formerMatch || message.type == .heartbeatResp && hasAll else { return }
    heardAt[message.from] = member.ticks
    if hasAll { lagging.remove(message.from) }
  }

  mutating func ticked(_ member: SimulatedMember, formerTransferee: UInt64) {
    if member.node.transferee != 0, member.node.transferee != formerTransferee { checkHandOver(member) }
    if member.world.plan.hasWitness { checkReliance(member) }
  }

  // MARK: The witness

  private mutating func checkReliance(_ member: SimulatedMember) {
    if term != member.node.term { (term, lagging) = (member.node.term, []) }
    for progress in member.node.progress
    where progress.id != member.node.id && member.ticks - heardAt[progress.id, default: 0] > World.electionTicks
    {
      lagging.insert(progress.id)
    }
    let isNeeded: Bool = member.isLeader && needsWitness(member)
    if isNeeded || member.node.witness == 0 { mayRelyThroughTick = member.ticks + 1 }
    let relies: Bool = member.node.reliesOnWitness
    expect(!relies || member.node.witness != 0, "\(member.name) relies on a witness and has none")
    expect(
      !relies || isNeeded,
      wasRelying
        ? "\(member.name) still relies on the witness, and the members with data have caught up"
        : "\(member.name) relies on the witness before a member with data was silent for an election timeout")
    if relies, !wasRelying { member.world.count(.witnessReliedOn) }
    wasRelying = relies
  }

  private func needsWitness(_ member: SimulatedMember) -> Bool {
    let voters: [UInt64] = member.node.confState.voters
    let keepingUp: Int = voters.count { $0 != member.node.witness && !lagging.contains($0) }
    return keepingUp <= voters.count / 2
  }

  func sent(toWitness append: RaftMessage, by member: SimulatedMember) {
    for entry in append.entries { Self.checkHasNoKey(entry, "\(member.name) sends the witness") }
    guard let last: UInt64 = append.entries.last?.index, last > append.commit else { return }
    expect(
      member.ticks <= mayRelyThroughTick || needsWitness(member),
      "\(member.name) sends the witness the uncommitted entry \(last), and the members with data keep up")
  }

  static func checkKeepsNoKeys(_ task: DiskTask, of witness: String) {
    switch task {
    case .write(_, let entries, _, _, let snapshot):
      for entry in entries { checkHasNoKey(entry, "the witness \(witness) writes") }
      if let snapshot { checkKeepsNoKeys(.snapshot(snapshot), of: witness) }
    case .snapshot(let snapshot):
      let tree: V2Store = V2Store()
      expect(
        (try? tree.recover(snapshot.data ?? [])) != nil && !tree.hasClientKeys,
        "the witness \(witness) saves a snapshot with keys at \(snapshot.metadata.index)")
    default: break
    }
  }

  /// The members and the cluster version are below `/0` in the v2 tree.
  private static func checkHasNoKey(_ entry: Entry, _ who: @autoclosure () -> String) {
    guard entry.type == .normal, let data: Bytes = entry.data, !data.isEmpty else { return }
    expect(
      (try? V2Request(decoding: data))?.path.hasPrefix("/0/") == true, "\(who()) the data of \(entry.index)")
  }

  // MARK: Priorities

  /// Only a priority or an impairment makes a tick begin a transfer.
  private mutating func checkHandOver(_ member: SimulatedMember) {
    guard member.replica.impairment == nil else { return member.world.count(.handedOver) }
    let own: Int = member.host.role.leaderPriority
    let successor: Host? = member.world.hosts.first { $0.record.id.rawValue == member.node.transferee }
    expect(
      successor?.role.leaderPriority ?? -1 > own,
      "\(member.name) hands over to a member without a higher priority")
    if own > 0, let transferredAt {
      expect(
        member.now - transferredAt >= .seconds(60), "\(member.name) hands over within a minute of a transfer")
    }
    transferredAt = member.now
    member.world.count(.handedOver)
  }
}
