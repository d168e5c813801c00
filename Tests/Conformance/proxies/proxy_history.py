"""Proxies in front of clusters that are restored, replaced, or joined by a stranger. Each kind of proxy runs in front of our members and
in front of Go's, which report only a cluster ID.

usage: proxy_history.py [part ...] [long]
"""
import json
import os
import shutil
import time
import urllib.request

from support.clusters import STEADY, Cluster
from support.fronts import ENV, FrontProcess, Watch, ctl, fetch, label
from support.lib import GO, GOCTL, OURCTL, OURS, Client, Score, Server, free_port, need, run, scratch, until, value

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
score = Score("proxy_history")
FAST = ["--heartbeat-interval", "50", "--election-timeout", "500", "--enable-v2"]


class Front:
    """A proxy that can be restarted with the same port and directory.

    `kind` is "http" or "grpc" for one of Go's commands. `etcd proxy` is "proxy" with client URLs, "peers" with peer URLs, or "tcp"."""

    def __init__(self, kind, members, *flags):
        self.kind, self.port, self.data = kind, free_port(), scratch("proxy")
        self.endpoint = self.pages = "127.0.0.1:%d" % self.port
        self.name = " ".join((kind,) + flags)
        by_clients = ["--listen-addr", self.endpoint, "--endpoints", ",".join(member.endpoint for member in members)]
        if kind in ("http", "peers"):
            initial = ",".join("m%d=http://127.0.0.1:%d" % (number, member.peer) for number, member in enumerate(members))
            flags = ("--initial-cluster", initial, *flags)
        if kind == "tcp":
            self.pages = "127.0.0.1:%d" % free_port()
        command = {
            "http": ["--proxy", "on", "--listen-client-urls", "http://" + self.endpoint, "--proxy-refresh-interval", "500", "--proxy-failure-wait", "500"],
            "grpc": ["grpc-proxy", "start", *by_clients],
            "proxy": ["proxy", *by_clients, "--refresh-interval", "0s"],
            "peers": ["proxy", "--listen-addr", self.endpoint, "--refresh-interval", "500ms", "--failure-wait", "500ms"],
            "tcp": ["proxy", "--tcp", *by_clients, "--refresh-interval", "0s", "--metrics-addr", self.pages, "--failure-wait", "500ms"]}[kind]
        self.arguments = [*command, "--data-dir", self.data, *flags]
        self.start()

    def start(self):
        self.running = FrontProcess([OURS] + self.arguments, self.port)

    def stop(self):
        self.running.process.terminate()
        self.running.process.wait(20)

    def metric(self, name):
        return value(fetch("http://%s/metrics" % self.pages)[1], name)

    def read(self, key=b"k", timeout=20, **fields):
        """The value, None without the key, or the text of an error. Each read has a new connection, which a gateway may send elsewhere."""
        client = Client(self.endpoint, options=[("grpc.use_local_subchannel_pool", 1)])
        result = client.attempt("KV/Range", key=key, timeout=timeout, **fields)
        client.close()
        return result[2] if result[0] == "error" else result[1].kvs[0].value if result[1].kvs else None

    def first_answer(self, **fields):
        """The first result that is no error, in a list. A wrong answer must not be hidden by a later right one."""
        return until(lambda: [found for found in [self.read(**fields)] if not isinstance(found, str)], 60)

    def saved_peers(self):
        with open(os.path.join(self.data, "proxy/cluster" if self.kind == "http" else "cluster")) as file:
            return sorted(json.load(file)["PeerURLs"])


def put(member, text, key=b"k"):
    client = Client(member.endpoint)
    client.call("KV/Put", key=key, value=text, wait=True)
    client.close()


def reinstall(member):
    """The machine comes back empty, as a cluster of its own."""
    member.kill()
    member.data, member.initial = scratch("data"), "%s=%s" % (member.name, member.peer_url)
    member.flags = FAST
    member.start()


def snapshot_of(member):
    """Takes a snapshot. The result restores it into the member's new data directory, with the same cluster ID."""
    snapshot, peer = scratch("snapshot"), "http://127.0.0.1:%d" % member.peer
    code, _, error = ctl(member.endpoint, "snapshot", "save", snapshot)
    assert code == 0, error

    def restore():
        # Reused revisions are the harder case for a proxy.
        tool = [OURCTL, "snapshot", "restore", "--bump-revision=0"] if member.binary == OURS else [GOCTL, "snapshot", "restore"]
        code, _, error = run([*tool, snapshot, "--name", member.name,
                              "--data-dir", member.data, "--initial-cluster", "%s=%s" % (member.name, peer),
                              "--initial-advertise-peer-urls", peer], env=ENV)
        assert code == 0, error
    return restore


def volume_of(member):
    """The same for a copy of the whole volume, which keeps its history."""
    member.stop()
    copy = shutil.copytree(member.data, scratch("volume"))
    member.start()
    return lambda: shutil.copytree(copy, member.data)


