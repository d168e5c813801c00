"""What a client behind a namespace or a mirror must not reach.

usage: namespaces.py [part ...]
"""
import json
import pathlib
import signal

from support.fronts import etcd_proxy, proxy
from support.lib import GO, OURCTL, OURS, Client, Score, Server, free_port, message, need, run, scratch, until
from support.proxies import Proxy, ask
from support.websockets import JSONSocket
from support.wire import message_bytes

need(GO, "Debian's etcd-server")
score = Score("namespaces")
BROWSER = [("User-Agent", "Mozilla/5.0")]


def http_proxy(member, *flags, mode="on"):
    front = Proxy(OURS, mode, ["http://127.0.0.1:%d" % member.peer], flags)
    until(lambda: "endpoints found" in front.text())
    return front


def unified(member, *flags):
    front = etcd_proxy(member.endpoint, *flags)
    until(lambda: ask(front.port, "GET", "/health").status == 200)
    return front


def spellings():
    """No spelling of a path reaches a key outside the namespace."""
    paths = ["/%763/kv/put", "/v3%2Fkv/put", "/%763beta/kv/put", "/v3/kv/%70ut", "//v3/kv/put", "/./v3/kv/put", "/v2/keys/../../v3/kv/put",
             "/v2/keys/%2e%2e/%2e%2e/v3/kv/put", "/%25763/kv/put", "/v3/kv/put%", "/V3/kv/put", "http://127.0.0.1/%763/kv/put"]
    for binary in (GO, OURS):
        member = Server(binary)
        direct = Client(member.endpoint)
        for front in (unified(member, "--namespace", "ns/"), proxy(OURS, member.endpoint, "--namespace", "ns/")):
            statuses = [ask(front.port, "POST", path, b'{"key":"aw=="}').status for path in paths]
            score.equal("escapes are decoded, and everything else is unknown", statuses, [200] * 4 + [404] * 7 + [200])
            # Once the proxy shares an HTTP/2 connection for pages, the member would take this for a gRPC call.
            put = message_bytes(message("PutRequest")(key=b"k"))
            for _ in range(20):
                ask(front.port, "GET", "/version")
                ask(front.port, "POST", "/etcdserverpb.KV/Put", put, [("Content-Type", "application/grpc")])
            score.equal("only the namespace was written", [kv.key for kv in direct.call("KV/Range", key=b"\0", range_end=b"\0").kvs], [b"ns/k"])


def foreign_keys():
    """Pages that name keys are closed without any flag."""
    member = Server(OURS, flags=["--enable-pprof"])
    direct = Client(member.endpoint)
    for start in range(0, 2000, 100):
        direct.call("KV/Txn", success=[{"request_put": {"key": b"secret/%d" % number}} for number in range(start, start + 100)])
    direct.call("KV/DeleteRange", key=b"secret/", range_end=b"secret0")
    score.check("the member shows the prefix", until(lambda: "secret" in member.get("/debug/top") and "secret" in member.get("/diagnosis/cluster")))
    for front in (unified(member, "--namespace", "ns/", "--namespace-isolation=false"), proxy(OURS, member.endpoint, "--namespace", "ns/")):
        for page in ("/debug/top", "/debug/%74op", "/diagnosis/events", "/diagnosis/cluster", "/console/load", "/console/%73pace"):
            score.check("%s names no foreign key" % page, b"secret" not in ask(front.port, "GET", page).body)
        _, out, err = run([OURCTL, "--endpoints", front.endpoint, "doctor", "-w", "json"])
        score.check("nor does the doctor", "members" in out and "secret" not in out + err, out + err)
    readonly = Client(unified(member, "--namespace", "ns/", "--readonly").endpoint)
    try:
        next(readonly.download("Maintenance/Snapshot", message("SnapshotRequest")()))
        score.check("a readonly proxy with a namespace refuses snapshots", False)
    except readonly.grpc.RpcError as error:
        score.equal("a readonly proxy with a namespace refuses snapshots", error.code().name, "PERMISSION_DENIED")


