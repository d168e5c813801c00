"""A new cluster with a join secret requires TLS and authentication from its first request, and keeps both. Other clusters stay as they are.

usage: secure_bootstrap.py [part ...]
"""
import contextlib
import shutil
import threading
from collections.abc import Iterator

from support.lib import Score, scratch, scratch_folder, until
from support.secured import PATIENCE_SECONDS, SecuredCluster, SecuredMember, etcdctl, fetch

REQUESTS = [("POST /v3/kv/range", {"key": "YQ==", "serializable": True}), ("POST /v3/kv/put", {"key": "YQ=="}), ("GET /v2/keys/", None)]


@contextlib.contextmanager
def strangers(score: Score, members: list[SecuredMember]) -> Iterator[None]:
    """Anonymous clients call each member, with TLS and without, from before its start until the end of the block."""
    done, statuses = threading.Event(), {}

    def call(member: SecuredMember, scheme: str, request: str, body: dict | None) -> None:
        seen, is_last = statuses.setdefault((member.name, scheme, request), set()), False
        while not is_last:
            is_last = done.wait(0.02)
            seen.add(fetch(f"{scheme}://{member.endpoint}", request, body)[0])

    threads = [threading.Thread(target=call, args=(member, scheme, *request)) for member in members for scheme in ("http", "https") for request in REQUESTS]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        done.set()
        for thread in threads:
            thread.join()
    score.equal("no stranger is served", {call: seen for call, seen in statuses.items() if 200 in seen}, {})
    score.equal("each was refused", [call for call, seen in statuses.items() if not seen & {400, 401}], [])


def check_secured(score: Score, cluster: SecuredCluster, name: str) -> None:
    score.check(f"{name}: authentication is on", "true" in cluster.must("auth", "status"))
    for member in cluster.up():
        score.check(f"{name}: {member} refuses plain text", fetch("http://" + member.endpoint, "GET /version")[0] == 400)
        score.check(f"{name}: {member} refuses anonymous clients", "user name is empty" in fetch("https://" + member.endpoint, *REQUESTS[0])[1])
        score.check(f"{name}: {member} has published https", f"https://{member.endpoint}" in cluster.must("member", "list"))


def static(score: Score) -> None:
    cluster = SecuredCluster(size=2, witness=True, start=False)
    with strangers(score, cluster.members):
        cluster.start()
    check_secured(score, cluster, "a new cluster")
    score.equal("root is the only user", cluster.must("user", "list"), "root\n")
    login = ("POST /v3/auth/authenticate", {"name": "root", "password": "new"})
    score.check("root has no known password", "authentication failed" in fetch(cluster.members[0].url, *login)[1])
    cluster.must("user", "passwd", "root", "--interactive=false", input="new\n")
    score.check("it can be given one", '"token"' in fetch(cluster.members[0].url, *login)[1])


def joining(score: Score) -> None:
    """The learner that the autopilot adds has a plain client URL, and adopts the cluster's mode."""
    cluster = SecuredCluster(size=1, join=True, start=False)
    joiner = SecuredMember(cluster, "m1")
    joiner.scheme = "http"
    with strangers(score, [*cluster.members, joiner]):
        cluster.start()
        cluster.must("cluster", "resize", "2")
        joiner.start()
        cluster.members.append(joiner)
        score.check("it is promoted", until(lambda: cluster.must("member", "list").count(", false") == 2, PATIENCE_SECONDS))
    check_secured(score, cluster, "after a join")
    with strangers(score, [joiner]):
        joiner.kill()
        joiner.start()


def existing(score: Score) -> None:
    """Neither cluster has a key, so only the published URLs show that it is not new."""
    cluster = SecuredCluster(size=1, scheme="http")
    member = cluster.members[0]
    member.kill()
    member.scheme = "https"
    member.start()
    score.equal("a plain cluster stays open", (fetch(member.url, *REQUESTS[0])[0], cluster.must("user", "list")), (200, ""))

    cluster = SecuredCluster(size=1)
    member = cluster.members[0]
    cluster.must("auth", "disable")
    member.kill()
    member.start()
    score.equal("disabled authentication stays off", fetch(member.url, *REQUESTS[0])[0], 200)


def restores(score: Score) -> None:
    """The member's URL says http from the first restore on, so only the restored data can require TLS."""
    backups = scratch_folder("backups")
    cluster = SecuredCluster(size=1, join=True, flags=["--backup-dir", backups])
    member, shop, snapshot = cluster.members[0], cluster.cert("shop", "--read", "/shop/"), scratch("snapshot")
    cluster.must("put", "/shop/hours", "9-17")
    cluster.must("snapshot", "save", snapshot)
    assert until(lambda: cluster.ctl("snapshot", "restore", "--from", backups, "--revision=2", "--data-dir", scratch("trial"))[0] == 0, PATIENCE_SECONDS)
    member.scheme = "http"

    def check(name: str) -> None:
        check_secured(score, cluster, name)
        score.equal(f"{name}: the certificate works", etcdctl(member.endpoint, "get", "/shop/hours", certs=shop), (0, "/shop/hours\n9-17\n"))
        member.stop()

    member.stop()
    shutil.rmtree(member.data)
    member.start(wait=False)
    assert until(lambda: "holds backups" in member.text(), PATIENCE_SECONDS), member.tail()
    with strangers(score, [member]):
        cluster.must("cluster", "restore", "--confirm")
        member.wait_ready()
    check("cluster restore")

    cluster.uses_join, member.flags = False, ["--force-new-cluster", "--backup-dir="]
    with strangers(score, [member]):
        member.start()
    check("a forced start")

    member.data, member.flags = scratch("data"), ["--backup-dir="]
    code, text = member.ctl("snapshot", "restore", snapshot, "--data-dir", member.data, "--name", member.name,
                            "--initial-advertise-peer-urls", member.peer_url, *cluster.bootstrap_flags())
    assert code == 0, text
    with strangers(score, [member]):
        member.start()
    check("snapshot restore")


def restored_plain(score: Score) -> None:
    cluster = SecuredCluster(size=1, scheme="http")
    member, snapshot = cluster.members[0], scratch("snapshot")
    cluster.must("snapshot", "save", snapshot)
    member.stop()
    member.data, member.scheme = scratch("data"), "https"
    code, text = member.ctl("snapshot", "restore", snapshot, "--data-dir", member.data, "--name", member.name,
                            "--initial-advertise-peer-urls", member.peer_url, *cluster.bootstrap_flags())
    assert code == 0, text
    member.start()
    score.equal("an empty store is not secured after a restore", fetch(member.url, *REQUESTS[0])[0], 200)


Score("secure_bootstrap").run([static, joining, existing, restores, restored_plain])
