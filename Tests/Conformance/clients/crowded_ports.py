"""Who comes new to a port finds room, whatever others leave lying there; and a crowd that connects over TLS does not hold the loop.

usage: crowded_ports.py [long] [part ...]
The short form has crowds of 200 connections, the long one of 1,000.
"""
import concurrent.futures, resource, socket, ssl, struct, sys, threading, time

from support.lib import *
from support.clusters import STEADY, Cluster, certificates
from support.fronts import FrontProcess, proxy, until
from support.honest import Honest, fork
from support.proxies import Proxy
from support.wire import *

CROWD = 1000 if "long" in sys.argv[1:] else 200
# A member closes silent connections after 10 s. Whoever is served within this time has not waited for that.
BEFORE_TIMEOUT = 8
REQUEST = b"GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n"


def ask(port, path=b"/version", context=None, timeout=30, status=b"200"):
    """A connection of its own that has had one answer; nil where it has had none."""
    try:
        s = socket.create_connection(("127.0.0.1", port), timeout)
        s = context.wrap_socket(s) if context else s
        s.sendall(REQUEST % path)
        return s if s.recv(100).startswith(b"HTTP/1.1 " + status) else None
    except OSError:
        return None


def open_to_all(place=None, name="client"):
    """A client's side of TLS that takes any server; `place` holds the guide's certificates."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if place:
        context.load_cert_chain("%s/%s.pem" % (place, name), "%s/%s-key.pem" % (place, name))
    return context


class Narrow(Server):
    """A member with room for 50 connections of clients."""

    def arguments(self):
        return ["/bin/sh", "-c", 'ulimit -n 200; exec "$@"', "sh"] + super().arguments()


def narrow_cluster(*arguments, **named):
    """Members with so few descriptors that their peer ports have room for 60 connections."""
    program = scratch("etcd")
    with open(program, "w") as f:
        f.write('#!/bin/sh\nulimit -n 4096\nexec "%s" "$@"\n' % OURS)
    os.chmod(program, 0o755)
    return Cluster([program] * 3, *arguments, **named)


def descriptors(score):
    """Members use the hard limit of open files. The kernel's table of descriptors is large from the start: threads wait when it grows."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (1024, hard))
    members = [Server(GO), Server(OURS)]
    resource.setrlimit(resource.RLIMIT_NOFILE, (soft, hard))
    score.equal("a member may open as many files as the system allows, as Go's", [member.metric("process_max_fds") for member in members], [hard] * 2)
    with open("/proc/%d/status" % members[1].process.pid) as f:
        size = next(int(line.split()[1]) for line in f if line.startswith("FDSize:"))
    score.check("there is a place for each of the first 16,000 clients", size >= min(hard, 16384), size)
    for member in members:
        member.kill()


def resting(score):
    """Idle connections give way: on the metrics port, the peer port, and the clients' port; calls that are open stay."""
    pages = free_port()
    member = Narrow(OURS, flags=["--listen-metrics-urls", "http://127.0.0.1:%d" % pages])
    client = Client(member.endpoint)
    requests = [message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"a"))]
    more = threading.Event()

    def watch():
        yield from requests
        more.wait()

    events = client.stream("Watch/Watch", watch(), timeout=300)
    assert next(events).created
    for port, name, path in [(pages, "metrics", b"/metrics"), (member.peer, "peer", b"/version"), (member.client, "client", b"/version")]:
        kept = [ask(port, path) for _ in range(130)]
        began = time.time()
        score.check("130 resting connections to the %s port let each newcomer in" % name, all(kept), kept.count(None))
        silent = [socket.create_connection(("127.0.0.1", port)) for _ in range(130)]
        score.check("and 130 silent ones", ask(port, path, timeout=BEFORE_TIMEOUT))
        score.budget("without delay at the %s port" % name, time.time() - began < 3, time.time() - began)
        del kept, silent
    other = Client(member.endpoint)
    other.call("KV/Put", key=b"a", value=b"1")
    score.equal("a watch outlives them", next(events).events[0].kv.value, b"1")
    more.set()
    member.kill()


