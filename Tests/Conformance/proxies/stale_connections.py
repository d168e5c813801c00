"""A proxy leaves connections that stay open but lead nowhere, and keeps those to a member that is only paused.

usage: stale_connections.py [part ...]
"""
import signal

from support.fronts import Watch, etcd_proxy, proxy
from support.lib import OURS, Client, Score, Server, free_port, message, until
from support.proxies import Proxy
from support.relays import Relay

score = Score("stale_connections")


class Firewall(Relay):
    """Silently drops everything on the connections that existed at `drop_open_flows`."""
    dropped = 0

    def drop_open_flows(self):
        self.dropped = self.count

    def swallows(self, piece, connection, is_reply):
        return connection <= self.dropped


def behind_firewall():
    port = free_port()
    member = Server(OURS, flags=["--advertise-client-urls", "http://127.0.0.1:%d" % port])
    return member, Firewall(port, member.client), "127.0.0.1:%d" % port


def fronts(member, endpoint):
    peers = ["http://127.0.0.1:%d" % member.peer]
    return {"HTTP proxy": Proxy(OURS, "readonly", peers, ["--threads", "1"]), "HTTP proxy with threads": Proxy(OURS, "on", peers, ["--threads", "2"]),
            "gRPC proxy": proxy(OURS, endpoint), "mirror": etcd_proxy(endpoint, "--mirror", "all")}


def dropped_flows():
    member, firewall, endpoint = behind_firewall()
    found = fronts(member, endpoint)
    clients = [(name, Client(front.endpoint)) for name, front in found.items() for _ in range(2)]
    for name, client in clients:
        score.check("%s: reads work at first" % name, until(lambda: client.attempt("KV/Range", key=b"k")[0] == "ok"))
    watch = Watch(found["gRPC proxy"].endpoint)
    watch.create(b"k")
    score.check("a watch is open", watch.next(20).created)
    firewall.drop_open_flows()
    Client(member.endpoint).call("KV/Put", key=b"k", value=b"v")
    # The keepalive pings would end these connections only after 30 s. A read that is under way goes to the new connection.
    reads = [(name, client.stubs["KV/Range"][1].future(client.stubs["KV/Range"][0](key=b"k"), timeout=25)) for name, client in clients]
    for name, read in reads:
        score.check("%s: a read is answered" % name, read.exception() is None and read.result().count == 1, read.exception())
    score.equal("the watch goes on", [event[3] for event in watch.events(1, 20)], [b"v"])


def paused_member():
    """Silence alone closes nothing: the stream that waits is answered when the member resumes."""
    member, firewall, endpoint = behind_firewall()
    client = Client(proxy(OURS, endpoint).endpoint)
    lease = client.call("Lease/LeaseGrant", TTL=600).ID
    member.process.send_signal(signal.SIGSTOP)
    before = firewall.count
    renewals = client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=lease)]), timeout=60, metadata=[("token", "any")])
    score.check("the proxy tries new connections", until(lambda: firewall.count >= before + 2, 30))
    member.process.send_signal(signal.SIGCONT)
    score.equal("the renewal succeeds", next(renewals).TTL, 600)


score.run([dropped_flows, paused_member])
