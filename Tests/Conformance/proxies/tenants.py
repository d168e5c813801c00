"""Tenants at proxies: who is admitted, reloads, quotas, the write rate, compaction and isolation.

usage: tenants.py [case ...]    TENANTS_SEED selects other requests for the random cases
"""
import concurrent.futures
import json
import os
import pathlib
import queue
import random
import re
import time

from support.callers import failure_of
from support.lib import GO, ROOT, Score, need, run, until
from support.readonly_fronts import REFUSAL, only_reads
from support.tenancy import (ENCODINGS, EVERYTHING, GRPC, JSON, PASSWORD, Site, TenantProxy, file_with, json_paths, methods, tenant,
                             tenants_text, types, under)
from support.tenant_model import TenantModel

need(GO, "Debian's etcd-server")
score = Score("tenants")
OK = (0, "")
UNKNOWN = (7, "etcdproxy: the caller belongs to no tenant")
OVER_QUOTA = (8, "etcdproxy: tenant quota exceeded: ")
OVERLOADED = (14, "etcdserver: too many requests")
COMPACTED = (11, "etcdserver: mvcc: required revision has been compacted")
UNSUPPORTED = (9, "etcdproxy: no reachable member supports tenants")
INVALID_TOKEN = (16, "etcdserver: invalid auth token")
BLUE, GREEN, READERS = tenant("blue"), tenant("green"), tenant("readers", same_keys_as="blue", readonly=True)


def expect(name, wanted, work, /, *arguments, **fields):
    """Checks the code of a call, and the beginning of its message."""
    code, text = failure_of(work, *arguments, **fields)
    return score.check(name, code == wanted[0] and text.startswith(wanted[1]), "%r instead of %r" % ((code, text), wanted))


def everywhere(fronts, user="", token=None):
    return [encoding(front, user, token) for front in fronts for encoding in ENCODINGS]


def put(key, value=b"", **fields):
    return {"request_put": dict(key=key, value=value, **fields)}


def nested(*operations):
    return [{"request_txn": {"success": operations}}]


def listed(caller):
    """The names of the tenants that a caller may see, or the HTTP status."""
    status, text = caller.page("/proxy/tenants")
    return sorted(each["name"] for each in json.loads(text)["tenants"]) if status == 200 else status


# Callers


def certificates():
    for has_users in (False, True):
        site = Site(BLUE, GREEN, READERS, has_users=has_users, has_passwords=False)
        fronts = [site.proxy(*["forward-identity"] * has_users)]
        for blue, green, reader in zip(*(everywhere(fronts, user) for user in ("blue", "green", "readers"))):
            mark = str(blue).encode()
            blue.put(b"k", mark)
            green.put(b"k", b"green")
            score.equal("%s: each tenant writes under its prefix" % blue, site.pairs(), {b"/blue/k": mark, b"/green/k": b"green"})
            score.equal("%s: and reads its own keys" % blue, [each.pairs() for each in (blue, green, reader)], [{b"k": mark}, {b"k": b"green"}, {b"k": mark}])
        for front in fronts:
            for user in ("", "stranger", "Blue", "root", "proxy"):
                expect("%s: %r has no tenant" % (front.name, user), UNKNOWN, GRPC(front, user).pairs)
            score.equal(front.name + ": unknown callers are counted", front.metric("etcd_proxy_unknown_callers_total"), 5)
            score.equal(front.name + ": who sees which tenants", [listed(JSON(front, user)) for user in ("root", "blue", "readers", "stranger", "")],
                        [["blue", "green", "readers"], ["blue"], ["readers"], 403, 403])
    site.call("Auth/UserRevokeRole", name="blue", role="blue")
    for blue in everywhere(fronts, "blue"):
        expect("%s: the members still check permissions" % blue, (7, "etcdserver: permission denied"), blue.pairs)
    front = site.proxy()
    expect(front.name + ": without forwarding, a certificate is no user", (7, "etcdserver: permission denied"), GRPC(front, "green").pairs)


