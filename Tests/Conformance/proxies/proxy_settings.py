"""Random command lines, variables and files for a member and each proxy command: `--check-config` agrees with a start, no requested
restriction is lost, and `--print-config` gives a proxy that behaves the same. Also origins, tags and the summary of a mirror.

usage: proxy_settings.py [CASE ...]
"""
import base64
import contextlib
import itertools
import json
import os
import pathlib
import random
import resource
import signal
import socket
import subprocess

from support import pki
from support.fronts import FrontProcess
from support.lib import OURS, Client, Score, Server, free_port, run, scratch, until
from support.proxies import ask

RESTRICTIONS = {
    "proxy": {"readonly": "true", "namespace": "n/"}, "grpc-proxy": {"namespace": "n/"}, "http": {"proxy": "readonly"}, "gateway": {}, "member": {}}
# These take only flags.
GO_SUBCOMMANDS = ("grpc-proxy", "gateway")


class Files:
    def __init__(self):
        authority, self.ca, self.pair, self.client, self.plain = pki.root(), *(scratch(name) for name in ("ca", "pair", "client", "plain"))
        pathlib.Path(self.ca).write_bytes(authority.pem)
        for path, usage in ((self.pair, pki.BOTH), (self.client, pki.BOTH[1:])):
            made = pki.make("/O=proxy", authority, usage=usage)
            pathlib.Path(path).write_bytes(made.pem + made.key_pem())
        pathlib.Path(self.plain).write_text("not a certificate")

    def pairs(self, certificate, key):
        return [{certificate: path, key: path} for path in (self.pair, self.client, self.plain, "/missing")] + [{certificate: self.pair}]


def choices(command, member, files):
    """Lists of settings that exclude each other. Many of them are wrong."""
    taken, rows = member.endpoint, [[{"data-dir": files.plain + "/below"}]] * (command != "gateway")
    if command not in GO_SUBCOMMANDS:
        rows += [[{"threads": "1"}, {"threads": "x"}], [{"log-level": "debug"}], [{"access-log": path} for path in (scratch("log"), "/missing/log")],
                 [{"host-whitelist": "localhost, 127.0.0.1"}],
                 [{"enable-distributed-tracing": "true", "distributed-tracing-address": address} for address in ("127.0.0.1:1", "a b")]]
    if command in ("proxy", "grpc-proxy"):
        rows += [files.pairs("cert", "key"), [{"metrics-addr": "http://" + address} for address in (taken, "127.0.0.1:%d" % free_port())]]
    if command in ("proxy", *GO_SUBCOMMANDS):
        rows += [[{"endpoints": text} for text in ("http://127.0.0.1:port", "", "http://%s, http://127.0.0.1:1" % taken)]]
    else:
        rows += [files.pairs("cert-file", "key-file"), files.pairs("peer-cert-file", "peer-key-file"), [{"auto-tls": "true"}],
                 [{"trusted-ca-file": path, "client-cert-auth": "true"} for path in (files.ca, "/missing")],
                 [{"listen-metrics-urls": url} for url in ("http://" + taken, "https://127.0.0.1:%d" % free_port())]]
    return rows + {
        "proxy": [[{"tcp": "true"}], [{"cacert": "/missing"}], [{"cors": "https://a.example"}, {"cors": "a"}],
                  [{"mirror": "all"}, {"mirror": "/a/, /b/", "stale": "1h"}, {"stale": "soon"}], [{"tenants-file": "/missing"}],
                  [{"forward-identity": "true"}]],
        "http": [[{"initial-cluster": "m=nonsense"}]],
        "member": [[{"backup-dir": scratch("backups"), "backup-encryption-key-file": files.plain}], [{"auth-token": "jwt,priv-key=/missing"}],
                   [{"wal-dir": files.plain + "/wal"}], [{"initial-cluster": "other=http://127.0.0.1:1"}]]}.get(command, [])


