"""The volumes that each release wrote with `--join` still open as the same cluster, with the records of their recoveries.

usage: release_volumes.py [CASE ...]
       release_volumes.py write    adds the volumes of the last release to Tests/Releases
"""
import functools
import itertools
import json
import pathlib
import re
import shlex
import signal
import subprocess

import release_volumes_cases
from support import faults
from support.fleet import DEFAULT_JOIN, KEY, PATIENCE_SECONDS, SECRET, Fleet, Host, await_voters, enter
from support.lib import OURS, Client, Score, Server, scratch, until
from support.own_releases import EARLIER
from support.release_data import describe, pack, unpacked

NAMES = ("m0", "m1", "m2", "standby")


@functools.cache
def all_hosts():
    """All cases share the hosts, so that a volume is opened at the address at which it was written."""
    return [Host(name, []) for name in NAMES]


def hosts_in(place, fleet, count=len(NAMES)):
    # A case that has failed leaves them running.
    stop(all_hosts())
    fleet.hosts = all_hosts()[:count]
    fleet.publish()
    for host in fleet.hosts:
        host.command, host.volume = list(fleet.command), pathlib.Path(place, host.name)
        host.volume.mkdir(0o700, parents=True, exist_ok=True)
    return list(fleet.hosts)


def start(hosts, *flags):
    for host in hosts:
        host.start(*flags)
    return hosts


def stop(hosts, number=signal.SIGKILL):
    for host in reversed(hosts):
        host.kill(number)


def content(host):
    return {"cluster": host.status()["cluster"], "members": [line.split(", ")[:3] for line in host.must("member", "list").splitlines()],
            "keys": host.must("get", "--prefix", "k")}


def copies_set_aside(host):
    listed = json.loads(host.must("cluster", "set-aside", "list", "-w", "json", "--join-secret-file", SECRET))["copies"]
    return [{field: copy[field] for field in ("member", "name", "reason")} for copy in listed]


def reports_lost_writes(host):
    return "\netcd_server_copies_with_lost_writes 1\n" in host.get("/metrics")[1]


def hold(host, rename):
    """From its next start on, the host stops before a rename that matches. The returned file then exists."""
    pattern, reached = pathlib.Path(scratch("pattern")), pathlib.Path(scratch("reached"))
    pattern.write_text(rename)
    host.command[:0] = ["env", "LD_PRELOAD=" + faults.library("held_rename"), "HOLD_PATTERN=%s" % pattern, "HOLD_REACHED=%s" % reached]
    return reached


def confirmed_restore(host):
    """The arguments of etcdctl that take the key k back from `later` to `saved`."""
    file = scratch("snapshot")
    host.must("put", "k", "saved")
    host.must("snapshot", "save", file)
    host.must("put", "k", "later")
    printed = until(lambda: re.search("(?m)^ +etcdctl (.*--confirm.*)$", host.ctl("cluster", "restore", file, KEY)[1]), PATIENCE_SECONDS)
    return shlex.split(printed[1])


def history(host):
    return json.loads(host.get("/history")[1])["history"]


def write_volumes(fleet):
    place = scratch("release")
    *voters, standby = hosts = start(hosts_in(place, fleet))
    for host in await_voters(voters):
        host.must("put", "k/" + host.name, "written at " + host.name)
    standby.await_text("is a standby")
    describe(content(voters[0]), "-join")
    stop(hosts, signal.SIGTERM)
    pack(place, "-join")


def write_recovered(fleet):
    """The cluster was recovered from m2, which lacked a write. m0 has set its data aside and rejoined, and m1 has not run since."""
    place = scratch("release")
    rejoined, absent, survivor = await_voters(start(hosts_in(place, fleet, 3)))
    survivor.must("put", "k", "kept")
    survivor.kill(signal.SIGTERM)
    rejoined.must("put", "k", "lost")
    # The next entry records the commit index in the WAL.
    rejoined.must("lease", "grant", "1000")
    stop([rejoined, absent])
    survivor.start()
    survivor.run_printed_command("cluster recover")
    rejoined.start()
    await_voters([rejoined, survivor])
    assert until(lambda: reports_lost_writes(rejoined), PATIENCE_SECONDS), rejoined.status()
    describe({"content": content(survivor), "copies": copies_set_aside(survivor), "lostWrites": True}, "-recovered")
    stop([survivor, rejoined], signal.SIGTERM)
    pack(place, "-recovered")


def write_yielded(fleet):
    """All members were started with `--force-new-cluster`, and two of them have yielded to the third."""
    place = scratch("release")
    hosts = await_voters(start(hosts_in(place, fleet, 3)))
    stop(hosts)
    start(hosts, "--force-new-cluster")

    def waiting():
        return [host.name for host in hosts if "leads another" in str(host.status())]
    assert until(lambda: len(waiting()) == 2, PATIENCE_SECONDS), [host.status() for host in hosts]
    describe({"yielded": waiting()}, "-yielded")
    stop(hosts, signal.SIGTERM)
    pack(place, "-yielded")


