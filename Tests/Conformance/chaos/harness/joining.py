"""Steps for clusters that run with `--join`, where nobody adds, promotes or removes members by hand."""
import json
import subprocess

from harness import faults, liveness, maintenance
from harness.connection import Failed
from harness.history import Violation
from harness.processes import Member
from support import damage


def await_voters(cluster):
    def is_settled():
        entries = cluster.call(cluster.members[0], "Cluster/MemberList", linearizable=True).members
        found = {(entry.ID, *entry.peerURLs) for entry in entries if not entry.isLearner}
        if found != {(cluster.call(member, "Maintenance/Status").header.member_id, member.peer_url) for member in cluster.members}:
            raise Failed(cluster.etcdctl(cluster.members, "cluster", "status"))
        return True
    cluster.wait("the voters to be %s" % cluster.members, is_settled)


def lose_volume(cluster, random, is_new_machine):
    member = random.choice(cluster.members)
    member.kill()
    if not liveness.check_available_without(cluster, [member]):
        return member.start()
    cluster.note("  at %s" % member)
    member.machine.erase()
    if is_new_machine:
        member.name += "n"
        member.advertise_anew()
    member.start()
    # The rejoin is interrupted at a random point.
    cluster.hold(random.uniform(0, 6))
    with faults.kill(cluster, random, [random.choice(cluster.members)]):
        cluster.hold(0.5)
    await_voters(cluster)


def lost_volume(cluster, random):
    lose_volume(cluster, random, is_new_machine=False)


def lost_machine(cluster, random):
    lose_volume(cluster, random, is_new_machine=True)


def new_addresses(cluster, random):
    moved = random.sample(cluster.members, random.randint(1, len(cluster.members)))
    # The proxies have a list of URLs in place of a DNS name, so they need the new one if no address stays.
    with faults.kill(cluster, random, moved + (cluster.fronts if len(moved) == len(cluster.members) else [])):
        for member in moved:
            member.advertise_anew()
    await_voters(cluster)


def resize(cluster, size):
    cluster.wait("a resize to %d" % size, lambda: cluster.etcdctl(cluster.members, "cluster", "resize", size))


def grow_and_shrink(cluster, random):
    # The lowest priority and the longest names make these the members that leave again.
    extra = [Member(cluster, "temporary-member-%d" % number, cluster.binary, ["--leader-priority", "0"]) for number in range(2)]
    resize(cluster, len(cluster.members) + 2)
    former, cluster.members = cluster.members, cluster.members + extra
    for member in extra:
        member.start()
    await_voters(cluster)
    maintenance.compare_copies(cluster, random)
    cluster.members = former
    if random.random() < 0.5:
        extra[0].kill()
    resize(cluster, len(former))
    await_voters(cluster)
    for member in extra:
        member.kill()


def cloned_volume(cluster, random):
    member, twin = random.choice(cluster.members), Member(cluster, "twin", cluster.binary)
    with damage.frozen(member):
        subprocess.run(["cp", "-aT", "--sparse=always", member.data, twin.data], check=True)
    # A clone that gets no reply in time starts as a member that has moved. It then lacks entries, and exits if its repair times out too.
    twin.may_exit, first_note = True, len(cluster.timeline)
    twin.start()
    cluster.wait("the clone of %s to stand by" % member, lambda: any(
        entry["subject"] == "standby" for entry in json.loads(cluster.etcdctl(cluster.members, "cluster", "status", "-w", "json"))["plan"]))
    twin.kill()
    exits = sum("twin exited" in note for note in cluster.timeline[first_note:])
    if exits > twin.log_text().count("It was not repaired"):
        raise Violation("crashes", "the clone of %s exited without a failed repair" % member)
    if list(member.machine.volume.glob("removed.*")):
        raise Violation("copies", "%s has set its data aside in favor of a clone" % member)
    await_voters(cluster)


STEPS = [lost_volume, lost_machine, new_addresses, grow_and_shrink, cloned_volume]
