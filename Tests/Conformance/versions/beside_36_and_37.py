"""Our members beside Go etcd 3.6 and 3.7, which end at entries that they cannot read.

usage: beside_36_and_37.py [part ...]

GO_ETCD_36 and GO_ETCD_37 name the programs. `told`, `alone` and `features` need neither.
"""
import json
import os
import socket
import threading
import time

from support import originals
from support.clusters import PATIENT_ETCDCTL, STEADY, Application, Cluster
from support.lib import OURCTL, OURS, OURUTL, Client, Score, Server, message, run, scratch, until
from support.proxies import ask
from migration import change, reaches

os.environ.update(PATIENT_ETCDCTL)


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
    cluster = Cluster([OURS] * 3, STEADY)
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


def there_and_back(score, release="3.6"):
    """Go → ours → Go, by new members. They get the state as a snapshot."""
    cluster = Cluster([later(release)] * 3, flags=["--snapshot-count", "100", "--snapshot-catchup-entries", "10"])
    reaches(score, cluster, "Go", release + ".0")
    with Clients(score, cluster):
        change(score, cluster, OURS, "to ours")
        reaches(score, cluster, "ours", release + ".0")
        change(score, cluster, later(release), "to Go")


def there_and_back_37(score: Score) -> None:
    there_and_back(score, "3.7")


def swap(cluster: Cluster, member: Server, release: str) -> None:
    """Starts Go's etcd from the directory of a member of ours."""
    member.stop()
    code, _, said = run([OURUTL, "migrate", "--data-dir", member.data, "--target-version", release])
    assert code == 0, said
    member.binary = later(release)
    member.start()


def in_place(score: Score) -> None:
    """Go → ours → Go on the same directories, each new program leading once. Also from a cluster that ours founded."""
    for first, release in ((later("3.6"), "3.6"), (later("3.7"), "3.7"), (OURS, "3.7")):
        cluster: Cluster = Cluster([first] * 3, STEADY)
        reaches(score, cluster, "at first", "3.5.0" if first == OURS else release + ".0")
        load: Application = Application(cluster)
        for member, is_back in [(member, is_back) for is_back in (False, True) for member in cluster.members]:
            swap(cluster, member, release) if is_back else cluster.restart(member, OURS)
            cluster.lead(member)
            score.check(f"{release}: writes go on, and the keys are equal", load.resumes() and cluster.is_equal(), cluster.tails())
        reaches(score, cluster, "at last", release + ".0")
        load.stop()
        score.equal(f"{release}: no error, and nothing is lost", (load.errors, [load.lost(member) for member in cluster.members]), ([], [{}] * 3))
        cluster.kill()


def snapshots(score: Score) -> None:
    """A snapshot of either program is restored by the tool of the other, and served by it."""
    for release in ("3.6", "3.7"):
        go_tool: str = os.path.join(os.path.dirname(later(release)), "etcdutl")
        for source, tool, target in ((OURS, go_tool, later(release)), (later(release), OURUTL, OURS), (OURS, OURUTL, later(release))):
            member, file, data = Server(source), scratch("snapshot"), scratch("data")
            Client(member.endpoint).call("KV/Put", key=b"kept", value=b"1")
            assert run([OURCTL, "--endpoints", member.endpoint, "snapshot", "save", file])[0] == 0
            member.kill()
            code, _, said = run([tool, "snapshot", "restore", file, "--data-dir", data])
            score.check(f"{tool} restores a snapshot of {source}", code == 0, said)
            score.equal(f"{target} serves it", Client(Server(target, data=data).endpoint).call("KV/Range", key=b"kept").count, 1)


def failing_ranges(score: Score) -> None:
    """In a cluster of 3.7 every member refuses a transaction with a range that fails. Go's members propose those without a check."""
    cluster: Cluster = Cluster([later("3.7"), OURS, OURS], STEADY)
    reaches(score, cluster, "mixed", "3.7.0")
    operation = message("RequestOp")
    both: list = [operation(request_range=message("RangeRequest")(key=b"a", revision=99)), operation(request_put=message("PutRequest")(key=b"a"))]
    for member in cluster.members:
        score.equal(f"refused at {member.name}", Client(member.endpoint).attempt("KV/Txn", success=both)[:2], ("error", 11))
    score.equal("nobody has written", [member.call("KV/Range", key=b"a").count for member in cluster.members], [0] * 3)


def downgrade(cluster: Cluster, *words: str) -> tuple[int, str, str]:
    return run([OURCTL, "--endpoints", cluster.endpoints, "downgrade", *words])