def listed(front):
    """The member list in each API."""
    lists = [[list(each.clientURLs) for each in Client(front.endpoint).call("Cluster/MemberList").members]]
    for method, path in (("POST", "/v3/cluster/member/list"), ("GET", "/v2/members")):
        reply = ask(front.port, method, path, b"{}" if method == "POST" else b"", host=front.endpoint)
        lists += [[each["clientURLs"] for each in json.loads(reply.body)["members"]]] if reply.status == 200 else []
    return {url for members in lists for urls in members for url in urls}


def defaults():
    """One flag is enough for a restriction, and =false undoes each of its consequences."""
    member = Server(OURS)
    lease = Client(member.endpoint).call("Lease/LeaseGrant", TTL=600).ID

    def behavior(front):
        return listed(front) == {"http://" + front.endpoint}, Client(front.endpoint).call("Lease/LeaseTimeToLive", ID=lease).TTL < 0
    for name, front, hides_members, hides_leases in [
            ("readonly", unified(member, "--readonly"), True, False), ("a namespace", unified(member, "--namespace=ns/"), True, True),
            ("readonly with the members", unified(member, "--readonly", "--advertise-self=false"), False, False),
            ("a namespace with the members", unified(member, "--namespace=ns/", "--advertise-self=false"), False, True),
            ("a shared namespace", unified(member, "--namespace=ns/", "--namespace-isolation=false"), True, False),
            ("Go's namespace", proxy(OURS, member.endpoint, "--namespace=ns/", "--advertise-client-url="), True, False),
            ("the environment of a member", http_proxy(member, "--advertise-client-urls=http://localhost:%d" % member.client, mode="readonly"), True, False),
            ("the sample file's URL", http_proxy(member, "--advertise-client-urls=http://localhost:2379", mode="readonly"), True, False)]:
        score.equal(name, behavior(front), (hides_members, hides_leases))
    printed = run([OURS, "grpc-proxy", "start", "--namespace=ns/", "--print-config"])[1]
    score.check("a converted gRPC proxy keeps sharing", "\nnamespace-isolation: false\n" in printed, printed)
    printed = run([OURS, "proxy", "--endpoints", member.endpoint, "--namespace=ns/", "--print-config"])[1]
    score.check("the printed defaults are those in effect", "#namespace-isolation: true\n" in printed and "#advertise-self: true\n" in printed, printed)

    file = pathlib.Path(scratch("proxy.yml"))
    file.write_text("readonly: false\n")
    front = unified(member, "--config-file", str(file), "--threads=2")
    for value, url in (("true", "http://" + front.endpoint), ("false", member.url)):
        file.write_text("readonly: %s\n" % value)
        front.process.send_signal(signal.SIGHUP)
        score.check("the list follows a reload to readonly: " + value, until(lambda url=url: listed(front) == {url}), front.tail())


def restart_without_the_flag():
    """Only a directory whose proxy has always been writable starts one without --proxy."""
    member = Server(OURS)

    def refusal(data, *flags):
        code, _, errors = run([OURS, "--data-dir", data, "--listen-client-urls=http://127.0.0.1:%d" % free_port(), "--advertise-client-urls=http://a:1",
                               "--check-config", *flags])
        return errors if code else ""
    readonly, writable = http_proxy(member, mode="readonly"), http_proxy(member)
    score.check("a readonly proxy", "was readonly" in refusal(readonly.data))
    score.equal("with either flag", [refusal(readonly.data, "--proxy", mode) for mode in ("on", "readonly")], ["", ""])
    score.equal("a writable proxy", refusal(writable.data), "")
    pathlib.Path(writable.data, "proxy", "writable").unlink()
    score.check("a directory of Go etcd", "may have been readonly" in refusal(writable.data))
    fallback = ["--discovery=http://127.0.0.1:1/token", "--initial-advertise-peer-urls=http://127.0.0.1:2"]
    score.equal("that of a member that found its cluster full", refusal(writable.data, *fallback), "")
    score.check("a readonly proxy with a discovery URL", "was readonly" in refusal(readonly.data, *fallback))


