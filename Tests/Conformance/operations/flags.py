"""What flags of etcd 3.5 and 3.6 do: their defaults beside those of the original, and each new one at work.

usage: flags.py [part ...]
"""
import glob, re
from support import clusters, originals
from support.lib import *

need(OURS, "our etcd")
score = Score("flags")


def newer():
    """Go etcd 3.5, or None with a notice."""
    try:
        originals.fetched()
        return NEWER
    except originals.Missing as missing:
        print("SKIPPED: " + str(missing).replace("\n", " "))


def defaults_of(binary):
    """The flags of `etcd --help`, and their defaults."""
    code, out, err = run([binary, "--help"])
    found = {}
    for name, value in re.findall(r"^  --([a-z0-9-]+)(?: (.*))?$", out, re.M):
        found[name] = same_form(value.strip().strip("'"))
    return found


def same_form(value):
    """Go prints a default in several ways."""
    value = {"math.MaxUint32": "4294967295", "0s": "", "0": "", "false": "", "2h": "2h0m0s", "10m": "10m0s", "1m": "1m0s"}.get(value, value)
    return value


# The original's help leaves these out, though they are not empty.
UNPRINTED = {"enable-grpc-gateway": "true", "experimental-downgrade-check-time": "5s"}


def part_defaults():
    """Every flag that 3.5's help prints is known, with the same default or one that docs/differences.md lists."""
    binary = newer()
    if not binary:
        return
    theirs, ours = defaults_of(binary), defaults_of(OURS)
    with open(os.path.join(ROOT, "docs", "differences.md")) as f:
        section = f.read().split("## Defaults of flags")[1].split("\nWhat these flags do differs")[0]
    listed = set(re.findall(r"`--([a-z0-9-]+)`", "\n".join(line.split("|")[1] for line in section.splitlines() if line.startswith("|"))))
    # A flag with two names stands once in our help.
    names = dict(re.findall(r"^  --([a-z0-9-]+) .*\n(?:    .*\n)*?    Alias: --([a-z0-9-]+)\.", run([OURS, "--help"])[1], re.M))
    for old, new in names.items():
        ours.setdefault(new, ours.get(old))
    score.check("the help of 3.5 was read", len(theirs) > 100, str(len(theirs)))
    for name, value in sorted(theirs.items()):
        value = UNPRINTED.get(name, value)
        if score.check("--%s is known" % name, name in ours):
            score.check("--%s: its default, or a listed difference" % name, ours[name] == value or name in listed,
                        "ours %r, theirs %r" % (ours[name], value))
    for name in listed & theirs.keys():
        score.check("--%s: the listed difference is one" % name, "in 3.6" in section.split("`--%s`" % name)[1].split("|")[0] or ours[name] != theirs[name])


def part_proxy_defaults():
    """The same for `etcd gateway start` and `etcd grpc-proxy start`."""
    binary = newer()
    if not binary:
        return
    for command in ("gateway", "grpc-proxy"):
        ours = dict(re.findall(r"^  --([a-z0-9-]+) '(.*)'$", run([OURS, command, "start", "--help"])[1], re.M))
        text = run([binary, command, "start", "--help"])[1]
        theirs = re.findall(r"^ +--([a-z0-9-]+) ?(\w*) {2,}(.*)$", text, re.M)
        score.check("the help of 3.5's %s was read" % command, len(theirs) > 5, text)
        for name, kind, words in theirs:
            value = re.search(r'\(default "?\[?([^"\])]*)\]?"?\)$', words)
            value = value[1] if value else ""
            score.check("%s --%s" % (command, name), name in ours and same_form(ours[name]) == same_form(value),
                        "ours %r, theirs %r" % (ours.get(name), value))


