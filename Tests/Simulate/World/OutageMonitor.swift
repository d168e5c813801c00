import EtcdBase

/// Tells `LeaseTruth` when the faults leave no member with a quorum.
final class OutageMonitor {
  func run() {
    // The voters could be any set, and a delayed message could arrive during the outage.
    guard !world.plan.changesMembers else { return }
    var delayedAt = now
    var outageStart: Instant?
    while true {
      sleep(.milliseconds(20))
      if fabric.impairments.contains(where: { $0.kind.delays }) {
        delayedAt = now
      }
      outageStart = mayHaveQuorum || now - delayedAt < .seconds(5) ? nil : outageStart ?? now
      // Two heartbeat intervals count against a lease, and the margin covers the last responses.
      guard let start = outageStart.map({ $0 + world.plan.heartbeatInterval * 2 + .milliseconds(60) }),
        start < now
      else { continue }
      truth.leases.noteOutage(start..<now)
    }
  }

  private var mayHaveQuorum: Bool {
    let running = world.members.filter(\.isRunning)
    return running.contains { host in running.count { host.reaches($0) } > world.members.count / 2 }
  }
}

extension MemberHost {
  /// Whether packets between the peer ports arrive in both directions.
  func reaches(_ other: MemberHost) -> Bool {
    let route = Route(from: machine, to: other.machine, port: 2380)
    return !fabric.isCut(route) && !fabric.isCut(route.reversed)
  }
}
