import EtcdBackend
import EtcdBase
import EtcdDisk
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWAL
import EtcdWire

/// A process that carries out the steps of the real `RepairMachine` on the simulated network and disk.
final class RepairProcess {
  /// One request to one process, which answers as `Peers/Repair/StateSender` does.
  private final class Fetch {
    enum Phase {
      case waiting
      case readyToCapture
      case captured(CapturedState)
      case refused
    }

    weak var source: SimulatedMember?
    var phase: Phase = .refused
    let deadline: Int64

    init(from source: SimulatedMember?, deadline: Int64) {
      self.source = source
      self.deadline = deadline
    }
  }

  private unowned let world: World
  private unowned let host: Host
  private let damage: Damage
  private let disk: MemoryDisk
  private let logRepair: LogRepair
  private var own: CopyStatement
  private var machine: RepairMachine?
  private var fetch: Fetch?
  private var download: CapturedState?

  private static let fetchTime: Int64 = 10_000_000_000

  init(world: World, host: Host, _ damage: Damage) {
    self.world = world
    self.host = host
    self.damage = damage
    disk = MemoryDisk(host.disk)
    logRepair = LogRepair(
      disk, wal: Host.directory.wal, SnapStore(disk, directory: Host.directory.snap),
      options: Starter(world: world, host: host).options)
    own = CopyStatement(
      member: host.record.id, cluster: host.clusterID,
      record: host.savedRecord ?? CopyRecord(directory: RandomID(0), isNew: false, claim: .unknown))
    own.isWitness = host.isWitness
  }

  private var now: Instant { host.clock(world.now) }

  func begin() {
    host.processes += 1
    host.repair = self
    if let failure = host.diskFailure.take() { disk.fail(after: failure.after, code: failure.code) }
    do {
      let term = host.backend.get(.meta, MetaKey.term.bytes)?.withUnsafeBytes(MetaKey.decode)
      let applied = WALSnapshot(index: host.backend.consistentIndex, term: term ?? 0)
      let log = damage.isLogLost ? nil : try logRepair.intactLog(applied: applied.index)
      let started = RepairMachine(damage, own: own, log: log, store: log == nil ? applied : nil, now: now)
      (machine, own) = (started, started.own)
    } catch { return crash(error) }
    carryOut(machine?.first)
  }

  /// Continues after a pause.
  func step() {
    guard let fetch else { return survey() }
    guard let result = advance(fetch) else { return wait(Int64(world.random.below(50_000_000))) }
    self.fetch = nil
    carryOut(machine?.fetched(result, now: now))
  }

  private func carryOut(_ step: RepairMachine.Step?) {
    switch step {
    case nil: finding("\(host.name) repairs without a plan")
    case .survey(let pause): wait(pause.nanoseconds)
    case .fetch(let source, let demand):
      fetch = request(demand, from: source)
      wait(Int64(world.random.below(50_000_000)))
    case .adopt(_, let keepsLog, let record):
      guard let download else { finding("\(host.name) adopts a state that it has not fetched") }
      adopt(download, record, keepsLog: keepsLog)
    case .giveUp(let obstacles):
      world.say("\(host.name) gives its repair up: \(obstacles.values)")
      end(losesPower: false, downFor: 2_000_000_000)
    }
  }

  private func wait(_ span: Int64) {
    world.agenda.add(.repair(host: host.place, process: host.processes), at: world.now + span)
  }

  // MARK: The other members

  private func process(of id: MemberID) -> SimulatedMember? {
    world.host(of: id).flatMap { world.reaches(host, $0) ? $0.member : nil }
  }

  private func survey() {
    let peer = host.peers.lazy.compactMap { self.process(of: $0.id) }.first {
      $0.host.clusterID == host.clusterID && $0.stateMachine.membership.count > 0
    }
    let members = peer?.replica.releases.members ?? host.peers
    var replies: [MemberID: CallOutcome<CopyStatement>] = [:]
    for member in members {
      replies[member.id] = process(of: member.id).map { .answered($0.replica.statement) } ?? .noAnswer("down")
    }
    carryOut(machine?.surveyed(members, replies, now: now))
  }

  private func request(_ demand: StateDemand, from id: MemberID) -> Fetch {
    let fetch = Fetch(from: process(of: id), deadline: world.now + Self.fetchTime)
    guard let source = fetch.source, source.stateMachine.membership[host.record.id] != nil,
      source.replica.statement.mayRepair(own), source.node.appliedIndex >= demand.leastIndex
    else { return fetch }
    fetch.phase = .waiting
    if demand.needsBarrier { proposeBarrier(for: fetch, at: source) } else { fetch.phase = .readyToCapture }
    return fetch
  }

