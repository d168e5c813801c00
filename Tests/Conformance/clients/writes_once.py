"""A write is carried out once: whatever makes a member or a front end end a connection, its client knows what became of each
call. The client here does as grpc-go does: one ping to measure the bandwidth in each round trip, and what a GOAWAY or a reset
says was not processed it sends again.

usage: writes_once.py [long] [calls|farewells|stop|stalled|ends ...]
`long` makes 100,000 keys each way instead of a few thousand.
"""
import contextlib, struct, threading
from support.clusters import STEADY
from support.fronts import *
from support.proxies import Proxy
from support.wire import *

need(OURS, "our etcd")
LONG = "long" in sys.argv[1:]
ONLY = [name for name in sys.argv[1:] if name != "long"]
M = message
BANDWIDTH_PING = bytes([2, 4, 16, 16, 9, 14, 7, 7])
# wire.py answers pings before anybody sees them; what is acknowledged here are ours.
LATEST = (1 << 31) - 1


class GoConnection(H2):
    """As in grpc-go, a failed write leaves the reader running: replies and a GOAWAY may have arrived before the peer closed the connection."""

    def send(self, data):
        with contextlib.suppress(ConnectionError):
            super().send(data)


class GoClient:
    """Calls one after another. `sent_again` counts what was not processed and had to go over another connection."""

    def __init__(self, port):
        self.port, self.sent_again, self.farewells = port, 0, []
        self.connect()

    def connect(self):
        self.connection, self.is_measuring, self.last = GoConnection(self.port), False, None

    def call(self, path, request, before=b""):
        """The reply's message; `before` are frames that go out right before the call. Raises EOFError where the connection
        ended without a word about the call."""
        while True:
            if self.last is not None:
                self.connection.close()
                self.connect()
            stream, frames = self.connection.call_frames(path, request)
            self.connection.send(before + frames)
            reply = self.reply(stream)
            if reply is not None:
                return reply
            before = b""
            self.sent_again += 1

    def reply(self, wanted):
        """None where the call was not processed."""
        body = b""
        while True:
            kind, flags, stream, payload = self.connection.read()
            if kind == DATA:
                self.connection.give(0, len(payload))
                if not self.is_measuring:
                    self.is_measuring = True
                    self.connection.send(frame(PING, 0, 0, BANDWIDTH_PING))
                body += payload if stream == wanted else b""
            elif kind == PING and payload == BANDWIDTH_PING:
                self.is_measuring = False
            elif kind == GOAWAY:
                last, code = struct.unpack(">II", payload[:8])
                if last != LATEST:
                    self.farewells.append((code, payload[8:].decode()))
                self.last = last
                if wanted > last:
                    return None
            elif kind == RST_STREAM and stream == wanted:
                code = struct.unpack(">I", payload)[0]
                if code == 7:
                    return None
                if code:
                    raise AssertionError("reset with %d" % code)
            if stream == wanted and flags & END_STREAM and kind in (HEADERS, DATA):
                return body[5:]


def creation(key):
    """Makes a key, and fails where it exists."""
    compare = M("Compare")(key=key, target=0, result=0, version=0)
    return M("TxnRequest")(compare=[compare], success=[M("RequestOp")(request_put=M("PutRequest")(key=key, value=b"v"))])


def created(reply):
    assert reply, "the call ended with an error status"
    return M("TxnResponse").FromString(reply).succeeded


def not_once(server, prefix, count):
    """How many keys below the prefix are missing or were written more than once."""
    client, start, wrong, found = Client(server.endpoint), prefix, 0, 0
    while True:
        page = client.call("KV/Range", key=start, range_end=prefix + b"\xff", limit=10000)
        wrong += sum(pair.version != 1 for pair in page.kvs)
        found += len(page.kvs)
        if not page.more:
            client.close()
            return wrong + abs(found - count)
        start = page.kvs[-1].key + b"\0"


def ways(server):
    """The member's port, and those of front ends."""
    through = [proxy(OURS, server.endpoint), Proxy(OURS, "on", ["http://127.0.0.1:%d" % server.peer])]
    through[1].wait_endpoints()
    return [("member", server.client), ("gRPC proxy", through[0].port), ("HTTP proxy", through[1].port)], through


def calls(score):
    """As many calls as a connection takes in a minute are no reason to end it."""
    server = Server(OURS, flags=STEADY)
    places, through = ways(server)
    for name, port in places:
        # More than the burst of idle frames that a connection is allowed; behind every port is the same code.
        count = 100000 if LONG else 2500 if name == "member" else 500
        prefix = name.encode() + b"/"
        client = GoClient(port)
        twice = sum(not created(client.call("KV/Txn", creation(b"%s%08d" % (prefix, n)))) for n in range(count))
        score.equal("%s: creations that found their key" % name, twice, 0)
        score.equal("%s: the connection stays" % name, client.farewells, [])
        score.equal("%s: keys that were not written once" % name, not_once(server, prefix, count), 0)
        if LONG:
            print("once: %d creations through the %s, %d sent again" % (count, name, client.sent_again), flush=True)
    for front in through:
        front.kill()
    server.kill()


