"""The volumes that each release wrote with `--join` still open as the same cluster.

usage: release_volumes.py
       release_volumes.py write    adds the volumes of the last release to Tests/Releases
"""
import pathlib
import signal

from support.fleet import JOIN, Fleet, await_voters, enter
from support.lib import Score, scratch
from support.own_releases import EARLIER
from support.release_data import describe, pack, unpacked

NAMES = ("m0", "m1", "m2", "standby")


def hosts_in(place, fleet):
    hosts = fleet.add(*NAMES, starts=False)
    for host in hosts:
        host.volume = pathlib.Path(place, host.name)
        host.volume.mkdir(0o700, parents=True, exist_ok=True)
    return hosts


def content(host):
    return {"cluster": host.status()["cluster"], "members": [line.split(", ")[:3] for line in host.must("member", "list").splitlines()],
            "keys": host.must("get", "--prefix", "k")}


def write():
    place = scratch("release")
    *voters, standby = hosts = hosts_in(place, Fleet(command=[EARLIER, *JOIN[1:]]))
    for host in hosts:
        host.start()
    for host in await_voters(voters):
        host.must("put", "k/" + host.name, "written at " + host.name)
    standby.await_text("is a standby")
    describe(content(voters[0]), "-join")
    for host in reversed(hosts):
        host.kill(signal.SIGTERM)
    pack(place, "-join")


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


enter()
Score("release_volumes").run([volumes], also={"write": write})
