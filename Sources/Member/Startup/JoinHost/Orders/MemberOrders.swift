import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdJoin
import EtcdPeers
import EtcdStartPlan
import EtcdTelemetry
import EtcdTransport

/// The recovery orders of a running member, with or without `--join`.
package final class MemberOrders: OrderTaker {
  /// Set when the member must stop, and go on as this says.
  package var handover: Handover? { didSet { hasHandover = handover != nil } }
  /// Each turn asks for this, and reading `handover` would copy hundreds of bytes.
  package private(set) var hasHandover: Bool = false
  private let member: MemberContext
  package let agent: JoinAgent?
  private let observer: any ClusterObserver
  private let status: () -> MemberStatus
  private let base: Presence
  private let restorer: Restorer?
  private var dispatcher: OrderDispatcher?

  package init(
    _ member: MemberContext, after previous: Handover?, _ agent: JoinAgent?, _ observer: any ClusterObserver,
    _ dialer: PeerCall.Dialer,
    status: @escaping () -> MemberStatus,
    requireRoot: @escaping RootCheck
  ) throws {
    (self.member, self.agent, self.observer, self.status) = (member, agent, observer, status)
    base = Presence(member.settings)
    restorer =
      agent == nil
      ? nil
      : Restorer(member.settings, member.loop, isServing: true, log: member.log)
    try? PreparedData(member.settings.directory).remove()
    dispatcher = try OrderDispatcher(
      self, after: previous, member.settings, member.loop, dialer: dialer, restorer: restorer,
      requireRoot: requireRoot,
      log: member.log)
  }

  package func stop() { restorer?.stop() }

  package func pages(isPeerPort: Bool) -> [String: Route] { dispatcher?.pages(isPeerPort: isPeerPort) ?? [:] }

  var roll: RollCall {
    var own = agent?.presence ?? base
    if agent == nil { own.describe(member, status()) }
    return RollCall(own, agent?.surveyor.survey, now: member.loop.clock)
  }

  func examine(_ done: @escaping (RollCall, Safety.Hazard?) -> Void) {
    observer.examine { [unowned self] facts in
      var roll = roll
      roll.add(facts)
      done(roll, facts.view.safety(after: [.stop(roll.own.id)]).hazard)
    }
  }

  func obey(_ next: Handover) { handover = next }
}
