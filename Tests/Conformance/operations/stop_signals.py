"""SIGTERM and SIGINT end a process at each step of a re-execution, also as PID 1. See stop_faults.c.

usage: stop_signals.py [part ...]
"""
import os
import signal
import subprocess

from support.clusters import PATIENT_ETCDCTL, Cluster
from support.faults import Faults, library
from support.lib import OURCTL, OURS, Client, Score, Server, free_port, need, run, scratch, until

need(OURS, "our etcd")
CONTAINER = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]
STEPS = ("leaving", "exec", "loading", "opening")
PREFIXES = [[], CONTAINER]
if run(CONTAINER + ["true"])[0] != 0:
    print("SKIPPED: no PID namespace is available, so nothing runs as PID 1", flush=True)
    PREFIXES = [[]]


class Target(Server):
    """Runs the command line that `words` returns for it."""

    def __init__(self, prefix, words=Server.arguments, number=signal.SIGTERM):
        self.prefix, self.words, self.number, self.faults = prefix, words, number, Faults()
        super().__init__(OURS, wait=False)

    def arguments(self):
        return [*self.prefix, "env", "LD_PRELOAD=" + library("stop_faults"), "FAULTS=" + self.faults.folder, "STOP_SIGNAL=%d" % self.number,
                *self.words(self)]

    def send(self, number):
        os.kill(int(run(["pgrep", "-P", str(self.process.pid)])[1]) if self.prefix else self.process.pid, number)

    def check_end(self, score, name):
        until(lambda: self.process.poll() is not None)
        outcome = (self.process.poll(), os.listdir(self.faults.folder))
        score.check(name + (", as PID 1" if self.prefix else ""), outcome == (0 if self.prefix else -self.number, []), (outcome, self.tail(5)))
        self.kill()


def secret_file():
    path = scratch("secret")
    with open(path, "w") as file:
        file.write("s" * 64)
    return path


def joining(prefix, size, *flags):
    peers = ["http://127.0.0.1:%d" % free_port() for _ in range(size)]
    return [Target(prefix, lambda own, peer=peer: [
        OURS, "--name", "m%d" % own.client, "--data-dir", own.data, "--listen-client-urls", own.url, "--advertise-client-urls", own.url,
        "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--join", ",".join(peers), "--cluster-size", str(size),
        "--join-secret-file", secret_file(), *flags]) for peer in peers]


def ctl(server, *words):
    return run([OURCTL, "--endpoints", server.endpoint, *words], env=PATIENT_ETCDCTL)


def upgrade(score):
    for prefix in PREFIXES:
        for step in STEPS:
            target = Target(prefix, number=signal.SIGINT)
            target.wait_ready()
            target.faults.set(step, 1)
            target.send(signal.SIGUSR2)
            target.check_end(score, "upgrade: " + step)


def lobby(score):
    for step in STEPS:
        target, = joining(PREFIXES[-1], 1, "--join-bootstrap", "manual")
        assert until(lambda target=target: "cluster init" in target.tail()), target.tail()
        target.faults.set(step, 1)
        # The command would wait for a cluster that never starts.
        with subprocess.Popen([OURCTL, "--endpoints", target.endpoint, "cluster", "init", "--join-secret-file", secret_file()],
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, env=PATIENT_ETCDCTL) as command:
            target.check_end(score, "lobby to member: " + step)
            command.kill()


def removal(score):
    other, target = joining([], 2, "--strict-reconfig-check=false")
    target.wait_ready()
    other.wait_ready()
    target.faults.set("leaving", 1)
    ctl(other, "member", "remove", "%x" % Client(target.endpoint).call("Maintenance/Status").header.member_id)
    target.check_end(score, "member to lobby")


def repair(score):
    """The exec comes from a signal handler, in another thread than the main one."""
    cluster = Cluster([OURS])
    leader, learner = cluster.members[0], cluster.add(OURS, learner=True)
    assert until(lambda: os.path.exists(learner.data + "/member/peers")), learner.tail()
    learner.stop()
    for prefix in PREFIXES:
        for step in STEPS[1:]:
            target = Target(prefix, lambda _: learner.arguments())
            assert until(lambda target=target: "ready to serve" in target.tail(200)), target.tail()
            target.faults.set(step, 1)
            target.faults.set("crash", 1)
            leader.call("KV/Put", key=b"a")
            target.check_end(score, "repair: " + step)


Score("stop_signals").run([upgrade, lobby, removal, repair])
