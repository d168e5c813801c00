import EtcdBackend
import EtcdBase
import EtcdWatchers
import EtcdWire

// Finds out whether a request can run without waiting for the disk, and has its missing rows fetched. The key index is always in memory, so
// the rows of a request are known before any of them is read.
//
// Work that is done in slices stops at its first missing row, and so always makes progress. Work that must run in one step, such as a
// transaction, waits until all of its rows are in memory. None of this changes a result, and all of it is skipped unless the store is cold.

extension Store {
  /// See `StoreReads.isCold`.
  @inline(__always) package var isCold: Bool { reads?.isCold ?? false }

  /// Calls `body` as soon as the rows of a small range are in memory, which may be at once.
  package func whenInMemory(_ range: RangeRequest, round: Int = 0, _ body: @escaping () -> Void) {
    guard isCold, round < Limits.DiskReads.rounds, case let wait = DiskWait(), !hasRows(of: .range(range), wait)
    else {
      return body()
    }
    wait.whenOver { [weak self] in self?.whenInMemory(range, round: round + 1, body) }
  }

  // MARK: Rows

  func isInMemory(_ revision: Revision, _ wait: DiskWait) -> Bool {
    backend.isRowInMemory(place(of: revision), orFetchFor: wait)
  }

  /// True if appending this row to a reply would wait for the disk. Without a wait, the caller accepts that.
  @inline(__always)
  func mustWait(for hit: RangePlan.Hit, keysOnly: Bool, _ wait: DiskWait?) -> Bool {
    guard isCold, let wait else { return false }
    return !(keysOnly && hit.indexed() != nil) && !isInMemory(hit.modified, wait)
  }

  /// Visits the rows from `from` to the end of a main revision. With a wait, it stops at a row that is not in memory, and returns its revision.
  func scanRows(from: Revision, through main: Int64, _ wait: DiskWait?, _ visit: RowVisitor) -> Revision? {
    let through: Revision = Revision(main: main, sub: .max)
    if let wait { return backend.scanRows(from: from, through: through, orFetchFor: wait, visit) }
    backend.scanRows(from: from, through: through, visit)
    return nil
  }

  /// Requests the first of these rows, which a sliced reply needs next.
  func fetchAhead(_ hits: ArraySlice<RangePlan.Hit>, keysOnly: Bool, _ wait: DiskWait?) {
    for hit in hits.prefix(Limits.DiskReads.aheadRows)
    where wait?.requestedBytes ?? .max < Limits.DiskReads.aheadBytes {
      _ = mustWait(for: hit, keysOnly: keysOnly, wait)
    }
  }

  // MARK: Requests that run in one step

  /// True if applying the request now, and sending its events, would not wait for the disk.
  ///
  /// - Parameter needsReply: as in `TxnRules`.
  package func hasRows(of body: InternalRaftRequest.Body, needsReply: Bool = true, _ wait: DiskWait) -> Bool {
    // Planning a request twice must not count it twice.
    let counted: StoreCounters = counters
    defer { counters = counted }
    switch body {
    case .put(let put): return hasRows(of: put, wait)
    case .deleteRange(let delete):
      return hasRows(of: delete, previousRows: needsReply ? sliceRows : 0, wait)
    case .leaseRevoke(let revoke): return hasWatchedRows(of: LeaseID(revoke.id), wait)
    case .range(let range): return hasRows(of: range, wait)
    case .txn(let txn):
      return hasRows(
        of: txn, needsReply: needsReply && replyRows(txn, limit: Limits.Txn.rangeRows) <= Limits.Txn.rangeRows,
        wait)
    default: return true
    }
  }

  /// The lease of a key is only in its row, which is therefore read whenever a key with a lease changes.
  private func hasRows(of put: PutRequest, _ wait: DiskWait) -> Bool {
    let readsRow: Bool = put.prevKv || put.ignoreValue || put.ignoreLease
    var work: Int = 0
    return hasRows(in: KeyRange(put.key, []), limit: 1, wait) {
      readsRow || $0.isLeased || isWatched($0.key, isDelete: false, &work)
    }
  }

  private func hasRows(of delete: DeleteRangeRequest, previousRows: Int, _ wait: DiskWait) -> Bool {
    let range: KeyRange = KeyRange(delete.key, delete.rangeEnd)
    let count: Int = index.countLive(range)
    let readsAll: Bool = delete.prevKv && count <= previousRows
    // A deferred deletion fetches the rows of each slice itself.
    guard readsAll || count <= deletionSlice else { return true }
    var work: Int = 0
    return hasRows(in: range, limit: count, wait) {
      readsAll || $0.isLeased || isWatched($0.key, isDelete: true, &work)
    }
  }

