import Base
import Config
import Event
import Interfaces
import Peers
import Replica
import Storage
import Synchronization

/// After a compaction, reads on a thread what no digest covers: the log and the snapshot that the next start needs, and the store's own index.
final class DiskCheck {
  private static let ofLog: String = "the log is damaged: "

  private let driver: ReplicaDriver
  private let repair: SelfRepair
  private let longWork: LongWork
  private let directory: DataDirectory
  private let loop: EventLoop
  private let log: Log
  /// Set at each compaction.
  var isDue: Bool = false
  /// Nil while a check runs.
  private var pausedUntil: Instant? = Instant(nanoseconds: 0)

  init(_ member: MemberContext, _ driver: ReplicaDriver, _ repair: SelfRepair) {
    self.driver = driver
    self.repair = repair
    // Not the member's: clients wait for that.
    longWork = LongWork(member.completions)
    directory = member.settings.directory
    loop = member.loop
    log = member.log
  }

  /// Call it about once a second.
  func step(now: Instant) {
    guard isDue, let until: Instant = pausedUntil, now >= until else { return }
    (isDue, pausedUntil) = (false, nil)
    var began: Instant = now
    longWork.begin { [unowned self] in
      began = loop.clock
      // Damage in the store ends the process, which helps only a member that can repair itself.
      let view: Mutex<(any FrozenView)?> = Mutex(repair.isPossible ? driver.frozenView() : nil)
      return { [wal = directory.wal, snap = directory.snap, index = driver.replica.snapshotIndex] in
        // Let go at once: while a view is open, the store reuses no page.
        view.withLock { $0.take() }?.verify()
        if case .damaged(let damage, let path, let offset)? = WAL.damage(SystemDisk(), in: wal, from: index) {
          return "\(Self.ofLog)\(damage.rawValue) at offset \(offset) of \(path)".bytes
        }
        let damage: SnapError? = SnapStore(SystemDisk(), directory: snap).damage(at: index)
        return damage.map { "the snapshot is damaged: \($0)".bytes } ?? []
      }
    } _: { [unowned self] damage in
      pausedUntil = loop.clock + (loop.clock - began) * Limits.Repair.checkPauseFactor
      if !damage.isEmpty { mendLog(String(utf8: damage)) }
    }
  }

  /// The running member has everything in memory and in its store, so it needs no other member.
  private func mendLog(_ reason: String) {
    let place: String = reason.hasPrefix(Self.ofLog) ? directory.wal : directory.snap
    log(
      .error,
      "\(reason). Nothing is lost: a new file and a snapshot replace it. Distrust the disk of \(place)")
    driver.replica.supersedeLog(now: loop.now)
    repair.noteRepair(reason, in: place, wallNanoseconds: loop.wallNanoseconds)
  }
}
