import Base
import Event
import Raft
import Replica
import StateMachine
import Wire

/// Changes the members of the running cluster, and its leader.
/// As etcd 3.4: etcdserver/server.go, AddMember, RemoveMember, UpdateMember, PromoteMember and MoveLeader.
final class Reconfiguration: ClusterChanges {
  let replica: Replica
  let requests: Requests
  let network: PeerNetwork
  private let metrics: Metrics
  /// `--strict-reconfig-check`.
  private let isStrict: Bool
  private let loop: EventLoop
  let log: Log

  init(
    _ replica: Replica, _ requests: Requests, _ network: PeerNetwork, metrics: Metrics, isStrict: Bool,
    loop: EventLoop, log: Log
  ) {
    self.replica = replica
    self.requests = requests
    self.network = network
    self.metrics = metrics
    self.isStrict = isStrict
    self.loop = loop
    self.log = log
  }

  var membership: ClusterMembership { replica.stateMachine.membership }

  func addMember(_ record: MemberRecord, _ done: @escaping MembershipCompletion) {
    if isStrict {
      do throws(ReconfigurationRefusal) { try rules.checkAdd(isLearner: record.isLearner) } catch {
        log(.warning, "rejecting member add request: \(error.text)")
        return done(.failure(RPCStatus(error)))
      }
    }
    var change = ConfChange()
    change.type = record.isLearner ? .addLearnerNode : .addNode
    change.nodeID = record.id.rawValue
    change.context = record.json
    configure(change, done)
  }

  func removeMember(_ target: MemberID, _ done: @escaping MembershipCompletion) {
    if isStrict {
      let isActive = target == replica.id || network.transport.activeSince(target) != nil
      do throws(ReconfigurationRefusal) { try rules.checkRemove(target, isActive: isActive) } catch {
        log(.warning, "rejecting member remove request of \(target.hex): \(error.text)")
        return done(.failure(RPCStatus(error)))
      }
    }
    var change = ConfChange()
    change.type = .removeNode
    change.nodeID = target.rawValue
    configure(change, done)
  }

  func updateMember(_ target: MemberID, peerURLs: [String], _ done: @escaping MembershipCompletion) {
    var change = ConfChange()
    change.type = .updateNode
    change.nodeID = target.rawValue
    change.context = MemberRecord(id: target, peerURLs: peerURLs).json
    configure(change, done)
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
    guard let record = membership[target] else { return done(.failure(.memberNotFound)) }
    guard record.isLearner else { return done(.failure(.memberNotLearner)) }
    guard isReady(learner: target) else { return done(.failure(.learnerNotReady)) }
    if isStrict {
      do throws(ReconfigurationRefusal) { try rules.checkPromote(target) } catch {
        log(.warning, "rejecting member promote request of \(target.hex): \(error.text)")
        return done(.failure(RPCStatus(error)))
      }
    }
    var change = ConfChange()
    change.type = .addNode
    change.nodeID = target.rawValue
    change.context = MemberRecord(id: target, peerURLs: []).changeContext(isPromotion: true)
    configure(change, done)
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
      guard let since = network.transport.activeSince(other) else { return false }
      return now - since >= .seconds(5)
    }
  }

  private func configure(_ change: ConfChange, _ done: @escaping MembershipCompletion) {
    var change = change
    change.id = requests.nextRequestID()
    configure(change, until: loop.now + requests.requestTimeout, done)
  }

  /// Proposes a change again if it was lost with its leader. Should the first one arrive after all, then the members refuse the
  /// second: its member is there already, or gone.
  private func configure(_ change: ConfChange, until deadline: Instant, _ done: @escaping MembershipCompletion)
  {
    requests.propose(change) { [unowned self] result in
      guard case .failed(let status) = result else { return done(.success(membership.members)) }
      if status == .timeoutLeaderFailure, loop.now < deadline {
        return configure(change, until: deadline, done)
      }
      done(.failure(status))
    }
  }

  // MARK: Leadership

  func transferLeadership(to target: MemberID, _ done: @escaping (Bool) -> Void) {
    replica.transferLeadership(to: target, now: loop.now, done)
  }

  /// The other voters that are connected, those with the oldest links first.
  var successors: [MemberID] {
    replica.confState.voters.map { MemberID($0) }
      .compactMap { id in network.transport.activeSince(id).map { (id, $0) } }
      .sorted { $0.1 < $1.1 }.map(\.0)
  }

  /// Transfers the leadership to one of the `successors`; false if there are not that many.
  func passLeadership(to successor: Int = 0, _ done: @escaping () -> Void = {}) -> Bool {
    guard let target = successors.dropFirst(successor).first else { return false }
    transferLeadership(to: target) { _ in done() }
    return true
  }
}

extension RPCStatus {
  init(_ refusal: ReconfigurationRefusal) {
    switch refusal {
    case .notEnoughStartedMembers: self = .notEnoughStartedMembers
    case .unhealthyCluster: self = .unhealthy
    case .learnerNotReady: self = .learnerNotReady
    }
  }
}
