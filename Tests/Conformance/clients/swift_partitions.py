"""The Swift client's locks, elections and views under partitions and kills, behind HAProxy, a name with three addresses, and two mirrors.

usage: [SEED=N] swift_partitions.py [CASE ...]

`make client-build` builds the workers. One fault is active at a time. It hits the member or mirror that a worker is using, and lasts until
every worker with a working path has made progress. `long` and `long_plain` take five minutes each; the latter has no TLS or users.
"""
import contextlib
import itertools
import math
import os
import random
import subprocess
import threading
import time

import grpc

from support import routes
from support.lib import ROOT, Client, Score, scratch, until
from support.lock_histories import VIEW_BOUND, History, greatest_lag, overlaps

WORKER = os.path.join(ROOT, ".build-client/worker")
TTL = 5
# A session ends this long before its lease can expire.
MARGIN = TTL / 10
NAMES = ("lock", "election")
ROUTES = ("balanced", "named", "mirrored")


class Worker(routes.Host):
    def __init__(self, route, number, site):
        name, path = route + str(number), scratch("events")
        words = [WORKER, str(TTL), site.endpoints[route], *filter(None, [site.certificates])]
        with open(path, "ab") as output:
            super().__init__(name, number, words, stdin=subprocess.PIPE, stdout=output, bufsize=0)
        self.route, self.events, self._history = route, open(path), History(name)

    @property
    def history(self):
        self._history.add(self.events.read())
        return self._history

    def wait(self, what, holds):
        if not until(lambda: self.process.poll() is not None or holds(self.history), 60):
            self.fail("did not " + what)
        if self.process.poll() is not None:
            self.fail("exited with %d" % self.process.returncode)

    def fail(self, what):
        raise AssertionError("\n".join(["%s %s; %s" % (self.name, what, self.history.samples[-1:]), *self.history.errors[-5:], self.tail()]))

    def switch(self, mode):
        self.process.stdin.write(mode.encode() + b"\n")
        self.wait("switch to " + mode, lambda history: history.mode == mode)

    def await_progress(self, revision):
        self.wait("bring its view to revision %d" % revision,
                  lambda history: any(sample.is_connected and sample.revision >= revision for sample in history.samples[-1:]))
        self.wait("win the lock and the election after revision %d" % revision,
                  lambda history: all(any(holder.token > revision for holder in history.holders(name)) for name in NAMES))

    @contextlib.contextmanager
    def keeping(self):
        """Holds the lock and leads the election until it is cancelled."""
        self.switch("keep")
        self.wait("keep the lock and the leadership",
                  lambda history: all(any(holder.is_keeping and holder.ended == math.inf for holder in history.holders(name)) for name in NAMES))
        yield
        self.switch("compete")

    @contextlib.contextmanager
    def blocked(self):
        """Blocks the cooperative pool for longer than the TTL."""
        with self.keeping():
            self.switch("block")
            end, count = time.monotonic() + TTL + 1, len(self.history.starvations)
            yield
            self.wait("sample its view", lambda history: history.samples[-1].time > end)
        self.wait("starve its tasks for a TTL", lambda history: max(history.starvations[count:], default=0) > TTL)


class Counter(threading.Thread):
    """Increments a key five times a second, at any member that works."""

    def __init__(self, site):
        super().__init__(daemon=True)
        self.site, self.writes, self.ending = site, [], threading.Event()
        self.start()

    def run(self):
        members = itertools.cycle(self.site.members)
        while not self.ending.wait(0.05):
            with contextlib.closing(Client(next(members).endpoint)) as client, contextlib.suppress(grpc.RpcError):
                self.write(client)

    def write(self, client):
        token = self.site.certificates and [("token", client.call("Auth/Authenticate", name="root", password="secret", timeout=2).token)]
        while not self.ending.wait(0.2):
            reply = client.call("KV/Put", key=b"counter", value=b"%d" % len(self.writes), metadata=token, timeout=2)
            self.writes.append((reply.header.revision, time.monotonic()))

    def next_revision(self):
        """The revision of a write that is sent after this call. The first to be acknowledged may be in flight already."""
        index = len(self.writes) + 1
        assert until(lambda: len(self.writes) > index, 60), "the cluster accepts no writes"
        return self.writes[index][0]


