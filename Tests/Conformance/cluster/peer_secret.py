"""With a secret, the peer port serves only those who have it. A new cluster starts that way, and an existing one closes when all members have it.

usage: peer_secret.py [CASE ...]
"""
import contextlib
import json
import os
import re
import shlex
import shutil

from support.clusters import PATIENT_ETCDCTL
from support.lib import NEWER, OURCTL, OURS, Client, Score, Server, need_newer, run, scratch, until
from support.peer_port import CLOSED, OPEN, peer_certificate
from support.secured import PATIENCE_SECONDS, SecuredCluster, SecuredMember, etcdctl, fetch, grpc_client, new_secret

VALUE = "the-hidden-value"
# The status with which a closed port asks for TLS with the secret.
UPGRADE_REQUIRED = 426


def callers(cluster: SecuredCluster) -> dict[str, tuple[str, str]]:
    """The scheme and the certificate of each caller that lacks the secret."""
    # A port with an `https` URL takes no plain text at all.
    plain = {"plain text": ("http", "")} if cluster.peer_scheme == "http" else {}
    return {**plain, "TLS without a certificate": ("https", ""), "another secret": ("https", peer_certificate(new_secret())),
            "a client with the root role": ("https", cluster.cert("admin", "--role", "root")),
            "a proxy": ("https", cluster.cert("edge", "--proxy", "--host", "127.0.0.1"))}


def status(member: SecuredMember, request: str, scheme: str = "http", certs: str = "") -> int:
    return fetch(f"{scheme}://127.0.0.1:{member.peer}", request, certs=certs)[0]


def check_closed(score: Score, member: SecuredMember, strangers: dict[str, tuple[str, str]] = {"plain text": ("http", "")}) -> None:
    for title, caller in strangers.items():
        served = {request: code for request in CLOSED if (code := status(member, request, *caller)) != UPGRADE_REQUIRED}
        score.equal(f"{member} refuses {title}", served, {})
    score.equal(f"{member} serves a peer with the secret", status(member, "GET /diagnosis", "https", peer_certificate(member.secret)), 200)


def await_state(members: list[SecuredMember], state: str) -> None:
    def states() -> list[str | None]:
        return [member.page("/status").get("peerPort") for member in members]
    assert until(lambda: set(states()) == {state}, PATIENCE_SECONDS), (state, members, states())


def read(member: SecuredMember) -> str:
    return member.ctl("get", "key", "--print-value-only")[1].strip()


def check_clients(score: Score, cluster: SecuredCluster, value: str = VALUE) -> None:
    """With `https` client URLs, the cluster requires TLS and authentication. With `http`, it requires neither."""
    for member in cluster.up():
        score.equal(f"{member} has the key", read(member), value)
        replies = {scheme: fetch(f"{scheme}://{member.endpoint}", "POST /v3/kv/range", {"key": "a2V5"}) for scheme in ("http", "https")}
        score.equal(f"the schemes in which {member} serves anonymous clients", [scheme for scheme, reply in replies.items() if reply[0] == 200],
                    ["http", "https"] if cluster.scheme == "http" else [])
    urls = [url for entry in json.loads(cluster.must("member", "list", "-w", "json"))["members"] for url in entry.get("clientURLs", [])]
    score.equal("the scheme of the published client URLs", {url.split(":")[0] for url in urls}, {cluster.scheme})


def check_new_cluster(score: Score, cluster: SecuredCluster) -> None:
    cluster.must("put", "key", VALUE)
    check_clients(score, cluster)
    strangers = callers(cluster)
    for member in cluster.everyone:
        check_closed(score, member, strangers)
        for title, (scheme, certs) in strangers.items():
            score.equal(f"{member} lists the members for {title}", [status(member, request, scheme, certs) for request in OPEN], [200] * len(OPEN))
    address = "127.0.0.1:%d" % cluster.members[0].peer
    peer = peer_certificate(cluster.secret)
    for title, (scheme, certs) in strangers.items():
        if certs:
            # A client that does not trust the peer CA would give up before it sends its request.
            shutil.copy(os.path.join(peer, "ca.crt"), certs)
        client = Client(address) if scheme == "http" else grpc_client(address, certs or peer, anonymous=not certs)
        with contextlib.closing(client):
            outcome = client.attempt("KV/Range", key=b"key", timeout=20)
        score.check(f"gRPC at the peer port refuses {title}", outcome[0] == "error" and re.search("426|join secret", outcome[2]), outcome)


def static_list(score: Score) -> None:
    for scheme, peer_scheme in (("http", "http"), ("https", "http"), ("https", "https")):
        cluster = SecuredCluster(2, scheme, witness=True, peer_scheme=peer_scheme)
        check_new_cluster(score, cluster)
        cluster.members[0].stop()
        score.check("the witness completes the quorum", until(lambda cluster=cluster: cluster.ctl("put", "other", "1")[0] == 0, PATIENCE_SECONDS))
        cluster.kill()


