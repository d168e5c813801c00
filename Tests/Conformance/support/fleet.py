"""Hosts for the tests of `--join`. Each has a network namespace, a host name and a volume, and dnsmasq lists their addresses.

Call `enter` first. It runs the script again in namespaces of its own, so nothing outlives it. Root only.
"""
import contextlib
import http.client
import itertools
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import threading
import time

from support import machines, zones
from support.lib import OURCTL, OURS, Client, need, run, scratch, started, until

NAME = "etcd.test"
SECRET = "/run/secrets/join"
KEY = "--join-secret-file=" + SECRET
# Without this flag, a new cluster with a secret requires TLS and authentication of its clients.
PLAIN_CLIENTS = "--listen-client-urls=http://0.0.0.0:2379"
DEFAULT_JOIN = ["etcd", "--join", NAME, "--cluster-size", "3", KEY]
JOIN = [*DEFAULT_JOIN, PLAIN_CLIENTS]
JOIN_WITHOUT_SECRET = DEFAULT_JOIN[:-1]
PATIENCE_SECONDS = 120
GATEWAY = machines.NETWORK + "254"
NUMBERS = itertools.count(1)
# As in the container image.
ENVIRONMENT = {"PATH": "/run/bin:/usr/sbin:/usr/bin:/sbin:/bin", "ETCD_DATA_DIR": "/var/lib/etcd", "DEFAULT_ETCD_DATA_DIR": "/var/lib/etcd"}
BOOT = 'hostname "$1" && mount --bind "$2" /var/lib/etcd && shift 2 && exec "$@"'


def enter():
    if "--list" in sys.argv:
        return
    need(zones.DNSMASQ, "Debian's dnsmasq")
    machines.within(machines.need_machines)
    for folder in ("/run", "/var/lib"):
        machines.command(["mount", "-t", "tmpfs", "tmpfs", folder])
    for folder in ("/run/bin", "/run/secrets", "/var/lib/etcd"):
        os.mkdir(folder)
    machines.network()
    pathlib.Path("/run/resolv.conf").write_text("nameserver %s\nsearch test\noptions timeout:1\n" % GATEWAY)
    pathlib.Path(SECRET).write_text(os.urandom(32).hex() + "\n")
    for source, target in ((OURS, "/run/bin/etcd"), (OURCTL, "/run/bin/etcdctl"), ("/run/resolv.conf", "/etc/resolv.conf")):
        if not os.path.exists(target):
            os.makedirs(os.path.dirname(os.path.realpath(target)), exist_ok=True)
            pathlib.Path(target).touch()
        machines.command(["mount", "--bind", source, target])


class Host:
    def __init__(self, name, command):
        self.name, self.command, self.log, self.process = name, list(command), scratch("log"), None
        self.volume = pathlib.Path(scratch("volume"))
        self.volume.mkdir(0o700)
        self.new_address()

    def __repr__(self):
        return self.name

    def new_address(self):
        self.number = next(NUMBERS)
        machines.connect("h%d" % self.number, self.address)
        machines.command(["ip", "-n", "h%d" % self.number, "route", "add", "default", "via", GATEWAY])

    @property
    def address(self):
        return machines.NETWORK + str(self.number)

    @property
    def endpoint(self):
        return self.address + ":2379"

    def inside(self, command):
        return ["env", "-i", *("%s=%s" % pair for pair in ENVIRONMENT.items()), "ip", "netns", "exec", "h%d" % self.number, "unshare", "--uts",
                "sh", "-c", BOOT, "sh", self.name, str(self.volume), *command]

    def start(self, *flags):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.inside([*self.command, *flags]), stdout=log, stderr=log)
        started(self)

    def kill(self, number=signal.SIGKILL):
        if self.process:
            self.process.send_signal(number)
            self.process.wait(PATIENCE_SECONDS)

    def wipe(self):
        self.kill()
        shutil.rmtree(self.volume)
        self.volume.mkdir(0o700)

    def get(self, path, port=2379, headers=None):
        """The status and the body. The status is 0 if the connection failed."""
        try:
            with contextlib.closing(http.client.HTTPConnection(self.address, port, timeout=10)) as connection:
                connection.request("GET", path, headers=headers or {})
                reply = connection.getresponse()
                return reply.status, reply.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return 0, repr(error)

    def status(self):
        code, body = self.get("/cluster")
        return json.loads(body) if code == 200 else {"error": body}

    def await_text(self, text):
        """Waits until the reason for waiting, or the plan, contains the text."""
        assert until(lambda: text in str(self.status()), PATIENCE_SECONDS), "%s does not say %r: %s" % (self, text, self.status())

    def ctl(self, *words):
        code, out, err = run(self.inside(["etcdctl", "--dial-timeout=30s", "--command-timeout=60s", *words]))
        return code, out + err

    def must(self, *words):
        code, text = self.ctl(*words)
        assert code == 0, "etcdctl %s: %s" % (words, text)
        return text

    def run_printed_command(self, words=""):
        """Runs the first command in the reason for waiting, or in the plan, that contains these words, and returns it."""
        found = until(lambda: re.search("run `(etcdctl [^`]*%s[^`]*)`" % words, self.ctl("cluster", "status")[1]), PATIENCE_SECONDS)
        assert found, self.status()
        self.follow(found[1])
        return found[1]

    def follow(self, command):
        """Runs a command as printed. If it only shows a plan, runs the confirmation in that plan too. A recovery is forced if it asks for that."""
        if re.search("cluster (recover|restore)", command) and "--confirm" not in command:
            code, text = self.ctl(*shlex.split(command)[1:])
            if "cluster recover" in command and "yourself and add --force" in text:
                code, text = self.ctl(*shlex.split(command)[1:], "--force")
            assert code != 0 and (printed := re.findall(r"(?m)^ +(.*etcdctl .*--confirm.*)$", text)), text
            # The confirmation may begin with variables.
            code, out, err = run(self.inside(["env", *shlex.split(printed[-1]), "--dial-timeout=30s", "--command-timeout=60s"]))
            assert code == 0, out + err
        else:
            self.must(*shlex.split(command)[1:])

    def await_ready(self):
        assert until(lambda: self.get("/readyz")[0] == 200, PATIENCE_SECONDS), (self, self.status())

    def static_command(self):
        return ["etcd", "--name", self.name, "--listen-peer-urls", "http://0.0.0.0:2380", "--initial-advertise-peer-urls", "http://%s:2380" % self.address,
                "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls", "http://" + self.endpoint]

    def has_data(self):
        return (self.volume / "member/wal").exists()

    def copies(self):
        return list(self.volume.glob("removed.*"))


