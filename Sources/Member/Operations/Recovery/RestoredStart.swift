import EtcdBase
import EtcdWire

/// The revisions with which a restored store began, and the members that are not known yet to have begun with the same ones.
///
/// Members that were restored with different bumps have the same log, so Raft lets them mix, and they give each write different revisions.
/// A `CopyStatement` names the first revision. Go etcd makes no statement, so it is asked for its revisions, and a `BumpCheck` judges them.
package struct RestoredStart: Equatable, Sendable {
  var revision: Int64
  /// 0 if nothing was ever compacted. After a bump it equals `revision`.
  var compactRevision: Int64
  /// Of the last entry that the restore has written.
  var index: UInt64
  /// Members that are added later are never among them, because they receive the store of a leader.
  var unverified: [MemberID]

  package init(revision: Int64, compactRevision: Int64, _ snapshot: SnapshotMetadata) {
    self.revision = revision
    self.compactRevision = max(0, compactRevision)
    index = snapshot.index
    unverified = snapshot.confState.voters.map { MemberID($0) }
  }

  init?(json: JSONValue) {
    guard let revision = json["revision"]?.int64, let compactRevision = json["compactRevision"]?.int64,
      let index = json["index"]?.uint64, revision >= 0
    else { return nil }
    self.revision = revision
    self.compactRevision = compactRevision
    self.index = index
    unverified = (json["unverified"]?.array ?? []).compactMap { MemberID(hex: $0.string ?? "") }
  }

  var json: JSONValue {
    JSONValue([
      "revision": .integer(revision), "compactRevision": .integer(compactRevision), "index": .integer(index),
      "unverified": .array(unverified.map { .string($0.hex) }),
    ])
  }
}
