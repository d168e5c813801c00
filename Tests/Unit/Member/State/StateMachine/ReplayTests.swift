import EtcdBackend
import EtcdBase
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// The state after an entry depends on the log alone.
@Suite struct ReplayTests {
  /// What differs between members that apply the same log.
  enum Input: CaseIterable {
    case options, maxLearners, clocks, waitingCallers, leadership, joiningLater, compactionProgress,
      slicedDeletions
    case restarts, snapshots
  }

  private static let entryCount: Int = 400

  @Test(arguments: Input.allCases)
  func `a random log gives the same states whatever this input is`(input: Input) throws {
    for seed: UInt64 in 0..<2 { try compare(seed: seed, varying: [input]) }
  }

  @Test(arguments: UInt64(110)..<120)
  func `a random log gives the same states when all inputs differ`(seed: UInt64) throws {
    try compare(seed: seed, varying: Set(Input.allCases))
  }

  @Test func `a transaction that a cluster of one refused stays refused for a member that joins later`() {
    let joiner = Replayer(seed: 0, varying: [.joiningLater])
    let txn = TxnRequest(success: [
      RequestOp(request: .requestPut(PutRequest(key: [1]))),
      RequestOp(request: .requestRange(RangeRequest(key: [1], revision: 99))),
    ])
    func revision(afterAdding id: Int) -> Int64 {
      let change = ConfChange(type: .addNode, nodeID: UInt64(id), context: RandomLog.member(id).json)
      joiner.apply(Entry(type: .confChange, term: 1, index: UInt64(2 * id - 1), data: change.encoded()))
      joiner.apply(Entry(term: 1, index: UInt64(2 * id), data: InternalRaftRequest(body: .txn(txn)).encoded()))
      return joiner.state.store.currentRevision
    }
    #expect(revision(afterAdding: 1) == 1)
    #expect(revision(afterAdding: 2) == 2, "among two members it writes, as on a Go follower")
  }

  private func compare(seed: UInt64, varying inputs: Set<Input>) throws {
    var log = RandomLog(seed: seed)
    let (plain, varied) = (Replayer(seed: seed, varying: []), Replayer(seed: seed, varying: inputs))
    for _ in 0..<Self.entryCount {
      let entry: Entry = log.next(after: plain.state)
      plain.apply(entry)
      varied.apply(entry)
      try #require(try plain.meaning == varied.meaning, "seed \(seed), after entry \(entry.index)")
    }
    #expect(try plain.finalRows() == varied.finalRows(), "seed \(seed)")
    #expect(plain.state.store.currentRevision > 10, "seed \(seed): too few writes succeeded to show anything")
    for (revision, hash) in varied.hashes {
      #expect(plain.hashes[revision] == hash, "seed \(seed), at \(revision)")
    }
  }
}

/// A member that applies a log, with some of its inputs chosen at random.
private final class Replayer {
  private(set) var state: StateMachine
  /// The hashes of compactions, by revision.
  private(set) var hashes: [Int64: UInt32] = [:]
  private var hasher: CompactionHashes
  private let inputs: Set<ReplayTests.Input>
  private var random: SeededRandom
  private var entries: [Entry] = []
  /// The last Raft snapshot, from which a restart replays the log.
  private var snapshot: (count: Int, tree: Bytes)?

  init(seed: UInt64, varying inputs: Set<ReplayTests.Input>) {
    self.inputs = inputs
    random = SeededRandom(seed: ~seed)
    state = Self.open(MemoryBackend(), tree: nil, inputs, &random)
    hasher = CompactionHashes(store: state.store, isEnabled: true, log: .silent)
    if inputs.contains(.joiningLater) {
      state.membership.adopt([1, 3, 5].map { RandomLog.member($0) }, clusterID: ClusterID(1))
    }
  }

