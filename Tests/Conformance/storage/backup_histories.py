"""Backups, restores and `undelete` when a location holds more than one history, or a damaged file.

usage: backup_histories.py [part] ...   only some of the parts; `bucket`, `releases` and `empty_ranges` run only when they are named
"""
import glob
import json
import os
import shutil

from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.lib import GO, GOCTL, OURCTL, OURS, OURUTL, Client, Score, Server, free_port, message, need, run, scratch, scratch_folder, until
from support.object_store import ObjectStore
from support.own_releases import EARLIER, EARLIER_CTL

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
STEP = 10**9
QUICK = ["--heartbeat-interval", "20", "--election-timeout", "200"]
SHORT_RETENTION = ["--backup-interval", "1s", "--backup-retention", "1s"]
# All twins advertise this URL, so they have the same cluster ID and member ID. Nobody connects to it.
PEER = "http://127.0.0.1:%d" % free_port()
AS_TWIN = ["--initial-cluster", "default=" + PEER, "--initial-advertise-peer-urls", PEER]


def ctl(*words, env=None):
    return run([OURCTL, *words], env={"ETCDCTL_API": "3", **PATIENT_ETCDCTL, **(env or {})}, timeout=120)


def twin(place=None, data=None, flags=(), binary=OURS, env=None):
    server = Server(binary, data=data, flags=AS_TWIN + QUICK + (["--backup-dir", place] if place else []) + list(flags), env=env and {**os.environ, **env})
    if place:
        wait_for_backup(server, place, env)
    return server


def listed(place, env=None):
    return json.loads(ctl("backup", "list", place, "-w", "json", env=env)[1])


def wait_for_backup(server, place, env=None):
    """Until the member's history has a snapshot."""
    own = name(history(server))
    assert until(lambda: any(row["history"] == own and row["snapshots"] for row in listed(place, env)), 40), server.tail()


def put(server, value, key="a"):
    return Client(server.endpoint).call("KV/Put", key=key.encode(), value=value.encode()).header.revision


def get(server, key="a"):
    return [pair.value.decode() for pair in Client(server.endpoint).call("KV/Range", key=key.encode()).kvs]


def delete_and_compact(server, key):
    client = Client(server.endpoint)
    client.call("KV/DeleteRange", key=key.encode())
    client.call("KV/Compact", revision=put(server, "", "later"), physical=True)


def history(server):
    return json.loads(server.get("/history"))["history"]


def name(found):
    return found["system"] + "/" + found["timeline"]


def restore(*words, env=None, member=AS_TWIN):
    """The exit code, the messages and the data directory."""
    data = scratch("restored")
    code, _, err = ctl("snapshot", "restore", *words, "--data-dir", data, *member, env=env)
    return code, err, data


def restored(*words, **options):
    code, err, data = restore(*words, **options)
    assert code == 0, err
    return data


def branch(data):
    with open(data + "/member/snap/history") as file:
        return json.load(file)["record"]["branch"]


def value_of(*words, env=None):
    server = twin(data=restored(*words, env=env))
    try:
        return get(server)
    finally:
        server.kill()


def save(server):
    file = scratch("snapshot.db")
    assert ctl("--endpoints", server.endpoint, "snapshot", "save", file)[0] == 0
    return file


def undelete(server, *words, env=None):
    return ctl("--endpoints", server.endpoint, "undelete", *words, env=env)


