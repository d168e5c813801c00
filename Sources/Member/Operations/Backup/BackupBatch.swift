import EtcdTimes
import EtcdWAL
import EtcdWire

/// Applied entries on their way to the backup.
package struct BackupBatch: Sendable {
  /// Entries that were applied together.
  package struct Group: Sendable {
    /// Behind its last entry.
    package var end: Int
    package var mark: AppliedMark
    /// The last proof, before these entries, that the member was current.
    package var proof: CommitTimes.Point?

    package init(end: Int, mark: AppliedMark, proof: CommitTimes.Point?) {
      self.proof = proof
      self.end = end
      self.mark = mark
    }
  }

  package var entries: [Entry] = []
  package var groups: [Group] = []
  /// Memory that the entries hold.
  package var bytes = 0

  package init() {}
  package var isEmpty: Bool { entries.isEmpty }

  package mutating func add(_ entry: Entry) {
    entries.append(entry)
    bytes += MemoryLayout<Entry>.stride + (entry.data?.count ?? 0)
  }
}
