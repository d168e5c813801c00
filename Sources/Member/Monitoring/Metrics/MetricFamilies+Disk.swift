import EtcdTelemetry

// Rows MET-06 and MET-10: the log, snapshots and the store's file.

extension MetricFamily {
  static let diskFamilies: [MetricFamily] = [
    .histogram(
      "etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.",
      \.counters.walSync),
    // A gauge in etcd, too.
    .gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.", \.counters.walBytes),
    // As etcd 3.5.
    .histogram(
      "etcd_disk_wal_write_duration_seconds", "The latency distributions of write called by WAL.",
      \.counters.walWrite),
    .histogram(
      "etcd_disk_backend_commit_duration_seconds", "The latency distributions of commit called by backend.",
      \.counters.backendCommit),
    .histogram(
      "etcd_disk_backend_snapshot_duration_seconds", "The latency distribution of backend snapshots.",
      \.counters.backendSnapshot),
    .histogram(
      "etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.",
      \.counters.backendDefragment),
    .gauge(
      "etcd_disk_defrag_inflight",
      "Whether or not defrag is active on the member. 1 means active, 0 means not.",
      \.counters.defragmentsUnderWay),
    // Ours alone.
    .gauge(
      "etcd_disk_free_bytes", "Free space on the disk of the store or of the WAL, whichever has less.",
      \.diskFreeBytes),
    .gauge("etcd_disk_size_bytes", "Total size of the disk reported by etcd_disk_free_bytes.", \.diskBytes),
    // A commit of our store writes and syncs; it neither rebalances nor spills, so those two stay empty.
    .histogram(
      "etcd_debugging_disk_backend_commit_write_duration_seconds",
      "The latency distributions of commit.write called by bboltdb backend.", \.counters.backendCommit),
    .histogram(
      "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
      "The latency distributions of commit.rebalance called by bboltdb backend."
    ) { _ in Histogram(.latency) },
    .histogram(
      "etcd_debugging_disk_backend_commit_spill_duration_seconds",
      "The latency distributions of commit.spill called by bboltdb backend."
    ) { _ in Histogram(.latency) },
    .histogram(
      "etcd_snap_fsync_duration_seconds", "The latency distributions of fsync called by snap.",
      \.counters.snapWrite),
    .histogram(
      "etcd_debugging_snap_save_marshalling_duration_seconds",
      "The marshalling cost distributions of save called by snapshot.", \.counters.snapMarshalling),
    .histogram(
      "etcd_debugging_snap_save_total_duration_seconds",
      "The total latency distributions of save called by snapshot.", \.counters.snapSave),
    .histogram(
      "etcd_snap_db_fsync_duration_seconds", "The latency distributions of fsyncing .snap.db file",
      \.counters.snapStoreSync),
    .histogram(
      "etcd_snap_db_save_total_duration_seconds", "The total latency distributions of v3 snapshot save",
      \.counters.snapStoreSave),
    .gauge(
      "etcd_backup_last_success_timestamp_seconds",
      "Unix time of the newest state that can be restored from the backups of this member, as checked against the target; 0 if there is none.",
      \.lastGoodBackup),
    .gauge(
      "etcd_backup_enabled", "1 if --backup-dir is set on this member, 0 otherwise.", \.makesBackups),
    .counter(
      "etcd_backup_failures_total", "The total number of backup files that could not be written or checked.",
      \.backupFailures),
    .counter(
      "etcd_backup_written_bytes_total", "The total number of bytes written to --backup-dir.", \.backupBytes),
  ]
}
