"""A copy detects its own damage: a member that has nobody to repair from, the offline tools, a mirror, and a WAL that has lost its end."""
import glob
import json
import os
import shutil

import grpc

from support import damage
from support.clusters import STEADY, Cluster, ClusterMember
from support.damage import PAGE, flip_text, store_path, wal_directory
from support.fronts import FrontProcess, fetch
from support.lib import GO, OURS, OURUTL, Client, Score, free_port, message, need, run, scratch, until
from support.repairs import FOUND, is_healthy, repair_of
from support.witnesses import log_of

need(OURS, "our etcd")
DATA_LOSS, CORRUPT = 15, 2
FLAGS = ["--heartbeat-interval", "50", "--election-timeout", "500"]
GOOD = b"the-precious-value"


def filled(count=1, flags=()):
    """Returns the cluster and the revision of the key `precious`, once all members have it in their files."""
    cluster = Cluster([OURS] * count, (STEADY if count > 1 else FLAGS) + list(flags))
    leader = cluster.leader()
    leader.call("Lease/LeaseGrant", ID=0x5151515151, TTL=100000)
    revision = leader.call("KV/Put", key=b"precious", value=GOOD, lease=0x5151515151).header.revision
    client = Client(leader.endpoint)
    for number in range(60):
        last = client.call("KV/Put", key=b"other/%02d" % number, value=b"o" * 500).header.revision
    for member in cluster.members:
        assert until(lambda member=member: member.status().header.revision >= last)
        member.call("Maintenance/Hash")
        assert count == 1 or until(lambda member=member: os.path.exists(member.data + "/member/peers"))
    return cluster, revision


def attempt(member, method, **fields):
    client = Client(member.endpoint)
    try:
        return client.attempt(method, **fields)
    finally:
        client.close()


def code(member, method, **fields):
    outcome = attempt(member, method, **fields)
    return 0 if outcome[0] == "ok" else outcome[1]


def alarms(member):
    return [(alarm.memberID, alarm.alarm) for alarm in member.call("Maintenance/Alarm").alarms]


def disarm(member):
    assert until(lambda: alarms(member)), member.tail()
    member.call("Maintenance/Alarm", action=2, memberID=member.member_id, alarm=CORRUPT)


def health(member):
    return json.loads(fetch(member.url + "/health")[1])


def watched(member, **fields):
    """The first response behind the one that confirms the watch."""
    client = Client(member.endpoint)
    replies = client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=message("WatchCreateRequest")(**fields))]), timeout=30)
    try:
        return next(reply for reply in replies if not reply.created)
    finally:
        client.close()


def refuses_the_value(score, name, member, revision):
    same = message("Compare")(key=b"precious", target=3, result=3, value=GOOD)
    put = message("RequestOp")(request_put=message("PutRequest")(key=b"decided", value=b"1"))
    score.equal(name + ": a read", code(member, "KV/Range", key=b"precious"), DATA_LOSS)
    score.equal(name + ": a range", code(member, "KV/Range", key=b"a", range_end=b"z"), DATA_LOSS)
    score.equal(name + ": a sorted range", code(member, "KV/Range", key=b"a", range_end=b"z", sort_target=4, sort_order=1, limit=1), DATA_LOSS)
    score.equal(name + ": a comparison", code(member, "KV/Txn", compare=[same]), DATA_LOSS)
    score.equal(name + ": a comparison that decides a write", code(member, "KV/Txn", compare=[same], success=[put], failure=[put]), DATA_LOSS)
    score.equal(name + ": which has no effect", member.call("KV/Range", key=b"decided").count, 0)
    score.equal(name + ": a put that keeps the value", code(member, "KV/Put", key=b"precious", ignore_value=True), DATA_LOSS)
    reply = watched(member, key=b"precious", start_revision=revision)
    score.equal(name + ": a watch is cancelled", (reply.canceled, len(reply.events)), (True, 0))
    score.equal(name + ": other keys can be watched", len(watched(member, key=b"other/01", start_revision=revision).events), 1)
    score.equal(name + ": and read", [pair.value for pair in member.call("KV/Range", key=b"other/", range_end=b"other0").kvs], [b"o" * 500] * 60)
    score.check(name + ": no defragmentation", code(member, "Maintenance/Defragment") != 0)
    try:
        received = b"".join(reply.blob for reply in Client(member.endpoint).download("Maintenance/Snapshot", message("SnapshotRequest")()))
    except grpc.RpcError as error:
        received = error.details()
    score.check(name + ": no snapshot", isinstance(received, str) and "damaged" in received, received[:100])
    score.equal(name + ": not healthy, even without the alarm", health(member), {"health": "false", "reason": "STORE DAMAGED"})


