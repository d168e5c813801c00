"""What a script asks before it stops a member: `member can-stop`, `endpoint health --cluster`, and the doctor."""
import signal

from support.clusters import STEADY, Cluster
from support.lib import GO, OURCTL, OURS, Score, need, run, until
from support.witnesses import WitnessCluster

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")
# A busy machine must not make a member unfit.
FLAGS = [*STEADY, "--unsafe-no-fsync", "--bcrypt-cost", "4"]


def ctl(member, *words):
    return run([OURCTL, "--endpoints", member.endpoint, *getattr(member, "credentials", []), *words], timeout=90)


def can_stop(member, *words):
    return ctl(member, "member", "can-stop", *words)


def witness(score):
    cluster = WitnessCluster(flags=FLAGS)
    first, _ = cluster.members
    score.equal("each voter of a healthy cluster can be stopped", [can_stop(first, name, "--wait", "60s")[0] for name in ("m0", "m1", "w")], [0] * 3)
    score.check("endpoint health lists the witness", cluster.witness.peer_url + " is healthy" in ctl(first, "endpoint", "health", "--cluster")[1])
    score.check("downgrade warns of it", until(lambda: "w is a witness" in ctl(first, "downgrade", "validate", "3.4")[2]))
    for words in ("user add root:r", "user grant-role root root", "user add other:o", "auth enable"):
        assert ctl(first, *words.split())[0] == 0
    score.equal("a package upgrade needs no user", can_stop(first, "--wait", "60s")[0], 0)
    first.credentials = ["--user", "other:o"]
    score.equal("any user will do", can_stop(first, "--wait", "60s")[:2], (0, "m0 can be stopped\n"))
    score.check("root can run the doctor at the witness, which issues no tokens",
                until(lambda: "could not check" not in (out := ctl(cluster.witness, "doctor", "--user", "root:r")[1]) and "tolerance 1" in out, 60))
    cluster.witness.kill()
    code, _, err = can_stop(first)
    score.check("without the witness a member is needed", code == 1 and "w is unfit" in err, err)
    score.equal("also without a user", can_stop(cluster.members[1])[0], 1)
    score.equal("also with --allow-outage", can_stop(first, "--allow-outage")[0], 1)
    score.equal("what is down can be stopped", can_stop(first, "w")[0], 0)
    score.equal("an unknown name is a bad argument", can_stop(first, "nobody")[0], 128)
    cluster.witness.start(wait=False)
    score.equal("--wait waits for its return", can_stop(first, "m1", "--wait", "60s")[0], 0)
    cluster.kill()
    score.equal("without an answer the result is unknown", can_stop(first)[0], 2)


def small(score):
    member, = Cluster([OURS], FLAGS).members
    score.equal("a single member is always needed", [can_stop(member)[0], can_stop(member, "--allow-outage")[0]], [1, 0])


def beside_go(score):
    cluster = Cluster([OURS, OURS, GO], FLAGS)
    first, _, original = cluster.members
    cluster.lead(original)
    score.equal("a Go leader counts as fit", can_stop(first, "--wait", "60s")[0], 0)
    score.check("the doctor states the tolerance", until(lambda: ", failure tolerance 1" in ctl(first, "doctor")[1]))
    original.process.send_signal(signal.SIGSTOP)
    score.equal("but not while it is paused", can_stop(first)[0], 1)


def hashes_after_compaction(score):
    cluster = Cluster([OURS] * 3, FLAGS)
    first = cluster.leader()
    revision = first.call("KV/Put", key=b"a").header.revision
    first.call("KV/Compact", revision=revision, physical=True)
    for member in cluster.members:
        member.call("KV/Range", key=b"a")
    out = ctl(first, "doctor", "-w", "json")[1]
    score.equal("the doctor compares hashes at the revision of a compaction", out.count('"hash":{'), 3)


Score("stop_checks").run([witness, small, beside_go, hashes_after_compaction])
