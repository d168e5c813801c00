"""A hundred readers that take next to nothing, on connections that others share: nobody else may notice, and memory stays bounded.

usage: slow_readers.py [direct] [nghttpx] [http] [grpc]
Each front end in turn has the slow ones and an honest client behind it; nghttpx stands for all proxies that put many clients on
one connection to the member.
"""
import shutil
from support.clusters import STEADY
from support.fronts import *
from support.proxies import Proxy
from support.wire import *

need(OURS, "our etcd")
M = message
KEYS, VALUE_BYTES, SLOW = 60, 100_000, 100
# The whole reply of one slow reader is 6 MB, of all 600 MB.
MEMORY_MB = 120
RATIO, UNREST = 3.0, float(os.environ.get("ABUSE_UNREST_MS", "10")) / 1000


class Nghttpx(FrontProcess):
    """HTTP/2 on both sides, every client on the one connection to the member."""

    def __init__(self, member):
        port = free_port()
        super().__init__(["nghttpx", "-f127.0.0.1,%d;no-tls" % port, "-b127.0.0.1,%d;;proto=h2" % member.client, "--workers=1",
                          "--single-process", "--conf=/dev/null", "--errorlog-file=/dev/null"], port)


def fill(member):
    client = Client(member.endpoint)
    for n in range(KEYS):
        client.call("KV/Put", key=b"big/%03d" % n, value=b"v" * VALUE_BYTES)
    client.call("KV/Put", key=b"small", value=b"1")
    client.close()


def calls(client, count):
    """Frames that open `count` calls with large replies of every kind."""
    everything = M("RangeRequest")(key=b"big/", range_end=b"big0")
    txn = M("TxnRequest")(success=[M("RequestOp")(request_range=everything)] * 2)
    watch = M("WatchRequest")()
    watch.create_request.key, watch.create_request.range_end, watch.create_request.start_revision = b"big/", b"big0", 2
    kinds = (("KV/Range", everything, True), ("KV/Txn", txn, True), ("Watch/Watch", watch, False),
             ("Maintenance/Snapshot", M("SnapshotRequest")(), True), ("KV/Range", M("RangeRequest")(key=b"big/001"), True))
    return b"".join(client.call_frames(path, request, ends)[1] for path, request, ends in (kinds * count)[:count])


def slow_json(port):
    """Reads the head of a large reply in JSON and then nothing."""
    reader = socket.socket()
    reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    reader.settimeout(60)
    reader.connect(("127.0.0.1", port))
    body = b'{"key":"YmlnLw==","range_end":"YmlnMA=="}'
    reader.sendall(b"POST /v3/kv/range HTTP/1.1\r\nHost: h\r\nContent-Length: %d\r\n\r\n" % len(body) + body)
    return reader


def waits(client, count, **fields):
    """How long each of some reads took."""
    request, times = M("RangeRequest")(**fields), []
    for _ in range(count):
        began = time.monotonic()
        stream, frames = client.call_frames("KV/Range", request)
        client.send(frames)
        body, fields = client.reply(stream)
        times.append(time.monotonic() - began)
        if len(body) < 20:
            raise ConnectionAbortedError("no reply but %r" % fields)
    return sorted(times)


def p99(times):
    return times[len(times) * 99 // 100 - 1]


def settle(client, pids):
    """Reads until the kernel holds what it takes for the slow ones, and nothing is done for them any more."""
    end = time.monotonic() + 20
    while time.monotonic() < end:
        before = sum(map(cpu, pids))
        time.sleep(0.2)
        if sum(map(cpu, pids)) - before < 0.03:
            break
        waits(client, 5, key=b"small")


def measure(member, front, speaks_json):
    """How long an honest client waits alone, and with slow ones on its own connection and on others; what those cost."""
    port = front.port if front else member.client
    pids = [member.process.pid] + ([front.process.pid] if front else [])
    client = H2(port, timeout=60)
    sizes = dict(small=(200, dict(key=b"small")), large=(30, dict(key=b"big/", range_end=b"big0", limit=5)))
    waits(client, 20, key=b"small")
    alone = {name: p99(waits(client, count, **fields)) for name, (count, fields) in sizes.items()}
    before = [resident(pid) for pid in pids]
    others = H2(port)
    others.send(calls(others, SLOW // 2))
    client.send(calls(client, SLOW // 2))
    slow = [slow_json(port) for _ in range(SLOW)] if speaks_json else []
    for reader in slow:
        reader.recv(100)
    settle(client, pids)
    beside = {name: p99(waits(client, count, **fields)) for name, (count, fields) in sizes.items()}
    growth = [resident(pid) - was for pid, was in zip(pids, before)]
    for reader in slow + [client, others]:
        reader.close()
    return alone, beside, growth


def judge(score, name, member, front, speaks_json):
    try:
        alone, beside, growth = measure(member, front, speaks_json)
    except (OSError, EOFError) as error:
        return score.check("%s: an honest client is served beside %d slow readers" % (name, SLOW), False, repr(error))
    late = [size for size in alone if beside[size] > max(RATIO * alone[size], UNREST)]
    print("slow_readers: %-8s %s; memory +%s MB" % (name, ", ".join(
        "%s read %.2f ms, %.2f ms alone" % (size, beside[size] * 1e3, alone[size] * 1e3) for size in alone),
        ", +".join("%.0f" % each for each in growth)), flush=True)
    score.budget("%s: reads take at most %g times as long beside %d slow readers" % (name, RATIO, SLOW), not late, late)
    score.check("%s: the slow ones cost at most %d MB" % (name, MEMORY_MB), max(growth) <= MEMORY_MB, growth)


def main():
    fronts = {"direct": (lambda member: None, True), "nghttpx": (Nghttpx, True), "http": (http_proxy, True),
              "grpc": (lambda member: proxy(OURS, member.endpoint), False)}
    names = chosen(fronts)
    score = Score("slow_readers")
    for name in names:
        start, speaks_json = fronts[name]
        if name == "nghttpx" and not shutil.which("nghttpx"):
            print("SKIPPED: nghttpx is not installed")
            continue
        member = Server(OURS, flags=STEADY)
        fill(member)
        front = start(member)
        judge(score, name, member, front, speaks_json)
        if front:
            front.kill()
        score.equal("%s: the member ends well" % name, member.stop(), -15)
    score.close()


def http_proxy(member):
    front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer])
    front.wait_endpoints()
    return front


main()
