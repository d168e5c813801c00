"""A proxy has one verdict, serving or outage, and its health checks, saved answers and open requests follow it in every mode.

usage: outage_verdict.py [part ...]
"""
import threading
from concurrent.futures import ThreadPoolExecutor

import grpc

from support.clusters import Cluster
from support.damage import frozen
from support.fronts import Watch, etcd_proxy, fetch, proxy
from support.lib import OURS, Client, Score, Server, until, value

score = Score("outage_verdict")
STALE = ["--mirror", "all", "--stale", "always"]
UNAVAILABLE = 14
# Far above the verdict's three seconds, and far below the keepalives that would end the requests without it.
PATIENCE = 20


def page(front, path):
    return fetch("http://%s%s" % (front.endpoint, path), PATIENCE)


def is_ready(front):
    """A mirror must also have its copy."""
    following = value(page(front, "/metrics")[1], "etcd_proxy_mirror_following")
    return page(front, "/readyz")[0] == 200 and ("--mirror" not in front.process.args or following == 1)


def fronts(endpoints):
    started = {"plain": etcd_proxy(endpoints, "--threads", "2"), "sharing": etcd_proxy(endpoints, "--share"), "mirror": etcd_proxy(endpoints, *STALE)}
    for front in started.values():
        assert until(lambda front=front: is_ready(front)), front.tail()
    return started


def read(front, **fields):
    """"current", "stale", or the error."""
    result = Client(front.endpoint).attempt("KV/Range", key=b"/k", timeout=PATIENCE, **fields)
    return result if result[0] == "error" else "stale" if result[1].header.stale_seconds else "current"


def write(front, key=b"/other", timeout=PATIENCE):
    """None, or the code, the text, and whether the write is marked as unsent."""
    try:
        Client(front.endpoint).call("KV/Put", key=key, timeout=timeout)
    except grpc.RpcError as error:
        return error.code().value[0], error.details(), ("x-etcd-unsent", "true") in error.trailing_metadata()
    return None


def refuses_writes(front):
    """Before the verdict, a write waits at the member for longer than this."""
    return write(front, timeout=1) == (UNAVAILABLE, "etcdserver: no leader", True)


def silent_member():
    member = Server(OURS)
    Client(member.endpoint).call("KV/Put", key=b"/k")
    started = fronts(member.endpoint)
    watch = Watch(started["sharing"].endpoint)
    watch.create(b"/k")
    assert watch.next().created
    with frozen(member), ThreadPoolExecutor(20) as pool:
        pages = {(name, path): pool.submit(page, front, path) for name, front in started.items() for path in ("/health", "/readyz", "/version", "/kv/k")}
        reads = {name: pool.submit(read, front) for name, front in started.items()}
        writes = {name: pool.submit(write, front) for name, front in started.items()}
        for (name, path), reply in pages.items():
            score.equal("%s: %s" % (name, path), reply.result()[0] // 100, 2 if name == "mirror" else 5)
        for name in started:
            outcome = reads[name].result()
            score.check("%s: an open read ends" % name, outcome == "stale" if name == "mirror" else outcome[1] == UNAVAILABLE, outcome)
        code, _, is_unsent = writes["sharing"].result()
        score.equal("an open write ends with an unknown outcome", (code, is_unsent), (UNAVAILABLE, False))
        score.equal("a later write is not sent", write(started["sharing"], b"/later")[::2], (UNAVAILABLE, True))
    direct = Client(member.endpoint)
    direct.call("KV/Put", key=b"/k", value=b"new")
    score.equal("the watch has stayed open", [event[3] for event in watch.events(1)], [b"new"])
    for name, front in started.items():
        score.check("%s: the outage ends" % name, until(lambda front=front: read(front) == "current"), front.tail())
    score.equal("the later write was not applied", direct.call("KV/Range", key=b"/later").count, 0)


def killed_member():
    """Refused connections fail a request at once, long before the verdict."""
    member = Server(OURS, flags=["--enable-v2"])
    front = etcd_proxy(member.endpoint, *STALE)
    assert until(lambda: is_ready(front)), front.tail()
    assert until(lambda: page(front, "/v2/keys/")[0] == 200 and value(page(front, "/metrics")[1], "etcd_proxy_mirror_reads_total")), front.tail()
    member.kill()
    with ThreadPoolExecutor(8) as pool:
        pages = {path: pool.submit(page, front, path) for path in ("/health", "/version", "/v2/keys/?quorum=true")}
        status = pool.submit(Client(front.endpoint).attempt, "Maintenance/Status")
        score.equal("the first read waits for the verdict", read(front), "stale")
        score.equal("so does a status", status.result()[0], "ok")
        for path, reply in pages.items():
            score.equal("so does " + path, reply.result()[0], 200)


def slow_election():
    """The election outlasts the verdict, because the quorum returns only after it."""
    cluster = Cluster([OURS] * 2)
    left, lost = cluster.members
    started = fronts(left.endpoint)
    lost.kill()
    score.equal("the mirror serves", read(started["mirror"]), "stale")
    for name, front in started.items():
        score.check("%s: a write is refused unapplied" % name, until(lambda front=front: refuses_writes(front)), front.tail())
    for name in ("plain", "sharing"):
        score.equal("%s: a serializable read is forwarded" % name, read(started[name], serializable=True), "current")
    score.equal("the member answers a status", Client(started["mirror"].endpoint).call("Maintenance/Status").header.stale_seconds, 0)
    # Its outage has only just begun.
    late = proxy(OURS, left.endpoint)
    assert until(lambda: refuses_writes(late)), late.tail()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(read, late)
        lost.start()
        score.equal("a linearizable read waits for the election", waiting.result(), "current")


def election():
    cluster = Cluster([OURS] * 3, ["--heartbeat-interval", "50", "--election-timeout", "500"])
    front = etcd_proxy(cluster.endpoints, *STALE)
    assert until(lambda: is_ready(front)), front.tail()
    is_over, leader = threading.Event(), cluster.leader()

    def reads():
        return {read(front) for _ in iter(is_over.is_set, True)}

    with ThreadPoolExecutor() as pool:
        outcomes = [pool.submit(reads) for _ in range(2)]
        with frozen(leader):
            other = next(member for member in cluster.members if member is not leader)
            is_elected = until(lambda: Client(other.endpoint).attempt("KV/Put", key=b"/k", timeout=1)[0] == "ok")
            is_over.set()
            score.check("a new leader is elected", is_elected)
            score.equal("no read fails or is stale", set().union(*(each.result() for each in outcomes)), {"current"})


def rate_limit():
    member = Server(OURS, flags=["--max-open-requests-per-client", "20"])
    front = etcd_proxy(member.endpoint, *STALE)
    assert until(lambda: is_ready(front)), front.tail()
    # Each watch with a token has its own stream to the member.
    watches = [Watch(front.endpoint, metadata=[("token", "any")]) for _ in range(25)]
    for watch in watches:
        watch.create(b"/k")
    assert until(lambda: value(page(front, "/metrics")[1], "etcd_proxy_mirror_following") == 0), front.tail()
    outcome = read(front)
    score.check("the mirror forwards a read", "too many requests" in outcome[2], outcome)
    score.equal("the proxy stays ready", page(front, "/readyz")[0], 200)


score.run([silent_member, killed_member, slow_election, election, rate_limit])
