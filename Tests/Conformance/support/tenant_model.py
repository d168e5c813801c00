"""Random requests of one tenant, each compared with a model that contains only that tenant's keys and leases."""
import collections

from support.callers import failure_of
from support.tenancy import EVERYTHING

Pair = collections.namedtuple("Pair", "key value create_revision mod_revision version lease")
# All tenants use these. Some of them resemble the absolute keys of a neighbor. The first cannot be written.
KEYS = [b"", b"\0", b"\0\0", b"a", b"a/b", b"b", b"/t/a", b"/t0a", b"../t/a", b"\xff", b"\xff\xff"]
ENDS = [b"", b"", b"\0", b"\0", b"\0\0", b"a0", b"c", b"\xff", b"\xff\xff\xff"]
# The cache answers only ranges that are read repeatedly.
POPULAR = [EVERYTHING, {"key": b"a", "range_end": b""}]
# Every watch covers this key, so that a last put shows that no earlier event is still on its way.
LAST_KEY = b"a"
WATCHED = [*POPULAR, {"key": b"", "range_end": b"\0"}, {"key": b"a", "range_end": b"\xff\xff\xff"}]


def pairs(found):
    return [Pair(*(getattr(pair, field) for field in Pair._fields)) for pair in found]


def covers(candidate, key, range_end):
    return candidate == key if not range_end else key <= candidate and (range_end == b"\0" or candidate < range_end)


def select(state, key, range_end):
    return sorted(pair for pair in state.values() if covers(pair.key, key, range_end))


def expect(found, wanted, what):
    assert found == wanted, "%s\n   found:  %r\n   wanted: %r" % (what, found, wanted)


