"""The static programs in an empty root, with glibc 2.28 and Red Hat's layout, and in Debian 13.

In each root, three members bootstrap by an HTTPS discovery URL and by SRV records, serve through a readonly proxy with TLS, upgrade in
place, and are restored from a real S3 server. No program is given a CA file, so every connection depends on the root's system CAs.

usage: platforms.py [CASE ...]      STATIC_PROGRAMS names the folder of the programs; by default, those of `make static`.
"""
import os
import signal
import sys
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path

from cryptography import x509

from support import originals, pki, real_store, system_roots, zones
from support.clusters import PATIENT_ETCDCTL, STEADY
from support.fronts import FrontProcess
from support.lib import Score, chosen, free_port, need, run, until, value
from support.system_roots import SystemRoot, write

HOST: str = "host.example.test"
AUTHORITY: pki.Made = pki.root()
PAIR: pki.Made = pki.make("/O=etcd", AUTHORITY, names=[*pki.HOSTS, x509.DNSName(HOST), x509.DNSName("example.test")])
TLS: list[str] = ["--cert-file=/cert.pem", "--key-file=/key.pem"]
PEER_TLS: list[str] = ["--peer-cert-file=/cert.pem", "--peer-key-file=/key.pem"]


class Etcd:
    """A member or a proxy. Its ports are chosen before it starts, because the SRV records need them."""

    def __init__(self, root: SystemRoot) -> None:
        self.root: SystemRoot = root
        self.port: int = free_port()
        self.plain: int = free_port()
        self.peer: int = free_port()
        self.url: str = f"https://{HOST}:{self.port}"
        self.identity: list[str] = [f"--name=m{self.port}", f"--data-dir=/m{self.port}", f"--initial-advertise-peer-urls=https://{HOST}:{self.peer}"]
        self.entry: str = f"m{self.port}=https://{HOST}:{self.peer}"

    def start(self, *flags: str, env: dict[str, str] = {}) -> None:
        words = [f"--listen-client-urls=https://127.0.0.1:{self.port},http://127.0.0.1:{self.plain}", f"--advertise-client-urls={self.url}",
                 f"--listen-peer-urls=https://127.0.0.1:{self.peer}", *self.identity, *TLS, *PEER_TLS, *STEADY, *flags]
        self.running: FrontProcess = FrontProcess(self.root.command("etcd", *words, env=env), self.port, wait=False)

    def get(self, path: str) -> str:
        """Empty if the request fails."""
        assert self.running.process.poll() is None, self.running.tail()
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.plain}{path}", timeout=10) as reply:
                return reply.read().decode()
        except OSError:
            return ""

    def wait_ready(self) -> None:
        assert until(lambda: "true" in self.get("/health"), 90), self.running.tail()

    def ctl(self, *words: str) -> str:
        return "".join(run(self.root.command("etcdctl", "--endpoints", self.url, *words, env=PATIENT_ETCDCTL))[1:])


def start_cluster(members: list[Etcd], *flags: str, env: dict[str, str] = {}) -> None:
    for member in members:
        member.start(*flags, env=env)
    for member in members:
        member.wait_ready()


def kill(servers: list[Etcd]) -> None:
    for server in servers:
        server.running.kill()


def check_proxy(score: Score, members: list[Etcd], discovery: str) -> Etcd:
    proxy = Etcd(members[0].root)
    proxy.start("--proxy=readonly", discovery)
    proxy.wait_ready()
    score.equal("a member accepts a write", members[0].ctl("put", "a", "1"), "OK\n")
    refusal = proxy.ctl("put", "a", "2")
    score.check("the proxy rejects a write", "readonly" in refusal, refusal)
    score.equal("and serves a read", proxy.ctl("get", "a"), "a\n1\n")
    score.equal(f"{discovery} bootstraps three members", proxy.ctl("member", "list").count(", started, "), 3)
    for server in (*members, proxy):
        maps = Path(f"/proc/{server.running.process.pid}/maps").read_text()
        score.check("no library of the system is loaded", ".so" not in maps, maps)
    return proxy


