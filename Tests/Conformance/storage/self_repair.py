"""A member whose data is damaged finds that within two compactions, and mends it with the state of a healthy one. Nobody restarts it.

`long` damages random bytes of the store, ROUNDS times (300), from SEED. `cost` measures a compaction of a million keys; FORMER_ETCD names
a program to compare with.
"""
import contextlib
import glob
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import time
import urllib.error
import urllib.request

from support import bulk, damage, logfiles
from support.clusters import SLOWNESS, STEADY, Cluster, certificates, put_many
from support.damage import PAGE, Store, flip, flip_text, snap_directory, store_path, wal_directory
from support.faults import Faults
from support.lib import IS_SANITIZED, NEWER, OURS, Score, Server, grpc_options, message, need, need_newer, run, scratch, thread_times, until
from support.repairs import FOUND, LEASE, SUSPICION, TARGET, Trials, by_vote, fill, is_healthy, is_stored, key, prepare, repair_of, v2_put, value
from support.witnesses import WitnessCluster, facts, log_of, post

need(OURS, "our etcd")
FLAGS = STEADY + ["--bcrypt-cost", "4", "--enable-v2"]
# Raft snapshots, so that the log alone cannot make the store anew.
SNAPSHOTS = FLAGS + ["--snapshot-count", "20"]
RUNNING, STOPPED = False, True


def three(flags=SNAPSHOTS, **more):
    return Cluster([OURS] * 3, flags, **more)


# Kinds of damage

def in_value(member, mask=1):
    flip_text(store_path(member), value(TARGET), mask=mask)


@by_vote
def other_value(member):
    """Of a stopped member. Its checksums do not show this: only a comparison does."""
    damage.replace_text(member, value(TARGET), value(TARGET)[:-1] + b"w")


def in_key(member):
    flip_text(store_path(member), key(TARGET), place=0)


def in_revision(member):
    flip(store_path(member), Store(member).pair("key", value(TARGET))[1] + 5)


def in_lease(member):
    _, _, place, length = Store(member).pair("lease", LEASE.to_bytes(8, "big"))
    flip(store_path(member), place + length - 1)


def in_user(member):
    flip_text(store_path(member), b"rosalind\x12", place=3)


def in_password(member):
    flip_text(store_path(member), b"$04$", place=2)


def in_branch(member):
    store = Store(member)
    flip(store.path, store.elements(store.lowest_branch())[5] + 8 + 5)


