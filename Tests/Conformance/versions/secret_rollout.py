"""A running cluster adopts the protection of its secret under load, and gives it up again.

usage: secret_rollout.py [CASE ...]
"""
import json
import re
import threading

from support.fronts import FrontProcess
from support.lib import OURS, Client, Score, free_port, need, scratch, started, until
from support.own_releases import EARLIER
from support.secured import PATIENCE_SECONDS, SecuredCluster, SecuredMember, etcdctl, fetch, grpc_client, new_secret

RECONNECT_SOON = [("grpc.max_reconnect_backoff_ms", 200)]


class Writer(threading.Thread):
    """Writes new keys through its clients in turn."""

    def __init__(self, clients: dict[str, Client]) -> None:
        super().__init__(daemon=True)
        self.clients, self.is_stopped = clients, threading.Event()
        self.acknowledged: dict[str, list[str]] = {name: [] for name in clients}
        self.errors: list[tuple] = []
        started(self)
        self.start()
        self.await_progress()

    def run(self) -> None:
        for number in range(1_000_000):
            for name, client in self.clients.items():
                if self.is_stopped.wait(0.02):
                    return
                key = f"load/{name}/{number}"
                outcome = client.attempt("KV/Put", key=key.encode(), timeout=20)
                if outcome[0] == "ok":
                    self.acknowledged[name].append(key)
                else:
                    self.errors.append((key, *outcome[1:]))

    def await_progress(self) -> None:
        """The second write through each client has begun after this call."""
        goals = {name: len(keys) + 2 for name, keys in self.acknowledged.items()}
        assert until(lambda: all(len(self.acknowledged[name]) >= goal for name, goal in goals.items()), PATIENCE_SECONDS), self.errors[-5:]

    def kill(self) -> None:
        self.is_stopped.set()
        self.join()

    def check(self, score: Score, cluster: SecuredCluster) -> None:
        self.await_progress()
        self.kill()
        for member in cluster.members:
            stored = member.ctl("get", "--prefix", "load/", "--keys-only")[1].split()
            score.equal(f"{member} has all acknowledged writes", {key for keys in self.acknowledged.values() for key in keys} - set(stored), set())


def is_closed(member: SecuredMember) -> bool:
    return fetch(member.peer_url, "GET /status")[0] == 426


def upgrade_and_rollback(score: Score, has_automatic_tls: bool = False) -> None:
    """The data members and the proxy keep their command lines. The witness of 0.6.0 has no secret, because it runs without `--join`."""
    need(EARLIER, "the last release")
    cluster = SecuredCluster(2, "http", join=True, start=False)
    proxy_flags = []
    if has_automatic_tls:
        cluster.peer_scheme, proxy_flags = "https", ["--peer-insecure-skip-tls-verify"]
        cluster.flags.append("--peer-auto-tls")
    proxy_flags += ["--join", ",".join(member.peer_url for member in cluster.members)]
    for member in cluster.members:
        member.binary = EARLIER
    cluster.start()
    witness = cluster.witness = cluster.announce(SecuredMember(cluster, "w", ["--witness"]), "--witness")
    witness.binary, witness.secret = EARLIER, ""
    witness.start()
    port, directory = free_port(), scratch("proxy")

    def start_proxy(binary: str) -> FrontProcess:
        return FrontProcess([binary, "proxy", "--listen-addr", f"127.0.0.1:{port}", "--data-dir", directory, *proxy_flags], port)
    proxy = start_proxy(EARLIER)
    writer = Writer({"proxy": Client(proxy.endpoint, options=RECONNECT_SOON),
                     **{member.name: Client(member.endpoint, options=RECONNECT_SOON) for member in cluster.members}})

    def restart(member: SecuredMember, binary: str) -> None:
        member.stop()
        member.binary = binary
        member.start()
        writer.await_progress()
        # The next member may stop only when the leader no longer relies on the witness.
        assert until(lambda: "failure tolerance 1" in cluster.ctl("doctor")[1], PATIENCE_SECONDS), cluster.ctl("doctor")

    for member in cluster.everyone:
        restart(member, OURS)
        score.equal(f"after the upgrade of {member}, no port is closed", list(filter(is_closed, cluster.everyone)), [])
    score.check("the doctor names the witness", until(lambda: re.search(r"\bw\b.*without the secret", cluster.ctl("doctor")[1])), cluster.ctl("doctor"))
    witness.secret = cluster.secret
    restart(witness, OURS)
    score.check("with its secret, all ports close", until(lambda: all(map(is_closed, cluster.everyone)), PATIENCE_SECONDS))
    score.equal("clients still need neither TLS nor a user", etcdctl(cluster.endpoints, "put", "key", "value"), (0, "OK\n"))
    for binary in (EARLIER, OURS):
        # Without its saved state, the proxy has only the closed peer ports to find the members.
        proxy.stop()
        directory = scratch("proxy")
        proxy = start_proxy(binary)
        writer.await_progress()

    cluster.must("cluster", "peer-port", "open")
    proxy.stop()
    proxy = start_proxy(EARLIER)
    witness.secret = ""
    for member in reversed(cluster.everyone):
        restart(member, EARLIER)
    writer.check(score, cluster)


