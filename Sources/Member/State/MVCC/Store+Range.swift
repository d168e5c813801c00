import EtcdBackend
import EtcdBase
import EtcdWire

// Reading ranges. The index decides which rows a reply holds, counts them, and sorts them by anything but the value.
// Rows are read last, one each; for keys alone most are not read. Without sorting and filters, the cost of a page at the current revision depends on
// its own length, however large the range is. As etcd 3.4: mvcc/kvstore_txn.go, rangeKeys; etcdserver/apply.go,
// Range.

/// The rows of a reply to a range request, before any is read.
struct RangePlan {
  struct Hit {
    var modified: Revision
    var created: Int64
    var version: Int64
    /// Valid while no compaction passes the revision of the range.
    private var record: KeyRecord

    init(_ found: KeyIndex.Visited) {
      modified = found.state.modified
      created = found.state.created
      version = found.state.version
      record = found.record
    }

    /// How much shorter the record is without the first bytes of its key; see `ReplyRecord`.
    func savedBytes(hiddenKeyBytes: Int) -> Int {
      guard hiddenKeyBytes > 0, hiddenKeyBytes <= record.key.count else { return 0 }
      let rest = record.key.count - hiddenKeyBytes
      return 1 + WireSize.delimited(record.key.count) - (rest == 0 ? 0 : 1 + WireSize.delimited(rest))
    }

    /// The pair without its value, if the index has all of it. Only a row names its lease.
    func indexed(hiddenKeyBytes: Int = 0) -> IndexedPair? {
      guard !record.isLeased, record.modified == modified else { return nil }
      return IndexedPair(
        key: UnsafeRawBufferPointer(
          rebasing: record.key[(hiddenKeyBytes <= record.key.count ? hiddenKeyBytes : 0)...]), created: created,
        modified: modified.main, version: version)
    }
  }
  /// The revision for the reply's header.
  var revision: Int64
  var hits: [Hit] = []
  /// Number of keys of the range at the revision, whatever limit and filters say.
  var count = 0
  var more = false
}

extension Store {
  /// Reads a range into a message. Its header has the revision only. Errors: the revision is compacted or in the
  /// future.
  package func range(_ request: RangeRequest) throws(RPCStatus) -> RangeResponse {
    var bytes = Int.max
    return try range(request, bytes: &bytes)
  }

  /// The same with at most `bytes` in its rows. They are subtracted.
  func range(_ request: RangeRequest, bytes: inout Int) throws(RPCStatus) -> RangeResponse {
    if request.sortTarget == .value, !request.countOnly, rowBytes(request, below: bytes) > bytes {
      throw .replyTooLarge
    }
    let before: Int = damagedReads
    let plan = try plan(request)
    var response = RangeResponse(
      header: ResponseHeader(revision: plan.revision), more: plan.more, count: Int64(plan.count))
    response.kvs.reserveCapacity(plan.hits.count)
    for hit in plan.hits {
      withRow(at: hit.modified) { record in
        bytes -= request.keysOnly ? 0 : record.count
        if bytes < 0 { return }
        response.kvs.append(
          request.keysOnly ? StoredRecord(record).decodedWithoutValue : StoredRecord(record).decoded)
      }
      if bytes < 0 { throw .replyTooLarge }
    }
    try requireIntactReads(since: before)
    return response
  }

  /// Appends the encoded reply (an etcdserverpb.RangeResponse) to `output`. Each record is copied once, from where it
  /// is stored. `header` gets the revision. On an error nothing is written. If the rows would take more than
  /// `byteLimit`, nothing is written either and the result is false: that is work for a `RangeComputation`. The same holds if a row
  /// is not in memory and there is a `wait`, which then fetches it.
  @discardableResult
  package func appendRangeResponse(
    _ request: RangeRequest, header: ResponseHeader, byteLimit: Int = .max, wait: DiskWait? = nil,
    hiddenKeyBytes: Int = 0, to output: inout ByteWriter
  ) throws(RPCStatus) -> Bool {
    let plan = try plan(request)
    let start = output.count
    appendHeader(header, revision: plan.revision, to: &output)
    var hits = plan.hits[...]
    if hits.count > 1, !request.keysOnly {
      let end = start + min(byteLimit, Limits.Request.replyBytes)
      let before = output.count
      hits.removeFirst(
        append(hits.prefix(1), within: end, hiddenKeyBytes: hiddenKeyBytes, tag: RangeField.pair, to: &output))
      // The rows of a list tend to have similar sizes. Growing the buffer would copy them again.
      output.reserve(min((output.count - before + 8) * (hits.count + 1), byteLimit, Limits.Range.sliceBytes))
      hits.removeFirst(
        append(hits, within: end, hiddenKeyBytes: hiddenKeyBytes, tag: RangeField.pair, to: &output))
    }
    for hit in hits {
      let mustWait: Bool = mustWait(for: hit, keysOnly: request.keysOnly, wait)
      if !mustWait { append(hit, keysOnly: request.keysOnly, hiddenKeyBytes: hiddenKeyBytes, to: &output) }
      if mustWait || output.count - start > byteLimit {
        output.truncate(to: start)
        // The next attempt counts the request.
        counters.ranges -= 1
        return false
      }
    }
    appendEnd(plan, to: &output)
    return true
  }

