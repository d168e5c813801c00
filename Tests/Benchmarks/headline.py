"""Throughput, CPU time and p99 latency beside Go etcd: the first table of docs/performance.md, and its chart.

usage: headline.py [CHART.svg]

GO_ETCD names the Go program. Each round starts fresh members, and the two implementations alternate in going first.
Needs h2load (nghttp2-client), python3-grpcio and an otherwise idle machine.
"""
import statistics
import sys
from pathlib import Path
from typing import NamedTuple

import bench
from support.clusters import Cluster
from support.lib import GO, OURS, message, run

ROUNDS = 3


class Workload(NamedTuple):
    title: str
    members: int
    method: str
    request: object
    count: int
    connections: int
    streams: int = 1


class Result(NamedTuple):
    cpu_us: float
    p99_ms: float
    rate: float


def put(key):
    return message("PutRequest")(key=key, value=b"v" * 256)


PUT = put(b"written")
GET = message("RangeRequest")(key=b"list/00")
LIST = message("RangeRequest")(key=b"list/", range_end=b"list0")
TXN = message("TxnRequest")(success=[{"request_put": put(b"list/%02d" % number)} for number in range(100)])
WORKLOADS = [
    Workload("Get, 1 client", 1, "Range", GET, 6000, 1),
    Workload("Get, 100 clients", 1, "Range", GET, 40000, 100),
    Workload("Get, 1,000 clients", 1, "Range", GET, 80000, 100, 10),
    Workload("List of 100 keys, 100 clients", 1, "Range", LIST, 8000, 100),
    Workload("Put, 1 client", 1, "Put", PUT, 3000, 1),
    Workload("Put, 100 clients", 1, "Put", PUT, 40000, 100),
    Workload("Put, 1,000 clients", 1, "Put", PUT, 60000, 100, 10),
    Workload("Transaction of 100 puts, 10 clients", 1, "Txn", TXN, 2000, 10),
    Workload("Three members: get, 100 clients", 3, "Range", GET, 40000, 100),
    Workload("Three members: put, 100 clients", 3, "Put", PUT, 30000, 100),
]


def measure(cluster, workload):
    leader = cluster.leader()
    revision = leader.call("KV/" + workload.method, request=workload.request).header.revision
    before = sum(bench.cpu(member.process.pid) for member in cluster.members)
    _, _, p99, rate = bench.h2load(leader, "KV/" + workload.method, workload.request, workload.count, workload.connections, workload.streams)
    spent = sum(bench.cpu(member.process.pid) for member in cluster.members) - before
    # h2load counts a gRPC error as a success.
    written = leader.call("KV/Range", request=GET).header.revision - revision
    assert written == (0 if workload.method == "Range" else workload.count), (workload.title, written)
    return Result(spent * 1e6 / workload.count, p99 / 1000, rate)


def medians():
    """(title, Go's result, ours) for each workload."""
    runs = {(workload.title, program): [] for workload in WORKLOADS for program in (GO, OURS)}
    for number in range(ROUNDS):
        for size in (1, 3):
            for program in (OURS, GO) if number % 2 else (GO, OURS):
                cluster = Cluster([program] * size)
                cluster.leader().call("KV/Txn", request=TXN)
                for workload in WORKLOADS:
                    if workload.members == size:
                        runs[workload.title, program].append(measure(cluster, workload))
                cluster.kill()
    median = {key: Result(*map(statistics.median, zip(*results, strict=True))) for key, results in runs.items()}
    return [(workload.title, median[workload.title, GO], median[workload.title, OURS]) for workload in WORKLOADS]


def chart(rows, go_name):
    scale = 420 / max(result.rate for _, *results in rows for result in results)
    colors = ("#8c959f", "#d9480f")
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="760" height="{50 + 40 * len(rows)}" font-family="sans-serif" font-size="13">',
             '<rect width="100%" height="100%" fill="white"/>',
             '<text x="250" y="24" text-anchor="end" font-weight="bold">Requests per second</text>']
    for x, name, color in zip((260, 400), (go_name, "etcd-swift"), colors, strict=True):
        parts.append(f'<rect x="{x}" y="13" width="13" height="13" fill="{color}"/><text x="{x + 18}" y="24">{name}</text>')
    for number, (title, *results) in enumerate(rows):
        top = 44 + 40 * number
        parts.append(f'<text x="250" y="{top + 19}" text-anchor="end">{title}</text>')
        for y, result, color in zip((top, top + 15), results, colors, strict=True):
            width = result.rate * scale
            parts.append(f'<rect x="260" y="{y}" width="{width:.1f}" height="14" fill="{color}"/>'
                         f'<text x="{265 + width:.0f}" y="{y + 12}">{result.rate:,.0f}</text>')
    return "\n".join([*parts, "</svg>\n"])


def main():
    rows = medians()
    for title, go, ours in rows:
        print(f"| {title} | {go.rate:,.0f} | {ours.rate:,.0f} | {go.cpu_us:.0f} | {ours.cpu_us:.1f} | {go.p99_ms:.2f} | {ours.p99_ms:.2f} |")
    for field in Result._fields:
        ratio = statistics.geometric_mean(getattr(ours, field) / getattr(go, field) for _, go, ours in rows)
        print(f"{field}, geometric mean of the ratios to Go: {ratio:.2f}")
    if sys.argv[1:]:
        Path(sys.argv[1]).write_text(chart(rows, "Go etcd " + run([GO, "--version"])[1].split()[2]))


if __name__ == "__main__":
    main()
