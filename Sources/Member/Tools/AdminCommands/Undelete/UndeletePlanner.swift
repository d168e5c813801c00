import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdEvent
import EtcdInternalClient
import EtcdMVCC
import EtcdOfflineCommands
import EtcdTimes
import EtcdV3Support
import EtcdWire

/// Chooses the old state, and compares it with the present one. Writes nothing.
final class UndeletePlanner {
  private let invocation: Invocation
  private let options: UndeleteOptions
  private let progress: Progress = Progress()
  /// A signal must not end the process while a backup lies in temporary files.
  private let interruption: Interruption
  /// Names the cluster and its present revision.
  private let header: ResponseHeader
  private var backup: BackupHistory?
  private var livingLeases: [Int64: Bool] = [:]

  private static let fromAdvice: String =
    "name a backup with --from: a directory of --backup-dir, s3://BUCKET/PREFIX or a snapshot file"

  init(_ invocation: Invocation, _ options: UndeleteOptions) throws {
    self.invocation = invocation
    self.options = options
    let first: RangeRequest = RangeRequest(
      key: options.range.key, rangeEnd: options.range.rangeEnd, countOnly: true)
    header = try invocation.reply(EtcdRPC.range, first).header ?? ResponseHeader()
    interruption = Interruption(invocation.loop)
    guard invocation.flags.isChanged("from") else { return }
    // A proxy may list itself, and a user may lack the right.
    let list: MemberListResponse? = try? invocation.reply(EtcdRPC.memberList, MemberListRequest())
    if try invocation.hasNamespace() ?? list?.members.allSatisfy({ $0.id == 0 }) ?? false {
      throw Failure(
        .error,
        "--from cannot be used through a proxy that may add a name space: name a member, and the keys' whole names"
      )
    }
    backup = try BackupHistory(invocation, of: options.isOtherCluster ? nil : cluster(list)) { [unowned self] in
      try report($0)
    }
  }

  func plan() throws -> UndeletePlan {
    defer { progress.clear() }
    do {
      switch options.moment {
      case .revision(let revision): return try plan(at: revision, isInBackup: options.isOtherCluster)
      case .deletion(let revision): return try plan(at: revision - 1, isInBackup: options.isOtherCluster)
      case .time(let time): return try plan(atTime: time)
      case .newestDeletion:
        guard options.isOtherCluster, let backup else { return try planForNewestDeletion() }
        return try plan(at: backup.newestRevision(waitingFor: 0), isInBackup: true)
      }
    } catch  where interruption.isRaised { throw Failure(.interrupted, "interrupted: nothing was written") }
  }

  private func cluster(_ list: MemberListResponse?) throws -> BackupHistory.Cluster {
    // The member that replied is known in any case.
    let members: [MemberID] = ([header.memberID] + (list?.members.map(\.id) ?? [])).map { MemberID($0) }
    let id: ClusterID = ClusterID(header.clusterID)
    return BackupHistory.Cluster(
      id: id, members: members, revision: header.revision, history: try invocation.history(of: id))
  }

  private func report(_ text: String) throws {
    invocation.loop.turn(waits: false)
    if interruption.isRaised { throw Interruption.failure }
    progress.show(at: invocation.loop.clock) { text }
  }

  // MARK: The old state

  private func plan(atTime time: Int64) throws -> UndeletePlan {
    let known: (revision: Int64, time: Int64, highest: Int64?)? =
      options.isOtherCluster ? nil : try invocation.revision(atNanoseconds: time)
    // Backups know the time of each change.
    if let backup, backup.hasTimes, known?.time != time || known?.highest != nil {
      return try plan(at: backup.open(time: time), isInBackup: true)
    }
    guard let known else {
      throw Failure(
        .error,
        "the revision of that time is not known: members of Go etcd and snapshot files record no times, and members of ours only "
          + "while they run. Give --rev, or --from with a directory or bucket of --backup-dir")
    }
    if let highest: Int64 = known.highest {
      Output.errorLine(
        "Warning: \(RevisionDoubt(used: known.revision, highest: highest)). To choose a state yourself, give --rev instead of --at"
      )
    }
    let plan: UndeletePlan = try plan(at: known.revision, isInBackup: false)
    let shown: String = CivilTime(nanoseconds: known.time).text(
      decimals: known.time % 1_000_000_000 == 0 ? 0 : 3)
    plan.notes = ["Revision \(known.revision) was the newest at \(shown)."]
    if known.time < time, known.highest == nil {
      plan.notes.append("The members do not know the requested time more exactly; backups (--from) do.")
    }
    return plan
  }

