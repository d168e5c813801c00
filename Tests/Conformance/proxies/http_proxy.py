"""The HTTP proxy beside Debian's `etcd --proxy`: golden transcripts, start rules, v2 and v3 through it, and what it does when
members fail.

usage: http_proxy.py [golden|start|v2|v3|tls|lending|failures|loops|endings|limits|crowds|drain|sharing|kills|long ...]

`long` is not part of `make test`: a million requests with a member killed every two seconds, 10,000 idle watches.
"""
import collections, shutil, ssl
from support.proxies import *
from support import sizes
from support.clusters import certificates
from support.fronts import SMALL_WINDOW

score = Score("http_proxy")
LONG = "long" in sys.argv[1:]


def member(flags=(), binary=None):
    server = Server(binary or GO, flags=["--enable-v2=true"] + list(flags))
    until(lambda: "not_decided" not in server.get("/version"))
    return server


def peer_of(server):
    return "http://127.0.0.1:%d" % server.peer


# Golden transcripts

VARYING = ("date", "x-raft-index", "x-raft-term")


def golden():
    # Go etcd 3.4 answers /health by a write, which fails after one slow fsync.
    m = member(["--unsafe-no-fsync"])
    ask(m.client, "PUT", "/v2/keys/foo", b"value=bar", FORM)
    ask(m.client, "PUT", "/v2/keys/dir/a", b"value=1", FORM)
    both = [Proxy(binary, "on", [peer_of(m)]) for binary in (OURS, GO)]
    readonly = [Proxy(binary, "readonly", [peer_of(m)]) for binary in (OURS, GO)]
    tokens()
    for proxy in both + readonly:
        proxy.wait_endpoints(1)
    reads = [("GET", "/v2/keys/foo", b"", ()), ("GET", "/v2/keys/dir?recursive=true&sorted=true", b"", ()),
             ("GET", "/v2/keys/missing", b"", ()), ("HEAD", "/v2/keys/foo", b"", ()), ("GET", "/version", b"", ()),
             ("GET", "/health", b"", ()), ("GET", "/v2/members", b"", ()), ("GET", "/nowhere", b"", ()),
             ("GET", "/v2/keys/foo?quorum=true", b"", ()), ("OPTIONS", "/v2/keys/foo", b"", ()),
             ("PUT", "/v2/keys/foo?prevValue=other", b"value=x", FORM), ("DELETE", "/v2/keys/missing", b"", ()),
             ("PATCH", "/v2/keys/foo", b"x", ()), ("PUT", "/v2/keys/foo?ttl=x", b"", FORM),
             ("GET", "/v2/config/local/proxy", b"", ()), ("POST", "/v2/config/local/proxy", b"x", ()),
             ("HEAD", "/v2/config/local/proxy", b"", ()), ("PUT", "/v2/config/local/proxy", b"x", ())]
    for method, path, body, fields in reads:
        ours, theirs = [ask(p.port, method, path, body, fields).shown(VARYING) for p in both]
        score.equal("PX-06, PX-11 %s %s as Go's proxy answers" % (method, path), ours, theirs)
    ours, theirs = [ask(p.port, "GET", "/v2/keys/foo", version="HTTP/1.0", fields=[("Connection", "keep-alive")]).shown(VARYING) for p in both]
    score.equal("PX-06 an HTTP/1.0 client", ours, theirs)
    for method in ("PUT", "POST", "DELETE", "PATCH"):
        ours, theirs = [ask(p.port, method, "/v2/keys/foo", b"value=x" if method != "DELETE" else b"", FORM).shown() for p in readonly]
        score.equal("PX-10 %s on a readonly proxy" % method, ours, theirs)
        score.check("PX-10 it is 501 and empty", ours[0] == "HTTP/1.1 501 Not Implemented" and ours[2] == b"", ours)
        ours = ask(readonly[0].port, method, "/v2/keys/foo", fields=[("Accept", "*/*")])
        score.equal("PX-10 it tells curl where to write", (ours.line, json.loads(ours.body)),
                    ("HTTP/1.1 501 Not Implemented", {"message": "etcdproxy: readonly; write to a member: " + m.url}))
    for method, path in (("GET", "/v2/keys/foo"), ("GET", "/v2/config/local/proxy"), ("GET", "/version")):
        ours, theirs = [ask(p.port, method, path).shown(VARYING) for p in readonly]
        score.equal("PX-10 %s %s on a readonly proxy" % (method, path), ours, theirs)
    # What changes nothing passes here, unlike 3.4 (differences.md).
    score.check("PX-10 HEAD passes a readonly proxy", ask(readonly[0].port, "HEAD", "/v2/keys/foo").status == 200)
    score.check("PX-10 OPTIONS passes a readonly proxy", ask(readonly[0].port, "OPTIONS", "/v2/keys/foo").status == 200)
    reply = ask(both[0].port, "GET", "/v2/keys/foo")
    once = [reply.all(n) for n in ("Access-Control-Allow-Origin", "Access-Control-Allow-Methods", "Access-Control-Allow-Headers")]
    score.check("PX-13 each CORS field once", [len(v) for v in once] == [1, 1, 1], once)
    score.check("POST is forwarded once", created_once(both[0].port))
    metrics(both[0], both[1])
    for p in both + readonly:
        score.check("PX-20 SIGTERM ends it by that signal", p.stop() == -signal.SIGTERM if p.binary == OURS else p.stop() is not None)
    m.kill()
    origins()


def tokens():
    """A page that writes at a GET does not pass a readonly proxy, however it is asked for."""
    m = Server(OURS, flags=["--enable-v2", "--serve-discovery"])
    p = Proxy(OURS, "readonly", [peer_of(m)])
    p.wait_endpoints(1)
    before = ask(m.client, "GET", "/v2/keys/_etcd/registry").status
    for path in ("/new?size=3", "/%6eew?size=3", "//new", "/v2/keys/../../new", "/v2/keys/%2e%2e/%2e%2e/new", "/debug/pprof/profile?seconds=1"):
        for method in ("GET", "HEAD"):
            reply = ask(p.port, method, path)
            score.check("PX-10 %s %s on a readonly proxy" % (method, path), reply.status == 501, reply.line)
    score.equal("PX-10 and no token was made", (before, ask(m.client, "GET", "/v2/keys/_etcd/registry").status), (404, 404))
    p.kill()
    m.kill()


def created_once(port):
    for i in range(3):
        ask(port, "POST", "/v2/keys/queue", b"value=%d" % i, FORM)
    nodes = json.loads(ask(port, "GET", "/v2/keys/queue?sorted=true").body)["node"]["nodes"]
    return [node["value"] for node in nodes] == ["0", "1", "2"]


def metrics(ours, theirs):
    def families(proxy):
        lines = ask(proxy.port, "GET", "/metrics").body.decode().splitlines()
        return {line.split(" ")[2]: line.split(" ")[3] for line in lines if line.startswith("# TYPE etcd_proxy")}
    mine, others = families(ours), families(theirs)
    # Go names a family of vectors only once it has a sample.
    score.check("PX-12 every metric of Go's proxy is there, of the same kind", others and all(mine.get(k) == v for k, v in others.items()), (mine, others))
    score.check("PX-12 requests are counted", ours.metric("etcd_proxy_requests_total") > 10 and ours.metric("etcd_proxy_handled_total") > 10)
    score.check("PX-12 /metrics answers any method", ask(ours.port, "POST", "/metrics", b"x").status == 200)


def origins():
    """`--cors` with one origin: only its pages may read, and a member's own word for all does not leak through."""
    fake = FakeMember(plain_answer(fields=b"Access-Control-Allow-Origin: *\r\n"))
    p = Proxy(OURS, "on", [fake.peer_url], ["--cors", "http://good.test:80"])
    p.wait_endpoints(1)
    good = ask(p.port, "GET", "/x", fields=[("Origin", "http://good.test:80")])
    bad = ask(p.port, "GET", "/x", fields=[("Origin", "http://bad.test")])
    score.check("PX-13 the origin that is allowed", good.all("Access-Control-Allow-Origin") == ["http://good.test:80"], good.fields)
    score.check("PX-13 another origin", bad.all("Access-Control-Allow-Origin") == [], bad.fields)
    # The member behind is called by another name: it could not tell the proxy's own pages from others.
    own = "127.0.0.1:%d" % p.port
    answers = [ask(p.port, "POST", "/" + name, fields=[("Origin", origin)], host=own).status
               for name, origin in (("good", "http://good.test:80"), ("own", "http://" + own), ("bad", "http://bad.test"))]
    score.equal("a foreign page changes nothing", answers, [200, 200, 403])
    passed = [head for head in fake.seen if b"POST /" in head]
    score.check("the others' requests name no origin to the member", len(passed) == 2 and not any(b"rigin:" in head for head in passed), passed)
    p.kill()
    fake.close()


def transcripts():
    """What no endpoint, endpoints that hang up, and a member's own view of a request look like."""
    closed = free_port()
    pair = [Proxy(binary, "on", ["http://127.0.0.1:%d" % closed]) for binary in (OURS, GO)]
    for method in ("GET", "PUT"):
        ours, theirs = [ask(p.port, method, "/v2/keys/foo", b"value=1" if method == "PUT" else b"", FORM).shown() for p in pair]
        score.equal("PX-08 no endpoint known: %s" % method, ours, theirs)
    score.check("PX-08 it is the text of 3.4", ours[2] == b'{"message":"httpproxy: zero endpoints currently available"}', ours)
    for p in pair:
        p.kill()

    hangs = [FakeMember(lambda s, head, held: (take_body(s, head, held), None)[1]) for _ in range(2)]
    hangs[0].others, hangs[1].others = [hangs[1]], [hangs[0]]
    shown = {}
    for binary in (OURS, GO):
        p = Proxy(binary, "on", [h.peer_url for h in hangs])
        p.wait_endpoints(2)
        shown[binary] = ask(p.port, "GET", "/v2/keys/foo").shown()
        p.kill()
    score.equal("PX-09 all endpoints hang up", shown[OURS], shown[GO])
    score.check("PX-09 it is the text of 3.4", b"unable to get response from 2 endpoint(s)" in shown[OURS][2], shown[OURS])
    for h in hangs:
        h.seen = []
    p = Proxy(OURS, "on", [h.peer_url for h in hangs])
    p.wait_endpoints(2)
    reply = ask(p.port, "POST", "/v2/keys/foo", b"value=1", FORM)
    score.check("a POST whose reply is lost is not sent again", reply.status == 502 and sum(len(h.seen) for h in hangs) == 1, (reply.line, [len(h.seen) for h in hangs]))
    p.kill()
    for h in hangs:
        h.close()
    headers()


