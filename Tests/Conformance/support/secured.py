"""Clusters on loopback that are secured by one secret, with the certificates that `etcdctl cert` issues and a proxy that uses them."""
import contextlib
import http.client
import json
import os
import pathlib
import re
import ssl

import grpc

from support.clusters import PATIENT_ETCDCTL, STEADY
from support.fronts import FrontProcess
from support.lib import OURCTL, OURS, Client, Server, free_port, run, scratch, until

PATIENCE_SECONDS = 60


def new_secret() -> str:
    """The path of a file with a random secret."""
    path = pathlib.Path(scratch("secret"))
    path.touch(0o600)
    path.write_text(os.urandom(32).hex() + "\n")
    return str(path)


def etcdctl(endpoints: str, *words: str, secret: str = "", certs: str = "", input: str | None = None) -> tuple[int, str]:
    """The exit code and all output. The caller is root with `secret`, the holder of the directory `certs`, or anonymous."""
    credentials = (["--join-secret-file", secret] if secret else []) + (["--certs-dir", certs] if certs else [])
    code, out, err = run([OURCTL, "--endpoints", endpoints, *credentials, *words], env=PATIENT_ETCDCTL, input=input)
    return code, out + err


def grpc_client(endpoint: str, certs: str, anonymous: bool = False, options=()) -> Client:
    """Verifies the server with `ca.crt` of the directory, and presents its certificate unless it is `anonymous`."""
    files = ["ca.crt"] if anonymous else ["ca.crt", "tls.key", "tls.crt"]
    return Client(endpoint, grpc.ssl_channel_credentials(*(pathlib.Path(certs, name).read_bytes() for name in files)), options)


def fetch(url: str, request: str, body: dict | None = None, certs: str = "", fields: dict[str, str] = {}) -> tuple[int, str]:
    """The status and body of a request such as "GET /version", or 0 and the error. The server's certificate is not verified."""
    scheme, address = url.split("://")
    if scheme == "https":
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        if certs:
            context.load_cert_chain(os.path.join(certs, "tls.crt"), os.path.join(certs, "tls.key"))
        connection = http.client.HTTPSConnection(address, context=context, timeout=30)
    else:
        connection = http.client.HTTPConnection(address, timeout=30)
    with contextlib.closing(connection):
        try:
            connection.request(*request.split(), None if body is None else json.dumps(body), fields)
            response = connection.getresponse()
            return response.status, response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)


