"""The formats of Go etcd 3.8: Raft snapshots without the v2 tree, and data directories without .snap files.

usage: formats_of_38.py [part ...]

A relay removes the tree from snapshots, and `etcdutl migrate` provides the bbolt store. Only `go_directory` and `go_leader` need GO_ETCD_37.
"""
import glob
import json
import os
import shutil

from support import logfiles, originals
from support.clusters import STEADY, Cluster, ClusterMember, put_many
from support.damage import snap_directory, store_path, wal_directory
from support.lib import OURS, OURUTL, Client, Score, Server, free_port, message, run, scratch, until
from support.proxies import ask
from support.snapshot_relay import SnapshotRelay
from support.witnesses import WitnessCluster, files_of, log_of

SHORT_LOG: list[str] = STEADY + ["--snapshot-count", "20", "--snapshot-catchup-entries", "5", "--strict-reconfig-check=false"]
AT_37: list[str] = SHORT_LOG + ["--preferred-cluster-version", "3.7"]
SECRET: bytes = b"not for the witness"


def members_of(member: ClusterMember) -> list:
    return sorted(member.call("Cluster/MemberList").members, key=lambda found: found.ID)


def add_learner(cluster: Cluster) -> int:
    """Adds a learner that never starts, and returns its ID."""
    request = message("MemberAddRequest")(peerURLs=[f"http://127.0.0.1:{free_port()}"], isLearner=True)
    return cluster.added_id(request)


def remove(cluster: Cluster, member_id: int) -> None:
    cluster.retry("Cluster/MemberRemove", message("MemberRemoveRequest")(ID=member_id))


def leave_behind(cluster: Cluster, member: ClusterMember) -> None:
    """Stops a follower, changes the members, and writes until the leader's log no longer has the follower's next entry."""
    cluster.lead(cluster.members[0])
    assert until(lambda: "not_decided" not in member.get("/version")), member.tail()
    member.stop()
    remove(cluster, add_learner(cluster))
    add_learner(cluster)
    for _ in range(4):
        put_many(cluster.members[0], 25)


def check_caught_up(score: Score, name: str, cluster: Cluster, member: ClusterMember) -> None:
    written: int = cluster.retry("KV/Put", message("PutRequest")(key=b"last")).header.revision
    score.equal(f"{name}: it serves the last write", member.call("KV/Range", key=b"last").kvs[0].mod_revision, written)
    score.equal(f"{name}: the members", members_of(member), members_of(cluster.members[0]))
    score.equal(f"{name}: the cluster version", member.get("/version").split('"etcdcluster"')[1][:8], ':"3.7.0"')
    score.check(f"{name}: the keys are equal", cluster.is_equal())


def check_restart_and_leading(score: Score, cluster: Cluster, member: ClusterMember) -> None:
    member.kill()
    member.start()
    check_caught_up(score, "after a restart", cluster, member)
    # Raft must have the same configuration as the member list, or these changes would fail or be applied differently.
    cluster.lead(member)
    for learner in [found.ID for found in members_of(member) if found.isLearner]:
        remove(cluster, learner)
    add_learner(cluster)
    check_caught_up(score, "as the leader", cluster, member)


def snapshot(score: Score) -> None:
    cluster: Cluster = Cluster([OURS] * 3, AT_37)
    member: ClusterMember = cluster.members[2]
    lost: bytes = b'"id":%d' % cluster.members[1].member_id
    leave_behind(cluster, member)
    relay: SnapshotRelay = SnapshotRelay(member)
    relay.change_store = lambda store: store.replace(lost, lost[:-1] + b"x")
    member.start(wait=False)
    score.check("a store with a damaged member is refused", until(lambda: "in the store cannot be read" in log_of(member)))
    relay.change_store = lambda store: store
    member.wait_ready()
    check_caught_up(score, "after the snapshot", cluster, member)
    check_restart_and_leading(score, cluster, member)


def v2_keys(score: Score) -> None:
    cluster: Cluster = Cluster([OURS] * 3, SHORT_LOG)
    member: ClusterMember = cluster.members[2]
    assert until(lambda: ask(member.client, "PUT", "/v2/keys/kept?value=1").status in (200, 201))
    leave_behind(cluster, member)
    relay: SnapshotRelay = SnapshotRelay(member)
    for name in ("after the snapshot", "after a restart"):
        member.start()
        score.equal(f"{name}: the v2 key is there", ask(member.client, "GET", "/v2/keys/kept?quorum=true").status, 200)
        score.equal(f"{name}: the members", members_of(member), members_of(cluster.members[0]))
        member.kill()
    score.check("the log warns of missed v2 writes", relay.snapshots and "keeps its own v2 keys" in log_of(member))


def check_witness(score: Score, cluster: WitnessCluster) -> None:
    member: ClusterMember = cluster.witness
    cluster.members[0].call("KV/Put", key=b"secret", value=SECRET)
    leave_behind(cluster, member)
    relay: SnapshotRelay = SnapshotRelay(member)
    for name in ("after the snapshot", "after a restart"):
        member.start()
        score.check(f"{name}: the members", until(lambda: member_ids(member) == member_ids(cluster.members[0])) and relay.snapshots)
        member.kill()
    for path in files_of(member):
        with open(path, "rb") as file:
            score.check(f"{path} holds no keys", SECRET not in file.read() and not path.endswith(".db"))
    member.start()
    cluster.members[1].kill()
    score.check("it completes the quorum", cluster.retry("KV/Put", message("PutRequest")(key=b"last")))


