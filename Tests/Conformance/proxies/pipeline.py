"""The promises of the proxy manual, for each encoding, each source of answers and each command line.

key_reads.py has the cases that concern only /kv/.

usage: pipeline.py [CASE ...]
"""
import json
import os
import pathlib
import signal
import urllib.request
from unittest import mock

from support.clusters import STEADY, Cluster
from support.callers import GRPC, Front, WebSocket, callers, failure_of, fronts
from support.faults import Faults
from support.lib import GO, OURS, Client, Score, Server, until
from support.proxies import ask
from support.readonly_fronts import enable_users
from support.sizes import MIB, anonymous

DECODING = ("shared", "mirror", "leasing")
LEADER = [("hasleader", "true")]
# While authentication is off, members ignore a token, but a proxy shares nothing with its sender.
TOKEN = [("token", "unused")]
MIRROR_REVISION = "etcd_proxy_mirror_revision"
EVERYTHING = {"key": b"\0", "range_end": b"\0"}
COMMANDS = tuple(Front.SOURCES)


def serves_keys(caller):
    """True for one caller of each proxy that has /kv/."""
    return caller.front.command == "etcd" and isinstance(caller, GRPC)


def readonly_fronts(member):
    return fronts([member], "--readonly") + fronts([member], "--proxy=readonly", commands=["HTTP"])


def start_member(*flags):
    member = Server(OURS, flags=["--unsafe-no-fsync", *flags])
    return member, Client(member.endpoint)


def pairs(reply):
    return [(pair.key, pair.value) for pair in reply.kvs]


def namespace(score):
    member, direct = start_member()
    direct.call("KV/Put", key=b"outside", value=b"secret")
    # Keys whose length needs one byte less without the prefix, values that span slices, and more rows than one slice has.
    listed = sorted([(b"l/%04d" % number, b"v") for number in range(1200)] + [(b"l/".ljust(size, b"x"), bytes(150_000)) for size in (124, 126, 128)])
    for start in range(0, len(listed), 100):
        direct.call("KV/Txn", success=[{"request_put": {"key": b"ns/" + key, "value": text}} for key, text in listed[start:start + 100]])
    whole = {"key": b"l/", "range_end": b"l0"}
    for number, caller in enumerate(callers(fronts([member], "--namespace=ns/", sources=DECODING, commands=("etcd", "gRPC")))):
        key = b"k%d" % number
        watches = [caller.watch(metadata, key=key, prev_kv=True) for metadata in ((), TOKEN)]
        caller.call("KV/Put", key=key, value=b"1")
        score.equal("%s: the previous key" % caller, caller.call("KV/Put", key=key, value=b"2", prev_kv=True).prev_kv.key, key)
        score.equal("%s: the stored key" % caller, pairs(direct.call("KV/Range", key=b"ns/" + key)), [(b"ns/" + key, b"2")])
        score.equal("%s: events" % caller, [next(watch).events[0].kv.key for watch in watches], [key] * 2)
        reads = [pairs(caller.call("KV/Range", key=key, serializable=turn > 1)) for turn in range(6)]
        score.equal("%s: repeated reads" % caller, reads, [[(key, b"2")]] * 6)
        if serves_keys(caller):
            found = json.loads(caller.front.get("/kv/?key=&prefix&limit=2").body)["kvs"]
            score.equal("%s: /kv/" % caller, ([pair["key"] for pair in found], caller.front.get("/kv/?key=outside").status), ([key.decode(), "l/0000"], 404))
        txn = caller.call("KV/Txn", compare=[{"key": key, "target": "VALUE", "value": b"2"}], success=[{"request_range": {"key": key}}])
        score.equal("%s: a transaction" % caller, pairs(txn.responses[0].response_range), [(key, b"2")])
        score.equal("%s: an open range ends with the namespace" % caller, caller.call("KV/Range", key=b"m", range_end=b"\0").count, 0)
        score.check("%s: a long list" % caller, pairs(caller.call("KV/Range", **whole)) == listed)
        if isinstance(caller, GRPC):
            in_txn = caller.call("KV/Txn", success=[{"request_range": whole}]).responses[0].response_range
            score.check("%s: in a transaction" % caller, pairs(in_txn) == listed)
            descending = caller.call("KV/Range", keys_only=True, sort_order="DESCEND", **whole)
            score.check("%s: only its keys" % caller, pairs(descending) == [(name, b"") for name, _ in reversed(listed)])
            score.check("%s: streamed" % caller, [pair for chunk in caller.open("KV/RangeStream", **whole) for pair in pairs(chunk.range_response)] == listed)
        score.equal("%s: a deletion" % caller, [pair.key for pair in caller.call("KV/DeleteRange", key=key, prev_kv=True).prev_kvs], [key])
        caller.close()


