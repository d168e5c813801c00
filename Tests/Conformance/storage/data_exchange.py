"""Data changes hands: snapshots in both directions, a Go data directory taken over, our log replayed by Go.

Every check ends in equal HashKV values. Needs Debian's etcd and etcdctl.
"""
import shutil, sys, urllib.error, urllib.parse
from support.clusters import PATIENT_ETCDCTL
from support.lib import *
from support.stores import *

need(GO, "Debian's etcd-server")
need(GOCTL, "Debian's etcd-client")
need(OURS, "our etcd")
need(OURCTL, "our etcdctl")
os.environ.update(PATIENT_ETCDCTL)


def save_and_restore(score, title, source, ctl_save, ctl_restore, binary):
    client = Client(source.endpoint)
    before = state(client)
    file = scratch("snapshot.db")
    code, out, err = run([ctl_save, "--endpoints", source.endpoint, "snapshot", "save", file], env=V3)
    if not score.check(title + ": save", code == 0, out + err):
        return
    for ctl in (GOCTL, OURCTL):
        code, out, err = run([ctl, "snapshot", "status", file, "-w", "json"], env=V3)
        if score.check(title + ": status by " + os.path.basename(os.path.dirname(ctl)), code == 0, out + err):
            status = json.loads(out)
            if ctl == GOCTL:
                expected = status
            score.equal(title + ": status", status, expected)
    code, data, peer, text = restore(ctl_restore, file, "r1")
    if not score.check(title + ": restore", code == 0, text):
        return
    server = restored_server(binary, data, peer, "r1")
    after = Client(server.endpoint)
    same(score, title, before, state(after))
    after.call("KV/Put", key=b"after", value=b"restore")
    score.check(title + ": a write after it", contents(after)[0][0] == b"after")
    server.kill()


def v2(server, path, **form):
    """A request of the v2 API; None where the key is not there."""
    body = urllib.parse.urlencode(form).encode() or None
    try:
        with urllib.request.urlopen(urllib.request.Request(server.url + "/v2/keys" + path, body, method="PUT" if body else "GET")) as reply:
            return json.loads(reply.read())["node"]
    except urllib.error.HTTPError:
        return None


def v2_keys(score):
    """Keys of the v2 API travel in the file: our tool restores them, for Go's etcd too. Go's tools pass over them."""
    server = Server(OURS)
    v2(server, "/dir/a", value="1")
    v2(server, "/dir/b", value="2", ttl=1000)
    v2(server, "/large", value="L" * 900000)
    Client(server.endpoint).call("KV/Put", key=b"three", value=b"3")
    file, index = scratch("snapshot.db"), v2(server, "/dir/b")["modifiedIndex"]
    score.equal("v2: saved by Go's tool", run([GOCTL, "--endpoints", server.endpoint, "snapshot", "save", file], env=V3)[0], 0)
    server.kill()
    code, out, err = run([OURCTL, "snapshot", "status", file], env=V3)
    score.check("v2: status tells of them", code == 0 and '"v2-keys":"3"' in err, err)
    score.equal("v2: status by Go's tool", run([GOCTL, "snapshot", "status", file], env=V3)[1], out)
    for binary in (OURS, GO):
        code, data, peer, text = restore(OURCTL, file, "r1")
        score.check("v2: restore tells of them", code == 0 and '"v2-keys":"3"' in text, text)
        again = restored_server(binary, data, peer, "r1", ["--enable-v2"])
        name = "v2: restored by ours, started by %s" % ("ours" if binary == OURS else "Go")
        found = v2(again, "/dir/b")
        score.check(name, found and found["value"] == "2" and found["modifiedIndex"] == index and 900 < found["ttl"] <= 1000, found)
        score.check(name + ": a large value", len((v2(again, "/large") or {}).get("value", "")) == 900000)
        score.equal(name + ": v3", Client(again.endpoint).call("KV/Range", key=b"three").count, 1)
        score.check(name + ": new ones come behind", v2(again, "/new", value="n")["modifiedIndex"] > index)
        again.kill()
    code, data, peer, text = restore(GOCTL, file, "r1")
    score.check("v2: restore by Go's tool", code == 0, text)
    again = restored_server(GO, data, peer, "r1", ["--enable-v2"])
    score.check("v2: Go goes on without them", v2(again, "/dir/a") is None and Client(again.endpoint).call("KV/Range", key=b"three").count == 1)
    # Its store keeps what our member had put into the file; by now that is of an older time.
    run([OURCTL, "--endpoints", again.endpoint, "snapshot", "save", file], env=V3)
    again.kill()
    code, data, peer, text = restore(OURCTL, file, "r1")
    score.check("v2: keys of an older time are not brought back", code == 0 and '"v2-keys":"0"' in text, text)