def alone(score):
    cluster, revision = filled()
    member, = cluster.members
    with damage.frozen(member):
        flip_text(store_path(member), GOOD)
    score.equal("the scrub raises the alarm, without a read or a compaction", until(lambda: alarms(member), 60), [(member.member_id, CORRUPT)])
    score.check("the log names member and file", "%s of member m0" % store_path(member) in log_of(member), member.tail())
    score.equal("metrics", [member.metric(name) for name in ("etcd_disk_store_damaged", 'etcd_disk_damage_found_total{file="store"}')], [1, 1])
    score.check("metrics of the progress", member.metric("etcd_disk_scrub_passes_total") > 0 and member.metric("etcd_disk_scrub_bytes_total") > 30000)
    disarm(member)
    refuses_the_value(score, "running", member, revision)

    member.stop()
    for words in (["defrag", "--data-dir", member.data], ["snapshot", "status", store_path(member)],
                  ["snapshot", "restore", store_path(member), "--skip-hash-check", "--data-dir", scratch("restored")]):
        status, _, errors = run([OURUTL, *words])
        score.check("etcdutl %s refuses the store" % " ".join(words[:2]), status != 0 and "checksum mismatch" in errors, errors)
    member.start(wait=False)
    assert until(lambda: code(member, "KV/Range", key=b"other/00") == 0), member.tail()
    disarm(member)
    refuses_the_value(score, "after a restart", member, revision)

    outcome = attempt(member, "KV/Put", key=b"precious", value=b"new", prev_kv=True)
    score.check("no previous key-value, but the put says that it was applied", outcome[1] == 2 and "the request was applied" in outcome[2], outcome)
    reply = watched(member, key=b"precious", start_revision=revision + 1, prev_kv=True)
    score.equal("nor in a watch", (reply.canceled, len(reply.events)), (True, 0))
    member.call("KV/Compact", revision=member.call("KV/Put", key=b"precious", value=b"newer").header.revision, physical=True)
    score.check("overwritten and compacted, the store is intact again", until(lambda: is_healthy(member), 60), member.tail())
    member.call("Maintenance/Defragment")
    start = len(log_of(member))
    cluster.restart(member, OURS)
    score.check("also at the next start", "damaged" not in log_of(member)[start:], member.tail())


def overwritten_lease_key(score):
    """The damaged row is all that names the lease of its key."""
    cluster, _ = filled()
    member, = cluster.members
    with damage.frozen(member):
        flip_text(store_path(member), GOOD)
    attempt(member, "KV/Put", key=b"precious", value=b"new")
    disarm(member)
    attempt(member, "KV/Put", key=b"precious", value=b"new")
    member.call("Lease/LeaseRevoke", ID=0x5151515151)
    score.equal("the new value outlives the lease", [pair.value for pair in member.call("KV/Range", key=b"precious").kvs], [b"new"])


def forced(score):
    cluster, _ = filled()
    member, = cluster.members
    member.stop()
    flip_text(store_path(member), b"other/30")
    with open(store_path(member), "rb") as file:
        before = file.read()
    member.start(wait=False)
    score.equal("with a damaged key a member does not start", member.process.wait(20), 1)
    score.check("it names member, file and remedies",
                all(text in member.tail(3) for text in (store_path(member), "Member m0", "snapshot restore", "--force-new-cluster")), member.tail())
    member.flags = ["--force-new-cluster"]
    member.start()
    score.equal("--force-new-cluster drops that row", [pair.key for pair in member.call("KV/Range", key=b"other", range_end=b"p").kvs],
                [b"other/%02d" % number for number in range(60) if number != 30])
    score.check("and says so", "Rows that were dropped: 1" in log_of(member), member.tail())
    with open(store_path(member) + ".damaged-1", "rb") as file:
        score.check("the damaged file is kept unchanged", file.read() == before)


def sender(score):
    """A member that has never read the damaged row must not pass it on."""
    cluster, _ = filled(flags=["--snapshot-count", "10", "--experimental-snapshot-catchup-entries", "5"])
    member, = cluster.members
    learner = ClusterMember(cluster, "late", OURS, state="existing")
    member.call("Cluster/MemberAdd", peerURLs=[learner.peer_url], isLearner=True)
    for _ in range(30):
        member.call("KV/Put", key=b"a")
    member.call("Maintenance/Hash")
    with damage.frozen(member):
        flip_text(store_path(member), GOOD)
    learner.initial = cluster.initial + ",late=" + learner.peer_url
    learner.start(wait=False)
    score.check("the transfer fails", until(lambda: "the store cannot be read: the store is damaged" in log_of(member) or FOUND.search(log_of(member))),
                member.tail())
    score.check("nothing is installed", "applying snapshot" not in log_of(learner), learner.tail())


def zero_page(path):
    with open(path, "r+b") as file:
        file.seek(3 * PAGE)
        file.write(bytes(PAGE))


