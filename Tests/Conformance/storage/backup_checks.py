"""Backups are reported as good only if they can be restored: lost targets, `backup verify`, encryption, and object stores.

usage: backup_checks.py [part] ...   only some of the parts

`hanging`, `slow_completion`, `long_snapshot` and `real_store` run only when they are named.
"""
import base64
import glob
import io
import json
import os
import shutil
import threading
import time

from support import logfiles, object_store, originals, pki
from support.lib import OURCTL, OURS, Client, Score, Server, need, run, scratch, scratch_folder, until
from support.mounts import may_mount, mounted, resize
from support.object_store import ObjectStore, Refusal
from support.real_store import RealStore

need(OURS, "our etcd")
os.environ.update(ETCDCTL_API="3", AWS_EC2_METADATA_DISABLED="true", AWS_ACCESS_KEY_ID="dummy", AWS_SECRET_ACCESS_KEY="dummy")
QUICK = ["--heartbeat-interval", "20", "--election-timeout", "200"]
# An idle member then checks its target every second.
OFTEN = ["--backup-interval", "1s"]
RESTORABLE = "etcd_backup_last_success_timestamp_seconds"
SECRET = "a-secret-that-must-not-show"


def ctl(*words, env=None):
    """The exit code, and all output."""
    code, out, err = run([OURCTL, *words], env=env, timeout=120)
    return code, out + err


def member(place, *flags, env=None, waits=True):
    server = Server(OURS, flags=QUICK + ["--backup-dir", place, *flags], env=env and {**os.environ, **env})
    assert not waits or until(lambda: server.metric(RESTORABLE) > 0, 60), server.tail()
    return server


def put(server, value, key="a"):
    client = Client(server.endpoint)
    try:
        return client.call("KV/Put", key=key.encode(), value=value.encode(), timeout=60).header.revision
    finally:
        client.close()


def restored_value(place, *words, env=None):
    """The value of `a` in a member that starts on the restored data, or the error of the restore."""
    data = scratch("restored")
    code, said = ctl("snapshot", "restore", "--from", place, "--data-dir", data, *words, env=env)
    if code:
        return "failed: " + said
    server = Server(OURS, data=data, flags=QUICK)
    found = Client(server.endpoint).call("KV/Range", key=b"a").kvs
    server.kill()
    return found[0].value.decode() if found else None


def files(place, suffix):
    return sorted(glob.glob(glob.escape(place) + "/*/*/*/*" + suffix))


def read(path):
    with open(path, "rb") as file:
        return file.read()


def write(path, content):
    """As a whole, because a member may read it at any time."""
    with open(path + ".part", "wb") as file:
        file.write(content)
    os.rename(path + ".part", path)
    return path


def flipped(content, place=None):
    place = len(content) // 2 if place is None else place
    return content[:place] + bytes([content[place] ^ 1]) + content[place + 1:]


def doctor(server):
    return ctl("--endpoints", server.endpoint, "doctor")


def events(server):
    return ctl("--endpoints", server.endpoint, "events", "--kind", "backup")[1]


def stamp(seconds):
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(seconds)) + ".%06dZ" % (seconds % 1 * 10**6)


def never(score):
    """Backups that have never worked show everywhere, and so does their first success."""
    place = scratch("not-mounted")
    server = member(place, waits=False)
    assert until(lambda: server.metric("etcd_backup_failures_total") > 0), server.tail()
    score.equal("the metrics", (server.metric(RESTORABLE), server.metric("etcd_backup_enabled")), (0, 1))
    code, said = doctor(server)
    score.check("the doctor", code == 1 and "has failing backups" in said and "No backup is known to be restorable" in said, said)
    findings = json.loads(server.get("/diagnosis/cluster"))["findings"]
    score.check("the console's findings", any((each["subject"], each["severity"]) == ("backup", "problem") for each in findings), findings)
    score.check("an event", until(lambda: "does not exist" in events(server)), events(server))
    os.mkdir(place)
    score.check("the recovery is an event too", until(lambda: "makes backups again" in events(server)), server.tail())
    until(lambda: server.metric(RESTORABLE) > 0 and doctor(server)[0] == 0)
    code, said = doctor(server)
    # Beside any finding, such as a slow disk, the doctor lists the recent events, which include the earlier failure.
    is_failing = any("failing" in line for line in said.splitlines() if not line.startswith("event "))
    score.check("the doctor shows what can be restored", code == 0 and "backups restorable to 20" in said and not is_failing, said)


