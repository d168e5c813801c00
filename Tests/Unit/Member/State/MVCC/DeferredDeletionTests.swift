import EtcdBase
import EtcdKeyIndexCheck
import EtcdMemoryStore
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMVCC

@Suite struct DeferredDeletionTests {
  private let test = TestStore()

  init() {
    test.leases.known = [7]
    for n in 100..<400 { test.put("k\(n)", "old", lease: n % 2 == 0 ? 7 : 0) }
    test.backend.commitAndWait()
    test.store.deletionSlice = 10
  }

  @Test func `a large deletion takes effect at once, and writes a slice of rows at a time`() throws {
    #expect(test.delete("k", "l".bytes) == 300)
    #expect(test.store.keyCount == 0 && test.store.currentRevision == 302 && test.rows.count == 300)
    #expect(try test.get("k399") == nil && test.get("k399", at: 301)?.value == "old".bytes)
    #expect(test.keys(ofLease: 7).isEmpty)
    test.store.continueDeletions()
    #expect(test.rows.count == 310 && test.store.completeRevision == 301)
  }

  @Test func `the first key of a lease lies behind those that are being deleted`() {
    test.delete("k", "k301".bytes)
    #expect(test.store.firstKey(of: LeaseID(7), from: []) == "k302".bytes)
    test.put("k201", "free")
    test.put("k203", "leased", lease: 7)
    #expect(test.store.firstKey(of: LeaseID(7), from: []) == "k203".bytes)
    test.delete("k202", "l".bytes)
    #expect(test.store.firstKey(of: LeaseID(7), from: []) == nil)
  }

  @Test func `a key that is put again meanwhile begins a new life`() throws {
    test.store.deleteKeys(of: LeaseID(7), into: &test.changes)
    #expect(test.put("k398", "new") == 303)
    #expect(try test.get("k398")?.version == 1 && test.get("k398", at: 302) == nil)
    #expect(try test.get("k396", at: 302) == nil && test.get("k397", at: 302) != nil)
    test.store.finishDeletions()
    #expect(test.rows.suffix(2) == [Revision(main: 302, sub: 149), Revision(main: 303)])
  }

  @Test(arguments: 0..<32)
  func `a crash after any slice leaves the store before the deletion or after it`(slices: Int) {
    test.delete("k", "l".bytes)
    test.put("later", "")
    for _ in 0..<slices { test.store.continueDeletions() }
    let wasDeleting = test.store.isDeleting
    test.restart()
    #expect(wasDeleting == (slices <= 30))
    #expect((test.store.currentRevision, test.store.keyCount) == (wasDeleting ? (301, 300) : (303, 1)))
  }

  @Test func `hashes and compactions wait for the last row`() throws {
    test.delete("k", "l".bytes)
    try test.store.compact(at: 302)
    #expect(test.store.compactSlice() == .waitingForBackend && !test.backend.isCommitting)
    test.put("later", "")
    #expect(try HashComputation(store: test.store, revision: 0).step(budgetRows: .max) == nil)
  }

  @Test func `a read does not visit the deleted keys between two existing ones`() {
    for n in 1_000..<3_000 { test.put("m\(n)", "") }
    test.put("z", "")
    test.delete("k101", "z".bytes)
    var keys: [String] = []
    let rest = test.store.index.forEach(.everything, at: nil, keyBudget: 200) {
      keys.append(String(utf8: Bytes($0.key)))
      return true
    }
    #expect(keys == ["k100", "z"] && rest == nil)
  }

  @Test func `large writes behind a deletion hasten it`() {
    test.delete("k", "l".bytes)
    test.put("later", String(repeating: "v", count: 320 * Limits.Store.waitingBytesPerDeletedKey))
    test.store.continueDeletions()
    #expect(!test.store.isDeleting)
  }

  @Test func `a transaction of many small deletions defers the later ones`() throws {
    test.store.deletionSlice = 32
    test.changes = []
    try test.txn(TxnRequest(success: (10..<40).map { op(delete: "k\($0)", "k\($0 + 1)".bytes) }))
    #expect(test.changes.count == 40 && test.store.deferredSpan == Key("k140")...Key("k399"))
  }

  @Test(arguments: 1...12)
  func `random writes give the same replies and rows as with deletions in one step`(seed: Int) throws {
    let run = TwinRun(seed: UInt64(seed))
    for _ in 0..<250 { try run.step() }
    try run.finish()
  }
}

/// The same requests to a store that defers deletions and to one that does not.
private final class TwinRun {
  private let (sliced, whole) = (TestStore(), TestStore())
  private var random: SeededRandom
  private var deferredSteps = 0

  init(seed: UInt64) {
    random = SeededRandom(seed: seed)
    sliced.store.deletionSlice = 1 + random.below(8)
    for test in [sliced, whole] { test.leases.known = [1, 2] }
  }

  private func key() -> String { "k\(1_000 + random.below(400))" }
  private func put(_ key: String, lease: Int) -> RequestOp {
    RequestOp(
      request: .requestPut(PutRequest(key: key.bytes, value: key.bytes, lease: Int64(lease), prevKv: true)))
  }

  private func operations() -> [RequestOp] {
    switch random.below(6) {
    case 0:
      let (first, lease) = (1_000 + random.below(300), random.below(3))
      return stride(from: first, to: first + 100, by: 1 + random.below(3)).map { put("k\($0)", lease: lease) }
    case 1: return [op(delete: key(), key().bytes), op(get: "k", "l".bytes), op(delete: key(), key().bytes)]
    case 2: return [put(key(), lease: 1), op(delete: key(), [0]), put(key(), lease: 2), op(delete: key())]
    default: return [put(key(), lease: random.below(3))]
    }
  }

  func step() throws {
    switch random.below(10) {
    case 0:
      let lease = LeaseID(Int64(1 + random.below(2)))
      for test in [sliced, whole] { test.store.deleteKeys(of: lease, into: &test.changes) }
    case 1...3: for _ in 0..<random.below(6) { sliced.store.continueDeletions() }
    default:
      let request = TxnRequest(success: operations())
      #expect(try sliced.txn(request) == whole.txn(request))
    }
    if sliced.store.isDeleting { deferredSteps += 1 }
    try compareReads()
  }

  private func compareReads() throws {
    var range = RangeRequest(key: key().bytes, rangeEnd: key().bytes, limit: Int64(1 + random.below(20)))
    if random.below(2) == 0 { range.revision = max(1, whole.store.currentRevision - Int64(random.below(6))) }
    if random.below(3) == 0 { range.sortOrder = .descend }
    #expect(try sliced.range(range) == whole.range(range))
    #expect(sliced.store.keyCount == whole.store.keyCount)
    guard random.below(10) == 0 else { return }
    sliced.store.index.checkStructure()
    for lease: Int64 in 1...2 { #expect(sliced.keys(ofLease: lease) == whole.keys(ofLease: lease)) }
  }

  func finish() throws {
    #expect(deferredSteps > 20)
    #expect(try sliced.hash() == whole.hash())
    for lease in [LeaseID(1), LeaseID(2)] {
      #expect(sliced.store.keyCount(of: lease) == whole.store.keyCount(of: lease))
    }
    // A compaction finds the rows by the index, so it shows that the tombstones there have their right numbers.
    for test in [sliced, whole] { try test.compact(whole.store.currentRevision) }
    #expect(sliced.rows == whole.rows)
  }
}
