"""Steps whose size a client chooses, on three members with default timeouts: elections, and how long another client's puts wait.

The other client goes on for ten seconds after the step's reply, since members write a large deletion after they have replied.
"""
import argparse
import os
import subprocess
import time

from support import bulk
from support.clusters import Cluster, Load
from support.lib import GO, OURS, Client, grpc_options, message, run, until

# Go etcd revokes 1,000 leases a second.
PATIENCE_SECONDS = 120
AFTERMATH_SECONDS = 10


def deletion(cluster, count):
    """Five times as many keys, as one range."""
    bulk.put_keys(cluster.leader(), range(5 * count))
    client = Client(cluster.leader().endpoint)
    return lambda: client.attempt("KV/DeleteRange", key=b"k", range_end=b"l", timeout=PATIENCE_SECONDS)


def burst(cluster, count):
    """Twice as many keys, by deletions of 2,000 that are sent at once. Puts wait behind them, but the leader must stay."""
    bulk.put_keys(cluster.leader(), range(2 * count))
    call = Client(cluster.leader().endpoint).channel.unary_unary("/etcdserverpb.KV/DeleteRange")
    requests = [message("DeleteRangeRequest")(key=bulk.key(first), range_end=bulk.key(first + 2000)).SerializeToString()
                for first in range(0, 2 * count, 2000)]

    def delete():
        replies = [call.future(request, timeout=PATIENCE_SECONDS) for request in requests]
        print("  %d of %d deletions succeeded" % (sum(reply.exception() is None for reply in replies), len(replies)))

    return delete


def fan_out(cluster, count):
    """A value of 1.4 MB for a thousandth as many watchers."""
    watchers = bulk.Watchers(cluster.leader(), [0] * (count // 1000))
    watchers.start()
    assert until(lambda: cluster.leader().metric("etcd_debugging_mvcc_watcher_total") >= count // 1000, PATIENCE_SECONDS)

    def put():
        Client(cluster.leader().endpoint).call("KV/Put", key=bulk.key(0), value=bytes(1_400_000))
        until(lambda: watchers.received > count * 1400, PATIENCE_SECONDS // 4)
        print("  %d of %d watchers have their event" % (watchers.received // 1_400_000, count // 1000))

    return put


def hashing(cluster, count):
    """The hash of a thousandth as many values of 1.4 MB."""
    bulk.put_keys(cluster.leader(), range(count // 1000), value=bytes(1_400_000))
    time.sleep(AFTERMATH_SECONDS)
    return lambda: Client(cluster.leader().endpoint).attempt("Maintenance/HashKV", timeout=PATIENCE_SECONDS)


def leased_keys(cluster, count):
    client = Client(cluster.leader().endpoint)
    client.call("Lease/LeaseGrant", ID=1, TTL=3600)
    bulk.put_keys(cluster.leader(), range(count), lease=1)
    return lambda: client.attempt("Lease/LeaseRevoke", ID=1, timeout=PATIENCE_SECONDS)


def revocation(cluster, count):
    """One lease with that many keys, and a watcher of them."""
    revoke = leased_keys(cluster, count)
    # Not by gRPC's library: one message of that size would hold up the other client of this script.
    watcher = bulk.Watchers(cluster.leader(), [0], end=b"l")
    watcher.start()

    def wait():
        revoke()
        assert until(lambda: watcher.received > count * 2 * bulk.KEY_BYTES, PATIENCE_SECONDS), "the watcher lacks events"

    return wait


def printing(cluster, count):
    """The same with a watcher of the JSON gateway."""
    revoke = leased_keys(cluster, count)
    watcher = subprocess.Popen(["curl", "-sN", "-m", str(PATIENCE_SECONDS), cluster.leader().url + "/v3/watch",
                                "-d", '{"create_request":{"key":"aw==","range_end":"bA=="}}'], stdout=subprocess.PIPE)
    watcher.stdout.readline()

    def wait():
        revoke()
        received = 0
        while (piece := watcher.stdout.read1(1 << 16)) and not piece.endswith(b"\n"):
            received += len(piece)
        watcher.kill()
        assert received > count * 2 * bulk.KEY_BYTES, "the watcher lacks events"

    return wait


def listing(cluster, count):
    """A client asks for the keys of such a lease."""
    leased_keys(cluster, count)
    options = grpc_options(message("LeaseTimeToLiveRequest")(ID=1, keys=True))
    return lambda: run(["h2load", "-n", "1", *options, cluster.leader().url + "/etcdserverpb.Lease/LeaseTimeToLive"], timeout=PATIENCE_SECONDS)


def expiry(cluster, count):
    """A new leader gives all leases the same deadline. Their time to live is long enough to grant them."""
    began = time.time()
    bulk.grant_leases(cluster.leader(), count // 50, 3600)
    seconds = 20 + int(60 * (time.time() - began))
    bulk.grant_leases(cluster.leader(), count, seconds)
    cluster.lead(next(member for member in cluster.members if member is not cluster.leader()))
    leader = cluster.leader()

    def revoked():
        return leader.metric("etcd_debugging_lease_revoked_total")

    def wait():
        until(lambda: time.sleep(0.2) or revoked() >= count, PATIENCE_SECONDS)
        print("  %d of %d leases are revoked" % (revoked(), count))

    time.sleep(seconds - 1)
    return wait


def reconnection(cluster, count):
    """A tenth as many watchers, each of a key of its own, return to a history of as many changes."""
    leader = cluster.leader()
    bulk.put_keys(leader, range(count // 10))
    watchers = bulk.Watchers(leader, range(count // 10), revision=1)

    def reconnect():
        watchers.start()
        until(lambda: time.sleep(0.2) or leader.metric("etcd_debugging_mvcc_events_total") >= count // 10, PATIENCE_SECONDS)
        print("  %d of %d watchers have their event" % (leader.metric("etcd_debugging_mvcc_events_total"), count // 10))

    return reconnect


def measure(program, prepare, count):
    cluster = Cluster([program] * 3, bulk.FLAGS)
    step = prepare(cluster, count)
    # Otherwise the disk would still be busy with what earlier steps have left.
    os.sync()
    load = Load(cluster, writers=1)
    load.resumes()
    term = cluster.leader().status().raftTerm
    load.reset_gap()
    began = time.time()
    step()
    load.resumes(PATIENCE_SECONDS)
    took = time.time() - began
    time.sleep(AFTERMATH_SECONDS)
    load.stop()
    elections = cluster.leader(PATIENCE_SECONDS).status().raftTerm - term
    print("%-12s %5.1f s, %d elections, puts wait up to %5.0f ms" % (prepare.__name__, took, elections, load.gap * 1000), flush=True)
    cluster.kill()


STEPS = {step.__name__: step for step in (deletion, burst, fan_out, hashing, revocation, printing, listing, expiry, reconnection)}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=1_000_000, help="of keys or leases; by default a million")
    parser.add_argument("--step", choices=STEPS, action="append", help="by default all")
    parser.add_argument("programs", nargs="*", default=[GO, OURS], help="by default Debian's etcd and the present build")
    arguments = parser.parse_args()
    for program in arguments.programs:
        print(program, flush=True)
        for name in arguments.step or STEPS:
            measure(program, STEPS[name], arguments.count)
