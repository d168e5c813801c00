"""Checking, reloading, upgrading and stopping a proxy. `reloads_under_load.py` does the same under traffic.

usage: proxy_operation.py [CASE ...]
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import queue
import re
import shutil
import signal
import socket
import subprocess

import grpc
from support.fronts import FrontProcess, fetch
from support.lib import GO, OURS, Client, Score, Server, free_port, message, need, run, scratch, until, value
from support.own_releases import EARLIER
from support.proxies import ask

# `etcd proxy` in each of its modes, and `etcd --proxy`, which reads its file as a member does.
MODES = ("plain", "shared", "tcp")
KINDS = ("http", *MODES)
OUTCOMES = {signal.SIGHUP: "configuration (not )?reloaded", signal.SIGUSR2: "upgrade (complete|refused)"}
OWN_CONNECTION = [("grpc.use_local_subchannel_pool", 1)]
READONLY = ("error", 7, "etcdproxy: readonly")


class Service:
    """A process with a configuration file, started through a symbolic link that a test can point at another program."""

    def __init__(self, command, settings, port, prefix=(), env=None):
        self.file, self.program, self.settings = pathlib.Path(scratch("config")), pathlib.Path(scratch("etcd")), settings
        self.install(OURS)
        self.write({})
        self.words = [str(self.program), *command, "--config-file", str(self.file)]
        self.server = FrontProcess([*prefix, *self.words], port, env=env)
        self.pid = children(self.server.process.pid)[0] if prefix else self.server.process.pid
        self.port = self.status_port = port
        self.client, self.offset = Client(self.server.endpoint), 0

    def install(self, program):
        self.program.unlink(missing_ok=True)
        self.program.symlink_to(os.path.abspath(program))

    def write(self, changes):
        """The initial settings with these changes. None removes a key."""
        self.file.write_text("".join("%s: %s\n" % (key, json.dumps(item)) for key, item in {**self.settings, **changes}.items() if item is not None))

    def logged(self, pattern):
        """The log since the last signal, once it matches."""
        def text():
            return pathlib.Path(self.server.log).read_bytes()[self.offset:].decode()
        assert until(lambda: re.search(pattern, text()), 90), (pattern, self.server.tail())
        return text()

    def send(self, number, changes=None, awaited=None):
        if changes is not None:
            self.write(changes)
        self.offset = os.path.getsize(self.server.log)
        os.kill(self.pid, number)
        return self.logged(awaited or OUTCOMES[number])

    def reload(self, changes):
        self.write(changes)
        return reload(self.pid)

    def page(self, path):
        return fetch("http://127.0.0.1:%d%s" % (self.status_port, path))

    def becomes(self, path, status):
        return until(lambda: self.page(path)[0] == status)

    def metric(self, name):
        return value(self.page("/metrics")[1], name)

    def put(self):
        """On a new connection."""
        return fetch_post(self.port, "/v3/kv/put", '{"key":"aw=="}')


def reload(pid):
    code, out, err = run([OURS, "reload", str(pid)])
    return code, out + err


def reports(score, title, result, code, pattern):
    score.check(title, result[0] == code and re.search(pattern, result[1]), result)


def fetch_post(port, path, body):
    return int(run(["curl", "-s", "-m", "30", "-o", "/dev/null", "-w", "%{http_code}", "-d", body, "http://127.0.0.1:%d%s" % (port, path)])[1])


def children(pid):
    found = []
    for name in filter(str.isdigit, os.listdir("/proc")):
        with contextlib.suppress(OSError):
            if b"\nPPid:\t%d\n" % pid in pathlib.Path("/proc", name, "status").read_bytes():
                found.append(int(name))
    return found


def accepts(host, port):
    with socket.socket() as connection:
        return connection.connect_ex((host, port)) == 0


def naming(kind, member):
    return {"initial-cluster": "m=http://127.0.0.1:%d" % member.peer} if kind == "http" else {"endpoints": [member.endpoint]}


def listening(kind, host, port):
    return {"listen-client-urls": "http://%s:%d" % (host, port)} if kind == "http" else {"listen-addr": "%s:%d" % (host, port)}


def start(kind, member, settings=(), **options):
    port, metrics = free_port(), free_port()
    own = {"http": {"proxy": "on", "threads": 2}, "plain": {"readonly": False, "threads": 2}, "shared": {"readonly": False, "share": True},
           "tcp": {"tcp": True, "metrics-addr": "127.0.0.1:%d" % metrics}}[kind]
    settings = {**own, "data-dir": scratch("proxy"), **listening(kind, "127.0.0.1", port), **naming(kind, member), **dict(settings)}
    front = Service([] if kind == "http" else ["proxy"], settings, port, **options)
    if kind == "tcp":
        front.server.wait_port(metrics, 60)
        front.status_port = metrics
    assert front.becomes("/readyz", 200), front.page("/readyz")
    return front


def linger(front):
    """An HTTP/2 client that ignores GOAWAY, so that a drain lasts until it closes its connection."""
    connection = socket.create_connection(("127.0.0.1", front.port), 30)
    connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + bytes.fromhex("000000040000000000 000000040100000000 000006010500000001 828684010178"))
    assert connection.recv(1)
    return connection


def check_config(score):
    member = Server(OURS)
    for kind in KINDS:
        front = start(kind, member)
        code, out, err = run(front.words + ["--check-config"])
        score.check(kind + ": the check passes beside the running proxy", code == 0 and "# file, key listen" in out and "is running" in err, err)
        missing = {"client-transport-security": {"trusted-ca-file": "/missing.pem"}} if kind == "http" else {"cert": "/missing.pem", "key": "/missing.pem"}
        mistakes = [(listening(kind, "127.0.0.1", member.peer), "address already in use"), (missing, "missing.pem")]
        for changes, words in mistakes + [({"drain-timeout": 30}, "unit")] * (kind != "http"):
            front.write(changes)
            code, _, err = run(front.words + ["--check-config"])
            score.check("%s: the check reports %s" % (kind, words), code == 1 and words in err, err)
            score.check("%s: so does a reload" % kind, re.search("not reloaded.*" + words, front.send(signal.SIGHUP)))
            score.check("%s: and an upgrade" % kind, re.search("upgrade refused.*" + words, front.send(signal.SIGUSR2)))
        score.equal(kind + ": metrics report both", [front.metric("etcd_config_last_%s_successful" % name) for name in ("reload", "upgrade")], [0, 0])
        score.equal(kind + ": the proxy still serves", front.put(), 200)


def reload_mode(score):
    member = Server(OURS)
    for kind in ("plain", "shared"):
        front = start(kind, member)
        clients = [Client(front.server.endpoint, options=OWN_CONNECTION) for _ in range(2)]
        for client in clients * 3:
            client.call("KV/Put", key=b"k", timeout=None)
        renewal, requests = message("LeaseKeepAliveRequest")(ID=clients[0].call("Lease/LeaseGrant", TTL=600).ID), queue.Queue()
        renewals = clients[0].stream("Lease/LeaseKeepAlive", iter(requests.get, None), timeout=120)
        requests.put(renewal)
        next(renewals)
        front.send(signal.SIGHUP, {"readonly": True, "access-log": "/missing/log"})
        score.equal(kind + ": an invalid file changes nothing", front.put(), 200)
        log = front.send(signal.SIGHUP, {"readonly": True, "namespace": "n/"})
        score.check(kind + ": the log names both kinds of change", re.search("until a restart.*namespace", log) and re.search("reloaded.*readonly", log), log)
        score.equal(kind + ": so do metrics", [front.metric("etcd_config_" + name) for name in ("last_reload_successful", "restart_required")], [1, 1])
        score.equal(kind + ": open connections cannot write", [client.attempt("KV/Put", key=b"k", timeout=None) for client in clients], [READONLY] * 2)
        score.equal(kind + ": nor can a transaction", clients[0].attempt("KV/Txn", success=[{"request_put": {"key": b"k"}}]), READONLY)
        requests.put(renewal)
        try:
            score.check(kind + ": nor can an open stream", False, next(renewals))
        except grpc.RpcError as error:
            score.check(kind + ": nor can an open stream", "readonly" in error.details(), error)
        score.equal(kind + ": the namespace is not applied", clients[0].call("KV/Range", key=b"k").count, 1)
        for number in OUTCOMES:
            front.send(number, {"readonly": None, "raedonly": True})
            score.equal("%s: %s with a misspelled key leaves it readonly" % (kind, number.name), front.put(), 403)
        score.check(kind + ": nor does a missing key make it writable", "is missing" in front.send(signal.SIGHUP, {"readonly": None}))
        front.send(signal.SIGHUP, {})
        score.equal(kind + ": writable again", [client.attempt("KV/Put", key=b"k")[0] for client in clients], ["ok"] * 2)
    front = start("http", member)
    for changes, status in (({"proxy": "readonly"}, 403), ({"proxy": None, "raedonly": True}, 403), ({"proxy": None}, 403), ({}, 200)):
        front.send(signal.SIGHUP, changes)
        score.equal("http: a write after a reload with %s" % changes, front.put(), status)


def reload_limits(score):
    member = Server(OURS)
    front, access = start("shared", member), pathlib.Path(scratch("access"))
    front.client.call("KV/Put", key=b"k", value=bytes(600_000))
    front.send(signal.SIGHUP, {"max-request-bytes": 1000, "access-log": str(access)})
    score.equal("the size limit", front.client.attempt("KV/Put", key=b"k", value=bytes(600_000))[1], 8)
    score.check("the access log covers open connections", until(lambda: "KV/Put" in access.read_text()))
    front.send(signal.SIGHUP, {"max-open-requests-per-client": 1})
    requests = queue.Queue()
    requests.put(message("WatchRequest")(create_request={"key": b"w"}))
    watch = front.client.stream("Watch/Watch", iter(requests.get, None))
    next(watch)
    score.equal("the limit per client", front.client.attempt("KV/Range", key=b"w")[1], 14)
    front.send(signal.SIGHUP, {})
    score.equal("the limits are lifted", front.client.attempt("KV/Put", key=b"w", value=bytes(600_000))[0], "ok")
    score.equal("the watch has stayed open", next(watch).events[0].kv.key, b"w")
    front, path = start("http", member), pathlib.Path(scratch("log"))
    front.send(signal.SIGHUP, {"log-outputs": [str(path)]}, awaited="SIGHUP")
    score.check("the log moves to a file", until(lambda: path.exists() and '"configuration reloaded' in path.read_text()))


def reload_timeout(score):
    front = start("http", Server(OURS))
    front.send(signal.SIGHUP, {"proxy-read-timeout": 4000})
    score.equal("the new read timeout ends a long poll", [front.page("/v2/keys/never?wait=true") for _ in range(2)], [(200, "")] * 2)


def reload_endpoints(score):
    first, second = Server(OURS), Server(OURS)
    Client(second.endpoint).call("KV/Put", key=b"second")
    for kind in KINDS:
        front = start(kind, first)
        assert front.client.call("KV/Range", key=b"second").count == 0
        front.send(signal.SIGHUP, naming(kind, second))
        score.check(kind + ": the proxy serves the cluster that its file names", until(
            lambda front=front: getattr(front.client.attempt("KV/Range", key=b"second")[1], "count", 0) == 1), front.server.tail())


def refused_upgrades(score):
    member, dead = Server(OURS), Server(OURS)
    dead.kill()
    old = pathlib.Path(scratch("etcd"))
    old.write_text("#!/bin/sh\necho etcd-swift Version: 0.5.0\n")
    old.chmod(0o755)
    for kind in KINDS:
        front = start(kind, member)
        for program, words in (("/missing", "no such file"), (shutil.which("false"), "exit status 1"), (GO, "not etcd-swift"),
                               (str(old), "needs 0.6.0 or later")):
            front.install(program)
            score.check("%s: %s" % (kind, words), re.search("upgrade refused.*" + words, front.send(signal.SIGUSR2)))
        front.install(OURS)
        score.check(kind + ": a dead endpoint", "cannot reach the cluster" in front.send(signal.SIGUSR2, naming(kind, dead)))
        score.check(kind + ": the proxy serves, and no child is left", front.put() == 200 and until(lambda front=front: not children(front.pid)))


def earlier_release(score):
    need(EARLIER, "the last release")
    member = Server(OURS)
    for kind in KINDS:
        front = start(kind, member)
        for program in (EARLIER, OURS):
            front.install(program)
            front.send(signal.SIGUSR2, awaited="upgrade complete")
            score.equal("%s: serves with %s" % (kind, program), (os.path.samefile("/proc/%d/exe" % front.pid, program), front.put()), (True, 200))


def changed_defaults(score):
    """In release 0.6.0, a readonly proxy lists the members, and a namespace is not isolated."""
    need(EARLIER, "the last release")
    member = Server(OURS)
    for settings, change, former in (
            ({"readonly": True}, "advertise-self from false to true", {"advertise-self": False}),
            ({"namespace": "n/"}, "namespace-isolation from false to true", {"namespace-isolation": False, "advertise-self": False})):
        front = start("shared", member, settings)
        front.install(EARLIER)
        front.send(signal.SIGUSR2, awaited="upgrade complete")
        front.install(OURS)
        said = front.send(signal.SIGUSR2)
        score.check("an upgrade does not change " + change, re.search("upgrade refused.*" + change, said), said)
        score.check("the old program keeps running", os.path.samefile("/proc/%d/exe" % front.pid, EARLIER))
        said = front.send(signal.SIGUSR2, former)
        score.check("it succeeds with the former values in the file", "upgrade complete" in said, said)


def listen_address(score):
    member = Server(OURS)
    for kind in KINDS:
        front = start(kind, member)
        for host in ("0.0.0.0", "127.0.0.1"):
            score.check("%s: upgraded to %s" % (kind, host), "upgrade complete" in front.send(signal.SIGUSR2, listening(kind, host, front.port)))
            score.equal("%s: listens on %s" % (kind, host), (front.put(), accepts("127.0.0.2", front.port)), (200, host == "0.0.0.0"))


def during_upgrade(score):
    """A lingering connection holds the upgrade in its drain, while other things happen."""
    member = Server(OURS)
    for number in (signal.SIGTERM, signal.SIGKILL):
        front = start("shared", member, {"drain-timeout": "10m", "mirror": ["all"]})
        with linger(front):
            front.send(signal.SIGUSR2, awaited="draining")
            score.equal("a new connection is served during the drain", front.put(), 200)
            front.file.write_text("[invalid")
        front.logged("upgrade complete")
        score.check("a file that broke meanwhile does no harm", until(lambda front=front: front.metric("etcd_proxy_mirror_following")))
        with linger(front):
            front.send(signal.SIGUSR2, {}, awaited="draining")
            front.send(signal.SIGHUP, {"readonly": True})
            score.check("a reload reaches the bridge", until(lambda front=front: front.put() == 403))
            front.logged("(?s)configuration reloaded.*configuration reloaded")
            front.file.write_text("[invalid")
        score.check("the mirror keeps its copy", "the mirror continues" in front.logged("upgrade complete"))
        score.equal("the reload reaches the new program too", front.put(), 403)
        with linger(front):
            front.send(signal.SIGUSR2, {}, awaited="draining")
            os.kill(children(front.pid)[0], signal.SIGKILL)
            score.equal("the upgrade survives its bridge", (bool(front.logged("upgrade complete")), front.put()), (True, 200))
        with linger(front):
            front.send(signal.SIGUSR2, awaited="draining")
            os.kill(front.pid, number)
            score.check(number.name + " frees the port", until(lambda front=front: not accepts("127.0.0.1", front.port)))
        score.equal("and ends the process", front.server.process.wait(60), -number)


def supervised(score):
    """As process 1, with systemd's notification socket."""
    container = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
    if run(container + ["true"])[0] != 0:
        print("NOTICE: no PID namespace is available, so the proxy does not run as process 1", flush=True)
        container = []
    member = Server(OURS)
    for kind in MODES:
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notifications:
            notifications.bind(scratch("notify"))
            notifications.settimeout(60)
            front = start(kind, member, {"drain-timeout": "10m"}, prefix=container,
                          env=dict(os.environ, NOTIFY_SOCKET=notifications.getsockname()))
            with linger(front):
                front.send(signal.SIGUSR2, awaited="draining")
                os.kill(children(front.pid)[0], signal.SIGUSR2)  # as `systemctl kill` does
                front.send(signal.SIGUSR2, awaited="will follow")
            front.logged("(?s)upgrade complete.*upgrade complete")
            score.equal(kind + ": two upgrades leave one process", (front.put(), children(front.pid)), (200, []))
            os.kill(front.pid, signal.SIGTERM)
            states = [notifications.recv(200).split(b"=")[0].decode() for _ in range(6)]
            score.equal(kind + ": notifications", states, ["READY", "RELOADING", "READY", "RELOADING", "READY", "STOPPING"])
            score.equal(kind + ": exit status", front.server.process.wait(60), 0 if container else -signal.SIGTERM)


