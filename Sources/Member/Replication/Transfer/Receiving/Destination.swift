import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMonitoring
import EtcdWAL

/// Where a member writes the stores that it receives, and whether there is space for them.
package struct Destination {
  let disk: any Disk
  let snapshots: SnapStore
  let engine: any StoreEngine
  let phases: PhaseTracker
  let log: Log
  /// False on a witness, which at most reads the members from a store.
  package var keepsStore: Bool = true
  package var skipsSync: Bool = false

  package init(
    _ disk: any Disk, _ snapshots: SnapStore, engine: any StoreEngine, phases: PhaseTracker, log: Log
  ) {
    (self.disk, self.snapshots, self.engine, self.phases, self.log) = (disk, snapshots, engine, phases, log)
  }

  /// Throws if writing `bytes` would take the space that the WAL needs. Passes if the free space is unknown.
  func checkSpace(for bytes: Int64) throws(TransferFailure) {
    let needed = min(bytes, .max / 2) + (keepsStore ? Limits.Store.diskReserveBytes : 0)
    guard let free = try? disk.freeBytes(at: snapshots.directory), free < needed else { return }
    throw shortage("installing it takes \(needed) bytes, and \(free) are free in \(snapshots.directory)")
  }

  /// The announced size is an estimate, and other programs may use the disk too, so every write checks again.
  func checkSpace(beforeWriting bytes: Int) throws(TransferFailure) {
    do throws(TransferFailure) { try checkSpace(for: Int64(bytes)) } catch { throw fullDisk }
  }

  /// Classifies an error from writing or verifying a store.
  func failure(for error: any Error) -> TransferFailure {
    switch error {
    case let failure as TransferFailure: failure
    case let error as DiskError: error.isNoSpace ? fullDisk : TransferFailure("\(error)")
    case SnapError.disk(let error): failure(for: error)
    case BackendError.damaged(_, let rule): TransferFailure("it cannot be used: \(rule)")
    case let error as BackendError: error.isOutOfSpace ? fullDisk : TransferFailure("\(error)")
    default: TransferFailure("it cannot be used: \(error)")
    }
  }

  private var fullDisk: TransferFailure {
    shortage("the free space in \(snapshots.directory) ran out before the store was complete")
  }

  /// Names the earlier stores that are kept on this disk. Only an operator may delete them.
  private func shortage(_ problem: String) -> TransferFailure {
    let kept = ((try? disk.names(in: snapshots.directory)) ?? []).compactMap { name -> String? in
      guard let origin = Self.origin(ofKeptStore: name),
        let bytes = try? disk.status(of: snapshots.directory + "/" + name)?.size
      else { return nil }
      return "\(name) (\(sizeText(Int64(bytes))), \(origin))"
    }
    let hint =
      ". These files there take space, and the member runs without them: " + kept.joined(separator: ", ")
    return TransferFailure(.noSpace, kept.isEmpty ? problem : problem + hint)
  }

  private static func origin(ofKeptStore name: String) -> String? {
    if name.hasPrefix("db.bbolt-") { return "the original from a migration or restore, which can be deleted" }
    if name.hasPrefix("db.damaged-") { return "the original of a salvaged store" }
    return name.hasPrefix("db.") && name.hasSuffix(".broken")
      ? "a quarantined store, which may hold data that no other member has" : nil
  }
}