def passwords():
    for tokens in ("simple", "jwt,sign-method=HS256,priv-key=" + file_with(os.urandom(32).hex().encode())):
        site = Site(BLUE, GREEN, has_users=True, flags=["--unsafe-no-fsync", "--auth-token", tokens])
        site.add_user("stranger", EVERYTHING)
        site.call("KV/Put", key=b"/green/k", value=b"green")
        fronts = [site.proxy("forward-identity"), site.proxy()]
        for front, issuer in (fronts, reversed(fronts)):
            def token(user):
                return GRPC(issuer).call("Auth/Authenticate", name=user, password=PASSWORD).token
            for encoding in ENCODINGS:
                blue = encoding(front, token=token("blue"))
                name = "%s (%s)" % (blue, tokens.split(",")[0])
                blue.put(b"k", name.encode())
                score.equal(name + ": a token from another proxy names the tenant", site.pairs(), {b"/blue/k": name.encode(), b"/green/k": b"green"})
                score.equal(name + ": it outranks a certificate", encoding(front, "blue", token("green")).pairs(), {b"k": b"green"})
                expect(name + ": even if its user has no tenant", UNKNOWN, encoding(front, "blue", token("stranger")).pairs)
                expect(name + ": or if it is invalid", INVALID_TOKEN, encoding(front, "blue", "invalid.1").pairs)
            score.equal(name + ": who sees which tenants", [listed(JSON(front, token=each)) for each in (*map(token, ("root", "blue", "stranger")), "x.1")],
                        [["blue", "green"], ["blue"], 403, 401])
        green = GRPC(TenantProxy(site, has_tls=False).wait_ready(), token=site.token("green"))
        score.equal("a token needs no TLS", green.pairs(), {b"k": b"green"})
        site.call("Auth/UserDelete", name="green")
        score.check("a deleted user reads nothing", failure_of(green.pairs) != OK)


def permitted_calls(owner):
    """A valid request for each RPC that a tenant may use. Written down independently of the product's own table."""
    owner.call("KV/DeleteRange", **EVERYTHING)
    key, lease, election = {"key": b"k"}, owner.grant(), {"name": b"election"}
    leader = owner.call("Election/Campaign", lease=lease, **election).leader
    return {"KV/Put": key, "KV/Range": EVERYTHING, "KV/RangeStream": EVERYTHING, "KV/DeleteRange": key, "KV/Txn": {"success": [put(b"k")]},
            "KV/Compact": {"revision": leader.rev}, "Watch/Watch": {"create_request": key}, "Lease/LeaseGrant": {"TTL": 600}, "Lease/LeaseLeases": {},
            "Lease/LeaseKeepAlive": {"ID": lease}, "Lease/LeaseTimeToLive": {"ID": lease, "keys": True}, "Lock/Lock": {"name": b"lock", "lease": lease},
            "Lock/Unlock": key, "Election/Campaign": dict(election, lease=lease), "Election/Proclaim": {"leader": leader}, "Election/Leader": election,
            "Election/Observe": election, "Election/Resign": {"leader": leader}, "Lease/LeaseRevoke": {"ID": lease}, "Cluster/MemberList": {},
            "Maintenance/Status": {}, "Maintenance/Alarm": {}}


def every_call():
    site = Site(BLUE, GREEN, READERS, has_users=True)
    site.add_user("stranger", EVERYTHING)
    site.call("KV/Put", key=b"/green/k", value=b"green")
    fronts = site.proxies("forward-identity")
    public = {"Auth/Authenticate": {"name": "blue", "password": PASSWORD}, "Auth/AuthStatus": {}, "Health/Check": {}, "Health/List": {}, "Health/Watch": {}}
    score.check("the protocol has its RPCs", len(methods()) > 50 and len(json_paths()) > 45, json_paths())
    for blue, reader, stranger in zip(*(everywhere(fronts, user) for user in ("blue", "readers", "stranger"))):
        permitted = permitted_calls(blue)
        for method in [each for each in permitted | methods() if isinstance(blue, GRPC) or each in json_paths()]:
            fields = (permitted | public).get(method, {})
            expect("%s: %s" % (stranger, method), OK if method in public else UNKNOWN, stranger.call, method, **fields)
            if method in permitted | public:
                is_read = only_reads(method.split("/")[1], types(method)[0](**fields))
                expect("%s: %s" % (reader, method), OK if is_read else REFUSAL, reader.call, method, **fields)
                reply = str(blue.call(method, **fields))
                score.check("%s: %s shows no absolute key" % (blue, method), "/blue/" not in reply and "green" not in reply, reply)
            else:
                for caller in (blue, reader):
                    expect("%s: %s" % (caller, method), (7, "etcdproxy: "), caller.call, method)
        expect("%s: raising an alarm" % blue, (7, "etcdproxy: "), blue.call, "Maintenance/Alarm", action="ACTIVATE", alarm="NOSPACE")
        expect("%s: a transaction that reads" % reader, OK, reader.call, "KV/Txn", success=nested({"request_range": EVERYTHING}))
        for caller in (blue, reader, stranger):
            caller.close()
    score.equal("nothing else was written", [pair for pair in site.pairs().items() if not pair[0].startswith(b"/blue/")], [(b"/green/k", b"green")])


