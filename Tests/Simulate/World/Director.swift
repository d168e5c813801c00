import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWAL
import EtcdWire

/// A row of events that chance hardly ever brings about, and that one kind of mistake needs to show.
enum Scene: String, CaseIterable {
  /// The eighth figure of the Raft paper: an entry of an old term reaches a majority, its leader goes, and one that never had it
  /// is elected. What was counted as committed would be lost.
  case oldTerm
  /// A leader that was cut off comes back with a tail that is longer than the snapshot it is sent, and contradicts it.
  case longTail
  /// A leader loses power in the middle of a large write and comes back, to small ones over what is left of it, again and again.
  case tornWrite
  /// A leader stands still while another one is elected and writes; when it goes on, reads are the first thing it finds.
  case frozenLeader
  /// The leader is cut off while a follower waits for its read index. The next leader must be asked at once.
  case lostReadIndex
  /// One of two members is removed and stopped. The other one loses power before its next write to the log.
  case lastVoter
  /// A member loses power when it has saved a snapshot and deleted the log before it.
  case savedSnapshot
  /// A leader with a slow disk loses power while its last entry is durable at one follower only. Those who never had it elect
  /// the next leader.
  case slowLeaderDisk
  /// Of two members with data and a witness, either one with data is lost while both keep up, perhaps after a short silence. The other
  /// one must lead, with every acknowledged write.
  case lostMachine
  /// The same, after the leader has relied on the witness and the other member has caught up again.
  case returningMember
  /// The leader commits with the witness, and is lost. The other member lacks those entries, and asks the witness for its vote.
  case staleMember
  /// The witness loses power while it writes an entry that the leader needs it for.
  case slowWitnessDisk
  /// One member has a role that no entry has made. It must notice that at the next compactions, and fetch the state of the majority.
  case oddMember
  /// A member loses its log, and reaches only one that lacks entries which it has acknowledged.
  case lostLog
  /// The disk of one member hangs. Writes must resume soon, and a lease that is renewed must not expire.
  case hangingDisk, hangingDiskBesideWitness
  /// The leader's disk hangs for longer than a lease lives. The others are short of space, so they replicate but do not take over.
  case hangingDiskWithoutSuccessor
  /// The leader reaches no follower for a short time, in which the deadline of a lease passes. Its client renews it afterwards.
  case leaseInOutage
  /// The deadline of a lease passes while its revocation and a new grant of its ID wait for the followers' disks.
  case leaseGrantedAgain

  /// The scene is the only fault.
  func arrange(_ plan: inout Plan) {
    plan.members = 3
    plan.faults = []
    (plan.loss, plan.doubling) = (0, 0)
    (plan.changesMembers, plan.hasWitness, plan.hasPriorities) = (false, false, false)
    switch self {
    case .oldTerm: plan.messageBytes = 1
    case .longTail: (plan.snapshotCount, plan.catchUpEntries) = (20, 0)
    case .tornWrite: (plan.snapshotCount, plan.catchUpEntries, plan.segmentBytes) = (600, 100, 256 * 1024)
    case .frozenLeader: plan.pace = 40_000_000
    case .lostReadIndex, .slowLeaderDisk: (plan.snapshotCount, plan.catchUpEntries) = (600, 100)
    case .lastVoter: (plan.members, plan.clients, plan.pace) = (2, 1, 10_000_000_000)
    case .savedSnapshot: (plan.snapshotCount, plan.segmentBytes, plan.keptFiles) = (20, 4 * 1024, 1)
    case .lostMachine, .returningMember, .staleMember, .slowWitnessDisk: plan.hasWitness = true
    case .hangingDisk, .hangingDiskBesideWitness, .hangingDiskWithoutSuccessor:
      (plan.hasWitness, plan.prefersGoMembers) = (self == .hangingDiskBesideWitness, false)
    case .oddMember, .lostLog, .leaseInOutage, .leaseGrantedAgain:
      (plan.snapshotCount, plan.catchUpEntries) = (600, 100)
    }
  }
}

