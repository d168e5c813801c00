import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRecovery
import EtcdStateMachine
import EtcdWire

/// One machine of the cluster: a disk, a clock, and at most one process of a member at a time.
final class Host {
  let place: Int
  let record: MemberRecord
  let role: MemberRole
  /// The members it was founded with; nil where it joins a cluster that exists.
  var founders: [MemberRecord]?
  var disk = DiskContent(directories: Host.directories)
  /// Whole stores that arrived from leaders, by index: durable beside the snapshot files, as `.snap.db` files are.
  var receivedStores: [UInt64: any FrozenView] = [:]
  /// The store's file, as the last process left it.
  var backend = MemoryStore(commits: .onDemand)
  var member: SimulatedMember?
  var processes: UInt32 = 0
  /// What the other members told, as in the file of releases.
  var told: [MemberID: MemberRelease] = [:]
  /// As in the file `damage`: the next process repairs the data instead of serving it.
  var damage: Damage?
  var repair: RepairProcess?
  /// As in the file `peers`.
  var peers: [MemberRecord] = []
  /// As in its log. Accidents may give machines different ones.
  var clusterID: ClusterID = ClusterID(0)
  /// The next start has `--force-new-cluster`.
  var isForced: Bool = false
  /// On a witness: the newest end of a log that was sent to it, whether that has arrived or not.
  var offered: LogEnd = LogEnd(term: 0, index: 0)

  /// Not to be started again: removed from the cluster, or not yet part of it.
  var isRetired = false
  /// Since when others have known without a break that it was removed.
  var removalKnownSince: Int64?
  /// Stopped, all threads, until then; what happens to it meanwhile waits.
  var pausedUntil: Int64?
  var waiting: [Event] = []
  /// Multiplies the time its disk takes.
  var diskSlowness: Int64 = 1
  /// No write completes meanwhile.
  var isDiskHanging: Bool = false
  /// The fault to meet at the next use of the disk.
  var diskFailure: (after: Int, code: Int32)?
  /// What it has told others about its log and vote, which no crash may take back.
  var promise = Promise()

  // Its clock: world time since `clockSet` runs `rate` times as fast, from `clockBase` on.
  private var clockBase: Int64 = 0
  private var clockSet: Int64 = 0
  private(set) var rate = 1.0

  static let directories = ["/data"]
  static let directory: DataDirectory = DataDirectory("/data")

  init(place: Int, record: MemberRecord, role: MemberRole, founders: [MemberRecord]?) {
    self.place = place
    self.record = record
    self.role = role
    self.founders = founders
    clockBase = Int64(place) * 3_600_000_000_000
  }

  var name: String { record.name }
  var isWitness: Bool { role == .witness }
  /// Its store has the row that `Scene.oddMember` plants.
  var isOdd: Bool { (member?.backend ?? backend).get(.authRoles, Damage.oddRole) != nil }
  var savedRecord: CopyRecord? {
    HistoryFile(MemoryDisk(disk), member: Self.directory.member).read().flatMap { CopyRecord(json: $0) }
  }
  var isUp: Bool { member != nil }
  var isRunning: Bool { member != nil && pausedUntil == nil }

  /// The monotonic clock as the member reads it.
  func clock(_ now: Int64) -> Instant {
    Instant(nanoseconds: clockBase + Int64(Double(now - clockSet) * rate))
  }

  func setRate(_ newRate: Double, now: Int64) {
    clockBase = clock(now).nanoseconds
    clockSet = now
    rate = newRate
  }

  /// World time in which this clock advances by `span`.
  func span(_ span: Int64) -> Int64 { max(1, Int64(Double(span) / rate)) }

  /// Ends the process at once; `losesPower` takes what the system had not written, too.
  func kill(losesPower: Bool, _ random: inout SeededRandom) {
    guard let member else { return }
    member.die(&random)
    self.member = nil
    pausedUntil = nil
    waiting = []
    backend = member.backend.reopened(commits: .onDemand)
    if losesPower { disk.losePower(&random) }
    disk.releaseLocks()
  }
}

/// Words that have left a member and are binding: a vote, and the end of a log that others may have counted.
struct Promise {
  var term: UInt64 = 0
  var vote: UInt64 = 0
  /// The highest index acknowledged in `term`.
  var acknowledged: UInt64 = 0

  mutating func spoke(term newTerm: UInt64) {
    if newTerm > term { self = Promise(term: newTerm) }
  }
}

/// The last entry of a log, in the order by which members vote.
struct LogEnd: Comparable {
  var term: UInt64
  var index: UInt64

  static func < (a: LogEnd, b: LogEnd) -> Bool { (a.term, a.index) < (b.term, b.index) }
}

extension LogEnd {
  /// Zero for a message without entries or snapshot.
  init(_ message: RaftMessage) {
    if message.type == .app, let last: Entry = message.entries.last {
      self.init(term: last.term, index: last.index)
    } else {
      self.init(term: message.snapshot.metadata.term, index: message.snapshot.metadata.index)
    }
  }
}
