import EtcdBase
import EtcdDiagnosis
import EtcdEvent
import EtcdHTTP
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdTransport

/// Exchanges `CopyStatement`s with the peers, and refuses links to those of another history.
///
/// Every link begins with both statements, so no Raft message precedes the comparison. When a statement changes later, its member asks
/// each peer for `/history` and includes its own, and a peer that sees a new edition asks back. Only replies reach the `HistoryKeeper`:
/// anybody can send a request in a peer's name, and must not be able to stop a member that way.
package final class HistoryExchange {
  /// In a reply at `/history` to a caller that has proved the join secret. With a trusted second secret, trust can be one-sided.
  static let provenField: String = "x-etcd-caller-proven"

  private unowned let transport: PeerTransport
  private let replica: Replica
  /// The edition of this member's statement that each peer was told last.
  private var told: [MemberID: UInt64] = [:]
  /// Since when a peer without statements has been asked whether this member has taken part before.
  private var silent: [MemberID: Instant] = [:]
  /// When to ask a peer for its revisions again.
  private var revisionsDue: [MemberID: Instant] = [:]
  private var underWay: Set<MemberID> = []

  init(_ transport: PeerTransport, _ replica: Replica) {
    self.transport = transport
    self.replica = replica
  }

  private var keeper: HistoryKeeper { replica.history }

  func adding(to headers: HeaderList) -> HeaderList {
    var headers = headers
    headers.add(CopyStatement.header, replica.statement.text)
    return headers
  }

  /// The statement in the headers of a request or reply, if that is from `peer`.
  private func statement(in headers: HeaderList, of peer: MemberID) -> CopyStatement? {
    CopyStatement(text: headers[CopyStatement.header]).flatMap { isOf(peer, $0) ? $0 : nil }
  }

  private func isOf(_ peer: MemberID, _ statement: CopyStatement) -> Bool {
    statement.member == peer && statement.cluster == transport.identity.clusterID
  }

  /// Whether a peer's request for a stream, or with a message or a snapshot, may be served.
  func admitsRequest(_ headers: HeaderList, from peer: MemberID) -> Bool {
    guard let statement = statement(in: headers, of: peer) else {
      // Once the link is lost, the process that made the last statement may have been replaced by Go etcd.
      let isKnown = keeper.statement(of: peer) != nil && transport.peers[peer]?.isActive == true
      return isKnown || admits(silent: peer, isNewLink: false)
    }
    if transport.peers[peer] != nil, keeper.statement(of: peer)?.edition != statement.edition {
      told[peer] = nil
    }
    return replica.statement.conflict(with: statement) == nil
  }

  /// Whether a stream that this member has asked for may be used.
  func admitsReply(_ headers: HeaderList, from peer: MemberID, isProven: Bool) -> Bool {
    guard let statement = statement(in: headers, of: peer) else { return admits(silent: peer, isNewLink: true) }
    return keeper.hear(statement, isProven: isProven) == nil
  }

  /// Notes the statement with which a peer has refused a stream or a message.
  func noteRefusal(_ headers: HeaderList, from peer: MemberID, isProven: Bool) {
    if let statement = statement(in: headers, of: peer) { keeper.hear(statement, isProven: isProven) }
  }

  /// A peer that was refused does not become acceptable by switching to Go etcd, which sends no statements.
  private func admits(silent peer: MemberID, isNewLink: Bool) -> Bool {
    if transport.peers[peer] != nil { keeper.met(silent: peer, isNewLink: isNewLink) }
    if isNewLink { revisionsDue[peer] = nil }
    // At once, so that no election has to wait for the answer.
    if isNewLink, keeper.mustAsk(silent: peer) { transport.dialer.loop.post { [weak self] in self?.step() } }
    return keeper.disputes[peer] == nil
  }

  /// Whether a member that repairs itself may get this member's state.
  func admitsRepair(_ headers: HeaderList, of member: MemberID) -> Bool {
    guard let statement = statement(in: headers, of: member) else { return false }
    return replica.statement.mayRepair(statement)
  }

  /// Asks the peers that have not seen this member's newest statement. Call it with every tick.
  package func step() {
    keeper.noteParticipants()
    for (id, peer) in transport.peers where !underWay.contains(id) {
      if keeper.mustAsk(silent: id), peer.hasStream {
        askForMembers(id)
      } else if peer.hasStream, areRevisionsDue(id) {
        askForRevisions(id)
      } else if peer.isActive, keeper.statement(of: id) != nil, told[id] != keeper.edition {
        askForStatement(id)
      }
    }
  }

  private func askForStatement(_ id: MemberID) {
    let page = PeerPage(
      History.path, headers: adding(to: ["x-server-from": transport.identity.id.hex]),
      timeout: Limits.History.replyTimeout, limit: Limits.History.statementBytes)
    told[id] = keeper.edition
    underWay.insert(id)
    transport.fetch(page, from: id) { [unowned self] reply in
      underWay.remove(id)
      if !hear(reply, from: id) { told[id] = nil }
    }
  }

  /// False unless the reply has a statement of that peer.
  private func hear(_ reply: PeerTransport.Reply, from id: MemberID) -> Bool {
    guard case .answered(let statement) = reply.outcome.read(CopyStatement.init(json:)), isOf(id, statement)
    else { return false }
    if keeper.hear(statement, isProven: (try? reply.get())?.isProven == true) != nil {
      transport.peers[id]?.disconnect(LinkObstacle.otherHistoryText)
    }
    return true
  }

  /// Asks members for their statements with the join secret. `done` gets those that have not proved it as members of this history.
  package func askForProofs(of members: [MemberRecord], done: @escaping ([UnprovenMember]) -> Void) {
    var page = PeerPage(
      History.path, timeout: Limits.History.replyTimeout, limit: Limits.History.statementBytes)
    page.needsProof = true
    page.reusesConnection = false
    var unproven: [UnprovenMember] = []
    transport.fetch(from: members, { _ in page }) { [unowned self] member, reply in
      if let reason = lackOfProof(in: reply, from: member.id) {
        unproven.append(UnprovenMember(member.id, reason))
      }
    } done: {
      done(unproven.sorted { $0.id < $1.id })
    }
  }

  private func lackOfProof(in reply: PeerTransport.Reply, from id: MemberID) -> UnprovenMember.Reason? {
    switch reply {
    case .success(let answer):
      guard answer.isProven, hear(reply, from: id), keeper.disputes[id] == nil else { return .unreachable }
      return answer.headers.contains(Self.provenField) ? nil : .otherSecret
    case .failure(let failure):
      if failure.hasOtherSecret { return .otherSecret }
      if case .tls = failure.rejection { return .noSecret }
      return LinkObstacle(reason: failure.text) == .certificate ? .noSecret : .unreachable
    }
  }

  /// The membership is the only sign of a history that Go etcd gives.
  private func askForMembers(_ id: MemberID) {
    if silent[id] == nil { silent[id] = transport.dialer.loop.now }
    underWay.insert(id)
    transport.fetch(PeerPage("/members", timeout: Limits.History.replyTimeout), from: id) {
      [unowned self] reply in
      underWay.remove(id)
      var members: [MemberRecord]?
      switch reply.outcome.read(MemberRecord.readList) {
      case .noAnswer(let reason):
        // Go etcd works over a link that only one side can open. Waiting would keep such a cluster from ever forming.
        guard let since = silent[id], transport.activeSince(id) == nil,
          transport.dialer.loop.now - since > Limits.History.replyTimeout * 3
        else { return }
        warnOfSkippedCheck(id, reason)
      case .answered(let list): members = list
      case .refused(_, let reason): warnOfSkippedCheck(id, reason)
      case .notUnderstood: warnOfSkippedCheck(id, "its list of members cannot be read")
      }
      silent[id] = nil
      keeper.heard(
        fromSilent: id, published: members.map { Set($0.filter { !$0.clientURLs.isEmpty }.map(\.id)) })
      if areRevisionsDue(id) { askForRevisions(id) } else { passHeldVote(of: id) }
    }
  }

  private func areRevisionsDue(_ id: MemberID) -> Bool {
    let now = transport.dialer.loop.now
    return keeper.isBumpUnverified(of: id) && now >= revisionsDue[id] ?? now
  }

  /// Only the reply with a hash shows the revisions of Go etcd on its peer port. At a negative revision, no row is hashed.
  private func askForRevisions(_ id: MemberID) {
    underWay.insert(id)
    let page = PeerHash.page(revision: -1, timeout: Limits.History.revisionsTimeout)
    transport.fetch(page, from: id) { [unowned self] reply in
      underWay.remove(id)
      revisionsDue[id] = transport.dialer.loop.now + Limits.History.revisionsInterval
      switch reply.outcome.read(PeerHash.init) {
      case .answered(let hash):
        keeper.heard(revision: hash.currentRevision, compactRevision: hash.compactRevision, from: id)
        passHeldVote(of: id)
      case .noAnswer(let reason), .refused(_, let reason), .notUnderstood(let reason):
        transport.log(
          .warning,
          "peer \(id.hex) is ignored until its revisions show that it was restored with the same revision bump: \(reason)"
        )
      }
    }
  }

  private func passHeldVote(of id: MemberID) {
    if let vote = keeper.takeHeldVote(of: id) { transport.input.receive(vote, from: id) }
  }

  private func warnOfSkippedCheck(_ id: MemberID, _ reason: String) {
    transport.log(
      .warning,
      "cannot ask peer \(id.hex) whether this member has taken part before, and goes on without: \(reason)")
  }
}
