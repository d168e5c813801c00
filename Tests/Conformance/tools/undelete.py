"""`etcdctl undelete`, and the question of `etcdctl del` on a terminal.

usage: undelete.py [part] ...   only some of the parts; `long` has two million keys, Go etcd 3.5 and a bucket, and runs only when it is named
"""
import base64
import concurrent.futures
import json
import os
import pty
import re
import select
import shlex
import signal
import subprocess
import sys
import threading
import time

import grpc

from support import bulk, lib, object_store, pki
from support.fronts import etcd_proxy, proxy
from support.lib import GO, OURCTL, OURS, Client, Score, Server, free_port, message, need, run, scratch, scratch_folder, until
from support.proxies import Proxy

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
TEMPORARY = scratch("tmp")
os.mkdir(TEMPORARY)
# A member of Go etcd waits for an election at each start.
QUICK = ["--heartbeat-interval", "20", "--election-timeout", "200", "--unsafe-no-fsync"]
ENV = {"ETCDCTL_API": "3", "TMPDIR": TEMPORARY}


def ctl(server, *words, env={}):
    return run([OURCTL, "--endpoints", server.endpoint, *words], env={**ENV, **env}, timeout=300)


def undelete(server, *words, env={}):
    """(exit code, the counts of `-w json` that are not 0, standard error)"""
    code, out, err = ctl(server, "undelete", "-w", "json", *words, env=env)
    return code, out and {name: count for name, count in json.loads(out)["counts"].items() if count}, err


class Keys:
    """The keys of a member. Each change returns its revision."""

    def __init__(self, server):
        self.call = Client(server.endpoint).call

    def put(self, key, value=b"old", lease=0):
        return self.call("KV/Put", key=key, value=value, lease=lease).header.revision

    def fill(self, prefix, count, value=b"old", each=100):
        for first in range(0, count, each):
            puts = [{"request_put": {"key": b"%s%06d" % (prefix, number), "value": value}} for number in range(first, min(count, first + each))]
            revision = self.call("KV/Txn", success=puts).header.revision
        return revision

    def delete(self, prefix):
        return self.call("KV/DeleteRange", key=prefix, range_end=prefix + b"\xff\xff").header.revision

    def compact(self):
        self.call("KV/Compact", revision=self.put(b"other"), physical=True)

    def pairs(self, prefix):
        return {pair.key: pair for pair in self.call("KV/Range", key=prefix, range_end=prefix + b"\xff\xff", timeout=60).kvs}

    def values(self, prefix):
        return {key[len(prefix):]: pair.value for key, pair in self.pairs(prefix).items()}


class Between:
    """Passes the calls of KV to a member. `hook(method, request, forward, context)` returns the reply."""

    def __init__(self, server, hook):
        client = Client(server.endpoint)

        def handler(name):
            def serve(request, context):
                try:
                    return hook(name, request, lambda: client.call("KV/" + name, request), context)
                except grpc.RpcError as error:
                    context.abort(error.code(), error.details())
            return grpc.unary_unary_rpc_method_handler(serve, message(name + "Request").FromString, lambda reply: reply.SerializeToString())
        self.endpoint = "127.0.0.1:%d" % free_port()
        handlers = grpc.method_handlers_generic_handler("etcdserverpb.KV", {name: handler(name) for name in ("Range", "Txn", "DeleteRange")})
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(2), [handlers])
        self.server.add_insecure_port(self.endpoint)
        self.server.start()


# Starts a command as the leader of a session that the terminal controls, as a login, `ssh -t` and `expect` do.
SESSION = ["setsid", "--ctty", "--wait"]
# Keeps a shell from replacing itself with the command.
AS_CHILD = ['"$@"; exit $?', "-"]
# Gives the command a process group of its own and the terminal, as `docker run --init -t` does.
INIT = """import os, signal, subprocess, sys
signal.signal(signal.SIGTTOU, signal.SIG_IGN)
sys.exit(subprocess.call(sys.argv[1:], preexec_fn=lambda: (os.setpgid(0, 0), os.tcsetpgrp(0, os.getpid()))))"""


