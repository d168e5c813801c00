extension ClusterFacts {
  /// Whether a member can be stopped, and the sentence that says so. `isSafe` is nil if that is unknown.
  ///
  /// - Parameter allowsOutage: a cluster that is too small to ever run without one of its voters does not object.
  package func verdict(onStopping member: Member, allowsOutage: Bool) -> (isSafe: Bool?, text: String) {
    switch member.isLearner ? .safe : view.safety(after: [.stop(member.id)]).verdict {
    case .safe: (true, "\(member.title) can be stopped")
    case .unsafe(.tooSmall) where allowsOutage:
      (true, "\(member.title) can be stopped, but the cluster accepts no writes until it is back")
    case .unsafe(let hazard): (false, "stopping \(member.title) would stop the cluster: \(hazard.text)")
    case .unknown(let hazard): (nil, "cannot tell whether \(member.title) can be stopped: \(hazard.text)")
    }
  }
}
