import EtcdBase

/// The members of a cluster with their standing and their links: everything that decides whether a change is safe.
package struct ClusterView: Hashable, Sendable {
  package struct Member: Hashable, Sendable {
    package var id: MemberID
    package var name: String
    package var standing: Standing
    package var isLearner: Bool = false
    package var isWitness: Bool = false
    /// The witness has entries that this member lacks, and would refuse it its vote.
    package var isBehindWitness: Bool = false
    /// The leader reports that its entries arrive and are acknowledged.
    package var isReplicating: Bool = false
    /// It replies, and does not report a clock as etcd-swift does.
    package var mayRunGoEtcd: Bool = false
    package var links: [PeerLink]?

    package init(_ id: MemberID, name: String, _ standing: Standing) {
      (self.id, self.name, self.standing) = (id, name, standing)
    }
  }

  package var members: [Member]
  package var leader: MemberID?

  package init(members: [Member] = [], leader: MemberID? = nil) {
    (self.members, self.leader) = (members, leader)
  }

  package init(_ reports: [MemberReport]) {
    let leader = Self.leader(of: reports.compactMap(\.currentStatus))
    let leading = reports.first { $0.id == leader }?.currentStatus
    // A leader of ours reports each member that the witness stands in for as lagging. Go etcd does not.
    let witness = reports.first { $0.isWitness && $0.currentStatus?.reliesOnWitness == true }?.currentStatus
    self.leader = leader
    members = reports.map { report in
      var member = Member(report.id, name: report.name, Standing(report, leader: leading))
      (member.isLearner, member.isWitness, member.links) = (
        report.isLearner, report.isWitness, report.currentStatus?.links
      )
      member.isReplicating = leading?.followers?.contains { $0.id == report.id && $0.keepsUp } ?? false
      member.mayRunGoEtcd = !report.isWitness && report.currentStatus.map { $0.clock == nil } ?? false
      if let witness, report.id != leader {
        member.isBehindWitness = report.currentStatus?.isBehind(witness) ?? true
      }
      return member
    }
  }

  /// The leader of the newest term that has one.
  static func leader(of statuses: [MemberStatus]) -> MemberID? {
    statuses.filter { $0.leader != .none }.max { $0.term < $1.term }?.leader
  }

  package subscript(id: MemberID) -> Member? { members.first { $0.id == id } }

  package var voters: [Member] { members.filter { !$0.isLearner } }

  /// Whether messages pass in both directions between two members; nil if that is unknown.
  package func areLinked(_ a: Member, _ b: Member) -> Bool? {
    if a.id == leader && b.isReplicating || b.id == leader && a.isReplicating { return true }
    let reported = [(a, b), (b, a)].compactMap { own, other in own.links.map { $0.first { $0.id == other.id } }
    }
    // A follower without a link to its leader would not report that leader.
    if reported.isEmpty { return a.id == leader || b.id == leader ? true : nil }
    let open = reported.compactMap { $0 }
    guard open.count == reported.count || open.contains(where: \.isOneSided) else { return false }
    // With a long `--raft-read-timeout`, a dead stream stays open for a while.
    return open.allSatisfy { $0.age ?? .zero <= Limits.Peer.silenceTime } ? true : nil
  }

  /// The pairs of these members for which `areLinked` has the given result.
  package func pairs(among members: [Member], linked state: Bool?) -> [(Member, Member)] {
    members.indices.flatMap { first in
      members[(first + 1)...].filter { areLinked(members[first], $0) == state }.map { (members[first], $0) }
    }
  }
}

/// A row of the member list, and what an observer has learned about that member.
package struct MemberReport: Sendable {
  package var id: MemberID
  /// The ID in hexadecimal if the member has not started.
  package var name: String
  package var hasStarted: Bool
  package var isLearner: Bool
  package var isWitness: Bool
  package var status: MemberStatus?
  /// The time since `status` was received.
  package var age: TimeSpan = .zero
  /// The member was asked, and did not respond.
  package var isUnreachable: Bool = false
  /// It lags, and has applied nothing while the observer waited.
  package var isStuck: Bool = false

  package init(_ id: MemberID, name: String, isLearner: Bool, isWitness: Bool) {
    (self.id, self.isLearner, self.isWitness) = (id, isLearner, isWitness)
    (self.name, hasStarted) = (name.isEmpty ? id.hex : name, !name.isEmpty)
  }

  var currentStatus: MemberStatus? { age <= Limits.Diagnosis.statusLifetime ? status : nil }
}

/// Gives the automatic actions of a member their view of the cluster.
package protocol ClusterObserver: AnyObject {
  /// From replication and the periodic probes, so parts may be a few seconds old. Only a leader's view is complete.
  var recentView: ClusterView { get }

  /// Asks all members now, which makes idle ones test their disks. No response predates this call.
  func examine(_ done: @escaping (ClusterFacts) -> Void)
}
