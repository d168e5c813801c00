"""All scenarios. `tiers.py` selects those of CI, and `make soak` runs the rest.

A line is the name of a script, without its folder, and its arguments. `@3.5` compares with that release of Go etcd instead of Debian 12's
3.4. The scenarios for 3.6 and 3.7 run only if GO_ETCD_36 and GO_ETCD_37 name these programs. In each list, the longest scenarios come first.
"""

# Each case of these scripts is a scenario with its own process.
SPLIT = [
    "migration", "leasing", "etcdctl_cluster", "grpc_proxy", "srv_records", "peer_links", "member_replace", "followers", "doctor", "etcdctl_v2",
    "membership", "backups", "v2_cluster", "tokens", "guides", "mirror", "http_proxy", "etcdctl", "auth", "kubernetes_calls", "packages",
    "proxy_command", "grpc_upstream", "http_transport", "recovery", "witness", "witness_tools", "leader_priority", "self_repair", "events", "undelete",
    "trust_files", "revoked_access", "readonly", "member_roles", "stale_connections", "upstream_matrix", "outage_verdict",
    "namespaces", "mirror_users", "mirror_pairs", "member_metrics", "backup_checks",
    "backup_histories", "histories", "proxy_history", "checksums", "random_damage", "night", "join", "large_stores", "release_files",
    "pipeline", "member_flags", "proxy_operation", "proxy_saved_state", "set_aside_copy", "phases", "transfers", "aged_stores", "restore_times",
    "recovery_commands", "join_neighbors", "tenants", "forwarded_identity", "lasting_refusals", "key_reads", "tenant_history",
    "namespace_replies", "lost_writes", "recovery_plan", "platforms", "arm64", "lease_timing", "live_watches", "takeovers",
    "ended_alarms", "proxy_settings", "distant_members", "outage_logins", "agents", "long_lived", "package_histories", "access_table", "shared_ca",
    "start_plans", "stage_changes", "peer_secret", "secret_rollout", "secure_bootstrap", "secured_guide", "etcdctl_secret", "issued_access",
    "issued_certificates", "issued_kubernetes", "issued_proxy", "issued_proxy_srv", "shared_name", "supervisor", "followed_files", "registrations"]

# Each of these is one scenario, because its cases are short or share their servers.
WHOLE = [
    "access_defaults",
    "system_trust", "several_addresses", "unsent_writes", "tenant_list", "tracing", "tenant_ledger", "aged_processes", "output_versions", "console_proxy",
    "acceptance", "v2", "http_pages", "concurrency", "json_gateway", "data_exchange", "etcdutl", "damaged_logs", "failing_disks", "log_lines",
    "tcp_gateway", "certificates", "grpc_services", "writes_once", "beside_35", "quota", "console keys hostile off deleted certificate",
    "extreme_inputs", "client_ports", "start_forms", "flags", "beside_36_and_37", "range_streams", "flag_values", "large_deletions",
    "proxy_certificates", "deployments", "watch_history", "formats_of_38", "false_alarms", "repair_restarts", "stop_checks", "hidden_faults",
    "reference_pages", "runner", "peer_handshakes", "chaos checkers", "release_stages", "release_volumes", "config_examples",
    "credential_files", "auth_apply", "join_certificates", "join_proxies", "forced_bumps", "stop_signals", "scratch_cleanup",
    "lost_locks", "current_snapshots",
    "main_path", "system_packages", "retried_calls", "stale_members", "freed_memory"]


def at_once(kind, *cases):
    return "acceptance %s --at-once 200 %s" % (kind, " ".join(cases))


# The acceptance cases run at each kind of endpoint (`endpoints.py`), beside each Go release, and with one or 200 calls at once. The list covers
# pairs of these values instead of all combinations: a kind gets every case once, and one case concurrently, beside the other Go release.
CONCURRENT_CASES = ["KV-15", "TXN-11", "LEASE-03", "LEASE-09"]
CONCURRENT_KINDS = ["--at member", "--at follower", "@3.5 --at follower-of-go", "--at go-follower", "--at grpc-proxy", "--at mirror", "--at http-proxy",
                    "--at gateway", "--at namespace"]
MATRIX = ["acceptance @3.5 --at go-follower"] + ["acceptance --at " + kind for kind in (
    "readonly-sharing-proxy", "readonly-proxy", "follower", "follower-of-go", "mirror", "grpc-proxy", "namespace", "http-proxy", "gateway",
    "readonly-proxy-with-users KV")]
