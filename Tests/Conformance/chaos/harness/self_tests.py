"""Plans that must fail, each with the findings that count as catching its bug. They use the same steps and checks as the seeds."""
from harness.plans import Plan

PLANTED = {
    "stale_reads": (Plan(steps=["partition"] * 2, fault_seconds=[5], mislabels_reads=True), ("linearizability: stale read",)),
    "missing_fsync": (Plan(members=1, steps=["blackout_without_fsync"]), ("linearizability: lost", "linearizability: stale read")),
}


def old(*steps, **configuration):
    return Plan(steps=steps, historical=True, targets_leader=True, fault_seconds=[22], patience_seconds=45, **configuration)


# Bugs of the release cb27cf38.
HISTORICAL = {
    "old_emptied_witness": (old("emptied_voter", members=2, witness=True), ("linearizability",)),
    "old_emptied_majority": (old("emptied_majority"), ("linearizability", "watches", "copies")),
    "old_mirror_after_restore": (old("restore_reusing_revisions", members=1, fronts=["mirror", "readonly-mirror"]), ("linearizability", "watches")),
    "old_witness_after_restore": (old("restore_snapshot", members=2, witness=True), ("recovery: waited 45 s for the witness",)),
    "old_proxy_follows_stranger": (old("stranger", fronts=["http-readonly"]), ("linearizability",)),
    "old_damaged_values": (old("damaged_values", short_log=True), ("linearizability", "watches", "copies")),
    "old_zeroed_wal": (old("damaged_live_wal", members=1), ("linearizability", "copies")),
    "old_emptied_backup_target": (old("emptied_backup_target", members=1, backups=True), ("backups",)),
    "old_hanging_disk_with_witness": (old("hanging_disk", members=2, witness=True), ("health", "availability")),
    "old_hanging_disk_loses_lease": (old("hanging_disk"), ("leases",)),
    "old_full_disk_with_priorities": (old("full_disk", members=2, witness=True, priorities=[1, 0]), ("availability",)),
    "old_mirror_watch_after_restore": (old("restore_behind_running_proxies", members=1, fronts=["mirror"]), ("watches",)),
    "old_repair_one_commit_behind": (old("damaged_after_crash", "damaged_after_crash", members=2), ("recovery",)),
    "old_order_of_permissions": (old("add_and_remove_member", from_go=True), ("copies",)),
    "old_refused_transaction": (old("refused_transaction", members=1), ("linearizability", "watches", "copies")),
    "old_repair_with_socket": (old("overwritten_store", socket_activation=True), ("crashes",)),
    "old_restore_with_two_tools": (old("restore_with_two_tools"), ("copies",)),
    "old_damaged_backup": (old("damaged_backups", backups=True), ("tools",)),
    "old_retention_in_file": (old(members=1, backups=True, config_files=True), ("crashes",)),
    "old_second_cluster": (old("unannounced_members", members=1), ("linearizability: a second cluster",)),
    "old_second_restore": (old("restore_backup_twice", members=1, backups=True), ("backups: the restore",)),
    "old_twin_clusters": (old("twin_at_backup_target", members=1, backups=True), ("backups: a restore chose",)),
    "old_apostrophe_in_prefix": (old(members=1, backups=True, bucket="apostrophe"), ("backups",)),
    "old_truncated_listing": (old("pause", "compact", "pause", members=1, backups=True, short_log=True, bucket="old-listing"), ("backups",)),
    "old_slow_upload": (old("slow_multipart_upload", members=1, backups=True, short_log=True, bucket="plain"), ("backups",)),
    "old_dead_witness_is_healthy": (old("kill", members=2, witness=True, targets_witness=True), ("health: endpoint health",)),
    "old_doctor_ignores_backups": (old("unmounted_backup_target", members=1, backups=True), ("health: waited 45 s for the doctor",)),
    "old_deletion_loop": (old("deletion_loop", members=1), ("tools: undelete",)),
    "old_bad_deployment": (old("bad_deployment", members=1), ("tools: undelete",)),
    "old_verify_without_snapshots": (old("backups_without_snapshots", members=1, backups=True), ("backups: backup verify passes",)),
}
