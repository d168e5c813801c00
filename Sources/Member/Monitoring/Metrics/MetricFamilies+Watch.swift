import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdWatchers

// Row MET-12: watchers and leases; and how far the slowest watcher is behind.

extension MetricFamily {
  static let watchAndLeaseFamilies: [MetricFamily] = [
    .gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.", \.watches.streams),
    .gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.", \.watches.watchers),
    .gauge(
      "etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.",
      \.watches.slowWatchers),
    .counter(
      "etcd_debugging_mvcc_events_total", "Total number of events sent by this member.", \.watches.events),
    .gauge(
      "etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.",
      \.watches.pendingEvents),
    .gauge(
      "etcd_mvcc_watch_lag_revisions",
      "Number of revisions by which the slowest watcher is lagging.", \.watchLag),
    .histogram(
      "etcd_debugging_server_watch_send_loop_watch_stream_duration_seconds",
      "The total duration in seconds of running through the send loop watch stream response all events.",
      \.watchTimes.responses),
    .histogram(
      "etcd_debugging_server_watch_send_loop_watch_stream_duration_per_event_seconds",
      "The average duration in seconds of running through the send loop watch stream response, per event.",
      \.watchTimes.events),
    .histogram(
      "etcd_debugging_server_watch_send_loop_control_stream_duration_seconds",
      "The total duration in seconds of running through the send loop control stream response.",
      \.watchTimes.creations),
    .histogram(
      "etcd_debugging_server_watch_send_loop_progress_duration_seconds",
      "The total duration in seconds of running through the progress loop control stream response.",
      \.watchTimes.progress),
    .counter("etcd_debugging_lease_granted_total", "The total number of granted leases.", \.leases.granted),
    .counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.", \.leases.revoked),
    .counter(
      "etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.", \.leases.renewed
    ),
    .histogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", \.counters.leaseTTLs),
    .counter(
      "etcd_debugging_server_lease_expired_total", "The total number of expired leases.",
      \.counters.leasesExpired),
  ]
}