def headers():
    shown = {}
    raw = (b"POST /v2/keys/q?a=b%20c&x HTTP/1.1\r\nHost: my.host:99\r\nX-Forwarded-For: 1.1.1.1\r\nX-Forwarded-For: 2.2.2.2\r\n"
           b"Connection: X-Hop, keep-alive\r\nX-Hop: v\r\nTE: trailers\r\nTrailer: x\r\nProxy-Authorization: p\r\n"
           b"Proxy-Connection: keep-alive\r\nUpgrade: h2c\r\nKeep-Alive: 5\r\nAuthorization: Basic abc\r\nX-Custom: 1\r\nX-Custom: 2\r\n"
           b"Content-Length: 7\r\n\r\nvalue=1")
    reply_fields = (b"Content-Type: text/x\r\nKeep-Alive: timeout=5\r\nProxy-Authenticate: Basic\r\nUpgrade: x\r\nTrailer: X-T\r\nServer: s\r\nX-Odd: 1\r\nX-Odd: 2\r\n"
                    b"Connection: X-Named\r\nX-Named: 1\r\n")
    for binary in (OURS, GO):
        fake = FakeMember(plain_answer(b"answer", reply_fields))
        p = Proxy(binary, "on", [fake.peer_url])
        p.wait_endpoints(1)
        with socket.create_connection(("127.0.0.1", p.port), 10) as s:
            s.sendall(raw)
            reply, _ = read_reply(s)
        lines = fake.seen[-1].decode("latin-1").split("\r\n")
        shown[binary] = (lines[0], sorted(lines[1:])), reply.shown()
        p.kill()
        fake.close()
    (line, fields), reply = shown[OURS]
    (go_line, go_fields), go_reply = shown[GO]
    score.equal("PX-13 the request line a member sees", line, go_line)
    ours_too = ["X-Hop: v"]
    # Go adds an encoding of its own and a name; a field that Connection names is passed on there.
    others = [f for f in go_fields if not f.startswith(("Accept-Encoding", "User-Agent"))]
    # One that names trailers which do not come is of no use either way.
    # `Via` has a name that no other proxy has, by which a request is known that comes back.
    marks = [f for f in fields if f.startswith("Via: 1.1 etcd-")]
    score.equal("PX-13 the fields a member sees, but for X-Hop, which Connection names", [f for f in fields if f not in marks],
                [f for f in others if f not in ours_too])
    score.check("PX-13 and one mark of the proxy's own", len(marks) == 1, fields)
    score.check("PX-13 addresses are joined", "X-Forwarded-For: 1.1.1.1, 2.2.2.2, 127.0.0.1" in fields, fields)

    def without(shown):
        return shown[0], [f for f in shown[1] if not f[0].startswith("access-control") and f[0] != "x-named"], shown[2]
    score.equal("PX-13 the fields a client sees", without(reply), without(go_reply))
    score.check("PX-13 what a reply's Connection names stays behind", not [f for f in reply[1] if f[0] == "x-named"], reply)


# The start

def start():
    m = member()
    both_dirs = scratch("both")
    os.makedirs(os.path.join(both_dirs, "member"))
    os.makedirs(os.path.join(both_dirs, "proxy"))
    for binary in (OURS, GO):
        code, out, err = run([binary, "--proxy", "on", "--data-dir", both_dirs])
        score.check("PX-21 a directory of both kinds (%s)" % binary, code == 1 and "Both member and proxy directories exist" in out + err, err[-300:])
    data = scratch("proxy")
    p = Proxy(OURS, "on", [peer_of(m)], data=data)
    p.wait_endpoints(1)
    until(lambda: os.path.exists(data + "/proxy/cluster"))
    with open(data + "/proxy/cluster", "rb") as f:
        content = f.read()
    score.check("PX-02 the cluster file", content == json.dumps({"PeerURLs": [peer_of(m)]}, separators=(",", ":")).encode(), content)
    modes = [os.stat(data + name).st_mode & 0o777 for name in ("/proxy", "/proxy/cluster")]
    score.check("PX-02 its modes", modes == [0o700, 0o600] and
                until(lambda: sorted(os.listdir(data + "/proxy")) == ["cluster", "history", "sources", "writable"]), modes)
    log = p.text()
    score.check("PX-01 the lines of the start", "proxy: using peer urls" in log and "v2 proxy started listening on client requests on \"%s\"" % p.url in log, log)
    p.stop()
    shutil.rmtree(data + "/proxy/sources")  # as in a directory of Go etcd or 0.3.0
    p.peers, p.mode = ["http://127.0.0.1:1"], None
    p.start()
    p.wait_endpoints(1)
    score.check("PX-03, PX-04 the file stands in for unreachable peers, and the directory makes a proxy without the flag", ask(p.port, "GET", "/v2/keys/").status == 200 and "already initialized as proxy" in p.text(), p.text()[-800:])
    score.check("PX-04 without the flag it is `on`", ask(p.port, "PUT", "/v2/keys/w", b"value=1", FORM).status in (200, 201))
    p.stop()
    go = Proxy(GO, "on", ["http://127.0.0.1:1"], data=data)
    go.wait_endpoints(1)
    score.check("PX-02 Go's proxy reads our file", True)
    go.stop()
    p.start()
    p.wait_endpoints(1)
    score.check("PX-02 ours reads Go's", True)
    p.stop()
    with open(data + "/proxy/cluster", "w") as f:
        f.write("{")
    code, out, err = run([OURS, "--proxy", "on", "--data-dir", data, "--listen-client-urls", p.url])
    score.check("PX-02 a damaged file stops the start and says what to do", code == 1 and "remove it" in out + err, err[-300:])

    taken = Proxy(OURS, "on", [peer_of(m)])
    code, out, err = run([OURS, "--proxy", "on", "--data-dir", scratch("p"), "--listen-client-urls", taken.url, "--initial-cluster", "m=" + peer_of(m)])
    score.check("a taken port ends the start", code == 1 and "address already in use" in out + err, err[-300:])
    taken.kill()

    shipped = os.path.join(ROOT, "configs", "proxy-readonly.yml")
    code, out, err = run([OURS, "--check-config", "--config-file", shipped])
    score.check("the shipped file of a readonly proxy", code == 0 and "readonly" in out, out[-300:] + err)

    metrics_port = free_port()
    p = Proxy(OURS, "on", [peer_of(m)], ["--listen-metrics-urls", "http://127.0.0.1:%d" % metrics_port])
    p.wait_endpoints(1)
    score.check("a port for metrics alone", ask(metrics_port, "GET", "/metrics").status == 200 and ask(metrics_port, "GET", "/v2/keys/").status == 404)
    p.kill()
    p = Proxy(OURS, "on", [peer_of(m)], ["--host-whitelist", "good.test"])
    score.check("--host-whitelist", ask(p.port, "GET", "/version", host="bad.test").status == 421)
    p.kill()
    m.kill()


# Version 2, streamed

def v2():
    m = member()
    p = Proxy(OURS, "on", [peer_of(m)])
    p.wait_endpoints(1)
    # This goes first, while the member has no watchers that are about to end.
    gone(p, m)
    with socket.create_connection(("127.0.0.1", p.port), 10) as s:
        s.sendall(request_text("GET", "/v2/keys/watched?wait=true&stream=true&recursive=true"))
        head, rest = read_head(s)
        score.check("PX-15 the head of a watch arrives at once", b"200 OK" in head, head)
        for i in range(3):
            began = time.time()
            ask(m.client, "PUT", "/v2/keys/watched/%d" % i, b"value=%d" % i, FORM)
            while b'"/watched/%d"' % i not in rest:
                rest += s.recv(65536)
            score.budget("PX-15 each event of a stream arrives at once", time.time() - began < 2, time.time() - began)
        score.equal("PX-15 each event of a stream arrives before the next write", rest.count(b'"action"'), 3)
    with socket.create_connection(("127.0.0.1", p.port), 10) as s:
        s.sendall(request_text("GET", "/v2/keys/single?wait=true"))
        head, rest = read_head(s)
        ask(p.port, "PUT", "/v2/keys/single", b"value=1", FORM)
        reply, _ = read_reply(s, held=head + b"\r\n\r\n" + rest)
        score.check("PX-15 a long poll ends with its event", b'"value":"1"' in reply.body, reply.body)
    keep_alive(p)
    m.kill()
    p.kill()
    chunks()
    slow_connections()


def watchers(m):
    return json.loads(ask(m.client, "GET", "/v2/stats/store").body)["watchers"]


def gone(p, m):
    before = watchers(m)
    s = socket.create_connection(("127.0.0.1", p.port), 10)
    s.sendall(request_text("GET", "/v2/keys/never?wait=true"))
    read_head(s)
    score.check("PX-14 a watch reaches the member", until(lambda: watchers(m) == before + 1))
    s.close()
    # 3.4's member notices a client that has gone at the next event only.
    ask(m.client, "PUT", "/v2/keys/never", b"value=1", FORM)
    score.check("PX-14 a client that has gone takes its request along, and no endpoint is blamed",
                until(lambda: watchers(m) == before and p.metric("etcd_proxy_requests_under_way") == 0) and len(p.wait_endpoints(1)) == 1)


