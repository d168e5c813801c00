"""No flag, route, status, header, metric, output field or exit code of the last release is gone by accident.

Each case surveys both releases in the same way, and requires everything that it found in the last one to be in this one too. The commands to
survey come from the last release's help, and the routes from its source.

usage: release_interfaces.py [CASE ...]    after `upgrades.py build_tools`
"""
import contextlib
import functools
import http.client
import itertools
import json
import pathlib
import re
import ssl
import time

import grpc
from google.protobuf import json_format

from support.certified import METHODS, shown
from support.clusters import PATIENT_ETCDCTL, STEADY
from support.full_deployment import LAST, ORIGIN, THIS, Deployment, connect, http_connection, need_last_release
from support.interfaces import commands_in, fields_in, flags_in
from support.lib import GOCTL, NEWERCTL, ROOT, Score, Server, free_port, message, need_newer, run, scratch, until
from support.own_releases import EARLIER_RELEASE
from support.release_data import signed_in, succeed
from support.witnesses import WitnessCluster

# Both lists hold patterns for "SUBJECT: ITEM". These are the intended removals, which the changelog lists.
CHANGED = [
    # Only releases before 0.6.0 used these.
    r"unfitVoters|isRestoring|clusterProtocolLevel|/members/defragmentation|/leases/batch",
    # They passed only between the stages of one process.
    r'JSONField\("(installsData|recoveryBump|recoveryRevision|routes|setsDataAside|twin)"',
    # Its default is now `auto`.
    r"--force-new-cluster-bump-amount '0'",
    # Go's three proxy commands have only Go's flags. These are flags of `etcd proxy`.
    r"(--proxy-|^etcd (grpc-proxy|gateway) start: --)("
    r"drain-|endpoint-weights|share|nearest-first|namespace-isolation|forward-|tenants-file|advertise-self|serializable-ordering|leasing-prefix|"
    r"mirror|stale|cache-credentials|max-staleness|config-file|join|peer-|readonly|host-whitelist|access-log|(send-)?proxy-protocol|"
    r"trusted-proxies|max-\S+-per-client|threads|enable-console|(enable-)?distributed-tracing|log-level)",
    r"--proxy-namespace|^etcd gateway start: --(cert|key|metrics-addr)\b",
]
# These differ between two runs of one release, and are compared elsewhere.
VARYING = [
    # They depend on whether a proxy happens to ask the leader. The members' own ports show them all.
    r"^(?!member|witness).* GET /(debug/vars|diagnosis|v2/stats/self): \.",
    r"^(?!member|witness).* GET /status: \.followers",
    r"^(?!member|witness).* GET /v2/stats/leader: (?!exists)",
    r"^(?!member|witness|standby).* /metrics: etcd_server_(failure_tolerance|voter_is_fit)\{",
    # It has samples only after a failed request, such as one that arrives before a proxy knows the members. `declarations` compares it.
    r"/metrics: etcd_proxy_dropped_total\{",
    # A mirror forwards a v2 read whenever it cannot confirm that its copy is current.
    r"^\S*mirror client port.* /v2/keys\S*: header x-etcd-member",
    # It is present only for a few seconds after a write, and the case `witness` makes none. The other cases show it.
    r"^(witness|healthy|without a member).*\.newestSyncMedianSeconds ",
    # A healthy cluster has findings only on a busy machine. The case `witness` stops a member to get some.
    r"^(?!without a member).*\.(findings|mergedFindings)\[\]",
]
# Routes that need arguments, or whose path is put together in the source.
MORE_PAGES = [
    "/", "/v2/keys/k", "/health?serializable=true", "/livez/serializable_read", "/readyz/linearizable_read", "/readyz/data_corruption",
    "/console/clients?leases=7", "/diagnosis/revision?at={now}", "/members/revision?at={now}", "/members/compare?revision=2"]
