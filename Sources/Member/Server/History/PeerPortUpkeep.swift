import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdJoinHost
import EtcdJoinSecret
import EtcdPeers
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStartPlan
import EtcdStateMachine
import EtcdWire

/// Keeps the peer port as its record says, and logs new records: when every member has proved the join secret, or for an operator.
final class PeerPortUpkeep {
  private typealias Refusal = PeerPortCommand.Refusal

  /// What the port does now. It follows the record within a tick. Nil only during `init`.
  private(set) var state: PeerPortState?
  /// Only on a leader, and not while the port is held open.
  private(set) var unproven: [UnprovenMember]?
  private let replica: Replica
  private let transport: PeerTransport
  private let credentials: JoinCredentials
  private unowned let proposer: any Proposer
  private let loop: EventLoop
  private let log: Log
  /// Nil while a round of requests, or the proposal that follows it, is under way.
  private var nextRound: Instant?

  init(_ member: MemberContext, _ replica: Replica, _ transport: PeerTransport, _ credentials: JoinCredentials)
  {
    self.replica = replica
    self.transport = transport
    self.credentials = credentials
    proposer = member.proposer
    loop = member.loop
    log = member.log
    nextRound = member.loop.now
    // The log may have a newer record than the history file.
    followRecord()
  }

  private var record: PeerPortRecord { replica.history.record.peerPort }
  private var membership: ClusterMembership { replica.stateMachine.membership }
  private var others: [MemberRecord] { membership.members.filter { $0.id != replica.id } }

  /// Call it with every tick.
  func tick(now: Instant) {
    followRecord()
    guard let due = nextRound, now >= due else { return }
    nextRound = nil
    let finish = { [unowned self] in nextRound = loop.now + Limits.History.proofInterval }
    if replica.isLeader, state != .heldOpen { return lead(then: finish) }
    unproven = nil
    // An open member dials without the secret, so the statements on its links cannot change its record.
    let ahead = others.filter {
      replica.history.statement(of: $0.id)?.record.peerPort.supersedes(record) == true
    }
    transport.histories.askForProofs(of: ahead) { _ in finish() }
  }

  private func followRecord() {
    guard state != record.state else { return }
    state = record.state
    transport.setPeerPort(isClosed: record.isClosed)
    switch record.state {
    case .closed: log(.info, "the peer port is closed to callers without the join secret")
    case .open: log(.warning, "the peer port is open to anybody until every member has the join secret")
    case .heldOpen: log(.warning, "the peer port is open to anybody until `etcdctl cluster peer-port close`")
    }
  }

  // MARK: The leader's round

  private func lead(then finish: @escaping () -> Void) {
    guard replica.hasAppliedCurrentTerm, !replica.history.isPending else { return finish() }
    if record.isLogged {
      // For the doctor. A link of a closed member is a proof, and it reports unreachable members anyway.
      return transport.histories.askForProofs(of: others.filter { transport.activeSince($0.id) == nil }) {
        [unowned self] in
        unproven = $0.filter { $0.reason != .unreachable }
        finish()
      }
    }
    let entry = replica.history.peerPortEntry(isClosed: true, term: replica.node.term)
    let known = record.isClosed ? [] : membersWithoutGate
    transport.histories.askForProofs(of: others.filter { other in !known.contains { $0.id == other.id } }) {
      [unowned self] missing in
      unproven = (known + missing).sorted { $0.id < $1.id }
      // A reply may have shown that the port is held open.
      guard known.isEmpty, missing.isEmpty, !record.isLogged else { return finish() }
      propose(entry) { _ in finish() }
    }
  }

  /// By their last statuses. A member of 0.6.0 or Go etcd would log each attempt to use TLS with it.
  private var membersWithoutGate: [UnprovenMember] {
    others.filter { transport.lastStatus(of: $0.id)?.peerPort == nil }.map {
      UnprovenMember($0.id, transport.activeSince($0.id) == nil ? .unreachable : .noSecret)
    }
  }

  // MARK: Commands

  /// Closes the peer ports of the cluster, or holds them open.
  func change(isClosed: Bool, _ done: @escaping PeerPortCommand.Done) {
    // The entry must name the current record and members.
    proposer.awaitReadIndex { [unowned self] failure in
      if let failure { return done(.failure(Refusal(status: 503, failure.message))) }
      if isClosed, record.isClosed, record.isLogged { return done(.success(.closed)) }
      let asked = membership.ids.sorted()
      transport.histories.askForProofs(of: isClosed ? others : []) { [unowned self] missing in
        guard missing.isEmpty else {
          let reasons = missing.map { "\(membership[$0.id]?.shownName ?? $0.id.hex) \($0.reason.text)" }
          let text = "not every member has proved the join secret: " + reasons.joined(separator: "; ")
          return done(.failure(Refusal(status: 409, text)))
        }
        var entry = replica.history.peerPortEntry(isClosed: isClosed, term: replica.node.term)
        entry.members = asked
        propose(entry, done)
      }
    }
  }

  private func propose(_ entry: PeerPortEntry, _ done: @escaping PeerPortCommand.Done) {
    let changed = Refusal(
      status: 503, "the leader, the members or the state changed meanwhile. Run the command again")
    guard entry.members == membership.ids.sorted() else { return done(.failure(changed)) }
    let former = record
    let caller = ProposalCallback { [unowned self] result in
      followRecord()
      if record != former, record.isLogged, record.isClosed == entry.isClosed {
        return done(.success(record.state))
      }
      guard case .failed(let failure) = result else { return done(.failure(changed)) }
      done(.failure(Refusal(status: 503, failure.message)))
    }
    do throws(RPCStatus) {
      try replica.propose(entry, sign: { credentials.signatures(of: $0) }, by: caller, now: loop.now)
    } catch { caller.failed(error) }
  }
}
