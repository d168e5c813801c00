"""Files and members of earlier releases of ours.

usage: upgrades.py [files|rolling]
       upgrades.py build    builds the last release from the history, into .originals
       upgrades.py write    writes its files to Tests/Releases

EARLIER_ETCD names the `etcd` of the last release, if it is built already.
"""
import glob
import json
import os
import shutil
import subprocess
import tarfile

from support import originals
from support.clusters import Cluster
from support.fronts import Watch, proxy
from support.lib import OURCTL, OURS, OURUTL, ROOT, Client, Score, Server, message, plain, run, scratch, until
from support.proxies import ask

LAST_RELEASE = "b4669b76"
RELEASES = os.path.join(ROOT, "Tests", "Releases")
EARLIER = os.environ.get("EARLIER_ETCD", os.path.join(originals.FOLDER, LAST_RELEASE, "etcd"))


def build():
    if os.path.exists(EARLIER):
        return
    source = subprocess.run(["git", "-C", ROOT, "archive", LAST_RELEASE], stdout=subprocess.PIPE)
    if source.returncode:
        return print("SKIPPED: this clone does not have the commit " + LAST_RELEASE)
    place = scratch("source")
    os.makedirs(place)
    subprocess.run(["tar", "-x", "-C", place], input=source.stdout, check=True)
    subprocess.run(["swift", "build", "-q", "--product", "etcd", "-debug-info-format", "none"], cwd=place, check=True)
    os.makedirs(os.path.dirname(EARLIER), exist_ok=True)
    shutil.copy(os.path.join(place, ".build", "debug", "etcd"), EARLIER)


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
    os.makedirs(RELEASES, exist_ok=True)
    succeed("tar", "-cJf", os.path.join(RELEASES, LAST_RELEASE + ".tar.xz"), "--sparse", "--numeric-owner", "-C", place, ".")
    with open(os.path.join(RELEASES, LAST_RELEASE + ".json"), "w") as file:
        print(json.dumps(content(server.start()), indent=1), file=file)


def files(score):
    """A data directory, a snapshot, backups and a mirror of each release open with the content that it saw itself."""
    archives = glob.glob(RELEASES + "/*.tar.xz")
    score.check("the last release has left files", any(LAST_RELEASE in archive for archive in archives))
    for archive in archives:
        place, name = scratch("release"), os.path.basename(archive)
        with tarfile.open(archive) as packed, open(archive.replace(".tar.xz", ".json")) as file:
            packed.extractall(place)
            expected = json.load(file)
        for store in ("/snapshot.db", "/data/member/snap/db"):
            score.equal(name + ": the hash of " + store, json.loads(succeed(OURUTL, "hashkv", place + store, "-w", "json"))["hash"], expected["hash"])
        for source in ([place + "/snapshot.db"], ["--from", place + "/backups", "--bump-revision", "0"]):
            data = scratch("data")
            succeed(OURCTL, "snapshot", "restore", *source, "--data-dir", data)
            score.equal("%s: restored from %s" % (name, source), content(Server(OURS, data=data)), expected)
        server = Server(OURS, data=place + "/data", flags=["--backup-dir", place + "/backups"])
        front = proxy(OURS, server.endpoint, "--mirror", "all", "--data-dir", place + "/mirror")
        score.check(name + ": the mirror is kept", "the mirror continues" in front.tail(), front.tail())
        score.equal(name + ": its keys", plain(Client(front.endpoint).call("KV/Range", key=b"\0", range_end=b"\0")), expected["keys"])
        score.equal(name + ": the data directory", content(server), expected)
        server.stop()
        score.equal(name + ": its backups go on", succeed(OURCTL, "backup", "verify", place + "/backups").count("files read"), 1)


def rolling(score):
    """Three members are upgraded, and one is taken back. At each step every member changes a password, renews a lease and is watched."""
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    cluster = Cluster([EARLIER] * 3, flags=["--bcrypt-cost", "4"])
    first = Client(cluster.members[0].endpoint)
    add_root(first)
    for member in cluster.members:
        first.call("Auth/UserAdd", name=member.name, password="first")
    first.call("Lease/LeaseGrant", ID=7, TTL=30)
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
            renewals = client.stream("Lease/LeaseKeepAlive", iter([message("LeaseKeepAliveRequest")(ID=7)] * 10), 10, signed_in(client))
            score.equal(password + " renews", [reply.TTL for reply in renewals], [30] * 10)
        for watch in watches:
            score.equal("step %d: a watch has every event" % step, [event[3] for event in watch.events(len(values))], values)
            watch.close()
        hashes = {client.call("Maintenance/HashKV", metadata=signed_in(client)).hash for client in clients.values()}
        score.equal("step %d: one hash" % step, len(hashes), 1)


Score("upgrades").run([files, rolling], also={"build": build, "write": write})