  private func proposeBarrier(for fetch: Fetch, at source: SimulatedMember) {
    let id: UInt64 = source.replica.requestIDs.next()
    let barrier: InternalRaftRequest = InternalRaftRequest(body: LostLog.barrier, header: RequestHeader(id: id))
    let caller: OwnCaller = OwnCaller { fetch.phase = $0 ? .readyToCapture : .refused }
    do throws(RPCStatus) {
      try source.replica.propose(barrier.encoded(), id: id, by: caller, isOwn: true, now: source.now)
    } catch { fetch.phase = .refused }
    source.wake()
  }

  /// Nil while the request is under way.
  private func advance(_ fetch: Fetch) -> RepairMachine.Download? {
    guard let source = fetch.source, source.host.member === source, world.now < fetch.deadline else {
      return .failed(.failed("no answer"))
    }
    guard world.reaches(host, source.host) else { return nil }
    switch fetch.phase {
    case .waiting: return nil
    case .readyToCapture:
      fetch.phase = .waiting
      source.replica.captureState(for: host.record.id) { [own, weak source] in
        fetch.phase = source?.replica.statement.mayRepair(own) == true ? .captured($0) : .refused
      }
      source.wake()
      return nil
    case .captured(let captured):
      download = captured
      return .complete(captured.snapshot.metadata, statement: source.replica.statement)
    case .refused: return .failed(.failed("refused"))
    }
  }

  // MARK: The disk

  private func adopt(_ captured: CapturedState, _ record: CopyRecord, keepsLog: Bool) {
    var snapshot: RaftSnapshot = captured.snapshot
    world.say("\(host.name) has a state at \(snapshot.metadata.index)")
    if let accidents = world.accidents {
      if !host.isWitness {
        accidents.writes.repaired(host.backend, by: captured.view, keepsLog: keepsLog, of: host.name)
      }
    } else {
      captured.view.scan(.authRoles) { _, _ in finding("\(host.name) repairs itself from a damaged member") }
    }
    host.damage?.isLogLost = !keepsLog
    if !world.isHealing, world.random.below(2) == 0 { disk.changesLeft = world.random.below(40) }
    do {
      try HistoryFile(disk, member: Host.directory.member).write(record.json)
      if host.isWitness {
        snapshot.data = try ClusterMembership.treeForWitness(snapshot.data ?? [])
        RoleChecker.checkKeepsNoKeys(.snapshot(snapshot), of: host.name)
      } else {
        host.receivedStores[snapshot.metadata.index] = captured.view
        host.backend = MemoryStore(commits: .onDemand)
      }
      try writeLog(snapshot, keepsLog: keepsLog)
    } catch { return crash(error) }
    // The last steps are those that remove the note of the damage.
    if disk.isDead || disk.changesLeft ?? .max < 3 { return crash(nil) }
    if !keepsLog { forgetPromises(butThoseOf: snapshot.metadata) }
    world.count(keepsLog ? .storeReplaced : .logReplaced)
    host.damage = nil
    end(losesPower: world.random.below(4) == 0)
  }

  private func writeLog(_ snapshot: RaftSnapshot, keepsLog: Bool) throws {
    if keepsLog { return try logRepair.add(snapshot) }
    try logRepair.replace(
      by: snapshot, WALMetadata(nodeID: host.record.id.rawValue, clusterID: host.clusterID.rawValue),
      keepingAs: Quarantine.suffix("\(host.processes)"))
  }

  /// A new log may lack only what nobody else counts on: a campaign of the member itself. `Starter` checks the rest.
  private func forgetPromises(butThoseOf snapshot: SnapshotMetadata) {
    let promise: Promise = host.promise
    let own: UInt64 = host.record.id.rawValue
    if promise.term == snapshot.term { host.promise.vote = own }
    guard promise.term > snapshot.term, world.hasOneHistory else { return }
    expect(
      promise.acknowledged == 0 && (promise.vote == 0 || promise.vote == own),
      "\(host.name) begins a new log in term \(snapshot.term), and has given \(promise)")
    host.promise = Promise(term: snapshot.term, vote: own)
  }

  private func crash(_ error: (any Error)?) {
    if let error { expect(disk.hasFailed || disk.isDead, "\(host.name) cannot repair its log: \(error)") }
    world.say("\(host.name) crashes in its repair")
    world.count(.crashedInRepair)
    end(losesPower: world.random.below(2) == 0)
  }

  private func end(losesPower: Bool, downFor: Int = 100_000_000) {
    disk.kill()
    if losesPower { host.disk.losePower(&world.random) }
    host.disk.releaseLocks()
    world.agenda.add(.restart(host: host.place), at: world.now + Int64(world.random.below(downFor)))
    host.repair = nil
  }
}
