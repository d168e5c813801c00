"""The certificates of configs/pki at each proxy, in front of our member and Go's: the right one works, and the log says why another does not.

usage: proxy_certificates.py [part ...]
"""
import json
import os
import subprocess

from support.clusters import PATIENT_ETCDCTL, STEADY
from support.fronts import FrontProcess, etcd_proxy
from support.lib import GO, OURCTL, OURS, ROOT, Score, Server, free_port, need, run, scratch, until

need("/usr/bin/cfssl", "Debian's golang-cfssl")
os.environ.update(PATIENT_ETCDCTL)


def certificates(folder: str, host: str) -> str:
    os.makedirs(folder, exist_ok=True)
    subprocess.run(["sh", os.path.join(ROOT, "configs", "pki", "certificates.sh"), host], cwd=folder, check=True, capture_output=True)
    return folder


HERE: str = certificates(scratch("pki"), "127.0.0.1")
# Of the same authority, for another machine.
FAR: str = scratch("far")
os.mkdir(FAR)
for file in ("ca.pem", "ca-key.pem"):
    os.link(f"{HERE}/{file}", f"{FAR}/{file}")
certificates(FAR, "127.0.0.2")


def files(name: str, prefix: str = "--", folder: str = HERE) -> list[str]:
    return [f"{prefix}cert-file={folder}/{name}.pem", f"{prefix}key-file={folder}/{name}-key.pem", f"{prefix}trusted-ca-file={HERE}/ca.pem"]


def shown(name: str) -> list[str]:
    return [f"--cert={HERE}/{name}.pem", f"--key={HERE}/{name}-key.pem", f"--cacert={HERE}/ca.pem"]


def ctl(port: int, *words: str) -> tuple[int, str, str]:
    return run([OURCTL, f"--endpoints=https://localhost:{port}", *shown("client"), *words])


class Member(Server):
    """As in docs/deploy-cluster.md."""

    def __init__(self, binary: str) -> None:
        flags: list[str] = files("server") + files("peer", "--peer-") + ["--client-cert-auth", "--peer-client-cert-auth"]
        super().__init__(binary, flags=flags + (STEADY if binary == OURS else []), wait=False)
        assert until(lambda: ctl(self.client, "put", "a", "1")[0] == 0, 60), self.tail()

    def arguments(self) -> list[str]:
        return [word.replace("http://", "https://") for word in super().arguments()]


def http_proxy(member: Member, name: str = "proxy", *flags: str, peer: list[str] = files("proxy", "--peer-")) -> FrontProcess:
    port: int = free_port()
    return FrontProcess([OURS, "--proxy=on", f"--data-dir={scratch('proxy')}", f"--listen-client-urls=https://127.0.0.1:{port}",
                         f"--initial-cluster=default=https://127.0.0.1:{member.peer}", *files(name), *peer, *flags], port, wait=False)


def mirror(member: Member, *flags: str, name: str = "proxy") -> FrontProcess:
    return etcd_proxy(member.endpoint, "--mirror=all", *files("proxy"), *shown(name), *flags, wait=False)


def grpc_proxy(member: Member, upstream: list[str] = shown("proxy")) -> FrontProcess:
    port: int = free_port()
    return FrontProcess([OURS, "grpc-proxy", "start", f"--data-dir={scratch('proxy')}", f"--listen-addr=127.0.0.1:{port}",
                         f"--endpoints={member.endpoint}", *files("proxy"), *upstream], port, wait=False)


def says(score: Score, title: str, front: FrontProcess, text: str) -> None:
    score.check(f"the log names {title}", until(lambda: text in front.tail(100)), front.tail())
    front.kill()


def enable_authentication(member: Member) -> None:
    """The common name of `peer.pem` and `server.pem` becomes a user with all rights."""
    for words in ("user add root:secret", "user grant-role root root", "user add m1:secret", "user grant-role m1 root", "user add limited:secret",
                  "auth enable"):
        assert ctl(member.client, *words.split())[0] == 0, words


def json_calls(score: Score, title: str, endpoint: str) -> None:
    """As the console signs in. The common name of `peer.pem` is a user with all permissions, which JSON calls must never get."""
    def call(path: str, body: dict[str, str], *headers: str) -> str:
        return run(["curl", "-sm20", f"https://{endpoint}/v3/{path}", "-d", json.dumps(body), "--cacert", f"{HERE}/ca.pem", "--cert", f"{HERE}/peer.pem",
                    "--key", f"{HERE}/peer-key.pem", *(word for header in headers for word in ("-H", header))])[1]

    def read(*headers: str) -> str:
        return call("kv/range", {"key": "YQ=="}, *headers)

    replies: dict[str, str] = {user: call("auth/authenticate", {"name": user, "password": "secret"}) for user in ("root", "limited")}
    if not score.check(f"a password works beside a common name at the {title}", all('"token"' in reply for reply in replies.values()), replies):
        return
    tokens: dict[str, str] = {user: json.loads(reply)["token"] for user, reply in replies.items()}
    for field in ("Authorization", "Grpc-Metadata-Token"):
        score.check(f"the token in {field} is the user", '"kvs"' in read(f"{field}: {tokens['root']}"))
        score.check("also if the certificate names a better one", "permission denied" in read(f"{field}: {tokens['limited']}"))
    refusals: list[str] = ["CommonName", "invalid auth token", "user name is empty", "permission denied"]
    for headers in ((), ("Authorization;",), ("Authorization: none",), ("Sec-WebSocket-Protocol: Bearer",), ("Accept:",)):
        reply: str = read(*headers)
        score.check(f"no read without a token: {headers}", any(text in reply for text in refusals), reply)


