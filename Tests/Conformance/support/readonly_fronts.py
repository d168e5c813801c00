"""Readonly proxies as kinds of endpoints, in front of a cluster that has a learner and a witness.

Every read of a case goes through the proxy. Every write goes to the proxy first, which must refuse it, and then to the member.
"""
import re

from support.fronts import etcd_proxy
from support.lib import OURS, Client, until
from support.proxies import Proxy
from support.witnesses import WitnessCluster

REFUSAL = (7, "etcdproxy: readonly")
# Written down independently of the product's own table.
READS = set("Range RangeStream Watch LeaseTimeToLive LeaseLeases MemberList Status Hash HashKV Snapshot Authenticate AuthStatus "
            "UserGet UserList RoleGet RoleList Leader Observe Check List".split())


def only_reads(name, request):
    if name == "Txn":
        return all(op.HasField("request_range") or op.HasField("request_txn") and only_reads("Txn", op.request_txn)
                   for op in [*request.success, *request.failure])
    return request.action == 0 if name in ("Alarm", "Downgrade") else name in READS


def mixed_cluster(flags=()):
    """One member with data, a witness and a learner. The learner is the last of `members`."""
    cluster = WitnessCluster([OURS], flags)
    cluster.add(OURS, learner=True).wait_ready()
    until(lambda: not re.search('etcdcluster":"(not_decided|3.0.0)"', cluster.members[0].get("/version")))
    return cluster


def enable_users(client):
    """Creates root with the password `secret`, and enables authentication."""
    client.call("Auth/UserAdd", name="root", password="secret")
    client.call("Auth/RoleAdd", name="root")
    client.call("Auth/UserGrantRole", user="root", role="root")
    client.call("Auth/AuthEnable")


class SplitChannel:
    """Stands in for a gRPC channel."""

    def __init__(self, front, member, metadata):
        self.front, self.member, self.metadata = front, member, metadata

    def expect_refusal(self, path, attempt):
        try:
            attempt()
        except self.front.grpc.RpcError as error:
            # A transaction that is too large to inspect is refused for its size.
            if (error.code().value[0], error.details()) == REFUSAL or "etcdproxy: received message larger" in error.details():
                return
            raise AssertionError("the readonly proxy answered %s with %s" % (path, error))
        raise AssertionError("the readonly proxy let %s pass" % path)

    def unary_unary(self, path, **codecs):
        front, member = (client.channel.unary_unary(path, **codecs) for client in (self.front, self.member))

        def call(request, metadata=None, **options):
            options["metadata"] = (*(metadata or ()), *self.metadata)
            if only_reads(path.split("/")[-1], request):
                return front(request, **options)
            self.expect_refusal(path, lambda: front(request, **options))
            return member(request, **options)
        return call

    def stream_stream(self, path, **codecs):
        front, member = (client.channel.stream_stream(path, **codecs) for client in (self.front, self.member))

        def call(requests, metadata=None, **options):
            options["metadata"] = (*(metadata or ()), *self.metadata)
            if path.split("/")[-1] in READS:
                return front(requests, **options)
            self.expect_refusal(path, lambda: next(front(iter(()), **options)))
            return member(requests, **options)
        return call

    def close(self):
        self.front.close()
        self.member.close()


class BehindReadOnlyProxy:
    has_users = False

    def __init__(self, binary, flags=(), env=None):
        self.binary, self.cluster = binary, mixed_cluster()
        self.member = self.cluster.members[0]
        if self.has_users:
            enable_users(Client(self.member.endpoint))
        self.front = self.begin()
        self.served = self.front.endpoint

    def begin(self):
        front = Proxy(OURS, "readonly", [member.peer_url for member in self.cluster.everyone])
        front.wait_endpoints()
        return front

    def connect(self):
        client, front = Client(self.served), Client(self.served)
        metadata = [("token", front.call("Auth/Authenticate", name="root", password="secret").token)] if self.has_users else []
        client.channel.close()
        client.channel = SplitChannel(front, Client(self.member.endpoint), metadata)
        return client

    def kill(self):
        self.front.kill()
        self.cluster.kill()


class BehindReadOnlyProxyWithUsers(BehindReadOnlyProxy):
    has_users = True


class BehindReadOnlySharingProxy(BehindReadOnlyProxyWithUsers):
    def begin(self):
        return etcd_proxy([member.endpoint for member in reversed(self.cluster.everyone)], "--readonly", "--share")
