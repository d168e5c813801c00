import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdV2Tree

// Rows MET-07 and MET-12: the key space and the tree of the v2 API.

extension MetricFamily {
  static let storeFamilies: [MetricFamily] =
    keySpaceFamilies + [
      .gauge(
        "etcd_mvcc_db_total_size_in_use_in_bytes",
        "Total size of the underlying database logically in use in bytes.", \.storeBytesInUse),
      // Includes the loop's own transaction, and the frozen views of snapshots and hashes.
      .gauge(
        "etcd_mvcc_db_open_read_transactions", "The number of currently open read transactions", \.storeReaders),
      .histogram(
        "etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.",
        \.counters.hash),
      .histogram(
        "etcd_mvcc_hash_rev_duration_seconds",
        "The latency distribution of storage hash by revision operation.", \.counters.hashAtRevision),
      .gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.", \.keyCount),
      .gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.", \.currentRevision),
      .gauge(
        "etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.",
        \.compactRevision),
      .gauge(
        "etcd_debugging_mvcc_total_put_size_in_bytes", "The total size of put kv pairs seen by this member.",
        \.store.putBytes),
    ] + compactionFamilies + treeFamilies

  /// Each has its current name, and the older one that some dashboards still use.
  private static let keySpaceFamilies: [MetricFamily] = [
    .counter("etcd_mvcc_put_total", "Total number of puts seen by this member.", \.store.puts),
    .counter("etcd_debugging_mvcc_put_total", "Total number of puts seen by this member.", \.store.puts),
    .counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", \.store.deletes),
    .counter(
      "etcd_debugging_mvcc_delete_total", "Total number of deletes seen by this member.", \.store.deletes),
    .counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.", \.store.ranges),
    .counter("etcd_debugging_mvcc_range_total", "Total number of ranges seen by this member.", \.store.ranges),
    .counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.", \.store.txns),
    .counter("etcd_debugging_mvcc_txn_total", "Total number of txns seen by this member.", \.store.txns),
    .gauge("etcd_mvcc_db_total_size_in_bytes", allocated, \.storeBytes),
    .gauge("etcd_debugging_mvcc_db_total_size_in_bytes", allocated, \.storeBytes),
    .gauge(
      "etcd_disk_store_cold", "1 if part of the store is not in the page cache, 0 otherwise.", \.isStoreCold),
    .counter(
      "etcd_disk_store_background_reads_total",
      "The total number of disk reads for requests whose rows were not in the page cache.", \.storeDiskReads),
  ]

  private static let allocated: StaticString =
    "Total size of the underlying database physically allocated in bytes."

  private static let compactionFamilies: [MetricFamily] = [
    .counter(
      "etcd_debugging_mvcc_db_compaction_keys_total", "Total number of db keys compacted.",
      \.store.compactedRows),
    .histogram(
      "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds",
      "Bucketed histogram of db compaction pause duration.", \.counters.compactionPause),
    .histogram(
      "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds",
      "Bucketed histogram of db compaction total duration.", \.counters.compactionTotal),
    .histogram(
      "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
      "Bucketed histogram of index compaction pause duration.", \.counters.indexCompactionPause),
    // As etcd 3.5.
    .gauge(
      "etcd_debugging_mvcc_db_compaction_last",
      "The unix time of the last db compaction. Resets to 0 on start.", \.counters.lastCompactionSeconds),
  ]

  private static let treeFamilies: [MetricFamily] = [
    .vector(
      .counter, "etcd_debugging_store_reads_total",
      "Total number of reads action by (get/getRecursive), local to this member."
    ) { snapshot, page in page.sample("action=\"get\"", snapshot.v2Stats.getsSuccess) },
    .vector(
      .counter, "etcd_debugging_store_writes_total",
      "Total number of writes (e.g. set/compareAndDelete) seen by this member."
    ) { snapshot, page in
      let stats = snapshot.v2Stats
      for (action, count) in [
        ("create", stats.createSuccess), ("set", stats.setsSuccess), ("update", stats.updateSuccess),
        ("delete", stats.deleteSuccess), ("compareAndSwap", stats.compareAndSwapSuccess),
        ("compareAndDelete", stats.compareAndDeleteSuccess),
      ] { page.sample("action=\"\(action)\"", count) }
    },
    .counter("etcd_debugging_store_expires_total", "Total number of expired keys.", \.v2Stats.expireCount),
    .counter(
      "etcd_debugging_store_watch_requests_total",
      "Total number of incoming watch requests (new or reestablished).", \.v2.watches),
    .gauge("etcd_debugging_store_watchers", "Count of currently active watchers.", \.v2Watchers),
  ]
}
