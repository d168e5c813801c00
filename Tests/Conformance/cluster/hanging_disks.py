"""A disk that stops answering, on each kind of member, under load through every kind of proxy.

usage: hanging_disks.py [case ...]

`minute` hangs the disk of each role for 60 seconds. With FSFREEZE=1 a real file system on a loop device is frozen, which needs root.
"""
import contextlib
import os
import signal
import threading
import time

import grpc

from support.clusters import STEADY, STEADY_UNLESS_TIMED, Cluster
from support.faults import Faults
from support.fronts import Watch, etcd_proxy, gateway, proxy
from support.lib import OURCTL, OURS, Client, Score, message, need, run, scratch, until
from support.mounts import may_mount, mounted
from support.proxies import Proxy
from support.witnesses import WitnessCluster, log_of

need(OURS, "our etcd")
LONGEST_PAUSE, LONGEST_GAP, DOCTOR_TIME = 3, 6, 10


class Disk:
    """The disk of a member, which is restarted on it."""

    def __init__(self, member, stack):
        self.place = None
        member.stop()
        if os.environ.get("FSFREEZE"):
            self.place, image = scratch("disk"), scratch("image")
            script = 'mkdir $1; truncate -s 600M $2; mkfs.ext4 -q $2; mount -o loop $2 $1; mv $3 $1/data'
            assert run(["sh", "-ec", script, "sh", self.place, image, member.data])[0] == 0
            stack.callback(run, ["umount", "-l", self.place])
            member.data = self.place + "/data"
        else:
            self.faults = Faults()
            member.env = self.faults.env
        member.start()

    @contextlib.contextmanager
    def hanging(self):
        if self.place:
            assert run(["fsfreeze", "-f", self.place])[0] == 0
        else:
            self.faults.set("hang", 1)
        try:
            yield
        finally:
            if self.place:
                run(["fsfreeze", "-u", self.place])
            else:
                self.faults.end("hang")


class Worker(threading.Thread):
    """Repeats a step until it is stopped, and notes the times of its successes."""

    def __init__(self, endpoint):
        super().__init__(daemon=True)
        self.endpoint, self.times, self.is_over = endpoint, [], False
        self.start()
        assert until(lambda: self.times), "%s at %s does not start" % (type(self).__name__, endpoint)

    def run(self):
        while not self.is_over:
            self.step()

    def has_succeeded(self, since):
        """Twice, because the first success may be that of an earlier request."""
        return sum(moment > since for moment in self.times) > 1

    def longest_gap(self):
        self.is_over = True
        times = self.times + [time.time()]
        return max(later - earlier for earlier, later in zip(times, times[1:], strict=False))


class Writer(Worker):
    client = None

    def step(self):
        self.client = self.client or Client(self.endpoint, options=[("grpc.initial_reconnect_backoff_ms", 50)])
        if self.client.attempt("KV/Put", key=b"load", value=b"v", timeout=8)[0] == "ok":
            self.times.append(time.time())
        time.sleep(0.02)


class Watcher(Worker):
    """Resumes behind its last event when its stream breaks, as etcd's clients do."""
    revision = 0

    def step(self):
        watch = Watch(self.endpoint)
        watch.create(b"load", start_revision=self.revision)
        while not self.is_over and not isinstance(reply := watch.next(0.5), grpc.RpcError):
            if reply is not None and reply.events:
                self.revision = reply.events[-1].kv.mod_revision + 1
                self.times.append(time.time())
        watch.close()
        time.sleep(0.05)


class Renewer(Worker):
    def __init__(self, member):
        self.lease = member.call("Lease/LeaseGrant", TTL=4).ID
        member.call("KV/Put", key=b"lock", lease=self.lease)
        self.client = Client(member.endpoint)
        super().__init__(member.endpoint)

    def step(self):
        with contextlib.suppress(grpc.RpcError):
            if next(self.client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=self.lease)]), timeout=8)).TTL > 0:
                self.times.append(time.time())
        time.sleep(0.5)


