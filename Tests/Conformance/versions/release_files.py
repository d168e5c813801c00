"""The files that each release wrote still open with all their content. `release_volumes.py` covers those that contain network addresses.

usage: release_files.py [CASE ...]
       release_files.py write    adds the files of the last release to Tests/Releases, after `upgrades.py build_tools`
"""
import glob
import json
import os
import pathlib
import shutil

import release_files_cases
from support import bulk, damage
from support.fronts import FrontProcess, etcd_proxy
from support.lib import OURCTL, OURS, OURUTL, Client, Score, Server, free_port, message, plain, run, scratch, scratch_folder, until
from support.mounts import may_mount, mounted
from support.own_releases import EARLIER, EARLIER_CTL
from support.proxies import ask
from support.release_data import StoredCluster, add_root, describe, history_of, new_folder, pack, signed_in, succeed, unpacked
from support.repairs import is_healthy, repair_of

NAMESPACED_MIRROR = ["--namespace", "ns/", "--mirror", "all", "--stale", "always"]
CACHING_MIRROR = ["--mirror", "all", "--stale", "always", "--mirror-user", "root:root", "--cache-credentials"]
# These archives are from before 0.4.0, when a mirror stored its keys without the prefix.
RELATIVE_COPIES = {"b87d74b5-namespace"}


def content(server):
    """Everything that a member holds. It enables authentication, to try the password."""
    client = Client(server.endpoint)
    found = {
        "keys": plain(client.call("KV/Range", key=b"\0", range_end=b"\0")), "history": plain(client.call("KV/Range", key=b"k0", revision=20)),
        "hash": client.call("Maintenance/HashKV").hash, "lease": client.call("Lease/LeaseTimeToLive", ID=7).grantedTTL,
        "role": str(client.call("Auth/RoleGet", role="reader").perm), "v2": json.loads(server.get("/v2/keys/?recursive=true&sorted=true"))}
    client.call("Auth/AuthEnable")
    return dict(found, users=list(client.call("Auth/UserList", metadata=signed_in(client)).users))


class MirroredMember(Server):
    """During an outage, a proxy serves its copy only if `--endpoints` is unchanged. A relative unix socket is the same in every run."""
    SOCKET = "unix://member:2379"

    def __init__(self, binary, place):
        self.place = place
        super().__init__(binary, data="data")

    def arguments(self):
        return ["env", "-C", self.place, *super().arguments(), "--listen-client-urls", self.url + "," + self.SOCKET]

    def start_mirror(self, folder, flags=NAMESPACED_MIRROR):
        port = free_port()
        return FrontProcess(["env", "-C", self.place, self.binary, "proxy", "--refresh-interval=0s", "--listen-addr", "127.0.0.1:%d" % port,
                             "--endpoints", self.SOCKET, *flags, "--data-dir", folder + "/mirror"], port)


def events_of(member):
    return json.loads(member.get("/diagnosis/events"))["events"]


def write_cluster(folder):
    """m1 has repaired itself once. m2 has a damaged value, and has stopped before its repair."""
    os.makedirs(folder)
    cluster = StoredCluster(EARLIER, folder)
    healthy, repaired, damaged, _ = cluster.members
    cluster.start(cluster.members)
    for number in range(30):
        healthy.call("KV/Put", key=b"k%d" % number, value=b"value %02d" % number)
    assert until(lambda: len(glob.glob(folder + "/*/*/peers")) == len(glob.glob(folder + "/*/*/snap/history")) == 4)
    for member in (repaired, damaged):
        member.stop()
        # At the limit of repairs, a member exits instead of restarting.
        member.env = dict(os.environ, MEMBER_JOIN_STAGE='member {"repairs": 20}') if member is damaged else None
        member.start()
        # That limit does not apply to damage that a start finds.
        with damage.frozen(member):
            damage.flip_text("%s/%s/member/snap/db" % (folder, member.name), b"value 07")
        healthy.call("KV/Compact", revision=healthy.call("KV/Put", key=b"compaction").header.revision)
        assert until(lambda: not member.is_up() or (repair_of(member) or {}).get("count") and is_healthy(member)), member.tail()
    assert not damaged.is_up()
    seen = {"repair": repair_of(repaired)["reason"], "events": [event["id"] for event in events_of(healthy)], "history": history_of(healthy)}
    for member in reversed(cluster.up()):
        member.stop()
    return seen