def keep_alive(p):
    with socket.create_connection(("127.0.0.1", p.port), 10) as s:
        held = b""
        for i in range(50):
            s.sendall(request_text("PUT", "/v2/keys/k", b"value=%d" % i, FORM))
            reply, held = read_reply(s, held=held)
        score.check("one connection serves many requests", reply.status == 200 and b'"value":"49"' in reply.body)
        s.sendall(b"".join(request_text("GET", "/v2/keys/k") for _ in range(20)))
        replies = []
        for _ in range(20):
            reply, held = read_reply(s, held=held)
            replies.append(reply.status)
        score.check("pipelined requests are answered in turn", replies == [200] * 20, replies)
    score.check("connections to members are used again", p.metric("etcd_proxy_endpoint_connections") <= 6 * p.threads, p.metric("etcd_proxy_endpoint_connections"))


def slow_connections():
    """While a new connection is not ready, consecutive requests use the existing one, and do not each open another."""
    is_open = threading.Event()

    class Gated(FakeMember):
        def _client(self, s):
            is_open.wait(120)
            super()._client(s)

    def serve(s, head, held):
        s.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
        return held
    is_open.set()
    fake = Gated(serve)
    p = Proxy(OURS, "on", [fake.peer_url])
    p.wait_endpoints(1)
    # More clients than the proxy has idle connections.
    clients = [socket.create_connection(("127.0.0.1", p.port), 60) for _ in range(4)]
    for s in clients:
        s.sendall(request_text("GET", "/x"))
        read_reply(s)
    is_open.clear()
    for s in clients:
        s.sendall(request_text("GET", "/x") * 40)
    for s in clients:
        held = b""
        for _ in range(40):
            _, held = read_reply(s, held=held)
        s.close()
    count = p.metric("etcd_proxy_endpoint_connections")
    is_open.set()
    score.check("160 pipelined requests do not each open a connection to a slow member", count <= 20, count)
    p.kill()
    fake.end()


def chunks():
    arrived = threading.Semaphore(0)

    def serve(s, head, held):
        s.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTrailer: X-End\r\n\r\n")
        for i in range(4):
            s.sendall(b"8\r\nchunk-%02d\r\n" % i)
            arrived.acquire(timeout=120)
        s.sendall(b"0\r\nX-End: yes\r\n\r\n")
        return held
    fake = FakeMember(serve)
    p = Proxy(OURS, "on", [fake.peer_url])
    p.wait_endpoints(1)
    with socket.create_connection(("127.0.0.1", p.port), 10) as s:
        s.sendall(request_text("GET", "/x"))
        # The member sends the next chunk only after the client has the previous one.
        arrivals, data = 0, b""
        while not data.endswith(b"\r\n\r\n") or b"\r\n0\r\n" not in data:
            piece = s.recv(65536)
            assert piece, data
            data += piece
            if data.count(b"chunk-") > arrivals:
                arrivals += 1
                arrived.release()
    score.equal("PX-15 chunks are passed on as they come", arrivals, 4)
    arrived.release(4)
    score.check("trailers are passed on", data.endswith(b"0\r\nX-End: yes\r\n\r\n"), data[-60:])
    with socket.create_connection(("127.0.0.1", p.port), 10) as s:
        s.sendall(request_text("GET", "/x", version="HTTP/1.0"))
        reply, _ = read_reply(s)
        score.check("an HTTP/1.0 client gets no chunks", reply.line.startswith("HTTP/1.0 200") and reply.body == b"chunk-00chunk-01chunk-02chunk-03", reply.body)
    p.kill()
    fake.close()


# Version 3

READS = [("Range", "KV/Range", dict(key=b"a")), ("MemberList", "Cluster/MemberList", {}), ("Status", "Maintenance/Status", {}),
         ("Hash", "Maintenance/Hash", {}), ("HashKV", "Maintenance/HashKV", {}), ("LeaseLeases", "Lease/LeaseLeases", {}),
         ("LeaseTimeToLive", "Lease/LeaseTimeToLive", dict(ID=7))]
WRITES = [("Put", "KV/Put", dict(key=b"w", value=b"1")), ("DeleteRange", "KV/DeleteRange", dict(key=b"a")),
          ("Compact", "KV/Compact", dict(revision=1)), ("LeaseGrant", "Lease/LeaseGrant", dict(TTL=60, ID=9)),
          ("LeaseRevoke", "Lease/LeaseRevoke", dict(ID=7)), ("Defragment", "Maintenance/Defragment", {}),
          ("UserAdd", "Auth/UserAdd", dict(name="x", password="y")), ("RoleAdd", "Auth/RoleAdd", dict(name="x")),
          ("Alarm", "Maintenance/Alarm", dict(action=1, alarm=1))]


def txn(*operations, **more):
    request = message("TxnRequest")()
    for operation in operations:
        one = request.success.add()
        if operation == "put":
            one.request_put.key = b"t"
        elif operation == "delete":
            one.request_delete_range.key = b"t"
        elif operation == "range":
            one.request_range.key = b"a"
        else:
            one.request_txn.CopyFrom(operation)
    for operation in more.get("otherwise", ()):
        request.failure.add().request_put.key = b"t"
    return request


def ctl(endpoint, *words, **more):
    return run([GOCTL, "--endpoints", endpoint, "--command-timeout", "20s", "--dial-timeout", "20s"] + more.get("flags", []) + list(words),
               env={"ETCDCTL_API": "3"}, timeout=60, input=more.get("input"))


def v3():
    for binary in (GO, OURS):
        m = member(binary=binary)
        name = "Go's member" if binary == GO else "our member"
        p, r = Proxy(OURS, "on", [peer_of(m)]), Proxy(OURS, "readonly", [peer_of(m)])
        p.wait_endpoints(1)
        r.wait_endpoints(1)
        direct, on, readonly = Client(m.endpoint), Client(p.endpoint), Client(r.endpoint)
        direct.call("KV/Put", key=b"a", value=b"1")
        direct.call("Lease/LeaseGrant", TTL=600, ID=7)
        for call, method, fields in READS:
            for through, which in ((on, "on"), (readonly, "readonly")):
                kind, reply = through.attempt(method, **fields)[:2]
                score.check("%s passes %s, %s" % (call, which, name), kind == "ok", reply)
            score.equal("%s answers as without a proxy, %s" % (call, name), steady(on.call(method, **fields)), steady(direct.call(method, **fields)))
        revision = direct.call("KV/Range", key=b"a").header.revision
        handled = r.metric("etcd_proxy_handled_total")
        for call, method, fields in WRITES:
            score.equal("%s is refused by readonly, %s" % (call, name), readonly.attempt(method, **fields), ("error", 7, "etcdproxy: readonly"))
        for request in (txn("put"), txn("range", "delete"), txn(txn("range"), txn("put")), txn("range", otherwise=["put"])):
            score.equal("a transaction that writes is refused by readonly, %s" % name, readonly.attempt("KV/Txn", request), ("error", 7, "etcdproxy: readonly"))
        score.check("nothing of it reached a member, %s" % name,
                    direct.call("KV/Range", key=b"a").header.revision == revision and r.metric("etcd_proxy_handled_total") == handled)
        for request in (txn("range"), txn("range", txn("range"))):
            score.equal("a transaction that reads passes readonly, %s" % name, plain(readonly.call("KV/Txn", request)), plain(direct.call("KV/Txn", request)))
        for call, method, fields in WRITES[:4]:
            score.check("%s passes on, %s" % (call, name), on.attempt(method, **fields)[0] == "ok")
        errors = [("KV/Range", dict(key=b"a", revision=10 ** 6)), ("KV/Put", dict(key=b"")), ("Lease/LeaseRevoke", dict(ID=12345))]
        for method, fields in errors:
            score.equal("errors come through, %s" % name, on.attempt(method, **fields), direct.attempt(method, **fields))
        big = b"x" * (1 << 20)
        on.call("KV/Put", key=b"big", value=big)
        score.check("a value of a megabyte, both ways, %s" % name, on.call("KV/Range", key=b"big").kvs[0].value == big)
        watching(direct, on, readonly, name)
        tools(m, p, r, name)
        gateway(m, p, r, name)
        for client in (direct, on, readonly):
            client.close()
        score.check("streams end with their clients, %s" % name, until(lambda: p.metric("etcd_proxy_requests_under_way") == 0))
        for server in (p, r, m):
            server.kill()


def steady(reply):
    """A reply as text without what changes from one call to the next."""
    return re_sub(r"(db_size_in_use|db_size|dbSize|dbSizeInUse|raftIndex|raftAppliedIndex|raft_index|TTL): \d+", "", plain(reply))


def re_sub(pattern, by, text):
    import re
    return re.sub(pattern, by, text)


def watching(direct, on, readonly, name):
    import queue
    for through, which in ((on, "on"), (readonly, "readonly")):
        requests = queue.Queue()
        create = message("WatchRequest")()
        create.create_request.key = b"w-" + which.encode()
        requests.put(create)
        replies = through.stream("Watch/Watch", iter(requests.get, None), timeout=90)
        score.check("Watch through %s is created, %s" % (which, name), next(replies).created)
        values = []
        for i in range(5):
            direct.call("KV/Put", key=create.create_request.key, value=b"%d" % i)
            values += [event.kv.value for event in next(replies).events]
        score.check("Watch through %s hears each event, %s" % (which, name), values == [b"%d" % i for i in range(5)], values)
        progress = message("WatchRequest")()
        progress.progress_request.SetInParent()
        requests.put(progress)
        score.check("and a progress request, %s" % name, next(replies).header.revision > 0)
        requests.put(None)
        replies.cancel()
    requests = queue.Queue()
    kind = message("LeaseKeepAliveRequest")
    replies = on.stream("Lease/LeaseKeepAlive", iter(requests.get, None), timeout=90)
    for _ in range(3):
        requests.put(kind(ID=7))
        score.check("LeaseKeepAlive through on, %s" % name, next(replies).TTL == 600)
    requests.put(None)
    replies.cancel()
    score.check("LeaseKeepAlive is refused by readonly, %s" % name, refused_stream(readonly, "Lease/LeaseKeepAlive", kind(ID=7)))
    snapshot = message("SnapshotRequest")()
    score.check("Snapshot through on, %s" % name, sum(len(piece.blob) for piece in on.download("Maintenance/Snapshot", snapshot)) > 10_000)


