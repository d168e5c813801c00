import EtcdBase

/// When a written node expires. As etcd 3.4: v2store/store.go, TTLOptionSet.
package struct V2Lifetime: Sendable {
  /// Nanoseconds since 1970. Nil for permanent nodes.
  package var expiry: Int64?
  /// Only the expiry changes: the value stays, and watchers get no event.
  package var isRefresh: Bool
  package init(expiry: Int64? = nil, isRefresh: Bool = false) {
    self.expiry = expiry
    self.isRefresh = isRefresh
  }
  package static let permanent = V2Lifetime()
}

extension V2Store {
  /// Times before 2000 mean permanent: some clients send their zero time. As etcd 3.4: minExpireTime.
  private static let earliestExpiry: Int64 = 946_684_800 * 1_000_000_000

  /// Creates a node where none exists. `unique` appends the next index as a name of 20 digits (in-order keys).
  package func create(
    _ path: String, isDirectory: Bool = false, value: String = "", unique: Bool = false,
    lifetime: V2Lifetime = .permanent
  ) throws(V2Error) -> V2Event {
    try counted(\.createSuccess, \.createFail) { () throws(V2Error) in
      let event = try make(
        path, isDirectory: isDirectory, value: value, unique: unique, replace: false, expiry: lifetime.expiry,
        action: .create)
      record(event)
      return event
    }
  }

  /// Creates or replaces a file, or creates a directory.
  package func set(
    _ path: String, isDirectory: Bool = false, value: String = "", lifetime: V2Lifetime = .permanent
  ) throws(V2Error) -> V2Event {
    try counted(\.setsSuccess, \.setsFail) { () throws(V2Error) in
      var value = value
      var old: V2Node?
      do throws(V2Error) {
        old = try find(path)
      } catch {
        if error.code != .keyNotFound || lifetime.isRefresh { throw error }
      }
      if lifetime.isRefresh, let old { value = old.value }
      var event = try make(
        path, isDirectory: isDirectory, value: value, unique: false, replace: true, expiry: lifetime.expiry,
        action: .set)
      event.previous = old?.listing(key: path, recursive: false, now: unixNow)
      return finish(event, lifetime)
    }
  }

  /// Changes the value and expiry of a file, or the expiry of a directory.
  package func update(
    _ path: String, value: String = "", lifetime: V2Lifetime = .permanent
  ) throws(V2Error) -> V2Event {
    try counted(\.updateSuccess, \.updateFail) { () throws(V2Error) in
      let path = path.cleanPath
      try checkWritable(path)
      let node = try find(path)
      if node.isDirectory, !value.isEmpty { throw failure(.notFile, path) }
      return change(.update, key: path, to: value, lifetime)
    }
  }

  /// Changes a file if its value and index match. An empty value or index 0 always matches.
  package func compareAndSwap(
    _ path: String, previousValue: String, previousIndex: UInt64, value: String,
    lifetime: V2Lifetime = .permanent
  ) throws(V2Error) -> V2Event {
    try counted(\.compareAndSwapSuccess, \.compareAndSwapFail) { () throws(V2Error) in
      let path = path.cleanPath
      try checkWritable(path)
      _ = try findFile(path, previousValue, previousIndex)
      return change(.compareAndSwap, key: path, to: value, lifetime)
    }
  }

  /// Removes a file. Removes a directory only with `isDirectory`, and one with content only with `recursive`.
  package func delete(
    _ path: String, isDirectory: Bool = false, recursive: Bool = false
  ) throws(V2Error) -> V2Event {
    try counted(\.deleteSuccess, \.deleteFail) { () throws(V2Error) in
      let path = path.cleanPath
      try checkWritable(path)
      let node = try find(path)
      if let children = node.children {
        if !isDirectory && !recursive { throw failure(.notFile, path) }
        if !children.isEmpty && !recursive { throw failure(.directoryNotEmpty, path) }
      }
      return removeAndRecord(node, .delete, key: path)
    }
  }

  /// Removes a file if its value and index match.
  package func compareAndDelete(
    _ path: String, previousValue: String, previousIndex: UInt64
  ) throws(V2Error) -> V2Event {
    try counted(\.compareAndDeleteSuccess, \.compareAndDeleteFail) { () throws(V2Error) in
      let path = path.cleanPath
      let node = try findFile(path, previousValue, previousIndex)
      return removeAndRecord(node, .compareAndDelete, key: path)
    }
  }

  // MARK: Parts

