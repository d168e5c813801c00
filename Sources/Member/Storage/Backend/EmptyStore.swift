import EtcdBase

/// The store of a witness. It forgets what is written: the members are in the raft snapshots, and there is nothing else.
package final class EmptyStore: DisklessBackend, DurableStore {
  package var consistentIndex: UInt64
  package let sizeBytes: Int64 = 0
  package let sizeInUseBytes: Int64 = 0
  package let pendingBytes: Int = 0
  package let commits: UInt64 = 0
  package let lastCommitSeconds: Double? = nil
  package let shortage: BackendError? = nil
  package let openReaders: Int = 0
  package let isDefragmenting: Bool = false

  package init(consistentIndex: UInt64 = 0) { self.consistentIndex = consistentIndex }

  package func appendRow(_ revision: Revision, isTombstone: Bool, record: Bytes) {
    broken("a witness got a key")
  }
  package func scanRows(from: Revision, through: Revision, _ visit: RowVisitor) {}
  package func deleteRow(_ revision: Revision, isTombstone: Bool) {}
  package func put(_ bucket: Bucket, _ key: Bytes, _ value: Bytes) {}
  package func delete(_ bucket: Bucket, _ key: Bytes) {}
  package func get(_ bucket: Bucket, _ key: Bytes) -> Bytes? { nil }
  package func pairs(_ bucket: Bucket) -> [(key: Bytes, value: Bytes)] { [] }
  package func frozenView() -> any FrozenView { MemoryBackend().frozenView() }
  package func beginDefragment() -> Bool { false }
  package func takeDefragmentResult() -> Result<Void, BackendError>? { nil }
  package func renumber(consistentIndex: UInt64) { self.consistentIndex = consistentIndex }
  package func close() {}
}
