"""Mistakes of operators and applications, which the cluster must refuse or be able to undo."""
import contextlib
import re

from harness import joining, maintenance
from harness.connection import Failed
from harness.history import PREFIX, Violation
from harness.processes import Member

# Outside of PREFIX, because the tools' writes are not in the history.
SPARE = {"key": b"spare/", "range_end": b"spare0"}


def refused_transaction(cluster, random):
    """A transaction writes, and then reads a compacted revision. The write must not appear, even on a member that replays the log later."""
    key, member = (PREFIX + "refused").encode(), cluster.members[0]
    # The compaction may stay ten revisions behind, and must remove revision 1.
    cluster.wait("twelve revisions", lambda: cluster.history.log.revision >= 12)
    maintenance.compact_at(cluster, random, member)

    def is_refused():
        try:
            cluster.call(member, "KV/Txn", success=[{"request_put": {"key": key}}, {"request_range": {"key": key, "revision": 1}}])
        except Failed as error:
            if "has been compacted" in str(error):
                return True
            raise
        raise Violation("linearizability", "a transaction read a compacted revision")
    cluster.wait("the refusal of a transaction", is_refused)
    if cluster.plan.joins:
        joining.lost_volume(cluster, random)
    else:
        maintenance.add_and_remove_member(cluster, random)


def unannounced_members(cluster, random):
    """The operator grows the cluster by starting more members with a longer list. They must not bootstrap a second cluster."""
    newcomers = [Member(cluster, "new%d" % number, cluster.binary) for number in range(len(cluster.members) + 1)]
    initial = ",".join("%s=%s" % (member.name, member.peer_url) for member in cluster.members + newcomers)
    for member in newcomers:
        member.start("--initial-cluster", initial)
        member.should_run = False

    def have_exited():
        with contextlib.suppress(Failed):
            cluster.call(newcomers[0], "KV/Put", caller=None, key=b"foreign")
            raise Violation("linearizability", "a second cluster accepts writes")
        return not any(member.is_up() for member in newcomers)
    cluster.wait("the newcomers to exit", have_exited)


def deletion_loop(cluster, random):
    good, revision = write_spare_keys(cluster, b"good")
    for key in good:
        cluster.wait("a deletion", lambda: cluster.call(cluster.members[0], "KV/DeleteRange", key=key))
    undelete(cluster, random, good, [], ["--rev", revision])


def bad_deployment(cluster, random):
    good, revision = write_spare_keys(cluster, b"good")
    cluster.wait("a deletion", lambda: cluster.call(cluster.members[0], "KV/DeleteRange", **SPARE))
    write_spare_keys(cluster, b"bad")
    undelete(cluster, random, good, ["--rev", revision], ["--overwrite"])


def write_spare_keys(cluster, value):
    pairs = {b"spare/%d" % number: value for number in range(8)}
    puts = [{"request_put": {"key": key, "value": value}} for key in pairs]
    return pairs, cluster.wait("a write", lambda: cluster.call(cluster.members[0], "KV/Txn", success=puts)).header.revision


def undelete(cluster, random, expected, flags, further_flags):
    """The command must restore the keys, or name the further flag that does."""
    member = random.choice(cluster.data_members)

    def run(*arguments):
        output = cluster.wait("undelete", lambda: cluster.etcdctl([member], "undelete", "spare/", *arguments))
        found = cluster.wait("the restored keys", lambda: cluster.call(member, "KV/Range", **SPARE)).kvs
        return {pair.key: pair.value for pair in found} == expected, output
    is_restored, output = run(*flags)
    if not is_restored and re.search(further_flags[0] + r"\b", output):
        is_restored, output = run(*flags, *further_flags)
    if not is_restored:
        raise Violation("tools", "undelete left keys missing or wrong: " + output)
