"""A member takes its users from the certificates that `etcdctl cert` issues, until they are revoked, and other programs can use these files.

usage: issued_certificates.py [part ...]
"""
import json
import queue

from support.callers import failure_of
from support.issued import ENCODINGS, GRPC, JSON, files, front_of
from support.lib import GOCTL, Score, run, until
from support.secured import SecuredCluster, fetch
from support.tenancy import file_with, tenant, tenants_text, under

REVOKED = "the client certificate was revoked"
SHOP = ("--read", "/shop/", "--write", "/shop/")


def recreated_user(score: Score) -> None:
    """The user is deleted through one member, and calls another."""
    cluster = SecuredCluster(size=2)
    member, old = cluster.members[1], cluster.cert("shop", *SHOP)
    front, root = front_of("member", member), GRPC(front_of("member", cluster.members[0]), cluster.cert("admin", "--role", "root"))
    callers = [kind(front, old) for kind in ENCODINGS]
    watches = [caller.watch(**under("/shop/")) for caller in callers]
    client = callers[0]
    lease, renewals = client.grant(), queue.Queue()
    keep_alive = client.stream("Lease/LeaseKeepAlive", iter(renewals.get, None))
    renewals.put({"ID": lease})
    score.check("the certificate renews a lease", next(keep_alive).TTL > 0)
    root.call("Election/Campaign", name=b"/shop/leader", lease=root.grant())
    observer = client.open("Election/Observe", name=b"/shop/leader")
    next(observer)
    waiter = client.begin("Lock/Lock", name=b"/shop/leader", lease=lease)
    for caller, watch in zip(callers, watches):
        events = []
        while len(events) < 2:
            events += next(watch).events
        score.check(f"{caller}: the watch has the keys of the leader and the waiter", all(each.kv.key.startswith(b"/shop/leader/") for each in events))

    root.call("Auth/UserDelete", name="shop")
    new = cluster.cert("shop", *SHOP)
    root.put(b"/shop/later")
    for caller, watch in zip(callers, watches):
        reply = next(watch)
        score.check(f"{caller}: the watch ends", reply.canceled and REVOKED in reply.cancel_reason and not reply.events, reply)
    renewals.put({"ID": lease})
    score.check("the keep-alive ends", REVOKED in failure_of(next, keep_alive)[1])
    renewals.put(None)
    score.check("the observer ends", REVOKED in failure_of(next, observer)[1])
    score.check("the wait for a lock ends", REVOKED in waiter.exception().details(), waiter.exception())
    score.check("its key is removed", until(lambda: root.call("KV/Range", **under("/shop/leader/")).count == 1))

    for moment in ("at once", "after a restart"):
        for kind in ENCODINGS:
            caller = kind(front, old)
            for method, fields in [("KV/Range", {"key": b"/shop/later"}), ("KV/Put", {"key": b"/shop/k"}), ("Lease/LeaseGrant", {"TTL": 60}),
                                   ("Lease/LeaseRevoke", {"ID": lease}), ("Cluster/MemberList", {})]:
                code, text = failure_of(caller.call, method, **fields)
                score.check(f"{caller}: {method} is refused {moment}", code == 7 and REVOKED in text, text)
            score.equal(f"{caller}: the new certificate works {moment}", kind(front, new).call("KV/Range", key=b"/shop/later").count, 1)
        score.equal(f"the console knows only the new certificate {moment}",
                    ["shop" in JSON(front, certs).page("/console/user")[1] for certs in (old, new)], [False, True])
        if moment == "at once":
            member.stop()
            member.start()


