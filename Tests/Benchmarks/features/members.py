"""The rows of one member's v3 API."""
import json
import time

from features.clients import (
    AUTH, ELECTION, Failed, KV, LEASE, VALUE, WATCH, Web, b64, connect, fields, key_name, message, prefix, put, raw_request, read_replies, revision,
    txn, watch,
)
from features.lab import group, wait_for


@group(20_000)
def ranges(lab, n):
    member = lab.member()
    client, web = member.client(), Web(member.port)
    old = client.fill(n)
    last = client.fill(n // 10)
    client.keeps = False
    member.settle()
    for name, options in [
            ("keys only", (8, 1)), ("count only", (9, 1)), ("count at an old revision", (9, 1, 4, old)),
            ("last 10 keys", (3, 10, 5, 2)), ("10 newest by mod revision", (3, 10, 5, 2, 6, 3)), ("first by create revision", (3, 1, 5, 1, 6, 2)),
            ("first 10 by value", (3, 10, 5, 1, 6, 4)), ("all, descending", (5, 2)), ("all by mod revision", (5, 1, 6, 3)),
            ("min_mod_revision with 100 hits", (10, last))]:
        with lab.row(f"range of N keys, {name}", member):
            client.call(KV + "Range", prefix("/k/", *options))
    with lab.row("20 pages of 500 at an old revision", member):
        client.calls(KV + "Range", [message(1, f"/k/{i:03d}", 2, "/l", 3, 500, 4, old) for i in range(20)], 1)
    with lab.row("read-only transaction of 16 counts at an old revision", member):
        client.call(KV + "Txn", txn([prefix("/k/", 9, 1, 4, old)] * 16, 1))
    with lab.row("JSON range of N keys", member):
        web.post("kv/range", key=b64("/k/"), range_end=b64("/k0"))
    with lab.row("/metrics, 20 times", member):
        for _ in range(20):
            web("/metrics", headers={"Accept-Encoding": "gzip"})
    for path in ["/diagnosis", "/diagnosis/cluster", "/console/space", "/console/load", "/health"] if lab.is_ours else []:
        with lab.row(path, member):
            web(path)
    with lab.row("deletion of N keys", member, settles=True):
        client.call(KV + "DeleteRange", prefix("/k/"))
    with lab.row("compaction of N deleted keys", member, settles=True):
        client.call(KV + "Compact", message(1, last + 1, 2, 1))


def together(server, count, path, request):
    """Sends the same request that many times at one moment, on up to 100 connections."""
    clients = [server.client() for _ in range(min(count, 100))]
    for i in range(count):
        clients[i % 100].keeps = False
        clients[i % 100].open(path, request, ends=True)
    for client in clients:
        client.flush()
    wait_for(lambda: [each.turn(0) for each in clients] and not any(each.streams for each in clients), pause=0.002)
    if (answered := sum(each.messages for each in clients)) < count:
        raise Failed(f"{count - answered} of {count} calls failed")


@group(10, go=False)
def crowds(lab, n):
    member = lab.member()
    member.client().fill(100_000, value=VALUE[:64])
    member.client().fill(1000, "/page/")
    member.settle()
    with lab.row("10 N clients read one page of 1,000 keys", member):
        together(member, 10 * n, KV + "Range", prefix("/page/"))
    with lab.row("N / 2 clients ask for the 10 newest of 100,000 keys", member):
        together(member, n // 2, KV + "Range", prefix("/k/", 3, 10, 5, 2, 6, 3))
    with lab.row("N / 2 clients ask for the first 10 of 100,000 keys by value", member):
        together(member, n // 2, KV + "Range", prefix("/k/", 3, 10, 5, 1, 6, 4))
    with lab.row("N transactions compare the revisions of 100,000 keys", member):
        together(member, n, KV + "Txn", message(1, message(1, 2, 2, 2, 3, "/k/", 6, 1 << 40, 64, "/k0")) + txn([put("result")]))


@group(50)
def http_crowds(lab, n):
    """Each client has its own connection, and each request is small enough to be answered in one step."""
    member = lab.member()
    client = member.client()
    grant(client, 900)
    client.fill(900, lease=lambda i: 1)
    links = [connect(member.port) for _ in range(n)]
    for name, request in [("a JSON range of 900 keys", raw_request("POST", "/v3/kv/range", json.dumps({"key": b64("/k/"), "range_end": b64("/k0")}))),
                          ("the 900 keys of a lease", raw_request("POST", "/v3/lease/timetolive", '{"ID": 1, "keys": true}')),
                          ("a list of 900 leases", raw_request("POST", "/v3/lease/leases", "{}")),
                          ("/metrics", raw_request("GET", "/metrics", headers="Accept-Encoding: gzip\r\n"))]:
        with lab.row(f"N clients ask at once for {name}", member):
            for link in links:
                link.sendall(request)
            read_replies(links)


def grant(client, count, ttl=600): client.calls(LEASE + "LeaseGrant", [message(1, ttl, 2, i + 1) for i in range(count)], 256)


def renew(client, count):
    stream = client.open(LEASE + "LeaseKeepAlive", *[message(1, i + 1) for i in range(count)])
    client.until(lambda: stream.count == count)


@group(3_000)
def leases(lab, n):
    member = lab.member()
    client, web = member.client(), Web(member.port)
    with lab.row("grant N leases", member):
        grant(client, n)
    client.calls(KV + "Txn", [txn(put(f"/locks/{i % 100}/{i + 1:x}", "", i + 1) for i in range(at, at + 100)) for at in range(0, n, 100)])
    with lab.row("renew N leases", member):
        renew(client, n)
    with lab.row("list N leases, 5 times", member):
        client.calls(LEASE + "LeaseLeases", [b""] * 5, 1)
    with lab.row("list N leases as JSON, 5 times", member):
        for _ in range(5):
            web.post("lease/leases")
    lab.tool("etcdctl lease list", "etcdctl", "lease", "list", at=member)
    if lab.is_ours:
        with lab.row("/console/locks with N waiters", member):
            web("/console/locks")
    client.call(LEASE + "LeaseGrant", message(1, 600, 2, n + 1))
    with lab.row("attach 5 N keys to one lease", member):
        client.fill(5 * n, value="v", lease=lambda i: n + 1)
    with lab.row("time to live with 5 N keys", member):
        client.call(LEASE + "LeaseTimeToLive", message(1, n + 1, 2, 1))
    with lab.row("revoke a lease with 5 N keys", member, settles=True):
        client.call(LEASE + "LeaseRevoke", message(1, n + 1))


@group(500)
def expiry(lab, n):
    member = lab.member()
    client = member.client()
    grant(client, n, ttl=5)
    client.fill(n, lease=lambda i: i + 1)
    with lab.row("N leases expire at once", member):
        wait_for(lambda: not client.count("/k/"), pause=0.3)


def watcher_rows(lab, n, member, server, where):
    """`server` has the watchers. It is the member, or a proxy in front of it."""
    writer = member.client()
    shapes = {"keys": lambda i: (f"/w/{i:07d}/x", ""), "prefixes": lambda i: (f"/w/{i:07d}/", f"/w/{i:07d}0")}
    if server is member:
        shapes["overlapping ranges"] = lambda i: (f"/w/{i:07d}/", f"/w/{i + 9:07d}0")
    for shape, keys in shapes.items():
        client = server.client()
        client.keeps = False
        with lab.row(f"{where}create N watchers of {shape}", server):
            client.watch_all([watch(*keys(i)) for i in range(n)])
        with lab.row(f"{where}1,000 puts beside N watchers of {shape}", server):
            goal = client.messages + (10_000 if shape == "overlapping ranges" else 1000)
            writer.calls(KV + "Put", [put(f"/w/{10 + i * (n - 20) // 1000:07d}/x") for i in range(1000)])
            client.until(lambda: client.messages >= goal)
        if shape == "prefixes":
            with lab.row(f"{where}3 s idle with N watchers", server):
                client.pause(3)
        with lab.row(f"{where}close N watchers of {shape}", server, settles=True):
            client.close()
    client = server.client()
    client.keeps = False
    client.watch_all([watch(*shapes["prefixes"](i)) for i in range(n)], streams=n // 100)
    with lab.row(f"{where}close N watchers of prefixes, 100 on each stream", server, settles=True):
        client.close()
    client = server.client()
    client.keeps = False
    with lab.row(f"{where}create N watchers of one prefix", server):
        client.watch_all([watch("/one/", "/one0")] * n)
    with lab.row(f"{where}5 events for N watchers of one prefix", server):
        for _ in range(5):
            goal = client.messages + n
            writer.call(KV + "Put", put("/one/x"))
            client.until(lambda: client.messages >= goal)
    client.close()
    # Go etcd would need minutes for the rest.
    if not lab.is_ours:
        return
    server.settle()
    first = revision(writer.call(KV + "Put", put("other"))) + 1
    writer.fill(n, "/h/")
    server.settle()
    client = server.client()
    client.keeps = False
    with lab.row(f"{where}N watchers of keys resume from before N changes", server):
        client.watch_all([watch(key_name(i, "/h/"), "", 3, first) for i in range(n)])
        client.until(lambda: client.messages >= 2 * n)


@group(5_000)
def watchers(lab, n):
    member = lab.member()
    watcher_rows(lab, n, member, member, "")


@group(3_000, go=False)
def batched_events(lab, n):
    member = lab.member()
    writer, client = member.client(), member.client()
    client.keeps = False
    client.watch_all([watch(f"/idle/{i}") for i in range(3 * n)] + [watch("/b/", "/b0")] * 200)
    with lab.row("20 transactions of 100 keys for 200 watchers, beside 3 N others", member, settles=True):
        for _ in range(20):
            goal = client.messages + 200
            writer.fill(100, "/b/", "v")
            client.until(lambda: client.messages >= goal)
    writer.fill(30_000, "/d/", "v")
    with lab.row("10 deletions of 3,000 keys, beside 3 N watchers", member, settles=True):
        writer.calls(KV + "DeleteRange", [prefix(f"/d/0{i}") for i in range(10)], 1)


@group(100)
def locks(lab, n):
    member = lab.member()
    client, waiters, observers = member.client(), member.client(), member.client()
    grant(client, n)
    leader = fields(client.call(ELECTION + "Campaign", message(1, "vote", 2, 1, 3, "a")))[2][0]
    with lab.row("N observers of an election, 10 proclamations", member, settles=True):
        for _ in range(n):
            observers.open(ELECTION + "Observe", message(1, "vote"), ends=True)
        for count in range(1, 11):
            observers.until(lambda: observers.messages >= count * n)
            client.call(ELECTION + "Proclaim", message(1, leader, 2, f"value {count}"))
    with lab.row("N callers queue for one lock", member, settles=True):
        streams = [waiters.open("/v3lockpb.Lock/Lock", message(1, "lock", 2, i + 1), ends=True) for i in range(n)]
        wait_for(lambda: waiters.pause(0.1) or client.count("lock/") == n)
    with lab.row("50 hand-overs with N waiters", member):
        for count in range(50):
            waiters.until(lambda: waiters.messages > count)
            holder = next(each for each in streams if each.replies)
            client.call("/v3lockpb.Lock/Unlock", message(1, fields(holder.replies.pop())[2][0]))
    with lab.row("N waiters disconnect", member, settles=True):
        waiters.close()


def add_users(client, count):
    client.calls(AUTH + "RoleAdd", [message(1, f"role{i}") for i in range(count)])
    client.calls(AUTH + "RoleGrantPermission", [message(1, f"role{i}", 2, message(1, 2, 2, f"/u/{i}/", 3, f"/u/{i}0")) for i in range(count)])
    client.calls(AUTH + "UserAdd", [message(1, f"user{i}", 2, "secret") for i in range(count)], 32)
    client.calls(AUTH + "UserGrantRole", [message(1, f"user{i}", 2, f"role{i}") for i in range(count)])


def log_in(client, users):
    return [fields(each)[2][0].decode() for each in client.calls(AUTH + "Authenticate", [message(1, user, 2, "secret") for user in users], 32)]


def enable_authentication(member):
    client = member.client()
    client.call(AUTH + "UserAdd", message(1, "root", 2, "secret"))
    client.call(AUTH + "UserGrantRole", message(1, "root", 2, "root"))
    client.call(AUTH + "AuthEnable")
    member.token = log_in(client, ["root"])[0]
    return member.client()


def add_shared_role(root, count):
    root.call(AUTH + "RoleAdd", message(1, "shared"))
    root.calls(AUTH + "RoleGrantPermission", [message(1, "shared", 2, message(1, 0, 2, f"/s/{i}/", 3, f"/s/{i}0")) for i in range(count)])


def watch_as_users(member, tokens):
    client = member.client()
    for i, token in enumerate(tokens):
        client.open(WATCH, watch(f"/u/{i}/", f"/u/{i}0"), token=token)
    client.until(lambda: client.messages >= len(tokens))
    return client


@group(100)
def users(lab, n):
    member = lab.member()
    with lab.row("add N users with a role each", member):
        add_users(member.client(), n)
    root = enable_authentication(member)
    with lab.row("N logins", member):
        tokens = log_in(member.client(), [f"user{i}" for i in range(n)])
    watching = watch_as_users(member, tokens)
    with lab.row("grant N permissions to a role", member):
        add_shared_role(root, n)
    # Go etcd rebuilds the permissions of all users in each change, and would need minutes for the rest.
    if not lab.is_ours:
        return
    with lab.row("grant that role to N watching users", member, settles=True):
        root.calls(AUTH + "UserGrantRole", [message(1, f"user{i}", 2, "shared") for i in range(n)])
    with lab.row("add one role beside N watching users with N permissions", member, settles=True):
        root.call(AUTH + "RoleAdd", message(1, "unrelated"))
    watching.close()
    with open(lab.folder + "/users.yml", "w") as file:
        file.write("roles:\n" + "".join(f"  - {{name: r{i}, permissions: [{{type: read, prefix: /a/{i}/}}]}}\n" for i in range(n)))
        file.write("users:\n" + "".join(f"  - {{name: u{i}, no-password: true, roles: [r{i}]}}\n" for i in range(n)))
    with lab.row("auth apply of N users: member", member):
        lab.tool("auth apply of N users: tool", "etcdctl", "--user", "root:secret", "auth", "apply", "users.yml", at=member)


def websocket(port, path):
    link = connect(port, raw_request("GET", path, headers="Upgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
                                     f"Sec-WebSocket-Key: {b64('0123456789abcdef')}\r\n"))
    if b" 101 " not in link.recv(4096):
        raise Failed("no WebSocket")
    return link


def read_through(link, text):
    tail = b""
    while text not in tail:
        data = link.recv(1 << 20)
        if not data:
            raise Failed("a connection has ended")
        tail = tail[-100:] + data


@group(3_000)
def json_api(lab, n):
    member = lab.member()
    client, web = member.client(), Web(member.port)
    client.fill(n)
    client.call(KV + "Put", put("/k/last"))
    with lab.row("JSON: N / 30 transactions of 10 puts", member):
        body = json.dumps({"success": [{"request_put": {"key": b64(f"j{i}"), "value": b64(VALUE)}} for i in range(10)]})
        for _ in range(n // 30):
            web("/v3/kv/txn", "POST", body)
    with lab.row("JSON: 10 puts and gets of 40 N bytes", member):
        for _ in range(10):
            web.post("kv/put", key=b64("large"), value=b64(b"x" * 40 * n))
            web.post("kv/range", key=b64("large"))
    request = json.dumps({"create_request": {"key": b64("/k/"), "range_end": b64("/k0"), "start_revision": 1}})
    with lab.row("JSON: watch of N old events", member):
        read_through(connect(member.port, raw_request("POST", "/v3/watch", request)), b64("/k/last").encode())
    with lab.row("WebSocket: watch of N old events", member):
        link = websocket(member.port, "/v3/watch")
        link.sendall(bytes([0x81, 0x80 | len(request), 0, 0, 0, 0]) + request.encode())
        read_through(link, b64("/k/last").encode())
    request = json.dumps({"create_request": {"key": b64("shared")}})
    with lab.row("JSON: N / 30 watch connections, 20 events", member):
        links = [connect(member.port, raw_request("POST", "/v3/watch", request)) for _ in range(n // 30)]
        for link in links:
            read_through(link, b"created")
        for i in range(20):
            client.call(KV + "Put", put("shared", "last value" if i == 19 else VALUE))
        for link in links:
            read_through(link, b64("last value").encode())


@group(100)
def tls(lab, n):
    flags, context = lab.certificates()
    member = lab.member(*flags, "--client-cert-auth", tls=context)
    clients = []
    with lab.row("N handshakes with client certificates", member):
        for _ in range(n):
            clients.append(member.client())
            clients[-1].call(KV + "Range", message(1, "key"))
    with lab.row("3 s with N idle TLS connections", member):
        time.sleep(3)
