"""No request fails and no watch ends while proxies and etcdctl use up the stream IDs of one connection after another.

usage: aged_processes.py [part ...]
"""
import os
import pathlib
import subprocess
from concurrent.futures import ThreadPoolExecutor

from support.fronts import FrontProcess, Watch, wait_connected
from support.lib import GO, OURCTL, OURS, Client, Score, Server, free_port, until
from support.proxies import Proxy

score = Score("aged_processes")
AGED = dict(os.environ, CHAOS_AGED="1")
# A connection of an aged process carries 100 calls.
WRITES = 1500


def connections(member):
    """The client addresses of the member's established connections."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return {row[2] for row in rows if row[1].endswith(":%04X" % member.client) and row[3] == "01"}


def check_writes(name, front, member):
    wait_connected(front)
    client, watch, seen = Client(front.endpoint), Watch(front.endpoint), set()
    watch.create(key=b"last")
    assert watch.next().created

    def put(number):
        if number % 20 == 0:
            seen.update(connections(member))
        return client.attempt("KV/Put", key=b"k")

    with ThreadPoolExecutor(8) as pool:
        results = [*map(put, range(WRITES // 3)), *pool.map(put, range(WRITES // 3, WRITES))]
    score.equal(name + ": no write fails", [result for result in results if result[0] != "ok"][:3], [])
    score.equal(name + ": each write is applied once", client.call("KV/Range", key=b"k").kvs[0].version, WRITES)
    client.call("KV/Put", key=b"last")
    score.equal(name + ": the watch continues", [event.kv.key for event in watch.next().events], [b"last"])
    score.check(name + ": used-up connections close", until(lambda: len(seen - connections(member)) >= 10), seen)


def http_proxy():
    member = Server(OURS, env=AGED)
    check_writes("HTTP proxy", Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer], env=AGED), member)


def grpc_proxy():
    for name, binary in (("gRPC proxy", OURS), ("gRPC proxy of Go etcd", GO)):
        member, port = Server(binary, env=AGED), free_port()
        arguments = [OURS, "grpc-proxy", "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", member.endpoint]
        check_writes(name, FrontProcess(arguments, port, env=AGED), member)


def etcdctl():
    source, target = Server(OURS), Server(OURS)
    writer, reader = Client(source.endpoint), Client(target.endpoint)
    with subprocess.Popen([OURCTL, "--endpoints", source.endpoint, "make-mirror", target.endpoint], env=AGED) as tool:
        try:
            for number in range(WRITES):
                writer.call("KV/Put", key=b"k%d" % number)
            score.check("make-mirror copies every key", until(lambda: reader.call("KV/Range", key=b"k", range_end=b"l", count_only=True).count == WRITES))
            score.check("make-mirror closes used-up connections", until(lambda: len(connections(target)) <= 2) and tool.poll() is None)
        finally:
            tool.kill()


score.run([http_proxy, grpc_proxy, etcdctl])
