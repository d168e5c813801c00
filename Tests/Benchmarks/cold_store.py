"""What reads that miss the page cache cost everybody else.

Each member has 150,000 values of 4 kB on a disk whose reads take 2 ms (slow_disk.c), and its WAL on the usual disk. The stores are evicted
from memory four times a second, as under memory pressure. While a workload runs at the leader, another client writes one key there.
Needs root, fuse3, libfuse3-dev, wrk and python3-grpcio.
"""
import argparse
import base64
import contextlib
import http.client
import json
import os
import re
import subprocess
import threading
import time
from pathlib import Path

from support.bulk import FLAGS, age, key, put_keys
from support.clusters import Cluster
from support.lib import Client, message, scratch, until
from support.page_cache import evict

KEYS, SECONDS = 150_000, 8


def post(connection, path, body):
    connection.request("POST", path, json.dumps({name: base64.b64encode(field).decode() if isinstance(field, bytes) else field
                                                 for name, field in body.items()}))
    reply = connection.getresponse()
    data = reply.read()
    assert reply.status == 200, data[:200]
    return data


def connect(member):
    return http.client.HTTPConnection("127.0.0.1", member.client, timeout=60)


def wrk(member, path, fields=""):
    script = Path(scratch("lua"))
    # The first six bytes of a key and its last four digits are encoded separately, which base64 allows after a multiple of three bytes.
    script.write_text("""
        local heads, tails = {%s}, {%s}
        request = function()
          return wrk.format("POST", "%s", nil, '{"key":"' .. heads[math.random(#heads)] .. tails[math.random(#tails)] .. '"%s}')
        end""" % (",".join('"%s"' % base64.b64encode(key(n)[:6]).decode() for n in range(0, KEYS, 10_000)),
                  ",".join('"%s"' % base64.b64encode(b"%04d" % n).decode() for n in range(10_000)), path, fields))
    output = subprocess.run(["wrk", "-t1", "-c32", f"-d{SECONDS}s", "--timeout", "30s", "-s", script, member.url], capture_output=True, text=True).stdout
    return "%.0f requests/s" % float(re.search(r"Requests/sec:\s+([\d.]+)", output)[1]) + (", some failed" if "Non-2xx" in output else "")


def gets(member):
    return wrk(member, "/v3/kv/range")


def puts_with_previous(member):
    return wrk(member, "/v3/kv/put", ',"value":"dg==","prev_kv":true')


def pages(member):
    connection, began, start, count = connect(member), time.time(), b"\0", 0
    while time.time() - began < SECONDS:
        found = json.loads(post(connection, "/v3/kv/range", {"key": start, "range_end": b"\0", "limit": 200}))["kvs"]
        start, count = base64.b64decode(found[-1]["key"]) + b"\0" if len(found) == 200 else b"\0", count + len(found)
    return "%.0f keys/s" % (count / (time.time() - began))


def measure(name, cluster, workload, is_cold):
    leader, waits, done = cluster.leader(), [], threading.Event()
    term = leader.status().raftTerm

    def write():
        connection = connect(leader)
        while not done.wait(0.005):
            began = time.time()
            with contextlib.suppress(AssertionError):
                post(connection, "/v3/kv/put", {"key": b"hot", "value": b"v"})
            waits.append(time.time() - began)

    def press():
        while is_cold and not done.wait(0.25):
            for member in cluster.members:
                evict(member)

    for member in cluster.members if is_cold else []:
        evict(member)
    threads = [threading.Thread(target=write), threading.Thread(target=press)]
    for thread in threads:
        thread.start()
    try:
        result = workload(leader)
    except AssertionError as error:
        result = f"failed: {error}"
    done.set()
    for thread in threads:
        thread.join()
    waits.sort()
    elections = max(member.status().raftTerm for member in cluster.members) - term
    print(f"  {name}: {result}; other puts p50 {waits[len(waits) // 2] * 1e3:.1f} ms, p99 {waits[len(waits) * 99 // 100] * 1e3:.1f} ms, "
          f"longest {waits[-1] * 1e3:.1f} ms; {elections} elections", flush=True)


def load(member):
    """In a scattered order, so that neighbouring keys are not neighbours on the disk."""
    put_keys(member, [n * 7919 % KEYS for n in range(KEYS)], os.urandom(4000))
    age(member, KEYS)
    Client(member.endpoint).call("KV/Put", message("PutRequest")(key=b"loaded"))


def run(program, members, slow_disk):
    print(program, flush=True)
    with contextlib.ExitStack() as stack:
        cluster, sources = Cluster([program] * members, FLAGS + ["--snapshot-count", "100"]), []
        stack.callback(cluster.kill)
        load(cluster.leader())
        cluster.catch_up()
        for member in cluster.members:
            member.stop()
        for member in cluster.members:
            source, mount, wal = member.data, scratch("mount"), scratch("wal")
            os.mkdir(mount)
            os.rename(source + "/member/wal", wal)
            disk = subprocess.Popen([slow_disk, source, mount])
            stack.callback(disk.wait)
            stack.callback(subprocess.run, ["umount", mount])
            stack.callback(member.kill)
            assert until(lambda mount=mount: os.path.ismount(mount))
            member.data, member.flags = mount, ["--wal-dir", wal]
            member.start(wait=False)
            sources.append(source)
        for member in cluster.members:
            member.wait_ready()
            # A start need not read the values.
            member.call("Maintenance/HashKV")
        measure("in memory, random gets", cluster, gets, False)
        for source in sources:
            Path(source, "slow").touch()
        measure("cold, random gets", cluster, gets, True)
        measure("cold, a list in pages of 200", cluster, pages, True)
        measure("cold, random puts with prev_kv", cluster, puts_with_previous, True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", metavar="ETCD", nargs="+")
    parser.add_argument("--members", type=int, default=1)
    options = parser.parse_args()
    slow_disk = scratch("slow_disk")
    flags = subprocess.run(["pkg-config", "--cflags", "--libs", "fuse3"], capture_output=True, text=True, check=True).stdout.split()
    subprocess.run(["cc", "-O2", "-o", slow_disk, Path(__file__).with_name("slow_disk.c"), *flags], check=True)
    for program in options.programs:
        run(os.path.abspath(program), options.members, slow_disk)


main()
