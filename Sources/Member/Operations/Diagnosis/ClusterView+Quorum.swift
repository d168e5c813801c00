import EtcdBase

extension ClusterView {
  /// For an observer that knows only which voters it reaches.
  package init(reachingVoters reached: [Bool]) {
    self.init(
      members: reached.enumerated().map {
        Member(MemberID(UInt64($0 + 1)), name: "", $1 ? .fit : .unfit(.unreachable))
      })
  }

  /// The size of the quorum, if the safety function finds too few fit voters for it.
  package var unmetQuorum: Int? {
    if case .unsafe(.tooFewFit(_, let quorum)) = safety().verdict { quorum } else { nil }
  }

  /// The cluster as it would be if these members were fit.
  func excusing(_ isExcused: (Member) -> Bool) -> ClusterView {
    var view = self
    for index in members.indices where isExcused(members[index]) { view.members[index].standing = .fit }
    return view
  }
}

extension Standing {
  /// The member takes part in Raft and serves clients, although it may be unfit.
  var isWorking: Bool { cause.map { $0.stillReplicates || $0 == .lagging || $0 == .impaired(nil) } ?? true }
}
