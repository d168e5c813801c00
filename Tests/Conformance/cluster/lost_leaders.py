"""What the clients of the surviving members notice when a member is killed or frozen, and that a running leader is not deposed.

usage: lost_leaders.py [case ...]
"""
import collections
import contextlib
import signal
import socket
import threading
import time

import grpc

from support.clusters import STEADY, STEADY_UNLESS_TIMED, Cluster
from support.lib import OURS, Client, Score, message, need, until
from support.relays import Relay, RelayedCluster

need(OURS, "our etcd")


class Callers:
    """Read, write and renew a lease at each of the members, without retries."""

    def __init__(self, members):
        self.lease = members[0].call("Lease/LeaseGrant", TTL=3).ID
        self.prefix = b"%d/" % self.lease
        self.longest, self.errors = collections.defaultdict(float), collections.defaultdict(set)
        self.succeeded, self.ending = {}, threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(Client(member.endpoint), call), daemon=True)
                        for member in members for call in (self.read, self.write, self.renew)]
        for thread in self.threads:
            thread.start()
        self.await_success()
        self.longest.clear()

    def read(self, client):
        client.call("KV/Range", key=b"a")

    def write(self, client):
        client.call("KV/Put", key=self.prefix + b"%d/%d" % (id(client), time.monotonic_ns()))

    def renew(self, client):
        replies = client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=self.lease)]), timeout=30)
        if next(replies).TTL <= 0:
            self.errors["renew"].add("expired")

    def run(self, client, call):
        while not self.ending.wait(0.01):
            began = time.monotonic()
            try:
                call(client)
                self.succeeded[client] = began
            except grpc.RpcError as error:
                self.errors[call.__name__].add(error.details())
            self.longest[call.__name__] = max(self.longest[call.__name__], time.monotonic() - began)
        client.close()

    def await_success(self):
        since = time.monotonic()
        assert until(lambda: sum(began > since for began in list(self.succeeded.values())) == len(self.threads)), self.errors

    def finish(self):
        self.await_success()
        self.ending.set()
        for thread in self.threads:
            thread.join()


def interrupt(score, cluster, victim, number):
    """Sends a signal to a member, and restarts it afterwards. Returns the longest call at the others, in seconds."""
    cluster.await_links()
    others = [member for member in cluster.members if member is not victim]
    callers = Callers(others)
    victim.process.send_signal(number)
    time.sleep(0.2)
    callers.finish()
    print("%s, longest calls in ms: %s" % (number.name, {kind: round(span * 1000) for kind, span in sorted(callers.longest.items())}), flush=True)
    score.equal("no read or renewal fails", callers.errors["read"] | callers.errors["renew"], set())
    score.check("no write waits for the request timeout", all("leader failure" in text for text in callers.errors["write"]), callers.errors)
    written = others[0].read_range(key=callers.prefix, range_end=callers.prefix + b"\xff").kvs
    score.equal("no write is executed twice", {kv.version for kv in written}, {1})
    victim.kill()
    victim.start()
    return max(callers.longest.values())


def killed(score):
    for size, scheme, flags in ((3, "http", []), (3, "https", ["--peer-auto-tls"]), (5, "http", [])):
        cluster = Cluster([OURS] * size, STEADY + flags, peer_scheme=scheme)
        waits = sorted(interrupt(score, cluster, cluster.leader(), signal.SIGKILL) for _ in range(3))
        score.check("a killed leader is replaced before the election timeout", waits[1] < 3.5, waits)
        score.budget("and within 100 ms", waits[1] < 0.1, waits)
        cluster.kill()


def frozen(score):
    cluster = Cluster([OURS] * 3, STEADY_UNLESS_TIMED)
    wait = interrupt(score, cluster, cluster.leader(), signal.SIGSTOP)
    score.budget("a frozen leader is replaced right after the election timeout", wait < 1.2, wait)
    leader = cluster.leader()
    wait = interrupt(score, cluster, next(member for member in cluster.members if member is not leader), signal.SIGSTOP)
    score.budget("a frozen follower delays nobody", wait < 0.1, wait)
    cluster.kill()


class Sidecar(Relay):
    def __init__(self, port, target):
        self.sockets = []
        super().__init__(port, target)

    def pump(self, one, other, connection, is_reply):
        self.sockets.append(one)
        super().pump(one, other, connection, is_reply)

    def close(self):
        for end in [self.listener, *self.sockets]:
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)
        super().close()


class SidecarCluster(RelayedCluster):
    kind = Sidecar


def sidecars(score):
    cluster = SidecarCluster([OURS] * 3, STEADY)
    leader = cluster.leader()
    term = leader.status().raftTerm
    for place, member in enumerate(cluster.members):
        cluster.await_links()
        cluster.relays[place].close()
        assert until(lambda: sum(other.active_peers() for other in cluster.members) == 4), cluster.tails()
        # Long enough for several refused attempts.
        time.sleep(0.5)
        cluster.relays[place] = Sidecar(member.peer, cluster.relays[place].target)
        cluster.catch_up()
        score.equal("the restart of a sidecar causes no election", leader.status().raftTerm, term)
    cluster.kill()


Score("lost_leaders").run([killed, frozen, sidecars])
