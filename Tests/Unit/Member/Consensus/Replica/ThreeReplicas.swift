import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

@testable import EtcdReplica

/// Three voters whose messages and writes take no time. The first one leads.
final class ThreeReplicas {
  let replicas: [Replica]
  private(set) var now = Instant(nanoseconds: 1)
  /// Messages for which this is true are lost.
  var drops: (RaftMessage) -> Bool = { _ in false }
  private(set) var delivered: [RaftMessage] = []

  /// - Parameter checkpoints: the option of each member.
  init(electionTicks: Int = 10, checkpoints: [Bool] = [false, false, false]) {
    let records = (1...3 as ClosedRange<UInt64>).map {
      MemberRecord(id: MemberID($0), peerURLs: ["http://a:\($0)"])
    }
    replicas = zip(records, checkpoints).map { Self.replica($0.id, records, electionTicks, checkpoints: $1) }
    for replica in replicas {
      for record in records { _ = replica.note(MemberRelease(.v37, level: .current), of: record.id) }
    }
    run()
    replicas[0].node.campaign()
    run()
  }

  private static func replica(
    _ id: MemberID, _ records: [MemberRecord], _ electionTicks: Int, checkpoints: Bool
  )
    -> Replica
  {
    let entries = MemoryLog()
    var config = Node.Config(id: id.rawValue, random: SeededRandom(seed: id.rawValue))
    config.electionTicks = electionTicks
    var node = Node(config, store: entries)
    node.bootstrap(records.map { ($0.id.rawValue, $0.json) })
    let (tree, backend) = (V2Store(), MemoryBackend())
    let membership = ClusterMembership(clusterID: ClusterID(7), tree: tree, backend: backend)
    membership.adopt(records, clusterID: ClusterID(7))
    var machine = StateMachine.Options(quota: Quota(quotaBackendBytes: 0), seed: 1)
    machine.lessor.checkpoints = checkpoints
    return Replica(
      ReplicaStart(
        node: node, entries: entries,
        stateMachine: StateMachine(backend: backend, v2: tree, membership: membership, options: machine),
        confState: node.confState, snapshotIndex: 0, requestIDs: RequestIDs(member: id, unixMilliseconds: 1)),
      options: ReplicaOptions(
        electionTimeout: .milliseconds(100) * Int64(electionTicks), heartbeatInterval: .milliseconds(100),
        snapshotCount: 10_000, maxRequestBytes: 1 << 20), log: .silent)
  }

  subscript(place: Int) -> Replica { replicas[place] }

  /// Runs turns until nothing is left to do.
  func run() { while replicas.map(turn).contains(true) {} }

  func pass(seconds: Double) {
    for _ in 0..<Int((seconds * 10).rounded()) {
      now = now + .milliseconds(100)
      for replica in replicas { replica.tick(now: now) }
      run()
    }
  }

  /// Time passes for no member, as if all were paused.
  func pause(seconds: Int64) { now = now + .seconds(seconds) }

  @discardableResult
  func propose(_ body: InternalRaftRequest.Body, at place: Int = 0) throws -> RecordingCaller {
    let caller = RecordingCaller()
    try self[place].proposeOwn(body, id: self[place].requestIDs.next(), by: caller, now: now)
    run()
    return caller
  }

  private func turn(_ replica: Replica) -> Bool {
    var isBusy = replica.hasWork || !replica.output.isEmpty
    replica.beginTurn(now: now)
    while replica.advance(now: now) {
      isBusy = true
      carryOut(replica)
      while let entry = replica.applyNext(now: now) { entry.caller?.applied(entry.applied.result) }
    }
    carryOut(replica)
    return isBusy
  }

  private func carryOut(_ replica: Replica) {
    let output = exchange(&replica.output, with: ReplicaOutput())
    for case .write(let batch, _, _, _, _) in output.diskTasks {
      replica.written(through: batch, taskCount: 1, byteCount: 0)
    }
    for message in output.messages where !drops(message) {
      delivered.append(message)
      try? replicas[Int(message.to) - 1].receive(message, now: now)
    }
    for failure in output.failures { failure.caller.failed(failure.status) }
    for case .leasesAnswered(let answers, let done) in output.events { done(answers) }
  }
}
