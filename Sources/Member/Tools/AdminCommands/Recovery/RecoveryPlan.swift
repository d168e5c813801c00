import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdJoin

/// What `cluster recover` and `cluster restore` find out and show before they switch. It writes to the standard error, because programs
/// parse the standard output.
struct RecoveryPlan {
  private let session: RecoverySession
  private(set) var backups: [RecoverySource] = []
  private(set) var copies: [RecoverySource] = []
  private var freeBytes: [String: Int64] = [:]
  private var roll: RollCall { session.roll }

  /// Surveys the sources. One that cannot be read causes only a warning, because it may be part of the disaster.
  init(_ session: RecoverySession) {
    self.session = session
    do { backups = try listBackups() } catch {
      Output.errorLine("Warning: the backups cannot be listed, and may be more recent: \(error.text)")
    }
    for process in roll.all where session.takesOrders(process) {
      guard let reply = try? session.client.send(RecoveryOrder(.surveyCopies, for: process)) else {
        Output.errorLine(
          "Warning: \(process.name) has not reported its disk space and the data that it has set aside.")
        continue
      }
      freeBytes[process.name] = reply.freeBytes
      for var copy in reply.sources {
        copy.member = process.name
        copies.append(copy)
      }
    }
  }

  private func listBackups() throws(Failure) -> [RecoverySource] {
    try session.client.send(RecoveryOrder(.surveyBackups, for: roll.own)).sources
  }

  /// The folder that reaches furthest in each timeline, and the copies.
  private var sources: [RecoverySource] {
    Dictionary(grouping: backups, by: \.history).values
      .compactMap { $0.max { ($0.lastIndex, $0.time) < ($1.lastIndex, $1.time) } }.sorted { $0.time < $1.time }
      + copies
  }

  var highestRevision: Int64 { max(roll.highestRevision, (backups + copies).map(\.revision).max() ?? 0) }

  /// The histories of this cluster. Of empty members, only their copies and backups tell.
  private var ownHistories: [String] {
    [
      roll.survivors.compactMap(\.cluster?.history), copies.compactMap(\.history),
      backups.compactMap(\.history),
    ]
    .first { !$0.isEmpty } ?? []
  }

  func bestSource(aheadOf survivor: Presence) -> RecoverySource? {
    func rank(_ source: RecoverySource) -> (Int64, UInt64, Int) {
      (
        source.history == survivor.cluster?.history ? 0 : source.revision, source.lastIndex,
        source.copy == nil ? 1 : 0
      )
    }
    return sources.filter { $0.isAhead(of: survivor) }.max { rank($0) < rank($1) }
  }

  /// The command that shows the plan for a restore from this source.
  func command(restoring source: RecoverySource) throws(Failure) -> String {
    let holder = roll.others.first { source.copy != nil && $0.name == source.member }
    let flag = source.copy.map { "--set-aside=" + $0 } ?? "--history=" + (source.history ?? "unknown")
    return try session.command(["restore", flag], at: holder?.clientURLs, confirms: false)
  }

  // MARK: Checks

  /// Watches the backups of the unreachable members until they advance, or have been unchanged for longer than those of a running member.
  func refuseIfOthersAreAlive() throws(Failure) {
    let before = backups.filter(isOfUnreachableMember)
    guard roll.quorum == nil, !session.invocation.flags.bool("force"), let age = before.map(\.age).min(),
      age < Limits.Join.backupSilence
    else { return }
    let loop = session.invocation.loop
    let patience = Limits.Join.backupSilence - max(age, .zero)
    let deadline = loop.clock + patience
    Output.errorLine(
      "Waiting up to \(Int(patience.seconds) + 1)s to see whether the unreachable members still write backups (--force skips this)."
    )
    while loop.clock < deadline {
      loop.pause(Limits.Join.idleInterval * 2)
      let advanced = try listBackups().filter(isOfUnreachableMember).filter { now in
        !before.contains { $0.member == now.member && $0.time >= now.time }
      }
      guard let revision = advanced.map(\.revision).max() else { continue }
      throw Failure(
        .error,
        "unreachable members are alive: the backups of \(ClusterFacts.list(advanced.map(\.member).withoutDuplicates)) still advance, and have "
          + "reached revision \(revision). Repair the network, or stop those members. To give up their writes anyway, add --force"
      )
    }
  }

