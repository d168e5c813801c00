import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdWire

/// Plays a scene again and again. It can wait for a state after any turn of a member, and so act between two messages.
final class Director {
  /// The cluster has not taken the course that the scene needs.
  struct Miss: Error {}

  let scene: Scene
  /// Ends each cut, by the names of the two members.
  private var cuts: [Set<String>: () -> Void] = [:]

  init(_ scene: Scene) { self.scene = scene }

  func play(until end: Instant) {
    while now < end {
      sleep(.seconds(2) + chance.span(upTo: .seconds(2)))
      do {
        try until { isAtRest }
        guard let leader = world.leader else { continue }
        say("the scene \(scene) begins with the leader \(leader.name)")
        try play(leader, world.listedMembers.filter { $0 !== leader })
        counts.add("\(scene)")
      } catch { say("the scene is abandoned") }
      for one in world.members { for other in world.members { join(one, other) } }
      fabric.heal()
      for host in world.members { host.machine.drive.heal() }
    }
  }

  /// - Parameter others: a witness comes last.
  private func play(_ leader: MemberHost, _ others: [MemberHost]) throws {
    switch scene {
    case .lastVoter: try lastVoter(leader, others)
    case .oldTerm: try oldTerm(leader, others)
    case .longTail: try longTail(leader)
    case .tornWrite: try tornWrite(leader)
    case .frozenLeader: try frozenLeader(leader)
    case .lostReadIndex: try lostReadIndex(leader, others[0])
    case .deadStreams: deadStreams(leader, others)
    case .oldRelease: oldRelease(leader, others[0])
    case .savedSnapshot: try savedSnapshot()
    case .slowLeaderDisk: try slowLeaderDisk(leader, others[0], others[1])
    case .lostMachine, .returningMember: try lostMachine(leader, others[0])
    case .staleMember: try staleMember(leader, others[0])
    case .slowWitnessDisk: try slowWitnessDisk(leader, others[0], witness: others[1])
    case .outdatedMirror: try outdatedMirror(leader, others[0])
    case .oddMember: try oddMember(leader, others[0])
    case .lostLog: try lostLog(leader, others[0], others[1])
    case .hangingDisk, .hangingDiskBesideWitness, .hangingDiskWithoutSuccessor: try hangingDisk(leader, others)
    }
  }

  private var isAtRest: Bool {
    guard let leader = world.leader, leader.lastIndex == truth.index else { return false }
    return world.listedMembers.allSatisfy {
      $0.isRunning && $0.replica?.node.lead == leader.id && $0.lastIndex == leader.lastIndex
    }
  }

  // MARK: The parts of scenes

  /// Blocks until the first turn after which the condition holds.
  func until(atMost limit: TimeSpan = .seconds(15), _ isDone: () -> Bool) throws {
    let thread = SimulatedThread.current
    let end = now + limit
    while !isDone() {
      guard now < end else { throw Miss() }
      world.afterTurn = thread.wakeAtOnce
      thread.block(until: end)
      world.afterTurn = nil
    }
  }

  func awaitLeader(after former: MemberHost) throws -> MemberHost {
    let term = former.replica?.node.term ?? 0
    try until { world.leader.map { $0 !== former && $0.replica?.node.term ?? 0 > term } == true }
    guard let leader = world.leader else { throw Miss() }
    return leader
  }

  /// Drops all packets between the peer ports, including those in flight.
  func cut(_ one: MemberHost, _ other: MemberHost) {
    guard one !== other, cuts[[one.name, other.name]] == nil else { return }
    let pair = [one.machine, other.machine]
    cuts[[one.name, other.name]] = fabric.impair([Impairment(.blackHole, from: pair, to: pair, port: 2380)])
  }

  /// Old connections are reset, so nothing that was sent during the cut arrives.
  func join(_ one: MemberHost, _ other: MemberHost) {
    guard let end = cuts.removeValue(forKey: [one.name, other.name]) else { return }
    end()
    for socket in fabric.sockets
    where Set([socket.route.from.name, socket.route.to.name]) == [one.name, other.name] { socket.reset() }
  }

  func isolate(_ host: MemberHost) { for other in world.members { cut(host, other) } }
  func reconnect(_ host: MemberHost) { for other in world.members { join(host, other) } }

  /// Runs a client of one member in the background.
  func client(at host: MemberHost, _ run: @escaping (Caller) -> Void) {
    world.operatorProcess.spawn {
      let caller = Caller("the director")
      caller.use(host)
      run(caller)
      caller.disconnect()
    }
  }

  /// Sends puts all at once, in the background.
  func put(_ count: Int, at host: MemberHost, padding: Int = 0) {
    client(at: host) { caller in
      let value = { Values.next() + Bytes(repeating: UInt8(ascii: "."), count: padding) }
      let streams = (0..<count).map { _ in
        caller.start("KV/Put", PutRequest(key: Keys.random(), value: value()), timeout: nil)
      }
      caller.wait(atMost: .seconds(3)) { streams.allSatisfy(\.isOver) }
    }
  }

  /// Writes at the members every 100 ms until the condition holds.
  func keepWriting(at hosts: [MemberHost], atMost limit: TimeSpan, until isDone: () -> Bool = { false }) -> Bool
  {
    poll(atMost: limit, every: .milliseconds(100)) {
      for host in hosts { put(1, at: host) }
      return isDone()
    }
  }
}

extension MemberHost {
  var lastIndex: UInt64 { replica?.node.log.lastIndex ?? 0 }
  var stableIndex: UInt64 { replica?.node.stableIndex ?? 0 }
  var appliedIndex: UInt64 { replica?.node.appliedIndex ?? 0 }
}