  /// No key of the range was deleted after its newest deletion. So the keys that are gone since the revision before it are exactly those.
  private func planForNewestDeletion() throws -> UndeletePlan {
    let search: DeletionSearch = DeletionSearch(invocation, options.range) { [unowned self] in try report($0) }
    guard let found: DeletionSearch.Deletion = try search.newest(through: header.revision) else {
      return try planForCompactedDeletion(search)
    }
    let plan: UndeletePlan = try plan(at: found.revision - 1, isInBackup: false)
    plan.notes = ["The newest deletion took \(keysText(found.keys)) at revision \(found.revision)."]
    if let larger: DeletionSearch.Deletion = search.largest, larger.keys > found.keys {
      plan.notes.append(
        "An earlier one took \(larger.keys) keys at revision \(larger.revision). "
          + "To undo that one, add --deletion \(larger.revision)")
    }
    plan.earlier = try search.missingKeys(before: found.revision, through: header.revision)
    guard let compacted: Int64 = search.compactedRevision,
      (plan.earlier?.keys ?? MissingKeys.Earlier(start: found.revision)).mayReach(compacted)
    else { return plan }
    plan.uncheckedRevision = compacted
    guard let backup else { return plan }
    do {
      guard try backup.reaches(compacted, endingAt: backup.newestRevision(waitingFor: compacted)) else {
        return plan
      }
      try searchBackup(backup, after: search, newest: found.revision).describe(in: plan)
    } catch  where !interruption.isRaised { warnOfSearch(error) }
    return plan
  }

  private func planForCompactedDeletion(_ search: DeletionSearch) throws -> UndeletePlan {
    guard let compacted: Int64 = search.compactedRevision else {
      throw Failure(.error, "none of these keys was ever deleted. For overwritten keys, give --at or --rev")
    }
    let none: String =
      "none of these keys was deleted after revision \(compacted), where the history is compacted"
    guard let backup else { throw Failure(.error, "\(none). For an earlier deletion, \(Self.fromAdvice)") }
    let end: Int64 = try backup.newestRevision(waitingFor: compacted)
    let isShort: Bool = !backup.reaches(compacted, endingAt: end)
    if isShort, case let plan:UndeletePlan = try plan(at: end, isInBackup: true), plan.showsDeletion {
      plan.notes = [
        "The backup ends at revision \(end), before the deletion. Changes between the two are not in it."
      ]
      plan.isOneDeletion = false
      return plan
    }
    let found: BackupFindings = try searchBackup(backup, after: search, newest: nil)
    guard let revision: Int64 = found.newest else {
      let limits: String =
        (found.start > 1
          ? ". Changes up to revision \(found.start) could not be searched: for those, give --deletion, --rev or --at"
          : "")
        + (isShort ? ". The backup ends at revision \(end)" : "")
      throw Failure(.error, "\(none), and \(backup.place) shows no deletion of them either\(limits)")
    }
    let plan: UndeletePlan = try plan(at: revision - 1, isInBackup: true)
    plan.notes = ["The newest deletion was at revision \(revision)."]
    found.describe(in: plan)
    return plan
  }

  private struct BackupFindings {
    /// The changes after this revision were searched.
    var start: Int64
    /// The revision of the newest deletion.
    var newest: Int64?
    var earlier: (keys: MissingKeys.Earlier, isPartial: Bool)?

    func describe(in plan: UndeletePlan) {
      guard let earlier else { return }
      plan.earlier = earlier
      plan.uncheckedRevision = earlier.keys.mayReach(start) ? start : nil
    }
  }

