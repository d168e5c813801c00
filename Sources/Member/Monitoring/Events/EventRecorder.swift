import EtcdBackend
import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdMVCC
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdV2Tree
import EtcdWire

/// Turns what a member applies and sees into events.
package final class EventRecorder {
  package let events: EventLog
  private let replica: Replica
  private let state: StateMachine
  private let name: String
  private let run: RunMark
  private let loop: EventLoop
  private let log: Log
  /// Entries up to here are no news: an earlier run has applied them, or a new member reads the old log.
  private var knownThrough: UInt64
  /// The event of this start, while its place in the log may still change.
  private var start: ClusterEvent?
  private var isCaughtUp: Bool = false
  private var deletedKeys: UInt64 = 0
  private var alarms: [AlarmMember] = []
  /// As before the last change. A member that has not started has no name.
  private var names: [MemberID: String] = [:]
  private var leader: MemberID?
  private var repairs: Int64 = 0
  private var isNearQuota: Bool = false
  private var nextQuotaEvent: Instant?
  /// The tenants whose loss of history has an event, and when each may get another one.
  private var trimmed: (prefixes: Set<Bytes>, until: Instant)?

  package init(_ journal: Journal, _ replica: Replica, name: String, loop: EventLoop, log: Log) {
    self.replica = replica
    state = replica.stateMachine
    self.name = name
    run = RunMark(journal)
    events = EventLog(journal, state.store, wasOrderly: run.lastRun?.ending == .orderly, loop: loop)
    self.loop = loop
    self.log = log
    knownThrough = state.backend.consistentIndex > 0 ? state.backend.consistentIndex : .max
    readState()
  }

  private func readState() {
    deletedKeys = state.store.counters.deletedKeys
    alarms = state.alarms.active()
    names = Dictionary(state.membership.members.map { ($0.id, $0.name) }) { $1 }
  }

  private func event(_ kind: ClusterEvent.Kind, _ id: String, index: UInt64, _ text: String) -> ClusterEvent {
    var event: ClusterEvent = ClusterEvent(
      kind, id, index: index, time: TimeSpan(nanoseconds: loop.wallNanoseconds), text)
    // A member that applies an entry late gives it too late a time, so the report of another member wins.
    let isCurrent: Bool = isCaughtUp && events.dating.isCurrent(at: event.time.nanoseconds)
    event.rank = !isCurrent ? 0 : replica.node.lead == replica.id.rawValue ? 2 : 1
    return event
  }

  /// An event that only this member can know.
  private func own(_ kind: ClusterEvent.Kind, _ text: String) -> ClusterEvent {
    let id: String = "\(replica.id.hex)-\(loop.wallNanoseconds)"
    let index: UInt64 = max(state.backend.consistentIndex, place(after: events.list.events.last))
    var event: ClusterEvent = event(kind, id, index: index, name + " " + text)
    event.member = ClusterEvent.name(name)
    return event
  }

  /// A damaged event may name any index. Events that follow it must not lie beyond the log.
  private func place(after event: ClusterEvent?) -> UInt64 {
    min(event?.index ?? 0, replica.node.log.lastIndex)
  }

  private func title(_ id: MemberID) -> String { names[id].flatMap { $0.isEmpty ? nil : $0 } ?? id.hex }

  // MARK: This member

  /// - Parameter isForced: `--force-new-cluster` has taken effect.
  package func started(isForced: Bool) {
    let isUsed: Bool = knownThrough != .max
    // `snapshot restore` leaves an event and no mark.
    if let before: String = run.lastRun?.release
      ?? (isUsed && events.list.events.isEmpty ? "Go etcd or an earlier release" : nil),
      before != RunMark.release
    {
      events.record(own(.upgrade, "now runs \(RunMark.release); before, it ran \(before)"))
    }
    if isUsed, isForced {
      events.record(
        own(.restore, "left its cluster and goes on alone, by --force-new-cluster or cluster recover"))
    }
    let ending: RunMark.Ending = run.lastRun?.ending ?? .orderly
    let cause: String =
      switch ending {
      case .orderly: ""
      case .process: " after its process was killed or had failed"
      case .machine: " after its machine went down without a shutdown: a power cut, a crash or a reset"
      }
    let event: ClusterEvent = own(.start, "started" + cause)
    if ending != .orderly { log(.warning, event.text) }
    events.record(event)
    start = event
    run.begin()
    events.save()
  }

  /// The member serves clients.
  package func caughtUp() {
    (isCaughtUp, knownThrough) = (true, 0)
  }

  /// A member that was down learns later what happened meanwhile. Its start comes after that.
  private func placeStart() {
    guard var event: ClusterEvent = start else { return }
    if loop.wallNanoseconds - event.time.nanoseconds > 2 * Limits.Events.exchangeInterval.nanoseconds {
      start = nil
    }
    let index: UInt64 = place(after: events.list.events.last { $0.time < event.time })
    guard index > event.index else { return }
    (event.index, event.rank) = (index, event.rank + 1)
    events.record(event)
    start = start.map { _ in event }
  }

  /// Each start finds the last repair again.
  private func record(_ repair: RepairFacts) {
    var event: ClusterEvent = own(.repair, "repaired itself: " + repair.reason)
    (event.id, event.time) = ("repair-\(replica.id.hex)-\(repair.count)", repair.time)
    let known: [ClusterEvent] = events.list.events
    let isForgotten: Bool = known.count == Limits.Events.kept && known[0].time > event.time
    if !isForgotten, !known.contains(where: { $0.id == event.id }) { events.record(event) }
  }

  /// The member's backups have begun to fail, or work again.
  package func backupsChanged(_ text: String) { events.record(own(.backup, text)) }

  /// This member has made a decision of `--join`.
  package func decided(_ text: String) { events.record(own(.member, text)) }

  /// This member has compacted history that these tenants had not given up. That can happen many times a second, and must not displace
  /// other events.
  package func trimmedHistory(before revision: Int64, of prefixes: [Bytes]) {
    if let until = trimmed?.until, loop.now >= until { trimmed = nil }
    let new = prefixes.filter { trimmed?.prefixes.contains($0) != true }
    let names = (new + prefixes).withoutDuplicates.map { goQuoted($0) }.joined(separator: ", ")
    let loss = "; \(prefixes.count) \(prefixes.count == 1 ? "tenant" : "tenants") lost history: \(names)"
    let event = own(
      .compaction,
      "compacted the store at revision \(revision) to stay within its quota" + (prefixes.isEmpty ? "" : loss))
    log.paced()?(.notice, event.text)
    guard trimmed == nil || !new.isEmpty else { return }
    trimmed = (
      Set(new).union(trimmed?.prefixes ?? []), trimmed?.until ?? loop.now + Limits.Events.quotaInterval
    )
    events.record(event)
  }

  /// Call it about once a second.
  package func tick(now: Instant, repair: RepairFacts?) {
    placeStart()
    if let repair, repair.count != exchange(&repairs, with: repair.count) { record(repair) }
    let wasNear: Bool = exchange(&isNearQuota, with: state.quota.isNearlyFull(sizeBytes: state.sizeBytes))
    if isNearQuota, !wasNear, now >= nextQuotaEvent ?? now, let quota: Int64 = state.quota.limitBytes {
      nextQuotaEvent = now + Limits.Events.quotaInterval
      events.record(own(.quota, "holds \(sizeText(state.sizeBytes)) of its quota of \(sizeText(quota))"))
    }
    events.save()
  }

  package func stopped(isOrderly: Bool) {
    events.stop()
    if isOrderly { run.end() }
  }

  // MARK: Entries

  /// A snapshot of the leader was installed. The peers know what happened meanwhile.
  package func installed() {
    readState()
    events.finishedApplying()
    events.onRecord()
  }

  package func finishedApplying() { events.finishedApplying() }

  /// Call it before the caller gets its result.
  package func applied(_ applied: AppliedEntry) {
    let deleted: UInt64 = state.store.counters.deletedKeys &- deletedKeys
    deletedKeys &+= deleted
    if deleted > Limits.Events.deletedKeys { recordDeletion(of: deleted, applied) }
    switch applied.applied.result {
    case .put, .txn, .deleteRange: return
    case .auth: recordUsers(applied)
    case .alarm: recordAlarms(applied)
    case .v2(.event(let event)) where !event.node.key.hasPrefix("/0/"): recordV2(event, applied)
    case .v2, .nothing: if names.values.contains("") { recordJoins(applied) }
    default: break
    }
    if applied.isFirstOfTerm { recordLeader(applied.entry) }
    if let verdict: CheckedConfigChange = applied.applied.change, verdict.isAccepted {
      recordChange(verdict.change, applied)
    }
  }

  /// Records the event of an entry, and who asked for it. Returns it if it is news.
  @discardableResult
  private func record(
    _ kind: ClusterEvent.Kind, _ text: String, _ applied: AppliedEntry,
    _ fill: (inout ClusterEvent) -> Void = { _ in }
  ) -> ClusterEvent? {
    let index: UInt64 = applied.entry.index
    guard index > knownThrough else { return nil }
    let sender: RequestSender = RequestSender(applied)
    var event: ClusterEvent = event(kind, "\(index)", index: index, text + sender.phrase)
    (event.user, event.address) = (sender.user, sender.address)
    if !sender.address.isEmpty { event.rank = 3 }
    fill(&event)
    return events.record(event) ? event : nil
  }

  private func recordLeader(_ entry: Entry) {
    let id: MemberID = MemberID(replica.node.lead)
    guard id != MemberID.none else { return }
    let before: MemberID? = exchange(&leader, with: id)
    // A member that starts reads the first entry of a leader that may have led for months.
    guard isCaughtUp || id == replica.id else { return }
    let change: String = before.map { $0 == id ? " again" : " in place of " + title($0) } ?? ""
    var event: ClusterEvent = event(
      .leader, "\(entry.term)", index: entry.index, "\(title(id)) became leader\(change), in term \(entry.term)"
    )
    event.member = ClusterEvent.name(title(id))
    events.record(event)
  }

  private func recordDeletion(of count: UInt64, _ applied: AppliedEntry) {
    guard let body: InternalRaftRequest.Body = applied.entry.request?.body else { return }
    let (deletion, what): (ClusterEvent.Deletion, String) = ClusterEvent.Deletion.describe(
      body, keys: Int64(clamping: count), revision: state.store.currentRevision)
    guard let event: ClusterEvent = record(.deletion, what, applied, { $0.deletion = deletion }),
      applied.caller != nil, let arguments: String = event.undeleteArguments
    else { return }
    log(.notice, "\(event.text). To bring them back: etcdctl \(arguments)")
  }

  private func recordUsers(_ applied: AppliedEntry) {
    guard let body: InternalRaftRequest.Body = applied.entry.request?.body else { return }
    let text: String? =
      switch body {
      case .authEnable: "authentication was enabled"
      case .authDisable: "authentication was disabled"
      default: AuthLogLine(body)?.text
      }
    if let text { record(.users, text, applied) }
  }

  /// The tree has keys below `/1`, and users and roles below `/2`.
  private func recordV2(_ event: V2Event, _ applied: AppliedEntry) {
    let isDeletion: Bool = event.action == .delete
    let key: String = event.node.key
    if isDeletion, state.v2.lastRemovedFiles > Limits.Events.deletedKeys, key.hasPrefix("/1/") {
      let directory: String = goQuoted(String(key.dropFirst(2)))
      record(.deletion, "\(state.v2.lastRemovedFiles) v2 keys below \(directory) were deleted", applied)
    } else if key.hasPrefix("/2/"), !event.node.isDirectory, event.action != .get {
      let what: Substring = key.dropFirst(3)
      // The first user comes with this file, which says "false".
      if what == "enabled", event.action == .create { return }
      let text: String =
        what == "enabled"
        ? "authentication of the v2 API was set to \(event.node.value ?? "")"
        : "\(what) of the v2 API was \(isDeletion ? "deleted" : "written")"
      record(.users, text, applied)
    }
  }

  private func recordAlarms(_ applied: AppliedEntry) {
    let before: [AlarmMember] = exchange(&alarms, with: state.alarms.active())
    let raised: AlarmMember? = alarms.first { !before.contains($0) }
    guard let alarm: AlarmMember = raised ?? before.first(where: { !alarms.contains($0) }) else { return }
    let member: String = alarm.memberID == 0 ? "" : title(MemberID(alarm.memberID))
    let text: String =
      "alarm \(alarm.kindName)\(member.isEmpty ? "" : " of " + member) was \(raised == nil ? "cleared" : "raised")"
    record(.alarm, text, applied) { $0.member = ClusterEvent.name(member) }
  }

  private func recordChange(_ change: ConfChange, _ applied: AppliedEntry) {
    let id: MemberID = MemberID(change.nodeID)
    let member: MemberRecord? = state.membership[id]
    let urls: String = member?.peerURLs.joined(separator: ",") ?? ""
    let role: String = member?.isWitness == true ? "witness" : member?.isLearner == true ? "learner" : "member"
    let text: String =
      switch change.type {
      case .removeNode: "member \(title(id)) was removed"
      case .updateNode: "member \(title(id)) has the new peer URLs \(urls)"
      case _ where names[id] != nil: "learner \(title(id)) was promoted"
      default: "\(role) \(id.hex) was added at \(urls)"
      }
    record(.member, text, applied) { $0.member = ClusterEvent.name(title(id)) }
    readState()
  }

  /// A new member tells its name when it has started. If another one had that name, it is a replacement.
  private func recordJoins(_ applied: AppliedEntry) {
    for member in state.membership.members where names[member.id] == "" && !member.name.isEmpty {
      let name: String = ClusterEvent.name(member.name)
      let isReplacement: Bool =
        names.values.contains(member.name)
        || events.list.events.contains {
          $0.kind == .member && $0.member == name && $0.index < applied.entry.index
        }
      let text: String =
        isReplacement
        ? "was replaced: its new ID is \(member.id.hex)" : "has joined, with the ID \(member.id.hex)"
      record(.member, "member \(member.name) \(text)", applied) { $0.member = name }
      names[member.id] = member.name
    }
  }
}
