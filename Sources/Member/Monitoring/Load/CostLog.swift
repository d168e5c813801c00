import EtcdBase
import EtcdConfig
import EtcdDiagnosis
import EtcdEvent
import EtcdMVCC
import EtcdServices
import EtcdStateMachine
import EtcdTelemetry
import EtcdWatchers
import EtcdWire

/// Records what requests cost: histograms, the most expensive key prefixes, the busiest clients, and warnings of slow requests.
package final class CostLog: ReadAccounting {
  package let metrics: Metrics
  package let topPrefixes: TopPrefixWindows
  /// The busiest clients, by address and certificate. They are counted as prefixes are.
  package let topClients: TopPrefixWindows
  package let activity: ActivityLog
  package private(set) var syncs: RecentSyncs
  /// Of a few seconds: a disk that has just become slow does not show among the syncs of minutes.
  package private(set) var newestSyncs: RecentSyncs
  /// `--experimental-warning-apply-duration`.
  private let slowness: TimeSpan
  private let loop: EventLoop
  private let log: Log

  package init(_ metrics: Metrics, seed: UInt64, settings: Settings, loop: EventLoop, log: Log) {
    self.metrics = metrics
    topPrefixes = TopPrefixWindows(seed: seed, now: loop.now)
    topClients = TopPrefixWindows(seed: seed, now: loop.now)
    activity = ActivityLog(metrics, now: loop.now)
    syncs = RecentSyncs(now: loop.now)
    newestSyncs = RecentSyncs(now: loop.now, window: Limits.Diagnosis.newestSyncWindow)
    slowness = settings.warningApplyDuration
    self.loop = loop
    self.log = log
  }

  /// Call it about once a second.
  package func tick(now: Instant, v2: V2Metrics?) {
    topPrefixes.rotate(now: now)
    topClients.rotate(now: now)
    activity.tick(now: now, unixSeconds: loop.wallSeconds, v2: v2)
    syncs.tick(metrics.syncTimes, now: now)
    newestSyncs.tick(metrics.syncTimes, now: now)
  }

  /// Records what the connection of a client did since its last record.
  package func record(client: String, requests: Int, bytes: Int) {
    topClients.current.record(client.bytes, isName: true, requests: UInt64(requests), bytes: bytes, took: .zero)
  }

  /// Records an applied entry. `took` is the time on the loop, without the write to the log.
  package func record(_ applied: Applied, _ entry: Entry, changes: [Change], took: TimeSpan) {
    metrics.applies[AppliedKind(applied.result).rawValue].observe(took)
    if let key = changes.first?.key {
      topPrefixes.current.record(key, bytes: entry.data?.count ?? 0, took: took)
    }
    if case .leaseGrant(let grant) = applied.result { metrics.leaseTTLs.observe(Double(grant.ttl)) }
    if took > slowness { warnOfSlowApply(applied, entry, took) }
  }

  package func recordFailure(of query: ReadQuery, took: TimeSpan) {
    if case .range = query { metrics.failedRanges.observe(took) }
  }

  /// Records a range or a read-only transaction.
  package func record(_ query: ReadQuery, bytes: Int, took: TimeSpan) {
    switch query {
    case .range(let range):
      metrics.ranges.observe(took)
      topPrefixes.current.record(range.key, bytes: bytes, took: took)
      if took > slowness { warnOfSlow("read-only range ", RequestText.of(range), "size:\(bytes)", took) }
    case .txn(let txn):
      if let key = txn.firstKey { topPrefixes.current.record(key, bytes: bytes, took: took) }
      if took > slowness {
        warnOfSlow("read-only range ", RequestText.of(txn), "size:\(bytes)", took)
      }
    }
  }

  private func warnOfSlowApply(_ applied: Applied, _ entry: Entry, _ took: TimeSpan) {
    guard entry.type == .normal, let data = entry.data, !data.isEmpty else { return }
    var result = ""
    if case .failed(let status) = applied.result { result = "error:\(status.message)" }
    warnOfSlow("", RequestText.of(encoded: data), result, took)
  }

  /// As etcd 3.4: etcdserver/util.go, warnOfExpensiveGenericRequest.
  private func warnOfSlow(_ prefix: String, _ request: String, _ result: String, _ took: TimeSpan) {
    metrics.slowApplies += 1
    log(
      .warning,
      "\(prefix)request \(goQuoted(request)) with result \(goQuoted(result)) took too long (\(GoDuration.text(took))) to execute",
      matched: ZapLine(
        .warning, "apply request took too long", LogField("took", took),
        LogField("expected-duration", slowness), LogField("prefix", prefix),
        LogField("request", request), LogField("response", result)))
  }

  /// Records how long a slice of a compaction held the loop, and after the last slice how long the compaction took.
  package func record(_ progress: CompactionProgress, hasRemovedRows: Bool, began: Instant) {
    let milliseconds = (loop.clock - began).milliseconds
    if hasRemovedRows {
      metrics.compactionPause.observe(milliseconds)
    } else if progress == .working {
      metrics.indexCompactionPause.observe(milliseconds)
    }
    if metrics.compactionBegan == nil, progress != .idle { metrics.compactionBegan = began }
    guard case .finished = progress, let first = metrics.compactionBegan else { return }
    metrics.compactionTotal.observe((loop.clock - first).milliseconds)
    metrics.lastCompactionTook = loop.clock - first
    metrics.compactionBegan = nil
    metrics.lastCompactionSeconds = loop.wallSeconds
  }
}

extension TxnRequest {
  /// The key that the transaction's cost is counted for: that of its first operation, else of its first comparison.
  fileprivate var firstKey: Bytes? {
    for operation in success + failure {
      switch operation.request {
      case .requestRange(let range)?: return range.key
      case .requestPut(let put)?: return put.key
      case .requestDeleteRange(let delete)?: return delete.key
      case .requestTxn(let txn)?: return txn.firstKey
      case nil: break
      }
    }
    return compare.first?.key
  }
}