def every_page():
    site = Site(BLUE, GREEN, flags=["--unsafe-no-fsync", "--enable-pprof"])
    site.call("KV/Put", key=b"/green/k", value=b"green")
    table = next(pathlib.Path(ROOT, "Sources").rglob("RouteTable.swift")).read_text()
    pages = [path.replace("*", "k") for path in re.findall(r'"(/[^".]*)": \(', table)]
    score.check("the table has its routes", len(pages) > 40, pages)
    health = ["/health", "/livez", "/readyz", "/version"]
    # These show nothing about keys or tenants. The console must load before its user can authenticate.
    public = {*health, "/proxy/health", "/history", "/", "/console/user"}
    front = site.proxy()
    for user, permitted in (("stranger", public), ("blue", public | {"/proxy/tenants", "/diagnosis/revision", "/v2/config/local/proxy"})):
        caller = JSON(front, user)
        score.equal("%s: health checks" % caller, [caller.page(path)[0] for path in health], [200] * len(health))
        for path in pages:
            for method in ("GET", "POST"):
                status, text = caller.page(path, method)
                score.check("%s: %s %s" % (caller, method, path), (path in permitted or status in (403, 404, 405)) and "/green/" not in text,
                            (status, text[:200]))
    score.equal(front.name + ": a tenant cannot read the metrics", [caller.page(path)[0] for path in ("/metrics", "/proxy/metrics", "/%6detrics")],
                [403] * 3)
    score.equal(front.name + ": an admin can", JSON(front, "root").page("/metrics")[0], 200)


def go_members():
    site = Site(tenant("blue", max_bytes=1000), binaries=[GO], flags=[])
    front = TenantProxy(site)
    blue = GRPC(front, "blue")
    score.check(front.name + ": the report says why usage is unknown", until(lambda: UNSUPPORTED[1] in front.report()["problem"]), front.report())
    score.equal(front.name + ": it is not shown as measured", (front.usage("blue")["isMeasured"], front.metric("etcd_proxy_tenant_usage_current")),
                (False, 0))
    expect(front.name + ": a write under a quota gets the reason", UNSUPPORTED, blue.put, b"k")
    expect(front.name + ": so does a compaction", UNSUPPORTED, blue.call, "KV/Compact", revision=1)
    score.equal("nothing was written", site.pairs(), {})


# The file


def bad_files():
    site = Site(BLUE)
    mistakes = [(tenant("x", prefix="/blue/x/"), "overlap"), (tenant("x", prefix="/b"), "overlap"), (tenant("x", prefix="/blue/"), "overlap"),
                (tenant("x", prefix=""), "prefix"), (tenant("blue", users=["x"], prefix="/x/"), "blue"), (tenant("x", users=["blue"]), "blue"),
                (tenant("x", max_byte=1), "max-byte"), (tenant("x", max_bytes="much"), "max-bytes"), (tenant("x", max_keys=-1), "max-keys"),
                (tenant("x", max_bytes="99999999999999GiB"), "max-bytes"), (tenant("x", weight=0), "weight"), (tenant("x", readonly="maybe"), "readonly"),
                (tenant("x", same_keys_as="nobody"), "nobody"), (tenant("x", same_keys_as="x"), "same-keys-as"),
                (tenant("x", same_keys_as="blue", prefix="/x/"), "same-keys-as"), ({"users": ["x"], "prefix": "/x/"}, "name")]
    texts = [(tenants_text([GREEN, BLUE, entry]), "line 4: .*" + word) for entry, word in mistakes] + [("tenants: [\n", r"yaml: line \d"), ("", ".")]
    front = site.proxy()
    site.write(BLUE)
    score.equal(front.name + ": a good file passes the check", run([*front.process.args, "--check-config"])[0], 0)
    for text, reason in texts:
        site.file.write_text(text)
        logged = front.reload()
        score.check("%s: a reload names the mistake: %s" % (front.name, reason), re.match("tenants not reloaded: %s: %s" % (site.file, reason), logged),
                    text + logged)
    site.file.unlink()
    score.check(front.name + ": a missing file is a mistake", "not reloaded" in front.reload())
    expect(front.name + ": the old tenants stay", OK, GRPC(front, "blue").put, b"k")
    expect(front.name + ": no part of a bad file applies", UNKNOWN, GRPC(front, "green").pairs)
    front.kill()
    site.file.write_text(texts[0][0])
    for flags in (["--check-config"], []):
        code, out, err = run([*front.process.args, *flags])
        score.check("%s: a bad file stops the start %s" % (front.name, flags), code and re.search(texts[0][1], out + err), out + err)


