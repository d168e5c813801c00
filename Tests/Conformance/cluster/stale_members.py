"""A member that lags gives no final answer from its own state, and a snapshot has the same effects as the entries that it replaces.

usage: stale_members.py [CASE ...]
"""
import contextlib
import pathlib
import re
from collections.abc import Iterator

import grpc

from support.clusters import STEADY
from support.fronts import Watch
from support.held_links import GatedCluster, await_delivery, begin, connected, failure
from support.lib import Client, Score, message, scratch, until
from support.locks import acquire, lock_key
from support.release_data import add_root, signed_in

FLAGS: list[str] = [*STEADY, "--bcrypt-cost=4"]
DENIED: str = "etcdserver: permission denied"
Metadata = list[tuple[str, str]]


class Site:
    """A cluster with a client at its leader and one at a follower."""

    def __init__(self, *flags: str) -> None:
        self.cluster: GatedCluster = GatedCluster([*FLAGS, *flags])
        self.leader, self.follower, self.third = self.cluster.members
        self.at_leader, self.at_follower = connected(self.leader), connected(self.follower)

    @contextlib.contextmanager
    def lagging(self) -> Iterator[None]:
        """The follower receives the block's calls, and only then the entries that were committed in it."""
        with self.cluster.holding(*self.cluster.links_to(self.follower)):
            yield
            await_delivery(self.at_follower)

    def enable_users(self) -> None:
        """The role `app` may read and write the keys that begin with its name."""
        add_root(self.at_leader)
        self.at_leader.call("Auth/RoleAdd", name="app")
        self.at_leader.call("Auth/RoleGrantPermission", name="app", perm={"permType": "READWRITE", "key": b"app", "range_end": b"apq"})
        self.at_leader.call("Auth/AuthEnable")

    def as_root(self, method: str, /, **fields: object) -> object:
        return self.at_leader.call(method, metadata=signed_in(self.at_leader), **fields)

    def add_user(self, name: str, *roles: str, password: str = "pw") -> Metadata:
        self.as_root("Auth/UserAdd", name=name, password=password)
        for role in roles:
            self.as_root("Auth/UserGrantRole", user=name, role=role)
        return signed_in(self.at_leader, name, password)

    def await_follower(self) -> None:
        """A member replies to Authenticate when it has applied that entry."""
        assert until(lambda: self.at_follower.attempt("Auth/Authenticate", name="root", password="root", timeout=5)[0] == "ok"), self.cluster.tails()


def renewal(client: Client, lease: int, token: Metadata | None = None) -> grpc.Future:
    """With a single request, the stream is a unary call on the wire."""
    return begin(client, "Lease/LeaseKeepAlive", token, ID=lease)


def acknowledged_writes(score: Score) -> None:
    site: Site = Site()
    client: Client = site.at_follower
    with site.lagging():
        site.at_leader.call("Lease/LeaseGrant", ID=1, TTL=600)
        revision: int = site.at_leader.call("KV/Put", key=b"k", value=b"v").header.revision
        read, write = {"request_range": {"key": b"k", "revision": revision}}, {"request_put": {"key": b"copy"}}
        calls: dict[str, grpc.Future] = {
            "a read at the revision": begin(client, "KV/Range", key=b"k", revision=revision),
            "a transaction that reads at the revision": begin(client, "KV/Txn", success=[read]),
            "one that also writes": begin(client, "KV/Txn", success=[read, write]),
            "one that does so in a nested transaction": begin(client, "KV/Txn", success=[{"request_txn": {"success": [read]}}, write]),
            "a compaction of the revision": begin(client, "KV/Compact", revision=revision),
            "a put that keeps the key's value": begin(client, "KV/Put", key=b"k", ignore_value=True),
            "a put with the lease": begin(client, "KV/Put", key=b"leased", lease=1),
            "a lock with the lease": acquire(client, "Lock", b"lock", 1)}
        leases: grpc.Future = begin(client, "Lease/LeaseLeases")
    for name, call in calls.items():
        score.equal(name + " succeeds", failure(call), None)
    score.equal("the lease is listed", [lease.ID for lease in leases.result().leases], [1])


