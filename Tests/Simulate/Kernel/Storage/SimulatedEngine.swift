import EtcdBackend
import EtcdBase
import EtcdChecksums
import EtcdDisk
import EtcdMemoryStore
import EtcdPlatform
import EtcdWire

/// Takes the place of LMDB. A store is a `MemoryStore` whose commits go to a file on the simulated disk, so it can be renamed, copied,
/// rolled back and damaged like a real one.
struct SimulatedEngine: StoreEngine {
  func open(path: String, unsafeNoSync: Bool, log: Log, onCommitted: @escaping @Sendable () -> Void)
    throws(BackendError) -> any DurableStore
  {
    if !hasStore(at: path) {
      let isMissing = try StoreFile.magic(of: path) == nil
      try Staged(isMissing ? StoreJournal.signature : Self.converted(path), path).install()
    }
    return try Self.openStore(at: path, onCommitted)
  }

  func stage(image: String, path: String, unsafeNoSync: Bool) throws(BackendError) -> any StagedStore {
    try Staged(hasStore(at: image) ? Self.read(image) : Self.converted(image), path)
  }

  func create(at path: String, finalPath: String, unsafeNoSync: Bool) -> any NewStore { Copy(path) }

  func hasStore(at path: String) -> Bool {
    guard let file = try? localDisk.value.contents(of: path) else { return false }
    return file.starts(with: StoreJournal.signature) || file.starts(with: StoreJournal.damagedSignature)
  }

  func verify(path: String) throws(BackendError) { if hasStore(at: path) { _ = try Self.read(path) } }
  func defragment(path: String) {}
  func image(of file: BoltFile, path: String) -> (any StoreImage)? {
    file.bytes.starts(with: StoreJournal.signature)
      ? Image(StoreJournal.replay(Bytes(file.bytes)).content) : nil
  }
  func removeRemains(of path: String) {}

  private static func read(_ path: String) throws(BackendError) -> Bytes {
    let file = try BackendError.translating { () throws(DiskError) in try localDisk.value.contents(of: path) }
    guard file.starts(with: StoreJournal.signature) else {
      throw .damaged(path: path, rule: "checksum mismatch")
    }
    return file
  }

  private static func converted(_ path: String) throws(BackendError) -> Bytes {
    let file = try BoltFile(path: path)
    do throws(BoltError) { return StoreJournal.file(with: try BoltView(BoltReader(file))) } catch {
      throw .damaged(path: path, rule: error.description)
    }
  }

  private static func openStore(at path: String, _ onCommitted: @escaping @Sendable () -> Void)
    throws(BackendError) -> MemoryStore
  {
    let bytes = try read(path)
    let (content, length) = StoreJournal.replay(bytes)
    let store = MemoryStore(commits: .onDemand, onCommitted: onCommitted)
    store.load(content.frozenView())
    store.freeBytes = SimulatedThread.current.process.machine.drive.fragmentedBytes
    store.committer = try BackendError.translating { () throws(DiskError) in
      let file = try localDisk.value.open(path, .write)
      // After a failed fsync, the page cache can hold records that no later fsync would write.
      try file.truncate(to: length)
      try file.write(Bytes(bytes[..<length]), at: 0)
      try file.sync()
      return CommitThread(file, length: length)
    }
    return store
  }

  private final class Staged: StagedStore, @unchecked Sendable {
    private let path: String
    private var location: String

    init(_ file: Bytes, _ path: String) throws(BackendError) {
      self.path = path
      location = path + ".staged"
      try BackendError.translating { () throws(DiskError) in try localDisk.value.write(file, to: location) }
    }

    func open(onCommitted: @escaping @Sendable () -> Void) throws(BackendError) -> any DurableStore {
      try SimulatedEngine.openStore(at: location, onCommitted)
    }

    func install() throws(BackendError) {
      try BackendError.translating { () throws(DiskError) in try localDisk.value.rename(location, to: path) }
      location = path
      try StoreFile.syncDirectory(of: path)
    }
  }

  private final class Image: StoreImage {
    private static let buckets: [Bucket] = Bucket.allCases.sorted { $0.name < $1.name }
    let bucketNames: [Bytes] = buckets.map(\.name.bytes)
    let sizeBytes: Int64
    private let view: any FrozenView

    init(_ content: MemoryBackend) {
      view = content.frozenView()
      sizeBytes = content.sizeBytes
    }

    func check() {}

    func scan(_ bucket: Int, after: Bytes?, _ visit: PairVisitor) {
      view.scan(Self.buckets[bucket]) { key, value in
        after?.lexicographicallyPrecedes(key) == false || visit(key, value)
      }
    }
  }

  private final class Copy: NewStore {
    private let path: String
    private let content: MemoryBackend = MemoryBackend()

    init(_ path: String) { self.path = path }

    func load(_ bucket: Bucket, _ scan: @escaping (PairVisitor) throws(BackendError) -> Void)
      throws(BackendError) -> Bytes?
    {
      try scan { key, value in
        MemoryStore.Write(bucket, key, value).apply(to: content)
        return true
      }
      return nil
    }

    func checksums() -> StoreChecksums { content.frozenView().computeChecksums() }

    func finish() throws(BackendError) {
      let file = StoreJournal.file(with: content.frozenView())
      try BackendError.translating { () throws(DiskError) in try localDisk.value.write(file, to: path) }
    }
  }
}
