"""A real control plane of Kubernetes on loopback, and the etcd under it, started with the command of docs/kubernetes.md.

The programs are in the folder that KUBERNETES_BIN names, on the PATH, or in the cache of `originals.py`. If they are nowhere, micromamba
installs them there from conda-forge.
"""
import functools
import http.client
import json
import os
import re
import shlex
import ssl
import sys
import threading
import time
from collections.abc import Sequence
from typing import Any

import grpc

from support import originals, pki
from support.clusters import Cluster, ClusterMember
from support.lib import OURCTL, ROOT, Client, Server, free_port, run, scratch, start_all, until

Object = dict[str, Any]
PROGRAMS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
INSTALLED = os.path.join(originals.FOLDER, "kubernetes")
# Only a failure waits so long. A busy machine must not be taken for one.
PATIENCE_SECONDS = 120


def is_complete(folder: str) -> bool:
    return all(os.path.exists(os.path.join(folder, name)) for name in PROGRAMS)


def found() -> str | None:
    """The folder of the programs, if they are on this machine."""
    named = os.environ.get("KUBERNETES_BIN")
    return next(filter(is_complete, [named] if named else os.get_exec_path() + [INSTALLED + "/bin"]), None)


def install() -> None:
    """Of several processes, one installs and the others wait for it."""
    if os.environ.get("KUBERNETES_BIN"):
        raise originals.Missing("the folder that KUBERNETES_BIN names lacks one of " + ", ".join(PROGRAMS))
    originals.kubernetes(PROGRAMS)


def need_kubernetes() -> None:
    """Skips the whole script with the reason if the programs cannot be had."""
    try:
        if not found():
            install()
    except originals.Missing as missing:
        print("SKIPPED: %s" % missing)
        sys.exit(0)


@functools.cache
def certificates() -> str:
    """A folder with the files that the guide names, and those of the mirror and of Kubernetes itself."""
    place, authority = scratch("pki"), pki.root("/CN=etcd CA")
    os.mkdir(place)
    subjects = {"server": "/CN=server", "peer": "/CN=peer", "client": "/CN=client", "mirror": "/O=mirror", "admin": "/O=system:masters/CN=admin"}
    for name, made in {"ca": authority, **{name: pki.make(subject, authority) for name, subject in subjects.items()}}.items():
        for file, content in ((name + ".pem", made.pem), (name + "-key.pem", made.key_pem())):
            with open(os.path.join(place, file), "wb") as f:
                f.write(content)
    return place


def pem(name: str) -> str:
    return os.path.join(certificates(), name + ".pem")


def read(path: str) -> bytes:
    with open(path, "rb") as f:
        return f.read()


class Member(ClusterMember):
    """A member with the guide's flags. Its client port asks for a certificate, so pages are read from the metrics port."""

    def __init__(self, cluster: Cluster, name: str, binary: str) -> None:
        super().__init__(cluster, name, binary)
        self.metrics = free_port()

    @property
    def url(self) -> str:
        return "http://127.0.0.1:%d" % self.metrics

    def arguments(self) -> list[str]:
        guide = read(os.path.join(ROOT, "docs", "kubernetes.md")).decode()
        command = re.search(r"^ +etcd (--name .*?) &$", guide, re.S | re.M)[1].replace("\\\n", " ")
        # Some members are Go etcd, which has no secret.
        command = command.replace("--join-secret-file join.secret", (
            "--peer-cert-file peer.pem --peer-key-file peer-key.pem --peer-trusted-ca-file ca.pem --peer-client-cert-auth "
            "--cert-file server.pem --key-file server-key.pem --trusted-ca-file ca.pem --client-cert-auth"))
        for port, ours in ((2379, self.client), (2380, self.peer), (2381, self.metrics)):
            command = command.replace("10.77.0.$n:%d" % port, "127.0.0.1:%d" % ours)
        words = [pem(word.removesuffix(".pem")) if word.endswith(".pem") else word for word in shlex.split(command)]
        for flag, setting in (("--name", self.name), ("--data-dir", self.data), ("--initial-cluster", self.cluster.initial)):
            words[words.index(flag) + 1] = setting
        assert not any("10.77." in word for word in words), "the guide names an address that has no place on loopback: %s" % words
        return [self.binary, *words, "--initial-cluster-state", self.state, *self.cluster.flags, *self.flags]

    def call(self, method: str, timeout: float = 30, **fields: Any) -> Any:
        client = Client(self.endpoint, grpc.ssl_channel_credentials(*(read(pem(name)) for name in ("ca", "client-key", "client"))))
        try:
            return client.call(method, timeout=timeout, **fields)
        finally:
            client.close()


class Etcd(Cluster):
    """Three members of one program."""

    def __init__(self, binary: str, flags: Sequence[str] = ()) -> None:
        self.peer_scheme, self.home, self.flags = "https", scratch("home"), list(flags)
        self.members = [Member(self, "m%d" % number, binary) for number in (1, 2, 3)]
        self.start()

    def start(self) -> None:
        start_all(self.members, PATIENCE_SECONDS)

    @property
    def urls(self) -> str:
        return ",".join("https://" + member.endpoint for member in self.up())

    def etcdctl(self, *words: str, at: str = "") -> tuple[int, str]:
        """The exit code and all output."""
        variables = {"ETCDCTL_ENDPOINTS": at or self.urls, "ETCDCTL_CACERT": pem("ca"), "ETCDCTL_CERT": pem("client"),
                     "ETCDCTL_KEY": pem("client-key"), "HOME": self.home}
        code, out, err = run([OURCTL, "--dial-timeout", "30s", "--command-timeout", "30s", *words], timeout=PATIENCE_SECONDS, env=variables)
        return code, out + err


