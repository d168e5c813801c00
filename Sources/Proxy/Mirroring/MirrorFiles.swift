import EtcdBase
import EtcdEvent
import EtcdMirror
import EtcdPlatform
import EtcdStateMachine
import EtcdStorage

/// The files of a mirror's stores. There are two while a new copy is loaded beside the one in use.
final class MirrorFiles {
  private let directory: String
  private let disk = SystemDisk()
  private let lock: any DiskLock
  private let log: Log
  /// Signalled when a store has committed.
  private let wake = Wake()
  private var wakeWatch: WakeWatch?
  private var opened: [ObjectIdentifier: (store: any DurableStore, path: String)] = [:]
  private var lastNumber = 0

  /// Throws if the directory cannot be created, or another process uses it.
  init(_ directory: String, log: Log) throws(DiskError) {
    self.directory = directory
    self.log = log
    _ = try disk.makeDirectories(directory)
    lock = try disk.lockDirectory(directory)
  }

  /// Calls `onCommitted` on the loop after each commit.
  func watch(on loop: EventLoop, _ onCommitted: @escaping () -> Void) {
    wakeWatch = wake.watch(on: loop, onCommitted)
  }

  /// The newest store with a finished copy, from an earlier process. All others are deleted.
  func openKept() -> (any DurableStore)? {
    let names = (try? disk.names(in: directory)) ?? []
    let numbers = names.compactMap { $0.hasSuffix(Self.suffix) ? Int($0.dropLast(Self.suffix.count)) : nil }
    lastNumber = numbers.max() ?? 0
    var kept: (any DurableStore)?
    for number in numbers.sorted(by: >) {
      if kept == nil, let backend = openOrExplain(number) {
        if Mirror.holdsCopy(backend) {
          kept = backend
          continue
        }
        opened[ObjectIdentifier(backend)] = nil
        backend.close()
      }
      try? disk.remove(path(number))
      defaultStoreEngine.removeRemains(of: path(number))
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
    return try open(lastNumber)
  }

  /// Returns a new store that `fill` has written, and deletes the old one. If that fails, it returns the old one.
  func replace(_ old: any DurableStore, _ fill: (any Backend) -> Bool) -> any DurableStore {
    guard let new = try? create() else { return old }
    let isComplete = fill(new)
    new.commitAndWait()
    discard(isComplete ? old : new, keys: nil)
    return isComplete ? new : old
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
  func discard(_ backend: any Backend, keys: Store?) {
    guard let (backend, path) = opened.removeValue(forKey: ObjectIdentifier(backend)) else { return }
    if let rule: String = backend.takeDamage() {
      log(.error, "the mirror has replaced \(path), which was damaged: \(rule)")
    }
    backend.endDiskWaits()
    let given = TransferBox((backend: backend, keys: keys))
    _ = Thread(name: "mirror-discard") {
      given.value.backend.close()
      try? SystemDisk().remove(path)
      defaultStoreEngine.removeRemains(of: path)
    }
  }

  func close() {
    for (store, _) in opened.values { store.close() }
    opened = [:]
    wakeWatch = nil
    lock.close()
  }

  private static let suffix = ".db"
  private func path(_ number: Int) -> String { "\(directory)/\(number)\(Self.suffix)" }
}
