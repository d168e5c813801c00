import Backup
import Base
import CShim
import Config
import Diagnosis
import Event
import HTTP
import Replica
import Services
import StateMachine
import Storage
import Telemetry
import Transport
import V2Tree
import Wire

/// All values of one `/metrics` page.
struct MetricsSnapshot {
  /// Counters of this member.
  let counters: Metrics
  /// With `--metrics=extensive`: histograms for each gRPC method too.
  var isExtensive = false

  // This member and its cluster.
  var id = MemberID.none
  var clusterVersion: SemanticVersion?
  var hasLeader = false
  var isLeader = false
  var isLearner = false
  var committedIndex: UInt64 = 0
  var appliedIndex: UInt64 = 0
  var pendingProposals = 0
  var replicaCounters = ReplicaCounters()
  var alarms: [AlarmMember] = []
  var authRevision: UInt64 = 0
  var diskFreeBytes: Int64 = 0
  var diskBytes: Int64 = 0

  // Backups.
  var backupBytes: UInt64 = 0
  var backupFailures: UInt64 = 0
  /// Unix time; 0 without backups.
  var lastGoodBackup: Double = 0

  // The store.
  var store = StoreCounters()
  var keyCount = 0
  var currentRevision: Int64 = 0
  var compactRevision: Int64 = 0
  var storeBytes: Int64 = 0
  var storeBytesInUse: Int64 = 0
  var storeReaders = 0
  var quotaBytes: Int64 = 0
  var isQuotaNearlyUsed = false

  // Watches and leases.
  var watches = WatchCounters()
  /// Revisions between the store and its slowest watcher.
  var watchLag: Int64 = 0
  var leases = LeaseCounters()

  // The v2 API.
  var v2 = V2Metrics()
  var v2Stats = V2Stats()
  var v2Watchers = 0

  // The network.
  var clientPort = ClientPort()
  /// Ascending by id.
  var peers: [(key: MemberID, value: PeerMetrics)] = []
  /// Unreadable messages and snapshots from unknown senders.
  var unknownSenderFailures: UInt64 = 0
  var unknownSenderSnapshotFailures: UInt64 = 0

  /// The certificates that this member depends on: its own, and those of the other members.
  var certificates: [CertificateFacts] = []
  var peerCertificates: [(id: MemberID, certificate: CertificateFacts)] = []

  // The process. The kernel is asked once for each page, also for values that several metrics show.
  let memory = ProcessFacts.memory
  let network = ProcessFacts.networkBytes
  let openDescriptors = ProcessFacts.openDescriptors
  let descriptorLimit = ProcessFacts.descriptorLimit
  /// Nanoseconds since 1970.
  var startedWall: Int64 = 0
  /// Memory of the C allocator.
  var heap = cshim_heap()

  init(counters: Metrics) { self.counters = counters }

  struct ClientPort {
    var connections = 0
    /// Written, and not accepted by the connections yet.
    var bufferedBytes = 0
    /// Requests and replies that the connections hold in all.
    var heldBytes = 0
    var droppedConnections: UInt64 = 0
    var endedCalls: UInt64 = 0
  }
}

extension MetricsSnapshot.ClientPort {
  fileprivate init(_ server: HTTPServer) {
    connections = server.connectionCount
    bufferedBytes = server.bufferedBytes
    heldBytes = server.bytes.used
    droppedConnections = server.bytes.dropped
    endedCalls = server.bytes.endedCalls
  }
}

extension Member {
  /// Collects the values of a `/metrics` page.
  var metricsSnapshot: MetricsSnapshot {
    var snapshot = MetricsSnapshot(counters: metrics)
    snapshot.isExtensive = settings.metrics == "extensive"
    snapshot.id = driver.id
    snapshot.hasLeader = driver.leaderID != 0
    snapshot.isLeader = driver.isLeader
    snapshot.isLearner = driver.isLearner
    snapshot.committedIndex = driver.committedIndex
    snapshot.appliedIndex = driver.appliedIndex
    snapshot.pendingProposals = driver.replica.proposals.count
    snapshot.replicaCounters = driver.replica.counters
    snapshot.storeBytes = driver.store.sizeBytes
    snapshot.storeBytesInUse = driver.store.sizeInUseBytes
    snapshot.storeReaders = driver.store.openReaders
    snapshot.quotaBytes = settings.quotaBytes ?? 0
    if let disk = diskFacts { (snapshot.diskFreeBytes, snapshot.diskBytes) = (disk.freeBytes, disk.totalBytes) }
    snapshot.collect(stateMachine)
    if let status = backups?.status {
      snapshot.backupBytes = status.progress.bytes
      snapshot.backupFailures = status.failures
      snapshot.lastGoodBackup = status.lastGoodTime(applied: driver.appliedIndex, now: loop.wallNanoseconds)
    }
    snapshot.v2 = v2API?.metrics ?? V2Metrics()
    snapshot.clientPort = MetricsSnapshot.ClientPort(clients.server)
    snapshot.peers = peers.transport.sortedMetrics
    snapshot.unknownSenderFailures = peers.transport.unknownSenderFailures
    snapshot.unknownSenderSnapshotFailures = peers.transport.unknownSenderSnapshotFailures
    snapshot.certificates = certificates?.own ?? []
    snapshot.peerCertificates = certificates?.others ?? []
    snapshot.startedWall = peers.appendStats.startedWall
    return snapshot
  }
}

extension MetricsSnapshot {
  /// The values of the replicated state.
  mutating func collect(_ state: StateMachine) {
    clusterVersion = state.membership.version
    alarms = state.alarms.active()
    authRevision = state.auth.revision
    store = state.store.counters
    keyCount = state.store.keyCount
    currentRevision = state.store.currentRevision
    compactRevision = state.store.compactRevision
    isQuotaNearlyUsed = state.quota.isNearlyFull(sizeBytes: state.sizeBytes)
    watches = state.hub.counters
    watchLag = state.hub.lag
    leases = state.lessor.counters
    v2Stats = state.v2.stats
    v2Watchers = state.v2.watcherCount
  }
}
