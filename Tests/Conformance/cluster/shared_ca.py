"""Clients and peers have certificates from one CA, and only members may use the peer port.

Each member has an address of its own on loopback. All connections come from 127.0.0.1, which is in every certificate and in no peer URL.

usage: shared_ca.py [case ...]
"""
import contextlib
import http.client
import ipaddress
import json
import re
import signal
import ssl

import grpc
from cryptography import x509

from support.fronts import FrontProcess
from support.lib import GO, OURCTL, OURS, Client, Score, Server, free_port, need, run, scratch, until
from support.peer_port import CLOSED, OPEN
from support.pki import BOTH, Made, Usage, make, replace, revocation_list, root

CA: Made = root("/CN=etcd-ca")
CLIENT_ONLY: list = [Usage.CLIENT_AUTH]


def saved(*parts: bytes) -> str:
    return replace(scratch("file"), b"".join(parts))


def issue(name: str, *addresses: str, usage: list | None = BOTH, ca: Made = CA) -> Made:
    hosts: list = [x509.DNSName("localhost"), *(x509.IPAddress(ipaddress.ip_address(each)) for each in ("127.0.0.1", *addresses))]
    return make("/CN=" + name, ca, names=hosts, usage=usage)


def pair(made: Made) -> str:
    """With its intermediate CA, if it has one."""
    return saved(made.pem, made.issuer.pem if made.issuer.issuer else b"", made.key_pem())


CA_FILE: str = saved(CA.pem)
APISERVER: Made = make("/CN=kube-apiserver-etcd-client", CA, names=None, usage=CLIENT_ONLY)
HEALTHCHECK: Made = make("/CN=kube-etcd-healthcheck-client", CA, names=None, usage=CLIENT_ONLY)


class Member(Server):
    """With the TLS flags and the certificates of kubeadm. It starts when `start` is called."""

    def __init__(self, number: int, *flags: str, binary: str = OURS) -> None:
        self.binary, self.name, self.env, self.process, self.flags = binary, f"m{number}", None, None, list(flags)
        self.data, self.log, self.client, self.peer = scratch("data"), scratch("log"), free_port(), free_port()
        self.client_cas, self.peer_cas = saved(CA.pem), saved(CA.pem)
        self.move_to(number)

    def move_to(self, number: int) -> None:
        self.address = f"127.0.0.{number + 10}"
        self.certificate: Made = issue(self.name, self.address)

    @property
    def url(self) -> str:
        return "https://" + self.endpoint

    @property
    def peer_url(self) -> str:
        return f"https://{self.address}:{self.peer}"

    def arguments(self) -> list[str]:
        server, peer = pair(issue(self.name, self.address)), pair(self.certificate)
        return [self.binary, "--name", self.name, "--data-dir", self.data, "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url,
                "--cert-file", server, "--key-file", server, "--trusted-ca-file", self.client_cas, "--client-cert-auth=true",
                "--peer-cert-file", peer, "--peer-key-file", peer, "--peer-trusted-ca-file", self.peer_cas, "--peer-client-cert-auth=true", *self.flags]

    def launch(self, members: list["Member"], state: str = "new") -> "Member":
        self.flags += ["--initial-cluster=" + ",".join(f"{each.name}={each.peer_url}" for each in members), "--initial-cluster-state=" + state]
        return self.start(wait=False)

    def ctl(self, *words: str, holder: Made = APISERVER, url: str = "") -> tuple[int, str]:
        file: str = pair(holder)
        code, out, err = run([OURCTL, "--endpoints", url or self.url, "--cacert", CA_FILE, "--cert", file, "--key", file, *words])
        return code, out + err

    def must(self, *words: str) -> str:
        """Repeats the command, because a cluster that has just changed refuses the next change."""
        found = until(lambda: (result := self.ctl(*words))[0] == 0 and result, 60)
        assert found, (self.ctl(*words), self.tail())
        return found[1]

    def id_of(self, member: "Member") -> str:
        listed: list[dict] = json.loads(self.must("member", "list", "-w", "json"))["members"]
        return next("%x" % each["ID"] for each in listed if member.peer_url in each["peerURLs"])

    def status(self, holder: Made, request: str = "GET /raft/probing", port: int = 0, newest: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3) -> int:
        """At the peer port. 0 means that the connection was closed without a response."""
        context: ssl.SSLContext = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.maximum_version = newest
        context.load_cert_chain(pair(holder))
        with contextlib.closing(http.client.HTTPSConnection(self.address, port or self.peer, context=context, timeout=30)) as connection:
            try:
                connection.request(*request.split())
                return connection.getresponse().status
            except (ConnectionError, ssl.SSLError):
                return 0

    def check_config(self) -> tuple[int, str]:
        code, _, err = run([OURS, *self.arguments()[1:], "--check-config"])
        return code, err


