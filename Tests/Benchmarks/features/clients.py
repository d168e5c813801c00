"""Clients for gRPC and HTTP/1.1 that cost far less than grpcio, so that one process can play a crowd."""
import base64
import contextlib
import http.client
import json
import select
import selectors
import socket
import ssl
import struct
import time

PATIENCE = 30
VALUE = b"0123456789abcdef" * 16


# Protocol buffers

def varint(number):
    number &= (1 << 64) - 1
    out = bytearray()
    while number > 127:
        out.append(number & 127 | 128)
        number >>= 7
    return bytes(out) + bytes([number])


def message(*fields):
    """The arguments are field numbers and values in turn."""
    out = []
    for number, value in zip(fields[::2], fields[1::2]):
        if isinstance(value, int):
            out.append(varint(number << 3) + varint(value))
        else:
            value = value.encode() if isinstance(value, str) else value
            out.append(varint(number << 3 | 2) + varint(len(value)) + value)
    return b"".join(out)


def fields(data):
    """A list of values for each field number."""
    found, at = {}, 0

    def number():
        nonlocal at
        value = shift = 0
        while True:
            byte = data[at]
            at += 1
            value |= (byte & 127) << shift
            shift += 7
            if byte < 128:
                return value
    while at < len(data):
        tag, value = number(), number()
        if tag & 7 == 2:
            value, at = data[at:at + value], at + value
        found.setdefault(tag >> 3, []).append(value)
    return found


def revision(reply): return fields(fields(reply)[1][0]).get(3, [0])[0]
def end_of(prefix): return prefix[:-1] + chr(ord(prefix[-1]) + 1)
def prefix(text, *more): return message(1, text, 2, end_of(text), *more)
def put(key, value=VALUE, lease=0): return message(1, key, 2, value, 3, lease)
def txn(operations, kind=2): return b"".join(message(2, message(kind, each)) for each in operations)
def watch(key, end="", *more): return message(1, message(1, key, 2, end, *more))
def b64(text): return base64.b64encode(text.encode() if isinstance(text, str) else text).decode()
def key_name(i, folder="/k/"): return f"{folder}{i * 7919 % 10_000_019:08d}"


KV, LEASE, AUTH = "/etcdserverpb.KV/", "/etcdserverpb.Lease/", "/etcdserverpb.Auth/"
WATCH, ELECTION, MAINTENANCE = "/etcdserverpb.Watch/Watch", "/v3electionpb.Election/", "/etcdserverpb.Maintenance/"


# Clients

class Failed(Exception):
    pass


class Stream:
    def __init__(self, number, window):
        self.number, self.window, self.unsent, self.ends = number, window, bytearray(), False
        self.partial, self.replies, self.count, self.is_over, self.trailer = bytearray(), [], 0, False, b""


