"""--leader-priority: who leads, and when a leader hands over.

usage: leader_priority.py [case ...]
The case `once_a_minute` runs only when it is named.
"""
import os
import signal
import time

from support.clusters import STEADY_UNLESS_TIMED, Load
from support.lib import OURS, Client, Score, need, pb, run, until
from support.witnesses import WitnessCluster, facts, log_of

HANDS_OVER = "which has a higher --leader-priority"


def with_priorities(*priorities, **options):
    own = {"m%d" % number: ["--leader-priority", str(priority)] for number, priority in enumerate(priorities)}
    return WitnessCluster([OURS] * len(priorities), STEADY_UNLESS_TIMED, own=own, **{"witness": False, **options})


def leads(member):
    status = member.status()
    return status.leader == status.header.member_id


def restart(member, priority):
    member.kill()
    member.flags += ["--leader-priority", str(priority)]
    member.start()


def highest(score):
    """Soon after a start the highest priority leads, with one transfer at most. Writers do not notice."""
    cluster = with_priorities(1, 5, 9)
    load = Load(cluster)
    score.check("the highest leads", until(lambda: leads(cluster.members[2]), 60), cluster.tails())
    score.check("writes go on", load.resumes(), cluster.tails())
    load.stop()
    score.equal("without an error or a loss", (load.errors, load.lost(cluster.members[2])), ([], {}))
    score.check("no other member got it on the way", sum(log_of(member).count(HANDS_OVER) for member in cluster.members) <= 1, cluster.tails())
    score.equal("/diagnosis has the priorities", [facts(member)["leaderPriority"] for member in cluster.members], [1, 5, 9])
    code, _, err = run(cluster.members[0].arguments() + ["--leader-priority", "-1"])
    score.check("a negative one is refused", code == 1 and "--leader-priority must not be negative" in err, err)


def unfit(score):
    """A member that stands still, or answers heartbeats without getting entries, does not get the leadership. The next best does."""
    cluster = with_priorities(*[1] * 5, relayed=True)
    leader = cluster.leader()
    frozen, lagging, fit, _ = [member for member in cluster.members if member is not leader]
    restart(frozen, 9)
    os.kill(frozen.process.pid, signal.SIGSTOP)
    restart(lagging, 8)
    # Entries come on a stream of their own, which the follower opens. Without one they are posted.
    for member, request in [(leader, b"/raft/stream/msgapp/%x" % lagging.member_id), (lagging, b"post /raft")]:
        cluster.relays[cluster.members.index(member)].lost_request = request
    # That stream times out after five seconds. The entry must not arrive on any other connection either.
    for member, request in [(leader, b"/raft/stream/message/%x" % lagging.member_id), (lagging, b"")]:
        cluster.relays[cluster.members.index(member)].lost_content = (request, b"withheld")
    leader.call("KV/Put", key=b"withheld")
    restart(fit, 2)
    score.check("the best healthy member leads", until(lambda: leads(fit), 60), cluster.tails())
    score.equal("no other was asked", log_of(leader).count(HANDS_OVER), 1)


def never(score):
    """Priority 0 leads only if no other log can win, and hands over as soon as it can."""
    cluster = with_priorities(1, 0, 1)
    first, reluctant, behind = cluster.members
    cluster.lead(first)
    score.equal("move-leader is refused", Client(first.endpoint).attempt("Maintenance/MoveLeader", targetID=reluctant.member_id),
                ("error", 9, "etcdserver: m1 has --leader-priority 0 and does not lead"))
    cluster.settle()
    first.kill()
    score.check("with an equal log the other member is elected", cluster.leader() is behind and "became leader" not in log_of(reluctant), cluster.tails())
    first.start()
    cluster.lead(first)
    behind.kill()
    first.call("KV/Put", key=b"late")
    first.kill()
    behind.start(wait=False)
    score.check("it leads when only its log can win", until(lambda: "became leader" in log_of(reluctant), 60), cluster.tails())
    score.check("and hands over, although the last transfer was within a minute", until(lambda: leads(behind), 60), cluster.tails())
    score.equal("the new leader has the write", behind.call("KV/Range", key=b"late").count, 1)


def graceful(score):
    """A leader that is stopped chooses the highest priority, and never the witness."""
    cluster = with_priorities(3, 3, 0, 1, witness=True)
    first, second = cluster.members[:2]
    for leader, successor in [(first, second), (second, first)]:
        cluster.lead(leader)
        cluster.settle()
        term = leader.status().raftTerm
        leader.stop()
        score.equal("%s leads in the next term" % successor.name, (cluster.leader().name, successor.status().raftTerm), (successor.name, term + 1))
        leader.start()


def once_a_minute(score):
    """After a transfer the leadership stays for a minute. Then it returns to the higher priority."""
    cluster = with_priorities(1, 2, witness=True)
    low, high = cluster.members
    assert until(lambda: leads(high), 60), cluster.tails()
    began = time.time()
    cluster.lead(low)
    score.check("it returns", until(lambda: leads(high), 120), cluster.tails())
    score.check("after a minute", time.time() - began >= 60, time.time() - began)
    score.budget("and no later than 70 s", time.time() - began < 70, time.time() - began)


if __name__ == "__main__":
    need(OURS, "our etcd")
    pb()
    Score("leader_priority").run([never, unfit, highest, graceful], also={"once_a_minute": once_a_minute})