def losses(score):
    """Whatever happens to the target, the member notices it without a write, and makes the backups whole again."""
    place = scratch_folder("backups")
    server = member(place, *OFTEN)

    def newest():
        return files(place, ".db")[-1]

    def replace_folder():
        os.rename(place, scratch("hidden"))
        os.mkdir(place)

    for number, (name, spoil) in enumerate({
        "the folder is replaced by an empty one": replace_folder,
        "the snapshot is deleted": lambda: os.remove(newest()),
        "the snapshot is truncated": lambda: os.truncate(newest(), 4096),
        "a byte of the snapshot changes": lambda: write(newest(), flipped(read(newest()))),
    }.items()):
        assert until(lambda: not json.loads(server.get("/diagnosis"))["backup"].get("failure")), server.tail()
        revision = put(server, str(number))
        # Only a restart closes the file of entries before its ten seconds are over.
        server.stop()
        server.start()
        assert until(lambda wanted=".r%d." % revision: any(wanted in path for path in files(place, ".db"))), server.tail()
        since = time.time()
        assert until(lambda since=since: server.metric(RESTORABLE) > since), server.tail()
        spoil()
        score.check(name + ": it is counted", until(lambda: server.metric("etcd_backup_failures_total") > 0), server.tail())
        score.check(name + ": and repaired", until(lambda: not json.loads(server.get("/diagnosis"))["backup"].get("failure")), server.tail())
        score.equal(name + ": a restore", restored_value(place), str(number))
    score.check("the loss is an event", until(lambda: "disappeared" in events(server)), events(server))
    label, = files(place, ".history")
    content = read(label)
    for spoil in (os.remove, lambda path: write(path, b"other")):
        spoil(label)
        score.check("the label is written again", until(lambda: os.path.exists(label) and read(label) == content), server.tail())


def read_only(score):
    """An idle member finds out that the target no longer takes writes."""
    store = ObjectStore()
    server = member("s3://backups", *OFTEN, env=store.env)

    def refuse(request):
        if request.method == "PUT":
            raise Refusal(403, "AccessDenied")
    store.before = refuse
    score.check("the doctor names the refusal", until(lambda: "AccessDenied" in doctor(server)[1]), doctor(server))
    store.before = lambda request: None
    score.check("and its end", until(lambda: doctor(server)[0] == 0), doctor(server))


def hanging(score):
    store, held, released = ObjectStore(), threading.Event(), threading.Event()
    server = member("s3://backups", *OFTEN, env=store.env)
    store.before = lambda request: held.set() or released.wait(120)
    assert held.wait(60), server.tail()
    since = time.time()
    score.check("it is counted", until(lambda: server.metric("etcd_backup_failures_total") > 0, 60), server.tail())
    score.check("the doctor names it", "hangs" in doctor(server)[1], doctor(server))
    score.check("the metric stands still", server.metric(RESTORABLE) < since + 2, server.metric(RESTORABLE) - since)
    score.check("the member serves", put(server, "1") > 1)
    released.set()
    score.check("it goes on by itself", until(lambda: doctor(server)[0] == 0, 60), doctor(server))


def slow_at_stop(score):
    """A member that stops waits for a target that stalls for some seconds."""
    store, delays = ObjectStore(), [2.5]
    server = member("s3://backups", env=store.env)
    put(server, "last")

    def stall(request):
        if request.method == "PUT" and request.key.endswith(".log") and delays:
            time.sleep(delays.pop())
        if server.process.returncode is not None and request.method == "PUT":
            raise Refusal(400, "RequestTimeout")
    store.before = stall
    server.stop()
    score.equal("the last write is restored", restored_value("s3://backups", env=store.env), "last")


