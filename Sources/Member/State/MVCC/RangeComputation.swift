import EtcdBackend
import EtcdBase
import EtcdWatchers
import EtcdWire

/// A large range, read in slices at a fixed revision while the store goes on. It is never held as a whole.
///
/// It is read twice: first for its length, which gRPC sends before the first byte, then for its bytes, as the client
/// reads them. In key order, keys are visited both times and cost no memory. Any other order holds 40 bytes a key.
/// A stream needs no length, so it reads keys in order only once: see `prepareChunk`.
/// Writes between slices lie above the revision. The revision is pinned, so that a compaction waits. If the
/// compaction stops waiting (see `Store.overridePins`), the range ends as *compacted*.
///
/// A step that is given a `DiskWait` stops at the first row that is not in memory, and has that row and the next ones fetched.
///
/// Many properties: they are the local variables of one computation that stops and resumes.
package final class RangeComputation: SlicedReply {
  private let store: Store
  private let request: RangeRequest
  private let header: ResponseHeader
  private let isDeletion: Bool
  /// See `ReplyRecord`.
  private let hiddenKeyBytes: Int
  private let generation: Int
  /// The revision that is read. The header has the revision at the beginning.
  private let revision: Int64
  private let range: KeyRange
  private let pin: Int
  private var plan: RangePlan
  private var stage: Stage
  /// The count is known before the keys are visited, so reading may stop at the limit.
  private let isCounted: Bool
  /// Keys visited, and those among them that pass the filters.
  private var seen = 0
  private var passed = 0
  /// Rows of the reply, and rows measured or written so far.
  private var rowCount = 0
  private var done = 0
  /// Length of the whole message, as far as it is known.
  private var byteCount = 0
  private var didBegin = false
  /// The row in progress and the number of bytes written of it. It counts as done.
  private var split: (hit: RangePlan.Hit, written: Int)?
  /// Values to sort by, one behind the other.
  private var values = ByteWriter()
  private var valued: [Valued] = []

  private enum Stage {
    /// The count is that of the newest revision. Changes since the revision are taken out of it, from this row on.
    case recounting(Revision, newest: Int64)
    /// Keys in order: counting and measuring from here on.
    case sizing(KeyRange)
    /// Another order: collecting what must be sorted, from here on.
    case collecting(KeyRange)
    case readingValues
    case sorting(SlicedSort<RangePlan.Hit>)
    case sortingValues(SlicedSort<Valued>)
    case sizingHits
    /// The length is known. Writing continues here. Nil if the rows are held.
    case writing(KeyRange?)
    case finished
  }

  /// A hit, and where its value lies.
  private struct Valued {
    var hit: RangePlan.Hit
    var value: Range<Int>
  }

  /// Errors: the revision is compacted or in the future.
  ///
  /// - Parameter isDeletion: the request is a `DeleteResult.omitted`, and the message is the reply to that deletion.
  package init(
    store: Store, request: RangeRequest, header: ResponseHeader, isDeletion: Bool = false,
    hiddenKeyBytes: Int = 0
  )
    throws(RPCStatus)
  {
    self.isDeletion = isDeletion
    self.hiddenKeyBytes = hiddenKeyBytes
    let at = try store.revisionToRead(request.revision)
    range = KeyRange(request.key, request.rangeEnd)
    self.store = store
    self.request = request
    self.header = header
    generation = store.generation
    revision = at ?? store.currentRevision
    pin = store.pin(revision)
    plan = RangePlan(revision: isDeletion ? revision + 1 : store.visibleRevision)
    let isPage = at == nil && request.isLastPage && !request.countOnly
    let isRecounted: Bool = at != nil && !isDeletion && store.prefersRecount(request, at: revision)
    isCounted = at == nil && (request.isPlain || request.countOnly) || isPage || isRecounted
    if isCounted { plan.count = store.index.countLive(range) }
    stage = request.isInKeyOrder || request.countOnly ? .sizing(range) : .collecting(range)
    if isRecounted { stage = .recounting(Revision(main: revision + 1), newest: store.currentRevision) }
    store.counters.ranges += 1
    if isPage { collectLastPage() }
  }

  deinit { store.unpin(pin) }

  /// Rows held in memory at most. 0 for keys in order.
  package var heldRows: Int {
    if request.isInKeyOrder || request.countOnly { return 0 }
    if isCounted { return min(plan.count, Int(clamping: request.limit)) }
    return revision == store.currentRevision ? store.index.countLive(range) : store.index.keyCount
  }

  /// Measures about `rows` more rows. Returns the length of the whole message when it is known. Errors: a compaction
  /// or an installed snapshot passed the revision, or there is too much to sort.
  package func measure(rows: Int = Limits.Range.sliceRows, wait: DiskWait? = nil) throws(RPCStatus) -> Int? {
    try checkRevision()
    switch stage {
    case .recounting(let next, let newest): recount(from: next, through: newest, rows * 4, wait)
    case .sizing(let rest):
      visit(rest, rows, wait) { byteCount += pairBytes($0) }
    case .collecting(let rest): collect(rest, keyBudget: rows * 8)  // a key costs a small part of a row
    case .readingValues: try readValues(rows, wait)
    case .sorting(var sort):
      stage = .finished  // lets go of the elements, so that they are sorted in place
      if sort.step(rows * 4) { arrange(sort.elements) } else { stage = .sorting(sort) }
    case .sortingValues(var sort):
      stage = .finished
      if sort.step(rows) { arrange(sort.elements.map(\.hit)) } else { stage = .sortingValues(sort) }
    case .sizingHits: sizeHits(rows, wait)
    case .writing, .finished: break
    }
    if case .writing = stage { return byteCount }
    return nil
  }

  /// Appends the next slice of the message: about this many rows and bytes, but at least one row, or a part of it if
  /// rows may be split. Returns true when the message is complete. Errors as `measure`, which must have finished
  /// before.
  package func write(
    rows: Int = Limits.Range.sliceRows, bytes: Int = Limits.Range.sliceBytes, splitsRows: Bool = false,
    wait: DiskWait? = nil, to output: inout ByteWriter
  ) throws(RPCStatus) -> Bool {
    try checkRevision()
    guard case .writing(let rest) = stage else { broken("a range is written before it was measured") }
    if let split, store.mustWait(for: split.hit, keysOnly: false, wait) { return false }
    let before = output.count
    if !didBegin { begin(&output) }
    let slice = Slice(rows: rows, end: before + bytes, splitsRows: splitsRows, wait: wait)
    if let (hit, written) = split { write(hit, from: written, slice, to: &output) }
    if split == nil {
      if let rest {
        stage = .writing(writeKeys(rest, slice, to: &output))
      } else {
        writeHits(slice, to: &output)
      }
    }
    let isWhole = done == rowCount && split == nil
    if isWhole, !isDeletion { store.appendEnd(plan, to: &output) }
    byteCount -= output.count - before
    guard isWhole else { return false }
    if byteCount != 0, store.damagedReads == 0 {
      damaged("a range was measured \(byteCount) bytes longer than it is")
    }
    stage = .finished
    return true
  }

  private func begin(_ output: inout ByteWriter) {
    didBegin = true
    store.appendHeader(header, revision: plan.revision, to: &output)
    guard isDeletion else { return }
    output.append(DeletionField.count)
    output.append(varint: UInt64(plan.count))
  }

  /// The size of one slice.
  private struct Slice {
    let rows: Int
    /// Size of the output at which the slice is full.
    let end: Int
    let splitsRows: Bool
    let wait: DiskWait?
  }

  private var pairTag: UInt8 { isDeletion ? DeletionField.pair : RangeField.pair }

  private func pairBytes(_ hit: RangePlan.Hit) -> Int {
    store.pairBytes(hit, keysOnly: request.keysOnly, hiddenKeyBytes: hiddenKeyBytes)
  }

  /// Writes a row, or as much more of it as fits into the slice.
  private func write(_ hit: RangePlan.Hit, from offset: Int = 0, _ slice: Slice, to output: inout ByteWriter) {
    split = nil
    let tag: UInt8 = pairTag
    if !slice.splitsRows || request.keysOnly {
      return store.append(
        hit, keysOnly: request.keysOnly, hiddenKeyBytes: hiddenKeyBytes, tag: tag, to: &output)
    }
    let limit = max(1, slice.end - output.count)
    if let next = store.append(
      hit, from: offset, limit: limit, hiddenKeyBytes: hiddenKeyBytes, tag: tag, to: &output)
    {
      split = (hit, next)
    }
  }

  private func checkRevision() throws(RPCStatus) {
    if generation != store.generation || revision < store.compaction.removedBelow { throw .compacted }
  }

  // MARK: Chunks of a stream

  // The chunk with the last key must carry the header, `more` and the count: the Kubernetes API server stops reading as soon
  // as its page is full. The count may be known only after all keys have been visited, so the last row found so far is always
  // held back, and becomes the final chunk if no other row follows. As etcd 3.7: etcdserver/v3_server.go, rangeStream.

  /// Does about `rows` rows of work, in place of `measure`. Returns true when `writeChunk` may follow. Errors as `measure`.
  package func prepareChunk(rows: Int, wait: DiskWait? = nil) throws(RPCStatus) -> Bool {
    try checkRevision()
    if let split { return !store.mustWait(for: split.hit, keysOnly: false, wait) }
    return try findRows(rows, wait) && !mustWait(forHit: done, keysOnly: request.keysOnly, wait)
  }

  private func findRows(_ rows: Int, _ wait: DiskWait?) throws(RPCStatus) -> Bool {
    guard case .sizing(let rest) = stage else { return try measure(rows: rows, wait: wait) != nil }
    if hasEarlierRows { return true }
    plan.hits.removeFirst(done)
    done = 0
    visit(rest, rows, nil) { plan.hits.append($0) }
    return if case .writing = stage { true } else { hasEarlierRows }
  }

  /// Appends a `RangeResponse` with about this many bytes of rows, or continues the chunk that ended inside a row. Returns true
  /// when the final chunk is complete. That chunk has the header, the last row if there is one, `more` and the count.
  package func writeChunk(bytes: Int, wait: DiskWait? = nil, to output: inout ByteWriter) -> Bool {
    if !isInRow, !hasEarlierRows { begin(&output) }
    let rows: Int = didBegin ? 1 : min(store.sliceRows, plan.hits.count - 1 - done)
    let slice: Slice = Slice(rows: rows, end: output.count + bytes, splitsRows: true, wait: wait)
    if let (hit, written) = split {
      write(hit, from: written, slice, to: &output)
    } else {
      // `prepareChunk` has checked the first row, and a chunk cannot do without it.
      writeHits(slice, uncheckedRows: 1, to: &output)
    }
    guard didBegin, !isInRow else { return false }
    store.appendEnd(plan, to: &output)
    stage = .finished
    return true
  }

  /// Whether there are unwritten rows before the one that is held back for the final chunk.
  private var hasEarlierRows: Bool { done < plan.hits.count - 1 }

  /// The chunk so far ends inside a row, so that a slow reader holds no large value.
  package var isInRow: Bool { split != nil }

  /// Bytes of the current chunk that later calls of `writeChunk` will append.
  package var restOfChunk: Int {
    guard let (hit, written) = split else { return 0 }
    return pairBytes(hit) - written + (didBegin ? store.endBytes(plan) : 0)
  }

  // MARK: Keys in order

  private var limit: Int { request.countOnly ? 0 : request.pageLimit }

  private func recount(from next: Revision, through newest: Int64, _ budget: Int, _ wait: DiskWait?) {
    var left: Int = budget
    stage = .sizing(range)
    let missing: Revision? = store.scanRows(from: next, through: newest, wait) {
      row, isTombstone, record in
      guard left > 0 else {
        stage = .recounting(row, newest: newest)
        return false
      }
      left -= 1
      let pair: StoredRecord.Summary = StoredRecord(record).summary
      if isTombstone || pair.version == 1, range.holds(pair.key.span) { plan.count += isTombstone ? 1 : -1 }
      return true
    }
    if let missing { stage = .recounting(missing, newest: newest) }
  }

  /// Counts the next keys, and gives the rows of the reply among them to `row`.
  ///
  /// - Parameter wait: nil unless `row` reads the rows.
  private func visit(_ rest: KeyRange, _ keyBudget: Int, _ wait: DiskWait?, _ row: (RangePlan.Hit) -> Void) {
    let limit = limit
    var (next, missing): (Bytes?, Bytes?)
    if !isCounted || limit > 0 {
      next = store.index.forEach(rest, at: revision, keyBudget: keyBudget) { found in
        let passes: Bool = request.passes(found.state)
        if passes, rowCount < limit, store.mustWait(for: RangePlan.Hit(found), keysOnly: request.keysOnly, wait)
        {
          missing = Bytes(found.key)
          return false
        }
        seen += 1
        guard passes else { return true }
        passed += 1
        if rowCount < limit {
          rowCount += 1
          row(RangePlan.Hit(found))
        }
        return !isCounted || rowCount < limit
      }
    }
    if let missing { fetchAhead(from: missing, rows: limit - rowCount, wait) }
    if let next = missing ?? next { return stage = .sizing(range.from(next)) }
    if !isCounted { plan.count = seen }
    if !request.countOnly { plan.more = (request.isPlain ? plan.count : passed) > rowCount }
    beginWriting(range)
  }

  /// Requests the rows of the reply from a missing one on.
  private func fetchAhead(from key: Bytes, rows: Int, _ wait: DiskWait?) {
    let rows: Int = min(rows, Limits.DiskReads.aheadRows)
    var hits: [RangePlan.Hit] = []
    _ = store.index.forEach(range.from(key), at: revision, keyBudget: store.sliceRows) { found in
      if request.passes(found.state) { hits.append(RangePlan.Hit(found)) }
      return hits.count < rows
    }
    store.fetchAhead(hits[...], keysOnly: request.keysOnly, wait)
  }

  /// The same for a row of `plan.hits`. False if it is in memory.
  private func mustWait(forHit place: Int, keysOnly: Bool, _ wait: DiskWait?) -> Bool {
    guard store.isCold, place < plan.hits.count, store.mustWait(for: plan.hits[place], keysOnly: keysOnly, wait)
    else {
      return false
    }
    store.fetchAhead(plan.hits[place...], keysOnly: keysOnly, wait)
    return true
  }

  private func beginWriting(_ walk: KeyRange?) {
    byteCount += store.frameBytes(header, plan)
    stage = .writing(walk)
  }

  /// Returns the range to continue with. Once all rows are written, that is not used.
  private func writeKeys(_ rest: KeyRange, _ slice: Slice, to output: inout ByteWriter) -> KeyRange {
    if done == rowCount { return rest }
    var stopped: Bytes?
    let next = store.index.forEach(rest, at: revision, keyBudget: slice.rows) { found in
      guard request.passes(found.state) else { return true }
      if output.count >= slice.end
        || store.mustWait(for: RangePlan.Hit(found), keysOnly: request.keysOnly, slice.wait)
      {
        stopped = Bytes(found.key)
        return false
      }
      write(RangePlan.Hit(found), slice, to: &output)
      done += 1
      return done < rowCount
    }
    if done == rowCount { return rest }
    if let stopped, slice.wait?.isPending == true {
      fetchAhead(from: stopped, rows: rowCount - done, slice.wait)
    }
    guard let key = stopped ?? next else { broken("the index lost keys of a pinned revision") }
    return range.from(key)
  }

  // MARK: Another order

  /// A limit with descending keys at the newest revision: the last keys are found by rank.
  private func collectLastPage() {
    let taken = min(Int(clamping: request.limit), plan.count)
    plan.more = plan.count > taken
    if taken > 0 { stage = .collecting(store.lastKeys(taken, of: range, count: plan.count)) }
  }

  private func collect(_ rest: KeyRange, keyBudget: Int) {
    let limit = request.sortedLimit
    let next = store.index.forEach(rest, at: revision, keyBudget: keyBudget) { found in
      seen += 1
      if seen <= limit, request.passes(found.state) { plan.hits.append(RangePlan.Hit(found)) }
      return true
    }
    if let next { return stage = .collecting(range.from(next)) }
    if !isCounted { plan.count = seen }
    sort()
  }

  /// As `Store.sort`, in slices.
  private func sort() {
    if case .unrecognized = request.sortOrder { return arrange(plan.hits) }
    switch request.sortTarget {
    case .value: stage = .readingValues
    case .version, .create, .mod:
      stage = .sorting(SlicedSort(plan.hits, by: HitOrder(request).precedes))
      plan.hits = []
    case .key, .unrecognized:
      store.sort(&plan.hits, request)
      arrange(plan.hits)
    }
  }

  private func readValues(_ rows: Int, _ wait: DiskWait?) throws(RPCStatus) {
    let end = min(plan.hits.count, valued.count + rows)
    for place in valued.count..<end {
      if mustWait(forHit: place, keysOnly: false, wait) { return }
      let start = values.count
      store.withRow(at: plan.hits[place].modified) { values.append(StoredRecord($0).value) }
      valued.append(Valued(hit: plan.hits[place], value: start..<values.count))
      if values.count > Limits.Range.sortedValueBytes { throw .tooMuchToSort }
    }
    if valued.count < plan.hits.count { return }
    plan.hits = []
    let isDescending = request.sortOrder == .descend
    let rows = valued
    valued = []
    stage = .sortingValues(
      SlicedSort(rows) { [unowned self] a, b in
        let order = values.withUnsafeBytes { bytes in
          compareBytes(
            UnsafeRawBufferPointer(rebasing: bytes[a.value]), UnsafeRawBufferPointer(rebasing: bytes[b.value]))
        }
        return isDescending ? order > 0 : order < 0
      })
  }

  private func arrange(_ sorted: [RangePlan.Hit]) {
    plan.hits = sorted
    values = ByteWriter()
    if request.limit > 0, plan.hits.count > request.limit {
      plan.hits.removeSubrange(Int(request.limit)...)
      plan.more = true
    }
    rowCount = plan.hits.count
    stage = .sizingHits
  }

  private func sizeHits(_ rows: Int, _ wait: DiskWait?) {
    let end = min(rowCount, done + rows)
    while done < end, !mustWait(forHit: done, keysOnly: request.keysOnly, wait) {
      byteCount += pairBytes(plan.hits[done])
      done += 1
    }
    guard done == rowCount else { return }
    done = 0
    beginWriting(nil)
  }

  private func writeHits(_ slice: Slice, uncheckedRows: Int = 0, to output: inout ByteWriter) {
    let end = min(plan.hits.count, done + slice.rows)
    let firstChecked: Int = done + uncheckedRows
    if !request.keysOnly {
      done += store.append(
        plan.hits[done..<end], within: slice.end, hiddenKeyBytes: hiddenKeyBytes, tag: pairTag, to: &output)
    }
    while done < end, output.count < slice.end {
      if done >= firstChecked, mustWait(forHit: done, keysOnly: request.keysOnly, slice.wait) { return }
      write(plan.hits[done], slice, to: &output)
      done += 1
    }
  }
}

