import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdInterfaces
import EtcdJoinHost
import EtcdMonitoring
import EtcdPeers
import EtcdReplica
import EtcdStateMachine
import EtcdTransport

extension Member {
  var status: MemberStatus {
    updatePhase()
    var status = peers.phases.status(of: driver.replica.status)
    status.protocolLevel = Int64(ProtocolLevel.current.number)
    status.isStoreDamaged = context.metrics.scrub.isStoreDamaged
    status.isDefragmenting = housekeeping.defragmenter.isBusy
    status.usesJoin = settings.join.isOn
    status.links = peers.transport.openLinks
    status.peerPort = checks.history.peerPort?.state
    status.clientTLS = ports.clients.clientGate.map { $0.requiresTLS ? .required : .optional }
    return status
  }

  /// Also called with every tick, so that the age of a phase does not depend on when somebody asks.
  func updatePhase() {
    let phases = peers.phases
    if gracefulExit != nil || exit != nil {
      phases.enter(.stopping, "this member is shutting down")
    } else if phases.hasTransfer {
      phases.enter(.receiving, "this member is receiving the leader's store")
    } else if ports.clients.isServing {
      phases.enter(.serving, nil)
    } else if let shortage = peers.transferShortage {
      phases.enter(
        .waiting,
        "this member has no disk space for the leader's store: \(shortage). Free some space or enlarge the disk"
      )
    } else if driver.leaderID == 0 {
      phases.enter(.waiting, join?.outageText ?? "this member has data, and waits for a leader")
    } else {
      phases.enter(.starting, "this member is catching up")
    }
  }

  /// Clients wait until the member serves, as with Go etcd. With `--join`, they are disconnected if that takes longer than a restart.
  func reportStatusUntilServing(_ held: [DetachedClient]) {
    let delay = peers.phases.remainingQuietTime
    let begin = { [unowned self] in
      guard !ports.clients.isServing else { return }
      var pages = WaitingPages(settings) { [unowned self] in status }
      pages.recoveryPages = orders?.pages(isPeerPort: false) ?? [:]
      pages.memberMetrics = { [unowned self] in MetricFamily.page(of: metricsSnapshot) }
      ports.clients.start(
        standIn: pages.clientStandIn(
          patience: settings.restartPatience - delay, then: join == nil ? .hold : .refuse, loop, log: log))
    }
    if held.isEmpty { return housekeeping.once(after: delay, begin) }
    begin()
    ports.clients.adopt(held)
  }
}
