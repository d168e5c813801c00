"""The checks of a recorded history. Each yields a description of every violation."""
import math

from harness import linearizability
from harness.history import PREFIX, Owns

# A client that sent this many renewals within one TTL to members that serve has done its part.
ENOUGH_ATTEMPTS = 5
# The guarantees allow for 2% of clock drift.
CLOCK_RATE = 0.98
# A leader cannot tell exactly when, between its heartbeats, an outage has begun.
DETECTION_SECONDS = 0.5


def watches(history):
    """Each response holds exactly the log's changes since the previous one, in whole revisions."""
    log = history.log
    writes = [operation for operation in history.operations if operation.revision and linearizability.writes(operation)]
    for watch in history.watches:
        start = watch.start_revision
        if skipped := next((write for write in writes if write.began > watch.created and write.revision < start), None):
            yield "the watch at %s started at revision %d, and so skipped the later %s" % (watch.endpoint, start, skipped)
        for _, header_revision, pairs in watch.responses:
            end = pairs[-1].mod_revision if pairs else header_revision
            if end > log.revision:
                break
            expected = [pair for revision in range(start, end + 1) for pair in log.changes.get(revision, [])]
            if expected != [pair for pair in pairs if not start <= pair.mod_revision <= log.first_revision]:
                yield "the watch at %s from revision %d was at %d and received %s instead of %s" % (
                    watch.endpoint, watch.start_revision, start, pairs[:5] or "progress to %d" % end, expected[:5])
                break
            start = max(start, end + 1)


def locks(history):
    yield from second_holders(history)
    yield from vanished_keys(history)


def second_holders(history):
    """A client that was granted a lock and still has its key is first in line. There is only one such client at any revision."""
    for operation, revision in linearizability.placed(history):
        if isinstance(operation.condition, Owns) and operation.succeeded and revision <= history.log.revision:
            key = operation.condition.key
            line = sorted(history.log.read(key[:key.rindex("/") + 1], revision), key=lambda pair: pair.create_revision)
            if line and line[0].key != key:
                yield "%s held the lock during %s" % (line[0], operation)


def vanished_keys(history):
    """The key of a lock holder or an election leader exists until the client releases it, or until its lease ends."""
    log, floor = history.log, linearizability.Floor(history)
    for hold in history.holds:
        # Any client's response shows that its revision precedes a release that was sent later.
        for revision in range(hold.revision, min(floor.at(hold.released), log.revision) + 1):
            if not log.pair(hold.key, revision):
                if log.pair(hold.lease.key, revision):
                    yield "the key %s was granted at revision %d and gone at revision %d, although it was not released and its lease existed" % (
                        hold.key, hold.revision, revision)
                break


def leases(history):
    """A lease lasts for each TTL that was returned. A stall only delays the observation of its end, so it cannot cause a false alarm."""
    deletions = observed_deletions(history)
    for lease in history.leases:
        ended = min(lease.reported_missing, deletions.get(lease.id, math.inf))
        if ended >= lease.revoked:
            continue
        sent, ttl = max(lease.renewals, key=sum)
        attempts = sum(sent < attempt < sent + ttl for attempt in lease.attempts)
        if ended < sent + CLOCK_RATE * ttl:
            yield "lease %x was gone at %.2f, although a request sent at %.2f returned a TTL of %d" % (lease.id, ended, sent, ttl)
        elif ended < (deadline := earliest_expiry(lease, history.outages)):
            yield "lease %x was gone at %.2f, although an outage had extended it to %.2f" % (lease.id, ended, deadline)
        elif attempts >= ENOUGH_ATTEMPTS:
            yield "lease %x expired after %.2f despite %d renewals sent to a cluster with a quorum" % (lease.id, sent, attempts)
    yield from surviving_keys(history.log)


def earliest_expiry(lease, outages):
    """Time without a quorum does not count against a lease, and a new leader restarts the lease with its full TTL."""
    (_, granted_ttl), (sent, ttl) = lease.renewals[0], max(lease.renewals, key=sum)
    deadline = sent + CLOCK_RATE * ttl
    for outage in outages:
        start = max(sent, outage.start + DETECTION_SECONDS)
        if sent < outage.end and start < deadline:
            deadline += CLOCK_RATE * max(0, outage.end - start)
            if outage.is_leaderless:
                deadline = max(deadline, outage.end + CLOCK_RATE * granted_ttl)
    return deadline


def surviving_keys(log):
    """The end of a lease deletes all of its keys in one revision."""
    for revision, pairs in log.changes.items():
        for lease in {ended_lease(log, pair) for pair in pairs} - {None}:
            if left := [pair for pair in log.read(PREFIX, revision) if pair.lease == lease]:
                yield "revision %d deleted a key of lease %x, but not %s" % (revision, lease, left)


def ended_lease(log, pair):
    """The ID of the lease whose end this change shows, if any. Lock keys have no value, and are also deleted by unlocking."""
    if not pair.version and (old := log.pair(pair.key, pair.mod_revision - 1)) and old.lease and old.value:
        return old.lease


def observed_deletions(history):
    """By lease ID, when a watch first reported the end of the lease."""
    times = {}
    for watch in history.watches:
        for time, _, pairs in watch.responses:
            for pair in pairs:
                if lease := ended_lease(history.log, pair):
                    times[lease] = min(time, times.get(lease, math.inf))
    return times


CHECKERS = {"linearizability": linearizability.violations, "watches": watches, "locks": locks, "leases": leases}