  func appendHeader(_ header: ResponseHeader, revision: Int64, to output: inout ByteWriter) {
    var header = header
    header.revision = revision
    output.append(RangeField.header)
    output.append(varint: UInt64(header.encodedSize))
    header.append(to: &output)
  }

  func append(
    _ hit: RangePlan.Hit, keysOnly: Bool, hiddenKeyBytes: Int, tag: UInt8 = RangeField.pair,
    to output: inout ByteWriter
  ) {
    if keysOnly, let pair: IndexedPair = hit.indexed(hiddenKeyBytes: hiddenKeyBytes) {
      output.append(tag)
      output.append(varint: UInt64(pair.byteCount))
      return pair.append(to: &output)
    }
    withRow(at: hit.modified) { record in
      if keysOnly {
        let (head, tail) = StoredRecord(record).withoutValue
        ReplyRecord(head, hiddenKeyBytes: hiddenKeyBytes).append(tag: tag, tailBytes: tail.count, to: &output)
        output.append(tail)
      } else {
        ReplyRecord(record, hiddenKeyBytes: hiddenKeyBytes).append(tag: tag, to: &output)
      }
    }
  }

  /// Appends whole rows while the output stays within `end` bytes, and returns their number. It retains the backend only once:
  /// each change of a reference count would wait for the copy before it. It stops as soon as the store is cold.
  func append(
    _ hits: ArraySlice<RangePlan.Hit>, within end: Int, hiddenKeyBytes: Int, tag: UInt8,
    to output: inout ByteWriter
  )
    -> Int
  {
    if isDeleting { return 0 }
    let (backend, reads): (any Backend, StoreReads?) = (backend, reads)
    for (count, hit) in hits.enumerated() {
      if reads?.isCold == true { return count }
      var fits: Bool = false
      _ = backend.row(at: place(of: hit.modified)) { record, _ in
        let record = ReplyRecord(record, hiddenKeyBytes: hiddenKeyBytes)
        fits = 1 + WireSize.delimited(record.count) <= end - output.count
        if fits { record.append(tag: tag, to: &output) }
      }
      if !fits { return count }
    }
    return hits.count
  }

  /// Appends at most `limit` bytes of a row, from byte `offset` on. Returns the offset to continue at, or nil when
  /// the row is complete.
  func append(
    _ hit: RangePlan.Hit, from offset: Int, limit: Int, hiddenKeyBytes: Int, tag: UInt8,
    to output: inout ByteWriter
  )
    -> Int?
  {
    var next: Int?
    withRow(at: hit.modified) { record in
      let record = ReplyRecord(record, hiddenKeyBytes: hiddenKeyBytes)
      let size = 1 + WireSize.delimited(record.count)
      if offset == 0, size <= limit { return record.append(tag: tag, to: &output) }
      let end = min(size, offset + limit)
      appendPart(record, offset..<end, tag: tag, to: &output)
      if end < size { next = end }
    }
    return next
  }

  private func appendPart(
    _ record: ReplyRecord, _ part: Range<Int>, tag: UInt8, to output: inout ByteWriter
  ) {
    var head = ByteWriter()
    record.appendHead(tag: tag, to: &head)
    let headCount = head.count
    head.withUnsafeBytes {
      output.append(UnsafeRawBufferPointer(rebasing: $0[part.clamped(to: 0..<headCount)]))
    }
    let inRecord = part.clamped(to: headCount..<headCount + record.rest.count)
    output.append(
      UnsafeRawBufferPointer(
        rebasing: record.rest[inRecord.lowerBound - headCount..<inRecord.upperBound - headCount]))
  }

