"""What many keys, leases, watchers or large values cost one member, and the formulas of docs/sizing.md for that."""
import concurrent.futures
import shutil
import time

from support import bulk
from support.clusters import STEADY
from support.lib import OURS, Client, Server, message, until

MIB = 1 << 20
# The formulas, in bytes of anonymous memory.
IDLE_BYTES = 16 * MIB
LARGE_WRITES_BYTES = 128 * MIB
CHECKSUM_BYTES = 16
KEY_BYTES = 100 + CHECKSUM_BYTES + bulk.KEY_BYTES
DELETED_KEY_BYTES = 200 + CHECKSUM_BYTES + 2 * bulk.KEY_BYTES
LEASE_BYTES = 200
LEASE_WITH_KEYS_BYTES = 400
WATCHER_BYTES = 200 + bulk.KEY_BYTES
LARGE_VALUE_BYTES = 1_400_000


def anonymous(server):
    with open("/proc/%d/status" % server.process.pid) as status:
        return 1024 * next(int(line.split()[1]) for line in status if line.startswith("RssAnon:"))


def timed(server, work):
    """(seconds, the most anonymous memory meanwhile)."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        began, done, most = time.time(), pool.submit(work), 0
        while not concurrent.futures.wait([done], 0.02).done:
            most = max(most, anonymous(server))
        done.result()
        return time.time() - began, max(most, anonymous(server))


def restarted(server):
    server.stop(120)
    began = time.time()
    server.start(wait=False).wait_ready(600)
    return time.time() - began, anonymous(server)


def call(server, method, **fields):
    return Client(server.endpoint).call(method, timeout=600, **fields)


# Each of these yields (step, seconds, bytes of memory, bytes by the formula).

def keys(server, count):
    held = IDLE_BYTES + count * KEY_BYTES
    yield "put", *timed(server, lambda: bulk.put_keys(server, range(count), value=b"v" * 16)), held
    yield "restart", *restarted(server), held
    yield "hash", *timed(server, lambda: call(server, "Maintenance/HashKV")), held

    def delete():
        call(server, "KV/DeleteRange", key=b"k", range_end=b"l")
        # It waits until the rows are on disk.
        call(server, "KV/Compact", revision=2, physical=True)

    yield "delete", *timed(server, delete), held + count * DELETED_KEY_BYTES


def leases(server, count):
    bound = IDLE_BYTES + count * LEASE_BYTES
    yield "grant", *timed(server, lambda: bulk.grant_leases(server, count, 3600)), bound
    yield "restart", *restarted(server), bound

    def attach():
        client, operation, put = Client(server.endpoint), message("RequestOp"), message("PutRequest")
        granted = client.call("Lease/LeaseLeases", timeout=600).leases
        for first in range(0, count, 1000):
            client.call("KV/Txn", success=[operation(request_put=put(key=bulk.key(n), lease=granted[n].ID)) for n in range(first, first + 1000)],
                        timeout=120)

    yield "put a key for each", *timed(server, attach), IDLE_BYTES + count * (LEASE_WITH_KEYS_BYTES + KEY_BYTES)


def watchers(server, count):
    stream = bulk.Watchers(server, range(count))

    def create():
        stream.start()
        assert until(lambda: server.metric("etcd_debugging_mvcc_watcher_total") == count, 60), server.tail()

    yield "create on one stream", *timed(server, create), IDLE_BYTES + count * WATCHER_BYTES


def large_values(server, count):
    bound = IDLE_BYTES + LARGE_WRITES_BYTES
    yield "put", *timed(server, lambda: bulk.put_keys(server, range(count), value=b"v" * LARGE_VALUE_BYTES)), bound
    yield "defragment", *timed(server, lambda: call(server, "Maintenance/Defragment")), bound


def measure(kind, count):
    server = Server(OURS, flags=bulk.FLAGS + STEADY)
    yield from kind(server, count)
    server.kill()
    shutil.rmtree(server.data)
