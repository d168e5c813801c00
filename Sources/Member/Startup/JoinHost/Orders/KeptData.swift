import EtcdBase
import EtcdBootstrap
import EtcdDisk
import EtcdJoin
import EtcdJoinSecret
import EtcdPlatform
import EtcdRecovery
import EtcdWAL
import EtcdWire
import Glibc

/// Lists and deletes the copies in a data directory: data that was set aside, the quarantine, and snapshots of forced starts. It blocks on the disk.
struct KeptData {
  private let disk: any Disk = localDisk.value
  private let directory: DataDirectory

  init(_ directory: DataDirectory) { self.directory = directory }

  var copies: [DataCopy] {
    let quarantine = Quarantine(disk, directory)
    // The path by which a copy is listed comes last, so that an interrupted deletion can be repeated.
    return JoinFiles(disk, directory).copies.map {
      copy(
        lastPart(of: $0), [directory.wal + "/" + lastPart(of: $0), $0], store: DataDirectory($0).snap + "/db")
    }
      + quarantine.copies.map {
        copy(
          "quarantine." + $0.stamp, $0.files + [quarantine.notePath($0.stamp)],
          store: directory.snap + "/db" + Quarantine.suffix($0.stamp))
      }
      + PreBumpCopy.paths(disk, directory).map { copy(lastPart(of: $0), [$0], store: $0) }
  }

  /// How far each copy that was set aside reaches.
  var sources: [RecoverySource] {
    JoinFiles(disk, directory).copies.map { path in
      let place = place(of: path)
      let history = HistoryFile(disk, member: place.member).history
      let end = try? JoinFiles(disk, place).logRepair.end()
      var source = RecoverySource()
      source.copy = lastPart(of: path)
      source.history = history?.name
      source.revision = history?.firstRevision ?? 0
      (source.lastTerm, source.lastIndex) = (end?.term ?? 0, end?.index ?? 0)
      return source
    }
  }

  /// Nil for a copy that has only a store.
  func walDirectory(ofCopy name: String) -> String? {
    JoinFiles(disk, directory).copies.first { lastPart(of: $0) == name }.map { place(of: $0).wal }
  }

  private func place(of path: String) -> DataDirectory {
    let wal = directory.wal + "/" + lastPart(of: path)
    return DataDirectory(path, wal: exists(wal) ? wal : nil)
  }

  /// The name comes from a request, so it is only ever compared, and never becomes part of a path.
  func find(_ name: String) throws -> DataCopy {
    guard let copy = copies.first(where: { $0.name == name }) else {
      throw JoinFailure(
        "there is no copy \(goQuoted(name)). `etcdctl cluster set-aside list` shows the names, and which member has each"
      )
    }
    return copy
  }

  func delete(_ copy: DataCopy) throws {
    for path in copy.paths {
      try remove(path)
      try disk.syncDirectory(parentPath(of: path))
    }
  }

  /// Unlike `removeTree`, it does not follow a symbolic link, which may lead to a directory that is in use again.
  private func remove(_ path: String) throws {
    do { try disk.remove(path) } catch {
      guard error.code == ENOTEMPTY || error.code == EEXIST else { throw error }
      for name in try disk.names(in: path) { try remove(path + "/" + name) }
      try disk.remove(path)
    }
  }

  private func copy(_ name: String, _ paths: [String], store: String) -> DataCopy {
    var copy = DataCopy()
    (copy.name, copy.paths, copy.store) = (name, paths.filter(exists), exists(store) ? store : nil)
    copy.reason = String(utf8: paths.last.flatMap { try? disk.contents(of: JoinFiles.notePath(of: $0)) } ?? [])
    copy.bytes = copy.paths.map(bytes).reduce(0, +)
    return copy
  }

  private func exists(_ path: String) -> Bool { (try? disk.exists(path)) == true }

  private func bytes(below path: String) -> Int64 {
    guard let status = try? disk.status(of: path) else { return 0 }
    guard status.isDirectory else { return Int64(status.size) }
    return ((try? disk.names(in: path)) ?? []).map { bytes(below: path + "/" + $0) }.reduce(0, +)
  }
}
