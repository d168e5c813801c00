import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdMVCC

/// Keeps the events of the cluster and the times of its revisions, in memory and in the journal.
///
/// They are not part of the replicated state: members of Go etcd could not read such entries. Each member records what it sees
/// (`EventRecorder`), and takes over what its peers have recorded.
package final class EventLog {
  package private(set) var list: EventList = EventList()
  package private(set) var dating: RevisionDating
  /// Called after each event that this member records.
  package var onRecord: () -> Void = {}
  private let eventFile: JournalFile<ClusterEvent>
  private let markFile: JournalFile<RevisionClock.Mark>
  private let store: Store
  private let loop: EventLoop

  /// - Parameter wasOrderly: the last run did not crash.
  init(_ journal: Journal, _ store: Store, wasOrderly: Bool, loop: EventLoop) {
    eventFile = JournalFile(journal, "events", isDurable: true)
    markFile = JournalFile(journal, "revisions")
    self.store = store
    self.loop = loop
    dating = RevisionDating(markFile.read(), revision: store.currentRevision, isComplete: wasOrderly)
    for event in eventFile.read() { list.add(event) }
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

  /// The member has applied everything that was acknowledged before this time.
  package func noteCurrent(asOf time: Int64) {
    finishedApplying()
    dating.noteCurrent(asOf: time, now: loop.wallNanoseconds)
  }

  /// Call it when all entries of a turn are applied, or a snapshot is installed.
  func finishedApplying() {
    if store.currentRevision != dating.applied {
      dating.noteApplied(store.currentRevision, at: loop.wallNanoseconds)
    }
    if eventFile.unsavedCount > 0 { saveEvents() }
  }

  func stop() {
    dating.stop(at: loop.wallNanoseconds)
    save()
    // After an orderly stop, the next run trusts that no mark is missing.
    markFile.sync()
  }

  private func saveEvents() { eventFile.save(list.events, now: loop.now) }

  /// Call it about once a second.
  func save() {
    saveEvents()
    for mark in exchange(&dating.unsaved, with: []) { markFile.add(mark) }
    markFile.save(dating.clock.marks, now: loop.now)
  }
}
