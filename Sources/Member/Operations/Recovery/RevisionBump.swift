import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk

/// The revision bump of a forced start that is not complete yet.
package struct RevisionBump {
  /// 0 if the start only has entries to skip.
  package let amount: Int64
  /// See `ForcedCluster.abandonedChanges`. The WAL keeps these entries until a snapshot replaces it, and soon counts them as committed.
  package var skipped: [UInt64] = []
  /// The store is saved as a `PreBumpCopy` first.
  package var keepsCopy: Bool = false
  /// The revision at the end of the log. Nil until the log is applied.
  package var branchPoint: Int64?

  package init(amount: Int64) { self.amount = amount }

  package static func file(_ disk: any Disk, _ directory: DataDirectory) -> RecordFile {
    RecordFile(disk, in: directory.member, "pending-bump")
  }

  /// Whether a store at this revision still has room for writes after the bump.
  package func fits(after revision: Int64) -> Bool {
    (0...Limits.History.revisionBump).contains(amount) && revision <= Int64(Limits.Raft.index) - amount
  }

  /// Writes the same rows as `snapshot restore --bump-revision --mark-compacted`. They take effect when the store is opened again.
  package static func raise(_ backend: any Backend, to revision: Int64) {
    let place = Revision(main: revision)
    backend.appendRow(place, isTombstone: false, record: [])
    backend.put(.meta, MetaKey.scheduledCompaction.bytes, RevisionKey.encode(place, isTombstone: false))
  }
}

extension RevisionBump {
  package init?(json: JSONValue) {
    guard let amount = json["amount"]?.int64 else { return nil }
    self.init(amount: amount)
    branchPoint = json["branchPoint"]?.int64
    skipped = (json["skipped"]?.array ?? []).compactMap(\.uint64)
    keepsCopy = json["keepsCopy"]?.bool ?? false
    guard fits(after: branchPoint ?? 0) else { return nil }
  }

  package var json: JSONValue {
    JSONValue([
      "amount": .integer(amount), "branchPoint": branchPoint.map { .integer($0) },
      "skipped": .array(skipped.map { .integer($0) }), "keepsCopy": .bool(keepsCopy),
    ])
  }
}
