import EtcdBase
import EtcdCLI
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInternalClient
import EtcdV3Support
import EtcdWire

/// Waits until a learner has started and has caught up, and promotes it. A witness only has to start.
struct LearnerWait {
  let invocation: Invocation
  let visit: ClusterVisit
  /// Calls the other members.
  let cluster: Client
  /// By member.
  let endpoints: [UInt64: String]
  let id: UInt64
  let name: String
  let isWitness: Bool
  let interruption: Interruption
  private let progress = Progress()
  /// The client of the learner, once it has published its address.
  private(set) var learner: Client?
  private(set) var hasStarted = false
  /// Polls in a row without the learner in the reply.
  private(set) var absences = 0
  /// Why the promotion was last held back.
  private(set) var obstacle: String?

  static let interrupted: Failure = Failure(.interrupted, "interrupted; the same command goes on from here")

  static func members(_ invocation: Invocation, _ cluster: Client) throws(Failure) -> [ClusterMember] {
    try invocation.call(EtcdRPC.memberList, MemberListRequest(), on: cluster, deadline: invocation.deadline)
      .reply().members
  }

  mutating func run() throws(Failure) {
    defer { progress.clear() }
    Output.line("\nwaiting for \(name); an interrupt does no harm, the same command goes on later")
    Output.flush()
    while !interruption.isRaised {
      if let member = try member() {
        if isWitness ? !member.name.isEmpty : !member.isLearner { return }
        if try isLevel(member), mayVote(), try promote() { return }
      }
      invocation.loop.pause(Limits.Etcdctl.learnerInterval, unless: { interruption.isRaised })
    }
    throw Self.interrupted
  }

  /// The learner as the cluster lists it; nil if the reply is no use. A member that lags does not know it yet, and during an election
  /// none may answer.
  private mutating func member() throws(Failure) -> ClusterMember? {
    let problem: Failure
    do throws(Failure) {
      let members = try Self.members(invocation, cluster)
      if let member = members.first(where: { $0.id == id }) {
        absences = 0
        return member
      }
      problem = Failure(.error, "\(name) (\(hex16(id))) was removed from the cluster meanwhile")
    } catch { problem = error }
    absences += 1
    if absences > Limits.Etcdctl.learnerAbsences { throw problem }
    return nil
  }

  /// Whether the learner has what the others have. Its own index is the best measure. Where it cannot be asked, the leader decides
  /// alone, which accepts nine tenths of the log.
  private mutating func isLevel(_ member: ClusterMember) throws(Failure) -> Bool {
    guard let leader = status(of: cluster) else { return false }
    guard !member.name.isEmpty else {
      show("not started yet")
      return false
    }
    if !hasStarted {
      hasStarted = true
      progress.clear()
      Output.line("\(name) has started")
    }
    if learner == nil, !member.clientURLs.isEmpty {
      learner = try invocation.client(for: invocation.callable(member.clientURLs))
    }
    guard let learner, let own = status(of: learner), own.header?.memberID == id else {
      // It serves nobody until it has the data.
      let sent = try sentBytes(by: leader.leader)
      show("\(sizeText(sent)) received; the store has \(sizeText(leader.dbSize))")
      return true
    }
    let missing = leader.raftIndex > own.raftAppliedIndex ? leader.raftIndex - own.raftAppliedIndex : 0
    show("\(own.raftAppliedIndex) of \(leader.raftIndex) entries, \(sizeText(own.dbSize))")
    return missing <= Limits.Etcdctl.levelEntries
  }

  private func status(of client: Client) -> StatusResponse? {
    let limit = invocation.loop.now + Limits.Etcdctl.statusTimeout
    return try? invocation.call(EtcdRPC.status, StatusRequest(), on: client, deadline: limit).get()
  }

  /// Another voter can raise the quorum, and an unfit one would not restore the failure tolerance.
  private mutating func mayVote() -> Bool {
    guard let view = try? visit.factsAgain().view else { return false }
    let safety = view.safety(after: [.promote(MemberID(id))])
    var hazard = safety.hazard?.text
    if case .unknown(let unknown) = safety.verdict {
      hazard =
        invocation.flags.bool("allow-unchecked")
        ? nil : "\(unknown.text). Add --allow-unchecked to promote it anyway"
    }
    // A learner that this command cannot reach is left to the leader's judgment.
    let cause = view[MemberID(id)]?.standing.cause.flatMap { $0 == .unreachable ? nil : $0 }
    guard let reason = cause?.text ?? hazard else { return true }
    if exchange(&obstacle, with: reason) != reason {
      progress.clear()
      Output.errorLine("\(name) is not promoted yet: \(reason)")
    }
    return false
  }

  /// Returns false if the leader finds it too early.
  private func promote() throws(Failure) -> Bool {
    let query = MemberPromoteRequest(id: id)
    switch try invocation.call(EtcdRPC.memberPromote, query, on: cluster, deadline: invocation.deadline) {
    case .success: return true
    case .failure(let failure) where failure.means(.memberNotLearner): return true
    case .failure(let failure):
      let isEarly =
        failure.means(.learnerNotReady) || failure.status.code == .unavailable || failure.isPastDeadline
      if isEarly { return false }
      throw Failure(.error, "cannot promote \(name): \(failure.explained)")
    }
  }

  /// What the leader has sent to the learner so far.
  private func sentBytes(by leader: UInt64) throws(Failure) -> Int64 {
    guard progress.isShown, let endpoint = endpoints[leader] else { return 0 }
    let name = "etcd_network_peer_sent_bytes_total{To=\"\(MemberID(id).hex)\"}"
    return try ClusterPlaces.metric(name, of: endpoint, invocation) ?? 0
  }

  private func show(_ state: String) {
    progress.show(at: invocation.loop.now) { "\(name): \(state)" }
  }
}
