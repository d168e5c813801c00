"""`etcd proxy --certs-dir` with the files of `etcdctl cert --proxy`, and a standby, in front of a cluster that one secret secures."""
import base64
import contextlib
import http.server
import json
import pathlib
import shutil
import threading

from support import certified
from support.fronts import FrontProcess
from support.lib import OURS, Score, Server, free_port, message, run, scratch, until, value
from support.own_releases import EARLIER
from support.secured import SecuredCluster, SecuredMember, etcdctl, fetch, grpc_client
from support.tenancy import tenant, tenants_text

MIRROR = ("--readonly", "--mirror", "all", "--stale", "1h")
KEYS = {"/shop/hours": "9-17", "/shop/unread": "new", "/bank/pin": "1234"}
ADVICE = "`etcdctl cert NAME --proxy --host HOST`, and start `etcd proxy` with `--certs-dir NAME`"
PERMISSION_DENIED = 7


def stocked(cluster: SecuredCluster | None = None) -> tuple[SecuredCluster, str]:
    """A cluster with `KEYS`, and the files of the user "shop"."""
    cluster = cluster or SecuredCluster(size=1)
    for key, content in KEYS.items():
        cluster.must("put", key, content)
    return cluster, cluster.cert("shop", "--read", "/shop/")


def read(server, certs: str, key: str, anonymous: bool = False) -> str | tuple[int, str]:
    """The value, or the code and text of the error."""
    with contextlib.closing(grpc_client(server.endpoint, certs, anonymous)) as client:
        outcome = client.attempt("KV/Range", key=key.encode(), timeout=10)
    return b"".join(pair.value for pair in outcome[1].kvs).decode() if outcome[0] == "ok" else outcome[1:]


def is_refused(outcome) -> bool:
    return isinstance(outcome, tuple)


def serves(score, title: str, server, certs: str) -> None:
    score.check(title, until(lambda: read(server, certs, "/shop/hours") == "9-17"), read(server, certs, "/shop/hours"))


def replayed(server, certs: str, key: str, anonymous: bool = False) -> list[str]:
    """The values in the first events of a new watch from revision 1. Empty if it is refused or gets none."""
    request = message("WatchRequest")()
    request.create_request.key, request.create_request.start_revision = key.encode(), 1
    with contextlib.closing(grpc_client(server.endpoint, certs, anonymous)) as client, contextlib.suppress(client.grpc.RpcError):
        for reply in client.stream("Watch/Watch", iter([request]), timeout=5):
            if reply.events or reply.canceled:
                return [event.kv.value.decode() for event in reply.events]
    return []


def page(server, path: str, certs: str = "") -> tuple[int, str]:
    return fetch("https://" + server.endpoint, "GET " + path, certs=certs)


def metric(front: FrontProcess, name: str) -> float:
    return value(page(front, "/metrics")[1], "etcd_proxy_mirror_" + name)


def await_saved(front: FrontProcess, count: int) -> None:
    assert until(lambda: (metric(front, "following"), metric(front, "saved_users")) == (1, count)), front.tail()


def restarted(front: FrontProcess) -> FrontProcess:
    front.stop()
    return FrontProcess(front.process.args, front.port)


def proxy_without_files(*flags: str) -> FrontProcess:
    port = free_port()
    return FrontProcess([OURS, "proxy", "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"), *flags], port)


