import EtcdBase
import EtcdMirror
import EtcdProxyHistory
import EtcdRecovery
import EtcdReplica

// The proxy checks each process of a member before it first uses it, as a real one checks each connection.

extension SimulatedProxy {
  /// What the member would answer to `GET /history`. Nil stands for a Go member.
  func history(of member: SimulatedMember) -> History? {
    world.plan.hasGoMembers ? nil : member.replica.history.current
  }

  /// The cluster's data may have forked since the mirror's copy was loaded. Otherwise a mirror that finds a fork is mistaken.
  var mayChangeHistory: Bool { !world.hasOneHistory }

  /// Whether a request may go to the process at this place. `member` is nil if none runs there.
  func admits(_ member: SimulatedMember?, at place: Int) -> Bool {
    choice.replace(.endpoints, by: world.dataHosts.map(\.place))
    guard let member else {
      choice.report(answers: false, at: place)
      return false
    }
    let identity = ClusterIdentity(cluster: member.host.clusterID.rawValue, history: history(of: member))
    choice.report(identity, at: place)
    defer { scheduleTurn(after: 0) }
    while let change = choice.decide(at: now) {
      if case .moved = change { dropState() }
    }
    guard choice.verdict(on: identity) == .admit else { return false }
    mirror.membersReported(choice.followed?.history, now: now)
    if connected[place]?.member !== member {
      connected[place] = Connected(member: member)
      mirror.memberConnected(now: now)
    }
    return true
  }

  /// A real proxy probes all its members, so it notices those that are gone without sending them a request.
  func probeHealth() {
    guard mayChangeHistory, below(10) == 0 else { return }
    for host in world.dataHosts where !host.isUp { choice.report(answers: false, at: host.place) }
  }

  private func dropState() {
    mirror.dropState(now: now)
    connected = [:]
    forgetHistory()
  }

  /// Clients start again, and revisions may go back.
  func forgetHistory() {
    world.count(.mirrorDiscarded)
    watches.closeAll()
    shown = 0
  }

  struct Connected {
    weak var member: SimulatedMember?
  }
}
