"""A forwarded write is applied once, and the cleanup of an abandoned Lock or Campaign removes only what is still its own.

usage: retried_calls.py [CASE ...]
"""
import itertools

import grpc

from support.clusters import STEADY
from support.held_links import Gate, GatedCluster, await_delivery, connected, failure
from support.lib import Client, Score, until
from support.locks import acquire, lock_key
from support.release_data import add_root, signed_in

METHODS: tuple[str, str] = ("Lock", "Campaign")
# Lease IDs.
RIVAL, CALLER = 1, 2


class ReplyCutter(Gate):
    """Delivers the first request that contains one of the `marks`, and closes its connection in place of the reply."""

    def __init__(self, port: int, target: int) -> None:
        self.marks: set[bytes] = set()
        self.doomed: set[int] = set()
        self.posts: int = 0
        super().__init__(port, target)

    def swallows(self, piece: bytes, connection: int, is_reply: bool) -> bool:
        if is_reply and connection in self.doomed:
            self.disconnect([connection])
        elif not is_reply:
            self.posts += piece.startswith(b"POST /raft ")
            if found := {mark for mark in list(self.marks) if mark in piece}:
                self.doomed.add(connection)
                self.marks -= found
        return super().swallows(piece, connection, is_reply)


class CuttingCluster(GatedCluster):
    kind = ReplyCutter


def posted_writes(score: Score) -> None:
    """The leader cannot open its streams from a follower, which therefore posts its proposals."""
    cluster: GatedCluster = CuttingCluster()
    leader, follower, _ = cluster.members
    cutter, gate = cluster.gates[leader], cluster.gates[follower]
    gate.refuse_connections()
    gate.disconnect(gate.sockets)
    client: Client = connected(follower)
    keys: list[bytes] = [b"once/%d" % number for number in range(5)]
    for key in keys:
        # The responses to heartbeats leave an idle connection for the proposal.
        posts: int = cutter.posts
        assert until(lambda posts=posts: cutter.posts > posts + 2), cluster.tails()
        cutter.marks.add(key)
        # An error would be allowed, because the follower cannot know the outcome of its request.
        client.attempt("KV/Put", key=key)
        assert not cutter.marks, "the proposal was not posted"
    client.call("KV/Put", key=b"barrier")
    found = leader.read_range(key=b"once/", range_end=b"once0").kvs
    score.equal("each put is applied once", {pair.key: pair.version for pair in found}, dict.fromkeys(keys, 1))


class Contest:
    """One lock, which the caller requests at the leader and at a follower with the same lease."""

    def __init__(self, cluster: GatedCluster, method: str, title: str = "") -> None:
        self.cluster, self.method, self.title = cluster, method, method + title
        self.leader, self.follower, _ = cluster.members
        self.at_leader, self.at_follower = connected(self.leader), connected(self.follower)
        self.name: bytes = self.title.encode()

    def request(self, client: Client, lease: int = CALLER) -> grpc.Future:
        """Returns when the leader has committed the call's transaction."""
        index: int = self.leader.status().raftIndex
        call: grpc.Future = acquire(client, self.method, self.name, lease)
        assert until(lambda: self.leader.status().raftIndex > index), self.cluster.tails()
        return call

    def abandon(self, call: grpc.Future, client: Client) -> None:
        call.cancel()
        await_delivery(client)

    def release(self, lease: int) -> None:
        self.at_leader.call("KV/DeleteRange", key=lock_key(self.name, lease))

    def await_cleanup(self) -> None:
        """A member's proposals are applied in order. Three writes also outlast a cleanup that has several steps."""
        for client in [self.at_follower, self.at_leader] * 3:
            client.call("KV/Put", key=b"barrier")

    def pair(self) -> object | None:
        return next(iter(self.leader.read_range(key=lock_key(self.name, CALLER)).kvs), None)

    def check_held(self, score: Score) -> None:
        self.await_cleanup()
        held: object | None = self.pair()
        if not score.check(self.title + ": the holder keeps its key", held):
            return
        rival: grpc.Future = self.request(self.at_leader, RIVAL)
        self.await_cleanup()
        score.check(self.title + ": a rival waits", not rival.done())
        self.release(CALLER)
        score.equal(self.title + ": until the holder releases the key", failure(rival), None)


