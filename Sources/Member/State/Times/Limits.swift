import EtcdBase

extension Limits.Backup {
  /// Members apply an entry within this time of each other. A larger difference in their backups comes from a wrong clock.
  package static var clockSlack: TimeSpan { .seconds(10) }
}

extension Limits {
  /// Mapping a point in time to a revision.
  package enum Times {
    /// An entry whose earliest and latest commit times are further apart is reported as uncertain. Clocks may differ by as much.
    package static var precision: TimeSpan { .seconds(1) }
    /// Between two probes. The rest of `precision` is left for the next tick, the leader's next heartbeat and the network.
    package static var probeInterval: TimeSpan { .milliseconds(350) }
    /// A probe waits for the leader's next heartbeat only if heartbeats are at least this frequent.
    package static var sharedHeartbeat: TimeSpan { .milliseconds(100) }
    /// Probes that wait for their response, or for their entries to be applied.
    package static var pendingProbes: Int { 32 }
  }
}