def admission(score):
    member, direct = start_member()
    foreign = direct.call("Lease/LeaseGrant", TTL=600).ID
    for caller in callers(readonly_fronts(member)):
        nested = [{"request_txn": {"failure": [{"request_put": {"key": b"k"}}]}}]
        before = caller.front.metric("etcd_proxy_readonly_refused_total")
        refusals = [failure_of(caller.call, "KV/Put", key=b"k"), failure_of(caller.call, "KV/Txn", success=nested),
                    failure_of(caller.call, "Lease/LeaseKeepAlive", ID=foreign)]
        score.equal("%s: readonly refuses writes" % caller, [code for code, _ in refusals], [7] * 3)
        score.equal("%s: and counts them" % caller, caller.front.metric("etcd_proxy_readonly_refused_total") - before, 3)
        score.equal("%s: only etcd proxy serves /kv/" % caller, caller.front.get("/kv/?prefix").status == 200, caller.front.command == "etcd")
        score.equal("%s: a transaction reads" % caller, caller.call("KV/Txn", success=[{"request_range": {"key": b"k"}}]).responses[0].response_range.count, 0)
    for caller in callers(fronts([member], "--namespace=ns/", sources=DECODING)):
        refusals = [failure_of(caller.call, "KV/Compact", revision=1), failure_of(caller.call, "Lease/LeaseRevoke", ID=foreign),
                    failure_of(caller.call, "KV/Put", key=b"k", lease=foreign)]
        score.equal("%s: isolation" % caller, [code for code, _ in refusals], [7, 5, 5])
        own = caller.call("Lease/LeaseGrant", TTL=600).ID
        renewals = [caller.call("Lease/LeaseKeepAlive", metadata, ID=lease) for metadata in ((), TOKEN) for lease in (own, foreign)]
        score.equal("%s: renewals" % caller, [(reply.ID, reply.TTL > 0) for reply in renewals], [(own, True), (foreign, False)] * 2)


def member_list(score):
    member, _ = start_member()

    def urls(caller):
        return [url for each in caller.call("Cluster/MemberList").members for url in each.clientURLs]
    for caller in callers(fronts([member], sources=("plain", "shared"), commands=COMMANDS)):
        is_own = caller.front.command == "gRPC" and isinstance(caller, GRPC)
        score.equal("%s: the default" % caller, urls(caller), ["127.0.0.1:23790" if is_own else member.url])
    hiding = readonly_fronts(member)
    for caller in callers(hiding + fronts([member], "--namespace=ns/", sources=["shared"])):
        score.equal("%s: only the proxy is listed" % caller, urls(caller), ["http://" + caller.front.endpoint])
    for front in hiding:
        listed = [each["clientURLs"] for each in json.loads(ask(front.port, "GET", "/v2/%6dembers").body)["members"]]
        url = "http://" + front.endpoint
        score.equal("%s: the v2 API" % front.name, (listed, ask(front.port, "GET", "/v2/machines").body.decode()), ([[url]], url))
    for front in fronts([member], "--advertise-self", "--advertise-client-urls=http://etcd.test:1", sources=("plain", "shared")):
        score.equal("%s: the advertised URL" % front.name, urls(front.callers[1]), ["http://etcd.test:1"])


