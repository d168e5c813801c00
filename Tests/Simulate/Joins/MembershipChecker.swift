import EtcdBase
import EtcdRaft
import EtcdRecovery
import EtcdReplica
import EtcdStateMachine
import EtcdWire

/// Holds one deployment to docs/join.md. It judges by the Raft state of the members, their disks, and what the operator has done.
final class MembershipChecker {
  /// What a leader has seen in its present term.
  private struct Term {
    let number: UInt64
    var checkedIndex: UInt64
    var heardAt: [UInt64: Instant] = [:]
  }

  static let replaceAfter: TimeSpan = .seconds(20)
  /// Longer than a leader needs to notice that a member has failed.
  private static let noticeTime: TimeSpan = .seconds(5)

  /// The latest size that was acknowledged.
  var size: Int
  /// The sizes on which a leader may act, while a resize spreads.
  var sizes: ClosedRange<Int>
  /// Nothing that the manual names stands against a bootstrap, a recovery or a forced start. The first leader of a new history uses this up.
  var mayBeginHistory: Bool = false
  /// One member and the others take each other for Go etcd.
  var hasGoMember: Bool = false
  var removedByOperator: MemberID?
  /// Those that have had a leader, oldest first.
  private(set) var histories: [String] = []
  private var clusters: Set<ClusterID> = []
  /// The volume on which each member has started, and how much had been set aside there.
  private var directories: [MemberID: [Int]] = [:]
  private var removed: Set<MemberID> = []
  private var terms: [String: Term] = [:]
  private var ledAt: Instant?

  init(size: Int) {
    self.size = size
    sizes = size...size
  }

  /// For a deployment on copies of the volumes of another.
  func inherit(from original: MembershipChecker) {
    size = original.size
    sizes = original.sizes
    histories = original.histories
    clusters = original.clusters
    directories = original.directories
    removed = original.removed
  }

  // MARK: Starts

  func started(_ host: JoiningHost, _ replica: Replica) {
    let cluster = replica.stateMachine.membership.clusterID
    if !clusters.contains(cluster) {
      let isForeign = world.joins?.deployments.contains { $0.checker.clusters.contains(cluster) } == true
      expect(!isForeign, "\(host.name) has joined the cluster of another deployment")
      expect(mayBeginHistory, "\(host.name) bootstraps a cluster although it must wait:\n\(world.summary)")
      counts.add("bootstraps")
      clusters.insert(cluster)
    }
    inspect(host)
    let directory = [host.volume, host.copiesSetAside]
    expect(
      directories.updateValue(directory, forKey: replica.id) ?? directory == directory,
      "\(host.name) starts with the ID of another data directory")
    if host.contents?.id != replica.id { host.contents = JoiningHost.Contents(id: replica.id) }
  }

  /// Call it several times a second.
  func inspect(_ host: JoiningHost) {
    let isBroken = host.process == nil || !host.machine.drive.isWorking
    host.brokenSince = isBroken ? host.brokenSince ?? now : nil
    if let history = host.replica?.history.current { host.contents?.history = history.name }
    guard exchange(&host.checkedCopies, with: host.copiesSetAside) < host.checkedCopies,
      let contents = host.contents.take()
    else { return }
    counts.add("copies set aside")
    let hasTwin = host.deployment.hosts.contains { $0.contents?.id == contents.id }
    expect(
      removed.contains(contents.id) || contents.history != histories.last || hasTwin,
      "\(host.name) has set aside data that its cluster still uses")
    expect(
      ledAt.map { $0 > host.startedAt } == true, "\(host.name) has set its data aside without a leader's word")
  }

  func logged(_ line: String, at host: JoiningHost) {
    guard histories.count < 2 else { return }
    expect(
      !line.contains("another cluster or history") && !line.contains("lead different clusters"),
      "\(host.name) reports a cluster that does not run under its name: \(line)")
  }

  // MARK: Leaders

  /// Call it whenever the member's loop blocks, so that a change is judged by the facts at the time of its proposal.
  func observe(_ host: JoiningHost, _ replica: Replica) {
    guard replica.isLeader else { return }
    ledAt = now
    removed.formUnion(replica.stateMachine.membership.removed)
    if let history = replica.history.current?.name, !histories.contains(history) {
      expect(
        exchange(&mayBeginHistory, with: false), "\(host.name) leads a second cluster:\n\(world.summary)")
      histories.append(history)
    }
    let last = replica.node.log.lastIndex
    var term = terms[host.name] ?? Term(number: 0, checkedIndex: 0)
    if term.number != replica.node.term || term.checkedIndex > last {
      term = Term(number: replica.node.term, checkedIndex: last)
    }
    for progress in replica.node.progress where progress.silentTicks <= 1 || progress.id == host.id {
      term.heardAt[progress.id] = now
    }
    let first = max(term.checkedIndex + 1, replica.node.log.firstIndex)
    let entries = first > last ? [] : replica.node.log.entries(first..<last + 1, maxBytes: .max) ?? []
    for entry in entries where entry.type == .confChange {
      if let change = try? ConfChange(decoding: entry.data ?? []) { check(change, by: host, replica, term) }
    }
    term.checkedIndex = last
    terms[host.name] = term
  }

  private func check(_ change: ConfChange, by leader: JoiningHost, _ replica: Replica, _ term: Term) {
    let id = MemberID(change.nodeID)
    guard id != removedByOperator else { return }
    counts.add("changes of members")
    expect(!hasGoMember, "\(leader.name) changes the members beside Go etcd")
    let membership = replica.stateMachine.membership
    let voters = membership.voters
    func silence(_ id: MemberID) -> TimeSpan { term.heardAt[id.rawValue].map { now - $0 } ?? Self.replaceAfter }
    func isBroken(_ id: MemberID) -> Bool {
      leader.deployment.hosts.filter { $0.contents?.id == id }.allSatisfy { host in
        host.brokenSince.map { now - $0 > Self.noticeTime } == true
      }
    }
    let successors = membership.members.filter { $0.isLearner && !isBroken($0.id) }
    if change.type == .addNode {
      expect(successors.contains { $0.id == id }, "\(leader.name) promotes a learner that is not fit")
      expect(voters.count < sizes.upperBound, "\(leader.name) promotes a learner beyond the size")
    }
    guard change.type == .removeNode, let voter = voters.first(where: { $0.id == id }) else { return }
    if voters.count > sizes.lowerBound {
      expect(
        silence(id) > .seconds(1) || voters.allSatisfy { !isBroken($0.id) },
        "\(leader.name) removes the fit voter \(voter.name) before an unfit one")
    } else {
      expect(!successors.isEmpty, "\(leader.name) removes \(voter.name) without a successor")
      let wait = successors.contains { $0.name == voter.name } ? .seconds(1) : Self.replaceAfter.withoutDrift
      expect(silence(id) >= wait, "\(leader.name) replaces \(voter.name) after only \(silence(id).text)")
    }
  }
}