def renew(client, *leases, metadata=None):
    replies = client.stream("Lease/LeaseKeepAlive", (message("LeaseKeepAliveRequest")(ID=lease) for lease in leases), timeout=20, metadata=metadata)
    return sorted((reply.ID, reply.TTL > 0) for reply in replies)


def isolation():
    # A slow fsync would fail the health check.
    member = Server(OURS, flags=["--unsafe-no-fsync"])
    direct = Client(member.endpoint)
    other = Client(unified(member, "--namespace", "other/").endpoint)
    foreign = [direct.call("Lease/LeaseGrant", TTL=600).ID, direct.call("Lease/LeaseGrant", TTL=600, ID=7).ID, other.call("Lease/LeaseGrant", TTL=600).ID]
    missing = ("error", 5, "etcdserver: requested lease not found")
    fronts = {"proxy": unified(member, "--namespace", "ns/"), "mirror": unified(member, "--namespace", "ns/", "--mirror", "all")}
    # Every proxy of the namespace knows the leases of the others.
    own = Client(fronts["proxy"].endpoint).call("Lease/LeaseGrant", TTL=600).ID
    for name, front in fronts.items():
        client = Client(front.endpoint)

        def post(path, body):
            return json.loads(ask(front.port, "POST", "/v3/" + path, json.dumps(body).encode()).body)
        score.equal("%s: only its own leases are listed" % name, [lease.ID for lease in client.call("Lease/LeaseLeases").leases], [own])
        score.equal("%s: in JSON too" % name, post("lease/leases", {})["leases"], [{"ID": str(own)}])
        client.call("KV/Put", key=b"k", lease=own)
        score.equal("%s: its own lease works" % name, list(client.call("Lease/LeaseTimeToLive", ID=own, keys=True).keys), [b"k"])
        for metadata in (None, [("token", "ignored")]):
            score.equal("%s: only its own lease is renewed" % name, renew(client, own, *foreign, metadata=metadata),
                        sorted([(own, True)] + [(lease, False) for lease in foreign]))
        for lease in foreign:
            reply = client.call("Lease/LeaseTimeToLive", ID=lease)
            score.equal("%s: a foreign lease does not exist" % name, (reply.ID, reply.TTL), (lease, -1))
            nested = [{"request_txn": {"success": [{"request_put": {"key": b"k", "lease": lease}}]}}]
            score.equal("%s: it cannot be revoked or used" % name,
                        [client.attempt("Lease/LeaseRevoke", ID=lease), client.attempt("KV/Put", key=b"k", lease=lease),
                         client.attempt("KV/Txn", success=nested)], [missing] * 3)
            score.equal("%s: nor in JSON" % name, [post("lease/revoke", {"ID": lease})["code"], post("lock/lock", {"name": "bA==", "lease": lease})["code"]],
                        [5, 5])
        score.equal("%s: a chosen ID is refused" % name, client.attempt("Lease/LeaseGrant", ID=8, TTL=60)[1], 3)
        for method, fields in [("KV/Compact", {"revision": 2}), ("Maintenance/Defragment", {}), ("Maintenance/Alarm", {"action": 1, "alarm": 1}),
                               ("Maintenance/HashKV", {}), ("Cluster/MemberAdd", {}), ("Auth/UserAdd", {"name": "u"}), ("Auth/RoleList", {})]:
            score.equal("%s: %s is refused" % (name, method), client.attempt(method, **fields)[1], 7)
        score.equal("%s: in JSON too" % name, post("kv/compaction", {"revision": 2})["code"], 7)
        score.equal("%s: health checks work" % name, [client.attempt("Maintenance/" + call)[0] for call in ("Alarm", "Status")], ["ok"] * 2)
        score.equal("%s: pages" % name, [ask(front.port, "GET", page).status for page in ("/v2/keys/", "/diagnosis", "/health")], [403, 403, 200])
    leasing = Client(unified(member, "--namespace", "ns/", "--leasing-prefix", "lz/").endpoint)
    score.equal("leasing checks leases too", [leasing.attempt("KV/Put", key=b"k", lease=7), leasing.attempt("KV/Put", key=b"k", lease=own)[0]], [missing, "ok"])
    score.check("the foreign leases are untouched", all(direct.call("Lease/LeaseTimeToLive", ID=lease).TTL > 0 for lease in foreign))
    code, _, err = run([OURS, "proxy", "--endpoints", member.endpoint, "--namespace-isolation"])
    score.check("isolation needs a namespace", code == 1 and "requires --namespace" in err, err)


