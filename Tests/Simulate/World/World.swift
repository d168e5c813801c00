import EtcdBase
import EtcdMVCC
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// A cluster and everything around it, on one thread, in simulated time. All that happens follows from the seed.
final class World {
  static let tickNanoseconds: Int64 = 100_000_000
  static let electionTicks = 10
  static let minimumTTL: Int64 = 2

  let seed: UInt64
  var random: SeededRandom
  let plan: Plan
  let isLoud: Bool
  var agenda = Agenda()
  /// Nanoseconds since the beginning.
  private(set) var now: Int64 = 0
  private(set) var steps = 0
  private(set) var counts = Counts()

  let clusterID: ClusterID
  var hosts: [Host] = []
  let network: Network
  private(set) var truth = Truth(minimumTTL: World.minimumTTL)
  var watch = ClusterChecker()
  private var turns = 0

  var operations: [Operation] = []
  var clients: [Client] = []
  var watchers: [Watcher] = []
  private(set) var proxies: [SimulatedProxy] = []
  var deliveries = Slab<Delivery>()
  private(set) var admin: Admin!
  private(set) var nemesis: Nemesis!
  private(set) var director: Director?
  private(set) var accidents: Accidents?
  /// A member was made to differ from the others at some time.
  var hasOddMember = false
  /// All copies of a cluster have had that difference, so it is no longer wrong.
  private(set) var hasOddConsensus = false
  var isHealing = false
  var nextStream = 0

  init(seed: UInt64, scene: Scene? = nil, proxies: Int = 0, hasAccidents: Bool = false, isLoud: Bool = false) {
    self.seed = seed
    self.isLoud = isLoud
    random = SeededRandom(seed: seed)
    var plan = Plan(&random)
    scene?.arrange(&plan)
    if hasAccidents { plan.makeRoomForAccidents(&random) }
    self.plan = plan
    network = Network(plan)
    let records = (0..<plan.members).map { World.record($0) }
    clusterID = MemberRecord.clusterID(of: records.map(\.id))
    for (place, record) in records.enumerated() {
      addHost(record, founders: records, isWitness: plan.hasWitness && place == records.count - 1)
    }
    admin = Admin(self)
    nemesis = Nemesis(self)
    if hasAccidents { accidents = Accidents(self) }
    director = scene.map { Director(self, $0) }
    clients = (0..<plan.clients).map { Client(number: $0, world: self) }
    self.proxies = (0..<proxies).map { SimulatedProxy(number: $0, world: self) }
    watchers = (0..<plan.watchers).map { Watcher(number: $0, world: self) }
  }

  static func record(_ place: Int) -> MemberRecord {
    MemberRecord(
      name: "m\(place)", peerURLs: ["http://10.0.0.\(place + 1):2380"], clusterToken: "simulation")
  }

  func addHost(_ record: MemberRecord, founders: [MemberRecord]?, isWitness: Bool) {
    var role: MemberRole = isWitness ? .witness : .usual
    if !isWitness, plan.hasPriorities, !plan.hasGoMembers { role = .data(priority: random.below(4)) }
    hosts.append(Host(place: hosts.count, record: record, role: role, founders: founders))
    hosts[hosts.count - 1].clusterID = clusterID
    if isWitness { watch.witnesses.insert(record.id.rawValue) }
  }

  /// `Truth` judges this run.
  var hasOneHistory: Bool { accidents == nil }

  func host(of id: MemberID) -> Host? { hosts.first { $0.record.id == id } }

  /// The hosts that clients, watchers and proxies know.
  var dataHosts: [Host] { hosts.filter { !$0.isWitness } }

  // MARK: Running

  /// The safety phase: faults until the time is over.
  func runFaults(seconds: Int) {
    for host in hosts { start(host) }
    for proxy in proxies { proxy.start() }
    for client in clients { agenda.add(.client(client.number), at: Int64(random.below(2_000_000_000))) }
    for watcher in watchers { agenda.add(.watcher(watcher.number), at: Int64(random.below(3_000_000_000))) }
    agenda.add(.strike, at: 2_000_000_000)
    if let accidents { accidents.start() } else { agenda.add(.audit, at: 3_000_000_000) }
    if plan.changesMembers { agenda.add(.admin, at: 4_000_000_000) }
    run(until: now + Int64(seconds) * 1_000_000_000) { false }
  }

