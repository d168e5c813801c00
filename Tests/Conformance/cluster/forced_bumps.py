"""The revision bump of --force-new-cluster, as watchers, proxies, backups and later members see it.

usage: forced_bumps.py [part ...]
"""
import glob
import json
import os

from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.damage import flip_text, store_path
from support.fronts import Watch, etcd_proxy, proxy
from support.lib import GO, NEWER, OURCTL, OURS, Client, Score, Server, free_port, message, need, need_newer, run, scratch, scratch_folder, until
from support.mounts import may_mount, mounted

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
need_newer()
AMOUNT = 1000
FLAG = "--force-new-cluster-bump-amount"


def put(member, value, key=b"a"):
    return member.call("KV/Put", key=key, value=value).header.revision


def read(server):
    """The revision and all values, or None."""
    outcome = Client(server.endpoint).attempt("KV/Range", key=b"\0", range_end=b"\0", serializable=True)
    return (outcome[1].header.revision, [pair.value for pair in outcome[1].kvs]) if outcome[0] == "ok" else None


def force(cluster, member):
    cluster.kill()
    cluster.members, member.flags = [member], ["--force-new-cluster", FLAG, str(AMOUNT)]
    member.start()


def is_canceled(server, revision):
    watch = Watch(server.endpoint)
    watch.create(b"a", start_revision=revision)
    return any(watch.replies.get(timeout=40).compact_revision > revision for _ in range(2))


def learner(score):
    """The survivor lacks a write that the proxies have seen."""
    cluster = Cluster([OURS])
    voter, survivor = cluster.members[0], cluster.add(OURS, learner=True)
    last = put(voter, b"kept")
    assert until(lambda: read(survivor) == (last, [b"kept"])), survivor.tail()
    endpoints = cluster.endpoints
    survivor.kill()
    lost = put(voter, b"lost")
    fronts = {"proxy": proxy(OURS, endpoints), "mirror": etcd_proxy(endpoints, "--mirror", "all")}
    assert until(lambda: all(read(front) == (lost, [b"lost"]) for front in fronts.values()))
    force(cluster, survivor)
    for name, server in {"member": survivor, **fronts}.items():
        score.check(name + ": the new state", until(lambda server=server: read(server) == (last + AMOUNT, [b"kept"])), server.tail())
        score.check(name + ": a resuming watch is canceled", is_canceled(server, lost + 1))
    history = json.loads(survivor.get("/history"))["history"]
    score.equal("the history", (history["origin"], history["ancestors"][0]["revision"], history["firstRevision"]), ("forced", last, last + AMOUNT))
    force(cluster, survivor)
    score.equal("flags that were left in place do not bump again", put(survivor, b"new"), last + AMOUNT + 1)


def by_default(score):
    """The operator has first tried to remove the lost member, or the survivor."""
    for removes_itself in (False, True):
        cluster = Cluster([OURS] * 2, [*STEADY, "--strict-reconfig-check=false"])
        survivor = cluster.leader()
        lost, = (member for member in cluster.members if member is not survivor)
        put(survivor, b"kept")
        put(survivor, b"deleted", b"b")
        last = survivor.call("KV/DeleteRange", key=b"b").header.revision
        target = (survivor if removes_itself else lost).member_id
        lost.kill()
        assert Client(survivor.endpoint).attempt("Cluster/MemberRemove", ID=target, timeout=1)[0] == "error"
        survivor.kill()
        survivor.flags = ["--force-new-cluster"]
        survivor.start()
        score.equal("the survivor serves after one bump", put(survivor, b"new"), last + 10 ** 8 + 1)
        score.check("a resuming watch is canceled", is_canceled(survivor, last + 1))
        copy = "%s/member/before-bump.%d.db" % (survivor.data, last)
        code, out, err = run([OURCTL, "--endpoints", survivor.endpoint, "undelete", "b", "--from", copy], env=PATIENT_ETCDCTL)
        score.check("undelete reads the copy", code == 0 and read(survivor)[1] == [b"new", b"deleted"] and copy in survivor.tail(1000), out + err)
        for flags in (survivor.flags, [], survivor.flags):
            survivor.kill()
            survivor.flags = flags
            survivor.start()
        score.equal("a single member is not bumped", read(survivor)[0], last + 10 ** 8 + 2)
        survivor.kill()


