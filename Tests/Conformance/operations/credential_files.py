"""Mistakes in certificate, key and secret files are tolerated or named: wrong key usages, upcoming expiry, byte order marks.

usage: credential_files.py [case ...]
"""
import datetime
import json
import os
import re
import subprocess
import time
from pathlib import Path

from support.clusters import PATIENT_ETCDCTL
from support.fronts import FrontProcess, fetch
from support.lib import OURCTL, OURS, ROOT, Client, Score, Server, free_port, need, run, scratch, until
from support.own_releases import EARLIER

need("/usr/bin/cfssl", "Debian's golang-cfssl")
os.environ.update(PATIENT_ETCDCTL)
REQUESTS: str = f"{ROOT}/configs/pki"
PKI: str = scratch("pki")
os.mkdir(PKI)
subprocess.run(["sh", f"{REQUESTS}/certificates.sh", "127.0.0.1"], cwd=PKI, check=True, capture_output=True)
DAY: int = 86400
MARK: str = "byte order mark"


def issue(name: str, *usages: str, days: int = 365) -> int:
    """Creates a certificate without a common name that is one year old, and returns its expiry time."""
    now: int = int(time.time())
    start, end = (datetime.datetime.fromtimestamp(now + offset * DAY, datetime.timezone.utc).isoformat() for offset in (-365, days))
    Path(PKI, "profile.json").write_text(json.dumps({"signing": {"default": {"usages": usages, "expiry": "1h", "not_before": start, "not_after": end}}}))
    subprocess.run(f"cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=profile.json {REQUESTS}/proxy.json | cfssljson -bare {name}",
                   shell=True, cwd=PKI, check=True, capture_output=True)
    return now + days * DAY


def pair(name: str, flag: str = "--%s-file") -> list[str]:
    return [f"{flag % 'cert'}={PKI}/{name}.pem", f"{flag % 'key'}={PKI}/{name}-key.pem"]


def url(scheme: str = "https") -> str:
    return f"{scheme}://127.0.0.1:{free_port()}"


def member(client: str, peer: str, *others: str) -> list[str]:
    return [f"--data-dir={scratch('data')}", f"--listen-client-urls={client}", f"--advertise-client-urls={client}", f"--listen-peer-urls={peer}",
            f"--initial-advertise-peer-urls={peer}", "--initial-cluster=" + ",".join([f"default={peer}", *others])]


def http_proxy(peer: str) -> list[str]:
    return ["--proxy=readonly", f"--data-dir={scratch('data')}", f"--listen-client-urls={url()}", f"--initial-cluster=default={peer}"]


def subcommand(name: str, endpoint: str) -> list[str]:
    words: list[str] = ["proxy", "--tcp"] if name == "tcp" else [name, "start"]
    return [*words, f"--listen-addr=127.0.0.1:{free_port()}", f"--endpoints={endpoint}", f"--data-dir={scratch('data')}"]


def expect(score: Score, title: str, flags: list[str], *findings: str) -> None:
    """Each finding is `FILE FLAG USAGE`. It is a warning, because the program would start."""
    actual, _, err = run([OURS, *flags, "--check-config"])
    found: list[str] = [" ".join(parts) for parts in re.findall(r"/([\w-]+)\.pem \((\S+)\) lacks the extended key usage (\w+)", err)]
    score.check(title, (actual, found) == (0, list(findings)), (actual, err))


def member_usages(score: Score) -> None:
    alone, among = (member(url(), url(), *others) + pair("server") + pair("peer", "--peer-%s-file") for others in ([], [f"other={url()}"]))
    server_only: list[str] = pair("server", "--peer-%s-file")
    mutual: list[str] = [*server_only, f"--peer-trusted-ca-file={PKI}/ca.pem"]
    finding: str = "server --peer-cert-file clientAuth"
    expect(score, "the usual profiles", among + ["--client-cert-auth", f"--trusted-ca-file={PKI}/ca.pem"])
    expect(score, "a client certificate on the client port", among + pair("client"), "client --cert-file serverAuth")
    expect(score, "a client certificate on the peer port", among + pair("client", "--peer-%s-file"), "client --peer-cert-file serverAuth")
    expect(score, "a server certificate between peers that verify it", among + mutual, finding)
    expect(score, "peers that do not verify it", among + server_only, finding)
    expect(score, "no peers", alone + mutual, finding)
    expect(score, "a separate client certificate", among + mutual + pair("client", "--peer-client-%s-file"))