def targets(cluster: Cluster) -> set[str]:
    """The targets of a downgrade that the members tell."""
    statuses: list = json.loads(run([OURCTL, "--endpoints", cluster.endpoints, "endpoint", "status", "-w", "json"])[1])
    return {row["Status"].get("downgradeInfo", {}).get("targetVersion", "") for row in statuses}


def down_and_up(score: Score) -> None:
    """A mixed cluster goes from 3.7 to 3.6 and back, by `cancel` and by Go members of 3.6 that come and go, whoever leads."""
    for leader in (0, 1):
        cluster: Cluster = Cluster([later("3.7"), OURS, OURS], flags=STEADY + ["--downgrade-check-time", "1s"])
        go: Server = cluster.members[0]
        reaches(score, cluster, "mixed", "3.7.0")
        cluster.lead(cluster.members[leader])
        score.check("no Go member goes down two versions", downgrade(cluster, "enable", "3.5")[0] != 0)
        with Clients(score, cluster):
            for words, version in ((["enable", "3.6"], "3.6.0"), (["cancel"], "3.7.0"), (["enable", "3.6"], "3.6.0")):
                score.equal(f"downgrade {words}", downgrade(cluster, *words)[0], 0)
                reaches(score, cluster, words[0], version)
            score.check("Go's store is ready", until(lambda: json.loads(go.get("/version"))["storage"] == "3.6.0"))
            cluster.restart(go, later("3.6"))
            cluster.lead(cluster.members[leader])
            score.check("the downgrade ends", until(lambda: targets(cluster) == {""}), targets(cluster))
            cluster.restart(go, later("3.7"))
            cluster.lead(cluster.members[leader])
            reaches(score, cluster, "upgraded", "3.7.0")
        cluster.kill()


def alone(score: Score) -> None:
    """Without Go members a cluster stays at the version that it prefers, and an operator can take it to any other."""
    cluster: Cluster = Cluster([OURS] * 2, flags=STEADY + ["--downgrade-check-time", "100ms"])
    reaches(score, cluster, "new", "3.5.0")
    score.equal("/version", json.loads(cluster.members[0].get("/version")), dict(etcdserver="3.7.1", etcdcluster="3.5.0", storage="3.5.0"))
    for words, version, target in ((["enable", "3.6"], "3.6.0", "3.6.0"), (["cancel"], "3.7.0", ""), (["enable", "3.6"], "3.6.0", "3.6.0"),
                                   (["enable", "3.5"], "3.5.0", "")):
        score.equal(f"downgrade {words}", downgrade(cluster, *words)[::2], (0, ""))
        reaches(score, cluster, " ".join(words), version)
        score.check(f"the target is {target!r}", until(lambda: targets(cluster) == {target}), targets(cluster))
    score.equal("v2 writes are accepted", v2_put(cluster.members[0]).status, 201)
    reaches(score, Cluster([OURS] * 2, flags=STEADY + ["--preferred-cluster-version", "3.7"]), "preferred", "3.7.0")


