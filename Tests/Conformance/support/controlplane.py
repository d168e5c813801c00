"""Imitated API servers of Kubernetes before one cluster: processes that call, and one with all their watch caches.

They need no further program, so CI uses them. kubernetes.py starts a real one.
"""
import multiprocessing, select
from support.apiserver import *
from support.wire import END_HEADERS, call_head, literal, message_bytes


def call_all(number, plan, pipe):
    """The process of a caller: `plan["rate"]` steps a second until it is told to end."""
    caller = Caller(number, plan)
    caller.load()
    pipe.send("ready")
    pipe.recv()
    next_step = time.monotonic()
    while not pipe.poll():
        caller.step()
        # Steps that were missed during an outage are left out: the load afterwards is the same as before.
        next_step = max(next_step + 1 / plan["rate"], time.monotonic() - 0.1)
        time.sleep(max(0, next_step - time.monotonic()))
    pipe.recv()
    pipe.send(caller.report())


class Cache:
    """The watch cache of one resource in one API server: a list, then a watch from its revision, which outlives its member."""

    def __init__(self, server, resource, plan):
        self.server, self.resource, self.plan, self.place = server, resource, plan, server
        session = Session(plan["ports"], server)
        self.revision, pairs = session.listed(resource, plan["page"])
        session.connection.close()
        self.base = {pair.key: (pair.mod_revision, pair.version, counter(pair.value)) for pair in pairs}
        self.events, self.faults, self.connection = [], [], None

    def connect(self, poller):
        while True:
            try:
                self.connection = Connection(self.plan["ports"][self.place % len(self.plan["ports"])])
                break
            except OSError:
                self.place += 1
        self.stream, self.body = self.connection.take_stream(), b""
        head = call_head("Watch/Watch") + literal(b"hasleader", b"true")
        try:
            self.connection.send(frame(HEADERS, END_HEADERS, self.stream, head)
                                 + frame(DATA, 0, self.stream, message_bytes(watch(self.resource, self.revision + 1))))
        except OSError:
            pass  # the member was just killed, and `Watchers.read` connects again
        poller.register(self.connection.socket, select.EPOLLIN)

    def request_progress(self):
        self.connection.send(frame(DATA, 0, self.stream, message_bytes(progress())))

    def read(self):
        """What has arrived. False at the end of the stream."""
        more = self.connection.socket.recv(1 << 18)
        self.connection.input += more
        while len(self.connection.input) >= 9 + int.from_bytes(self.connection.input[:3], "big") and len(self.connection.input) >= 9:
            sort, flags, stream, payload = self.connection.read()
            if sort == DATA:
                self.connection.give(0, len(payload))
                self.body += payload
            if sort in (GOAWAY, RST_STREAM) or sort in (DATA, HEADERS) and flags & END_STREAM:
                return False
        while len(self.body) >= 5 and len(self.body) >= 5 + int.from_bytes(self.body[1:5], "big"):
            size = 5 + int.from_bytes(self.body[1:5], "big")
            reply, self.body = kind("WatchResponse").FromString(self.body[5:size]), self.body[size:]
            if reply.canceled:
                self.faults.append("canceled: %s %d" % (reply.cancel_reason, reply.compact_revision))
                return False
            self.take(reply)
        return bool(more)

    def take(self, reply):
        told = self.revision
        for event in reply.events:
            pair, before = event.kv, event.prev_kv
            if pair.mod_revision <= told:
                self.faults.append("%s at %d came after revision %d was told" % (pair.key, pair.mod_revision, told))
            words = (b"", b"") if event.type else pair.value.split(b" ", 2)
            self.events.append((pair.mod_revision, pair.key, pair.version, int(words[0] or 0), words[1],
                                before.mod_revision, counter(before.value) if before.value else 0))
            self.revision = pair.mod_revision
        if not reply.created and not reply.events:
            self.revision = max(self.revision, reply.header.revision)


