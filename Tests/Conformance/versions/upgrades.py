"""Files and members of earlier releases of ours.

usage: upgrades.py [files|cluster_files|rolling|under_load|with_witness]
       upgrades.py build    builds the last release from the history, into .originals; `build_tools` adds its etcdctl and etcdutl
       upgrades.py write    writes its files to Tests/Releases

EARLIER_ETCD names the `etcd` of the last release, if it is built already.
"""
import glob
import json
import os
import pathlib
import shutil
import subprocess
import tarfile
import threading
import urllib.error

from support import damage
from support.clusters import STEADY, Cluster, ClusterMember
from support.digests import check_no_alarm
from support.fronts import Watch, proxy
from support.lib import OURCTL, OURS, OURUTL, ROOT, Client, Score, Server, message, plain, run, scratch, until
from support.originals import EARLIER, EARLIER_TOOLS, LAST_RELEASE
from support.proxies import ask
from support.repairs import SOON, is_healthy, repair_of
from support.witnesses import WitnessCluster

RELEASES = os.path.join(ROOT, "Tests", "Releases")


def build(*tools):
    missing = {name: path for name, path in [("etcd", EARLIER), *tools] if not os.path.exists(path)}
    if not missing:
        return
    source = subprocess.run(["git", "-C", ROOT, "archive", LAST_RELEASE], stdout=subprocess.PIPE)
    if source.returncode:
        return print("SKIPPED: this clone does not have the commit " + LAST_RELEASE)
    place = scratch("source")
    os.makedirs(place)
    subprocess.run(["tar", "-x", "-C", place], input=source.stdout, check=True)
    os.makedirs(os.path.dirname(EARLIER), exist_ok=True)
    for name, path in missing.items():
        subprocess.run(["swift", "build", "-q", "--product", name, "-debug-info-format", "none"], cwd=place, check=True)
        shutil.copy(os.path.join(place, ".build", "debug", name), path)


def build_tools():
    build(*((os.path.basename(path), path) for path in EARLIER_TOOLS))


def succeed(*words):
    code, out, err = run(list(words))
    assert code == 0, (words, err)
    return out


def signed_in(client, name="root", password="root"):
    return [("token", client.call("Auth/Authenticate", name=name, password=password, wait=True).token)]


def add_root(client):
    client.call("Auth/UserAdd", name="root", password="root")
    client.call("Auth/UserGrantRole", user="root", role="root")


def content(server):
    """Everything that a member holds. It enables authentication, to try the password."""
    client = Client(server.endpoint)
    found = {
        "keys": plain(client.call("KV/Range", key=b"\0", range_end=b"\0")), "history": plain(client.call("KV/Range", key=b"k0", revision=20)),
        "hash": client.call("Maintenance/HashKV").hash, "lease": client.call("Lease/LeaseTimeToLive", ID=7).grantedTTL,
        "role": str(client.call("Auth/RoleGet", role="reader").perm), "v2": json.loads(server.get("/v2/keys/?recursive=true&sorted=true"))}
    client.call("Auth/AuthEnable")
    return dict(found, users=list(client.call("Auth/UserList", metadata=signed_in(client)).users))


class StoredMember(ClusterMember):
    """Its paths are relative to the cluster's folder, and so is its peer URL, a unix socket. The files therefore work in any place."""

    @property
    def peer_url(self):
        return "unix://%s:2380" % self.name

    def arguments(self):
        return ["env", "-C", self.cluster.folder] + super().arguments()


class StoredCluster(Cluster):
    """Three members with data and a witness, none of them started."""

    def __init__(self, binary, folder):
        self.folder, self.flags, self.pair = folder, STEADY + ["--snapshot-count", "25"], None
        self.members = [StoredMember(self, name, binary, data=name, flags=["--witness"] * (name == "w")) for name in ("m0", "m1", "m2", "w")]

    def start(self, members):
        for member in members:
            member.start(wait=False)
        for member in members:
            member.wait_ready()


def events_of(member):
    return json.loads(member.get("/diagnosis/events"))["events"]


def write_cluster(folder):
    """m1 has repaired itself once. m2 has a damaged value, and has stopped with a note that its repair is due."""
    os.makedirs(folder)
    cluster = StoredCluster(EARLIER, folder)
    healthy, repaired, damaged, _ = cluster.members
    cluster.start(cluster.members)
    for number in range(30):
        healthy.call("KV/Put", key=b"k%d" % number, value=b"value %02d" % number)
    assert until(lambda: len(glob.glob(folder + "/*/*/peers")) == 4)
    for member in (repaired, damaged):
        member.stop()
        damage.flip_text("%s/%s/member/snap/db" % (folder, member.name), b"value 07")
        # At the limit of repairs, a member exits instead of restarting.
        member.env = dict(os.environ, MEMBER_REPAIRS="20") if member is damaged else None
        member.start()
        healthy.call("KV/Compact", revision=healthy.call("KV/Put", key=b"compaction").header.revision)
        assert until(lambda: not member.is_up() or (repair_of(member) or {}).get("count") and is_healthy(member)), member.tail()
    assert os.path.exists(folder + "/m2/member/damage")
    seen = {"repair": repair_of(repaired)["reason"], "events": [event["id"] for event in events_of(healthy)]}
    for member in reversed(cluster.up()):
        member.stop()
    return seen


