"""`etcdctl snapshot save` saves every acknowledged write, or fails.

usage: current_snapshots.py [CASE ...]
"""
import concurrent.futures
import hashlib
import pathlib
import subprocess
from collections.abc import Iterator

import grpc

from support.clusters import STEADY, Cluster
from support.fronts import FrontProcess
from support.held_links import GatedCluster
from support.lib import GO, OURCTL, OURS, Client, Score, Server, free_port, message, need, run, scratch, until

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
VALUE: bytes = b"an acknowledged write"
FAST: list[str] = ["--unsafe-no-fsync"]


def save(endpoint: str, *flags: str) -> str:
    """What became of a snapshot: `current`, `stale`, `refused` with the advice and without a file, or another error."""
    file: pathlib.Path = pathlib.Path(scratch("snapshot"))
    code, _, errors = run([OURCTL, "--endpoints", endpoint, "snapshot", "save", str(file), *flags])
    if code == 0:
        return "current" if VALUE in file.read_bytes() else "stale"
    return "refused" if "add --consistency=s" in errors and not file.exists() else errors


class SplitProxy:
    """Sends reads to one member, and the snapshot calls to the given ones in turn. The last of these gets all further calls."""

    def __init__(self, reader: Server, *sources: Server) -> None:
        self.sources: list[Server] = list(sources)
        client: Client = Client(reader.endpoint)

        def unary(method: str) -> grpc.RpcMethodHandler:
            request = message(method.split("/")[1] + "Request")
            return grpc.unary_unary_rpc_method_handler(lambda query, _: client.call(method, query).SerializeToString(), request.FromString)

        self.endpoint: str = f"127.0.0.1:{free_port()}"
        maintenance = {"Status": unary("Maintenance/Status"), "Snapshot": grpc.unary_stream_rpc_method_handler(self.snapshot)}
        self.server: grpc.Server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [
            grpc.method_handlers_generic_handler("etcdserverpb.KV", {"Range": unary("KV/Range")}),
            grpc.method_handlers_generic_handler("etcdserverpb.Maintenance", maintenance)])
        self.server.add_insecure_port(self.endpoint)
        self.server.start()

    def snapshot(self, *_) -> Iterator[bytes]:
        client: Client = Client((self.sources.pop(0) if len(self.sources) > 1 else self.sources[0]).endpoint)
        for reply in client.download("Maintenance/Snapshot", message("SnapshotRequest")()):
            yield reply.SerializeToString()


def cut_off(score: Score) -> None:
    cluster: GatedCluster = GatedCluster()
    leader, follower, _ = cluster.members
    with cluster.holding(*cluster.links_to(follower)):
        leader.call("KV/Put", key=b"key", value=VALUE)
        score.equal("a member that is cut off", save(follower.endpoint, "--command-timeout=500ms"), "refused")
        score.equal("its state on request", save(follower.endpoint, "--consistency=s"), "stale")
        proxy: SplitProxy = SplitProxy(leader, follower)
        score.equal("a proxy that reads at another member", save(proxy.endpoint), "refused")
        done = subprocess.run([OURCTL, "--endpoints", proxy.endpoint, "snapshot", "save", "-"], capture_output=True, check=False, timeout=60)
        score.check("a stale stream lacks its checksum", done.returncode == 5 and hashlib.sha256(done.stdout[:-32]).digest() != done.stdout[-32:], done.stderr)
        proxy = SplitProxy(leader, follower, leader)
        score.equal("a proxy that chooses a current member next", save(proxy.endpoint), "current")
    score.equal("the member once it is connected", until(lambda: save(follower.endpoint) == "current"), True)


def learner(score: Score) -> None:
    cluster: Cluster = Cluster([OURS], flags=FAST)
    voter = cluster.leader()
    member = cluster.add(OURS, learner=True)
    assert Client(member.endpoint).call("Maintenance/Status", wait=True).isLearner
    voter.call("KV/Put", key=b"key", value=VALUE)
    score.equal("a learner", until(lambda: save(member.endpoint) == "current"), True)
    voter.kill()
    score.equal("a learner without a voter", [save(member.endpoint), save(member.endpoint, "--consistency=s")], ["refused", "current"])


def stores(score: Score) -> None:
    """The revision of the image is found wherever it is stored, and alarms do not prevent the check."""
    for name, binary in (("ours", OURS), ("Go", GO)):
        server: Server = Server(binary, flags=FAST)
        client: Client = Client(server.endpoint)
        score.equal(name + ": an empty store", save(server.endpoint), "stale")
        client.call("KV/Put", key=b"key", value=VALUE)
        for number in range(200):
            client.call("KV/Put", key=b"%d" % number, value=bytes(number * 100))
        score.equal(name + ": large values", save(server.endpoint), "current")
        revision: int = client.call("KV/DeleteRange", key=b"0", range_end=b"a").header.revision
        client.call("KV/Compact", revision=revision, physical=True)
        score.equal(name + ": a compaction at a deletion", save(server.endpoint), "current")
        for alarm in ("NOSPACE", "CORRUPT"):
            client.call("Maintenance/Alarm", action="ACTIVATE", memberID=1, alarm=alarm)
            score.equal(f"{name}: during {alarm}", save(server.endpoint), "current")


def mirror(score: Score) -> None:
    """A mirror with --stale answers a linearizable read without a quorum."""
    cluster: Cluster = Cluster([OURS] * 2, flags=[*FAST, *STEADY])
    survivor = cluster.leader()
    survivor.call("KV/Put", key=b"key", value=VALUE)
    port: int = free_port()
    front: FrontProcess = FrontProcess([OURS, "proxy", "--endpoints", survivor.endpoint, "--listen-addr", f"127.0.0.1:{port}",
                                        "--mirror=all", "--stale=1h", "--data-dir", scratch("mirror")], port)
    client: Client = Client(front.endpoint)
    score.equal("through a mirror", until(lambda: save(front.endpoint) == "current"), True)
    # A copy that the cluster has never confirmed has no age, and is not served in an outage.
    assert until(lambda: "\netcd_proxy_mirror_following 1" in run(["curl", "-s", front.endpoint + "/metrics"])[1])
    next(member for member in cluster.members if member is not survivor).kill()
    assert until(lambda: client.attempt("KV/Range", key=b"key")[0] == "ok" and survivor.status().leader == 0)
    score.equal("without a quorum", [save(front.endpoint), save(front.endpoint, "--consistency=s")], ["refused", "current"])


Score("current_snapshots").run([cut_off, learner, stores, mirror])
