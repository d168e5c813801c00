"""Stores that are aged, cold or from another machine: scans, watches, defragmentation, damaged pages and the system's LMDB.

usage: aged_stores.py [part ...]
"""
import hashlib
import os
import resource
import shutil
import signal
import struct
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support import bulk, damage
from support.clusters import Cluster
from support.lib import OURS, Client, Score, Server, message, need, run, scratch, until
from support.page_cache import SHORT_LOG, Scans, evict

need(OURS, "our etcd")


def scans(score: Score) -> None:
    """Half of the values share their pages, and the others have their own."""
    member = Cluster([OURS], bulk.FLAGS + SHORT_LOG + ["--unsafe-no-fsync"]).members[0]
    bulk.put_keys(member, range(0, 10_000, 2), b"v" * 1_200)
    bulk.put_keys(member, range(1, 10_000, 2), b"v" * 7_000)
    bulk.age(member, 10_000)
    measured = Scans(member)
    # A start reads so small a store in file order until the cache is full, then verifies it, and then builds the key index.
    for name, limit in (("start", 5), ("scrub", 2), ("transfer", 2), ("defragment", 2)):
        times, _ = measured.measure(name, measured.store_bytes // 2)
        if times < 0.25:
            print(f"SKIPPED: {name}, because the store was not evicted", flush=True)
        else:
            score.check(f"{name} reads the store at most {limit} times with half of it cached", times <= limit, times)


def live_watch(score: Score) -> None:
    member = Server(OURS, flags=bulk.FLAGS)
    client, value = Client(member.endpoint), b"v" * 2_100
    lease = client.call("Lease/LeaseGrant", TTL=3600).ID
    bulk.put_keys(member, range(4_000), value)
    bulk.put_keys(member, [2_000], value, lease)
    if not until(lambda: evict(member) or member.metric("etcd_disk_store_cold"), 10):
        return print("SKIPPED: the store cannot be evicted", flush=True)
    live, old = (client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=request)]), timeout=120) for request in (
        dict(key=b"k", range_end=b"l", prev_kv=True), dict(key=b"other", start_revision=1)))
    assert next(live).created and next(old).created
    revisions = [reply.header.revision for reply in (
        client.call("KV/Put", key=bulk.key(3_900)), client.call("KV/DeleteRange", key=bulk.key(3_500)), client.call("Lease/LeaseRevoke", ID=lease))]
    client.call("KV/Compact", revision=revisions[-1])
    for revision in revisions:
        reply = next(live)
        found = (reply.header.revision, [event.prev_kv.value == value for event in reply.events])
        score.equal(f"revision {revision} arrives in its own response, with its previous value", found, (revision, [True]))
        if found[0] != revision:
            break


def abandoned_defragmentation(score: Score) -> None:
    member = Server(OURS, flags=bulk.FLAGS)
    client = Client(member.endpoint)
    bulk.put_keys(member, range(200), b"v" * 100_000)
    # The compaction waits for this list.
    with urllib.request.urlopen(member.url + "/v3/kv/range", b'{"key": "aw==", "range_end": "bA=="}', timeout=120):
        client.call("KV/Compact", revision=client.call("KV/DeleteRange", key=b"k", range_end=b"l").header.revision)
        score.check("the call times out", client.attempt("Maintenance/Defragment", timeout=2)[0] == "error")
        client.call("KV/Put", key=b"after the cancellation")
    score.check("the store is defragmented after the compaction", until(lambda: "finished defragmenting" in member.tail()), member.tail())
    score.check("and has shrunk", client.call("Maintenance/Status").dbSize < 1_000_000)


def zeroed_page(score: Score) -> None:
    member = Server(OURS, flags=bulk.FLAGS + SHORT_LOG + ["--unsafe-no-fsync"])
    index = damage.store_path(member) + ".index"
    bulk.put_keys(member, range(1_000), b"v" * 100)
    bulk.put_keys(member, range(1_000, 1_270), b"v" * 1_000_000)
    assert until(lambda: os.path.exists(index))
    member.stop()
    store = damage.Store(member)
    with open(store.path, "r+b") as file:
        file.seek(next(filter(store.is_leaf, store.pages("key"))))
        file.write(bytes(damage.PAGE))
    member.start()
    client = Client(member.endpoint)
    revision = client.call("KV/DeleteRange", key=bulk.key(0), range_end=bulk.key(1_000)).header.revision
    client.attempt("KV/Compact", revision=revision, physical=True)
    score.check("the compaction stops the member", member.process.wait(60) == 1, member.tail())
    score.check("the row index is gone", not os.path.exists(index))
    score.check("the next start refuses the store", refuses(member, "does not start with it"), member.tail())


