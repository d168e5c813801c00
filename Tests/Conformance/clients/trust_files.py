"""Trusted CA files and revocation lists that change while members and proxies run.

usage: trust_files.py [case ...]
"""
import contextlib
import datetime
import os
import socket
import ssl
import threading
import time
from collections.abc import Callable

import grpc
from cryptography.hazmat.primitives import serialization

from support.clusters import STEADY
from support.fronts import FrontProcess
from support.lib import OURS, Client, Score, Server, free_port, scratch, until
from support.pki import NOW, Made, make, replace, revocation_list, root


class Identity:
    """The key pair and the trusted CA file of one side of a connection."""

    def __init__(self, ca: Made, subject: str = "/O=etcd") -> None:
        self.subject: str = subject
        self.cert, self.key, self.trusted = scratch("cert"), scratch("key"), scratch("trusted")
        self.issue(ca)
        self.trust(ca)

    def issue(self, ca: Made) -> None:
        self.made: Made = make(self.subject, ca)
        replace(self.cert, self.made.pem)
        replace(self.key, self.made.key_pem())

    def trust(self, *cas: Made) -> None:
        replace(self.trusted, b"".join(ca.pem for ca in cas))

    def flags(self, prefix: str = "--") -> list[str]:
        return [f"{prefix}cert-file={self.cert}", f"{prefix}key-file={self.key}", f"{prefix}trusted-ca-file={self.trusted}"]


class Caller:
    """A client that opens a new connection for each request."""

    def __init__(self, made: Made, *trusted: Made) -> None:
        bundle: bytes = b"".join(ca.pem for ca in trusted)
        self.credentials: grpc.ChannelCredentials = grpc.ssl_channel_credentials(bundle, made.key_pem(), made.pem)
        self.context: ssl.SSLContext = ssl.create_default_context(cadata=bundle.decode())
        self.context.load_cert_chain(replace(scratch("pair"), made.pem + made.key_pem()))
        self.session: ssl.SSLSession | None = None

    def is_served(self, port: int, path: str = "/metrics") -> bool:
        """Offers the session of the previous connection, so that a server that resumed it would be noticed."""
        try:
            with socket.create_connection(("127.0.0.1", port), 20) as plain:
                with self.context.wrap_socket(plain, server_hostname="127.0.0.1", session=self.session) as secure:
                    secure.sendall(f"GET {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n".encode())
                    status: bytes = secure.recv(12)
                    self.session = secure.session
                    return status == b"HTTP/1.1 200"
        except OSError:
            return False

    def put(self, port: int) -> tuple:
        client: Client = Client(f"127.0.0.1:{port}", self.credentials)
        try:
            return client.attempt("KV/Put", key=b"a", value=b"1", timeout=20)
        finally:
            client.close()


class Member(Server):
    """A member with TLS on its client, peer and metrics ports. It starts when `start` is called."""

    def __init__(self, name: str, ca: Made, peer_ca: Made) -> None:
        self.binary, self.name, self.env, self.process = OURS, name, None, None
        self.data, self.log = scratch("data"), scratch("log")
        self.client, self.peer, self.metrics = free_port(), free_port(), free_port()
        self.for_clients, self.for_peers = Identity(ca), Identity(peer_ca)
        self.flags = self.for_clients.flags() + self.for_peers.flags("--peer-") + [
            "--client-cert-auth", "--peer-client-cert-auth", f"--listen-metrics-urls=https://127.0.0.1:{self.metrics}"]

    def arguments(self) -> list[str]:
        return [word.replace("http://", "https://") for word in super().arguments()]


class Load:
    """Puts to each port, over one lasting connection and over a new connection for each request."""

    def __init__(self, caller: Caller, ports: list[int]) -> None:
        self.caller: Caller = caller
        self.errors: list[tuple] = []
        self.counts: dict[int, int] = dict.fromkeys(ports, 0)
        self.ending: threading.Event = threading.Event()
        self.threads: list[threading.Thread] = [threading.Thread(target=self.run, args=(port,), daemon=True) for port in ports]
        for thread in self.threads:
            thread.start()

    def run(self, port: int) -> None:
        caller: Caller = self.caller
        lasting: Client = Client(f"127.0.0.1:{port}", caller.credentials)
        while not self.ending.is_set():
            # A client that gets a new certificate reconnects.
            if caller is not self.caller:
                lasting.close()
                caller = self.caller
                lasting = Client(f"127.0.0.1:{port}", caller.credentials)
            results: list[tuple] = [lasting.attempt("KV/Put", key=b"b", value=b"1", timeout=20), self.caller.put(port)]
            self.errors += [(port, *result) for result in results if result[0] != "ok"]
            self.counts[port] += 1
        lasting.close()

    def continues(self) -> bool:
        """Waits until each port has served requests that began after this call."""
        before: dict[int, int] = dict(self.counts)
        return until(lambda: all(self.counts[port] >= count + 3 for port, count in before.items()), 60)

    def stop(self) -> None:
        self.ending.set()
        for thread in self.threads:
            thread.join(60)


