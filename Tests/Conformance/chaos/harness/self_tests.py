"""Hand-written plans, which use the same steps and checks as the seeds."""
from harness.plans import Plan

# These must fail. Each has the findings that count as catching its bug.
PLANTED = {
    "stale_reads": (Plan(steps=["partition"] * 2, fault_seconds=[5], mislabels_reads=True), ("linearizability: stale read",)),
    "missing_fsync": (Plan(members=1, steps=["blackout_without_fsync"]), ("linearizability: lost", "linearizability: stale read")),
}


def old(*steps, **configuration):
    return Plan(steps=steps, targets_leader=True, fault_seconds=[22], patience_seconds=45, **configuration)


# Each of these plans once exposed a bug, and must now find nothing.
FIXED = {
    "old_emptied_witness": old("emptied_voter", members=2, witness=True),
    "old_emptied_majority": old("emptied_majority"),
    "old_mirror_after_restore": old("restore_reusing_revisions", members=1, fronts=["mirror", "readonly-mirror"]),
    "old_witness_after_restore": old("restore_snapshot", members=2, witness=True),
    "old_proxy_follows_stranger": old("stranger", fronts=["http-readonly"]),
    "old_damaged_values": old("damaged_values", short_log=True),
    "old_zeroed_wal": old("damaged_live_wal", members=1),
    "old_emptied_backup_target": old("emptied_backup_target", members=1, backups=True),
    "old_hanging_disk_with_witness": old("hanging_disk", members=2, witness=True),
    "old_hanging_disk_loses_lease": old("hanging_disk"),
    "old_full_disk_with_priorities": old("full_disk", members=2, witness=True, priorities=[1, 0]),
    "old_mirror_watch_after_restore": old("restore_behind_running_proxies", members=1, fronts=["mirror"]),
    "old_repair_one_commit_behind": old("damaged_after_crash", "damaged_after_crash", members=2),
    "old_order_of_permissions": old("add_and_remove_member", from_go=True),
    "old_refused_transaction": old("refused_transaction", members=1),
    "old_repair_with_socket": old("overwritten_store", socket_activation=True),
    "old_restore_with_two_tools": old("restore_with_two_tools"),
    "old_damaged_backup": old("damaged_backups", backups=True),
    "old_retention_in_file": old(members=1, backups=True, config_files=True),
    "old_second_cluster": old("unannounced_members", members=1),
    "old_second_restore": old("restore_backup_twice", members=1, backups=True),
    "old_twin_clusters": old("twin_at_backup_target", members=1, backups=True),
    "old_apostrophe_in_prefix": old(members=1, backups=True, bucket="apostrophe"),
    "old_truncated_listing": old("pause", "compact", "pause", members=1, backups=True, short_log=True, bucket="old-listing"),
    "old_slow_upload": old("slow_multipart_upload", members=1, backups=True, short_log=True, bucket="plain"),
    "old_dead_witness_is_healthy": old("kill", members=2, witness=True, targets_witness=True),
    "old_doctor_ignores_backups": old("unmounted_backup_target", members=1, backups=True),
    "old_deletion_loop": old("deletion_loop", members=1),
    "old_bad_deployment": old("bad_deployment", members=1),
    "old_verify_without_snapshots": old("backups_without_snapshots", members=1, backups=True),
}
