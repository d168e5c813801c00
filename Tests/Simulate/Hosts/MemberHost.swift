import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMVCC
import EtcdMemoryStore
import EtcdPlatform
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdServer
import EtcdStateMachine
import EtcdWire

/// The machine of a member. Between two turns of the member's loop, the checkers read its `Replica`.
class MemberHost: ServerHost {
  let isWitness: Bool
  let priority: Int
  /// Nil for a member that joins an existing cluster.
  var founders: [MemberHost]?
  /// Nil until the process has opened its data.
  private(set) var replica: Replica?
  /// As of its latest start.
  private(set) var id: UInt64?
  private(set) var storeReplacedAt: Instant = now
  /// Its data was damaged, and it has not repaired it yet.
  var isDamaged: Bool = false { didSet { wasEverDamaged = wasEverDamaged || isDamaged } }
  private var wasEverDamaged: Bool = false
  private var hasHadEntries: Bool = false
  var hasLostLog: Bool = false
  /// The next start has `--force-new-cluster`.
  var isForced: Bool = false
  /// This process ignores that flag, as the manual says it does if the previous start had it too.
  private(set) var ignoresForce: Bool = false
  /// For its next start.
  var nextSecrets: SecretStep = world.plan.secrets
  /// As of its latest start.
  private(set) var secrets: SecretStep = world.plan.secrets
  private var backend: (any Backend)?
  private var roles: RoleChecker = RoleChecker()
  private var hasCheckedStore: Bool = false
  /// The value of `starts` when a process last began to serve clients.
  private var servingStart: Int?
  var isStarting: Bool { isRunning && servingStart != starts }

  init(_ name: String, isWitness: Bool) {
    self.isWitness = isWitness
    priority = world.plan.hasPriorities && !isWitness ? chance.below(4) : 1
    super.init(name)
    if world.plan.memberOptions["quota-backend-bytes"] == nil, chance.oneIn(2) {
      machine.drive.fragmentedBytes = 2 << 20
    }
    if world.plan.hasZones { machine.zone = world.members.count }
    if world.plan.hasRemoteMembers, chance.oneIn(3) { machine.distance = chance.span(upTo: .milliseconds(20)) }
  }

  var peerURL: String { "http://\(hostName):2380" }
  var directory: DataDirectory {
    DataDirectory(
      "/var/etcd", wal: isWitness ? "" : world.plan.memberOptions["wal-dir"] ?? "", isWitness: isWitness)
  }
  var isLeader: Bool { isRunning && replica?.isLeader == true }
  /// It has applied the entry that makes it a voter, and is no witness.
  var isDataVoter: Bool { !isWitness && replica?.confState.voters.contains { $0 == id } == true }
  /// Some member has applied its removal.
  var isRemoved: Bool {
    (world.removedIDs + (replica?.stateMachine.membership.removed.map(\.rawValue) ?? [])).contains { $0 == id }
  }

  override var proxiedURL: String {
    world.plan.hasTenants ? "https://\(hostName):\(Certificate.port)" : super.proxiedURL
  }

  static func initialCluster(of hosts: [MemberHost]) -> String {
    hosts.map { "\($0.name)=\($0.peerURL)" }.joined(separator: ",")
  }

  override var arguments: [String] {
    var options = world.plan.memberOptions
    options["name"] = name
    options["data-dir"] = directory.path
    let clientScheme = world.plan.securesClients ? "https" : "http"
    options["listen-client-urls"] = "\(clientScheme)://\(listenHost):2379"
    options["listen-peer-urls"] = "http://\(listenHost):2380"
    options["advertise-client-urls"] = "\(clientScheme)://\(hostName):2379"
    if world.plan.hasTenants { addTLS(to: &options) }
    options["initial-advertise-peer-urls"] = peerURL
    options["initial-cluster"] = Self.initialCluster(
      of: founders ?? world.listedMembers.filter { $0 !== self } + [self])
    options["initial-cluster-state"] = founders == nil ? "existing" : "new"
    options["heartbeat-interval"] = "\(Int(world.plan.heartbeatInterval.milliseconds))"
    options["election-timeout"] = "\(Int(world.plan.electionTimeout.milliseconds))"
    if isWitness {
      options["witness"] = "true"
      options["wal-dir"] = nil
    } else if priority != 1 {
      options["leader-priority"] = "\(priority)"
    }
    secrets.configure(&options)
    configure(&options)
    if isForced { options["force-new-cluster"] = "true" }
    return options.arguments
  }

  /// Adds the flags of `--join`, if the run uses it.
  func configure(_ options: inout Options) {
    if !isWitness { world.plan.join?.configure(&options, for: self) }
  }

