# For `promtool test rules`: which member the alerts name, and when they stay silent.
rule_files: [../../../configs/prometheus/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a stopped member is named once
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'up{job="etcd",instance="m3"}', values: 1 1 0x18}
      - {series: 'etcd_server_id{job="etcd",instance="m3",server_id="c3"}', values: 1 1 stale}
      - {series: 'etcd_network_peer_sent_failures_total{job="etcd",instance="m1",To="c3"}', values: 0+600x20}
    alert_rule_test:
      - eval_time: 20m
        alertname: etcdMembersDown
        exp_alerts:
          - exp_labels: {job: etcd, instance: m3, severity: critical}
            exp_annotations:
              runbook_url: docs/alerts.md#etcdmembersdown
              summary: Member m3 of etcd is down, or others cannot reach it.
              description: The member has been unreachable from Prometheus or from its peers for 10 minutes.

  - name: a member that is cut off is named, and not those that it cannot reach; one that is not scraped has only its ID
    interval: 1m
    input_series:
      - {series: 'etcd_server_id{job="etcd",instance="m1",server_id="a1"}', values: 1x20}
      - {series: 'etcd_server_id{job="etcd",instance="m3",server_id="c3"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd",instance="m3"}', values: 0x20}
      - {series: 'etcd_network_peer_sent_failures_total{job="etcd",instance="m1",To="b2"}', values: 7x20}
      - {series: 'etcd_network_peer_sent_failures_total{job="etcd",instance="m1",To="c3"}', values: 0+600x20}
      - {series: 'etcd_network_peer_sent_failures_total{job="etcd",instance="m1",To="d4"}', values: 0+600x20}
      - {series: 'etcd_network_peer_sent_failures_total{job="etcd",instance="m3",To="a1"}', values: 0+60x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (instance, To) (ALERTS{alertname="etcdMembersDown",alertstate="firing"})
        exp_samples:
          - {labels: '{instance="m3",To="c3"}', value: 1}
          - {labels: '{To="d4"}', value: 1}

  - name: the clock that differs is named, whatever the clock of Prometheus says
    interval: 1m
    input_series:
      - {series: 'etcd_server_clock_seconds{job="etcd",instance="m1"}', values: 5000+60x20}
      - {series: 'etcd_server_clock_seconds{job="etcd",instance="m2"}', values: 5000.3+60x20}
      - {series: 'etcd_server_clock_seconds{job="etcd",instance="m3"}', values: 4400+60x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="etcdClocksDiffer",alertstate="firing"})
        exp_samples: [{labels: '{instance="m3"}', value: 1}]

  - name: a large disk is nearly full long before its space is low
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_disk_size_bytes{job="etcd",instance="m1"}', values: 100000000000x20}
      - {series: 'etcd_disk_free_bytes{job="etcd",instance="m1"}', values: 50000000000x20}
      - {series: 'etcd_disk_size_bytes{job="etcd",instance="m2"}', values: 100000000000x20}
      - {series: 'etcd_disk_free_bytes{job="etcd",instance="m2"}', values: 5000000000x20}
      - {series: 'etcd_disk_size_bytes{job="etcd",instance="m3"}', values: 2000000000x20}
      - {series: 'etcd_disk_free_bytes{job="etcd",instance="m3"}', values: 400000000x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdDiskNearlyFull",instance="m2"}', value: 1}
          - {labels: '{alertname="etcdDiskLowSpace",instance="m3"}', value: 1}

  - name: a large and empty file counts against the quota only in Go's etcd
    interval: 1m
    input_series:
      - {series: 'etcd_server_go_version{job="etcd",instance="empty",server_go_version="swift"}', values: 1x20}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd",instance="empty"}', values: 100x20}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd",instance="empty"}', values: 120x20}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd",instance="empty"}', values: 10x20}
      - {series: 'etcd_server_go_version{job="etcd",instance="full",server_go_version="swift"}', values: 1x20}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd",instance="full"}', values: 100x20}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd",instance="full"}', values: 120x20}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd",instance="full"}', values: 97x20}
      - {series: 'etcd_server_go_version{job="etcd",instance="go",server_go_version="go1.19"}', values: 1x20}
      - {series: 'etcd_server_quota_backend_bytes{job="etcd",instance="go"}', values: 100x20}
      - {series: 'etcd_mvcc_db_total_size_in_bytes{job="etcd",instance="go"}', values: 97x20}
      - {series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="etcd",instance="go"}', values: 10x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (instance) (ALERTS{alertname="etcdDatabaseQuotaLowSpace",alertstate="firing"})
        exp_samples: [{labels: '{instance="full"}', value: 1}, {labels: '{instance="go"}', value: 1}]

  - name: backups that cannot be restored are named, but not a member without backups
    interval: 1m
    input_series:
      - {series: 'etcd_backup_enabled{job="etcd",instance="never"}', values: 1x30}
      - {series: 'etcd_backup_last_success_timestamp_seconds{job="etcd",instance="never"}', values: 0x30}
      - {series: 'etcd_backup_enabled{job="etcd",instance="old"}', values: 1x30}
      - {series: 'etcd_backup_last_success_timestamp_seconds{job="etcd",instance="old"}', values: 60x30}
      - {series: 'etcd_backup_enabled{job="etcd",instance="good"}', values: 1x30}
      - {series: 'etcd_backup_last_success_timestamp_seconds{job="etcd",instance="good"}', values: 1+60x30}
      - {series: 'etcd_backup_enabled{job="etcd",instance="off"}', values: 0x30}
      - {series: 'etcd_backup_last_success_timestamp_seconds{job="etcd",instance="off"}', values: 0x30}
    promql_expr_test:
      - eval_time: 30m
        expr: count by (alertname, instance) (ALERTS{alertname=~"etcdBackups.*",alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdBackupsMissing",instance="never"}', value: 1}
          - {labels: '{alertname="etcdBackupsBehind",instance="old"}', value: 1}

  - name: a transfer alerts only if it stalls or starts over
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_server_phase{job="etcd",instance="m1",phase="serving"}', values: 1x20}
      - {series: 'etcd_server_phase{job="etcd",instance="m2",phase="serving"}', values: 0x20}
      - {series: 'etcd_server_transfer_received_bytes{job="etcd",instance="m2"}', values: 0+100x20}
      - {series: 'etcd_server_phase{job="etcd",instance="m3",phase="serving"}', values: 0x20}
      - {series: 'etcd_server_transfer_received_bytes{job="etcd",instance="m3"}', values: 100x20}
      - {series: 'etcd_server_phase{job="etcd",instance="m4",phase="serving"}', values: 0x20}
      - {series: 'etcd_server_transfer_received_bytes{job="etcd",instance="m4"}', values: 0+100x6 0+100x6 0+100x6}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdMemberNotServing",instance="m3"}', value: 1}
          - {labels: '{alertname="etcdMemberNotServing",instance="m4"}', value: 1}

  - name: a member that keeps restarting is an outage
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1 0 1}
      - {series: 'etcd_server_phase{job="etcd",instance="m1",phase="serving"}', values: 0 stale 0 stale 0 stale 0 stale 0 stale 0 stale 0 stale 0 stale 0 stale 0 stale 0}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdNoMemberServing"}', value: 1}
          - {labels: '{alertname="etcdMemberNotServing",instance="m1"}', value: 1}

  - name: a slow start beside a Go member is no outage
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_server_phase{job="etcd",instance="m2",phase="serving"}', values: 0x20}
      - {series: 'etcd_server_phase{job="etcd",instance="m2",phase="starting"}', values: 1x20}
      - {series: 'etcd_server_has_leader{job="etcd",instance="m2"}', values: 0x20}
    promql_expr_test:
      - eval_time: 8m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples: []

  - name: all members are down
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 0x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdInsufficientMembers"}', value: 1}
          - {labels: '{alertname="etcdMembersDown",instance="m1"}', value: 1}

  - name: the targets of one of two clusters are gone
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'up{job="etcd-other",instance="other"}', values: 1 1 stale}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdTargetsMissing"}', value: 1}

  - name: there have never been any targets
    interval: 1m
    input_series:
      - {series: 'up{job="front",instance="proxy"}', values: 1x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdTargetsMissing"}', value: 1}

  - name: alarms, history conflicts and lost writes alert
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_debugging_server_alarms{job="etcd",instance="m1",alarm_type="NOSPACE"}', values: 1x20}
      - {series: 'etcd_debugging_server_alarms{job="etcd",instance="m2",alarm_type="CORRUPT"}', values: 1x20}
      - {series: 'etcd_server_history_conflicts{job="etcd",instance="m3"}', values: 1x20}
      - {series: 'etcd_server_copies_with_lost_writes{job="etcd",instance="m1"}', values: 0x20}
      - {series: 'etcd_server_copies_with_lost_writes{job="etcd",instance="m2"}', values: 1x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdAlarmRaised",instance="m1"}', value: 1}
          - {labels: '{alertname="etcdAlarmRaised",instance="m2"}', value: 1}
          - {labels: '{alertname="etcdHistoryConflict",instance="m3"}', value: 1}
          - {labels: '{alertname="etcdWritesSetAside",instance="m2"}', value: 1}

  - name: a proxy has a rejected configuration, an expiring certificate and an old copy
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x70}
      - {series: 'etcd_config_last_reload_successful{job="front",instance="proxy"}', values: 0x70}
      - {series: 'etcd_proxy_certificate_expiry_timestamp_seconds{job="front",instance="proxy"}', values: 9000x70}
      - {series: 'etcd_proxy_mirror_age_seconds{job="front",instance="proxy"}', values: 0+60x70}
      - {series: 'etcd_proxy_mirror_age_seconds{job="front",instance="current"}', values: 2x70}
    promql_expr_test:
      - eval_time: 70m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdConfigReloadFailed",instance="proxy"}', value: 1}
          - {labels: '{alertname="etcdProxyMirrorBehind",instance="proxy"}', value: 1}
          - {labels: '{alertname="etcdProxyCertificateEndsSoon",instance="proxy"}', value: 1}
          - {labels: '{alertname="etcdProxyCertificateEndsNow",instance="proxy"}', value: 1}

  - name: clients that a mirror could not serve raise an alert, unless they ran only once
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_proxy_mirror_unprepared_clients{job="front",instance="lasting"}', values: 2x20}
      - {series: 'etcd_proxy_mirror_unprepared_clients{job="front",instance="once"}', values: 0x14 1x5}
      - {series: 'etcd_proxy_mirror_unprepared_clients{job="front",instance="prepared"}', values: 0x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdProxyMirrorClientsUnprepared",instance="lasting"}', value: 1}

  - name: a tenant near a limit is named once, however many proxies report it
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_proxy_tenant_usage{job="front",instance="p1",tenant="blue",resource="bytes"}', values: 85x20}
      - {series: 'etcd_proxy_tenant_limit{job="front",instance="p1",tenant="blue",resource="bytes"}', values: 100x20}
      - {series: 'etcd_proxy_tenant_usage{job="front",instance="p2",tenant="blue",resource="bytes"}', values: 85x20}
      - {series: 'etcd_proxy_tenant_limit{job="front",instance="p2",tenant="blue",resource="bytes"}', values: 100x20}
      - {series: 'etcd_proxy_tenant_usage{job="front",instance="p1",tenant="blue",resource="keys"}', values: 80x20}
      - {series: 'etcd_proxy_tenant_limit{job="front",instance="p1",tenant="blue",resource="keys"}', values: 100x20}
      - {series: 'etcd_proxy_tenant_usage{job="front",instance="p1",tenant="unlimited",resource="bytes"}', values: 9000x20}
      - {series: 'etcd_proxy_tenant_usage{job="front",instance="p1",tenant="green",resource="watches"}', values: 0x20}
      - {series: 'etcd_proxy_tenant_limit{job="front",instance="p1",tenant="green",resource="watches"}', values: 10x20}
      - {series: 'etcd_proxy_tenant_usage{job="front",instance="p2",tenant="green",resource="watches"}', values: 9x20}
      - {series: 'etcd_proxy_tenant_limit{job="front",instance="p2",tenant="green",resource="watches"}', values: 10x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance, tenant, resource) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdTenantNearQuota",tenant="blue",resource="bytes"}', value: 1}
          - {labels: '{alertname="etcdTenantNearQuota",tenant="green",resource="watches"}', value: 1}

  - name: rejections and unknown usage alert, but a short burst does not
    interval: 1m
    input_series:
      - {series: 'up{job="etcd",instance="m1"}', values: 1x20}
      - {series: 'etcd_proxy_tenant_rejected_total{job="front",instance="p1",tenant="full",reason="quota"}', values: 0x17 1 1 1}
      - {series: 'etcd_proxy_tenant_rejected_total{job="front",instance="p1",tenant="recovered",reason="quota"}', values: 0 7x19}
      - {series: 'etcd_proxy_tenant_rejected_total{job="front",instance="p1",tenant="flood",reason="overload"}', values: 0+5x20}
      - {series: 'etcd_proxy_tenant_rejected_total{job="front",instance="p1",tenant="burst",reason="overload"}', values: 0x16 900x3}
      - {series: 'etcd_proxy_tenant_usage_current{job="front",instance="p1"}', values: 1x17 0 0 0}
      - {series: 'etcd_proxy_tenant_usage_current{job="front",instance="p2"}', values: 0x20}
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, instance, tenant, resource) (ALERTS{alertstate="firing"})
        exp_samples:
          - {labels: '{alertname="etcdTenantQuotaExceeded",tenant="full"}', value: 1}
          - {labels: '{alertname="etcdTenantOverloaded",tenant="flood"}', value: 1}
          - {labels: '{alertname="etcdTenantUsageUnknown",instance="p2"}', value: 1}