def settings(score):
    cluster, shop = stocked()
    edge, port, config = cluster.cert("edge", "--proxy", "--host", "127.0.0.1"), free_port(), pathlib.Path(scratch("proxy.yml"))
    command = [OURS, "proxy", "--endpoints", cluster.endpoints, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"), *MIRROR]
    config.write_text(run([*command, "--print-config"], env={"ETCD_PROXY_CERTS_DIR": edge})[1])
    front = FrontProcess([OURS, "proxy", "--config-file", str(config)], port)
    serves(score, "the variable is printed, and the file starts the proxy", front, shop)
    config.write_text(config.read_text() + "drain-timeout: 1s\n")
    score.equal("a reload succeeds", run([OURS, "reload", str(front.process.pid)])[0], 0)
    cluster.must("user", "delete", "edge")
    score.check("the files are revoked", until(lambda: is_refused(read(front, shop, "/shop/hours"))))
    shutil.copytree(cluster.cert("edge", "--proxy", "--host", "127.0.0.1"), edge, dirs_exist_ok=True)
    serves(score, "new files take effect without a restart", front, shop)
    await_saved(front, 1)
    for flags, text in [(["--certs-dir", shop], "was issued for a client"), (["--certs-dir", scratch("absent")], "no such file"),
                        (["--certs-dir", edge, "--cacert", "ca.pem"], "--certs-dir cannot be used with --cacert")]:
        code, out, err = run([*command, *flags, "--check-config"])
        score.check("refused: " + text, code != 0 and text in out + err, err)


def permissions(score):
    cluster, shop = stocked()
    edge = cluster.cert("edge", "--proxy", "--host", "127.0.0.1")
    cluster.must("user", "add", "ann:pw")
    cluster.must("user", "grant-role", "ann", "root")
    for flags in [(), ("--share",), MIRROR]:
        front, title = cluster.proxy(*flags, certs=edge), " ".join(flags) or "no flags"
        serves(score, f"{title}: a certificate reads its keys", front, shop)
        if flags == MIRROR:
            await_saved(front, 1)
        score.equal(f"{title}: and no others", read(front, shop, "/bank/pin")[0], PERMISSION_DENIED)
        score.equal(f"{title}: it watches them", replayed(front, shop, "/shop/hours"), ["9-17"])
        score.equal(f"{title}: plain HTTP reads them", page(front, "/kv/shop/hours", shop), (200, "9-17"))
        for who, certs, anonymous in [("an anonymous client", shop, True), ("a proxy's certificate", edge, False)]:
            score.check(f"{title}: {who} reads nothing", is_refused(read(front, certs, "/bank/pin", anonymous)))
            score.equal(f"{title}: {who} watches nothing", replayed(front, certs, "/bank/pin", anonymous), [])
        for request, body in [("GET /kv/bank/pin", None), ("POST /v3/kv/range", {"key": base64.b64encode(b"/bank/pin").decode()}),
                              ("POST /v3/lease/grant", {"TTL": 60}), ("POST /v3/cluster/member/list", {})]:
            status, text = fetch("https://" + front.endpoint, request, body)
            # A readonly proxy lists only itself.
            score.check(f"{title}: anonymous {request}", status in (400, 401, 403) or flags == MIRROR and "member" in request, (status, text))
        score.check(f"{title}: the secret is not root here", etcdctl(front.endpoint, "get", "/bank/pin", secret=cluster.secret)[0] != 0)
        code, text = etcdctl("https://" + front.endpoint, "--cacert", shop + "/ca.crt", "--user", "ann:pw", "get", "/bank/pin")
        score.check(f"{title}: a password needs no certificate", code == 0 and "1234" in text, text)
        score.equal(f"{title}: neither does a load balancer", page(front, "/readyz")[0], 200)
        front.stop()


def outage(score):
    cluster, shop = stocked()
    front = cluster.proxy(*MIRROR)
    serves(score, "before the outage", front, shop)
    await_saved(front, 1)
    cluster.kill()
    for title in ["during the outage", "after a restart in it"]:
        score.check(f"{title}: a key that was never read", until(lambda: read(front, shop, "/shop/unread") == "new"), front.tail())
        score.equal(f"{title}: no other keys", read(front, shop, "/bank/pin")[0], PERMISSION_DENIED)
        score.check(f"{title}: nothing for an anonymous client", is_refused(read(front, shop, "/shop/hours", anonymous=True)))
        score.equal(f"{title}: etcdctl", etcdctl(front.endpoint, "get", "/shop/hours", "--print-value-only", certs=shop), (0, "9-17\n"))
        score.equal(f"{title}: ready", page(front, "/readyz")[0], 200)
        with contextlib.closing(grpc_client(front.endpoint, shop)) as client:
            for key, is_allowed in [(b"/shop/unread", True), (b"/bank/pin", False)]:
                request = message("WatchRequest")(create_request={"key": key})
                reply = next(client.stream("Watch/Watch", iter([request]), timeout=20))
                score.equal(f"{title}: a new watch of {key}", reply.canceled, not is_allowed)
        front = restarted(front)
    cluster.start().must("put", "/shop/hours", "closed")
    score.check("the cluster is back", until(lambda: read(front, shop, "/shop/hours") == "closed"), front.tail())


def recreated_user(score):
    cluster, old = stocked()
    front = cluster.proxy(*MIRROR)
    serves(score, "the first certificate", front, old)
    await_saved(front, 1)
    cluster.must("user", "delete", "shop")
    await_saved(front, 0)
    new = cluster.cert("shop", "--read", "/shop/")
    serves(score, "the new certificate", front, new)
    await_saved(front, 1)
    score.check("the old one reads nothing", "revoked" in read(front, old, "/shop/hours")[1])
    score.equal("and watches nothing", replayed(front, old, "/shop/hours"), [])
    cluster.kill()
    for title in ["during an outage", "after a restart in it"]:
        serves(score, f"{title}: the new certificate", front, new)
        score.check(f"{title}: the old one reads nothing", is_refused(read(front, old, "/shop/hours")))
        score.equal(f"{title}: and watches nothing", replayed(front, old, "/shop/hours"), [])
        front = restarted(front)


def deleted_proxy(score):
    cluster, shop = stocked()
    front = cluster.proxy(*MIRROR)
    serves(score, "before the deletion", front, shop)
    await_saved(front, 1)
    cluster.must("user", "delete", "edge")
    score.check("the log explains it", until(lambda: "the mirror drops its copy" in front.text()), front.tail())
    cluster.cert("edge", "--proxy", "--host", "127.0.0.1")
    score.check("a new user of that name does not revive it", "proxy's certificate was revoked" in read(front, shop, "/shop/hours")[1])
    score.equal("the proxy is not ready", page(front, "/readyz")[0], 503)
    cluster.kill()
    score.check("it serves nothing in an outage", is_refused(read(front, shop, "/shop/hours")))
    front.kill()
    score.check("nor after a crash in it", is_refused(read(FrontProcess(front.process.args, front.port), shop, "/shop/hours")))


def tenants(score):
    cluster, path = SecuredCluster(size=1), pathlib.Path(scratch("tenants.yml"))
    path.write_text(tenants_text([tenant("shop")]))
    old = cluster.cert("shop", "--read", "/shop/", "--write", "/shop/")
    cluster.must("user", "delete", "shop")
    new = cluster.cert("shop", "--read", "/shop/", "--write", "/shop/")
    front = cluster.proxy("--tenants-file", str(path))
    assert until(lambda: etcdctl(front.endpoint, "put", "hours", "9-17", certs=new)[0] == 0), front.tail()
    for title, certs, is_allowed in [("the old certificate", old, False), ("the new one", new, True)]:
        for words in [("get", "hours"), ("compact", "2")]:
            score.equal(f"{title}: {words[0]}", etcdctl(front.endpoint, *words, certs=certs)[0] == 0, is_allowed)
        score.equal(f"{title}: the usage", page(front, "/proxy/tenants", certs)[0], 200 if is_allowed else 403)
    score.equal("leaving the certificate out does not show all tenants' metrics", page(front, "/metrics")[0], 403)


def sources(score):
    registry = Server(OURS, flags=["--serve-discovery"])
    token = fetch(registry.url, "GET /new?size=1")[1].strip()
    for scheme, peer_scheme in [("https", "http"), ("https", "https"), ("http", "http")]:
        cluster = SecuredCluster(size=1, scheme=scheme, peer_scheme=peer_scheme, start=False)
        member = cluster.members[0]
        ways = [("--join", member.peer_url), ("--endpoints", "http://" + member.endpoint), ("--tcp", "--join", member.peer_url)]
        if peer_scheme == "https":
            member.bootstrap = ["--discovery", token]
            ways.append(("--discovery", token))
        _, shop = stocked(cluster.start())
        edge = cluster.cert("edge", "--proxy", "--host", "127.0.0.1")
        for flags in ways:
            front = cluster.proxy(*flags, certs=edge)
            serves(score, f"{scheme} clients, {peer_scheme} peers, {' '.join(flags[:-1])}", front, shop)
            front.stop()
        cluster.kill()


class PeerPort(http.server.ThreadingHTTPServer):
    """Repeats a member's public pages, with another client URL in its list."""

    def __init__(self, member: SecuredMember, client_url: str) -> None:
        history, members = (json.loads(fetch(member.peer_url, "GET " + path)[1]) for path in ("/history", "/members"))

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                body = json.dumps(members if self.path == "/members" else history).encode()
                self.send_response(200)
                self.send_header("X-Etcd-Cluster-ID", history["cluster"])
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_) -> None:
                pass

        super().__init__(("127.0.0.1", 0), Handler)
        self.url = "http://127.0.0.1:%d" % self.server_port
        members[0].update(peerURLs=[self.url], clientURLs=[client_url])
        threading.Thread(target=self.serve_forever, daemon=True).start()