  /// Continues a search in the backup, back to the start of the series of deletions that ends at the newest one.
  ///
  /// - Parameter known: the newest deletion, if the store's history has it.
  private func searchBackup(_ backup: BackupHistory, after search: DeletionSearch, newest known: Int64?) throws
    -> BackupFindings
  {
    var (missing, newest): (MissingKeys, Int64?) = (try search.changes(through: header.revision), known)
    let compacted: Int64 = min(search.compactedRevision ?? 0, header.revision)
    let end: Int64 = min(compacted, try backup.newestRevision(waitingFor: compacted))
    var found: BackupFindings = BackupFindings(start: end)
    do {
      try backup.scanChanges(in: options.range, through: end) { key, revision, isDeletion in
        missing.note(key, at: revision, isDeletion: isDeletion)
        if isDeletion { newest = max(newest ?? 0, revision) }
      } while: { start in
        // A plan that is made from the backup verifies it later.
        if known != nil, found.newest == nil { try verify(backup, at: end) }
        found = BackupFindings(
          start: start, newest: newest, earlier: newest.map { (missing.earlier(than: $0), missing.isPartial) })
        return found.earlier.map { !$0.isPartial && $0.keys.mayReach(start) } ?? true
      }
    } catch  where found.newest != nil && !interruption.isRaised { warnOfSearch(error) }
    return found
  }

  /// The newest deletion can be undone without the older backups.
  private func warnOfSearch(_ error: any Error) {
    progress.clear()
    Output.errorLine(
      "Warning: the search for earlier deletions failed: \((error as? Failure)?.text ?? "\(error)")")
  }

  // MARK: Comparing

  /// Walks both states in the order of their keys, with one page of each in memory.
  private func plan(at revision: Int64, isInBackup: Bool) throws -> UndeletePlan {
    let plan: UndeletePlan = UndeletePlan(revision: revision)
    plan.isOneDeletion = deletion != nil || options.moment == .newestDeletion && !options.isOtherCluster
    var old: PairCursor = PairCursor(options.range, at: revision)
    var present: PairCursor = PairCursor(options.range, at: header.revision)
    var survivors: PairCursor? = deletion.map { PairCursor(options.range, at: $0) }
    if isInBackup { try openBackup(for: plan, because: .compacted) }
    var (compared, survived): (Int, Int) = (0, 0)
    while let pair: KeyValue = try first(of: &old, plan) {
      old.removeFirst()
      var match: KeyValue?
      while match == nil, let next: KeyValue = try first(ofPresent: &present),
        compareBytes(next.key, pair.key) <= 0
      {
        present.removeFirst()
        if next.key == pair.key { match = next } else { plan.createdCount += 1 }
      }
      if try holds(&survivors, pair.key, plan) {
        survived += 1
      } else if let step: UndeletePlan.Step = try step(pair, match) {
        try plan.add(step)
      }
      compared += 1
      if old.page.isEmpty { try report("\(compared) keys compared") }
    }
    if let deletion, survived == compared {
      throw Failure(
        .error,
        "revision \(deletion) deleted none of these keys. Without --deletion, the command finds their newest deletion"
      )
    }
    while try first(ofPresent: &present) != nil {
      present.removeFirst()
      plan.createdCount += 1
      if present.page.isEmpty { try report("\(plan.createdCount) new keys counted") }
    }
    try report("\(compared) keys compared")
    return plan
  }

  /// The revision of `--deletion`.
  private var deletion: Int64? { if case .deletion(let revision) = options.moment { revision } else { nil } }

  /// Whether the key outlived the deletion. If it is gone now, somebody else has deleted it.
  private func holds(_ survivors: inout PairCursor?, _ key: Bytes, _ plan: UndeletePlan) throws -> Bool {
    guard var cursor: PairCursor = survivors.take() else { return false }
    defer { survivors = cursor }
    while let next: KeyValue = try first(of: &cursor, plan), compareBytes(next.key, key) <= 0 {
      cursor.removeFirst()
      if next.key == key { return true }
    }
    return false
  }