def farewells(score):
    """Each reason for a GOAWAY, given right before a call and in the same segment."""
    floods = {
        "too_many_frames": lambda client: frame(PRIORITY, 0, 99999, b"\0\0\0\0\x09") * 3000,
        "too_many_resets": lambda client: b"".join(
            frame(HEADERS, END_HEADERS, stream, call_head("KV/Range")) + frame(RST_STREAM, 0, stream, b"\0\0\0\x08")
            for stream in [client.take_stream() for _ in range(3000)]),
        "too_many_window_updates": lambda client: frame(WINDOW_UPDATE, 0, 0, b"\0\0\0\x01") * 13000,
        "too_many_pings": lambda client: frame(PING, 0, 0, b"x" * 8) * 8,
    }
    server = Server(OURS, flags=STEADY)
    places, through = ways(server)
    for name, port in places:
        prefix, number = name.encode() + b"/", 0
        for reason, flood in floods.items():
            for _ in range(3):
                client, twice = GoClient(port), 0
                # The limits are rates, so a flood that is read slowly has to last longer. The first and the last call come without one.
                for turn in range(20):
                    is_last = bool(client.farewells)
                    before = flood(client.connection) if turn and not is_last else b""
                    twice += not created(client.call("KV/Txn", creation(b"%s%08d" % (prefix, number)), before))
                    number += 1
                    if is_last:
                        break
                score.equal("%s, %s: creations that found their key" % (name, reason), twice, 0)
                score.check("%s, %s: is what the client is told" % (name, reason), (11, reason) in client.farewells,
                            client.farewells)
                client.connection.close()
        score.equal("%s: keys that were not written once" % name, not_once(server, prefix, number), 0)
    score.check("the log names client and reason",
                until(lambda: all(words in server.tail(1000) for words in ("sent GOAWAY to 127.0.0.1:", "too_many_frames"))), server.tail())
    for front in through:
        front.kill()
    server.kill()


def stop(score):
    """A member or a front end that is told to end: what it took it answers, what it did not take it leaves undone."""
    server = Server(OURS, flags=STEADY)
    places, through = ways(server)
    for (name, port), process in zip(places[1:] + places[:1], [front.process for front in through] + [server.process]):
        end_under_load(score, name, port, process, server)
    server.kill()


def end_under_load(score, name, port, process, server):
    answered, undone, unknown, begun = set(), set(), set(), threading.Barrier(9, timeout=60)

    def work(worker):
        client = GoClient(port)
        # A connection that is still in the listener's backlog would get no GOAWAY.
        client.call("KV/Range", M("RangeRequest")(key=b"a"))
        begun.wait()
        for n in range(1 << 20):
            key = b"%s/%d/%08d" % (name.encode(), worker, n)
            stream, frames = client.connection.call_frames("KV/Put", M("PutRequest")(key=key, value=b"v"))
            try:
                client.connection.send(frames)
                if worker == 0 and len(answered) >= 200:
                    time.sleep(0.3)  # This client reads only after a member has exited.
                reply = client.reply(stream)
            except (EOFError, OSError):
                unknown.add(key)
                break
            (undone if reply is None else answered).add(key)
            if client.last is not None:
                break
        client.connection.close()
    workers = [threading.Thread(target=work, args=(n,)) for n in range(8)]
    for worker in workers:
        worker.start()
    begun.wait()
    score.check("%s: serves the writers" % name, until(lambda: len(answered) >= 200, 60), len(answered))
    process.terminate()
    score.check("%s: ends in time" % name, process.wait(20) is not None)
    for worker in workers:
        worker.join()
    score.equal("%s that ends: calls without a word" % name, unknown, set())
    if process is server.process:
        server.start()
    client = Client(server.endpoint)
    found = {pair.key for pair in client.call("KV/Range", key=name.encode(), range_end=name.encode() + b"0", keys_only=True).kvs}
    score.equal("%s that ends: keys that were promised and are not there" % name, answered - found, set())
    score.equal("%s that ends: keys that are there although nobody took them" % name, undone & found, set())
    client.close()


