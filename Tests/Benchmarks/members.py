"""Members side by side, with the processor time of each thread per request.

usage: members.py [--newer PATH] [--ours PATH] [-- FLAG ...]

  --newer PATH   a newer Go etcd, beside Debian's
  --ours PATH    another build of ours, beside the present one
  FLAG           for our members, such as --threads 2

All members run together and are asked in turn, three times each; the table shows each one's median run. Go's threads have no lasting
work of their own, so their time is shown in one sum. Needs h2load (nghttp2-client) and python3-grpcio.
"""
import argparse, collections, os, sys
from support.lib import *
import bench

ROUNDS = 3
# Connections, calls at a time on each, and requests for reads and puts.
SHAPES = [(1, 1, 5000, 3000), (100, 1, 40000, 40000), (100, 10, 200000, 100000)]


def spent(pid):
    """Seconds on a processor so far, by the names of the threads."""
    sums = collections.Counter()
    for name, time in thread_times(pid):
        sums[name] += time
    return sums


def load(server, method, request, count, connections, calls):
    """(requests per second, p50, p99 in microseconds, microseconds per request by thread)."""
    before = spent(server.process.pid)
    _, p50, p99, rate = bench.h2load(server, "KV/" + method, request, count, connections, calls)
    after = spent(server.process.pid)
    return rate, p50, p99, {name: (after[name] - before[name]) * 1e6 / count for name in after}


def shown(threads, isOurs):
    if not isOurs:
        return ""
    return "  ".join("%s %.1f" % (name, time) for name, time in sorted(threads.items(), key=lambda each: -each[1]) if time >= 0.1)


def main():
    parser = argparse.ArgumentParser(usage=__doc__.split("usage: ")[1].split("\n")[0])
    parser.add_argument("--newer")
    parser.add_argument("--ours")
    parser.add_argument("flags", nargs="*")
    words = parser.parse_args()
    names = {"Go " + release(GO): GO, "ours": OURS}
    if words.newer:
        names["Go " + release(words.newer)] = words.newer
    if words.ours:
        names["other"] = words.ours
    quota = ["--quota-backend-bytes", "8589934592"]
    servers = {name: Server(binary, flags=quota + (words.flags if binary == OURS else [])) for name, binary in names.items()}
    put = message("PutRequest")(key=b"k" * 8, value=b"v" * 256)
    get = message("RangeRequest")(key=b"k" * 8)
    for server in servers.values():
        Client(server.endpoint).call("KV/Put", put)
    print("%-24s %-8s %9s %7s %7s %8s  us by thread" % ("", "", "a second", "p50 us", "p99 us", "CPU us"))
    for connections, calls, reads, puts in SHAPES:
        for method, request, count in (("Range", get, reads), ("Put", put, puts)):
            runs = {name: [] for name in servers}
            for server in servers.values():
                load(server, method, request, max(count // 10, connections * calls), connections, calls)
            for _ in range(ROUNDS):
                for name, server in servers.items():
                    runs[name].append(load(server, method, request, count, connections, calls))
            for name in servers:
                rate, p50, p99, threads = sorted(runs[name], key=lambda each: each[0])[ROUNDS // 2]
                what = "%s, %d x %d" % ("read" if method == "Range" else "put", connections, calls)
                print("%-24s %-8s %9.0f %7d %7d %8.1f  %s" % (what, name, rate, p50, p99, sum(threads.values()), shown(threads, not name.startswith("Go"))),
                      flush=True)
    for server in servers.values():
        server.kill()


if __name__ == "__main__":
    main()
