"""Our members beside Go etcd 3.5 and its clients: what only shows with both at once.

usage: beside_35.py [hashes|client_hashes|emptied_store|learners] ...
"""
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


if __name__ == "__main__":
    pb()
    Score("beside_35").run([hashes, client_hashes, emptied_store, learners], sys.argv[1:])
