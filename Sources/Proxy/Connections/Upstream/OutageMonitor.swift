import EtcdBase
import EtcdEvent

/// The proxy's verdict about its cluster: serving, or in an outage. `OutageVerdict` has the rule, and this class collects the evidence.
package final class OutageMonitor {
  private unowned let members: UpstreamMembers
  private var verdict: OutageVerdict = OutageVerdict()
  private var waiters: [() -> Void] = []
  private lazy var timer: Timer = Timer(members.loop) { [unowned self] in review() }

  init(_ members: UpstreamMembers) { self.members = members }

  package var isOn: Bool { verdict.isOn }

  /// Calls `done` once a member with a leader has answered after this call, or the outage is on. In an outage, it does so at once.
  package func whenDecided(_ done: @escaping () -> Void) {
    if isOn { return done() }
    waiters.append(done)
    verdict.asked(at: members.now)
    if !timer.isRunning { timer.every(Limits.Outage.reviewInterval) }
  }

  /// A member with a leader has answered, or has sent newer data.
  package func answered() {
    verdict.answered(at: members.now)
    decided()
  }

  private func review() {
    verdict.review(
      isUnreachable: members.table.records.allSatisfy { $0.state == .unreachable }, at: members.now)
    if isOn { return decided() }
    for pool in members.pools { members.probeSoon(pool.endpoint) }
  }

  private func decided() {
    timer.cancel()
    for done in exchange(&waiters, with: []) { done() }
  }
}
