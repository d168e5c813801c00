import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdStoreFiles
import Glibc

/// Every command of `etcdutl`. **Add a command here.** As etcd 3.5 and 3.6: etcdutl/ctl.go.
package enum UtilityTable {
  package static let root: Command = Command(
    use: "etcdutl", short: "An administrative command line tool for etcd3.",
    persistentFlags: [
      Printer.formatFlag,
      .duration(
        "timeout", "time to wait to obtain a file lock on db file, 0 to block indefinitely", default: "1s"),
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
    let directory: String = invocation.flags.text("data-dir")
    invocation.waitUntilUnlocked(DataDirectory(directory).snap + "/db")
    try defragmentDirectory(directory)
  }

  private static let backup = Command(
    use: "backup", short: "[legacy] offline backup of etcd directory",
    long: "Prefer: `etcdctl snapshot save` instead.",
    flags: LegacyBackup.flags(withKeys: true), requiredFlags: ["backup-dir", "data-dir"]
  ) { invocation throws(Failure) in
    do throws(Failure) { try LegacyBackup.run(invocation.flags) } catch {
      Output.errorLine(error.text)
      throw .reported
    }
  }

  private static let check = Command(
    use: "check <subcommand>", short: "commands for checking properties", commands: [.checkV2Store])
}

extension Invocation {
  /// Waits for at most `--timeout` while another process uses a store. The command itself reports one that is still in use.
  func waitUntilUnlocked(_ path: String) {
    let timeout: TimeSpan = flags.duration("timeout")
    let deadline: Instant = loop.clock + timeout
    while OfflineStore.isLocked(path), timeout == .zero || loop.clock < deadline {
      loop.pause(Limits.Etcdctl.lockRetryInterval)
    }
  }
}

extension DataDirectory {
  /// Gives the files that `write` makes to the owner of the store. Operators run the tools as root, and the member as another user.
  func keepingOwner(_ write: () throws -> Void) rethrows {
    func owner(_ path: String) -> stat? {
      var status: stat = stat()
      return lstat(path, &status) == 0 ? status : nil
    }
    func filesOfRoot() -> Set<String> {
      let paths: [String] = [snap, wal].flatMap { folder in
        ((try? SystemDisk().names(in: folder)) ?? []).map { "\(folder)/\($0)" }
      }
      return Set(paths.filter { owner($0)?.st_uid == 0 })
    }
    guard geteuid() == 0, let store: stat = owner(snap + "/db") else { return try write() }
    let before: Set<String> = filesOfRoot()
    defer { for path in filesOfRoot().subtracting(before) { lchown(path, store.st_uid, store.st_gid) } }
    try write()
  }
}

/// Defragments the store of a data directory that no member uses.
package func defragmentDirectory(_ directory: String) throws(Failure) {
  let path = DataDirectory(directory).snap + "/db"
  do { try DataDirectory(directory).keepingOwner { try OfflineStore.defragment(path) } } catch {
    throw Failure(.error, "Failed to defragment etcd data[\(directory)] (\(error))")
  }
  try makeDurable(parentPath(of: path))
  LogLines.info("backend", "finished defragmenting directory", [("path", path)])
}
