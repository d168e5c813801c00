import EtcdBase
import EtcdDiagnosis

/// Decides whether a freshly restored single member may start. It is its own quorum, so it would accept writes beside any other cluster
/// under the same name. Two such processes both listen before they ask, so at least one of them sees the other.
package struct RestoreCheck {
  package private(set) var presence: Presence
  private let record: JoinRecord
  /// Remembered, so that a restart of the other cluster does not let this one begin.
  private var rivalTitle: String?
  /// Only silence from this time on counts. A process that has just passed this check drops its connections as it becomes a member.
  private var silenceCountsFrom: Instant?

  /// - Parameter record: what `etcdctl cluster restore` has stored with the data. An offline restore leaves none.
  package init(_ base: Presence, _ record: JoinRecord = JoinRecord()) {
    self.record = record
    presence = base
    presence.stage = .starting
  }

  /// Why the member must wait; nil if it may start.
  ///
  /// - Parameter hasStopped: the histories that the restore has stopped, unless it was forced. Their members wait for this one, so only
  ///   a later timeline is a reason to wait.
  package mutating func step(_ survey: Survey, hasStopped: [String]? = nil, now: Instant) -> String? {
    let rival = survey.others(now: now).first {
      ($0.mayShareName
        || hasStopped != nil && $0.presence.superseded.contains { hasStopped?.contains($0) == true })
        && [.starting, .member].contains($0.presence.stage)
        && hasStopped?.contains($0.presence.historyLabel) != true && !hasJoined($0.presence)
    }
    if rival?.relation == .confirmed {
      (rivalTitle, presence.stage) = (rivalTitle ?? rival?.presence.title, .sidelined)
    }
    if let title = rivalTitle ?? rival?.presence.title {
      return presence.finding(
        .restoredBeside(title), .when(.keeping([presence.name]), .replaceRunningCluster),
        .when(.keeping([title]), .run(.rejoin(presence.name)))
      ).line
    }
    let reason = "this member has restored data, and checks that no other cluster is running"
    if hasStopped != nil { return survey.isComplete ? nil : reason }
    for (address, reply) in survey.replies(now: now) {
      if let text = reply.foreignReason { return "\(reason). \(address) may have data: \(text)" }
    }
    if let address = survey.busyAddresses(now: now).first { return "\(reason). \(address) is starting" }
    if let failure = survey.lookupFailure { return "\(reason): \(failure)" }
    guard survey.isComplete else { return reason }
    let time = silenceCountsFrom ?? now + Limits.Join.startCheckTime
    silenceCountsFrom = time
    return survey.hasSilence(before: time) ? reason : nil
  }

  /// Whether the other process belongs to the timeline that this member began before a crash. The identity of that timeline is saved in the
  /// background, so it may be lost. The member ID is unique to the restore, and is saved before the first start.
  private func hasJoined(_ other: Presence) -> Bool {
    let seats = other.seats.isEmpty ? other.known?.seats ?? [] : other.seats
    // A recovery on the other process would have superseded one more history.
    return seats.contains { $0.id == record.id } && other.superseded.allSatisfy(record.superseded.contains)
  }
}
