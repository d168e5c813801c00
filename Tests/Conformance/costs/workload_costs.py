"""Counted ceilings for a list, a watch event, a put on three members with TLS, and the memory of a loaded member.

usage: workload_costs.py [CASE ...]

The script prints the present values. The ceilings for lists are a few percent above them, and the others leave room for effects of timing.
Lower a ceiling when you make its workload cheaper.
"""
import os
import platform
import unittest.mock

from support import bulk, sizes
from support.clusters import Cluster
from support.counters import FEW_TIMERS, HeapCounter, InstructionCounter, traced
from support.fronts import Watch
from support.lib import OURS, Client, Score, Server, grpc_options, message, need, resident, run, until
from support.pki_files import certificate_files

need("/usr/bin/h2load", "h2load of nghttp2-client")
need("/usr/bin/strace", "strace")

# Instructions are those of the main thread on x86-64, as compiled by Swift 6.3. All other counts cover every thread.
CEILINGS = {
    "list of 1,000 keys": {"instructions": 960_000, "allocations": 14, "allocated bytes": 350_000, "copies": 1_075, "copied bytes": 590_000},
    "page of 100 keys": {"instructions": 125_000, "allocations": 11, "allocated bytes": 7_000, "copies": 131, "copied bytes": 61_000},
    "watch event": {"instructions": 4_650, "allocations": 1.3, "allocated bytes": 200, "copies": 2.8, "copied bytes": 1_200},
    "replicated put": {"system calls": 49, "fsyncs": 3.1, "allocations": 130, "allocated bytes": 25_000, "copies": 560, "copied bytes": 75_000},
    "loaded member": {"anonymous MiB": 40, "resident MiB": 60},
}
VALUE = b"v" * 256
PUT = message("PutRequest")(key=b"watched", value=VALUE)
# The default number of threads depends on the machine.
FLAGS = [*bulk.FLAGS, "--threads=1"]
# Timers and scrubs add to some rounds, whereas a more expensive request adds to all of them. The lowest count is therefore the cost.
ROUNDS = 3
# A round of replicated puts takes a second, and the background work of three members disturbs up to half of them, often several in a row.
PUT_ROUNDS = 8


def send(url, method, request, count, *options):
    code, out, err = run(["h2load", "-n", str(count), *options, *grpc_options(request), url + "/etcdserverpb." + method], timeout=300)
    assert code == 0 and "%d succeeded" % count in out, out + err


def check(score, workload, costs):
    for name, cost in costs.items():
        ceiling = CEILINGS[workload][name]
        print("costs: %-28s %12.2f %s (ceiling %s)" % (workload, cost, name, ceiling))
        score.check("%s: %s <= %s" % (workload, name, ceiling), 0 < cost <= ceiling, "but it is %.2f" % cost)


def lowest(count, work, operations, round_count=ROUNDS):
    """What `count(work)` returns, per operation."""
    rounds = [count(work) for _ in range(round_count)]
    return {name: min(counts[name] for counts in rounds) / operations for name in rounds[0]}


def stored_keys():
    """A data directory with 10,000 keys. A member that starts from it reads them from the store's file, not from its write buffer."""
    member = Server(OURS, flags=FLAGS)
    bulk.put_keys(member, range(10_000), VALUE)
    member.stop()
    return member.data


def read_workloads(member):
    """Yields the name of each workload, a function that runs it, and its number of operations."""
    lists = {"list of 1,000 keys": (1000, dict(range_end=bulk.key(1000))), "page of 100 keys": (100, dict(range_end=b"l", limit=100))}
    for name, (keys, fields) in lists.items():
        request, count = message("RangeRequest")(key=bulk.key(0), **fields), 30_000 // keys
        # h2load also counts a gRPC error as a success.
        assert [pair.value for pair in Client(member.endpoint).call("KV/Range", request).kvs] == [VALUE] * keys
        yield name, lambda: send(member.url, "KV/Range", request, count), count

    watch, client, watchers, puts = Watch(member.endpoint), Client(member.endpoint), 200, 20
    for _ in range(watchers):
        watch.create(PUT.key)
    assert all(watch.next().created for _ in range(watchers))

    def deliver():
        # A watcher that falls behind would get its events in batches, at another cost.
        for _ in range(puts):
            client.call("KV/Put", PUT)
            assert len(watch.events(watchers)) == watchers
    yield "watch event", deliver, watchers * puts
    watch.close()


