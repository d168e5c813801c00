"""Running clusters that change from one program to the other, member by member, while clients write.

usage: migration.py [part ...]

Go etcd 3.4 and 3.5 become ours and Go's again. No application sees an error, nothing acknowledged is lost, and the keys are equal at each
step.
"""
from support.clusters import *

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
need_newer()
NAMES = {OURS: "ours", GO: "Go 3.4", NEWER: "Go 3.5"}


def version(member):
    return json.loads(member.get("/version"))["etcdcluster"]


def reaches(score, cluster, name, expected):
    """All members agree on a cluster version."""
    agreed = until(lambda: {version(m) for m in cluster.up()} == {expected}, 60)
    score.check("%s: the cluster version is %s" % (name, expected), agreed, {m.name: version(m) for m in cluster.up()})


def replace(score, cluster, old, kind, name):
    """A new member joins as a learner, is promoted, and the old one is removed: no vote is missing at any time."""
    new = cluster.add(kind, learner=True)
    learners = []
    until(lambda: learners.extend(m.ID for m in old.call("Cluster/MemberList").members if m.isLearner) or learners)
    cluster.retry("Cluster/MemberPromote", message("MemberPromoteRequest")(ID=learners[0]), 40)
    new.wait_ready(40)
    # A member counts as connected after five seconds: before, the next change would be refused.
    time.sleep(5.5)
    cluster.remove(old)
    time.sleep(0.5)
    old.kill()
    cluster.leader()
    score.check("%s: HashKV is equal with %s" % (name, new.name), cluster.is_equal(), cluster.hashes())


def change(score, cluster, kind, name):
    while any(m.binary != kind for m in cluster.members):
        replace(score, cluster, next(m for m in cluster.members if m.binary != kind), kind, name)


def there_and_back(score, original, way_back=()):
    cluster = Cluster([original] * 3)
    load = Application(cluster)
    try:
        there, back = "%s to ours" % NAMES[original], "ours to %s" % NAMES[original]
        change(score, cluster, OURS, there)
        reaches(score, cluster, there, "3.5.0")
        for request in way_back:
            cluster.retry("Maintenance/Downgrade", message("DowngradeRequest")(**request))
        change(score, cluster, original, back)
        load.stop()
        score.check("%s and back: no application sees an error in %d puts" % (there, load.count), not load.errors, load.errors[:3])
        for member in cluster.members:
            score.check("%s and back: nothing is lost on %s" % (there, member.name), not load.lost(member), load.lost(member))
    finally:
        load.stop()
        cluster.kill()


def from_34(score):
    """Go 3.4 → ours → Go 3.4. The way back begins with a downgrade."""
    there_and_back(score, GO, [dict(action=1, version="3.4")])


def from_35(score):
    """Go 3.5 → ours → Go 3.5."""
    there_and_back(score, NEWER)


def leaders(score):
    """A mixed cluster whose leaders are killed, of either kind."""
    for original in (GO, NEWER):
        cluster = Cluster([original, OURS, original, OURS, OURS], STEADY)
        load = Application(cluster)
        try:
            name = "ours and %s" % NAMES[original]
            reaches(score, cluster, name, "3.4.0" if original == GO else "3.5.0")
            for kind in (original, OURS, original, OURS):
                leader = cluster.leader()
                if leader.binary != kind:
                    target = next(m for m in cluster.members if m.binary == kind)
                    leader.call("Maintenance/MoveLeader", targetID=target.member_id)
                    leader = cluster.leader()
                score.check("%s: one of %s leads" % (name, NAMES[kind]), leader.binary == kind, cluster.tails())
                leader.kill()
                score.check("%s: writes go on without it" % name, load.resumes(), cluster.tails())
                leader.start()
                leader.wait_ready(40)
                score.check("%s: HashKV is equal with it again" % name, cluster.is_equal(), cluster.hashes())
            load.stop()
            score.check("%s: no application sees an error in %d puts" % (name, load.count), not load.errors, load.errors[:3])
            for member in cluster.members:
                score.check("%s: nothing is lost on %s" % (name, member.name), not load.lost(member), load.lost(member))
        finally:
            load.stop()
            cluster.kill()


