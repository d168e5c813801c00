"""Three members behind HAProxy, a name with three addresses, and two mirrors.

Every process has a network namespace of its own, in which nftables drops packets. Call `enter` first.
"""
import contextlib
import ipaddress
import os
import pathlib
import re
import signal
import subprocess
import sys

from cryptography import x509

from support import machines, pki
from support.lib import OURS, Client, Server, need, scratch, started, until
from support.originals import HAPROXY
from support.readonly_fronts import enable_users

NFT = "/usr/sbin/nft"
NAME = "etcd.test"
MEMBERS, MIRRORS, BALANCER = (1, 2, 3), (4, 5), 6
CLIENT_PORT, PEER_PORT = 2379, 2380
# HAProxy checks only that the port is open, so it keeps sending clients to a member without a quorum.
BALANCING = """defaults
  mode tcp
  maxconn 200
  timeout connect 1s
  timeout client 1h
  timeout server 1h
  option redispatch 1
listen etcd
  balance roundrobin
"""
DROPPING = """table ip fault {
  chain in { type filter hook input priority 0; %s drop; }
  chain out { type filter hook output priority 0; %s drop; }
}"""


def address(number):
    return machines.NETWORK + str(number)


def enter():
    if "--list" in sys.argv:
        return
    need(HAPROXY, "Debian's haproxy")
    need(NFT, "Debian's nftables")
    machines.within(machines.need_machines)
    # Unlike a name server, this file returns the addresses in the same order every time.
    hosts = pathlib.Path(scratch("hosts"))
    hosts.write_text("127.0.0.1 localhost\n" + "".join("%s %s\n" % (address(number), NAME) for number in MEMBERS))
    machines.command(["mount", "--bind", str(hosts), "/etc/hosts"])
    os.environ["RESOLV_MULTI"] = "on"


class Host(Server):
    """One process at an address of its own, and the faults that it can suffer."""
    # The test itself reaches the members at this port, without TLS.
    client = 2381

    def __init__(self, name, number, words, **streams):
        self.name, self.address, self.words, self.streams = name, address(number), words, streams
        self.binary, self.log, self.inside = words[0], scratch("log"), ["ip", "netns", "exec", name]
        machines.connect(name, self.address)
        self.start()

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.inside + self.words, **{"stdout": log, "stderr": log, **self.streams})
        started(self)

    def is_listening(self):
        return bool(machines.command([*self.inside, "ss", "-Htln", "sport = %d" % CLIENT_PORT]))

    def upstream(self, hosts):
        """The one of `hosts` from which this process last received data."""
        def heard():
            sockets = machines.command([*self.inside, "ss", "-HtniO", "state", "established", "dport = %d" % CLIENT_PORT])
            # `ss` omits figures that are zero.
            return [(int("".join(re.findall(r"lastrcv:(\d+)", line)) or 0), index) for line in sockets.splitlines()
                    for index, host in enumerate(hosts) if "bytes_received" in line and host.address + ":" in line]
        found = until(heard)
        assert found, "%s has no connection" % self.name
        return hosts[min(found)[1]]

    @contextlib.contextmanager
    def dropping(self, incoming="", outgoing=""):
        """Drops the packets that match these expressions of nftables; by default, all."""
        machines.command([*self.inside, NFT, DROPPING % (incoming, outgoing)])
        yield
        machines.command([*self.inside, NFT, "delete table ip fault"])

    def cut_from(self, hosts):
        addresses = "{ %s }" % ", ".join(host.address for host in hosts if host is not self)
        return self.dropping("ip saddr " + addresses, "ip daddr " + addresses)

    def dropping_clients(self):
        return self.dropping("tcp dport %d" % CLIENT_PORT, "tcp sport %d" % CLIENT_PORT)

    @contextlib.contextmanager
    def killed(self):
        self.kill()
        yield
        self.start()
        assert until(self.is_listening), self.tail()

    @contextlib.contextmanager
    def paused(self):
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)


def certificates():
    folder, authority = pathlib.Path(scratch("certificates")), pki.root()
    addresses = [x509.IPAddress(ipaddress.ip_address(address(number))) for number in (*MEMBERS, *MIRRORS, BALANCER)]
    pair = pki.make("/O=etcd", authority, names=[x509.DNSName(NAME), *addresses])
    folder.mkdir()
    (folder / "ca.pem").write_bytes(authority.pem)
    (folder / "pair.pem").write_bytes(pair.pem + pair.key_pem())
    return str(folder)


class Routes:
    """`endpoints` has the URLs of each route. A secure deployment requires TLS, client certificates and users."""

    def __init__(self, is_secure):
        self.certificates = certificates() if is_secure else None
        self.members = [self.start_member(number) for number in MEMBERS]
        self.await_members()
        if is_secure:
            enable_users(Client(self.members[0].endpoint))
        self.mirrors = [self.start_mirror(number, stale) for number, stale in zip(MIRRORS, ("never", "1h"), strict=True)]
        self.balancer = self.start_balancer()
        for host in (*self.mirrors, self.balancer):
            assert until(host.is_listening), host.tail()
        self.endpoints = {"balanced": self.urls(address(BALANCER)), "named": self.urls(NAME), "mirrored": self.urls(*map(address, MIRRORS))}

    def await_members(self):
        for member in self.members:
            member.wait_ready()

    def urls(self, *hosts):
        return ",".join("%s://%s:%d" % ("https" if self.certificates else "http", host, CLIENT_PORT) for host in hosts)

    def security(self, flags):
        flags += " --cert-file {0}/pair.pem --key-file {0}/pair.pem --trusted-ca-file {0}/ca.pem"
        return [word.format(self.certificates) for word in flags.split()] if self.certificates else []

    def start_member(self, number):
        name, url = "member%d" % number, self.urls(address(number))
        peers = {"member%d" % each: "http://%s:%d" % (address(each), PEER_PORT) for each in MEMBERS}
        return Host(name, number, [
            OURS, "--name", name, "--data-dir", scratch("data"), "--advertise-client-urls", url,
            "--listen-client-urls", "%s,http://%s:%d" % (url, address(number), Host.client), "--listen-peer-urls", peers[name],
            "--initial-advertise-peer-urls", peers[name], "--initial-cluster", ",".join("%s=%s" % peer for peer in peers.items()),
            *self.security("--client-cert-auth --bcrypt-cost 4")])

    def start_mirror(self, number, stale):
        return Host("mirror%d" % number, number, [
            OURS, "proxy", "--refresh-interval=0s", "--endpoints", self.urls(*map(address, MEMBERS)), "--data-dir", scratch("data"),
            "--listen-addr", "%s:%d" % (address(number), CLIENT_PORT), "--mirror", "all", "--stale", stale,
            *self.security("--cert {0}/pair.pem --key {0}/pair.pem --cacert {0}/ca.pem --mirror-user root:secret")])

    def start_balancer(self):
        file = pathlib.Path(scratch("haproxy"))
        servers = "".join("  server %s %s:%d check inter 1s\n" % (member.name, member.address, CLIENT_PORT) for member in self.members)
        file.write_text(BALANCING + "  bind %s:%d\n" % (address(BALANCER), CLIENT_PORT) + servers)
        return Host("haproxy", BALANCER, [HAPROXY, "-db", "-f", str(file)])
