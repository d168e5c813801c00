import EtcdBase
import EtcdMemoryStore
import EtcdMonitoring
import EtcdWire
import Foundation
import Testing

@testable import EtcdBackend
@testable import EtcdDisk
@testable import EtcdStateMachine
@testable import EtcdStoreFiles
@testable import EtcdTransfer
@testable import EtcdV2Tree
@testable import EtcdWAL

private let encodings = [StoreEncoding.image, .stream]

@Suite final class IncomingStoreTests {
  private let folder = FileManager.default.temporaryDirectory.path + "/transfer-\(UUID())"
  private let source = MemoryBackend()
  private let phases = PhaseTracker()
  private var disk: any Disk = SystemDisk()
  private var snapshot = RaftSnapshot(metadata: SnapshotMetadata(index: 9, term: 2))

  init() throws {
    try disk.makeDirectory(folder)
    let (tree, member) = (V2Store(), MemberRecord(id: MemberID(7), peerURLs: ["http://127.0.0.1:7"]))
    try ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: source)
      .apply(ConfChange(type: .addNode, nodeID: 7, context: member.changeContext(isPromotion: false)))
    snapshot.data = tree.save()
    for main in Int64(2)..<100 {
      let pair = KeyValue(
        key: "k\(main)".bytes, modRevision: main, value: Bytes(repeating: 3, count: Int(main) * 80))
      source.appendRow(Revision(main: main), isTombstone: main % 9 == 0, record: pair.encoded())
    }
    source.put(.cluster, Bytes(repeating: 65, count: 900), "a long key".bytes)
    source.consistentIndex = 9
  }

  deinit { try? SystemDisk().removeTree(folder) }

  private var names: [String] { (try? SystemDisk().names(in: folder)) ?? ["unreadable"] }

  private func pieces(_ encoding: StoreEncoding) throws -> [Bytes] {
    source.commitAndWait()
    let image = SnapshotWriter(source.frozenView(), sentWith: snapshot)
    let stream = StoreStreamWriter(source.frozenView(), sentWith: snapshot)
    var all: [Bytes] = []
    while let piece = try encoding == .image ? image.nextChunk(bytes: 50_000) : stream.nextPart(bytes: 50_000) {
      all.append(piece)
    }
    return all
  }

  private func begin(_ encoding: StoreEncoding) throws -> IncomingStore {
    let destination = Destination(
      disk, SnapStore(disk, directory: folder), engine: defaultStoreEngine, phases: phases, log: .silent)
    return try IncomingStore(snapshot, encoding, sizeBytes: encoding == .stream ? 400_000 : nil, destination)
  }

  private func receive(_ pieces: [Bytes], _ encoding: StoreEncoding) throws {
    let store = try begin(encoding)
    try pieces.forEach(store.add)
    _ = try store.finish()
  }

  private func expectRefusal(
    of pieces: [Bytes], _ encoding: StoreEncoding, at place: SourceLocation = #_sourceLocation
  ) {
    #expect(throws: TransferFailure.self, sourceLocation: place) { try self.receive(pieces, encoding) }
    #expect(names == [] && !phases.hasTransfer, sourceLocation: place)
  }

  @Test(arguments: encodings) func `a received store is installed by a rename`(encoding: StoreEncoding) throws {
    try receive(pieces(encoding), encoding)
    let path = SnapStore(disk, directory: folder).databasePartPath(index: 9)
    #expect(try names == [lastPart(of: path)] && defaultStoreEngine.hasStore(at: path))
    _ = try defaultStoreEngine.stage(image: path, path: folder + "/db", unsafeNoSync: true)
    #expect(try disk.exists(path), "the WAL may depend on a store that was not installed")
    let staged = try defaultStoreEngine.stage(image: path, path: folder + "/db", unsafeNoSync: true)
    let store = try staged.open {}
    try staged.install()
    #expect(store.frozenView().computeChecksums() == source.frozenView().computeChecksums())
    #expect(store.consistentIndex == 9 && names == ["db", "db-lock"] && store.frozenView().verify() == .intact)
    store.close()
  }

  @Test(arguments: encodings) func `an incomplete store leaves no file`(encoding: StoreEncoding) throws {
    let all = try pieces(encoding)
    let variants: [ArraySlice<Bytes>] = [
      all.dropLast(), all.dropFirst(), all.prefix(2) + all.dropFirst(), [], [[]], [[77]], [[255]],
    ]
    for broken in variants {
      expectRefusal(of: Array(broken), encoding)
    }
    snapshot.metadata.term += 1
    expectRefusal(of: all, encoding)
  }

  @Test func `the fsync time leaves out the conversion of an image`() async throws {
    let (slow, thread) = (SlowSpaceDisk(), ReceivingThread())
    for piece in try pieces(.image) { thread.post(.bytes(piece)) }
    thread.post(.end(supersedesOwnStore: false))
    let destination = Destination(
      slow, SnapStore(slow, directory: folder), engine: defaultStoreEngine, phases: phases, log: .silent)
    let job = ReceivingThread.Job(snapshot: snapshot, encoding: .image, awaitedIndexes: 0..<0)
    let (outcome, end): (ReceivingThread.Outcome, Instant) = await withCheckedContinuation { continuation in
      thread.start(
        job, destination, wrote: { _ in }, ended: { continuation.resume(returning: ($0, IncomingStore.clock)) })
    }
    let syncTime = try outcome.get().syncTime
    #expect(syncTime > .zero && syncTime <= end - slow.lastCheck)
  }

  @Test func `a changed byte in any part of a stream is detected`() throws {
    let parts = try pieces(.stream)
    var random = SeededRandom(seed: 1)
    for part in parts.indices {
      for place in [0, 1, 5, random.below(parts[part].count)] {
        var changed = parts
        changed[part][place] ^= 4
        expectRefusal(of: changed, .stream)
      }
    }
  }

  @Test(arguments: encodings) func `a v2 tree that a member cannot start from is refused`(
    encoding: StoreEncoding
  ) throws {
    let good = String(utf8: snapshot.data ?? [])
    for tree in [
      "", "{}", good.replacing("/0/members/7", with: "/0/members/x"),
      good.replacing("\"CurrentIndex\":", with: "\"CurrentIndex\":9223372036854775807"),
    ] {
      snapshot.data = tree.bytes
      expectRefusal(of: try pieces(encoding), encoding)
    }
  }

  @Test(arguments: encodings, ["alarm", "revision", "record"])
  func `a pair that no member writes is refused`(encoding: StoreEncoding, fault: String) throws {
    switch fault {
    case "alarm": source.put(.alarm, [0xFF], [])
    case "revision":
      source.appendRow(
        Revision(main: .max), isTombstone: false, record: KeyValue(key: [1], modRevision: .max).encoded())
    default: source.appendRow(Revision(main: 300), isTombstone: false, record: [0xFF, 0xFF])
    }
    expectRefusal(of: try pieces(encoding), encoding)
  }

  @Test(arguments: encodings)
  func `space is checked at the first piece and at later ones, and kept stores are named`(
    encoding: StoreEncoding
  ) throws {
    let (small, all) = (MemoryDisk(), try pieces(encoding))
    try small.makeDirectories(folder)
    for name in ["db", "db.bbolt-1", "db.20260101T000000Z.broken"] { small.put(folder + "/" + name, [1]) }
    (disk, small.free) = (small, Limits.Store.diskReserveBytes + 300_000)
    let refusal = try #require(throws: TransferFailure.self) { try self.begin(encoding).add(all[0]) }
    #expect(
      refusal.kind == .noSpace && ["db.bbolt-1", "Z.broken"].allSatisfy { refusal.description.contains($0) })
    small.free = 1 << 30
    let store = try begin(encoding)
    try store.add(all[0])
    small.free = Limits.Store.diskReserveBytes
    let later = try #require(throws: TransferFailure.self) { try store.add(all[1]) }
    #expect(later.kind == .noSpace)
  }
}

/// Slows a conversion down, which checks the free space before each bucket.
private final class SlowSpaceDisk: Disk {
  private let disk: SystemDisk = SystemDisk()
  private(set) var lastCheck: Instant = IncomingStore.clock

  func space(at path: String) -> (free: Int64, total: Int64) {
    usleep(10_000)
    lastCheck = IncomingStore.clock
    return (1 << 40, 1 << 40)
  }

  func open(_ path: String, _ access: DiskAccess) throws(DiskError) -> any DiskFile {
    try disk.open(path, access)
  }
  func status(of path: String) throws(DiskError) -> DiskStatus? { try disk.status(of: path) }
  func names(in directory: String) throws(DiskError) -> [String] { try disk.names(in: directory) }
  func rename(_ path: String, to newPath: String) throws(DiskError) { try disk.rename(path, to: newPath) }
  func remove(_ path: String) throws(DiskError) { try disk.remove(path) }
  func makeDirectory(_ path: String) throws(DiskError) { try disk.makeDirectory(path) }
  func syncDirectory(_ path: String) throws(DiskError) { try disk.syncDirectory(path) }
  func lockDirectory(_ path: String) throws(DiskError) -> any DiskLock { try disk.lockDirectory(path) }
}