def open_streams(front, user):
    """Watches of the key `k` in each encoding, and the requests and replies of a keep-alive stream."""
    caller, requests = GRPC(front, user), queue.SimpleQueue()
    renewal, replies = {"ID": caller.grant()}, caller.stream("Lease/LeaseKeepAlive", iter(requests.get, None))

    def renew():
        requests.put(renewal)
        return next(replies).TTL
    renew()
    return [each.watch(key=b"k") for each in everywhere([front], user)], renew


def reloads():
    site = Site(tenant("blue", users=["blue", "removed", "moved"]), GREEN, tenant("gone"), tenant("shifted"), tenant("frozen"))
    fronts = [site.proxy(), site.proxy("mirror=all")]
    site.write(tenant("new"), tenant("green", users=["green", "moved"]), tenant("blue", max_keys=1), tenant("shifted", prefix="/elsewhere/"),
               tenant("frozen", readonly=True))
    site.call("KV/Txn", success=[put(b"/%s/k" % name, name) for name in (b"blue", b"green", b"shifted", b"elsewhere")])
    for front in fronts:
        streams = {user: open_streams(front, user) for user in ("blue", "removed", "moved", "gone", "shifted", "frozen")}
        callers = {user: GRPC(front, user) for user in (*streams, "new")}
        # Each connection has been identified before the reload.
        score.equal(front.name + ": before the reload", [user for user, caller in callers.items() if failure_of(caller.pairs) != OK], ["new"])
        score.check(front.name + ": the file is reloaded", front.reload().startswith("tenants reloaded"))
        revision = site.call("KV/Txn", success=[put(b"/%s/k" % name, name) for name in (b"blue", b"green", b"gone", b"shifted")]).header.revision
        watches, renew = streams.pop("blue")
        score.equal(front.name + ": other streams stay open", [next(watch).events[0].kv.mod_revision for watch in watches] + [renew()], [revision] * 3 + [600])
        score.check(front.name + ": a tenant that became readonly renews nothing", failure_of(streams.pop("frozen")[1])[0] in (7, 14))
        for user, (watches, renew) in streams.items():
            ends = [failure_of(next, watch) for watch in watches] + [failure_of(renew)]
            score.check("%s: the streams of %s end" % (front.name, user), all(code in (7, 14) for code, _ in ends), ends)
        score.equal(front.name + ": open connections get their new keys", [callers[user].pairs() for user in ("moved", "shifted", "new")],
                    [{b"k": b"green"}, {b"k": b"elsewhere"}, {}])
        for user, wanted in (("removed", UNKNOWN), ("gone", UNKNOWN), ("frozen", REFUSAL), ("blue", OVER_QUOTA)):
            expect("%s: a write of %s" % (front.name, user), wanted, callers[user].put, b"second")


# Quotas


def fill(caller, folder=b"", size=1000):
    """Writes new keys until one is refused, and returns the error."""
    return next((failure for number in range(200) if (failure := failure_of(caller.put, b"%s%03d" % (folder, number), bytes(size))) != OK), OK)


def growing_calls(lease):
    absent = [{"key": b"new", "target": "VERSION", "result": "GREATER", "version": 0}]
    return [("KV/Put", {"key": b"new"}), ("KV/Txn", {"success": nested(*nested(put(b"new")))}), ("KV/Txn", {"compare": absent, "failure": [put(b"new")]}),
            ("KV/Txn", {"success": [{"request_delete_range": {"key": b"absent"}}, put(b"new")]}),
            ("Lock/Lock", {"name": b"new", "lease": lease}), ("Election/Campaign", {"name": b"new", "lease": lease})]