def records(score):
    member, _ = start_member()
    counter = 'etcd_grpc_proxy_calls_total{grpc_service="etcdserverpb.Lease",grpc_method="LeaseGrant"}'
    for front in fronts([member], sources=("plain", "shared"), commands=("etcd", "HTTP")) + fronts([member], "--namespace=ns/", sources=DECODING):
        for caller in front.callers:
            caller.call("Lease/LeaseGrant", TTL=60)
            # The handshake of a WebSocket is answered before a member is chosen.
            if not isinstance(caller, WebSocket):
                score.check("%s: X-Etcd-Member" % caller, caller.headers.get("x-etcd-member") in (member.name, member.endpoint), caller.headers)
        log = pathlib.Path(front.access_log)
        score.check("%s: the access log" % front.name, until(lambda log=log: log.read_text().count("upstream_addr=" + member.endpoint) == 3), log.read_text())
        if front.command == "etcd":
            score.check("%s: /kv/ in the access log" % front.name, front.get("/kv/logged") and until(lambda log=log: "/kv/logged" in log.read_text()))
        if front.source != "plain":
            score.equal("%s: the call counter" % front.name, front.metric(counter), 3)


def sharing(score):
    member, direct = start_member()
    hits = {"shared": "etcd_grpc_proxy_cache_hits_total", "mirror": "etcd_proxy_mirror_reads_total", "leasing": "etcd_grpc_proxy_leasing_hits_total"}
    for front in fronts([member], "--namespace=ns/", sources=DECODING, commands=("etcd", "gRPC")):
        key = front.name.encode()
        for caller in front.callers:
            def read(caller=caller, key=key):
                return [pair.value for pair in caller.call("KV/Range", key=key, serializable=caller.front.source == "shared").kvs]

            def is_local(read=read, front=front):
                before = front.metric(hits[front.source])
                read()
                return front.metric(hits[front.source]) > before
            score.check("%s: the proxy answers reads" % caller, until(is_local))
            seen = [caller.call("KV/Put", key=key, value=b"%d" % turn) and read() for turn in range(10)]
            score.equal("%s: a write is visible immediately" % caller, seen, [[b"%d" % turn] for turn in range(10)])
        if front.command == "etcd" and front.source != "shared":
            def is_local_key(front=front):
                before = front.metric(hits[front.source])
                return front.get("/kv/?key=" + front.name.replace(" ", "+")).body == b"9" and front.metric(hits[front.source]) > before
            score.check("%s: the proxy answers /kv/" % front.name, until(is_local_key))
        if front.source == "leasing":
            score.equal("%s: the leasing key is that of Go's proxy" % front.name, direct.call("KV/Range", key=b"ns/lz/" + key).count, 1)
        before = front.metric("etcd_grpc_proxy_member_watches")
        lease = front.callers[0].call("Lease/LeaseGrant", TTL=600).ID
        watches = [caller.watch(key=b"watched") for caller in front.callers]
        score.equal("%s: three encodings share a watch" % front.name, front.metric("etcd_grpc_proxy_member_watches") - before, 1)
        direct.call("KV/Put", key=b"ns/watched")
        score.equal("%s: and its event" % front.name, [next(watch).events[0].kv.key for watch in watches], [b"watched"] * 3)
        # Only the WebSocket stays open, and so leads the renewals.
        renewals = [next(caller.open("Lease/LeaseKeepAlive", ID=lease)).TTL > 0 for caller in reversed(front.callers)]
        score.equal("%s: and a renewal" % front.name, (renewals, front.metric("etcd_grpc_proxy_keepalives_coalescing_total")), ([True] * 3, 2))


def writes_beside_the_cache(score):
    """Without a feature that needs their messages, calls in JSON pass as bytes."""
    member, _ = start_member()
    for caller in callers(fronts([member], sources=["shared"], commands=COMMANDS)):
        front = caller.front

        def read(front=front):
            return [pair.value for pair in front.callers[0].call("KV/Range", key=b"k", serializable=True).kvs]
        caller.call("KV/Put", key=b"k")
        assert until(lambda read=read, front=front: read() and front.metric("etcd_grpc_proxy_cache_hits_total"))
        seen = [caller.call("KV/Put", key=b"k", value=b"%d" % turn) and read() for turn in range(10)]
        score.equal("%s: a write is visible immediately" % caller, seen, [[b"%d" % turn] for turn in range(10)])
        lease = caller.call("Lease/LeaseGrant", TTL=600).ID
        next(front.callers[2].open("Lease/LeaseKeepAlive", ID=lease))
        caller.call("Lease/LeaseRevoke", ID=lease)
        score.equal("%s: so is a revocation" % caller, front.callers[0].call("Lease/LeaseKeepAlive", ID=lease).TTL, 0)