def rights(score: Score) -> None:
    for binary in (OURS, GO):
        member: Member = Member(binary)
        enable_authentication(member)
        if binary == OURS:
            json_calls(score, "member", member.endpoint)
        port: int = free_port()
        fronts: dict[str, FrontProcess] = {
            "HTTP proxy": http_proxy(member),
            "HTTP proxy whose certificate names a user": http_proxy(member, "peer"),
            "gRPC proxy": grpc_proxy(member),
            "mirror": mirror(member, "--mirror-user=root:secret"),
            "gateway": FrontProcess([OURS, "gateway", "start", f"--listen-addr=127.0.0.1:{port}", f"--endpoints={member.endpoint}"], port)}
        for title, front in fronts.items():
            front.wait_open()
            # Not by name: `peer.pem` is valid only for the address.
            reach: list[str] = [OURCTL, f"--endpoints=https://{front.endpoint}", *shown("client")]
            score.equal(f"a user reads through the {title} before {binary}", run(reach + ["--user=root:secret", "get", "a"])[:2], (0, "a\n1\n"))
            for words in ("get a --consistency=s", "put a 2"):
                code, _, err = run(reach + words.split())
                score.check(f"and a client without one may not {words}", code and ("permission denied" in err or "user name is empty" in err), err)
            if binary == OURS:
                json_calls(score, title, front.endpoint)
            page: list[str] = ["curl", "-sf", f"https://{front.endpoint}/metrics", "--cacert", f"{HERE}/ca.pem"]
            score.check("nor may one without a certificate", run(page)[0])
            if "mirror" in title:
                page += ["--cert", f"{HERE}/client.pem", "--key", f"{HERE}/client-key.pem"]
                score.check("the mirror signs in and follows", until(lambda: "\netcd_proxy_mirror_following 1" in run(page)[1]), front.tail())
            front.kill()
        member.kill()


def refusals(score: Score) -> None:
    member: Member = Member(OURS)
    says(score, "a certificate for servers at the HTTP proxy", http_proxy(member, "server"), "clientAuth")
    says(score, "the same at a peer port", http_proxy(member, peer=files("server", "--peer-")), "clientAuth")
    says(score, "a certificate for another address", http_proxy(member, peer=files("peer", "--peer-", FAR)), "not valid for the proxy's address")
    says(score, "a common name at a mirror", mirror(member, name="peer"), "non empty Common Name")
    says(score, "a common name at the gRPC proxy", grpc_proxy(member, shown("client")), "non empty Common Name")
    says(score, "a missing certificate", grpc_proxy(member, shown("client")[2:]), "wants a client certificate")
    strict: FrontProcess = http_proxy(member, "proxy", "--client-cert-auth")
    strict.wait_open()
    code: int = run(["curl", "-sm10", f"https://{strict.endpoint}/version", "--cacert", f"{HERE}/ca.pem", "--cert", f"{FAR}/peer.pem",
                     "--key", f"{FAR}/peer-key.pem"])[0]
    score.check("a client at another address is turned away before its timeout", code not in (0, 28), code)
    says(score, "that address", strict, "valid for the caller's address")
    late: FrontProcess = mirror(member)
    late.wait_open()
    score.equal("a mirror needs no user at first", ctl(late.port, "get", "a")[:2], (0, "a\n1\n"))
    enable_authentication(member)
    says(score, "a mirror that has lost its rights", late, "--mirror-user")
    says(score, "a mirror without a user", mirror(member), "--mirror-user")
    says(score, "a wrong password", mirror(member, "--mirror-user=root:wrong"), "invalid user ID or password")


def without_accept(score: Score) -> None:
    """Go's JSON gateway runs a request without an Accept header as the user in the member's own certificate, if that is valid for clients."""
    member: Member = Member(GO)
    enable_authentication(member)
    member.kill()
    member.flags += files("peer")
    member.start(wait=False)
    front: FrontProcess = grpc_proxy(member)
    front.wait_open()

    def read() -> str:
        reply: str = run(["curl", "-sm20", f"https://{front.endpoint}/v3/kv/range", "-d", '{"key":"YQ=="}', "-H", "Accept:",
                          "--cacert", f"{HERE}/ca.pem", "--cert", f"{HERE}/client.pem", "--key", f"{HERE}/client-key.pem"])[1]
        return reply if "etcdserver" in reply or '"kvs"' in reply else ""
    reply: str = until(read, 60)
    score.check("the proxy's client does not become that user", "user name is empty" in reply, reply)


Score("proxy_certificates").run([rights, without_accept, refusals])
