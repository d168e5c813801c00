"""Members and proxies as processes, each on a `Machine` of its own."""
import pathlib
import socket
import subprocess

from harness import launch
from harness.history import PREFIX, Violation
from harness.machine import Machine
from support.lib import NEWER, OURS, free_port, scratch, started

# How long anything may take that must happen eventually.
PATIENCE_SECONDS = 90
PASSWORD = "secret"
LEASING_PREFIX = "owners/"
# The limits are never reached, but make each write depend on the measured usage.
TENANTS = """tenants:
  - {name: app, users: [app], prefix: %s, max-bytes: 1GiB, max-keys: 1000000, max-leases: 10000, max-watches: 100, write-bytes-per-second: 10MiB}
""" % PREFIX

# For each kind of proxy, the flags of `etcd proxy`, and Go's command for the same, if there is one.
FRONTS = {
    "gateway": (["--tcp", "--failure-wait", "2s"], ["gateway", "start", "--retry-delay", "2s"]),
    "http-proxy": ([], ["--proxy", "on"]),
    "shared": (["--share"], None),
    "http-readonly": (["--readonly"], ["--proxy", "readonly"]),
    "namespace": (["--namespace", PREFIX], None),
    "readonly-mirror": (["--readonly", "--mirror", "all"], None),
    "grpc-proxy": (["--share"], ["grpc-proxy", "start"]),
    "shared-readonly": (["--share", "--readonly"], None),
    "plain": ([], None),
    "mirror": (["--mirror", "all"], None),
    "prefix-mirror": (["--mirror", PREFIX], None),
    "grpc-leasing": (["--leasing-prefix", LEASING_PREFIX], ["grpc-proxy", "start", "--experimental-leasing-prefix", LEASING_PREFIX]),
}
# These find the members by their peer URLs, and the others by their client URLs.
BY_PEER_URLS = ("http-proxy", "shared", "http-readonly", "namespace", "readonly-mirror")
# Go etcd can hang after SIGTERM, with its Raft loop stopped. A supervisor would kill it.
GO_STOP_SECONDS = 20


class Process:
    is_readonly = is_leasing = has_namespace = has_tenants = is_witness = False
    # The common name in the certificate of its clients. If there is one, they need no token.
    client_name = ""
    listener = None
    can_trace = True

    def __init__(self, cluster, name, binary):
        self.cluster, self.name, self.binary = cluster, name, binary
        self.machine, self.port, self.log = Machine(cluster.plan.aged), free_port(), scratch("log")
        self.data, self.process = str(self.machine.volume), None
        # An exit is a finding while the process should run, unless a fault has given it a reason. It is then restarted, as by systemd.
        self.should_run = self.may_exit = False
        self.was_damaged, self.settled_log_length = False, 0
        pathlib.Path(self.log).touch()
        cluster.processes.append(self)

    def __repr__(self):
        return self.name

    @property
    def is_go(self):
        return self.binary == NEWER

    @property
    def may_reach_go(self):
        """A Go member may be the one that serves a request to this process."""
        return self.is_go or (self.cluster.plan.go_member and self in self.cluster.fronts)

    @property
    def address(self):
        """Go programs bypass libc, so the preloaded library has no effect on them."""
        return "127.0.0.1" if self.is_go else self.machine.address

    @property
    def url(self):
        return self.cluster.url(self.port)

    def is_up(self):
        return self.process is not None and self.process.poll() is None

    def command(self, flags):
        traces = self.cluster.collector and self.binary == OURS and self.can_trace
        return [self.binary, *self.arguments(), *(self.cluster.collector.flags if traces else []), *flags]

    def start(self, *flags):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command(flags), stdin=self.listener, stdout=log, stderr=log, env=None if self.is_go else self.machine.env)
        self.should_run = True
        started(self)

    def kill(self):
        self.should_run = False
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self):
        self.should_run = False
        self.process.terminate()
        try:
            self.process.wait(GO_STOP_SECONDS if self.is_go else PATIENCE_SECONDS)
        except subprocess.TimeoutExpired:
            if self.is_go:
                self.cluster.note("  %s, a Go member, hangs in its shutdown and is killed" % self)
                return self.kill()
            raise Violation("recovery", "%s does not exit after SIGTERM" % self) from None

    def log_text(self):
        return pathlib.Path(self.log).read_text(errors="replace")


