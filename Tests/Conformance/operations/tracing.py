"""Distributed tracing in members and proxies.

usage: tracing.py [CASE ...]
"""
import base64
import re
import signal
import time

import grpc

from support.callers import GRPC, JSON, Front, callers, failure_of, fronts
from support.clusters import STEADY, Cluster
from support.collectors import Collector, Context
from support.faults import Faults
from support.lib import OURS, Client, Score, Server, grpc_options, message, run, scratch, until
from support.proxies import ask
from support.readonly_fronts import enable_users
from support.sizes import MIB, anonymous

ALWAYS = "--distributed-tracing-sampling-rate=1000000"
ANSWERER, CODE = "etcd.proxy.answered_by", "rpc.response.status_code"
EXPORTED, QUEUED = "etcd_tracing_exported_spans_total", "etcd_tracing_queued_bytes"
FAILED, OVERFLOWED = ('etcd_tracing_dropped_spans_total{reason="%s"}' % reason for reason in ("export_failed", "queue_full"))
WARNING = "cannot export spans"
RANGE = {"range_begin": "a", "range_end": "b", "rev": 1, "limit": 3, "count_only": False}
# Method, request, and the span of Go etcd 3.7 with its attributes.
OPERATIONS = [
    ("Lease/LeaseGrant", {"ID": 7, "TTL": 600}, "lease_grant", {"id": 7, "ttl": 600}),
    ("KV/Put", {"key": b"\xff" + b"k" * 999}, "put", {"key": "\ufffd" + "k" * 255}),
    ("KV/Range", {"key": b"a", "range_end": b"b", "revision": 1, "limit": 3, "keys_only": True}, "range", RANGE | {"keys_only": True}),
    ("KV/RangeStream", {"key": b"a", "range_end": b"b", "revision": 1, "limit": 3}, "range_streaming", RANGE),
    ("KV/Txn", {"compare": [{"key": b"c"}], "success": [{"request_put": {"key": b"s", "lease": 7}}]}, "txn",
     {"compare_first_key": "c", "success_first_key": "s", "success_first_type": "put", "success_first_lease": 7, "compare_len": 1, "success_len": 1,
      "failure_len": 0, "read_only": False}),
    ("KV/DeleteRange", {"key": b"a", "range_end": b"b"}, "delete_range", {"range_begin": "a", "range_end": "b"}),
    ("KV/Compact", {"revision": 2, "physical": True}, "compact", {"is_physical": True, "rev": 2}),
    ("Lease/LeaseKeepAlive", {"ID": -7}, "lease_renew", {"id": -7}),
    ("Lease/LeaseRevoke", {"ID": 7}, "lease_revoke", {"id": 7}),
    ("Watch/Watch", {"create_request": {"key": b"w", "start_revision": 3, "prev_kv": True}}, "watch",
     {"key": "w", "range_end": "", "start_rev": 3, "progress_notify": False, "prev_kv": True, "fragment": False}),
]


def start_member(collector, *flags):
    return Server(OURS, flags=["--unsafe-no-fsync", *collector.flags("member"), *flags])


def traced(caller, method, metadata=(), **fields):
    """Makes a call, which may fail, in a new trace."""
    context = Context()
    if method == "Watch/Watch":
        next(caller.open(method, context.metadata + list(metadata), **fields))
        caller.close()
    else:
        failure_of(caller.call, method, context.metadata + list(metadata), **fields)
    return context


def member_spans(score):
    collector = Collector(is_real=True)
    member = start_member(collector, "--experimental-distributed-tracing-instance-id=m1")
    caller = GRPC(member)
    contexts = [traced(caller, method, **fields) for method, fields, _, _ in OPERATIONS]
    refused = traced(caller, "KV/Range", key=b"a", revision=99)
    for context, (method, _, name, expected) in zip(contexts, OPERATIONS):
        server = collector.child(context, "etcdserverpb." + method)
        score.equal("%s: the server span" % method, (server.raw.kind, server.attributes), (2, {
            "rpc.system.name": "grpc", "rpc.method": server.name, CODE: "CANCELLED" if name == "watch" else "OK", "server.address": "127.0.0.1",
            "server.port": member.client}))
        score.equal("%s: its operation" % method, collector.child(server, name).attributes, expected)
    put = collector.child(collector.child(contexts[1]))
    score.equal("resource and scope", (put.resource, put.scope), ({"service.name": "member", "service.instance.id": "m1"}, "go.etcd.io/etcd"))
    score.equal("a write's events", [event.name for event in put.raw.events], ["Send raft proposal", "Receive raft result"])
    score.check("times are Unix times", abs(put.start / 1e9 - time.time()) < 600, put)
    span = collector.child(refused)
    score.equal("a client's mistake does not fail the span", (span.attributes[CODE], span.raw.status.code), ("OUT_OF_RANGE", 0))
    score.check("exported spans are counted", until(lambda: member.metric(EXPORTED) == len(collector.spans)))


