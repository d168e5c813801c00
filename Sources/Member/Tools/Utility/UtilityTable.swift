import Config
import Event
import Storage

/// Every command of `etcdutl`. **Add a command here.** As etcd 3.5 and 3.6: etcdutl/ctl.go.
enum UtilityTable {
  static let root: Command = Command(
    use: "etcdutl", short: "An administrative command line tool for etcd3.",
    persistentFlags: [
      .text(
        "write-out", "set the output format (fields, json, protobuf, simple, table)", default: "simple",
        shorthand: "w")
    ],
    commands: [
      backup, check, defrag, .hashKV, .migrateStore, snapshot, .version(of: "etcdutl"), .help,
      .completion(for: "etcdutl"),
    ])

  private static let snapshot = Command(
    use: "snapshot <subcommand>", short: "Manages etcd node snapshots",
    commands: [save, restore, .snapshotStatus])

  /// Scripts that use it get an error, as with 3.5.
  private static let save = Command(
    use: "save <filename>", short: "Stores an etcd node backend snapshot to a given file", isHidden: true
  ) { _ throws(Failure) in
    throw .badArguments("In order to download snapshot use: `etcdctl snapshot save ...`")
  }

  private static let restore: Command = {
    var command = Command.snapshotRestore
    command.requiredFlags = ["data-dir"]
    return command
  }()

  private static let defrag = Command(
    use: "defrag", short: "Defragments the storage of the etcd",
    flags: [.text("data-dir", "Required. Defragments a data directory not in use by etcd.")],
    requiredFlags: ["data-dir"]
  ) { invocation throws(Failure) in
    let directory = invocation.flags.text("data-dir")
    do throws(BackendError) { try defragment(directory, at: invocation.loop.wallNanoseconds) } catch {
      throw Failure(.error, "Failed to defragment etcd data[\(directory)] (\(error))")
    }
  }

  private static let backup = Command(
    use: "backup", short: "[legacy] offline backup of etcd directory",
    long: "Prefer: `etcdctl snapshot save` instead.",
    flags: [
      .text("data-dir", "Path to the etcd data dir"), .text("wal-dir", "Path to the etcd wal dir"),
      .text("backup-dir", "Path to the backup dir"), .text("backup-wal-dir", "Path to the backup wal dir"),
      .bool("with-v3", "Backup v3 backend data", default: true),
    ], requiredFlags: ["backup-dir", "data-dir"]
  ) { invocation throws(Failure) in
    let flags = invocation.flags
    do throws(V2Failure) {
      try V2Backup.run(V2Invocation(global: flags, flags: flags, arguments: invocation.arguments))
    } catch {
      Output.error(error.text)
      throw .reported
    }
  }

  private static let check = Command(
    use: "check <subcommand>", short: "commands for checking properties", commands: [.checkV2Store])
}

/// Defragments the store of a data directory that no member uses.
func defragment(_ directory: String, at wall: Int64) throws(BackendError) {
  let path = DataDirectory(directory).snap + "/db"
  try OfflineStore.defragment(path)
  LogLines.info("backend", "finished defragmenting directory", [("path", path)], at: wall)
}
