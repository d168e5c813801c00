"""The lines of the log that programs and operators wait for: each of them stands in the log of Debian's etcd and in ours, in both forms,
for each start of each member. Etcd's own end-to-end tests hang where one is missing.

usage: log_lines.py [members|quota|newer|front_ends] ...
"""
import concurrent.futures, re, ssl
from support.clusters import *

need(GO, "Debian's etcd-server")
need(OURS, "our etcd")
need_newer()

# What every start says: as plain text, and as JSON.
EACH_START = {
    "capnslog": [r"etcdserver: starting server\.\.\. \[version: 3\.[457]\.\d+, cluster version: ", r"embed: listening for peers on 127\.0\.0\.1:\d+",
                 r"etcdserver/api: enabled capabilities for version 3\.[45]", r"etcdserver/membership: set the .*cluster version to 3\.[45]",
                 r"etcdserver/membership: added member [0-9a-f]+ \[http://127\.0\.0\.1:\d+\] to cluster [0-9a-f]+",
                 r"etcdserver: published \{Name:m\d ClientURLs:\[http://127\.0\.0\.1:\d+\]\} to cluster [0-9a-f]+",
                 r"embed: ready to serve client requests", r"embed: serving insecure client requests on 127\.0\.0\.1:\d+, this is strongly discouraged!",
                 r"raft\.node: [0-9a-f]+ elected leader [0-9a-f]+ at term \d+"],
    "zap": [r'"starting etcd server"', r'"serving peer traffic"', r'"enabled capabilities for version","cluster-version":"3\.[45]"',
            r'"set (initial )?cluster version', r'"(added member|recovered/added member from store)"', r'"published local member to cluster through raft"',
            r'"serving client traffic insecurely; this is strongly discouraged!"', r'"now serving peer/client/metrics"', r"elected leader"],
}
# What the members say of changes, by the time all is done.
CHANGES = {
    "capnslog": [r"etcdserver/membership: added member ADDED ", r"rafthttp: added peer ADDED", r"rafthttp: peer ADDED became active",
                 r"etcdserver/membership: removed member ADDED from cluster ", r"rafthttp: removed peer ADDED", r"etcdserver: alarm NOSPACE raised by peer ",
                 r"etcdserver: alarm disarmed ", r"auth: added a new user: somebody", r"mvcc: finished scheduled compaction at 3 \(took "],
    "zap": [r'"added member".*"added-peer-id":"ADDED"', r'"added remote peer"', r'"peer became active","peer-id":"ADDED"', r'"removed member"',
            r'"removed remote peer"', r'"alarm raised","alarm":"NOSPACE"', r'"alarm disarmed","alarm":"NOSPACE"', r'"added a user","user-name":"somebody"',
            r'"finished scheduled compaction","compact-revision":3'],
}


def wait_for(logs, patterns, seconds=40):
    """The patterns that a log still lacks after this time."""
    end = time.time() + seconds
    while True:
        text = "".join(open(log, errors="replace").read() for log in logs)
        lacking = [p for p in patterns if not re.search(p, text)]
        if not lacking or time.time() > end:
            return lacking
        time.sleep(0.05)


def fresh(member):
    """From here on the member writes another log."""
    member.log = scratch("log")
    return member


def play(binary, form):
    """(name, patterns that are missing) for each part of a cluster's life."""
    found = []
    cluster = Cluster([binary] * 3, flags=["--logger", form, *STEADY] + (["--log-outputs", "stderr"] if form == "zap" else []))
    try:
        found += [("a new cluster, member %s" % m.name, wait_for([m.log], EACH_START[form])) for m in cluster.members]
        first = cluster.members[0]
        me = first.member_id
        first.call("Maintenance/Alarm", action=1, memberID=me, alarm=1)
        first.call("Maintenance/Alarm", action=2, memberID=me, alarm=1)
        for number in range(3):
            first.call("KV/Put", key=b"a", value=b"%d" % number)
        first.call("KV/Compact", revision=3, physical=True)
        first.call("Auth/UserAdd", name="somebody", password="p")
        newcomer = cluster.add(binary)
        newcomer.wait_ready()
        found.append(("a member that joins", wait_for([newcomer.log], EACH_START[form])))
        added = "%x" % newcomer.member_id
        # It is ready as soon as it reaches the leader, which may be another member.
        wait_for([first.log], [p.replace("ADDED", added) for p in CHANGES[form] if "became active" in p])
        cluster.remove(newcomer)
        found.append(("changes", wait_for([first.log], [p.replace("ADDED", added) for p in CHANGES[form]])))
        first.stop()
        fresh(first).start()
        found.append(("a restart", wait_for([first.log], EACH_START[form])))
        return found
    finally:
        cluster.kill()


