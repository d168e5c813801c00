"""Faults that end without an operator and destroy nothing durable, so that any combination of them must be safe.

A fault is a context manager that takes the cluster, a random number generator and the victims. The steps at the end apply them.
"""
import contextlib
import itertools
import signal

from harness import liveness, maintenance
from harness.machine import SYNC_MILLISECONDS


@contextlib.contextmanager
def kill(cluster, random, victims):
    cluster.supervise()
    for victim in victims:
        victim.process.kill()
    for victim in victims:
        victim.kill()
        if victim in cluster.members:
            victim.route(None, None)
    with cluster.halting(victims):
        yield
    for victim in victims:
        victim.start()


@contextlib.contextmanager
def shutdown(cluster, random, victims):
    for victim in victims:
        victim.stop()
    with kill(cluster, random, victims):
        yield


@contextlib.contextmanager
def power_loss(cluster, random, victims):
    # A slow disk widens the window in which a write that was acknowledged too early would be lost.
    with slow_disk(cluster, random, victims):
        cluster.hold(random.uniform(0.5, 1.5))
        for victim in victims:
            victim.process.send_signal(signal.SIGSTOP)
    with kill(cluster, random, victims):
        lost = [victim.machine.lose_power(lambda count: random.choice([0, random.randint(0, count)])) for victim in victims]
        cluster.note("  unsynced blocks lost: %s" % lost)
        yield


@contextlib.contextmanager
def pause(cluster, random, victims):
    for victim in victims:
        victim.process.send_signal(signal.SIGSTOP)
    with cluster.halting(victims):
        yield
    for victim in victims:
        victim.process.send_signal(signal.SIGCONT)


def partition(cluster, random, victims):
    others = [process for process in cluster.members + random.choice([[], cluster.fronts]) if process not in victims]
    return cut(cluster, random, [*itertools.product(victims, others), *itertools.product(others, victims)])


def one_way_partition(cluster, random, victims):
    sides = [victims, [member for member in cluster.members if member not in victims]]
    return cut(cluster, random, list(itertools.product(*random.sample(sides, 2))))


def broken_links(cluster, random, victims):
    links = [(victim, random.choice(cluster.members)) for victim in victims]
    return cut(cluster, random, links + [link[::-1] for link in links])


def cut(cluster, random, links):
    cluster.note("  cut " + " ".join("%s>%s" % link for link in links))
    return cluster.network.cut(links, delivers_late=random.random() < 0.5)


def hanging_disk(cluster, random, victims):
    return setting(victims, "hangs", True)


def full_disk(cluster, random, victims):
    return setting(victims, "is_full", True)


def slow_disk(cluster, random, victims):
    return setting(victims, "sync_milliseconds", random.choice([50, 150, 300]), SYNC_MILLISECONDS)


def clock_jump(cluster, random, victims):
    seconds = random.choice([-1, 1]) * random.choice([30, 3600, 86400])
    cluster.note("  by %d s" % seconds)
    return setting(victims, "clock_seconds", seconds)


@contextlib.contextmanager
def setting(victims, name, value, normal=0):
    for victim in victims:
        victim.machine.set(**{name: value})
    yield
    for victim in victims:
        victim.machine.set(**{name: normal})


FAULTS = [kill, shutdown, power_loss, pause, partition, one_way_partition, broken_links, hanging_disk, full_disk, slow_disk, clock_jump]


def inject(cluster, random, fault, victims):
    cluster.note("  %s of %s" % (fault.__name__, victims))
    return fault(cluster, random, victims)


def minority(cluster, random):
    """As many members as the cluster can lose, or fewer, but at least one. The leader is the most likely victim."""
    members, leader = random.sample(cluster.members, len(cluster.members)), cluster.leader()
    cluster.note("  %s leads" % leader)
    if random.random() < 0.5 or cluster.plan.targets_leader:
        members.sort(key=lambda member: member is not leader)
    if cluster.plan.targets_witness:
        members.sort(key=lambda member: not member.is_witness)
    return members[:random.randint(1, max(1, len(members) // 2))]


def in_minority(fault, cluster, random):
    """One fault in a minority, during which the others must serve."""
    victims = minority(cluster, random)
    # Raft does not guarantee progress while members disagree about who is reachable.
    is_tolerated = len(cluster.members) > 1 and fault not in (one_way_partition, broken_links)
    with inject(cluster, random, fault, victims):
        cluster.hold(random.choice(cluster.plan.fault_seconds))
        liveness.check_health(cluster, cluster.data_members)
        if is_tolerated and liveness.check_available_without(cluster, victims) and random.random() < 0.4:
            maintenance.compact_at(cluster, random, next(member for member in cluster.data_members if member not in victims))
        if fault is kill:
            liveness.check_cluster_health(cluster, victims)


def blackout(cluster, random):
    with inject(cluster, random, power_loss, cluster.members + random.choice([[], cluster.fronts])):
        cluster.hold(0.5)


def lost_quorum(cluster, random):
    victims = random.sample(cluster.members, len(cluster.members) // 2 + 1)
    with inject(cluster, random, random.choice([kill, pause, power_loss, hanging_disk, full_disk]), victims):
        cluster.hold(random.uniform(2, 6))
        liveness.check_health(cluster, cluster.data_members)


def proxy_fault(cluster, random):
    with inject(cluster, random, random.choice(FAULTS), random.sample(cluster.fronts, random.randint(1, len(cluster.fronts)))):
        cluster.hold(random.choice(cluster.plan.fault_seconds))
        maintenance.compact(cluster, random)


def storm(cluster, random):
    """Faults begin and end in quick succession, without regard for the quorum and without time to recover."""
    active = {}
    for _ in range(12):
        victim = random.choice(cluster.members * 2 + cluster.fronts)
        if victim in active:
            cluster.note("  the fault of %s ends" % victim)
            active.pop(victim).close()
            continue
        fault = random.choice(FAULTS)
        # A process that is still starting may refuse to run on a full disk.
        victim.may_exit |= fault is full_disk
        active[victim] = contextlib.ExitStack()
        active[victim].enter_context(inject(cluster, random, fault, [victim]))
        cluster.hold(random.uniform(0.1, 2))
    for fault in active.values():
        fault.close()


def blackout_without_fsync(cluster, random):
    """Outside of the fault model, to show that the checks notice a missing fsync."""
    with setting(cluster.members, "ignores_sync", True):
        cluster.write_many(cluster.members[0], 50)
        with kill(cluster, random, cluster.members):
            for member in cluster.members:
                member.machine.lose_power(lambda count: 0)
