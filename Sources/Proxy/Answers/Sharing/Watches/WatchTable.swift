import EtcdBase

/// Decides which watchers share a watch at a member, and which events each receives. It does no I/O.
///
/// A *group* is one watch at a member. It delivers every event of its range from revision `next` on, in order. A *watcher* may join
/// any group whose `next` is not beyond its own, and skips the events that it has received before. A watcher whose client does not
/// read leaves its group, and later joins another one where it stood.
package struct WatchTable {
  struct Range: Hashable {
    var keys: KeyRange
    /// The watch ends when the member knows no leader. Such watches have a stream of their own.
    var requiresLeader: Bool
    /// The mirror must not serve it: the cluster has compacted its start, or its client needs one source for all its watchers.
    var needsMember = false
    /// Its events have the previous pairs, so that it serves all watchers. A member ends such a watch if a pair is compacted.
    var hasPreviousPairs: Bool = true
  }
  package typealias WatcherID = Int
  typealias GroupID = Int64

  enum Effect: Equatable {
    /// Create a watch at a member, from revision `start` on; 0 means from now on.
    case open(GroupID, start: Int64)
    case close(GroupID)
    /// Confirm a watcher. The store is at `revision`.
    case created(WatcherID, revision: Int64)
    /// Refuse a watcher that was not confirmed. The table has removed it.
    case refused(WatcherID)
    /// End a watcher that was confirmed. The table has removed it.
    case ended(WatcherID)
    /// Pass the events on, from index `first`.
    case deliver(WatcherID, first: Int)
    case progress(WatcherID)
  }

  private struct Watcher {
    var range: Range
    /// It needs no revision below this one; 0 until its group knows the current one. In a group, `position` can be further.
    var next: Int64
    var group: GroupID?
    var wasCreated = false
    var wantsProgress: Bool
    var needsPreviousPairs: Bool
  }
  private struct Group {
    var range: Range
    /// The lowest revision not delivered yet; 0 until the member tells the current one.
    var next: Int64
    var isCreated = false
    /// The group has delivered everything up to now, so a watcher that starts now may join.
    var isCurrent: Bool
    /// The member's revision when it created the watch.
    var createdAt: Int64 = 0
    /// The highest revision that the member has named for this watch.
    var shown: Int64 = 0
    var watchers: Set<WatcherID> = []
  }

  private var watchers: [WatcherID: Watcher] = [:]
  private var groups: [GroupID: Group] = [:]
  /// Oldest first.
  private var byRange: [Range: [GroupID]] = [:]
  private var lastWatcher = 0
  private var lastGroup: GroupID = 0

  var watcherCount: Int { watchers.count }
  var groupCount: Int { groups.count }
  func wasCreated(_ id: WatcherID) -> Bool { watchers[id]?.wasCreated ?? false }
  func range(of group: GroupID) -> Range? { groups[group]?.range }

  /// A watcher from `start` on would join a group that exists. Then no member judges its client's rights.
  func isJoin(_ range: Range, start: Int64) -> Bool { group(for: range, start) != nil }

  private func group(for range: Range, _ start: Int64) -> GroupID? {
    byRange[range]?.first { id in
      guard let group = groups[id] else { return false }
      return start == 0 ? group.isCurrent : start > 0 && group.next > 0 && group.next <= start
    }
  }

  /// Oldest first.
  func watchers(requiresLeader: Bool) -> [WatcherID] {
    watchers.filter { $0.value.range.requiresLeader == requiresLeader }.keys.sorted()
  }

  // MARK: Watchers

  mutating func add(_ range: Range, start: Int64, wantsProgress: Bool, needsPreviousPairs: Bool = true) -> (
    WatcherID, [Effect]
  ) {
    lastWatcher += 1
    watchers[lastWatcher] = Watcher(
      range: range, next: start, wantsProgress: wantsProgress, needsPreviousPairs: needsPreviousPairs)
    return (lastWatcher, place(lastWatcher))
  }

  private mutating func place(_ id: WatcherID) -> [Effect] {
    guard let watcher = watchers[id] else { return [] }
    if let joined = group(for: watcher.range, watcher.next) {
      watchers[id]?.group = joined
      groups[joined]?.watchers.insert(id)
      return groups[joined]?.isCreated == true ? announce(id) : []
    }
    return open(watcher.range, from: watcher.next, for: [id])
  }

  private mutating func open(_ range: Range, from start: Int64, for members: Set<WatcherID>) -> [Effect] {
    lastGroup += 1
    groups[lastGroup] = Group(range: range, next: start, isCurrent: start == 0, watchers: members)
    byRange[range, default: []].append(lastGroup)
    for id in members { watchers[id]?.group = lastGroup }
    return [.open(lastGroup, start: start)]
  }

  private mutating func announce(_ id: WatcherID) -> [Effect] {
    guard let watcher = watchers[id], let id2 = watcher.group, let group = groups[id2] else { return [] }
    // A group replays older events after a failover. A watcher that starts now gets only those after the revision that it is told.
    if watcher.next == 0 { watchers[id]?.next = max(group.next, group.shown &+ 1) }
    if watcher.wasCreated { return [] }
    watchers[id]?.wasCreated = true
    return [.created(id, revision: group.shown)]
  }

  mutating func remove(_ id: WatcherID) -> [Effect] {
    let effects = leave(id)
    watchers[id] = nil
    return effects
  }

  private mutating func leave(_ id: WatcherID) -> [Effect] {
    guard let group = watchers[id]?.group else { return [] }
    detach(id)
    groups[group]?.watchers.remove(id)
    return groups[group]?.watchers.isEmpty == true ? drop(group) : []
  }

  /// The watcher keeps the position that its group has reached.
  private mutating func detach(_ id: WatcherID) {
    let next: Int64 = position(of: id) &+ 1
    if watchers[id]?.next != 0 { watchers[id]?.next = next }
    watchers[id]?.group = nil
  }

  private mutating func drop(_ id: GroupID) -> [Effect] {
    guard let group = groups.removeValue(forKey: id) else { return [] }
    byRange[group.range]?.removeAll { $0 == id }
    if byRange[group.range]?.isEmpty == true { byRange[group.range] = nil }
    return [.close(id)]
  }

  /// The client does not read: the watcher stops where it stands.
  mutating func pause(_ id: WatcherID) -> [Effect] {
    guard watchers[id]?.wasCreated == true else { return [] }
    return leave(id)
  }

  /// The client reads again.
  mutating func resume(_ id: WatcherID) -> [Effect] {
    guard let watcher = watchers[id], watcher.group == nil else { return [] }
    return place(id)
  }

  /// The watcher goes on at a member, where it stands, and never returns to the mirror.
  mutating func moveToMember(_ id: WatcherID) -> [Effect] {
    watchers[id]?.range.needsMember = true
    return leave(id) + place(id)
  }

  /// The group that delivers a watcher's events now. Nil while the watcher is paused, or its group is being created.
  func activeGroup(of id: WatcherID) -> GroupID? {
    watchers[id]?.group.flatMap { groups[$0]?.isCreated == true ? $0 : nil }
  }

  /// The revision before the first one that the watcher still needs.
  func position(of id: WatcherID) -> Int64 {
    guard let watcher = watchers[id] else { return -1 }
    return max(watcher.next, watcher.group.flatMap { groups[$0]?.next } ?? .min) &- 1
  }

  // MARK: Events of members

  /// The member created the watch. Its store was at `revision`.
  mutating func created(_ id: GroupID, at revision: Int64) -> [Effect] {
    guard let group = groups[id] else { return [] }
    groups[id]?.isCreated = true
    groups[id]?.createdAt = revision
    groups[id]?.shown = max(group.shown, revision)
    if group.next == 0 { groups[id]?.next = revision &+ 1 }
    if group.next > revision { groups[id]?.isCurrent = true }
    let announced: [Effect] = group.watchers.sorted().flatMap { announce($0) }
    guard revision > 0, group.next > 0, group.next - 1 > revision else { return announced }
    // A watch of a future revision would withhold events from watchers that join it, and progress from its whole stream. So it starts
    // again from now, and its watchers skip what is too early for them.
    return announced + drop(id) + open(group.range, from: revision + 1, for: group.watchers)
  }

  /// The member refused the watch or ended it, and its watchers end with it. After a compaction at `revision` those that need no older
  /// event go on in another group.
  mutating func ended(_ id: GroupID, compacted revision: Int64) -> [Effect] {
    guard let group = groups[id] else { return [] }
    for watcher in group.watchers { detach(watcher) }
    _ = drop(id)
    var effects: [Effect] = []
    for id in group.watchers.sorted() {
      guard let watcher = watchers[id] else { continue }
      if revision > 0, watcher.next >= revision {
        effects += place(id)
      } else if revision > 1, watcher.next == revision - 1, watcher.range.hasPreviousPairs,
        !watcher.needsPreviousPairs
      {
        // Perhaps only the previous pair of its next event is gone.
        watchers[id]?.range.hasPreviousPairs = false
        effects += place(id)
      } else {
        effects.append(watcher.wasCreated ? .ended(id) : .refused(id))
        watchers[id] = nil
      }
    }
    return effects
  }

  /// The member sent events of these revisions, in rising order.
  mutating func events(_ id: GroupID, at revisions: [Int64]) -> [Effect] {
    guard let group = groups[id], let last = revisions.last else { return [] }
    groups[id]?.next = last + 1
    groups[id]?.shown = max(group.shown, last)
    if last > group.createdAt { groups[id]?.isCurrent = true }
    var effects: [Effect] = []
    for watcher in group.watchers.sorted() {
      guard let next = watchers[watcher]?.next, next <= last else { continue }
      watchers[watcher]?.next = last + 1
      effects.append(.deliver(watcher, first: revisions.firstIndex { $0 >= next } ?? 0))
    }
    return effects + merge(id)
  }

  /// The member has sent a progress notification for this watch.
  mutating func progressed(_ id: GroupID, to revision: Int64) -> [Effect] {
    let wanting = groups[id]?.watchers.sorted().filter {
      watchers[$0]?.wantsProgress == true && position(of: $0) <= revision
    }
    advance(id, to: revision)
    groups[id]?.isCurrent = true
    return (wanting ?? []).map { .progress($0) } + merge(id)
  }

  /// Every event up to `revision` has been delivered, so a compaction up to there no longer ends the watchers.
  ///
  /// This never merges the group, so its watchers still get their events if the member has reported progress too early.
  mutating func advance(_ id: GroupID, to revision: Int64) {
    guard let group = groups[id], group.isCreated else { return }
    groups[id]?.next = max(group.next, revision &+ 1)
    groups[id]?.shown = max(group.shown, revision)
  }

  func wasCreated(_ id: GroupID, before revision: Int64) -> Bool {
    groups[id].map { $0.createdAt < revision } ?? false
  }

  /// Merges a group that has caught up into an older one of its range.
  private mutating func merge(_ id: GroupID) -> [Effect] {
    guard let group = groups[id], group.isCurrent,
      let older = byRange[group.range]?.first(where: { $0 != id && groups[$0]?.isCurrent == true }),
      let into = groups[older], into.isCreated, into.next <= group.next, older < id
    else { return [] }
    for watcher in group.watchers {
      detach(watcher)
      watchers[watcher]?.group = older
    }
    groups[older]?.watchers.formUnion(group.watchers)
    return drop(id)
  }

  /// Creates the group's watch elsewhere, where it stands.
  mutating func move(_ id: GroupID) -> [Effect] {
    guard let group = groups[id] else { return [] }
    groups[id]?.isCreated = false
    return [.open(id, start: group.next)]
  }

  /// Opens the chosen groups again at their present revision. Each gets a new number, so late replies about the old one do no harm.
  /// A group that was never confirmed stays: a member may still have to judge its client's rights.
  mutating func reopen(where isChosen: (GroupID, Range, Int64) -> Bool) -> [Effect] {
    groups.sorted { $0.key < $1.key }.flatMap { id, group -> [Effect] in
      guard group.watchers.contains(where: wasCreated), isChosen(id, group.range, group.next) else { return [] }
      return drop(id) + open(group.range, from: group.next, for: group.watchers)
    }
  }

  /// The stream of these watches broke. The next one creates them again where they stood.
  ///
  /// - Parameter isMirrored: such groups were not on that stream, so nobody would confirm them again.
  mutating func lost(requiresLeader: Bool, except isMirrored: (GroupID) -> Bool = { _ in false }) {
    for id in Array(groups.keys) where groups[id]?.range.requiresLeader == requiresLeader && !isMirrored(id) {
      groups[id]?.isCreated = false
    }
  }

  /// The watches of a new stream, and where each starts.
  func openings(requiresLeader: Bool) -> [(group: GroupID, start: Int64)] {
    groups.filter { $0.value.range.requiresLeader == requiresLeader }.map { ($0.key, $0.value.next) }
      .sorted { $0.0 < $1.0 }
  }
}
