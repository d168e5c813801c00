import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdTLS
import EtcdTransfer
import EtcdTransport
import EtcdWire

/// The traffic with the other members: sends Raft's messages, and keeps a link to each member.
package final class PeerNetwork {
  package let input: PeerInput
  package let transport: PeerTransport
  package let leader: LeaderCalls
  /// Gets the progress of incoming snapshots.
  package let phases: PhaseTracker
  let member: MemberContext
  private var heartbeats: HeartbeatMonitor
  /// With `--join`: the peer URLs to use in place of the recorded ones, which cannot change without links.
  private var route: (MemberRecord) -> [String]? = { _ in nil }
  private var outage: QuorumOutage
  /// Set by the handler of the peer port.
  var pushReceiver: PushReceiver?
  /// Only one state at a time is sent to a member that repairs itself.
  var stateSender: StateSender?

  /// Opens no link yet: `linkPeers` does.
  package init(
    _ member: MemberContext, _ replica: Replica, tls: TLSContext?, gate: PeerGate? = nil,
    phases: PhaseTracker = PhaseTracker()
  ) {
    let settings: Settings = member.settings
    let dialer: PeerCall.Dialer = PeerCall.Dialer(
      loop: member.loop, resolver: Resolver(member.loop), tls: tls, gate: gate,
      dialTimeout: settings.peerDialTimeout,
      source: settings.peerSource.flatMap { SocketAddress(literal: $0, port: 0) })
    self.member = member
    self.phases = phases
    input = PeerInput(member, replica)
    transport = PeerTransport(
      PeerIdentity(
        id: replica.id, clusterID: member.status.clusterID, urls: settings.advertisePeerURLs,
        role: settings.role),
      dialer, input,
      tlsFiles: TLSFileWatch(tls?.settings, and: [settings.peerTLS.certificateFile, settings.peerTLS.keyFile]),
      readTimeout: settings.peerReadTimeout, log: member.log.named("rafthttp"))
    leader = LeaderCalls(member, transport)
    heartbeats = HeartbeatMonitor(interval: settings.heartbeatInterval)
    outage = QuorumOutage(electionTimeout: replica.options.electionTimeout)
    replica.isLinked = { [unowned transport] in transport.hasStream($0) }
    replica.timings.roundTrip = { [unowned transport] in transport.roundTrip(to: $0) }
  }

  var replica: Replica { input.replica }
  var loop: EventLoop { member.loop }
  var log: Log { member.log }

  package func leaderChanged() {
    heartbeats.reset()
    transport.expectNewStatuses()
    leader.abandon()
  }

  package func stop() {
    leader.abandon()
    pushReceiver?.stop()
    stateSender.take()?.cancel()
    transport.stop()
  }

  // MARK: Messages

  /// Sends Raft's messages. A snapshot message gets the newest state.
  package func send(_ messages: [RaftMessage]) {
    for message in messages where input.entryGuard.admits(message, now: loop.now) {
      if message.type == .heartbeat { noteHeartbeat(to: message.to) }
      if member.settings.enableV2 { input.appendStats.sent(message, clock: loop.clock) }
      if message.type == .snap { sendSnapshot(message) } else { transport.send(message) }
    }
  }

  private func noteHeartbeat(to peer: UInt64) {
    guard let late = heartbeats.sent(to: peer, at: loop.clock) else { return }
    member.metrics.heartbeatSendFailures += 1
    log(
      .warning,
      "failed to send out heartbeat on time (exceeded the \(GoDuration.text(member.settings.heartbeatInterval)) timeout for "
        + "\(GoDuration.text(late)), to \(MemberID(peer).hex))")
    log(.warning, "server is likely overloaded")
    log(
      matched: ZapLine(
        .warning,
        "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
        LogField("to", MemberID(peer).hex), LogField("heartbeat-interval", member.settings.heartbeatInterval),
        LogField("expected-duration", member.settings.heartbeatInterval * 2),
        LogField("exceeded-duration", late)))
  }

  // MARK: Links

  /// Opens links to all other members, and closes those to removed ones.
  package func linkPeers() {
    transport.set(
      member.stateMachine.membership.members.filter { $0.id != replica.id }.map { ($0.id, endpoints(of: $0)) })
  }

  /// It takes effect with the next `linkPeers`.
  package func setRoutes(_ route: @escaping (MemberRecord) -> [String]?) { self.route = route }

  private func endpoints(of record: MemberRecord) -> [EndpointURL] {
    let urls = MemberRecord(id: record.id, peerURLs: route(record) ?? record.peerURLs).peerEndpoints
    // A restart reads no SRV records. Most peers were their targets, but one that was added later may have a relative name.
    if !member.settings.discovery.domain.isEmpty {
      for url in urls { Resolver.restrictSearchList(for: url.host, to: .asFallback) }
    }
    return urls
  }

  /// Whether a request in a member's name comes from another process than the one that this member is linked to. Two processes on clones
  /// of a volume could otherwise vote or acknowledge in turn.
  func isFromClone(_ id: MemberID, peerURLs: String?) -> Bool {
    // A removed member must get the reply that says so.
    if member.stateMachine.membership.isRemoved(id) { return false }
    return route(member.stateMachine.membership[id] ?? MemberRecord(id: id, peerURLs: [])).map {
      $0 != (peerURLs ?? "").split(separator: ",").map(String.init).sorted()
    } ?? false
  }

  /// Follows an applied change of another member.
  package func changed(_ id: MemberID, _ record: MemberRecord?) {
    if let record { transport.add(id, urls: endpoints(of: record)) } else { transport.remove(id) }
  }

  /// Logs that the cluster has no quorum, and who is missing. Call about once a second.
  package func checkQuorum(now: Instant) {
    let notice = outage.step(hasLeader: replica.node.lead != 0, now: now) {
      replica.confState.voters.map { voter(MemberID($0)) }.sorted { $0.name < $1.name }
    }
    if let notice { log(notice.level, notice.text) }
  }

  private func voter(_ id: MemberID) -> QuorumOutage.Voter {
    let name = replica.stateMachine.membership[id]?.shownName ?? id.hex
    return .init(name: name, link: id == replica.id ? .connected : transport.link(to: id))
  }
}

extension MemberRecord {
  /// The peer URLs that can be read.
  package var peerEndpoints: [EndpointURL] { peerURLs.compactMap { try? EndpointURL(parsing: $0) } }
}
