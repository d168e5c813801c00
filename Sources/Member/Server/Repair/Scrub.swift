import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdPlatform
import EtcdWAL
import Glibc

/// One pass over the files that the next start needs: the store, the WAL and the raft snapshot. It runs on a thread of its own.
struct Scrub: Sendable {
  enum Finding: Sendable {
    case log(WALError)
    case snapshot(SnapError)
    case missingSnapshot(index: UInt64)
  }

  let store: StoreVerdict
  /// The WAL was read from this raft snapshot on.
  let snapshotIndex: UInt64
  private(set) var finding: Finding?
  /// An error that says nothing about the content, such as too many open files.
  private(set) var obstacle: DiskError?
  private(set) var logBytes: Int = 0
  private(set) var processorTime: TimeSpan = .zero

  /// - Parameter verifyStore: should release its view of the store at once. While a view is open, the store reuses no page.
  init(
    verifyStore: () -> StoreVerdict, wal: String, end: WALEnd, snap: String, snapshotIndex: UInt64,
    isPaced: Bool
  ) {
    let began = System.current.threadUsage.processorTime
    store = verifyStore()
    self.snapshotIndex = snapshotIndex
    do throws(WALError) {
      let log: WALScrub = try WAL.scrub(
        localDisk.value, in: wal, from: snapshotIndex, to: end, isPaced: isPaced)
      logBytes = log.bytes
      if log.recordsSnapshot {
        finding = Self.check(SnapStore(localDisk.value, directory: snap), at: snapshotIndex)
      }
    } catch {
      if case .disk(let failure) = error, failure.code != EIO {
        obstacle = failure
      } else {
        finding = .log(error)
      }
    }
    processorTime = System.current.threadUsage.processorTime - began
  }

  private static func check(_ snapshots: SnapStore, at index: UInt64) -> Finding? {
    if snapshots.hasSnapshot(from: index) == false { return .missingSnapshot(index: index) }
    return snapshots.damage(at: index).map { .snapshot($0) }
  }
}

extension Scrub.Finding: CustomStringConvertible {
  var description: String {
    switch self {
    case .log(.damaged(let damage, let path, let offset)):
      "the log is damaged: \(damage.rawValue) at offset \(offset) of \(path)"
    case .log(let error): "the log is damaged: \(error)"
    case .snapshot(let error): "the snapshot is damaged: \(error)"
    case .missingSnapshot(let index): "the snapshot is damaged: the file for index \(index) is missing"
    }
  }
}
