import EtcdBackend
import EtcdBase
import EtcdWatchers
import EtcdWire

// Writes. Callers pass whole requests, each a transaction of its own. `Store+Txn` runs several operations in one.
// Every operation appends its changes to `changes`, ready for the watchers. Only a deferred deletion does not.

/// The result of a put.
package struct PutResult: Equatable, Sendable {
  /// The header's revision.
  package var revision: Int64
  /// The replaced record, encoded. Nil if the request did not want it or there was none.
  package var previous: Bytes?
}

/// The result of a deletion.
package struct DeleteResult: Equatable, Sendable {
  package var revision: Int64
  package var deleted: Int64
  /// The deleted records, encoded, in key order. Empty if the request did not want them or they are too large.
  package var previous: [Bytes]
  /// Their size. Above the limit if they were left out.
  package var previousBytes = 0
  /// Reads the deleted records, if the request wanted them and they were too many.
  package var omitted: RangeRequest?
}

extension Store {
  /// Puts one key. Errors: the lease does not exist, or the request keeps the value or lease of a key that does not
  /// exist.
  package func put(_ request: PutRequest, into changes: inout [Change]) throws(RPCStatus) -> PutResult {
    try checkPut(request)
    let previous = putInTxn(request, into: &changes)
    endTxn()
    return PutResult(revision: currentRevision, previous: previous)
  }

  /// Deletes a range. The revision stays if the range was empty. The result holds the deleted records only if they fit into one
  /// slice of a range.
  package func deleteRange(_ request: DeleteRangeRequest, needsReply: Bool = true, into changes: inout [Change])
    -> DeleteResult
  {
    let wantsRecords: Bool = needsReply && request.prevKv
    let fits: Bool =
      wantsRecords && index.countLive(KeyRange(request.key, request.rangeEnd)) <= sliceRows
    var result: DeleteResult = deleteInTxn(
      request, previousBytes: fits ? Limits.Range.sliceBytes : 0, into: &changes)
    if wantsRecords, result.previous.count < result.deleted {
      result.omitted = RangeRequest(key: request.key, rangeEnd: request.rangeEnd, revision: currentRevision)
    }
    endTxn()
    return result
  }

  /// Deletes the keys of a revoked lease in one transaction. They go in bytewise order: all members must number the deletions
  /// alike. As etcd 3.4: lease/lessor.go, Revoke.
  package func deleteKeys(of lease: LeaseID, into changes: inout [Change]) {
    guard let keys: LeasedKeys = leasedKeys[lease].take() else { return }
    if mustDefer(keys.count) {
      if let deletion: DeferredDeletion = index.deferDeletion(of: keys, at: nextChange) { add(deletion) }
    } else {
      for record in keys.all { deleteKey(Bytes(record.key), detaches: false, into: &changes) }
    }
    counters.txnOperations += txnChanges
    counters.deletes += UInt64(txnChanges)
    counters.deletedKeys += UInt64(txnChanges)
    endTxn()
  }

  /// The revision of the next change in the current transaction.
  private var nextChange: Revision { Revision(main: currentRevision + 1, sub: Int64(txnChanges)) }

  /// Ends the current transaction. If it changed anything, its changes become the newest revision.
  func endTxn() {
    if txnChanges > 0 { currentRevision += 1 }
    if counters.txnOperations > 1 { counters.txns += 1 }
    txnChanges = 0
    counters.txnOperations = 0
  }

  /// Checks a put before it is applied. As etcd 3.4: etcdserver/apply.go, Put and checkRequestPut.
  func checkPut(_ request: PutRequest) throws(RPCStatus) {
    if request.lease != 0, !leases.exists(LeaseID(request.lease)) { throw .leaseNotFound }
    guard request.ignoreValue || request.ignoreLease else { return }
    try checkKeptRow(request.key)
  }

  /// For a put that keeps the value or the lease of its key.
  func checkKeptRow(_ key: Bytes) throws(RPCStatus) {
    let before: Int = damagedReads
    if currentRecord(key) == nil { throw .keyNotFound }
    try requireIntactReads(since: before)
  }

  /// See `Backend.damagedReads`.
  package var damagedReads: Int { reads?.damagedReads ?? 0 }

  /// Throws if a read has met a damaged row since `damagedReads` had this value.
  package func requireIntactReads(since count: Int) throws(RPCStatus) {
    if damagedReads != count { throw .damagedValue }
  }

