"""`etcdctl cluster recover` and `restore` survey, prepare and show before they switch, and can be repeated.

usage: recovery_plan.py [CASE ...]
"""
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess

from support import faults, machines
from support.fleet import KEY, PATIENCE_SECONDS, Fleet, await_voters, enter
from support.lib import Score, scratch, scratch_folder, until
from support.recoveries import plan, refuses, save, value

# Each step of a restore, by a rename that happens in it.
STEPS = {
    "the preparation": "*/member.part *", "the last check": "*/data/member/join.part *", "the commit": "*/committed",
    "setting data aside": "*/removed.*/member", "moving the store": "*/upload.part/data/member *",
    # The target is in etcd/wal or member/wal, and not in the scratch space.
    "moving the WAL": "*/upload.part/*.wal *[dr]/wal/0*.wal", "the first start": "*/member/snap/history"}


def state(host):
    reply = json.loads(host.must("get", "key", "-w", "json"))
    return reply["header"]["revision"], reply["header"]["cluster_id"], reply["kvs"]


def printed(text):
    return shlex.split(text.splitlines()[-1])[1:]


def new_folder():
    folder = scratch_folder("backups")
    return folder


def await_backup(host, folder):
    pattern = "*/%s/*/*.r%d.*.[ld][ob]*" % (host, state(host)[0])
    assert until(lambda: list(pathlib.Path(folder).glob(pattern)) and list(pathlib.Path(folder).glob("*/%s/*/*.db" % host)), PATIENCE_SECONDS)


def running_cluster(score):
    a, b, c = hosts = Fleet().form()
    file = save(a)
    c.kill(signal.SIGTERM)
    text = refuses(score, "--confirm alone replaces no data", a, ["cluster", "restore", file, "--confirm", KEY], "there is data on m0")
    score.check("the plan has the result and the cost", all(part in text for part in ("revision 2 of history", "1 key", "m0 at revision 3")), text)
    a.must(*printed(text))
    score.check("no member serves the old data afterwards", "later" not in b.ctl("get", "key", "--consistency=s", "--command-timeout=1s")[1])
    c.start()
    score.equal("all members join the restored one", [value(host) for host in await_voters(hosts)], ["saved"] * 3)
    copies = json.loads(a.must("cluster", "set-aside", "list", "-w", "json", KEY))["copies"]
    score.equal("and keep what was given up", [copy["reason"] for copy in copies], ["an operator has replaced it with restored data"] * 2
                + ["an operator has restored or recovered the cluster without this member, and m0 leads it now. "
                   "This data may have acknowledged writes that the cluster lacks"])
    a.must("put", "key", "new")
    b.must(*printed(text))
    score.equal("a repetition changes nothing", value(a), "new")
    a.must("snapshot", "save", file)
    refuses(score, "the confirmation is not valid for another restore", a, printed(text), "the confirmation is for history")
    system = re.search(r"--replace-history=(\w+)/", text)[1]
    text = plan(a, "restore", "--set-aside", next(name for name in os.listdir(a.volume) if name.startswith("removed.")))
    score.check("the plan counts only visible keys, and tells of authentication", " 2 keys" not in text and "Authentication is off" in text, text)
    score.check("a restored copy stays the same cluster", "It serves history %s/" % system in a.must(*printed(text)))
    refuses(score, "a piped snapshot is not taken for a password", a, ["cluster", "restore", "-", "--user=root"], "ETCDCTL_PASSWORD")


def blocked_return(score):
    a, b, c = Fleet().form()
    b.kill()
    c.kill()
    for day in "123":
        (b.volume / ("removed.2020010%sT000000Z" % day)).mkdir()
    a.must(*printed(plan(a, "recover", "--force")))
    b.start()
    score.check("the leader tells why a former member cannot join",
                until(lambda: re.search("m1 has returned.*3 earlier copies", a.ctl("cluster", "status")[1]), PATIENCE_SECONDS))


def impossible(score):
    folder, key = new_folder(), pathlib.Path(scratch("key"))
    key.write_text("11" * 32)
    host, = Fleet("--cluster-size", "1", "--backup-dir", folder, "--backup-encryption-key-file", str(key)).add("m0", starts=False)
    machines.command(["mount", "-t", "tmpfs", "-o", "size=2g", "tmpfs", str(host.volume)])
    try:
        host.start()
        file = pathlib.Path(save(await_voters([host])[0]))
        await_backup(host, folder)
        command, before = printed(plan(host, "restore", "--revision=2")), state(host)
        command.remove("--revision=2")

        def fails(what, words, reason):
            refuses(score, what + " is refused", host, command + words, reason)
            score.equal("and changes nothing", (state(host), os.listdir(host.volume)), (before, ["member"]))
        fails("a wrong time", ["--at=2001-01-01T00:00:00Z"], "has failed")
        fails("another history", ["--replace-history=1/2"], "the confirmation is for history")
        # The first amount is enough to begin.
        for free in (570_000_000, 30_000_000):
            used = shutil.disk_usage(host.volume).used
            machines.command(["mount", "-o", "remount,size=%d" % (used + free), str(host.volume)])
            fails("a disk with %d free bytes" % free, [], "too little disk space")
        machines.command(["mount", "-o", "remount,size=2g", str(host.volume)])
        file.write_bytes(file.read_bytes()[:9000])
        fails("a damaged snapshot", [str(file), "--skip-hash-check"], "has failed")
        # The member would start new backups with the new key, or in an empty folder.
        machines.command(["nsenter", "-m", "-t", str(host.process.pid), "mount", "--bind", "-o", "ro", folder, folder])
        key.write_text("22" * 32)
        fails("a wrong key", [], "key")
        for path in pathlib.Path(folder).iterdir():
            shutil.rmtree(path)
        fails("a restore without backups", [], "there are no backups")
        host.must("put", "key", "written")
    finally:
        host.kill()
        machines.command(["umount", "-l", str(host.volume)])


