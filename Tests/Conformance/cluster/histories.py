"""Operator accidents on real processes: members of different histories never mix, and the data of each side stays."""
import glob
import json
import os
import re
import shlex
import shutil
import signal
import urllib.request
from pathlib import Path

from support.clusters import STEADY, Cluster, ClusterMember, put_many
from support.damage import flip_text, store_path
from support.lib import GO, NEWER, NEWERUTL, OURCTL, OURS, OURUTL, Client, Score, Server, need, need_newer, run, scratch, scratch_folder, start_all, until
from support.remedies import proves
from support.witnesses import WitnessCluster, facts, log_of

need(OURS, "our etcd")


def history(member):
    return json.loads(member.get("/history")).get("history")


def count(member, prefix):
    return member.call("KV/Range", key=prefix, range_end=prefix + b"\xff", count_only=True).count


def start(*members):
    start_all(members, 40)


def empty(*members):
    for member in members:
        member.kill()
        shutil.rmtree(member.data)


def last_words(member):
    """The last log line that a member writes before it exits by itself with code 1. Empty if it does not."""
    if not until(lambda: member.process.poll() is not None, 60) or member.process.returncode != 1:
        return ""
    return [line for line in log_of(member).splitlines() if " C | " in line][-1]


def doctor(*members):
    return run([OURCTL, "--endpoints", ",".join(member.endpoint for member in members), "doctor"])


def save(member):
    path = scratch("snapshot")
    code, _, errors = run([OURCTL, "--endpoints", member.endpoint, "snapshot", "save", path])
    assert code == 0, errors
    return path


def restore(path, *members, flags=(), tool=OURUTL):
    for member in members:
        empty(member)
        code, _, errors = run([tool, "snapshot", "restore", path, *flags, "--data-dir", member.data, "--name", member.name,
                               "--initial-cluster", member.cluster.initial, "--initial-cluster-token", "conformance",
                               "--initial-advertise-peer-urls", member.peer_url])
        assert code == 0, errors


def force(member):
    member.flags.append("--force-new-cluster")
    member.start()
    member.flags.pop()


def filled(cluster):
    """Writes 50 keys, and waits until every member has them."""
    put_many(cluster.members[0], 50, b"old/")
    assert all(count(member, b"old/") == 50 for member in cluster.members)
    return cluster


def stop(*members):
    for member in members:
        member.stop()


def identity(score):
    cluster = Cluster([OURS] * 3, STEADY)
    first = history(cluster.members[0])
    score.equal("all members have one history", [history(member) for member in cluster.members], [first] * 3)
    score.check("it was bootstrapped", first and first["origin"] == "bootstrapped" and not first["ancestors"], first)
    learner = cluster.add(OURS, learner=True)
    until(lambda: "ready to serve" in log_of(learner))
    score.equal("a member that joins adopts it", history(learner), first)
    cluster.kill()
    start(*cluster.members[:3])
    score.equal("it survives a power cut", history(cluster.members[1]), first)
    empty(*cluster.members)
    cluster.members.remove(learner)
    start(*cluster.members)
    score.check("the same flags bootstrap another one", history(cluster.members[0])["system"] != first["system"])


def emptied_majority(score):
    cluster = filled(Cluster([OURS] * 3, STEADY))
    old, *others = cluster.members
    former = history(old)
    stop(*cluster.members)
    empty(*others)
    start(*others)
    put_many(others[0], 80, b"new/")
    for attempt in ("first", "second"):
        old.start(wait=False)
        said = last_words(old)
        score.check("the member with the data stops and names both histories at its %s start" % attempt,
                    former["timeline"] in said and history(others[0])["timeline"] in said, said)
    score.check("it names both ways out", "--force-new-cluster" in said and "member replace m0" in said, said)
    code, report, _ = doctor(*others)
    score.check("the doctor names the conflict, and does not advise a restart",
                code != 0 and "m0 holds another history" in report and "m0 does not reply" not in report, report)
    score.equal("the others go on", count(others[1], b"new/"), 80)
    stop(*others)
    force(old)
    score.equal("the advice keeps all keys", (count(old, b"old/"), count(old, b"new/")), (50, 0))
    forced = history(old)
    score.check("a forced start begins a timeline at the last revision",
                forced["system"] == former["system"] and forced["origin"] == "forced"
                and forced["ancestors"] == [{"timeline": former["timeline"], "revision": 52}], forced)


