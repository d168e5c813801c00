"""Plans that must fail, each with the findings that count as catching its bug. They use the same steps and checks as the seeds."""
from harness.plans import Plan

PLANTED = {
    "stale_reads": (Plan(steps=["partition"] * 2, fault_seconds=[5], mislabels_reads=True), ("linearizability: stale read",)),
    "missing_fsync": (Plan(members=1, steps=["blackout_without_fsync"]), ("linearizability: lost", "linearizability: stale read")),
}


def old(*steps, **configuration):
    return Plan(steps=steps, last_release_only=True, targets_leader=True, fault_seconds=[22], patience_seconds=45, **configuration)


# Bugs of the release cb27cf38.
HISTORICAL = {
    "old_emptied_witness": (old("emptied_voter", members=2, witness=True), ("linearizability",)),
    "old_emptied_majority": (old("emptied_majority"), ("linearizability", "watches", "copies")),
    "old_mirror_after_restore": (old("restore_reusing_revisions", members=1, fronts=["grpc-mirror", "http-readonly-mirror"]), ("linearizability", "watches")),
    "old_witness_after_restore": (old("restore_snapshot", members=2, witness=True), ("recovery: waited 45 s for the witness",)),
    "old_proxy_follows_stranger": (old("stranger", fronts=["http-readonly"]), ("linearizability",)),
    "old_damaged_values": (old("damaged_values", short_log=True), ("linearizability", "watches", "copies")),
    "old_zeroed_wal": (old("damaged_live_wal", members=1), ("linearizability", "copies")),
    "old_emptied_backup_target": (old("emptied_backup_target", members=1, backups=True), ("backups",)),
    "old_hanging_disk_with_witness": (old("hanging_disk", members=2, witness=True), ("health", "availability")),
    "old_hanging_disk_loses_lease": (old("hanging_disk"), ("leases",)),
    "old_full_disk_with_priorities": (old("full_disk", members=2, witness=True, priorities=[1, 0]), ("availability",)),
}
