"""The clients of each kind of proxy keep working when one of three members fails. Tests/Benchmarks/interruptions.py measures their waits.

usage: fast_failover.py [case ...]
"""
import base64
import contextlib
import http.client
import json
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from support.failover_clients import LEASE_SECONDS, LeaseHolder, Requester, Watcher, await_progress, errors, prefixed, stop
from support.failovers import EVENTS, SIGNALS, Deployment
from support.lib import OURS, Score, until
from support.proxies import ask

score = Score("fast_failover")
TIMEOUT_SECONDS = 20


class Traffic:
    """A new proxy, which has seen no failure yet, and its clients. Each key is written once, so its version shows a repeated write."""

    def __init__(self, cluster, kind):
        self.cluster, self.proxy = cluster, cluster.start_proxy(kind)
        self.client, self.prefix = self.proxy.client(), b"%d/" % self.proxy.port
        self.encodings = ("gRPC", "JSON") if kind == "grpc" else ("gRPC", "JSON", "v2")
        self.readers, self.writers, self.streams = [], {}, []
        self.v2_directory = f"/v2/keys/{self.proxy.port}"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.proxy.kill()
        stop(self.workers)
        self.client.close()

    @property
    def workers(self):
        return [*self.readers, *self.writers, *self.streams]

    def send(self, encoding, method, number):
        key = self.prefix + b"%d" % number
        if encoding == "gRPC":
            self.client.call("KV/" + method, key=key, metadata=self.cluster.metadata, timeout=TIMEOUT_SECONDS)
        elif encoding == "JSON":
            self.proxy.fetch("POST", "/v3/kv/" + method.lower(), json.dumps({"key": base64.b64encode(key).decode()}))
        elif method == "Range":
            self.proxy.fetch("GET", "/v2/keys/")
        else:
            # The v2 API has no versions, but each execution of a POST creates a key.
            self.proxy.fetch("POST", f"{self.v2_directory}?value={number}")

    def requester(self, encoding, method):
        return Requester(lambda number: self.send(encoding, method, number), 0.03)

    def read(self, encodings):
        self.readers += [self.requester(encoding, "Range") for encoding in encodings]

    def write(self, encodings):
        # With users, the v2 API rejects anonymous writes.
        self.writers |= {self.requester(encoding, "Put"): encoding for encoding in encodings if encoding != "v2" or not self.cluster.has_users}

    def follow(self, stream, method):
        """Starts a stream, and returns it with the member that serves it."""
        before = {member: member.calls(method) for member in self.cluster.members}
        self.streams.append(stream())
        return self.streams[-1], max(before, key=lambda member: member.calls(method) - before[member])

    def watch(self):
        return self.follow(lambda: Watcher(self.client, self.prefix, self.cluster.metadata), "Watch")

    def hold_lease(self):
        return self.follow(lambda: LeaseHolder(self.client, self.cluster.metadata), "LeaseKeepAlive")

    def warm_up(self):
        """Gives the proxy response times to compare with, and a budget for hedging."""
        goals = {requester: len(requester.requests) + 40 for requester in (*self.readers, *self.writers)}
        assert until(lambda: all(len(requester.requests) >= goal for requester, goal in goals.items())) and await_progress(goals), errors(goals)

    def verify_writes(self, name, watcher=None):
        """Call this after a frozen member has resumed, because it may then execute the requests that it had received."""
        stop([*self.readers, *self.writers])
        self.cluster.authenticate()
        for member in self.cluster.members:
            member.call("KV/Put", key=b"barrier")
        leader = self.cluster.leader()
        stored = leader.read_range(**prefixed(self.prefix)).kvs
        executions = {int(pair.key.removeprefix(self.prefix)): pair.version for pair in stored}
        if "v2" in self.writers.values():
            for node in json.loads(leader.get(self.v2_directory + "?quorum=true"))["node"]["nodes"]:
                executions[int(node["value"])] = executions.get(int(node["value"]), 0) + 1
        acknowledged = {request.number for writer in self.writers for request in writer.requests if not request.error}
        score.equal(f"{name}: no write is executed twice", [number for number, count in executions.items() if count > 1], [])
        score.equal(f"{name}: no write is lost", acknowledged - set(executions), set())
        if watcher:
            is_complete = until(lambda: len(watcher.events) >= len(stored))
            score.check(f"{name}: the watch has each event once", is_complete and watcher.agrees_with(stored), watcher.breaks[:3])


@contextlib.contextmanager
def failing(member, how):
    member.fail(how)
    yield
    member.recover(how)


def follower(cluster):
    leader = cluster.leader()
    return next(member for member in cluster.members if member is not leader)


def events(cluster, kind):
    for event in EVENTS:
        name, (role, how) = f"{kind}, {event}", event.split("-")
        with Traffic(cluster, kind) as traffic:
            watcher, _ = traffic.watch()
            holder, victim = traffic.hold_lease()
            cluster.assign(victim, role)
            traffic.read(traffic.encodings)
            traffic.write(traffic.encodings)
            traffic.warm_up()
            with failing(victim, how):
                # The failure has to outlast the lease.
                time.sleep(LEASE_SECONDS)
                score.check(f"{name}: every client continues", await_progress(traffic.workers))
                score.check(f"{name}: the lease survives", not holder.has_expired, f"no renewal for {holder.longest_gap:.1f} s")
                stop([*traffic.readers, *traffic.writers])
            score.equal(f"{name}: no read fails", errors(traffic.readers), {})
            traffic.verify_writes(name, watcher)


