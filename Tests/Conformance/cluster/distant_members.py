"""Members in different zones: followers commit by themselves without weakening a read, and proxies use the member where a request completes first.

usage: distant_members.py [CASE ...]
"""
import collections
import contextlib

from support.clusters import STEADY, ClusterMember
from support.failovers import total
from support.faults import Faults
from support.fronts import Watch
from support.lib import GO, OURS, Client, Score, until
from support.zoned import ZonedCluster, renewer

MODES: dict[str, list[str]] = {"plain": [], "sharing": ["--share"], "mirror": ["--mirror", "all"]}
LEADER: list[tuple[str, str]] = [("hasleader", "true")]


def zones(round_trip: float, binaries: tuple[str, ...] = (OURS, OURS, OURS)) -> contextlib.closing[ZonedCluster]:
    cluster = ZonedCluster(list(binaries), [round_trip] * 3, STEADY)
    cluster.lead(cluster.members[0])
    return contextlib.closing(cluster)


def is_ahead(follower: Client, leader: Client) -> bool:
    """Whether the follower acknowledges a put that the leader has not applied yet. The test's own clients are near every member."""
    revision = follower.call("KV/Put", key=b"k").header.revision
    return leader.call("KV/Range", key=b"k", serializable=True).header.revision < revision


def started(member: ClusterMember, method: str) -> float:
    return total(member.get("/metrics"), "grpc_server_started_total", f'grpc_method="{method}"')


def follower_commits(score: Score) -> None:
    with zones(0.2) as cluster:
        leader, follower, other = clients = [Client(member.endpoint) for member in cluster.members]
        score.check("a follower acknowledges a write before the leader has committed it", until(lambda: is_ahead(follower, leader)))
        watch = Watch(cluster.members[0].endpoint)
        watch.create(b"other")
        watch.next()
        for name, reader in ("the leader", leader), ("the other follower", other):
            revision = follower.call("KV/Put", key=b"k").header.revision
            score.equal(f"a read at {name} has the write", reader.call("KV/Range", key=b"k").header.revision, revision)
        revision = follower.call("KV/Put", key=b"k").header.revision
        watch.progress()
        score.equal("a progress reply of the leader covers it", watch.next().header.revision, revision)
        lease = follower.call("Lease/LeaseGrant", TTL=60).ID
        renew = renewer(leader, lease)
        score.equal("the leader renews a lease that a follower has just granted", renew().TTL, 60)
        follower.call("KV/Put", key=b"leased", lease=lease)
        score.equal("it lists a key that has just been attached", list(leader.call("Lease/LeaseTimeToLive", ID=lease, keys=True).keys), [b"leased"])
        follower.call("Lease/LeaseRevoke", ID=lease)
        score.equal("it does not renew one that has just been revoked", renew().TTL, 0)
        for client in clients:
            client.close()


def hanging_follower(score: Score) -> None:
    """The other follower is down, so the leader cannot commit a write that it has reported. No member stays current, but a quorum responds."""
    with zones(0.3) as cluster:
        leader, follower, other = cluster.members
        faults = Faults()
        follower.stop()
        follower.env = faults.env
        follower.start()
        cluster.lead(leader)
        client = Client(leader.endpoint)
        servers = {"the leader": leader, "the follower": follower, **{f"a {mode} proxy": cluster.start_proxy([leader], flags) for mode, flags in MODES.items()}}
        clients = {name: Client(server.endpoint) for name, server in servers.items()}
        # A sharing proxy answers a known lease by itself, so each stream has a lease of its own.
        leases = {name: [client.call("Lease/LeaseGrant", TTL=600).ID for _ in range(2)] for name in servers}
        streams = {name: renewer(clients[name], leases[name][0], 120, LEADER) for name in servers}
        other.stop()
        assert until(lambda: is_ahead(clients["the follower"], client))
        faults.set("hang", 1)
        client.attempt("KV/Put", key=b"k", timeout=1)
        score.check("reads at the leader time out", until(lambda: client.attempt("KV/Range", key=b"k")[0] == "error"))
        for name, at in ("the leader", client), ("the follower", clients["the follower"]):
            score.check(f"{name} refuses a read that requires a leader",
                        until(lambda at=at: "no leader" in str(at.attempt("KV/Range", key=b"k", timeout=1, metadata=LEADER))))
        score.equal("the leader serves a serializable one", client.attempt("KV/Range", key=b"k", serializable=True, metadata=LEADER)[0], "ok")
        watch = Watch(servers["a sharing proxy"].endpoint, metadata=LEADER)
        score.check("the sharing proxy has lost its leader", "no leader" in str(watch.next(30)))
        for name, renew in streams.items():
            score.equal(f"{name} renews a lease on an open stream", renew().TTL, 600)
            score.equal(f"{name} renews one on a new stream", renewer(clients[name], leases[name][1], 20, LEADER)().TTL, 600)