  private func hasWatchedRows(of lease: LeaseID, _ wait: DiskWait) -> Bool {
    guard hub?.hasPreviousReaders == true, keyCount(of: lease) <= deletionSlice else { return true }
    var (rows, work): ([Revision], Int) = ([], 0)
    forEachKey(of: lease) {
      if let row: Revision = watchedRow(of: $0.pointer, isDelete: true, &work) { rows.append(row) }
    }
    return areInMemory(rows, wait)
  }

  /// For a store that follows another one: true if sending these events to its watchers would not wait for the disk.
  package func hasRows(replacedBy events: [KVEvent], _ wait: DiskWait) -> Bool {
    var work: Int = 0
    let rows: [Revision] = events.compactMap { event in
      event.kv?.key.withUnsafeBytes { watchedRow(of: $0, isDelete: event.type == .delete, &work) }
    }
    return areInMemory(rows, wait)
  }

  private func watchedRow(of key: UnsafeRawBufferPointer, isDelete: Bool, _ work: inout Int) -> Revision? {
    isWatched(key, isDelete: isDelete, &work) ? index.state(key, at: currentRevision)?.modified : nil
  }

  private func isWatched(_ key: UnsafeRawBufferPointer, isDelete: Bool, _ work: inout Int) -> Bool {
    hub?.needsPrevious(of: key.span, isDelete: isDelete, work: &work) ?? false
  }

  private func hasRows(of range: RangeRequest, _ wait: DiskWait) -> Bool {
    if range.countOnly { return true }
    // In a transaction that writes first, this may be the revision of that transaction.
    var range: RangeRequest = range
    if range.revision > currentRevision { range.revision = 0 }
    guard range.sortTarget == .value else {
      return areInMemory((try? plan(range))?.hits.map(\.modified) ?? [], wait)
    }
    return hasRows(
      in: KeyRange(range.key, range.rangeEnd), at: try? revisionToRead(range.revision),
      limit: min(range.sortedLimit, Limits.Txn.rangeRows), wait
    ) { range.passes($0.state) }
  }

  /// The comparisons come first, because they decide which operations run.
  private func hasRows(of txn: TxnRequest, needsReply: Bool, _ wait: DiskWait) -> Bool {
    var budget: Int = Limits.Txn.comparedKeys
    return hasRows(of: txn, needsReply: needsReply, budget: &budget, wait)
  }

  private func hasRows(of txn: TxnRequest, needsReply: Bool, budget: inout Int, _ wait: DiskWait) -> Bool {
    var isReady: Bool = true
    var left: Int = budget
    for compare in txn.compare where compare.costPerKey > 1 {
      let hasAll: Bool = hasRows(
        in: KeyRange(compare.key, compare.rangeEnd), at: pastVisibleRevision, limit: left / compare.costPerKey,
        wait
      ) {
        left -= compare.costPerKey
        return compare.target == .value || $0.isLeased || pastVisibleRevision != nil
      }
      isReady = isReady && hasAll
    }
    guard isReady else { return false }
    let succeeded: Bool = chosenBranch(of: TxnRequest(compare: txn.compare), &budget).succeeded
    for operation in succeeded ? txn.success : txn.failure where budget >= 0 {
      let hasAll: Bool =
        switch operation.request {
        case .requestPut(let put)?: hasRows(of: put, wait)
        case .requestDeleteRange(let delete)?:
          hasRows(of: delete, previousRows: needsReply ? Limits.Txn.rangeRows : 0, wait)
        case .requestRange(let range)?: !needsReply || hasRows(of: range, wait)
        case .requestTxn(let inner)?: hasRows(of: inner, needsReply: needsReply, budget: &budget, wait)
        case nil: true
        }
      isReady = isReady && hasAll
    }
    return isReady
  }

  /// For those among the first `limit` keys of a range whose rows are read.
  private func hasRows(
    in range: KeyRange, at: Int64? = nil, limit: Int, _ wait: DiskWait, isRead: (KeyIndex.Visited) -> Bool
  ) -> Bool {
    guard limit > 0 else { return true }
    var (rows, left): ([Revision], Int) = ([], limit)
    index.forEach(range, at: at) { found in
      if isRead(found) { rows.append(found.state.modified) }
      left -= 1
      return left > 0
    }
    return areInMemory(rows, wait)
  }

  /// Requests all missing rows at once, up to the size of the largest reply.
  private func areInMemory(_ rows: [Revision], _ wait: DiskWait) -> Bool {
    rows.count { wait.requestedBytes <= Limits.Txn.replyBytes && !isInMemory($0, wait) } == 0
  }
}