def heap(score):
    counter = HeapCounter()
    for name, work, operations in read_workloads(Server(OURS, stored_keys(), FLAGS + FEW_TIMERS, env=counter.environment)):
        check(score, name, lowest(counter.during, work, operations))


def instructions(score):
    if platform.machine() != "x86_64":
        return print("SKIPPED: the ceilings on instructions are for x86-64")
    need("/usr/bin/valgrind", "valgrind")
    counter = InstructionCounter(OURS)
    member = Server(counter.command, stored_keys(), FLAGS + FEW_TIMERS)

    def count(work):
        # For some seconds after any major page fault, the member checks whether each row is in memory. That adds half to a list.
        assert until(lambda: member.metric("etcd_disk_store_cold") == 0), "the store stays cold"
        return {"instructions": counter.by_thread(work)[0]}
    for name, work, operations in read_workloads(member):
        check(score, name, lowest(count, work, operations))


def replicated_put(score):
    """One put at a time, with TLS between the client and the leader and between the members. The counts are the sums of all members."""
    counter, files, puts = HeapCounter(), certificate_files("/CN=member"), 100
    peer_tls = ["--peer-cert-file", files["cert"], "--peer-key-file", files["key"], "--peer-trusted-ca-file", files["ca"], "--peer-client-cert-auth"]
    with unittest.mock.patch.dict(os.environ, counter.environment):
        cluster = Cluster([OURS] * 3, [*FLAGS, *FEW_TIMERS, "--election-timeout=5000", *peer_tls], "https", pair=(files["cert"], files["key"]))
    leader = cluster.leader()
    cluster.await_links()
    revision = leader.status().header.revision

    def work():
        # At this rate, all members finish a put before the next one. A slower machine batches them, which only lowers the counts.
        send("https://" + leader.endpoint, "KV/Put", PUT, puts, "--rps=100")
    check(score, "replicated put", lowest(counter.during, work, puts, PUT_ROUNDS))
    calls = [traced(member, work) for member in cluster.members]
    check(score, "replicated put", {"system calls": sum(sum(each.values()) for each in calls) / puts,
                                    "fsyncs": sum(each.get("fdatasync", 0) + each.get("fsync", 0) for each in calls) / puts})
    score.equal("every put was applied", leader.status().header.revision - revision, puts * (PUT_ROUNDS + len(calls)))


def memory(score):
    """A member after 100,000 keys, 100,000 concurrent updates, a list of all keys and a scrub."""
    member = Server(OURS, flags=FLAGS)
    bulk.put_keys(member, range(100_000), VALUE)
    send(member.url, "KV/Put", PUT, 100_000, "--max-concurrent-streams=200")
    client = Client(member.endpoint)
    score.equal("every key is listed", len(client.call("KV/Range", key=b"k", range_end=b"l").kvs), 100_000)
    # The list has mapped the store, and a whole scrub after it must leave it unmapped.
    for _ in range(2):
        scrubbed = member.metric("etcd_disk_scrub_bytes_total")
        assert until(lambda: member.metric("etcd_disk_scrub_bytes_total") > scrubbed, 120), "the store is not scrubbed"
    check(score, "loaded member", {"anonymous MiB": sizes.anonymous(member) / sizes.MIB, "resident MiB": resident(member.process.pid)})


Score("workload_costs").run([heap, instructions, replicated_put, memory])
