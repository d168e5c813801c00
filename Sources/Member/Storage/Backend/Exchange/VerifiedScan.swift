import EtcdBase
import EtcdChecksums

/// Scans a frozen view in slices, and compares each bucket with the view's checksums when its end is reached.
///
/// The checksums are computed from the very bytes that the visitor gets. A copy is therefore verified as a whole if all its scans succeed.
package struct VerifiedScan {
  private let view: any FrozenView
  private let expected: StoreChecksums?
  private var found: StoreChecksums = StoreChecksums()
  private var lastStart: Bytes?

  package init(_ view: any FrozenView) {
    self.view = view
    expected = view.checksums
  }

  /// A bucket begins with `after` nil. Each later slice must continue behind the last pair that was visited.
  package mutating func scan(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    guard let expected else { return view.scan(bucket, after: after, visit) }
    if after == nil { found = StoreChecksums() }
    try beginSlice(of: bucket, after: after)
    var isAtEnd: Bool = true
    view.scan(bucket, after: after) { key, value in
      found.add(bucket, key, value)
      isAtEnd = visit(key, value)
      return isAtEnd
    }
    if isAtEnd, !found.agrees(with: expected, in: bucket) { throw fail(bucket) }
  }

  /// Like `scan`, for a visitor that uses only the sizes of the values. It neither reads nor verifies them.
  mutating func scanSizes(_ bucket: Bucket, after: Bytes?, _ visit: PairVisitor) throws(BoltError) {
    try beginSlice(of: bucket, after: after)
    view.scanSizes(bucket, after: after, visit)
  }

  /// A damaged key could make the slices repeat without end.
  private mutating func beginSlice(of bucket: Bucket, after: Bytes?) throws(BoltError) {
    if let after, let lastStart, compareBytes(after, lastStart) <= 0 { throw fail(bucket) }
    lastStart = after
  }

  private func fail(_ bucket: Bucket) -> BoltError {
    let rule: String = StoreChecksums.mismatch(in: [bucket])
    view.note(damage: rule)
    return BoltError(content: "the store is damaged: \(rule)")
  }
}
