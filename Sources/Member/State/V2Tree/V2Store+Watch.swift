import EtcdBase

// A write only queues a notice for each watched path that it concerns. The watchers are visited later, a few at a time, by
// `nextNotifications`. A watcher gets only the notices that were queued after it began, so the delay changes nothing that it sees.

/// A watch on a path, for one event or a stream of them.
struct V2Watcher {
  var path: V2Name
  var recursive: Bool
  var stream: Bool
  var since: UInt64
  /// The number of the first notice that may concern it.
  var firstNotice: Int
  /// The last event that it got. A removal reaches a stream through its own path and those above.
  var lastIndex: UInt64 = 0
  /// The watchers before and behind it in the list of its path.
  var before: Int?
  var after: Int?
}

/// The watchers of one path, as a linked list. The recursive ones come first, so that an event below the path visits no others. Each kind
/// is in the order of creation.
struct V2WatcherList {
  var first: Int?
  var last: Int?
  var lastRecursive: Int?
  var count: Int = 0
  var recursiveCount: Int = 0
}

/// An event for a watcher.
package struct V2Notification: Sendable, Equatable {
  package var watcher: Int
  package var event: V2Event
  /// The watcher has ended, and the next watcher may get its number: it wanted only one event, or it is too far behind.
  package var isLast: Bool
  /// The watcher ends without this event.
  package var isMissed = false
}

/// The result of starting a watch.
package struct V2WatchStart: Sendable, Equatable {
  /// Nil if the history had the event and no more will follow.
  package var watcher: Int?
  /// The store's index when the watch started. A header of the reply.
  package var startIndex: UInt64
  /// Past events, to be sent first.
  package var past: [V2Event]
}

extension V2Store {
  /// Watches for an event at `path` (with `recursive` also below it) with `index >= since`. 0 means the next event.
  ///
  /// As etcd 3.4: watcher_hub.go, watch. There a stream gets one past event and then nothing. Here it gets all of
  /// them and continues.
  ///
  /// - Parameter skipsHidden: past events of hidden keys are left out, as new ones always are.
  package func watch(
    _ path: String, recursive: Bool, stream: Bool, since: UInt64, skipsHidden: Bool = false
  ) throws(V2Error) -> V2WatchStart {
    let path = path.cleanPath
    let since = since == 0 ? index + 1 : since
    var past: [V2Event]
    do {
      past = try history.scan(
        key: path, recursive: recursive, from: since, all: stream, skipsHidden: skipsHidden)
    } catch {
      throw V2Error(error.code, cause: error.cause, index: index)
    }
    for place in past.indices { past[place].etcdIndex = index }
    if !stream, !past.isEmpty { return V2WatchStart(watcher: nil, startIndex: index, past: past) }
    let watcher = watchers.insert(
      V2Watcher(
        path: V2Name(path), recursive: recursive, stream: stream, since: since,
        firstNotice: notices.nextNumber, lastIndex: past.last?.index ?? 0))
    link(watcher)
    return V2WatchStart(watcher: watcher, startIndex: index, past: past)
  }

  /// Ends a watcher, which gets no further notification.
  package func removeWatcher(_ watcher: Int) {
    guard watchers.contains(watcher) else { return }
    let it: V2Watcher = watchers[watcher]
    watchers.remove(at: watcher)
    watcherCount -= 1
    if notices.current?.nextWatcher == watcher { notices.current?.nextWatcher = it.after }
    if let before = it.before { watchers[before].after = it.after }
    if let after = it.after { watchers[after].before = it.before }
    guard let place = watchersByPath.index(forKey: it.path) else { broken("a v2 watcher is in no list") }
    var list: V2WatcherList = watchersByPath.values[place]
    list.count -= 1
    if it.recursive { list.recursiveCount -= 1 }
    if list.first == watcher { list.first = it.after }
    if list.last == watcher { list.last = it.before }
    if list.lastRecursive == watcher { list.lastRecursive = it.before }
    if list.count == 0 { watchersByPath.remove(at: place) } else { watchersByPath.values[place] = list }
  }

  private func link(_ watcher: Int) {
    let path: V2Name = watchers[watcher].path
    let isRecursive: Bool = watchers[watcher].recursive
    var list: V2WatcherList = watchersByPath[path] ?? V2WatcherList()
    let before: Int? = isRecursive ? list.lastRecursive : list.last
    let after: Int? = isRecursive ? firstPlainWatcher(of: list) : nil
    watchers[watcher].before = before
    watchers[watcher].after = after
    if let before { watchers[before].after = watcher } else { list.first = watcher }
    if let after { watchers[after].before = watcher } else { list.last = watcher }
    if isRecursive {
      list.lastRecursive = watcher
      list.recursiveCount += 1
    }
    list.count += 1
    watchersByPath[path] = list
    watcherCount += 1
  }

  /// The first one that is not recursive.
  private func firstPlainWatcher(of list: V2WatcherList) -> Int? {
    guard let last: Int = list.lastRecursive else { return list.first }
    return watchers[last].after
  }

  // MARK: Delivering

  package var hasNotifications: Bool { !notices.isEmpty }

  /// True if the caller must take notifications at once, because the queue would otherwise grow without bound.
  package var isOverrun: Bool { notices.isOverrun }

