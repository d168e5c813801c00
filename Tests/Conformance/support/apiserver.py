"""API servers of Kubernetes, as etcd sees them: the shapes of their calls, and processes that make them.

The shapes are those of k8s.io/apiserver/pkg/storage/etcd3. The value of an object is a counter, its author and padding: each
update adds one to the counter that it read, so a lost update shows in the history (history.py).
"""
import functools, struct, zlib
from support.lib import *
from support.wire import DATA, GOAWAY, HEADERS, END_STREAM, RST_STREAM, WINDOW_UPDATE, H2, frame, setting

# Named ones with their share of all objects; the rest is spread over custom resources.
SHARES = {"pods": 0.3, "leases/kube-node-lease": 0.1, "configmaps": 0.1, "secrets": 0.1}
EVENTS = "events"
COMPACT_KEY = b"compact_rev_key"
FILLER = bytes(random.Random(1).choices(range(33, 127), k=1 << 16))
WIDE = (1 << 31) - 1

kind = functools.lru_cache(None)(message)


def resources(count):
    return [EVENTS, *SHARES][:count] + ["example.com/kind%02d" % n for n in range(count - 1 - len(SHARES))]


def prefix(resource):
    return b"/registry/%s/" % resource.encode()


def end(start):
    return start[:-1] + bytes([start[-1] + 1])


def keys(resource_count, objects):
    """The keys of the objects that are there at the start."""
    named = resources(resource_count)[1:]
    left = [name for name in named if name not in SHARES]
    each = (1 - sum(SHARES[name] for name in named if name in SHARES)) / max(1, len(left))
    return [prefix(name) + b"ns%02d/object-%05d" % (n % 20, n) for name in named for n in range(int(objects * SHARES.get(name, each)))]


def get(key):
    return kind("RangeRequest")(key=key, limit=1)


def page(resource, limit, after=None, revision=0):
    """A part of a list. Every part but the first names the revision of the first."""
    start = prefix(resource)
    return kind("RangeRequest")(key=after + b"\0" if after else start, range_end=end(start), limit=limit, revision=revision)


def count(resource):
    start = prefix(resource)
    return kind("RangeRequest")(key=start, range_end=end(start), count_only=True)


def guarded(key, revision, change, reads=True):
    """A change that happens only if nobody was faster; otherwise the reply brings what there is."""
    op, compare = kind("RequestOp"), kind("Compare")
    return kind("TxnRequest")(compare=[compare(result=compare.EQUAL, target=compare.MOD, key=key, mod_revision=revision)],
                              success=[change], failure=[op(request_range=get(key))] if reads else [])


def put(key, value, lease=0):
    return kind("RequestOp")(request_put=kind("PutRequest")(key=key, value=value, lease=lease))


def delete(key):
    return kind("RequestOp")(request_delete_range=kind("DeleteRangeRequest")(key=key))


def compaction(version, revision):
    """All API servers try this one; who knows the version of the key compacts."""
    op, compare = kind("RequestOp"), kind("Compare")
    return kind("TxnRequest")(compare=[compare(result=compare.EQUAL, target=compare.VERSION, key=COMPACT_KEY, version=version)],
                              success=[put(COMPACT_KEY, b"%d" % revision)],
                              failure=[op(request_range=kind("RangeRequest")(key=COMPACT_KEY))])


def watch(resource, revision):
    start = prefix(resource)
    return kind("WatchRequest")(create_request=kind("WatchCreateRequest")(
        key=start, range_end=end(start), start_revision=revision, prev_kv=True, progress_notify=True))


def progress():
    return kind("WatchRequest")(progress_request=kind("WatchProgressRequest")())


def content(counter, author, size):
    return b"%d %s " % (counter, author) + FILLER[:size]


def counter(value):
    return int(value.split(b" ", 1)[0])


class Unanswered(Exception):
    """The connection broke or the reply was an error: whether a write happened is not known."""


