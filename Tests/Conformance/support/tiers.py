"""The scenarios that CI runs, written as the lines of `suites.py`. `make soak` runs all others.

CI has a scenario for each feature and for each kind of fault. The same feature in another setting, or a longer run, belongs to the soak.
"""


def each(script, cases):
    """One scenario for each case."""
    return ["%s %s" % (script, case) for case in cases.split()]


# `make test` runs these on the debug build. They need no root, and only the group `test` of packaging/dependencies.txt.
QUICK = [
    "acceptance", "main_path", "grpc_services", "v2 keys fields", "json_gateway GW-02 GW-04", "concurrency CONC-03 CONC-06 CONC-10", "auth management",
    *each("readonly", "every_call every_page"), "reference_pages", "runner", "system_packages"]

# These mostly wait, so they start first.
SLOW = [
    "http_pages", "v2", "acceptance", "release_volumes", "upgrades rolling", "packages services", "package_histories own_unit",
    "package_histories changed_defaults", "hanging_disks single_member silent_behind_gateway full_disk_with_priority", "slow_disks", "swift_partitions short"]

# With SLOW, these cover every row of the acceptance list, which `run.py --proof` checks.
API = [
    "json_gateway", "concurrency", *each("auth", "permissions signed life certificates exchange plain v2_users"), "v2_cluster mixed",
    *each("tokens", "dead mixed bootstrap proxy bad name flags"), *each("srv_records", "https http missing gateway grpcproxy_tls proxy_start proxy_keeps_tls"),
    "srv_records proxy_drops_target", "console_proxy unprepared_clients",
    "kubernetes_calls calls", "range_streams members", "watch_history",
    *each("revoked_access", "simple_tokens signed_tokens restored_tokens certificate_users elections v2"),
    "console keys hostile off deleted certificate", "client_ports", *each("trust_files", "damaged revocations busy_connections"), "http_transport frames",
    *each("access_table", "every_route_has_a_row member proxy_command go_commands"), "access_defaults", *each("shared_ca", "kubeadm authorities strictness")]

PROXIES = [
    "tcp_gateway", *each("http_proxy", "v2 v3 tls drain golden loops"), *each("grpc_proxy", "cache failover watches leases secure users"),
    *each("readonly", "inspected_bodies websockets"), *each("mirror", "outage rights encodings"), *each("mirror_users", "keeps_following granted_permission"),
    *each("namespaces", "isolation foreign_keys defaults restart_without_the_flag"), "leasing others",
    *each("pipeline", "admission ordering sharing killed_member replaced_cluster"),
    *each("tenants", "certificates over_quota idle_neighbor saved_answers"), "forwarded_identity verdicts", "member_flags certificate_without_a_name",
    *each("proxy_operation", "probes reload_mode earlier_release changed_defaults"), *each("member_roles", "promotion only_a_learner"),
    *each("proxy_saved_state", "shared_directory failed_write"),
    *each("set_aside_copy", "copy_keys_back one_copy changed_flags no_credentials secured_cluster full_disk"),
    *each("proxy_command", "follows_with_users behind_a_proxy"), *each("key_reads", "values tenants"),
    *each("tenant_history", "no_more_than_needed only_for_writes"),
    *each("namespace_replies", "relative_keys empty_key"),
    *each("live_watches", "oversized as_at_a_member read_your_writes behind_go_proxy compacted_at_go_member mirror_without_access wrong_password"),
    "freed_memory", "outage_logins behind_a_namespace", *each("mirror_pairs", "restarts outage_tokens known_to_one secrets_on_disk"),
    *each("outage_logins", "restart_in_an_outage changed_users lost_quorum without_the_setting tenant first_questions several_prefixes"),
    *each("proxy_settings", "agreement origins_and_tags what_it_reports refusals_and_warnings removed_settings first_requests"),
    *each("outage_verdict", "silent_member killed_member slow_election election rate_limit"),
    "member_metrics client_port", "unsent_writes", "proxy_history restores", *each("upstream_matrix", "frozen cut_off_proxy")]

