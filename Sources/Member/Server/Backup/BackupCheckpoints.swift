import EtcdBackup
import EtcdBase
import EtcdMVCC
import EtcdMemberServices

/// Decides when the backups get a checkpoint, and keeps the hash of the live store that goes into it.
final class BackupCheckpoints {
  private let store: Store
  private let hashes: HashQueue
  private let period: TimeSpan
  private var hash: BackupCheckpoint.KeysHash?
  /// When the hash that is being computed was requested.
  private var hashingSince: Instant?
  private var nextHash: Instant?
  private var next: Instant?
  private var captured: (revision: Int64, compacted: Int64, time: BackupTime)?

  /// - Parameter interval: between two snapshots. Checkpoints are at least as frequent.
  init(_ store: Store, _ hashes: HashQueue, interval: TimeSpan) {
    self.store = store
    self.hashes = hashes
    period = min(interval, Limits.Backup.checkpointTime)
  }

  /// Call it before a snapshot is captured, so that the snapshot has this revision whenever the capture takes place.
  func willCapture(currentAsOf wall: Int64) {
    captured = (store.currentRevision, store.compactRevision, BackupTime(roundingDown: wall))
  }

  /// A restore from a new snapshot cannot use an older hash. So the snapshot gets a checkpoint at its own index, which need not wait for
  /// the next file of entries. If a compaction has come between, the next regular checkpoint gets a new hash instead.
  func saved(_ snapshot: BackupFile, now: Instant, _ write: @escaping (BackupThreads.Checkpoint) -> Void) {
    guard let (revision, compacted, time) = captured.take() else { return }
    next = now + period
    hashes.add(at: revision) { [weak self] result in
      guard let self else { return }
      guard case .success(let found) = result, found.compactRevision == compacted,
        let known: BackupCheckpoint.KeysHash = Self.recorded(found, index: snapshot.last)
      else { return (next, nextHash) = (nil, nil) }
      if known.revision >= hash?.revision ?? 0 { hash = known }
      write((BackupCheckpoint(index: snapshot.last, revision: revision, time: time), known))
    }
  }

  /// Starts a hash if the next checkpoint needs one. True if the checkpoint should be written now.
  func isDue(now: Instant, storeBytes: Int64, applied: @escaping () -> UInt64) -> Bool {
    guard now >= next ?? now else { return false }
    if hashingSince == nil, isHashOutdated, now >= nextHash ?? now {
      hashingSince = now
      nextHash = now + max(period, .seconds(storeBytes / Limits.Backup.hashedBytesPerSecond))
      hashes.add(at: 0) { [weak self] result in
        self?.hashingSince = nil
        if case .success(let found) = result { self?.keep(found, index: applied()) }
      }
    }
    // The hash of a large store goes into a later checkpoint.
    return hashingSince.map { now - $0 > Limits.Backup.checkTime } ?? true
  }

  /// For a member that stops, whose loop no longer runs.
  func hashAtOnce(storeBytes: Int64, applied: UInt64) {
    guard isHashOutdated, storeBytes <= Limits.Backup.hashedBytesAtStop, !store.isDeleting,
      let found: KVHash = try? HashComputation(store: store, revision: 0).finish()
    else { return }
    keep(found, index: applied)
  }

  func take(applied: UInt64, wall: Int64, now: Instant) -> BackupThreads.Checkpoint {
    next = now + period
    // The hash of a revision stays the same until the next compaction.
    if hash?.compactRevision == store.compactRevision { hash?.index = applied }
    return (
      BackupCheckpoint(index: applied, revision: store.currentRevision, time: BackupTime(roundingDown: wall)),
      hash
    )
  }

  private var isHashOutdated: Bool {
    hash?.revision != store.currentRevision || hash?.compactRevision != store.compactRevision
  }

  private func keep(_ found: KVHash, index: UInt64) { hash = Self.recorded(found, index: index) ?? hash }

  private static func recorded(_ found: KVHash, index: UInt64) -> BackupCheckpoint.KeysHash? {
    // Members are never compared at the compacted revision itself, so its hash is not known to be reproducible.
    guard found.hashRevision > found.compactRevision else { return nil }
    return BackupCheckpoint.KeysHash(
      index: index, revision: found.hashRevision, compactRevision: found.compactRevision,
      value: found.contentHash ?? found.hash)
  }
}