def late_objection(score):
    """The empty member starts while nobody can object. A Go member objects too, although it states no history."""
    for peer in (OURS, GO):
        cluster = filled(Cluster([OURS, peer, peer], STEADY))
        lost, keeper, other = cluster.members
        stop(*cluster.members)
        empty(lost)
        before = len(log_of(lost))
        lost.start(wait=False)
        until(lambda lost=lost, before=before: "added peer" in log_of(lost)[before:])
        keeper.start(wait=False)
        said = last_words(lost)
        score.check("an empty member stops when it first reaches a peer", "is expected to have data" in said, said)
        score.check("it has not voted", "cast MsgVote" not in log_of(lost)[before:])
        cluster.kill()


def witness_unknown_to_candidate(score):
    """The stale member went down before it learned that the witness had taken part, so it cannot object to the empty one."""
    cluster = WitnessCluster(flags=STEADY + ["--strict-reconfig-check=false"], witness=False)
    witness = cluster.add_witness(start=False)
    current = filled(cluster).leader()
    stale, = (member for member in cluster.members if member is not current)
    stale.kill()
    witness.start()
    put_many(current, 1, b"new/")
    current.kill()
    empty(witness)
    stale.start(wait=False)
    until(lambda: log_of(stale).count("this member's data belongs to") == 2)
    witness.start(wait=False)
    score.check("the empty witness refuses its vote, and says why", until(lambda: "does not vote for" in log_of(witness)), witness.tail())
    score.check("the stale member is not elected", not until(lambda: "became leader" in log_of(stale), 1), stale.tail())
    current.start()
    score.equal("the acknowledged write survives", count(stale, b"new/"), 1)


def witness_of_a_single_member(score):
    cluster = WitnessCluster([OURS], STEADY, witness=False)
    member, witness = cluster.members[0], cluster.add_witness(start=False)
    assert until(lambda: member.status().leader == 0)
    witness.start()
    score.check("a new witness elects the only member with data", cluster.leader() is member)


def separate_volumes(score):
    wal = scratch("wal")
    member = Server(OURS, flags=["--wal-dir", wal])
    Client(member.endpoint).call("KV/Put", key=b"k", value=b"good")
    member.stop()

    def unmount(path):
        os.rename(path, path + ".volume")

    def mount(path):
        shutil.rmtree(path)
        os.rename(path + ".volume", path)
    unmount(member.data)
    score.check("a WAL without its store is refused", "has no store" in last_words(member.start(wait=False)), member.tail())
    member.kill()
    unmount(wal)
    member.start()
    for _ in range(5):
        Client(member.endpoint).call("KV/Put", key=b"k", value=b"foreign")
    member.stop()
    mount(member.data)
    score.check("the WAL of another history is refused", "but the store in" in last_words(member.start(wait=False)), member.tail())
    member.kill()
    mount(wal)
    member.start()
    score.equal("the store is unchanged", Client(member.endpoint).call("KV/Range", key=b"k", wait=True).kvs[0].value, b"good")
    former = Path(member.data, "member/snap/history").read_text()
    member.stop()
    Path(member.data, "member/snap/history").write_text(former.replace("system", "sYstem"))
    with urllib.request.urlopen(member.start().url + "/history") as reply:
        score.equal("a damaged record is replaced by its copy", json.load(reply).get("history"), json.loads(former)["record"]["history"])


def old_wal_after_a_restore(score):
    for lacks in ([], ["member/snap/history"], ["member/snap/history", "../wal/.history"]):
        folder = scratch_folder("volumes")
        member = Server(OURS, flags=["--wal-dir", folder + "/wal"], data=folder + "/data")
        path = save(member)
        Client(member.endpoint).call("KV/Put", key=b"k")
        member.stop()
        shutil.rmtree(member.data)
        assert run([OURUTL, "snapshot", "restore", path, "--data-dir", member.data])[0] == 0
        # Go etcd and its tools write neither file.
        for name in lacks:
            os.remove(os.path.join(member.data, name))
        score.check("the old WAL is refused without %s" % lacks, "from before that restore" in last_words(member.start(wait=False)), member.tail())
    # Go etcd 3.4 leaves a restored store as it is until a v3 key changes.
    member = Server(GO, flags=["--enable-v2"])
    member.stop()
    shutil.rmtree(member.data)
    assert run([OURUTL, "snapshot", "restore", path, "--bump-revision=0", "--data-dir", member.data])[0] == 0
    member.start()
    urllib.request.urlopen(urllib.request.Request(member.url + "/v2/keys/two", b"value=kept", method="PUT"), timeout=30).close()
    member.stop()
    member.binary = OURS
    member.start()
    with urllib.request.urlopen(member.url + "/v2/keys/two", timeout=30) as reply:
        score.check("a WAL that Go has written since the restore is accepted", b"kept" in reply.read())