def sampling(score):
    """Spans are counted after the exit, so this also shows that the last ones are flushed."""
    for rate, fewest, most in ((0, 0, 0), (500_000, 20, 80), (1_000_000, 100, 100)):
        collector = Collector()
        member = start_member(collector, "--distributed-tracing-sampling-rate=%d" % rate)
        caller = GRPC(member)
        for number in range(100):
            caller.call("KV/Put", [("traceparent", "00-invalid")] * (number % 2), key=b"root")
        caller.call("KV/Put", Context("00").metadata, key=b"declined")
        last = traced(caller, "KV/Put", key=b"wanted")
        member.stop()
        collector.child(last)
        keys = [span.attributes["key"] for span in collector.spans if span.name == "put"]
        score.check("rate %d: calls without a valid context" % rate, fewest <= keys.count("root") <= most, keys.count("root"))
        score.equal("rate %d: the caller decides" % rate, [key for key in keys if key != "root"], ["wanted"])


def steps(collector, context):
    put = collector.child(collector.child(context), "put")
    return [put] + [collector.child(put, name) for name in ("queue", "fsync", "replication", "apply")]


def write_steps(score):
    collector, faults = Collector(), Faults()
    cluster = Cluster([OURS] * 2, flags=[*STEADY, *collector.flags("member")])
    leader = cluster.leader()
    for member in cluster.members:
        put, queue, fsync, replication, apply = found = steps(collector, traced(GRPC(member), "KV/Put", key=b"k"))
        times = [put.start, queue.start, queue.end, replication.start, fsync.start, fsync.end, replication.end, apply.start, apply.end, put.end]
        role = "leader" if member is leader else "follower"
        score.check("%s: the steps are in order" % role, times == sorted(times), found)
        score.equal("%s: its role" % role, replication.attributes["is_leader"], member is leader)
    next(member for member in cluster.members if member is not leader).kill()
    context = Context()
    Client(leader.endpoint).attempt("KV/Put", key=b"k", metadata=context.metadata, timeout=2)
    put = collector.child(collector.child(context), "put")
    score.check("without a quorum, the waiting step fails", until(lambda: [span for span in collector.spans if span.parent == put.id and span.raw.status.code]))
    cluster.kill()
    slow = Server(OURS, flags=collector.flags("member"), env=faults.env)
    faults.set("sync", 200)
    fsync = steps(collector, traced(GRPC(slow), "KV/Put", key=b"k"))[2]
    score.check("a slow disk shows in the fsync span", (fsync.end - fsync.start) / 1e9 >= fsync.attributes["fsync_seconds"] >= 0.2, fsync)


def proxy_spans(score):
    collector = Collector(is_real=True)
    member = start_member(collector)
    started = fronts([member], *collector.flags("proxy"))
    made = [(caller, traced(caller, "KV/Put", [("tracestate", "a=b")], key=b"k"), traced(caller, "Watch/Watch", create_request={"key": b"k"}),
             traced(caller, "Lease/LeaseKeepAlive", ID=1), traced(caller, "Lease/LeaseRevoke", ID=1)) for caller in callers(started)]
    for caller, *contexts in made:
        put, watch, renewal, failed = map(collector.child, contexts)
        source, below = caller.front.source, collector.child(put)
        score.equal("%s: the trace continues" % caller, (put.service, below.service, below.raw.trace_state), ("proxy", "member", "a=b"))
        expected = ["leasing" if source == "leasing" else "member"] + (["member"] * 2 if source == "plain" else ["shared_watch", "shared_renewal"])
        score.equal("%s: who answered" % caller, [span.attributes[ANSWERER] for span in (put, watch, renewal)], expected)
        found = failed.attributes
        score.check("%s: which member" % caller,
                    found["etcd.proxy.member"] in ("default", member.endpoint) and found["etcd.proxy.endpoint"] == member.endpoint, found)
        if isinstance(caller, GRPC) or source in ("mirror", "leasing"):
            score.equal("%s: its error" % caller, found[CODE], "NOT_FOUND")
        else:
            score.equal("%s: an unread reply" % caller, (found.get(CODE), found["http.response.status_code"]), (None, 404 if type(caller) is JSON else 101))
    for front in started:
        expected = {"plain": "member", "shared": "cache"}.get(front.source, front.source)

        def answerer(front=front):
            contexts = [traced(front.callers[0], "KV/Range", key=front.name.encode(), serializable=front.source == "shared") for _ in range(6)]
            return collector.child(contexts[-1]).attributes[ANSWERER]

        score.check("%s: a read is answered by %s" % (front.name, expected), until(lambda expected=expected: answerer() == expected))