  private func isOfUnreachableMember(_ source: RecoverySource) -> Bool {
    guard !roll.survivors.isEmpty else {
      return roll.all.contains { $0.knownCluster == source.cluster }
        && !roll.all.contains { $0.name == source.member }
    }
    return ownHistories.contains { isSameSystem($0, source.history ?? "") }
      && !roll.survivors.contains { $0.name == source.member }
  }

  /// Why survivors could not set their data aside and receive a store of this size.
  func obstacles(to members: [Presence], storeBytes: Int64) -> [String] {
    members.compactMap { member in
      if copies.count(where: { $0.member == member.name }) >= Limits.Join.copiesSetAside {
        return
          "\(member.name) cannot set more data aside. Delete one of its copies with `etcdctl cluster set-aside`"
      }
      guard let free = freeBytes[member.name],
        free < Limits.Join.restoreReserveBytes || free - Limits.Join.restoreReserveBytes < storeBytes
      else { return nil }
      return
        "\(member.name) has too little disk space for the new data beside its own: \(sizeText(free)) are free"
    }
  }

  func requireSpace(toRecover member: Presence) throws(Failure) {
    guard let free = freeBytes[member.name], free < Limits.Store.diskReserveBytes else { return }
    throw Failure(
      .error, "\(member.name) has too little disk space to accept writes: \(sizeText(free)) are free")
  }

  // MARK: Showing

  func showSources() {
    let state =
      roll.survivors.isEmpty
      ? "no data" : "history \(ClusterFacts.list(roll.histories)), " + (roll.quorum ?? "no quorum")
    Output.errorLine("Cluster:  \(ClusterFacts.list(roll.all.map(\.name))); \(state)")
    for source in sources {
      Output.errorLine("Found:    \(source.title), history \(source.history ?? "unknown")")
    }
  }

  func show(recovering member: Presence) {
    let state = member.revision.map { "revision \($0)" } ?? "log index \(member.endOfLog.index)"
    Output.errorLine("Result:   the data of \(member.name) at \(state)\(Self.count(member.keys))")
    Output.errorLine("Revision: \(jump(from: member.revision))")
    Output.errorLine("Given up: all writes that have not reached \(member.name)")
    if let source = bestSource(aheadOf: member) { warn("there is more recent data in \(source.title)") }
    if member.isStoreDamaged { warn("the store of \(member.name) has damaged values") }
    for obstacle in obstacles(to: roll.survivors.filter { $0 != member }, storeBytes: 0) { warn(obstacle) }
    showMembers(around: member, isRestore: false)
    warnOfRisks(from: member.revision, isRestore: false)
  }

  func show(restoring report: RestoreReport, from title: String, copy: String?) {
    Output.errorLine(
      "Result:   revision \(report.revision) of history \(report.history ?? "unknown")\(Self.count(report.keys))"
        + ", \(report.v2Keys) v2 \(report.v2Keys == 1 ? "key" : "keys")"
        + (report.lastChange.map { ", last changed at \($0)" } ?? ""))
    let quota = report.quotaBytes.map { " of a quota of \(sizeText($0))" } ?? ""
    Output.errorLine("Size:     \(sizeText(report.storeBytes))\(quota)")
    Output.errorLine("Alarms:   \(report.alarms.isEmpty ? "none" : ClusterFacts.list(report.alarms))")
    if report.firstRevision > report.revision {
      Output.errorLine(
        "Revision: jumps from \(report.revision) to \(session.isConfirmed ? "" : "about ")\(report.firstRevision), which cannot be undone"
      )
    }
    for member in roll.survivors {
      Output.errorLine(
        "Given up: the data of \(member.name)\(member.revision.map { " at revision \($0)" } ?? "")\(Self.count(member.keys))"
      )
    }
    showMembers(around: roll.own, isRestore: true)
    warnOfAlarms(report)
    warnOfRisks(from: report.revision, isRestore: true)
    if let source = copyAhead(of: copy) {
      warn(
        "\(source.title) reaches further. To restore that one, run `\((try? command(restoring: source)) ?? "")`"
      )
    }
    guard let history = report.history else {
      return warn("nothing shows which cluster the data in \(title) belongs to")
    }
    if !ownHistories.isEmpty, !ownHistories.contains(where: { isSameSystem($0, history) }) {
      return warn("the data in \(title) belongs to another cluster")
    }
    let related = sources.filter { isSameSystem($0.history ?? "", history) }
    if roll.quorum == nil, let best = roll.best, best.revision ?? 0 > report.revision,
      bestSource(aheadOf: best) == nil
    {
      warn("\(best.name) has more recent data. To continue with that, use `etcdctl cluster recover`")
    } else if let best = related.max(by: { $0.revision < $1.revision }), best.revision > report.revision {
      warn("there is more recent data in \(best.title)")
    }
  }

