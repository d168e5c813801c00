"""What members and proxies do alike for all clients: the access log, the PROXY protocol, limits, and upgrades without a refused connection.

usage: client_ports.py [case ...]
"""
import http.client, re, select, ssl
from support import pki
from support.clusters import STEADY
from support.fronts import *
from support.proxies import Proxy, ask

need(OURS, "our etcd")


def entries(path):
    with open(path) as f:
        return [json.loads(line) for line in f if line.endswith("\n")]


def entry(path, **wanted):
    """The first entry with these values, as soon as it is there."""
    found = []

    def is_there():
        found[:] = [e for e in entries(path) if all(e.get(name) == value for name, value in wanted.items())]
        return found
    until(is_there)
    return found[0] if found else {}


def with_log():
    path = scratch("access")
    return path, ["--access-log", path, "--access-log-format", "json"]


def put_and_look(score, name, endpoint, path, upstream=None):
    client = Client(endpoint)
    client.call("KV/Put", key=b"/registry/pods/a", value=b"secret")
    client.close()
    line = entry(path, uri="/etcdserverpb.KV/Put")
    seen = [line.get(field) for field in ("remote_addr", "request_method", "status", "grpc_status", "key_prefix", "upstream_addr")]
    score.equal("%s logs a put" % name, seen, ["127.0.0.1", "POST", 200, 0, "/registry/pods/", upstream])
    score.check("%s logs sizes and the time" % name, line.get("body_bytes_received", 0) > 20 and line["body_bytes_sent"] > 5 and line["request_time"] > 0, line)
    with open(path) as f:
        score.check("%s logs no value" % name, "secret" not in f.read())


def access_log(score):
    """A put through a member and both proxies leaves a line at each."""
    member_log, flags = with_log()
    member = Server(OURS, flags=flags + STEADY)
    put_and_look(score, "a member", member.endpoint, member_log)
    ask(member.client, "PUT", "/v2/keys/a?value=secret")
    score.equal("the query is left out", entry(member_log, request_method="PUT").get("uri"), "/v2/keys/a")
    path, flags = with_log()
    front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer], flags)
    front.wait_endpoints()
    put_and_look(score, "the HTTP proxy", front.endpoint, path, member.endpoint)
    path, flags = with_log()
    front = etcd_proxy(member.endpoint, "--share", *flags)
    put_and_look(score, "a sharing proxy", front.endpoint, path, member.endpoint)


def users(score):
    """The user of a sign-in and of a token."""
    path, flags = with_log()
    member = Server(OURS, flags=flags + STEADY)
    for words in (["user", "add", "root:pass"], ["user", "grant-role", "root", "root"], ["auth", "enable"], ["--user", "root:pass", "put", "a", "1"]):
        code, out, err = ctl(member.endpoint, "--dial-timeout=20s", "--command-timeout=20s", *words)
        score.equal(" ".join(words), code, 0)
    score.equal("a sign-in", entry(path, uri="/etcdserverpb.Auth/Authenticate").get("remote_user"), "root")
    score.equal("a token", entry(path, uri="/etcdserverpb.KV/Put").get("remote_user"), "root")
    with open(path) as f:
        score.check("no password is logged", "pass" not in f.read())


def rotation(score):
    """After SIGHUP the lines go to a new file, and the member serves on."""
    path, flags = with_log()
    member = Server(OURS, flags=flags + STEADY)
    member.get("/version")
    entry(path, uri="/version")
    os.rename(path, path + ".1")
    member.process.send_signal(signal.SIGHUP)
    score.check("the file is made anew", until(lambda: os.path.exists(path)))
    member.get("/v2/members")
    score.equal("the next request is in the new file", entry(path, uri="/v2/members").get("status"), 200)


HEADER = b"PROXY TCP4 192.0.2.1 192.0.2.2 40022 2379\r\n"


