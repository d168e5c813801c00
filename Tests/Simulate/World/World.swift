import EtcdBase
import EtcdCLI
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

private(set) var world: World!

/// The servers, clients and operator of one run.
final class World {
  let plan: Plan
  let nemesis: Nemesis = Nemesis()
  let raft: RaftChecker = RaftChecker()
  /// Set if the run has many histories, which `truth` cannot judge.
  private(set) var accidents: Accidents?
  private(set) var restores: Restores?
  private(set) var joins: Joins?
  private(set) var discovery: DiscoveryDrill?
  private var secrets: SecretDrill?
  private(set) var members: [MemberHost] = []
  private(set) var proxies: [ProxyHost] = []
  private(set) var watchClients: [WatchClient] = []
  /// By the name of their proxy.
  private(set) var steadyWatchers: [String: WatchClient] = [:]
  private(set) var zoneClients: [ZoneClient] = []
  /// Faults never reach the operator's machine.
  let operatorProcess: SimulatedProcess = SimulatedProcess(on: Machine("operator"))
  let clientProcess: SimulatedProcess = SimulatedProcess(on: Machine("clients"))
  /// Clients and the operator send requests. Watches continue until the run is over.
  var hasTraffic: Bool = true
  var isOver: Bool = false
  var removedIDs: [UInt64] = []
  var recentLeases: [Int64] = []
  var hasOddMember: Bool = false
  /// Is called after every turn of a member.
  var afterTurn: (() -> Void)?
  private var disturbedAt: Instant = now
  private var operatorActedAt: Instant?
  private var leaderTerm: UInt64 = 0
  /// The peer URLs of the members, as the latest leader has applied them.
  private var listedURLs: [String]?

  private init(_ plan: Plan) { self.plan = plan }

  /// Returns only if the seed has no finding.
  static func run(seed: UInt64, _ arguments: Arguments) -> Report {
    chance = SeededRandom(seed: seed)
    OpenSSLRandom.seed(seed)
    let scene = arguments.mode == .scenes ? Scene.allCases[Int(seed % UInt64(Scene.allCases.count))] : nil
    world = World(Plan(arguments, scene: scene))
    if arguments.mode == .joins { world.joins = Joins(seed: seed) }
    if arguments.mode == .secrets { world.secrets = SecretDrill() }
    say("\(world.plan)")
    onDamage = { finding("a server takes its intact store for damaged: \($0)") }
    Output.destination = { bytes, _ in
      SimulatedThread.current.process.output += bytes
      if !bytes.isEmpty { say(String(utf8: bytes.dropLast())) }
    }
    var hasEnded = false
    world.operatorProcess.spawn {
      world.build(hasAccidents: arguments.mode == .accidents)
      world.play(scene, for: .milliseconds(Int64(arguments.minutes * 60_000)))
      hasEnded = true
    }
    scheduler.run { hasEnded }
    counts.trace = scheduler.trace
    counts.add(Report.simulatedSeconds, Int(now.nanoseconds / 1_000_000_000))
    return counts
  }

  private func build(hasAccidents: Bool) {
    fabric.latency = .microseconds(chance.among(100, 500, 3_000))
    fabric.windowBytes = chance.among(4 << 10, 64 << 10, 1 << 20, 1 << 20)
    fabric.zoneDelay = .milliseconds(chance.among(2, 15, 30))
    if plan.hasGoMembers { fabric.rewrite = Self.hideRelease }
    truth.minimumTTL = (plan.electionTimeout.nanoseconds * 3 / 2 + 999_999_999) / 1_000_000_000
    for number in 0..<plan.memberCount {
      addMember(isWitness: plan.hasWitness && number == plan.memberCount - 1)
    }
    for member in members { member.founders = members }
    for number in 0..<plan.proxyCount {
      proxies.append(ProxyHost("p\(number)", drawProxy(number)))
    }
    if hasAccidents { accidents = Accidents() }
    if plan.usesDiscovery { discovery = DiscoveryDrill() }
    restores = plan.join.map(Restores.init)
    if plan.faults.contains(.killDuringSync), joins == nil {
      operatorProcess.spawn(nemesis.interruptFirstStart)
    }
    // With `--join`, the operator adds the witness to the running cluster.
    for host in servers where restores == nil || (host as? MemberHost)?.isWitness != true {
      scheduler.after(chance.span(upTo: .milliseconds(500)), host.start)
    }
  }

  private func drawProxy(_ number: Int) -> ProxyPlan {
    if plan.usesDiscovery { return .discovering() }
    if let pair = plan.mirrorPair, number < 2 { return .paired(pair) }
    return ProxyPlan(
      behind: proxies.last, mustLease: plan.usesLeasing && number < 2, mustMirror: plan.mirrorsAll)
  }

  private func play(_ scene: Scene?, for span: TimeSpan) {
    var end = now + span
    if let accidents { return accidents.play(until: end) }
    if let restores { return restores.play(until: end) }
    if let joins { return joins.play(for: span) }
    if let discovery { return discovery.play(until: end) }
    if plan.hasOnlyEnding { return Ending().run() }
    secrets?.bootstrap()
    startClients()
    operatorProcess.spawn(OutageMonitor().run)
    for proxy in proxies where proxy.traits.hasMirror {
      operatorProcess.spawn { MirrorMonitor(proxy: proxy).run() }
    }
    for proxy in proxies where scene == nil && !plan.faults.isEmpty {
      operatorProcess.spawn { [self] in
        steadyWatchers[proxy.name] = WatchClient(steadyAt: proxy)
        steadyWatchers[proxy.name]?.run()
      }
    }
    if let scene {
      Director(scene).play(until: end)
    } else if let secrets {
      startOperators()
      secrets.play(for: span)
    } else {
      if plan.beginsWithOverload {
        OverloadDrill().run()
        end = now + span
      }
      startOperators()
      nemesis.strike(until: end)
    }
    Ending().run()
  }