def check_probe_methods(score, fronts, readiness):
    """HAProxy probes with OPTIONS, and a dashboard on another origin needs the CORS headers."""
    for kind in ("plain", "shared"):
        for path, status in (("/livez", 200), ("/readyz", readiness)):
            for method in ("GET", "HEAD", "OPTIONS"):
                reply = ask(fronts[kind].port, method, path)
                score.equal("%s: %s %s" % (kind, method, path), (reply.status, reply.get("access-control-allow-origin")), (status, "*"))
        reply = ask(fronts[kind].port, "OPTIONS", "/readyz", fields=[("Origin", "http://other.test")])
        score.equal(kind + ": a preflight passes, but allows no unlisted origin", (reply.status, reply.all("access-control-allow-origin")), (200, []))


def probes(score):
    member = Server(OURS)
    direct = Client(member.endpoint)
    identity = direct.call("KV/Put", key=b"k").header.member_id
    fronts = {kind: start(kind, member, {"drain-delay": "10m", "readonly": None if kind == "tcp" else True}) for kind in MODES}
    mirror = start("shared", member, {"mirror": "all", "stale": "always", "drain-timeout": "10m"})
    assert until(lambda: mirror.metric("etcd_proxy_mirror_following") and mirror.client.call("KV/Range", key=b"k"))
    direct.call("Maintenance/Alarm", action="ACTIVATE", memberID=identity, alarm="NOSPACE")
    score.check("NOSPACE fails /health", fronts["plain"].becomes("/health", 503))
    for kind, front in fronts.items():
        score.check(kind + ": ready despite NOSPACE", front.becomes("/readyz", 200))
    # A proxy fails over only to healthy members.
    late = start("http", member, {})
    score.check("the member counts as healthy despite NOSPACE", until(lambda: late.metric('etcd_proxy_endpoints{state="healthy"}') == 1))
    check_probe_methods(score, fronts, 200)
    member.kill()
    for kind, front in fronts.items():
        score.equal(kind + ": live but not ready in an outage", (front.becomes("/readyz", 503), front.page("/livez")), (True, (200, "ok\n")))
    check_probe_methods(score, fronts, 503)
    score.check("a mirror that serves stale data is ready", mirror.becomes("/readyz", 200))
    with linger(mirror):
        mirror.send(signal.SIGUSR2, awaited="upgrade complete")
    score.equal("and still serves it after an upgrade", Client(mirror.server.endpoint, options=OWN_CONNECTION).call("KV/Range", key=b"k").count, 1)
    member.start()
    for kind, front in fronts.items():
        assert front.becomes("/readyz", 200)
        front.send(signal.SIGTERM, awaited="shutting down")
        score.check(kind + ": not ready during the drain delay", until(lambda front=front: "shutdown failed" in front.page("/readyz")[1]))
        score.equal(kind + ": but live and serving", (front.page("/livez")[0], front.client.call("KV/Range", key=b"k").count), (200, 1))
        os.kill(front.pid, signal.SIGTERM)
        score.equal(kind + ": a second signal ends it", front.server.process.wait(60), -signal.SIGTERM)


