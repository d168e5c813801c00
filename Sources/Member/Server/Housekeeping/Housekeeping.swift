import EtcdBackend
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdLifecycle
import EtcdMemberServices
import EtcdMonitoring
import EtcdPeers
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdV2Tree
import EtcdWAL
import EtcdWatchers

/// What a member does from time to time: ticks of Raft, expiry of leases and calls, commits of the store, compactions, alarms,
/// versions.
final class Housekeeping {
  let space: SpaceMonitor
  let defragmenter: AutoDefragmenter
  private let checks: DataChecks
  private let compactions: Compactions
  private let publisher: Publisher
  private let clusterVersion: ClusterVersion
  private let treeExpiry: TreeExpiry
  private let driver: ReplicaDriver
  private let services: ClientServices
  private let v2API: V2API?
  private let ports: MemberPorts
  private let peers: PeerNetwork
  private let costs: CostLog
  private let recorder: EventRecorder?
  private let settings: Settings
  /// From `settings`, which each turn would have to copy.
  private let batchLimit: Int
  private let loop: EventLoop
  private var timers: [Timer] = []
  private var stopInquiry: StopInquiry?

  init(
    _ member: MemberContext, _ driver: ReplicaDriver, _ requests: Requests,
    _ services: ClientServices, _ v2API: V2API?, _ checks: DataChecks, _ ports: MemberPorts,
    _ peers: PeerNetwork,
    _ costs: CostLog, _ recorder: EventRecorder?
  ) {
    self.driver = driver
    self.services = services
    self.v2API = v2API
    self.ports = ports
    self.costs = costs
    self.recorder = recorder
    self.peers = peers
    settings = member.settings
    batchLimit = member.settings.backendBatch.limit
    loop = member.loop
    compactions = requests.compactions
    space = SpaceMonitor(member, requests.admission, storage: driver)
    defragmenter = AutoDefragmenter(member, storage: driver, services.defragmenter)
    // The cluster knows this member, and the log of earlier runs is applied: clients may come.
    publisher = Publisher(member, mayPublish: checks.history.isSettled) { [space] in
      requests.admission.recallAlarm()
      space.alarms.recall()
      member.history.beganServing()
      checks.history.save()
      checks.noteMembers(now: member.loop.now)
      recorder?.caughtUp()
      ports.clients.clientGate?.requiresTLS = member.requiresClientTLS
      ports.openToClients()
      member.log.named("etcdmain")(.notice, member.readySummary)
      if let warning = member.ignoredSettings { member.log.named("etcdmain")(.warning, warning) }
      Notify.ready()
      ProgramPages.releaseAfterStart(member.loop)
    }
    clusterVersion = ClusterVersion(member, fetchVersions: peers.transport.fetchVersions)
    self.checks = checks
    treeExpiry = TreeExpiry(member)
  }

  func start(_ observer: any ClusterObserver, afterTick: @escaping () -> Void) {
    stopInquiry = StopInquiry(loop) { [id = driver.id] done in
      observer.examine { cluster in
        let verdict = cluster.members.first { $0.id == id }.map {
          cluster.verdict(onStopping: $0, allowsOutage: true)
        }
        done((verdict?.isSafe == true, verdict?.text ?? "this member does not know its cluster yet"))
      }
    }
    every(settings.heartbeatInterval) { [unowned self] in
      tick()
      afterTick()
    }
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
    every(.seconds(1)) { [unowned self] in everySecond(observer) }
    every(settings.isWitness ? Limits.Witness.cleanUpInterval : .seconds(30)) { [unowned self] in purge() }
    if settings.isWitness {
      ProgramPages.limitFaultAround(toBytes: Limits.Witness.faultAroundBytes)
      every(Limits.Witness.cleanUpInterval, ProgramPages.release)
    }
    purge()
  }

  func stop() { timers = [] }

  func once(after span: TimeSpan, _ work: @escaping () -> Void) {
    timers.append(Timer(loop, after: span, work))
  }
  private func every(_ span: TimeSpan, _ work: @escaping () -> Void) {
    timers.append(Timer(loop, every: span, work))
  }

  /// Commits the store's batch before its time if it is full.
  func commitIfFull() {
    let store: any DurableStore = driver.store
    if store.pendingOperations >= batchLimit || store.pendingBytes >= Limits.Store.batchBytes { store.seal() }
  }

  // MARK: Timers

  private func tick() {
    let now = loop.now
    driver.replica.tick(now: now)
    let isLeaderLost: Bool = driver.replica.leaderlessSince.map { now - $0 > settings.electionTimeout } ?? false
    services.tick(now: now, isLeaderLost: isLeaderLost)
    peers.leader.tick()
    checks.history.tick(now: now)
    if publisher.isPublished { checks.noteMembers(now: now) }
    compactions.tick(now: now)
    publish()
  }

  private func everySecond(_ observer: any ClusterObserver) {
    let now = loop.now
    ports.tick(now: now)
    clusterVersion.step(now: now)
    driver.replica.stateMachine.auth.tokens.expire(now: now)
    peers.checkQuorum(now: now)
    checks.step(now: now, isServing: publisher.isPublished)
    space.check(isBusy: driver.replica.isBusy)
    driver.checkFiles()
    driver.store.reviewMemory()
    if publisher.isPublished { defragmenter.step(observer, now: now) }
    costs.tick(now: now, v2: v2API?.metrics)
    recorder?.tick(now: now, repair: checks.repair.last)
  }

  /// As etcd 3.4: etcdserver/server.go, purgeFile.
  private func purge() { driver.post(.purge(logs: settings.maxWALs, snapshots: settings.maxSnapshots)) }

  // MARK: Events of the replica

  /// This leader has applied its first entry.
  func becameLeader() { clusterVersion.checkAtOnce(now: loop.now) }

  func finishedApplying() { publish() }

  private func publish() {
    ports.clients.clientGate?.requiresTLS = driver.replica.stateMachine.auth.requiresClientTLS
    if publisher.step() { clusterVersion.setWhenAlone() }
  }
}
