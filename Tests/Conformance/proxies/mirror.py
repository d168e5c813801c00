"""A proxy that mirrors the cluster's keys: `etcd proxy --mirror`.

`acceptance.py --mirror` compares its replies with those of a member. Here: what happens when members go away, when rights change, and when
only some prefixes are mirrored.

usage: mirror.py [part ...]
"""
import http.client
from support.clusters import *
from support.damage import frozen
from support.fronts import *

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
score = Score("mirror")


def mirror(endpoints, *flags, prefixes="all", data=None, port=None):
    return etcd_proxy(endpoints, "--mirror", prefixes, "--data-dir", data or scratch("proxy"), *flags, port=port)


def figure(front, name):
    return value(fetch("http://%s/metrics" % front.endpoint)[1], name)


def is_following(front):
    return figure(front, "etcd_proxy_mirror_following") == 1


def keys(client, serializable=False, **fields):
    return client.call("KV/Range", key=b"\0", range_end=b"\0", serializable=serializable, **fields)


def wait_confirmed(front):
    """Waits until the mirror has answered a linearizable read itself, so it has every earlier write."""
    client, before = Client(front.endpoint), figure(front, "etcd_proxy_mirror_reads_total")
    assert until(lambda: keys(client) and figure(front, "etcd_proxy_mirror_reads_total") > before, 60), front.tail()
    client.close()


def reads():
    """Reads cost the members next to nothing, and one watch is enough for all clients."""
    member = Server(OURS)
    front = mirror(member.endpoint)
    client = Client(front.endpoint)
    for n in range(100):
        client.call("KV/Put", key=b"k%02d" % n, value=b"v")
    score.check("reads: it follows", until(lambda: is_following(front)), front.tail())
    ranges = lambda: member.metric("etcd_mvcc_range_total") or member.metric("etcd_debugging_mvcc_range_total")
    before = ranges()
    code, out, err = run(["h2load", "-n", "4000", "-m", "200", *grpc_options(message("RangeRequest")(key=b"k00")),
                          "http://%s/etcdserverpb.KV/Range" % front.endpoint], timeout=90)
    assert "4000 succeeded" in out and client.call("KV/Range", key=b"k00").count == 1, out
    spent = ranges() - before
    # Reads that have waited for a second are passed on, 200 at a time.
    score.check("reads: a member sees only some of many at once", spent < 2000, spent)
    score.check("reads: and few of them", spent < 400, spent)
    streams = [client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"k", range_end=b"l"))]))
               for _ in range(20)]
    for stream in streams:
        next(stream)
    client.call("KV/Put", key=b"k00", value=b"new")
    score.equal("reads: every watcher gets the event", [next(s).events[0].kv.value for s in streams], [b"new"] * 20)
    score.check("reads: the member has one watcher", member.watched(1), member.metric("etcd_debugging_mvcc_watcher_total"))
    for stream in streams:
        stream.cancel()
    front.kill()
    member.kill()


def odd_numbers():
    """Revisions and limits that are unusual but valid get a member's answer, before and after a compaction."""
    member = Server(OURS)
    direct = Client(member.endpoint)
    for n in range(3):
        direct.call("KV/Put", key=b"k%d" % n, value=b"v")
    front = mirror(member.endpoint)
    client = Client(front.endpoint)
    assert until(lambda: is_following(front)), front.tail()
    numbers = (-2 ** 63, -2, -1, 0, 1, 3, 2 ** 63 - 1)
    fields = ("revision", "limit", "min_mod_revision", "max_create_revision")
    ranges = [dict(key=b"k", range_end=b"l", **{field: number}) for field in fields for number in numbers]
    for phase in ("before", "after"):
        for read in ranges:
            txn = dict(success=[dict(request_range=read)])
            for method, request in (("KV/Range", read), ("KV/Txn", txn), ("KV/Txn", dict(success=[dict(request_txn=txn)]))):
                answers = [each.attempt(method, **request) for each in (client, direct)]
                score.equal("odd_numbers: %s a compaction, %s" % (phase, request), *(plain(a[1]) if a[0] == "ok" else a for a in answers))
        direct.attempt("KV/Compact", revision=3)
    front.kill()
    member.kill()