def deposed_leader(score: Score) -> None:
    """The leader starts a leadership transfer, and does not learn that it has succeeded."""
    site: Site = Site()
    cluster, old, new = site.cluster, site.leader, site.follower
    with cluster.holding((site.third, old)):
        # The commit needs the successor's acknowledgment, so the leader has no reason to delay the transfer.
        old.call("Lease/LeaseGrant", ID=1, TTL=600)
        with cluster.holding((new, old)):
            transfer: grpc.Future = begin(site.at_leader, "Maintenance/MoveLeader", targetID=new.member_id)
            assert until(lambda: new.metric("etcd_server_is_leader")), cluster.tails()
            new.call("Lease/LeaseRevoke", ID=1)
            new.call("Lease/LeaseGrant", ID=2, TTL=600)
            checks: list[tuple] = [
                ("the revoked lease has no TTL", begin(site.at_leader, "Lease/LeaseTimeToLive", ID=1), lambda reply: reply.TTL == -1),
                ("the new lease has a TTL", begin(site.at_leader, "Lease/LeaseTimeToLive", ID=2), lambda reply: reply.TTL > 0),
                ("only the new lease is listed", begin(site.at_leader, "Lease/LeaseLeases"), lambda reply: [lease.ID for lease in reply.leases] == [2]),
                ("the revoked lease is not renewed", renewal(site.at_leader, 1), lambda reply: reply.TTL == 0),
                ("the new lease is renewed", renewal(site.at_leader, 2), lambda reply: reply.TTL == 600)]
            await_delivery(site.at_leader)
    for name, call, holds in checks:
        # UNAVAILABLE is not a final answer.
        error: grpc.RpcError | None = call.exception()
        score.check(name, error.code() == grpc.StatusCode.UNAVAILABLE if error else holds(call.result()), error or call.result())
    transfer.cancel()


def use_permission(site: Site, token: Metadata | None) -> dict[str, grpc.Future]:
    """Starts calls at the follower that need the role `app`."""
    client: Client = site.at_follower
    watch = client.channel.unary_stream("/etcdserverpb.Watch/Watch", response_deserializer=message("WatchResponse").FromString)
    return {
        "Range": begin(client, "KV/Range", token, key=b"app/k"),
        "Put": begin(client, "KV/Put", token, key=b"app/k"),
        "DeleteRange": begin(client, "KV/DeleteRange", token, key=b"app/k"),
        "Txn": begin(client, "KV/Txn", token, success=[{"request_range": {"key": b"app/k"}}, {"request_put": {"key": b"app/copy"}}]),
        "LeaseGrant": begin(client, "Lease/LeaseGrant", token, TTL=600),
        "LeaseKeepAlive": renewal(client, 1, token),
        "LeaseTimeToLive": begin(client, "Lease/LeaseTimeToLive", token, ID=1, keys=True),
        "Lock": acquire(client, "Lock", b"app/lock", 1, token),
        "Watch": watch(message("WatchRequest")(create_request={"key": b"app/k"}).SerializeToString(), timeout=60, metadata=token)}


def check_permitted(score: Score, title: str, calls: dict[str, grpc.Future]) -> None:
    watch: grpc.Future = calls.pop("Watch")
    for name, call in calls.items():
        score.equal("%s: %s succeeds" % (title, name), failure(call), None)
    score.equal(title + ": Watch succeeds", next(watch).cancel_reason, "")
    watch.cancel()


def site_with_users(*flags: str) -> Site:
    site: Site = Site(*flags)
    site.leader.call("KV/Put", key=b"app/leased", lease=site.leader.call("Lease/LeaseGrant", ID=1, TTL=600).ID)
    site.enable_users()
    site.await_follower()
    return site


def new_permissions(score: Score) -> None:
    site: Site = site_with_users()
    token: Metadata = site.add_user("ann")
    site.await_follower()
    with site.lagging():
        site.as_root("Auth/UserGrantRole", user="ann", role="app")
        calls: dict[str, grpc.Future] = use_permission(site, token)
    check_permitted(score, "a role was just granted", calls)
    with site.lagging():
        site.as_root("Auth/AuthDisable")
        calls = use_permission(site, None)
    check_permitted(score, "authentication was just disabled", calls)


