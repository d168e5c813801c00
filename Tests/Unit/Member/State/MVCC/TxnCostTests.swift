import EtcdBase
import EtcdWatchers
import EtcdWire
import Testing

@testable import EtcdMVCC

private func filled(_ keys: Int, valueBytes: Int = 1) -> TestStore {
  let test = TestStore()
  let value = String(repeating: "v", count: valueBytes)
  for number in 0..<keys { test.put("k\(1_000_000 + number)", value) }
  return test
}

private func compareAll(_ target: Compare.CompareTarget, _ result: Compare.CompareResult, _ number: Int64)
  -> Compare
{
  Compare(
    result: result, target: target, key: "k".bytes,
    targetUnion: target == .mod ? .modRevision(number) : .version(number), rangeEnd: "l".bytes)
}

private func range(_ change: (inout RangeRequest) -> Void = { _ in }) -> RequestOp {
  var request = RangeRequest(key: "k".bytes, rangeEnd: "l".bytes)
  change(&request)
  return RequestOp(request: .requestRange(request))
}

private func nested(_ operations: [RequestOp], if compare: [Compare] = []) -> RequestOp {
  RequestOp(request: .requestTxn(TxnRequest(compare: compare, success: operations)))
}

@Suite struct TxnCostTests {
  @Test func `comparisons of very many keys are refused, those that end early are not`() throws {
    let store = filled(30_000).store
    let holds = compareAll(.version, .equal, 1)
    let endsEarly = compareAll(.version, .equal, 0)
    try store.checkComparisons(of: TxnRequest(compare: [holds, holds, holds]))
    #expect(
      refusal { () throws(RPCStatus) in
        try store.checkComparisons(of: TxnRequest(compare: Array(repeating: holds, count: 4)))
      } == .requestTooLarge)
    try store.checkComparisons(of: TxnRequest(compare: Array(repeating: endsEarly, count: 10)))
    // So many that they would be too much if one more key changed.
    let many = (0..<60).map { _ in nested([nested([], if: [holds])], if: [endsEarly]) }
    #expect(
      refusal { () throws(RPCStatus) in try store.checkComparisons(of: TxnRequest(success: many)) }
        == .requestTooLarge)
  }

  @Test func `a reply that would be too large is refused before anything is written`() throws {
    let large = filled(50, valueBytes: 1_000_000).store
    let rows = RequestOp(request: .requestPut(PutRequest(key: "x".bytes)))
    let fits = TxnRequest(success: [rows, range()])
    try large.checkReply(of: fits, requestBytes: 1_572_864)
    for operations in [[rows, range(), range()], [rows, nested([range(), nested([range()])])]] {
      #expect(
        refusal { () throws(RPCStatus) in
          try large.checkReply(of: TxnRequest(success: operations), requestBytes: 1_572_864)
        } == .replyTooLarge)
    }
  }

  @Test func `what is written does not depend on the reply, which may turn out too large`() throws {
    let test = filled(10, valueBytes: 1_000)
    let other = filled(10, valueBytes: 1_000)
    let request = TxnRequest(success: [
      range(),
      RequestOp(request: .requestPut(PutRequest(key: "k1000001".bytes, value: "new".bytes, prevKv: true))),
      RequestOp(
        request: .requestDeleteRange(
          DeleteRangeRequest(key: "k1000005".bytes, rangeEnd: "l".bytes, prevKv: true))),
    ])
    var changes: [Change] = []
    let cut = try test.store.txn(
      request, rules: TxnRules(skipsTopLevelRanges: true, needsReply: true, replyBytes: 5_000),
      into: &changes)
    #expect(cut.rangeError == .replyTooLarge)
    _ = try other.store.txn(
      request, rules: TxnRules(skipsTopLevelRanges: true, needsReply: false), into: &other.changes)
    #expect(try test.hash() == other.hash())
  }

  @Test(arguments: [(1_001, 1), (3, 500_000)])
  func `a deletion leaves many or large previous pairs to a reply in slices`(count: Int, valueBytes: Int) throws
  {
    let test = filled(count, valueBytes: valueBytes)
    let pairs = try test.range(RangeRequest(key: [0], rangeEnd: [0])).kvs
    test.store.deletionSlice = 100
    let result = test.store.deleteRange(
      DeleteRangeRequest(key: [0], rangeEnd: [0], prevKv: true), into: &test.changes)
    #expect(result.previous.isEmpty)
    let reply = try RangeComputation(
      store: test.store, request: try #require(result.omitted), header: ResponseHeader(), isDeletion: true)
    var output = ByteWriter()
    while try reply.measure() == nil { test.put("k1000001", "new") }
    while try !reply.write(rows: 100, bytes: 10_000, splitsRows: true, to: &output) {
      test.store.continueDeletions()
    }
    let expected = DeleteRangeResponse(
      header: ResponseHeader(revision: result.revision), deleted: Int64(count), prevKvs: pairs)
    let isEqual = output.bytes == expected.encoded()
    #expect(isEqual)
  }

  @Test(arguments: [false, true])
  func `a page at a recent revision is counted by the changes since`(countOnly: Bool) throws {
    let test = filled(3_000, valueBytes: 1)
    var request = RangeRequest(
      key: "k1000010".bytes, rangeEnd: "l".bytes, limit: 5, revision: test.store.currentRevision)
    request.countOnly = countOnly
    for key in ["a", "k1000010x", "k1000011", "l"] { test.put(key, "new") }
    test.delete("k1000005", "k1000030".bytes)
    test.put("k1000012", "again")
    let expected = try test.range(request)
    let reply = try RangeComputation(store: test.store, request: request, header: ResponseHeader())
    var steps = 0
    var output = ByteWriter()
    while try reply.measure(rows: 2) == nil { steps += test.put("k9\(steps)", "") > 0 ? 1 : 0 }
    while try !reply.write(to: &output) {}
    #expect(steps < 10 && expected.count == 2_990)
    #expect(try RangeResponse(decoding: output.bytes) == expected)
  }

  @Test func `a transaction that reads is answered in slices as it would be at once`() throws {
    let test = filled(300, valueBytes: 50)
    test.delete("k1000007")
    let small = RequestOp(request: .requestRange(RangeRequest(key: "k1000003".bytes)))
    let none = RequestOp()
    let requests = [
      TxnRequest(), TxnRequest(success: [range()]),
      TxnRequest(compare: [compareAll(.version, .equal, 0)], success: [range()], failure: [small, none]),
      TxnRequest(success: [
        small, nested([range { $0.limit = 3 }, nested([]), nested([none, range { $0.countOnly = true }])]),
        range { ($0.sortOrder, $0.sortTarget) = (.descend, .mod) }, nested([range { $0.revision = 100 }]),
      ]),
    ]
    let header = ResponseHeader(clusterID: 1, memberID: 2, revision: 3, raftTerm: 4)
    for request in requests {
      var expected = try test.txn(request)
      expected.header = header
      expected.header?.revision = test.store.currentRevision
      for bytes in [7, 1_000, 1 << 20] {
        let work = try TxnComputation(store: test.store, request: request, header: header)
        var length: Int?
        while length == nil { length = try work.measure(rows: 16) }
        var output = ByteWriter()
        while try !work.write(rows: 16, bytes: bytes, splitsRows: true, to: &output) {}
        #expect(output.bytes == expected.encoded() && output.count == length)
      }
    }
    #expect(test.store.pinCount == 0)
  }

  @Test func `a range at a past revision costs what was there then`() throws {
    let test = filled(11_000)
    let past = test.store.currentRevision
    func request(limit: Int64, count: Int) -> TxnRequest {
      TxnRequest(success: Array(repeating: range { ($0.revision, $0.limit) = (past, limit) }, count: count))
    }
    // The next write makes it a past one.
    #expect(throws: RPCStatus.requestTooLarge) {
      try test.store.checkReply(of: request(limit: 1, count: 128), requestBytes: 1_000)
    }
    test.delete("k", "l".bytes)
    try test.store.checkReply(of: request(limit: 1, count: 100), requestBytes: 1_000)
    #expect(
      !test.store.isLarge(request(limit: 1, count: 1)) && test.store.isLarge(request(limit: 1, count: 20)))
    for costly in [request(limit: 0, count: 1), request(limit: 1, count: 128)] {
      #expect(throws: RPCStatus.requestTooLarge) { try test.store.checkReply(of: costly, requestBytes: 1_000) }
    }
  }

  @Test func `values that are sorted by or kept count with their bytes, although the reply is small`() throws {
    let test = filled(70, valueBytes: 1_000_000)
    let sorted = RangeRequest(
      key: "k".bytes, rangeEnd: "l".bytes, limit: 1, sortOrder: .ascend, sortTarget: .value, keysOnly: true)
    let sorting = TxnRequest(success: [RequestOp(request: .requestRange(sorted))])
    var few = sorted
    few.minModRevision = test.store.currentRevision
    #expect(test.store.isLarge(sorted) && !test.store.isLarge(few))
    #expect(throws: RPCStatus.replyTooLarge) { try test.store.checkReply(of: sorting, requestBytes: 1 << 20) }
    let rules = TxnRules(skipsTopLevelRanges: false, needsReply: true, replyBytes: 1 << 20)
    #expect(try test.store.txn(sorting, rules: rules, into: &test.changes).rangeError != nil)
    let puts = (0..<70).map {
      RequestOp(request: .requestPut(PutRequest(key: "k\(1_000_000 + $0)".bytes, ignoreValue: true)))
    }
    try test.store.checkReply(of: TxnRequest(success: Array(puts[..<66])), requestBytes: 1 << 20)
    #expect(throws: RPCStatus.requestTooLarge) {
      try test.store.checkReply(of: TxnRequest(success: puts), requestBytes: 1 << 20)
    }
  }

  @Test func `a transaction of very many small deletions defers the later ones`() throws {
    let test = filled(10_000)
    test.store.deletionSlice = 200
    test.changes = []
    try test.txn(
      TxnRequest(success: (0..<1_000).map { op(delete: "k\(100_000 + $0)", "k\(100_001 + $0)".bytes) }))
    #expect(test.store.keyCount == 0 && test.changes.count < 1_000)
  }
}