def wrong_lists(score):
    cluster, shop = stocked()
    member, other, plain = cluster.members[0], cluster.proxy(), Server(OURS)
    certs = cluster.cert("second", "--proxy", "--host", "127.0.0.1")
    with PeerPort(member, "http://" + member.endpoint) as peer:
        serves(score, "a member that is listed with http is called with TLS", cluster.proxy("--join", peer.url, certs=certs), shop)
        peer.shutdown()
    for title, url, reason in [("another proxy", "https://" + other.endpoint, "the server is no member"),
                               ("a server without TLS", plain.url, "marked endpoint https://" + plain.endpoint + " unavailable")]:
        with PeerPort(member, url) as peer:
            front = cluster.proxy("--join", peer.url, certs=certs)
            score.check(f"{title} is rejected", until(lambda: reason in front.text()), front.tail())
            score.check(f"{title} gets no request", page(front, "/version")[0] in (502, 503))
            peer.shutdown()


def missing_files(score):
    cluster = SecuredCluster(size=1)
    member = cluster.members[0]
    for flags in [("--endpoints", member.endpoint), ("--endpoints", member.endpoint, *MIRROR), ("--endpoints", member.url),
                  ("--join", member.peer_url)]:
        front = proxy_without_files(*flags)
        score.check(f"{flags[0]}: the log says what to do", until(lambda: ADVICE in front.text()), front.tail())
        front.stop()
    front = cluster.proxy(certs=SecuredCluster(size=1).cert("edge", "--proxy", "--host", "127.0.0.1"))
    score.check("files of another secret", until(lambda: "another join secret" in front.text()), front.tail())