# Requests that give a reply with content. The other methods get a malformed one, which shows that they exist and changes nothing.
KEY = {"key": "aw=="}
REQUESTS = {
    "/v3/kv/put": dict(KEY, value="dg==", prev_kv=True), "/v3/kv/range": KEY, "/v3/kv/txn": {"success": [{"request_range": KEY}]},
    "/v3/kv/deleterange": {"key": "eA=="}, "/v3/watch": {"create_request": KEY}, "/v3/lease/grant": {"TTL": 3600}, "/v3/lease/leases": {},
    "/v3/lease/keepalive": {"ID": 7}, "/v3/lease/timetolive": {"ID": 7, "keys": True}, "/v3/cluster/member/list": {}, "/v3/auth/status": {},
    "/v3/maintenance/status": {}, "/v3/maintenance/hash": {}, "/v3/maintenance/alarm": {}}
# Load balancers and browsers ask for these in other ways too. HAProxy's default method is OPTIONS.
PROBES = ["/", "/health", "/livez", "/readyz", "/readyz?verbose", "/readyz/linearizable_read", "/metrics", "/version", "/v2/keys/k", "/v3/kv/range"]
# A client depends on the values of these headers, and not only on their presence. The framing of a response can change.
VALUED_HEADERS = ("access-control-", "content-type", "cache-control")
FRAMING_HEADERS = ("content-length", "transfer-encoding", "connection")
# What monitoring runs at any endpoint, with or without a user.
CHECK_COMMANDS = ["endpoint health", "endpoint status", "alarm list", "member list", "get k"]
FORMATS = ("simple", "json", "fields", "table")
# Each list runs once for each format, so it ends in a state in which it can begin again.
COMMANDS = [
    "put k v", "put k w --prev-kv", "get k", "get k --count-only", "txn", "del k --prev-kv", "undelete k --rev {previous} --dry-run",
    "undelete k --rev {previous} --yes", "lease grant 3600", "put leased v --lease 7", "lease timetolive 7 --keys", "lease keep-alive 7 --once",
    "lease list", "lease revoke 7", "watch k --rev 1", "role add r", "role grant-permission r readwrite a b", "role get r", "role list",
    "user add u:p", "user grant-role u r", "user get u", "user list", "user revoke-role u r", "role revoke-permission r a b", "user delete u",
    "role delete r", "auth status", "alarm list", "alarm disarm", "endpoint status", "endpoint health", "endpoint hashkv", "member list",
    "member can-stop m0 --wait 1m", "cluster status", "cluster resize 3", "doctor", "events", "space", "space recover --dry-run",
    "downgrade validate 3.6", "backup list {backups}", "backup verify {backups}", "snapshot status {snapshot}", "version"]
V2_COMMANDS = ["set /d/k v --ttl 600", "get /d/k", "update /d/k w", "ls /d", "mk /d/new v", "rm /d/new"]


def compare(score, survey):
    """`survey(release)` yields pairs of a subject and a set of its items."""
    need_last_release()
    old, new = ({"%s: %s" % (subject, item) for subject, items in survey(release) for item in items} for release in (LAST, THIS))
    gone = sorted(item for item in old - new if not any(re.search(pattern, item) for pattern in CHANGED + VARYING))
    score.check(survey.__name__ + ": nothing is gone", old and not gone, "".join("\n   " + item for item in gone))
    print("  %d items of the last release" % len(old))


def help_pages(program, api, words=()):
    code, out, err = run([program, *words, "--help"], env={"ETCDCTL_API": api})
    name = " ".join([pathlib.Path(program).name, "v" + api, *words])
    yield name, flags_in(out) | commands_in(out) | {"exit status %d" % code}
    for command in sorted(commands_in(out) - {"help"}) if len(words) < 2 else ():
        yield from help_pages(program, api, (*words, *command.split()))


