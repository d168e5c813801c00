"""Our members beside Go etcd 3.5 and its clients: what only shows with both at once.

usage: beside_35.py [hashes|client_hashes|emptied_store|learners|permissions|nested_puts] ...
"""
import random
from support.clusters import *

need(OURS, "our etcd")
need_newer()
CHECKED = re.compile(r"successfully checked (the )?hash .*on (the )?whole cluster")


def hashes(score):
    """The hash of a compaction is the same on members of both kinds, whoever leads and asks."""
    cluster = Cluster([OURS, NEWER, OURS], flags=STEADY + ["--experimental-compact-hash-check-enabled", "--experimental-compact-hash-check-time", "1s"])
    keys = Client(cluster.members[0].endpoint)
    for member in cluster.members[:2]:
        leader = cluster.leader()
        if leader is not member:
            leader.call("Maintenance/MoveLeader", targetID=member.member_id)
            score.check("%s leads" % member.binary, until(lambda: cluster.leader() is member))
        for number in range(20):
            keys.call("KV/Put", key=b"k%d" % (number % 5), value=b"%d" % number)
        deleted = keys.call("KV/DeleteRange", key=b"k1").header.revision
        keys.call("KV/Put", key=b"k0", value=b"last")
        keys.call("KV/Compact", revision=deleted, physical=True)
        score.check("the hashes at %d, asked for by %s" % (deleted, member.binary),
                    until(lambda: any(CHECKED.search(line) and str(deleted) in line for line in open(member.log, errors="replace")), 30), member.tail(8))
    found = {str(member.call("Maintenance/HashKV", revision=deleted).hash) for member in cluster.members}
    score.equal("HashKV still knows it", len(found), 1)
    score.equal("no alarm", list(keys.call("Maintenance/Alarm").alarms), [])
    cluster.kill()


def client_hashes(score):
    """Without any flag, clients get the hash of a compaction from both kinds of members."""
    cluster = Cluster([OURS, NEWER, OURS], flags=STEADY)
    first = cluster.members[0]

    def hashes_at(revision):
        replies = [member.call("Maintenance/HashKV", revision=revision) for member in cluster.members]
        return {(reply.hash, reply.compact_revision) for reply in replies}

    def compact(revision, count):
        first.call("KV/Compact", revision=revision, physical=True)
        assert until(lambda: all(open(member.log).read().count("storing new hash") == count for member in cluster.members), 60), cluster.tails()

    assert until(lambda: all('"etcdcluster":"3.5' in run(["curl", "-s", member.url + "/version"])[1] for member in cluster.members), 60)
    compact(0, 1)
    for count in (2, 3):
        for number in range(5):
            revision = first.call("KV/Put", key=b"key", value=b"%d" % number).header.revision
        cluster.catch_up()
        before = first.call("Maintenance/HashKV", revision=revision)
        score.equal("revision 0 is the newest, also after a compaction at 0", first.call("Maintenance/HashKV").hash, before.hash)
        compact(revision, count)
        score.equal("all members return the hash from before the compaction", hashes_at(revision), {(before.hash, before.compact_revision)})
    cluster.kill()


def emptied_store(score):
    """A compaction that leaves no key raises no alarm, whoever leads, and clients get the same hash from both kinds of members."""
    for binaries in ([OURS, NEWER], [NEWER, OURS]):
        cluster = Cluster(binaries, flags=STEADY + ["--experimental-compact-hash-check-enabled", "--experimental-compact-hash-check-time", "200ms"])
        leader = cluster.members[0]
        cluster.lead(leader)
        for count, method in enumerate(("KV/Put", "KV/DeleteRange"), 1):
            revision = leader.call(method, key=b"key").header.revision
            leader.call("KV/Compact", revision=revision, physical=True)
            assert until(lambda: all(open(member.log).read().count("storing new hash") == count for member in cluster.members), 60), cluster.tails()
        score.equal("clients get one hash", len({member.call("Maintenance/HashKV", revision=revision).hash for member in cluster.members}), 1)
        # A skipped check leaves no event to wait for.
        score.check("no alarm while %s leads" % leader.binary, not until(lambda: list(leader.call("Maintenance/Alarm").alarms), 3), leader.tail(8))
        cluster.kill()


def learners(score):
    """A client whose endpoints include a learner goes on to another member: by code 14 until 3.5, by code 9 since 3.6."""
    cluster = Cluster([OURS])
    learner = cluster.add(OURS, learner=True)
    client = Client(learner.endpoint)
    client.call("Maintenance/Status", wait=True, timeout=30)
    assert until(lambda: learner.status().isLearner), learner.tail()
    for version, code in ((None, 14), ("3.4", 14), ("3.5", 14), ("3.6", 9), ("3.7", 9)):
        try:
            client.call("KV/Put", key=b"a", metadata=version and (("client-api-version", version),))
            score.check("a learner refuses a put", False)
        except client.grpc.RpcError as error:
            score.equal("the code for a client of %s" % version, (error.code().value[0], error.details()), (code, "etcdserver: rpc not supported for learner"))
    both = "%s,%s" % (learner.endpoint, cluster.members[0].endpoint)
    done = [run([NEWERCTL, "--endpoints", both, "put", "k", str(n)], env=PATIENT_ETCDCTL)[:2] for n in range(10)]
    score.equal("puts of etcdctl 3.5", done, [(0, "OK\n")] * 10)
    cluster.kill()


BOUNDS = [bytes([letter]) + rest for letter in b"abcdefgh" for rest in (b"", b"\0", b"m")] + [b"\0"]