def outage():
    """Members end: reads and open watches go on as configured, the proxy restarts into its last state, and catches up afterwards."""
    member = Server(OURS)
    data, port = scratch("proxy"), free_port()
    front = mirror(member.endpoint, "--stale", "always", data=data, port=port)
    strict = mirror(member.endpoint, "--max-staleness", "10m")
    client = Client(front.endpoint)
    for n in range(10):
        client.call("KV/Put", key=b"k%d" % n, value=b"v")
    score.equal("outage: all keys are there", keys(client).count, 10)
    score.check("outage: the strict one follows too", until(lambda: is_following(strict)), strict.tail())
    for each in (front, strict):
        wait_confirmed(each)
    stream = client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"k", range_end=b"l"))]))
    next(stream)
    member.kill()
    reply = keys(client, timeout=10)
    score.check("outage: a linearizable read is answered, and says that it may be old", reply.count == 10 and reply.header.stale_seconds > 0, reply.header)
    reply = keys(client, serializable=True)
    score.check("outage: a serializable one too", reply.count == 10 and reply.header.stale_seconds > 0, reply.header)
    code, body = fetch("http://%s/health" % front.endpoint)
    score.check("outage: the proxy stays healthy, and says how old it is", code == 200 and "mirror_age_seconds" in body, (code, body))
    refusing = Client(strict.endpoint)
    score.equal("outage: without --stale a serializable read is answered for a while", refusing.attempt("KV/Range", key=b"k1", serializable=True, timeout=30)[0], "ok")
    score.equal("outage: a linearizable one fails", refusing.attempt("KV/Range", key=b"k1", timeout=6)[0], "error")
    score.equal("outage: writes fail", client.attempt("KV/Put", key=b"x", timeout=3)[0], "error")
    front.process.terminate()
    front.process.wait(60)
    front = mirror(member.endpoint, "--stale", "always", data=data, port=port)
    client = Client(front.endpoint)
    reply = keys(client, timeout=10)
    score.check("outage: a proxy that restarts has the last state", reply.count == 10 and reply.header.stale_seconds > 0, reply.header)
    member.start()
    began = time.time()
    score.check("outage: it follows again", until(lambda: is_following(front), 60), front.tail())
    score.budget("outage: within seconds", time.time() - began < 5, time.time() - began)
    client.call("KV/Put", key=b"after", value=b"v", timeout=10, wait=True)
    reply = keys(client)
    score.check("outage: then replies are new", reply.count == 11 and reply.header.stale_seconds == 0, (reply.count, reply.header))
    for each in (front, strict, member):
        each.kill()


def prefixes():
    """Some prefixes, with Go's members: what is not mirrored goes to a member."""
    for binary in (OURS, GO):
        member = Server(binary)
        front = mirror(member.endpoint, prefixes="a/,b/")
        client, direct = Client(front.endpoint), Client(member.endpoint)
        for n in range(300):
            direct.call("KV/Put", key=b"%s/%03d" % (b"abc"[n % 3:n % 3 + 1], n), value=b"v%d" % n)
        name = "prefixes at %s: " % label(binary)
        # Two prefixes of a transaction are shown together or not at all.
        for key, end in ((b"a/", b"a0"), (b"b/", b"b0"), (b"c/", b"c0"), (b"\0", b"\0"), (b"a/003", b""), (b"a/", b"c0")):
            score.equal(name + "%s to %s" % (key, end), plain(client.call("KV/Range", key=key, range_end=end)),
                        plain(direct.call("KV/Range", key=key, range_end=end)))
        wrong = 0
        for n in range(200):
            direct.call("KV/Put", key=b"a/x", value=b"%d" % n)
            wrong += client.call("KV/Range", key=b"a/x").kvs[0].value != b"%d" % n
        score.equal(name + "each read sees the write before it", wrong, 0)
        front.kill()
        member.kill()


