"""Large replies in a namespace or for a tenant: their keys, the proxy's memory, and who pays for clients that do not read.

usage: namespace_replies.py [case ...]
"""
import concurrent.futures
import pathlib
import re

from support import own_releases
from support.callers import failure_of
from support.fronts import etcd_proxy
from support.lib import GO, OURS, Client, Score, message, need, until
from support.tenancy import ENCODINGS, EVERYTHING, GRPC, JSON, Site, TenantProxy, tenant, tls_context, types, under
from support.wire import H2, HEADERS, RST_STREAM, frame

need(GO, "Debian's etcd-server")
score = Score("namespace_replies")
VALUE = bytes(100_000)
LIST = {"request_range": EVERYTHING}


def site_of(binary):
    return Site(tenant("blue"), tenant("green"), binaries=[binary], flags=["--unsafe-no-fsync"] if binary == OURS else [])


def fill(site, prefix, count):
    """Returns the relative keys. They repeat the prefix, so that removing it twice shows."""
    keys = [b"%s%03d" % (prefix, number) for number in range(count)]
    for start in range(0, count, 10):
        site.call("KV/Txn", success=[{"request_put": {"key": prefix + key, "value": VALUE}} for key in keys[start:start + 10]])
    return keys


def proxy(upstream, *flags, binary=OURS):
    front = etcd_proxy(upstream.endpoint, "--share", *flags, binary=binary)
    front.name, front.has_tls = " ".join(["proxy", *flags]), False
    return front


def peak(front):
    """In MiB."""
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path("/proc/%d/status" % front.process.pid).read_text())[1]) // 1024


def keys_of(pairs):
    return [pair.key for pair in pairs]


def listed(caller, **fields):
    return keys_of(caller.call("KV/Range", **EVERYTHING, **fields).kvs)


def list_at_once(callers):
    """Keeps only the keys of each reply."""
    request, reply = types("KV/Range")
    stubs = [caller.client.channel.unary_unary("/etcdserverpb.KV/Range", request.SerializeToString, lambda body: keys_of(reply.FromString(body).kvs))
             for caller in callers]
    return [call.result() for call in [stub.future(request(**EVERYTHING), timeout=600) for stub in stubs]]


def unread(front, user=None):
    """A connection whose reply on stream 1 has begun, and is not read."""
    connection = H2(front.port, timeout=90, tls=user and tls_context(user, "h2"))
    connection.send(connection.call_frames("KV/Range", message("RangeRequest")(**EVERYTHING))[1])
    while connection.read()[0] != HEADERS:
        pass
    return connection


def check_keys(name, site, prefix, caller):
    """Short replies are built at once, and long ones in slices."""
    for count in (2, 20):
        keys = fill(site, prefix, count)
        found = {"a list": listed(caller), "only keys": listed(caller, keys_only=True),
                 "a sorted list": listed(caller, sort_order="DESCEND")[::-1]}
        found |= {"serializable list %d" % number: listed(caller, serializable=True) for number in range(4)}
        reply = caller.call("KV/Txn", success=[{"request_txn": {"success": [LIST]}}])
        found["a nested list"] = keys_of(reply.responses[0].response_txn.responses[0].response_range.kvs)
        put, read = caller.call("KV/Txn", success=[{"request_put": {"key": keys[0], "prev_kv": True}}, LIST]).responses
        found["a write transaction"] = [put.response_put.prev_kv.key, *keys_of(read.response_range.kvs)[1:]]
        if isinstance(caller, GRPC) and site.members[0].is_ours:
            found["a stream"] = [key for chunk in caller.open("KV/RangeStream", **EVERYTHING) for key in keys_of(chunk.range_response.kvs)]
        found["a deletion"] = keys_of(caller.call("KV/DeleteRange", **EVERYTHING, prev_kv=True).prev_kvs)
        fill(site, prefix, count)
        reply = caller.call("KV/Txn", success=[{"request_delete_range": dict(EVERYTHING, prev_kv=True)}])
        found["a deletion in a transaction"] = keys_of(reply.responses[0].response_delete_range.prev_kvs)
        for what, each in found.items():
            score.equal("%s, %d keys: %s" % (name, count, what), each, keys)


def check_chains(site, binary):
    """`binary` is the proxy next to the member."""
    plain, inner = proxy(site.members[0], binary=binary), proxy(site.members[0], "--namespace=n/", binary=binary)
    check_keys("before a plain proxy", site, b"n/", GRPC(proxy(plain, "--namespace=n/")))
    check_keys("before a namespace", site, b"n/n/", GRPC(proxy(inner, "--namespace=n/")))
    keys = fill(site, b"n/", 2)
    forged = [("proxy-authenticate", "Etcd-Omit 1"), ("x-etcd-omitted", "prefix")]
    for front, wanted in ((plain, [b"n/" + key for key in keys]), (inner, keys)):
        client = Client(front.endpoint)
        for metadata in [forged] * 5 + [None]:
            reply = client.call("KV/Range", metadata=metadata, serializable=True, **under("n"))
            score.equal(front.name + ": a client's own fields change no reply", keys_of(reply.kvs), wanted)