class Terminal:
    """`etcdctl` on a terminal. By default an interactive shell starts it."""

    def __init__(self, server, *words, env={}, shell=(*SESSION, "bash", "--norc", "-ic", *AS_CHILD)):
        self.master, slave = pty.openpty()
        self.process = subprocess.Popen([*shell, OURCTL, "--endpoints", server.endpoint, *words], stdin=slave, stdout=slave, stderr=slave,
                                        env={**os.environ, **ENV, **env})
        os.close(slave)
        self.text = ""

    def read(self):
        """Reads up to a question or the end."""
        seen = len(self.text)
        while not self.text[seen:].endswith("[y/N] ") and select.select([self.master], [], [], 30)[0]:
            try:
                self.text += os.read(self.master, 65536).decode()
            except OSError:
                break
        return self

    def reply(self, text):
        os.write(self.master, text.encode())
        return self.read()

    def end(self):
        code = self.process.wait(30)
        os.close(self.master)
        return code, self.text


def backed_up(*flags):
    place = scratch_folder("backups")
    server = Server(OURS, flags=["--backup-dir", place, *flags])
    assert until(lambda: server.metric("etcd_backup_written_bytes_total") > 0), server.tail()
    return server, place


def snapshot(server):
    path = scratch("snapshot")
    assert ctl(server, "snapshot", "save", path)[0] == 0
    return path


def accident(score):
    """1,000 of 100,000 keys are deleted by prefix while others write, also below that prefix."""
    server, place = backed_up(*bulk.FLAGS)
    bulk.put_keys(server, range(100_000), b"v" * 100)
    keys, written = Keys(server), {}
    for source, prefix, words in [("the history", b"k000042", []), ("a backup", b"k000043", ["--from", place])]:
        ending = threading.Event()

        def write():
            count = 0
            while not ending.wait(0.002):
                count += 1
                for key in (b"%s%03d" % (prefix, count * 10 % 1000), prefix + b"-new%d" % (count % 50), bulk.key(count % 1000)):
                    written[key] = keys.put(key, b"theirs")
        writer = threading.Thread(target=write, daemon=True)
        keys.delete(prefix)
        writer.start()
        until(lambda: prefix + b"100" in written)
        if words:
            keys.compact()
        began = time.time()
        code, counts, err = undelete(server, prefix, *words)
        seconds = time.time() - began
        ending.set()
        writer.join()
        print("1,000 of 100,000 keys are back from %s after %.1f s" % (source, seconds))
        score.check("from %s: it succeeds" % source, code == 0, (code, counts, err))
        score.budget("from %s: within a minute" % source, seconds < 60, seconds)
        pairs = keys.pairs(b"k")
        score.equal("from %s: the others' writes are untouched" % source, {key: pairs[key].mod_revision for key in written}, written)
        wrong = [key for key in map(bulk.key, range(100_000)) if key not in written and (key not in pairs or pairs[key].value != b"v" * 100)]
        score.equal("from %s: every other key has its value" % source, wrong[:5], [])
    score.equal("no temporary file is left", os.listdir(TEMPORARY), [])


def check_rules(score, name, server, front):
    keys, p = Keys(server), b"/%s/" % name.encode()
    living, ended = (keys.call("Lease/LeaseGrant", TTL=600).ID for _ in range(2))
    for key in (b"same", b"changed", b"early", b"d/gone", b"d/anew", b"d/\xff\x00\n"):
        keys.put(p + key)
    keys.put(p + b"d/living", lease=living)
    before = keys.put(p + b"d/ended", lease=ended)
    keys.put(p + b"changed", b"new")
    keys.delete(p + b"early")
    keys.delete(p + b"d/")
    keys.call("Lease/LeaseRevoke", ID=ended)
    keys.put(p + b"d/anew", b"new")
    keys.put(p + b"later", b"new")
    keys.put(b"other")
    expected = {b"same": b"old", b"changed": b"new", b"d/anew": b"new", b"later": b"new"}
    plan = {"gone": 4, "overwritten": 1, "createdAnew": 1, "leaseEnded": 1, "createdSince": 1}
    score.equal(name + ": a dry run", (undelete(front, p, "--rev", str(before), "--dry-run")[:2], keys.values(p)), ((0, plan), expected))
    expected.update({b"d/gone": b"old", b"d/\xff\x00\n": b"old", b"d/living": b"old"})
    code, counts, err = undelete(front, p)
    score.equal(name + ": only the newest deletion is undone", (code, counts and counts.get("written"), keys.values(p)), (0, 3, expected))
    score.check(name + ": a living lease is kept, an ended one named", keys.pairs(p)[p + b"d/living"].lease == living and "--drop-leases" in err, err)
    code, counts, err = undelete(front, p, "--rev", str(before), "--drop-leases")
    expected.update({b"changed": b"old", b"early": b"old", b"d/ended": b"old"})
    score.equal(name + ": back to a revision", (code, counts and counts.get("written"), keys.values(p)), (0, 3, expected))


