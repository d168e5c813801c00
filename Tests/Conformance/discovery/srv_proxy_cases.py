"""Front ends that DNS leads to the members: the parts of srv_records.py about the gateway, the gRPC proxy and the HTTP proxy."""
import re, ssl
from support.zones import *
from support.fronts import *

# What records live, in seconds; a change is seen after that, and a second for the rest.
LIFE = 1
SEEN = LIFE + 1.2
TTL = ["local-ttl=%d" % LIFE]


class Sayer:
    """A server that says its name to who connects, or by TLS to who shakes hands, and ends."""

    def __init__(self, name, address, port=2379, files=None, wants_certificate=None):
        self.name, self.address, self.port, self.count = name, address, port, 0
        self.context = None
        if files:
            self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.context.load_cert_chain(files + "/peer.pem", files + "/peer-key.pem")
        if wants_certificate:
            # As members that were built with Go 1.12: no TLS 1.3, where the client hears of it only afterwards.
            self.context.maximum_version = ssl.TLSVersion.TLSv1_2
            self.context.load_verify_locations(wants_certificate + "/ca.pem")
            self.context.verify_mode = ssl.CERT_REQUIRED
        self.start()

    def start(self):
        self.socket = socket.socket(socket.AF_INET6 if ":" in self.address else socket.AF_INET)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind((self.address, self.port))
        self.socket.listen(256)
        threading.Thread(target=self.run, args=(self.socket,), daemon=True).start()

    def run(self, listener):
        while True:
            try:
                peer, _ = listener.accept()
            except OSError:
                return
            self.count += 1
            threading.Thread(target=self.serve, args=(peer,), daemon=True).start()

    def serve(self, peer):
        try:
            peer.settimeout(30)
            if self.context:
                peer = self.context.wrap_socket(peer, server_side=True)
            peer.sendall(self.name.encode())
        except OSError:
            pass
        peer.close()

    def stop(self):
        self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()


class Front(FrontProcess):
    """A front end on loopback that DNS leads to the members."""

    def __init__(self, kind, domain, *flags, env=None, wait=True):
        port = free_port()
        command = ["proxy", "--tcp", "--refresh-interval=0s", "--logger=zap"] if kind == "tcp" else [kind, "start"]
        super().__init__([OURS, *command, "--listen-addr", "127.0.0.1:%d" % port, "--discovery-srv", domain] + list(flags),
                         port, env=dict(os.environ, **env) if env else None, wait=wait)

    def hears(self, context=None):
        """What a connection through it is told; empty for nothing."""
        try:
            with socket.create_connection(("127.0.0.1", self.port), 5) as s:
                s.settimeout(30)
                if context:
                    s = context.wrap_socket(s)
                return s.recv(100).decode()
        except OSError:
            return ""

    def heard(self, count, context=None):
        """How often each name was heard."""
        names = [self.hears(context) for _ in range(count)]
        return {name: names.count(name) for name in set(names)}


def record(domain, host, service="etcd-client", port=2379, priority=0, weight=0):
    return "srv-host=_%s._tcp.%s,%s.%s,%d,%d,%d" % (service, domain, host, domain, port, priority, weight)


def zone(domain, names, six=False, service="etcd-client", known=("n1", "n2", "n3", "n4"), port=2379):
    """All hosts, and the records of those of `names`."""
    return TTL + hosts(domain, known, six) + [record(domain, name, service, port) for name in names]


def ends(kind, domain, *flags, env=None):
    """(code, standard error) of a start that cannot be."""
    code, _, err = run([OURS, kind, "start", "--listen-addr", "127.0.0.1:%d" % free_port(), "--discovery-srv", domain] + list(flags),
                       env=env)
    return code, err


def soon(score, holds, seconds=SEEN):
    """Whether something comes true. The budget for that is `seconds`."""
    began = time.time()
    result = until(holds, 40)
    score.budget("a change is seen within %.1f s" % seconds, time.time() - began < seconds, time.time() - began)
    return result


