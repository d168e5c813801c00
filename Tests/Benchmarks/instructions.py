"""Processor instructions for a read, a put and a proxied GET: counts that stay the same on a busy machine.

usage: instructions.py [PROGRAM ...]

Each PROGRAM is a build of ours; without one, the present build is measured. Needs valgrind, h2load (nghttp2-client) and python3-grpcio.
"""
import glob, os, shutil, subprocess, sys
from support.proxies import *
import bench

COUNT = 3000
WARM = 500


class Counted:
    """A program that runs in Callgrind."""

    def __init__(self, program):
        self.folder = scratch("callgrind")
        os.mkdir(self.folder)
        self.command = os.path.join(self.folder, "etcd")
        with open(self.command, "w") as f:
            f.write('#!/bin/sh\nexec valgrind -q --tool=callgrind --instr-atstart=no --callgrind-out-file=%s/out %s "$@"\n' % (self.folder, program))
        os.chmod(self.command, 0o755)

    def each(self, pid, load):
        """Instructions per request of `load(count)`."""
        load(WARM)
        self.control("-i", "on", pid)
        self.control("-z", pid)
        load(COUNT)
        self.control("-d", pid)
        self.control("-i", "off", pid)
        total = 0
        for path in glob.glob(self.folder + "/out*"):
            with open(path, errors="replace") as f:
                total += max([int(line.split()[1]) for line in f if line.startswith(("summary:", "totals:"))], default=0)
            os.unlink(path)
        return total / COUNT

    def control(self, *words):
        subprocess.run(["callgrind_control"] + [str(word) for word in words], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, check=True)


def measure(program):
    # The program runs some fifty times slower.
    patient = ["--heartbeat-interval", "1000", "--election-timeout", "10000"]
    put = message("PutRequest")(key=b"k" * 8, value=b"v" * 256)
    get = message("RangeRequest")(key=b"k" * 8)
    counted = Counted(program)
    member = Server(counted.command, flags=patient)
    Client(member.endpoint).call("KV/Put", put, timeout=60)
    for method, request, what in (("Range", get, "read"), ("Put", put, "put")):
        for connections, calls in ((1, 1), (10, 10)):
            count = counted.each(
                member.process.pid, lambda count: bench.h2load(member, "KV/" + method, request, count, connections, calls))
            print("%-32s %8.0f" % ("%s, %d x %d" % (what, connections, calls), count), flush=True)
    member.kill()
    member = Server(OURS, flags=["--enable-v2"])
    assert ask(member.client, "PUT", "/v2/keys/a?value=" + "v" * 256).status == 201
    counted = Counted(program)
    front = Proxy(counted.command, "on", ["http://127.0.0.1:%d" % member.peer])
    front.wait_endpoints()
    for connections in (1, 10):
        count = counted.each(
            front.process.pid, lambda count: bench.load(front, front.url + "/v2/keys/a", None, count, connections, ["--h1"]))
        print("%-32s %8.0f" % ("proxied GET, %d connections" % connections, count), flush=True)
    front.kill()
    member.kill()


if __name__ == "__main__":
    need(shutil.which("valgrind") or "valgrind", "valgrind")
    for program in sys.argv[1:] or [OURS]:
        print(program)
        measure(os.path.abspath(program))