def in_header(offset, mask):
    return lambda member: flip(store_path(member), Store(member).pair("key", value(TARGET))[1] // PAGE * PAGE + offset, mask)


def in_meta(offset, mask=1, page=None):
    return lambda member: flip(store_path(member), (Store(member).meta if page is None else page * PAGE) + offset, mask)


def in_index(place):
    return lambda member: flip(store_path(member), Store(member).pair("meta", b"consistent_index")[2] + place)


def in_log(kind):
    return lambda member: damage.flip_record(member, kind)


def in_snapshots(member):
    for path in glob.glob(snap_directory(member) + "/*.snap"):
        flip(path, os.path.getsize(path) // 2)


@by_vote
def other_v2_tree(member):
    """The newest snapshot has another value, and a checksum that fits."""
    path = damage.newest(snap_directory(member), ".snap")
    with open(path, "rb") as file:
        content = file.read()
    data = content[content.index(b"\x12", next(place for place in range(1, 7) if content[place] < 128) + 1) + 1:]
    length = next(place for place, byte in enumerate(data) if byte < 128) + 1
    changed = data[length:].replace(b"in the tree", b"in the tref")
    assert changed != data[length:]
    with open(path, "wb") as file:
        file.write(message("Record")(type=logfiles.crc32c(0, changed)).SerializeToString() + b"\x12" + data[:length] + changed)


def without_rows(choose):
    return by_vote(lambda member: damage.remove_rows(member, choose))


def garbage(member):
    with open(store_path(member), "r+b") as file:
        file.write(random.Random(1).randbytes(os.path.getsize(store_path(member))))


def series(score, kinds, flags=SNAPSHOTS):
    """The members take turns: the check of a disk pauses between its runs."""
    with Trials(score, three(flags)) as trials:
        for number, (name, change, is_stopped, *rest) in enumerate(kinds):
            member = trials.cluster.leader() if "leader" in name else trials.cluster.members[number % 3]
            trials.trial(name, member, change, is_stopped, *rest)


# Three members

def values(score):
    with Trials(score, three()) as trials:
        trials.trial("a follower's value", trials.follower(), in_value, RUNNING, "checksum mismatch in its keys")
        trials.trial("the leader's value", trials.cluster.leader(), in_value, RUNNING, "in its keys")
        trials.trial("a key", trials.follower(), in_key, STOPPED, "in its keys")
        trials.trial("an intact copy that differs", trials.follower(), other_value, STOPPED, "differs from m., m. in its keys")


def rows(score):
    series(score, [("a value", in_value, STOPPED, "keys"), ("the leader's key", in_key, RUNNING, "keys|store"),
                   ("a row's revision", in_revision, RUNNING), ("a row's revision", in_revision, STOPPED, "is damaged"),
                   ("rows in the middle removed", without_rows(lambda rows: rows[TARGET:TARGET + 5]), STOPPED, "keys"),
                   ("the leader's newest rows removed", without_rows(lambda rows: rows[-3:]), STOPPED, "revision|keys"),
                   ("all rows removed", without_rows(lambda rows: rows), STOPPED, "revision|keys")])


def tables(score):
    series(score, [("a lease", in_lease, RUNNING, "leases"), ("a user", in_user, RUNNING, "users"), ("the leader's lease", in_lease, STOPPED, "leases"),
                   ("a user", in_user, STOPPED, "users"), ("a password", in_password, STOPPED, "users"),
                   ("a consistent index, by one", in_index(7), STOPPED, "is damaged"), ("a consistent index, by far", in_index(1), STOPPED, "is damaged")])


def pages(score):
    series(score, [("a branch", in_branch, RUNNING, "damaged"), ("a leaf's kind", in_header(10, 3), RUNNING),
                   ("a leaf's free space", in_header(14, 64), RUNNING, "damaged"),
                   ("the leader's branch", in_branch, STOPPED, "damaged"), ("a leaf's number", in_header(0, 1), STOPPED, "damaged"),
                   ("a leaf's count", in_header(12, 2), STOPPED, "damaged")])


def meta_pages(score):
    series(score, [("the magic number", in_meta(damage.MAGIC, page=0), RUNNING), ("the second version", in_meta(damage.VERSION, 2, page=1), RUNNING),
                   *[(name, change, STOPPED) for name, change in [
                       ("the magic number", in_meta(damage.MAGIC, page=0)), ("the first version", in_meta(damage.VERSION, 2, page=0)),
                       ("the size of pages", in_meta(damage.PAGE_SIZE + 1, PAGE >> 8)), ("the root", in_meta(damage.MAIN_ROOT + 2)),
                       ("the last page", in_meta(damage.LAST_PAGE + 2, 64)), ("the transaction", in_meta(damage.TRANSACTION + 3))]]])


def files(score):
    series(score, [("the store removed", lambda member: os.remove(store_path(member)), STOPPED, "not the store of this log"),
                   ("the leader's store truncated", lambda member: os.truncate(store_path(member), 20 * PAGE), STOPPED, "damaged"),
                   ("garbage for a store", garbage, STOPPED, "neither a store"),
                   ("the store truncated", lambda member: os.truncate(store_path(member), 20 * PAGE), RUNNING)])


def logs(score):
    wal = ("damaged", wal_directory)
    series(score, [("an entry", in_log(logfiles.ENTRY), RUNNING, *wal), ("an entry", in_log(logfiles.ENTRY), STOPPED, *wal),
                   ("the leader's state", in_log(logfiles.STATE), STOPPED, *wal), ("the first record", in_log(logfiles.CRC), STOPPED, *wal)], FLAGS)


def superseded(score):
    """A running member replaces a damaged log or snapshot by itself, and then starts from its own files."""
    with Trials(score, three(FLAGS)) as trials:
        leader = trials.cluster.leader()
        for name, change, place in [("the leader's state", in_log(logfiles.STATE), wal_directory), ("a snapshot", in_snapshots, snap_directory)]:
            before = set(glob.glob(snap_directory(leader) + "/*.snap"))
            trials.trial(name, leader, change, RUNNING, "damaged", place)
            score.check(name + ": a new snapshot", until(lambda: set(glob.glob(snap_directory(leader) + "/*.snap")) - before))
            index = leader.status().raftIndex
            until(lambda: leader.status().raftIndex > index + 5)
            count = repair_of(leader)["count"]
            trials.cluster.restart(leader, OURS)
            score.equal(name + ": the next start needs no repair", repair_of(leader)["count"], count)


def snapshots(score):
    with Trials(score, three()) as trials:
        member = trials.follower()
        v2_put(member, "branch", "in the tree")
        put_many(member, 50)
        trials.trial("a v2 tree", member, other_v2_tree, STOPPED, "v2 keys")
        score.check("the v2 key is right", "in the tree" in member.get("/v2/keys/branch"))
        # After this the log does not begin with the first entry any more, so a start needs a snapshot.
        trials.trial("an entry", member, in_log(logfiles.ENTRY), STOPPED, "damaged", wal_directory)
        trials.trial("all snapshots", member, in_snapshots, STOPPED, "", wal_directory)


def old_copy(score):
    with Trials(score, three()) as trials:
        member, copy = trials.follower(), scratch("copy")
        member.stop()
        run(["cp", "-a", "--sparse=always", member.data, copy])
        member.start()
        put_many(member, 50)

        def put_back(member):
            shutil.rmtree(member.data)
            os.rename(copy, member.data)
        trials.trial("an old copy", member, put_back, STOPPED, "", wal_directory)


# Other clusters

def ended_with_advice(score, name, member, *texts, has_quorum=True):
    score.equal(name + ": it ends", member.process.wait(60), 1)
    score.check(name + ": with advice", all(text in member.tail(3) for text in texts), member.tail(5))
    score.equal(name + ": a replacement is offered only with a quorum", "member replace %s`" % member.name in member.tail(3), has_quorum)


def five(score):
    with Trials(score, Cluster([OURS] * 5, SNAPSHOTS)) as trials:
        trials.trial("one of five", trials.follower(), in_value, RUNNING, "keys")
        trials.trial("a log of five", trials.follower(), in_log(logfiles.ENTRY), STOPPED, "damaged", wal_directory)
        away = trials.follower()
        away.stop()
        member = trials.follower()
        trials.trial("one of four that run", member, in_value, RUNNING, "keys")
        count, start = repair_of(member)["count"], len(log_of(member))
        trials.harm(member, in_log(logfiles.ENTRY), STOPPED)
        ended_with_advice(score, "a lost log while a voter is down", member, away.name + " tells none")
        away.start()
        member.start(wait=False)
        trials.mended("with that voter", member, count, start, "damaged", wal_directory)


def learner(score):
    with Trials(score, three()) as trials:
        member = trials.cluster.add(OURS, learner=True)
        until(lambda: os.path.exists(member.data + "/member/peers") and repair_of(member))
        trials.load.stop()
        assert until(lambda: is_stored(member), 60), member.tail()
        for name, change, is_stopped in [("a learner's value", in_value, RUNNING), ("a learner's log", in_log(logfiles.METADATA), STOPPED)]:
            count, start = repair_of(member)["count"], len(log_of(member))
            trials.harm(member, change, is_stopped)
            trials.cluster.members.remove(member)
            trials.compact()
            trials.cluster.members.append(member)
            score.check(name + ": repaired", until(lambda: (repair_of(member) or {}).get("count") == count + 1, 40), log_of(member)[start:])
            pairs = member.call("KV/Range", key=key(TARGET), serializable=True).kvs
            score.equal(name + ": the right value, and still a learner", (pairs[0].value, member.status().isLearner), (value(TARGET), True))
        trials.cluster.members.remove(member)
        trials.load.errors = [error for error in trials.load.errors if "learner" not in error]


def alarms(cluster):
    return [(alarm.memberID, alarm.alarm) for alarm in cluster.leader().call("Maintenance/Alarm").alarms]


def no_majority(score, name, cluster, damaged):
    prepare(cluster)
    for member in cluster.members[:damaged]:
        member.stop()
        other_value(member)
        member.start()
    leader = cluster.leader()
    leader.call("KV/Compact", revision=leader.status().header.revision)
    score.equal(name + ": CORRUPT", until(lambda: alarms(cluster)), [(0, 2)])
    score.check(name + ": the doctor is told", until(lambda: all("no majority" in facts(member).get("difference", "") for member in cluster.members)))
    score.equal(name + ": nobody is repaired", [member.name for member in cluster.members if FOUND.search(log_of(member))], [])


def two_against_two(score):
    no_majority(score, "two against two", Cluster([OURS] * 4, FLAGS), 2)


def doubtful(score):
    """No repair where it could do harm: by a vote that counts a copy twice, or on a disk that is not mounted."""
    cluster = three()
    prepare(cluster)
    odd, broken, unmounted = cluster.members
    unmounted.stop()
    os.rename(wal_directory(unmounted), unmounted.data + "/elsewhere")
    os.mkdir(wal_directory(unmounted))
    unmounted.start(wait=False)
    ended_with_advice(score, "an empty mount point", unmounted)
    score.equal("nothing is written there", os.listdir(wal_directory(unmounted)), [])
    os.rename(unmounted.data + "/elsewhere", wal_directory(unmounted))
    unmounted.start()

    odd.stop()
    other_value(odd)
    odd.start()
    broken.stop()
    garbage(broken)
    broken.start(wait=False)
    broken.wait_ready()
    broken.call("KV/Compact", revision=broken.call("KV/Put", key=b"compaction").header.revision)
    score.equal("a copy of one side does not outvote the other: CORRUPT", until(lambda: alarms(cluster)), [(0, 2)])
    score.equal("and neither side is repaired", [repair_of(member) for member in (odd, unmounted)], [{"count": 0}] * 2)


def together(score):
    """Two members wait for the same source, and get its state one after the other."""
    cluster = three(SNAPSHOTS + bulk.FLAGS)
    prepare(cluster)
    enlarge(cluster, 100)
    for member in cluster.members[1:]:
        member.kill()
        garbage(member)
    for member in cluster.members[1:]:
        member.start(wait=False)
    score.check("both are repaired", until(lambda: all(is_healthy(member) for member in cluster.members), 60), cluster.tails())
    # The member that is repaired first can be the source for the other.
    score.equal("each transfer is sent once", sum(log_of(member).count("sending the state") for member in cluster.members), 2)


def witness(score):
    with Trials(score, WitnessCluster(flags=SNAPSHOTS)) as trials:
        cluster = trials.cluster
        trials.trial("a log beside a witness", cluster.settle(), in_log(logfiles.ENTRY), STOPPED, "damaged", wal_directory)
        trials.trial("a store beside a witness", cluster.settle(), in_branch, STOPPED, "damaged")
        cluster.settle()
        trials.trial("the witness's log", cluster.witness, in_log(logfiles.METADATA), STOPPED, "damaged", wal_directory)
        score.equal("the witness keeps no store", glob.glob(cluster.witness.data + "/*/snap/*db*"), [])
        cluster.settle().kill()
        score.check("and counts again", trials.load.resumes())
    no_majority(score, "two beside a witness", WitnessCluster(flags=FLAGS), 1)


def alone(score):
    member = Server(OURS, flags=FLAGS)
    fill(member)
    member.stop()
    damage.flip_record(member, logfiles.ENTRY)
    member.start(wait=False)
    score.equal("with a damaged log it ends", member.process.wait(60), 1)
    score.check("and tries no repair", "snapshot restore" in member.tail(3) and not FOUND.search(log_of(member)), member.tail())


def go_leader(score):
    need_newer()
    cluster = Cluster([NEWER, OURS, OURS], SNAPSHOTS)
    cluster.lead(cluster.members[0])
    with Trials(score, cluster) as trials:
        trials.trial("a value under a leader of Go's", cluster.members[1], in_value, RUNNING, "checksum mismatch in its keys")
        trials.trial("a log under a leader of Go's", cluster.members[2], in_log(logfiles.ENTRY), STOPPED, "damaged", wal_directory)
        score.check("it has led all the time", cluster.leader() is cluster.members[0])


def check_flags(score):
    """etcd's own checks lead to a repair, not to the alarm or to the end."""
    for flags in [["--experimental-corrupt-check-time", "1s"], ["--experimental-initial-corrupt-check"]]:
        with Trials(score, three(SNAPSHOTS + flags)) as trials:
            for pick in (trials.follower, trials.cluster.leader):
                member = pick()
                count, start = repair_of(member)["count"], len(log_of(member))
                trials.harm(member, other_value, STOPPED)
                trials.mended(flags[0] + " without a compaction", member, count, start, "differs")
    with Trials(score, three(SNAPSHOTS + ["--experimental-compact-hash-check-enabled", "--experimental-compact-hash-check-time", "100ms"])) as trials:
        trials.trial("the check of compactions", trials.follower(), other_value, STOPPED, "differs")
        trials.trial("the leader's check of compactions", trials.cluster.leader(), other_value, STOPPED, "differs")


def lagging_voter(score):
    """The member whose hash decides has not applied the revision yet when the leader finds the difference."""
    cluster = three(SNAPSHOTS + ["--experimental-corrupt-check-time", "1s"])
    prepare(cluster)
    leader = cluster.leader()
    damaged, lagging = (member for member in cluster.members if member is not leader)
    faults = Faults()
    lagging.stop()
    lagging.env = faults.env
    lagging.start()
    cluster.catch_up()
    faults.set("hang", 1)
    # The first write blocks its disk, so it cannot apply the second.
    for name in (b"first", b"second"):
        leader.call("KV/Put", key=name)
    damaged.stop()
    # Each round compares the revision that was the newest at the round before.
    start = len(log_of(leader))
    assert until(lambda: log_of(leader)[start:].count("cannot check the hash of member " + damaged.name) >= 2, 60), leader.tail()
    other_value(damaged)
    damaged.start(wait=False)
    assert until(lambda: "do not hold the same data" in log_of(leader), 60), leader.tail()
    faults.end("hang")
    is_repaired = until(lambda: not damaged.is_up() or (repair_of(damaged) or {}).get("count") and is_healthy(damaged), 90) and damaged.is_up()
    score.check("the member that differs is repaired", is_repaired, cluster.tails())
    score.check("without the alarm", "alarm CORRUPT" not in log_of(leader), leader.tail())


def secure(score):
    """TLS between peers, authentication, and a log in a directory of its own."""
    place = certificates()
    if place is None:
        return
    cluster = three(SNAPSHOTS + ["--peer-cert-file", place + "/peer.pem", "--peer-key-file", place + "/peer-key.pem",
                                 "--peer-trusted-ca-file", place + "/ca.pem", "--peer-client-cert-auth"], peer_scheme="https")
    with Trials(score, cluster) as trials:
        member, elsewhere = trials.follower(), scratch("wal")
        member.stop()
        os.rename(wal_directory(member), elsewhere)
        member.flags += ["--wal-dir", elsewhere]
        member.start()
        trials.trial("--wal-dir", member, in_log(logfiles.ENTRY), STOPPED, "damaged", wal_directory)
        trials.load.stop()
        member.call("Auth/UserAdd", name="root", password="secret")
        member.call("Auth/RoleAdd", name="root")
        member.call("Auth/UserGrantRole", user="root", role="root")
        member.call("Auth/AuthEnable")

        def as_root(at, method, **fields):
            return at.call(method, metadata=[("token", at.call("Auth/Authenticate", name="root", password="secret").token)], **fields)
        for name, change in [("a value", in_value), ("a log", in_log(logfiles.METADATA))]:
            start = len(log_of(member))
            trials.harm(member, change, STOPPED)
            until(lambda: is_healthy(member))
            leader = next(other for other in cluster.members if other is not member)
            as_root(leader, "KV/Compact", revision=as_root(leader, "KV/Put", key=b"a").header.revision)
            score.check(name + " with authentication", until(lambda: "repaired with" in log_of(member)[start:] and is_healthy(member), 60), member.tail())
            score.equal(name + ": the right value", as_root(member, "KV/Range", key=key(TARGET)).kvs[0].value, value(TARGET))
            score.equal(name + ": only for users", post(member, "/v3/kv/range", {"key": "YQ=="})[0], 400)
        try:
            urllib.request.urlopen(leader.peer_url + "/members/state", b"{}", context=ssl.create_default_context(cafile=place + "/ca.pem"), timeout=5)
            refusal = None
        except OSError as error:
            refusal = error
        score.check("no state without a certificate", refusal and not isinstance(refusal, urllib.error.HTTPError), refusal)
        as_root(member, "Auth/AuthDisable")


# Repairs that are disturbed

def enlarge(cluster, megabytes):
    bulk.put_keys(cluster.leader(), range(megabytes * 10), b"x" * 100_000)
    assert cluster.is_equal()


def downloaded_bytes(member):
    with contextlib.suppress(FileNotFoundError):
        return sum(map(os.path.getsize, glob.glob(snap_directory(member) + "/tmp*.db")))
    return 0


def spin(holds, seconds=90):
    """`until` for states that last only milliseconds."""
    end = time.time() + seconds
    while not holds():
        assert time.time() < end, "the state did not come"
        time.sleep(0.001)


def interrupt_transfers(score, trials, member):
    """Returns False if a transfer was nearly complete before this script could interrupt it."""
    count, start = repair_of(member)["count"], len(log_of(member))

    def is_repaired():
        return "repaired with" in log_of(member)[start:]

    def in_mid_transfer(action):
        spin(lambda: downloaded_bytes(member) or is_repaired())
        with damage.frozen(member):
            if not 0 < downloaded_bytes(member) < 150_000_000:
                return False
            action()
        return True
    trials.harm(member, in_meta(damage.MAGIC, page=0), STOPPED)
    if not in_mid_transfer(member.process.terminate):
        return False
    began = time.time()
    score.equal("SIGTERM ends a transfer", (member.process.wait(60), is_repaired()), (-signal.SIGTERM, False))
    score.budget("at once", time.time() - began < 2, time.time() - began)
    sent = {other: log_of(other).count("sending the state") for other in trials.cluster.up()}
    member.start(wait=False)
    spin(lambda: any(log_of(other).count("sending the state") > before for other, before in sent.items()))
    source = next(other for other, before in sent.items() if log_of(other).count("sending the state") > before)
    if not in_mid_transfer(source.kill):
        return False
    until(is_repaired, 120)
    score.check("a source dies in mid-transfer: the other one helps", re.search("repaired with the state of (?!%s)" % source.name, log_of(member)[start:]))
    source.start()
    trials.mended("after both", member, count, start)
    return True


def large(score):
    with Trials(score, three(SNAPSHOTS + bulk.FLAGS)) as trials:
        enlarge(trials.cluster, 200)
        trials.trial("200 MB", trials.follower(), in_value, RUNNING, "keys")
        member = trials.follower()
        for _ in range(4):
            if interrupt_transfers(score, trials, member):
                return
            print("REPEATED: the damage, because the script was too late to interrupt the transfer", flush=True)
            member.wait_ready()
        raise AssertionError("no transfer could be interrupted")


def kills(score):
    choice = random.Random(int(os.environ.get("SEED", 1)))
    with Trials(score, three()) as trials:
        for number in range(int(os.environ.get("ROUNDS", 12))):
            member = trials.follower()
            start = len(log_of(member))
            trials.harm(member, [in_branch, in_log(logfiles.METADATA)][number % 2], STOPPED)
            spin(lambda: FOUND.search(log_of(member), start))
            for _ in range(4):
                time.sleep(choice.uniform(0, choice.choice([0.02, 0.1, 0.2])))
                score.check("it does not end by itself", member.is_up(), member.tail())
                member.kill()
                member.start(wait=False)
            member.wait_ready()
            trials.sound("kills during repair %d" % number, member)


def no_source(score):
    cluster = three()
    prepare(cluster)
    member, *others = cluster.members
    for each in cluster.members:
        each.stop()
    other_value(member)
    with open(member.data + "/member/damage", "w") as mark:
        json.dump({"reason": "this member differs", "isLogLost": False, "sources": []}, mark)
    member.start(wait=False)
    until(lambda: FOUND.search(log_of(member)))
    score.equal("SIGTERM ends the wait for a source", member.stop(), -signal.SIGTERM)
    member.start(wait=False)
    ended_with_advice(score, "without a source", member, "The next start tries again", "matches its checksums now", "member/damage", has_quorum=False)
    copy = scratch("copy")
    run(["cp", "-a", "--sparse=always", member.data, copy])
    for each in [*others, member]:
        each.start(wait=False)
    member.wait_ready()
    score.check("the next start repairs it", repair_of(member)["count"] == 1 and cluster.is_equal(), member.tail())
    cluster.kill()
    member.data, member.flags = copy, ["--force-new-cluster"]
    member.start()
    score.equal("--force-new-cluster starts a marked directory", member.call("KV/Range", key=key(0)).kvs[0].value, value(0))
    member.flags = []
    cluster.restart(member, OURS)
    score.equal("and so does the start after that", len(member.call("Cluster/MemberList").members), 1)


def requests(score):
    cluster = three()
    source, running, stopped = cluster.members
    ours = "%x" % source.status().header.cluster_id
    running_id, stopped_id, own_id = running.member_id, stopped.member_id, source.member_id

    def statement(member):
        with urllib.request.urlopen(member.peer_url + "/history", timeout=30) as reply:
            return reply.read().decode().strip()

    def ask(body, cluster_id=ours, method="POST", path="/members/state", sender=stopped_id):
        headers = {"X-Etcd-Cluster-ID": cluster_id} if cluster_id else {}
        if isinstance(body, int):
            body = json.dumps({"member": body, "leastIndex": 1, "needsBarrier": False}).encode()
        if sender:
            headers["X-Etcd-Copy"] = statements[sender]
        request = urllib.request.Request(source.peer_url + path, body, headers, method=method)
        try:
            with urllib.request.urlopen(request, timeout=30) as reply:
                reply.read()
                return reply.status
        except urllib.error.HTTPError as error:
            return error.code
    source.call("KV/Put", key=b"a")
    cluster.await_links()
    assert until(lambda: all(json.loads(member.get("/status")).get("history") for member in cluster.members))
    statements = {member.member_id: statement(member) for member in cluster.members}
    score.equal("no state for a member that runs, for the source itself, or for a stranger",
                [ask(running_id, sender=running_id), ask(own_id, sender=own_id), ask(7)], [503] * 3)
    stopped.stop()
    score.check("a stopped member gets it", until(lambda: ask(stopped_id) == 200))
    score.equal("not from another cluster, nor without one", [ask(stopped_id, "1"), ask(stopped_id, None)], [412, 412])
    score.equal("not without a statement of its history", ask(stopped_id, sender=None), 412)
    score.equal("only by POST", ask(None, method="GET"), 405)
    for body in (b"", b"{", b"[]", b'{"member": -1}', b'{"member": %d, "leastIndex": 1e99, "needsBarrier": 3}' % stopped_id):
        score.equal("a bad body: %r" % body, ask(body), 400)
    score.equal("no state from the future", ask(b'{"member": %d, "leastIndex": %d, "needsBarrier": false}' % (stopped_id, 2**64 - 1)), 503)
    for query in ("", "?index=x", "?index=%d" % 2**64, "?index=1"):
        score.equal("no digest for " + query, ask(None, method="GET", path="/members/digest" + query), 404)
    for revision in (-1, 0, 2**63 - 1):
        score.equal("a comparison at %d" % revision, ask(None, method="GET", path="/members/compare?revision=%d" % revision), 204)
    with socket.create_connection(("127.0.0.1", source.peer)) as early:
        early.sendall(b"POST /members/state HTTP/1.1\r\nHost: a\r\nX-Etcd-Cluster-ID: %s\r\nContent-Length: 50\r\n\r\n{" % ours.encode())
    score.check("the source is unharmed", until(lambda: is_healthy(source)) and not SUSPICION.search(log_of(source)), source.tail())
    # ThreadSanitizer does not defer this signal, and deadlocks in signal() if the handler has interrupted its own runtime.
    if not IS_SANITIZED:
        running.process.send_signal(signal.SIGSEGV)
        score.equal("SIGSEGV from outside ends a member", running.process.wait(20), -signal.SIGSEGV)
    source.process.send_signal(signal.SIGABRT)
    score.equal("and so does SIGABRT", source.process.wait(20), -signal.SIGABRT)


def descriptors(score):
    def held(member):
        """Without sockets to others, which come and go."""
        links = [os.path.realpath(path) for path in glob.glob("/proc/%d/fd/*" % member.process.pid)]
        return len([link for link in links if "socket:" not in link]), len(links)
    with Trials(score, three()) as trials:
        member = trials.follower()
        before, process = {each: held(each) for each in trials.cluster.members}, member.process
        for number in range(5):
            trials.trial("repair %d" % number, member, in_value, RUNNING, "keys")
        trials.load.stop()
        for each, (count, total) in before.items():
            score.check("%s holds no more descriptors" % each.name, until(lambda: held(each)[0] <= count and held(each)[1] <= total + 2),
                        (count, total, held(each)))
        score.check("it is still the same process", member.process is process and member.is_up())
        score.equal("which SIGTERM still ends", member.stop(), -signal.SIGTERM)


# Healthy clusters

def quiet(score):
    """A busy cluster that began as Go's."""
    need_newer()
    cluster = Cluster([NEWER] * 3, FLAGS + ["--snapshot-count", "200"])
    with Trials(score, cluster) as trials:
        choice, turn = random.Random(1), 0

        def churn():
            nonlocal turn
            turn += 1
            member = cluster.leader()
            for seconds in (1, 80, 10000):
                lease = member.call("Lease/LeaseGrant", TTL=seconds).ID
                member.call("KV/Put", key=b"leased/%d/%d" % (turn % 5, seconds), lease=lease)
            member.call("Lease/LeaseRevoke", ID=lease)
            member.call("Auth/UserAdd", name="user%d" % turn, password="secret")
            member.call("Auth/UserGrantRole", user="user%d" % turn, role="gardener")
            v2_put(member, "short/%d" % turn, "v", ttl=1)
            v2_put(member, "long/%d" % (turn % 3), "v%d" % turn)
            member.call("KV/Compact", revision=member.call("KV/DeleteRange", key=b"leased/%d/" % choice.randrange(5), range_end=b"leased0").header.revision)
            trials.compact()

        def compared():
            """Members compare once a second."""
            since = time.time()
            while time.time() < since + 1.5:
                churn()
                time.sleep(0.2)
        for member in cluster.members:
            churn()
            cluster.restart(member, OURS)
            compared()
        for member in cluster.members:
            member.kill()
            churn()
            if member is cluster.members[1]:
                put_many(cluster.leader(), 6000)
                churn()
            member.start()
            member.call("Maintenance/Defragment")
            compared()
        score.check("a follower got a snapshot", "applying snapshot" in log_of(cluster.members[1]))
        trials.load.stop()
        member = cluster.members[0]
        start = len(log_of(member))
        trials.compact()
        time.sleep(2.5)
        lines = [line for line in log_of(member)[start:].splitlines() if "snap" not in line and "raft log" not in line and not SLOWNESS.search(line)]
        score.check("a compaction logs two lines", len(lines) <= 2, "\n".join(lines))
        for member in cluster.members:
            score.equal(member.name + " suspects nothing", [line for line in log_of(member).splitlines() if SUSPICION.search(line)], [])
            score.equal(member.name + " tells the doctor nothing", (repair_of(member), facts(member).get("difference")), ({"count": 0}, None))
        # There is no hash at the compacted revision itself.
        member.call("KV/Put", key=b"last")
        score.check("equal hashes", cluster.is_equal())


def cost(score):
    """Steady puts, and one compaction of a million keys in their midst."""
    figures = {}
    for binary in filter(None, (os.environ.get("FORMER_ETCD"), OURS)):
        cluster = Cluster([binary] * 3, bulk.FLAGS)
        leader = cluster.leader()
        bulk.put_keys(leader, range(1_000_000), b"v" * 100)
        leader.call("KV/Compact", revision=leader.status().header.revision, physical=True, timeout=120)
        until(lambda: all("finished scheduled compaction" in log_of(member) for member in cluster.members), 60)

        def used():
            return sum(member.cpu() for member in cluster.members) / 3
        for compacts in (False, True):
            times, before, loop = scratch("times"), used(), thread_times(leader.process.pid)[0][1]
            load = subprocess.Popen(["h2load", "-D", "8", "-c", "10", "--rps", "200", "--log-file", times,
                                     *grpc_options(message("PutRequest")(key=b"steady", value=b"v" * 100)), leader.url + "/etcdserverpb.KV/Put"],
                                    stdout=subprocess.DEVNULL)
            if compacts:
                time.sleep(1)
                began = time.time()
                leader.call("KV/Compact", revision=leader.status().header.revision, physical=True, timeout=120)
                print("  the compaction took %.1f s" % (time.time() - began))
            load.wait()
            with open(times) as file:
                took = sorted(int(line.split()[2]) / 1000 for line in file)
            figures[binary, compacts] = used() - before
            print("  %s, %s: %.0f puts/s, median %.1f ms, p99 %.1f ms, longest %.1f ms, %.2f s of processor a member, %.2f s on the leader's loop" % (
                binary, "a compaction" if compacts else "no compaction", len(took) / 8, took[len(took) // 2], took[len(took) * 99 // 100], took[-1],
                figures[binary, compacts], thread_times(leader.process.pid)[0][1] - loop), flush=True)
        cluster.kill()
    score.check("a compaction of a million keys takes a member less than a second of processor", figures[OURS, True] - figures[OURS, False] < 1, figures)


def long(score):
    """Each round ends repaired or harmless. A start checks the whole store, so it shows what the running member has missed."""
    seed = int(os.environ.get("SEED", random.randrange(1 << 30)))
    choice, outcomes = random.Random(seed), {}
    print("SEED=%d" % seed, flush=True)
    with Trials(score, three()) as trials:
        for number in range(int(os.environ.get("ROUNDS", 300))):
            member, is_stopped, told = choice.choice(trials.cluster.members), choice.random() < 0.3, []
            start = len(log_of(member))

            def change(member):
                table, place = Store(member).random_place(choice)
                mask = choice.choice([1 << choice.randrange(8), choice.randrange(1, 256)])
                state = "stopped" if is_stopped else "running"
                told.append("round %d, %s, %s: byte %d of page %d ^ %d" % (number, state, table, place % PAGE, place // PAGE, mask))
                flip(store_path(member), place, mask)

            def is_sound():
                try:
                    return not member.is_up() or is_healthy(member) and trials.cluster.is_equal()
                except Exception:
                    return False
            trials.harm(member, change, is_stopped)
            until(lambda: not member.is_up() or is_healthy(member))
            for _ in range(2):
                trials.compact()
                if until(is_sound, 5):
                    break
            if not score.check(told[0] + ": it lives, with the right keys", until(is_sound, 40) and member.is_up(), log_of(member)[start:][-1500:]):
                member.kill()
                member.start()
            if not is_stopped:
                member.process.terminate()
                score.check(told[0] + ": SIGTERM ends it", until(lambda: not member.is_up()), log_of(member)[start:][-3000:])
                member.kill()
                code, stopped = member.process.returncode, len(log_of(member))
                member.start()
                score.check(told[0] + ": it starts again", until(is_sound) and member.is_up())
                # Its last commit may meet the damage.
                score.check(told[0] + ": it has stopped in order, or is repaired now", code == -signal.SIGTERM or FOUND.search(log_of(member), stopped), code)
            found = re.search(r"\| (.*)\. This member serves nobody", log_of(member)[start:])
            outcome = re.sub(r"/\S+|\b[0-9a-f]*\d[0-9a-f]*\b", "_", found[1]) if found else "harmless"
            outcomes[outcome] = outcomes.get(outcome, 0) + 1
            score.equal(told[0] + ": no alarm", alarms(trials.cluster), [])
        trials.sound("in the end", member)
    for outcome, count in sorted(outcomes.items(), key=lambda each: -each[1]):
        print("  %4d %s" % (count, outcome))


Score("self_repair").run(
    [values, rows, tables, pages, meta_pages, files, logs, superseded, snapshots, old_copy, five, learner, two_against_two, doubtful, together, witness,
     alone, go_leader,
     check_flags, lagging_voter, secure, large, kills, no_source, requests, descriptors, quiet], also={"cost": cost, "long": long})
