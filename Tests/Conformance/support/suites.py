"""Which scenarios each make target runs.

A line is the name of a script, without its folder, and its arguments. `@3.5` compares with that release of Go etcd instead of Debian 12's
3.4. The scenarios for 3.6 and 3.7 run only if GO_ETCD_36 and GO_ETCD_37 name these programs. In each list, the longest scenarios come first.
"""

# Each case of these scripts is a scenario with its own process.
SPLIT = [
    "migration", "leasing", "etcdctl_cluster", "grpc_proxy", "srv_records", "peer_links", "member_replace", "followers", "doctor", "etcdctl_v2",
    "membership", "backups", "v2_cluster", "tokens", "guides", "mirror", "http_proxy", "etcdctl", "auth", "kubernetes_calls", "packages",
    "grpc_upstream", "http_transport", "upgrades", "recovery", "witness", "witness_tools", "leader_priority", "self_repair", "events", "undelete",
    "trust_files", "revoked_access", "readonly", "member_roles", "stale_connections", "namespaces", "mirror_users", "member_metrics", "backup_checks",
    "backup_histories", "histories", "proxy_history", "checksums", "random_damage", "night", "join", "large_stores"]

# Each of these is one scenario, because its cases are short or share their servers.
WHOLE = [
    "acceptance", "v2", "http_pages", "concurrency", "json_gateway", "data_exchange", "etcdutl", "damaged_logs", "failing_disks", "log_lines",
    "tcp_gateway", "certificates", "grpc_services", "writes_once", "beside_35", "quota", "console keys hostile off deleted certificate",
    "extreme_inputs", "client_ports", "start_forms", "flags", "beside_36_and_37", "range_streams", "flag_values", "large_deletions",
    "proxy_certificates", "deployments", "watch_history", "formats_of_38", "false_alarms", "repair_restarts", "stop_checks", "hidden_faults",
    "reference_pages", "runner", "peer_handshakes", "chaos checkers", "acceptance --at follower LEASE", "acceptance --at grpc-proxy WATCH",
    "acceptance --at mirror KV"]

# Scripts and cases of the lists above that `make test` leaves to `make proof`, because they take long or repeat a feature in another setting.
DEFERRED = [
    "acceptance --at follower LEASE", "acceptance --at grpc-proxy WATCH", "acceptance --at mirror KV", "console", "etcdutl", "etcdctl_v2",
    "etcdctl_cluster", "witness_tools", "member_replace", "followers", "peer_links", "large_deletions", "guides", "proxy_certificates",
    "extreme_inputs", "range_streams", "certificates", "backup_checks", "backup_histories", "proxy_history", "log_lines", "hidden_faults",
    "stop_checks", "false_alarms", "random_damage", "repair_restarts", "events", "undelete", "failing_disks", "kubernetes_calls", "leasing lost",
    "http_proxy kills", "http_proxy crowds", "http_proxy limits", "grpc_proxy keepalives", "grpc_proxy leaderless", "srv_records gateway_moves",
    "srv_records grpcproxy", "membership learner", "membership mixed", "witness beside_34", "witness two_places", "self_repair tables",
    "self_repair pages", "auth methods", "auth streams", "auth etcdctl", "join addresses", "join resize", "join replacement", "join returning",
    "join all_volumes", "join adoption", "join other_names", "join silent_address", "join lost_majority", "join restores",
    "join leaving", "join split_by_clone", "join with_witness", "join idle_connections"]

# The cases about keys at each kind of endpoint (`endpoints.py`), beside each release, and asked by many at once.
MATRIX = ["acceptance %s--at %s" % (release, kind) for release in ("", "@3.5 ", "@3.6 ", "@3.7 ") for kind in ("follower-of-go", "go-follower")]
MATRIX += ["acceptance --at " + kind for kind in ("follower", "grpc-proxy", "mirror", "http-proxy", "gateway", "readonly-proxy",
                                                  "readonly-proxy-with-users", "readonly-grpc-proxy")]
SHORT_MATRIX = ["acceptance --at %s --at-once 200 KV-15 TXN-11 LEASE-03 LEASE-09" % kind for kind in (
    "member", "follower", "follower-of-go", "go-follower", "grpc-proxy", "mirror", "http-proxy", "gateway")]
SHORT_MATRIX += ["%s --at %s" % (cases, kind) for kind in ("follower", "http-proxy") for cases in (
    "v2 keys fields random history", "grpc_services KV TXN WATCH LEASE", "concurrency CONC-03 CONC-06 CONC-10", "json_gateway GW-04 GW-08 GW-11")]