def statuses(front, host, fields=()):
    """Of a write, a read, a WebSocket and a read of the v2 API, of which a namespace has only the statistics."""
    v2_path = "/v2/stats/self" if "--namespace=ns/" in front.process.args else "/v2/keys/"
    return [ask(front.port, "POST", "/v3/kv/put", b'{"key":"aw=="}', fields, host=host).status,
            ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}', fields, host=host).status,
            JSONSocket(front.port, "/v3/watch", fields, host=host).status, ask(front.port, "GET", v2_path, b"", fields, host=host).status]


def host_whitelist():
    for binary in (OURS, GO):
        member = Server(binary, flags=["--host-whitelist", "127.0.0.1,good.test", "--enable-v2"])
        for flags in (["--share"], ["--namespace=ns/", "--namespace-isolation=false"], ["--mirror", "all"]):
            front = etcd_proxy(member.endpoint, "--host-whitelist", "*", *flags)
            for _ in range(2):
                score.equal("the member's list refuses a name, %s" % flags, statuses(front, "other.test:1"), [421] * 4)
                score.equal("and allows another, %s" % flags, statuses(front, "good.test:1"), [200, 200, 101, 200])
    member = Server(OURS)
    front = etcd_proxy(member.endpoint, "--namespace=ns/", "--namespace-isolation=false", "--host-whitelist", "good.test")
    score.equal("the proxy's own list", [statuses(front, host) for host in ("other.test", "good.test")], [[421] * 4, [200, 200, 101, 200]])
    score.equal("it covers the proxy's own pages", [ask(front.port, "GET", "/metrics", host=host).status for host in ("other.test", "good.test")], [421, 200])
    value = b"A" * 1_200_000
    front = proxy(OURS, member.endpoint, "--namespace", "ns/")
    score.equal("a large request waits for the check", ask(front.port, "POST", "/v3/kv/put", b'{"key":"aw==","value":"%s"}' % value).status, 200)


def host_whitelist_in_an_outage():
    member = Server(OURS, flags=["--host-whitelist", "127.0.0.1,good.test"])
    front = etcd_proxy(member.endpoint, "--mirror", "all", "--stale", "always", "--host-whitelist", "*,good.test,other.test")

    def read(host, fields=BROWSER):
        return ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}', fields, host=host).status
    score.check("the mirror answers", until(lambda: read("good.test") == 200 and b"mirror_reads_total 0" not in ask(front.port, "GET", "/metrics").body))
    score.equal("a name is refused", read("other.test"), 421)
    member.kill()
    score.check("a known name is served during the outage", until(lambda: read("good.test") == 200))
    score.equal("the others", [read("other.test"), read("new.test"), read("new.test", fields=[]), read("127.0.0.1")], [421, 421, 200, 200])


def host_whitelist_behind_a_proxy():
    """The error page of a proxy that has lost its member is not the member's consent."""
    member = Server(OURS, flags=["--host-whitelist", "127.0.0.1,good.test"])
    middle = etcd_proxy(member.endpoint, "--share")
    front = etcd_proxy(middle.endpoint, "--mirror", "all", "--stale", "always", "--host-whitelist", "*,good.test")

    def read(host):
        return ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}', BROWSER, host=host).status
    score.check("the mirror answers", until(lambda: read("good.test") == 200 and b"mirror_reads_total 0" not in ask(front.port, "GET", "/metrics").body))
    member.kill()
    score.check("a known name is served during the outage", until(lambda: read("good.test") == 200))
    score.equal("an unknown name is not", read("new.test"), 421)


score.run([spellings, foreign_keys, defaults, restart_without_the_flag, isolation, host_whitelist, host_whitelist_in_an_outage, host_whitelist_behind_a_proxy])
