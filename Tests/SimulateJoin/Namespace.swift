import EtcdBase
import EtcdJoin

/// The machines under one `--join` name. All namespaces use the same member names, flags and secret.
final class Namespace {
  let world: World
  let name: String
  var machines: [Machine] = []
  var clusters: [Cluster] = []
  var candidateIDs: Set<MemberID> = []
  var lostVolumes: Int = 0
  private var serial: Int = 0
  /// The place of the machine at which the operator runs `etcdctl cluster init`.
  private var consenting: Int = 0

  init(_ world: World, name: String) {
    self.world = world
    self.name = name
  }

  func populate() {
    // Backups exist only once a cluster does, so they cannot prevent two first starts at the same time.
    let extra = world.random.below(
      [.fewNewVolumes, .backups].contains(world.assumption) ? world.size : world.size + 2)
    for _ in 0..<world.size + extra { addMachine().startsAt = world.now + world.span(upTo: 4) }
    consenting = world.random.below(machines.count)
    if world.chance(50) { partition() }
    if world.chance(60) { disturbDNS() }
  }

  /// Starts from snapshots of all volumes, while the original keeps running.
  func populate(copying original: Namespace) {
    (serial, clusters) = (original.serial, original.clusters.map { $0.copy(to: self) })
    for source in original.machines {
      let machine = Machine(self, name: source.name, address: world.takeAddress(for: self))
      (machine.volume, machine.startsAt) = (
        source.volume, world.now + world.span(upTo: world.chance(80) ? 4 : 60)
      )
      machine.volume.data?.cluster = clusters.first { $0.id == source.volume.data?.cluster.id }!
      machines.append(machine)
    }
    world.note("\(name) copies \(original.name) to \(machines.map(\.address))", counting: "copied namespaces")
    if world.chance(50) { disturbDNS() }
  }

  @discardableResult
  func addMachine() -> Machine {
    serial += 1
    machines.append(Machine(self, name: "m\(serial)", address: world.takeAddress(for: self)))
    return machines[machines.count - 1]
  }

  func allowFirstBootstrap() { if clusters.isEmpty { machines[consenting].allow() } }

  func dissolve() {
    for machine in machines { machine.volume = Volume() }
    (machines, clusters) = ([], [])
  }

  /// The cluster that has had a leader, and so may have acknowledged writes.
  var served: Cluster? { clusters.first { $0.term > 0 && !$0.isReplaced } }
  var state: String { "\(machines.map(\.state)), \(served?.seats.map(\.title) ?? [])" }

  var isSettled: Bool {
    guard let cluster = served ?? clusters.last else { return false }
    let voters = cluster.seats.filter(\.isDataVoter)
    // A lost majority stays lost.
    guard
      voters.count(where: { seat in machines.contains { $0.volume.data?.id == seat.id } }) > voters.count / 2
    else { return true }
    let running = machines.filter { $0.view != nil }.compactMap(\.volume.data?.id)
    return voters.count == cluster.leader?.volume.record.size.map { Int($0.voters) }
      && Set(running).count == running.count
      && cluster.seats.allSatisfy { seat in cluster.follower(seat).map { [$0.address] == seat.peerURLs } == true
      }
      && machines.allSatisfy {
        $0.volume.data.map { !$0.cluster.isReplaced && !cluster.removed.contains($0.id) } ?? true
      }
  }

}