MIXED = ["beside_36_and_37 @3.6 there_and_back"] + ["beside_36_and_37 @3.7 " + case for case in (
    "there_and_back_37", "in_place", "snapshots", "failing_ranges", "down_and_up", "upgraded", "founded", "joining", "downgraded")]
MIXED += ["range_streams @3.7 original", "kubernetes @3.6 from_36", "kubernetes @3.7 from_37"]
MIXED += ["deployments @3.7 json_forms downgrade_replies", "formats_of_38 @3.7 go_directory go_leader"]

# The long scenarios of `make proof`.
LONG = [
    "packages guide", "health_table three", "health_table witness", "health_table single", "crashes 200", "failing_disks again_and_again",
    "backups clocks", "leader_priority once_a_minute", "console state keyboard full", "console rights fronts lists locks", "console million",
    "packages", "migration", "night", "recovery", "backups throttled", "backup_checks real_store", "backup_checks hanging",
    "backup_checks slow_completion", "hanging_disks single_member silent_behind_gateway full_disk_with_priority", "backup_histories bucket releases",
    "proxy_history long", "proxy_memory", "kubernetes direct", "kubernetes mirrored", "acceptance @3.5", "leasing together", "leasing sequence",
    "v2_cluster snapshots", "etcdctl_long_commands", "etcdctl_long_commands @3.5", "self_repair quiet five large", "self_repair doubtful together",
    "self_repair rows no_source check_flags kills", "self_repair meta_pages superseded learner witness go_leader secure descriptors",
    "witness takeovers quiet joining beside_go", "etcdctl @3.5 steps", "http_transport readers large_reads", "http_pages @3.5",
    "live_fuzzing --seconds 2", "random_workloads 1200 12", "doctor changes", "grpc_services @3.5", "upgrades rolling", "upgrades under_load",
    "upgrades with_witness", "auth guessing load", "grpc_proxy profiles", "followers cost long_entry", "grpc_upstream paces", "witness losses",
    "hanging_disks leader leader_beside_witness follower_beside_witness blocked_log"]
LONG += ["join large_volume", "join_manifests", "backup_checks long_snapshot"]
LONG += MIXED + MATRIX + SHORT_MATRIX

# `make proof` runs these one at a time. They count system calls or memory, flood the machine, or run several clusters.
ALONE = [
    "request_costs", "large_ranges", "range_streams cost", "slow_readers", "crowded_ports", "bad_clients", "memory_formulas", "threads",
    "failing_disks copy_memory", "witness costs", "chaos stale_reads missing_fsync", "chaos --seeds 14-17 --jobs 4"]

# `make client` runs each case of these scripts as a scenario. They need the build of Tests/ClientLibrary.
CLIENT = ["swift_client", "swift_package"]

# `make budgets` runs the cases that call `Score.budget`, or that have tighter deadlines under `IS_BENCHMARK`.
BUDGETS = [
    "auth guessing load", "range_streams cost", "console cost million", "v2 ttl", "http_pages HTTP-17 MET-01", "writes_once stalled ends",
    "crowded_ports", "threads http_proxy gateway", "bad_clients", "slow_readers", "night", "recovery killed ended majority paused behind",
    "followers cost swallowed_snapshot", "hanging_disks leader leader_beside_witness follower_beside_witness silent_behind_gateway",
    "witness losses costs", "leader_priority once_a_minute", "peer_links probes", "backups away moments", "self_repair large", "crashes 200",
    "http_proxy v2 failures slow_calls crowds drain kills", "grpc_proxy leases keepalives profiles closing leaving", "grpc_upstream paces",
    "leasing owned lost", "mirror reads outage v2", "tcp_gateway choice service", "srv_records gateway gateway_moves grpcproxy httpproxy",
    "undelete accident", "etcdctl_cluster causes", "join bootstrap large_volume",
    "migration from_34 from_35 leaders", "failing_disks"]

# `make sanitize` leaves these out. They test the command-line tools or the test runner, and only `etcd` is instrumented.
UNSANITIZED = ["etcdutl", "etcdctl_v2", "etcdctl", "guides", "runner", "reference_pages"]
# This one deletes the running program, without whose symbols no suppression matches. `self_repair` covers the same restarts.
UNSANITIZED += ["repair_restarts"]