def stalled(score):
    """Uploads that stop half-way, all through one proxy, and another client's large and small writes beside them.

    The uploads would last longer than the timeout of a write. For the budget, writes through a second proxy to a second member take turns with
    these, so that a busy machine delays both alike."""
    servers = [Server(OURS, flags=STEADY) for _ in range(2 if IS_BENCHMARK else 1)]
    fronts = [Proxy(OURS, "on", ["http://127.0.0.1:%d" % server.peer]) for server in servers]
    for front in fronts:
        front.wait_endpoints()
    clients = [Client(front.endpoint) for front in fronts]

    def p99(size, count=120):
        """Beside the uploads, and without them."""
        request, waits = M("PutRequest")(key=b"k", value=b"v" * size), ([], [])
        for _ in range(count):
            for client, found in zip(clients, waits):
                began = time.monotonic()
                client.call("KV/Put", request)
                found.append(time.monotonic() - began)
        return [sorted(found)[count * 99 // 100 - 1] for found in waits]

    def stall():
        upload = H2(fronts[0].port)
        upload.read()  # the windows are open
        stream = upload.take_stream()
        upload.send(frame(HEADERS, END_HEADERS, stream, call_head("KV/Put"))
                    + frame(DATA, 0, stream, b"\0" + struct.pack(">I", 1 << 20) + b"x" * 11)
                    + frame(DATA, 0, stream, b"x" * 16384) * 15)
        return upload

    for name, size in (("small", 100), ("large", 1 << 20)):
        for client in clients:
            client.call("KV/Put", key=b"k", timeout=20)  # the proxies are connected before the uploads come
        uploads = [stall() for _ in range(100)]
        results = [clients[0].attempt("KV/Put", key=b"k", value=b"v" * size, timeout=20) for _ in range(10)]
        score.equal("%s writes that fail beside stalled uploads" % name, [result for result in results if result[0] != "ok"], [])
        if IS_BENCHMARK:
            meanwhile, undisturbed = p99(size)
            score.budget("%s writes beside stalled uploads wait at most three times as long" % name, meanwhile <= max(3 * undisturbed, 0.03),
                         "%.1f ms against %.1f ms" % (meanwhile * 1e3, undisturbed * 1e3))
        for upload in uploads:
            upload.close()
    for process in fronts + servers:
        process.kill()


def ends(score):
    """Clients that end their direction after the last request, as `nc -N` does, and other manners of HTTP/1.1."""
    server = Server(OURS, flags=["--enable-v2", *STEADY])
    front = Proxy(OURS, "on", ["http://127.0.0.1:%d" % server.peer])
    front.wait_endpoints()

    def say(port, text, ends=True):
        with socket.create_connection(("127.0.0.1", port), 30) as client:
            client.sendall(text)
            if ends:
                client.shutdown(socket.SHUT_WR)
            answer = b""
            while True:
                more = client.recv(65536)
                if not more:
                    return answer
                answer += more

    put = (b"PUT /v2/keys/end HTTP/1.1\r\nHost: h\r\nContent-Type: application/x-www-form-urlencoded\r\n"
           b"Content-Length: 7\r\n\r\nvalue=1")
    for name, port in (("member", server.client), ("HTTP proxy", front.port)):
        health = say(port, b"GET /health HTTP/1.0\r\n\r\n")
        # A slow fsync makes the answer "false".
        score.check("%s: a half-closed client is answered" % name, re.match(rb'HTTP/1.0 (200 .*"health":"true"|503 .*"health":"false")', health, re.S), health)
        both = say(port, put * 2)
        score.check("%s: and each of its pipelined writes" % name, both.count(b'"action":"set"') == 2, both)
        began = time.monotonic()
        waiting = say(port, b"GET /v2/keys/end?wait=true HTTP/1.1\r\nHost: h\r\n\r\n")
        score.check("%s: but not where it would wait for ever" % name, b'"action"' not in waiting, waiting)
        score.budget("%s: which it learns at once" % name, time.monotonic() - began < 2)
        large = say(port, b"GET / HTTP/1.1\r\nHost: h\r\nA: " + b"x" * 70000 + b"\r\n\r\n", ends=False)
        score.check("%s: a head beyond the bound: 431" % name, large.startswith(b"HTTP/1.1 431 "), large)
        old = say(port, b"PUT /v2/keys/old HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 0\r\n\r\n")
        score.check("%s: no interim reply to HTTP/1.0" % name, old.startswith(b"HTTP/1.0 20"), old)
        began = time.monotonic()
        many = say(port, put * 60)
        took = (time.monotonic() - began) / 60
        score.equal("%s: replies to 60 pipelined writes" % name, many.count(b'"action":"set"'), 60)
        score.budget("%s: pipelined writes follow one another" % name, took < 0.02, "%.1f ms each" % (took * 1e3))
    front.kill()
    server.kill()


pb()
Score("writes_once").run([calls, farewells, stop, stalled, ends], ONLY)
