import EtcdBase
import EtcdWire
import Foundation
import Testing

@testable import EtcdDisk
@testable import EtcdWAL

@Suite(.enabled(if: Original.isInstalled, "etcd is not installed"))
struct WALExchangeTests {
  let place = TemporaryDirectory()
  let disk = SystemDisk()
  var data: DataDirectory { DataDirectory(place.path + "/data") }

  /// Encodes every record of the log again. The bytes must be the same.
  func checkBytes() throws {
    for name in try disk.names(in: data.wal).filter({ $0.hasSuffix(".wal") }) {
      let file = try disk.open(data.wal + "/" + name, .read)
      let reader = WALReader([file])
      var encoder = WALEncoder(checksum: 0)
      var isFirst = true
      while case .record(let record) = try reader.next() {
        switch WALRecordKind(rawValue: record.kind) {
        case .metadata: encoder.add(.metadata, bytes: Bytes(record.data))
        case .entry: encoder.add(.entry, try Entry(decoding: record.data.span))
        case .state: encoder.add(.state, try HardState(decoding: record.data.span))
        case .snapshot: encoder.add(.snapshot, try WALSnapshot(decoding: record.data.span))
        case .checksum:
          #expect(isFirst)
          encoder = WALEncoder(checksum: record.checksum)
          encoder.addChecksum()
        case .mark, nil: Issue.record("record of kind \(record.kind)")
        }
        isFirst = false
      }
      let ours = Bytes(encoder.framed)
      #expect(ours == Bytes(try file.readAll().prefix(ours.count)))
      #expect(ours.count == reader.offset && ours.count > 500)
    }
  }

  func put(_ key: String, _ value: String, after last: Entry) -> Entry {
    let request = InternalRaftRequest(
      body: .put(PutRequest(key: key.bytes, value: value.bytes)), header: RequestHeader(id: 1 << 60))
    return Entry(term: last.term, index: last.index + 1, data: request.encoded())
  }

  @Test func `we read Go's and go on, Go reads ours and goes on, byte for byte`() throws {
    var member = try Original.Member(data.path, snapshotCount: 5)
    for index in 0..<12 { try member.ctl("put", "key\(index)", "value\(index)") }
    member.stop()
    try checkBytes()

    // Our log continues a Go log behind Go's own snapshot.
    let store = SnapStore(disk, directory: data.snap)
    let snapshot = try #require(try store.newest(knownToLogIn: data.wal))
    let path = data.snap + "/" + SnapName(term: snapshot.metadata.term, index: snapshot.metadata.index).text
    let stored = try disk.open(path, .read).readAll()
    let encoded = snapshot.encoded()
    #expect(SnapRecord(crc: CRC32C.of(encoded), data: encoded).encoded() == stored)
    #expect(snapshot.data?.starts(with: "{\"Root\":".bytes) == true)

    let start = WALSnapshot(index: snapshot.metadata.index, term: snapshot.metadata.term)
    let (wal, contents) = try WAL.open(disk, in: data.wal, at: start)
    #expect(try WAL.validSnapshots(disk, in: data.wal).contains(start))
    #expect(contents.brokenCopy == nil)
    let last = try #require(contents.entries.last)
    let added = put("ours", "appended", after: last)
    var state = contents.state
    state.commit = added.index
    _ = try wal.append([added], state: state)
    try store.save(snapshot)
    try wal.close()

    member = try Original.Member(data.path, snapshotCount: 10_000)
    #expect(try member.ctl("get", "ours", "--print-value-only") == "appended\n")
    #expect(try member.ctl("get", "key11", "--print-value-only") == "value11\n")
    try member.ctl("put", "theirs", "later")
    member.stop()
    try checkBytes()

    // The same entries in a log of ours, in many small files.
    let all = try WAL.read(disk, in: data.wal, at: start)
    try disk.removeTree(data.wal)
    let ours = try WAL.create(disk, in: data.wal, metadata: all.metadata, options: smallFiles(300))
    _ = try ours.saveSnapshot(start)
    for entry in all.entries { _ = try ours.append([entry], state: all.state) }
    try ours.close()
    #expect(try disk.names(in: data.wal).count > 2)

    member = try Original.Member(data.path, snapshotCount: 10_000)
    #expect(try member.ctl("get", "ours", "--print-value-only") == "appended\n")
    #expect(try member.ctl("get", "theirs", "--print-value-only") == "later\n")
    try member.ctl("put", "theirs", "last")
    member.stop()
    #expect(try WAL.read(disk, in: data.wal, at: start).entries.count > all.entries.count)
  }

  @Test func `while Go's etcd runs, its log cannot be opened`() throws {
    let member = try Original.Member(data.path, snapshotCount: 1000)
    // It has its log by the time of its first reply.
    try member.ctl("put", "key", "value")
    let error = #expect(throws: WALError.self) { try WAL.open(disk, in: data.wal, at: WALSnapshot()) }
    #expect(error?.description.contains("is locked by another process") == true)
    member.stop()
    try WAL.open(disk, in: data.wal, at: WALSnapshot()).0.close()
  }
}