  private static func open(
    _ backend: any Backend, tree saved: Bytes?, _ inputs: Set<ReplayTests.Input>, _ random: inout SeededRandom
  ) -> StateMachine {
    let tree = V2Store()
    let membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    if let saved {
      #expect(throws: Never.self) {
        try tree.recover(saved)
        try membership.recover()
      }
    }
    if inputs.contains(.maxLearners) { membership.maxLearners = random.below(4) }
    var options = StateMachine.Options(quota: Quota(quotaBackendBytes: -1), seed: 0)
    if inputs.contains(.options) {
      options.quota = Quota(quotaBackendBytes: Int64(1 + random.below(20_000)))
      options.seed = random.next()
      options.tokens = [.signed, .none, .simple(ttl: .zero)][random.below(3)]
      options.hashPassword = { [salt = random.next()] in "\(salt)\($0)".bytes }
      options.lessor = LessorOptions(
        minimumTTL: Int64(1 + random.below(75)), checkpoints: random.below(2) == 0,
        persistsCheckpoints: random.below(2) == 0)
    }
    let state = StateMachine(backend: backend, v2: tree, membership: membership, options: options)
    if inputs.contains(.slicedDeletions) { state.store.deletionSlice = 1 }
    return state
  }

  private func happens(_ input: ReplayTests.Input, onceIn count: Int) -> Bool {
    inputs.contains(input) && random.below(count) == 0
  }

  func apply(_ entry: Entry) {
    entries.append(entry)
    if happens(.snapshots, onceIn: 150) { return installSnapshot() }
    run(entry)
    if happens(.slicedDeletions, onceIn: 6) { state.store.finishDeletions() }
    compact(slices: inputs.contains(.compactionProgress) ? random.below(3) / 2 : .max)
    if happens(.restarts, onceIn: 20) { snapshot = (entries.count, state.v2.save()) }
    if happens(.restarts, onceIn: 20) { restart() }
  }

  private func run(_ entry: Entry) {
    let now = Instant(nanoseconds: inputs.contains(.clocks) ? Int64(random.below(1 << 50)) : 0)
    state.v2.unixNow = now.nanoseconds << 12
    if happens(.leadership, onceIn: 10) { state.lessor.promote(now: now, extension: .zero) }
    if happens(.leadership, onceIn: 10) { state.lessor.demote() }
    let isAwaited: Bool = happens(.waitingCallers, onceIn: 2)
    _ = state.apply(entry, now: now) { _ in isAwaited }
  }

  private func compact(slices: Int) {
    for _ in 0..<slices {
      if !state.store.isCompacting || state.store.isDeleting { break }
      if !hasher.step() { _ = state.store.compactSlice(batchRows: 2) }
    }
    for hash in hasher.all { hashes[hash.hashRevision] = hash.contentHash ?? hash.hash }
  }

  /// A commit waits for deletions, but may fall into the middle of a compaction.
  private func restart() {
    state.store.finishDeletions()
    state = Self.open(state.backend, tree: snapshot?.tree, inputs, &random)
    hasher = CompactionHashes(store: state.store, isEnabled: true, log: .silent)
    for entry in entries.dropFirst(snapshot?.count ?? 0) { run(entry) }
  }

  private func installSnapshot() {
    let leader = Replayer(seed: random.next(), varying: inputs.intersection([.options, .compactionProgress]))
    for entry in entries { leader.apply(entry) }
    let tree: Bytes = leader.state.v2.save()
    let loaded = LoadedSnapshot(backend: leader.state.backend, options: state.lessor.options)
    #expect(throws: Never.self) { try state.install(loaded, v2: tree) }
    hasher.noticeSnapshot()
    snapshot = (entries.count, tree)
  }

  /// Everything that later entries or clients can observe. Reading it changes nothing.
  var meaning: [String] {
    get throws {
      let keys: RangeResponse = try state.store.range(RangeRequest(key: [0], rangeEnd: [0]))
      var leased: [String] = []
      for lease: Int64 in 1...3 {
        state.store.forEachKey(of: LeaseID(lease)) { leased.append("\(lease):\(hex(Bytes($0)))") }
      }
      let members: [String] = try state.membership.readTree().0.values.map { String(utf8: $0.json) }.sorted()
      return [
        "keys \(hex(keys.encoded())), compacted at \(state.store.compactRevision)",
        "leases \(state.lessor.digest) \(leased)", "users \(state.auth.digest)",
        "alarms \(state.alarms.active().map(\.alarm.rawValue))",
        "v2 \(state.v2.makeImage().digest) at \(state.v2.index)",
        "members \(members) of \(state.membership.version?.text ?? "no version")",
      ]
    }
  }

  /// All rows, without the two fields that `StateMachine.Options` allows to differ.
  func finalRows() throws -> [String] {
    state.store.finishDeletions()
    compact(slices: .max)
    var rows: [String] = []
    for bucket in Bucket.allCases {
      var pairs: [(Bytes, Bytes)] = []
      state.backend.frozenView().scan(bucket) {
        pairs.append((Bytes($0), Bytes($1)))
        return true
      }
      for (key, var value) in pairs {
        if bucket == .lease {
          var lease = try LeaseRecord(decoding: value)
          lease.remainingTTL = 0
          value = lease.encoded()
        } else if bucket == .authUsers {
          var user = try AuthUser(decoding: value)
          user.password = []
          value = user.encoded()
        }
        rows.append("\(bucket.name) \(hex(key)) \(hex(value))")
      }
    }
    return rows
  }
}