def part_certificates():
    """A certificate of its own for outgoing connections between members, beside a Go member."""
    place = clusters.certificates(("server", "client"))
    if not place:
        return
    for title, other in (("ours", OURS), ("3.5", newer())):
        if not other:
            continue
        flags = ["--peer-cert-file", place + "/server.pem", "--peer-key-file", place + "/server-key.pem", "--peer-trusted-ca-file", place + "/ca.pem",
                 "--peer-client-cert-auth"]
        own = ["--peer-client-cert-file", place + "/client.pem", "--peer-client-key-file", place + "/client-key.pem"]
        cluster = clusters.Cluster([OURS, other], flags=flags + own, peer_scheme="https")
        score.check("%s: members with two certificates find a leader" % title, cluster.leader() is not None)
        for member in cluster.members:
            member.kill()
    # The server's certificate is not good for calls.
    lone = clusters.Cluster.__new__(clusters.Cluster)
    lone.flags, lone.peer_scheme, lone.pair = flags, "https", None
    lone.members = [clusters.ClusterMember(lone, "m%d" % i, OURS) for i in range(2)]
    for member in lone.members:
        member.start(wait=False)
    score.check("without it, members refuse each other", until(lambda: b"certificate" in open(lone.members[0].log, "rb").read(), 30),
                lone.members[0].tail())
    for member in lone.members:
        member.kill()


def part_ports():
    """Two members listen on one port, if both are told to share it."""
    first = Server(OURS, flags=["--socket-reuse-port"])
    words = [OURS, "--data-dir", scratch("data"), "--listen-client-urls", first.url, "--advertise-client-urls", first.url,
             "--listen-peer-urls", "http://127.0.0.1:%d" % free_port()]
    code, out, err = run(words)
    score.check("a port that is in use", code == 1 and "in use" in err, err[-500:])
    second = Server.__new__(Server)
    second.log, second.name = scratch("log"), "default"
    with open(second.log, "wb") as log:
        second.process = subprocess.Popen(words + ["--socket-reuse-port"], stdout=log, stderr=log)
    started(second)
    score.check("a shared port", until(lambda: b"ready to serve client requests" in open(second.log, "rb").read()), second.tail())
    second.kill()
    first.kill()


def part_http():
    """With HTTP on a port of its own, each port serves one of the two, as in 3.5."""
    served = {}
    for binary in (OURS, newer()):
        if not binary:
            continue
        http = free_port()
        server = Server(binary, wait=False, flags=["--listen-client-http-urls", "http://127.0.0.1:%d" % http])
        assert until(lambda: run(["curl", "-sf", "-m", "20", "http://127.0.0.1:%d/readyz" % http])[0] == 0, 60), server.tail()
        found = served[binary] = {}
        for name, port in (("http", http), ("grpc", server.client)):
            for path in ("/health", "/version", "/metrics", "/readyz"):
                # After a slow fsync, a health check is served with 503.
                statuses = ("200", "503") if path in ("/health", "/readyz") else "200"
                found[name, path] = run(["curl", "-s", "-m", "20", "-w", "%{http_code}", "http://127.0.0.1:%d%s" % (port, path)])[1].endswith(statuses)
            body = run(["curl", "-s", "-m", "20", "-d", '{"key":"YQ=="}', "http://127.0.0.1:%d/v3/kv/range" % port])[1]
            found[name, "the JSON gateway"] = '"header"' in body
            client = Client("127.0.0.1:%d" % port)
            found[name, "gRPC"] = client.attempt("KV/Put", key=b"a", value=b"b", timeout=20)[0] == "ok"
            client.close()
        server.kill()
    score.check("ports for HTTP and gRPC", served[OURS] == {key: (key[0] == "grpc") == (key[1] == "gRPC") for key in served[OURS]}, str(served[OURS]))
    score.equal("ports for HTTP and gRPC as 3.5", served[OURS], served.get(NEWER, served[OURS]))


