import Base
import MemoryStore
import Raft
import Replica
import StateMachine
import Storage
import Wire

/// A process that fetches the state of another member, as `Bootstrap+Repair` and `Peers/Repair/StateSender` do.
final class Repair {
  /// One request to one process.
  private final class Fetch {
    enum Phase {
      case waiting
      case readyToCapture
      case captured(CapturedState)
      case refused
    }

    weak var source: SimulatedMember?
    var phase: Phase = .waiting
    let terms: [MemberID: UInt64]
    let deadline: Int64

    init(from source: SimulatedMember, terms: [MemberID: UInt64], deadline: Int64) {
      self.source = source
      self.terms = terms
      self.deadline = deadline
    }
  }

  private unowned let world: World
  private unowned let host: Host
  private let damage: Damage
  private let disk: MemoryDisk
  private let logRepair: LogRepair
  /// Nil if the log is lost.
  private var state: HardState?
  private var fetch: Fetch?

  private static let fetchTime: Int64 = 10_000_000_000

  init(world: World, host: Host, _ damage: Damage) {
    self.world = world
    self.host = host
    self.damage = damage
    disk = MemoryDisk(host.disk)
    let directory: DataDirectory = DataDirectory("/data")
    logRepair = LogRepair(
      disk, wal: directory.wal, SnapStore(disk, directory: directory.snap),
      options: Starter(world: world, host: host).options)
  }

  func begin() {
    host.processes += 1
    host.repair = self
    if let failure = host.diskFailure.take() { disk.fail(after: failure.after, code: failure.code) }
    do { state = damage.isLogLost ? nil : try logRepair.intactState() } catch { return crash(error) }
    step()
  }

  func step() {
    if let fetch, let source: SimulatedMember = fetch.source, source.host.member === source,
      world.now < fetch.deadline
    {
      if world.reaches(host, source.host), let snapshot: CapturedState = advance(fetch, at: source) {
        return adopt(snapshot, from: source.name)
      }
    } else {
      fetch = request()
    }
    let pause: Int64 = Int64(world.random.below(fetch == nil ? 250_000_000 : 50_000_000))
    world.agenda.add(.repair(host: host.place, process: host.processes), at: world.now + pause)
  }

  // MARK: The source

  private func request() -> Fetch? {
    let sources: [Host] = world.dataHosts.filter {
      world.reaches(host, $0) && (damage.sources.isEmpty || damage.sources.contains($0.record.id))
    }
    guard let source: SimulatedMember = world.pick(sources)?.member,
      source.stateMachine.membership[host.record.id] != nil,
      source.node.appliedIndex >= max(state?.commit ?? 0, 1),
      let terms: [MemberID: UInt64] = state == nil ? terms(ofVotersOf: source) : [:]
    else { return nil }
    let fetch: Fetch = Fetch(from: source, terms: terms, deadline: world.now + Self.fetchTime)
    if state == nil { proposeBarrier(for: fetch, at: source) } else { fetch.phase = .readyToCapture }
    return fetch
  }

  /// Nil if a voter that must tell its term does not answer.
  private func terms(ofVotersOf source: SimulatedMember) -> [MemberID: UInt64]? {
    var terms: [MemberID: UInt64] = [:]
    for id in LostLog.votersToAsk(source.stateMachine.membership.voters.map(\.id), own: host.record.id) {
      guard let voter: Host = world.hosts.first(where: { $0.record.id == id }), world.reaches(host, voter)
      else { return nil }
      terms[id] = voter.member?.node.term
    }
    return terms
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

  /// Returns the state once it has arrived and may be used.
  private func advance(_ fetch: Fetch, at source: SimulatedMember) -> CapturedState? {
    switch fetch.phase {
    case .waiting: break
    case .readyToCapture:
      fetch.phase = .waiting
      source.replica.captureState(for: host.record.id) { fetch.phase = .captured($0) }
      source.wake()
    case .captured(let captured):
      self.fetch = nil
      let place: SnapshotMetadata = captured.snapshot.metadata
      if state != nil || LostLog.obstacle(to: place, own: host.record.id, terms: fetch.terms) == nil {
        return captured
      }
    case .refused: self.fetch = nil
    }
    return nil
  }

  // MARK: The disk

  private func adopt(_ captured: CapturedState, from source: String) {
    var snapshot: RaftSnapshot = captured.snapshot
    world.say("\(host.name) has the state of \(source) at \(snapshot.metadata.index)")
    captured.view.scan(.authRoles) { _, _ in finding("\(host.name) repairs itself from the damaged \(source)") }
    host.damage?.isLogLost = state == nil
    if !world.isHealing, world.random.below(2) == 0 { disk.changesLeft = world.random.below(40) }
    do {
      if host.isWitness {
        snapshot.data = try ClusterMembership.treeForWitness(snapshot.data ?? [])
        RoleChecker.checkKeepsNoKeys(.snapshot(snapshot), of: host.name)
      } else {
        host.receivedStores[snapshot.metadata.index] = captured.view
        host.backend = MemoryStore(commits: .onDemand)
      }
      try writeLog(snapshot)
    } catch { return crash(error) }
    // The last steps are those that remove the note of the damage.
    if disk.isDead || disk.changesLeft ?? .max < 3 { return crash(nil) }
    if state == nil { forgetPromises(butThoseOf: snapshot.metadata) }
    world.count(state == nil ? .logReplaced : .storeReplaced)
    host.damage = nil
    end(losesPower: world.random.below(4) == 0)
  }

  private func writeLog(_ snapshot: RaftSnapshot) throws {
    if state != nil { return try logRepair.add(snapshot) }
    try logRepair.replace(
      by: snapshot, WALMetadata(nodeID: host.record.id.rawValue, clusterID: world.clusterID.rawValue))
  }

  /// A new log may lack only what nobody else counts on: a campaign of the member itself. `Starter` checks the rest.
  private func forgetPromises(butThoseOf snapshot: SnapshotMetadata) {
    let promise: Promise = host.promise
    let own: UInt64 = host.record.id.rawValue
    if promise.term == snapshot.term { host.promise.vote = own }
    guard promise.term > snapshot.term else { return }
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

  private func end(losesPower: Bool) {
    disk.kill()
    if losesPower { host.disk.losePower(&world.random) }
    host.disk.releaseLocks()
    world.agenda.add(.restart(host: host.place), at: world.now + Int64(world.random.below(100_000_000)))
    host.repair = nil
  }
}
