"""A store with tenants gives up its oldest history before it is full.

usage: tenant_history.py [case ...]
"""
import concurrent.futures
import json

import grpc

from support.callers import failure_of
from support.lib import OURCTL, OURS, Score, run, until
from support.tenancy import GRPC, Site, tenant, under

score = Score("tenant_history")
QUOTA = 16 << 20
PERCENT = bytes(QUOTA // 100)
OK = (0, "")
COMPACTED = (11, "etcdserver: mvcc: required revision has been compacted")
NO_SPACE = (8, "etcdserver: mvcc: database space exceeded")
NAMES = ("compacts", "never", "stopped")


def hosting(members=1):
    site = Site(*map(tenant, NAMES), binaries=[OURS] * members, flags=["--quota-backend-bytes=%d" % QUOTA])
    front = site.proxy()
    assert until(lambda: site.call("KV/Range", **under("\0tenants/")).count == len(NAMES)), site.tails()
    return site, front


def etcdctl(site, *words, **options):
    return run([OURCTL, "--endpoints", site.endpoints, *words], **options)


def events(site, kind):
    return [event["text"] for member in site.up() for event in json.loads(member.get("/diagnosis/events"))["events"] if event["kind"] == kind]


def overwrite(member, count, key=b"/never/k"):
    """Each write takes a hundredth of the quota."""
    return [member.call("KV/Put", key=key, value=PERCENT).header.revision for _ in range(count)]


def concurrently(works):
    with concurrent.futures.ThreadPoolExecutor(len(works)) as pool:
        return set(pool.map(failure_of, works))


def ten_quotas(members):
    site, front = hosting(members)
    compacts, never, stopped = (GRPC(front, name) for name in NAMES)
    first = stopped.put(b"k", b"1")
    stopped.call("KV/Compact", revision=first)
    second = stopped.put(b"k", b"2")

    def compacting():
        for _ in range(20):
            compacts.call("KV/Compact", revision=[compacts.put(b"k", PERCENT) for _ in range(10)][0])

    def large_values():
        writer = GRPC(front, "never")
        for _ in range(50):
            writer.put(b"k", PERCENT)

    def queue():
        for batch in range(80):
            never.call("KV/Txn", success=[{"request_put": {"key": b"q/%d/%d" % (batch, n), "value": bytes(2100)}} for n in range(100)])
            never.call("KV/DeleteRange", **under("q/"))

    score.equal("every write succeeds", concurrently([compacting, queue] + [large_values] * 14), {OK})
    score.equal("no alarm was raised", events(site, "alarm"), [])
    texts = events(site, "compaction")
    score.check("an event names who lost history", any('"/never/"' in text and '"/stopped/"' in text for text in texts), texts)
    score.check("it is not repeated", len(set(texts)) <= len(NAMES) * members, texts)
    score.check("the doctor reports it", until(lambda: "lost history" in str(etcdctl(site, "doctor", "-w", "json"))))
    score.equal("current keys stay", stopped.pairs(), {b"k": b"2"})
    score.equal("an old read fails", failure_of(stopped.pairs, revision=second), COMPACTED)
    ended = next(reply for reply in stopped.watch(key=b"k", start_revision=second) if reply.canceled or reply.events)
    score.check("an old watch is canceled", ended.compact_revision > second, ended)
    score.equal("a tenant may compact what is gone already", failure_of(stopped.call, "KV/Compact", revision=second), OK)
    score.check("the members agree", site.is_equal())


def one_member():
    ten_quotas(1)


def three_members():
    ten_quotas(3)


def bursts_after_restarts():
    """No proxy tells the members of the tenants, and more than the quota is in flight."""
    def write(member):
        while True:
            try:
                return overwrite(member, 1)
            except grpc.RpcError as error:
                # A slow machine may need longer than the request timeout for a burst.
                assert "timed out" in error.details() or "too many requests" in error.details(), error

    def have_shrunk():
        if all(member.status().dbSizeInUse < 0.85 * QUOTA for member in site.members):
            return True
        # A burst can end at any size below 95% of the quota, and only a further write starts the next compaction.
        write(site.leader())
        return False

    site, front = hosting(3)
    overwrite(site.leader(), 60)
    front.kill()
    site.kill()
    site.start()
    for leader in site.members[:2]:
        site.lead(leader)
        concurrently([lambda member=member: write(member) for member in site.members] * 40)
    score.check("each store shrinks", until(have_shrunk))
    score.equal("no alarm was raised", events(site, "alarm"), [])


def no_more_than_needed():
    site, front = hosting()
    member, never = site.leader(), GRPC(front, "never")
    overwrite(member, 65)
    score.equal("nothing is compacted while there is room", site.compacted(), 0)
    score.equal("half the quota stays as history", failure_of(never.pairs, revision=overwrite(member, 100)[-50]), OK)
    for number in range(76):
        never.put(b"%d" % number, PERCENT)
    score.equal("recent history stays beside many current keys", failure_of(never.pairs, revision=overwrite(member, 60)[-3], keys_only=True), OK)
    score.equal("current keys can fill the store", failure_of(lambda: [never.put(b"x%d" % n, PERCENT) for n in range(30)]), NO_SPACE)
    assert until(lambda: site.call("Maintenance/Alarm").alarms)
    never.call("KV/DeleteRange", **under("x"))
    score.check("a deletion is enough to end the alarm", until(lambda: failure_of(never.put, b"k") == OK))


def only_for_writes():
    site, front = hosting()
    member, never = site.leader(), GRPC(front, "never")
    for number in range(84):
        never.put(b"%d" % number, PERCENT)
    before = never.call("KV/DeleteRange", key=b"0", range_end=b":").header.revision - 1
    never.put(b"small")
    site.kill()
    site.start()
    # The entries of a lease grant and its expiry take longer than a compaction would.
    lease = site.call("Lease/LeaseGrant", TTL=2).ID
    assert until(lambda: site.call("Lease/LeaseTimeToLive", ID=lease).TTL == -1)
    deleted = site.call("KV/Range", **under("/never/"), revision=before, keys_only=True).kvs
    score.equal("a deletion, a small write and a restart keep the history", len(deleted), 84)
    overwrite(member, 30)
    score.check("writes that need the space get it", site.compacted() > 0 and not site.call("Maintenance/Alarm").alarms)


def without_tenants():
    def delete_keys(site):
        site.call("KV/Compact", revision=site.call("KV/DeleteRange", key=b"/never/k").header.revision, physical=True)
        site.call("KV/Compact", revision=site.call("KV/Put", key=b"other").header.revision, physical=True)

    def delete_records(site):
        etcdctl(site, "txn", input='\ndel "\\x00tenants/" --prefix\n\n\n')

    for remove in (delete_keys, delete_records):
        site, front = hosting()
        overwrite(site.leader(), 1)
        front.kill()
        site.kill()
        site.start()
        remove(site)
        before = site.compacted()
        for _ in range(110):
            site.client.attempt("KV/Put", key=b"other", value=PERCENT)
        score.check("%s: the store fills up" % remove.__name__, until(lambda site=site: site.call("Maintenance/Alarm").alarms))
        score.equal("%s: and keeps its history" % remove.__name__, site.compacted(), before)


score.run([one_member, three_members, bursts_after_restarts, no_more_than_needed, only_for_writes, without_tenants])
