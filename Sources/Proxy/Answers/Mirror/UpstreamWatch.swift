import EtcdBackend
import EtcdBase
import EtcdWatchers
import EtcdWire

/// The watch stream toward a member: gathers its replies into whole revisions.
///
/// Each mirrored range has a watcher. A transaction may change keys of several ranges, so a revision is complete when every watcher
/// has passed it. Only events and progress show how far a watcher is: other replies have the member's newest revision.
struct UpstreamWatch {
  struct Watcher {
    /// Given by the member. Nil until it has created the watcher.
    var id: Int64?
    /// Everything up to here has arrived.
    var complete: Int64
    /// Events above the last revision that was removed, in order.
    var events: [KVEvent] = []
    var removed = 0

    var nextRevision: Int64? { removed < events.count ? events[removed].kv?.modRevision : nil }
  }

  enum Result: Equatable {
    case received
    /// The events that come next are compacted.
    case compacted
    /// The member has cancelled a watcher, or sends what no member sends.
    case failed
  }

  /// No cluster gets here. A member that claims it would make the mirror's numbers overflow.
  static let highestRevision: Int64 = 1 << 62

  let number: UInt64
  private var watchers: [Watcher]
  private(set) var pendingBytes = 0
  /// Set while the next revision waits for previous records that the mirror's watchers need.
  var fetch: (wait: DiskWait, rounds: Int, since: Instant)?
  /// When the last message came, or the stream was opened.
  var heardAt: Instant
  /// When progress was last requested. Nil after the reply.
  var progressRequestedAt: Instant?

  init(number: UInt64, ranges: Int, after revision: Int64, now: Instant) {
    self.number = number
    heardAt = now
    watchers = Array(repeating: Watcher(complete: revision), count: ranges)
  }

  var isCreated: Bool { watchers.allSatisfy { $0.id != nil } }
  /// Everything up to here has arrived, for all ranges.
  var complete: Int64 { watchers.reduce(.max) { min($0, $1.complete) } }
  /// Events wait for watchers that may have nothing to say.
  var hasIncomplete: Bool { watchers.contains { $0.nextRevision != nil } }

  mutating func receive(_ reply: WatchResponse, now: Instant) -> Result {
    heardAt = now
    if reply.compactRevision != 0 { return .compacted }
    if reply.canceled { return .failed }
    if reply.created { return created(reply.watchID) }
    let revision = reply.header?.revision ?? 0
    guard revision < Self.highestRevision else { return .failed }
    guard isCreated || reply.watchID != -1 else { return .failed }
    if reply.events.isEmpty, !reply.fragment {
      progressed(reply.watchID, to: revision)
      return .received
    }
    guard let place = watchers.firstIndex(where: { $0.id == reply.watchID }) else { return .failed }
    return add(reply, to: place)
  }

  private mutating func created(_ id: Int64) -> Result {
    guard let place = watchers.firstIndex(where: { $0.id == nil }) else { return .failed }
    watchers[place].id = id
    return .received
  }

  /// Watch id -1 stands for all watchers.
  private mutating func progressed(_ id: Int64, to revision: Int64) {
    if id == -1 { progressRequestedAt = nil }
    for place in watchers.indices where id == -1 || watchers[place].id == id {
      watchers[place].complete = max(watchers[place].complete, revision)
    }
  }

  private mutating func add(_ reply: WatchResponse, to place: Int) -> Result {
    let complete = watchers[place].complete
    var last = watchers[place].events.last?.kv?.modRevision ?? complete
    for event in reply.events {
      guard let pair = event.kv, pair.modRevision >= last, pair.modRevision > complete,
        pair.modRevision < Self.highestRevision
      else { return .failed }
      last = pair.modRevision
      pendingBytes += pair.key.count + pair.value.count
    }
    watchers[place].events += reply.events
    // The rest of a fragmented reply may have more events of the same revision.
    if !reply.fragment { watchers[place].complete = max(watchers[place].complete, last) }
    return pendingBytes > Limits.Mirror.pendingBytes ? .failed : .received
  }

  /// Removes the events of the next complete revision. Nil if there is none.
  mutating func removeNext() -> ArraySlice<KVEvent>? {
    guard let revision = watchers.compactMap(\.nextRevision).min(), revision <= complete else { return nil }
    var events: ArraySlice<KVEvent> = []
    for place in watchers.indices where watchers[place].nextRevision == revision {
      let some = watchers[place].remove(revision)
      if events.isEmpty { events = some } else { events += some }
    }
    for event in events { pendingBytes -= (event.kv?.key.count ?? 0) + (event.kv?.value.count ?? 0) }
    return events
  }

  /// The events that `removeNext` would return.
  var nextEvents: [KVEvent] {
    guard let next: Int64 = watchers.compactMap(\.nextRevision).min(), next <= complete else { return [] }
    return watchers.flatMap { $0.events[$0.removed...].prefix { $0.kv?.modRevision == next } }
  }

  /// The oldest events of each range.
  func upcomingEvents(_ count: Int) -> [KVEvent] { watchers.flatMap { $0.events[$0.removed...].prefix(count) } }
}

extension UpstreamWatch.Watcher {
  /// Removes the next events, which all have this revision.
  fileprivate mutating func remove(_ revision: Int64) -> ArraySlice<KVEvent> {
    let start = removed
    while nextRevision == revision { removed += 1 }
    let some = events[start..<removed]
    // Under steady load, some events may always be waiting.
    if removed == events.count || removed > max(events.count / 2, Limits.DiskReads.aheadRows) {
      events = removed == events.count ? [] : Array(events[removed...])
      removed = 0
    }
    return some
  }
}
