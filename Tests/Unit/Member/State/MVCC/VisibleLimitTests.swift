import EtcdBase
import EtcdWire
import Testing

@testable import EtcdMVCC

@Suite struct VisibleLimitTests {
  @Test(arguments: 1...4 as ClosedRange<UInt64>)
  func `a store with a limit replies as it did at that revision`(seed: UInt64) throws {
    let test = TestStore()
    test.leases.known = [1, 2]
    var draw = Draw(random: SeededRandom(seed: seed))
    var recorded: [(revision: Int64, reads: [TxnRequest], replies: [[Bytes]])] = []
    for step in 0..<400 {
      draw.write(to: test)
      // Close to the end, a past count is derived from the later changes.
      guard step % 50 == 0 || step > 394 else { continue }
      let revision: Int64 = test.store.currentRevision
      let reads: [TxnRequest] = (0..<25).map { _ in draw.txn(at: revision) }
      recorded.append((revision, reads, reads.map { replies(to: $0, test) }))
    }
    if seed % 2 == 0 { test.restart() }
    for (revision, reads, expected) in recorded {
      test.store.visibleLimit = revision
      for (read, reply) in zip(reads, expected) {
        try #require(replies(to: read, test) == reply, "at revision \(revision): \(read)")
      }
    }
  }

  @Test(arguments: [2, .max] as [Int64]) func `a range that has begun keeps its revision`(limit: Int64) throws {
    let test = TestStore()
    test.put("a", "1")
    test.put("b", "2")
    test.store.visibleLimit = limit
    let request = RangeRequest(key: "a".bytes, rangeEnd: [0])
    let expected: Bytes = try test.range(request).encoded()
    let computation = try RangeComputation(store: test.store, request: request, header: ResponseHeader())
    test.store.visibleLimit = limit == 2 ? .max : 2
    #expect(try whole(computation) == expected)
  }

  @Test func `a range at a limit is sliced even if its keys have been deleted since`() {
    let test = TestStore()
    test.store.sliceRows = 4
    for number in 0..<10 { test.put("k\(number)", "v") }
    let before: Int64 = test.store.currentRevision
    test.delete("k", [0])
    test.store.visibleLimit = before
    #expect(test.store.isLarge(RangeRequest(key: "k".bytes, rangeEnd: [0])))
    #expect(test.store.isLarge(TxnRequest(success: [op(get: "k", [0])])))
  }

  /// A mirror installs an empty store when the cluster's history changes.
  @Test func `a sliced range ignores the compactions of replaced content`() throws {
    let test = TestStore()
    for _ in 0..<5 { test.put("a", "old") }
    try test.compact(test.store.currentRevision)
    let other = TestStore()
    other.put("a", "new")
    test.store.install(other.store)
    let request = RangeRequest(key: "a".bytes)
    let computation = try RangeComputation(store: test.store, request: request, header: ResponseHeader())
    #expect(try whole(computation) == test.range(request).encoded())
  }

  /// The transaction and each of its first ranges, computed at once and in slices.
  private func replies(to txn: TxnRequest, _ test: TestStore) -> [Bytes] {
    func reply(_ read: () throws -> Bytes) -> Bytes {
      do { return try read() } catch { return "\(error)".bytes }
    }
    let header = ResponseHeader()
    var replies: [Bytes] = [
      reply { try test.txn(txn).encoded() },
      reply { try whole(TxnComputation(store: test.store, request: txn, header: header)) },
    ]
    for case .requestRange(let range)? in txn.success.map(\.request) {
      replies.append(reply { try test.range(range).encoded() })
      replies.append(reply { try whole(RangeComputation(store: test.store, request: range, header: header)) })
    }
    return replies
  }

  private func whole(_ computation: some SlicedReply) throws -> Bytes {
    var output = ByteWriter()
    while try computation.measure(rows: 3, wait: nil) == nil {}
    while try !computation.write(rows: 3, bytes: 64, splitsRows: true, wait: nil, to: &output) {}
    return output.bytes
  }
}

/// Random writes and reads of a few keys.
private struct Draw {
  var random: SeededRandom

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[random.below(values.count)] }
  private mutating func key() -> String { "k\(random.below(100))" }
  private mutating func end() -> Bytes { pick([[], [0], "k7".bytes]) }

  mutating func write(to test: TestStore) {
    if random.below(4) == 0 {
      test.delete(key())
    } else {
      test.put(key(), "v\(random.below(3))", lease: Int64(random.below(3)))
    }
  }

  mutating func txn(at revision: Int64, depth: Int = 0) -> TxnRequest {
    var txn = TxnRequest(compare: (0..<random.below(3)).map { _ in compare(at: revision) })
    txn.success = (0..<2).map { _ in RequestOp(request: .requestRange(range(at: revision))) }
    txn.failure = [depth < 2 ? op(txn: self.txn(at: revision, depth: depth + 1)) : op(get: key())]
    return txn
  }

  private mutating func range(at revision: Int64) -> RangeRequest {
    var range = RangeRequest(key: pick(["k", key()]).bytes, rangeEnd: end(), limit: pick([0, 3]))
    range.revision = pick([0, 0, 0, 0, revision, revision - 1, revision + 1])
    range.sortOrder = pick([.none, .none, .descend])
    range.sortTarget = pick([.key, .key, .key, .mod, .value])
    range.minModRevision = pick([0, 0, revision / 2])
    range.countOnly = random.below(4) == 0
    range.keysOnly = random.below(4) == 0
    return range
  }

  private mutating func compare(at revision: Int64) -> Compare {
    let operands: [Compare] = [
      Compare(target: .version, targetUnion: .version(2)),
      Compare(target: .create, targetUnion: .createRevision(revision / 2)),
      Compare(target: .mod, targetUnion: .modRevision(revision)),
      Compare(target: .value, targetUnion: .value("v1".bytes)),
      Compare(target: .lease, targetUnion: .lease(1)),
    ]
    var compare: Compare = pick(operands)
    compare.key = key().bytes
    compare.rangeEnd = pick([[], [], "k7".bytes])
    compare.result = pick([.equal, .notEqual, .less, .greater])
    return compare
  }
}