  /// Bytes that `append` will write.
  func pairBytes(_ hit: RangePlan.Hit, keysOnly: Bool, hiddenKeyBytes: Int = 0) -> Int {
    if keysOnly, let pair: IndexedPair = hit.indexed(hiddenKeyBytes: hiddenKeyBytes) {
      return 1 + WireSize.delimited(pair.byteCount)
    }
    if !keysOnly, let length = backend.unverifiedLength(at: place(of: hit.modified)) {
      return 1 + WireSize.delimited(max(0, length - hit.savedBytes(hiddenKeyBytes: hiddenKeyBytes)))
    }
    var count = 0
    withRow(at: hit.modified) { record in
      if keysOnly {
        let (head, tail) = StoredRecord(record).withoutValue
        count = ReplyRecord(head, hiddenKeyBytes: hiddenKeyBytes).count + tail.count
      } else {
        count = ReplyRecord(record, hiddenKeyBytes: hiddenKeyBytes).count
      }
    }
    return 1 + WireSize.delimited(count)
  }

  /// Bytes around the rows.
  func frameBytes(_ header: ResponseHeader, _ plan: RangePlan) -> Int {
    var header = header
    header.revision = plan.revision
    return 1 + WireSize.delimited(header.encodedSize) + endBytes(plan)
  }

  /// Bytes that `appendEnd` writes.
  func endBytes(_ plan: RangePlan) -> Int {
    (plan.more ? 2 : 0) + (plan.count != 0 ? 1 + WireSize.varint(UInt64(plan.count)) : 0)
  }

  func appendEnd(_ plan: RangePlan, to output: inout ByteWriter) {
    if plan.more {
      output.append(RangeField.more)
      output.append(1 as UInt8)
    }
    if plan.count != 0 {
      output.append(RangeField.count)
      output.append(varint: UInt64(plan.count))
    }
  }
}

/// Tags of etcdserverpb.RangeResponse.
enum RangeField {
  static let header: UInt8 = 1 << 3 | 2
  static let pair: UInt8 = 2 << 3 | 2
  static let more: UInt8 = 3 << 3
  static let count: UInt8 = 4 << 3
}

/// Tags of etcdserverpb.DeleteRangeResponse, behind the same header.
enum DeletionField {
  static let count: UInt8 = 2 << 3
  static let pair: UInt8 = 3 << 3 | 2
}

// MARK: - Planning

extension Store {
  func plan(_ request: RangeRequest) throws(RPCStatus) -> RangePlan {
    let at = try revisionToRead(request.revision)
    counters.ranges += 1
    counters.txnOperations += txnChanges > 0 ? 1 : 0
    let range = KeyRange(request.key, request.rangeEnd)
    var plan = RangePlan(revision: readRevision)
    if request.countOnly {
      plan.count = count(range, at: at)
      return plan
    }
    if request.isPlain {
      planPage(&plan, range, at: at, limit: request.pageLimit)
    } else if request.isLastPage, at == nil {
      planLastPage(&plan, range, limit: Int(request.limit))
    } else {
      planSorted(&plan, request, range, at: at)
    }
    return plan
  }

  /// Nil for the newest state. As etcd 3.4: mvcc/kvstore_txn.go, rangeKeys.
  func revisionToRead(_ revision: Int64) throws(RPCStatus) -> Int64? {
    let newest = readRevision
    if revision > newest { throw .futureRevision }
    guard let past: Int64 = revision <= 0 || revision == newest ? pastVisibleRevision : revision else {
      return nil
    }
    if past < compactRevision { throw .compacted }
    return past
  }

  private func count(_ range: KeyRange, at: Int64?) -> Int {
    guard let at else { return index.countLive(range) }
    var total = 0
    index.forEach(range, at: at) { _ in
      total += 1
      return true
    }
    return total
  }

  /// The first `limit` keys in order. The index knows the current count. At a past revision all keys are counted.
  private func planPage(_ plan: inout RangePlan, _ range: KeyRange, at: Int64?, limit: Int) {
    var hits: [RangePlan.Hit] = []
    var count = 0
    // A single key is counted while it is visited. That saves a descent.
    let isCounted: Bool = at == nil && !range.isSingle
    if isCounted {
      count = index.countLive(range)
      hits.reserveCapacity(min(limit, count))
    }
    index.forEach(range, at: at) { found in
      if !isCounted { count += 1 }
      if hits.count < limit { hits.append(RangePlan.Hit(found)) }
      return !isCounted || hits.count < limit
    }
    plan.count = count
    plan.more = count > hits.count
    plan.hits = hits
  }

