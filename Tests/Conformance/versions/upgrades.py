"""Rolling upgrades from an earlier release, and rollbacks to it. `support/own_releases.py` says how to choose the release.

usage: upgrades.py [rolling|under_load|with_witness]
       upgrades.py build    builds its `etcd`; `build_tools` adds its etcdctl and etcdutl
"""
import os
import threading

from support import own_releases
from support.clusters import STEADY, Cluster
from support.digests import check_no_alarm
from support.fronts import Watch, proxy
from support.lib import OURCTL, OURS, Client, Score, Server, message, plain, scratch, until
from support.own_releases import EARLIER
from support.proxies import ask
from support.release_data import add_root, history_of, signed_in, succeed
from support.repairs import SOON
from support.witnesses import WitnessCluster


def build():
    own_releases.build("etcd")


def build_tools():
    own_releases.build("etcd", *own_releases.TOOLS)


def rolling(score):
    """Three members are upgraded, and one is taken back. At each step every member changes a password, renews a lease and is watched."""
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    cluster = Cluster([EARLIER] * 3, flags=STEADY + ["--bcrypt-cost", "4"])
    first = Client(cluster.members[0].endpoint)
    add_root(first)
    for member in cluster.members:
        first.call("Auth/UserAdd", name=member.name, password="first")
    first.call("Lease/LeaseGrant", ID=7, TTL=300)
    first.call("Auth/AuthEnable")
    values = []
    for step, (place, binary) in enumerate(((0, OURS), (1, OURS), (2, OURS), (0, EARLIER), (0, OURS))):
        cluster.restart(cluster.members[place], binary)
        clients = {member.name: Client(member.endpoint) for member in cluster.members}
        watches = [Watch(member.endpoint, signed_in(clients[member.name])) for member in cluster.members]
        for watch in watches:
            watch.create(b"k", start_revision=1)
        for name, client in clients.items():
            password = "%s at step %d" % (name, step)
            client.call("Auth/UserChangePassword", name=name, password=password, metadata=signed_in(client))
            answers = [other.attempt("Auth/Authenticate", name=name, password=password)[0] for other in clients.values()]
            score.equal(password + " signs in everywhere", answers, ["ok"] * 3)
            values.append(password.encode())
            client.call("KV/Put", key=b"k", value=values[-1], lease=7, metadata=signed_in(client))
            renewals = client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=7)] * 10), 30, signed_in(client))
            score.equal(password + " renews", [reply.TTL for reply in renewals], [300] * 10)
        for watch in watches:
            score.equal("step %d: a watch has every event" % step, [event[3] for event in watch.events(len(values), 60)], values)
            watch.close()
        hashes = {client.call("Maintenance/HashKV", metadata=signed_in(client)).hash for client in clients.values()}
        score.equal("step %d: one hash" % step, len(hashes), 1)


class Writer(threading.Thread):
    """Puts new keys at one member. No key is written twice, so a later write cannot hide a lost one."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member, self.acknowledged, self.is_stopped = member, [], threading.Event()
        self.start()

    def run(self):
        client, number = Client(self.member.endpoint, options=SOON), 0
        while not self.is_stopped.wait(0.005):
            number += 1
            key = b"load/%s/%d" % (self.member.name.encode(), number)
            if client.attempt("KV/Put", key=key, value=key, timeout=3)[0] == "ok":
                self.acknowledged.append(key)

    def advances(self):
        count = len(self.acknowledged)
        return until(lambda: len(self.acknowledged) > count + 20, 60)


def there_and_back(score, cluster):
    """All members are upgraded, rolled back and upgraded again, one at a time, with a compaction after each restart."""
    everyone, first = getattr(cluster, "everyone", cluster.members), cluster.members[0]
    first.call("Lease/LeaseGrant", ID=7, TTL=3600)
    first.call("Auth/RoleAdd", name="reader")
    first.call("Auth/UserAdd", name="alice", password="secret")
    ask(first.client, "PUT", "/v2/keys/k?value=v")
    front = proxy(OURS, [member.endpoint for member in cluster.members], "--mirror", "all", "--data-dir", scratch("mirror"))
    writers, histories = [Writer(member) for member in cluster.members], []
    for name, binary, order in (("upgrade", OURS, everyone), ("rollback", EARLIER, everyone), ("second upgrade", OURS, everyone[::-1])):
        for member in order:
            step = "%s of %s" % (name, member.name)
            cluster.restart(member, binary)
            score.check(step + ": every member takes writes", all(writer.advances() for writer in writers), cluster.tails())
            first.call("Auth/RoleGrantPermission", name="reader", perm=dict(key=step.encode()))
            check_no_alarm(score, step, cluster)
        if binary == OURS:
            until(lambda: all(history_of(member) for member in everyone))
            histories += [history_of(member) for member in everyone]
            score.check(name + ": all members report the first history", histories[0] and all(each == histories[0] for each in histories), histories)
    for writer in writers:
        writer.is_stopped.set()
        writer.join()
    acknowledged = {key for writer in writers for key in writer.acknowledged}
    for server in cluster.members + [front]:
        pairs = Client(server.endpoint).call("KV/Range", key=b"load/", range_end=b"load0").kvs
        score.equal(server.endpoint + ": lost writes", acknowledged - {pair.key for pair in pairs if pair.value == pair.key}, set())
    print("  %d acknowledged writes" % len(acknowledged))


def under_load(score):
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    backups = scratch("backups")
    os.makedirs(backups)
    cluster = Cluster([EARLIER] * 3, STEADY + ["--bcrypt-cost", "4", "--snapshot-count", "500", "--backup-dir", backups])
    there_and_back(score, cluster)
    expected = plain(cluster.leader().call("KV/Range", key=b"load/", range_end=b"load0"))
    for member in cluster.members:
        member.stop()
    data = scratch("data")
    succeed(OURCTL, "backup", "verify", backups)
    succeed(OURCTL, "snapshot", "restore", "--from", backups, "--bump-revision", "0", "--data-dir", data)
    restored = Client(Server(OURS, data=data).endpoint).call("KV/Range", key=b"load/", range_end=b"load0")
    score.check("the backups that both releases wrote restore every key", plain(restored) == expected)


def with_witness(score):
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    there_and_back(score, WitnessCluster([EARLIER] * 2, STEADY + ["--bcrypt-cost", "4", "--snapshot-count", "500"], witness_binary=EARLIER))


Score("upgrades").run([rolling, under_load, with_witness], also={"build": build, "build_tools": build_tools})
