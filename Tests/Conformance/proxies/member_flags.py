"""Proxies in front of members that do not use the defaults. `pipeline.py` covers the limits of requests and the progress interval.

usage: member_flags.py [CASE ...]
"""
import pathlib
import time

from support.clusters import STEADY, Cluster
from support.callers import GRPC, Front, callers, failure_of, fronts
from support.fronts import proxy
from support.lib import GOCTL, NEWER, OURCTL, OURS, Client, Score, Server, free_port, need_newer, run, scratch, until
from support.pki_files import certificate_files
from support.proxies import ask
from support.readonly_fronts import enable_users
from support.websockets import JSONSocket

SOURCES = ("plain", "shared", "mirror")
# The first reads the member list from the client ports, and the second from the peer ports.
COMMANDS = ("etcd", "HTTP")


def started(binary, *flags):
    """A member whose `/health` may not be at its client URL."""
    member = Server(binary, flags=["--unsafe-no-fsync", *flags], wait=False)
    client = Client(member.endpoint)
    assert until(lambda: client.attempt("KV/Range", key=b"k", wait=True)[0] == "ok", 60), member.tail()
    return member


def works(caller):
    watch = caller.watch(key=b"k")
    revision = caller.call("KV/Put", key=b"k").header.revision
    return caller.call("KV/Range", key=b"k").kvs[0].mod_revision == revision == next(watch).events[0].kv.mod_revision


def http_port():
    return "--listen-client-http-urls=http://127.0.0.1:%d" % free_port()


def separate_http_port(score):
    need_newer()
    for binary in (OURS, NEWER):
        member = started(binary, http_port())
        for front in fronts([member], commands=["HTTP"]) + fronts([member], sources=("shared", "mirror")):
            score.check("%s: /health" % front.name, until(lambda front=front: ask(front.port, "GET", "/health").status == 200))
            score.equal("%s: the first call in JSON" % front.name, failure_of(front.callers[1].call, "KV/Range", key=b"k"), (0, ""))
            refusal = ask(front.port, "GET", "/v2/keys/")
            score.check("%s: v2 says what to configure" % front.name, refusal.status == 502 and b"--listen-client-http-urls" in refusal.body, refusal.body)
            for caller in front.callers:
                score.check("%s: calls work" % caller, works(caller))


def both_ports_advertised(score):
    member = Server(OURS)
    member.stop()
    flag = http_port()
    member.flags = [flag, "--advertise-client-urls=%s,%s" % (member.url, flag.split("=")[1])]
    member.start(wait=False)
    assert until(lambda: len(Client(member.endpoint).call("Cluster/MemberList", wait=True).members[0].clientURLs) == 2)
    by_peer = ["--initial-cluster=m=http://127.0.0.1:%d" % member.peer]
    for front in (Front([member], "HTTP", "plain").wait_ready(), Front([], "etcd", "shared", by_peer).wait_ready()):
        score.equal("%s: v2 finds its port" % front.name, {ask(front.port, "GET", "/v2/keys/").status for _ in range(10)}, {200})
        score.check("%s: and so do calls" % front.name, all(works(caller) for caller in front.callers * 3))


def refused_health_check(score):
    """A member that does not answer `/health` is not healthy for that reason."""
    for flag in (http_port(), "--host-whitelist=other.test"):
        cluster = Cluster([OURS] * 2)
        member, other = cluster.members
        member.stop()
        member.flags = [flag]
        member.start(wait=False)
        front = Front(cluster.members, "HTTP", "plain")

        def has_healthy(count, front=front):
            return until(lambda: front.metric('etcd_proxy_endpoints{state="healthy"}') == count)
        score.check("%s: it is healthy with a leader" % flag, has_healthy(2))
        other.kill()
        score.check("%s: and not without" % flag, has_healthy(0))
        score.check("%s: nor is the proxy" % flag, ask(front.port, "GET", "/health").status != 200)


def token_ttl(score):
    cluster = Cluster([OURS] * 3, STEADY + ["--auth-token-ttl=12", "--bcrypt-cost=4"])
    direct = Client(cluster.members[0].endpoint)
    # One member gets nearly all requests, so that only the proxy can keep a token valid at the others.
    weights = "--endpoint-weights=%s=1000" % cluster.members[0].endpoint
    everyone = callers(fronts(cluster.members, weights, sources=SOURCES, mirror_flags=["--mirror-user=root:secret"]))
    enable_users(direct)
    unused, *tokens = [[("token", direct.call("Auth/Authenticate", name="root", password="secret").token)] for _ in range(len(everyone) + 1)]
    end = time.monotonic() + 15
    while time.monotonic() < end:
        time.sleep(1)
        for caller, token in zip(everyone, tokens):
            caller.call("KV/Range", token, key=b"k")
    members = [Client(member.endpoint) for member in cluster.members]
    for caller, token in zip(everyone, tokens):
        score.equal("%s: every member accepts a token in use" % caller, [each.attempt("KV/Range", key=b"k", metadata=token)[0] for each in members], ["ok"] * 3)
    score.equal("an unused token expires", failure_of(everyone[0].call, "KV/Range", unused, key=b"k")[0], 16)


