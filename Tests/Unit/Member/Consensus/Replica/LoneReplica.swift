import EtcdBackend
import EtcdBase
import EtcdRaft
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire

@testable import EtcdReplica

/// A replica that is the only voter of its cluster. Its disk writes at once.
final class LoneReplica {
  let replica: Replica
  private let now = Instant(nanoseconds: 1)

  /// - Parameter isLeading: it has won its election.
  init(
    isLeading: Bool = true, keptLogBytes: Int = Limits.Replica.keptLogBytes, prefersRevocations: Bool = false,
    backend: any Backend = MemoryBackend()
  ) {
    let record = MemberRecord(id: MemberID(1), peerURLs: ["http://a:1"])
    let entries = MemoryLog()
    var node = Node(Node.Config(id: 1, random: SeededRandom(seed: 1)), store: entries)
    node.bootstrap([(id: 1, context: record.json)])
    let tree = V2Store()
    let membership = ClusterMembership(clusterID: ClusterID(7), tree: tree, backend: backend)
    membership.adopt([record], clusterID: ClusterID(7))
    let stateMachine = StateMachine(
      backend: backend, v2: tree, membership: membership,
      options: .init(quota: Quota(quotaBackendBytes: 0), seed: 1))
    var options = ReplicaOptions(
      electionTimeout: .seconds(1), heartbeatInterval: .milliseconds(100), snapshotCount: 1000,
      maxRequestBytes: 2 << 20)
    options.keptLogBytes = keptLogBytes
    options.prefersRevocations = prefersRevocations
    replica = Replica(
      ReplicaStart(
        node: node, entries: entries, stateMachine: stateMachine, confState: node.confState, snapshotIndex: 0,
        requestIDs: RequestIDs(member: MemberID(1), unixMilliseconds: 1)),
      options: options, log: .silent)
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

  func write() {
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

  /// Applies so many puts, one after another.
  func put(_ count: Int, bytes: Int) throws {
    for _ in 0..<count {
      let request = PutRequest(key: [1], value: Bytes(repeating: 0, count: bytes))
      try replica.proposeOwn(.put(request), id: replica.requestIDs.next(), by: nil, now: now)
      run()
    }
  }

  /// A learner acknowledges the whole log.
  func acknowledge(from id: UInt64) throws {
    var message = RaftMessage(type: .appResp, to: 1, from: id, term: replica.node.term)
    message.index = replica.entries.lastIndex
    try replica.receive(message, now: now)
  }

  var learners: [UInt64] { replica.confState.learners.sorted() }
}