  /// Puts one key in the current transaction. Returns the replaced record if the request wants it.
  func putInTxn(_ request: PutRequest, into changes: inout [Change]) -> Bytes? {
    let previous: Bytes? = request.prevKv ? currentRecord(request.key) : nil
    var value: Bytes = request.ignoreValue ? [] : request.value
    var lease: LeaseID = request.ignoreLease ? .none : LeaseID(request.lease)
    if request.ignoreValue || request.ignoreLease,
      let kept: KeyState = request.key.withUnsafeBytes({ index.current($0) })
    {
      withRow(at: kept.modified) { record in
        if request.ignoreValue { value = Bytes(StoredRecord(record).value) }
        if request.ignoreLease { lease = StoredRecord(record).lease }
      }
    }
    put(request.key, value, lease, into: &changes)
    counters.puts += 1
    counters.txnOperations += 1
    return previous
  }

  private func put(_ key: Bytes, _ value: Bytes, _ lease: LeaseID, into changes: inout [Change]) {
    let revision: Revision = nextChange
    let outcome = key.withUnsafeBytes { index.put($0, at: revision, isLeased: lease != .none) }
    let record = KeyValue(
      key: key, createRevision: outcome.created, modRevision: revision.main, version: outcome.version,
      value: value, lease: lease.rawValue
    ).encoded()
    key.withUnsafeBytes { key in
      if outcome.wasLeased, let previous = outcome.previous { detach(key, recordAt: previous, unless: lease) }
      if lease != .none, let indexed: KeyRecord = index.find(key) { attach(indexed, to: lease) }
    }
    appendRow(revision, isTombstone: false, record: record)
    changes.append(
      Change(
        revision: revision, isDelete: false, isCreate: outcome.created == revision.main, key: key,
        record: record))
    counters.putBytes += UInt64(key.count + value.count)
    txnChanges += 1
  }

  /// Deletes a range in the current transaction.
  func deleteInTxn(
    _ request: DeleteRangeRequest, previousBytes limit: Int, into changes: inout [Change]
  ) -> DeleteResult {
    let range: KeyRange = KeyRange(request.key, request.rangeEnd)
    var result: DeleteResult = DeleteResult(revision: 0, deleted: 0, previous: [])
    if request.prevKv, limit > 0 { readPrevious(range, limit: limit, into: &result) }
    let before: Int = txnChanges
    if range.isSingle {
      deleteKey(range.key, detaches: true, into: &changes)
    } else if case let count = index.countLive(range), isDeferredInBurst(count) || mustDefer(count) {
      add(index.deferDeletion(of: range, count: count, at: nextChange))
    } else {
      var keys: [Bytes] = []
      index.forEach(range, at: nil) { found in
        keys.append(Bytes(found.key))
        return true
      }
      for key in keys { deleteKey(key, detaches: true, into: &changes) }
    }
    counters.deletes += 1
    counters.deletedKeys += UInt64(txnChanges - before)
    counters.txnOperations += 1
    (result.revision, result.deleted) = (readRevision, Int64(txnChanges - before))
    return result
  }

  private func readPrevious(_ range: KeyRange, limit: Int, into result: inout DeleteResult) {
    index.forEach(range, at: nil) { found in
      let record: Bytes = record(at: found.state.modified)
      result.previousBytes += record.count
      result.previous.append(record)
      return result.previousBytes <= limit
    }
    if result.previousBytes > limit { result.previous = [] }
  }

  /// - Parameter detaches: false if the key's lease is gone. That saves reading its row.
  private func deleteKey(_ key: Bytes, detaches: Bool, into changes: inout [Change]) {
    let revision: Revision = nextChange
    guard let ended = key.withUnsafeBytes({ index.tombstone($0, at: revision) }) else { return }
    if detaches, ended.wasLeased { key.withUnsafeBytes { detach($0, recordAt: ended.previous) } }
    appendRow(revision, isTombstone: true, record: KeyValue(key: key).encoded())
    changes.append(Change(deleting: key, at: revision))
    txnChanges += 1
  }

  /// The newest record of the key. Nil if the key does not exist.
  func currentRecord(_ key: Bytes) -> Bytes? {
    guard let state = key.withUnsafeBytes({ index.current($0) }) else { return nil }
    return record(at: state.modified)
  }

  func record(at revision: Revision) -> Bytes {
    var record: Bytes = []
    withRow(at: revision) { record = Bytes($0) }
    return record
  }

  /// Reads a row that the index names. It must exist.
  @inline(__always)
  func withRow(at revision: Revision, _ body: (UnsafeRawBufferPointer) -> Void) {
    if isDeleting, let record: Bytes = waitingRows.record(at: revision) { return record.withUnsafeBytes(body) }
    let isThere = backend.row(at: place(of: revision)) { record, _ in body(record) }
    if !isThere { damaged("the index names \(revision), the backend has no such row") }
  }
}
