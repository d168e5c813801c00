import Base
import Event
import Mirror
import Platform
import StateMachine
import Storage

/// The files of a mirror's stores. There are two while a new copy is loaded beside the one in use.
final class MirrorFiles {
  private let directory: String
  private let disk = SystemDisk()
  private let lock: any DiskLock
  private let log: Log
  /// Signalled when a store has committed.
  private let wake = Wake()
  private var wakeWatch: WakeWatch?
  private var paths: [ObjectIdentifier: String] = [:]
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
  func openKept() -> LMDBBackend? {
    let names = (try? disk.names(in: directory)) ?? []
    let numbers = names.compactMap { $0.hasSuffix(Self.suffix) ? Int($0.dropLast(Self.suffix.count)) : nil }
    lastNumber = numbers.max() ?? 0
    var kept: LMDBBackend?
    for number in numbers.sorted(by: >) {
      if kept == nil, let backend = openOrExplain(number) {
        if Mirror.holdsCopy(backend) {
          kept = backend
          continue
        }
        backend.close()
      }
      remove(path(number))
    }
    return kept
  }

  /// A copy that cannot be opened, such as one of a later release, is no loss: the members have its keys.
  private func openOrExplain(_ number: Int) -> LMDBBackend? {
    do throws(BackendError) { return try open(number) } catch {
      log(.warning, "the mirror is loaded anew: \(error)")
      return nil
    }
  }

  func create() throws(BackendError) -> LMDBBackend {
    lastNumber += 1
    return try open(lastNumber)
  }

  private func open(_ number: Int) throws(BackendError) -> LMDBBackend {
    let backend = try LMDBBackend(path: path(number), log: log, onCommitted: { [wake] in wake.signal() })
    paths[ObjectIdentifier(backend)] = path(number)
    return backend
  }

  /// Closes a store and deletes its file, on another thread: that takes a while if it is large.
  ///
  /// - Parameter keys: the index of the store, which is freed there too.
  func discard(_ backend: any Backend, keys: Store?) {
    guard let backend = backend as? LMDBBackend else { return }
    let path = paths.removeValue(forKey: ObjectIdentifier(backend))
    let given = TransferBox((backend: backend, keys: keys))
    _ = Thread(name: "mirror-discard") {
      given.value.backend.close()
      if let path { try? SystemDisk().remove(path) }
    }
  }

  func close() {
    wakeWatch = nil
    lock.close()
  }

  private static let suffix = ".db"
  private func path(_ number: Int) -> String { "\(directory)/\(number)\(Self.suffix)" }
  private func remove(_ path: String) { try? disk.remove(path) }
}