def check_refused_after_a_second(name, is_refused):
    """No read that is sent more than a second from now may succeed. A late refusal is no fault."""
    end = time.time() + 1
    while time.time() < end and not is_refused():
        time.sleep(0.01)
    score.check(name, is_refused())


def rights():
    """Nobody reads through the mirror what a member would refuse, and a right that is taken away ends within a second."""
    member = Server(OURS, flags=["--bcrypt-cost", "4"])
    root = Client(member.endpoint)
    root.call("KV/Put", key=b"a/1", value=b"v")
    root.call("KV/Put", key=b"b/1", value=b"v")
    for name in ("root", "ann"):
        root.call("Auth/UserAdd", name=name, password="pw")
    root.call("Auth/UserGrantRole", user="root", role="root")
    root.call("Auth/RoleAdd", name="r")
    root.call("Auth/RoleGrantPermission", name="r", perm=message("Permission")(permType=2, key=b"a/", range_end=b"a0"))
    root.call("Auth/UserGrantRole", user="ann", role="r")
    front = mirror(member.endpoint, "--mirror-user", "root:pw")
    client = Client(front.endpoint)
    score.equal("rights: while authentication is off everybody reads", keys(client).count, 2)
    stream = client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"a/", range_end=b"a0"))]))
    next(stream)
    root.call("Auth/AuthEnable")
    time.sleep(1)
    score.equal("rights: then nobody without a name", client.attempt("KV/Range", key=b"a/1", serializable=True)[:2], ("error", 3))
    token = lambda user: (("token", client.call("Auth/Authenticate", name=user, password="pw").token),)
    ann, top = token("ann"), token("root")
    for serializable in (False, True):
        score.equal("rights: her own keys", client.attempt("KV/Range", key=b"a/1", serializable=serializable, metadata=ann)[0], "ok")
        score.equal("rights: not the others", client.attempt("KV/Range", key=b"b/1", serializable=serializable, metadata=ann)[:2], ("error", 7))
        score.equal("rights: not all", client.attempt("KV/Range", key=b"\0", range_end=b"\0", serializable=serializable, metadata=ann)[:2], ("error", 7))
    score.equal("rights: root reads all", client.call("KV/Range", key=b"\0", range_end=b"\0", metadata=top).count, 2)
    answered = figure(front, "etcd_proxy_mirror_reads_total")
    score.check("rights: the mirror answers her", until(
        lambda: [client.call("KV/Range", key=b"a/1", metadata=ann) for _ in range(10)] and figure(front, "etcd_proxy_mirror_reads_total") - answered > 40, 60))
    root.call("Auth/UserRevokeRole", name="ann", role="r", metadata=top)
    check_refused_after_a_second("rights: taken away within a second",
                                 lambda: client.attempt("KV/Range", key=b"a/1", serializable=True, metadata=ann)[0] != "ok")
    front.kill()
    member.kill()