def reply_limit(score):
    member, direct = start_member()
    front = Front([member], "gRPC", "shared", ["--max-recv-bytes=5000"]).wait_ready()
    watches = [(caller, caller.watch(key=b"long"), caller.watch(key=b"short")) for caller in front.callers]
    direct.call("KV/Put", key=b"long", value=bytes(6000))
    direct.call("KV/Put", key=b"short")
    for caller, long, short in watches:
        score.equal("%s: long replies are refused" % caller, [failure_of(next, long)[0], failure_of(caller.call, "KV/Range", key=b"long")[0]], [8, 8])
        score.equal("%s: other watches go on" % caller, next(short).events[0].kv.key, b"short")
    for caller in front.callers:
        direct.call("KV/Put", key=b"replaced", value=bytes(6000))
        code, text = failure_of(caller.call, "KV/Put", key=b"replaced", value=b"new", prev_kv=True)[:2]
        score.check("%s: a write with a long reply says that it was applied" % caller, code == 2 and "the request was applied" in text, (code, text))
        score.equal("%s: and it was" % caller, direct.call("KV/Range", key=b"replaced").kvs[0].value, b"new")


def ordering(score):
    cluster = Cluster([OURS] * 3, STEADY + ["--unsafe-no-fsync"])
    read = {"key": b"k", "serializable": True}
    # A mirror of this namespace learns late of the writes beside it.
    started = fronts(cluster.members, "--serializable-ordering", sources=DECODING, mirror_flags=["--namespace=ns/"])
    started += fronts(cluster.members, "--experimental-serializable-ordering", commands=["gRPC"])
    direct = Client(cluster.members[0].endpoint)
    for caller in callers(started):
        revisions = []
        for _ in range(4):
            direct.call("KV/Put", key=b"elsewhere")
            replies = [caller.call("KV/DeleteRange", key=b"missing"), caller.call("KV/Range", **read), caller.call("KV/Txn", success=[{"request_range": read}])]
            revisions += [reply.header.revision for reply in replies]
        score.equal("%s: revisions never decrease" % caller, revisions, sorted(revisions))


def limits(score):
    member, _ = start_member("--max-request-bytes=5000000", "--max-txn-ops=400")
    unlimited = fronts([member], sources=DECODING) + fronts([member], "--readonly", sources=["plain"])
    limited = fronts([member], "--max-request-bytes=3000000", sources=DECODING) + fronts([member], "--max-send-bytes=3000000", commands=["gRPC"])
    for caller in callers(unlimited + limited):
        def compare(size, caller=caller):
            return failure_of(caller.call, "KV/Txn", compare=[{"key": b"k", "target": "VALUE", "value": bytes(size)}])[0]
        codes = [failure_of(caller.call, "KV/Txn", success=[{"request_range": {"key": b"k"}}] * count)[0] for count in (300, 401)]
        score.equal("%s: the members' --max-txn-ops decides" % caller, codes, [0, 3])
        score.equal("%s: and their --max-request-bytes" % caller, compare(2_200_000), 0)
        if caller.front in limited:
            score.equal("%s: unless the proxy has a limit" % caller, compare(3_100_000), 8)


def write_30_mb(direct):
    """Returns the revisions."""
    return [direct.call("KV/Put", key=b"ns/k", value=bytes(100_000)).header.revision for _ in range(300)]


def next_revisions(watch, count):
    revisions = []
    while len(revisions) < count:
        revisions += [event.kv.mod_revision for event in next(watch).events]
    return revisions


def backpressure(score):
    """Only anonymous memory counts, because the kernel can reclaim the mapped pages of a mirror's file."""
    member, direct = start_member()
    mirror = Front([member], "etcd", "mirror")
    started = [Front([member], "HTTP", "plain"), Front([member], "etcd", "shared", ["--namespace=ns/"]), mirror]
    watches = [(caller, caller.watch(metadata, **EVERYTHING)) for caller in callers(front.wait_ready() for front in started) for metadata in ((), TOKEN)]
    before = [anonymous(front.server) for front in started]
    # The worst case for a mirror is to get all changes at once.
    mirror.server.process.send_signal(signal.SIGSTOP)
    written = write_30_mb(direct)
    mirror.server.process.send_signal(signal.SIGCONT)
    assert until(lambda: mirror.metric(MIRROR_REVISION) == written[-1], 120)
    for front, size in zip(started, before):
        front.callers[0].call("KV/Range", key=b"k")
        growth = (anonymous(front.server) - size) / MIB
        score.memory("%s: six paused watches of 30 MB each" % front.name, growth < 30, growth)
    for caller, watch in watches:
        score.check("%s: no event is lost" % caller, next_revisions(watch, len(written)) == written)


