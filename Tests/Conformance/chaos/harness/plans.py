"""Derives the configuration and the steps of a run from its seed."""
import dataclasses
import functools
import random

from harness import approvals, backup_faults, faults, joining, maintenance, mistakes, restores, volumes
from harness.processes import FRONTS, PATIENCE_SECONDS
from support import own_releases
from support.lib import OURS

# `versions/upgrades.py build` makes this program.
LAST_RELEASE = own_releases.EARLIER
STEPS_PER_RUN = 8
# These steps, and the restores, use `--initial-cluster` or change the membership by hand.
MANUAL_STEPS = [maintenance.add_and_remove_member, maintenance.replace_member, volumes.emptied_volume, volumes.emptied_majority, volumes.stranger,
                mistakes.unannounced_members]


@dataclasses.dataclass
class Plan:
    seed: int = 0
    # The number of data members.
    members: int = 3
    witness: bool = False
    go_member: bool = False
    # Members and proxies run with `--join`.
    joins: bool = False
    tls: bool = False
    users: bool = False
    # Proxies forward the names in certificates, and their clients have no token. Needs `tls` and `users`.
    identity: bool = False
    # The clients of the proxies are a tenant. Needs `tls`.
    tenants: bool = False
    tracing: bool = False
    # Members and proxies start with their counters near their ends, and their tables nearly full.
    aged: bool = False
    backups: bool = False
    # With a quirk from bucket.py or "plain", the backups go to S3.
    bucket: str = ""
    # The data directories were created by Go etcd.
    from_go: bool = False
    config_files: bool = False
    socket_activation: bool = False
    # Frequent snapshots, so that a lagging member needs one to catch up.
    short_log: bool = False
    priorities: tuple = ()
    fronts: tuple = ()
    steps: tuple = ()
    # From less than an election timeout to more than the longest TTL.
    fault_seconds: tuple = (0.3, 1, 1.5, 2, 3, 3, 4, 5, 7, 18)
    # Only the self-tests change the remaining fields.
    patience_seconds: int = PATIENCE_SECONDS
    targets_leader: bool = False
    targets_witness: bool = False
    mislabels_reads: bool = False

    @property
    def first_binary(self):
        return LAST_RELEASE if "upgrade" in self.steps else OURS

    def __str__(self):
        shown = [field.name for field in dataclasses.fields(self)[1:] if field.name == "members" or getattr(self, field.name) != field.default]
        values = {name: getattr(self, name) for name in shown}
        return " ".join(name if value is True else "%s=%s" % (name, ",".join(map(str, value)) if isinstance(value, (list, tuple)) else value)
                        for name, value in values.items())


def catalog(plan):
    """Each step by name, with its weight in this configuration. A weight of 0 means that the configuration does not tolerate it."""
    has_peers = plan.members > 1
    # Go members neither check histories nor take part in repairs.
    is_guarded = has_peers and not plan.go_member
    all_back_up = plan.backups and not plan.go_member
    weights = {
        faults.storm: 4,
        faults.blackout: 2,
        faults.lost_quorum: has_peers,
        faults.proxy_fault: 2,
        faults.blackout_without_fsync: 0,
        maintenance.compact: 0.5,
        maintenance.defragment: 1,
        maintenance.move_leader: has_peers,
        maintenance.rotate_certificates: 2 * plan.tls,
        maintenance.add_and_remove_member: 1,
        maintenance.replace_member: has_peers,
        maintenance.upgrade: 0,
        volumes.damaged_store: is_guarded,
        volumes.damaged_values: is_guarded,
        volumes.overwritten_store: is_guarded,
        volumes.damaged_after_crash: is_guarded,
        volumes.damaged_wal: is_guarded,
        volumes.damaged_live_wal: 0.5 * (not plan.go_member),
        volumes.rolled_back_volume: is_guarded,
        volumes.emptied_volume: is_guarded,
        volumes.emptied_voter: is_guarded and plan.members < 5,
        volumes.emptied_majority: is_guarded and not plan.witness,
        # The TCP gateway can pass a connection to a stranger before it has probed it.
        volumes.stranger: is_guarded and "gateway" not in plan.fronts,
        restores.restore_snapshot: 0.5,
        restores.restore_reusing_revisions: 0.5 * (not plan.go_member),
        restores.restore_backup: all_back_up,
        restores.restore_backup_twice: 0.5 * all_back_up,
        restores.restore_behind_running_proxies: 0.5 * (not plan.go_member),
        restores.restore_with_two_tools: 0.5 * is_guarded,
        restores.force_new_cluster: 0.5 * (plan.members < 5),
        backup_faults.emptied_backup_target: plan.backups,
        backup_faults.unmounted_backup_target: plan.backups,
        backup_faults.slow_multipart_upload: 0.5 * bool(plan.bucket and not has_peers),
        backup_faults.damaged_backups: all_back_up and has_peers,
        backup_faults.backups_without_snapshots: 0.5 * all_back_up,
        backup_faults.twin_at_backup_target: plan.backups and not has_peers,
        mistakes.refused_transaction: 0.5,
        mistakes.unannounced_members: 0.5 * (plan.members < 5),
        mistakes.deletion_loop: 0.5,
        mistakes.bad_deployment: 0.5,
    }
    if plan.joins:
        weights = {step: 0 if step in MANUAL_STEPS or step.__module__ == restores.__name__ else weight for step, weight in weights.items()}
    weights |= dict.fromkeys(joining.STEPS, 5 * plan.joins)
    # `from_seed` ends the run with one of these.
    weights |= dict.fromkeys(approvals.STEPS, 0)
    steps = {fault.__name__: (functools.partial(faults.in_minority, fault), 1) for fault in faults.FAULTS}
    return steps | {step.__name__: (step, weight) for step, weight in weights.items()}


def from_seed(seed):
    dice = random.Random(seed)
    members = dice.choice([1, 2, 2, 3, 3, 3, 5])
    plan = Plan(seed, members, witness=members == 2, go_member=members > 2 and dice.random() < 0.25, tls=dice.random() < 0.35, users=dice.random() < 0.35,
                backups=dice.random() < 0.4, short_log=dice.random() < 0.6, fronts=dice.sample(list(FRONTS), dice.randint(2, 3)))
    if members > 1 and dice.random() < 0.4:
        plan.priorities = [dice.randint(1, 3), *dice.choices([0, 0, 1, 2], k=members - 1)]
    upgrades = dice.random() < 0.15
    if not upgrades:
        plan.bucket = dice.choice(["", "", "", "plain", "apostrophe", "old-listing"]) if plan.backups else ""
        plan.from_go = not plan.witness and dice.random() < 0.2
        plan.config_files = dice.random() < 0.2
    plan.socket_activation = dice.random() < 0.2
    plan.joins = seed % 2 == 1 and members > 2 and not (plan.go_member or plan.from_go or upgrades)
    if plan.tls and not (plan.go_member or upgrades):
        plan.identity, plan.tenants = seed % 4 in (1, 3), seed % 4 in (2, 3)
        plan.users |= plan.identity
    plan.tracing = seed % 3 != 1
    plan.aged = seed % 5 in (0, 2)
    steps = catalog(plan)
    plan.steps = dice.choices(list(steps), [weight for _, weight in steps.values()], k=STEPS_PER_RUN)
    # The upgrade comes first, because the last release has known bugs.
    if upgrades:
        plan.steps[0] = "upgrade"
    if members > 1:
        plan.steps.append(dice.choice(["approved_stops", "approved_resize" if plan.joins else "approved_replacement"]))
    return plan