def flags(release):
    for mode in ("", "proxy", "grpc-proxy start", "gateway start"):
        found = flags_in(succeed(release.etcd, *mode.split(), "--help"))
        assert found, mode
        yield "etcd " + mode, found
    yield "etcd discovery-token", set(re.findall(r"--[\w-]+", "".join(run([release.etcd, "discovery-token", "--help"])[1:])))
    for program, api in ((release.etcdctl, "3"), (release.etcdctl, "2"), (release.etcdutl, "3")):
        yield from help_pages(program, api)


def source_matches(release, pattern, *paths):
    commit = [EARLIER_RELEASE] if release is LAST else []
    return set(succeed("git", "-C", ROOT, "grep", "-ohP", pattern, *commit, "--", *paths).splitlines())


def declarations(release):
    """What a healthy deployment does not show. Other tests check that these two pages match the programs."""
    yield "variable and configuration key", source_matches(release, r"^\| `--\S+ \| `ETCD_\S+ \| \S+", "docs/flags.md")
    yield "metric", source_matches(release, r"^\| `\w+` \| \w+ \|[^|]*", "docs/metrics.md")
    yield "alert", source_matches(release, r"alert: \w+", "configs/prometheus")
    yield "field", source_matches(release, r'\b(JSON|Log)Field\("[\w-]+"', "Sources")
    for file in succeed("git", "-C", ROOT, "ls-tree", "-r", "--name-only", EARLIER_RELEASE, "Sources/Common/Wire/Protos").split():
        if file.endswith(".proto"):
            yield file, source_matches(release, r"^\s*\K\w[^;{]*", file)


@functools.cache
def routes():
    """(pages, JSON calls, gRPC methods). Some of the literals are names of files, which both releases answer with 404."""
    paths = source_matches(LAST, r'"\K/[a-z][\w./-]*(?=["?])', "Sources/*.swift")
    methods = {path for path in paths if re.fullmatch(r"/[\w.]+\.[A-Z]\w+/\w+", path)}
    calls = {path for path in paths if path.startswith("/v3")}
    pages = {path + "?seconds=1" * path.endswith(("/profile", "/top")) for path in paths - methods - calls if "." not in path}
    return sorted(pages) + MORE_PAGES, sorted(calls), sorted(methods)


def http_items(connection, path, method, body, headers):
    try:
        connection.request(method, path.format(now=int(time.time())), body, dict(headers))
        with connection.getresponse() as reply:
            text = (reply.readline() if path == "/v3/watch" else reply.read()).decode(errors="replace")
        if path == "/v3/watch":
            connection.close()
    except (ConnectionError, http.client.HTTPException, ssl.SSLError):
        # A standby closes the connection instead of answering 404.
        connection.close()
        return set()
    if reply.status == 404:
        return set()
    if reply.status >= 500:
        return {"exists"}
    found = {"exists", "status %d" % reply.status} | {"allows " + name for name in re.findall(r"\w+", reply.getheader("allow", ""))}
    for name, value in ((name.lower(), value) for name, value in reply.getheaders()):
        if name not in FRAMING_HEADERS:
            found.add("header " + name + (" " + value) * name.startswith(VALUED_HEADERS))
    return found | fields_in(text)


def grpc_items(client, method, token):
    kind, path = METHODS.get(method, (None, None))
    request = json_format.ParseDict(REQUESTS[path], message(kind)()).SerializeToString() if path in REQUESTS else b"\xff"
    call = client.channel.unary_stream(method)(request, metadata=token, timeout=30)
    try:
        next(call, None)
    except grpc.RpcError as error:
        return set() if error.code().name in ("UNIMPLEMENTED", "UNAVAILABLE") else {"exists", "code " + error.code().name}
    call.cancel()
    return {"exists", "succeeds"}


