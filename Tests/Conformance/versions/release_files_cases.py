"""Cases of `release_files.py` for formats that exist since 0.4.0. Each follows the function that writes its archive."""
import datetime
import glob
import os
import shutil
import signal
import time

from support import damage, tenancy
from support.callers import failure_of
from support.faults import Faults, library
from support.fronts import etcd_proxy, fetch
from support.lib import OURCTL, OURS, Client, Server, free_port, plain, run, scratch, until, value
from support.own_releases import EARLIER
from support.release_data import StoredCluster, describe, history_of, new_folder, pack, unpacked

VOTERS = ("m0", "m1", "m2")
COMPACTED = (11, "etcdserver: mvcc: required revision has been compacted")
SHORT_RETENTION = ["--backup-dir", "backups", "--backup-interval", "1s", "--backup-retention", "2s"]
BUMP = 1000


def put(server, content):
    return Client(server.endpoint).call("KV/Put", key=b"k", value=content.encode()).header.revision


def read(server, **fields):
    return Client(server.endpoint).call("KV/Range", key=b"k", **fields)


def tenants_of(server):
    """Starts a proxy, and returns a client for each of its two tenants. Their certificates are created in each run."""
    names, metrics = ("blue", "green"), "http://127.0.0.1:%d" % free_port()
    file = tenancy.file_with(tenancy.tenants_text(map(tenancy.tenant, names)).encode())
    front = etcd_proxy(server.endpoint, "--tenants-file", file, *tenancy.server_flags(""), "--metrics-addr", metrics, binary=server.binary)
    front.has_tls = True
    assert until(lambda: value(fetch(metrics + "/proxy/metrics")[1], "etcd_proxy_tenant_usage_current")), front.tail()
    return [tenancy.GRPC(front, name) for name in names]


def write_tenants():
    """Only blue has compacted. The store therefore has its whole history, and only the record hides it from blue."""
    server = Server(EARLIER)
    blue, green = tenants_of(server)
    green.put(b"k", b"green")
    blue.put(b"k", b"old")
    revision = blue.put(b"k", b"new")
    blue.call("KV/Compact", revision=revision)
    server.stop()
    pack(server.data, "-tenants")
    describe({"compacted": revision}, "-tenants")


def tenant_compactions(score):
    for name, place, expected in unpacked(score, "-tenants"):
        server, revision = Server(OURS, data=place), expected["compacted"]
        blue, green = tenants_of(server)
        score.equal(name + ": a tenant cannot read below its compaction", failure_of(lambda: blue.pairs(revision=revision - 1)), COMPACTED)
        score.equal(name + ": but at that revision", blue.pairs(revision=revision), {b"k": b"new"})
        score.equal(name + ": the other tenant keeps its history", green.pairs(revision=revision - 1), {b"k": b"green"})
        green.call("KV/Compact", revision=green.put(b"k"))
        score.equal(name + ": the store is compacted up to the stored record", Client(server.endpoint).call("Maintenance/HashKV").compact_revision, revision)


def time_between_writes():
    """A restore is precise to one second, so the time is further than that from the previous write and the next."""
    time.sleep(1.5)
    now = datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    time.sleep(1.5)
    return now


def write_backups():
    """m1 has a short retention. The follower m2 keeps everything, and was paused during one write."""
    cluster = StoredCluster(EARLIER, new_folder(), VOTERS)
    writer, expiring, paused = cluster.members
    os.mkdir(cluster.folder + "/backups")
    expiring.flags = SHORT_RETENTION
    paused.flags = ["--backup-dir", "backups", "--backup-retention", "0"]
    cluster.start([writer, expiring])
    paused.start()
    assert until(lambda: len(glob.glob(cluster.folder + "/backups/*/*/*/*.retention")) == 2), cluster.tails()
    times = []
    for content in ("first", "second"):
        put(writer, content)
        times.append({"at": time_between_writes(), "value": content, "isUncertain": False})
    with damage.frozen(paused):
        put(writer, "third")
        times.append({"at": time_between_writes(), "value": "second", "isUncertain": True})
    times.append({"at": time_between_writes(), "value": "third", "isUncertain": False})
    put(paused, "last")
    for member in reversed(cluster.members):
        member.stop()
    shutil.rmtree(cluster.folder + "/m2")
    pack(cluster.folder, "-backups")
    describe(times, "-backups")


