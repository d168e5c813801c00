import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdInterfaces
import EtcdJoinHost
import EtcdPeers
import EtcdRecovery
import EtcdStateMachine

/// Keeps this member ready to repair itself, and holds the damage that makes it do so. The repair is `Bootstrap`'s, in the next `Stage`.
final class SelfRepair {
  let files: RepairFiles
  let quarantine: Quarantine
  private let history: HistoryKeeper
  private unowned let status: any ReplicaStatus
  private let releases: ClusterReleases
  private let state: StateMachine
  private let stage: Stage
  private let log: Log
  /// As in `files`.
  private var cluster: RepairFiles.Cluster?
  private var nextAttempt: Instant = Instant(nanoseconds: 0)
  /// The member looks at it after each turn, and ends.
  private(set) var damage: Damage?
  private(set) var last: RepairFacts?

  init(_ member: MemberContext, _ stage: Stage, _ disk: any Disk) {
    self.stage = stage
    files = RepairFiles(disk, member.settings.directory)
    quarantine = Quarantine(disk, member.settings.directory)
    history = member.history
    status = member.status
    releases = member.proposer.releases
    state = member.stateMachine
    log = member.log
    (cluster, last) = (files.cluster, files.lastRepair)
  }

  /// Another member could send its state.
  var isPossible: Bool { cluster != nil }

  /// Whether an intact copy could be kept if this member were outvoted.
  func canQuarantine() -> Bool { isPossible && quarantine.hasRoom(for: .intact) }

  /// Notes the members on disk when they have changed. Call it at each tick, once the log of earlier runs is applied.
  func noteMembers(now: Instant) {
    // The directory of a removed member may be being deleted.
    guard now >= nextAttempt, !state.membership.isRemoved(status.id) else { return }
    let members: [MemberRecord] = releases.members
    // A learner that has never served is still waiting for the data, possibly from this member.
    let hasSource: Bool =
      history.current != nil
      && members.contains {
        $0.id != status.id && !$0.isWitness && !($0.isLearner && $0.clientURLs.isEmpty)
          && releases.runsSwift($0.id)
      }
    let present: RepairFiles.Cluster? =
      hasSource ? RepairFiles.Cluster(id: status.clusterID, own: status.id, members: members) : nil
    guard present != cluster else { return }
    // A full disk is logged elsewhere. The next second tries again.
    guard (try? files.write(cluster: present)) != nil else { return nextAttempt = now + .seconds(1) }
    cluster = present
    if hasSource { stage.restartOnDamage() }
  }

  /// Ends the member for a repair. The file keeps it from serving its data again, even after a crash.
  func begin(_ found: Damage) {
    guard damage == nil else { return }
    damage = found
    do throws(DiskError) { try files.write(damage: found) } catch {
      log(.error, "cannot note the damage: \(error)")
    }
  }

  /// Notes a repair that needed no other member.
  func noteRepair(_ reason: String, in directory: String, wallNanoseconds: Int64) {
    do throws(DiskError) {
      try files.noteRepair(reason, in: directory, from: "", wallNanoseconds: wallNanoseconds)
    } catch { log(.error, "cannot note the repair: \(error)") }
    last = files.lastRepair
  }
}