def filled_member(place, *flags):
    """A member of the release with users, a lease, v2 keys, a compacted history and backups."""
    os.makedirs(place + "/backups")
    server = Server(EARLIER, data=place + "/data", flags=["--backup-dir", place + "/backups", "--snapshot-count", "25", "--bcrypt-cost", "4", *flags])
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
    return server


def write_plain():
    place = scratch("release")
    server = filled_member(place)
    client = Client(server.endpoint)
    front = etcd_proxy(server.endpoint, "--mirror", "all", "--data-dir", place + "/mirror", binary=EARLIER)
    assert server.watched(1)
    front.process.terminate()
    front.process.wait()
    with open(place + "/snapshot.db", "wb") as file:
        file.writelines(reply.blob for reply in client.download("Maintenance/Snapshot", message("SnapshotRequest")()))
    server.stop()
    cluster = write_cluster(place + "/cluster")
    pack(place)
    describe(dict(content(server.start()), cluster=cluster))


def write_namespaced_mirror():
    place = scratch_folder("release")
    server = MirroredMember(EARLIER, place)
    front = server.start_mirror(place)
    client = Client(front.endpoint)
    assert server.watched(1)
    for number in range(200):
        client.call("KV/Put", key=b"k%d" % (number % 120), value=b"%d" % number)
    keys = plain(client.call("KV/Range", key=b"\0", range_end=b"\0"))
    front.process.terminate()
    front.process.wait()
    server.stop()
    pack(place, "-namespace")
    describe(keys, "-namespace")


def write_mirror_users():
    """The mirror has saved a user who may read only one of the two keys, and the members' answers."""
    place = new_folder()
    server = MirroredMember(EARLIER, place)
    client = Client(server.endpoint)
    add_root(client)
    client.call("Auth/RoleAdd", name="reader")
    client.call("Auth/RoleGrantPermission", name="reader", perm=dict(key=b"open"))
    client.call("Auth/UserAdd", name="app", password="secret")
    client.call("Auth/UserGrantRole", user="app", role="reader")
    for key in (b"open", b"closed"):
        client.call("KV/Put", key=key, value=key)
    client.call("Auth/AuthEnable")
    front = server.start_mirror(place, CACHING_MIRROR)
    assert server.watched(1)
    signed_in(Client(front.endpoint), "app", "secret")
    assert until(lambda: b"etcd_proxy_mirror_saved_users 1" in ask(front.port, "GET", "/metrics").body), front.tail()
    assert until(lambda: any(b"mirrorAnswers" in copy.read_bytes() for copy in pathlib.Path(place, "mirror").rglob("*.db")))
    describe({"version": json.loads(server.get("/version"))}, "-mirror-users")
    front.process.terminate()
    front.process.wait()
    server.stop()
    pack(place, "-mirror-users")


def write_encrypted():
    place = scratch_folder("release")
    pathlib.Path(place, "key").write_text(bytes(range(32)).hex() + "\n")
    server = filled_member(place, "--backup-encryption-key-file", place + "/key")
    server.stop()
    pack(place, "-encrypted")
    describe(content(server.start()), "-encrypted")


def summary(server):
    """What a store holds that is too large to list. The hash covers every value."""
    client = Client(server.endpoint)
    return {"first": plain(client.call("KV/Range", key=b"k", range_end=b"l", limit=5, keys_only=True)), "hash": client.call("Maintenance/HashKV").hash}


def write_row_index():
    """Only a store of 256 MiB has a row index. Restoring it from a snapshot keeps the values out of the WAL, and later writes extend the index."""
    source, snapshot, place = Server(EARLIER, flags=bulk.FLAGS), scratch("snapshot"), scratch("release")
    bulk.put_keys(source, range(280), bytes(1_000_000))
    succeed(EARLIER_CTL, "--endpoints", source.endpoint, "snapshot", "save", snapshot)
    succeed(EARLIER_CTL, "snapshot", "restore", snapshot, "--data-dir", place)
    server = Server(EARLIER, data=place)
    assert until(lambda: os.path.exists(place + "/member/snap/db.index"))
    bulk.put_keys(server, range(2), b"new")
    client = Client(server.endpoint)
    client.call("KV/Compact", revision=client.call("KV/DeleteRange", key=bulk.key(3)).header.revision, physical=True)
    describe(summary(server), "-row-index")
    server.stop()
    pack(place, "-row-index")


