import EtcdBase

// Alarms, stores and disks.

extension ClusterFacts {
  func alarms() -> [Finding] {
    // The alarms are part of the replicated state, so one member's list is enough: the newest. A witness has none.
    let lists: [MemberFacts] = replies.filter { !$0.member.isWitness }.map(\.facts)
    guard let facts = lists.max(by: { $0.appliedIndex < $1.appliedIndex }) else { return [] }
    return facts.alarms.map { alarm in
      let name = alarm.member == .none ? "" : member(alarm.member)?.title ?? alarm.member.hex
      return alarm.kind == "CORRUPT" ? corrupt(name, member(alarm.member)) : noSpace(name, member(alarm.member))
    }
  }

  private func noSpace(_ name: String, _ member: Member?) -> Finding {
    var step: Finding.Step? = recovery()
    // A defragmentation is refused on a full disk.
    if let disk: DiskFacts = member?.facts?.disk, disk.isFull {
      step = Finding.Step("make room on the disk of \(disk.directory). The alarm then clears automatically")
    }
    return Finding(
      .problem, .alarm, member: name, "NOSPACE: writes are refused in the whole cluster", remedy: step)
  }

  private func recovery(_ text: String = "") -> Finding.Step? {
    let caution: String =
      "first undelete any keys that were deleted by mistake (see below), then remove old revisions"
    return withQuorum(deletions().isEmpty ? text : caution, run: etcdctl("space", "recover"))
  }

  private func corrupt(_ name: String, _ member: Member?) -> Finding {
    if let member, member.facts?.isStoreDamaged == true {
      return Finding(
        .problem, .alarm, member: name,
        "CORRUPT: its store is damaged, and no other member can repair it. Writes are refused",
        remedy: replacement(of: member),
        withQuorum(
          "or, if its log says that only values are damaged, disarm the alarm, write or delete those keys, and compact",
          run: etcdctl("alarm", "disarm")))
    }
    // The alarm of a removed member only has to be disarmed.
    let first: Finding.Step? =
      name.isEmpty
      ? Finding.Step(
        "replace the member whose data differs. If none is named here, compare the hashes",
        run: etcdctl("endpoint", "hashkv", "--cluster"))
      : member.flatMap { replacement(of: $0) }
    return Finding(
      .problem, .alarm, member: name, "CORRUPT: the members do not hold the same data. Requests are refused",
      remedy: first, withQuorum(first == nil ? "" : "then", run: etcdctl("alarm", "disarm")))
  }

  // MARK: Hashes