def members(score):
    kinds = [(binary, form) for binary in (GO, OURS) for form in ("capnslog", "zap")]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for (binary, form), found in zip(kinds, pool.map(lambda kind: play(*kind), kinds)):
            for name, lacking in found:
                score.equal("%s of %s, %s" % (name, binary, form), lacking, [])


def quota(score):
    """What a start says of its quota: the same lines with the same fields."""
    def said(binary, form, quota):
        member = Server(binary, flags=["--logger", form, "--quota-backend-bytes", quota] + (["--log-outputs", "stderr"] if form == "zap" else []))
        wait_for([member.log], ["published"])
        lines = [line for line in open(member.log) if re.search(r"backend quota|quota exceeds", line)]
        member.kill()
        # Without the time, and the place in the source.
        return [re.sub(r'^\d\S+ \S+ |"(ts|caller)":"[^"]*",', "", line).strip() for line in lines]
    for form in ("capnslog", "zap"):
        for quota in ("-1", "0", "1000000000", str((32 << 30) + 1)):
            # Our recommended maximum is 32 GiB.
            theirs = [line.replace(str(8 << 30), str(32 << 30)).replace('"8.6 GB"', '"34 GB"') for line in said(GO, form, quota)]
            score.equal("a quota of %s, %s" % (quota, form), said(OURS, form, quota), theirs)


# The lines that 3.5's own tests wait for beside those above.
NEWER_LINES = {
    "the others": ['"rejected connection on client endpoint"', '"rejected connection on peer endpoint"', '"saved snapshot"',
                   '"sent database snapshot"'],
    "the member that was away": ['"received and saved database snapshot"', '"applying snapshot"', '"applied snapshot"'],
}


def refuse_certificate(port):
    """A client that does not trust the member."""
    with socket.create_connection(("127.0.0.1", port)) as s:
        try:
            ssl.create_default_context().wrap_socket(s, server_hostname="127.0.0.1")
        except ssl.SSLError:
            pass


def newer(score):
    """A snapshot that goes to a member that was away, and TLS that fails, as 3.5 reports them."""
    place = certificates()
    if not place:
        return
    pair = place + "/peer.pem", place + "/peer-key.pem"
    flags = ["--logger", "zap", "--log-outputs", "stderr", "--snapshot-count", "10", "--experimental-snapshot-catchup-entries", "10",
             "--peer-cert-file", pair[0], "--peer-key-file", pair[1], "--peer-trusted-ca-file", place + "/ca.pem"]
    for binary in (NEWER, OURS):
        cluster = Cluster([binary] * 3, flags=flags, peer_scheme="https", pair=pair)
        try:
            first, second, third = cluster.members
            refuse_certificate(first.client)
            refuse_certificate(first.peer)
            third.stop()
            for number in range(30):
                cluster.retry("KV/Put", message("PutRequest")(key=b"a", value=b"%d" % number))
            for member in first, second:
                wait_for([member.log], ['"saved snapshot"'])
            third.start()
            for (name, lines), logs in zip(NEWER_LINES.items(), ([first.log, second.log], [third.log])):
                score.equal("%s, %s" % (name, binary), wait_for(logs, lines), [])
        finally:
            cluster.kill()


def front_ends(score):
    """Each is started as etcd's own tests start it."""
    server = Server(OURS)
    port = free_port()
    for name, words, line in (
            ("the HTTP proxy", ["--proxy", "on", "--name", "p", "--data-dir", scratch("proxy"), "--listen-client-urls", "http://127.0.0.1:%d" % port,
                                "--initial-cluster", "default=http://127.0.0.1:%d" % server.peer], "httpproxy: endpoints found"),
            ("the gateway", ["gateway", "--listen-addr=127.0.0.1:%d" % port, "--endpoints=" + server.endpoint, "start"], "ready to proxy client requests"),
            ("the gRPC proxy", ["grpc-proxy", "--endpoints", server.endpoint, "start", "--listen-addr", "127.0.0.1:%d" % port], "started gRPC proxy")):
        for binary in (GO, OURS):
            log = scratch("log")
            process = subprocess.Popen([binary] + words, stdout=open(log, "wb"), stderr=subprocess.STDOUT)
            score.equal("%s of %s" % (name, binary), wait_for([log], [line]), [])
            process.kill()
            process.wait()
    server.kill()


if __name__ == "__main__":
    pb()
    Score("log_lines").run([members, quota, newer, front_ends], sys.argv[1:])
