"""Ours beside Debian's etcd in one run: each budget of the design, measured and judged.

usage: bench.py [--ratios] [row name fragment ...]
Prints a table: figure of Go etcd, figure of ours, ratio, budget. Needs h2load (nghttp2-client), python3-grpcio and
a machine that does nothing else. CPU is user + system time of the server from /proc; p50 and p99 come from h2load's log.
With --ratios, it judges nothing, and prints the lines that the release check reports.
"""
import base64, json, os, struct, sys, threading
from support.clusters import *
from support.wire import message_bytes
import front_rows, proxied

need(GO, "Debian's etcd-server")
need("/usr/bin/h2load", "h2load of nghttp2-client")
ONLY = [word for word in sys.argv[1:] if word != "--ratios"]
ROWS = []  # name, unit, go, ours, budget


def memory(pid):
    """(anonymous, resident) in MiB."""
    return resident(pid, "RssAnon"), resident(pid)


def h2load(server, path, request, count, connections, streams=1):
    """(CPU microseconds per request, p50, p99 in microseconds, requests per second)."""
    return load(server, server.url + "/etcdserverpb." + path, message_bytes(request), count, connections,
                ["-m", str(streams), "-H", "content-type: application/grpc", "-H", "te: trailers"])


def h1load(server, path, request, count, connections):
    """The same for a JSON object sent by HTTP/1.1."""
    return load(server, server.url + path, json.dumps(request).encode(), count, connections,
                ["--h1", "-H", "content-type: application/json"])


