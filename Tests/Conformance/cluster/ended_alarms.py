"""An alarm ends with its cause, also if its member cannot disarm it.

usage: ended_alarms.py [CASE ...]
"""
import shutil

from support.clusters import STEADY, Cluster
from support.lib import OURCTL, OURS, OURUTL, Client, Score, Server, run, scratch, until

ACTIVATE, NOSPACE, CORRUPT = 1, 1, 2
# An operator may stop all writes with an ID that no member has.
STRANGER = 77


def alarms(member):
    return sorted((alarm.memberID, alarm.alarm) for alarm in member.call("Maintenance/Alarm", wait=True).alarms)


def raise_alarm(member, member_id, kind):
    member.call("Maintenance/Alarm", action=ACTIVATE, memberID=member_id, alarm=kind)


def former_leader(score):
    cluster = Cluster([OURS] * 3, STEADY)
    leader = cluster.leader()
    other = next(member for member in cluster.members if member is not leader)
    raise_alarm(leader, STRANGER, NOSPACE)
    raise_alarm(leader, leader.member_id, NOSPACE)
    leader.stop()
    score.check("the next leader ends only its predecessor's alarm", until(lambda: alarms(other) == [(STRANGER, NOSPACE)], 60), other.tail())


def removed_member(score):
    cluster = Cluster([OURS] * 3, STEADY)
    leader = cluster.leader()
    gone, staying = (member for member in cluster.members if member is not leader)
    for member in (gone, staying):
        raise_alarm(leader, member.member_id, CORRUPT)
    raise_alarm(leader, gone.member_id, NOSPACE)
    assert until(lambda: run([OURCTL, "--endpoints", leader.endpoint, "member", "remove", "%x" % gone.member_id])[0] == 0, 60)
    score.check("its alarms end, and the others stay", until(lambda: alarms(leader) == [(staying.member_id, CORRUPT)], 60), leader.tail())


def restored(score):
    server, file = Server(OURS), scratch("snapshot")
    client = Client(server.endpoint)
    raise_alarm(client, client.call("Maintenance/Status").header.member_id, NOSPACE)
    assert run([OURCTL, "--endpoints", server.endpoint, "snapshot", "save", file])[0] == 0
    server.stop()
    shutil.rmtree(server.data)
    assert run([OURUTL, "snapshot", "restore", file, "--data-dir", server.data, "--initial-cluster-token", "another"])[0] == 0
    server.start()
    score.check("the restored cluster accepts writes", until(lambda: client.attempt("KV/Put", key=b"k")[0] == "ok", 60), server.tail())
    raise_alarm(client, STRANGER, NOSPACE)
    server.stop()
    server.start(wait=False)
    assert until(lambda: client.attempt("KV/Range", key=b"k")[0] == "ok", 60), server.tail()
    score.check("an operator's alarm outlasts a restart", not until(lambda: not alarms(client), 4), server.tail())


Score("ended_alarms").run([former_leader, removed_member, restored])