def refused_stream(client, method, request):
    try:
        next(client.stream(method, iter([request]), timeout=10))
    except client.grpc.RpcError as error:
        return (error.code().value[0], error.details()) == (7, "etcdproxy: readonly")
    return False


def tools(m, p, r, name):
    steps = [("put", "tool", "1"), ("get", "tool"), ("get", "", "--prefix", "--keys-only"), ("member", "list"), ("endpoint", "status"),
             ("endpoint", "health"), ("del", "tool"), ("lease", "grant", "30"), ("user", "list"), ("alarm", "list")]
    for words in steps:
        code, out, err = ctl(p.endpoint, *words)
        score.check("etcdctl %s through on, %s" % (" ".join(words), name), code == 0, err[-300:])
    code, out, err = ctl(p.endpoint, "txn", input='value("a") = "1"\n\nput a 1\n\nget a\n\n')
    score.check("etcdctl txn through on, %s" % name, code == 0 and out.split()[0] in ("SUCCESS", "FAILURE"), out + err)
    code, out, err = ctl(p.endpoint, "lock", "here", "echo", "held")
    score.check("etcdctl lock through on, %s" % name, code == 0 and "held" in out, out + err)
    target = scratch("snapshot")
    code, out, err = ctl(p.endpoint, "snapshot", "save", target)
    score.check("etcdctl snapshot save through on, %s" % name, code == 0 and run([GOCTL, "snapshot", "status", target], env={"ETCDCTL_API": "3"})[0] == 0, err[-300:])
    code, out, err = ctl(p.endpoint, "lease", "grant", "30")
    lease = out.split()[1]
    code, out, err = ctl(p.endpoint, "lease", "keep-alive", "--once", lease)
    score.check("etcdctl lease keep-alive through on, %s" % name, code == 0 and "keepalived" in out, out + err)
    for words in (("get", "a"), ("member", "list"), ("endpoint", "status"), ("endpoint", "health"), ("lease", "list"), ("snapshot", "save", scratch("s"))):
        code, out, err = ctl(r.endpoint, *words)
        score.check("etcdctl %s through readonly, %s" % (" ".join(words), name), code == 0, err[-300:])
    for words in (("put", "a", "b"), ("del", "a"), ("lease", "grant", "5"), ("compaction", "1")):
        code, out, err = ctl(r.endpoint, *words)
        score.check("etcdctl %s is refused by readonly, %s" % (" ".join(words), name), code != 0 and "etcdproxy: readonly" in err, err[-300:])
    for api, words in (("3", ["put", "a", "b"]), ("2", ["set", "a", "b"])):
        err = run([OURCTL, "--endpoints", "http://" + r.endpoint] + (["--no-sync"] if api == "2" else []) + words, env={"ETCDCTL_API": api})[2]
        score.check("etcdctl v%s says where to write, %s" % (api, name), "write to a member: " + m.url in err, err[-300:])


JSON = [("Content-Type", "application/json")]


def gateway(m, p, r, name):
    def post(proxy, path, value):
        return ask(proxy.port, "POST", path, json.dumps(value).encode(), JSON)
    for prefix in ("/v3", "/v3beta"):
        direct = ask(m.client, "POST", prefix + "/kv/range", b'{"key":"YQ=="}', JSON)
        for proxy, which in ((p, "on"), (r, "readonly")):
            reply = post(proxy, prefix + "/kv/range", {"key": "YQ=="})
            score.equal("%s/kv/range through %s, %s" % (prefix, which, name), (reply.status, reply.body), (direct.status, direct.body))
            reply = post(proxy, prefix + "/kv/txn", {"success": [{"requestRange": {"key": "YQ=="}}]})
            score.check("%s/kv/txn that reads through %s, %s" % (prefix, which, name), reply.status == 200 and b"response_range" in reply.body, reply.body)
        refused = [("/kv/put", {"key": "YQ==", "value": "YQ=="}), ("/kv/deleterange", {"key": "YQ=="}), ("/lease/grant", {"TTL": 5}),
                   ("/kv/txn", {"success": [{"requestPut": {"key": "YQ=="}}]}), ("/kv/txn", {"failure": [{"request_delete_range": {"key": "YQ=="}}]}),
                   ("/auth/enable", {}), ("/kv/%70ut", {"key": "YQ=="}), ("/no/such", {})]
        for path, value in refused:
            reply = post(r, prefix + path, value)
            score.check("%s%s is refused by readonly, %s" % (prefix, path, name),
                        reply.status == 403 and json.loads(reply.body) == {"error": "etcdproxy: readonly", "message": "etcdproxy: readonly", "code": 7}, reply.body)
        reply = ask(r.port, "POST", prefix + "/kv/put", b'{"key":"YQ=="}', JSON + [("Accept", "*/*")])
        score.equal("%s tells curl where to write, %s" % (prefix, name), json.loads(reply.body).get("hint"), "write to a member: " + m.url)
        # Two members of one name: whoever reads the other one would write.
        twice = b'{"success":[{"requestPut":{"key":"YQ=="}}],"success":[{"requestRange":{"key":"YQ=="}}]}'
        before = ask(m.client, "POST", "/v3/kv/range", b'{"key":"YQ=="}', JSON).body
        ask(r.port, "POST", prefix + "/kv/txn", twice, JSON)
        score.equal("an ambiguous transaction writes nothing, %s" % name, ask(m.client, "POST", "/v3/kv/range", b'{"key":"YQ=="}', JSON).body, before)
        reply = post(p, prefix + "/kv/put", {"key": "Z3c=", "value": "MQ=="})
        score.check("%s/kv/put through on, %s" % (prefix, name), reply.status == 200, reply.body)
    with socket.create_connection(("127.0.0.1", p.port), 10) as s:
        body = b'{"create_request":{"key":"anc="}}'
        s.sendall(request_text("POST", "/v3/watch", body, JSON))
        head, rest = read_head(s)
        while b"created" not in rest and (piece := s.recv(65536)):
            rest += piece
        ask(m.client, "POST", "/v3/kv/put", b'{"key":"anc=","value":"MQ=="}', JSON)
        end = time.time() + 30
        while b'"events"' not in rest and time.time() < end:
            rest += s.recv(65536)
        score.check("/v3/watch streams through on, %s" % name, b'"events"' in rest, rest)


# TLS

def tls():
    place = certificates()
    if not place:
        return
    files = {n: os.path.join(place, n + ".pem") for n in ("ca", "peer", "client", "peer-key", "client-key")}
    metrics_port = free_port()
    m = Server(GO, wait=False, flags=[
        "--enable-v2", "--cert-file", files["peer"], "--key-file", files["peer-key"], "--trusted-ca-file", files["ca"], "--client-cert-auth",
        "--listen-metrics-urls", "http://127.0.0.1:%d" % metrics_port])
    m.kill()
    url = "https://127.0.0.1:%d" % m.client
    arguments = [a if a != m.url else url for a in m.arguments()]
    m.arguments = lambda: arguments
    m.start(wait=False)
    until(lambda: alive(metrics_port), 60)
    pair = ["--cert-file", files["peer"], "--key-file", files["peer-key"], "--trusted-ca-file", files["ca"]]
    context = ssl.create_default_context(cafile=files["ca"])
    context.load_cert_chain(files["client"], files["client-key"])
    flags = ["--cacert", files["ca"], "--cert", files["client"], "--key", files["client-key"]]
    for mode in ("on", "readonly"):
        p = Proxy(OURS, mode, [peer_of(m)], pair + ["--client-cert-auth"], scheme="https")
        reply = None
        end = time.time() + 20
        while time.time() < end:
            reply = over_tls(context, p.port, "/v2/keys/")
            if reply and reply.status == 200:
                break
            time.sleep(0.1)
        score.check("PX-17 v2 over TLS on both sides, %s" % mode, reply is not None and reply.status == 200, reply and reply.shown())
        code, out, err = ctl(p.url, "get", "a", flags=flags)
        score.check("PX-17 v3 with a client's certificate, %s" % mode, code == 0, err[-500:])
        code, out, err = ctl(p.url, "put", "a", "b", flags=flags)
        if mode == "on":
            score.check("PX-17 a put over TLS", code == 0 and out == "OK\n", err[-500:])
        else:
            score.check("PX-17 a put over TLS is refused by readonly", code != 0 and "etcdproxy: readonly" in err, err[-500:])
        naked = ssl.create_default_context(cafile=files["ca"])
        score.check("PX-17 without a certificate nobody is served, %s" % mode, over_tls(naked, p.port, "/v2/keys/") is None)
        p.kill()
    # The peer files speak where there are no client files.
    p = Proxy(OURS, "on", [peer_of(m)], ["--peer-" + a[2:] if a.startswith("--") else a for a in pair])
    p.wait_endpoints(1)
    score.check("PX-17 the peer files toward members where there are no client files", until(lambda: ask(p.port, "GET", "/v2/keys/").status == 200), p.text()[-800:])
    score.check("PX-17 v3 through a plain port to TLS members", ctl(p.endpoint, "get", "a")[0] == 0)
    p.kill()
    automatic = Proxy(OURS, "on", [peer_of(m)], ["--auto-tls"], scheme="https")
    score.check("PX-17 --auto-tls makes a pair under proxy/clientCerts", os.path.exists(automatic.data + "/proxy/clientCerts/cert.pem"))
    automatic.kill()
    sans(place, files, m, context)
    # A CA that did not sign: endless attempts, 503 or 502 for clients, and no end of the process.
    code, out, err = run(["sh", "-c", "cd %s && cfssl gencert -initca ca-csr.json | cfssljson -bare other -" % place])
    wrong = [a if a != files["ca"] else os.path.join(place, "other.pem") for a in pair]
    p = Proxy(OURS, "on", [peer_of(m)], wrong)
    replies = [ask(p.port, "GET", "/v2/keys/").status for _ in range(5)]
    score.check("a wrong CA: 502 or 503, said in the log, and no end", set(replies) <= {502, 503} and until(lambda: "certificate" in p.text()), (replies, p.text()[-500:]))
    score.check("and it goes on", p.process.poll() is None)
    p.kill()
    m.kill()


