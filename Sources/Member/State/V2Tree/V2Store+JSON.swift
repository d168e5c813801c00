import EtcdBase

/// Why a snapshot's data is no v2 store.
package enum V2RecoveryError: Error, Sendable, Equatable {
  case notJSON(String)
  case malformed(String)
}

extension V2Store {
  /// The whole store in the format of `.snap` files.
  package func save() -> Bytes { makeImage().json }

  /// The whole store as it is now, which another thread may encode.
  package func makeImage() -> V2Image {
    freeze()
    return V2Image(root: root, history: history, index: index, stats: stats)
  }

  /// The counters as `/v2/stats/store` shows them.
  package func statsJSON() -> Bytes {
    var shown = stats
    shown.watchers = UInt64(watcherCount)
    var writer = JSONWriter()
    shown.write(to: &writer)
    return writer.bytes
  }

  /// Replaces the content with that of a snapshot. Watchers stay, and get the events that its history has since their
  /// last one. Watchers that would miss events end. (In 3.4 they stay and miss them.) If the data is damaged, nothing
  /// changes. As etcd 3.4: store.Recovery.
  package func recover(_ data: Bytes) throws(V2RecoveryError) {
    let json: JSONValue
    do {
      json = try JSONValue(parsing: data)
    } catch {
      throw .notJSON(error.text)
    }
    guard let tree = json["Root"] else { throw .malformed("no Root") }
    guard let current = json["CurrentIndex"]?.uint64, current <= Limits.Raft.index else {
      throw .malformed("no CurrentIndex")
    }
    var expiring: [(node: V2Node, path: String)] = []
    let newRoot = try node(tree, at: "/", &expiring)
    guard newRoot.isDirectory else { throw .malformed("Root is no directory") }
    let former = index
    root = newRoot
    index = current
    stats = V2Stats(json["Stats"])
    authGeneration &+= 1
    history = recoveredHistory(json["WatcherHub"]?["EventHistory"])
    expiries = BinaryHeap()
    for (node, path) in expiring { schedule(node, at: path) }
    notifyWatchers(since: former)
  }

  /// Copies the clients' data of another cluster's tree: keys, users and roles, but not its members.
  package func adoptClientData(of tree: Bytes) throws(V2RecoveryError) {
    try recover(tree)
    root.adopt(V2Node(path: "/0", isDirectory: true, index: 0), as: V2Name("0"))
  }

  /// Number of keys that clients see, without directories. Nil if clients have no data at all, including users and
  /// roles.
  package var clientKeyCount: Int? {
    let held = ["1", "2"].compactMap { root.children?[V2Name($0)]?.children }
    if held.allSatisfy(\.isEmpty) { return nil }
    return root.children?[V2Name("1")]?.counts.files ?? 0
  }

  /// - Parameter place: where the node is in the tree. Damaged data may name another path.
  private func node(
    _ json: JSONValue, at place: String, _ expiring: inout [(node: V2Node, path: String)]
  ) throws(V2RecoveryError) -> V2Node {
    guard let path = json["Path"]?.string else { throw .malformed("a node without Path") }
    guard let time = json["ExpireTime"]?.string.flatMap(V2Time.parse) else {
      throw .malformed("ExpireTime of \(path)")
    }
    var expiry: Int64?
    if case .at(let end) = time { expiry = end }
    let children = json["Children"]?.members
    let node = V2Node(
      path: path, createdIndex: json["CreatedIndex"]?.uint64 ?? 0,
      modifiedIndex: json["ModifiedIndex"]?.uint64 ?? 0, expiry: expiry, value: json["Value"]?.string ?? "",
      isDirectory: children != nil)
    if expiry != nil { expiring.append((node, place)) }
    for child in children ?? [] {
      node.adopt(
        try self.node(child.value, at: V2Path.join(place, child.name), &expiring), as: V2Name(child.name))
    }
    return node
  }

  private func recoveredHistory(_ json: JSONValue?) -> V2History {
    let queue = json?["Queue"]
    let slots = queue?["Events"]?.array ?? []
    let size = min(slots.count, max(0, Int(queue?["Size"]?.int64 ?? 0)))
    let front = Int(queue?["Front"]?.int64 ?? 0)
    guard !slots.isEmpty, (0..<slots.count).contains(front) else {
      return V2History([], lastIndex: json?["LastIndex"]?.uint64 ?? 0)
    }
    let events = (0..<size).compactMap { V2Event(slots[(front + $0) % slots.count]) }
    return V2History(events, lastIndex: json?["LastIndex"]?.uint64 ?? events.last?.index ?? 0)
  }
}
