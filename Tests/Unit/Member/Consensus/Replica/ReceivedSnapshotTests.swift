import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdStateMachine
import EtcdV2Tree
import EtcdWAL
import EtcdWire
import Testing

@testable import EtcdReplica

@Suite struct ReceivedSnapshotTests {
  private let replica: Replica
  private let now = Instant(nanoseconds: 1)

  init() throws {
    let lone = LoneReplica()
    _ = try lone.addLearner(2)
    lone.run()
    replica = lone.replica
  }

  private func snapshot(at index: UInt64) -> RaftSnapshot {
    RaftSnapshot(
      data: replica.stateMachine.v2.save(),
      metadata: SnapshotMetadata(confState: ConfState(voters: [1, 2]), index: index, term: 9))
  }

  /// Writes what the replica wants written, and returns the snapshots that it wants opened.
  private func opened() -> [UInt64] {
    while replica.advance(now: now) {}
    for case .write(let batch, _, _, _, _) in replica.output.diskTasks {
      replica.written(through: batch, taskCount: 1, byteCount: 0)
    }
    defer { replica.output.removeAll() }
    return replica.output.events.compactMap {
      if case .installSnapshot(let it) = $0 { it.metadata.index } else { nil }
    }
  }

  private func receive(_ index: UInt64) throws -> [UInt64] {
    try replica.receive(
      RaftMessage(type: .snap, to: 1, from: 2, term: 9, snapshot: snapshot(at: index)), now: now)
    return opened()
  }

  private func install(_ index: UInt64) throws -> [UInt64] {
    try replica.install(snapshot(at: index), LoadedSnapshot(backend: MemoryBackend(), options: LessorOptions()))
    return opened()
  }

  @Test func `a snapshot is opened only when the one before is installed, and only the newest that waits`()
    throws
  {
    #expect(try receive(10) == [10])
    #expect(try receive(20) == [])
    #expect(try receive(30) == [])
    #expect(try install(10) == [30] && replica.snapshots.isInstalling)
    #expect(try install(30) == [] && !replica.snapshots.isInstalling)
    #expect(replica.node.log.applied == 30)
  }
}
