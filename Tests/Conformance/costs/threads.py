"""Programs with several threads: each does its part, and nobody can tell them from one.

usage: threads.py [case ...]
"""
import base64, contextlib, http.client, re, ssl, threading
from support.clusters import STEADY
from support.fronts import *
from support.proxies import Proxy, ask

need(OURS, "our etcd")
need("/usr/bin/h2load", "h2load of nghttp2-client")
score = Score("threads")


def shares(front, names, work):
    """The parts of the processor time that the threads take of `work`."""
    def spent():
        return [time for name, time in thread_times(front.process.pid) if name in names]
    before = spent()
    work()
    after = spent()
    used = [b - a for a, b in zip(before, after)]
    parts = [round(each / sum(used), 2) for each in used]
    print("threads: parts of the work: %s" % parts, flush=True)
    return parts


def tcp_rows():
    return [row.split() for name in ("tcp", "tcp6") if os.path.exists("/proc/net/" + name) for row in open("/proc/net/" + name)]


def clients_per_loop(front, port, count=40):
    """How many of these connections each event loop of the program serves."""
    # A new client goes to the thread with the fewest, so earlier ones must be gone: neither ESTABLISHED nor in CLOSE_WAIT.
    assert until(lambda: not any(row[1].endswith(":%04X" % port) and row[3] in ("01", "08") for row in tcp_rows()))
    clients = [http.client.HTTPConnection("127.0.0.1", port, timeout=20) for _ in range(count)]
    for client in clients:
        client.request("GET", "/version")
        client.getresponse().read()
    ends = {("%04X" % port, "%04X" % client.sock.getsockname()[1]) for client in clients}
    sockets = set()
    # A read of /proc/net/tcp skips rows while other processes close sockets.
    until(lambda: sockets.update(int(row[9]) for row in tcp_rows() if (row[1][-4:], row[2][-4:]) in ends) or len(sockets) >= count)
    counts = []
    for descriptor in os.listdir("/proc/%d/fdinfo" % front.process.pid):
        with contextlib.suppress(FileNotFoundError), open("/proc/%d/fdinfo/%s" % (front.process.pid, descriptor)) as info:
            counts.append(len(sockets & {int(inode, 16) for inode in re.findall(r"^tfd:.* ino:(\w+)", info.read(), re.M)}))
    for client in clients:
        client.close()
    return [each for each in counts if each]


def check_even(name, front, port, parts):
    """The clients are counted. Processor time is only a rough check: a thread that shares its core with the load needs half as much again."""
    counts = clients_per_loop(front, port)
    score.check("both threads of the %s get as many clients" % name, len(counts) == 2 and min(counts) >= 19 and sum(counts) == 40, counts)
    score.check("both threads of the %s work" % name, len(parts) == 2 and min(parts) > 0, parts)
    score.budget("both threads of the %s do their part of the work" % name, len(parts) == 2 and min(parts) >= 0.3, parts)


def requests(url, count, connections, calls=1, options=()):
    code, out, err = run(["h2load", "-n", str(count), "-c", str(connections), "-m", str(calls), "-t", "1"] + list(options) + [url], timeout=300)
    score.check("all %d requests to %s are answered" % (count, url.split("/", 3)[3]), code == 0 and "%d succeeded" % count in out, out + err)


def http_proxy():
    member = Server(OURS, flags=["--enable-v2", *STEADY])
    ask(member.client, "PUT", "/v2/keys/a?value=1")
    front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer], ["--threads", "2"])
    front.wait_endpoints()
    url = front.url + "/v2/keys/a"
    requests(url, 1000, 20, options=["--h1"])
    before = front.metric("etcd_proxy_requests_total")
    parts = shares(front, ["loop", "etcd-proxy"], lambda: requests(url, 20000, 40, options=["--h1"]))
    score.equal("the page of metrics counts the requests of both", int(front.metric("etcd_proxy_requests_total") - before) // 100, 200)
    check_even("HTTP proxy", front, front.port, parts)
    # The page is the same on each thread.
    counts = {ask(front.port, "GET", "/metrics").body.decode().count('etcd_proxy_endpoints{state="healthy"} 1\n') for _ in range(6)}
    score.equal("and the members once", counts, {1})
    # One thread after the other gets the end of a member.
    member.kill()
    score.check("without a member every thread says so", until(lambda: all(ask(front.port, "GET", "/v2/keys/a").status in (502, 503) for _ in range(6))))
    member.start()
    score.check("and serves again with it", until(lambda: all(ask(front.port, "GET", "/v2/keys/a").status == 200 for _ in range(6)), 40))
    score.equal("it ends when it is told to", front.stop(), -signal.SIGTERM)
    member.kill()


def gateway():
    member = Server(OURS, flags=STEADY)
    front = etcd_proxy(member.endpoint, "--tcp", "--threads", "2")
    port = front.port
    url = "http://127.0.0.1:%d/version" % port
    requests(url, 1000, 20, options=["--h1"])
    parts = shares(front, ["etcd-gateway"], lambda: requests(url, 20000, 40, options=["--h1"]))
    check_even("gateway", front, port, parts)
    front.kill()
    member.kill()


class Writer:
    """Writes values of all sizes to a key of its own and reads them back, until it is told to end."""

    def __init__(self, member, number, secure):
        context = ssl._create_unverified_context()
        self.connection = (http.client.HTTPSConnection(member.endpoint, context=context, timeout=30) if secure
                           else http.client.HTTPConnection(member.endpoint, timeout=30))
        self.key = base64.b64encode(b"own%d" % number).decode()
        self.number, self.count, self.wrong, self.ends = number, 0, "", False
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def call(self, path, **fields):
        self.connection.request("POST", "/v3/kv/" + path, json.dumps(dict(fields, key=self.key)))
        return json.loads(self.connection.getresponse().read())

    def run(self):
        try:
            while not self.ends and not self.wrong:
                self.count += 1
                text = base64.b64encode(b"%d-%d " % (self.number, self.count) * (1 + self.count * 97 % 3000)).decode()
                self.call("put", value=text)
                if self.call("range")["kvs"][0]["value"] != text:
                    self.wrong = "value %d" % self.count
        except (OSError, http.client.HTTPException, ValueError, KeyError) as error:
            self.wrong = repr(error)

    def end(self):
        until(lambda: self.wrong or self.count >= 20, 60)
        self.ends = True
        self.thread.join(30)
        return self.wrong or self.thread.is_alive() and "stuck" or self.count < 20 and "only %d values" % self.count


def members():
    """Connections move between the loop and the I/O threads while they are served, with and without TLS."""
    options = grpc_options(message("PutRequest")(key=b"k", value=b"v" * 256))
    for secure in (False, True):
        member = WithTLS(OURS, flags=["--threads", "3", *STEADY])
        writers = [Writer(member, number, secure) for number in range(6)]
        url = ("https" if secure else "http") + "://" + member.endpoint + "/etcdserverpb.KV/Put"
        for connections, calls in ((1, 1), (50, 10), (1, 1), (100, 1)):
            requests(url, 10000 if connections > 1 else 300, connections, calls, options)
        score.equal("each client reads what it wrote (%s)" % ("TLS" if secure else "plain"), [writer.end() for writer in writers], [False] * 6)
        score.equal("the member ends when it is told to", member.stop(), -signal.SIGTERM)


score.run([http_proxy, gateway, members])
