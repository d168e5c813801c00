"""What members do for proxies with tenants: usage, compaction records and token lookup. `LedgerRoute.swift` describes the messages.

usage: tenant_ledger.py [CASE ...]
"""
import json
import pathlib
import random
import shlex
import urllib.request

import grpc

from support.callers import Refused, failure_of, fronts
from support.clusters import STEADY, Cluster, put_many
from support.lib import OURCTL, OURS, Client, Score, Server, free_port, run, scratch, until
from support.pki_files import certificate_files
from support.readonly_fronts import enable_users

FAST = ["--unsafe-no-fsync", "--bcrypt-cost=4"]
COMPACTED = (11, "etcdserver: mvcc: required revision has been compacted")


def encoded(item):
    if isinstance(item, int):
        item %= 1 << 64
        return bytes([item]) if item < 128 else bytes([item & 127 | 128]) + encoded(item >> 7)
    if isinstance(item, tuple):
        return b"".join(map(encoded, item))
    return encoded(len(item)) + (item if isinstance(item, bytes) else encoded(tuple(item)))


def numbers(reply):
    number = shift = 0
    for byte in reply:
        number, shift = number | (byte & 127) << shift, shift + 7
        if byte < 128:
            yield number
            number = shift = 0


def under(prefix):
    return {"key": prefix, "range_end": prefix[:-1] + bytes([prefix[-1] + 1])}


class Ledger(Client):
    def send(self, name, *fields, metadata=()):
        try:
            return self.channel.unary_unary("/tenants/" + name)(encoded(fields), timeout=60, metadata=metadata, wait_for_ready=True)
        except grpc.RpcError as error:
            raise Refused(error.code().value[0], error.details()) from None

    def measure(self, prefixes, keys=(), tag=7):
        """The store's compacted revision, (bytes, keys, leases, record) of each prefix once it is scanned, and the value sizes."""
        def scanned():
            reply = numbers(self.send("usage", [(prefix, tag) for prefix in prefixes], list(keys)))
            _, compacted = next(reply), next(reply)
            usages = [next(reply) and tuple(next(reply) for _ in range(4)) for _ in prefixes]
            return all(usages) and (compacted, usages, [size - 1 if size else None for size in reply])
        return until(scanned)

    def compact(self, prefix, revision, among=(), user=b""):
        return failure_of(self.send, "compact", prefix, revision, user, list(among))

    def put(self, key, value=b"", **fields):
        return self.call("KV/Put", key=key, value=value, **fields).header.revision

    def records(self):
        return [pair.key[12:-20] for pair in self.call("KV/Range", **under(b"\0tenants/")).kvs]

    def agrees(self, score, name, prefixes):
        measured = [usage[:2] for usage in self.measure(prefixes)[1]]
        listed = [self.call("KV/Range", **under(prefix)).kvs for prefix in prefixes]
        score.equal(name, measured, [(sum(len(pair.key) + len(pair.value) for pair in pairs), len(pairs)) for pairs in listed])


def usage(score):
    ledger, dice = Ledger(Server(OURS, flags=FAST + ["--max-txn-ops=10000"]).endpoint), random.Random(1)
    prefixes = [b"/a/", b"/a/1", b"/a/11", b"/b/"]
    for lease in (7 << 32 | 1, 8 << 32 | 1, -5):
        ledger.call("Lease/LeaseGrant", ID=lease, TTL=600)
    ledger.call("KV/Txn", success=[{"request_put": {"key": b"/a/%d" % n, "value": b"v" * (n % 50)}} for n in range(6000)])
    ledger.agrees(score, "the first scan of nested prefixes", prefixes)
    for _ in range(200):
        key = b"/%c/%d" % (dice.choice(b"abc"), dice.randrange(30))
        if dice.random() < 0.3:
            ledger.call("KV/DeleteRange", key=key)
        else:
            revision = ledger.put(key, bytes(dice.randrange(3000)), lease=dice.choice([0, 8 << 32 | 1]))
    ledger.call("KV/Compact", revision=revision, physical=True)
    ledger.call("Maintenance/Defragment")
    ledger.agrees(score, "writes, a compaction and a defragmentation", prefixes)
    score.equal("value sizes", ledger.measure([], [b"/a/49", b"/none", b"/a/50"] * 300)[2], [49, None, 0] * 300)
    ledger.call("KV/DeleteRange", key=b"/a/115", range_end=b"/a0")
    ledger.put(b"/a/999", b"again")
    ledger.call("Lease/LeaseRevoke", ID=8 << 32 | 1)
    ledger.agrees(score, "a large deletion and a revocation", prefixes)
    ledger.call("Lease/LeaseGrant", ID=7 << 32 | 2, TTL=600)
    score.equal("leases by tag", [ledger.measure([b"/a/"], tag=tag)[1][0][2] for tag in (7, 8, -1)], [2, 0, 1])
    score.equal("4 MiB of keys", ledger.measure([], [bytes(4096)] * 1024)[2], [None] * 1024)
    many = [b"/many/%d/" % n for n in range(300)]
    score.check("all prefixes are registered", until(lambda: ledger.measure(many) and set(ledger.records()) == set(many + prefixes)))
    for name, fields in {"no fields": (), "a huge count": (-1,), "a truncated list": (5,), "an empty prefix": ([(b"", 0)], []),
                         "the records' prefix": ([(b"\0t", 0)], []), "a long prefix": ([(b"p" * 257, 0)], []), "many keys": ([], [b"k"] * 1025)}.items():
        score.equal(name + " is invalid", failure_of(ledger.send, "usage", *fields)[0], 3)
    score.equal("an oversized request", failure_of(ledger.send, "user", bytes(9 << 20))[0], 8)