def encodings():
    """gRPC and JSON from the mirror."""
    member = Server(OURS, flags=["--enable-v2"])
    front = mirror(member.endpoint, "--stale", "10m")
    client = Client(front.endpoint)
    client.call("KV/Put", key=b"k", value=b"v")
    wait_confirmed(front)
    answered = figure(front, "etcd_proxy_mirror_reads_total")
    score.equal("encodings: gRPC", client.call("KV/Range", key=b"k").kvs[0].value, b"v")
    post = lambda path, body: json.loads(run(["curl", "-s", "--max-time", "30", "http://%s%s" % (front.endpoint, path), "-d", json.dumps(body)])[1] or "{}")
    score.equal("encodings: JSON", post("/v3/kv/range", {"key": "aw=="})["kvs"][0]["value"], "dg==")
    score.check("encodings: a put in JSON", "header" in post("/v3/kv/put", {"key": "ag==", "value": "dg=="}))
    code, body = fetch("http://%s/v2/keys/x" % front.endpoint)
    score.equal("encodings: v2", code, 404)
    score.check("encodings: the mirror answers JSON too",
                until(lambda: post("/v3/kv/range", {"key": "aw=="}) and figure(front, "etcd_proxy_mirror_reads_total") >= answered + 2))
    wait_confirmed(front)
    member.kill()
    reply = post("/v3/kv/range", {"key": "aw=="})
    score.check("encodings: JSON during an outage says how old it may be", int(reply.get("header", {}).get("stale_seconds", 0)) > 0, reply)
    front.kill()


FORM = {"content-type": "application/x-www-form-urlencoded"}


def keys_v2(endpoint, path, method="GET", form=""):
    """The open reply to a request for `/v2/keys`."""
    connection = http.client.HTTPConnection(endpoint, timeout=30)
    connection.request(method, "/v2/keys" + path, form or None, FORM if form else {})
    reply = connection.getresponse()
    reply.connection = connection
    return reply


def whole(reply):
    """What must be the same from a proxy and a member. The index of Raft changes with each quorum read."""
    names = ("x-etcd-index", "x-etcd-cluster-id", "x-raft-term", "content-type", "content-length")
    return reply.status, [reply.headers[name] for name in names], reply.read()


V2_WRITES = [
    ("PUT", "/a/b", "value=1"), ("PUT", "/a/c", "value=%3C%26%3E&ttl=5000"), ("PUT", "/dir", "dir=true&ttl=5000"), ("POST", "/queue", "value=x"),
    ("PUT", "/a/b", "value=2&prevValue=1"), ("PUT", "/a/b", "value=3&prevExist=true"), ("PUT", "/a/b", "value=4&prevValue=1"), ("PUT", "/dir/x/y", "value="),
    ("PUT", "/dir", "dir=true&ttl=6000&prevExist=true"), ("DELETE", "/a/b", ""), ("PUT", "/short", "value=1&ttl=1"), ("DELETE", "/dir?recursive=true", ""),
]
V2_READS = ["/", "/?recursive=true", "/a", "/a/b", "/a/c/d", "/a/c", "/dir", "/missing", "/_hidden", "/a?recursive=maybe"]


