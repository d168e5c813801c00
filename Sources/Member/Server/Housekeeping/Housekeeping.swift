import Base
import Config
import Event
import HTTP
import Replica
import Services
import StateMachine
import Storage
import Transport

/// What a member does from time to time: ticks of Raft, expiry of leases and calls, commits of the store, compactions, alarms,
/// versions.
final class Housekeeping {
  let compactions: Compactions
  let space: SpaceMonitor
  private(set) var syncs: RecentSyncs
  private let publisher: Publisher
  private let clusterVersion: ClusterVersion
  private let corruption: CorruptionCheck
  private let compactionHashCheck: CompactionHashCheck
  private let treeExpiry: TreeExpiry
  private let quorum: QuorumWatch
  private let driver: ReplicaDriver
  private let services: ClientServices
  private let clients: ClientNetwork
  private let peers: PeerNetwork
  private let costs: CostLog
  private let settings: Settings
  private let loop: EventLoop
  private var timers: [Timer] = []

  /// - Parameter published: called once, when the cluster knows this member.
  init(
    _ driver: ReplicaDriver, _ requests: Requests, _ members: Reconfiguration, _ services: ClientServices,
    _ clients: ClientNetwork, _ peers: PeerNetwork, _ costs: CostLog, settings: Settings, loop: EventLoop,
    log: Log,
    published: @escaping () -> Void
  ) {
    self.driver = driver
    self.services = services
    self.clients = clients
    self.peers = peers
    self.costs = costs
    self.settings = settings
    self.loop = loop
    syncs = RecentSyncs(now: loop.now)
    let state = driver.replica.stateMachine
    compactions = Compactions(
      requests: requests, status: driver, storage: driver, store: state.store,
      hashes: services.hashes.ofCompactions, responder: requests.responder,
      costs: costs, automatic: AutoCompactor(settings.autoCompaction, log: log.named("compactor")),
      batchRows: settings.compactionBatchRows, sliceInterval: settings.compactionPause, loop: loop, log: log)
    space = SpaceMonitor(
      state, proposer: requests, status: driver, storage: driver, log: log,
      passLeadership: { members.passLeadership(to: $0, $1) })
    publisher = Publisher(
      proposer: requests, status: driver, membership: state.membership, settings: settings, log: log,
      published: published)
    clusterVersion = ClusterVersion(
      proposer: requests, status: driver, membership: state.membership, network: peers,
      initial: SemanticVersion(settings.initialClusterVersion + ".0"),
      downgradeInterval: settings.downgradeCheckTime, log: log)
    corruption = CorruptionCheck(
      requests: requests, status: driver, stateMachine: state, hashes: services.hashes, network: peers,
      interval: settings.corruptCheckTime, log: log)
    compactionHashCheck = CompactionHashCheck(
      requests: requests, status: driver, membership: state.membership, hashes: services.hashes.ofCompactions,
      network: peers, interval: settings.compactHashCheck ? settings.compactHashCheckTime : .zero, log: log)
    treeExpiry = TreeExpiry(state.v2, proposer: requests, status: driver, loop: loop)
    quorum = QuorumWatch(driver.replica, peers, log: log)
  }

  func start() {
    every(settings.heartbeatInterval) { [unowned self] in tick() }
    every(settings.backendBatch.interval) { [driver] in
      if driver.store.pendingOperations > 0 { driver.store.seal() }
    }
    let progress: TimeSpan = settings.watchProgressInterval
    if progress > .zero, progress < settings.heartbeatInterval * 4 {
      // Raft's ticks are too coarse for so short an interval.
      every(Limits.Watch.progressTickInterval) { [hub = driver.replica.stateMachine.hub, loop] in
        hub.tick(now: loop.now, into: &hub.output)
      }
    }
    every(Limits.V2.expiryInterval) { [treeExpiry] in treeExpiry.step() }
    every(.seconds(1)) { [unowned self] in everySecond() }
    every(.seconds(30)) { [unowned self] in purge() }
    purge()
  }

  func stop() { timers = [] }

  func once(after span: TimeSpan, _ work: @escaping () -> Void) {
    let timer = Timer(loop, work)
    timer.once(after: span)
    timers.append(timer)
  }

  private func every(_ span: TimeSpan, _ work: @escaping () -> Void) {
    let timer = Timer(loop, work)
    timer.every(span)
    timers.append(timer)
  }

  // MARK: Timers

  private func tick() {
    let now = loop.now
    driver.replica.tick(now: now)
    services.endExpiredCalls(now: now)
    peers.leader.tick()
    let isLeaderLost: Bool = driver.replica.leaderlessSince.map { now - $0 > settings.electionTimeout } ?? false
    if isLeaderLost || driver.isStalledFollower { services.endLeaderBoundCalls() }
    services.locks.tick(now: now)
    compactions.tick(now: now)
    publish()
  }

  private func everySecond() {
    let now = loop.now
    let seconds = loop.wallNanoseconds / 1_000_000_000
    clients.setDate(unixSeconds: seconds)
    peers.context.setDate(unixSeconds: seconds)
    clients.server.tick(at: now)
    peers.server.tick(at: now)
    clusterVersion.step(now: now)
    driver.replica.stateMachine.auth.tokens.expire(now: now)
    services.deferredMessages.release()
    quorum.step(now: now)
    corruption.step(now: now)
    compactionHashCheck.step(now: now)
    space.check(isBusy: driver.replica.isBusy)
    costs.tick(now: now)
    syncs.tick(costs.metrics.syncTimes, now: now)
  }

  /// As etcd 3.4: etcdserver/server.go, purgeFile.
  private func purge() { driver.post(.purge(logs: settings.maxWALs, snapshots: settings.maxSnapshots)) }

  // MARK: Events of the replica

  /// This leader has applied its first entry.
  func becameLeader() { clusterVersion.checkSoon() }

  func finishedApplying() {
    services.deferredMessages.release()
    publish()
  }

  private func publish() { if publisher.step() { clusterVersion.setWhenAlone() } }
}