def write_unmanaged(fleet):
    """m1 is a learner that runs without `--join`. Only the voter's volume is kept."""
    place = scratch("release")
    voter, learner = hosts = hosts_in(place, fleet, 2)
    fleet.publish([voter])
    await_voters(start([voter], "--cluster-size", "1"))
    voter.must("member", "add", learner.name, "--learner", "--peer-urls", "http://%s:2380" % learner.address)
    learner.command = [EARLIER, *learner.static_command()[1:]]
    learner.start("--initial-cluster-state", "existing", "--initial-cluster", ",".join("%s=http://%s:2380" % (host, host.address) for host in hosts))
    assert until(lambda: '"unmanaged":["' in (voter.volume / "member/join").read_text(), PATIENCE_SECONDS), voter.status()
    assert until(lambda: voter.status()["learners"] == [learner.name], PATIENCE_SECONDS), voter.status()
    describe(content(voter), "-unmanaged")
    voter.kill(signal.SIGTERM)
    learner.wipe()
    pack(place, "-unmanaged")


def write_restored(fleet):
    """Two voters were restored, and their witness m2 has not been added again."""
    place = scratch("release")
    *voters, witness = hosts_in(place, fleet, 3)
    fleet.publish(voters)
    first = await_voters(start(voters, "--cluster-size", "2"))[0]
    words = ["member", "add", witness.name, "--witness", "--peer-urls", "http://%s:2380" % witness.address]
    added = until(lambda: re.search('ETCD_INITIAL_CLUSTER="(.*)"', first.ctl(*words)[1]), PATIENCE_SECONDS)
    witness.command = [EARLIER, *witness.static_command()[1:]]
    witness.start("--witness", "--initial-cluster-state=existing", "--initial-cluster", added[1])
    assert until(lambda: "failure tolerance 1" in first.ctl("doctor")[1], PATIENCE_SECONDS)
    first.must(*confirmed_restore(first))
    await_voters(voters)
    witness.wipe()
    record = json.loads((first.volume / "member/join").read_text())["record"]
    assert all(record[field] for field in ("ticket", "isUncontested", "known", "dropped")) and history(first)["replaced"], record
    describe({"content": content(first), "history": history(first)}, "-restored")
    stop(voters, signal.SIGTERM)
    pack(place, "-restored")


def write_pledged(fleet):
    """m1 and m2 have stopped for a restore on m0, and all were killed before m0 had committed it."""
    place = scratch("release")
    coordinator, *others = hosts = hosts_in(place, fleet, 3)
    reached = hold(coordinator, "*/committed")
    await_voters(start(hosts))
    with subprocess.Popen(coordinator.inside(["etcdctl", *confirmed_restore(coordinator)])) as command:
        assert until(reached.exists, PATIENCE_SECONDS), coordinator.status()
        assert until(lambda: all(re.search(r'"pledges":\[\{', (host.volume / "member/join").read_text()) for host in others), PATIENCE_SECONDS)
        command.kill()
    stop(hosts)
    describe({"keys": "k\nlater\n"}, "-pledged")
    pack(place, "-pledged")


def write_uncertain(fleet):
    """A recovery has lost a write that only the former leader's WAL has. The volumes are saved before and after that member stores its finding."""
    place = scratch("release")
    hosts = await_voters(start(hosts_in(place, fleet, 3)))
    former, survivor, lost = sorted(hosts, key=lambda host: "\netcd_server_is_leader 1\n" not in host.get("/metrics")[1])
    client = Client(former.endpoint)
    client.call("KV/Put", key=b"k", value=b"kept")
    survivor.must("get", "k")
    stop([survivor, lost])
    client.attempt("KV/Put", key=b"k", value=b"only in the WAL", timeout=3)
    former.kill()
    lost.wipe()
    survivor.start()
    survivor.run_printed_command("cluster recover")
    reached = hold(former, "*/removed.*/member/lost-writes")
    former.start()
    assert until(reached.exists, PATIENCE_SECONDS), former.status()
    for kind, field in (("-uncommitted", '"uncommitted":1'), ("-uncertain", '"isCertain":false')):
        assert until(lambda field=field: field in (former.copies()[0] / "member/lost-writes").read_text(), PATIENCE_SECONDS)
        stop(hosts)
        describe({"members": [former.name, survivor.name]}, kind)
        pack(place, kind)
        start([former, survivor])
    stop(hosts)


def write():
    fleet = Fleet(command=[EARLIER, *DEFAULT_JOIN[1:]])
    write_volumes(fleet)
    write_recovered(fleet)
    write_yielded(fleet)
    write_unmanaged(fleet)
    write_restored(fleet)
    write_pledged(fleet)
    write_uncertain(fleet)
    release_volumes_cases.write()