  private func jump(from revision: Int64?) -> String {
    guard let bump = try? session.invocation.revisionBump() else {
      let first = roll.firstRevision(
        above: highestRevision, wallNanoseconds: session.invocation.loop.wallNanoseconds)
      return "jumps to about \(first), which cannot be undone"
    }
    return bump == 0 ? "continues without a jump" : "jumps by \(bump), which cannot be undone"
  }

  private func showMembers(around first: Presence, isRestore: Bool) {
    let later = first.answer == nil ? [] : roll.all.filter { $0 != first && $0.answer != nil }.map(\.name)
    let size =
      (roll.survivors.compactMap(\.size).max() ?? first.size).map { "; the cluster size is \($0.voters)" } ?? ""
    Output.errorLine(
      "Members:  \(first.name)\(later.isEmpty ? " alone" : ", joined by \(ClusterFacts.list(later))")\(size)")
    for seat in roll.dropped where seat.id != first.id {
      warn(
        "the \(seat.isWitness ? "witness" : "standby") \(seat.title) is not part of the new cluster, and must be added again. "
          + "`etcdctl doctor` shows how")
    }
  }

  private func warnOfAlarms(_ report: RestoreReport) {
    if report.storeBytes >= report.quotaBytes ?? .max {
      warn(
        "the data may exceed the quota, so that the cluster refuses writes until you compact it or raise the quota"
      )
    } else if report.alarms.contains("NOSPACE") {
      warn(
        "the cluster refuses writes until the NOSPACE alarm ends, which it does by itself once the data is well below the quota"
      )
    }
    if report.alarms.contains("CORRUPT") {
      warn(
        "the data may be wrong, and the cluster refuses requests until you end the CORRUPT alarm with `etcdctl alarm disarm`"
      )
    }
  }

  /// The copy of the same history whose log reaches furthest, unless that is the given one of this process.
  private func copyAhead(of name: String?) -> RecoverySource? {
    guard let own = copies.first(where: { $0.member == roll.own.name && $0.copy == name }) else { return nil }
    return copies.filter {
      $0.history == own.history && ($0.lastTerm, $0.lastIndex) > (own.lastTerm, own.lastIndex)
    }
    .max { ($0.lastTerm, $0.lastIndex) < ($1.lastTerm, $1.lastIndex) }
  }

  private func warnOfRisks(from revision: Int64?, isRestore: Bool) {
    let missing = (roll.unstoppable(isRestore: isRestore) + roll.fence.unidentified).withoutDuplicates
    if !missing.isEmpty {
      warn(
        "members that cannot be reached (\(ClusterFacts.list(missing))) may be alive and accept writes. Make sure that they are stopped"
      )
    }
    if let bump = try? session.invocation.revisionBump(), let revision,
      bump < highestRevision - max(0, revision)
    {
      warn("--bump-revision \(bump) stays below revision \(highestRevision), so watchers may miss changes")
    }
  }

  private func warn(_ text: String) { Output.errorLine("Warning: \(text).") }

  private static func count(_ keys: Int64?) -> String {
    keys.map { $0 == 1 ? ", 1 key" : ", \($0) keys" } ?? ""
  }
}

extension RecoverySource {
  fileprivate var title: String {
    copy.map { "the copy \($0) of \(member) (log index \(lastIndex))" }
      ?? "the backups (revision \(revision) at \(time))"
  }
}
