"""Large ranges: the same questions to Go etcd and to ours over a store of many keys, and of few large ones; readers that
pause, go away or come back while keys change and the history is compacted.
"""
import random, struct, threading
from support.clusters import STEADY
from support.lib import *
from support.wire import *

need(OURS, "our etcd")
need(GO, "Debian's etcd-server")

KEYS, LARGE = 6000, 60


def fill(client):
    put, op, txn = message("PutRequest"), message("RequestOp"), message("TxnRequest")
    dice = random.Random(7)
    for start in range(0, KEYS, 120):
        client.call("KV/Txn", txn(success=[
            op(request_put=put(key=b"k%05d" % n, value=b"%06d" % dice.randrange(1000000))) for n in range(start, start + 120)]))
    for n in dice.sample(range(KEYS), 300):
        client.call("KV/Put", key=b"k%05d" % n, value=b"again %d" % dice.randrange(100))
    client.call("KV/DeleteRange", key=b"k01000", range_end=b"k01100")
    for n in range(LARGE):
        client.call("KV/Put", key=b"large%03d" % n, value=bytes([n]) * 100000)


def questions():
    everything = dict(key=b"k", range_end=b"l")
    yield "all", everything
    yield "from a key on", dict(key=b"k03000", range_end=b"\0")
    yield "keys only", dict(everything, keys_only=True)
    yield "a large limit", dict(everything, limit=2500)
    yield "count at a past revision", dict(everything, count_only=True, revision=200)
    for revision in (20, 51, 200, 351, 352):
        yield "revision %d" % revision, dict(everything, revision=revision)
    yield "limit at a past revision", dict(everything, revision=100, limit=1500)
    for order in (1, 2):
        # Keys of one transaction have one revision: Go orders equal ones by chance, so sort what differs.
        yield "order %d by key" % order, dict(everything, sort_order=order, sort_target=0)
        yield "order %d by key, limit" % order, dict(everything, sort_order=order, sort_target=0, limit=2000)
        yield "order %d by value" % order, dict(key=b"large", range_end=b"m", sort_order=order, sort_target=4)
        yield "order %d by mod" % order, dict(key=b"large", range_end=b"m", sort_order=order, sort_target=3)
    yield "filter by mod", dict(everything, min_mod_revision=60, max_mod_revision=300)
    yield "filter by create and limit", dict(everything, min_create_revision=10, limit=1200)
    yield "large values", dict(key=b"large", range_end=b"m")
    yield "large values, limit", dict(key=b"large", range_end=b"m", limit=30)
    yield "large values, keys only", dict(key=b"large", range_end=b"m", keys_only=True)


def compare(score):
    ours, theirs = Server(OURS, flags=STEADY), Server(GO)
    a, b = Client(ours.endpoint), Client(theirs.endpoint)
    fill(a)
    fill(b)
    for name, fields in questions():
        for serializable in (False, True):
            found = []
            for client in (a, b):
                reply = client.attempt("KV/Range", serializable=serializable, timeout=60, **fields)
                if reply[0] == "ok":
                    reply[1].header.cluster_id = reply[1].header.member_id = reply[1].header.raft_term = 0
                found.append(reply)
            score.check("%s, serializable %s" % (name, serializable), found[0] == found[1],
                        "%s against %s" % (str(found[0])[:300], str(found[1])[:300]))
    # Equal ones may stand in any order.
    for target in (1, 2, 3, 4):
        for order in (1, 2):
            sets = []
            for client in (a, b):
                kvs = client.call("KV/Range", key=b"k", range_end=b"l", sort_order=order, sort_target=target).kvs
                key = {1: lambda p: p.version, 2: lambda p: p.create_revision, 3: lambda p: p.mod_revision,
                       4: lambda p: p.value}[target]
                values = [key(p) for p in kvs]
                score.check("order %d by %d is an order" % (order, target), values == sorted(values, reverse=order == 2))
                sets.append(sorted(p.SerializeToString() for p in kvs))
            score.equal("order %d by %d: the same pairs" % (order, target), sets[0] == sets[1], True)
    return ours, a, theirs, b


def transactions(score, ours, theirs):
    """Transactions that only read are answered in slices too; those that write are judged before."""
    txn, op, get = message("TxnRequest"), message("RequestOp"), message("RangeRequest")

    def nested(*operations):
        return op(request_txn=txn(success=operations))

    everything, large, one = (op(request_range=get(**fields)) for fields in (
        dict(key=b"k", range_end=b"l"), dict(key=b"large", range_end=b"m"), dict(key=b"k00005")))
    counted = op(request_range=get(key=b"k", range_end=b"l", count_only=True, revision=200))
    for name, operations in (("all keys", [everything]), ("nested ranges", [one, nested(everything, nested(large, one)), nested(), counted]),
                             ("2,000 single keys", [nested(*[one] * 50) for _ in range(40)])):
        mine, other = (client.call("KV/Txn", txn(success=operations), timeout=60) for client in (ours, theirs))
        for reply in (mine, other):
            reply.header.Clear()
        score.check("a transaction that reads %s" % name, mine == other, (mine.ByteSize(), other.ByteSize()))
    ours.call("KV/Put", key=b"wide", value=b"v" * 1500000)
    wide = op(request_range=get(key=b"wide"))
    code, text = ours.attempt("KV/Txn", txn(success=[nested(*[wide] * 55) for _ in range(53)]), timeout=60)[1:]
    score.check("a reply of more than 4 GiB is refused", code == 8 and "trying to send message larger than max" in text, (code, text))
    write = op(request_put=message("PutRequest")(key=b"never"))
    score.equal("so is one of 90 MB to a transaction that writes", ours.attempt("KV/Txn", txn(success=[write] + [wide] * 60))[1], 8)
    score.equal("which writes nothing", len(ours.call("KV/Range", key=b"never").kvs), 0)
    delete = message("DeleteRangeRequest")(key=b"wide", prev_kv=True)
    score.equal("a deletion answers what it deletes", len(ours.call("KV/DeleteRange", delete).prev_kvs[0].value), 1500000)