def external_ca(score):
    members, directory, port = certified.start_members([OURS]), pathlib.Path(scratch("certs")), free_port()
    directory.mkdir()
    for name, source in [("ca.crt", certified.CA), ("tls.crt", certified.pair("")), ("tls.key", certified.pair(""))]:
        shutil.copy(source, directory / name)
    command = [OURS, "proxy", "--listen-addr", f"127.0.0.1:{port}", "--certs-dir", str(directory), "--endpoints"]
    front = FrontProcess([*command, members[0].endpoint], port)
    score.equal("both sides use the files", etcdctl(front.endpoint, "put", "a", "1", certs=str(directory)), (0, "OK\n"))
    score.equal("a client needs a certificate", page(front, "/version")[0], 0)
    score.check("plain endpoints are refused", "begin with http://" in run([*command, "http://" + members[0].endpoint, "--check-config"])[2])


def start_standby(cluster: SecuredCluster) -> SecuredMember:
    standby = SecuredMember(cluster, "spare", ["--discovery-fallback", "proxy"])
    standby.scheme = "http"
    standby.start(wait=False)
    assert until(lambda: "ready: read-write proxy" in standby.text()), standby.tail()
    return standby


def standby(score):
    cluster, old = stocked(SecuredCluster(size=1, join=True))
    cluster.must("user", "delete", "shop")
    shop, spare = cluster.cert("shop", "--read", "/shop/"), start_standby(cluster)
    serves(score, "a certificate reads its keys", spare, shop)
    score.equal("and no others", read(spare, shop, "/bank/pin")[0], PERMISSION_DENIED)
    score.check("a revoked one reads nothing", is_refused(read(spare, old, "/shop/hours")))
    score.check("nor does an anonymous client", is_refused(read(spare, shop, "/shop/hours", anonymous=True)))
    score.equal("the secret is root", spare.ctl("user", "list")[0], 0)
    score.equal("plain text is refused", fetch(spare.url, "GET /version")[0], 400)


def plain_standby(score):
    cluster = SecuredCluster(size=1, scheme="http", join=True)
    spare = start_standby(cluster)

    def plain_status() -> int:
        return fetch(spare.url, "GET /version")[0]

    score.equal("plain text is served", etcdctl(spare.endpoint, "put", "a", "1"), (0, "OK\n"))
    score.equal("so is the secret", spare.ctl("put", "a", "2"), (0, "OK\n"))
    cluster.must("cluster", "client-tls", "on")
    score.check("the standby follows the cluster to TLS", until(lambda: plain_status() == 400), spare.tail())
    score.equal("and serves with it", spare.ctl("put", "a", "3"), (0, "OK\n"))
    cluster.must("cluster", "client-tls", "off")
    score.check("and back", until(lambda: plain_status() == 200), spare.tail())


def earlier_release(score):
    """A standby beside a member that accepts no TLS."""
    cluster = SecuredCluster(size=1, scheme="http", join=True, start=False)
    cluster.members[0].binary = EARLIER
    spare = start_standby(cluster.start())
    score.check("plain text is served", until(lambda: etcdctl(spare.endpoint, "put", "a", "1") == (0, "OK\n")), spare.tail())
    score.equal("so is the secret", spare.ctl("put", "a", "2"), (0, "OK\n"))


if __name__ == "__main__":
    Score("issued_proxy").run([settings, permissions, outage, recreated_user, deleted_proxy, tenants, sources, wrong_lists, missing_files,
                               external_ca, standby, plain_standby, earlier_release])