def stop_during_upgrade(score):
    front = start("shared", Server(OURS), {"drain-delay": "10m", "drain-timeout": "10m"})
    with linger(front):
        front.send(signal.SIGUSR2, awaited="draining")
        assert front.put() == 200
        front.send(signal.SIGTERM, awaited="shutting down")
    score.equal("the drain delay applies", (front.becomes("/readyz", 503), front.put()), (True, 200))
    os.kill(front.pid, signal.SIGTERM)
    score.check("a second signal ends both processes", front.server.process.wait(60) and until(lambda: not accepts("127.0.0.1", front.port)))


def hung_endpoint(score):
    """The new program has never had a response from this endpoint."""
    member = Server(OURS)
    with socket.create_server(("127.0.0.1", free_port())) as hung:
        front = start("tcp", member, {"endpoints": [member.endpoint, "%s:%d" % hung.getsockname()]})
        assert "upgrade complete" in front.send(signal.SIGUSR2)
        score.equal("it gets no connections", [front.put() for _ in range(4)], [200] * 4)
        member.kill()
        score.check("and does not make the gateway ready", front.becomes("/readyz", 503))


def members(score):
    port, peer = free_port(), "http://127.0.0.1:%d" % free_port()
    member = Service([], {"name": "m", "data-dir": scratch("data"), "advertise-client-urls": "http://127.0.0.1:%d" % port, "listen-peer-urls": peer,
                          "initial-advertise-peer-urls": peer, **listening("http", "127.0.0.1", port)}, port)
    assert member.becomes("/readyz", 200)
    log = member.send(signal.SIGHUP, {"snapshot-count": 5, "log-level": "debug"})
    score.check("a member names what it ignores", re.search("until a restart.*snapshot-count", log) and re.search("reloaded.*log-level", log), log)
    for changes in ({"election-timeout": "soon"}, {"data-dir": scratch("other")}, {"wal-dir": scratch("wal")}, {"proxy": "readonly"}):
        score.check("a reload is refused: %s" % changes, "not reloaded" in member.send(signal.SIGHUP, changes))
        score.check("so is an upgrade", "upgrade refused" in member.send(signal.SIGUSR2))
    score.equal("the member serves, and reports the failure", (member.put(), member.metric("etcd_config_last_reload_successful")), (200, 0))
    log = member.send(signal.SIGUSR2, {"proxy": "on", **listening("http", "0.0.0.0", port)})
    score.check("a new listen address", member.becomes("/readyz", 200) and accepts("127.0.0.2", port))
    score.check("--proxy on gets a warning", "--proxy on is ignored" in log, log)
    member.server.kill()
    member.write({"proxy": "readonly"})
    code, _, err = run(member.words)
    score.check("--proxy readonly does not start on a member's directory", code == 1 and "contains the data of a member" in err, err)