def part_gateway(score):
    """Priorities and weights; what is no endpoint."""
    servers = [Sayer(name, HOSTS[name][0]) for name in ("n1", "n2", "n3")]
    names = Names(*TTL, *hosts("g.test"), record("g.test", "n1", priority=10), record("g.test", "n2", priority=20),
                  record("g.test", "n3", priority=20))
    front = Front("gateway", "g.test", "--insecure-discovery", "--retry-delay", "500ms")
    # A server that rejects the probe counts as healthy from its third rejection on. Until all have got there, that outranks priorities.
    assert until(lambda: open(front.log).read().count("cannot tell whether") >= len(servers)), front.tail()
    score.equal("a priority alone, without weights", front.heard(20), {"n1": 20})
    servers[0].stop()
    score.equal("the next class when it is gone", front.heard(20), {"n2": 10, "n3": 10})
    servers[0].start()
    score.check("and back", until(lambda: front.hears() == "n1") and front.heard(10) == {"n1": 10}, front.tail())
    front.kill()
    names.set(*TTL, *hosts("g.test"), record("g.test", "n1", weight=70), record("g.test", "n2", weight=30), record("g.test", "n3"))
    front = Front("gateway", "g.test", "--insecure-discovery")
    heard = front.heard(1000)
    score.check("weights are shares", 640 <= heard.get("n1", 0) <= 750 and 240 <= heard.get("n2", 0) <= 350
                and heard.get("n3", 0) <= 30, heard)
    # Another weight is a change like any other.
    names.set(*TTL, *hosts("g.test"), record("g.test", "n1", weight=1), record("g.test", "n2", weight=65535))
    score.check("other weights are seen", soon(score, lambda: "endpoints changed" in front.text()) and front.heard(50).get("n2", 0) > 45,
                front.tail())
    front.kill()

    # Whom nobody finds: the others serve.
    names.set(*TTL, *hosts("g.test", ["n2"]), record("g.test", "n1", priority=1), record("g.test", "n2", priority=2))
    front = Front("gateway", "g.test", "--insecure-discovery")
    score.equal("a target that does not resolve is passed over", front.heard(5), {"n2": 5})
    front.kill()
    names.set(*TTL, record("g.test", "n1"), record("g.test", "n2"))
    code, err = ends("gateway", "g.test", "--insecure-discovery")
    score.check("no target resolves", code == 1 and "failed to resolve endpoint host: n1.g.test" in err, err)

    # Nothing stands in for what DNS names.
    decoy = Sayer("decoy", "127.0.0.1")
    code, err = ends("gateway", "nothing.test")
    said = run([GO, "gateway", "start", "--discovery-srv", "nothing.test"])
    score.equal("no records: the code", code, said[0])
    score.check("no records: the names", all("lookup _%s._tcp.nothing.test" % each in err for each in ("etcd-client-ssl", "etcd-client")), err)
    names.set(*zone("g.test", ["n1"]))
    code, err = ends("gateway", "g.test")
    score.check("plain http is refused without --insecure-discovery", code == 1 and "http://n1.g.test:2379: it is insecure" in err, err)
    score.equal("the default endpoint was never asked", decoy.count, 0)
    decoy.stop()
    port = free_port()
    names.set(*TTL, "host-record=self.g.test,127.0.0.1", record("g.test", "self", port=port))
    code, _, err = run([OURS, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % port, "--discovery-srv", "g.test",
                        "--insecure-discovery"])
    score.check("a record that leads back", code == 1 and "should not resolve to the gateway listen addr" in err, err)
    names.set(*TTL, *hosts("g.test"), record("g.test", "n1"), record("g.test", "n3", service="etcd-client-blue"))
    front = Front("gateway", "g.test", "--insecure-discovery", "--discovery-srv-name", "blue")
    score.equal("--discovery-srv-name", front.heard(4), {"n3": 4})
    front.kill()
    for server in servers:
        server.stop()
    names.kill()


