import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdWAL
import EtcdWire
import Glibc
import Testing

/// Writes that a caller does itself, because it cannot wait for more than one write and one sync.
@Suite struct LogWriterTests {
  private final class Setup {
    let disk = MemoryDisk()
    let directory = "/data/member/wal"
    var reports: [DiskReport] = []
    var asides: [() -> Void] = []
    private(set) var writer: LogWriter!

    init(_ fileBytes: Int = 512 * 1024) throws {
      try disk.makeDirectories("/data/member/snap")
      let wal = try WAL.create(disk, in: directory, metadata: metadataA, options: smallFiles(fileBytes))
      writer = LogWriter(
        wal: wal, snapshots: SnapStore(disk, directory: "/data/member/snap"), disk: disk, log: .silent,
        waitForSpace: { true }, report: { [unowned self] in reports.append($0) },
        runAside: { [unowned self] in asides.append($0) })
      // Makes the next file.
      #expect(writer.perform([]))
    }

    func task(_ index: UInt64, _ value: String = "v") -> DiskTask {
      .write(
        batch: index, entries: [entry(index, value)], state: HardState(term: 1, vote: 1, commit: index - 1),
        mustSync: true)
    }
  }

  @Test func `a small write is durable when it returns`() throws {
    let setup = try Setup()
    let syncs = setup.disk.syncs
    guard case .written(batch: 1, let work) = setup.writer.writeAtOnce(setup.task(1)) else {
      return #expect(Bool(false), "it was not written")
    }
    #expect(work.syncs == 1 && work.writes == 1 && setup.disk.syncs == syncs + 1)
    #expect(try WAL.read(setup.disk, in: setup.directory, at: WALSnapshot()).entries == [entry(1, "v")])
  }

  @Test func `writes do not wait while old files are removed`() throws {
    let setup = try Setup(1_000)
    func files() throws -> Int { try setup.disk.names(in: setup.directory).count { $0.hasSuffix(".wal") } }
    for index in 1...10 as ClosedRange<UInt64> {
      #expect(setup.writer.perform([setup.task(index, String(repeating: "v", count: 1_000))]))
    }
    let snapshot = RaftSnapshot(data: [], metadata: SnapshotMetadata(index: 10, term: 1))
    #expect(setup.writer.perform([.snapshot(snapshot), .purge(logs: 3, snapshots: 1), setup.task(11)]))
    #expect(try files() > 5)
    for work in setup.asides { work() }
    #expect(try files() == 3)
  }

  @Test(arguments: [false, true])
  func `a snapshot that the log has not recorded does not displace the one that it needs`(restarts: Bool) throws
  {
    let setup = try Setup()
    let store = SnapStore(setup.disk, directory: "/data/member/snap")
    let snapshots = [2, 5, 8].map { RaftSnapshot(data: [1], metadata: SnapshotMetadata(index: $0, term: 1)) }
    try store.save(snapshots[2])
    var writer: LogWriter = setup.writer
    #expect(writer.perform((1...10).map { setup.task($0) }))
    #expect(writer.perform([.snapshot(snapshots[0]), .snapshot(snapshots[1])]))
    if restarts {
      writer.close()
      let (wal, _) = try WAL.open(
        setup.disk, in: setup.directory, at: WALSnapshot(index: 5, term: 1), options: smallFiles())
      writer = LogWriter(
        wal: wal, snapshots: store, disk: setup.disk, log: .silent, waitForSpace: { true }, report: { _ in })
    }
    #expect(writer.perform([.purge(logs: 1, snapshots: 1)]))
    #expect(try store.newest(knownToLogIn: setup.directory)?.metadata.index == 5)
    #expect(try setup.disk.names(in: store.directory).count == 2)
  }

  @Test func `what could take longer is left to the thread`() throws {
    let setup = try Setup()
    let large = String(repeating: "v", count: Limits.WAL.atOnceBytes)
    let snapshot = RaftSnapshot(data: [], metadata: SnapshotMetadata(index: 1, term: 1))
    for task in [setup.task(1, large), .snapshot(snapshot), .purge(logs: 1, snapshots: 1)] {
      guard case .unsuitable = setup.writer.writeAtOnce(task) else {
        return #expect(Bool(false), "it was written")
      }
    }
    // Before the end of a file the next one begins, which takes more than one write.
    var index: UInt64 = 0
    var wasLeft = false
    while index < 100, !wasLeft {
      index += 1
      let task = setup.task(index, String(repeating: "v", count: 20_000))
      if case .unsuitable = setup.writer.writeAtOnce(task) { wasLeft = setup.writer.perform([task]) }
    }
    #expect(wasLeft && index < 30)
    #expect(try WAL.read(setup.disk, in: setup.directory, at: WALSnapshot()).entries.count == Int(index))
  }

  @Test func `after a full disk the thread writes what the caller could not`() throws {
    let setup = try Setup()
    setup.disk.failingOperation = setup.disk.operations + 1
    setup.disk.failureCode = ENOSPC
    guard case .kept(batch: 1) = setup.writer.writeAtOnce(setup.task(1)) else {
      return #expect(Bool(false), "the failure passed unnoticed")
    }
    #expect(setup.writer.perform([setup.task(2)]))
    #expect(try WAL.read(setup.disk, in: setup.directory, at: WALSnapshot()).entries.map(\.index) == [1, 2])
  }

  @Test func `after a failed sync nothing more is written`() throws {
    let setup = try Setup()
    setup.disk.failingOperation = setup.disk.operations + 2
    guard case .kept(batch: 1) = setup.writer.writeAtOnce(setup.task(1)) else {
      return #expect(Bool(false), "the failure passed unnoticed")
    }
    #expect(!setup.writer.perform([setup.task(2)]))
    guard case .failed? = setup.reports.last else { return #expect(Bool(false), "nothing was reported") }
  }
}
