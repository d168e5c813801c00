"""Disks that are full, small, read-only, broken, or mounted where a directory was expected.

usage: failing_disks.py [part] ...   only some of the parts

A full disk ends writes and nothing else: the member answers reads, and goes on by itself when there is room. Small file systems
are mounted for this, which takes the rights to do so.
"""
import contextlib, hashlib, shutil, sys
from support.clusters import *
from support.fronts import Watch
from support.mounts import may_mount, mounted, resize

need(OURS, "our etcd")
V3 = {"ETCDCTL_API": "3"}
MIB = 1 << 20
os.environ.update(PATIENT_ETCDCTL)


def fill(client, prefix=b"f", size=500000, limit=2000):
    """Puts until one fails: how many were acknowledged, and the failure."""
    for number in range(limit):
        answer = client.attempt("KV/Put", key=prefix + b"%05d" % number, value=os.urandom(size), timeout=30)
        if answer[0] == "error":
            return number, answer
    return limit, None


def count(client, prefix=b"f"):
    return client.call("KV/Range", key=prefix, range_end=prefix[:-1] + bytes([prefix[-1] + 1]), count_only=True).count


def goes_on(score, name, server, client, acknowledged):
    """After room was made: writes are taken again, and nothing is missing, also after a kill."""
    score.check(name + ": with room again writes are taken", until(lambda: client.attempt("KV/Put", key=b"again")[0] == "ok", 60),
                server.tail())
    score.check(name + ": the alarm has ended", until(lambda: not client.call("Maintenance/Alarm", action=0).alarms), server.tail())
    score.equal(name + ": the process is the same", server.process.poll(), None)
    server.kill()
    server.start()
    client = Client(server.endpoint)
    score.check(name + ": nothing acknowledged is lost", count(client) >= acknowledged, "%d of %d" % (count(client), acknowledged))
    client.close()
    server.kill()


def full_by_writes(score):
    """The member itself fills a disk that is smaller than two files of its log."""
    with mounted(85) as place:
        server = Server(OURS, data=os.path.join(place, "data"))
        client = Client(server.endpoint)
        acknowledged, failure = fill(client)
        score.check("writes: refused for want of space", failure and failure[1] == 8 and "space exceeded" in failure[2], failure)
        score.check("writes: most of the disk was used", acknowledged * 500000 > 10 * MIB, acknowledged)
        score.equal("writes: reads go on", count(client), acknowledged)
        score.equal("writes: the alarm says so", until(lambda: [a.alarm for a in client.call("Maintenance/Alarm", action=0).alarms]), [1])
        score.equal("writes: deletions go on", client.call("KV/DeleteRange", key=b"f00000").deleted, 1)
        score.check("writes: the log names it", "no space left" in open(server.log).read(), server.tail())
        server.kill()
        server.start(wait=False)  # not healthy, by the alarm
        client = Client(server.endpoint)
        score.equal("writes: a start on the full disk reads on", client.call("KV/Range", key=b"f", range_end=b"g", count_only=True,
                                                                            timeout=20, wait=True).count, acknowledged - 1)
        resize(place, 400)
        goes_on(score, "writes", server, client, acknowledged - 1)


def full_by_others(score):
    """Something else takes all there is, to the last byte, and gives it back."""
    with mounted(250) as place:
        server = Server(OURS, data=os.path.join(place, "data"))
        client = Client(server.endpoint)
        for number in range(20):
            client.call("KV/Put", key=b"f%05d" % number, value=b"v" * 10000)
        filler = os.path.join(place, "filler")
        # The member frees its preallocated WAL file, and the filler takes that space too. The puts stay within the current WAL file:
        # one that finds the WAL itself full has an unknown outcome, and so gets another error.
        for more in range(400):
            with contextlib.suppress(OSError), open(filler, "ab", buffering=0) as file:
                while True:
                    file.write(bytes(MIB))
            _, failure = fill(client, b"fx%d/" % more, 100000, limit=1)
            if failure:
                break
            time.sleep(0.05)
        score.check("others: refused for want of space", failure and failure[1] == 8, failure)
        score.equal("others: reads go on", count(client), 20 + more)
        score.equal("others: the process lives", server.process.poll(), None)
        run([OURCTL, "--endpoints", server.endpoint, "defrag"], env=V3)
        score.equal("others: also after a defragmentation that found no room", count(client), 20 + more)
        os.remove(filler)
        goes_on(score, "others", server, client, 20 + more)


def one_of_three(score):
    """The disk of one member is full, the leader's: another leads, and the cluster takes writes as before."""
    with mounted(85) as place:
        cluster = Cluster([OURS] * 3, STEADY, places={0: os.path.join(place, "data")})
        small, other = cluster.members[0], cluster.members[1]
        client = Client(other.endpoint)
        if cluster.leader() is not small:
            Client(cluster.leader().endpoint).call("Maintenance/MoveLeader", targetID=small.member_id)
        acknowledged, failure = fill(client, limit=100)
        score.equal("one of three: all writes are taken", (acknowledged, failure), (100, None))
        # The leader measures its disk once a second.
        score.check("one of three: another leads", until(lambda: cluster.leader() is not small), cluster.tails())
        score.equal("one of three: the full member lives", small.process.poll(), None)
        resize(place, 800)
        score.check("one of three: it catches up", cluster.is_equal(), cluster.tails())
        score.check("one of three: no alarm stands", until(lambda: not client.call("Maintenance/Alarm", action=0).alarms))
        client.close()
        cluster.kill()


