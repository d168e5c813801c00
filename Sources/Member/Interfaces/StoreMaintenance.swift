import EtcdBackend
import EtcdReplica

/// The store as a file: its size, its defragmentation, and views of it for snapshots and hashes.
package protocol StoreMaintenance: AnyObject {
  /// Size of the file, and of the part that holds data.
  var storeSizeBytes: Int64 { get }
  var storeSizeInUseBytes: Int64 { get }
  /// The reason why writes cannot reach the disk at present; nil if they can.
  var storeShortage: String? { get }
  /// The reason why the disk has no space for a copy of the store; nil if it has.
  var lackOfSpaceForCopy: String? { get }

  /// Begins a defragmentation, and calls `done` at its end. False while one is under way.
  func beginDefragment(_ done: @escaping (Result<Void, BackendError>) -> Void) -> Bool

  /// Runs `work` once everything written so far is on disk.
  func whenDurable(_ work: @escaping () -> Void)
  /// The rows that are on disk now; later writes do not show in it.
  func frozenView() -> any FrozenView
  /// Calls back with a consistent copy of the state, as soon as it is on disk.
  func captureState(_ done: @escaping (CapturedState) -> Void)
}