def backup_times(score):
    """The change files contain timestamps without entries. A restore is exact while the member was idle, and uncertain while it was paused."""
    for name, place, times in unpacked(score, "-backups"):
        folder, = glob.glob(place + "/backups/*/m2")
        for expected in times:
            data = scratch("data")
            code, _, err = run([OURCTL, "snapshot", "restore", "--from", folder, "--at", expected["at"], "--data-dir", data])
            assert code == 0, err
            score.check("%s: whether %s is uncertain" % (name, expected["at"]), ("is uncertain" in err) == expected["isUncertain"], err)
            score.equal("%s: the value at %s" % (name, expected["at"]), read(Server(OURS, data=data)).kvs[0].value.decode(), expected["value"])


def backup_retention(score):
    """A member removes the folder of another only if its `.retention` file allows that. Neither result depends on the age of the archive."""
    for name, place, _ in unpacked(score, "-backups"):
        def files_of(member):
            return sorted(glob.glob("%s/backups/*/%s/*/*" % (place, member)))
        kept, cluster = files_of("m2"), StoredCluster(OURS, place, VOTERS)
        assert kept and files_of("m1")
        cleaner = cluster.members[0]
        cleaner.flags = SHORT_RETENTION
        cluster.start(cluster.members[:2])
        score.check(name + ": the folder with a short retention expires", until(lambda: not files_of("m1"), 90), files_of("m1"))
        cleaner.stop()
        score.equal(name + ": the folder with an unlimited retention is kept", files_of("m2"), kept)
        cluster.kill()


def write_pending_bumps():
    """Two forced starts are killed, one before and one after the store has its new revision. A slow disk leaves time for that."""
    place, revisions, faults = new_folder(), {}, Faults()
    for call in ("sync", "fsync"):
        faults.set(call, 500)
    for step, sign in (("recorded", "pending-bump"), ("applied", "snap/*.snap")):
        server = Server(EARLIER, data=place + "/" + step)
        revisions[step] = put(server, "kept") + BUMP
        server.stop()
        server.env = faults.env
        server.flags = ["--force-new-cluster", "--force-new-cluster-bump-amount", str(BUMP)]
        server.start(wait=False)
        assert until(lambda: glob.glob(server.data + "/member/" + sign)), server.tail()
        server.kill()
        assert os.path.exists(server.data + "/member/pending-bump"), server.tail()
    pack(place, "-bump")
    describe(revisions, "-bump")


def pending_bump(score):
    for name, place, revisions in unpacked(score, "-bump"):
        for step, revision in revisions.items():
            server, title = Server(OURS, data=place + "/" + step), "%s, %s: " % (name, step)
            reply = read(server)
            score.equal(title + "an ordinary start completes the bump once", (reply.header.revision, reply.kvs[0].value), (revision, b"kept"))
            score.equal(title + "earlier revisions are compacted", Client(server.endpoint).attempt("KV/Range", key=b"k", revision=revision - 1)[1:], COMPACTED)
            score.check(title + "the record is removed", not os.path.exists(server.data + "/member/pending-bump"))


def write_interrupted_install():
    """m2 is killed when the leader's store is about to replace its own."""
    cluster = StoredCluster(EARLIER, new_folder(), VOTERS)
    cluster.flags += ["--experimental-snapshot-catchup-entries", "2"]
    cluster.start(cluster.members)
    lagging = cluster.members[2]
    assert until(lambda: all(map(history_of, cluster.members)))
    put(lagging, "old")
    lagging.stop()
    leader = cluster.leader()
    assert until(lambda: put(leader, "new") and leader.tail(1000).count("compacted raft log") >= 2), leader.tail()
    lagging.env = dict(os.environ, LD_PRELOAD=library("transfer_faults"), CRASH_AT_INSTALL="1")
    assert lagging.start(wait=False).process.wait(60) == -signal.SIGKILL, lagging.tail()
    assert glob.glob(cluster.folder + "/m2/member/snap/*.supersedes"), lagging.tail()
    describe(plain(read(leader)), "-install")
    cluster.kill()
    pack(cluster.folder, "-install")


def interrupted_install(score):
    """Without the `.supersedes` file, the member would quarantine its former store."""
    for name, place, expected in unpacked(score, "-install"):
        cluster = StoredCluster(OURS, place, VOTERS)
        cluster.start(cluster.members)
        member = cluster.members[2]
        score.check(name + ": the start installs the received store", "takes the place of ours" in member.tail(1000), member.tail())
        score.equal(name + ": its key", plain(read(member)), expected)
        files = os.listdir(place + "/m2/member/snap")
        score.equal(name + ": no other store is kept", [file for file in files if ".snap.db" in file or file.endswith(".broken")], [])


def write():
    write_tenants()
    write_backups()
    write_pending_bumps()
    write_interrupted_install()


CASES = [tenant_compactions, backup_times, backup_retention, pending_bump, interrupted_install]
