"""Three members with `--join`, mutual TLS and encrypted backups, a standby, and every kind of proxy.

Each process keeps its flags, ports and directory when it is restarted with another release.
"""
import collections
import contextlib
import http.client
import os
import pathlib

import grpc

from support.certified import AUTHORITY, context, files, pair, shown
from support.clusters import PATIENT_ETCDCTL, STEADY
from support.lib import OURCTL, OURS, OURUTL, Client, Server, free_port, need, run, scratch, until
from support.own_releases import EARLIER, EARLIER_CTL
from support.release_data import add_root
from support.repairs import SOON

Release = collections.namedtuple("Release", "name etcd etcdctl etcdutl")
LAST = Release("the last release", EARLIER, EARLIER_CTL, os.path.join(os.path.dirname(EARLIER), "etcdutl"))
THIS = Release("this release", OURS, OURCTL, OURUTL)
# The user `app` may access only this prefix, which is also the namespace of the proxies that have one.
PREFIX = b"app/"
HTTP_PROXIES = {"http": "--proxy=on", "readonly": "--proxy=readonly"}
GRPC_PROXIES = {"grpc": "", "namespace": "--namespace=app/", "leasing": "--experimental-leasing-prefix=app/owners/"}
# The flags of `etcd proxy`.
OWN_PROXIES = {
    "mirror": "--mirror=all --mirror-user=root:root",
    "namespace-mirror": "--namespace=app/ --namespace-isolation --mirror=all --mirror-user=root:root",
    "gateway": "--tcp",
}
# These listen without TLS, as a proxy beside its application does.
SIDECARS = ("http-sidecar", "grpc-sidecar")
# Only the HTTP sidecar allows this origin.
ORIGIN = "https://dashboard.test:443"
# The other proxies have a list of addresses, which is recorded differently in their saved state.
JOINING_PROXIES = ("readonly", "mirror", "gateway")


def need_last_release():
    for program in (LAST.etcd, LAST.etcdctl, LAST.etcdutl):
        need(program, "a program that `upgrades.py build_tools` builds")


def http_connection(url):
    scheme, address = url.split("://")
    return contextlib.closing(http.client.HTTPSConnection(address, timeout=60, context=context("")) if scheme == "https"
                              else http.client.HTTPConnection(address, timeout=60))


def connect(url):
    both = pathlib.Path(pair("")).read_bytes()
    scheme, address = url.split("://")
    # gRPC also uses the minimum backoff as the timeout of a handshake.
    options = [option for option in SOON if "min_" not in option[0]]
    return Client(address, grpc.ssl_channel_credentials(AUTHORITY.pem, both, both) if scheme == "https" else None, options)


class Node(Server):
    """A member or a proxy, which is not yet started."""

    def __init__(self, name, release):
        self.name, self.binary, self.flags, self.env = name, release.etcd, [], None
        self.data, self.log, self.process = scratch(name), scratch("log"), None
        self.client, self.peer_url, self.metrics_url = free_port(), None, "http://127.0.0.1:%d" % free_port()
        # PREFIX as the clients of this process see it.
        self.prefix = b"" if name.startswith("namespace") else PREFIX

    @property
    def url(self):
        return ("http://" if self.name in SIDECARS else "https://") + self.endpoint

    def arguments(self):
        return [self.binary, *self.flags]

    def get(self, path):
        with http_connection(self.url) as connection:
            connection.request("GET", path)
            return connection.getresponse().read().decode()

    def wait_ready(self, seconds=90):
        def is_ready():
            assert self.process.poll() is None, "%s has exited:\n%s" % (self.name, self.tail())
            with contextlib.suppress(OSError, http.client.HTTPException):
                return ("standby" if self.name == "standby" else '"health":"true"') in self.get("/health")
        assert until(is_ready, seconds), "%s is not ready:\n%s" % (self.name, self.tail())