def http_proxy_usages(score: Score) -> None:
    flags: list[str] = http_proxy(url("http")) + pair("server")
    mutual: list[str] = flags + ["--client-cert-auth", f"--trusted-ca-file={PKI}/ca.pem"]
    finding: str = "server --cert-file clientAuth"
    expect(score, "a server certificate with mutual TLS", mutual, finding)
    expect(score, "TLS termination", flags, finding)
    expect(score, "a separate client certificate", mutual + pair("client", "--client-%s-file"))
    expect(score, "the proxy certificate", mutual + pair("proxy"))


def subcommand_usages(score: Score) -> None:
    issue("serving", "server auth")
    for name in ("grpc-proxy", "tcp"):
        expect(score, f"{name}: the proxy certificate", subcommand(name, url()) + pair("proxy", "--%s"))
        expect(score, f"{name}: a server certificate for members", subcommand(name, url()) + pair("serving", "--%s"), "serving --cert clientAuth")
    expect(score, "a client certificate on the listener", subcommand("grpc-proxy", url()) + pair("client"), "client --cert-file serverAuth")


def expiry(score: Score) -> None:
    server: Server = Server(OURS)
    for name, flags, metrics, uses in (
        ("HTTP proxy", http_proxy(f"http://127.0.0.1:{server.peer}") + pair("short"), "--listen-metrics-urls=http://", ["client", "server"]),
        ("gRPC proxy", subcommand("grpc-proxy", server.endpoint) + pair("short"), "--metrics-addr=http://", ["server"]),
        ("TCP proxy", subcommand("tcp", server.endpoint) + pair("short", "--%s"), "--metrics-addr=", ["client"]),
    ):
        end: int = issue("short", "server auth", "client auth", days=5)
        port: int = free_port()
        front: FrontProcess = FrontProcess([OURS, *flags, f"{metrics}127.0.0.1:{port}"], port)
        score.check(f"the {name} warns", until(lambda: re.search(r"expires in [45] days.*short\.pem", front.tail(100))), front.tail())
        score.equal("and reports the time", expiry_times(port), dict.fromkeys(uses, end))
        end = issue("short", "server auth", "client auth")
        score.equal("also of a renewed certificate", expiry_times(port), dict.fromkeys(uses, end))
        front.kill()


def expiry_times(port: int) -> dict[str, int]:
    page: str = fetch(f"http://127.0.0.1:{port}/metrics")[1]
    return {use: int(end) for use, end in re.findall(r'^etcd_proxy_certificate_expiry_timestamp_seconds\{.*certificate="(.*)"\} (\d+)', page, re.M)}


def marked(text: str, encoding: str = "utf-8") -> str:
    """The path of a file with this text, as a Windows editor saves it."""
    Path(path := scratch("marked")).write_bytes(("\ufeff" + text.replace("\n", "\r\n")).encode(encoding))
    return path


def marked_text(score: Score) -> None:
    for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
        certificate, key, ca = (marked(Path(PKI, f"{name}.pem").read_text(), encoding) for name in ("server", "server-key", "ca"))
        client: str = url()
        front: FrontProcess = FrontProcess([
            OURS, *member(client, url("http")), f"--cert-file={certificate}", f"--key-file={key}", f"--trusted-ca-file={ca}",
            f"--auth-token=jwt,sign-method=ES256,pub-key={certificate},priv-key={key}",
            f"--backup-dir={scratch('backup')}", f"--backup-encryption-key-file={marked('ab' * 32, encoding)}"], int(client.rpartition(":")[2]))
        put: list[str] = [OURCTL, f"--endpoints={client}", f"--cacert={ca}", *pair("client", "--%s"), "put", "a", "1"]
        score.check(f"certificates and keys in {encoding}", until(lambda: run(put)[0] == 0), front.tail())
        front.kill()


