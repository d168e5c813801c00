"""The kinds of endpoints that clients call. The cases of `acceptance_cases/` are asked at each of them: `acceptance.py --at KIND`.

A kind is made as a single member is, from a program and its flags. Its `served` is the address that clients call, and `binary` the program
that answers there. `GO` may be any release of etcd.

Scripts with cases of their own call `ours()` for the server that is compared with Go's; it takes `--at KIND` too.
"""
import os
import sys
import urllib.request

from support.clusters import STEADY, Cluster
from support.fronts import FrontProcess, etcd_proxy, proxy
from support.lib import GO, OURS, Server, free_port, release, until
from support.proxies import Proxy
from support.readonly_fronts import BehindReadOnlySharingProxy, BehindReadOnlyProxy, BehindReadOnlyProxyWithUsers
from support.table import PATIENCE, Twin, with_version

# How often a lane or script may ask Go etcd again. Each time replays the earlier cases, which is too slow if many really differ.
GO_REPETITIONS = 3


class Fronted(Twin):
    """A single member of ours behind a front end of ours, which is not started anew with the member."""
    front = None

    def start(self, wait=True):
        super().start(wait)
        self.front = self.front or self.begin()
        return self

    @property
    def served(self):
        return self.front.endpoint


class BehindGRPCProxy(Fronted):
    def begin(self):
        return proxy(OURS, self.endpoint)


class BehindNamespace(Fronted):
    def begin(self):
        return proxy(OURS, self.endpoint, "--namespace", "tenant/")


class BehindMirror(Fronted):
    """The proxy answers reads and watches itself."""
    lagging = "copy"

    def catch_up(self, client):
        revision = client.call("KV/Range", key=b"\0", timeout=PATIENCE).header.revision
        assert until(lambda: client.call("KV/Range", key=b"\0", serializable=True).header.revision >= revision, PATIENCE), "the mirror lags"

    def begin(self):
        return etcd_proxy(self.endpoint, "--mirror", "all")


class BehindHTTPProxy(Fronted):
    def begin(self):
        front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % self.peer])
        front.wait_endpoints()
        return front


