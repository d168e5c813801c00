import EtcdBase
import EtcdDiagnosis
import EtcdJoin

/// A model of Raft: a voter that is linked to a quorum leads, and its changes commit at once. Checks every decision against the true state.
final class Cluster {
  let world: World
  let space: Namespace
  let id: UInt64
  private(set) var history: String = "h"
  /// An operator has put another history in its place.
  private(set) var isReplaced: Bool = false
  var usedIDs: Set<MemberID> = []
  private(set) var seats: [Seat]
  private(set) var removed: Set<MemberID> = []
  private(set) var leader: Machine?
  private(set) var term = 0
  private var autopilot = Autopilot(replaceAfter: .zero, maxLearners: 1)
  /// When a leader last replicated to each member, and to each machine as that member.
  private var contacts: [MemberID: [String: Instant]] = [:]
  private var resizes: [(size: ClusterSize, machine: Machine)] = []
  private var lastEdition: UInt64 = 0
  /// The latest resize that was acknowledged, and the machine that had stored it for each member at that time.
  private var acknowledged: (size: ClusterSize, at: Instant, holders: [MemberID: String]) = (
    ClusterSize(), Instant(nanoseconds: 0), [:]
  )

  init(_ space: Namespace, id: UInt64, seats: [Seat]) {
    world = space.world
    self.space = space
    self.id = id
    self.seats = seats
  }

  func copy(to space: Namespace) -> Cluster {
    let copy = Cluster(space, id: id, seats: seats)
    (copy.history, copy.usedIDs, copy.removed, copy.term) = (history, usedIDs, removed, term)
    (copy.lastEdition, copy.acknowledged) = (lastEdition, acknowledged)
    return copy
  }

  /// A new history in which this member is the only one.
  func branch(from data: Volume.Data) -> Cluster {
    world.expect(!isReplaced, "a second member of \(space.name) has forced a cluster")
    let branch = Cluster(space, id: id, seats: data.seats.filter { $0.id == data.id })
    branch.seats[0].isLearner = false
    branch.removed = data.removed.union(data.seats.map(\.id)).subtracting([data.id])
    (branch.history, branch.usedIDs, branch.term, isReplaced) = (
      "h\(world.random.below(1 << 30))", usedIDs, 1, true
    )
    space.clusters.append(branch)
    return branch
  }

  func register() {
    world.note("bootstrap of \(seats.map(\.name))", counting: "bootstraps")
    world.expect(
      seats.count == world.size && world.pledges[id] == Set(seats.map(\.id)),
      "a bootstrap lacks the agreement of all founders")
    world.expect(
      seats.allSatisfy { space.candidateIDs.contains($0.id) }, "a bootstrap includes another namespace")
    space.clusters.append(self)
  }

  var voters: [Seat] { seats.filter(\.isDataVoter) }
  func follower(_ seat: Seat) -> Machine? { leader.flatMap { link(from: $0, to: seat) } }

  private func link(from machine: Machine, to seat: Seat) -> Machine? {
    let urls = machine.urls(of: seat)
    return space.machines.first {
      urls.contains($0.address) && $0.side == machine.side && $0.volume.data?.id == seat.id
        && $0.volume.data?.cluster === self && $0.accepts(machine)
    }
  }

  private func canLead(_ machine: Machine) -> Bool {
    machine.view != nil && machine.volume.data?.cluster === self
      && voters.contains { $0.id == machine.volume.data?.id }
      && voters.count { link(from: machine, to: $0) != nil } > voters.count / 2
  }

  private func isFit(_ seat: Seat) -> Bool {
    follower(seat).map { world.now >= $0.volume.data!.catchesUpAt } ?? false
  }

  private func elect(_ machine: Machine?) {
    leader = machine
    guard let machine else { return }
    world.expect(
      isReplaced || space.served == nil || space.served === self, "a second cluster has elected a leader")
    term += 1
    autopilot = Autopilot(replaceAfter: world.replaceAfter, maxLearners: 1)
    world.note("\(machine.title) leads")
  }

  func step() {
    if leader.map(canLead) != true {
      elect(space.machines.shuffled(using: &world.random).first(where: canLead))
    }
    guard let leader else { return }
    replicate()
    for resize in resizes
    where resize.size > acknowledged.size && resize.machine.view?.isDurable(resize.size) == true {
      acknowledged = (resize.size, world.now, holders(of: resize.size))
      if world.chance(50) { resize.machine.kill(for: world.span(upTo: 90)) }
    }
    guard leader.isRunning else { return }
    if isResizeRolledBack {
      world.note("an outdated clone has rolled back the resize", counting: "resizes lost to a clone")
      resizes.removeAll { $0.size <= acknowledged.size }
      acknowledged = (ClusterSize(), world.now, [:])
    }
    let view = leader.currentView()
    let cluster = ClusterView(members: seats.map(judged), leader: view.own.id)
    autopilot.observe(view, cluster, now: world.now) { id in
      let seat = seats.first { $0.id == id }!
      var vitals = Autopilot.Vitals(isCaughtUp: isFit(seat), isHeard: follower(seat) != nil)
      vitals.runsGoEtcd = follower(seat)?.runsGoEtcd == true
      return vitals
    }
    guard let decision = autopilot.decide(view, cluster) else { return }
    world.note("\(leader.title) \(decision.text)", counting: "changes")
    check(decision.change, size: view.own.size ?? ClusterSize())
    apply(decision.change)
    replicate()
  }

