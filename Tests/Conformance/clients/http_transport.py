"""Every reply arrives whole, however its client reads; and what clients of other HTTP stacks send is understood.

usage: http_transport.py [part ...]
"""
import contextlib
import gzip
import http.client
import io
import itertools
import json
import random
import socket
import ssl
import struct
import time

import grpc

from support import wire
from support.pki import make
from support.clusters import STEADY, Cluster
from support.fronts import proxy
from support.lib import NEWER, OURS, Client, Score, Server, message, need_newer, run, scratch, until
from support.proxies import Proxy
from support.wire import DATA, END_HEADERS, END_STREAM, H2, HEADERS, frame, literal

SIZES = (10, 300000, 1200000)


class SlowSocket(io.RawIOBase):
    """Reads with pauses, as a seeded generator decides."""

    def __init__(self, connection, chance):
        self.connection, self.chance = connection, chance
        self.piece, self.laziness = chance.choice((4096, 65536, 1 << 20)), chance.choice((0, 0.002, 0.02))

    def readable(self):
        return True

    def readinto(self, buffer):
        if self.chance.random() < self.laziness:
            time.sleep(0.02)
        return self.connection.recv_into(buffer, min(len(buffer), self.piece))


def read_reply(file):
    """The body of the next HTTP/1.1 reply, as JSON."""
    file.readline()
    length = http.client.parse_headers(file)["content-length"]
    if length:
        return json.loads(file.read(int(length)))
    chunks = []
    while chunks[-1:] != [b""]:
        chunks.append(file.read(int(file.readline(), 16) + 2)[:-2])
    return json.loads(b"".join(chunks))


def converse(port, is_secure, chance):
    """Pipelined requests, ended in one of three ways. Returns the sizes that were asked for, and those that came."""
    connection = socket.create_connection(("127.0.0.1", port), 60)
    if is_secure:
        connection = ssl._create_unverified_context().wrap_socket(connection)
    sizes, end = chance.choices(SIZES, (1, 1, 4), k=chance.randint(1, 9)), chance.choice(("open", "close", "half-close"))
    requests = b"".join(b"GET /v2/keys/%d HTTP/1.1\r\nHost: localhost\r\n\r\n" % size for size in sizes)
    connection.sendall(requests[:-2] + b"Connection: close\r\n\r\n" if end == "close" else requests)
    if end == "half-close":
        socket.socket.shutdown(connection, socket.SHUT_WR)
    time.sleep(chance.choice((0, 0.2)))
    file, found = io.BufferedReader(SlowSocket(connection, chance)), []
    with connection, contextlib.suppress(OSError, ValueError):
        found.extend(len(read_reply(file)["node"]["value"]) for _ in sizes)
        found.append(b"" if end == "open" else file.read())
    return found, sizes + [b""]


def readers(score):
    """Readers of every speed, with and without TLS, at a member and a proxy."""
    made, pair = make("/CN=a"), (scratch("cert"), scratch("key"))
    for path, content in zip(pair, (made.pem, made.key_pem())):
        with open(path, "wb") as file:
            file.write(content)
    member = Cluster([OURS], STEADY, pair=pair).members[0]
    for size in SIZES:
        connection = http.client.HTTPConnection(member.endpoint)
        connection.request("PUT", "/v2/keys/%d" % size, "value=" + "v" * size, {"Content-Type": "application/x-www-form-urlencoded"})
        connection.getresponse().read()
    front = Proxy(OURS, "on", [member.peer_url], ["--cert-file", pair[0], "--key-file", pair[1]], scheme="https")
    assert until(lambda: run(["curl", "-skf", front.url + "/v2/keys/10"])[0] == 0), front.text()
    for seed, (port, is_secure) in itertools.product(range(12), ((member.client, False), (member.client, True), (front.port, True))):
        score.equal("seed %d, port %d, TLS %s" % (seed, port, is_secure), *converse(port, is_secure, random.Random(seed)))
    for number in range(20):
        member.call("KV/Put", key=b"k%d" % number, value=bytes(1050000))
    for port, version in itertools.product((member.client, front.port), ("--http1.1", "--http2")):
        code, out, _ = run(["curl", "-sk", version, "-m", "120", "--limit-rate", "15M", "https://127.0.0.1:%d/v3/kv/range" % port,
                            "-d", '{"key":"aw==","range_end":"bA=="}'], timeout=150)
        score.check("28 MB by curl %s, port %d" % (version, port), code == 0 and len(json.loads(out)["kvs"]) == 20, (code, len(out)))


def fronts_of(member):
    """Endpoints by name: the member, and each proxy in front of it."""
    forwarding = Proxy(OURS, "on", ["http://127.0.0.1:%d" % member.peer])
    forwarding.wait_endpoints()
    return {"member": member.endpoint, "HTTP proxy": forwarding.endpoint, "gRPC proxy": proxy(OURS, member.endpoint).endpoint}