  /// The last `limit` keys in descending order, found by rank.
  private func planLastPage(_ plan: inout RangePlan, _ range: KeyRange, limit: Int) {
    plan.count = index.countLive(range)
    let taken = min(limit, plan.count)
    plan.more = plan.count > taken
    if taken == 0 { return }
    let rest: KeyRange = lastKeys(taken, of: range, count: plan.count)
    var hits: [RangePlan.Hit] = []
    index.forEach(rest, at: nil) { found in
      hits.append(RangePlan.Hit(found))
      return hits.count < taken
    }
    plan.hits = hits.reversed()
  }

  /// The part of a range of `count` keys that has the last `taken` ones, at least one.
  func lastKeys(_ taken: Int, of range: KeyRange, count: Int) -> KeyRange {
    if range.isSingle { return range }
    guard let first: Bytes = index.liveKey(rank: index.rank(range.key) + count - taken) else {
      broken("the index counts keys it does not find")
    }
    return range.from(first)
  }

  /// All keys of the range (or its first ones, see `sortedLimit`), filtered, sorted, then cut.
  private func planSorted(_ plan: inout RangePlan, _ request: RangeRequest, _ range: KeyRange, at: Int64?) {
    let limit = request.sortedLimit
    var hits: [RangePlan.Hit] = []
    var count = 0
    index.forEach(range, at: at) { found in
      if count < limit, request.passes(found.state) { hits.append(RangePlan.Hit(found)) }
      count += 1
      return true
    }
    sort(&hits, request)
    if request.limit > 0, hits.count > request.limit {
      hits.removeSubrange(Int(request.limit)...)
      plan.more = true
    }
    plan.count = count
    plan.hits = hits
  }

  func sort(_ hits: inout [RangePlan.Hit], _ request: RangeRequest) {
    let isDescending = request.sortOrder == .descend
    if case .unrecognized = request.sortOrder { return }
    switch request.sortTarget {
    case .key: if isDescending { hits.reverse() }
    case .version, .create, .mod: hits.sort(by: HitOrder(request).precedes)
    case .value: sortByValue(&hits, isDescending: isDescending)
    case .unrecognized: return
    }
  }

  private func sortByValue(_ hits: inout [RangePlan.Hit], isDescending: Bool) {
    var pairs: [(value: Bytes, hit: RangePlan.Hit)] = []
    pairs.reserveCapacity(hits.count)
    for hit in hits { withRow(at: hit.modified) { pairs.append((Bytes(StoredRecord($0).value), hit)) } }
    pairs.sort {
      let order = compareBytes($0.value, $1.value)
      return isDescending ? order > 0 : order < 0
    }
    hits = pairs.map(\.hit)
  }
}

/// The order of hits by version, created or modified revision.
struct HitOrder {
  private let target: RangeRequest.SortTarget
  private let isDescending: Bool
  init(_ request: RangeRequest) { (target, isDescending) = (request.sortTarget, request.sortOrder == .descend) }

  func precedes(_ a: RangePlan.Hit, _ b: RangePlan.Hit) -> Bool {
    isDescending ? number(a) > number(b) : number(a) < number(b)
  }

  private func number(_ hit: RangePlan.Hit) -> Int64 {
    switch target {
    case .version: hit.version
    case .create: hit.created
    default: hit.modified.main
    }
  }
}

extension RangeRequest {
  private var hasFilters: Bool {
    minModRevision != 0 || maxModRevision != 0 || minCreateRevision != 0 || maxCreateRevision != 0
  }

  /// No filters, and the order of the keys.
  var isPlain: Bool { !hasFilters && isInKeyOrder }

  /// A limit with descending keys: only the end of the range is read.
  var isLastPage: Bool {
    !hasFilters && sortTarget == .key && sortOrder == .descend && limit > 0
  }

  var pageLimit: Int { limit > 0 ? Int(limit) : .max }

  /// Number of keys read before sorting. With a sort target but no order, etcd 3.4 sorts only the keys within the
  /// limit (and one more). The reply is then a sorted first page, not the first of all sorted keys.
  var sortedLimit: Int {
    if sortOrder != .none || hasFilters || limit <= 0 || limit == .max { return .max }
    return Int(limit) + 1
  }

  func passes(_ state: KeyState) -> Bool {
    if maxModRevision != 0, state.modified.main > maxModRevision { return false }
    if minModRevision != 0, state.modified.main < minModRevision { return false }
    if maxCreateRevision != 0, state.created > maxCreateRevision { return false }
    if minCreateRevision != 0, state.created < minCreateRevision { return false }
    return true
  }
}
