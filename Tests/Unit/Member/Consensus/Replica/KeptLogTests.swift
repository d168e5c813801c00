import EtcdBase
import EtcdRaft
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct KeptLogTests {
  /// Counts the bytes anew, and checks the log's own count.
  private func keptBytes(_ lone: LoneReplica) throws -> Int {
    let log = lone.replica.entries
    let entries = try log.entries(log.firstIndex..<log.lastIndex + 1, maxBytes: .max)
    let bytes = entries.reduce(0) { $0 + ($1.data?.count ?? 0) }
    #expect(bytes == log.dataBytes)
    return bytes
  }

  private func withLearner() throws -> LoneReplica {
    let lone = LoneReplica(keptLogBytes: 10_000)
    _ = try lone.addLearner(2)
    lone.run()
    return lone
  }

  @Test func `a member alone keeps few large entries`() throws {
    let lone = LoneReplica()
    try lone.put(10, bytes: 1 << 20)
    #expect(try keptBytes(lone) <= Limits.Replica.singleMemberLogBytes)
  }

  @Test func `a member keeps the newest entries up to a bound in bytes, and a snapshot stands for the others`()
    throws
  {
    let lone = try withLearner()
    try lone.put(50, bytes: 1_000)
    #expect((6_000...10_000).contains(try keptBytes(lone)))
    #expect(try lone.replica.entries.snapshot().metadata.index >= lone.replica.entries.firstIndex - 1)
  }

  @Test func `a leader keeps more for a follower that is slow, but not without end`() throws {
    let lone = try withLearner()
    try lone.acknowledge(from: 2)
    let acknowledged = lone.replica.entries.lastIndex
    try lone.put(30, bytes: 1_000)
    #expect(lone.replica.entries.firstIndex == acknowledged + 1)
    try lone.put(30, bytes: 1_000)
    #expect(try keptBytes(lone) <= 40_000)
  }

  @Test func `entries leave the memory early only when every member has them`() throws {
    let lone = try withLearner()
    try lone.put(8, bytes: 1_000)
    lone.replica.tick(now: Instant(nanoseconds: 1))
    #expect(try keptBytes(lone) > 8_000)
    try lone.acknowledge(from: 2)
    lone.replica.tick(now: Instant(nanoseconds: 2))
    #expect(try keptBytes(lone) < 1_250)
  }

  @Test func `the log keeps much more while a snapshot is being sent, but not without end`() throws {
    let lone = try withLearner()
    lone.replica.sendingSnapshot()
    try lone.put(50, bytes: 1_000)
    #expect(try keptBytes(lone) > 50_000)
    try lone.put(150, bytes: 1_000)
    #expect(try keptBytes(lone) <= 160_000)
  }

  @Test func `entries that are replaced no longer count`() throws {
    let log = MemoryLog()
    log.append([Entry(term: 1, index: 1, data: [1]), Entry(term: 1, index: 2, data: [1, 2])])
    log.append([Entry(term: 2, index: 2, data: [1, 2, 3, 4])])
    #expect(log.dataBytes == 5)
    try log.apply(RaftSnapshot(metadata: SnapshotMetadata(index: 9, term: 3)))
    #expect(log.dataBytes == 0)
  }
}