def new_tokens(score: Score) -> None:
    secret: pathlib.Path = pathlib.Path(scratch("secret"))
    secret.write_text("secret")
    for kind, flag in (("simple", "simple"), ("signed", f"jwt,priv-key={secret},sign-method=HS256")):
        site: Site = site_with_users("--auth-token=" + flag)
        with site.lagging():
            calls: dict[str, grpc.Future] = use_permission(site, site.add_user("ann", "app"))
        check_permitted(score, "a new user's %s token" % kind, calls)
        with site.lagging():
            site.as_root("Auth/UserChangePassword", name="ann", password="other")
            login: grpc.Future = begin(site.at_follower, "Auth/Authenticate", name="ann", password="other")
        score.equal("a new password gives a %s token" % kind, failure(login), None)
        site.cluster.kill()


def snapshot(score: Score) -> None:
    """Users change while a follower is cut off. A new administrator takes over the name `reused`."""
    site: Site = site_with_users("--snapshot-count=20", "--experimental-snapshot-catchup-entries=5")
    tokens: dict[str, Metadata] = {name: site.add_user(name, "app") for name in ("deleted", "reused", "demoted", "unchanged", "new-password")}
    acquire(site.at_leader, "Lock", b"app/lock", 1, tokens["unchanged"]).result()
    site.await_follower()
    watches: dict[str, Watch] = {}
    waiters: dict[str, grpc.Future] = {}
    for lease, name in enumerate(("deleted", "reused", "demoted", "unchanged"), 2):
        watches[name] = Watch(site.follower.endpoint, tokens[name])
        watches[name].create(b"app/k")
        assert not watches[name].next(20).canceled
        site.as_root("Lease/LeaseGrant", ID=lease, TTL=600)
        waiters[name] = acquire(site.at_follower, "Lock", b"app/lock", lease, tokens[name])
        assert until(lambda lease=lease: site.as_root("KV/Range", key=lock_key(b"app/lock", lease)).count)
    site.await_follower()
    with site.cluster.holding(*site.cluster.links_to(site.follower)):
        for name in ("deleted", "reused"):
            site.as_root("Auth/UserDelete", name=name)
        site.add_user("reused", "root", password="other")
        site.as_root("Auth/UserRevokeRole", name="demoted", role="app")
        site.as_root("Auth/UserChangePassword", name="new-password", password="other")
        index: int = site.at_leader.call("Maintenance/Status", metadata=signed_in(site.at_leader)).raftIndex
        assert until(lambda: site.as_root("KV/Put", key=b"filler") and compacted_index(site) > index), site.leader.tail()
        site.cluster.disconnect(site.follower)
    site.await_follower()
    assert "finished applying incoming snapshot" in site.follower.tail(200), site.follower.tail()
    for name in ("deleted", "reused", "new-password"):
        score.equal(name + ": the token is refused", failure(begin(site.at_follower, "KV/Range", tokens[name], key=b"app/k")), "etcdserver: invalid auth token")
    site.as_root("KV/Put", key=b"app/k")
    site.as_root("KV/DeleteRange", key=lock_key(b"app/lock", 1))
    for name, watch in watches.items():
        reply = watch.next(20)
        if name == "unchanged":
            score.check(name + ": the watch continues", reply.events, reply)
            score.equal(name + ": the waiting call gets the lock", failure(waiters[name]), None)
        elif name == "reused":
            # The follower cannot tell a new user from a new password, so the client must authenticate again.
            score.check(name + ": the watch fails", isinstance(reply, grpc.RpcError) and reply.code() == grpc.StatusCode.UNAVAILABLE, reply)
            score.check(name + ": the waiting call fails", "users changed" in (error := str(failure(waiters[name]))), error)
        else:
            score.check(name + ": the watch is canceled", reply.canceled and DENIED in reply.cancel_reason, reply)
            score.equal(name + ": the waiting call fails", failure(waiters[name]), DENIED)
        watch.close()


def compacted_index(site: Site) -> int:
    return max(map(int, re.findall(r"compacted raft log at (\d+)", site.leader.tail(200))), default=0)


Score("stale_members").run([acknowledged_writes, deposed_leader, new_permissions, new_tokens, snapshot])
