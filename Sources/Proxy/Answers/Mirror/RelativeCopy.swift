import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWire

/// A copy that a proxy with a namespace stored before 0.4.0. Its keys lack the prefix.
///
/// It is converted instead of reloaded, so that a proxy that is upgraded during an outage keeps serving. Like any stored copy, the result
/// is verified against the cluster before the mirror follows it.
package struct RelativeCopy {
  private struct Damage: Error, CustomStringConvertible {
    var description: String { "the file is damaged" }
  }

  private let record: MirrorRecord
  private let store: Store

  /// Nil unless the backend holds such a copy of these keys.
  package init?(in backend: any Backend, relative coverage: Coverage) {
    guard backend.get(.meta, MirrorRecord.absoluteKeysMark) == nil, let record = MirrorRecord(in: backend),
      record.coverage == coverage
    else { return nil }
    self.record = record
    store = Store(backend: backend, leases: NoLeases())
  }

  /// Writes the current keys to an empty backend, which holds a finished copy unless this throws. The caller commits the last rows.
  package func convert(into backend: any DurableStore, prefix: Bytes, absolute coverage: Coverage) throws {
    let converted = Store(backend: backend, leases: NoLeases())
    converted.beginCopy(at: store.currentRevision)
    var request = RangeRequest(key: [0], rangeEnd: [0], limit: Limits.Mirror.firstPageKeys)
    while true {
      let page = try store.range(request)
      guard store.damagedReads == 0 else { throw Damage() }
      for var pair in page.kvs {
        request.key = pair.key + [0]
        pair.key = prefix + pair.key
        guard converted.copy(pair) else { throw Damage() }
      }
      guard page.more else { break }
      if !backend.hasRoomForRows { try backend.commitUnlessFull() }
    }
    converted.finishCopy()
    MirrorRecord(coverage: coverage, header: record.header, history: record.history).store(in: backend)
  }
}
