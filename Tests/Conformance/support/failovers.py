"""Three members with default timeouts, proxies in front of them, and the failures of one member."""
import base64
import contextlib
import http.client
import pathlib
import shutil
import signal

import grpc

from support import certified, machines, routes
from support.clusters import Cluster, ClusterMember
from support.faults import Faults
from support.fronts import FrontProcess
from support.lib import Client, free_port, scratch, until
from support.user_setup import enable_users

EVENTS = ("leader-stopped", "leader-killed", "follower-killed", "leader-frozen", "follower-frozen")
SIGNALS = {"stopped": signal.SIGTERM, "killed": signal.SIGKILL, "frozen": signal.SIGSTOP}
HEDGED = "etcd_proxy_hedged_requests_total"


def total(metrics, name, label=""):
    """The sum of a metric's samples that contain `label`."""
    return sum(float(line.rsplit(" ", 1)[1]) for line in metrics.splitlines() if line.startswith((name + " ", name + "{")) and label in line)


class Member(ClusterMember):
    """Proxies use `advertised_url`. The script itself uses `endpoint`, which has neither TLS nor a delay."""

    def __init__(self, cluster, number, binary):
        super().__init__(cluster, f"m{number}", binary)
        self.launcher, self.advertised_port = cluster.launcher, free_port()
        if cluster.drops_packets:
            self.address, self.launcher = routes.address(number + 1), ["ip", "netns", "exec", self.name]
            machines.connect(self.name, self.address)
            # An earlier deployment may have used this address with another MAC address.
            machines.command(["ip", "neigh", "flush", "to", self.address])
        elif cluster.link:
            self.address = cluster.link.near
        self.origin = f"{cluster.peer_scheme}://{cluster.link.far if cluster.link else self.address}"
        self.advertised_url = f"{self.origin}:{self.advertised_port}"

    @property
    def peer_url(self):
        return f"{self.origin}:{self.peer}"

    def arguments(self):
        local = f"{self.cluster.peer_scheme}://{self.address}"
        return [*self.launcher, *super().arguments(), "--listen-peer-urls", f"{local}:{self.peer}",
                "--listen-client-urls", f"{self.url},{local}:{self.advertised_port}", "--advertise-client-urls", self.advertised_url]

    def call(self, method, timeout=30, **fields):
        return super().call(method, timeout, metadata=self.cluster.metadata, **fields)

    def calls(self, method):
        return total(self.get("/metrics"), "grpc_server_started_total", f'grpc_method="{method}"')

    def fail(self, how):
        if how == "frozen" and self.cluster.drops_packets:
            machines.command([*self.launcher, routes.NFT, routes.DROPPING % ("", "")])
        else:
            self.process.send_signal(SIGNALS[how])

    def recover(self, how):
        """Undoes the signal that `fail` has sent."""
        if how == "frozen":
            self.process.send_signal(signal.SIGCONT)
        else:
            self.process.wait(40)
            self.kill()
            self.start(wait=False)
        self.wait_ready()


class Deployment(Cluster):
    """`link` is a `SlowLink` for all traffic to the members. With `drops_packets`, a member loses its network instead of being frozen.
    `launcher` precedes the command of each process."""

    def __init__(self, binary, tls=False, users=False, link=None, drops_packets=False, disk_faults=False, launcher=()):
        self.binary, self.tls, self.link, self.drops_packets, self.launcher = binary, tls, link, drops_packets, launcher
        self.peer_scheme, self.pair = "https" if tls else "http", None
        self.flags = certified.files("") + certified.files("", "--peer-") if tls else []
        self.members, self.proxies, self.metadata = [Member(self, number, binary) for number in range(3)], [], []
        for member in self.members:
            if disk_faults:
                member.faults = Faults()
                member.env = member.faults.env
            member.start(wait=False)
        for member in self.members:
            member.wait_ready()
        if users:
            enable_users(self.leader(), "root:secret", "other:secret")
        self.has_users = users

    def authenticate(self):
        """Replaces the token, because a restart of a member can invalidate it."""
        self.metadata = []
        if self.has_users:
            self.metadata = [("token", self.members[0].call("Auth/Authenticate", name="root", password="secret").token)]

    def start_proxy(self, kind, flags=()):
        self.authenticate()
        self.proxies.append(Proxy(self, kind, flags))
        return self.proxies[-1]

    def assign(self, member, role):
        """Makes a member the leader or a follower, and returns another member."""
        other = next(each for each in self.members if each is not member)
        if role == "leader":
            self.lead(member)
        elif self.leader() is member:
            self.lead(other)
        return other

    def close(self):
        for process in self.proxies + self.members:
            process.kill()
        for member in self.members:
            shutil.rmtree(member.data)
        if self.link:
            self.link.close()


class Proxy(FrontProcess):
    """`kind` is "grpc" or "http" for one of Go's commands, or "plain" or "share" for `etcd proxy` without and with `--share`."""

    def __init__(self, cluster, kind, flags):
        self.cluster, self.kind, self.port = cluster, kind, free_port()
        if kind == "grpc":
            words = ["grpc-proxy", "start", "--listen-addr", self.endpoint, "--advertise-client-url", self.endpoint,
                     "--endpoints", ",".join(member.advertised_url for member in cluster.members)]
            words += certified.files("") + certified.shown("") if cluster.tls else []
        elif kind == "http":
            words = ["--proxy=on", "--initial-cluster", cluster.initial, "--listen-client-urls", f"{cluster.peer_scheme}://{self.endpoint}", *cluster.flags]
        else:
            words = ["proxy", f"--share={kind == 'share'}", "--initial-cluster", cluster.initial, "--listen-addr", self.endpoint, *cluster.flags]
            words += certified.shown("") if cluster.tls else []
        super().__init__([*cluster.launcher, cluster.binary, *words, *flags, "--data-dir", scratch("proxy")], self.port)
        with contextlib.closing(self.client()) as client:
            assert until(lambda: client.attempt("KV/Range", key=b"k", metadata=cluster.metadata)[0] == "ok"), self.tail()

    def client(self):
        if not self.cluster.tls:
            return Client(self.endpoint)
        pair = pathlib.Path(certified.pair("")).read_bytes()
        return Client(self.endpoint, grpc.ssl_channel_credentials(certified.AUTHORITY.pem, pair, pair))

    def connection(self, timeout=20):
        if self.cluster.tls:
            return http.client.HTTPSConnection(self.endpoint, timeout=timeout, context=certified.context(""))
        return http.client.HTTPConnection(self.endpoint, timeout=timeout)

    def fetch(self, method, path, body=None):
        """The body of a successful HTTP/1.1 response."""
        basic = "Basic " + base64.b64encode(b"root:secret").decode()
        headers = {"Authorization": token if path.startswith("/v3/") else basic for _, token in self.cluster.metadata}
        with contextlib.closing(self.connection()) as connection:
            connection.request(method, path, body, headers)
            response = connection.getresponse()
            text = response.read().decode()
        if response.status >= 300:
            raise http.client.HTTPException(f"{response.status} {text}")
        return text

    def hedged(self):
        return total(self.fetch("GET", "/metrics"), HEDGED)
