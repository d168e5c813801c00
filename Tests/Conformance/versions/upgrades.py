"""A rolling upgrade from the last release, and back. `full_upgrade.py` repeats it for a whole deployment under load.

usage: upgrades.py [rolling]
       upgrades.py build    builds the last release's `etcd`; `build_tools` adds its etcdctl and etcdutl
"""
import itertools
import os

from support import own_releases
from support.clusters import STEADY
from support.fronts import Watch
from support.lib import OURS, Client, Score, message
from support.own_releases import EARLIER
from support.release_data import add_root, signed_in
from support.witnesses import WitnessCluster


def build():
    own_releases.build("etcd")


def build_tools():
    own_releases.build("etcd", *own_releases.TOOLS)


def rolling(score):
    """Two members and a witness are upgraded and taken back. At each step every member changes a password, renews a lease and is watched."""
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    cluster = WitnessCluster([EARLIER] * 2, STEADY + ["--bcrypt-cost", "4"], witness_binary=EARLIER)
    first = Client(cluster.members[0].endpoint)
    add_root(first)
    for member in cluster.members:
        first.call("Auth/UserAdd", name=member.name, password="first")
    first.call("Lease/LeaseGrant", ID=7, TTL=300)
    first.call("Auth/AuthEnable")
    values = []
    for step, (binary, restarted) in enumerate(itertools.product((OURS, EARLIER), cluster.everyone)):
        cluster.restart(restarted, binary)
        clients = {member.name: Client(member.endpoint) for member in cluster.members}
        watches = [Watch(member.endpoint, signed_in(clients[member.name])) for member in cluster.members]
        for watch in watches:
            watch.create(b"k", start_revision=1)
        for name, client in clients.items():
            password = "%s at step %d" % (name, step)
            client.call("Auth/UserChangePassword", name=name, password=password, metadata=signed_in(client))
            answers = [other.attempt("Auth/Authenticate", name=name, password=password)[0] for other in clients.values()]
            score.equal(password + " signs in everywhere", answers, ["ok"] * 2)
            values.append(password.encode())
            client.call("KV/Put", key=b"k", value=values[-1], lease=7, metadata=signed_in(client))
            renewals = client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=7)] * 10), 30, signed_in(client))
            score.equal(password + " renews", [reply.TTL for reply in renewals], [300] * 10)
        for watch in watches:
            score.equal("step %d: a watch has every event" % step, [event[3] for event in watch.events(len(values), 60)], values)
            watch.close()
        hashes = {client.call("Maintenance/HashKV", metadata=signed_in(client)).hash for client in clients.values()}
        score.equal("step %d: one hash" % step, len(hashes), 1)


Score("upgrades").run([rolling], also={"build": build, "build_tools": build_tools})
