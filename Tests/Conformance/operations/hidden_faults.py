"""Faults that an open file, a proxy's memory or a lack of permissions could hide from the health checks.

usage: hidden_faults.py [case ...]
"""
import glob
import os
import shutil

from support.clusters import Cluster, Load
from support.damage import store_path
from support.faults import Faults
from support.fronts import FrontProcess, fetch, proxy
from support.lib import GO, OURCTL, OURS, Score, free_port, need, run, scratch, until
from support.mounts import may_mount, mounted
from support.witnesses import WitnessCluster

need(OURS, "our etcd")


def ctl(server, words):
    code, out, err = run([OURCTL, "--endpoints", server.endpoint, *words.split()])
    return code, out + err


def health(server, query=""):
    return fetch("http://%s/health%s" % (server.endpoint, query))[1]


def expect(score, title, server, text):
    score.check(title, until(lambda: text in health(server), 10), health(server))


def fill(place):
    run(["sh", "-c", "cat /dev/zero >> %s/filler" % place])


def files(score):
    cluster = Cluster([OURS])
    member = cluster.members[0]
    assert ctl(member, "defrag")[0] == 0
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
    code, said = ctl(front, "endpoint health --cluster")
    score.check("a proxy in front of Go etcd passes, with a warning", code == 0 and "only the proxy was checked" in said, said)


def proxies(score):
    cluster = Cluster([OURS] * 3)
    endpoints = [member.endpoint for member in cluster.members]
    port = free_port()
    plain = proxy(OURS, endpoints, "--advertise-client-url", "127.0.0.1:%d" % port, port=port)
    mirror = ["--mirror", "all", "--stale", "always", "--data-dir"]
    fronts = {"mirror": proxy(OURS, endpoints, *mirror, scratch("mirror")), "leasing": proxy(OURS, endpoints, "--experimental-leasing-prefix", "lz/")}
    gateways = {}
    for count in 1, 3:
        port = free_port()
        gateways[count] = FrontProcess([OURS, "gateway", "start", "--listen-addr", "127.0.0.1:%d" % free_port(),
                                        "--endpoints", ",".join(endpoints[:count]), "--metrics-addr", "127.0.0.1:%d" % port], port)
        expect(score, "a gateway to %d is healthy" % count, gateways[count], "true")
    for name, front in fronts.items():
        score.equal(name + " is healthy", ctl(front, "endpoint health")[0], 0)
    score.check("--cluster passes", until(lambda: ctl(plain, "endpoint health --cluster")[0] == 0), ctl(plain, "endpoint health --cluster"))
    cluster.members[2].kill()
    score.check("--cluster names a dead member", until(lambda: endpoints[2] + " is unhealthy" in ctl(plain, "endpoint health --cluster")[1]))
    cluster.kill()
    for name, front in fronts.items():
        score.equal(name + " without members", ctl(front, "endpoint health")[0], 1)
    for count, gateway in gateways.items():
        expect(score, "a gateway to %d without members" % count, gateway, "false")
    score.equal("a mirror that was never loaded has no age", health(proxy(OURS, endpoints, *mirror, scratch("mirror"))), '{"health":"false"}\n')


def http_mirror(score):
    cluster, port = Cluster([OURS]), free_port()
    member = cluster.members[0]
    front = FrontProcess([OURS, "--proxy", "on", "--proxy-mirror", "all", "--listen-client-urls", "http://127.0.0.1:%d" % port,
                          "--initial-cluster", cluster.initial, "--data-dir", scratch("proxy")], port)
    expect(score, "healthy", front, "true")
    member.call("Maintenance/Alarm", action=1, memberID=1, alarm=1)
    expect(score, "an alarm", front, "ALARM NOSPACE")
    score.check("an excluded alarm", "true" in health(front, "?exclude=NOSPACE"))
    score.check("an alarm behind a gRPC proxy", "NOSPACE" in ctl(proxy(OURS, member.endpoint), "endpoint health")[1])
    member.kill()
    score.check("the log names the saved peers", until(lambda: "overrides --initial-cluster" in front.tail()), front.tail())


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
        for words in "user add root:r", "user grant-role root root", "user add u:p", "auth enable":
            assert ctl(entry, words)[0] == 0
        faults.set("hang", 1)
        expect(score, "the disk hangs", member, "WAL HANGS")
        for user in "root:r", "u:p":
            text = ctl(entry, "doctor --user " + user)[1]
            score.check(user + " is told of the disk, not of the port", "m2 cannot serve" in text and "does not reply" not in text, text)
        faults.end("hang")
        assert until(lambda: fill(place) or "LOW SPACE" in health(member))
        code, text = ctl(entry, "doctor --user u:p")
        score.check("a user is told of a full disk", code == 1 and "m2 is unfit" in text, text)
        member.kill()
        text = ctl(entry, "doctor --user u:p")[1]
        score.check("remedies run as root", "--user=root member replace" in text, text)


Score("hidden_faults").run([files, unreported_members, proxies, http_mirror, full_witness, users])
