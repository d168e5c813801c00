import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire

// The copy belongs to one history. After a restart, a lost watch or a new connection, the cluster may have another one. The mirror then
// verifies the copy before it confirms a read or opens a watch. The reads of a `Verification` take the place of confirmations, so they share
// their pacing and their timeout.

/// What a mirror knows about the history of its copy.
struct Lineage {
  /// Nil while no member has reported one.
  var history: History?
  var recent: RecentChanges = RecentChanges()
  /// The copy has not been verified since the mirror last resumed.
  var isDoubted: Bool = false
  /// A member connected while the copy was loaded, so its pages may be of two histories. Nothing is shown before the verification.
  var mayBeMixed: Bool = false
  /// The progress of that verification. Nil before its first read.
  var verification: Verification?
  /// When the copy was last loaded or verified without a shortcut. A process that has led in this term ever since still has that history.
  var lastMatch: (at: Instant, term: UInt64)?
  /// The newest confirmed revision that the copy is assumed to reflect, where progress replies cannot prove it.
  var assumed: (revision: Int64, at: Instant)?
  /// See `Mirror.trustStoredCopy`.
  var trustedRevision: Int64?
}

extension Mirror {
  /// The reason with which a proxy cancels its clients' watches. A proxy in front of it compares the text.
  package static let historyChangedReason: String =
    "etcdproxy: the cluster was restored or replaced; read the keys again before you watch them"

  /// The history of the copy; nil while it is unknown.
  package var history: History? { lineage.history }

  /// The members that the mirror reaches from now on have this history. Nil, as from Go members, proves nothing either way.
  package func membersReported(_ reported: History?, now: Instant) {
    guard let reported, lineage.history?.isSameTimeline(as: reported) != true, state != .stopped else { return }
    if let own = lineage.history {
      leaveHistory(
        because: "the mirror's copy is of history \(own.name), and the members have \(reported.name)", now: now)
    }
    lineage.history = reported
    if store.isCopy { MirrorRecord.store(reported, in: store.backend) }
    settleReads(now: now)
  }

  /// The proxy has found that the history has changed. The mirror drops its copy at once, and loads a new one.
  package func dropState(setsAside: Bool = true, now: Instant) {
    guard state != .stopped else { return }
    if !setsAside { MirrorRecord.remove(from: store.backend) }
    replaceContent(with: Store(backend: MemoryBackend(), leases: NoLeases()), setsAside: setsAside)
    hub.restored(revision: store.currentRevision, compactedRevision: store.currentRevision + 1)
    (lineage, upkeep, lastHeader, freshSince) = (Lineage(), Upkeep(), ResponseHeader(), nil)
    stall = WatchStall()
    retries.reset()
    beginCopy(now: now)
  }

  func leaveHistory(because reason: String, now: Instant) {
    dropState(now: now)
    effects.append(.historyChanged(because: reason))
  }

  /// The next reply may come from another history. A confirmation that is under way no longer counts.
  func doubt() {
    (lineage.isDoubted, lineage.verification) = (true, nil)
    if state == .following { reads.requeue() }
  }

  /// Confirmations are replaced by the reads of a verification.
  var isVerifying: Bool { lineage.isDoubted && state == .following }

  /// Sends the next read of the verification.
  func verify(now: Instant) {
    if (lineage.verification?.revision ?? .min) < store.compactRevision { lineage.verification = nil }
    let verification: Verification =
      lineage.verification ?? Verification(of: store, options.coverage, lineage)
    lineage.verification = verification
    let number: UInt64 = nextNumber()
    _ = reads.begin(number, shownRevision: store.currentRevision, now: now)
    effects.append(.confirm(verification.request(store), number: number))
  }

  func verificationReplied(_ reply: RangeResponse, contactSince: Instant?, now: Instant) {
    reads.requeue()
    let term: UInt64 = reply.header?.raftTerm ?? 0
    if let match = lineage.lastMatch, match.term != term || contactSince.map({ $0 > match.at }) ?? true {
      (lineage.lastMatch, lineage.verification) = (nil, nil)
    }
    // The mirror's own history may have been cut meanwhile.
    guard var verification = lineage.verification, verification.revision >= store.compactRevision else {
      return confirm(now: now)
    }
    guard verification.matches(reply, store) else {
      return leaveHistory(
        because: "the cluster has other keys at revision \(verification.revision) than the mirror", now: now)
    }
    verification.advance(store)
    lineage.verification = verification.isDone ? nil : verification
    if verification.isDone { (lineage.isDoubted, lineage.mayBeMixed) = (false, false) }
    if verification.isDone, lineage.lastMatch == nil { lineage.lastMatch = (now, term) }
    if verification.isDone, upstream == nil, retries.retryAt == nil { openWatch(now: now) }
    confirm(now: now)
  }

  /// Returns false if the failure says nothing about the history.
  func verificationFailed(_ status: RPCStatus, now: Instant) -> Bool {
    guard let revision = lineage.verification?.revision else { return false }
    if status == .futureRevision {
      leaveHistory(because: "the cluster no longer has the mirror's revision \(revision)", now: now)
    } else if status == .compacted, revision < store.currentRevision {
      doubt()
      confirm(now: now)
    } else if status == .compacted {
      // Nothing is left to compare with.
      beginCopy(now: now)
    } else {
      return false
    }
    return true
  }
}
