import EtcdBase
import EtcdConfig
import EtcdDisk
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Gives the replica what comes from the other members: their messages, and the events of the links to them.
package final class PeerInput {
  /// Why this member must end.
  package enum Verdict {
    /// Another member says that this one was removed from the cluster.
    case removed
    /// Its log lacks entries that it has acknowledged. `advice` is for one that cannot repair itself.
    case lostData(Damage, advice: String)
    /// This is logged already.
    case secondWitness
  }

  /// The member looks at it after each turn: a link that reports it is still handling its reply.
  package private(set) var verdict: Verdict?
  package let appendStats: AppendStats
  let replica: Replica
  let entryGuard: EntryGuard
  private let releases: ClusterReleases
  private let settings: Settings
  private let loop: EventLoop
  private let log: Log
  /// The next warning about missing log entries is not logged before this time.
  private var nextCutLogNote: Instant = Instant(nanoseconds: 0)
  private var didAdvanceTicks: Bool = false

  init(_ member: MemberContext, _ replica: Replica) {
    self.replica = replica
    releases = replica.releases
    settings = member.settings
    loop = member.loop
    log = member.log
    appendStats = AppendStats(wall: loop.wallNanoseconds, clock: loop.clock)
    entryGuard = EntryGuard(releases, replica, log: log)
  }

  private var membership: ClusterMembership { replica.stateMachine.membership }

  // MARK: Messages

  /// Handles a message from a stream. Its sender is certain: this member opened the stream, to that member's address.
  func peerReceived(_ message: RaftMessage, from peer: MemberID) {
    // Snapshots come with a store, see `PushReceiver`.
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
      appendStats.received(message, wall: loop.wallNanoseconds, clock: loop.clock)
    }
  }

  /// The log lacks entries that this member has acknowledged, so it must not vote again. It stops, but only if the sender is
  /// certain. Anyone else can claim this ten times a second, so then it logs one line a minute.
  private func logIsCutShort(_ error: RaftError, isSure: Bool) {
    guard isSure || loop.now >= nextCutLogNote else { return }
    nextCutLogNote = loop.now + .seconds(60)
    // No advice yet: the leader's stream soon says the same, and then the member mostly repairs itself.
    guard isSure else { return log(.warning, "\(error)") }
    let others = membership.members.filter { $0.id != replica.id }.flatMap(\.clientURLs)
    let advice = repairAdvice(settings, isAlone: false, clientURLs: others)
    replica.stop(.stopped)
    verdict = .lostData(Damage("\(error)", isLogLost: true), advice: advice)
  }

  // MARK: Links

  /// A message to this peer was lost.
  func peerUnreachable(_ peer: MemberID) {
    appendStats.lost(to: peer)
    replica.reportUnreachable(peer)
  }

  /// Shortens the first election timeout of a member that just started, since the cluster is up.
  /// As etcd 3.4: etcdserver/server.go, adjustTicks.
  func peerBecameActive(activeCount: Int) {
    guard settings.advancesInitialElectionTicks, !didAdvanceTicks, replica.node.lead == 0,
      replica.node.role == .follower,
      activeCount + 1 > replica.confState.voters.count / 2 + 1 || replica.confState.voters.count == 2
    else { return }
    didAdvanceTicks = true
    let ticks = settings.electionTicks - 2
    guard ticks > 0 else { return }
    log(
      .info,
      "\(replica.id.hex) initialized peer connection; fast-forwarding \(ticks) ticks (election ticks "
        + "\(settings.electionTicks)) with \(activeCount) active peer(s)")
    replica.fastForward(ticks: ticks)
  }

  /// A member named its release, as it does with each stream and each posted message.
  func peerTold(_ release: MemberRelease, _ peer: MemberID) {
    if release.role == .witness { endAsSecondWitness(beside: peer) }
    guard replica.note(release, of: peer) else { return }
    do throws(DiskError) {
      try ReleasesFile(settings.directory).write(releases.told)
    } catch { log(.warning, "cannot note the release of member \(peer.hex): \(error)") }
  }

  /// Two witnesses were started at once. The one that was added as a witness stays, or else the one with the lower ID.
  private func endAsSecondWitness(beside other: MemberID) {
    guard replica.isWitness, verdict == nil, membership[replica.id]?.isWitness != true,
      membership[other]?.isWitness == true || other < replica.id
    else { return }
    let name: String = membership[other]?.shownName ?? other.hex
    log(.critical, secondWitnessRefusal(beside: name) + ": remove this member")
    verdict = .secondWitness
  }

  /// Its process has ended: no link is left, and all its addresses refuse connections. Repeated while that lasts.
  func peerIsGone(_ peer: MemberID) { replica.reportGone(peer) }

  func peerSaysRemoved() {
    if !replica.isStopped { verdict = .removed }
  }
}
