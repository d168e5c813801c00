"""The arm64 programs under qemu-user, compared with Go etcd and beside the x86-64 programs. Run `make arm64` first.

usage: arm64.py [case ...]

Emulation keeps the host's memory ordering. A program cannot execute itself again without a binfmt handler, so no case upgrades or repairs one.
"""
import functools
import os
import re
import shlex
import struct
import subprocess
import sys
from pathlib import Path

from support import bulk, damage
from support.clusters import PATIENT_ETCDCTL, STEADY, Cluster, ClusterMember
from support.faults import library
from support.lib import OURCTL, OURS, OURUTL, ROOT, Client, Score, Server, need, run, scratch, until

PROGRAMS: str = os.path.join(ROOT, ".build-static", "arm64")
V3: dict[str, str] = {"ETCDCTL_API": "3", **PATIENT_ETCDCTL}
need(OURS, "our etcd")
need(PROGRAMS, "the result of `make arm64`")


def wrapper(name: str, *command: str) -> str:
    script = Path(scratch("wrapper"), name)
    script.parent.mkdir()
    script.write_text(f'#!/bin/sh\nexec {shlex.join(command)} "$@"\n')
    script.chmod(0o755)
    return str(script)


@functools.cache
def emulated() -> list[str]:
    """Scripts that run the three programs on an emulated CPU with only ARMv8.0, as in the oldest servers."""
    root = subprocess.check_output([f"{ROOT}/packaging/static/unpack.sh", "trixie", "amd64", "qemu-user"], text=True).strip()
    return [wrapper(name, f"{root}/usr/bin/qemu-aarch64", "-cpu", "cortex-a72", f"{PROGRAMS}/{name}") for name in ("etcd", "etcdctl", "etcdutl")]


def compare(score: Score, script: str, *cases: str) -> None:
    programs = dict(zip(("SWIFT_ETCD", "SWIFT_ETCDCTL", "SWIFT_ETCDUTL"), emulated(), strict=True))
    code = subprocess.call([sys.executable, f"{ROOT}/Tests/Conformance/api/{script}.py", *cases], env=os.environ | programs)
    score.equal(f"the exit code of {script}", code, 0)


def api(score: Score) -> None:
    # An emulated member needs seconds of CPU time to start.
    compare(score, "acceptance", "--lanes", "2")


def other_apis(score: Score) -> None:
    compare(score, "grpc_services")
    compare(score, "v2", "keys", "fields")
    compare(score, "auth", "management", "certificates")


def heap(score: Score) -> None:
    """With an unaligned break, about one in twenty emulated members aborts in malloc. See packaging/static/startup.c."""
    calls = run([emulated()[0], "--version"], env={"QEMU_STRACE": "1"})[2]
    score.equal("the break is aligned to a page", int(re.findall(r"brk\(\w+\) = (\w+)", calls)[-1], 16) % 4096, 0)


def fill(member: Server) -> None:
    """Some of the values need overflow pages at every page size."""
    bulk.put_keys(member, range(500), os.urandom(300))
    bulk.put_keys(member, range(10), os.urandom(70_000))


def state(member: Server) -> tuple[int, int]:
    """Hashes of the current keys and of the history."""
    client = Client(member.endpoint)
    pairs = client.call("KV/Range", key=b"\0", range_end=b"\0").kvs
    found = hash(tuple(pair.SerializeToString() for pair in pairs)), client.call("Maintenance/HashKV").hash
    client.close()
    return found


def transfer(score: Score, cluster: Cluster, leader: ClusterMember, follower: ClusterMember, title: str) -> None:
    def compactions() -> int:
        return leader.tail(100_000).count("compacted raft log")

    def transfers() -> int:
        return follower.tail(100_000).count("finished applying incoming snapshot")

    cluster.lead(leader)
    fill(follower)
    score.check(f"{title}: entries are replicated", cluster.is_equal())
    follower.stop()
    fill(leader)
    wanted, received = compactions() + 2, transfers()
    assert until(lambda: leader.call("KV/Put", key=b"filler") and compactions() >= wanted, 90), cluster.tails()
    follower.start()
    score.equal(f"{title}: the follower catches up", state(follower), state(leader))
    score.check(f"{title}: by a state transfer", until(lambda: transfers() > received))


def mixed_cluster(score: Score) -> None:
    flags = ["--snapshot-count", "10", "--experimental-snapshot-catchup-entries", "2", "--pre-vote"]
    cluster = Cluster([emulated()[0], OURS, OURS], bulk.FLAGS + STEADY + flags)
    arm, x86, _ = cluster.members
    transfer(score, cluster, x86, arm, "x86-64 leads")
    transfer(score, cluster, arm, x86, "arm64 leads")


def move(score: Score, first: str, second: str) -> Server:
    """Moves a data directory to another program after a crash, and back after a clean stop."""
    member = Server(first, flags=bulk.FLAGS)
    for end, program in ((member.kill, second), (member.stop, first)):
        fill(member)
        expected = state(member)
        end()
        member.binary = program
        score.equal(f"{program} has the data", state(member.start()), expected)
    member.stop()
    score.check("no start finds damage", "damage" not in member.tail(100_000))
    return member


def data_directories(score: Score) -> None:
    move(score, OURS, emulated()[0])
    move(score, emulated()[0], OURS)


def page_sizes(score: Score) -> None:
    """qemu-user has the host's page size, so this case uses the x86-64 program with a preloaded library."""
    for size in (16_384, 65_536):
        large = wrapper("etcd", "env", f"PAGE_BYTES={size}", f"LD_PRELOAD={library('large_pages')}", OURS)
        move(score, OURS, large)
        store = Path(damage.store_path(move(score, large, OURS))).read_bytes()
        score.equal("a new store has large pages", struct.unpack_from("<I", store, damage.PAGE_SIZE)[0], min(size, 32_768))


def tool(*words: str) -> None:
    code, out, err = run(words, env=V3)
    assert code == 0, out + err


def restore(score: Score, writer: str, etcd: str, etcdctl: str, etcdutl: str) -> None:
    folder, snapshot = scratch("backups"), scratch("snapshot")
    os.mkdir(folder)
    member = Server(writer, flags=bulk.FLAGS + ["--backup-dir", folder])
    assert until(lambda: member.metric("etcd_backup_written_bytes_total") > 0), member.tail()
    fill(member)
    expected = state(member)
    tool(etcdctl, "--endpoints", member.endpoint, "snapshot", "save", snapshot)
    member.stop()
    for source in ([snapshot], ["--from", folder]):
        data = scratch("restored")
        tool(etcdutl, "snapshot", "restore", *source, "--data-dir", data)
        # A restore compacts the history.
        score.equal(f"{etcdutl} restores {source[-1]}", state(Server(etcd, data=data))[0], expected[0])


def backups(score: Score) -> None:
    restore(score, OURS, *emulated())
    restore(score, emulated()[0], OURS, OURCTL, OURUTL)


Score("arm64").run([api, other_apis, heap, mixed_cluster, data_directories, page_sizes, backups])