def fronts(members):
    """The endpoint of each kind of proxy, by name."""
    endpoints = [member.endpoint for member in members]
    http = Proxy(OURS, "on", [member.peer_url for member in members])
    http.wait_endpoints(len(members))
    return {"gRPC proxy": proxy(OURS, endpoints).endpoint,
            "mirror": etcd_proxy(endpoints, "--mirror", "all").endpoint,
            "HTTP proxy": http.endpoint,
            "gateway": gateway(OURS, endpoints).endpoint}


def doctor_names(member, asked):
    code, out, _ = run([OURCTL, "--endpoints", asked.endpoint, "doctor"])
    return code == 1 and "problem  %s cannot serve, because its disk" % member.name in out


def hang(score, role, has_witness, seconds):
    name = "%s of %s" % (role, "two and a witness" if has_witness else "three")
    cluster = WitnessCluster(flags=STEADY_UNLESS_TIMED) if has_witness else Cluster([OURS] * 3, STEADY_UNLESS_TIMED)
    voters = list(cluster.members)
    healthy, sick = voters[0], cluster.witness if role == "witness" else voters[1]
    if role == "learner":
        sick = cluster.add(OURS, learner=True).wait_ready() or cluster.members[-1]
    with contextlib.ExitStack() as stack:
        disk = Disk(sick, stack)
        stack.callback(sick.kill)
        cluster.lead(sick if role == "leader" else healthy)
        endpoints = fronts(voters)
        writers = [(kind, Writer(endpoint)) for kind, endpoint in [("a healthy member", healthy.endpoint), *endpoints.items()] for _ in voters]
        watchers = [(kind, Watcher(endpoint)) for kind, endpoint in endpoints.items() for _ in voters]
        renewer = Renewer(healthy)
        with disk.hanging():
            began = time.time()
            is_named = until(lambda: doctor_names(sick, healthy), 60)
            named = time.time() - began
            score.check(name + ": the doctor names it", is_named, is_named or run([OURCTL, "--endpoints", healthy.endpoint, "doctor"]))
            score.budget(name + ": the doctor names it in time", named <= DOCTOR_TIME, named)
            until(lambda: all(worker.has_succeeded(began + named) for _, worker in writers + watchers), 60)
            for what, workers in (("writes", writers), ("watches", watchers)):
                stuck = [kind for kind, worker in workers if not worker.has_succeeded(began + named)]
                score.check("%s: %s go on while the disk hangs" % (name, what), not stuck, stuck)
            # The hang must outlast the lease, which a new leader extends by an election timeout.
            time.sleep(max(12, began + seconds - time.time()))
            pauses, gaps = ([(worker.longest_gap(), kind) for kind, worker in workers] for workers in (writers, watchers))
        print("%s: longest pause of writes %.1f s (%s), of watches %.1f s (%s); named after %.1f s" % (name, *max(pauses), *max(gaps), named))
        score.budget(name + ": writes pause for at most 3 s", max(pauses)[0] <= LONGEST_PAUSE, sorted(pauses))
        score.budget(name + ": watches pause for at most 6 s", max(gaps)[0] <= LONGEST_GAP, sorted(gaps))
        score.check(name + ": it catches up", until(lambda: run([OURCTL, "--endpoints", healthy.endpoint, "doctor"])[0] == 0, 60), sick.tail())
        score.equal(name + ": the renewed lease lives", healthy.call("KV/Range", key=b"lock").count, 1)
        renewer.is_over = True
    cluster.kill()


def leader(score):
    hang(score, "leader", False, 8)


def leader_beside_witness(score):
    hang(score, "leader", True, 8)


def follower_beside_witness(score):
    hang(score, "follower", True, 8)


def minute(score):
    for has_witness in (False, True):
        for role in ("leader", "follower", "learner") + ("witness",) * has_witness:
            hang(score, role, has_witness, 60)