def v2():
    """Replies of the v2 API: the same from the mirror as from a member, for reads, errors, watches and their past."""
    for binary in (OURS, GO):
        name = "v2 at %s: " % label(binary)
        member = Server(binary, flags=["--enable-v2"])
        keys_v2(member.endpoint, "/first", "PUT", "value=1").read()
        front = mirror(member.endpoint, "--stale", "10m")
        answered = lambda: figure(front, "etcd_proxy_mirror_reads_total")
        score.check(name + "the mirror answers", until(lambda: keys_v2(front.endpoint, "/first?quorum=true").read() and answered() > 0), front.tail())
        start = int(keys_v2(member.endpoint, "/").headers["x-etcd-index"])
        stream = keys_v2(front.endpoint, "/?wait=true&recursive=true&stream=true")
        direct = keys_v2(member.endpoint, "/?wait=true&recursive=true&stream=true")
        own, differing = 0, []

        def compare(when):
            for path in V2_READS:
                # Go's members list in any order without `sorted`.
                path += ("&" if "?" in path else "?") + "quorum=true&sorted=true"
                # Keys expire and TTLs count down, so the member is asked before and after. Its reply is the reference only if it held meanwhile.
                for _ in range(20):
                    earlier, ours, later = (whole(keys_v2(at.endpoint, path)) for at in (member, front, member))
                    if earlier == later or ours in (earlier, later):
                        break
                    print("REPEATED: GET %s, because the member's own reply changed meanwhile" % path)
                if ours not in (earlier, later):
                    differing.append((when, path, ours, later))

        for method, path, form in V2_WRITES:
            # After a late event the mirror passes reads on until it has read the tree again.
            mark = answered()
            assert until(lambda: keys_v2(front.endpoint, "/first?quorum=true").read() and answered() > mark, 60), front.tail()
            keys_v2(front.endpoint, path, method, form).read()
            mark = answered()
            compare((method, path, form))
            own += answered() - mark
        score.equal(name + "replies", differing[:2], [])
        score.check(name + "many are the mirror's", own > len(V2_READS), own)
        score.check(name + "most are the mirror's", own > len(V2_WRITES) * len(V2_READS) / 2, own)
        # All writes but the refused one have an event, and one key expires.
        count = len(V2_WRITES)
        score.equal(name + "events", [stream.readline() for _ in range(count)], [direct.readline() for _ in range(count)])
        for path in ("/a/b?wait=true&waitIndex=%d" % (start + 1), "/?wait=true&recursive=true&waitIndex=%d" % (start + 3), "/a?wait=true&waitIndex=1&recursive=true"):
            ours, theirs = keys_v2(front.endpoint, path), keys_v2(member.endpoint, path)
            score.equal(name + path, (ours.status, ours.readline()), (theirs.status, theirs.readline()))
        # Neither has an event.
        keys_v2(member.endpoint, "/a/_hidden/x", "PUT", "value=1").read()
        keys_v2(member.endpoint, "/a/c", "PUT", "refresh=true&prevExist=true&ttl=9000").read()
        compare("changes without events")
        score.equal(name + "changes without events", differing[:2], [])
        mark = answered()
        score.check(name + "the mirror answers again", until(lambda: keys_v2(front.endpoint, "/a?quorum=true").read() and answered() > mark, 60), front.tail())
        plain_read = keys_v2(front.endpoint, "/first")
        score.check(name + "a reply of now", plain_read.status == 200 and not plain_read.headers["etcd-stale-seconds"])
        member.kill()
        old = [keys_v2(front.endpoint, "/first" + query) for query in ("", "?quorum=true")]
        time.sleep(1)
        old += [keys_v2(front.endpoint, "/first" + query) for query in ("", "?quorum=true")]
        score.check(name + "the member is gone", all(reply.status == 200 for reply in old) and all(reply.headers["etcd-stale-seconds"] for reply in old[1:]),
                    [(reply.status, reply.headers.items()) for reply in old])
        front.kill()


def v2_rights():
    """After the v2 API's authentication is enabled, nobody reads through the mirror what a member refuses."""
    for binary in (OURS, GO):
        name = "v2 rights at %s: " % label(binary)
        member = Server(binary, flags=["--enable-v2"])
        keys_v2(member.endpoint, "/secret", "PUT", "value=1").read()
        front = mirror(member.endpoint, "--stale", "10m")
        score.check(name + "the mirror answers", until(lambda: keys_v2(front.endpoint, "/secret").read() and figure(front, "etcd_proxy_mirror_reads_total") > 0), front.tail())
        change = lambda path, body="": run(["curl", "-s", "--max-time", "30", "-u", "root:pw", "-X", "PUT", member.url + "/v2/auth" + path, "-d", body,
                                            "-H", "content-type: application/json"])[1]
        change("/users/root", json.dumps({"user": "root", "password": "pw"}))
        change("/enable")
        change("/roles/guest", json.dumps({"role": "guest", "revoke": {"kv": {"read": ["/*"], "write": ["/*"]}}}))
        score.equal(name + "a member refuses", keys_v2(member.endpoint, "/secret").status, 401)
        score.equal(name + "a quorum read", keys_v2(front.endpoint, "/secret?quorum=true").status, 401)
        check_refused_after_a_second(name + "any read within a second", lambda: keys_v2(front.endpoint, "/secret").status == 401)
        allowed = run(["curl", "-s", "--max-time", "30", "-u", "root:pw", "http://%s/v2/keys/secret" % front.endpoint])[1]
        score.check(name + "those with the right read on", '"value":"1"' in str(allowed), allowed)
        front.kill()
        member.kill()