def lending():
    """The certificate that the proxy shows to members is its own: it lends nobody the rights of the user that it names."""
    place = certificates()
    if not place:
        return
    for name, cn in (("root", "root"), ("bare", "")):
        with open(os.path.join(place, name + ".json"), "w") as f:
            json.dump({"CN": cn, "hosts": ["127.0.0.1"], "key": {"algo": "ecdsa", "size": 256}}, f)
        code, out, err = run(["sh", "-c", "cd %s && cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json -profile=peer %s.json"
                              " | cfssljson -bare %s" % (place, name, name)])
        assert code == 0, err

    def pair(name):
        return os.path.join(place, name + ".pem"), os.path.join(place, name + "-key.pem")
    ca = os.path.join(place, "ca.pem")
    flags = ["--cacert", ca, "--cert", pair("bare")[0], "--key", pair("bare")[1]]
    context = ssl.create_default_context(cafile=ca)
    context.load_cert_chain(*pair("bare"))
    for binary in (GO, OURS):
        title = "Go's member: " if binary == GO else "a member of ours: "
        m = Server(binary, wait=False, flags=["--enable-v2", "--cert-file", pair("peer")[0], "--key-file", pair("peer")[1],
                                              "--trusted-ca-file", ca, "--client-cert-auth"])
        m.kill()
        url = "https://127.0.0.1:%d" % m.client
        arguments = [a if a != m.url else url for a in m.arguments()]
        m.arguments = lambda: arguments
        m.start(wait=False)
        assert until(lambda: ctl(url, "put", "secret", "s3cr3t", flags=flags)[0] == 0, 60), m.tail()
        assert over_tls(context, m.client, "/v2/keys/secret", "PUT", b"value=s3cr3t").status == 201
        assert over_tls(context, m.client, "/v2/auth/users/root", "PUT", b'{"user":"root","password":"r"}').status == 201
        assert over_tls(context, m.client, "/v2/auth/enable", "PUT").status == 200
        basic = [("Authorization", "Basic cm9vdDpy")]
        # Without a user of its own a request has the role `guest`. The usual revocation of its permissions succeeds.
        taken = over_tls(context, m.client, "/v2/auth/roles/guest", "PUT", b'{"role":"guest","revoke":{"kv":{"read":["/*"],"write":["/*"]}}}', basic)
        assert taken.status == 200, taken.shown()
        for words in (("user", "add", "root:r"), ("user", "grant-role", "root", "root"), ("auth", "enable")):
            assert ctl(url, *words, flags=flags)[0] == 0
        for name in ("root", "bare"):
            p = Proxy(OURS, "on", [peer_of(m)], ["--cert-file", pair(name)[0], "--key-file", pair(name)[1], "--trusted-ca-file", ca])
            p.wait_endpoints(1)
            case = title + ("a certificate for root: " if name == "root" else "a certificate without a name: ")
            client = Client(p.endpoint)
            for metadata in (None, [("x", "y")]):
                answer = client.attempt("KV/Range", key=b"secret", metadata=metadata)
                score.check(case + "nobody reads by v3", answer[:2] in (("error", 3), ("error", 7)), answer)
                answer = client.attempt("Auth/UserList", metadata=metadata)
                score.check(case + "nobody lists users", answer[0] == "error", answer)
            client.close()
            for fields in ([], [("Authorization", "")], [("Authorization", " ")], [("Connection", "Authorization"), ("Authorization", "Basic eDp5")]):
                if binary == GO and name == "bare":
                    continue  # 3.4 hangs up on a certificate without a name that asks for itself
                reply = ask(p.port, "GET", "/v2/keys/secret", fields=fields)
                score.check(case + "nobody reads by v2 %r" % fields, reply.status == 401 and b"s3cr3t" not in reply.body, reply.shown())
                reply = ask(p.port, "GET", "/v2/auth/users", fields=fields)
                score.check(case + "nor who the users are %r" % fields, reply.status == 401, reply.shown())
            reply = ask(p.port, "POST", "/v3/kv/range", b'{"key":"c2VjcmV0"}', JSON)
            score.check(case + "nobody reads by JSON", reply.status >= 400 and b"czNjcjN0" not in reply.body, reply.shown())
            score.check(case + "a user reads by v2", b"s3cr3t" in ask(p.port, "GET", "/v2/keys/secret", fields=basic).body)
            code, out, err = ctl(p.endpoint, "--user", "root:r", "get", "secret")
            score.equal(case + "a user reads by v3", (code, out), (0, "secret\ns3cr3t\n"))
            score.equal(case + "the log says what to do", "has a Common Name" in p.text(), name == "root")
            p.kill()
        m.kill()


def sans(place, files, m, context):
    """PX-17: a client's certificate must be good for where it calls from, unlike with members."""
    for name, hosts, passes in (("elsewhere", ["client.test"], False), ("here", ["127.0.0.1"], True), ("bare", [], True)):
        with open(os.path.join(place, name + ".json"), "w") as f:
            json.dump({"CN": name, "hosts": hosts, "key": {"algo": "ecdsa", "size": 256}}, f)
        code, out, err = run(["sh", "-c", "cd %s && cfssl gencert -ca=ca.pem -ca-key=ca-key.pem -config=ca-config.json -profile=client %s.json | cfssljson -bare %s" % (place, name, name)])
        assert code == 0, err
        shown = {}
        for binary in (OURS, GO):
            p = Proxy(binary, "on", [peer_of(m)], ["--cert-file", files["peer"], "--key-file", files["peer-key"], "--trusted-ca-file", files["ca"], "--client-cert-auth"], scheme="https")
            client = ssl.create_default_context(cafile=files["ca"])
            client.load_cert_chain(os.path.join(place, name + ".pem"), os.path.join(place, name + "-key.pem"))
            shown[binary] = over_tls(client, p.port, "/v2/config/local/proxy") is not None
            p.kill()
        score.equal("PX-17 a certificate for %s" % (hosts or "no place"), shown[OURS], shown[GO])
        score.check("PX-17 it is served or not as it should be", shown[OURS] == passes, hosts)


def alive(port):
    try:
        return ask(port, "GET", "/health", timeout=2).status == 200
    except OSError:
        return False


def over_tls(context, port, path, method="GET", body=b"", fields=()):
    """The reply, or nil where the connection is refused."""
    try:
        with socket.create_connection(("127.0.0.1", port), 10) as raw:
            with context.wrap_socket(raw, server_hostname="127.0.0.1") as s:
                kind = [("Content-Type", "application/json")] if body.startswith(b"{") else FORM if body else []
                s.sendall(request_text(method, path, body, list(fields) + kind))
                return read_reply(s)[0]
    except (OSError, ssl.SSLError):
        return None


# Failures

def failures():
    refused = free_port()
    good = FakeMember(plain_answer())

    class Gone:
        peer_url, url = "http://127.0.0.1:%d" % refused, "http://127.0.0.1:%d" % refused
    good.others = [Gone]
    p = Proxy(OURS, "on", [good.peer_url])
    until(lambda: "endpoints found" in p.text())
    slowest = 0
    for _ in range(40):
        began = time.time()
        reply = ask(p.port, "GET", "/x")
        slowest = max(slowest, time.time() - began)
        score.check("PX-06 a refused endpoint costs no request", reply.status == 200, reply.line)
    score.budget("PX-06 nor much time", slowest < 2, slowest)
    score.check("PX-07 it is said in the log", until(lambda: "marked endpoint http://127.0.0.1:%d unavailable" % refused in p.text()))
    score.check("PX-07 and it is left out", p.wait_endpoints(1) == [good.url])
    # It comes back when it answers.
    back = socket.socket()
    back.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    back.bind(("127.0.0.1", refused))
    back.listen(16)
    answering = FakeMember(plain_answer())
    answering._accept(back, answering._client)
    score.check("PX-07 and comes back when it answers", until(lambda: len(json.loads(ask(p.port, "GET", "/v2/config/local/proxy").body)["endpoints"]) == 2), p.text()[-500:])
    back.close()
    p.kill()

    # A list that cannot be had leaves what is known.
    good.others = []
    p = Proxy(OURS, "on", [good.peer_url], ["--proxy-refresh-interval", "300"])
    p.wait_endpoints(1)
    good.lists = False
    until(lambda: "could not get the list of members" in p.text())
    score.check("a look at the members that fails leaves the endpoints", ask(p.port, "GET", "/x").status == 200 and "stay in use" in p.text())
    good.lists = True
    score.check("and its end is said", until(lambda: "can be read again" in p.text()))
    p.kill()
    good.close()
    replaced()
    timeouts()
    hung()
    unhealthy()
    restart()


