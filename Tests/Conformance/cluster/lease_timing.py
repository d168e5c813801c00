"""A renewal extends a lease by the TTL that it returns, and time counts against a lease only while it could have been renewed.

usage: lease_timing.py [CASE ...]
"""
import contextlib
import signal
import time
import urllib.request
from collections.abc import Callable, Iterator

import grpc

from support.clusters import STEADY, Cluster, ClusterMember
from support.held_links import Gate, GatedCluster, failure
from support.lib import GO, NEWER, OURS, VERSION, Client, Score, message, need, need_newer, until
from support.locks import acquire, lock_key
from support.own_releases import EARLIER

CHECKPOINTS: list[str] = ["--feature-gates", "LeaseCheckpoint=true,LeaseCheckpointPersist=true"]
LONG_TTL, CHECKPOINTED_TTL = 900, 200


def renew(member: ClusterMember, lease: int) -> int | str:
    """The TTL, or the error message."""
    with contextlib.closing(Client(member.endpoint)) as client:
        try:
            return next(client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=lease)]), timeout=20)).TTL
        except grpc.RpcError as error:
            return error.details()


def remaining(member: ClusterMember, lease: int) -> int:
    return member.call("Lease/LeaseTimeToLive", ID=lease).TTL


def grant_with_key(member: ClusterMember, lease: int, ttl: int) -> None:
    member.call("KV/Put", key=b"k%d" % lease, lease=member.call("Lease/LeaseGrant", ID=lease, TTL=ttl).ID)


def has_key(member: ClusterMember, lease: int) -> bool:
    return bool(member.read_range(key=b"k%d" % lease).count)


def propose_checkpoint(cluster: Cluster, leases: list[int]) -> None:
    """A leader writes its first checkpoint after five minutes, so the test proposes that entry in the name of a follower."""
    leader, follower, _ = cluster.members
    request = message("InternalRaftRequest")(header={"ID": 1}, lease_checkpoint={"checkpoints": [
        {"ID": lease, "remaining_TTL": CHECKPOINTED_TTL} for lease in leases]})
    before = leader.status()
    proposal = message("Message")(type="MsgProp", to=before.header.member_id, entries=[{"Data": request.SerializeToString()}], **{"from": follower.member_id})
    headers: dict[str, str] = {"X-Etcd-Cluster-ID": "%x" % before.header.cluster_id, "X-Server-From": "%x" % follower.member_id, "X-Server-Version": VERSION}
    urllib.request.urlopen(urllib.request.Request(leader.peer_url + "/raft", proposal.SerializeToString(), headers), timeout=30).close()
    assert until(lambda: leader.status().raftIndex > before.raftIndex), cluster.tails()
    cluster.catch_up()


def check_renewals_after_checkpoint(score: Score, later_flags: list[str]) -> None:
    cluster: Cluster = Cluster([OURS] * 3, STEADY + CHECKPOINTS)
    first, second, third = cluster.members
    cluster.lead(first)
    places: dict[int, tuple[str, ClusterMember]] = {1: ("the leader", second), 2: ("a follower", third)}
    for lease in places:
        first.call("Lease/LeaseGrant", ID=lease, TTL=LONG_TTL)
    propose_checkpoint(cluster, list(places))
    if later_flags != CHECKPOINTS:
        cluster.flags = STEADY + later_flags
        for member in cluster.members:
            cluster.restart(member, OURS)
        cluster.lead(first)
    cluster.lead(second)
    # A new leader adds an election timeout.
    assert all(0 < remaining(second, lease) < CHECKPOINTED_TTL + 10 for lease in places), "the leader does not use the checkpoint"
    for lease, (name, member) in places.items():
        score.equal("a renewal at %s returns the full TTL" % name, renew(member, lease), LONG_TTL)
        score.check("a renewal at %s moves the deadline" % name, (left := remaining(second, lease)) > LONG_TTL - 100, left)
    cluster.lead(third)
    for lease, (name, _) in places.items():
        score.check("a renewal at %s outlasts a leader change" % name, (left := remaining(third, lease)) > LONG_TTL - 100, left)


def checkpoint(score: Score) -> None:
    check_renewals_after_checkpoint(score, CHECKPOINTS)


def checkpoint_then_gate_off(score: Score) -> None:
    check_renewals_after_checkpoint(score, [])


@contextlib.contextmanager
def outage_before_expiry(member: ClusterMember, ttl: int, left_seconds: int, outage: Callable[[], contextlib.AbstractContextManager]) -> Iterator[int]:
    """Grants two leases, and begins an outage when they have about `left_seconds` left. Gives the first ID once their TTL has passed."""
    for lease in range(1, 10, 2):
        sent: float = time.monotonic()
        grant_with_key(member, lease, ttl)
        grant_with_key(member, lease + 1, ttl)
        granted: float = time.monotonic()
        time.sleep(max(0, sent + ttl - left_seconds - granted))
        with outage():
            if time.monotonic() < sent + ttl - left_seconds + 1:
                # The leader looks for expired leases twice a second.
                time.sleep(granted + ttl + 1 - time.monotonic())
                yield lease
                return
        print("REPEATED: the grants, because the machine stalled before the outage", flush=True)
    raise AssertionError("no outage began in time")


