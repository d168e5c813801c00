"""The checks of a recorded history. Each yields a description of every violation."""
import math

from harness import linearizability
from harness.history import Owns

# A client that sent this many renewals within one TTL to members that serve has done its part.
ENOUGH_ATTEMPTS = 5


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
    """A client that was granted a lock and still has its key is first in line. There is only one such client at any revision."""
    for operation, revision in linearizability.placed(history):
        if isinstance(operation.condition, Owns) and operation.succeeded and revision <= history.log.revision:
            key = operation.condition.key
            line = sorted(history.log.read(key[:key.rindex("/") + 1], revision), key=lambda pair: pair.create_revision)
            if line and line[0].key != key:
                yield "%s held the lock during %s" % (line[0], operation)


def leases(history):
    """A lease lasts for each TTL that was returned. A stall only delays the observation of its end, so it cannot cause a false alarm."""
    deletions = observed_deletions(history)
    for lease in history.leases:
        ended = min(lease.reported_missing, deletions.get(lease.id, math.inf))
        if ended >= lease.revoked:
            continue
        sent, ttl = max(lease.renewals, key=sum)
        attempts = sum(sent < attempt < sent + ttl for attempt in lease.attempts)
        # The guarantee allows for 2% of clock drift.
        if ended < sent + 0.98 * ttl:
            yield "lease %x was gone at %.2f, although a request sent at %.2f returned a TTL of %d" % (lease.id, ended, sent, ttl)
        elif attempts >= ENOUGH_ATTEMPTS and not any(start < sent + ttl and sent < end for start, end in history.outages):
            yield "lease %x expired after %.2f despite %d renewals sent to a cluster with a quorum" % (lease.id, sent, attempts)


def observed_deletions(history):
    """By lease ID, when a watch first reported the deletion of one of its keys. Lock keys have no value, and are deleted by unlocking."""
    times = {}
    for watch in history.watches:
        for time, _, pairs in watch.responses:
            for pair in pairs:
                if not pair.version and (old := history.log.pair(pair.key, pair.mod_revision - 1)) and old.lease and old.value:
                    times[old.lease] = min(time, times.get(old.lease, math.inf))
    return times


CHECKERS = {"linearizability": linearizability.violations, "watches": watches, "locks": locks, "leases": leases}