def replaced():
    """Members that are replaced one after the other are followed, though the next look at their list is far away."""
    first, second = FakeMember(plain_answer(b"0")), FakeMember(plain_answer(b"1"))
    first.others, second.others = [second], [first]
    p = Proxy(OURS, "on", [first.peer_url, second.peer_url], ["--proxy-refresh-interval", "600000"])
    p.wait_endpoints(2)
    there = [first, second]
    for number in range(2, 6):
        one = FakeMember(plain_answer(b"%d" % number))
        gone = there.pop(0)
        there.append(one)
        for member in there:
            member.others = [other for other in there if other is not member]
        gone.end()
        urls = {member.url for member in there}
        began = time.time()
        score.check("a member that takes another's place is found before the next refresh (%d)" % number, until(
            lambda: set(json.loads(ask(p.port, "GET", "/v2/config/local/proxy").body)["endpoints"]) == urls, 60), p.text()[-600:])
        score.budget("and at once", time.time() - began < 8, time.time() - began)
        score.equal("and no request misses the former", [ask(p.port, "GET", "/x").status for _ in range(4)], [200] * 4)
    p.kill()
    for member in there:
        member.close()


def loops():
    """A member that advertises the proxy's own address, by another name or behind a balancer: requests go to the others, and
    where there is none they are told."""
    from support.relays import Relay
    port, balancer = free_port(), free_port()
    relay = Relay(balancer, port)
    good = FakeMember(plain_answer(b"member"))

    class Own:
        peer_url = good.peer_url

        def __init__(self, url):
            self.url = url
    for name, url in (("its own address", "http://localhost:%d" % port), ("a balancer before it", "http://localhost:%d" % balancer)):
        good.others = [Own(url)]
        p = Proxy(OURS, "on", [good.peer_url], port=port)
        p.wait_endpoints(1)
        replies = [ask(p.port, method, "/x", b"1" if method == "PUT" else b"") for method in ("GET", "PUT") * 6]
        score.check("%s among the members costs no request" % name, [r.body for r in replies] == [b"member"] * 12, [r.line for r in replies])
        p.kill()
        # A member of ours would answer gRPC; here nobody does, so that every way leads back.
        url_of_good, FakeMember.url = FakeMember.url, property(lambda self: url)
        try:
            p = Proxy(OURS, "on", [good.peer_url], port=port)
            reply = ask(p.port, "PUT", "/v2/keys/a", b"value=1", FORM)
            score.check("%s alone: said to be so" % name, reply.status == 508 and b"--advertise-client-urls" in reply.body, reply.shown())
            client = Client(p.endpoint)
            answer = client.attempt("KV/Put", key=b"a")
            score.check("%s alone: v3 as well" % name, answer[:2] == ("error", 14) and "--advertise-client-urls" in answer[2], answer)
            client.close()
            opened = len(os.listdir("/proc/%d/fd" % p.process.pid))
            score.check("%s alone: few descriptors" % name, opened < 60, opened)
            p.kill()
        finally:
            FakeMember.url = url_of_good
    relay.close()
    good.close()


def endings():
    """How what is under way ends when its member does: so that clients go elsewhere."""
    for binary in (GO, OURS):
        for how in (signal.SIGTERM, signal.SIGKILL):
            title = "%s, %s: " % ("Go's member" if binary == GO else "a member of ours", how.name)
            m = member(binary=binary)
            writer = Client(m.endpoint)
            for i in range(8):
                writer.call("KV/Put", key=b"big/%d" % i, value=b"v" * (1 << 20))
            writer.close()
            p = Proxy(OURS, "on", [peer_of(m)])
            p.wait_endpoints(1)
            client = Client(p.endpoint)
            create = message("WatchRequest")()
            create.create_request.key = b"x"
            import queue
            requests = queue.Queue()
            requests.put(create)
            watch = client.stream("Watch/Watch", iter(requests.get, None), timeout=90)
            next(watch)
            other = Client(p.endpoint, options=SMALL_WINDOW)
            snapshot = other.download("Maintenance/Snapshot", message("SnapshotRequest")())
            next(snapshot)
            lines = socket.create_connection(("127.0.0.1", p.port), 60)
            lines.sendall(request_text("POST", "/v3/watch", b'{"create_request":{"key":"eA=="}}', JSON))
            head, rest = read_head(lines)
            while b"created" not in rest:
                rest += lines.recv(65536)
            m.process.send_signal(how)
            for name, stream in (("a watch", watch), ("a snapshot in the middle of a message", snapshot)):
                if how == signal.SIGTERM and stream is snapshot:
                    continue  # a member that is told to end may finish it
                try:
                    for _ in stream:
                        pass
                    code = 0
                except client.grpc.RpcError as error:
                    code = error.code().value[0]
                score.equal(title + name + " is UNAVAILABLE", code, 14)
            reply, _ = read_reply(lines, held=head + b"\r\n\r\n" + rest)
            last = json.loads(reply.body.splitlines()[-1])
            # A Go member that stops may end the stream itself, when its gateway closes first. The proxy passes that line on.
            of_go = m.binary == GO and last.get("error", {}).get("message") == "grpc: the client connection is closing"
            score.check(title + "a stream of JSON says so in its last line", of_go or last.get("error", {}).get("grpc_code") == 14, last)
            lines.close()
            snapshot.cancel()
            requests.put(None)
            client.close()
            other.close()
            p.kill()
            m.kill()
    m = member()
    shown = {}
    for binary in (OURS, GO):
        p = Proxy(binary, "on", [peer_of(m)], ["--proxy-read-timeout", "4000"])
        p.wait_endpoints(1)
        reply = ask(p.port, "GET", "/v2/keys/never?wait=true")
        shown[binary] = reply.status, reply.body, reply.get("x-etcd-index") is not None
        p.kill()
    score.equal("a long poll that --proxy-read-timeout ends is empty and has its index", shown[OURS], shown[GO])
    score.equal("as it should be", shown[OURS], (200, b"", True))
    m.kill()
    for path in ("/v2/keys/a?wait=true&quorum=true", "/v2/keys/a?wait=1&quorum=T", "/v2/keys/none?quorum=true&wait=true"):
        shown = {}
        for binary in (GO, OURS):
            m = member(binary=binary)
            p = Proxy(OURS, "on", [peer_of(m)])
            p.wait_endpoints(1)
            ask(m.client, "PUT", "/v2/keys/a", b"value=1", FORM)
            shown[binary] = ask(p.port, "GET", path).status
            p.kill()
            m.kill()
        score.equal("a quorum read does not wait: " + path, shown[OURS], shown[GO])


def timeouts():
    """PX-16: a member that takes the request and says nothing."""
    hangs = FakeMember(lambda s, head, held: (time.sleep(600), None)[1])
    good = FakeMember(plain_answer())
    hangs.others = [good]
    # The timeout applies to the good member too.
    p = Proxy(OURS, "on", [hangs.peer_url], ["--proxy-read-timeout", "4000", "--threads", "1"])
    p.wait_endpoints(2)
    worst = 0
    for _ in range(20):
        began = time.time()
        reply = ask(p.port, "GET", "/x")
        worst = max(worst, time.time() - began)
        score.check("PX-16 a silent member costs the read timeout, not the request", reply.status == 200, reply.line)
        if hangs.seen:
            break
    score.check("PX-16 it is waited for that long", hangs.seen and worst > 3.5, (worst, len(hangs.seen)))
    score.budget("PX-16 and only once", worst < 7.5, worst)
    p.kill()
    # A queue that is full: nobody accepts, the dial times out.
    full = socket.socket()
    full.bind(("127.0.0.1", 0))
    full.listen(0)
    fillers = []
    for _ in range(4):
        s = socket.socket()
        s.setblocking(False)
        try:
            s.connect(full.getsockname())
        except BlockingIOError:
            pass
        fillers.append(s)

    class Full:
        peer_url = url = "http://127.0.0.1:%d" % full.getsockname()[1]
    good.others = [Full]
    p = Proxy(OURS, "on", [good.peer_url], ["--proxy-dial-timeout", "300"])
    until(lambda: "endpoints found" in p.text())
    began = time.time()
    replies = [ask(p.port, "GET", "/x").status for _ in range(6)]
    # The kernel would wait two minutes, which is longer than `ask` does.
    score.equal("PX-16 an endpoint that cannot be dialled costs no request", replies, [200] * 6)
    score.budget("PX-16 only the dial timeout", time.time() - began < 6, time.time() - began)
    p.kill()
    for s in fillers + [full]:
        s.close()
    hangs.close()
    good.close()


def hung():
    """A member that stands still: its connections stay open, and nothing comes."""
    good = FakeMember(plain_answer())
    still = member()

    class Still:
        peer_url, url = peer_of(still), still.url
    good.others = [Still]
    good.cluster_id = "%x" % Client(still.endpoint).call("Maintenance/Status").header.cluster_id
    p = Proxy(OURS, "on", [good.peer_url])
    p.wait_endpoints(2)
    for _ in range(8):
        ask(p.port, "GET", "/version")
    still.process.send_signal(signal.SIGSTOP)
    try:
        statuses = []
        threads = [threading.Thread(target=lambda: (statuses.append(ask(p.port, "GET", "/version", timeout=40).status))) for _ in range(10)]
        began = time.time()
        for t in threads:
            t.start()
        for t in threads:
            t.join(45)
        score.check("a member that stands still is found out, and requests that read go elsewhere", statuses == [200] * 10,
                    (statuses, time.time() - began, p.text()[-600:]))
        score.budget("within seconds", time.time() - began < 20, time.time() - began)
        score.check("and is left out", p.wait_endpoints(1) == [good.url])
    finally:
        still.process.send_signal(signal.SIGCONT)
    score.check("and comes back", len(p.wait_endpoints(2)) == 2)
    p.kill()
    still.kill()
    good.close()


def unhealthy():
    """An endpoint that says it cannot serve is used after the others."""
    well, sick = FakeMember(plain_answer()), FakeMember(plain_answer())
    well.others = [sick]
    sick.is_healthy = False
    p = Proxy(OURS, "on", [well.peer_url])
    p.wait_endpoints(2)
    # A further probe shows that the first one's result has been passed to all threads. A late reply makes `well` unhealthy for a second.
    assert until(lambda: sick.url + " is not healthy" in p.text() and sick.probes > 1 and well.probes and
                 p.text().count(well.url + " is not healthy") == p.text().count(well.url + " is healthy again")), p.text()
    sick.seen = []
    replies = [ask(p.port, "GET", "/x").status for _ in range(20)]
    score.check("an unhealthy endpoint gets nothing while a healthy one is there", replies == [200] * 20 and sick.seen == [], len(sick.seen))
    well.close()
    p.kill()
    sick.close()


