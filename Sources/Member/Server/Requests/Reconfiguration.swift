import EtcdBase
import EtcdConfig
import EtcdEvent
import EtcdInterfaces
import EtcdMonitoring
import EtcdPeers
import EtcdRaft
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Changes the members of the running cluster, and its leader.
/// As etcd 3.4: etcdserver/server.go, AddMember, RemoveMember, UpdateMember, PromoteMember and MoveLeader.
final class Reconfiguration: ClusterChanges {
  let requests: OwnRequests
  let transport: PeerTransport
  private let metrics: Metrics
  /// `--strict-reconfig-check`.
  private let isStrict: Bool
  let log: Log
  /// The membership shows a new witness only once its addition has been applied.
  private var isAddingWitness: Bool = false

  init(_ member: MemberContext, _ requests: OwnRequests, _ transport: PeerTransport) {
    self.requests = requests
    self.transport = transport
    metrics = member.metrics
    isStrict = member.settings.strictReconfigCheck
    log = member.log
  }

  var replica: Replica { requests.replica }
  private var loop: EventLoop { requests.loop }
  var membership: ClusterMembership { replica.stateMachine.membership }

  func addMember(_ record: MemberRecord, _ done: @escaping MembershipCompletion) {
    let check: () -> RPCStatus? = { [unowned self] in
      guard record.isWitness, let reason: String = reasonAgainst(witness: record) else { return nil }
      return RPCStatus(.failedPrecondition, "etcdserver: \(reason)")
    }
    unlessRefused(by: check, done) { [unowned self] in add(record, done) }
  }

  private func add(_ record: MemberRecord, _ done: @escaping MembershipCompletion) {
    let refusal: RPCStatus? = refusal("add request") { () throws(RPCStatus) in
      try rules.checkAdd(isLearner: record.isLearner)
    }
    if let refusal { return done(.failure(refusal)) }
    let context: Bytes = record.additionContext(maxLearners: membership.maxLearners)
    if record.isWitness { isAddingWitness = true }
    configure(record.isLearner ? .addLearnerNode : .addNode, record.id, context) { [unowned self] result in
      if record.isWitness { isAddingWitness = false }
      done(result)
    }
  }

  private func reasonAgainst(witness: MemberRecord) -> String? {
    if witness.isLearner { return "a witness votes, so it cannot be a learner" }
    if isAddingWitness { return "a witness is being added, and a cluster has only one" }
    return replica.releases.members.first(where: \.isWitness).map {
      secondWitnessRefusal(beside: $0.shownName)
    }
  }

  func removeMember(_ target: MemberID, _ done: @escaping MembershipCompletion) {
    let check: () -> RPCStatus? = { [unowned self] in
      let staying: [MemberRecord] = replica.releases.members.filter { !$0.isLearner && $0.id != target }
      guard !staying.isEmpty, staying.allSatisfy(\.isWitness) else { return nil }
      return RPCStatus(
        .failedPrecondition, "etcdserver: the witness would be the only voter, and it has no keys")
    }
    unlessRefused(by: check, done) { [unowned self] in remove(target, done) }
  }

  private func remove(_ target: MemberID, _ done: @escaping MembershipCompletion) {
    let refusal: RPCStatus? = refusal("remove request of \(target.hex)") { () throws(RPCStatus) in
      try rules.checkRemove(target, isActive: target == replica.id || transport.activeSince(target) != nil)
    }
    if let refusal { return done(.failure(refusal)) }
    configure(.removeNode, target, nil, done)
  }

  func updateMember(_ target: MemberID, peerURLs: [String], _ done: @escaping MembershipCompletion) {
    configure(.updateNode, target, MemberRecord(id: target, peerURLs: peerURLs).json, done)
  }

  /// Only the leader knows how far a learner has come.
  func promote(_ target: MemberID, _ done: @escaping MembershipCompletion) {
    guard replica.isLeader else { return done(.failure(.notLeader)) }
    let done: MembershipCompletion = { [unowned self] result in
      switch result {
      case .success: metrics.learnerPromotions += 1
      case .failure(let status): metrics.learnerPromotionFailures[status.message, default: 0] += 1
      }
      done(result)
    }
    let check: () -> RPCStatus? = { [unowned self] in
      guard let record = membership[target] else { return .memberNotFound }
      return record.isLearner ? nil : .memberNotLearner
    }
    unlessRefused(by: check, done) { [unowned self] in promote(learner: target, done) }
  }