/// Plays a scene again and again. It looks at the cluster after every turn of a member, so that it can act between two messages.
final class Director {
  unowned let world: World
  let scene: Scene
  private(set) var act = 0
  private(set) var since: Int64 = 0
  private var isActing = false
  /// The leader of the first act, and where its log was when it was cut off.
  var first: Host?
  var start: UInt64 = 0
  var term: UInt64 = 0
  var second: Host?
  var tail: UInt64 = 0
  var proposedAt: Int64 = 0
  /// How long the present act takes.
  var span: Int64 = 0
  private var kills = 0
  private var reads: [Int] = []
  private(set) var played = 0

  private static let patience: Int64 = 15_000_000_000
  static let millisecond: Int64 = 1_000_000
  /// A read that asks the new leader at once takes a few messages. One that waits for the next repetition takes up to 600 ms.
  private static let readIndexTime: Int64 = 250 * millisecond

  init(_ world: World, _ scene: Scene) {
    self.world = world
    self.scene = scene
  }

  /// After every turn of a member.
  func look() {
    guard !isActing, !world.isHealing else { return }
    isActing = true
    defer { isActing = false }
    if act > 0, world.now - since > Self.patience { return over(isPlayed: false) }
    switch scene {
    case .oldTerm: oldTerm()
    case .longTail: longTail()
    case .tornWrite: tornWrite()
    case .frozenLeader: frozenLeader()
    case .lostReadIndex: lostReadIndex()
    case .lastVoter: lastVoter()
    case .savedSnapshot: savedSnapshot()
    case .slowLeaderDisk: slowLeaderDisk()
    case .lostMachine, .returningMember: lostMachine()
    case .staleMember: staleMember()
    case .slowWitnessDisk: slowWitnessDisk()
    case .oddMember: oddMember()
    case .lostLog: lostLog()
    case .hangingDisk, .hangingDiskBesideWitness, .hangingDiskWithoutSuccessor: hangingDisk()
    case .leaseInOutage: leaseInOutage()
    case .leaseGrantedAgain: leaseGrantedAgain()
    }
  }

  // MARK: The scenes

  private func oldTerm() {
    switch act {
    case 0:
      guard let leader = readyLeader() else { return }
      isolate(leader, by: 1)
      propose(1, at: leader)
      next("\(leader.name) is cut off with entries after \(start)")
    case 1:
      guard let first, let other = newLeader(), let third = third else { return }
      // What it sends as a leader does not arrive any more.
      cut(other, third, by: 1)
      cut(first, third, by: -1)
      second = other
      tail = first.member?.node.log.lastIndex ?? start
      next("\(other.name) leads and is cut off, \(first.name) reaches \(third.name) again")
    case 2:
      guard let first, let other = second, let third, let leading = first.member, leading.isLeader,
        leading.node.hardState.term > other.member?.node.hardState.term ?? .max,
        let last = third.member?.node.log.lastIndex,
        last > start, last <= tail
      else { return }
      // The third has an entry of the old term and none of the new one: only its answer still gets through.
      world.network.cut(first.place, third.place, by: 1)
      next("\(third.name) holds \(last) of the old term")
    case 3:
      guard world.now - since > 50 * Self.millisecond, let first, let other = second, let third else { return }
      world.network.cut(first.place, third.place, by: -1)
      cut(first, third, by: 1)
      cut(other, third, by: -1)
      next("\(first.name) is cut off again, \(other.name) reaches \(third.name)")
    case 4:
      guard let other = second, other.member?.isLeader == true, world.now - since > 200 * Self.millisecond
      else {
        return
      }
      if third?.member?.node.log.committed ?? 0 > tail { over(isPlayed: true) }
    default: settle()
    }
  }

  private func longTail() {
    switch act {
    case 0:
      guard let leader = readyLeader() else { return }
      isolate(leader, by: 1)
      propose(300, at: leader)
      tail = leader.member?.node.log.lastIndex ?? start
      next("\(leader.name) is cut off with entries after \(start) to \(tail)")
    case 1:
      guard let other = newLeader() else { return }
      second = other
      next("\(other.name) leads")
    case 2, 3, 4:
      guard let other = second, world.now - since > 100 * Self.millisecond else { return }
      propose(30, at: other)
      next("\(other.name) goes on")
    case 5:
      guard let other = second?.member, other.node.log.firstIndex > start + 1 else { return }
      if other.node.appliedIndex < tail { over(isPlayed: true) } else { over(isPlayed: false) }
    default: settle()
    }
  }

