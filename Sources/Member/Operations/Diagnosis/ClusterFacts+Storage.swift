import EtcdBase

// Alarms, stores and disks.

extension ClusterFacts {
  func alarms() -> [Symptom] {
    // The alarms are part of the replicated state, so one member's list is enough: the newest. A witness has none.
    let lists: [MemberFacts] = replies.filter { !$0.member.isWitness }.map(\.facts)
    guard let facts = lists.max(by: { $0.appliedIndex < $1.appliedIndex }) else { return [] }
    return facts.alarms.map { alarm in
      let name = alarm.member == .none ? "" : member(alarm.member)?.title ?? alarm.member.hex
      return alarm.kind == "CORRUPT" ? corrupt(name, member(alarm.member)) : noSpace(name, member(alarm.member))
    }
  }

  private func noSpace(_ name: String, _ member: Member?) -> Symptom {
    // A defragmentation is refused on a full disk.
    Symptom(
      .noSpaceAlarm, member: name,
      remedies: [member?.facts?.disk?.isFull == true ? .freeDiskSpace : spaceRecovery])
  }

  var spaceRecovery: Remedy { .run(.recoverSpace(hasRecentDeletions: !deletions().isEmpty)) }

  private func corrupt(_ name: String, _ member: Member?) -> Symptom {
    let isDamaged = member?.facts?.isStoreDamaged == true
    // The alarm of a removed member only has to be disarmed.
    return Symptom(
      .corruptAlarm(isStoreDamaged: isDamaged), member: name,
      remedies: [
        name.isEmpty ? .findCorrectCopy : member.flatMap(replacement),
        isDamaged ? .overwriteDamagedKeys : .run(.disarm),
      ])
  }

  // MARK: Hashes

  func hashes() -> [Symptom] {
    differingCopies.flatMap { group -> [Symptom] in
      let (sides, revision) = (
        Self.groups(group.map { ($0.member.title, "\($0.hash.hash)") }), group[0].hash.revision
      )
      // Without a common leader, the majority is no evidence of which data is right.
      guard Self.agreeOnLeader(group.map(\.member)) else {
        return [Symptom(.split(sides, revision: revision), remedies: [.healSplit])]
      }
      guard sides[0].names.count > members.count(where: { !$0.isWitness }) / 2 else {
        return [Symptom(.differentHashes(sides, revision: revision), remedies: [.findCorrectCopy])]
      }
      return group.filter { "\($0.hash.hash)" != sides[0].value }.map {
        $0.member.symptom(.oddHash(revision: revision), replacement(of: $0.member))
      }
    }
  }

  /// The groups of members whose hashes can be compared, and are not all equal.
  var differingCopies: [[(member: Member, hash: KeyHash)]] {
    let hashed = members.compactMap { member in member.hash.map { (member: member, hash: $0) } }
    // Only equal revisions with the same compacted history can be compared.
    let groups = Dictionary(grouping: hashed) { [$0.hash.revision, $0.hash.compactRevision] }
    return groups.values.filter { Set($0.map(\.hash.hash)).count > 1 }
  }

  static func agreeOnLeader(_ members: [Member]) -> Bool { Set(members.map { $0.facts?.leader }).count == 1 }

  // MARK: The store

  func space(of member: Member) -> Symptom? {
    guard let facts = member.facts, let store = facts.store else { return nil }
    // All members store the same keys, so the alarm of one covers the others.
    let hasAlarm = replies.contains { $0.facts.alarms.contains { $0.kind == "NOSPACE" } }
    // Go's etcd counts the whole file against the quota. Ours counts what is in use.
    let counted: Int64 = facts.protocolLevel == nil ? store.sizeBytes : store.inUseBytes
    if let quota = store.quotaBytes, quota > 0, !hasAlarm,
      counted >= quota / 100 * Limits.Store.quotaWarningPercent
    {
      let percent = Int64(min(Double(counted) / Double(quota) * 100, Double(Int32.max)))
      return member.symptom(.nearQuota(percent: percent, quotaBytes: quota), spaceRecovery, .raiseQuota)
    }
    let free = store.sizeBytes - min(store.sizeBytes, max(0, store.inUseBytes))
    guard free > Threshold.emptyBytes, free > store.sizeBytes / 2 else { return nil }
    // Learners refuse a defragmentation, and so does a member whose disk has no room for the copy.
    guard !member.isLearner, standing(of: member).isWorking, let url: String = member.reachableURLs.first,
      facts.disk.map({ max(0, $0.freeBytes) - Threshold.diskReserve > store.inUseBytes }) ?? true
    else { return nil }
    return member.symptom(
      .fragmented(unusedBytes: free, sizeBytes: store.sizeBytes), .run(.defragment(url: url)))
  }

  // MARK: The disk

  func diskSpace(of member: Member) -> Symptom? {
    guard let facts = member.facts, let disk = facts.disk, disk.totalBytes > 0,
      !replies.flatMap(\.facts.refusedTransfers).contains(where: { $0.member == member.id })
    else { return nil }
    // A defragmentation, a received snapshot and a backup each need a copy of the store. A witness has no store, and needs no reserve.
    let copy = facts.store?.inUseBytes ?? 0
    guard disk.freeBytes < (member.isWitness ? Threshold.freeWitnessDisk : max(Threshold.freeDisk, copy)) else {
      return nil
    }
    let need: Condition.SpaceNeed =
      member.isWitness ? .witness : copy > Threshold.freeDisk ? .storeCopy(bytes: copy) : .wal
    let isFull =
      facts.lacksSpace || (member.isWitness ? disk.freeBytes < Limits.Witness.segmentBytes : disk.isFull)
    return member.symptom(
      .lowDiskSpace(directories: [disk.directory], freeBytes: disk.freeBytes, need, isFull: isFull),
      .freeDiskSpace)
  }

  func diskSpeed(of member: Member) -> Symptom? {
    guard let facts = member.facts, facts.hasSlowDisk, facts.impairment?.preventsServing != true,
      let slowest = facts.disk?.slowestSyncs
    else { return nil }
    let transfer = leadershipTransfer(from: member)
    return member.symptom(
      transfer == nil
        ? .slowDisk(slowest: slowest, isWitness: member.isWitness) : .slowLeader(slowest: slowest), transfer,
      .fasterDisk(isWitness: member.isWitness))
  }
}
