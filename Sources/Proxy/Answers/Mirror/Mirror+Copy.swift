import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire

/// A new copy of the mirrored keys, page by page at one revision.
struct CopyInProgress {
  let store: Store
  /// The first page is linearizable, and is requested after this time.
  let began: Instant
  /// The range in progress, and its next key.
  var range = 0
  var nextKey: Bytes
  var pageKeys = Limits.Mirror.firstPageKeys
  /// The number of the requested page. Nil while none is.
  var requested: UInt64?
  /// The last page failed. The next one is requested by `retry`.
  var isPausing = false
  var recent = RecentChanges()

  /// The first page decides the revision of all.
  var isBegun: Bool { store.isCopy }
}

// Loading. The first page is linearizable, so that the copy is never older than what the mirror has shown. If the cluster compacts
// the revision before the last page has come, everything begins anew. So it does after a lost connection, because the remaining pages
// might come from another history.

extension Mirror {
  /// The reply to `openBackend`.
  package func backendReady(_ backend: any Backend, now: Instant) {
    guard state == .loading, copy == nil else { return effects.append(.discard(backend)) }
    copy = CopyInProgress(
      store: Store(backend: backend, leases: NoLeases()), began: now, nextKey: options.coverage.ranges[0].key)
    fetchNextPage()
  }

  /// There is no space for a store, for example. The mirror asks again after a pause.
  package func backendFailed(now: Instant) { pause(now: now) }

  /// Requests the next page, unless the disk is too far behind.
  func fetchNextPage() {
    guard let copy, copy.requested == nil, !copy.isPausing, copy.store.backend.hasRoomForRows,
      copy.store.backend.pendingOperations < Limits.Mirror.unwrittenRows
    else { return }
    let number = nextNumber()
    let revision = copy.isBegun ? copy.store.currentRevision : 0
    self.copy?.requested = number
    var page = RangeRequest(
      key: copy.nextKey, rangeEnd: options.coverage.ranges[copy.range].rangeEnd, limit: copy.pageKeys,
      revision: revision)
    page.serializable = copy.isBegun
    effects.append(.fetchPage(page, number: number))
  }

  /// The reply to `fetchPage` or `confirm`. `contactSince` is when unbroken contact with the leader that sent it began.
  package func receive(_ reply: RangeResponse, for number: UInt64, contactSince: Instant? = nil, now: Instant) {
    defer { settleReads(now: now) }
    if copy?.requested == number {
      copy?.requested = nil
      add(reply, now: now)
    } else {
      confirmed(reply, by: number, contactSince: contactSince, now: now)
    }
  }

  package func callFailed(_ status: RPCStatus, number: UInt64, now: Instant) {
    defer { settleReads(now: now) }
    guard copy?.requested == number else { return confirmationFailed(status, by: number, now: now) }
    if status == .compacted || status == .futureRevision || status.code == .unavailable {
      return beginCopy(now: now, pauses: true)
    }
    copy?.pause()
    pause(now: now, isRefusal: status.needsOperator)
  }

  private func add(_ page: RangeResponse, now: Instant) {
    guard var copy else { return }
    guard let header = page.header, header.revision > 0, header.revision < UpstreamWatch.highestRevision else {
      return beginCopy(now: now, pauses: true)
    }
    if !copy.isBegun {
      // Watchers would otherwise wait at their old revision, and miss every event below it.
      guard header.revision >= store.currentRevision else {
        return leaveHistory(
          because: "the cluster no longer has the mirror's revision \(store.currentRevision)", now: now)
      }
      copy.store.beginCopy(at: header.revision)
      lastHeader = header
      lineage.isDoubted = false
    }
    let range = options.coverage.ranges[copy.range]
    var bytes = 0
    for pair in page.kvs {
      guard compareBytes(pair.key, copy.nextKey) >= 0, pair.key.withSpan(range.holds),
        copy.store.copy(pair)
      else {
        // Not what was requested. Another member may do better.
        return beginCopy(now: now, pauses: true)
      }
      copy.recent.note(pair.key, at: pair.modRevision)
      copy.nextKey = pair.key + [0]
      bytes += pair.key.count + pair.value.count + 64
    }
    retries.reset()
    copy.adaptPage(bytes: bytes, keys: page.kvs.count)
    let isRangeDone = !page.more || page.kvs.isEmpty
    if isRangeDone { copy.range += 1 }
    let isDone = copy.range == options.coverage.ranges.count
    if isRangeDone, !isDone { copy.nextKey = options.coverage.ranges[copy.range].key }
    self.copy = copy
    if isDone { install(copy.store, now: now) } else { fetchNextPage() }
  }

  /// The copy takes the place of the old state. Watchers that need changes from before it are cancelled as compacted: the cluster
  /// has compacted them, or the mirror would not have loaded everything anew.
  private func install(_ new: Store, now: Instant) {
    new.finishCopy()
    MirrorRecord(coverage: options.coverage, header: lastHeader, history: history).store(in: new.backend)
    lineage.recent = copy?.recent ?? RecentChanges()
    (lineage.verification, lineage.mayBeMixed) = (nil, lineage.isDoubted)
    lineage.lastMatch = lineage.isDoubted ? nil : (now, lastHeader.raftTerm)
    if !lineage.isDoubted { freshSince = copy?.began }
    lineage.assumed = nil
    copy = nil
    replaceContent(with: new)
    hub.restored(revision: store.currentRevision, compactedRevision: store.currentRevision + 1)
    isContradicted = false
    follow(now: now)
  }
}

extension CopyInProgress {
  fileprivate mutating func pause() {
    requested = nil
    isPausing = true
    // Perhaps the page was too long.
    pageKeys = max(1, pageKeys / 2)
  }

  fileprivate mutating func adaptPage(bytes: Int, keys: Int) {
    guard keys > 0 else { return }
    let fitting = Int64(Limits.Mirror.pageBytes / max(1, bytes / keys))
    // At most four times as many as before: the next values may be much longer.
    pageKeys = max(1, min(fitting, pageKeys * 4, Limits.Mirror.pageKeys))
  }
}