class Start:
    """One drawn command line, with its variables and its file."""

    def __init__(self, chance, command, member, files):
        self.port, self.command, self.variables = free_port(), command, {"PATH": os.environ["PATH"]}
        address, peer = "127.0.0.1:%d" % self.port, "http://127.0.0.1:%d" % free_port()
        settings = {
            "http": {"proxy": "on", "listen-client-urls": "http://" + address, "initial-cluster": "m=http://127.0.0.1:%d" % member.peer},
            "member": {"listen-client-urls": "http://" + address, "advertise-client-urls": "http://" + address, "listen-peer-urls": peer,
                       "initial-advertise-peer-urls": peer, "initial-cluster": "default=" + peer, "unsafe-no-fsync": "true"},
        }.get(command, {"listen-addr": address, "endpoints": "http://" + member.endpoint})
        if command != "gateway":
            settings["data-dir"] = scratch("data")
        for row in choices(command, member, files):
            settings.update(chance.choice(row) if chance.random() < 0.12 else {})
        requested = {name: value for name, value in RESTRICTIONS[command].items() if chance.random() < 0.5}
        self.is_readonly, self.has_namespace = any("readonly" in item for item in requested.items()), "n/" in requested.values()
        self.words = [OURS, *{"proxy": ["proxy"], "http": [], "member": []}.get(command, [command, "start"])]
        self.place(chance, {**settings, **requested}, requested)

    def place(self, chance, settings, requested):
        usual, lines = "flag" if self.command in GO_SUBCOMMANDS else chance.choice(["flag", "flag", "file"]), []
        # With a file, `etcd --proxy` would ignore the flag with its port.
        places = ["flag", "variable", "file" if self.command == "proxy" else usual]
        for name, value in settings.items():
            where = chance.choice(places) if name in requested or self.command == "proxy" else usual
            if where == "variable":
                prefix = "ETCD_PROXY_" if self.command in ("proxy", "grpc-proxy") else "ETCD_"
                self.variables[prefix + name.upper().replace("-", "_")] = value
            elif where == "file":
                lines.append("%s: %s\n" % (name, value if value == "true" or value.isdigit() else json.dumps(value)))
            else:
                # As after `--data-dir $EMPTY`.
                self.words += ["--data-dir"] * (name in requested and chance.random() < 0.2) + ["--%s=%s" % (name, value)]
        if lines:
            pathlib.Path(path := scratch("settings")).write_text("".join(lines))
            self.words.append("--config-file=" + path)
        self.text = "%s %s %s" % (list(self.variables.items())[1:], self.words, lines)

    def run(self, flag):
        done = subprocess.run([*self.words, flag], env=self.variables, capture_output=True, text=True, timeout=60, check=False)
        return done.returncode, done.stdout, done.stderr


def behavior(words, variables, port, direct):
    """None if the program exits. Otherwise where a write through it ends up, and its log."""
    front = FrontProcess(words, port, env=variables, wait=False)
    assert until(lambda: front.process.poll() is not None or "ready: " in front.tail(500), 5), (words, front.tail())
    if front.process.poll() is not None:
        return None, front.tail()
    key, result = os.urandom(8).hex().encode(), "not tried"
    if direct and "clients on https" not in front.tail(500):
        client = Client(front.endpoint)
        assert until(lambda: client.attempt("KV/Range", key=key, timeout=1)[0] == "ok", 5), (words, front.tail())
        client.attempt("KV/Put", key=key)
        result = [prefix for prefix in (b"", b"n/") if direct.call("KV/Range", key=prefix + key).kvs]
    front.kill()
    return result, front.tail()


def agreement(score, seeds=range(1, 61)):
    member, files, started = Server(OURS, flags=["--unsafe-no-fsync"]), Files(), 0
    direct = Client(member.endpoint)
    # Default data directories are relative.
    os.mkdir(directory := scratch("directory"))
    os.chdir(directory)
    for seed in seeds:
        start = Start(random.Random(seed), list(RESTRICTIONS)[seed % len(RESTRICTIONS)], member, files)
        code, _, errors = start.run("--check-config")
        result, log = behavior(start.words, start.variables, start.port, None if start.command == "member" else direct)
        score.check("seed %d: the check and the start agree" % seed, (code == 0) == (result is not None), (start.text, errors, log))
        if result in (None, "not tried"):
            continue
        started += 1
        score.check("seed %d: the restrictions hold" % seed, result == ([] if start.is_readonly else [b"n/" * start.has_namespace]), (start.text, result))
        pathlib.Path(path := scratch("printed")).write_text(start.run("--print-config")[1])
        again, log = behavior([OURS, "proxy", "--config-file", path], {}, start.port, direct)
        score.check("seed %d: the printed file gives the same proxy" % seed, again == result, (start.text, pathlib.Path(path).read_text(), log))
    score.check("many of the proxies start", started > len(seeds) / 8, started)


def many_seeds(score):
    agreement(score, range(1000, 1600))


def proxy(member, *flags):
    port = free_port()
    return FrontProcess([OURS, "proxy", "--endpoints", member.endpoint, "--listen-addr", "127.0.0.1:%d" % port, *flags], port)


