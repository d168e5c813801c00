import EtcdBackend
import EtcdBase
import EtcdMemoryStore
import EtcdV2Tree
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdStateMachine

/// Nothing reads a row that is not in memory, and every result is that of a store in memory.
@Suite struct ColdStoreTests {
  private let backend = ColdBackend()
  private let leases = TestLeases()
  private let store: Store

  init() throws {
    leases.known = [7]
    store = Store(backend: backend, leases: leases)
    for round in 0..<2 {
      for number in 0..<600 {
        try put("k\(1_000 + number * 7 % 600)", "v\((number + round) % 13)", lease: number % 2 * 7)
      }
    }
  }

  @discardableResult
  private func put(_ key: String, _ value: String, lease: Int = 0) throws -> [Change] {
    var changes: [Change] = []
    _ = try store.put(PutRequest(key: key.bytes, value: value.bytes, lease: Int64(lease)), into: &changes)
    return changes
  }

  /// Repeats a step until it returns true, and lets the disk finish its reads in between.
  private func run(_ step: () throws -> Bool) throws {
    var steps = 0
    while try !step() {
      backend.reapReads()
      steps += 1
      try #require(steps < 10_000)
    }
  }

  private static let ranges: [RangeRequest] = {
    let all = RangeRequest(key: "k".bytes, rangeEnd: "l".bytes)
    let changes: [(inout RangeRequest) -> Void] = [
      { _ in }, { $0.limit = 300 }, { $0.keysOnly = true }, { $0.minModRevision = 900 },
      { ($0.revision, $0.limit) = (1_190, 50) }, { $0.revision = 700 },
      { ($0.sortTarget, $0.sortOrder) = (.value, .descend) },
      { ($0.sortTarget, $0.sortOrder) = (.mod, .descend) },
      { ($0.sortOrder, $0.limit) = (.descend, 20) }, { ($0.key, $0.rangeEnd) = ("k1003".bytes, []) },
    ]
    return changes.map { change in
      var range = all
      change(&range)
      return range
    }
  }()

  @Test(arguments: ranges)
  func `a sliced range fetches its rows many at a time`(range: RangeRequest) throws {
    let expected = try store.range(range).encoded()
    let computation = try RangeComputation(store: store, request: range, header: ResponseHeader())
    let wait = DiskWait()
    var output = ByteWriter()
    backend.evict()
    try run { try computation.measure(rows: 128, wait: wait) != nil }
    backend.evict { $0.main % 3 > 0 }
    try run { try computation.write(rows: 128, bytes: 999, splitsRows: true, wait: wait, to: &output) }
    #expect(output.bytes == expected)
    #expect(backend.blockingReads == 0 && backend.rounds <= 8)
  }

  @Test(arguments: ranges)
  func `a streamed range makes progress although its rows are evicted again and again`(range: RangeRequest)
    throws
  {
    let expected = try store.range(range).encoded()
    let computation = try RangeComputation(store: store, request: range, header: ResponseHeader())
    let wait = DiskWait()
    var output = ByteWriter()
    backend.evict()
    try run {
      guard try computation.prepareChunk(rows: 128, wait: wait) else { return false }
      defer { backend.evict { $0.main % 40 == 0 } }
      return computation.writeChunk(bytes: 500, wait: wait, to: &output)
    }
    #expect(try RangeResponse(decoding: output.bytes).encoded() == expected)
    #expect(backend.blockingReads == 0)
  }

  @Test func `a small range writes nothing until its rows are in memory`() throws {
    let range = RangeRequest(key: "k1001".bytes, rangeEnd: "k1003".bytes)
    var output = ByteWriter()
    let counted = store.counters.ranges
    backend.evict()
    try run {
      #expect(output.count == 0)
      return try store.appendRangeResponse(range, header: ResponseHeader(), wait: DiskWait(), to: &output)
    }
    #expect(backend.blockingReads == 0)
    #expect(store.counters.ranges == counted + 1)
    #expect(try output.bytes == store.range(range).encoded())
  }

  @Test func `a hash and a compaction fetch their rows`() throws {
    let expected = try HashComputation(store: store, revision: 0).finish()
    let computation = try HashComputation(store: store, revision: 0)
    var found: KVHash?
    backend.evict()
    try run {
      found = try computation.step(budgetRows: 100)
      return found != nil
    }
    backend.evict()
    try store.compact(at: store.currentRevision)
    try run { store.compactSlice() == .idle }
    #expect(found == expected && store.counters.compactedRows == 600)
    #expect(backend.blockingReads == 0 && backend.rounds <= 5)
  }

  @Test func `a deferred deletion fetches the rows of keys with leases`() throws {
    var changes: [Change] = []
    store.deletionSlice = 100
    backend.evict()
    _ = store.deleteRange(DeleteRangeRequest(key: "k".bytes, rangeEnd: "l".bytes), into: &changes)
    try run {
      store.continueDeletions()
      return !store.isDeleting
    }
    #expect(store.keyCount(of: LeaseID(7)) == 0 && backend.blockingReads == 0 && backend.rounds > 0)
  }

  /// Watches all keys with their previous records.
  @discardableResult
  private func watch(from start: Int64, id: Int64 = 0) throws -> WatchHub {
    let hub = store.hub ?? WatchHub(revision: store.currentRevision, compactedRevision: -1, seed: 1)
    (store.hub, hub.slice.rows) = (hub, 100)
    _ = try hub.create(
      on: hub.openStream(now: Instant(nanoseconds: 0)), key: "k".bytes, rangeEnd: "l".bytes,
      startRevision: start,
      options: .previousPair, requestedID: id)
    return hub
  }

