"""Processor instructions for a read, a put and a proxied GET: counts that stay the same on a busy machine.

Those of puts depend on how many share an fsync.

usage: instructions.py [PROGRAM ...]

Each PROGRAM is a build of ours; without one, the present build is measured. Needs valgrind, h2load (nghttp2-client) and python3-grpcio.
"""
import os, shutil, sys
from support.counters import InstructionCounter
from support.proxies import *
import bench

COUNT = 3000
WARM = 500


def each(counted, load):
    """Instructions per request of `load(count)`."""
    load(WARM)
    return sum(counted.by_thread(lambda: load(COUNT))) / COUNT


def measure(program):
    # The program runs some fifty times slower.
    patient = ["--heartbeat-interval", "1000", "--election-timeout", "10000"]
    put = message("PutRequest")(key=b"k" * 8, value=b"v" * 256)
    get = message("RangeRequest")(key=b"k" * 8)
    counted = InstructionCounter(program)
    member = Server(counted.command, flags=patient)
    Client(member.endpoint).call("KV/Put", put, timeout=60)
    for method, request, what in (("Range", get, "read"), ("Put", put, "put")):
        for connections, calls in ((1, 1), (10, 10)):
            count = each(counted, lambda count: bench.h2load(member, "KV/" + method, request, count, connections, calls))
            print("%-32s %8.0f" % ("%s, %d x %d" % (what, connections, calls), count), flush=True)
    member.kill()
    member = Server(OURS, flags=["--enable-v2"])
    assert ask(member.client, "PUT", "/v2/keys/a?value=" + "v" * 256).status == 201
    counted = InstructionCounter(program)
    front = Proxy(counted.command, "on", ["http://127.0.0.1:%d" % member.peer])
    front.wait_endpoints()
    for connections in (1, 10):
        count = each(counted, lambda count: bench.load(front, front.url + "/v2/keys/a", None, count, connections, ["--h1"]))
        print("%-32s %8.0f" % ("proxied GET, %d connections" % connections, count), flush=True)
    front.kill()
    member.kill()


if __name__ == "__main__":
    need(shutil.which("valgrind") or "valgrind", "valgrind")
    for program in sys.argv[1:] or [OURS]:
        print(program)
        measure(os.path.abspath(program))
