"""State transfers over slow and breaking links, to small disks, through crashes, and beside Go etcd and the last release.

usage: transfers.py [part ...]
"""
import json
import os
import time

from support import bulk, own_releases
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster, put_many
from support.faults import library
from support.lib import GO, OURCTL, OURS, Score, need, run, until
from support.mounts import may_mount, mounted, resize
from support.relays import Relay, RelayedCluster
from support.witnesses import log_of

need(OURS, "our etcd")
SHARED_FLAGS = bulk.FLAGS + STEADY + ["--snapshot-count", "10", "--pre-vote"]
SHORT_LOG = ["--experimental-snapshot-catchup-entries", "2"]
VALUE = b"v" * 30_000


def with_faults(**variables):
    return dict(os.environ, LD_PRELOAD=library("transfer_faults"), **variables)


def extra_stores(member):
    return [name for name in os.listdir(member.data + "/member/snap") if ".db" in name or name.endswith(".broken")]


def leave_behind(cluster, member, keys, value=VALUE):
    """Stops a member, and writes until it needs a snapshot."""
    member.stop()
    leader = cluster.leader()
    bulk.put_keys(leader, range(keys), value)
    wanted = log_of(leader).count("compacted raft log") + 2
    assert until(lambda: leader.call("KV/Put", key=b"filler") and log_of(leader).count("compacted raft log") >= wanted, 90), cluster.tails()
    return leader


def repair(member):
    member.stop()
    with open(member.data + "/member/damage", "w") as file:
        json.dump({"reason": "a test", "isLogLost": False}, file)
    member.start(wait=False)
    member.wait_ready(120)


class PoorLink(Relay):
    """Carries `rate` bytes a second on each connection, and breaks the connection that carries each byte named in `breaks`."""
    rate, breaks, carried = float("inf"), (), 0

    def swallows(self, piece, connection, is_reply):
        self.carried += len(piece)
        time.sleep(len(piece) / self.rate)
        if self.breaks and self.carried > self.breaks[0] and len(piece) > 10_000:
            self.breaks = self.breaks[1:]
            raise OSError("broken on purpose")
        return False


class PoorCluster(RelayedCluster):
    kind = PoorLink


def slow_link(score):
    cluster = PoorCluster([OURS] * 3, SHARED_FLAGS + SHORT_LOG)
    member, link = cluster.members[2], cluster.relays[2]
    leader = leave_behind(cluster, member, 150)
    link.rate, link.carried = 300_000, 0
    member.start(wait=False)
    member.wait_ready(120)
    score.check("the follower has the keys", cluster.is_equal())
    score.check("no part is sent twice", link.carried < 1.2 * 150 * len(VALUE) and "was interrupted" not in log_of(leader), link.carried)


def resumed_repair(score):
    cluster = PoorCluster([OURS] * 3, SHARED_FLAGS)
    bulk.put_keys(cluster.leader(), range(600), VALUE)
    cluster.catch_up()
    for link in cluster.relays[:2]:
        link.carried, link.breaks = 0, (100_000, 6_000_000, 16_000_000)
    repair(cluster.members[2])
    score.check("the member has the keys", cluster.is_equal())
    score.equal("one transfer began", sum(log_of(member).count("sending the state") for member in cluster.members), 1)
    score.equal("and resumed after each break", log_of(cluster.members[2]).count("resumed the transfer"), 3)


def crash_in_install(score):
    cluster = Cluster([OURS] * 3, SHARED_FLAGS + SHORT_LOG)
    member = cluster.members[2]
    member.call("KV/Put", key=b"first")
    leave_behind(cluster, member, 10)
    # As after a crash between the end of a transfer and its record in the WAL.
    with open(member.data + "/member/snap/00000000000fffff.snap.db", "w") as orphan:
        orphan.write("unused")
    member.env = with_faults(CRASH_AT_INSTALL="1")
    member.start(wait=False)
    score.equal("the member crashes", member.process.wait(60), -9)
    member.env = None
    member.start()
    score.check("the next start finishes the install", "takes the place of ours" in log_of(member) and cluster.is_equal())
    score.equal("and keeps no other store", extra_stores(member), [])
    with open(member.data + "/member/snap/history") as record:
        score.equal("the copy does not count as independent", json.load(record)["record"]["isIndependent"], False)


def stalled_disk_beside_go(score):
    """Go etcd closes a connection after five silent seconds."""
    cluster = Cluster([OURS, OURS, GO], SHARED_FLAGS)
    go = cluster.members[2]
    for member in cluster.members[:2]:
        member.flags, member.env = SHORT_LOG, with_faults(STALLED_ROWS="3000")
        cluster.restart(member, OURS)
    leader = leave_behind(cluster, go, 3000, b"v" * 1000)
    go.start(wait=False)
    go.wait_ready(120)
    score.check("the Go member has the keys", cluster.is_equal())
    score.equal("one transfer outlasts a stall while counting and one while sending",
                [log_of(leader).count(text) for text in ("the disk stalls", "start to send database snapshot")], [2, 1])


def no_space_beside_go(score):
    """The original store that a migration keeps holds the space that the leader's store needs."""
    if not may_mount():
        return
    with mounted(1000) as place:
        cluster = Cluster([GO] * 3, SHARED_FLAGS + ["--snapshot-count", "200"], places={2: place + "/data"})
        member = cluster.members[2]
        bulk.put_keys(cluster.leader(), range(1000), VALUE)
        cluster.restart(member, OURS)
        used = os.statvfs(place)
        member.stop()
        put_many(cluster.leader(), 6000)
        resize(place, ((used.f_blocks - used.f_bfree) * used.f_frsize >> 20) + 50)
        began = time.monotonic()
        member.start(wait=False)
        score.check("the log names the file", until(lambda: log_of(member).count("without them: db.bbolt-1") > 1, 90), member.tail())
        report = run([OURCTL, "--endpoints", cluster.members[0].endpoint, "doctor", "--no-hash"], env=PATIENT_ETCDCTL, timeout=120)[1]
        score.check("and so does the doctor", "db.bbolt-1" in report, report)
        attempts = log_of(member).count("receiving database snapshot")
        score.check("the Go leader is made to wait between its attempts", attempts <= 1 + (time.monotonic() - began) / 4, attempts)
        os.remove(member.data + "/member/snap/db.bbolt-1")
        member.wait_ready(120)
        score.check("without the file, the member catches up", cluster.is_equal())
        cluster.kill()


def earlier_release(score):
    need(own_releases.EARLIER, "the earlier release")
    for source, receiver in ((OURS, own_releases.EARLIER), (own_releases.EARLIER, OURS)):
        cluster = Cluster([source, source, receiver], SHARED_FLAGS + SHORT_LOG)
        member = cluster.members[2]
        leave_behind(cluster, member, 300)
        member.start()
        score.check("a snapshot from " + source, "saved database snapshot" in log_of(member) and cluster.is_equal())
        repair(member)
        score.check("a repair from " + source, "repaired with" in log_of(member) and cluster.is_equal())
        cluster.kill()


Score("transfers").run([slow_link, resumed_repair, crash_in_install, stalled_disk_beside_go, no_space_beside_go],
                       also={"earlier_release": earlier_release})
