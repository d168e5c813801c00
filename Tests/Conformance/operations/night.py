"""Seventeen failures of one night, each on three members with TLS behind a gRPC proxy with a mirror and an HTTP proxy.

The doctor, a log or the console must name the cause (the budget is ten seconds). The remedy is read from that output and followed as printed.
Then the cluster must be healthy again, also through both proxies.

usage: night.py [case ...]

Each member has a folder that stands for its machine. It holds /etc/default/etcd, and stand-ins of `systemctl` and `timedatectl`.
"""
import base64
import contextlib
import json
import os
import re
import shutil
import ssl
import subprocess
import threading
import time
import urllib.request

import grpc
from cryptography import x509

from support.clusters import PATIENT_ETCDCTL, STEADY
from support.faults import Faults
from support.fronts import FrontProcess, etcd_proxy
from support.lib import IS_BENCHMARK, OURCTL, OURS, Client, Score, Server, free_port, message, need, run, scratch, started, until
from support.mounts import may_mount, mounted
from support.pki import make, root
from support.relays import Relay
from support.remedies import as_service, proves

need(OURS, "our etcd")
need(OURCTL, "our etcdctl")
score = Score("night")
SECONDS_TO_TELL = 10
ELSEWHERE = [x509.DNSName("elsewhere.example")]


def write(path, content):
    """At once, as tools that renew certificates do."""
    with open(path + ".new", "wb") as f:
        f.write(content if isinstance(content, bytes) else content.encode())
    os.replace(path + ".new", path)


def read(path):
    with open(path, errors="replace") as f:
        return f.read()


def owner_of(port, target, machines):
    """The machine whose member has connected from this port to the target port, or None."""
    pids = re.findall(r"pid=(\d+)", run(["ss", "-Htnp", "state", "established", "sport = :%d and dport = :%d" % (port, target)])[1])
    return next((machine for machine in machines if machine.process and str(machine.process.pid) in pids), None)


class Network(Relay):
    """The way to a member's peer port. It silently loses everything from and to the member that is cut off, or on the broken link."""

    def __init__(self, night, member):
        self.night, self.member, self.sources, self.senders = night, member, {}, {}
        super().__init__(member.peer, member.hidden)

    def pump(self, one, other, connection, is_reply):
        with contextlib.suppress(OSError):
            self.sources[connection] = (other if is_reply else one).getpeername()[1]
        super().pump(one, other, connection, is_reply)

    def sender(self, connection):
        """A lookup for every piece would delay the heartbeats enough to cause elections."""
        if not self.senders.get(connection):
            self.senders[connection] = owner_of(self.sources.get(connection, 0), self.member.peer, self.night.machines)
        return self.senders[connection]

    def swallows(self, piece, connection, is_reply):
        cut, link = self.night.cut_off, self.night.broken_link
        if self.member in link:
            return self.sender(connection) in link
        return bool(cut) and (cut is self.member or cut is self.sender(connection))