def snapshots_of_one_revision(score):
    cluster = filled(Cluster([OURS] * 3, STEADY))
    odd, *others = cluster.members
    earlier = save(odd)
    odd.call("Lease/LeaseGrant", TTL=1000)
    later = save(odd)
    restore(earlier, *others)
    restore(later, odd)
    odd.start(wait=False)
    start(*others)
    score.check("a member that was restored with one more lease stops", "different snapshots" in last_words(odd), odd.tail())
    restore(earlier, odd)
    score.equal("and joins with the right snapshot", count(odd.start(), b"old/"), 50)


def majority_without_logs(score):
    cluster = filled(Cluster([OURS] * 3, STEADY))
    lost = cluster.members[1:]
    until(lambda: all(os.path.exists(member.data + "/member/peers") for member in lost))
    stop(*lost)
    for member in lost:
        os.truncate(glob.glob(member.data + "/member/wal/*.wal")[0], 1024)
        member.start(wait=False)
    until(lambda: not any(member.is_up() for member in lost), 90)
    for member in lost:
        score.check("a repair that lacks a quorum ends with advice", "if a majority has lost its logs" in last_words(member), member.tail())


def strangers_of_go(score):
    """Two machines are reinstalled with Go etcd, which states no history."""
    cluster = filled(Cluster([OURS] * 3, STEADY))
    old, *others = cluster.members
    stop(*cluster.members)
    empty(*others)
    for member in others:
        member.binary = GO
    start(*others)
    # A later term and a longer log than the old member has, so that Raft alone would make it follow.
    for member in others * 2:
        cluster.lead(member)
    put_many(others[0], 80, b"new/")
    old.start(wait=False)
    score.check("the member does not follow their leader", until(lambda: "m0 does not follow the leader" in log_of(old)), old.tail())
    stop(*cluster.members)
    force(old)
    score.equal("its keys are unmixed", (count(old, b"old/"), count(old, b"new/")), (50, 0))


def unrestored_go_member(score):
    """Its log begins as that of the restored members does, and is longer, so Raft alone would elect it."""
    cluster = filled(Cluster([OURS, OURS, GO], STEADY))
    *restored, old = cluster.members
    path = save(restored[0])
    put_many(restored[0], 10, b"later/")
    assert count(old, b"later/") == 10
    stop(*cluster.members)
    restore(path, *restored)
    old.start(wait=False)
    start(*restored)
    score.check("the restored members refuse it", until(lambda: "still has its data from before the restore" in log_of(restored[0])), restored[0].tail())
    score.equal("and keep the restored state", [(count(member, b"old/"), count(member, b"later/")) for member in restored], [(50, 0)] * 2)
    code, out, _ = doctor(*restored)
    score.check("the doctor names it", code == 1 and "still has its data from before the restore" in out, out)


def put_revision(member):
    """None if the member does not serve."""
    outcome = Client(member.endpoint).attempt("KV/Put", key=b"k", timeout=1)
    return outcome[1].header.revision if outcome[0] == "ok" else None


def go_member_with_another_bump(score):
    need_newer()
    cluster = filled(Cluster([OURS, OURS, NEWER], STEADY))
    *ours, go = cluster.members
    path = save(ours[0])
    restore(path, *cluster.members)
    restore(path, go, tool=NEWERUTL)
    go.start(wait=False)
    start(*ours)
    score.check("a Go member without the bump is refused", until(lambda: "with the same --bump-revision" in log_of(ours[0]), 30), ours[0].tail())
    score.equal("and does not serve", [put_revision(member) for member in (ours[0], go)], [10 ** 9 + 53, None])
    ours[0].call("KV/Compact", revision=10 ** 9 + 53)
    restore(path, go, tool=NEWERUTL, flags=["--bump-revision=2000000000", "--mark-compacted"])
    go.start(wait=False)
    score.check("nor does it with a larger bump", not until(lambda: put_revision(go), 6))
    score.check("the doctor names it", "with the same --bump-revision" in doctor(*ours)[1], doctor(*ours)[1])
    restore(path, go, tool=NEWERUTL, flags=["--bump-revision=1000000000", "--mark-compacted"])
    start(go)
    score.equal("with the printed flags it joins", put_revision(go), 10 ** 9 + 54)


