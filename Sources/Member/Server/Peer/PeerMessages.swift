import Base
import Config
import Event
import Raft
import Replica
import StateMachine
import Storage
import Wire

/// Passes messages between the replica and the links to the other members.
final class PeerMessages: PeerTransportOwner {
  let driver: ReplicaDriver
  let network: PeerNetwork
  let metrics: Metrics
  private let settings: Settings
  let loop: EventLoop
  let log: Log
  /// Ends the member.
  private let end: (MemberExit) -> Void
  /// The next warning about missing log entries is not logged before this time.
  private var nextCutLogNote = Instant(nanoseconds: 0)
  private var didAdvanceTicks = false
  private var entryGuard: EntryGuard

  init(
    _ driver: ReplicaDriver, _ network: PeerNetwork, metrics: Metrics, settings: Settings, loop: EventLoop,
    log: Log, end: @escaping (MemberExit) -> Void
  ) {
    self.driver = driver
    self.network = network
    self.metrics = metrics
    self.settings = settings
    self.loop = loop
    self.log = log
    self.end = end
    entryGuard = EntryGuard(network.releases, driver.replica, log: log)
  }

  var replica: Replica { driver.replica }
  var transport: PeerTransport { network.transport }
  private var membership: ClusterMembership { replica.stateMachine.membership }

  // MARK: Received

  /// Handles a message from a stream. Its sender is certain: this member opened the stream, to that member's address.
  func peerReceived(_ message: RaftMessage, from peer: MemberID) {
    // Snapshots come with a store, see `SnapshotReceiver`.
    if message.type != .snap { receive(message, from: peer, isStreamed: true) }
  }

  func receive(_ message: RaftMessage, from peer: MemberID, isStreamed: Bool = false) {
    guard !replica.isStopped else { return }
    if membership.isRemoved(MemberID(message.from)) { return }
    var message: RaftMessage = message
    if message.type == .prop {
      entryGuard.filter(proposal: &message, now: loop.now)
      if message.entries.isEmpty { return }
    }
    do throws(RaftError) { try replica.receive(message, now: loop.now) } catch {
      if error == .logCutShort {
        let isFromLeader = isStreamed && MemberID(message.from) == peer && membership[peer] != nil
        return logIsCutShort(error, isSure: isFromLeader)
      }
      // No error: for example a late reply of a removed member, or a proposal without a leader. The sender tries again or times
      // out.
      log(.debug, "a message of \(peer.hex) was refused: \(error)")
      return
    }
    if settings.enableV2 {
      network.appendStats.received(message, wall: loop.wallNanoseconds, clock: loop.clock)
    }
  }

  /// The log lacks entries that this member has acknowledged, so it must not vote again. It stops, but only if the sender is
  /// certain. Anyone else can claim this ten times a second, so then it logs one line a minute.
  private func logIsCutShort(_ error: RaftError, isSure: Bool) {
    guard isSure || loop.now >= nextCutLogNote else { return }
    nextCutLogNote = loop.now + .seconds(60)
    let others = membership.members.filter { $0.id != replica.id }.flatMap(\.clientURLs)
    let advice = Bootstrap.repairAdvice(name: settings.name, isAlone: false, clientURLs: others)
    log(isSure ? .critical : .warning, "\(error). \(advice)")
    if isSure { end(.failure) }
  }

  func peerUnreachable(_ peer: MemberID) {
    network.appendStats.lost(to: peer)
    replica.reportUnreachable(peer)
  }

  /// Shortens the first election timeout of a member that just started, since the cluster is up.
  /// As etcd 3.4: etcdserver/server.go, adjustTicks.
  func peerBecameActive(_ peer: MemberID) {
    guard settings.advancesInitialElectionTicks, !didAdvanceTicks, replica.node.lead == 0,
      replica.node.role == .follower,
      transport.activeCount + 1 > replica.confState.voters.count / 2 + 1 || replica.confState.voters.count == 2
    else { return }
    didAdvanceTicks = true
    let ticks = settings.electionTicks - 2
    guard ticks > 0 else { return }
    log(
      .info,
      "\(replica.id.hex) initialized peer connection; fast-forwarding \(ticks) ticks (election ticks "
        + "\(settings.electionTicks)) with \(transport.activeCount) active peer(s)")
    replica.fastForward(ticks: ticks)
  }

  func peerTold(_ release: MemberRelease, _ peer: MemberID) {
    guard network.releases.note(release, of: peer) else { return }
    do throws(DiskError) {
      try ReleasesFile(DataDirectory(settings.dataDirectory)).write(network.releases.told)
    } catch { log(.warning, "cannot note the release of member \(peer.hex): \(error)") }
  }

  /// Ends snapshots to this peer at once. Their connections are most likely broken too, and their time limits may be long.
  func peerBecameInactive(_ peer: MemberID) {
    for sender in network.snapshotSenders where sender.message.to == peer.rawValue {
      sender.fail("the link was lost")
    }
  }

  func peerIsGone(_ peer: MemberID) {
    if replica.node.lead == peer.rawValue { replica.leaderIsGone() }
  }

  func peerSaysRemoved(_ peer: MemberID) {
    guard !replica.isStopped else { return }
    // Later: the link is still handling its reply, and stopping the member would remove the link.
    loop.post { [end] in end(.removed) }
  }

  // MARK: Sent

  /// Sends Raft's messages. A snapshot message gets the newest state.
  func send(_ messages: [RaftMessage]) {
    for message in messages where entryGuard.admits(message, now: loop.now) {
      if message.type == .heartbeat { noteHeartbeat(to: message.to) }
      if settings.enableV2 { network.appendStats.sent(message, clock: loop.clock) }
      if message.type == .snap { sendSnapshot(message) } else { transport.send(message) }
    }
  }

  private func noteHeartbeat(to member: UInt64) {
    guard let late = network.heartbeats.sent(to: member, at: loop.clock) else { return }
    metrics.heartbeatSendFailures += 1
    log(
      .warning,
      "failed to send out heartbeat on time (exceeded the \(GoDuration.text(settings.heartbeatInterval)) timeout for "
        + "\(GoDuration.text(late)), to \(MemberID(member).hex))")
    log(.warning, "server is likely overloaded")
  }

  // MARK: Links

  /// Opens links to all other members, and closes those to removed ones.
  func linkPeers() {
    transport.set(membership.members.filter { $0.id != replica.id }.map { ($0.id, $0.peerEndpoints) })
  }

  /// Follows an applied change of another member.
  func changed(_ id: MemberID, _ record: MemberRecord?) {
    if let record { transport.add(id, urls: record.peerEndpoints) } else { transport.remove(id) }
  }
}
