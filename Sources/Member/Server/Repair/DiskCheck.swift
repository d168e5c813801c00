import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdMVCC
import EtcdMonitoring
import EtcdPeers
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import Synchronization

/// Scrubs this member's files in the background, and acts on damage that a scrub, a read or a copy has found.
///
/// A scrub reads fast, because the store cannot reuse pages while it runs. The pause behind it bounds the average cost.
final class DiskCheck {
  private let driver: ReplicaDriver
  private let repair: SelfRepair
  private let alarm: DamageAlarm
  private let completions: Completions
  private let metrics: Metrics
  private let directory: DataDirectory
  private let loop: EventLoop
  private let log: Log
  /// The next scrub need not wait for `Limits.Scrub.interval`. Set at each compaction.
  var isDue: Bool = false
  /// The bounds on the cost allow a scrub from `earliest` on. Nil while one runs.
  private var next: (earliest: Instant, regular: Instant)?
  /// Callers of `verifyNow` whose scrub has not begun.
  private var waiting: [(Bool) -> Void] = []
  /// Damage of the WAL is being mended until there is a snapshot behind this index.
  private var mendedThrough: UInt64?

  init(_ member: MemberContext, _ driver: ReplicaDriver, _ repair: SelfRepair) {
    self.driver = driver
    self.repair = repair
    directory = member.settings.directory
    alarm = DamageAlarm(member, storePath: directory.snap + "/db")
    completions = member.completions
    metrics = member.metrics
    loop = member.loop
    log = member.log
    // The start has just verified everything, or it has avoided reading a large store, which a scrub must not undo at once.
    let skippedBytes: Int = driver.store.hasSkippedValues ? Int(driver.store.sizeInUseBytes) : 0
    next = (loop.clock + Self.pause(forBytes: skippedBytes), loop.clock + Limits.Scrub.interval)
    watchStore()
  }

  /// Scrubs now, whatever the pause, and calls `done` on the loop. The verdict is about the store; a damaged WAL does not change what was
  /// applied. If the store is damaged, the repair or the alarm has begun by then.
  func verifyNow(_ done: @escaping (_ isIntact: Bool) -> Void) {
    waiting.append(done)
    if next != nil { begin() }
  }

  /// Call it about once a second.
  ///
  /// - Parameter isServing: the log of earlier runs is applied.
  func step(now: Instant, isServing: Bool) {
    watchStore()
    if isServing, !repair.isPossible { alarm.step() }
    guard let (earliest, regular) = next, !waiting.isEmpty || now >= earliest && (isDue || now >= regular)
    else { return }
    begin()
  }

  func watchStore() {
    driver.store.isolatesDamage = !repair.isPossible
    if let rule: String = driver.store.takeDamage() { storeIsDamaged(rule) }
  }

  // MARK: A scrub

  private func begin() {
    (isDue, next) = (false, nil)
    metrics.scrub.isRunning = true
    let callers: [(Bool) -> Void] = exchange(&waiting, with: [])
    let (began, storeBytes): (Instant, Int) = (loop.clock, Int(driver.store.sizeInUseBytes))
    let generation: Int = driver.replica.stateMachine.store.generation
    let report: @Sendable (Scrub) -> Void = completions.sender { [unowned self] scrub in
      schedule(after: scrub, bytes: storeBytes + scrub.logBytes, began: began)
      // The verdict on a store that a leader's snapshot has replaced meanwhile means nothing.
      settle(generation == driver.replica.stateMachine.store.generation ? scrub.store : .unknown, callers)
      settleLog(scrub)
    }
    let isPaced: Bool = callers.isEmpty
    let view: Mutex<(any FrozenView)?> = Mutex(driver.frozenView())
    _ = Thread(name: "etcd-scrub") {
      [wal = directory.wal, snap = directory.snap, end = driver.logEnd, index = driver.replica.snapshotIndex] in
      let verify: () -> StoreVerdict = { view.withLock { $0.take() }?.verify(isPaced: isPaced) ?? .unknown }
      report(Scrub(verifyStore: verify, wal: wal, end: end, snap: snap, snapshotIndex: index, isPaced: isPaced))
    }
  }

  private static func pause(forBytes bytes: Int) -> TimeSpan {
    .milliseconds(Int64(bytes / (Limits.Scrub.bytesPerSecond / 1_000)))
  }

  private func schedule(after scrub: Scrub, bytes: Int, began: Instant) {
    let pause: TimeSpan = max(Self.pause(forBytes: bytes), scrub.processorTime * Limits.Repair.checkPauseFactor)
    next = (loop.clock + pause, loop.clock + Limits.Scrub.interval)
    metrics.scrub.isRunning = false
    metrics.scrub.bytes += UInt64(bytes)
    guard scrub.store != .unknown, scrub.obstacle == nil else { return }
    metrics.scrub.passes += 1
    (metrics.scrub.lastEndSeconds, metrics.scrub.lastDuration) = (
      loop.wallNanoseconds / 1_000_000_000, loop.clock - began
    )
  }

  private func settle(_ verdict: StoreVerdict, _ callers: [(Bool) -> Void]) {
    switch verdict {
    case .intact: alarm.clear()
    case .damaged(let rule): storeIsDamaged(rule)
    case .unknown:
      isDue = true
      return waiting += callers
    }
    for done in callers { done(verdict == .intact) }
  }

  private func storeIsDamaged(_ rule: String) {
    guard repair.isPossible else { return alarm.raise(rule) }
    repair.begin(Damage("\(BackendError.damaged(path: directory.snap + "/db", rule: rule))"))
  }

  /// The running member has everything in memory and in its store, so it needs no other member to replace its log.
  private func settleLog(_ scrub: Scrub) {
    if let obstacle: DiskError = scrub.obstacle { log(.debug, "the log was not scrubbed: \(obstacle)") }
    // After a newer snapshot the files that were read are not needed, and may have been purged.
    guard let finding: Scrub.Finding = scrub.finding, scrub.snapshotIndex == driver.replica.snapshotIndex,
      !metrics.isApplyingSnapshot, mendedThrough.map({ scrub.snapshotIndex > $0 }) ?? true
    else { return }
    var place: String = directory.snap
    if case .log = finding {
      place = directory.wal
      metrics.scrub.logFindings += 1
    } else {
      metrics.scrub.snapshotFindings += 1
    }
    log(
      .error, "\(finding). Nothing is lost: a new file and a snapshot replace it. Distrust the disk of \(place)"
    )
    mendedThrough = driver.replica.node.log.lastIndex
    driver.replica.supersedeLog(now: loop.now)
    repair.noteRepair("\(finding)", in: place, wallNanoseconds: loop.wallNanoseconds)
  }
}
