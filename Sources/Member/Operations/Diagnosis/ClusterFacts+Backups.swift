import EtcdBase

/// What a member has found in the target of its backups.
package struct BackupFacts: Hashable, Sendable {
  /// The newest point in time that can be restored, since 1970 by the member's clock. Nil if there is none, or none is known yet.
  package var restorable: TimeSpan?
  /// Why the backups do not work at present.
  package var failure: String?
  /// The ID of the key that encrypts new backups. Nil without encryption.
  package var key: String?
  /// With encryption: the folders of this cluster that still hold unencrypted backups. Nil if there are none, or none are known.
  package var unencryptedFolders: [String]?
  package init() {}
}

extension BackupFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [
      JSONField("restorableSeconds", \.restorable), JSONField("failure", \.failure), JSONField("key", \.key),
      JSONField("unencryptedFolders", \.unencryptedFolders),
    ]
  }
}

extension ClusterFacts {
  func unencryptedBackups(of member: Member) -> Symptom? {
    guard let target = member.facts?.backupTarget, let folders = member.facts?.backup?.unencryptedFolders,
      !folders.isEmpty
    else { return nil }
    let writers = replies.filter {
      $0.facts.backupTarget == target && $0.facts.backup?.restorable != nil && $0.facts.backup?.key == nil
    }
    return member.symptom(
      .unencryptedBackups(target: target, folders: folders),
      writers.isEmpty ? nil : .encryptBackups(writers.map(\.member.title)), .removeUnencryptedBackups)
  }

  func backups(of member: Member) -> Symptom? {
    guard let facts: MemberFacts = member.facts, let target: String = facts.backupTarget else { return nil }
    if let failure = facts.backup?.failure {
      return member.symptom(.failingBackups(error: failure, restorable: facts.backup?.restorable), .fixBackups)
    }
    // A member that does not work has nothing new to back up, and the finding about that says what to do.
    guard standing(of: member).isWorking else { return nil }
    guard let restorable = facts.backup?.restorable else {
      return member.symptom(.noBackup(target: target), .awaitBackup)
    }
    guard let age = facts.clock.map({ $0.seconds - restorable.seconds }), age > Threshold.lateBackup.seconds
    else { return nil }
    return member.symptom(
      .lateBackups(
        target: target, minutes: Int(age / 60), restorable: restorable,
        isStale: age > Threshold.staleBackup.seconds), .speedUpBackups)
  }
}
