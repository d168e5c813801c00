import EtcdBase
import EtcdStorage
import EtcdWire
import Testing

@testable import EtcdStateMachine
@testable import EtcdV2Tree

/// A snapshot of another member is checked before it is installed.
@Suite struct SnapshotValidatorTests {
  private let backend = MemoryBackend()
  private let tree = V2Store()

  init() throws {
    let membership = ClusterMembership(clusterID: ClusterID(1), tree: tree, backend: backend)
    let member = MemberRecord(id: MemberID(7), peerURLs: ["http://127.0.0.1:7"])
    try membership.apply(
      ConfChange(type: .addNode, nodeID: 7, context: member.changeContext(isPromotion: false)))
    add(2, KeyValue(key: "a".bytes, createRevision: 2, modRevision: 2, version: 1))
  }

  private func add(_ main: Int64, _ record: KeyValue) {
    backend.appendRow(Revision(main: main), isTombstone: false, record: record.encoded())
  }

  private func isTaken(_ data: Bytes? = nil) throws -> Bool {
    backend.commitAndWait()
    let writer = SnapshotWriter(backend.frozenView())
    var image = Bytes()
    while let chunk = try writer.nextChunk() { image += chunk }
    let reader = try BoltReader(BoltFile(copying: image))
    return (try? SnapshotValidator.check(RaftSnapshot(data: data ?? tree.save()), reader)) != nil
  }

  @Test func `a member's own state is taken`() throws { #expect(try isTaken()) }

  @Test func `a tree that cannot be read, or that names no members as it should, is refused`() throws {
    #expect(try !isTaken([]))
    #expect(try !isTaken("{}".bytes))
    let good = String(utf8: tree.save())
    #expect(good.contains("/0/members/7"))
    #expect(try !isTaken(good.replacing("/0/members/7", with: "/0/members/x").bytes))
    #expect(
      try !isTaken(good.replacing("\"CurrentIndex\":", with: "\"CurrentIndex\":9223372036854775807").bytes))
  }

  @Test func `rows that no member writes are refused`() throws {
    backend.put(.alarm, [0xFF], [])
    #expect(try !isTaken())
  }

  @Test func `a revision that nothing can follow is refused`() throws {
    add(.max, KeyValue(key: "a".bytes, createRevision: 2, modRevision: .max, version: 2))
    #expect(try !isTaken())
  }

  @Test func `a record that is none is refused`() throws {
    backend.appendRow(Revision(main: 3), isTombstone: false, record: [0xFF, 0xFF])
    #expect(try !isTaken())
  }
}