  private func judged(_ seat: Seat) -> ClusterView.Member {
    var member = ClusterView.Member(seat.id, name: seat.name, isFit(seat) ? .fit : .unfit(.lagging))
    (member.isLearner, member.isReplicating) = (seat.isLearner, isFit(seat))
    member.links = follower(seat).map { machine in
      seats.filter { link(from: machine, to: $0) != nil }.map { PeerLink(to: $0.id) }
    }
    return member
  }

  private func replicate() {
    let followers = seats.map(follower)
    for (place, machine) in followers.enumerated() {
      seats[place].holder = isFit(seats[place]) ? leader?.view?.holders[seats[place].id]?.process : nil
      guard let machine else { continue }
      contacts[seats[place].id, default: [:]][machine.name] = world.now
      (seats[place].hasServed, seats[place].name) = (true, machine.name)
    }
    for case let machine? in followers {
      machine.volume.data?.seats = seats
      machine.volume.data?.removed = removed
      machine.volume.data?.knowsHistory = true
    }
  }

  private func apply(_ change: Autopilot.Change) {
    switch change {
    case .addLearner(var seat):
      seat.isLearner = true
      if !removed.contains(seat.id) { seats.append(seat) }
    case .promote(let id): seats[seats.firstIndex { $0.id == id }!].isLearner = false
    case .remove(let id):
      seats.removeAll { $0.id == id }
      removed.insert(id)
    case .setPeerURLs(let id, let urls): seats[seats.firstIndex { $0.id == id }!].peerURLs = urls
    case .transferLeadership(let id): elect(seats.first { $0.id == id }.flatMap(follower))
    }
    world.expect(Set(seats.flatMap(\.peerURLs)).count == seats.count, "two members have the same peer URL")
    world.expect(seats.count - voters.count <= 1, "there are more learners than --max-learners")
  }

  func resize(to count: Int, at machine: Machine) {
    guard count <= space.machines.count, seats.contains(where: { follower($0) === machine }) else { return }
    lastEdition += 1
    resizes.append((ClusterSize(count, edition: lastEdition), machine))
    machine.volume.record.size = resizes.last?.size
    world.note("resize to \(count) at \(machine.title)", counting: "resizes")
  }

  private func holders(of size: ClusterSize) -> [MemberID: String] {
    var holders: [MemberID: String] = [:]
    for machine in space.machines where machine.volume.record.size ?? ClusterSize() >= size {
      if let data = machine.volume.data, data.cluster === self { holders[data.id] = machine.name }
    }
    return holders
  }

  /// Whether the leader's quorum lacks the acknowledged resize only because a clone stands in for a voter that had stored it. Raft loses
  /// acknowledged writes in the same way, so docs/join.md excludes this case from its guarantees.
  private var isResizeRolledBack: Bool {
    let quorum = voters.compactMap { seat in follower(seat).map { (id: seat.id, machine: $0) } }
    return quorum.allSatisfy { $0.machine.volume.record.size ?? ClusterSize() < acknowledged.size }
      && quorum.contains { (acknowledged.holders[$0.id] ?? $0.machine.name) != $0.machine.name }
  }

  // MARK: Checks

  private func check(_ change: Autopilot.Change, size: ClusterSize) {
    world.expect(
      !seats.contains { follower($0)?.runsGoEtcd == true }, "a change was made beside Go etcd")
    world.expect(
      size >= acknowledged.size || world.now - acknowledged.at <= Limits.Join.replyLifetime,
      "the leader acts on an outdated size")
    switch change {
    case .addLearner(let seat):
      world.expect(
        space.candidateIDs.contains(seat.id), "\(space.name) has admitted a process of another namespace")
    case .promote(let id):
      world.expect(seats.contains { $0.id == id && isFit($0) }, "a learner that is not fit was promoted")
      world.expect(voters.count < size.voters, "there are more voters than the size")
    case .remove(let id):
      guard let seat = voters.first(where: { $0.id == id }) else { return }
      guard voters.count <= size.voters else {
        return world.expect(
          !isFit(seat) || voters.allSatisfy(isFit), "a fit voter was removed before an unfit one")
      }
      let successors = seats.filter { $0.isLearner && isFit($0) }
      world.expect(
        !isFit(seat) && !successors.isEmpty,
        "a removal has lowered the failure tolerance, or has no replacement")
      let silence = contacts[id]?.values.max().map { world.now - $0 } ?? world.replaceAfter
      world.expect(
        silence >= world.replaceAfter || successors.contains { $0.name == seat.name },
        "\(seat.name) was replaced too early")
    default: break
    }
  }

  func checkSettingAside(_ machine: Machine) {
    let id = machine.volume.data!.id
    let hasTwin = (contacts[id] ?? [:]).contains {
      $0.key != machine.name && world.now - $0.value < .seconds(10)
    }
    world.expect(
      isReplaced || removed.contains(id) || hasTwin,
      "\(machine.title) has set aside data that its cluster still uses")
  }
}