def stalled_mirror_disk(score):
    member, direct = start_member()
    faults = Faults()
    with mock.patch.dict(os.environ, faults.env):
        front = Front([member], "etcd", "mirror").wait_ready()
    caller = front.callers[0]
    watch = caller.watch(key=b"quiet")
    faults.set("hang", 1)
    write_30_mb(direct)
    revision = direct.call("KV/Put", key=b"quiet").header.revision
    score.equal("a watch does not wait for the disk", next_revisions(watch, 1), [revision])
    score.equal("nor does a read", caller.call("KV/Range", key=b"quiet").count, 1)
    score.check("less than half of the changes wait in memory", front.metric(MIRROR_REVISION) < revision / 2, front.metric(MIRROR_REVISION))
    faults.end("hang")
    score.check("the mirror catches up", until(lambda: front.metric(MIRROR_REVISION) == revision, 120))
    score.check("and takes the watch back", member.watched(1, 60))
    direct.call("KV/Put", key=b"quiet")
    score.equal("which repeats no event", next_revisions(watch, 1), [revision + 1])


def unbuffered_streams(score):
    """Without `X-Accel-Buffering: no`, nginx holds back events until its buffer is full."""
    watch = b'{"create_request":{"key":"aw=="}}'
    streams = [("/v3/watch", watch, {}), ("/v3/watch", watch, {"Grpc-Metadata-Token": "unused"}), ("/v3/lease/keepalive", b'{"ID":1}', {}),
               ("/v2/keys/k?wait=true", None, {}), ("/v2/keys/k?wait=true&stream=true", None, {})]
    for kind, binary in (("Swift", OURS), ("Go", GO)):
        member = Server(binary, flags=["--enable-v2"])
        routes = [(front.name, front.endpoint) for front in fronts([member], sources=("plain", "shared", "mirror"), commands=("etcd", "HTTP"))]
        for name, endpoint in routes + [("directly", member.endpoint)] * (binary == OURS):
            for path, body, fields in streams:
                with urllib.request.urlopen(urllib.request.Request("http://" + endpoint + path, body, fields), timeout=60) as response:
                    score.equal("%s member, %s: %s %s" % (kind, name, path, fields), response.headers.get_all("X-Accel-Buffering"), ["no"])


def progress(score):
    member, direct = start_member("--experimental-watch-progress-notify-interval=300ms")
    started = fronts([member], commands=COMMANDS) + fronts([member], "--namespace=ns/", sources=["mirror"])
    watches = [(caller, caller.watch(key=b"quiet", progress_notify=True)) for caller in callers(started)]
    revision = direct.call("KV/Put", key=b"busy").header.revision
    for caller, watch in watches:
        score.check("%s: progress at the members' interval" % caller, until(lambda watch=watch: next(watch).header.revision == revision))