  /// Visits up to `limit` watchers and removed nodes, and returns the notifications that result, oldest first. Each is returned once.
  package func nextNotifications(limit: Int = .max) -> [V2Notification] {
    var found: [V2Notification] = []
    var visits: Int = 0
    while visits < limit, hasNotifications {
      visits += 1
      if notices.current?.nextWatcher == nil { findWatchers() }
      if let notification: V2Notification = visitWatcher() { found.append(notification) }
    }
    return found
  }

  /// Moves on to the next removed node, children before their directory, or else to the next notice.
  private func findWatchers() {
    switch notices.current?.walk.next() {
    case .child(let entry)? where entry.node.isDirectory:
      notices.current?.walk.enter(entry.node)
      notices.current?.enteredPaths.append(entry.node.path)
    case .child(let entry)?: selectWatchers(of: V2Name(entry.node.path))
    case .end?:
      if let path: String = notices.current?.enteredPaths.popLast() { selectWatchers(of: V2Name(path)) }
    case nil: beginNotice()
    }
  }

  private func beginNotice() {
    switch notices.advance() {
    case .path(let path, let isChanged)?:
      notices.current?.isChanged = isChanged
      selectWatchers(of: path)
    case .ended(let path)?:
      notices.current?.isMissed = true
      selectWatchers(of: path)
    case .below(let directory)?: notices.current?.walk.enter(directory)
    case nil: break
    }
  }

  private func selectWatchers(of path: V2Name) {
    let first: Int? = watchersByPath[path]?.first
    notices.current?.nextWatcher = first
  }

  private func visitWatcher() -> V2Notification? {
    guard let watcher: Int = notices.current?.nextWatcher, let notice: V2Notices.Current = notices.current
    else { return nil }
    let it: V2Watcher = watchers[watcher]
    // Both conditions also hold for the remaining watchers of this kind.
    guard it.firstNotice <= notice.number, it.recursive || notice.isChanged else {
      let next: Int? = it.recursive ? watchersByPath[it.path].flatMap(firstPlainWatcher) : nil
      notices.current?.nextWatcher = next
      return nil
    }
    notices.current?.nextWatcher = it.after
    let isUnseen: Bool = notice.event.index >= it.since && notice.event.index > it.lastIndex
    guard isUnseen || notice.isMissed else { return nil }
    let isLast: Bool = !it.stream || notice.isMissed || notice.endsStreams
    if isLast { removeWatcher(watcher) } else { watchers[watcher].lastIndex = notice.event.index }
    return V2Notification(watcher: watcher, event: notice.event, isLast: isLast, isMissed: notice.isMissed)
  }

  // MARK: Queuing

  /// Adds an event to the history and notifies the watchers of its path and of all paths above.
  func record(_ event: V2Event) {
    history.add(event)
    if event.node.key.startsWithBytes(of: Self.authRoot) { authGeneration &+= 1 }
    if watchersByPath.isEmpty { return }
    for path in V2Path.ancestry(event.node.key) { notify(event, at: path, isRemoval: false) }
  }

  /// Notifies watchers of the events behind `former`, which came with a snapshot.
  func notifyWatchers(since former: UInt64) {
    if watchersByPath.isEmpty || index <= former { return }
    guard history.startIndex <= former + 1, history.count > 0 else {
      return endWatchers(because: history.inOrder.last)
    }
    for event in history.inOrder where event.index > former && !event.isRefresh { notifyLate(event) }
  }

  /// Notifies the watchers of a change that the tree had before. Nobody knows what was below a removed directory.
  func notifyLate(_ event: V2Event) {
    for path in V2Path.ancestry(event.node.key) { notify(event, at: path, isRemoval: false) }
    guard event.action == .delete || event.action == .expire, event.previous?.isDirectory == true else {
      return
    }
    let below = watchersByPath.keys.filter { $0.text.startsWithBytes(of: event.node.key + "/") }
    for path in below { notify(event, at: path.text, isRemoval: true) }
  }

  /// These watchers would miss events, so they end without one.
  func endWatchers(because event: V2Event?) {
    let event = event ?? V2Event(.get, key: "/", modifiedIndex: index, createdIndex: index)
    for (path, list) in watchersByPath { notices.append(event, for: .ended(path), deliveries: list.count) }
  }

  /// Queues the removal of a directory for the watchers below it. A large directory is not walked if none of its keys is watched.
  func notifyBelow(_ directory: V2Node, _ event: V2Event) {
    let prefix: String = directory.path + "/"
    let isWorthChecking: Bool = watchersByPath.count < directory.counts.files
    if isWorthChecking, !watchersByPath.keys.contains(where: { $0.text.startsWithBytes(of: prefix) }) { return }
    notices.append(event, for: .below(directory), deliveries: 1)
  }

  func notify(_ event: V2Event, at path: String, isRemoval: Bool) {
    guard let list = watchersByPath[V2Name(path)] else { return }
    let isOwnPath = event.node.key.hasBytes(of: path)
    let isChanged: Bool = isOwnPath || isRemoval
    let deliveries: Int = isChanged ? list.count : list.recursiveCount
    guard deliveries > 0 else { return }
    if !isOwnPath, V2Path.isHidden(event.node.key, from: path) { return }
    notices.append(event, for: .path(V2Name(path), isChanged: isChanged), deliveries: deliveries)
  }
}