class Machine(Server):
    """A member that is set up as docs/deploy-cluster.md says."""

    def __init__(self, night, name):
        self.night, self.name, self.binary, self.process = night, name, OURS, None
        self.folder, self.log, self.data, self.faults = scratch(name), scratch("log"), scratch("data"), Faults()
        self.client, self.peer, self.hidden = free_port(), free_port(), free_port()
        self.peer_url = "https://127.0.0.1:%d" % self.peer
        os.makedirs(self.folder)
        self.defaults = self.file("default-etcd")
        for use in ("server", "peer"):
            self.renew(self.file(use + ".pem"))
        # The test starts the member after the command, with the settings of this moment.
        self.install("systemctl", 'case "$*" in "start etcd"|"restart etcd") cp %s %s;; *) exit 1;; esac' % (self.defaults, self.file("started")))
        self.install("timedatectl", 'test "$*" = "set-ntp true" && rm %s/clock' % self.faults.folder)

    @property
    def url(self):
        return "https://" + self.endpoint

    def file(self, name):
        return os.path.join(self.folder, name)

    def install(self, name, script):
        write(self.file(name), "#!/bin/sh\n%s\n" % script)
        os.chmod(self.file(name), 0o755)

    def renew(self, path, **how):
        self.night.issue(path, "/CN=" + self.name, **how)

    def set(self, **settings):
        """The last value of a variable counts."""
        with open(self.defaults, "a") as f:
            f.writelines("ETCD_%s=%s\n" % (name.upper(), value) for name, value in settings.items())

    def configure(self):
        self.set(name=self.name, data_dir=self.data, initial_cluster=self.night.initial, initial_advertise_peer_urls=self.peer_url,
                 listen_peer_urls="https://127.0.0.1:%d" % self.hidden, peer_cert_file=self.file("peer.pem"), peer_key_file=self.file("peer-key.pem"),
                 peer_trusted_ca_file=self.night.ca, peer_client_cert_auth="true", advertise_client_urls=self.url, listen_client_urls=self.url,
                 cert_file=self.file("server.pem"), key_file=self.file("server-key.pem"), trusted_ca_file=self.night.ca, client_cert_auth="true",
                 auto_compaction_retention="1h", unsafe_no_fsync="true", election_timeout=1000 if IS_BENCHMARK else STEADY[1])

    def settings(self, path=None):
        return dict(line.split("=", 1) for line in read(path or self.defaults).splitlines())

    def start(self, *flags, settings=None):
        with open(self.log, "ab") as out:
            self.process = subprocess.Popen([OURS, *flags], stdout=out, stderr=out, env={**as_service(self.faults.env, "etcd"), **self.settings(settings)})
        started(self)

    def wipe(self):
        self.kill()
        shutil.rmtree(self.data)

    def said(self):
        return read(self.log)

    def shell(self, command):
        code, out, err = run(["sh", "-c", command], env={"PATH": self.folder + ":" + os.environ["PATH"]})
        assert code == 0, (command, out, err)
        if os.path.exists(self.file("started")):
            self.stop()
            self.start(settings=self.file("started"))
            os.remove(self.file("started"))
        return out


