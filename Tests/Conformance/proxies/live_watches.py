"""A watch through a proxy advances or ends with an error, and health rests on recent evidence.

usage: live_watches.py [case ...]
"""
import base64
import json
import signal
import time

from support import originals
from support.failover_clients import LeaseHolder, await_progress
from support.failovers import total
from support.fronts import FrontProcess, Watch, etcd_proxy, fetch, proxy, wait_connected
from support.lib import GO, OURS, Client, Score, Server, free_port, need_newer, scratch, until, value
from support.proxies import ask
from support.relays import RelayedCluster, cut_off
from support.user_setup import enable_users

score = Score("live_watches")
NOPUT = 0
SERVING, NOT_SERVING = b"\x08\x01", b"\x08\x02"


def watching(server, key, **fields):
    watch = Watch(server.endpoint)
    watch.create(key, **fields)
    assert watch.next().created
    return watch


def keys(watch, count, timeout=30):
    return [event[2] for event in watch.events(count, timeout)]


def metric(server, name):
    return value(fetch(f"http://{server.endpoint}/metrics")[1], name)


def calls(member, method):
    return total(member.get("/metrics"), "grpc_server_started_total", f'grpc_method="{method}"')


def health(client):
    return client.channel.unary_unary("/grpc.health.v1.Health/Check")(b"", timeout=20)


def unified(endpoints):
    port = free_port()
    front = FrontProcess([OURS, "proxy", "--endpoints", endpoints, "--listen-addr", f"127.0.0.1:{port}", "--threads", "1",
                          "--data-dir", scratch("proxy")], port)
    assert until(lambda: fetch(f"http://{front.endpoint}/health")[0] == 200), front.tail()
    return front


def mirror(upstream, prefixes, *flags):
    front = etcd_proxy(upstream.endpoint, "--mirror", prefixes, *flags)
    assert until(lambda: metric(front, "etcd_proxy_mirror_following") == 1), front.tail()
    return front


def oversized():
    """The upstream is a proxy with a small limit, which ends the whole stream at one large event."""
    member = Server(OURS)
    client = Client(member.endpoint)
    limited = proxy(OURS, member.endpoint, "--max-recv-bytes", "100000", "--max-send-bytes", "4000000")
    fronts = {"sharing": proxy(OURS, limited.endpoint, "--max-send-bytes", "4000000"), "mirror": mirror(limited, "all")}
    bystanders = {name: watching(front, b"small") for name, front in fronts.items()}
    victims = {name: watching(front, b"large") for name, front in fronts.items()}
    client.call("KV/Put", key=b"large", value=bytes(200000))
    client.call("KV/DeleteRange", key=b"large")
    client.call("KV/Put", key=b"small")
    for name in fronts:
        score.equal(f"{name}: another client's watch continues", keys(bystanders[name], 1), [b"small"])
        score.check(f"{name}: the watch of the large value ends with an error", isinstance(victims[name].next(), Exception))
    score.check("the mirror reloads", until(lambda: metric(fronts["mirror"], "etcd_proxy_mirror_revision") == 4), fronts["mirror"].tail())

    plain = watching(fronts["sharing"], b"replaced", start_revision=client.call("KV/Put", key=b"replaced", value=bytes(200000)).header.revision + 1)
    client.call("KV/Put", key=b"replaced")
    score.equal("a large previous value does not end a watch without prev_kv", keys(plain, 1), [b"replaced"])

    long_key = Watch(fronts["sharing"].endpoint)
    long_key.create(bytes(3000000))
    score.check("a watch of a very long key fails", isinstance(long_key.next(), Exception))
    client.call("KV/Put", key=b"small")
    score.equal("other watches do not notice", keys(bystanders["sharing"], 1), [b"small"])


def as_at_a_member():
    member = Server(OURS, flags=["--experimental-watch-progress-notify-interval", "200ms"])
    client = Client(member.endpoint)
    fronts = {"sharing": proxy(OURS, member.endpoint), "mirror": mirror(member, "all")}
    for name, front in fronts.items():
        unfiltered, filtered = watching(front, b"busy"), watching(front, b"busy", filters=[NOPUT], progress_notify=True)
        reply = until(lambda filtered=filtered: client.call("KV/Put", key=b"busy") and filtered.next(0.02), 20)
        score.check(f"{name}: a filtered watch of a busy key gets progress notifications", reply and not reply.events, reply)
        unfiltered.close()
    for number in range(12):
        client.call("KV/Put", key=b"large/%d" % number, value=bytes(700000))
    deletions = [client.call("KV/DeleteRange", key=b"large/%d" % number).header.revision for number in range(12)]
    for name, front in fronts.items():
        watch = watching(front, b"large/", range_end=b"large0", start_revision=deletions[0], prev_kv=True)
        score.check(f"{name}: history comes in bounded responses", len(watch.next().events) <= 2)


def old_events():
    """A progress reply keeps an old compaction from ending the watch in a failover. The periodic request comes only once a second."""
    member = Server(OURS)
    client, front = Client(member.endpoint), proxy(OURS, member.endpoint)
    names = [b"%d" % number for number in range(20)]
    for name in [*names, b"last"]:
        client.call("KV/Put", key=name)

    def requests():
        return total(member.get("/metrics"), "grpc_server_msg_received_total", 'grpc_method="Watch"')
    watches, began = [watching(front, b"quiet")], time.monotonic()
    for name in names:
        before = requests()
        watches.append(watching(front, name, start_revision=2))
        assert keys(watches[-1], 1) == [name]
        assert until(lambda before=before: requests() >= before + 2)
    score.check("the proxy requests progress right after the events", time.monotonic() - began < len(names) * 0.75)