def rotation(score: Score) -> None:
    """The steps of docs/tls.md, for both CAs."""
    old, old_peer, new, new_peer = (root("/CN=" + name) for name in ("clients", "peers", "new clients", "new peers"))
    members: list[Member] = [Member(f"m{number}", old, old_peer) for number in range(3)]
    initial: str = "--initial-cluster=" + ",".join(f"{member.name}=https://127.0.0.1:{member.peer}" for member in members)
    for member in members:
        # A busy machine must not cause an election, which would fail requests for another reason.
        member.flags += [initial, *STEADY]
        member.start(wait=False)
    front, front_peer, ports = Identity(old), Identity(old_peer), [free_port(), free_port()]
    old_client: Made = make("/CN=client", old)
    former: Caller = Caller(old_client, old, new)
    assert until(lambda: all(former.is_served(member.client, "/health") for member in members), 60), members[0].tail()
    proxies: list[FrontProcess] = [
        FrontProcess([OURS, "--proxy=on", f"--data-dir={scratch('proxy')}", f"--listen-client-urls=https://127.0.0.1:{ports[0]}", initial,
                      *front.flags(), *front_peer.flags("--peer-")], ports[0]),
        FrontProcess([OURS, "grpc-proxy", "start", f"--data-dir={scratch('proxy')}", f"--listen-addr=127.0.0.1:{ports[1]}", *front.flags(),
                      "--endpoints=" + ",".join(member.endpoint for member in members),
                      f"--cert={front.cert}", f"--key={front.key}", f"--cacert={front.trusted}"], ports[1])]
    ports += [member.client for member in members]
    assert until(lambda: all(former.put(port)[0] == "ok" for port in ports), 60), proxies[0].tail()
    sides: list[tuple[Identity, Made, Made]] = [(front, old, new), (front_peer, old_peer, new_peer)]
    for member in members:
        sides += [(member.for_clients, old, new), (member.for_peers, old_peer, new_peer)]
    current: Caller = Caller(make("/CN=client", new), old, new)
    score.check("the new CA is not trusted at first", not any(current.is_served(port) for port in ports))

    load: Load = Load(former, ports)

    def step(title: str, change: Callable[[Identity, Made, Made], None]) -> None:
        for side in sides:
            change(*side)
        score.check(f"requests are served after {title}", load.continues(), load.counts)

    step("the new CAs are added", lambda identity, before, after: identity.trust(before, after))
    score.check("both CAs are trusted", all(former.is_served(port) and current.is_served(port) for port in ports))
    load.caller = current
    step("the certificates are replaced", lambda identity, before, after: identity.issue(after))
    step("the old CAs are removed", lambda identity, before, after: identity.trust(after))
    score.check("connections with old certificates are closed",
                until(lambda: all("no longer has the CA" in member.tail(10000) for member in members)), members[0].tail())
    closed: float = time.time()
    until(lambda: load.continues() and time.time() > closed + 2)
    load.stop()
    score.equal("no request failed", load.errors, [])

    for port in ports + [member.metrics for member in members]:
        score.equal("only the new CA is trusted", (former.is_served(port), current.is_served(port)), (False, True))
    for member in members:
        callers: list[Caller] = [Caller(make("/CN=peer", ca), new_peer) for ca in (old_peer, new, new_peer)]
        score.equal("the peer port trusts only the new peer CA", [caller.is_served(member.peer, "/version") for caller in callers], [False, False, True])
    for process in members + proxies:
        score.check("the log reports the reload", until(lambda: "reloaded the trusted CA file" in process.tail(10000)), process.tail())

    # Lasting connections would hide an outgoing side that still has the old CAs, so all of them are closed.
    for member in members[1:]:
        member.kill()
        member.start(wait=False)
    score.check("a member that kept running connects to its peers", until(lambda: current.put(members[0].client)[0] == "ok", 60), members[0].tail())
    members[0].kill()
    for port in ports[:2]:
        score.check("a proxy that kept running connects to the members", until(lambda: current.put(port)[0] == "ok", 60))