def stopped_history(place, *flags, env=None):
    """A stopped member with one snapshot, and three files of entries behind it."""
    server = member(place, *flags, env=env)
    for number in range(3):
        revision = put(server, SECRET + str(number))
        if number == 1:
            Client(server.endpoint).call("KV/Compact", revision=revision, physical=True)
        server.stop()
        if number < 2:
            server.start()
    return server


def spoiled(place, spoil):
    """A copy of the backups, after `spoil` has changed it."""
    copy = shutil.copytree(place, scratch("copy"))
    spoil(copy)
    return copy


def verify(score):
    place = scratch_folder("backups")
    server = stopped_history(place)
    code, said = ctl("backup", "verify", place, "--max-age", "10m")
    score.check("good backups", code == 0 and "restored revision 4" in said and "at revision 4 matches the recorded one" in said, said)

    def change_value(copy):
        """With correct checksums, so that only the hash can tell."""
        path, crc, frames = files(copy, ".log")[-1], 0, []
        for kind, data in logfiles.records(read(path)):
            changed = data and data.replace(SECRET.encode(), SECRET.upper().encode())
            crc = logfiles.crc32c(crc, changed or b"")
            frames.append(logfiles.frame(kind, crc, changed))
        write(path, b"".join(frames))

    without_end = spoiled(place, lambda copy: os.remove(files(copy, ".log")[-1]))
    score.check("the list shows a gap that no snapshot follows", "entries are missing after revision 3" in ctl("backup", "list", without_end)[1])
    for name, words, text in (
            ("an empty place", [scratch_folder("backups")], "no backups"),
            ("a mistyped place", [place + "x"], "does not exist"),
            ("no snapshot", [spoiled(place, lambda copy: os.remove(files(copy, ".db")[0]))], "no snapshot"),
            ("a missing file", [spoiled(place, lambda copy: os.remove(files(copy, ".log")[-2]))], "entries are missing"),
            ("a missing last file", [without_end], "entries are missing after revision 3"),
            ("another value", [spoiled(place, change_value)], "restored keys differ"),
            ("old backups", [place, "--max-age", "1ms"], "more than --max-age"),
            ("an age of nothing", [place, "--max-age", "0s"], "must be positive")):
        code, said = ctl("backup", "verify", *words)
        score.check(name, code != 0 and text in said, (code, said))
    score.check("a restore does not take the state before the missing file for the newest", "--revision 3" in restored_value(without_end))

    server.flags += OFTEN
    server.start()
    assert until(lambda: len(files(place, ".db")) > 1), server.tail()
    since = time.time()

    def is_current():
        said = ctl("backup", "verify", place)[1]
        return said.partition("the state of ")[2][:24] > stamp(since + 1) and "matches" in said
    score.check("the backups of an idle member stay current", until(is_current), ctl("backup", "verify", place))


def busy(score):
    """Under load, a new snapshot gets a hash at once, and not only with the next file of entries."""
    place, ending = scratch_folder("backups"), threading.Event()
    server = member(place, *OFTEN)

    def load():
        while not ending.wait(0.03):
            put(server, "busy")
    writer = threading.Thread(target=load, daemon=True)
    writer.start()
    assert until(lambda: len(files(place, ".db")) > 1, 40), server.tail()
    index = os.path.basename(files(place, ".db")[1])[:16]
    score.check("a checkpoint at the snapshot", until(lambda: files(place, "." + index + ".*.checkpoint")), files(place, ""))
    ending.set()
    writer.join()
    server.kill()
    code, said = ctl("backup", "verify", place)
    score.check("its hash is compared", code == 0 and "matches" in said, said)


def new_key():
    return os.urandom(32).hex().encode() + b"\n"