def discovery_url(score: Score) -> None:
    service = Server(OURS, flags=["--serve-discovery"])
    for scheme in ("http", "https"):
        cluster, token = SecuredCluster(2, scheme, start=False), service.get("/new?size=2")
        for member in cluster.members:
            member.bootstrap = ["--discovery", token]
        check_new_cluster(score, cluster.start())
        cluster.kill()


def joining(score: Score) -> None:
    for scheme in ("http", "https"):
        cluster = SecuredCluster(2, scheme, join=True, flags=["--join-bootstrap=manual"], start=False)
        first, second = cluster.members
        for member in cluster.members:
            member.start(wait=False)
        assert until(lambda first=first: "cluster init" in first.ctl("cluster", "status")[1], PATIENCE_SECONDS), first.tail()
        check_closed(score, first)
        code, text = etcdctl(first.peer_url, "cluster", "init", secret=new_secret())
        score.check("another secret bootstraps nothing", code != 0 and "give the join secret of that cluster" in text, text)
        code, text = etcdctl(first.peer_url, "cluster", "init", secret=cluster.secret)
        score.check("the secret does, at a peer URL", code == 0 and "is running" in text, text)
        for member in cluster.members:
            member.wait_ready()
        check_new_cluster(score, cluster)

        # Its own client URLs say the opposite of the cluster's mode.
        standby = SecuredMember(cluster, "standby")
        standby.scheme = "http" if scheme == "https" else "https"
        standby.start(wait=False)
        assert until(lambda standby=standby: "is a standby" in standby.ctl("cluster", "status")[1], PATIENCE_SECONDS), standby.tail()
        check_closed(score, standby, callers(cluster))
        cluster.must("cluster", "resize", "3")
        standby.wait_ready()
        score.check("the standby joins", until(lambda standby=standby: read(standby) == VALUE, PATIENCE_SECONDS), standby.tail())
        check_closed(score, standby)
        score.equal("and adopts the cluster's mode", standby.page("/status").get("clientTLS"), second.page("/status")["clientTLS"])
        standby.kill()
        cluster.kill()


def other_secret(score: Score) -> None:
    cluster = SecuredCluster(1, join=True)
    cluster.must("put", "key", VALUE)
    cluster.must("cluster", "resize", "2")
    stranger = SecuredMember(cluster, "stranger")
    stranger.secret = new_secret()
    stranger.start(wait=False)
    score.check("a process with another secret says why it waits",
                until(lambda: re.search("secret.* differs", stranger.ctl("cluster", "status")[1]), PATIENCE_SECONDS), stranger.ctl("cluster", "status"))
    score.check("and has no data", not os.path.exists(stranger.data + "/member/wal") and "stranger" not in cluster.must("member", "list"))
    stranger.kill()

    learner = cluster.announce(SecuredMember(cluster, "learner"), "--learner")
    for title, secret, reason in (("another secret", stranger.secret, "another join secret"), ("no secret", "", "set --join-secret-file")):
        learner.secret, learner.scheme, learner.log = secret, "http", scratch("log")
        learner.start(wait=False)
        score.check(f"an added member with {title} is told so", until(lambda: re.search(reason, learner.text())), learner.tail())
        learner.kill()
        score.equal("and gets no data", run(["grep", "-rl", VALUE, learner.data])[1], "")
    learner.secret = cluster.secret
    learner.start(wait=False)
    score.check("with the secret it does", until(lambda: VALUE in learner.ctl("get", "key", "--consistency=s")[1], PATIENCE_SECONDS), learner.tail())


def listed_with_other_secret(score: Score) -> None:
    cluster = SecuredCluster(size=2, join=True, start=False)
    stranger = cluster.members[1]
    stranger.secret = new_secret()
    for member in cluster.members:
        member.start(wait=False)
    score.check("the log blames the secret", until(lambda: "the caller has another join secret" in stranger.text(), PATIENCE_SECONDS), stranger.tail())


def restart(member: SecuredMember, secret: str) -> None:
    member.stop()
    member.secret = secret
    member.start()


def rollout(score: Score) -> None:
    cluster, secret = SecuredCluster(2, "http", witness=True, secret=""), new_secret()
    first, second = cluster.members
    cluster.must("put", "key", VALUE)
    score.check("without a secret, the doctor does not mention the peer port", "peer port" not in cluster.ctl("doctor")[1])
    for member in cluster.members:
        restart(member, secret)
    cluster.secret = secret
    for witness_secret, reason in (("", "without the secret"), (new_secret(), "another secret")):
        restart(cluster.witness, witness_secret)
        score.check(f"the doctor names a witness that has not proved the secret: {reason}",
                    until(lambda reason=reason: re.search(rf"\bw\b.*{reason}", cluster.ctl("doctor")[1]), PATIENCE_SECONDS), cluster.ctl("doctor"))
        code, text = cluster.ctl("cluster", "peer-port", "close")
        score.check("so does a refused `peer-port close`", code != 0 and re.search(r"\bw\b", text), text)
        score.equal("the port stays open", [status(member, "GET /status") for member in cluster.members], [200, 200])
    restart(cluster.witness, secret)
    await_state(cluster.everyone, "closed")
    for member in cluster.everyone:
        check_closed(score, member)
    check_clients(score, cluster)
    score.check("the doctor is content", until(lambda: "peer port" not in cluster.ctl("doctor")[1]), cluster.ctl("doctor"))

    second.stop()
    second.secret = ""
    code, _, text = run(second.arguments())
    score.check("a start without the secret is refused", code == 1 and "--join-secret-file" in text and "peer-port open" in text, text)
    second.secret = secret
    first.stop()
    first.start(wait=False).wait_port(first.peer, PATIENCE_SECONDS)
    score.equal("a restarted member is closed before it has a quorum", status(first, "GET /status"), UPGRADE_REQUIRED)


