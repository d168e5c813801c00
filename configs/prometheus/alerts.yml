# Prometheus alerting rules for etcd members and proxies. Load them with `rule_files: [alerts.yml]`.
#
# The name of the members' scrape job must contain `etcd`. Alerts that also exist for Go etcd keep their usual names; most others
# use metrics that only etcd-swift exports. etcdGRPCRequestsSlow requires --metrics=extensive.
#
# runbook_url is relative to /usr/share/doc/etcd-swift. If you publish the manual, prefix it with your base URL.
groups:
  - name: etcd
    rules:
      # The second half finds the instance by the ID that peers fail to send to. One that Prometheus has never seen keeps that ID as `To`.
      # A member without a leader may itself be partitioned, so its send failures are ignored.
      - alert: etcdMembersDown
        expr: |
          max by (job, instance) (up{job=~".*etcd.*"} == bool 0) > 0
          or
          max by (job, instance, To) (
            label_replace(last_over_time(etcd_server_id{job=~".*etcd.*"}[1d]), "To", "$1", "server_id", "(.*)")
            or on (job, To) max by (job, To) (etcd_network_peer_sent_failures_total{job=~".*etcd.*"} >= bool 0)
          ) and on (job, To) (
            rate(etcd_network_peer_sent_failures_total{job=~".*etcd.*"}[2m]) > 0.01
            unless on (job, instance) (etcd_server_has_leader{job=~".*etcd.*"} == 0 or up{job=~".*etcd.*"} == 0)
          ) unless on (job, instance) up{job=~".*etcd.*"} == 0
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdmembersdown
          summary: "Member {{ or $labels.instance $labels.To }} of {{ $labels.job }} is down, or others cannot reach it."
          description: The member has been unreachable from Prometheus or from its peers for 10 minutes.

      - alert: etcdInsufficientMembers
        expr: |
          sum by (job) (up{job=~".*etcd.*"} == bool 1)
            < floor(count by (job) (up{job=~".*etcd.*"}) / 2) + 1
        for: 3m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdinsufficientmembers
          summary: "{{ $labels.job }} has lost its quorum: {{ $value }} members are up."
          description: The cluster cannot accept writes without a quorum. Restart the failed members, or restore from a snapshot.

      - alert: etcdNoLeader
        expr: |
          etcd_server_has_leader{job=~".*etcd.*"} == 0
          unless on (job, instance) etcd_server_phase{job=~".*etcd.*",phase=~"starting|repairing"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdnoleader
          summary: "{{ $labels.instance }} has no leader."
          description: The member has been unable to serve writes or linearizable reads for one minute.

      # last_over_time bridges the failed scrapes of a process that keeps restarting. Go etcd exports no phase.
      - alert: etcdNoMemberServing
        expr: |
          max by (job) (
            last_over_time(etcd_server_phase{job=~".*etcd.*",phase="serving"}[2m])
            or on (job, instance) etcd_server_has_leader{job=~".*etcd.*"}
          ) == 0
        for: 3m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdnomemberserving
          summary: "No member of {{ $labels.job }} serves clients."
          description: The processes are running, but all are waiting, starting or repairing. /status on each one reports why.

      # A transfer may take longer, as long as it makes progress and does not start over.
      - alert: etcdMemberNotServing
        expr: |
          max by (job, instance) (last_over_time(etcd_server_phase{job=~".*etcd.*",phase="serving"}[5m])) == 0
          unless on (job, instance) last_over_time(etcd_join_standby{job=~".*etcd.*"}[5m]) == 1
          unless on (job, instance) (
            delta(etcd_server_transfer_received_bytes{job=~".*etcd.*"}[5m]) > 0 and resets(etcd_server_transfer_received_bytes{job=~".*etcd.*"}[30m]) == 0
          )
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdmembernotserving
          summary: "{{ $labels.instance }} is running, but has not served clients for 10 minutes."
          description: The member is stuck waiting, starting, receiving a store or repairing. Its /status reports why.

      - alert: etcdCommitsStalled
        expr: max by (job) (etcd_server_commits_stalled{job=~".*etcd.*"} and etcd_server_is_leader{job=~".*etcd.*"} == 1) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdcommitsstalled
          summary: "{{ $labels.job }} has a leader, but commits no writes."
          description: No quorum acknowledges new entries, usually because disks are hanging. `etcdctl doctor` names the members.

      - alert: etcdTargetsMissing
        expr: |
          (group by (job) (last_over_time(up{job=~".*etcd.*"}[1d])) unless on (job) up{job=~".*etcd.*"})
          or on () absent(up{job=~".*etcd.*"})
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdtargetsmissing
          summary: "Prometheus has no scrape targets for {{ or $labels.job `etcd` }}."
          description: Service discovery finds no member, so the cluster may be down and no other alert can fire.

      - alert: etcdHighNumberOfLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*etcd.*"}[15m]) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighnumberofleaderchanges
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} leader changes in 15 minutes."
          description: Check fsync latency, the network between the members, and --heartbeat-interval.

      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: |
          100 * sum by (job, instance, grpc_service, grpc_method) (
            rate(grpc_server_handled_total{job=~".*etcd.*",grpc_code=~"Unknown|ResourceExhausted|FailedPrecondition|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m])
          ) / sum by (job, instance, grpc_service, grpc_method) (
            rate(grpc_server_handled_total{job=~".*etcd.*"}[5m])
          ) > 5
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdhighnumberoffailedgrpcrequests
          summary: "{{ $value | humanize }} % of {{ $labels.grpc_service }}/{{ $labels.grpc_method }} fail on {{ $labels.instance }}."
          description: More than 5% of these requests have been failing for 5 minutes.

      - alert: etcdGRPCRequestsSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, grpc_service, grpc_method, le) (
            rate(grpc_server_handling_seconds_bucket{job=~".*etcd.*",grpc_type="unary",grpc_method!="Defragment"}[5m])
          )) > 0.15
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdgrpcrequestsslow
          summary: "{{ $labels.grpc_method }} takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          description: The 99th percentile latency has exceeded 150 ms for 10 minutes.

      - alert: etcdMemberCommunicationSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, To, le) (
            rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*etcd.*"}[5m])
          )) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdmembercommunicationslow
          summary: "{{ $labels.instance }} has a round-trip time of {{ $value | humanizeDuration }} to member {{ $labels.To }}."
          description: High peer latency delays heartbeats and can trigger leader elections.

      - alert: etcdHighNumberOfFailedProposals
        expr: increase(etcd_server_proposals_failed_total{job=~".*etcd.*"}[15m]) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighnumberoffailedproposals
          summary: "{{ $value | humanize }} proposals failed on {{ $labels.instance }} in 15 minutes."
          description: Proposals were not committed in time, usually because there was no leader or no quorum.

      - alert: etcdHighFsyncDurations
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])
          )) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighfsyncdurations
          summary: "WAL fsync takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          description: Every write waits for fsync. Move the WAL to a dedicated or faster disk.

      - alert: etcdHighCommitDurations
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (
            rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*etcd.*"}[5m])
          )) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighcommitdurations
          summary: "A backend commit takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          description: Requests do not wait for backend commits, but uncommitted changes accumulate in memory.

      - alert: etcdDiskLowSpace
        expr: |
          (etcd_disk_free_bytes{job=~".*etcd.*"} < 500e6 unless etcd_server_is_witness{job=~".*etcd.*"} == 1)
          or etcd_disk_free_bytes{job=~".*etcd.*"} < 10e6
          or etcd_disk_free_bytes{job=~".*etcd.*"} < etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcddisklowspace
          summary: "{{ $labels.instance }} has {{ $value | humanize }}B of free disk space."
          description: The member rejects writes when its disk is full. Free some space; no restart is needed.

      # Go etcd counts the whole file against the quota; etcd-swift counts only the space in use.
      - alert: etcdDatabaseQuotaLowSpace
        expr: |
          100 * (
            last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m])
              and on (job, instance) etcd_server_go_version{job=~".*etcd.*",server_go_version!="swift"}
            or last_over_time(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[5m])
          ) / (last_over_time(etcd_server_quota_backend_bytes{job=~".*etcd.*"}[5m]) > 0) > 95
        for: 10m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcddatabasequotalowspace
          summary: "{{ $labels.instance }} uses {{ $value | humanize }} % of its quota."
          description: Writes are rejected once the quota is reached. Compact the history, delete keys, or raise --quota-backend-bytes.

      - alert: etcdExcessiveDatabaseGrowth
        expr: |
          predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[4h], 4 * 60 * 60)
            > (etcd_server_quota_backend_bytes{job=~".*etcd.*"} > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdexcessivedatabasegrowth
          summary: "{{ $labels.instance }} will reach its quota within four hours."
          description: The forecast is based on the last four hours. /debug/top lists the most frequently written keys.

      - alert: etcdDatabaseHighFragmentationRatio
        expr: |
          last_over_time(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[5m])
            / last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m]) < 0.5
          and etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"} > 104857600
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcddatabasehighfragmentationratio
          summary: "More than half of the database file is unused on {{ $labels.instance }}."
          description: "`etcdctl defrag` reclaims the space without blocking writes."

      - alert: etcdAlarmRaised
        expr: etcd_debugging_server_alarms{job=~".*etcd.*"} > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdalarmraised
          summary: "Alarm {{ $labels.alarm_type }} on {{ $labels.instance }}."
          description: The alarm blocks writes. Fix the cause, then run `etcdctl alarm disarm` if it has not cleared automatically.

      - alert: etcdDiskNearlyFull
        expr: 100 * etcd_disk_free_bytes{job=~".*etcd.*"} / etcd_disk_size_bytes{job=~".*etcd.*"} < 10
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcddisknearlyfull
          summary: "Only {{ $value | humanize }} % of the disk of {{ $labels.instance }} is free."
          description: The member rejects writes when its disk is full. `etcdctl doctor -w json` reports the directory.

      # Each clock is compared with the median, so that the Prometheus server's clock does not matter.
      - alert: etcdClocksDiffer
        expr: |
          abs(
            etcd_server_clock_seconds{job=~".*etcd.*"} - timestamp(etcd_server_clock_seconds{job=~".*etcd.*"})
            - on (job) group_left quantile by (job) (
              0.5, etcd_server_clock_seconds{job=~".*etcd.*"} - timestamp(etcd_server_clock_seconds{job=~".*etcd.*"})
            )
          ) > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdclocksdiffer
          summary: "The clock of {{ $labels.instance }} differs from the other members by {{ $value | humanizeDuration }}."
          description: Clock skew affects certificates, tokens, and backup and event timestamps. Run `timedatectl set-ntp true` on that host.

      - alert: etcdLeaderReliesOnWitness
        expr: etcd_server_relies_on_witness{job=~".*etcd.*"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdleaderreliesonwitness
          summary: "The leader of {{ $labels.job }} commits with the witness in place of a data member."
          description: New writes have fewer copies; with two members, only the leader has them. `etcdctl doctor` reports the missing member.

      - alert: etcdMemberRepairedItself
        expr: increase(etcd_server_repairs_total{job=~".*etcd.*"}[1d]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdmemberrepaireditself
          summary: "{{ $labels.instance }} detected and repaired data corruption within the last day."
          description: The member is serving again, but its disk may be failing. `etcdctl doctor` reports the cause and the directory.

      - alert: etcdMemberUnfit
        expr: etcd_server_impaired{job=~".*etcd.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdmemberunfit
          summary: "{{ $labels.instance }} is not fit to lead: {{ $labels.reason }}."
          description: The member's disk is stalled, failing or full, or the member is not connected to a quorum.

      # Only the leader has these metrics. They also cover a witness that is not scraped.
      - alert: etcdVoterNotKeepingUp
        expr: max by (job, member_id) (etcd_server_voter_is_fit{job=~".*etcd.*"}) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdvoternotkeepingup
          summary: "The leader of {{ $labels.job }} reports member {{ $labels.member_id }} as unhealthy."
          description: The member is down, impaired or lagging, so the cluster tolerates one fewer failure.

      - alert: etcdHistoryConflict
        expr: etcd_server_history_conflicts{job=~".*etcd.*"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdhistoryconflict
          summary: "{{ $labels.instance }} refuses a member whose data is missing or belongs to another history."
          description: The running members may lack data that the refused one has. `etcdctl doctor` shows both sides.

      - alert: etcdWritesSetAside
        expr: etcd_server_copies_with_lost_writes{job=~".*etcd.*"} > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdwritessetaside
          summary: "{{ $labels.instance }} has set aside acknowledged writes that a recovery did not keep."
          description: The writes are still on the member's volume. `etcdctl doctor` shows the revisions and how to get them back.

      - alert: etcdSlowApplies
        expr: increase(etcd_server_slow_apply_total{job=~".*etcd.*"}[10m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdslowapplies
          summary: "{{ $value | humanize }} requests were slow to apply on {{ $labels.instance }} in ten minutes."
          description: Search the log for "took too long". The threshold is --experimental-warning-apply-duration.

      - alert: etcdWatchersFarBehind
        expr: etcd_mvcc_watch_lag_revisions{job=~".*etcd.*"} > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdwatchersfarbehind
          summary: "A watcher of {{ $labels.instance }} is {{ $value | humanize }} revisions behind."
          description: The client is reading too slowly. The watch is canceled if its pending revisions are compacted.

      - alert: etcdBackupsBehind
        expr: |
          time() - (etcd_backup_last_success_timestamp_seconds{job=~".*etcd.*"} > 0) > 15 * 60
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdbackupsbehind
          summary: "The latest backup of {{ $labels.instance }} is {{ $value | humanizeDuration }} old."
          description: Check the member's log. Changes are queued in the data directory until the --backup-dir target is available.

      - alert: etcdBackupsMissing
        expr: |
          etcd_backup_last_success_timestamp_seconds{job=~".*etcd.*"} == 0 and etcd_backup_enabled{job=~".*etcd.*"} == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdbackupsmissing
          summary: "No backup of {{ $labels.instance }} is known to be restorable."
          description: The target of --backup-dir has no snapshot of this member, or cannot be reached. `etcdctl doctor` reports the cause.

      - alert: etcdCertificateEndsSoon
        expr: etcd_server_certificate_expiry_timestamp_seconds{job=~".*etcd.*"} - time() < 7 * 24 * 60 * 60
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdcertificateendssoon
          summary: "A certificate that {{ $labels.instance }} depends on expires in {{ $value | humanizeDuration }}."
          description: >-
            Port {{ $labels.port }}, certificate "{{ $labels.certificate }}" {{ $labels.To }}. Renew the member, CA or peer certificate.
            Certificate, key and CA files are reloaded without a restart.

      - alert: etcdCertificateEndsNow
        expr: etcd_server_certificate_expiry_timestamp_seconds{job=~".*etcd.*"} - time() < 24 * 60 * 60
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdcertificateendsnow
          summary: "A certificate that {{ $labels.instance }} depends on expires within a day or has expired."
          description: >-
            Port {{ $labels.port }}, certificate "{{ $labels.certificate }}" {{ $labels.To }}. After it expires, new connections fail, including those between members.

      # The remaining rules match any job, so that proxies can have one that the quorum rules above ignore.
      - alert: etcdConfigReloadFailed
        expr: etcd_config_last_reload_successful == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdconfigreloadfailed
          summary: "{{ $labels.instance }} rejected its configuration file."
          description: The process keeps its previous settings, but may fail at its next start. Its log has the reason.

      - alert: etcdProxyMirrorBehind
        expr: etcd_proxy_mirror_age_seconds > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdproxymirrorbehind
          summary: "The mirror of the proxy {{ $labels.instance }} does not follow the cluster."
          description: Its copy would be old or missing in an outage. Run "etcdctl doctor" against the proxy to see the last error.

      # A client counts for five minutes after its last request, so one that ran only once does not raise the alert.
      - alert: etcdProxyMirrorClientsUnprepared
        expr: etcd_proxy_mirror_unprepared_clients > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdproxymirrorclientsunprepared
          summary: "{{ $value }} of the clients of the proxy {{ $labels.instance }} could not read during an outage."
          description: The proxy's log names them. Users with a password need --cache-credentials, and one login through this proxy.

      - alert: etcdProxyCertificateEndsSoon
        expr: etcd_proxy_certificate_expiry_timestamp_seconds - time() < 7 * 24 * 60 * 60
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdproxycertificateendssoon
          summary: "A certificate of the proxy {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
          description: Port {{ $labels.port }}, certificate "{{ $labels.certificate }}". Renew it; the files are reloaded without a restart.

      - alert: etcdProxyCertificateEndsNow
        expr: etcd_proxy_certificate_expiry_timestamp_seconds - time() < 24 * 60 * 60
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdproxycertificateendsnow
          summary: "A certificate of the proxy {{ $labels.instance }} expires within a day or has expired."
          description: Port {{ $labels.port }}, certificate "{{ $labels.certificate }}". After it expires, new connections fail.

      - alert: etcdTenantNearQuota
        expr: max without (instance, pod) (etcd_proxy_tenant_usage / etcd_proxy_tenant_limit) > 0.8
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdtenantnearquota
          summary: "Tenant {{ $labels.tenant }} uses {{ $value | humanizePercentage }} of its limit on {{ $labels.resource }}."
          description: At the limit, the proxies reject requests that need more. `etcdctl tenant list` shows the usage.

      - alert: etcdTenantQuotaExceeded
        expr: sum without (instance, pod, reason) (increase(etcd_proxy_tenant_rejected_total{reason="quota"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdtenantquotaexceeded
          summary: "Requests of tenant {{ $labels.tenant }} were rejected because of its quota."
          description: The tenant can still read and delete keys. `etcdctl tenant list` shows which limit it has reached.

      - alert: etcdTenantOverloaded
        expr: sum without (instance, pod, reason) (increase(etcd_proxy_tenant_rejected_total{reason="overload"}[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdtenantoverloaded
          summary: "Requests of tenant {{ $labels.tenant }} keep being rejected because its queue is full."
          description: The tenant sends more than its write limit or its share of the cluster's capacity allows.

      - alert: etcdTenantUsageUnknown
        expr: etcd_proxy_tenant_usage_current == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdtenantusageunknown
          summary: "The proxy {{ $labels.instance }} cannot get its tenants' usage from the members."
          description: Writes that count against a quota fail. `etcdctl tenant list` at this proxy prints the reason.
