# Alerts for etcd, for Prometheus: `rule_files: [alerts.yml]`. Every metric named here is on /metrics of a member.
#
# The job that scrapes the members must have `etcd` in its name. The first thirteen bear the names that runbooks know; what
# follows them asks for metrics that only this etcd has. etcdGRPCRequestsSlow needs members started with --metrics=extensive.
#
# runbook_url is a page of this project, which the package puts into /usr/share/doc/etcd-swift. If you publish the pages, write their address before it.
groups:
  - name: etcd
    rules:
      # The second half finds the instance by the ID that peers fail to send to. One that Prometheus has never seen keeps that ID as `To`.
      # A member without a leader is cut off itself, and its failures blame nobody.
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
          description: It does not answer Prometheus, or its peers fail to send to it, for ten minutes.

      - alert: etcdInsufficientMembers
        expr: |
          sum by (job) (up{job=~".*etcd.*"} == bool 1)
            < floor(count by (job) (up{job=~".*etcd.*"}) / 2) + 1
        for: 3m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdinsufficientmembers
          summary: "{{ $labels.job }} has lost its quorum: {{ $value }} members are up."
          description: Without a majority nothing can be written. Bring members back, or restore from a snapshot.

      - alert: etcdNoLeader
        expr: etcd_server_has_leader{job=~".*etcd.*"} == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdnoleader
          summary: "{{ $labels.instance }} has no leader."
          description: For a minute it can neither write nor read linearizably.

      - alert: etcdHighNumberOfLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job=~".*etcd.*"}[15m]) >= 4
        for: 5m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighnumberofleaderchanges
          summary: "{{ $labels.instance }} saw {{ $value | humanize }} leaders come in a quarter of an hour."
          description: Look at the disks' sync times, at the network between the members, and at --heartbeat-interval.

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
          description: More than one call in twenty, for five minutes.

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
          description: The slowest hundredth of its calls is above 150 ms for ten minutes.

      - alert: etcdMemberCommunicationSlow
        expr: |
          histogram_quantile(0.99, sum by (job, instance, To, le) (
            rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*etcd.*"}[5m])
          )) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdmembercommunicationslow
          summary: "{{ $labels.instance }} needs {{ $value | humanizeDuration }} to member {{ $labels.To }} and back."
          description: Elections follow when this comes near the heartbeat's interval.

      - alert: etcdHighNumberOfFailedProposals
        expr: increase(etcd_server_proposals_failed_total{job=~".*etcd.*"}[15m]) > 5
        for: 15m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighnumberoffailedproposals
          summary: "{{ $value | humanize }} proposals failed on {{ $labels.instance }} in a quarter of an hour."
          description: Requests were not agreed upon in time, for want of a leader or of a quorum.

      - alert: etcdHighFsyncDurations
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (
            rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])
          )) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighfsyncdurations
          summary: "A sync of the log takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          description: Every write waits for it. Give the log a disk of its own, or a faster one.

      - alert: etcdHighCommitDurations
        expr: |
          histogram_quantile(0.99, sum by (job, instance, le) (
            rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*etcd.*"}[5m])
          )) > 0.25
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdhighcommitdurations
          summary: "A commit of the store takes {{ $value | humanizeDuration }} on {{ $labels.instance }}."
          description: Requests do not wait for it, but memory holds what is not committed.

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
          description: On a full disk the member stops taking writes. Free some space; no restart is needed.

      # Go's etcd counts the whole file against the quota. This one counts what is in use.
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
          description: At the quota writing stops. Compact, delete, or raise --quota-backend-bytes.

      - alert: etcdExcessiveDatabaseGrowth
        expr: |
          predict_linear(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[4h], 4 * 60 * 60)
            > (etcd_server_quota_backend_bytes{job=~".*etcd.*"} > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdexcessivedatabasegrowth
          summary: "{{ $labels.instance }} will reach its quota within four hours."
          description: At the rate of the last four hours. /debug/top names the keys that are written most.

      - alert: etcdDatabaseHighFragmentationRatio
        expr: |
          last_over_time(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[5m])
            / last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m]) < 0.5
          and etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"} > 104857600
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcddatabasehighfragmentationratio
          summary: "Half of the store's file is empty on {{ $labels.instance }}."
          description: "`etcdctl defrag` gives the space back; writes go on meanwhile."

      - alert: etcdAlarmRaised
        expr: etcd_debugging_server_alarms{job=~".*etcd.*"} > 0
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdalarmraised
          summary: "Alarm {{ $labels.alarm_type }} on {{ $labels.instance }}."
          description: NOSPACE stops writing, CORRUPT stops everything, until `etcdctl alarm disarm`.

      - alert: etcdDiskNearlyFull
        expr: 100 * etcd_disk_free_bytes{job=~".*etcd.*"} / etcd_disk_size_bytes{job=~".*etcd.*"} < 10
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcddisknearlyfull
          summary: "Only {{ $value | humanize }} % of the disk of {{ $labels.instance }} are free."
          description: On a full disk the member stops taking writes. `etcdctl doctor -w json` names the directory.

      # Each clock is compared with the middle one, so that the clock of Prometheus does not count.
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
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off those of the other members."
          description: Certificates, tokens and the times of backups and events go by it. Run `timedatectl set-ntp true` there.

      - alert: etcdLeaderReliesOnWitness
        expr: etcd_server_relies_on_witness{job=~".*etcd.*"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdleaderreliesonwitness
          summary: "The leader of {{ $labels.job }} commits with the witness in place of a member with data."
          description: New writes have fewer copies; with two members, only the leader has them. `etcdctl doctor` names the missing member.

      - alert: etcdMemberRepairedItself
        expr: increase(etcd_server_repairs_total{job=~".*etcd.*"}[1d]) > 0
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdmemberrepaireditself
          summary: "{{ $labels.instance }} found its data damaged and repaired it within the last day."
          description: It serves again, but its disk may be failing. `etcdctl doctor` names the cause and the directory.

      - alert: etcdMemberUnfit
        expr: etcd_server_impaired{job=~".*etcd.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdmemberunfit
          summary: "{{ $labels.instance }} is not fit to lead: {{ $labels.reason }}."
          description: Its disk hangs, fails or is full, or it is not connected to a quorum. The cluster cannot count on it.

      # Only the leader has these metrics. It also sees a witness that nobody scrapes.
      - alert: etcdVoterNotKeepingUp
        expr: max by (job, member_id) (etcd_server_voter_is_fit{job=~".*etcd.*"}) == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdvoternotkeepingup
          summary: "The leader of {{ $labels.job }} cannot count on member {{ $labels.member_id }}."
          description: The member is down, unfit or behind, so the cluster tolerates one failure less.

      - alert: etcdHistoryConflict
        expr: etcd_server_history_conflicts{job=~".*etcd.*"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdhistoryconflict
          summary: "{{ $labels.instance }} refuses a member whose data is missing or belongs to another history."
          description: The running members may lack data that the refused one has. `etcdctl doctor` shows both sides.

      - alert: etcdSlowApplies
        expr: increase(etcd_server_slow_apply_total{job=~".*etcd.*"}[10m]) > 10
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdslowapplies
          summary: "{{ $value | humanize }} requests were slow to apply on {{ $labels.instance }} in ten minutes."
          description: The log names them ("took too long"); the bound is --experimental-warning-apply-duration.

      - alert: etcdWatchersFarBehind
        expr: etcd_mvcc_watch_lag_revisions{job=~".*etcd.*"} > 100000
        for: 10m
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdwatchersfarbehind
          summary: "A watcher of {{ $labels.instance }} is {{ $value | humanize }} revisions behind."
          description: Its client reads too slowly; a compaction that overtakes it cancels the watch.

      - alert: etcdBackupsBehind
        expr: |
          time() - (etcd_backup_last_success_timestamp_seconds{job=~".*etcd.*"} > 0) > 15 * 60
        for: 5m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdbackupsbehind
          summary: "The backups of {{ $labels.instance }} end {{ $value | humanizeDuration }} ago."
          description: Its log says why. Until the target of --backup-dir is back, changes wait in the data directory.

      - alert: etcdBackupsMissing
        expr: |
          etcd_backup_last_success_timestamp_seconds{job=~".*etcd.*"} == 0 and etcd_backup_enabled{job=~".*etcd.*"} == 1
        for: 15m
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdbackupsmissing
          summary: "No backup of {{ $labels.instance }} is known to be restorable."
          description: The target of --backup-dir has no snapshot of this member, or cannot be reached. `etcdctl doctor` says why.

      - alert: etcdCertificateEndsSoon
        expr: etcd_server_certificate_expiry_timestamp_seconds{job=~".*etcd.*"} - time() < 7 * 24 * 60 * 60
        for: 1h
        labels: {severity: warning}
        annotations:
          runbook_url: docs/alerts.md#etcdcertificateendssoon
          summary: "A certificate that {{ $labels.instance }} depends on ends in {{ $value | humanizeDuration }}."
          description: >-
            Port {{ $labels.port }}, certificate "{{ $labels.certificate }}" {{ $labels.To }}: its own, the authority's, or another member's. A new pair of files is
            taken up without a restart; an authority's file is read at the next start.

      - alert: etcdCertificateEndsNow
        expr: etcd_server_certificate_expiry_timestamp_seconds{job=~".*etcd.*"} - time() < 24 * 60 * 60
        labels: {severity: critical}
        annotations:
          runbook_url: docs/alerts.md#etcdcertificateendsnow
          summary: "A certificate that {{ $labels.instance }} depends on ends within a day, or has ended."
          description: >-
            Port {{ $labels.port }}, certificate "{{ $labels.certificate }}" {{ $labels.To }}. Then connections are refused, between members too.
