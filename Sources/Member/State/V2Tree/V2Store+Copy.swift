import EtcdBase

// A copy of another store: one recursive read, then the events of a recursive watch.
//
// Not every change has an event. Writes to hidden keys and refreshed times to live only raise the index. So the copy is exact while
// no index is missing.

extension V2Store {
  /// Replaces all keys of clients by the reply to a recursive read.
  ///
  /// - Parameters:
  ///   - reply: its node is a directory.
  ///   - events: what watchers know already, in order. Those after the read are applied again.
  /// - Returns: whether the copy is exact.
  package func install(_ reply: V2Event, followedBy events: [V2Event]) -> Bool {
    expiries = BinaryHeap()
    root = V2Node(path: "/", isDirectory: true, index: 0)
    add(reply.node, to: root)
    index = reply.etcdIndex
    var isExact = true
    for event in events where event.index > index { isExact = apply(event, notifies: false) && isExact }
    return isExact
  }

  private func add(_ view: V2NodeView, to parent: V2Node) {
    let node = V2Node(
      path: view.key, createdIndex: view.createdIndex, modifiedIndex: view.modifiedIndex,
      expiry: view.expiration,
      value: view.value ?? "", isDirectory: view.isDirectory)
    schedule(node, at: view.key)
    for child in view.nodes { add(child, to: node) }
    parent.adopt(node, as: node.name)
  }

  /// Applies an event of the other store and notifies watchers. Events come in the order of their indices.
  ///
  /// - Returns: whether the copy is still exact, if it was before.
  package func follow(_ event: V2Event) -> Bool {
    guard event.index <= Limits.Raft.index else { return false }
    if event.index > index { return apply(event, notifies: true) }
    // The copy was read after this change. Only watchers do not know it yet.
    history.add(event)
    notifyLate(event)
    return true
  }

  private func apply(_ event: V2Event, notifies: Bool) -> Bool {
    let isNext = event.index == index + 1
    index = event.index - 1
    let fits: Bool = (try? change(event, notifies: notifies)) != nil
    index = event.index
    if notifies { record(event) }
    return isNext && fits
  }

  /// Makes the same change as the member that sent the event.
  private func change(_ event: V2Event, notifies: Bool) throws(V2Error) {
    let new = event.node
    switch event.action {
    case .create, .set:
      _ = try make(
        new.key, isDirectory: new.isDirectory, value: new.value ?? "", unique: false,
        replace: event.action == .set, expiry: new.expiration, action: event.action)
    case .update, .compareAndSwap:
      _ = try find(new.key)
      let node: V2Node = writable(new.key)
      if !node.isDirectory { _ = write(new.value ?? "", to: node) }
      setExpiry(of: node, at: new.key, to: new.expiration)
    case .delete, .compareAndDelete, .expire:
      remove(try find(new.key), at: new.key, announcing: notifies ? event : nil)
    case .get: break
    }
  }

  /// Ends all watchers and forgets the history: events are missing from here on.
  package func breakHistory() {
    endWatchers(because: history.inOrder.last)
    history = V2History()
  }

  /// The history has every event from this index on. Nil while it is empty.
  package var firstEventIndex: UInt64? { history.count > 0 ? history.startIndex : nil }

  /// Changes with the names and values of the keys, but not with their indexes or times to live.
  package var contentHash: Int { root.contentHash }

  /// True if clients have any keys.
  package var hasClientKeys: Bool { root.children?[V2Name("1")]?.children?.isEmpty == false }
}

extension V2NodeView {
  /// The index at which the newest file was created, here or below.
  package var newestFile: UInt64 { nodes.reduce(isDirectory ? 0 : createdIndex) { max($0, $1.newestFile) } }
}

extension V2Node {
  fileprivate var contentHash: Int {
    var hasher = Hasher()
    hasher.combine(path)
    hasher.combine(value)
    return (children ?? [:]).values.reduce(hasher.finalize()) { $0 &+ $1.contentHash }
  }
}