CLUSTERS = [
    *each("membership", "changes removed"), *each("join", "bootstrap lost_volume clone"), "recovery_commands lost_majority",
    "recovery_plan running_cluster",
    *each("takeovers", "without_the_name missing_majority rival_restores damaged_record witness going_back under_load"),
    "ended_alarms", "system_trust", *each("distant_members", "follower_commits near_member returning_streams equally_near"),
    *each("witness", "clients changes"), "leader_priority highest", *each("histories", "restores second_cluster old_wal_after_a_restore"), "peer_handshakes",
    "histories go_member_with_another_bump", "forced_bumps by_default",
    *each("start_plans", "starts plans plans_beside_a_member"),
    *each("stage_changes", "replaced_program earlier_release upgrade_during_a_change order_of_earlier_release"),
    "phases no_quorum", "large_stores cold_restart"]

TOOLS = [
    *each("long_lived", "frozen_members rotated_password"), "lost_locks", "current_snapshots", "undelete advice",
    "etcdctl live", *each("etcdctl_v2", "live_on_ours failover"),
    "member_replace dead", *each("doctor", "alerts proxies coverage"), "events deletions", "undelete rules",
    "auth_apply ours", *each("backups", "moments bucket"), "backup_checks encrypted", "tracing member_spans proxy_spans", "flag_values", "guides readme",
    "deployments local_cluster", "config_examples coverage readonly_proxy", "helm_chart package templates tenants", "release_stages", "scratch_cleanup",
    *each("registrations", "pages reasons other_kinds"),
    *each("supervisor", "signals keyboard wrappers orphans inheritance lost_log unlock_in_outage"),
    *each("followed_files", "stale_answers check_and_roll_back lines empty_cluster permissions"),
    *each("agents", "checked_service takeover supervised_service followed_file prefix_file outages secured_proxy"), "guides service_discovery"]

# Clusters that are secured by one secret.
SECRET = [
    *each("secured_guide", "srv discovery_url"), *each("peer_secret", "static_list joining rollout reopening recovery"),
    *each("secret_rollout", "upgrade_and_rollback client_tls"), *each("secure_bootstrap", "static joining existing restores restore_onto_secured"),
    *each("etcdctl_secret", "credentials lost_handshake passwords_on_the_wire certificates replacement"),
    *each("issued_certificates", "recreated_user other_programs"),
    *each("issued_proxy", "settings permissions outage recreated_user deleted_proxy tenants wrong_lists standby earlier_release"),
    *each("issued_access", "member proxies"), "shared_name recovery_commands"]

RELEASES = ["release_files", "backup_histories releases empty_ranges", "migration users", "beside_35", "data_exchange snapshots killed"]

FAULTS = [
    # Killed and paused processes.
    "crashes 10", "recovery killed", "recovery paused", "stale_connections paused_member",
    # Partitions and silent connections.
    "broken_links ours", "live_watches cut_off_follower", "stale_connections dropped_flows", "srv_records unresolvable",
    # Messages that arrive late or twice, and outages.
    "retried_calls", "stale_members",
    *each("lease_timing", "checkpoint checkpoint_then_gate_off lost_quorum short_outage paused_member refusing_leader beside_go beside_earlier_release"),
    # Full, failing and damaged disks, and volumes that were rolled back.
    "failing_disks full_by_writes read_only broken", "quota", "damaged_logs", *each("self_repair", "values logs old_copy"), "transfers crash_in_install",
    # Clocks that differ, and bad input.
    "peer_links clocks", "live_fuzzing --seconds 2", "bad_clients rapid CONTINUATION bombs",
    # Random faults, including power loss.
    "chaos checkers", "chaos --seeds 14-15 --jobs 2"]

CLIENT_LIBRARY = ["swift_client members_secure", "swift_package example programs warnings"]
COSTS = ["workload_costs heap instructions memory", "request_costs", "workload_costs replicated_put"]

# `make proof` runs these on the release build.
PROOF = SLOW + SECRET + FAULTS + API + CLUSTERS + TOOLS + RELEASES + CLIENT_LIBRARY + PROXIES + COSTS