  /// Runs until `isDone` or the time; answers whether it was done. `isDone` is asked about ten times a second.
  @discardableResult
  func run(until end: Int64, _ isDone: () -> Bool) -> Bool {
    var nextLook = now
    while let at = agenda.next, at <= end {
      if at >= nextLook {
        if isDone() { return true }
        nextLook = at + World.tickNanoseconds
      }
      guard let (at, event) = agenda.take() else { break }
      now = max(now, at)
      steps += 1
      handle(event)
    }
    now = max(now, end)
    return isDone()
  }

  private func member(_ host: Int, _ process: UInt32, _ event: Event) -> SimulatedMember? {
    guard let member = hosts[host].member, member.process == process else { return nil }
    if hosts[host].pausedUntil != nil {
      hosts[host].waiting.append(event)
      return nil
    }
    return member
  }

  private func handle(_ event: Event) {
    switch event {
    case .tick(let host, let process):
      guard let member = member(host, process, event) else { return }
      agenda.add(event, at: now + hosts[host].span(World.tickNanoseconds))
      member.tick()
      if member.ticks % 10 == 0, hosts[host].isUp { minds(removalOf: hosts[host], member) }
    case .turn(let host, let process):
      if let member = member(host, process, event) { member.turn() }
    case .diskDone(let host, let process):
      if let member = member(host, process, event) { member.finishDiskWork() }
    case .commitDone(let host, let process):
      if let member = member(host, process, event) { member.commitDone() }
    case .seal(let host, let process):
      if let member = member(host, process, event) { member.sealDue() }
    case .kill(let host, let process):
      if member(host, process, event) != nil {
        kill(hosts[host], losesPower: random.below(2) == 0, downFor: 100_000_000)
      }
    case .repair(let host, let process): if hosts[host].processes == process { hosts[host].repair?.step() }
    case .refusal(let host, let process, let peer):
      guard let member = member(host, process, event) else { return }
      member.replica.reportGone(hosts[peer].record.id)
      member.scheduleTurn(after: 0)
    case .message(let slot): arrive(slot, event)
    case .request(let number): requestArrives(number, event)
    case .reply(let number): clients[operations[number].client].replied(number)
    case .timeout(let number): clients[operations[number].client].timedOut(number)
    case .client(let number): clients[number].act()
    case .watchBatch(let watcher, let stream): watchers[watcher].receive(stream)
    case .watcher(let number): watchers[number].act()
    case .admin: admin.act()
    case .audit: audit()
    case .strike: nemesis.strike()
    case .cease(let number): nemesis.cease(number)
    case .restart(let host): if !hosts[host].isRetired { start(hosts[host]) }
    case .resume(let host): resume(hosts[host])
    case .delivery(let slot): deliver(slot, event)
    }
  }

  func count(_ fault: Fault) { counts.add(fault) }

  func say(_ text: @autoclosure () -> String) {
    if isLoud { print("\(String(now / 1_000_000)) ms  \(text())") }
  }

  // MARK: Processes

  func start(_ host: Host) {
    guard host.member == nil, host.repair == nil, !host.isRetired else { return }
    if let damage: Damage = host.damage { return RepairProcess(world: self, host: host, damage).begin() }
    do {
      let member = try Starter(world: self, host: host).start()
      host.member = member
      say("\(host.name) starts at applied \(member.node.appliedIndex), last \(member.node.log.lastIndex)")
      let first = now + Int64(random.below(Int(World.tickNanoseconds)))
      agenda.add(.tick(host: host.place, process: member.process), at: first)
    } catch {
      count(.startRefused)
      agenda.add(.restart(host: host.place), at: now + 1_000_000_000)
    }
  }

  /// Ends a process; another starts after a while.
  func kill(_ host: Host, losesPower: Bool, downFor: Int64? = nil) {
    guard host.isUp else { return }
    say("\(host.name) is killed\(losesPower ? ", its power cut" : "")")
    host.kill(losesPower: losesPower, &random)
    if !losesPower { refuse(hosts, at: host) }
    let pause =
      downFor ?? Int64(50_000_000 + random.below(random.below(4) == 0 ? 30_000_000_000 : 3_000_000_000))
    agenda.add(.restart(host: host.place), at: now + pause)
  }

  /// A removed member ends: it has applied its removal, or a peer it can reach refuses it.
  private func minds(removalOf host: Host, _ member: SimulatedMember) {
    if plan.changesMembers, !member.isRemoved {
      for other in hosts where other.isRunning && other !== host {
        guard let peer = other.member, peer.stateMachine.membership.isRemoved(member.id) else { continue }
        if network.isCut(host.place, other.place) || network.isCut(other.place, host.place) { continue }
        count(.toldOfRemoval)
        member.isRemoved = true
        break
      }
    }
    // One that stops as soon as it has applied its own removal may leave a cluster that cannot learn of it: of two members
    // the last one would wait for its vote for ever. The operator stops it when another one knows.
    guard member.isRemoved else { return }
    guard
      hosts.contains(where: { $0 !== host && $0.member?.stateMachine.membership.isRemoved(member.id) == true })
    else {
      host.removalKnownSince = nil
      return
    }
    // A second later what they know is on their disks.
    let since = host.removalKnownSince ?? now
    host.removalKnownSince = since
    if now - since > 1_000_000_000 { retire(host) }
  }