def load(server, url, content, count, connections, options):
    body, log = scratch("body"), scratch("h2load")
    if content is not None:
        with open(body, "wb") as f:
            f.write(content)
        options = ["-d", body] + options
    before = cpu(server.process.pid)
    code, out, err = run(["h2load", "-n", str(count), "-c", str(connections), "-t", "1", "--log-file=" + log] + options + [url],
                         timeout=180)
    spent = cpu(server.process.pid) - before
    assert code == 0 and "%d succeeded" % count in out, out + err
    took = sorted(int(line.split()[2]) for line in open(log))
    rate = float([l for l in out.splitlines() if l.startswith("finished in")][0].split(",")[1].split()[0])
    return spent * 1e6 / count, took[len(took) // 2], took[int(len(took) * 0.99)], rate


def wanted(name):
    return not ONLY or any(part in name for part in ONLY)


def row(name, unit, go, ours, budget, reference=None):
    """`reference` is Go etcd's figure on the quiet machine that the budget was set on: where Go is slower today, so is the
    machine, and the budget grows with it."""
    if budget is not None and reference:
        budget *= max(1, go / reference)
    ROWS.append((name, unit, go, ours, budget))
    verdict = "" if budget is None else ("within %.3g" % budget if ours <= budget else "OVER %.3g" % budget)
    print("%-52s %10.1f %10.1f %8.2f  %-6s %s" % (name, go, ours, ours / go if go else 0, unit, verdict), flush=True)


def both(measure, flags=()):
    """Ours and Go's figure from fresh members, in turn."""
    results = []
    for binary in (GO, OURS):
        server = Server(binary, flags=["--quota-backend-bytes", "8589934592"] + list(flags))
        try:
            results.append(measure(server))
        finally:
            server.kill()
    return results


def reads_and_puts():
    put = message("PutRequest")(key=b"k" * 8, value=b"v" * 256)
    get = message("RangeRequest")(key=b"k" * 8)

    def measure(server):
        Client(server.endpoint).call("KV/Put", put)
        h2load(server, "KV/Range", get, 2000, 10)
        fresh = h2load(server, "KV/Range", get, 40000, 100)
        one = h2load(server, "KV/Put", put, 3000, 1)
        puts = h2load(server, "KV/Put", put, 40000, 100)
        after = h2load(server, "KV/Range", get, 40000, 100)
        lone = h2load(server, "KV/Range", get, 5000, 1)
        return fresh, one, puts, after, lone
    go, ours = both(measure)
    row("linearizable read, 100 connections, CPU", "us", go[0][0], ours[0][0], 20, 82)
    row("linearizable read after writes, 100 connections, CPU", "us", go[3][0], ours[3][0], 20, 245)
    row("linearizable read, 100 connections, p99", "us", go[0][2], ours[0][2], None)
    row("linearizable read, 1 connection, p50", "us", go[4][1], ours[4][1], None)
    row("put 256 B, 100 connections, CPU", "us", go[2][0], ours[2][0], 25, 86)
    row("put 256 B, 100 connections, p99", "us", go[2][2], ours[2][2], None)
    row("put 256 B, 100 connections, ms per 1,000", "ms", 1e6 / go[2][3], 1e6 / ours[2][3], None)
    row("put 256 B, 1 connection, p50", "us", go[1][1], ours[1][1], 250, 356)
    row("put 256 B, 1 connection, p99", "us", go[1][2], ours[1][2], None)


def three_members():
    """A cluster on this machine, asked at its leader and at a follower. CPU is that of all three."""
    put = message("PutRequest")(key=b"k" * 8, value=b"v" * 256)
    get = message("RangeRequest")(key=b"k" * 8)

    def measure(binary):
        cluster = Cluster([binary] * 3, flags=["--quota-backend-bytes", "8589934592"])
        try:
            leader = cluster.leader()
            follower = next(m for m in cluster.members if m is not leader)
            h2load(leader, "KV/Put", put, 1000, 10)
            one = h2load(leader, "KV/Put", put, 3000, 1)
            away = h2load(follower, "KV/Put", put, 2000, 1)
            puts = h2load_all(cluster, leader, "KV/Put", put, 40000, 100)
            reads = h2load_all(cluster, leader, "KV/Range", get, 40000, 100)
            assert cluster.is_equal()
            return one, away, puts, reads
        finally:
            cluster.kill()
    go, ours = measure(GO), measure(OURS)
    row("three members: put 256 B, 1 connection, p50", "us", go[0][1], ours[0][1], 500, 840)
    row("three members: put 256 B, 1 connection, p99", "us", go[0][2], ours[0][2], None)
    row("three members: put through a follower, p50", "us", go[1][1], ours[1][1], None)
    row("three members: put 256 B, 100 connections, CPU of all", "us", go[2][0], ours[2][0], None)
    row("three members: put, 100 connections, ms per 1,000", "ms", 1e6 / go[2][3], 1e6 / ours[2][3], None)
    row("three members: put, 100 connections, p99", "us", go[2][2], ours[2][2], None)
    row("three members: linearizable read, CPU of all", "us", go[3][0], ours[3][0], None)


def h2load_all(cluster, member, path, request, count, connections):
    """`h2load` of one member, with the CPU of all."""
    before = sum(cpu(m.process.pid) for m in cluster.members)
    _, p50, p99, rate = h2load(member, path, request, count, connections)
    spent = sum(cpu(m.process.pid) for m in cluster.members) - before
    return spent * 1e6 / count, p50, p99, rate


def gateway():
    """JSON over HTTP/1.1. Go's gateway calls its own member by gRPC; ours is held to a quarter of that."""
    key, value = base64.b64encode(b"k" * 8).decode(), base64.b64encode(b"v" * 256).decode()

    def measure(server):
        h1load(server, "/v3/kv/put", {"key": key, "value": value}, 1000, 100)
        puts = h1load(server, "/v3/kv/put", {"key": key, "value": value}, 20000, 100)
        reads = h1load(server, "/v3/kv/range", {"key": key}, 20000, 100)
        pages = {"key": base64.b64encode(b"p").decode(), "range_end": base64.b64encode(b"q").decode()}
        client = Client(server.endpoint)
        for i in range(100):
            client.call("KV/Put", key=b"p%02d" % i, value=b"v" * 256)
        return puts, reads, h1load(server, "/v3/kv/range", pages, 2000, 100)
    go, ours = both(measure)
    for name, a, b in zip(("put 256 B", "linearizable read", "read of 100 rows"), go, ours):
        row("gateway: %s, 100 connections, CPU" % name, "us", a[0], b[0], a[0] / 4)
        row("gateway: %s, 100 connections, p99" % name, "us", a[2], b[2], None)


def scrapes():
    """A page of metrics after some work: what a scrape takes from the processor."""
    def measure(server):
        client = Client(server.endpoint)
        for i in range(200):
            client.call("KV/Put", key=b"/s/%d/k" % i, value=b"v")
        count = 1000
        before = cpu(server.process.pid)
        code, out, err = run(["h2load", "--h1", "-n", str(count), "-c", "1", server.url + "/metrics"], timeout=180)
        spent = cpu(server.process.pid) - before
        assert code == 0 and "%d succeeded" % count in out, out + err
        return spent * 1e3 / count
    go, ours = both(measure)
    row("scrape of /metrics, CPU", "ms", go, ours, 0.3, 1.5)


def v2():
    """Keys of the v2 API over HTTP/1.1: a GET, and a PUT of 256 bytes by a form."""
    form = ["--h1", "-H", ":method: PUT", "-H", "content-type: application/x-www-form-urlencoded"]

    def measure(server):
        url, content = server.url + "/v2/keys/foo", b"value=" + b"v" * 256
        load(server, url, content, 2000, 10, form)
        puts = load(server, url, content, 20000, 100, form)
        gets = load(server, url, None, 40000, 100, ["--h1"])
        return puts, gets
    go, ours = both(measure, ["--enable-v2"])
    row("v2 PUT 256 B, 100 connections, CPU", "us", go[0][0], ours[0][0], 42)
    row("v2 PUT 256 B, 100 connections, p99", "us", go[0][2], ours[0][2], None)
    row("v2 GET, 100 connections, CPU", "us", go[1][0], ours[1][0], 23)
    row("v2 GET, 100 connections, p99", "us", go[1][2], ours[1][2], None)


def http_proxy():
    proxied.rows(row)


def idle():
    def measure(server):
        time.sleep(SETTLING_SECONDS)
        return memory(server.process.pid)
    go, ours = both(measure)
    row("idle RSS", "MiB", go[1], ours[1], 16)

    def restart(server):
        Client(server.endpoint).call("KV/Put", key=b"a", value=b"1")
        server.kill()
        began = time.time()
        server.start()
        return time.time() - began
    go, ours = both(restart)
    row("restart, empty", "s", go, ours, 0.1, 1)


def watchers():
    def measure(server):
        count = 20000
        client = Client(server.endpoint)
        before = memory(server.process.pid)[1]
        ready = threading.Event()

        def requests():
            for i in range(count):
                create = message("WatchRequest")()
                create.create_request.key = b"watched/%d" % i
                yield create
            ready.wait(60)
        replies = client.stream("Watch/Watch", requests())
        created = sum(1 for _ in zip(range(count), replies))
        time.sleep(0.5)
        grown = memory(server.process.pid)[1] - before
        ready.set()
        replies.cancel()
        return grown * 1024 * 1024 / created
    go, ours = both(measure)
    row("memory per extra watcher on a stream", "B", go, ours, 400)


def million():
    count = 1000000

    def measure(server):
        client = Client(server.endpoint)
        for first in range(0, count, 100):
            txn = message("TxnRequest")()
            for i in range(first, first + 100):
                txn.success.add().request_put.CopyFrom(message("PutRequest")(key=b"l%07d" % i, value=b"v" * 256))
            client.call("KV/Txn", txn, timeout=60)
        time.sleep(1)
        kept = memory(server.process.pid)
        pid = server.process.pid
        page = message("RangeRequest")(key=b"l", range_end=b"m", limit=1000)
        repeat = 5 if server.binary == GO else 200
        before = cpu(pid)
        for _ in range(repeat):
            client.call("KV/Range", page, timeout=60)
        paging = (cpu(pid) - before) / repeat * 1000
        put = message("PutRequest")(key=b"l0000001", value=b"v" * 256)
        calm = h2load(server, "KV/Put", put, 8000, 10)

        # Writes at a steady pace while the store is defragmented; the longest gap between two answers counts.
        gaps, ending = [], threading.Event()

        def paced():
            inner = Client(server.endpoint)
            last = time.time()
            while not ending.is_set():
                try:
                    inner.call("KV/Put", put, timeout=60)
                except inner.grpc.RpcError:
                    pass  # Go etcd lets puts time out while it defragments; the gap says it all
                now = time.time()
                gaps.append(now - last)
                last = now
        writer = threading.Thread(target=paced)
        writer.start()
        time.sleep(0.3)
        gaps.clear()
        client.call("Maintenance/Defragment", timeout=120)
        ending.set()
        writer.join()  # the put under way when the call ended is answered first: its gap counts too
        worst = max(gaps)

        # Half a million superseded revisions, compacted under load.
        for first in range(0, count // 2, 100):
            txn = message("TxnRequest")()
            for i in range(first, first + 100):
                txn.success.add().request_put.CopyFrom(message("PutRequest")(key=b"l%07d" % i, value=b"w" * 256))
            client.call("KV/Txn", txn, timeout=60)
        revision = client.call("KV/Range", key=b"l").header.revision
        calm2 = h2load(server, "KV/Put", put, 8000, 10)
        client.call("KV/Compact", revision=revision)
        busy = h2load(server, "KV/Put", put, 8000, 10)
        time.sleep(0.2 if server.binary != GO else 25)
        server.kill()
        began = time.time()
        server.start()
        took = time.time() - began
        return kept, paging, worst, busy[2] / min(calm[2], calm2[2]), took
    go, ours = both(measure)
    row("1M keys x 256 B, anonymous memory", "MiB", go[0][0], ours[0][0], 250)
    row("1M keys x 256 B, RSS", "MiB", go[0][1], ours[0][1], 600)
    row("page of 1,000 keys out of 1M, CPU", "ms", go[1], ours[1], 1, 375)
    row("longest write gap during defragmentation", "ms", go[2] * 1000, ours[2] * 1000, 50)
    row("p99 of puts during compaction / before", "x", go[3], ours[3], 1.5)
    row("restart, 1M keys", "s", go[4], ours[4], 1, 4.1)


def fronts_gateway():
    front_rows.gateway_tcp(sys.modules[__name__])


def fronts_grpc_proxy():
    front_rows.grpc_proxy(sys.modules[__name__])


def transfers():
    import transfer
    go, ours = transfer.measure(GO), transfer.measure(OURS)
    row("1M keys to a member behind: sender's heartbeats apart", "ms", go[0] * 1000, ours[0] * 1000, 100)
    row("1M keys to a member behind: its answers apart", "ms", go[1] * 1000, ours[1] * 1000, 100)
    row("1M keys to a member behind: until all are there", "s", go[2], ours[2], None)


def main():
    print("%-52s %10s %10s %8s" % ("", "Go etcd", "ours", "ratio"))
    for part in (reads_and_puts, three_members, gateway, scrapes, v2, idle, watchers, http_proxy, fronts_gateway, fronts_grpc_proxy, transfers, million):
        if wanted(part.__name__):
            part()
    if "--ratios" in sys.argv:
        for name, _, go, ours, _ in ROWS:
            print("RATIO: %s: %.2f of Go etcd %s" % (name, ours / go if go else 0, release(GO)))
        return
    over = [r[0] for r in ROWS if r[4] is not None and r[3] > r[4]]
    print("within budget: %d of %d%s" % (sum(1 for r in ROWS if r[4] is not None) - len(over),
                                         sum(1 for r in ROWS if r[4] is not None), "; over: " + ", ".join(over) if over else ""))
    sys.exit(1 if over else 0)


if __name__ == "__main__":
    main()