  /// Goes on in the backup when the history lacks the revision, be it at the first page or after a compaction in the middle.
  private func first(of old: inout PairCursor, _ plan: UndeletePlan) throws -> KeyValue? {
    if let backup, plan.backup != nil { return try old.first(in: backup) }
    do throws(Failure) { return try old.first(invocation) } catch {
      guard let reason: RPCStatus = [.compacted, .futureRevision].first(where: { $0.message == error.text })
      else {
        throw error
      }
      try openBackup(for: plan, because: reason)
      return try first(of: &old, plan)
    }
  }

  /// After a compaction, goes on at the newest revision. Each key is guarded by its own revision, so the pages need not share one.
  private func first(ofPresent present: inout PairCursor) throws -> KeyValue? {
    do throws(Failure) { return try present.first(invocation) } catch {
      guard error.text == RPCStatus.compacted.message else { throw error }
      present.continueAtNewestRevision()
      return try present.first(invocation)
    }
  }

  private func openBackup(for plan: UndeletePlan, because reason: RPCStatus) throws {
    guard let backup else {
      let advice: String =
        reason == .compacted
        ? "the history no longer has revision \(plan.revision): \(Self.fromAdvice)"
        : "the cluster is at revision \(header.revision)"
      throw Failure(.error, "\(reason.message)\n  \(advice)")
    }
    // The state after a deletion has the one before it in its history.
    if let deletion { try backup.open(revision: deletion) }
    try backup.open(revision: plan.revision)
    if let deletion, !backup.holds(deletion) {
      throw Failure(
        .error, "\(backup.place) is compacted at the deletion: give --rev \(plan.revision) --only-deleted")
    }
    try verify(backup, at: plan.revision)
    plan.backup = backup.place
  }

  /// Throws unless the open state is a past of this cluster.
  private func verify(_ backup: BackupHistory, at revision: Int64) throws {
    var isConfirmed: Bool = false
    // The range may be empty now, so other keys are sampled too, if the user may read them.
    for range in [options.range, KeyRange([0], RangeEnd.open)] {
      var sample: PairCursor = PairCursor(range, at: 0)
      if (try? sample.first(invocation)) != nil, try backup.checkPast(of: Array(sample.page), at: revision) {
        isConfirmed = true
      }
    }
    try backup.checkIdentity(isConfirmed: isConfirmed)
  }

  private func step(_ old: KeyValue, _ present: KeyValue?) throws -> UndeletePlan.Step? {
    guard var fate: KeyFate = KeyFate(old: old, present: present, writesOverwritten: options.writesOverwritten)
    else {
      return nil
    }
    if fate == .createdAnew, options.replacesRecreated { fate = .recreated }
    var put: KeyValue = KeyValue(
      key: old.key, modRevision: present?.modRevision ?? 0, value: old.value, lease: old.lease)
    // Its owner may have released it since, and would never delete it again.
    if fate == .gone || fate == .recreated, old.lease != 0,
      old.key.withSpan({ LockSearch.prefixLength(of: $0, LeaseID(old.lease)) }) != nil
    {
      fate = .lock
    }
    if fate.isToBeWritten, old.lease != 0, try !isAlive(old.lease) {
      // The same value under another lease, or under none, is what there is to get back.
      if present?.value == old.value { return nil }
      if options.dropsLeases { put.lease = 0 } else { fate = .leaseEnded }
    }
    return UndeletePlan.Step(fate: fate, pair: fate.isToBeWritten ? put : KeyValue(key: old.key))
  }

  private func isAlive(_ lease: Int64) throws -> Bool {
    // In this cluster, the ID may belong to somebody else's lease.
    if options.isOtherCluster { return false }
    if let known: Bool = livingLeases[lease] { return known }
    if livingLeases.count >= Limits.Undelete.knownLeases { livingLeases = [:] }
    let result: Result<LeaseTimeToLiveResponse, RPCFailure> = try invocation.call(
      EtcdRPC.leaseTimeToLive, LeaseTimeToLiveRequest(id: lease), deadline: invocation.deadline)
    let isAlive: Bool =
      if case .failure(let failure) = result, failure.means(.leaseNotFound) { false } else {
        try result.reply().ttl >= 0
      }
    livingLeases[lease] = isAlive
    try report("looking up leases")
    return isAlive
  }
}