def rules(score):
    """The same at members of both kinds, and through each proxy."""
    ours, go = Server(OURS), Server(GO, flags=QUICK)
    http = Proxy(OURS, "on", ["http://127.0.0.1:%d" % ours.peer])
    http.wait_endpoints()
    for name, server, front in [("ours", ours, ours), ("go", go, go), ("grpc-proxy", go, proxy(OURS, go.endpoint)), ("http-proxy", ours, http),
                                ("mirror", ours, etcd_proxy(ours.endpoint, "--mirror", "all"))]:
        check_rules(score, name, server, front)
    for name, server in [("ours", ours), ("go", go)]:
        keys = Keys(server)
        keys.put(b"/short/a")
        keys.delete(b"/short/")
        score.equal(name + ": a key that lived for one revision", undelete(server, "/short/")[:2], (0, {"gone": 1, "written": 1}))
        score.equal(name + ": a second run writes nothing", undelete(server, "/short/")[:2], (0, {"alreadyBack": 1}))
    code, _, err = undelete(go, "/go/", "--at", "1s")
    score.check("a Go member knows no times", code == 1 and "Give --rev" in err, err)
    revision = Keys(ours).delete(b"/ours/")
    code, counts, err = undelete(etcd_proxy(ours.endpoint, "--readonly", "--share"), "/ours/", "--rev", str(revision - 1))
    score.check("a readonly proxy refuses", code == 1 and "readonly" in err and "written" not in counts, (counts, err))


def one_deletion(score):
    server, place = backed_up()
    keys = Keys(server)
    lease = keys.call("Lease/LeaseGrant", TTL=600).ID
    keys.fill(b"/o/jobs/", 3)
    keys.put(b"/o/jobs/lock/%x" % lease, b"", lease)
    keys.put(b"/o/fired")
    keys.put(b"/o/stays")
    accident = keys.delete(b"/o/jobs/")
    keys.delete(b"/o/fired")
    expected = (0, {"gone": 3, "lock": 1})
    score.equal("later deletions stay, and a lock is not taken again", undelete(server, "/o/", "--deletion", str(accident), "--dry-run")[:2], expected)
    keys.compact()
    saved = snapshot(server)
    server.stop()
    server.start()
    score.equal("the same from backups", undelete(server, "/o/", "--deletion", str(accident), "--dry-run", "--from", place)[:2], expected)
    for words in (["--deletion", "1"], ["--deletion", "5", "--rev", "4"], ["--deletion", "999"], ["--deletion", str(accident), "--from", saved]):
        code, _, err = undelete(server, "/o/", *words)
        score.check("%s is refused" % words, code in (1, 128) and len(Keys(server).pairs(b"/o/")) == 1, err)


