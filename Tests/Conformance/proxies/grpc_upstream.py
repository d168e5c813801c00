"""The gRPC proxy in front of members that are away, cut off, hanging, or of a later release; and progress from several sources.

usage: grpc_upstream.py [part ...]
"""
import concurrent.futures
import signal
import statistics
import time

import grpc

from support.clusters import STEADY
from support.fronts import Watch, etcd_proxy, fetch, proxy
from support.lib import IS_BENCHMARK, OURS, Client, Score, Server, free_port, until
from support.relays import RelayedCluster, cut_off


def watching(endpoint, *prefixes, **fields):
    watch = Watch(endpoint)
    for prefix in prefixes:
        watch.create(prefix + b"/", range_end=prefix + b"0", **fields)
        assert watch.next().created
    return watch


def progress(score):
    """Progress lies between the events before and behind it, wherever a client's watchers are served."""
    member = Server(OURS)
    front = etcd_proxy(member.endpoint, "--mirror", "in/")
    assert member.watched(1)
    client = Client(member.endpoint)
    future = watching(front.endpoint, b"out", start_revision=1000000)
    watches = {prefixes: watching(front.endpoint, *prefixes) for prefixes in ((b"in",), (b"out",), (b"in", b"out"))}
    written = {}
    for number in range(150):
        prefix = (b"in", b"out", b"out")[number % 3]
        written[client.call("KV/Put", key=prefix + b"/k").header.revision] = prefix
        for watch in watches.values():
            watch.progress()
    for prefixes, watch in watches.items():
        seen, reports, wrong = [], [], 0
        while len(reports) < 150 and (reply := watch.next()):
            seen += [event.kv.mod_revision for event in reply.events]
            if reply.watch_id == -1:
                reports.append(reply.header.revision)
                wrong += sorted(seen) != [revision for revision in written if written[revision] in prefixes and revision <= reports[-1]]
        score.equal("%r: replies, wrong ones, the last" % (prefixes,), (len(reports), wrong, reports[-1:]), (150, 0, [max(written)]))
    score.equal("a watcher of a future revision gets nothing", future.next(0.1), None)


def paces(score):
    """Periodic progress keeps its interval, and one reader at a mirror waits for nobody."""
    member = Server(OURS, flags=["--experimental-watch-progress-notify-interval", "100ms"])
    began = time.time()
    watch = watching(member.endpoint, b"a", progress_notify=True)
    score.check("twenty reports at 100 ms", all(watch.next() for _ in range(20)) and 1.8 < time.time() - began, time.time() - began)
    score.budget("none of them is late", time.time() - began < 3, time.time() - began)
    if not IS_BENCHMARK:
        return
    client = Client(etcd_proxy(member.endpoint, "--mirror", "all").endpoint)
    assert member.watched(2)
    times = []
    for _ in range(200):
        began = time.time()
        client.call("KV/Range", key=b"a")
        times.append(time.time() - began)
    score.budget("one read after the other", statistics.median(times) < 0.01, statistics.median(times))


def outage(score):
    """A watch that begins while no member can judge it."""
    member = Server(OURS)
    front = proxy(OURS, member.endpoint)
    early, late = watching(front.endpoint, b"a"), Watch(front.endpoint)
    member.kill()
    late.create(b"a/", range_end=b"a0")
    score.equal("it is not refused", late.next(3), None)
    member.start()
    score.check("it is created", not late.next().canceled)
    Client(member.endpoint).call("KV/Put", key=b"a/k")
    score.equal("it gets the event", (len(late.events(1)), len(early.events(1))), (1, 1))


def hanging(cluster, member):
    return lambda hangs: member.process.send_signal(signal.SIGSTOP if hangs else signal.SIGCONT)


def left(score, fault):
    """The proxy leaves a member that cannot serve, with its watches, and comes back."""
    cluster = RelayedCluster([OURS] * 3, STEADY)
    front = proxy(OURS, cluster.endpoints)
    switch = fault(cluster, cluster.members[2])
    cluster.lead(cluster.members[0])
    client = Client(front.endpoint)

    def serving():
        replies = [client.attempt("KV/Range", key=b"a", timeout=20) for _ in range(9)]
        return {reply[1].header.member_id if reply[0] == "ok" else reply for reply in replies}
    ids = [member.member_id for member in cluster.members]
    assert until(lambda: serving() == set(ids), 60)
    # Streams with a token are not shared, so each member gets some.
    watches = [Watch(front.endpoint, metadata=[("token", "any")]) for _ in range(9)]
    for watch in watches:
        watch.create(b"b")
        watch.next()
    # A member may have had no leader for a moment above.
    earlier = set(front.tail().splitlines())
    switch(True)
    score.check("the log names it", until(lambda: any("gets no calls" in line and cluster.members[2].endpoint in line
                                                      for line in set(front.tail().splitlines()) - earlier), 60))
    served = serving()
    score.check("only the others serve", served <= set(ids[:2]), served)
    score.check("both of them", until(lambda: serving() == set(ids[:2])))
    client.call("KV/Put", key=b"b")
    score.check("each watch gets the event, or ends", all(watch.next(20) for watch in watches))
    switch(False)
    score.check("it serves again", until(lambda: serving() == set(ids), 90))


def later_calls(score):
    """A call that only the member knows, and /version."""
    port, path = free_port(), "/etcdserverpb.KV/LaterCall"
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(2))
    echo = grpc.unary_stream_rpc_method_handler(lambda request, context: iter([request, request]))
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("etcdserverpb.KV", {"LaterCall": echo})])
    server.add_insecure_port("127.0.0.1:%d" % port)
    server.start()
    client = Client(proxy(OURS, "127.0.0.1:%d" % port).endpoint)
    score.equal("it is passed on", list(client.channel.unary_stream(path)(b"a", timeout=10)), [b"a", b"a"])
    for front in (proxy(OURS, "127.0.0.1:%d" % port, "--namespace", "n/"), etcd_proxy("127.0.0.1:%d" % port, "--namespace=n/", "--namespace-isolation=false")):
        call = Client(front.endpoint).channel.unary_stream(path)(b"a", timeout=30)
        score.equal("not in a namespace of " + front.process.args[1], call.code(), grpc.StatusCode.UNIMPLEMENTED)
    server.stop(0)
    member = Server(OURS)
    front = etcd_proxy(member.endpoint, "--share", "--forward-pages=false", "--enable-console=false")
    score.equal("/version", fetch("http://%s/version" % front.endpoint), (200, member.get("/version")))


Score("grpc_upstream").run({
    "progress": progress, "paces": paces, "outage": outage, "later_calls": later_calls,
    "cut_off": lambda score: left(score, cut_off), "hanging": lambda score: left(score, hanging)})
