import EtcdBackend
import EtcdBase
import EtcdMVCC
import EtcdMemoryStore
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// An operator who empties volumes, rolls them back, restores snapshots and forces new clusters, on any of the machines and at any time.
///
/// A run with accidents has many histories, so `Truth` cannot judge it. `WriteTree` does.
final class Accidents {
  let writes: WriteTree = WriteTree()
  private(set) var traffic: AccidentTraffic!
  private unowned let world: World
  /// The machines that the operator takes for the cluster.
  private(set) var cluster: [Host]
  /// VM snapshots, each of all machines at one moment.
  private var images: [[Int: Volume]] = []
  /// Snapshot files, by revision. Two different ones of the same revision and history cannot be told apart.
  private var snapshots: [(revision: Int64, view: any FrozenView, history: History?)] = []

  private static let second: Int64 = 1_000_000_000

  init(_ world: World) {
    self.world = world
    cluster = world.hosts
    traffic = AccidentTraffic(world, writes)
  }

  func start() {
    traffic.start()
    world.later(after: 3 * Self.second) { [unowned self] in act() }
  }

  private func below(_ bound: Int) -> Int { world.random.below(bound) }

  private func act() {
    guard !world.isHealing else { return }
    world.later(after: Int64(below(Int(8 * Self.second)))) { [unowned self] in act() }
    if let leader = traffic.lastLeader?.member, leader.isLeader {
      cluster = leader.stateMachine.membership.ids.compactMap(world.host(of:))
    }
    if world.now - traffic.lastAcknowledgement > 15 * Self.second, below(2) == 0 { return recover() }
    switch below(14) {
    case 0...2: takeImage()
    case 3: saveSnapshot()
    case 4: empty(someMachines())
    case 5, 6: rollBack(someMachines())
    case 7: restore(someMachines())
    case 8: force()
    case 9: damage()
    case 10: makeOdd()
    default: grow()
    }
  }

  /// A minority, a majority or all of them.
  private func someMachines() -> [Host] {
    var rest = cluster
    return (0...below(cluster.count)).map { _ in rest.remove(at: below(rest.count)) }
  }

  /// Mostly a power cut precedes the accident, so that the other machines cannot object at once.
  private func stop(_ machines: [Host]) {
    let isOutage = below(3) > 0
    for host in cluster where isOutage || machines.contains(where: { $0 === host }) {
      world.kill(
        host, losesPower: below(2) == 0, downFor: Int64(below(Int((below(2) == 0 ? 1 : 12) * Self.second))))
    }
    for host in machines {
      host.isRetired = false
      world.agenda.add(.restart(host: host.place), at: world.now + Int64(below(Int(Self.second))))
    }
  }

  private func note(_ accident: Fault, _ machines: [Host]) {
    world.count(accident)
    world.say("accident: \(accident) of \(machines.map(\.name))")
  }

  // MARK: Accidents

  private func takeImage() {
    images = images.suffix(2) + [Dictionary(uniqueKeysWithValues: cluster.map { ($0.place, Volume(of: $0)) })]
  }

  private func saveSnapshot() {
    guard let member = world.pick(cluster.filter { !$0.isWitness })?.member, member.isPublished else { return }
    let copy = member.backend.reopened()
    let revision = Store(backend: copy, leases: NoLeases()).currentRevision
    guard !snapshots.contains(where: { $0.revision == revision }) else { return }
    snapshots.append((revision, copy.frozenView(), member.replica.history.current))
  }

  private func empty(_ machines: [Host]) {
    note(machines.count * 2 > cluster.count ? .majorityEmptied : .minorityEmptied, machines)
    stop(machines)
    for host in machines { Volume(clusterID: host.clusterID).mount(on: host) }
  }

  private func rollBack(_ machines: [Host]) {
    guard let image = world.pick(images) else { return }
    note(machines.count * 2 > cluster.count ? .majorityRolledBack : .minorityRolledBack, machines)
    stop(machines)
    for host in machines { image[host.place]?.mount(on: host) }
  }

  private func restore(_ machines: [Host]) {
    guard let snapshot = world.pick(snapshots) else { return }
    note(.restored, machines)
    stop(machines)
    let members = cluster.map(\.record).sorted { $0.id < $1.id }
    let branch = Branch(
      origin: .restored, parent: snapshot.history, revision: snapshot.revision, firstRevision: snapshot.revision
    )
    for host in machines {
      host.founders = members
      let options = Starter(world: world, host: host).options
      let volume =
        host.isWitness
        ? Volume(clusterID: host.clusterID)
        : try? Volume(
          restoring: snapshot.view, below(3) == 0 ? nil : branch, for: host.record.id, among: members, options)
      guard let volume else { finding("a snapshot cannot be restored") }
      volume.mount(on: host)
    }
  }

  /// The others are down meanwhile, or the flag would be refused. They come back later.
  private func force() {
    guard let host = world.pick(cluster.filter { !$0.isWitness }), host.member?.isPublished == true,
      host.member?.isRemoved == false
    else { return }
    note(.forced, [host])
    for other in cluster { world.kill(other, losesPower: false, downFor: other === host ? 1 : 3 * Self.second) }
    host.isForced = true
  }

  private func damage() {
    guard let host = world.pick(cluster), host.isUp, !host.peers.isEmpty else { return }
    note(.copyDamaged, [host])
    if below(2) == 0 { world.loseLog(of: host) } else { world.stop(host, for: Damage("damaged")) }
  }

  /// A bug makes one intact copy differ, which snapshots may spread. Two such bugs could outvote the right copy with good reason.
  private func makeOdd() {
    guard !world.hasOddMember, let host = world.pick(cluster.filter { !$0.isWitness }),
      host.member?.isPublished == true
    else { return }
    note(.copyMadeOdd, [host])
    world.makeOdd(host)
  }

  private func grow() {
    guard cluster.count < 3, world.hosts.count < Network.width, let leader = traffic.lastLeader?.member,
      leader.isLeader,
      cluster.allSatisfy({ $0.member?.isPublished == true })
    else { return }
    let record = World.record(world.hosts.count)
    world.addHost(record, founders: nil, isWitness: false)
    let host = world.hosts[world.hosts.count - 1]
    host.clusterID = leader.host.clusterID
    note(.grown, [host])
    let context = MemberRecord(id: record.id, peerURLs: record.peerURLs).changeContext(isPromotion: false)
    let caller = OwnCaller { [unowned world] _ in world.agenda.add(.restart(host: host.place), at: world.now) }
    try? leader.replica.propose(
      ConfChange(type: .addNode, nodeID: record.id.rawValue, context: context), by: caller, now: leader.now)
    leader.wake()
  }

  /// The operator gives up the machines' data, and restores or bootstraps the whole cluster.
  func recover() {
    for host in world.hosts where !cluster.contains(where: { $0 === host }) {
      world.retire(host)
      host.repair = nil
    }
    traffic.forget()
    if !snapshots.isEmpty, below(3) > 0 { return restore(cluster) }
    for host in cluster { host.founders = cluster.map(\.record) }
    empty(cluster)
  }
}