def damaged(score: Score) -> None:
    first, second, third = (root("/CN=" + name) for name in ("first", "second", "third"))
    member: Member = Member("default", first, first)
    member.for_clients.trust(first, second)
    member.start(wait=False)
    callers: list[Caller] = [Caller(make("/CN=client", ca), first) for ca in (first, second, third)]
    assert until(lambda: callers[0].is_served(member.client, "/health"), 60), member.tail()
    path: str = member.for_clients.trusted

    def served() -> list[bool]:
        return [caller.is_served(member.client) for caller in callers]

    def warnings() -> int:
        return member.tail(10000).count("the previous CAs stay in use")

    lines: list[bytes] = second.pem.splitlines(keepends=True)
    for title, content in {
        "an empty file": b"", "text": b"no certificate\n", "half of the second certificate": third.pem + second.pem[:300],
        "half of its first line": third.pem + second.pem[:7], "bad Base64": third.pem + second.pem.replace(lines[2], b"?\n"),
        "a lost first line": third.pem + b"".join(lines[1:]), "a lost last line": b"".join(lines[:-1]) + third.pem,
        "a lost line between": third.pem + second.pem.replace(lines[2], b""), "no file": None,
    }.items():
        before: int = warnings()
        os.remove(path) if content is None else replace(path, content)
        score.equal(f"{title} keeps the previous CAs", served(), [True, True, False])
        score.check("and is logged once", until(lambda: warnings() == before + 1), member.tail())
    replace(member.for_clients.key, b"no key")
    member.for_clients.trust(first, third)
    score.equal("a good file is loaded, even while the key pair is unusable", served(), [True, False, True])


def revocations(score: Score) -> None:
    first, second = root("/CN=first"), root("/CN=second")
    clients: list[Made] = [make("/CN=client", ca) for ca in (first, second, second)]
    member: Member = Member("default", first, first)
    member.for_clients.trust(first, second)
    path: str = replace(scratch("crl"), revocation_list(first))
    member.flags.append("--client-crl-file=" + path)
    member.start(wait=False)
    callers: list[Caller] = [Caller(made, first) for made in clients]
    assert until(lambda: callers[0].is_served(member.client, "/health"), 60), member.tail()
    one, two = revocation_list(first, clients[0]), revocation_list(second, clients[1])
    der: serialization.Encoding = serialization.Encoding.DER
    for title, content, expected in [
        ("two lists", one + two, [False, False, True]),
        ("two lists of one CA", two + revocation_list(second, clients[2]), [True, False, False]),
        ("lists among certificates and text", first.pem + one + b"second CA\n" + second.pem + two, [False, False, True]),
        ("two lists in DER", revocation_list(first, clients[0], encoding=der) + revocation_list(second, clients[1], encoding=der), [False, False, True]),
        ("the same serial number from another CA", revocation_list(first, *clients) + revocation_list(second), [False, True, True]),
        ("only serial numbers count for a CA without a list", revocation_list(first, clients[1]), [True, False, True]),
        ("a truncated second list", one + two[:150], [False] * 3),
        ("a damaged second list", one + two.replace(two.splitlines()[1], b"AAAA"), [False] * 3),
        ("a second list without its first line", one + two[5:], [False] * 3),
        ("a repaired file", two, [True, False, True]),
    ]:
        replace(path, content)
        score.equal(title, [caller.is_served(member.client) for caller in callers], expected)


class Held:
    """A connection that stays open, and sends nothing after its first request."""

    HTTP2: bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes([0, 0, 0, 4, 0, 0, 0, 0, 0])
    PAGE: bytes = b"GET /health HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n"
    VERSION: bytes = PAGE.replace(b"/health", b"/version")
    WATCH: bytes = b'POST /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Length: 33\r\n\r\n{"create_request":{"key":"YQ=="}}'
    WEBSOCKET: bytes = (b"GET /v3/watch HTTP/1.1\r\nHost: 127.0.0.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n"
                        b"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n")

    def __init__(self, caller: Caller, port: int, request: bytes) -> None:
        self.socket: ssl.SSLSocket = caller.context.wrap_socket(socket.create_connection(("127.0.0.1", port), 20), server_hostname="127.0.0.1")
        self.socket.sendall(request)
        assert self.socket.recv(1)
        self.socket.setblocking(False)

    def is_open(self) -> bool:
        try:
            while self.socket.recv(65536):
                pass
        except ssl.SSLWantReadError:
            return True
        except OSError:
            pass
        return False