def restart():
    """All members down and back."""
    m = member()
    p = Proxy(OURS, "on", [peer_of(m)])
    p.wait_endpoints(1)
    m.kill()
    replies = [ask(p.port, "GET", "/v2/keys/").status for _ in range(10)]
    score.check("all members down: 502, then 503", set(replies) <= {502, 503}, replies)
    client = Client(p.endpoint)
    answer = client.attempt("KV/Range", key=b"a")
    score.check("v3 then answers UNAVAILABLE", answer[:2] == ("error", 14) and "etcdproxy:" in answer[2], answer)
    m.start()
    came = time.time()
    score.check("back: served again", until(lambda: ask(p.port, "GET", "/v2/keys/").status == 200, 60), p.text()[-800:])
    score.budget("within the failure wait", time.time() - came < 12, time.time() - came)
    score.check("v3 as well", until(lambda: client.attempt("KV/Range", key=b"a")[0] == "ok", 60))
    client.close()
    p.kill()
    m.kill()


# Bounds

def limits():
    size = 200 << 20
    taken = [0]

    def serve(s, head, held):
        if head.startswith(b"PUT"):
            count = length_of(head)
            got = len(held)
            while got < count:
                piece = s.recv(1 << 20)
                if not piece:
                    return None
                got += len(piece)
            taken[0] = got
            s.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
            return b""
        s.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % size)
        block = b"x" * (1 << 20)
        for _ in range(size >> 20):
            s.sendall(block)
        return held
    fake = FakeMember(serve)
    p = Proxy(OURS, "on", [fake.peer_url])
    p.wait_endpoints(1)
    before = p.resident()
    # A reader that stops, and then takes everything.
    s = socket.create_connection(("127.0.0.1", p.port), 10)
    s.sendall(request_text("GET", "/big"))
    head, rest = read_head(s)
    time.sleep(1.5)
    held = p.resident()
    score.check("a slow reader is bounded", held - before < 16, (before, held))
    quick = ask(p.port, "PUT", "/small", b"abc")
    score.check("and hinders nobody", quick.status == 200)
    got = len(rest)
    s.settimeout(60)
    while got < size:
        piece = s.recv(1 << 20)
        if not piece:
            break
        got += len(piece)
    score.check("it gets all 200 MB", got == size, got)
    s.close()
    s = socket.create_connection(("127.0.0.1", p.port), 60)
    s.settimeout(60)
    s.sendall(b"PUT /upload HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n" % size)
    block = b"y" * (1 << 20)
    peak = 0
    for i in range(size >> 20):
        s.sendall(block)
        if i % 20 == 0:
            peak = max(peak, p.resident())
    reply, _ = read_reply(s)
    score.check("a body of 200 MB passes", reply.status == 200 and taken[0] == size, (reply.line, taken))
    score.memory("and is not gathered", peak - before < 24, (before, peak))
    s.close()
    fake.close()
    p.kill()


def slow_calls():
    """A gRPC stream that is not read holds up no other call."""
    m = member()
    p = Proxy(OURS, "on", [peer_of(m)])
    p.wait_endpoints(1)
    writer = Client(m.endpoint)
    for i in range(40):
        writer.call("KV/Put", key=b"slow/%03d" % i, value=b"v" * (1 << 20))
    before = p.resident()
    stalled = [Client(p.endpoint, options=SMALL_WINDOW) for _ in range(8)]
    streams = [client.download("Maintenance/Snapshot", message("SnapshotRequest")()) for client in stalled]
    for stream in streams:
        next(stream)
    time.sleep(1)
    other = Client(p.endpoint)
    began = time.time()
    score.equal("streams that are not read hold up no other call", other.attempt("KV/Range", key=b"slow/000", timeout=30)[0], "ok")
    score.budget("not even briefly", time.time() - began < 3, time.time() - began)
    score.check("and are bounded", p.resident() - before < 48, (before, p.resident()))
    for stream in streams:
        stream.cancel()
    for client in [writer, other] + stalled:
        client.close()
    p.kill()
    m.kill()


def crowds():
    """A hundred clients that read slowly, and a hundred that never finish what they send, hold up nobody else."""
    m = Server(OURS, flags=["--enable-v2"])
    p = Proxy(OURS, "on", [peer_of(m)])
    p.wait_endpoints(1)
    writer = Client(m.endpoint)
    for i in range(4):
        writer.call("KV/Put", key=b"big/%02d" % i, value=b"v" * (1 << 20))
    writer.close()
    # The proxy has found out by now that the member answers pages on a connection that is shared.
    score.check("plain requests share connections", until(lambda: ask(p.port, "GET", "/version") and p.metric("etcd_proxy_endpoint_connections") <= 2 * p.threads))
    waiting = socket.create_connection(("127.0.0.1", p.port), 20)
    waiting.sendall(request_text("GET", "/v2/keys/w?wait=true"))
    read_head(waiting)
    opened = []

    def open_all(count, text):
        for _ in range(count):
            s = socket.socket()
            s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
            s.settimeout(20)
            s.connect(("127.0.0.1", p.port))
            s.sendall(text)
            opened.append(s)

    def served(title):
        client = Client(p.endpoint)
        began = time.time()
        answers = [client.attempt("KV/Put", key=b"k", value=b"v" * size, timeout=20)[0] for size in (1, 600_000)]
        answers += [client.attempt("KV/Range", key=b"k", timeout=20)[0], ask(p.port, "GET", "/version").status,
                    ask(p.port, "PUT", "/v2/keys/k", b"value=1", FORM).status]
        score.check(title, answers[:4] == ["ok", "ok", "ok", 200] and answers[4] in (200, 201), answers)
        score.budget(title + ": in time", time.time() - began < 20, time.time() - began)
        client.close()
    open_all(100, request_text("POST", "/v3/kv/range", b'{"key":"YmlnLw==","range_end":"YmlnMA=="}', JSON))
    # The member has work until every reader's way is full; what is shown here is what they hold up after that.
    def rests():
        # A member that is merely waiting for a CPU uses none either, but is not asleep.
        before = m.cpu()
        time.sleep(0.3)
        with open("/proc/%d/stat" % m.process.pid) as f:
            return m.cpu() - before < 0.05 and f.read().rsplit(")", 1)[1].split()[0] == "S"
    until(rests, 240)
    served("a hundred slow readers")
    ask(p.port, "PUT", "/v2/keys/w", b"value=1", FORM)
    score.check("nor what waited before them on the same connection", b'"value":"1"' in waiting.recv(65536))
    for s in opened:
        s.close()
    opened.clear()
    half = b'{"key":"YQ==","value":"' + b"A" * 100_000
    head = b"POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 1000000\r\n\r\n"
    open_all(100, head + half)
    served("a hundred uploads that stand still")
    for s in opened:
        s.close()
    waiting.close()
    p.kill()
    m.kill()


