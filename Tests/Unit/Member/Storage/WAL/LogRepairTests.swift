import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdWAL
import EtcdWire
import Testing

/// A log with the entries 1 to 5 of term 1, of which 2 are committed, and a vote for member 7 in term 2.
@Suite struct LogRepairTests {
  private let disk = MemoryDisk()
  private let directory = "/data/member/wal"
  private let snapshots: SnapStore
  private let repair: LogRepair

  init() throws {
    try disk.makeDirectories("/data/member/snap")
    snapshots = SnapStore(disk, directory: "/data/member/snap")
    repair = LogRepair(disk, wal: directory, snapshots, options: smallFiles())
    let wal = try WAL.create(disk, in: directory, metadata: metadataA, options: smallFiles())
    _ = try wal.append((1...5).map { entry($0, "value") }, state: HardState(term: 2, vote: 7, commit: 2))
    try wal.close()
  }

  private func snapshot(index: UInt64, term: UInt64) -> RaftSnapshot {
    RaftSnapshot(
      data: [1], metadata: SnapshotMetadata(confState: ConfState(voters: [1]), index: index, term: term))
  }

  /// What a start finds.
  private func contents() throws -> WALContents {
    let place = try #require(try snapshots.newest(knownToLogIn: directory)).metadata
    return try WAL.open(
      disk, in: directory, at: WALSnapshot(index: place.index, term: place.term), options: smallFiles()
    ).1
  }

  private func damage() throws {
    let path = directory + "/" + (try #require(try disk.names(in: directory).first))
    var bytes = disk.bytes(of: path)
    bytes[try #require(bytes.firstRange(of: "value".bytes)).lowerBound] ^= 1
    disk.put(path, bytes)
  }

  @Test func `an intact log keeps its vote and the entries behind the snapshot`() throws {
    let log = try #require(try repair.intactLog())
    #expect(log.start.index == 0 && log.committed.last?.index == 2)
    #expect(try repair.intactLog(applied: 4)?.committed.last?.index == 4)
    try repair.add(snapshot(index: 3, term: 1))
    let found = try contents()
    #expect(found.entries.map(\.index) == [4, 5] && found.state == HardState(term: 2, vote: 7, commit: 3))
  }

  @Test func `entries that contradict the snapshot are gone`() throws {
    try repair.add(snapshot(index: 3, term: 3))
    let found = try contents()
    #expect(found.entries.isEmpty && found.state == HardState(term: 3, vote: 0, commit: 3))
  }

  @Test func `a new log cannot vote in the term of its snapshot, and the damaged one is kept`() throws {
    try damage()
    #expect(try repair.intactLog() == nil)
    try repair.replace(
      by: snapshot(index: 9, term: 2), WALMetadata(nodeID: 4, clusterID: 5), keepingAs: ".broken")
    #expect(try contents().state == HardState(term: 2, vote: 4, commit: 9))
    #expect(try disk.names(in: directory).count { $0.hasSuffix(".wal.broken") } == 1)
  }

  @Test func `a new file and a snapshot in it make a damaged file needless`() throws {
    let (wal, _) = try WAL.open(disk, in: directory, at: WALSnapshot(), options: smallFiles())
    _ = try WAL.scrub(disk, in: directory, from: 0, to: wal.end)
    try damage()
    #expect(throws: WALError.self) { try WAL.scrub(disk, in: directory, from: 0, to: wal.end) }
    let writer = LogWriter(
      wal: wal, snapshots: snapshots, disk: disk, log: .silent, waitForSpace: { true }, report: { _ in })
    let write = DiskTask.write(
      batch: 1, entries: [entry(6, term: 2, "next")], state: HardState(term: 2, vote: 7, commit: 6),
      mustSync: true)
    #expect(writer.perform([.beginFile, write, .snapshot(snapshot(index: 6, term: 2))]))
    writer.close()
    #expect(
      try WAL.scrub(disk, in: directory, from: 6, to: wal.end).recordsSnapshot && contents().state.commit == 6)
  }
}