def outage(score, stop):
    member, direct = start_member()
    started = fronts([member], sources=DECODING, mirror_flags=["--stale=always"], commands=COMMANDS)
    bound = [(caller, caller.watch(LEADER, key=b"k"), caller.watch(LEADER + TOKEN, key=b"k")) for caller in callers(started)]
    patient = [(caller, caller.watch(key=b"k")) for caller in callers(started)]
    member.process.send_signal(stop)
    for caller, shared, forwarded in bound:
        score.equal("%s: a watch that requires a leader ends" % caller, failure_of(next, shared), (14, "etcdserver: no leader"))
        score.equal("%s: also with a token" % caller, failure_of(next, forwarded)[0], 14)
        score.equal("%s: and a new one is refused" % caller, failure_of(caller.watch, LEADER, key=b"k"), (14, "etcdserver: no leader"))
        if caller.front.source == "mirror":
            age = caller.call("KV/Range", key=b"k").header.stale_seconds
            score.check("%s: a stale read states its age" % caller, age and (isinstance(caller, WebSocket) or "etcd-stale-seconds" in caller.headers))
            if serves_keys(caller):
                reply = caller.front.get("/kv/?prefix")
                score.check("%s: also below /kv/" % caller, reply.status == 200 and reply.get("etcd-stale-seconds"), reply.shown())
    if stop == signal.SIGKILL:
        for caller in started[0].callers[1:]:
            score.equal("%s: a new watch over HTTP does not hang" % caller, failure_of(caller.watch, key=b"k")[0], 14)
        member.kill()
        member.start()
    member.process.send_signal(signal.SIGCONT)
    direct.call("KV/Put", key=b"k", wait=True)
    for caller, watch in patient:
        score.equal("%s: another watch outlasts the outage" % caller, next(watch).events[0].kv.key, b"k")
        score.check("%s: a leader may be required again" % caller, until(lambda caller=caller: failure_of(caller.watch, LEADER, key=b"k")[0] == 0))


def killed_member(score):
    outage(score, signal.SIGKILL)


def silent_member(score):
    outage(score, signal.SIGSTOP)


def replaced_cluster(score):
    member, direct = start_member()
    direct.call("KV/Put", key=b"k", value=b"old")
    watches = [(caller, caller.watch(key=b"k")) for caller in callers(fronts([member], sources=DECODING, commands=COMMANDS))]
    for caller, _ in watches * 2:
        caller.call("KV/Range", key=b"k", serializable=caller.front.source == "shared")
    member.kill()
    member.data += "-new"
    member.start()
    for caller, watch in watches:
        score.equal("%s: the watch ends as compacted" % caller, next(watch).compact_revision, 1)
        assert until(lambda caller=caller: failure_of(caller.call, "Maintenance/Status")[0] == 0)
        score.equal("%s: nothing of the old cluster is served" % caller, pairs(caller.call("KV/Range", key=b"k", serializable=True)), [])


def permissions(score):
    member, direct = start_member("--bcrypt-cost=4")
    everyone = callers(fronts([member], mirror_flags=["--mirror-user=root:secret"], commands=COMMANDS))
    watches = [(caller, caller.watch(key=b"k")) for caller in everyone]
    for caller in everyone * 2:
        caller.call("KV/Range", key=b"k", serializable=caller.front.source == "shared")
    direct.call("Auth/UserAdd", name="nobody", password="secret")
    enable_users(direct)
    root, nobody = ([("token", direct.call("Auth/Authenticate", name=name, password="secret").token)] for name in ("root", "nobody"))
    for caller, watch in watches:
        def codes(caller=caller):
            return [failure_of(caller.call, "KV/Range", metadata, key=b"k", serializable=True)[0] for metadata in (root, root, root, nobody, ())]
        score.check("%s: an anonymous watch ends" % caller, next(watch).canceled)
        score.check("%s: each caller has its own permissions" % caller, until(lambda codes=codes: codes() == [0, 0, 0, 7, 3]), codes())
        if serves_keys(caller):
            statuses = [caller.front.get("/kv/?key=k", **{"authorization": token for _, token in metadata}).status for metadata in (root, nobody, ())]
            score.equal("%s: also below /kv/" % caller, statuses, [404, 403, 401])


def shutdown(score):
    member, _ = start_member()
    for front in fronts([member], commands=COMMANDS):
        watches = [(caller, caller.watch(metadata, key=b"k")) for caller in front.callers for metadata in ((), TOKEN)]
        front.server.process.terminate()
        for caller, watch in watches:
            code, text = failure_of(next, watch)
            # Bytes that pass as they come may be in the middle of a message, so only the connection can end.
            score.check("%s: the watch ends" % caller, code == 14 and ("stop" in text or front.source == "plain"), (code, text))


Score("pipeline").run([namespace, admission, member_list, records, sharing, ordering, limits, backpressure, progress, killed_member, silent_member,
                       replaced_cluster, permissions, shutdown, writes_beside_the_cache, reply_limit, unbuffered_streams, stalled_mirror_disk])