def check_survival(score: Score, member: ClusterMember, lease: int, ttl: int) -> None:
    score.equal("the lease can be renewed after the outage", renew(member, lease), ttl)
    score.check("and still has its key", has_key(member, lease))
    score.check("a lease that is not renewed expires later", until(lambda: not has_key(member, lease + 1)))


def lost_quorum(score: Score) -> None:
    """The TTL passes before the leader steps down. A revocation in its log would be committed after the next election."""
    cluster: GatedCluster = GatedCluster()
    leader, _, third = cluster.members
    # Otherwise, the followers could elect one of themselves, and overwrite that revocation.
    third.kill()
    with outage_before_expiry(leader, 6, 2, lambda: cluster.holding(*cluster.all_links())) as lease:
        assert until(lambda: not leader.metric("etcd_server_is_leader")), leader.tail()
    cluster.leader()
    check_survival(score, leader, lease, 6)


def short_outage(score: Score) -> None:
    """The outage is shorter than the election timeout, so no new leader restarts the lease."""
    cluster: GatedCluster = GatedCluster(["--election-timeout", "8000"])
    leader: ClusterMember = cluster.members[0]
    with outage_before_expiry(leader, 12, 5, lambda: cluster.holding(*cluster.all_links())) as lease:
        pass
    check_survival(score, leader, lease, 12)


def paused_member(score: Score) -> None:
    """The only member of a cluster is paused."""
    member, = Cluster([OURS]).members

    @contextlib.contextmanager
    def pause() -> Iterator[None]:
        member.process.send_signal(signal.SIGSTOP)
        yield
        member.process.send_signal(signal.SIGCONT)
    with outage_before_expiry(member, 6, 6, pause) as lease:
        pass
    check_survival(score, member, lease, 6)


def refusing_leader(score: Score) -> None:
    """The leader's peer port refuses new connections. Writes at a follower still work, so renewals must work too."""
    cluster: GatedCluster = GatedCluster()
    leader, follower, _ = cluster.members
    grant_with_key(leader, 1, LONG_TTL)
    gate: Gate = cluster.gates[leader]
    gate.refuse_connections()
    for name, kept in (("with the streams to the followers", gate.streams), ("without those streams", set())):
        gate.disconnect(set(gate.sockets) - kept)
        client: Client = Client(follower.endpoint)
        assert until(lambda client=client: client.attempt("KV/Put", key=b"barrier", timeout=2)[0] == "ok"), cluster.tails()
        score.equal(name + ": a renewal succeeds", renew(follower, 1), LONG_TTL)
        reply: tuple = client.attempt("Lease/LeaseTimeToLive", ID=1, keys=True, timeout=20)
        score.check(name + ": TimeToLive succeeds", reply[0] == "ok" and (reply[1].grantedTTL, reply[1].keys) == (LONG_TTL, [b"k1"]), reply)
        score.check(name + ": the leader is unchanged", cluster.leader() is leader)


def check_mixed(score: Score, name: str, binary: str) -> None:
    cluster: Cluster = Cluster([OURS, binary], STEADY)
    for number, (role, leader, follower) in enumerate((("follower", *cluster.members), ("leader", *cluster.members[::-1]))):
        title, holder, waiter = "%s as the %s" % (name, role), 2 * number + 1, 2 * number + 2
        cluster.lead(leader)
        for lease in (holder, waiter):
            grant_with_key(leader, lease, LONG_TTL)
        cluster.catch_up()
        score.equal(title + ": renewals", [renew(follower, lease) for lease in (holder, 99)], [LONG_TTL, 0])
        reply = follower.call("Lease/LeaseTimeToLive", ID=holder, keys=True)
        score.check(title + ": TimeToLive", reply.TTL > LONG_TTL - 100 and reply.keys == [b"k%d" % holder] and remaining(follower, 99) == -1, reply)
        for method in ("Lock", "Campaign"):
            for direction, members in (("to", (leader, follower)), ("from", (follower, leader))):
                check_handover(score, "%s: %s passes %s the follower" % (title, method, direction), method, dict(zip((holder, waiter), members)))
    cluster.kill()


def check_handover(score: Score, title: str, method: str, members: dict[int, ClusterMember]) -> None:
    """The first lease holds the lock and repeats its call, while the second waits at the other member."""
    (holder, first), (waiter, second) = ((lease, Client(member.endpoint)) for lease, member in members.items())
    name: bytes = title.encode()
    acquire(first, method, name, holder).result()
    waiting: grpc.Future = acquire(second, method, name, waiter)
    assert until(lambda: second.call("KV/Range", key=lock_key(name, waiter)).count)
    acquire(first, method, name, holder).result()
    has_waited: bool = not waiting.done()
    first.call("KV/DeleteRange", key=lock_key(name, holder))
    score.equal(title, (has_waited, failure(waiting)), (True, None))


def beside_go(score: Score) -> None:
    need(GO, "Go etcd")
    need_newer()
    check_mixed(score, "Go etcd 3.4", GO)
    check_mixed(score, "Go etcd 3.5", NEWER)


def beside_earlier_release(score: Score) -> None:
    need(EARLIER, "the last release")
    check_mixed(score, "the last release", EARLIER)


Score("lease_timing").run([checkpoint, checkpoint_then_gate_off, lost_quorum, short_outage, paused_member, refusing_leader, beside_go, beside_earlier_release])