def go_majority_with_another_bump(score):
    """The Go members have compacted since their restore, which looks like a larger bump."""
    cluster = filled(Cluster([OURS, GO, GO], STEADY))
    late, *others = cluster.members
    path = save(late)
    restore(path, *cluster.members)
    start(*others)
    others[0].call("KV/Compact", revision=others[0].call("KV/Put", key=b"k").header.revision)
    for amount in (0, 10 ** 9 - 100, 10 ** 9 + 100):
        restore(path, late, flags=["--bump-revision=%d" % amount])
        before = len(log_of(late))
        late.start(wait=False)
        score.check("a bump of %d is refused" % amount,
                    until(lambda before=before: "with the same --bump-revision" in log_of(late)[before:], 30) and not put_revision(late), late.tail())
    restore(path, late)
    start(late)
    score.equal("with their bump the member joins", put_revision(late), 10 ** 9 + 54)


def forced_minority(score):
    cluster = filled(Cluster([OURS] * 3, STEADY))
    forced, former, _ = cluster.members
    stop(*cluster.members)
    force(forced)
    former.start(wait=False)
    until(lambda: not former.is_up())
    log = log_of(former)
    score.check("a former member says who removed it, and does not advise deleting its data",
                "removed by m0, which holds another history" in log and "must be removed" not in log, former.tail())


def rolled_back_majority(score):
    cluster = Cluster([OURS] * 3, STEADY)
    keeper, *others = cluster.members
    stop(*cluster.members)
    images = [shutil.copytree(member.data, scratch("image")) for member in others]

    def roll_back():
        empty(*others)
        for member, image in zip(others, images, strict=True):
            shutil.copytree(image, member.data)
    start(*cluster.members)
    filled(cluster)
    stop(*cluster.members)
    roll_back()
    start(*others)
    # More entries than the third member has, in the same term and with the same identity.
    put_many(others[0], 80, b"new/")
    keeper.start(wait=False)
    said = last_words(keeper)
    score.check("the member with the acknowledged writes stops", "their committed logs contradict each other" in said, said)
    roll_back()
    start(keeper, *others)
    score.equal("when all start together, it wins the election", [count(member, b"old/") for member in cluster.members], [50] * 3)


def restores(score):
    cluster = filled(WitnessCluster(flags=STEADY))
    first, second = cluster.members
    former = history(first)
    path = save(first)
    put_many(first, 20, b"undone/")
    restore(path, first, second)
    start(first, second)
    once = history(first)
    score.check("members that were restored separately agree on a new timeline",
                once == history(second) and once["system"] == former["system"]
                and once["ancestors"] == [{"timeline": former["timeline"], "revision": 52}], once)
    said = last_words(cluster.witness)
    score.check("the old witness stops with advice", "move the data directory of the witness" in said, said)
    empty(cluster.witness)
    start(cluster.witness)
    score.check("the advice works", until(lambda: history(cluster.witness) == once and doctor(first, second)[0] == 0), doctor(first, second)[1])
    put_many(first, 20, b"abandoned/")
    restore(path, first)
    first.start(wait=False)
    said = last_words(first)
    score.check("a member that is restored again does not join the first attempt", "hold different histories" in said, said)
    stop(second, cluster.witness)
    empty(second)
    first.start(wait=False)
    until(lambda: log_of(first).count("added peer") > 5)
    second.start(wait=False)
    score.check("an empty member does not pass for a restored one", "its data is not in" in last_words(second) or "expected to have data" in log_of(second))


def second_cluster(score):
    running = Cluster([OURS], STEADY)
    running.members += [ClusterMember(running, name, OURS) for name in ("m1", "m2")]
    newcomer = running.members[1].start(wait=False)
    said = last_words(newcomer)
    score.check("a list that names a running cluster does not bootstrap a second one", "would bootstrap a second cluster" in said, said)
    command = shlex.split(re.search("`(.*)`", said)[1])
    code, out, err = run([OURCTL] + command[1:])
    score.check("its command adds the member", code == 0, err)
    newcomer.initial, newcomer.state = (re.search('ETCD_INITIAL_%s="(.*)"' % name, out)[1] for name in ("CLUSTER", "CLUSTER_STATE"))
    newcomer.start()
    proves(score, "add", shlex.join(command), lambda: history(newcomer) == history(running.members[0]))


