"""Limits the page cache of one member's store, and measures what its scans read from the disk."""
import contextlib
import ctypes
import os
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from support.clusters import ClusterMember
from support.damage import PAGE, store_path
from support.lib import Client, message, until

PROCESS_MADVISE, MADV_PAGEOUT = 440, 21
# With these, a new member needs a state transfer.
SHORT_LOG = ["--snapshot-count", "10", "--experimental-snapshot-catchup-entries", "2"]


def evict(member):
    """The mapped pages of the store, which needs root, and then the unmapped ones."""
    path = os.path.realpath(store_path(member))
    with open(path, "rb") as file:
        if member.process.poll() is None:
            handle, size = os.pidfd_open(member.process.pid), os.path.getsize(path) // PAGE * PAGE
            for line in Path(f"/proc/{member.process.pid}/maps").read_text().splitlines():
                if line.endswith(path):
                    first, end = (int(address, 16) for address in line.split()[0].split("-"))
                    end = min(end, first + size)
                    # One call handles less than 2 GiB.
                    for start in range(first, end, 1 << 30):
                        ctypes.CDLL(None).syscall(PROCESS_MADVISE, handle, (ctypes.c_size_t * 2)(start, min(end - start, 1 << 30)), 1, MADV_PAGEOUT, 0)
            os.close(handle)
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def read_bytes(task):
    """Of a process or a thread, given its directory in /proc."""
    return int(Path(task, "io").read_text().split("\nread_bytes:")[1].split()[0])


class Scans:
    """The background scans of the only member of a cluster. `defragment` ends the store's aging, so measure it last."""
    NAMES = ["start", "scrub", "hash", "hashkv", "snapshot", "transfer", "defragment"]

    def __init__(self, member, timeout=120):
        self.member, self.timeout, self.store_bytes = member, timeout, member.status().dbSizeInUse

    def measure(self, name, cache_bytes):
        """The bytes that a scan reads, as a multiple of the store, and its seconds.

        The store is evicted first, and again whenever the member has read `cache_bytes`. Scrubs begin on their own, so the reads of their
        threads are not counted for other scans.
        """
        member = self.member
        if name == "start":
            member.stop(self.timeout)
            Path(store_path(member) + ".index").unlink(missing_ok=True)
        with open(store_path(member), "rb") as file:
            os.fsync(file)  # The kernel does not drop dirty pages.
        evict(member)
        if name == "start":
            member.start(wait=False)
        process, began, scrubs, others = f"/proc/{member.process.pid}", time.monotonic(), {}, {}

        def scrubbed():
            for task in os.listdir(process + "/task"):
                with contextlib.suppress(OSError):
                    # A new thread may not have its name yet.
                    if others.get(task, 0) < 20 and Path(process, "task", task, "comm").read_text() == "etcd-scrub\n":
                        scrubs[task] = read_bytes(f"{process}/task/{task}")
                    else:
                        others[task] = others.get(task, 0) + 1
            return 0 if name == "scrub" else sum(scrubs.values())
        evicted = read_bytes(process)
        before = evicted - scrubbed()
        with ThreadPoolExecutor(1) as pool:
            scan = pool.submit(getattr(self, name))
            while not scan.done():
                scrubbed()
                if read_bytes(process) - evicted > cache_bytes:
                    evict(member)
                    evicted = read_bytes(process)
                time.sleep(0.005)
        return (read_bytes(process) - scrubbed() - before) / self.store_bytes, scan.result() or time.monotonic() - began

    def start(self):
        self.member.wait_ready(self.timeout)

    def scrub(self):
        """The first scrub, which begins five seconds after `start`."""
        assert until(lambda: time.sleep(0.5) or self.member.metric("etcd_disk_scrub_passes_total"), self.timeout), "no scrub has ended"
        return self.member.metric("etcd_disk_scrub_last_duration_seconds")

    def hash(self):
        self.member.call("Maintenance/Hash", timeout=self.timeout)

    def hashkv(self):
        self.member.call("Maintenance/HashKV", timeout=self.timeout)

    def snapshot(self):
        with contextlib.closing(Client(self.member.endpoint)) as client:
            for _ in client.download("Maintenance/Snapshot", message("SnapshotRequest")(), timeout=self.timeout):
                pass

    def transfer(self):
        cluster = self.member.cluster
        learner = ClusterMember(cluster, "learner", self.member.binary, state="existing")
        identifier = cluster.added_id(message("MemberAddRequest")(peerURLs=[learner.peer_url], isLearner=True))
        cluster.members.append(learner)
        learner.start(wait=False)
        assert until(lambda: time.sleep(0.2) or self.member.metric("etcd_network_snapshot_send_success"), self.timeout), learner.tail()
        learner.kill()
        cluster.members.remove(learner)
        cluster.retry("Cluster/MemberRemove", message("MemberRemoveRequest")(ID=identifier))

    def defragment(self):
        self.member.call("Maintenance/Defragment", timeout=self.timeout)
