import EtcdBase

/// Buckets and their pairs in order, from which a bbolt image is made.
///
/// A source is read twice, in slices, and must return the same both times.
package protocol BoltSource: AnyObject {
  /// In ascending bytewise order.
  var bucketNames: [Bytes] { get }
  /// Visits the pairs of the bucket at this index of `bucketNames` in order, beginning behind `after`, until `visit`
  /// returns false.
  func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError)
  /// Like `scan`, for a visitor that uses only the sizes of the values, which therefore need not be read from the disk.
  func scanSizes(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError)
  /// The history to record in the image. Only files that leave the cluster have one: see `HistoryStamp`.
  var history: History? { get }
}

extension BoltSource {
  package var history: History? { nil }

  package func scanSizes(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    try scan(bucket, after: after, visit)
  }
}

extension BoltReader: BoltSource {}

/// A source with some pairs set or removed, or whole buckets emptied: a restored snapshot differs from its file in
/// this way.
package final class ChangedSource: BoltSource {
  private let base: any BoltSource
  private let emptied: Set<Bytes>
  /// By bucket, ascending by key. Nil removes the key.
  private let changes: [Bytes: [(key: Bytes, value: Bytes?)]]
  package let bucketNames: [Bytes]

  package init(
    _ base: any BoltSource, setting changes: [Bytes: [Key: Bytes?]], emptying emptied: Set<Bytes> = [],
    dropping dropped: Bytes? = nil
  ) {
    self.base = base
    self.emptied = emptied
    self.changes = changes.mapValues { bucket in
      bucket.sorted { $0.key < $1.key }.map { ($0.key.bytes, $0.value) }
    }
    bucketNames = Set(base.bucketNames).union(changes.keys).filter { $0 != dropped }
      .sorted { compareBytes($0, $1) < 0 }
  }

  package func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    let name = bucketNames[bucket]
    var waiting = (changes[name] ?? [])[...]
    if let after { waiting = waiting.drop { compareBytes($0.key, after) <= 0 } }
    var goesOn = true
    /// Visits the changes below `bound`. Returns true if one of them replaces `bound` itself.
    func showChanges(below bound: UnsafeRawBufferPointer?) -> Bool {
      while goesOn, let change = waiting.first {
        let order = bound.map { bound in change.key.withUnsafeBytes { compareBytes($0, bound) } } ?? -1
        if order > 0 { return false }
        waiting.removeFirst()
        if let value = change.value {
          goesOn = change.key.withUnsafeBytes { k in value.withUnsafeBytes { v in visit(k, v) } }
        }
        if order == 0 { return true }
      }
      return false
    }
    if !emptied.contains(name), let place = base.bucketNames.firstIndex(of: name) {
      try base.scan(place, after: after) { key, value in
        let isReplaced = showChanges(below: key)
        if goesOn, !isReplaced { goesOn = visit(key, value) }
        return goesOn
      }
    }
    if goesOn { _ = showChanges(below: nil) }
  }
}
