"""A large store: the time, memory and disk space that it takes to load, list, restart, transfer, defragment, back up and restore.

Each ETCD is etcd-swift or Go etcd, and runs alone as a single member. A gigabyte is 250,000 values of 4,000 bytes. The steps run in the
order join, list, restart, defrag, backup, restore, after the store was loaded and aged. Memory is the peak of RssAnon, sampled every 50 ms.
The script keeps at most two copies of the store. A server that needs a third fails its step before the disk is full.
The steps scrub, repair and continuous run only if they are named, and only with etcd-swift. The last two need space for a third copy.
Needs python3-grpcio and an otherwise idle machine.
"""
import argparse
import collections
import contextlib
import math
import mmap
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import traceback
from pathlib import Path

from support import damage
from support.bulk import AGING_ROUNDS, age, key
from support.clusters import Cluster, ClusterMember, put_many
from support.lib import ROOT, Client, message, scratch, until

KEYS_PER_GIGABYTE = 250_000
VALUE_BYTES = 4000
PUTS_PER_TRANSACTION = 100
TRANSACTIONS_IN_FLIGHT = 8
KEYS_PER_PAGE = 1000
PACE_SECONDS = 0.005
TIMEOUT_SECONDS = 2 * 3600
RESERVED_DISK_BYTES = 256 << 20
# The Raft log in memory and the WAL hold the entries since the last snapshot, and each entry of the load has 400 kB.
SNAPSHOT_COUNT = 1000
# The entries that every server retains after a snapshot. Go etcd 3.5 has no flag for this.
CATCH_UP_ENTRIES = 5000
RESTORABLE = "etcd_backup_last_success_timestamp_seconds"
NOISE = random.Random(0).randbytes((1 << 20) + VALUE_BYTES)


def value(number):
    """Differs for every key, and does not compress."""
    start = number * 4099 % (1 << 20)
    return NOISE[start:start + VALUE_BYTES]


def size(count):
    return f"{count / 1e9:.2f} GB" if count >= 1e9 else f"{count / 1e6:.1f} MB"


def process_figure(process, file, name):
    """A number from /proc/PID/`file`, or 0 once the process has exited."""
    with contextlib.suppress(OSError):
        for line in Path(f"/proc/{process.pid}/{file}").read_text().splitlines():
            if line.startswith(name + ":"):
                return int(line.split()[1])
    return 0


def files(directory):
    return [os.path.join(folder, name) for folder, _, names in os.walk(directory) for name in names]


def allocated_bytes(directory):
    """Counts a file with several hard links once."""
    blocks = {}
    for path in files(directory):
        with contextlib.suppress(FileNotFoundError):
            state = os.lstat(path)
            blocks[state.st_ino] = state.st_blocks
    return sum(blocks.values()) * 512


def evict(directory):
    for path in files(directory):
        with open(path, "rb") as file:
            os.fsync(file)  # The kernel does not drop dirty pages.
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def occupy_memory(remaining_bytes):
    """Allocates all available memory but `remaining_bytes`, which are then left for the servers and the page cache."""
    available = next(int(line.split()[1]) * 1024 for line in Path("/proc/meminfo").read_text().splitlines() if line.startswith("MemAvailable:"))
    # If memory runs out nevertheless, the kernel should kill this script.
    Path("/proc/self/oom_score_adj").write_text("1000")
    ballast = mmap.mmap(-1, max(mmap.PAGESIZE, available - remaining_bytes), flags=mmap.MAP_SHARED | mmap.MAP_POPULATE)
    ballast.madvise(mmap.MADV_DONTFORK)
    return ballast


def serves(member, wanted, expected, serializable=False):
    """Uses a new connection each time, because gRPC's reconnect backoff would add to the measured time."""
    with contextlib.closing(Client(member.endpoint)) as client:
        outcome, reply, *_ = client.attempt("KV/Range", key=wanted, serializable=serializable, timeout=5)
    return outcome == "ok" and [pair.value for pair in reply.kvs] == [expected]


