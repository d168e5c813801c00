"""The volumes that each release wrote with `--join` still open as the same cluster, with the records of their recoveries.

usage: release_volumes.py [CASE ...]
       release_volumes.py write    adds the volumes of the last release to Tests/Releases
"""
import functools
import json
import pathlib
import signal

import release_volumes_cases
from support.fleet import JOIN, PATIENCE_SECONDS, SECRET, Fleet, Host, await_voters, enter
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


def write():
    fleet = Fleet(command=[EARLIER, *JOIN[1:]])
    write_volumes(fleet)
    write_recovered(fleet)
    write_yielded(fleet)
    write_unmanaged(fleet)
    release_volumes_cases.write()


def volumes(score):
    # The flag sets only the initial size. A directory whose record was lost would bootstrap alone, or shrink the cluster.
    fleet = Fleet("--cluster-size", "1")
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
    fleet = Fleet()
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
    fleet = Fleet()
    for name, place, expected in unpacked(score, "-yielded"):
        hosts = start([host for host in hosts_in(place, fleet, 3) if host.name in expected["yielded"]])
        for host in hosts:
            host.await_text("has ignored --force-new-cluster")
            score.equal("%s: %s waits for the forced member" % (name, host), host.get("/readyz")[0], 503)
        stop(hosts)


def unmanaged(score):
    """While the learner is unreachable, only `unmanaged` in `member/join` shows that it runs without `--join`. The plan then asks for more places."""
    fleet = Fleet()
    for name, place, expected in unpacked(score, "-unmanaged"):
        voter, = hosts = await_voters(start(hosts_in(place, fleet, 1)))
        voter.await_text("--max-learners")
        score.equal(name + ": the learner keeps its place", content(voter), expected)
        stop(hosts)


enter()
Score("release_volumes").run([volumes, recovered, yielded, unmanaged, *release_volumes_cases.CASES], also={"write": write})
