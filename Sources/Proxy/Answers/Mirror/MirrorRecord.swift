import EtcdBackend
import EtcdBase
import EtcdWire

/// What a stored mirror says about itself, in one row of the meta table. A later process uses the store only if it mirrors the
/// same keys.
struct MirrorRecord {
  var coverage: Coverage
  var header: ResponseHeader
  /// Nil for a copy from Go members, or one that an earlier release wrote.
  var history: History?

  private static let key = "mirror".bytes
  private static let historyKey = "mirrorHistory".bytes

  /// Marks a copy with absolute keys. Before 0.4.0, a proxy with a namespace stored its keys without the prefix.
  static let absoluteKeysMark: Bytes = "mirrorAbsoluteKeys".bytes

  static func store(_ history: History, in backend: any Backend) {
    backend.put(.meta, historyKey, history.json.serialized())
  }

  /// The store is of no use to a later process.
  static func remove(from backend: any Backend) { backend.delete(.meta, key) }

  /// A range response has all the fields: a header, and pairs of a key and a range end.
  func store(in backend: any Backend) {
    let ranges = coverage.ranges.map { KeyValue(key: $0.key, value: $0.rangeEnd) }
    backend.put(.meta, Self.key, RangeResponse(header: header, kvs: ranges).encoded())
    backend.put(.meta, Self.absoluteKeysMark, [1])
    if let history { Self.store(history, in: backend) }
  }
}

extension MirrorRecord {
  /// Nil if the backend holds no finished copy.
  init?(in backend: any Backend) {
    guard let stored = backend.get(.meta, Self.key), let record = try? RangeResponse(decoding: stored),
      let header = record.header
    else { return nil }
    let json: JSONValue? = backend.get(.meta, Self.historyKey).flatMap { try? JSONValue(parsing: $0) }
    self.init(
      coverage: Coverage(record.kvs.map { KeyRange($0.key, $0.value) }), header: header,
      history: json.flatMap { History(json: $0) })
  }
}