def encrypted(score):
    place, key = scratch_folder("backups"), write(scratch("key"), new_key())
    given = ["--encryption-key-file", key]
    server = stopped_history(place, "--backup-encryption-key-file", key)
    score.check("nothing is in clear text", all(read(path).startswith(b"ETCDENC") and SECRET.encode() not in read(path) for path in files(place, "")))
    score.equal("a restore", restored_value(place, *given), SECRET + "2")
    code, said = ctl("backup", "verify", place, *given)
    score.check("verify", code == 0 and "matches" in said, said)
    score.check("a list needs no key", "1 snapshots" in ctl("backup", "list", place)[1])
    for name, words, text in (
            ("no key", [], "is encrypted with the key"),
            ("a wrong key", ["--encryption-key-file", write(scratch("key"), new_key())], "wrong encryption key"),
            ("a missing key file", ["--encryption-key-file", key + "x"], "cannot be read"),
            ("a short key", ["--encryption-key-file", write(scratch("key"), read(key)[2:])], "line 1 of the encryption key file")):
        code, said = ctl("backup", "verify", place, *words)
        score.check(name + ": verify", code != 0 and text in said and read(key)[2:40].decode() not in said, said)
        score.check(name + ": a restore", text in restored_value(place, *words))
    score.check("a single file", "encrypted backup" in ctl("snapshot", "restore", files(place, ".db")[0], "--data-dir", scratch("data"))[1])

    plain = scratch_folder("backups")
    stopped_history(plain)

    def last(change):
        return lambda copy: write(files(copy, ".log")[-1], change(read(files(copy, ".log")[-1])))
    for name, spoil, text in (
            ("a changed byte", last(flipped), "fails authentication"),
            ("another file's content", last(lambda _: read(files(place, ".log")[-2])), "fails authentication"),
            ("a file in clear text", last(lambda _: read(files(plain, ".log")[-1])), "is not encrypted")):
        copy = spoiled(place, spoil)
        code, said = ctl("backup", "verify", copy, *given)
        score.check(name + ": verify", code == 1 and text in said, said)
        score.check(name + ": a restore", text in restored_value(copy, *given))

    server.start()
    client = Client(server.endpoint)
    client.call("KV/DeleteRange", key=b"a")
    client.call("KV/Compact", revision=put(server, "", "later"), physical=True)
    server.stop()
    server.start()
    code, said = ctl("--endpoints", server.endpoint, "undelete", "a", "--from", place, *given)
    score.equal("undelete: " + said, [pair.value.decode() for pair in Client(server.endpoint).call("KV/Range", key=b"a").kvs], [SECRET + "2"])
    server.stop()
    write(key, b"password\n")
    server.start(wait=False)
    score.check("a member does not start with a malformed key", server.process.wait(20) == 1 and "is not a key" in server.tail(), server.tail())


def rotation(score):
    """Encryption is turned on for existing backups, and the key is then rotated while the member runs."""
    place, old, new = scratch_folder("backups"), new_key(), base64.b64encode(os.urandom(32)) + b"\n"
    key = write(scratch("key"), old)
    given = ["--encryption-key-file", key]
    server = member(place, *OFTEN)
    revisions = [put(server, "plain")]
    server.stop()
    server.flags += ["--backup-encryption-key-file", key]
    server.start()

    def folders():
        return {os.path.dirname(path) for path in files(place, ".db")}
    assert until(lambda: len(folders()) == 2), server.tail()
    revisions.append(put(server, "old"))
    moment = time.time()
    put(server, "between")
    write(key, b"# rotated\n" + new + old)
    score.check("a new key begins a folder without a restart", until(lambda: len(folders()) == 3), server.tail())
    put(server, "new")
    write(key, b"")
    score.check("a key file that is spoiled later is a problem", until(lambda: "has no key" in doctor(server)[1]), doctor(server))
    server.stop()
    write(key, new)
    score.equal("the newest state needs only the new key", restored_value(place, *given), "new")
    write(key, new + old)
    score.equal("a time just before the rotation", restored_value(place, *given, "--at", stamp(moment)), "old")
    score.equal("a revision before it", restored_value(place, *given, "--revision", str(revisions[1])), "old")
    score.check("clear text must be allowed", "--allow-unencrypted" in ctl("backup", "verify", place, *given)[1])
    code, said = ctl("backup", "verify", place, *given, "--allow-unencrypted")
    score.check("all three folders", code == 0 and said.count("files read") == 3, said)
    score.equal("a revision from before encryption", restored_value(place, *given, "--allow-unencrypted", "--revision", str(revisions[0])), "plain")