class Watchers:
    """The watch caches of all API servers in one process, and a client that wants consistent lists again and again: a cache may serve one as
    soon as it has seen the revision that was the newest when the client came."""

    def __init__(self, plan):
        self.poller, self.session, self.dice = select.epoll(), Session(plan["ports"], 1), random.Random(1)
        self.caches = [Cache(server, name, plan) for server in range(plan["servers"]) for name in resources(plan["resources"])]
        self.by_socket = {}
        for cache in self.caches:
            self.connect(cache)
        self.client = None  # (cache, revision) of the client that waits

    def connect(self, cache):
        cache.connect(self.poller)
        self.by_socket[cache.connection.socket.fileno()] = cache

    def read(self):
        for number, _ in self.poller.poll(0.01):
            cache = self.by_socket[number]
            try:
                holds = cache.read()
            except (OSError, EOFError):
                holds = False
            if not holds:
                del self.by_socket[number]
                self.poller.unregister(number)
                cache.connection.close()
                cache.place += 1
                self.connect(cache)

    def serve_client(self):
        if self.client and self.client[0].revision >= self.client[1]:
            self.client = None

    def next_client(self):
        cache = self.dice.choice(self.caches)
        try:
            self.client = cache, self.session.call("get", "KV/Range", page(cache.resource, 1)).header.revision
        except Unanswered:
            pass

    def request_progress(self, caches):
        for cache in caches:
            try:
                cache.request_progress()
            except OSError:
                pass  # `read` connects again

    def report(self, until):
        # Leases go on expiring, and not every watch has got as far.
        return [{"server": cache.server, "resource": cache.resource, "base": cache.base, "faults": cache.faults,
                 "events": [event for event in cache.events if event[0] <= until], "revision": cache.revision} for cache in self.caches]


def watch_all(plan, pipe):
    """The process of the watchers. It ends when all have seen the revision that it is told."""
    watchers, until, next_time, deadline = Watchers(plan), None, 0, None
    pipe.send("ready")
    while True:
        watchers.read()
        watchers.serve_client()
        now = time.monotonic()
        if until is None and pipe.poll():
            until, deadline = pipe.recv(), now + 90
        if now < next_time:
            continue
        # An API server requests progress every 100 ms while a client waits.
        next_time = now + 0.1
        plan["watched"].value = min(cache.revision for cache in watchers.caches)
        late = [cache for cache in watchers.caches if until and cache.revision < until]
        if until and (not late or now > deadline):
            return pipe.send(watchers.report(until))
        if not until and not watchers.client:
            watchers.next_client()
        watchers.request_progress(late or [watchers.client[0]] if late or watchers.client else [])


class Child:
    """A process of its own, so that no caller waits for another one's interpreter."""

    def __init__(self, work, *arguments):
        context = multiprocessing.get_context("spawn")
        self.pipe, theirs = context.Pipe()
        self.process = context.Process(target=work, args=(*arguments, theirs), daemon=True)
        self.process.start()

    def receive(self, seconds=120):
        assert self.pipe.poll(seconds), "a process of the load says nothing"
        return self.pipe.recv()


def fill(port, wanted, size, at_once=100):
    """Creates the objects, many at a time."""
    connection = Connection(port)
    for first in range(0, len(wanted), at_once):
        calls = [connection.call_frames("KV/Txn", guarded(key, 0, put(key, content(1, b"start", size)), reads=False))
                 for key in wanted[first:first + at_once]]
        connection.send(b"".join(frames for _, frames in calls))
        ended = 0
        while ended < len(calls):
            sort, flags, _, payload = connection.read()
            connection.give(0, len(payload) if sort == DATA else 0)
            ended += sort == HEADERS and flags & END_STREAM
    connection.close()


# Changes a second are `callers` times `rate`, less what only reads. An hour of an event and five minutes between compactions are seconds here.
PLAN = {"servers": 4, "resources": 10, "objects": 400, "callers": 4, "rate": 50, "size": 1000, "page": 50, "ttl": 20, "compaction": 10, "seed": 1}


class ControlPlane:
    """API servers before a cluster that holds their objects. They call and watch until `stop`."""

    def __init__(self, cluster, **plan):
        self.cluster, self.plan = cluster, dict(PLAN, ports=[member.client for member in cluster.members], **plan)
        # The revision that every watch cache has reached.
        self.plan["watched"] = multiprocessing.get_context("spawn").RawValue("q", 0)
        fill(cluster.leader().client, keys(self.plan["resources"], self.plan["objects"]), self.plan["size"])
        self.watcher = Child(watch_all, self.plan)
        self.callers = [Child(call_all, number, self.plan) for number in range(self.plan["callers"])]
        for child in [self.watcher] + self.callers:
            child.receive()
        for caller in self.callers:
            caller.pipe.send("begin")

    def stop(self):
        """The reports of the callers and of the watch caches, which have seen all that the last lists hold."""
        for caller in self.callers:
            caller.pipe.send("end")
        self.reports = [caller.receive() for caller in self.callers]
        self.lists = []
        for member in self.cluster.up():
            session = Session([member.client], 0)
            for name in resources(self.plan["resources"]):
                revision, pairs = session.listed(name, self.plan["page"])
                self.lists.append((name, revision, len(pairs), digest((pair.key, pair.mod_revision) for pair in pairs)))
            session.connection.close()
        self.watcher.pipe.send(max(each[1] for each in self.lists))
        self.caches = self.watcher.receive()
        for child in self.callers + [self.watcher]:
            child.process.join(10)
        return self