def arguments(score):
    server = Server(OURS)
    keys = Keys(server)
    for key in (b"-a", b"a", b"ab", b"b\xfe", b"b\xff", b"c"):
        revision = keys.put(key)
    for words, expected in [(["a", "--single-key"], [b"a"]), (["ab", b"--range-end=b\xff"], [b"ab", b"b\xfe"]), (["--", "-"], [b"-a"]),
                            ([b"b\xff", "--range-end", ""], [b"b\xff", b"c"]), ([""], [b"-a", b"a", b"ab", b"b\xfe", b"b\xff", b"c"])]:
        keys.call("KV/DeleteRange", key=b"\0", range_end=b"\0")
        code, out, err = ctl(server, "undelete", "--rev", str(revision), "-w", "json", *words)
        score.equal("the keys of %r" % words, (code, [base64.b64decode(each["key"]) for each in json.loads(out)["keys"]]), (0, expected))
    for words in ([], ["a", "b"], ["a", "--rev", "0"], ["a", "--rev", "2", "--at", "1m"], ["a", "--at", "noon"], ["a", "--at", "2200-01-01T00:00:00Z"],
                  ["b", "--range-end", "a"], ["a", "--from", scratch("missing")], ["a", "--from", ""], ["a", "--other-cluster"], ["", "--single-key"]):
        code, out, err = ctl(server, "undelete", *words)
        score.check("%r is refused" % words, (code, out) == (128, "") and err.startswith("Error: "), (code, out, err))
    score.equal("--endpoints overrides its variable", undelete(server, "a", "--rev", "2", env={"ETCDCTL_ENDPOINTS": "127.0.0.1:%d" % free_port()})[0], 0)
    for words, text in [(["a", "--rev", "999"], "future revision"), (["never"], "ever deleted")]:
        code, out, err = ctl(server, "undelete", *words)
        score.check("%r fails" % words, code == 1 and text in err, (code, out, err))


