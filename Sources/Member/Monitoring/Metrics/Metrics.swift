import EtcdBase
import EtcdServices
import EtcdTelemetry
import EtcdTracing

/// Counters of this member: plain fields, used on the loop's thread only.
///
/// Names and buckets are in the tables of `MetricFamily`. Many properties: it only counts.
package final class Metrics {
  // Raft and proposals.
  package var leaderChanges: UInt64 = 0
  package var heartbeatSendFailures: UInt64 = 0
  package var proposalsFailed: UInt64 = 0
  var slowApplies: UInt64 = 0
  package var learnerPromotions: UInt64 = 0
  package var learnerPromotionFailures: [String: UInt64] = [:]
  package var isApplyingSnapshot = false
  // Time that requests cost the loop. `applies` has one histogram for each `AppliedKind`.
  var applies: [Histogram] = AppliedKind.allCases.map { _ in Histogram(.apply) }
  var ranges = Histogram(.apply)
  var failedRanges: Histogram = Histogram(.apply)
  /// Nil without tracing.
  package var spans: SpanQueue?
  // Health pages.
  package var healthSuccesses: UInt64 = 0
  package var healthFailures: UInt64 = 0
  /// By `livez` or `readyz` and the check's name.
  var healthChecks: [HealthCheck: HealthCheckCounts] = [:]
  /// Requests for the metrics page.
  package var scrapes: UInt64 = 0
  // Disk.
  package var walSync = Histogram(.latency)
  /// The same times, in finer steps.
  package var syncTimes = TimeCounts()
  package var walWrite = Histogram(.latency)
  package var walBytes: UInt64 = 0
  package var backendCommit = Histogram(.latency)
  package var backendSnapshot = Histogram(.snapshot)
  package var backendDefragment = Histogram(.defragmentation)
  package var defragmentsUnderWay = 0
  /// A raft snapshot: its encoding on the loop, its file on the disk's thread, and both.
  package var snapMarshalling = Histogram(.latency)
  package var snapWrite = Histogram(.latency)
  package var snapSave = Histogram(.latency)
  /// A whole store received from a leader.
  package var snapStoreSync = Histogram(.latency)
  package var snapStoreSave = Histogram(.snapshotFile)
  package var scrub: ScrubFigures = ScrubFigures()
  // Key space.
  package var hash = Histogram(.hash)
  package var hashAtRevision = Histogram(.hash)
  /// Milliseconds that one slice of a compaction holds the loop, for rows and for the index, and that a whole compaction takes.
  var compactionPause = Histogram(.compactionPause)
  var indexCompactionPause = Histogram(.indexPause)
  var compactionTotal = Histogram(.compaction)
  var compactionBegan: Instant?
  var lastCompactionSeconds: Int64 = 0
  package var lastCompactionTook = TimeSpan.zero

  // Leases.
  package var leasesExpired: UInt64 = 0
  var leaseTTLs = Histogram(.leaseTTL)
  // Clients.
  package let calls = CallMetrics()

  package init() {}

  struct HealthCheck: Hashable {
    var type: String
    var name: String
  }
  struct HealthCheckCounts {
    var successes: UInt64 = 0
    var errors: UInt64 = 0
    var isHealthy = true
  }

  package func count(check name: String, of type: String, isHealthy: Bool) {
    let check = HealthCheck(type: type, name: name)
    healthChecks[check, default: HealthCheckCounts()].isHealthy = isHealthy
    if isHealthy {
      healthChecks[check]?.successes += 1
    } else {
      healthChecks[check]?.errors += 1
    }
  }

  var sortedHealthChecks: [(key: HealthCheck, value: HealthCheckCounts)] {
    healthChecks.sorted { ($0.key.type, $0.key.name) < ($1.key.type, $1.key.name) }
  }
}

/// Counters of the traffic with one other member.
package struct PeerMetrics {
  package var sentBytes: UInt64 = 0
  package var receivedBytes: UInt64 = 0
  package var sendFailures: UInt64 = 0
  package var receiveFailures: UInt64 = 0
  package var roundTrip = Histogram(.roundTrip)
  package var isActive = false
  package var disconnects: UInt64 = 0
  package var snapshotsSent = Transfers()
  package var snapshotsReceived = Transfers()

  package init() {}

  package struct Transfers {
    var successes: UInt64 = 0
    package var failures: UInt64 = 0
    package var underWay: UInt64 = 0
    var durations = Histogram(.snapshotFile)

    package mutating func ended(hasFailed: Bool, took: TimeSpan) {
      underWay = underWay > 0 ? underWay - 1 : 0
      if hasFailed { return failures += 1 }
      successes += 1
      durations.observe(took)
    }
  }
}
