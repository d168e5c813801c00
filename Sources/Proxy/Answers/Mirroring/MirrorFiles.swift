import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdEvent
import EtcdMVCC
import EtcdMirror
import EtcdPlatform
import EtcdStoreFiles

/// The files of a mirror's stores. There are two while a new copy is loaded beside the one in use.
final class MirrorFiles {
  private let directory: String
  private let disk: any Disk = localDisk.value
  private let lock: any DiskLock
  private let log: Log
  /// Signalled when a store has committed.
  private let wake = Wake()
  private var wakeWatch: WakeWatch?
  private var opened: ObjectTable<(store: any DurableStore, path: String)> = ObjectTable()
  private var lastNumber = 0
  /// A stored copy that is not served, but is kept until a new one is durable: its conversion has failed, or it has other keys and may
  /// be of another cluster.
  var unused: (any DurableStore)?
  let setAside: SetAsideSnapshot

  /// Throws if the directory cannot be created, or another process uses it.
  init(_ directory: String, log: Log) throws(DiskError) {
    self.directory = directory
    self.log = log
    _ = try disk.makeDirectories(directory)
    lock = try disk.lockDirectory(directory)
    setAside = try SetAsideSnapshot(in: directory, reading: CopiedKeys.self, log: log)
  }

  /// Calls `onCommitted` on the loop after each commit.
  func watch(on loop: EventLoop, _ onCommitted: @escaping () -> Void) {
    wakeWatch = wake.watch(on: loop, onCommitted)
  }

  /// The newest store with a finished copy, from an earlier process. All others are deleted. A `RelativeCopy` is converted.
  func openKept(prefix: Bytes, relative: Coverage, absolute: Coverage) -> (any DurableStore)? {
    guard let old = openNewest() else { return nil }
    guard !prefix.isEmpty, RelativeCopy.exists(in: old, of: relative) else { return old }
    log(.info, "converting the mirror's copy from an earlier release")
    var obsolete: (any DurableStore)?
    defer { if let obsolete { discard(obsolete) } }
    do {
      let new = try create()
      obsolete = new
      try RelativeCopy.convert(old, into: new, prefix: prefix, absolute: absolute)
      obsolete = old
      return new
    } catch {
      log(.warning, "cannot convert the mirror's copy, which is kept until a new one is loaded: \(error)")
      unused = old
      return nil
    }
  }

  private func openNewest() -> (any DurableStore)? {
    let names = (try? disk.names(in: directory)) ?? []
    let numbers = names.compactMap { $0.hasSuffix(Self.suffix) ? Int($0.dropLast(Self.suffix.count)) : nil }
    lastNumber = names.compactMap { Int($0.prefix { $0 != "." }) }.max() ?? 0
    var kept: (any DurableStore)?
    for number in numbers.sorted(by: >) where !setAside.markedStores.contains(path(number)) {
      if kept == nil, let backend = openOrExplain(number) {
        if Mirror.holdsCopy(backend) {
          kept = backend
          continue
        }
        opened[ObjectIdentifier(backend)] = nil
        backend.close()
      }
      Self.remove(path(number))
    }
    return kept
  }

  /// A copy that cannot be opened, because it is damaged or of a later release, is no loss: the members have its keys.
  private func openOrExplain(_ number: Int) -> (any DurableStore)? {
    do throws(BackendError) {
      try defaultStoreEngine.verifyForStart(path: path(number), log: log)
      return try open(number)
    } catch {
      log(.warning, "the mirror is loaded anew: \(error)")
      return nil
    }
  }

  func create() throws(BackendError) -> any DurableStore {
    lastNumber += 1
    do throws(BackendError) { return try open(lastNumber) } catch {
      Self.remove(path(lastNumber))
      throw error
    }
  }

  /// Deletes `unused` if this finished copy can be made durable.
  func replaceUnused(with copy: any Backend) {
    guard unused != nil, let store = opened[ObjectIdentifier(copy)]?.store else { return }
    store.reapCommit()
    if !store.isCommitting, (try? store.commitUnlessFull()) != nil { discardUnused() }
  }

  func discardUnused(setsAside: Bool = false) {
    if let old = unused.take() { discard(old, setsAside: setsAside) }
  }

  private func open(_ number: Int) throws(BackendError) -> any DurableStore {
    let backend: any DurableStore = try defaultStoreEngine.open(
      path: path(number), unsafeNoSync: false, log: log
    ) { [wake] in wake.signal() }
    // The mirror notices a damaged read, and loads its copy anew.
    backend.isolatesDamage = true
    opened[ObjectIdentifier(backend)] = (backend, path(number))
    return backend
  }

  /// Closes a store and deletes its file, on another thread: that takes a while if it is large.
  ///
  /// - Parameter keys: the index of the store, which is freed there too.
  func discard(_ backend: any Backend, keys: Store? = nil, setsAside: Bool = false) {
    guard backend !== unused, let (backend, path) = opened.removeValue(forKey: ObjectIdentifier(backend)) else {
      return
    }
    if let rule: String = backend.takeDamage() {
      log(.error, "the mirror has replaced \(path), which was damaged: \(rule)")
    }
    backend.endDiskWaits()
    let given = TransferBox((backend: backend, keys: keys))
    let closing = Thread(name: "mirror-discard") {
      given.value.backend.close()
      if !setsAside { Self.remove(path) }
    }
    if setsAside { setAside.keep(path, closedBy: closing) }
  }

  private static func remove(_ path: String) {
    try? localDisk.value.remove(path)
    defaultStoreEngine.removeRemains(of: path)
  }

  func close() {
    for (store, _) in opened.values { store.close() }
    opened = ObjectTable()
    wakeWatch = nil
    setAside.close()
    lock.close()
  }

  private static let suffix = ".db"
  private func path(_ number: Int) -> String { "\(directory)/\(number)\(Self.suffix)" }
}