def part_learners():
    for most in (1, 2):
        server = Server(OURS, flags=["--max-learners=%d" % most])
        client = Client(server.endpoint)
        added = [client.attempt("Cluster/MemberAdd", peerURLs=["http://127.0.0.1:%d" % free_port()], isLearner=True) for _ in range(3)]
        score.equal("--max-learners=%d" % most, [each[0] for each in added], ["ok"] * most + ["error"] * (3 - most))
        client.close()
        server.kill()


def part_log():
    """A log file that is full at the start gets a new name."""
    place = scratch_folder("logs")
    path = os.path.join(place, "etcd.log")
    with open(path, "w") as f:
        f.write("x" * (1 << 20))
    settings = '{"maxsize":1,"maxbackups":2,"compress":true}'
    server = Server(OURS, flags=["--log-outputs", path, "--enable-log-rotation", "--log-rotation-config-json", settings])
    until(lambda: glob.glob(place + "/etcd-*") and os.path.exists(path) and "\n" in open(path).read())
    with open(path) as f:
        score.check("a new file", json.loads(f.readline())["level"] in ("info", "warn"))
    score.check("the full file is kept, compressed", until(lambda: [name for name in glob.glob(place + "/etcd-*") if name.endswith(".log.gz")]),
                str(os.listdir(place)))
    server.kill()


def part_memory():
    server = Server(OURS, flags=["--memory-mlock"], wait=False)
    try:
        server.wait_ready()
        with open("/proc/%d/status" % server.process.pid) as f:
            locked = re.search(r"VmLck:\s+(\d+)", f.read())[1]
        score.memory("--memory-mlock locks memory", int(locked) > 0, locked)
    except AssertionError:
        score.check("--memory-mlock without the right to it", "capability IPC_LOCK" in server.tail(), server.tail())
    server.kill()


def part_store():
    """A defragmentation at the start, if it is worth it."""
    server = Server(OURS)
    client = Client(server.endpoint)
    for number in range(40):
        client.call("KV/Put", key=b"k%d" % number, value=b"v" * 200000)
    revision = client.call("KV/DeleteRange", key=b"k", range_end=b"l").header.revision
    client.call("KV/Compact", revision=revision, physical=True, timeout=60)
    client.close()
    server.stop()
    for megabytes, words in (("1000", "Skipping defragmentation"), ("3", "defragmenting the store before the start")):
        server.flags = ["--bootstrap-defrag-threshold-megabytes", megabytes]
        server.start()
        score.check("--bootstrap-defrag-threshold-megabytes=" + megabytes, until(lambda: words in open(server.log).read()), server.tail())
        client = Client(server.endpoint)
        size = client.call("Maintenance/Status").dbSize
        client.close()
        score.check("the store's size after it", (size < 3000000) == (megabytes == "3"), str(size))
        server.stop()


def part_v2():
    """Keys of the v2 API keep a member from starting in the stage that forbids them, as in 3.5."""
    words = "detected disallowed custom content in v2store for stage --v2-deprecation=write-only"
    for title, binary in (("ours", OURS), ("3.5", newer())):
        if not binary:
            continue
        server = Server(binary, flags=["--enable-v2", "--snapshot-count=5"])
        request = urllib.request.Request(server.url + "/v2/keys/a", method="PUT", data=b"value=1")
        urllib.request.urlopen(request, timeout=30).read()
        client = Client(server.endpoint)
        for number in range(20):
            client.call("KV/Put", key=b"k", value=b"v")
        client.close()
        score.check("%s: a snapshot" % title, until(lambda: glob.glob(server.data + "/member/snap/*.snap")))
        server.stop()
        server.flags = ["--v2-deprecation=write-only"]
        server.start(wait=False)
        score.check("%s: refuses keys of v2" % title, until(lambda: server.process.poll() is not None) and words in open(server.log).read(), server.tail())
        server.kill()


