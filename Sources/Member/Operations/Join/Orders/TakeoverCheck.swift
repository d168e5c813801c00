import EtcdBase
import EtcdDiagnosis

/// Decides whether the coordinator of a `Takeover` switches or withdraws.
package struct TakeoverCheck {
  package enum Step: Equatable {
    case wait(String)
    case commit
    /// The takeover is withdrawn, and the process starts as it would have without it.
    case resume
  }

  package private(set) var presence: Presence
  private let takeover: Takeover
  private var fence: Fence
  private let isForced: Bool
  private let began: Instant
  private var withdrawal: (reason: String, time: Instant)?

  /// - Parameter fence: as of the order, when the others were still running.
  package init(_ own: Presence, _ takeover: Takeover, _ fence: Fence, isForced: Bool, now: Instant) {
    presence = own
    presence.takeover = takeover
    self.takeover = takeover
    self.fence = fence
    self.isForced = isForced
    began = now
  }

  package mutating func step(_ survey: Survey, now: Instant) -> Step {
    if let withdrawal {
      return now - withdrawal.time < Limits.Join.withdrawalTime ? .wait(withdrawal.reason) : .resume
    }
    let others = survey.sightings(now: now)
    let pledged = others.map(\.presence).filter { $0.pledges.contains(takeover) }
    let running = others.filter { $0.relation.allowsPeer && !pledged.contains($0.presence) }.map(\.presence)
    fence.update(from: [presence] + pledged)
    let missing = fence.missing(stopped: [presence] + pledged, running: running)
    let haveAllPledged = pledged.count >= takeover.processes.count
    if missing.isEmpty || isForced, haveAllPledged || now - began >= Limits.Join.pledgeTime { return .commit }
    guard haveAllPledged || now - began >= Limits.Join.takeoverTime else {
      return .wait("this member is stopping the others before it begins a new timeline")
    }
    let reason =
      "the command was canceled, and the members continue with their data, because "
      + RollCall.text(missing: missing)
    withdrawal = (reason, now)
    // By the new number, `etcdctl` sees that the command has ended.
    presence.process &+= 1
    presence.takeover = nil
    presence.hasWithdrawn = true
    return .wait(reason)
  }
}
