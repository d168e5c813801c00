import EtcdBase
import EtcdDiagnosis
import EtcdJoin

struct Volume {
  /// A member's view of its cluster, as of the last time that a leader reached it.
  struct Data {
    var cluster: Cluster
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

/// Carries out the decisions of `Join`, in place of `Lobby` and `JoinAgent`.
final class Machine {
  let world: World
  let space: Namespace
  let name: String
  var address: String
  var volume = Volume()
  var process: Process?
  var side = 0
  var dns: DNSFaults = DNSFaults()
  /// It has `--force-new-cluster`, and has not acted on it.
  var mayForce: Bool = false
  var runsGoEtcd: Bool = false
  var startsAt = Instant(nanoseconds: 0)
  var pausedUntil = Instant(nanoseconds: 0)
  private var reason = ""

  init(_ space: Namespace, name: String, address: String) {
    world = space.world
    self.space = space
    self.name = name
    self.address = address
  }

  var isRunning: Bool { process != nil && world.now >= pausedUntil }
  var view: MemberView? { if isRunning, case .member(let view)? = process?.role { view } else { nil } }
  var title: String { "\(space.name)/\(name)" }
  var state: String { "\(title) at \(address): \(view == nil ? reason : "member")" }

  func kill(for span: TimeSpan) {
    (process, startsAt) = (nil, world.now + span)
    world.note("\(title) is killed")
  }

  private func execute() -> Process {
    let base = Presence(name: name, peerURLs: [address], process: world.random.next())
    let new = Process(base, isURLList: world.naming.isList, now: world.now)
    if !world.naming.isList, world.chance(20) { new.firstLookupAt = world.now + world.span(upTo: 2) }
    (process, world.homes[base.process]) = (new, space)
    return new
  }

  private func becomeMember(_ routes: PeerRoutes) {
    let process = execute()
    process.routes = routes.withoutMembers
    if world.chance(30) { process.role = .opening(until: world.now + world.span(upTo: 5)) }
  }

  func start(wasRemoved: Bool = false, twin: String? = nil) {
    while !world.pool.claim(addressOf: self) { address = world.pool.unused() }
    let process = execute()
    if mayForce {
      var base = process.base
      base.lastIndex = UInt64(world.random.below(3))
      return process.role = .forced(ForceCheck(base, volume.record, now: world.now))
    }
    guard volume.data == nil else {
      return process.role = .check(
        StartCheck(process.base, volume.record, wasRemoved: wasRemoved, twin: twin, now: world.now))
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
    case .forced(let check): return check.presence
    case .opening: return nil
    case .member:
      var own = process.base
      let data = volume.data!
      (own.stage, own.id, own.seats, own.size) = (.member, data.id, data.seats, volume.record.size)
      own.cluster = ClusterKey(id: data.cluster.id, history: data.knowsHistory ? data.cluster.history : nil)
      own.superseded = volume.record.superseded
      (own.leads, own.hasMoved) = (
        data.cluster.leader === self && view != nil, own.seat(own.id)?.peerURLs != [address]
      )
      return own
    }
  }

  var roll: RollCall? {
    guard var own = presence else { return nil }
    // The model has no log, and a member without one is not recovered.
    own.lastIndex = max(1, own.endOfLog.index)
    return RollCall(own, process?.survey, now: world.now)
  }

  func reply(to asker: MemberID, at origin: [String]) -> Survey.Reply? {
    guard isRunning, let process else { return nil }
    guard var own = presence else { return .busy }
    process.survey.heard(from: origin, now: world.now)
    process.survey.share(in: &own, now: world.now)
    own.removed = own.stage == .member && volume.data!.removed.contains(asker) ? asker : nil
    return .present(own)
  }

  func step() {
    if process == nil, world.now >= startsAt { start() }
    guard isRunning, let process else { return }
    dropAmbiguousReplies(process)
    switch process.role {
    case .candidate(let candidate): step(candidate, process)
    case .check(let check): step(check, process)
    case .forced(let check): step(check, process)
    case .opening(let end) where world.now < end: return
    case .opening:
      process.role = .member(nil)
      stepMember(process)
    case .member: stepMember(process)
    }
    if self.process === process { poll(process) }
  }

