import EtcdBase

/// A watch on a path, for one event or a stream of them.
struct V2Watcher {
  var path: V2Name
  var recursive: Bool
  var stream: Bool
  var since: UInt64
  /// The last event that it got. A removal reaches a stream through its own path and those above.
  var lastIndex: UInt64 = 0
  /// Notifications that its owner has not received yet.
  var waiting = 0
  /// True while it is in the list of its path. False after its last event, or if its owner is gone.
  var isListed = false
  /// Its owner is gone.
  var isOwnerGone = false
  /// The watchers before and behind it at the same path, in order of creation.
  var before: Int?
  var after: Int?
}

/// The watchers of one path, as a linked list.
struct V2WatcherList {
  var first: Int
  var last: Int
}

/// An event for a watcher.
package struct V2Notification: Sendable, Equatable {
  package var watcher: Int
  package var event: V2Event
  /// The watcher ends with this event: it wanted only one, or it is too far behind.
  package var isLast: Bool
  /// Too many events waited, so the watcher ends without this one.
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
        path: V2Name(path), recursive: recursive, stream: stream, since: since, lastIndex: past.last?.index ?? 0
      ))
    link(watcher)
    return V2WatchStart(watcher: watcher, startIndex: index, past: past)
  }

  /// Removes a watcher whose owner is gone.
  package func removeWatcher(_ watcher: Int) {
    guard watchers.contains(watcher), !watchers[watcher].isOwnerGone else { return }
    if watchers[watcher].isListed { unlink(watcher) }
    if watchers[watcher].waiting == 0 {
      watchers.remove(at: watcher)
    } else {
      watchers[watcher].isOwnerGone = true
    }
  }

  /// Returns up to `limit` notifications, oldest first. Each is returned once.
  package func nextNotifications(limit: Int = .max) -> [V2Notification] {
    if !hasNotifications { return [] }
    let end = notificationsTaken + min(limit, notifications.count - notificationsTaken)
    let taken = notifications[notificationsTaken..<end].filter { notice in
      let isHeard = !watchers[notice.watcher].isOwnerGone
      watchers[notice.watcher].waiting -= 1
      if watchers[notice.watcher].waiting == 0, !watchers[notice.watcher].isListed {
        watchers.remove(at: notice.watcher)
      }
      return isHeard
    }
    notificationsTaken = end
    if notificationsTaken == notifications.count {
      notifications.removeAll(keepingCapacity: notifications.count <= Limits.V2.historyEvents)
      notificationsTaken = 0
    }
    return taken
  }

  package var hasNotifications: Bool { notificationsTaken < notifications.count }

  // MARK: Lists of watchers

  private func link(_ watcher: Int) {
    let path = watchers[watcher].path
    watchers[watcher].isListed = true
    watcherCount += 1
    guard let list = watchersByPath[path] else {
      watchersByPath[path] = V2WatcherList(first: watcher, last: watcher)
      return
    }
    watchers[list.last].after = watcher
    watchers[watcher].before = list.last
    watchersByPath[path]?.last = watcher
  }

  private func unlink(_ watcher: Int) {
    let it = watchers[watcher]
    watchers[watcher].isListed = false
    watchers[watcher].before = nil
    watchers[watcher].after = nil
    watcherCount -= 1
    if let before = it.before { watchers[before].after = it.after }
    if let after = it.after { watchers[after].before = it.before }
    switch (it.before, it.after) {
    case (nil, nil): watchersByPath[it.path] = nil
    case (nil, let after?): watchersByPath[it.path]?.first = after
    case (let before?, nil): watchersByPath[it.path]?.last = before
    case (_?, _?): break
    }
  }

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
    for list in watchersByPath.values.map(\.first) {
      var next: Int? = list
      while let watcher = next {
        next = watchers[watcher].after
        notifications.append(V2Notification(watcher: watcher, event: event, isLast: true, isMissed: true))
        watchers[watcher].waiting += 1
        unlink(watcher)
      }
    }
  }

  /// Notifies the watchers below a removed directory: children in order, and before their directories. There may be
  /// very many nodes, so this visits the watchers.
  func notifyBelow(_ directory: V2Node, _ event: V2Event) {
    let prefix = directory.path == "/" ? "/" : directory.path + "/"
    let watched = watchersByPath.keys.filter {
      $0.text.startsWithBytes(of: prefix) && (try? find($0.text)) != nil
    }
    let paths = watched.map { (text: $0.text, parts: V2Path.parts($0.text).map { V2Name($0) }) }
    for path in paths.sorted(by: { Self.isDeeperOrEarlier($0.parts, $1.parts) }) {
      notify(event, at: path.text, isRemoval: true)
    }
  }

  private static func isDeeperOrEarlier(_ a: [V2Name], _ b: [V2Name]) -> Bool {
    for (one, other) in zip(a, b) where one != other { return one < other }
    return a.count > b.count
  }

  func notify(_ event: V2Event, at path: String, isRemoval: Bool) {
    guard let list = watchersByPath[V2Name(path)] else { return }
    let isOwnPath = event.node.key.hasBytes(of: path)
    if !isOwnPath, V2Path.isHidden(event.node.key, from: path) { return }
    var next: Int? = list.first
    while let watcher = next {
      let it = watchers[watcher]
      next = it.after
      if it.recursive || isOwnPath || isRemoval, event.index >= it.since, event.index > it.lastIndex {
        deliver(watcher, event)
      }
    }
  }

  /// A watcher whose owner is too slow ends. As etcd 3.4: v2store/watcher.go, notify.
  private func deliver(_ watcher: Int, _ event: V2Event) {
    let isMissed = watchers[watcher].waiting >= Limits.V2.unreadEvents
    let isLast = isMissed || !watchers[watcher].stream
    notifications.append(V2Notification(watcher: watcher, event: event, isLast: isLast, isMissed: isMissed))
    watchers[watcher].lastIndex = event.index
    watchers[watcher].waiting += 1
    if isLast { unlink(watcher) }
  }
}
