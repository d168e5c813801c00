import EtcdBase
import EtcdConfig
import EtcdReplica
import EtcdStateMachine
import EtcdTelemetry
import EtcdWire

// Rows MET-01 to MET-05, and metrics that later versions added to them. As etcd 3.4: etcdserver/metrics.go.

extension MetricFamily {
  static let leaderFamily: MetricFamily = .gauge(
    "etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.", \.hasLeader)

  static let serverFamilies: [MetricFamily] =
    [
      leaderFamily,
      .gauge(
        "etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.", \.isLeader),
      .gauge(
        "etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.", \.isLearner),
      .label(
        "etcd_server_id",
        "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID."
      ) { "server_id=\"\($0.id.hex)\"" },
      .label(
        "etcd_server_version",
        "Which version is running. 1 for 'server_version' label with current version."
      ) { _ in "server_version=\"\(etcdVersion)\"" },
      .label(
        "etcd_server_go_version",
        "Exported for compatibility with Go etcd. The server_go_version label is always 'swift'."
      ) { _ in "server_go_version=\"swift\"" },
      .label(
        "etcd_cluster_version",
        "Which version is running. 1 for 'cluster_version' label with current cluster version"
      ) { $0.clusterVersion.map { "cluster_version=\"\($0.major).\($0.minor)\"" } },
      .counter(
        "etcd_server_leader_changes_seen_total", "The number of leader changes seen.", \.counters.leaderChanges),
      .counter(
        "etcd_server_heartbeat_send_failures_total",
        "The total number of leader heartbeat send failures (likely overloaded from slow disk).",
        \.counters.heartbeatSendFailures),
      .counter(
        "etcd_server_slow_apply_total",
        "The total number of slow apply requests (likely overloaded from slow disk).", \.counters.slowApplies),
      .counter(
        "etcd_server_slow_read_indexes_total",
        "The total number of pending read indexes not in sync with leader's or timed out read index requests.",
        \.replicaCounters.slowReadIndexes),
      .counter(
        "etcd_server_read_indexes_failed_total", "The total number of failed read indexes seen.",
        \.replicaCounters.failedReadIndexes),
      .gauge(
        "etcd_server_proposals_committed_total", "The total number of consensus proposals committed.",
        \.committedIndex),
      .gauge(
        "etcd_server_proposals_applied_total", "The total number of consensus proposals applied.",
        \.appliedIndex),
      .gauge(
        "etcd_server_proposals_pending", "The current number of pending proposals to commit.",
        \.pendingProposals),
      .counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.") {
        $0.counters.proposalsFailed + $0.replicaCounters.failedProposals
      },
      .gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.", \.quotaBytes),
      .gauge(
        "etcd_server_quota_nearly_used",
        "1 if storage quota usage exceeds the warning threshold, 0 otherwise.", \.isQuotaNearlyUsed),
      .gauge(
        "etcd_server_snapshot_apply_in_progress_total",
        "1 if the server is applying the incoming snapshot. 0 if none.", \.counters.isApplyingSnapshot),
      .counter(
        "etcd_server_learner_promote_successes",
        "The total number of successful learner promotions while this member is leader.",
        \.counters.learnerPromotions),
      .vector(
        .counter, "etcd_server_learner_promote_failures",
        "The total number of failed learner promotions (likely learner not ready) while this member is leader."
      ) { snapshot, page in
        for (reason, count) in snapshot.counters.learnerPromotionFailures.sorted(by: { $0.key < $1.key }) {
          page.sample("Reason=\(MetricsText.quoted(reason))", count)
        }
      },
      .vector(
        .gauge, "etcd_server_feature_enabled", "Whether or not a feature is enabled. 1 is enabled, 0 is not."
      ) { snapshot, page in
        for gate in snapshot.features {
          page.sample("name=\"\(gate.name)\",stage=\"\(gate.stage)\"", (gate.isEnabled ? 1 : 0) as UInt64)
        }
      },
      .gauge("etcd_debugging_auth_revision", "The current revision of auth store.", \.authRevision),
    ]
    + faultFamilies + fitnessFamilies + healthFamilies + applyFamilies

  /// Etcd has none of these.
  private static let faultFamilies: [MetricFamily] = [
    .gauge(
      "etcd_server_is_witness", "1 if this member is a witness, 0 otherwise.", \.isWitness),
    .gauge(
      "etcd_server_relies_on_witness",
      "1 if the leader needs the witness in place of a data member to commit writes. Reported by the leader, or by the witness if the leader runs Go etcd.",
      \.reliesOnWitness),
    .counter(
      "etcd_server_repairs_total",
      "The total number of times that this member has repaired its data directory.",
      \.repairs),
    .gauge(
      "etcd_server_history_conflicts",
      "The number of peers that this member refuses because their data is missing or belongs to another history.",
      \.historyConflicts),
    .gauge(
      "etcd_server_copies_with_lost_writes",
      "The number of copies that this member has set aside with acknowledged writes that a recovery did not keep.",
      \.copiesWithLostWrites),
  ]

  private static let healthFamilies: [MetricFamily] = [
    .counter(
      "etcd_server_health_success", "The total number of successful health checks", \.counters.healthSuccesses),
    .counter(
      "etcd_server_health_failures", "The total number of failed health checks", \.counters.healthFailures),
    // As etcd 3.5: etcdserver/api/etcdhttp/health.go.
    .vector(.gauge, "etcd_server_healthcheck", "The result of each kind of healthcheck.") { snapshot, page in
      for (check, counts) in snapshot.counters.sortedHealthChecks {
        page.sample(
          "name=\"\(check.name)\",type=\"\(check.type)\"", (counts.isHealthy ? 1 : 0) as UInt64)
      }
    },
    .vector(.counter, "etcd_server_healthchecks_total", "The total number of each kind of healthcheck.") {
      snapshot, page in
      for (check, counts) in snapshot.counters.sortedHealthChecks {
        let labels = "name=\"\(check.name)\",status="
        page.sample(labels + "\"error\",type=\"\(check.type)\"", counts.errors)
        page.sample(labels + "\"success\",type=\"\(check.type)\"", counts.successes)
      }
    },
    // As etcd 3.6: etcdserver/api/v3alarm and etcdserver/metrics.go.
    .vector(
      .gauge, "etcd_debugging_server_alarms",
      "Alarms for every member in cluster. 1 for 'server_id' label with current ID. 2 for 'alarm_type' label with type of this alarm"
    ) { snapshot, page in
      for alarm in snapshot.alarms {
        page.sample(
          "alarm_type=\"\(alarm.kindName)\",server_id=\"\(MemberID(alarm.memberID).hex)\"", 1 as UInt64)
      }
    },
  ]

  private static let applyFamilies: [MetricFamily] = [
    // As etcd 3.5: etcdserver/metrics.go, applySec.
    .vector(
      .histogram, "etcd_server_apply_duration_seconds",
      "The latency distributions of v2 apply called by backend."
    ) { snapshot, page in
      for (kind, durations) in zip(AppliedKind.allCases, snapshot.counters.applies) where durations.count > 0 {
        page.samples(durations, labels: kind.labels)
      }
    },
    // As etcd 3.6: etcdserver/txn/metrics.go.
    .vector(.histogram, "etcd_server_range_duration_seconds", "The latency distributions of txn.Range") {
      snapshot, page in
      let failed: Histogram = snapshot.counters.failedRanges
      if failed.count > 0 { page.samples(failed, labels: "success=\"false\"") }
      page.samples(snapshot.counters.ranges, labels: "success=\"true\"")
    },
  ]
}
