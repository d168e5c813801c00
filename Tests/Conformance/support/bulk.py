"""Millions of keys, leases or watchers, at little cost to the script. Members need `FLAGS`."""
import contextlib
import random
import struct
import threading

from support.lib import Client, grpc_options, message, run
from support.wire import DATA, H2, SETTINGS, WINDOW_UPDATE, frame, message_bytes, setting

FLAGS = ["--max-txn-ops", "1000", "--quota-backend-bytes", str(16 << 30)]
KEY_BYTES = 10
AGING_ROUNDS = 40


def key(number):
    return b"k%09d" % number


def numbered(encoded):
    """An encoded message with `key(0)` in it, as a format for the number."""
    return encoded.replace(b"%", b"%%").replace(key(0), b"k%09d")


def put_keys(member, numbers, value=b"", lease=0):
    """Puts `key(number)` for each number of a range, up to 1,000 in a transaction."""
    put = message("RequestOp")(request_put=message("PutRequest")(key=key(0), value=value, lease=lease))
    operation = numbered(message("TxnRequest")(success=[put]).SerializeToString())
    each = max(1, min(1000, 1_400_000 // len(operation)))
    client = Client(member.endpoint)
    call = client.channel.unary_unary("/etcdserverpb.KV/Txn")
    for first in range(0, len(numbers), each):
        call(b"".join([operation % number for number in numbers[first:first + each]]), timeout=120)
    client.close()


def age(member, count, rounds=AGING_ROUNDS):
    """Scatters the rows of the first `count` keys over the store file, as long use does. Their values stay the same.

    Each round rewrites a random twentieth of the keys and compacts, so that the next one fills the gaps. It needs no flags.
    """
    put = message("PutRequest")(key=key(0), ignore_value=True)
    operation, chance = numbered(message("TxnRequest")(success=[{"request_put": put}]).SerializeToString()), random.Random(1)
    with contextlib.closing(Client(member.endpoint)) as client:
        call = client.channel.unary_unary("/etcdserverpb.KV/Txn", response_deserializer=message("TxnResponse").FromString)
        for _ in range(rounds):
            numbers = chance.sample(range(count), max(1, count // 20))
            for first in range(0, len(numbers), 128):
                reply = call(b"".join([operation % number for number in numbers[first:first + 128]]), timeout=600)
            client.call("KV/Compact", revision=reply.header.revision, physical=True, timeout=3600)


def grant_leases(member, count, seconds):
    code, out, err = run(["h2load", "-n", str(count), "-c", "10", "-m", "50", *grpc_options(message("LeaseGrantRequest")(TTL=seconds)),
                          member.url + "/etcdserverpb.Lease/LeaseGrant"], timeout=900)
    assert code == 0 and "%d succeeded" % count in out, out + err


class Watchers:
    """One stream with a watcher from `key(number)` for each number. `start` sends the requests. Replies are only counted, in bytes."""

    def __init__(self, member, numbers, revision=0, end=b""):
        create = message("WatchRequest")(create_request=message("WatchCreateRequest")(key=key(0), range_end=end, start_revision=revision))
        self.received = 0
        self.wire = H2(member.client, setting(4, 2**31 - 1), timeout=600)
        stream, head = self.wire.call_frames("Watch/Watch", message("WatchRequest")(), ends=False)
        request = numbered(message_bytes(create))
        self.wire.send(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", 2**31 - 1 - 65535)) + head)
        self.stream, self.requests = stream, b"".join([request % number for number in numbers])
        self.windows, self.opened = {0: 65535 - 5, stream: 65535 - 5}, threading.Condition()

    def start(self):
        threading.Thread(target=self.read, daemon=True).start()
        for first in range(0, len(self.requests), 16384):
            part = self.requests[first:first + 16384]
            with self.opened:
                assert self.opened.wait_for(lambda: min(self.windows.values()) >= len(part), 120), "the member reads no more requests"
                self.windows = {stream: left - len(part) for stream, left in self.windows.items()}
            self.wire.send(frame(DATA, 0, self.stream, part))

    def read(self):
        """Looks only at the frames that open windows."""
        with contextlib.suppress(OSError), self.wire.socket.makefile("rb") as frames:
            while head := frames.read(9):
                payload = frames.read(int.from_bytes(head[:3], "big"))
                self.received += len(payload)
                if head[3] == WINDOW_UPDATE:
                    self.open(int.from_bytes(head[5:], "big"), int.from_bytes(payload, "big"))
                elif head[3] == SETTINGS:
                    self.open(self.stream, dict(struct.iter_unpack(">HI", payload)).get(4, 65535) - 65535)

    def open(self, stream, count):
        with self.opened:
            self.windows[stream] += count
            self.opened.notify()