def check_upgrade(score: Score, server: Etcd) -> None:
    program, process = server.root.install("etcd"), server.running.process
    process.send_signal(signal.SIGUSR2)

    def is_upgraded() -> bool:
        try:
            return program.samefile(f"/proc/{process.pid}/exe")
        except FileNotFoundError:  # briefly, during exec
            return False
    score.check("SIGUSR2 starts the new file in the same process", until(is_upgraded, 90), server.running.tail())
    server.wait_ready()
    score.equal("the new program serves the data", server.ctl("get", "a"), "a\n1\n")


def start_store(root: SystemRoot) -> real_store.RealStore:
    os.environ.update(RCLONE_CERT=f"{root.path}/cert.pem", RCLONE_KEY=f"{root.path}/key.pem")
    store = real_store.RealStore()
    store.env["AWS_ENDPOINT_URL_S3"] = f"https://{HOST}:{store.port}"
    # These sort before the backups and fill the first page of a listing. A member would need three hours to write as many.
    for number in range(1100):
        write(Path(f"{store.folder}/etcd/0/a+{number:04}"), b"x")
    return store


def check_restore(score: Score, members: list[Etcd], env: dict[str, str]) -> None:
    root = members[0].root
    score.equal("the last write is accepted", members[0].ctl("put", "a", "last"), "OK\n")
    written = time.time()

    def is_backed_up() -> bool:
        time.sleep(0.5)
        return any(value(member.get("/metrics"), "etcd_backup_last_success_timestamp_seconds") > written for member in members)
    assert until(is_backed_up, 120), members[0].running.tail()
    kill(members)
    code, _, err = run(root.command("etcdctl", "backup", "list", "s3://backups/etcd", env={**env, "AWS_SECRET_ACCESS_KEY": "wrong"}))
    score.check("the store checks signatures", code and "SignatureDoesNotMatch" in err, err)
    restored = [Etcd(root) for _ in range(3)]
    cluster = "--initial-cluster=" + ",".join(member.entry for member in restored)
    for member, tool in zip(restored, ("etcdctl", "etcdutl", "etcdutl")):
        code, _, err = run(root.command(tool, "snapshot", "restore", "--from=s3://backups/etcd", cluster, *member.identity, env=env))
        assert code == 0, err
    start_cluster(restored, cluster)
    score.equal("the restored members have the last write", [member.ctl("get", "a") for member in restored], ["a\nlast\n"] * 3)


def check_root(score: Score, root: SystemRoot) -> None:
    write(root.path / "cert.pem", PAIR.pem)
    write(root.path / "key.pem", PAIR.key_pem())
    by_url, by_srv = ([Etcd(root) for _ in range(3)] for _ in range(2))
    zones.Names(f"host-record={HOST},127.0.0.1", *(f"srv-host=_etcd-server-ssl._tcp.example.test,{HOST},{member.peer}" for member in by_srv))

    service = Etcd(root)
    start_cluster([service], "--serve-discovery", "--initial-cluster=" + service.entry)
    discovery = f"--discovery={service.url}/" + service.get("/new?size=3").strip().split("/", 3)[3]
    start_cluster(by_url, discovery)
    proxy = check_proxy(score, by_url, discovery)
    for server in (proxy, *by_url):
        check_upgrade(score, server)
    kill([service, proxy, *by_url])

    store, discovery = start_store(root), "--discovery-srv=example.test"
    start_cluster(by_srv, discovery, "--backup-dir=s3://backups/etcd", env=store.env)
    kill([check_proxy(score, by_srv, discovery)])
    check_restore(score, by_srv, store.env)


CASES: dict[str, Callable[[Score], None]] = {make.__name__: lambda score, make=make: check_root(score, make(AUTHORITY.pem))
                                             for make in (system_roots.empty, system_roots.red_hat, system_roots.debian_13)}

if not os.environ.get("INSIDE"):
    names = chosen(CASES)
    need(system_roots.PROGRAMS + "/etcd", "the result of `make static`")
    # Nothing can be downloaded from inside the network namespace.
    try:
        real_store.program()
        if "red_hat" in names:
            system_roots.red_hat_files()
        if "debian_13" in names:
            system_roots.debian_files()
    except originals.Missing as missing:
        print(f"SKIPPED: {missing}")
        sys.exit(0)
    sys.exit(zones.within())
Score("platforms").run(CASES)
