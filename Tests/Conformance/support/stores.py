"""What the scripts on data that changes hands share: a history with everything in it, its hashes, and servers that start from the files of others."""
from support.lib import *

V3 = {"ETCDCTL_API": "3"}


def fill(client):
    """History with everything in it: overwrites, deletes, leases, transactions, a compaction, an alarm."""
    lease = client.call("Lease/LeaseGrant", ID=77, TTL=100000)
    for i in range(300):
        client.call("KV/Put", key=b"k%03d" % (i % 90), value=b"v%d" % i * (1 + i % 50), lease=77 if i % 11 == 0 else 0)
        if i % 13 == 0:
            client.call("KV/DeleteRange", key=b"k%03d" % ((i * 7) % 90))
        if i % 17 == 0:
            txn = message("TxnRequest")()
            txn.success.add().request_put.CopyFrom(message("PutRequest")(key=b"t1", value=b"%d" % i))
            txn.success.add().request_delete_range.CopyFrom(message("DeleteRangeRequest")(key=b"k", range_end=b"k02"))
            txn.success.add().request_put.CopyFrom(message("PutRequest")(key=b"t2", value=b"%d" % i))
            client.call("KV/Txn", txn)
    client.call("KV/Compact", revision=150, physical=True)
    client.call("KV/Put", key=b"big", value=b"B" * 1000000)
    for i in range(40):
        client.call("KV/Put", key=b"tail%d" % i, value=b"x")
    client.call("Maintenance/Alarm", action=1, alarm=1)
    client.call("Maintenance/Alarm", action=2, alarm=1)
    return lease


def hashes(client, at=0):
    reply = client.call("Maintenance/HashKV", revision=at)
    return reply.hash, reply.compact_revision, reply.header.revision if at == 0 else at


def contents(client):
    reply = client.call("KV/Range", key=b"\x00", range_end=b"\x00")
    return [(kv.key, kv.value, kv.create_revision, kv.mod_revision, kv.version, kv.lease) for kv in reply.kvs]


def same(score, name, before, after):
    score.equal(name + ": HashKV", before[0], after[0])
    score.check(name + ": contents", before[1] == after[1])


def state(client):
    return hashes(client), contents(client)


def restore(ctl, file, name, *flags):
    """Keeps the revisions, as Go's tools do, so that the result can be compared with its source."""
    data = scratch("restored")
    peer = free_port()
    if ctl in (OURCTL, OURUTL):
        flags = ("--bump-revision=0", *flags)
    code, out, err = run([ctl, "snapshot", "restore", file, "--data-dir", data, "--name", name,
                          "--initial-cluster", "%s=http://127.0.0.1:%d" % (name, peer),
                          "--initial-advertise-peer-urls", "http://127.0.0.1:%d" % peer, *flags], env=V3)
    return code, data, peer, out + err


def restored_server(binary, data, peer, name, flags=()):
    server = Server.__new__(Server)
    server.binary, server.name, server.data, server.flags, server.env = binary, name, data, list(flags), None
    server.client, server.peer, server.log, server.process = free_port(), peer, scratch("log"), None
    return server.start()


def handed(server, binary, env=None):
    """The data directory, name and ports of a stopped server, started with another program."""
    other = Server.__new__(Server)
    other.__dict__.update(server.__dict__)
    other.binary, other.env, other.log = binary, env, scratch("log")
    return other.start()