def refusals(score):
    collector = Collector()
    member, flags = start_member(collector), collector.flags("proxy")
    readonly = Front([member], "etcd", "plain", ["--readonly", *flags]).wait_ready()
    isolated = Front([member], "etcd", "shared", ["--namespace=n/", *flags]).wait_ready()
    made = [traced(caller, "KV/Compact", revision=1) for caller in callers([readonly, isolated])]
    made += [traced(caller, "KV/Txn", success=[{"request_put": {"key": b"k"}}]) for caller in readonly.callers]
    limited = Front([member], "etcd", "shared", ["--max-open-requests-per-client=1", *flags]).wait_ready().callers[0]
    limited.watch(key=b"k")
    made.append(traced(limited, "KV/Put", key=b"k"))
    score.equal("readonly mode, isolation and limits", [collector.child(context).attributes[ANSWERER] for context in made], ["refusal"] * 10)
    member.kill()
    span = collector.child(traced(readonly.callers[0], "KV/Range", key=b"k"))
    score.equal("no member", (span.attributes[ANSWERER], span.attributes[CODE], span.raw.status.code), ("none", "UNAVAILABLE", 2))


def proxy_threads(score):
    collector = Collector()
    member = start_member(collector)
    front = Front([member], "HTTP", "plain", [ALWAYS, *collector.flags("proxy"), "--threads=3"]).wait_ready()

    def roots():
        return [span for span in collector.spans if span.service == "proxy" and not span.parent]

    # Each JSON call has a new connection, and so the next thread. The gRPC calls repeat their headers.
    for caller in front.callers[:2] * 6:
        caller.call("KV/Put", key=b"k")
    score.check("the spans of all threads are counted once", until(lambda: front.metric(EXPORTED) == 12), front.metric(EXPORTED))
    score.equal("each call begins its own trace", len({collector.child(span).trace for span in roots()}), 12)
    front.callers[1].call("KV/Put", key=b"k")
    front.server.stop()
    score.check("the last span is flushed", until(lambda: len(roots()) == 13))


def proxy_without_tracing(score):
    collector = Collector()
    started = fronts([start_member(collector)], commands=tuple(Front.SOURCES))
    made = [(caller, traced(caller, "KV/Put", [("tracestate", "a=b")], key=b"k")) for caller in callers(started)]
    for front in started:
        made.append((front.name + ", ordinary HTTP headers", Context()))
        ask(front.port, "POST", "/v3/kv/put", b'{"key":"aw=="}', [*made[-1][1].metadata, ("tracestate", "a=b")])
    for caller, context in made:
        span = collector.child(context)
        score.equal("%s: the context passes" % caller, (span.service, span.raw.trace_state), ("member", "a=b"))


def secrets(score):
    collector = Collector()
    member = start_member(collector, ALWAYS, "--bcrypt-cost=4")
    started = fronts([member], ALWAYS, *collector.flags("proxy"), sources=("plain", "mirror"))
    client, hidden = Client(started[0].endpoint), b"private-data"
    enable_users(client)
    token = client.call("Auth/Authenticate", name="root", password="secret").token
    metadata, made = [("token", token), ("baggage", "a=private-data")], []
    for caller in callers(started):
        made += [traced(caller, "KV/Put", metadata, key=b"visible-key", value=hidden, prev_kv=True), traced(caller, "KV/Range", metadata, key=b"visible-key"),
                 traced(caller, "KV/Txn", metadata, compare=[{"key": b"k", "target": "VALUE", "value": hidden}],
                        success=[{"request_put": {"key": b"k", "value": hidden}}]),
                 traced(caller, "Watch/Watch", metadata, create_request={"key": b"visible-key", "start_revision": 1})]
    for port in [member.client, *(front.port for front in started)]:
        made.append(Context())
        reply = ask(port, "POST", "/v3/watch?a=private-data", b'{"create_request":{"filters":["private-data"]}}',
                    [*made[-1].metadata, ("Authorization", token)])
        score.check("an error quotes the request", hidden in reply.body, reply.body)
    for context in made:
        collector.child(context)
    assert until(lambda: member.metric(QUEUED) == 0)
    score.equal("spans have keys, but no values or credentials",
                collector.leaked("visible-key", "Authenticate", "UserAdd", "private-data", base64.b64encode(hidden).decode(), "secret", "$2a$", "$2b$", token),
                ["visible-key", "Authenticate", "UserAdd"])


