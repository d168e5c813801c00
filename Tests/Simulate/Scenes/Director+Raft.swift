import EtcdBase
import EtcdRaft
import EtcdReplica
import EtcdWire

// Scenes of elections, replication and reads.
extension Director {
  func oldTerm(_ first: MemberHost, _ others: [MemberHost]) throws {
    let start = first.lastIndex
    isolate(first)
    put(1, at: first)
    let second = try awaitLeader(after: first)
    guard let third = others.first(where: { $0 !== second }), first.lastIndex > start else { throw Miss() }
    // The new leader's first entry reaches nobody.
    cut(second, third)
    join(first, third)
    let oldEntry = first.lastIndex
    try until { first.isLeader && third.lastIndex >= oldEntry }
    // The third member has the entry of the old term but not the next one, and only its response gets through.
    fabric.impair([Impairment(.blackHole, from: [first.machine], to: [third.machine])])
    sleep(.milliseconds(50))
    cut(first, third)
    join(second, third)
    try until { second.isLeader && third.appliedIndex > oldEntry }
  }

  func longTail(_ first: MemberHost) throws {
    let start = first.lastIndex
    isolate(first)
    put(300, at: first)
    let second = try awaitLeader(after: first)
    for _ in 0..<3 {
      put(30, at: second)
      sleep(.milliseconds(200))
    }
    try until { second.replica?.node.log.firstIndex ?? 0 > start + 1 }
    if second.appliedIndex >= first.lastIndex { throw Miss() }
  }

  func frozenLeader(_ first: MemberHost) throws {
    // The connection must be open before the pause.
    client(at: first) { caller in
      let read = TxnRequest(only: .requestRange(RangeRequest(key: Keys.all.start, rangeEnd: Keys.all.end)))
      caller.run(read)
      caller.wait(atMost: .seconds(3))
      caller.run(read)
    }
    sleep(.milliseconds(100))
    guard let process = first.process else { throw Miss() }
    process.pause()
    isolate(first)
    sleep(.seconds(4))
    process.resume()
    sleep(.milliseconds(300))
  }

  func lostReadIndex(_ first: MemberHost, _ reader: MemberHost) throws {
    var isAnswered = false
    isolate(first)
    client(at: reader) { caller in
      caller.run(TxnRequest(only: .requestRange(RangeRequest(key: Keys.random()))))
      isAnswered = true
    }
    let second = try awaitLeader(after: first)
    try until { reader.replica?.node.lead == second.id }
    // A read that asks the new leader at once takes a few messages. One that waits for a retry takes up to 600 ms.
    sleep(.milliseconds(250))
    expect(
      isAnswered || !second.isLeader,
      "a read still waits at \(reader.name), which has known its new leader for 250 ms")
  }

  func deadStreams(_ first: MemberHost, _ others: [MemberHost]) {
    fabric.impair([Impairment(.refusal, from: others.map(\.machine), to: [first.machine], port: 2380)])
    fabric.silenceEntries(from: first.machine)
    let before = first.lastIndex
    expect(
      keepWriting(at: [first], atMost: .seconds(12)) { truth.index > before },
      "nothing commits, although \(first.name) can connect to its followers")
  }

  /// A member that forgets the removal waits for a vote that never comes.
  func lastVoter(_ first: MemberHost, _ others: [MemberHost]) throws {
    world.noteOperatorAction()
    guard let other = others.first, let id = other.id else {
      let added = world.addMember(isWitness: false)
      client(at: first) {
        _ =
          $0.insist("Cluster/MemberAdd", MemberAddRequest(peerURLs: [added.peerURL]), attempts: 1)
          as MemberAddResponse?
      }
      try until { world.listedMembers.count == 2 }
      added.start()
      return sleep(.seconds(5))
    }
    let before = other.replica?.node.log.committed ?? .max
    let isEarly = chance.oneIn(2)
    first.machine.drive.slowness = chance.among(1, 20)
    defer { first.machine.drive.slowness = 1 }
    client(at: first) {
      _ = $0.insist("Cluster/MemberRemove", MemberRemoveRequest(id: id), attempts: 1) as MemberRemoveResponse?
    }
    if chance.oneIn(2) {
      // The removed member may get a write that the other one loses.
      try until { other.lastIndex > before }
      put(1, at: first)
    }
    try until {
      other.lines.contains { $0.contains("permanently removed") }
        || isEarly && other.replica?.node.log.committed ?? 0 > before
    }
    first.kill(losesPower: true, downFor: isEarly ? .seconds(3) : .milliseconds(300))
  }
}
