"""The checks of a running cluster: availability, truthful health checks, and recovery.

None of them has a tight deadline. A fault stays in effect until the check has passed, so a slow machine only takes longer.
"""
import json
import re

from harness.connection import Failed, fetch
from harness.history import Violation
from support.lib import OURS, value

CRASH = re.compile("Sanitizer:|Fatal error|the member crashed")


def is_healthy(endpoint):
    try:
        return bool(fetch(endpoint, "/health", timeout=1.5))
    except Failed:
        return False


def metric(cluster, member, name):
    return value(cluster.wait("the metrics of %s" % member, lambda: fetch(member, "/metrics")), name)


def check_health(cluster, endpoints):
    """An endpoint must not keep passing its health check while its writes keep failing."""
    for endpoint in endpoints:
        cluster.wait("a write at %s, which reports that it is healthy" % endpoint, lambda: not is_healthy(endpoint) or cluster.probe(endpoint), "health")


def check_cluster_health(cluster, dead):
    """A rolling upgrade proceeds when this command passes, so it must fail while a voter is down."""
    if survivors := [member for member in cluster.data_members if member not in dead]:
        try:
            output = cluster.etcdctl(survivors[:1], "endpoint", "health", "--cluster", "--command-timeout=2s")
        except Failed:
            return
        raise Violation("health", "endpoint health --cluster passes without %s: %s" % (dead, output))


def check_available_without(cluster, victims):
    """The other members and all proxies must serve without this minority. Returns False if a witness has a reason to prevent that."""
    for endpoint in cluster.endpoints:
        if endpoint not in victims:
            cluster.wait("%s to serve without %s" % (endpoint, victims), lambda: has_only_copy(cluster, victims) or cluster.probe(endpoint), "availability")
    return not has_only_copy(cluster, victims)


def has_only_copy(cluster, victims):
    """A stall of the other data member makes a leader rely on the witness, which then rightly refuses to elect that other member."""
    def has_logged(member, pattern):
        return re.search(pattern, member.log_text()[member.settled_log_length:])
    return cluster.plan.witness and has_logged(victims[0], r"relies on the witness \w+:") and has_logged(cluster.members[-1], "rejected Msg(Pre)?Vote")


def settle(cluster):
    """Waits until every endpoint serves and the cluster can tolerate the next fault."""
    for endpoint in cluster.endpoints:
        cluster.wait_serving(endpoint)
    for member in cluster.members:
        cluster.wait("%s to be healthy" % member, lambda: fetch(member, "/health"))
        if member.binary == OURS:
            cluster.wait("%s to have a history" % member, lambda: "history" in json.loads(fetch(member, "/history")))
    if cluster.plan.witness:
        for member in cluster.members:
            cluster.wait("%s not to rely on the witness" % member, lambda: is_independent(member))
    for process in cluster.processes:
        process.may_exit = False


def is_independent(member):
    member.settled_log_length = len(member.log_text())
    return not value(fetch(member, "/metrics"), "etcd_server_relies_on_witness")


def check_clients(cluster, clients):
    """Each client must succeed from now on, so that no run passes without evidence from every endpoint."""
    def has_advanced(client, successes):
        if client.is_alive() and client.successes == successes:
            raise Failed(client.last_error)
        return True
    for client, successes in [(client, client.successes) for client in clients]:
        cluster.wait("the %s to succeed" % client.name, lambda: has_advanced(client, successes))


def check_copies(cluster):
    """All members have the same keys and past revisions, and none needed a repair that no fault explains."""
    revision = cluster.wait_serving(cluster.members[0])

    def agree():
        responses = {member: cluster.call(member, "Maintenance/HashKV", revision=revision) for member in cluster.data_members}
        hashes = {member: (response.compact_revision, response.hash) for member, response in responses.items()}
        if len(set(hashes.values())) > 1:
            raise Failed(hashes)
        return True
    cluster.wait("equal hashes at revision %d" % revision, agree, "copies")
    for member in cluster.data_members:
        if not member.was_damaged and metric(cluster, member, "etcd_server_repairs_total"):
            raise Violation("copies", "%s repaired itself, although its files were not damaged" % member)


def logged_crashes(cluster):
    """A member restarts itself after a memory fault, and ThreadSanitizer does not stop a process."""
    return [("crashes", "%s logged: %s" % (process, line)) for process in cluster.processes if not process.was_damaged
            for line in process.log_text().splitlines() if CRASH.search(line)]
