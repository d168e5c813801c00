"""Checks that a history is linearizable.

Every response carries a revision, so the cluster states the order of the operations, and there is no need to search for one. The order
is valid if replaying the log gives each response, each change in the log has exactly one request, and revisions respect real time.
The log itself is not trusted: if it is wrong, it contradicts a request or a response.
"""
import bisect
import itertools

from harness.history import Delete, Get, Owns, Pair, Put, covers


def violations(history):
    log, floor = history.log, Floor(history)
    authors = {}
    for operation, revision in placed(history):
        if operation.has_old_header and not writes(operation):
            revision = effective_revision(operation, floor)
        before = revision - 1 if writes(operation) else revision
        if before < floor.at(operation.began) and not operation.is_serializable:
            kind = "lost or reordered write" if writes(operation) else "stale read"
            yield "%s: revision %d was acknowledged before %s" % (kind, floor.at(operation.began), operation)
        if before < log.first_revision or revision > log.revision:
            continue
        yield from differences(log, operation, before)
        if writes(operation) and authors.setdefault(revision, operation) is not operation:
            yield "lost write: %s has the revision of %s" % (operation, authors[revision])
    yield from unrequested_changes(history, authors, floor)
    yield from stale_refusals(history, floor)


class Floor:
    """The highest revision that any client had seen by a given time."""

    def __init__(self, history):
        seen = sorted((operation.ended, operation.revision) for operation in history.operations if operation.revision is not None)
        self.times = [time for time, _ in seen]
        self.revisions = list(itertools.accumulate((revision for _, revision in seen), max, initial=history.log.first_revision))

    def at(self, time):
        return self.revisions[bisect.bisect_left(self.times, time)]


def placed(history):
    """(operation, revision) for each response, and for each put with an unknown outcome whose value is in the log."""
    revisions = {pair.value: revision for revision, pairs in history.log.changes.items() for pair in pairs}
    for operation in history.operations:
        applied = [revisions[step.value] for step in operation.steps if isinstance(step, Put) and step.value in revisions]
        if operation.revision is not None:
            yield operation, operation.revision
        elif applied:
            yield operation, applied[0]


def writes(operation):
    if operation.revision is None:
        return True
    return any(isinstance(step, Put) or isinstance(step, Delete) and result for step, result in zip(operation.steps, operation.results))


def effective_revision(operation, floor):
    """The earliest revision at which a read from a leasing proxy's cache can have taken effect."""
    return max(operation.revision, floor.at(operation.began), *(pair.mod_revision for pair in operation.results[0]))


def differences(log, operation, before):
    succeeded, results, changes = execute(log, operation, before)
    if succeeded != operation.succeeded or operation.revision is not None and results != operation.results:
        yield "wrong response: expected %s and %s for %s" % (succeeded, results, operation)
    elif changes and changes != log.changes.get(before + 1):
        yield "lost write: the log has %s for %s" % (log.changes.get(before + 1), operation)


def execute(log, operation, before):
    """The model of the store: (succeeded, results, changes) of an operation that runs after revision `before`. Gets precede writes."""
    if condition := operation.condition:
        pair = log.pair(condition.key, before)
        if not (pair if isinstance(condition, Owns) else condition.mod_revision == (pair.mod_revision if pair else 0)):
            return False, [], []
    results, changes, revision = [], [], before + 1
    for step in operation.steps:
        if isinstance(step, Get):
            results.append(log.read(step.key, step.revision or before))
        elif isinstance(step, Put):
            old = log.pair(step.key, before) or Pair(step.key, "", 0, create_revision=revision)
            changes.append(Pair(step.key, step.value, revision, old.create_revision, old.version + 1, step.lease))
            results.append(None)
        else:
            deleted = [Pair(pair.key, "", revision) for pair in log.read(step.key, before)]
            changes += deleted
            results.append(len(deleted))
    return True, results, changes


def unrequested_changes(history, authors, floor):
    log = history.log
    deletions = [operation for operation in history.operations if operation.revision is None and [type(step) for step in operation.steps] == [Delete]]
    deletions.sort(key=lambda operation: operation.began)
    for revision, pairs in log.changes.items():
        if revision in authors or all(is_made_by_server(log, pair) for pair in pairs):
            continue
        author = next((operation for operation in deletions if covers(operation.steps[0].key, pairs[0].key)), None)
        if author and floor.at(author.began) < revision and execute(log, author, revision - 1)[2] == pairs:
            deletions.remove(author)
        else:
            yield "duplicate or unrequested write: %s" % pairs


def stale_refusals(history, floor):
    for operation in history.operations:
        if "future revision" in operation.error and not operation.is_serializable:
            if all(step.revision <= floor.at(operation.began) for step in operation.steps if isinstance(step, Get)):
                yield "stale refusal: revision %d was acknowledged before %s" % (floor.at(operation.began), operation)


def is_made_by_server(log, pair):
    """Whether a change writes the key of a lock or deletes the key of a lease. Those have their own checkers."""
    if pair.version:
        return pair.lease and not pair.value
    old = log.pair(pair.key, pair.mod_revision - 1)
    return old and old.lease