def origins_and_tags(score):
    member = Server(OURS)
    Client(member.endpoint).call("KV/Put", key=b"/k", value=b"1")
    front, page = proxy(member, "--cors", "https://App.example:443, http://other.example"), [("Origin", "https://app.example")]
    allowed = ask(front.port, "OPTIONS", "/kv/k", fields=page).get("access-control-allow-headers")
    score.check("a page may send a tag", "if-none-match" in allowed, allowed)
    reply = until(lambda: (reply := ask(front.port, "GET", "/kv/k", fields=page)).status == 200 and reply)
    score.equal("and read one", (reply.get("access-control-allow-origin"), "etag" in reply.get("access-control-expose-headers")), (page[0][1], True))
    score.check("another origin may not", not ask(front.port, "GET", "/kv/k", fields=[("Origin", "https://app.example:8443")]).get("access-control-allow-origin"))
    target = "/kv/k?wait=100ms&etag=" + reply.get("etag").strip('"')
    score.equal("a tag in the URL makes a request wait", ask(front.port, "GET", target).status, 204)
    ask(front.port, "POST", "/v3/kv/put", json.dumps({"key": base64.b64encode(b"/k").decode(), "value": "Mg=="}).encode())
    score.equal("until a change", ask(front.port, "GET", target).body, b"2")


def what_it_reports(score):
    member = Server(OURS)
    for key in (b"n/app/a", b"n/app/b", b"/svc/c"):
        Client(member.endpoint).call("KV/Put", key=key)
    flags = ["--namespace=n", "--namespace-isolation=false", "--mirror", "/app/, /svc/", "--data-dir", scratch("proxy")]
    counts = '2 keys under "/app/", 0 keys under "/svc/"'
    front = proxy(member, *flags)
    score.check("the log counts the keys of each prefix", until(lambda: counts in front.tail()), front.tail())
    details = json.loads(ask(front.port, "GET", "/console/proxy").body)["details"]
    score.equal("and so does the console", details["mirror"]["prefixes"], [{"prefix": "/app/", "keys": 2}, {"prefix": "/svc/", "keys": 0}])
    front.process.terminate()
    front.process.wait()
    front = proxy(member, *flags)
    score.check("and the next summary", until(lambda: any("ready: " in line and counts in line for line in front.tail().splitlines())), front.tail())


def refusals_and_warnings(score):
    file, address = scratch("file"), "127.0.0.1:%d" % free_port()
    pathlib.Path(file).write_text("namespace: n/\n")
    for words, is_refused, text in (
            (["proxy", "--discovery-srv", "--readonly"], True, "followed by the flag --readonly"),
            (["--name", "--readonly"], True, "followed by the flag --readonly"),
            (["proxy", "--endpoints=a:1", "--listen-addr", address, "--metrics-addr", address], True, "both clients and metrics"),
            (["proxy", "--endpoints=a:1", "--listen-addr", address, "--metrics-addr", address.replace("127.0.0.1", "[::]")], True, "(metrics) overlap"),
            (["--listen-client-urls=http://" + address, "--advertise-client-urls=http://" + address, "--listen-peer-urls=http://" + address], True,
             "(peers) overlap"),
            (["proxy", "--endpoints=a:1", "--listen-addr", "unix:///missing/socket"], True, "/missing"),
            (["proxy", "--endpoints=a:1", "--listen-addr", address, "--config-file", file, "--namespace="], False, 'removes its value "n/"')):
        code, _, err = run([OURS, *words, "--check-config"])
        score.check(" ".join(words), (code != 0) == is_refused and text in err, (code, err[-300:]))


def removed_settings(score):
    """A setting that only `etcd proxy` has stops each of Go's commands, because it may be a restriction."""
    address, file = "127.0.0.1:%d" % free_port(), scratch("file")
    http = {"proxy": "on", "data-dir": scratch("data"), "listen-client-urls": "http://" + address, "initial-cluster": "m=http://127.0.0.1:%d" % free_port()}
    pathlib.Path(file).write_text("".join("%s: '%s'\n" % each for each in {**http, "proxy-namespace": "n/"}.items()))
    http_proxy = ["--%s=%s" % each for each in http.items()]
    grpc_proxy, gateway = ([name, "start", "--listen-addr", address, "--endpoints=127.0.0.1:%d" % free_port()] for name in GO_SUBCOMMANDS)
    for name, words, variables in (
            ("proxy-namespace", [*http_proxy, "--proxy-namespace=n/"], {}), ("ETCD_PROXY_NAMESPACE", http_proxy, {"ETCD_PROXY_NAMESPACE": "n/"}),
            ("proxy-namespace", ["--config-file", file], {}),
            ("readonly", [*grpc_proxy, "--readonly"], {}), ("ETCD_PROXY_READONLY", grpc_proxy, {"ETCD_PROXY_READONLY": "true"}),
            ("config-file", [*grpc_proxy, "--config-file", file], {}),
            ("send-proxy-protocol", [*gateway, "--send-proxy-protocol"], {}), ("ETCD_PROXY_READONLY", gateway, {"ETCD_PROXY_READONLY": "true"}),
            ("config-file", [*gateway, "--config-file", file], {})):
        for check in ([], ["--check-config"]):
            code, _, err = run([OURS, *words, *check], env=variables, timeout=20)
            score.check("%s stops %s" % (name, words + check), code in (1, 2) and name in err and "`etcd proxy" in err, (code, err[-400:]))


