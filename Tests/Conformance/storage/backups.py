"""Backups that members make by themselves (--backup-dir): moments are restored and compared with a known history.

usage: backups.py [part] ...   only some of the parts; `long` (ten minutes of history), `clocks` and `throttled` run only when they are named

Writers note when they sent each request and when they got its reply. A restored moment must show every write that was acknowledged by
then, and none that was sent later. Restores are done by `etcdctl`, and read back from a member that starts on the result.
"""
import contextlib, glob
from support.clusters import *
from support.mounts import may_mount, mounted, resize
from support.object_store import ObjectStore, Refusal
from support import logfiles, pki

need(OURS, "our etcd")
V3 = {"ETCDCTL_API": "3"}
# From shortly before a kill until the restart, the state may be uncertain (see restore_times.py):
# entries are written to the backup this often, unless that thread stalls.
UNSURE_BEFORE_KILL = 0.3 if IS_BENCHMARK else 3.3
# `Limits.Backup.entriesTime`, and some time to copy the file.
SECONDS_A_FILE = 10
# The kind of record that stands before entries that were applied together.
MARK = 16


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
            reply = client.call("KV/DeleteRange", key=key.encode(), timeout=30)
        else:
            reply = client.call("KV/Put", key=key.encode(), value=write.value.encode(), timeout=30)
        write.revision = reply.header.revision

    def send_v2(self, client, key, write):
        request = urllib.request.Request(self.server.url + "/v2/keys" + key, method="DELETE" if write.value is None else "PUT",
                                         data=None if write.value is None else ("value=" + write.value).encode())
        try:
            urllib.request.urlopen(request, timeout=30).close()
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


def judge_moments(score, place, history, since, until_, count, killed=(), env={}):
    """Restores random moments."""
    rng = random.Random(11)
    for number in range(count):
        moment = rng.randrange(since, until_)
        while any(kill - UNSURE_BEFORE_KILL * 10**9 < moment < restart for kill, restart in killed):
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
    time.sleep(seconds * 0.7)
    server.kill()
    killed = time.time_ns()
    server.start()
    kills.append((killed, time.time_ns()))
    time.sleep(seconds * 0.3)
    until(lambda: history.count() > 50 * seconds, 60)
    history.end()
    return server, history, since, kills


