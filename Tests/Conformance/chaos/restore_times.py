"""Restores to points in time, compared with when each write was sent and acknowledged.

usage: restore_times.py [part] ...
RESTORES sets the number of random restores in `faults` (try 500), and with it the length of the history. SEED selects the faults.

A restored revision must include no write that was sent later. Without a warning, it includes every write that was acknowledged more than
the precision earlier. With one, the printed range must include every write that was acknowledged by then.
"""
import collections
import contextlib
import datetime
import glob
import http.client
import json
import math
import os
import random
import re
import shutil
import signal
import threading
import time
import urllib.request

from harness.machine import Machine
from harness.network import Network
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster, ClusterMember
from support.lib import NEWER, OURCTL, OURS, Score, free_port, need, need_newer, run, scratch, start_all, until

need(OURS, "our etcd")
os.environ["PYTHONPATH"] = os.path.dirname(os.path.abspath(__file__))
RESTORES, SEED = int(os.environ.get("RESTORES", 24)), int(os.environ.get("SEED", 1))
# `Limits.Times.precision`, and the length of a fault that exceeds it.
PRECISION, LONG = 1, 2.5
Write = collections.namedtuple("Write", "sent acked revision")
# `highest` is None without a warning.
Restored = collections.namedtuple("Restored", "revision highest output")


def ctl(*words):
    code, out, err = run([OURCTL, *words], env=dict(PATIENT_ETCDCTL, ETCDCTL_API="3"), timeout=120)
    return code, out + err


def stamp(moment):
    return datetime.datetime.fromtimestamp(moment, datetime.timezone.utc).isoformat()


def quiet_moment():
    """A time that is further than the precision from what happens before and after the call."""
    time.sleep(LONG / 2)
    moment = time.time()
    time.sleep(LONG / 2)
    return moment


def restore(place, moment):
    data = scratch("restored")
    code, said = ctl("snapshot", "restore", "--from", place, "--at", stamp(moment), "--data-dir", data)
    assert code == 0, said
    shutil.rmtree(data)
    revision = int(re.search(r'replayed the log.*?"revision": ?"?(\d+)', said)[1])
    if "is uncertain" not in said:
        return Restored(revision, None, said)
    bounded = re.search(r"uncertain: revisions %d to (\d+)" % (revision + 1), said)
    return Restored(revision, int(bounded[1]) if bounded else math.inf if "any revisions" in said else revision, said)


def uncertain_periods(place):
    return [[datetime.datetime.fromisoformat(period[end].replace("Z", "+00:00")).timestamp() for end in ("from", "to")]
            for row in json.loads(ctl("backup", "list", place, "-w", "json")[1]) for period in row["uncertain"]]


class BackedUpCluster(Cluster):
    """Members whose links can be cut and whose machines can lose power, and the acknowledged writes to them."""

    def __init__(self, binaries, flags=()):
        self.place, self.network, self.writes = scratch("backups"), Network(), []
        os.mkdir(self.place)
        self.flags, self.peer_scheme, self.pair = list(flags), "http", None
        self.members = [ClusterMember(self, "m%d" % number, binary) for number, binary in enumerate(binaries)]
        ours = [member for member in self.members if member.binary != NEWER]
        for member in ours:
            member.machine, hidden = Machine(), free_port()
            member.data, member.env = str(member.machine.volume), member.machine.env
            member.flags = ["--listen-peer-urls", "http://127.0.0.1:%d" % hidden, "--backup-dir", self.place]
            self.network.route(member.peer, member.machine, hidden)
        self.start(self.members)
        assert until(lambda: all(glob.glob("%s/*/%s/*/*.db" % (self.place, member.name)) for member in ours), 60), self.tails()
        self.since = time.time() + 0.01

    def start(self, members):
        start_all(members)

    def folder(self, member):
        return glob.glob("%s/*/%s" % (self.place, member.name))[0]

    def try_put(self, member, timeout):
        sent = time.time()
        with contextlib.suppress(OSError, http.client.HTTPException):
            with urllib.request.urlopen(member.url + "/v3/kv/put", b'{"key":"aw=="}', timeout) as reply:
                revision = int(json.load(reply)["header"]["revision"])
            self.writes.append(Write(sent, time.time(), revision))
            return revision

    def put(self, member):
        assert until(lambda: self.try_put(member, 30), 60), self.tails()
        return self.writes[-1].revision

    @contextlib.contextmanager
    def load(self):
        ending = threading.Event()

        def write(member):
            while not ending.wait(random.uniform(0.02, 0.3)):
                self.try_put(member, 5)
        threads = [threading.Thread(target=write, args=(member,), daemon=True) for member in self.members]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            ending.set()
            for thread in threads:
                thread.join()

    def finish(self):
        """Stops the members once each has proven that it was current after the end of the history."""
        self.until = time.time()
        ours = [member for member in self.members if member.binary != NEWER]
        later = int(self.until + PRECISION) + 1
        assert until(lambda: time.time() > later)
        for member in ours:
            assert until(lambda: "timeSeconds" in page(member.peer_url + "/members/revision?at=%d" % time.time()), 60), member.tail()
        for member in ours:
            member.stop()

    def judge(self, score, place, moment):
        found = restore(place, moment)
        later = [write for write in self.writes if write.sent > moment and write.revision <= found.revision]
        due = moment if found.highest else moment - PRECISION
        lost = [write for write in self.writes if write.acked < due and write.revision > (found.highest or found.revision)]
        score.check("the state of %s" % stamp(moment), not later and not lost, (SEED, place, moment, later[:3], lost[:3], found))
        return found


