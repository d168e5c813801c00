import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWAL
import EtcdWatchers
import EtcdWire

/// One process of a member, from its start to its end: the replica that ships, with a false disk, network and clock.
///
/// `SimulatedMember+Turn` carries out the replica's output, as `Server/ReplicaDriver` does. The disk and commit threads are in
/// `SimulatedMember+Disk`, clients' requests in `SimulatedMember+Requests`, the start in `Starter`.
final class SimulatedMember {
  unowned let world: World
  unowned let host: Host
  let process: UInt32
  let replica: Replica
  /// A witness leaves it unused.
  let backend: MemoryStore

  /// Its own removal was applied, or others told it of it.
  var isRemoved = false
  var ticks = 0
  var isTurnScheduled = false
  /// Work of helper threads that ends at a later time.
  var delayed: [(at: Int64, work: () -> Void)] = []

  // The disk thread.
  let disk: MemoryDisk
  private(set) var logWriter: LogWriter!
  var queuedTasks: [DiskTask] = []
  /// The tasks that the thread is working on.
  var currentTasks: [DiskTask] = []
  var reports: [DiskReport] = []

  // The commit thread.
  var isCommitScheduled = false
  var isSealScheduled = false

  var isPublishing = false
  var isPublished = false
  var isSettingVersion = false
  private(set) var watches: WatchStreams!
  private(set) var comparison: DigestCalls!
  var histories: HistoryState = HistoryState()
  /// In a run with accidents: the store's place in the `WriteTree`.
  var tip: Int = 0
  var roleChecker: RoleChecker = RoleChecker()
  /// One bit for each host that has told this process its release.
  private var met: UInt64 = 0

  init(
    _ start: ReplicaStart, _ disk: MemoryDisk, _ wal: WAL, _ snapshots: SnapStore, _ backend: MemoryStore,
    world: World, host: Host
  ) {
    self.world = world
    self.host = host
    self.disk = disk
    self.backend = backend
    process = host.processes
    let election = TimeSpan(nanoseconds: Int64(World.electionTicks) * World.tickNanoseconds)
    var options = ReplicaOptions(
      electionTimeout: election, heartbeatInterval: TimeSpan(nanoseconds: World.tickNanoseconds),
      snapshotCount: world.plan.snapshotCount, maxRequestBytes: 1 << 20)
    options.role = host.role
    options.catchUpEntries = world.plan.catchUpEntries
    // No simulated log reaches the usual bound.
    if world.seed % 5 == 0 { options.keptLogBytes = 4096 }
    if world.slicesDeletions { options.deletionSlice = 1 }
    replica = Replica(start, options: options, log: .silent)
    replica.isLinked = { [unowned self] in isLinked(to: $0) }
    // Watchers that are behind get the history in slices. With the usual ones no simulated history would need two.
    stateMachine.hub.slice.rows = [1, 10, Limits.Watch.sliceRows][Int(world.seed % 3)]
    if world.seed % 7 == 0 { (stateMachine.hub.slice.watchers, stateMachine.hub.slice.matches) = (1, 1) }
    watches = WatchStreams(
      hub: stateMachine.hub, store: stateMachine.store, name: host.name, header: { [unowned self] in header() },
      wake: { [unowned self] in wake() })
    logWriter = LogWriter(
      wal: wal, snapshots: snapshots, disk: disk, log: .silent, waitForSpace: { true },
      report: { [unowned self] in reports.append($0) })
    comparison = DigestCalls(self)
    if !host.isWitness { tip = world.accidents?.writes.opened(stateMachine.store, by: host.name) ?? 0 }
  }

  var id: MemberID { replica.id }
  var node: Node { _read { yield replica.node } }
  var stateMachine: StateMachine { replica.stateMachine }
  var now: Instant { host.clock(world.now) }
  var isLeader: Bool { replica.isLeader }
  var name: String { host.name }

  private func isLinked(to other: MemberID) -> Bool {
    world.hosts.contains { $0.record.id == other && $0.isRunning && !world.network.isCut(host.place, $0.place) }
  }

  /// A member tells its release and role before its first message. Go members ignore both.
  func meet(_ other: Host) {
    guard met & 1 << other.place == 0 else { return }
    met |= 1 << other.place
    let version: SemanticVersion = .v37
    let release: MemberRelease =
      world.plan.hasGoMembers
      ? MemberRelease(version) : MemberRelease(version, level: .current, role: other.role)
    if replica.note(release, of: other.record.id) { host.told = replica.releases.told }
  }

  func header() -> ResponseHeader {
    ResponseHeader(
      clusterID: host.clusterID.rawValue, memberID: id.rawValue, revision: stateMachine.store.currentRevision,
      raftTerm: node.hardState.term)
  }

  /// Asks for a turn. Most come at once, some gather what happens in the next moment.
  func wake() {
    if isTurnScheduled { return }
    if world.random.below(8) > 0 { return turn() }
    scheduleTurn(after: Int64(world.random.below(400_000)))
  }

  func scheduleTurn(after span: Int64) {
    if isTurnScheduled { return }
    isTurnScheduled = true
    world.agenda.add(.turn(host: host.place, process: process), at: world.now + span)
  }

  func tick() {
    ticks += 1
    let transferee: UInt64 = node.transferee
    replica.tick(now: now)
    if world.hasOneHistory { roleChecker.ticked(self, formerTransferee: transferee) }
    keepHistory()
    guard host.member === self else { return }
    publishIfDue()
    writeV2KeyIfDue()
    turn()
    if ticks % 5 == 0 { comparison.step() }
  }

  /// The process ends where it stands. Its threads may have come to any point of their work.
  func die(_ random: inout SeededRandom) {
    if !disk.isDead, !(currentTasks + queuedTasks).isEmpty, random.below(4) > 0 {
      disk.changesLeft = random.below(10)
      _ = logWriter.perform(currentTasks + queuedTasks)
    }
    disk.kill()
    if backend.isCommitting, random.below(2) == 0 { backend.completeCommit() }
    world.ended(self)
  }
}