def open_connections(score: Score) -> None:
    first, second, third = (root("/CN=" + name) for name in ("first", "second", "third"))
    member: Member = Member("default", first, first)
    member.for_clients.trust(first, second)
    crl: str = replace(scratch("crl"), revocation_list(first))
    member.flags.append("--client-crl-file=" + crl)
    member.start(wait=False)
    made: dict[str, Made] = {"kept": make("/CN=kept", first), "revoked": make("/CN=revoked", first), "dropped": make("/CN=dropped", second)}
    callers: dict[str, Caller] = {name: Caller(certificate, first) for name, certificate in made.items()}
    assert until(lambda: callers["kept"].is_served(member.client, "/health"), 60), member.tail()
    # The member still trusts this proxy after the proxy has dropped the member's CA.
    upstream, port = Identity(first), free_port()
    proxy: FrontProcess = FrontProcess([
        OURS, "proxy", f"--data-dir={scratch('proxy')}", f"--listen-addr=127.0.0.1:{port}", *member.for_clients.flags(), f"--client-crl-file={crl}",
        f"--endpoints=https://{member.endpoint}", f"--cert={upstream.cert}", f"--key={upstream.key}", f"--cacert={upstream.trusted}"], port)
    assert until(lambda: callers["kept"].put(port)[0] == "ok", 60), proxy.tail()
    ways: list[tuple[int, bytes]] = [(at, request) for at in (member.client, port) for request in (Held.HTTP2, Held.PAGE, Held.WATCH, Held.WEBSOCKET)]
    ways.append((member.metrics, Held.PAGE))
    made["expiring"] = make("/CN=expiring", first, ends=(time.time() - NOW.replace(tzinfo=datetime.timezone.utc).timestamp() + 6) / 86400)
    held: dict[str, list[Held]] = {"expiring": [Held(Caller(made["expiring"], first), member.client, Held.WATCH)]}
    held |= {name: [Held(caller, *way) for way in ways] for name, caller in callers.items()}
    held["revoked"].append(Held(callers["revoked"], member.peer, Held.VERSION))

    def open_ones() -> dict[str, int]:
        return {name: sum(connection.is_open() for connection in connections) for name, connections in held.items()}

    expected: dict[str, int] = {name: len(connections) for name, connections in held.items()}
    # Written in place, a CA file is first valid without the second CA, and then ends inside that.
    replace(crl, revocation_list(first, made["revoked"])[:-40])
    member.for_clients.trust(first)
    assert until(lambda: "1 trusted" in member.tail())
    replace(member.for_clients.trusted, first.pem + second.pem[:300])
    until(lambda: open_ones() != expected, 6)
    score.equal("half-written files and expiry close nothing", open_ones(), expected)

    def closes(title: str, name: str) -> None:
        expected[name] = 0
        until(lambda: open_ones()[name] == 0, 20)
        score.equal(title, open_ones(), expected)

    replace(crl, revocation_list(first, made["revoked"]))
    closes("a revocation closes that certificate's connections", "revoked")
    # The first CA is renewed with its key.
    member.for_clients.trust(root("/CN=first", key=first.key), third)
    upstream.trust(third)
    # Watches through the proxy end with its connections to the member.
    held["kept"] = [connection for connection, way in zip(held["kept"], ways) if way not in ((port, Held.WATCH), (port, Held.WEBSOCKET))]
    expected["kept"] = len(held["kept"])
    closes("a dropped CA closes its certificates' connections", "dropped")
    score.check("and a proxy's connections to members", until(lambda: callers["kept"].put(port)[0] != "ok", 20), proxy.tail())


def busy_connections(score: Score) -> None:
    """I/O threads carry the connections that have the most requests."""
    ca: Made = root()
    member: Member = Member("default", ca, ca)
    crl: str = replace(scratch("crl"), revocation_list(ca))
    member.flags += ["--client-crl-file=" + crl, "--threads=3"]
    member.start(wait=False)
    made: list[Made] = [make("/CN=client", ca) for _ in range(2)]
    assert until(lambda: Caller(made[0], ca).is_served(member.client, "/health"), 60), member.tail()
    held: list[list[Held]] = [[Held(Caller(each, ca), member.client, Held.VERSION) for _ in range(8)] for each in made]

    def open_ones() -> list[int]:
        for connection in held[0] + held[1]:
            with contextlib.suppress(OSError):
                connection.socket.send(Held.VERSION * 16)
        return [sum(connection.is_open() for connection in connections) for connections in held]

    until(lambda: open_ones() != [8, 8], 1)
    replace(crl, revocation_list(ca, made[1]))
    until(lambda: open_ones()[1] == 0, 20)
    score.equal("only the revoked ones are closed", open_ones(), [8, 0])


Score("trust_files").run([rotation, damaged, revocations, open_connections, busy_connections])