def times(score):
    """--at, by the members' record of times, and by backups."""
    server, place = backed_up()
    keys = Keys(server)
    keys.put(b"/t/a", b"first")
    second = int(time.time()) + 2
    until(lambda: time.time() > second + 0.3)
    keys.put(b"/t/a", b"second")
    between = time.time_ns()
    keys.put(b"/t/a", b"third")
    stamp = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(second))
    score.equal("a time", (undelete(server, "/t/", "--at", stamp + "Z"), keys.values(b"/t/")), ((0, {"overwritten": 1, "written": 1}, ""), {b"a": b"first"}))
    keys.compact()
    server.stop()
    server.start()
    exact = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(between // 10**9)) + ".%09dZ" % (between % 10**9)
    code, _, err = undelete(server, "/t/", "--at", exact, "--from", place)
    score.equal("a time in a backup " + err, (code, Keys(server).values(b"/t/")), (0, {b"a": b"second"}))


def backups(score):
    server, place = backed_up()
    keys = Keys(server)
    before = keys.fill(b"/b/", 5)
    early = snapshot(server)
    keys.delete(b"/b/")
    late = snapshot(server)
    keys.compact()
    keys.compact()
    for words in ([], ["--rev", str(before)]):
        code, _, err = undelete(server, "/b/", *words)
        score.check("compacted: the error names --from", code == 1 and "compacted" in err and "--from" in err, err)
    # A member that stops writes its newest changes.
    server.stop()
    server.start()
    folder = os.path.join(place, os.listdir(place)[0], "default")
    for name, words in [("a snapshot before the deletion", [early]), ("a snapshot after it", [late]), ("a revision of it", [late, "--rev", str(before)]),
                        ("backups", [place]), ("a revision of them", [place, "--rev", str(before)]), ("one member's folder", [folder])]:
        score.equal("from " + name, undelete(server, "/b/", "--dry-run", "--from", *words), (0, {"gone": 5}, ""))
    code, _, err = undelete(server, "/b/", "--from", early, "--rev", str(before + 1))
    score.check("a snapshot that ends too early", code == 1 and "ends at revision %d" % before in err, err)
    code, _, err = undelete(server, "/b/", "--from", server.log)
    score.check("a file that is no snapshot", code == 1 and server.log in err, err)

    confined = proxy(OURS, server.endpoint, "--namespace", "empty/")
    without_pages = etcd_proxy(server.endpoint, "--namespace", "empty/", "--namespace-isolation=false", "--forward-pages=false", "--enable-console=false")
    for front, words in ((confined, []), (without_pages, []), (confined, ["--other-cluster"])):
        code, _, err = undelete(front, "", "--from", place, "--rev", str(before), *words)
        score.check("a name space gets no keys from outside", code == 1 and "name space" in err and not Keys(server).pairs(b"empty/"), err)
    score.equal("another proxy may be used", undelete(proxy(OURS, server.endpoint), "/b/", "--dry-run", "--from", place), (0, {"gone": 5}, ""))

    other = Server(GO, flags=QUICK)
    Keys(other).put(b"/b/000000", b"theirs")
    Keys(other).compact()
    for source in (early, place, folder):
        code, _, err = undelete(other, "/b/", "--from", source)
        score.check("a backup of another cluster is refused", code == 1 and "--other-cluster" in err, err)
    os.mkdir(TEMPORARY + "/etcdctl-scratch-of-a-killed-command")
    code, counts, err = undelete(other, "/b/", "--from", place, "--rev", str(before), "--other-cluster")
    score.equal("unless it is meant " + err, (code, counts and counts["written"], Keys(other).values(b"/b/")[b"000000"]), (0, 4, b"theirs"))

    server.stop()
    server.data, peer = scratch("restored"), "http://127.0.0.1:%d" % server.peer
    assert ctl(server, "snapshot", "restore", "--from", place, "--data-dir", server.data, "--initial-cluster", "default=" + peer,
               "--initial-advertise-peer-urls", peer)[0] == 0
    server.start()
    score.equal("a revision from before a restore", undelete(server, "/b/", "--from", place, "--rev", str(before)), (0, {"gone": 5, "written": 5}, ""))

    server.stop()
    server.data, server.flags = scratch("data"), []
    server.start()
    Keys(server).put(b"unlike-the-backup")
    Keys(server).compact()
    Keys(server).compact()
    code, _, err = undelete(server, "/b/", "--from", early, "--rev", str(before))
    score.check("a cluster made anew has the same IDs, but another past", code == 1 and "unlike-the-backup" in err and "--other-cluster" in err, err)
    score.equal("no temporary file is left", os.listdir(TEMPORARY), [])


def limits(score):
    for binary in (OURS, GO):
        server = Server(binary, flags=[*QUICK, "--max-txn-ops", "10", "--max-request-bytes", "20000"])
        keys = Keys(server)
        keys.fill(b"/l/small", 200, each=10)
        keys.fill(b"/l/large", 5, b"v" * 15000, each=1)
        longest = b"/l/" + b"k" * 1000
        before = keys.put(longest, b"v" * 18900)
        keys.delete(b"/l/")
        code, out, err = ctl(server, "undelete", "/l/", "--rev", str(before))
        score.check("small limits refuse only the key that has no room for its guard", code == 1 and len(keys.pairs(b"/l/")) == 205
                    and "205 keys written back, 1 refused" in out and "--max-request-bytes" in out, (code, out[-300:], err))
    server = Server(OURS, flags=["--quota-backend-bytes", str(8 << 20)])
    keys = Keys(server)
    before = keys.fill(b"/q/", 60, b"v" * 100_000, each=5)
    keys.delete(b"/q/")
    saved = snapshot(server)
    code, counts, err = undelete(server, "/q/", "--rev", str(before))
    score.check("a full store: save before the compaction", code == 1 and "space exceeded" in err and "snapshot save" in err, (counts, err))
    assert ctl(server, "--command-timeout=60s", "space", "recover")[0] == 0
    code, counts, err = undelete(server, "/q/", "--rev", str(before), "--from", saved)
    score.check("that remedy works", code == 0 and len(keys.pairs(b"/q/")) == 60, (counts, err))


def disturbances(score):
    """Things happen between two requests of the command."""
    server = Server(OURS)
    keys = Keys(server)

    def disturbed(count, disturb, *words, value=b"old"):
        """`disturb` gets each call with its number among those of its method."""
        before, numbers = keys.fill(b"/d/", count, value), {}
        saved = snapshot(server)
        keys.delete(b"/d/")

        def hook(method, request, forward, context):
            numbers[method] = numbers.get(method, 0) + 1
            return disturb(method, numbers[method], forward, context) or forward()
        disturbed.process = subprocess.Popen([OURCTL, "--endpoints", (between := Between(server, hook)).endpoint, "undelete", "/d/", "--rev", str(before),
                                              *[word.replace("SNAPSHOT", saved) for word in words]],
                                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, env={**os.environ, **ENV})
        out = disturbed.process.communicate(timeout=180)[0]
        between.server.stop(0)
        return disturbed.process.returncode, out, before

    def write(method, number, forward, context):
        if (method, number) == ("Txn", 1):
            keys.put(b"/d/000007", b"theirs")
    code, out, _ = disturbed(200, write)
    values = keys.values(b"/d/")
    score.check("a key that changes after the plan stays, and holds back no other", code == 0 and len(values) == 200 and values[b"000007"] == b"theirs"
                and "199 keys written back, 1 changed meanwhile" in out, out)

    def lose(method, number, forward, context):
        if method == "Txn" and number in (1, 4):
            if number == 1:
                forward()
            context.abort(grpc.StatusCode.UNAVAILABLE, "etcdserver: request timed out")
    code, out, _ = disturbed(200, lose)
    score.check("a lost reply and a lost request: each key is written once", code == 0 and "200 keys written back\n" in out
                and [pair.version for pair in keys.pairs(b"/d/").values()] == [1] * 200, out)

    def interrupt(method, number, forward, context):
        if (method, number) == ("Txn", 1):
            disturbed.process.send_signal(signal.SIGINT)
    code, out, before = disturbed(1000, interrupt, value=b"v" * 5000)
    score.check("an interruption", code == 5 and "128 keys written back, 872 not done" in out and "--rev %d" % before in out, out)
    score.equal("the next run does the rest", undelete(server, "/d/", "--rev", str(before)), (0, {"gone": 872, "alreadyBack": 128, "written": 872}, ""))
    score.equal("a large plan leaves no file", os.listdir(TEMPORARY), [])

    def compact(method, number, forward, context):
        if (method, number) == ("Range", 3):
            keys.compact()
    code, out, _ = disturbed(1500, compact)
    score.check("a compaction in the middle: nothing is written", code == 1 and "--from" in out and not keys.pairs(b"/d/"), out)
    code, out, _ = disturbed(1500, compact, "--from", "SNAPSHOT", "--other-cluster")  # the relay passes only gRPC, so no identity
    score.check("with a backup, the command goes on there", code == 0 and len(keys.pairs(b"/d/")) == 1500, out)


def users(score):
    """With TLS, and a user who may read all of a prefix but write only a part."""
    authority = pki.root()
    made, files = pki.make("/CN=member", authority), [scratch("pem") for _ in range(3)]
    for path, content in zip(files, (authority.pem, made.pem, made.key_pem())):
        with open(path, "wb") as file:
            file.write(content)
    for binary in (OURS, GO):
        server = Server(binary, flags=[*QUICK, "--bcrypt-cost", "4"])
        keys = Keys(server)
        keys.fill(b"/u/mine/", 20)
        keys.put(b"/u/not-mine")
        keys.delete(b"/u/")
        keys.put(b"/w/a")
        for line in ["user add root:r", "user grant-role root root", "user add u:p", "role add r", "user grant-role u r",
                     "role grant-permission r read /u/ --prefix", "role grant-permission r write /u/mine/ --prefix",
                     "role grant-permission r write /w/ --prefix", "auth enable"]:
            ctl(server, *line.split())
        server.stop()
        port = free_port()
        server.flags += ["--listen-client-urls", "%s,https://127.0.0.1:%d" % (server.url, port), "--cert-file", files[1], "--key-file", files[2]]
        server.start()
        secure, user = type("Secure", (), {"endpoint": "https://127.0.0.1:%d" % port}), ["--cacert", files[0], "--dial-timeout=20s", "--user", "u:p"]
        code, counts, err = undelete(secure, "/u/", *user)
        score.equal("a user gets back what the role may write " + err, (code, counts), (1, {"gone": 21, "written": 20, "refused": 1}))
        code, counts, err = undelete(secure, "", *user)
        score.check("and reads nothing else", (code, counts) == (1, "") and "permission denied" in err, err)
        code, text = Terminal(secure, "del", "--prefix", "/u/mine/", *user).read().reply("n\n").end()
        score.check("del: without the right to count all keys", code == 1 and "Delete 20 keys? " in text, text)
        code, text = Terminal(secure, "del", "--prefix", "/w/", *user).read().reply("y\n").end()
        score.check("del: without the right to count", code == 0 and "cannot be counted" in text and "--user=u undelete" in text, text)


def terminal(score):
    server = Server(OURS)
    keys = Keys(server)
    keys.fill(b"/it's/", 83)
    for reply in ("n\n", "\n", "\x04"):
        code, text = Terminal(server, "del", "--prefix", "/").read().reply(reply).end()
        score.check("del: %r means no" % reply, code == 1 and "83 keys, all of them" in text and len(keys.pairs(b"/")) == 83, text)
    keys.put(b"-a")
    keys.put(b"-ab")
    for words, share in [(["--prefix", "/it's/"], "83 of 85 keys"), (["--from-key", "/it's/00008"], "3 of 85 keys"), (["--", "-", "."], "2 of 85 keys"),
                         (["--", "-a"], None), (["--prefix", "/", "--yes"], None)]:
        session = Terminal(server, "del", *words).read()
        code, text = (session.reply("y\n") if share else session).end()
        score.check("del %r" % words, code == 0 and (share in text if share else "?" not in text), text)
        undo = re.search(r"To undo this: (.*)\r", text)[1]
        score.check("the printed command undoes it", run(shlex.split(undo), env=ENV)[0] == 0 and len(keys.pairs(b"-")) + len(keys.pairs(b"/")) == 85, undo)
    session = Terminal(server, "del", "--prefix", "--", "-").read()
    server.kill()
    server.start()
    score.equal("del: the member restarts during the question", session.reply("y\n").end()[0], 0)
    keys = Keys(server)
    code, text = Terminal(server, "del", "--prefix", "/", env={"ETCDCTL_YES": "true"}).read().end()
    score.check("del: a variable skips the question", code == 0 and text.startswith("83\r\n"), text)
    session = Terminal(server, "undelete", "/").read()
    score.check("undelete shows the plan and asks", "/it's/000000" in session.text and "83 gone" in session.text, session.text)
    score.equal("and writes nothing after a no", (session.reply("n\n").end()[0], keys.pairs(b"/")), (1, {}))
    session = Terminal(server, "undelete", "/").read()
    keys.compact()
    score.equal("a compaction during the question does no harm", (session.reply("yes\n").end()[0], len(keys.pairs(b"/"))), (0, 83))
    for shell in (["bash", "--norc"], ["dash"]):
        # The shell reads the command from the terminal, so it gets no arguments.
        session = Terminal(server, shell=[*SESSION, "sh", "-c", "exec " + shlex.join(shell)], env={"HISTFILE": ""})
        session.reply(shlex.join([OURCTL, "--endpoints", server.endpoint, "del", "--prefix", "/"]) + "; exit $?\n")
        code, text = session.reply("n\n").end()
        score.check("a command typed into %s asks" % shell[0], code == 1 and "83 of 84 keys" in text, text)
    sudo = os.path.join(TEMPORARY, "sudo")
    os.symlink("/bin/sh", sudo)
    code, text = Terminal(server, "del", "--prefix", "/", shell=[*SESSION, "bash", "--norc", "-ic", *AS_CHILD, sudo, "-c", *AS_CHILD]).read().reply("n\n").end()
    os.remove(sudo)
    score.check("a typed command below a process named sudo asks", code == 1 and "83 of 84 keys" in text, text)
    for name, shell in (("a script", [*SESSION, "bash", "-c", *AS_CHILD]), ("a script with job control", [*SESSION, "bash", "-mc", *AS_CHILD]),
                        ("a script started at a prompt", [*SESSION, "bash", "--norc", "-ic", *AS_CHILD, "sh", "-c", *AS_CHILD]),
                        ("a session leader", SESSION), ("a terminal that controls no session", []), ("an init", [*SESSION, sys.executable, "-c", INIT])):
        keys.fill(b"/it's/", 83)
        code, text = Terminal(server, "del", "--prefix", "/", shell=shell).read().end()
        score.equal("no question for %s" % name, (code, text.removesuffix("exit\r\n")), (0, "83\r\n"))
    keys.fill(b"/it's/", 83)
    calls = []
    between = Between(server, lambda method, request, forward, context: calls.append(method) or forward())
    score.equal("a script is not asked, and sends one request", (ctl(between, "del", "--prefix", "/"), calls), ((0, "83\n", ""), ["DeleteRange"]))


def long(score):
    lib.need_newer()
    newer = Server(lib.NEWER)
    check_rules(score, "go-3.5", newer, newer)

    store = object_store.ObjectStore()
    server = Server(OURS, flags=["--backup-dir", "s3://backups/etcd"], env={**os.environ, **store.env})
    assert until(lambda: server.metric("etcd_backup_written_bytes_total") > 0), server.tail()
    keys = Keys(server)
    keys.fill(b"/s/", 5)
    keys.delete(b"/s/")
    keys.compact()
    score.equal("from a bucket", undelete(server, "/s/", "--from", "s3://backups/etcd", env=store.env)[:2], (0, {"gone": 5, "written": 5}))

    reading, released = threading.Event(), threading.Event()

    def hold(request):
        if request.method == "GET" and os.listdir(TEMPORARY):
            reading.set()
            released.wait(30)
    store.before = hold
    process = subprocess.Popen([OURCTL, "--endpoints", server.endpoint, "undelete", "/s/", "--from", "s3://backups/etcd"], stderr=subprocess.DEVNULL,
                               env={**os.environ, **ENV, **store.env})
    reading.wait(30)
    process.terminate()
    released.set()
    score.equal("a signal during a download leaves no file", (process.wait(30), os.listdir(TEMPORARY)), (5, []))

    server = Server(OURS, flags=bulk.FLAGS)
    bulk.put_keys(server, range(2_000_000), b"v" * 100)
    assert ctl(server, "del", "--prefix", "k")[0] == 0
    began = time.time()
    process = subprocess.Popen([OURCTL, "--endpoints", server.endpoint, "undelete", "k"], stdout=subprocess.PIPE, env={**os.environ, **ENV})
    peak = 0
    while process.poll() is None:
        with open("/proc/%d/statm" % process.pid) as file:
            peak = max(peak, int(file.read().split()[1]) * os.sysconf("SC_PAGESIZE") >> 20)
        time.sleep(0.05)
    out = process.stdout.read().decode()
    print("2,000,000 keys are back after %.0f s, with %d MiB" % (time.time() - began, peak))
    score.check("two million keys in bounded memory", "2000000 keys written back" in out and peak < 150, (out, peak))


def advice(score):
    """What an undelete leaves out is reported with a command, which is run as it is printed."""
    server = Server(OURS)
    keys = Keys(server)

    def follow(*words):
        err = undelete(server, *words)[2]
        commands = re.findall(r"^  (.* undelete .*)$", err, re.M)
        score.check("%a names a command" % " ".join(words), commands, err)
        score.equal("which succeeds", run(["sh", "-c", commands[0]], env=ENV)[0], 0)

    good = keys.put(b"/deploy/it's", b"good")
    keys.delete(b"/deploy/")
    keys.put(b"/deploy/it's", b"bad")
    follow("/deploy/it's", "--single-key", "--rev", str(good))
    score.equal("a key that was created again has its old value", keys.values(b"/deploy/"), {b"it's": b"good"})

    prefix = b"/caf\xe9 -%s\n\\/"
    for flags in ([], [os.fsdecode(b"--range-end=" + prefix + b"\xff")]):
        for key in (b"a", b"b"):
            keys.put(prefix + key)
        for key in (b"a", b"b"):
            keys.delete(prefix + key)
        follow(os.fsdecode(prefix), *flags)
        score.equal("keys that are not UTF-8 are back", set(keys.values(prefix)), {b"a", b"b"})

    keys.put(b"/loop/early")
    keys.delete(b"/loop/early")
    keys.fill(b"/loop/", 150)
    for number in range(150):
        keys.delete(b"/loop/%06d" % number)
    follow("/loop/")
    score.equal("all keys of a loop of deletions are back", len(keys.values(b"/loop/")), 150)

    assert until(lambda: undelete(server, "/loop/", "--at", "1s")[0] == 0)
    assert until(lambda: 0.05 < time.time() % 1 < 0.3)
    keys.put(b"/time/a")
    time.sleep(0.1)
    moment = time.time()
    time.sleep(0.1)
    keys.delete(b"/time/")
    typed = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(moment)) + ".%03d +0000" % (moment % 1 * 1000)
    score.equal("a fraction of a second counts", undelete(server, "/time/", "--at", typed)[:2], (0, {"gone": 1, "written": 1}))


Score("undelete").run([accident, advice, rules, one_deletion, arguments, times, backups, limits, disturbances, users, terminal], also={"long": long})
