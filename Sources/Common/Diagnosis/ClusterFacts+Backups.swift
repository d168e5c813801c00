import EtcdBase

/// What a member has found in the target of its backups.
package struct BackupFacts: Hashable, Sendable {
  /// The newest point in time that can be restored, since 1970 by the member's clock. Nil if there is none, or none is known yet.
  package var restorable: TimeSpan?
  /// Why the backups do not work at present.
  package var failure: String?
  /// The ID of the key that encrypts new backups. Nil without encryption.
  package var key: String?
  package init() {}
}

extension BackupFacts: JSONRecord {
  package static var fields: [JSONField<Self>] {
    [JSONField("restorableSeconds", \.restorable), JSONField("failure", \.failure), JSONField("key", \.key)]
  }
}

extension ClusterFacts {
  func backups(of member: Member) -> Finding? {
    guard let facts: MemberFacts = member.facts, let target: String = facts.backupTarget else { return nil }
    let verify: Finding.Step = Self.onMachine(
      of: member, "test a restore" + Self.backupAccess(facts),
      run: [etcdctl.program, "backup", "verify", target].map(EtcdctlCall.quoted).joined(separator: " "))
    func finding(_ severity: Finding.Severity, _ text: String, _ advice: String? = nil) -> Finding {
      Finding(severity, .backup, member: member.title, text, remedy: advice.map { Finding.Step($0) }, verify)
    }
    guard let backup: BackupFacts = facts.backup else {
      return finding(.warning, "does not report whether its backups in \(target) can be restored")
    }
    let reach: String =
      backup.restorable.map { "The newest state known to be restorable is from \(Self.text(of: $0))" }
      ?? "No backup is known to be restorable"
    if let failure: String = backup.failure {
      return finding(
        .problem, "has failing backups: \(failure). \(reach)",
        "fix the cause; the member retries automatically")
    }
    guard let restorable: TimeSpan = backup.restorable else {
      return finding(
        .warning, "has not found a restorable backup in \(target) yet",
        "wait until it has checked the target or written its first snapshot")
    }
    // Without a leader nothing new can be backed up, and the finding about that says what to do.
    guard let now: TimeSpan = facts.clock, facts.leader != .none else { return nil }
    let age: Double = now.seconds - restorable.seconds
    guard age > Threshold.lateBackup.seconds else { return nil }
    return finding(
      age > Threshold.staleBackup.seconds ? .problem : .warning,
      "has backups in \(target) that lag by \(Int(age / 60)) minutes. \(reach)",
      "check the speed of the target, and the member's log")
  }

  /// A clause that names what else a command needs to read the member's backups. Empty if it needs nothing.
  static func backupAccess(_ facts: MemberFacts) -> String {
    let flags: [String] =
      (facts.backup?.key == nil ? [] : ["--encryption-key-file"])
      + (facts.backupTarget?.hasPrefix("s3://") == true ? ["the member's S3 settings"] : [])
    return flags.isEmpty ? "" : ", adding " + list(flags)
  }

  /// For the summary: one member's backups are enough for a restore. Nil if no member reports one.
  var backupSummary: String? {
    replies.compactMap(\.facts.backup?.restorable).max().map { "backups restorable to " + Self.text(of: $0) }
  }

  private static func text(of time: TimeSpan) -> String {
    CivilTime(nanoseconds: time.nanoseconds).text(decimals: 0)
  }
}
