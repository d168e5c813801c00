import Base
import Config
import Event
import Interfaces
import Peers
import Replica
import Storage

/// After a compaction, reads on a thread what no digest covers: the log that the next start needs, and the store's own index.
final class DiskCheck {
  private let driver: ReplicaDriver
  private let repair: SelfRepair
  private let longWork: LongWork
  private let logDirectory: String
  private let loop: EventLoop
  private let log: Log
  /// Set at each compaction.
  var isDue: Bool = false
  /// Nil while a check runs.
  private var pausedUntil: Instant? = Instant(nanoseconds: 0)

  init(_ member: MemberContext, _ driver: ReplicaDriver, _ repair: SelfRepair) {
    self.driver = driver
    self.repair = repair
    longWork = member.longWork
    logDirectory = member.settings.directory.wal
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
      let view: (any FrozenView)? = repair.isPossible ? driver.frozenView() : nil
      return { [logDirectory, index = driver.replica.snapshotIndex] in
        view?.verify()
        guard
          case .damaged(let damage, let path, let offset)? = WAL.damage(
            SystemDisk(), in: logDirectory, from: index)
        else { return [] }
        return "the log is damaged: \(damage.rawValue) at offset \(offset) of \(path)".bytes
      }
    } _: { [unowned self] damage in
      pausedUntil = loop.clock + (loop.clock - began) * Limits.Repair.checkPauseFactor
      if !damage.isEmpty { mendLog(String(utf8: damage)) }
    }
  }

  /// The running member has everything in memory and in its store, so it needs no other member.
  private func mendLog(_ reason: String) {
    log(
      .error,
      "\(reason). Nothing is lost: a new file and a snapshot replace it. Distrust the disk of \(logDirectory)")
    driver.replica.supersedeLog(now: loop.now)
    repair.noteRepair(reason, in: logDirectory, wallNanoseconds: loop.wallNanoseconds)
  }
}