def form(*members: Member) -> list[Member]:
    for member in members:
        member.launch(list(members))
    for member in members:
        member.must("put", "key", "value")
    return list(members)


def kubeadm(score: Score) -> None:
    first, = form(Member(1))
    score.equal("the health check passes", first.ctl("endpoint", "health", holder=HEALTHCHECK)[0], 0)
    second: Member = Member(2)
    score.equal("a machine is no peer before it is added", first.status(second.certificate), 0)
    first.must("member", "add", "m2", "--learner", "--peer-urls", second.peer_url)
    second.launch([first, second], "existing")
    first.must("member", "promote", first.id_of(second))
    score.equal("a second control plane joins as a learner", second.must("get", "key"), "key\nvalue\n")
    score.equal("the configuration passes", [member.check_config()[0] for member in (first, second)], [0, 0])

    others: dict[str, Made] = {
        "a client": APISERVER, "a client on a member's host": issue("local", first.address, usage=CLIENT_ONLY),
        "a server on another host": issue("web", "127.0.0.99"), "a certificate without usages or hosts": make("/CN=bare", CA, names=None, usage=None)}
    for title, holder in others.items():
        score.equal(title + " reads the member list", [first.status(holder, request) for request in OPEN], [200] * 3)
        score.equal("and nothing else", [request for request in CLOSED if first.status(holder, request)], [])
    for holder, result in ((APISERVER, False), (second.certificate, True)):
        client: Client = Client(f"{first.address}:{first.peer}", grpc.ssl_channel_credentials(CA.pem, holder.key_pem(), holder.pem))
        score.equal("only a peer calls gRPC there", client.attempt("KV/Range", key=b"key", timeout=10)[0] == "ok", result)
        client.close()

    witness: Member = Member(3, "--witness", "--trusted-ca-file=", "--client-cert-auth=false")
    first.must("member", "add", "m3", "--witness", "--peer-urls", witness.peer_url)
    witness.launch([first, second, witness], "existing")
    assert until(lambda: witness.status(first.certificate) == 200), witness.tail()
    score.equal("a witness without the clients' CA refuses them too", witness.status(APISERVER), 0)

    port, file = free_port(), pair(make("/O=proxy", CA, names=None, usage=CLIENT_ONLY))
    proxy: FrontProcess = FrontProcess([
        OURS, "--proxy=on", f"--data-dir={scratch('proxy')}", f"--listen-client-urls=http://127.0.0.1:{port}", f"--initial-cluster=m1={first.peer_url}",
        *(f"--{side}{flag}" for side in ("", "peer-") for flag in (f"cert-file={file}", f"key-file={file}", f"trusted-ca-file={CA_FILE}"))], port)
    score.check("a proxy finds the members with a client certificate",
                until(lambda: run([OURCTL, f"--endpoints=127.0.0.1:{port}", "get", "key"])[1] == "key\nvalue\n"), proxy.tail())