def copied_store(score):
    """A copy of a member's own file, made while it runs."""
    server = Server(OURS)
    client = Client(server.endpoint)
    fill(client)
    client.call("Maintenance/Defragment")
    before = state(client)
    file, copy = os.path.join(server.data, "member", "snap", "db"), scratch("copy")
    code, out, err = run([OURCTL, "snapshot", "status", file], env=V3)
    score.check("the store of a running member is refused", code == 1 and "in use by a running etcd" in err, err)

    def is_copied():
        """The last writes are committed a moment after they were acknowledged."""
        shutil.copy(file, copy)
        code, out, _ = run([OURCTL, "snapshot", "status", copy, "-w", "json"], env=V3)
        return code == 0 and json.loads(out)["revision"] == before[0][2]
    score.check("status of a copied store", until(is_copied), copy)
    server.kill()
    data, peer = scratch("restored"), free_port()
    words = [OURCTL, "snapshot", "restore", copy, "--bump-revision=0", "--data-dir", data, "--name", "r1", "--initial-cluster",
             "r1=http://127.0.0.1:%d" % peer, "--initial-advertise-peer-urls", "http://127.0.0.1:%d" % peer]
    code, out, err = run(words, env=V3)
    score.check("a copied store has no hash", code == 1 and "--skip-hash-check" in err, err)
    code, out, err = run(words + ["--skip-hash-check"], env=V3)
    if score.check("a copied store is restored", code == 0, err):
        again = restored_server(OURS, data, peer, "r1")
        same(score, "a copied store", before, state(Client(again.endpoint)))
        again.kill()


def damaged_file(score):
    """A snapshot cut short, or with one byte changed, is refused, and nothing is left of the attempt."""
    server = Server(OURS)
    client = Client(server.endpoint)
    fill(client)
    file = scratch("snapshot.db")
    run([OURCTL, "--endpoints", server.endpoint, "snapshot", "save", file], env=V3)
    server.kill()
    whole = open(file, "rb").read()
    place = whole.rindex(b"B" * 1000)
    for name, content, words in (("cut short", whole[:len(whole) // 2], "cut short"),
                                 ("cut by a block", whole[:-4096], "cut short"),
                                 ("one byte changed", whole[:place] + b"C" + whole[place + 1:], "sha256")):
        open(file, "wb").write(content)
        for command in ("status", "restore"):
            target = scratch("restored")
            code, out, err = run([OURCTL, "snapshot", command, file] + (["--data-dir", target] if command == "restore" else []), env=V3)
            score.check("%s: %s refuses it" % (name, command), code == 1 and words in err.lower().replace("sha-256", "sha256"), err)
            score.check("%s: nothing is left" % name, not os.path.exists(target))


def interrupted_restore(score):
    """A member does not begin anew where a restore was killed."""
    data = scratch("data")
    os.makedirs(os.path.join(data, "member.part", "snap"))
    server = Server(OURS, data=data, wait=False)
    score.equal("an interrupted restore: no member starts", server.process.wait(30), 1)
    score.check("an interrupted restore: and says so", "was interrupted" in server.tail(), server.tail())
    server.kill()


def take_over(score, how):
    """A Go data directory in place: with the tail only in the log (kill) or after an orderly stop."""
    go = Server(GO)
    client = Client(go.endpoint)
    fill(client)
    before = state(client)
    go.kill() if how == "killed" else go.stop()
    try:
        ours = handed(go, OURS)
    except AssertionError as error:
        score.check("take over (%s)" % how, False, str(error))
        return
    client = Client(ours.endpoint)
    same(score, "take over (%s)" % how, before, state(client))
    ttl = client.call("Lease/LeaseTimeToLive", ID=77, keys=True)
    score.check("take over (%s): lease" % how, ttl.grantedTTL == 100000 and len(ttl.keys) > 0, str(ttl))
    client.call("KV/Put", key=b"new", value=b"1")
    grown = state(client)
    ours.kill()
    ours.start()
    same(score, "take over (%s), after a kill" % how, grown, state(Client(ours.endpoint)))
    ours.kill()


def snapshots(score):
    go, ours = Server(GO), Server(OURS)
    for server in (go, ours):
        fill(Client(server.endpoint))
    a, b = (state(Client(s.endpoint)) for s in (ours, go))
    same(score, "the same writes", b, a)
    for rev in (151, 200, 250, 300):
        score.equal("HashKV at %d" % rev, hashes(Client(ours.endpoint), rev), hashes(Client(go.endpoint), rev))
    save_and_restore(score, "ours to Go", ours, GOCTL, GOCTL, GO)
    save_and_restore(score, "Go to ours, restored by Go's tool", go, GOCTL, GOCTL, OURS)
    save_and_restore(score, "ours to Go, saved and restored by our tool", ours, OURCTL, OURCTL, GO)
    save_and_restore(score, "Go to ours by our tool", go, OURCTL, OURCTL, OURS)
    ours.kill()
    go.kill()


Score("data_exchange").run({"snapshots": snapshots, "killed": lambda score: take_over(score, "killed"), "stopped": lambda score: take_over(score, "stopped"),
                       **{part.__name__: part for part in (v2_keys, copied_store, damaged_file, interrupted_restore)}})
