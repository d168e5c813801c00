"""Asks the tools for changes while a fault persists, and makes each change that they approve. Writes must then continue."""
import contextlib
import json

from harness import faults, joining, maintenance
from harness.connection import Failed

STEADY_FAULTS = [faults.one_way_partition, faults.hanging_disk, faults.slow_disk, faults.partition]
# A member notices a silent link after five seconds.
DETECTION_SECONDS = 9


@contextlib.contextmanager
def steady_fault(cluster, random):
    """Yields the members, with the former leader first. The fault may well stop the cluster."""
    leader = cluster.leader()
    members = sorted(random.sample(cluster.members, len(cluster.members)), key=lambda member: member is not leader)
    cluster.note("  %s leads" % leader)
    with contextlib.ExitStack() as stack:
        for victim in random.sample(members, random.randint(1, 2)):
            if random.random() < 0.5:
                stack.enter_context(faults.inject(cluster, random, random.choice(STEADY_FAULTS), [victim]))
            else:
                link = tuple(random.sample(random.choice([members, members[1:]]), 2))
                stack.enter_context(faults.cut(cluster, random, random.choice([[link], [link, link[::-1]]])))
        cluster.hold(DETECTION_SECONDS)
        yield members


def approval(cluster, *arguments):
    """The command's output if it has succeeded."""
    try:
        output = cluster.etcdctl([member for member in cluster.data_members if member.is_up()], *arguments)
    except Failed as refusal:
        return cluster.note("  refused %s: %s" % (" ".join(arguments), str(refusal).strip()[-300:]))
    cluster.note("  approved %s" % " ".join(arguments))
    return output


def check_writes(cluster):
    def writes(member):
        with contextlib.suppress(Failed):
            return member.is_up() and cluster.probe(member)
    cluster.wait("a write after an approved change", lambda: any(map(writes, cluster.data_members)), "approvals")


def approved_stops(cluster, random):
    with contextlib.ExitStack() as stopped, steady_fault(cluster, random) as members:
        for member in members:
            if approval(cluster, "member", "can-stop", member.name):
                stopped.enter_context(faults.kill(cluster, random, [member]))
                check_writes(cluster)


def approved_replacement(cluster, random):
    with steady_fault(cluster, random) as members:
        member = random.choice([members[0], *members])
        # A removed member exits.
        member.should_run = False
        if approval(cluster, "member", "replace", member.name, "--wait=false", "--force"):
            member.kill()
            check_writes(cluster)
    entry, = cluster.wait("the member list", lambda: [maintenance.listed(cluster, member)])
    member.should_run = bool(entry and entry.name)
    if not member.should_run:
        member.kill()
        maintenance.replace(cluster, member)


def approved_resize(cluster, random):
    with steady_fault(cluster, random):
        removed = []
        if output := approval(cluster, "cluster", "resize", str(len(cluster.members) - random.randint(1, 2)), "--wait=30s", "-w", "json"):
            removed = [member for member in cluster.members if member.name not in json.loads(output.splitlines()[0])["voters"]]
            for member in removed:
                member.kill()
            check_writes(cluster)
    joining.resize(cluster, len(cluster.members))
    for member in removed:
        member.machine.erase()
        member.start()
    joining.await_voters(cluster)


STEPS = [approved_stops, approved_replacement, approved_resize]
