import EtcdBase
import EtcdTelemetry

/// The progress and the findings of the background scrub.
package struct ScrubFigures {
  package var passes: UInt64 = 0
  package var bytes: UInt64 = 0
  package var isRunning: Bool = false
  /// Unix time. 0 before the first pass.
  package var lastEndSeconds: Int64 = 0
  package var lastDuration: TimeSpan = .zero
  package var storeFindings: UInt64 = 0
  package var logFindings: UInt64 = 0
  package var snapshotFindings: UInt64 = 0
  /// The store is damaged, and no other member can repair it.
  package var isStoreDamaged: Bool = false
}

extension MetricFamily {
  static let scrubFamilies: [MetricFamily] = [
    .counter(
      "etcd_disk_scrub_passes_total",
      "The total number of completed scrubs of the store, the WAL and the raft snapshot.",
      \.counters.scrub.passes),
    .counter(
      "etcd_disk_scrub_bytes_total", "The total number of bytes that scrubs have read.", \.counters.scrub.bytes),
    .gauge(
      "etcd_disk_scrub_inflight", "1 if a scrub is running, 0 otherwise.",
      \.counters.scrub.isRunning),
    .gauge(
      "etcd_disk_scrub_last_timestamp_seconds", "The Unix time at which the last scrub was completed.",
      \.counters.scrub.lastEndSeconds),
    .gauge(
      "etcd_disk_scrub_last_duration_seconds", "The duration of the last completed scrub.",
      \.counters.scrub.lastDuration.seconds),
    .vector(
      .counter, "etcd_disk_damage_found_total",
      "The total number of times that this process has found damage, by file."
    ) {
      $1.sample("file=\"snapshot\"", $0.counters.scrub.snapshotFindings)
      $1.sample("file=\"store\"", $0.counters.scrub.storeFindings)
      $1.sample("file=\"wal\"", $0.counters.scrub.logFindings)
    },
    .gauge(
      "etcd_disk_store_damaged",
      "1 if the store is damaged and no other member can repair it, 0 otherwise.",
      \.counters.scrub.isStoreDamaged),
  ]
}