def volumes(score):
    # The flag sets only the initial size. A directory whose record was lost would bootstrap alone, or shrink the cluster.
    fleet = Fleet("--cluster-size", "1", command=DEFAULT_JOIN)
    for name, place, expected in unpacked(score, "-join"):
        *voters, standby = hosts = hosts_in(place, fleet)
        fleet.publish([standby])
        standby.start()
        standby.await_text("has seen the cluster")
        score.check(name + ": the standby bootstraps no second cluster", not standby.has_data())
        fleet.publish()
        for host in voters:
            host.start()
        for host in await_voters(voters):
            score.equal("%s: the cluster, members and keys at %s" % (name, host), content(host), expected)
        standby.await_text("is a standby")
        score.equal(name + ": the size of the cluster", voters[0].status()["size"], 3)
        score.equal(name + ": no data was set aside", [copy for host in hosts for copy in host.copies()], [])
        for host in hosts:
            fleet.destroy(host)


def recovered(score):
    """Covers `superseded` in `member/join`, the data that was set aside, and its `set-aside.txt` and `lost-writes`."""
    fleet = Fleet(command=DEFAULT_JOIN)
    for name, place, expected in unpacked(score, "-recovered"):
        rejoined, absent, survivor = hosts = hosts_in(place, fleet, 3)
        await_voters(start([rejoined, survivor]))
        score.equal(name + ": the cluster, members and keys", content(survivor), expected["content"])
        score.equal(name + ": the copy is listed with its reason", copies_set_aside(survivor), expected["copies"])
        if expected.get("lostWrites"):
            score.check(name + ": its lost write is reported", until(lambda host=rejoined: reports_lost_writes(host), PATIENCE_SECONDS))
        absent.start()
        score.check(name + ": a member of the superseded history sets its data aside", until(absent.copies, PATIENCE_SECONDS), absent.status())
        await_voters(hosts)
        score.equal(name + ": and rejoins", content(absent)["keys"], "k\nkept\n")
        stop(hosts)
        copy = Server(OURS, data=str(rejoined.copies()[0]), flags=["--force-new-cluster"])
        score.equal(name + ": the copy has the write that the recovery lost", Client(copy.endpoint).call("KV/Range", key=b"k").kvs[0].value, b"lost")
        copy.kill()


def yielded(score):
    """Without `yieldedTo` in `member/join`, the two members would form a quorum of the former cluster."""
    fleet = Fleet(command=DEFAULT_JOIN)
    for name, place, expected in unpacked(score, "-yielded"):
        hosts = start([host for host in hosts_in(place, fleet, 3) if host.name in expected["yielded"]])
        for host in hosts:
            host.await_text("has ignored --force-new-cluster")
            score.equal("%s: %s waits for the forced member" % (name, host), host.get("/readyz")[0], 503)
        stop(hosts)


def unmanaged(score):
    """While the learner is unreachable, only `unmanaged` in `member/join` shows that it runs without `--join`. The plan then asks for more places."""
    fleet = Fleet(command=DEFAULT_JOIN)
    for name, place, expected in unpacked(score, "-unmanaged"):
        voter, = hosts = await_voters(start(hosts_in(place, fleet, 1)))
        voter.await_text("--max-learners")
        score.equal(name + ": the learner keeps its place", content(voter), expected)
        stop(hosts)


def restored(score):
    """Covers `replaced` in the history, and what a restore adds to `member/join`."""
    fleet = Fleet(command=DEFAULT_JOIN)
    for name, place, expected in unpacked(score, "-restored"):
        first, _ = hosts = await_voters(start(hosts_in(place, fleet, 2)))
        score.equal(name + ": the cluster, members and keys", content(first), expected["content"])
        score.equal(name + ": the history, with the timeline that it has replaced", history(first), expected["history"])
        score.check(name + ": the doctor misses the witness",
                    until(lambda host=first: "witness m2 has not been added again" in host.ctl("doctor")[1], PATIENCE_SECONDS))
        stop(hosts)


def pledged(score):
    """Without `pledges` in `member/join`, the two members would form a quorum although the restore may have taken place."""
    fleet = Fleet(command=DEFAULT_JOIN)
    for name, place, expected in unpacked(score, "-pledged"):
        coordinator, *others = hosts = hosts_in(place, fleet, 3)
        for host in start(others):
            host.await_text("has stopped for")
            score.equal("%s: %s waits for the coordinator" % (name, host), host.get("/readyz")[0], 503)
        coordinator.start()
        score.equal(name + ": its return withdraws the restore", content(await_voters(hosts)[1])["keys"], expected["keys"])
        stop(hosts)


def uncertain(score):
    """Covers `uncommitted` and `isCertain` in `lost-writes`."""
    fleet = Fleet(command=DEFAULT_JOIN)
    for name, place, expected in itertools.chain(unpacked(score, "-uncommitted"), unpacked(score, "-uncertain")):
        hosts = await_voters(start([host for host in hosts_in(place, fleet, 3) if host.name in expected["members"]]))
        score.check(name + ": the doctor reports a write that may have been acknowledged",
                    until(lambda host=hosts[0]: "possibly acknowledged writes" in host.ctl("doctor")[1], PATIENCE_SECONDS))
        stop(hosts)


enter()
Score("release_volumes").run([volumes, recovered, yielded, unmanaged, restored, pledged, uncertain, *release_volumes_cases.CASES], also={"write": write})