def part_gateway_moves(score):
    """Records that change while it runs, and a name server that dies; IPv4 and IPv6."""
    for six in (False, True):
        word = "IPv6: " if six else ""
        servers = [Sayer(name, HOSTS[name][1 if six else 0]) for name in ("n1", "n2", "n3")]
        names = Names(*zone("m.test", ["n1"], six))
        front = Front("gateway", "m.test", "--insecure-discovery")
        score.equal(word + "the first records", front.heard(4), {"n1": 4})
        names.set(*zone("m.test", ["n2"], six))
        score.check(word + "others are seen", soon(score, lambda: front.hears() == "n2"), front.tail())
        score.equal(word + "and only they", front.heard(6), {"n2": 6})
        names.set(*zone("m.test", ["n2", "n3"], six))
        score.check(word + "a further one is seen", soon(score, lambda: front.hears() == "n3"), front.tail())

        def complaints():
            return [line for line in front.text().splitlines() if "the endpoints known before stay in use" in line]
        # A look-up may have failed while the name server was restarted above.
        earlier = len(complaints())
        names.kill()
        until(lambda: len(complaints()) > earlier, 40)
        score.equal(word + "without a name server the last ones stay in use", front.heard(4), {"n2": 2, "n3": 2})
        names.set(*TTL, *hosts("m.test", six=six))
        until(lambda: names.asked("_etcd-client._tcp.m.test") >= 2, 60)
        score.equal(word + "and so they do where there are no records any more", front.heard(4), {"n2": 2, "n3": 2})
        said = complaints()[earlier:]
        score.check(word + "the log says why, once each", 1 <= len(said) <= 4 and "srv-server" in said[0], said)
        names.set(*zone("m.test", ["n1"], six))
        score.check(word + "records that are back are seen", until(lambda: front.hears() == "n1", 60), front.tail())
        front.kill()
        for server in servers:
            server.stop()
        names.kill()
    # The name server is asked as often as the records say, and no more.
    servers = [Sayer("n1", HOSTS["n1"][0])]
    names = Names("local-ttl=3", *hosts("m.test"), record("m.test", "n1"))
    began = time.time()
    front = Front("gateway", "m.test", "--insecure-discovery")
    until(lambda: names.asked("_etcd-client._tcp.m.test") >= 3, 60)
    asked, took = names.asked("_etcd-client._tcp.m.test"), time.time() - began
    score.check("records that live 3 s are asked for at most every 3 s", 3 <= asked <= took / 3 + 1.1, (asked, took))
    score.budget("and not less often", took < 7.5, took)
    began, before = time.time(), names.questions()
    front.heard(50)
    # Addresses are cached for a second.
    score.check("fifty connections at once do not ask fifty times", names.questions() - before <= 8 + 3 * int(time.time() - began),
                names.questions() - before)
    # One that keeps silent holds nobody up for longer than a second, and then for none.
    names.process.send_signal(signal.SIGSTOP)
    time.sleep(1.5)
    began = time.time()
    first, took = front.hears(), time.time() - began
    rest = front.heard(20)
    score.equal("a silent name server costs no connection", (first, rest), ("n1", {"n1": 20}))
    score.budget("and is not waited for", took < 1.5 and time.time() - began < took + 1, (took, time.time() - began))
    names.process.send_signal(signal.SIGCONT)
    front.kill()
    servers[0].stop()
    names.kill()


