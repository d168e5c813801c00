import EtcdBase

/// A file or directory of the v2 tree. As etcd 3.4: v2store/node.go.
///
/// Other threads may read a node of an earlier epoch, so the store changes only a copy of it: see `V2Store+Branches`. They never read
/// `counts` and `due`.
final class V2Node: @unchecked Sendable {
  /// Of a node and everything below it.
  struct Counts: Equatable {
    var files: Int = 0
    /// Nodes with a TTL.
    var expiring: Int = 0

    static func + (a: Counts, b: Counts) -> Counts {
      Counts(files: a.files + b.files, expiring: a.expiring + b.expiring)
    }
    static prefix func - (a: Counts) -> Counts { Counts(files: -a.files, expiring: -a.expiring) }
  }

  let path: String
  let createdIndex: UInt64
  var modifiedIndex: UInt64
  /// Wall clock in nanoseconds since 1970. Nil for permanent nodes.
  var expiry: Int64?
  var value: String
  /// Nil for files.
  var children: [V2Name: V2Node]?
  var counts: Counts
  /// This node's valid entry in the expiry queue. Older entries are ignored.
  var due: V2Due?
  private(set) var epoch: Int = 0

  convenience init(path: String, value: String = "", isDirectory: Bool, index: UInt64, expiry: Int64? = nil) {
    self.init(
      path: path, createdIndex: index, modifiedIndex: index, expiry: expiry, value: isDirectory ? "" : value,
      isDirectory: isDirectory)
  }

  /// A node from a snapshot.
  init(
    path: String, createdIndex: UInt64, modifiedIndex: UInt64, expiry: Int64?, value: String, isDirectory: Bool
  ) {
    self.path = path
    self.createdIndex = createdIndex
    self.modifiedIndex = modifiedIndex
    self.expiry = expiry
    self.value = value
    children = isDirectory ? [:] : nil
    counts = Counts(files: isDirectory ? 0 : 1, expiring: expiry == nil ? 0 : 1)
  }

  /// The copy takes this node's place in the expiry queue.
  func copy(in epoch: Int) -> V2Node {
    let copy: V2Node = V2Node(
      path: path, createdIndex: createdIndex, modifiedIndex: modifiedIndex, expiry: expiry, value: value,
      isDirectory: false)
    (copy.children, copy.counts, copy.due, copy.epoch) = (children, counts, due, epoch)
    due?.node = copy
    return copy
  }

  /// Adds or replaces a child. Returns the change of `counts`, which the caller makes here and above.
  func setChild(_ name: V2Name, _ child: V2Node) -> Counts {
    children?.updateValue(child, forKey: name).map { child.counts + -$0.counts } ?? child.counts
  }

  /// Adds a child to a directory that is not in a tree yet.
  func adopt(_ child: V2Node, as name: V2Name) {
    if isDirectory { counts = counts + setChild(name, child) }
  }

  var isDirectory: Bool { children != nil }
  var name: V2Name { V2Name(V2Path.split(path).name) }
  /// Names that begin with an underscore are not listed.
  var isHidden: Bool { name.text.utf8.first == UInt8(ascii: "_") }

  /// Children by name, so that every member visits them in the same order.
  var sortedChildren: [V2Node] { (children ?? [:]).sorted { $0.key < $1.key }.map(\.value) }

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

  /// The node without its children.
  func view(now: Int64) -> V2NodeView {
    var view = V2NodeView(key: path, modifiedIndex: modifiedIndex, createdIndex: createdIndex)
    if isDirectory { view.isDirectory = true } else { view.value = value }
    (view.expiration, view.ttl) = expirationAndTTL(now: now)
    return view
  }

  /// The node with one level below, as reads return it; with `recursive` all levels. Hidden nodes are left out.
  func listing(key: String, recursive: Bool, now: Int64) -> V2NodeView {
    var view = view(now: now)
    view.key = key
    guard isDirectory else { return view }
    view.nodes = sortedChildren.filter { !$0.isHidden }.map {
      recursive && $0.isDirectory ? $0.listing(key: $0.path, recursive: true, now: now) : $0.view(now: now)
    }
    return view
  }

  /// True if a listing would have more than `limit` nodes. Each kilobyte of a value counts as one more.
  func hasMore(than limit: Int, recursive: Bool) -> Bool {
    var left = limit
    return exhausts(&left, recursive: recursive)
  }

  private func exhausts(_ left: inout Int, recursive: Bool) -> Bool {
    left -= children?.count ?? 0
    if left < 0 { return true }
    return (children ?? [:]).values.contains { child in
      left -= child.value.utf8.count / Limits.Range.rowBytes
      return recursive ? child.exhausts(&left, recursive: true) : left < 0
    }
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
