import EtcdBase
import EtcdWire

/// Keys of the meta bucket, and the encoding of their values.
package enum MetaKey {
  package static let consistentIndex = Key("consistent_index")
  /// The revision of the last compaction that was started.
  package static let scheduledCompaction = Key("scheduledCompactRev")
  /// Since etcd 3.5: the term of the entry at the consistent index, and the members that vote and learn there.
  package static let term = Key("term")
  package static let confState = Key("confState")
  /// Since etcd 3.6, which takes a store without it for one of 3.5 if there is a term.
  package static let storageVersion = Key("storageVersion")

  /// Eight big-endian bytes.
  package static func encode(_ index: UInt64) -> Bytes { withUnsafeBytes(of: index.bigEndian) { Bytes($0) } }

  /// As Go writes the struct in JSON.
  package static func encode(_ confState: ConfState) -> Bytes {
    var writer = JSONWriter()
    writer.raw("{")
    for (name, ids) in [
      ("voters", confState.voters), ("learners", confState.learners),
      ("voters_outgoing", confState.votersOutgoing),
      ("learners_next", confState.learnersNext),
    ] where !ids.isEmpty {
      writer.raw("\"\(name)\":[\(ids.map { String($0) }.joined(separator: ","))],")
    }
    writer.raw("\"auto_leave\":")
    writer.bool(confState.autoLeave)
    writer.raw("}")
    return writer.bytes
  }

  /// Nil unless there are eight bytes.
  package static func decode(_ bytes: ByteSpan) -> UInt64? {
    bytes.count == 8 ? UInt64(bigEndian: bytes.pointer.loadUnaligned(as: UInt64.self)) : nil
  }
}
