"""Migrates a cluster with an aged store from Go etcd 3.5 and back, under load, with a snapshot transfer in each direction.

Each member has an ext4 file system of the size that docs/sizing.md gives for a migration, so this needs root and loop devices.
No kept store is deleted.
"""
import argparse
import contextlib
import os
import shutil
import subprocess
import threading
import time

import grpc

from support import bulk, originals
from support.clusters import Application, Cluster, ClusterMember, put_many
from support.lib import OURS, OURUTL, Client, Server, message, scratch, start_all, until

GO, GO_CTL, *_ = originals.programs("3.5")
DISK_FACTOR, WAL_BYTES, VALUE_BYTES = 4.5, 10**9, 30_000
LEASES, LEASE_SECONDS = 100, 10
BEGAN = time.monotonic()


def say(text):
    print("%4.0f s  %s" % (time.monotonic() - BEGAN, text), flush=True)


def command(*words):
    subprocess.run(words, check=True, capture_output=True)


def make_store(path, megabytes, rounds):
    member, count = Server(GO, flags=bulk.FLAGS + ["--unsafe-no-fsync", "--snapshot-count", "100"]), megabytes * 10**6 // VALUE_BYTES
    bulk.put_keys(member, range(count), b"v" * VALUE_BYTES)
    bulk.age(member, count, rounds)
    member.process.terminate()
    member.process.wait(600)
    shutil.move(member.data + "/member/snap/db", path)
    shutil.rmtree(member.data)


@contextlib.contextmanager
def disk(size):
    image, place = scratch("image"), scratch("disk")
    os.makedirs(place)
    command("truncate", "--size", str(size), image)
    command("mkfs.ext4", "-m", "0", image)
    device = subprocess.check_output(["losetup", "--find", "--show", "--direct-io=on", image], text=True).strip()
    try:
        command("mount", device, place)
        yield place
    finally:
        subprocess.run(["umount", "--lazy", place])
        command("losetup", "--detach", device)
        os.remove(image)


def start_cluster(cluster, store, places):
    """Go's restore copies the file page by page, so the store stays aged."""
    cluster.members = [ClusterMember(cluster, "m%d" % number, GO, data=place + "/data") for number, place in enumerate(places)]
    for member in cluster.members:
        command(GO_CTL, "snapshot", "restore", store, "--skip-hash-check", "--name", member.name, "--data-dir", member.data,
                "--initial-cluster", cluster.initial, "--initial-advertise-peer-urls", member.peer_url)
    start_all(cluster.members, 600)


def renew(cluster, ending):
    """Renews all leases at a third of their TTL, and fails over to the next member, as Go's client does."""
    requests, place = [message("LeaseKeepAliveRequest")(ID=lease + 1).SerializeToString() for lease in range(LEASES)], 0
    while not ending.is_set():
        with contextlib.closing(Client(cluster.members[place % 3].endpoint)) as client:
            try:
                list(client.channel.stream_stream("/etcdserverpb.Lease/LeaseKeepAlive")(iter(requests), timeout=2))
                ending.wait(LEASE_SECONDS / 3)
            except grpc.RpcError:
                place += 1
                ending.wait(0.1)


def replace(cluster, member, binary, needs_snapshot):
    member.process.terminate()
    member.process.wait(600)
    if needs_snapshot:
        # A leader keeps its log for 30 s after it has sent a snapshot.
        time.sleep(30)
        put_many(cluster.leader(), 16_000)
    if binary == GO:
        command(OURUTL, "migrate", "--data-dir", member.data, "--target-version", "3.5")
    member.binary, member.log = binary, scratch("log")
    member.start(wait=False)
    member.wait_ready(1800)
    transfers = member.tail(10**6).count("receiving database snapshot")
    say("%s runs %s after %d transfers" % (member.name, "Go etcd" if binary == GO else "etcd-swift", transfers))
    assert transfers or not needs_snapshot, cluster.tails()


def migrate(cluster, ending):
    for lease in range(LEASES):
        cluster.members[0].call("Lease/LeaseGrant", ID=lease + 1, TTL=LEASE_SECONDS)
    threading.Thread(target=renew, args=(cluster, ending), daemon=True).start()
    load = Application(cluster, pause=0.02)
    for binary in (OURS, GO):
        for member in cluster.members:
            replace(cluster, member, binary, needs_snapshot=member is cluster.members[0])
    load.stop()
    leases, lost = len(cluster.leader().call("Lease/LeaseLeases").leases), sum(len(load.lost(member)) for member in cluster.members)
    say("%d of %d leases are left; %d writes, %d lost, %d failed, longest wait %.1f s" % (leases, LEASES, load.count, lost, len(load.errors), load.gap))
    assert leases == LEASES and not lost and not load.errors, load.errors
    assert until(lambda: len({member.status().header.revision for member in cluster.members}) == 1)
    assert len({member.call("Maintenance/HashKV", timeout=600).hash for member in cluster.members}) == 1
    say("all members have the same hash")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, default=4000)
    parser.add_argument("--rounds", type=int, default=20, help="of aging")
    parser.add_argument("--store", default=scratch("aged"), help="keeps the aged store for later runs")
    options = parser.parse_args()
    if not os.path.exists(options.store):
        make_store(options.store, options.megabytes, options.rounds)
    size, ending = os.path.getsize(options.store), threading.Event()
    say("the store has %.2f GB" % (size / 1e9))
    with contextlib.ExitStack() as stack:
        places = [stack.enter_context(disk(int(DISK_FACTOR * size) + WAL_BYTES)) for _ in range(3)]
        cluster = Cluster([], bulk.FLAGS + ["--snapshot-count", "10000"])
        stack.callback(cluster.kill)
        stack.callback(ending.set)
        start_cluster(cluster, options.store, places)
        say("the Go cluster is up")
        migrate(cluster, ending)


if __name__ == "__main__":
    main()