def compaction(score):
    cluster = Cluster([OURS] * 2, flags=FAST + list(STEADY))
    cluster.leader()
    one, other = (Ledger(member.endpoint) for member in cluster.members)
    listed = [b"/a/", b"/b/", b"/unused/"]

    def compacted_after(prefix, revision):
        assert one.compact(prefix, revision, listed) == (0, "")
        return other.measure([])[0]

    for key in (b"/a/k", b"/b/k", b"/other/k", b"/no tenant"):
        one.put(key)
    other.measure([b"/other/"])
    assert until(one.records)
    at = [one.put(b"/a/k") for _ in range(9)]
    score.equal("a tenant that never compacted holds the store back", compacted_after(b"/a/", at[2]), 0)
    score.equal("every member has the record", other.measure([b"/a/"])[1][0][3], at[2])
    score.equal("a record only rises", [other.compact(b"/a/", revision) for revision in (at[2], at[1], 0, -1)], [COMPACTED] * 4)
    score.equal("a future revision", one.compact(b"/a/", (1 << 63) - 1), (11, "etcdserver: mvcc: required revision is a future revision"))
    score.equal("a tenant of another file holds the store back", compacted_after(b"/b/", at[3]), 0)
    score.equal("the store follows the lowest record", compacted_after(b"/other/", at[0]), at[0])
    one.call("KV/DeleteRange", key=b"/other/k")
    one.call("KV/DeleteRange", key=b"/b/k")
    score.equal("without keys, only a configured tenant keeps its history", compacted_after(b"/a/", at[4]), at[3])
    score.equal("old records are deleted", one.records(), [b"/a/", b"/b/"])
    one.call("KV/Compact", revision=at[7])
    score.equal("a tenant may compact below the store", compacted_after(b"/a/", at[5]), at[7])
    score.equal("the measured record follows", other.measure([b"/a/"])[1][0][3], at[5])
    snapshot, data = scratch("snapshot"), scratch("data")
    assert run([OURCTL, "--endpoints", cluster.members[0].endpoint, "snapshot", "save", snapshot])[0] == 0
    assert run([OURCTL, "snapshot", "restore", snapshot, "--bump-revision=0", "--data-dir", data])[0] == 0
    compacted_after(b"/a/", one.put(b"/a/k"))
    score.equal("a restore has the record of its snapshot", Ledger(Server(OURS, data, FAST).endpoint).measure([b"/a/"])[1][0][3], at[5])
    one.put(b"\0tenants/003/a/@%019d" % 10 ** 9)
    score.equal("a record copied from another cluster is ignored", one.compact(b"/a/", one.put(b"/a/k")), (0, ""))


def changed_prefixes(score):
    for old, new in ((b"/a/", b"/a/b/"), (b"/a/b/", b"/a/")):
        ledger = Ledger(Server(OURS, flags=FAST).endpoint)
        for prefix in (old, new):
            revision = ledger.put(b"/a/b/k")
            assert ledger.compact(prefix, revision, [prefix]) == (0, "")
        score.equal("the record of %s does not claim the keys of %s" % (old, new), ledger.measure([])[0], revision)


