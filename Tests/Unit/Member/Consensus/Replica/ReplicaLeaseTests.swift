import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdWire
import Testing

@testable import EtcdReplica

extension ThreeReplicas {
  fileprivate func grant(ttl: Int64) throws { try propose(.leaseGrant(LeaseGrantRequest(ttl: ttl, id: 5))) }
  fileprivate var hasLease: Bool { self[1].stateMachine.lessor.exists(LeaseID(5)) }

  /// Nil if the answer takes time.
  fileprivate func ask(at place: Int, renews: Bool = true) -> LeaseAnswer? {
    var answer: LeaseAnswer?
    self[place].ask([LeaseQuery(LeaseID(5), renews: renews)]) { answer = $0.first }
    run()
    return answer
  }

  fileprivate func elect(_ place: Int) {
    self[0].transferLeadership(to: self[place].id, now: now) { _ in }
    run()
  }
}

@Suite struct ReplicaLeaseTests {
  @Test func `a renewal at a follower is one message and its response`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 3)
    cluster.pass(seconds: 2)
    let before = cluster.delivered.count
    #expect(cluster.ask(at: 1) == .alive(ttl: 3, grantedTTL: 3))
    #expect(cluster.delivered[before...].map(\.type) == [.readIndex, .readIndexResp])
    cluster.pass(seconds: 2.9)
    #expect(cluster.hasLease)
    cluster.pass(seconds: 0.2)
    #expect(!cluster.hasLease && cluster.ask(at: 1) == .gone)
  }

  @Test func `a query whose message is lost is sent again`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 3)
    var answers: [LeaseAnswer] = []
    cluster.drops = { $0.type == .readIndexResp }
    cluster[1].ask([LeaseQuery(LeaseID(5), renews: true)]) { answers += $0 }
    cluster.run()
    cluster.drops = { _ in false }
    cluster.pass(seconds: 0.3)
    #expect(answers == [.alive(ttl: 3, grantedTTL: 3)])
  }

  @Test func `an answer that takes longer than an election timeout has a shorter TTL`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 10)
    var answers: [LeaseAnswer] = []
    cluster.drops = { $0.type == .readIndexResp }
    cluster[1].ask([LeaseQuery(LeaseID(5), renews: true)]) { answers += $0 }
    cluster.pass(seconds: 1.5)
    cluster.drops = { _ in false }
    cluster.pass(seconds: 0.3)
    #expect(answers == [.alive(ttl: 9, grantedTTL: 10)])
  }

  @Test func `a leader without a quorum answers no query`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 60)
    cluster.drops = { _ in true }
    var answers: [LeaseAnswer] = []
    cluster[0].ask([true, false].map { LeaseQuery(LeaseID(5), renews: $0) }) { answers += $0 }
    cluster.pass(seconds: 2.1)
    #expect(answers == [.unknown, .unknown])
  }

  @Test func `time without a quorum does not count against a lease`() throws {
    let cluster = ThreeReplicas(electionTicks: 50)
    try cluster.grant(ttl: 8)
    cluster.pass(seconds: 6)
    let lastIndex = cluster[0].node.log.lastIndex
    cluster.drops = { _ in true }
    cluster.pass(seconds: 3)
    #expect(cluster[0].isLeader && cluster[0].node.log.lastIndex == lastIndex)
    cluster.drops = { _ in false }
    cluster.pass(seconds: 1.7)
    #expect(cluster.hasLease)
    cluster.pass(seconds: 0.5)
    #expect(!cluster.hasLease)
  }

  @Test func `a renewal that has waited for a blocked event loop finds its lease`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 2)
    cluster.pause(seconds: 6)
    cluster.pass(seconds: 0.2)
    #expect(cluster.ask(at: 0) == .alive(ttl: 2, grantedTTL: 2))
  }

  @Test func `a lease is renewed while nothing commits`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 2)
    cluster.drops = { $0.type == .app }
    try cluster.propose(.put(PutRequest(key: [1])))
    for _ in 0..<5 {
      cluster.pass(seconds: 1)
      #expect(cluster.ask(at: 2) == .alive(ttl: 2, grantedTTL: 2))
    }
  }

  @Test(arguments: [0, 1])
  func `a member that applies late or not at all still reaches its leader`(place: Int) throws {
    let cluster = ThreeReplicas()
    let member: Replica = cluster[place]
    func pass(seconds: Int, each: () -> Void = {}) {
      for _ in 0..<seconds * 10 {
        _ = member.proveCurrent(now: cluster.now, wall: 0)
        cluster.pass(seconds: 0.1)
        each()
      }
    }
    try cluster.grant(ttl: 60)
    member.node.holdsCommitted = true
    for _ in 0..<200 { try cluster.propose(.put(PutRequest(key: [1])), at: 2) }
    pass(seconds: 10) {
      member.node.holdsCommitted = false
      member.beginTurn(now: cluster.now)
      _ = member.advance(now: cluster.now)
      _ = member.applyNext(now: cluster.now)
      member.pauseApplying(now: cluster.now)
      member.node.holdsCommitted = true
    }
    #expect(!member.isCurrent && member.followsLeader && member.reachesLeader)
    pass(seconds: 4)
    #expect(!member.followsLeader && member.reachesLeader)
    #expect(cluster.ask(at: place) == .alive(ttl: 60, grantedTTL: 60))
    cluster.drops = { $0.from == member.id.rawValue }
    pass(seconds: 4)
    #expect(!member.reachesLeader)
  }

  @Test func `a renewal after the deadline succeeds if the revocation has not begun`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 2)
    cluster.pass(seconds: 1.9)
    let answers = cluster[0].answer(
      [LeaseQuery(LeaseID(5), renews: true)], now: cluster.now + .milliseconds(150))
    cluster.pass(seconds: 1)
    #expect(answers == [.alive(ttl: 2, grantedTTL: 2)] && cluster.hasLease)
  }

  @Test func `the keys of an expired lease remain until a CORRUPT alarm is cleared`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 2)
    try cluster.propose(.put(PutRequest(key: [1], lease: 5)))
    try cluster.propose(.alarm(AlarmRequest(action: .activate, memberID: 1, alarm: .corrupt)))
    cluster.pass(seconds: 5)
    #expect(cluster[1].stateMachine.store.keyCount(of: LeaseID(5)) == 1)
    try cluster.propose(.alarm(AlarmRequest(action: .deactivate, memberID: 1, alarm: .corrupt)))
    cluster.pass(seconds: 4)
    #expect(cluster[1].stateMachine.store.keyCount(of: LeaseID(5)) == 0)
  }

  @Test func `a lease is neither alive nor gone while its revocation may still be lost`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 2)
    cluster.drops = { $0.type == .app }
    cluster.pass(seconds: 2.5)
    #expect(cluster.ask(at: 0) == .unknown && cluster.ask(at: 1, renews: false) == .unknown)
    cluster.drops = { _ in false }
    cluster.pass(seconds: 0.3)
    #expect(cluster.ask(at: 0) == .gone)
  }

  @Test func `a lease whose grant the leader has not applied is renewed where it is applied`() throws {
    let cluster = ThreeReplicas()
    cluster[0].node.holdsCommitted = true
    let caller = try cluster.propose(.leaseGrant(LeaseGrantRequest(ttl: 9, id: 5)), at: 1)
    #expect(caller.results.count == 1 && cluster.ask(at: 0) == .unknown)
    cluster.pass(seconds: 20)
    #expect(cluster.ask(at: 1) == .alive(ttl: 9, grantedTTL: 9))
    cluster[0].node.holdsCommitted = false
    cluster.pass(seconds: 8.9)
    #expect(cluster.hasLease)
  }

  @Test func `an unapplied grant renews no lease that it has not created, or that is being revoked`() throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 60)
    cluster[2].node.holdsCommitted = true
    try cluster.propose(.leaseRevoke(LeaseRevokeRequest(id: 5)))
    cluster[0].node.holdsCommitted = true
    try cluster.grant(ttl: .max)
    #expect(cluster.ask(at: 1) == .unknown && cluster.ask(at: 2) == .unknown)
    try cluster.grant(ttl: 9)
    cluster[1].node.holdsCommitted = true
    try cluster.propose(.leaseRevoke(LeaseRevokeRequest(id: 5)))
    #expect(cluster.hasLease && cluster.ask(at: 1) == .unknown)
  }

  @Test(arguments: [true, false])
  func `a new leader renews a lease before it has applied its backlog`(isRevoked: Bool) throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 3)
    cluster[1].node.holdsCommitted = true
    if isRevoked { try cluster.propose(.leaseRevoke(LeaseRevokeRequest(id: 5))) }
    cluster.elect(1)
    cluster.pass(seconds: 10)
    #expect(cluster[1].isLeader && cluster.ask(at: 2) == (isRevoked ? .unknown : .alive(ttl: 3, grantedTTL: 3)))
    cluster[1].node.holdsCommitted = false
    cluster.pass(seconds: 3)
    #expect(cluster.hasLease != isRevoked)
  }

  /// The first revocation is the client's, or the leader's own, which it retries after three seconds.
  @Test(arguments: [true, false])
  func `an expiry spares a lease that is granted again under the same ID`(isRevokedByClient: Bool) throws {
    let cluster = ThreeReplicas()
    try cluster.grant(ttl: 2)
    cluster.drops = { $0.type == .app }
    if isRevokedByClient { try cluster.propose(.leaseRevoke(LeaseRevokeRequest(id: 5))) }
    cluster.pass(seconds: isRevokedByClient ? 0.1 : 2.5)
    try cluster.grant(ttl: 60)
    cluster.pass(seconds: 4)
    cluster.drops = { _ in false }
    cluster.pass(seconds: 1)
    #expect(cluster.ask(at: 0) == .alive(ttl: 60, grantedTTL: 60))
  }

  @Test(arguments: [true, false])
  func `a renewal clears the checkpoint before it is reported, whatever the leader's option`(isOn: Bool) throws
  {
    let cluster = ThreeReplicas(checkpoints: [true, isOn, isOn])
    try cluster.grant(ttl: 320)
    cluster.pass(seconds: 301)
    cluster.elect(1)
    #expect(cluster.ask(at: 0, renews: false) == .alive(ttl: 21, grantedTTL: 320))
    cluster.drops = { $0.type == .app }
    #expect(cluster.ask(at: 0) == .unknown && cluster.ask(at: 0) == .unknown)
    cluster.drops = { _ in false }
    cluster.pass(seconds: 0.3)
    #expect(cluster.ask(at: 0) == .alive(ttl: 320, grantedTTL: 320))
    cluster.elect(2)
    #expect(cluster[2].isLeader && cluster.ask(at: 0, renews: false) == .alive(ttl: 321, grantedTTL: 320))
  }

  @Test func `a renewal waits for a checkpoint that is not applied yet`() throws {
    let cluster = ThreeReplicas(checkpoints: [true, true, true])
    try cluster.grant(ttl: 320)
    cluster.pass(seconds: 299)
    cluster.drops = { $0.type == .app }
    cluster.pass(seconds: 2)
    #expect(cluster.ask(at: 0) == .unknown)
  }

  @Test func `a new leader ignores a checkpoint that its unapplied entries clear`() throws {
    let cluster = ThreeReplicas(checkpoints: [true, true, true])
    try cluster.grant(ttl: 320)
    cluster.pass(seconds: 301)
    cluster[1].node.holdsCommitted = true
    #expect(cluster.ask(at: 0) == .unknown && cluster.ask(at: 0) == .alive(ttl: 320, grantedTTL: 320))
    cluster.elect(1)
    cluster[1].node.holdsCommitted = false
    cluster.pass(seconds: 30)
    #expect(cluster[1].isLeader && cluster.hasLease)
  }
}