class Peak:
    """The largest result of `measure` during a `with` block."""

    def __init__(self, measure):
        self.measure, self.bytes = measure, 0
        self.ended, self.thread = threading.Event(), threading.Thread(target=self.sample, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()
        self.bytes = max(self.bytes, self.measure())

    def sample(self):
        while not self.ended.is_set():
            self.bytes = max(self.bytes, self.measure())
            self.ended.wait(0.05)

    def __str__(self):
        return size(self.bytes)


def peak_memory(process):
    return Peak(lambda: process_figure(process, "status", "RssAnon") * 1024)


class PacedWriter:
    """One small put every 5 ms during a `with` block. A failed put is retried, and its wait lasts until it succeeds.

    Only one put is in flight. The puts that were due during a stall count with the waits that they would have had. Otherwise a stall of any
    length would be a single sample, which the p99 does not show (coordinated omission).
    """

    def __init__(self, member):
        self.client, self.waits, self.failures = Client(member.endpoint), [], 0
        self.ending, self.thread = threading.Event(), threading.Thread(target=self.write, daemon=True)

    def __enter__(self):
        self.client.call("KV/Put", key=b"paced", value=b"v", timeout=600)
        self.thread.start()
        return self

    def __exit__(self, error, *_):
        self.ending.set()
        self.thread.join(0 if error else 600)
        is_stuck = self.thread.is_alive()
        self.client.close()
        assert error or not is_stuck, "the last put of the paced writer did not succeed"

    def write(self):
        with contextlib.suppress(ValueError):  # The channel was closed.
            while not self.ending.is_set():
                began = time.monotonic()
                while self.client.attempt("KV/Put", key=b"paced", value=b"v", timeout=TIMEOUT_SECONDS)[0] != "ok":
                    self.failures += 1
                    time.sleep(PACE_SECONDS)
                wait = time.monotonic() - began
                self.waits += [wait - missed * PACE_SECONDS for missed in range(max(1, int(wait / PACE_SECONDS)))]
                time.sleep(max(0, PACE_SECONDS - wait))

    def __str__(self):
        waits = sorted(self.waits)
        return f"longest {waits[-1] * 1000:,.1f} ms, p99 {waits[int(len(waits) * 0.99)] * 1000:,.1f} ms, {self.failures} failed"


class Benchmark:
    """The steps for one server, with all data below `directory`."""

    def __init__(self, binary, options, directory):
        self.options, self.directory, self.step = options, directory, "start"
        self.count = max(1, round(options.gigabytes * KEYS_PER_GIGABYTE))
        # A stride near the golden section puts consecutive writes far apart. It visits every key because it is coprime to the count.
        self.stride = next(stride for stride in range(int(self.count * 0.618), self.count + 1) if math.gcd(stride, self.count) == 1)
        self.last_written = (self.count - 1) * self.stride % self.count
        quota = 4 * self.count * VALUE_BYTES + (2 << 30)
        self.cluster = Cluster([], flags=["--quota-backend-bytes", str(quota), "--snapshot-count", str(SNAPSHOT_COUNT)])
        self.member = ClusterMember(self.cluster, "leader", binary, data=str(directory / "leader"))
        self.wal = Path(tempfile.mkdtemp(dir=options.wal_directory)) / "wal" if options.wal_directory else None
        if self.wal:
            self.member.flags += ["--wal-dir", str(self.wal)]
        self.cluster.members.append(self.member)
        self.snapshot = directory / "snapshot.db"

    def run(self):
        try:
            self.member.start()
            for step in ["load", *self.options.steps]:
                self.step = step
                STEPS[step](self)
        except Exception:
            print(f"{self.step:8} FAILED\n{traceback.format_exc()}{self.cluster.tails()}", flush=True)
            return False
        finally:
            self.cluster.kill()
            if self.wal:
                shutil.rmtree(self.wal.parent)
        return True

    def load(self):
        put = message("PutRequest")(key=key(0), value=value(0))
        head, rest = message("TxnRequest")(success=[{"request_put": put}]).SerializeToString().split(key(0))
        between = rest.removesuffix(value(0))
        began, in_flight = time.monotonic(), collections.deque()
        with peak_memory(self.member.process) as memory, contextlib.closing(Client(self.member.endpoint)) as client:
            call = client.channel.unary_unary("/etcdserverpb.KV/Txn")
            for first in range(0, self.count, PUTS_PER_TRANSACTION):
                numbers = [index * self.stride % self.count for index in range(first, min(first + PUTS_PER_TRANSACTION, self.count))]
                body = b"".join([part for number in numbers for part in (head, key(number), between, value(number))])
                in_flight.append(call.future(body, timeout=TIMEOUT_SECONDS))
                if len(in_flight) == TRANSACTIONS_IN_FLIGHT:
                    in_flight.popleft().result()
                    self.check_disk()
            for reply in in_flight:
                reply.result()
        self.report(f"{self.count:,} keys in {time.monotonic() - began:.2f} s, memory {memory}, db {size(self.db_bytes)}")
        age(self.member, self.count, self.options.rounds)
        self.report(f"db {size(self.db_bytes)} after {self.options.rounds} rounds of updates and compactions")
        # Servers delete their old WAL files every 30 seconds. Gigabytes of them would stall the disk during the next step.
        until(lambda: len(list((self.wal or Path(self.member.data, "member/wal")).glob("*.wal"))) <= 16, 35)
        os.sync()

    def list_keys(self):
        """Bounds each page by its end key. With a limit, Go etcd counts all remaining keys for every page, which takes quadratic time."""
        began, listed = time.monotonic(), 0
        with peak_memory(self.member.process) as memory, contextlib.closing(Client(self.member.endpoint)) as client:
            for first in range(0, self.count, KEYS_PER_PAGE):
                page = client.call("KV/Range", key=key(first), range_end=key(first + KEYS_PER_PAGE), timeout=TIMEOUT_SECONDS).kvs
                assert page and page[0].value == value(first), f"wrong value of {key(first)}"
                listed += len(page)
        assert listed == self.count, f"listed {listed} of {self.count} keys"
        self.report(f"{listed:,} keys in {time.monotonic() - began:.2f} s, memory {memory}")

    def restart(self):
        self.member.stop(TIMEOUT_SECONDS)
        self.cold_start("after SIGTERM", key(self.last_written), value(self.last_written))
        for number in range(20):
            self.member.call("KV/Put", key=b"before the crash", value=value(number), timeout=600)
        self.member.kill()
        self.cold_start("after SIGKILL", b"before the crash", value(19))

    def cold_start(self, title, wanted, expected):
        evict(self.member.data)
        seconds, memory = self.start(self.member, wanted, expected)
        read = process_figure(self.member.process, "io", "read_bytes")
        self.report(f"{title}, first read after {seconds:.2f} s, memory {memory}, {size(read)} from disk ({read / self.db_bytes:.1%} of the db)")

    @contextlib.contextmanager
    def learner(self):
        """A new member that is not started yet, and will need a snapshot."""
        # A small load has too few entries for the leader to truncate its log, and the learner would replay the log instead.
        missing = CATCH_UP_ENTRIES + 2 * SNAPSHOT_COUNT - self.member.status().raftIndex
        if missing > 0:
            put_many(self.member, missing)
        learner = ClusterMember(self.cluster, "learner", self.member.binary, state="existing", data=str(self.directory / "learner"))
        identifier = self.cluster.added_id(message("MemberAddRequest")(peerURLs=[learner.peer_url], isLearner=True))
        self.cluster.members.append(learner)
        yield learner
        learner.kill()
        self.cluster.members.remove(learner)
        self.cluster.retry("Cluster/MemberRemove", message("MemberRemoveRequest")(ID=identifier))
        shutil.rmtree(learner.data)

    def join(self):
        with self.learner() as learner:
            self.measure_join(learner)

    def measure_join(self, learner):
        sent = self.snapshots_sent()
        with PacedWriter(self.member) as writer, peak_memory(self.member.process) as sender, Peak(lambda: allocated_bytes(learner.data)) as disk:
            seconds, memory = self.start(learner, key(self.last_written), value(self.last_written), serializable=True)
            self.report(f"the learner serves after {seconds:.2f} s, memory {memory}")
            time.sleep(3)
        self.report(f"the learner's peak disk use {disk} ({disk.bytes / self.db_bytes:.2f} times the leader's db), the leader's memory {sender}")
        self.report(f"puts: {writer}")
        assert until(lambda: self.snapshots_sent() > sent), "the learner caught up without a snapshot"
        self.report(f"snapshots sent: {self.snapshots_sent() - sent:.0f}")

    def repair(self):
        """Damages an early value in the store of a learner, and waits until the learner serves it again."""
        with self.learner() as learner:
            self.measure_join(learner)
            learner.stop(TIMEOUT_SECONDS)
            with open(damage.store_path(learner), "rb") as store:
                head = store.read(64 << 20)
            # A record has its key shortly before its value.
            found = re.search(rb"\n\nk(\d{9})\x10", head)
            number = int(found[1])
            place = head.index(value(number), found.end())
            damage.flip(damage.store_path(learner), place)
            with PacedWriter(self.member) as writer:
                seconds, memory = self.start(learner, key(number), value(number), serializable=True)
            assert "repaired with the state" in learner.tail(1000), "the learner did not repair itself"
            self.report(f"the damaged value is served after {seconds:.2f} s, memory {memory}, the leader's puts: {writer}")

    def scrub(self):
        """Starts without the row index, because the first scrub then begins at once."""
        self.member.stop(TIMEOUT_SECONDS)
        Path(self.member.data, "member/snap/db.index").unlink(missing_ok=True)
        self.cold_start("without the row index", key(self.last_written), value(self.last_written))
        with PacedWriter(self.member) as writer, peak_memory(self.member.process) as memory:
            self.wait_for(lambda: self.member.metric("etcd_disk_scrub_passes_total") > 0, pause=1)
        self.report(f"{self.member.metric('etcd_disk_scrub_last_duration_seconds'):.2f} s, memory {memory}, puts: {writer}")

    def continuous(self):
        """Lets the member write two snapshots back to back, and restores a write from the time of the second one."""
        member, target = self.member, self.directory / "backups"
        target.mkdir()
        member.stop(TIMEOUT_SECONDS)
        member.flags += ["--backup-dir", str(target), "--backup-interval", "1s"]
        self.start(member, key(self.last_written), value(self.last_written))
        began, ages = time.monotonic(), []

        def is_second_complete():
            ages.append(time.time() - member.metric(RESTORABLE))
            return len(list(target.rglob("*.db"))) > 1 and any(target.rglob("*.db.part"))
        with PacedWriter(member) as writer, peak_memory(member.process) as memory:
            self.wait_for(lambda: member.metric(RESTORABLE) > 0, pause=0.5)
            self.report(f"the first snapshot is restorable after {time.monotonic() - began:.2f} s")
            member.call("KV/Put", key=b"during the snapshot", value=b"kept", timeout=600)
            written = time.time()
            self.wait_for(lambda: is_second_complete() and member.metric(RESTORABLE) > written, pause=0.5)
        self.report(f"during the second, the latest restorable time was at most {max(ages):.1f} s old; "
                    f"{member.metric('etcd_backup_failures_total'):.0f} failures, memory {memory}, puts: {writer}")
        member.kill()
        for snapshot in sorted(target.rglob("*.db"))[1:] + list(target.rglob("*.db.part")):
            snapshot.unlink()
        self.replace_data("--from", target)
        assert serves(member, b"during the snapshot", b"kept"), "the write during the snapshot is lost"

    def defragment(self):
        before = self.db_bytes
        with PacedWriter(self.member) as writer, peak_memory(self.member.process) as memory:
            seconds, _ = self.etcdctl("defrag")
            self.report(f"{seconds:.2f} s, db from {size(before)} to {size(self.db_bytes)}")
            time.sleep(10)
        self.report(f"memory {memory}, puts: {writer}")

    def backup(self):
        with PacedWriter(self.member) as writer, peak_memory(self.member.process) as memory:
            seconds, tool_memory = self.etcdctl("snapshot", "save", self.snapshot)
        self.report(f"{seconds:.2f} s, file {size(self.snapshot.stat().st_size)}, memory {memory}, etcdctl's memory {tool_memory}")
        self.report(f"puts: {writer}")

    def restore(self):
        self.member.kill()
        self.replace_data(self.snapshot)

    def replace_data(self, *source):
        """Restores the stopped member from a snapshot file or a backup target, which is then deleted."""
        member = self.member
        shutil.rmtree(member.data)
        member.flags = []
        seconds, memory = self.tool("etcdutl", "snapshot", "restore", *source, "--data-dir", member.data, "--name", member.name,
                                    "--initial-cluster", self.cluster.initial, "--initial-advertise-peer-urls", member.peer_url)
        self.report(f"etcdutl {seconds:.2f} s, memory {memory}")
        if source[-1].is_dir():
            shutil.rmtree(source[-1])
        else:
            source[-1].unlink()
        seconds, memory = self.start(member, key(self.last_written), value(self.last_written))
        self.report(f"first read after {seconds:.2f} s, memory {memory}, db {size(self.db_bytes)}")
        self.verify()

    def verify(self):
        sample = random.Random(0).sample(range(self.count), min(1000, self.count))
        with contextlib.closing(Client(self.member.endpoint)) as client:
            found = client.call("KV/Range", key=b"k", range_end=b"l", count_only=True, timeout=TIMEOUT_SECONDS).count
            assert found == self.count, f"found {found} of {self.count} keys"
            for number in sample:
                pairs = client.call("KV/Range", key=key(number), timeout=600).kvs
                assert [pair.value for pair in pairs] == [value(number)], f"wrong value of {key(number)}"
        self.report(f"verified the count of {found:,} keys and {len(sample):,} values")

    def start(self, member, wanted, expected, serializable=False):
        """The seconds until the member returns the expected value, and its peak memory until then."""
        def is_ready():
            assert member.is_up(), f"the {member.name} exited with {member.process.returncode}"
            return serves(member, wanted, expected, serializable)
        began = time.monotonic()
        member.start(wait=False)
        with peak_memory(member.process) as memory:
            self.wait_for(is_ready)
            return time.monotonic() - began, memory

    def etcdctl(self, *arguments):
        return self.tool("etcdctl", "--endpoints", self.member.endpoint, "--dial-timeout=60s", f"--command-timeout={TIMEOUT_SECONDS}s", *arguments)

    def tool(self, name, *arguments):
        """The seconds that the command takes, and its peak memory."""
        began, log = time.monotonic(), Path(scratch(name))
        with log.open("wb") as output, subprocess.Popen([self.options.tools / name, *arguments], stdout=output, stderr=output) as process:
            try:
                with peak_memory(process) as memory:
                    self.wait_for(lambda: process.poll() is not None)
            finally:
                process.kill()
        assert process.returncode == 0, f"{name} exited with {process.returncode}:\n{log.read_text()}"
        return time.monotonic() - began, memory

    def wait_for(self, holds, pause=0.02):
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while not holds():
            assert time.monotonic() < deadline, f"timed out after {TIMEOUT_SECONDS} s"
            assert self.member.process.poll() is None or self.step in ("restore", "continuous"), f"the leader exited with {self.member.process.returncode}"
            self.check_disk()
            time.sleep(pause)

    def check_disk(self):
        assert shutil.disk_usage(self.directory).free > RESERVED_DISK_BYTES, f"less than {size(RESERVED_DISK_BYTES)} of disk space is left"

    def snapshots_sent(self):
        lines = self.member.get("/metrics").splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("etcd_network_snapshot_send_success"))

    @property
    def db_bytes(self):
        return Path(self.member.data, "member/snap/db").stat().st_size

    def report(self, text):
        print(f"{self.step:8} {text}", flush=True)


