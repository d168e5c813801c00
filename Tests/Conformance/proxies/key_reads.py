"""Reads below /kv/, with each source of answers. pipeline.py shows that the pipeline's stages apply to them.

usage: key_reads.py [CASE ...]
"""
import base64
import itertools
import json
import signal
import socket
import urllib.parse

from support import tenancy
from support.callers import PATIENCE, Front, fronts
from support.clusters import STEADY, Cluster
from support.lib import GO, OURS, Client, Score, Server, need, run, until
from support.proxies import ask, read_reply, request_text
from support.readonly_fronts import enable_users

need(GO, "Debian's etcd-server")
WATCHERS = "etcd_debugging_mvcc_watcher_total"


def start(*flags, binary=OURS, member_flags=(), **options):
    member = Server(binary, flags=["--unsafe-no-fsync", "--bcrypt-cost=4", *member_flags])
    return member, Client(member.endpoint), fronts([member], *flags, **options)


def basic(name, password="secret"):
    return "Basic " + base64.b64encode(("%s:%s" % (name, password)).encode()).decode()


def outcome(reply):
    return reply.body if reply.status == 200 else reply.status


class Wait:
    """A request that waits longer than the test does, so that only a change can end it."""

    def __init__(self, front, target, tag=None):
        self.name = front.name
        self.socket = socket.create_connection(("127.0.0.1", front.port), 2 * PATIENCE)
        self.socket.sendall(request_text("GET", target + "&?"["?" not in target] + "wait=1h", fields=[("If-None-Match", tag)] * bool(tag)))

    def result(self):
        with self.socket:
            return outcome(read_reply(self.socket)[0])


def requests_made(front):
    return front.metric('etcd_proxy_requests_total{method="GET"}' if front.source == "plain" else
                        'etcd_grpc_proxy_calls_total{grpc_service="etcdserverpb.Watch",grpc_method="Watch"}')


def waiting(front, target, has_tag=True):
    """Returns once the proxy has read the key and begun to watch it."""
    tag = front.get(target).get("etag")
    wanted = requests_made(front) + (2 if front.source == "plain" else 1)
    wait = Wait(front, target, has_tag and tag)
    assert until(lambda: requests_made(front) >= wanted), front.name
    return wait


def values(score):
    _, direct, started = start()
    odd, page = bytes(range(256)), b"<html><script>alert(1)</script>"
    stored = {b"/page.html": page, b"/empty": b"", b"/a+b/../%41//": b"literal", odd: odd, b"/large": b"x" * 1_400_000}
    for key, content in stored.items():
        direct.call("KV/Put", key=key, value=content)
    bad = ["", "/%zz", "/?key=", "/?key=%", "/k?key=k", "/k?raw", "/k?limit=1", "/?prefix=app", "/?prefix&limit=0", "/?prefix&limit=1001", "/b?prefix&after=/a",
           "/k?wait", "/k?wait=true", "/k?wait=-1s", "/k?wait=2h", "/k?wait=1s&wait=1s", "/k?wait=1s&revision=1", "/k?revision=" + "9" * 20]
    for front in started:
        score.check(front.name + ": any key", {key: outcome(front.get("/kv/?key=" + urllib.parse.quote(key))) for key in stored} == stored)
        score.equal(front.name + ": paths", [outcome(front.get(path)) for path in ("/kv/a+b/../%2541//", "/kv/missing")], [b"literal", 404])
        head = front.get("/kv/page.html", "HEAD")
        fields = {"content-type": "text/plain; charset=utf-8", "content-length": str(len(page)), "x-content-type-options": "nosniff",
                  "cache-control": "private, no-store", "content-security-policy": "default-src 'none'; sandbox"}
        score.equal(front.name + ": headers", {name: ",".join(head.all(name)) for name in fields}, fields)
        tags = [head.get("etag"), '"other", W/' + head.get("etag"), "*", '"other"', '".-1"']
        score.equal(front.name + ": tags", [outcome(front.get("/kv/page.html", if_none_match=tag)) for tag in tags], [304, 304, 304, page, page])
        score.equal(front.name + ": other methods", [front.get("/kv/empty", method).status for method in ("PUT", "POST", "DELETE")], [405] * 3)
        score.equal(front.name + ": bad parameters", [target for target in bad if front.get("/kv" + target).status != 400], [])
        score.equal(front.name + ": a body is ignored", outcome(ask(front.port, "GET", "/kv/page.html", b"ignored")), page)
        url = "http://%s/kv/page.html" % front.endpoint
        score.equal(front.name + ": HTTP/2", run(["curl", "-s", "--noproxy", "*", "--http2-prior-knowledge", url])[1], page.decode())


