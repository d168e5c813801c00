"""Backups that members make by themselves (--backup-dir): moments are restored and compared with a known history.

usage: backups.py [part] ...   only some of the parts; `long` is ten minutes of history, and runs only when it is named

Writers note when they sent each request and when they got its reply. A restored moment must show every write that was acknowledged by
then, and none that was sent later. Restores are done by `etcdctl`, and read back from a member that starts on the result.
"""
import contextlib
from support.clusters import *
from support.mounts import may_mount, mounted, resize
from support import object_store

need(OURS, "our etcd")
V3 = {"ETCDCTL_API": "3"}
# The last moments before a kill may be known less exactly: entries are written to the backup this often.
UNSURE_BEFORE_KILL = 0.3
# `Limits.Backup.entriesTime`, and some time to copy the file.
SECONDS_A_FILE = 10


class Write:
    """One change of a key. `value` is None for a deletion; `acked` is None while nobody knows whether it was done."""

    def __init__(self, key, value):
        self.key, self.value, self.sent, self.acked, self.revision = key, value, time.time_ns(), None, None


class History:
    """Writers that each have keys of their own, in both APIs, and what they did."""

    def __init__(self, server, writers=6):
        pb()  # takes a while, and the writers would wait for it
        self.server, self.lock, self.writes, self.ending = server, threading.Lock(), {}, threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(number,), daemon=True) for number in range(writers)]
        for thread in self.threads:
            thread.start()

    def write(self, number):
        rng, client, count = random.Random(number), Client(self.server.endpoint), 0
        is_v2 = number % 3 == 0
        while not self.ending.is_set():
            count += 1
            key = "/w%d/k%d" % (number, rng.randrange(20))
            write = Write(("v2" if is_v2 else "v3", key), None if rng.random() < 0.2 else "%d-%d" % (number, count))
            with self.lock:
                self.writes.setdefault(write.key, []).append(write)
            try:
                (self.send_v2 if is_v2 else self.send_v3)(client, key, write)
                write.acked = time.time_ns()
            except Exception:
                time.sleep(0.02)
            time.sleep(rng.random() * 0.01)
        client.close()

    def send_v3(self, client, key, write):
        if write.value is None:
            reply = client.call("KV/DeleteRange", key=key.encode(), timeout=2)
        else:
            reply = client.call("KV/Put", key=key.encode(), value=write.value.encode(), timeout=2)
        write.revision = reply.header.revision

    def send_v2(self, client, key, write):
        request = urllib.request.Request(self.server.url + "/v2/keys" + key, method="DELETE" if write.value is None else "PUT",
                                         data=None if write.value is None else ("value=" + write.value).encode())
        try:
            urllib.request.urlopen(request, timeout=2).close()
        except urllib.error.HTTPError as error:
            if error.code != 404:
                raise

    def end(self):
        self.ending.set()
        for thread in self.threads:
            thread.join()
        return self

    def count(self):
        return sum(len(writes) for writes in self.writes.values())

    def differences(self, moment, found):
        """What a state cannot be, if it is the one of this moment."""
        wrong = []
        for key, writes in self.writes.items():
            settled = max([place for place, write in enumerate(writes) if write.acked and write.acked <= moment], default=-1)
            possible = {writes[settled].value if settled >= 0 else None}
            possible |= {write.value for write in writes[settled + 1:] if write.sent <= moment}
            if found.get(key) not in possible:
                wrong.append((key, found.get(key), possible))
        return wrong + [(key, "never written") for key in found if key not in self.writes]


def state(server):
    """All keys of clients, of both APIs."""
    client = Client(server.endpoint)
    found = {("v3", pair.key.decode()): pair.value.decode(errors="replace") for pair in client.call("KV/Range", key=b"\0", range_end=b"\0").kvs}
    client.close()

    def add(node):
        for child in node.get("nodes", []):
            add(child)
        if not node.get("dir"):
            found["v2", node["key"]] = node["value"]
    add(json.loads(server.get("/v2/keys/?recursive=true"))["node"])
    return found


