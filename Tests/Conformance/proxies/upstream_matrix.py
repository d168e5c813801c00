"""Each kind of proxy, with each source of endpoints, in front of one faulty endpoint. Also what idle and rejected proxies cost.

usage: upstream_matrix.py [CASE ...]
"""
import concurrent.futures
import os
import pathlib
import shutil
import signal
import socket
import time
import urllib.parse

from support import faults
from support.clusters import STEADY
from support.fronts import FrontProcess, Watch, fetch, proxy
from support.lib import OURS, Client, Score, Server, free_port, need, run, scratch, until
from support.pki_files import certificate_files
from support.proxies import ask, request_text
from support.relays import Relay, RelayedCluster, cut_off
from support.zones import DNSMASQ

need(DNSMASQ, "dnsmasq")
MODES = {"readonly": ["--proxy=readonly", "--threads=2"], "sharing": ["proxy", "--share"], "TCP": ["proxy", "--tcp"], "gRPC": ["grpc-proxy", "start"],
         "gateway": ["gateway", "start"]}


def start(mode, *flags, env=None):
    port = free_port()
    own = ["--listen-client-urls=http://127.0.0.1:%d" % port] if mode == "readonly" else ["--listen-addr=127.0.0.1:%d" % port]
    directory = [] if mode == "gateway" else ["--data-dir", scratch("proxy")]
    return FrontProcess([OURS, *MODES[mode], *own, *directory, *flags], port, env)


def read(front):
    """The ID of the member that serves a read on a new connection, or the error."""
    client = Client(front.endpoint)
    result = client.attempt("KV/Range", key=b"k", timeout=4)
    client.close()
    return result[1].header.member_id if result[0] == "ok" else result


class Matrix:
    """The last member is a follower, and gets the fault."""

    def __init__(self):
        self.cluster = RelayedCluster([OURS] * 3, STEADY)
        self.victim = self.cluster.members[2]
        self.ids = [member.member_id for member in self.cluster.members]
        self.ports = [member.client for member in self.cluster.members]
        self.fronts, self.watches = {}, {}

    def start(self):
        members, dns = self.cluster.members, free_port()
        self.cluster.lead(members[0])
        service = Server(OURS, flags=["--serve-discovery"])
        token = service.get("/new?size=3").strip()
        for number, member in zip(self.ids, members):
            form = urllib.parse.urlencode({"value": "%s=%s" % (member.name, member.peer_url)})
            assert run(["curl", "-sf", "-X", "PUT", "-d", form, "%s/%x" % (token, number)])[0] == 0
        records = ["--srv-host=_etcd-%s._tcp.example.test,127.0.0.1,%d" % (kind, port)
                   for kind, ports in (("client", self.ports), ("server", [member.peer for member in members])) for port in ports]
        FrontProcess([DNSMASQ, "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--local=/#/", "--bind-interfaces",
                      "--listen-address=127.0.0.1", "--port=%d" % dns, *records], dns)
        env = dict(os.environ, LD_PRELOAD=faults.library("dns_port"), DNS_PORT=str(dns))
        join, srv = ["--join", members[0].peer_url], "--discovery-srv=example.test"
        by_peers = {"join": join, "list": ["--initial-cluster", self.cluster.initial], "URL": ["--discovery", token]}
        by_clients = {"SRV": [srv, "--insecure-discovery"], "list": ["--endpoints", ",".join("127.0.0.1:%d" % port for port in self.ports)]}
        sources = {"readonly": {**by_peers, "SRV": [srv]}, "sharing": {**by_peers, "SRV": [srv, "--discovery-srv-records=server"]},
                   "TCP": {"join": join, "URL": ["--join", token]}, "gateway": by_clients,
                   "gRPC": {**by_clients, "auto-sync": ["--endpoints", members[0].endpoint, "--endpoints-auto-sync-interval=1s"]}}
        self.fronts = {"%s by %s" % (mode, name): start(mode, *flags, env=env) for mode in MODES for name, flags in sources[mode].items()}
        return self

    def each(self, check):
        with concurrent.futures.ThreadPoolExecutor(len(self.fronts)) as pool:
            return dict(zip(self.fronts, pool.map(check, self.fronts.values())))

    def expect(self, score, title, allowed, required=None):
        def settles(front):
            def holds():
                time.sleep(0.3)
                return set(allowed if required is None else required) <= {read(front) for _ in range(8)} <= set(allowed)
            return until(holds, 60)
        for name, holds in self.each(settles).items():
            score.check("%s: %s" % (name, title), holds, self.fronts[name].tail())

    def open_watches(self):
        for name, front in self.fronts.items():
            # Streams with a token are not shared, so each member gets some.
            self.watches[name] = [Watch(front.endpoint, metadata=[("token", "any"), ("hasleader", "true")]) for _ in range(3)]
            for watch in self.watches[name]:
                watch.create(b"w")
                assert watch.next(30).created

    def check(self, score, fault, repair):
        self.start().expect(score, "all members serve", self.ids)
        self.open_watches()
        fault()
        # The readonly proxy prefers whichever member has fewer of the watches.
        self.expect(score, "only the others serve", self.ids[:2], required=[])
        self.cluster.members[0].call("KV/Put", key=b"w")
        for name, watches in self.watches.items():
            score.check(name + ": each watch gets the event, or ends", all(watch.next(40) for watch in watches), self.fronts[name].tail())
            for watch in watches:
                watch.close()
        repair()
        self.expect(score, "the endpoint serves again", self.ids)