def beside_go(score: Score) -> None:
    with zones(0.1, (OURS, OURS, GO)) as cluster:
        leader, follower = (Client(member.endpoint) for member in cluster.members[:2])
        score.check("beside Go etcd, the leader commits first", not any(is_ahead(follower, leader) for _ in range(8)))


def answerers(client: Client, method: str, count: int = 12) -> collections.Counter[int]:
    return collections.Counter(client.call(method, key=b"k").header.member_id for _ in range(count))


def near_member(score: Score) -> None:
    with zones(0.06) as cluster:
        leader, near, _ = cluster.members
        for mode, flags in MODES.items():
            proxy = cluster.start_proxy([near], flags)
            client = Client(proxy.endpoint)
            score.check(f"{mode}: writes go to the member in the proxy's zone",
                        until(lambda client=client: set(answerers(client, "KV/Put")) == {near.member_id}))

            def reads_stay_near(client: Client = client) -> bool:
                before = started(leader, "Range")
                answerers(client, "KV/Range")
                return started(leader, "Range") == before
            score.check(f"{mode}: reads do not reach the distant leader", until(reads_stay_near))
            proxy.kill()


def returning_streams(score: Score) -> None:
    with zones(0.06) as cluster:
        leader, near, _ = cluster.members
        near_id, lease = near.member_id, leader.call("Lease/LeaseGrant", TTL=600).ID
        near.stop()
        proxies = {mode: cluster.start_proxy([near], flags) for mode, flags in MODES.items()}
        # A sharing proxy answers a known lease by itself, and no lease has a negative ID.
        renewers = {mode: renewer(Client(proxy.endpoint), lease if mode == "plain" else -1) for mode, proxy in proxies.items()}
        watches = [Watch(proxies[mode].endpoint) for mode in ("sharing", "mirror")]
        for watch in watches:
            watch.create(b"k")
            watch.next()
        for renew in renewers.values():
            renew()
        near.start()
        values: list[bytes] = []

        def have_returned() -> bool:
            values.append(b"%d" % len(values))
            leader.call("KV/Put", key=b"k", value=values[-1])
            return near.metric("etcd_debugging_mvcc_watcher_total") >= 2
        score.check("the shared watch and the mirror's return to the near member", until(have_returned, 60))
        for mode, renew in renewers.items():
            score.check(f"{mode}: so do renewals", until(lambda renew=renew: renew().header.member_id == near_id, 60))
        have_returned()
        for watch in watches:
            score.equal("a watch has every event once", [event[3] for event in watch.events(len(values))], values)


def equally_near(score: Score) -> None:
    with zones(0) as cluster:
        client = Client(cluster.start_proxy(cluster.members).endpoint)
        for leader in cluster.members[:2]:
            cluster.lead(leader)
            score.check(f"writes go to the leader {leader.name}", until(lambda leader=leader: set(answerers(client, "KV/Put")) == {leader.member_id}))
        score.check("reads are balanced", until(lambda: list(answerers(client, "KV/Range").values()) == [4, 4, 4]))


def weights(score: Score) -> None:
    with zones(0.03) as cluster:
        near = cluster.members[:1]
        client = Client(cluster.start_proxy(near, ["--endpoint-weights", cluster.addresses(near)[1] + "=1000"]).endpoint)
        score.check("weights outrank distance and leadership", until(lambda: answerers(client, "KV/Put")[cluster.members[1].member_id] >= 11))


Score("distant_members").run([follower_commits, hanging_follower, beside_go, near_member, returning_streams, equally_near, weights])
