import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdJoin
import EtcdMonitoring
import EtcdPeers
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStartPlan
import EtcdStateMachine
import EtcdTelemetry
import EtcdTransport

/// The part of a running member that takes part in `--join`. It follows the addresses of its peers, stores the cluster size, and runs the
/// autopilot while the member leads.
package final class JoinAgent {
  /// Set when the member must stop and return to the lobby.
  package private(set) var departure: Handover?
  let member: MemberContext
  let surveyor: Surveyor
  let keeper: RecordKeeper
  let setAside: SetAsideCopies
  private let replica: Replica
  private let peers: PeerNetwork
  private let pilot: AutopilotDriver
  private let recorder: EventRecorder?
  let clients: HTTPServer
  private let memberStatus: () -> MemberStatus
  private let log: Log
  /// As the lobby has found them.
  private let firstRoutes: PeerRoutes
  private var timers: [Timer] = []
  private var outage: Outage = Outage()
  private(set) var lostQuorum: Finding?
  private var waiting: WaitLog = WaitLog()
  /// As of the last tick.
  private(set) var view: MemberView?
  /// Resizes that wait for a majority to store them.
  var resizes: [(size: ClusterSize, deadline: Instant, request: PageRequest)] = []

  /// Nil without `--join`.
  package init?(
    _ member: MemberContext, _ replica: Replica, _ peers: PeerNetwork, _ observer: any ClusterObserver,
    clients: HTTPServer, _ journal: Journal,
    _ recorder: EventRecorder?, routes: PeerRoutes, status: @escaping () -> MemberStatus,
    propose: @escaping AutopilotDriver.Proposal
  ) throws {
    guard let target = member.settings.join.target else { return nil }
    self.member = member
    self.replica = replica
    self.peers = peers
    self.clients = clients
    self.recorder = recorder
    memberStatus = status
    firstRoutes = routes.withoutMembers
    log = member.log.named("join")
    surveyor = try Surveyor(member.settings, target, peers.transport.dialer, hasData: true)
    keeper = RecordKeeper(member, journal)
    setAside = SetAsideCopies(member.settings.directory, journal)
    pilot = AutopilotDriver(member, replica, observer, propose: propose) { [log] text in
      log(.notice, text)
      recorder?.decided(text)
    }
    useRoutes()
    timers = [
      Timer(member.loop, every: Limits.Join.busyInterval) { [unowned self] in tick() },
      Timer(member.loop, every: Limits.Join.idleInterval) { [setAside] in
        setAside.refresh(beside: replica.history.record.history)
      },
    ]
  }

  package func stop() {
    timers = []
    surveyor.stop()
    // The lobby needs the identity, even if the member has run for less than a tick.
    keeper.record.cluster = presence.cluster
    keeper.record.security = security
    keeper.record.note(membershipOf: presence)
    keeper.save(isLast: true)
  }

  package var peerHosts: any PeerHosts { surveyor }

  package var peerPages: [String: Route] {
    [
      BootstrapGate.path: bootstrapState,
      Surveyor.path: surveyor.route { [unowned self] asker in
        var own = presence
        own.removed = member.stateMachine.membership.isRemoved(asker) ? asker : nil
        own.lineage = replica.history.record.lineage.text
        own.plan = own.leads ? view.map(leaderPlan) ?? [] : []
        return own
      },
    ]
  }

  private func leaderPlan(_ view: MemberView) -> [Finding] {
    guard keeper.needsRestoreCheck else { return pilot.plan(view) }
    let reason =
      "\(view.own.name) has not saved the identity of its restored data in \(member.settings.directory.member) yet"
    return [Finding(join: .paused(reason: reason))]
  }

  /// The leader's plan, as far as this member knows it.
  var plan: [Finding] {
    guard let view else { return [] }
    if let problem = view.rivalry ?? lostQuorum { return [problem] }
    if view.own.leads { return waitingFormerMembers(view) + leaderPlan(view) }
    if let leader = view.leader { return leader.plan }
    guard let seat = view.own.seat(MemberID(replica.node.lead)) else {
      return [Finding(join: .paused(reason: "there is no leader"))]
    }
    guard view.foreigners[seat.id] != nil else { return [Finding(join: .unknownPlan(leader: seat.title))] }
    return [
      Finding(join: .paused(reason: "the leader \(seat.title) does not run with the same --join settings"))
    ]
  }

  /// A member of a replaced history is no candidate until it has set its data aside, which can fail.
  private func waitingFormerMembers(_ view: MemberView) -> [Finding] {
    guard !view.own.superseded.isEmpty else { return [] }
    return RollCall(view.own, surveyor.survey, now: member.loop.clock).waiting(behind: view.own).compactMap {
      other in
      other.activity.map { Finding(join: .formerMemberWaits(other.name, reason: $0)) }
    }
  }

  /// Why the cluster has no leader, and what to do, once it has lost its quorum.
  package var outageText: String? { lostQuorum?.line }

  var presence: Presence {
    var own = surveyor.base
    own.describe(member, memberStatus())
    (own.size, own.leads, own.superseded) = (keeper.stored.size, pilot.hasQuorum, keeper.record.superseded)
    own.canPledge = own.cluster?.history != nil
    own.ticket = keeper.record.ticket
    own.known = keeper.record.known
    own.dropped = keeper.record.dropped
    own.receipt = keeper.record.receipt
    own.security = security
    for (place, seat) in own.seats.enumerated() {
      own.seats[place].isUnmanaged = seat.isLearner && keeper.record.unmanaged.contains(seat.id)
      own.seats[place].holder =
        own.leads && pilot.vitals(of: seat.id).isCaughtUp ? view?.holders[seat.id]?.process : nil
    }
    return own
  }

  private var security: ClientSecurity? {
    guard member.settings.securesClientsWithSecret else { return nil }
    let auth: AuthStore = member.stateMachine.auth
    let applied = ClientSecurity(isAuthEnabled: auth.isEnabled, requiresTLS: auth.requiresClientTLS)
    // Before the member serves, its store may lag.
    return clients.isServing ? applied : ClientSecurity(strictestOf: [applied, keeper.record.security])
  }

  private func tick() {
    let now = member.loop.clock
    let view = MemberView(presence, surveyor.survey, routes: routes, now: now) {
      LogLineage(text: $0.lineage)?.contradicts(replica.history.record.lineage) == true
    }
    let haveRoutesChanged = view.routes != routes
    self.view = view
    surveyor.poll(as: view.own, known: keeper.record.addresses + view.own.seats.flatMap(\.peerURLs))
    if haveRoutesChanged {
      useRoutes()
      peers.linkPeers()
    }
    if let takeover = surveyor.survey.takeover(naming: view.own, now: now) {
      log(
        .warning,
        "an operator is restoring or recovering the cluster on \(takeover.coordinator.name), so this member stops"
      )
      departure = .pledged(takeover)
    } else if let twin = view.prevailingTwin {
      log(.error, "another process runs on a clone of this member's volume, so this one stops")
      departure = .cloned(twin.title)
    } else if view.isSuperseded {
      log(.warning, "an operator has restored or recovered the cluster on another member, so this one stops")
      departure = .recheck
    } else if view.isRemoved {
      departure = .removed
    }
    remember(view)
    settleResizes(view, now: now)
    // After a crash, a `RestoreCheck` would take this member's own learners for another cluster.
    if !keeper.needsRestoreCheck { pilot.step(view, now: now) }
    lostQuorum = outage.step([view.own] + view.peers, for: view.own, now: now).map { view.rivalry ?? $0 }
    if let problem = plan.first(where: { $0.severity != .note }) {
      waiting.note(problem.sentence, now: now, .warning, log)
    } else {
      waiting = WaitLog()
    }
  }

  private var routes: PeerRoutes { view?.routes ?? firstRoutes }

  private func useRoutes() { peers.setRoutes { [routes] in routes.urls(of: $0.id, recorded: $0.peerURLs) } }

  private func remember(_ view: MemberView) {
    keeper.record.learn(from: view)
    keeper.record.security = view.own.security
    let edition = keeper.record.size?.edition
    keeper.record.size = [keeper.record.size, view.latestSize(configured: member.settings.join.clusterSize)]
      .compactMap(\.self).max()
    if let edition, edition != keeper.record.size?.edition { keeper.record.dropped = [] }
    // Before the member serves, its membership may be one of the past.
    if clients.isServing {
      for text in exchange(&keeper.record.events, with: []) { recorder?.decided(text) }
      keeper.record.membership = nil
      keeper.record.unmanaged = view.unmanagedLearners { peers.transport.activeSince($0) != nil }
      keeper.record.addresses = view.own.seats.flatMap(\.peerURLs).sorted()
      keeper.record.peerURLs = view.own.seat(replica.id)?.peerURLs ?? []
    }
    keeper.save()
  }
}
