"""Hand-made histories: a valid one, and variants of it with one anomaly each."""
import math

from harness.checkers import CHECKERS
from harness.history import Delete, Get, History, Hold, Lease, Log, Operation, Outage, Owns, Pair, Put, Unchanged, Watch

KEY = "app/a"
ONE, TWO, GONE = Pair(KEY, "one", 2, 2, 1), Pair(KEY, "two", 3, 2, 2), Pair(KEY, "", 4)
HOLDER, WAITER = Pair("app/lock/7", "", 5, 5, 1, 7), Pair("app/lock/8", "", 6, 6, 1, 8)
LEASED, EXPIRED = Pair("app/b", "three", 7, 7, 1, 9), Pair("app/b", "", 8)
ATTACHED, HELD = Pair("app/leases/5", "five", 9, 9, 1, 5), Pair("app/other-lock/5", "", 10, 10, 1, 5)
UNLOCKED, DETACHED = Pair(HELD.key, "", 11), Pair(ATTACHED.key, "", 11)


def done(step, began, revision, result=None, **options):
    return Operation([step], began=began, ended=began + 1, revision=revision, results=[result], **options)


def valid():
    """The second put and the deletion have unknown outcomes, and were applied. The last put was not."""
    log = Log(1, [])
    for pair in (ONE, TWO, GONE, HOLDER, WAITER, LEASED, EXPIRED):
        log.append(pair.mod_revision, [pair])
    return History(log, [
        done(Put(KEY, "one"), 10, 2),
        Operation([Put(KEY, "two")], Unchanged(KEY, 2), began=20),
        done(Get(KEY), 30, 3, [TWO]),
        Operation([Delete(KEY)], began=40),
        done(Put("app/b", "three", 9), 50, 7, condition=Owns(HOLDER.key)),
        Operation([Put(KEY, "never")], began=60),
    ], [Watch("m0", 8, [(61, 8, [EXPIRED])])], [Lease(9, [(45, 10), (50, 10)])])


def adding(operation):
    return lambda history: history.operations.append(operation)


def changing(records, index, **fields):
    return lambda history: vars(getattr(history, records)[index]).update(fields)


def watching(*responses):
    return lambda history: history.watches.append(Watch("m0", 2, [(0, 4, pairs) for pairs in responses]))


def holding(*changes, revision=10, released=math.inf):
    """A client with lease 5 creates the key of a lock at revision 10. Each of the `changes` is the next revision, which a read sees at 71."""
    def change(history):
        for pairs in ([ATTACHED], [HELD], *changes):
            history.log.append(pairs[0].mod_revision, pairs)
        history.operations += [done(Put(ATTACHED.key, ATTACHED.value, 5), 62, 9), done(Get(KEY), 70, history.log.revision, [])]
        history.holds.append(Hold(HELD.key, Lease(5, []), revision, released))
    return change


def interrupting(*outages, **fields):
    """Without an outage, lease 9 may expire at 59.8. A watch reports its end at 61."""
    def change(history):
        history.outages += [Outage(*outage) for outage in outages]
        vars(history.leases[0]).update(fields)
    return change


def refusing(revision, **options):
    return adding(Operation([Get(KEY, revision), Put(KEY, "refused")], began=35, error="required revision is a future revision", **options))