def part_gateway_tls(score):
    """Targets that must show a good certificate."""
    domain = "t.test"
    host = certificates(["n1.t.test"])
    both = sibling(host, ["n2.t.test"])
    foreign = sibling(host, ["n3.other.test"])
    root = sibling(host, ["t.test"])
    other = certificates(["n4.t.test"])
    servers = {"n1": Sayer("n1", HOSTS["n1"][0], files=host), "n2": Sayer("n2", HOSTS["n2"][0], files=both, wants_certificate=host),
               "n3": Sayer("n3", HOSTS["n3"][0], files=foreign), "n4": Sayer("n4", HOSTS["n4"][0], files=other)}
    names = Names(*TTL, *hosts(domain, HOSTS), *[record(domain, each, "etcd-client-ssl") for each in HOSTS])
    pages = free_port()
    front = Front("tcp", domain, "--cacert", host + "/ca.pem", "--metrics-addr", "127.0.0.1:%d" % pages)

    def used():
        text = fetch("http://127.0.0.1:%d/metrics" % pages)[1]
        return sorted(re.findall(r'etcd_gateway_endpoint_active\{endpoint="(n\d)', text))
    score.equal("those with good certificates are used, also one that wants ours over TLS 1.2", used(), ["n1", "n2"])
    lines = [json.loads(line) for line in front.text().splitlines() if "failed to validate discovered endpoints" in line]
    said = {line["endpoints"][0]: line["error"] for line in lines}
    score.check("the log names the others and why", set(said) == {"https://n3.t.test:2379", "https://n4.t.test:2379"}
                and "unknown authority" in said["https://n4.t.test:2379"] and "not n3.t.test" in said["https://n3.t.test:2379"], said)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    score.check("TLS passes through", until(lambda: front.hears(context) == "n1"), front.tail())
    # What becomes good is taken, within the time between two looks at it.
    servers["n3"].stop()
    servers["n3"] = Sayer("n3", HOSTS["n3"][0], files=root)
    score.check("a certificate that was put right is noticed", until(lambda: "n3" in used(), 60), front.tail())
    # A domain whose certificates are all wrong takes nobody's place.
    names.set(*TTL, *hosts(domain, HOSTS), record(domain, "n4", "etcd-client-ssl"))
    until(lambda: "none of the discovered endpoints can be used" in front.text(), 60)
    score.check("wrong certificates alone change nothing", used() == ["n1", "n2", "n3"]
                and "none of the discovered endpoints can be used" in front.text(), (used(), front.tail()))
    front.kill()
    code, err = ends("gateway", domain, "--trusted-ca-file", host + "/ca.pem")
    score.check("a start with a wrong CA", code == 1 and "https://n4.t.test:2379: x509: certificate signed by unknown authority" in err, err)
    front = Front("gateway", domain, "--insecure-discovery")
    score.check("--insecure-discovery asks for no certificate", front.hears(context) == "n4", front.tail())
    front.kill()
    # Without an authority of its own the domain itself must stand in the certificate.
    names.set(*TTL, *hosts(domain, HOSTS), *[record(domain, each, "etcd-client-ssl") for each in ("n1", "n3")])
    front = Front("tcp", domain, "--require-tls", "--metrics-addr", "127.0.0.1:%d" % pages, env={"SSL_CERT_FILE": host + "/ca.pem"})
    score.equal("the system's authorities: the domain's name", used(), ["n3"])
    front.kill()
    code, err = ends("gateway", domain, "--trusted-ca-file", "/nothing")
    score.check("a CA that is not there", code == 1 and "/nothing" in err, err)
    for server in servers.values():
        server.stop()
    names.kill()


