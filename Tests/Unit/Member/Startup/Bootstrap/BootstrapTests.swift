import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdJoinHost
import EtcdMemoryStore
import EtcdRaft
import EtcdStartPlan
import EtcdStateMachine
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdBootstrap

/// A member alone, on a disk and a store in memory.
@Suite struct BootstrapTests {
  private let disk = MemoryDisk()
  private let engine = MemoryEngine()

  private func open(name: String = "a") throws -> MemberStart {
    var settings = Settings.defaults
    (settings.name, settings.dataDirectory) = (name, "/data")
    settings.advertisePeerURLs = [try EndpointURL(parsing: "http://127.0.0.1:2380")]
    settings.initialCluster = "\(name)=http://127.0.0.1:2380"
    let facts = StartFacts(reading: settings, disk: disk, engine: engine)
    var bootstrap = Bootstrap(facts, settings, peerTLS: nil, disk: disk, engine: engine, log: .silent)
    bootstrap.walOptions.segmentBytes = 8192
    return try bootstrap.carryOutPlan()
  }

  private func close(_ start: MemberStart) {
    try? start.wal.close()
    start.store.close()
    start.files.lock.close()
  }

  private func refusal() -> String { #expect(throws: (any Error).self) { try open() }.map { "\($0)" } ?? "" }

  @Test func `a restart finds the member, its log and what was committed`() throws {
    let first = try open()
    #expect(first.stateMachine.membership.members.map(\.id.rawValue) == [first.node.id])
    try first.wal.add(
      [Entry(term: 1, index: 1), Entry(term: 1, index: 2)], state: HardState(term: 1, commit: 1))
    _ = try first.wal.flush(mustSync: true)
    first.store.consistentIndex = 2
    close(first)
    let second = try open(name: "renamed")
    // The store is ahead of the commit index in the log.
    #expect(
      second.node.id == first.node.id && second.raftLog.lastIndex == 2 && second.node.hardState.commit == 2)
  }

  @Test func `a log that lacks committed entries is refused, with advice`() throws {
    let first = try open()
    try first.wal.add([Entry(term: 1, index: 1)], state: HardState(term: 1, commit: 5))
    _ = try first.wal.flush(mustSync: true)
    close(first)
    let text = refusal()
    #expect(text.contains("its end is missing") && text.contains("etcdutl snapshot restore"), "\(text)")
  }

  @Test func `a store without its log is refused`() throws {
    let store = engine.open(path: "/data/member/snap/db", unsafeNoSync: false, log: .silent) {}
    store.consistentIndex = 3
    store.close()
    #expect(refusal().contains("holds a member's store, but there is no log"))
  }
}