def go_back(member, fill_directory, writes):
    """The writes are made on another port, where no proxy sees them."""
    member.kill()
    member.data = scratch("data")
    fill_directory()
    if writes:
        port, member.client = member.client, free_port()
        member.start()
        for number in range(writes):
            put(member, b"x", b"other%d" % number)
        member.stop()
        member.client = port
    member.start()


def open_watch(front):
    watch = Watch(front.endpoint)
    watch.create(b"k")
    assert watch.next().created, front.name
    return watch


def restores(binaries=(OURS, GO), writes=8, save=snapshot_of):
    """After a restore, no proxy answers from what it remembers, open watches end as compacted, and new ones get their events."""
    for binary in binaries:
        member = Server(binary, flags=FAST)
        for key in (b"k", b"ns/k"):
            put(member, b"restored", key)
        saved = save(member)
        inner = Front("grpc", [member])
        sharing = [
            inner, Front("proxy", [inner], "--mirror", "all"), Front("proxy", [member], "--mirror", "k"),
            Front("proxy", [member], "--namespace", "ns/", "--mirror", "all"), Front("grpc", [member], "--experimental-serializable-ordering"),
            Front("grpc", [member], "--experimental-leasing-prefix", "owners/"), Front("peers", [member], "--mirror", "all")]
        stopped, plain_proxy = Front("proxy", [member], "--mirror", "all"), Front("http", [member], "--threads", "2")
        fronts = sharing + [stopped, plain_proxy]
        watches = [open_watch(front) for front in sharing]
        for key in (b"k", b"ns/k"):
            put(member, b"undone", key)
        for front, watch in zip(sharing, watches):
            assert watch.events(1)[0][3] == b"undone", front.name
        for front in fronts:
            assert front.read() == b"undone", front.name
            assert until(lambda: [front.read(serializable=True), front.read(serializable=True)] == [b"undone"] * 2), front.name
        assert until(lambda: stopped.metric("etcd_proxy_mirror_revision") >= 5)
        stopped.stop()

        v2_key = "http://%s/v2/keys/undone" % sharing[-1].endpoint
        urllib.request.urlopen(urllib.request.Request(v2_key, b"value=1", method="PUT"), timeout=10).close()
        assert fetch(v2_key + "?quorum=true")[0] == 200

        go_back(member, saved, writes)
        stopped.start()
        at = " at %s, %d writes ahead: " % (label(binary), writes)
        for front, watch in zip(sharing, watches):
            reply = watch.next(60)
            score.check(front.name + at + "the open watch ends as compacted",
                        getattr(reply, "canceled", False) and reply.compact_revision > 0, reply)
        for front in fronts:
            score.equal(front.name + at + "reads", front.first_answer() + front.first_answer(serializable=True), [b"restored"] * 2)
        score.equal("v2" + at + "the key is gone", fetch(v2_key)[0], 404)
        watches = [open_watch(front) for front in fronts]
        for key in (b"k", b"ns/k"):
            put(member, b"fresh", key)
        for front, watch in zip(fronts, watches):
            score.equal(front.name + at + "a new watch", [event[3] for event in watch.events(1)], [b"fresh"])
        if binary == OURS:
            own = json.loads(member.get("/history"))["history"]
            for front in fronts:
                score.equal(front.name + at + "/history is passed on", json.loads(fetch("http://%s/history" % front.endpoint)[1])["history"], own)
                score.check(front.name + at + "the metrics name the timeline",
                            until(lambda: own["timeline"] in fetch("http://%s/metrics" % front.endpoint)[1]))

        # A plain restart is no change of history.
        member.stop()
        member.start()
        put(member, b"later")
        put(member, b"later", b"ns/k")
        for front, watch in zip(sharing, watches):
            score.equal(front.name + at + "a watch outlasts a restart", [event[3] for event in watch.events(1)], [b"later"])
        for each in [front.running for front in fronts] + [member]:
            each.kill()


def rollbacks():
    """The same after the volume was rolled back, which no identity shows."""
    restores([OURS], save=volume_of)


def every_kind(members):
    return [Front("http", members), Front("http", members, "--threads", "2", "--proxy", "readonly"), Front("peers", members, "--mirror", "all"),
            Front("grpc", members), Front("grpc", members, "--endpoints-auto-sync-interval", "500ms"), Front("tcp", members)]


def json_read(front):
    request = urllib.request.Request("http://%s/v3/kv/range" % front.endpoint, b'{"key":"aw=="}')
    with urllib.request.urlopen(request, timeout=30) as reply:
        return [pair["value"] for pair in json.load(reply).get("kvs", [])]