def part_grpcproxy(score):
    """The gRPC proxy follows the records: calls, watches, streams."""
    for six in (False, True):
        word = "IPv6: " if six else ""
        members = [Member(OURS, host, "p.test", six=six, flags=[*STEADY, "--initial-cluster", ",".join(
            "s-%s=http://%s.p.test:2380" % (each, each) for each in ("n1", "n2", "n3"))]) for host in ("n1", "n2", "n3")]
        names = Names(*zone("p.test", ["n1"], six))
        for member in members:
            member.wait_ready(60)
        pages = free_port()
        front = Front("grpc-proxy", "p.test", "--insecure-discovery", "--metrics-addr", "http://127.0.0.1:%d" % pages,
                      "--resolver-prefix", "/proxies", "--resolver-ttl", "15")

        def connected():
            text = fetch("http://127.0.0.1:%d/metrics" % pages)[1]
            return sorted(re.findall(r'etcd_grpc_proxy_member_connected\{endpoint="http://(n\d)[^}]*\} 1', text))
        client, direct = Client(front.endpoint), Client(members[1].endpoint)
        score.check(word + "a call", client.attempt("KV/Put", key=b"a", value=b"0", wait=True)[0] == "ok", front.tail())
        score.equal(word + "the member that DNS names", connected(), ["n1"])
        watch = Watch(front.endpoint)
        watch.create(b"a")
        score.check(word + "a watch", getattr(watch.next(), "created", False), front.tail())
        # Keep-alives are the proxy's to send, and so to move; a stream with a token is the client's own and only passed on.
        lease = client.call("Lease/LeaseGrant", TTL=60).ID
        shared, beats = queue.Queue(), queue.Queue()
        alive = client.stream("Lease/LeaseKeepAlive", iter(shared.get, None), timeout=120)
        shared.put(message("LeaseKeepAliveRequest")(ID=lease))
        score.check(word + "a lease is kept alive", next(alive).TTL == 60)
        keeper = client.stream("Lease/LeaseKeepAlive", iter(beats.get, None), metadata=[("token", "its own")])
        beats.put(message("LeaseKeepAliveRequest")(ID=lease))
        next(keeper)
        creation = message("WatchRequest")(create_request={"key": b"never"})
        unshared = client.stream("Watch/Watch", iter([creation]), metadata=[("token", "its own")])
        next(unshared)
        ended = []
        threading.Thread(target=lambda: ended.append((stream_end(unshared), time.time())), daemon=True).start()
        moved = time.time()
        names.set(*zone("p.test", ["n2", "n3"], six))
        score.check(word + "others are seen", soon(score, lambda: connected() == ["n2", "n3"]), front.tail())
        for number in range(1, 20):
            client.call("KV/Put", key=b"a", value=b"%d" % number)
        score.check(word + "the watch loses nothing and repeats nothing",
                    [event[3] for event in watch.events(19)] == [b"%d" % number for number in range(1, 20)], front.tail())
        # The member that left is frozen, and does not lead: nothing can hang on it but what the proxy left there.
        first = Client(members[0].endpoint)
        status = first.call("Maintenance/Status")
        if status.leader == status.header.member_id:
            first.call("Maintenance/MoveLeader", targetID=direct.call("Maintenance/Status").header.member_id)
        first.close()
        for member in members[1:]:
            other = Client(member.endpoint)
            assert until(lambda: other.call("Maintenance/Status").leader not in (0, status.header.member_id))
            other.close()
        members[0].process.send_signal(signal.SIGSTOP)
        score.check(word + "calls go elsewhere", all(client.attempt("KV/Put", key=b"b", value=b"x", timeout=20)[0] == "ok" for _ in range(6)))
        direct.call("KV/Put", key=b"a", value=b"past")
        score.equal(word + "and so does the watch", [event[3] for event in watch.events(1)], [b"past"])
        shared.put(message("LeaseKeepAliveRequest")(ID=lease))
        score.check(word + "and keep-alives, on the same stream of the client's", next(alive).TTL > 50)
        members[0].process.send_signal(signal.SIGCONT)
        earlier = front.text().count("stay in use")
        names.kill()
        until(lambda: front.text().count("stay in use") > earlier, 40)
        score.check(word + "without a name server the last ones stay in use", connected() == ["n2", "n3"]
                    and client.attempt("KV/Put", key=b"b", value=b"y")[0] == "ok", front.tail())
        score.check(word + "the log says so", "the endpoints known before stay in use" in front.text(), front.tail())
        names.set(*zone("p.test", ["n3"], six))
        score.check(word + "records that are back are seen", until(lambda: connected() == ["n3"], 60), front.tail())
        # Its own entry has moved with the rest.
        proxies = lambda: client.call("KV/Range", key=b"/proxies", range_end=b"/proxiet").kvs
        score.check(word + "it stays registered", len(proxies()) == 1, proxies())
        if not six:
            until(lambda: ended, 90)
            took = ended[0][1] - moved if ended else 0
            score.check("a stream at a member that left may go on for half a minute", ended and ended[0][0] == 14 and 28 < took,
                        (ended, took, front.tail()))
            score.budget("and not much longer", took < 36, took)
            beats.put(message("LeaseKeepAliveRequest")(ID=lease))
            score.equal("a client's own keep-alive stream continues at another member", next(keeper).ID, lease)
            score.check("and is still registered after that", len(proxies()) == 1, proxies())
        beats.put(None)
        shared.put(None)
        watch.close()
        client.close()
        direct.close()
        front.kill()
        for member in members:
            member.kill()
        names.kill()


def stream_end(call):
    """The code with which a stream ends, after whatever it says."""
    try:
        for _ in call:
            pass
        return 0
    except Exception as error:
        return error.code().value[0]


