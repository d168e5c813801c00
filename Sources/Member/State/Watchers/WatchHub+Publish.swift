import EtcdBase

extension WatchHub {
  /// Delivers the changes of one write transaction to synced watchers. Call it once for each, in order.
  ///
  /// The caller must report every revision, even if nobody watches. As etcd 3.4: watchableStore.notify.
  package func publish(_ changes: [Change], into output: inout WatchOutput) {
    guard let first = changes.first else { return }
    let main = first.revision.main
    invariant(main > revision, "revision \(main) published after \(revision)")
    revision = main
    if counters.watchers == 0 { return }
    let base = Int32(output.changes.count)
    var hitCount: Int = 0
    for (offset, change) in changes.enumerated() {
      if hitCount > slice.matches { return leaveToHistory(changes) }
      hits.removeAll(keepingCapacity: true)
      change.key.withSpan { index.match($0, into: &hits) }
      hitCount += hits.count
      for watcher in hits where isDue(watcher, change) {
        matches.append(Match(watcher: watcher, change: base + Int32(offset)))
      }
    }
    func cost() -> Int { matches.reduce(0) { $0 + changes[Int($1.change - base)].cost } }
    let left: Int = slice.bytesPerTurn - output.cost
    let (total, counted): (Int, Int) = (cost(), matches.count)
    if total > left {
      let affordable: Int = left / changes.reduce(0) { $0 + $1.cost }
      keepMatches(ofWatchers: max(affordable, output.isEmpty ? 1 : 0))
    }
    if matches.count > slice.watchers { keepMatches(ofWatchers: slice.watchers) }
    if matches.isEmpty { return }
    output.cost += matches.count == counted ? total : cost()
    output.changes.append(contentsOf: changes)
    deliverMatches(at: main, single: changes.count == 1, into: &output)
  }

  /// Nothing is to be published up to `revision`: its changes are left to history, or the store holds none of their keys.
  package func follow(to revision: Int64) { self.revision = max(self.revision, revision) }

  /// The next revision changes keys in `span` that `publish` will not get. Their watchers fall behind, and read it from history.
  package func leaveToHistory(_ span: ClosedRange<Key>) { fallBehind(watchersOf: span, at: revision + 1) }

  /// Changes times watchers are too many for one step.
  private func leaveToHistory(_ changes: [Change]) {
    matches.removeAll(keepingCapacity: true)
    let keys: [Key] = changes.map { Key($0.key) }
    if let first: Key = keys.min(), let last: Key = keys.max() {
      fallBehind(watchersOf: first...last, at: revision)
    }
  }

  private func fallBehind(watchersOf span: ClosedRange<Key>, at revision: Int64) {
    span.lowerBound.bytes.withSpan { first in
      span.upperBound.bytes.withSpan { last in
        for slot in watchers.indices {
          let it: Watcher = watchers[slot]
          guard it.entry >= 0, it.state == .synced, it.nextRevision <= revision else { continue }
          if index.watches(it.entry, from: first, through: last) { fallBehind(Int32(slot), at: revision) }
        }
      }
    }
  }

  /// Too many watchers match. The first ones get the change now. The others fall behind and read all changes of the
  /// revision from history.
  private func keepMatches(ofWatchers limit: Int) {
    var kept: Set<Int32> = []
    var first: [Match] = []
    for match in matches {
      if kept.count < limit || kept.contains(match.watcher) {
        kept.insert(match.watcher)
        first.append(match)
      } else if watchers[Int(match.watcher)].state == .synced {
        fallBehind(match.watcher, at: revision)
      }
    }
    matches = first
  }

  func readsPrevious(_ options: WatchOptions) -> Bool { options.contains(.previousPair) }

  /// True if a synced watcher gets the change now. A watcher of a paused stream falls behind instead.
  private func isDue(_ watcher: Int32, _ change: Change) -> Bool {
    let it = watchers[Int(watcher)]
    guard it.state == .synced, change.revision.main >= it.nextRevision else { return false }
    guard !it.options.excludes(isDelete: change.isDelete) else { return false }
    guard streams[Int(it.stream)].isPaused else { return true }
    fallBehind(watcher, at: change.revision.main)
    return false
  }

  /// Turns the collected matches into one delivery for each watcher, with its changes in order.
  private func deliverMatches(at headerRevision: Int64, single: Bool, into output: inout WatchOutput) {
    if single { return deliverSingle(at: headerRevision, into: &output) }
    let firstDelivery = output.deliveries.count
    for match in matches {
      let mark = watchers[Int(match.watcher)].mark
      if mark >= 0 {
        let picks = output.deliveries[Int(mark)].picks
        output.deliveries[Int(mark)].picks = 0..<picks.upperBound + 1
      } else {
        watchers[Int(match.watcher)].mark = Int32(output.deliveries.count)
        append(match.watcher, picks: 0..<1, revision: headerRevision, to: &output)
      }
    }
    var start = output.picks.count
    output.picks.append(contentsOf: repeatElement(0, count: matches.count))
    for place in firstDelivery..<output.deliveries.count {
      let count = output.deliveries[place].picks.count
      output.deliveries[place].picks = start..<start
      start += count
    }
    for match in matches {
      let place = Int(watchers[Int(match.watcher)].mark)
      let picks = output.deliveries[place].picks
      output.picks[picks.upperBound] = match.change
      output.deliveries[place].picks = picks.lowerBound..<picks.upperBound + 1
    }
    for match in matches { watchers[Int(match.watcher)].mark = -1 }
    finishMatches()
  }

  /// For a single change. All deliveries share one pick.
  private func deliverSingle(at headerRevision: Int64, into output: inout WatchOutput) {
    guard let change = matches.first?.change else { return }
    let pick = output.picks.count
    output.picks.append(change)
    for match in matches {
      append(match.watcher, picks: pick..<pick + 1, revision: headerRevision, to: &output)
    }
    finishMatches()
  }

  private func append(_ watcher: Int32, picks: Range<Int>, revision: Int64, to output: inout WatchOutput) {
    let it = watchers[Int(watcher)]
    watchers[Int(watcher)].isQuiet = false
    output.deliveries.append(
      WatchDelivery(
        stream: StreamID(Int(it.stream)), watchID: it.watchID, revision: revision, kind: .events,
        options: it.options, picks: picks))
  }

  private func finishMatches() {
    counters.events += UInt64(matches.count)
    counters.pendingEvents += matches.count
    matches.removeAll(keepingCapacity: true)
  }

  /// The service reports events that it has sent, or dropped with their stream.
  package func eventsSent(_ count: Int) { counters.pendingEvents -= count }
}
