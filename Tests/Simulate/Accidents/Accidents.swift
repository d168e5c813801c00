import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDisk
import EtcdMVCC
import EtcdMemoryStore
import EtcdOfflineCommands
import EtcdPeers
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// An operator who empties volumes, rolls them back, restores snapshots and forces new clusters, on any of the machines and at any time.
///
/// Such a run has many histories, so `Truth` cannot judge it. `WriteTree` does.
final class Accidents {
  private let writes: WriteTree = WriteTree()
  private lazy var traffic: AccidentTraffic = AccidentTraffic(writes)
  private lazy var caller: Caller = Caller("the operator", user: "root") { $0 is MemberHost }
  /// The machines that the operator takes for the cluster.
  private var cluster: [MemberHost] = world.members
  /// VM snapshots, each of all machines at one time.
  private var images: [[String: DiskContent]] = []
  /// Two different files of the same revision and history could not be told apart.
  private var snapshots: [(revision: Int64, file: Bytes)] = []
  /// All copies of a cluster have had the odd row, so it is no longer wrong.
  private var hasOddConsensus: Bool = false

  func play(until end: Instant) {
    world.clientProcess.spawn(traffic.write)
    if world.plan.usesAuthentication { world.operatorProcess.spawn(traffic.keepAuthenticationEnabled) }
    if !world.proxies.isEmpty { world.clientProcess.spawn(traffic.read) }
    world.operatorProcess.spawn { world.nemesis.strike(until: end) }
    while now < end {
      sleep(.seconds(1) + chance.span(upTo: .seconds(7)))
      if let leader = traffic.lastLeader?.replica, leader.isLeader {
        world.noteLeader(leader)
        cluster = world.listedMembers
      }
      act()
    }
    world.nemesis.heal()
    recover()
    traffic.expectRecovery(of: cluster)
  }

  private func act() {
    if now - traffic.lastAcknowledgement > .seconds(15), chance.oneIn(2) { return recover() }
    let some = Array(cluster.shuffled(using: &chance).prefix(1 + chance.below(cluster.count)))
    let host = chance.pick(cluster.filter { !$0.isWitness && $0.replica?.history.current != nil })
    switch (chance.below(18), host) {
    case (0...2, _): images = images.suffix(2) + [takeImage()]
    case (3, let host?): saveSnapshot(of: host)
    case (4, _): replaceVolumes(of: some, "emptied") { _ in DiskContent(directories: ["/var"]) }
    case (5...6, _):
      if let image = chance.pick(images) { replaceVolumes(of: some, "rolled back") { image[$0.name]?.copy() } }
    case (7, _): restore(some, mixesBumps: chance.oneIn(3))
    case (8, let host?): force(host)
    case (9, let host?) where host.canRepair:
      counts.add("damaged")
      if chance.oneIn(2) { host.loseLog() } else { host.damageStore() }
    // Two odd copies could outvote the right one with good reason.
    case (10, let host?) where !world.hasOddMember:
      host.makeOdd()
      // This member may fetch the odd copy, which must not give that copy a majority.
      if let other = chance.pick(cluster.filter { $0 !== host && !$0.isWitness && $0.canRepair }),
        chance.oneIn(2)
      {
        other.damageStore()
      }
    case (11...12, let host?): revert(watching: host)
    case (13...14, _): shrink()
    default: grow()
    }
  }

  // MARK: Accidents

  /// Mostly a power cut comes first, so that the other machines cannot object at once.
  private func replaceVolumes(
    of hosts: [MemberHost], _ accident: String, with volume: (MemberHost) -> DiskContent?
  ) {
    say("accident: \(hosts.map(\.name)) are \(accident)")
    counts.add(accident)
    for host in chance.oneIn(3) ? hosts : cluster {
      host.kill(losesPower: chance.oneIn(2), downFor: chance.span(upTo: .seconds(chance.among(1, 12))))
    }
    for host in hosts {
      guard let content = volume(host) else { continue }
      host.machine.drive.content = content
      host.isRetired = false
      host.isForced = false
      host.isDamaged = false
      writes.forget(host)
      scheduler.after(chance.span(upTo: .seconds(1)), host.start)
    }
  }

  private func takeImage() -> [String: DiskContent] {
    Dictionary(uniqueKeysWithValues: cluster.map { ($0.name, $0.machine.drive.content.copy()) })
  }

  /// All machines return to a recent image, which no member can detect. The proxies are paused until the new branch is ahead of their
  /// copies, so its revision does not reveal it either.
  private func revert(watching host: MemberHost) {
    var revision: Int64 { host.replica?.stateMachine.store.currentRevision ?? 0 }
    let image = takeImage()
    sleep(chance.span(upTo: .seconds(1)))
    let former = revision
    let processes = world.proxies.compactMap(\.process)
    for process in processes { process.pause() }
    replaceVolumes(of: cluster, "rolled back") { image[$0.name] }
    poll(atMost: .seconds(10)) { revision >= former }
    for process in processes { process.resume() }
  }

  private func saveSnapshot(of host: MemberHost) {
    caller.use(host)
    if world.plan.usesAuthentication { caller.authenticate(timeout: .seconds(1)) }
    guard let revision = host.replica?.stateMachine.store.currentRevision,
      !snapshots.contains(where: { $0.revision == revision }),
      let file = caller.saveSnapshot(), host.replica?.stateMachine.store.currentRevision == revision
    else { return }
    snapshots.append((revision, file))
  }

