import EtcdBase

/// Decides which watchers share a watch at a member, and which events each receives. It does no I/O.
///
/// A *group* is one watch at a member. It delivers every event of its range from revision `next` on, in order. A *watcher* may join
/// any group whose `next` is not beyond its own, and skips the events that it has received before. A watcher whose client does not
/// read leaves its group, and later joins another one where it stood.
///
/// A group's `next` is its only position. Events and every proof of progress advance it, and the group resumes from it wherever it moves.
package struct WatchTable {
  /// Where a watch may be served, from the most shared place to the least.
  enum Source: Hashable, Comparable {
    case any
    /// Not by the mirror: the cluster has compacted its start, or its client needs one source for all its watchers.
    case member
    /// On a stream that only this client uses, so that its failure concerns nobody else.
    case own(ClientID)
  }

  struct Range: Hashable {
    var keys: KeyRange
    /// The watch ends when the member knows no leader. Such watches have a stream of their own.
    var requiresLeader: Bool
    var source: Source = .any
    /// What the member sends. By default, that is enough for every watcher.
    var selection: SharedEvents.Selection = .previousPair
  }
  /// Identifies a client's stream. The proxy's own watchers have 0.
  typealias ClientID = Int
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
    /// What its client has requested.
    var selection: SharedEvents.Selection
    /// If it starts now, it gets no event up to this revision.
    var now: Int64
    let startsNow: Bool
  }
  private struct Group {
    var range: Range
    /// The lowest revision not delivered yet; 0 until the member tells the current one.
    var next: Int64
    var isCreated = false
    /// The group has delivered everything up to now, so a watcher that starts now may join.
    var isCurrent: Bool
    /// The same, but since the watch was last created.
    var hasCaughtUp: Bool = false
    /// The watch is requested without a start revision, in the hope that the member is still at the revision before `next`.
    var startsNow: Bool = false
    /// It was requested from the revision after the member's own.
    var awaitsStart: Bool = false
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
  func watchers(of ids: some Sequence<GroupID>) -> [WatcherID] {
    ids.flatMap { groups[$0]?.watchers ?? [] }.sorted()
  }
  func range(ofWatcher id: WatcherID) -> Range? { watchers[id]?.range }
  func isPaused(_ id: WatcherID) -> Bool { watchers[id]?.group == nil }
  func hasCaughtUp(_ id: GroupID) -> Bool { groups[id]?.hasCaughtUp ?? false }
  /// Where the group's watch starts if it is created now.
  func start(of id: GroupID) -> Int64 { groups[id]?.next ?? 0 }
  func startsNow(_ id: GroupID) -> Bool { groups[id]?.startsNow ?? false }
  func isCreated(_ id: GroupID) -> Bool { groups[id]?.isCreated ?? false }

  // MARK: Watchers

  /// - Parameter now: a watcher without a start gets only events after this revision, even if its group lags behind.
  mutating func add(
    _ range: Range, start: Int64, now: Int64 = 0, wantsProgress: Bool,
    selection: SharedEvents.Selection = .previousPair
  ) -> (WatcherID, [Effect]) {
    lastWatcher += 1
    watchers[lastWatcher] = Watcher(
      range: range, next: start, wantsProgress: wantsProgress, selection: selection, now: now,
      startsNow: start == 0)
    return (lastWatcher, place(lastWatcher))
  }

  private mutating func place(_ id: WatcherID) -> [Effect] {
    guard var watcher = watchers[id] else { return [] }
    if case .own = watcher.range.source {
      // Nothing that the client has not requested may make its own stream fail.
      watcher.range.selection = watcher.selection
      watchers[id] = watcher
    }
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
    let revision: Int64 = max(group.shown, watcher.now)
    if watcher.next == 0 { watchers[id]?.next = max(group.next, revision &+ 1) }
    if watcher.wasCreated { return [] }
    watchers[id]?.wasCreated = true
    return [.created(id, revision: revision)]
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

  /// The client cannot be told yet that the watcher is created. It is created and confirmed again when it resumes.
  mutating func withdraw(_ id: WatcherID) -> [Effect] {
    let effects: [Effect] = leave(id)
    watchers[id]?.wasCreated = false
    if watchers[id]?.startsNow == true { watchers[id]?.next = 0 }
    return effects
  }

  /// The client reads again.
  mutating func resume(_ id: WatcherID) -> [Effect] {
    guard let watcher = watchers[id], watcher.group == nil else { return [] }
    return place(id)
  }

  /// The watcher continues at another source, where it stands.
  mutating func move(_ id: WatcherID, to source: Source) -> [Effect] {
    guard let watcher = watchers[id], watcher.range.source != source else { return [] }
    watchers[id]?.range.source = source
    return watcher.group == nil ? [] : leave(id) + place(id)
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

  /// The member created the watch. Its store was at `revision`, which is 0 if the member has not told it.
  mutating func created(_ id: GroupID, at revision: Int64) -> [Effect] {
    guard let group = groups[id] else { return [] }
    if group.startsNow, revision == 0 || revision >= group.next { return replace(id, from: group.next) }
    groups[id]?.isCreated = true
    groups[id]?.createdAt = revision
    groups[id]?.shown = max(group.shown, revision)
    groups[id]?.startsNow = false
    groups[id]?.awaitsStart = group.next > revision && !group.startsNow
    if group.next == 0 { groups[id]?.next = revision &+ 1 }
    if group.next == 0 || revision > 0 && group.next > revision { caughtUp(id) }
    let announced: [Effect] = group.watchers.sorted().flatMap { announce($0) }
    guard revision > 0, group.next > 0, group.next - 1 > revision else { return announced }
    // A watch of a future revision would withhold events from watchers that join it, and progress from its whole stream. So it starts
    // again from now, and its watchers skip what is too early for them.
    return announced + replace(id, from: revision + 1)
  }

  /// Gives the watchers a new group, so that late replies about the old one do no harm.
  private mutating func replace(_ id: GroupID, from start: Int64) -> [Effect] {
    guard let group = groups[id] else { return [] }
    for watcher in group.watchers { detach(watcher) }
    return drop(id) + open(group.range, from: start, for: group.watchers)
  }

  /// Go members answer no progress request while a watch waits for its start revision, even if that is the next one. An idle cluster would
  /// answer none at all, so such watches are created again without a start.
  mutating func restartWaiting(_ ids: some Sequence<GroupID>, at revision: Int64) -> [Effect] {
    ids.sorted().flatMap { id -> [Effect] in
      guard let group = groups[id], group.isCreated, group.awaitsStart, group.createdAt == revision,
        group.next - 1 == revision
      else { return [] }
      let effects: [Effect] = replace(id, from: group.next)
      groups[lastGroup]?.startsNow = true
      return effects
    }
  }

  /// For an upstream that cannot prove progress. It does not make the watch current.
  mutating func assumeCaughtUp(_ id: GroupID) { if isCreated(id) { groups[id]?.hasCaughtUp = true } }

  private mutating func caughtUp(_ id: GroupID) {
    groups[id]?.isCurrent = true
    groups[id]?.hasCaughtUp = true
  }

  /// The member refused the watch or ended it, after a compaction at `revision` or for another reason.
  ///
  /// A watcher ends only if the member would have ended its own watch too. The cause may lie before its start, or in events or previous
  /// key-values that it has not requested. It then continues in another group.
  mutating func ended(_ id: GroupID, compacted revision: Int64) -> [Effect] {
    guard let group = groups[id] else { return [] }
    for watcher in group.watchers { detach(watcher) }
    _ = drop(id)
    var effects: [Effect] = []
    for id in group.watchers.sorted() {
      guard let watcher = watchers[id] else { continue }
      if revision > 0 ? watcher.next >= revision : watcher.wasCreated && watcher.next > group.next {
        effects += place(id)
      } else if watcher.wasCreated, watcher.selection != group.range.selection {
        watchers[id]?.range.selection = watcher.selection
        effects += place(id)
      } else {
        effects.append(watcher.wasCreated ? .ended(id) : .refused(id))
        watchers[id] = nil
      }
    }
    return effects
  }

  /// The member sent events of these revisions, in rising order.
  ///
  /// - Parameter complete: the source has proven that no other event up to this revision is missing.
  mutating func events(_ id: GroupID, at revisions: [Int64], complete: Int64 = 0) -> [Effect] {
    guard let group = groups[id], let last = revisions.last else { return [] }
    groups[id]?.next = max(last, complete) + 1
    groups[id]?.shown = max(group.shown, last, complete)
    if last > group.createdAt { caughtUp(id) }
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
    caughtUp(id)
    return (wanting ?? []).map { .progress($0) } + merge(id)
  }

  /// Every event up to `revision` has been delivered, so a compaction up to there no longer ends the watchers.
  ///
  /// This never merges the group, so its watchers still get their events if the member has reported progress too early.
  mutating func advance(_ id: GroupID, to revision: Int64) {
    guard let group = groups[id], group.isCreated else { return }
    groups[id]?.next = max(group.next, revision &+ 1)
    groups[id]?.shown = max(group.shown, revision)
    groups[id]?.hasCaughtUp = true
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

  /// Opens these groups again at their present revision. A group that was never confirmed stays: a member may still have to judge its client's rights.
  mutating func reopen(_ ids: [GroupID]) -> [Effect] {
    ids.sorted().flatMap { id -> [Effect] in
      guard let group = groups[id], group.watchers.contains(where: wasCreated) else { return [] }
      return replace(id, from: group.next)
    }
  }

  /// These watches no longer exist at their source, and will be created again where they stand.
  mutating func lost(_ ids: some Sequence<GroupID>) {
    for id in ids {
      groups[id]?.isCreated = false
      groups[id]?.hasCaughtUp = false
    }
  }
}
