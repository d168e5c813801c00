"""An etcd under imitated API servers of Kubernetes: the same replies as Go's etcd gives them, and nothing lost when the leader is killed."""
from support.controlplane import *
from support.clusters import STEADY, Cluster
from support.history import History, first_difference, judge

need(OURS, "our etcd")


class Both:
    """Sends each request to two members, and compares their replies."""
    listed = Session.listed

    def __init__(self, servers):
        self.clients, self.leases, self.sent = [Client(server.endpoint) for server in servers], 1000, 0

    def call(self, name, path, request):
        self.sent += 1
        if name == "lease":
            self.leases += 1
            request.ID = self.leases
        replies = [client.call(path, request) for client in self.clients]
        texts = list(map(plain, replies))
        assert texts[0] == texts[1], "%s, call %d: %s\nours: %s\ntheirs: %s" % (name, self.sent, request, *texts)
        return replies[0]


def told(server, name, since, until, plan):
    """All events of a resource between two revisions."""
    cache, poller = Cache(0, name, dict(plan, ports=[server.client])), select.epoll()
    cache.revision = since
    cache.connect(poller)
    while cache.revision < until:
        cache.request_progress()
        if poller.poll(0.1):
            assert cache.read(), cache.faults
    cache.connection.close()
    return cache.events


def calls(score):
    """The calls of one API server, in the same order to ours and to Go etcd 3.5."""
    need_newer()
    servers = [Server(binary) for binary in (OURS, NEWER)]
    plan = dict(PLAN, ports=[0], resources=8, callers=1, size=40, page=20, ttl=100000, compaction=1e9)
    caller = Caller(0, plan)
    caller.session = both = Both(servers)
    for key in keys(8, 300):
        both.call("create", "KV/Txn", guarded(key, 0, put(key, content(1, b"start", 40)), reads=False))
    caller.load()
    for number in range(800):
        caller.step()
        if number % 200 == 199:
            caller.compact()
    score.check("the replies are equal", both.sent > 800, both.sent)
    since = caller.compacted[1] - 50
    until = both.call("get", "KV/Range", get(COMPACT_KEY)).header.revision
    for name in resources(8):
        ours, theirs = (told(server, name, since, until, plan) for server in servers)
        score.check("events of " + name, ours == theirs, first_difference(ours, theirs))


def killed(score):
    """Three members under 40 watches and four callers; the leader is killed and comes back, twice."""
    cluster = Cluster([OURS] * 3, STEADY)
    plane = ControlPlane(cluster, ttl=5, compaction=2)
    for _ in range(2):
        time.sleep(1)
        leader = cluster.leader()
        leader.kill()
        cluster.leader()
        time.sleep(1)
        leader.start()
    plane.stop()
    events, lists = judge(score, "a killed leader", plane.caches, plane.reports, plane.lists)
    print("kubernetes: %d events for each API server, %d lists" % (events, lists))
    # The check itself: one event less must show.
    busiest = max(plane.caches, key=lambda cache: len(cache["events"]))
    score.check("a lost event would be noticed", History([busiest, dict(busiest, events=busiest["events"][1:])]).faults())
    score.check("a killed leader: every watch saw the last revision", all(cache["revision"] >= plane.lists[-1][1] for cache in plane.caches))
    score.check("a killed leader: HashKV is equal", cluster.is_equal(), cluster.hashes())


if __name__ == "__main__":
    Score("kubernetes_calls").run([calls, killed])
