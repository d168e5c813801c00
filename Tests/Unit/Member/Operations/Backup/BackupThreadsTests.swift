import EtcdBase
import EtcdWire
import Testing

@testable import EtcdBackup

@Suite struct BackupThreadsTests {
  /// The threads are not started, so nothing leaves the queue.
  @Test func `a long replay of the WAL loses no entry, but the queue of new entries is bounded`() {
    let threads = BackupThreads(
      .init(
        spool: "unused", folder: "c/m", metadata: WALMetadata(nodeID: 1, clusterID: 2), replayedThrough: 10,
        interval: .seconds(60), retention: .zero, target: .directory("unused"), keys: nil), log: .silent
    ) { _ in }
    let data = Bytes(repeating: 0, count: Limits.Backup.queuedBytes / 2)
    let accepted = (UInt64(1)...14).filter { index in
      var batch = BackupBatch()
      batch.add(Entry(term: 1, index: index, data: data))
      return threads.add(batch)
    }
    #expect(accepted == Array(1...12))
  }
}
