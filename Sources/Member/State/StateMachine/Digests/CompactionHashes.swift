import EtcdBase
import EtcdMVCC
import EtcdWire

/// Hashes the keys at the revision of each compaction, before its rows go. As etcd 3.5: mvcc/hash.go, hashStorage.
package final class CompactionHashes {
  private let store: Store
  private let isEnabled: () -> Bool
  private let log: Log
  /// By revision, ascending. Bounded by `Limits.Compaction.hashes`.
  package private(set) var all: [KVHash] = []
  private var computation: HashComputation?
  /// The revision of the last compaction, whose rows are gone. Nil while unknown: then the next one is not hashed.
  private var former: Int64?
  private var generation: Int
  /// The compaction that was hashed or passed over, and that has not begun yet.
  private var settled: Int64?

  package init(store: Store, isEnabled: @escaping @autoclosure () -> Bool, log: Log) {
    self.store = store
    self.isEnabled = isEnabled
    self.log = log.named("mvcc")
    generation = store.generation
    former = store.isCompacting ? nil : store.compactRevision
  }

  /// Hashes a slice of the keys for the next compaction, which has to wait while this returns true.
  package func step() -> Bool {
    noticeSnapshot()
    guard let revision = store.nextCompaction, revision != settled else { return false }
    if computation == nil, isEnabled() { computation = begin(revision) }
    guard let running = computation else { return pass(revision) }
    do throws(RPCStatus) {
      guard let hash = try running.step(budgetRows: Limits.Store.hashedRowsPerTurn) else { return true }
      keep(hash)
    } catch {}  // only an installed snapshot fails it, and that was noticed above
    return pass(revision)
  }

  package var isWaitingForDisk: Bool { computation?.isWaitingForDisk ?? false }

  /// Call it after a leader's snapshot was installed, before the next compaction is applied. Otherwise that one is not hashed.
  package func noticeSnapshot() {
    guard generation != store.generation else { return }
    (generation, all, computation, settled) = (store.generation, [], nil, nil)
    former = store.isCompacting ? nil : store.compactRevision
  }

  /// The hash of the compaction at this revision is known, or there will be none.
  func isSettled(_ revision: Int64) -> Bool { settled ?? -1 >= revision }

  private func begin(_ revision: Int64) -> HashComputation? {
    former.map { HashComputation(store: store, beforeCompactionAt: revision, compactRevision: $0) }
  }

  /// Lets the compaction begin.
  private func pass(_ revision: Int64) -> Bool {
    computation = nil
    former = revision
    settled = revision
    return false
  }

  private func keep(_ hash: KVHash) {
    all.append(hash)
    if all.count > Limits.Compaction.hashes { all.removeFirst() }
    log(
      .info, "storing new hash \(hash.hash) at revision \(hash.hashRevision)",
      zap: ZapLine(
        .info, "storing new hash", LogField("hash", UInt64(hash.hash)),
        LogField("revision", .integer(hash.hashRevision)),
        LogField("compact-revision", .integer(hash.compactRevision))))
  }

  /// The hash of a compaction at this revision, for which HashKV could compute none any more.
  package func hash(at revision: Int64) -> KVHash? {
    guard var hash = all.first(where: { $0.hashRevision == revision }) else { return nil }
    hash.currentRevision = store.currentRevision
    return hash
  }
}
