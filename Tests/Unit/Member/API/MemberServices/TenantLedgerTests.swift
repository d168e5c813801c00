import EtcdBase
import EtcdEvent
import EtcdMemoryStore
import EtcdStateMachine
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMVCC
@testable import EtcdMemberServices
@testable import EtcdMemoryMember

@Suite struct TenantLedgerTests {
  private let backend: ColdBackend = ColdBackend()
  private let lessor: Lessor
  private let store: Store
  private let now: Instant = Instant(nanoseconds: 1)

  init() {
    lessor = Lessor(backend: backend, options: LessorOptions())
    store = Store(backend: backend, leases: lessor)
  }

  private func put(_ key: String, _ size: Int, in other: Store? = nil) throws {
    var changes: [Change] = []
    _ = try (other ?? store).put(
      PutRequest(key: key.bytes, value: Bytes(repeating: 1, count: size)), into: &changes)
  }

  private func apply(_ txn: TxnRequest) throws -> Bool {
    var changes: [Change] = []
    return try store.txn(txn, rules: TxnRules(skipsTopLevelRanges: false, needsReply: true), into: &changes)
      .response.succeeded
  }

  private func deletion(_ prefix: String) -> RequestOp {
    RequestOp(
      request: .requestDeleteRange(
        DeleteRangeRequest(key: prefix.bytes, rangeEnd: RangeEnd.ofPrefix(prefix.bytes))))
  }

  /// The bytes and keys, once the meter has caught up.
  private func usage(_ prefix: String, _ meter: UsageMeter) -> [Int]? {
    guard let account = meter.account(of: prefix.bytes, now: now) else { return nil }
    for _ in 0..<100_000 {
      backend.reapReads()
      if meter.step(), !meter.hasWork { return [account.bytes, account.keys] }
    }
    return nil
  }

  @Test(arguments: 0..<4)
  func `usage is exact when writes, large deletions and evictions interrupt the scans`(seed: Int) throws {
    var state = UInt64(seed)
    func random(_ bound: Int) -> Int {
      state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
      return Int(state >> 33) % bound
    }
    var sizes: [String: Int] = [:]
    func write(_ count: Int) throws {
      for _ in 0..<count {
        let (key, size) = ("k\(random(2_000))", random(9_000))
        sizes[key] = size
        try put(key, size)
      }
    }
    store.deletionSlice = 8
    try write(1_500)
    let (meter, prefixes) = (UsageMeter(store), ["k1", "k", "k12", "k2", "k19"])
    for round in 0..<200 {
      _ = meter.account(of: prefixes[round / 40].bytes, now: now)
      try write(random(4))
      if random(15) == 0 {
        let prefix = "k\(10 + random(15))"
        _ = try apply(TxnRequest(success: [deletion(prefix)]))
        sizes = sizes.filter { !$0.key.hasPrefix(prefix) }
      }
      if store.isDeleting { store.continueDeletions() }
      backend.reapReads()
      if random(10) == 0 { backend.evict { _ in random(4) == 0 } }
      _ = meter.step()
    }
    store.finishDeletions()
    for prefix in prefixes {
      let pairs: [Int] = sizes.filter { $0.key.hasPrefix(prefix) }.map { $0.key.count + $0.value }
      #expect(usage(prefix, meter) == [pairs.reduce(0, +), pairs.count], "\(prefix)")
    }
    #expect(backend.blockingReads == 0)
  }

  @Test func `a key that one transaction changes several times counts once`() throws {
    try put("a", 100)
    let meter = UsageMeter(store)
    #expect(usage("a", meter) == [101, 1])
    let write = RequestOp(request: .requestPut(PutRequest(key: "a".bytes, value: [1, 2])))
    _ = try apply(TxnRequest(success: [write, deletion("a"), write, write]))
    #expect(usage("a", meter) == [3, 1])
  }

  @Test func `the meter scans again after a forced compaction or a snapshot`() throws {
    try put("a", 100)
    let meter = UsageMeter(store)
    #expect(usage("a", meter) == [101, 1])
    try put("a", 10)
    try store.compact(at: store.currentRevision)
    #expect(store.compactSlice() == .waitingForReaders)
    store.finishCompactions()
    #expect(usage("a", meter) == [11, 1])
    let other = Store(backend: ColdBackend(), leases: lessor)
    for number in 0..<5 { try put("a\(number)", 1, in: other) }
    store.install(other)
    #expect(usage("a", meter) == [15, 5])
  }

  @Test func `a full meter makes room only by dropping idle prefixes`() {
    let meter = UsageMeter(store)
    for number in 0..<Limits.Ledger.prefixes { _ = meter.account(of: "\(number)".bytes, now: now) }
    #expect(meter.account(of: [1], now: now) == nil)
    #expect(meter.account(of: [1], now: now + Limits.Ledger.configuredTime) != nil)
  }

  @Test func `a member stops measuring when nobody asks`() throws {
    let bench = try ServiceBench()
    let (usage, store) = (TenantUsage(bench.context), bench.replica.stateMachine.store)
    _ = try usage.accounts(of: [[1]])
    #expect(store.isPinned(below: 100))
    usage.dropIdleAccounts(now: bench.loop.clock + Limits.Ledger.idleTime)
    #expect(!store.isPinned(below: 100))
  }

  @Test func `leases that change during the census are counted once`() throws {
    for id in Int64(1)...500 { _ = try lessor.grant(LeaseID(id), ttl: 60, now: now) }
    #expect(!lessor.continueCensus(count: 200))
    for id in Int64(1)...100 {
      try lessor.revoke(LeaseID(id))
      _ = try lessor.grant(LeaseID(-id), ttl: 60, now: now)
    }
    #expect(lessor.continueCensus(count: 1_000))
    #expect(lessor.census?[0] == 400)
    #expect(lessor.census?[-1] == 100)
  }

  @Test func `concurrent compactions and registrations never lower a record`() throws {
    for _ in 0..<9 { try put("a", 0) }
    let results = try [5, 5, 4, 6].map { try apply(CompactionRecord.raise([1], to: $0, seen: 10)) }
    #expect(results == [true, false, false, true])
    _ = try apply(TxnRequest(success: [CompactionRecord.put([1], 0)]))
    #expect(CompactionRecord.revision(of: [1], in: store) == 6)
  }

  @Test func `a large store is not compacted for a small gain`() throws {
    for number in 0...Limits.Ledger.eagerCompactionKeys { try put("\(number)", 0) }
    let claims = HistoryClaims(store, configured: [])
    #expect(claims.target(after: 900) == nil)
    #expect(claims.target(after: 1_100) == 1_100)
  }
}