def authorities(score: Score) -> None:
    """The certificates decide what is shared, whichever files they are in."""
    middle, peers, later = root("/CN=intermediate", CA), root("/CN=peers"), root("/CN=later")
    member: Member = Member(1, "--peer-skip-client-san-verification", "--client-crl-file=" + (client_list := saved(revocation_list(CA))),
                            "--peer-crl-file=" + (peer_list := saved(revocation_list(CA))))
    replace(member.peer_cas, middle.pem + peers.pem + later.pem)
    form(member)
    of_middle, of_peers, of_later = (issue("client", usage=CLIENT_ONLY, ca=ca) for ca in (middle, peers, later))
    score.equal("an intermediate CA under the clients' root is shared, and others are not",
                [member.status(holder) for holder in (of_middle, of_peers, of_later)], [0, 200, 200])
    replace(member.client_cas, CA.pem + later.pem)
    score.equal("a reload makes a CA shared", member.status(of_later), 0)
    replace(member.client_cas, CA.pem)
    score.equal("its clients do not become peers when it leaves that file first", member.status(of_later), 0)
    holders: list[Made] = [issue("peer", member.address, ca=middle) for _ in range(3)]
    replace(client_list, revocation_list(middle, holders[0]))
    replace(peer_list, revocation_list(middle, holders[1]))
    for port in (member.peer, member.client):
        score.equal("both lists apply at both ports", [member.status(holder, "GET /version", port) for holder in holders], [0, 0, 200])
    replace(client_list, b"")
    score.equal("an unreadable list of clients does not lock peers out", [member.status(holder) for holder in holders], [0, 0, 200])

    file: str = pair(issue("client", usage=CLIENT_ONLY))
    for flags in (["--peer-cert-allowed-cn=client"], [f"--peer-client-cert-file={file}", f"--peer-client-key-file={file}"]):
        other, = form(Member(2, *flags))
        score.equal(flags[0].split("=")[0] + " replaces the rule", other.status(issue("client", usage=CLIENT_ONLY)), 200)
        other.kill()


def strictness(score: Score) -> None:
    """Each setting applies wherever it can, and nowhere else."""
    clients, peers = root("/CN=clients", CA), root("/CN=peers", CA)
    holder: Made = issue("peer", "127.0.0.11", ca=peers)
    member, = form(Member(1, "--client-crl-file=" + saved(revocation_list(clients, holder)), "--tls-min-version=TLS1.3"))
    score.equal("the serial number of another CA's client revokes no peer", member.status(holder), 200)
    score.equal("the peer port has the minimum version too", member.status(holder, newest=ssl.TLSVersion.TLSv1_2), 0)

    def proxy_writes(*flags: str) -> bool:
        port, file = free_port(), pair(make("/O=proxy", CA, names=None, usage=CLIENT_ONLY))
        proxy: FrontProcess = FrontProcess([
            OURS, "--proxy=on", f"--data-dir={scratch('proxy')}", f"--listen-client-urls=http://127.0.0.1:{port}", f"--initial-cluster=m1={member.peer_url}",
            *(f"--{side}{flag}" for side in ("", "peer-") for flag in (f"cert-file={file}", f"key-file={file}", f"trusted-ca-file={CA_FILE}")), *flags], port)
        assert until(lambda: re.search("endpoints found|x509|revoked", proxy.tail())), proxy.tail()
        return run([OURCTL, f"--endpoints=127.0.0.1:{port}", "--command-timeout=2s", "put", "key", "value"])[0] == 0
    foreign: str = saved(root("/CN=foreign").pem)
    for flags in (["--auto-tls", "--trusted-ca-file=" + foreign], ["--peer-auto-tls", "--peer-trusted-ca-file=" + foreign]):
        score.equal("an HTTP proxy verifies members despite " + flags[0], proxy_writes(*flags), False)


def removed_member(score: Score) -> None:
    a, b, c = Member(1), Member(2), Member(3)
    form(a)
    for joined in ([a, b], [a, b, c]):
        a.must("member", "add", joined[-1].name, "--peer-urls", joined[-1].peer_url)
        joined[-1].launch(joined, "existing").must("put", "key", "value")
    b.kill()
    a.must("member", "remove", a.id_of(b))
    c.must("put", "key", "later")
    a.kill()
    score.check("--initial-cluster does not bring it back while the others are down", not until(lambda: c.status(b.certificate) == 200, 8))


def changes(score: Score) -> None:
    a, b, c = form(Member(1), Member(2), Member(3))
    d: Member = Member(4)
    a.kill()
    b.must("member", "add", "m4", "--learner", "--peer-urls", d.peer_url)
    d.launch([a, b, c, d], "existing")
    b.must("member", "promote", b.id_of(d))
    assert until(lambda: b.ctl("move-leader", b.id_of(d), url=",".join(each.url for each in (b, c, d)))[0] == 0)
    d.must("put", "key", "later")
    a.start(wait=False)
    score.equal("a member that was down follows a leader that was added meanwhile", a.must("get", "key"), "key\nlater\n")

    former, identity = c.certificate, a.id_of(c)
    c.move_to(5)
    a.must("member", "update", identity, "--peer-urls", c.peer_url)
    score.equal("a member keeps its old certificate until it moves", a.status(former), 200)
    c.stop()
    c.start(wait=False)
    score.equal("it connects from its new address", c.must("get", "key"), "key\nlater\n")
    score.check("then the old certificate no longer counts", until(lambda: a.status(former) == 0))

    b.kill()
    a.must("member", "remove", a.id_of(b))
    score.check("nor does that of a removed member", until(lambda: a.status(b.certificate) == 0))
    b.start(wait=False)
    score.check("which still learns of its removal", until(lambda: "permanently removed" in b.tail(200)), b.tail())