class Client:
    """A gRPC client that costs far less than grpcio. It reads no response headers: a call that ends without a message has failed."""

    def __init__(self, port, tls=None, token=None):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.socket.setblocking(False)
        self.poll = select.poll()
        self.token, self.scheme, self.streams, self.waiting, self.next = token, b"\x87" if tls else b"\x86", {}, {}, 1
        self.window = self.first_window = 65535
        self.input, self.output, self.heads = bytearray(), bytearray(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), {}
        self.messages = self.unacknowledged = 0
        self.has_settings, self.keeps = False, True
        self.frame(4, 0, 0, struct.pack(">HI", 4, 2**31 - 1))
        self.frame(8, 0, 0, struct.pack(">I", 2**31 - 1 - 65535))
        self.until(lambda: self.has_settings)

    def frame(self, kind, flags, number, payload=b""):
        self.output += struct.pack(">IBI", len(payload) << 8 | kind, flags, number) + payload

    def open(self, path, *requests, ends=False, token=None):
        token = token or self.token
        if (path, token) not in self.heads:
            def text(value): return (bytes([len(value)]) if len(value) < 127 else b"\x7f" + varint(len(value) - 127)) + value.encode()
            pairs = [(":path", path), (":authority", "127.0.0.1"), ("content-type", "application/grpc"), ("te", "trailers")]
            pairs += [("token", token)] if token else []
            self.heads[path, token] = b"\x83" + self.scheme + b"".join(b"\0" + text(a) + text(b) for a, b in pairs)
        stream = self.streams[self.next] = Stream(self.next, self.first_window)
        self.next += 2
        self.frame(1, 4, stream.number, self.heads[path, token])
        stream.ends = ends
        self.send(stream, *requests)
        return stream

    def send(self, stream, *requests):
        stream.unsent += b"".join(struct.pack(">BI", 0, len(each)) + each for each in requests)
        self.waiting[stream.number] = stream

    def flush(self):
        for stream in list(self.waiting.values()):
            while stream.unsent and not stream.is_over and (size := min(len(stream.unsent), 16384, stream.window, self.window)) > 0:
                self.frame(0, int(stream.ends and size == len(stream.unsent)), stream.number, stream.unsent[:size])
                del stream.unsent[:size]
                stream.window -= size
                self.window -= size
            if not stream.unsent or stream.is_over:
                del self.waiting[stream.number]
            if self.window <= 0:
                break
        with contextlib.suppress(BlockingIOError, ssl.SSLWantWriteError, ssl.SSLWantReadError):
            while self.output:
                del self.output[:self.socket.send(self.output[:1 << 18])]

    def turn(self, seconds):
        self.flush()
        if not (isinstance(self.socket, ssl.SSLSocket) and self.socket.pending()):
            self.poll.register(self.socket, select.POLLIN | (select.POLLOUT if self.output else 0))
            self.poll.poll(seconds * 1000)
        try:
            data = self.socket.recv(1 << 20)
        except (BlockingIOError, ssl.SSLWantReadError):
            return
        if not data:
            raise Failed("the server closed the connection")
        self.input += data
        at = 0
        while len(self.input) - at >= 9:
            head, flags, number = struct.unpack_from(">IBI", self.input, at)
            if len(self.input) - at < 9 + (head >> 8):
                break
            self.received(head & 255, flags, number, self.input[at + 9:at + 9 + (head >> 8)])
            at += 9 + (head >> 8)
        del self.input[:at]

    def received(self, kind, flags, number, payload):
        stream = self.streams.get(number)
        if kind == 0:
            self.unacknowledged += len(payload)
            if self.unacknowledged > 1 << 28:
                self.frame(8, 0, 0, struct.pack(">I", self.unacknowledged))
                self.unacknowledged = 0
        if kind == 0 and stream:
            stream.partial += payload
            while len(stream.partial) >= 5 and len(stream.partial) >= (size := 5 + int.from_bytes(stream.partial[1:5], "big")):
                if self.keeps:
                    stream.replies.append(bytes(stream.partial[5:size]))
                del stream.partial[:size]
                stream.count += 1
                self.messages += 1
        elif kind == 4 and not flags:
            change = dict(struct.iter_unpack(">HI", payload)).get(4, self.first_window) - self.first_window
            self.first_window += change
            for each in self.streams.values():
                each.window += change
            self.has_settings = True
            self.frame(4, 1, 0)
        elif kind == 6 and not flags:
            self.frame(6, 1, 0, payload)
        elif kind == 7:
            raise Failed(f"GOAWAY {bytes(payload[8:])}")
        elif kind == 8 and number == 0:
            self.window += int.from_bytes(payload, "big")
        elif kind == 8 and stream:
            stream.window += int.from_bytes(payload, "big")
        if stream and (kind == 3 or kind in (0, 1) and flags & 1):
            stream.is_over, stream.trailer = True, bytes(payload)
            del self.streams[number]

    def until(self, condition, seconds=PATIENCE):
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                raise Failed(f"not finished after {seconds} s")
            self.turn(0.05)

    def pause(self, seconds):
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            self.turn(left)

    def calls(self, path, requests, at_once=64):
        """The replies, in order."""
        begun, idle = [], len(self.streams)
        for request in requests:
            if len(self.streams) - idle >= at_once:
                self.until(lambda: len(self.streams) - idle <= at_once // 2)
            begun.append(self.open(path, request, ends=True))
        for stream in begun:
            self.until(lambda: stream.is_over)
            if not stream.count:
                raise Failed(f"{path} failed: {stream.trailer[-100:]}")
        return [stream.replies[0] if stream.replies else None for stream in begun]

    def call(self, path, request=b""): return self.calls(path, [request])[0]
    def count(self, folder): return fields(self.call(KV + "Range", prefix(folder, 9, 1))).get(4, [0])[0]

    def fill(self, count, folder="/k/", value=VALUE, lease=lambda i: 0):
        """Writes 100 keys in each revision, and returns the last one."""
        batches = (txn(put(key_name(i, folder), value, lease(i)) for i in range(at, min(at + 100, count))) for at in range(0, count, 100))
        return max(each and revision(each) or 0 for each in self.calls(KV + "Txn", batches, 16))

    def watch_all(self, requests, streams=10):
        """Creates the watchers on that many streams, and waits for the confirmations."""
        goal = self.messages + len(requests)
        for i in range(min(streams, len(requests))):
            self.open(WATCH, *requests[i::streams])
        self.until(lambda: self.messages >= goal)

    def close(self):
        """Also ends the connection for the forked reader, which has a copy of the descriptor."""
        with contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.socket.close()


class Web:
    """HTTP/1.1 on one connection."""

    def __init__(self, port): self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE)

    def __call__(self, path, method="GET", body=None, headers={}, expect=(200, 201)):
        self.connection.request(method, path, body, headers)
        self.reply = self.connection.getresponse()
        data = self.reply.read()
        if expect and self.reply.status not in expect:
            raise Failed(f"{path[:60]}: {self.reply.status} {data[:100]}")
        return data

    def post(self, path, **request): return self("/v3/" + path, "POST", json.dumps(request))


