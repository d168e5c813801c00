import EtcdBase
import EtcdConfig

/// Decides when to compact automatically (`--auto-compaction-mode`). Pure: it gets the time and the newest revision.
///
/// As etcd 3.4: etcdserver/api/v3compactor/{periodic,revision}.go.
struct AutoCompactor {
  private enum Mode {
    case periodic(Periodic)
    case revision(kept: Int64)
  }

  /// Notes the revision at regular intervals, to know the one from a period ago.
  private struct Periodic {
    let period: TimeSpan
    var revisions: [Int64] = []
    /// Revisions are noted this often.
    var noteInterval: TimeSpan { TimeSpan(nanoseconds: max(min(period, .seconds(3600)).nanoseconds / 10, 1)) }
    var notesKept: Int { Int(period.nanoseconds / noteInterval.nanoseconds) + 1 }
  }

  private var mode: Mode
  private let log: Log
  private var nextCheck: Instant?
  private var lastSuccess: Instant?
  private var isFirstPeriod = true
  private var lastRevision: Int64 = 0

  /// Nil if automatic compaction is off.
  init?(_ setting: AutoCompaction, log: Log) {
    switch setting {
    case .off: return nil
    case .periodic(let period): mode = .periodic(Periodic(period: period))
    case .revision(let kept): mode = .revision(kept: kept)
    }
    self.log = log
  }

  /// The revision to compact at now, or nil; call with every tick.
  mutating func due(now: Instant, revision: Int64) -> Int64? {
    guard let check = nextCheck else {
      begin(now: now, revision: revision)
      return nil
    }
    guard now >= check else { return nil }
    switch mode {
    case .revision(let kept):
      nextCheck = now + .seconds(300)
      let target = revision - kept
      guard target > 0, target != lastRevision else { return nil }
      log(.notice, "starting auto-compaction at revision \(target)")
      return target
    case .periodic(var periodic):
      nextCheck = now + periodic.noteInterval
      let target = periodic.revisions.first ?? revision
      periodic.revisions.append(revision)
      if periodic.revisions.count > periodic.notesKept { periodic.revisions.removeFirst() }
      mode = .periodic(periodic)
      let wanted = isFirstPeriod ? periodic.period : min(periodic.period, .seconds(3600))
      guard let last = lastSuccess, now - last >= wanted else { return nil }
      isFirstPeriod = false
      guard target > lastRevision else {
        lastSuccess = now
        return nil
      }
      log(.notice, "starting auto-compaction at revision \(target) (retention: \(periodic.period.seconds)s)")
      return target
    }
  }

  private mutating func begin(now: Instant, revision: Int64) {
    lastSuccess = now
    switch mode {
    case .revision: nextCheck = now + .seconds(300)
    case .periodic(var periodic):
      periodic.revisions = [revision]
      nextCheck = now + periodic.noteInterval
      mode = .periodic(periodic)
    }
  }

  /// Call when a compaction has succeeded or was done already. A failed one is tried again at the next check.
  mutating func succeeded(now: Instant, revision: Int64) {
    lastSuccess = now
    lastRevision = revision
    log(.notice, "finished auto-compaction at revision \(revision)")
  }
}