def port_items(name, url, token=()):
    pages, calls, methods = routes()
    headers = [("Authorization", value) for _, value in token]
    with contextlib.closing(connect(url)) as client:
        for method in methods:
            yield "%s, %s" % (name, method), grpc_items(client, method, token)
    with http_connection(url) as connection:
        for path in calls:
            yield "%s, POST %s" % (name, path), http_items(connection, path, "POST", json.dumps(REQUESTS[path]) if path in REQUESTS else "{,", headers)
        for path in pages:
            yield "%s, GET %s" % (name, path), http_items(connection, path, "GET", None, headers)
        for path, method, origin in itertools.product(PROBES, ("GET", "HEAD", "OPTIONS"), ([], [("Origin", ORIGIN)])):
            yield "%s, %s%s %s" % (name, "cross-origin " * len(origin), method, path), http_items(connection, path, method, None, headers + origin)


def node_items(name, node, token=()):
    for port, url in (("client", node.url), ("peer", node.peer_url), ("metrics", node.metrics_url)):
        if url:
            yield from port_items("%s %s port" % (name, port), url, token)


def await_samples(member):
    """Round-trip times and the console's charts are empty at first."""
    def has_chart():
        with http_connection(member.peer_url) as connection:
            return ".writes[] number" in http_items(connection, "/console/activity", "GET", None, ())
    assert until(has_chart) and until(lambda: member.metric("etcd_network_peer_round_trip_time_seconds_count"), 90), member.tail()


@contextlib.contextmanager
def deployed(release, has_users=False, has_sidecars=False):
    """A deployment with a key of each API, a lease and a backup, a client of it, and root's token."""
    deployment = Deployment(release, ["--enable-pprof", "--metrics=extensive", "--serve-discovery"], has_sidecars)
    client = connect(deployment.members[0].url)
    client.call("Lease/LeaseGrant", ID=7, TTL=3600)
    for key in (b"k", b"app/k", b"lock/7"):
        client.call("KV/Put", key=key, value=b"v", lease=7)
    with http_connection(deployment.members[0].url) as connection:
        assert "status 201" in http_items(connection, "/v2/keys/k?value=v", "PUT", None, ())
    assert until(lambda: list(pathlib.Path(deployment.backups).rglob("*.db")))
    assert deployment.ctl(release, "member", "can-stop", "m0", "--wait=2m")[0] == 0
    for member in deployment.members:
        await_samples(member)
    assert until(lambda: any('certificate="peer",To=' in member.get("/metrics") for member in deployment.members), 90), "no peer certificates"
    if has_users:
        deployment.enable_users()
    yield deployment, client, signed_in(client) if has_users else ()
    client.close()
    for node in (*deployment.proxies, deployment.standby, *deployment.members):
        node.kill()


def ports(release, has_users=False):
    with deployed(release, has_users) as (deployment, _, token):
        # The members are one subject, because any of them may be the leader.
        for node in (*deployment.members, deployment.standby, *deployment.proxies):
            yield from node_items("member" if node in deployment.members else node.name, node, token)


def ports_with_users(release):
    return ports(release, has_users=True)


def anonymous(release):
    """Clients without a user in a cluster with users. Behind a sidecar, they have no certificate either."""
    with deployed(release, has_users=True, has_sidecars=True) as (deployment, _, _):
        for node in (*deployment.members, *deployment.proxies):
            yield from port_items("%s client port without a user" % ("member" if node in deployment.members else node.name), node.url)


def exit_codes(release):
    """Servers and tools are upgraded separately, so the tools of the last release and of Go etcd must keep working too."""
    need_newer()
    tools = {"etcdctl": release.etcdctl, "the last etcdctl": LAST.etcdctl, "etcdctl 3.4": GOCTL, "etcdctl 3.5": NEWERCTL}
    with deployed(release, has_users=True, has_sidecars=True) as (deployment, _, _):
        nodes = (deployment.members[0], *deployment.proxies)
        for node, tool, user, command in itertools.product(nodes, tools, ([], ["--user=root:root"]), CHECK_COMMANDS):
            tls = shown("") if node.url.startswith("https") else []
            code = run([tools[tool], "--endpoints", node.url, *tls, *user, *command.split()], env=PATIENT_ETCDCTL)[0]
            yield "%s %s, %s %s" % (node.name, "as root" if user else "without a user", tool, command), {"exit status %d" % code}


