import EtcdBase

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
  /// A directory with more nodes is printed on a thread.
  package var listedNodes: Int = Limits.V2.listedNodes
  /// Of the last deletion or expiry.
  package internal(set) var lastRemovedFiles: Int = 0
  /// Changes whenever users, roles or the state of authentication may have changed. Not replicated.
  package internal(set) var authGeneration: UInt64 = 0

  var root = V2Node(path: "/", isDirectory: true, index: 0)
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

  var expiries = BinaryHeap<V2Due>()
  var dueNumber: UInt64 = 0
  var epoch: Int = 0
  var removed: V2Removed?

  /// `namespaces` are directories that cannot be replaced or removed. A member has `/0` and `/1`.
  package init(namespaces: [String] = ["/0", "/1"]) {
    readOnly = Set(namespaces + ["/"])
    for path in namespaces {
      root.adopt(V2Node(path: path, isDirectory: true, index: 0), as: V2Name(V2Path.split(path).name))
    }
  }

  /// True if anything will expire. The leader then proposes SYNC twice a second.
  package var hasExpiringKeys: Bool { root.counts.expiring > 0 }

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
    return read(node, key: path, recursive: recursive)()
  }

  /// As `get`, but any thread may make the event, at any later time.
  package func listing(_ path: String, recursive: Bool) throws(V2Error) -> @Sendable () -> V2Event {
    freeze()
    return read(try find(path), key: path, recursive: recursive)
  }

  @inline(__always)
  private func read(_ node: V2Node, key: String, recursive: Bool) -> @Sendable () -> V2Event {
    stats.getsSuccess &+= 1
    return { [index, unixNow] in
      var event = V2Event(.get, key: key, modifiedIndex: node.modifiedIndex, createdIndex: node.createdIndex)
      event.node = node.listing(key: key, recursive: recursive, now: unixNow)
      event.etcdIndex = index
      return event
    }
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
}