def hedges_read(traffic):
    """On a busy machine, the proxy may be avoiding the follower already, or have no budget left. Each freeze is a new opportunity."""
    for _ in range(3):
        victim = follower(traffic.cluster)
        traffic.warm_up()
        before = traffic.proxy.hedged()
        with failing(victim, "frozen"):
            if until(lambda: traffic.proxy.hedged() > before, 2):
                return await_progress(traffic.readers)
    return False


def hedging(cluster, kind):
    with Traffic(cluster, kind) as traffic:
        victim = follower(cluster)
        traffic.write(traffic.encodings * 2)
        traffic.warm_up()
        before = traffic.proxy.hedged()
        with failing(victim, "frozen"):
            traffic.warm_up()
        score.equal(f"{kind}: no write is hedged", traffic.proxy.hedged(), before)
        traffic.verify_writes(f"{kind}, writes only")
    for encoding in traffic.encodings:
        with Traffic(cluster, kind) as traffic:
            traffic.read([encoding] * 6)
            score.check(f"{kind}: a late {encoding} read is hedged", hedges_read(traffic))
            stop(traffic.readers)
            score.equal(f"{kind}: no {encoding} read fails", errors(traffic.readers), {})


def short_pause(cluster, kind):
    with Traffic(cluster, kind) as traffic:
        watcher, victim = traffic.watch()
        cluster.assign(victim, "follower")
        traffic.read(traffic.encodings)
        traffic.write(traffic.encodings * 2)
        traffic.warm_up()
        with failing(victim, "frozen"):
            time.sleep(0.4)
        traffic.warm_up()
        traffic.verify_writes(f"{kind}, short pause", watcher)
        score.equal(f"{kind}: a short pause fails no request", errors([*traffic.readers, *traffic.writers]), {})
        score.equal(f"{kind}: a short pause breaks no watch", watcher.breaks, [])


def start_proxy_for(cluster, kind, member):
    """Without a weight, a few slow probes on a busy machine can make the member seem distant, and then it gets no requests."""
    return cluster.start_proxy(kind, ["--endpoint-weights", member.advertised_url.split("://")[1] + "=1000"])


def open_v2_watch(proxy, path, member):
    """The response, up to its headers, of a watch that this member serves."""
    others = []
    for _ in range(30):
        before, connection = member.metric("etcd_debugging_store_watch_requests_total"), proxy.connection()
        connection.request("GET", path)
        response = connection.getresponse()
        assert response.status == 200, response.read()
        if member.metric("etcd_debugging_store_watch_requests_total") > before:
            return response
        # These stay open, because the proxy prefers the member with the fewest requests.
        others.append(response)
    raise AssertionError(f"no watch reaches {member.name}")


def v2_outcome(response, is_stream):
    """Go's v2 client watches again after a complete but empty response, and gives up after a broken one."""
    body = b""
    try:
        # Unlike `readline`, `read1` reports a missing last chunk.
        while not (is_stream and body.strip() and body.endswith(b"\n")) and (piece := response.read1()):
            body += piece
        return json.loads(body)["node"]["value"] if body else "empty"
    except (OSError, http.client.HTTPException, ValueError, KeyError) as error:
        return f"{error!r} after {body!r}"


@contextlib.contextmanager
def upgrading(proxy):
    proxy.process.send_signal(signal.SIGUSR2)
    assert until(lambda: "upgrade complete" in proxy.tail(100)), proxy.tail()
    yield


def v2_watches(cluster, kind):
    for how in ("undisturbed", *SIGNALS, "upgraded"):
        victim, leader, path = follower(cluster), cluster.leader(), "/v2/keys/" + how
        proxy = start_proxy_for(cluster, kind, victim)
        index = json.loads(ask(leader.client, "PUT", path + "?value=old").body)["node"]["modifiedIndex"]
        cluster.catch_up()
        queries = {"long poll": "", "long poll with waitIndex": f"&waitIndex={index + 1}", "stream": "&stream=true"}
        with ThreadPoolExecutor() as pool:
            outcomes = {form: pool.submit(v2_outcome, open_v2_watch(proxy, f"{path}?wait=true{query}", victim), form == "stream")
                        for form, query in queries.items()}
            with failing(victim, how) if how in SIGNALS else upgrading(proxy) if how == "upgraded" else contextlib.nullcontext():
                if how == "stopped":
                    victim.process.wait(40)
                assert ask(leader.client, "PUT", path + "?value=new").status == 200
                for form, outcome in outcomes.items():
                    allowed = ("new",) if how == "undisturbed" else ("new", "empty")
                    score.check(f"{kind}, {how}: a v2 {form} continues or ends cleanly", outcome.result() in allowed, outcome.result())
        proxy.kill()


def upgrades(cluster, kind):
    """A probe that is under way changes the order in which a proxy is taken apart, so this takes many rounds."""
    for _ in range(60):
        member = follower(cluster)
        proxy = start_proxy_for(cluster, kind, member)
        with ThreadPoolExecutor() as pool:
            outcomes = [pool.submit(v2_outcome, open_v2_watch(proxy, "/v2/keys/x?wait=true", member), False) for _ in range(3)]
            with upgrading(proxy):
                score.equal(f"{kind}: an upgrade ends the polls cleanly", [outcome.result() for outcome in outcomes], ["empty"] * 3)
        proxy.kill()


def case(check, kind, is_secure=False):
    return f"{check.__name__}_{kind}{'_secure' * is_secure}", lambda: check(Deployment(OURS, tls=is_secure, users=is_secure), kind)


score.run(dict([*(case(check, kind) for check in (events, hedging, short_pause) for kind in ("grpc", "http", "share")),
                case(events, "grpc", is_secure=True), case(hedging, "http", is_secure=True), case(v2_watches, "plain"), case(v2_watches, "share"),
                case(upgrades, "share")]))