def page(url):
    with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=30) as reply:
        return reply.read().decode()
    return ""


@contextlib.contextmanager
def stopped(cluster, members):
    for member in members:
        member.stop()
    yield
    cluster.start(members)


@contextlib.contextmanager
def crashed(cluster, members):
    for member in members:
        member.kill()
    yield
    cluster.start(members)


@contextlib.contextmanager
def without_power(cluster, members):
    with crashed(cluster, members):
        for member in members:
            member.machine.lose_power(lambda count: 0)
        yield


@contextlib.contextmanager
def paused(cluster, members):
    for member in members:
        member.process.send_signal(signal.SIGSTOP)
    yield
    for member in members:
        member.process.send_signal(signal.SIGCONT)


def partitioned(cluster, members):
    links = [(one.machine, other.machine) for one in cluster.members for other in cluster.members if one in members or other in members]
    return cluster.network.cut(links, delivers_late=True)


def faults(score):
    """Half of the restores use one member's folder, because the other members would hide most of its mistakes."""
    rng, cluster = random.Random(SEED), BackedUpCluster([OURS] * 3)
    kinds = [stopped, crashed, without_power, paused, partitioned] * max(1, RESTORES // 100)
    for fault in rng.sample(kinds, len(kinds)):
        members = rng.choice([[cluster.leader()], rng.sample(cluster.members, 1), rng.sample(cluster.members, 2), cluster.members])
        with cluster.load():
            time.sleep(rng.random())
            with fault(cluster, members):
                time.sleep(rng.uniform(PRECISION, 2 * LONG))
            time.sleep(rng.random())
        time.sleep(rng.choice([0, 0, LONG]))
    cluster.finish()
    places = [cluster.place] * 3 + [cluster.folder(member) for member in cluster.members]
    listed, counts = {place: uncertain_periods(place) for place in set(places)}, collections.Counter()
    for _ in range(RESTORES):
        place, moment = rng.choice(places), rng.uniform(cluster.since, cluster.until)
        found = cluster.judge(score, place, moment)
        counts["all members" if place == cluster.place else "one member", "uncertain" if found.highest else "exact"] += 1
        # The list rounds outward to milliseconds.
        margin = 0 if found.highest else 0.002
        is_listed = any(start + margin <= moment <= end - margin for start, end in listed[place])
        score.check("the list agrees", is_listed == bool(found.highest), (moment, listed[place], found))
    print("restores:", dict(counts))
    code, said = ctl("backup", "verify", cluster.place)
    score.check("the backups are complete", code == 0, said)


@contextlib.contextmanager
def stalls(cluster):
    """Collects the periods in which a busy machine has delayed a member, which is a fault like a pause."""
    periods, ending = [], threading.Event()

    def watch():
        last = time.time()
        while not ending.wait(0.05):
            for member in cluster.members:
                page(member.url + "/health")
            began, last = last, time.time()
            if last - began > PRECISION / 4:
                periods.append((began - PRECISION, last + PRECISION))
    thread = threading.Thread(target=watch, daemon=True)
    thread.start()
    yield periods
    ending.set()
    thread.join()


def healthy(score, binaries=(OURS,) * 3):
    """Without faults, no time is uncertain, not even by the backups of one follower."""
    rng, cluster = random.Random(SEED), BackedUpCluster(binaries, STEADY)
    cluster.lead(cluster.members[-1])
    with stalls(cluster) as stalled:
        since = quiet_moment()
        for _ in range(max(1, RESTORES // 100)):
            with cluster.load():
                time.sleep(LONG)
            end = quiet_moment()
    cluster.finish()
    excused = 0
    for _ in range(RESTORES // 4):
        moment = rng.uniform(since, end)
        found = cluster.judge(score, rng.choice([cluster.place, cluster.folder(cluster.members[0])]), moment)
        excused += bool(found.highest)
        score.check("no uncertainty", not found.highest or any(start < moment < stop for start, stop in stalled), found)
    print("%d restores were uncertain, with %d stalls of the machine" % (excused, len(stalled)))


def go_leader(score):
    need_newer()
    healthy(score, [OURS, NEWER])


def absent(score):
    """The other members take writes while one is stopped."""
    cluster = BackedUpCluster([OURS] * 3, STEADY)
    writer, _, away = cluster.members
    cluster.lead(writer)
    before = cluster.put(away)
    with stopped(cluster, [away]):
        missed = cluster.put(writer)
        moment = quiet_moment()
    cluster.finish()
    shutil.copytree(cluster.folder(away), (alone := scratch("alone")) + "/" + away.name)
    score.equal("its own backups name the revisions in doubt", restore(alone, moment)[:2], (before, missed))
    score.equal("all backups together are exact", restore(cluster.place, moment)[:2], (missed, None))
    score.check("the list shows the period", any(start < moment < end for start, end in uncertain_periods(alone))
                and re.search(r"uncertain between .* revision is between \d and %d\n" % missed, ctl("backup", "list", alone)[1]))


def single(score):
    """The only member is stopped for a while. Later it loses power, and with it the time of its last write."""
    cluster = BackedUpCluster([OURS])
    member, = cluster.members
    first = cluster.put(member)
    with stopped(cluster, [member]):
        down = quiet_moment()
    second = cluster.put(member)
    cluster.restart(member, OURS)
    idle = quiet_moment()
    member.machine.sync()
    third = cluster.put(member)
    with without_power(cluster, [member]):
        pass
    for source in ([], ["--from", cluster.place]):
        code, said = ctl("--endpoints", member.endpoint, "undelete", "k", "--at", stamp(idle), "--dry-run", "-w", "json", *source)
        assert code == 0, said
        used = int(re.search(r'"revision": ?"?(\d+)', said)[1])
        score.check("undelete leaves the later write out", used == second or used < second and "to %d may" % third in said, said)
    cluster.finish()
    found = cluster.judge(score, cluster.place, idle)
    score.equal("a restore leaves the later write out", found.revision, second)
    score.equal("nothing was committed while the member was stopped", restore(cluster.place, down)[:2], (first, None))


def gap(score):
    """A member skips entries by receiving the leader's store."""
    cluster = BackedUpCluster([OURS] * 3, STEADY + ["--snapshot-count", "10", "--experimental-snapshot-catchup-entries", "5"])
    writer, _, away = cluster.members
    cluster.lead(writer)
    with stopped(cluster, [away]):
        missed = [cluster.put(writer) for _ in range(60)][-1]
        moment = quiet_moment()
    score.check("the member logs the gap", until(lambda: "backups have a gap" in open(away.log).read()), away.tail())
    assert until(lambda: len(glob.glob(cluster.folder(away) + "/*/*.db")) > 1, 60), away.tail()
    cluster.finish()
    code, said = ctl("backup", "verify", cluster.place)
    score.check("the other members cover it", code == 0 and "cover its gap" in said, said)
    code, said = ctl("backup", "verify", cluster.folder(away))
    score.check("without them, it is a problem", code == 1 and "moments are missing" in said, said)
    score.equal("a time in the gap", [restore(place, moment)[:2] for place in (cluster.place, cluster.folder(away))], [(missed, None), (1, missed)])


Score("restore_times").run([faults, healthy, go_leader, absent, single, gap])
