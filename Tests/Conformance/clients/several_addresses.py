"""Tools, members and proxies reach a name whose first addresses are dead, paused or without a leader.

The script runs in network and mount namespaces of its own, with its own hosts file.

usage: several_addresses.py [part ...]
"""
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

from support.clusters import PATIENT_ETCDCTL
from support.fronts import FrontProcess, etcd_proxy, gateway, proxy
from support.lib import OURCTL, OURS, Client, Score, Server, run, scratch, until
from support.pki_files import certificate_files
from support.proxies import Proxy

score = Score("several_addresses")
LIVE = ["10.78.0.1", "10.78.0.2", "10.78.0.3"]
DROPPING = ["10.78.0.4", "10.78.0.5"]
REFUSING, SILENT, UNROUTED = "10.78.0.6", "10.78.0.7", "fd00::1"
NAMES = {"dead.test": [UNROUTED, REFUSING, *DROPPING, LIVE[0]], "gone.test": DROPPING, "all.test": LIVE,
         "a.test": [DROPPING[0], LIVE[0]], "b.test": [DROPPING[0], SILENT, LIVE[1]], "service.test": [DROPPING[0], SILENT, LIVE[0]]}


def ip(words):
    subprocess.run(["ip", *words.split()], check=True)


def isolate():
    unshare = ["unshare", "--map-root-user", "--net", "--mount"]
    if not os.environ.get("SEVERAL_ADDRESSES_INSIDE"):
        if run([*unshare, "ip", "rule", "add", "blackhole"])[0]:
            print("SKIPPED: this needs a network namespace with routing rules")
            sys.exit(0)
        sys.exit(subprocess.call([*unshare, sys.executable, *sys.argv], env=dict(os.environ, SEVERAL_ADDRESSES_INSIDE="1")))
    hosts = "".join("%s %s\n" % (address, name) for name, addresses in NAMES.items() for address in addresses)
    for target, text in (("/etc/hosts", hosts), ("/etc/nsswitch.conf", "hosts: files\n")):
        file = Path(scratch("etc"))
        file.write_text(text)
        subprocess.run(["mount", "--bind", file, target], check=True)
    os.environ["RESOLV_MULTI"] = "on"
    ip("link set lo up")
    for address in [*LIVE, *DROPPING, REFUSING, SILENT]:
        ip("address add %s/32 dev lo" % address)
    ip("rule add pref 100 lookup local")
    ip("rule del pref 0")
    # Only the replies are dropped, so that connect() hangs instead of failing.
    for address in DROPPING:
        ip("rule add pref 1 from %s sport 2379-2381 blackhole" % address)


class Member(Server):
    """Serves clients at port 2379, peers at 2380, and TLS at 2381."""

    def __init__(self, index, peer_hosts, advertised):
        self.address, files = LIVE[index], certificate_files("/CN=member")
        super().__init__(OURS, name="m%d" % index, wait=False, flags=[
            "--listen-client-urls", "http://{0}:2379,https://{0}:2381".format(self.address), "--cert-file", files["cert"], "--key-file", files["key"],
            "--advertise-client-urls", "http://%s:2379" % advertised, "--listen-peer-urls", "http://%s:2380" % self.address,
            "--initial-advertise-peer-urls", "http://%s:2380" % peer_hosts[index], "--feature-gates", "SetMemberLocalAddr=true",
            "--initial-cluster", ",".join("m%d=http://%s:2380" % each for each in enumerate(peer_hosts))])
        self.client = 2379


def cluster(peer_hosts, advertised):
    members = [Member(index, peer_hosts, advertised) for index in range(len(peer_hosts))]
    for member in members:
        member.wait_ready()
    return members


def fronts(name):
    endpoint = name + ":2379"
    return {"HTTP proxy": Proxy(OURS, "on", ["http://%s:2380" % name]), "gRPC proxy": proxy(OURS, endpoint),
            "mirror": etcd_proxy(endpoint, "--mirror", "all"),
            "gateway": gateway(OURS, [endpoint])}


def ctl(endpoint, *words):
    return run([OURCTL, "--endpoints", endpoint, *words], env=PATIENT_ETCDCTL)


def check_puts(name, situation):
    for endpoint, flags in (("http://%s:2379" % name, []), ("https://%s:2381" % name, ["--insecure-transport=false", "--insecure-skip-tls-verify"])):
        result = ctl(endpoint, *flags, "put", endpoint, "v")
        if score.check("etcdctl writes to %s %s" % (endpoint, situation), result[0] == 0, result):
            score.check("it has written once", '"version":1,' in ctl(endpoint, *flags, "get", endpoint, "-w", "json")[1])


def check_reads(clients, situation):
    for name, client in clients.items():
        score.check("%s reads %s" % (name, situation), until(lambda: client.attempt("KV/Range", key=b"k", timeout=2)[0] == "ok", 30))


