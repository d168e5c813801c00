/// A file or directory of the v2 tree. As etcd 3.4: v2store/node.go.
final class V2Node {
  let path: String
  let createdIndex: UInt64
  var modifiedIndex: UInt64
  /// Wall clock in nanoseconds since 1970. Nil for permanent nodes.
  var expiry: Int64?
  var value: String
  /// Nil for files.
  var children: [V2Name: V2Node]?
  private(set) weak var parent: V2Node?
  /// The time of this node's valid entry in the expiry queue. Older entries are ignored.
  var queuedAt: Int64?
  /// False once the node was removed or replaced.
  var isAttached = true

  convenience init(path: String, value: String = "", isDirectory: Bool, index: UInt64, parent: V2Node?) {
    self.init(
      path: path, createdIndex: index, modifiedIndex: index, expiry: nil, value: isDirectory ? "" : value,
      isDirectory: isDirectory, parent: parent)
  }

  /// A node from a snapshot.
  init(
    path: String, createdIndex: UInt64, modifiedIndex: UInt64, expiry: Int64?, value: String, isDirectory: Bool,
    parent: V2Node?
  ) {
    self.path = path
    self.createdIndex = createdIndex
    self.modifiedIndex = modifiedIndex
    self.expiry = expiry
    self.value = value
    self.parent = parent
    children = isDirectory ? [:] : nil
  }

  var isDirectory: Bool { children != nil }
  var name: V2Name { V2Name(V2Path.split(path).name) }
  /// Names that begin with an underscore are not listed.
  var isHidden: Bool { name.text.utf8.first == UInt8(ascii: "_") }

  /// Children by name, so that every member visits them in the same order.
  var sortedChildren: [V2Node] { (children ?? [:]).sorted { $0.key < $1.key }.map(\.value) }

  /// Number of files below, or 1 for a file.
  var fileCount: Int { children?.values.reduce(0) { $0 + $1.fileCount } ?? 1 }

  /// Removes the node from its directory.
  func detach() {
    let name = name
    if let parent, parent.children?[name] === self { parent.children?[name] = nil }
    isAttached = false
  }

  /// Describes why the values do not match. Nil if they do. An empty value or index 0 matches everything.
  func mismatch(value wanted: String, index: UInt64) -> String? {
    let valueDiffers = !wanted.isEmpty && !value.hasBytes(of: wanted)
    let indexDiffers = index != 0 && modifiedIndex != index
    switch (valueDiffers, indexDiffers) {
    case (false, false): return nil
    case (true, false): return "[\(wanted) != \(value)]"
    case (false, true): return "[\(index) != \(modifiedIndex)]"
    case (true, true): return "[\(wanted) != \(value)] [\(index) != \(modifiedIndex)]"
    }
  }

  // MARK: Views

  /// The node. With `recursive`, also everything below that is not hidden.
  func view(recursive: Bool, now: Int64) -> V2NodeView {
    var view = bareView(now: now)
    if isDirectory, recursive { view.nodes = visibleChildren(recursive: true, now: now) }
    return view
  }

  /// The node with at least one level below, as reads return it.
  func listing(key: String, recursive: Bool, isSorted: Bool = true, now: Int64) -> V2NodeView {
    var view = bareView(now: now)
    view.key = key
    guard isDirectory else { return view }
    view.nodes =
      isSorted
      ? visibleChildren(recursive: recursive, now: now) : unsortedChildren(recursive: recursive, now: now)
    return view
  }

  private func bareView(now: Int64) -> V2NodeView {
    var view = V2NodeView(key: path, modifiedIndex: modifiedIndex, createdIndex: createdIndex)
    if isDirectory { view.isDirectory = true } else { view.value = value }
    (view.expiration, view.ttl) = expirationAndTTL(now: now)
    return view
  }

  private func visibleChildren(recursive: Bool, now: Int64) -> [V2NodeView] {
    sortedChildren.filter { !$0.isHidden }.map { $0.view(recursive: recursive, now: now) }
  }

  /// Sorting very many children costs ten times as much as collecting them.
  private func unsortedChildren(recursive: Bool, now: Int64) -> [V2NodeView] {
    var views: [V2NodeView] = []
    views.reserveCapacity(children?.count ?? 0)
    for (name, child) in children ?? [:] where name.text.utf8.first != UInt8(ascii: "_") {
      var view = child.bareView(now: now)
      if child.isDirectory, recursive { view.nodes = child.unsortedChildren(recursive: true, now: now) }
      views.append(view)
    }
    return views
  }

  /// True if a listing would have more than `limit` nodes.
  func hasMore(than limit: Int, recursive: Bool) -> Bool {
    var left = limit
    return exhausts(&left, recursive: recursive)
  }

  private func exhausts(_ left: inout Int, recursive: Bool) -> Bool {
    left -= children?.count ?? 0
    if left < 0 { return true }
    guard recursive, let children else { return false }
    for child in children.values where child.isDirectory {
      if child.exhausts(&left, recursive: true) { return true }
    }
    return false
  }

  /// Rounded up, so that an existing node never shows 0.
  func expirationAndTTL(now: Int64) -> (Int64?, Int64) {
    guard let expiry else { return (nil, 0) }
    let (left, isFar) = expiry.subtractingReportingOverflow(now)
    if isFar { return (expiry, Int64.max / 1_000_000_000) }
    let seconds = left / 1_000_000_000
    return (expiry, left % 1_000_000_000 > 0 ? seconds + 1 : seconds)
  }
}