def concurrent_snapshots(score: Score) -> None:
    """Requests of one turn share a read transaction, and their threads read ahead in a cold store. ThreadSanitizer finds any race."""
    member = Cluster([OURS], bulk.FLAGS + ["--unsafe-no-fsync"]).members[0]
    bulk.put_keys(member, range(4_000), b"v" * 3_000)
    bulk.age(member, 4_000)
    client = Client(member.endpoint)

    def is_whole(download):
        image = b"".join(reply.blob for reply in download)
        return len(image) > 4_000 * 3_000 and hashlib.sha256(image[:-32]).digest() == image[-32:]

    client.call("Maintenance/Status")
    member.process.send_signal(signal.SIGSTOP)
    downloads = [client.download("Maintenance/Snapshot", message("SnapshotRequest")(), timeout=120) for _ in range(6)]
    evict(member)
    member.process.send_signal(signal.SIGCONT)
    with ThreadPoolExecutor(len(downloads)) as pool:
        score.equal("each client gets a whole image", list(pool.map(is_whole, downloads)), [True] * 6)


def memory_fault(score: Score) -> None:
    member = Server(OURS, env=dict(os.environ, SWIFT_BACKTRACE="enable=no"))
    resource.prlimit(member.process.pid, resource.RLIMIT_CORE, (0, 0))
    index = Path(damage.store_path(member) + ".index")
    index.touch()
    member.process.send_signal(signal.SIGSEGV)
    score.equal("a single member dies of the signal, without its row index", (member.process.wait(60), index.exists()), (-signal.SIGSEGV, False))


def refuses(member: Server, reason: str) -> bool:
    return member.start(wait=False).process.wait(60) == 1 and reason in member.tail()


def unknown_library(score: Score) -> None:
    member, library = Server(OURS), scratch("library")
    member.stop()
    before = Path(damage.store_path(member)).read_bytes()
    source = 'char *mdb_version(int *major, int *minor, int *patch) { *major = 1; *minor = *patch = 0; return ""; }'
    assert run([shutil.which("cc") or "clang", "-shared", "-fPIC", "-o", library, "-xc", "-"], input=source)[0] == 0
    member.env = dict(os.environ, LD_PRELOAD=library)
    score.check("the member refuses LMDB 1.0", refuses(member, "LMDB 1.0.0 is not supported"), member.tail())
    score.check("and leaves its store alone", Path(damage.store_path(member)).read_bytes() == before)


def page_sizes(score: Score) -> None:
    """The member replays its WAL into an empty store, as LMDB creates it on a machine with larger pages."""
    member = Server(OURS, flags=bulk.FLAGS)
    bulk.put_keys(member, range(500), b"v" * 300)
    bulk.put_keys(member, range(5), b"v" * 40_000)
    expected = Client(member.endpoint).call("Maintenance/HashKV").hash
    for size in (16_384, 32_768, 65_536):
        member.stop()
        tables = b"".join(struct.pack("<IH34xQ", *head, damage.NO_PAGE) for head in ((size, 0x4008), (0, 0)))
        meta = struct.pack("<II8xQ", 0xBEEFC0DE, 1, 1 << 20) + tables + struct.pack("<QQ", 1, 0)
        Path(damage.store_path(member)).write_bytes(b"".join((struct.pack("<Q2xH4x", page, 8) + meta).ljust(size, b"\0") for page in (0, 1)))
        if size > 32_768:
            return score.check("larger pages are refused", refuses(member, "page size or layout is not supported"), member.tail())
        member.start().stop()
        score.equal(f"pages of {size} bytes are read", Client(member.start().endpoint).call("Maintenance/HashKV", wait=True).hash, expected)


Score("aged_stores").run([scans, live_watch, abandoned_defragmentation, zeroed_page, concurrent_snapshots, memory_fault, unknown_library, page_sizes])