def another_cluster(score):
    host, = await_voters(Fleet("--cluster-size", "1").add("m0"))
    file, seen = save(host), 0
    for _ in range(2):
        host.wipe()
        host.start("--join-bootstrap", "manual")
        host.must(*printed(plan(host, "restore", file)))
        refuses(score, "a watcher of a timeline that has left no trace is canceled", host, ["watch", "key", "--rev=%d" % (seen + 1)], "compacted")
        host.must("put", "key", "seen")
        seen = state(host)[0]
    host.wipe()
    host.start()
    for words in (["user", "add", "root:secret"], ["user", "grant-role", "root", "root"]):
        await_voters([host])[0].must(*words)
    command = ["cluster", "restore", file, "--user=root:secret"]
    text = refuses(score, "a snapshot of another cluster is pointed out", host, command, "belongs to another cluster")
    host.must(*command, "--confirm", *(word for word in printed(text) if word.startswith("--replace-history")))
    score.equal("root restores data that lacks that user", value(host), "saved")


def partition(score):
    folder = new_folder()
    a, b, c = hosts = Fleet("--backup-dir", folder).form()
    machines.command(["ip", "link", "set", "h%d" % a.number, "nomaster"])
    assert until(lambda: b.ctl("put", "key", "majority")[0] == 0, PATIENCE_SECONDS)
    await_backup(b, folder)
    plan(a, "recover", "--force")
    for words in (["recover", "m0", "--confirm"], ["restore"]):
        b.must("put", "key", "majority")
        refuses(score, "the minority does not " + words[0], a, ["cluster", *words, KEY], "unreachable members are alive")
    for host in (b, c):
        host.kill()
    text = plan(a, "recover", "--force")
    score.check("the more recent backups are recommended", "restore" in printed(text) and "may be alive" in text, text)
    a.must(*printed(a.ctl(*printed(text), "--force")[1]))
    machines.command(["ip", "link", "set", "h%d" % a.number, "master", "switch"])
    for host in (b, c):
        host.start()
    score.equal("they have the writes of the majority", {value(host) for host in await_voters(hosts)}, {"majority"})
    score.equal("data that the operator has not seen gets a warning", a.must("cluster", "set-aside", "list", KEY).count("acknowledged writes"), 2)


class Interrupter:
    def __init__(self, size, *flags):
        self.pattern, self.reached = pathlib.Path(scratch("pattern")), pathlib.Path(scratch("reached"))
        self.hosts = Fleet("--cluster-size", str(size), *flags).add(*("m%d" % number for number in range(size)), starts=False)
        self.host = self.hosts[0]
        self.host.command[:0] = ["env", "LD_PRELOAD=" + faults.library("held_rename"), "HOLD_PATTERN=%s" % self.pattern, "HOLD_REACHED=%s" % self.reached]
        for host in self.hosts:
            host.start()
        await_voters(self.hosts)

    def interrupt(self, words, pattern, victims):
        """Kills the command, and restarts the victims."""
        self.pattern.write_text(pattern)
        with subprocess.Popen(self.host.inside(["etcdctl", *words]), stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as command:
            until(lambda: self.reached.exists() or command.poll() is not None, PATIENCE_SECONDS)
            command.kill()
            assert self.reached.exists(), (pattern, command.stdout.read())
        for host in victims:
            host.kill()
        self.reached.unlink()
        for host in victims:
            host.start()

    def restore(self, score, steps, victims):
        file = save(self.host)
        for step in steps:
            self.host.must("put", "key", "later")
            command = printed(plan(self.host, "restore", file))
            self.interrupt(command, STEPS[step], victims)
            if victims:
                score.check("a kill during %s leaves the old state or the new one" % step, until(
                    lambda: self.hosts[-1].ctl("get", "key")[1] in ("key\nlater\n", "key\nsaved\n"), PATIENCE_SECONDS))
            self.host.must(*command)
            score.equal("the same command completes after " + step, {value(host) for host in await_voters(self.hosts)}, {"saved"})
            for copy in [copy for host in self.hosts for copy in host.volume.rglob("removed.*")]:
                shutil.rmtree(copy)


def killed_command(score):
    Interrupter(1).restore(score, STEPS, [])


def killed_only_member(score):
    cluster = Interrupter(1, "--data-dir", "/var/lib/etcd/store", "--wal-dir", "/var/lib/etcd/wal")
    cluster.restore(score, STEPS, cluster.hosts)


def killed_one_of_three(score):
    cluster = Interrupter(3)
    cluster.restore(score, ["the commit", "moving the store", "the first start"], [cluster.host])


def killed_recovery(score):
    cluster = Interrupter(2)
    a, b = cluster.hosts
    a.must("put", "key", "kept")
    for pattern in ("*/pending-bump", "*/snap/*.snap"):
        seen = state(await_voters([a, b])[0])[0]
        b.wipe()
        command = printed(plan(a, "recover", "--force"))
        refuses(score, "another history is not recovered", a, [*command, "--replace-history=1/2"], "the confirmation is for history")
        cluster.interrupt(command, pattern, [a])
        a.must(*command)
        score.check("the same command completes after " + pattern, value(a) == "kept" and state(a)[0] > seen)
        b.start()


if __name__ == "__main__":
    enter()
    Score("recovery_plan").run([running_cluster, impossible, another_cluster, partition, killed_command, killed_only_member, killed_one_of_three,
                                killed_recovery, blocked_return])