def relative_keys():
    for binary in (OURS, GO):
        site = site_of(binary)
        front = TenantProxy(site)
        for encoding in (GRPC, JSON):
            check_keys("%s at %s" % (encoding.__name__, binary), site, b"/blue/", encoding(front, "blue"))


def chains():
    site = site_of(OURS)
    check_chains(site, OURS)
    for count, first in (("2", b"n/000"), ("7", b""), ("8", None), ("2147483647", None), ("-1", None), ("9" * 30, None), ("x", None)):
        for keys_only in (False, True):
            reply = site.client.call("KV/Range", metadata=[("proxy-authenticate", "Etcd-Omit " + count)], keys_only=keys_only, **under("n"))
            score.equal("a member is asked to omit %s bytes" % count, reply.kvs[0].key, b"n/n/000" if first is None else first)


def earlier_release():
    need(own_releases.EARLIER, "the last release")
    check_chains(site_of(OURS), own_releases.EARLIER)
    site = Site(binaries=[own_releases.EARLIER])
    check_keys("a member that runs the last release", site, b"n/", GRPC(proxy(site.members[0], "--namespace=n/")))


def forty_lists():
    site = site_of(OURS)
    keys = fill(site, b"/blue/", 200)
    for front in (site.proxy(), proxy(site.members[0], "--namespace=/blue/")):
        before = peak(front)
        score.check(front.name + ": all lists are complete", list_at_once([GRPC(front, "blue") for _ in range(40)]) == [keys] * 40)
        print("%s: from %d to %d MiB" % (front.name, before, peak(front)))
        score.memory(front.name + ": they cost at most 64 MiB", peak(front) - before <= 64, (before, peak(front)))


def other_large_replies():
    site = site_of(OURS)
    fill(site, b"n/", 200)
    for method, fields in (("Txn", {"success": [LIST]}), ("Txn", {"success": [{"request_put": {"key": b"k"}}, LIST]}),
                           ("DeleteRange", dict(EVERYTHING, prev_kv=True))):
        front = proxy(site.members[0], "--namespace=n/")
        GRPC(front).put(b"k")
        before = peak(front)
        score.check(method + ": the reply is complete", GRPC(front).call("KV/" + method, **fields).ByteSize() > 20_000_000)
        score.memory("%s %s is streamed" % (method, fields), peak(front) - before < 15, (before, peak(front)))


def go_member_lists():
    site = site_of(GO)
    keys = fill(site, b"n/", 100)
    front = proxy(site.members[0], "--namespace=n/")
    before = peak(front)
    score.check("lists on one connection take turns", list_at_once([GRPC(front)] * 20) == [keys] * 20)
    paused = [unread(front) for _ in range(30)]
    paused[-1].send(frame(RST_STREAM, 0, 1, bytes([0, 0, 0, 8])))  # This reply is still waiting for room.
    score.equal("connections that do not read give way", listed(GRPC(front)), keys)
    score.check("the log says so", "aborted an unread response" in front.tail(100), front.tail())
    score.memory("the buffers are bounded", peak(front) - before < 230, (before, peak(front), len(paused)))


def go_member_slow_tenant():
    site = site_of(GO)
    fill(site, b"/blue/", 70)
    keys = fill(site, b"/green/", 150)
    front = TenantProxy(site)
    before = peak(front)
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        paused = list(pool.map(lambda _: unread(front, "blue"), range(40)))
    for _ in range(3):
        score.equal("another tenant lists", listed(GRPC(front, "green")), keys)
    score.memory("the slow tenant holds only its part", peak(front) - before < 160, (before, peak(front), len(paused)))
    code, text = failure_of(listed, GRPC(front, "blue"))
    score.check("its own list fails with the reason", code == 8 and "until earlier responses are read" in text, (code, text))
    for connection in paused:
        connection.close()
    score.check("it recovers", until(lambda: failure_of(listed, GRPC(front, "blue"))[0] == 0))


def empty_key():
    site = site_of(OURS)
    front = site.proxy()
    isolated = GRPC(proxy(site.members[0], "--namespace=/blue/"))
    plain = GRPC(proxy(site.members[0], "--namespace=/blue/", "--namespace-isolation=false"))
    writes = {"KV/Put": {}, "KV/Txn": {"failure": [{"request_txn": {"success": [{"request_put": {"value": b"v"}}]}}]},
              "Election/Proclaim": {"leader": {"name": b"e"}}}
    for caller in [isolated, *(encoding(front, "blue") for encoding in ENCODINGS)]:
        for method, fields in writes.items():
            score.equal("%s: %s" % (caller, method), failure_of(caller.call, method, **fields), (3, "etcdserver: key is not provided"))
        plain.put(b"", b"earlier")
        score.equal("%s: a stored one can be read and deleted" % caller, (caller.call("KV/Range").count, caller.call("KV/DeleteRange").deleted), (1, 1))


score.run([relative_keys, chains, earlier_release, forty_lists, other_large_replies, go_member_lists, go_member_slow_tenant, empty_key])
