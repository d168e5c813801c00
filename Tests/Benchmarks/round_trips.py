"""The latency of a cluster across zones. Prints a Markdown table for each variant.

Each zone has one member, one proxy that knows all members, and one client. The first member leads. A quorum needs another zone, so one round
trip is the least that a write, a linearizable read or a renewal can take. "Event" is the time from sending a put until the same client's watch has it.
Without load, a figure is the median of the calls, in round trips between the leader and the nearest other zone. Under load, eight writers and
eight readers send requests at the same endpoint with short pauses, and the figures are in milliseconds.
"""
import argparse
import contextlib
import random
import statistics
import time
from collections.abc import Callable

import grpc

from support.failover_clients import Requester, stop
from support.fronts import Watch
from support.lib import OURS, Client, run
from support.zoned import ZonedCluster, renewer

# The title, and each member's distance in seconds.
VARIANTS: dict[str, tuple[str, list[float]]] = {
    "three": ("Three members, 60 ms apart", [0.06] * 3),
    "five": ("Five members, 60 ms apart", [0.06] * 5),
    "unequal": ("Three members: the second is 30 ms from the leader, and the third 60 ms", [0.03, 0.03, 0.09]),
    "load": ("Three members, 2 ms apart, under load", [0.002] * 3)}


def median_seconds(action: Callable[[], object], calls: int) -> float | None:
    times = []
    for _ in range(calls):
        began = time.monotonic()
        try:
            action()
        except grpc.RpcError:
            # Go's gRPC proxy answers a renewal only once in a third of the TTL.
            return None
        times.append(time.monotonic() - began)
        time.sleep(random.uniform(0.02, 0.06))
    return statistics.median(times)


def idle_row(endpoint: str, round_trip: float, calls: int) -> list[str]:
    client, watch, pending = Client(endpoint), Watch(endpoint), []
    # The watch must not get the last put of the previous row.
    time.sleep(8 * round_trip)
    watch.create(b"watched")
    watch.next()

    def put_until_event() -> None:
        kind, _ = client.types("KV/Put")
        pending.append(client.stubs["KV/Put"][1].future(kind(key=b"watched")))
        assert watch.next().events
    lease = client.call("Lease/LeaseGrant", TTL=3600).ID
    actions = [lambda: client.call("KV/Put", key=b"k"), lambda: client.call("KV/Range", key=b"k"), None, put_until_event]
    times = [median_seconds(action or renewer(client, lease, timeout=5 + calls / 2), calls) for action in actions]
    watch.call.cancel()
    client.close()
    return ["–" if seconds is None else f"{seconds / round_trip:.1f}" for seconds in times]


def loaded_row(endpoint: str, seconds: float) -> list[str]:
    client = Client(endpoint)
    groups = [[Requester(lambda _, method=method: client.call(method, key=b"k"), random.uniform(0.008, 0.012)) for _ in range(8)]
              for method in ("KV/Put", "KV/Range")]
    time.sleep(seconds)
    stop(groups[0] + groups[1])
    client.close()
    assert not (failures := {each.error for worker in groups[0] + groups[1] for each in worker.requests} - {None}), failures
    cuts = [statistics.quantiles([1000 * (each.ended - each.began) for worker in group for each in worker.requests], n=100) for group in groups]
    return [f"{percentiles[place]:.1f}" for percentiles in cuts for place in (49, 98)]


def measure(name: str, program: str, variant: str, options: argparse.Namespace) -> None:
    distances = VARIANTS[variant][1]
    is_ours = "--readonly" in run([program, "proxy", "--help"])[1]
    with contextlib.closing(ZonedCluster([program] * len(distances), distances)) as cluster:
        cluster.lead(cluster.members[0])
        zones = dict(zip(("leader", "follower", "far follower"), cluster.members[:3 if variant == "unequal" else 2], strict=False))
        endpoints = {zone: member.endpoint for zone, member in zones.items()}
        for zone, member in zones.items():
            proxy = cluster.start_proxy([member], options.proxy_flags.split()) if is_ours else cluster.start_proxy([member], command="grpc-proxy start")
            endpoints[f"proxy beside the {zone}"] = proxy.endpoint
        # Members first measure their distances after four seconds.
        time.sleep(5)
        for place, endpoint in endpoints.items():
            cells = loaded_row(endpoint, options.seconds) if variant == "load" else idle_row(endpoint, distances[0], options.calls)
            print(f"| {name} | {place} | {' | '.join(cells)} |", flush=True)
        assert cluster.leader() is cluster.members[0], "the leader has changed during the run"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="*", default=["etcd-swift=" + OURS], metavar="[NAME=]ETCD", help="builds of etcd-swift or Go etcd")
    parser.add_argument("--variants", nargs="+", choices=VARIANTS, default=list(VARIANTS))
    parser.add_argument("--proxy-flags", default="", help="for `etcd proxy`, such as --proxy-flags=--share")
    parser.add_argument("--calls", type=int, default=15)
    parser.add_argument("--seconds", type=float, default=5, help="of each row under load")
    options = parser.parse_args()
    for variant in options.variants:
        columns = "Put, median | Put, p99 | Get, median | Get, p99" if variant == "load" else "Put | Get | Renewal | Event"
        print(f"\n{VARIANTS[variant][0]}\n\n| Server | Client at the | {columns} |\n|---|---|--:|--:|--:|--:|")
        for program in options.programs:
            name, _, path = program.rpartition("=")
            measure(name or path, path, variant, options)


if __name__ == "__main__":
    main()