def quarantine(score):
    cluster = filled(Cluster([OURS] * 3, STEADY))
    member = cluster.members[2]
    for number in range(1, 6):
        until(lambda: glob.glob(member.data + "/member/peers"))
        member.call("KV/Put", key=b"round", value=b"value of round %d" % number)
        member.stop()
        flip_text(store_path(member), b"value of round %d" % number)
        member.start()
        assert facts(member)["repair"]["count"] == number
    kept = sorted(glob.glob(member.data + "/member/snap/db.*.broken"))
    notes = facts(member)["quarantine"]
    score.equal("three dated copies stay, each with a note", (len(kept), len(notes)), (3, 3))
    with open(notes[-1]) as note:
        command = shlex.split(next(line for line in note if "etcdutl" in line))
    command[-1] = scratch("recovered")
    code, _, errors = run([OURUTL] + command[1:])
    score.check("the command in the note restores the copy", code == 0 and "Rows that were dropped" in errors, errors)
    recovered = Server(OURS, data=command[-1])
    score.check("with the keys that were intact", recovered.metric("etcd_debugging_mvcc_keys_total") >= 45)


def crash(score):
    """A signal from outside is no fault, so the member is started as its fault handler would start it (`repair_restarts.py`)."""
    cluster = filled(Cluster([OURS] * 2, STEADY))
    member = cluster.members[1]
    until(lambda: glob.glob(member.data + "/member/peers"))
    member.kill()
    member.env = dict(os.environ, MEMBER_JOIN_STAGE='crashed {"value": "%d"}' % signal.SIGSEGV)
    member.start(wait=False)
    score.check("a crash with an intact store is reported as one", until(lambda: "Its store is intact" in log_of(member)), member.tail())
    member.wait_ready()
    score.check("and nothing is replaced", "repair" not in facts(member) and not facts(member)["quarantine"], facts(member))


def lagging_source(score):
    """The follower has the last entry, but cannot learn that it is committed while the leader is down."""
    cluster = Cluster([OURS] * 2, STEADY)
    leader = cluster.leader()
    follower = next(member for member in cluster.members if member is not leader)
    until(lambda: glob.glob(leader.data + "/member/peers"))
    put_many(leader, 20, b"old/")
    follower.kill()
    leader.stop()
    with open(store_path(leader), "r+b") as store:
        store.write(bytes(8192))
    start(follower, leader)
    score.equal("the leader is repaired, and no write is lost", (facts(leader)["repair"]["count"], count(leader, b"old/")), (1, 20))


def stranger_as_source(score):
    cluster = filled(Cluster([OURS] * 3, STEADY))
    old, *others = cluster.members
    until(lambda: glob.glob(old.data + "/member/peers"))
    old.call("KV/Put", key=b"k", value=b"a damaged value")
    stop(*cluster.members)
    empty(*others)
    start(*others)
    flip_text(store_path(old), b"a damaged value")
    with open(store_path(old), "rb") as store:
        before = store.read()
    old.start(wait=False)
    said = last_words(old)
    with open(store_path(old), "rb") as store:
        score.check("a damaged copy is not replaced by another history", "m1: it holds another history" in said and store.read() == before, said)


def rebuilt_in_place(score):
    """Go etcd lets a new token replace a cluster one member at a time. To a member, that looks like a majority of lost volumes."""
    cluster = Cluster([OURS] * 3, STEADY)
    first, second, third = cluster.members
    third.call("KV/Put", key=b"old")
    empty(first, second)
    cluster.flags += ["--initial-cluster-token", "new", "--experimental-initial-corrupt-check"]
    said = last_words(second.start(wait=False))
    score.check("the last old member prevents the new cluster", "would bootstrap a second cluster" in said, said)
    empty(third)
    start(*cluster.members)
    score.equal("without it, the new cluster starts empty", [count(member, b"old") for member in cluster.members], [0] * 3)
    score.equal("it has no alarm", list(first.call("Maintenance/Alarm").alarms), [])


Score("histories").run([identity, emptied_majority, late_objection, strangers_of_go, unrestored_go_member, forced_minority, rolled_back_majority, restores,
                        witness_unknown_to_candidate, separate_volumes, old_wal_after_a_restore, snapshots_of_one_revision, majority_without_logs,
                        witness_of_a_single_member, second_cluster, rebuilt_in_place, quarantine, crash, lagging_source, stranger_as_source,
                        go_member_with_another_bump, go_majority_with_another_bump])
