import EtcdBase
import EtcdMVCC
import EtcdStateMachine
import EtcdWire

/// Tracks which history a running member belongs to, and keeps it from mixing with members of another one.
///
/// The replica feeds it entries and asks it about every message. The owner passes on what the peers state, and saves `record` when
/// `edition` has changed. That may happen in the background: after a crash the log or a peer supplies the same facts again.
package final class HistoryKeeper {
  /// A peer that this member refuses.
  package struct Dispute: Equatable, Sendable {
    package var conflict: HistoryConflict
    package var statement: CopyStatement
  }

  /// Whether a peer without statements agrees that this member has, or has not, taken part before.
  private enum SilentPeer: Equatable {
    case unchecked
    /// It campaigns or leads with an older log, so its answer is needed before any further message.
    case toAsk
    /// After a restore: it shows no sign of an earlier history, but may not have replayed its log yet.
    case provisional
    /// With the members that it lists with client URLs.
    case checked(published: Set<MemberID>)
  }

  package private(set) var record: CopyRecord
  /// Changes with `record`, except for the end of its lineage, which moves with every entry.
  package private(set) var edition: UInt64
  /// The copy has nothing that an elected leader wrote.
  package private(set) var isBlank: Bool
  /// An entry stays after its peer has stopped, until that peer states something else or is removed.
  package private(set) var disputes: [MemberID: Dispute] = [:]
  /// The peer that has shown that this member should have data. From then on the member takes no part.
  package private(set) var expectedBy: MemberID?
  /// A leader whose log contradicts the committed entries here. This also recognizes leaders that state nothing.
  package private(set) var forkedLeader: (id: MemberID, term: UInt64)?
  /// The first candidate for which this witness has not voted because its own directory is empty.
  package private(set) var refusedCandidate: MemberID?
  /// The voters in the current edition of the statement.
  private var statedVoters: [MemberID] = []
  /// Of the whole log as this process found it. The commit index on disk may be far behind.
  private var lineageAtStart: LogLineage = LogLineage()
  /// The peers without a dispute.
  private var heard: [MemberID: CopyStatement] = [:]
  /// Peers that state nothing, because they run Go etcd.
  private var silentPeers: [MemberID: SilentPeer] = [:]
  /// For those of `RestoredStart.unverified` that have told their revisions.
  private var bumpChecks: [MemberID: BumpCheck] = [:]
  /// The newest request for a vote from each such peer that had to be asked first.
  private var heldVotes: [MemberID: RaftMessage] = [:]
  private var unconfirmedLeader: MemberID?
  /// The last snapshot that a leader has offered.
  private var offer: (place: LogPoint, sender: MemberID) = (LogPoint(index: 0, term: 0), .none)
  /// The last snapshot that this process has installed.
  private var installation: (index: UInt64, sender: MemberID) = (0, .none)
  private let own: MemberID
  private let state: StateMachine
  private let releases: ClusterReleases
  /// Nil unless the join secret protects the peer port.
  private let verifiesRecord: PeerPortEntry.Verifier?

  /// - Parameters:
  ///   - start: the snapshot that the log begins at.
  ///   - lastTerm: of the log's last entry, committed or not.
  ///   - edition: any number that the member's earlier processes have not used.
  package init(
    _ record: CopyRecord, own: MemberID, _ state: StateMachine, _ releases: ClusterReleases, start: LogPoint,
    lastTerm: UInt64, edition: UInt64, verifiesRecord: PeerPortEntry.Verifier? = nil
  ) {
    self.verifiesRecord = verifiesRecord
    self.record = record
    self.own = own
    self.state = state
    self.releases = releases
    self.edition = edition
    isBlank = lastTerm <= 1
    self.record.lineage.move(to: start)
    // The membership shows this only after the log is replayed, and never for a witness. A peer may connect earlier.
    if !isBlank, !record.isNew, record.participants[own] == nil { self.record.participants[own] = .some(nil) }
  }

  private var isWitness: Bool { releases.role(of: own) == .witness }

  /// Nil while it is unknown.
  package var current: History? { record.history }

  /// A new timeline waits for its identity. Clients must wait too, so that proxies and backups never see it without one.
  package var isPending: Bool { !isWitness && (record.claim == .bootstrapping || record.branch != nil) }

  package func statement(term: UInt64) -> CopyStatement {
    noteParticipants()
    var statement = CopyStatement(member: own, cluster: state.membership.clusterID, record: record)
    (statement.isBlank, statement.isWitness) = (isBlank, isWitness)
    (statement.term, statement.edition, statement.voters) = (term, edition, statedVoters)
    statement.uncommitted = lineageAtStart.terms(openAt: record.lineage.end.index)
    statement.revision = isWitness ? 0 : state.store.currentRevision
    return statement
  }

  /// What a peer has stated last, if it belongs to this member.
  package func statement(of peer: MemberID) -> CopyStatement? {
    invariant(heard[peer] == nil || disputes[peer] == nil, "a refused peer counts as a member of this history")
    return heard[peer]
  }

  private func change(_ edit: (inout CopyRecord) -> Void) {
    let former = record
    edit(&record)
    if record != former { edition &+= 1 }
    invariant(record.directory == former.directory, "a running member changes the identity of its directory")
    guard let old = former.history, current != old else { return }
    invariant(
      current?.origin == .forced && current?.ancestors.first?.timeline == old.timeline,
      "a running member leaves its history for one that does not continue it")
  }

  // MARK: The log

  /// Notes a committed entry. Entries that were noted before are ignored.
  @inline(__always) package func committed(_ entry: Entry) {
    guard entry.index > record.lineage.end.index else { return }
    if record.lineage.isNews(entry) || HistoryEntry.mayBe(entry) { return examine(entry) }
    record.lineage.advance(to: entry)
  }

  /// Notes the entries that follow the committed ones when the member starts.
  package func started(withTail tail: [Entry]) { lineageAtStart = lineage(with: tail) }

  private func lineage(with tail: [Entry]) -> LogLineage {
    tail.reduce(into: record.lineage) { $0.note($1, isComplete: !isWitness) }
  }

  @inline(never) private func examine(_ entry: Entry) {
    let marks = record.lineage.marks
    record.lineage.note(entry, isComplete: !isWitness)
    if record.lineage.marks != marks { edition &+= 1 }
    if entry.term > 1 { leaveBlank() }
    notePeerPort(in: entry)
    guard let history = HistoryEntry.history(in: entry), accepts(history) else { return }
    change { $0.claim = .known(history) }
  }

  private func leaveBlank() {
    guard isBlank else { return }
    isBlank = false
    edition &+= 1
  }

  private func accepts(_ history: History) -> Bool {
    switch record.claim {
    case .bootstrapping, .unknown: true
    case .branching(let branch): branch.leads(to: history)
    // The log of a forced cluster continues that of its parent. A member that joins may read both entries.
    case .known(let own): history.origin == .forced && history.ancestors.first?.timeline == own.timeline
    }
  }

  /// The history to propose now; nil if none is needed, or if another member should do it.
  ///
  /// Call it only when an entry of the current term is applied, so that all earlier proposals have been seen.
  package func proposal(
    leader: MemberID, isLinked: (MemberID) -> Bool, unixSeconds: Int64, draw: () -> UInt64
  ) -> History? {
    guard current == nil, !isWitness, expectedBy == nil else { return nil }
    let leaderClaim = leader == own ? nil : heard[leader]?.record.claim
    let revision = state.store.currentRevision
    switch record.claim {
    case .known: return nil
    case .bootstrapping:
      guard leaderClaim == nil || leaderClaim == .unknown else { return nil }
      return History(bootstrappedAt: unixSeconds, draw: draw)
    case .branching(var branch):
      guard leaderClaim == nil || leaderClaim == .unknown else { return nil }
      if branch.awaitsRevisions { (branch.revision, branch.firstRevision) = (revision, revision) }
      return branch.history(drawn: RandomID(draw()), system: RandomID(draw()), at: unixSeconds)
    case .unknown:
      guard leaderClaim == nil, record.hasServed, isUnknownToAll(isLinked) else { return nil }
      return History(
        system: RandomID(draw()), timeline: RandomID(draw()), origin: .upgraded, firstRevision: revision,
        beganSeconds: unixSeconds)
    }
  }

  /// A member that is unreachable may hold an identity that this member never saw. A second
  /// one would split the cluster. Go members hold none, because `etcdutl migrate` removes it.
  private func isUnknownToAll(_ isLinked: (MemberID) -> Bool) -> Bool {
    state.membership.ids.allSatisfy { id in
      if id == own { return true }
      guard let release = releases.told[id] else { return record.participants[id] == nil }
      guard isLinked(id) else { return false }
      return release.isGo ? silentPeers[id] != nil : heard[id]?.record.history == nil && heard[id] != nil
    }
  }

  /// The member has caught up and serves clients.
  package func beganServing() {
    noteParticipants()
    change { $0.hasServed = true }
  }

  /// All voters with data had the same digest as this member at this index.
  package func matchedAllCopies(at index: UInt64) {
    if index > installation.index { change { $0.isIndependent = true } }
  }

  // MARK: The peer port

  /// The entry that replaces the current record, if it is logged in `term`.
  package func peerPortEntry(isClosed: Bool, term: UInt64) -> PeerPortEntry {
    PeerPortEntry(
      isClosed: isClosed, cluster: state.membership.clusterID, term: term, after: record.peerPort.index,
      members: state.membership.ids.sorted())
  }

  private func notePeerPort(in entry: Entry) {
    // A forced start replays the log of the timeline that it leaves.
    guard record.branch == nil, let verifiesRecord,
      let signed = PeerPortEntry(in: entry, verifies: verifiesRecord)
    else { return }
    let isInPlace = signed.cluster == state.membership.clusterID && signed.term == entry.term
    // An entry that was proposed before an operator's command took effect must not undo that command.
    guard isInPlace, signed.members.contains(own), signed.after >= record.peerPort.index else { return }
    adopt(.logged(isClosed: signed.isClosed, index: entry.index))
  }

  private func notePeerPort(ofProvenPeer theirs: PeerPortRecord) {
    adopt(theirs)
    // This member joins a cluster that has not closed its peer ports yet.
    let isNewcomer = isWitness || record.isNew && !record.hasServed && record.branch == nil
    if theirs == .open, record.peerPort == .assumedClosed, isNewcomer { change { $0.peerPort = .open } }
  }

  private func adopt(_ peerPort: PeerPortRecord) {
    if peerPort.supersedes(record.peerPort) { change { $0.peerPort = peerPort } }
  }

  // MARK: Snapshots

  /// Whether the snapshot that is being installed is known to contain all that this copy has.
  package var isSupersededBySnapshot: Bool { isSuperseded(by: offer.place, from: offer.sender) }

  package func isSuperseded(by snapshot: LogPoint, from sender: MemberID) -> Bool {
    guard let source = heard[sender]?.record else { return isBlank }
    return isBlank
      || record.sharesHistory(with: source) && source.lineage.contains(record.lineage, upTo: snapshot)
  }

  package func installed(_ place: SnapshotMetadata) {
    let source = heard[offer.sender]?.record.lineage
    installation = (place.index, offer.sender)
    change {
      $0.lineage.move(to: LogPoint(index: place.index, term: place.term), from: source)
      $0.isIndependent = false
      // The snapshot may have replaced the entry with the cluster's identity.
      if $0.history == nil, !isWitness { $0.claim = .unknown }
    }
    if place.term > 1 { leaveBlank() }
  }

  // MARK: Peers

  /// Notes the members that the membership shows to have taken part, and forgets removed ones. Call it a few times a second.
  package func noteParticipants() {
    let voters = state.membership.voters.map(\.id)
    if voters != statedVoters { (statedVoters, edition) = (voters, edition &+ 1) }
    for id in state.membership.ids where record.participants[id] == nil && hasTakenPart(id) {
      change { $0.participants[id] = .some(nil) }
    }
    for id in record.participants.keys where state.membership.isRemoved(id) {
      change { $0.participants[id] = nil }
    }
    for id in Set(heard.keys).union(disputes.keys) where state.membership.isRemoved(id) {
      (heard[id], disputes[id]) = (nil, nil)
    }
  }

  private func hasTakenPart(_ id: MemberID) -> Bool {
    if isBlank || id == own && isWitness { return false }
    return state.membership[id]?.clientURLs.isEmpty == false
  }

  /// Takes in what a peer has stated. Returns the reason why the two must not be linked, if there is one.
  ///
  /// Pass only replies to this member's own requests: anybody can send a request in a peer's name.
  ///
  /// - Parameter isProven: the peer has proved the join secret on the connection of this reply.
  @discardableResult
  package func hear(_ statement: CopyStatement, isProven: Bool = false) -> HistoryConflict? {
    let (peer, mine) = (statement.member, self.statement(term: 0))
    silentPeers[peer] = nil
    if let conflict = mine.conflict(with: statement) {
      (heard[peer], disputes[peer]) = (nil, Dispute(conflict: conflict, statement: statement))
      if conflict == .missingData(own) { expectedBy = peer }
      return conflict
    }
    (heard[peer], disputes[peer]) = (statement, nil)
    let theirs = statement.record
    if isProven { notePeerPort(ofProvenPeer: theirs.peerPort) }
    // A snapshot may arrive before its sender's newest statement does.
    if peer == installation.sender {
      change { $0.lineage.complete(through: installation.index, from: theirs.lineage) }
    }
    if current == nil, let history = theirs.history, !mine.hasTakenPart || theirs.participants[own] != nil {
      change {
        $0.claim = .known(history)
        $0.restoredStart = $0.restoredStart ?? theirs.restoredStart
      }
    }
    // The statements have agreed on the first revision.
    if statement.isRestored || statement.isWitness { noteVerified(peer) }
    // With a history on one side only, it is not settled yet that the peer belongs here.
    if !statement.isBlank, current == nil && !isBlank || record.sharesHistory(with: theirs) {
      change { $0.participants[peer] = theirs.directory }
    }
    return nil
  }

  /// A peer has opened a link, or sent a message, without a statement.
  ///
  /// - Parameter isNewLink: the peer may be another process than before.
  package func met(silent peer: MemberID, isNewLink: Bool) {
    heard[peer] = nil
    guard isNewLink || silentPeers[peer] == nil else { return }
    silentPeers[peer] = .unchecked
    bumpChecks[peer] = nil
  }

  /// Whether the owner must ask this peer for its members, and report with `heard(fromSilent:published:)`.
  package func mustAsk(silent peer: MemberID) -> Bool {
    guard let check = silentPeers[peer], check == .unchecked || check == .toAsk else { return false }
    return isUnproven(peer) || (isBlank ? check == .toAsk : isPublished(own))
  }

  private func isPublished(_ id: MemberID) -> Bool { state.membership[id]?.clientURLs.isEmpty == false }

  /// Client URLs enter the membership when a member first serves, so they show whether it has taken part in the peer's history. Their
  /// absence is never final: the peer may be lagging.
  ///
  /// - Parameter published: the members that the peer lists with client URLs; nil if it cannot be asked.
  package func heard(fromSilent peer: MemberID, published: Set<MemberID>?) {
    guard let check = silentPeers[peer] else { return }
    let listsOwn = published?.contains(own)
    if isUnproven(peer) {
      silentPeers[peer] =
        check == .unchecked && published?.isEmpty == true ? .provisional : .checked(published: published ?? [])
      return
    }
    if isBlank, listsOwn == true { expectedBy = peer }
    if isBlank || listsOwn != false { silentPeers[peer] = .checked(published: published ?? []) }
  }

  /// A request for a vote that was refused only because its sender had not answered yet. Pass it to the replica again after the answer:
  /// Raft does not repeat it, so the election or the leadership transfer would fail.
  package func takeHeldVote(of peer: MemberID) -> RaftMessage? { heldVotes.removeValue(forKey: peer) }

  /// After a restore: nothing shows yet that this peer has served in the new timeline.
  private func isUnproven(_ peer: MemberID) -> Bool {
    guard record.isRestored, record.participants[peer] == nil else { return false }
    // This member may have been down when the peer first served.
    return !heard.values.contains {
      record.sharesHistory(with: $0.record) && $0.record.participants[peer] != nil
    }
      && !silentPeers.contains { other, check in
        guard case .checked(let published) = check else { return false }
        return record.participants[other] != nil && published.contains(peer)
      }
  }

  /// The peer has served together with this member, but not since the restore. Its log has the same first entries as a restored one, so Raft
  /// would apply it on top of the restored store.
  private func isUnrestored(_ peer: MemberID) -> Bool {
    guard case .checked(let published) = silentPeers[peer] else { return false }
    return published.contains(peer) && published.contains(own) && isUnproven(peer)
  }

  /// Peers without statements that still have their data from before the restore. Their messages are ignored.
  package var unrestoredPeers: [MemberID] { silentPeers.keys.filter(isUnrestored).sorted() }

  /// A blank member does not ask when the link opens: a peer that has just started lists no client URLs until it has replayed its log.
  /// It has done that by the time it campaigns or leads. Replies always pass, because a lagging peer needs this member to catch up.
  private func admits(silent message: RaftMessage) -> Bool {
    let sender = MemberID(message.from)
    guard let check = silentPeers[sender] else { return true }
    if case .checked = check { return !isUnrestored(sender) }
    let isLeading = [.app, .heartbeat, .snap].contains(message.type)
    let hasOlderLog = isLeading || (message.type == .vote || message.type == .preVote) && message.logTerm > 1
    if isUnproven(sender) {
      if hasOlderLog { silentPeers[sender] = .toAsk }
      return !mustAsk(silent: sender)
    }
    guard hasOlderLog else { return true }
    if isBlank, record.isNew, record.branch == nil { silentPeers[sender] = .toAsk }
    guard mustAsk(silent: sender) else { return true }
    if isLeading, !isBlank { unconfirmedLeader = sender }
    return false
  }

  /// A leader without statements in whose cluster this member has never served, as far as that leader has told.
  package var foreignLeader: MemberID? { unconfirmedLeader.flatMap { mustAsk(silent: $0) ? $0 : nil } }

  // MARK: Revision bumps

  /// Whether the owner must ask this peer for its revisions, and report with `heard(revision:compactRevision:from:)`. Until a check has
  /// passed, the peer's messages are ignored.
  package func isBumpUnverified(of peer: MemberID) -> Bool {
    guard record.restoredStart?.unverified.contains(peer) == true, releases.role(of: peer) != .witness,
      !state.membership.isRemoved(peer)
    else {
      return false
    }
    // A peer whose directory first ran under Go etcd makes statements that name no restore.
    return silentPeers[peer] != nil || heard[peer]?.isBlank == false
  }

  /// Whether the peer has told its revisions since its link was opened.
  package func knowsRevisions(of peer: MemberID) -> Bool { bumpChecks[peer] != nil }

  package func heard(revision: Int64, compactRevision: Int64, from peer: MemberID) {
    guard isBumpUnverified(of: peer), let start = record.restoredStart else { return }
    let check = BumpCheck(
      revision: revision, compactRevision: compactRevision, against: start, earlier: bumpChecks[peer])
    bumpChecks[peer] = check
    if check.isPassed { noteVerified(peer) }
  }

  /// Peers that were restored with another bump, or from another snapshot. Their messages are ignored.
  package var peersWithOtherBump: [MemberID] {
    bumpChecks.filter { peer, check in
      guard isBumpUnverified(of: peer), !isUnrestored(peer) else { return false }
      // A follower never shows the length of its log. But only one that has served can have a reason to be ahead.
      return check.isRefuted || check.isAhead && !isPublished(peer) && !claimsToHaveServed(peer)
    }.keys.sorted()
  }

  private func claimsToHaveServed(_ peer: MemberID) -> Bool {
    switch silentPeers[peer] {
    case .checked(let published)?: published.contains(peer)
    case .provisional?: false
    default: true
    }
  }

  private func admitsBump(of message: RaftMessage, lastIndex: UInt64) -> Bool {
    let sender = MemberID(message.from)
    guard isBumpUnverified(of: sender) else { return true }
    guard var check = bumpChecks[sender] else { return false }
    let isAdmitted = check.admits(message, lastIndex: lastIndex, hasServed: isPublished(sender))
    bumpChecks[sender] = check
    if check.isPassed { noteVerified(sender) }
    return isAdmitted
  }

  private func noteVerified(_ peer: MemberID) {
    bumpChecks[peer] = nil
    change { $0.restoredStart?.unverified.removeAll { $0 == peer } }
  }

  // MARK: Conflicts

  /// The member has lost its data, or so many voters hold another history that it can never reach a quorum.
  package var mustStop: Bool { expectedBy != nil || !disputes.isEmpty && isOutnumbered }

  private var isOutnumbered: Bool {
    let voters = state.membership.voters.map(\.id)
    let lost = voters.count { id in
      disputes[id].map { !$0.statement.isBlank && $0.conflict != .missingData(id) } ?? false
    }
    return lost > 0 && voters.count - lost <= voters.count / 2
  }

  /// The highest index that a peer of this history has reported as committed.
  private var committedElsewhere: UInt64 {
    heard.values.filter { record.sharesHistory(with: $0.record) }.map(\.record.lineage.end.index).max() ?? 0
  }

  // MARK: Messages

  /// Whether Raft may see a message.
  ///
  /// - Parameters:
  ///   - term: this member's current term.
  ///   - lastIndex: of this member's log.
  package func admits(_ message: RaftMessage, term: UInt64, lastIndex: UInt64) -> Bool {
    guard screen(message, term: term, lastIndex: lastIndex) else { return false }
    invariant(expectedBy == nil, "a member that has lost its directory takes part in Raft")
    invariant(
      disputes.isEmpty || disputes[MemberID(message.from)] == nil, "Raft gets a message from another history")
    return true
  }

  private func screen(_ message: RaftMessage, term: UInt64, lastIndex: UInt64) -> Bool {
    let sender = MemberID(message.from)
    if expectedBy != nil || !disputes.isEmpty && disputes[sender] != nil { return false }
    guard silentPeers.isEmpty || admits(silent: message), admitsBump(of: message, lastIndex: lastIndex) else {
      let awaitsAnswer = mustAsk(silent: sender) || isBumpUnverified(of: sender) && !knowsRevisions(of: sender)
      if awaitsAnswer, [.vote, .preVote].contains(message.type) { heldVotes[sender] = message }
      return false
    }
    if let leader = forkedLeader, leader.id == sender, leader.term == message.term { return false }
    switch message.type {
    // Raft never elects a member that lacks a committed entry, unless a majority was rolled back.
    // If this member has the entry, Raft refuses the vote by itself, and should note that the candidate is alive.
    case .vote, .preVote:
      if isWitness, term <= 1, message.logTerm > 1, !mayVoteWhileEmpty(for: sender) { return false }
      return max(message.index, lastIndex) >= committedElsewhere
    case .voteResp, .preVoteResp: return message.reject || lastIndex >= committedElsewhere
    case .app:
      let previous = LogPoint(index: message.index, term: message.logTerm)
      if previous.index > record.lineage.end.index || previous == record.lineage.end { return true }
      return admits(
        leader: message, [previous] + message.entries.map { LogPoint(index: $0.index, term: $0.term) }, term)
    case .snap:
      let place = LogPoint(index: message.snapshot.metadata.index, term: message.snapshot.metadata.term)
      guard admits(leader: message, [place], term) else { return false }
      if message.term >= term { offer = (place, sender) }
      return true
    default: return true
    }
  }

  /// Whether this member may start to follow the sender. Raft takes two entries with the same index and term for the same entry. After a
  /// rollback they may be from different forks, and the leader would continue this member's entries with its own.
  ///
  /// - Parameter tail: the entries after the end of the lineage.
  package func admits(newLeader message: RaftMessage, tail: [Entry]) -> Bool {
    let leader = MemberID(message.from)
    guard let theirs = heard[leader], record.sharesHistory(with: theirs.record),
      [theirs.record.lineage, theirs.uncommitted].contains(where: lineage(with: tail).reusesTerm)
    else { return true }
    forkedLeader = (leader, message.term)
    edition &+= 1
    return false
  }

  /// A witness that has seen no election cannot tell its first start from a lost directory. Neither can a candidate that went down before it
  /// recorded the witness as a participant, and exactly that candidate may lack acknowledged writes. So the members with data must elect a
  /// leader among themselves, unless the candidate is the only one.
  private func mayVoteWhileEmpty(for candidate: MemberID) -> Bool {
    let voters = heard[candidate]?.voters ?? state.membership.voters.map(\.id)
    if voters.count > 2, refusedCandidate == nil { refusedCandidate = candidate }
    return Set(voters) == [own, candidate]
  }

  /// The log of a current leader contains every committed entry. That of a deposed one need not, and Raft ignores its messages.
  private func admits(leader message: RaftMessage, _ points: [LogPoint], _ term: UInt64) -> Bool {
    let end = record.lineage.end
    // A term of zero stands for an entry that the leader no longer has.
    guard message.term >= term, points.contains(where: { $0.term > 0 && $0.contradicts(end) }) else {
      return true
    }
    forkedLeader = (MemberID(message.from), message.term)
    edition &+= 1
    return false
  }
}