def overlaps(score):
    """The kernel decides: the check passes exactly those pairs of listen addresses with which a start succeeds."""
    member, hosts = Server(OURS), ["127.0.0.1", "0.0.0.0"]
    with contextlib.suppress(OSError), socket.create_server(("::1", 0), family=socket.AF_INET6):
        hosts += ["[::1]", "[::]"]
    front = [OURS, "proxy", "--endpoints", member.endpoint]
    older = [OURS, "--advertise-client-urls=http://{2}", "--initial-advertise-peer-urls=http://{2}", "--unsafe-no-fsync"]
    for first, second in itertools.product(hosts, repeat=2):
        for words in ([*front, "--listen-addr={0},{1}"], [*front, "--tcp", "--listen-addr={0},{1}"], [*front, "--listen-addr={0}", "--metrics-addr={1}"],
                      [*older, "--listen-client-urls=http://{0}", "--listen-metrics-urls=http://{1}", "--listen-peer-urls=http://{2}"],
                      [*older, "--listen-client-urls=http://{0}", "--listen-peer-urls=http://{1}"],
                      [*older, "--listen-client-urls=http://{2}", "--listen-peer-urls=http://{0},http://{1}"]):
            port, log = free_port(), pathlib.Path(scratch("log"))
            words = [word.format("%s:%d" % (first, port), "%s:%d" % (second, port), "127.0.0.1:%d" % free_port()) for word in words]
            words += [] if "--tcp" in words else ["--data-dir", scratch("data")]
            code, _, err = run([*words, "--check-config"])
            with log.open("w") as output, subprocess.Popen(words, stderr=output) as process:
                until(lambda process=process, log=log: process.poll() is not None or "ready" in log.read_text())
                starts = process.poll() is None
                process.kill()
            score.check(" ".join(words[1:]), (code == 0) == starts, (code, err[-300:], log.read_text()[-300:]))


def first_requests(score):
    """Each thread answers as soon as the proxy says that it is ready, although only the main thread chooses the cluster."""
    member, statuses = Server(OURS), set()
    for _ in range(20):
        port = free_port()
        words = [OURS, "proxy", "--endpoints", member.endpoint, "--listen-addr", "127.0.0.1:%d" % port, "--threads=4"]
        with subprocess.Popen(words, stderr=subprocess.PIPE, text=True) as process:
            try:
                next(line for line in process.stderr if "ready: " in line)
                statuses |= {ask(port, "GET", "/version").status for _ in range(4)}
            finally:
                process.kill()
    score.equal("no request fails", statuses, {200})


def process_limit(score):
    """With any limit on its threads, a proxy either serves and stops, or exits with the reason."""
    if os.geteuid() != 0:
        print("SKIPPED process_limit: a user of its own needs root")
        return
    member, outcomes = Server(OURS), set()
    # The user may be unable to reach the program by its path.
    program = os.open(OURS, os.O_RDONLY)
    for limit in (1, 4, 30):
        port = free_port()
        process = subprocess.Popen(
            ["/proc/self/fd/%d" % program, "proxy", "--endpoints", member.endpoint, "--listen-addr", "127.0.0.1:%d" % port, "--threads=4"],
            user=40000 + port % 20000, pass_fds=[program], cwd="/", stderr=subprocess.PIPE, text=True,
            preexec_fn=lambda limit=limit: resource.setrlimit(resource.RLIMIT_NPROC, (limit, limit)))
        try:
            last = next((line for line in process.stderr if "ready: " in line or "cannot start the thread" in line), "")
            if "ready: " in last:
                score.equal("with %d threads, all clients are served" % limit, {ask(port, "GET", "/version").status for _ in range(8)}, {200})
                process.terminate()
            outcomes.add(("ready: " in last, process.wait(60)))
        finally:
            process.kill()
    score.equal("it serves until SIGTERM, or exits", outcomes, {(True, -signal.SIGTERM), (False, 1)})


if __name__ == "__main__":
    Score("proxy_settings").run([agreement, many_seeds, origins_and_tags, what_it_reports, refusals_and_warnings, removed_settings, overlaps, first_requests,
                                 process_limit])
