"""Healthy members that reached the same state in different ways raise no alarm, and none of them is repaired."""
import urllib.request

from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster
from support.digests import check_no_alarm
from support.lib import NEWER, NEWERUTL, OURCTL, OURS, OURUTL, Client, Score, message, need, need_newer, run, scratch, until

need(OURS, "our etcd")
need_newer()


def succeed(*words: str) -> None:
    code, _, errors = run(list(words), env=PATIENT_ETCDCTL)
    assert code == 0, (words, errors)


def refused_transaction(score: Score) -> None:
    """The request never enters the log, so that Go members, which would apply it, agree too."""
    cluster = Cluster([OURS], STEADY)
    first = cluster.members[0]
    client = Client(first.endpoint)
    operation = message("RequestOp")
    read = operation(request_range=dict(key=b"k", revision=1000))
    until(lambda: "not_decided" not in first.get("/version"))
    outcome = client.attempt("KV/Txn", success=[operation(request_put=dict(key=b"refused")), read])
    score.equal("the transaction is refused", outcome[2:], ("etcdserver: mvcc: required revision is a future revision",))
    outcome = client.attempt("KV/Txn", success=[read, operation(request_put=dict(key=b"refused", lease=5))])
    score.equal("the error of a put still comes first", outcome[2:], ("etcdserver: requested lease not found",))
    cluster.add(OURS).wait_ready()
    check_no_alarm(score, "two members", cluster)
    cluster.add(NEWER).wait_ready()
    for member in cluster.members:
        score.equal(member.name + " has not applied it", member.call("KV/Range", key=b"refused").count, 0)


def learners(score: Score) -> None:
    """A member with the default --max-learners replays the additions that a member with a higher limit accepted."""
    cluster = Cluster([OURS], STEADY + ["--max-learners", "2"])
    learners = [cluster.added_id(message("MemberAddRequest")(peerURLs=["http://127.0.0.1:%d" % port], isLearner=True)) for port in (1, 2)]
    for learner in learners:
        cluster.retry("Cluster/MemberRemove", message("MemberRemoveRequest")(ID=learner))
    cluster.flags = STEADY
    cluster.add(OURS).wait_ready()
    for member in cluster.members:
        urllib.request.urlopen(urllib.request.Request(member.url + "/v2/keys/queue", b"value=v"), timeout=30).close()
    check_no_alarm(score, "in-order keys, whose names count the changes of members", cluster)


def state_of_go(score: Score) -> None:
    """Go 3.5 writes the store and a snapshot of one member. The other member replays the log."""
    cluster = Cluster([NEWER], STEADY + ["--enable-v2"])
    first = cluster.members[0]
    first.call("Auth/RoleAdd", name="tenants")
    for number in [number * 7 % 11 for number in range(11)] + [3, 4, 5, 6]:
        for end in (b"", b"/t%d0" % number):
            first.call("Auth/RoleGrantPermission", name="tenants", perm=dict(key=b"/t%d/" % number, range_end=end, permType=2 if end else 0))
    for path, text in (("cut", "%E2%82"), ("%F0%9F%98/inner", "v"), ("%FF", "1"), ("%FE", "2")):
        request = urllib.request.Request(first.url + "/v2/keys/" + path, b"value=" + text.encode(), method="PUT")
        urllib.request.urlopen(request, timeout=30).close()
    cluster.add(OURS).wait_ready()
    first.flags = ["--snapshot-count", "1"]
    cluster.restart(first, NEWER)
    first.flags = []
    cluster.restart(first, OURS)
    permissions = [str(member.call("Auth/RoleGet", role="tenants").perm) for member in cluster.members]
    score.check("the members store the permissions differently", permissions[0] != permissions[1])
    values = [member.get("/v2/keys/cut") for member in cluster.members]
    score.check("and the invalid text", values[0] != values[1], values)
    check_no_alarm(score, "after Go", cluster)


def two_restore_tools(score: Score) -> None:
    """HashKV is equal as well, which etcd's own checks and Go members rely on."""
    cluster = Cluster([OURS] * 2, STEADY)
    snapshot = scratch("snapshot")
    cluster.leader().call("KV/Put", key=b"k", value=b"v")
    succeed(OURCTL, "--endpoints", cluster.leader().endpoint, "snapshot", "save", snapshot)
    cluster.kill()
    for member, tool in zip(cluster.members, (NEWERUTL, OURUTL)):
        member.data = scratch("data")
        succeed(tool, "snapshot", "restore", snapshot, "--name", member.name, "--data-dir", member.data, "--initial-cluster", cluster.initial,
                "--initial-advertise-peer-urls", member.peer_url, "--bump-revision", "1000", "--mark-compacted")
        member.start(wait=False)
    for member in cluster.members:
        member.wait_ready()
    check_no_alarm(score, "restored", cluster)
    cluster.add(NEWER).wait_ready()
    cluster.leader().call("KV/Put", key=b"last")
    score.check("HashKV is equal, also on a Go member that joins", cluster.is_equal(), cluster.hashes())
    for member in cluster.members:
        keys = [pair.key for pair in member.call("KV/Range", key=b"\0", range_end=b"\0").kvs]
        score.equal(member.name + " shows no marker", keys, [b"compaction", b"k", b"last"])


Score("false_alarms").run([refused_transaction, learners, state_of_go, two_restore_tools])