  private func responses(_ hub: WatchHub, _ store: Store) throws -> [WatchResponse] {
    let output = exchange(&hub.output, with: WatchOutput())
    return try output.deliveries.flatMap { delivery in
      let encoding = WatchEncoding(
        delivery, of: output, header: ResponseHeader(), previous: store.previousRecord)
      return try encoding.messages(limit: .max).map { message in
        try WatchResponse(decoding: Bytes(encoding: message.size) { encoding.encode(message, to: &$0) })
      }
    }
  }

  private func catchUp(_ hub: WatchHub, afterEachStep: () -> Void = {}) throws -> [WatchResponse] {
    try run {
      hub.catchUp(from: store, into: &hub.output)
      afterEachStep()
      return !hub.hasCatchingUp
    }
    return try responses(hub, store)
  }

  @Test func `history arrives in the same responses as from memory`() throws {
    let expected = try catchUp(watch(from: 550))
    backend.evict { $0.main % 5 < 3 }
    #expect(try catchUp(watch(from: 550)) == expected)
    #expect(expected.flatMap(\.events).map { $0.kv?.modRevision } == Array(550...store.currentRevision))
    #expect(expected.flatMap(\.events).allSatisfy { ($0.prevKv?.version ?? 0) + 1 == $0.kv?.version })
    #expect(backend.blockingReads == 0 && backend.rounds > 0 && backend.rounds < 20)
  }

  @Test(arguments: [false, true])
  func `a compaction waits for a watcher that waits for the disk, until its pins are overridden`(
    isOverridden: Bool
  ) throws {
    let expected = try catchUp(watch(from: 1_190))
    backend.evict()
    let hub = try watch(from: 1_190)
    hub.catchUp(from: store, into: &hub.output)
    try store.compact(at: store.currentRevision)
    hub.compacted(to: store.compactRevision)
    try watch(from: 1_190, id: 9)
    #expect(store.compactSlice() == .waitingForReaders)
    if isOverridden { store.overridePins() }
    let found = try catchUp(hub) { _ = store.compactSlice() }
    #expect(found.filter { !$0.canceled } == (isOverridden ? [] : expected))
    #expect(found.filter(\.canceled).map(\.watchID).sorted() == (isOverridden ? [0, 9] : [9]))
    try run { store.compactSlice() == .idle }
  }

  @Test(arguments: [false, true])
  func `a watcher of recent changes overtakes a long history from the disk`(arrivesLater: Bool) throws {
    backend.evict()
    let hub = try watch(from: 2)
    if arrivesLater { hub.catchUp(from: store, into: &hub.output) }
    try watch(from: 1_200, id: 9)
    let found = try catchUp(hub) { if !store.isHistoryWaitingForDisk { backend.evict() } }
    #expect(try #require(found.firstIndex { $0.watchID == 9 }) <= 4)
    for (id, first) in [(0, 2), (9, 1_200)] as [(Int64, Int64)] {
      let events = found.filter { $0.watchID == id }.flatMap(\.events)
      #expect(events.map { $0.kv?.modRevision } == Array(first...store.currentRevision))
    }
  }

  @Test(arguments: UInt64(0)..<6)
  func `an entry whose rows were fetched is applied and watched without a disk read`(seed: UInt64) throws {
    func machine(_ backend: any Backend) -> StateMachine {
      let tree = V2Store()
      return StateMachine(
        backend: backend, v2: tree,
        membership: ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend),
        options: .init(quota: Quota(quotaBackendBytes: 0), seed: 1))
    }
    let disk = ColdBackend()
    let (warm, cold) = (machine(MemoryBackend()), machine(disk))
    var log = RandomLog(seed: seed)
    let now = Instant(nanoseconds: 0)
    for hub in [warm.hub, cold.hub] where seed % 2 == 0 {
      _ = try hub.create(
        on: hub.openStream(now: now), key: [0], rangeEnd: [0], startRevision: 0, options: .previousPair)
    }
    for _ in 0..<400 {
      let entry = log.next(after: warm)
      disk.evict()
      for _ in 0..<4 where !cold.hasRows(of: entry, needsReply: { _ in true }, DiskWait()) { disk.reapReads() }
      let results = [warm, cold].map { "\($0.apply(entry, now: now) { _ in true }.result)" }
      try #require(try responses(warm.hub, warm.store) == responses(cold.hub, cold.store))
      try #require(results[0] == results[1] && disk.blockingReads == 0, "entry \(entry.index)")
    }
    #expect(disk.rounds > 10 && warm.store.counters.ranges == cold.store.counters.ranges)
  }

  @Test func `a transaction fetches the values that it compares, and then only the chosen branch`() throws {
    var compare = Compare()
    (compare.key, compare.target, compare.result) = ("k1000".bytes, .value, .equal)
    compare.targetUnion = .value("other".bytes)
    let txn = TxnRequest(
      compare: [compare], success: [op(get: "k1002")], failure: [op(get: "k1004", "k1009".bytes)])
    var changes: [Change] = []
    backend.evict()
    try run { store.hasRows(of: .txn(txn), DiskWait()) }
    let response = try store.txn(
      txn, rules: TxnRules(skipsTopLevelRanges: false, needsReply: true), into: &changes)
    #expect(!response.response.succeeded && backend.blockingReads == 0 && backend.rounds == 2)
    #expect(!store.hasRows(of: .range(RangeRequest(key: "k1002".bytes)), DiskWait()))
  }
}