def downgrades(score):
    """The call's errors are those of Go 3.5, except where 3.7 differs (operations/deployments.py).
    A cluster is taken down, stays down through restarts, and comes up again."""
    validate, enable, cancel = 0, 1, 2
    go, ours = Server(NEWER), Server(OURS)
    try:
        for member in (go, ours):
            until(lambda: version(member) == "3.5.0")
        pages = [urllib.request.urlopen("http://127.0.0.1:%d/downgrade/enabled" % m.peer, timeout=5).read() for m in (ours, go)]
        score.equal("/downgrade/enabled of the peer port", *pages)
        for request in [dict(action=validate, version="3"), dict(action=validate, version="x.y"), dict(action=validate, version="3.5"),
                        dict(action=validate, version="3.3"), dict(action=validate, version="3.7.0"), dict(action=7),
                        dict(action=validate, version="3.4"), dict(action=validate, version="3.4.9"), dict(action=enable, version="3.3.0"),
                        dict(action=enable, version="3.4")]:
            answers = [Client(m.endpoint).attempt("Maintenance/Downgrade", message("DowngradeRequest")(**request), timeout=30) for m in (ours, go)]
            if "timed out" in str(answers[1]):
                # Go 3.5 begins the downgrade, and never answers.
                answers[1] = "ok", message("DowngradeResponse")(header=answers[0][1].header, version="3.5.0")
            if answers[1][0] == "ok":
                answers[1][1].version = answers[1][1].version.removesuffix(".0")
            score.equal("Downgrade %r" % request, *[plain(a[1]) if a[0] == "ok" else a for a in answers])
        score.equal("it is down at once", version(ours), "3.4.0")
        again = Client(ours.endpoint).attempt("Maintenance/Downgrade", message("DowngradeRequest")(action=enable, version="3.4"))
        score.equal("a second downgrade is refused", again[0], "error")
        ours.stop()
        ours.start()
        time.sleep(6)  # longer than a round of the leader's, which would take it up again
        score.equal("it stays down after a restart", version(ours), "3.4.0")
        cancelled = Client(ours.endpoint).attempt("Maintenance/Downgrade", message("DowngradeRequest")(action=cancel))
        score.check("it can be cancelled", cancelled[0] == "ok", cancelled)
        score.check("it comes up again", until(lambda: version(ours) == "3.5.0"), version(ours))
        low = Server(OURS, flags=["--initial-cluster-version", "3.4"])
        until(lambda: version(low) != "not_decided")
        time.sleep(6)
        score.equal("a cluster begins at 3.4 and stays there", version(low), "3.4.0")
    finally:
        go.kill()
        ours.kill()


def held(score):
    """A cluster of 3.4 stays one while its last Go member is replaced. Go members of 3.5 would not stay down, so they come first."""
    downgrade = message("DowngradeRequest")
    cluster = Cluster([OURS, NEWER], STEADY)
    try:
        reaches(score, cluster, "ours and Go 3.5", "3.5.0")
        refused = Client(cluster.members[0].endpoint).attempt("Maintenance/Downgrade", downgrade(action=1, version="3.4"))
        score.check("not with a Go member of 3.5", refused[:2] == ("error", 9) and "replace it first" in refused[2], refused)
    finally:
        cluster.kill()
    cluster = Cluster([OURS, GO, OURS], STEADY)
    try:
        reaches(score, cluster, "ours and Go 3.4", "3.4.0")
        ours = next(m for m in cluster.members if m.is_ours)
        ours.call("Maintenance/Downgrade", action=1, version="3.4")
        replace(score, cluster, cluster.members[1], OURS, "held")
        time.sleep(5)
        reaches(score, cluster, "held", "3.4.0")
        cluster.retry("Maintenance/Downgrade", downgrade(action=2))
        reaches(score, cluster, "no longer held", "3.5.0")
    finally:
        cluster.kill()


def users(score):
    """Authentication in a cluster of ours and Go 3.5: users, roles and rights made at any member hold at all, and survive a change of leader."""
    cluster = Cluster([NEWER, OURS, OURS], flags=STEADY + ["--bcrypt-cost", "4"])
    try:
        ids = [m.member_id for m in cluster.members]
        clients = [Client(m.endpoint) for m in cluster.members]
        # Before it, members of ours name their tokens as 3.4 does.
        until(lambda: all(version(m) == "3.5.0" for m in cluster.members))
        for turn, client in enumerate(clients):
            name = "u%d" % turn
            client.call("Auth/UserAdd", name=name, password="secret")
            client.call("Auth/RoleAdd", name=name)
            client.call("Auth/RoleGrantPermission", name=name, perm=message("Permission")(permType=2, key=b"%d/" % turn, range_end=b"%d0" % turn))
            client.call("Auth/UserGrantRole", user=name, role=name)
        clients[0].call("Auth/UserAdd", name="root", password="root")
        clients[1].call("Auth/RoleAdd", name="root")
        clients[2].call("Auth/UserGrantRole", user="root", role="root")
        clients[1].call("Auth/AuthEnable")
        for _ in cluster.members:
            for turn in range(3):
                for signer in clients:
                    token = signer.call("Auth/Authenticate", name="u%d" % turn, password="secret").token
                    metadata = (("token", token),)
                    put = message("PutRequest")(key=b"%d/k" % turn, value=b"1")
                    for client in clients:
                        # Go 3.5 does not wait until the sign-in is applied at the other member.
                        good = until(lambda: client.attempt("KV/Put", put, metadata=metadata)[0] == "ok")
                        score.check("a token of u%d is good at all members" % turn, good)
                    refused = signer.attempt("KV/Put", key=b"x", value=b"1", metadata=metadata)
                    score.equal("u%d writes only its own keys" % turn, refused[:2], ("error", 7))
            leader = Client(cluster.members[0].endpoint).call("Maintenance/Status", metadata=login(cluster.members[0])).leader
            place = ids.index(leader)
            clients[place].call("Maintenance/MoveLeader", targetID=ids[(place + 1) % 3], metadata=login(cluster.members[place]))
        revisions = {m.name: Client(m.endpoint).call("Auth/AuthStatus", metadata=login(m)).authRevision for m in cluster.members}
        score.check("all have one revision of users and roles", len(set(revisions.values())) == 1, revisions)
    finally:
        cluster.kill()


def login(member):
    """Metadata of a call as root."""
    return (("token", Client(member.endpoint).call("Auth/Authenticate", name="root", password="root").token),)


if __name__ == "__main__":
    Score("migration").run([from_34, from_35, leaders, downgrades, held, users])
