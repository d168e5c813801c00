import Base

/// The tree of the v2 API: files and directories with TTLs, a history of events, and watchers.
///
/// It exists on every member even if the v2 API is disabled: membership and cluster version are stored in it (below
/// `/0`), and `.snap` files hold it whole. Keys of users are below `/1`. Every successful write increments the index,
/// on all members alike, since clients compare it between members. As etcd 3.4: etcdserver/api/v2store. Errors have
/// the index. Owned by the loop thread.
package final class V2Store {
  package internal(set) var index: UInt64 = 0
  package internal(set) var stats = V2Stats()
  /// The wall clock in nanoseconds since 1970. The caller sets it. TTLs in replies are computed from it.
  package var unixNow: Int64 = 0

  var root = V2Node(path: "/", isDirectory: true, index: 0, parent: nil)
  var history = V2History()
  var watchers = Slab<V2Watcher>()
  /// The watchers of each path.
  var watchersByPath: [V2Name: V2WatcherList] = [:]
  /// Number of watchers in these lists. `watchers` also holds those that only wait for their last event to be sent.
  package internal(set) var watcherCount = 0
  /// Notifications for watchers, oldest first. Those before `notificationsTaken` were returned.
  var notifications: [V2Notification] = []
  var notificationsTaken = 0
  let readOnly: Set<String>

  struct Due: Comparable {
    var at: Int64
    /// Rises, so that equal times keep their order.
    var number: UInt64
    var node: V2Node
    static func < (a: Due, b: Due) -> Bool { a.at != b.at ? a.at < b.at : a.number < b.number }
    static func == (a: Due, b: Due) -> Bool { a.at == b.at && a.number == b.number }
  }
  var expiries = BinaryHeap<Due>()
  var dueNumber: UInt64 = 0
  /// Nodes with a TTL.
  var expiringNodes = 0

  /// `namespaces` are directories that cannot be replaced or removed. A member has `/0` and `/1`.
  package init(namespaces: [String] = ["/0", "/1"]) {
    readOnly = Set(namespaces + ["/"])
    for path in namespaces {
      root.children?[V2Name(V2Path.split(path).name)] = V2Node(
        path: path, isDirectory: true, index: 0, parent: root)
    }
  }

  /// True if anything will expire. The leader then proposes SYNC twice a second.
  package var hasExpiringKeys: Bool { expiringNodes > 0 }

  /// True if clients have left keys, users or roles. As etcd 3.5: membership/storev2.go, IsMetaStoreOnly.
  package var hasClientData: Bool {
    (root.children ?? [:]).values.contains { node in
      switch node.path {
      case "/0": false
      // The directories of users and roles stay when the last one is removed.
      case "/2": node.children?.values.contains { $0.children?.isEmpty == false } ?? false
      default: node.children?.isEmpty == false
      }
    }
  }

  // MARK: Reading

  /// A file, or a directory with one level below (all levels with `recursive`). Hidden nodes are returned only if
  /// named. Children are sorted.
  package func get(_ path: String, recursive: Bool = false) throws(V2Error) -> V2Event {
    guard let event = try get(path, recursive: recursive, nodeLimit: .max) else {
      broken("no limit is exceeded")
    }
    return event
  }

  /// The same. Nil if it would list more than `nodeLimit` nodes, too many to encode on the loop.
  package func get(_ path: String, recursive: Bool, nodeLimit: Int) throws(V2Error) -> V2Event? {
    let node: V2Node
    do {
      node = try find(path)
    } catch {
      stats.getsFail &+= 1
      throw error
    }
    if node.isDirectory, nodeLimit < .max, node.hasMore(than: nodeLimit, recursive: recursive) { return nil }
    return read(node, key: path, recursive: recursive, isSorted: true)
  }

  /// As `get`, but the children are unsorted. See `V2NodeView.sort`.
  package func unsortedListing(_ path: String, recursive: Bool) throws(V2Error) -> V2Event {
    read(try find(path), key: path, recursive: recursive, isSorted: false)
  }

  private func read(_ node: V2Node, key: String, recursive: Bool, isSorted: Bool) -> V2Event {
    stats.getsSuccess &+= 1
    var event = V2Event(.get, key: key, modifiedIndex: node.modifiedIndex, createdIndex: node.createdIndex)
    event.node = node.listing(key: key, recursive: recursive, isSorted: isSorted, now: unixNow)
    event.etcdIndex = index
    return event
  }

  /// The value of a file, for the member itself. Not counted as a client's read.
  package func value(at path: String) -> String? {
    guard let node: V2Node = try? find(path), !node.isDirectory else { return nil }
    return node.value
  }

  /// The names in a directory that are not hidden, sorted. Empty if there is no directory. Not counted either.
  package func names(at path: String) -> [String] {
    (try? find(path))?.sortedChildren.filter { !$0.isHidden }.map(\.name.text) ?? []
  }

  func find(_ path: String) throws(V2Error) -> V2Node {
    var node = root
    for name in V2Path.parts(path.cleanPath) {
      guard let children = node.children else { throw failure(.notDirectory, node.path) }
      guard let child = children[V2Name(name)] else {
        throw failure(.keyNotFound, V2Path.join(node.path, name))
      }
      node = child
    }
    return node
  }

  package func failure(_ code: V2Error.Code, _ cause: String) -> V2Error {
    V2Error(code, cause: cause, index: index)
  }

  // MARK: Expiry

  /// The time up to which one request should remove expired nodes. This is now, unless there are very many: one
  /// request is one step.
  package func expiryCutoff(now: Int64) -> Int64 {
    let limit = Limits.V2.expiriesPerRequest
    guard expiries.count > limit, let first = expiries.first else { return now }
    // Use an evenly spread sample of a large set.
    let sample = expiries.sample(1_000)
    let due = sample.map(\.at).filter { $0 <= now }.sorted()
    let place = limit * sample.count / expiries.count
    return place < due.count ? max(first.at, due[place]) : now
  }

  /// Removes every node that expires at or before `cutoff` (nanoseconds since 1970, from the replicated request).
  package func deleteExpired(cutoff: Int64) {
    while let due = expiries.first {
      let node = due.node
      guard node.isAttached, node.queuedAt == due.at, let expiry = node.expiry else {
        expiries.pop()
        continue
      }
      if due.at > cutoff { return }
      expiries.pop()
      if expiry > due.at { schedule(node) } else { expire(node) }
    }
  }

  private func expire(_ node: V2Node) {
    _ = removeAndRecord(node, .expire, key: node.path)
    stats.expireCount &+= 1
  }

  /// Sets or clears the expiry of a node.
  func setExpiry(of node: V2Node, to expiry: Int64?) {
    expiringNodes += (expiry == nil ? 0 : 1) - (node.expiry == nil ? 0 : 1)
    node.expiry = expiry
    guard let expiry else {
      node.queuedAt = nil
      return
    }
    // A later time needs no new entry: the old one checks the node when it is due.
    if let queued = node.queuedAt, queued <= expiry { return }
    schedule(node)
  }

  func schedule(_ node: V2Node) {
    guard let expiry = node.expiry else { return }
    node.queuedAt = expiry
    dueNumber += 1
    expiries.push(Due(at: expiry, number: dueNumber, node: node))
    if expiries.count > 2 * expiringNodes + 64 {
      expiries.keep { $0.node.isAttached && $0.node.queuedAt == $0.at }
    }
  }

  /// Removes a node and everything below it from the tree. The watchers of each path get `event`.
  func remove(_ node: V2Node, announcing event: V2Event?) {
    if let event, !watchersByPath.isEmpty {
      if node.children?.isEmpty == false { notifyBelow(node, event) }
      notify(event, at: node.path, isRemoval: true)
    }
    node.detach()
    forget(node)
  }

  /// Nodes below a removed directory stay in it. Only the expiry queue may still refer to them.
  private func forget(_ node: V2Node) {
    node.isAttached = false
    if node.expiry != nil { expiringNodes -= 1 }
    guard let children = node.children else { return }
    for child in children.values { forget(child) }
  }
}