def joining(score: Score) -> None:
    """With a list of URLs, and a certificate for each machine."""
    members: list[Member] = [Member(1), Member(2)]
    first: Member = members[0]
    for member in members:
        member.flags += ["--join=" + ",".join(each.peer_url for each in members), "--cluster-size=2", "--join-bootstrap=manual"]
        member.start(wait=False)
    assert until(lambda: "cluster init" in first.ctl("cluster", "status")[1]), first.tail()
    for holder in (APISERVER, issue("web", "127.0.0.99")):
        score.equal("a waiting process serves no other certificate", [request for request in CLOSED if first.status(holder, request)], [])
    score.check("a client cannot bootstrap", "needs credentials" in first.ctl("cluster", "init")[1])
    code, text = first.ctl("cluster", "init", "--command-timeout=60s", holder=first.certificate, url=first.peer_url)
    score.check("a peer can, at the peer URL", code == 0 and "is running" in text, text)
    for member in members:
        member.must("put", "key", "value")

    secret: str = saved(b"s" * 64)
    seed, unlisted = Member(3), Member(4)
    for member in (seed, unlisted):
        member.flags += [f"--join={seed.peer_url}", "--cluster-size=1", "--join-bootstrap=manual", f"--join-secret-file={secret}"]
    seed.start(wait=False)
    assert until(lambda: "cluster init" in seed.ctl("cluster", "status")[1]), seed.tail()
    score.check("a wrong secret cannot bootstrap", "secret differs" in seed.ctl("cluster", "init", "--join-secret-file", saved(b"x" * 64))[1])
    seed.must("cluster", "init", "--join-secret-file", secret)
    seed.must("cluster", "resize", "2")
    unlisted.start(wait=False)
    score.equal("with the secret, a machine joins that the list lacks", unlisted.must("put", "key", "value"), "OK\n")


def upgrade(score: Score) -> None:
    """Go etcd runs with one member whose certificate is of no use to a server, because that member opens connections itself."""
    need(GO, "Go etcd")
    members: list[Member] = [Member(number, binary=GO) for number in (1, 2, 3)]
    first, last = members[0], members[2]
    good: Made = last.certificate
    last.certificate = issue("m3", last.address, usage=CLIENT_ONLY)
    form(*members)
    for fault in ("lacks serverAuth", "covers no member's peer host"):
        for member, holder in ((first, "the member m3"), (last, "this member")):
            code, text = member.check_config()
            score.check(f"the check fails if {holder} {fault}", code == 1 and re.search(f"{holder} .*{fault}.*--peer-cert-allowed-cn", text), text)
        last.kill()
        last.certificate = issue("m3", "127.0.0.99") if fault == "lacks serverAuth" else good
        last.start(wait=False).must("put", "key", "value")
    for member in members:
        score.equal("it passes after the remedy", member.check_config()[0], 0)
        member.stop()
        member.binary = OURS
        member.start(wait=False)
        score.check("and the upgrade keeps all members", all(each.must("put", "key", "value") for each in members))


def upgrade_in_place(score: Score) -> None:
    members: list[Member] = [Member(number) for number in (1, 2, 3)]
    members[2].certificate = issue("m3", members[2].address, usage=CLIENT_ONLY)
    for member in members:
        member.launch(members)
    first: Member = members[0]
    first.must("put", "key", "value")
    assert until(lambda: members[2].status(first.certificate, "GET /version")), members[2].tail()
    first.process.send_signal(signal.SIGUSR2)
    score.check("it runs the same check", until(lambda: re.search("upgrade refused.*lacks serverAuth", first.tail(200))), first.tail())


Score("shared_ca").run([kubeadm, authorities, strictness, removed_member, changes, joining, upgrade, upgrade_in_place])
