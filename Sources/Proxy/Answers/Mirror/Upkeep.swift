import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdWatchers
import EtcdWire

/// Cuts the mirror's history and writes its rows to disk.
struct Upkeep {
  /// Revisions at earlier times, ascending.
  private var marks: [(time: Instant, revision: Int64)] = []
  private var committedAt: Instant?
  private var reviewedAt: Instant?
  private var waitsForReadersSince: Instant?
  /// When the whole history was dropped because it needed too much space.
  private(set) var droppedAt: Instant?
  /// Set while a full batch of rows waits for the previous commit.
  private(set) var waitsForDiskSince: Instant?

  mutating func began(at revision: Int64, now: Instant) { marks = [(now, revision)] }

  /// Does a slice of the work. True if there is more to do at once. Without a `historyTime`, the history is not cut.
  mutating func run(_ store: Store, _ hub: WatchHub, historyTime: TimeSpan?, now: Instant) -> Bool {
    if reviewedAt.map({ now - $0 >= .seconds(1) }) ?? true {
      reviewedAt = now
      store.backend.reviewMemory()
    }
    if let historyTime { cut(store, hub, historyTime: historyTime, now: now) }
    let isCutting = removeRows(store, now: now)
    commit(store.backend, now: now)
    waitsForDiskSince = store.backend.hasRoomForRows ? nil : waitsForDiskSince ?? now
    return isCutting
  }

  mutating func commit(_ backend: any Backend, now: Instant) {
    if backend.isCommitting { backend.reapCommit() }
    guard backend.hasUnsealed, !backend.isCommitting else { return }
    if let last = committedAt, now - last < Limits.Mirror.commitInterval,
      backend.pendingOperations < Limits.Mirror.commitRows, backend.hasRoomForRows
    {
      return
    }
    committedAt = now
    backend.seal()
  }

  private mutating func cut(_ store: Store, _ hub: WatchHub, historyTime: TimeSpan, now: Instant) {
    if let last = marks.last, now - last.time >= Limits.Mirror.historyStep {
      marks.append((now, store.currentRevision))
    }
    var target: Int64 = 0
    while marks.count > 1, now - marks[1].time >= historyTime { target = marks.removeFirst().revision }
    drop(below: target, store, hub)
  }

  /// Drops the history now: there is too little space.
  mutating func dropHistory(_ store: Store, _ hub: WatchHub, now: Instant) {
    droppedAt = now
    marks = [(now, store.currentRevision)]
    drop(below: store.currentRevision, store, hub)
  }

  private func drop(below revision: Int64, _ store: Store, _ hub: WatchHub) {
    guard revision > store.compactRevision, revision <= store.currentRevision else { return }
    do throws(RPCStatus) { try store.compact(at: revision) } catch { return }
    hub.compacted(to: store.compactRevision)
  }

  private mutating func removeRows(_ store: Store, now: Instant) -> Bool {
    guard store.isCompacting else { return false }
    let progress = store.compactSlice()
    if progress != .waitingForReaders {
      waitsForReadersSince = nil
      return progress == .working
    }
    let since = waitsForReadersSince ?? now
    waitsForReadersSince = since
    if now - since >= Limits.Compaction.readerWaitTime { store.overridePins() }
    return false
  }
}

extension Backend {
  var hasRoomForRows: Bool { pendingBytes < Limits.Mirror.unwrittenBytes }
}