def write():
    place = scratch("release")
    os.makedirs(place + "/backups")
    server = Server(EARLIER, data=place + "/data", flags=["--backup-dir", place + "/backups", "--snapshot-count", "25", "--bcrypt-cost", "4"])
    assert until(lambda: glob.glob(place + "/backups/*/*/*/*.db"))
    client = Client(server.endpoint)
    add_root(client)
    client.call("Auth/RoleAdd", name="reader")
    client.call("Auth/RoleGrantPermission", name="reader", perm=dict(key=b"k", range_end=b"l"))
    client.call("Lease/LeaseGrant", ID=7, TTL=3600)
    for number in range(30):
        client.call("KV/Put", key=b"k%d" % (number % 7), value=bytes([number]) * number, lease=7 * (number % 2))
        ask(server.client, "PUT", "/v2/keys/folder/k%d?value=%d" % (number % 3, number))
    client.call("KV/DeleteRange", key=b"k3")
    client.call("KV/Compact", revision=10, physical=True)
    front = proxy(EARLIER, server.endpoint, "--mirror", "all", "--data-dir", place + "/mirror")
    assert server.watched(1)
    front.process.terminate()
    front.process.wait()
    with open(place + "/snapshot.db", "wb") as file:
        file.writelines(reply.blob for reply in client.download("Maintenance/Snapshot", message("SnapshotRequest")()))
    server.stop()
    cluster = write_cluster(place + "/cluster")
    os.makedirs(RELEASES, exist_ok=True)
    succeed("tar", "-cJf", os.path.join(RELEASES, LAST_RELEASE + ".tar.xz"), "--sparse", "--numeric-owner", "-C", place, ".")
    with open(os.path.join(RELEASES, LAST_RELEASE + ".json"), "w") as file:
        print(json.dumps(dict(content(server.start()), cluster=cluster), indent=1), file=file)


def unpacked():
    """For each release: its name, a folder with its files, what it read from the single member, and what from the cluster."""
    for archive in sorted(glob.glob(RELEASES + "/*.tar.xz")):
        place = scratch("release")
        with tarfile.open(archive) as packed, open(archive.replace(".tar.xz", ".json")) as file:
            packed.extractall(place)
            expected = json.load(file)
        cluster = expected.pop("cluster", None)
        yield os.path.basename(archive), place, expected, cluster


def files(score):
    """A data directory, a snapshot, backups and a mirror of each release open with the content that it saw itself."""
    score.check("the last release has left files", os.path.exists(os.path.join(RELEASES, LAST_RELEASE + ".tar.xz")))
    for name, place, expected, _ in unpacked():
        for store in ("/snapshot.db", "/data/member/snap/db"):
            score.equal(name + ": the hash of " + store, json.loads(succeed(OURUTL, "hashkv", place + store, "-w", "json"))["hash"], expected["hash"])
        for source in ([place + "/snapshot.db"], ["--from", place + "/backups", "--bump-revision", "0"]):
            data = scratch("data")
            succeed(OURCTL, "snapshot", "restore", *source, "--data-dir", data)
            score.equal("%s: restored from %s" % (name, source), content(Server(OURS, data=data)), expected)
        server = Server(OURS, data=place + "/data", flags=["--backup-dir", place + "/backups"])
        front = proxy(OURS, server.endpoint, "--mirror", "all", "--data-dir", place + "/mirror")
        score.check(name + ": the mirror is kept", until(lambda: "the mirror continues" in front.tail()), front.tail())
        score.equal(name + ": its keys", plain(Client(front.endpoint).call("KV/Range", key=b"\0", range_end=b"\0")), expected["keys"])
        score.equal(name + ": the data directory", content(server), expected)
        server.stop()
        score.equal(name + ": its backups go on", succeed(OURCTL, "backup", "verify", place + "/backups").count("files read"), 1)


def cluster_files(score):
    """The directories of members and of a witness open with their journals and the records of their repairs."""
    for name, place, _, seen in unpacked():
        if not seen:
            continue
        cluster = StoredCluster(OURS, place + "/cluster")
        healthy, repaired, damaged, witness = cluster.members
        (replaced,) = glob.glob(cluster.folder + "/m1/member/snap/db.broken*")
        size = os.path.getsize(replaced)
        cluster.start([healthy, repaired, witness])
        score.equal(name + ": the witness completes the quorum", healthy.call("KV/Put", key=b"new").header.revision, 34)
        score.equal(name + ": the last repair", repair_of(repaired).get("reason"), seen["repair"])
        score.equal(name + ": the store that it replaced is kept", os.path.getsize(replaced), size)
        score.equal(name + ": missing events", set(seen["events"]) - {event["id"] for event in events_of(healthy)}, set())
        # Its directory has no identity, so nothing proves that the others hold the same history.
        store = pathlib.Path(cluster.folder, "m2/member/snap/db")
        before = store.read_bytes()
        score.equal(name + ": a member whose repair is due does not serve", damaged.start(wait=False).process.wait(60), 1)
        score.check(name + ": it says why", all(text in damaged.tail(1) for text in ("differs from m0, m1", "history is unknown")), damaged.tail())
        score.check(name + ": and keeps its store", store.read_bytes() == before)
        for member in (healthy, repaired):
            values = {pair.key: pair.value for pair in member.call("KV/Range", key=b"k", range_end=b"l").kvs}
            score.equal("%s: the keys of %s" % (name, member.name), values, {b"k%d" % number: b"value %02d" % number for number in range(30)})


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


def history_of(member):
    try:
        return json.loads(member.get("/history")).get("history")
    except urllib.error.HTTPError:
        return None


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


Score("upgrades").run([files, cluster_files, rolling, under_load, with_witness], also={"build": build, "build_tools": build_tools, "write": write})