def pairs(score, server, client):
    """Changes and a compaction of all of them in one turn of the loop: the pairs before the changes are still there."""
    revision = client.call("KV/Put", key=b"paired", value=b"0").header.revision
    create = message("WatchRequest")()
    create.create_request.key, create.create_request.prev_kv = b"paired", True
    watch = client.stream("Watch/Watch", iter([create]))
    assert next(watch).created
    burst = H2(server.client)
    calls = [burst.call_frames("KV/Put", message("PutRequest")(key=b"paired", value=b"%d" % (n + 1)))[1] for n in range(20)]
    compact = burst.call_frames("KV/Compact", message("CompactionRequest")(revision=revision + 20))
    burst.send(b"".join(calls) + compact[1])
    burst.reply(compact[0])
    events = []
    for reply in watch:
        events += [(event.prev_kv.value, event.kv.value) for event in reply.events]
        if reply.canceled or len(events) >= 20:
            break
    score.equal("events before a compaction have their pairs", events, [(b"%d" % n, b"%d" % (n + 1)) for n in range(20)])
    watch.cancel()
    burst.close()


def meanwhile(score, server, client):
    """Readers of one revision, while keys change and the revision is compacted."""
    before = client.call("KV/Range", key=b"k", range_end=b"m")
    failures, replies = [], []

    def read():
        mine = Client(server.endpoint)
        try:
            for _ in range(6):
                replies.append(mine.call("KV/Range", key=b"k", range_end=b"m", revision=before.header.revision, timeout=60))
        except mine.grpc.RpcError as error:
            failures.append(error.details())
        mine.close()
    readers = [threading.Thread(target=read) for _ in range(6)]
    for reader in readers:
        reader.start()
    for n in range(400):
        client.call("KV/Put", key=b"k%05d" % (n * 13 % KEYS), value=b"later")
        if n % 10 == 0:
            client.call("KV/DeleteRange", key=b"k%05d" % (n * 7 % KEYS))
    for reader in readers:
        reader.join()
    score.equal("readers during writes: no failure", failures, [])
    score.check("readers during writes see one revision", all(list(r.kvs) == list(before.kvs) for r in replies), len(replies))

    # Readers that have begun go on over a compaction; new ones below it are refused.
    revision = client.call("KV/Range", key=b"x").header.revision
    wanted = client.call("KV/Range", key=b"k", range_end=b"m", revision=revision)
    slow = [SlowReader(server, dict(key=b"k", range_end=b"m", revision=revision)) for _ in range(4)]
    for reader in slow:
        reader.take(50000)
    for n in range(200):
        client.call("KV/DeleteRange", key=b"large%03d" % n)
        client.call("KV/Put", key=b"k%05d" % n, value=b"last")
    client.call("KV/Compact", revision=client.call("KV/Range", key=b"x").header.revision)
    score.equal("a compacted revision is refused", client.attempt("KV/Range", key=b"k", range_end=b"m", revision=revision)[1:],
                (11, "etcdserver: mvcc: required revision has been compacted"))
    gone = slow.pop()
    gone.close()
    for reader in slow:
        reply = message("RangeResponse").FromString(reader.rest())
        score.check("a slow reader gets its whole reply over a compaction", list(reply.kvs) == list(wanted.kvs))
        reader.close()


class SlowReader:
    """A client that takes a range as slowly as it likes."""

    def __init__(self, server, fields):
        self.h2 = H2(server.client)
        self.stream, frames = self.h2.call_frames("KV/Range", message("RangeRequest")(**fields))
        self.h2.send(frames)
        self.data, self.ended = b"", False

    def take(self, count):
        """Reads until `count` bytes of the message are there."""
        while len(self.data) < count and not self.ended:
            kind, flags, _, payload = self.h2.read()
            if kind == DATA:
                self.data += payload
                self.h2.give(self.stream, len(payload))
            self.ended = kind in (DATA, HEADERS) and flags & END_STREAM or kind == RST_STREAM

    def rest(self):
        self.take(1 << 40)
        length, = struct.unpack(">I", self.data[1:5])
        assert length == len(self.data) - 5, (length, len(self.data))
        return self.data[5:]

    def close(self):
        self.h2.close()


def ranges(score):
    ours, a, theirs, b = compare(score)
    transactions(score, a, b)
    b.close()
    theirs.kill()
    pairs(score, ours, a)
    meanwhile(score, ours, a)
    a.close()
    score.equal("it ends well", ours.stop(), -15)


Score("large_ranges").run([ranges])
