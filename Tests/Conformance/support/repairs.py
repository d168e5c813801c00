"""A cluster under load whose members are damaged one after another, and what must hold after each repair."""
import contextlib
import glob
import json
import re
import threading
import time
import urllib.request

from support import damage
from support.clusters import Load
from support.lib import Client, message, until
from support.witnesses import facts, log_of

# Enough rows for a tree of three levels, so that writers do not touch the branch above the oldest ones.
KEYS = 2000
LEASE = 0x1122334455
FOUND = re.compile(r"This member serves nobody|Nothing is lost: a new file")
SUSPICION = re.compile(r"serves nobody|Distrust|differs from|members differ|damaged|CORRUPT|invariant")
SOON = [("grpc.%s_reconnect_backoff_ms" % kind, 50) for kind in ("initial", "min", "max")]


def key(number):
    return b"fixed/%05d" % number


def value(number):
    return b"value-%05d-" % number + b"v" * 250


# The key that most cases damage, and that the reader asks for.
TARGET = 100


def v2_put(member, name, text, **more):
    body = "&".join("%s=%s" % pair for pair in {"value": text, **more}.items())
    urllib.request.urlopen(urllib.request.Request(member.url + "/v2/keys/" + name, body.encode(), method="PUT"), timeout=30).close()


def fill(member):
    client = Client(member.endpoint)
    for first in range(0, KEYS, 100):
        puts = [message("RequestOp")(request_put=message("PutRequest")(key=key(n), value=value(n))) for n in range(first, first + 100)]
        client.call("KV/Txn", success=puts)
    client.call("Lease/LeaseGrant", ID=LEASE, TTL=100000)
    client.call("KV/Put", key=b"leased", value=b"1", lease=LEASE)
    client.call("Auth/RoleAdd", name="gardener")
    client.call("Auth/UserAdd", name="rosalind", password="secret")
    client.call("Auth/UserGrantRole", user="rosalind", role="gardener")
    client.close()


def is_stored(member):
    """Whether the file of the store has everything that `fill` wrote."""
    with damage.frozen(member):
        store = damage.Store(member)
    return any(b"gardener" in store.content[place:place + length] for *_, place, length in store.pairs("authUsers"))


def prepare(cluster):
    """Fills the cluster. Returns when each member has all of that in its store's file, and knows whom to ask for a repair."""
    fill(cluster.leader())
    for member in [member for member in cluster.members if member.is_ours]:
        assert until(lambda: is_stored(member)), member.tail()
    for member in [member for member in getattr(cluster, "everyone", cluster.members) if member.is_ours]:
        assert until(lambda: glob.glob(member.data + "/*/peers")), member.tail()


def repair_of(member):
    """What the doctor is told of the last repair; None while the member does not reply."""
    try:
        return facts(member).get("repair") or {"count": 0}
    except (OSError, json.JSONDecodeError):
        return None


def is_healthy(member):
    with contextlib.suppress(OSError):
        return "true" in member.get("/health")


def by_vote(change):
    """Marks a change that leaves the copy intact, so that only a comparison with the others finds it."""
    change.needs_vote = True
    return change


