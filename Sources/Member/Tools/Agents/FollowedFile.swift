import EtcdBase
import EtcdCLI
import EtcdDisk
import EtcdPlatform
import Glibc

/// A file that readers see with its old content or its new one, and never in between.
struct FollowedFile {
  let path: String

  /// Follows symbolic links, so that they stay links.
  private var target: String {
    var target: String = path
    for _ in 0..<Limits.Agent.symbolicLinks {
      var link = [CChar](repeating: 0, count: Int(PATH_MAX))
      let length: Int = readlink(target, &link, link.count)
      guard length > 0 else { break }
      let next = String(utf8: link[..<length].map { UInt8(truncatingIfNeeded: $0) })
      target = next.hasPrefix("/") ? next : parentPath(of: target) + "/" + next
    }
    return target
  }

  /// A hidden file beside it, whose name no pattern such as `*.conf` matches.
  private func companion(_ suffix: String) -> String {
    "\(parentPath(of: target))/.\(lastPart(of: target)).\(suffix)"
  }

  var lockPath: String { companion("lock") }

  // MARK: Content

  /// Nil if there is no file yet.
  func existing() throws(Failure) -> stat? {
    var status = stat()
    guard stat(path, &status) == 0 else {
      guard errno == ENOENT else { throw failure(errno) }
      guard access(parentPath(of: target), W_OK) == 0 else { throw failure(errno) }
      return nil
    }
    guard status.st_mode & S_IFMT == S_IFREG else { throw Failure(.error, "\(path) is not a regular file") }
    return status
  }

  /// In nanoseconds since 1970. Nil if there is no file yet.
  func modificationTime() throws(Failure) -> Int64? {
    try existing().map { Int64($0.st_mtim.tv_sec) &* 1_000_000_000 &+ Int64($0.st_mtim.tv_nsec) }
  }

  func has(_ content: Bytes) throws(Failure) -> Bool {
    try existing()?.st_size == content.count && (try? localDisk.value.contents(of: path)) == content
  }

  func replace(with content: Bytes, needsCommand: Bool) throws(Failure) {
    try put(content, at: target, like: permissions()) { () throws(Failure) in
      if needsCommand { try mark(pendingMark) }
    }
    syncDirectory()
  }

  // MARK: The command

  /// Exists from before a change until the command has succeeded, so that a crash in between does not lose the command.
  private var pendingMark: String { companion("pending") }
  var isCommandPending: Bool { exists(pendingMark) }
  func commandSucceeded() { unlink(pendingMark) }

  // MARK: Trials

  /// One of these exists while the file has content that has not passed its check: the last good file, or a mark that there was none.
  private var lastGood: String { companion("good") }
  private var absenceMark: String { companion("absent") }
  var isOnTrial: Bool { exists(lastGood) || exists(absenceMark) }
  /// Has the fingerprint of the content on trial. It is private, because that content may be a secret.
  private var trialMark: String { companion("trial") }

  private func fingerprint(of content: Bytes) -> Bytes { "\(content.count) \(CRC32C.of(content))\n".bytes }

  /// `keep` or `rollBack` must follow, or else `endAbandonedTrial` in the next process.
  func replaceOnTrial(with content: Bytes) throws(Failure) {
    let old: FilePermissions? = try permissions()
    do throws(Failure) {
      try put(content, at: target, like: old) { () throws(Failure) in
        try remove(trialMark)
        try write(fingerprint(of: content), to: trialMark, like: nil, isPrivate: true)
        if let old { try saveLastGood(old) } else { try mark(absenceMark) }
        syncDirectory()
      }
    } catch {
      try? rollBack()
      throw error
    }
  }

  /// A link needs no space, so the way back is open on a full disk too. Some file systems have no links.
  private func saveLastGood(_ permissions: FilePermissions) throws(Failure) {
    guard link(target, lastGood) != 0 else { return }
    try put(read(path), at: lastGood, like: permissions)
  }

  func keep(needsCommand: Bool) throws(Failure) {
    if needsCommand { try mark(pendingMark) }
    for mark in [lastGood, absenceMark, trialMark] where exists(mark) { try remove(mark) }
    syncDirectory()
  }

