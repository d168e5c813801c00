import CEtcdShim
import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdHTTP
import EtcdMVCC
import EtcdReplica
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport
import EtcdV2Tree
import EtcdWatchers
import EtcdWire

/// All values of one `/metrics` page.
package struct MetricsSnapshot {
  /// Counters of this member.
  let counters: Metrics
  /// With `--metrics=extensive`: histograms for each gRPC method too.
  package var isExtensive = false

  // This member and its cluster.
  package var features: [FeatureGates.State] = []
  package var id = MemberID.none
  var clusterVersion: SemanticVersion?
  package var status: MemberStatus = MemberStatus()
  package var areCommitsStalled: Bool = false
  package var hasLeader = false
  package var isLeader = false
  package var isLearner = false
  package var isWitness: Bool = false
  package var reliesOnWitness: Bool = false
  /// Of this data directory, not of this process: a repair restarts it.
  package var repairs: UInt64 = 0
  package var fitness: FitnessMetrics = FitnessMetrics()
  package var historyConflicts: Int = 0
  package var copiesWithLostWrites: Int = 0
  package var committedIndex: UInt64 = 0
  package var appliedIndex: UInt64 = 0
  package var pendingProposals = 0
  package var replicaCounters = ReplicaCounters()
  var alarms: [AlarmMember] = []
  var authRevision: UInt64 = 0
  package var diskFreeBytes: Int64 = 0
  package var diskBytes: Int64 = 0

  // Backups.
  package var backupBytes: UInt64 = 0
  package var backupFailures: UInt64 = 0
  package var makesBackups: Bool = false
  /// Unix time; 0 if nothing can be restored.
  package var lastGoodBackup: Double = 0

  // The store.
  var store = StoreCounters()
  var keyCount = 0
  var currentRevision: Int64 = 0
  var compactRevision: Int64 = 0
  package var storeBytes: Int64 = 0
  package var storeBytesInUse: Int64 = 0
  package var storeReaders = 0
  package var isStoreCold: Bool = false
  package var storeDiskReads: UInt64 = 0
  package var quotaBytes: Int64 = 0
  var isQuotaNearlyUsed = false

  // Watches and leases.
  var watches = WatchCounters()
  /// Revisions between the store and its slowest watcher.
  var watchLag: Int64 = 0
  package var watchTimes: WatchTimes = WatchTimes()
  var leases = LeaseCounters()

  // The v2 API.
  package var v2 = V2Metrics()
  var v2Stats = V2Stats()
  var v2Watchers = 0

  // The network.
  package var clientPort = ClientPort()
  /// Ascending by id.
  package var peers: [(key: MemberID, value: PeerMetrics)] = []
  /// Unreadable messages and snapshots from unknown senders.
  package var unknownSenderFailures: UInt64 = 0
  package var unknownSenderSnapshotFailures: UInt64 = 0

  /// The certificates that this member depends on: its own, and those of the other members.
  package var certificates: [CertificateFacts] = []
  package var peerCertificates: [(id: MemberID, certificate: CertificateFacts)] = []

  // The process. The kernel is asked once for each page, also for values that several metrics show.
  let memory = ProcessFacts.memory
  let network = ProcessFacts.networkBytes
  let openDescriptors = ProcessFacts.openDescriptors
  let descriptorLimit = ProcessFacts.descriptorLimit
  /// Nanoseconds since 1970.
  package var startedWall: Int64 = 0
  package var wall: Int64 = 0
  /// Memory of the C allocator.
  let heap = ProcessFacts.heap

  package init(counters: Metrics) { self.counters = counters }

  package struct ClientPort {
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
  package init(_ server: HTTPServer) {
    connections = server.connectionCount
    bufferedBytes = server.bufferedBytes
    heldBytes = server.bytes.used
    droppedConnections = server.bytes.dropped
    endedCalls = server.bytes.endedCalls
  }
}

extension MetricsSnapshot {
  /// The values of the replicated state.
  package mutating func collect(_ state: StateMachine) {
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