class Trial:
    def __init__(self, is_secure, workers_per_route):
        self.site = routes.Routes(is_secure)
        self.workers = [Worker(route, number, self.site) for number, route in enumerate(ROUTES * workers_per_route, 10)]
        self.counter = Counter(self.site)

    def await_progress(self, without=None):
        revision = self.counter.next_revision()
        for worker in self.workers:
            if worker is not without:
                worker.await_progress(revision)

    def server_of(self, worker):
        """The member or mirror that serves a worker."""
        client = self.site.balancer if worker.route == "balanced" else worker
        server = client.upstream(self.site.members + self.site.mirrors)
        print("  at " + server.name, flush=True)
        return server


def kill(trial, worker):
    with trial.server_of(worker).killed():
        trial.await_progress()


def pause(trial, worker):
    with trial.server_of(worker).paused():
        trial.await_progress()


def partition(trial, worker):
    """The member or mirror loses the cluster, but still responds to clients."""
    with trial.server_of(worker).cut_from(trial.site.members):
        trial.await_progress()


def drop(trial, worker):
    with trial.server_of(worker).dropping_clients():
        trial.await_progress()


def block(_trial, worker):
    with worker.blocked():
        pass


def isolate(trial, worker, holding=Worker.keeping):
    """The holder loses the network until the others have taken over."""
    count = len(worker.history.expiries)
    with holding(worker), worker.dropping():
        trial.await_progress(without=worker)
        worker.wait("report its view as disconnected", lambda history: not history.samples[-1].is_connected)
    worker.wait("report the expiry of its session", lambda history: len(history.expiries) > count)


def block_and_isolate(trial, worker):
    isolate(trial, worker, Worker.blocked)


def short_schedule(chance):
    return [(block_and_isolate, chance.choice(ROUTES)), (partition, "mirrored"), (partition, "balanced"), (drop, "named"), (kill, chance.choice(ROUTES))]


def long_schedule(chance):
    """Every fault on every route, in random order, until five minutes have passed."""
    faults, end = list(itertools.product((kill, pause, partition, drop, block, isolate, block_and_isolate), ROUTES)), time.monotonic() + 300
    yield from chance.sample(faults, len(faults))
    while time.monotonic() < end:
        yield chance.choice(faults)


def judge_holders(score, name, histories, end):
    holders = sorted((holder for history in histories.values() for holder in history.holders(name) if holder.began < end), key=lambda holder: holder.began)
    late = []
    for first, second in overlaps(holders):
        # No library can cancel a task while the machine does not run its process.
        if histories[first.worker].was_stalled(second.began - MARGIN, first.ended):
            print("The process of %s stood still while %s began" % (first, second))
        else:
            late.append((first, second))
    score.check("each holder of the %s is cancelled or finished before the next begins" % name, not late, "%d overlaps: %s" % (len(late), late[:2]))
    unordered = [pair for pair in itertools.pairwise(holders) if pair[0].token >= pair[1].token]
    score.check("the fencing tokens of the %s increase" % name, holders and not unordered, unordered[:2])


def judge(score, trial):
    # The histories are read one after another, so only the time before the first read is covered by all of them.
    end = time.monotonic()
    histories = {worker.name: worker.history for worker in trial.workers}
    for name in NAMES:
        judge_holders(score, name, histories, end)
    for worker, history in histories.items():
        lag, when = greatest_lag(history.samples, trial.counter.writes)
        print("%s: %d locks, %d leaderships, %d expiries, %d busy phases, a connected view lagged by at most %.1f s" % (
            worker, *(len(history.holders(name)) for name in NAMES), len(history.expiries), sum(span > TTL for span in history.starvations), lag))
        score.check("the view of %s is current while it is connected" % worker, lag <= VIEW_BOUND, "it lagged by %.1f s at %.1f" % (lag, when))


def case(schedule, workers_per_route, is_secure=True):
    def check(score):
        seed = int(os.environ.get("SEED", "1"))
        print("SEED=%d" % seed)
        chance, trial = random.Random(seed), Trial(is_secure, workers_per_route)
        try:
            trial.await_progress()
            for fault, route in schedule(chance):
                worker = chance.choice([worker for worker in trial.workers if worker.route == route])
                print("%.1f %s, %s" % (time.monotonic(), fault.__name__, worker.name), flush=True)
                fault(trial, worker)
                trial.site.await_members()
                trial.await_progress()
                score.check("the workers make progress despite %s on the %s route" % (fault.__name__, route), True)
        finally:
            trial.counter.ending.set()
            judge(score, trial)
    return check


if __name__ == "__main__":
    routes.enter()
    Score("swift_partitions").run({"short": case(short_schedule, 1)},
                                  also={"long": case(long_schedule, 2), "long_plain": case(long_schedule, 2, is_secure=False)})
