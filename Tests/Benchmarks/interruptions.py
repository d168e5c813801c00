"""What the clients of a proxy notice when one of three members fails. Prints a Markdown table for each variant.

Four readers and four writers send a gRPC request every 10 ms. They wait up to ten seconds and never retry. One client watches keys that are
written directly at a surviving member, and one renews a lease of 3 s. The member that fails is the one that serves the watch in odd rounds,
and the one that serves the renewals in even rounds.

Reads and writes show the median of each round's longest wait, and the failures of all rounds. The watch shows the longest time in any round
from the acknowledgement of a write to its event. A lease survives if it neither expires nor goes without a response for its TTL.
"""
import argparse
import contextlib
import dataclasses
import itertools
import pathlib
import random
import signal
import statistics
import sys
import time

from support import slow_links
from support.failover_clients import LEASE_SECONDS, LeaseHolder, Requester, Watcher, await_progress, errors, longest_wait, prefixed, stop
from support.failovers import EVENTS, Deployment
from support.lib import OURS, Client, until

VARIANTS = {"plain": "Loopback", "tls": "Mutual TLS on every connection", "link": "A round trip of 20 ms between members, and from the proxy to each member",
            "drop": "Dropped packets in place of a freeze"}
TIMEOUT_SECONDS = 10


@dataclasses.dataclass
class Outcome:
    read_seconds: float
    failed_reads: int
    write_seconds: float
    failed_writes: int
    watch_seconds: float
    watch_is_exact: bool
    lease_survived: bool


def disturb(cluster, client, first_failure):
    """Freezes the leader or both followers for longer than an election timeout, while many reads wait."""
    leader = cluster.leader()
    frozen = [member for member in cluster.members if (member is leader) == (first_failure == "election")]
    for member in frozen:
        member.process.send_signal(signal.SIGSTOP)
    readers = [Requester(lambda _: client.call("KV/Range", key=b"k", timeout=TIMEOUT_SECONDS)) for _ in range(60)]
    time.sleep(1.5)
    for member in frozen:
        member.recover("frozen")
    stop(readers)


def trial(cluster, kind, event, targeted_method, first_failure):
    role, how = event.split("-")
    client = cluster.start_proxy(kind).client()
    if first_failure:
        disturb(cluster, client, first_failure)
    # Go's proxy opens a watch of its own when it starts.
    before = {member: member.calls(targeted_method) for member in cluster.members}
    watcher, holder = Watcher(client, b"events/"), LeaseHolder(client)
    victim = max(cluster.members, key=lambda member: member.calls(targeted_method) - before[member])
    survivor = cluster.assign(victim, role)
    direct = Client(survivor.endpoint)
    # The short timeout keeps events coming if a proposal is lost with the leader.
    source = Requester(lambda number: direct.call("KV/Put", key=b"events/%d" % number, timeout=0.25), 0.02)
    readers = [Requester(lambda _: client.call("KV/Range", key=b"k", timeout=TIMEOUT_SECONDS)) for _ in range(4)]
    writers = [Requester(lambda _: client.call("KV/Put", key=b"k", value=b"v", timeout=TIMEOUT_SECONDS)) for _ in range(4)]
    # The proxy needs some response times. The random part moves the failure relative to heartbeats, probes and renewals.
    time.sleep(random.uniform(1, 2.5))
    failed_at = time.monotonic()
    victim.fail(how)
    time.sleep(LEASE_SECONDS)
    await_progress([*readers, *writers, source, watcher], TIMEOUT_SECONDS - LEASE_SECONDS - 0.5)
    stop([*readers, *writers, source])
    stored = survivor.read_range(**prefixed(b"events/")).kvs
    until(lambda: len(watcher.events) >= len(stored), 1)
    # A response that was in flight at the failure does not show that renewals have resumed.
    until(lambda: holder.last_success > failed_at + 1 or not holder.has_survived)
    outcome = Outcome(longest_wait(readers, failed_at), errors(readers).total(), longest_wait(writers, failed_at), errors(writers).total(),
                      watch_delay(source, watcher, failed_at), watcher.agrees_with(stored),
                      holder.has_survived and survivor.call("Lease/LeaseTimeToLive", ID=holder.lease).TTL >= 0)
    stop([watcher, holder])
    client.close()
    direct.close()
    return outcome


def watch_delay(source, watcher, since):
    """Infinite if an event has not arrived."""
    arrivals = dict(watcher.events)
    return max([0] + [arrivals.get(b"events/%d" % put.number, float("inf")) - put.ended for put in source.requests if not put.error and put.ended >= since])


def measure(program, variant, kind, event, options):
    for method in itertools.islice(itertools.cycle(("Watch", "LeaseKeepAlive")), options.rounds):
        link = slow_links.SlowLink(0.01) if variant == "link" else None
        with contextlib.closing(Deployment(program, tls=variant == "tls", link=link, drops_packets=variant == "drop")) as cluster:
            yield trial(cluster, kind, event, method, options.after)


def cells(outcomes):
    def milliseconds(seconds):
        return "timeout" if seconds >= TIMEOUT_SECONDS - 0.01 else f"{1000 * seconds:,.0f}"
    return [milliseconds(statistics.median(each.read_seconds for each in outcomes)), sum(each.failed_reads for each in outcomes),
            milliseconds(statistics.median(each.write_seconds for each in outcomes)), sum(each.failed_writes for each in outcomes),
            milliseconds(max(each.watch_seconds for each in outcomes)), "no" if all(each.watch_is_exact for each in outcomes) else "**yes**",
            f"{sum(each.lease_survived for each in outcomes)} of {len(outcomes)}"]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="*", default=["etcd-swift=" + OURS], metavar="[NAME=]ETCD", help="builds of etcd-swift or Go etcd")
    parser.add_argument("--variants", nargs="+", choices=VARIANTS, default=list(VARIANTS), help="link and drop need root")
    parser.add_argument("--proxies", nargs="+", choices=("grpc", "http", "share"), default=["grpc", "http"])
    parser.add_argument("--events", nargs="+", choices=EVENTS, default=EVENTS)
    parser.add_argument("--after", choices=("election", "outage"), help="a first failure that precedes each event")
    parser.add_argument("--rounds", type=int, default=3)
    return parser.parse_args()


def main():
    options, is_exact = parse_options(), True
    if {"link", "drop"} & set(options.variants):
        slow_links.enter()
    programs = [(word.split("=")[0], word.split("=", 1)[-1]) for word in options.programs]
    # Go's HTTP proxy does not forward gRPC.
    subjects = [(name, path, kind) for name, path in programs for kind in options.proxies
                if kind == "grpc" or b"\xff Go buildinf:" not in pathlib.Path(path).read_bytes()]
    for variant in options.variants:
        print(f"\n### {VARIANTS[variant]}\n")
        print("| Event | Program | Proxy | Read, ms | Failed reads | Write, ms | Failed writes | Watch, ms | Events lost or repeated | Lease survived |")
        print("|---|---|---|--:|--:|--:|--:|--:|---|--:|")
        events = [event for event in options.events if variant != "drop" or event.endswith("frozen")]
        for event, (name, path, kind) in itertools.product(events, subjects):
            outcomes = list(measure(path, variant, kind, event, options))
            is_exact &= all(each.watch_is_exact for each in outcomes)
            title = event.replace("frozen", "cut off") if variant == "drop" else event
            print("|", " | ".join(map(str, [title.replace("-", " ").capitalize(), name, kind, *cells(outcomes)])), "|", flush=True)
    sys.exit(0 if is_exact else "a watch lost or repeated an event")


main()
