import EtcdBase

/// The backups that a member makes by itself.
package struct BackupSettings: Hashable, Sendable {
  /// A directory or `s3://BUCKET/PREFIX`; empty: no backups.
  package var target = ""
  /// Between two snapshots. The entries between them are written all the time.
  package var interval = TimeSpan.zero
  /// How long every moment can be restored. Zero: for ever.
  package var retention = TimeSpan.zero
  /// A configuration file gave the retention as a number without a unit.
  var isRetentionPlain: Bool = false
  // What is empty comes from the variables of AWS's tools.
  package var endpoint = ""
  package var region = ""
  package var credentialsFile = ""
  /// Where a request names the bucket: `auto`, `path` or `virtual`.
  package var addressing: String = "auto"
  /// The keys that encrypt the backups. Empty: they are not encrypted.
  package var keyFile: String = ""

  /// What is wrong with the settings; nil if nothing is.
  var fault: String? {
    if !["auto", "path", "virtual"].contains(addressing) {
      return "--backup-s3-addressing must be auto, path or virtual (set to \(goQuoted(addressing)))"
    }
    if target.isEmpty {
      if addressing != "auto" { return "--backup-s3-addressing belongs to --backup-dir" }
      if !keyFile.isEmpty { return "--backup-encryption-key-file belongs to --backup-dir" }
      return endpoint.isEmpty && region.isEmpty && credentialsFile.isEmpty
        ? nil
        : "--backup-s3-endpoint, --backup-s3-region and --backup-s3-credentials-file belong to --backup-dir"
    }
    if target.contains("://"), !target.hasPrefix("s3://") || target.dropFirst(5).first ?? "/" == "/" {
      return "--backup-dir must be a directory or s3://BUCKET/PREFIX (set to \(goQuoted(target)))"
    }
    if interval < Limits.Backup.shortestSetting {
      return
        "--backup-interval must be at least 1s (set to \(GoDuration.text(interval))). Write it with a unit, such as 6h: "
        + "a plain number in a configuration file means nanoseconds"
    }
    return retentionFault
  }

  /// Refuses a retention that is most likely a mistake, because it would delete backups.
  private var retentionFault: String? {
    if retention == .zero { return nil }
    if retention < .zero { return "--backup-retention must not be negative" }
    let understood: String = GoDuration.text(retention)
    let advice: String =
      "and would delete all older backups. Write a time such as 168h for a week, or 0 to keep all backups"
    if isRetentionPlain, retention < Limits.Backup.shortestPlainRetention {
      return
        "backup-retention: \(retention.nanoseconds) has no unit, so it means nanoseconds. That is \(understood), \(advice)"
    }
    let isRehearsal: Bool = interval < Limits.Backup.rehearsalTime
    let shortest: TimeSpan = isRehearsal ? Limits.Backup.shortestSetting : Limits.Backup.rehearsalTime
    if retention >= shortest { return nil }
    return "--backup-retention is \(understood), which is less than \(GoDuration.text(shortest)) \(advice)"
  }
}