@Suite struct ProposalOutcomeTests {
  @Test func `a write that was sent does not fail with no leader`() throws {
    let cluster = ThreeReplicas()
    cluster.drops = { $0.type == .app }
    let sent = try cluster.propose(.put(PutRequest(key: [1])), at: 1)
    cluster.pass(seconds: 6.5)
    // The follower loses its leader shortly before the write times out.
    cluster.drops = { _ in true }
    cluster[1].node.campaign()
    cluster.run()
    let held = try cluster.propose(.put(PutRequest(key: [2])), at: 1)
    cluster.pass(seconds: 7.5)
    #expect(sent.failures == [.timeout] && held.failures == [.noLeader])
  }

  @Test func `a member's own entry is applied although users change before it`() throws {
    let cluster = ThreeReplicas()
    try cluster.propose(.authUserAdd(AuthUserAddRequest(name: "root")))
    try cluster.propose(.authUserGrantRole(AuthUserGrantRoleRequest(user: "root", role: "root")))
    try cluster.propose(.authEnable(AuthEnableRequest()))
    cluster[1].node.holdsCommitted = true
    try cluster.propose(.authRoleAdd(AuthRoleAddRequest(name: "new")))
    try cluster.propose(.put(PutRequest(key: [1])), at: 1)
    #expect(cluster[0].stateMachine.auth.isEnabled && cluster[0].stateMachine.store.currentRevision == 2)
  }
}