def reopening(score: Score) -> None:
    need_newer()
    cluster = SecuredCluster(3, "http")
    first, _, last = cluster.members
    cluster.must("put", "key", VALUE)
    cluster.must("user", "add", "root:password")
    for title, words, secret in (("no credentials", [], ""), ("root's password", ["--user=root:password"], ""), ("another secret", [], new_secret())):
        code, text = etcdctl(first.endpoint, "cluster", "peer-port", "open", *words, secret=secret)
        score.check(f"{title} cannot open the port", code != 0 and "secret" in text and status(first, "GET /status") == UPGRADE_REQUIRED, text)
    last.stop()
    code, text = cluster.ctl("cluster", "peer-port", "open")
    score.check("the command names a member that is down", code != 0 and last.name in text, text)
    last.start()
    await_state(cluster.members, "heldOpen")
    score.equal("which opens when it returns", status(last, "GET /status"), 200)
    restart(last, "")
    score.equal("it then runs without the secret", read(last), VALUE)
    restart(last, cluster.secret)

    go = cluster.announce(SecuredMember(cluster, "go"), "--learner")
    go.binary, go.secret = NEWER, ""
    go.start(wait=False)
    score.check("a Go member joins", until(lambda: VALUE in go.ctl("get", "key", "--consistency=s")[1], PATIENCE_SECONDS), go.tail())
    code, text = cluster.ctl("cluster", "peer-port", "close")
    score.check("and keeps the port open", code != 0 and re.search(r"\bgo\b", text), text)
    cluster.must("member", "remove", re.search(r"(?m)^(\w+), \w+, go,", cluster.must("member", "list"))[1])
    cluster.must("cluster", "peer-port", "close")
    for member in cluster.members:
        check_closed(score, member)


def order(endpoint: str, secret: str, *words: str) -> None:
    """Runs `etcdctl cluster …` until it shows a plan, and then the confirmation that the plan prints."""
    def plan() -> str:
        return etcdctl(endpoint, "cluster", *words, secret=secret)[1]
    printed = until(lambda: re.search(r"(?m)^ +(.*etcdctl .*--confirm.*)$", plan()), PATIENCE_SECONDS)
    assert printed, plan()
    code, out, err = run(["env", *(OURCTL if word == "etcdctl" else word for word in shlex.split(printed[1]))], env=PATIENT_ETCDCTL, timeout=180)
    assert code == 0, out + err


def recovery(score: Score) -> None:
    """Neither a restore nor a recovery opens a port."""
    cluster, snapshot = SecuredCluster(2, join=True), scratch("snapshot")
    first, second = cluster.members

    def check(value: str) -> None:
        assert until(lambda: all(read(member) == value for member in cluster.up()), PATIENCE_SECONDS), list(map(read, cluster.up()))
        check_clients(score, cluster, value)
        for member in cluster.up():
            check_closed(score, member)
    cluster.must("put", "key", "saved")
    assert first.ctl("snapshot", "save", snapshot)[0] == 0
    cluster.must("put", "key", "later")
    order(first.endpoint, cluster.secret, "restore", snapshot)
    check("saved")
    cluster.must("put", "key", "kept")
    second.kill()
    order(first.peer_url, cluster.secret, "recover", first.name, "--force")
    check("kept")
    second.start(wait=False)
    check("kept")

    cluster.kill()
    cluster = SecuredCluster(2, secret=cluster.secret, start=False)
    for member in cluster.members:
        code, text = etcdctl(member.endpoint, "snapshot", "restore", snapshot, "--data-dir", member.data, "--name", member.name,
                             "--initial-advertise-peer-urls", member.peer_url, *cluster.bootstrap_flags())
        assert code == 0, text
    first = cluster.members[0].start(wait=False)
    first.wait_port(first.peer, PATIENCE_SECONDS)
    score.equal("a restored directory is closed before it has a quorum", status(first, "GET /status"), UPGRADE_REQUIRED)
    cluster.members[1].start()
    check("saved")


Score("peer_secret").run([static_list, discovery_url, joining, other_secret, listed_with_other_secret, rollout, reopening, recovery])
