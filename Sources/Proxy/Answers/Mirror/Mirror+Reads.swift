import EtcdBase
import EtcdMVCC
import EtcdStateMachine
import EtcdWatchers
import EtcdWire

/// How a read can be answered.
package enum MirrorAccess: Equatable, Sendable {
  /// From the mirror, at once. `isOld` means that the cluster cannot be reached: the reply must say that it may be old.
  case now(isOld: Bool)
  /// From the mirror after a confirmation: call `wait` with this revision.
  case afterConfirmation(revision: Int64)
  /// Only by a member.
  case passOn
}

/// The newest revision for which the permissions of the mirror's clients were confirmed.
package struct Permitted: Equatable {
  package var revision: Int64
  /// When that revision was certainly still the newest. Nil if that is not known.
  package var freshSince: Instant?

  package init(revision: Int64, freshSince: Instant?) {
    self.revision = revision
    self.freshSince = freshSince
  }
}

// Decisions about reads, and the confirmations that linearizable ones need.

extension Mirror {
  /// The revision that clients see: the copy's, but during an outage none above `permitted`.
  package var shownRevision: Int64 { store.visibleRevision }
  package var showsPast: Bool { shownRevision < store.currentRevision }
  func limitStore() { store.visibleLimit = isClusterAway ? permitted?.revision ?? .max : .max }

  /// - Parameter served: the newest revision that the proxy's clients have seen.
  package func access(to range: RangeRequest, served: Int64 = 0, now: Instant) -> MirrorAccess {
    guard options.coverage.contains(range.key, range.rangeEnd) else { return .passOn }
    return access(
      revisions: range.revision > 0 ? range.revision...range.revision : nil,
      isSerializable: range.serializable, served: served, now: now)
  }

  /// Only for a transaction that cannot write: see `TxnRequest.isReadOnly`.
  package func access(to txn: TxnRequest, served: Int64 = 0, now: Instant) -> MirrorAccess {
    var revisions: ClosedRange<Int64>?
    guard covers(txn, &revisions) else { return .passOn }
    return access(revisions: revisions, isSerializable: txn.isSerializable, served: served, now: now)
  }

  private func covers(_ txn: TxnRequest, _ revisions: inout ClosedRange<Int64>?) -> Bool {
    for compare in txn.compare where !options.coverage.contains(compare.key, compare.rangeEnd) { return false }
    for operation in txn.success + txn.failure {
      switch operation.request {
      case .requestRange(let range):
        guard options.coverage.contains(range.key, range.rangeEnd) else { return false }
        // In a transaction, a member compares even a negative revision with that of its last compaction, which a mirror does not share.
        if range.revision == 0 { continue }
        let known = revisions ?? range.revision...range.revision
        revisions = min(known.lowerBound, range.revision)...max(known.upperBound, range.revision)
      case .requestTxn(let inner): guard covers(inner, &revisions) else { return false }
      case .requestPut, .requestDeleteRange: return false
      case nil: continue
      }
    }
    return true
  }

  private func access(revisions: ClosedRange<Int64>?, isSerializable: Bool, served: Int64, now: Instant)
    -> MirrorAccess
  {
    guard isReadable else { return .passOn }
    if let revisions, revisions.lowerBound < store.compactRevision || revisions.upperBound > shownRevision {
      return .passOn
    }
    let age = age(now: now)
    let isRecent: Bool = age <= options.maxStaleness
    // A client must not see its own write disappear, unless the reply is marked.
    if isSerializable, isRecent, isClusterAway || max(store.currentRevision, assumed?.revision ?? 0) >= served {
      return .now(isOld: isClusterAway)
    }
    if isClusterAway { return options.allowsDuringOutage(age: age) ? .now(isOld: true) : .passOn }
    if isSerializable && !isRecent || state != .following || refusedConfirmations.isPausing(at: now) {
      return .passOn
    }
    // A mirror that has much to catch up with would let every read wait in vain.
    guard knowsProgress, !isBehind || !reads.isLate(now: now) else { return .passOn }
    return .afterConfirmation(revision: revisions?.lowerBound ?? 0)
  }