def pages(score: Score) -> None:
    """A certificate with the root role opens the v2 API and the console, except for web pages and the clients of reverse proxies."""
    cluster = SecuredCluster(size=2)
    url, admin = cluster.members[0].url, cluster.cert("admin", "--role", "root")
    score.equal("root writes a v2 key", fetch(url, "PUT /v2/keys/a?value=1", certs=admin)[0], 201)
    status, text = fetch(url, "GET /console/load", certs=admin)
    score.check("the console has the statistics of all members", status == 200 and ["page" in row for row in json.loads(text)["members"]] == [True] * 2, text)
    for fields in ({"Sec-Fetch-Mode": "cors", "Origin": url}, {"X-Forwarded-For": "192.0.2.1"}):
        for request, body in [("GET /v2/keys/a", None), ("GET /diagnosis", None), ("POST /v3/kv/range", {"key": "YQ=="})]:
            score.check(f"{request} is refused with {fields}", fetch(url, request, body, admin, fields)[0] in (400, 401))
    asking = {"Sec-Fetch-Mode": "cors", "Origin": url, "X-Etcd-Use-Certificate": "true"}
    score.equal("the console may ask for the certificate's user", fetch(url, "POST /v3/kv/range", {"key": "YQ=="}, admin, asking)[0], 200)

    watcher = JSON(front_of("member", cluster.members[0]), admin).connect()
    watcher.request("GET", "/v2/keys/a?wait=true")
    watch = watcher.getresponse()
    # The user keeps the root role.
    role, = [name for name in cluster.must("role", "list").split() if name.startswith("cert-")]
    cluster.must("user", "revoke-role", "admin", role)
    score.equal("another certificate writes the key", fetch(url, "PUT /v2/keys/a?value=2", certs=cluster.cert("other", "--role", "root"))[0], 200)
    score.check("a v2 watch ends without the event", watch.status == 200 and b'"value"' not in watch.read())
    for request in ("GET /v2/keys/a", "GET /diagnosis", "GET /console/deleted?key=YQ==&range_end="):
        status, text = fetch(url, request, certs=admin)
        score.check(f"{request} is refused after the revocation", status == 403 and REVOKED in text, text)


def tenants(score: Score) -> None:
    """A tenant's compaction goes to the members' ledger, and not through an RPC of its user."""
    cluster = SecuredCluster(size=1)
    old = cluster.cert("shop", *SHOP)
    front = front_of("proxy", cluster.proxy("--tenants-file", file_with(tenants_text([tenant("shop")]).encode())))
    caller = GRPC(front, old)
    assert until(lambda: failure_of(caller.put, b"k")[0] == 0), failure_of(caller.put, b"k")
    score.equal("a tenant compacts", failure_of(caller.call, "KV/Compact", revision=caller.put(b"k")), (0, ""))
    revision = caller.put(b"k")
    cluster.must("user", "delete", "shop")
    renewed = GRPC(front, cluster.cert("shop", *SHOP))
    score.check("its revoked certificate does not", REVOKED in failure_of(caller.call, "KV/Compact", revision=revision)[1])
    score.equal("its new one does", failure_of(renewed.call, "KV/Compact", revision=revision), (0, ""))


def other_programs(score: Score) -> None:
    cluster = SecuredCluster(size=1)
    url, shop = cluster.members[0].url, cluster.cert("shop", *SHOP)

    def go_etcdctl(*words: str) -> str:
        return "".join(run([GOCTL, "--endpoints", url, "--dial-timeout=30s", *files(shop, "--cacert", "--cert", "--key"), *words])[1:])

    def curl(version: str, key: str) -> str:
        return "".join(run(["curl", "-sS", "--noproxy", "*", version, *files(shop, "--cacert", "--cert", "--key"), url + "/v3/kv/range",
                            "-d", json.dumps({"key": key})])[1:])

    score.equal("Go's etcdctl writes", go_etcdctl("put", "/shop/hours", "open"), "OK\n")
    score.check("only under its prefix", "permission denied" in go_etcdctl("put", "/other", "value"))
    for version in ("--http1.1", "--http2"):
        score.check(f"curl {version} reads", '"value":"b3Blbg=="' in (text := curl(version, "L3Nob3AvaG91cnM=")), text)
        score.check(f"curl {version} reads only under its prefix", "permission denied" in (text := curl(version, "YQ==")), text)
    score.equal("Python's gRPC client reads", GRPC(front_of("member", cluster.members[0]), shop).call("KV/Range", key=b"/shop/hours").kvs[0].value, b"open")


Score("issued_certificates").run([recreated_user, pages, tenants, other_programs])