def stamp(nanoseconds):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(nanoseconds // 10**9)) + ".%09dZ" % (nanoseconds % 10**9)


def restore(place, *words, env={}, tool=None):
    """A data directory of the moment."""
    data = scratch("restored")
    code, out, err = run([tool or OURCTL, "snapshot", "restore", "--from", place, "--data-dir", data, *words], env=dict(V3, **env), timeout=120)
    assert code == 0, err + out
    return data


@contextlib.contextmanager
def restored(place, *words, env={}, tool=None):
    server = Server(OURS, data=restore(place, *words, env=env, tool=tool))
    try:
        yield server
    finally:
        server.kill()
        shutil.rmtree(server.data)


def backed_up(place, *flags, env=None):
    return Server(OURS, flags=["--backup-dir", place, "--backup-interval", "2s", *flags], env=env)


def place_of_backups():
    place = scratch("backups")
    os.makedirs(place)
    return place


def judge_moments(score, place, history, since, until_, count, killed=(), env={}):
    """Restores random moments."""
    rng = random.Random(11)
    for number in range(count):
        moment = rng.randrange(since, until_)
        while any(kill - UNSURE_BEFORE_KILL * 10**9 < moment < kill for kill in killed):
            moment = rng.randrange(since, until_)
        with restored(place, "--at", stamp(moment), env=env) as server:
            wrong = history.differences(moment, state(server))
            score.check("moment %d of %d: %s" % (number + 1, count, stamp(moment)), not wrong, wrong[:5])


def make_history(place, seconds, flags=(), env=None):
    """A member that is killed in the middle of its work; the history, the first moment to restore, and the kills."""
    server = backed_up(place, *flags, env=env)
    assert until(lambda: server.metric("etcd_backup_written_bytes_total") > 0), server.tail()
    since, kills = time.time_ns() + 2 * 10**8, []
    history = History(server)
    for part in range(2):
        time.sleep(seconds / 2)
        if part == 0:
            kills.append(time.time_ns())
            server.kill()
            server.start()
    history.end()
    return server, history, since, kills


def moments(score, seconds=8, count=5):
    """Any moment is restored as it was, also after a kill."""
    place = place_of_backups()
    server, history, since, kills = make_history(place, seconds)
    end = time.time_ns()
    score.check("much was written", history.count() > 50 * seconds, history.count())
    last = state(server)
    server.stop()
    judge_moments(score, place, history, since, end, count, kills)

    with restored(place) as newest:
        score.equal("without a moment: the newest state", state(newest), last)
        client = Client(newest.endpoint)
        known = max(write.revision or 0 for writes in history.writes.values() for write in writes)
        score.check("revisions go on far behind those that clients know", client.call("KV/Put", key=b"a").header.revision > known + 10**8)
        score.equal("a watch from an old revision is told so", client.attempt("KV/Range", key=b"a", revision=known)[1:3],
                    (11, "etcdserver: mvcc: required revision has been compacted"))
        client.close()

    writes = sorted((w for ws in history.writes.values() for w in ws if w.revision and w.acked), key=lambda w: (w.revision, w.value is None))
    revision = writes[len(writes) * 2 // 3].revision
    expected = {}
    for write in writes:
        if write.revision <= revision:
            expected[write.key] = write.value
    with restored(place, "--revision", str(revision), tool=OURUTL) as at:
        found = {key: value for key, value in state(at).items() if key[0] == "v3"}
        unsure = {key for key, ws in history.writes.items() if any(not w.acked for w in ws)}
        wrong = {key for key in set(expected) | set(found) if expected.get(key) != found.get(key)} - unsure
        score.check("a revision is restored, by etcdutl too", not wrong, sorted(wrong)[:5])

    for words, texts in ((["list", place], ["/default/", "revision ", " snapshots, "]), (["verify", place], ["files read"])):
        code, out, err = run([OURCTL, "backup", *words], env=V3)
        score.check("backup " + words[0], code == 0 and all(text in out for text in texts) and "missing" not in out, (code, out, err))
    listed = json.loads(run([OURCTL, "backup", "list", place, "-w", "json"], env=V3)[1])
    score.equal("one span without a gap", [len(row["moments"]) for row in listed], [1])

    file = next(os.path.join(folder, name) for folder, _, names in os.walk(place) for name in names if name.endswith(".log"))
    with open(file, "r+b") as f:
        f.seek(os.path.getsize(file) // 2)
        byte = f.read(1)[0]
        f.seek(-1, 1)
        f.write(bytes([byte ^ 4]))
    code, out, err = run([OURCTL, "backup", "verify", place], env=V3)
    score.check("a changed byte is found", code == 1 and os.path.basename(file) in out, (code, out, err))


def long(score):
    moments(score, seconds=600, count=20)


def away(score):
    """A target that fills up, and one that is gone: the member goes on, and everything is there when the target is back."""
    if not may_mount():
        return
    with mounted(4) as place:
        server = backed_up(place)
        assert until(lambda: server.metric("etcd_backup_written_bytes_total") > 0), server.tail()
        client = Client(server.endpoint)
        since = time.time_ns() + 10**8
        history = History(server, writers=3)
        for number in range(12):
            client.call("KV/Put", key=b"fill%d" % number, value=os.urandom(500000))
        score.check("a full target is counted", until(lambda: server.metric("etcd_backup_failures_total") > 0, 40), server.tail())
        score.check("and named in the log", "o space left" in open(server.log).read(), server.tail())
        slowest = 0
        for number in range(50):
            began = time.time()
            client.call("KV/Put", key=b"meanwhile", value=b"%d" % number)
            slowest = max(slowest, time.time() - began)
        score.check("writes go on", slowest < 1, slowest)
        history.end()
        for number in range(12):
            history.writes["v3", "fill%d" % number] = []
        end = time.time_ns()
        resize(place, 200)
        score.check("with space it goes on by itself", until(lambda: server.metric("etcd_backup_last_success_timestamp_seconds") * 10**9 > end, 40),
                    server.tail())
        listed = lambda: [len(row["moments"]) for row in json.loads(run([OURCTL, "backup", "list", place, "-w", "json"], env=V3)[1])]
        score.check("nothing is missing", until(lambda: listed() == [1], SECONDS_A_FILE + 5), listed())
        for moment in (since + (end - since) // 3, end):
            with restored(place, "--at", stamp(moment)) as at:
                found = {key: value for key, value in state(at).items() if not key[1].startswith(("fill", "meanwhile"))}
                wrong = history.differences(moment, found)
                score.check("a moment while the target was full", not wrong, wrong[:5])
        client.close()
        server.kill()


def gone(score):
    """A directory that does not exist is not made: it may be a mount point."""
    place = place_of_backups()
    os.rename(place, place + "-elsewhere")
    server = backed_up(place)
    score.check("it is named in the log", until(lambda: "does not exist: mount it" in open(server.log).read()), server.tail())
    score.check("and not made", not os.path.exists(place))
    os.rename(place + "-elsewhere", place)
    score.check("it is used once it is there", until(lambda: server.metric("etcd_backup_written_bytes_total") > 0), server.tail())
    score.check("the log says that too", until(lambda: "the backups go on" in open(server.log).read()), server.tail())
    server.kill()


def members(score):
    """Each member has backups of its own; a cluster that is restored from them has the same data everywhere."""
    place = place_of_backups()
    cluster = Cluster([OURS] * 3, flags=["--backup-dir", place])
    for member in cluster.members:
        assert until(lambda: member.metric("etcd_backup_written_bytes_total") > 0), member.tail()
    client = Client(cluster.members[0].endpoint)
    for number in range(200):
        client.call("KV/Put", key=b"k%03d" % (number % 50), value=b"%d" % number)
    at_once = time.time_ns()
    # A follower learns a little later what is committed.
    time.sleep(0.5)
    moment = time.time_ns()
    client.call("KV/DeleteRange", key=b"k", range_end=b"l")
    client.close()
    for member in cluster.members:
        member.stop()
    score.equal("a folder for each member", len({row["path"].split("/")[1] for row in
                                                 json.loads(run([OURCTL, "backup", "list", place, "-w", "json"], env=V3)[1])}), 3)
    expected = {(b"k%03d" % n, b"%d" % (150 + n)) for n in range(50)}
    with restored(place, "--at", stamp(at_once)) as single:
        client = Client(single.endpoint)
        found = client.call("KV/Range", key=b"k", range_end=b"l").kvs
        score.equal("exact to the last reply", {(pair.key, pair.value) for pair in found}, expected)
        client.close()
    # One member's backups are enough.
    shutil.rmtree(os.path.join(place, os.listdir(place)[0], "m0"))
    for member in cluster.members:
        shutil.rmtree(member.data)
        member.data = restore(place, "--at", stamp(moment), "--name", member.name, "--initial-cluster", cluster.initial,
                              "--initial-cluster-token", "conformance", "--initial-advertise-peer-urls", member.peer_url)
    for member in cluster.members:
        member.start(wait=False)
    for member in cluster.members:
        member.wait_ready(40)
    replies = [member.call("Maintenance/HashKV", revision=0) for member in cluster.members]
    score.equal("all members have the same", len({(reply.hash, reply.compact_revision) for reply in replies}), 1)
    found = cluster.members[2].call("KV/Range", key=b"k", range_end=b"l").kvs
    score.equal("as it was", {(pair.key, pair.value) for pair in found}, expected)
    for member in cluster.members:
        member.kill()


def bucket(score):
    """An S3-compatible store, which checks every signature; snapshots that are sent in parts."""
    missing = object_store.fetched()
    if missing:
        return print("SKIPPED: moto is missing (%s)" % missing)
    store = object_store.ObjectStore()
    place = "s3://%s/some/prefix" % store.bucket
    server, history, since, kills = make_history(place, 6, env=dict(os.environ, **store.env))
    client = Client(server.endpoint)
    for number in range(20):
        client.call("KV/Put", key=b"large%02d" % number, value=os.urandom(1000000))
        history.writes["v3", "large%02d" % number] = []
    client.close()
    end = time.time_ns()
    time.sleep(SECONDS_A_FILE + 2)
    server.stop()
    for moment in random.Random(5).sample(range(since, kills[0] - 10**9), 2) + [end]:
        with restored(place, "--at", stamp(moment), env=store.env) as at:
            found = {key: value for key, value in state(at).items() if not key[1].startswith("large")}
            wrong = history.differences(moment, found)
            score.check("a moment from the bucket", not wrong, wrong[:5])
    code, out, err = run([OURCTL, "backup", "verify", place], env=dict(V3, **store.env))
    score.check("all files are good", code == 0, out + err)

    keys = scratch("credentials")
    with open(keys, "w") as file:
        file.write("[default]\naws_access_key_id = %s\naws_secret_access_key = %s\n"
                   % (store.env["AWS_ACCESS_KEY_ID"], store.env["AWS_SECRET_ACCESS_KEY"]))
    words = [OURCTL, "backup", "list", place, "--s3-endpoint", store.url, "--s3-credentials-file"]
    code, out, err = run(words + [keys], env=V3)
    score.check("keys from a file", code == 0 and "/default/" in out, out + err)
    with open(keys, "a") as file:
        file.write("aws_secret_access_key = wrong\n")
    code, out, err = run(words + [keys], env=V3)
    score.check("wrong keys are refused by the store, and its reason is shown", code == 1 and "SignatureDoesNotMatch" in err, out + err)
    store.kill()


Score("backups").run([moments, away, gone, members, bucket], also={"long": long})