  /// True if the store shows a state of the cluster, new or old.
  package var isReadable: Bool {
    // Events of several ranges cannot be put together without progress replies.
    store.isCopy && !isContradicted && !lineage.mayBeMixed && state != .stopped
      && shownRevision >= store.compactRevision
      && (trustsProgress || options.coverage.ranges.count == 1
        || progressReplies == .unknown && store.currentRevision == lineage.trustedRevision)
  }
  /// The stored copy was put together with reliable progress replies. In an outage, no member can confirm that.
  package func trustStoredCopy() { lineage.trustedRevision = store.currentRevision }
  /// True if the mirror learns of revisions that changed none of its keys. With all keys there are none.
  private var knowsProgress: Bool { trustsProgress || options.hasAllRevisions }
  /// The last confirmation has found changes of mirrored keys, and the watch has delivered nothing since.
  private var missesChanges: Bool { reads.findsChanges == true && store.currentRevision == reads.shownRevision }
  /// Without progress replies, a watch that is open has to stand in for the proof that no change is missing.
  private var assumesDelivery: Bool {
    !knowsProgress && !missesChanges && progressReplies == .useless && !isWaitingForDisk
      && options.coverage.ranges.count == 1 && upstream?.fetch == nil && upstream?.isCreated == true
  }
  /// The assumption no longer counts once the upstream turns out to give proof.
  var assumed: (revision: Int64, at: Instant)? { knowsProgress ? nil : lineage.assumed }
  /// The cluster has confirmed a revision that has not arrived.
  package var isBehind: Bool { reads.target.map { $0 > store.currentRevision } ?? false }

  /// True if the hub can serve this watcher without a gap. The request must be valid.
  package func canServe(_ watch: WatchCreateRequest, now: Instant) -> Bool {
    let key = watch.key.isEmpty ? [0] : watch.key
    guard isReadable, !isStalled(now: now), options.coverage.contains(key, watch.rangeEnd) else { return false }
    guard state == .following && !isClusterAway || options.allowsDuringOutage(age: age(now: now)) else {
      return false
    }
    return watch.startRevision == 0
      || watch.startRevision > max(store.compactRevision, hub.compactedRevision - 1)
  }

  // MARK: Confirmations

  /// Adds a read that needs a confirmation. `reader` hears when it may be answered.
  package func wait(_ reader: any MirrorReader, revision: Int64, now: Instant) {
    guard state != .stopped else { return reader.mirrorReplied(.passOn) }
    reads.add(reader, revision: revision, now: now)
    confirmIfDue(now: now)
  }

  /// Call `tick` at this time. Nil if no read waits for it.
  package var confirmationDue: Instant? { reads.confirmationDue }

  /// When the confirmation that is under way was requested.
  package var unansweredSince: Instant? { reads.unansweredSince }

  private var idleInterval: TimeSpan {
    let relaxed: TimeSpan = Limits.Mirror.relaxedConfirmationInterval
    let isStrict: Bool =
      options.maxStaleness < relaxed * 5
      || options.outageStaleness > .zero && options.outageStaleness < relaxed * 5
    return isStrict || isClusterAway || state != .following ? Limits.Mirror.idleConfirmationInterval : relaxed
  }

  func confirmIfDue(now: Instant) {
    guard !reads.isBusy, state != .stopped else { return }
    if refusedConfirmations.isPausing(at: now) { return reads.passAllOn() }
    let idleDue = reads.requestedAt.map { $0 + idleInterval }
    if let due = reads.hasGathered ? reads.due : idleDue, now < due { return }
    confirm(now: now)
  }

