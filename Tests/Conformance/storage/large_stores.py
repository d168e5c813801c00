"""Stores that are not in the page cache: restarts, reads, state transfer and automatic defragmentation.

usage: large_stores.py [part ...]
"""
import glob
import os
import socket
import threading
import time

from support import bulk
from support.clusters import PATIENT_ETCDCTL, Cluster, ClusterMember, Load
from support.lib import OURCTL, OURS, Client, Score, Server, message, need, run, until
from support.mounts import may_mount, mounted, resize
from support.relays import Relay, RelayedCluster
from support.witnesses import log_of

need(OURS, "our etcd")
# Together they are just large enough for a row index.
KEYS, VALUE = 9_000, b"v" * 32_000
SHORT_LOG = bulk.FLAGS + ["--snapshot-count", "10", "--experimental-snapshot-catchup-entries", "2"]
STEADY = ["--heartbeat-interval", "200", "--election-timeout", "5000"]


def store_of(member: Server) -> str:
    return member.data + "/member/snap/db"


def evict(path: str) -> None:
    with open(path, "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def loop_faults(member: Server) -> int:
    """The major page faults of the event loop's thread."""
    with open("/proc/{0}/task/{0}/stat".format(member.process.pid)) as stat:
        return int(stat.read().rpartition(")")[2].split()[9])


def mapped_bytes(member: Server) -> int:
    with open("/proc/%d/smaps" % member.process.pid) as maps:
        sections = maps.read().split(store_of(member) + "\n")[1:]
    return sum(int(section.split("Rss:")[1].split()[0]) * 1024 for section in sections)


def requests(client: Client, first_revision: int) -> list:
    """One of each kind of request that reads rows. Each has keys of its own, so that it finds none in memory."""
    operation, get, put = (message(name) for name in ("RequestOp", "RangeRequest", "PutRequest"))
    watch = message("WatchRequest")(create_request=message("WatchCreateRequest")(
        key=bulk.key(0), range_end=bulk.key(40), start_revision=first_revision, prev_kv=True))
    stream = client.stream("Watch/Watch", iter([watch]), timeout=120)
    events = []
    while len(events) < 80:
        events += next(stream).events
    stream.cancel()
    return [
        [(event.kv.value[:3], event.prev_kv.value == VALUE) for event in events] == [(b"vvv", False)] * 40 + [(b"new", True)] * 40,
        client.call("KV/Range", key=bulk.key(500)).kvs[0].value == VALUE,
        [pair.value for pair in client.call("KV/Range", key=bulk.key(600), range_end=bulk.key(700)).kvs] == [VALUE] * 100,
        len(client.call("KV/Range", key=bulk.key(800), range_end=bulk.key(820), sort_target=4, sort_order=1).kvs) == 20,
        client.call("KV/Put", key=bulk.key(1000), prev_kv=True).prev_kv.value == VALUE,
        len(client.call("KV/DeleteRange", key=bulk.key(1100), range_end=bulk.key(1110), prev_kv=True).prev_kvs) == 10,
        client.call("KV/Txn", compare=[message("Compare")(key=bulk.key(1200), target=3, value=VALUE)], success=[
            operation(request_put=put(key=bulk.key(1300), ignore_value=True)),
            operation(request_range=get(key=bulk.key(1400)))]).responses[1].response_range.kvs[0].value == VALUE,
        client.call("KV/Compact", revision=client.call("KV/Put", key=b"last").header.revision, physical=True).header.revision > 0]


def cold_restart(score: Score) -> None:
    member = Server(OURS, flags=SHORT_LOG)
    bulk.put_keys(member, range(KEYS), VALUE)
    bulk.put_keys(member, range(40), b"new")
    score.check("the store gets a row index", until(lambda: os.path.exists(store_of(member) + ".index")))
    before = Client(member.endpoint).call("Maintenance/HashKV")
    member.kill()
    evict(store_of(member))
    member.start()
    mapped = mapped_bytes(member)
    score.check("the start after kill -9 reads less than a tenth of the store", mapped * 10 < os.path.getsize(store_of(member)), mapped)
    if member.metric("etcd_disk_store_cold") == 0:
        return print("SKIPPED: this file system does not evict pages", flush=True)
    client, faults = Client(member.endpoint), loop_faults(member)
    score.equal("each kind of request has the right result", requests(client, 2), [True] * 8)
    reads = member.metric("etcd_disk_store_background_reads_total")
    # The pages of the program itself may have been evicted too.
    score.check("other threads read the disk", reads > 20 and loop_faults(member) - faults < 10, (reads, loop_faults(member) - faults))
    after = client.call("Maintenance/HashKV")
    member.stop()
    os.remove(store_of(member) + ".index")
    member.start()
    score.equal("a start without the index has the same keys", Client(member.endpoint).call("Maintenance/HashKV").hash, after.hash)
    score.check("and writes the index again", os.path.exists(store_of(member) + ".index") and before.hash != after.hash)


def damaged_value(score: Score) -> None:
    """A start from the row index does not see the damage."""
    member = Server(OURS, flags=SHORT_LOG)
    Client(member.endpoint).call("KV/Put", key=b"damaged", value=b"a marked value" + VALUE)
    bulk.put_keys(member, range(KEYS), VALUE)
    assert until(lambda: os.path.exists(store_of(member) + ".index"))
    member.stop()
    with open(store_of(member), "r+b") as store:
        store.seek(store.read(16 << 20).index(b"a marked value"))
        store.write(b"A")
    member.start()
    client = Client(member.endpoint)
    score.check("the log says that values were skipped", "opened the store from its row index" in log_of(member))
    score.check("HashKV fails instead of hashing around the value", client.attempt("Maintenance/HashKV")[0] != "ok")
    score.check("the value is refused", client.attempt("KV/Range", key=b"damaged")[0] != "ok")
    score.check("other values are served", client.call("KV/Range", key=bulk.key(1)).kvs[0].value == VALUE)
    score.check("the alarm is raised", until(lambda: client.call("Maintenance/Alarm").alarms))
    score.check("the next start will verify everything", not os.path.exists(store_of(member) + ".index"))


class BreakingRelay(Relay):
    """Breaks all its connections in the middle of the third part of a transfer, and again before the reply to the fifth."""

    def __init__(self, port: int, target: int) -> None:
        self.sent_bytes, self.sockets, self.breaks, self.lock = 0, [], [], threading.Lock()
        self.parts: dict[int, int] = {}
        super().__init__(port, target)

    def pump(self, one: socket.socket, other: socket.socket, connection: int, is_reply: bool) -> None:
        self.sockets.append(one)
        super().pump(one, other, connection, is_reply)

    def swallows(self, piece: bytes, connection: int, is_reply: bool) -> bool:
        with self.lock:
            self.sent_bytes += len(piece)
            if piece.startswith(b"POST /raft/snapshot/part"):
                self.parts[connection] = int(piece.lower().split(b"x-transfer-part: ")[1].split()[0])
            place = (self.parts.get(connection), is_reply)
            if place not in ((3, False), (5, True)) or place in self.breaks:
                return False
            self.breaks.append(place)
            broken, self.sockets = self.sockets, []
        for end in broken:
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
        return True


class BreakingCluster(RelayedCluster):
    kind = BreakingRelay


def resumed_transfer(score: Score) -> None:
    cluster = BreakingCluster([OURS] * 3, SHORT_LOG + STEADY)
    leader = cluster.leader()
    behind: ClusterMember = next(member for member in cluster.members if member is not leader)
    relay = cluster.relays[cluster.members.index(behind)]
    behind.stop()
    bulk.put_keys(leader, range(1_500), VALUE)
    relay.sent_bytes = 0
    behind.start()
    score.check("the follower has the keys", cluster.is_equal())
    score.equal("the connection broke twice, and the transfer began once", (len(relay.breaks), log_of(behind).count("receiving database snapshot")), (2, 1))
    score.check("the store was sent about once", relay.sent_bytes < 1.5 * 1_500 * len(VALUE), relay.sent_bytes)
    score.check("no second copy is left", until(lambda: not glob.glob(behind.data + "/member/snap/*.db*")), os.listdir(behind.data + "/member/snap"))
    behind.kill()
    behind.start()
    score.check("it has them after a crash", cluster.is_equal())


def refused_transfer(score: Score) -> None:
    """A new member has space for its WAL, but not for the store."""
    if not may_mount():
        return
    cluster = Cluster([OURS], SHORT_LOG + STEADY)
    leader = cluster.leader()
    bulk.put_keys(leader, range(3_000), VALUE)

    def doctor() -> tuple[int, str]:
        return run([OURCTL, "--endpoints", leader.endpoint, "doctor", "--no-hash"], env=PATIENT_ETCDCTL, timeout=120)[:2]
    with mounted(150) as place:
        learner = ClusterMember(cluster, "learner", OURS, state="existing", data=place + "/data")
        cluster.added_id(message("MemberAddRequest")(peerURLs=[learner.peer_url], isLearner=True))
        cluster.members.append(learner)
        began = time.monotonic()
        learner.start(wait=False)
        score.check("the leader tries again", until(lambda: log_of(leader).count("installing it takes") > 1), cluster.tails())
        code, report = doctor()
        score.check("the doctor names the cause", code == 1 and "no disk space for the leader's store" in report, report)
        score.check("and gives no other advice about the learner", "promote" not in report and "peer URL" not in report, report)
        attempts = log_of(leader).count("installing it takes")
        score.check("it pauses between the attempts", attempts <= 1 + (time.monotonic() - began) / 4, attempts)
        resize(place, 600)
        learner.wait_ready(120)
        score.equal("with more space, the member gets the keys", learner.read_range(key=bulk.key(2_999), serializable=True).kvs[0].value, VALUE)
        score.check("and the doctor no longer reports it", "no disk space" not in doctor()[1])
        learner.kill()


def automatic_defragmentation(score: Score) -> None:
    cluster = Cluster([OURS] * 3, bulk.FLAGS + STEADY + ["--auto-defrag-threshold-megabytes", "20"])
    leader = cluster.leader()
    bulk.put_keys(leader, range(1_500), VALUE)
    cluster.catch_up()
    stopped = next(member for member in cluster.members if member is not leader)
    stopped.stop()
    revision = leader.call("KV/DeleteRange", key=bulk.key(0), range_end=bulk.key(1_000)).header.revision
    leader.call("KV/Compact", revision=revision, physical=True)
    score.check("nobody starts while a member is down", until(lambda: all(
        "waits: member" in log_of(member) for member in cluster.up())) and not any("starting automatic" in log_of(member) for member in cluster.up()))
    load, events = Load(cluster), []
    stopped.start()
    score.check("then every store shrinks", until(lambda: all(member.status().dbSize < 30_000_000 for member in cluster.members), 120))
    until(lambda: all("finished defragmenting" in log_of(member) for member in cluster.members))
    load.stop()
    for member in cluster.members:
        for line in log_of(member).splitlines():
            if "starting to defragment" in line or "finished defragmenting" in line:
                events.append((line[:26], "finished" in line))
    score.equal("one after another", [is_end for _, is_end in sorted(events)], [False, True] * 3)
    score.check("no write is lost", not load.lost(stopped) and cluster.is_equal())


Score("large_stores").run([cold_restart, damaged_value, resumed_transfer, refused_transfer, automatic_defragmentation])
