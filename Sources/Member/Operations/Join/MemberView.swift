import EtcdBase
import EtcdDiagnosis

/// What a running member concludes from the survey about the other members of its cluster.
package struct MemberView {
  package let own: Presence
  package let peers: [Presence]
  /// The process that each member ID stands for, including this one. Peer links use its URLs, even before the cluster has recorded them.
  package let holders: [MemberID: Presence]
  /// The candidates that ask to join this cluster and can be reached, ordered by name.
  let candidates: [Presence]
  /// Members whose address replies but does not take part, with the reason.
  package let foreigners: [MemberID: String]
  /// Set if another cluster or history runs under the same name. Only an operator can tell which one has the right data.
  package let rivalry: Finding?
  /// An operator has recovered the cluster from another member, so this one must stop.
  package let isSuperseded: Bool
  package let routes: PeerRoutes

  /// - Parameters:
  ///   - former: the routes of the previous view, or of the lobby.
  ///   - isForked: whether the committed log of a process contradicts that of this member. Such a process belongs to another cluster.
  package init(
    _ own: Presence, _ survey: Survey, routes former: PeerRoutes = PeerRoutes(), now: Instant,
    isForked: (Presence) -> Bool = { _ in false }
  ) {
    let reachable = survey.sightings(now: now).filter(\.isReachable)
    let named = reachable.filter { $0.relation == .confirmed }.map(\.presence)
    self.own = own
    // Members that have recorded each other's addresses stay together, whatever DNS says.
    let members = reachable.filter {
      $0.relation.allowsPeer || $0.presence.records(own) && own.records($0.presence)
    }
    .map(\.presence).filter { $0.stage == .member && $0.belongs(with: own) }
    isSuperseded = named.contains { $0.leads && $0.supersedes(own) }
    // A fork counts without a leader too, because the two sides disrupt each other's elections when they meet.
    let forks = members.filter(isForked)
    rivalry = named.first { $0.leads && !$0.belongs(with: own) }?.asRival ?? forks.first?.asFork
    peers = members.filter { member in !forks.contains { $0.process == member.process } }
    candidates = named.filter { $0.stage == .empty && $0.cluster == own.cluster && own.seat($0.id) == nil }
    var holders = Dictionary(peers.map { ($0.id, $0) }) { $1.peerURLs == own.seat($1.id)?.peerURLs ? $1 : $0 }
    holders[own.id] = own
    self.holders = holders
    routes = PeerRoutes(own, peers: holders.values.sorted { $0.id < $1.id }, survey, former: former, now: now)
    var foreigners: [MemberID: String] = [:]
    for seat in own.seats where holders[seat.id] == nil {
      foreigners[seat.id] = seat.peerURLs.compactMap { survey.reply(at: $0, now: now).foreignReason }.last
    }
    self.foreigners = foreigners
  }

  package var leader: Presence? { own.leads ? own : peers.first(where: \.leads) }

  /// A peer of the same history has applied this member's removal. It may be one that this member has no link to.
  package var isRemoved: Bool { peers.contains { $0.removed == own.id } }

  /// For `JoinRecord.unmanaged`.
  ///
  /// - Parameter isLinked: a link proves that the program at a learner's address is that learner.
  package func unmanagedLearners(isLinked: (MemberID) -> Bool) -> [MemberID] {
    own.seats.filter { seat in
      seat.isLearner && holders[seat.id] == nil
        && (seat.isUnmanaged || leader?.seat(seat.id)?.isUnmanaged == true
          || foreigners[seat.id] != nil && isLinked(seat.id))
    }.map(\.id)
  }

  /// Another process that runs on a clone of this member's volume, and for which this one must stop.
  package var prevailingTwin: Presence? {
    peers.first { twin in
      guard twin.id == own.id else { return false }
      guard !(own.leads && twin.leads), let holder = leader?.seat(own.id)?.holder else {
        return twin.outranks(own)
      }
      return holder == twin.process
    }
  }

  /// The size that this member should store.
  ///
  /// - Parameter configured: `--cluster-size`. The leader uses it if no member has a size, but never to shrink a cluster.
  package func latestSize(configured: Int) -> ClusterSize? {
    let known = ([own] + peers.filter { $0.cluster == own.cluster }).compactMap(\.size).filter { $0.voters > 0 }
      .max()
    return known ?? (own.leads ? ClusterSize(max(configured, own.seats.count(where: \.isDataVoter))) : nil)
  }

  /// Whether a resize may be acknowledged: every quorum contains a voter that has stored it.
  package func isDurable(_ size: ClusterSize) -> Bool {
    let voters = own.seats.filter(\.isDataVoter)
    return voters.count { holders[$0.id]?.size ?? ClusterSize() >= size } > voters.count / 2
  }

  /// The size that a quorum reports. A witness stores none, and `isDurable` allows for that.
  var agreedSize: Int? {
    let voters = own.seats.filter { !$0.isLearner }
    guard let size = own.size,
      voters.count(where: { $0.isWitness || holders[$0.id]?.size == size }) > voters.count / 2
    else { return nil }
    return Int(size.voters)
  }
}