class TenantModel:
    """`neighbors` lists the models of all tenants, including this one."""

    def __init__(self, name, callers, dice, neighbors):
        self.name, self.callers, self.dice, self.neighbors = name, callers, dice, neighbors
        # Each change is a pair. Version 0 is a deletion.
        self.changes, self.leases, self.watches, self.lock_key = [], [], [], None

    def state(self, revision=float("inf")):
        latest = {pair.key: pair for pair in self.changes if pair.mod_revision <= revision}
        return {key: pair for key, pair in latest.items() if pair.version}

    def store(self, revision, key, value=b"", lease=0):
        old = self.state().get(key)
        self.changes.append(Pair(key, value, old.create_revision if old else revision, revision, old.version + 1 if old else 1, lease))

    def remove(self, revision, removed):
        self.changes += [Pair(pair.key, b"", 0, revision, 0, 0) for pair in removed]

    def step(self):
        weights = {self.single: 10, self.transaction: 5, self.popular_read: 4, self.old_read: 2, self.lease: 2, self.foreign_lease: 1, self.lock: 2,
                   self.watch: 1}
        action, caller = self.dice.choices(list(weights), weights.values())[0], self.dice.choice(self.callers)
        try:
            action(caller)
        except Exception as error:
            error.add_note("in %s of %s (%s)" % (action.__name__, self.name, caller))
            raise

    def random_range(self):
        return {"key": self.dice.choice(KEYS), "range_end": self.dice.choice(ENDS)}

    def random_operation(self):
        kind = self.dice.choice(["put", "put", "put", "range", "range", "delete_range"])
        if kind == "put":
            value = b"%s %d" % (self.name.encode(), self.dice.randrange(1000))
            return kind, {"key": self.dice.choice(KEYS[1:]), "value": value, "lease": self.dice.choice([0, *self.leases]), "prev_kv": True}
        return kind, self.random_range() | ({"limit": self.dice.choice([0, 0, 2])} if kind == "range" else {"prev_kv": True})

    def apply(self, kind, fields, reply, revision):
        before = select(self.state(), fields["key"], fields.get("range_end"))
        if kind == "range":
            expect((pairs(reply.kvs), reply.count), (before[:fields.get("limit") or None], len(before)), fields)
        elif kind == "put":
            expect(pairs([reply.prev_kv] if reply.HasField("prev_kv") else []), before, fields)
            self.store(revision, fields["key"], fields["value"], fields["lease"])
        else:
            expect((pairs(reply.prev_kvs), reply.deleted), (before, len(before)), fields)
            self.remove(revision, before)

    def single(self, caller):
        kind, fields = self.random_operation()
        reply = caller.call("KV/" + kind.title().replace("_", ""), **fields)
        self.apply(kind, fields, reply, reply.header.revision)

    def transaction(self, caller):
        """Each branch has an operation in a nested transaction, and then a read."""
        compared, read = self.random_range(), self.random_range()
        operations = {branch: self.random_operation() for branch in ("success", "failure")}
        branches = {branch: [{"request_txn": {"success": [{"request_" + kind: fields}]}}, {"request_range": read}]
                    for branch, (kind, fields) in operations.items()}
        reply = caller.call("KV/Txn", compare=[dict(compared, target="VERSION", result="EQUAL", version=0)], **branches)
        expect(reply.succeeded, not select(self.state(), **compared), compared)
        kind, fields = operations["success" if reply.succeeded else "failure"]
        self.apply(kind, fields, getattr(reply.responses[0].response_txn.responses[0], "response_" + kind), reply.header.revision)
        self.apply("range", read, reply.responses[1].response_range, reply.header.revision)

    def popular_read(self, caller):
        keys = self.dice.choice(POPULAR)
        for _ in range(3):
            reply = caller.call("KV/Range", serializable=True, **keys)
            expect(pairs(reply.kvs), select(self.state(reply.header.revision), **keys), keys)

    def old_read(self, caller):
        if self.changes:
            keys, revision = self.random_range(), self.dice.choice(self.changes).mod_revision
            expect(pairs(caller.call("KV/Range", revision=revision, **keys).kvs), select(self.state(revision), **keys), (keys, revision))

    def lease(self, caller):
        if len(self.leases) < 2:
            self.leases.append(caller.grant())
        else:
            lease = self.leases.pop(0)
            attached = sorted(pair for pair in self.state().values() if pair.lease == lease)
            expect(sorted(caller.call("Lease/LeaseTimeToLive", ID=lease, keys=True).keys), [pair.key for pair in attached], "the keys of a lease")
            self.remove(caller.call("Lease/LeaseRevoke", ID=lease).header.revision, attached)
        expect(sorted(lease.ID for lease in caller.call("Lease/LeaseLeases").leases), sorted(self.leases), "the list of leases")

    def foreign_lease(self, caller):
        for lease in [other.leases[0] for other in self.neighbors if other is not self and other.leases]:
            expect([caller.call("Lease/" + method, ID=lease).TTL for method in ("LeaseTimeToLive", "LeaseKeepAlive")], [-1, 0], "its TTL")
            expect([failure_of(caller.call, "Lease/LeaseRevoke", ID=lease)[0], failure_of(caller.put, b"a", lease=lease)[0],
                    failure_of(caller.call, "Lock/Lock", name=b"lock", lease=lease)[0]], [5] * 3, "its use")

    def lock(self, caller):
        """The lock stays held while the neighbors take theirs of the same name."""
        if held := self.state().get(self.lock_key):
            self.remove(caller.call("Lock/Unlock", key=held.key).header.revision, [held])
        elif self.leases:
            reply = caller.call("Lock/Lock", name=b"lock", lease=self.leases[-1])
            expect(reply.key, b"lock/%x" % self.leases[-1], "the key of the lock")
            self.lock_key = reply.key
            self.store(reply.header.revision, reply.key, lease=self.leases[-1])

    def watch(self, caller):
        keys = self.dice.choice(WATCHED)
        start = self.dice.choice([0, *(pair.mod_revision for pair in self.changes[-6::3])])
        replies = caller.open("Watch/Watch", create_request=dict(keys, start_revision=start))
        created = next(replies)
        expect((created.created, created.canceled), (True, False), created)
        self.watches.append((caller, keys, start or created.header.revision + 1, replies))

    def check_watches(self):
        last = self.callers[0].put(LAST_KEY)
        self.store(last, LAST_KEY)
        for caller, keys, start, replies in self.watches:
            events = []
            while not events or events[-1].mod_revision < last:
                events += pairs(event.kv for event in next(replies).events)
            # In a watch, the empty key stands for the smallest key.
            wanted = [pair for pair in self.changes if pair.mod_revision >= start and covers(pair.key, keys["key"] or b"\0", keys["range_end"])]
            expect(events, wanted, "the watch of %s on %s from %d (%s)" % (self.name, keys, start, caller))