def less_than_a_file(score):
    """A disk that never had room for one file of the log."""
    with mounted(40) as place:
        server = Server(OURS, data=os.path.join(place, "data"))
        client = Client(server.endpoint)
        client.call("KV/Put", key=b"f1", value=b"v")
        server.kill()
        server.start()
        score.equal("40 MB are enough for a member", count(Client(server.endpoint)), 1)
        server.kill()


def own_disks(score):
    """Data and log on disks of their own, each with its `lost+found`; what an earlier release left there is cleaned."""
    with mounted(150) as data, mounted(150) as log:
        left = log + ".tmp"
        os.makedirs(left)
        open(os.path.join(left, "0000000000000000-0000000000000000.wal"), "wb").write(bytes(1000))
        server = Server(OURS, data=data, flags=["--wal-dir", log])
        client = Client(server.endpoint)
        client.call("KV/Put", key=b"f1", value=b"v")
        server.kill()
        server.start()
        client = Client(server.endpoint)
        score.equal("own disks: what was written is there", count(client), 1)
        score.check("own disks: nothing is left beside them", not os.path.exists(left))
        file = scratch("snapshot")
        code, out, err = run([OURCTL, "--endpoints", server.endpoint, "snapshot", "save", file], env=V3)
        score.check("own disks: a snapshot", code == 0, err)
        server.kill()
        # A log whose disk is not there must not be taken for a new cluster.
        run(["umount", "-l", log])
        lost = Server(OURS, data=data, flags=["--wal-dir", log], wait=False)
        score.equal("own disks: a store without its log is refused", lost.process.wait(20), 1)
        score.check("own disks: and told why", "is its disk mounted" in lost.tail(), lost.tail())
        lost.kill()
    with mounted(150) as data, mounted(150) as log:
        words = [OURCTL, "snapshot", "restore", file, "--data-dir", data, "--wal-dir", log]
        score.equal("own disks: a restore into them", run(words, env=V3)[0], 0)
        code, out, err = run(words, env=V3)
        score.check("own disks: a second one is refused", code == 1 and "exists" in err, err)
        server = Server(OURS, data=data, flags=["--wal-dir", log])
        score.equal("own disks: what was restored is there", count(Client(server.endpoint)), 1)
        server.kill()


def read_only(score):
    with mounted(150) as place:
        server = Server(OURS, data=os.path.join(place, "data"))
        server.kill()
        run(["mount", "-o", "remount,ro", place])
        frozen = Server(OURS, data=server.data, wait=False)
        score.equal("read-only: refused", frozen.process.wait(30), 1)
        score.check("read-only: and named", "read-only" in frozen.tail().lower(), frozen.tail())
        frozen.kill()


def faulty(variable):
    """A member, and the file that switches a fault of disk_faults.c on."""
    library, fault = scratch("faults") + ".so", scratch("fault")
    code, out, err = run([shutil.which("cc") or "clang", "-shared", "-fPIC", "-o", library, os.path.join(HERE, "disk_faults.c"), "-ldl"])
    assert code == 0, err
    return Server(OURS, env=dict(os.environ, LD_PRELOAD=library, **{variable: fault})), fault


def meta_page(score):
    """The store's meta page cannot be written, while a snapshot is being read."""
    server, fault = faulty("META_FAULT")
    client = Client(server.endpoint)
    fill(client, limit=40)
    download = Client(server.endpoint).download("Maintenance/Snapshot", message("SnapshotRequest")())
    image = next(download).blob
    open(fault, "w").close()
    client.call("KV/Put", key=b"fx")
    score.check("meta page: writes are refused", until(lambda: client.attempt("KV/Put", key=b"other")[:2] == ("error", 8)))
    score.equal("meta page: reads go on", len(client.call("KV/Range", key=b"f00001").kvs[0].value), 500000)
    image += b"".join(reply.blob for reply in download)
    score.check("meta page: the snapshot is whole", hashlib.sha256(image[:-32]).digest() == image[-32:])
    score.check("meta page: reads go on while the store is opened again and again",
                not until(lambda: client.attempt("KV/Range", key=b"f00001")[0] != "ok", 2))
    os.remove(fault)
    score.check("meta page: the store is committed", until(lambda: "room on the disk again" in server.tail()))
    goes_on(score, "meta page", server, client, 41)


def short_write(score):
    """LMDB reports a short write as EIO, which must not be taken for a broken disk."""
    server, fault = faulty("SHORT_FAULT")
    client = Client(server.endpoint)
    open(fault, "w").close()
    client.call("KV/Txn", success=[{"request_put": {"key": b"f%d" % number, "value": bytes(5000)}} for number in range(100)])
    score.check("short write: writes are refused", until(lambda: client.attempt("KV/Put", key=b"other")[:2] == ("error", 8)), server.tail())
    os.remove(fault)
    goes_on(score, "short write", server, client, 100)


