"""A new cluster with a join secret requires TLS and authentication from its first request, and keeps both. Other clusters stay as they are.

usage: secure_bootstrap.py [part ...]
"""
import contextlib
import pathlib
import re
import shutil
import threading
from collections.abc import Iterator

from support.lib import Score, scratch, scratch_folder, until
from support.secured import PATIENCE_SECONDS, SecuredCluster, SecuredMember, etcdctl, fetch

REQUESTS = [("POST /v3/kv/range", {"key": "YQ==", "serializable": True}), ("POST /v3/kv/put", {"key": "YQ=="}), ("GET /v2/keys/", None)]
WARNING = "this new cluster has no authentication"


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
    score.equal("no member warns", [member for member in cluster.everyone if WARNING in member.text()], [])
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


def warnings(score: Score) -> None:
    member = SecuredCluster(size=1, flags=["--auto-tls"]).members[0]
    score.equal("a new cluster with --auto-tls warns", member.text().count(WARNING), 1)
    score.check("one without a secret does not", WARNING not in SecuredCluster(size=1, scheme="http", secret="").members[0].text())
    cluster = SecuredCluster(size=1, scheme="http")
    member = cluster.members[0]
    member.stop()
    member.start()
    lines = [line for line in member.text().splitlines() if WARNING in line]
    score.equal("one with http URLs warns at its first start only", len(lines), 1)
    for command in re.findall("`etcdctl (.*?)`", lines[0]):
        words = command.replace("FILE", cluster.secret).replace("add root", "add root:pw").split()
        score.equal(f"the advice works: {command}", etcdctl(member.endpoint, *words)[0], 0)
    until(lambda: "https://" in cluster.must("member", "list"), PATIENCE_SECONDS)
    check_secured(score, cluster, "after the advice")


def snapshot_after(*commands: str) -> str:
    """Of a plain cluster with one key."""
    cluster, snapshot = SecuredCluster(size=1, scheme="http"), scratch("snapshot")
    for command in ("put a restored", *commands):
        cluster.must(*command.split())
    cluster.must("snapshot", "save", snapshot)
    cluster.kill()
    return snapshot


def confirmation(member: SecuredMember, *words: str) -> tuple[str, list[str]]:
    """The plan of a restore, and the command that carries it out."""
    plan = member.ctl("cluster", "restore", *words)[1]
    history = re.search(r"--replace-history=\S+", plan)
    assert history, plan
    return plan, ["cluster", "restore", *words, history[0], "--confirm"]


def restore(member: SecuredMember, *words: str) -> str:
    plan, command = confirmation(member, *words)
    code, text = member.ctl(*command)
    assert code == 0, text
    return plan


def can_log_in(member: SecuredMember, password: str) -> bool:
    return '"token"' in fetch("https://" + member.endpoint, "POST /v3/auth/authenticate", {"name": "root", "password": password})[1]


def restore_onto_secured(score: Score) -> None:
    """The URLs say http, so only the role keeps plain text out."""
    cluster = SecuredCluster(size=2, join=True, scheme="http")
    member = cluster.members[0]
    for command in ("user add root:live", "auth enable", "cluster client-tls on"):
        cluster.must(*command.split())
    for name, commands, password in [("plain data", [], ""), ("a root user", ["user add root:old"], "old"),
                                     ("authentication without TLS", ["user add root:older", "auth enable"], "older")]:
        snapshot = snapshot_after(*commands)
        with strangers(score, cluster.members):
            plan = restore(member, snapshot)
            assert until(lambda: member.ctl("member", "list")[1].count(", false") == 2, PATIENCE_SECONDS), member.tail()
            cluster.members[1].wait_ready()
        score.equal(f"{name}: the plan", [text in plan for text in ("Authentication stays on", "TLS stays required", "will have no password", "full access")],
                    ["auth enable" not in commands, True, not password, False])
        check_secured(score, cluster, name)
        score.equal(f"{name}: the key is restored", cluster.must("get", "a"), "a\nrestored\n")
        score.equal(f"{name}: root's password", [known for known in ("", "live", "old", "older") if can_log_in(member, known)], [password] if password else [])


def restore_earlier_backup(score: Score) -> None:
    backups = scratch_folder("backups")
    cluster = SecuredCluster(size=1, join=True, scheme="http", flags=["--backup-dir", backups])
    for command in ("put a restored", "put a later", "user add root:live", "auth enable", "cluster client-tls on", "put a latest"):
        cluster.must(*command.split())
    assert until(lambda: cluster.ctl("snapshot", "restore", "--from", backups, "--revision=4", "--data-dir", scratch("trial"))[0] == 0, PATIENCE_SECONDS)
    with strangers(score, cluster.members):
        score.check("the plan says so", "Authentication stays on" in restore(cluster.members[0], "--revision=2"))
    check_secured(score, cluster, "a backup from before authentication")
    score.equal("the key is restored", cluster.must("get", "a"), "a\nrestored\n")


def restore_in_outage(score: Score) -> None:
    snapshot, cluster = snapshot_after(), SecuredCluster(size=2, join=True)
    member = cluster.members[0]
    cluster.kill()
    member.start(wait=False)
    assert until(lambda: "no quorum" in member.ctl("cluster", "restore", snapshot)[1], PATIENCE_SECONDS), member.tail()
    command = confirmation(member, snapshot, "--force")[1]
    with strangers(score, [member]):
        thread = threading.Thread(target=member.ctl, args=[*command, "--wait=20s"])
        thread.start()
        assert until(lambda: "set its earlier data aside" in member.text(), PATIENCE_SECONDS), member.tail()
        member.kill()
        member.start()
        thread.join()
    check_secured(score, cluster, "without a quorum, and killed at the switch")
    score.equal("the key is restored", cluster.must("get", "a"), "a\nrestored\n")

    cluster.must("auth", "disable")
    cluster.must("cluster", "client-tls", "off")
    member.kill()
    member.scheme = "http"
    member.start()
    score.equal("a restart does not undo the operator's choice", fetch(member.url, *REQUESTS[0])[0], 200)
    plan = restore(member, snapshot, "--force")
    score.equal("nor does a restore", fetch(member.url, *REQUESTS[0])[0], 200)
    score.check("its plan says so", "full access" in plan and "does not require TLS" in plan)


def restore_onto_stopped(score: Score) -> None:
    """The member cannot open its store."""
    snapshot, cluster = snapshot_after(), SecuredCluster(size=1, join=True)
    member = cluster.members[0]
    member.stop()
    for path in pathlib.Path(member.data, "member", "wal").glob("*.wal"):
        path.write_bytes(b"damaged!" * 512)
    with strangers(score, [member]):
        member.start(wait=False)
        assert until(lambda: "--replace-history" in member.ctl("cluster", "restore", snapshot)[1], PATIENCE_SECONDS), member.tail()
        restore(member, snapshot)
    check_secured(score, cluster, "after the restore")


Score("secure_bootstrap").run([static, joining, existing, restores, restored_plain, warnings, restore_onto_secured,
                               restore_earlier_backup, restore_in_outage, restore_onto_stopped])
