"""Members with users, mirrors with --stale, and their clients: what the scripts about outages share."""
import os
import pathlib
import socket
import struct

from support import certified, originals
from support.fronts import FrontProcess, fetch
from support.lib import OURS, Client, Server, free_port, message, scratch, until, value

WRONG_PASSWORD, NO_TOKEN, DENIED, UNAVAILABLE, INVALID_TOKEN = (("error", code) for code in (3, 3, 7, 14, 16))
KEYS = {b"/app/a": b"1", b"/app/b": b"2", b"/secret": b"3", b"/skydns/test/web": b'{"host":"10.0.0.7"}'}
USERS = ("app", "revoked", "changed", "deleted", "absent")
CACHING = ("--cache-credentials",)


def set_up(client):
    """Each user can read /app/ and /skydns/, and can only write /secret."""
    for key, content in KEYS.items():
        client.call("KV/Put", key=key, value=content)
    for role in ("root", "reader", "mirror"):
        client.call("Auth/RoleAdd", name=role)
    for role, kind, key, end in [("reader", 0, b"/app/", b"/app0"), ("reader", 0, b"/skydns/", b"/skydns0"), ("reader", 1, b"/secret", b""),
                                 ("mirror", 0, b"\0", b"\0")]:
        client.call("Auth/RoleGrantPermission", name=role, perm=message("Permission")(permType=kind, key=key, range_end=end))
    for name in ("root", "mirror", *USERS):
        client.call("Auth/UserAdd", name=name, password="pw")
        client.call("Auth/UserGrantRole", user=name, role="reader" if name in USERS else name)
    client.call("Auth/AuthEnable")


def secured_member(binary=OURS, *flags):
    member = Server(binary, flags=["--bcrypt-cost", "4", *flags])
    set_up(Client(member.endpoint))
    return member


def mirror(endpoint, *flags, prefixes="all", program=OURS):
    port, metrics = free_port(), free_port()
    front = FrontProcess([program, "proxy", "--endpoints", endpoint, "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"), "--mirror", prefixes,
                          "--stale", "1h", "--mirror-user", "mirror:pw", "--metrics-addr", f"http://127.0.0.1:{metrics}", *flags], port)
    front.metrics = metrics
    assert until(lambda: metric(front, "following") == 1), front.tail()
    return front


def metric(front, name):
    return value(fetch(f"http://127.0.0.1:{front.metrics}/metrics")[1], "etcd_proxy_mirror_" + name)


def restarted(front):
    front.process.terminate()
    front.process.wait(60)
    again = FrontProcess(front.process.args, front.port)
    again.metrics = front.metrics
    return again


def log_in(server, name, password="pw"):
    return Client(server.endpoint).attempt("Auth/Authenticate", name=name, password=password, timeout=8)


def token(server, name, password="pw"):
    reply = until(lambda: (found := log_in(server, name, password))[0] == "ok" and found[1])
    assert reply, server.tail()
    return (("token", reply.token),)


def read(server, key, metadata):
    reply = Client(server.endpoint).attempt("KV/Range", key=key, metadata=metadata, timeout=8)
    return reply[1].kvs[0].value if reply[0] == "ok" else reply[:2]


class CoreDNS(FrontProcess):
    def __init__(self, fronts, user="app", scheme="https"):
        port, settings, pair = free_port(), scratch("Corefile"), certified.pair("")
        endpoints = " ".join(f"{scheme}://{front.endpoint}" for front in fronts)
        tls = f" tls {pair} {pair} {certified.CA}\n" if scheme == "https" else ""
        pathlib.Path(settings).write_text(f"test:{port} {{\n bind 127.0.0.1\n etcd {{\n endpoint {endpoints}\n credentials {user} pw\n{tls} }}\n}}\n")
        super().__init__([os.path.join(originals.from_conda_forge("coredns", ["coredns"], ["coredns"]), "coredns"), "-conf", settings], port)

    def address(self):
        """Of web.test, or the response code of a failure."""
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(20)
            udp.sendto(struct.pack(">6H", 1, 0x100, 1, 0, 0, 0) + b"\3web\4test\0\0\1\0\1", ("127.0.0.1", self.port))
            reply = udp.recv(512)
            return reply[3] & 15 or socket.inet_ntoa(reply[-4:])
