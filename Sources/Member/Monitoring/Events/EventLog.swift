import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdStateMachine

/// Keeps the events of the cluster and the times of its revisions, in memory and in the journal.
///
/// They are not part of the replicated state: members of Go etcd could not read such entries. Each member records what it sees
/// (`EventRecorder`), and takes over what its peers have recorded.
package final class EventLog {
  package private(set) var list: EventList = EventList()
  package private(set) var clock: RevisionClock = RevisionClock()
  /// Called after each event that this member records.
  package var onRecord: () -> Void = {}
  private let eventFile: JournalFile<ClusterEvent>
  private let markFile: JournalFile<RevisionClock.Mark>
  private let store: Store
  private let loop: EventLoop
  private var recent: RecentRevisions = RecentRevisions(since: .max)
  /// The newest revision that `clock` has seen. Nil while the member catches up.
  private var revision: Int64?
  /// The revision before the member began to catch up.
  private var lastRevision: Int64
  /// The last `tick`, and the last time at which the member had no leader or stood still.
  private var lastTick: Instant
  private var lastAbsence: Instant

  package init(_ journal: Journal, _ store: Store, loop: EventLoop) {
    eventFile = JournalFile(journal, "events", isDurable: true)
    markFile = JournalFile(journal, "revisions")
    self.store = store
    self.loop = loop
    lastRevision = store.currentRevision
    (lastTick, lastAbsence) = (loop.now, loop.now)
    for event in eventFile.read() { list.add(event) }
    for mark in markFile.read() { clock.add(mark) }
  }

  /// False if the event is known.
  @discardableResult
  func record(_ event: ClusterEvent) -> Bool {
    guard add(event) else { return false }
    onRecord()
    return true
  }

  /// Takes over the events of a peer.
  package func adopt(_ events: [ClusterEvent]) {
    for event in events.suffix(Limits.Events.kept) where event.isSound { add(event) }
    saveEvents()
  }

  @discardableResult
  private func add(_ event: ClusterEvent) -> Bool {
    guard list.add(event) else { return false }
    eventFile.add(event)
    return true
  }

  package func revision(at second: Int64) -> (revision: Int64, second: Int64)? {
    clock.revision(at: min(second, loop.wallSeconds), current: revision)
  }

  /// The same to a fraction of a second. Nil unless the time is recent.
  package func revision(atNanoseconds time: Int64) -> Int64? {
    revision.flatMap { recent.revision(at: time, current: $0) }
  }

  /// The member has caught up, after its start or by a snapshot. From now on it sees each revision when it is written.
  func caughtUp() {
    let isGap: Bool = store.currentRevision != revision ?? lastRevision
    (revision, lastTick) = (store.currentRevision, loop.now)
    note(store.currentRevision + 1, at: loop.wallNanoseconds, followsGap: isGap)
    recent = RecentRevisions(since: loop.wallNanoseconds)
  }

  /// Call it about once a second, once the member has caught up.
  func tick(hasLeader: Bool) {
    if !hasLeader || hasStoodStill { fallBehind() }
    lastTick = loop.now
    if revision == nil, loop.now - lastAbsence >= Limits.Events.catchUpTime { caughtUp() }
  }

  private var hasStoodStill: Bool { loop.now - lastTick > Limits.Events.standstill }

  /// The others may write meanwhile. This member must not date those revisions when it hears of them.
  private func fallBehind() {
    lastAbsence = loop.now
    if let seen: Int64 = revision.take() { lastRevision = seen }
  }

  /// Call it when all entries of a turn are applied.
  func finishedApplying() {
    if hasStoodStill { fallBehind() }
    if let seen: Int64 = revision, store.currentRevision > seen {
      revision = store.currentRevision
      let time: Int64 = loop.wallNanoseconds
      note(seen + 1, at: time, followsGap: false)
      recent.note(seen + 1, at: time)
    }
    if eventFile.unsavedCount > 0 { saveEvents() }
  }

  private func note(_ next: Int64, at time: Int64, followsGap: Bool) {
    if let mark: RevisionClock.Mark = clock.note(next, at: time / 1_000_000_000, followsGap: followsGap) {
      markFile.add(mark)
    }
  }

  private func saveEvents() { eventFile.save(list.events, now: loop.now) }

  /// Call it about once a second, and at the end.
  func save() {
    saveEvents()
    markFile.save(clock.marks, now: loop.now)
  }
}
