"""A follower carries what the leader carries: renewals, times to live, a crowd that signs in, snapshots over a bad link.

usage: followers.py [part ...]    `long` renews 10,000 leases for five minutes
"""
import concurrent.futures
import queue
import signal
import threading
import time

import grpc

from support.clusters import STEADY, STEADY_UNLESS_TIMED, Cluster, put_many
from support.lib import GO, IS_BENCHMARK, OURS, Client, Score, Server, message, thread_times, until
from support.relays import RelayedCluster
from support.wire import DATA, END_HEADERS, H2, HEADERS, call_head, frame, message_bytes


def at_once(work, items, threads=200):
    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        return list(pool.map(work, items))


def renewals(leases):
    return (message("LeaseKeepAliveRequest")(ID=lease) for lease in leases)


def floods(score):
    """Many renewals at a time, in one stream and in many."""
    for name, binaries in {"ours": [OURS, OURS], "a Go leader": [GO, OURS], "a Go follower": [OURS, GO]}.items():
        cluster = Cluster(binaries, STEADY)
        cluster.lead(cluster.members[0])
        client = Client(cluster.members[1].endpoint)
        for lease in (600, 700):
            client.call("Lease/LeaseGrant", ID=lease, TTL=lease)

        def ttls(leases):
            return [reply.TTL for reply in client.stream("Lease/LeaseKeepAlive", renewals(leases), timeout=60)]
        score.check(name + ": one stream, in order", ttls([600, 5, 700] * 400) == [600, 0, 700] * 400)
        score.check(name + ": many streams", at_once(ttls, [[600]] * 400) == [[600]] * 400)
        granted = at_once(lambda lease: client.call("Lease/LeaseTimeToLive", ID=lease, timeout=60).grantedTTL, [700] * 400)
        score.equal(name + ": times to live", set(granted), {700})
        cluster.kill()


class Keeper(threading.Thread):
    """Renews leases in one stream through a follower, three times in their life. It changes the member only if that is killed."""

    def __init__(self, cluster, place, leases, ttl):
        super().__init__(daemon=True)
        self.cluster, self.place, self.leases, self.ttl = cluster, place, leases, ttl
        self.errors, self.count, self.ending = [], 0, threading.Event()
        self.start()

    def requests(self):
        while not self.ending.is_set():
            due = time.time() + self.ttl / 3
            yield from renewals(self.leases)
            self.ending.wait(due - time.time())

    def run(self):
        member = [member for member in self.cluster.members if member is not self.cluster.leader()][self.place]
        while not self.ending.is_set():
            process, client = member.process, Client(member.endpoint)
            try:
                for reply in client.stream("Lease/LeaseKeepAlive", self.requests()):
                    self.count += 1
            except grpc.RpcError as error:
                if not until(lambda: process.poll() is not None, 5):
                    self.errors.append(error.details())
            leader = self.cluster.leader()
            member = next(other for other in self.cluster.up() if other not in (leader, member))


def elections(score, leases=400, kills=2, seconds=4, ttl=9):
    """Leaders are killed while leases are renewed through followers."""
    cluster = Cluster([OURS] * 3, STEADY_UNLESS_TIMED)
    client, numbers = Client(cluster.leader().endpoint), range(1, leases + 1)
    keepers = [Keeper(cluster, place, numbers[place::2], ttl) for place in (0, 1)]
    at_once(lambda n: client.call("KV/Put", key=b"k%d" % n, lease=client.call("Lease/LeaseGrant", ID=n, TTL=ttl).ID), numbers, 16)
    for _ in range(kills):
        time.sleep(seconds)
        leader = cluster.leader()
        leader.kill()
        renewed = Client(cluster.up()[0].endpoint)
        score.equal("a renewal waits for the next leader", next(renewed.stream("Lease/LeaseKeepAlive", renewals([1]))).TTL, ttl)
        leader.start()
    # A new leader extends every lease by an election timeout.
    time.sleep(ttl + int(STEADY[1]) / 1000 + 2)
    score.equal("no key is lost", cluster.leader().call("KV/Range", key=b"k", range_end=b"l", count_only=True).count, leases)
    for keeper in keepers:
        keeper.ending.set()
        score.equal("no stream ends while its member lives", keeper.errors, [])
    print("%d renewals" % sum(keeper.count for keeper in keepers))


