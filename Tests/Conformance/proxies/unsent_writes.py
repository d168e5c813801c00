"""The trailer x-etcd-unsent marks a failed write that no member can have executed, and no other.

usage: unsent_writes.py [part ...]
"""
from concurrent.futures import ThreadPoolExecutor

import grpc

from support.clusters import Cluster
from support.fronts import proxy
from support.lib import OURS, Client, Score, Server, free_port, until
from support.proxies import Proxy
from support.relays import Relay

score = Score("unsent_writes")


class Cutter(Relay):
    """Breaks the connection that has delivered a write of the key `doomed`, before the reply."""
    doomed = frozenset()

    def swallows(self, piece, connection, is_reply):
        if is_reply and connection in self.doomed:
            raise OSError
        if not is_reply and b"doomed" in piece:
            self.doomed |= {connection}
        return False


def put(server, key=b"k", metadata=None):
    try:
        Client(server.endpoint).call("KV/Put", key=key, metadata=metadata)
    except grpc.RpcError as error:
        return "unsent" if ("x-etcd-unsent", "true") in error.trailing_metadata() else "unknown"
    return "ok"


def proxies():
    port = free_port()
    endpoint = "127.0.0.1:%d" % port
    member = Server(OURS, flags=["--advertise-client-urls", "http://" + endpoint])
    Cutter(port, member.client)
    fronts = {"HTTP proxy": Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer]), "gRPC proxy": proxy(OURS, endpoint),
              "leasing proxy": proxy(OURS, endpoint, "--experimental-leasing-prefix", "owners/")}
    fronts["proxy behind a proxy"] = proxy(OURS, fronts["gRPC proxy"].endpoint)
    for name, front in fronts.items():
        assert until(lambda: put(front) == "ok"), name
        score.equal("%s: a write whose reply is lost has no mark" % name, put(front, b"doomed"), "unknown")
    member.kill()
    # The first write may still leave on a connection whose end the proxy has not seen.
    results = ThreadPoolExecutor().map(lambda front: until(lambda: put(front) == "unsent", 20), fronts.values())
    for name, is_marked in zip(fronts, results):
        score.check("%s: a write during an outage is marked" % name, is_marked)


def member():
    left, lost = Cluster([OURS, OURS]).members
    lost.kill()
    assert until(lambda: left.status().leader == 0)
    score.equal("a write that requires a leader is marked", put(left, metadata=[("hasleader", "true")]), "unsent")


score.run([proxies, member])