def after_snapshot(score):
    """A snapshot that was read to its end keeps no page from being used again."""
    server = Server(OURS)
    client = Client(server.endpoint)
    list(client.download("Maintenance/Snapshot", message("SnapshotRequest")()))
    for _ in range(40):
        client.call("KV/Compact", revision=client.call("KV/Put", key=b"k", value=bytes(MIB)).header.revision, physical=True)
    size = client.call("Maintenance/Status").dbSize // MIB
    score.check("a value of 1 MiB, replaced 40 times after a snapshot, takes %d MiB" % size, size < 15)


def copy_memory(score):
    """A copy of a store with large values does not hold them in memory."""
    server = Server(OURS)
    client = Client(server.endpoint)
    fill(client, size=MIB, limit=200)

    def anonymous():
        with open("/proc/%d/status" % server.process.pid) as status:
            return int(re.search(r"RssAnon:\s*(\d+)", status.read())[1]) / 1024
    copy, sizes = threading.Thread(target=client.call, args=["Maintenance/Defragment"], kwargs={"timeout": 120}), [anonymous()]
    copy.start()
    while copy.is_alive():
        sizes.append(anonymous())
        copy.join(0.005)
    score.check("a defragmentation of 200 MiB takes %.0f MiB" % (max(sizes) - sizes[0]), max(sizes) - sizes[0] < 60)
    score.check("the former file is closed", until(lambda: "db (deleted)" not in open("/proc/%d/maps" % server.process.pid).read()))


def again_and_again(score, rounds=20):
    """One disk of three is filled and freed under load: as leader, as follower, and during defragmentations."""
    with mounted(700) as place:
        cluster = Cluster([OURS] * 3, places={0: os.path.join(place, "data")}, flags=["--max-wals", "1", "--snapshot-count", "500"])
        small, load, filler = cluster.members[0], Application(cluster), os.path.join(place, "filler")
        direct, other = Client(small.endpoint), Client(cluster.members[1].endpoint)
        for number in range(rounds):
            # Files of the log are removed only twice a minute.
            resize(place, shutil.disk_usage(place).used // MIB + 200)
            if number % 2:
                # A transfer counts as failed unless its target leads for five election timeouts, and repeated failures raise NOSPACE.
                time.sleep(5)
                cluster.lead(small)
            if number % 3 == 0:
                threading.Thread(target=direct.attempt, args=["Maintenance/Defragment"]).start()
            watch = Watch(small.endpoint, [("hasleader", "true")])

            def is_refusing():
                with contextlib.suppress(OSError), open(filler, "ab", buffering=0) as file:
                    while True:
                        file.write(bytes(MIB))
                for _ in range(4):
                    other.attempt("KV/Put", key=b"large", value=bytes(MIB))
                return direct.attempt("KV/Put", key=b"a", timeout=2) == ("error", 14, "etcdserver: this member's disk is full")
            score.check("round %d: the member says so" % number, until(is_refusing, 60))
            score.check("round %d: the cluster goes on" % number, load.resumes())
            score.check("round %d: a watch that requires a leader ends" % number, "no leader" in str(watch.next(30)))
            score.equal("round %d: etcdctl finds another member" % number, run([OURCTL, "--endpoints", cluster.endpoints, "put", "a", "b"])[0], 0)
            score.check("round %d: the metric shows it" % number, small.metric("etcd_disk_free_bytes") < small.metric("etcd_disk_size_bytes") * 0.95)
            os.remove(filler)
            score.check("round %d: the member goes on" % number, until(lambda: direct.attempt("KV/Put", key=b"a")[0] == "ok", 30))
            direct.call("KV/Compact", revision=small.read_range(key=b"a").header.revision, physical=True, timeout=60)
        load.stop()
        score.equal("no process has ended", cluster.up(), cluster.members)
        score.equal("no error but retries", load.errors, [])
        score.check("nothing is lost", not any(map(load.lost, cluster.members)) and cluster.is_equal())
        print("%d puts, longest pause %.1f s" % (load.count, load.gap))
        cluster.kill()


def broken(score):
    """A sync that failed: the process ends, and what it acknowledged before is there."""
    server, fault = faulty("DISK_FAULT")
    client = Client(server.endpoint)
    client.call("KV/Put", key=b"f1")
    open(fault, "w").close()
    score.equal("EIO: a put is not acknowledged", client.attempt("KV/Put", key=b"f2", timeout=5)[0], "error")
    score.check("EIO: the process ends", server.process.wait(30) != 0)
    os.remove(fault)
    server.start()
    score.check("EIO: what was acknowledged is there", Client(server.endpoint).call("KV/Range", key=b"f1").count == 1)
    server.kill()


PARTS = [full_by_writes, full_by_others, one_of_three, less_than_a_file, own_disks, read_only, broken, meta_page, short_write, after_snapshot]


def main():
    if may_mount():
        Score("failing_disks").run(PARTS, sys.argv[1:], also={"again_and_again": again_and_again, "copy_memory": copy_memory})


if __name__ == "__main__":
    main()