def damage(path):
    with open(path, "r+b") as file:
        file.seek(os.path.getsize(path) // 2)
        byte = file.read(1)[0]
        file.seek(-1, 1)
        file.write(bytes([byte ^ 1]))


def snapshots(score):
    """A snapshot file names its history, until Go etcd has run on it."""
    server = twin()
    revision, own = put(server, "1"), history(server)
    file = save(server)
    score.equal("a restore records its parent", branch(restored(file)),
                {"origin": "restored", "parent": own, "revision": revision, "firstRevision": revision + 10 ** 9})
    data = restored(file, "--bump-revision", "500", "--mark-compacted")
    child = twin(data=data)
    found = history(child)
    score.equal("the new timeline", (found["system"], found["ancestors"], found["firstRevision"]),
                (own["system"], [{"timeline": own["timeline"], "revision": revision}], revision + 500))

    data = scratch("restored")
    score.equal("Go's tool accepts the file", run([GOCTL, "snapshot", "restore", file, "--data-dir", data, *AS_TWIN], env={"ETCDCTL_API": "3"})[0], 0)
    go = twin(data=data, binary=GO)
    score.equal("and Go etcd has the same HashKV", *[Client(each.endpoint).call("Maintenance/HashKV").hash for each in (go, server)])
    again = save(go)
    go.stop()
    for source in ([again], [data + "/member/snap/db", "--skip-hash-check"]):
        score.equal("what Go etcd has run on has no history", branch(restored(*source)).get("parent"), None)

    server.stop()
    copy = scratch("copy")
    assert run([OURUTL, "backup", "--data-dir", server.data, "--backup-dir", copy])[0] == 0
    found = history(twin(data=copy, flags=["--force-new-cluster"]))
    score.check("a legacy backup begins a timeline", found["system"] == own["system"] and found["timeline"] != own["timeline"], found)
    assert run([OURUTL, "migrate", "--data-dir", server.data, "--target-version", "3.5"])[0] == 0
    score.check("migrate removes the identity", not os.path.exists(server.data + "/member/snap/history"))


def twins(score, place=None, env=None):
    """Two clusters with the same flags and one location."""
    place = place or scratch_folder("backups")
    production = twin(place, env=env)
    before, own = put(production, "production"), history(production)
    delete_and_compact(production, "a")
    production.stop()

    def rows():
        return [row for row in listed(place, env) if row["history"] == name(own)]
    kept = rows()
    staging = twin(place, flags=SHORT_RETENTION, env=env)
    theirs = history(staging)

    def has_cleaned():
        put(staging, "staging")
        # Each start closes a file of entries, after which a snapshot is due.
        staging.stop()
        staging.start()
        return until(lambda: "old files of backups" in staging.tail(200), 4)
    score.check("staging applies its retention", until(has_cleaned, 60), staging.tail())
    score.check("but not to production's files", kept and rows() == kept, rows())
    file = save(staging)
    staging.stop()

    code, err, data = restore("--from", place, env=env)
    score.check("a restore lists both and refuses", code == 1 and name(own) in err and name(theirs) in err and not os.path.exists(data + "/member"), err)
    score.equal("--history chooses a system", value_of("--from", place, "--history", own["system"], "--revision", str(before), env=env), ["production"])
    production.start()
    code, _, err = undelete(production, "a", "--rev", str(before), "--from", file)
    score.check("undelete refuses the other's snapshot", code == 1 and "--other-cluster" in err and not get(production), err)
    code, _, err = undelete(production, "a", "--rev", str(before), "--from", place, env=env)
    score.equal("and takes its own backups " + err, get(production), ["production"])


def bucket(score):
    twins(score, "s3://backups/etcd", ObjectStore().env)


def unknown(score):
    """Go etcd has no identity, so only keys can show that a snapshot is its own."""
    first, second = twin(binary=GO), twin(binary=GO)
    before = put(first, "first")
    put(second, "second")
    file = save(second)
    delete_and_compact(first, "a")
    code, _, err = undelete(first, "a", "--rev", str(before), "--from", file)
    score.check("without an unchanged key, undelete refuses", code == 1 and "no unchanged key" in err and not get(first), err)
    before = put(second, "b", "b")
    file = save(second)
    delete_and_compact(second, "b")
    code, _, err = undelete(second, "b", "--rev", str(before), "--from", file)
    score.equal("with one, it writes " + err, get(second, "b"), ["b"])


def timelines(score):
    """Two attempts at a restore, and a forced new cluster."""
    place = scratch_folder("backups")
    server = twin(place)
    root = history(server)
    one, two, three = (put(server, value) for value in "123")
    server.stop()
    server = twin(place, restored("--from", place, "--revision", str(two)))
    abandoned, highest = history(server), max(put(server, "abandoned") for _ in range(5))
    server.stop()
    server = twin(place, restored("--from", place, "--revision", str(one)))
    last = history(server)
    score.check("the second attempt continues above the first", put(server, "last") > highest + STEP // 2)
    server.stop()

    score.equal("the newest state is of the timeline that ran last", value_of("--from", place), ["last"])
    for revision in (three, highest):
        code, err, _ = restore("--from", place, "--revision", str(revision))
        score.check("an abandoned revision is refused", code == 1, err)
    score.equal("unless its timeline is named", value_of("--from", place, "--history", abandoned["timeline"]), ["abandoned"])
    score.equal("an ancestor's revision has that parent", branch(restored("--from", place, "--revision", str(one)))["parent"], root)

    server.start()
    code, _, err = undelete(server, "a", "--rev", str(three), "--from", place)
    score.check("undelete refuses an abandoned revision", code == 1 and "--other-cluster" in err and get(server) == ["last"], err)
    code, _, err = undelete(server, "a", "--rev", str(one), "--from", place)
    score.equal("and takes an inherited one " + err, get(server), ["1"])

    server.stop()
    server = twin(place, server.data, ["--force-new-cluster"])
    forced = history(server)
    put(server, "forced")
    server.stop()
    rows = listed(place)
    score.equal("a folder for each timeline", [row["history"] for row in rows], [name(each) for each in (root, abandoned, last, forced)])
    score.equal("the forced timeline is the newest", value_of("--from", place), ["forced"])


def members(score):
    """Damaged files of a cluster of three, and a member that is restored after the others have started."""
    place = scratch_folder("backups")
    cluster = Cluster([OURS] * 3, flags=STEADY + ["--backup-dir", place])
    for member in cluster.members:
        assert until(lambda: glob.glob("%s/*/%s/*/*.db" % (place, member.name))), member.tail()
    lagging, *others = sorted(cluster.members, key=lambda member: member is cluster.leader())
    early = put(lagging, "early")
    lagging.stop()
    newest = put(others[1], "newest")
    assert get(others[0]) == ["newest"]
    for member in others:
        member.stop()

    broken = scratch("damaged")
    shutil.copytree(place, broken)
    for member in others:
        damage(glob.glob("%s/*/%s/*/*.db" % (broken, member.name))[0])
    code, err, data = restore("--from", broken)
    score.check("a fallback is reported", code == 0 and "cannot be used" in err and "Falling back to" in err, err)
    score.equal("and has the newest state, from the files of two members", get(twin(data=data)), ["newest"])
    for member in others:
        for file in glob.glob("%s/*/%s/*/*.log" % (broken, member.name)):
            damage(file)
    code, err, _ = restore("--from", broken)
    score.check("an older state is only offered", code == 1 and "--revision %d" % early in err, err)
    score.equal("and restored on request", value_of("--from", broken, "--revision", str(early)), ["early"])

    branches = []
    for member in cluster.members:
        member.data = restored("--from", place, "--revision", str(newest), member=[
            "--name", member.name, "--initial-cluster", cluster.initial, "--initial-cluster-token", "conformance",
            "--initial-advertise-peer-urls", member.peer_url])
        branches.append(branch(member.data))
        member.start(wait=False)
        if len(branches) == 2:
            member.wait_ready()
            wait_for_backup(member, place)
    score.check("a late member gets the same branch", branches == branches[:1] * 3, branches)
    cluster.members[2].wait_ready()
    score.equal("and joins", len({name(history(member)) for member in cluster.members}), 1)


def forks(score):
    """A member's volume is rolled back, so one timeline has two logs with the same indexes, terms and revisions."""
    place, volume = scratch_folder("backups"), scratch("volume")
    server = twin(place)
    shared = put(server, "shared")
    server.stop()
    shutil.copytree(server.data, volume)
    both = put(server.start(), "abandoned")
    server.stop()
    server = twin(place, volume)
    assert until(lambda: len(glob.glob(place + "/*/*/*/*.db")) == 2), server.tail()
    assert put(server, "kept") == both
    server.stop()
    delete_and_compact(server.start(), "a")
    server.stop()
    abandoned, kept = sorted(glob.glob(place + "/*/*/*"))

    code, err, _ = restore("--from", place, "--revision", str(both))
    score.check("a revision of both forks gets a warning", code == 0 and "different logs" in err, err)
    score.equal("a folder chooses its fork", value_of("--from", abandoned), ["abandoned"])
    code, out, err = ctl("backup", "verify", place)
    score.check("verify reports the fork", code == 1 and "different logs" in out, out + err)

    broken = shutil.copytree(place, scratch("damaged"))
    damage(glob.glob(kept.replace(place, broken) + "/*.db")[0])
    score.equal("a snapshot from before the fork serves both", value_of("--from", broken, "--revision", str(both)), ["kept"])
    for harm in (damage, os.remove):
        broken = shutil.copytree(place, scratch("damaged"))
        harm(sorted(glob.glob("%s/*.r%d.*.log" % (kept.replace(place, broken), both)))[0])
        code, err, _ = restore("--from", broken)
        score.check("the other fork fills no gap", code == 1 and "--revision %d" % shared in err, err)

    code, _, err = undelete(server.start(), "a", "--from", place)
    score.check("undelete does not guess the fork", code == 1 and "different logs" in err and not get(server), err)
    code, _, err = undelete(server, "a", "--from", kept)
    score.equal("and takes the named one " + err, get(server), ["kept"])


def folders(score):
    """What `backup verify` finds between two intact folders."""
    place, key = scratch_folder("backups"), scratch("key")
    with open(key, "w") as file:
        file.write(os.urandom(32).hex())
    server = twin(place)
    lost = put(server, "lost")
    server.stop()
    put(server.start(), "later")
    server.stop()
    server.flags += ["--backup-encryption-key-file", key]
    server.start()
    assert until(lambda: len(glob.glob(place + "/*/*/*/*.db")) == 2), server.tail()
    server.stop()

    def verify(*removed):
        copy = shutil.copytree(place, scratch("copy"))
        for pattern in removed:
            for path in glob.glob(pattern.replace(place, copy)):
                os.remove(path)
        code, out, err = ctl("backup", "verify", copy, "--encryption-key-file", key, "--allow-unencrypted")
        return code, out + err
    old, new = sorted(glob.glob(place + "/*/*/*"))
    code, said = verify()
    score.check("a new key leaves no gap", code == 0, said)
    code, said = verify(*["%s/*.r%d.*" % (old, revision) for revision in (lost, lost + 1)])
    score.check("the end of the earlier folder is lost", code == 1 and "moments are missing between revision 1 " in said, said)
    code, said = verify(new + "/*.history")
    score.check("a restore would refuse to choose", code == 1 and "--history unknown" in said, said)


def deletions(score):
    """The search for deletions continues through a compaction and a restore."""
    place = scratch_folder("backups")
    server = twin(place)
    keys = ["/e/%d" % number for number in range(5)]
    before = max(put(server, "v", key) for key in keys)
    for key in keys:
        last = Client(server.endpoint).call("KV/DeleteRange", key=key.encode()).header.revision
    put(server, "again", keys[1])
    end = put(server, "v", "/e/stays")
    Client(server.endpoint).call("KV/DeleteRange", key=b"/e/stays")
    server.stop()
    server.start()

    def check(situation, *words):
        code, _, err = undelete(server, "/e/", "--from", place, "--dry-run", *words)
        score.check(situation + ": the rest of a loop", code == 0 and "Still missing: 3 keys" in err and "--rev=%d " % before in err, err)
        code, _, err = undelete(server, "/e/", "--from", place, "--deletion", str(end))
        score.check(situation + ": a revision that deleted nothing", code == 1 and "deleted none" in err, err)
    Client(server.endpoint).call("KV/Compact", revision=last - 1)
    code, _, err = undelete(server, "/e/", "--range-end", "/e/9", "--dry-run")
    score.check("without a backup, the limit of the search is named", code == 0 and "Not checked" in err, err)
    check("compacted within the loop", "--range-end", "/e/9")
    Client(server.endpoint).call("KV/Compact", revision=end)
    check("compacted after it", "--range-end", "/e/9")
    # The first restore abandons the deletion of /e/stays.
    for words in (["--revision", str(end)], []):
        server.stop()
        server = twin(place, restored("--from", place, *words))
        check("after a restore")
    code, _, err = undelete(server, "/e/", "--from", place, "--rev", str(before), "--only-deleted")
    score.check("the advice restores the loop", all(get(server, key) for key in keys), err)


def releases(score):
    """One chain goes through an upgrade and a rollback, and the tools of both releases restore it."""
    if not (os.path.exists(EARLIER) and os.path.exists(EARLIER_CTL)):
        return print("SKIPPED: the last release is not built")
    place = scratch_folder("backups")
    server, revisions = twin(place, binary=EARLIER), []
    for binary in (OURS, EARLIER, OURS):
        revisions.append(put(server, str(len(revisions))))
        server.stop()
        server.binary = binary
        server.start()
        assert until(lambda: glob.glob(place + "/*/*/*/*.history")), server.tail()
    own = history(server)
    file = save(server)
    server.stop()
    rows = listed(place)
    score.equal("one chain without a gap", [(row["history"], len(row["moments"])) for row in rows], [(name(own), 1)])
    for number, revision in enumerate(revisions):
        score.equal("revision %d" % revision, value_of("--from", place, "--revision", str(revision)), [str(number)])

    place = scratch_folder("backups")
    server = twin(place)
    server.stop()
    server.binary = EARLIER
    put(server.start(), "2")
    server.stop()
    score.equal("the last release goes on in a new folder too", len(glob.glob(place + "/*/*/*")), 1)
    for source in ([file], ["--from", place]):
        data = scratch("restored")
        code, _, err = run([EARLIER_CTL, "snapshot", "restore", *source, "--data-dir", data, *AS_TWIN], env={"ETCDCTL_API": "3"})
        score.equal("its tool restores %s %s" % (source, err), get(twin(data=data, binary=EARLIER)), ["2"])


def send_empty_range(server):
    """Sends a put beside an empty range that Go etcd denies, as a user with three prefixes. Returns whether it was applied."""
    client = Client(server.endpoint)
    put(server, "before")
    for user in ("root", "app"):
        client.call("Auth/UserAdd", name=user, password="pw")
        client.call("Auth/RoleAdd", name=user)
        client.call("Auth/UserGrantRole", user=user, role=user)
    for key, end in ((b"a", b"b"), (b"b", b"c"), (b"c", b"d")):
        client.call("Auth/RoleGrantPermission", name="app", perm=dict(permType=2, key=key, range_end=end))
    client.call("Auth/AuthEnable")
    app, root = ((("token", client.call("Auth/Authenticate", name=user, password="pw").token),) for user in ("app", "root"))
    operations = [dict(request_put=dict(key=b"a", value=b"after")), dict(request_delete_range=dict(key=b"c1", range_end=b"a"))]
    outcome = client.attempt("KV/Txn", message("TxnRequest")(success=operations), metadata=app)[0]
    client.call("Auth/AuthDisable", metadata=root)
    return outcome == "ok"


def empty_ranges(score):
    """A replay applies a transaction with an empty range only if the member that made the backup has applied it."""
    if not os.path.exists(EARLIER):
        return print("SKIPPED: the last release is not built")
    place = scratch_folder("backups")
    server = twin(place, binary=EARLIER)
    expected = "after" if send_empty_range(server) else "before"
    server.stop()
    score.equal("a backup of the last release", value_of("--from", place), [expected])

    place = scratch_folder("backups")
    cluster = Cluster([OURS, GO], flags=STEADY)
    ours, go = cluster.members
    ours.stop()
    ours.flags += ["--backup-dir", place]
    ours.start()
    wait_for_backup(ours, place)
    score.check("the Go member proposes it, and denies it", not send_empty_range(go))
    assert until(lambda: Client(ours.endpoint).attempt("KV/Range", key=b"a")[0] == "ok"), ours.tail()
    ours.stop()
    score.equal("a backup beside that member", value_of("--from", place), ["before"])


Score("backup_histories").run([snapshots, twins, unknown, timelines, members, forks, folders, deletions],
                              also={"bucket": bucket, "releases": releases, "empty_ranges": empty_ranges})