class Program(Server):
    """One of Kubernetes' programs."""

    def __init__(self, name: str, flags: list[str]) -> None:
        # With fewer garbage collections, the API server needs less processor time.
        self.binary, self.flags, self.env = os.path.join(found(), name), flags, {"GOGC": "400"}
        self.log, self.process = scratch("log"), None
        self.start(wait=False)

    def arguments(self) -> list[str]:
        return [self.binary, *self.flags]


class Api:
    """A client of the API server, or of etcd's pages. Each thread keeps a connection open."""

    def __init__(self, port: int) -> None:
        self.port, self.local = port, threading.local()
        self.context = ssl.create_default_context(cafile=pem("ca"))
        self.context.load_cert_chain(pem("admin"), pem("admin-key"))

    def connect(self) -> http.client.HTTPSConnection:
        return http.client.HTTPSConnection("127.0.0.1", self.port, timeout=PATIENCE_SECONDS, context=self.context)

    def once(self, method: str, path: str, body: Object | None = None) -> tuple[int, Object]:
        """The status and the reply. The status is 0 if the connection failed. A PATCH with a field manager is a server-side apply."""
        if not hasattr(self.local, "connection"):
            self.local.connection = self.connect()
        kind = "json" if method != "PATCH" else "apply-patch+yaml" if "fieldManager=" in path else "merge-patch+json"
        try:
            self.local.connection.request(method, path, body and json.dumps(body).encode(), {"Content-Type": "application/" + kind})
            reply = self.local.connection.getresponse()
            text = reply.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.local.connection.close()
            return 0, {"message": repr(error)}
        return reply.status, json.loads(text) if text.startswith("{") else {"message": text}

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        """Repeats the request while the server fails, as controllers do."""
        deadline, is_repeated = time.monotonic() + PATIENCE_SECONDS, False
        while True:
            status, reply = self.once(method, path, body)
            # An attempt that failed may have taken effect.
            if 200 <= status < 300 or is_repeated and (method, status) in (("POST", 409), ("DELETE", 404)):
                return reply
            assert (status in (0, 429) or status >= 500) and time.monotonic() < deadline, "%s %s: %d %s" % (method, path, status, reply)
            is_repeated = True
            time.sleep(0.02)

    def list(self, path: str) -> tuple[int, list[Object]]:
        """The revision and the objects, read in pages as kubectl does."""
        page = self.call("GET", path + "?limit=500")
        items = page["items"]
        while token := page["metadata"].get("continue"):
            page = self.call("GET", path + "?limit=500&continue=" + token)
            items += page["items"]
        return revision(page), items


def revision(item: Object) -> int:
    return int(item["metadata"]["resourceVersion"])


class Kubernetes:
    """An API server on these endpoints of etcd. No kubelet runs, so pods are scheduled but never started."""
    CONTROLLERS = "namespace-controller,serviceaccount-controller,deployment-controller,replicaset-controller"

    def __init__(self, endpoints: str, *flags: str) -> None:
        self.endpoints, self.api = endpoints, Api(free_port())
        self.controllers: list[Program] = []
        self.start_server(*flags)

    def start_server(self, *flags: str) -> None:
        self.server = Program("kube-apiserver", [
            "--etcd-servers", self.endpoints, "--etcd-cafile", pem("ca"), "--etcd-certfile", pem("client"), "--etcd-keyfile", pem("client-key"),
            "--bind-address", "127.0.0.1", "--secure-port", str(self.api.port), "--service-cluster-ip-range", "10.96.0.0/24",
            # The endpoints of a service must not be on loopback.
            "--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none",
            "--tls-cert-file", pem("server"), "--tls-private-key-file", pem("server-key"), "--client-ca-file", pem("ca"),
            "--service-account-key-file", pem("server"), "--service-account-signing-key-file", pem("server-key"),
            "--service-account-issuer", "https://127.0.0.1", "--authorization-mode", "Node,RBAC", "--delete-collection-workers", "8", *flags])
        until(lambda: self.server.process.poll() is not None or self.is_ready(), PATIENCE_SECONDS)
        assert until(self.is_ready, 30), "the API server is not ready: %s\n%s" % (self.api.once("GET", "/readyz"), self.server.tail())

    def is_ready(self) -> bool:
        return self.api.once("GET", "/readyz")[0] == 200

    def write_config(self) -> str:
        """The path of a kubeconfig file for this API server."""
        config = scratch("kubeconfig")
        with open(config, "w") as f:
            json.dump({"apiVersion": "v1", "kind": "Config", "current-context": "test",
                       "clusters": [{"name": "test", "cluster": {"server": "https://127.0.0.1:%d" % self.api.port, "certificate-authority": pem("ca")}}],
                       "users": [{"name": "test", "user": {"client-certificate": pem("admin"), "client-key": pem("admin-key")}}],
                       "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}]}, f)
        os.chmod(config, 0o600)
        return config

    def start_controllers(self, *further: str, schedules: bool = True) -> None:
        # An elected controller ends when the API server is away for ten seconds, and nothing here would start it again.
        flags = ["--kubeconfig", self.write_config(), "--secure-port", "0", "--leader-elect=false"]
        self.controllers = [Program("kube-controller-manager", flags + ["--controllers", ",".join([self.CONTROLLERS, *further])])]
        if schedules:
            self.controllers.append(Program("kube-scheduler", flags))

    def kill(self) -> None:
        for program in [*self.controllers, self.server]:
            program.kill()