def dead(score):
    matrix = Matrix()
    matrix.check(score, matrix.victim.kill, matrix.victim.start)


def frozen(score):
    matrix = Matrix()
    matrix.check(score, lambda: matrix.victim.process.send_signal(signal.SIGSTOP), lambda: matrix.victim.process.send_signal(signal.SIGCONT))


def leaderless(score):
    matrix = Matrix()
    switch = cut_off(matrix.cluster, matrix.victim)
    matrix.check(score, lambda: switch(True), lambda: switch(False))


def foreign(score):
    matrix, other = Matrix(), Server(OURS)
    other.stop()
    other.client = matrix.victim.client
    matrix.check(score, lambda: (matrix.victim.kill(), other.start()), lambda: (other.kill(), matrix.victim.start()))


def cut_off_proxy(score):
    matrix = Matrix()
    victim = matrix.victim
    victim.stop()
    victim.flags += ["--advertise-client-urls", victim.url]
    victim.client = free_port()
    proxy(OURS, victim.start().endpoint, port=matrix.ports[2])
    matrix.check(score, victim.kill, victim.start)


def learner(score):
    matrix = Matrix()
    added = matrix.cluster.add(OURS, learner=True)
    added.wait_ready()
    matrix.ports.append(added.client)
    matrix.start().expect(score, "only the voters serve", matrix.ids)


def full(score):
    """A member at its connection limit keeps serving the connections that it has."""
    matrix = Matrix()
    victim, arguments = matrix.victim, matrix.victim.arguments()
    victim.stop()
    victim.arguments = lambda: ["prlimit", "--nofile=400", *arguments]
    victim.start()
    matrix.start().expect(score, "all members serve", matrix.ids)
    matrix.open_watches()
    leaked = [socket.create_connection(("127.0.0.1", victim.client)) for _ in range(400)]
    for each in leaked:
        each.sendall(request_text("GET", "/v2/keys/never?wait=true"))
    for _ in range(25):
        matrix.cluster.members[0].call("KV/Put", key=b"w")
        time.sleep(1)
    for name, watches in matrix.watches.items():
        score.equal(name + ": no watch is cut off", [len(watch.events(25)) for watch in watches], [25] * 3)
    matrix.expect(score, "new clients are served", matrix.ids, required=[])


def gateway_health(score):
    member = Server(OURS)
    pages = {}
    for mode in ("readonly", "sharing", "gRPC"):
        source = "--endpoints=" + member.endpoint if mode == "gRPC" else "--initial-cluster=m=http://127.0.0.1:%d" % member.peer
        pages[mode] = "127.0.0.1:%d" % free_port()
        start("TCP", "--refresh-interval=0s", "--endpoints", start(mode, source).endpoint, "--metrics-addr", pages[mode])
    for status, step in ((200, lambda: None), (503, member.kill), (200, member.start)):
        step()
        for mode, address in pages.items():
            score.check("a gateway in front of the %s proxy reports %d" % (mode, status), until(lambda: fetch("http://%s/health" % address)[0] == status))