def former_name(score):
    """A member returns under another name, and then enables encryption. The cluster stays idle."""
    place, key = scratch_folder("backups"), write(scratch("key"), new_key())
    server = member(place, *OFTEN)
    put(server, SECRET)
    assert until(lambda: files(place, ".retention")), server.tail()
    server.stop()
    former = os.path.dirname(files(place, ".db")[0])
    write(former + "/interrupted.db.part", SECRET.encode())
    server.name = "recreated"
    server.start()
    assert until(lambda: server.metric(RESTORABLE) > 0, 60), server.tail()
    server.stop()
    score.equal("the new folder has its own start time", len({path.split("/")[-2] for path in files(place, ".db")}), 2)
    server.flags += ["--backup-encryption-key-file", key]
    server.start()
    warning = "unencrypted backups remain in %s: %s" % (place, os.path.relpath(former, place))
    score.check("the doctor names the unencrypted folder", until(lambda: warning in doctor(server)[1], 60), doctor(server))
    server.stop()
    server.flags += ["--backup-retention", "2s"]
    server.start()
    score.check("it expires", until(lambda: not os.path.exists(os.path.dirname(former)), 90), files(place, ""))
    score.check("the warning ends", until(lambda: doctor(server)[0] == 0 and "unencrypted" not in doctor(server)[1], 60), doctor(server))
    old, new = os.path.dirname(files(place, ".db")[-1]), new_key()
    write(key, new + read(key))
    score.check("a key rotation finishes", until(lambda: not os.path.exists(old), 90), files(place, ""))
    server.stop()
    score.equal("the new key is enough", restored_value(place, "--encryption-key-file", write(key, new)), SECRET)


def multipart(score):
    """An encrypted snapshot in three parts. The first upload is cut short by a crash, the second by a refusal, and the third loses requests."""
    store, key = ObjectStore(), write(scratch("key"), new_key())
    server, uploads, crashed = Server(OURS, flags=QUICK), [], threading.Event()
    faults = {(2, "1"): [Refusal(403, "AccessDenied")], (2, "DELETE"): [Refusal(503, "")], (3, "2"): [ConnectionError()] * 4}

    def disturb(request):
        if not request.key.endswith(".db"):
            return
        if "uploads" in request.query:
            uploads.append(request)
        elif len(uploads) == 1:
            crashed.wait(120)
        elif waiting := faults.get((len(uploads), request.query.get("partNumber", request.method))):
            raise waiting.pop()
    store.before = disturb
    store.env["ETCD_BACKUP_ENCRYPTION_KEY_FILE"] = key
    fill_and_enable_backups(server, store, megabytes=35)
    assert until(lambda: any(upload["key"].endswith(".db") for upload in list(store.uploads.values())), 120), server.tail()
    server.kill()
    crashed.set()
    store.uploads["foreign"] = {"key": "another/member.db"}
    server.start()
    score.check("the snapshot arrives", until(lambda: server.metric(RESTORABLE) > 0, 180), server.tail())
    score.check("only the lost part is sent again", len(uploads) == 3 and not any(faults.values()), (uploads, faults))
    score.check("the member's failed uploads are aborted", until(lambda: list(store.uploads) == ["foreign"]), list(store.uploads))
    server.kill()
    store.objects["unrelated\x01"] = b""
    said = ctl("backup", "list", "s3://backups", env=store.env)[1]
    score.check("a key that XML cannot represent does not break a listing", "1 snapshots" in said, said)


def durable_files(score):
    """After its last change to a directory, a tool fsyncs that directory."""
    def check(name, folder, *words):
        trace = scratch("trace")
        code, _, err = run(["strace", "-fyz", "-o", trace, "-e", "trace=fsync,/rename,/unlink,/rmdir", OURCTL, *words], timeout=120)
        calls = [line for line in read(trace).decode().splitlines() if "<%s>" % folder in line or '"%s/' % folder in line]
        score.check(name, code == 0 and "fsync(" in calls[-1], (err, calls))
    server, place = Server(OURS, flags=QUICK), os.path.realpath(scratch_folder("backups"))
    check("snapshot save", place, "--endpoints", server.endpoint, "snapshot", "save", place + "/db")
    check("snapshot restore", place + "/wal", "snapshot", "restore", place + "/db", "--data-dir", place + "/data", "--wal-dir", place + "/wal")


