"""Random damage to the store or the WAL of one member: that member is the one named, and no client gets a damaged value.

Each part is a kind of cluster, and plays a few rounds. `long` plays 200 rounds in each kind, side by side. ROUNDS and SEED override both.
"""
import collections
import concurrent.futures
import contextlib
import os
import random
import re
import shutil
import sys
import time

import grpc

from support import damage, logfiles
from support.clusters import STEADY, Cluster
from support.damage import PAGE, Store, flip, store_path, wal_directory
from support.lib import OURS, Client, Score, message, need, run, scratch, until
from support.repairs import is_healthy, key, repair_of, value
from support.witnesses import WitnessCluster, log_of

need(OURS, "our etcd")
SEED = int(os.environ.get("SEED", random.randrange(1 << 30)))
# The unit in which `DirectAppender` writes, whatever the machine's page size is.
WAL_BLOCK = 4096
# `long` goes through hundreds of elections.
FLAGS = ["--bcrypt-cost", "4"] + (["--heartbeat-interval", "30", "--election-timeout", "300"] if "long" in sys.argv else STEADY)
EXPECTED = [(key(number), value(number) * (20 if number % 50 == 7 else 1)) for number in range(200)]
ACCUSED = re.compile(r"is damaged|serves nobody|Distrust|differs from|members differ")
CLUSTERS = {"one": lambda: Cluster([OURS], FLAGS), "two": lambda: Cluster([OURS] * 2, FLAGS), "witness": lambda: WitnessCluster(flags=FLAGS),
            "three": lambda: Cluster([OURS] * 3, FLAGS)}


# Kinds of damage. Each one changes something that the member needs, so it must be found.

def fixed_rows(store):
    return [pair for pair in store.pairs("key") if b"fixed/" in store.content[pair[2]:pair[2] + 10]]


def overwrite(path, offset, content):
    with open(path, "r+b", buffering=0) as file:
        os.pwrite(file.fileno(), content, offset)


def row_value(member, choice):
    _, _, place, length = choice.choice(fixed_rows(Store(member)))
    flip(store_path(member), place + choice.randrange(length), choice.randrange(1, 256))


def row_key(member, choice):
    _, _, place, _ = choice.choice(fixed_rows(Store(member)))
    flip(store_path(member), place + 2 + choice.randrange(len(key(0))), 1 << choice.randrange(8))


def row_revision(member, choice):
    name, place, _, _ = choice.choice(fixed_rows(Store(member)))
    flip(store_path(member), place + choice.randrange(len(name)), 1 << choice.randrange(8))


def small_table(member, choice):
    table = choice.choice(["lease", "authUsers", "authRoles", "auth", "members", "cluster", "meta"])
    name, key_place, value_place, length = choice.choice(list(Store(member).pairs(table)))
    places = [*range(key_place, key_place + len(name)), *range(value_place, value_place + length)]
    flip(store_path(member), choice.choice(places), choice.randrange(1, 256))