def pages(score):
    def field(pair, name):
        return pair[name].encode() if name in pair else base64.b64decode(pair[name + "_base64"])
    stored = [(b"/l/%03d" % number, b"x" * 400_000 if number < 5 else "é\0\"\u2028".encode()) for number in range(104)]
    stored += [(b"/l/\xff&+", b"\xc0"), (b"/l/\xff\xff", b"")]
    for binary in (OURS, GO):
        _, direct, started = start(binary=binary, sources=("plain", "mirror"))
        for key, content in stored + [(b"/l0", b"outside")]:
            direct.call("KV/Put", key=key, value=content)
        for front in started:
            links, found = ["/kv/l/?prefix&limit=102"], []
            while links[-1]:
                page = json.loads(front.get(links[-1]).body)
                found.append([(field(pair, "key"), field(pair, "value")) for pair in page["kvs"]])
                links.append(page.get("next"))
                direct.call("KV/Put", key=b"/l/late")
            score.equal(front.name + ": pages end by bytes and by keys", [len(page) for page in found], [3, 102, 1])
            score.check(front.name + ": and show one revision without loss", [pair for page in found for pair in page] == stored)
            direct.call("KV/Compact", revision=direct.call("KV/DeleteRange", key=b"/l/late").header.revision)
            score.equal(front.name + ": a compacted page", front.get(links[1]).status, 410)


def waits(score):
    for binary in (OURS, GO):
        _, direct, started = start(binary=binary)
        for front in started:
            # Through the proxy, because leased keys must not be written directly.
            def put(key, content=b"", front=front):
                return front.callers[0].call("KV/Put", key=b"/%d/%s" % (front.port, key), value=content).header.revision
            key, prefix = "/kv/%d/k" % front.port, "/kv/%d/?prefix&limit=1" % front.port
            score.equal(front.name + ": a key stays missing", front.get(key + "?wait=50ms").status, 404)
            wait = waiting(front, key, has_tag=False)
            put(b"k", b"1")
            score.equal(front.name + ": a key appears", wait.result(), b"1")
            tag = front.get(key).get("etag")
            score.equal(front.name + ": no change", front.get(key + "?wait=50ms", if_none_match=tag).status, 304)
            put(b"k", b"2")
            put(b"k", b"1")
            score.equal(front.name + ": changes between two requests", Wait(front, key, tag).result(), b"1")
            put(b"z")
            tag = front.get(prefix).get("etag")
            direct.call("KV/Put", key=b"elsewhere")
            score.equal(front.name + ": a change beside the prefix", front.get(prefix + "&wait=50ms", if_none_match=tag).status, 304)
            put(b"z")
            score.check(front.name + ": a change on a later page", b"kvs" in Wait(front, prefix, tag).result())
            direct.call("KV/Compact", revision=direct.call("KV/Put", key=b"elsewhere").header.revision)
            score.check(front.name + ": also a compacted one", b"kvs" in Wait(front, prefix, tag).result())
            wait = waiting(front, key)
            front.callers[0].call("KV/DeleteRange", key=key[3:].encode())
            score.equal(front.name + ": a deletion", wait.result(), 404)