def read_your_writes():
    member = Server(OURS)
    front = mirror(member, "a/", "--max-staleness", "1m")
    client, missed = Client(front.endpoint), 0
    for number in range(300):
        written = client.call("KV/Put", key=(b"a/k", b"b/k")[number % 2]).header.revision
        missed += client.call("KV/Range", key=b"a/k", serializable=True).header.revision < written
    score.equal("a serializable read at a mirror follows the proxy's last response", missed, 0)
    score.check("the mirror serves these reads", metric(front, "etcd_proxy_mirror_reads_total") > 0)
    client.call("KV/Put", key=b"b/k")
    member.process.send_signal(signal.SIGSTOP)
    score.equal("a read that waits is still served when an outage begins", client.attempt("KV/Range", key=b"a/k", serializable=True)[0], "ok")


def behind_go_proxy():
    """Go's proxy chooses watch IDs itself, and answers no progress request."""
    member = Server(OURS)
    client, go_proxy = Client(member.endpoint), proxy(GO, member.endpoint)
    wait_connected(go_proxy)
    names = [b"a/%d" % number for number in range(5)]
    for title, front in ("sharing", proxy(OURS, go_proxy.endpoint)), ("mirror", mirror(go_proxy, "a/")):
        watches = {name: watching(front, name) for name in names}
        watches.pop(names[1]).close()
        for name in [*names, b"other"]:
            client.call("KV/Put", key=name)
        score.equal(f"{title}: each watch gets its own event", [keys(watch, 1) for watch in watches.values()], [[name] for name in watches])
        score.equal(f"{title}: a read is current", Client(front.endpoint).call("KV/Range", key=names[0]).header.revision,
                    client.call("KV/Range", key=names[0]).header.revision)
    reader = Client(front.endpoint)
    for number in range(3):
        written = reader.call("KV/Put", key=b"other").header.revision
        client.call("KV/Put", key=names[0], value=b"%d" % number)
        score.check("the cache of Go's proxy does not make a read older", reader.call(
            "KV/Range", key=names[2], serializable=True).header.revision >= written)
    score.check("the mirror serves reads", until(
        lambda: reader.call("KV/Range", key=names[0], serializable=True) and metric(front, "etcd_proxy_mirror_reads_total") > 0))


def compacted_at_go_member():
    need_newer()
    member = Server(originals.ETCD)
    client, front = Client(member.endpoint), proxy(OURS, member.endpoint)
    client.call("KV/Compact", revision=[client.call("KV/Put", key=b"busy").header.revision for _ in range(5)][-1])
    bystander = watching(front, b"quiet")
    score.check("a watch of the past is canceled", watching(front, b"busy", start_revision=2).next().compact_revision)
    bystander.progress()
    score.check("other clients still get progress replies", bystander.next(20))
    revision = client.call("KV/Range", key=b"busy").header.revision
    waiting = watching(front, b"next", start_revision=revision + 1)
    bystander.progress()
    score.check("also while a watch waits for the next revision", bystander.next(20))
    client.call("KV/Put", key=b"next")
    score.equal("that watch gets its event", keys(waiting, 1), [b"next"])


def mirror_without_access():
    member = Server(OURS, flags=["--bcrypt-cost", "4"])
    client = Client(member.endpoint)
    enable_users(member, "root:secret", "other:secret")
    front = mirror(member, "all", "--mirror-user", "root:secret", "--stale", "1h")
    token = [("token", client.call("Auth/Authenticate", name="root", password="secret").token)]
    client.call("Auth/UserChangePassword", name="root", password="other", metadata=token)
    score.check("the metric falls", until(lambda: metric(front, "etcd_proxy_mirror_following") == 0))
    details = json.loads(fetch(f"http://{front.endpoint}/console/proxy")[1])["details"]
    score.check("a finding names the cause", "authentication failed" in json.dumps(details["findings"]), details)


def wrong_password():
    member = Server(OURS, flags=["--bcrypt-cost", "4"])
    enable_users(member, "root:secret", "other:secret")
    front = unified(member.endpoint)
    header = ("Authorization", "Basic " + base64.b64encode(b"root:wrong").decode())
    before, began = calls(member, "Authenticate"), time.monotonic()
    score.equal("each request is refused", {ask(front.port, "GET", "/kv/k", fields=[header]).status for _ in range(50)}, {401})
    logins = calls(member, "Authenticate") - before
    score.check("a member checks the password once in three seconds", logins <= 1 + (time.monotonic() - began) / 3, logins)


def cut_off_follower():
    cluster = RelayedCluster([OURS] * 3)
    follower = next(member for member in cluster.members if member is not cluster.leader())
    set_cut = cut_off(cluster, follower)
    cluster.lead(next(member for member in cluster.members if member is not follower))
    front = unified(cluster.endpoints)

    def holder_at_follower():
        before, holder = calls(follower, "LeaseKeepAlive"), LeaseHolder(Client(front.endpoint))
        return holder if calls(follower, "LeaseKeepAlive") > before else None
    holder = until(holder_at_follower)
    set_cut(True)
    client = Client(follower.endpoint)
    score.check("gRPC's health check fails", until(lambda: health(client) == NOT_SERVING))
    score.equal("the metric agrees", follower.metric("etcd_server_is_fit_to_serve"), 0)
    score.check("the lease survives", not holder.has_expired and await_progress([holder]), holder.longest_gap)
    set_cut(False)
    score.check("the check passes again", until(lambda: health(client) == SERVING))


score.run({case.__name__: case for case in (
    oversized, as_at_a_member, old_events, read_your_writes, behind_go_proxy, compacted_at_go_member, mirror_without_access,
    wrong_password, cut_off_follower)})