# The name of each variant, the checker that must reject it (None if it is valid), and the change.
VARIANTS = [
    ("a read concurrent with a newer one", None, adding(done(Get(KEY), 30.5, 2, [ONE]))),
    ("a stale serializable read", None, adding(done(Get(KEY), 35, 2, [ONE], is_serializable=True))),
    ("a read of a past revision", None, adding(done(Get(KEY, 2), 55, 7, [ONE]))),
    ("a current cached read", None, adding(done(Get(KEY), 55, 4, [], has_old_header=True))),
    ("a complete watch", None, watching([ONE], [TWO, GONE], [])),
    ("a revoked lease", None, changing("leases", 0, revoked=52, reported_missing=53)),
    ("a refusal of a revision that nobody has seen", None, refusing(4)),
    ("a serializable refusal of an acknowledged revision", None, refusing(3, is_serializable=True)),
    ("a lock key that a retry rewrites", None, holding([HELD._replace(mod_revision=11, version=2)])),
    ("a lock that is released", None, holding([UNLOCKED], released=70.5)),
    ("a lock that ends with its lease", None, holding([DETACHED, UNLOCKED])),
    ("a lock key that is cleaned up before a retry", None, holding([UNLOCKED], [HELD._replace(mod_revision=12, create_revision=12)], revision=12)),
    ("an outage before the last renewal", None, interrupting((46, 49, True))),
    ("an outage that begins as the lease expires", None, interrupting((59.5, 65, True))),
    ("a lease that outlasts its TTL by a short outage", None, interrupting((52, 53.5, False))),
    ("a stale read", "linearizability", adding(done(Get(KEY), 35, 2, [ONE]))),
    ("a stale read with a current header", "linearizability", adding(done(Get(KEY), 35, 3, [ONE]))),
    ("a stale cached read", "linearizability", adding(done(Get(KEY), 35, 2, [ONE], has_old_header=True))),
    ("a read of a write before it was sent", "linearizability", adding(done(Get(KEY), 15, 3, [TWO]))),
    ("a read of a deletion before it was sent", "linearizability", adding(done(Get(KEY), 35, 4, []))),
    ("a read of an uncommitted value", "linearizability", adding(done(Get(KEY), 65, 8, [TWO._replace(value="never")], is_serializable=True))),
    ("a lost write", "linearizability", adding(done(Put(KEY, "lost"), 55, 8))),
    ("a write applied twice", "linearizability", lambda history: history.log.append(9, [Pair(KEY, "one", 9, 9, 1)])),
    ("a write with an unknown outcome applied twice", "linearizability", lambda history: history.log.append(9, [Pair(KEY, "two", 9, 9, 1)])),
    ("a refusal of an acknowledged revision", "linearizability", refusing(3)),
    ("a deletion without a request", "linearizability", lambda history: history.operations.pop(3)),
    ("a transaction that ignores its condition", "linearizability", changing("operations", 1, condition=Unchanged(KEY, 0))),
    ("half of a transaction", "linearizability", changing("operations", 1, steps=[Put(KEY, "two"), Put("app/c", "four")])),
    ("a gap in a watch", "watches", watching([ONE], [GONE])),
    ("a duplicate event", "watches", watching([ONE], [ONE, TWO])),
    ("reordered events", "watches", watching([TWO, ONE, GONE])),
    ("an early progress notification", "watches", watching([ONE], [])),
    ("two holders of a lock", "locks", changing("operations", 4, condition=Owns(WAITER.key))),
    ("a holder whose key vanishes", "locks", holding([UNLOCKED])),
    ("a key that vanishes before its release", "locks", holding([UNLOCKED], released=72)),
    ("a lock that is granted without its key", "locks", holding([UNLOCKED], revision=11)),
    ("a lease that leaves a key behind", "leases", holding([DETACHED])),
    ("a key that expires early", "leases", changing("leases", 0, renewals=[(55, 10)])),
    ("a lease that is missing early", "leases", changing("leases", 0, reported_missing=55)),
    ("a lease that expires while it is renewed", "leases", changing("leases", 0, attempts=range(51, 60))),
    ("a lease that expires while it is renewed beside an outage", "leases", interrupting((52, 52.2, False), attempts=range(53, 60))),
    ("a lease that expires during an outage", "leases", interrupting((58, 65, False))),
    ("outages that count against a lease", "leases", interrupting((52, 53.5, False), (56, 57.5, False))),
    ("a new leader that does not restart a lease", "leases", interrupting((52, 53.5, True))),
]


def check(score):
    for name, expected, change in VARIANTS:
        history = valid()
        change(history)
        found = {checker: violations for checker, find in CHECKERS.items() if (violations := list(find(history)))}
        score.check("%s is %s" % (name, "rejected" if expected else "accepted"), set(found) == {expected} - {None}, found)