def part_grpcproxy_tls(score):
    """The gRPC proxy with a domain of TLS."""
    domain = "q.test"
    place = certificates(["n1.q.test", HOSTS["n1"][0]])
    wrong = certificates(["n1.q.test"])

    class Secure(Member):
        @property
        def url(self):
            return "https://%s:2379" % self.address
    names = Names(*TTL, *hosts(domain), record(domain, "n1", "etcd-client-ssl"), record(domain, "n2"))
    member = Secure(OURS, "n1", domain, flags=["--cert-file", place + "/peer.pem", "--key-file", place + "/peer-key.pem",
                                               "--initial-cluster", "s-n1=http://n1.q.test:2380"])
    score.check("a member", until(lambda: "ready to serve client requests" in member.text(), 30), member.tail())
    front = Front("grpc-proxy", domain, "--cacert", place + "/ca.pem")
    client = Client(front.endpoint)
    score.check("TLS alone is used", all(client.attempt("KV/Put", key=b"a", value=b"1", timeout=20)[0] == "ok" for _ in range(4))
                and "ignoring discovered insecure endpoint" in front.text(), front.tail())
    client.close()
    front.kill()
    code, err = ends("grpc-proxy", domain, "--cacert", wrong + "/ca.pem")
    score.check("a start with a wrong CA", code == 1 and "https://n1.q.test:2379: x509: certificate signed by unknown authority" in err, err)
    plain = Member(OURS, "n2", domain, flags=["--initial-cluster", "s-n2=http://n2.q.test:2380"])
    plain.wait_ready(30)
    front = Front("grpc-proxy", domain, "--insecure-discovery", "--cacert", place + "/ca.pem")
    score.check("a CA rules out the plain record even with --insecure-discovery",
                until(lambda: "at https://n1.q.test:2379;" in front.tail(), 30), front.tail())
    front.kill()
    code, err = ends("grpc-proxy", "nothing.test")
    score.check("no records", code == 1 and "lookup _etcd-client._tcp.nothing.test" in err, err)
    for each in (member, plain):
        each.kill()
    names.kill()


class HTTPFront(Member):
    """The HTTP proxy, led by DNS."""

    def __init__(self, domain, *flags):
        super().__init__(OURS, "n4", domain, flags=["--proxy", "on"] + list(flags), advertise="http://10.77.0.4:2380")

    def reads(self):
        """The value of x as v2 clients read it; None where there is no answer."""
        try:
            return json.loads(self.get("/v2/keys/x", 10))["node"]["value"]
        except OSError:
            return None


def part_httpproxy(score):
    """Members that were all replaced are found again by DNS."""
    domain = "h.test"
    for six in (False, True):
        word = "IPv6: " if six else ""
        names = Names(*zone(domain, ["n1"], six, "etcd-server", port=2380))

        def alone(host):
            member = Member(OURS, host, domain, six=six, flags=["--initial-cluster", "s-%s=http://%s.%s:2380" % (host, host, domain),
                                                               "--initial-cluster-token", host])
            member.wait_ready(30)
            urllib.request.urlopen(urllib.request.Request(member.url + "/v2/keys/x", b"value=" + host.encode(), method="PUT"), timeout=20)
            return member
        one, two = alone("n1"), alone("n2")
        front = HTTPFront(domain)
        front.wait_ready(30)
        score.equal(word + "the first members", front.reads(), "n1")
        # As long as they answer they are believed.
        names.set(*zone(domain, ["n2"], six, "etcd-server", port=2380))
        score.check(word + "other records are seen", soon(score, lambda: "DNS names the peers [http://n2.h.test:2380]" in front.text()), front.tail())
        time.sleep(1)
        score.equal(word + "members that answer are believed, not DNS", front.reads(), "n1")
        one.kill()
        score.check(word + "when none of them answers DNS is", soon(score, lambda: front.reads() == "n2", 4), front.tail())
        # The other way round: first they are gone, then DNS learns of it.
        two.kill()
        time.sleep(1.5)
        score.equal(word + "nobody is there", front.reads(), None)
        three = alone("n3")
        names.set(*zone(domain, ["n3"], six, "etcd-server", port=2380))
        score.check(word + "new records are seen while nobody answers", soon(score, lambda: front.reads() == "n3"), front.tail())
        earlier = front.text().count("those known before stay in use")
        names.kill()
        until(lambda: front.text().count("those known before stay in use") > earlier, 40)
        score.equal(word + "without a name server nothing changes", front.reads(), "n3")
        score.check(word + "the log says so", "those known before stay in use" in front.text(), front.tail())
        # A proxy that starts again believes its file, and DNS where that leads nowhere.
        names.set(*zone(domain, ["n1"], six, "etcd-server", port=2380))
        front.stop()
        three.kill()
        one = alone("n1")
        front.start(wait=False)
        score.check(word + "a file that leads nowhere", until(lambda: front.reads() == "n1", 60), front.tail())
        front.kill()
        one.kill()
        names.kill()


def proxy_words(domain, port, *flags):
    return [OURS, "proxy", "--discovery-srv", domain, "--listen-addr", "127.0.0.1:%d" % port, "--data-dir", scratch("proxy"), *flags]