def departures(score):
    member, direct, started = start(sources=("plain", "shared"))
    direct.call("KV/Put", key=b"/k")
    for front in started:
        left = [waiting(front, "/kv/missing%d" % number) for number in range(10)]
        assert until(lambda: member.metric(WATCHERS) >= 10)
        for wait in left:
            wait.socket.close()
        score.check(front.name + ": clients that leave free their watches", member.watched(0, PATIENCE))
        staying = [waiting(front, "/kv/k") for _ in range(3)]
        front.server.process.terminate()
        score.equal(front.name + ": a drain ends waits without an error", [wait.result() for wait in staying], [304] * 3)


def failover(score):
    cluster = Cluster([OURS] * 3, STEADY + ["--unsafe-no-fsync"])
    for source in ("plain", "shared"):
        front = Front(cluster.members, "etcd", source).wait_ready()
        for stop in (signal.SIGKILL, signal.SIGSTOP):
            assert all(member.watched(0, PATIENCE) for member in cluster.members)
            wait = waiting(front, "/kv/k")
            assert until(lambda: any(member.metric(WATCHERS) for member in cluster.members))
            other, _, watched = sorted(cluster.members, key=lambda member: member.metric(WATCHERS))
            cluster.lead(other)
            watched.process.send_signal(stop)
            other.call("KV/Put", key=b"/k", value=stop.name.encode())
            score.equal("%s: a wait outlasts %s" % (front.name, stop.name), wait.result(), stop.name.encode())
            watched.kill()
            watched.start()


def replaced_cluster(score):
    member, direct, started = start(sources=("plain", "shared", "mirror"), mirror_flags=["--stale=always"])
    revision = direct.call("KV/Put", key=b"/k", value=b"old").header.revision
    open_waits = [waiting(front, "/kv/k") for front in started]
    member.kill()
    score.equal("a wait that ends during an outage", [outcome(front.get("/kv/k?wait=100ms", if_none_match="*")) for front in started], [503, 503, 304])
    for front in started:
        front.server.process.send_signal(signal.SIGSTOP)
    member.data += "-new"
    member.start()
    assert Client(member.endpoint).call("KV/Put", key=b"/k", value=b"new", wait=True).header.revision == revision
    for front, wait in zip(started, open_waits):
        front.server.process.send_signal(signal.SIGCONT)
        score.equal(front.name + ": another value at the same revision", wait.result(), b"new")


def passwords(score):
    jwt = "jwt,sign-method=HS256,priv-key=" + tenancy.file_with(b"k" * 32)
    for binary, tokens in itertools.product((OURS, GO), ("simple", jwt)):
        member, direct, started = start(binary=binary, member_flags=["--auth-token=" + tokens], sources=("plain", "shared", "mirror"),
                                        mirror_flags=["--mirror-user=root:secret", "--stale=always"])
        direct.call("KV/Put", key=b"/k", value=b"v")
        direct.call("Auth/UserAdd", name="app", password="secret")
        direct.call("Auth/RoleAdd", name="app")
        direct.call("Auth/RoleGrantPermission", name="app", perm={"key": b"/k"})
        direct.call("Auth/UserGrantRole", user="app", role="app")

        def read(password="secret", target="/kv/k", started=started):
            return [outcome(front.get(target, authorization=basic("app", password))) for front in started]

        def logins(member=member):
            return member.metric('grpc_server_started_total{grpc_method="Authenticate",grpc_service="etcdserverpb.Auth",grpc_type="unary"}')
        score.equal("credentials are ignored while authentication is off", read(), [b"v"] * 3)
        enable_users(direct)
        score.check("a challenge", until(lambda started=started: all(front.get("/kv/k").get("www-authenticate") for front in started)))
        score.equal("passwords and permissions", [read(), read("wrong"), read(target="/kv/other")], [[b"v"] * 3, [401] * 3, [403] * 3])
        for front in started:
            tag = front.get("/kv/k", authorization=basic("app")).get("etag")
            # The proxy removes the password, so it has to move the headers that follow.
            fields = {"authorization": basic("app"), "if-none-match": tag, "x-later": "x" * 70}
            score.equal(front.name + ": a wait with headers after the password", front.get("/kv/k?wait=100ms", **fields).status, 304)
        # The second thread of the plain proxy may not have logged in yet, and the mirror has a login of its own.
        assert until(lambda started=started: started[2].metric("etcd_proxy_mirror_following"))
        before = logins()
        score.check("tokens are reused", all(read() == [b"v"] * 3 for _ in range(30)) and before and logins() - before < 10, (before, logins()))
        root = [("token", direct.call("Auth/Authenticate", name="root", password="secret").token)]
        direct.call("Auth/UserChangePassword", metadata=root, name="app", password="new")
        score.equal("the old password fails at once", read()[:2], [401] * 2)
        score.check("the old password fails everywhere", until(lambda read=read: read() == [401] * 3), read())
        mirror = started[2]

        def is_mirrored(mirror=mirror, read=read):
            count = mirror.metric("etcd_proxy_mirror_reads_total")
            return read("new") == [b"v"] * 3 and mirror.metric("etcd_proxy_mirror_reads_total") > count
        score.check("the new one works", until(is_mirrored))
        member.kill()
        score.equal("only the new one works during an outage", [read(each, started=[mirror]) for each in ("new", "secret")], [[b"v"], [503]])


