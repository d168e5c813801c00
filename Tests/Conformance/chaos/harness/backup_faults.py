"""Accidents at the backup target. Lasting damage is done to a copy, so that later steps can still restore every revision."""
import collections
import contextlib
import os
import pathlib
import re
import shutil

from harness import backups
from harness.connection import Failed
from harness.history import PREFIX, Violation
from harness.processes import Member, Process
from support import damage
from support.lib import scratch


def emptied_backup_target(cluster, random):
    """The members must notice the loss and write new snapshots."""
    with exclusive_access(cluster):
        for name in os.listdir(cluster.backup_folder):
            os.rename(os.path.join(cluster.backup_folder, name), scratch("lost"))
    backups.await_snapshots(cluster)


def unmounted_backup_target(cluster, random):
    def is_reported():
        try:
            output = cluster.etcdctl(cluster.members[:1], "doctor")
        except Failed as error:
            output = str(error)
        return re.search(r"(?im)^(exit code \d+: )?problem.*backup", output)
    aside = scratch("unmounted")
    with exclusive_access(cluster):
        os.rename(cluster.backup_folder, aside)
    cluster.wait("the doctor to report the failing backups", is_reported, "health", pause_seconds=2)
    os.rename(aside, cluster.backup_folder)
    backups.restore_newest(cluster)


def slow_multipart_upload(cluster, random):
    """The snapshot is large enough to be uploaded in parts, and the store takes longer to join them than a usual request may take."""
    member = cluster.members[0]
    for number in range(18):
        cluster.wait("a large write", lambda: cluster.call(member, "KV/Put", key=b"large/%d" % number, value=bytes(10**6)))
    cluster.bucket.completion_seconds = 50
    emptied_backup_target(cluster, random)
    cluster.bucket.completion_seconds = 0
    cluster.wait("a deletion", lambda: cluster.call(member, "KV/DeleteRange", key=b"large/", range_end=b"large0"))


def damaged_backups(cluster, random):
    """Whichever member's snapshots are damaged, a restore must use those of another."""
    copy, revision = copy_of_target(cluster)
    for member in cluster.data_members:
        snapshots = list(copy.glob("*/%s/*/*.db" % member))
        for path in snapshots:
            damage.flip(path, 9000)
        restored = backups.restore_alone(cluster, revision, copy)
        backups.check_restored(cluster, cluster.history.log, *restored)
        for path in snapshots:
            damage.flip(path, 9000)


def backups_without_snapshots(cluster, random):
    copy, _ = copy_of_target(cluster)
    for path in copy.glob("*/*/*/*.db"):
        path.unlink()
    with contextlib.suppress(Failed):
        raise Violation("backups", "backup verify passes without a snapshot: " + cluster.tool(cluster.ctl, "backup", "verify", copy))


def twin_at_backup_target(cluster, random):
    """Another cluster with the same flags, and therefore the same IDs, uses the target. A restore must not choose by itself."""
    copy, _ = copy_of_target(cluster)
    member = cluster.members[0]
    twin = Member(cluster, member.name, cluster.binary, ["--backup-dir", str(copy)], stands_in_for=member)
    before = set(copy.rglob("*.db"))
    # The advertised ports stay with the real member.
    Process.start(twin)
    cluster.wait("a write at the twin", lambda: cluster.call(twin, "KV/Put", caller=None, key=(PREFIX + "foreign").encode()))
    cluster.wait("a backup of the twin", lambda: set(copy.rglob("*.db")) - before)
    twin.stop()
    with contextlib.suppress(Failed):
        output = cluster.tool(cluster.ctl, "snapshot", "restore", "--from", copy, "--data-dir", scratch("restored"))
        raise Violation("backups", "a restore chose between two clusters: " + output)


def exclusive_access(cluster):
    return cluster.bucket.mutex if cluster.bucket else contextlib.nullcontext()


def copy_of_target(cluster):
    """A copy of the target, and a revision that the backups of each member contain."""
    # A revision needs a few attempts to reach the target. It never does if it falls into a gap that an earlier fault has caused.
    recent = collections.deque(maxlen=5)

    def attempt():
        recent.append(cluster.history.log.revision)
        copy, revision = pathlib.Path(scratch("copy")), recent[0]
        try:
            shutil.copytree(cluster.backup_folder, copy)
        except shutil.Error as error:
            raise Failed("a member renamed a file meanwhile: %s" % error) from None
        for member in cluster.data_members:
            alone = scratch("copy")
            shutil.copytree(copy, alone, ignore=lambda place, names: set(names) - {member.name} if pathlib.Path(place).parent == copy else [])
            backups.restore_alone(cluster, revision, alone)
        return copy, revision
    return cluster.wait("a revision in every member's backups", attempt, "backups", pause_seconds=4)