  /// - Parameter mixesBumps: only some members get a revision bump, and they must not serve together with the others.
  private func restore(_ hosts: [MemberHost], mixesBumps: Bool = false) {
    guard let file = chance.pick(snapshots)?.file else { return }
    let bumps = !chance.oneIn(3)
    let volumes = hosts.map {
      $0.isWitness
        ? DiskContent(directories: ["/var"])
        : volume(restoring: file, for: $0, bumps: mixesBumps ? chance.oneIn(2) : bumps)
    }
    for host in hosts { host.founders = cluster }
    replaceVolumes(of: hosts, "restored") { host in hosts.firstIndex { $0 === host }.map { volumes[$0] } }
  }

  /// Runs `etcdutl snapshot restore` on the operator's machine.
  private func volume(restoring file: Bytes, for host: MemberHost, bumps: Bool) -> DiskContent {
    let machine = world.operatorProcess.machine
    machine.drive.content = DiskContent(directories: ["/var"])
    let files = MemoryDisk(machine.drive.content)
    files.put("/var/snapshot", file)
    let bump = bumps ? [] : ["--bump-revision", "0"]
    let words =
      [
        "snapshot", "restore", "/var/snapshot", "--name", host.name, "--data-dir", host.directory.path,
        "--initial-advertise-peer-urls", host.peerURL,
        "--initial-cluster", MemberHost.initialCluster(of: cluster),
      ] + bump
    SimulatedProcess(on: machine).spawn {
      expect(
        CommandLineRun.run(words.map { Argument($0) }, root: UtilityTable.root) == 0,
        "a snapshot cannot be restored")
    }.join()
    // The tools of Go etcd record no history.
    if chance.oneIn(3) { try? files.remove(HistoryFile(files, member: host.directory.member).path) }
    return machine.drive.content.copy()
  }

  /// The others are down meanwhile, or the flag would be refused. They return later.
  private func force(_ host: MemberHost) {
    say("accident: \(host.name) is forced")
    counts.add("forced")
    host.isForced = true
    for other in cluster { other.kill(losesPower: false, downFor: other === host ? .zero : .seconds(3)) }
    guard poll(atMost: .seconds(2), until: { !host.isForced }), !host.ignoresForce, let process = host.process
    else { return }
    var isDisturbed: Bool { host.process !== process || !host.keepsRunning || !host.machine.drive.isHealthy }
    expect(
      poll(atMost: world.plan.electionTimeout * 5) { isDisturbed || host.isLeader },
      "\(host.name) was forced, but does not lead:\n\(world.summary)")
  }

  /// Removes a member. If the others have just failed, the removal cannot commit, and the operator forces a new cluster.
  private func shrink() {
    guard let leader = traffic.lastLeader, leader.isLeader,
      let id = chance.pick(cluster.filter { $0 !== leader })?.id
    else { return }
    caller.use(leader)
    if world.plan.usesAuthentication { caller.authenticate(timeout: .seconds(1)) }
    let losesQuorum = cluster.count == 2 || chance.oneIn(3)
    for other in cluster where losesQuorum && other !== leader {
      other.kill(losesPower: true, downFor: .seconds(4))
    }
    let (reply, _): (Reply<MemberRemoveResponse>, _) = caller.call(
      "Cluster/MemberRemove", MemberRemoveRequest(id: id), timeout: .milliseconds(500))
    if reply.value != nil { counts.add("shrunk") }
    if losesQuorum { force(leader) }
  }

  private func grow() {
    guard cluster.count < 3, world.members.count < 20, let leader = traffic.lastLeader, leader.isLeader else {
      return
    }
    let added = world.addMember(isWitness: false)
    caller.use(leader)
    if world.plan.usesAuthentication { caller.authenticate(timeout: .seconds(1)) }
    guard
      caller.insist("Cluster/MemberAdd", MemberAddRequest(peerURLs: [added.peerURL]), attempts: 1)
        as MemberAddResponse? != nil
    else { return }
    counts.add("grown")
    cluster.append(added)
    added.start()
  }

  /// The operator gives up the data of all machines, and restores or bootstraps the whole cluster.
  private func recover() {
    for host in world.members where !cluster.contains(where: { $0 === host }) {
      host.isRetired = true
      host.kill(losesPower: false)
    }
    traffic.forgetCluster()
    if !snapshots.isEmpty, !chance.oneIn(3) { return restore(cluster) }
    for host in cluster { host.founders = cluster }
    replaceVolumes(of: cluster, "emptied") { _ in DiskContent(directories: ["/var"]) }
  }

  // MARK: Observations

  func started(_ host: MemberHost, _ replica: Replica) {
    if !host.isWitness { writes.started(host, replica.stateMachine.store) }
  }

  /// A store is about to commit. A forced start applies its log before there is a replica to observe.
  func willCommit(_ store: MemoryStore, on machine: Machine) {
    if world.members.contains(where: { $0.machine === machine && $0.replica == nil }) {
      writes.noteRows(of: store)
    }
  }

  func observe(_ host: MemberHost, _ replica: Replica, hasNewStore: Bool) {
    guard !host.isWitness else { return }
    if hasNewStore {
      writes.replaced(host, replica.stateMachine.store)
    } else {
      writes.advanced(host, replica.stateMachine.store)
    }
    guard world.hasOddMember, !hasOddConsensus, replica.isLeader, host.isOdd else { return }
    hasOddConsensus = replica.releases.dataVoters.allSatisfy { id in
      world.members.contains { $0.id == id.rawValue && $0.isOdd }
    }
  }

  /// Call it while the host still has its replica.
  func ended(_ host: MemberHost) {
    writes.ended(host)
    guard host.replica != nil, !host.isOdd, !hasOddConsensus else { return }
    let damage = RepairFiles(MemoryDisk(host.machine.drive.content), host.directory).damage
    expect(
      damage?.sources.isEmpty ?? true,
      "\(host.name) is about to give up its intact copy for that of a majority: \(damage?.reason ?? "")")
  }
}