STEPS = {"load": Benchmark.load, "join": Benchmark.join, "list": Benchmark.list_keys, "restart": Benchmark.restart,
         "defrag": Benchmark.defragment, "backup": Benchmark.backup, "restore": Benchmark.restore,
         "scrub": Benchmark.scrub, "repair": Benchmark.repair, "continuous": Benchmark.continuous}
DEFAULT_STEPS = "join,list,restart,defrag,backup,restore"


def steps(text):
    """The steps after the load. Their order is fixed, so that the snapshot file never exists beside a learner or a defragmentation.

    The join comes first, because a restart leaves the store in the page cache only if the server reads all of it.
    """
    names = set(text.split(","))
    if unknown := names - set(STEPS):
        raise argparse.ArgumentTypeError(f"unknown step {min(unknown)!r}; choose from {', '.join(STEPS)}")
    if "restore" in names:
        names.add("backup")
    return [name for name in STEPS if name in names - {"load"}]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=float, default=1, help="the size of all values (default: 1)")
    parser.add_argument("--rounds", type=int, default=AGING_ROUNDS, help="of updates and compactions that age the store (default: %(default)s)")
    parser.add_argument("--steps", type=steps, default=DEFAULT_STEPS, help="separated by commas; restore implies backup (default: %(default)s)")
    parser.add_argument("--memory-gigabytes", type=float, help="occupy all memory but this much, so that a smaller store does not fit either")
    parser.add_argument("--wal-directory", help="a place for the leader's WAL, such as /dev/shm, to see the waits that are not the disk's")
    parser.add_argument("--directory", type=Path, help="where the data goes (default: the temporary directory)")
    parser.add_argument("--tools", type=Path, default=Path(ROOT, "bin"), help="the directory of etcdctl and etcdutl (default: bin)")
    parser.add_argument("binaries", metavar="ETCD", nargs="+")
    options = parser.parse_args()
    if options.gigabytes <= 0:
        parser.error("--gigabytes must be positive")
    if options.directory and not options.directory.is_dir():
        parser.error(f"{options.directory} is not a directory")
    tools = [options.tools / name for name, users in (("etcdctl", {"defrag", "backup"}), ("etcdutl", {"restore", "continuous"})) if users & set(options.steps)]
    for program in options.binaries + tools:
        if not shutil.which(program):
            parser.error(f"{program} is not an executable file")
    return options


def main():
    options, succeeded = parse_options(), []
    with occupy_memory(int(options.memory_gigabytes * 1e9)) if options.memory_gigabytes else contextlib.nullcontext():
        for binary in options.binaries:
            print(f"== {binary}, {options.gigabytes:g} GB", flush=True)
            with tempfile.TemporaryDirectory(prefix="etcd-large-store-", dir=options.directory) as directory:
                succeeded.append(Benchmark(binary, options, Path(directory)).run())
    sys.exit(0 if all(succeeded) else 1)


if __name__ == "__main__":
    main()