def random_range(dice):
    """One key, an open range, or any two bounds, so that about a third of the ranges end at or before their first key."""
    return dict(key=dice.choice(BOUNDS), range_end=dice.choice([b"", b"\0"] + [dice.choice(BOUNDS)] * 6))


def add_random_user(client, name, dice):
    """The user may write its own name. A role has at most twelve permissions, which Go sorts stably."""
    client.call("Auth/UserAdd", name=name, password="pw")
    for number in range(dice.randint(1, 3)):
        role = "%s-%d" % (name, number)
        client.call("Auth/RoleAdd", name=role)
        client.call("Auth/UserGrantRole", user=name, role=role)
        client.call("Auth/RoleGrantPermission", name=role, perm=dict(permType=1, key=name.encode()))
        for _ in range(dice.randrange(12)):
            first = dice.randrange(len(BOUNDS) - 5)
            keys = random_range(dice) if dice.random() < 0.2 else dict(key=BOUNDS[first], range_end=BOUNDS[first + dice.randint(1, 4)])
            # Our member must keep a range without a key out of the log: Go etcd 3.4.23 would store it.
            client.attempt("Auth/RoleGrantPermission", name=role, perm=dict(permType=dice.choice([0, 1, 2, 2, 2]), **keys))


def random_transaction(dice, user, may_nest):
    """A put whose fate depends on the permission for one random range."""
    deletion = dict(request_delete_range=dict(prev_kv=dice.random() < 0.3, **random_range(dice)))
    forms = [dict(success=[deletion]), dict(failure=[deletion]), dict(compare=[random_range(dice)])]
    if may_nest:
        forms.append(dict(success=[dict(request_txn=dice.choice(forms + [dict(success=[dict(request_range=random_range(dice))])]))]))
    request = message("TxnRequest")(**dice.choice(forms))
    request.success.add().request_put.key = user.encode()
    return request


def permissions(score):
    """Random permissions and ranges: both kinds of members reach the same verdicts and keep the same data, whichever gets the request."""
    for seed, go in enumerate((GO, NEWER)):
        dice = random.Random(seed)
        cluster = Cluster([OURS, go], flags=STEADY + ["--bcrypt-cost", "4"])
        clients = [Client(member.endpoint) for member in cluster.members]
        users = ["user%d" % number for number in range(8)]
        for user in users:
            add_random_user(clients[0], user, dice)
        clients[0].call("Auth/UserAdd", name="root", password="pw")
        clients[0].call("Auth/UserGrantRole", user="root", role="root")
        roles = clients[0].call("Auth/RoleList").roles
        stored = [[list(client.call("Auth/RoleGet", role=role).perm) for role in roles] for client in clients]
        score.equal("%s: the stored permissions" % go, *stored)
        clients[1].call("Auth/AuthEnable")
        differences, verdicts = [], set()
        for user in users:
            token = (("token", clients[1].call("Auth/Authenticate", name=user, password="pw").token),)
            calls = [("KV/Range", message("RangeRequest")(serializable=True, **random_range(dice))) for _ in range(60)]
            # Go etcd 3.4.23 does not check nested transactions.
            calls += [("KV/Txn", random_transaction(dice, user, may_nest=go == NEWER)) for _ in range(15)]
            for method, request in calls:
                answers = [client.attempt(method, request, metadata=token) for client in clients]
                ours, theirs = ("ok" if answer[0] == "ok" else answer[2] for answer in answers)
                verdicts.add(theirs)
                if ours != theirs:
                    differences.append((user, str(request), ours, theirs))
        score.equal("%s: differing verdicts" % go, differences[:3], [])
        score.equal("%s: both verdicts occur" % go, verdicts, {"ok", "etcdserver: permission denied"})
        clients[1].call("Auth/AuthDisable", metadata=(("token", clients[1].call("Auth/Authenticate", name="root", password="pw").token),))
        assert until(lambda ours=clients[0]: ours.attempt("KV/Range", key=b"a")[0] == "ok"), "authentication stays enabled"
        score.check("%s: the data is equal" % go, cluster.is_equal(), cluster.hashes())
        cluster.kill()


def nested_puts(score):
    """Go etcd before 3.5.33 applies nested puts during the NOSPACE alarm."""
    request = message("TxnRequest")(success=[dict(request_txn=dict(success=[dict(request_put=dict(key=b"nested"))]))])
    for go in (GO, NEWER):
        cluster = Cluster([OURS, go], flags=STEADY)
        clients = [Client(member.endpoint) for member in cluster.members]
        assert until(lambda cluster=cluster: re.search(r'"etcdcluster":"3\.[45]', cluster.members[0].get("/version"))), cluster.tails()
        clients[0].call("Maintenance/Alarm", action=1, memberID=cluster.members[1].member_id, alarm=1)
        score.equal("%s: ours refuses them" % go, clients[0].attempt("KV/Txn", request)[:2], ("error", 8))
        score.equal("%s: and no member applies them" % go, [client.call("KV/Range", key=b"nested").count for client in clients], [0, 0])
        if go == GO:
            clients[1].call("KV/Txn", request)
            score.equal("those that 3.4 accepts are applied by all", [client.call("KV/Range", key=b"nested").count for client in clients], [1, 1])
        cluster.kill()


if __name__ == "__main__":
    pb()
    Score("beside_35").run([hashes, client_hashes, emptied_store, learners, permissions, nested_puts], sys.argv[1:])