def aws_settings(score):
    """The region of ~/.aws/config, and AWS_CA_BUNDLE."""
    authority, home, scopes = pki.root(), scratch_folder("backups"), []
    made = pki.make("/CN=store", authority, names=[pki.x509.DNSName(name) for name in ("s3.localhost", "*.s3.localhost")])
    store = ObjectStore(hosts="SecondLevelDomainForbidden", pair=write(scratch("pair"), made.pem + made.key_pem()))
    check = store.check_signature

    def note(method, path, query, headers, body):
        scopes.append(headers["Authorization"].split("/")[2])
        check(method, path, query, headers, body)
    store.check_signature = note
    os.mkdir(home + "/.aws")
    write(home + "/.aws/config", b"[default]\nregion = eu-west-9\ns3 =\n  region = nested\n")
    env = {**store.env, "HOME": home, **dict.fromkeys(["AWS_REGION", "AWS_DEFAULT_REGION", "AWS_CONFIG_FILE", "AWS_PROFILE", "AWS_CA_BUNDLE"], "")}
    code, said = ctl("backup", "list", "s3://backups", env=env)
    score.check("an unknown CA is refused", code == 1 and "certificate" in said, said)
    code, said = ctl("backup", "list", "s3://backups", env={**env, "AWS_CA_BUNDLE": write(scratch("ca"), authority.pem)})
    score.equal("the CA and the region: " + said, (code, set(scopes)), (0, {"eu-west-9"}))


def small_disk(score):
    """Wherever the tools run out of space, they say so at once, and do not blame the backups."""
    if not may_mount():
        return
    place = scratch_folder("backups")
    server = member(place)
    for number in range(24):
        revision = put(server, "v" * 10**6, "large%d" % (number % 6))
        if number % 6 == 5:
            Client(server.endpoint).call("KV/Compact", revision=revision, physical=True)
    server.stop()
    outcomes = []
    with mounted(1) as small:
        for megabytes in (1, 10, 18, 22, 26, 30, 200):
            resize(small, megabytes)
            for words in (["backup", "verify", place], ["snapshot", "restore", "--from", place, "--data-dir", small + "/data"]):
                code, said = ctl(*words, env={"TMPDIR": small})
                shutil.rmtree(small + "/data", ignore_errors=True)
                outcomes.append(code)
                is_honest = "no space left" in said.lower() and "--revision" not in said and "problem" not in said
                score.check("%s with %d MB" % (words[1], megabytes), code == 0 or is_honest, (code, said))
    score.check("they fail on the smallest disk, and succeed on the largest", all(outcomes[:2]) and not any(outcomes[-2:]), outcomes)


def fill_and_enable_backups(server, store, megabytes):
    """The keys are written first, so that the member's first snapshot contains them."""
    for number in range(megabytes):
        put(server, "v" * 10**6, "large%d" % number)
    server.stop()
    server.flags, server.env = server.flags + ["--backup-dir", "s3://backups"], {**os.environ, **store.env}
    server.start()


