"""Steps whose size a client chooses, on three members with default timeouts: elections, and how long another client's puts wait.

usage: long_steps.py [COUNT [PROGRAM ...]]

COUNT is the number of keys or leases, by default a million. Without a PROGRAM, Debian's etcd and the present build are measured.
"""
import sys
import time

from bench import h2load
from support.clusters import Cluster, Load
from support.lib import GO, OURS, Client, message, until

KEYS_A_TRANSACTION = 1000
# Go etcd revokes 1,000 leases a second.
PATIENCE_SECONDS = 60


def fill(leader, count, lease=0):
    client, operation, put = Client(leader.endpoint), message("RequestOp"), message("PutRequest")
    for first in range(0, count, KEYS_A_TRANSACTION):
        puts = [operation(request_put=put(key=b"k%09d" % number, lease=lease)) for number in range(first, first + KEYS_A_TRANSACTION)]
        client.call("KV/Txn", success=puts, timeout=60)
    return client


def deletion(cluster, count):
    client = fill(cluster.leader(), count)
    return lambda: client.attempt("KV/DeleteRange", key=b"k", range_end=b"l", timeout=60)


def revocation(cluster, count):
    cluster.leader().call("Lease/LeaseGrant", ID=1, TTL=3600)
    client = fill(cluster.leader(), count, lease=1)
    return lambda: client.attempt("Lease/LeaseRevoke", ID=1, timeout=60)


def expiry(cluster, count):
    """A new leader gives all leases the same deadline. Only a fifth of COUNT, so that all are granted before the first one ends."""
    count, seconds = count // 5, 40
    h2load(cluster.leader(), "Lease/LeaseGrant", message("LeaseGrantRequest")(TTL=seconds), count, 10, 20)
    cluster.lead(next(member for member in cluster.members if member is not cluster.leader()))
    leader = cluster.leader()

    def revoked():
        return leader.metric("etcd_debugging_lease_revoked_total")

    def wait():
        until(lambda: time.sleep(0.1) or revoked() >= count, PATIENCE_SECONDS)
        print("  %d of %d leases are revoked" % (revoked(), count))

    time.sleep(seconds - 1)
    return wait


def measure(program, prepare, count):
    cluster = Cluster([program] * 3, ["--max-txn-ops", str(KEYS_A_TRANSACTION)])
    step = prepare(cluster, count)
    load = Load(cluster, writers=1)
    load.resumes()
    term = cluster.leader().status().raftTerm
    load.reset_gap()
    began = time.time()
    step()
    load.resumes(PATIENCE_SECONDS)
    took = time.time() - began
    load.stop()
    elections = cluster.leader(PATIENCE_SECONDS).status().raftTerm - term
    print("%-10s %5.1f s, %d elections, puts wait up to %5.0f ms" % (prepare.__name__, took, elections, load.gap * 1000), flush=True)
    cluster.kill()


if __name__ == "__main__":
    for program in sys.argv[2:] or [GO, OURS]:
        print(program, flush=True)
        for prepare in (deletion, revocation, expiry):
            measure(program, prepare, int(sys.argv[1]) if sys.argv[1:] else 1_000_000)