def status(port, header=b"", tls=False, source="127.0.0.1", path="/version"):
    """The status of a GET after these bytes; 0 if the connection ends without one."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.sock = socket.create_connection(("127.0.0.1", port), 30, (source, 0))
        connection.sock.sendall(header)
        if tls:
            context = ssl.create_default_context()
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connection.sock = context.wrap_socket(connection.sock)
        connection.request("GET", path)
        return connection.getresponse().status
    except (OSError, http.client.HTTPException):
        return 0
    finally:
        connection.close()


def proxy_protocol(score):
    """The address in the header counts, with and without TLS, and through the gateway."""
    path, flags = with_log()
    member = WithTLS(OURS, flags=flags + ["--proxy-protocol", "optional"])
    score.equal("a header before HTTP", status(member.client, HEADER), 200)
    score.equal("names the client", entry(path, uri="/version").get("remote_addr"), "192.0.2.1")
    score.equal("a header before TLS", status(member.client, HEADER, tls=True, path="/v2/members"), 200)
    score.equal("names the client too", entry(path, uri="/v2/members").get("remote_addr"), "192.0.2.1")
    score.equal("a malformed header", status(member.client, b"PROXY TCP4 nonsense\r\n"), 0)
    score.check("is logged with its text", until(lambda: "proxy protocol: malformed header" in member.tail()), member.tail())
    member.flags[-1] = "on"
    member.stop()
    member.start(wait=False)
    assert until(lambda: status(member.client, HEADER) == 200, 60), member.tail()
    port = etcd_proxy(member.endpoint, "--tcp", "--send-proxy-protocol").port
    score.check("a client of the gateway is served", until(lambda: status(port, source="127.0.0.9", path="/v2/machines") == 200))
    score.equal("under its own address", entry(path, uri="/v2/machines").get("remote_addr"), "127.0.0.9")
    score.equal("a client without a header is refused", status(member.client), 0)


def limits(score):
    """A client beyond its limits gets UNAVAILABLE, another one is served."""
    path, flags = with_log()
    member = Server(OURS, flags=flags + ["--max-open-requests-per-client", "3", "--proxy-protocol", "optional"])
    client = Client(member.endpoint)
    watches = [Watch(member.endpoint) for _ in range(3)]
    for watch in watches:
        watch.create(b"a")
        score.check("a watch is open", watch.next(30) is not None)
    try:
        client.call("KV/Range", key=b"a")
        score.check("the fourth request is refused", False)
    except client.grpc.RpcError as error:
        score.equal("the fourth request is refused", error.code(), client.grpc.StatusCode.UNAVAILABLE)
        score.check("with the flag's name", "--max-open-requests-per-client" in error.details(), error.details())
    score.equal("another client is served", status(member.client, HEADER), 200)
    watches[0].call.cancel()
    score.check("a watch that ends makes space", until(lambda: status(member.client) == 200))
    score.check("the log counts refusals", until(lambda: "above the limits of their clients" in member.tail()), member.tail())


def named_clients(score):
    """Proxies name the clients of gRPC calls; a member believes those that it is told to trust."""
    for flags, expected in (([], "127.0.0.1"), (["--trusted-proxies", "127.0.0.0/8"], "192.0.2.7")):
        path, log = with_log()
        member = Server(OURS, flags=log + flags + STEADY)
        front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer])
        front.wait_endpoints()
        for name, endpoint in (("HTTP", front.endpoint), ("gRPC", proxy(OURS, member.endpoint).endpoint)):
            client = Client(endpoint)
            client.call("KV/Put", key=name.encode(), metadata=[("x-forwarded-for", "192.0.2.7")])
            client.close()
            line = entry(path, uri="/etcdserverpb.KV/Put", key_prefix=name)
            score.equal("the %s proxy names the client, %s" % (name, flags), (line.get("http_x_forwarded_for"), line.get("remote_addr")),
                        ("192.0.2.7, 127.0.0.1", expected))


class Caller:
    """Connects and asks all the time, and keeps what went wrong."""

    def __init__(self, port, path="/version"):
        self.port, self.path, self.failures, self.count, self.ends = port, path, [], 0, False
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.ends:
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
            began, sent = time.monotonic(), None
            try:
                connection.connect()
                connection.request("GET", self.path, headers={"Connection": "close"})
                sent = time.monotonic()
                connection.getresponse().read()
                self.count += 1
            except (OSError, http.client.HTTPException) as error:
                # A process that shuts down waits one second (`silentTime`) for the first request of a connection.
                if (sent or time.monotonic()) - began >= 1 and not isinstance(error, (ConnectionRefusedError, TimeoutError)):
                    print("REPEATED: a request, because the script stalled between connecting and sending", flush=True)
                else:
                    self.failures.append(repr(error))
            finally:
                connection.close()

    def stop(self):
        self.ends = True
        self.thread.join()


def upgraded(score, name, server, port, path="/version"):
    """The process starts anew under its number, and no connection is refused."""
    caller = Caller(port, path)
    assert until(lambda: caller.count and re.search(READY, open(server.log).read()), 30), caller.failures[:3]
    for _ in range(2):
        began = os.path.getsize(server.log)
        server.process.send_signal(signal.SIGUSR2)

        def serves_again():
            with open(server.log) as f:
                f.seek(began)
                return bool(re.search(READY, f.read()))
        score.check("%s starts anew" % name, until(serves_again, 30), server.tail())
        seen = caller.count
        score.check("%s serves on" % name, until(lambda: caller.count > seen + 5, 30))
    caller.stop()
    score.check("%s refuses no connection" % name, not caller.failures, "%d of %d: %s" % (len(caller.failures), caller.count, caller.failures[:3]))
    score.equal("%s is the same process" % name, server.process.poll(), None)


READY = r"ready to serve client requests|started listening on client requests|started gRPC proxy|ready to proxy client requests"


def upgrade(score):
    """SIGUSR2 under clients that connect all the time."""
    member = Server(OURS, flags=STEADY)
    upgraded(score, "a member", member, member.client)
    front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer])
    upgraded(score, "the HTTP proxy", front, front.port)
    front = proxy(OURS, member.endpoint)
    upgraded(score, "the gRPC proxy", front, front.port, "/health")
    port = free_port()
    front = FrontProcess([OURS, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", member.endpoint], port)
    upgraded(score, "the gateway", front, port)


def late_request(score):
    """A member that restarts waits a second for the first request of a connection that it has accepted."""
    for _ in range(10):
        member = Server(OURS, flags=STEADY)
        began = time.monotonic()
        with socket.create_connection(("127.0.0.1", member.client), 30) as early:
            member.get("/version")  # connections are accepted in order
            member.process.send_signal(signal.SIGUSR2)
            time.sleep(0.3)
            early.sendall(b"GET /version HTTP/1.1\r\nHost: x\r\n\r\n")
            if time.monotonic() - began < 0.9:
                return score.equal("the request is answered", early.recv(12), b"HTTP/1.1 200")
        print("REPEATED: the restart, because the script stalled between connecting and sending", flush=True)
        member.kill()
    raise AssertionError("the request was never sent in time")


def socket_activation(score):
    """A port that somebody else opened, as systemd does."""
    port = free_port()
    listener = socket.create_server(("127.0.0.1", port))
    waiting = socket.create_connection(("127.0.0.1", port))
    waiting.sendall(b"GET /version HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")
    member = Server(OURS, flags=STEADY)
    shell = 'exec env LISTEN_FDS=1 LISTEN_PID=$$ "$0" "$@" 3<&%d' % listener.fileno()
    log = scratch("log")
    with open(log, "ab") as out:
        process = subprocess.Popen(["/bin/bash", "-c", shell, OURS, "grpc-proxy", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", member.endpoint],
                                   pass_fds=[listener.fileno()], stdout=out, stderr=out)
    try:
        waiting.settimeout(20)
        score.check("a client from before the start gets its reply", waiting.recv(100).startswith(b"HTTP/1.1 "), open(log).read()[-1000:])
    finally:
        process.kill()
        process.wait()


def browsers(score):
    """DNS rebinding. The fields are those that Chromium and Firefox send over plain HTTP when a page overrides all that it can."""
    pages = [[("User-Agent", "curl/8"), ("Accept-Language", "")], [("User-Agent", "node"), ("Accept-Language", "*")],
             [("Content-Type", "application/grpc"), ("Accept-Language", "en")], [("Origin", "null")], [("User-Agent", "Mozilla/5.0 (X11)")],
             [("Accept-Language", "en"), ("Via", "1.1 etcd-cache (squid)"), ("X-Forwarded-For", "127.0.0.1")],
             [("Accept-Language", "en"), ("Upgrade", "websocket"), ("Connection", "Upgrade")]]
    programs = [[], [("User-Agent", "kube-probe/1.33")], [("User-Agent", "Mozilla/5.0 (Linux; en-US) PowerShell/7.4.0")],
                [("User-Agent", "node"), ("Accept-Language", "*"), ("Sec-Fetch-Mode", "cors")], [("Origin", "http://a.test"), ("Upgrade", "websocket")]]

    def refused(port, host, fields=pages[0]):
        return b"DNS rebinding" in ask(port, "GET", "/version", fields=fields, host=host).body
    extra = {name: free_port() for name in ("http", "metrics", "proxy metrics", "waiting metrics")}
    urls = {name: "http://127.0.0.1:%d" % port for name, port in extra.items()}
    member = Server(OURS, flags=["--advertise-client-urls=http://etcd.test:1", "--listen-metrics-urls", urls["metrics"]])
    split = Server(OURS, flags=["--listen-client-http-urls", urls["http"]], wait=False)
    waiting = Server(OURS, wait=False, flags=["--listen-metrics-urls", urls["waiting metrics"], "--initial-cluster-token=t", "--initial-cluster=",
                                              "--discovery=http://127.0.0.1:%d/token" % free_port()])
    front = etcd_proxy(member.endpoint, "--share", "--host-whitelist=*,proxy.test", "--metrics-addr", urls["proxy metrics"])
    for port in (extra["http"], split.peer, waiting.client):
        front.wait_port(port, 60)
    for name, port in {"client": member.client, "peer": member.peer, "proxy": front.port, **extra}.items():
        path = "/livez" if name == "waiting metrics" else "/version"
        score.equal("%s port: pages are refused" % name, {ask(port, "GET", path, fields=fields, host="page.test:1").status for fields in pages}, {421})
    score.equal("programs use any name", [refused(member.client, "any.test", fields) for fields in programs], [False] * len(programs))
    own = ["localhost:1", "127.0.0.1", "[::1]:1", "ETCD.test.:1", socket.gethostname()]
    score.equal("browsers use the member's own", [refused(port, host) for port in (member.client, member.peer) for host in own], [False] * 10)
    score.check("but none that only resembles them", all(refused(member.client, host) for host in ("localhost.a.test", "127.0.0.1.a.test", "a.etcd.test")))
    score.equal("a member serves a browser that a proxy has accepted", ask(front.port, "GET", "/v2/members", fields=pages[0], host="proxy.test").status, 200)
    score.equal("and only through that proxy", [refused(port, "proxy.test") for port in (front.port, member.client)], [False, True])
    score.check("'*' allows every name", not refused(etcd_proxy(member.endpoint, "--host-whitelist=*").port, "page.test"))


def plain_urls_in_the_member_list(score):
    """A member advertises a plain URL beside its TLS one. Tools and proxies with TLS settings never connect to it."""
    ca = pki.root()
    made, files = pki.make("/O=test", ca), [scratch(name) for name in ("ca", "cert", "key")]
    for path, content in zip(files, (ca.pem, made.pem, made.key_pem())):
        with open(path, "wb") as f:
            f.write(content)
    trap = socket.create_server(("127.0.0.1", 0))
    secure, plain_url = "https://127.0.0.1:%d" % free_port(), "http://127.0.0.1:%d" % trap.getsockname()[1]
    member = Server(OURS, wait=False, flags=["--cert-file", files[1], "--key-file", files[2], "--listen-client-urls", secure,
                                             "--advertise-client-urls", plain_url + "," + secure])

    def tool(*words, api="3", env=None):
        return run([OURCTL, *words], env={"ETCDCTL_API": api, **(env or {})})
    v3 = ["--endpoints", secure, "--cacert", files[0]]
    assert until(lambda: tool(*v3, "put", "k", "v")[0] == 0), member.tail()
    for words in (["endpoint", "health", "--cluster"], ["endpoint", "status", "--cluster"], ["defrag", "--cluster"]):
        score.equal(" ".join(words), tool(*v3, *words)[0], 0)
    tool(*v3, "doctor")
    score.equal("v2, without a scheme", {tool("--endpoints", secure[8:], "--ca-file", files[0], "ls", api="2")[0] for _ in range(8)}, {0})
    front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer], ["--trusted-ca-file", files[0]])
    front.wait_endpoints()
    score.equal("the proxy's endpoints", json.loads(ask(front.port, "GET", "/v2/config/local/proxy").body)["endpoints"], [secure])
    for api, words, env in (("3", ["--cacert", files[0]], {}), ("3", [], {"ETCDCTL_CACERT": files[0]}), ("3", [], {"ETCDCTL_CA_FILE": files[0]}),
                            ("3", ["--password=secret"], {}), ("2", ["--ca-file", files[0]], {}), ("2", [], {"ETCDCTL_CACERT": files[0]})):
        code, _, err = tool("--endpoints", plain_url, *words, "get", "k", api=api, env=env)
        score.check("v%s refuses %s" % (api, words or env), code != 0 and re.search("cannot apply|would be ignored|needs --user", err), err)
    score.check("nothing has connected to the plain URL", not select.select([trap], [], [], 0)[0])


Score("client_ports").run([browsers, plain_urls_in_the_member_list, access_log, users, rotation, proxy_protocol, limits, named_clients, upgrade, late_request, socket_activation])