def witness(release):
    metrics_url = "http://127.0.0.1:%d" % free_port()
    cluster = WitnessCluster([release.etcd] * 2, STEADY, {"w": ["--listen-metrics-urls", metrics_url]}, witness_binary=release.etcd)
    cluster.witness.metrics_url = metrics_url
    leader = cluster.settle()
    succeed(release.etcdctl, "--endpoints", leader.url, "member", "can-stop", "w", "--wait=2m")
    await_samples(cluster.witness)
    yield from node_items("witness", cluster.witness)
    for state in ("healthy", "without a member"):
        for command in ("member list", "member can-stop w", "doctor", "endpoint health --cluster"):
            for form in ("json", "fields", "table"):
                yield "%s, %s -w %s" % (state, command, form), output_items(run([release.etcdctl, "--endpoints", leader.url, *command.split(), "-w", form]))
        next(member for member in cluster.members if member is not leader).kill()
        # The leader judges a member by its last probe, which can be a second older than the loss of the streams.
        assert until(lambda: leader.active_peers() == 1 and json.loads(leader.get("/status/cluster")).get("failureTolerance") == 0)
    cluster.kill()


def output_items(result):
    code, out, _ = result
    return fields_in(out) | {"exit status %d" % code}


def commands(release):
    with deployed(release) as (deployment, client, _):
        snapshot = scratch("snapshot")
        pathlib.Path(snapshot).write_bytes(b"".join(reply.blob for reply in client.download("Maintenance/Snapshot", message("SnapshotRequest")())))
        backups = "%s --encryption-key-file %s" % (deployment.backups, deployment.backup_key)
        # This ends the watch.
        client.call("KV/Compact", revision=2)
        for form in FORMATS:
            client.attempt("Lease/LeaseGrant", ID=7, TTL=3600)
            for command in COMMANDS:
                words = command.format(previous=client.call("KV/Range", key=b"k").header.revision - 1, backups=backups, snapshot=snapshot).split()
                yield "etcdctl %s -w %s" % (command, form), output_items(deployment.ctl(release, *words, "-w", form, input="\nget k\nput t v\n\n\n"))
            for command in ("snapshot status", "hashkv"):
                yield "etcdutl %s -w %s" % (command, form), output_items(run([release.etcdutl, *command.split(), snapshot, "-w", form]))


def single_member(release):
    """Membership commands, which `--join` would interfere with, the v2 commands, and the JSON logs."""
    access_log = scratch("access")
    server = Server(release.etcd, flags=["--logger=zap", "--access-log", access_log, "--access-log-format=json"])
    ctl = [release.etcdctl, "--endpoints", server.url]
    for command in V2_COMMANDS:
        yield "etcdctl v2 " + command, output_items(run([*ctl, "-o", "json", *command.split()], env={"ETCDCTL_API": "2"}))
    yield "log", fields_in(server.tail(1000))
    for form in ("simple", "json"):
        # Within one second, the same URL would get the ID of the removed member.
        peer = "--peer-urls=http://127.0.0.1:%d" % free_port()
        yield "member add -w " + form, output_items(run([*ctl, "member", "add", "new", "--learner", peer, "-w", form]))
        learner, = ("%x" % member["ID"] for member in json.loads(succeed(*ctl, "member", "list", "-w", "json"))["members"] if member.get("isLearner"))
        for words in (["update", learner, peer], ["remove", learner]):
            yield "member %s -w %s" % (words[0], form), output_items(run([*ctl, "member", *words, "-w", form]))
    server.stop()
    yield "access log", fields_in(pathlib.Path(access_log).read_text())


SURVEYS = [flags, declarations, ports, ports_with_users, anonymous, exit_codes, witness, commands, single_member]
Score("release_interfaces").run({survey.__name__: lambda score, survey=survey: compare(score, survey) for survey in SURVEYS})