  private func tornWrite() {
    switch act {
    case 0:
      guard let leader = readyLeader() else { return }
      isolate(leader, by: 1)
      // Longer than the entries that it catches up with, so that the log ends inside the remains.
      for size in [30_000, 30_000] {
        let put = PutRequest(key: "k0".bytes, value: Bytes(repeating: UInt8(ascii: "."), count: size))
        _ = world.ask(.put(put), client: 0, host: leader.place)
      }
      next("\(leader.name) is cut off and writes")
    case 1:
      guard let first, let member = first.member else { return }
      let isWriting = member.currentTasks.contains { task in
        guard case .write(_, let entries, _, _, _) = task else { return false }
        return entries.contains { $0.data?.count ?? 0 > 2_000 }
      }
      guard isWriting else { return }
      world.kill(first, losesPower: true, downFor: 3_000 * Self.millisecond)
      next("\(first.name) loses power")
    case 2:
      guard newLeader() != nil else { return }
      if let first { isolate(first, by: -1) }
      kills = 0
      next("it may come back")
    case 3:
      guard let first, first.isRunning,
        world.now - since > Int64(50 + world.random.below(300)) * Self.millisecond
      else { return }
      kills += 1
      world.kill(first, losesPower: world.random.below(4) == 0, downFor: 20 * Self.millisecond)
      since = world.now
      if kills == 12 { over(isPlayed: true) }
    default: settle()
    }
  }

  private func frozenLeader() {
    switch act {
    case 0:
      guard let leader = readyLeader() else { return }
      world.pause(leader, for: Int64(3_500 + world.random.below(2_000)) * Self.millisecond)
      next("\(leader.name) stands still")
    case 1:
      guard newLeader() != nil else { return }
      next("another leads")
    case 2:
      // What is read from now on must see what was written since.
      guard let first, world.now - since > 300 * Self.millisecond else { return }
      for _ in 0..<6 {
        _ = world.ask(.range(RangeRequest(key: "k".bytes, rangeEnd: "l".bytes)), client: 0, host: first.place)
      }
      next("reads wait for \(first.name)")
    case 3:
      guard let first, first.isRunning else { return }
      over(isPlayed: true)
    default: settle()
    }
  }

  private func lostReadIndex() {
    switch act {
    case 0:
      guard let leader = readyLeader(), let reader = world.pick(world.hosts.filter({ $0 !== leader })) else {
        return
      }
      isolate(leader, by: 1)
      second = reader
      reads = (0..<3).map { _ in
        world.ask(.range(RangeRequest(key: "k0".bytes)), client: 0, host: reader.place)
      }
      next("\(leader.name) is cut off, reads wait at \(reader.name)")
    case 1:
      guard let other = newLeader()?.member, second?.member?.node.lead == other.id.rawValue else { return }
      next("\(other.name) leads")
    case 2:
      guard let reader = second, reader.member?.node.lead == newLeader()?.record.id.rawValue else {
        return over(isPlayed: false)
      }
      if reads.allSatisfy({ world.operations[$0].reply != nil }) { return over(isPlayed: true) }
      expect(
        world.now - since <= Self.readIndexTime,
        "reads still wait at \(reader.name), which has known its new leader for "
          + "\((world.now - since) / Self.millisecond) ms")
    default: settle()
    }
  }

  /// A member that forgot the removal waits for a vote that never comes, and the cluster does not heal.
  private func lastVoter() {
    switch act {
    case 0:
      guard let leader = readyLeader(), let other = present.first(where: { $0 !== leader }) else { return }
      second = other
      let removal = ConfChange(type: .removeNode, nodeID: other.record.id.rawValue)
      _ = world.ask(.change(removal), client: 0, host: leader.place)
      next("\(other.name) is removed")
    case 1:
      guard let first, second?.isRetired == true else { return }
      world.kill(first, losesPower: true, downFor: 300 * Self.millisecond)
      next("\(first.name) is alone and loses power")
    case 2:
      guard let first, first.member?.isLeader == true else { return }
      world.admin.add(asLearner: false, at: first)
      next("\(first.name) leads, another member joins")
    case 3:
      guard let member = first?.member else { return }
      world.admin.startMembers(knownTo: member)
      if present.count == 2, present.allSatisfy({ $0.member?.node.lead == member.id.rawValue }) {
        over(isPlayed: true)
      }
    default: settle()
    }
  }

