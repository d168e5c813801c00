"""Damaged, emptied and rolled-back volumes, within the limits of docs/history.md and docs/corruption.md.

Durable data is destroyed only after the other members have committed a write without the victim, which proves that they have all of it.
"""
import contextlib
import os
import shutil
import subprocess

from harness import faults, liveness, maintenance
from harness.history import PREFIX
from harness.processes import Member
from support import damage
from support.lib import scratch


@contextlib.contextmanager
def taken_down(cluster, random, member):
    """Kills a member and restarts it afterward. Gives whether its data may be destroyed meanwhile."""
    with faults.inject(cluster, random, faults.kill, [member]):
        member.machine.sync()
        member.was_damaged = member.may_exit = True
        yield liveness.check_available_without(cluster, [member])


def damaged_store(cluster, random):
    member = random.choice(cluster.data_members)
    with taken_down(cluster, random, member) as is_redundant:
        if is_redundant and (store := damage.Store(member)).roots["key"] != damage.NO_PAGE:
            table, offset = store.random_place(random)
            cluster.note("  a flipped bit at %d, in %s" % (offset, table))
            damage.flip(store.path, offset, 1 << random.randrange(8))


def damaged_values(cluster, random):
    """Values change in the store of a running member, which must not return them or pass them on."""
    member = cluster.leader() if random.random() < 0.5 or cluster.plan.targets_leader else random.choice(cluster.data_members)
    cluster.note("  at %s" % member)
    member.was_damaged = member.may_exit = True
    with damage.frozen(member), contextlib.suppress(AssertionError):
        # This fails if the store has not committed any value yet.
        damage.flip_text(damage.store_path(member), b"value-")
    cluster.hold(6)
    # A start verifies the whole store, so no damage is left over for the next step.
    member.kill()
    member.start()


def overwritten_store(cluster, random):
    """Every page of a running member's store is destroyed. It must repair itself without the help of a supervisor."""
    member = random.choice(cluster.data_members)
    cluster.note("  at %s" % member)
    member.was_damaged, path = True, damage.store_path(member)
    inode = os.stat(path).st_ino
    with damage.frozen(member), open(path, "r+b") as file:
        os.pwrite(file.fileno(), b"\xff" * (os.path.getsize(path) - 2 * damage.PAGE), 2 * damage.PAGE)

    def is_replaced():
        with contextlib.suppress(FileNotFoundError):
            return os.stat(path).st_ino != inode
    cluster.wait("the repair of %s" % member, is_replaced)


def damaged_after_crash(cluster, random):
    """The followers crash before they record the last commit. The leader then loses its store, but every WAL is intact."""
    leader = cluster.leader()
    cluster.write_many(leader, 20)
    with faults.kill(cluster, random, [member for member in cluster.members if member is not leader]):
        cluster.hold(0.5)
        with faults.inject(cluster, random, faults.kill, [leader]), open(damage.store_path(leader), "r+b") as file:
            leader.machine.sync()
            leader.was_damaged = leader.may_exit = True
            file.write(bytes(2 * damage.PAGE))


def damaged_wal(cluster, random):
    member = random.choice(cluster.data_members)
    with taken_down(cluster, random, member) as is_redundant:
        if is_redundant:
            zero_wal_block(cluster, random, member)


def damaged_live_wal(cluster, random):
    """A running member must rewrite its WAL after a scrub, even if it has no peer."""
    member = random.choice(cluster.data_members)
    member.was_damaged = True
    cluster.write_many(member, 30)
    with damage.frozen(member):
        zero_wal_block(cluster, random, member)
    maintenance.compact(cluster, random)
    passes = liveness.metric(cluster, member, "etcd_disk_scrub_passes_total")
    cluster.wait("a whole scrub", lambda: liveness.metric(cluster, member, "etcd_disk_scrub_passes_total") >= passes + 2)
    cluster.hold(2)
    maintenance.restart(cluster, member)


def zero_wal_block(cluster, random, member):
    """Spares the end of the WAL, where damage cannot be told from a torn write."""
    path, sector = damage.newest(damage.wal_directory(member), ".wal"), 512
    if offsets := range(sector, damage.log_records(path)[-1][1] - 2 * sector, sector):
        offset = random.choice(offsets)
        cluster.note("  zeros at %d in %s of %s" % (offset, os.path.basename(path), member))
        with open(path, "r+b") as file:
            os.pwrite(file.fileno(), bytes(sector), offset)


def rolled_back_volume(cluster, random):
    member, copy = random.choice(cluster.data_members), scratch("volume")
    with damage.frozen(member):
        subprocess.run(["cp", "-a", "--sparse=always", member.data, copy], check=True)
    cluster.hold(3)
    liveness.settle(cluster)
    with taken_down(cluster, random, member) as is_redundant:
        if is_redundant:
            member.machine.erase()
            shutil.move(copy, member.data)


@contextlib.contextmanager
def empty_stand_ins(cluster, members, *flags):
    """Runs members that are down from empty directories, as if their volumes were not mounted. They may refuse to run."""
    cluster.note("  %s start empty" % members)
    stand_ins = [Member(cluster, member.name, member.binary, ["--witness"] * member.is_witness, stands_in_for=member) for member in members]
    for stand_in in stand_ins:
        stand_in.start(*flags)
        stand_in.should_run = False
    yield stand_ins
    for stand_in in stand_ins:
        stand_in.kill()


def emptied_volume(cluster, random):
    """A supervisor restarts a member that has lost its data, and the operator then replaces it."""
    member = random.choice([member for member in cluster.members if not member.is_go])
    member.kill()
    if not liveness.check_available_without(cluster, [member]):
        return member.start()
    with empty_stand_ins(cluster, [member], "--initial-cluster-state", random.choice(["new", "existing"])):
        cluster.hold(3)
    maintenance.replace(cluster, member)


def emptied_voter(cluster, random):
    """Of three voters, one lags, one is down and one is empty. The empty one must not help to elect the one that lags."""
    lagging, current = random.sample(cluster.members[:2], 2)
    emptied = cluster.members[2]
    lagging.kill()
    liveness.check_available_without(cluster, [lagging])
    with faults.kill(cluster, random, [current, emptied, *cluster.fronts]), empty_stand_ins(cluster, [emptied]):
        cluster.hold(2)
        lagging.start()
        cluster.hold(8)


def emptied_majority(cluster, random):
    """A majority bootstraps a new cluster. The others must keep their data until the volumes are back. Proxies would rightly switch."""
    emptied = random.sample(cluster.members, len(cluster.members) // 2 + 1)
    intact = [member for member in cluster.members if member not in emptied]
    with faults.kill(cluster, random, cluster.members + cluster.fronts), empty_stand_ins(cluster, emptied) as stand_ins:
        for _ in range(150):
            cluster.wait("a write to the new cluster", lambda: cluster.call(stand_ins[0], "KV/Put", caller=None, key=(PREFIX + "foreign").encode()))
        for member in intact:
            member.start()
            member.should_run = False
        cluster.hold(6)
        for member in intact:
            member.kill()


def stranger(cluster, random):
    """A reinstalled machine runs a cluster of its own at a member's address. Peers and proxies must ignore it."""
    member = min(cluster.data_members, key=lambda member: member.peer_url)
    with faults.kill(cluster, random, [member]), empty_stand_ins(cluster, [member], "--initial-cluster", "%s=%s" % (member.name, member.peer_url)):
        cluster.hold(6)
        liveness.check_available_without(cluster, [member])