class Night:
    """The cluster, its proxies, and the operator's shell."""

    def __init__(self, prepare=lambda machine: None, is_whole=True):
        self.folder, self.authority, self.cut_off = scratch("operator"), root("/CN=ca"), None
        os.makedirs(self.folder)
        self.broken_link = []
        self.ca = self.file("ca.pem")
        write(self.ca, self.authority.pem)
        self.issue(self.file("client.pem"), "/CN=alice")
        self.issue(self.file("proxy.pem"), "/O=proxies")
        self.machines = [Machine(self, "m%d" % number) for number in (1, 2, 3)]
        self.initial = ",".join("%s=%s" % (m.name, m.peer_url) for m in self.machines)
        self.env = {"ETCDCTL_ENDPOINTS": ",".join(m.url for m in self.machines), "ETCDCTL_CACERT": self.ca, "ETCDCTL_CERT": self.file("client.pem"),
                    "ETCDCTL_KEY": self.file("client-key.pem"), "HOME": self.folder, "PATH": os.path.dirname(OURCTL) + ":" + os.environ["PATH"]}
        for machine in self.machines:
            Network(self, machine)
            machine.configure()
            prepare(machine)
            machine.start()
        assert until(lambda: self.ctl("put", "greeting", "hello", at=self.machines[0])[0] == 0, 40), self.machines[0].tail()
        pair = (self.file("proxy.pem"), self.file("proxy-key.pem"))
        port = free_port()
        self.proxies = [
            etcd_proxy([m.url for m in self.machines], "--cacert", self.ca, "--cert", pair[0], "--key", pair[1], "--mirror", "all", "--forward-pages=false"),
            FrontProcess([OURS, "--proxy", "on", "--data-dir", scratch("proxy"), "--listen-client-urls", "http://127.0.0.1:%d" % port,
                          "--initial-cluster", self.initial, "--peer-trusted-ca-file", self.ca, "--peer-cert-file", pair[0], "--peer-key-file", pair[1]], port)]
        assert not is_whole or until(lambda: not self.troubles(), 40), self.troubles()
        self.begin()

    def file(self, name):
        return os.path.join(self.folder, name)

    def issue(self, path, subject, **how):
        made = make(subject, self.authority, **{"ends": 300, **how})
        write(path.replace(".pem", "-key.pem"), made.key_pem())
        write(path, made.pem)

    def ctl(self, *words, at=None, input=""):
        # The doctor waits for its timeout at each unreachable member.
        timeouts = {} if words[0] == "doctor" else PATIENT_ETCDCTL
        return run([OURCTL, *words], env={**self.env, **timeouts, **({"ETCDCTL_ENDPOINTS": at.url} if at else {})}, input=input, timeout=60)

    def doctor(self):
        return "".join(self.ctl("doctor")[1:])

    def page(self, machine, path):
        context = ssl.create_default_context(cafile=self.ca)
        context.load_cert_chain(self.file("client.pem"), self.file("client-key.pem"))
        with urllib.request.urlopen(machine.url + path, context=context, timeout=30) as reply:
            return json.load(reply)

    def client(self, machine, name="client"):
        files = (self.ca, self.file(name + "-key.pem"), self.file(name + ".pem"))
        return Client(machine.endpoint, grpc.ssl_channel_credentials(*(read(path).encode() for path in files)))

    def machine(self, name):
        return next(m for m in self.machines if m.name == name)

    def leader(self):
        return self.machine(until(lambda: re.search(r"members, leader (m\d)", self.doctor()))[1])

    def follower(self):
        leader = self.leader()
        return next(m for m in reversed(self.machines) if m is not leader)

    def begin(self):
        """The failure happens now."""
        self.began = time.time()

    def tells(self, who, output, pattern):
        """The match of the pattern in the output, which must come in time."""
        found = until(lambda: re.search(pattern, output(), re.M), 60)
        seconds = time.time() - self.began
        assert found, "%s does not say %r:\n%s" % (who, pattern, output()[-3000:])
        print("  %s, after %.1f s: %s" % (who, seconds, found[0].splitlines()[0][:120]), flush=True)
        score.budget("%s tells it in time" % who, seconds <= SECONDS_TO_TELL, "%.1f s" % seconds)
        return found

    def finding(self, pattern, before=lambda: None):
        """The lines of the remedy below the doctor's finding."""
        found = self.tells("the doctor", lambda: before() or self.doctor(), r"^(?:problem|warning|note) +%s.*\n(?P<remedy>(?: {11}.*\n)*)" % pattern)
        self.report = found.string
        return [line.strip() for line in found["remedy"].splitlines()]

    def follow(self, step):
        """Runs the command of a step, on the machine that the step names or in the operator's shell."""
        there = re.search(r"[oO]n the machine of (m\d)[^:]*: (.*)", step)
        if there:
            return self.machine(there[1]).shell(there[2])
        code, out, err = run(["sh", "-c", command_of(step)], env=self.env, input="", timeout=60)
        assert code == 0, (step, out, err)
        return out

    def replace(self, step, machine):
        """Runs `member replace`, and starts the member with its old settings and an empty directory when the command says so."""
        with open(self.file("replace"), "w") as out:
            process = subprocess.Popen(["sh", "-c", command_of(step)], env={**os.environ, **self.env}, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
        try:
            until(lambda: "Start it on its machine" in read(out.name) or process.poll() is not None, 60)
            assert process.poll() is None, (step, read(out.name))
            machine.kill()
            shutil.rmtree(machine.data, ignore_errors=True)
            machine.set(initial_cluster_state="existing")
            machine.start()
            assert process.wait(60) == 0, (read(out.name), machine.tail())
        finally:
            process.kill()

    def renew(self, step):
        """Writes a good certificate to the file that a step names."""
        name, flag, path = re.search(r"on (m\d), write a valid certificate for \S+ to (?:the file of --(\S+)|(\S+)),", step).groups()
        machine = self.machine(name)
        machine.renew(path or machine.settings()["ETCD_" + flag.upper().replace("-", "_")])

    def through(self, front, *words):
        return run([OURCTL, "--endpoints", front.endpoint, "--command-timeout=2s", *words], env={"ETCDCTL_USER": self.env.get("ETCDCTL_USER", "")})

    def troubles(self, allowed="^$"):
        """Empty if the cluster is healthy. `allowed` matches the warnings that are meant to stay."""
        code, out, err = self.ctl("doctor")
        # A busy machine makes any sync slow.
        found = [line for line in out.splitlines() if re.match("problem|warning", line) and not re.search(allowed + "|slowest fsyncs", line)]
        if code or found or ": 3 members, leader m" not in out:
            return out + err
        value = str(time.time())
        for front in self.proxies:
            put, got = self.through(front, "put", "health", value), self.through(front, "get", "health")
            if value not in got[1]:
                return "through %s: %s %s" % (front.process.args[1], put, got)
        return ""

    def is_mended(self, allowed="^$"):
        score.check("the cluster is healthy again", until(lambda: not self.troubles(allowed), 60), self.troubles(allowed))


def command_of(step):
    found = re.search(r"(?:^|: |`)((?:ETCDCTL_ENDPOINTS=\S+ )?\S*etcdctl [^`]*)", step)
    assert found, "no command in %r" % step
    return found[1]


def full_disk():
    if not may_mount():
        return
    with mounted(300) as disk:
        night = Night(lambda m: m.name == "m3" and m.set(data_dir=disk + "/data"), is_whole=False)
        filler = disk + "/filler"

        def fill():
            """Also the space that the member gives up when it finds the disk full."""
            with open(filler, "ab", buffering=0) as f, contextlib.suppress(OSError):
                while True:
                    f.write(bytes(1 << 20))
        assert until(lambda: night.ctl("endpoint", "health", at=night.machines[2])[0] == 0, 40), night.machines[2].tail()
        fill()
        night.begin()
        steps = night.finding("m3 .* free on the disk of %s/data. It refuses writes" % disk, before=fill)
        for front in night.proxies:
            score.check("writes go on", until(lambda: night.through(front, "put", "a", "b")[0] == 0))
        score.check("the remedy is to free up space", "free up disk space" in steps[0], steps)
        os.remove(filler)
        night.is_mended("are free on the disk")
        night.machines[2].kill()


def quota():
    night = Night(lambda m: m.set(quota_backend_bytes=4 << 20))
    client = night.client(night.leader())
    assert any("space exceeded" in str(client.attempt("KV/Put", key=b"same", value=os.urandom(100000))) for _ in range(2000))
    night.begin()
    night.follow(night.finding(".*NOSPACE: writes are refused")[0])
    night.is_mended()


def expired():
    night = Night()
    machine = night.machines[2]
    machine.renew(machine.file("server.pem"), begins=-300, ends=-1)
    night.renew(night.finding("m3 is serving, but its client URL .*certificate has expired")[0])
    night.is_mended()


def expired_and_restarted():
    night = Night()
    machine = night.machines[2]
    machine.stop()
    for use in ("server", "peer"):
        machine.renew(machine.file(use + ".pem"), begins=-300, ends=-1)
    machine.start()
    night.begin()
    night.tells("its log", machine.said, "the peer certificate CN=m3 expired on .*Write the renewed certificate to " + machine.file("peer.pem"))
    night.renew(night.finding("m3 is running, but .*certificate has expired")[0])
    night.begin()
    night.renew(night.finding("m3 is serving, but its client URL .*certificate has expired")[0])
    night.is_mended()


def another_host():
    """The first member is the one that the doctor asks about the others."""
    night = Night()
    machine = night.machines[0]
    for use, pattern in (("server", "is serving, but its client URL"), ("peer", "is cut off as soon as a connection breaks")):
        machine.renew(machine.file(use + ".pem"), names=ELSEWHERE)
        night.begin()
        night.renew(night.finding("m1 %s.*x509: cannot validate certificate for 127.0.0.1" % pattern)[0])
        night.is_mended()


def clock():
    night = Night()
    night.machines[1].faults.set("clock", 600)
    night.follow(night.finding("m2 has a clock that is (59[0-9]|60[0-9]) s ahead of the other members")[0])
    night.is_mended()


def another_token():
    """First of a member that has never taken part, then of one that has."""
    night = Night(lambda m: m.set(initial_cluster_token="another" if m.name == "m3" else "ours"), is_whole=False)
    machine = night.machines[2]
    steps = night.finding("m3 is running, but .*another --initial-cluster-token")
    wanted = "first check which .* has your data.* give m3 the --initial-cluster-token .* of the others, move its data directory away, and restart it.*"
    score.check("the remedy", re.fullmatch(wanted, steps[0]), steps)
    machine.wipe()
    machine.set(initial_cluster_token="ours")
    machine.start()
    night.is_mended()

    machine.wipe()
    machine.set(initial_cluster_token="another")
    machine.start()
    night.begin()
    night.replace(night.finding("m3 is running, but .*another --initial-cluster-token")[-1], machine)
    night.is_mended()


def deleted_directory():
    night = Night()
    machine = night.follower()
    machine.wipe()
    night.begin()
    steps = night.finding(machine.name + " does not reply")
    night.follow(steps[0])
    score.check("the doctor points to the log", "the journal of the unit etcd" in steps[1], steps)
    night.replace(night.tells("its log", machine.said, "its data is not in %s.*" % machine.data)[0], machine)
    night.is_mended()


def old_directory():
    """The member repairs itself."""
    night = Night()
    machine = night.follower()
    machine.stop()
    assert run(["cp", "-a", "--sparse=always", machine.data, machine.file("old")])[0] == 0
    machine.start()
    assert until(lambda: night.ctl("put", "newer", "key", at=machine)[0] == 0), machine.tail()
    machine.wipe()
    os.rename(machine.file("old"), machine.data)
    machine.start()
    night.begin()
    night.tells("its log", machine.said, "the log was damaged, cut short or lost.*")
    night.tells("its log", machine.said, "repaired with the state of m.")
    night.is_mended("repaired itself")
    score.check("it has the newer key", "newer" in night.ctl("get", "newer", "--consistency=s", at=machine)[1])


def slow_disk():
    """Thousands of fast syncs came before."""
    if not may_mount():
        return
    with mounted(2000) as disk:
        night = Night(lambda m: m.set(data_dir=os.path.join(disk, m.name), unsafe_no_fsync="false"))
        leader = night.leader()
        client, done = night.client(leader), threading.Event()
        for _ in range(5000):
            client.call("KV/Put", key=b"a", value=b"b")
        leader.faults.set("sync", 600)
        night.begin()

        def keep_writing():
            while not done.is_set():
                client.attempt("KV/Put", key=b"a", value=b"b")
        threading.Thread(target=keep_writing, daemon=True).start()
        try:
            steps = night.finding(leader.name + " is the leader and has a slow disk")
        finally:
            done.set()
        score.check("the leader moves before the disk is changed", " move-leader " in steps[0] and "--wal-dir" in steps[1], steps)
        night.follow(steps[0])
        score.check("another member leads", night.leader() is not leader)
        proves(score, "moveLeader", command_of(steps[0]), lambda: not re.search("is the leader and has a slow disk|move-leader", night.doctor()))
        leader.faults.end("sync")
        night.is_mended()
        for machine in night.machines:
            machine.kill()


def flood():
    night = Night()
    machine, done = night.machines[0], threading.Event()
    night.issue(night.file("greedy.pem"), "/CN=greedy")
    client = night.client(machine, "greedy")

    def watches():
        for _ in range(3000):
            yield message("WatchRequest")(create_request={"key": b"/hot/key"})
        done.wait()

    def hammer():
        stream = client.stream("Watch/Watch", watches())
        for _ in stream:
            client.attempt("KV/Put", key=b"/hot/key", value=b"x")
            if done.is_set():
                break
        stream.cancel()
    thread = threading.Thread(target=hammer, daemon=True)
    night.begin()
    thread.start()

    def busiest(table):
        rows = [row for member in night.page(night.machines[1], "/console/load")["members"] for row in member["page"][table]["rows"]]
        return base64.b64decode(max(rows, key=lambda row: row["requests"], default={"name": ""})["name"]).decode()
    try:
        night.tells("the console", lambda: busiest("clientsNow"), r"127\.0\.0\.1 greedy")
        night.tells("the console", lambda: busiest("prefixesNow"), "/hot/.*")
    finally:
        done.set()
        thread.join(20)
    night.is_mended()


def cut_off():
    """With users: the member knows no token that is issued meanwhile."""
    night = Night()
    for words in ("user add root:secret", "user grant-role root root", "auth enable"):
        assert night.ctl(*words.split())[0] == 0
    night.env["ETCDCTL_USER"] = "root:secret"
    machine = night.cut_off = night.leader()
    night.begin()
    night.tells("its log", machine.said, "the quorum is lost: this member reaches 1 of 3")
    night.begin()
    steps = night.finding(machine.name + " has no leader")
    score.check("the remedy names the ways to check", all(m.peer_url in steps[0] for m in night.machines if m is not machine), steps)
    for front in night.proxies:
        def serves():
            return all(night.through(front, *words)[0] == 0 for words in [("put", "a", "b"), ("get", "a")] * 6)
        score.check("%s avoids the member" % front.process.args[1], until(serves, 90), front.tail())
    night.cut_off = None
    night.is_mended()


def broken_link():
    night = Night()
    leader = night.leader()
    first, second = night.broken_link = [m for m in night.machines if m is not leader]

    def findings():
        return re.findall(r"(?m)^(?:problem|warning) +(?!.*slowest fsyncs)(.*)", night.doctor())
    expected = "there is no working connection between %s and %s. The failure tolerance is 0" % (first.name, second.name)
    is_named = until(lambda: [text.split(":")[0] for text in findings()] == [expected], 90)
    score.check("one finding names both followers and the failure tolerance", is_named, is_named or findings())
    night.broken_link = []
    night.is_mended()


def two_lost():
    night = Night()
    survivor, *lost = night.machines
    for machine in lost:
        machine.wipe()
    night.begin()
    steps = night.finding("no quorum: 1 of 3 members reply")
    score.check("both are one finding", "problem  m2 and m3 do not reply" in night.report, night.report)
    score.check("nothing is proposed that needs a quorum", "member replace" not in night.report, night.report)
    score.check("the survivor is to be forced", "start m1 once with --force-new-cluster" in steps[1], steps)
    survivor.stop()
    survivor.start("--force-new-cluster")
    # "Add the others anew", as the guide says.
    for machine in lost:
        added = until(lambda: night.ctl("member", "add", machine.name, "--peer-urls", machine.peer_url, at=survivor)[1], 40)
        machine.set(**{name: value.strip('"') for name, value in re.findall(r"^ETCD_(\w+)=(.*)", added, re.M)})
        machine.start()
        assert until(lambda: night.ctl("endpoint", "health", at=machine)[0] == 0, 40), machine.tail()
    night.is_mended()
    score.check("the keys are there", "hello" in night.ctl("get", "greeting")[1])


def everything_deleted():
    night = Night()
    client = night.client(night.leader())
    for number in range(300):
        client.call("KV/Put", key=b"/app/%d" % number, value=b"%d" % number)
    before = night.ctl("get", "/app/", "--prefix")[1]
    night.begin()
    night.ctl("del", "", "--prefix")
    night.ctl("put", "greeting", "written anew")
    step = night.finding(r"302 keys.* deleted .*by alice at 127\.0\.0\.1")[0]
    night.follow(step)
    proves(score, "undelete", command_of(step), lambda: night.ctl("get", "/app/", "--prefix")[1] == before and " undelete " not in night.doctor())
    score.check("the newer write stays", "written anew" in night.ctl("get", "greeting")[1])
    night.is_mended()


def wrong_flag():
    night = Night()
    machine = night.follower()
    machine.stop()
    night.begin()
    machine.start("--heartbeat-interval=fast")
    night.tells("its log", machine.said, 'invalid value "fast" for flag -+heartbeat-interval.*')
    machine.process.wait(20)
    machine.start("--snapshot-cuont=1000")
    meant = night.tells("the end of its log", lambda: machine.tail(3), r"snapshot-cuont.*did you mean \W*?(--?[a-z-]+)")
    machine.process.wait(20)
    machine.start(meant[1] + "=1000")
    night.is_mended()


def power_cut():
    night = Night()
    for machine in night.machines:
        machine.process.kill()
    for machine in night.machines:
        machine.kill()
        machine.start()
    night.begin()
    for machine in night.machines:
        night.tells("the log of " + machine.name, machine.said, ".*was killed.*")
        night.tells("etcdctl events", lambda: night.ctl("events")[1], machine.name + " .*kill.*")
    night.is_mended()
    score.check("the keys are there", "hello" in night.ctl("get", "greeting")[1])


score.run([full_disk, quota, expired, expired_and_restarted, another_host, clock, another_token, deleted_directory, old_directory, slow_disk, flood,
           cut_off, broken_link, two_lost, everything_deleted, wrong_flag, power_cut])