def over_quota():
    site = Site(tenant("bytes", max_bytes="4KiB"), tenant("keys", max_keys=5), tenant("sharing", same_keys_as="bytes"), GREEN, has_users=True)
    fronts = site.proxies("forward-identity")
    for name in ("bytes", "keys"):
        owner = GRPC(fronts[0], name)
        lease = owner.grant()
        leader = owner.call("Election/Campaign", name=b"election", lease=lease, value=b"first").leader
        site.call("KV/Txn", success=[put(b"/%s/%d" % (name.encode(), number), bytes(1000)) for number in range(15)])
        score.check(name + ": writes that bypass the proxies count", site.is_known(fronts, name), fronts[0].report())
        for number, caller in enumerate(everywhere(fronts, name)):
            key = b"%d" % number
            for method, fields in growing_calls(lease):
                expect("%s: %s %s" % (caller, method, list(fields)), OVER_QUOTA, caller.call, method, **fields)
            growth = OVER_QUOTA if name == "bytes" else OK
            expect("%s: a longer value" % caller, growth, caller.put, key, bytes(2000))
            expect("%s: a longer proclamation" % caller, growth, caller.call, "Election/Proclaim", leader=leader, value=bytes(100))
            expect("%s: a put that keeps the value" % caller, OK, caller.put, key, ignore_value=True, lease=lease)
            unchanged = [{"key": key, "target": "MOD", "mod_revision": caller.put(key, bytes(500))}]
            reply = caller.call("KV/Txn", compare=unchanged, success=[put(key, b"short")], failure=[{"request_range": {"key": key}}])
            score.equal("%s: it can shrink and read a value" % caller, (reply.succeeded, caller.pairs()[key]), (True, b"short"))
            score.equal("%s: renew a lease" % caller, caller.call("Lease/LeaseKeepAlive", ID=lease).TTL, 600)
            score.equal("%s: and delete" % caller, caller.call("KV/DeleteRange", key=key).deleted, 1)
        score.equal(name + ": no refused write was applied", site.pairs("/%s/new" % name), {})
        for front in fronts:
            expect(front.name + ": another tenant writes", OK, GRPC(front, "green").put, b"k", bytes(10_000))
            score.equal(front.name + ": refusals are counted", front.metric('etcd_proxy_tenant_rejected_total{tenant="%s",reason="quota"}' % name),
                        3 * (8 if name == "bytes" else 6))
    expect("tenants with the same keys have one quota", OVER_QUOTA, GRPC(fronts[0], "sharing").put, b"new")
    score.equal("no alarm is raised", list(site.call("Maintenance/Alarm").alarms), [])
    for name in ("bytes", "keys"):
        GRPC(fronts[0], name).call("KV/DeleteRange", **EVERYTHING)
        score.check(name + ": deletions count", site.is_known(fronts, name), fronts[0].report())
        for front in fronts:
            expect("%s: %s can write again" % (front.name, name), OK, GRPC(front, name).put, b"new")


