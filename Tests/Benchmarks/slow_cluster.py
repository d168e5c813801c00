"""Whether a healthy but slow cluster sees more elections or errors with one build than with another. Prints Markdown tables.

Both builds run at the same time, each with three members, a gRPC proxy and an HTTP proxy. Through each proxy go up to 20 small reads and
4 writes a second, a list of 1 MB every five seconds, a watch, and the renewals of a lease of 3 s. The conditions are:

  cpu             the members and proxies share one CPU with busy loops
  fsync           each fsync takes 600 ms at all members
  fsync-leader    the same at the first leader only
  fsync-follower  the same at one follower only
  jitter          each packet to or from a member takes 2 ms, plus an exponentially distributed time with a mean of 20 ms; needs root

The exit status is 1 if NEW has more elections, failed requests, broken watches or lost leases than OLD, or adds over 2% to the Range requests.
Proxies also send Range requests of their own. The overhead leaves out as many of these per second as OLD sends.
"""
import argparse
import os
import sys
import time

from support import slow_links
from support.failover_clients import LeaseHolder, Requester, Watcher, errors, longest_wait, prefixed, stop
from support.failovers import Deployment
from support.fronts import FrontProcess

CONDITIONS = ("cpu", "fsync", "fsync-leader", "fsync-follower", "jitter")
FSYNC_MILLISECONDS = 600
TIMEOUT_SECONDS = 10
EXTRA_RANGES_LIMIT = 0.02
CPUS = sorted(os.sched_getaffinity(0))
ON_BUSY_CPU = ["taskset", "--cpu-list", str(CPUS[-1])]


class Load:
    """The clients of one proxy."""

    def __init__(self, proxy):
        self.proxy, self.client, self.prefix = proxy, proxy.client(), proxy.kind.encode() + b"/"
        self.watcher, self.holder = Watcher(self.client, self.prefix), LeaseHolder(self.client)
        # Each read has its own key, so that no proxy can hide a hedged request by sharing another.
        self.readers = [Requester(lambda number: self.call("KV/Range", key=b"%d" % number), 0.1) for _ in range(2)]
        self.readers.append(Requester(lambda _: self.call("KV/Range", **prefixed(b"list/")), 5))
        self.writers = [Requester(lambda number: self.call("KV/Put", key=self.prefix + b"%d" % number), 0.5) for _ in range(2)]

    def call(self, method, **fields):
        self.client.call(method, timeout=TIMEOUT_SECONDS, **fields)

    def finish(self):
        figures = {"Proxy": self.proxy.kind}
        for name, requesters in (("read", self.readers), ("write", self.writers)):
            figures |= {f"{name.capitalize()}s": sum(len(each.requests) for each in requesters), f"Failed {name}s": errors(requesters).total(),
                        f"Longest {name}, ms": round(1000 * longest_wait(requesters))}
        figures |= {"Broken watches": len(self.watcher.breaks), "Lost leases": int(not self.holder.has_survived), "Hedged": int(self.proxy.hedged())}
        stop([self.watcher, self.holder])
        self.client.close()
        return figures