  /// As `Surveyor.poll`.
  private func poll(_ process: Process) {
    process.survey.own = presence!
    if world.now >= process.firstLookupAt {
      let named = lookUp()
      process.named = named
      process.survey.resolved(named, failure: named.isEmpty ? "no such host" : nil, now: world.now)
      dropAmbiguousReplies(process)
    }
    process.survey.mention(volume.record.addresses, now: world.now)
    for url in process.survey.takeDue(now: world.now) {
      process.askedAt[url] = world.now
      world.ask(url, from: self, process)
    }
  }

  private func wait(_ text: String) {
    if exchange(&reason, with: text) != text { world.note("\(title) waits: \(text)") }
  }

  private func step(_ former: Candidate, _ process: Process) {
    var candidate = former
    candidate.veto = world.assumption == .backups && space.served != nil ? "there are backups" : nil
    let step = candidate.step(process.survey, now: world.now)
    let members = Candidate.membersUnderName(process.survey, now: world.now)
    expectOwn(members, "would join")
    checkIsolation(of: candidate.record)
    space.candidateIDs.insert(candidate.record.id)
    (process.role, volume.record) = (.candidate(candidate), candidate.record)
    volume.hasSeenData =
      volume.hasSeenData || !members.isEmpty
    _ = world.pool.claim(addressOf: self)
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
    let histories = space.clusters.filter { $0.id == membership.cluster }
    let cluster =
      histories.first { $0.history == presence?.cluster?.history } ?? histories.first
      ?? Cluster(space, id: membership.cluster, seats: membership.seats)
    if cluster.usedIDs.isEmpty { cluster.register() }
    world.expect(
      cluster.usedIDs.insert(volume.record.id).inserted,
      "\(title) starts empty with the ID of an earlier data directory")
    let catchUp = membership.isNewCluster ? .zero : world.span(upTo: 8)
    volume.data = Volume.Data(
      cluster: cluster, id: volume.record.id, seats: membership.seats, catchesUpAt: world.now + catchUp)
    volume.hasSeenData = true
    world.note("\(title) starts as \(volume.record.id.hex)")
    becomeMember(PeerRoutes())
  }

  private func step(_ former: StartCheck, _ process: Process) {
    var check = former
    let step = check.step(process.survey, now: world.now)
    process.role = .check(check)
    checkIsolation(of: check, before: former, process)
    switch step {
    case .wait(let text): wait(text)
    case .start: becomeMember(check.routes)
    case .setAside(let text), .follow(_, let text):
      world.note("\(title) sets its data aside: \(text)", counting: "copies set aside")
      volume.data!.cluster.checkSettingAside(self)
      setDataAside()
    }
  }

  func setDataAside() {
    (volume.data, volume.record) = (nil, volume.record.withoutData)
    start()
  }

  private func step(_ former: ForceCheck, _ process: Process) {
    var check = former
    let step = check.step(process.survey, now: world.now)
    process.role = .forced(check)
    switch step {
    case .wait(let text): return wait(text)
    case .force:
      world.note("\(title) forces a cluster", counting: "forced clusters")
      return formOwnCluster(check.routes)
    case .ignore: break
    case .yield(let other): volume.record.yieldedTo = other
    }
    mayForce = false
    process.role = .check(StartCheck(process.base, volume.record, wasRemoved: false, now: world.now))
  }

  func formOwnCluster(_ routes: PeerRoutes) {
    let data = volume.data!
    let cluster = data.cluster.branch(from: data)
    volume.data = Volume.Data(
      cluster: cluster, id: data.id, seats: cluster.seats, removed: cluster.removed, knowsHistory: true,
      catchesUpAt: world.now)
    mayForce = false
    becomeMember(routes)
  }

  func currentView() -> MemberView {
    dropAmbiguousReplies(process!)
    return MemberView(presence!, process!.survey, routes: process!.routes, now: world.now)
  }

  private func stepMember(_ process: Process) {
    let view = currentView()
    (process.role, process.routes) = (.member(view), view.routes)
    checkIsolation(of: view)
    volume.record.learn(from: view)
    volume.record.size = view.latestSize(configured: world.size)
    volume.record.addresses = view.own.seats.flatMap(\.peerURLs)
    if let seat = view.own.seat(view.own.id), seat.hasServed {
      (volume.record.membership, volume.record.peerURLs) = (nil, seat.peerURLs)
    }
    let twin = view.prevailingTwin?.title
    if twin != nil || view.isSuperseded || view.isRemoved { start(wasRemoved: view.isRemoved, twin: twin) }
  }
}