extension RangeRequest {
  /// Keys come in their own order, filtered or not: nothing is sorted.
  var isInKeyOrder: Bool { sortTarget == .key && (sortOrder == .none || sortOrder == .ascend) }
}

extension KeyRange {
  /// The rest of the range from `key` on.
  func from(_ key: Bytes) -> KeyRange {
    var rest = self
    rest.key = key
    return rest
  }
}

extension RPCStatus {
  /// Sorting this range by value would take too much memory.
  static let tooMuchToSort = RPCStatus(
    .resourceExhausted,
    "etcdserver: values of more than \(Limits.Range.sortedValueBytes) bytes are too many to sort by")
}

extension Store {
  /// True if the changes since a past revision tell the count of a page faster than its keys. Clients read the later pages of a
  /// list at the revision of the first one, while others write.
  fileprivate func prefersRecount(_ request: RangeRequest, at revision: Int64) -> Bool {
    guard !isDeleting, request.countOnly || request.isPlain && request.limit > 0 else { return false }
    // Reading a row costs as much as visiting some eight keys.
    return currentRevision - revision < index.countLive(KeyRange(request.key, request.rangeEnd)) / 8
  }

  /// True if a `RangeComputation` should read the range: it would read more rows than fit into one slice.
  package func isLarge(_ request: RangeRequest) -> Bool {
    // Planning reads the values to sort by, and cannot stop at one that is not in memory.
    if request.sortTarget == .value, isCold { return true }
    if request.rangeEnd.isEmpty { return false }
    let range = KeyRange(request.key, request.rangeEnd)
    let isNow = pastVisibleRevision == nil && (request.revision <= 0 || request.revision == currentRevision)
    if isNow, request.countOnly { return false }
    if isNow, request.limit > 0, request.limit <= sliceRows, request.isPlain || request.isLastPage {
      return false
    }
    // A past revision is read key by key, including deleted keys.
    if (isNow ? index.countLive(range) : index.keyCount) > sliceRows { return true }
    // Sorting copies all values, however short the reply is.
    return request.sortTarget == .value
      && rowBytes(request, below: Limits.Range.sliceBytes) > Limits.Range.sliceBytes
  }
}