def watchers_on_the_peer_port(score):
    """Calls of clients on the peer port do not keep a member out."""
    cluster = narrow_cluster(STEADY)
    leader = cluster.leader()
    channels = [Client("127.0.0.1:%d" % leader.peer, options=[("grpc.channel_id", i)]) for i in range(130)]
    stop = threading.Event()

    def watch():
        yield message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"a"))
        stop.wait()

    # gRPC cancels a call that nothing refers to.
    calls = []
    for channel in channels:
        calls.append(channel.stream("Watch/Watch", watch(), timeout=300))
        next(calls[-1])
    follower = next(m for m in cluster.members if m is not leader)
    follower.kill()
    follower.start()
    began = time.time()
    score.check("a member comes back although 130 clients watch at the leader's peer port", follower.call("KV/Range", key=b"a", timeout=30).header.revision)
    score.budget("and serves without delay", time.time() - began < 3, time.time() - began)
    stop.set()
    for member in cluster.members:
        member.kill()


def silence(score):
    """Silent connections to the peer ports do not keep a cluster with TLS from recovering."""
    place = certificates()
    if not place:
        return
    flags = ["--peer-cert-file", place + "/peer.pem", "--peer-key-file", place + "/peer-key.pem", "--peer-trusted-ca-file", place + "/ca.pem", "--peer-client-cert-auth"]
    cluster = narrow_cluster(flags, peer_scheme="https")
    leader = cluster.leader()
    others = [m for m in cluster.members if m is not leader]
    for member in others:
        member.kill()
    silent = [socket.create_connection(("127.0.0.1", leader.peer)) for _ in range(600)]
    score.check("a peer gets in before silent connections time out", ask(leader.peer, context=open_to_all(place, "peer"), timeout=BEFORE_TIMEOUT))
    began = time.time()
    others[0].start(wait=False)
    while len(silent) < 1200:
        assert time.time() < began + 60, others[0].tail()
        try:
            silent.append(socket.create_connection(("127.0.0.1", others[0].peer)))
        except ConnectionRefusedError:
            time.sleep(0.001)
    cluster.leader(60)
    client = Client(others[0].endpoint)
    score.check("600 silent connections to each: a majority is found again", until(lambda: client.attempt("KV/Put", key=b"a")[0] == "ok", 60))
    took = time.time() - began
    score.budget("and within 5 s", took < 5, took)
    del silent
    for member in cluster.members:
        member.kill()


def loop_time(server):
    """Processor time in seconds: of the thread that has the loop, and of those for TLS."""
    times = thread_times(server.process.pid)
    return tuple(sum(time for each, time in times if each == name) for name in ("loop", "etcd-tls"))


def own_pair():
    """Files of a certificate that signed itself, and of its key."""
    certificate, key = scratch("cert"), scratch("key")
    subprocess.check_call(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=a", "-keyout", key, "-out", certificate],
                          stderr=subprocess.DEVNULL)
    return certificate, key


class Crowd:
    """Connections that stay open and do nothing: as many that had one answer over TLS as have never said anything."""

    def __init__(self, port):
        self.near, far = fork.Pipe()
        self.process = fork.Process(target=self.gather, args=(port, far), daemon=True)
        self.process.start()
        far.close()
        self.count = self.near.recv()

    @staticmethod
    def gather(port, far):
        os.nice(5 if IS_BENCHMARK else 0)
        context = open_to_all()
        silent = [socket.create_connection(("127.0.0.1", port)) for _ in range(CROWD)]
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            resting = list(pool.map(lambda _: ask(port, context=context, timeout=60, status=b""), range(CROWD)))
        far.send(len(resting) - resting.count(None))
        far.recv()
        del silent

    def leave(self):
        self.near.send(None)
        self.process.join()


def misbehave(port, context):
    """A hundred calls on one connection whose large replies are never read, and a hundred uploads that stop half-way."""
    everything, half = message("RangeRequest")(key=b"big/", range_end=b"big0"), b"\0" + struct.pack(">I", 1 << 20) + b"x" * 10_000
    reader, uploads = H2(port, tls=context), H2(port, tls=context)
    reader.send(b"".join(reader.call_frames("KV/Range", everything)[1] for _ in range(100)))
    for _ in range(100):
        stream = uploads.take_stream()
        uploads.send(frame(HEADERS, END_HEADERS, stream, call_head("KV/Put")) + frame(DATA, 0, stream, half))
    return reader, uploads


