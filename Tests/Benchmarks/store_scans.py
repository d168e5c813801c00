"""How often each background scan reads an aged store that does not fit into the page cache.

Each ETCD is a build of etcd-swift. By default, the whole store is evicted whenever the member has read as much as the cache may hold. With
--cgroup, the kernel enforces the limit instead. The start is one without a row index. Needs root and python3-grpcio.
"""
import argparse
import contextlib
import math
import os
import tempfile
from pathlib import Path

from support import bulk
from support.clusters import Cluster
from support.page_cache import SHORT_LOG, Scans

# These scans may read the store at most twice.
BOUNDED = ["scrub", "transfer", "defragment"]


def confine(member, group, cache_bytes):
    """From its next start on, the member has its present memory plus the cache, which also holds the files that it writes."""
    anonymous = int(Path(f"/proc/{member.process.pid}/status").read_text().split("RssAnon:")[1].split()[0]) * 1024
    limits = [group / name for name in ("memory.max", "memory.limit_in_bytes") if (group / name).exists()]
    assert limits, f"{group.parent} does not give its children the memory controller"
    limits[0].write_text(str(anonymous + cache_bytes))
    arguments = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(group / "cgroup.procs"), *member.arguments()]
    member.arguments = lambda: arguments


def run(program, options):
    with contextlib.ExitStack() as stack:
        if options.cgroup:
            group = Path(tempfile.mkdtemp(prefix="etcd-scans-", dir=options.cgroup))
            stack.callback(group.rmdir)
        cluster = Cluster([program], bulk.FLAGS + SHORT_LOG)
        stack.callback(cluster.kill)
        member, count = cluster.members[0], options.megabytes * 10**6 // options.value_bytes
        bulk.put_keys(member, range(count), os.urandom(options.value_bytes))
        bulk.age(member, count, options.rounds)
        # Frees the memory that the load has used.
        member.stop(600)
        member.start(wait=False).wait_ready(600)
        scans, ratios = Scans(member, timeout=3600), {}
        cache_bytes = int(scans.store_bytes * options.cache)
        print(f"{program}: {scans.store_bytes / 1e6:.0f} MB in use, a cache of {cache_bytes / 1e6:.0f} MB", flush=True)
        if options.cgroup:
            confine(member, group, cache_bytes)
        for name in Scans.NAMES:
            ratios[name], seconds = scans.measure(name, math.inf if options.cgroup else cache_bytes)
            print(f"  {name:10} {ratios[name]:6.2f} times the store, {seconds:.2f} s", flush=True)
        # Much less than the store means that nothing was evicted.
        return all(0.4 < ratios[name] <= 2 for name in BOUNDED)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", metavar="ETCD", nargs="+")
    parser.add_argument("--megabytes", type=int, default=1000, help="the size of all values (default: %(default)s)")
    parser.add_argument("--value-bytes", type=int, default=4000, help="default: %(default)s")
    parser.add_argument("--rounds", type=int, default=bulk.AGING_ROUNDS, help="of updates and compactions; 0 for a fresh store (default: %(default)s)")
    parser.add_argument("--cache", type=float, default=0.5, help="as a multiple of the store (default: %(default)s)")
    parser.add_argument("--cgroup", type=Path, help="a memory cgroup in which this script may create one for the member")
    options = parser.parse_args()
    results = [run(os.path.abspath(program), options) for program in options.programs]
    raise SystemExit(0 if all(results) else 1)


main()
