import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdV2Tree
import Glibc

extension Command {
  /// Etcd 3.6 does not start with keys of the v2 API. As etcd 3.5: etcdutl/etcdutl/check_command.go. That one looks at the last raft
  /// snapshot only, this one at the log behind it too.
  static let checkV2Store = Command(
    use: "v2store", short: "Check custom content in v2store",
    flags: [
      .text("data-dir", "Required. A data directory not in use by etcd."),
      .text("wal-dir", "Optional. A dedicated WAL directory."),
    ], requiredFlags: ["data-dir"]
  ) { invocation throws(Failure) in
    let directory = DataDirectory(invocation.flags.text("data-dir"), wal: invocation.flags.text("wal-dir"))
    guard access(directory.wal, F_OK) == 0 else {
      throw Failure(.error, "open \(directory.wal): \(systemText(errno))")
    }
    let log: ReplayedLog = try Failure.describing { try ReplayedLog(directory, through: .max) }
    if log.tree.hasClientKeys { throw Failure(.error, "detected custom content in v2store") }
    Output.line("No custom content found in v2store.")
  }
}