def filling():
    quota, pair_bytes = 20_000, 1010
    site = Site(tenant("blue", max_bytes=quota), tenant("keys", max_keys=20))
    fronts = site.proxies()
    for name, resource, limit, step in (("blue", "bytes", quota, pair_bytes), ("keys", "keys", 20, 1)):
        for used in ([fronts[0]], [fronts[1]], [fronts[0]] * 8, [fronts[1]] * 8, fronts * 4):
            title = "%s, %d writers at %s" % (resource, len(used), sorted({front.name for front in used}))
            with concurrent.futures.ThreadPoolExecutor(len(used)) as pool:
                ends = list(pool.map(fill, [GRPC(front, name) for front in used], [b"%d" % number for number in range(len(used))]))
            score.equal(title + ": all are stopped", {code for code, _ in ends}, {OVER_QUOTA[0]})
            # The bound that docs/tenants.md gives for a second proxy.
            found, excess = site.measure("/%s/" % name)[resource], limit / 16 + len(used) / 2 * step if len(set(used)) > 1 else 0
            score.check(title + ": they stop at the quota", limit - len(used) * step < found <= limit + excess, found)
            site.call("KV/DeleteRange", **under("/%s/" % name))
            revision = site.call("KV/Range", key=b"k").header.revision
            assert until(lambda: all(front.report()["revision"] >= revision for front in fronts))
    for front in fronts:
        blue = GRPC(front, "blue")
        expect(front.name + ": one value above the quota", OVER_QUOTA, blue.put, b"k", bytes(quota))
        score.equal(front.name + ": overwriting uses no quota", {failure_of(blue.put, b"k", bytes(quota * 3 // 4)) for _ in range(10)}, {OK})


def leases_and_watches():
    for features in ([], ["mirror=all"]):
        site = Site(tenant("blue", max_leases=3, max_watches=3), GREEN)
        front = site.proxy(*features)
        callers, green = everywhere([front], "blue"), GRPC(front, "green")
        leases, watches = [caller.grant() for caller in callers], [caller.watch(key=b"k") for caller in callers]
        for caller in callers:
            expect("%s: a fourth lease" % caller, OVER_QUOTA, caller.grant)
            reply = caller.call("Watch/Watch", create_request={"key": b"k"})
            score.check("%s: a fourth watch" % caller, reply.canceled and OVER_QUOTA[1] in reply.cancel_reason, reply)
        score.check(front.name + ": another tenant has its own", green.grant() >> 32 != leases[0] >> 32 and green.watch(key=b"k"))
        revision = callers[0].put(b"k")
        score.equal(front.name + ": the first watches work", [next(watch).events[0].kv.mod_revision for watch in watches], [revision] * 3)
        score.check(front.name + ": both are reported", until(lambda: {"leases": 3, "watches": 3}.items() <= front.usage("blue").items()), front.report())
        site.call("Lease/LeaseRevoke", ID=leases[0])
        for caller in callers:
            caller.close()
        score.check(front.name + ": both are released", until(lambda: {"leases": 2, "watches": 0}.items() <= front.usage("blue").items()), front.report())
        expect(front.name + ": a lease can be replaced", OK, callers[0].grant)
        requests, canceled = queue.SimpleQueue(), []
        replies, create = callers[0].stream("Watch/Watch", iter(requests.get, None)), {"create_request": {"key": b"k"}}
        for request in [create] * 4 + [{"cancel_request": {"watch_id": 1}}, create, create]:
            requests.put(request)
            canceled.append(next(replies).canceled)
        score.equal(front.name + ": on one stream, a canceled watch makes room for one", canceled, [False, False, False, True, True, False, True])


def implicit_leases():
    site = Site(tenant("blue", max_leases=2))
    blue = GRPC(site.proxy(), "blue")
    blue.call("Lock/Unlock", key=blue.call("Lock/Lock", name=b"l").key)
    leader = blue.call("Election/Campaign", name=b"e").leader
    score.equal("the leases that members grant for locks are the tenant's", len(blue.call("Lease/LeaseLeases").leases), 2)
    expect("they count against its quota", OVER_QUOTA, blue.call, "Lock/Lock", name=b"l")
    expect("it can use them", OK, blue.call, "Election/Proclaim", leader=leader, value=b"v")
    leader.lease = 0
    expect("a proclamation without a lease needs one too", OVER_QUOTA, blue.call, "Election/Proclaim", leader=leader)


def unlisted_proxy():
    site = Site(tenant("blue", max_bytes=1000), has_users=True)
    site.members[0].kill()
    site.members[0].listed_proxy = "another"
    site.start()
    front = TenantProxy(site)
    score.check(front.name + ": the advice fits", until(lambda: "in the members' --identity-proxies" in front.report()["problem"]), front.report())
    status, text = JSON(front, "blue").page("/readyz")
    score.check(front.name + ": it is not ready", status == 503 and "--identity-proxies" in text, text)


def saved_answers():
    """In an outage, a mirror shows a tenant no more than the members did."""
    site = Site(tenant("blue", max_bytes=5000), GREEN)
    site.call("KV/Txn", success=[put(b"/blue/k", b"v"), put(b"/green/k", bytes(50_000))])
    front, size = site.proxy("mirror=all", "stale=1h"), site.measure("/blue/")["bytes"]
    assert site.is_known([front], "blue")
    # No metric shows that the answers are saved. They are requested as soon as the mirror follows.
    time.sleep(3)
    site.kill()
    for caller in (GRPC(front, "blue"), JSON(front, "blue")):
        assert until(lambda: failure_of(caller.call, "Maintenance/Status") == OK), front.tail()
        status = caller.call("Maintenance/Status")
        score.equal("%s: Status" % caller, [status.leader, status.dbSize, status.dbSizeInUse], [0, size, size])
    score.equal("its quota", json.loads(caller.page("/v3/maintenance/status", "POST", "{}")[1])["dbSizeQuota"], "5000")
    score.equal("the saved v2 pages stay closed", [caller.page(path)[0] for path in ("/v2/members", "/v2/machines")], [403, 403])


def restarts():
    site = Site(tenant("blue", max_bytes=5000, max_leases=1), GREEN)
    fronts = site.proxies()
    blue = GRPC(fronts[0], "blue")
    site.call("KV/Put", key=b"/green/k", value=bytes(50_000))
    blue.grant()
    fill(blue)
    size = site.measure("/blue/")["bytes"]
    blue.call("KV/Compact", revision=4)

    def check(when):
        for front in fronts:
            name, caller = "%s, %s" % (front.name, when), JSON(front, "blue")
            assert until(lambda: failure_of(caller.pairs) == OK), front.tail()
            expect(name + ": the quota holds", OVER_QUOTA, caller.put, b"new", bytes(1000))
            expect(name + ": so does the limit on leases", OVER_QUOTA, caller.grant)
            expect(name + ": and the compaction", COMPACTED, caller.pairs, revision=3)
            status = json.loads(caller.page("/v3/maintenance/status", "POST", "{}")[1])
            score.equal(name + ": Status", [int(status[field]) for field in ("dbSize", "dbSizeInUse", "dbSizeQuota")], [size, size, 5000])
            score.equal(name + ": the metrics", [front.metric('etcd_proxy_tenant_%s{tenant="blue",resource="bytes"}' % each) for each in ("usage", "limit")],
                        [size, 5000])
    assert until(lambda: fronts[1].usage("blue")["compactedRevision"] == 4) and site.is_known(fronts, "blue")
    check("at first")
    for front in fronts:
        front.restart()
    check("after its restart")
    site.kill()
    score.check("without members, usage is not current", until(lambda: not any(front.metric("etcd_proxy_tenant_usage_current") for front in fronts)))
    fronts[0].kill()
    site.start()
    fronts[0].restart()
    fronts[1].wait_ready()
    check("after the member's restart")


def write_rate():
    site = Site(tenant("blue", write_bytes_per_second=100_000), tenant("slow", write_bytes_per_second=1000), GREEN)
    front = site.proxy()
    blue, slow, began = GRPC(front, "blue"), GRPC(front, "slow"), time.monotonic()
    writes = [blue.begin("KV/Put", key=b"k", value=bytes(10_000)) for _ in range(22)]
    score.equal(front.name + ": writes above the rate succeed", {write.code().name for write in writes}, {"OK"})
    # The bytes of one second may pass at once.
    score.check(front.name + ": they are delayed", time.monotonic() - began > 1 and front.usage("blue")["delayed"] > 0, front.usage("blue"))
    if front.name.startswith("HTTP"):
        for caller in (slow, JSON(front, "slow")):
            expect("%s: a rejected write uses none of the rate" % caller, (3, "etcdserver: request is too large"), caller.put, b"k", bytes(1_900_000))
    lease = slow.grant()
    writes = [slow.begin("KV/Put", key=b"k", value=bytes(1000)) for _ in range(30)]
    assert until(lambda: front.usage("slow")["queued"] > 1), front.usage("slow")
    slow.pairs()
    slow.call("KV/DeleteRange", key=b"k")
    slow.call("KV/Txn", success=[{"request_range": EVERYTHING}])
    slow.call("Lease/LeaseKeepAlive", ID=lease)
    GRPC(front, "green").put(b"k", bytes(100_000))
    score.check(front.name + ": reads, deletions, renewals and other tenants pass waiting writes", front.usage("slow")["queued"] > 0, front.usage("slow"))
    flood = [slow.begin("KV/Put", key=b"k", value=bytes(1_000_000)) for _ in range(40)]
    refused = until(lambda: [(write.code().value[0], write.details()) for write in flood if write.done() and write.exception()])
    score.equal(front.name + ": a full queue refuses", {(code, text[:len(OVERLOADED[1])]) for code, text in refused}, {OVERLOADED})
    score.equal(front.name + ": but not a renewal", slow.call("Lease/LeaseKeepAlive", ID=lease).TTL, 600)
    expect(front.name + ": or a read", OK, slow.pairs)
    score.check(front.name + ": refusals are counted", front.metric('etcd_proxy_tenant_rejected_total{tenant="slow",reason="overload"}') > 0)
    for write in writes + flood:
        write.cancel()
    score.check(front.name + ": canceled writes leave the queue", until(lambda: front.usage("slow")["queued"] == 0), front.usage("slow"))


def rewritten_values():
    site = Site(tenant("blue", write_bytes_per_second=100_000))
    front = site.proxy()
    blue, began = GRPC(front, "blue"), time.monotonic()
    blue.put(b"k", bytes(20_000))
    writes = [blue.begin("KV/Put", key=b"k", ignore_value=True) for _ in range(6)]
    writes += [blue.begin("KV/Txn", success=[put(b"k", ignore_value=True)]) for _ in range(6)]
    score.equal(front.name + ": puts with ignore_value succeed", {write.code().name for write in writes}, {"OK"})
    score.check(front.name + ": the values that they store count against the rate", time.monotonic() - began > 1.3)


def idle_neighbor():
    front = Site(tenant("blue"), GREEN).proxy()
    blue = GRPC(front, "blue")
    GRPC(front, "green").pairs()
    for write in [blue.begin("KV/Put", key=b"k", value=bytes(8192)) for _ in range(200)]:
        write.result()
    score.equal(front.name + ": no write waits because of an idle tenant", front.usage("blue")["delayed"], 0)


# Compaction


def first_news(caller, revision):
    """The compact revision and the first event's revision in the first reply to a watch that has either."""
    replies = caller.open("Watch/Watch", create_request={"key": b"k", "start_revision": revision})
    reply = next(reply for reply in replies if reply.events or reply.canceled)
    caller.close()
    return reply.compact_revision, reply.events[0].kv.mod_revision if reply.events else 0


def compaction():
    site = Site(BLUE, GREEN, READERS, has_users=True)
    fronts = [*site.proxies("forward-identity"), site.proxy("forward-identity", "mirror=all")]
    blue, green = GRPC(fronts[0], "blue"), JSON(fronts[1], "green")
    first, second, third, last = [site.call("KV/Txn", success=[put(b"/blue/k", b"%d" % n), put(b"/green/k", b"%d" % n)]).header.revision for n in range(4)]
    expect("a future revision", (11, "etcdserver: mvcc: required revision is a future revision"), blue.call, "KV/Compact", revision=last + 100)
    blue.call("KV/Compact", revision=third, physical=True)
    expect("it applies at once at its proxy", COMPACTED, blue.pairs, revision=second)
    expect("it cannot be repeated at another", COMPACTED, GRPC(fronts[1], "blue").call, "KV/Compact", revision=third)
    score.check("all proxies learn of it", until(lambda: all(front.usage("blue")["compactedRevision"] == third for front in fronts)))
    old = {"key": b"k", "revision": second}
    for caller in everywhere(fronts, "blue") + [GRPC(front, "readers") for front in fronts]:
        expect("%s: an older read" % caller, COMPACTED, caller.call, "KV/Range", **old)
        expect("%s: in a transaction" % caller, COMPACTED, caller.call, "KV/Txn", success=nested({"request_range": old}))
        if isinstance(caller, GRPC):
            expect("%s: as a stream" % caller, COMPACTED, caller.call, "KV/RangeStream", **old)
        score.equal("%s: the revision itself is readable" % caller, caller.pairs(revision=third), {b"k": b"2"})
        score.equal("%s: watches" % caller, [first_news(caller, second), first_news(caller, third)], [(third, 0), (0, third)])
    for caller in everywhere(fronts, "green"):
        score.equal("%s: another tenant keeps its history" % caller, (caller.pairs(revision=first), first_news(caller, first)), ({b"k": b"0"}, (0, first)))
    for revision, lowest in ((second, second), (last, third)):
        green.call("KV/Compact", revision=revision)
        score.check("the store is compacted to the lowest revision", until(lambda: site.compacted() == lowest), (site.compacted(), lowest))
    score.equal("which the first tenant can still read", blue.pairs(revision=third), {b"k": b"2"})
    site.call("KV/Compact", revision=last)
    score.check("a watch learns of a later compaction of the store", until(lambda: first_news(blue, first) == (last, 0)))


# Isolation


def random_requests(has_users):
    # The prefixes are adjacent: the end of one range is the first key of the next tenant.
    prefixes, outside = {"red": "/t.", "blue": "/t/", "green": "/t0"}, {key: b"outside" for key in (b"\0", b"/t", b"/t-\xff", b"/t1", b"a", b"\xff")}
    site = Site(*(tenant(name, prefix=prefix, max_bytes="1MiB") for name, prefix in prefixes.items()), has_users=has_users)
    site.call("KV/Txn", success=[put(*pair) for pair in outside.items()])
    identity = ["forward-identity"] * has_users
    caches, mirrors = site.proxies(*identity), site.proxies("mirror=all", *identity)
    fronts = caches + mirrors
    seed, models = int(os.environ.get("TENANTS_SEED", has_users)), []
    dice = random.Random(seed)
    for name in prefixes:
        credentials = [(name, None)] + ([("", site.token(name))] if has_users else [])
        models.append(TenantModel(name, [kind(front, *each) for front in fronts for each in credentials for kind in (GRPC, GRPC, JSON)], dice, models))
    print("seed %d" % seed)
    for _ in range(600):
        dice.choice(models).step()
    for model in models:
        model.check_watches()
    stored = {prefixes[model.name].encode() + key: pair.value for model in models for key, pair in model.state().items()}
    score.equal("the store has the keys of the models, and the others are untouched", site.pairs(), stored | outside)
    for model in models:
        wanted = site.measure(prefixes[model.name]) | {"leases": len(model.leases)}
        score.check("all proxies report the usage of " + model.name, until(lambda: all(wanted.items() <= each.usage(model.name).items() for each in fronts)),
                    (wanted, fronts[0].report()))
    for front in caches:
        score.equal(front.name + ": the cache answers only without credentials", front.metric("etcd_grpc_proxy_cache_hits_total") > 0, not has_users)
    for front in mirrors:
        score.check(front.name + ": the mirror has answered", front.metric("etcd_proxy_mirror_reads_total") > 0)


def random_without_users():
    random_requests(has_users=False)


def random_with_users():
    random_requests(has_users=True)


score.run([certificates, passwords, every_call, every_page, go_members, bad_files, reloads, over_quota, filling, leases_and_watches, restarts, write_rate,
           saved_answers, rewritten_values, idle_neighbor, implicit_leases, unlisted_proxy, compaction, random_without_users, random_with_users])
