"""Ceilings on what one request may cost: system calls, syncs and allocations per put, read and watch event.

Counts do not depend on the machine's speed, so they are tests; nor does what an idle process holds. A part is skipped with a notice if strace or
h2load is missing. `workload_costs.py` has the ceilings for lists, watches and replicated puts.
"""
import base64, json, queue, shutil, struct, sys, threading
from support.counters import FEW_TIMERS, HeapCounter, traced
from support.fronts import FrontProcess
from support.lib import *
from support.proxies import Proxy
from support.wire import message_bytes

need(OURS, "our etcd")
need("/usr/bin/h2load", "h2load of nghttp2-client")


def load(server, path, request, count, connections, streams=1):
    """`request` is a message for gRPC, or an object for the gateway over HTTP/1.1."""
    body = scratch("body")
    isJSON = isinstance(request, dict)
    with open(body, "wb") as f:
        f.write(json.dumps(request).encode() if isJSON else message_bytes(request))
    options = ["--h1"] if isJSON else ["-m", str(streams), "-H", "content-type: application/grpc", "-H", "te: trailers"]
    code, out, err = run(["h2load", "-n", str(count), "-c", str(connections), "-d", body] + options
                         + [server.url + ("" if isJSON else "/etcdserverpb.") + path], timeout=300)
    assert code == 0 and "%d succeeded" % count in out, out + err


PUT = dict(key=b"k" * 8, value=b"v" * 256)
JSON_PUT = dict((name, base64.b64encode(content).decode()) for name, content in PUT.items())
JSON_GET = dict(key=JSON_PUT["key"])
V2_PUT, V2_GET = 66, 44


def syscalls(score):
    if not shutil.which("strace"):
        print("SKIPPED: strace is missing")
        return
    server = Server(OURS, flags=FEW_TIMERS)
    put, get = message("PutRequest")(**PUT), message("RangeRequest")(key=b"k" * 8)
    load(server, "KV/Put", put, 200, 10)
    cases = [("put, 1 connection", "KV/Put", put, 1000, 1, 1, 16, 1.1),
             ("put, 50 connections", "KV/Put", put, 5000, 50, 1, 6, 0.5),
             ("put, 10 connections of 20 streams", "KV/Put", put, 10000, 10, 20, 3, 0.2),
             ("read, 1 connection", "KV/Range", get, 1000, 1, 1, 4, 0.01),
             ("read, 50 connections", "KV/Range", get, 5000, 50, 1, 3.2, 0.01),
             ("read, 10 connections of 20 streams", "KV/Range", get, 10000, 10, 20, 1, 0.01),
             ("gateway put, 50 connections", "/v3/kv/put", JSON_PUT, 5000, 50, 1, 6, 0.5),
             ("gateway read, 50 connections", "/v3/kv/range", JSON_GET, 5000, 50, 1, 3.2, 0.01)]
    for name, path, request, count, connections, streams, ceiling, syncs in cases:
        calls = traced(server, lambda: load(server, path, request, count, connections, streams))
        total, synced = sum(calls.values()) / count, (calls.get("fdatasync", 0) + calls.get("fsync", 0)) / count
        print("costs: %-36s %6.2f system calls, %5.2f syncs each" % (name, total, synced))
        score.check(name + ": system calls <= %g" % ceiling, total <= ceiling, "%.2f %s" % (total, calls))
        score.check(name + ": syncs <= %g" % syncs, synced <= syncs, "%.2f" % synced)

    def scrape():
        code, out, err = run(["h2load", "--h1", "-n", "200", "-c", "1", server.url + "/metrics"], timeout=300)
        assert code == 0 and "200 succeeded" in out, out + err
    calls = traced(server, scrape)
    total = sum(calls.values()) / 200
    print("costs: %-36s %6.2f system calls" % ("scrape of /metrics", total))
    score.check("scrape of /metrics: system calls <= 25", total <= 25, "%.2f %s" % (total, calls))
    server.kill()


def proxied(score):
    """The same for what passes the HTTP proxy: GETs of v2, calls of gRPC."""
    if not shutil.which("strace"):
        return print("SKIPPED: strace is missing")
    heap = HeapCounter()
    environment, allocated = heap.environment, heap.allocations
    member = Server(OURS, flags=["--enable-v2", *FEW_TIMERS])
    Client(member.endpoint).call("KV/Put", **PUT)
    code, out, err = run(["curl", "-sf", "-X", "PUT", member.url + "/v2/keys/foo", "-d", "value=" + "v" * 256])
    assert code == 0, err
    proxy = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer], env=environment)
    proxy.wait_endpoints(1)
    get = message("RangeRequest")(key=b"k" * 8)

    def v2(count, connections):
        code, out, err = run(["h2load", "--h1", "-n", str(count), "-c", str(connections), proxy.url + "/v2/keys/foo"], timeout=300)
        assert code == 0 and "%d succeeded" % count in out, out + err

    def v3(count, connections):
        load(proxy, "KV/Range", get, count, connections)
    for name, work, calls, ceiling in (("proxied v2 GET", v2, 3.2, 15), ("proxied gRPC read", v3, 3.2, 9)):
        work(2000, 50)
        total = sum(traced(proxy, lambda: work(5000, 50)).values()) / 5000
        each = allocated(lambda: work(20000, 50)) / 20000
        print("costs: %-36s %6.2f system calls, %5.1f allocations each" % (name, total, each))
        score.check("%s: system calls <= %g" % (name, calls), total <= calls, "%.2f" % total)
        score.check("%s: allocations <= %g" % (name, ceiling), each <= ceiling, "%.1f" % each)
    proxy.kill()
    member.kill()


