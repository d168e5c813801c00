import EtcdBase

// The tree is copied on write, so that a snapshot or a listing costs the loop nothing.
//
// `freeze` begins a new epoch. No node of an earlier epoch changes any more: a write first copies the nodes on its branch. The first write
// to a directory thus copies the directory's table, but none of its children.

/// Large directories that were removed. Freeing them takes long, so the owner leaves it to a thread.
package final class V2Removed: @unchecked Sendable {
  // `@unchecked` is right here: the store has let go of this object when the thread gets it.
  var directories: [V2Node] = []

  package func free() { directories = [] }
}

extension V2Store {
  /// From now on another thread may read the nodes that the tree has now.
  func freeze() { epoch += 1 }

  /// The node at a path that exists, ready to be changed. Adds `change` to its counts and to those of the directories above it.
  @discardableResult
  func writable(_ path: String, adding change: V2Node.Counts = V2Node.Counts()) -> V2Node {
    var node: V2Node = writableRoot()
    node.counts = node.counts + change
    for part in V2Path.parts(path.cleanPath) {
      guard let child: V2Node = writableChild(V2Name(part), of: node) else { broken("no v2 node at \(path)") }
      child.counts = child.counts + change
      node = child
    }
    return node
  }

  func writableRoot() -> V2Node {
    if root.epoch != epoch { root = root.copy(in: epoch) }
    return root
  }

  /// - Parameter directory: it is writable.
  func writableChild(_ name: V2Name, of directory: V2Node) -> V2Node? {
    guard let child: V2Node = directory.children?[name] else { return nil }
    if child.epoch == epoch { return child }
    let copy: V2Node = child.copy(in: epoch)
    directory.children?[name] = copy
    return copy
  }

  /// Removes the node at a path, and everything below it. The watchers of each path get `event`.
  func remove(_ node: V2Node, at path: String, announcing event: V2Event?) {
    if let event, !watchersByPath.isEmpty {
      if node.children?.isEmpty == false { notifyBelow(node, event) }
      notify(event, at: node.path, isRemoval: true)
    }
    if node === root { return }
    let path: String = path.cleanPath
    writable(V2Path.parent(path), adding: -node.counts).children?[V2Name(V2Path.split(path).name)] = nil
    if node.hasMore(than: Limits.V2.listedNodes, recursive: true) { removed?.directories.append(node) }
  }

  /// The large directories that were removed since the last call. The store collects none before the first call.
  package func takeRemoved() -> V2Removed? {
    if removed == nil { removed = V2Removed() }
    return removed?.directories.isEmpty == true ? nil : exchange(&removed, with: V2Removed())
  }
}
