import Backup
import Base
import CLI
import Config
import Event
import Storage

// backup: what members have written to `--backup-dir`. etcd has no such command.

extension Command {
  package static let backup: Command = Command(
    use: "backup <subcommand>", short: "Shows and checks the backups that members make by themselves",
    commands: [
      Command(
        use: "list <directory or s3://bucket/prefix>", short: "Shows which moments can be restored",
        long: """
          Shows the backups of each member: from when to when every moment can be restored, and what is missing between.

          A member that got a new data directory, or began a new timeline, begins a new row. The history is shown as SYSTEM/TIMELINE.
          """, flags: backupFlags, run: list),
      Command(
        use: "verify <directory or s3://bucket/prefix>", short: "Reads all backups and checks them",
        long: "Reads every file, and checks its checksums and that no entry is missing between two files.",
        flags: backupFlags, run: verify),
    ], isOurs: true)

  /// What an object store needs. The keys come from the environment or a file.
  package static let backupFlags: [CommandFlag] = [
    .text("s3-endpoint", "URL of an S3-compatible store; without it $AWS_ENDPOINT_URL, or Amazon's"),
    .text("s3-region", "Region of the bucket; without it $AWS_REGION, or us-east-1"),
    .text(
      "s3-credentials-file",
      "File with the keys or a credential_process; without it $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, "
        + "or ~/.aws/credentials and ~/.aws/config"),
    .text(
      "s3-addressing",
      "Where requests name the bucket: path or virtual (in the host name); without it path unless the store refuses it"
    ),
  ]
}

extension Invocation {
  func backupTarget(_ place: String) throws(Failure) -> any BackupTarget {
    try Failure.describing(code: .badArguments) {
      try BackupLocation(
        place, endpoint: flags.text("s3-endpoint"), region: flags.text("s3-region"),
        credentialsFile: flags.text("s3-credentials-file"), addressing: flags.text("s3-addressing")
      ).open()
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
  let (_, objects) = try invocation.listedTarget("list")
  let sizes = Dictionary(objects.map { ($0.path, $0.bytes) }, uniquingKeysWith: { first, _ in first })
  let rows = BackupChain.chains(of: objects.map(\.path)).map { BackupRow($0, sizes) }
  switch format {
  case "json": Output.line(JSONValue.array(rows.map(\.json)).serialized())
  case "table": Output.write(Table.text(BackupRow.header, rows.flatMap(\.cells)))
  default:
    for row in rows { Output.line(row.text) }
    if rows.isEmpty { Output.errorLine("there are no backups yet") }
  }
}

private func verify(_ invocation: Invocation) throws(Failure) {
  let (target, objects) = try invocation.listedTarget("verify")
  let directory: ScratchDirectory = try Failure.describing { try ScratchDirectory() }
  defer { withExtendedLifetime(directory) {} }
  let reader: BackupReader = BackupReader(target)
  var problems = 0
  let progress = Progress(besideOutput: true)
  for chain in BackupChain.chains(of: objects.map(\.path)) {
    let files = chain.files
    for (number, file) in files.enumerated() {
      progress.show(at: invocation.loop.clock) { "\(chain.path): \(number + 1) of \(files.count) files" }
      do {
        let local: String = directory.path + "/" + file.name
        guard let found: BackupFile = try reader.fetch(file, in: chain.path, to: local) else { continue }
        try check(local, found, label: chain.label)
        try SystemDisk().remove(local)
      } catch is BackupReader.Expired {
        continue
      } catch {
        progress.clear()
        let fault = (error as? WALError)?.fault ?? "\(error)"
        Output.line("\(chain.path)/\(file.name): \(fault)")
        problems += 1
      }
    }
    progress.clear()
    for label in chain.labels {
      do throws(BackupError) { _ = try label.read(in: chain.path, of: target) } catch {
        Output.line("\(chain.path)/\(label.name): \(error)")
        problems += 1
      }
    }
    for gap in BackupRow.gaps(chain) {
      Output.line("\(chain.path): moments are missing \(gap)")
      problems += 1
    }
    Output.line("\(chain.path): \(files.count) files read")
  }
  if problems > 0 { throw Failure(.error, "\(problems) problems were found") }
}

private func check(_ path: String, _ file: BackupFile, label: BackupLabel?) throws {
  if file.isSnapshot {
    let snapshot = try SnapshotFile(path: path)
    try snapshot.checkDigest()
    _ = try snapshot.status()
    return try snapshot.checkHistory(is: label)
  }
  let source = try SystemDisk().open(path, .read)
  defer { source.close() }
  try file.checkLog(source)
}