def slow_completion(score):
    """The store needs 45 seconds to complete an upload, and sends a blank every five."""
    class Slow(object_store.Handler):
        def do_POST(self):  # noqa: N802
            if "uploadId" not in self.path:
                return self.serve()
            content, _ = self.server.store.answer("POST", self.path, self.headers, self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(200)
            self.send_header("Content-Length", str(len(content) + 9))
            self.end_headers()
            for _ in range(9):
                time.sleep(5)
                self.wfile.write(b" ")
            return self.wfile.write(content)
    store, server = ObjectStore(), Server(OURS, flags=QUICK)
    store.server.RequestHandlerClass = Slow
    fill_and_enable_backups(server, store, megabytes=18)
    score.check("the snapshot arrives", until(lambda: server.metric(RESTORABLE) > 0, 90), server.tail())
    score.equal("at the first attempt", server.metric("etcd_backup_failures_total"), 0)


def long_snapshot(score):
    """Change files do not wait for a snapshot, whether it is being uploaded or read back."""
    store, server, copied = ObjectStore(), Server(OURS, flags=QUICK), {}

    def is_copied(revision):
        return any(".r%d." % revision in name for name in store.names(".log"))

    def delay_upload(request):
        if request.query.get("partNumber") == "1":
            copied["revision"] = put(server, "during the upload")
            until(lambda: glob.glob(server.data + "/member/backup/*/*.r%d.*.log" % copied["revision"]))
        elif request.method == "POST" and "uploadId" in request.query:
            copied["upload"] = is_copied(copied["revision"])

    class SlowDownload(object_store.Handler):
        def do_GET(self):  # noqa: N802
            if not self.path.endswith(".db"):
                return self.serve()
            content, _ = store.answer("GET", self.path, self.headers, b"")
            self.send_response(200)
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            revision, pieces = put(server, "during the download"), io.BytesIO(content)
            copied["download"] = until(lambda: self.wfile.write(pieces.read(1000)) and is_copied(revision))
            copied["early"] = server.metric(RESTORABLE)
            return self.wfile.write(pieces.read())
    store.before, store.server.RequestHandlerClass = delay_upload, SlowDownload
    fill_and_enable_backups(server, store, megabytes=40)
    score.check("the snapshot arrives", until(lambda: server.metric(RESTORABLE) > 0, 120), server.tail())
    score.equal("a change file overtakes its upload and its download", (copied["upload"], copied["download"]), (True, True))
    score.equal("nothing is reported as restorable before it is read back", copied["early"], 0)
    score.equal("no request fails", server.metric("etcd_backup_failures_total"), 0)
    server.kill()
    store.server.RequestHandlerClass = object_store.Handler
    score.equal("the last write is restored", restored_value("s3://backups", env=store.env), "during the download")


def real_store(score):
    """An encrypted backup in a real S3 server, with a multipart snapshot and a listing of several pages, is restored to chosen moments."""
    try:
        store = RealStore()
    except originals.Missing as missing:
        print("SKIPPED: %s" % missing)
        return
    place, folder, key = "s3://backups/bob's & co/ü", store.folder + "/bob's & co/ü", write(scratch("key"), new_key())
    given = ["--encryption-key-file", key]
    # These sort before the backups, and fill the first page of a listing.
    os.makedirs(folder + "/0")
    for number in range(1100):
        write(folder + "/0/%04d" % number, b"x")
    server = Server(OURS, flags=QUICK)
    for number in range(18):
        put(server, SECRET * 37000, "large%d" % number)
    server.stop()
    server.flags, server.env = server.flags + ["--backup-dir", place, "--backup-encryption-key-file", key], {**os.environ, **store.env}
    server.start()
    assert until(lambda: server.metric(RESTORABLE) > 0, 90), server.tail()
    moments = []
    for number in range(5):
        put(server, str(number))
        moments.append(time.time())
    assert until(lambda: server.metric(RESTORABLE) > moments[-1], 60), server.tail()
    score.equal("no failures", server.metric("etcd_backup_failures_total"), 0)
    score.check("the objects are encrypted", files(folder, ".db") and all(SECRET.encode() not in read(path) for path in files(folder, "")))
    for number in (1, 3):
        score.equal("moment %d" % number, restored_value(place, *given, "--at", stamp(moments[number]), env=store.env), str(number))
    score.check("not without the key", "is encrypted with the key" in restored_value(place, env=store.env))
    code, said = ctl("backup", "verify", place, *given, "--max-age", "5m", env=store.env)
    score.check("verify", code == 0 and "matches" in said, said)
    score.check("a mistyped prefix", ctl("backup", "verify", "s3://backups/bob", *given, env=store.env)[0] == 1)
    for path in files(folder, ""):
        os.remove(path)
    score.check("an emptied bucket is noticed", until(lambda: "makes backups again" in events(server), 90), server.tail())
    score.equal("and filled again", restored_value(place, *given, env=store.env), "4")


Score("backup_checks").run([never, losses, read_only, slow_at_stop, verify, small_disk, busy, encrypted, rotation, former_name, multipart,
                            durable_files, aws_settings],
                           also={"hanging": hanging, "slow_completion": slow_completion, "long_snapshot": long_snapshot, "real_store": real_store})