  func hashes() -> [Finding] {
    differingCopies.flatMap { group -> [Finding] in
      // Without a common leader, the majority is no evidence of which data is right.
      guard Self.agreeOnLeader(group.map(\.member)) else { return [Self.split(group)] }
      let values = Dictionary(grouping: group, by: \.hash.hash)
      let copies: Int = members.count { !$0.isWitness }
      let majority = values.values.first { $0.count > copies / 2 }
      let odd = majority.map { most in group.filter { $0.hash != most[0].hash } } ?? []
      guard !odd.isEmpty else {
        let texts = group.map { "\($0.member.title) \($0.hash.hash)" }
        return [
          Finding(
            .problem, .hash,
            "the members hold different data at revision \(group[0].hash.revision): \(texts.joined(separator: ", "))",
            remedy: Finding.Step("use a backup to determine which member is correct, and replace the others"))
        ]
      }
      return odd.map { member, hash in
        Finding(
          .problem, .hash, member: member.title,
          "holds data that differs from the rest of the cluster at revision \(hash.revision)",
          remedy: replacement(of: member))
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

  private static func split(_ copies: [(member: Member, hash: KeyHash)]) -> Finding {
    let sides: [String] = groups(copies.map { ($0.member.title, "\($0.hash.hash)") }).map { list($0.names) }
    return Finding(
      .problem, .hash,
      "the members hold different data at revision \(copies[0].hash.revision), and have no common leader: "
        + sides.joined(separator: " against ")
        + ". The cluster may have split, as happens when a clone of a volume starts during a network partition",
      remedy: Finding.Step(
        "do not replace a member yet: each side may have acknowledged writes that the other lacks"),
      Finding.Step("restore the connections between the members, and run the doctor again"))
  }

  // MARK: The store

  func space(of member: Member) -> Finding? {
    guard let facts = member.facts, let store = facts.store else { return nil }
    let hasAlarm = replies.contains { $0.facts.alarms.contains(AlarmFacts("NOSPACE", of: member.id)) }
    // Go's etcd counts the whole file against the quota. Ours counts what is in use.
    let counted: Int64 = facts.protocolLevel == nil ? store.sizeBytes : store.inUseBytes
    if let quota = store.quotaBytes, quota > 0, !hasAlarm,
      counted >= quota / 100 * Limits.Store.quotaWarningPercent
    {
      return nearlyFull(member, counted, quota)
    }
    let free = store.sizeBytes - min(store.sizeBytes, max(0, store.inUseBytes))
    guard free > Threshold.emptyBytes, free > store.sizeBytes / 2 else { return nil }
    // Learners refuse a defragmentation, and so does a member whose disk has no room for the copy.
    guard !member.isLearner, let url: String = member.reachableURLs.first,
      facts.disk.map({ max(0, $0.freeBytes) - Threshold.diskReserve > store.inUseBytes }) ?? true
    else { return nil }
    return Finding(
      .note, .fragmentation, member: member.title,
      "\(sizeText(free)) of its store's \(sizeText(store.sizeBytes)) are empty",
      remedy: Finding.Step(run: etcdctl("defrag", at: [url])))
  }

  private func nearlyFull(_ member: Member, _ bytes: Int64, _ quota: Int64) -> Finding {
    let percent: Int64 = Int64(min(Double(bytes) / Double(quota) * 100, Double(Int32.max)))
    return Finding(
      .warning, .quota, member: member.title,
      "its store uses \(percent) % of the quota of \(sizeText(quota)). At 100 % writes are refused",
      remedy: recovery("remove old revisions"),
      withQuorum("see which keys fill it", run: etcdctl("space")),
      Finding.Step("or raise --quota-backend-bytes on all members"))
  }

  // MARK: The disk

  func disk(of member: Member) -> [Finding] {
    guard let disk = member.facts?.disk else { return [] }
    if member.isWitness { return self.disk(ofWitness: member, disk) }
    var found: [Finding] = []
    // A defragmentation, a received snapshot and a backup each need a copy of the store.
    let copy = member.facts?.store?.inUseBytes ?? 0
    if disk.totalBytes > 0, disk.freeBytes < max(Threshold.freeDisk, copy) {
      let need: String =
        copy > Threshold.freeDisk
        ? "a copy of its store needs \(sizeText(copy))" : "its WAL may need \(sizeText(Threshold.freeDisk))"
      found.append(
        Finding(
          disk.isFull ? .problem : .warning, .disk, member: member.title,
          "\(sizeText(disk.freeBytes)) are free on the disk of \(disk.directory)"
            + (disk.isFull
              ? ". It refuses writes"
              : ", and " + need),
          remedy: Self.clear(disk, of: member)))
    }
    if disk.isSlow {
      let usual = disk.syncMedian.map { ", with a median of \(Self.text($0))" } ?? ""
      found.append(
        Finding(
          .warning, .disk, member: member.title,
          "its slowest fsyncs take \(Self.text(disk.slowestSyncs))\(usual). This delays its own clients, and all clients while it is the leader",
          remedy: handover(from: member),
          Finding.Step("put --wal-dir on a faster disk, or on one that nothing else writes to")))
    }
    return found
  }

  /// The leader reports these, because a new member serves no clients until it has the store.
  func refusedTransfers() -> [Finding] {
    replies.flatMap(\.facts.refusedTransfers).compactMap { refusal in
      guard let member: Member = member(refusal.member) else { return nil }
      return Finding(
        .problem, .disk, member: member.title,
        "cannot catch up, because it has no disk space for the leader's store (\(refusal.reason))",
        remedy: Finding.Step(
          "on the machine of \(member.title), free up disk space or enlarge the volume. The leader retries automatically"
        ))
    }
  }

  static func clear(_ disk: DiskFacts, of member: Member) -> Finding.Step {
    onMachine(
      of: member, "free up disk space",
      run: "df -h \(EtcdctlCall.quoted(disk.directory))")
  }

  /// In milliseconds, or seconds from ten on.
  static func text(_ span: TimeSpan) -> String {
    span.seconds >= 10
      ? "\(Int(span.seconds)) s"
      : span.milliseconds < 10
        ? "\(Double(span.nanoseconds / 100_000) / 10) ms" : "\(Int(span.milliseconds)) ms"
  }
}
