import EtcdBase
import EtcdWire

/// Decides as Go etcd does whether a user may name an *empty range*, which ends at or before its first key.
///
/// Such a range touches no key, but the verdict decides whether the other operations of its transaction are applied, so all members must
/// reach the same one. Go searches a red-black tree of the user's permissions for one that holds the first key. It gives up below a
/// permission that lies before that key, unless the permission also begins before the range's end. The verdict therefore depends on the
/// shape of the tree, which this type reproduces. For example, with permissions for the prefixes a, b and c, the root is b. The range from
/// c1 to c is allowed, and the one from c1 to a is not.
///
/// For all other ranges, Go's verdict is that of `KeyIntervals`. As etcd 3.4 to 3.7: pkg/adt/interval_tree.go, Insert and Contains.
struct PermissionTree {
  /// Permissions with the same first key are ordered by their ends, as in 3.7. Otherwise they keep their order.
  let ordersByEnd: Bool
  private var root: Node?

  /// Go takes an empty key as larger than all others.
  private enum Bound: Comparable {
    case key(Key)
    case infinity

    init(_ bytes: Bytes) { self = bytes.isEmpty ? .infinity : .key(Key(bytes)) }
  }

  private enum Side {
    case left, right

    var opposite: Side { self == .left ? .right : .left }
  }

  private final class Node {
    let begin: Bound
    let end: Bound
    var isRed: Bool = true
    private var left: Node?
    private var right: Node?

    init(_ permission: Permission) {
      begin = Bound(permission.key)
      switch permission.rangeEnd {
      case []: end = Bound(permission.key + [0])
      case RangeEnd.open: end = .infinity
      default: end = Bound(permission.rangeEnd)
      }
    }

    subscript(side: Side) -> Node? {
      get { side == .left ? left : right }
      set { if side == .left { left = newValue } else { right = newValue } }
    }

    /// Lets the child on `side` take this node's place, and returns it.
    func rotated(raising side: Side) -> Node {
      guard let child: Node = self[side] else { return self }
      self[side] = child[side.opposite]
      child[side.opposite] = self
      return child
    }
  }

  /// - Parameter permissions: in the order of the user's roles, and including those without a key, which Go etcd stored before 3.4.25.
  init(_ permissions: [Permission], ordersByEnd: Bool) {
    self.ordersByEnd = ordersByEnd
    for permission in permissions {
      root = inserting(Node(permission), below: root)
      root?.isRed = false
    }
  }

  func permits(emptyRangeFrom key: Bytes, to rangeEnd: Bytes) -> Bool {
    let first = Bound(key)
    let end = Bound(rangeEnd)
    func search(_ node: Node?) -> Bool {
      guard let node else { return false }
      if first < node.begin { return search(node[.left]) }
      if first < node.end { return true }
      return node.begin < end && (search(node[.left]) || search(node[.right]))
    }
    return search(root)
  }

  /// The insertion of Cormen et al., "Introduction to Algorithms", chapter 13. Returns the new top of the subtree.
  private func inserting(_ new: Node, below top: Node?) -> Node {
    guard let top else { return new }
    let isBefore: Bool = new.begin == top.begin ? ordersByEnd && new.end < top.end : new.begin < top.begin
    let side: Side = isBefore ? .left : .right
    let child: Node = inserting(new, below: top[side])
    top[side] = child
    let isInnerRed: Bool = child[side.opposite]?.isRed == true
    guard child.isRed, isInnerRed || child[side]?.isRed == true else { return top }
    top.isRed = true
    if let sibling: Node = top[side.opposite], sibling.isRed {
      child.isRed = false
      sibling.isRed = false
      return top
    }
    if isInnerRed { top[side] = child.rotated(raising: side.opposite) }
    top[side]?.isRed = false
    return top.rotated(raising: side)
  }
}