def dead_addresses():
    cluster(LIVE[:1], "dead.test")
    check_puts("dead.test", "past dead addresses")
    result = run([OURCTL, "--endpoints", "http://dead.test:2379", "--timeout", "15s", "--total-timeout", "15s", "mk", "k", "v"], env={"ETCDCTL_API": "2"})
    score.check("so does etcdctl with the v2 API", result[0] == 0, result)
    error = run([OURCTL, "--endpoints", "gone.test:2379", "get", "k"])[2]
    score.check("the error names the addresses", all(address in error for address in DROPPING), error)
    check_reads({name: Client(front.endpoint) for name, front in fronts("dead.test").items()}, "past dead addresses")
    hanging = ["ss", "-Htn", "state", "syn-sent"]
    score.check("only each proxy's probe of each dead address is left open",
                until(lambda: len(run(hanging)[1].splitlines()) <= 4 * len(DROPPING), 10), run(hanging))


def peers():
    with socket.create_server((SILENT, 2380)):
        for member in cluster(["a.test", "b.test"], "all.test"):
            score.check("%s opens its streams" % member.name, until(lambda: "(stream Message reader)" in member.tail(1000)))


def discovery_service():
    """libcurl chooses at random after a failure. One address answers every request with 501."""
    cluster(LIVE[:1], "all.test")
    with HTTPServer((SILENT, 2379), BaseHTTPRequestHandler) as broken:
        threading.Thread(target=broken.serve_forever, daemon=True).start()
        result = run([OURS, "discovery-token", "--size", "1", "--endpoints", ",".join(["http://service.test:2379"] * 40)])
        broken.shutdown()
    score.check("a retry reaches the other address", result[0] == 0, result)


def start_at_first_member():
    """Connects proxies and a watch while the first address works. Returns the members, and a function that checks the failover."""
    members = cluster(LIVE, "all.test")
    # A follower, so that its loss causes no election.
    target = Client(members[2].endpoint).call("Maintenance/Status").header.member_id
    ctl(",".join(member.endpoint for member in members), "move-leader", "%x" % target)
    watch = FrontProcess([OURCTL, "--endpoints", "all.test:2379", "--keepalive-timeout", "2s", "watch", "k"], 0, wait=False)
    assert members[0].watched(1)
    clients = {name: Client(front.endpoint) for name, front in fronts("all.test").items()}
    check_reads(clients, "at first")

    def check_failover(situation):
        Client(members[2].endpoint).call("KV/Put", key=b"k", value=b"later")
        check_reads(clients, situation)
        score.check("etcdctl's watch continues " + situation, until(lambda: "later" in watch.tail()), watch.tail())
    return members, check_failover


def paused_member():
    members, check_failover = start_at_first_member()
    members[0].process.send_signal(signal.SIGSTOP)
    check_puts("all.test", "past a paused member")
    result = ctl("all.test:2379", "events")
    score.check("etcdctl reads an HTTP endpoint past a paused member", "m1 started" in result[1], result)
    check_failover("past a paused member")


def client_and_probe_apart(is_dropped=False):
    """A paused member accepts a client's connection, while the other addresses of its name pass their probes."""
    first = cluster(LIVE, "all.test")[0]
    front = gateway(OURS, ["all.test:2379"])
    connections = []

    def reaches_first():
        connections.append(HTTPConnection(front.endpoint, timeout=30))
        connections[-1].request("GET", "/v2/stats/self")
        return b'"name":"m0"' in connections[-1].getresponse().read()
    assert until(reaches_first)
    if is_dropped:
        hosts = Path("/etc/hosts")
        hosts.write_text(hosts.read_text().replace(LIVE[0] + " all.test\n", ""))
        kept = connections[-1]
        score.check("an address that has left the name gets no new clients", until(lambda: time.sleep(1) or not any(reaches_first() for _ in range(4)), 60))
        kept.request("GET", "/version")
        score.check("but keeps those that it has", b"etcdserver" in kept.getresponse().read())
        connections.append(kept)
    first.process.send_signal(signal.SIGSTOP)
    score.check("the gateway closes a connection to the paused address", connections[-1].sock.recv(1) == b"")


def dropped_address():
    """It changes the hosts file, so it comes last."""
    client_and_probe_apart(is_dropped=True)


def member_without_leader():
    _, check_failover = start_at_first_member()
    rules = ["pref 2 %s %s %s 2380 blackhole" % (side, LIVE[0], port) for side in ("from", "to") for port in ("sport", "dport")]
    for rule in rules:
        ip("rule add " + rule)
    try:
        check_failover("past a member without a leader")
    finally:
        for rule in rules:
            ip("rule del " + rule)


if "--list" not in sys.argv:
    isolate()
score.run([dead_addresses, peers, discovery_service, paused_member, client_and_probe_apart, member_without_leader, dropped_address])
