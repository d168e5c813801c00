"""Our members beside Go etcd 3.6 and 3.7, which end at entries that they cannot read.

usage: beside_36_and_37.py [part ...]

GO_ETCD_36 and GO_ETCD_37 name the programs. `told` needs neither.
"""
import socket
import threading
import time

from support import originals
from support.clusters import Application, Cluster
from support.lib import OURS, Score, message, until
from support.proxies import ask
from migration import change, reaches


def later(release):
    return originals.programs(release)[0]


def v2_put(member, key="a"):
    return ask(member.client, "PUT", "/v2/keys/%s?value=1&ttl=600" % key)


class Clients:
    """v3 writers, and a v2 client at each member of ours. At the end no process has ended, and nothing acknowledged is lost."""

    def __init__(self, score, cluster):
        self.score, self.cluster = score, cluster
        self.written, self.read = set(), set()

    def __enter__(self):
        self.load = Application(self.cluster)
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.load.ending.wait(0.05):
            for member in [member for member in self.cluster.up() if member.is_ours]:
                try:
                    self.written.add(v2_put(member).status)
                    self.read.add(ask(member.client, "GET", "/v2/keys/?quorum=true").status)
                except (OSError, EOFError, IndexError, ValueError):
                    pass  # the member is being replaced

    def __exit__(self, *failure):
        self.score.check("writes go on", self.load.resumes())
        self.load.stop()
        self.score.equal("no process has ended", self.cluster.up(), self.cluster.members)
        self.score.equal("no error in %d puts" % self.load.count, self.load.errors, [])
        self.score.equal("nothing is lost", [lost for lost in map(self.load.lost, self.cluster.members) if lost], [])
        self.score.check("the keys are equal", self.cluster.is_equal())
        self.score.check("v2 reads are answered, writes refused", 200 in self.read and self.written == {400}, (self.read, self.written))
        print("%d puts" % self.load.count)


def told(score):
    """A peer that tells a later version stops v2 writes, also while it is down and the others restart."""
    cluster = Cluster([OURS] * 3)
    first, _, last = cluster.members
    header, gone = first.status().header, last.member_id
    last.stop()
    with socket.create_connection(("127.0.0.1", first.peer)) as stream:
        stream.sendall(b"GET /raft/stream/message/%x HTTP/1.1\r\nHost: a\r\nX-Server-Version: 3.6.14\r\nX-Raft-To: %x\r\n"
                       b"X-Etcd-Cluster-ID: %x\r\n\r\n" % (gone, header.member_id, header.cluster_id))
        stream.recv(100)
    for when in ("at once", "after a restart"):
        reply = v2_put(first)
        score.check("refused " + when, reply.status == 400 and b"member m2 (%x) runs etcd 3.6.14" % gone in reply.body, reply.body)
        score.equal("a quorum read " + when, ask(first.client, "GET", "/v2/keys/?quorum=true").status, 200)
        first.stop()
        first.start()
    last.start()
    score.check("accepted once it is replaced", until(lambda: v2_put(first).status == 201))


def there_and_back(score):
    """Go 3.6 → ours → Go 3.6."""
    cluster = Cluster([later("3.6")] * 3)
    reaches(score, cluster, "Go", "3.6.0")
    with Clients(score, cluster):
        change(score, cluster, OURS, "to ours")
        change(score, cluster, later("3.6"), "to Go")


def upgraded(score):
    """Two Go members go from 3.6 to 3.7 beside one of ours, which restarts and leads afterwards."""
    cluster = Cluster([later("3.6")] * 3)
    reaches(score, cluster, "Go", "3.6.0")
    with Clients(score, cluster):
        for place, binary in ((0, OURS), (1, later("3.7")), (2, later("3.7")), (0, OURS), (1, later("3.7"))):
            cluster.restart(cluster.members[place], binary)
            cluster.lead(cluster.members[0])
            time.sleep(1)


def founded(score):
    """A new cluster of three releases, whoever leads."""
    cluster = Cluster([OURS, later("3.6"), later("3.7")])
    with Clients(score, cluster):
        for member in cluster.members:
            cluster.lead(member)
            time.sleep(1)
        reaches(score, cluster, "mixed", "3.5.0")


def joining(score):
    """Go members join a cluster whose log has v2 requests. They get a snapshot instead."""
    for release in ("3.6", "3.7"):
        cluster = Cluster([OURS])
        first = cluster.members[0]
        v2_put(first)
        ask(first.client, "DELETE", "/v2/keys/a")
        first.call("KV/Put", key=b"a")
        new = cluster.add(later(release))
        new.wait_ready(30)
        cluster.restart(new, new.binary)
        score.check("Go %s has the keys" % release, cluster.is_equal())
        cluster.kill()


def downgraded(score):
    """What our messages advise works: from 3.7 down to 3.6 for a member of ours, and on to 3.5 for v2 keys."""
    cluster = Cluster([later("3.7")] * 3)
    reaches(score, cluster, "Go", "3.7.0")
    cluster.retry("Maintenance/Downgrade", message("DowngradeRequest")(action=1, version="3.6"))
    reaches(score, cluster, "Go", "3.6.0")
    with Clients(score, cluster):
        for member in cluster.members:
            cluster.restart(member, OURS)
            time.sleep(1)
    cluster.retry("Maintenance/Downgrade", message("DowngradeRequest")(action=1, version="3.5"))
    score.check("v2 writes are accepted", until(lambda: v2_put(cluster.members[0]).status == 201))


Score("beside_36_and_37").run([told], also={part.__name__: part for part in (there_and_back, upgraded, founded, joining, downgraded)})