def write():
    write_plain()
    write_encrypted()
    write_namespaced_mirror()
    write_mirror_users()
    write_row_index()
    release_files_cases.write()


def restored(*source):
    data = scratch("data")
    succeed(OURCTL, "snapshot", "restore", *source, "--data-dir", data)
    return Server(OURS, data=data)


def files(score):
    """A data directory, a snapshot, backups and a mirror of each release open with the content that it saw itself."""
    for name, place, expected in unpacked(score):
        expected.pop("cluster", None)
        for store in ("/snapshot.db", "/data/member/snap/db"):
            score.equal(name + ": the hash of " + store, json.loads(succeed(OURUTL, "hashkv", place + store, "-w", "json"))["hash"], expected["hash"])
        for source in ([place + "/snapshot.db"], ["--from", place + "/backups"]):
            score.equal("%s: restored from %s" % (name, source), content(restored(*source, "--bump-revision", "0")), expected)
        server = Server(OURS, data=place + "/data", flags=["--backup-dir", place + "/backups"])
        front = etcd_proxy(server.endpoint, "--mirror", "all", "--data-dir", place + "/mirror")
        score.check(name + ": the mirror is kept", until(lambda: "the mirror continues" in front.tail()), front.tail())
        score.equal(name + ": its keys", plain(Client(front.endpoint).call("KV/Range", key=b"\0", range_end=b"\0")), expected["keys"])
        score.equal(name + ": the data directory", content(server), expected)
        server.stop()
        score.equal(name + ": its backups go on", succeed(OURCTL, "backup", "verify", place + "/backups").count("files read"), 1)


def check_refused_repair(score, name, damaged):
    """A directory of 0.2.0 has no identity, so nothing proves that the others hold the same history."""
    store = pathlib.Path(damaged.cluster.folder, "m2/member/snap/db")
    before = store.read_bytes()
    score.equal(name + ": a member whose repair is due does not serve", damaged.start(wait=False).process.wait(60), 1)
    score.check(name + ": it says why", all(text in damaged.tail(1) for text in ("differs from m0, m1", "history is unknown")), damaged.tail())
    score.check(name + ": and keeps its store", store.read_bytes() == before)


def cluster_files(score):
    """The directories of members and of a witness open with their journals and the records of their repairs."""
    for name, place, expected in unpacked(score):
        if not (seen := expected.get("cluster")):
            continue
        cluster = StoredCluster(OURS, place + "/cluster")
        healthy, repaired, damaged, witness = cluster.members
        (replaced,) = glob.glob(cluster.folder + "/m1/member/snap/db*.broken*")
        size = os.path.getsize(replaced)
        cluster.start([healthy, repaired, witness])
        score.equal(name + ": the witness completes the quorum", healthy.call("KV/Put", key=b"new").header.revision, 34)
        score.equal(name + ": the last repair", repair_of(repaired).get("reason"), seen["repair"])
        score.equal(name + ": the store that it replaced is kept", os.path.getsize(replaced), size)
        score.equal(name + ": missing events", set(seen["events"]) - {event["id"] for event in events_of(healthy)}, set())
        if "history" in seen:
            damaged.start()
            score.equal(name + ": the repair that was due is made", repair_of(damaged).get("count"), 1)
            score.equal(name + ": the history", [history_of(member) for member in cluster.members], [seen["history"]] * 4)
        else:
            check_refused_repair(score, name, damaged)
        for member in [member for member in cluster.up() if member is not witness]:
            values = {pair.key: pair.value for pair in member.call("KV/Range", key=b"k", range_end=b"l").kvs}
            score.equal("%s: the keys of %s" % (name, member.name), values, {b"k%d" % number: b"value %02d" % number for number in range(30)})


def encrypted_backups(score):
    for name, place, expected in unpacked(score, "-encrypted"):
        backups, key = place + "/backups", ["--encryption-key-file", place + "/key"]
        code, _, err = run([OURCTL, "snapshot", "restore", "--from", backups, "--data-dir", scratch("data")])
        score.check(name + ": a restore needs the key", code != 0 and "encrypt" in err, err)
        score.equal(name + ": restored with the key", content(restored("--from", backups, *key, "--bump-revision", "0")), expected)
        server = Server(OURS, data=place + "/data", flags=["--backup-dir", backups, "--backup-encryption-key-file", place + "/key"])
        Client(server.endpoint).call("KV/Put", key=b"after the upgrade")
        server.stop()
        succeed(OURCTL, "backup", "verify", backups, *key)
        client = Client(restored("--from", backups, *key).endpoint)
        score.equal(name + ": the backups continue", client.call("KV/Range", key=b"after the upgrade").count, 1)


