"""Checks that continuous backups restore exactly the keys that the log has at their revision."""
import json
import pathlib
import re

from harness import workload
from harness.connection import Failed, fetch
from harness.history import PREFIX, Violation
from harness.processes import Member

GAP = re.compile("moments are missing|entries are missing|there is no snapshot")
# A member cannot back up entries that it has no room for, has lost, or has skipped with a Raft snapshot.
CAUSES_OF_GAPS = re.compile("full_disk|damaged|rolled_back|overwritten|emptied_backup_target|slow_multipart_upload|replacement|addition")
# A folder that ends while its member's clock is ahead looks newer than the folders that follow it.
CLOCK_AHEAD = re.compile(r"clock_jump of \[(.*)\]\n.* by \d+ s")
FOLDER_AHEAD = re.compile(r"/([^/\s]+)/[^/\s]+ was written after .*A clock was wrong")


def await_snapshots(cluster):
    # An earlier upload may have to finish first.
    uploads = 2 * cluster.bucket.completion_seconds if cluster.bucket else 0
    for member in cluster.data_members:
        if not member.is_go:
            cluster.wait("a backup of %s" % member, lambda: snapshot_revisions(cluster, member), "backups", pause_seconds=1, extra_seconds=uploads)
    cluster.backed_up_from = cluster.wait_serving(cluster.members[0])


def snapshot_revisions(cluster, member="*"):
    history = identity(cluster)
    return sorted(int(path.name.split(".")[1][1:]) for path in pathlib.Path(cluster.backup_folder).glob("*/%s/*/*.db" % member)
                  if any(path.parent.glob("*%s.history" % history["timeline"].lstrip("0"))))


def restore_newest(cluster):
    """Waits until the backups have caught up with the present. Returns a member restored from them, and its revision."""
    acknowledged = cluster.wait_serving(cluster.members[0])

    def attempt():
        member, cluster.backed_up_through = restore_alone(cluster)
        return cluster.backed_up_through >= acknowledged and member
    return cluster.wait("a backup of revision %d" % acknowledged, attempt, "backups", pause_seconds=5), cluster.backed_up_through


def explained_problems(report, timeline, has_short_log):
    """Counts the problems in a report of `backup verify` that the faults have really caused."""
    gaps = GAP.findall(report) if has_short_log or CAUSES_OF_GAPS.search(timeline) else []
    ahead = {name for names in CLOCK_AHEAD.findall(timeline) for name in names.split(", ")}
    return len(gaps) + sum(name in ahead for name in FOLDER_AHEAD.findall(report))


def restorable_revision(cluster, random, log):
    """Any revision, unless `backup verify` reports problems that the faults explain. Snapshots must be restorable even then."""
    try:
        cluster.tool(cluster.ctl, "backup", "verify", cluster.backup_target, *history_flags(cluster))
        return random.randint(cluster.backed_up_from, cluster.backed_up_through)
    except Failed as error:
        if "Error: %d problem" % explained_problems(str(error), "\n".join(cluster.timeline), cluster.plan.short_log) not in str(error):
            raise Violation("backups", "backup verify: %s" % error) from None
    return random.choice([cluster.backed_up_through, *(each for each in snapshot_revisions(cluster) if cluster.backed_up_from <= each <= log.revision)])


def restore_alone(cluster, revision=None, source=None):
    """A stopped single member that is restored to this revision or to the newest one, and that revision."""
    member = Member(cluster, "restored", cluster.binary)
    member.flags = ["--initial-cluster", "restored=" + member.peer_url]
    output = cluster.tool(*restore_command(cluster, revision, source), *member.identity_flags(), *member.flags)
    return member, revision or int(re.search(r'replayed the log.*"revision": ?"?(\d+)', output)[1])


def check_restored(cluster, log, member, revision):
    member.start()
    compare(cluster, member, log, revision)
    member.kill()


def restore_command(cluster, revision, source=None):
    point = ["--revision", revision] if revision else []
    return [cluster.ctl, "snapshot", "restore", "--from", source or cluster.backup_target, *point, *history_flags(cluster)]


def identity(cluster):
    """The system and timeline of the cluster."""
    return json.loads(cluster.wait("the history", lambda: fetch(cluster.members[0], "/history")))["history"]


def history_flags(cluster):
    """The tools require a choice if clock jumps make timelines appear to overlap, or if Go's restore has lost the link to the parent."""
    history = re.search("clock_jump|two_tools", " ".join(cluster.timeline)) and identity(cluster)
    return ["--history", "%(system)s/%(timeline)s" % history] if history else []


def compare(cluster, member, log, revision):
    """Keys with a lease may have expired since the restore."""
    found, expected = set(workload.read_all(cluster, member)[1]), set(log.read(PREFIX, revision))
    missing = {pair for pair in expected - found if not pair.lease}
    if missing or found - expected:
        raise Violation("backups", "the restore of revision %d lacks %s, and should not have %s" % (revision, missing, found - expected))