def with_automatic_peer_tls(score: Score) -> None:
    upgrade_and_rollback(score, has_automatic_tls=True)


def closing_under_load(score: Score) -> None:
    """A proposal that is lost with a follower's unproven connection would time out."""
    cluster = SecuredCluster(3, "http")
    writers = [Writer({member.name: Client(member.endpoint)}) for member in cluster.members]
    for member in cluster.members:
        for state in ("open", "close"):
            code, text = member.ctl("cluster", "peer-port", state)
            assert code == 0, text
            for writer in writers:
                writer.await_progress()
    for writer in writers:
        writer.check(score, cluster)
        score.equal("no write has failed", writer.errors, [])


def client_tls(score: Score) -> None:
    """The cluster began without a secret. Its clients move to TLS before it requires that."""
    cluster = SecuredCluster(3, "http", secret="")
    cluster.must("put", "key", "value")
    cluster.secret = new_secret()
    for member in cluster.members:
        code, text = cluster.ctl("cluster", "client-tls", "on")
        score.check(f"the command is refused while {member} lacks the secret", code != 0 and member.name in text, text)
        member.stop()
        member.secret = cluster.secret
        member.start()
    certs = cluster.cert("app", "--read", "load/", "--write", "load/")
    proxy = cluster.proxy()
    assert until(lambda: etcdctl(proxy.endpoint, "put", "load/first", "", certs=certs)[0] == 0, PATIENCE_SECONDS), proxy.tail()
    assert until(lambda: all(map(is_closed, cluster.members)), PATIENCE_SECONDS)
    writer = Writer({"proxy": grpc_client(proxy.endpoint, certs), **{member.name: grpc_client(member.endpoint, certs) for member in cluster.members}})

    def schemes() -> set[str]:
        return {url.split(":")[0] for entry in json.loads(cluster.must("member", "list", "-w", "json"))["members"] for url in entry["clientURLs"]}
    for state, scheme in (("on", "https"), ("off", "http")):
        cluster.must("cluster", "client-tls", state)
        score.equal(f"client-tls {state}: the members that serve plain text when the command returns",
                    [member for member in cluster.members if fetch(member.url, "POST /v3/kv/range", {"key": "a2V5"})[0] == 200],
                    [] if state == "on" else cluster.members)
        score.check(f"client-tls {state}: the members publish {scheme} URLs", until(lambda scheme=scheme: schemes() == {scheme}), schemes())
        writer.await_progress()
    writer.check(score, cluster)
    score.equal("no call of a TLS client has failed", writer.errors, [])


Score("secret_rollout").run([upgrade_and_rollback, with_automatic_peer_tls, closing_under_load, client_tls])