class SecuredMember(Server):
    """`secret`, `binary`, `scheme` and `flags` may change between starts. With an empty `secret`, the member has none.
    `bootstrap` replaces the cluster's flags for finding the other members."""

    def __init__(self, cluster: "SecuredCluster", name: str, flags=()) -> None:
        self.cluster, self.name, self.flags, self.bootstrap = cluster, name, list(flags), []
        self.binary, self.secret, self.scheme, self.env, self.process = OURS, cluster.secret, cluster.scheme, None, None
        self.data, self.log, self.client, self.peer = scratch("data"), scratch("log"), free_port(), free_port()

    def __repr__(self) -> str:
        return self.name

    @property
    def url(self) -> str:
        return f"{self.scheme}://{self.endpoint}"

    @property
    def peer_url(self) -> str:
        return f"{self.cluster.peer_scheme}://127.0.0.1:{self.peer}"

    def arguments(self) -> list[str]:
        return [self.binary, "--name", self.name, "--data-dir", self.data, "--listen-client-urls", self.url, "--advertise-client-urls", self.url,
                "--listen-peer-urls", self.peer_url, "--initial-advertise-peer-urls", self.peer_url, *(self.bootstrap or self.cluster.bootstrap_flags()),
                *(["--join-secret-file", self.secret] if self.secret else []), *self.cluster.flags, *self.flags]

    def is_up(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def ctl(self, *words: str) -> tuple[int, str]:
        """As root, by the member's secret."""
        return etcdctl(self.endpoint, *words, secret=self.secret)

    def page(self, path: str) -> dict:
        """An HTTP endpoint of the client port that needs no credentials, whichever mode the port has. Empty if the request has failed."""
        replies = (fetch(f"{scheme}://{self.endpoint}", "GET " + path) for scheme in ("https", "http"))
        return next((json.loads(body) for status, body in replies if status == 200), {})

    def wait_ready(self, seconds: float = PATIENCE_SECONDS) -> None:
        assert until(lambda: not self.is_up() or self.page("/health"), seconds) and self.is_up(), f"{self} is not healthy:\n{self.tail()}"


class SecuredCluster:
    """`scheme` is that of the client URLs: a new cluster requires TLS and authentication with "https", and neither with "http".

    `members` has the data members m0, m1 and so on. `flags` are for all processes."""

    def __init__(self, size: int = 3, scheme: str = "https", join: bool = False, witness: bool = False, flags=(), peer_scheme: str = "http",
                 secret: str | None = None, start: bool = True) -> None:
        self.size, self.scheme, self.peer_scheme, self.uses_join, self.flags = size, scheme, peer_scheme, join, [*STEADY, *flags]
        self.secret = new_secret() if secret is None else secret
        self.members = [SecuredMember(self, f"m{number}") for number in range(size)]
        self.witness = SecuredMember(self, "w", ["--witness"]) if witness else None
        if start:
            self.start()

    @property
    def everyone(self) -> list[SecuredMember]:
        return self.members + ([self.witness] if self.witness else [])

    @property
    def endpoints(self) -> str:
        return ",".join(member.endpoint for member in self.up())

    def up(self) -> list[SecuredMember]:
        return [member for member in self.members if member.is_up()]

    def bootstrap_flags(self) -> list[str]:
        if self.uses_join:
            return ["--join", ",".join(member.peer_url for member in self.members), "--cluster-size", str(self.size)]
        return ["--initial-cluster", ",".join(f"{member.name}={member.peer_url}" for member in self.everyone)]

    def start(self) -> "SecuredCluster":
        for member in self.everyone:
            member.start(wait=False)
        for member in self.everyone:
            member.wait_ready()
        return self

    def ctl(self, *words: str, input: str | None = None) -> tuple[int, str]:
        """As root, by the secret."""
        return etcdctl(self.endpoints, *words, secret=self.secret, input=input)

    def must(self, *words: str, input: str | None = None) -> str:
        code, text = self.ctl(*words, input=input)
        assert code == 0, "etcdctl %s: %s" % (" ".join(words), text)
        return text

    def announce(self, member: SecuredMember, *flags: str) -> SecuredMember:
        """Runs `etcdctl member add`, which fails until the members have been connected for five seconds. The caller starts the member."""
        words = ["member", "add", member.name, "--peer-urls", member.peer_url, *flags]
        added = until(lambda: re.search('ETCD_INITIAL_CLUSTER="(.*)"', self.ctl(*words)[1]), PATIENCE_SECONDS)
        assert added, self.ctl(*words)
        member.bootstrap = ["--initial-cluster", added[1], "--initial-cluster-state", "existing"]
        return member

    def cert(self, name: str, *flags: str) -> str:
        """Runs `etcdctl cert`, and returns the new directory with the three files."""
        directory = scratch(name)
        self.must("cert", name, *flags, "--dir", directory)
        return directory

    def proxy(self, *flags: str, certs: str = "") -> FrontProcess:
        """`etcd proxy` with `certs`, or else a new certificate named "edge". Flags that find the members replace `--endpoints`."""
        certs, port = certs or self.cert("edge", "--proxy", "--host", "127.0.0.1"), free_port()
        finds_members = any(flag.startswith(("--endpoints", "--join", "--discovery")) for flag in flags)
        upstream = [] if finds_members else ["--endpoints", self.endpoints]
        return FrontProcess([OURS, "proxy", "--listen-addr", f"127.0.0.1:{port}", "--data-dir", scratch("proxy"), "--certs-dir", certs,
                             *upstream, *flags], port)

    def kill(self) -> None:
        for member in self.everyone:
            member.kill()