def large_reads(score, count=300):
    """Many large replies share one connection, whose client begins to read late."""
    member = Server(OURS, flags=STEADY)
    client = Client(member.endpoint)
    client.call("KV/Put", key=b"one", value=bytes(1400000))
    for number in range(100):
        client.call("KV/Put", key=b"many%d" % number, value=bytes(14000))
    for (name, endpoint), key in itertools.product(fronts_of(member).items(), (b"one", b"many")):
        connection = H2(int(endpoint.split(":")[1]), wire.setting(4, 1 << 22), timeout=60)
        connection.give(0, 1 << 30)
        request = message("RangeRequest")(key=key, range_end=key + b"z")
        connection.send(b"".join(connection.call_frames("KV/Range", request)[1] for _ in range(count)))
        time.sleep(1)
        sizes, ended = {}, 0
        while ended < count:
            kind, flags, stream, payload = connection.read()
            sizes[stream] = sizes.get(stream, 0) + len(payload)
            ended += kind == wire.RST_STREAM or kind == HEADERS and flags & END_STREAM
        score.equal("%s, %s: whole replies" % (name, key.decode()), sum(size > 1400000 for size in sizes.values()), count)
        connection.close()


def compressed(score):
    """gzip-compressed requests, at ours and through our proxies at Go 3.5."""
    need_newer()
    for member in (Server(OURS, flags=STEADY), Server(NEWER)):
        endpoints = fronts_of(member)
        endpoints["name space"] = proxy(OURS, member.endpoint, "--namespace", "n/").endpoint
        for name, endpoint in endpoints.items():
            client = Client(endpoint, options=[("grpc.default_compression_algorithm", int(grpc.Compression.Gzip))])
            key, lease = name.encode() * 100, client.call("Lease/LeaseGrant", TTL=600).ID
            client.call("KV/Put", key=key, value=b"v" * 100000, lease=lease)
            score.check(name + ": a put and a range", client.call("KV/Range", key=key).kvs[0].value == b"v" * 100000)
            score.equal(name + ": a lease", list(client.call("Lease/LeaseTimeToLive", ID=lease, keys=True).keys), [key])
            create = message("WatchRequest")(create_request=dict(key=key, start_revision=1))
            replies = client.stream("Watch/Watch", iter([create]), timeout=30)
            score.equal(name + ": a watch", next(reply for reply in replies if reply.events).events[0].kv.key, key)
            score.equal(name + ": too large once unpacked", client.attempt("KV/Put", key=b"a", value=bytes(30 << 20), timeout=60)[:2], ("error", 8))


def next_frame(connection, *kinds):
    return next(found for found in iter(connection.read, None) if found[0] in kinds)


def frames(score):
    """RFC 9113 and RFC 7541, where client stacks rely on them."""
    port = Server(OURS, flags=STEADY).client
    get = b"\x82\x86" + literal(b":path", b"/version") + literal(b":authority", b"localhost")

    def answered(stream, settings=b""):
        connection = H2(port, settings)
        connection.send(frame(HEADERS, END_HEADERS | END_STREAM, stream, get))
        return connection, connection.reply(stream)[1]
    _, head = answered(1, wire.setting(1, 0) + wire.setting(1, 4096))
    score.equal("a table that was 0 and is 4096 again", head[:4], b"\x20\x3f\xe1\x1f")
    for name, stream, code in (("a closed stream", 5, 5), ("a lower stream number", 3, 1)):
        connection, _ = answered(5)
        connection.send(frame(HEADERS, END_HEADERS | END_STREAM, stream, get))
        score.equal("fields for " + name, connection.farewell(), (code, ""))
    connection, _ = answered(1)
    connection.send(frame(HEADERS, END_HEADERS | END_STREAM | 0x20, 3, struct.pack(">IB", 3, 0) + get))
    score.check("a stream that depends on itself is served, as by grpc-go", b"etcdserver" in connection.reply(3)[0])
    connection, _ = answered(1)
    connection.send(frame(DATA, 0, 1, b"late"))
    score.equal("data for a closed stream", next_frame(connection, wire.RST_STREAM)[3], struct.pack(">I", 5))
    post = b"\x83\x86" + literal(b":path", b"/v3/kv/put") + literal(b":authority", b"localhost") + literal(b"expect", b"100-continue")
    connection.send(frame(HEADERS, END_HEADERS, 3, post))
    score.equal("100 Continue", next_frame(connection, HEADERS)[3], b"\x08\x03100")
    connection.send(frame(DATA, END_STREAM, 3, b'{"key":"YQ=="}'))
    score.check("and then the reply", b"revision" in connection.reply(3)[0])
    torn = gzip.compress(b"\x0a\x01a")[:-3]
    connection.send(frame(HEADERS, END_HEADERS, 5, wire.call_head("KV/Put") + literal(b"grpc-encoding", b"gzip"))
                    + frame(DATA, END_STREAM, 5, struct.pack(">BI", 1, len(torn)) + torn))
    score.check("a torn gzip message", b"failed to decompress" in connection.reply(5)[1])


Score("http_transport").run([readers, large_reads, compressed, frames])
