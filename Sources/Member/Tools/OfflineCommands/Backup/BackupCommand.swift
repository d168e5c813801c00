import EtcdBackup
import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdEvent

// backup: what members have written to `--backup-dir`. etcd has no such command.

extension Command {
  package static let backup: Command = Command(
    use: "backup <subcommand>", short: "Lists and verifies continuous backups",
    commands: [
      Command(
        use: "list <directory or s3://bucket/prefix>", short: "Lists the points in time that can be restored",
        long: """
          Shows the backups of each member: from when to when every moment can be restored, and what is missing between.
          Also shows the periods for which no member has recorded exactly when changes were made.

          A member that got a new data directory, or began a new timeline, begins a new row. The history is shown as SYSTEM/TIMELINE.
          """, flags: backupFlags, run: list),
      Command(
        use: "verify <directory or s3://bucket/prefix>",
        short: "Reads all backups, and restores the newest state as a test",
        long: """
          Reads every file, and checks its checksums and that no entry is missing. Then restores the newest state into a
          temporary directory, and compares the hash of its keys with the one that the member has recorded.

          The exit code is 0 only if all of that succeeds. $TMPDIR needs three times the size of the store.
          """,
        flags: [
          .duration(
            "max-age", "Fail if the newest restorable state is older than this, such as 15m", default: "0s"),
          .text("history", "Restore this system or timeline; defaults to the newest timeline of each cluster"),
        ] + backupFlags, run: verify),
    ], isOurs: true)

  /// What reading backups needs. Secrets come from the environment or from files, never from a flag.
  package static let backupFlags: [CommandFlag] = [
    .text("encryption-key-file", "File with the keys of encrypted backups, one per line"),
    .bool(
      "allow-unencrypted",
      "With --encryption-key-file, also read files that are not encrypted, and so not authenticated"),
    .text(
      "s3-endpoint",
      "URL of an S3-compatible store; defaults to $AWS_ENDPOINT_URL_S3, $AWS_ENDPOINT_URL, the endpoint_url of the AWS profile, or Amazon's"
    ),
    .text("s3-region", "Region of the bucket; defaults to $AWS_REGION, that of ~/.aws/config, or us-east-1"),
    .text(
      "s3-credentials-file",
      "File with the keys or a credential_process; defaults to $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, "
        + "or ~/.aws/credentials and ~/.aws/config"),
    .text(
      "s3-addressing",
      "Where requests name the bucket: path or virtual (in the host name); defaults to path unless the store refuses it"
    ),
  ]
}

extension Invocation {
  func backupTarget(_ place: String) throws(Failure) -> any BackupTarget {
    let keyFile: String = flags.text("encryption-key-file")
    if keyFile.isEmpty, flags.isChanged("encryption-key-file") {
      throw .badArguments("--encryption-key-file needs the name of a file")
    }
    return try Failure.describing(code: .badArguments) {
      try BackupLocation(
        place, endpoint: flags.text("s3-endpoint"), region: flags.text("s3-region"),
        credentialsFile: flags.text("s3-credentials-file"), addressing: flags.text("s3-addressing")
      ).open(keys: BackupKeyFile(path: keyFile), allowsUnencrypted: flags.bool("allow-unencrypted"))
    }
  }

  /// Throws if a single snapshot file is encrypted, or is expected to be. Only whole backup folders can be decrypted.
  func refuseEncryption(ofFile path: String) throws(Failure) {
    var start: Bytes = []
    if let file: any DiskFile = try? SystemDisk().open(path, .read) {
      start = (try? file.read(count: 8, at: 0)) ?? []
      file.close()
    }
    if EncryptedFile.begins(start) {
      throw .badArguments(
        "\(path) is part of an encrypted backup: give its folder with --from, and --encryption-key-file")
    }
    if flags.isChanged("encryption-key-file") {
      throw .badArguments(
        "--encryption-key-file needs a directory or bucket of backups in --from, not a snapshot file")
    }
  }

  fileprivate func listedTarget(_ command: String) throws(Failure) -> (any BackupTarget, [BackupObject]) {
    let target = try backupTarget(
      expectArguments(1, "backup \(command) needs one directory or s3://BUCKET/PREFIX")[0])
    return (target, try Failure.describing { try target.list("") })
  }
}

private func list(_ invocation: Invocation) throws(Failure) {
  let format = invocation.flags.text("write-out")
  guard ["simple", "table", "json"].contains(format) else {
    throw Failure(.badFeature, "unsupported output format")
  }
  let (target, objects) = try invocation.listedTarget("list")
  let sizes = Dictionary(objects.map { ($0.path, $0.bytes) }, uniquingKeysWith: { first, _ in first })
  var rows = BackupChain.chains(of: objects.map(\.path)).map { BackupRow($0, sizes) }
  do { try BackupRow.compare(&rows, in: target) } catch {
    Output.errorLine(
      "Warning: uncertain periods are not listed, because a temporary file cannot be used: \(error)")
  }
  switch format {
  case "json": Output.line(JSONValue.array(rows.map(\.json)).serialized())
  case "table":
    Output.write(Table.text(BackupRow.header, rows.flatMap(\.cells)))
    for note in rows.flatMap(\.footnotes) { Output.errorLine(note) }
  default:
    for row in rows { Output.line(row.text) }
    if rows.isEmpty { Output.errorLine("there are no backups yet") }
  }
}

private func verify(_ invocation: Invocation) throws(Failure) {
  if invocation.flags.isChanged("max-age"), invocation.flags.duration("max-age") <= .zero {
    throw .badArguments("--max-age must be positive, such as 15m")
  }
  let (target, objects) = try invocation.listedTarget("verify")
  try Failure.describing { try BackupVerification(invocation, target, objects).run() }
}
