"""API servers of Kubernetes on three members: ours beside Go etcd 3.5, in turn, under the same load.

usage: kubernetes.py [rounds=1] [seconds=30] [kills=3]
The load is that of Tests/Conformance/support/controlplane.py: 10,000 objects, 200 watches, 400 calls a second. This rate is fixed, so the processor time of
the members compares; the client's time is part of each p50 and p99. Everything that the watches and lists told is checked afterwards, as in
Tests/Conformance/api/kubernetes_calls.py.
"""
import collections, os, statistics, sys
from support.controlplane import *
from support.clusters import Cluster
from support.history import judge

TICK = os.sysconf("SC_CLK_TCK")
# As kubeadm starts etcd.
NOTIFY = "--experimental-watch-progress-notify-interval=5s"


def processor(cluster):
    """Seconds that all members have worked."""
    total = 0
    for member in cluster.members:
        with open("/proc/%d/stat" % member.process.pid) as f:
            total += sum(map(int, f.read().rsplit(")", 1)[1].split()[11:13])) / TICK
    return total


def kill_leader(cluster):
    """When the leader was killed. It comes back after the others have gone on without it."""
    leader = cluster.leader()
    moment = time.monotonic()
    leader.kill()
    cluster.leader()
    time.sleep(10)
    leader.start()
    time.sleep(3)
    return moment


def waits(reports, moment):
    """For each caller, the longest time without a successful change around a kill."""
    longest = []
    for report in reports:
        ends = [ended for name, _, ended in report["took"] if name in ("update", "create", "delete", "event") and moment - 1 < ended < moment + 13]
        longest.append(max((after - before for before, after in zip(ends, ends[1:]) if after > moment), default=13))
    return longest


def measure(score, binary, seconds, kills):
    """Figures of one program: {name: (p50, p99)} in ms, processor time and memory, waits at each kill."""
    cluster = Cluster([binary] * 3, flags=[NOTIFY, "--quota-backend-bytes", "8589934592"])
    plane = ControlPlane(cluster)
    time.sleep(2)
    began, before = time.monotonic(), processor(cluster)
    time.sleep(seconds)
    ended, worked = time.monotonic(), processor(cluster) - before
    memory = sum(resident(member.process.pid) for member in cluster.members)
    killed = [kill_leader(cluster) for _ in range(kills)]
    plane.stop()
    title = "ours" if binary == OURS else "Go's"
    print("%s: %d events, %d lists checked" % (title, *judge(score, title, plane.caches, plane.reports, plane.lists)), flush=True)
    score.check(title + ": HashKV is equal", cluster.is_equal(), cluster.hashes())
    cluster.kill()
    took = [call for report in plane.reports for call in report["took"]] + plane.fresh + [each for cache in plane.caches for each in cache["delays"]]
    calls = collections.defaultdict(list)
    for name, start, end in took:
        if began < start < ended:
            calls[name].append((end - start) * 1000)
    replies = sum(began < start < ended for report in plane.reports for _, start, _ in report["took"])
    refused = sum(began < moment < ended for report in plane.reports for _, moment in report["refused"])
    score.check(title + ": no call is refused before the leader is killed", not refused, refused)
    return {"calls": {name: percentiles(times) for name, times in calls.items()}, "replies": replies / seconds, "memory": memory,
            "cores": worked / seconds, "waits": [wait for moment in killed for wait in waits(plane.reports, moment)]}


def percentiles(times):
    times.sort()
    return times[len(times) // 2], times[int(len(times) * 0.99)], len(times)


def row(name, go, ours, unit):
    print("%-44s %10.2f %10.2f %8.2f  %s" % (name, go, ours, ours / go if go else 0, unit), flush=True)


def show(go, ours):
    print("%-44s %10s %10s %8s" % ("", "Go etcd", "ours", "ratio"))
    row("calls a second", go["replies"], ours["replies"], "")
    row("processor time of all members, per second", go["cores"] * 1000, ours["cores"] * 1000, "ms")
    row("resident memory of all members", go["memory"], ours["memory"], "MiB")
    for name in sorted(go["calls"], key=lambda name: -go["calls"][name][2]):
        for place, word in enumerate(("p50", "p99")):
            row("%s, %s" % (name, word), go["calls"][name][place], ours["calls"].get(name, (0, 0))[place], "ms")
    if go["waits"]:
        row("killed leader: callers waited, median", statistics.median(go["waits"]), statistics.median(ours["waits"]), "s")
        row("killed leader: callers waited, worst", max(go["waits"]), max(ours["waits"]), "s")


def main():
    need_newer()
    need(OURS, "our etcd")
    rounds, seconds, kills = (list(map(int, sys.argv[1:])) + [1, 30, 3][len(sys.argv) - 1:])[:3]
    score = Score("kubernetes")
    for _ in range(rounds):
        print("load average: %.1f" % os.getloadavg()[0])
        show(*[measure(score, binary, seconds, kills) for binary in (NEWER, OURS)])
    score.close()


if __name__ == "__main__":
    main()