  private func savedSnapshot() {
    switch act {
    case 0:
      guard let host = world.hosts.first(where: isPurging) else { return }
      first = host
      next("\(host.name) deletes old files")
    case 1:
      guard let first, !isPurging(first) else { return }
      world.kill(first, losesPower: true, downFor: 300 * Self.millisecond)
      next("\(first.name) loses power")
    case 2:
      if first?.isRunning == true { over(isPlayed: true) }
    default: settle()
    }
  }

  private func slowLeaderDisk() {
    switch act {
    case 0:
      guard let leader = readyLeader(), let other = world.hosts.first(where: { $0 !== leader }) else { return }
      second = other
      if let third { isolate(third, by: 1) }
      leader.diskSlowness = 1_000
      // Two writes: the report of the first one must not count for the second.
      propose(1, at: leader)
      propose(1, at: leader)
      tail = leader.member?.node.log.lastIndex ?? start
      next("\(leader.name) writes slowly")
    case 1:
      guard let first, let other = second, let third, let stable = first.member?.node.stableIndex
      else { return }
      if stable >= tail { return over(isPlayed: false) }
      guard stable > start, other.member?.node.stableIndex ?? 0 >= tail else { return }
      first.diskSlowness = 1
      world.kill(first, losesPower: true, downFor: 300 * Self.millisecond)
      cut(first, other, by: 1)
      cut(first, third, by: -1)
      next("\(first.name) loses power, only \(other.name) has \(tail)")
    case 2:
      guard let leader = world.leader, leader !== second, leader.member?.node.hardState.term ?? 0 > term else {
        return
      }
      over(isPlayed: true)
    default: settle()
    }
  }

  // MARK: What they are made of

  /// The leader of a cluster in which all is well, remembered with its log's end.
  func readyLeader() -> Host? {
    guard world.now - since > Int64(1 + world.random.below(2_000)) * Self.millisecond,
      present.allSatisfy(\.isRunning), let leader = world.leader, let member = leader.member,
      present.allSatisfy({ $0.member?.node.lead == member.id.rawValue }),
      member.node.log.committed == member.node.log.lastIndex
    else { return nil }
    first = leader
    second = nil
    start = member.node.log.lastIndex
    term = member.node.hardState.term
    return leader
  }

  /// Hosts whose members belong to the cluster.
  private var present: [Host] { world.hosts.filter { !$0.isRetired } }

  private func newLeader() -> Host? {
    world.hosts.first { host in
      guard host !== first, let member = host.member else { return false }
      return member.isLeader && member.node.hardState.term > term
    }
  }

  private func isPurging(_ host: Host) -> Bool {
    host.member?.currentTasks.contains { if case .purge = $0 { true } else { false } } ?? false
  }

  var third: Host? { world.hosts.first { $0 !== first && $0 !== second && $0 !== newLeader() } }

  /// Entries that mean nothing, as a new leader's first one.
  func propose(_ count: Int, at host: Host) {
    guard let member = host.member else { return }
    for _ in 0..<count { try? member.replica.propose([], id: 0, by: nil, isOwn: true, now: member.now) }
    member.wake()
  }

  func cut(_ one: Host, _ other: Host, by count: Int) {
    world.network.cut(one.place, other.place, by: count)
    world.network.cut(other.place, one.place, by: count)
  }

  func isolate(_ host: Host, by count: Int) {
    for other in world.hosts where other !== host { cut(host, other, by: count) }
  }

  func next(_ what: String) {
    world.say("scene \(scene) \(act): \(what)")
    act += 1
    since = world.now
  }

  /// All links are well again; the next one begins when the cluster is.
  func over(isPlayed: Bool) {
    world.say("scene \(scene) is over\(isPlayed ? "" : ", unfinished")")
    if isPlayed { played += 1 }
    world.network.heal()
    for host in world.hosts {
      (host.diskSlowness, host.isDiskHanging) = (1, false)
      host.member?.replica.setSpace(isLow: false, isExhausted: false)
    }
    act = -1
    since = world.now
  }

  func settle() {
    if world.now - since > 2_000 * Self.millisecond { act = 0 }
  }
}
