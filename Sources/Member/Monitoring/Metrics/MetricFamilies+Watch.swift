import StateMachine
import Watchers

// Row MET-12: watchers and leases; and how far the slowest watcher is behind.

extension MetricFamily {
  static let watchAndLeaseFamilies: [MetricFamily] = [
    .gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.") {
      Double($0.watches.streams)
    },
    .gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.") {
      Double($0.watches.watchers)
    },
    .gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.") {
      Double($0.watches.slowWatchers)
    },
    .counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.") {
      $0.watches.events
    },
    .gauge("etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.") {
      Double($0.watches.pendingEvents)
    },
    .gauge(
      "etcd_mvcc_watch_lag_revisions",
      "Revisions that the slowest watcher has not received yet; 0 if none is behind."
    ) { Double($0.watchLag) },
    .counter("etcd_debugging_lease_granted_total", "The total number of granted leases.") {
      $0.leases.granted
    },
    .counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.") {
      $0.leases.revoked
    },
    .counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.") {
      $0.leases.renewed
    },
    .histogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.") { $0.counters.leaseTTLs },
    .counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.") {
      $0.counters.leasesExpired
    },
  ]
}
