"""Counts what a process does during some work: system calls, allocations, copies and instructions."""
import contextlib
import functools
import glob
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import time

from support.lib import HERE, run, scratch, until

# Raft ticks and timed commits of the store grow with the duration of a run, not with its requests.
FEW_TIMERS = ["--heartbeat-interval=500", "--election-timeout=50000", "--backend-batch-interval=1h"]
IDLE_CALLS_PER_SECOND = 20


def is_attached(tracer, server):
    for path in glob.glob("/proc/%d/task/*/status" % server.process.pid):
        with contextlib.suppress(OSError), open(path) as status:
            if "TracerPid:\t%d\n" % tracer.pid not in status.read():
                return False
    return True


def traced(server, work):
    """System calls by name during `work`. The entry "timers" is negative, and cancels what an idle process calls in that time."""
    out = scratch("strace")
    tracer = subprocess.Popen(["strace", "-f", "--decode-pids=comm", "--raw=all", "-q", "-o", out, "-p", str(server.process.pid)], stderr=subprocess.DEVNULL)
    began = time.monotonic()
    assert until(lambda: is_attached(tracer, server)), "strace does not attach"
    work()
    tracer.send_signal(signal.SIGINT)
    tracer.wait(20)
    calls = {}
    for line in open(out):
        found = re.match(r"\d+<(.*?)> +(\w+)\(", line)
        # Every few seconds a scrub reads the whole WAL, whatever the requests are.
        if found and found[1] != "etcd-scrub":
            calls[found[2]] = calls.get(found[2], 0) + 1
    assert calls, "strace counted nothing"
    return dict(calls, timers=-int(IDLE_CALLS_PER_SECOND * (time.monotonic() - began)))


@functools.cache
def heap_library():
    library = scratch("count") + ".so"
    code, _, err = run([shutil.which("cc") or "clang", "-shared", "-fPIC", "-O1", "-fno-builtin", "-o", library, os.path.join(HERE, "malloc_count.c")])
    assert code == 0, err
    return library


class HeapCounter:
    """Counts the calls of malloc and memcpy in all processes that are started with `environment`."""
    NAMES = ("allocations", "allocated bytes", "copies", "copied bytes")

    def __init__(self):
        self.file = pathlib.Path(scratch("counter"))
        self.file.write_bytes(bytes(8 * len(self.NAMES)))
        self.environment = dict(os.environ, LD_PRELOAD=heap_library(), MALLOC_COUNT=str(self.file))

    def read(self):
        return struct.unpack("%dq" % len(self.NAMES), self.file.read_bytes())

    def during(self, work):
        before = self.read()
        work()
        return {name: end - start for name, start, end in zip(self.NAMES, before, self.read())}

    def allocations(self, work):
        return self.during(work)["allocations"]


class InstructionCounter:
    """Counts the instructions of the process that is started as `command`. It runs in Callgrind, about fifty times slower."""

    def __init__(self, program):
        self.folder = pathlib.Path(scratch("callgrind"))
        self.folder.mkdir()
        script = self.folder / "etcd"
        # On some processors glibc copies with `rep movsb`, which Callgrind counts as one instruction for each byte.
        tunables = "glibc.cpu.x86_rep_movsb_threshold=0x40000000:glibc.cpu.x86_rep_stosb_threshold=0x40000000"
        script.write_text('#!/bin/sh\nGLIBC_TUNABLES=%s exec valgrind -q --tool=callgrind --instr-atstart=no --separate-threads=yes '
                          '--vgdb-prefix=%s/vgdb --callgrind-out-file=%s/out %s "$@"\n' % (tunables, self.folder, self.folder, program))
        script.chmod(0o755)
        self.command = str(script)

    def by_thread(self, work):
        """The instructions of each thread during `work`, beginning with the main thread."""
        self.control("instrumentation on", "zero")
        work()
        self.control("dump")
        counts = []
        for path in sorted(self.folder.glob("out.*-*")):
            counts.append(int(re.search(r"^totals: (\d+)", path.read_text(errors="replace"), re.M)[1]))
            path.unlink()
        return counts

    def control(self, *commands):
        for command in commands:
            code, out, err = run(["vgdb", "--vgdb-prefix=%s/vgdb" % self.folder, *command.split()])
            assert code == 0, out + err
