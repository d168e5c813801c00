"""Kubernetes on three members: ours beside Go etcd 3.7, in turn, with the same work.

usage: kubernetes.py [rounds=3] [config maps=2000] [kills=3]

GO_ETCD_37 names Go's program. The work is that of Tests/Conformance/api/kubernetes.py, with its checks. Then the leader is killed, while
one client changes objects through the API server.
"""
import os
import statistics
import sys
import time

from support.kubernetes import PATIENCE_SECONDS, Etcd, Kubernetes, need_kubernetes
from support.kubernetes_work import Writer, everyday_work
from support.lib import OURS, Score, need, resident

Figures = dict[str, list[float]]
WAIT = "longest time without a write after a kill, s"


def kill_leader(etcd: Etcd, writer: Writer) -> float:
    """The writer's longest wait. The leader comes back when the others have gone on without it."""
    assert writer.goes_on(200), writer.failure
    leader, moment = etcd.leader(), time.monotonic()
    leader.kill()
    assert writer.goes_on(50), writer.failure
    wait = writer.longest_wait(moment)
    leader.start(wait=False).wait_ready(PATIENCE_SECONDS)
    return wait


def measure(score: Score, binary: str, count: int, kills: int) -> Figures:
    etcd = Etcd(binary)
    kubernetes = Kubernetes(etcd.urls)
    kubernetes.start_controllers()
    began = time.monotonic()
    everyday_work(score, kubernetes.api, etcd, count)
    figures = {"processor time of all members, s": [sum(member.cpu() for member in etcd.members)],
               "resident memory of all members, MiB": [sum(resident(member.process.pid) for member in etcd.members)],
               "duration of the work, s": [time.monotonic() - began]}
    writer = Writer(kubernetes.api, pause_seconds=0.01)
    figures[WAIT] = [kill_leader(etcd, writer) for _ in range(kills)]
    writer.finish(score)
    score.check("HashKV is equal", etcd.is_equal(), etcd.hashes())
    kubernetes.kill()
    etcd.kill()
    return figures


def show(go: Figures, ours: Figures) -> None:
    print("%-46s %24s %24s %6s" % ("median (least to most)", "Go etcd", "ours", "ratio"))
    for name in filter(go.get, go):
        both = go[name], ours[name]
        cells = ["%.2f (%.2f to %.2f)" % (statistics.median(each), min(each), max(each)) for each in both]
        print("%-46s %24s %24s %6.2f" % (name, *cells, statistics.median(ours[name]) / statistics.median(go[name])))


def main() -> None:
    go = os.environ.get("GO_ETCD_37", "")
    need(go, "the program that GO_ETCD_37 names")
    need(OURS, "our etcd")
    need_kubernetes()
    rounds, count, kills = [*map(int, sys.argv[1:]), *[3, 2000, 3][len(sys.argv) - 1:]]
    score, figures = Score("kubernetes"), {go: {}, OURS: {}}
    for _ in range(rounds):
        print("load average: %.1f" % os.getloadavg()[0], flush=True)
        for binary, known in figures.items():
            for name, values in measure(score, binary, count, kills).items():
                known.setdefault(name, []).extend(values)
    show(figures[go], figures[OURS])
    score.close()


if __name__ == "__main__":
    main()