def no_room_for_the_copy(score):
    if not may_mount():
        return
    with mounted(150) as place:
        cluster = Cluster([OURS] * 2, STEADY, places={0: place + "/data"})
        survivor = cluster.members[0]
        last = put(survivor, b"kept")
        cluster.kill()
        survivor.flags = ["--force-new-cluster"]
        survivor.start()
        score.equal("the start bumps without a copy", (read(survivor), glob.glob(survivor.data + "/member/before-bump*")), ((last + 10 ** 8, [b"kept"]), []))
        score.check("and says so", "without a copy: the disk has no room" in survivor.tail(1000), survivor.tail())
        survivor.kill()


def joiners(score):
    """They join a salvaged store, before its first write."""
    cluster = Cluster([OURS])
    member, = cluster.members
    put(member, b"dropped", b"damaged-key")
    put(member, b"old")
    last = put(member, b"kept")
    member.stop()
    flip_text(store_path(member), b"damaged-key")
    force(cluster, member)
    for binary in (OURS, NEWER, GO):
        if binary == GO:
            cluster.hold()
        joined = cluster.add(binary, learner=True)
        score.check(binary + " has the revision", until(lambda joined=joined: read(joined) == (last + AMOUNT, [b"kept"])), joined.tail())
        cluster.retry("Cluster/MemberPromote", message("MemberPromoteRequest")(ID=joined.member_id))
        joined.wait_ready()
        replies = [each.call("Maintenance/HashKV") for each in (member, joined)]
        score.equal("and the hash", *[(reply.hash, reply.compact_revision) for reply in replies])
        cluster.remove(joined)
        joined.kill()


def backups(score):
    place = scratch_folder("backups")
    cluster = Cluster([OURS], ["--backup-dir", place])
    member, = cluster.members
    assert until(lambda: glob.glob(place + "/*/*/*/*.db")), member.tail()
    early, last = put(member, b"early"), put(member, b"last")
    cluster.retry("Cluster/MemberAdd", message("MemberAddRequest")(peerURLs=["http://127.0.0.1:%d" % free_port()], isLearner=True))
    member.stop()
    force(cluster, member)
    assert until(lambda: len(glob.glob(place + "/*/*/*/*.db")) == 2), member.tail()
    after = put(member, b"after")
    member.stop()
    score.check("no gap is logged", "have a gap" not in member.tail(1000))
    code, out, err = run([OURCTL, "backup", "verify", place], env=PATIENT_ETCDCTL)
    score.check("the backups verify", code == 0, out + err)
    for revision, value in ((early, b"early"), (last, b"last"), (last + AMOUNT, b"last"), (after, b"after")):
        data = scratch("restored")
        code, _, err = run([OURCTL, "snapshot", "restore", "--from", place, "--revision", str(revision), "--data-dir", data])
        assert code == 0, err
        score.equal("revision %d is restored" % revision, read(Server(OURS, data))[1], [value])


def settings(score):
    for amount in (-1, 2**63 - 1):
        server = Server(OURS, flags=["--force-new-cluster", "%s=%d" % (FLAG, amount)], wait=False)
        score.check("%d is refused" % amount, server.process.wait(40) == 1 and FLAG + " must be between" in server.tail()
                    and not os.path.exists(server.data), server.tail())
    file = scratch("etcd.yml")
    with open(file, "w") as out:
        out.write("force-new-cluster-bump-amount: 1000000000\n")
    score.equal("a configuration file may hold a number", run([OURS, "--config-file", file, "--check-config"])[0], 0)
    server = Server(OURS, env=dict(os.environ, ETCD_FORCE_NEW_CLUSTER_BUMP_AMOUNT="5"))
    server.stop()
    server.start()
    score.check("the amount alone only gets a warning", read(server)[0] == 1 and FLAG + " is ignored" in server.tail(1000), server.tail())


Score("forced_bumps").run([learner, by_default, no_room_for_the_copy, joiners, backups, settings])
