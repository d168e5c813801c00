"""What an operator does to a cluster that keeps serving. Like an operator, these steps repeat a command until it has taken effect."""
from harness import clients, liveness
from harness.connection import Failed, fetch
from harness.history import Violation
from support.lib import NEWER, OURS


def compact(cluster, random):
    compact_at(cluster, random, random.choice(cluster.data_members))


def compact_at(cluster, random, member):
    # The auditor must not lose events.
    revision, is_physical = max(1, cluster.history.log.revision - random.choice([0, 0, 10])), random.random() < 0.5
    cluster.note("  compaction of revision %d at %s" % (revision, member))

    def attempt():
        try:
            return cluster.call(member, "KV/Compact", revision=revision, physical=is_physical)
        except Failed as error:
            if "has been compacted" in str(error):
                return True
            raise
    cluster.wait("a compaction", attempt)


def defragment(cluster, random):
    compact(cluster, random)
    for member in cluster.data_members:
        cluster.wait("the defragmentation of %s" % member, lambda: cluster.call(member, "Maintenance/Defragment"))


def move_leader(cluster, random):
    # A transfer to a member with priority 0 is refused.
    targets = [member for member in cluster.data_members if "--leader-priority 0" not in " ".join(member.flags)]
    for target in random.choices(targets, k=3):
        cluster.note("  to %s" % target)
        cluster.wait("a leadership transfer", lambda: cluster.call(cluster.leader(), "Maintenance/MoveLeader",
                                                                   targetID=cluster.status(target).header.member_id))
        cluster.hold(1)


def rotate_certificates(cluster, random):
    """As docs/tls.md. The restart at the end forces new handshakes with processes that have reloaded their files."""
    for step in (cluster.certificates.trust_new_ca, cluster.certificates.issue, cluster.certificates.distrust_old_ca):
        step()
        for member in cluster.members:
            if member.is_go:
                restart(cluster, member)
        cluster.hold(1)
        liveness.settle(cluster)
    restart(cluster, random.choice(cluster.members))


def upgrade(cluster, random):
    cluster.binary = OURS
    for member in random.sample(cluster.members, len(cluster.members)):
        if not member.is_go:
            member.binary = cluster.binary
            restart(cluster, member)
            cluster.hold(1)


def bootstrap_with_go(cluster):
    """Leaves the data directories of a Go cluster. Go etcd sorts the permissions of a large role in an order of its own."""
    settings = [(member, member.binary, member.flags) for member in cluster.members]
    for member in cluster.members:
        member.binary, member.flags = NEWER, []
        member.start()
    cluster.ensure("RoleAdd", name="large")
    for number in (5, 3, 8, 1, 9, 2, 7, 4):
        for kind, end in (("READ", b""), ("READWRITE", b"/app%d0" % number)):
            cluster.ensure("RoleGrantPermission", name="large", perm=dict(permType=kind, key=b"/app%d/" % number, range_end=end))
    cluster.hold(1)
    for member, binary, flags in settings:
        member.kill()
        member.binary, member.flags = binary, flags


def compare_copies(cluster, random):
    """Members compare their stores after a compaction, and must not find a reason for an alarm or a repair."""
    compact(cluster, random)
    cluster.hold(6)
    liveness.check_copies(cluster)


def restart(cluster, member):
    cluster.note("  restart of %s" % member)
    committed = cluster.status(member).raftIndex
    member.stop()
    member.start()
    cluster.wait("%s to be healthy" % member, lambda: fetch(member, "/health"))
    if not member.is_witness and (index := cluster.status(member).raftIndex) < committed:
        raise Violation("copies", "%s had committed index %d, and is healthy at index %d after a restart" % (member, committed, index))


def add_and_remove_member(cluster, random):
    member = cluster.new_member(len(cluster.members) + len(cluster.processes))
    join(cluster, member)
    visitors = clients.start_at(cluster, member)
    cluster.clients += visitors
    liveness.check_clients(cluster, visitors)
    compare_copies(cluster, random)
    move_leader(cluster, random)
    cluster.note("  removal of %s" % member)
    cluster.members.remove(member)
    member.should_run = False
    cluster.wait("the removal of %s" % member, lambda: not (entry := listed(cluster, member)) or change(cluster, member, "remove", "%x" % entry.ID))
    member.kill()
    clients.stop(visitors)


def replace_member(cluster, random):
    member = random.choice(cluster.members)
    member.kill()
    if liveness.check_available_without(cluster, [member]):
        replace(cluster, member)
    else:
        member.start()


def replace(cluster, member):
    """As docs/members.md, for a member that is down."""
    cluster.note("  replacement of %s" % member)
    cluster.wait("the replacement of %s" % member, lambda: change(cluster, member, "replace", member.name, "--wait=false", "--force"))
    start_empty(cluster, member)


def join(cluster, member):
    cluster.note("  addition of %s" % member)
    role = "--witness" if member.is_witness else "--learner"
    cluster.wait("the addition of %s" % member,
                 lambda: listed(cluster, member) or change(cluster, member, "add", member.name, role, "--peer-urls", member.peer_url))
    cluster.members = cluster.members + [member]
    start_empty(cluster, member)


def start_empty(cluster, member):
    # A new member exits if the peer that it asks is slow or has not applied the addition yet.
    for other in peers(cluster, member):
        cluster.wait_serving(other)
    member.machine.erase()
    member.state, member.may_exit = "existing", True
    member.start()
    cluster.wait("the promotion of %s" % member,
                 lambda: not (entry := listed(cluster, member)).isLearner or change(cluster, member, "promote", "%x" % entry.ID))
    cluster.wait("%s to be healthy" % member, lambda: fetch(member, "/health"))


def peers(cluster, member):
    return [other for other in cluster.data_members if other is not member]


def change(cluster, member, *arguments):
    return cluster.etcdctl(peers(cluster, member), "member", *arguments)


def listed(cluster, member):
    """The member's entry in the current member list, if it has one."""
    entries = cluster.call(peers(cluster, member)[0], "Cluster/MemberList", linearizable=True).members
    return next((entry for entry in entries if member.peer_url in entry.peerURLs), None)