def part_proxy_start(score):
    """`etcd proxy` while one query or all of them fail."""
    domain, port = "p.test", free_port()
    # dnsmasq forwards this query to a port that never replies.
    names = Names(*zone(domain, ["n1"], service="etcd-server", port=2380), "server=/_etcd-server-ssl._tcp.p.test/127.0.0.1#9")
    member = Member(OURS, "n1", domain, flags=["--initial-cluster", "s-n1=http://n1.p.test:2380"])
    member.wait_ready(30)
    front = FrontProcess(proxy_words(domain, port), port, env=dict(os.environ, RES_OPTIONS="timeout:1 attempts:1"))
    score.check("one of the two peer records is enough", until(lambda: run([OURCTL, "--endpoints", front.endpoint, "get", "k"])[0] == 0), front.tail())
    member.kill()
    names.kill()
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind(("127.0.0.1", 53))
        words = proxy_words(domain, free_port(), "--discovery-timeout", "1s")
        # Each query alone outlasts the limit of `run`.
        code, _, err = run(words, env=dict(os.environ, RES_OPTIONS="timeout:30 attempts:5"))
    score.check("a silent name server does not extend --discovery-timeout", code == 1 and "does not answer" in err, err)


def part_proxy_keeps_tls(score):
    """A change in DNS does not lead a proxy from ports with TLS to ports without."""
    domain, port = "t.test", free_port()
    names = Names(*zone(domain, ["n2"], service="etcd-client-ssl"))
    member = Member(OURS, "n1", domain, flags=["--initial-cluster", "s-n1=http://n1.t.test:2380"])
    member.wait_ready(30)
    front = FrontProcess(proxy_words(domain, port, "--require-tls"), port)
    names.set(*zone(domain, ["n1"], service="etcd-server", port=2380))
    score.check("the loss of the records is logged", until(lambda: "known before stay in use" in front.tail(100)), front.tail())
    score.check("the plain member is not used", run([OURCTL, "--endpoints", front.endpoint, "--command-timeout", "2s", "get", "k"])[0] != 0, front.tail())
    member.kill()
    names.kill()


def part_proxy_drops_target(score):
    """Calls to a target end when its record is removed, unless the proxy follows the member list, which still has it."""
    domain = "d.test"
    names = Names(*zone(domain, ["n1"]))
    cluster = ",".join("s-%s=http://%s.%s:2380" % (host, host, domain) for host in ("n1", "n2"))
    members = [Member(OURS, host, domain, flags=[*STEADY, "--initial-cluster", cluster, "--advertise-client-urls", "http://%s.%s:2379" % (host, domain)])
               for host in ("n1", "n2")]
    for member in members:
        member.wait_ready(60)
    ended = {}

    def watch(mode, *flags):
        port = free_port()
        front = FrontProcess(proxy_words(domain, port, *flags), port)
        creation = message("WatchRequest")(create_request={"key": b"never"})
        call = Client(front.endpoint).stream("Watch/Watch", iter([creation]), metadata=[("token", "its own")], timeout=300)
        first = next(call).header.member_id
        threading.Thread(target=lambda: ended.update({mode: (stream_end(call), time.time())}), daemon=True).start()
        return first
    modes = {"plain": [], "two threads": ["--threads=2"], "sharing": ["--share"], "TCP": ["--tcp"]}
    target = {watch(mode, "--refresh-interval=0s", *flags) for mode, flags in modes.items()}
    assert until(lambda: watch("following") in target)
    moved = time.time()
    names.set(*zone(domain, ["n2"]))
    until(lambda: set(modes) <= set(ended), 60)
    for mode in modes:
        code, when = ended.get(mode, (None, moved))
        score.check(mode + ": the call ends after half a minute", code == 14 and when - moved > 28, (code, when - moved))
    score.check("a call to a listed member continues", not until(lambda: "following" in ended, 5), ended)
    for each in (*members, names):
        each.kill()


FRONT_PARTS = {"proxy_start": part_proxy_start, "proxy_drops_target": part_proxy_drops_target, "proxy_keeps_tls": part_proxy_keeps_tls,
               "gateway": part_gateway, "gateway_moves": part_gateway_moves, "gateway_tls": part_gateway_tls,
               "grpcproxy": part_grpcproxy, "grpcproxy_tls": part_grpcproxy_tls, "httpproxy": part_httpproxy}