  /// Counts a write as success or failure. 3.4 misses some failures.
  private func counted(
    _ success: WritableKeyPath<V2Stats, UInt64>, _ failure: WritableKeyPath<V2Stats, UInt64>,
    _ body: () throws(V2Error) -> V2Event
  ) throws(V2Error) -> V2Event {
    do {
      var event = try body()
      stats[keyPath: success] &+= 1
      event.etcdIndex = index
      return event
    } catch {
      stats[keyPath: failure] &+= 1
      throw error
    }
  }

  private func checkWritable(_ path: String) throws(V2Error) {
    if readOnly.contains(path) { throw failure(.rootIsReadOnly, "/") }
  }

  private func findFile(_ path: String, _ value: String, _ wanted: UInt64) throws(V2Error) -> V2Node {
    let node = try find(path)
    if node.isDirectory { throw failure(.notFile, path) }
    if let mismatch = node.mismatch(value: value, index: wanted) { throw failure(.testFailed, mismatch) }
    return node
  }

  private func change(_ action: V2Action, key: String, to value: String, _ lifetime: V2Lifetime) -> V2Event {
    let node: V2Node = writable(key)
    var event = V2Event(action, key: key, modifiedIndex: index + 1, createdIndex: node.createdIndex)
    event.previous = node.view(now: unixNow)
    if node.isDirectory {
      event.node.isDirectory = true
      index += 1
    } else {
      event.node.value = write(lifetime.isRefresh ? node.value : value, to: node)
    }
    setExpiry(of: node, at: key, to: lifetime.expiry)
    (event.node.expiration, event.node.ttl) = node.expirationAndTTL(now: unixNow)
    return finish(event, lifetime)
  }

  /// Writes a writable file's value under the next index.
  func write(_ value: String, to node: V2Node) -> String {
    index += 1
    node.value = value
    node.modifiedIndex = index
    return value
  }

  /// A refresh is added to the history, without notifying watchers.
  private func finish(_ event: V2Event, _ lifetime: V2Lifetime) -> V2Event {
    var event = event
    event.etcdIndex = index
    if lifetime.isRefresh {
      event.isRefresh = true
      history.add(event)
    } else {
      record(event)
    }
    return event
  }

  func removeAndRecord(_ node: V2Node, _ action: V2Action, key: String) -> V2Event {
    index += 1
    var event = V2Event(action, key: key, modifiedIndex: index, createdIndex: node.createdIndex)
    event.etcdIndex = index
    event.previous = node.view(now: unixNow)
    event.node.isDirectory = node.isDirectory
    lastRemovedFiles = node.counts.files
    remove(node, at: key, announcing: event)
    record(event)
    return event
  }

  /// As etcd 3.4: store.internalCreate.
  func make(
    _ path: String, isDirectory: Bool, value: String, unique: Bool, replace: Bool, expiry: Int64?,
    action: V2Action
  ) throws(V2Error) -> V2Event {
    let next = index + 1
    let path = (unique ? path + "/" + V2Store.inOrderName(next) : path).cleanPath
    try checkWritable(path)
    let expiry = expiry.flatMap { $0 < V2Store.earliestExpiry ? nil : $0 }
    let directory = try openDirectory(V2Path.parent(path), next: next)
    var event = V2Event(action, key: path, modifiedIndex: next, createdIndex: next)
    let name = V2Name(V2Path.split(path).name)
    if let old = directory.children?[name] {
      guard replace else { throw failure(.nodeExists, path) }
      if old.isDirectory { throw failure(.notFile, path) }
      event.previous = old.view(now: unixNow)
    }
    let node: V2Node = V2Node(
      path: path, value: value, isDirectory: isDirectory, index: next, expiry: expiry)
    if isDirectory { event.node.isDirectory = true } else { event.node.value = value }
    let change: V2Node.Counts = directory.setChild(name, node)
    if change != V2Node.Counts() { writable(V2Path.parent(path), adding: change) }
    schedule(node, at: path)
    (event.node.expiration, event.node.ttl) = node.expirationAndTTL(now: unixNow)
    index = next
    event.etcdIndex = next
    return event
  }

  /// The directory at a path, writable. Missing ones are created.
  private func openDirectory(_ path: String, next: UInt64) throws(V2Error) -> V2Node {
    var node = writableRoot()
    for part in V2Path.parts(path) {
      let name = V2Name(part)
      if let child = writableChild(name, of: node) {
        guard child.isDirectory else { throw failure(.notDirectory, child.path) }
        node = child
      } else {
        let child = V2Node(path: V2Path.join(node.path, part), isDirectory: true, index: next)
        node.children?[name] = child
        node = child
      }
    }
    return node
  }

  private static func inOrderName(_ index: UInt64) -> String { String(index).leftPadded(to: 20, with: "0") }
}