def v2_chain():
    """A mirror behind a mirror with `--stale` does not present its stale v2 replies as current."""
    def start(upstream):
        port = free_port()
        return FrontProcess([OURS, "proxy", "--endpoints", upstream.endpoint, "--listen-addr", f"127.0.0.1:{port}", "--mirror", "all",
                             "--data-dir", scratch("proxy"), "--advertise-self", "--stale", "10m"], port)

    member = Server(OURS, flags=["--enable-v2"])
    keys_v2(member.endpoint, "/first", "PUT", "value=1").read()
    upstream = start(member)
    front = start(upstream)
    for each in (upstream, front):
        assert until(lambda each=each: keys_v2(each.endpoint, "/first").read() and figure(each, "etcd_proxy_mirror_reads_total") > 0, 60), each.tail()
    member.kill()
    assert until(lambda: keys_v2(upstream.endpoint, "/first?quorum=true").headers["etcd-stale-seconds"], 60), upstream.tail()
    reply = keys_v2(front.endpoint, "/first?quorum=true")
    score.check("v2 chain: a quorum read is marked as stale", reply.status == 200 and reply.headers["etcd-stale-seconds"], reply.headers.items())
    front.kill()
    upstream.kill()


def silent_outage():
    """The member stops answering but keeps its connections. The very first requests after that are served too."""
    member = Server(OURS)
    front = mirror(member.endpoint, "--stale", "always")
    client = Client(front.endpoint)
    client.call("KV/Put", key=b"k")
    requests = {"read": lambda: keys(client, timeout=30).count == 1, "health check": lambda: fetch("http://%s/health" % front.endpoint)[0] == 200}
    # After a pause, a read first waits for a check of the client's rights.
    for name, pause in (("read", 0), ("read", 2), ("health check", 0)):
        assert until(lambda: is_following(front), 60), front.tail()
        wait_confirmed(front)
        time.sleep(pause)
        with frozen(member):
            score.check("the first %s, after a pause of %d s" % (name, pause), requests[name](), front.tail())


def returning():
    """Watches that went to a member during an outage return to the mirror, and miss no event."""
    member = Server(OURS)
    front = mirror(member.endpoint)
    until(lambda: is_following(front))
    watch = Watch(front.endpoint, metadata=(("hasleader", "true"),))
    watch.requests.put(message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"k")))
    watch.replies.get(timeout=30)
    killed_at = time.monotonic()
    member.kill()
    score.check("returning: the mirror notices the outage", until(lambda: not is_following(front)))
    time.sleep(0.2)  # its next tick moves the watch
    member.start()
    client, revisions = Client(member.endpoint), []
    for _ in range(20):
        revisions.append(client.call("KV/Put", key=b"k").header.revision)
        time.sleep(0.1)
    seen = []
    while len(seen) < len(revisions):
        reply = watch.replies.get(timeout=30)
        if isinstance(reply, Exception):
            # On a slow machine the restart takes so long that the proxy ends the stream, as documented.
            assert reply.details() == "etcdserver: no leader" and time.monotonic() - killed_at > 4, reply
            watch = Watch(front.endpoint)
            watch.create(b"k", start_revision=revisions[len(seen)])
        else:
            seen += [event.kv.mod_revision for event in reply.events]
    score.equal("returning: every event comes once", seen, revisions)
    score.check("returning: the member has one watcher again", member.watched(1), member.metric("etcd_debugging_mvcc_watcher_total"))


PARTS = [reads, odd_numbers, outage, silent_outage, returning, prefixes, rights, encodings, v2, v2_rights, v2_chain]
score.run(PARTS)
