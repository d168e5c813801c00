"""Clusters with a witness."""
import json
import os
import threading
import time
import urllib.error
import urllib.request

from support.clusters import Cluster, ClusterMember
from support.lib import OURS, free_port, start_all, until
from support.relays import Relay

REFUSAL = "etcdserver: this member is a witness and has no keys; use the client URL of another member"


def post(member, path, body, token=None):
    """(status, JSON) of a call of the JSON gateway."""
    request = urllib.request.Request(member.url + path, json.dumps(body).encode(), {"Authorization": token} if token else {})
    try:
        with urllib.request.urlopen(request, timeout=30) as reply:
            return reply.status, json.load(reply)
    except urllib.error.HTTPError as error:
        return error.code, json.load(error)


def facts(member):
    """The page /diagnosis of one of our members."""
    return json.loads(member.get("/diagnosis"))


def log_of(member):
    with open(member.log, errors="replace") as log:
        return log.read()


def files_of(member):
    return [os.path.join(folder, name) for folder, _, names in os.walk(member.data) for name in names]


class Switch(Relay):
    """A relay in front of a member's peer port. Traffic to and from a member that is cut off waits until it is back, as TCP's does."""

    # Connections whose first request has these bytes, in lower case, lose everything.
    lost_request = None
    # (bytes of a first request, other bytes): these connections lose only the pieces that have the other bytes.
    lost_content = None

    def __init__(self, member):
        self.member, self.first_bytes, self.polling = member, {}, {}
        hidden = free_port()
        member.flags += ["--listen-peer-urls", "http://127.0.0.1:%d" % hidden]
        super().__init__(member.peer, hidden)

    def swallows(self, piece, connection, is_reply):
        # Members name their peer URL in each request for a stream or with a message.
        head = self.first_bytes.setdefault(connection, piece[:1000].lower())
        cluster = self.member.cluster
        while lost := next((one for one in list(cluster.cut_off) if one is self.member or b"x-peerurls: " + one.peer_url.encode() in head), None):
            # Members keep reconnecting during a partition. If each of these hundreds of threads polled, they would starve the test.
            with self.polling.setdefault(lost, threading.Lock()):
                while lost in cluster.cut_off:
                    time.sleep(0.02)
        if self.lost_content and self.lost_content[0] in head and self.lost_content[1] in piece:
            return True
        return self.lost_request and self.lost_request in head


class WitnessCluster(Cluster):
    """Members with data and a witness, started from one --initial-cluster. `members` and `up()` have only those with data, so that
    `Load`, `leader()` and `is_equal()` work as in any cluster. `witness` is apart.

    `flags` are for all, `own` has more flags by member name (m0, m1 ..., w). Without `witness` there is none until `add_witness()`.
    In a `relayed` cluster the members in the set `cut_off` reach no peer."""

    def __init__(self, binaries=(OURS, OURS), flags=(), own={}, witness=True, relayed=False, peer_scheme="http", places={}, witness_binary=OURS):
        self.flags, self.peer_scheme, self.pair = list(flags), peer_scheme, None
        self.members = [ClusterMember(self, "m%d" % i, binary, data=places.get(i), flags=own.get("m%d" % i, ())) for i, binary in enumerate(binaries)]
        self.made = len(self.members)
        self.witness = ClusterMember(self, "w", witness_binary, flags=["--witness", *own.get("w", ())]) if witness else None
        self.cut_off = set()
        self.relays = [Switch(member) for member in self.everyone] if relayed else []
        start_all(self.everyone, 40)

    @property
    def everyone(self):
        return self.members + ([self.witness] if self.witness else [])

    @property
    def initial(self):
        return ",".join("%s=%s" % (member.name, member.peer_url) for member in self.everyone)

    def change(self, path, body):
        """A change of members through the JSON gateway, repeated while the members have not been connected for long enough."""
        replies = []

        def is_decided():
            replies.append(post(self.leader(), "/v3/cluster/member/" + path, body))
            return "unhealthy cluster" not in str(replies[-1])
        until(is_decided, 40)
        return replies[-1]

    def add_witness(self, flags=(), start=True):
        """Adds the witness to the running cluster. A leader of Go's adds it as a plain voter."""
        until(lambda: all("not_decided" not in member.get("/version") for member in self.up()))
        witness = ClusterMember(self, "w", OURS, state="existing", flags=["--witness", *flags])
        status, reply = self.change("add", {"peerURLs": [witness.peer_url], **({"isWitness": True} if self.leader().is_ours else {})})
        assert status == 200, reply
        self.witness = witness
        witness.initial = self.initial
        return witness.start() if start else witness

    def settle(self, seconds=60):
        """Waits until the cluster can lose any member: all have caught up, and the leader does not rely on the witness. Returns the leader."""
        def is_level():
            leader = self.leader()
            if leader.is_ours and facts(leader).get("reliesOnWitness"):
                return None
            index = leader.status().raftIndex
            others = [member for member in self.everyone if member.is_up()]
            return until(lambda: all(member.status().raftAppliedIndex >= index for member in others), 5) and leader
        leader = until(is_level, seconds)
        assert leader, "the members do not catch up\n" + self.tails()
        return leader

    def tails(self, lines=15):
        return "\n".join("== %s (%s)\n%s" % (member.name, member.binary, member.tail(lines)) for member in self.everyone if member.process)

    def kill(self):
        for member in self.everyone:
            member.kill()
        for relay in self.relays:
            relay.close()