MATRIX += [at_once(kind, CONCURRENT_CASES[number % len(CONCURRENT_CASES)]) for number, kind in enumerate(CONCURRENT_KINDS)]
MATRIX += ["%s --at %s" % (cases, kind) for kind in ("follower", "http-proxy") for cases in (
    "v2 keys fields random history", "grpc_services KV TXN WATCH LEASE", "concurrency CONC-03 CONC-06 CONC-10", "json_gateway GW-04 GW-08 GW-11")]

# The long scenarios. A case that this list or a later one names is left out wherever a list names only its script.
LONG = [
    "proxy_settings many_seeds", "takeovers twenty_under_load",
    "health_table three", "backups clocks", "leader_priority once_a_minute", "console state keyboard full", "console rights fronts lists locks",
    "chaos stale_reads missing_fsync", "packages", "migration", "night", "recovery", "backups throttled", "backup_checks real_store",
    "backup_checks hanging", "backup_checks slow_completion", "hanging_disks single_member silent_behind_gateway full_disk_with_priority",
    "backup_histories bucket releases", "proxy_history long", "proxy_memory", "kubernetes mirrored", "acceptance @3.5", "leasing together",
    "v2_cluster snapshots", "etcdctl_long_commands", "self_repair doubtful together", "self_repair rows no_source check_flags kills",
    "self_repair meta_pages superseded learner witness go_leader secure descriptors", "witness quiet joining beside_go", "crashes 40",
    "http_transport readers large_reads", "live_fuzzing --seconds 2", "random_workloads 300 12", "doctor changes", "grpc_services @3.5",
    "upgrades rolling", "auth load", "followers cost long_entry", "grpc_upstream paces",
    "witness losses", "hanging_disks leader follower_beside_witness blocked_log", "join large_volume", "join_manifests",
    "backup_checks long_snapshot", "slow_disks", "broken_links", "lost_leaders", "shrinking",
    "transfers earlier_release", "helm_chart package templates tenants",
    "console_tenants callers certificates"] + MATRIX

# One of these runs per core. They measure memory, flood a port, or run several clusters.
HEAVY = [
    "helm_pods lifecycle",
    "bad_clients", "chaos --seeds 14-15 --jobs 2", "crowded_ports", "workload_costs heap instructions memory", "memory_formulas", "witness costs",
    "witness costs_relied_on", "large_ranges", "slow_readers", "failing_disks copy_memory", "range_streams cost"]
# This one has nine machines, and registrations with the default TTL.
HEAVY += ["nginx_upstream"]
# Their leases of five seconds would expire on an overloaded machine.
HEAVY += ["reloads_under_load plain tcp", "reloads_under_load shared mirror"]
# These have leases of three seconds, and the default election timeout.
HEAVY += ["fast_failover events_%s hedging_%s short_pause_%s" % (kind, kind, kind) for kind in ("grpc", "http", "share")]
HEAVY += ["fast_failover events_grpc_secure hedging_http_secure", "fast_failover v2_watches_plain v2_watches_share upgrades_share"]

# These run one at a time, because what they count depends on how requests are batched or scheduled.
ALONE = ["request_costs", "workload_costs replicated_put", "threads", "auth guessing", "grpc_proxy profiles", "mirror reads"]
# Emulation is too slow to share the machine.
ALONE += ["arm64 api", "arm64 other_apis"]

# Longer runs and other settings of the scenarios above.
EXTENDED = [
    "helm_pods member_down", "helm_pods subchart", "helm_pods earlier_release",
    "kubernetes_tenants short", "helm_pods tenants", "console_tenants usage without_tenants",
    "join_proxies unrelated_cluster", "helm_chart releases", "helm_pods upgrades", "helm_pods without_backups", "helm_pods existing_secrets",
    "packages guide", "health_table witness", "health_table single", "failing_disks again_and_again", "kubernetes direct", "etcdctl @3.5 steps",
    "witness takeovers", "witness costs_beside_go", "console million", "self_repair quiet five large", "etcdctl_long_commands @3.5",
    "random_workloads 1200 12", "migration from_34", "migration leaders", "leasing sequence", "http_pages @3.5",
    "hanging_disks leader_beside_witness", "night slow_disk another_token cut_off", "night expired_and_restarted another_host old_directory",
    "acceptance @3.5 --at follower-of-go", "acceptance --at go-follower", "acceptance --at readonly-proxy-with-users",
    "night quota clock flood full_disk power_cut"]
