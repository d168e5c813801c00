"""Throughput, CPU time and p99 latency of one member without TLS, beside Go etcd.

GO_ETCD names the Go program. Each round starts fresh members, and the two implementations alternate in going first.
Needs h2load (nghttp2-client), python3-grpcio and an otherwise idle machine.
"""
import argparse
from typing import NamedTuple

import bench
from comparison import Result, cpu_seconds, medians, table
from support.clusters import Cluster
from support.lib import GO, OURS, message

ROUNDS = 3


class Workload(NamedTuple):
    title: str
    method: str
    request: object
    count: int
    connections: int
    streams: int = 1


def put(key):
    return message("PutRequest")(key=key, value=b"v" * 256)


PUT = put(b"written")
GET = message("RangeRequest")(key=b"list/00")
LIST = message("RangeRequest")(key=b"list/", range_end=b"list0")
TXN = message("TxnRequest")(success=[{"request_put": put(b"list/%02d" % number)} for number in range(100)])
WORKLOADS = [
    Workload("Get, 1 client", "Range", GET, 6000, 1),
    Workload("Get, 100 clients", "Range", GET, 40000, 100),
    Workload("Get, 1,000 clients", "Range", GET, 80000, 100, 10),
    Workload("List of 100 keys, 100 clients", "Range", LIST, 8000, 100),
    Workload("Put, 1 client", "Put", PUT, 3000, 1),
    Workload("Put, 100 clients", "Put", PUT, 40000, 100),
    Workload("Put, 1,000 clients", "Put", PUT, 60000, 100, 10),
    Workload("Transaction of 100 puts, 10 clients", "Txn", TXN, 2000, 10),
]


def measure(member, workload):
    revision = member.call("KV/" + workload.method, request=workload.request).header.revision
    before = cpu_seconds([member])
    _, _, p99, rate = bench.h2load(member, "KV/" + workload.method, workload.request, workload.count, workload.connections, workload.streams)
    spent = cpu_seconds([member]) - before
    # h2load counts a gRPC error as a success.
    written = member.call("KV/Range", request=GET).header.revision - revision
    assert written == (0 if workload.method == "Range" else workload.count), (workload.title, written)
    return Result(spent * 1e6 / workload.count, p99 / 1000, rate)


def run_round(program):
    member = Cluster([program]).leader()
    member.call("KV/Txn", request=TXN)
    for workload in WORKLOADS:
        yield workload.title, measure(member, workload)
    member.kill()


if __name__ == "__main__":
    argparse.ArgumentParser(description=__doc__).parse_args()
    print(table(medians({"Go": GO, "Swift": OURS}, ROUNDS, run_round), "rate", "cpu_us", "p99_ms"))