def reload_command(score):
    member = Server(OURS)
    reports(score, "a member without a file", reload(member.process.pid), 0, "no --config-file")
    for kind in KINDS:
        front = start(kind, member)
        reports(score, kind + ": a bad file", front.reload({"log-level": "loud"}), 1, "^configuration not reloaded.*valid values: debug")
        result = front.reload({"log-level": "error", **listening(kind, "127.0.0.1", free_port())})
        reports(score, kind + ": applied and ignored changes", result, 0, "until a restart.*listen-.*\nconfiguration reloaded.*log-level")
        front.server.kill()


def reload_overlap(score):
    front, pipe = start("shared", Server(OURS), {"drain-timeout": "1s"}), scratch("pipe")
    os.mkfifo(pipe)
    front.send(signal.SIGHUP, {"cacert": pipe}, "received SIGHUP")
    # That reload blocks on the pipe, and fails when the pipe is closed.
    with concurrent.futures.ThreadPoolExecutor() as pool, open(pipe, "w") as writer:
        result = pool.submit(front.reload, {"readonly": True})
        front.logged("(?s)received SIGHUP.*received SIGHUP")
        writer.write("not a certificate")
    front.logged("not reloaded")
    reports(score, "a reload in progress is not taken for the requested one", result.result(), 0, "changed readonly")
    front.send(signal.SIGUSR2, awaited="serves new connections")
    reports(score, "a reload during an upgrade", front.reload({"readonly": False}), 0, "changed readonly")
    score.check("is done by the new program", re.search("(?s)upgrade complete.*reloaded", front.logged("reloaded")) and front.put() == 200)


