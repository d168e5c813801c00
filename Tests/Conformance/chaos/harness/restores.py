"""The recoveries that begin a new timeline. Restored keys are compared with the log of the old timeline."""
import json

from harness import backups, maintenance, workload
from harness.history import Violation
from support.lib import NEWERUTL, scratch


def restore_snapshot(cluster, random, bumps=True, **options):
    source, path = random.choice([member for member in cluster.data_members if not member.is_go]), scratch("snapshot")
    acknowledged = cluster.wait_serving(source)
    cluster.wait("a snapshot of %s" % source, lambda: cluster.etcdctl([source], "snapshot", "save", path), "backups")
    revision = json.loads(cluster.tool(cluster.utl, "snapshot", "status", path, "-w", "json"))["revision"]
    if revision < acknowledged:
        raise Violation("backups", "%s acknowledged revision %d, and then saved a snapshot of revision %d" % (source, acknowledged, revision))
    cluster.wait_serving(source, key="undone")
    cluster.write_many(source, 40)
    cluster.hold(3)
    log = finish_timeline(cluster, random)
    flags = ["--bump-revision", 10**6, "--mark-compacted"] if bumps else ["--bump-revision", 0]
    restore(cluster, random, log, revision, [cluster.utl, "snapshot", "restore", path, *flags], **options)


def restore_reusing_revisions(cluster, random):
    restore_snapshot(cluster, random, bumps=False)


def restore_behind_running_proxies(cluster, random):
    restore_snapshot(cluster, random, bumps=False, stops_proxies=False)


def restore_with_two_tools(cluster, random):
    restore_snapshot(cluster, random, first_tool=NEWERUTL)
    maintenance.compare_copies(cluster, random)


def restore_backup_twice(cluster, random):
    """The operator abandons a first restore for an earlier revision. From then on, the newest state is that of the second."""
    log = finish_timeline(cluster, random)
    second, first = sorted(backups.restorable_revision(cluster, random, log) for _ in range(2))
    second_command = backups.restore_command(cluster, second)
    restore(cluster, random, log, first, backups.restore_command(cluster, first))
    cluster.write_many(cluster.members[0], 400)
    finish_timeline(cluster, random)
    restore(cluster, random, log, second, second_command)


def restore_backup(cluster, random):
    log = finish_timeline(cluster, random)
    revision = backups.restorable_revision(cluster, random, log)
    restore(cluster, random, log, revision, backups.restore_command(cluster, revision))


def restore(cluster, random, log, revision, command, stops_proxies=True, first_tool=None):
    stopped = [front for front in cluster.fronts if random.random() < 0.5 and stops_proxies]
    cluster.note("  to revision %d of %d, while %s are stopped" % (revision, log.revision, stopped))
    for front in stopped:
        front.stop()
    for member in cluster.members:
        member.kill()
    for member in cluster.data_members:
        member.machine.erase()
        cluster.tool(first_tool if first_tool and member is cluster.members[0] else command[0], *command[1:], *member.identity_flags())
    for member in cluster.data_members:
        member.start()
    backups.compare(cluster, cluster.members[0], log, revision)
    workload.begin_history(cluster)
    if cluster.plan.witness:
        restore_witness(cluster, cluster.members[-1])
    # A stopped proxy then cannot recognize the restore by a revision that went backward, or by the version of a key.
    if stopped:
        cluster.write_many(cluster.members[0], log.revision - cluster.history.log.first_revision)
    else:
        # Mirrors reload their copies, and then serve the new watches themselves.
        cluster.hold(6)
    for number in range(5):
        cluster.wait_serving(cluster.members[0], key="restored-%d" % number)
    resume(cluster)


def restore_witness(cluster, witness):
    """The operator first forgets to empty the witness. If the members still have their original IDs, it reaches them and must exit."""
    if all(member.state == "new" for member in cluster.members):
        witness.start()
        witness.should_run = False
        cluster.wait("the witness from before the restore to exit", lambda: not witness.is_up())
    witness.machine.erase()
    for member in cluster.members:
        member.state = "new"
    witness.start()


def force_new_cluster(cluster, random):
    """As docs/recovery.md. The survivor has applied the last write, so nothing may be lost."""
    log = finish_timeline(cluster, random)
    survivor, *lost = cluster.members
    for member in cluster.members:
        member.kill()
    cluster.members = [survivor]
    survivor.start("--force-new-cluster")
    backups.compare(cluster, survivor, log, log.revision)
    workload.begin_history(cluster)
    # The flag works again only after a start without it.
    maintenance.restart(cluster, survivor)
    for member in lost:
        maintenance.join(cluster, member)
    resume(cluster)


def resume(cluster):
    """Starts the clients of a new timeline."""
    workload.start_clients(cluster)
    if cluster.plan.backups:
        backups.await_snapshots(cluster)


def finish_timeline(cluster, random):
    """Checks the history and the backups of the current timeline. Returns its log."""
    newest = cluster.plan.backups and backups.restore_newest(cluster)
    log = workload.finish(cluster)
    if newest:
        backups.check_restored(cluster, log, *newest)
        backups.check_restored(cluster, log, *backups.restore_alone(cluster, backups.restorable_revision(cluster, random, log)))
    return log
