"""Deletions that a member writes over many turns: clients, watchers and Go members see them as those of Go etcd.

usage: large_deletions.py [part ...]
"""
import base64
import functools
import json
import os
import urllib.request

from support import bulk
from support.clusters import Cluster
from support.lib import GO, OURS, Client, Score, Server, message, need

need(GO, "Debian's etcd-server")
# A member deletes 2,000 keys in one step.
KEYS = 15_000
# Go etcd 3.4 copies its whole read buffer for the previous pair of each event. Fewer garbage collections halve that time.
os.environ["GOGC"] = "1000"


def fill(member):
    client = Client(member.endpoint)
    client.call = functools.partial(client.call, timeout=120)
    client.call("Lease/LeaseGrant", ID=1, TTL=600)
    bulk.put_keys(member, range(0, KEYS, 2), value=b"leased", lease=1)
    bulk.put_keys(member, range(1, KEYS, 2), value=b"free")
    return client


def anonymous(reply):
    reply.header.cluster_id = reply.header.member_id = reply.header.raft_term = 0
    return reply


def delete_and_write(client):
    """The replies to deletions that overlap, and to what follows each of them at once."""
    operation, put, delete, get = (message(name) for name in ("RequestOp", "PutRequest", "DeleteRangeRequest", "RangeRequest"))
    replies = [
        client.call("KV/DeleteRange", key=bulk.key(0), range_end=bulk.key(3000), prev_kv=True),
        client.call("KV/Txn", success=[
            operation(request_delete_range=delete(key=bulk.key(3000), range_end=bulk.key(6000))),
            operation(request_put=put(key=bulk.key(2998), value=b"again", prev_kv=True)),
            operation(request_range=get(key=b"k", range_end=b"l", limit=3))]),
        client.call("Lease/LeaseRevoke", ID=1),
        client.call("KV/Put", key=bulk.key(KEYS - 2), value=b"again", prev_kv=True),
        client.call("KV/Range", key=b"k", range_end=b"l", limit=3, sort_order=2),
    ]
    replies += [client.call("KV/Range", key=b"k", range_end=b"l", limit=5, revision=reply.header.revision) for reply in replies]
    return [anonymous(reply) for reply in replies]


def watch(client, **fields):
    stream = client.stream("Watch/Watch", iter([message("WatchRequest")(create_request=message("WatchCreateRequest")(**fields))]), timeout=400)
    assert next(stream).created
    return stream


def events(stream, last):
    """All events up to revision `last`."""
    found = []
    for reply in stream:
        found += reply.events
        if reply.canceled or found and found[-1].kv.mod_revision == last and not reply.fragment:
            return found


def beside_go(score):
    results = []
    for program in (OURS, GO):
        server = Server(program, flags=bulk.FLAGS)
        client = fill(server)
        first = client.call("KV/Range", key=b"k").header.revision + 1
        watches = {"one key": watch(client, key=bulk.key(KEYS - 2)), "all keys": watch(client, key=b"k", range_end=b"l"),
                   "with previous pairs": watch(client, key=b"k", range_end=b"l", prev_kv=True, fragment=True)}
        result = dict(enumerate(delete_and_write(client)))
        watches["from the past"] = watch(client, key=bulk.key(5000), range_end=b"l", start_revision=first)
        result.update({name: events(stream, first + 3) for name, stream in watches.items()})
        result["hash"] = client.call("Maintenance/HashKV").hash
        request = {"key": base64.b64encode(b"k").decode(), "range_end": base64.b64encode(b"l").decode(), "prev_kv": True}
        with urllib.request.urlopen(server.url + "/v3/kv/deleterange", json.dumps(request).encode(), timeout=180) as reply:
            result["JSON"] = [(name, field) for name, field in json.load(reply).items() if name != "header"]
        results.append(result)
    for name, ours in results[0].items():
        score.check("the same as Go etcd: %s" % name, ours == results[1][name], "%.300s against %.300s" % (ours, results[1][name]))


def json_watcher(score):
    """A revision of several hundred kB is printed over several turns, and the next one waits behind it."""
    results = []
    for program in (OURS, GO):
        server = Server(program, flags=bulk.FLAGS)
        client = fill(server)
        create = {"create_request": {"key": base64.b64encode(b"k").decode(), "range_end": base64.b64encode(b"l").decode(), "prev_kv": True}}
        with urllib.request.urlopen(server.url + "/v3/watch", json.dumps(create).encode(), timeout=180) as lines:
            assert json.loads(lines.readline())["result"]["created"]
            client.call("KV/DeleteRange", key=b"k", range_end=b"l")
            client.call("KV/Put", key=b"k", value=b"after")
            found = []
            while len(found) <= KEYS:
                found += json.loads(lines.readline())["result"]["events"]
        results.append(found)
    score.check("a JSON watcher gets the same as from Go etcd", results[0] == results[1], "%.300s against %.300s" % tuple(results))


def with_go_member(score):
    cluster = Cluster([OURS, OURS, GO], bulk.FLAGS + ["--heartbeat-interval", "500", "--election-timeout", "5000"])
    delete_and_write(fill(cluster.members[0]))
    score.check("all members have the same rows", cluster.is_equal())


def keys_of_lease(score):
    """Whoever leads, and whoever is asked."""
    cluster = Cluster([OURS, OURS, GO], bulk.FLAGS + ["--heartbeat-interval", "500", "--election-timeout", "5000"])
    fill(cluster.members[0])
    for leader in (cluster.members[0], cluster.members[2]):
        cluster.lead(leader)
        replies = [member.call("Lease/LeaseTimeToLive", ID=1, keys=True) for member in cluster.members]
        score.equal("all members list the keys of a lease", [(reply.grantedTTL, sorted(reply.keys)) for reply in replies],
                    [(600, [bulk.key(number) for number in range(0, KEYS, 2)])] * 3)
        score.equal("each under its own header", len({reply.header.member_id for reply in replies}), 3)


def interrupted(score):
    for end in (Server.kill, Server.stop):
        server = Server(OURS, flags=bulk.FLAGS)
        bulk.put_keys(server, range(4 * KEYS))
        client = Client(server.endpoint)
        client.call("KV/DeleteRange", key=b"k", range_end=b"l")
        revision = client.call("KV/Put", key=bulk.key(4 * KEYS - 1), value=b"again").header.revision
        end(server)
        client = Client(server.start().endpoint)
        now, before = (client.call("KV/Range", key=b"k", range_end=b"l", limit=1, revision=at) for at in (0, revision - 2))
        score.equal("after a %s, the deletion and the put are there" % end.__name__,
                    (now.header.revision, now.count, now.kvs[0].version, before.count), (revision, 1, 1, 4 * KEYS))


def large_reply(score):
    server = Server(OURS, flags=bulk.FLAGS)
    bulk.put_keys(server, range(70), value=b"v" * 1_000_000)
    reply = Client(server.endpoint).call("KV/DeleteRange", key=b"k", range_end=b"l", prev_kv=True, timeout=180)
    score.equal("70 MB of previous pairs", (reply.deleted, [len(pair.value) for pair in reply.prev_kvs]), (70, [1_000_000] * 70))


Score("large_deletions").run([beside_go, json_watcher, with_go_member, keys_of_lease, interrupted, large_reply])