class Deployment:
    def __init__(self, release, member_flags=(), has_sidecars=False):
        self.backups, self.backup_key = scratch("backups"), scratch("key")
        os.makedirs(self.backups)
        pathlib.Path(self.backup_key).write_text(os.urandom(32).hex())
        self.members, self.standby = [Node("m%d" % number, release) for number in range(3)], Node("standby", release)
        for member in (*self.members, self.standby):
            member.peer_url = "https://127.0.0.1:%d" % free_port()
        self.join = ["--join=" + ",".join(member.peer_url for member in self.members), *files("", "--peer-")]
        for member in (*self.members, self.standby):
            member.flags = [*self.member_flags(member), *member_flags]
        self.proxies = [Node(name, release) for name in (*HTTP_PROXIES, *GRPC_PROXIES, *OWN_PROXIES)]
        for proxy in self.proxies:
            proxy.flags = self.proxy_flags(proxy)
        if has_sidecars:
            self.proxies += self.sidecars(release)
        self.has_users = False
        for member in self.members:
            member.start(wait=False)
        for member in self.members:
            member.wait_ready()
        for node in (self.standby, *self.proxies):
            node.start()

    def member_flags(self, node):
        return [
            *self.join, *STEADY, *files(""), "--name", node.name, "--data-dir", node.data, "--cluster-size=3", "--bcrypt-cost=4",
            "--client-cert-auth", "--peer-client-cert-auth", "--listen-metrics-urls", node.metrics_url,
            "--listen-client-urls", node.url, "--advertise-client-urls", node.url,
            "--listen-peer-urls", node.peer_url, "--initial-advertise-peer-urls", node.peer_url,
            "--backup-dir", self.backups, "--backup-encryption-key-file", self.backup_key]

    @property
    def endpoints(self):
        return ",".join(member.url for member in self.members)

    def upstream(self, node):
        if node.name in JOINING_PROXIES:
            return self.join
        if node.name in HTTP_PROXIES:
            return ["--initial-cluster", ",".join("%s=%s" % (member.name, member.peer_url) for member in self.members), *files("", "--peer-")]
        return ["--endpoints", self.endpoints]

    def proxy_flags(self, node):
        if node.name in HTTP_PROXIES:
            return [*HTTP_PROXIES[node.name].split(), *self.upstream(node), *files(""), "--client-cert-auth", "--data-dir", node.data,
                    "--listen-client-urls", node.url, "--listen-metrics-urls", node.metrics_url]
        if node.name in GRPC_PROXIES:
            return ["grpc-proxy", "start", *GRPC_PROXIES[node.name].split(), *self.upstream(node), *files(""), *shown(""), "--data-dir", node.data,
                    "--listen-addr", node.endpoint, "--advertise-client-url", node.endpoint, "--metrics-addr", node.metrics_url]
        tls = ["--cert", pair(""), "--key", pair("")] if node.name == "gateway" else [*files(""), *shown("")]
        return ["proxy", *OWN_PROXIES[node.name].split(), *self.upstream(node), *tls, "--data-dir", node.data,
                "--listen-addr", node.endpoint, "--metrics-addr", node.metrics_url]

    def sidecars(self, release):
        http_proxy, grpc_proxy = nodes = [Node(name, release) for name in SIDECARS]
        http_proxy.flags = ["--proxy=readonly", *self.join, *files(""), "--data-dir", http_proxy.data, "--listen-client-urls", http_proxy.url, "--cors", ORIGIN]
        grpc_proxy.flags = ["grpc-proxy", "start", "--endpoints", self.endpoints, *shown(""), "--data-dir", grpc_proxy.data,
                            "--listen-addr", grpc_proxy.endpoint, "--advertise-client-url", grpc_proxy.endpoint]
        return nodes

    def enable_users(self):
        """Each user's password is its name."""
        with contextlib.closing(connect(self.members[0].url)) as client:
            add_root(client)
            client.call("Auth/RoleAdd", name="app")
            client.call("Auth/RoleGrantPermission", name="app", perm=dict(permType="READWRITE", key=PREFIX, range_end=b"app0"))
            client.call("Auth/UserAdd", name="app", password="app")
            client.call("Auth/UserGrantRole", user="app", role="app")
            client.call("Auth/AuthEnable")
        self.has_users = True

    def ctl(self, release, *words, input=""):
        return run([release.etcdctl, "--endpoints", self.endpoints, *shown(""), *["--user=root:root"] * self.has_users, *words],
                   timeout=180, input=input, env=PATIENT_ETCDCTL)
