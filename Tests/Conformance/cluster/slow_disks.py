"""A slow disk that completes its writes causes no election and fails no health check, however often it is observed.

usage: slow_disks.py [case ...]

`sweep` uses the default election timeout, which leaves little room for a busy machine.
"""
import collections
import concurrent.futures
import itertools
import time
import urllib.error
import urllib.request

from support.clusters import STEADY, Cluster
from support.faults import Faults
from support.fronts import proxy
from support.lib import OURS, Client, Score, need, until
from support.proxies import Proxy
from support.witnesses import WitnessCluster

need(OURS, "our etcd")
PATHS = ["/metrics", "/health", "/readyz", "/livez", "/status/cluster", "/diagnosis/cluster"]
# A Raft snapshot needs three fsyncs in a row.
FLAGS = ["--snapshot-count", "10"]


def problem(url):
    try:
        urllib.request.urlopen("http://" + url, timeout=30).read()
    except urllib.error.HTTPError as error:
        return "%s: %s" % (url, error.read())
    return None


class SlowCluster:
    def __init__(self, cluster):
        self.cluster, self.faults = cluster, Faults()
        members = cluster.members + ([cluster.witness] if isinstance(cluster, WitnessCluster) else [])
        for member in members:
            member.stop()
            member.env = self.faults.env
            member.start()
        self.urls = [member.endpoint + path for member in members for path in PATHS]

    def add_proxies(self):
        http = Proxy(OURS, "readonly", [member.peer_url for member in self.cluster.members])
        http.wait_endpoints(len(self.cluster.members))
        fronts = [http, proxy(OURS, [member.endpoint for member in self.cluster.members])]
        self.urls += [front.endpoint + path for front in fronts for path in ("/readyz", "/health")]
        return self

    def set_latency(self, milliseconds):
        for call in ("sync", "fsync"):
            self.faults.set(call, milliseconds)

    def observe(self, milliseconds, is_busy, seconds):
        """Returns the number of elections, and the failed checks."""
        self.set_latency(0)
        assert until(lambda: not any(map(problem, self.urls)), 60), self.cluster.tails()
        leader = self.cluster.leader()
        term, failures, end = leader.status().raftTerm, collections.Counter(), time.monotonic() + seconds
        self.set_latency(milliseconds)

        def poll(url):
            while time.monotonic() < end:
                failures.update(filter(None, [problem(url)]))
                time.sleep(0.4)

        def write(number):
            client = Client(leader.endpoint)
            while is_busy and time.monotonic() < end:
                time.sleep(0.1 * number)
                client.attempt("KV/Put", key=b"k", timeout=5)
        with concurrent.futures.ThreadPoolExecutor(len(self.urls) + 4) as pool:
            list(itertools.chain(pool.map(poll, self.urls), pool.map(write, range(1, 5))))
        return max(member.status().raftTerm for member in self.cluster.members) - term, dict(failures)

    def check(self, score, latencies, seconds):
        for milliseconds, is_busy in itertools.product(latencies, (False, True)):
            score.equal("%s with fsyncs of %d ms: no election and no failed check" % ("busy" if is_busy else "idle", milliseconds),
                        self.observe(milliseconds, is_busy, seconds), (0, {}))
        self.cluster.kill()


def long_timeout(score):
    """Two fsyncs in a row exceed the election timeout. The longer heartbeat interval gives reads more time on a busy machine."""
    SlowCluster(Cluster([OURS] * 3, FLAGS + STEADY + ["--heartbeat-interval", "800"])).check(score, [2200], 15)


def sweep(score):
    SlowCluster(Cluster([OURS] * 3, FLAGS)).add_proxies().check(score, [1, 100, 400, 600, 800], 15)


def other_clusters(score):
    SlowCluster(WitnessCluster(flags=FLAGS)).check(score, [800], 15)
    SlowCluster(Cluster([OURS], FLAGS)).check(score, [800], 15)
    SlowCluster(Cluster([OURS] * 3, FLAGS + STEADY)).add_proxies().check(score, [3200], 25)


def equally_bad(score):
    """Each fsync exceeds the election timeout, so every member is unfit at times, and none is a better leader."""
    slow = SlowCluster(Cluster([OURS] * 3, FLAGS))
    score.equal("leadership stays", [slow.observe(1500, is_busy, 15)[0] for is_busy in (False, True)], [0, 0])
    slow.cluster.kill()


Score("slow_disks").run([long_timeout], also={case.__name__: case for case in (sweep, other_clusters, equally_bad)})