def idle_watches(count):
    """Watches of v2 on as many connections as the descriptors of this process allow, the others are streams of v3."""
    import resource
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    plain_count = min(count // 2, 4_000, (soft - 400) // 4)
    m = Server(OURS)
    go = member()
    p = Proxy(OURS, "on", [peer_of(m)])
    v2_proxy = Proxy(OURS, "on", [peer_of(go)])
    p.wait_endpoints(1)
    v2_proxy.wait_endpoints(1)
    before = sizes.anonymous(v2_proxy)
    sockets = []
    for i in range(plain_count):
        s = socket.create_connection(("127.0.0.1", v2_proxy.port), 20)
        s.sendall(request_text("GET", "/v2/keys/idle/%d?wait=true" % i))
        sockets.append(s)
    for s in sockets:
        s.settimeout(30)
        read_head(s)
    score.check("%d idle watches of v2" % plain_count, v2_proxy.metric("etcd_proxy_requests_under_way") == plain_count)
    each = (sizes.anonymous(v2_proxy) - before) / 1024 / plain_count
    score.memory("they cost little memory each", each < 64, "%.1f KiB" % each)
    ask(v2_proxy.port, "PUT", "/v2/keys/idle/0", b"value=1", FORM)
    data = b""
    while b'"value":"1"' not in data:
        data += sockets[0].recv(65536)
    score.check("one of them hears its event", True)
    for s in sockets:
        s.close()
    score.check("all end with their clients", until(lambda: v2_proxy.metric("etcd_proxy_requests_under_way") == 0, 30))

    streams = count - plain_count
    clients = [Client(p.endpoint) for _ in range(max(1, streams // 500))]
    create = message("WatchRequest")()
    create.create_request.key = b"idle"
    import queue
    # The first one brings the program's own pages into memory.
    first = clients[0].stream("Watch/Watch", iter([create]))
    next(first)
    first.cancel()
    before = sizes.anonymous(p)
    open_streams = []
    for i in range(streams):
        requests = queue.Queue()
        requests.put(create)
        open_streams.append((clients[i % len(clients)].stream("Watch/Watch", iter(requests.get, None)), requests))
    for stream, _ in open_streams:
        assert next(stream).created
    score.check("%d idle watch streams of v3" % streams, until(lambda: p.metric("etcd_proxy_requests_under_way") == streams))
    each = (sizes.anonymous(p) - before) / 1024 / streams
    score.memory("they cost little memory each", each < 24, "%.1f KiB" % each)
    writer = Client(p.endpoint)
    writer.call("KV/Put", key=b"idle", value=b"1")
    heard = sum(next(stream).events[0].kv.value == b"1" for stream, _ in open_streams)
    score.check("every one hears the event", heard == streams, heard)
    for stream, requests in open_streams:
        requests.put(None)
        stream.cancel()
    score.check("all end with their clients", until(lambda: p.metric("etcd_proxy_requests_under_way") == 0, 30))
    for client in clients + [writer]:
        client.close()
    for server in (p, v2_proxy, m, go):
        server.kill()


# The end

def drain():
    released = threading.Event()

    def serve(s, head, held):
        released.wait(120)
        s.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok")
        return held
    fake = FakeMember(serve)
    p = Proxy(OURS, "on", [fake.peer_url])
    p.wait_endpoints(1)
    results = []

    def one():
        results.append(ask(p.port, "GET", "/slow", timeout=60).body)
    threads = [threading.Thread(target=one) for _ in range(5)]
    for t in threads:
        t.start()
    waiting = socket.create_connection(("127.0.0.1", p.port), 10)
    waiting.sendall(request_text("GET", "/v2/keys/x?wait=true"))
    idle = socket.create_connection(("127.0.0.1", p.port), 10)
    assert until(lambda: len(fake.seen) == 6), fake.seen
    p.process.terminate()
    reply, _ = read_reply(waiting)

    def refuses():
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", p.port)) != 0
    score.check("PX-20 no new connections once it is to stop", until(refuses))
    released.set()
    score.check("PX-20 what waits for changes is told to go elsewhere", reply.status == 503 and b"stopping" in reply.body, reply.shown())
    for t in threads:
        t.join(20)
    score.check("PX-20 requests under way are answered", results == [b"ok"] * 5, results)
    code = p.process.wait(30)
    score.check("PX-20 and then it ends by the signal", code == -signal.SIGTERM, code)
    fake.close()
    m = Server(OURS)
    p = Proxy(OURS, "on", [peer_of(m)])
    p.wait_endpoints(1)
    client = Client(p.endpoint)
    import queue
    requests = queue.Queue()
    create = message("WatchRequest")()
    create.create_request.key = b"x"
    requests.put(create)
    stream = client.stream("Watch/Watch", iter(requests.get, None), timeout=90)
    next(stream)
    p.process.terminate()
    try:
        next(stream)
        answer = None
    except client.grpc.RpcError as error:
        answer = error.code().value[0], error.details()
    score.check("PX-20 a watch of v3 is told UNAVAILABLE", answer == (14, "etcdproxy: the proxy is stopping"), answer)
    requests.put(None)
    began = time.time()
    score.equal("PX-20 it ends", p.process.wait(30), -signal.SIGTERM)
    score.budget("PX-20 at once", time.time() - began < 4, time.time() - began)
    client.close()
    m.kill()


# Connections to members

def sharing():
    """Plain requests share a connection to a member of ours, and have one each to one of Go's without TLS."""
    waiting = 40

    def polls(p):
        for _ in range(20):
            ask(p.port, "GET", "/v2/keys/")
            time.sleep(0.01)
        opened = []
        for _ in range(waiting):
            s = socket.create_connection(("127.0.0.1", p.port), 20)
            s.settimeout(20)
            s.sendall(request_text("GET", "/v2/keys/w?wait=true"))
            opened.append(s)
        heads = [b"\r\n\r\n".join(read_head(s)) for s in opened]
        used = p.metric("etcd_proxy_endpoint_connections")
        ask(p.port, "PUT", "/v2/keys/w", b"value=1", FORM)
        replies = [read_reply(s, held=head)[0] for s, head in zip(opened, heads)]
        for s in opened:
            s.close()
        return used, sum(1 for reply in replies if reply.status == 200 and b'"value":"1"' in reply.body)

    for binary, flags, isShared in ((OURS, [], True), (GO, [], False), (OURS, ["--proxy-read-timeout", "120000"], False)):
        name = "%s behind %s" % ("Go's member" if binary == GO else "a member of ours", " ".join(flags) or "the proxy")
        m = Server(binary, flags=["--enable-v2"])
        p = Proxy(OURS, "on", [peer_of(m)], flags=flags)
        p.wait_endpoints(1)
        used, answered = polls(p)
        score.check(name + ": every long poll has its event", answered == waiting, answered)
        score.check(name + ": %d long polls %s" % (waiting, "share connections" if isShared else "have one each"),
                    used <= 4 * p.threads if isShared else used >= waiting, used)
        if isShared:
            # Another program takes its place: what was learnt of the one must not be believed of the other.
            m.kill()
            m.binary, m.data = GO, scratch("data")
            m.start(wait=False)
            statuses = []
            end = time.time() + 60
            while time.time() < end and statuses[-100:] != [200] * 100:
                statuses.append(ask(p.port, "GET", "/v2/keys/").status)
                time.sleep(0.01)
            score.check(name + ", then Go's: each answer is a member's or says that there is none", set(statuses) <= {200, 502, 503},
                        collections.Counter(statuses))
            score.check(name + ", then Go's: it serves", statuses[-20:] == [200] * 20, statuses[-20:])
        p.kill()
        m.kill()


# Members killed under load

def kills(seconds, wanted=0):
    from support.clusters import Cluster
    cluster = Cluster([GO, GO, GO], ["--enable-v2"])
    p = Proxy(OURS, "on", [member.peer_url for member in cluster.members])
    p.wait_endpoints(3)
    stop = threading.Event()
    kill_times, lost, statuses = [], [], collections.Counter()
    reads, done = [], [0]
    lock = threading.Lock()

    def attempt(state, method, path, body=b""):
        """One request on a kept connection; nil where the reply was lost."""
        if state[0] is None:
            state[0] = socket.create_connection(("127.0.0.1", p.port), 30)
            state[0].settimeout(90)
        try:
            state[0].sendall(request_text(method, path, body, FORM if body else ()))
            reply, _ = read_reply(state[0])
        except OSError as error:
            with lock:
                lost.append((method, repr(error)))
            state[0].close()
            state[0] = None
            return None
        if (reply.get("connection") or "") == "close":
            state[0].close()
            state[0] = None
        with lock:
            done[0] += 1
            statuses[(method, reply.status)] += 1
        return reply

    def reader():
        state = [None]
        while not stop.is_set():
            began = time.time()
            reply = attempt(state, "GET", "/v2/keys/seed")
            with lock:
                reads.append((began, time.time() - began, reply.status if reply else 0))
            if not (LONG or IS_BENCHMARK):
                stop.wait(0.005)

    def writer(n):
        state, i = [None], 0
        while not stop.is_set():
            i += 1
            attempt(state, "POST", "/v2/keys/queue", b"value=%d-%d" % (n, i))

    # Plain reads are served from each member's own state, so every member must have the key first.
    assert until(lambda: ask(cluster.members[0].client, "PUT", "/v2/keys/seed", b"value=1", FORM).status in (200, 201), 60)
    assert until(lambda: all(ask(one.client, "GET", "/v2/keys/seed").status == 200 for one in cluster.members), 60)
    threads = [threading.Thread(target=reader) for _ in range(4)] + [threading.Thread(target=writer, args=(n,)) for n in range(4)]
    for t in threads:
        t.start()
    began, turn = time.time(), 0
    while time.time() - began < seconds or done[0] < wanted or turn < 3:
        victim = cluster.members[turn % 3]
        turn += 1
        kill_times.append(time.time())
        victim.kill()
        time.sleep(1)
        # On a busy machine a start takes seconds, and the next kill would leave no member.
        victim.start()
        time.sleep(1)
    stop.set()
    for t in threads:
        t.join(120)
    for one in cluster.members:
        one.wait_ready(40)
    p.wait_endpoints(3)
    nodes = []
    for _ in range(20):
        reply = ask(p.port, "GET", "/v2/keys/queue?quorum=true", timeout=60)
        if reply.status == 200:
            nodes = [node["value"] for node in json.loads(reply.body)["node"]["nodes"]]
            break
        time.sleep(0.5)
    twice = [value for value, count in collections.Counter(nodes).items() if count > 1]
    near = sorted(took for at, took, status in reads if any(0 <= at + took - kill and at - kill < 0.5 for kill in kill_times))
    p99 = near[int(len(near) * 0.99)] if near else 0
    print("proxy: %d requests, %d kills, statuses %s, p99 of reads around a kill %.0f ms (%d), worst %.0f ms" % (
        done[0], len(kill_times), dict(statuses), p99 * 1000, len(near), (near or [0])[-1] * 1000), flush=True)
    score.check("members killed every two seconds: no reply is lost", lost == [], lost[:5])
    score.check("no request that writes was executed twice", nodes and twice == [], twice[:5])
    declared = {200, 201, 502, 503, 500, 404}
    # 500 is a member's own word: it has no leader, or the request timed out.
    score.check("every other answer is a declared one", {s for _, s in statuses} <= declared, statuses)
    score.check("reads see no 404", statuses[("GET", 404)] == 0, statuses)
    score.budget("fail-over is quick", p99 < (0.25 if LONG else 1.0), p99)
    share = sum(count for (m, s), count in statuses.items() if m == "GET" and s != 200) / max(1, sum(c for (m, _), c in statuses.items() if m == "GET"))
    score.check("reads go on", share < 0.02, share)
    cluster.kill() if hasattr(cluster, "kill") else [one.kill() for one in cluster.members]
    p.kill()


PARTS = {"golden": golden, "transcripts": transcripts, "start": start, "v2": v2, "v3": v3, "tls": tls, "lending": lending, "failures": failures,
         "loops": loops, "endings": endings, "crowds": crowds, "limits": limits, "slow_calls": slow_calls,
         "idle_watches": lambda: idle_watches(500), "drain": drain, "sharing": sharing, "kills": lambda: kills(12)}


def long():
    limits()
    slow_calls()
    idle_watches(10_000)
    kills(60, wanted=int(os.environ.get("REQUESTS", "1000000")))


need(GO, "Debian's etcd")
score.run(PARTS, also={"long": long})