class CountedMember(Server):
    """Counts the connections and requests at both its ports."""

    def __init__(self, *flags, scheme="http"):
        client, peer, self.access, self.peer_requests = free_port(), free_port(), pathlib.Path(scratch("access")), 0
        self.client_url, self.peer_url = "%s://127.0.0.1:%d" % (scheme, client), "http://127.0.0.1:%d" % peer
        super().__init__(OURS, wait=False, name="m", flags=[
            "--advertise-client-urls", self.client_url, "--initial-advertise-peer-urls", self.peer_url, "--initial-cluster=m=" + self.peer_url,
            "--access-log=%s" % self.access, *flags])
        self.relays = [Relay(client, self.client), Relay(peer, self.peer)]
        self.relays[1].passed = lambda piece, *_: setattr(self, "peer_requests", self.peer_requests + piece.count(b"GET /"))

    def counts(self):
        return sum(relay.count for relay in self.relays), len(self.access.read_text().splitlines()) + self.peer_requests

    def source(self, mode):
        return "--endpoints=" + self.client_url if "start" in MODES[mode] else "--initial-cluster=m=" + self.peer_url


def gateway_without_new_connections(score):
    """The probe's connection keeps working, but no client can be connected."""
    member, port, pages = Server(OURS), free_port(), "127.0.0.1:%d" % free_port()
    relay = Relay(port, member.client)
    front = start("TCP", "--refresh-interval=0s", "--endpoints=127.0.0.1:%d" % port, "--metrics-addr", pages)
    watch = Watch(front.endpoint)
    watch.create(b"w")
    assert watch.next(30).created and until(lambda: fetch("http://%s/health" % pages)[0] == 200)
    relay.listener.shutdown(socket.SHUT_RDWR)
    relay.close()
    with socket.create_connection(("127.0.0.1", front.port), 30) as refused:
        assert refused.recv(1) == b""
    time.sleep(5)
    score.equal("the gateway reports it", fetch("http://%s/health" % pages)[0], 503)
    Client(member.endpoint).call("KV/Put", key=b"w")
    score.equal("an open watch goes on", len(watch.events(1)), 1)
    Relay(port, member.client)
    score.check("it recovers without a client", until(lambda: fetch("http://%s/health" % pages)[0] == 200))


def idle(score):
    members = {}
    listed = [(mode, "") for mode in MODES if mode != "TCP"] + [("sharing", "--mirror=all"), ("sharing", "--mirror=a/")]
    for mode, extra in listed + [(mode, "--join") for mode in ("readonly", "sharing", "TCP")]:
        member = members[mode + " " + extra] = CountedMember()
        member.wait_ready()
        front = start(mode, *(["--join", member.peer_url] if extra == "--join" else [member.source(mode), *extra.split()]))
        assert until(lambda: isinstance(read(front), int)), front.tail()
    time.sleep(20)
    began, before = time.time(), {name: member.counts() for name, member in members.items()}
    time.sleep(40)
    for name, member in members.items():
        connections, requests = (new - old for new, old in zip(member.counts(), before[name]))
        print("(%s: %d connections, %.2f requests a second)" % (name, connections, requests / (time.time() - began)))
        score.equal(name + ": no new connection", connections, 0)
        score.check(name + ": at most one request a second", 0 < requests <= time.time() - began, member.access.read_text().splitlines()[-8:])


def rejected_certificate(score):
    """The proxies trust the wrong CA until their file is replaced."""
    files, trusted, port = certificate_files("/O=etcd"), scratch("ca"), free_port()
    run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/O=other", "-keyout", os.devnull, "-out", trusted])
    member = CountedMember("--listen-client-urls=https://127.0.0.1:%d" % port, "--cert-file", files["cert"], "--key-file", files["key"], scheme="https")
    fronts = [start("sharing", "--endpoints", member.client_url, "--cacert", trusted, "--mirror=all"),
              start("sharing", member.source("sharing"), "--cacert", trusted)]
    assert all(until(lambda: "unavailable" in front.tail()) for front in fronts)
    member.relays[0].target = port
    score.check("the log names the new cause of the outage", all(until(lambda: "x509" in front.tail()) for front in fronts))
    time.sleep(25)
    before, lines, end = member.relays[0].count, [len(front.tail(9999).splitlines()) for front in fronts], time.time() + 15
    while time.time() < end:
        assert all(ask(front.port, "GET", "/version").status != 200 for front in fronts)
        time.sleep(0.05)
    score.check("requests cause no handshakes", before > 0 and member.relays[0].count - before <= 8, (before, member.relays[0].count))
    for front, count in zip(fronts, lines):
        score.check("and hardly any log lines", len(front.tail(9999).splitlines()) - count < 40, front.tail())
    shutil.copy(files["ca"], trusted)
    for front in fronts:
        score.equal("the next request uses the new file", ask(front.port, "GET", "/version").status, 200)


Score("upstream_matrix").run([dead, frozen, leaderless, foreign, cut_off_proxy, learner, full, gateway_health,
                              gateway_without_new_connections, idle, rejected_certificate])