def strangers():
    """One of three machines comes back empty. Running, restarted and new proxies all stay with the other two."""
    for binary in (OURS, GO):
        cluster = Cluster([binary] * 3, [*STEADY, "--enable-v2"])
        members, at = sorted(cluster.members, key=lambda member: member.peer_url), " at %s: " % label(binary)
        put(members[0], b"v")
        running, restarted = every_kind(members), [Front("http", members), Front("grpc", members)]
        for front in running + restarted:
            assert front.first_answer() == [b"v"], front.name
            assert until(lambda: front.metric("etcd_proxy_history_provisional") == 0), front.name
        for front in restarted:
            front.stop()
        cluster.lead(members[1])
        reinstall(members[0])
        for front in restarted:
            front.start()
        for front in running + restarted + [Front("http", members), Front("grpc", members), Front("tcp", members)]:
            score.check(front.name + at + "the stranger is counted", until(lambda: front.metric("etcd_proxy_history_refused_endpoints") == 1, 60))
            score.equal(front.name + at + "reads", [front.read() for _ in range(6)], [b"v"] * 6)
            if front.kind in ("http", "peers"):
                score.equal(front.name + at + "reads in JSON", [json_read(front) for _ in range(6)], [["dg=="]] * 6)
                score.equal(front.name + at + "the saved peers", front.saved_peers(), [member.peer_url for member in members])
            if front not in restarted:
                front.running.kill()

        # A proxy without a history that sees only these two cannot choose. One with a history does not leave it in a short outage.
        undecided = Front("grpc", members[:2])
        score.check("a tie" + at + "the health check says why", until(lambda: "different histories" in fetch("http://%s/health" % undecided.endpoint)[1]))
        score.check("a tie" + at + "reads fail", isinstance(undecided.read(timeout=3), str) and undecided.metric("etcd_proxy_history_undecided") == 1)
        for member in members[1:]:
            member.kill()
        for front in restarted:
            front.stop()
            front.start()
            score.check(front.name + at + "an outage is reported after a restart",
                        until(lambda: "no member of cluster" in fetch("http://%s/health" % front.endpoint)[1]))
            score.check(front.name + at + "reads fail meanwhile", isinstance(front.read(timeout=3), str))
        for member in members[1:]:
            # They must be back within the 30 seconds after which a proxy turns to the stranger.
            member.flags = FAST
            member.start(wait=False)
        for front in restarted:
            score.equal(front.name + at + "reads after the outage", front.first_answer(), [b"v"])
        for each in [front.running for front in restarted + [undecided]] + members:
            each.kill()


def recreated():
    """A cluster that is created again at the same address, with another token, is followed. Its cluster ID is found despite authentication."""
    for binary in (OURS, GO):
        member = Server(binary, flags=FAST)
        put(member, b"old")
        fronts = [Front("http", [member]), Front("grpc", [member]), Front("proxy", [member], "--mirror", "all", "--mirror-user", "root:pw")]
        for front in fronts:
            assert front.first_answer() == [b"old"], front.name
        member.kill()
        port, member.client, member.data = member.client, free_port(), scratch("data")
        member.flags += ["--initial-cluster-token", "second", "--bcrypt-cost", "4"]
        member.start()
        put(member, b"new")
        client = Client(member.endpoint)
        client.call("Auth/UserAdd", name="root", password="pw")
        client.call("Auth/UserGrantRole", user="root", role="root")
        cluster_id = client.call("Auth/AuthEnable").header.cluster_id
        member.stop()
        member.client = port
        member.start()
        token = (("token", Client(member.endpoint).call("Auth/Authenticate", name="root", password="pw").token),)
        for front in fronts:
            at = "%s at %s: " % (front.name, label(binary))
            score.equal(at + "reads", front.first_answer(metadata=token), [b"new"])
            score.check(at + "anonymous reads are refused", "user name is empty" in str(front.read(serializable=True)))
            score.check(at + "the metrics name the cluster", 'cluster="%x"' % cluster_id in fetch("http://%s/metrics" % front.endpoint)[1])
            front.running.kill()
        member.kill()


def long():
    """Restores that leave the cluster behind the proxies, and an outage that outlasts the wait for a minority."""
    restores(writes=0)
    restores([OURS], writes=0, save=volume_of)
    cluster = Cluster([OURS] * 3, [*STEADY, "--enable-v2"])
    members = cluster.members
    put(members[0], b"v")
    fronts = every_kind(members)
    for front in fronts:
        assert front.first_answer() == [b"v"], front.name
        assert until(lambda: front.metric("etcd_proxy_history_provisional") == 0), front.name
    cluster.kill()
    reinstall(members[0])
    put(members[0], b"stranger")
    for front in fronts:
        score.check(front.name + ": the only cluster is served in the end", until(lambda: front.read() == b"stranger", 120))
        score.equal(front.name + ": provisionally", front.metric("etcd_proxy_history_provisional"), 1)
    time.sleep(2)  # for a wrong member list to be installed and saved
    score.equal("the stranger's peers are not saved", fronts[0].saved_peers(), sorted(member.peer_url for member in members))
    for member in members[1:]:
        member.start(wait=False)
    for front in fronts:
        score.check(front.name + ": it returns to its members", until(lambda: front.read() == b"v", 60))
        score.equal(front.name + ": and stays", [front.read() for _ in range(6)], [b"v"] * 6)


score.run([restores, rollbacks, strangers, recreated], also={"long": long})
