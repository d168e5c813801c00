"""The workload from which packaging/optimized/build.sh takes its profile. It measures nothing, and differs from the benchmarks' workloads.

Three members with TLS and users serve a service registry, directly and through proxies. Any failed request fails the run.
"""
import concurrent.futures
import contextlib
import itertools
import random
import threading

import grpc
from support.certified import User, etcd_proxy, http_proxy, ready, start_members
from support.clusters import STEADY, Cluster
from support.lib import OURS, Client, message

VALUE_BYTES = [20, 100, 100, 300, 300, 700, 1500, 3000, 6000]
SERVICES = {"key": b"/services/", "range_end": b"/services0"}


def register(client, seed, count, metadata):
    """One instance of a service: it registers itself, updates its record, and looks up others."""
    def call(method, **fields):
        return client.call(method, metadata=metadata, **fields)

    choose = random.Random(seed)
    lease = call("Lease/LeaseGrant", TTL=600).ID
    for step in range(count):
        key = b"/services/%d/%d" % (choose.randrange(20), choose.randrange(30))
        value = choose.randbytes(80_000 if step % 25 == 24 else choose.choice(VALUE_BYTES))
        revision = call("KV/Put", key=key, value=value[:6000], lease=lease if step % 3 == 0 else 0).header.revision
        call("KV/Put", key=b"/jobs/%d" % choose.randrange(5000), value=value)
        for is_serializable in (False, False, True):
            call("KV/Range", key=key, serializable=is_serializable)
        if step % 2 == 0:
            call("KV/Txn", compare=[{"key": key, "target": "MOD", "mod_revision": revision}],
                 success=[{"request_put": {"key": key, "value": value[:500]}}], failure=[{"request_range": {"key": key}}])
        if step % 10 == 0:
            call("KV/Range", limit=choose.choice([0, 20, 100]), **SERVICES)
            call("KV/DeleteRange", key=key)
            renewals = client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=lease)] * 5), metadata=metadata)
            assert all(reply.TTL > 0 for reply in itertools.islice(renewals, 5))
    call("Lease/LeaseRevoke", ID=lease)


def drain(watch):
    with contextlib.suppress(grpc.RpcError):
        for _ in watch:
            pass


def serve(client, metadata=None):
    """One client alone takes other paths than a crowd, whose requests are batched."""
    request = message("WatchRequest")(create_request={**SERVICES, "prev_kv": True})
    watch = client.stream("Watch/Watch", iter([request]), metadata=metadata)
    assert not next(watch).canceled
    reader = threading.Thread(target=drain, args=[watch], daemon=True)
    reader.start()
    register(client, 0, 100, metadata)
    with concurrent.futures.ThreadPoolExecutor(12) as pool:
        list(pool.map(lambda seed: register(client, seed, 25, metadata), range(1, 13)))
    watch.cancel()
    reader.join()


def use_http(user):
    for number in range(100):
        for method in ("KV/Put", "KV/Range"):
            assert user.verdict(method, "JSON", key=b"/json/%d" % number) == (0, "")
        for method in ("PUT", "GET"):
            with user.send(method, f"/v2/keys/settings/{number}?value=on&quorum=true") as reply:
                body = reply.read()
                assert reply.status in (200, 201), body


def stop(servers):
    """A process writes its profile when it exits."""
    for server in servers:
        server.process.terminate()
        server.process.wait(60)


def add_users(root):
    root.call("Auth/RoleAdd", name="service")
    root.call("Auth/RoleGrantPermission", name="service", perm={"permType": "READWRITE", "key": b"/", "range_end": b"0"})
    for name in ("root", "service"):
        root.call("Auth/UserAdd", name=name, password="secret")
        root.call("Auth/UserGrantRole", user=name, role=name)
    root.call("Auth/AuthEnable")


def main():
    members = start_members(*[[OURS, "--peer-client-cert-auth"]] * 3)
    proxies = [ready(proxy) for proxy in (http_proxy(members, name=""), etcd_proxy(members, "--share", name=""))]
    readonly = ready(etcd_proxy(members, "--readonly", "--mirror=all", name=""))
    for proxy in proxies:
        serve(User(proxy, ""))
    use_http(User(proxies[0], ""))
    reader = User(readonly, "")
    for number in range(1000):
        reader.call("KV/Range", key=b"/json/%d" % (number % 120), serializable=number % 2 == 0)
    stop([*proxies, readonly])

    root = User(members[0], "root")
    add_users(root)
    for member in members:
        serve(User(member, "root"))
        root.call("KV/Compact", revision=root.call("KV/Put", key=b"/done").header.revision, physical=True)
    proxy = ready(etcd_proxy(members, "--share", name=""))
    token = root.call("Auth/Authenticate", name="service", password="secret").token
    serve(User(proxy, ""), [("token", token)])
    stop([proxy, *members])

    single = Cluster([OURS], STEADY).members[0]
    serve(Client(single.endpoint))
    stop([single])
    stop([single.start()])


if __name__ == "__main__":
    main()