def namespaced_mirror(score):
    """A copy with relative keys is converted once, and one with absolute keys is used as it is."""
    for name, place, expected in unpacked(score, "-namespace"):
        server = MirroredMember(OURS, place)
        server.stop()
        for start in ("first", "second"):
            front = server.start_mirror(place)
            client = Client(front.endpoint)
            until(lambda client=client: client.attempt("KV/Range", key=b"k0")[0] == "ok")
            keys = client.call("KV/Range", key=b"\0", range_end=b"\0")
            keys.header.stale_seconds = 0
            score.equal("%s: the %s start serves the copy during an outage" % (name, start), plain(keys), expected)
            score.equal("%s: whether the %s start converts it" % (name, start), "converting the mirror's copy" in front.tail(1000),
                        start == "first" and name in RELATIVE_COPIES)
            if start == "first":
                front.kill()
        Client(server.start().endpoint).call("KV/Put", key=b"ns/new")
        score.check(name + ": it follows the cluster again", until(lambda client=client: client.call("KV/Range", key=b"new").count))
        score.check(name + ": without a reload", b"etcd_proxy_history_changes_total 0" in ask(front.port, "GET", "/metrics").body, front.tail())


def mirror_users(score):
    for name, place, expected in unpacked(score, "-mirror-users"):
        server = MirroredMember(OURS, place)
        server.stop()
        front = server.start_mirror(place, CACHING_MIRROR)
        client = Client(front.endpoint)
        token = signed_in(client, "app", "secret")
        score.equal(name + ": the saved user reads during an outage", client.call("KV/Range", key=b"open", metadata=token).kvs[0].value, b"open")
        score.equal(name + ": only with its permissions", client.attempt("KV/Range", key=b"closed", metadata=token)[:2], ("error", 7))
        score.equal(name + ": and its password", client.attempt("Auth/Authenticate", name="app", password="guess")[:2], ("error", 3))
        score.equal(name + ": the saved answer", json.loads(ask(front.port, "GET", "/version").body), expected["version"])


def conversion_on_full_disk(score):
    """The copy of a mirror with a namespace is kept until another one is durable."""
    if not may_mount():
        return
    for name, place, expected in unpacked(score, "-namespace"):
        if name not in RELATIVE_COPIES:
            continue
        server = MirroredMember(OURS, place)
        server.stop()
        for recovery in ("restart", "reload"):
            with mounted(8) as disk:
                shutil.copytree(place + "/mirror", disk + "/mirror")
                old, = pathlib.Path(disk).rglob("*.db")
                filler = pathlib.Path(disk, "filler")
                # Either the rows cannot be committed, or the new file cannot even be created.
                free_bytes = {"restart": 40 << 10, "reload": 0}[recovery]
                filler.write_bytes(bytes(shutil.disk_usage(disk).free - free_bytes))
                front = server.start_mirror(disk)
                ask(front.port, "GET", "/metrics")
                score.check("%s: the proxy starts with %d free bytes" % (name, free_bytes), "cannot convert" in front.tail(1000), front.tail())
                score.check(name + ": and keeps the copy", old.exists())
                filler.unlink()
                if recovery == "reload":
                    server.start()
                    score.check(name + ": until it has loaded a new one", until(lambda old=old: not old.exists()))
                    score.equal(name + ": failed attempts leave no files", len(list(old.parent.glob("*.db"))), 1)
                front.kill()
                server.kill()
                front = server.start_mirror(disk)
                client = Client(front.endpoint)
                until(lambda client=client: client.attempt("KV/Range", key=b"k0")[0] == "ok")
                score.equal("%s: the keys are served after a %s" % (name, recovery), plain(client.call("KV/Range", key=b"\0", range_end=b"\0")), expected)
                front.kill()


def row_index(score):
    for name, place, expected in unpacked(score, "-row-index"):
        server = Server(OURS, data=place)
        score.check(name + ": the start uses the index", "opened the store from its row index" in server.tail(1000), server.tail())
        score.equal(name + ": the keys and values", summary(server), expected)


Score("release_files").run([files, cluster_files, encrypted_backups, namespaced_mirror, mirror_users, conversion_on_full_disk, row_index,
                            *release_files_cases.CASES], also={"write": write})