class BehindGateway(Fronted):
    def begin(self):
        port = free_port()
        return FrontProcess([OURS, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", self.endpoint], port)


class Follower:
    """The follower in a cluster of two."""
    leads, follows = OURS, OURS

    def __init__(self, binary, flags=(), env=None):
        self.binary = self.follows
        self.cluster = Cluster([self.leads, self.follows], flags=flags)
        leader, follower = self.cluster.members
        self.cluster.lead(leader)
        for member in self.cluster.members:
            with_version(member)
        self.served = follower.endpoint

    def kill(self):
        self.cluster.kill()


class FollowerOfGo(Follower):
    leads = GO
    # A Go leader answers forwarded lease calls without waiting for entries that its follower has already applied.
    lagging = "leader"

    def catch_up(self, client):
        self.cluster.members[0].call("KV/Range", key=b"\0", timeout=PATIENCE)


class GoFollower(Follower):
    follows = GO


KINDS = {
    "member": Twin, "follower": Follower, "follower-of-go": FollowerOfGo, "go-follower": GoFollower, "grpc-proxy": BehindGRPCProxy, "mirror": BehindMirror,
    "http-proxy": BehindHTTPProxy, "gateway": BehindGateway, "readonly-proxy": BehindReadOnlyProxy,
    "readonly-proxy-with-users": BehindReadOnlyProxyWithUsers, "readonly-sharing-proxy": BehindReadOnlySharingProxy, "namespace": BehindNamespace,
}
# Groups of cases that say the same at every kind of endpoint. The others are about the member itself: its flags, restarts, connections.
GROUPS = ("KV", "TXN", "WATCH", "LEASE")
EXCEPT = {
    # The mirror's history outlives a compaction of the cluster, so what is gone there is answered here.
    "mirror": {"WATCH-10 previous pairs that a compaction took"},
    "namespace": {
        # Hashes cover the prefix.
        "KV-22 physical compaction", "KV-23, MAINT-10 hashes follow every write",
        # An open range gets an end, so the member sees that it overlaps a put. The same happens behind Go etcd's proxy.
        "TXN-07, ERR-06 keys given twice",
        # The empty key is valid in a namespace; see docs/differences.md.
        "KV-09 serializable reads", "KV-13, ERR-01 empty keys", "KV-16, ERR-02, ERR-03 keeping the value", "TXN-08, ERR-02 operations that say nothing",
        "TXN-08, 09 what the request alone shows is refused on either branch"},
}


def is_asked(kind, lane, case):
    """Whether a case is asked at this kind of endpoint. A lane with flags is about the member's own; one that continues needs all its cases."""
    return (lane.serves and not lane.flags and not lane.continues and case.name.split("-")[0] in GROUPS and case.name not in EXCEPT.get(kind, ())
            and lane.name not in ("restart", "three members"))


def option(name):
    """Takes an option with its value from the script's arguments."""
    if name not in sys.argv:
        return None
    place = sys.argv.index(name)
    value = sys.argv[place + 1]
    del sys.argv[place:place + 2]
    return value


AT = option("--at")
if AT and not issubclass(KINDS[AT], Twin):
    # These kinds are clusters. The variable also reaches the Go member that they are compared with, which needs the same minimum TTL.
    os.environ["ETCD_ELECTION_TIMEOUT"] = STEADY[1]


def has_compaction_hashes():
    """Whether HashKV at the revision of a compaction returns the earlier hash without a flag: with several members, from cluster version 3.5 on."""
    kind = KINDS[AT or "member"]
    return release(GO) != "3.4" if kind in (FollowerOfGo, GoFollower) else not issubclass(kind, Twin)


class Endpoint:
    """Another kind of endpoint, with what scripts use of a `Server`."""

    def __init__(self, kind, flags):
        self.behind = KINDS[kind](OURS, flags=flags)
        self.binary, self.endpoint = self.behind.binary, self.behind.served
        self.client = int(self.endpoint.rsplit(":", 1)[1])
        self.url = "http://" + self.endpoint

    def get(self, path, timeout=PATIENCE):
        with urllib.request.urlopen(self.url + path, timeout=timeout) as reply:
            return reply.read().decode()

    def kill(self):
        self.behind.kill()


def ours(flags=()):
    """What stands for ours in a comparison: a single member, if the script's arguments name no other kind of endpoint."""
    return Endpoint(AT, flags) if AT else with_version(Server(OURS, flags=flags))


def answer_of(function, client):
    try:
        return function(client)
    except Exception as error:  # a crash of one side is a difference, not the end
        return "raised %r" % error


def compare_cases(score, cases, our_client, connect):
    """Compares what each (name, function) answers at ours and at Go etcd. `connect` makes a client of a server. Returns the client of Go etcd.

    Ours is asked once. Go etcd has races of its own, so after a difference a new Go member replays the cases up to that one."""
    go, repetitions = with_version(Server(GO)), 0
    client = connect(go)
    for number, (name, function) in enumerate(cases):
        mine, theirs = answer_of(function, our_client), answer_of(function, client)
        while mine != theirs and repetitions < GO_REPETITIONS:
            repetitions += 1
            print("REPEATED: %s at Go etcd alone, which answered differently" % name, flush=True)
            go.kill()
            go = with_version(Server(GO))
            client = connect(go)
            theirs = [answer_of(each, client) for _, each in cases[:number + 1]][-1]
        if str(mine).startswith("raised"):
            score.check(name, False, mine)
        elif isinstance(mine, list) and isinstance(theirs, list) and len(mine) == len(theirs):
            for index, (a, b) in enumerate(zip(mine, theirs)):
                score.equal("%s [%d]" % (name, index), a, b)
        else:
            score.equal(name, mine, theirs)
    return client