  private func startClients() {
    func start(_ count: Int, _ kind: String, _ run: @escaping (String, Int) -> Void) {
      for number in 0..<count { clientProcess.spawn { run("\(kind) \(number)", number) } }
    }
    start(plan.keyClients, "client") { name, _ in KeyClient(name).run() }
    start(plan.pipeliningClients, "pipelining client") { name, _ in PipeliningClient(name).run() }
    start(plan.leaseClients, "lease client") { LeaseClient($0, number: $1).run() }
    start(plan.lockClients, "lock client") { name, _ in LockClient(name).run() }
    start(plan.v2Clients, "v2 client") { name, _ in V2Client(name).run() }
    start(proxies.contains(where: \.traits.servesKV) && !plan.usesLeasing ? 2 : 0, "poller") { name, _ in
      PollingClient(name).run()
    }
    zoneClients = proxies.compactMap(ZoneClient.init)
    start(zoneClients.count, "") { [self] in zoneClients[$1].run() }
    start(plan.hasOversizedWatch && !proxies.isEmpty ? 1 : 0, "") { _, _ in OversizedWatchClient().run() }
    start(plan.watchClients, "watcher") { [self] name, _ in run(WatchClient(name)) }
    start(plan.usesAuthentication ? members.count : 0, "resident watcher") { [self] in
      run(WatchClient($0, at: members[$1]))
    }
  }

  private func run(_ client: WatchClient) {
    watchClients.append(client)
    client.run()
  }

  private func startOperators() {
    operatorProcess.spawn { MaintenanceOperator().run() }
    if plan.usesAuthentication { operatorProcess.spawn { UserOperator().run() } }
    if plan.hasV2Users { operatorProcess.spawn { V2UserOperator().run() } }
    if plan.changesMembers { operatorProcess.spawn { MembershipOperator().run() } }
  }

  /// Renames the headers by which members tell each other that they are not Go etcd.
  static func hideRelease(_ route: Route, _ bytes: inout Bytes) {
    guard route.port == 2380 else { return }
    for name in ["rotocol-level", "rotocol-Level", "ember-role", "ember-Role"] {
      if let found = bytes.offset(of: name.bytes) { bytes[found] = UInt8(ascii: "x") }
    }
  }

  // MARK: Servers

  var hasManyHistories: Bool { accidents != nil || restores != nil || joins != nil }
  var servers: [ServerHost] { members + proxies }
  var leader: MemberHost? {
    members.filter(\.isLeader).max { $0.replica?.node.term ?? 0 < $1.replica?.node.term ?? 0 }
  }
  /// What `etcdctl member list` would show.
  var listedMembers: [MemberHost] {
    members.filter { listedURLs?.contains($0.peerURL) ?? ($0.founders != nil) }
  }

  func member(withID id: UInt64) -> MemberHost? { members.first { $0.id == id } }

  @discardableResult
  func addMember(isWitness: Bool) -> MemberHost {
    members.append(MemberHost("m\(members.count)", isWitness: isWitness))
    return members[members.count - 1]
  }

  func add(_ host: MemberHost) { members.append(host) }

  /// Proxies are chosen more often than members. If `accepts` rejects all servers, a member is returned.
  func pickEndpoint(where accepts: (ServerHost) -> Bool) -> ServerHost {
    let dataMembers: [ServerHost] = listedMembers.filter { !$0.isWitness }
    return chance.pick((dataMembers + proxies + proxies).filter(accepts)) ?? chance.pick(dataMembers)
      ?? members[0]
  }

  func memberTurned(_ host: MemberHost, _ replica: Replica) {
    if replica.isLeader, replica.node.term >= leaderTerm, replica.node.appliedIndex == truth.index {
      noteLeader(replica)
      truth.leases.checkDeadlines(in: replica.stateMachine.lessor, of: host)
    }
    afterTurn?()
  }

  func noteLeader(_ replica: Replica) {
    if exchange(&leaderTerm, with: replica.node.term) != leaderTerm { noteDisturbance() }
    listedURLs = replica.stateMachine.membership.members.flatMap(\.peerURLs)
  }

  var summary: String {
    (members.map(\.summary) + servers.filter { !$0.isRetired }.flatMap { $0.lines.suffix(4) }).joined(
      separator: "\n")
  }

  // MARK: Circumstances

  /// The user whom a client should be next. Clients keep a deleted user for a while.
  func user(replacing former: String?) -> String? {
    guard plan.usesAuthentication,
      former == nil || chance.oneIn(truth.state.access.users[former ?? ""] == nil ? 10 : 200)
    else { return former }
    return chance.pick(truth.state.access.users.keys.sorted())
  }

  /// Simple tokens expire, and a member loses them when it restarts or installs a snapshot.
  func mayHaveLostToken(issuedAfter time: Instant) -> Bool {
    guard !plan.usesJWT else { return false }
    let lifetime = TimeSpan.seconds(plan.memberOptions["auth-token-ttl"].flatMap { Int64($0) } ?? 300)
    return now - time >= lifetime.withoutDrift || members.contains { $0.storeReplacedAt >= time }
  }

  func noteDisturbance() { disturbedAt = now }

  func isUndisturbed(for span: TimeSpan) -> Bool { now - disturbedAt >= span }

  func isCalm(since time: Instant) -> Bool {
    nemesis.isIdle && !isOperatorActive && disturbedAt + .seconds(10) < time
  }

  /// Call it before a request that changes the members or the leader.
  func noteOperatorAction() { operatorActedAt = now }
  var isOperatorActive: Bool { operatorActedAt.map { now - $0 < .seconds(40) } ?? false }
}