def allocations(score):
    heap = HeapCounter()
    environment, allocated = heap.environment, heap.allocations
    server = Server(OURS, flags=FEW_TIMERS, env=environment)
    put, get = message("PutRequest")(**PUT), message("RangeRequest")(key=b"k" * 8)

    def counted(work, count):
        return allocated(work) / count
    load(server, "KV/Put", put, 2000, 10)
    for name, path, request, ceiling in (("put", "KV/Put", put, 10), ("read", "KV/Range", get, 6)):
        each = counted(lambda: load(server, path, request, 20000, 10, 20), 20000)
        print("costs: %-36s %6.1f allocations each" % (name, each))
        score.check("allocations per %s <= %g" % (name, ceiling), each <= ceiling, "%.1f" % each)
    for name, path, request, ceiling in (("gateway put", "/v3/kv/put", JSON_PUT, 30), ("gateway read", "/v3/kv/range", JSON_GET, 19)):
        each = counted(lambda: load(server, path, request, 10000, 10), 10000)
        print("costs: %-36s %6.1f allocations each" % (name, each))
        score.check("allocations per %s <= %g" % (name, ceiling), each <= ceiling, "%.1f" % each)

    def v2(count, form):
        body = scratch("body")
        with open(body, "w") as f:
            f.write("value=" + "v" * 256)
        form = ["-d", body, "-H", ":method: PUT", "-H", "content-type: application/x-www-form-urlencoded"] if form else []
        code, out, err = run(["h2load", "--h1", "-n", str(count), "-c", "10", server.url + "/v2/keys/foo"] + form, timeout=300)
        assert code == 0 and "%d succeeded" % count in out, out + err
    v2(500, True)
    for name, form, ceiling in (("v2 PUT", True, V2_PUT), ("v2 GET", False, V2_GET)):
        each = counted(lambda: v2(10000, form), 10000)
        print("costs: %-36s %6.1f allocations each" % (name, each))
        score.check("allocations per %s <= %g" % (name, ceiling), each <= ceiling, "%.1f" % each)

    def scrape(count):
        code, out, err = run(["h2load", "--h1", "-n", str(count), "-c", "1", server.url + "/metrics"], timeout=300)
        assert code == 0 and "%d succeeded" % count in out, out + err
    scrape(10)
    each = counted(lambda: scrape(500), 500)
    print("costs: %-36s %6.1f allocations each" % ("scrape of /metrics", each))
    score.check("allocations per scrape of /metrics <= 1000", each <= 1000, "%.1f" % each)

    watchers, puts = 100, 500
    client = Client(server.endpoint)
    ending, seen = threading.Event(), [0]

    def requests():
        for _ in range(watchers):
            create = message("WatchRequest")()
            create.create_request.key = b"k" * 8
            yield create
        ending.wait(600)
    replies = client.stream("Watch/Watch", requests())
    for _ in range(watchers):
        next(replies)

    def collect():
        try:
            for reply in replies:
                seen[0] += len(reply.events)
        except client.grpc.RpcError:
            pass
    threading.Thread(target=collect, daemon=True).start()

    def events():
        load(server, "KV/Put", put, puts, 1)
        end = time.time() + 120
        while seen[0] < watchers * puts and time.time() < end:
            time.sleep(0.01)
    each = counted(events, watchers * puts)
    print("costs: %-36s %6.1f allocations each" % ("watch event", each))
    score.equal("every watcher saw every event", seen[0], watchers * puts)
    score.check("allocations per watch event <= 1.5", each <= 1.5, "%.1f" % each)
    ending.set()
    replies.cancel()
    server.kill()


def idle(score):
    """What is resident once a process has given back what only its start needed, and its periodic work has run."""
    # A page fault maps a whole folio of the page cache, and the size of the folios depends on how the file was written or read. That
    # changes the result by megabytes, so the processes run a copy that was written one page at a time.
    program = scratch("etcd")
    subprocess.check_call(["dd", "if=" + OURS, "of=" + program, "bs=%d" % os.sysconf("SC_PAGESIZE"), "status=none"])
    os.chmod(program, 0o755)
    member = Server(program)
    proxy = Proxy(program, "on", ["http://127.0.0.1:%d" % member.peer])
    fronts = [(kind, free_port()) for kind in ("gateway", "grpc-proxy")]
    fronts = [(kind, FrontProcess([program, kind, "start", "--listen-addr", "127.0.0.1:%d" % port, "--endpoints", member.endpoint], port))
              for kind, port in fronts]
    time.sleep(SETTLING_SECONDS)
    for name, made, ceilings in [("member", member, (20, 6)), ("HTTP proxy", proxy, (13, 3.5))] + [(kind, front, (13, 3.5)) for kind, front in fronts]:
        for label, kind, ceiling in zip(("resident", "anonymous"), ("VmRSS", "RssAnon"), ceilings):
            count = resident(made.process.pid, kind)
            print("costs: %-36s %6.1f MiB %s" % ("idle " + name, count, label))
            score.check("idle %s: %s <= %g MiB" % (name, label, ceiling), count <= ceiling, "%.1f" % count)
    for made in [proxy, member] + [front for _, front in fronts]:
        made.kill()


Score("request_costs").run([idle, syscalls, allocations, proxied])
