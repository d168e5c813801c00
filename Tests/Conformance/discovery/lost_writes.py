"""Acknowledged writes that a recovery leaves behind, snapshots on standard output, and the advice of the chart's pods.

usage: lost_writes.py [CASE ...]
"""
import hashlib
import pathlib
import re
import shlex
import signal
import subprocess

from support import alerts, bulk
from support.fleet import KEY, PATIENCE_SECONDS, Fleet, Host, await_voters, enter
from support.lib import Score, scratch, until
from support.recoveries import value
from support.remedies import proves

FINDING = "has set aside acknowledged writes"
SAVE = ["etcdctl", "--dial-timeout=30s", "snapshot", "save", "-"]


def reports(host):
    return "\netcd_server_copies_with_lost_writes 1\n" in host.get("/metrics")[1]


def recover(survivor, *former):
    survivor.run_printed_command("cluster recover")
    for host in former:
        host.start()
    await_voters([survivor, *former])


def lost(score):
    a, b, c = hosts = Fleet("--backend-batch-interval=1h").form()
    c.must("put", "key", "kept")
    c.kill(signal.SIGTERM)
    a.must("put", "key", "early")
    a.must("put", "key", "lost")
    # The next entry records the commit index in both WALs.
    a.must("lease", "grant", "1000")
    for host in (a, b):
        host.kill()
    c.start()
    recover(c, a, b)
    score.check("both former members report their writes", until(lambda: reports(a) and reports(b), PATIENCE_SECONDS))
    score.check("the alert fires", "etcdWritesSetAside" in alerts.firing(a.get("/metrics")[1]))
    a.kill()
    a.start()
    a.await_ready()
    await_voters(hosts)
    score.check("the report outlasts a restart", reports(a))
    code, text = c.ctl("doctor")
    score.check("the doctor names the revisions", code != 0 and FINDING in text and "revisions 3 to 4" in text, text)
    b.follow(re.search("etcdctl .*set-aside delete m1 .*", text)[0])
    score.check("the report ends with the copy", until(lambda: not reports(b), PATIENCE_SECONDS))
    c.must("put", "key", "given up")
    c.must("cluster", "rejoin", "m0", "m1", "m2", "--force", "--confirm", KEY)
    command = re.search("etcdctl .*%s cluster restore --set-aside.*" % re.escape(a.endpoint), text)[0]
    # Until m0 has polled the others again, its plan names their former history, and the confirmation would be refused.
    assert until(lambda: "--replace-history=none" in a.ctl(*shlex.split(command)[1:])[1], PATIENCE_SECONDS), a.status()
    a.follow(command)
    proves(score, "restoreCopy", command, lambda: value(await_voters(hosts)[2]) == "lost")
    score.check("a write that no plan has shown is reported", until(lambda: reports(b) and reports(c), PATIENCE_SECONDS))
    score.check("and the restored ones no longer", until(lambda: "revisions 3 to 4" not in c.ctl("doctor")[1], PATIENCE_SECONDS))


def last_write(score):
    a, b, c = Fleet("--backend-batch-interval=1h").form()
    c.kill(signal.SIGTERM)
    a.must("put", "key", "only in the WAL")
    for host in (a, b):
        host.kill()
    c.start()
    recover(c, a, b)
    score.check("a write without a recorded commit is reported", until(lambda: reports(a) and reports(b), PATIENCE_SECONDS))
    folder = scratch("salvaged")
    a.must("snapshot", "restore", str(a.copies()[0] / "member/snap/db"), "--salvage", "--data-dir", folder)
    score.check("and the advice for reading it works", b"only in the WAL" in pathlib.Path(folder, "member/snap/db").read_bytes())


def nothing_lost(score):
    a, b, c = Fleet().form()
    c.must("put", "key", "kept")
    c.kill(signal.SIGTERM)
    a.must("del", "missing")
    for host in (a, b):
        host.kill()
    c.start()
    recover(c, a, b)
    for host in (a, b):
        record = host.copies()[0] / "member/lost-writes"
        score.check("a longer log alone is no loss", until(lambda record=record: not record.exists(), PATIENCE_SECONDS) and not reports(host))
    score.check("the doctor reports none", FINDING not in c.ctl("doctor")[1])


def stream(score):
    fleet = Fleet("--cluster-size", "1", "--max-txn-ops", "1000")
    host, = await_voters(fleet.add("m0"))
    bulk.put_keys(host, range(160), b"v" * 100_000)
    host.must("put", "key", "saved")
    whole = subprocess.run(host.inside(SAVE), capture_output=True, check=True).stdout
    score.equal("the output is only the snapshot", hashlib.sha256(whole[:-32]).digest(), whole[-32:])
    with open("/dev/full", "wb") as full:
        score.check("a write error fails", subprocess.run(host.inside(SAVE), stdout=full, stderr=subprocess.DEVNULL, check=False).returncode != 0)
    with subprocess.Popen(host.inside(SAVE), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as save:
        cut = save.stdout.read(1)
        host.kill()
        cut += save.stdout.read()
    score.check("a cut stream fails", save.returncode != 0 and len(cut) < len(whole), (save.returncode, len(cut)))
    host.start()
    host.await_ready()
    target = Host("n0", [*fleet.command, "--join-bootstrap", "manual"])
    target.start("--join", "http://%s:2380" % target.address)
    target.await_text("all members are empty")
    restore = target.inside(["etcdctl", "--dial-timeout=30s", "--command-timeout=120s", "cluster", "restore", "-", "--confirm", KEY])
    score.check("and cannot be restored", subprocess.run(restore, input=cut, capture_output=True, check=False).returncode != 0)
    with subprocess.Popen(host.inside(SAVE), stdout=subprocess.PIPE) as save:
        subprocess.run(restore, stdin=save.stdout, check=True)
    score.equal("a pipe restores another cluster", (save.returncode, value(target)), (0, "saved"))


def chart_advice(score):
    host, = Fleet("--cluster-size", "1", "--join-bootstrap", "manual").add("m0", starts=False)
    host.command[:0] = ["env", "MEMBER_HELM_RELEASE=shop"]
    host.start()
    host.await_text("Helm release shop once with the value initialClusterState=new")
    score.check("an empty pod does not advise `cluster init`", "cluster init" not in str(host.status()), host.status())


if __name__ == "__main__":
    enter()
    Score("lost_writes").run([lost, last_write, nothing_lost, stream, chart_advice])
