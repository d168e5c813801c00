"""Faults that an open file, a proxy's memory or a lack of permissions could hide from the health checks.

usage: hidden_faults.py [case ...]
"""
import contextlib
import glob
import os
import re
import shutil

import grpc

from support import originals
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster, Load
from support.damage import store_path
from support.faults import Faults
from support.fronts import FrontProcess, etcd_proxy, fetch, proxy
from support.lib import GO, OURCTL, OURS, Score, free_port, need, run, scratch, until
from support.mounts import may_mount, mounted
from support.user_setup import enable_users
from support.witnesses import WitnessCluster

need(OURS, "our etcd")


def ctl(server, words, env=None):
    code, out, err = run([OURCTL, "--endpoints", server.endpoint, *words.split()], timeout=60, env=env)
    return code, out + err


def health(server, query=""):
    return fetch("http://%s/health%s" % (server.endpoint, query), timeout=30)[1]


def expect(score, title, server, text, query=""):
    score.check(title, until(lambda: text in health(server, query), 30), health(server, query))


def doctor(server, user, finding):
    """The first report with this finding. During an election nobody can authenticate, and a stalled member is reported as unreachable."""
    reports = []
    until(lambda: reports.append(ctl(server, "doctor --user " + user)) or finding in reports[-1][1], 60)
    return reports[-1]


def fill(place):
    run(["sh", "-c", "cat /dev/zero >> %s/filler" % place])


def files(score):
    cluster = Cluster([OURS])
    member = cluster.members[0]
    assert ctl(member, "defrag", PATIENT_ETCDCTL)[0] == 0
    load = Load(cluster, 1)
    for title, path in ("the store", store_path(member)), ("the WAL", glob.glob(member.data + "/member/wal/*.wal")[0]):
        away = scratch("away")
        os.rename(path, away)
        shutil.copy(away, path)
        expect(score, title + " of a busy member is replaced", member, "DISK FAILS")
        os.rename(away, path)
        expect(score, title + " is back", member, "true")
    load.ending.set()
    shutil.rmtree(member.data)
    expect(score, "the directory of an idle member is removed", member, "DISK FAILS")


def unreported_members(score):
    port = free_port()
    front = proxy(OURS, [Cluster([GO]).members[0].endpoint], "--advertise-client-url", "127.0.0.1:%d" % port, port=port)
    code, said = ctl(front, "endpoint health --cluster", PATIENT_ETCDCTL)
    score.check("a proxy in front of Go etcd passes, with a warning", code == 0 and "only the proxy was checked" in said, said)


def go_leader(score):
    """Go etcd 3.5 checks its health with a read, which needs only heartbeat responses."""
    originals.fetched()
    cluster, disks = Cluster([originals.ETCD, OURS, OURS], STEADY), [Faults(), Faults()]
    leader, *followers = cluster.members
    cluster.lead(leader)
    for member, disk in zip(followers, disks, strict=True):
        member.env = disk.env
        cluster.restart(member, OURS)
    cluster.lead(leader)
    for member, disk, verdict in zip(followers, disks, ("true", "false"), strict=True):
        disk.set("hang", 1)
        expect(score, "the disk of %s hangs" % member.name, member, "WAL HANGS")
        expect(score, "the health of the Go leader is then " + verdict, leader, verdict)
    disks[0].end("hang")
    expect(score, "it is healthy again once a majority can write", leader, "true")
    score.equal("and it accepts a write", ctl(leader, "put k v", PATIENT_ETCDCTL), (0, "OK\n"))
    disks[1].end("hang")


def go_leader_full_disks(score):
    if not may_mount():
        return
    originals.fetched()
    with mounted(400) as place:
        cluster = Cluster([originals.ETCD, OURS, OURS], STEADY, places={1: place + "/1", 2: place + "/2"})
        leader = cluster.members[0]
        cluster.lead(leader)
        # The followers continue to write until they have used up their preallocated WAL files.
        with contextlib.suppress(grpc.RpcError):
            for _ in range(300):
                fill(place)
                leader.call("KV/Put", key=b"k", value=bytes(1 << 20))
        for member in cluster.members[1:]:
            expect(score, "the disk of %s is full" % member.name, member, "DISK FULL")
        expect(score, "the Go leader is unhealthy", leader, "false")
        os.remove(place + "/filler")
        expect(score, "it is healthy again once there is space", leader, "true")
        score.equal("and it accepts a write", ctl(leader, "put k v", PATIENT_ETCDCTL), (0, "OK\n"))