def member_ids(member: ClusterMember) -> list[int]:
    return [found["id"] for found in json.loads(ask(member.peer, "GET", "/members").body)]


def witness(score: Score) -> None:
    check_witness(score, WitnessCluster(flags=AT_37))


# Data directories

def snap_files(member: ClusterMember) -> list[str]:
    return glob.glob(snap_directory(member) + "/*.snap")


def without_early_log(cluster: Cluster) -> ClusterMember:
    """Returns a stopped member whose WAL begins at a leader's snapshot, and whose store is ahead of that by two membership changes."""
    member: ClusterMember = cluster.members[2]
    leave_behind(cluster, member)
    member.flags += ["--snapshot-count", "10000"]
    member.start()
    remove(cluster, next(found.ID for found in members_of(member) if found.isLearner))
    add_learner(cluster)
    member.call("KV/Put", key=b"last")
    member.stop()
    return member


def convert_store(member: ClusterMember, version: str) -> None:
    """Makes the store a bbolt file, but leaves the WAL as it is, without the snapshot that `migrate` adds."""
    copy: str = scratch("copy")
    shutil.copytree(member.data, copy)
    code, _, error = run([OURUTL, "migrate", "--data-dir", copy, "--target-version", version])
    assert code == 0, error
    shutil.copy(copy + "/member/snap/db", store_path(member))


def as_go_leaves_it(member: ClusterMember) -> None:
    """Without .snap files, and without the file that would let the member repair itself from another one."""
    for path in snap_files(member) + glob.glob(member.data + "/member/peers"):
        os.remove(path)


def record_voters(member: ClusterMember, voters: list[int]) -> None:
    """Adds the Raft configuration to the WAL's snapshot records, as Go etcd writes it."""
    encoded: bytes = message("ConfState")(voters=voters).SerializeToString()
    logfiles.rewrite(member.data, lambda data: data, lambda data: data + bytes([3 << 3 | 2, len(encoded)]) + encoded)


def check_refused(score: Score, name: str, member: ClusterMember, text: str) -> None:
    member.start(wait=False)
    score.check(name, member.process.wait(60) != 0 and text in member.tail(3) and not snap_files(member), member.tail(3))


def check_tools(score: Score, member: ClusterMember) -> None:
    copy: str = scratch("copy")
    shutil.copytree(member.data, copy)
    backup: str = scratch("backup")
    for words in (["check", "v2store"], ["backup", "--backup-dir", backup], ["migrate", "--target-version", "3.7"]):
        code, _, error = run([OURUTL, *words, "--data-dir", copy])
        score.check(f"etcdutl {words[0]}", code == 0, error)
    score.check("the migrated copy has a snapshot file", glob.glob(copy + "/member/snap/*.snap"))
    restored: Server = Server(OURS, data=backup, flags=["--force-new-cluster"])
    score.equal("the backup has the keys", Client(restored.endpoint).call("KV/Range", key=b"last").count, 1)
    restored.kill()


def check_directory(score: Score, cluster: Cluster, member: ClusterMember) -> None:
    check_tools(score, member)
    member.binary = OURS
    member.start()
    check_caught_up(score, "without .snap files", cluster, member)
    check_restart_and_leading(score, cluster, member)


def directory(score: Score) -> None:
    cluster: Cluster = Cluster([OURS] * 3, AT_37)
    voters: list[int] = [member.member_id for member in cluster.members]
    member: ClusterMember = without_early_log(cluster)
    intact: str = scratch("intact")
    shutil.copytree(member.data, intact)
    as_go_leaves_it(member)
    check_refused(score, "beside our own store, a missing .snap file is damage", member, "log is damaged")
    shutil.rmtree(member.data)
    shutil.copytree(intact, member.data)
    convert_store(member, "3.7")
    as_go_leaves_it(member)
    record_voters(member, voters + [7])
    check_refused(score, "a store that lacks a member of the recorded configuration", member, "but the Raft configuration has")
    shutil.copytree(intact + "/member/wal", wal_directory(member), dirs_exist_ok=True)
    record_voters(member, voters)
    check_directory(score, cluster, member)


def earlier_directory(score: Score) -> None:
    """Before cluster version 3.6 the missing file may have held v2 keys."""
    member: ClusterMember = without_early_log(Cluster([OURS] * 3, SHORT_LOG))
    convert_store(member, "3.5")
    as_go_leaves_it(member)
    check_refused(score, "the start is refused", member, "log is damaged")
    score.check("so is `check v2store`", run([OURUTL, "check", "v2store", "--data-dir", member.data])[0] != 0)


def go_directory(score: Score) -> None:
    """Go etcd 3.7 saves the snapshot of a 3.8 leader as a .snap file without a tree."""
    for has_file in (False, True):
        cluster: Cluster = Cluster([originals.programs("3.7")[0]] * 3, SHORT_LOG)
        cluster.lead(cluster.members[0])
        cluster.members[2].stop()
        relay: SnapshotRelay = SnapshotRelay(cluster.members[2])
        cluster.members[2].start()
        member: ClusterMember = without_early_log(cluster)
        assert relay.snapshots
        if not has_file:
            as_go_leaves_it(member)
        check_directory(score, cluster, member)
        cluster.kill()


def go_leader(score: Score) -> None:
    """A Go leader sends its whole store to the witness."""
    check_witness(score, WitnessCluster([originals.programs("3.7")[0]] * 2, flags=SHORT_LOG))


if __name__ == "__main__":
    Score("formats_of_38").run([snapshot, v2_keys, witness, directory, earlier_directory], also={"go_directory": go_directory, "go_leader": go_leader})
