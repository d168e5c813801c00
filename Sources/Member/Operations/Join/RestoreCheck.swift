import EtcdBase
import EtcdDiagnosis

/// Decides whether a freshly restored single member may start. It is its own quorum, so it would accept writes beside any other cluster
/// under the same name. Two such processes both listen before they ask, so at least one of them sees the other.
package struct RestoreCheck {
  package private(set) var presence: Presence
  /// Remembered, so that a restart of the other cluster does not let this one begin.
  private var rivalTitle: String?
  /// Only silence from this time on counts. A process that has just passed this check drops its connections as it becomes a member.
  private var silenceCountsFrom: Instant?

  package init(_ base: Presence) {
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
        && hasStopped?.contains($0.presence.historyLabel) != true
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
}