  /// Clients still use the port without TLS.
  private func addTLS(to options: inout Options) {
    options["listen-client-urls"]? += ",https://\(listenHost):\(Certificate.port)"
    options["advertise-client-urls"] = proxiedURL
    for name in ["cert-file", "trusted-ca-file"] { options[name] = Certificate.path }
    options["key-file"] = Certificate.keyPath
    options["client-cert-auth"] = "true"
    options["identity-proxies"] = Certificate.commonName
  }

  /// A start with an empty log needs DNS, and that of a joining member also needs the cluster.
  /// With `--join`, a process waits instead of exiting.
  override var mayExit: Bool {
    world.restores == nil ? !hasHadEntries || isRemoved || isDamaged || world.accidents != nil : isWitness
  }

  override func start() {
    if process == nil { secrets = nextSecrets }
    super.start()
  }

  override func log(_ line: String) {
    if line.hasSuffix("ready to serve client requests") { servingStart = starts }
    super.log(line)
    ignoresForce = ignoresForce || line.contains("--force-new-cluster is ignored: the previous start")
  }

  override func prepare() {
    ignoresForce = false
    let thread = SimulatedThread.current
    observeReplica.value = { [self] replica in
      self.replica = replica
      id = replica.id.rawValue
      backend = replica.stateMachine.backend
      roles = RoleChecker()
      isForced = false
      storeReplacedAt = now
      if let accidents = world.accidents {
        accidents.started(self, replica)
      } else if let host = self as? JoiningHost {
        host.deployment.checker.started(host, replica)
      } else if world.restores == nil {
        world.raft.started(self, replica)
      }
      // A repair would otherwise hide a bug that has made the member's own files unreadable.
      expect(
        wasEverDamaged || world.accidents != nil
          || Quarantine(MemoryDisk(machine.drive.content), directory).copies.allSatisfy { $0.kind != .damaged },
        "\(name) has repaired itself, although no fault has damaged its data\n\(lines.joined(separator: "\n"))")
      isDamaged = isDamaged && isOdd
      hasCheckedStore = false
      thread.onBlocked = { [unowned self, weak replica] isBetweenTurns in
        if let replica, isBetweenTurns || self.replica === replica {
          observe(replica, isBetweenTurns: isBetweenTurns)
        }
      }
    }
  }

  override func processEnded() {
    world.accidents?.ended(self)
    // Its deinitializers must not run in another process.
    if let replica = replica.take() { _ = Unmanaged.passRetained(replica) }
    if isWitness { RoleChecker.checkHasNoKeys(self) }
    if isRemoved, !world.hasManyHistories { isRetired = true }
  }

  private func observe(_ replica: Replica, isBetweenTurns: Bool) {
    hasHadEntries = hasHadEntries || replica.node.stableIndex > 0
    let state = replica.stateMachine
    let isReplaced = state.backend !== backend
    if isReplaced {
      _ = exchange(&backend, with: state.backend).map { Unmanaged.passRetained($0 as AnyObject) }
      storeReplacedAt = now
      hasCheckedStore = false
      counts.add("installed snapshots")
    }
    if let accidents = world.accidents { return accidents.observe(self, replica, hasNewStore: isReplaced) }
    if let restores = world.restores { return restores.timelines.observe(replica) }
    if let host = self as? JoiningHost { return host.deployment.checker.observe(host, replica) }
    world.raft.observe(self, replica)
    if state.membership.removed.count > world.removedIDs.count {
      world.removedIDs = state.membership.removed.map(\.rawValue)
    }
    guard isBetweenTurns else { return }
    roles.observe(self, replica)
    let index = Int(state.backend.consistentIndex)
    expect(index <= truth.index, "\(name) has applied entry \(index), which is not committed")
    let expected = isWitness ? 1 : truth.steps[index].state.revision
    expect(
      state.store.currentRevision == expected,
      "\(name) is at revision \(state.store.currentRevision) after entry \(index), not at \(expected)")
    if !exchange(&hasCheckedStore, with: true) { truth.check(state.store, of: self) }
    world.memberTurned(self, replica)
  }

  var summary: String {
    guard let node = replica?.node else {
      return "\(name): \(isRetired ? "retired" : process == nil ? "down" : "starting")"
    }
    return
      "\(name)\(isWitness ? " (witness)" : "") \(hex16(node.id)): \(node.role), term \(node.term), last \(node.log.lastIndex), "
      + "committed \(node.log.committed), applied \(node.appliedIndex), \(node.membership.described)"
  }
}