def tenants(score):
    site = tenancy.Site(tenancy.tenant("blue", max_watches=1), tenancy.tenant("green"), has_users=True)
    for name in (b"blue", b"green"):
        site.call("KV/Put", key=b"/%s//k" % name, value=name)
    for features in ([], ["mirror=all"]):
        front = tenancy.TenantProxy(site, "forward-identity", *features).wait_ready()
        for name in ("blue", "green"):
            ways = [tenancy.JSON(front, name), tenancy.JSON(front, token=site.token(name)), tenancy.JSON(front, "blue", basic(name))]
            score.equal(front.name + ": by certificate, token and password", [each.page("/kv/k") for each in ways], [(200, name)] * 3)
            score.equal(front.name + ": all keys", [pair["key"] for pair in json.loads(ways[2].page("/kv/?key=&prefix")[1])["kvs"]], ["/k"])
        score.equal(front.name + ": no tenant", [tenancy.JSON(front, name).page("/kv/k")[0] for name in ("", "root")], [403] * 2)
        watcher = tenancy.GRPC(front, "blue")
        watcher.watch(key=b"k")
        score.equal(front.name + ": max-watches", tenancy.JSON(front, "blue").page("/kv/missing?wait=1h")[0], 429)
        score.equal(front.name + ": not on the metrics port", ask(urllib.parse.urlsplit(front.metrics_url).port, "GET", "/kv/?prefix").status, 404)


def restrictions(score):
    member, _, started = start("--host-whitelist=127.0.0.1,proxy.test", member_flags=["--host-whitelist=127.0.0.1,member.test"], sources=("plain", "mirror"))
    for front in started:
        statuses = [ask(front.port, "GET", "/kv/?prefix", host=host).status for host in ("127.0.0.1", "proxy.test", "member.test")]
        score.equal(front.name + ": both whitelists apply", statuses, [200, 421, 421])
        score.equal(front.name + ": no foreign page may read", front.get("/kv/?prefix", origin="http://other.test").get("access-control-allow-origin"), None)
    for console, status in (("true", 200), ("false", 404)):
        front = Front([member], "etcd", "shared", ["--forward-pages=false", "--enable-console=" + console]).wait_ready()
        statuses = [front.get("/kv/?prefix").status, front.get("/v3/maintenance/status", "POST").status]
        score.equal("served only where JSON calls are", statuses, [status] * 2)
    front = Front([member], "etcd", "plain", ["--max-requests-per-second-per-client=2"]).wait_ready()
    score.check("the limits of a client", until(lambda: b"too many requests" in front.get("/kv/k").body))


Score("key_reads").run([values, pages, waits, departures, failover, replaced_cluster, passwords, tenants, restrictions])