def permissions(score):
    files, secure = certificate_files("/CN=proxy"), "127.0.0.1:%d" % free_port()
    credentials = grpc.ssl_channel_credentials(*(pathlib.Path(files[kind]).read_bytes() for kind in ("ca", "key", "cert")))
    member = Server(OURS, flags=FAST)

    def restart(*flags):
        member.stop()
        member.flags += flags
        member.start()
        return Ledger(member.endpoint), Ledger(secure, credentials)

    plain = Ledger(member.endpoint)
    score.equal("no user while authentication is off", plain.send("user", b"any"), b"\0")
    for name, permission in {"part": {"permType": 1, "key": b"/a/k"}, "wide": {"permType": 2, **under(b"/")},
                             "reader": under(b"/a/"), "neighbor": {"permType": 2, "key": b"/", "range_end": b"/a/"}}.items():
        plain.call("Auth/UserAdd", name=name, password="secret")
        plain.call("Auth/RoleAdd", name=name)
        plain.call("Auth/RoleGrantPermission", name=name, perm=permission)
        plain.call("Auth/UserGrantRole", user=name, role=name)
        plain.put(b"/a/k")
    enable_users(plain)
    for caller in restart("--cert-file=" + files["cert"], "--key-file=" + files["key"], "--trusted-ca-file=" + files["ca"], "--client-cert-auth",
                          "--listen-client-urls=%s,https://%s" % (member.url, secure)):
        code, text = failure_of(caller.measure, [])
        score.check("an unlisted caller learns what to configure", code == 9 and "--identity-proxies" in text, text)
    plain, proxy = restart("--identity-proxies=proxy")
    tokens = {name: plain.call("Auth/Authenticate", name=name, password="secret").token for name in ("root", "wide")}
    score.equal("only root's token opens it", [failure_of(plain.send, "usage", [], [], metadata=[("token", t)])[0] for t in tokens.values()], [0, 9])
    score.equal("the user of a token", proxy.send("user", tokens["wide"].encode()), encoded(b"wide"))
    score.equal("an invalid token", failure_of(proxy.send, "user", b"made.1"), (16, "etcdserver: invalid auth token"))
    score.equal("a forwarded request", failure_of(proxy.send, "usage", [], [], metadata=[("via", "1.1 proxy")])[0], 9)
    score.equal("who may not compact", [proxy.compact(b"/a/", 2, user=user)[0] for user in (b"reader", b"neighbor", b"gone", b"")], [7, 7, 7, 3])
    score.equal("who may compact", [proxy.compact(b"/a/", 2 + n, user=user)[0] for n, user in enumerate((b"part", b"wide", b"root"))], [0] * 3)


def ports(score):
    log = pathlib.Path(scratch("access"))
    member = Server(OURS, wait=False, flags=FAST + ["--listen-client-http-urls=http://127.0.0.1:%d" % free_port(), "--host-whitelist=etcd.example",
                                                    "--max-requests-per-second-per-client=2", "--access-log=%s" % log])
    ledger = Ledger(member.endpoint)
    assert until(lambda: failure_of(ledger.measure, [])[0] == 0), member.tail()
    score.equal("a gRPC-only port serves it without limits", {failure_of(ledger.measure, [b"/a/"]) for _ in range(50)}, {(0, "")})
    score.check("the peer port does not serve it", failure_of(Ledger("127.0.0.1:%d" % member.peer).measure, [])[0] == 12)
    ledger.compact(b"/a/", 1)
    assert until(lambda: "/tenants/compact" in log.read_text())
    before = log.read_text().count("/tenants/usage")
    ledger.measure([b"/a/"])
    member.stop()
    score.equal("measurements are not logged", log.read_text().count("/tenants/usage"), before)
    for front in fronts([Server(OURS, flags=FAST)], sources=("plain", "shared")):
        score.equal("%s refuses it" % front.name, failure_of(Ledger(front.endpoint).measure, []),
                    (9, "etcdproxy: a proxy with tenants must connect directly to the members"))


def doctor(score):
    def findings(member, headers=()):
        with urllib.request.urlopen(urllib.request.Request(member.url + "/diagnosis/cluster", headers=dict(headers)), timeout=30) as reply:
            return [finding for finding in json.load(reply)["findings"] if "not being compacted" in finding["text"]]

    for has_tenants in (False, True):
        member = Cluster([OURS], flags=FAST + ["--quota-backend-bytes=12000000"]).leader()
        ledger = Ledger(member.endpoint)
        put_many(member, 1000, b"/busy/", keys=10)
        score.equal("a small store is no finding", findings(member), [])
        for _ in range(4):
            revision = ledger.put(b"/lazy/k", bytes(1000000))
        finding, = until(lambda member=member: findings(member))
        if has_tenants:
            ledger.measure([b"/busy/", b"/lazy/"])
            ledger.compact(b"/busy/", revision)
            report = run([OURCTL, "--endpoints", member.endpoint, "doctor"])[1]
            score.check("the doctor names the prefix", '"/lazy/"' in str(report), report)
            score.check("but not inside a namespace", "lazy" not in str(findings(member, {"x-etcd-namespace": "1"})))
            ledger.compact(b"/lazy/", revision)
        else:
            result = run([OURCTL, *shlex.split(finding["remedy"][0]["command"])[1:], "--endpoints", member.endpoint])
            score.check("the command works", result[0] == 0, result)
        score.equal("following the advice ends the finding", findings(member), [])


Score("tenant_ledger").run([usage, compaction, changed_prefixes, permissions, ports, doctor])