  func retire(_ host: Host) {
    say("\(host.name) leaves for good")
    host.isRetired = true
    host.kill(losesPower: false, &random)
  }

  /// A process has ended: who was connected to it notices.
  func ended(_ member: SimulatedMember) {
    watch.restarted(member.id.rawValue)
    member.watches.breakAll()
    accidents?.traffic.ended(member)
  }

  func pause(_ host: Host, for span: Int64) {
    guard host.isRunning else { return }
    say("\(host.name) pauses for \(span / 1_000_000) ms")
    host.pausedUntil = now + span
    agenda.add(.resume(host: host.place), at: now + span)
  }

  func resume(_ host: Host) {
    guard let until = host.pausedUntil, until <= now || isHealing else { return }
    host.pausedUntil = nil
    say("\(host.name) goes on")
    var waiting: [Event] = []
    swap(&waiting, &host.waiting)
    // Everything at once, in any order between the kinds: sockets, timers and letters are looked at as they come.
    if random.below(2) == 0 { waiting.reverse() }
    for event in waiting { agenda.add(event, at: now) }
  }

  var leader: Host? {
    hosts.filter { $0.isRunning && $0.member?.isLeader == true }
      .max { ($0.member?.node.hardState.term ?? 0) < ($1.member?.node.hardState.term ?? 0) }
  }

  /// The wall clock of a host, which may be set.
  func wall(_ host: Host) -> Int64 { 1_700_000_000_000_000_000 + now + nemesis.wallOffset(host.place) }

  // MARK: Rules

  func look(at member: SimulatedMember) {
    guard hasOneHistory else { return noteOddConsensus(around: member) }
    turns += 1
    watch.check([member.node], thoroughly: turns % 64 == 0)
    if turns % 256 == 0 { watch.check(hosts.compactMap { $0.member?.node }, thoroughly: true) }
    director?.look()
  }

  private func noteOddConsensus(around member: SimulatedMember) {
    guard hasOddMember, !hasOddConsensus, member.isLeader, member.host.isOdd else { return }
    hasOddConsensus = member.replica.releases.dataVoters.allSatisfy { host(of: $0)?.isOdd == true }
  }

  /// Now and then a member hashes its keys at a revision of its choice.
  private func audit() {
    agenda.add(.audit, at: now + Int64(500_000_000 + random.below(6_000_000_000)))
    guard let host = pick(dataHosts.filter(\.isRunning)), let member = host.member else { return }
    let newest = member.stateMachine.store.currentRevision
    let revision = max(1, newest - Int64(random.below(random.below(3) == 0 ? 200 : 4)))
    hash(member, at: revision)
  }

  func hash(_ member: SimulatedMember, at revision: Int64) {
    do throws(RPCStatus) {
      let computation = try HashComputation(store: member.stateMachine.store, revision: revision)
      // Nil while the member writes a deletion.
      if let hash: KVHash = try computation.step(budgetRows: .max) { truth.hashed(hash, by: member.name) }
    } catch {}
  }

  /// Members delete one key in a step, and clients delete more ranges. No simulated deletion reaches the usual bound.
  var slicesDeletions: Bool { seed % 2 == 1 && director == nil && hasOneHistory }

  func pick<T>(_ some: [T]) -> T? { some.isEmpty ? nil : some[random.below(some.count)] }

  /// The cluster in a few lines.
  var state: String {
    hosts.map { host in
      guard let node = host.member?.node else {
        return "\(host.name): \(host.isRetired ? "gone" : host.damage == nil ? "down" : "damaged")"
      }
      return
        "\(host.name) \(host.role) \(String(node.id, radix: 16)): \(node.role) term \(node.hardState.term) lead "
        + "\(String(node.lead, radix: 16)) last \(node.log.lastIndex) stable \(node.stableIndex) "
        + "committed \(node.log.committed) applied \(node.appliedIndex) \(node.membership.described)"
        + node.progress.map { "\n    \(String($0.id, radix: 16)): \($0)" }.joined()
    }.joined(separator: "\n")
  }
}