  /// Asks a member for the newest revision, for all reads that wait.
  func confirm(now: Instant) {
    if isVerifying { return verify(now: now) }
    let number = nextNumber()
    let revision = reads.begin(number, shownRevision: store.currentRevision, now: now)
    let keys: KeyRange = options.coverage.ranges[0]
    var range = RangeRequest(probing: keys.key, revision: revision)
    reads.findsChanges = nil
    // Without progress replies, only the keys themselves show whether the watch has missed anything. That costs a member too much for many.
    if !knowsProgress, revision == 0, options.coverage.ranges.count == 1,
      store.keyCount <= Limits.Mirror.pageKeys
    {
      range = RangeRequest(key: keys.key, rangeEnd: keys.rangeEnd, limit: 1, keysOnly: true)
      range.minModRevision = store.currentRevision + 1
      reads.findsChanges = false
    }
    effects.append(.confirm(range, number: number))
  }

  func confirmed(_ reply: RangeResponse, by number: UInt64, contactSince: Instant?, now: Instant) {
    guard reads.number == number, let header = reply.header else { return }
    if !isVerifying { refusedConfirmations.reset() } else { refusedConfirmations.endPause() }
    let isOther = lastHeader.clusterID != 0 && lastHeader.clusterID != header.clusterID
    let isReset = header.revision < reads.shownRevision
    if isVerifying, !isOther { return verificationReplied(reply, contactSince: contactSince, now: now) }
    lastHeader = header
    reads.confirmed(header.revision)
    if reads.findsChanges != nil { reads.findsChanges = !reply.kvs.isEmpty || reply.count != store.keyCount }
    if state == .following, isOther || isReset {
      let reason = "the cluster is at revision \(header.revision), and was at \(reads.shownRevision) before"
      return leaveHistory(because: isOther ? "this is another cluster" : reason, now: now)
    }
    requestProgressIfNeeded(now: now)
  }

  func confirmationFailed(_ status: RPCStatus, by number: UInt64, now: Instant) {
    guard reads.number == number else { return }
    refusedConfirmations.failed(at: now, isRefusal: status.needsOperator)
    if isVerifying, verificationFailed(status, now: now) { return }
    status == .compacted ? reads.failedAsCompacted() : reads.failed()
  }

  /// The proxy's verdict has changed. Reads that wait for a confirmation need not wait any longer in an outage.
  package func verdictChanged(isOutage: Bool, now: Instant) {
    isClusterAway = isOutage
    if isOutage { reads.passAllOn() }
    settleReads(now: now)
  }

  /// Gives up a confirmation without a reply, and a watch stream that does not bring what was confirmed.
  func checkConfirmation(now: Instant) {
    reads.passOnLate(now: now)
    // A paused stream is expected to be silent.
    if isWaitingForDisk { upstream?.heardAt = now }
    if isBehind, let upstream, now - upstream.heardAt > Limits.Mirror.silentWatchTime {
      // A mirror of some prefixes may only lack a progress reply, which a new copy would lack too.
      if options.hasAllRevisions || missesChanges { stall.watchFailed(at: store.currentRevision, now: now) }
      closeWatch()
      doubt()
      resume(now: now)
    }
  }

  /// Answers the reads whose revision the mirror has reached.
  func settleReads(now: Instant) {
    if reads.target != nil, state != .following {
      // No read waits. The next confirmation tells whether the cluster can still be reached.
      reads.failed()
    } else if let target = reads.target, target <= store.currentRevision {
      stall.caughtUp()
      freshSince = reads.requestedAt
      lineage.assumed = nil
      reads.passOn(below: store.compactRevision)
      reads.reached()
    } else if let target = reads.target {
      if assumesDelivery {
        stall.caughtUp()
        lineage.assumed = reads.requestedAt.map { (target, $0) }
      }
      if !knowsProgress, !missesChanges { reads.failed() }
    }
    var settled: [WaitingReads.Settled] = []
    swap(&settled, &reads.spareSettled)
    reads.removeSettled(into: &settled)
    for read in settled { read.reader.mirrorReplied(read.outcome) }
    settled.removeAll(keepingCapacity: true)
    swap(&settled, &reads.spareSettled)
  }
}
