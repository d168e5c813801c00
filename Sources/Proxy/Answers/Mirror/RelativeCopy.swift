import EtcdBackend
import EtcdBase
import EtcdMVCC

/// The copy that a proxy with a namespace stored before 0.4.0. Its keys lack the prefix.
///
/// It is converted instead of reloaded, so that a proxy that is upgraded during an outage keeps serving. Like any stored copy, the result
/// is verified against the cluster before the mirror follows it.
package enum RelativeCopy {
  package static func exists(in backend: any Backend, of relative: Coverage) -> Bool {
    backend.get(.meta, MirrorRecord.absoluteKeysMark) == nil && MirrorRecord(in: backend)?.coverage == relative
  }

  /// Writes the current keys to an empty store, which holds a finished and durable copy unless this throws.
  package static func convert(_ old: any Backend, into new: any DurableStore, prefix: Bytes, absolute: Coverage)
    throws
  {
    for row in ["confirmedAt".bytes, "open".bytes] {
      if let value = old.get(.meta, row) { new.put(.meta, row, value) }
    }
    try Store(backend: old, leases: NoLeases()).copyKeys(
      into: new, prefix: prefix, pageKeys: Limits.Mirror.firstPageKeys, batchBytes: Limits.Mirror.unwrittenBytes
    )
    var record: MirrorRecord? = MirrorRecord(in: old)
    record?.coverage = absolute
    record?.store(in: new)
    try new.commitUnlessFull()
  }
}
