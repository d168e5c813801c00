"""What the mirror of a proxy promises: the cost of reads, a crowd of watchers, memory.

usage: mirror.py [reads|watchers|memory|pages] ...
"""
import os, sys
from bench import *
from support.fronts import *
from support import bulk
import re, selectors, struct
from support.wire import DATA, H2, WINDOW_UPDATE, frame, message_bytes, setting


def mirrored(endpoints, *flags):
    front = etcd_proxy(endpoints, "--mirror", "all", *flags)
    assert until(lambda: value(fetch("http://%s/metrics" % front.endpoint)[1], "etcd_proxy_mirror_following") == 1, 120), front.tail()
    return front


def load_reads(endpoint, request, count, connections=100, streams=10, *flags):
    """Requests a second. `flags` are h2load's."""
    body = scratch("body")
    open(body, "wb").write(message_bytes(request))
    out = run(["h2load", "-n", str(count), "-c", str(connections), "-t", "1", "-m", str(streams), "-d", body, "-H", "content-type: application/grpc",
               "-H", "te: trailers", *flags, "http://%s/etcdserverpb.KV/Range" % endpoint], timeout=300)[1]
    assert "%d succeeded" % count in out, out
    return float(re.search(r"([\d.]+) req/s", out).group(1))


def reads():
    """What reads through one proxy cost it, and what they cost a cluster of three."""
    cluster = Cluster([OURS] * 3)
    member = cluster.members[0]
    Client(member.endpoint).call("KV/Put", key=b"k", value=b"v" * 256)
    front = mirrored([m.endpoint for m in cluster.members])
    pids = [m.process.pid for m in cluster.members]
    linearizable, serializable = (message("RangeRequest")(key=b"k", serializable=s) for s in (False, True))
    load_reads(front.endpoint, linearizable, 20000)
    time.sleep(1)
    idle, began = sum(map(cpu, pids)), time.time()
    time.sleep(5)
    idle = (sum(map(cpu, pids)) - idle) / (time.time() - began)
    spent, began = sum(map(cpu, pids)), time.time()
    rate = load_reads(front.endpoint, linearizable, 300000, 100, 10, "--rps=300")
    cores = (sum(map(cpu, pids)) - spent) / (time.time() - began) - idle
    print("%.0f linearizable reads a second through one proxy cost the members together %.2f %% of a core (goal: 2 %%; idle they spend %.2f %%)"
          % (rate, 100 * cores, 100 * idle))
    for name, request in (("serializable", serializable), ("linearizable", linearizable)):
        costs = {"proxy": [], "member": []}
        for _ in range(3):
            for kind, server in (("proxy", front), ("member", member)):
                before = cpu(server.process.pid)
                load_reads(server.endpoint, request, 200000)
                costs[kind].append((cpu(server.process.pid) - before) / 200000 * 1e6)
        own, direct = (sorted(costs[kind])[1] for kind in ("proxy", "member"))
        print("processor time of a %s read: %.1f us in the proxy, %.1f us in a member: %.2f times (goal: 1.1)" % (name, own, direct, own / direct))
    front.kill()
    cluster.kill()


class Crowd:
    """One connection with many watchers on one stream. It only stores what arrives, so that the client takes little of the measured time."""

    def __init__(self, port, create, watchers):
        self.wire = H2(port, setting(4, 2**31 - 1), timeout=120)
        self.wire.send(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 2**31 - 1 - 65535)))
        stream, head = self.wire.call_frames("Watch/Watch", create, ends=False)
        self.wire.send(head + frame(DATA, 0, stream, message_bytes(create)) * (watchers - 1))
        self.body = bytearray()
        while self.messages() < watchers:
            kind, _, _, payload = self.wire.read()
            if kind == DATA:
                self.body += payload

    def messages(self):
        """Removes all whole messages, and returns how many have come."""
        count = start = 0
        while len(self.body) >= start + 5 and len(self.body) >= start + 5 + int.from_bytes(self.body[start + 1:start + 5], "big"):
            start += 5 + int.from_bytes(self.body[start + 1:start + 5], "big")
            count += 1
        del self.body[:start]
        self.count = getattr(self, "count", 0) + count
        return self.count


def watchers(count=100000, connections=20):
    """One event for very many watchers of one prefix."""
    member = Server(OURS)
    front = mirrored(member.endpoint)
    create = message("WatchRequest")(create_request=message("WatchCreateRequest")(key=b"p/", range_end=b"p0"))
    crowds = [Crowd(int(front.endpoint.rpartition(":")[2]), create, count // connections) for _ in range(connections)]
    client = Client(member.endpoint)
    selector = selectors.DefaultSelector()
    for crowd in crowds:
        selector.register(crowd.wire.socket, selectors.EVENT_READ, crowd)
    used, began = cpu(front.process.pid), time.time()
    client.call("KV/Put", key=b"p/x", value=b"v" * 100)
    last = began
    while ready := selector.select(2):
        for key, _ in ready:
            key.data.wire.input += key.fileobj.recv(1 << 20)
        last = time.time()
    for crowd in crowds:
        crowd.count = 0
        while crowd.messages() < count // connections:
            kind, _, _, payload = crowd.wire.read()
            if kind == DATA:
                crowd.body += payload
    print("%d watchers of one prefix: the last gets an event after %.2f s (goal: 0.5 s); the proxy works %.2f s; the member has %d watcher"
          % (count, last - began, cpu(front.process.pid) - used, value(member.get("/metrics"), "etcd_debugging_mvcc_watcher_total")))
    front.kill()
    member.kill()


def million(count=1000000):
    """Memory of a mirror beside that of its member."""
    member = Server(OURS)
    client = Client(member.endpoint)
    op, put, txn = message("RequestOp"), message("PutRequest"), message("TxnRequest")
    for first in range(0, count, 100):
        client.call("KV/Txn", txn(success=[op(request_put=put(key=b"key/%012d" % n, value=b"v" * 256)) for n in range(first, first + 100)]))
    member.stop()
    member.start()
    began = time.time()
    front = mirrored(member.endpoint)
    took = time.time() - began
    time.sleep(3)
    ours, theirs = memory(front.process.pid), memory(member.process.pid)
    print("%d keys of 256 B: loaded in %.1f s; the proxy has %.0f MiB (%.0f anonymous), the member %.0f MiB (%.0f): %.2f times (goal: 1.2)"
          % (count, took, ours[1], ours[0], theirs[1], theirs[0], ours[1] / theirs[1]))
    front.kill()
    member.kill()


def pages(count=1000000):
    """A list in pages of 1,000 at one revision, while another key is written before each page."""
    member = Server(OURS, flags=bulk.FLAGS)
    bulk.put_keys(member, range(count), value=b"v" * 16)
    writer, front = Client(member.endpoint), mirrored([member.endpoint])
    for name, server in (("member", member), ("mirror", front)):
        client, took = Client(server.endpoint), 0
        revision = writer.call("KV/Put", key=b"other").header.revision
        for first in range(0, count, 1000):
            writer.call("KV/Put", key=b"other")
            began = time.time()
            page = client.call("KV/Range", key=bulk.key(first), range_end=b"l", limit=1000, revision=revision)
            took += time.time() - began
            assert (len(page.kvs), page.count) == (1000, count - first)
        print("%d keys in pages from the %s: %.1f s" % (count, name, took))
    front.kill()
    member.kill()


PARTS = {"reads": reads, "watchers": watchers, "memory": million, "pages": pages}
for name in sys.argv[1:] or PARTS:
    PARTS[name]()
