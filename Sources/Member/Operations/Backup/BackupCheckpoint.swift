import EtcdBase
import EtcdPlatform
import EtcdTimes

/// A small file in which a member records how far its backups must reach at a point in time:
///
///     0000000000000000.000000000000a5ff.r41520.20261201T030030000Z.checkpoint
///
/// The name has the last applied entry, the revision and the time. It shows that the backups of an idle cluster are current, and reveals
/// the loss of the newest files, which would leave no gap. The content has a hash to compare a restore with. A checkpoint is written only
/// after all entries up to it are in the target.
package struct BackupCheckpoint: Hashable, Comparable, Sendable {
  package var index: UInt64
  package var revision: Int64
  /// No later entry was acknowledged before this time.
  package var time: BackupTime

  /// HashKV of the member's live store.
  package struct KeysHash: Hashable, Sendable {
    /// A state with the entries up to this one gives the hash.
    package var index: UInt64
    package var revision: Int64
    package var compactRevision: Int64
    package var value: UInt32

    package init(index: UInt64, revision: Int64, compactRevision: Int64, value: UInt32) {
      self.index = index
      self.revision = revision
      self.compactRevision = compactRevision
      self.value = value
    }
  }

  package init(index: UInt64, revision: Int64, time: BackupTime) {
    self.index = index
    self.revision = revision
    self.time = time
  }

  /// Nil if this is not the name of a checkpoint.
  init?(name: some StringProtocol) {
    let parts = name.split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count == 5, let index = UInt64(parts[1], radix: 16), let revision = Int64(parts[2].dropFirst()),
      let time = BackupTime(name: parts[3])
    else { return nil }
    self.init(index: index, revision: revision, time: time)
    guard self.name == name else { return nil }
  }

  package static func < (a: Self, b: Self) -> Bool { (a.index, a.time) < (b.index, b.time) }

  var proof: CommitTimes.Point { CommitTimes.Point(index: index, revision: revision, time: time.nanoseconds) }

  package var name: String { "\(hex16(0)).\(hex16(index)).r\(revision).\(time.name).checkpoint" }

  func write(_ hash: KeysHash?, in folder: String, of target: any BackupTarget, stop: AtomicFlag)
    throws(BackupError)
  {
    let record: JSONValue = JSONValue([
      "name": .string(name),
      "hash": hash.map {
        JSONValue([
          "index": .integer($0.index), "revision": .integer($0.revision),
          "compactRevision": .integer($0.compactRevision), "value": .integer($0.value),
        ])
      },
    ])
    try target.writeRecord(record, as: "checkpoint", to: "\(folder)/\(name)", stop: stop)
  }

  /// Checks the file, and returns its hash if it has one.
  package func read(in folder: String, of target: any BackupTarget) throws(BackupError) -> KeysHash? {
    let record: JSONValue = try target.readRecord("checkpoint", from: "\(folder)/\(name)")
    guard record["name"]?.string == name else { throw .damagedRecord }
    guard let hash: JSONValue = record["hash"] else { return nil }
    guard let index: UInt64 = hash["index"]?.uint64, let revision: Int64 = hash["revision"]?.int64,
      let compacted: Int64 = hash["compactRevision"]?.int64,
      let value: UInt32 = hash["value"]?.uint64.flatMap({ UInt32(exactly: $0) })
    else { throw .damagedRecord }
    return KeysHash(index: index, revision: revision, compactRevision: compacted, value: value)
  }
}