def flood(member):
    """Makes about 6 MiB of spans. Invalid bytes triple in size."""
    request = message("RangeRequest")(key=b"\xfe" * 256, range_end=b"\xff" * 256, serializable=True)
    fields = ["-H", "traceparent: " + Context().metadata[0][1], "-H", "tracestate: a=" + "b" * 500]
    out = run(["h2load", "-n", "2000", "-m", "20", *fields, *grpc_options(request), member.url + "/etcdserverpb.KV/Range"])[1]
    assert "2000 succeeded" in out, out


def absent_collector(score):
    collector = Collector(is_running=False)
    member = start_member(collector)
    first = traced(GRPC(member), "KV/Put", key=b"k")
    flood(member)
    before = anonymous(member)
    flood(member)
    flood(member)
    score.check("the queue is bounded", 3 * MIB < member.metric(QUEUED) <= 4 * MIB and member.metric(OVERFLOWED) > 8000, member.metric(QUEUED))
    score.memory("further spans cost no memory", anonymous(member) - before < 2 * MIB, anonymous(member) - before)
    score.check("the warning has the address and the reason", until(lambda: re.search(collector.address + ": .*refused", member.tail())))
    score.equal("nothing counts as exported", member.metric(EXPORTED), 0)
    collector.start()
    score.check("queued spans arrive later", collector.child(first) and until(lambda: member.metric(QUEUED) == 0))
    score.equal("every span is counted", sum(map(member.metric, (EXPORTED, OVERFLOWED, FAILED))), 12_006)
    score.equal("one warning and one recovery", [member.tail(999).count(text) for text in (WARNING, "accepts spans again")], [1, 1])


def slow_collector(score):
    collector = Collector()
    collector.answers.clear()
    member = start_member(collector)
    flood(member)
    caller, began = GRPC(member), time.monotonic()
    for _ in range(50):
        caller.call("KV/Put", Context().metadata, key=b"k")
    score.budget("writes do not wait", time.monotonic() - began < 1, time.monotonic() - began)
    score.check("requests were served while no export was answered", member.metric(EXPORTED) == 0 and member.metric(OVERFLOWED) > 0)
    score.check("the queue is bounded", member.metric(QUEUED) <= 4 * MIB)
    score.check("the export times out", until(lambda: member.metric(FAILED) and WARNING in member.tail()))
    began = time.monotonic()
    score.equal("the member exits", member.stop(), -signal.SIGTERM)
    score.budget("after a short flush", time.monotonic() - began < 3, time.monotonic() - began)
    collector.answers.set()


def failing_collector(score):
    collector = Collector()
    member = start_member(collector)
    for number, (collector.error, collector.rejected) in enumerate([(grpc.StatusCode.INTERNAL, 0), (None, 1), (None, 1 << 62)], 1):
        traced(GRPC(member), "Maintenance/Status")
        score.check("a refused span is counted", until(lambda number=number: member.metric(FAILED) == number))
    collector.rejected = 0
    collector.server.stop(5).wait()
    collector.start()
    collector.child(traced(GRPC(member), "Maintenance/Status"))
    score.check("a restarted collector gets spans", until(lambda: member.metric(EXPORTED) == 1))
    score.equal("one warning", member.tail(999).count(WARNING), 1)


def addresses(score):
    collector = Collector()
    for address in ("localhost:%d" % collector.port, "dns:///" + collector.address, collector.socket):
        member = start_member(collector, "--distributed-tracing-address=" + address)
        score.check("a collector at %s" % address.split(":")[0], collector.child(traced(GRPC(member), "Maintenance/Status")))


def invalid_settings(score):
    collector = Collector()
    member = Server(OURS)
    member.stop()
    proxy = [OURS, "proxy", "--listen-addr", member.endpoint, "--endpoints", collector.address, "--data-dir", scratch("proxy")]
    for command in (member.arguments(), [*member.arguments(), "--check-config"], proxy, [*proxy, "--check-config"]):
        for flag, text in (("address=https://" + collector.address, "expected HOST:PORT"), ("address=", "expected HOST:PORT"),
                           ("sampling-rate=-1", "sampling rate")):
            code, out, err = run([*command, *collector.flags("etcd"), "--distributed-tracing-" + flag])
            score.check("%s is refused" % flag, code == 1 and text in out + err, (command, code, err))


Score("tracing").run([member_spans, sampling, write_steps, proxy_spans, refusals, proxy_threads, proxy_without_tracing, secrets, absent_collector,
                      slow_collector, failing_collector, addresses, invalid_settings])