def single_member(score):
    """Nobody can take over, and the member may block in the write itself."""
    member = Cluster([OURS]).members[0]
    with contextlib.ExitStack() as stack:
        disk = Disk(member, stack)
        writer, renewer = Writer(member.endpoint), Renewer(member)
        if os.access("/dev/shm", os.W_OK):
            with open("/proc/%d/maps" % member.process.pid) as maps:
                writable = [line for line in maps if member.data in line and line.split()[1] == "rw-s"]
            score.equal("reads write to no map of the data disk, which would block while it is frozen", writable, [])
        with disk.hanging():
            time.sleep(6)
        count = len(renewer.times)
        score.check("a lease outlives a hang that is longer than its TTL", until(lambda: len(renewer.times) > count + 1), member.tail())
        writer.is_over = renewer.is_over = True
        score.check("and expires when nobody renews it", until(lambda: member.call("KV/Range", key=b"lock").count == 0))


def silent_behind_gateway(score):
    """The member's connections stay open, and nothing arrives on them."""
    cluster = Cluster([OURS] * 3, STEADY)
    healthy, silent, _ = cluster.members
    cluster.lead(healthy)
    writer, endpoint = Writer(healthy.endpoint), gateway(OURS, [member.endpoint for member in cluster.members]).endpoint
    watchers = [Watcher(endpoint) for _ in range(6)]
    silent.process.send_signal(signal.SIGSTOP)
    later = time.time() + 1
    score.check("watches through the gateway leave a member that answers nothing",
                until(lambda: all(watcher.times[-1] > later for watcher in watchers), 60))
    score.budget("within 15 s", time.time() - later < 14, time.time() - later)
    for worker in (writer, *watchers):
        worker.is_over = True
    cluster.kill()


def fill_pipe(pipe):
    # The single bytes fill the last page.
    while pipe.write(bytes(4096)) or pipe.write(bytes(1)):
        pass


def blocked_log(score):
    """The leader logs to a full pipe, which blocks a write as a hanging disk does."""
    cluster, path = Cluster([OURS] * 3, STEADY), scratch("pipe")
    member, lost, _ = cluster.members
    os.mkfifo(path)
    with open(os.open(path, os.O_RDWR | os.O_NONBLOCK), "r+b", buffering=0) as pipe:
        member.flags = ["--logger", "zap", "--log-outputs", path]
        cluster.restart(member, OURS)
        cluster.lead(member)
        cluster.await_links()
        term, received = member.status().raftTerm, bytearray()
        pipe.read()
        fill_pipe(pipe)
        lost.kill()
        cluster.await_links()
        score.equal("the leader serves while it cannot log the loss of a peer", member.call("KV/Put", key=b"a").header.raft_term, term)
        score.check("the lines arrive when the pipe is read", until(lambda: received.extend(pipe.read() or b"") or b"became inactive" in received))
        fill_pipe(pipe)
        member.kill()
        member.start()
        score.equal("a member starts while it cannot log", member.call("KV/Range", key=b"a").count, 1)
        cluster.kill()


def full_disk_with_priority(score):
    """The preferred member has no space, and the other one should never lead."""
    if not may_mount():
        return
    with mounted(200) as place:
        cluster = WitnessCluster(flags=STEADY, own={"m1": ["--leader-priority", "0"]}, places={0: place + "/data"})
        preferred, standby = cluster.members
        cluster.lead(preferred)

        def has_handed_over():
            run(["sh", "-c", "dd if=/dev/zero bs=1M >> %s/filler" % place])
            return "because its disk is" in log_of(preferred)
        score.check("the leader without space hands over", until(has_handed_over) and cluster.leader() is standby, preferred.tail())
        term = standby.status().raftTerm
        # The standby would hand back after three election timeouts.
        time.sleep(20)
        score.equal("and does not get the leadership back", (standby.status().raftTerm, len(standby.call("Maintenance/Alarm").alarms)), (term, 0))
        os.remove(place + "/filler")
        score.check("until it has space again", until(lambda: cluster.leader() is preferred, 60), standby.tail())
        cluster.kill()


Score("hanging_disks").run([leader, leader_beside_witness, follower_beside_witness, single_member, silent_behind_gateway, blocked_log,
                            full_disk_with_priority], also={"minute": minute})