def raw_request(method, path, body="", headers=""):
    form = "Content-Type: application/x-www-form-urlencoded\r\n" if body else ""
    return f"{method} {path} HTTP/1.1\r\nHost: 127.0.0.1\r\n{form}{headers}Content-Length: {len(body)}\r\n\r\n{body}".encode()


def connect(port, data=b""):
    link = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
    link.sendall(data)
    return link


def read_replies(links, seconds=PATIENCE, accepts=(b"200", b"201")):
    """Reads one response from each connection, all at the same time. Fails unless all are complete, and have an accepted status."""
    buffer, lost, deadline = bytearray(1 << 20), 0, time.monotonic() + seconds
    with selectors.DefaultSelector() as selector:
        for link in links:
            selector.register(link, selectors.EVENT_READ, {"head": b"", "left": None, "is_chunked": False})
        while selector.get_map():
            if time.monotonic() > deadline:
                raise Failed(f"not finished after {seconds} s")
            for key, _ in selector.select(0.5):
                state, size = key.data, 0
                with contextlib.suppress(OSError):
                    size = key.fileobj.recv_into(buffer)
                if state["left"] is None:
                    state["head"] += buffer[:size]
                    head, gap, body = state["head"].partition(b"\r\n\r\n")
                    if gap:
                        length = int(head.lower().partition(b"content-length:")[2].split(b"\r")[0] or 0)
                        state.update(head=head, left=length - len(body), is_chunked=b"chunked" in head.lower())
                else:
                    state["left"] -= size
                is_whole = buffer[:size].endswith(b"0\r\n\r\n") if state["is_chunked"] else state["left"] is not None and state["left"] <= 0
                if is_whole or not size:
                    selector.unregister(key.fileobj)
                    lost += not (is_whole and state["head"][9:12] in accepts)
    if lost:
        raise Failed(f"{lost} of {len(links)} clients got no response, or an error")


def requests_at_once(port, requests, connections=64):
    links = [connect(port) for _ in range(connections)]
    for at in range(0, len(requests), connections):
        batch = requests[at:at + connections]
        for link, request in zip(links, batch):
            link.sendall(request)
        read_replies(links[:len(batch)])
    for link in links:
        link.close()
