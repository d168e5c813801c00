"""Instructions per request at each kind of proxy, side by side for several builds. The counts stay the same on a busy machine.

usage: proxy_instructions.py [-k WORD] [--members COUNT] PROGRAM ...

Each PROGRAM is a build of `etcd`. The last column is the last program's count over the first one's. Needs valgrind and h2load.
"""
import argparse
import concurrent.futures

import bench
from support.clusters import Cluster
from support.counters import InstructionCounter
from support.fronts import Watch, etcd_proxy
from support.lib import OURS, Client, message, until
from support.proxies import ask
from support.wire import message_bytes

COUNT = 1000
GRPC = ["-m", "10", "-H", "content-type: application/grpc", "-H", "te: trailers", "-H", "grpc-timeout: 100S"]


def call(method, **fields):
    request = message(method.split("/")[1] + "Request")(**fields)
    return lambda front, _, count: bench.load(front, front.url + "/etcdserverpb." + method, message_bytes(request), count, 1, GRPC)


def json_call(path, **request):
    return lambda front, _, count: bench.h1load(front, "/v3/kv/" + path, request, count, 1)


def v2_read(front, _, count):
    bench.load(front, front.url + "/v2/keys/k", None, count, 1, ["--h1"])


def events(front, direct, count):
    watch = Watch(front.endpoint)
    for _ in range(10):
        watch.create(b"w")
        watch.next()
    for _ in range(count // 10):
        direct.call("KV/Txn", success=[{"request_put": {"key": key, "value": bytes(256)}} for key in (b"w", b"ns/w")])
        assert len(watch.events(10)) == 10
    watch.close()


LOADS = {
    "read": call("KV/Range", key=b"k00"), "serializable read": call("KV/Range", key=b"k00", serializable=True),
    "list of 100": call("KV/Range", key=b"k", range_end=b"l", serializable=True), "put": call("KV/Put", key=b"p", value=bytes(256)),
    "transaction": call("KV/Txn", success=[{"request_range": {"key": b"k00"}}]), "status": call("Maintenance/Status"),
    "JSON read": json_call("range", key="azAw"), "JSON list of 100": json_call("range", key="aw==", range_end="bA=="),
    "JSON put": json_call("put", key="cA==", value="A" * 344), "JSON transaction": json_call("txn", success=[{"request_range": {"key": "azAw"}}]),
    "v2 read": v2_read, "watch event": events}
READS = ["read", "serializable read", "list of 100", "JSON read", "watch event"]
# The flags of `etcd proxy`, and the loads.
PROXIES = {
    "plain": ([], ["read", "put", "JSON read", "v2 read"]),
    "readonly": (["--readonly"], ["read", "transaction", "JSON read", "JSON transaction", "v2 read"]),
    "shared": (["--share"], READS + ["put", "transaction", "status", "JSON list of 100"]),
    "shared, cache unused": (["--share"], ["JSON put"]),
    "shared, cache in use": (["--share"], ["serializable read", "JSON put"]),
    "namespace": (["--namespace=ns/"], READS + ["put"]),
    "mirror": (["--mirror=all"], READS + ["put", "transaction", "v2 read"]),
    "namespace mirror": (["--mirror=all", "--namespace=ns/"], READS),
    "leasing": (["--leasing-prefix=lz/"], ["read", "put"])}


def measure(program, flags, loads, size):
    cluster = Cluster([OURS] * size, ["--unsafe-no-fsync"])
    member = cluster.members[0]
    direct = Client(member.endpoint)
    for prefix in (b"", b"ns/"):
        direct.call("KV/Txn", success=[{"request_put": {"key": b"%sk%02d" % (prefix, number), "value": bytes(256)}} for number in range(100)])
    ask(member.client, "PUT", "/v2/keys/k?value=" + "v" * 256)
    counter = InstructionCounter(program)
    front = etcd_proxy(cluster.endpoints, "--threads=1", *flags, binary=counter.command)
    front.url = "http://" + front.endpoint
    assert until(lambda: b"mirror_following 0" not in ask(front.port, "GET", "/metrics").body)
    counts = []
    for load in map(LOADS.get, loads):
        counter.by_thread(lambda load=load: load(front, direct, COUNT // 5))
        counts.append(sum(counter.by_thread(lambda load=load: load(front, direct, COUNT))) / COUNT)
    front.kill()
    for member in cluster.members:
        member.kill()
    return counts


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("-k", default="", help="only the rows whose name contains this")
    parser.add_argument("--members", type=int, default=3, help="with one, the proxy neither chooses nor times members")
    parser.add_argument("programs", nargs="+")
    options = parser.parse_args()
    for name, (flags, loads) in PROXIES.items():
        loads = [load for load in loads if options.k in "%s: %s" % (name, load)]
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            runs = [pool.submit(measure, program, flags, loads, options.members) for program in options.programs if loads]
        for load, *counts in zip(loads, *(run.result() for run in runs)):
            print("%-42s%s %6.3f" % ("%s: %s" % (name, load), "".join("%9.0f" % count for count in counts), counts[-1] / counts[0]), flush=True)


if __name__ == "__main__":
    main()