def crowds(score):
    """Resting and silent connections over TLS, slow readers and stalled uploads, all at once, at a member and at each front end:
    others are served as before, and so is an election."""
    certificate, key = pair = own_pair()
    cluster = Cluster([OURS] * 3, [] if IS_BENCHMARK else STEADY, pair=pair)
    leader = cluster.leader()
    for n in range(60):
        leader.call("KV/Put", key=b"big/%02d" % n, value=b"v" * 100_000)
    endpoints = [leader.endpoint] + [m.endpoint for m in cluster.members if m is not leader]
    secure = ["--cert-file", certificate, "--key-file", key]
    port = free_port()
    gateway = FrontProcess([OURS, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", ",".join(endpoints)], port)
    grpc_proxy = proxy(OURS, endpoints, *secure)
    http_proxy = Proxy(OURS, "on", [m.peer_url for m in cluster.members], secure, scheme="https")
    context = open_to_all()
    assert until(lambda: ask(http_proxy.port, b"/v2/keys/", context)), "the HTTP proxy finds no member"
    context.set_alpn_protocols(["h2"])
    open_crowds, open_slow = [], []
    for name, port in [("the leader", leader.client), ("the gateway", gateway.port), ("the gRPC proxy", grpc_proxy.port), ("the HTTP proxy", http_proxy.port)]:
        people = Honest(port, context)
        assert people.is_served(), name
        if IS_BENCHMARK:
            people.calm(0.3)
            calm, began = people.calm(0.7), time.monotonic()
        open_crowds.append(Crowd(port))
        open_slow.append(misbehave(port, context))
        if IS_BENCHMARK:
            # While a crowd comes it takes processors from all; what it costs the loop is seen by `handshakes`.
            # Five seconds give over a thousand samples, so that a few slow fsyncs do not decide the p99.
            coming, during = people.p99(began, time.monotonic()), people.calm(5)
            print("connections: %d at %s, others' p99 %.2f ms before, %.2f ms while they come, %.2f ms then"
                  % (2 * CROWD, name, calm * 1e3, coming * 1e3, during * 1e3), flush=True)
            score.budget("others at %s wait at most three times as long" % name, during <= max(3 * calm, 0.01), (calm, during))
        score.equal("all have had an answer at %s" % name, open_crowds[-1].count, CROWD)
        score.check("others at %s are served" % name, all(people.is_served() for _ in range(5)))
        people.process.terminate()
    leader.kill()
    began = time.time()
    score.check("another leader is found", cluster.leader(60))
    took = time.time() - began
    print("connections: another leader after %.2f s" % took, flush=True)
    score.budget("another leader is found as soon as ever", took < 3, took)
    for crowd in open_crowds:
        crowd.leave()
    for program in [*cluster.members, gateway, grpc_proxy, http_proxy]:
        program.kill()


def with_both_schemes(kind, pair):
    """That kind of member, whose port serves http and https."""
    class Both(kind):
        def arguments(self):
            return super().arguments() + ["--listen-client-urls", "http://%s,https://%s" % (self.endpoint, self.endpoint), "--cert-file", pair[0], "--key-file", pair[1]]
    return Both


def handshakes(score):
    """They are done beside the loop; both schemes share a port, as in the original."""
    pair = own_pair()
    context = open_to_all()
    for binary, who in [(GO, "Go"), (OURS, "ours")]:
        server = with_both_schemes(Server, pair)(binary)
        score.check("http and https on one port (%s)" % who, ask(server.client) and ask(server.client, context=context), server.tail())
        if binary == OURS:
            took = []
            for _ in range(9):
                began = time.time()
                ask(server.client, context=context)
                took.append(time.time() - began)
            score.budget("a first request over TLS does not wait for a confirmation, 40 ms", sorted(took)[4] < 0.035, took)
            before, each = loop_time(server), 100 if IS_BENCHMARK else 10
            threads = [threading.Thread(target=lambda: [ask(server.client, context=context) for _ in range(each)]) for _ in range(4)]
            run_all(threads)
            loop, tls = (after - earlier for after, earlier in zip(loop_time(server), before))
            print("connections: %d handshakes cost the loop %.2f s, others %.2f s" % (4 * each, loop, tls), flush=True)
            score.check("handshakes run on threads of their own", tls > 0)
            score.budget("handshakes cost the loop less than those threads", 0 < loop < tls, (loop, tls))
            with context.wrap_socket(socket.create_connection(("127.0.0.1", server.client))) as s:
                s.sendall(REQUEST % b"/version")
                score.check("a client that is served over TLS", s.recv(12) == b"HTTP/1.1 200")
        server.kill()


def hello(context):
    """A client's side of TLS without a socket, and its first flight."""
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    client = context.wrap_bio(incoming, outgoing)
    try:
        client.do_handshake()
    except ssl.SSLWantReadError:
        pass
    return client, incoming, outgoing, outgoing.read()


def in_one_flight(port, context, ends):
    """The answer to a request that comes with the last bytes of the handshake; `ends`: and with the client's end."""
    client, incoming, outgoing, first = hello(context)
    with socket.create_connection(("127.0.0.1", port), 30) as s:
        s.sendall(first)
        while True:
            incoming.write(s.recv(1 << 16))
            try:
                client.do_handshake()
                break
            except ssl.SSLWantReadError:
                pass
        client.write(REQUEST % b"/version")
        s.sendall(outgoing.read())
        if ends:
            s.shutdown(socket.SHUT_WR)
        while True:
            more = s.recv(1 << 16)
            if not more:
                return b""
            incoming.write(more)
            try:
                return client.read(100)
            except ssl.SSLWantReadError:
                pass


def unfinished(score):
    """Clients that begin a handshake, or not even that, and then are silent give way to others."""
    member = with_both_schemes(Narrow, own_pair())(OURS)
    context = open_to_all()
    first = hello(context)[3]
    # A handshake takes 1 to 25 ms: it depends on the machine, and on the curve that its OpenSSL prefers.
    began = time.time()
    for _ in range(130 if IS_BENCHMARK else 0):
        ask(member.client, context=context).close()
    undisturbed = time.time() - began
    silent = [socket.create_connection(("127.0.0.1", member.client)) for _ in range(130)]
    for s in silent[::2]:
        try:
            s.sendall(first)
        except OSError:
            pass  # It had to give way already.
    began = time.time()
    kept = [ask(member.client, context=context, timeout=BEFORE_TIMEOUT) for _ in range(130)]
    score.check("130 clients that do not finish their handshake let each newcomer in", all(kept), kept.count(None))
    score.budget("without delay", time.time() - began < max(3, 2 * undisturbed), (time.time() - began, undisturbed))
    member.kill()


def hangups(score):
    """Clients that end in the middle of a handshake, while the certificate changes, leave nothing behind."""
    certificate, key = own_pair()
    others = [[open(path, "rb").read() for path in pair] for pair in (own_pair(), (certificate, key))]
    member = Cluster([OURS], pair=(certificate, key)).members[0]
    context = open_to_all()

    def descriptors():
        return len(os.listdir("/proc/%d/fd" % member.process.pid))

    score.check("a request with the last flight is answered", in_one_flight(member.client, context, False).startswith(b"HTTP/1.1 200"))
    score.check("also where the client ends with it", in_one_flight(member.client, context, True).startswith(b"HTTP/1.1 200"))
    before = descriptors()
    first = hello(context)[3]
    replacing = threading.Lock()

    def hang_up(number):
        if number % 50 == 0:
            with replacing:
                for path, content in zip((certificate, key), others[number // 50 % 2]):
                    with open(path + ".new", "wb") as f:
                        f.write(content)
                    os.rename(path + ".new", path)
        s = socket.create_connection(("127.0.0.1", member.client), 30)
        s.sendall(first if number % 3 else first[:-9])
        if number % 4 == 1:
            s.recv(1)
        if number % 4 == 2:
            s.shutdown(socket.SHUT_WR)
        if number % 4 == 3:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
        s.close()

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        for made in [pool.submit(hang_up, number) for number in range(600) if number % 12 != 9]:
            made.result()
    score.check("others are served", ask(member.client, context=context), member.tail())
    score.check("no descriptor is left open", until(lambda: descriptors() <= before), (before, descriptors()))
    open_ones = [socket.create_connection(("127.0.0.1", member.client)) for _ in range(200)]
    for s in open_ones:
        s.sendall(first)
    score.equal("a member ends well in the middle of handshakes", member.stop(), -15)


if __name__ == "__main__":
    need(GO, "etcd-server")
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    Score("crowded_ports").run([descriptors, resting, watchers_on_the_peer_port, silence, handshakes, unfinished, hangups, crowds], [part for part in sys.argv[1:] if part != "long"])
