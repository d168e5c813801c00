import Base
import Raft
import StateMachine
import Storage
import Testing
import V2Tree
import Wire

@testable import Replica

/// A replica that is the only voter of its cluster. Its disk writes at once.
private final class LoneReplica {
  let replica: Replica
  private let now = Instant(nanoseconds: 1)

  /// - Parameter isLeading: it has won its election.
  init(isLeading: Bool = true) {
    let record = MemberRecord(id: MemberID(1), peerURLs: ["http://a:1"])
    let entries = MemoryLog()
    var node = Node(Node.Config(id: 1, random: SeededRandom(seed: 1)), store: entries)
    node.bootstrap([(id: 1, context: record.json)])
    let tree = V2Store()
    let backend = MemoryBackend()
    let membership = ClusterMembership(clusterID: ClusterID(7), tree: tree, backend: backend)
    membership.adopt([record], clusterID: ClusterID(7))
    let stateMachine = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: 0), seed: 1))
    replica = Replica(
      ReplicaStart(
        node: node, entries: entries, stateMachine: stateMachine, confState: node.confState, snapshotIndex: 0,
        requestIDs: RequestIDs(member: MemberID(1), unixMilliseconds: 1)),
      options: ReplicaOptions(
        electionTimeout: .seconds(1), heartbeatInterval: .milliseconds(100), snapshotCount: 1000,
        maxRequestBytes: 1 << 20),
      log: .silent)
    if isLeading { run() }
  }

  /// Runs turns until there is no work left.
  func run() {
    repeat {
      replica.beginTurn(now: now)
      while replica.advance(now: now) {
        while !replica.output.isEmpty { write() }
        while let entry = replica.applyNext(now: now) { entry.caller?.applied(entry.applied.result) }
      }
    } while replica.hasWork
  }

  private func write() {
    let tasks = replica.output.diskTasks
    replica.output.removeAll()
    for case .write(let batch, _, _, _, _) in tasks {
      replica.written(through: batch, taskCount: 1, byteCount: 0)
    }
  }

  private static func addition(of id: UInt64) -> ConfChange {
    var change = ConfChange()
    change.type = .addLearnerNode
    change.nodeID = id
    change.context = MemberRecord(id: MemberID(id), peerURLs: ["http://a:\(id)"], isLearner: true).json
    return change
  }

  private static func removal(of id: UInt64) -> ConfChange {
    var change = ConfChange()
    change.type = .removeNode
    change.nodeID = id
    return change
  }

  func addLearner(_ id: UInt64) throws -> RecordingCaller { try propose(Self.addition(of: id)) }
  func remove(_ id: UInt64) throws -> RecordingCaller { try propose(Self.removal(of: id)) }

  private func propose(_ change: ConfChange) throws -> RecordingCaller {
    let caller = RecordingCaller()
    try replica.propose(change, by: caller, now: now)
    return caller
  }

  /// Another member forwards the proposal of its client.
  func receiveLearner(_ id: UInt64) throws {
    let entry = Entry(type: .confChange, data: Self.addition(of: id).encoded())
    try replica.receive(RaftMessage(type: .prop, from: 1, entries: [entry]), now: now)
  }

  var learners: [UInt64] { replica.confState.learners.sorted() }
}

@Suite struct WaitingChangeTests {
  @Test func `changes of members that come together are applied one after another`() throws {
    let lone = LoneReplica()
    #expect(lone.replica.isLeader)
    // A cluster has one learner at a time, so each change needs the one before it.
    let callers = [try lone.addLearner(2), try lone.remove(2)]
    try lone.receiveLearner(3)
    lone.run()
    #expect(lone.learners == [3])
    #expect(callers.allSatisfy { $0.results.count == 1 && $0.failures.isEmpty })
  }

  @Test func `a change of members waits for a leader`() throws {
    let lone = LoneReplica(isLeading: false)
    #expect(!lone.replica.isLeader)
    let caller = try lone.addLearner(2)
    lone.run()
    #expect(lone.learners == [2])
    #expect(caller.results.count == 1 && caller.failures.isEmpty)
  }
}
