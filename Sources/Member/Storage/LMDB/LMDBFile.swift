import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import Glibc

/// The store as a file: creates, converts and replaces it.
///
/// A new file is always written beside the store under another name, and renamed when it is durable, so that a crash
/// is safe at any step. LMDB's lock file is named after the data file and renamed with it: two open environments must
/// never share one.
enum LMDBFile {
  static let importSuffix = ".import"
  static let rebuildSuffix: String = ".new"

  /// Opens the store at `path`. A missing one is created, a bbolt file is converted.
  static func open(_ path: String, unsafeNoSync: Bool, log: Log) throws(BackendError) -> LMDBEnvironment {
    remove(path + StoreFile.copySuffix)
    remove(path + importSuffix)
    unlink(path + RowIndex.suffix + rebuildSuffix)
    switch try StoreFile.kind(of: path, LMDBEngine()) {
    case .ours: return try LMDBEnvironment(path: path, unsafeNoSync: unsafeNoSync)
    case .missing:
      let environment = try LMDBEnvironment(path: path, unsafeNoSync: unsafeNoSync)
      try StoreFile.syncDirectory(of: path)
      return environment
    case .bolt: return try takeOver(path, unsafeNoSync: unsafeNoSync, log: log)
    case .foreign: throw .foreign(path: path)
    }
  }

  /// Replaces a bbolt file with a store made from it. The bbolt file stays beside it as `db.bbolt-<n>`.
  private static func takeOver(_ path: String, unsafeNoSync: Bool, log: Log) throws(BackendError)
    -> LMDBEnvironment
  {
    let lock = try lockFile(at: path)  // refused while a Go member has it open
    defer { unlockFile(lock) }
    log(.info, "taking over a bbolt file", LogField("path", path))
    let made = try importImage(path, into: path, unsafeNoSync: unsafeNoSync, isChecked: false)
    let kept = try keep(path, as: "bbolt")
    try replace(with: made)
    log(
      .info, "took over a bbolt file; the original is kept and may be removed", LogField("path", path),
      LogField("original", kept))
    return made
  }

  /// Makes a store from the bbolt image at `image`, durable under the name `path` + ".import".
  ///
  /// - Parameter isChecked: the pairs in it are known to be readable, as those of a received snapshot.
  static func importImage(
    _ image: String, into path: String, unsafeNoSync: Bool, isChecked: Bool
  ) throws(BackendError) -> LMDBEnvironment {
    let file: BoltFile = try BoltFile(path: image)
    let reader: BoltReader
    do throws(BoltError) {
      reader = try BoltReader(file)
      try reader.check()
      if !isChecked { try reader.checkContent() }
    } catch { throw .damaged(path: image, rule: error.description) }
    return try make(path + importSuffix, unsafeNoSync: unsafeNoSync, for: .replacement) {
      (loader) throws(BackendError) in
      try loader.load(reader, path: image)
    }
  }

  /// A new, dense copy of a frozen view, durable under the name `path` + ".defrag". Cancelled soon after `stop` was
  /// raised.
  static func copy(_ view: any FrozenView, path: String, unsafeNoSync: Bool, unless stop: AtomicFlag)
    throws(BackendError) -> LMDBEnvironment
  {
    try make(path + StoreFile.copySuffix, unsafeNoSync: unsafeNoSync, for: .copy) {
      (loader) throws(BackendError) in
      try loader.load(view, unless: stop)
    }
  }

  /// An empty store in place of whatever is at `path`.
  static func create(_ path: String, unsafeNoSync: Bool) throws(BackendError) -> LMDBEnvironment {
    remove(path)
    do throws(BackendError) { return try LMDBEnvironment(path: path, unsafeNoSync: unsafeNoSync) } catch {
      remove(path)
      throw error
    }
  }

  private static func make(
    _ path: String, unsafeNoSync: Bool, for purpose: StoreLoader.Purpose,
    _ fill: (StoreLoader) throws(BackendError) -> Void
  ) throws(BackendError) -> LMDBEnvironment {
    let environment: LMDBEnvironment = try create(path, unsafeNoSync: unsafeNoSync)
    do throws(BackendError) {
      let loader: StoreLoader = StoreLoader(environment, for: purpose)
      try fill(loader)
      try loader.finish()
      return environment
    } catch {
      remove(path)
      throw error
    }
  }

  /// Renames a new store over the old one. It stays open: neither LMDB nor the flock is affected.
  ///
  /// Throws only while the old store is still in place. After the rename there is no way back.
  static func replace(with made: LMDBEnvironment) throws(BackendError) {
    let path = made.storePath
    guard rename(made.path, path) == 0 else { throw .failed(call: "rename", path: made.path, code: errno) }
    // If a crash loses this rename, the next start creates a new lock file.
    rename(made.path + "-lock", path + "-lock")
    // A dense copy has the same rows, and so keeps the index of the old file.
    let hasOwnIndex: Bool = rename(made.path + RowIndex.suffix, path + RowIndex.suffix) == 0
    if !hasOwnIndex, !made.path.hasSuffix(StoreFile.copySuffix) { unlink(path + RowIndex.suffix) }
    made.isInstalled.raise()
    do throws(BackendError) { try StoreFile.syncDirectory(of: path) } catch {
      broken("the replaced store is not known to be durable: \(error)")
    }
  }

  static func discard(_ made: LMDBEnvironment) { remove(made.path) }

  /// Gives the original a second name. A rename would leave no store for a moment.
  static func keep(_ path: String, as kind: String) throws(BackendError) -> String {
    var number = 1
    while true {
      let name = "\(path).\(kind)-\(number)"
      if link(path, name) == 0 { return name }
      guard errno == EEXIST else { throw .failed(call: "link", path: path, code: errno) }
      // An earlier conversion, interrupted by a crash, has created the name already.
      if identity(of: name) == identity(of: path) { return name }
      number += 1
    }
  }

  private static func identity(of path: String) -> UInt64? {
    var status = stat()
    return lstat(path, &status) == 0 ? UInt64(status.st_ino) : nil
  }

  static func remove(_ path: String) {
    unlink(path)
    removeCompanions(of: path)
  }

  static func removeCompanions(of path: String) {
    unlink(path + "-lock")
    unlink(path + RowIndex.suffix)
  }

  /// The path of the store that a file belongs to: its own path, without the suffix of a new file.
  static func storePath(of path: String) -> String {
    for suffix in [StoreFile.copySuffix, importSuffix] where path.hasSuffix(suffix) {
      return String(path.dropLast(suffix.utf8.count))
    }
    return path
  }
}