def lost_log_alone(score):
    for name, change in [("a zeroed page", zero_page), ("a truncation", lambda path: os.truncate(path, 3 * PAGE))]:
        cluster, _ = filled()
        member, = cluster.members
        member.stop()
        path = damage.newest(wal_directory(member), ".wal")
        change(path)
        size = os.path.getsize(path)
        member.start(wait=False)
        score.equal(name + ": the member does not start", member.process.wait(20), 1)
        score.check(name + ": it says why", all(text in member.tail(3) for text in (path, "is intact", "--force-new-cluster")), member.tail())
        score.equal(name + ": and changes nothing", (os.path.getsize(path), glob.glob(path + ".broken")), (size, []))
        member.flags = ["--force-new-cluster"]
        member.start()
        member.call("KV/Put", key=b"other/after")
        joined = cluster.add(OURS, learner=True)
        score.check(name + ": a new member gets the store, not the shortened log",
                    until(lambda: attempt(joined, "KV/Range", key=b"other/", range_end=b"other0", serializable=True)[0] == "ok"
                          and joined.call("KV/Range", key=b"other/", range_end=b"other0", serializable=True).count == 61), joined.tail())
        member.flags = []
        cluster.restart(member, OURS)
        score.equal(name + ": forced, it has all keys and takes writes", member.call("KV/Range", key=b"other/", range_end=b"other0").count, 61)


def lost_log_of_go(score):
    """A store of Go etcd may be ahead of an intact log, so it proves no loss. Writes must work all the same."""
    need(GO, "Go etcd")
    cluster = Cluster([GO], FLAGS)
    member, = cluster.members
    for number in range(40):
        member.call("KV/Put", key=b"key/%d" % number, value=b"o" * 500)
    member.stop()
    os.truncate(damage.newest(wal_directory(member), ".wal"), 3 * PAGE)
    member.binary = OURS
    member.start()
    member.call("KV/Put", key=b"key/after")
    score.equal("all keys, and the new one", member.call("KV/Range", key=b"key/", range_end=b"key0").count, 41)


def lost_log_in_cluster(score):
    cluster, _ = filled(3)
    member = next(member for member in cluster.members if member is not cluster.leader())
    member.stop()
    os.truncate(damage.newest(wal_directory(member), ".wal"), 3 * PAGE)
    member.start()
    repair = repair_of(member)
    score.check("the member replaces its log before it votes", "records are missing" in repair.get("reason", ""), repair)
    score.equal("the log is what is blamed", repair["directory"], wal_directory(member))


def removed_files(score):
    cluster, _ = filled(flags=["--snapshot-count", "50"])
    member, = cluster.members
    assert until(lambda: "saved snapshot" in log_of(member))
    os.remove(damage.newest(wal_directory(member), ".wal"))
    member.call("KV/Compact", revision=2)
    score.check("a running member replaces a WAL file that was removed", until(lambda: log_of(member).count("saved snapshot") > 1, 60), member.tail())
    cluster.restart(member, OURS)
    score.equal("and starts from the new one", member.call("KV/Range", key=b"precious").kvs[0].value, GOOD)


def mirror(score):
    cluster, _ = filled()
    directory, port = scratch("proxy"), free_port()
    arguments = [OURS, "proxy", "--endpoints", cluster.endpoints, "--listen-addr", "127.0.0.1:%d" % port, "--mirror", "all",
                 "--data-dir", directory]
    proxy = FrontProcess(arguments, port)

    def stored_copy():
        for path in glob.glob(directory + "/mirror/*.db"):
            with open(path, "rb") as file:
                if GOOD in file.read():
                    return path

    first = until(stored_copy)
    flip_text(first, GOOD)
    values = set()

    def is_replaced():
        outcome = attempt(proxy, "KV/Range", key=b"precious")
        values.update(pair.value for pair in (outcome[1].kvs if outcome[0] == "ok" else []))
        return outcome[0] == "ok" and not os.path.exists(first)
    score.check("a mirror loads a damaged copy anew", until(is_replaced), proxy.tail())
    score.equal("and never serves the damaged value", values, {GOOD})
    second = until(stored_copy)
    proxy.process.terminate()
    proxy.process.wait()
    flip_text(second, GOOD)
    proxy = FrontProcess(arguments, port)
    score.check("also at its start", until(lambda: "checksum mismatch" in proxy.tail()), proxy.tail())
    score.equal("with the right value", attempt(proxy, "KV/Range", key=b"precious", wait=True)[1].kvs[0].value, GOOD)
    proxy.kill()
    shutil.rmtree(directory)


Score("checksums").run([alone, overwritten_lease_key, forced, sender, lost_log_alone, lost_log_of_go, lost_log_in_cluster, removed_files, mirror])