def part_proxy():
    """A gRPC proxy learns the members from the one that it was given."""
    cluster = clusters.Cluster([OURS, OURS, OURS])
    cluster.leader()
    port, log = free_port(), scratch("log")
    proxy = Server.__new__(Server)
    proxy.log, proxy.name = log, "proxy"
    with open(log, "wb") as out:
        proxy.process = subprocess.Popen(
            [OURS, "grpc-proxy", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", cluster.members[0].endpoint,
             "--endpoints-auto-sync-interval=200ms", "--dial-keepalive-time=10s", "--permit-without-stream", "--grpc-keepalive-min-time=1s"],
            stdout=out, stderr=out)
    started(proxy)
    score.check("the proxy knows all members", until(lambda: b"members changed" in open(log, "rb").read(), 20), proxy.tail())
    cluster.members[0].kill()
    cluster.leader()
    client = Client("127.0.0.1:%d" % port)
    score.check("it serves without the member that it was given",
                until(lambda: client.attempt("KV/Put", key=b"a", value=b"b")[0] == "ok", 60), proxy.tail())
    client.close()
    proxy.kill()
    for member in cluster.members:
        member.kill()


class Seeker(Server):
    """A member that finds the others by a token in another cluster."""

    def __init__(self, name, endpoint, flags=(), token="tok/1"):
        self.token, self.registry = token, endpoint
        super().__init__(OURS, name=name, flags=flags, wait=False)

    def arguments(self):
        words = super().arguments()
        place = words.index("--initial-cluster")
        return words[:place] + ["--discovery-token", self.token, "--discovery-endpoints", self.registry] + words[place + 2:]


def part_token():
    """Members find each other by keys as 3.6 writes them, in a cluster of Go or of ours. One of them is a Go member."""
    for title, binary in (("3.5", newer()), ("ours", OURS)):
        if not binary:
            continue
        registry = Server(binary)
        client = Client(registry.endpoint)
        early = Seeker("early", registry.endpoint)
        code = early.process.wait(20)
        score.check("%s: no size" % title, code == 1 and "discovery: size key not found" in early.tail(), early.tail())
        client.call("KV/Put", key=b"/_etcd/registry/tok/1/_config/size", value=b"3")
        seekers = [Seeker("a", registry.endpoint), Seeker("b", registry.endpoint)]
        score.check("%s: both registered" % title, until(lambda: client.call(
            "KV/Range", key=b"/_etcd/registry/tok/1/members/", range_end=b"/_etcd/registry/tok/1/members0").count == 2), seekers[0].tail())
        # The third one is a Go member. 3.5 knows no such token, so its registration is written here, as 3.6 writes it.
        peer = free_port()
        urls = {server.name: "http://127.0.0.1:%d" % server.peer for server in seekers}
        urls["c"] = "http://127.0.0.1:%d" % peer
        client.call("KV/Put", key=b"/_etcd/registry/tok/1/members/c0ffee", value=("c=" + urls["c"]).encode())
        third = Server.__new__(Server)
        Server.__init__(third, binary, name="c", wait=False, flags=[
            "--initial-cluster", ",".join("%s=%s" % pair for pair in urls.items()), "--initial-cluster-token", "tok/1",
            "--listen-peer-urls", urls["c"], "--initial-advertise-peer-urls", urls["c"]])
        for server in seekers + [third]:
            server.wait_ready(60)
        listed = Client(third.endpoint)
        names = until(lambda: sorted(m.name for m in listed.call("Cluster/MemberList").members) == ["a", "b", "c"], 20)
        score.check("%s: one cluster of three" % title, names, third.tail())
        listed.close()
        late = Seeker("late", registry.endpoint)
        code = late.process.wait(20)
        score.check("%s: a fourth" % title, code == 1 and "discovery: cluster is full" in late.tail(), late.tail())
        proxy = Seeker("proxy", registry.endpoint, flags=["--proxy=on"])
        proxy.wait_ready(30)
        client.close()
        for server in seekers + [third, registry, proxy]:
            server.kill()


score.run({name[5:]: part for name, part in list(globals().items()) if name.startswith("part_")})
