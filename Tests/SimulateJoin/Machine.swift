import EtcdBase
import EtcdJoin

struct Volume {
  /// A member's view of its cluster, as of the last time that a leader reached it.
  struct Data {
    let cluster: Cluster
    let id: MemberID
    var seats: [Seat]
    var removed: Set<MemberID> = []
    var knowsHistory = false
    var catchesUpAt: Instant
  }

  var record = JoinRecord()
  var data: Data?
  /// Tracked apart from the record, so that a mutant which forgets it is still held to it.
  var hasSeenData = false
}

final class Process {
  enum Role {
    case candidate(Candidate)
    case check(StartCheck)
    case member(MemberView?)
  }

  let base: Presence
  var survey: Survey
  var role = Role.member(nil)

  init(_ base: Presence, now: Instant) { (self.base, survey) = (base, Survey(base, now: now)) }
}

/// Carries out the decisions of `Join`, in place of `Lobby` and `JoinAgent`.
final class Machine {
  let world: World
  let name: String
  var address: String
  var volume = Volume()
  var process: Process?
  var side = 0
  var hiddenAddresses: [String] = []
  var isEarlierRelease = false
  var startsAt = Instant(nanoseconds: 0)
  var pausedUntil = Instant(nanoseconds: 0)
  var dnsFailsUntil = Instant(nanoseconds: 0)
  private var reason = ""

  init(_ world: World, name: String, address: String) {
    self.world = world
    self.name = name
    self.address = address
  }

  var isRunning: Bool { process != nil && world.now >= pausedUntil }
  var view: MemberView? { if isRunning, case .member(let view)? = process?.role { view } else { nil } }
  var state: String { "\(name) at \(address): \(view == nil ? reason : "member")" }

  func kill(for span: TimeSpan) {
    (process, startsAt) = (nil, world.now + span)
    world.note("\(name) is killed")
  }

  @discardableResult
  private func execute() -> Process {
    let new = Process(Presence(name: name, peerURLs: [address], process: world.random.next()), now: world.now)
    process = new
    return new
  }

  func start(wasRemoved: Bool = false) {
    let process = execute()
    guard volume.data == nil else {
      return process.role = .check(
        StartCheck(process.base, volume.record, wasRemoved: wasRemoved, now: world.now))
    }
    process.role = .candidate(
      Candidate(
        process.base, stored: volume.record, size: world.size,
        needsConsent: world.assumption == .manualBootstrap,
        seed: world.random.next(), now: world.now))
  }

  func allow() {
    guard case .candidate(var candidate)? = process?.role else { return }
    candidate.allow(.given, now: world.now)
    process?.role = .candidate(candidate)
  }

  var presence: Presence? {
    guard let process else { return nil }
    switch process.role {
    case .candidate(let candidate): return candidate.presence(now: world.now)
    case .check(let check): return check.presence
    case .member:
      var own = process.base
      let data = volume.data!
      (own.stage, own.id, own.seats, own.size) = (.member, data.id, data.seats, volume.record.size)
      own.cluster = ClusterKey(id: data.cluster.id, history: data.knowsHistory ? "h" : nil)
      (own.leads, own.hasMoved) = (
        data.cluster.leader === self && view != nil, own.seat(own.id)?.peerURLs != [address]
      )
      return own
    }
  }

  func reply(to asker: MemberID, at origin: String) -> Presence? {
    guard isRunning, let process, var own = presence else { return nil }
    process.survey.heard(from: [origin], now: world.now)
    process.survey.share(in: &own, now: world.now)
    own.removed = own.stage == .member && volume.data!.removed.contains(asker) ? asker : nil
    return own
  }

  func step() {
    if process == nil, world.now >= startsAt { start() }
    guard isRunning, let process else { return }
    let named =
      world.now < dnsFailsUntil ? [] : world.machines.map(\.address).filter { !hiddenAddresses.contains($0) }
    process.survey.resolved(named, failure: named.isEmpty ? "no such host" : nil, now: world.now)
    switch process.role {
    case .candidate(let candidate): step(candidate, process)
    case .check(let check): step(check, process)
    case .member: stepMember(process)
    }
    guard self.process === process else { return }
    process.survey.mention(volume.record.addresses, now: world.now)
    for address in process.survey.takeDue(now: world.now) {
      world.ask(address, from: self, as: volume.record.id)
    }
  }

  private func wait(_ text: String) {
    if exchange(&reason, with: text) != text { world.note("\(name) waits: \(text)") }
  }

  private func step(_ former: Candidate, _ process: Process) {
    var candidate = former
    candidate.veto = world.assumption == .backups && world.served != nil ? "there are backups" : nil
    let step = candidate.step(process.survey, now: world.now)
    (process.role, volume.record) = (.candidate(candidate), candidate.record)
    volume.hasSeenData =
      volume.hasSeenData || process.survey.others(now: world.now).contains { $0.presence.stage != .empty }
    if let pledge = volume.record.membership {
      world.pledges[pledge.cluster, default: []].insert(volume.record.id)
    }
    switch step {
    case .wait(let text), .standBy(let text): wait(text)
    // The process dies before it has created its WAL.
    case .start where !world.isHealed && world.chance(10): kill(for: world.span(upTo: 3))
    case .start: createData(volume.record.membership!)
    }
  }

  private func createData(_ membership: InitialMembership) {
    let cluster = world.clusters.first { $0.id == membership.cluster } ?? Cluster(world, membership)
    if cluster.usedIDs.isEmpty { cluster.register() }
    world.expect(
      cluster.usedIDs.insert(volume.record.id).inserted,
      "\(name) starts empty with the ID of an earlier data directory")
    let catchUp = membership.isNewCluster ? .zero : world.span(upTo: 8)
    volume.data = Volume.Data(
      cluster: cluster, id: volume.record.id, seats: membership.seats, catchesUpAt: world.now + catchUp)
    volume.hasSeenData = true
    world.note("\(name) starts as \(volume.record.id.hex)")
    execute()
  }

  private func step(_ former: StartCheck, _ process: Process) {
    var check = former
    let step = check.step(process.survey, now: world.now)
    process.role = .check(check)
    switch step {
    case .wait(let text): wait(text)
    case .start: execute()
    case .setAside(let text):
      world.note("\(name) sets its data aside: \(text)", counting: "copies set aside")
      volume.data!.cluster.checkSettingAside(self)
      (volume.data, volume.record) = (nil, volume.record.withoutData)
      start()
    }
  }

  private func stepMember(_ process: Process) {
    let view = MemberView(presence!, process.survey, now: world.now)
    process.role = .member(view)
    (volume.record.cluster, volume.record.size) = (view.own.cluster, view.latestSize(configured: world.size))
    volume.record.addresses = view.own.seats.flatMap(\.peerURLs)
    if let seat = view.own.seat(view.own.id), seat.hasServed {
      (volume.record.membership, volume.record.peerURLs) = (nil, seat.peerURLs)
    }
    if view.yieldsToTwin || view.isRemoved { start(wasRemoved: view.isRemoved) }
  }
}