def leaves(store):
    return sorted({pair[1] // PAGE * PAGE for pair in fixed_rows(store)})


def zeroed_page(member, choice):
    overwrite(store_path(member), choice.choice(leaves(Store(member))), bytes(PAGE))


def misplaced_page(member, choice):
    """It keeps the number of the page that it replaces, so it is well-formed."""
    store = Store(member)
    source, target = choice.sample(leaves(store), 2)
    overwrite(store.path, target + 8, store.content[source + 8:source + PAGE])


def recent_entry(member, choice):
    """(file, place, length) of one of the entries that `Rounds.write` has added, but none of the last ones."""
    path = damage.newest(wal_directory(member), ".wal")
    records = damage.log_records(path)
    entries = [record[1:] for record in records if record[0] == logfiles.ENTRY and record[2] > 500][-12:-3]
    if member.process.poll() is None:
        # The next write repeats the last, partly filled block from memory, which would undo the damage.
        last_block = sum(records[-1][1:]) // WAL_BLOCK * WAL_BLOCK
        entries = [(place, length) for place, length in entries if place + length <= last_block]
    return path, *choice.choice(entries)


def log_byte(member, choice):
    path, place, length = recent_entry(member, choice)
    flip(path, place + choice.randrange(20, length), choice.randrange(1, 256))


def zeroed_log_page(member, choice):
    path, place, _ = recent_entry(member, choice)
    overwrite(path, place // PAGE * PAGE, bytes(PAGE))


def truncated_log(member, choice):
    path, place, length = recent_entry(member, choice)
    os.truncate(path, choice.choice([place - 8, place + choice.randrange(length)]))


OF_STORE = [row_value, row_value, row_key, row_revision, small_table, small_table, zeroed_page, misplaced_page]
OF_LOG = [log_byte, zeroed_log_page, truncated_log]


def connected(member):
    """A client for one call: a channel whose member was away takes seconds to connect again."""
    return contextlib.closing(Client(member.endpoint))


class Rounds:
    def __init__(self, score, kind):
        self.score, self.kind, self.choice = score, kind, random.Random("%d %s" % (SEED, kind))
        self.cluster = CLUSTERS[kind]()
        self.everyone = getattr(self.cluster, "everyone", self.cluster.members)
        self.outcomes = collections.Counter()
        self.fill()

    def fill(self):
        leader = self.cluster.leader()
        for first in range(0, len(EXPECTED), 20):
            puts = [message("RequestOp")(request_put=message("PutRequest")(key=name, value=text)) for name, text in EXPECTED[first:first + 20]]
            leader.call("KV/Txn", success=puts)
        leader.call("Lease/LeaseGrant", ID=77, TTL=100000)
        leader.call("Auth/RoleAdd", name="gardener")
        leader.call("Auth/UserAdd", name="rosalind", password="secret")
        assert until(lambda: all("not_decided" not in member.get("/version") for member in self.cluster.members))
        if len(self.everyone) > 1:
            assert until(lambda: all(os.path.exists(member.data + "/member/peers") for member in self.cluster.members))

    def write(self, count):
        """Returns when all members have these puts in the files of their stores."""
        for _ in range(count):
            revision = self.cluster.retry("KV/Put", message("PutRequest")(key=b"recent", value=b"r" * 700)).header.revision
        if self.kind == "witness":
            self.cluster.settle()
        for member in self.cluster.members:
            assert until(lambda member=member: member.status().header.revision >= revision)
            member.call("Maintenance/Hash")
        return revision

    def read(self, name, member):
        """True if the member has answered."""
        with connected(member) as client:
            outcome = client.attempt("KV/Range", key=b"fixed", range_end=b"fixee", serializable=True, timeout=2)
        if outcome[0] == "ok":
            self.score.check(name + ": no damaged value is served", [(pair.key, pair.value) for pair in outcome[1].kvs] == EXPECTED)
        return outcome[0] == "ok"

    def provoke(self, name, member, change, revision):
        """Avoids the wait for the next regular scrub."""
        way = "compaction" if change in OF_LOG else self.choice.choice(["compaction", "snapshot"])
        with connected(member) as client:
            if way == "compaction":
                client.attempt("KV/Compact", revision=revision, timeout=10)
                return
            try:
                list(client.download("Maintenance/Snapshot", message("SnapshotRequest")(), timeout=10))
            except grpc.RpcError:
                return
        # A scrub may have been faster.
        self.score.check(name + ": no snapshot of a damaged store", "repaired with" in log_of(member)[self.starts[member]:])

    def is_named(self, member):
        return any(member.data in line and re.search("is damaged|Distrust", line) for line in log_of(member)[self.starts[member]:].splitlines())

    def play(self, number):
        member, change = self.choice.choice(self.cluster.members), self.choice.choice(OF_STORE + OF_LOG)
        is_stopped, is_read = self.choice.random() < 0.4, self.choice.random() < 0.6
        name = "%s, round %d, %s of %s while %s" % (self.kind, number, change.__name__, member.name, "stopped" if is_stopped else "running")
        revision = self.write(12 if change in OF_LOG else 1)
        self.starts = {each: len(log_of(each)) for each in self.everyone}
        repairs, copy = repair_of(member)["count"], scratch("copy")
        # A lost log needs a quorum of the others.
        is_repaired = (change in OF_LOG and not is_stopped) or self.kind in ("witness", "three") or (self.kind == "two" and change not in OF_LOG)
        if is_stopped:
            member.stop()
        with contextlib.nullcontext() if is_stopped else damage.frozen(member):
            if not is_repaired:
                run(["cp", "-a", "--sparse=always", member.data, copy])
            change(member, self.choice)
        if is_stopped:
            member.start(wait=False)
        else:
            self.provoke(name, member, change, revision)

        def is_found():
            if is_read:
                self.read(name, member)
            if self.kind == "one" and (member.process.poll() or 0) < 0:
                # LMDB has followed a damaged page into a memory fault. The start names the damage.
                self.outcomes["crash before the damage was named"] += 1
                member.start(wait=False)
            return self.is_named(member)
        self.score.check(name + ": the member is named", until(is_found, 60), member.tail())
        self.read(name, member)
        if is_repaired:
            self.await_repair(name, member, repairs, change)
        else:
            self.put_back(name, member, copy)
        for other in self.everyone:
            if other is not member:
                lines = [line for line in log_of(other)[self.starts[other]:].splitlines() if ACCUSED.search(line)]
                self.score.check(name + ": %s is not named" % other.name, not lines, lines)
        self.score.check(name + ": all values are back", until(lambda: self.read(name, member)), member.tail())
        self.outcomes[change.__name__] += 1

    def await_repair(self, name, member, repairs, change):
        def is_done():
            return (repair_of(member) or {}).get("count", 0) > repairs and is_healthy(member)
        assert until(is_done, 60), "%s: not repaired\n%s" % (name, member.tail())
        if "Nothing is lost" in log_of(member)[self.starts[member]:]:
            assert change in OF_LOG and until(lambda: "saved snapshot" in log_of(member)[self.starts[member]:]), name
        self.score.equal(name + ": no alarm", list(self.cluster.retry("Maintenance/Alarm", message("AlarmRequest")()).alarms), [])

    def put_back(self, name, member, copy):
        self.score.check(name + ": it does not report healthy", not is_healthy(member))
        member.kill()
        shutil.rmtree(member.data)
        os.rename(copy, member.data)
        member.start()


def play(score, kind, default_rounds):
    began, rounds = time.time(), Rounds(score, kind)
    try:
        for number in range(int(os.environ.get("ROUNDS", default_rounds))):
            rounds.play(number)
    finally:
        rounds.cluster.kill()
        print("  %s, SEED=%d, %.0f s: %s" % (kind, SEED, time.time() - began, dict(rounds.outcomes)), flush=True)


def one(score):
    play(score, "one", 3)


def two(score):
    play(score, "two", 3)


def witness(score):
    play(score, "witness", 3)


def three(score):
    play(score, "three", 3)


def long(score):
    with concurrent.futures.ThreadPoolExecutor(len(CLUSTERS)) as pool:
        for future in [pool.submit(play, score, kind, 200) for kind in CLUSTERS]:
            future.result()


Score("random_damage").run([one, two, witness, three], also={"long": long})
