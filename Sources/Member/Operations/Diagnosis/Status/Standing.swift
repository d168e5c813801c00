import EtcdBase

/// Whether the cluster can count on a member. This is the one definition of a healthy member.
package enum Standing: Hashable, Sendable {
  case fit
  case unfit(Cause)
  case unknown

  package enum Cause: Hashable, Sendable {
    case notStarted
    case unreachable
    /// Any phase but `serving`.
    case phase(MemberStatus.Phase)
    /// Nil if only a heartbeat response has reported it.
    case impaired(Impairment?)
    case noLeader
    case otherHistory
    case damagedStore
    case stuck
    case lagging
  }

  /// - Parameter leader: the status of the newest leader, if it is known.
  init(_ report: MemberReport, leader: MemberStatus?) {
    let progress = leader?.followers?.first { $0.id == report.id }
    let replication = progress.map { Standing($0) }
    guard let status = report.currentStatus else {
      self =
        !report.hasStarted
        ? .unfit(.notStarted) : report.isUnreachable ? .unfit(.unreachable) : replication ?? .unknown
      return
    }
    if let cause = Cause(status, leader: leader) ?? (report.isStuck ? .stuck : replication?.cause) {
      self = .unfit(cause)
    } else if !report.isWitness, Self.lag(of: status, progress, behind: leader) > Threshold.lateEntries {
      self = .unfit(.lagging)
    } else {
      // Without a term or the leader's word, all that is known is that the process runs.
      self = status.isDiskUnverified || status.term == 0 && progress == nil ? .unknown : .fit
    }
  }

  /// The part that replication alone shows. A leader chooses its successor by this, because it cannot wait for statuses.
  package init(_ progress: FollowerProgress) {
    self = !progress.keepsUp ? .unfit(.lagging) : progress.reportsFit ? .fit : .unfit(.impaired(nil))
  }

  package var cause: Cause? { if case .unfit(let cause) = self { cause } else { nil } }

  /// The committed entries that a member has not applied. Indexes from two statuses are compared only if there is no alternative, because
  /// the statuses may have different ages.
  private static func lag(of status: MemberStatus, _ progress: FollowerProgress?, behind leader: MemberStatus?)
    -> UInt64
  {
    func gap(_ ahead: UInt64, _ behind: UInt64) -> UInt64 { ahead - min(ahead, behind) }
    guard status.appliedIndex > 0 else { return 0 }
    return max(
      gap(status.committedIndex, status.appliedIndex),
      gap(leader?.committedIndex ?? 0, progress?.matchIndex ?? status.appliedIndex))
  }
}

extension Standing.Cause {
  /// What a member's own status shows, the most specific cause first.
  fileprivate init?(_ status: MemberStatus, leader: MemberStatus?) {
    if let impairment = status.impairment, impairment.preventsServing {
      self = .impaired(impairment)
    } else if let own = status.history, let leading = leader?.history, own != leading {
      self = .otherHistory
    } else if let phase = status.phase, phase != .serving {
      self = .phase(phase)
    } else if !status.mayHaveLeader {
      self = .noLeader
    } else if let impairment = status.impairment {
      self = .impaired(impairment)
    } else if status.isStoreDamaged {
      self = .damagedStore
    } else {
      return nil
    }
  }

  /// The member cannot be relied on, but still helps the current leader to commit entries.
  var stillReplicates: Bool {
    if case .impaired(let impairment?) = self { !impairment.preventsServing } else { self == .damagedStore }
  }

  /// A clause about the member.
  package var text: String {
    switch self {
    case .notStarted: "it has not started"
    case .unreachable: "it does not reply"
    case .phase(.receiving): "it is receiving the leader's store"
    case .phase(.repairing): "it is repairing its data"
    case .phase(let phase): "it is \(phase.rawValue)"
    case .impaired(let impairment): impairment?.text ?? "it has not confirmed to the leader that it is fit"
    case .noLeader: "it has no leader"
    case .otherHistory: "its data belongs to another history"
    case .damagedStore: "its store is damaged"
    case .stuck: "it applies no entries"
    case .lagging: "it does not keep up with the leader"
    }
  }
}