def features(score: Score) -> None:
    """What clients and operators of 3.7 use beside RangeStream. With GO_ETCD_37 the same is asked of Go's etcd."""
    for binary in [OURS] + [path for path in [os.environ.get("GO_ETCD_37")] if path]:
        member: Server = Server(binary, flags=["--feature-gates", "PriorityRequest=true,FastLeaseKeepAlive=false", "--bcrypt-cost", "4"])
        client, ctl = Client(member.endpoint), [OURCTL, "--endpoints", member.endpoint]
        client.call("Lease/LeaseGrant", ID=7, TTL=60)
        score.equal("a renewal", next(client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=7)]))).TTL, 60)
        watch = client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"a"))]))
        next(watch)
        client.call("KV/Put", key=b"a")
        next(watch)
        client.attempt("KV/Range", key=b"a", revision=99)
        client.call("KV/Txn", success=[message("RequestOp")(request_range=message("RangeRequest")(key=b"a"))])
        gate, loop = 'etcd_server_feature_enabled{name="%s",stage="%s"}', "etcd_debugging_server_watch_send_loop_%s_seconds_count"
        took: str = 'etcd_server_request_duration_seconds_count{success="%s",type="%s"}'
        for name in (gate % ("PriorityRequest", "ALPHA"), gate % ("TxnModeWriteWithSharedBuffer", "BETA"), took % ("true", "Put"),
                     took % ("false", "Range"), took % ("true", "ReadonlyTxn"), took % ("true", "LeaseGrant"), loop % "control_stream_duration",
                     loop % "watch_stream_duration", loop % "watch_stream_duration_per_event"):
            score.check(f"{binary}: {name}", until(lambda: member.metric(name) >= 1))
        score.check(f"{binary}: a put takes time", member.metric((took % ("true", "Put")).replace("_count", "_sum")) > 0)
        score.check(f"{binary}: a gate that is off", gate % ("FastLeaseKeepAlive", "BETA") + " 0\n" in member.get("/metrics"))
        score.equal(f"{binary}: Health.List", client.channel.unary_unary("/grpc.health.v1.Health/List")(b"")[-4:], b"\x12\x02\x08\x01")
        for words in ("user add root:root", "user grant-role root root", "auth enable"):
            assert run(ctl + words.split())[0] == 0, words
        score.check(f"{binary}: AuthStatus without a user", client.call("Auth/AuthStatus").enabled)
        score.equal(f"{binary}: but not with a wrong token", client.attempt("Auth/AuthStatus", metadata=(("token", "x"),))[:2], ("error", 16))
        token: str = client.call("Auth/Authenticate", name="root", password="root").token
        for given, code in ((token, 0), ("Bearer " + token, 0), ("wrong", 1)):
            score.equal(f"{binary}: --auth-jwt-token {given}", run(ctl + ["--auth-jwt-token", given, "put", "b", "1"])[0], code)
        score.check(f"{binary}: etcdutl gives up", run([OURUTL, "defrag", "--data-dir", member.data, "--timeout", "50ms"])[0] != 0)
        threading.Timer(0.3, member.stop).start()
        score.equal(f"{binary}: etcdutl waits for the lock", run([OURUTL, "defrag", "--data-dir", member.data, "--timeout", "0"])[0], 0)


def upgraded(score):
    """Two Go members go from 3.6 to 3.7 beside one of ours, which restarts and leads afterwards."""
    cluster = Cluster([later("3.6")] * 3, STEADY)
    reaches(score, cluster, "Go", "3.6.0")
    with Clients(score, cluster):
        for place, binary in ((0, OURS), (1, later("3.7")), (2, later("3.7")), (0, OURS), (1, later("3.7"))):
            cluster.restart(cluster.members[place], binary)
            cluster.lead(cluster.members[0])
            time.sleep(1)


def founded(score):
    """A new cluster of three releases, whoever leads."""
    cluster = Cluster([OURS, later("3.6"), later("3.7")], STEADY)
    with Clients(score, cluster):
        for member in cluster.members:
            cluster.lead(member)
            time.sleep(1)
        reaches(score, cluster, "mixed", "3.6.0")


def joining(score):
    """Go members join a cluster whose log has v2 requests. They get a snapshot instead."""
    for release in ("3.6", "3.7"):
        cluster = Cluster([OURS], STEADY)
        first = cluster.members[0]
        v2_put(first)
        ask(first.client, "DELETE", "/v2/keys/a")
        first.call("KV/Put", key=b"a")
        new = cluster.add(later(release))
        # The cluster has no quorum until the new member runs. So Go etcd waits for a request timeout of 13 seconds at `/downgrade/enabled`,
        # and again for each attempt to publish its URLs that precedes the election.
        new.wait_ready(90)
        cluster.restart(new, new.binary)
        score.check("Go %s has the keys" % release, cluster.is_equal())
        cluster.kill()


def downgraded(score):
    """What our messages advise works: from 3.7 down to 3.6, to members of ours, and on to 3.5 for v2 keys."""
    cluster = Cluster([later("3.7")] * 3, STEADY)
    reaches(score, cluster, "Go", "3.7.0")
    cluster.retry("Maintenance/Downgrade", message("DowngradeRequest")(action=1, version="3.6"))
    reaches(score, cluster, "Go", "3.6.0")
    with Clients(score, cluster):
        for member in cluster.members:
            cluster.restart(member, OURS)
            time.sleep(1)
    cluster.retry("Maintenance/Downgrade", message("DowngradeRequest")(action=1, version="3.5"))
    score.check("v2 writes are accepted", until(lambda: v2_put(cluster.members[0]).status == 201))


WITH_GO = (there_and_back, there_and_back_37, in_place, snapshots, failing_ranges, down_and_up, upgraded, founded, joining, downgraded)
Score("beside_36_and_37").run([told, alone, features], also={part.__name__: part for part in WITH_GO})