def moments(score, seconds=8, count=5, flags=()):
    """Any moment is restored as it was, also after a kill."""
    place = scratch_folder("backups")
    server, history, since, kills = make_history(place, seconds, flags)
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
    """With several files between two snapshots, which are merged."""
    moments(score, seconds=600, count=20, flags=["--backup-interval", "45s"])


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
        score.check("and named in the log", until(lambda: logged(server, "o space left")), server.tail())
        slowest = 0
        for number in range(50):
            began = time.time()
            client.call("KV/Put", key=b"meanwhile", value=b"%d" % number)
            slowest = max(slowest, time.time() - began)
        score.equal("writes go on", client.call("KV/Range", key=b"meanwhile").kvs[0].version, 50)
        score.budget("without waiting for the target", slowest < 1, slowest)
        history.end()
        for number in range(12):
            history.writes["v3", "fill%d" % number] = []
        end = time.time_ns()
        resize(place, 200)
        score.check("with space it goes on by itself", until(lambda: server.metric("etcd_backup_last_success_timestamp_seconds") * 10**9 > end, 40),
                    server.tail())
        listed = lambda: [len(row["moments"]) for row in json.loads(run([OURCTL, "backup", "list", place, "-w", "json"], env=V3)[1])]
        score.check("nothing is missing", until(lambda: listed() == [1], SECONDS_A_FILE + 30), listed())
        for moment in (since + (end - since) // 3, end):
            with restored(place, "--at", stamp(moment)) as at:
                found = {key: value for key, value in state(at).items() if not key[1].startswith(("fill", "meanwhile"))}
                wrong = history.differences(moment, found)
                score.check("a moment while the target was full", not wrong, wrong[:5])
        client.close()
        server.kill()


def gone(score):
    """A directory that does not exist is not made: it may be a mount point."""
    place = scratch_folder("backups")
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
    place = scratch_folder("backups")
    cluster = Cluster([OURS] * 3, flags=STEADY + ["--backup-dir", place])
    for member in cluster.members:
        assert until(lambda: member.metric("etcd_backup_written_bytes_total") > 0), member.tail()
    client = Client(cluster.members[0].endpoint)
    for number in range(200):
        client.call("KV/Put", key=b"k%03d" % (number % 50), value=b"%d" % number)
    at_once = time.time_ns()
    # A follower learns a little later what is committed.
    cluster.catch_up()
    moment = time.time_ns()
    client.call("KV/DeleteRange", key=b"k", range_end=b"l")
    cluster.catch_up()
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
    start_all(cluster.members, 40)
    replies = [member.call("Maintenance/HashKV", revision=0) for member in cluster.members]
    score.equal("all members have the same", len({(reply.hash, reply.compact_revision) for reply in replies}), 1)
    found = cluster.members[2].call("KV/Range", key=b"k", range_end=b"l").kvs
    score.equal("as it was", {(pair.key, pair.value) for pair in found}, expected)
    for member in cluster.members:
        member.kill()


def tool(store, *words, **env):
    return run([OURCTL, "backup", *words], env={**V3, **store.env, **env}, input="", timeout=120)


def logged(server, text):
    return open(server.log).read().count(text)


def is_saved(server, moment):
    return until(lambda: server.metric("etcd_backup_last_success_timestamp_seconds") * 10**9 > moment
                 and server.metric("etcd_backup_written_bytes_total") > 0, 60)


def is_copied(server, place, env):
    """The target reaches as far as the files in the data directory."""
    row, = json.loads(run([OURCTL, "backup", "list", place, "-w", "json"], env={**V3, **env})[1])
    newest = max(glob.glob(server.data + "/member/backup/*/*.log"))
    return re.sub("[-:.]", "", row["moments"][-1]["to"]) >= newest.split(".")[-2]


def short_history(place, env=None, writes=300):
    """A stopped member with one snapshot and the entries behind it; its history, and the first and last moment of that."""
    server = backed_up(place, "--backup-interval", "1h", env=env and dict(os.environ, **env))
    assert until(lambda: server.metric("etcd_backup_written_bytes_total") > 0, 60), server.tail()
    history = History(server, writers=3)
    assert until(lambda: history.count() > writes // 10, 60)
    since = time.time_ns()
    assert until(lambda: history.count() > writes, 60)
    history.end()
    end = time.time_ns()
    client = Client(server.endpoint)
    client.call("KV/DeleteRange", key=b"behind the end")
    client.close()
    # A member that stops gives the target only a few seconds. The next start copies the rest.
    server.stop()
    if not is_copied(server, place, env or {}):
        print("REPEATED: the stop of the member, because the target was too slow for its last file", flush=True)
        server.start()
        assert is_saved(server, end), server.tail()
        server.stop()
    return server, history, since, end


def take_snapshot(server, since):
    """Starts a stopped member, which finds its snapshot of before `since` too old."""
    time.sleep(max(0, since / 10**9 + 1 - time.time()))
    server.flags += ["--backup-interval", "1s"]
    return server.start()


def bucket(score):
    """A bucket with Object Lock; snapshots that are sent in parts; a store that is overloaded."""
    store = ObjectStore(lock="versions")
    place = "s3://backups/some/pre fix+&ü"
    server, history, since, end = short_history(place, store.env)
    server.start()
    client = Client(server.endpoint)
    values = [os.urandom(1000000) for _ in range(18)]
    for number, value in enumerate(values):
        client.call("KV/Put", key=b"large%02d" % number, value=value, timeout=60)
    client.close()
    server.stop()
    busy = {"1": [Refusal(429, ""), Refusal(400, "RequestTimeout"), Refusal(503, "SlowDown")], "POST": [Refusal(200, "InternalError")]}

    def overloaded(request):
        refusals = busy.get(request.query.get("partNumber", request.method))
        if refusals and "uploadId" in request.query and request.key.endswith(".db"):
            raise refusals.pop()
    store.before = overloaded
    take_snapshot(server, since)
    score.check("a snapshot is sent in parts", until(lambda: len(store.names(".db")) > 1, 60) and not any(busy.values()), busy)
    score.equal("429, RequestTimeout, SlowDown and an error behind 200 are repeated", server.metric("etcd_backup_failures_total"), 0)
    server.stop()
    judge_moments(score, place, history, since, end, 2, env=store.env)
    with restored(place, env=store.env) as newest:
        found = Client(newest.endpoint).call("KV/Range", key=b"large", range_end=b"largf", timeout=60).kvs
        score.check("the newest state, from the parts", [pair.value for pair in found] == values)
    code, out, err = tool(store, "verify", place)
    score.check("all files are good", code == 0 and "files read" in out, out + err)
    code, out, err = tool(store, "list", place, AWS_SECRET_ACCESS_KEY="wrong")
    score.check("wrong keys are refused by the store, and its reason is shown", code == 1 and "SignatureDoesNotMatch" in err, out + err)


def throttled(score):
    """Repeats end, and their pauses grow."""
    store, times = ObjectStore(), []

    def refuse(request):
        times.append(time.time())
        raise Refusal(429, "TooManyRequests", headers={"Retry-After": "1"} if len(times) == 1 else {})
    store.before = refuse
    code, out, err = tool(store, "list", "s3://backups")
    pauses = [later - earlier for earlier, later in zip(times, times[1:])]
    score.check("the last refusal is shown", code == 1 and "TooManyRequests" in err, out + err)
    score.check("five pauses, the first as the store asks", len(pauses) == 5 and all(map(float.__ge__, pauses, [1.0, 0.4, 0.8, 1.6, 3.2])), pauses)


def hosts(score):
    """Stores that want the bucket in the host name."""
    authority, pair, trusted = pki.root(), scratch("pair"), scratch("ca")
    made = pki.make("/CN=store", authority, names=[pki.x509.DNSName(name) for name in ("s3.localhost", "*.s3.localhost")])
    for path, content in ((pair, made.pem + made.key_pem()), (trusted, authority.pem)):
        with open(path, "wb") as file:
            file.write(content)
    store = ObjectStore(hosts="SecondLevelDomainForbidden", pair=pair)
    store.env["SSL_CERT_FILE"] = trusted
    place = "s3://backups/etcd"
    server, history, since, end = short_history(place, store.env, writes=100)
    score.equal("without a flag the member finds the form, and reports no failure", logged(server, "tries again"), 0)
    judge_moments(score, place, history, since, end, 1, env=store.env)
    for words, status, text in (
            (["verify", place], 0, "files read"), (["list", place, "--s3-addressing", "virtual"], 0, "/default/"),
            (["list", place, "--s3-addressing", "path"], 1, "SecondLevelDomainForbidden"), (["list", "s3://back.ups"], 1, "bucket with dots"),
            (["list", "s3://back_ups"], 1, "cannot be part of a host name"), (["list", place, "--s3-addressing", "dns"], 128, "auto, path or virtual"),
            (["list", place, "--s3-endpoint", "https://127.0.0.1:%d" % store.port, "--s3-addressing", "virtual"], 1, "endpoint with a host name")):
        code, out, err = tool(store, *words)
        score.check(" ".join(words), code == status and text in out + err, (code, out, err))

    # This one takes both forms.
    store.hosts, store.bucket = None, "back.ups"
    code, out, err = tool(store, "list", "s3://back.ups")
    score.check("a bucket with dots stays in the path", code == 0 and not store.requests[-1].is_virtual, err)
    store.bucket, store.requests = "backups", []
    server.flags += ["--backup-s3-addressing", "virtual"]
    server.start()
    score.check("the member's flag", until(lambda: store.requests) and all(request.is_virtual for request in store.requests), store.requests)


KEY_PROGRAM = """#!/bin/sh
cd "$(dirname "$0")"
echo "$@" >> calls
ls -l /proc/$$/fd/ >> descriptors
echo hidden-trace >&2
. ./script
"""


def keys(score):
    """Keys from `credential_process`."""
    store, home = ObjectStore(), scratch("a home")
    store.env.update(AWS_ACCESS_KEY_ID="", AWS_SHARED_CREDENTIALS_FILE="", AWS_CONFIG_FILE="", AWS_PROFILE="backup", HOME=home)
    os.makedirs(home + "/.aws")

    def write(name, text):
        with open(home + "/new", "w") as file:
            file.write(text)
        os.chmod(home + "/new", 0o700)
        os.rename(home + "/new", os.path.join(home, name))

    def read(name):
        return open(os.path.join(home, name)).read()

    def issue(name, seconds=3600):
        store.keys[name] = ("hidden-secret", "hidden-token-" + "t" * 2000)
        write("script", "echo '%s'" % json.dumps({"Version": 1, "AccessKeyId": name, "SecretAccessKey": store.keys[name][0],
                                                  "SessionToken": store.keys[name][1], "Expiration": stamp(time.time_ns() + seconds * 10**9)}))
    write("program", KEY_PROGRAM)
    write(".aws/config", "[default]\ncredential_process = false\n[profile backup]\ncredential_process = \"%s/program\" 'hidden  $HOME' a\\ b\n" % home)
    issue("FIRST")
    server = backed_up("s3://backups", "--backup-interval", "1h", env=dict(os.environ, **store.env))
    score.check("the member gets its keys", is_saved(server, 0), server.tail())
    score.equal("by one call, with the arguments as quoted", read("calls"), "hidden  $HOME a b\n")
    score.check("the program has no descriptors of the member", not re.search("socket:|anon_inode:|" + server.data, read("descriptors")),
                read("descriptors"))
    del store.keys["FIRST"]
    issue("SECOND")
    files = len(store.names(".log"))
    Client(server.endpoint).call("KV/Put", key=b"a", value=b"b")
    score.check("keys that the store no longer takes are renewed",
                until(lambda: len(store.names(".log")) > files, 60) and not logged(server, "tries again"), server.tail())
    server.stop()
    with restored("s3://backups", env=store.env) as newest:
        score.equal("a restore with them", state(newest), {("v3", "a"): "b"})
    for name, text in (("a process", "credential_process='%s/program'" % home), ("keys", "aws_access_key_id = KEY\naws_secret_access_key = the/secret+")):
        write("given", "[backup]\n%s\n" % text)
        code, out, err = tool(store, "verify", "s3://backups", "--s3-credentials-file", home + "/given", HOME="/nowhere")
        score.check(name + " in the file of the flag", code == 0 and "files read" in out, out + err)

    issue("OLD", seconds=-1)
    for script, text in ((read("script"), "have expired"), ("echo hidden; exit 3", "exit status 3"), ("echo hidden", "no JSON"),
                         ("yes hidden", "more than"), ("kill -9 $$", "signal 9")):
        write("script", script)
        code, out, err = tool(store, "list", "s3://backups")
        score.check("a tool says: " + text, code == 1 and text in err and "hidden" not in err.replace("hidden-trace", ""), out + err)

    write("script", "echo hidden; exit 3")
    server.start()
    score.check("the member names a failure", until(lambda: logged(server, "program ended with exit status 3")), server.tail())
    children = lambda: run(["ps", "--ppid", str(server.process.pid), "-o", "pid=,stat="])[1]
    score.check("and leaves no zombie", until(lambda: not children()), children())
    server.stop()
    write("script", "sleep 100 & echo $! > new; mv new sleeper; wait")
    server.start()
    assert until(lambda: os.path.exists(home + "/sleeper"))
    Client(server.endpoint).call("KV/Put", key=b"while it hangs")
    server.stop()

    def is_over():
        try:
            return open("/proc/%d/stat" % int(read("sleeper"))).read().split()[2] == "Z"
        except OSError:
            return True
    score.check("a program that hangs ends with the member", until(is_over))
    score.equal("no secret is in the log", logged(server, "hidden"), 0)


def split(name, content):
    """A file of entries as a member would have written it over hours: one file for each mark. Returns their contents by name."""
    head, groups = [], []
    for kind, data in logfiles.records(content):
        if kind == MARK:
            # A mark without entries proves that the member was current. Each file begins with the last one.
            proof = groups.pop()[1] if groups and len(groups[-1]) == 2 else groups[-1][0] if groups else None
            groups.append([proof])
        (groups[-1] if groups else head).append((kind, data))
    tail = groups.pop()[1:] if len(groups[-1]) == 2 else []
    files, (_, _, begin, end, _) = {}, name.split(".")
    for group in groups:
        wall, revision = struct.unpack("<qq", group[1][1])
        first, last = (message("Entry").FromString(group[place][1]).Index for place in (2, -1))
        through = end if group is groups[-1] else max(begin, re.sub("[-:.]", "", stamp(wall))[:18] + "Z")
        crc, frames = 0, []
        for kind, data in head + group + (tail if group is groups[-1] else []):
            crc = logfiles.crc32c(crc, data or b"")
            frames.append(logfiles.frame(kind, crc, data))
        files["%016x-%016x.r%d.%s.%s.log" % (first, last, revision, begin, through)] = b"".join(frames)
        begin = through
    return files


def behind_snapshot(paths):
    """The files of entries behind the only snapshot."""
    snapshot, = (os.path.basename(path)[:16] for path in paths if path.endswith(".db"))
    return [path for path in paths if os.path.basename(path)[:16] > snapshot]


def merged(score):
    """Files before a snapshot become one, in a directory."""
    place = scratch_folder("backups")
    server, history, since, end = short_history(place)
    for path in behind_snapshot(glob.glob(place + "/*/*/*/*.db") + glob.glob(place + "/*/*/*/*.log")):
        files = split(os.path.basename(path), open(path, "rb").read())
        os.remove(path)
        for name, content in files.items():
            with open(os.path.join(os.path.dirname(path), name), "wb") as file:
                file.write(content)
    count = lambda: len(glob.glob(place + "/*/*/*/*.log"))
    before = count()
    take_snapshot(server, since)
    score.check("%d files become a few" % before, before > 50 and until(lambda: count() <= 5, 60), count())
    score.check("the log says so", until(lambda: logged(server, "files of backups into 1")), server.tail())
    server.stop()
    judge_moments(score, place, history, since, end, 2)
    code, out, err = run([OURCTL, "backup", "verify", place], env=V3)
    score.check("nothing is missing", code == 0, out + err)


def merging(score):
    """Every step of a merge leaves all moments: with deletions that are refused, after a kill, and for readers that listed before."""
    store, place = ObjectStore(lock="refuse"), "s3://backups/etcd"
    server, history, since, end = short_history(place, store.env)
    for key in behind_snapshot(store.names("")):
        folder, name = key.rsplit("/", 1)
        store.objects.update({folder + "/" + part: content for part, content in split(name, store.objects.pop(key)).items()})
    parts = behind_snapshot(store.names(""))
    left = lambda: len(set(parts) & set(store.names(".log")))

    def judge(step):
        judge_moments(score, place, history, since, end, 1, env=store.env)
        code, out, err = tool(store, "verify", place)
        score.check(step + ": all files are good", code == 0, out + err)

    take_snapshot(server, since)
    score.check("a refused deletion is named", until(lambda: logged(server, "FileImmutable"), 60), server.tail())
    score.check("and is no failure of the backups", is_saved(server, end) and server.metric("etcd_backup_failures_total") == 0, server.tail())
    deletions = [request for request in store.requests if request.method == "DELETE"]
    score.check("the other parts are not tried", len(set(request.key for request in deletions)) == 1, deletions[:5])
    score.equal("nor named", logged(server, "FileImmutable"), 1)
    server.stop()
    judge("locked")

    # The lock has ended. Two readers have listed the parts, and wait in their first download.
    store.lock, waiting, go_on, deleted, results = None, [], threading.Event(), [], {}
    for key in set(store.names(".log")) - set(parts):
        if parts[0] < key < parts[-1]:
            del store.objects[key]

    def hold(request):
        if request.method == "GET" and request.key == store.names(".db")[0] and not go_on.is_set():
            waiting.append(request)
            go_on.wait(120)
        if request.method == "DELETE":
            deleted.append(request)
            if len(deleted) == len(parts) // 2:
                server.kill()
    store.before = hold
    readers = [threading.Thread(target=lambda: results.update(verify=tool(store, "verify", place))),
               threading.Thread(target=lambda: results.update(data=restore(place, "--at", stamp(end), env=store.env)))]
    for reader in readers:
        reader.start()
    assert until(lambda: len(waiting) == 2, 60)
    server.start(wait=False)
    assert until(lambda: server.process.poll() is not None, 60), server.tail()
    score.check("a kill leaves some parts", 0 < left() < len(parts), left())
    go_on.set()
    for reader in readers:
        reader.join()
    score.check("a verify that ran meanwhile finds no problem", results["verify"][0] == 0, results["verify"])
    at = Server(OURS, data=results["data"])
    score.equal("a restore that ran meanwhile has its moment", history.differences(end, state(at)), [])
    at.kill()
    judge("killed")
    server.start()
    score.check("the next start removes the rest", until(lambda: left() == 0, 60), left())
    server.stop()
    judge("merged")


def clocks(score):
    """One member's clock is ten minutes off: the restore takes the others' word."""
    library = scratch("faults.so")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, os.path.join(HERE, "doctor_faults.c"), "-ldl"], check=True)
    for offset in (600, -600):
        place, folder = scratch_folder("backups"), scratch_folder("backups")
        cluster = Cluster([OURS] * 3, flags=STEADY + ["--backup-dir", place])
        writer, _, odd = cluster.members
        odd.stop()
        odd.env = dict(os.environ, LD_PRELOAD=library, FAULTS=folder)
        odd.start()
        assert all(is_saved(member, 0) for member in cluster.members)
        time.sleep(1)
        with open(folder + "/clock", "w") as file:
            file.write(str(offset))
        moments = []
        for number in range(35):
            writer.call("KV/Put", key=b"count", value=b"%d" % number)
            cluster.catch_up()
            time.sleep(0.5)
            moments.append(time.time_ns())
            time.sleep(0.5)
        odd.stop()
        client = Client(writer.endpoint)
        assert until(lambda: client.attempt("KV/Put", key=b"count", value=b"last")[0] == "ok")
        cluster.catch_up()
        for member in cluster.members[:2]:
            member.stop()
        with restored(place, "--at", stamp(moments[1])) as at:
            score.equal("%+d s: a moment" % offset, state(at), {("v3", "count"): "1"})
        with restored(place) as newest:
            score.equal("%+d s: the newest state" % offset, state(newest), {("v3", "count"): "last"})


Score("backups").run([moments, away, gone, members, bucket, hosts, keys, merged, merging], also={"long": long, "clocks": clocks, "throttled": throttled})