  private func promote(learner target: MemberID, _ done: @escaping MembershipCompletion) {
    guard isReady(learner: target) else { return done(.failure(.learnerNotReady)) }
    let refusal: RPCStatus? = refusal("promote request of \(target.hex)") { () throws(RPCStatus) in
      try rules.checkPromote(target)
    }
    if let refusal { return done(.failure(refusal)) }
    configure(.addNode, target, MemberRecord(id: target, peerURLs: []).changeContext(isPromotion: true), done)
  }

  /// Runs `change` unless `check` refuses it. This member may not have applied the latest changes of the membership, so a refusal counts
  /// only after a read index.
  private func unlessRefused(
    by check: @escaping () -> RPCStatus?, _ done: @escaping MembershipCompletion, change: @escaping () -> Void
  ) {
    if check() == nil { return change() }
    requests.awaitReadIndex { failure in
      if let refusal = failure ?? check() { done(.failure(refusal)) } else { change() }
    }
  }

  /// Runs a check of `--strict-reconfig-check`, and logs its refusal.
  private func refusal(_ request: String, _ check: () throws(RPCStatus) -> Void) -> RPCStatus? {
    do { if isStrict { try check() } } catch {
      log.paced(by: request + error.message)?(.warning, "rejecting member \(request): \(error.message)")
      return error
    }
    return nil
  }

  /// A learner is ready when it has nine tenths of the leader's log.
  /// As etcd 3.4: etcdserver/server.go, isLearnerReady.
  private func isReady(learner: MemberID) -> Bool {
    let progress = replica.node.progress
    guard let leader = progress.first(where: { $0.id == replica.id.rawValue }),
      let other = progress.first(where: { $0.id == learner.rawValue })
    else { return false }
    return other.match >= 1 && Double(other.match) >= Double(leader.match) * 0.9
  }

  private var rules: StrictReconfiguration {
    let now = loop.now
    return StrictReconfiguration(members: membership.members) { [unowned self] other in
      if other == replica.id { return true }
      guard let since = transport.activeSince(other) else { return false }
      return now - since >= .seconds(5)
    }
  }

  private func configure(
    _ type: ConfChangeType, _ target: MemberID, _ context: Bytes?, _ done: @escaping MembershipCompletion
  ) {
    let change: ConfChange = ConfChange(
      id: requests.nextRequestID(), type: type, nodeID: target.rawValue, context: context)
    configure(change, until: loop.now + requests.requestTimeout, done)
  }

  /// Proposes a change again if it was lost with its leader. Should the first one arrive after all, then the members refuse the
  /// second: its member is there already, or gone. An update is not retried, because a second one could undo a later update.
  private func configure(_ change: ConfChange, until deadline: Instant, _ done: @escaping MembershipCompletion)
  {
    requests.propose(change) { [unowned self] result in
      guard case .failed(let status) = result else { return done(.success(replica.releases.members)) }
      if status == .timeoutLeaderFailure, change.type != .updateNode, loop.now < deadline {
        return configure(change, until: deadline, done)
      }
      done(.failure(status))
    }
  }

  // MARK: Leadership

  func transferLeadership(to target: MemberID, _ done: @escaping (Bool) -> Void) {
    replica.transferLeadership(to: target, now: loop.now, done)
  }

  /// The other voters that are connected and can lead: by their fitness and priority, then those with the oldest links first.
  var successors: [MemberID] {
    replica.preferred(
      among: replica.confState.voters.map { MemberID($0) }
        .compactMap { id in transport.activeSince(id).map { (id, $0) } }
        .sorted { $0.1 < $1.1 }.map(\.0))
  }

  /// Transfers the leadership to the first of the `successors`; false if there is none.
  func passLeadership() -> Bool {
    guard let target = successors.first else { return false }
    transferLeadership(to: target) { _ in }
    return true
  }
}
