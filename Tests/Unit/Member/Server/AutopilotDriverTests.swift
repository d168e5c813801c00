import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin
import EtcdMemoryStore
import EtcdRaft
import EtcdReplica
import EtcdWire
import Testing

@testable import EtcdJoinHost
@testable import EtcdMemoryMember
@testable import EtcdServer

@Suite struct AutopilotDriverTests {
  @Test(arguments: [true, false])
  func `a learner that makes no progress is reachable if it answers heartbeats`(answers: Bool) throws {
    let (bench, member) = (try DriverBench(MemoryDisk()), MemoryReplica())
    defer { withExtendedLifetime(member) { bench.driver.close(keepsStore: false) } }
    let replica = bench.driver.replica
    let pilot = AutopilotDriver(
      member.context(loop: bench.loop), replica, BlindObserver(), propose: { _, _ in }, report: { _ in })
    try bench.addLearner()
    let answer = RaftMessage(type: .heartbeatResp, to: replica.id.rawValue, from: 2, term: replica.node.term)
    for _ in 0..<3 * Settings.defaults.electionTicks {
      replica.tick(now: bench.loop.now)
      if answers { try replica.receive(answer, now: bench.loop.now) }
    }
    let vitals = pilot.vitals(of: MemberID(2))
    #expect(vitals.isHeard == answers && !vitals.isCaughtUp)
  }
}

private final class BlindObserver: ClusterObserver {
  let recentView = ClusterView()

  func examine(_ done: @escaping (ClusterFacts) -> Void) { done(ClusterFacts()) }
}