class Connection(H2):
    """With windows that never close, as large replies have with clients that measure the bandwidth."""

    def __init__(self, port, timeout=20):
        super().__init__(port, setting(4, WIDE), timeout)
        self.owed = 0
        self.send(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WIDE - 65535)))

    def give(self, stream, count):
        self.owed += 0 if stream else count
        if self.owed > 1 << 28:
            self.send(frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", self.owed)))
            self.owed = 0

    def reply(self, wanted):
        """As there, without a step of the window for each frame."""
        body = b""
        while True:
            sort, flags, stream, payload = self.read()
            if sort == GOAWAY:
                raise ConnectionAbortedError("GOAWAY %r" % payload)
            if stream == wanted:
                body += payload if sort == DATA else b""
                if sort == RST_STREAM or sort in (DATA, HEADERS) and flags & END_STREAM:
                    self.give(0, len(body))
                    return body


class Session:
    """Calls of one caller to one member; after an error the next member is tried."""
    REPLIES = {"KV/Range": "RangeResponse", "KV/Txn": "TxnResponse", "KV/Compact": "CompactionResponse", "Lease/LeaseGrant": "LeaseGrantResponse"}

    def __init__(self, ports, place):
        self.ports, self.place, self.connection = ports, place, None

    def connect(self):
        for _ in range(400):
            try:
                self.connection = Connection(self.ports[self.place % len(self.ports)])
                return
            except OSError:
                self.place += 1
                time.sleep(0 if self.place % len(self.ports) else 0.05)
        raise AssertionError("no member can be reached")

    def call(self, name, path, request):
        if not self.connection:
            self.connect()
        try:
            stream, frames = self.connection.call_frames(path, request)
            self.connection.send(frames)
            body = self.connection.reply(stream)
        except (OSError, EOFError):
            body = b""
        if not body:
            self.connection.close()
            self.connection, self.place = None, self.place + 1
            raise Unanswered(name)
        return kind(self.REPLIES[path]).FromString(body[5:])

    def listed(self, resource, limit):
        """(revision, all pairs) of a resource, page by page."""
        revision, pairs, more = 0, [], True
        while more:
            reply = self.call("page", "KV/Range", page(resource, limit, pairs[-1].key if pairs else None, revision))
            revision = revision or reply.header.revision
            pairs += reply.kvs
            more = reply.more
        return revision, pairs


def digest(found):
    """Of pairs of keys and revisions, in the order of the keys."""
    return zlib.crc32(b"".join(b"%s@%d" % pair for pair in found))


class Caller:
    """One worker of an API server: it changes objects as controllers and kubelets do, and lists and counts them."""
    MIX = {"update": 50, "event": 16, "get": 14, "create": 6, "delete": 6, "list": 5, "count": 3}

    def __init__(self, number, plan):
        self.number, self.plan = number, plan
        self.dice = random.Random(plan["seed"] * 1000 + number)
        self.session = Session(plan["ports"], number)
        self.names = resources(plan["resources"])
        self.known, self.order = {}, []  # what this API server's cache holds: (revision, counter) by key
        self.made = 0
        self.lease, self.lease_until, self.leased = 0, 0, 0
        self.compacted = [0, 0, time.monotonic() + plan["compaction"]]
        self.done, self.maybe, self.lists = [], set(), []

    def load(self):
        for name in self.names:
            for pair in self.session.listed(name, self.plan["page"])[1]:
                self.known[pair.key] = pair.mod_revision, counter(pair.value)
        self.order = sorted(self.known)

    def author(self):
        self.made += 1
        return b"%d-%d" % (self.number, self.made)

    def pick(self):
        """Mostly an object that this worker alone changes."""
        place = self.dice.randrange(len(self.order))
        if self.dice.random() < 0.9:
            place = place // self.plan["callers"] * self.plan["callers"] + self.number
        return self.order[min(place, len(self.order) - 1)]

    def change(self, name, key, revision, counted, deletes=False, lease=0):
        """One guarded change; the else branch teaches what there is now."""
        author = self.author()
        change = delete(key) if deletes else put(key, content(counted, author, self.plan["size"]), lease)
        try:
            reply = self.session.call(name, "KV/Txn", guarded(key, revision, change, reads=revision != 0))
        except Unanswered:
            self.maybe.add(author)
            self.known.pop(key, None)
            raise
        if reply.succeeded:
            self.done.append((reply.header.revision, key, b"" if deletes else author))
            self.known[key] = (0, 0) if deletes else (reply.header.revision, counted)
        elif revision:
            pairs = reply.responses[0].response_range.kvs
            self.known[key] = (pairs[0].mod_revision, counter(pairs[0].value)) if pairs else (0, 0)
        else:
            self.known.pop(key, None)
        return reply.succeeded

    def read(self, key):
        if key not in self.known:
            pairs = self.session.call("get", "KV/Range", get(key)).kvs
            self.known[key] = (pairs[0].mod_revision, counter(pairs[0].value)) if pairs else (0, 0)
        return self.known[key]

    def update(self):
        key = self.pick()
        for _ in range(20):
            revision, counted = self.read(key)
            if self.change("update" if revision else "create", key, revision, counted + 1):
                return

    def create(self):
        key = prefix(self.dice.choice(self.names[1:])) + b"ns%02d/new-%d-%d" % (self.dice.randrange(20), self.number, self.made)
        if self.change("create", key, 0, 1):
            self.order.append(key)

    def delete(self):
        key = self.pick()
        for _ in range(20):
            revision, counted = self.read(key)
            if not revision or self.change("delete", key, revision, counted, deletes=True):
                return

    def event(self):
        """Events live for a time; one lease serves those of the same moment, at most 1,000."""
        now = time.monotonic()
        if now > self.lease_until or self.leased >= 1000:
            self.lease = self.session.call("lease", "Lease/LeaseGrant", kind("LeaseGrantRequest")(TTL=self.plan["ttl"])).ID
            self.lease_until, self.leased = now + self.plan["ttl"] * 0.05, 0
        self.leased += 1
        self.change("event", prefix(EVENTS) + b"ns%02d/%d.%d" % (self.dice.randrange(20), self.number, self.made), 0, 1, lease=self.lease)

    def get(self):
        self.session.call("get", "KV/Range", get(self.pick()))

    def list(self):
        name = self.dice.choice(self.names)
        revision, pairs = self.session.listed(name, self.plan["page"])
        self.lists.append((name, revision, len(pairs), digest((pair.key, pair.mod_revision) for pair in pairs)))

    def count(self):
        self.session.call("count", "KV/Range", count(self.dice.choice(self.names)))

    def compact(self):
        """Compacts what was the newest revision one interval ago, unless another API server has done it."""
        version, revision, _ = self.compacted
        self.compacted[2] = time.monotonic() + self.plan["compaction"]
        reply = self.session.call("compact", "KV/Txn", compaction(version, revision))
        if not reply.succeeded:
            self.compacted[:2] = reply.responses[0].response_range.kvs[0].version, reply.header.revision
            return
        self.compacted[:2] = version + 1, reply.header.revision
        if "watched" in self.plan:
            # The interval is only seconds here, so a compaction could rightly cancel a watch that a busy machine has delayed.
            revision = min(revision, self.plan["watched"].value)
        if revision:
            self.session.call("compact", "KV/Compact", kind("CompactionRequest")(revision=revision))

    def step(self):
        try:
            if time.monotonic() > self.compacted[2]:
                self.compact()
            getattr(self, self.dice.choices(list(self.MIX), self.MIX.values())[0])()
        except Unanswered:
            time.sleep(0.02)

    def report(self):
        return {"done": self.done, "maybe": self.maybe, "lists": self.lists}