def reload_other_processes(score):
    # A group of its own, in case the command does signal process 0.
    for words in ([], ["0"], ["etcd"]):
        score.equal("invalid arguments: %s" % words, run(["setsid", "-w", OURS, "reload", *words])[0], 2)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as other:
        reports(score, "another program", reload(other.pid), 1, "not an etcd-swift")
    score.equal("gets no signal", other.returncode, 0)
    need(GO, "Go etcd")
    member = Server(GO)
    reports(score, "Go etcd, which SIGHUP would kill", reload(member.process.pid), 1, "not an etcd-swift")
    member.wait_ready()
    need(EARLIER, "the last release")
    member = Server(EARLIER)
    reports(score, "the last release", reload(member.process.pid), 0, "unchanged")
    score.check("gets the signal", until(lambda: "received SIGHUP" in member.tail()), member.tail())
    if os.geteuid() == 0:
        member = Server(OURS)
        code, _, err = run(["setpriv", "--bounding-set", "-sys_ptrace", OURS, "reload", str(member.process.pid)])
        score.check("without access to /proc, the result is unknown", code == 3 and "cannot read the result" in err, err)
        score.check("but the signal is sent", until(lambda: "received SIGHUP" in member.tail()), member.tail())


Score("proxy_operation").run([check_config, reload_mode, reload_limits, reload_endpoints, refused_upgrades, listen_address, during_upgrade, supervised,
                              probes, stop_during_upgrade, hung_endpoint, reload_timeout, earlier_release, changed_defaults, members,
                              reload_command, reload_overlap, reload_other_processes])
