import EtcdBase
import Glibc

/// The paths of a member's files: `DATA/member/wal`, `DATA/member/snap`. A proxy has `DATA/proxy`.
/// A witness has `DATA/witness`: no release and no flag must take its log, which lacks the data, for that of a full member.
///
/// As etcd 3.4: etcdserver/config.go, etcdmain/etcd.go.
package struct DataDirectory: Sendable {
  package let path: String
  /// The value of `--wal-dir`, or `member/wal`.
  package let wal: String
  package let member: String

  /// If `wal` is empty or nil, the log is in `member/wal`.
  package init(_ path: String, wal: String? = nil, isWitness: Bool = false) {
    self.path = withoutTrailingSlashes(path)
    member = self.path + (isWitness ? "/witness" : "/member")
    self.wal = wal.map(withoutTrailingSlashes).flatMap { $0.isEmpty ? nil : $0 } ?? member + "/wal"
  }

  package var snap: String { member + "/snap" }
  /// The names of the journal's files in `snap` begin with this. They get no folder: a data directory has the folders of Go etcd's.
  package static let journalPrefix: String = "journal."
  /// The directories with data that `--join` has set aside begin with this.
  package static let removedPrefix: String = "removed."
  /// The name of the file that a member has while it waits for v2 discovery.
  package static let pendingRegistration: String = "discovery.pending"

  /// What the directory was used for.
  package enum Use: String, Sendable {
    case nothing = "empty"
    case member, proxy, witness
  }

  /// Detects whether a member or a proxy used the directory. Warns about unknown names. A missing directory is
  /// unused.
  package func use(_ disk: any Disk, log: Log = .silent) throws(DataDirectoryError) -> Use {
    let names: [String]
    do throws(DiskError) { names = try disk.names(in: path) } catch {
      if error.isMissing { return .nothing }
      throw .disk(error)
    }
    for name in names
    where !["member", "proxy", "witness", Self.pendingRegistration].contains(name)
      && !name.hasPrefix(Self.removedPrefix)
    {
      log(
        .warning,
        "found invalid file/dir \(name) under data dir \(path) (Ignore this if you are upgrading etcd)")
    }
    switch (names.contains("member"), names.contains("proxy")) {
    case (true, true): throw .both
    case (true, false): return .member
    case (false, true): return .proxy
    case (false, false): return names.contains("witness") ? .witness : .nothing
    }
  }

  /// Creates the data, member and snapshot directories with mode 0700 if they are missing. Warns if an existing one
  /// is open to others. Checks that they can be written. The log creates its own directory.
  package func prepare(_ disk: any Disk, log: Log = .silent) throws(DataDirectoryError) {
    for directory in [path, member, snap] { try touch(directory, disk, log: log) }
    if disk.hasWAL(in: wal) { return try touch(wal, disk, log: log) }
    // An earlier start may have created the directories, and ended before it made them durable. The parent need not be readable.
    try? disk.syncDirectory(parentPath(of: path))
    do throws(DiskError) { for directory in [path, member] { try disk.syncDirectory(directory) } } catch {
      throw .disk(error)
    }
  }

  /// Locks the member directory against a second process until the result is closed.
  package func lock(_ disk: any Disk) throws(DataDirectoryError) -> any DiskLock {
    do throws(DiskError) { return try disk.lockDirectory(member) } catch {
      if error.isLocked { throw .inUse(path: path) }
      throw .disk(error)
    }
  }

  /// Creates `directory` with mode 0700 if it is missing. Writes and removes a file in it. As etcd 3.4: pkg/fileutil,
  /// TouchDirAll.
  private func touch(_ directory: String, _ disk: any Disk, log: Log) throws(DataDirectoryError) {
    do throws(DiskError) {
      if let found = try disk.status(of: directory) {
        guard found.isDirectory else { throw DiskError(.mkdir, directory, code: ENOTDIR) }
        if found.mode != 0o700 { log(.warning, Self.modeWarning(directory, found.mode)) }
      } else {
        try disk.makeDirectories(directory)
      }
      let probe = directory + "/.touch"
      try disk.open(probe, .create).close()
      try disk.remove(probe)
    } catch {
      // With a full disk a member can still serve reads.
      guard error.isNoSpace else { throw .notWritable(path: directory, error) }
      log(.warning, "\(error)")
    }
  }

  private static func modeWarning(_ directory: String, _ mode: UInt32) -> String {
    "check file permission: directory \"\(directory)\" exist, but the permission is \"\(modeText(mode))\". "
      + "The recommended permission is \"\(modeText(0o700))\" to prevent possible unprivileged access to the data."
  }

  /// As `ls -l` shows a directory's mode.
  private static func modeText(_ mode: UInt32) -> String {
    "d"
      + String(zip((0..<9).reversed(), "rwxrwxrwx").map { bit, letter in mode >> bit & 1 == 1 ? letter : "-" })
  }
}

/// Why a data directory cannot be used.
package enum DataDirectoryError: Error, Equatable, Sendable, CustomStringConvertible {
  case disk(DiskError)
  case both
  case notWritable(path: String, DiskError)
  case inUse(path: String)

  package var description: String {
    switch self {
    case .disk(let error): "\(error)"
    case .both: "invalid datadir. Both member and proxy directories exist."
    case .notWritable(let path, let error): "cannot write to directory \(path): \(error)"
    case .inUse(let path):
      "another etcd process is using \"\(path)\": stop it first, or give this member a data directory of its own"
    }
  }
}

extension Disk {
  /// As etcd 3.4: wal/util.go, Exist.
  package func hasWAL(in directory: String) -> Bool {
    (try? names(in: directory))?.contains { $0.hasSuffix(".wal") } ?? false
  }
}
