// The scans for modules outside the unsafe core. Each span is valid during one visit, which the compiler checks.

import EtcdBase

/// Returns false to stop the scan.
package typealias SpanVisitor = (_ key: ByteSpan, _ value: ByteSpan) -> Bool

extension Backend {
  /// See `scanRows`.
  package func forEachRow(
    from: Revision, through: Revision, _ visit: (Revision, _ isTombstone: Bool, _ record: ByteSpan) -> Bool
  ) {
    scanRows(from: from, through: through) { visit($0, $1, $2.span) }
  }
}

extension VerifiedScan {
  package mutating func forEachPair(in bucket: Bucket, after: Bytes?, _ visit: SpanVisitor) throws(BoltError) {
    try scan(bucket, after: after) { visit($0.span, $1.span) }
  }
}

extension BoltSource {
  package func forEachPair(in bucket: Int, after: Bytes?, _ visit: SpanVisitor) throws(BoltError) {
    try scan(bucket, after: after) { visit($0.span, $1.span) }
  }
}

extension NewStore {
  /// See `load`.
  package func loadPairs(into bucket: Bucket, _ scan: @escaping (SpanVisitor) throws(BackendError) -> Void)
    throws(BackendError) -> Bytes?
  {
    try load(bucket) { visit throws(BackendError) in try scan { visit($0.pointer, $1.pointer) } }
  }
}