EXTENDED += ["packages " + case for case in ("upgrade", "resize", "root_password", "root_password_without_tls", "one_address", "all_addresses")]
EXTENDED += [at_once(kind, *CONCURRENT_CASES) for kind in CONCURRENT_KINDS + ["--at follower-of-go"]]

# The comparisons with Go etcd 3.6 and 3.7, which CI cannot install.
LATEST_GO = ["beside_36_and_37 @3.6 there_and_back"] + ["beside_36_and_37 @3.7 " + case for case in (
    "there_and_back_37", "in_place", "snapshots", "failing_ranges", "down_and_up", "upgraded", "founded", "joining", "downgraded")]
LATEST_GO += ["range_streams @3.7 original", "kubernetes @3.6 from_36", "kubernetes @3.7 from_37"]
LATEST_GO += ["deployments @3.7 json_forms downgrade_replies", "formats_of_38 @3.7 go_directory go_leader"]
LATEST_GO += ["acceptance %s --at %s" % (release, kind) for release in ("@3.6", "@3.7") for kind in ("follower-of-go", "go-follower")]

# `make client` runs each case of these scripts as a scenario. They need the build of Tests/ClientLibrary.
CLIENT = ["swift_client", "swift_package", "swift_partitions", "swift_traces"]
# Each of these runs 45 tests at once, which need up to half a minute of CPU time in one burst. Meanwhile, a session of 12 seconds must
# be renewed, and contended updates must finish in 30 seconds.
HEAVY += ["swift_client " + kind + security for security in ("", "_secure") for kind in (
    "members", "go_34", "go_35", "http_proxy", "grpc_proxy", "mirror", "gateway")] + ["swift_client namespace", "swift_client leasing"]

# `make budgets` runs the cases that call `Score.budget`, or that have tighter deadlines under `IS_BENCHMARK`. These mostly wait for timeouts,
# so two of them share a core.
WAITING_BUDGETS = [
    "leasing lost", "leader_priority once_a_minute", "grpc_proxy leases keepalives closing leaving", "srv_records gateway gateway_moves",
    "srv_records grpcproxy httpproxy", "http_proxy v2 failures slow_calls drain", "migration from_34 from_35 leaders", "recovery majority paused",
    "hanging_disks leader leader_beside_witness", "hanging_disks follower_beside_witness silent_behind_gateway", "console cost", "peer_links probes",
    "failing_disks", "night", "v2 ttl", "http_pages HTTP-17 MET-01", "followers swallowed_snapshot", "mirror outage", "tcp_gateway choice service",
    "etcdctl_cluster causes", "undelete accident", "slow_disks sweep", "slow_disks other_clusters equally_bad", "tracing slow_collector",
    "lost_locks outage"]
# These measure latency or throughput, and run one at a time.
BUDGETS = [
    "bad_clients", "crowded_ports", "witness losses costs", "auth guessing load", "range_streams cost", "console million", "writes_once stalled ends",
    "threads http_proxy gateway", "slow_readers", "recovery killed ended behind", "followers cost", "backups away moments", "self_repair large",
    "http_proxy crowds kills", "grpc_upstream paces", "leasing owned", "join bootstrap large_volume", "crashes 200", "lost_leaders killed frozen"]
BUDGETS += ["reloads_under_load %s_full" % kind for kind in ("plain", "shared", "tcp", "mirror")]

# `make sanitize` leaves these out. They test the command-line tools or the test runner, and only `etcd` is instrumented.
UNSANITIZED = ["etcdutl", "etcdctl_v2", "etcdctl", "guides", "runner", "reference_pages", "release_stages", "system_packages"]
# These run the static programs, which have no sanitizer.
UNSANITIZED += ["platforms", "arm64"]
# The package needs all three programs.
UNSANITIZED += ["package_histories", "nginx_upstream"]
# The demo needs `etcdctl` beside `etcd`. `tokens` and `srv_records` cover the same discovery.
UNSANITIZED += ["main_path"]
# These delete the running program, without whose symbols no suppression matches. `self_repair` and `join` cover the same restarts.
UNSANITIZED += ["repair_restarts", "stage_changes"]
# This one sends SIGSEGV, which the member passes on to the sanitizer's handler.
UNSANITIZED += ["aged_stores memory_fault"]
# Under ThreadSanitizer, these large writes can stall a member for seconds, probably in the sanitizer's allocator. The proxy then fails over,
# and the writes in flight fail. `one_member` and `bursts_after_restarts` cover the same compaction.
UNSANITIZED += ["tenant_history three_members"]
