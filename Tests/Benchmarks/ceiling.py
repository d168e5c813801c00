"""The single-member workloads of headline.py beside the physical limit: answer.c, a server that does nothing but answer.

Each ETCD is etcd-swift or Go etcd. The limit's replies have the size of the first server's. A row's share is its requests per second over
those of the limit. The limit has no WAL, so the share of a write also reflects the disk's fsync latency.
Figures are medians over the rounds. Each round starts fresh members, and rotates the order of the servers.
Needs a C compiler, h2load (nghttp2-client), python3-grpcio and an otherwise idle machine.
"""
import argparse
import collections
import contextlib
import functools
import shutil
import statistics
import subprocess
from pathlib import Path

import bench
import headline
from support.clusters import Cluster
from support.lib import free_port, scratch

WORKLOADS = [workload for workload in headline.WORKLOADS if workload.members == 1]
LIMIT = "limit"


class Limit:
    """answer.c on a free port."""

    def __init__(self, program, reply_bytes):
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        self.process = subprocess.Popen([program, str(port), str(reply_bytes)], stdout=subprocess.PIPE)
        assert self.process.stdout.readline(), "answer.c did not start"

    def measure(self, workload):
        cpu_us, _, p99, rate = bench.h2load(self, "KV/" + workload.method, workload.request, workload.count, workload.connections, workload.streams)
        return headline.Result(cpu_us, p99 / 1000, rate)

    def close(self):
        self.process.kill()
        self.process.communicate()


def calibrated(measure, workload, seconds):
    """Warms the server up, and then sends as many requests as take about `seconds`. A fixed count would be too short for the limit."""
    clients = workload.connections * workload.streams
    rate = measure(workload._replace(count=max(clients, int(workload.count * seconds / 20)))).rate
    return measure(workload._replace(count=max(clients, int(rate * seconds))))


def run_round(number, options, program):
    """Yields (title, server, result)."""
    with contextlib.ExitStack() as stack:
        clusters = {}
        for binary in options.binaries:
            cluster = clusters[binary] = Cluster([binary], flags=["--quota-backend-bytes", str(8 << 30)])
            stack.callback(shutil.rmtree, cluster.members[0].data)
            stack.callback(cluster.kill)
            cluster.leader().call("KV/Txn", request=headline.TXN)
        for workload in options.workloads:
            reply = clusters[options.binaries[0]].leader().call("KV/" + workload.method, request=workload.request)
            with contextlib.closing(Limit(program, reply.ByteSize())) as limit:
                servers = collections.deque((binary, functools.partial(headline.measure, cluster)) for binary, cluster in clusters.items())
                servers.append((LIMIT, limit.measure))
                servers.rotate(number)
                for name, measure in servers:
                    yield workload.title, name, calibrated(measure, workload, options.seconds)


def report(runs, options):
    median = {key: headline.Result(*map(statistics.median, zip(*results, strict=True))) for key, results in runs.items()}
    shares = collections.defaultdict(list)
    print("| Workload | Server | Requests/s | CPU per request (µs) | p99 (ms) | Share of the limit |\n|---|---|---:|---:|---:|---:|")
    for workload in options.workloads:
        for name in [LIMIT, *options.binaries]:
            result = median[workload.title, name]
            shares[name].append(result.rate / median[workload.title, LIMIT].rate)
            print(f"| {workload.title} | {name} | {result.rate:,.0f} | {result.cpu_us:.1f} | {result.p99_ms:.2f} | {shares[name][-1]:.1%} |")
    for binary in options.binaries:
        print(f"{binary}, geometric mean of the shares: {statistics.geometric_mean(shares[binary]):.1%}")


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3, help="(default: 3)")
    parser.add_argument("--seconds", type=float, default=1.3, help="the approximate length of each measurement (default: 1.3)")
    parser.add_argument("--only", default="", metavar="TEXT", help="run only the workloads with this text in their title")
    parser.add_argument("binaries", metavar="ETCD", nargs="+")
    options = parser.parse_args()
    options.binaries = list(dict.fromkeys(options.binaries))
    options.workloads = [workload for workload in WORKLOADS if options.only.lower() in workload.title.lower()]
    if not options.workloads:
        parser.error("no workload matches --only; the titles are: " + "; ".join(workload.title for workload in WORKLOADS))
    if options.rounds < 1 or options.seconds <= 0:
        parser.error("--rounds and --seconds must be positive")
    for program in ["cc", *options.binaries]:
        if not shutil.which(program):
            parser.error(f"{program} is not an executable file")
    return options


def main():
    options, program, runs = parse_options(), scratch("answer"), collections.defaultdict(list)
    subprocess.check_call(["cc", "-O2", "-o", program, Path(__file__).with_name("answer.c")])
    for number in range(options.rounds):
        for title, name, result in run_round(number, options, program):
            runs[title, name].append(result)
    report(runs, options)


if __name__ == "__main__":
    main()