def proxies(score):
    cluster = Cluster([OURS] * 3, STEADY)
    endpoints = [member.endpoint for member in cluster.members]
    port = free_port()
    plain = proxy(OURS, endpoints, "--advertise-client-url", "127.0.0.1:%d" % port, port=port)
    mirror = ["--mirror", "all", "--stale", "always", "--forward-pages=false"]
    fronts = {"mirror": etcd_proxy(endpoints, *mirror), "leasing": proxy(OURS, endpoints, "--experimental-leasing-prefix", "lz/")}
    gateways = {}
    for count in 1, 3:
        port = free_port()
        gateways[count] = FrontProcess([OURS, "proxy", "--tcp", "--refresh-interval=0s", "--listen-addr", "127.0.0.1:%d" % free_port(),
                                        "--endpoints", ",".join(endpoints[:count]), "--metrics-addr", "127.0.0.1:%d" % port], port)
        expect(score, "a gateway to %d is healthy" % count, gateways[count], "true")
    for name, front in fronts.items():
        score.check(name + " becomes healthy", until(lambda front=front: ctl(front, "endpoint health")[0] == 0, 30), front.tail())
    score.check("--cluster passes", until(lambda: ctl(plain, "endpoint health --cluster")[0] == 0), ctl(plain, "endpoint health --cluster"))
    cluster.members[2].kill()
    score.check("--cluster names a dead member", until(lambda: endpoints[2] + " is unhealthy" in ctl(plain, "endpoint health --cluster")[1], 60))
    cluster.kill()
    for name, front in fronts.items():
        score.equal(name + " without members", ctl(front, "endpoint health")[0], 1)
    for count, gateway in gateways.items():
        expect(score, "a gateway to %d without members" % count, gateway, "false")
    score.equal("a mirror that was never loaded has no age", health(etcd_proxy(endpoints, *mirror)), '{"health":"false"}\n')


def http_mirror(score):
    cluster, port = Cluster([OURS], STEADY), free_port()
    member = cluster.members[0]
    front = FrontProcess([OURS, "proxy", "--mirror", "all", "--listen-addr", "127.0.0.1:%d" % port,
                          "--initial-cluster", cluster.initial, "--data-dir", scratch("proxy")], port)
    expect(score, "healthy", front, "true")
    member.call("Maintenance/Alarm", action=1, memberID=1, alarm=1)
    expect(score, "an alarm", front, "ALARM NOSPACE")
    expect(score, "an excluded alarm", front, "true", "?exclude=NOSPACE")
    score.check("an alarm behind a gRPC proxy", "NOSPACE" in ctl(proxy(OURS, member.endpoint), "endpoint health", PATIENT_ETCDCTL)[1])
    member.kill()
    score.check("the log names the saved peers", until(lambda: "stay in use): " + member.peer_url in front.tail()), front.tail())


def full_witness(score):
    if not may_mount():
        return
    with mounted(20) as place:
        cluster = WitnessCluster(own={"w": ["--data-dir", place + "/data"]})
        fill(place)
        expect(score, "a full witness", cluster.witness, "LOW SPACE")
        os.remove(place + "/filler")
        expect(score, "it has space again", cluster.witness, "true")


def users(score):
    if not may_mount():
        return
    with mounted(200) as place:
        cluster, faults = Cluster([OURS] * 3, places={2: place + "/data"}), Faults()
        entry, _, member = cluster.members
        member.stop()
        member.env = faults.env
        member.start()
        enable_users(entry, "root:r", "u:p")
        faults.set("hang", 1)
        expect(score, "the disk hangs", member, "WAL HANGS")
        for user in "root:r", "u:p":
            text = doctor(entry, user, "m2 cannot serve")[1]
            score.check(user + " is told of the disk, not of the port", "m2 cannot serve" in text and not re.search("m2.* does not reply", text), text)
        faults.end("hang")
        assert until(lambda: fill(place) or "LOW SPACE" in health(member))
        code, text = doctor(entry, "u:p", "m2 is unfit")
        score.check("a user is told of a full disk", code == 1 and "m2 is unfit" in text, text)
        member.kill()
        text = doctor(entry, "u:p", "member replace")[1]
        score.check("remedies run as root", "--user=root member replace" in text, text)


Score("hidden_faults").run([files, unreported_members, go_leader, go_leader_full_disks, proxies, http_mirror, full_witness, users])
