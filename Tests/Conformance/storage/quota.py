"""The quota: refusal when it is reached, deletes and compaction under the alarm, and the alarm's end.

Go etcd counts what the file once grew to and keeps the alarm until it is disarmed; ours counts what is in use (see
docs/differences.md), so only the refusals are compared.
"""
import re
from support.lib import *

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
QUOTA = 16 << 20


def fill(client):
    """Puts until one is refused; what it was told."""
    for n in range(200):
        answer = client.attempt("KV/Put", key=b"fill%03d" % n, value=b"v" * 200000)
        if answer[0] == "error":
            return answer
    return "never refused"


def alarms(client):
    return [(a.alarm, a.memberID) for a in client.call("Maintenance/Alarm", action=0).alarms]


def space(score):
    go, ours = (Server(binary, flags=["--quota-backend-bytes", str(QUOTA)]) for binary in (GO, OURS))
    theirs, client = Client(go.endpoint), Client(ours.endpoint)
    refusals = [fill(c) for c in (client, theirs)]
    score.equal("a put over the quota", *refusals)
    me = client.call("Maintenance/Status").header.member_id
    if OURS != GO:
        warned = "of its quota of %d bytes" % QUOTA
        score.check("it is warned of", until(lambda: warned in open(ours.log).read()))
        score.equal("the metric says so", ours.metric("etcd_server_quota_nearly_used"), 1)
    score.equal("the alarm is this member's", until(lambda: alarms(client)), [(1, me)])
    for name, method, fields in (("a small put", "KV/Put", dict(key=b"a")), ("a grant", "Lease/LeaseGrant", dict(ID=7, TTL=60)),
                                 ("a read", "KV/Range", dict(key=b"fill000", count_only=True)),
                                 ("a delete", "KV/DeleteRange", dict(key=b"fill001")),
                                 ("a compaction", "KV/Compact", dict(revision=3))):
        answers = [c.attempt(method, **fields)[:3] for c in (client, theirs)]
        score.check("%s under the alarm" % name, answers[0][0] == answers[1][0] and (answers[0][0] == "ok" or answers[0] == answers[1]), answers)
    if OURS == GO:
        return

    # A little room does not end the alarm, or it would come back at once; much does.
    client.call("KV/Compact", revision=client.call("KV/Range", key=b"x").header.revision, physical=True)
    time.sleep(2.5)
    score.equal("one value less: the alarm stands", alarms(client), [(1, me)])
    score.equal("it was warned of once", open(ours.log).read().count(warned), 1)
    client.call("KV/DeleteRange", key=b"fill", range_end=b"fill1")
    client.call("KV/Compact", revision=client.call("KV/Range", key=b"x").header.revision, physical=True)
    score.check("with room again the alarm ends by itself", until(lambda: not alarms(client)), alarms(client))
    score.equal("and puts go on", client.attempt("KV/Put", key=b"a")[0], "ok")
    score.check("the metric says so", until(lambda: ours.metric("etcd_server_quota_nearly_used") == 0))
    score.check("the log says so", "disarming NOSPACE" in open(ours.log).read())

    # What somebody raised by hand, or for another member, stands.
    client.call("Maintenance/Alarm", action=1, memberID=me, alarm=1)
    client.call("Maintenance/Alarm", action=1, memberID=77, alarm=1)
    time.sleep(2.5)
    score.equal("alarms raised by others stand", sorted(alarms(client)), sorted([(1, me), (1, 77)]))
    client.call("Maintenance/Alarm", action=2, memberID=me, alarm=1)
    client.call("Maintenance/Alarm", action=2, memberID=77, alarm=1)

    # An alarm that stands at a start was raised by the run before.
    fill(client)
    score.equal("the alarm is back", until(lambda: alarms(client)), [(1, me)])
    client.close()
    ours.stop()
    ours.start(wait=False)  # not healthy, by the alarm
    client = Client(ours.endpoint)
    client.call("KV/Range", key=b"a", timeout=20, wait=True)
    score.equal("it stands after a restart", alarms(client), [(1, me)])
    client.call("KV/DeleteRange", key=b"fill", range_end=b"fill1")
    client.call("KV/Compact", revision=client.call("KV/Range", key=b"x").header.revision, physical=True)
    score.check("and ends by itself then, too", until(lambda: not alarms(client)), alarms(client))
    client.close()


Score("quota").run([space])