class Member(Process):
    """The test's clients connect to `port`. Peers and proxies go through the advertised ports.

    A member that stands in for another one has its name and advertised ports, but not its volume or its direct clients."""

    def __init__(self, cluster, name, binary, flags=(), stands_in_for=None):
        super().__init__(cluster, name, binary)
        self.flags, self.peer_port, self.is_witness = list(flags), free_port(), "--witness" in flags
        self.state = "new"
        self.advertised = []
        self.advertise_anew(stands_in_for and stands_in_for.advertised)

    def advertise_anew(self, ports=None):
        # The former ports lead nowhere.
        self.route(*(free_port() for _ in self.advertised))
        self.advertised = ports or [free_port(), free_port()]
        self.client_url, self.peer_url = map(self.cluster.url, self.advertised)

    def start(self, *flags):
        self.route(self.port, self.peer_port)
        if self.cluster.plan.socket_activation and self in self.cluster.data_members and not (self.is_go or self.listener):
            self.listener = socket.create_server(("127.0.0.1", self.port))
        super().start(*flags)

    def command(self, flags):
        binary, *flags = super().command(flags)
        if self.cluster.plan.config_files and not self.is_go:
            flags = launch.as_config_file(flags)
        return launch.with_socket_activation([binary, *flags]) if self.listener else [binary, *flags]

    def route(self, *targets):
        for port, target in zip(self.advertised, targets):
            self.cluster.network.route(port, self, target)

    def identity_flags(self):
        return ["--name", self.name, "--data-dir", self.data, "--initial-advertise-peer-urls", self.peer_url, "--initial-cluster", self.cluster.initial]

    def membership_flags(self):
        if not self.cluster.plan.joins or "--initial-cluster" in self.flags:
            return [*self.identity_flags(), "--initial-cluster-state", self.state]
        return [*self.identity_flags()[:-2], *self.cluster.join_flags, "--cluster-size", str(self.cluster.plan.members), "--join-replace-after", "8s",
                *([] if self.cluster.certificates else ["--join-secret-file", self.cluster.secret_file])]

    def arguments(self):
        flags = [*self.membership_flags(), "--listen-client-urls", self.url, "--advertise-client-urls", self.client_url,
                 "--listen-peer-urls", self.cluster.url(self.peer_port), "--bcrypt-cost", "4", *self.flags]
        if tls := self.cluster.certificates:
            flags += [*tls.server_flags(), "--client-cert-auth", *tls.server_flags("--peer-"), "--peer-client-cert-auth"]
        if (self.cluster.plan.identity or self.cluster.plan.tenants) and not self.is_go:
            flags += ["--identity-proxies", "proxy"]
        return flags


class Front(Process):
    """A proxy, named after its kind in FRONTS."""

    def __init__(self, cluster, name, binary):
        super().__init__(cluster, name, binary)
        self.is_readonly, self.is_leasing = "readonly" in name, "leasing" in name
        plan, can_identify = cluster.plan, name != "gateway" and not self.is_leasing
        self.forwards_identity = plan.identity and can_identify
        self.has_tenants = plan.tenants and can_identify and "namespace" not in name
        self.has_namespace = self.has_tenants or "namespace" in name
        if self.forwards_identity or self.has_tenants and not plan.users:
            self.client_name = "app"
        self.go_command = self.choose_go_command()
        self.can_trace = name != "gateway" and "grpc-proxy" not in (self.go_command or [])

    def choose_go_command(self):
        """None if the plan needs a flag that only `etcd proxy` has."""
        plan, command = self.cluster.plan, FRONTS[self.name][1]
        lacks_join = plan.joins and self.name not in BY_PEER_URLS
        lacks_certificate = plan.tls and self.name == "gateway"
        return None if self.forwards_identity or self.has_tenants or lacks_join or lacks_certificate else command

    def source_flags(self):
        cluster = self.cluster
        if not cluster.plan.joins and self.name not in BY_PEER_URLS:
            return ["--endpoints", ",".join(member.client_url for member in cluster.data_members)]
        peer_files = cluster.certificates.server_flags("--peer-") if cluster.certificates else []
        return [*(cluster.join_flags or ["--initial-cluster", cluster.initial]), *peer_files]

    def tls_flags(self):
        tls = self.cluster.certificates
        if not tls:
            return []
        if self.name == "gateway":
            return ["--cert", tls.pair_file, "--key", tls.pair_file]
        return tls.server_flags() + tls.client_flags("proxy" if self.forwards_identity or self.has_tenants else "")

    def arguments(self):
        command, tls = self.go_command, self.cluster.certificates
        if command and command[0] == "--proxy":
            return [*command, *self.source_flags(), "--data-dir", self.data, "--listen-client-urls", self.url, "--proxy-refresh-interval", "2000",
                    *(tls.server_flags() if tls else [])]
        common = [*self.source_flags(), *self.tls_flags(), "--listen-addr", "127.0.0.1:%d" % self.port]
        if self.name != "gateway":
            common += ["--data-dir", self.data]
        if command:
            return command + common
        flags = ["proxy", *FRONTS[self.name][0], *common, "--refresh-interval", "0s" if "--endpoints" in common else "2s"]
        if self.forwards_identity:
            flags += ["--forward-identity"]
        if self.has_tenants:
            flags += ["--tenants-file", self.cluster.tenants_file]
        if "mirror" in self.name and self.cluster.plan.users:
            flags += ["--mirror-user", "root:" + PASSWORD]
        return flags