def certificate_without_a_name(score):
    files, port = certificate_files("/O=proxy"), free_port()
    tls = ["--cert-file=" + files["cert"], "--key-file=" + files["key"], "--trusted-ca-file=" + files["ca"]]
    member = Server(OURS, flags=["--bcrypt-cost=4"])
    direct = Client(member.endpoint)
    lease = direct.call("Lease/LeaseGrant", TTL=600).ID
    enable_users(direct)
    member.stop()
    url = "https://127.0.0.1:%d" % port
    member.flags += tls + ["--client-cert-auth", "--listen-client-urls=%s,%s" % (member.url, url), "--advertise-client-urls=" + url]
    member.start()
    direct = Client(member.endpoint)
    root = [("token", direct.call("Auth/Authenticate", name="root", password="secret").token)]
    assert until(lambda: direct.call("Cluster/MemberList", metadata=root).members[0].clientURLs == [url])
    member.client = port
    upstream = ["--cert=" + files["cert"], "--key=" + files["key"], "--cacert=" + files["ca"]]
    proxies = [Front([member], "HTTP", "plain", tls), Front([member], "etcd", "shared", upstream), Front([member], "gRPC", "shared", upstream)]
    calls = {"Lease/LeaseGrant": {"TTL": 60}, "Lease/LeaseLeases": {}, "Lease/LeaseKeepAlive": {"ID": lease}, "Lease/LeaseRevoke": {"ID": lease},
             "Maintenance/Status": {}}
    for caller in callers(front.wait_ready() for front in proxies):
        for method, fields in calls.items():
            score.equal("%s: anonymous %s" % (caller, method), failure_of(caller.call, method, **fields), direct.attempt(method, **fields)[1:])
        if not isinstance(caller, GRPC):
            score.equal("%s: anonymous alarm list" % caller, failure_of(caller.call, "Maintenance/Alarm"), direct.attempt("Maintenance/Alarm")[1:])
        for action in ("ACTIVATE", "DEACTIVATE"):
            score.check("%s: anonymous %s of an alarm" % (caller, action), failure_of(caller.call, "Maintenance/Alarm", action=action, alarm=1)[0] in (3, 7))
        score.equal("%s: root is served" % caller, len(caller.call("Lease/LeaseLeases", root).leases), 1)
        score.check("%s: an anonymous read" % caller, failure_of(caller.call, "KV/Range", key=b"k")[0] in (3, 7))
    front = proxy(OURS, member.endpoint, *upstream, *tls)
    for tool in (OURCTL, GOCTL):
        code, out, err = run([tool, "--endpoints=https://" + front.endpoint, "--command-timeout=30s", "--dial-timeout=30s", *upstream, "endpoint", "health"])
        score.check("a health check with only a certificate passes, as at a member", code == 0, out + err)
        for sidecar in proxies:
            code, out, err = run([tool, "--endpoints=127.0.0.1:%d" % sidecar.port, "--command-timeout=30s", "--dial-timeout=30s", "endpoint", "health"])
            score.check(sidecar.name + ": a health check without a certificate passes", code == 0, out + err)


def connection_flags(score):
    """These must not affect a client at all."""
    flags = ["--max-concurrent-streams=4", "--grpc-keepalive-min-time=1h", "--grpc-keepalive-interval=1s", "--proxy-protocol=optional",
             "--trusted-proxies=127.0.0.1", "--cors=http://other.test:80", "--enable-console=false", "--enable-v2=false", "--threads=2"]
    everyone = callers(fronts([started(OURS, *flags)], sources=SOURCES, commands=COMMANDS))
    for caller in everyone:
        for _ in range(3):
            caller.watch([("token", "unused")], key=b"idle")
        score.check("%s: calls work beside more streams than one connection allows" % caller, works(caller))
        score.equal("%s: v2 stays off" % caller, ask(caller.front.port, "GET", "/v2/keys/").status, 404)


def without_gateway(score):
    for front in fronts([started(OURS, "--enable-grpc-gateway=false")], sources=SOURCES, commands=COMMANDS):
        status = ask(front.port, "POST", "/v3/kv/range", b'{"key":"aw=="}').status
        score.equal("%s: JSON needs the member's gateway only if it passes as it comes" % front.name, status, 200 if front.source == "mirror" else 404)


def client_limits(score):
    member = started(OURS, "--trusted-proxies=127.0.0.1", "--max-open-requests-per-client=30")
    client = [("X-Forwarded-For", "192.0.2.1")]
    sockets = [JSONSocket(member.client, "/v3/watch", client) for _ in range(30)]
    for socket in sockets:
        socket.send({"create_request": {"key": "aw=="}})
    for front in fronts([member], sources=SOURCES, commands=COMMANDS):
        refusal = ask(front.port, "POST", "/v3/kv/put", b'{"key":"aw=="}', client)
        score.equal("%s: a client above its limit" % front.name, (refusal.status, refusal.get("retry-after")), (503, "1"))
        score.equal("%s: another client" % front.name, failure_of(front.callers[1].call, "KV/Put", key=b"k"), (0, ""))


def trusted_proxy(score):
    """Members see the client behind each source that calls them for one client."""
    log = pathlib.Path(scratch("access"))
    member = started(OURS, "--trusted-proxies=127.0.0.1", "--access-log=%s" % log)
    for number, front in enumerate(fronts([member], commands=tuple(Front.SOURCES))):
        ask(front.port, "POST", "/v3/kv/put", b'{"key":"aw=="}', [("X-Forwarded-For", "192.0.2.%d" % number)])
        score.check("%s: the member logs the client" % front.name, until(lambda number=number: "\n192.0.2.%d " % number in log.read_text()))


Score("member_flags").run([separate_http_port, both_ports_advertised, refused_health_check, token_ttl, certificate_without_a_name, connection_flags,
                           without_gateway, client_limits, trusted_proxy])
