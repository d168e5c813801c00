import Base
import Storage
import Wire

/// What a stored mirror says about itself, in one row of the meta table. A later process uses the store only if it mirrors the
/// same keys.
struct MirrorRecord {
  var coverage: Coverage
  var header: ResponseHeader

  private static let key = "mirror".bytes

  /// The store is of no use to a later process.
  static func remove(from backend: any Backend) { backend.delete(.meta, key) }

  /// A range response has all the fields: a header, and pairs of a key and a range end.
  func store(in backend: any Backend) {
    let ranges = coverage.ranges.map { KeyValue(key: $0.key, value: $0.rangeEnd) }
    backend.put(.meta, Self.key, RangeResponse(header: header, kvs: ranges).encoded())
  }
}

extension MirrorRecord {
  /// Nil if the backend holds no finished copy.
  init?(in backend: any Backend) {
    guard let stored = backend.get(.meta, Self.key), let record = try? RangeResponse(decoding: stored),
      let header = record.header
    else { return nil }
    self.init(coverage: Coverage(record.kvs.map { KeyRange($0.key, $0.value) }), header: header)
  }
}