class Reader(threading.Thread):
    """Reads one key from a member's own copy. Notes the length of its log before each read that gets a wrong value."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member, self.wrong, self.ending = member, [], threading.Event()
        self.start()

    def run(self):
        client = Client(self.member.endpoint, options=SOON)
        while not self.ending.wait(0.01):
            before = len(log_of(self.member))
            outcome = client.attempt("KV/Range", key=key(TARGET), serializable=True, timeout=1)
            if outcome[0] == "ok" and [pair.value for pair in outcome[1].kvs] != [value(TARGET)]:
                self.wrong.append(before)
        client.close()

    def stop(self):
        self.ending.set()
        self.join()


class Trials:
    """Fills the cluster, and keeps writers running until the end of the `with`."""

    def __init__(self, score, cluster):
        self.score, self.cluster = score, cluster

    def __enter__(self):
        prepare(self.cluster)
        self.load = Load(self.cluster, pause=0.02)
        self.compact()
        self.load.resumes()
        return self

    def __exit__(self, kind, *_):
        self.load.stop()
        if kind is None:
            self.score.equal("writers see no other errors than those of a member that is away", self.load.errors, [])
            for member in self.cluster.up():
                self.score.equal("%s has every acknowledged write" % member.name, self.load.lost(member), {})
        self.cluster.kill()

    def follower(self):
        leader = self.cluster.leader()
        return next(member for member in self.cluster.up() if member is not leader and member.is_ours)

    def compact(self):
        """At the newest revision. A damaged member may refuse it."""
        revision = self.cluster.retry("KV/Put", message("PutRequest")(key=b"compaction")).header.revision
        for member in self.cluster.up() * 20:
            client = Client(member.endpoint)
            outcome = client.attempt("KV/Compact", revision=revision, timeout=20)
            client.close()
            if outcome[0] == "ok" or "has been compacted" in outcome[2]:
                return
            time.sleep(0.05)
        raise AssertionError("no compaction: %s" % (outcome,))

    def await_independence(self):
        """A copy that came from a repair or a snapshot has no vote until it has matched all others at a compaction."""
        def are_independent():
            for member in self.cluster.members:
                with urllib.request.urlopen(member.peer_url + "/history", timeout=20) as reply:
                    if not json.load(reply)["isIndependent"]:
                        return False
            return True
        for _ in range(5):
            if are_independent():
                return
            self.compact()
            until(are_independent, 8)
        raise AssertionError("the copies do not become independent\n" + self.cluster.tails())

    def harm(self, member, change, is_stopped):
        """A stopped member is started once."""
        if getattr(change, "needs_vote", False):
            self.await_independence()
        if is_stopped:
            member.stop()
            change(member)
            member.start(wait=False)
        else:
            with damage.frozen(member):
                change(member)

    def trial(self, name, member, change, is_stopped, reason="", place=damage.snap_directory):
        """Damages the member, and checks its repair. The log and the doctor must name `reason` and `place`."""
        began, count, start = time.time(), repair_of(member)["count"], len(log_of(member))
        name = "%s, %s" % (name, "stopped" if is_stopped else "running")
        reader = Reader(member)
        try:
            self.harm(member, change, is_stopped)
            self.find(member, start)
            self.mended(name, member, count, start, reason, place)
        finally:
            reader.stop()
        found = FOUND.search(log_of(member), start)
        self.score.equal(name + ": wrong values after it was found", [size for size in reader.wrong if found and size > found.start()], [])
        print("  %s: %.1f s" % (name, time.time() - began), flush=True)

    def find(self, member, start):
        """Two compactions at most."""
        def is_found():
            return FOUND.search(log_of(member), start) or not member.is_up()
        until(lambda: is_found() or is_healthy(member))
        for seconds in (5, 90):
            if not is_found():
                self.compact()
                until(is_found, seconds)

    def mended(self, name, member, count, start, reason="", place=damage.snap_directory):
        until(lambda: not member.is_up() or (repair_of(member) or {}).get("count", 0) > count and is_healthy(member), 90)
        repair, log = repair_of(member), log_of(member)[start:]
        assert repair and repair["count"] > count, "%s: not repaired\n%s" % (name, member.tail())
        self.score.equal(name + ": one repair", repair["count"], count + 1)
        self.score.check(name + ": the doctor is told why", re.search(reason, repair["reason"]) and repair["reason"] in log, repair)
        if "differs from" in repair["reason"]:
            self.score.check(name + ": no disk is blamed for an intact copy", not repair["directory"] and "points to a bug" in log, log[-1500:])
        else:
            self.score.equal(name + ": and where", repair["directory"], place(member))
            self.score.check(name + ": the log names the disk", "Distrust the disk of " + place(member) in log, log[-1500:])
        self.sound(name, member)

    def sound(self, name, member):
        self.score.check(name + ": writers go on", self.load.resumes())
        self.score.check(name + ": equal hashes", self.cluster.is_equal(), self.cluster.tails())
        self.score.equal(name + ": no alarm", list(self.cluster.retry("Maintenance/Alarm", message("AlarmRequest")()).alarms), [])
        if member not in self.cluster.members:
            return
        pairs = member.call("KV/Range", key=b"fixed/", range_end=b"fixed0", serializable=True).kvs
        self.score.check(name + ": right values", [(pair.key, pair.value) for pair in pairs] == [(key(n), value(n)) for n in range(KEYS)])
        self.score.equal(name + ": the lease", [lease.ID for lease in member.call("Lease/LeaseLeases").leases], [LEASE])
