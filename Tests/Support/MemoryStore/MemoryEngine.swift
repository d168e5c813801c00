import EtcdBackend
import EtcdBase
import Synchronization

/// An engine whose stores are `MemoryStore`s. Opening a path again gives what was durable there, as after a crash.
package final class MemoryEngine: StoreEngine {
  /// `@unchecked` is right here: as with stores on disk, one thread uses a store at a time.
  private struct Opened: @unchecked Sendable { let store: MemoryStore }

  private let commits: MemoryStore.Commits
  private let stores: Mutex<[String: Opened]> = Mutex([:])
  private let images: Mutex<[String: any FrozenView]> = Mutex([:])

  package init(commits: MemoryStore.Commits = .immediately) { self.commits = commits }

  /// The store that was last opened or installed at `path`.
  package func store(at path: String) -> MemoryStore? { stores.withLock { $0[path] }?.store }

  /// Lets `stage` find `view` under the name `image`. Other names are read as bbolt files.
  package func offer(_ view: any FrozenView, as image: String) { images.withLock { $0[image] = view } }

  package func open(path: String, unsafeNoSync: Bool, log: Log, onCommitted: @escaping @Sendable () -> Void)
    -> any DurableStore
  {
    let opened: MemoryStore = (store(at: path) ?? MemoryStore()).reopened(
      commits: commits, onCommitted: onCommitted)
    keep(Opened(store: opened), at: path)
    return opened
  }

  package func stage(image: String, path: String, unsafeNoSync: Bool) throws(BackendError) -> any StagedStore {
    if let view: any FrozenView = images.withLock({ $0[image] }) { return Staged(self, view, path) }
    let file: BoltFile = try BoltFile(path: image)
    do throws(BoltError) { return Staged(self, try BoltView(BoltReader(file)), path) } catch {
      throw .damaged(path: image, rule: error.description)
    }
  }

  package func hasStore(at path: String) -> Bool { store(at: path) != nil }
  package func defragment(path: String) {}
  package func image(of file: BoltFile, path: String) -> (any StoreImage)? { nil }
  package func removeRemains(of path: String) {}

  private func keep(_ opened: Opened, at path: String) { stores.withLock { $0[path] = opened } }

  private final class Staged: StagedStore, @unchecked Sendable {
    // `@unchecked` is right here: one thread stages and opens it, and then gives it to the one that installs it.
    private let engine: MemoryEngine
    private let path: String
    private var store: MemoryStore = MemoryStore()
    private var isInstalled: Bool = false

    init(_ engine: MemoryEngine, _ view: any FrozenView, _ path: String) {
      self.engine = engine
      self.path = path
      store.load(view)
    }

    func open(onCommitted: @escaping @Sendable () -> Void) -> any DurableStore {
      store = store.reopened(commits: engine.commits, onCommitted: onCommitted)
      if isInstalled { install() }
      return store
    }

    func install() {
      isInstalled = true
      engine.keep(Opened(store: store), at: path)
    }
  }
}
