"""Begins and ends the history of one timeline."""
import itertools
import json

from harness import clients, liveness
from harness.checkers import CHECKERS
from harness.connection import Connection, Failed
from harness.history import PREFIX, Get, History, Log, Operation


def read_all(cluster, member):
    """(revision, pairs) from a linearizable read."""
    with Connection(member, timeout=10) as connection:
        response = cluster.wait("the keys of %s" % member, lambda: connection.call("KV/Range", **connection.range(PREFIX)))
        return response.header.revision, list(map(connection.pair, response.kvs))


def read_everywhere(cluster):
    """Clients tolerate errors, so only this shows that each endpoint serves both protocols."""
    for endpoint in cluster.endpoints:
        if not endpoint.is_leasing:
            with Connection(endpoint, timeout=10) as connection:
                cluster.wait("a read at %s" % endpoint, lambda: connection.perform(cluster.history, Operation([Get(PREFIX)])))
                steps = [Get(PREFIX + "probe"), Get(PREFIX + "guarded")]
                cluster.wait("a JSON transaction at %s" % endpoint, lambda: connection.perform(cluster.history, Operation(steps), as_json=True))


def check_usage(cluster, front):
    """After all faults, a proxy must report exactly what its tenant stores."""
    def is_exact():
        with Connection(front, timeout=10) as connection:
            reported, = json.loads(connection.fetch("/proxy/tenants"))["tenants"]
        _, pairs = read_all(cluster, cluster.members[0])
        stored = {"isMeasured": True, "keys": len(pairs), "bytes": sum(len(pair.key) + len(pair.value) for pair in pairs), "watches": 0, "queued": 0}
        if not stored.items() <= reported.items():
            raise Failed("%s instead of %s" % (reported, stored))
        return True
    cluster.wait("the tenant's usage at %s" % front, is_exact, "usage")


def begin_history(cluster):
    cluster.history = History(Log(*read_all(cluster, cluster.members[0])))
    cluster.auditor, = clients.start(cluster, cluster.members[0], [clients.Auditor])


def start_clients(cluster):
    for front in cluster.fronts:
        if not front.should_run:
            front.start()
    # A mirror forwards its first reads, and new writes could make it notice an outdated copy.
    for _ in range(4):
        read_everywhere(cluster)
        cluster.hold(0.2)
    liveness.settle(cluster)
    cluster.clients = clients.start(cluster, cluster.members[0], [clients.RoamingWatcher, clients.LeaseHolder])
    for member in (cluster.data_members[0], cluster.data_members[-1]):
        cluster.clients += clients.start(cluster, member, [clients.RoamingLocker])
    for endpoint in cluster.endpoints:
        cluster.clients += clients.start_at(cluster, endpoint)
    cluster.hold(2)


def finish(cluster):
    """Checks that everything has recovered, stops the clients, and checks their history. Returns its log."""
    liveness.check_clients(cluster, cluster.clients)
    clients.stop(cluster.clients)
    read_everywhere(cluster)
    for front in cluster.fronts:
        if front.has_tenants:
            check_usage(cluster, front)
    liveness.check_copies(cluster)
    log, revision = cluster.history.log, cluster.wait_serving(cluster.members[0])
    cluster.wait("the events up to revision %d" % revision, lambda: log.revision >= revision or not cluster.auditor.is_alive(), "watches")
    check_history(cluster)
    return log


def check_history(cluster):
    clients.stop([cluster.auditor, *cluster.clients])
    history, cluster.history = cluster.history, None
    cluster.operation_count += sum(operation.revision is not None for operation in history.operations)
    for name, checker in CHECKERS.items():
        # A deposed Go leader can renew and revoke leases.
        if name != "leases" or not cluster.plan.go_member:
            cluster.violations += [(name, text) for text in itertools.islice(checker(history), 3)]