def renew_quickly(member, count):
    """Renews lease 1, a thousand at a time. Returns the number of responses."""
    connection, request = H2(member.client, timeout=60), message_bytes(message("LeaseKeepAliveRequest")(ID=1))
    connection.send(frame(HEADERS, END_HEADERS, 1, call_head("Lease/LeaseKeepAlive")))
    size, total = 0, 0
    for _ in range(count // 1000):
        connection.send(frame(DATA, 0, 1, request * 1000))
        received = 0
        while not size or received < size * 1000:
            kind, _, _, payload = connection.read()
            if kind == DATA:
                size, received = size or 5 + payload[4], received + len(payload)
        connection.give(1, received)
        total += received
    return total // size


def cost(score, count=500000 if IS_BENCHMARK else 5000):
    """Renewals through a follower cost the leader less than direct ones."""
    cluster = Cluster([OURS] * 3, STEADY)
    leader = cluster.members[0]
    cluster.lead(leader)
    leader.call("Lease/LeaseGrant", ID=1, TTL=600)
    costs = []
    for name, member in (("direct", leader), ("through a follower", cluster.members[1])):
        began, before = time.time(), sum(seconds for _, seconds in thread_times(leader.process.pid))
        score.equal(name + ": every renewal gets a response", renew_quickly(member, count), count)
        costs.append(sum(seconds for _, seconds in thread_times(leader.process.pid)) - before)
        print("%s: %.0f renewals a second, %.2f µs each at the leader" % (name, count / (time.time() - began), costs[-1] / count * 1e6))
    score.budget("through a follower they cost the leader less", costs[1] < costs[0], costs)


def crowd(score, users=300):
    """Many users are added at once, and sign in at once."""
    server = Server(OURS, flags=["--bcrypt-cost", "7", *STEADY])
    clients = {name: Client(server.endpoint) for name in ["root"] + ["u%d" % number for number in range(users)]}
    # A member closes a connection that sends no request for ten seconds. Hundreds of threads that connect at once can take that long.
    for client in clients.values():
        client.call("Maintenance/Status", timeout=60)

    def call(method):
        return set(at_once(lambda name: clients[name].attempt(method, name=name, password=name, timeout=240)[::2], clients, users))
    score.equal("all are added", call("Auth/UserAdd"), {("ok",)})
    clients["root"].call("Auth/UserGrantRole", user="root", role="root")
    clients["root"].call("Auth/AuthEnable")
    score.equal("all sign in", call("Auth/Authenticate"), {("ok",)})


def swallowed_snapshot(score):
    """The bytes of the first snapshot are lost, and its connection stays open."""
    cluster = RelayedCluster([OURS] * 3, flags=STEADY_UNLESS_TIMED + ["--snapshot-count", "20", "--experimental-snapshot-catchup-entries", "5"])
    behind, attempts = cluster.members[2], queue.Queue()
    behind.stop()
    put_many(cluster.leader(), 100)
    assert until(lambda: "compacted raft log" in cluster.leader().tail(200))
    lost = []

    def swallows(piece, connection, is_reply):
        if piece.startswith(b"POST /raft/snapshot"):
            attempts.put(time.time())
            lost.append(connection)
        return connection in lost[:1]
    cluster.relays[2].swallows = swallows
    behind.start()
    first, second = attempts.get(timeout=30), attempts.get(timeout=30)
    score.budget("it is sent again after an election timeout", second - first < 4, second - first)
    score.check("the follower has the keys", cluster.is_equal())


def long_entry(score):
    """Followers hear of a commit before their leader applies the entry, so that all apply a long one at the same time."""
    # With two members, the follower has every entry that is committed.
    cluster = Cluster([OURS] * 2, ["--max-txn-ops", "100000", "--heartbeat-interval", "500", "--election-timeout", "15000"])
    leader = cluster.leader()
    follower = next(member for member in cluster.members if member is not leader)

    def loop_seconds():
        return dict(thread_times(leader.process.pid))["loop"]

    def write(prefix):
        puts = [message("RequestOp")(request_put=message("PutRequest")(key=prefix + b"%d" % n)) for n in range(100000)]
        return concurrent.futures.ThreadPoolExecutor(1).submit(follower.call, "KV/Txn", success=puts, timeout=60)

    # The follower checks the request, so applying it is most of what it costs the leader's loop. A first one measures that cost.
    began = loop_seconds()
    write(b"a").result()
    before = leader.call("KV/Range", key=b"a").header
    halfway = loop_seconds() + (loop_seconds() - began) / 2
    reply = write(b"b")
    while loop_seconds() < halfway and not reply.done():
        time.sleep(0.002)
    leader.process.send_signal(signal.SIGSTOP)
    header = reply.result().header
    score.equal("a follower applies it while the leader still does, in the same term", (header.revision, header.raft_term),
                (before.revision + 1, before.raft_term))
    cluster.kill()


Score("followers").run([floods, elections, crowd, swallowed_snapshot, long_entry, cost],
                       also={"long": lambda score: elections(score, 10000, 5, 58, 10)})