def cluster_with_leases() -> GatedCluster:
    cluster: GatedCluster = GatedCluster([*STEADY, "--bcrypt-cost=4"])
    for lease in (RIVAL, CALLER):
        cluster.members[0].call("Lease/LeaseGrant", ID=lease, TTL=600)
    cluster.catch_up()
    return cluster


def late_cleanup(score: Score) -> None:
    """A waiter gives up at a follower, and gets the lock at the leader before the follower's cleanup arrives."""
    cluster: GatedCluster = cluster_with_leases()
    for method in METHODS:
        contest: Contest = Contest(cluster, method)
        contest.request(contest.at_leader, RIVAL).result()
        abandoned: grpc.Future = contest.request(contest.at_follower)
        cluster.catch_up()
        first = contest.pair()
        with cluster.holding(*cluster.links_from(contest.follower)):
            contest.abandon(abandoned, contest.at_follower)
            contest.release(RIVAL)
            contest.request(contest.at_leader).result()
            second = contest.pair()
        score.equal(method + ": the retry rewrites the key, and keeps its place", (second.version, second.create_revision), (2, first.create_revision))
        contest.check_held(score)


def late_call(score: Score) -> None:
    """The transaction of the abandoned call arrives only after the retry has got the lock."""
    cluster: GatedCluster = cluster_with_leases()
    for method in METHODS:
        contest: Contest = Contest(cluster, method)
        with cluster.holding(*cluster.links_from(contest.follower)):
            abandoned: grpc.Future = acquire(contest.at_follower, method, contest.name, CALLER)
            await_delivery(contest.at_follower)
            contest.abandon(abandoned, contest.at_follower)
            contest.request(contest.at_leader).result()
        contest.check_held(score)


def concurrent_calls(score: Score) -> None:
    """Two calls wait with one lease, and one of them is canceled."""
    cluster: GatedCluster = cluster_with_leases()
    for method, canceled, is_one_member in itertools.product(METHODS, (0, 1), (False, True)):
        contest: Contest = Contest(cluster, method, ", call %d of two at %s is canceled" % (canceled + 1, "one member" if is_one_member else "two members"))
        contest.request(contest.at_leader, RIVAL).result()
        clients: list[Client] = [contest.at_follower, contest.at_follower if is_one_member else contest.at_leader]
        calls: list[grpc.Future] = [contest.request(client) for client in clients]
        cluster.catch_up()
        contest.abandon(calls.pop(canceled), clients[canceled])
        contest.await_cleanup()
        contest.release(RIVAL)
        if score.equal(contest.title + ": the other gets the lock", failure(calls[0]), None):
            contest.check_held(score)


def repeat_by_holder(score: Score) -> None:
    """The holder calls again, and cancels that call before the follower has applied its transaction."""
    cluster: GatedCluster = cluster_with_leases()
    for method in METHODS:
        contest: Contest = Contest(cluster, method)
        contest.request(contest.at_leader).result()
        with cluster.holding(*cluster.links_to(contest.follower)):
            contest.abandon(contest.request(contest.at_follower), contest.at_follower)
        contest.check_held(score)


def changing_users(score: Score) -> None:
    """A follower proposes the cleanup of a canceled call before it has applied a change of the users."""
    cluster: GatedCluster = cluster_with_leases()
    leader, follower, _ = cluster.members
    admin, client = connected(leader), connected(follower)
    add_root(admin)
    admin.call("Auth/AuthEnable")
    root: list[tuple[str, str]] = signed_in(admin)
    for method in METHODS:
        name: bytes = method.encode()

        def is_queued(name: bytes = name) -> bool:
            return bool(client.call("KV/Range", key=lock_key(name, CALLER), metadata=root).count)
        acquire(admin, method, name, RIVAL, root).result()
        waiter: grpc.Future = acquire(client, method, name, CALLER, root)
        assert until(is_queued), cluster.tails()
        with cluster.holding(*cluster.links_to(follower)):
            admin.call("Auth/RoleAdd", name=method, metadata=root)
            waiter.cancel()
            await_delivery(client)
        score.check(method + ": the key of the canceled call is removed", until(lambda is_queued=is_queued: not is_queued(), 20))


Score("retried_calls").run([posted_writes, late_cleanup, late_call, concurrent_calls, repeat_by_holder, changing_users])