class Fleet:
    """Hosts with one command line."""

    def __init__(self, *flags, command=JOIN, name=NAME, records=()):
        self.command, self.name, self.hosts, self.file = [*command, *flags], name, [], pathlib.Path(scratch("hosts"))
        self.file.touch()
        self.dns = zones.Names("listen-address=" + GATEWAY, "addn-hosts=%s" % self.file, *records)

    def publish(self, hosts=None):
        listed = self.hosts if hosts is None else hosts
        self.file.write_text("".join("%s %s %s.test\n" % (host.address, self.name, host.name) for host in listed))
        self.dns.process.send_signal(signal.SIGHUP)

    def add(self, *names, starts=True):
        added = [Host(name, self.command) for name in names]
        self.hosts += added
        self.publish()
        for host in added if starts else ():
            host.start()
        return added

    def destroy(self, host):
        host.wipe()
        self.hosts.remove(host)
        self.publish()

    def form(self):
        return await_voters(self.add("m0", "m1", "m2"))


def await_voters(hosts):
    """Waits until exactly these hosts are the voters of one cluster, and all are ready and have stored its size."""
    def is_settled():
        states = [host.status() for host in hosts]
        return (all(state.get("voters") == sorted(host.name for host in hosts) and state["cluster"] == states[0]["cluster"] for state in states)
                and all(state.get("size") for state in states) and all(host.get("/readyz")[0] == 200 for host in hosts))
    assert until(is_settled, PATIENCE_SECONDS), {host: host.status() for host in hosts}
    return hosts


class Load(threading.Thread):
    """Writes new keys through the read-write proxies in turn, and reads each acknowledged one back through a readonly proxy."""
    PROXIES = {
        "readonly": ["--proxy", "readonly", "--listen-client-urls", "http://0.0.0.0:2379"],
        "http": ["--proxy", "on", "--listen-client-urls", "http://0.0.0.0:2379"],
        "shared": ["proxy", "--share", "--listen-addr", "0.0.0.0:2379"],
        "tcp": ["proxy", "--tcp", "--listen-addr", "0.0.0.0:2379"]}

    def __init__(self, target=NAME):
        super().__init__(daemon=True)
        self.clients, self.acknowledged, self.missed, self.errors = {}, [], [], {}
        self.served, self.longest_gap, self.is_stopped = {}, 0, threading.Event()
        for kind, flags in self.PROXIES.items():
            proxy = Host(kind, ["etcd", *flags, "--join", target])
            proxy.start()
            self.clients[kind] = Client(proxy.endpoint, options=[("grpc.enable_http_proxy", 0), ("grpc.max_reconnect_backoff_ms", 500)])
        started(self)
        self.start()
        self.await_progress()

    def call(self, kind, method, **fields):
        outcome = self.clients[kind].attempt(method, timeout=5, **fields)
        if outcome[0] != "ok":
            self.errors[kind] = outcome
            return None
        now = time.monotonic()
        self.longest_gap, self.served[kind] = max(self.longest_gap, now - self.served.get(kind, now)), now
        return outcome[1]

    def run(self):
        for number, kind in enumerate(itertools.cycle(["http", "shared", "tcp"])):
            if self.is_stopped.wait(0.05):
                return
            key = b"load/%d" % number
            if self.call(kind, "KV/Put", key=key):
                self.acknowledged.append(key)
                if (reply := self.call("readonly", "KV/Range", key=key)) and not reply.kvs:
                    self.missed.append(key)

    def await_progress(self):
        began = time.monotonic()
        assert until(lambda: all(self.served.get(kind, 0) > began for kind in self.PROXIES), PATIENCE_SECONDS), (began, self.served, self.errors)

    def kill(self):
        self.is_stopped.set()
        self.join()

    def check(self, score, hosts):
        self.await_progress()
        self.kill()
        score.equal("the readonly proxy returned every acknowledged write", self.missed, [])
        for host in hosts:
            stored = host.must("get", "--prefix", "load/", "--keys-only").encode().split()
            score.equal("%s has all acknowledged writes" % host, set(self.acknowledged) - set(stored), set())
        print("   %d writes; the longest pause at a proxy was %.1f s" % (len(self.acknowledged), self.longest_gap))