def marked_join_secrets(score: Score) -> None:
    """The last release takes the mark for a part of the secret. Its empty members bootstrap nothing with those of this release, so these join later."""
    need(EARLIER, "the last release")
    Path(plain := scratch("plain")).write_text("ab" * 32)
    files: list[str] = [marked("ab" * 32 + "\n", encoding) for encoding in ("utf-8", "utf-16-le")]
    for title, programs, secrets in (("a plain copy", [OURS] * 3, [plain, *files]),
                                     ("the last release", [EARLIER, OURS, OURS], [files[1]] * 3)):
        clients, peers = ([url("http") for _ in range(3)] for _ in range(2))
        members: list[FrontProcess] = [
            FrontProcess([program, *member(client, peer)[:-1], f"--name=m{number}", "--join=" + peers[0], "--cluster-size=1",
                          f"--join-secret-file={secret}"], 0, wait=False)
            for number, (program, client, peer, secret) in enumerate(zip(programs, clients, peers, secrets))]
        assert until(lambda first=clients[0]: run([OURCTL, "--endpoints=" + first, "cluster", "resize", "3"])[0] == 0, 90), members[0].tail()
        health: list[str] = [OURCTL, "--endpoints=" + ",".join(clients), "endpoint", "health"]
        score.check(f"a join secret with a mark matches {title}", until(lambda health=health: run(health)[0] == 0, 90), members[0].tail())
        for each in members:
            each.kill()


def marked_passwords(score: Score) -> None:
    server: Server = Server(OURS, flags=["--bcrypt-cost=4", f"--auth-token=jwt,sign-method=HS256,priv-key={marked('secret', 'utf-16-le')}"])
    score.check("the mark in a JWT secret is named", f"UTF-16 {MARK}" in server.tail(200), server.tail())
    ctl: list[str] = [OURCTL, f"--endpoints={server.endpoint}"]
    password: str = marked("secret\n")
    content: bytes = Path(password).read_bytes()
    Path(file := scratch("users")).write_text(f"enabled: true\nusers: [{{name: root, roles: [root], password-file: {password}}}]")
    run([*ctl, "auth", "apply", file])
    root: list[str] = [*ctl, "--user=root:secret", "user"]
    score.equal("root's password from a file can be typed", run([*root, "list"])[:2], (0, "root\n"))
    run([*root, "add", "app", "--interactive=false"], input=content)
    score.equal("so can one from standard input", run([*ctl, "--user=app:secret", "user", "get", "app"])[0], 0)
    score.equal("the file authenticates", run([*ctl, "--user=root", "user", "list"], input=content)[0], 0)
    # Members refuse the zero bytes of UTF-16 in a password.
    code, _, err = run([*root, "add", "wide", "--interactive=false"], input="\ufeffsecret\n".encode("utf-16-le"))
    score.check("UTF-16 on standard input is named", code == 1 and MARK in err, err)

    client: Client = Client(server.endpoint)
    token: str = client.call("Auth/Authenticate", name="root", password="secret").token
    client.call("Auth/UserChangePassword", name="root", password="\ufeffsecret", metadata=[("token", token)])
    score.equal("the file also matches a password that was stored with the mark", run([*ctl, "--user=root", "user", "list"], input=content)[0], 0)
    code, _, err = run([*ctl, "auth", "apply", file])
    score.check("auth apply names that mark", code == 0 and MARK in err, err)
    score.equal("and keeps the password", run([*ctl, "--user=root:\ufeffsecret", "user", "list"])[0], 0)


def marked_v2_passwords(score: Score) -> None:
    server: Server = Server(OURS, flags=["--bcrypt-cost=4", "--enable-v2"])
    ctl: list[str] = ["env", "ETCDCTL_API=2", OURCTL, f"--endpoints={server.endpoint}"]
    content: bytes = "\ufeffsecret\r\n".encode()
    run([*ctl, "user", "add", "root"], input=content)
    run([*ctl, "user", "add", "old:\ufeffsecret"])
    run([*ctl, "user", "grant", "old", "--roles=root"])
    score.equal("authentication is enabled", run([*ctl, "auth", "enable"])[0], 0)
    score.equal("the password can be typed, and the file matches with and without the mark",
                [run([*ctl, f"--username={user}", "user", "list"], input=content)[0] for user in ("root:secret", "root", "old")], [0] * 3)


Score("credential_files").run([
    member_usages, http_proxy_usages, subcommand_usages, expiry, marked_text, marked_join_secrets, marked_passwords, marked_v2_passwords])