class Trial:
    """One build under one condition."""

    def __init__(self, condition, name, program):
        self.condition, self.labels = condition, {"Condition": condition, "Build": name}
        self.cluster = Deployment(program, link=slow_links.SlowLink(0.002, 0.02) if condition == "jitter" else None,
                                  disk_faults=condition.startswith("fsync"), launcher=ON_BUSY_CPU if condition == "cpu" else ())
        self.cluster.leader().call("KV/Txn", success=[{"request_put": {"key": b"list/%d" % number, "value": bytes(10_000)}} for number in range(100)])
        for kind in ("grpc", "http"):
            self.cluster.start_proxy(kind)

    def term(self):
        return max(member.status().raftTerm for member in self.cluster.members)

    def ranges(self):
        return int(sum(member.calls("Range") for member in self.cluster.members))

    def start(self):
        self.first_term, self.earlier_ranges = self.term(), self.ranges()
        self.began = time.monotonic()
        self.loads = [Load(proxy) for proxy in self.cluster.proxies]

    def slow_down_disks(self):
        leader = self.cluster.leader()
        followers = [member for member in self.cluster.members if member is not leader]
        for member in {"fsync": self.cluster.members, "fsync-leader": [leader], "fsync-follower": followers[:1]}.get(self.condition, []):
            member.faults.set("sync", FSYNC_MILLISECONDS)
            member.faults.set("fsync", FSYNC_MILLISECONDS)

    def finish(self):
        self.proxy_rows = [self.labels | load.finish() for load in self.loads]
        sent, received = self.total("Reads"), self.ranges() - self.earlier_ranges
        self.extra_ranges, self.seconds = received - sent, time.monotonic() - self.began
        self.row = self.labels | {
            "Elections": self.term() - self.first_term, "Failed requests": self.total("Failed reads") + self.total("Failed writes"),
            "Broken watches": self.total("Broken watches"), "Lost leases": self.total("Lost leases"),
            "Clients' ranges": sent, "Members' ranges": received, "Hedged": self.total("Hedged")}
        self.cluster.close()

    def overhead(self, old):
        """The additional Range requests, as a fraction of the clients'."""
        background = (old.extra_ranges - old.total("Hedged")) * self.seconds / old.seconds
        return max(self.total("Hedged"), self.extra_ranges - background) / self.total("Reads")

    def total(self, column):
        return sum(row[column] for row in self.proxy_rows)


def run(conditions, options):
    # The clients and the clusters of other conditions stay off the overloaded CPU, if there is another one.
    os.sched_setaffinity(0, CPUS[:-1] if "cpu" in conditions and len(CPUS) > 1 else CPUS)
    trials = [Trial(condition, name, program) for condition in conditions for name, program in (("old", options.old), ("new", options.new))]
    for trial in trials:
        trial.start()
    # The slowdown is harder on a proxy that has seen fast responses before.
    time.sleep(2)
    for trial in trials:
        trial.slow_down_disks()
    loops = [FrontProcess([*ON_BUSY_CPU, "sh", "-c", "while :; do :; done"], None, wait=False) for _ in range(options.busy_loops) if "cpu" in conditions]
    time.sleep(options.seconds)
    for loop in loops:
        loop.kill()
    stop([requester for trial in trials for load in trial.loads for requester in load.readers + load.writers])
    for trial in trials:
        trial.finish()
    return trials


def print_table(rows):
    for cells in (rows[0], ["---"] * len(rows[0]), *(row.values() for row in rows)):
        print("|", " | ".join(map(str, cells)), "|")
    print()


def regressions(pairs):
    for old, new in pairs:
        for column in ("Elections", "Failed requests", "Broken watches", "Lost leases"):
            if new.row[column] > old.row[column]:
                yield f"{new.condition}: {column.lower()} rose from {old.row[column]} to {new.row[column]}"
        if new.overhead(old) > EXTRA_RANGES_LIMIT:
            yield f"{new.condition}: the proxies added {new.overhead(old):.2%} to the Range requests"


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", metavar="OLD")
    parser.add_argument("new", metavar="NEW")
    parser.add_argument("--conditions", nargs="+", choices=CONDITIONS, default=CONDITIONS)
    parser.add_argument("--seconds", type=float, default=600, help="the duration of each condition")
    parser.add_argument("--together", action="store_true", help="run all conditions at the same time, each with its own clusters")
    parser.add_argument("--busy-loops", type=int, default=16, help="the number of processes that overload the CPU")
    options = parser.parse_args()
    if "jitter" in options.conditions:
        slow_links.enter()
    groups = [options.conditions] if options.together else [[condition] for condition in options.conditions]
    trials = [trial for group in groups for trial in run(group, options)]
    pairs = list(zip(trials[::2], trials[1::2]))
    print_table([trial.row | {"Overhead": f"{trial.overhead(old):.2%}"} for old, new in pairs for trial in (old, new)])
    print_table([row for trial in trials for row in trial.proxy_rows])
    for trial in trials:
        for load in trial.loads:
            reasons = errors(load.readers + load.writers)
            reasons.update("watch: " + reason for reason in load.watcher.breaks)
            for reason, count in reasons.items():
                print(f"- {trial.condition}, {trial.labels['Build']}, {load.proxy.kind}: {reason} ({count})")
    sys.exit("\n".join(regressions(pairs)) or 0)


main()