  /// Rolls back, unless somebody has repaired the file since. Returns a line for the log, or nil if there was no trial.
  func endAbandonedTrial() throws(Failure) -> String? {
    guard isOnTrial else { return nil }
    if try existing() != nil, exists(trialMark), try read(trialMark) == fingerprint(of: read(path)) {
      try rollBack()
      return "undid a change of \(path) whose check had not finished"
    }
    try keep(needsCommand: false)
    return "a check had not finished, but \(path) has other content now, which is kept"
  }

  /// Does nothing unless the file is on trial.
  func rollBack() throws(Failure) {
    guard isOnTrial else { return }
    _ = try existing()
    if exists(lastGood) {
      guard rename(lastGood, target) == 0 else { throw failure(errno) }
    } else {
      try remove(target)
    }
    syncDirectory()
    // A rename leaves both names if they are links to one file, as after a crash just before the trial.
    try keep(needsCommand: false)
  }

  // MARK: State

  /// Nil if it is missing or damaged.
  var savedState: FollowedState? {
    guard exists(companion("state")) else { return nil }
    return (try? JSONValue(parsing: localDisk.value.contents(of: companion("state")))).flatMap {
      FollowedState($0)
    }
  }

  func save(_ state: FollowedState) throws(Failure) {
    try put(state.json.serialized() + "\n".bytes, at: companion("state"), like: nil)
  }

  // MARK: System calls

  private func permissions() throws(Failure) -> FilePermissions? {
    guard let status = try existing() else { return nil }
    do throws(Failure) { return try FilePermissions(of: path, status) } catch { throw failure(error.text) }
  }

  /// Unlike `Disk.writeAtomically`, this is safe in a directory of another user, who could plant a link under the temporary name.
  private func put(
    _ content: Bytes, at destination: String, like old: FilePermissions?,
    beforeRename: () throws(Failure) -> Void = {}
  ) throws(Failure) {
    let temporary: String = companion("\(getpid()).\(destination == lastGood ? "old" : "new")")
    unlink(temporary)
    defer { unlink(temporary) }
    try write(content, to: temporary, like: old)
    try beforeRename()
    guard rename(temporary, destination) == 0 else { throw failure(errno) }
  }

  private func read(_ path: String) throws(Failure) -> Bytes {
    do throws(DiskError) { return try localDisk.value.contents(of: path) } catch { throw failure(error.code) }
  }

  private func write(_ content: Bytes, to path: String, like old: FilePermissions?, isPrivate: Bool = false)
    throws(Failure)
  {
    // A replacement is private until it has the permissions of the old file. A first file gets its mode from the umask.
    let descriptor: Int32 = open(
      path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, old == nil && !isPrivate ? 0o666 : 0o600)
    guard descriptor >= 0 else { throw failure(errno) }
    defer { close(descriptor) }
    do throws(Failure) { try old?.applyLabels(to: descriptor) } catch { throw failure(error.text) }
    if let code = BlockingIO.write(content, to: descriptor) { throw failure(code) }
    do throws(Failure) { try old?.applyAccess(to: descriptor) } catch { throw failure(error.text) }
    guard fsync(descriptor) == 0 else { throw failure(errno) }
  }

  /// Another user can create files in a directory such as `/tmp`, and must not be able to pass them off as ours.
  func trusts(_ companion: stat) -> Bool {
    companion.st_mode & S_IFMT == S_IFREG
      && (companion.st_uid == geteuid() || companion.st_uid == (try? existing())?.st_uid)
  }

  private func exists(_ companion: String) -> Bool {
    var status = stat()
    return lstat(companion, &status) == 0 && trusts(status)
  }

  private func mark(_ path: String) throws(Failure) {
    guard !exists(path) else { return }
    try remove(path)
    try write([], to: path, like: nil)
  }

  private func remove(_ path: String) throws(Failure) {
    guard unlink(path) == 0 || errno == ENOENT else { throw failure(errno) }
  }

  /// A failure must not stop the command from running. If a power failure undoes a rename, the next start writes the file again.
  private func syncDirectory() { try? localDisk.value.syncDirectory(parentPath(of: target)) }

  private func failure(_ code: Int32) -> Failure { failure(systemText(code)) }
  private func failure(_ reason: String) -> Failure { Failure(.error, "cannot write \(path): \(reason)") }
}
